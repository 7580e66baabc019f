//! The checksums that identify a segment, and their comparison with a file.
//!
//! The checksum of the first batch is usually enough. But a transaction has the same marker in all
//! its partitions, and compaction often leaves a marker or an empty batch at the start. The first
//! batch with data is then included too.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;
use std::sync::Arc;

use environment::{File, OpenMode};
use records::BatchHeader;
use types::Offset;

use crate::error::{IoContext as _, LogError};
use crate::files::LogFiles;
use crate::names::{FileKind, file_name};
use crate::scan::{BatchScan, HeaderScan};

const UNKNOWN: &str = "unknown";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fingerprint {
    pub(crate) first_crc: u32,
    pub(crate) first_data: FirstData,
}

/// The first batch with data in a segment that starts with another kind of batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FirstData {
    /// The segment was not indexed from its start to that batch, and must be read.
    Unknown,
    /// The segment starts with data, or has no intact data.
    Absent,
    /// No batch has had data so far.
    Awaited,
    At {
        position: u32,
        crc: u32,
    },
}

fn has_data(header: &BatchHeader) -> bool {
    !header.is_control() && header.record_count > 0
}

impl FirstData {
    /// Notes the batch that was appended at `position`.
    pub(crate) fn append(&mut self, position: u64, header: &BatchHeader) {
        *self = match (*self, u32::try_from(position), has_data(header)) {
            (Self::Unknown, Ok(0), false) => Self::Awaited,
            (Self::Unknown, Ok(0), true) => Self::Absent,
            (Self::Awaited, Ok(position), true) => Self::At {
                position,
                crc: header.crc,
            },
            _ => return,
        };
    }

    /// Forgets the batch unless it starts before `start`. Returns whether a known one is forgotten.
    pub(crate) fn forget_from(&mut self, start: u64) -> bool {
        let is_affected = self.starts_from(start);
        if is_affected || !self.is_known() {
            *self = Self::Unknown;
        }
        is_affected
    }

    /// Returns whether the batch is known, and is at `start` or later.
    pub(crate) fn starts_from(self, start: u64) -> bool {
        matches!(self, Self::At { position, .. } if u64::from(position) >= start)
    }

    pub(crate) fn is_known(self) -> bool {
        matches!(self, Self::At { .. })
    }
}

impl Fingerprint {
    /// Returns whether the file of the segment `base` has other intact batches (blocking).
    /// Corruption, which includes a misdirected write, is left to the repair.
    pub(crate) fn contradicts(self, files: &LogFiles, base: Offset) -> Result<bool, LogError> {
        let (file, len) = files.open_uncached(base)?;
        Ok(
            self.has_other_first_batch(&file, len, base)?
                || self.has_other_data(file, len, base)?,
        )
    }

    /// Returns whether a file has the identifying batch at any position (blocking).
    pub(crate) fn is_in_file(self, files: &LogFiles, base: Offset) -> Result<bool, LogError> {
        let crc = match self.first_data {
            FirstData::At { crc, .. } => crc,
            _ => self.first_crc,
        };
        let (file, len) = files.open_uncached(base)?;
        let (mut headers, mut position) = (HeaderScan::new(file, len), 0);
        while let Ok(header) = headers.read_at(position, base, base)? {
            if header.crc == crc {
                return Ok(true);
            }
            position += header.size_in_bytes() as u64;
        }
        Ok(false)
    }

    fn has_other_first_batch(
        self,
        file: &Arc<dyn File>,
        len: u64,
        base: Offset,
    ) -> Result<bool, LogError> {
        let mut headers = HeaderScan::new(Arc::clone(file), len);
        let first = headers.read_at(0, base, Offset::ZERO)?;
        let Some(first) = first.ok().filter(|it| it.crc != self.first_crc) else {
            return Ok(false);
        };
        let batch = BatchScan::new(Arc::clone(file), 0, len).next(base, Offset::ZERO)?;
        if !matches!(batch, Some(Ok(_))) {
            return Ok(false);
        }
        // A compacted or renamed segment also has another offset here, but all its batches are in
        // order. After a misdirected write, the offsets jump back to the segment's own.
        let (mut position, mut end) = (0, first.base_offset);
        while first.base_offset != base && position < len {
            match headers.read_at(position, base, end)? {
                Ok(header) if !(end..header.base_offset).contains(&base) => {
                    position += header.size_in_bytes() as u64;
                    end = header.next_offset();
                }
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Returns whether the first batch with data is gone, and the file has other data and is intact
    /// up to that place.
    fn has_other_data(self, file: Arc<dyn File>, len: u64, base: Offset) -> Result<bool, LogError> {
        let FirstData::At { position, crc } = self.first_data else {
            return Ok(false);
        };
        let known = u64::from(position);
        let mut headers = HeaderScan::new(Arc::clone(&file), len);
        if known < len && (headers.read_at(known, base, base)?).is_ok_and(|it| it.crc == crc) {
            return Ok(false);
        }
        let mut scan = BatchScan::new(file, 0, len);
        let (mut position, mut end, mut has_seen_data) = (0, base, false);
        while let Some(batch) = scan.next(base, end)? {
            let Ok(batch) = batch else { return Ok(false) };
            // One more batch shows whether a misdirected write has disturbed the order.
            if has_seen_data && position > known {
                break;
            }
            has_seen_data |= has_data(batch.header());
            position += batch.header().size_in_bytes() as u64;
            end = batch.header().next_offset();
        }
        Ok(has_seen_data)
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.first_data {
            FirstData::At { position, crc } => write!(f, "{} {position} {crc}", self.first_crc),
            FirstData::Unknown => write!(f, "{} {UNKNOWN}", self.first_crc),
            FirstData::Absent | FirstData::Awaited => self.first_crc.fmt(f),
        }
    }
}

impl FromStr for Fingerprint {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        let (first_crc, first_data) = match Vec::from_iter(text.split(' '))[..] {
            [first_crc, UNKNOWN] => (first_crc, FirstData::Unknown),
            [first_crc, position, crc] => {
                let (position, crc) = (position.parse()?, crc.parse()?);
                (first_crc, FirstData::At { position, crc })
            }
            _ => (text, FirstData::Absent),
        };
        Ok(Self {
            first_crc: first_crc.parse()?,
            first_data,
        })
    }
}

impl LogFiles {
    /// Returns the checksum of a segment's first batch, if that is intact (blocking).
    pub(crate) fn read_first_crc(&self, base: Offset) -> Option<u32> {
        let (file, len) = self.open_uncached(base).ok()?;
        let batch = BatchScan::new(file, 0, len).next(base, base).ok()??;
        Some(batch.ok()?.header().crc)
    }

    /// Searches a segment of `size` bytes for its first data (blocking).
    pub(crate) fn read_first_data(&self, base: Offset, size: u64) -> Result<FirstData, LogError> {
        let (file, len) = self.open_uncached(base)?;
        let mut headers = HeaderScan::new(Arc::clone(&file), len.min(size));
        let (mut found, mut position) = (FirstData::Unknown, 0);
        while let Ok(header) = headers.read_at(position, base, base)? {
            found.append(position, &header);
            let end = position + header.size_in_bytes() as u64;
            match found {
                FirstData::Awaited if end == size => return Ok(found),
                FirstData::Awaited => position = end,
                FirstData::At { .. } => {
                    let batch = BatchScan::new(file, position, end).next(base, base)?;
                    return Ok(batch
                        .and_then(Result::ok)
                        .map_or(FirstData::Absent, |_| found));
                }
                FirstData::Unknown | FirstData::Absent => break,
            }
        }
        Ok(FirstData::Absent)
    }

    /// Returns a segment's file and its length. A cached handle may refer to a replaced file.
    fn open_uncached(&self, base: Offset) -> Result<(Arc<dyn File>, u64), LogError> {
        let path = self.path(&file_name(base, FileKind::Log));
        let reading = || format!("reading {}", path.display());
        let file = self.disk().open(&path, OpenMode::Read).context(reading)?;
        let len = file.len().context(reading)?;
        Ok((file, len))
    }
}
