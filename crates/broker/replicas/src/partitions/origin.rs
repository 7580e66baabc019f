//! What the state of a log directory at startup says about the logs in it.

use metadata::{DirectoryAge, HistoryStamp, Image, PartitionRegistration, StampCheck};
use partition_log::{LogDirectory, LogError, PartitionLog, Recovery};
use types::{BrokerId, DirectoryId, LeaderEpoch, Timestamp};

use super::PartitionState;

const LAST_COPY_MISSING: &str = "it was the last complete replica, and its former log directory is \
    missing. If that volume still exists, stop the broker and mount it";

pub(crate) const OUTDATED_DIRECTORY: &str = "the broker has started with an older copy of its log \
    directory, or with one that was made without a clean shutdown";

const IN_NO_BACKUP: &str = "it started empty after the restore, because no backup had its log";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LogOrigin {
    /// An empty or former log stands in for one in a directory that the broker no longer has. That
    /// volume may just not be mounted.
    Substitute,
    /// The log began as a substitute for the last complete replica.
    SubstituteForLastCopy,
    /// The log is empty, and has replaced that of another topic with its name.
    Recreated,
    /// The directory was restored from a backup without this log.
    NotRestored,
    /// Such a log has won the election after the restore.
    InNoBackup,
    /// The log is an older copy of the last complete replica.
    OutdatedLastCopy,
    Other,
}

impl LogOrigin {
    pub(super) fn of(
        log: &PartitionLog,
        recovery: &Recovery,
        directory: &LogDirectory,
        directories: &[Option<LogDirectory>],
        (local, age): (BrokerId, DirectoryAge),
        partition: &PartitionRegistration,
    ) -> Self {
        let is_absent = |id: DirectoryId| {
            !id.is_reserved() && directories.iter().flatten().all(|it| it.id() != id)
        };
        let is_new = partition.has_leader() && !log.exists();
        let assigned = partition.directory(local);
        let is_outdated = age.newer_epoch().is_some()
            || assigned.is_some_and(is_absent)
                && directory.has_missed_run(directories.iter().flatten());
        if assigned.is_some_and(is_absent) && (!log.exists() || recovery.reinstated.is_some()) {
            Self::Substitute
        } else if recovery.had_other_topic && log.size_bytes() == 0 {
            Self::Recreated
        } else if is_declared_restored(directory) && !log.exists() {
            Self::NotRestored
        } else if is_outdated && !is_new && is_last_copy(local, partition) {
            Self::OutdatedLastCopy
        } else {
            Self::Other
        }
    }
}

impl PartitionState {
    /// Marks a substitute as lost if there is no leader to copy from. Marking all of them when they
    /// are opened would cost several flushes per partition after every replacement of a disk.
    pub(crate) fn check_substitute(
        &mut self,
        local: BrokerId,
        partition: &PartitionRegistration,
    ) -> Result<(), LogError> {
        if self.origin != LogOrigin::Substitute {
            return Ok(());
        }
        let is_sole = partition.replicas == [local];
        if self.checked_leader.is_some() || self.replica.leader().is_some() {
            self.origin = LogOrigin::Other;
            return Ok(());
        }
        if !partition.has_leader() && !is_sole {
            self.origin = LogOrigin::Other;
            self.log.record_lost_files()?;
        }
        if is_last_copy(local, partition) {
            self.origin = LogOrigin::SubstituteForLastCopy;
            tracing::error!(partition = %self.log.partition(),
                "a replica starts empty: {LAST_COPY_MISSING}");
        }
        Ok(())
    }

    /// Records whether a log that its backup lacks has won the election after the restore.
    pub(crate) fn check_backup(&mut self, local: BrokerId, partition: &PartitionRegistration) {
        if self.origin != LogOrigin::NotRestored || !partition.has_leader() {
            return;
        }
        self.origin = LogOrigin::Other;
        let is_new = partition.partition_epoch.0 == 0;
        if partition.leader == local && !is_new {
            self.origin = LogOrigin::InNoBackup;
        }
    }

    /// Returns the kind and the text of a warning if the partition has started without records
    /// that may exist elsewhere.
    pub(crate) fn origin_warning(&self) -> Option<(&'static str, &'static str)> {
        match self.origin {
            LogOrigin::SubstituteForLastCopy => Some(("set_aside_volume", LAST_COPY_MISSING)),
            LogOrigin::InNoBackup => Some(("set_aside_backup", IN_NO_BACKUP)),
            LogOrigin::OutdatedLastCopy => Some(("set_aside_outdated", OUTDATED_DIRECTORY)),
            _ => None,
        }
    }

    /// Returns whether a log that is being compared may lack flushed records, for which the
    /// election should wait.
    pub(crate) fn may_lack_flushed_records(&self) -> bool {
        self.log.was_removed() || self.log.has_lost_files() && self.origin != LogOrigin::Recreated
    }
}

/// Returns whether no other replica than that of `local` was known to be complete.
fn is_last_copy(local: BrokerId, partition: &PartitionRegistration) -> bool {
    partition.replicas == [local]
        || partition.has_no_complete_replica() && partition.last_leader() == Some(local)
}

fn initial_stamp(directory: &LogDirectory) -> Option<HistoryStamp> {
    HistoryStamp::parse(directory.initial_history_stamp()?)
}

/// Returns whether the operator ran `cluster declare-restore` before this start.
pub(super) fn is_declared_restored(directory: &LogDirectory) -> bool {
    initial_stamp(directory).is_some_and(|it| it.declared_at != Timestamp::NONE)
}

/// Returns whether `image` may lack changes that were applied to the directory before this start.
pub(super) fn is_rolled_back(directory: &LogDirectory, image: &Image) -> bool {
    let stamp = initial_stamp(directory);
    stamp.is_some_and(|it| image.check_stamp(it) != StampCheck::Contained)
        || stamp.map_or(LeaderEpoch(0), |it| it.rollback) != image.last_rollback()
}
