//! A coordinator that has lost the end of its log.

use std::time::Duration;

use types::{EpochSet, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, Timestamp, TopicId};

use super::simulation::{Simulation, partition, producer};
use crate::Coverage::{self, Complete, Denied, Pending};
use crate::TransactionError::{ConcurrentTransactions, ProducerFenced};
use crate::{
    LogPosition, MarkerOutcome, MarkerResult, Producer, ProducerReport, ProducerReports, State,
    TransactionVersion, WrittenMarker,
};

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
        committed_epochs: EpochSet::default(),
        last_marker_at: Timestamp::NONE,
    }
}

fn offline() -> Coverage {
    Pending(vec![partition("t", 9), partition("unused", 9)])
}

fn look_up(simulation: &mut Simulation, reports: &[ProducerReport], coverage: Coverage) {
    simulation.run(|shard, step| {
        let producers = shard.take_lookup(step.now.instant).expect("a lookup");
        let reports = ProducerReports {
            by_producer: [(producers[0], reports.to_vec())].into(),
            coverage,
        };
        shard.reconcile(&reports, step);
    });
}

#[test]
fn producer_waits_only_once_and_commits_in_forgotten_partitions() {
    for kept_records in [1, 2] {
        let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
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
        look_up(&mut simulation, &[open(0, 0), open(1, 0)], Complete);
        simulation.fail_over();
        assert_eq!(
            simulation.end_transaction(running, true),
            Ok(producer(1000, 1))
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
            committed_epochs: EpochSet::from_bounds(&[epoch; 2].repeat(is_commit.into())),
            ..open(0, epoch + 1)
        };
        look_up(&mut simulation, &[ended, open(1, epoch)], Complete);
        assert_eq!(simulation.markers[0].is_commit, is_commit);
        if is_commit {
            simulation.advance(Duration::from_secs(1));
            look_up(&mut simulation, &[], Complete);
        }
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
    for rewind in [0, 5] {
        let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
        simulation.loss_epochs.rewind = LeaderEpoch(rewind);
        elect_uncleanly(&mut simulation, 2);
        look_up(&mut simulation, &[], offline());
        assert_eq!(
            simulation.end_transaction(running, true),
            Err(ConcurrentTransactions)
        );
        simulation.advance(Duration::from_secs(30));
        look_up(&mut simulation, &[], offline());
        assert_eq!(simulation.transaction().state, State::Ongoing);
        assert_eq!(
            simulation.end_transaction(running, true).is_ok(),
            rewind == 0
        );
        if rewind > 0 {
            assert_eq!(simulation.init_producer(None), Err(ConcurrentTransactions));
            assert!(!simulation.markers[0].is_commit);
            let next = simulation.init_producer(None).unwrap();
            assert!(next.id != running.id && next.epoch == ProducerEpoch(0));
        }
    }
}

#[test]
fn repeated_abort_without_epoch_bump_fences_producer() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    assert!(simulation.end_transaction(running, false).is_ok());
    elect_uncleanly(&mut simulation, 3);
    look_up(&mut simulation, &[open(1, 0)], Complete);
    assert_eq!(
        simulation.end_transaction(running, true),
        Err(ProducerFenced)
    );
}

#[test]
fn new_producer_waits_and_gets_new_id() {
    let (mut simulation, _) = begin(TransactionVersion::INITIAL);
    elect_uncleanly(&mut simulation, 1);
    assert_eq!(simulation.init_producer(None), Err(ConcurrentTransactions));
    look_up(&mut simulation, &[], Complete);
    assert_eq!(simulation.init_producer(None), Ok(producer(2000, 0)));
    assert_eq!(simulation.add_partition(producer(2000, 0), 0), Ok(()));
}

#[test]
fn only_foreign_record_of_current_branch_counts_as_reconciled() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    assert!(simulation.end_transaction(running, true).is_ok());
    elect_uncleanly(&mut simulation, 3);
    let shard = simulation.coordinator.shard();
    // Record 1 lacks the field, as Kafka's do. Record 3 is the new coordinator's completion.
    for (index, batch_epoch, is_needed) in [(1, 4, true), (1, 6, false), (3, 6, true)] {
        let mut record = simulation.log.records[index].clone();
        shard.infer_reconciled_epoch(&mut record, LeaderEpoch(batch_epoch));
        assert_eq!(
            shard.needs_reconciliation(&record.value.expect("a value")),
            is_needed
        );
    }
}

#[test]
fn any_other_lost_decision_aborts_and_fences() {
    let ended_later = ProducerReport {
        last_marker_at: Timestamp(i64::MAX),
        ..open(0, 0)
    };
    for reports in [[open(0, 7), open(1, 0)], [ended_later, open(1, 0)]] {
        let (mut simulation, _) = begin(TransactionVersion::INITIAL);
        elect_uncleanly(&mut simulation, 2);
        look_up(&mut simulation, &reports, Complete);
        assert_eq!(
            (
                simulation.markers[0].is_commit,
                simulation.markers[0].partitions.len()
            ),
            (false, 2)
        );
        for epoch in 0..10 {
            assert_eq!(
                simulation.add_partition(producer(1000, epoch), 0),
                Err(ProducerFenced)
            );
        }
        assert_eq!(simulation.init_producer(None), Ok(producer(2000, 0)));
    }
}

#[test]
fn rewind_fences_producer_without_open_transaction() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    assert!(simulation.end_transaction(running, true).is_ok());
    simulation.loss_epochs.rewind = LeaderEpoch(5);
    elect_uncleanly(&mut simulation, 4);
    look_up(&mut simulation, &[], Complete);
    assert_eq!(
        simulation.end_transaction(running, true),
        Err(ProducerFenced)
    );
}

#[test]
fn repeated_commit_does_not_hide_later_marker() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    assert!(simulation.end_transaction(running, true).is_ok());
    let last_marker_at = Timestamp(simulation.now.wall.0 + 1);
    simulation.advance(Duration::from_secs(1));
    elect_uncleanly(&mut simulation, 3);
    look_up(
        &mut simulation,
        &[ProducerReport {
            last_marker_at,
            ..open(1, 0)
        }],
        Complete,
    );
    assert_eq!(
        simulation.end_transaction(running, true),
        Err(ProducerFenced)
    );
}

#[test]
fn producer_does_not_wait_for_leader_that_denies_access() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    elect_uncleanly(&mut simulation, 2);
    look_up(&mut simulation, &[], Denied);
    assert!(simulation.end_transaction(running, true).is_ok());
}

#[test]
fn last_commit_is_known_after_producer_is_fenced() {
    let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
    assert!(simulation.end_transaction(running, true).is_ok());
    simulation.loss_epochs.rewind = LeaderEpoch(5);
    elect_uncleanly(&mut simulation, 4);
    look_up(&mut simulation, &[], Complete);
    let outcomes = [0, 1].map(|it| simulation.transaction().outcome(producer(1000, it)));
    assert_eq!(outcomes, [Some(true), Some(false)]);
}

#[test]
fn recovered_commit_repeats_only_the_markers_that_end_their_producers_batches() {
    let (mut simulation, _) = begin(TransactionVersion::EPOCH_BUMP);
    elect_uncleanly(&mut simulation, 2);
    let committed = |index, epoch, has_open_transaction| ProducerReport {
        has_open_transaction,
        committed_epochs: EpochSet::from_bounds(&[0, 0]),
        ..open(index, epoch)
    };
    look_up(
        &mut simulation,
        &[
            open(0, 0),
            committed(1, 1, false),
            committed(2, 1, true),
            committed(3, 2, false),
        ],
        Complete,
    );
    assert_eq!(
        simulation.markers[0].partitions,
        [partition("t", 0), partition("t", 1)]
    );
}

#[test]
fn offline_partition_shares_the_outcome_of_an_open_transaction() {
    for kept_records in [1, 2] {
        let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
        elect_uncleanly(&mut simulation, kept_records);
        let reports = [ProducerReport {
            has_open_transaction: false,
            ..open(0, 0)
        }];
        look_up(&mut simulation, &reports, offline());
        simulation.advance(Duration::from_secs(30));
        look_up(&mut simulation, &reports, offline());
        if kept_records == 1 {
            assert_eq!(simulation.add_partition(running, 0), Err(ProducerFenced));
        } else {
            simulation.writes_markers = false;
            assert!(simulation.end_transaction(running, true).is_ok());
            let own = simulation.markers.remove(0);
            assert_eq!(own.partitions, [partition("t", 0)]);
            simulation.report_marker(&own, MarkerOutcome::Written);
            // The producer continues, and a new coordinator still knows the first outcome.
            let running = simulation.transaction().producer;
            assert!(simulation.add_partition(running, 1).is_ok());
            simulation.fail_over();
            for outcome in [MarkerOutcome::Retry, MarkerOutcome::Written] {
                let added = simulation.add_partition(running, 9);
                assert_eq!(added, Err(ConcurrentTransactions));
                simulation.markers.clear();
                simulation.advance(Duration::from_secs(1));
                let late = simulation.markers.remove(0);
                assert!(
                    late.is_commit
                        && late.partitions == [partition("t", 9), partition("unused", 9)]
                );
                simulation.report_marker(&late, outcome);
            }
            assert!(simulation.transaction().late_markers.is_empty());
            assert!(simulation.add_partition(running, 9).is_ok());
        }
    }
}

#[test]
fn lost_decision_is_noticed_although_the_clocks_are_behind() {
    let (mut simulation, running) = begin(TransactionVersion::INITIAL);
    simulation.now.wall.0 -= 500;
    assert!(simulation.end_transaction(running, true).is_ok());
    let ended = ProducerReport {
        has_open_transaction: false,
        last_marker_at: simulation.markers[0].decided_at,
        ..open(0, 0)
    };
    elect_uncleanly(&mut simulation, 2);
    look_up(&mut simulation, &[ended, open(1, 0)], Complete);
    assert_eq!(simulation.add_partition(running, 0), Err(ProducerFenced));
}

fn reconcile_after_timeout(simulation: &mut Simulation, coverage: &Coverage) {
    elect_uncleanly(simulation, 2);
    look_up(simulation, &[], coverage.clone());
    simulation.advance(Duration::from_secs(30));
    look_up(simulation, &[], coverage.clone());
}

/// Reconciles an open transaction while `t-9` is offline, and then commits it.
fn commit_without_offline_partition() -> (Simulation, Producer) {
    let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
    reconcile_after_timeout(&mut simulation, &offline());
    let possible = simulation.transaction().possible_partitions();
    assert!(possible.contains(&partition("t", 9)));
    assert!(simulation.end_transaction(running, true).is_ok());
    let own = simulation.markers.remove(0);
    simulation.report_marker(&own, MarkerOutcome::Written);
    (simulation, running)
}

#[test]
fn late_marker_decides_a_transaction_in_doubt() {
    let (mut simulation, first) = commit_without_offline_partition();
    let second = simulation.transaction().producer;
    assert!(simulation.add_partition(second, 0).is_ok());
    let late = partition("t", 9);
    let outcome = simulation.transaction().outcome_in(Some(&late), first);
    assert_eq!(outcome, Some(true));
    for (distance, expected) in [(-1, Some(false)), (1, None)] {
        let epoch = ProducerEpoch(first.epoch.0 + distance);
        let other = Producer { epoch, ..first };
        assert_eq!(
            simulation.transaction().outcome_in(Some(&late), other),
            expected
        );
    }
}

#[test]
fn late_marker_is_repeated_after_a_loss_only_if_it_was_not_written() {
    for is_written in [false, true] {
        let (mut simulation, first) = commit_without_offline_partition();
        simulation.loss_epochs.branch.0 += 1;
        simulation.fail_over();
        simulation.markers.clear();
        simulation.advance(Duration::from_secs(1));
        assert!(simulation.markers.is_empty());
        let report = ProducerReport {
            has_open_transaction: !is_written,
            ..open(9, first.epoch.0 + i16::from(is_written))
        };
        look_up(&mut simulation, &[report], Complete);
        simulation.advance(Duration::from_secs(1));
        let own = simulation.markers.iter();
        let own = own.filter(|it| it.partitions.contains(&partition("t", 9)));
        let expected = Vec::from_iter((!is_written).then_some(true));
        assert_eq!(Vec::from_iter(own.map(|it| it.is_commit)), expected);
    }
}

#[test]
fn written_late_marker_decides_a_transaction_in_doubt() {
    let at = |offset| LogPosition {
        leader_epoch: LeaderEpoch(0),
        offset: Offset(offset),
    };
    let key = (TopicId::from_u128(1), PartitionIndex(9));
    let report = |simulation: &mut Simulation, offset: Option<i64>| {
        let marker = simulation.markers.remove(0);
        let outcomes = marker.partitions.iter().cloned();
        let written = (1..=marker.partitions.len() as u128).filter_map(|id| {
            Some(WrittenMarker {
                partition: (TopicId::from_u128(id), key.1),
                position: at(offset?),
                first: at(offset? - 1),
            })
        });
        let result = MarkerResult {
            decision: marker.decision(),
            id: marker.id,
            is_late: marker.is_late,
            outcomes: outcomes.map(|it| (it, MarkerOutcome::Written)).collect(),
            written: written.collect(),
        };
        simulation.run(|shard, step| shard.on_marker_results(&[result], step));
    };
    for (is_commit, late_offset) in [(false, Some(1)), (true, Some(1)), (false, None)] {
        let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
        simulation.writes_markers = false;
        reconcile_after_timeout(&mut simulation, &offline());
        assert!(simulation.end_transaction(running, is_commit).is_ok());
        report(&mut simulation, Some(-5));
        simulation.advance(Duration::from_secs(1));
        report(&mut simulation, late_offset);
        let next = simulation.transaction().producer;
        assert!(simulation.add_partition(next, 9).is_ok());
        assert!(simulation.end_transaction(next, !is_commit).is_ok());
        report(&mut simulation, Some(3));
        simulation.fail_over();
        simulation.run(|shard, _| assert_eq!(shard.outcome(running, key, at(0)), Some(is_commit)));
    }
}

#[test]
fn too_many_offline_partitions_fence_an_open_transaction() {
    for count in [1000, 1001] {
        let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
        let pending = (0..count).map(|it| partition("unused", it));
        reconcile_after_timeout(&mut simulation, &Pending(pending.collect()));
        let ended = simulation.end_transaction(running, true);
        assert_eq!(ended.err(), (count > 1000).then_some(ProducerFenced));
    }
}

#[test]
fn any_offline_partition_fences_producer_without_known_transaction() {
    let (mut simulation, running) = begin(TransactionVersion::EPOCH_BUMP);
    elect_uncleanly(&mut simulation, 1);
    let coverage = Pending(vec![partition("unused", 9)]);
    look_up(&mut simulation, &[], coverage.clone());
    simulation.advance(Duration::from_secs(30));
    look_up(&mut simulation, &[], coverage);
    assert_eq!(simulation.add_partition(running, 0), Err(ProducerFenced));
}

#[test]
fn offline_partition_fences_producer_without_epoch_bump() {
    for version in [TransactionVersion::INITIAL, TransactionVersion::EPOCH_BUMP] {
        let (mut simulation, running) = begin(version);
        reconcile_after_timeout(&mut simulation, &offline());
        let ended = simulation.end_transaction(running, true);
        assert_eq!(ended.is_ok(), version.bumps_epoch());
    }
}

#[test]
fn second_loss_fences_producer_if_a_partition_may_have_got_its_late_marker() {
    let (mut simulation, _) = commit_without_offline_partition();
    let running = simulation.transaction().producer;
    assert!(simulation.add_partition(running, 0).is_ok());
    simulation.loss_epochs.branch.0 += 1;
    simulation.fail_over();
    look_up(&mut simulation, &[], offline());
    simulation.advance(Duration::from_secs(30));
    look_up(&mut simulation, &[], offline());
    assert!(simulation.end_transaction(running, true).is_err());
}

#[test]
fn late_marker_is_retried_with_backoff() {
    let (mut simulation, _) = commit_without_offline_partition();
    simulation.writes_markers = false;
    let mut attempts = 0;
    for _ in 0..64 {
        simulation.advance(Duration::from_secs(1));
        if let Some(late) = simulation.markers.pop() {
            simulation.report_marker(&late, MarkerOutcome::Retry);
            attempts += 1;
        }
    }
    assert_eq!(attempts, 8);
}

#[test]
fn waiting_producer_shortens_the_backoff_of_its_late_marker() {
    let (mut simulation, _) = commit_without_offline_partition();
    simulation.writes_markers = false;
    let running = simulation.transaction().producer;
    for _ in 0..8 {
        simulation.advance(Duration::from_secs(1));
        let late = simulation.markers.pop().expect("an attempt");
        simulation.report_marker(&late, MarkerOutcome::Retry);
        assert!(simulation.add_partition(running, 9).is_err());
    }
}
