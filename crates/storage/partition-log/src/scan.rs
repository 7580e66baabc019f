//! Walking through the batches of a segment file, whole or headers only, and finding the way again
//! after damage.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use environment::File;
use records::{BATCH_PREFIX, Batch, BatchError, BatchHeader, HEADER_LEN};
use types::Offset;

use crate::error::{Doing, LogError};

/// Bytes read at once when whole batches are looked at.
const CHUNK_BYTES: u64 = 1 << 20;
/// What a disk writes whole or not at all.
const SECTOR_BYTES: u64 = 512;
/// Bytes read at once when only headers are.
const HEADER_BLOCK_BYTES: u64 = 4096;

/// Why the bytes at a position are not the next batch.
#[derive(Debug)]
pub(crate) struct Bad {
    pub(crate) position: u64,
    pub(crate) why: String,
}

/// Whether `header` can follow a log that continues at `expected` in a segment that begins at
/// `base`.
pub(crate) fn check_order(
    header: &BatchHeader,
    base: Offset,
    expected: Offset,
) -> Result<(), String> {
    if header.base_offset < expected {
        Err(format!(
            "a batch begins at offset {}, but the next offset is {expected}",
            header.base_offset
        ))
    } else if header.last_offset_delta < 0 || header.record_count < 0 {
        Err("a batch has a negative number of records".into())
    } else if header.last_offset() - base > i64::from(i32::MAX) {
        Err(format!(
            "a batch ends at offset {}, too far from the base offset of its segment",
            header.last_offset()
        ))
    } else {
        Ok(())
    }
}

/// The first batch of `bytes`, with a good checksum and in order. Only so is a message of an old format distinguished from a damaged batch.
fn whole_batch(bytes: &Bytes, base: Offset, expected: Offset) -> Result<Batch, String> {
    let batch = Batch::stored(bytes).and_then(|batch| batch.verify_crc().map(|()| batch));
    let batch = batch.map_err(|error| error.to_string())?;
    check_order(batch.header(), base, expected)?;
    Ok(batch)
}

/// The size of a batch of any format, as its length field states it.
fn stated_size(bytes: &[u8]) -> u64 {
    let length = bytes.get(8..BATCH_PREFIX).and_then(|it| it.first_chunk());
    let length = length.map_or(0, |length| i32::from_be_bytes(*length));
    u64::try_from(length).unwrap_or(0) + BATCH_PREFIX as u64
}

/// Whole batches, each of which follows the one before it.
struct Run {
    bytes: Range<u64>,
    offsets: Range<Offset>,
    /// Whether they reach the end of what is looked at, or go on for longer than anything is written at once.
    goes_on: bool,
}

impl Run {
    fn len(&self) -> u64 {
        self.bytes.end - self.bytes.start
    }
}

/// Memory that is read into again once all batches of what was in it are gone. The system has to clear new memory first.
#[derive(Clone, Default)]
struct Buffer(Arc<Vec<u8>>);

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Buffer {
    /// At least `len` bytes that nobody else sees.
    fn own(&mut self, len: usize) -> &mut [u8] {
        let is_free = Arc::get_mut(&mut self.0).is_some_and(|bytes| bytes.len() >= len);
        if !is_free {
            self.0 = Arc::new(vec![0; len]);
        }
        let bytes = Arc::get_mut(&mut self.0).map(Vec::as_mut_slice);
        bytes
            .and_then(|bytes| bytes.get_mut(..len))
            .unwrap_or_default()
    }
}

/// Reads whole batches of a segment one after the other.
pub(crate) struct BatchScan {
    file: Arc<dyn File>,
    end: u64,
    position: u64,
    /// Bytes from `position` on.
    chunk: Bytes,
    buffer: Buffer,
    /// Whether there were messages of an old format: only then is one looked for behind damage.
    met_old_format: bool,
}

impl BatchScan {
    pub(crate) fn new(file: Arc<dyn File>, start: u64, end: u64) -> Self {
        Self {
            file,
            end,
            position: start,
            chunk: Bytes::new(),
            buffer: Buffer::default(),
            met_old_format: false,
        }
    }

    /// Returns an independent scan that starts at the current position.
    pub(crate) fn fork(&self) -> Self {
        Self::new(Arc::clone(&self.file), self.position, self.end)
    }

    /// The header of the next batch, if that is whole and valid.
    pub(crate) fn peek(
        &self,
        base: Offset,
        expected: Offset,
    ) -> Result<Option<BatchHeader>, LogError> {
        Ok(match self.fork().next(base, expected)? {
            Some(Ok(batch)) => Some(*batch.header()),
            _ => None,
        })
    }

    /// Goes on elsewhere.
    pub(crate) fn seek(&mut self, position: u64) {
        self.position = position;
        self.chunk = Bytes::new();
    }

    /// Whether the bytes at the current position, which are no batch, may be what a crash left of one that was written behind
    /// the end of the log: of each sector the new bytes, which begin with that batch, or the old ones, which were none.
    pub(crate) fn may_be_torn_at(&self, expected: Offset) -> Result<bool, LogError> {
        let wanted = expected.0.to_be_bytes();
        let mut position = self.position;
        // Where its first bytes are in two sectors, either may be old.
        while let Some(wanted) = usize::try_from(position - self.position)
            .ok()
            .and_then(|from| wanted.get(from..))
            && position < self.end
            && !wanted.is_empty()
        {
            let sector_end = (position / SECTOR_BYTES + 1) * SECTOR_BYTES;
            let len = sector_end.min(self.end) - position;
            let mut there = vec![0; usize::try_from(len).unwrap_or(0)];
            self.file
                .read_exact_at(&mut there, position)
                .doing(|| "reading a segment".into())?;
            let is_new = there.iter().zip(wanted).all(|(there, new)| there == new);
            if !is_new && there.iter().any(|byte| *byte != 0) {
                return Ok(false);
            }
            position += len;
        }
        Ok(true)
    }

    fn fill(&mut self, needed: u64) -> Result<(), LogError> {
        let remaining = self.end.saturating_sub(self.position);
        let len = usize::try_from(remaining.min(needed.max(CHUNK_BYTES))).unwrap_or(0);
        self.chunk = Bytes::new();
        self.file
            .read_exact_at(self.buffer.own(len), self.position)
            .doing(|| "reading a segment".into())?;
        self.chunk = Bytes::from_owner(self.buffer.clone()).slice(..len);
        Ok(())
    }

    /// The next batch with its position, checksum verified; none at the end; or why there is none.
    pub(crate) fn next(
        &mut self,
        base: Offset,
        expected: Offset,
    ) -> Result<Option<Result<Batch, Bad>>, LogError> {
        if self.position >= self.end {
            return Ok(None);
        }
        if self.chunk.len() < HEADER_LEN {
            self.fill(0)?;
        }
        let bad = |position, why| Ok(Some(Err(Bad { position, why })));
        let size = match BatchHeader::parse(&self.chunk) {
            Ok(header) => {
                if let Err(why) = check_order(&header, base, expected) {
                    return bad(self.position, why);
                }
                header.size_in_bytes() as u64
            }
            Err(BatchError::UnsupportedMagic(0 | 1)) => stated_size(&self.chunk),
            Err(error) => return bad(self.position, error.to_string()),
        };
        if size > self.end - self.position {
            let there = self.end - self.position;
            return bad(
                self.position,
                format!("the file ends after {there} of the {size} bytes of a batch"),
            );
        }
        if size > self.chunk.len() as u64 {
            self.fill(size)?;
        }
        let checked = whole_batch(&self.chunk, base, expected);
        match checked {
            Ok(batch) => {
                self.position += size;
                self.chunk = self.chunk.slice(batch.bytes().len()..);
                self.met_old_format |= batch.is_old_format();
                Ok(Some(Ok(batch)))
            }
            Err(why) => bad(self.position, why),
        }
    }

    /// The position of the next whole and valid batch after damage at the current position, if
    /// there is one.
    ///
    /// What was written to another place may be found in this one: batches that are whole, and contradict those behind them.
    /// Of two runs of batches that contradict each other the one that goes on to the end is in its place, or else the longer
    /// one.
    pub(crate) fn find_next_valid(
        &mut self,
        base: Offset,
        expected: Offset,
    ) -> Result<Option<u64>, LogError> {
        let damaged = self.position;
        // What is damaged had an offset at least: a batch that begins there is not in its place.
        let least = expected.next();
        let Some(mut found) = self.next_run(base, least)? else {
            return Ok(None);
        };
        while !found.goes_on {
            self.seek(found.bytes.end);
            let Some(next) = self.next_run(base, least)? else {
                break;
            };
            let is_longer = next.goes_on || next.len() > found.len();
            if next.offsets.start >= found.offsets.end || !is_longer {
                break;
            }
            found = next;
        }
        self.seek(damaged);
        Ok(Some(found.bytes.start))
    }

    /// Where batches are that begin at `offset`, behind bad bytes at the current position. Those held an offset at least, so
    /// whatever ends at `offset` before them is not in its place, if these are: they go on to the end, or with `found`, which
    /// is what comes next if they are not.
    pub(crate) fn find_from(
        &mut self,
        offset: Offset,
        base: Offset,
        found: Option<u64>,
    ) -> Result<Option<u64>, LogError> {
        let bad = self.position;
        let mut place = None;
        while let Some(run) = self.next_run(base, offset)? {
            if run.offsets.start == offset {
                let is_in_place = run.goes_on || found.is_none_or(|at| run.bytes.contains(&at));
                place = is_in_place.then_some(run.bytes.start);
                break;
            }
            self.seek(run.bytes.end);
        }
        self.seek(bad);
        Ok(place)
    }

    /// Whether batches of some offsets that were passed already are at or behind bad bytes at the current position,
    /// before `end` if there is one.
    pub(crate) fn goes_back(
        &mut self,
        base: Offset,
        passed: Range<Offset>,
        end: Option<u64>,
    ) -> Result<bool, LogError> {
        let here = self.peek(base, passed.start)?;
        if here.is_some_and(|here| passed.contains(&here.base_offset)) {
            return Ok(true);
        }
        let bad = self.position;
        let run = self.next_run(base, passed.start)?;
        self.seek(bad);
        let is_before = |run: &Run| end.is_none_or(|end| run.bytes.start < end);
        Ok(run.is_some_and(|run| passed.contains(&run.offsets.start) && is_before(&run)))
    }

    /// The next batches behind bad bytes at the current position, as far as each follows the one before it, from `least` on.
    fn next_run(&mut self, base: Offset, least: Offset) -> Result<Option<Run>, LogError> {
        let Some(start) = self.next_whole(base, least)? else {
            return Ok(None);
        };
        self.seek(start);
        let mut offsets = least..least;
        while self.position - start < CHUNK_BYTES {
            let Some(Ok(batch)) = self.next(base, offsets.end)? else {
                break;
            };
            if offsets.start == offsets.end {
                offsets.start = batch.header().base_offset;
            }
            offsets.end = batch.header().next_offset();
        }
        let bytes = start..self.position;
        Ok(Some(Run {
            goes_on: bytes.end >= self.end || bytes.end - start >= CHUNK_BYTES,
            bytes,
            offsets,
        }))
    }

    /// The position of the next whole batch behind bad bytes at the current position.
    ///
    /// The length that the damaged batch states is tried first: inside its records anything may be
    /// stored, even a batch.
    fn next_whole(&mut self, base: Offset, expected: Offset) -> Result<Option<u64>, LogError> {
        let damaged = self.position;
        if let Some(next) = self.stated_end(base, expected)? {
            return Ok(Some(next));
        }
        let mut start = damaged + 1;
        while start + HEADER_LEN as u64 <= self.end {
            let len = CHUNK_BYTES.min(self.end - start);
            let mut chunk = vec![0; usize::try_from(len).unwrap_or(0)];
            self.file
                .read_exact_at(&mut chunk, start)
                .doing(|| "reading a segment".into())?;
            let last = chunk.len() - HEADER_LEN;
            for at in 0..=last {
                let candidate = chunk.get(at..).unwrap_or_default();
                if self.may_be_batch(candidate, base, expected)
                    && self.is_valid_at(start + at as u64, base, expected)?
                {
                    return Ok(Some(start + at as u64));
                }
            }
            start += last as u64 + 1;
        }
        self.seek(damaged);
        Ok(None)
    }

    /// Whether a batch may begin with these bytes, as far as its header tells.
    fn may_be_batch(&self, bytes: &[u8], base: Offset, expected: Offset) -> bool {
        match bytes.get(16) {
            Some(2) => BatchHeader::parse(bytes)
                .is_ok_and(|header| check_order(&header, base, expected).is_ok()),
            Some(0 | 1) if self.met_old_format => {
                let offset = bytes.first_chunk().map(|it| i64::from_be_bytes(*it));
                offset.is_some_and(|offset| {
                    offset >= expected.0 && offset - base.0 <= i64::from(i32::MAX)
                })
            }
            _ => false,
        }
    }

    fn stated_end(&mut self, base: Offset, expected: Offset) -> Result<Option<u64>, LogError> {
        let damaged = self.position;
        let mut prefix = [0; BATCH_PREFIX];
        if self.end - damaged < BATCH_PREFIX as u64 {
            return Ok(None);
        }
        self.file
            .read_exact_at(&mut prefix, damaged)
            .doing(|| "reading a segment".into())?;
        let length = prefix
            .last_chunk()
            .map_or(0, |bytes| i32::from_be_bytes(*bytes));
        let Ok(length) = u64::try_from(length) else {
            return Ok(None);
        };
        let next = damaged + BATCH_PREFIX as u64 + length;
        let valid = length > 0 && next < self.end && self.is_valid_at(next, base, expected)?;
        self.seek(damaged);
        Ok(valid.then_some(next))
    }

    fn is_valid_at(
        &mut self,
        position: u64,
        base: Offset,
        expected: Offset,
    ) -> Result<bool, LogError> {
        self.seek(position);
        let found = matches!(self.next(base, expected), Ok(Some(Ok(_))));
        self.seek(position);
        Ok(found)
    }
}

/// Reads headers of a segment, a few of them with one read where batches are small.
pub(crate) struct HeaderScan {
    file: Arc<dyn File>,
    end: u64,
    block: Vec<u8>,
    block_start: u64,
}

impl HeaderScan {
    pub(crate) fn new(file: Arc<dyn File>, end: u64) -> Self {
        Self {
            file,
            end,
            block: Vec::new(),
            block_start: 0,
        }
    }

    /// The header at `position`, which must be where a batch of at most the remaining bytes begins. A message of an old format is
    /// read as a whole.
    pub(crate) fn at(
        &mut self,
        position: u64,
        base: Offset,
        expected: Offset,
    ) -> Result<Result<BatchHeader, Bad>, LogError> {
        let bad = |why| Ok(Err(Bad { position, why }));
        let remaining = self.end.saturating_sub(position);
        let wanted = usize::try_from(remaining.min(HEADER_LEN as u64)).unwrap_or(0);
        let in_block = position
            .checked_sub(self.block_start)
            .and_then(|at| usize::try_from(at).ok());
        let cached = in_block.and_then(|at| self.block.get(at..)?.get(..wanted));
        let parsed = match cached {
            Some(bytes) => BatchHeader::parse(bytes),
            None => {
                let len = HEADER_BLOCK_BYTES.min(remaining);
                self.block.resize(usize::try_from(len).unwrap_or(0), 0);
                self.block_start = position;
                self.file
                    .read_exact_at(&mut self.block, position)
                    .doing(|| "reading a segment".into())?;
                BatchHeader::parse(&self.block)
            }
        };
        match parsed {
            Err(BatchError::UnsupportedMagic(0 | 1)) => self.old_at(position, base, expected),
            Err(_) if wanted < HEADER_LEN => {
                bad("the file ends within the header of a batch".into())
            }
            Err(error) => bad(error.to_string()),
            Ok(header) if header.size_in_bytes() as u64 > remaining => {
                bad("a batch says that it is longer than its file".into())
            }
            Ok(header) => match check_order(&header, base, expected) {
                Ok(()) => Ok(Ok(header)),
                Err(why) => bad(why),
            },
        }
    }

    /// What the header of a batch would say of a message of an old format, which begins in the block.
    fn old_at(
        &self,
        position: u64,
        base: Offset,
        expected: Offset,
    ) -> Result<Result<BatchHeader, Bad>, LogError> {
        let bad = |why| Ok(Err(Bad { position, why }));
        let start = usize::try_from(position - self.block_start).unwrap_or(usize::MAX);
        let there = self.block.get(start..).unwrap_or_default();
        let size = stated_size(there);
        if size > self.end - position {
            return bad("a batch says that it is longer than its file".into());
        }
        let len = usize::try_from(size).unwrap_or(0);
        let message: Bytes = match there.get(..len) {
            Some(message) => Bytes::copy_from_slice(message),
            None => {
                let mut message = vec![0; len];
                self.file
                    .read_exact_at(&mut message, position)
                    .doing(|| "reading a segment".into())?;
                message.into()
            }
        };
        match whole_batch(&message, base, expected) {
            Ok(batch) => Ok(Ok(*batch.header())),
            Err(why) => bad(why),
        }
    }
}
