//! Checks the structure of a record while skipping its key, value and headers.
//!
//! The fast path handles a well-formed record that lies entirely in the source's window. Anything
//! else takes the slow path, which reads byte by byte and produces the error message.

use crate::error::BatchError;
use crate::source::Source;
use crate::varint::unzigzag;

/// The fields of a record that validation needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct RecordSummary {
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i32,
    pub(crate) has_key: bool,
    /// Size of the record, excluding its length prefix.
    pub(crate) bytes: u32,
}

const TRUNCATED_REASON: &str = "it is truncated";
const BAD_VARINT: &str = "a variable-length integer is longer than its type";

/// Consumes the next record. `index` is its position in the batch, for error messages.
#[inline(always)]
pub(crate) fn walk_record<S: Source>(
    source: &mut S,
    index: i32,
) -> Result<RecordSummary, BatchError> {
    match walk_record_fast(source.window()?) {
        Some((summary, len)) => {
            source.skip(len)?;
            Ok(summary)
        }
        None => walk_record_slow(source, index),
    }
}

/// The fast path. Returns the record at the start of `window` and its total size, or `None` if it
/// is incomplete or malformed.
#[inline(always)]
fn walk_record_fast(window: &[u8]) -> Option<(RecordSummary, usize)> {
    let mut at = 0;
    let length = usize::try_from(window_varint(window, &mut at)?).ok()?;
    let end = at.checked_add(length)?;
    let record = window.get(..end)?;
    at += 1;
    let timestamp_delta = window_varint(record, &mut at)?;
    let offset_delta = i32::try_from(window_varint(record, &mut at)?).ok()?;
    let has_key = skip_in_window(record, &mut at)?;
    skip_in_window(record, &mut at)?;
    for _ in 0..u32::try_from(window_varint(record, &mut at)?).ok()? {
        skip_in_window(record, &mut at)?.then_some(())?;
        skip_in_window(record, &mut at)?;
    }
    (at == end).then_some((
        RecordSummary {
            timestamp_delta,
            offset_delta,
            has_key,
            bytes: u32::try_from(length).ok()?,
        },
        end,
    ))
}

/// Reads a varint of up to nine bytes. Ten-byte varints are rare and take the slow path.
#[inline(always)]
fn window_varint(bytes: &[u8], at: &mut usize) -> Option<i64> {
    let first = *bytes.get(*at)?;
    *at += 1;
    let mut bits = u64::from(first & 0x7f);
    let mut shift = 7;
    let mut more = first & 0x80 != 0;
    while more {
        let byte = *bytes.get(*at)?;
        *at += 1;
        bits |= u64::from(byte & 0x7f) << shift;
        shift += 7;
        more = byte & 0x80 != 0;
        if more && shift > 56 {
            return None;
        }
    }
    Some(unzigzag(bits))
}

/// Skips a length-prefixed field. Returns false if it is null.
#[inline(always)]
fn skip_in_window(bytes: &[u8], at: &mut usize) -> Option<bool> {
    let length = i32::try_from(window_varint(bytes, at)?).ok()?;
    let Ok(length) = usize::try_from(length) else {
        return Some(false);
    };
    *at = at.checked_add(length).filter(|end| *end <= bytes.len())?;
    Some(true)
}

/// The slow path of [`walk_record`].
#[cold]
fn walk_record_slow<S: Source>(source: &mut S, index: i32) -> Result<RecordSummary, BatchError> {
    let malformed = |reason| BatchError::BadRecord { index, reason };
    let length = read_varint(source, index)?;
    if length < 0 {
        return Err(malformed("its length is negative"));
    }
    let start = source.position();
    source.byte()?.ok_or_else(|| malformed(TRUNCATED_REASON))?;
    let timestamp_delta = read_varlong(source, index)?;
    let offset_delta = read_varint(source, index)?;
    let has_key = skip_nullable(source, index)?;
    skip_nullable(source, index)?;
    let headers = read_varint(source, index)?;
    if headers < 0 {
        return Err(malformed("its number of headers is negative"));
    }
    for _ in 0..headers {
        if !skip_nullable(source, index)? {
            return Err(malformed("the length of a header's key is negative"));
        }
        skip_nullable(source, index)?;
    }
    if source.position() - start != u64::from(length.unsigned_abs()) {
        return Err(malformed(
            "its fields take more or fewer bytes than its length says",
        ));
    }
    Ok(RecordSummary {
        timestamp_delta,
        offset_delta,
        has_key,
        bytes: length.unsigned_abs(),
    })
}

/// Skips a length-prefixed field. Returns false if the field is null. As in Kafka, any negative
/// length means null.
#[inline]
fn skip_nullable<S: Source>(source: &mut S, index: i32) -> Result<bool, BatchError> {
    let Ok(length) = usize::try_from(read_varint(source, index)?) else {
        return Ok(false);
    };
    if source.skip(length)? {
        Ok(true)
    } else {
        Err(BatchError::BadRecord {
            index,
            reason: TRUNCATED_REASON,
        })
    }
}

#[inline]
fn read_varint<S: Source>(source: &mut S, index: i32) -> Result<i32, BatchError> {
    let bits = read_uvarint(source, index, 5)?;
    let bits = u32::try_from(bits).map_err(|_| BatchError::BadRecord {
        index,
        reason: BAD_VARINT,
    })?;
    // A 32-bit zigzag value always fits.
    Ok(i32::try_from(unzigzag(u64::from(bits))).unwrap_or(i32::MIN))
}

#[inline]
fn read_varlong<S: Source>(source: &mut S, index: i32) -> Result<i64, BatchError> {
    Ok(unzigzag(read_uvarint(source, index, 10)?))
}

#[inline]
fn read_uvarint<S: Source>(source: &mut S, index: i32, bytes_max: u32) -> Result<u64, BatchError> {
    let mut bits = 0_u64;
    for byte_index in 0..bytes_max {
        let Some(byte) = source.byte()? else {
            return Err(BatchError::BadRecord {
                index,
                reason: TRUNCATED_REASON,
            });
        };
        bits |= u64::from(byte & 0x7f) << (7 * byte_index);
        if byte & 0x80 == 0 {
            return Ok(bits);
        }
    }
    Err(BatchError::BadRecord {
        index,
        reason: BAD_VARINT,
    })
}
