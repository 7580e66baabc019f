//! Detects log directories whose volume is full or whose quota is exceeded, and withdraws their
//! replicas from leadership.

use std::collections::BTreeSet;
use std::time::Duration;

use metrics::{Exposition, metric};
use timeline_core::Cause;

use crate::Replicas;
use crate::partitions::PartitionState;
use crate::reports::directory_assignments::LeadershipBlock;
use crate::reports::withdrawals::{HealthTransitions, WithdrawalDecision, WriteImpact};
use crate::runtime::context::{Context, Effects};

/// How long a directory must have had space before its replicas can lead again.
const RECOVERY_TIME: Duration = Duration::from_secs(10);

impl Replicas {
    /// Takes replicas that block writes for lack of space out of leadership and the ISR, and lets
    /// them return after recovery.
    pub fn check_disk_space(&self, cx: &mut Context<'_>) {
        let partitions = &self.partitions;
        let rejecting = partitions.filter(|it| it.disk_flags.take_disk_full_flag());
        let directories = rejecting.iter().map(|hosted| hosted.directory()).collect();
        let full = self.find_full_directories(&directories, &mut cx.effects);
        let transitions = self.full_disks.update(cx.now.instant, &full, RECOVERY_TIME);
        self.log_space_transitions(&transitions);
        self.record_disk_health(cx.now, Cause::DiskFull, &transitions);
        let rejecting: BTreeSet<_> = rejecting.iter().map(|hosted| hosted.serial).collect();
        for hosted in self.full_disks.affected_replicas(self, &transitions) {
            let effect = |state: &PartitionState| {
                let offsets = state.replica.offsets();
                WriteImpact::stopped_if(match state.replica.leader() {
                    // A leader withdraws only after its followers have all acks=1 records.
                    Some(_) => offsets.high_watermark == offsets.log_end,
                    // A follower withdraws only if it has failed to append.
                    None => rejecting.contains(&hosted.serial),
                })
            };
            let problem = (self.full_disks.state_of(&hosted), LeadershipBlock::FullDisk);
            if self.update_withdrawal(&hosted, problem, effect)
                == WithdrawalDecision::TransfersLeadership
            {
                tracing::warn!(
                    name: "a leader on a full volume transfers leadership",
                    partition = %hosted.name,
                    "transferring leadership to another in-sync replica, because the volume of \
                     this one is full"
                );
            }
        }
    }

    /// Returns the full directories. `rejecting` holds the directories that have rejected an append
    /// since the last check.
    fn find_full_directories(
        &self,
        rejecting: &BTreeSet<usize>,
        effects: &mut Effects,
    ) -> BTreeSet<usize> {
        let low = self.directories_low_on_space();
        // Appends can fail despite free space, because of a quota or a lack of inodes.
        let unexplained = rejecting - &low;
        let full = &low | &unexplained;
        if full.iter().all(|index| self.full_disks.contains(*index)) {
            return full;
        }
        // Releasing preallocated space may free enough room, so do that and check again.
        self.release_preallocated_space(&full, effects);
        &self.directories_low_on_space() | &unexplained
    }

    /// Returns whether any log directory is on a volume that is nearly full, or soon will be.
    pub fn is_nearly_full(&self) -> bool {
        let mut online = self.online_directories().into_iter();
        online.any(|(index, _)| self.free_space.is_nearly_full(index))
    }

    fn directories_low_on_space(&self) -> BTreeSet<usize> {
        let online = self.online_directories().into_iter();
        let low = online.filter(|(_, directory)| directory.is_full());
        low.map(|(index, _)| index).collect()
    }

    fn release_preallocated_space(&self, indexes: &BTreeSet<usize>, effects: &mut Effects) {
        for hosted in self.partitions.all() {
            if !indexes.contains(&hosted.directory()) {
                continue;
            }
            if let Some(mut state) = hosted.lock_unless_stalled()
                && let Err(error) = state.log.release_reserved()
            {
                effects.note_disk_failure(&hosted, &error);
            }
        }
    }

    fn log_space_transitions(&self, transitions: &HealthTransitions) {
        let online = |index: &usize| self.online_directory(*index);
        for directory in transitions.impaired.iter().filter_map(online) {
            let usage = directory.usage().unwrap_or_default();
            tracing::error!(
                name: "a volume is full", path = %directory.path().display(),
                total_bytes = usage.total, free_bytes = usage.available,
                "the volume of a log directory is full: its partitions reject records until space \
                 is free. Delete topics or records, lower their retention, or enlarge the volume \
                 or its quota"
            );
        }
        for directory in transitions.recovered.iter().filter_map(online) {
            tracing::info!(
                name: "a volume has space again", path = %directory.path().display(),
                "the volume of a log directory has free space again: its partitions accept records"
            );
        }
    }

    /// Writes the free space of each log directory, and whether it is full.
    pub(crate) fn expose_space(&self, text: &mut Exposition) {
        let online = self.online_directories();
        for (index, directory) in &online {
            if let Some(bytes) = self.free_space.get(*index) {
                let path = directory.path().display().to_string();
                text.labelled(&metric::LOG_DIRECTORY_FREE_BYTES, &[&path], bytes);
            }
        }
        for (index, directory) in &online {
            let path = directory.path().display().to_string();
            let is_full = self.full_disks.contains(*index);
            text.labelled(&metric::LOG_DIRECTORY_FULL, &[&path], is_full);
        }
    }
}
