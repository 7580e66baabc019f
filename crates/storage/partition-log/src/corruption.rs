//! Tracks corrupt ranges of a log. They are recorded in the `damaged-ranges` file and left in place
//! for repair instead of being truncated.

use std::ops::Range;

use types::Offset;

use crate::directory::read_if_present;
use crate::error::LogError;
use crate::imported_gaps::ImportedGap;
use crate::log::PartitionLog;
use crate::names::{CORRUPT_RANGES_FILE, FORMER_ABORTS_FILE, INTACT_LIST_FILE};

/// A range of offsets that cannot be read, and its location on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CorruptRange {
    pub(crate) offsets: Range<Offset>,
    /// Base offset of the containing segment.
    pub(crate) segment: Offset,
    /// Byte range in the segment file. Empty if the data is missing.
    pub(crate) bytes: Range<u64>,
}

impl CorruptRange {
    pub(crate) fn error(&self) -> LogError {
        LogError::Corrupt {
            offsets: self.offsets.clone(),
            reason: "they were written correctly once, so another replica may still have them"
                .into(),
        }
    }
}

impl PartitionLog {
    /// Returns the first corrupt range in `segment` at or after `position`.
    pub(crate) fn next_corrupt_range(
        &self,
        segment: Offset,
        position: u64,
    ) -> Option<&CorruptRange> {
        self.corrupt_ranges.iter().find(|range| {
            range.segment == segment && range.bytes.end.max(range.bytes.start + 1) > position
        })
    }

    /// Returns the corrupt range that contains `offset`.
    pub(crate) fn corrupt_range_at(&self, offset: Offset) -> Option<&CorruptRange> {
        self.corrupt_ranges
            .iter()
            .find(|range| range.offsets.contains(&offset))
    }

    /// Returns whether a corrupt range has both `offset` and the offset before it.
    #[must_use]
    pub fn splits_corrupt_range(&self, offset: Offset) -> bool {
        (self.corrupt_range_at(offset)).is_some_and(|it| it.offsets.start < offset)
    }

    /// Drops the corrupt ranges and placeholders that were truncated or are below the log start
    /// offset.
    pub(crate) fn trim_corrupt_ranges(&mut self) -> Result<(), LogError> {
        let (start, end) = (self.log_start, self.log_end);
        let before = self.corrupt_ranges.clone();
        self.open_transaction_cache.clear();
        self.placeholders.retain(|it| (start..end).contains(it));
        self.corrupt_ranges
            .retain(|range| range.offsets.end > start && range.offsets.start.max(start) < end);
        for range in &mut self.corrupt_ranges {
            range.offsets.end = range.offsets.end.min(end);
            if range.bytes.is_empty() {
                // No replica can supply the records below the start.
                range.offsets.start = range.offsets.start.max(start);
            }
        }
        if self.corrupt_ranges == before {
            Ok(())
        } else {
            self.save_corrupt_ranges()
        }
    }

    /// Writes one line per range: start offset, end offset, segment, start position and end
    /// position. The imported gaps follow.
    pub(crate) fn save_corrupt_ranges(&mut self) -> Result<(), LogError> {
        self.trim_imported_gaps();
        if self.corrupt_ranges.is_empty() {
            self.files.remove(INTACT_LIST_FILE)?;
            self.files.remove(FORMER_ABORTS_FILE)?;
            return self.files.remove(CORRUPT_RANGES_FILE);
        }
        self.save_former_aborts()?;
        let mut text = String::from("0\n");
        for CorruptRange {
            offsets,
            segment,
            bytes,
        } in &self.corrupt_ranges
        {
            let line = format!(
                "{} {} {segment} {} {}\n",
                offsets.start, offsets.end, bytes.start, bytes.end
            );
            text.push_str(&line);
        }
        text.extend(self.imported_gaps.iter().map(|gap| format!("{gap}\n")));
        let was_intact = !self
            .files
            .disk()
            .exists(&self.files.path(CORRUPT_RANGES_FILE));
        self.files
            .write_atomically(CORRUPT_RANGES_FILE, text.as_bytes())?;
        if was_intact {
            self.save_intact_list()?;
        }
        Ok(())
    }

    /// Omits the ranges in removed files, whose offsets are found missing as a whole.
    pub(crate) fn load_corrupt_ranges(&mut self) -> Result<(), LogError> {
        let content = read_if_present(self.files.disk(), &self.files.path(CORRUPT_RANGES_FILE))?
            .unwrap_or_default();
        let content = String::from_utf8_lossy(&content);
        self.corrupt_ranges = content
            .lines()
            .skip(1)
            .filter_map(parse_corrupt_range)
            .filter(|it| it.bytes == (0..0) || self.segment_at(it.segment).is_some())
            .collect();
        self.imported_gaps = content.lines().filter_map(ImportedGap::parse).collect();
        Ok(())
    }

    pub(crate) fn segments_shorter_than_their_ranges(&self) -> impl Iterator<Item = Offset> {
        let exceeds_file = |range: &&CorruptRange| {
            self.segment_at(range.segment)
                .is_some_and(|(_, it)| it.size < range.bytes.end)
        };
        self.corrupt_ranges
            .iter()
            .filter(exceeds_file)
            .map(|it| it.segment)
    }
}

fn parse_corrupt_range(line: &str) -> Option<CorruptRange> {
    let mut words = line.split_whitespace();
    let mut offset = || words.next()?.parse().ok();
    let offsets = Offset(offset()?)..Offset(offset()?);
    let segment = Offset(offset()?);
    let mut byte = || words.next()?.parse().ok();
    Some(CorruptRange {
        offsets,
        segment,
        bytes: byte()?..byte()?,
    })
}
