//! Stores the broker epoch in which a controlled shutdown last began.
//!
//! A snapshot of a running broker's volume looks like a crash. If the controller knows that the
//! broker has written this marker since, its absence shows the difference.

use types::BrokerEpoch;

use super::{DirectoryHandle, LogDirectory, read_if_present};
use crate::error::{IoContext as _, LogError};
use crate::text_files::{find_property, write_properties};

pub(super) const SHUTDOWN_MARKER: &str = ".highwater-shutdown";

impl DirectoryHandle {
    /// Durably records that the broker begins a controlled shutdown (blocking).
    pub fn write_shutdown_marker(&self, epoch: BrokerEpoch) -> Result<(), LogError> {
        let path = self.path().join(SHUTDOWN_MARKER);
        let content = write_properties(&[("version", "1"), ("broker.epoch", &epoch.to_string())]);
        self.disk()
            .write_atomically(&path, &content)
            .context(|| format!("writing {}", path.display()))
    }
}

impl LogDirectory {
    /// Returns the broker epoch of the previous run, if that is known to have ended before a
    /// shutdown began.
    #[must_use]
    pub fn read_crashed_epoch(&self) -> Option<BrokerEpoch> {
        if self.restart.is_clean() {
            return None;
        }
        let Some(content) =
            read_if_present(self.disk(), &self.path().join(SHUTDOWN_MARKER)).ok()?
        else {
            return Some(self.last_run_epoch);
        };
        let text = String::from_utf8_lossy(&content);
        let marked = BrokerEpoch(find_property(&text, "broker.epoch")?.parse().ok()?);
        (marked != self.last_run_epoch).then_some(self.last_run_epoch)
    }
}
