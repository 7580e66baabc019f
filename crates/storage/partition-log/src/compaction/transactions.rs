//! Which transactions are open while a cleaning passes over a log: records of aborted ones go, and a marker stays for as long as
//! its transaction has records.

use std::collections::{BTreeMap, BTreeSet};

use log_state::AbortedTransaction;
use records::{Batch, BatchHeader};
use types::ProducerId;

use crate::state::parse_marker;

#[derive(Debug)]
struct Aborted {
    transaction: AbortedTransaction,
    has_batches: bool,
}

/// What is known between two batches.
#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// Aborted ones that begin further on, the next one last.
    ahead: Vec<AbortedTransaction>,
    aborted: BTreeMap<ProducerId, Aborted>,
    committed: BTreeSet<ProducerId>,
    /// Aborted ones that still have batches, for the index of the new segment.
    kept: Vec<AbortedTransaction>,
}

impl Transactions {
    /// Begins before the first batch, with all aborted transactions whose marker will be passed.
    pub(super) fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.sort_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Self {
            ahead: aborted,
            ..Self::default()
        }
    }

    fn begin_up_to(&mut self, header: &BatchHeader) {
        let begins = |next: &AbortedTransaction| next.first_offset <= header.last_offset();
        while let Some(transaction) = self.ahead.pop_if(|next| begins(next)) {
            let begun = Aborted {
                transaction,
                has_batches: false,
            };
            self.aborted.entry(transaction.producer_id).or_insert(begun);
        }
    }

    /// Passes a batch of records; whether its transaction was aborted.
    pub(super) fn on_batch(&mut self, header: &BatchHeader) -> bool {
        self.begin_up_to(header);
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

    /// Passes a control batch; whether nothing is left of what it ends.
    pub(super) fn on_marker(&mut self, batch: &Batch) -> bool {
        let header = batch.header();
        self.begin_up_to(header);
        if header.record_count == 0 {
            return true;
        }
        match parse_marker(batch) {
            Some(marker) if marker.committed => !self.committed.remove(&header.producer_id),
            Some(_) => match self.aborted.remove(&header.producer_id) {
                Some(aborted) if aborted.has_batches => {
                    self.kept.push(aborted.transaction);
                    false
                }
                _ => true,
            },
            None => false,
        }
    }

    /// The aborted transactions since the last call that still have batches.
    pub(super) fn take_kept(&mut self) -> Vec<AbortedTransaction> {
        std::mem::take(&mut self.kept)
    }
}
