//! The `highwater-substitutes` file, which lists the logs that stand in for better ones. The
//! broker defines its content.

use super::{DirectoryHandle, read_if_present};
use crate::error::{IoContext as _, LogError};
use crate::files::allow_missing;

pub(super) const SUBSTITUTES_FILE: &str = "highwater-substitutes";

impl DirectoryHandle {
    /// Returns the content of the file, which is empty if there is none.
    pub fn read_substitutes(&self) -> Result<String, LogError> {
        let content = read_if_present(self.disk(), &self.path().join(SUBSTITUTES_FILE))?;
        Ok(String::from_utf8_lossy(&content.unwrap_or_default()).into_owned())
    }

    /// Durably replaces the file, or removes it if `text` is empty (blocking). Must not be called
    /// concurrently.
    pub fn write_substitutes(&self, text: &str) -> Result<(), LogError> {
        let (disk, path) = (self.disk(), self.path().join(SUBSTITUTES_FILE));
        let written = match text.is_empty() {
            true => {
                allow_missing(disk.remove_file(&path)).and_then(|()| disk.sync_dir(self.path()))
            }
            false => disk.write_atomically(&path, text.as_bytes()),
        };
        written.context(|| format!("writing {}", path.display()))
    }
}
