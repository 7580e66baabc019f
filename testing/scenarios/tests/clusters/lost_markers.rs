//! A transaction keeps its outcome in a log that has missed its marker.

use protocol::ErrorCode;
use protocol::messages::fetch::PartitionData;
use records::{Batch, BatchHeader};
use scenarios::{
    Fixture, SAFE_DOWNGRADE, TOPIC, TOPIC_RESOURCE, TxnResult, end_txn_request,
    sized_fetch_request, txn_marker_request, update_feature_request,
};

use crate::ledger::{Setup, elect_uncleanly, leader, recover, setups, start_ledger};
use crate::restored_transactions::{add_partition, begin, produce_request};
use crate::volumes::{start_on, use_directories};

/// Returns both transaction versions, with opposite results for two transactions.
fn cases() -> impl Iterator<Item = (bool, [TxnResult; 2])> {
    let results = [
        [TxnResult::Commit, TxnResult::Abort],
        [TxnResult::Abort, TxnResult::Commit],
    ];
    [false, true]
        .into_iter()
        .flat_map(move |it| results.map(|results| (it, results)))
}

/// A producer whose coordinator is member 1.
pub(crate) struct Producer {
    pub(crate) fixture: Fixture,
    id: i64,
    epoch: i16,
    pub(crate) bumps_epoch: bool,
}

impl Producer {
    pub(crate) fn new(seed: u64, setup: Setup) -> Self {
        let mut fixture = start_ledger(seed, setup, "transaction.state.log.min.isr=1\n");
        fixture.create_assigned_topic("__transaction_state", &[&[2]], &[]);
        let id = begin(&mut fixture, TOPIC);
        Self {
            fixture,
            id,
            epoch: 0,
            bumps_epoch: false,
        }
    }

    /// Opens a transaction at offset 1.
    fn start(replicas: &[i32], bumps_epoch: bool) -> Self {
        let mut producer = Self {
            bumps_epoch,
            ..Self::new(1, setups().next().expect("a setup"))
        };
        producer.fixture.reassign(TOPIC, replicas);
        recover(&mut producer.fixture);
        producer.write();
        producer
    }

    fn fetch(&mut self, isolation_level: i8) -> PartitionData {
        self.fixture
            .wait_until("a leader", |it| leader(it).is_some());
        let mut request = sized_fetch_request(TOPIC, 0, 0, 1 << 20);
        request.isolation_level = isolation_level;
        self.fixture
            .fetch_from(leader(&self.fixture).expect("a leader"), &request)
    }

    /// Returns the headers of the producer's batches in the leader's log, without markers.
    pub(crate) fn batches(&mut self) -> Vec<BatchHeader> {
        let bytes = self
            .fetch(0)
            .records
            .and_then(|it| it.into_bytes().ok())
            .unwrap_or_default();
        let headers = Batch::split_lenient(bytes).map(|it| *it.expect("a batch").header());
        headers.filter(|it| it.base_sequence >= 0).collect()
    }

    pub(crate) fn write(&mut self) {
        add_partition(&mut self.fixture, TOPIC, (self.id, self.epoch));
        // A client would get a new epoch after a gap in its sequence numbers.
        let last = self
            .batches()
            .pop()
            .filter(|it| it.producer_epoch.0 == self.epoch);
        let request = produce_request(
            TOPIC,
            (self.id, self.epoch),
            last.map_or(0, |it| it.base_sequence + 1),
        );
        self.fixture.wait_until("a write", |it| {
            leader(it).is_some_and(|member| it.produce_to(member, &request).error_code == 0)
        });
    }

    pub(crate) fn end(&mut self, result: TxnResult) {
        let request = end_txn_request(TOPIC, (self.id, self.epoch), result);
        let version = if self.bumps_epoch { 5 } else { 3 };
        assert_eq!(self.fixture.send_to(1, version, &request).error_code, 0);
        self.epoch += i16::from(self.bumps_epoch);
        self.fixture.run_for_secs(3);
    }

    /// Checks that no transaction is open, and returns the first offsets of the aborted ones.
    pub(crate) fn aborted(&mut self) -> Vec<i64> {
        let response = self.fetch(1);
        assert_eq!(response.last_stable_offset, response.high_watermark);
        response
            .aborted_transactions
            .into_iter()
            .flatten()
            .map(|it| it.first_offset)
            .collect()
    }

    /// Runs a second transaction, whose result is the opposite of the first's.
    fn assert_separate_outcomes(&mut self, second: TxnResult) {
        self.write();
        self.end(second);
        assert_eq!(
            self.aborted(),
            [if second == TxnResult::Abort { 3 } else { 1 }]
        );
    }
}

#[test]
fn marker_that_went_to_empty_disk_reaches_original_log() {
    for (bumps_epoch, [first, second]) in cases() {
        let producer = &mut Producer::start(&[3], bumps_epoch);
        start_on(&mut producer.fixture, 2, "/empty");
        producer.end(first);
        add_partition(&mut producer.fixture, TOPIC, (producer.id, producer.epoch));
        producer.end(second);
        start_on(&mut producer.fixture, 1, "/data");
        start_on(&mut producer.fixture, 2, "/data");
        producer.assert_separate_outcomes(second);
    }
}

#[test]
fn producer_waits_until_coordinator_has_responded() {
    let producer = &mut Producer::start(&[3], false);
    start_on(&mut producer.fixture, 2, "/empty");
    producer.end(TxnResult::Abort);
    producer.fixture.stop_node(1);
    start_on(&mut producer.fixture, 2, "/data");
    let request = produce_request(TOPIC, (producer.id, 0), 1);
    assert_eq!(
        producer.fixture.produce_to(2, &request).error_code,
        ErrorCode::NotLeaderOrFollower.code()
    );
    producer.fixture.start();
    producer.assert_separate_outcomes(TxnResult::Commit);
}

#[test]
fn waiting_marker_does_not_end_earlier_transaction() {
    let producer = &mut Producer::start(&[3], false);
    start_on(&mut producer.fixture, 2, "/empty");
    producer.end(TxnResult::Commit);
    producer.fixture.stop_node(2);
    add_partition(&mut producer.fixture, TOPIC, (producer.id, 0));
    producer.end(TxnResult::Abort);
    use_directories(&mut producer.fixture, 2, "/data");
    producer.fixture.stop_node(1);
    producer.fixture.start_node(2);
    producer.fixture.run_for_secs(15);
    // The coordinator sends the marker as soon as it has loaded.
    producer.fixture.start_node(1);
    producer.fixture.run_for_secs(15);
    assert_eq!(producer.aborted(), [0; 0]);
}

#[test]
fn outcome_survives_unclean_election() {
    for (bumps_epoch, [first, second]) in cases() {
        let producer = &mut Producer::start(&[3, 4], bumps_epoch);
        producer.fixture.stop_node(3);
        producer.end(first);
        producer.write();
        producer.end(second);
        producer.fixture.stop_node(2);
        producer.fixture.start_node(3);
        producer.fixture.run_for_secs(10);
        elect_uncleanly(&mut producer.fixture, 1);
        producer.assert_separate_outcomes(second);
    }
}

#[test]
fn open_transaction_continues_after_power_failure() {
    let producer = &mut Producer::start(&[3], false);
    producer
        .fixture
        .cluster
        .crash(2, environment_sim::Crash::Machine);
    recover(&mut producer.fixture);
    producer.write();
    producer.end(TxnResult::Commit);
    assert_eq!(producer.aborted(), [0; 0]);
}

#[test]
fn outcome_is_known_while_another_partition_awaits_its_marker() {
    let producer = &mut Producer::start(&[3], true);
    producer
        .fixture
        .create_assigned_topic("other", &[&[4]], &[]);
    let mut request = produce_request("other", (producer.id, 0), 0);
    request.transactional_id = Some(TOPIC.into());
    assert_eq!(
        producer.fixture.send_to(3, 12, &request).responses[0].partition_responses[0].error_code,
        0
    );
    producer.fixture.stop_node(3);
    start_on(&mut producer.fixture, 2, "/empty");
    producer.end(TxnResult::Abort);
    start_on(&mut producer.fixture, 2, "/data");
    assert_eq!(producer.aborted(), [1]);
}

#[test]
fn marker_alone_does_not_displace_original_log() {
    let producer = &mut Producer::start(&[3], true);
    for directories in ["/data,/b", "/b"] {
        start_on(&mut producer.fixture, 2, directories);
    }
    producer.end(TxnResult::Abort);
    start_on(&mut producer.fixture, 2, "/data,/b");
    producer.assert_separate_outcomes(TxnResult::Commit);
}

#[test]
fn markers_of_deleted_topic_do_not_end_transaction() {
    let producer = &mut Producer::start(&[3], false);
    producer.end(TxnResult::Abort);
    producer.fixture.delete_topic(TOPIC);
    producer
        .fixture
        .create_assigned_topic(TOPIC, &[&[3]], &[("flush.messages", "1")]);
    crate::ledger::write(&mut producer.fixture, 0);
    producer.write();
    producer
        .fixture
        .cluster
        .crash(2, environment_sim::Crash::Machine);
    producer.fixture.start_node(2);
    producer.fixture.run_for_secs(30);
    producer.end(TxnResult::Commit);
    assert_eq!(producer.aborted(), [0; 0]);
}

#[test]
fn epoch_separates_transactions_whose_markers_do_not_fit_into_record() {
    for (_, [first, second]) in cases().take(2) {
        let producer = &mut Producer::start(&[3], true);
        producer.fixture.alter_config(
            (TOPIC_RESOURCE, "__transaction_state"),
            "max.message.bytes",
            "150",
        );
        start_on(&mut producer.fixture, 2, "/empty");
        producer.end(first);
        start_on(&mut producer.fixture, 2, "/data");
        producer.assert_separate_outcomes(second);
    }
}

fn abort_as_operator(fixture: &mut Fixture, producer_id: i64) -> i16 {
    let request = txn_marker_request(TOPIC, (producer_id, 0), TxnResult::Abort);
    fixture.send_to(2, 1, &request).markers[0].topics[0].partitions[0].error_code
}

#[test]
fn operator_aborts_transaction_in_doubt_without_its_coordinator() {
    let producer = &mut Producer::start(&[3], false);
    producer.fixture.stop_node(1);
    for directory in ["/empty", "/data"] {
        start_on(&mut producer.fixture, 2, directory);
    }
    assert_eq!(abort_as_operator(&mut producer.fixture, producer.id), 0);
    assert_eq!(producer.aborted(), [1]);
}

#[test]
fn marker_for_substitute_rejects_batch_that_is_being_verified() {
    let Producer { fixture, id, .. } = &mut Producer::start(&[3], false);
    start_on(fixture, 2, "/empty");
    fixture.disconnect(1, 2);
    let pending = fixture.begin_send(2, 9, &produce_request(TOPIC, (*id, 0), 0));
    fixture.run_for_ms(50);
    assert_eq!(abort_as_operator(fixture, *id), 0);
    fixture.heal();
    let response = fixture.receive(pending);
    assert_eq!(
        response.responses[0].partition_responses[0].error_code,
        ErrorCode::InvalidTxnState.code()
    );
}

#[test]
fn outcome_survives_restart_of_coordinator_in_transaction_version_0() {
    for (_, [first, second]) in cases().take(2) {
        let producer = &mut Producer::start(&[3], false);
        let request = update_feature_request("transaction.version", 0, SAFE_DOWNGRADE);
        assert_eq!(producer.fixture.send(1, &request).error_code, 0);
        start_on(&mut producer.fixture, 2, "/empty");
        producer.end(first);
        start_on(&mut producer.fixture, 1, "/data");
        start_on(&mut producer.fixture, 2, "/data");
        producer.assert_separate_outcomes(second);
    }
}

#[test]
fn first_known_marker_commits_transaction_from_earlier_leader_epoch() {
    let producer = &mut Producer::start(&[3, 4], false);
    // As after compaction, the coordinator does not know the marker of the first transaction.
    let state = (TOPIC_RESOURCE, "__transaction_state");
    producer
        .fixture
        .alter_config(state, "max.message.bytes", "150");
    producer.end(TxnResult::Commit);
    producer
        .fixture
        .alter_config(state, "max.message.bytes", "1000");
    producer.write();
    producer.fixture.stop_node(3);
    start_on(&mut producer.fixture, 2, "/data");
    producer.end(TxnResult::Commit);
    producer.fixture.stop_node(2);
    producer.fixture.start_node(3);
    producer.fixture.run_for_secs(10);
    elect_uncleanly(&mut producer.fixture, 1);
    producer.fixture.run_for_secs(5);
    assert_eq!(producer.aborted(), [0; 0]);
}
