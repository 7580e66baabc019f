//! Tracks open transactions during a cleaning pass. Records of aborted transactions are removed,
//! and a marker is retained while its transaction still has batches.

use std::collections::{BTreeMap, BTreeSet};

use log_state::AbortedTransaction;
use records::{Batch, BatchHeader};
use types::{Offset, ProducerId};

use crate::state::parse_marker;

#[derive(Debug)]
struct OpenAbortedTransaction {
    transaction: AbortedTransaction,
    has_batches: bool,
}

/// The transactions that are open at the cleaner's position, like Kafka's
/// `CleanedTransactionMetadata`.
#[derive(Debug, Default)]
pub(super) struct TransactionTracker {
    /// Aborted transactions that have not started yet, in descending order of first offset.
    upcoming_aborted: Vec<AbortedTransaction>,
    aborted: BTreeMap<ProducerId, OpenAbortedTransaction>,
    committed: BTreeSet<ProducerId>,
    /// Aborted transactions that still have batches, for the new segment's transaction index.
    retained_aborted: Vec<AbortedTransaction>,
    /// Offsets of the abort markers that the transaction indexes lack.
    pub(super) unindexed_aborts: Vec<Offset>,
}

impl TransactionTracker {
    /// Creates a tracker from all aborted transactions in the range to be read.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Self {
            upcoming_aborted: aborted,
            ..Self::default()
        }
    }

    fn open_aborted_up_to(&mut self, header: &BatchHeader) {
        let has_started = |next: &AbortedTransaction| next.first_offset <= header.last_offset();
        while let Some(transaction) = self.upcoming_aborted.pop_if(|next| has_started(next)) {
            let opened = OpenAbortedTransaction {
                transaction,
                has_batches: false,
            };
            self.aborted
                .entry(transaction.producer_id)
                .or_insert(opened);
        }
    }

    /// Processes a data batch, and returns whether its transaction was aborted.
    pub(super) fn on_batch(&mut self, header: &BatchHeader) -> bool {
        self.open_aborted_up_to(header);
        if !header.is_transactional() {
            return false;
        }
        match self.aborted.get_mut(&header.producer_id) {
            Some(aborted) => {
                aborted.has_batches = true;
                true
            }
            None => {
                self.committed.insert(header.producer_id);
                false
            }
        }
    }

    /// Processes a control batch, and returns whether it can be discarded because its transaction
    /// has no batches left.
    pub(super) fn on_marker(&mut self, batch: &Batch) -> bool {
        let header = batch.header();
        self.open_aborted_up_to(header);
        if header.record_count == 0 {
            return true;
        }
        let marker = parse_marker(batch);
        if marker.is_some_and(|it| !it.committed) && self.committed.remove(&header.producer_id) {
            self.unindexed_aborts.push(header.last_offset());
        }
        match marker {
            Some(marker) if marker.committed => !self.committed.remove(&header.producer_id),
            Some(_) => match self.aborted.remove(&header.producer_id) {
                Some(aborted) if aborted.has_batches => {
                    self.retained_aborted.push(aborted.transaction);
                    false
                }
                _ => true,
            },
            None => false,
        }
    }

    /// Returns whether a transaction that counts as committed has not reached its marker.
    pub(super) fn awaits_commit_marker(&self) -> bool {
        !self.committed.is_empty()
    }

    /// Returns the aborted transactions that ended since the last call and still have batches.
    pub(super) fn take_retained_aborted(&mut self) -> Vec<AbortedTransaction> {
        std::mem::take(&mut self.retained_aborted)
    }
}
