//! Stray directories: records that are no longer part of a replica, but that no recorded decision
//! has deleted.
//!
//! A stray is either the whole log of a partition that is missing from the metadata or assigned
//! elsewhere, or a tail that a follower has truncated (see `tail_copy`). Absence from the metadata
//! never deletes a log, because a snapshot may be outdated or belong to another cluster.
//!
//! An operator may delete a stray directory while the broker runs.

mod abandoned_copies;
mod expiry;
mod files;
mod reinstatement;
mod removal;
mod sizes;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use environment::Disk;
use fail_stop::Mutex;
use types::{Now, Offset, Timestamp, TopicId, TopicPartition};

pub(super) use files::STATE_FILE;
pub use files::{Stray, StrayTail, TailCause, read_segments};
pub(super) use removal::cancel_deletions;
pub use removal::{Disposal, PendingRemoval};

use super::duplicates::is_unwritten;
use super::renaming::{delete_partition_directory, unused_marked_path};
use super::{DirectoryHandle, ListedDirectory, rename_partition_directory};
use crate::environment::DirectoryState;
use crate::error::{IoContext as _, LogError};
use crate::names::{DirectoryKind, parse_directory_name};

/// Why a whole log becomes a stray.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StrayReason {
    /// The metadata does not assign it to this broker. It is used again if that changes.
    Unassigned,
    /// It is a second copy, which may be partial.
    Duplicate,
    /// It has files of another partition, or of another topic with the same name.
    Foreign,
}

/// The stray directories of one log directory.
#[derive(Debug, Default)]
pub(crate) struct StrayDirectories {
    /// A leaf lock, never held during I/O.
    state: Mutex<State>,
    /// Held while a removed log is disposed of or reinstated.
    rename_lock: Mutex<()>,
    /// Whether the checkpoints may lack a log that was reinstated.
    needs_checkpoint: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    strays: Vec<Stray>,
    /// Deleted topics whose logs are about to become strays.
    deleted_topics: BTreeSet<TopicId>,
    /// Total size of the tails that are being copied.
    reserved_bytes: u64,
}

impl StrayDirectories {
    /// Loads the stray directories among `listed`.
    pub(super) fn load(
        disk: &dyn Disk,
        path: &Path,
        listed: &[ListedDirectory],
    ) -> Result<Self, LogError> {
        let strays = listed.iter().filter(|it| it.kind == DirectoryKind::Stray);
        let strays = strays.map(|it| Stray::load(disk, path.join(&it.name), &it.partition));
        let loaded = Self::default();
        let strays = strays.collect::<Result<_, _>>()?;
        loaded.state.lock().strays = strays;
        Ok(loaded)
    }

    /// Adds a log that was just marked as stray.
    pub(super) fn add(
        &self,
        disk: &dyn Disk,
        mut stray: Stray,
        reason: StrayReason,
        recovery_point: Offset,
        wall: Timestamp,
    ) -> Result<(), LogError> {
        // The directory may be a former stray that an operator has put back.
        (stray.since, stray.tail) = (Some(wall), None);
        let is_deleted = |id| self.state.lock().deleted_topics.contains(&id);
        stray.expires = stray.topic_id.is_some_and(is_deleted) && !stray.may_be_foreign(disk);
        stray.is_topic_deleted = stray.expires;
        stray.removal = None;
        stray.recovery_point = recovery_point;
        stray.is_unassigned = reason == StrayReason::Unassigned;
        self.store_once(disk, stray)
    }

    /// Adds or replaces a stray whose state file is already written.
    pub(crate) fn insert(&self, stray: Stray) {
        let strays = &mut self.state.lock().strays;
        strays.retain(|it| it.path != stray.path);
        strays.push(stray);
    }

    fn forget(&self, path: &Path) {
        self.state.lock().strays.retain(|it| it.path != path);
    }

    fn store(&self, disk: &dyn Disk, stray: Stray) -> Result<(), LogError> {
        stray.write_state(disk, &stray.path)?;
        self.insert(stray);
        Ok(())
    }

    /// Like [`Self::store`], for a change that nothing repeats. It applies to this run even if the
    /// state file cannot be written.
    fn store_once(&self, disk: &dyn Disk, stray: Stray) -> Result<(), LogError> {
        let written = stray.write_state(disk, &stray.path);
        self.insert(stray);
        written
    }

    /// Returns the matching strays, and forgets those among them that an operator has deleted.
    pub(crate) fn find(&self, disk: &dyn Disk, matches: impl Fn(&Stray) -> bool) -> Vec<Stray> {
        let mut found = Vec::new();
        found.extend(
            self.state
                .lock()
                .strays
                .iter()
                .filter(|it| matches(it))
                .cloned(),
        );
        for deleted in found.extract_if(.., |it| !disk.exists(&it.path)) {
            self.forget(&deleted.path);
        }
        found
    }

    /// Lets the strays of a deleted topic expire. The removal of a replica does not affect them,
    /// because no other replica has taken over their records.
    pub(super) fn mark_removed(
        &self,
        disk: &dyn Disk,
        topic_id: TopicId,
        wall: Timestamp,
    ) -> Result<(), LogError> {
        let matches = |it: &Stray| it.topic_id == Some(topic_id) && !it.expires;
        let strays = self.find(disk, matches).into_iter();
        let mut stored = Ok(());
        for mut stray in strays.filter(|it| !it.may_be_foreign(disk)) {
            (stray.expires, stray.is_topic_deleted) = (true, true);
            stray.since.get_or_insert(wall);
            stored = stored.and(self.store_once(disk, stray));
        }
        stored
    }

    /// Reserves space for a tail, so that all tails take at most `limit` bytes. Returns the
    /// oldest expiring tails, which the caller must remove, or else the available space.
    pub(crate) fn reserve(
        &self,
        disk: &dyn Disk,
        bytes: u64,
        limit: u64,
    ) -> Result<Vec<PathBuf>, u64> {
        self.find(disk, |it| it.tail.is_some());
        let mut state = self.state.lock();
        let size = |it: &Stray| it.tail.as_ref().map_or(0, StrayTail::limited_bytes);
        let kept = state.strays.iter().filter(|it| !it.expires).map(size);
        let available = limit.saturating_sub(kept.fold(state.reserved_bytes, u64::saturating_add));
        let mut spare = available.checked_sub(bytes).ok_or(available)?;
        state.reserved_bytes += bytes;
        state.strays.sort_by_key(|it| std::cmp::Reverse(it.since));
        let evicted = state.strays.extract_if(.., |it| {
            let size = if it.expires { size(it) } else { 0 };
            let fits = size <= spare;
            spare = spare.saturating_sub(size);
            !fits
        });
        Ok(evicted.map(|it| it.path).collect())
    }

    /// Ends a reservation.
    pub(crate) fn release(&self, bytes: u64) {
        self.state.lock().reserved_bytes -= bytes;
    }
}

impl DirectoryHandle {
    /// Lets the logs of a deleted topic expire once they have become strays.
    pub fn note_deleted_topic(&self, topic_id: TopicId) {
        self.environment
            .strays
            .state
            .lock()
            .deleted_topics
            .insert(topic_id);
    }

    /// Returns the matching strays. Never waits for a flush.
    pub fn strays(&self, matches: impl Fn(&Stray) -> bool) -> Vec<Stray> {
        self.environment.strays.find(self.disk(), matches)
    }
}

/// Renames a partition's directory to `-stray`, or deletes it if its log was never written.
pub(crate) fn mark_stray(
    environment: &DirectoryState,
    partition: &TopicPartition,
    topic_id: TopicId,
    reason: StrayReason,
    now: Now,
) -> Result<(), LogError> {
    let wall = environment.clock().corrected(now);
    let disk = &**environment.file_cache.disk();
    let entries = disk.list(&environment.path.join(partition.to_string()));
    if entries.is_ok_and(|it| is_unwritten(&it)) {
        return delete_partition_directory(environment, partition, topic_id);
    }
    let flushed = environment
        .log_offsets(partition)
        .recovery_point
        .unwrap_or_default();
    let path = rename_partition_directory(environment, partition, topic_id, DirectoryKind::Stray)?;
    let stray = match Stray::load(disk, path.clone(), partition) {
        // The caller knows the topic of an unassigned log.
        Err(LogError::TooManyOpenFiles { .. }) if reason == StrayReason::Unassigned => {
            Stray::without_state(path, partition, Some(topic_id))
        }
        loaded => loaded?,
    };
    environment.strays.add(disk, stray, reason, flushed, wall)
}

/// Turns the directories inside the one at `path`, which is about to be removed, into strays
/// (blocking). A log has none of its own, but `mv a-0 b-0` puts one there.
pub(crate) fn rescue_nested_logs(
    environment: &DirectoryState,
    path: &Path,
) -> Result<(), LogError> {
    let disk = &**environment.file_cache.disk();
    let host = path.file_name().unwrap_or_default().to_string_lossy();
    let entries = disk.list(path).unwrap_or_default();
    for entry in entries.iter().filter(|it| it.is_dir) {
        let parsed = parse_directory_name(&entry.name).or_else(|| parse_directory_name(&host));
        let Some((name, _)) = parsed else { continue };
        let from = path.join(&entry.name);
        let to = unused_marked_path(environment, &name, TopicId::ZERO, DirectoryKind::Stray);
        (disk.rename(&from, &to)).context(|| format!("renaming {}", from.display()))?;
        environment.sync()?;
        environment.strays.insert(Stray::load(disk, to, &name)?);
    }
    Ok(())
}
