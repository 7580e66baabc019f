//! Replaces the transaction markers that were in the accepted offsets of an imported gap.
//!
//! Only the producer snapshot after the gap still shows that such a transaction has ended. A
//! recovery or a new replica would find it open, and would join it with its producer's next one.
//!
//! The new marker is a commit, because the transaction index was lost with the segment, and
//! `read_committed` consumers have been getting the records since.

use std::ops::Range;

use log_state::ProducerView;
use records::{Batch, EndTransactionMarker};
use types::{LeaderEpoch, Offset, ProducerId};

use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;

impl PartitionLog {
    /// Writes a marker into `offsets` for each transaction that is open at their start and has
    /// ended by `gap_end`, unless its producer is in `aborted` (blocking). Returns their number.
    ///
    /// If the real commit marker is in the rest of the gap, the new one only splits a transaction.
    pub(crate) fn replace_lost_markers(
        &mut self,
        offsets: &Range<Offset>,
        gap_end: Offset,
        aborted: &[ProducerId],
    ) -> Result<usize, LogError> {
        let ended = self.retry_skipping_corruption(|it| it.ended_within(offsets.start..gap_end))?;
        let committed = ended.iter().filter(|it| !aborted.contains(&it.producer_id));
        let mut markers = Vec::new();
        for (producer, offset) in committed.zip((offsets.start.0..offsets.end.0).map(Offset)) {
            let epoch = self.epochs()?.epoch_for_offset(offset);
            markers.push(commit_marker(producer, offset, epoch.unwrap_or_default())?);
        }
        if !markers.is_empty() {
            let repair = self.repair(offsets.start, &markers)?;
            (repair.file().sync_data())
                .context(|| format!("flushing {}", self.path().display()))?;
            let is_finished = self.finish_repair(&repair)?;
            assert!(is_finished, "the log has changed while it was borrowed");
        }
        Ok(markers.len())
    }

    /// Returns the producers whose transactions are open at the start of `gap`, but not in the
    /// snapshot at its end. That lacks a producer that has expired.
    fn ended_within(&mut self, gap: Range<Offset>) -> Result<Vec<ProducerView>, LogError> {
        let (Some(index), Some(later)) = (
            self.segment_index_for(gap.start),
            self.read_snapshot(gap.end)?,
        ) else {
            return Ok(Vec::new());
        };
        let mut earlier = self.producers_before_repair(index)?;
        self.replay_segment(index, gap.start, &mut earlier)?;
        earlier.on_log_start(self.log_start_offset());
        let is_open = |it: &ProducerView| {
            (it.transaction_first_offset).is_some_and(|first| first < gap.start)
        };
        let has_ended =
            |it: &ProducerView| !later.get(it.producer_id).is_some_and(|it| is_open(&it));
        Ok(earlier.iter().filter(is_open).filter(has_ended).collect())
    }
}

fn commit_marker(
    producer: &ProducerView,
    offset: Offset,
    leader_epoch: LeaderEpoch,
) -> Result<Batch, LogError> {
    let marker = EndTransactionMarker {
        committed: true,
        coordinator_epoch: producer.coordinator_epoch.max(0),
    };
    let (id, epoch) = (producer.producer_id, producer.producer_epoch);
    let batch = Batch::parse_first(&marker.to_batch(offset, producer.last_timestamp, id, epoch))
        .map_err(|error| LogError::InvalidBatch(error.to_string()))?;
    Ok(batch.with_header(batch.header_for_append(offset, leader_epoch)))
}
