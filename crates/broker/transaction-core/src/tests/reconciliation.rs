//! A coordinator that has lost the end of its log.

use std::time::Duration;

use types::{LeaderEpoch, ProducerEpoch};

use super::simulation::{Simulation, partition, producer};
use crate::TransactionError::{ConcurrentTransactions, ProducerFenced};
use crate::{Producer, ProducerReport, ProducerReports, State, TransactionVersion};

/// Opens a transaction in partition 0, which leaves two records.
fn begin(version: TransactionVersion) -> (Simulation, Producer) {
    let mut simulation = Simulation::with_version(version);
    let producer = simulation.init_producer(None).expect("initialized");
    assert_eq!(simulation.add_partition(producer, 0), Ok(()));
    (simulation, producer)
}

fn elect_uncleanly(simulation: &mut Simulation, kept_records: usize) {
    simulation.log.records.truncate(kept_records);
    simulation.loss_epochs.branch = LeaderEpoch(5);
    simulation.markers.clear();
    simulation.fail_over();
}

fn open(index: i32, epoch: i16) -> ProducerReport {
    ProducerReport {
        partition: partition("t", index),
        epoch: ProducerEpoch(epoch),
        has_open_transaction: true,
        has_committed_previous_epoch: false,
    }
}

fn look_up(simulation: &mut Simulation, reports: &[ProducerReport], is_complete: bool) {
    simulation.run(|shard, step| {
        let producers = shard.take_lookup(step.now.instant).expect("a lookup");
        let reports = ProducerReports {
            by_producer: [(producers[0], reports.to_vec())].into(),
            missing_partition: (!is_complete).then(|| partition("offline", 0)),
        };
        shard.reconcile(&reports, step);
    });
}

#[test]
fn producer_waits_only_once_and_commits_in_forgotten_partitions() {
    for (kept_records, epoch) in [(1, 0), (2, 0), (2, 7)] {
        let (mut simulation, _) = begin(TransactionVersion::EPOCH_BUMP);
        let running = producer(1000, epoch);
        elect_uncleanly(&mut simulation, kept_records);
        assert_eq!(
            simulation.add_partition(running, 2),
            Err(ConcurrentTransactions)
        );
        assert_eq!(
            simulation.verify(running, &[1]),
            Err(ConcurrentTransactions)
        );
        assert_eq!(
            simulation.init_producer(Some(running)),
            Err(ConcurrentTransactions)
        );
        assert_eq!(
            simulation.end_transaction(running, true),
            Err(ConcurrentTransactions)
        );
        look_up(&mut simulation, &[open(0, epoch), open(1, epoch)], true);
        simulation.fail_over();
        assert_eq!(
            simulation.end_transaction(running, true),
            Ok(producer(1000, epoch + 1))
        );
        assert_eq!(
            simulation.markers[0].partitions,
            [partition("t", 0), partition("t", 1)]
        );
    }
}

#[test]
fn lost_decision_reaches_the_remaining_partitions() {
    for (is_commit, epoch, response) in [
        (true, 0, Ok(producer(1000, 1))),
        (true, i16::MAX - 1, Ok(producer(2000, 0))),
        (false, 0, Err(ProducerFenced)),
    ] {
        let (mut simulation, _) = begin(TransactionVersion::EPOCH_BUMP);
        elect_uncleanly(&mut simulation, 2);
        let ended = ProducerReport {
            has_open_transaction: false,
            has_committed_previous_epoch: is_commit,
            ..open(0, epoch + 1)
        };
        look_up(&mut simulation, &[ended, open(1, epoch)], true);
        assert_eq!(simulation.markers[0].is_commit, is_commit);
        assert!(
            simulation.markers[0]
                .partitions
                .contains(&partition("t", 1))
        );
        assert_eq!(
            simulation.end_transaction(producer(1000, epoch), true),
            response
        );
    }
}

#[test]
fn offline_partition_fences_producer_only_after_rewind() {
    for (rewind, state) in [(0, State::Ongoing), (5, State::CompleteAbort)] {
        let (mut simulation, running) = begin(TransactionVersion::INITIAL);
        simulation.loss_epochs.rewind = LeaderEpoch(rewind);
        elect_uncleanly(&mut simulation, 2);
        look_up(&mut simulation, &[], false);
        assert_eq!(
            simulation.end_transaction(running, true),
            Err(ConcurrentTransactions)
        );
        simulation.advance(Duration::from_secs(30));
        look_up(&mut simulation, &[], false);
        assert_eq!(simulation.transaction().state, state);
        assert_eq!(
            simulation.end_transaction(running, true).is_ok(),
            rewind == 0
        );
    }
}

#[test]
fn repeated_abort_without_epoch_bump_fences_producer() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    assert!(simulation.end_transaction(running, false).is_ok());
    elect_uncleanly(&mut simulation, 3);
    look_up(&mut simulation, &[open(1, 0)], true);
    assert_eq!(
        simulation.end_transaction(running, true),
        Err(ProducerFenced)
    );
}

#[test]
fn new_producer_does_not_wait() {
    let (mut simulation, _) = begin(TransactionVersion::INITIAL);
    elect_uncleanly(&mut simulation, 1);
    assert_eq!(simulation.init_producer(None), Ok(producer(2000, 0)));
    assert_eq!(simulation.add_partition(producer(2000, 0), 0), Ok(()));
    assert!(!simulation.coordinator.shard().has_lookup());
}
