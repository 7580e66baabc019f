//! Browses, searches, tails and produces records.
//!
//! The console runs inside a broker, so every buffer has a limit:
//!
//! | Buffer | Limit | Instances |
//! |---|---|---|
//! | Fetch response | 4.25 MiB | one per search, and one for all tails |
//! | Decompressed batch | 4 MiB, plus 4 bytes per record | as above |
//! | Codec state | one block or window | one per process |
//! | Matching records | 1 MiB per page, 128 KiB per poll | one per search or tail |
//! | Export | 5 MiB of records, then 8 MiB of JSON | one per search |
//! | Regular expression | 192 KiB | one per search or tail |
//!
//! A batch that does not fit is reported as skipped. Matches are copied out of their batch. The
//! caller limits the number of concurrent searches and tails.

mod cursor;
mod decode;
pub mod display;
mod export;
mod filter;
mod json;
mod produce;
mod query;
mod record;
mod scan;
mod search;
mod source;
mod span;
mod tail;
#[cfg(test)]
mod tests;

pub use export::export;
pub use produce::{ProduceSummary, RecordDraft};
pub use query::{MatchMode, RecordIsolation, RecordOrder, RecordQuery};
pub use record::{HeaderView, Payload, RecordView, decode_hex};
pub use scan::{INLINE_BYTES_MAX, ScanStop, SkippedBatch, UnavailablePartitions};
pub use search::{MERGED_PARTITIONS_MAX, RecordPage, ScannedRange, read_record, search};
pub use tail::{Tail, TailUpdate};
