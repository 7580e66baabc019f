//! Replaces a corrupt range that no replica can repair with [placeholders](Batch::placeholder).
//!
//! Readers then pass the range as they pass compacted records. Each leader epoch in the range gets
//! a placeholder at its first and last offset, so that segments stay contiguous and a new replica
//! learns the epochs. Compaction keeps them, so that every later copy of the log shows the loss.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;

use environment::{File, OpenMode};
use records::Batch;
use types::{Now, Offset};

use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{CLEANED_SUFFIX, FileKind, file_name};
use crate::repair::Repair;
use crate::tail_copy::{Piece, SetAsideOptions};

const COPY_BUFFER_BYTES: u64 = 1 << 20;

/// The result of [`PartitionLog::replace_with_placeholders`].
#[derive(Debug)]
pub struct Replaced {
    /// The stray that has the corrupt bytes, if there were any and it fits.
    pub set_aside: Option<PathBuf>,
}

impl PartitionLog {
    /// Replaces the corrupt range with these offsets (blocking). Returns `None` if there is no such
    /// range any more.
    pub fn replace_with_placeholders(
        &mut self,
        offsets: &Range<Offset>,
        stray_percent_max: u32,
        now: Now,
    ) -> Result<Option<Replaced>, LogError> {
        if self.files.is_closed() {
            return Err(LogError::Closed);
        }
        let range = self.corrupt_ranges.iter().find(|it| it.offsets == *offsets);
        let Some(range) = range.cloned() else {
            return Ok(None);
        };
        let Some((index, _)) = self.segment_at(range.segment) else {
            return Ok(None);
        };
        self.protect_segments(index..index + 1)?;
        self.roll_if_active(index, now)?;
        self.flush_blocking()?;
        let set_aside = self.set_corrupt_bytes_aside(&range, stray_percent_max, now)?;
        let batches = self.build_replacement(offsets)?;
        self.mark_compacted()?;
        let repair = self.write_replacement(index, &range, &batches)?;
        match self.finish_repair(&repair)? {
            true => Ok(Some(Replaced { set_aside })),
            false => Err(LogError::InvalidBatch(
                "the placeholders that were just written cannot be read".to_owned(),
            )),
        }
    }

    /// Returns whether the log ends with records that are in `lost`.
    pub fn ends_within(&mut self, lost: &Range<Offset>) -> Result<bool, LogError> {
        let last = Offset(self.log_end.0 - 1);
        if last < self.log_start || !lost.contains(&last) {
            return Ok(false);
        }
        match self.header_at(last) {
            // The repair of that batch copies the log anyway.
            Err(LogError::Corrupt { .. }) => Ok(false),
            header => Ok(header?.is_some_and(|it| it.record_count > 0 && !it.is_control())),
        }
    }

    fn set_corrupt_bytes_aside(
        &mut self,
        range: &CorruptRange,
        percent_max: u32,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let piece = (!range.bytes.is_empty()).then(|| Piece {
            segment: range.segment,
            base: range.offsets.start,
            bytes: range.bytes.clone(),
            copied: 0,
        });
        let (pieces, end) = (piece.into_iter().collect(), range.offsets.end);
        let options = SetAsideOptions::expiring_precaution(percent_max);
        Ok(allow_shortage(self.set_aside_blocking(pieces, end, options, now))?.flatten())
    }

    /// Returns the placeholders and the [lost markers](crate::lost_markers), in offset order.
    fn build_replacement(&mut self, lost: &Range<Offset>) -> Result<Vec<Batch>, LogError> {
        let markers = match self.build_lost_markers(lost) {
            // The outcomes are unknown, so each transaction ends with its producer's next marker.
            Err(LogError::Corrupt { .. }) => Vec::new(),
            markers => markers?,
        };
        let batches = self.build_placeholders(lost)?.into_iter().chain(markers);
        let by_offset = BTreeMap::from_iter(batches.map(|it| (it.header().base_offset, it)));
        Ok(by_offset.into_values().collect())
    }

    fn build_placeholders(&mut self, lost: &Range<Offset>) -> Result<Vec<Batch>, LogError> {
        let epochs = self.epochs()?;
        let starts = epochs.entries().iter().map(|it| it.start_offset);
        let boundaries = starts.chain([lost.start, lost.end]);
        let offsets = boundaries.flat_map(|it| [Offset(it.0 - 1), it]);
        let build = |offset: Offset| {
            // The range may begin below the log start offset, where no epoch is known.
            let epoch = (epochs.epoch_for_offset(offset)).or(epochs.earliest().map(|it| it.epoch));
            Batch::placeholder(lost.start..offset.next(), epoch.unwrap_or_default())
                .map_err(|error| LogError::InvalidBatch(error.to_string()))
        };
        offsets.filter(|it| lost.contains(it)).map(build).collect()
    }

    /// Durably puts `batches` in place of the bytes of `range`, which stays corrupt until the
    /// returned repair is finished.
    fn write_replacement(
        &mut self,
        index: usize,
        range: &CorruptRange,
        batches: &[Batch],
    ) -> Result<Repair, LogError> {
        let (base, position) = (range.segment, range.bytes.start);
        let content = Vec::from_iter(batches.iter().flat_map(|it| it.bytes().to_vec()));
        let written = position..position + content.len() as u64;
        let rest = range.bytes.end..self.segments[index].size.max(range.bytes.end);
        let name = file_name(base, FileKind::Log);
        let temporary = format!("{name}{CLEANED_SUFFIX}");
        if let Err(error) = self.write_segment_copy(&temporary, range, &content, rest.clone()) {
            self.files.remove(&temporary)?;
            return Err(error);
        }
        if let Some(first) = batches.first() {
            self.prepare_rewrite(base, position, first.header().crc)?;
        }
        // After a crash, the list would show the segment as foreign, shortened or outdated.
        self.remove_segment_list()?;
        self.move_slot.note_rewrite(base, position);
        self.segments[index].needs_index_rebuild = true;
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            self.files.release(base, kind);
            self.files.remove(&file_name(base, kind))?;
        }
        self.files.sync_directory()?;
        self.files.release(base, FileKind::Log);
        self.files.rename(&temporary, &name)?;
        self.segments[index].size = written.end + (rest.end - rest.start);
        for other in (self.corrupt_ranges.iter_mut()).filter(|it| it.segment == base) {
            let shift = |position: u64| position - rest.start + written.end;
            if other == range {
                other.bytes = written.clone();
            } else if other.offsets.start > range.offsets.start {
                other.bytes = shift(other.bytes.start)..shift(other.bytes.end);
            }
        }
        self.position_cache.clear();
        self.truncation_count += 1;
        self.replacement_count += 1;
        self.files.sync_directory()?;
        Ok(Repair {
            file: self.files.open(base, FileKind::Log)?,
            offsets: range.offsets.clone(),
            segment: base,
            bytes: written,
        })
    }

    /// Writes and flushes a file with the segment's bytes before `range`, then `content`, and then
    /// the segment's bytes in `rest`.
    fn write_segment_copy(
        &self,
        name: &str,
        range: &CorruptRange,
        content: &[u8],
        rest: Range<u64>,
    ) -> Result<(), LogError> {
        let source = self.files.open(range.segment, FileKind::Log)?;
        let (path, position) = (self.files.path(name), range.bytes.start);
        let write = || {
            let target = self.files.disk().open(&path, OpenMode::Truncate)?;
            copy_bytes(&*source, 0..position, &*target, 0)?;
            target.write_all_at(&[content], position)?;
            copy_bytes(&*source, rest, &*target, position + content.len() as u64)?;
            target.sync_data()
        };
        write().context(|| format!("writing {}", path.display()))
    }
}

fn copy_bytes(source: &dyn File, bytes: Range<u64>, target: &dyn File, to: u64) -> io::Result<()> {
    let mut buffer = Vec::new();
    for start in bytes.clone().step_by(COPY_BUFFER_BYTES as usize) {
        buffer.resize((bytes.end - start).min(COPY_BUFFER_BYTES) as usize, 0);
        source.read_exact_at(&mut buffer, start)?;
        target.write_all_at(&[&buffer], to + (start - bytes.start))?;
    }
    Ok(())
}
