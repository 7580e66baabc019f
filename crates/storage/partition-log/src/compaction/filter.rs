//! Filters one batch by Kafka's compaction rules for records, tombstones, markers and empty
//! batches.

use std::collections::BTreeMap;
use std::time::Duration;

use records::{Batch, BatchError, BatchHeader, RecordKey, RetainOptions, Retained};
use types::{Offset, ProducerEpoch, ProducerId, TimeRange, Timestamp};

use super::offset_map::OffsetMap;
use super::to_millis;
use super::transactions::TransactionTracker;
use crate::placeholders::skipped_offsets;

/// A producer's latest batch, which is retained to preserve its sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct LastBatch {
    /// `None` if the producer has written only markers in its epoch.
    pub(super) last_offset: Option<Offset>,
    pub(super) epoch: ProducerEpoch,
}

impl LastBatch {
    fn matches(&self, header: &BatchHeader) -> bool {
        match self.last_offset {
            Some(offset) => header.last_offset() == offset,
            None => header.is_control() && header.producer_epoch == self.epoch,
        }
    }
}

/// The filter settings that apply to a whole cleaning.
#[derive(Debug)]
pub(super) struct BatchFilter {
    pub(super) now: TimeRange,
    pub(super) delete_retention: Duration,
    /// Whether expired tombstones and markers are retained.
    pub(super) keeps_tombstones: bool,
    pub(super) inflated_bytes_max: u64,
    /// End offset of the cleaned range.
    pub(super) cleaned_end: Offset,
    /// The offsets at which a new leader epoch starts, in ascending order.
    pub(super) epoch_boundaries: Vec<Offset>,
}

/// The filter settings that apply to one group of segments.
#[derive(Debug)]
pub(super) struct GroupContext {
    /// Base offset of the segment after the group.
    pub(super) end: Offset,
    pub(super) producers: BTreeMap<ProducerId, LastBatch>,
    /// Whether to retain legacy tombstones, which have no delete horizon.
    pub(super) keeps_old_tombstones: bool,
}

#[derive(Debug)]
pub(super) struct FilterResult {
    /// The batch to write, or `None` if it is removed entirely.
    pub(super) batch: Option<Batch>,
    /// Number of records that were removed because they have no key.
    pub(super) keyless_records: u64,
    /// When the retained tombstones or marker expire.
    pub(super) delete_horizon: Option<Timestamp>,
}

impl BatchFilter {
    /// Filters a batch. Must be called for every batch, in offset order.
    pub(super) fn filter(
        &self,
        group: &GroupContext,
        map: &OffsetMap,
        transactions: &mut TransactionTracker,
        batch: &Batch,
    ) -> Result<FilterResult, BatchError> {
        let header = batch.header();
        let is_control = header.is_control();
        let is_discardable = match is_control {
            true => transactions.on_marker(batch),
            false => transactions.on_batch(header),
        };
        let horizon = header.delete_horizon();
        let has_expired =
            !self.keeps_tombstones && horizon.is_some_and(|it| it <= self.now.earliest);
        let removes_all = is_discardable && (!is_control || has_expired);
        let mut keyless_records = 0;
        let retention_ms = to_millis(self.delete_retention);
        let options = RetainOptions {
            inflated_bytes_max: self.inflated_bytes_max,
            delete_horizon: Timestamp(self.now.latest.0.saturating_add(retention_ms)),
            is_expiring: is_discardable && is_control,
        };
        let keeps_tombstones = match batch.is_old_format() {
            true => group.keeps_old_tombstones || self.keeps_tombstones,
            false => !has_expired,
        };
        let retained = match removes_all {
            _ if skipped_offsets(batch).is_some() => Retained::Whole,
            true => Retained::Nothing,
            false => batch.retain(&options, |record| {
                is_control
                    || should_retain_record(map, record, keeps_tombstones, &mut keyless_records)
            })?,
        };
        let batch = match retained {
            Retained::Whole => Some(batch.clone()),
            Retained::Rewritten(retained) => Some(retained),
            Retained::Nothing if self.must_retain_empty(group, header) => {
                Some(batch.without_records()?)
            }
            Retained::Nothing => None,
        };
        let pending = batch.as_ref().filter(|_| !has_expired);
        Ok(FilterResult {
            delete_horizon: pending.and_then(|batch| batch.header().delete_horizon()),
            batch,
            keyless_records,
        })
    }

    /// Returns whether an empty batch must be retained, because it carries producer state, marks an
    /// epoch boundary, or preserves the end offset of a segment or of the cleaned range.
    fn must_retain_empty(&self, group: &GroupContext, header: &BatchHeader) -> bool {
        let last = group.producers.get(&header.producer_id);
        let is_last = header.has_producer() && last.is_some_and(|last| last.matches(header));
        let end = header.next_offset();
        is_last || end == self.cleaned_end || end == group.end || self.is_at_epoch_boundary(header)
    }

    /// Returns whether a batch is the first or last of its leader epoch. Such batches are retained
    /// because a new replica derives epoch start offsets from them. If it derived too high an
    /// offset and became leader, its followers would keep uncommitted records.
    fn is_at_epoch_boundary(&self, header: &BatchHeader) -> bool {
        let is_boundary = |offset| self.epoch_boundaries.binary_search(&offset).is_ok();
        is_boundary(header.base_offset) || is_boundary(header.next_offset())
    }
}

fn should_retain_record(
    map: &OffsetMap,
    record: RecordKey<'_>,
    keeps_tombstones: bool,
    keyless_records: &mut u64,
) -> bool {
    if map
        .latest_offset()
        .is_none_or(|latest| record.offset > latest)
    {
        return true;
    }
    let Some(key) = record.key else {
        *keyless_records += 1;
        return false;
    };
    let is_newest = map.get(key).is_none_or(|newest| record.offset >= newest);
    is_newest && (record.has_value || keeps_tombstones)
}
