//! Notices that another copy, such as a backup, has replaced the directory of a log.

use std::sync::Arc;

use environment::{File, FileId, OpenMode};

use crate::log::PartitionLog;
use crate::names::PARTITION_METADATA;

/// The `partition.metadata` file of one copy of a log.
#[derive(Debug)]
pub struct CopyIdentity {
    id: FileId,
    /// Keeps the file system from reusing the ID.
    _file: Arc<dyn File>,
}

impl PartitionLog {
    /// Identifies the copy that is now at the log's path, if there is one (blocking).
    #[must_use]
    pub fn copy_identity(&self) -> Option<CopyIdentity> {
        let (disk, path) = (self.files.disk(), self.files.path(PARTITION_METADATA));
        Some(CopyIdentity {
            _file: disk.open(&path, OpenMode::Read).ok()?,
            id: disk.file_id(&path).ok()?,
        })
    }

    /// Returns whether a copy other than `own` is at the log's path (blocking). Missing or emptied
    /// files are no copy.
    #[must_use]
    pub fn has_other_copy(&self, own: &CopyIdentity) -> bool {
        let (disk, path) = (self.files.disk(), self.files.path(PARTITION_METADATA));
        disk.file_id(&path).is_ok_and(|it| !it.is_same_file(own.id))
            && disk.file_len(&path).is_ok_and(|it| it > 0)
    }
}
