//! Keeps the segments of a log that is copied again until the new copy has passed them.
//!
//! The leader may have corruption that it has not found yet. The copy then stops there, and the
//! leader repairs its log from these segments. They are not part of the log, and are read for no
//! other purpose.

use std::io::ErrorKind;
use std::sync::Arc;

use codec::{Piece, Records};
use environment::{Entry, OpenMode};
use types::{Now, Offset};

use crate::error::{Doing as _, LogError};
use crate::files::allow_missing;
use crate::log::PartitionLog;
use crate::names::{DELETED, FileKind, PREVIOUS, file_name, parse_file_name};
use crate::scan::{BatchScan, HeaderScan};

fn log_name(base: Offset, suffix: &str) -> String {
    file_name(base, FileKind::Log) + suffix
}

impl PartitionLog {
    /// Finds the previous segments among the files of the log. A crash can leave some behind after
    /// the copy has finished, and these are removed.
    pub(crate) fn load_previous_segments(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        for entry in entries {
            let name = entry.name.strip_suffix(PREVIOUS);
            match name.and_then(parse_file_name) {
                Some((base, FileKind::Log)) if self.is_incomplete => {
                    self.previous_segments.push(base);
                }
                Some(_) => self.files.remove(&entry.name)?,
                None => {}
            }
        }
        self.previous_segments.sort_unstable();
        Ok(())
    }

    /// Keeps the records of a segment that has just been taken out of the log.
    pub(crate) fn keep_as_previous(&mut self, base: Offset) -> Result<(), LogError> {
        self.files.release(base, FileKind::Log);
        self.files
            .rename(&log_name(base, ""), &log_name(base, PREVIOUS))?;
        let index = self.previous_segments.partition_point(|it| *it < base);
        self.previous_segments.insert(index, base);
        Ok(())
    }

    /// Deletes the previous segments that the new copy has passed, after `file.delete.delay.ms`.
    ///
    /// # Errors
    /// The disk failed.
    pub fn drop_passed_segments(&mut self, now: Now) -> Result<(), LogError> {
        let reached = self
            .previous_segments
            .partition_point(|base| *base <= self.log_end);
        self.drop_previous_segments(reached.saturating_sub(1), now)
    }

    /// Deletes the first `count` previous segments, after `file.delete.delay.ms`.
    pub(crate) fn drop_previous_segments(
        &mut self,
        count: usize,
        now: Now,
    ) -> Result<(), LogError> {
        for _ in 0..count {
            let base = self.previous_segments.remove(0);
            let from = self.files.path(&log_name(base, PREVIOUS));
            let to = self.files.path(&log_name(base, DELETED));
            allow_missing(self.files.disk().rename(&from, &to))
                .doing(|| format!("renaming {}", from.display()))?;
            self.drop_later(base, &[], now)?;
        }
        Ok(())
    }

    /// Reads valid batches from the previous segments, beginning with the one that contains `from`
    /// or the next. Returns at least one batch, or nothing if there is none or it is corrupt.
    ///
    /// # Errors
    /// The disk failed.
    pub fn read_previous(&self, from: Offset, bytes_max: u64) -> Result<Records, LogError> {
        let reached = self.previous_segments.partition_point(|base| *base <= from);
        let mut records = Records::default();
        for &base in self
            .previous_segments
            .iter()
            .skip(reached.saturating_sub(1))
        {
            let Some(mut scan) = self.seek_previous(base, from)? else {
                continue;
            };
            let mut len = 0;
            while let Some(Ok(batch)) = scan.next(base, base)? {
                len += batch.bytes().len() as u64;
                if len > bytes_max && !records.pieces.is_empty() {
                    break;
                }
                records.pieces.push(Piece::Bytes(batch.bytes().clone()));
            }
            break;
        }
        Ok(records)
    }

    /// Returns a scan that begins at the first batch that ends above `from`, or at a corrupt header
    /// before it. Returns `None` if the segment has no such batch.
    fn seek_previous(&self, base: Offset, from: Offset) -> Result<Option<BatchScan>, LogError> {
        let path = self.files.path(&log_name(base, PREVIOUS));
        let reading = || format!("reading {}", path.display());
        let file = match self.files.disk().open(&path, OpenMode::Read) {
            // An operator may have deleted it to free space.
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened.doing(reading)?,
        };
        let len = file.len().doing(reading)?;
        let mut headers = HeaderScan::new(Arc::clone(&file), len);
        let mut position = 0;
        while position < len {
            match headers.at(position, base, base)? {
                Ok(header) if header.next_offset() <= from => {
                    position += header.size_in_bytes() as u64;
                }
                _ => return Ok(Some(BatchScan::new(file, position, len))),
            }
        }
        Ok(None)
    }
}
