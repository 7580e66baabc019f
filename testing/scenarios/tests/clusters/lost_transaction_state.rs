//! Transactions stay atomic if their coordinator loses records.

use std::path::PathBuf;

use environment::Disk as _;
use environment_sim::Crash;
use protocol::ErrorCode;
use protocol::messages::list_transactions::{InDoubtQuery, ListTransactionsRequest};

use scenarios::{Fixture, TOPIC_RESOURCE, TxnResult, end_txn_request, sized_fetch_request};

use crate::accepted_losses::accept_loss;
use crate::ledger::{recover, setups, start_ledger};
use crate::restored_transactions::{add_to_transaction, begin, produce_request};

const COORDINATOR: usize = 1;
/// Each topic with the member that leads it. The first also names the transactional ID.
const TOPICS: [(&str, usize); 2] = [("debits", 2), ("credits", 3)];
const TRANSACTIONAL_ID: &str = TOPICS[0].0;

struct Producer {
    id_and_epoch: (i64, i16),
    sequence: i32,
    bumps_epoch: bool,
}

fn start(bumps_epoch: bool) -> (Fixture, Producer) {
    start_with(bumps_epoch, "")
}

fn start_with(bumps_epoch: bool, properties: &str) -> (Fixture, Producer) {
    let mut fixture = start_ledger(
        1,
        setups().next().expect("a setup"),
        &format!("transaction.state.log.min.isr=1\n{properties}"),
    );
    fixture.create_assigned_topic("__transaction_state", &[&[2]], &[]);
    fixture.create_assigned_topic("debits", &[&[3]], &[]);
    fixture.create_assigned_topic("credits", &[&[4]], &[]);
    let id_and_epoch = (begin(&mut fixture, TRANSACTIONAL_ID), 0);
    (
        fixture,
        Producer {
            id_and_epoch,
            sequence: 0,
            bumps_epoch,
        },
    )
}

impl Producer {
    fn send(&self, fixture: &mut Fixture, topic: (&str, usize)) {
        if !self.bumps_epoch {
            add_to_transaction(fixture, TRANSACTIONAL_ID, topic.0, self.id_and_epoch);
        }
        assert_eq!(self.produce(fixture, topic), 0);
    }

    fn produce(&self, fixture: &mut Fixture, (topic, leader): (&str, usize)) -> i16 {
        let mut request = produce_request(topic, self.id_and_epoch, self.sequence);
        request.transactional_id = Some(TRANSACTIONAL_ID.into());
        // From version 12 on, the leader adds its partition to the transaction.
        let response = fixture.send_to(leader, if self.bumps_epoch { 12 } else { 9 }, &request);
        response.responses[0].partition_responses[0].error_code
    }

    fn end(&mut self, fixture: &mut Fixture, result: TxnResult) -> i16 {
        let request = end_txn_request(TRANSACTIONAL_ID, self.id_and_epoch, result);
        let response = fixture.send_to(COORDINATOR, if self.bumps_epoch { 5 } else { 3 }, &request);
        match self.bumps_epoch {
            true => self.id_and_epoch.1 = response.producer_epoch,
            false => self.sequence += 1,
        }
        fixture.run_for_secs(1);
        response.error_code
    }
}

/// Checks that a topic has no open transaction, and returns where the aborted ones begin.
fn aborted_offsets(fixture: &mut Fixture, (topic, leader): (&str, usize)) -> Vec<i64> {
    let mut request = sized_fetch_request(topic, 0, 0, 1 << 20);
    request.isolation_level = 1;
    let response = fixture.fetch_from(leader, &request);
    assert_eq!(
        response.last_stable_offset, response.high_watermark,
        "{topic}"
    );
    response
        .aborted_transactions
        .iter()
        .flatten()
        .map(|it| it.first_offset)
        .collect()
}

fn assert_ended(fixture: &mut Fixture, aborted: &[i64]) {
    assert_eq!(TOPICS.map(|it| aborted_offsets(fixture, it)), [aborted; 2]);
}

#[test]
fn transaction_stays_atomic_after_its_last_record_is_skipped() {
    let (ref mut fixture, mut producer) = start_with(true, "highwater.scrub.interval.ms=10000\n");
    let topic = (TOPIC_RESOURCE, "__transaction_state");
    fixture.alter_config(topic, "cleanup.policy", "compact");
    TOPICS.into_iter().for_each(|it| producer.send(fixture, it));
    fixture.stop_node(COORDINATOR);
    let path = PathBuf::from(format!("/data/__transaction_state-0/{:020}.log", 0));
    let disk = fixture.disk(COORDINATOR);
    (disk.flip_bit(&path, disk.file_len(&path).unwrap() - 1, 0)).unwrap();
    fixture.start_node(COORDINATOR);
    fixture.run_for_secs(30);
    accept_loss(fixture);
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    assert_ended(fixture, &[]);
}

#[test]
fn transactions_stay_atomic_after_coordinator_returns_to_any_earlier_step() {
    for (bumps_epoch, restored_at) in (0..6).flat_map(|it| [(false, it), (true, it)]) {
        for copied_at in 0..=restored_at {
            println!("epoch bump: {bumps_epoch}, from step {restored_at} to {copied_at}");
            let (ref mut fixture, mut producer) = start(bumps_epoch);
            let mut copies = Vec::new();
            for step in 0..6 {
                copies.push(fixture.disk(COORDINATOR).copy());
                if step == restored_at {
                    fixture.cluster.crash(COORDINATOR, Crash::Process);
                    fixture.disk(COORDINATOR).restore(&copies[copied_at]);
                    recover(fixture);
                    fixture.run_for_secs(5);
                    // The producer continues unless its abort is lost.
                    if copied_at < 3 && step >= 3 {
                        assert_eq!(
                            producer.end(fixture, TxnResult::Commit),
                            ErrorCode::ProducerFenced.code()
                        );
                        break;
                    }
                }
                match step {
                    2 => assert_eq!(producer.end(fixture, TxnResult::Abort), 0),
                    5 => assert_eq!(producer.end(fixture, TxnResult::Commit), 0),
                    _ => producer.send(fixture, TOPICS[step % 3]),
                }
            }
            for (index, topic) in TOPICS.into_iter().enumerate() {
                let is_second_aborted = copied_at < 3 && restored_at > 3 + index;
                assert_eq!(
                    aborted_offsets(fixture, topic)[..],
                    [0, 2][..=usize::from(is_second_aborted)]
                );
            }
        }
    }
}

#[test]
fn lost_commit_reaches_partition_that_was_offline() {
    let (ref mut fixture, mut producer) = start(true);
    for topic in TOPICS {
        producer.send(fixture, topic);
    }
    let copy = fixture.disk(COORDINATOR).copy();
    fixture.stop_node(TOPICS[1].1);
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    fixture.cluster.crash(COORDINATOR, Crash::Process);
    fixture.disk(COORDINATOR).restore(&copy);
    recover(fixture);
    fixture.run_for_secs(10);
    assert_ended(fixture, &[]);
}

#[test]
fn commit_reaches_forgotten_partition_that_outlasts_the_lookup_offline() {
    #[derive(PartialEq)]
    enum Return {
        WhileOpen,
        Later,
        /// The leader can reach the coordinator, but gets no marker from it.
        Unreachable,
    }
    for when in [Return::Later, Return::WhileOpen, Return::Unreachable] {
        let (ref mut fixture, mut producer) = start(true);
        for topic in TOPICS {
            producer.send(fixture, topic);
        }
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        producer.send(fixture, TOPICS[0]);
        let copy = fixture.disk(COORDINATOR).copy();
        producer.send(fixture, TOPICS[1]);
        let offline = fixture.disk(TOPICS[1].1);
        offline.sync_volume("/data".as_ref()).unwrap();
        match when {
            // After a crash, the leader would ask for the outcome at once.
            Return::Unreachable => fixture.stop_node(TOPICS[1].1),
            _ => fixture.cluster.crash(TOPICS[1].1, Crash::Machine),
        }
        fixture.cluster.crash(COORDINATOR, Crash::Machine);
        fixture.disk(COORDINATOR).restore(&copy);
        fixture.start_node(COORDINATOR);
        fixture.run_for_secs(45);
        if when == Return::WhileOpen {
            recover(fixture);
            fixture.run_for_secs(150);
        }
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        // The next transaction does not wait for that partition.
        producer.send(fixture, TOPICS[0]);
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        if when == Return::Unreachable {
            let [from, to] = [COORDINATOR, TOPICS[1].1].map(|it| fixture.cluster.process(it));
            fixture.cluster.simulation.block_connections(from, to);
            fixture.start_nodes();
            fixture.run_for_secs(100);
            fixture.heal();
        }
        recover(fixture);
        fixture.run_for_secs(200);
        assert_ended(fixture, &[]);
    }
}

#[test]
fn transaction_that_only_an_offline_partition_knows_cannot_continue() {
    const STATE: &str = "__transaction_state";
    let properties = "unclean.leader.election.enable=true\nhighwater.recovery.wait.ms=1000\n";
    let (ref mut fixture, mut producer) = start_with(true, properties);
    producer.send(fixture, TOPICS[0]);
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    fixture.reassign(STATE, &[2, 3]);
    fixture.wait_until("a follower", |it| it.partition(STATE, 0).in_sync.len() == 2);
    fixture.stop_node(TOPICS[0].1);
    producer.send(fixture, TOPICS[1]);
    fixture.stop_node(TOPICS[1].1);
    fixture.stop_node(COORDINATOR);
    fixture.start_node(TOPICS[0].1);
    fixture.wait_until("an election", |it| it.partition(STATE, 0).leader.0 == 3);
    fixture.run_for_secs(45);
    let error = producer.produce(fixture, TOPICS[0]);
    assert_eq!(error, ErrorCode::InvalidProducerEpoch.code());
}

#[test]
fn commit_after_missing_volume_fails_only_if_partitions_have_aborted() {
    for (seconds, error, aborted) in [
        (5, ErrorCode::None, &[][..]),
        (60, ErrorCode::ProducerFenced, &[0]),
    ] {
        let (ref mut fixture, mut producer) = start(false);
        for topic in TOPICS {
            producer.send(fixture, topic);
        }
        for directory in ["/unmounted", "/data"] {
            fixture.stop_node(COORDINATOR);
            fixture
                .cluster
                .configure(COORDINATOR, &format!("log.dirs={directory}"));
            recover(fixture);
            fixture.run_for_secs(seconds);
        }
        assert_eq!(producer.end(fixture, TxnResult::Commit), error.code());
        assert_ended(fixture, aborted);
    }
}

#[test]
fn repaired_marker_is_no_lost_decision() {
    let (ref mut fixture, mut producer) = start(false);
    let leader = TOPICS[0].1;
    producer.send(fixture, TOPICS[0]);
    let without_marker = fixture.disk(leader).copy();
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    producer.sequence = 0;
    producer.send(fixture, TOPICS[1]);
    for (member, copy) in [
        (COORDINATOR, fixture.disk(COORDINATOR).copy()),
        (leader, without_marker),
    ] {
        fixture.cluster.crash(member, Crash::Process);
        fixture.disk(member).restore(&copy);
    }
    recover(fixture);
    fixture.run_for_secs(15);
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    assert_ended(fixture, &[]);
}

#[test]
fn first_of_several_lost_commits_is_completed() {
    let (ref mut fixture, mut producer) = start(true);
    for topic in TOPICS {
        producer.send(fixture, topic);
    }
    let copies = [COORDINATOR, TOPICS[1].1].map(|it| (it, fixture.disk(it).copy()));
    for _ in 0..3 {
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        producer.send(fixture, TOPICS[0]);
    }
    for (member, copy) in copies {
        fixture.cluster.crash(member, Crash::Process);
        fixture.disk(member).restore(&copy);
    }
    recover(fixture);
    fixture.run_for_secs(15);
    assert_eq!(
        TOPICS.map(|it| aborted_offsets(fixture, it)),
        [&[6][..], &[]]
    );
}

#[test]
fn lost_commit_reaches_forgotten_partition_after_producer_is_replaced() {
    let (ref mut fixture, mut producer) = start(true);
    producer.send(fixture, TOPICS[0]);
    let copy = fixture.disk(COORDINATOR).copy();
    producer.send(fixture, TOPICS[1]);
    fixture.stop_node(TOPICS[1].1);
    assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
    fixture.cluster.crash(COORDINATOR, Crash::Process);
    fixture.disk(COORDINATOR).restore(&copy);
    fixture.start_node(COORDINATOR);
    fixture.run_for_secs(50);
    let error = producer.end(fixture, TxnResult::Abort);
    begin(fixture, TRANSACTIONAL_ID);
    fixture.stop_node(COORDINATOR);
    recover(fixture);
    fixture.run_for_secs(70);
    assert_ended(fixture, &[]);
    assert_eq!(error, ErrorCode::ProducerFenced.code());
}

#[test]
fn forgotten_partition_rejects_batch_even_if_verification_is_disabled() {
    let (ref mut fixture, producer) =
        start_with(false, "transaction.partition.verification.enable=false");
    let copy = fixture.disk(COORDINATOR).copy();
    add_to_transaction(
        fixture,
        TRANSACTIONAL_ID,
        TOPICS[1].0,
        producer.id_and_epoch,
    );
    fixture.cluster.crash(COORDINATOR, Crash::Process);
    fixture.disk(COORDINATOR).restore(&copy);
    recover(fixture);
    fixture.run_for_secs(5);
    assert_eq!(
        TOPICS.map(|it| producer.produce(fixture, it) == 0),
        [true, false]
    );
}

#[test]
fn unrelated_offline_topic_gets_no_marker_that_does_harm() {
    for name in ["__remote_log_metadata", "deleted"] {
        let (ref mut fixture, mut producer) = start(true);
        fixture.create_assigned_topic(name, &[&[4]], &[]);
        producer.send(fixture, TOPICS[0]);
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        producer.send(fixture, TOPICS[0]);
        let copy = fixture.disk(COORDINATOR).copy();
        fixture.stop_node(3);
        fixture.cluster.crash(COORDINATOR, Crash::Machine);
        fixture.disk(COORDINATOR).restore(&copy);
        fixture.start_node(COORDINATOR);
        fixture.run_for_secs(45);
        assert_eq!(producer.end(fixture, TxnResult::Commit), 0);
        if name == "deleted" {
            fixture.delete_topic(name);
        }
        fixture.run_for_secs(5);
        recover(fixture);
        fixture.run_for_secs(5);
        assert!(!fixture.log(3, "credits", 0).unwrap_or_default().is_empty());
        assert!(fixture.log(3, name, 0).unwrap_or_default().is_empty());
        // The coordinator still knows the first commit.
        let query = InDoubtQuery {
            producer_id: producer.id_and_epoch.0,
            topic_id: fixture.image().topic(TOPICS[0].0).unwrap().id,
            ..InDoubtQuery::default()
        };
        let request = ListTransactionsRequest {
            state_filters: vec!["__highwater_unfiltered".into()],
            in_doubt: vec![query],
            ..ListTransactionsRequest::default()
        };
        assert_eq!(fixture.send_to(COORDINATOR, 1, &request).outcomes, [1]);
    }
}
