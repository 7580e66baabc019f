//! Notices that another copy, such as a backup, has replaced the directory of a log.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use environment::{File, FileId, OpenMode};
use types::TopicId;

use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::names::PARTITION_METADATA;

/// The `partition.metadata` file of one copy of a log.
#[derive(Clone, Debug)]
pub(crate) struct CopyIdentity {
    id: FileId,
    /// The topic in the log's owner marker, if it has one.
    topic_id: Option<TopicId>,
    /// Keeps the file system from reusing the ID. Only the metadata log can afford the descriptor.
    _file: Option<Arc<dyn File>>,
}

/// Returns a file's creation time in nanoseconds, or 0. Unlike its ID, that outlasts a restart.
pub(crate) fn copy_number(id: FileId) -> u128 {
    let age = (id.created_at).and_then(|it| it.duration_since(UNIX_EPOCH).ok());
    age.map_or(0, |it| it.as_nanos())
}

impl CopyIdentity {
    pub(crate) fn number(&self) -> u128 {
        copy_number(self.id)
    }

    /// Returns whether another copy is in the place of this one (blocking). Missing or emptied
    /// files are no copy.
    pub(crate) fn is_replaced(&self, files: &LogFiles) -> bool {
        let (disk, path) = (files.disk(), files.path(PARTITION_METADATA));
        // Logs that were created together have the same times.
        let is_other_log = |found: FileId| {
            let marker = |topic_id| files.path(&files.owner_marker_name(topic_id, self.number()));
            found.inode != self.id.inode
                && self.topic_id.is_some_and(|it| !disk.exists(&marker(it)))
        };
        disk.file_id(&path)
            .is_ok_and(|it| !it.may_be_same_file(self.id) || is_other_log(it))
            && disk.file_len(&path).is_ok_and(|it| it > 0)
    }
}

impl PartitionLog {
    /// Records that the directory which is now at the log's path is its own (blocking).
    pub(crate) fn identify_copy(&mut self) {
        let (disk, path) = (self.files.disk(), self.files.path(PARTITION_METADATA));
        let open = || disk.open(&path, OpenMode::Read).ok();
        let file = self.files.is_metadata_log().then(open).flatten();
        // Otherwise the ID may change although the file is the same.
        let is_stable = |id: &FileId| file.is_some() || id.created_at.is_some();
        let id = disk.file_id(&path).ok().filter(is_stable);
        self.own_copy = id.map(|id| CopyIdentity {
            id,
            topic_id: self.topic_id.filter(|_| !self.files.is_metadata_log()),
            _file: file,
        });
    }
}
