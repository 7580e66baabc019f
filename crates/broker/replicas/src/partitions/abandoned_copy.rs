//! Restores a replica's previous log if it is elected while it copies the log again.
//!
//! Such a replica [lacks records](super::last_resort), so it takes part only in an unclean
//! election, with its previous log. If another replica wins, the copy continues.

use std::sync::Arc;

use metadata::{Image, PartitionRegistration};
use partition_log::{LogError, PartitionLog};
use types::Now;

use super::HostedPartition;
use super::log_copy::RestoreState;
use crate::runtime::context::Context;
use crate::{PartitionKey, Replicas};

impl Replicas {
    /// Hosts the replica again with its previous log, if that can be restored and the replica must
    /// lead (blocking). Returns the replica that is hosted afterwards.
    pub(super) fn abandon_copy_if_elected(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        key: PartitionKey,
        partition: &Arc<PartitionRegistration>,
    ) -> Option<Arc<HostedPartition>> {
        let hosted = self.partitions.get(key.0, key.1)?;
        let must_lead =
            partition.leader == self.shared.id || partition.replicas == [self.shared.id];
        if !must_lead || !hosted.lock().can_restore_previous_log() {
            return Some(hosted);
        }
        let now = cx.now;
        self.partitions.remove(key.0, key.1);
        self.fetcher.remove_partition(key);
        self.abandon_move(cx, key);
        let state = hosted.lock();
        let expires = state.settings.topic.unclean_leader_election_enable;
        let (is_last_resort_leader, restore) = (state.is_last_resort_leader, state.copy.restore);
        drop(state);
        let closed = hosted.retire(now, &mut cx.effects, |log| {
            let closed = close_copy(log, expires, now);
            log.abandon();
            closed
        });
        if let Err(error) = &closed {
            tracing::error!(partition = %hosted.name, %error,
                "cannot restore the previous log of this replica, so it does not lead. Elect \
                 another one, or remove the cause and restart this broker");
        }
        self.host_again(cx, image, &hosted, partition);
        let reopened = self.partitions.get(key.0, key.1)?;
        let mut state = reopened.lock();
        // A log that is shorter than the one that has won must not lead before it is reported.
        let is_shorter =
            matches!(restore, RestoreState::Reported(end) if state.log.log_end_offset() < end);
        state.is_last_resort_leader = is_last_resort_leader && !is_shorter && closed.is_ok();
        if closed.is_err() {
            state.copy.restore = RestoreState::Failed;
        }
        drop(state);
        // Only a repair lifts the leadership blocks of the copy.
        cx.effects.repairs.push(Arc::clone(&reopened));
        Some(reopened)
    }
}

fn close_copy(log: &mut PartitionLog, expires: bool, now: Now) -> Result<(), LogError> {
    let set_aside = log.close_for_previous_log(expires, now)?;
    let partition = log.partition();
    match log.previous_log_bytes() {
        Some(_) => tracing::warn!(name: "a copy is abandoned", %partition,
            "this replica was elected during a copy of its log: restoring the previous log"),
        None => tracing::warn!(%partition,
            "cannot restore this replica's previous log, because some of its files are missing"),
    }
    if let Some(path) = set_aside {
        tracing::warn!(%partition,
            "the unfinished copy may have records that the previous log lacks: read them with \
             `highwater storage strays read {}`", path.display());
    }
    Ok(())
}
