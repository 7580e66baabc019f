//! Reads the batches of a remote segment from the blocks that have been downloaded.

use std::ops::Range;

use bytes::Bytes;
use records::{BATCH_PREFIX, Batch, BatchHeader, HEADER_LEN};
use types::Offset;

use crate::indexes::{CorruptObject, SegmentIndexes};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CursorError {
    /// The blocks with these bytes of the segment are needed. The call can be repeated.
    Missing(Range<u64>),
    Corrupt(CorruptObject),
}

/// A position in a remote segment. Its methods take a function that returns the block that starts
/// at a given position, if it is available.
#[derive(Clone, Debug)]
pub struct BatchCursor {
    position: u64,
    /// The batches that end below this offset are skipped.
    from: Offset,
    /// The offset after the previous batch, or `None` if that has not been read.
    expected: Option<Offset>,
    /// The highest offset with which the first batch may end, according to the index.
    indexed: Offset,
}

/// The source of bytes during one call.
struct Blocks<'a> {
    indexes: &'a SegmentIndexes,
    get: &'a mut dyn FnMut(u64) -> Option<Bytes>,
}

impl BatchCursor {
    /// Creates a cursor before the batch that contains `offset`.
    #[must_use]
    pub fn new(indexes: &SegmentIndexes, offset: Offset) -> Self {
        let entry = indexes.entry_below(offset);
        Self {
            position: entry.map_or(0, |it| it.0),
            from: offset,
            expected: entry.is_none().then_some(indexes.segment.start_offset),
            indexed: entry.map_or(Offset::MAX, |it| it.1),
        }
    }

    /// Returns the position of the next batch in the segment.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    #[must_use]
    pub fn is_at_end(&self, indexes: &SegmentIndexes) -> bool {
        self.position == indexes.segment.size
    }

    /// Returns the next batch, or `None` at the end of the segment or if that batch is larger than
    /// `max_bytes`.
    pub fn next(
        &mut self,
        indexes: &SegmentIndexes,
        max_bytes: u64,
        get: &mut dyn FnMut(u64) -> Option<Bytes>,
    ) -> Result<Option<Batch>, CursorError> {
        let mut blocks = Blocks { indexes, get };
        while !self.is_at_end(indexes) {
            let (header, size) = blocks.header_at(self.position)?;
            let end = self.position + size;
            self.check_offsets(&header, end, &mut blocks)?;
            let mut batch = None;
            if header.last_offset() >= self.from {
                if size > max_bytes {
                    return Ok(None);
                }
                batch = Some(blocks.batch_at(self.position..end)?);
            }
            (self.position, self.expected) = (end, Some(header.next_offset()));
            if batch.is_some() {
                return Ok(batch);
            }
        }
        Ok(None)
    }

    /// Checks the offsets of a batch, which its own checksum does not cover. A gap is accepted, as
    /// compaction leaves them, if the following batch confirms it.
    fn check_offsets(
        &self,
        header: &BatchHeader,
        end: u64,
        blocks: &mut Blocks<'_>,
    ) -> Result<(), CursorError> {
        let segment = &blocks.indexes.segment;
        let expected = self.expected.unwrap_or(header.base_offset);
        let mut limit = segment.end_offset.next();
        if self.expected.is_none() {
            limit = limit.min(self.indexed.next());
        } else if header.base_offset > expected && end < segment.size {
            limit = limit.min(blocks.header_at(end)?.0.base_offset);
        }
        let is_valid = (expected.max(segment.start_offset)..limit).contains(&header.base_offset)
            && (0..limit - header.base_offset).contains(&header.last_offset_delta.into());
        match is_valid {
            true => Ok(()),
            false => Err(corrupt(self.position, "has the wrong offsets")),
        }
    }
}

impl Blocks<'_> {
    /// Returns the header and the size of the batch at `position`.
    fn header_at(&mut self, position: u64) -> Result<(BatchHeader, u64), CursorError> {
        let end = (position + HEADER_LEN as u64).min(self.indexes.segment.size);
        let prefix = self.read(position..end.max(position + BATCH_PREFIX as u64))?;
        let length = prefix[BATCH_PREFIX - 4..].first_chunk();
        let size = BATCH_PREFIX as u64 + u64::from(length.map_or(0, |it| u32::from_be_bytes(*it)));
        match BatchHeader::parse(&prefix) {
            _ if position + size > self.indexes.segment.size => {
                Err(corrupt(position, "is cut off"))
            }
            Ok(header) => Ok((header, size)),
            // The offsets of an old message set are inside it.
            Err(_) => Ok((*self.batch_at(position..position + size)?.header(), size)),
        }
    }

    fn batch_at(&mut self, range: Range<u64>) -> Result<Batch, CursorError> {
        let position = range.start;
        let invalid = |error| corrupt(position, &format!("is invalid: {error}"));
        let batch = Batch::parse_stored(&self.read(range)?).map_err(invalid)?;
        if !self.indexes.has_checksums() {
            batch.verify_crc().map_err(invalid)?;
        }
        Ok(batch)
    }

    /// Returns a range of the segment. It is copied only if it spans several blocks.
    fn read(&mut self, range: Range<u64>) -> Result<Bytes, CursorError> {
        if range.end > self.indexes.segment.size {
            return Err(corrupt(range.start, "is cut off"));
        }
        let mut parts = Vec::new();
        let mut position = range.start;
        while position < range.end {
            let block = self.indexes.block_at(position).original;
            let Some(bytes) = (self.get)(block.start) else {
                return Err(CursorError::Missing(range));
            };
            let end = range.end.min(block.end);
            let within = |it: u64| usize::try_from(it - block.start).unwrap_or(usize::MAX);
            let part = bytes.slice(within(position)..within(end));
            if parts.is_empty() && end == range.end {
                return Ok(part);
            }
            parts.push(part);
            position = end;
        }
        Ok(parts.concat().into())
    }
}

fn corrupt(position: u64, what: &str) -> CursorError {
    CursorError::Corrupt(CorruptObject(format!(
        "the batch at byte {position} {what}"
    )))
}
