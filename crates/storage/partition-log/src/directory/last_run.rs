//! Stores the latest run in which the broker has used this directory.
//!
//! The controller records each run once it is stored here, so a directory that shows an earlier one
//! is a copy. A start that never registers leaves the file unchanged. The file is not hidden, so
//! that every copy of the logs includes it. It also has the directory's *lineage* of earlier runs,
//! which the caller encodes.

use std::path::Path;

use environment::{Disk, Entry, OpenMode};
use types::{BrokerEpoch, LeaderEpoch};

use super::pending_registration::PENDING_REGISTRATION;
use super::restart::PreviousMarker;
use super::{DirectoryHandle, ListedDirectory, LogDirectory, Restart, is_replica, read_if_present};
use crate::active_marker::ActiveMarker;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::names::{DirectoryKind, FileKind, parse_file_name};
use crate::text_files::{find_property, write_properties};

pub(super) const LAST_RUN_FILE: &str = "highwater-last-run";

/// Orders the runs of a broker.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RunId {
    /// The number of the latest rollback, after which broker epochs can repeat.
    pub rollback: LeaderEpoch,
    pub broker_epoch: BrokerEpoch,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LastRun {
    pub id: RunId,
    /// Whether a controlled shutdown has begun.
    pub is_stopping: bool,
    /// The number of log directories that were opened, or 0 if that is unknown.
    pub directory_count: usize,
}

impl LastRun {
    /// Loads the file, and also returns the lineage. Kafka and earlier releases do not write it, so
    /// it is first updated from their markers, which the new run is about to replace.
    pub(super) fn load_and_update(
        disk: &dyn Disk,
        directory: &Path,
        previous: &PreviousMarker,
        restart: Restart,
        listed: &[ListedDirectory],
    ) -> Result<(Option<Self>, String), LogError> {
        let content = read_if_present(disk, &directory.join(LAST_RUN_FILE))?.unwrap_or_default();
        let text = String::from_utf8_lossy(&content);
        let stored = Self::parse(&text);
        let lineage = find_property(&text, "lineage")
            .unwrap_or_default()
            .to_owned();
        // Kafka leaves no marker if it is killed, so its run is unknown.
        if stored.is_some_and(|it| it.is_stopping)
            && matches!(previous, PreviousMarker::Running(marker) if marker.is_empty())
            && were_opened_by_kafka(disk, directory, listed)
        {
            let path = directory.join(LAST_RUN_FILE);
            (disk.remove_file(&path)).context(|| format!("removing {}", path.display()))?;
            return Ok((None, String::new()));
        }
        if !previous.is_foreign() {
            // A start that ends before it has examined its logs must not hide their age.
            return Ok((stored, lineage));
        }
        let is_later = |epoch: &BrokerEpoch| {
            stored.is_none_or(|it| it.id.broker_epoch < *epoch && !restart.has_replaced_files())
        };
        // The controller may have assigned a later epoch to a pending registration.
        let is_final = |_: &BrokerEpoch| !disk.exists(&directory.join(PENDING_REGISTRATION));
        let Some(broker_epoch) = previous.broker_epoch().filter(is_later).filter(is_final) else {
            return Ok((stored, lineage));
        };
        // That run is not known to have crashed.
        let run = Self {
            id: RunId {
                rollback: stored.map_or(LeaderEpoch(0), |it| it.id.rollback),
                broker_epoch,
            },
            is_stopping: true,
            directory_count: 0,
        };
        allow_shortage(run.write(disk, directory, &lineage))?;
        Ok((Some(run), lineage))
    }

    fn write(self, disk: &dyn Disk, directory: &Path, lineage: &str) -> Result<(), LogError> {
        let path = directory.join(LAST_RUN_FILE);
        let content = write_properties(&[
            ("version", "1"),
            ("broker.epoch", &self.id.broker_epoch.to_string()),
            ("rollback", &self.id.rollback.to_string()),
            ("stopping", &self.is_stopping.to_string()),
            ("directories", &self.directory_count.to_string()),
            ("lineage", lineage),
        ]);
        disk.write_atomically(&path, &content)
            .context(|| format!("writing {}", path.display()))
    }

    fn parse(text: &str) -> Option<Self> {
        Some(Self {
            id: RunId {
                rollback: LeaderEpoch(find_property(text, "rollback")?.parse().ok()?),
                broker_epoch: BrokerEpoch(find_property(text, "broker.epoch")?.parse().ok()?),
            },
            is_stopping: find_property(text, "stopping")?.parse().ok()?,
            directory_count: find_property(text, "directories")
                .and_then(|it| it.parse().ok())
                .unwrap_or(0),
        })
    }
}

/// Returns whether Kafka has opened the logs, and has not closed them. It removes all active
/// markers, and extends the index of each active segment with zeros.
fn were_opened_by_kafka(disk: &dyn Disk, directory: &Path, listed: &[ListedDirectory]) -> bool {
    let mut has_open_index = false;
    let logs = listed
        .iter()
        .filter(|it| is_replica(it) && it.kind == DirectoryKind::Log);
    for path in logs.map(|it| directory.join(&it.name)) {
        match disk.list(&path) {
            Ok(entries) if !ActiveMarker::is_among(&entries) => {
                has_open_index = has_open_index || has_padded_index(disk, &path, &entries);
            }
            _ => return false,
        }
    }
    has_open_index
}

/// Returns whether the last offset index of the log at `path` ends with an entry of zeros.
fn has_padded_index(disk: &dyn Disk, path: &Path, entries: &[Entry]) -> bool {
    let is_index =
        |it: &&Entry| matches!(parse_file_name(&it.name), Some((_, FileKind::OffsetIndex)));
    let read_end = |index: &Entry| {
        let mut end = [0; size_of::<u64>()];
        let position = index.len.checked_sub(end.len() as u64)?;
        let file = disk.open(&path.join(&index.name), OpenMode::Read).ok()?;
        file.read_exact_at(&mut end, position).ok()?;
        Some(u64::from_be_bytes(end))
    };
    let last = entries.iter().filter(is_index).max_by_key(|it| &it.name);
    last.and_then(read_end) == Some(0)
}

impl DirectoryHandle {
    /// Durably replaces the file (blocking). Must not be called concurrently.
    pub fn write_last_run(&self, run: LastRun, lineage: &str) -> Result<(), LogError> {
        run.write(self.disk(), self.path(), lineage)
    }
}

impl LogDirectory {
    /// Returns the previous run, even if it has lost data.
    #[must_use]
    pub fn last_run(&self) -> Option<RunId> {
        self.last_run.map(|it| it.id)
    }

    /// Returns the lineage that the directory had at startup.
    #[must_use]
    pub fn lineage(&self) -> &str {
        &self.lineage
    }

    /// Returns the broker epoch of the previous run, if that has ended before a shutdown began.
    #[must_use]
    pub fn crashed_epoch(&self) -> Option<BrokerEpoch> {
        self.last_run
            .filter(|it| !it.is_stopping)
            .map(|it| it.id.broker_epoch)
    }

    /// Returns whether this directory may be a copy from before the end of `run`.
    #[must_use]
    pub fn may_predate(&self, run: RunId) -> bool {
        self.restart == Restart::Copied
            || self
                .last_run
                .is_some_and(|it| it.id < run || it.id == run && !it.is_stopping)
    }

    /// Returns whether a directory of the last run is not among `directories`, or `None` if that
    /// run did not store their number.
    pub fn lack_one_of_last_run<'a>(
        directories: impl Iterator<Item = &'a Self> + Clone,
    ) -> Option<bool> {
        let runs = directories.filter_map(|it| it.last_run);
        let expected = runs.clone().max_by_key(|it| it.id)?.directory_count;
        (expected > 0).then(|| runs.count() < expected)
    }

    /// Returns whether the broker has used another of `directories` without this one.
    pub fn has_missed_run<'a>(&self, mut directories: impl Iterator<Item = &'a Self>) -> bool {
        self.last_run
            .is_some_and(|own| directories.any(|it| it.last_run() > Some(own.id)))
    }
}
