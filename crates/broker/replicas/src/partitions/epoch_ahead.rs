//! Keeps a replica from leading while its log has a higher leader epoch than the metadata, for
//! example after the metadata was restored from a backup.
//!
//! The replica withdraws when it is elected, and returns once it is no longer the leader. Each such
//! election raises the partition's epoch, which therefore passes that of the log.

use metadata::PartitionRegistration;

use super::HostedPartition;
use crate::Replicas;
use crate::reports::directory_assignments::LeadershipBlock;

/// A log that is further ahead is assumed to be corrupt, and its replica stays withdrawn.
const EPOCHS_AHEAD_MAX: i32 = 1_000;

impl Replicas {
    /// Returns whether the replica has been elected, but must not lead.
    pub(super) fn decline_if_epoch_is_ahead(
        &self,
        hosted: &HostedPartition,
        registration: &PartitionRegistration,
    ) -> bool {
        let (epoch, is_leader) = (
            registration.leader_epoch,
            registration.leader == self.shared.id,
        );
        let mut state = hosted.lock();
        let was_ahead = state.epoch_ahead.is_some();
        let is_elected = is_leader && epoch > state.replica.leader_epoch();
        if !is_elected && !was_ahead {
            return false;
        }
        // A read error is handled when the replica starts to lead or to fetch.
        let latest = state
            .log
            .epochs()
            .ok()
            .and_then(|it| Some(it.latest()?.epoch));
        // After catching up, an equal epoch would be used by two different leaders.
        let ahead = latest.filter(|&it| it > epoch || (was_ahead && it == epoch));
        state.epoch_ahead = ahead;
        drop(state);
        if let Some(latest) = ahead.filter(|_| !was_ahead) {
            tracing::error!(
                partition = %hosted.name,
                "the log has leader epoch {latest}, which is ahead of the metadata at {epoch}: \
                 this replica does not lead until the metadata has caught up. If the difference \
                 exceeds {EPOCHS_AHEAD_MAX}, restore or reassign the replica"
            );
        }
        if ahead.is_some_and(|it| is_leader || it.0.saturating_sub(epoch.0) > EPOCHS_AHEAD_MAX) {
            self.block_leadership(hosted, LeadershipBlock::EpochAhead);
        } else if was_ahead {
            self.unblock_leadership(hosted, LeadershipBlock::EpochAhead);
        }
        is_leader && ahead.is_some()
    }
}
