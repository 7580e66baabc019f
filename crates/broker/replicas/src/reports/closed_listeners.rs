//! Withdraws the replicas of a broker that some clients cannot reach, because one of its listeners
//! rejects all connections.

use std::time::Duration;

use crate::Replicas;
use crate::reports::directory_assignments::LeadershipBlock;
use crate::reports::withdrawals::{WithdrawalDecision, WriteImpact};
use crate::runtime::context::Context;

impl Replicas {
    /// Withdraws all dispensable replicas while a listener is closed, and restores them when it has
    /// opened.
    pub fn review_listeners(&self, cx: &mut Context<'_>, is_any_closed: bool) {
        let replicas = is_any_closed.then(|| self.partitions.all());
        let directories = replicas.iter().flatten().map(|it| it.directory).collect();
        let unreachable = &self.behind_closed_listener;
        let transitions = unreachable.update(cx.now.instant, &directories, Duration::ZERO);
        for hosted in unreachable.affected_replicas(self, &transitions) {
            let problem = (unreachable, LeadershipBlock::ClosedListener);
            if self.review_withdrawal(&hosted, problem, |_| WriteImpact::Stopped)
                == WithdrawalDecision::TransfersLeadership
            {
                tracing::warn!(
                    name: "a leader with a closed listener transfers leadership",
                    partition = %hosted.name,
                    "transferring leadership to another in-sync replica, because a listener of \
                     this broker rejects all connections. Correct or delete its dynamic settings"
                );
            }
        }
    }
}
