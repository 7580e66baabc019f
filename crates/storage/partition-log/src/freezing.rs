//! Protects the records that an operator puts into the directory of an open log.
//!
//! They may be the only copy, and the state in memory does not describe them. The log looks for
//! them before it deletes or replaces a segment. If it finds any, or another copy of its whole
//! directory, it *freezes*: every access to its files fails until the next start, which reads them.

use std::collections::BTreeMap;
use std::ops::Range;

use types::{LeaderEpoch, Offset};

use crate::error::{FrozenLog, LogError};
use crate::log::PartitionLog;
use crate::names::{CHANGED_FILES_MARKER, FileKind, file_name, parse_file_name};
use crate::readable_batches::ReadableBatches;

/// Returns the base offset and the length of each segment among the files with these `sizes`.
fn segment_files(sizes: &BTreeMap<String, u64>) -> impl Iterator<Item = (Offset, u64)> {
    sizes
        .iter()
        .filter_map(|(name, len)| match parse_file_name(name)? {
            (base, FileKind::Log) => Some((base, *len)),
            _ => None,
        })
}

impl PartitionLog {
    /// Freezes the log, and returns the error that its operations fail with from now on.
    pub(crate) fn freeze(&self) -> LogError {
        if !self.files.is_metadata_log() {
            // Without the marker, the files would pass for the leftovers of a machine crash. The
            // log must freeze even if it cannot be created.
            let _ = (self.create_empty_marker(CHANGED_FILES_MARKER))
                .and_then(|_| self.files.sync_directory());
        }
        self.files.environment.file_cache.guards.freeze(self.path());
        self.release_files();
        FrozenLog(self.path()).into()
    }

    /// Fails if the log is frozen, and freezes it if its directory was replaced (blocking).
    pub fn protect_directory(&self) -> Result<(), LogError> {
        self.files
            .environment
            .file_cache
            .guards
            .check_not_frozen(&self.path())?;
        match &self.own_copy {
            Some(own) if own.is_replaced(&self.files) => Err(self.freeze()),
            _ => Ok(()),
        }
    }

    /// Returns whether the directory must outlast the removal of this log, because it has records
    /// that the log does not know, or cannot be checked (blocking). Freezes the log if it has such
    /// records. Unlike [`Self::protect_files`], this also covers files before the log's start.
    #[must_use]
    pub fn may_have_unknown_records(&self) -> bool {
        let is_unknown = |(base, len)| {
            let known_bytes = self.segment_at(base).map_or(0, |(_, it)| it.size);
            len > known_bytes && self.torn_segment != Some(base)
        };
        let check = || {
            let sizes = self.files.sizes_on_disk()?;
            match segment_files(&sizes).any(is_unknown) {
                true => Err(self.freeze()),
                false => self.protect_files(&sizes),
            }
        };
        match self.exists {
            true => check().is_err(),
            false => self.protect_directory().is_err(),
        }
    }

    /// Freezes the log if a segment file has records that the log does not know (blocking). `sizes`
    /// lists the files of its directory.
    pub(crate) fn protect_files(&self, sizes: &BTreeMap<String, u64>) -> Result<(), LogError> {
        self.protect_directory()?;
        self.protect_listed_segments(sizes)
    }

    fn protect_listed_segments(&self, sizes: &BTreeMap<String, u64>) -> Result<(), LogError> {
        let is_complete = self
            .segments
            .iter()
            .all(|it| sizes.get(&file_name(it.base, FileKind::Log)) >= Some(&it.size));
        // Deleted segments may be put back next to the log's own, because it never touches them.
        let start = self
            .segments
            .first()
            .filter(|_| is_complete)
            .map_or(Offset::ZERO, |it| it.base);
        segment_files(sizes)
            .filter(|(base, _)| *base >= start)
            .try_for_each(|(base, len)| self.protect_file(base, len))
    }

    /// Like [`Self::protect_files`], but lists the directory only if one of the segments with these
    /// indexes has an unexpected length.
    pub(crate) fn protect_segments(&self, indexes: Range<usize>) -> Result<(), LogError> {
        self.protect_directory()?;
        let is_unchanged = self.segments[indexes].iter().all(|it| {
            let path = self.files.path(&file_name(it.base, FileKind::Log));
            self.files
                .disk()
                .file_len(&path)
                .is_ok_and(|len| len == it.size)
        });
        // A log without segments has no length to compare.
        if !self.exists || is_unchanged && !self.segments.is_empty() {
            return Ok(());
        }
        self.protect_listed_segments(&self.files.sizes_on_disk()?)
    }

    /// Freezes the log if its active segment has changed, and it has unknown records (blocking).
    pub fn protect_active_segment(&self) -> Result<(), LogError> {
        self.protect_segments(self.segments.len().saturating_sub(1)..self.segments.len())
    }

    /// Freezes the log if a segment with any of these offsets is another log's (blocking).
    pub fn protect_offsets(&self, offsets: Range<Offset>) -> Result<(), LogError> {
        let first = self.segment_index_for(offsets.start).unwrap_or(0);
        let mut segments = (self.segments[first..].iter()).take_while(|it| it.base < offsets.end);
        match segments.any(|it| self.is_foreign(it)) {
            true => Err(self.freeze()),
            false => Ok(()),
        }
    }

    /// Returns whether the leader epoch of the last batch that was `found` contradicts this log.
    fn is_other_branch(&self, found: &ReadableBatches) -> Result<bool, LogError> {
        let epochs = match &self.epochs {
            Some(epochs) => (**epochs).clone(),
            None => self.read_epoch_checkpoint()?.unwrap_or_default(),
        };
        let differs = |epoch: Option<LeaderEpoch>, end: Offset| {
            epoch
                .zip(epochs.epoch_for_offset(Offset(end.0 - 1)))
                .is_some_and(|(a, b)| a != b)
        };
        // The checkpoint may have been replaced together with the segment.
        Ok(differs(found.epoch, found.end) || differs(self.known_last_epoch(), self.log_end))
    }

    fn protect_file(&self, base: Offset, len: u64) -> Result<(), LogError> {
        let is_unknown = match self.segment_at(base) {
            // The name of an empty segment may be the only record of the next offset.
            None => len > 0 || base > self.log_end,
            Some((_, segment)) if self.is_foreign(segment) => true,
            Some((_, segment)) if len == segment.size || self.torn_segment == Some(base) => false,
            Some((index, _)) => {
                let found = self.readable_batches_within(base, len, Offset::MAX)?;
                // The length proves nothing: an older version of a compacted segment is longer, and
                // so is a segment under repair.
                found.end > self.segment_end(index) || self.is_other_branch(&found)?
            }
        };
        if is_unknown {
            Err(self.freeze())
        } else {
            Ok(())
        }
    }
}
