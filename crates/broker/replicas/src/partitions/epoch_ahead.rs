//! Keeps an elected replica from serving while its log has a higher leader epoch than the metadata.
//!
//! The replica reports its epoch in heartbeats until the controller has raised the partition's. It
//! does not withdraw, because elections would then select one that lacks the newer records.

use metadata::PartitionRegistration;
use types::{BrokerId, LeaderEpoch};

use super::HostedPartition;

impl HostedPartition {
    /// Returns the log's latest epoch if broker `local` is the leader, but needs a higher epoch.
    /// In any role, also notes whether the metadata has issued that epoch, and returns the
    /// replica's own if the metadata has gone back from it.
    pub(super) fn check_epoch_ahead(
        &self,
        local: BrokerId,
        registration: &PartitionRegistration,
    ) -> Option<LeaderEpoch> {
        let epoch = registration.leader_epoch;
        let mut state = self.lock();
        let was_ahead = state.epoch_ahead.take().is_some();
        let applied = state.replica.leader_epoch();
        if epoch < applied {
            // Only the partition's znodes were restored, so there is no rollback.
            tracing::warn!(
                partition = %self.name,
                "the leader epoch has gone back from {applied} to {epoch}: the partition is \
                 unavailable until the controller has raised it"
            );
            state.epoch_ahead = Some(applied);
            return Some(applied);
        }
        if !(was_ahead || epoch > applied) {
            return None;
        }
        // A read error is handled when the replica starts to lead or to fetch.
        let mut latest = state.log.epochs().ok()?.latest().map(|it| it.epoch);
        if latest > Some(epoch) {
            latest = state.log.verified_latest_epoch().ok()?;
        }
        state.unissued_epoch = latest.filter(|it| *it > epoch || latest == state.unissued_epoch);
        let latest = latest.filter(|_| registration.leader == local)?;
        // After catching up, an equal epoch would be used by two different leaders.
        if latest < epoch || (latest == epoch && !was_ahead) {
            return None;
        }
        if !was_ahead {
            tracing::warn!(
                partition = %self.name,
                "the log has leader epoch {latest}, which is ahead of the metadata at {epoch}: the \
                 partition is unavailable until the controller has raised its epoch"
            );
        }
        state.epoch_ahead = Some(latest);
        Some(latest)
    }
}
