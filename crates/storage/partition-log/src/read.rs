//! The read path: resolves an offset range to file ranges that contain whole batches.
//!
//! Only batch headers are read here. The records stay in the files, so that they can be sent
//! without copying.

use std::collections::VecDeque;

use codec::{FileRange, Piece, Records};
use records::BatchHeader;
use types::Offset;

use crate::error::LogError;
use crate::files::LogFiles;
use crate::index::OffsetEntry;
use crate::log::{PartitionLog, ReadOutcome, ReadRequest};
use crate::names::FileKind;
use crate::scan::{HeaderScan, InvalidBytes};
use crate::segment::Segment;

/// Recently seen batch positions, which let sequential and tailing readers skip the index lookup.
#[derive(Clone, Debug, Default)]
pub(crate) struct PositionCache {
    positions: VecDeque<CachedPosition>,
}

#[derive(Clone, Copy, Debug)]
struct CachedPosition {
    /// The first batch at or after this offset starts at `position`, or will be appended there.
    offset: Offset,
    segment: Offset,
    position: u64,
}

impl PositionCache {
    const CAPACITY: usize = 16;

    pub(crate) fn insert(&mut self, offset: Offset, segment: Offset, position: u64) {
        if self.find(offset).is_some() {
            return;
        }
        if self.positions.len() == Self::CAPACITY {
            self.positions.pop_front();
        }
        self.positions.push_back(CachedPosition {
            offset,
            segment,
            position,
        });
    }

    fn find(&self, offset: Offset) -> Option<CachedPosition> {
        self.positions
            .iter()
            .rev()
            .find(|cached| cached.offset == offset)
            .copied()
    }

    pub(crate) fn clear(&mut self) {
        self.positions = VecDeque::new();
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchLocation {
    pub(crate) segment: usize,
    pub(crate) position: u64,
    /// `None` if the position was known without reading the header.
    pub(crate) header: Option<BatchHeader>,
}

impl PartitionLog {
    /// Returns whole batches as file ranges, starting with the batch that contains the fetch
    /// offset.
    ///
    /// Fails with [`LogError::OutOfRange`] if the offset is outside the log, and with
    /// [`LogError::Corrupt`] if it is in a corrupt range.
    pub fn read(&mut self, request: &ReadRequest) -> Result<ReadOutcome, LogError> {
        let from = request.from;
        if from < self.log_start || from > self.log_end {
            return Err(self.out_of_range(from));
        }
        let up_to = request.up_to.min(self.log_end);
        let empty_outcome = |reached_end| {
            Ok(ReadOutcome {
                records: Records::default(),
                first_offset: from,
                next_offset: from,
                reached_end,
            })
        };
        if from >= up_to {
            return empty_outcome(true);
        }
        let Some(location) = self.locate(from)? else {
            return empty_outcome(true);
        };
        let first_offset = location.header.map_or(from, |header| header.base_offset);
        if first_offset > from {
            self.verify_gap(&location, from)?;
        }
        if first_offset >= up_to {
            return empty_outcome(true);
        }
        let outcome = self.read_spans(&location, first_offset, request)?;
        // Skip the check for a tailing read at a cached position, which reads no headers.
        if !outcome.reached_end && location.header.is_none() {
            self.verify_gap(&location, from)?;
        }
        Ok(outcome)
    }

    /// Collects whole batches across segments, starting at `location`.
    fn read_spans(
        &mut self,
        location: &BatchLocation,
        first_offset: Offset,
        request: &ReadRequest,
    ) -> Result<ReadOutcome, LogError> {
        let up_to = request.up_to.min(self.log_end);
        let mut cursor = Cursor {
            segment: location.segment,
            position: location.position,
            next_offset: first_offset,
        };
        let mut records = Records::default();
        let mut budget = request.bytes_max;
        let mut at_least_one = request.at_least_one;
        let mut reached_end = false;
        while let Some(segment) = self.segments.get(cursor.segment) {
            let (base, size) = (segment.base, segment.size);
            let span = match self.next_span(&mut cursor, up_to, budget, at_least_one) {
                Ok(span) => span,
                // Return the valid batches so far. The next read reports the corruption.
                Err(LogError::Corrupt { .. }) if !records.pieces.is_empty() => break,
                Err(error) => return Err(error),
            };
            if span.len > 0 {
                records.pieces.push(self.file_range(base, &span)?);
                budget = budget.saturating_sub(span.len);
                at_least_one = false;
            }
            reached_end = span.reached_end;
            let more =
                cursor.position == size && cursor.next_offset < up_to && budget > 0 && span.len > 0;
            let is_corrupt = self.corrupt_range_at(cursor.next_offset).is_some();
            if reached_end || !more || is_corrupt || cursor.segment + 1 >= self.segments.len() {
                break;
            }
            cursor = Cursor {
                segment: cursor.segment + 1,
                position: 0,
                next_offset: cursor.next_offset,
            };
        }
        if let Some(segment) = self.segments.get(cursor.segment) {
            let base = segment.base;
            self.position_cache
                .insert(cursor.next_offset, base, cursor.position);
        }
        Ok(ReadOutcome {
            records,
            first_offset,
            next_offset: cursor.next_offset,
            reached_end,
        })
    }

    /// Fails if a batch starts above `expected` and also overlaps the following batch or segment.
    /// Such a batch has a corrupt base offset (the CRC does not cover that field), which would make
    /// a reader silently skip records.
    fn verify_gap(&self, location: &BatchLocation, expected: Offset) -> Result<(), LogError> {
        let header = self.header_of(location)?;
        let Some(segment) = self.segments.get(location.segment) else {
            return Ok(());
        };
        if header.base_offset <= expected {
            return Ok(());
        }
        let next = location.position + header.size_in_bytes() as u64;
        let mut limit = self.segment_end(location.segment);
        if next < segment.size {
            let file = self.files.open(segment.base, FileKind::Log)?;
            let following =
                HeaderScan::new(file, segment.size).read_at(next, segment.base, expected)?;
            limit = following.map_or(limit, |following| following.base_offset);
        }
        if header.next_offset() <= limit {
            return Ok(());
        }
        let invalid = InvalidBytes {
            position: location.position,
            reason: format!(
                "a batch ends at offset {}, but offset {limit} follows",
                header.last_offset()
            ),
        };
        Err(self.corruption_error(location.segment, expected, &invalid))
    }

    pub(crate) fn out_of_range(&self, offset: Offset) -> LogError {
        LogError::OutOfRange {
            offset,
            log_start_offset: self.log_start,
            log_end_offset: self.log_end,
        }
    }

    /// Converts a span to a file range for the response.
    fn file_range(&self, base: Offset, span: &Span) -> Result<Piece, LogError> {
        let file = self.files.open(base, FileKind::Log)?;
        if let Some(error) = file.read_failure() {
            let path = self
                .files
                .path(&crate::names::file_name(base, FileKind::Log));
            return Err(LogError::storage(
                format!("reading {}", path.display()),
                error,
            ));
        }
        Ok(Piece::File(FileRange {
            source: file.as_external(),
            position: span.start,
            len: span.len,
        }))
    }

    /// Determines the byte range to return from the cursor's segment, and advances the cursor past
    /// it.
    fn next_span(
        &mut self,
        cursor: &mut Cursor,
        up_to: Offset,
        budget: u64,
        at_least_one: bool,
    ) -> Result<Span, LogError> {
        let start = cursor.position;
        let Some(segment) = self.segments.get(cursor.segment) else {
            return Ok(Span::empty_at(start));
        };
        let (base, size) = (segment.base, segment.size);
        let next_base = self.segment_end(cursor.segment);
        let end = if next_base <= up_to {
            Ok((size, next_base))
        } else {
            self.locate_end(cursor.segment, up_to)
        };
        let (limit, limit_offset) = match end {
            Ok(end) => end,
            // The end position is in a corrupt range, so advance batch by batch up to the
            // corruption.
            Err(LogError::Corrupt { .. }) => {
                self.advance_by_batches(cursor, (size, up_to), budget, at_least_one)?;
                return Ok(Span {
                    start,
                    len: cursor.position - start,
                    reached_end: false,
                });
            }
            Err(error) => return Err(error),
        };
        let corrupt = self
            .next_corrupt_range(base, start)
            .map(|corrupt| (corrupt.bytes.start, corrupt.offsets.start));
        let (limit, limit_offset) = match corrupt {
            // The range of a lost segment has no bytes and is at the end of the file, so compare
            // offsets as well as positions.
            Some(corrupt) if corrupt < (limit, limit_offset) => corrupt,
            _ => (limit, limit_offset),
        };
        let reaches_end = limit_offset >= up_to;
        if limit.saturating_sub(start) <= budget {
            cursor.position = limit;
            cursor.next_offset = limit_offset.max(cursor.next_offset);
            return Ok(Span {
                start,
                len: limit.saturating_sub(start),
                reached_end: reaches_end,
            });
        }
        self.advance_by_batches(cursor, (limit, limit_offset), budget, at_least_one)?;
        Ok(Span {
            start,
            len: cursor.position - start,
            reached_end: false,
        })
    }

    /// Advances the cursor over the whole batches that fit into `budget`, stopping at the given
    /// position and offset or at corruption.
    fn advance_by_batches(
        &mut self,
        cursor: &mut Cursor,
        (limit, limit_offset): (u64, Offset),
        budget: u64,
        at_least_one: bool,
    ) -> Result<(), LogError> {
        let start = cursor.position;
        let end = limit.min(start.saturating_add(budget));
        let indexed = self.verified_index_lookup(cursor.segment, |segment, files| {
            segment.floor_entry_by_position(files, end)
        })?;
        let Some(segment) = self.segments.get(cursor.segment) else {
            return Ok(());
        };
        let base = segment.base;
        let mut scan = HeaderScan::new(self.files.open(base, FileKind::Log)?, segment.size);
        let mut position = start;
        let mut expected = cursor.next_offset;
        if indexed > start {
            // The offset at the indexed position is unknown, so reset the expected offset.
            (position, expected) = (indexed, base);
        }
        loop {
            let header = match scan.read_at(position, base, expected)? {
                Ok(header) => header,
                // Return the valid batches so far. The next read reports the corruption.
                Err(_) if cursor.position > start => return Ok(()),
                Err(_) if position > start => {
                    // The index pointed at corruption. Retry from the start, where there may be
                    // valid batches.
                    (position, expected) = (start, cursor.next_offset);
                    continue;
                }
                Err(invalid) => {
                    return Err(self.corruption_error(cursor.segment, expected, &invalid));
                }
            };
            if header.base_offset >= limit_offset {
                if cursor.position == start && position > start {
                    // The index entry is beyond the limit. Retry from the start.
                    (position, expected) = (start, cursor.next_offset);
                    continue;
                }
                return Ok(());
            }
            let next = position + header.size_in_bytes() as u64;
            // Everything before this batch is included.
            cursor.next_offset = header.base_offset.max(cursor.next_offset);
            cursor.position = position;
            if next > end && !(at_least_one && position == start) {
                return Ok(());
            }
            (position, expected) = (next, header.next_offset());
            cursor.next_offset = expected;
            cursor.position = position;
            if position >= end {
                return Ok(());
            }
        }
    }

    /// Returns the position in a segment at which the batches below `up_to` end, along with
    /// `up_to`.
    pub(crate) fn locate_end(
        &mut self,
        index: usize,
        up_to: Offset,
    ) -> Result<(u64, Offset), LogError> {
        let Some(base) = self.segments.get(index).map(|segment| segment.base) else {
            return Ok((0, up_to));
        };
        if let Some(cached) = self.position_cache.find(up_to)
            && cached.segment == base
        {
            return Ok((cached.position, up_to));
        }
        let size = self.segments.get(index).map_or(0, |segment| segment.size);
        Ok(match self.locate_in_segment(index, up_to)? {
            Some(location) => {
                self.position_cache.insert(up_to, base, location.position);
                (location.position, up_to)
            }
            None => (size, up_to),
        })
    }

    /// Finds the batch that contains `offset`, or else the next batch. Returns `None` at the end of
    /// the log.
    pub(crate) fn locate(&mut self, offset: Offset) -> Result<Option<BatchLocation>, LogError> {
        if offset >= self.log_end {
            return Ok(None);
        }
        if let Some(corrupt) = self.corrupt_range_at(offset) {
            return Err(corrupt.error());
        }
        let Some(first) = self.segment_index_for(offset) else {
            return if self.segments.is_empty() {
                Ok(None)
            } else {
                self.locate_in_segment(0, offset)
            };
        };
        if let Some(cached) = self.position_cache.find(offset)
            && let Some(segment) = self.segments.get(first)
            && segment.base == cached.segment
            && cached.position < segment.size
        {
            return Ok(Some(BatchLocation {
                segment: first,
                position: cached.position,
                header: None,
            }));
        }
        for index in first..self.segments.len() {
            if let Some(location) = self.locate_in_segment(index, offset)? {
                return Ok(Some(location));
            }
        }
        Ok(None)
    }

    /// Returns the position of a batch at or before the one that contains `offset`.
    pub(crate) fn floor_position(&mut self, index: usize, offset: Offset) -> Result<u64, LogError> {
        self.verified_index_lookup(index, |segment, files| segment.floor_entry(files, offset))
    }

    /// Looks up a position in a segment's offset index. Indexes have no checksum and may contain
    /// garbage after a crash, so the entry is verified against the batch, and the index is rebuilt
    /// on a mismatch.
    fn verified_index_lookup(
        &mut self,
        index: usize,
        look_up: impl Fn(&Segment, &LogFiles) -> Result<Option<OffsetEntry>, LogError>,
    ) -> Result<u64, LogError> {
        for is_retry in [false, true] {
            self.ensure_index(index)?;
            let Some(segment) = self.segments.get_mut(index) else {
                return Ok(0);
            };
            let Some(entry) = look_up(segment, &self.files)? else {
                return Ok(0);
            };
            let position = u64::from(entry.position);
            if segment.size > 0 && position < segment.size {
                let mut scan =
                    HeaderScan::new(self.files.open(segment.base, FileKind::Log)?, segment.size);
                let header_result = scan.read_at(position, segment.base, segment.base)?;
                if header_result.is_ok_and(|header| {
                    segment.relative_offset(header.last_offset()) == entry.relative_offset
                }) {
                    return Ok(position);
                }
            }
            segment.needs_index_rebuild = !is_retry;
        }
        Ok(0)
    }

    /// Finds the first batch in a segment whose last offset is at least `offset`.
    pub(crate) fn locate_in_segment(
        &mut self,
        index: usize,
        offset: Offset,
    ) -> Result<Option<BatchLocation>, LogError> {
        let Some(segment) = self.segments.get(index) else {
            return Ok(None);
        };
        let (base, size) = (segment.base, segment.size);
        let mut position = if offset > base {
            self.floor_position(index, offset)?
        } else {
            0
        };
        if position >= size {
            return Ok(None);
        }
        let mut expected = base;
        // Whether `expected` is exact, because the scan began at the segment start or has read the
        // previous batch.
        let mut is_expected_exact = position == 0;
        let mut scan = HeaderScan::new(self.files.open(base, FileKind::Log)?, size);
        while position < size {
            if let Some(corrupt) = self.next_corrupt_range(base, position)
                && corrupt.bytes.contains(&position)
            {
                (position, expected) = (corrupt.bytes.end, corrupt.offsets.end);
                continue;
            }
            let header = match scan.read_at(position, base, expected)? {
                Ok(header) => header,
                Err(invalid) => return Err(self.corruption_error(index, expected, &invalid)),
            };
            let next = position + header.size_in_bytes() as u64;
            if is_expected_exact && header.base_offset > expected && next < size {
                // The CRC does not cover the base offset, so confirm the gap with the next batch.
                let after = scan.read_at(next, base, header.next_offset())?;
                if let Err(invalid) = after {
                    return Err(self.corruption_error(index, expected, &invalid));
                }
            }
            is_expected_exact = true;
            if header.last_offset() >= offset {
                return Ok(Some(BatchLocation {
                    segment: index,
                    position,
                    header: Some(header),
                }));
            }
            position += header.size_in_bytes() as u64;
            expected = header.next_offset();
        }
        Ok(None)
    }

    /// Returns the header of the batch that contains `offset`, or of the next batch if compaction
    /// removed it. Returns `None` at the end of the log, and fails like [`PartitionLog::read`].
    pub fn header_at(&mut self, offset: Offset) -> Result<Option<BatchHeader>, LogError> {
        if offset < self.log_start || offset > self.log_end {
            return Err(self.out_of_range(offset));
        }
        let Some(location) = self.locate(offset)? else {
            return Ok(None);
        };
        match location.header {
            Some(header) => Ok(Some(header)),
            None => self.header_of(&location).map(Some),
        }
    }

    pub(crate) fn header_of(&self, location: &BatchLocation) -> Result<BatchHeader, LogError> {
        if let Some(header) = location.header {
            return Ok(header);
        }
        let Some(segment) = self.segments.get(location.segment) else {
            return Err(LogError::Inconsistent(
                "no segment contains the batch".into(),
            ));
        };
        let file = self.files.open(segment.base, FileKind::Log)?;
        let mut scan = HeaderScan::new(file, segment.size);
        scan.read_at(location.position, segment.base, segment.base)?
            .map_err(|invalid| self.corruption_error(location.segment, segment.base, &invalid))
    }
}

struct Cursor {
    segment: usize,
    position: u64,
    next_offset: Offset,
}

/// A byte range in a segment.
struct Span {
    start: u64,
    len: u64,
    reached_end: bool,
}

impl Span {
    fn empty_at(start: u64) -> Self {
        Self {
            start,
            len: 0,
            reached_end: true,
        }
    }
}
