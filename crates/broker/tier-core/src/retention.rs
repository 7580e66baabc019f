//! Decides where a tiered log starts, and which of its remote segments are obsolete.

use std::time::Duration;

use remote_format::{SegmentMetadata, SegmentState};
use types::{Offset, Timestamp, Uuid};

use crate::catalogue::RemoteLog;
use crate::lineage::{Lineage, Slice};

/// How far a record timestamp may be ahead of its copy. Beyond that, retention counts from the
/// copy.
const FUTURE_TOLERANCE_MS: i64 = 24 * 3600 * 1000;

/// The retention of both tiers together. `None` stands for no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TotalRetention {
    pub time: Option<Duration>,
    pub bytes: Option<u64>,
    pub now: Timestamp,
}

impl RemoteLog {
    fn has_expired(&self, segment: &SegmentMetadata, retention: TotalRetention) -> bool {
        let copied_at = self
            .segment(segment.id)
            .map_or(retention.now, |it| it.changed_at);
        // The time of the copy may come from a clock that was behind.
        let latest = copied_at.max(retention.now);
        let plausible = 0..=latest.0.saturating_add(FUTURE_TOLERANCE_MS);
        let newest = match plausible.contains(&segment.max_timestamp.0) {
            true => segment.max_timestamp,
            false => copied_at,
        };
        let age = u128::try_from(retention.now.0.saturating_sub(newest.0)).unwrap_or(0);
        retention.time.is_some_and(|limit| age > limit.as_millis())
    }

    /// Returns the log start offset after skipping the records that an earlier leader, or this one
    /// before a crash, has deleted. Offsets that are merely missing are never skipped.
    #[must_use]
    pub fn start_after_deletions(&self, lineage: &Lineage) -> Offset {
        let first = self.slices(lineage.log_start, lineage).next();
        let readable = first.map_or(lineage.local_start, |it| it.offsets.start);
        let deletions = self.deleted_below.iter();
        let ends = deletions.map(|(epoch, end)| lineage.end_of(*epoch).min(*end));
        let deleted_end = ends.max().unwrap_or_default();
        let start = readable.min(lineage.local_start).min(deleted_end);
        start.max(lineage.log_start)
    }

    /// Returns the log start offset after retention. Each record counts once, however many copies
    /// it has: `local_bytes` is the size from the local start offset on.
    #[must_use]
    pub fn retained_start(
        &self,
        lineage: &Lineage,
        local_bytes: u64,
        retention: TotalRetention,
    ) -> Offset {
        let mut start = self.start_after_deletions(lineage);
        let slices: Vec<Slice> = self.slices(start, lineage).collect();
        let remote_only = |slice: &Slice| slice.bytes_below(lineage.local_start);
        let mut total = local_bytes + slices.iter().map(remote_only).sum::<u64>();
        for slice in &slices {
            // The size of local records without a copy is unknown here, so the log's own retention
            // must remove them first. A crash can bring them back after their copies were deleted.
            if slice.offsets.start > start.max(lineage.local_start) {
                total = 0;
            }
            total = total.saturating_sub(slice.bytes_below(Offset::MAX));
            let is_excess = retention.bytes.is_some_and(|limit| total >= limit);
            if !is_excess && !self.has_expired(&slice.segment, retention) {
                break;
            }
            start = slice.offsets.end;
        }
        start
    }

    /// Returns the segments whose deletion the leader should start, oldest first. The leader must
    /// have no copy in progress.
    #[must_use]
    pub fn obsolete_segments(&self, lineage: &Lineage, retention: TotalRetention) -> Vec<Uuid> {
        let is_obsolete = |segment: &SegmentMetadata, state| match state {
            SegmentState::DeleteStarted | SegmentState::DeleteFinished => false,
            _ if segment.end_offset < lineage.log_start => true,
            // Another unclean election may bring back the records of a different lineage.
            _ if lineage.common_end(segment).is_none() && self.has_expired(segment, retention) => {
                true
            }
            // Its writer may still finish it, and replicas may then delete their own segments. It
            // is safe to delete only once another copy has all of its records.
            SegmentState::CopyStarted => {
                let from = segment.start_offset.max(lineage.log_start);
                self.copied_end(from, lineage) > segment.end_offset
            }
            SegmentState::CopyFinished => false,
        };
        let obsolete = self
            .segments()
            .filter(|it| is_obsolete(&it.metadata, it.state));
        obsolete.map(|it| it.metadata.id).collect()
    }

    /// Returns a segment that contains deleted records, if the catalogue does not know the log
    /// start offset yet. Repeating its state reports the offset, so that a restore omits those
    /// records.
    #[must_use]
    pub fn partly_deleted_segment(&self, lineage: &Lineage) -> Option<Uuid> {
        let start = Some(lineage.log_start).filter(|it| *it > self.reported_start)?;
        let segment = self.finished_at(start).find(|it| it.start_offset < start)?;
        Some(segment.id)
    }

    /// Returns the segments whose deletion has not started.
    #[must_use]
    pub fn live_segments(&self) -> Vec<Uuid> {
        let live = self
            .segments()
            .filter(|it| it.state != SegmentState::DeleteStarted);
        live.map(|it| it.metadata.id).collect()
    }
}
