//! Replaces the transaction markers that were in the accepted offsets of an imported gap.
//!
//! Only the producer state still shows that such a transaction has ended. A recovery or a new
//! replica would find it open, and would join it with its producer's next one.
//!
//! The transaction index was lost with the segment, so `read_committed` consumers have been getting
//! the records since. A transaction that was open before the gap therefore gets a commit marker if
//! one replica shows it as ended, and none as aborted. If its real commit marker follows, the
//! new one only splits it in two.
//!
//! The new markers extend the segment before the gap, and are removed if the lost records return.

use std::ops::{ControlFlow, Range};

use log_state::{ProducerView, Producers};
use records::{Batch, EndTransactionMarker};
use types::{LeaderEpoch, Offset, ProducerId};

use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};
use crate::readable_batches::ReadableBatches;
use crate::scan::BatchScan;
use crate::segment_list::SegmentList;
use crate::state::parse_marker;

/// No coordinator writes this marker, because its epoch is never negative.
const REPLACEMENT: EndTransactionMarker = EndTransactionMarker {
    committed: true,
    coordinator_epoch: -1,
};

/// What the other replicas show of the transactions that began before a gap.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TransactionOutcomes {
    /// Whether at least one replica shows all of these transactions as ended.
    pub have_ended: bool,
    /// The producers whose transaction is aborted on at least one replica.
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
            markers.push(build_marker(
                producer,
                REPLACEMENT,
                offset,
                epoch.unwrap_or_default(),
            )?);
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
        let is_open = |producers: &Producers, id| is_open_before(producers, id, gap.start);
        let mut open = self.transactions_open_at(gap.start)?;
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

    /// Returns the producers that have an open transaction just before `offset`.
    pub(crate) fn transactions_open_at(
        &mut self,
        offset: Offset,
    ) -> Result<Vec<ProducerView>, LogError> {
        let mut before = self.retry_skipping_corruption(|it| it.read_producers(offset))?;
        before.on_log_start(self.log_start_offset());
        let open = (before.iter()).filter(|it| is_open_before(&before, it.producer_id, offset));
        Ok(open.collect())
    }

    /// Removes the new markers whose offsets are in a segment that `list` lacks (blocking). The
    /// shortened segment then differs from the list, so recovery reads both.
    pub(crate) fn remove_superseded_markers(&mut self, list: &SegmentList) -> Result<(), LogError> {
        for index in 1..self.segments.len() {
            let (previous, returned) = (&self.segments[index - 1], &self.segments[index]);
            let (base, size, returned_base) = (previous.base, previous.size, returned.base);
            if returned.size == 0
                || !list.lacks_sealed_segment(returned_base)
                || list.size_of(base) != Some(size)
            {
                continue;
            }
            let kept = self.readable_batches_within(base, size, returned_base)?;
            if kept.bytes < size && self.has_only_markers_from(index - 1, &kept)? {
                self.remove_markers(index - 1, kept.bytes)?;
            }
        }
        Ok(())
    }

    /// Returns the end offset and the size of a segment without the new markers at its end
    /// (blocking).
    pub(crate) fn end_before_markers(&mut self, index: usize) -> Result<(Offset, u64), LogError> {
        let (base, next) = (self.segment_base(index), self.segment_end(index));
        let (mut kept, mut position) = ((base, 0), 0);
        self.for_each_header(base, next, |batch, header| {
            position += header.size_in_bytes() as u64;
            if !header.is_control() || !is_replacement_marker(&batch()?) {
                kept = (header.next_offset(), position);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        match position == self.segments[index].size {
            true => Ok(kept),
            false => Err(LogError::Corrupt {
                offsets: kept.0..next,
                reason: "the end of their segment cannot be read".to_owned(),
            }),
        }
    }

    /// Returns whether the rest of a segment after `kept` consists of new markers.
    fn has_only_markers_from(
        &self,
        index: usize,
        kept: &ReadableBatches,
    ) -> Result<bool, LogError> {
        let (base, size) = (self.segments[index].base, self.segments[index].size);
        let mut scan = BatchScan::new(self.files.open(base, FileKind::Log)?, kept.bytes, size);
        let mut end = kept.bytes;
        while let Some(Ok(batch)) = scan.next(base, kept.end)?
            && is_replacement_marker(&batch)
        {
            end += batch.bytes().len() as u64;
        }
        Ok(end == size)
    }

    /// Truncates a sealed segment at `position`, where its new markers start (blocking).
    pub(crate) fn remove_markers(&mut self, index: usize, position: u64) -> Result<(), LogError> {
        let base = self.segment_base(index);
        if position == self.segments[index].size {
            return Ok(());
        }
        self.segments[index].needs_index_rebuild = true;
        self.move_slot.note_rewrite(base, position);
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex] {
            self.files.release(base, kind);
            self.files.remove(&file_name(base, kind))?;
        }
        let file = self.shorten_log_file(index, position)?;
        let segment = &mut self.segments[index];
        (segment.size, segment.last_batch) = (position, None);
        self.truncation_count += 1;
        self.replacement_count += 1;
        (file.sync_data()).context(|| format!("flushing {}", self.segment_name(index)))
    }
}

/// Returns whether a producer has an open transaction that began before `offset`.
fn is_open_before(producers: &Producers, id: ProducerId, offset: Offset) -> bool {
    let first = producers.get(id).and_then(|it| it.transaction_first_offset);
    first.is_some_and(|it| it < offset)
}

/// Returns whether `batch` is a commit marker that replaces a lost one.
#[must_use]
pub fn is_replacement_marker(batch: &Batch) -> bool {
    batch.header().is_control() && parse_marker(batch) == Some(REPLACEMENT)
}

pub(crate) fn build_marker(
    producer: &ProducerView,
    marker: EndTransactionMarker,
    offset: Offset,
    leader_epoch: LeaderEpoch,
) -> Result<Batch, LogError> {
    let (id, epoch) = (producer.producer_id, producer.producer_epoch);
    let batch = Batch::parse_first(&marker.to_batch(offset, producer.last_timestamp, id, epoch))
        .map_err(|error| LogError::InvalidBatch(error.to_string()))?;
    Ok(batch.with_header(batch.header_for_append(offset, leader_epoch)))
}
