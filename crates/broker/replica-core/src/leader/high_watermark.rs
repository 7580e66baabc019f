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
//! While the ISR is smaller than `min.insync.replicas`, nothing is committed, regardless of `acks`.
//! This guarantees that the ELR has all committed records (KIP-966).

use types::{Instant, Offset};

use super::Leader;
use crate::{BrokerView, ReplicaSettings};

impl Leader {
    /// Returns the offset that the high watermark may advance to, or `None` if the ISR is too small
    /// or a member has not fetched yet.
    pub(crate) fn committed_end(
        &self,
        now: Instant,
        leader_end: Offset,
        settings: ReplicaSettings,
        brokers: &dyn BrokerView,
    ) -> Option<Offset> {
        let committed = self.in_sync.committed().members().len();
        if committed < self.effective_min_in_sync(settings.min_in_sync) {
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
