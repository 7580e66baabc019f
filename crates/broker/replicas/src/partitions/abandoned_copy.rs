//! Returns to a replica's old log if its partition loses the leader while the log is copied again.
//!
//! The old log then takes part in the election as a [last resort](super::last_resort). If another
//! replica wins, the copy starts again.

use std::path::PathBuf;
use std::sync::Arc;

use metadata::{Image, PartitionRegistration};
use partition_log::{LogError, PartitionLog};
use types::Now;

use super::HostedPartition;
use crate::Replicas;
use crate::runtime::context::Context;

impl Replicas {
    /// Hosts the replica again with its old log, if that is still whole and no other replica leads
    /// (blocking).
    pub(super) fn abandon_leaderless_copy(
        &self,
        cx: &mut Context<'_>,
        image: &Image,
        hosted: &Arc<HostedPartition>,
        partition: &Arc<PartitionRegistration>,
    ) {
        if partition.has_other_leader(self.shared.id) || !hosted.lock().can_return_to_old_log() {
            return;
        }
        let (key, now) = ((hosted.topic_id, hosted.name.partition), cx.now);
        self.partitions.remove(key.0, key.1);
        self.fetcher.remove_partition(key);
        self.abandon_move(cx, key);
        let mut stray = None;
        let closed = hosted.retire(now, &mut cx.effects, |log| {
            let closed = close_copy(log, now).map(|path| stray = path);
            log.abandon();
            closed
        });
        if let Err(error) = closed {
            tracing::error!(partition = %hosted.name, %error,
                "cannot return to the old log of a replica");
        }
        self.host_again(cx, image, hosted, partition);
        if let Some(reopened) = self.partitions.get(key.0, key.1) {
            reopened.lock().copy.abandoned = stray.map(|path| (path, partition.leader_epoch));
            // Only a repair lifts the leadership blocks of the copy.
            cx.effects.repairs.push(reopened);
        }
    }
}

/// Returns the stray with the copied segments, if there are any.
fn close_copy(log: &mut PartitionLog, now: Now) -> Result<Option<PathBuf>, LogError> {
    let set_aside = log.close_for_previous_log(now)?;
    let partition = log.partition();
    match log.previous_log_bytes() {
        Some(_) => tracing::warn!(name: "a copy is abandoned", %partition,
            "the partition has no leader to copy from: returning to this replica's old log"),
        None => tracing::warn!(%partition,
            "cannot return to this replica's old log, because some of its files are missing"),
    }
    if let Some(path) = &set_aside {
        tracing::warn!(%partition,
            "the unfinished copy may have records that the old log lacks: read them with \
             `highwater storage strays read {}`", path.display());
    }
    Ok(set_aside)
}
