//! Lists the volumes that a log directory has been on.
//!
//! A log directory that is copied to a new volume as a whole has the same logs as before, so they
//! must not count as [copies](crate::copy_identity). The list is in the guard file.

use std::path::Path;

use environment::{Disk, OpenMode};

use crate::copy_identity::copy_number;
use crate::file_cache::guards::GUARD_FILE;

/// The [numbers](copy_number) that the guard file of a log directory has had.
#[derive(Debug, Default)]
pub(crate) struct Volumes {
    pub(crate) current: u128,
    listed: Vec<u128>,
}

impl Volumes {
    /// Reads the list, and adds the current volume to the file. It is only evidence, so errors are
    /// ignored.
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> Self {
        let path = directory.join(GUARD_FILE);
        let current = disk.file_id(&path).map_or(0, copy_number);
        let content = disk.read(&path).unwrap_or_default();
        let text = String::from_utf8_lossy(&content);
        let listed = Vec::from_iter(text.lines().filter_map(|it| it.parse().ok()));
        if current != 0 && !listed.contains(&current) {
            let (line, end) = (format!("{current}\n"), content.len() as u64);
            let file = disk.open(&path, OpenMode::Create);
            let _ = file.and_then(|it| it.write_all_at(&[line.as_bytes()], end));
        }
        Self { current, listed }
    }

    /// Returns whether the directory is known never to have been on `volume`.
    pub(crate) fn exclude(&self, volume: u128) -> bool {
        ![0, self.current].contains(&volume)
            && !self.listed.is_empty()
            && !self.listed.contains(&volume)
    }
}
