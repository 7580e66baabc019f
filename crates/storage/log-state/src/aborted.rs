//! The transaction index (`.txnindex`), which lists the aborted transactions that `read_committed`
//! consumers must skip.

use types::{Offset, ProducerId};

use crate::snapshot::{FieldReader, StateFileError};

pub const ABORTED_TRANSACTION_LEN: usize = 34;

const VERSION: i16 = 0;

/// An entry of the transaction index. Entries are sorted by `last_offset`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AbortedTransaction {
    pub producer_id: ProducerId,
    /// Offset of the transaction's first record.
    pub first_offset: Offset,
    /// Offset of the abort marker.
    pub last_offset: Offset,
    /// Last stable offset at the time of the abort. No later entry starts below it.
    pub last_stable_offset: Offset,
}

impl AbortedTransaction {
    /// Encodes the entry in Kafka's format.
    #[must_use]
    pub fn encode(&self) -> [u8; ABORTED_TRANSACTION_LEN] {
        let mut out = [0; ABORTED_TRANSACTION_LEN];
        out[..2].copy_from_slice(&VERSION.to_be_bytes());
        out[2..10].copy_from_slice(&self.producer_id.0.to_be_bytes());
        out[10..18].copy_from_slice(&self.first_offset.0.to_be_bytes());
        out[18..26].copy_from_slice(&self.last_offset.0.to_be_bytes());
        out[26..].copy_from_slice(&self.last_stable_offset.0.to_be_bytes());
        out
    }

    /// Decodes an entry. Fails if its version is unknown.
    pub fn decode(bytes: &[u8; ABORTED_TRANSACTION_LEN]) -> Result<Self, StateFileError> {
        let mut fields = FieldReader(bytes);
        match fields.i16() {
            VERSION => Ok(Self {
                producer_id: ProducerId(fields.i64()),
                first_offset: Offset(fields.i64()),
                last_offset: Offset(fields.i64()),
                last_stable_offset: Offset(fields.i64()),
            }),
            other => Err(StateFileError::UnknownVersion(other)),
        }
    }
}

/// Decodes a whole index. Returns `None` if it is malformed: it has a partial entry, an entry of
/// another version, or offsets that are out of order.
#[must_use]
pub fn decode_transaction_index(content: &[u8]) -> Option<Vec<AbortedTransaction>> {
    let chunks = content.chunks(ABORTED_TRANSACTION_LEN);
    let entries = chunks.map(|chunk| {
        let entry = AbortedTransaction::decode(chunk.first_chunk()?).ok()?;
        (entry.first_offset < entry.last_offset).then_some(entry)
    });
    let entries: Vec<_> = entries.collect::<Option<_>>()?;
    let is_ascending = entries.is_sorted_by(|one, next| one.last_offset < next.last_offset);
    is_ascending.then_some(entries)
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AbortedSearchResult {
    /// Aborted transactions that overlap the offset range.
    pub transactions: Vec<AbortedTransaction>,
    /// Whether the search can stop without reading the indexes of later segments.
    pub is_complete: bool,
}

/// Returns the aborted transactions that overlap `fetch_offset..end_offset`.
pub fn search_aborted(
    entries: impl IntoIterator<Item = AbortedTransaction>,
    fetch_offset: Offset,
    end_offset: Offset,
) -> AbortedSearchResult {
    let mut search = AbortedSearchResult::default();
    for entry in entries {
        if entry.last_offset >= fetch_offset && entry.first_offset < end_offset {
            search.transactions.push(entry);
        }
        if entry.last_stable_offset >= end_offset {
            search.is_complete = true;
            break;
        }
    }
    search
}
