//! Delays an ISR expansion until the new member has restarted without its unflushed records.

use std::time::Duration;

use environment_sim::Crash;
use types::PartitionIndex;

use super::{Action, Run};
use crate::histories::fault::{Fault, Target};

/// The follower has registered and is unfenced by then, and the leader knows it.
const CATCHES_UP_AT: Duration = Duration::from_millis(2_000);
/// The leader has requested the expansion by then.
const LOSES_RECORDS_AT: Duration = Duration::from_millis(2_600);
/// Long enough for the follower to register again, and shorter than the leader's session.
const DELAY: Duration = Duration::from_millis(1_800);
const DOWNTIME: Duration = Duration::from_millis(50);

impl Run {
    /// Schedules the steps of [`Fault::StaleExpansion`]. Returns `false` unless the leader, an
    /// in-sync follower and the active controller are three different nodes.
    pub(super) fn delay_expansion(&mut self) -> bool {
        let (leader, controller) = (self.target(Target::Leader), self.target(Target::Controller));
        let follower = self.in_sync_member_other_than([leader, controller]);
        let Some(follower) = follower.filter(|_| leader != controller) else {
            return false;
        };
        let crash = |kind| Fault::Crash(Target::Node(follower), kind, DOWNTIME);
        let steps = [
            (Duration::ZERO, crash(Crash::Process)),
            (
                Duration::ZERO,
                Fault::CutPair(follower, leader, CATCHES_UP_AT),
            ),
            (CATCHES_UP_AT, Fault::Unheard(Target::Node(leader), DELAY)),
            (LOSES_RECORDS_AT, crash(Crash::Machine)),
            (LOSES_RECORDS_AT, Fault::CutPair(follower, leader, DELAY)),
        ];
        for (after, fault) in steps {
            self.at(after, Action::Retry(fault));
        }
        true
    }

    fn in_sync_member_other_than(&self, excluded: [usize; 2]) -> Option<usize> {
        let sight = self.sight();
        let topic = sight.newest_image()?.topic(&self.plan.topics[0].name)?;
        let in_sync = &topic.partition(PartitionIndex(0))?.in_sync;
        (0..self.plan.nodes)
            .find(|member| !excluded.contains(member) && in_sync.contains(&sight.nodes[*member].id))
    }
}
