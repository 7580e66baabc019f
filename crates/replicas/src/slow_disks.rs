//! Detects log directories whose flushes are too slow, and withdraws their replicas.
//!
//! With `flush.messages=1` a slow flush delays acknowledgements, so the limit is short. Other
//! flushes delay no client and can take long on a busy disk. They count only if the directory
//! completes no disk job at all for a much longer time.

use replica_core::Durability;

use crate::Replicas;
use crate::context::Context;
use crate::directory_assignments::LeadershipBlock;
use crate::partitions::PartitionState;
use crate::withdrawals::Review;

impl Replicas {
    /// Withdraws the replicas that block writes on a slow disk, and restores the recovered ones.
    pub fn review_disks(&self, cx: &mut Context<'_>) {
        let (now, lag_time) = (cx.now.instant, self.shared.config.replica.lag_time_max);
        // This leaves time to complete the handover within the lag time.
        let (flush_limit, progress_limit) = (lag_time * 3 / 5, lag_time * 3);
        let jobs = &self.disk_jobs;
        let stuck = jobs.directories_without_progress(now, progress_limit);
        let slow = &jobs.directories_flushing_for(now, flush_limit) | &stuck;
        let transitions = self.slow_disks.update(now, &slow, lag_time);
        for index in &transitions.impaired {
            let Some(directory) = self.online_directory(*index) else {
                continue;
            };
            let limit = if stuck.contains(index) {
                progress_limit
            } else {
                flush_limit
            };
            tracing::warn!(
                name: "a disk is slow", path = %directory.path().display(), limit_ms = limit.as_millis(),
                "a flush of a log directory takes too long for replica.lag.time.max.ms: transferring leadership of its partitions \
                 where enough replicas are in sync. Check the disk, or reassign its replicas"
            );
        }
        for hosted in self.slow_disks.affected_replicas(self, &transitions) {
            let blocks_writes = |state: &PartitionState| {
                let replica = &state.replica;
                match replica.leader() {
                    Some(_) if stuck.contains(&hosted.directory) => true,
                    Some(_) => replica.settings().durability == Durability::Flushed,
                    None => replica.counted_end() < replica.offsets().log_end,
                }
            };
            let problem = (&self.slow_disks, LeadershipBlock::SlowDisk);
            let review = self.review_withdrawal(&hosted, problem, blocks_writes);
            let is_dispensable = review != Review::Needed;
            hosted.disk_flags.set_defers_truncation(is_dispensable);
            if review == Review::HandsOver {
                tracing::warn!(
                    name: "a leader on a slow disk transfers leadership", partition = %hosted.name,
                    "transferring leadership to another in-sync replica, because the disk of this one is slow"
                );
            }
        }
    }
}
