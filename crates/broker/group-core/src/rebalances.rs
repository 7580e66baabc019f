//! Records why groups rebalance, so that an operator can find the member that disrupts one.
//!
//! The history is soft state: it is lost when the coordinator changes, and is not undone when a
//! write fails.

use lag_core::{Rebalance, RebalanceCause, RebalanceMember};
use types::Timestamp;

use crate::classic::GroupStep;
use crate::{GroupId, Groups, MemberId};

impl Groups {
    /// Returns the recent rebalances of a group, oldest first.
    #[must_use]
    pub fn rebalances(&self, id: &GroupId, now: Timestamp) -> Vec<Rebalance> {
        let consumer = self.consumer.get(id).map(|group| &group.rebalances);
        let streams = self.streams.get(id).map(|group| &group.rebalances);
        let history = consumer
            .or(streams)
            .or_else(|| Some(&self.groups.get(id)?.rebalances));
        history.map_or_else(Vec::new, |history| history.report(now))
    }
}

impl GroupStep<'_, '_> {
    /// Records a member's JoinGroup request, unless it only takes part in the current rebalance. A
    /// new member is always recorded, because a restarted one usually returns during the rebalance
    /// that its departure started.
    pub(crate) fn record_join(&mut self, id: &MemberId, cause: RebalanceCause) {
        if cause == RebalanceCause::MemberJoined || self.group.can_rebalance() {
            self.record_rebalance(id, cause);
        }
    }

    /// Records an event that a member caused. Pending members are ignored, because they cause no
    /// rebalance.
    pub(crate) fn record_rebalance(&mut self, id: &MemberId, cause: RebalanceCause) {
        if let Some(member) = self.group.members.get(id) {
            let member = RebalanceMember::new(id.as_str(), &member.client_id, &member.client_host);
            let history = &mut self.group.rebalances;
            history.record(self.step.now.wall, cause, Some(member));
        }
    }

    /// Starts a rebalance that no member has caused.
    pub(crate) fn force_rebalance(&mut self) {
        let history = &mut self.group.rebalances;
        history.record(self.step.now.wall, RebalanceCause::Other, None);
        self.prepare_rebalance();
    }
}
