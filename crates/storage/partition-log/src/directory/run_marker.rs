//! Stores the latest run in which the broker has used this directory.
//!
//! The controller records each run once it is stored here, so a directory that shows an earlier one
//! is a copy. A start that never registers leaves the file unchanged.

use std::path::Path;

use environment::Disk;
use types::BrokerEpoch;

use super::{DirectoryHandle, LogDirectory, read_if_present};
use crate::error::{IoContext as _, LogError};
use crate::text_files::{find_property, write_properties};

pub(super) const RUN_MARKER: &str = ".highwater-last-run";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RunMarker {
    pub broker_epoch: BrokerEpoch,
    /// Whether a controlled shutdown has begun.
    pub is_stopping: bool,
}

impl RunMarker {
    /// Returns `None` if the file is missing or corrupt.
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> Result<Option<Self>, LogError> {
        let content = read_if_present(disk, &directory.join(RUN_MARKER))?;
        Ok(content.and_then(|it| Self::parse(&String::from_utf8_lossy(&it))))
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
        let path = self.path().join(RUN_MARKER);
        let content = write_properties(&[
            ("version", "1"),
            ("broker.epoch", &marker.broker_epoch.to_string()),
            ("stopping", &marker.is_stopping.to_string()),
        ]);
        self.disk()
            .write_atomically(&path, &content)
            .context(|| format!("writing {}", path.display()))
    }
}

impl LogDirectory {
    /// Returns the broker epoch of the previous run even if it has lost data, or a placeholder.
    #[must_use]
    pub fn last_run_epoch(&self) -> BrokerEpoch {
        self.last_run
            .map_or(self.restart.broker_epoch(), |it| it.broker_epoch)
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
