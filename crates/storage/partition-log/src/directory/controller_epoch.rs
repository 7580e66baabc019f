//! Stores the highest controller epoch seen, so that the broker ignores stale controllers after a
//! restart.

use std::path::Path;

use environment::Disk;
use types::ControllerEpoch;

use super::{LogDirectory, read_if_present};
use crate::error::{IoContext, LogError};
use crate::text_files::{find_property, write_properties};

pub(super) const CONTROLLER_EPOCH_FILE: &str = ".highwater-controller";

impl LogDirectory {
    /// Returns the stored epoch, or [`ControllerEpoch::NONE`] if the file is missing or unreadable.
    #[must_use]
    pub fn controller_epoch(&self) -> ControllerEpoch {
        Self::controller_epoch_at(self.disk(), self.path())
    }

    /// Like [`Self::controller_epoch`], without opening the directory.
    #[must_use]
    pub fn controller_epoch_at(disk: &dyn Disk, path: &Path) -> ControllerEpoch {
        let content = read_if_present(disk, &path.join(CONTROLLER_EPOCH_FILE));
        let text = content.ok().flatten().unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let epoch = find_property(&text, "controller.epoch").and_then(|epoch| epoch.parse().ok());
        epoch.map_or(ControllerEpoch::NONE, ControllerEpoch)
    }

    /// Durably stores `epoch` (blocking) if it is higher than the stored one; messages from two
    /// controllers may be handled in either order. Must not be called concurrently.
    pub fn set_controller_epoch(&self, epoch: ControllerEpoch) -> Result<(), LogError> {
        if epoch <= self.controller_epoch() {
            return Ok(());
        }
        let path = self.path().join(CONTROLLER_EPOCH_FILE);
        let content =
            write_properties(&[("version", "1"), ("controller.epoch", &epoch.to_string())]);
        self.disk()
            .write_atomically(&path, &content)
            .context(|| format!("writing {}", path.display()))
    }
}
