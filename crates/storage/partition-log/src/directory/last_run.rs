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
const KAFKA_PROPERTY: &str = "kafka";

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

/// The content of the file.
#[derive(Debug)]
pub(super) struct StoredRun {
    run: Option<LastRun>,
    /// Whether Kafka has had the directory open last. It is unknown in which run, because Kafka
    /// stores that only when it stops.
    is_from_kafka: bool,
    lineage: String,
}

impl StoredRun {
    /// Loads the file. Kafka and earlier releases do not write it, so it is first updated from
    /// their traces, which the new run is about to replace.
    pub(super) fn load_and_update(
        disk: &dyn Disk,
        directory: &Path,
        previous: &PreviousMarker,
        restart: Restart,
        listed: &[ListedDirectory],
    ) -> Result<Self, LogError> {
        let content = read_if_present(disk, &directory.join(LAST_RUN_FILE))?.unwrap_or_default();
        let mut stored = Self::parse(&String::from_utf8_lossy(&content));
        let padding = kafka_padding_min(previous, restart);
        if padding.is_some_and(|it| were_opened_by_kafka(disk, directory, listed, it)) {
            stored.set_from_kafka();
            let properties = [(KAFKA_PROPERTY, "true"), ("lineage", &stored.lineage)];
            allow_shortage(write_file(disk, directory, &properties))?;
        } else if let Some(run) = stored.find_foreign_run(disk, directory, previous, restart) {
            (stored.run, stored.is_from_kafka) = (Some(run), false);
            allow_shortage(run.write(disk, directory, &stored.lineage))?;
        }
        Ok(stored)
    }

    fn parse(text: &str) -> Self {
        Self {
            run: LastRun::parse(text),
            is_from_kafka: find_property(text, KAFKA_PROPERTY) == Some("true"),
            lineage: find_property(text, "lineage")
                .unwrap_or_default()
                .to_owned(),
        }
    }

    fn set_from_kafka(&mut self) {
        (self.run, self.is_from_kafka) = (None, true);
    }

    /// Returns the later run that a marker of Kafka or an earlier release shows. Highwater's own
    /// marker does not count: a start that ends before it has examined its logs must not hide
    /// their age.
    fn find_foreign_run(
        &self,
        disk: &dyn Disk,
        directory: &Path,
        previous: &PreviousMarker,
        restart: Restart,
    ) -> Option<LastRun> {
        let broker_epoch = previous.broker_epoch().filter(|_| previous.is_foreign())?;
        let is_later = (self.run)
            .is_none_or(|it| it.id.broker_epoch < broker_epoch && !restart.has_replaced_files());
        // The controller may have assigned a later epoch to a pending registration.
        let is_final = || !disk.exists(&directory.join(PENDING_REGISTRATION));
        (is_later && is_final()).then(|| LastRun {
            id: RunId {
                rollback: self.run.map_or(LeaderEpoch(0), |it| it.id.rollback),
                broker_epoch,
            },
            // That run is not known to have crashed.
            is_stopping: true,
            directory_count: 0,
        })
    }
}

fn write_file(
    disk: &dyn Disk,
    directory: &Path,
    properties: &[(&str, &str)],
) -> Result<(), LogError> {
    let path = directory.join(LAST_RUN_FILE);
    let content = write_properties(&[&[("version", "1")], properties].concat());
    disk.write_atomically(&path, &content)
        .context(|| format!("writing {}", path.display()))
}

impl LastRun {
    fn write(self, disk: &dyn Disk, directory: &Path, lineage: &str) -> Result<(), LogError> {
        let properties: &[(&str, &str)] = &[
            ("broker.epoch", &self.id.broker_epoch.to_string()),
            ("rollback", &self.id.rollback.to_string()),
            ("stopping", &self.is_stopping.to_string()),
            ("directories", &self.directory_count.to_string()),
            ("lineage", lineage),
        ];
        write_file(disk, directory, properties)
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

/// Returns how many zeros at the end of an index show that Kafka was killed, or was running when
/// the directory was copied. Returns `None` after a clean shutdown.
fn kafka_padding_min(previous: &PreviousMarker, restart: Restart) -> Option<u64> {
    match previous {
        PreviousMarker::Clean(_) => None,
        // Under Highwater too, a machine crash can lose markers and leave some zeros in an index.
        PreviousMarker::Running(marker) if !marker.is_empty() && restart == Restart::Unclean => {
            Some(1 << 20)
        }
        PreviousMarker::Running(_) => Some(size_of::<u64>() as u64),
    }
}

/// Returns whether Kafka has opened the logs, and has not closed them. It removes all active
/// markers, and extends the index of each active segment with zeros.
fn were_opened_by_kafka(
    disk: &dyn Disk,
    directory: &Path,
    listed: &[ListedDirectory],
    padding: u64,
) -> bool {
    let mut has_open_index = false;
    let logs = listed
        .iter()
        .filter(|it| is_replica(it) && it.kind == DirectoryKind::Log);
    for path in logs.map(|it| directory.join(&it.name)) {
        match disk.list(&path) {
            Ok(entries) if !ActiveMarker::is_among(&entries) => {
                has_open_index = has_open_index || has_padded_index(disk, &path, &entries, padding);
            }
            _ => return false,
        }
    }
    has_open_index
}

/// Returns whether the last offset index of the log at `path` has an entry of zeros `padding` bytes
/// before its end.
fn has_padded_index(disk: &dyn Disk, path: &Path, entries: &[Entry], padding: u64) -> bool {
    let is_index =
        |it: &&Entry| matches!(parse_file_name(&it.name), Some((_, FileKind::OffsetIndex)));
    let read_end = |index: &Entry| {
        let mut end = [0; size_of::<u64>()];
        let position = index.len.checked_sub(padding)?;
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
    /// Kafka leaves no trace in a directory without logs, so the other directories decide for it.
    pub(super) fn share_kafka_run(directories: &mut [Self]) {
        if directories.iter().any(|it| it.stored_run.is_from_kafka) {
            let is_empty = |it: &&mut Self| !it.listed_directories().iter().any(is_replica);
            for directory in directories.iter_mut().filter(is_empty) {
                directory.stored_run.set_from_kafka();
            }
        }
    }

    /// Returns the previous run, even if it has lost data.
    #[must_use]
    pub fn last_run(&self) -> Option<RunId> {
        self.stored_run.run.map(|it| it.id)
    }

    /// Returns the broker epoch of the previous run: [`BrokerEpoch::UNRECORDED`] if Kafka has left
    /// the directory open, and [`BrokerEpoch::NONE`] if no run is known.
    #[must_use]
    pub fn last_run_epoch(&self) -> BrokerEpoch {
        match self.last_run() {
            Some(run) => run.broker_epoch,
            None if self.stored_run.is_from_kafka => BrokerEpoch::UNRECORDED,
            None => BrokerEpoch::NONE,
        }
    }

    /// Returns the lineage that the directory had at startup.
    #[must_use]
    pub fn lineage(&self) -> &str {
        &self.stored_run.lineage
    }

    /// Returns the broker epoch of the previous run, if that has ended before a shutdown began.
    #[must_use]
    pub fn crashed_epoch(&self) -> Option<BrokerEpoch> {
        self.stored_run
            .run
            .filter(|it| !it.is_stopping)
            .map(|it| it.id.broker_epoch)
    }

    /// Returns whether this directory may be a copy from before the end of `run`.
    #[must_use]
    pub fn may_predate(&self, run: RunId) -> bool {
        self.restart == Restart::Copied
            || self.stored_run.is_from_kafka
            || self
                .stored_run
                .run
                .is_some_and(|it| it.id < run || it.id == run && !it.is_stopping)
    }

    /// Returns whether a directory of the last run is not among `directories`, or `None` if that
    /// run did not store their number.
    pub fn lack_one_of_last_run<'a>(
        directories: impl Iterator<Item = &'a Self> + Clone,
    ) -> Option<bool> {
        let runs = directories.filter_map(|it| it.stored_run.run);
        let expected = runs.clone().max_by_key(|it| it.id)?.directory_count;
        (expected > 0).then(|| runs.count() < expected)
    }

    /// Returns whether the broker has used another of `directories` without this one.
    pub fn has_missed_run<'a>(&self, mut directories: impl Iterator<Item = &'a Self>) -> bool {
        self.stored_run
            .run
            .is_some_and(|own| directories.any(|it| it.last_run() > Some(own.id)))
    }
}
