//! Commits with a leader epoch from before a loss of records.

use types::{LeaderEpoch, Offset};

use super::deleted_topics::commit_offset;
use super::simulation::*;
use crate::*;

#[test]
fn epoch_zero_in_a_transaction_is_not_late() {
    for (is_transactional, epoch, is_late) in [(false, 0, true), (true, 0, false), (true, 1, true)]
    {
        let mut simulation = Simulation::new();
        let loss = Loss {
            epoch: LeaderEpoch(5),
            fork: Offset::ZERO,
            time: None,
        };
        simulation.cluster.loss = Some(loss);
        simulation.publish_cluster(&[]);
        let offset = OffsetToCommit {
            leader_epoch: LeaderEpoch(epoch),
            ..offset_to_commit("t", 0, 1)
        };
        commit_offset(&mut simulation, offset.clone(), is_transactional);
        let stored =
            simulation
                .groups()
                .committed_offset(&GROUP.into(), &offset.topic, offset.partition);
        assert_eq!(
            stored.unwrap().history.log.unwrap().leader_epoch < loss.epoch,
            is_late
        );
    }
}
