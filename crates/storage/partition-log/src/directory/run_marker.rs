//! Stores the latest run in which the broker has used this directory.
//!
//! The controller records each run once it is stored here, so a directory that shows an earlier one
//! is a copy. A start that never registers leaves the file unchanged.

use std::path::Path;

use environment::Disk;
use types::BrokerEpoch;

use super::restart::read_marked_epoch;
use super::{DirectoryHandle, LogDirectory, read_if_present};
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::text_files::{find_property, write_properties};

pub(super) const RUN_MARKER: &str = ".highwater-last-run";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RunMarker {
    pub broker_epoch: BrokerEpoch,
    /// Whether a controlled shutdown has begun.
    pub is_stopping: bool,
}

impl RunMarker {
    /// Loads the marker. Kafka and earlier releases do not write it, so it is first updated from
    /// their markers, which the new run is about to replace.
    pub(super) fn load_and_update(
        disk: &dyn Disk,
        directory: &Path,
    ) -> Result<Option<Self>, LogError> {
        let content = read_if_present(disk, &directory.join(RUN_MARKER))?.unwrap_or_default();
        let stored = Self::parse(&String::from_utf8_lossy(&content));
        let is_later = |epoch: &BrokerEpoch| stored.is_none_or(|it| it.broker_epoch < *epoch);
        let Some(broker_epoch) = read_marked_epoch(disk, directory)?.filter(is_later) else {
            return Ok(stored);
        };
        // That run is not known to have crashed.
        let marker = Self {
            broker_epoch,
            is_stopping: true,
        };
        allow_shortage(marker.write(disk, directory))?;
        Ok(Some(marker))
    }

    fn write(self, disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
        let path = directory.join(RUN_MARKER);
        let content = write_properties(&[
            ("version", "1"),
            ("broker.epoch", &self.broker_epoch.to_string()),
            ("stopping", &self.is_stopping.to_string()),
        ]);
        disk.write_atomically(&path, &content)
            .context(|| format!("writing {}", path.display()))
    }

    fn parse(text: &str) -> Option<Self> {
        Some(Self {
            broker_epoch: BrokerEpoch(find_property(text, "broker.epoch")?.parse().ok()?),
            is_stopping: find_property(text, "stopping")?.parse().ok()?,
        })
    }
}

impl DirectoryHandle {
    /// Durably replaces the marker (blocking). Must not be called concurrently.
    pub fn write_run_marker(&self, marker: RunMarker) -> Result<(), LogError> {
        marker.write(self.disk(), self.path())
    }
}

impl LogDirectory {
    /// Returns the broker epoch of the previous run even if it has lost data, or `NONE`.
    #[must_use]
    pub fn last_run_epoch(&self) -> BrokerEpoch {
        self.last_run
            .map_or(BrokerEpoch::NONE, |it| it.broker_epoch)
    }

    /// Returns the broker epoch of the previous run, if that has ended before a shutdown began.
    #[must_use]
    pub fn crashed_epoch(&self) -> Option<BrokerEpoch> {
        self.last_run
            .filter(|it| !it.is_stopping)
            .map(|it| it.broker_epoch)
    }

    /// Returns whether the broker has used another of `directories` without this one.
    pub fn has_missed_run<'a>(&self, mut directories: impl Iterator<Item = &'a Self>) -> bool {
        self.last_run
            .is_some_and(|own| directories.any(|it| it.last_run_epoch() > own.broker_epoch))
    }
}
