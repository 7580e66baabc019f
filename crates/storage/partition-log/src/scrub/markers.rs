//! Compares the transaction markers of a scrubbed slice with the transaction index, which has no
//! checksum of its own.

use std::collections::BTreeMap;
use std::ops::Range;

use log_state::AbortedTransaction;
use records::Batch;
use types::{Offset, ProducerId};

use crate::error::LogError;
use crate::log::PartitionLog;
use crate::state::parse_marker;

/// The part of a transaction that lies within the slice.
#[derive(Clone, Copy, Debug, Default)]
struct TransactionSpan {
    /// The marker of the producer's previous transaction.
    previous_marker: Option<Offset>,
    first_record: Option<Offset>,
}

#[derive(Debug, Default)]
pub(super) struct SliceTransactions {
    open: BTreeMap<ProducerId, TransactionSpan>,
    /// Aborted transactions by the offset of their marker.
    aborted: BTreeMap<Offset, (ProducerId, TransactionSpan)>,
}

impl SliceTransactions {
    /// Records the next valid batch of the slice.
    pub(super) fn add(&mut self, batch: &Batch) {
        let header = batch.header();
        if !header.has_producer() || !header.is_transactional() {
            return;
        }
        let span = self.open.entry(header.producer_id).or_default();
        if !header.is_control() {
            span.first_record.get_or_insert(header.base_offset);
        } else if let Some(marker) = parse_marker(batch) {
            let offset = header.last_offset();
            if !marker.committed {
                self.aborted.insert(offset, (header.producer_id, *span));
            }
            *span = TransactionSpan {
                previous_marker: Some(offset),
                first_record: None,
            };
        }
    }

    /// Returns whether the index is consistent with the slice, which covers `offsets`.
    fn matches(&self, offsets: &Range<Offset>, entries: &[AbortedTransaction]) -> bool {
        let mut remaining = entries.iter();
        let are_entries_valid = remaining.all(|entry| {
            let marker = self.aborted.get(&entry.last_offset);
            !offsets.contains(&entry.last_offset)
                || marker.is_some_and(|(producer_id, span)| {
                    *producer_id == entry.producer_id
                        && span.previous_marker < Some(entry.first_offset)
                        && span.first_record.is_none_or(|it| entry.first_offset <= it)
                })
        });
        // A transaction that wrote nothing to this partition has a marker but no entry.
        let is_complete = self.aborted.iter().all(|(offset, (_, span))| {
            let entry = entries.binary_search_by_key(offset, |entry| entry.last_offset);
            entry.is_ok() || span.first_record.is_none()
        });
        are_entries_valid && is_complete
    }
}

impl PartitionLog {
    /// Rebuilds the transaction index of a segment if it contradicts the markers in `offsets`. A
    /// log with corrupt ranges is skipped: a replay would miss their markers.
    pub(super) fn verify_transaction_index(
        &mut self,
        segment: Offset,
        offsets: &Range<Offset>,
        markers: &SliceTransactions,
    ) -> Result<(), LogError> {
        let Some((index, _)) = self.segment_at(segment) else {
            return Ok(());
        };
        if !self.corrupt_ranges.is_empty() || index < self.first_live_segment() {
            return Ok(());
        }
        let entries = self.read_transaction_index(index)?;
        if entries.is_some_and(|entries| markers.matches(offsets, &entries)) {
            return Ok(());
        }
        self.rebuild_indexes(&[index])
    }
}
