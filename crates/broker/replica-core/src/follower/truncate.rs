//! Finds the offset at which a follower's log diverges from the leader's (KIP-101, KIP-279).

use log_state::LeaderEpochs;
use types::{LeaderEpoch, Offset};

/// The leader's notice that the follower's log has diverged from its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DivergingEpoch {
    /// The leader's largest epoch that is not greater than the follower's last fetched epoch.
    pub epoch: LeaderEpoch,
    /// End offset of that epoch in the leader's log.
    pub end_offset: Offset,
}

impl DivergingEpoch {
    /// Returns the offset that the follower must truncate to. This can take several rounds: a
    /// follower that lacks the leader's epoch truncates to the end of its largest earlier epoch and
    /// fetches again.
    #[must_use]
    pub fn truncation_offset(&self, local: &LeaderEpochs, local_end: Offset) -> Offset {
        let Some(local) = local.end_offset_for(self.epoch, local_end) else {
            return self.end_offset.min(local_end);
        };
        if local.epoch == self.epoch {
            self.end_offset.min(local.end_offset).min(local_end)
        } else {
            local.end_offset.min(local_end)
        }
    }
}
