//! Replaces the transaction markers that were in the accepted offsets of an imported gap.
//!
//! Only the producer state still shows that such a transaction has ended. A recovery or a new
//! replica would find it open, and would join it with its producer's next one.
//!
//! The transaction index was lost with the segment, so `read_committed` consumers have been getting
//! the records since. A transaction that was open before the gap therefore gets a commit marker if
//! one copy of the log shows it as ended, and none as aborted. If its real commit marker follows,
//! the new one only splits it in two.
//!
//! The new markers extend the segment before the gap, and are removed if the lost segment returns.

use std::ops::Range;
use std::sync::Arc;

use log_state::{ProducerView, Producers};
use records::{Batch, EndTransactionMarker};
use types::{LeaderEpoch, Offset, ProducerId};

use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::scan::BatchScan;
use crate::segment_list::SegmentList;
use crate::state::parse_marker;

/// No coordinator writes this marker, because its epoch is never negative.
const REPLACEMENT: EndTransactionMarker = EndTransactionMarker {
    committed: true,
    coordinator_epoch: -1,
};

/// What the other copies of a log show of the transactions that began before a gap.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TransactionOutcomes {
    /// Whether they have all ended in at least one copy.
    pub have_ended: bool,
    /// The producers of those that are aborted in at least one copy.
    pub aborted: Vec<ProducerId>,
}

impl PartitionLog {
    /// Writes the markers into `offsets`, the start of a gap that ends at `gap_end` (blocking).
    /// Returns their number.
    ///
    /// Fails with [`LogError::Corrupt`] if an abort marker may be in a later corrupt range.
    pub(crate) fn replace_lost_markers(
        &mut self,
        offsets: &Range<Offset>,
        gap_end: Offset,
        others: &TransactionOutcomes,
    ) -> Result<usize, LogError> {
        let committed = self.find_committed(offsets.start..gap_end, others)?;
        let mut markers = Vec::new();
        for (producer, offset) in committed
            .iter()
            .zip((offsets.start.0..offsets.end.0).map(Offset))
        {
            let epoch = self.epochs()?.epoch_for_offset(offset);
            markers.push(commit_marker(producer, offset, epoch.unwrap_or_default())?);
        }
        if !markers.is_empty() {
            let repair = self.repair(offsets.start, &markers)?;
            (repair.file().sync_data())
                .context(|| format!("flushing {}", self.path().display()))?;
            if !self.finish_repair(&repair)? {
                let reason = "the markers that were just written cannot be read";
                return Err(LogError::InvalidBatch(reason.to_owned()));
            }
        }
        Ok(markers.len())
    }

    /// Returns the producers that need a commit marker in `gap`.
    fn find_committed(
        &mut self,
        gap: Range<Offset>,
        others: &TransactionOutcomes,
    ) -> Result<Vec<ProducerView>, LogError> {
        let is_open = |producers: &Producers, id| {
            let first = producers.get(id).and_then(|it| it.transaction_first_offset);
            first.is_some_and(|it| it < gap.start)
        };
        let before = self.retry_skipping_corruption(|it| it.producers_at(gap.start))?;
        let mut open = Vec::from_iter(before.iter().filter(|it| is_open(&before, it.producer_id)));
        if open.is_empty() {
            return Ok(open);
        }
        let mut aborted = self.aborted_transactions_in(gap.end..gap.end.next())?;
        aborted.retain(|it| it.first_offset < gap.start);
        let after = self.read_snapshot(gap.end)?.unwrap_or_default();
        let current = self.producers()?;
        open.retain(|&ProducerView { producer_id, .. }| {
            let lacks_marker = match is_open(current, producer_id) {
                true => others.have_ended,
                false => !is_open(&after, producer_id),
            };
            let is_aborted = aborted.iter().any(|it| it.producer_id == producer_id);
            lacks_marker && !is_aborted && !others.aborted.contains(&producer_id)
        });
        Ok(open)
    }

    /// Removes the new markers whose offsets a segment has that `list` lacks (blocking). The
    /// shortened segment then differs from the list, so recovery reads both.
    pub(crate) fn remove_superseded_markers(&mut self, list: &SegmentList) -> Result<(), LogError> {
        for index in 1..self.segments.len() {
            let (previous, returned) = (&self.segments[index - 1], &self.segments[index]);
            let (base, size) = (previous.base, previous.size);
            if returned.size == 0
                || !list.lacks_sealed_segment(returned.base)
                || list.size_of(base) != Some(size)
            {
                continue;
            }
            let kept = self.readable_batches_within(base, size, returned.base)?;
            let file = self.files.open(base, FileKind::Log)?;
            let mut scan = BatchScan::new(Arc::clone(&file), kept.bytes, size);
            let mut end = kept.bytes;
            while let Some(Ok(batch)) = scan.next(base, kept.end)?
                && is_replacement(&batch)
            {
                end += batch.bytes().len() as u64;
            }
            if kept.bytes < end && end == size {
                for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
                    self.files.remove(&file_name(base, kind))?;
                }
                let truncated = file.set_len(kept.bytes).and_then(|()| file.sync_data());
                truncated.context(|| format!("truncating {}", self.segment_name(index - 1)))?;
                let previous = &mut self.segments[index - 1];
                (previous.size, previous.needs_index_rebuild) = (kept.bytes, true);
            }
        }
        Ok(())
    }

    fn producers_at(&mut self, offset: Offset) -> Result<Producers, LogError> {
        let index = self.segment_index_for(offset).unwrap_or(0);
        let mut producers = self.producers_before_repair(index)?;
        self.replay_segment(index, offset, &mut producers)?;
        producers.on_log_start(self.log_start_offset());
        Ok(producers)
    }
}

pub(crate) fn is_replacement(batch: &Batch) -> bool {
    batch.header().is_control() && parse_marker(batch) == Some(REPLACEMENT)
}

fn commit_marker(
    producer: &ProducerView,
    offset: Offset,
    leader_epoch: LeaderEpoch,
) -> Result<Batch, LogError> {
    let (id, epoch) = (producer.producer_id, producer.producer_epoch);
    let batch =
        Batch::parse_first(&REPLACEMENT.to_batch(offset, producer.last_timestamp, id, epoch))
            .map_err(|error| LogError::InvalidBatch(error.to_string()))?;
    Ok(batch.with_header(batch.header_for_append(offset, leader_epoch)))
}
