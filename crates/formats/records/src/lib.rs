//! Parses, validates, builds and compresses record batches (message format v2).
//!
//! A [`Batch`] is a slice of the buffer it was received in. Records are copied only when a
//! compressed batch must be inspected, and decompression always has an output limit. This crate
//! does not use wire error codes: [`BatchError::kind`] classifies an error, and the caller maps
//! that to a code.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod batch;
mod builder;
mod compression;
mod control;
mod error;
mod header;
mod lz4;
mod old_format;
mod placeholder;
mod recompress;
mod record;
mod retain;
mod snappy;
mod source;
mod validate;
mod varint;
mod walk;

pub use batch::{Batch, Batches};
pub use builder::BatchBuilder;
pub use compression::Compression;
pub use control::{ControlRecordType, EndTransactionMarker};
pub use error::{BatchError, BatchErrorKind, RejectedRecord, RejectionReason};
pub use header::{
    BATCH_PREFIX, BatchHeader, HEADER_LEN, NO_SEQUENCE, TimestampType, increment_sequence,
};
pub use record::{Record, RecordHeader, RecordIter};
pub use retain::{RecordKey, RetainOptions, Retained};
pub use validate::{AppendLimits, Validated, Validation};
