//! Iterates over the records of a batch.

use bytes::Bytes;
use types::{Offset, Timestamp};

use crate::error::BatchError;
use crate::header::{BatchHeader, TimestampType};
use crate::old_format::OldRecords;
use crate::source::{SliceSource, Source};
use crate::varint::unzigzag;
use crate::walk::walk_record;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordHeader {
    /// UTF-8 by convention, but not validated.
    pub key: Bytes,
    pub value: Option<Bytes>,
}

/// A record whose fields are slices of its batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    pub offset: Offset,
    pub timestamp: Timestamp,
    pub key: Option<Bytes>,
    /// `None` is a tombstone in a compacted topic.
    pub value: Option<Bytes>,
    pub headers: Vec<RecordHeader>,
}

/// An iterator over the records of a batch. It ends after the first error.
#[derive(Clone, Debug)]
pub struct RecordIter {
    header: BatchHeader,
    rest: Bytes,
    index: i32,
    /// Set for a v0 or v1 message, in which case the other fields are unused.
    old_format_records: Option<OldRecords>,
}

impl RecordIter {
    pub(crate) fn new(header: BatchHeader, records: Bytes) -> Self {
        Self {
            header,
            rest: records,
            index: 0,
            old_format_records: None,
        }
    }

    pub(crate) fn from_old_format(header: BatchHeader, records: OldRecords) -> Self {
        Self {
            old_format_records: Some(records),
            ..Self::new(header, Bytes::new())
        }
    }

    fn read(&mut self) -> Result<Record, BatchError> {
        let mut source = SliceSource::new(&self.rest);
        let summary = walk_record(&mut source, self.index)?;
        let len = usize::try_from(source.position()).unwrap_or(usize::MAX);
        // `walk_record` has checked that every field is within bounds.
        let mut fields = FieldReader {
            rest: self.rest.split_to(len),
        };
        fields.varlong();
        let _attributes = fields.take(1);
        fields.varlong();
        fields.varlong();
        let key = fields.read_nullable();
        let value = fields.read_nullable();
        let count = usize::try_from(fields.varlong()).unwrap_or(0);
        let headers = (0..count)
            .map(|_| RecordHeader {
                key: fields.read_nullable().unwrap_or_default(),
                value: fields.read_nullable(),
            })
            .collect();
        let timestamp = match self.header.timestamp_type() {
            TimestampType::CreateTime => Timestamp(
                self.header
                    .base_timestamp
                    .0
                    .wrapping_add(summary.timestamp_delta),
            ),
            TimestampType::LogAppendTime => self.header.max_timestamp,
        };
        let offset = self.header.base_offset + i64::from(summary.offset_delta);
        Ok(Record {
            offset,
            timestamp,
            key,
            value,
            headers,
        })
    }
}

/// Reads the fields of a record that has already been validated.
struct FieldReader {
    rest: Bytes,
}

impl FieldReader {
    fn take(&mut self, len: usize) -> Bytes {
        self.rest.split_to(len.min(self.rest.len()))
    }

    fn varlong(&mut self) -> i64 {
        let mut bits = 0_u64;
        let mut len = 0;
        for byte in self.rest.iter().take(10) {
            bits |= u64::from(byte & 0x7f) << (7 * len);
            len += 1;
            if byte & 0x80 == 0 {
                break;
            }
        }
        let _ = self.take(len);
        unzigzag(bits)
    }

    fn read_nullable(&mut self) -> Option<Bytes> {
        let len = usize::try_from(self.varlong()).ok()?;
        Some(self.take(len))
    }
}

impl Iterator for RecordIter {
    type Item = Result<Record, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(old) = &mut self.old_format_records {
            return old.next();
        }
        let done = self.index >= self.header.record_count;
        let record = match (done, self.rest.is_empty()) {
            (true, true) => return None,
            (true, false) => Err(BatchError::RecordCountMismatch {
                reason: "bytes follow the last record",
            }),
            (false, true) => Err(BatchError::RecordCountMismatch {
                reason: "fewer records than the header says",
            }),
            (false, false) => self.read(),
        };
        self.index += 1;
        if record.is_err() {
            self.rest = Bytes::new();
            self.index = i32::MAX;
        }
        Some(record)
    }
}
