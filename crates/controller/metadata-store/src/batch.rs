//! Encodes metadata records as log batches, and decodes them.

use std::fmt;

use bytes::Bytes;
use metadata::Record;
use records::{Batch, BatchBuilder};
use types::{ControllerEpoch, LeaderEpoch, Offset, Timestamp};

use crate::CommittedBatch;

/// Maximum decompressed size of a batch. Highwater does not compress metadata batches, but other
/// writers may.
const DECOMPRESSED_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct BatchDecodeError(String);

/// Encodes `records` as one batch that starts at `base_offset`.
///
/// # Panics
/// Panics if `records` is empty or a record cannot be encoded.
#[must_use]
pub fn encode_batch(
    base_offset: Offset,
    epoch: ControllerEpoch,
    now: Timestamp,
    records: &[Record],
) -> Bytes {
    assert!(!records.is_empty(), "a batch has records");
    let mut builder = BatchBuilder::new(base_offset).leader_epoch(LeaderEpoch(epoch.0));
    for record in records {
        let value = match record.encode() {
            Ok(value) => value,
            Err(error) => panic!("a {} cannot be encoded: {error}", record.name()),
        };
        builder.append(now, None, Some(&value), &[]);
    }
    builder.build()
}

/// Decodes the records of a batch. A control batch yields no records.
///
/// Fails if the batch is corrupt or contains a record that this release does not support.
pub fn decode_batch(batch: &Batch) -> Result<CommittedBatch, BatchDecodeError> {
    let header = *batch.header();
    let base_offset = header.base_offset;
    let decode_error = |error: &dyn fmt::Display| {
        BatchDecodeError(format!(
            "the metadata batch at offset {base_offset} cannot be read: {error}"
        ))
    };
    let mut records = Vec::new();
    if !header.is_control() {
        for record in batch
            .records(DECOMPRESSED_BYTES_MAX)
            .map_err(|error| decode_error(&error))?
        {
            let record = record.map_err(|error| decode_error(&error))?;
            let value = record.value.unwrap_or_default();
            records.push(Record::decode(value).map_err(|error| decode_error(&error))?);
        }
    }
    Ok(CommittedBatch {
        base_offset,
        last_offset: header.last_offset(),
        epoch: ControllerEpoch(header.leader_epoch.0),
        written_at: header.max_timestamp,
        records,
    })
}
