//! Lists the directory of a log that is being opened, and cleans up after interrupted operations.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use environment::Entry;
use types::Offset;

use crate::active_marker::ActiveMarker;
use crate::directory::Restart;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::lost_segments::{find_deleted_files, find_possibly_lost_segments};
use crate::names::{
    CLEANED_SUFFIX, DELETED_SUFFIX, FILES_THAT_KAFKA_REMOVES, FileKind, REMOTE_RECORDS_MARKER,
    SWAP_SUFFIX, TEMPORARY_SUFFIX, file_name, file_path, parse_file_name,
};
use crate::owner_marker;
use crate::scan::BatchScan;
use crate::segment_list::ListComparison;
use crate::start_marker::find_start_marker;

pub(crate) struct DirectoryListing {
    pub(crate) entries: Vec<Entry>,
    /// Base offsets of the segments that may have been lost.
    pub(crate) possibly_lost_segments: BTreeSet<Offset>,
    /// Base offsets of the segments that were awaiting removal.
    pub(crate) deleted_segments: BTreeSet<Offset>,
    /// Base offsets of the time indexes that were awaiting removal.
    deleted_indexes: BTreeSet<Offset>,
    /// The end of the oldest segments, if they were renamed without moving the start marker.
    pub(crate) unmarked_deletion_end: Option<Offset>,
    pub(crate) listed: ListComparison,
}

impl DirectoryListing {
    pub(crate) fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|it| it.name == name)
    }

    /// Decides what the renamed segments explain. After a clean shutdown that is nothing, because
    /// every deletion is complete and recorded.
    pub(crate) fn apply_deletions(&mut self, restart: Restart) {
        if restart.is_clean() {
            self.deleted_segments.clear();
            self.unmarked_deletion_end = None;
        }
        // Beside a renamed index, an orphaned one belongs to a later segment.
        let interrupted = &self.deleted_segments - &self.deleted_indexes;
        self.possibly_lost_segments = &self.possibly_lost_segments - &interrupted;
    }

    /// Returns whether only Kafka or earlier releases have opened the log.
    pub(crate) fn is_imported(&self) -> bool {
        !self
            .entries
            .iter()
            .any(|it| it.name.starts_with(owner_marker::PREFIX))
    }
}

impl PartitionLog {
    /// Cleans up operations that an earlier run did not finish. Returns `None` if the directory
    /// does not exist.
    pub(crate) fn clean_up_and_list(&self) -> Result<Option<DirectoryListing>, LogError> {
        let directory = self.files.directory();
        let list = || match self.files.disk().list(&directory) {
            Ok(entries) => Ok(Some(entries)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(LogError::storage(
                format!("listing {}", directory.display()),
                error,
            )),
        };
        let Some(entries) = list()? else {
            return Ok(None);
        };
        let suspects = find_possibly_lost_segments(&entries);
        let deleted_segments = find_deleted_files(&entries, FileKind::Log);
        let deleted_indexes = find_deleted_files(&entries, FileKind::TimeIndex);
        let unmarked_deletion_end = self.find_unmarked_deletion(&entries, &deleted_segments)?;
        let unfinished = |entry: &Entry| {
            [
                DELETED_SUFFIX,
                CLEANED_SUFFIX,
                SWAP_SUFFIX,
                TEMPORARY_SUFFIX,
            ]
            .iter()
            .any(|suffix| entry.name.ends_with(suffix))
                && !entry.name.contains(".checkpoint")
                && !FILES_THAT_KAFKA_REMOVES.contains(&entry.name.as_str())
                && ActiveMarker::parse(entry).is_none()
        };
        if !entries.iter().any(unfinished) {
            return Ok(Some(DirectoryListing {
                entries,
                possibly_lost_segments: suspects,
                deleted_segments,
                deleted_indexes,
                unmarked_deletion_end,
                listed: ListComparison::default(),
            }));
        }
        self.finish_swaps(&entries)?;
        for entry in entries
            .iter()
            .filter(|entry| unfinished(entry) && !entry.name.ends_with(SWAP_SUFFIX))
        {
            self.files.remove(&entry.name)?;
        }
        Ok(list()?.map(|entries| {
            // Completing a swap may have restored a segment file that seemed to be lost.
            let suspects = &suspects & &find_possibly_lost_segments(&entries);
            DirectoryListing {
                entries,
                possibly_lost_segments: suspects,
                deleted_segments,
                deleted_indexes,
                unmarked_deletion_end,
                listed: ListComparison::default(),
            }
        }))
    }

    /// Returns the end of the last renamed segment between the start marker and the first segment.
    /// Kafka and earlier releases delete segments without moving that marker.
    fn find_unmarked_deletion(
        &self,
        entries: &[Entry],
        deleted: &BTreeSet<Offset>,
    ) -> Result<Option<Offset>, LogError> {
        if deleted.is_empty()
            || self.files.is_metadata_log()
            || entries.iter().any(|it| it.name == REMOTE_RECORDS_MARKER)
        {
            return Ok(None);
        }
        let files = entries.iter().filter_map(|it| parse_file_name(&it.name));
        let first = files
            .filter(|it| it.1 == FileKind::Log)
            .map(|it| it.0)
            .min();
        let marked = find_start_marker(entries, self.marked_partition()).map(|it| it.0);
        let unmarked = marked.unwrap_or_default()..first.unwrap_or_default();
        let Some(&base) = deleted.iter().rfind(|it| unmarked.contains(it)) else {
            return Ok(None);
        };
        let name = file_name(base, FileKind::Log) + DELETED_SUFFIX;
        let len = entries
            .iter()
            .find(|it| it.name == name)
            .map_or(0, |it| it.len);
        self.end_of_file(base, &name, len).map(Some)
    }

    /// Completes a segment replacement that a crash interrupted. A complete `.swap` file replaces
    /// the segments that it covers, and an incomplete one is removed.
    fn finish_swaps(&self, entries: &[Entry]) -> Result<(), LogError> {
        let swaps = entries.iter().filter_map(|entry| {
            let (base, kind) = parse_file_name(entry.name.strip_suffix(SWAP_SUFFIX)?)?;
            Some((base, kind, entry))
        });
        let cleaned = entries
            .iter()
            .filter_map(|entry| parse_file_name(entry.name.strip_suffix(CLEANED_SUFFIX)?));
        let unfinished_from = cleaned.map(|(base, _)| base).min().unwrap_or(Offset::MAX);
        let (incomplete, complete): (Vec<_>, Vec<_>) =
            swaps.partition(|(base, ..)| *base >= unfinished_from);
        for (_, _, entry) in incomplete {
            self.files.remove(&entry.name)?;
        }
        let mut covered = Offset::MAX..Offset(i64::MIN);
        for (base, _, entry) in complete
            .iter()
            .filter(|(_, kind, _)| *kind == FileKind::Log)
        {
            covered.start = covered.start.min(*base);
            covered.end = covered
                .end
                .max(self.end_of_file(*base, &entry.name, entry.len)?);
        }
        for entry in entries {
            if let Some((base, kind)) = parse_file_name(&entry.name)
                && !matches!(kind, FileKind::Snapshot | FileKind::Window)
                && covered.contains(&base)
            {
                self.files.remove(&entry.name)?;
            }
        }
        for (base, kind, entry) in complete {
            let from = self.files.path(&entry.name);
            let to = file_path(&self.files.directory(), base, kind);
            self.files
                .disk()
                .rename(&from, &to)
                .context(|| format!("renaming {}", from.display()))?;
        }
        Ok(())
    }

    /// Returns the offset after the last valid batch in a file.
    pub(crate) fn end_of_file(
        &self,
        base: Offset,
        name: &str,
        len: u64,
    ) -> Result<Offset, LogError> {
        let path = self.files.path(name);
        let file = self.files.disk().open(&path, environment::OpenMode::Read);
        let mut scan = BatchScan::new(
            file.context(|| format!("opening {}", path.display()))?,
            0,
            len,
        );
        let mut end = base;
        while let Some(Ok(batch)) = scan.next(base, end)? {
            end = batch.header().next_offset();
        }
        Ok(end)
    }
}
