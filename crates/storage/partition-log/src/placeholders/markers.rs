//! Replaces the transaction markers of a range that gets placeholders.
//!
//! A transaction that was open before the range would otherwise join its producer's next one. It
//! gets a marker only if the log shows that it has ended in the range. Otherwise, if its producer
//! has written nothing since, the leader's check for hanging transactions ends it.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use log_state::{AbortedTransaction, ProducerView};
use records::{Batch, BatchHeader, EndTransactionMarker};
use types::{Offset, ProducerId};

use crate::corruption::CorruptRange;
use crate::error::{IoContext as _, LogError};
use crate::log::PartitionLog;
use crate::lost_markers::build_marker;
use crate::names::FileKind;
use crate::state::parse_marker;

/// How many corrupt bytes are searched for markers.
const SEARCH_BYTES_MAX: u64 = 4 << 20;
/// Distinguishes these markers from real ones, and from those of [imported
/// gaps](crate::lost_markers).
const COORDINATOR_EPOCH: i32 = -2;

/// If `batch` is a placeholder or one of these markers, returns the lost offsets that it shows.
#[must_use]
pub fn skipped_offsets(batch: &Batch) -> Option<Range<Offset>> {
    let header = batch.header();
    let marker = header.is_control().then(|| parse_marker(batch)).flatten();
    match marker.is_some_and(|it| it.coordinator_epoch == COORDINATOR_EPOCH) {
        true => Some(header.base_offset..header.next_offset()),
        false => header.lost_offsets(),
    }
}

impl PartitionLog {
    /// Returns markers for the transactions that have ended in `range`, at its first offsets.
    pub(super) fn build_lost_markers(
        &mut self,
        range: &CorruptRange,
    ) -> Result<Vec<Batch>, LogError> {
        let lost = &range.offsets;
        let open = self.transactions_open_at(lost.start)?;
        if open.is_empty() {
            return Ok(Vec::new());
        }
        let mut aborted = self.aborted_transactions_in(lost.start..self.log_end)?;
        aborted.extend(self.read_former_aborts()?);
        let mut outcomes = self.read_corrupt_markers(range)?;
        let is_cut = |it: &&AbortedTransaction| {
            it.first_offset < lost.start && lost.contains(&it.last_offset)
        };
        outcomes.extend(
            aborted
                .iter()
                .filter(is_cut)
                .map(|it| (it.producer_id, false)),
        );
        let (mut ended, mut unknown): (Vec<_>, Vec<_>) =
            (open.into_iter()).partition(|it| outcomes.contains_key(&it.producer_id));
        let next_batches = self.find_next_batches(&unknown, lost.end)?;
        unknown.sort_by_key(|it| {
            next_batches
                .get(&it.producer_id)
                .map_or(Offset::MAX, |it| it.base_offset)
        });
        for producer in unknown {
            let next = next_batches.get(&producer.producer_id);
            if self.has_ended_in(lost, &producer, next, &aborted)? {
                ended.push(producer);
            }
        }
        let epochs = self.epochs()?;
        let build = |(producer, offset): (&ProducerView, Offset)| {
            let marker = EndTransactionMarker {
                committed: outcomes.get(&producer.producer_id) != Some(&false),
                coordinator_epoch: COORDINATOR_EPOCH,
            };
            let epoch = epochs.epoch_for_offset(offset).unwrap_or_default();
            build_marker(producer, marker, offset, epoch)
        };
        // If there are too few offsets, the last of these markers were in later corrupt ranges.
        // They are written when those are skipped.
        let offsets = (lost.start.0..lost.end.0).map(Offset);
        ended.iter().zip(offsets).map(build).collect()
    }

    /// Returns whether each producer's first marker in the corrupt bytes is a commit. Most
    /// corruption leaves the producer ID and the marker's type intact.
    fn read_corrupt_markers(
        &self,
        range: &CorruptRange,
    ) -> Result<BTreeMap<ProducerId, bool>, LogError> {
        let file = self.files.open(range.segment, FileKind::Log)?;
        let reading = || format!("reading {}", self.path().display());
        let end = range.bytes.end.min(file.len().context(reading)?);
        let len = end.saturating_sub(range.bytes.start).min(SEARCH_BYTES_MAX);
        let mut bytes = vec![0; len as usize];
        (file.read_exact_at(&mut bytes, range.bytes.start)).context(reading)?;
        let mut outcomes = BTreeMap::new();
        for batch in Batch::split_lenient(bytes.into()).map_while(Result::ok) {
            if batch.header().is_control()
                && let Some(marker) = parse_marker(&batch)
            {
                (outcomes.entry(batch.header().producer_id)).or_insert(marker.committed);
            }
        }
        Ok(outcomes)
    }

    /// Returns the header of the first batch from `offset` on, for each producer that has one.
    fn find_next_batches(
        &mut self,
        producers: &[ProducerView],
        offset: Offset,
    ) -> Result<BTreeMap<ProducerId, BatchHeader>, LogError> {
        let mut found = BTreeMap::new();
        self.for_each_header(offset, self.log_end, |_, header| {
            let is_wanted = producers
                .iter()
                .any(|it| it.producer_id == header.producer_id);
            if is_wanted && header.base_offset >= offset {
                found.entry(header.producer_id).or_insert(*header);
            }
            Ok(match found.len() == producers.len() {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            })
        })?;
        Ok(found)
    }

    /// Returns whether the transaction of `producer` has ended in `lost`. `next` is its first batch
    /// after that. The producer state and the index can only prove an end, because a recovery may
    /// have rebuilt them without the marker.
    fn has_ended_in(
        &mut self,
        lost: &Range<Offset>,
        producer: &ProducerView,
        next: Option<&BatchHeader>,
        aborted: &[AbortedTransaction],
    ) -> Result<bool, LogError> {
        let id = producer.producer_id;
        let aborted = aborted.iter().filter(|it| it.producer_id == id);
        let aborts_in_later_range = |it: &AbortedTransaction| {
            it.first_offset < lost.start
                && it.last_offset >= lost.end
                && self.corrupt_range_at(it.last_offset).is_some()
        };
        if aborted.clone().any(aborts_in_later_range) {
            return Ok(false);
        }
        let open_since = (self.producers()?.get(id)).and_then(|it| it.transaction_first_offset);
        let Some(next) = next else {
            return Ok(open_since.is_none_or(|it| it >= lost.start));
        };
        // The transaction's own marker can have the next epoch.
        let last_epoch = i32::from(producer.producer_epoch.0) + i32::from(next.is_control());
        let mut starts = aborted.map(|it| it.first_offset).chain(open_since);
        Ok(i32::from(next.producer_epoch.0) > last_epoch
            || starts.any(|it| (lost.start..=next.base_offset).contains(&it)))
    }
}
