//! Notices that another copy, such as a backup, has replaced the directory of a log.
//!
//! A log directory that is copied to a new volume as a whole has the same logs as before. Its guard
//! file therefore lists the volumes that it has been on.

use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use environment::{Disk, File, FileId, OpenMode};
use types::TopicId;

use crate::file_cache::guards::GUARD_FILE;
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

/// The [numbers](copy_number) that the guard file of a log directory has had.
#[derive(Debug)]
pub(crate) struct Volumes {
    pub(crate) current: u128,
    listed: Vec<u128>,
}

impl Volumes {
    /// Reads the list, and adds the current volume to the file. It is only evidence, so errors are
    /// ignored.
    pub(crate) fn load(disk: &dyn Disk, directory: &Path) -> Self {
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
    /// Returns whether a copy had replaced the log's files when it was opened.
    #[must_use]
    pub fn was_copied(&self) -> bool {
        self.was_copied
    }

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
