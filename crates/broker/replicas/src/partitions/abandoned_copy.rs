//! Returns to a replica's old log if its partition loses the leader while the log is copied again.
//!
//! The old log then takes part in the election as a [last resort](super::last_resort). If another
//! replica wins, the copy starts again.

use std::sync::Arc;

use metadata::{Image, PartitionRegistration};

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
        let closed = hosted.retire(now, &mut cx.effects, |log| {
            let closed = log.close_for_previous_log(now);
            log.abandon();
            if let Some(path) = closed? {
                tracing::warn!(partition = %hosted.name,
                    "the unfinished copy may have records that the old log lacks: read them with \
                     `highwater storage strays read {}`", path.display());
            }
            Ok(())
        });
        match closed {
            Ok(()) => tracing::warn!(name: "a copy is abandoned", partition = %hosted.name,
                "the partition has no leader to copy from: returning to this replica's old log"),
            Err(error) => tracing::error!(partition = %hosted.name, %error,
                "cannot return to the old log of a replica"),
        }
        self.host_again(cx, image, hosted, partition);
        // Only a repair lifts the leadership blocks of the copy.
        cx.effects.repairs.extend(self.partitions.get(key.0, key.1));
    }
}
