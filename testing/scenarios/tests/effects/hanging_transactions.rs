//! A partition leader ends a long-running transaction only if the coordinator confirms that the
//! transaction is no longer open.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::init_producer_id::InitProducerIdResponse;
use protocol::messages::list_transactions::ListTransactionsRequest;
use scenarios::{
    ACL_CLUSTER, CLUSTER_ACTION, DESCRIBE, Fixture, Layout, Resource, START_TIME_MS, TOPIC,
    TxnResult, allow_all_except, end_txn_request, fetch_request,
};

use crate::transactions::{
    SINGLE_STATE_PARTITION, TRANSACTIONAL_ID, begin_transaction, init_producer, transaction_state,
    transactional_request, wait_for_coordinator, write_transactional,
};

/// Verification is disabled, so that a test can open a transaction without its coordinator.
const PROPERTIES: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                          allow.everyone.if.no.acl.found=true\n\
                          transaction.partition.verification.enable=false\n";
const OTHER_TOPIC: &str = "other";
const TIMEOUT_MS: i32 = 600_000;
/// Long enough for the leader to query the coordinator several times.
const DETECTION_TIME_MS: u64 = 80_000;

const HIDDEN_RESOURCES: [Resource; 2] = [(5, TRANSACTIONAL_ID), (2, TOPIC)];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Outcome {
    Open,
    Committed,
    Aborted,
}

/// Starts a cluster whose first broker is the coordinator and whose second broker leads the test
/// topic.
fn start_cluster() -> Fixture {
    let mut fixture = Fixture::start_new(
        Layout::Separate(2),
        &format!("{SINGLE_STATE_PARTITION}{PROPERTIES}"),
    );
    fixture.create_topic("__transaction_state", 1, &[("cleanup.policy", "compact")]);
    fixture.create_topic(OTHER_TOPIC, 1, &[]);
    send_to_leader(&mut fixture, |fixture| fixture.create_topic(TOPIC, 1, &[]));
    fixture.run_for_ms(1000);
    wait_for_coordinator(fixture)
}

fn send_to_leader(fixture: &mut Fixture, action: impl FnOnce(&mut Fixture)) {
    fixture.first_broker += 1;
    action(fixture);
    fixture.first_broker -= 1;
}

fn write_record(fixture: &mut Fixture, producer: &InitProducerIdResponse) {
    let producer = (producer.producer_id, producer.producer_epoch);
    send_to_leader(fixture, |fixture| {
        assert_eq!(write_transactional(fixture, 9, producer, START_TIME_MS), 0);
    });
}

/// Denies one operation on a resource to all principals, and allows all others.
fn deny(fixture: &mut Fixture, operation: i8, resource: Resource) {
    fixture.create_acls(allow_all_except(resource, operation));
    fixture.run_for_ms(1000);
}

fn add_other_topic(fixture: &mut Fixture, producer: &InitProducerIdResponse) {
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: TRANSACTIONAL_ID.into(),
        v3_and_below_producer_id: producer.producer_id,
        v3_and_below_producer_epoch: producer.producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: OTHER_TOPIC.into(),
            partitions: vec![0],
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    fixture.send(3, &request);
    assert_eq!(transaction_state(fixture), (0, "Ongoing".to_owned()));
}

/// Commits the transaction. `EndTxn` version 5 bumps the producer epoch; earlier versions do not.
fn commit(fixture: &mut Fixture, version: i16, producer: &InitProducerIdResponse) {
    let producer = (producer.producer_id, producer.producer_epoch);
    let request = end_txn_request(TRANSACTIONAL_ID, producer, TxnResult::Commit);
    assert_eq!(fixture.send(version, &request).error_code, 0);
}

/// Gives the leader time to end the first transaction in the test topic, and returns its outcome.
fn wait_for_outcome(fixture: &mut Fixture) -> Outcome {
    fixture.run_for_ms(DETECTION_TIME_MS);
    current_outcome(fixture)
}

fn current_outcome(fixture: &mut Fixture) -> Outcome {
    let mut request = fetch_request(TOPIC, 0, 0);
    request.isolation_level = 1;
    let response = fixture.send_to(fixture.first_broker + 1, 12, &request);
    let partition = &response.responses[0].partitions[0];
    assert_eq!(partition.error_code, 0);
    let aborted = partition.aborted_transactions.iter().flatten().count();
    match (partition.last_stable_offset, aborted) {
        (0, _) => Outcome::Open,
        (_, 0) => Outcome::Committed,
        _ => Outcome::Aborted,
    }
}

#[test]
fn open_transaction_survives_when_brokers_lack_describe_permission() {
    for resource in HIDDEN_RESOURCES {
        let mut fixture = start_cluster();
        let producer = begin_transaction(&mut fixture, TIMEOUT_MS);
        write_record(&mut fixture, &producer);
        deny(&mut fixture, DESCRIBE, resource);
        assert_eq!(
            wait_for_outcome(&mut fixture),
            Outcome::Open,
            "{resource:?}"
        );
        commit(&mut fixture, 3, &producer);
        assert_eq!(
            wait_for_outcome(&mut fixture),
            Outcome::Committed,
            "{resource:?}"
        );
    }
}

#[test]
fn hanging_transaction_is_aborted_when_brokers_lack_describe_permission() {
    for resource in HIDDEN_RESOURCES {
        let mut fixture = start_cluster();
        let producer = init_producer(&mut fixture, TIMEOUT_MS);
        write_record(&mut fixture, &producer);
        add_other_topic(&mut fixture, &producer);
        deny(&mut fixture, DESCRIBE, resource);
        assert_eq!(
            wait_for_outcome(&mut fixture),
            Outcome::Aborted,
            "{resource:?}"
        );
    }
}

#[test]
fn transaction_of_unknown_producer_is_aborted() {
    let mut fixture = start_cluster();
    let mut producer = init_producer(&mut fixture, TIMEOUT_MS);
    producer.producer_id += 1;
    write_record(&mut fixture, &producer);
    assert_eq!(wait_for_outcome(&mut fixture), Outcome::Aborted);
}

#[test]
fn bypassing_acl_filter_in_transaction_lookup_requires_cluster_action() {
    let unfiltered = "__highwater_unfiltered";
    let mut fixture = start_cluster();
    begin_transaction(&mut fixture, TIMEOUT_MS);
    deny(&mut fixture, DESCRIBE, HIDDEN_RESOURCES[0]);
    let list = ListTransactionsRequest {
        state_filters: vec![unfiltered.into(), "Ongoing".into()],
        ..ListTransactionsRequest::default()
    };
    let describe = DescribeTransactionsRequest {
        transactional_ids: vec![TRANSACTIONAL_ID.into(), unfiltered.into()],
    };
    let denied = ErrorCode::TransactionalIdAuthorizationFailed.code();
    assert_eq!(
        transaction_state(&mut fixture).0,
        denied,
        "ordinary requests are checked"
    );
    assert_eq!(fixture.send(0, &list).transaction_states.len(), 1);
    assert_eq!(
        fixture.send(0, &describe).transaction_states[0].error_code,
        0
    );

    deny(&mut fixture, CLUSTER_ACTION, ACL_CLUSTER);
    let listed = fixture.send(0, &list);
    assert!(listed.transaction_states.is_empty());
    assert_eq!(listed.unknown_state_filters, [unfiltered]);
    let described = fixture.send(0, &describe);
    assert_eq!(described.transaction_states[0].error_code, denied);
}

#[test]
fn transaction_stays_open_if_producer_writes_during_lookup() {
    let lookups = |fixture: &Fixture| {
        let recorded = &fixture.observations;
        recorded
            .requests::<ListTransactionsRequest>(fixture.first_broker)
            .len()
    };
    for (writes, expected) in [(false, Outcome::Aborted), (true, Outcome::Open)] {
        let mut fixture = start_cluster();
        let producer = init_producer(&mut fixture, TIMEOUT_MS);
        write_record(&mut fixture, &producer);
        while lookups(&fixture) == 0 {
            fixture.run_for_ms(50);
        }
        // Lookups are ten seconds apart, and the second one decides the outcome. Pause the
        // coordinator during that lookup, for less than its session timeout.
        fixture.run_for_ms(9800);
        fixture.pause(fixture.first_broker, Duration::from_millis(500));
        fixture.run_for_ms(300);
        if writes {
            let producer = (producer.producer_id, producer.producer_epoch);
            let request = transactional_request(producer, 1, START_TIME_MS);
            let response = fixture.send_to(fixture.first_broker + 1, 9, &request);
            assert_eq!(response.responses[0].partition_responses[0].base_offset, 1);
        }
        assert_eq!(lookups(&fixture), 1);
        fixture.run_for_ms(1000);
        assert_eq!(current_outcome(&mut fixture), expected);
    }
}

#[test]
fn commit_of_restarted_producer_does_not_commit_hanging_transaction() {
    let mut fixture = start_cluster();
    let producer = init_producer(&mut fixture, TIMEOUT_MS);
    write_record(&mut fixture, &producer);
    let restarted = init_producer(&mut fixture, TIMEOUT_MS);
    add_other_topic(&mut fixture, &restarted);
    commit(&mut fixture, 3, &restarted);
    assert_eq!(wait_for_outcome(&mut fixture), Outcome::Aborted);
}

#[test]
fn hanging_transaction_is_aborted_even_if_later_epoch_commits() {
    let mut fixture = start_cluster();
    let producer = init_producer(&mut fixture, TIMEOUT_MS);
    write_record(&mut fixture, &producer);
    let restarted = begin_transaction(&mut fixture, TIMEOUT_MS);
    fixture.run_for_ms(DETECTION_TIME_MS);
    commit(&mut fixture, 3, &restarted);
    assert_eq!(wait_for_outcome(&mut fixture), Outcome::Aborted);
}

#[test]
fn hanging_transaction_is_committed_if_its_commit_bumped_the_producer_epoch() {
    let mut fixture = start_cluster();
    let producer = init_producer(&mut fixture, TIMEOUT_MS);
    write_record(&mut fixture, &producer);
    add_other_topic(&mut fixture, &producer);
    commit(&mut fixture, 5, &producer);
    assert_eq!(wait_for_outcome(&mut fixture), Outcome::Committed);
}
