//! Computes the leader's high watermark.
//!
//! A record is committed once every replica that could be cleanly elected has it. The high
//! watermark is therefore the lowest log end offset among the leader and these followers:
//!
//! - members of the maximal ISR;
//! - followers whose removal from the ISR is not in the metadata yet;
//! - caught-up followers that are about to join, which could otherwise chase the high watermark
//!   forever.
//!
//! Nothing is committed, regardless of `acks`, while the ISR is smaller than `min.insync.replicas`
//! or the applied metadata shows an ELR (KIP-966). The size alone is not sufficient: the controller
//! may apply a different minimum, and AlterPartition responses do not include the ELR.
//!
//! Replicas enter the ELR only from the ISR. If the applied ELR is empty, every member of a newer
//! one is therefore among the followers above, however late the metadata is.

use types::{Instant, Offset};

use super::Leader;
use crate::{BrokerView, ReplicaSettings};

impl Leader {
    /// Returns the offset that the high watermark may advance to, or `None` if the ISR is too
    /// small, the ELR is not empty or an ISR member has not fetched yet.
    pub(crate) fn committed_end(
        &self,
        now: Instant,
        leader_end: Offset,
        settings: ReplicaSettings,
        brokers: &dyn BrokerView,
    ) -> Option<Offset> {
        let committed = self.in_sync.committed().members().len();
        if self.has_elr() || committed < self.effective_min_in_sync(settings.min_in_sync) {
            return None;
        }
        let mut lowest = leader_end;
        for (&id, progress) in &self.followers {
            let member = self.in_sync.maximal_contains(id) || self.leaving_followers.contains(&id);
            let joining = || {
                progress.is_caught_up(now, leader_end, settings.commit_delay_max)
                    && self.may_join_isr(id, brokers)
                    && !self.is_excluded_from_isr(id, leader_end, settings.min_in_sync)
            };
            if member || (progress.log_end().is_some() && joining()) {
                lowest = lowest.min(progress.log_end()?);
            }
        }
        Some(lowest)
    }
}
