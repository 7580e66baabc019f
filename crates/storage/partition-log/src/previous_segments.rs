//! Keeps a replica's old segments ("previous segments") while it copies its log from the leader
//! again. Each can be deleted once the new copy has passed its end.
//!
//! They are kept because the leader's log may contain undetected corruption. If the copy stops at
//! such corruption, the leader repairs its log from these segments. While all of them exist, the
//! replica can also [restore that log](crate::previous_log). The last one is empty and marks
//! where the previous log ended.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use codec::{Piece, Records};
use environment::OpenMode;
use records::Batch;
use types::{Now, Offset};

use crate::directory::strays::{Stray, StrayTail, TailCause};
use crate::error::{IoContext as _, LogError};
use crate::files::allow_missing;
use crate::log::PartitionLog;
use crate::names::{
    DELETED_SUFFIX, FileKind, PREVIOUS_LOG_FILE, PREVIOUS_SUFFIX, file_name, parse_segment,
};
use crate::placeholders::skipped_offsets;
use crate::scan::{BatchScan, HeaderScan};

fn log_name(base: Offset, suffix: &str) -> String {
    file_name(base, FileKind::Log) + suffix
}

/// Returns the base offset in the name of a previous segment.
pub(crate) fn parse_previous_segment(name: &str) -> Option<Offset> {
    parse_segment(name.strip_suffix(PREVIOUS_SUFFIX)?)
}

impl PartitionLog {
    /// Finds the previous segments among the names and sizes of the log's files.
    pub(crate) fn load_previous_segments<'a>(
        &mut self,
        files: impl IntoIterator<Item = (&'a String, &'a u64)>,
    ) {
        let (mut sizes, mut is_saved) = (BTreeMap::new(), false);
        for (name, len) in files {
            is_saved |= name == PREVIOUS_LOG_FILE;
            sizes.extend(parse_previous_segment(name).map(|base| (base, *len)));
        }
        self.previous_log_bytes = is_saved.then(|| sizes.values().sum());
        self.previous_segments = sizes.into_keys().collect();
    }

    #[must_use]
    pub fn has_previous_records(&self) -> bool {
        self.previous_segments.len() > 1
    }

    /// Returns the base offset of the first previous segment.
    #[must_use]
    pub fn previous_start(&self) -> Option<Offset> {
        self.previous_segments.first().copied()
    }

    /// Returns the end offset of the previous log.
    #[must_use]
    pub fn previous_end(&self) -> Option<Offset> {
        self.previous_segments.last().copied()
    }

    /// Returns the offset below which current segments must be kept as previous segments. If an
    /// unfinished copy is restarted, the existing previous segments already cover the higher
    /// offsets.
    pub(crate) fn begin_keeping_segments(&mut self) -> Result<Offset, LogError> {
        if self.previous_segments.is_empty() && self.size_bytes() > 0 {
            self.protect_segments(0..self.segments.len())?;
            self.save_previous_log()?;
            let path = self.files.path(&log_name(self.log_end, PREVIOUS_SUFFIX));
            let created = self.files.disk().open(&path, OpenMode::Create);
            created.context(|| format!("creating {}", path.display()))?;
            self.previous_segments.push(self.log_end);
        }
        Ok(self.previous_start().unwrap_or_default())
    }

    /// Keeps a segment that was just removed from the log as a previous segment.
    pub(crate) fn keep_as_previous(&mut self, base: Offset) -> Result<(), LogError> {
        self.files.release(base, FileKind::Log);
        match self
            .files
            .rename(&log_name(base, ""), &log_name(base, PREVIOUS_SUFFIX))
        {
            Err(error) if error.is_missing_file() => return Ok(()),
            renamed => renamed?,
        }
        let index = self.previous_segments.partition_point(|it| *it < base);
        self.previous_segments.insert(index, base);
        Ok(())
    }

    /// Deletes the previous segments that end at or below `offset`. No consumer reads them, so
    /// their removal is due at once.
    pub fn drop_previous_below(&mut self, offset: Offset, now: Now) -> Result<(), LogError> {
        while let Some(&base) = self.previous_segments.first()
            && *self.previous_segments.get(1).unwrap_or(&base) <= offset
        {
            self.discard_previous_log()?;
            let [from, to] = [PREVIOUS_SUFFIX, DELETED_SUFFIX].map(|it| log_name(base, it));
            match self.files.rename(&from, &to) {
                Err(error) if error.is_missing_file() => {}
                renamed => renamed?,
            }
            self.previous_segments.remove(0);
            (self.files.environment.removals).schedule(self.files.path(&to), now.instant);
            self.flush_state.directory_changed = true;
        }
        Ok(())
    }

    /// Returns whether the previous log is complete, and would keep all that are set aside within
    /// this share of the volume (blocking).
    #[must_use]
    pub fn is_previous_log_within(&self, percent_max: u32) -> bool {
        let (environment, disk) = (&self.files.environment, self.files.disk());
        let strays = environment.strays.find(disk, |it| it.tail.is_some());
        let tails = strays.into_iter().filter_map(|it| it.tail);
        let kept = tails
            .filter(|it| it.cause == TailCause::PreviousLog)
            .map(|it| it.bytes);
        (self.previous_log_bytes)
            .is_some_and(|it| it + kept.sum::<u64>() <= self.stray_limit(percent_max))
    }

    /// Moves the previous segments to a `-stray` directory (blocking), and returns it if they have
    /// any records. This needs no additional space, so no limit applies.
    pub fn set_aside_previous_segments(
        &mut self,
        expires: bool,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let [first, .., end] = *self.previous_segments.as_slice() else {
            return Ok(None);
        };
        self.discard_previous_log()?;
        let mut segments = self.files.sizes_on_disk()?;
        segments.retain(|name, _| parse_previous_segment(name).is_some());
        let tail = StrayTail {
            cause: TailCause::PreviousLog,
            offsets: first..end,
            bytes: segments.values().sum(),
        };
        let stray = Stray {
            expires,
            ..self.describe_tail(tail, now.wall.0, now)
        };
        let path = self.move_to_stray(segments.keys(), stray, now)?;
        self.previous_segments.clear();
        Ok(Some(path))
    }

    /// Creates the directory of `stray`, and moves the segment files with these names to it
    /// (blocking).
    pub(crate) fn move_to_stray<'a>(
        &self,
        names: impl Iterator<Item = &'a String>,
        stray: Stray,
        now: Now,
    ) -> Result<PathBuf, LogError> {
        let files = &self.files;
        let path = stray.path.clone();
        if let Err(error) = stray.create_at(files.disk(), &path) {
            files.environment.removals.schedule(path, now.instant);
            return Err(error);
        }
        files.environment.sync()?;
        files.environment.strays.insert(stray);
        for name in names {
            let from = files.path(name);
            let to = path.join(name.trim_end_matches(PREVIOUS_SUFFIX));
            allow_missing(files.disk().rename(&from, &to))
                .context(|| format!("renaming {}", from.display()))?;
        }
        let flushed = files.disk().sync_dir(&path);
        flushed.context(|| format!("flushing {}", path.display()))?;
        files.sync_directory()?;
        Ok(path)
    }

    /// Reads valid batches from the previous segments, starting with the first that ends above
    /// `from`. Returns no records if only the new copy covers `from`, or if that batch is corrupt.
    pub fn read_previous(&self, from: Offset, bytes_max: u64) -> Result<Records, LogError> {
        let reached = self.previous_segments.partition_point(|base| *base <= from);
        let mut records = Records::default();
        let Some(first) = reached
            .checked_sub(1)
            .or((from >= self.log_end).then_some(0))
        else {
            return Ok(records);
        };
        for &base in self.previous_segments.iter().skip(first) {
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

    /// Returns whether the previous segments may have records with any of these offsets.
    pub fn may_have_previous_records_in(&self, offsets: &Range<Offset>) -> Result<bool, LogError> {
        if self.previous_end() <= Some(offsets.start) {
            return Ok(false);
        }
        let bytes = self.read_previous(offsets.start, 0)?.into_bytes();
        let first = bytes.ok().and_then(|it| Batch::parse_stored(&it).ok());
        // Intact records may follow a corrupt batch.
        Ok(first.is_none_or(|it| {
            it.header().base_offset < offsets.end && skipped_offsets(&it).is_none()
        }))
    }

    /// Returns a scan that begins at the first batch that ends above `from`, or at a corrupt header
    /// before it. Returns `None` if the segment has no such batch.
    fn seek_previous(&self, base: Offset, from: Offset) -> Result<Option<BatchScan>, LogError> {
        let path = self.files.path(&log_name(base, PREVIOUS_SUFFIX));
        let reading = || format!("reading {}", path.display());
        let file = match self.files.disk().open(&path, OpenMode::Read) {
            // An operator may have deleted it to free space.
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened.context(reading)?,
        };
        let len = file.len().context(reading)?;
        let mut headers = HeaderScan::new(Arc::clone(&file), len);
        let mut position = 0;
        while position < len {
            match headers.read_at(position, base, base)? {
                Ok(header) if header.next_offset() <= from => {
                    position += header.size_in_bytes() as u64;
                }
                _ => return Ok(Some(BatchScan::new(file, position, len))),
            }
        }
        Ok(None)
    }
}
