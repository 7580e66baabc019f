//! Settings and behavior of the transaction coordinator.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::messages::produce::ProduceRequest;
use records::BatchBuilder;
use scenarios::{
    ConfigSource, Fixture, Layout, PendingRequest, START_TIME_MS, TOPIC, TRANSACTION_KEY,
    TxnResult, broker_id, end_txn_request, find_coordinator_request, produce_request,
    sized_fetch_request, txn_marker_request,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::groups::start_with_own_setting;

pub(crate) const TRANSACTIONAL_ID: &str = "payments";
pub(crate) const SINGLE_STATE_PARTITION: &str = "transaction.state.log.num.partitions=1\n";

/// Starts a broker and waits until it coordinates transactions.
fn start_coordinator(properties: &str) -> Fixture {
    let fixture = Fixture::single_node(
        &format!("{SINGLE_STATE_PARTITION}{properties}"),
        &ConfigSource::Unset,
    );
    wait_for_coordinator(fixture)
}

/// Waits until the first broker of a cluster coordinates transactions.
pub(crate) fn wait_for_coordinator(mut fixture: Fixture) -> Fixture {
    let request = find_coordinator_request(TRANSACTION_KEY, TRANSACTIONAL_ID);
    for _ in 0..100 {
        let loading = ErrorCode::CoordinatorLoadInProgress.code();
        if fixture.send(3, &request).error_code == 0 && transaction_state(&mut fixture).0 != loading
        {
            return fixture;
        }
        fixture.run_for_ms(100);
    }
    panic!("there is no coordinator");
}

pub(crate) fn init_producer(fixture: &mut Fixture, timeout_ms: i32) -> InitProducerIdResponse {
    let request = InitProducerIdRequest {
        transactional_id: Some(TRANSACTIONAL_ID.into()),
        transaction_timeout_ms: timeout_ms,
        ..InitProducerIdRequest::default()
    };
    fixture.send(4, &request)
}

/// Initializes a producer and begins a transaction with the given timeout.
pub(crate) fn begin_transaction(fixture: &mut Fixture, timeout_ms: i32) -> InitProducerIdResponse {
    let producer = init_producer(fixture, timeout_ms);
    assert_eq!(producer.error_code, 0);
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: TRANSACTIONAL_ID.into(),
        v3_and_below_producer_id: producer.producer_id,
        v3_and_below_producer_epoch: producer.producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: TOPIC.into(),
            partitions: vec![0],
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    let response = fixture.send(3, &request);
    let added = &response.results_by_topic_v3_and_below[0].results_by_partition[0];
    assert_eq!(added.partition_error_code, 0);
    assert_eq!(transaction_state(fixture), (0, "Ongoing".to_owned()));
    producer
}

/// Writes the first record of a transaction with the timestamp `time`. Returns the error code.
pub(crate) fn write_transactional(
    fixture: &mut Fixture,
    version: i16,
    (id, epoch): (i64, i16),
    time: i64,
) -> i16 {
    let response = fixture.send(version, &transactional_request((id, epoch), 0, time));
    response.responses[0].partition_responses[0].error_code
}

pub(crate) fn transactional_request(
    (id, epoch): (i64, i16),
    sequence: i32,
    time: i64,
) -> ProduceRequest {
    let batch = BatchBuilder::new(Offset::ZERO);
    let batch = batch.producer(ProducerId(id), ProducerEpoch(epoch), sequence);
    let mut batch = batch.transactional();
    batch.append(Timestamp(time), None, Some(b"value"), &[]);
    ProduceRequest {
        transactional_id: Some(TRANSACTIONAL_ID.into()),
        ..produce_request(TOPIC, 0, batch.build())
    }
}

/// Returns the error code and the transaction state from DescribeTransactions.
pub(crate) fn transaction_state(fixture: &mut Fixture) -> (i16, String) {
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![TRANSACTIONAL_ID.into()],
    };
    let response = fixture.send(0, &request);
    let reported = &response.transaction_states[0];
    (reported.error_code, reported.transaction_state.to_string())
}

#[test]
fn transaction_timeout_above_maximum_is_rejected() {
    let rejected = ErrorCode::InvalidTransactionTimeout.code();
    for (line, error) in [("", 0), ("transaction.max.timeout.ms=5000\n", rejected)] {
        let mut fixture = start_coordinator(line);
        assert_eq!(init_producer(&mut fixture, 5000).error_code, 0);
        assert_eq!(
            init_producer(&mut fixture, 5001).error_code,
            error,
            "{line}"
        );
    }
}

#[test]
fn timed_out_transaction_is_aborted_at_cleanup_interval() {
    for (line, is_open) in [
        ("", true),
        (
            "transaction.abort.timed.out.transaction.cleanup.interval.ms=500\n",
            false,
        ),
    ] {
        let mut fixture = start_coordinator(line);
        begin_transaction(&mut fixture, 1000);
        fixture.run_for_ms(2500);
        assert_eq!(
            transaction_state(&mut fixture).1 == "Ongoing",
            is_open,
            "{line}"
        );
        fixture.run_for_ms(10_000);
        assert_eq!(transaction_state(&mut fixture).1, "CompleteAbort", "{line}");
    }
}

#[test]
fn unused_transactional_id_expires_at_cleanup_interval() {
    let (short_expiration, frequent_check) = (
        "transactional.id.expiration.ms=60000\n",
        "transaction.remove.expired.transaction.cleanup.interval.ms=1000\n",
    );
    let not_found = ErrorCode::TransactionalIdNotFound.code();
    for (lines, error) in [
        (short_expiration.to_owned(), 0),
        (frequent_check.to_owned(), 0),
        (format!("{short_expiration}{frequent_check}"), not_found),
    ] {
        let mut fixture = start_coordinator(&lines);
        assert_eq!(init_producer(&mut fixture, 1000).error_code, 0);
        fixture.run_for_ms(50_000);
        assert_eq!(transaction_state(&mut fixture).0, 0);
        fixture.run_for_ms(30_000);
        assert_eq!(transaction_state(&mut fixture).0, error, "{lines}");
    }
}

#[test]
fn transactional_id_outlasts_the_shorter_expiration_of_one_broker() {
    let frequent_check = "transaction.remove.expired.transaction.cleanup.interval.ms=1000";
    let mut fixture = wait_for_coordinator(start_with_own_setting(
        &format!("{SINGLE_STATE_PARTITION}{frequent_check}"),
        "transactional.id.expiration.ms=60000",
    ));
    assert_eq!(init_producer(&mut fixture, 1000).error_code, 0);
    fixture.run_for_secs(80);
    assert_eq!(transaction_state(&mut fixture).0, 0);
}

#[test]
fn coordinator_loads_transactions_in_chunks_of_load_buffer_size() {
    let load_time = |line: &str| {
        let mut fixture = start_coordinator(line);
        for _ in 0..200 {
            assert_eq!(init_producer(&mut fixture, 1000).error_code, 0);
        }
        fixture.stop_node(0);
        fixture.start_node(0);
        let start = fixture.now();
        while transaction_state(&mut fixture).0 != 0 {
            fixture.run_for_ms(1);
        }
        fixture.now().since(start)
    };
    let default_time = load_time("");
    let small_buffer_time = load_time("transaction.state.log.load.buffer.size=1\n");
    assert!(
        small_buffer_time > default_time + Duration::from_millis(150),
        "{default_time:?}, {small_buffer_time:?}"
    );
}

#[test]
fn partition_verification_can_be_disabled_from_every_config_source() {
    let key = "transaction.partition.verification.enable";
    let rejected = ErrorCode::InvalidTxnState.code();
    let mut sources = vec![(ConfigSource::Unset, rejected)];
    let off = ConfigSource::for_broker_setting(key, "false").into_iter();
    sources.extend(off.map(|source| (source, 0)));
    for (source, error) in sources {
        let mut fixture =
            wait_for_coordinator(Fixture::single_node(SINGLE_STATE_PARTITION, &source));
        let producer = init_producer(&mut fixture, 60_000);
        // With this Produce version, the client must add the partition to the transaction itself.
        // This client does not.
        let producer = (producer.producer_id, producer.producer_epoch);
        assert_eq!(
            write_transactional(&mut fixture, 9, producer, START_TIME_MS),
            error,
            "{source:?}"
        );
    }
}

/// The leader tries to add the partition to a new transaction while the previous transaction is
/// still completing. A paused follower keeps the previous marker uncommitted.
#[test]
fn leader_retries_add_partitions_with_configured_backoff() {
    let count_requests = |lines: &str| {
        let mut fixture = Fixture::start_new(Layout::Separate(2), lines);
        fixture.create_topic(TOPIC, 2, &[]);
        fixture.create_topic("__transaction_state", 1, &[("cleanup.policy", "compact")]);
        let mut fixture = wait_for_coordinator(fixture);
        let producer = init_producer(&mut fixture, 60_000);
        let (id, epoch) = (producer.producer_id, producer.producer_epoch);
        assert_eq!(
            write_transactional(&mut fixture, 12, (id, epoch), START_TIME_MS),
            0
        );
        fixture.pause(fixture.first_broker + 1, Duration::from_secs(10));
        let end = end_txn_request(TRANSACTIONAL_ID, (id, epoch), TxnResult::Commit);
        let next = fixture.send(5, &end);
        assert_eq!(next.error_code, 0);
        let request_count = |fixture: &Fixture| {
            let requests = fixture
                .observations
                .requests::<AddPartitionsToTxnRequest>(fixture.first_broker);
            requests.len()
        };
        let before = request_count(&fixture);
        let next = (next.producer_id, next.producer_epoch);
        assert_ne!(
            write_transactional(&mut fixture, 12, next, START_TIME_MS),
            0
        );
        request_count(&fixture) - before
    };
    let by_default = count_requests("");
    let longer = count_requests("add.partitions.to.txn.retry.backoff.max.ms=1000\n");
    let slower = count_requests(
        "add.partitions.to.txn.retry.backoff.max.ms=1000\n\
         add.partitions.to.txn.retry.backoff.ms=400\n",
    );
    assert!(
        by_default < slower + 1 && slower + 3 < longer,
        "{by_default}, {slower}, {longer}"
    );
}

#[test]
fn idle_transaction_is_counted_in_late_transactions_metric() {
    let late_count = |fixture: &Fixture| {
        let text = fixture.scrape(fixture.first_broker);
        let name = "\nkafka_server_replicamanager_partitionswithlatetransactionscount ";
        let (_, value) = text.split_once(name).expect("the metric exists");
        value.lines().next().map(str::to_owned)
    };
    for (minutes_ago, count) in [(19, "0"), (21, "1")] {
        let mut fixture = start_coordinator("");
        let producer = begin_transaction(&mut fixture, 60_000);
        let producer = (producer.producer_id, producer.producer_epoch);
        let time = START_TIME_MS - minutes_ago * 60_000;
        assert_eq!(write_transactional(&mut fixture, 9, producer, time), 0);
        fixture.run_for_ms(30_000);
        assert_eq!(late_count(&fixture).as_deref(), Some(count));
        // The coordinator aborts the transaction after its timeout.
        fixture.run_for_ms(60_000);
        assert_eq!(late_count(&fixture).as_deref(), Some("0"));
    }
}

/// Sends the first batch of a transaction to a leader, and pauses the coordinator that must verify
/// it. Returns the producer's ID and epoch, and the pending request.
fn start_verification(replicas: i16) -> (Fixture, (i64, i16), PendingRequest<ProduceRequest>) {
    let mut fixture = Fixture::start_new(Layout::Separate(3), SINGLE_STATE_PARTITION);
    fixture.create_topic("__transaction_state", 1, &[("cleanup.policy", "compact")]);
    let coordinator = fixture.cluster.process(fixture.first_broker);
    fixture.first_broker += 1;
    fixture.create_topic(TOPIC, replicas, &[]);
    fixture.first_broker -= 1;
    fixture.run_for_ms(1000);
    let mut fixture = wait_for_coordinator(fixture);
    let producer = begin_transaction(&mut fixture, 60_000);
    let producer = (producer.producer_id, producer.producer_epoch);
    fixture.first_broker += 1;
    let pause = Duration::from_secs(1);
    fixture.cluster.simulation.pause(coordinator, pause);
    let request = transactional_request(producer, 0, START_TIME_MS);
    let leader = fixture.first_broker;
    let pending = fixture.begin_send(leader, 9, &request);
    fixture.run_for_ms(100);
    (fixture, producer, pending)
}

/// Removing a replica bumps the leader epoch, although the leader stays the same.
#[test]
fn batch_is_appended_if_reassignment_ends_during_verification() {
    let (mut fixture, _, pending) = start_verification(2);
    fixture.reassign(TOPIC, &[broker_id(fixture.first_broker).0]);
    let response = fixture.receive(pending);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[test]
fn batch_is_rejected_if_transaction_aborts_during_verification() {
    let (mut fixture, (id, epoch), pending) = start_verification(1);
    let marker = txn_marker_request(TOPIC, (id, epoch + 1), TxnResult::Abort);
    let written = fixture.send(1, &marker);
    assert_eq!(written.markers[0].topics[0].partitions[0].error_code, 0);
    let response = fixture.receive(pending);
    assert_eq!(
        response.responses[0].partition_responses[0].error_code,
        ErrorCode::InvalidProducerEpoch.code()
    );
}

#[test]
fn fetch_lists_only_aborted_transactions_of_returned_records() {
    let mut fixture = start_coordinator("");
    for _ in 0..5 {
        let producer = begin_transaction(&mut fixture, 60_000);
        let (id, epoch) = (producer.producer_id, producer.producer_epoch);
        assert_eq!(
            write_transactional(&mut fixture, 9, (id, epoch), START_TIME_MS),
            0
        );
        let abort = end_txn_request(TRANSACTIONAL_ID, (id, epoch), TxnResult::Abort);
        assert_eq!(fixture.send(3, &abort).error_code, 0);
        fixture.run_for_ms(100);
    }
    // Each transaction has one record and one marker. A fetch returns at least one batch.
    for (offset, max_bytes, expected) in [(0, 1, &[0][..]), (4, 1, &[4]), (4, 10_000, &[4, 6, 8])] {
        let mut request = sized_fetch_request(TOPIC, 0, offset, max_bytes);
        request.isolation_level = 1;
        let response = fixture.send(12, &request);
        let aborted = &response.responses[0].partitions[0].aborted_transactions;
        let first_offsets: Vec<_> = aborted.iter().flatten().map(|it| it.first_offset).collect();
        assert_eq!(first_offsets, expected);
    }
}
