//! Delays an ISR expansion until the new member has restarted without its unflushed records.

use std::time::Duration;

use environment_sim::Crash;
use types::BrokerId;

use super::{Action, Run};
use crate::histories::fault::{Fault, Target, TransientDiskFault};

/// When the follower starts to catch up. By then it is registered and unfenced, and the leader
/// knows this.
const CATCHES_UP_AT: Duration = Duration::from_millis(2_000);
/// When the follower loses its records. By then the leader has requested the ISR expansion.
const LOSES_RECORDS_AT: Duration = Duration::from_millis(2_400);
/// How long the leader's `AlterPartition` request is delayed: long enough for the follower to
/// register again, but shorter than the leader's session timeout.
const REQUEST_DELAY: Duration = Duration::from_millis(1_400);
/// Long enough for the controller to find the port closed and fence the broker. Otherwise it would
/// reject the new registration as a duplicate.
const DOWNTIME: Duration = Duration::from_millis(200);

impl Run {
    /// Schedules the steps of [`Fault::StaleExpansion`]. Returns `false` if no partition is
    /// suitable.
    pub(super) fn delay_expansion(&mut self) -> bool {
        let controller = self.resolve_target(Target::Controller);
        let Some((leader, follower)) = self.leader_and_follower_other_than(controller) else {
            return false;
        };
        let (leader_node, follower_node) = (Target::Node(leader), Target::Node(follower));
        let restart = Fault::Crash(follower_node, Crash::Process, DOWNTIME);
        // Use a remount: a machine crash would delay registration until the session expires.
        let remount = Fault::Disk(follower_node, TransientDiskFault::Remounted(DOWNTIME));
        let partition_link = |time| Fault::CutPair(follower, leader, time);
        let steps = [
            (Duration::ZERO, restart),
            (Duration::ZERO, partition_link(CATCHES_UP_AT)),
            (CATCHES_UP_AT, Fault::Unheard(leader_node, REQUEST_DELAY)),
            (LOSES_RECORDS_AT, remount),
            (LOSES_RECORDS_AT, partition_link(REQUEST_DELAY)),
        ];
        for (after, fault) in steps {
            self.schedule(after, Action::Inject(fault));
        }
        true
    }

    /// Returns the leader and an in-sync follower of some partition, neither of which is
    /// `excluded`.
    fn leader_and_follower_other_than(&self, excluded: usize) -> Option<(usize, usize)> {
        let view = self.view();
        let member = |id: BrokerId| {
            let index = view.nodes.iter().position(|node| node.id == id);
            index.filter(|member| *member != excluded)
        };
        let topics = view.newest_image()?.topics().iter();
        let mut partitions = topics.flat_map(|topic| topic.partitions.iter());
        partitions.find_map(|(_, partition)| {
            let mut followers = partition
                .in_sync
                .iter()
                .filter(|id| **id != partition.leader);
            Some((
                member(partition.leader)?,
                followers.find_map(|id| member(*id))?,
            ))
        })
    }
}
