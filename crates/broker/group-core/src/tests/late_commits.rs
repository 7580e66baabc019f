//! Commits with a leader epoch from before a loss of records.

use types::{LeaderEpoch, Offset, Timestamp};

use super::deleted_topics::commit_offset;
use super::simulation::*;
use crate::*;

/// Commits `offset` after a loss at `time`, and returns whether it counts as one of the old branch.
fn is_late(
    simulation: &mut Simulation,
    time: Option<Timestamp>,
    offset: OffsetToCommit,
    is_transactional: bool,
) -> bool {
    let loss = Loss {
        epoch: LeaderEpoch(5),
        fork: Offset::ZERO,
        time,
    };
    simulation.cluster.loss = Some(loss);
    simulation.publish_cluster(&[]);
    commit_offset(simulation, offset.clone(), is_transactional);
    let stored =
        simulation
            .groups()
            .committed_offset(&GROUP.into(), &offset.topic, offset.partition);
    stored
        .and_then(|it| it.history.log)
        .expect("an offset with its history")
        .leader_epoch
        < loss.epoch
}

#[test]
fn epoch_zero_in_a_transaction_is_not_late() {
    for (is_transactional, epoch, expected) in [(false, 0, true), (true, 0, false), (true, 1, true)]
    {
        let offset = OffsetToCommit {
            leader_epoch: LeaderEpoch(epoch),
            ..offset_to_commit("t", 0, 1)
        };
        assert_eq!(
            is_late(&mut Simulation::new(), None, offset, is_transactional),
            expected
        );
    }
}

#[test]
fn repeated_offset_of_an_earlier_release_is_dated_by_its_time() {
    let mut simulation = Simulation::new();
    let offset = OffsetToCommit {
        leader_epoch: LeaderEpoch(1),
        ..offset_to_commit("t", 0, 1)
    };
    commit_offset(&mut simulation, offset.clone(), false);
    assert!(!is_late(
        &mut simulation,
        Some(Timestamp(-600_000)),
        offset,
        false
    ));
}
