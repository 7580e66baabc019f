//! Identifies the batches of aborted transactions in a Fetch response.
//!
//! A broker returns aborted records even to a `read_committed` consumer, together with the producer
//! ID and first offset of each aborted transaction that overlaps the response. All transactional
//! batches of that producer are aborted from that offset up to its next abort marker.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use protocol::messages::fetch::AbortedTransaction;
use records::{Batch, BatchError, ControlRecordType};

use super::DECOMPRESSED_BYTES_MAX;

/// The filter state for one partition of one response.
pub struct AbortedFilter {
    /// Aborted transactions that start after the batches seen so far, with the earliest last.
    upcoming: Vec<AbortedTransaction>,
    /// IDs of the producers whose current transaction is aborted.
    aborted_producers: BTreeSet<i64>,
}

impl AbortedFilter {
    pub fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_by_key(|transaction| Reverse(transaction.first_offset));
        Self {
            upcoming: aborted,
            aborted_producers: BTreeSet::new(),
        }
    }

    /// Returns whether the batch is aborted or a control batch. Must be called for every batch, in
    /// offset order.
    pub fn should_skip(&mut self, batch: &Batch) -> Result<bool, BatchError> {
        let header = batch.header();
        let has_started = |transaction: &mut AbortedTransaction| {
            transaction.first_offset <= header.last_offset().0
        };
        while let Some(transaction) = self.upcoming.pop_if(has_started) {
            self.aborted_producers.insert(transaction.producer_id);
        }
        let producer = header.producer_id.0;
        let is_aborted = header.is_transactional() && self.aborted_producers.contains(&producer);
        if is_aborted && header.is_control() && is_abort_marker(batch)? {
            self.aborted_producers.remove(&producer);
        }
        Ok(is_aborted || header.is_control())
    }
}

fn is_abort_marker(batch: &Batch) -> Result<bool, BatchError> {
    // Compaction can leave a control batch without records.
    let marker = batch.records(DECOMPRESSED_BYTES_MAX)?.next().transpose()?;
    let key = marker.and_then(|marker| marker.key);
    Ok(key.and_then(|key| ControlRecordType::from_key(&key)) == Some(ControlRecordType::Abort))
}
