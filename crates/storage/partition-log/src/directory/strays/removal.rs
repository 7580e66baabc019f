//! The log of a removed replica, which is a stray until the leader is known to have its records.

use std::path::Path;

use environment::Disk;
use log_state::EpochEnd;
use types::{Instant, LeaderEpoch, Now, Offset, TopicId};

use super::Stray;
use crate::directory::renaming::{
    delete_partition_directory, rename_partition_directory, unused_marked_path, unused_path_in,
};
use crate::directory::{
    DirectoryHandle, ListedDirectory, LogDirectory, list_partition_directories,
};
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::names::{DirectoryKind, parse_directory_name};

/// What the leader must have before the log of a removed replica is deleted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PendingRemoval {
    /// The end of the records that may have been committed.
    pub end: EpochEnd,
    /// The end of the records that count as committed.
    pub committed: EpochEnd,
    /// The checksum of the batch before `end`, if a restore may have reused its epoch.
    pub last_batch_crc: Option<u32>,
    /// Whether the whole log stays, because no response could show that it is redundant.
    pub is_pinned: bool,
    /// See [`PartitionLog::topic_was_compacted`].
    pub was_compacted: bool,
    /// The log start offset, if nothing may have deleted the records from there on.
    pub required_start: Option<Offset>,
}

impl PendingRemoval {
    /// For a log that stays whatever the leader has.
    pub(super) const PINNED: Self = {
        let end = EpochEnd {
            epoch: LeaderEpoch::NONE,
            end_offset: Offset::ZERO,
        };
        Self {
            end,
            committed: end,
            last_batch_crc: None,
            is_pinned: true,
            was_compacted: false,
            required_start: None,
        }
    };
}

/// What becomes of the log of a removed replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disposal {
    DeleteAt(Instant),
    /// It is deleted after `highwater.stray.retention.ms`.
    Expire,
    /// It stays until the operator deletes it.
    Keep,
    /// It stays, except for the segments below this offset.
    KeepFrom(Offset),
}

/// Cancels the deletion or expiry of the logs of removed replicas. After a restore, their leaders
/// must confirm again that they have the records. The logs of deleted topics become expiring
/// strays, because those topics may be back.
pub(in crate::directory) fn cancel_deletions(
    disk: &dyn Disk,
    directory: &Path,
) -> Result<(), LogError> {
    let entries = disk
        .list(directory)
        .context(|| format!("listing {}", directory.display()))?;
    for listed in list_partition_directories(&entries) {
        if matches!(listed.kind, DirectoryKind::Delete | DirectoryKind::Stray) {
            cancel_deletion(disk, directory, &listed)?;
        }
    }
    Ok(())
}

/// Returns the stray that a `-delete` directory has become.
fn cancel_deletion(
    disk: &dyn Disk,
    directory: &Path,
    listed: &ListedDirectory,
) -> Result<Option<Stray>, LogError> {
    let mut log = Stray::load(disk, directory.join(&listed.name), &listed.partition)?;
    let is_deleted_log =
        listed.kind == DirectoryKind::Delete && log.since.is_none() && log.topic_id.is_some();
    if log.removal.is_none() && !is_deleted_log {
        return Ok(None);
    }
    log.is_unassigned |= is_deleted_log;
    log.is_topic_deleted = is_deleted_log;
    if std::mem::replace(&mut log.expires, is_deleted_log) != is_deleted_log {
        match is_deleted_log {
            true => log.write_state_unflushed(disk)?,
            false => log.write_state(disk, &log.path)?,
        }
    }
    if listed.kind != DirectoryKind::Delete {
        return Ok(None);
    }
    let path = unused_path_in(
        disk,
        directory,
        &log.name,
        log.topic_id.unwrap_or(TopicId::ZERO),
        DirectoryKind::Stray,
    );
    disk.rename(&log.path, &path)
        .context(|| format!("renaming {}", log.path.display()))?;
    Ok(Some(Stray { path, ..log }))
}

impl LogDirectory {
    /// Schedules the removal of the `-delete` directories that were found at startup for `due`.
    /// This waits for the metadata, because a rollback cancels those deletions (blocking).
    pub fn resume_deletions(
        &self,
        is_rolled_back: bool,
        keeps_deleted_topics: bool,
        due: Instant,
    ) -> Result<(), LogError> {
        let listed = self.listed_directories.iter();
        for listed in listed.filter(|it| it.kind == DirectoryKind::Delete) {
            let is_cancelled =
                is_rolled_back || keeps_deleted_topics && self.has_deleted_topic(listed);
            self.cancel_or_schedule(listed, is_cancelled, due)?;
        }
        Ok(())
    }

    /// Turns the logs of deleted topics into expiring strays, if they still await their removal
    /// (blocking).
    pub fn cancel_topic_deletions(&self) -> Result<(), LogError> {
        for (due, path) in self.environment.removals.scheduled() {
            let name = path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned();
            let Some((partition, kind)) = parse_directory_name(&name) else {
                continue;
            };
            let listed = ListedDirectory {
                partition,
                kind,
                name,
            };
            if self.has_deleted_topic(&listed) && self.environment.removals.cancel(path, due) {
                self.cancel_or_schedule(&listed, true, due)?;
            }
        }
        Ok(())
    }

    /// Returns whether a `-delete` directory holds the log of a deleted topic, and not that of a
    /// removed replica or a stray.
    fn has_deleted_topic(&self, listed: &ListedDirectory) -> bool {
        let log = Stray::load(
            self.disk(),
            self.path().join(&listed.name),
            &listed.partition,
        );
        log.is_ok_and(|it| it.since.is_none() && it.topic_id.is_some())
    }

    fn cancel_or_schedule(
        &self,
        listed: &ListedDirectory,
        is_cancelled: bool,
        due: Instant,
    ) -> Result<(), LogError> {
        if is_cancelled && let Some(stray) = cancel_deletion(self.disk(), self.path(), listed)? {
            self.environment.strays.insert(stray);
        } else {
            self.environment
                .removals
                .schedule(self.path().join(&listed.name), due);
        }
        Ok(())
    }
}

impl PartitionLog {
    /// Deletes the log of a removed replica that has no records. Afterwards it has no directory.
    pub fn delete_empty(&mut self) -> Result<(), LogError> {
        if self.exists {
            delete_partition_directory(
                &self.files.environment,
                self.partition(),
                self.topic_id.unwrap_or_default(),
            )?;
        }
        self.abandon();
        Ok(())
    }

    /// Renames the existing directory to `-stray`, where it awaits [`DirectoryHandle::dispose_of`].
    /// Nothing is flushed: a stray that loses its state is kept. Afterwards the log is empty.
    pub fn mark_removed(&mut self, removal: PendingRemoval, now: Now) -> Result<Stray, LogError> {
        let (files, topic_id) = (self.files.clone(), self.topic_id);
        let recovery_point = self.recovery_point;
        self.abandon();
        let (environment, id) = (&files.environment, topic_id.unwrap_or(TopicId::ZERO));
        let path =
            rename_partition_directory(environment, &files.partition, id, DirectoryKind::Stray)?;
        let stray = Stray {
            since: Some(environment.clock().corrected(now)),
            is_unassigned: true,
            recovery_point,
            removal: Some(removal),
            ..Stray::without_state(path, &files.partition, topic_id)
        };
        environment.strays.insert(stray.clone());
        stray.write_state_unflushed(files.disk())?;
        Ok(stray)
    }
}

impl DirectoryHandle {
    /// Ends the wait of the removed log at `path`. Does nothing if that log no longer awaits
    /// `removal` (blocking).
    pub fn dispose_of(
        &self,
        path: &Path,
        removal: PendingRemoval,
        disposal: Disposal,
    ) -> Result<(), LogError> {
        let (disk, environment) = (self.disk(), &self.environment);
        let _guard = environment.strays.rename_lock.lock();
        let Some(mut stray) = self
            .strays(|it| it.path == path && it.removal == Some(removal))
            .pop()
        else {
            return Ok(());
        };
        let topic_id = stray.topic_id.unwrap_or(TopicId::ZERO);
        let Disposal::DeleteAt(due) = disposal else {
            // An expiring log keeps its removal, so that a restore can have it confirmed again.
            stray.removal = stray.removal.filter(|_| disposal == Disposal::Expire);
            stray.expires |= disposal == Disposal::Expire;
            let redundant = match disposal {
                Disposal::KeepFrom(offset) => stray.segments_below(disk, offset)?,
                _ => Vec::new(),
            };
            stray.is_unassigned &= redundant.is_empty();
            environment.strays.store(disk, stray)?;
            let removed = redundant.iter().try_for_each(|it| disk.remove_file(it));
            return removed.context(|| format!("removing segments of {}", path.display()));
        };
        let to = unused_marked_path(environment, &stray.name, topic_id, DirectoryKind::Delete);
        disk.rename(path, &to)
            .context(|| format!("renaming {}", path.display()))?;
        environment.strays.forget(path);
        environment.removals.schedule(to, due);
        Ok(())
    }
}
