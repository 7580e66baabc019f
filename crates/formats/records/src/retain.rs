//! A batch with some of its records: what compaction leaves of it.
//!
//! Offsets, leader epoch and producer fields stay as they are: replicas, readers and producers find their place by them.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use types::Timestamp;

use crate::batch::Batch;
use crate::builder::BatchBuilder;
use crate::error::BatchError;
use crate::header::{BatchHeader, COMPRESSION_MASK, DELETE_HORIZON, HEADER_LEN, TimestampType};
use crate::varint::{len_of, put_varlong, unzigzag};

/// What compaction looks at in a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordKey<'a> {
    /// Where the record is in the log.
    pub offset: types::Offset,
    /// Its key.
    pub key: Option<&'a [u8]>,
    /// Whether it has a value. One without is a tombstone: it deletes its key.
    pub has_value: bool,
}

/// How records are kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetainTerms {
    /// What the records may inflate to.
    pub inflated_bytes_max: u64,
    /// The delete horizon that a batch gets when it keeps a tombstone and has none yet (KIP-534).
    pub delete_horizon: Timestamp,
    /// Whether it gets one without a tombstone, too: the marker of a transaction that has no records any more.
    pub is_expiring: bool,
}

/// What is left of a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Retained {
    /// All of it, unchanged.
    Whole,
    /// This: fewer records, or a delete horizon, or the records of an old format in the present one.
    Rewritten(Batch),
    /// No record.
    Nothing,
}

const MALFORMED: &str = "its fields do not fit into its length";

/// Where a record and its parts are among the records of its batch.
struct Located<'a> {
    /// All of it, with its length.
    bytes: Range<usize>,
    /// What follows the timestamp delta.
    rest: Range<usize>,
    attributes: u8,
    timestamp_delta: i64,
    key: RecordKey<'a>,
}

fn varint(bytes: &[u8], at: &mut usize) -> Option<i64> {
    let mut bits = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.get(*at)?;
        *at += 1;
        bits |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(unzigzag(bits));
        }
    }
    None
}

/// The bytes behind a length; none where that is negative, which stands for null.
fn nullable<'a>(bytes: &'a [u8], at: &mut usize) -> Option<Option<&'a [u8]>> {
    let Ok(len) = usize::try_from(varint(bytes, at)?) else {
        return Some(None);
    };
    let end = at.checked_add(len)?;
    let field = bytes.get(*at..end)?;
    *at = end;
    Some(Some(field))
}

fn locate<'a>(records: &'a [u8], start: usize, header: &BatchHeader) -> Option<Located<'a>> {
    let mut at = start;
    let length = usize::try_from(varint(records, &mut at)?).ok()?;
    let end = at.checked_add(length)?;
    let record = records.get(..end)?;
    let attributes = *record.get(at)?;
    at += 1;
    let timestamp_delta = varint(record, &mut at)?;
    let rest = at..end;
    let offset_delta = varint(record, &mut at)?;
    let key = nullable(record, &mut at)?;
    let value = nullable(record, &mut at)?;
    Some(Located {
        bytes: start..end,
        rest,
        attributes,
        timestamp_delta,
        key: RecordKey {
            offset: header.base_offset + offset_delta,
            key,
            has_value: value.is_some(),
        },
    })
}

/// Calls `visit` for the records of a batch until it says to stop.
fn walk<'a>(
    header: &BatchHeader,
    records: &'a [u8],
    mut visit: impl FnMut(Located<'a>) -> ControlFlow<()>,
) -> Result<(), BatchError> {
    let mut at = 0;
    for index in 0..header.record_count {
        let Some(record) = locate(records, at, header) else {
            return Err(BatchError::BadRecord {
                index,
                reason: MALFORMED,
            });
        };
        at = record.bytes.end;
        if visit(record).is_break() {
            return Ok(());
        }
    }
    match at == records.len() {
        true => Ok(()),
        false => Err(BatchError::RecordsDoNotFill {
            reason: "bytes follow the last record",
        }),
    }
}

/// The records that are kept.
#[derive(Default)]
struct Kept {
    /// Their bytes; neighbours are one range.
    ranges: Vec<Range<usize>>,
    count: i32,
    max_timestamp: Option<Timestamp>,
    has_tombstone: bool,
}

impl Kept {
    fn add(&mut self, record: &Located<'_>, timestamp: Timestamp) {
        match self.ranges.last_mut() {
            Some(last) if last.end == record.bytes.start => last.end = record.bytes.end,
            _ => self.ranges.push(record.bytes.clone()),
        }
        self.count += 1;
        self.max_timestamp = self.max_timestamp.max(Some(timestamp));
        self.has_tombstone |= !record.key.has_value;
    }

    /// The kept records one after the other behind free space for a header.
    fn copy(&self, records: &[u8]) -> Vec<u8> {
        let len: usize = self.ranges.iter().map(Range::len).sum();
        let mut out = Vec::with_capacity(HEADER_LEN + len);
        out.resize(HEADER_LEN, 0);
        for range in &self.ranges {
            out.extend_from_slice(records.get(range.clone()).unwrap_or_default());
        }
        out
    }
}

fn timestamp_of(header: &BatchHeader, delta: i64) -> Timestamp {
    match header.timestamp_type() {
        TimestampType::CreateTime => Timestamp(header.base_timestamp.0.wrapping_add(delta)),
        TimestampType::LogAppendTime => header.max_timestamp,
    }
}

impl Batch {
    /// Calls `visit` with what compaction looks at in each record, until it says to stop.
    ///
    /// # Errors
    /// The records do not inflate, or to more than `inflated_bytes_max`, or are malformed.
    pub fn for_each_key(
        &self,
        inflated_bytes_max: u64,
        mut visit: impl FnMut(RecordKey<'_>) -> ControlFlow<()>,
    ) -> Result<(), BatchError> {
        if self.is_old_format() {
            for record in self.records(inflated_bytes_max)? {
                let record = record?;
                let key = RecordKey {
                    offset: record.offset,
                    key: record.key.as_deref(),
                    has_value: record.value.is_some(),
                };
                if visit(key).is_break() {
                    break;
                }
            }
            return Ok(());
        }
        let records = self.inflated(inflated_bytes_max)?;
        walk(self.header(), &records, |record| visit(record.key))
    }

    /// The batch with the records that `keep` wants. A batch of an old format is written in the present one.
    ///
    /// # Errors
    /// As [`Batch::for_each_key`].
    pub fn retain(
        &self,
        terms: &RetainTerms,
        keep: impl FnMut(RecordKey<'_>) -> bool,
    ) -> Result<Retained, BatchError> {
        match self.is_old_format() {
            true => self.retain_old(terms, keep),
            false => self.retain_present(terms, keep),
        }
    }

    fn retain_present(
        &self,
        terms: &RetainTerms,
        mut keep: impl FnMut(RecordKey<'_>) -> bool,
    ) -> Result<Retained, BatchError> {
        let header = self.header();
        let records = self.inflated(terms.inflated_bytes_max)?;
        let mut kept = Kept::default();
        walk(header, &records, |record| {
            if keep(record.key) {
                kept.add(&record, timestamp_of(header, record.timestamp_delta));
            }
            ControlFlow::Continue(())
        })?;
        let gets_horizon =
            header.delete_horizon().is_none() && (kept.has_tombstone || terms.is_expiring);
        if kept.count == 0 {
            return Ok(Retained::Nothing);
        }
        if kept.count == header.record_count && !gets_horizon {
            return Ok(Retained::Whole);
        }
        let mut left = *header;
        left.record_count = kept.count;
        left.max_timestamp = kept.max_timestamp.unwrap_or(header.max_timestamp);
        let mut bytes = kept.copy(&records);
        if gets_horizon {
            bytes = with_base_timestamp(&left, &bytes, terms.delete_horizon)?;
            left.base_timestamp = terms.delete_horizon;
            left.attributes |= DELETE_HORIZON;
        }
        let codec = header.compression()?;
        if header.is_compressed() {
            let small = codec.deflate(bytes.get(HEADER_LEN..).unwrap_or_default());
            bytes.truncate(HEADER_LEN);
            bytes.extend_from_slice(&small);
        }
        Self::sealed(left, bytes).map(Retained::Rewritten)
    }

    /// The batch without records: its offsets and what it says of its producer.
    ///
    /// # Errors
    /// None for a batch that was read; the format has space for a header.
    pub fn emptied(&self) -> Result<Self, BatchError> {
        let mut header = *self.header();
        header.attributes &= !(COMPRESSION_MASK | DELETE_HORIZON);
        header.base_timestamp = header.max_timestamp;
        header.record_count = 0;
        Self::sealed(header, vec![0; HEADER_LEN])
    }

    fn inflated(&self, bytes_max: u64) -> Result<Bytes, BatchError> {
        let codec = self.header().compression()?;
        codec.inflate(&self.body(), bytes_max)
    }

    fn retain_old(
        &self,
        terms: &RetainTerms,
        mut keep: impl FnMut(RecordKey<'_>) -> bool,
    ) -> Result<Retained, BatchError> {
        let header = self.header();
        let mut builder: Option<BatchBuilder> = None;
        for record in self.records(terms.inflated_bytes_max)? {
            let record = record?;
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            let asked = RecordKey {
                offset: record.offset,
                key,
                has_value: value.is_some(),
            };
            if !keep(asked) {
                continue;
            }
            let begun = || {
                let new = BatchBuilder::new(record.offset).timestamp_type(header.timestamp_type());
                header.compression().map(|codec| new.compression(codec))
            };
            let mut batch = match builder.take() {
                Some(batch) => batch,
                None => begun()?,
            };
            batch.append_at(record.offset, record.timestamp, key, value, &[]);
            builder = Some(batch);
        }
        let Some(builder) = builder else {
            return Ok(Retained::Nothing);
        };
        let converted = Self::first(&builder.build())?;
        Ok(match converted.retain_present(terms, |_| true)? {
            Retained::Whole => Retained::Rewritten(converted),
            other => other,
        })
    }
}

/// The same records, uncompressed, with their times counted from another moment.
fn with_base_timestamp(
    header: &BatchHeader,
    batch: &[u8],
    base: Timestamp,
) -> Result<Vec<u8>, BatchError> {
    let records = batch.get(HEADER_LEN..).unwrap_or_default();
    let mut out = Vec::with_capacity(batch.len() + 8);
    out.resize(HEADER_LEN, 0);
    walk(header, records, |record| {
        let timestamp = timestamp_of(header, record.timestamp_delta);
        let delta = timestamp.0.wrapping_sub(base.0);
        let length = 1 + len_of(delta) + record.rest.len();
        put_varlong(&mut out, i64::try_from(length).unwrap_or(i64::MAX));
        out.push(record.attributes);
        put_varlong(&mut out, delta);
        out.extend_from_slice(records.get(record.rest).unwrap_or_default());
        ControlFlow::Continue(())
    })?;
    Ok(out)
}
