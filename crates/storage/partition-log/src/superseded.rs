//! Removes segments that an operator has copied into a log which already covers their offsets.
//!
//! They come from another replica, or from a backup that predates a cleaning. The tombstones for
//! their records may have expired. Recovery handles the overlaps that a machine crash leaves.

use std::path::PathBuf;

use types::{Now, Offset};

use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::segment_list::ListComparison;
use crate::tail_copy::{Piece, SetAsideOptions};

impl PartitionLog {
    /// Removes the superseded segments, and returns where they are set aside. They stay if there
    /// is no space for that.
    pub(crate) fn discard_superseded(
        &mut self,
        listed: &ListComparison,
        percent_max: u32,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let bases = self.find_superseded(listed)?;
        // They may have been missing when their neighbors were merged.
        let options = SetAsideOptions::precaution(percent_max);
        let kept = self.set_segments_aside(&bases, options, now)?;
        if kept.is_some() || percent_max == 0 {
            self.remove_segments(&bases)?;
        }
        Ok(kept)
    }

    /// Copies whole segments to a stray (blocking). Returns `None` if there are none, or there is
    /// no space.
    pub(crate) fn set_segments_aside(
        &mut self,
        bases: &[Offset],
        options: SetAsideOptions,
        now: Now,
    ) -> Result<Option<PathBuf>, LogError> {
        let Some((last, _)) = bases.last().and_then(|it| self.segment_at(*it)) else {
            return Ok(None);
        };
        let segments = self.segments.iter().filter(|it| bases.contains(&it.base));
        let pieces = segments.map(Piece::whole).collect();
        let end = match &self.segments[last..] {
            // The log end offset is not known yet.
            [it] => self.end_of_file(it.base, &file_name(it.base, FileKind::Log), it.size)?,
            _ => self.segment_end(last),
        };
        Ok(allow_shortage(self.set_aside_blocking(pieces, end, options, now))?.flatten())
    }

    pub(crate) fn remove_segments(&mut self, bases: &[Offset]) -> Result<(), LogError> {
        self.segments.retain(|it| !bases.contains(&it.base));
        bases.iter().try_for_each(|it| self.remove_segment(*it))
    }

    fn find_superseded(&mut self, listed: &ListComparison) -> Result<Vec<Offset>, LogError> {
        let (mut bases, mut covered_end) = (Vec::new(), Offset::ZERO);
        for index in 0..self.segments.len().saturating_sub(1) {
            let base = self.segment_base(index);
            if base < covered_end {
                bases.push(base);
            } else if !listed.confirmed.contains(&base) && self.corrupt_ranges.is_empty() {
                covered_end = self.find_overlap_end(index, listed)?.unwrap_or(base);
            }
        }
        Ok(bases)
    }

    /// If a segment overlaps the next one, returns the base offset of its real successor.
    fn find_overlap_end(
        &mut self,
        index: usize,
        listed: &ListComparison,
    ) -> Result<Option<Offset>, LogError> {
        let (base, next) = (self.segment_base(index), self.segment_base(index + 1));
        let listed_end = listed.displaced_successors.get(&base).copied();
        // Without a list, every segment must be read, so only the compacted ones are checked.
        let limit = listed_end.unwrap_or(self.cleaned_end());
        if next >= limit {
            return Ok(None);
        }
        let end = match self.segments[index].needs_index_rebuild {
            // The missing index is evidence for `mark_lost_indexes`.
            true => self.readable_batches(index).map(|it| it.end),
            false => self.find_segment_end(index),
        };
        for kind in FileKind::ALL {
            self.files.release(base, kind);
        }
        let end = match end {
            Err(error) if !error.is_disk_failure() => return Ok(None),
            end => end?,
        };
        // A segment that overlaps nothing may have been missing when the list was written.
        let successor = [Some(end), listed_end]
            .into_iter()
            .flatten()
            .find(|it| self.segment_at(*it).is_some());
        Ok(successor.filter(|it| next < end && *it <= limit))
    }
}
