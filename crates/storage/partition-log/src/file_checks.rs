//! Notices segment files that are removed, shortened or replaced while their log is open.
//!
//! Writes to an open file succeed even after it has lost its name, so an append regularly compares
//! the active segment with the file at its path.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Range, RangeBounds, RangeInclusive};
use std::time::Duration;

use environment::File;
use types::{Instant, Offset};

use crate::copy_identity::CopyIdentity;
use crate::error::{IoContext as _, LogError};
use crate::files::LogFiles;
use crate::first_batch::FirstBatch;
use crate::last_batch::LastBatch;
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl LogFiles {
    /// Returns the size of each file by its name. A missing directory has no files.
    pub(crate) fn sizes_on_disk(&self) -> Result<BTreeMap<String, u64>, LogError> {
        let directory = self.directory();
        let entries = match self.disk().list(&directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries.context(|| format!("listing {}", directory.display()))?,
        };
        Ok(entries.into_iter().map(|it| (it.name, it.len)).collect())
    }
}

/// What the segment files of a log must contain.
#[derive(Debug)]
pub struct SegmentCheck {
    files: LogFiles,
    own_copy: Option<CopyIdentity>,
    segments: Vec<ExpectedSegment>,
}

#[derive(Debug)]
struct ExpectedSegment {
    base: Offset,
    sizes: RangeInclusive<u64>,
    first_batch: Option<FirstBatch>,
    last_batch: Option<LastBatch>,
}

impl ExpectedSegment {
    fn is_lost(&self, files: &LogFiles) -> io::Result<bool> {
        if (self.last_batch).is_some_and(|it| it.is_gone(files, self.base)) {
            return Ok(true);
        }
        let path = files.path(&file_name(self.base, FileKind::Log));
        match files.disk().file_len(&path) {
            Ok(len) if self.sizes.contains(&len) => Ok(self
                .first_batch
                .as_ref()
                .is_some_and(|it| it.is_certainly_replaced(files))),
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(true),
        }
    }
}

impl SegmentCheck {
    /// Returns whether a file is missing, too short or from another copy (blocking). That includes
    /// a segment that the log has deleted since.
    pub fn finds_loss(&self) -> io::Result<bool> {
        for segment in &self.segments {
            if segment.is_lost(&self.files)? {
                return Ok(true);
            }
        }
        Ok(self
            .own_copy
            .as_ref()
            .is_some_and(|it| it.is_replaced(&self.files)))
    }
}

impl PartitionLog {
    /// Returns a check of the segments with these indexes that can run without the partition lock.
    #[must_use]
    pub fn segment_check(&self, indexes: impl RangeBounds<usize>) -> SegmentCheck {
        let indexes = (indexes.start_bound().cloned(), indexes.end_bound().cloned());
        SegmentCheck {
            files: self.files.clone(),
            own_copy: self.own_copy.clone(),
            segments: self.segments[indexes]
                .iter()
                .map(|it| ExpectedSegment {
                    base: it.base,
                    sizes: it.size..=self.file_len_max(it),
                    first_batch: self.first_batch_to_check(it),
                    last_batch: self.last_batch_to_check(it),
                })
                .collect(),
        }
    }

    /// Like [`Self::segment_check`], but the active segment of an idle log must not be longer
    /// either. In a busy log, the appends notice that.
    #[must_use]
    pub fn periodic_check(&self, indexes: Range<usize>, now: Instant) -> SegmentCheck {
        let mut check = self.segment_check(indexes);
        let is_idle = self
            .writer
            .as_ref()
            .is_none_or(|it| it.next_file_check + CHECK_INTERVAL <= now);
        if let Some(ExpectedSegment { base, sizes, .. }) = check.segments.last_mut()
            && *base == self.active_segment_base()
            && is_idle
            && !self.must_roll
        {
            *sizes = *sizes.start()..=*sizes.start();
        }
        check
    }

    /// If a check is due, fails unless the active segment's file has the segment's size plus the
    /// `written` bytes. A check consists of one call before a write and one after it, because only
    /// the second reveals a copy of the same size.
    pub(crate) fn check_active_file(&mut self, written: u64, now: Instant) -> Result<(), LogError> {
        let (Some(writer), Some(segment)) = (&mut self.writer, self.segments.last()) else {
            return Ok(());
        };
        // Each append to the metadata log is flushed, which costs far more.
        if now < writer.next_file_check && !self.files.is_metadata_log() {
            return Ok(());
        }
        let path = self.files.path(&file_name(segment.base, FileKind::Log));
        let expected = segment.size + written;
        let found = self.files.disk().file_len(&path);
        if found.as_ref().is_ok_and(|it| *it == expected) {
            if written == 0 {
                self.protect_directory()?;
                self.check_for_hole();
            } else {
                (writer.next_file_check, writer.checked_position) =
                    (now + CHECK_INTERVAL, segment.size);
                writer.has_unchecked_writes = false;
            }
            return Ok(());
        }
        self.reject_active_file(found, expected)
    }

    /// Fails unless the open `file` of the active segment has `size` bytes. A write would fill a
    /// shorter one with zeros, and overwrite the records of a longer one.
    pub(crate) fn check_open_file(&mut self, file: &dyn File, size: u64) -> Result<(), LogError> {
        match file.len() {
            Ok(len) if len == size => Ok(()),
            found => self.reject_active_file(found, size),
        }
    }

    /// Closes the active segment's file, and fails unless its unexpected length is harmless.
    fn reject_active_file(
        &mut self,
        found: io::Result<u64>,
        expected: u64,
    ) -> Result<(), LogError> {
        if let Some(writer) = &mut self.writer {
            // Releasing the reservation would change the length of the other file.
            writer.reservation = None;
        }
        self.release_files();
        let path = self
            .files
            .path(&file_name(self.active_segment_base(), FileKind::Log));
        let checking = || format!("checking {}", path.display());
        let found = found.context(checking)?;
        let reason = format!("it has {found} bytes instead of {expected}");
        if found < expected {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, reason)).context(checking);
        }
        match self.must_roll {
            // The append does not write to this file, which a repair may be extending.
            true => self.protect_active_segment(),
            false => Err(self.freeze()),
        }
    }

    /// Fails like a shortened file if a compacted segment was replaced by a longer, and so older,
    /// one.
    pub(crate) fn check_compacted_file(&self, base: Offset, size: u64) -> Result<(), LogError> {
        let path = self.files.path(&file_name(base, FileKind::Log));
        match self.files.disk().file_len(&path) {
            Ok(found) if found > size && base < self.cleaned_end() => {
                let reason = format!("it has {found} bytes instead of {size}");
                Err(io::Error::new(io::ErrorKind::UnexpectedEof, reason))
                    .context(|| format!("checking {}", path.display()))
            }
            _ => Ok(()),
        }
    }
}
