//! Explains a gap between the end of a segment and the next segment's base offset.

use types::Offset;

use super::ScanEnd;
use crate::corruption::CorruptRange;
use crate::directory::Restart;
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::recovery::Recovery;

impl PartitionLog {
    /// Handles a gap after the segment at `index`, which was just scanned. Unless compaction or a
    /// list explains it, the segment has lost its tail. The log is truncated there if a machine
    /// crash can have caused that; otherwise the gap is recorded as corrupt. After a crash of
    /// Kafka, the gap is [compared with the other replicas](crate::imported_gaps) instead.
    pub(super) fn check_segment_gap(
        &mut self,
        index: usize,
        restart: Restart,
        listing: &DirectoryListing,
        recovery: &mut Recovery,
    ) -> ScanEnd {
        let Some([segment, next]) = self.segments.get(index..index + 2) else {
            return ScanEnd::Complete;
        };
        let (gap, listed) = (self.log_end..next.base, &listing.listed);
        let is_suspect =
            listed.suspect.contains(&segment.base) && !listed.restored.contains(&segment.base);
        let was_flushed = gap.start < self.recovery_point;
        // Every flush and cleaning updates or removes the list. The recovery point may come from a
        // backup.
        let has_crashed = restart.is_warm() || restart == Restart::Unclean;
        let is_replaced =
            is_suspect && (was_flushed || !has_crashed || listed.shortened.contains(&segment.base));
        if gap.is_empty() || self.is_skipped(&gap) || self.is_cleaned_to(gap.end) && !is_replaced {
            return ScanEnd::Complete;
        }
        // Kafka leaves gaps when it compacts or copies a log, and an earlier release does not. The
        // directory's marker says nothing about a log without a recovery point, which this run or
        // an interrupted one may have put back.
        let is_imported = self.may_have_imported_gaps(listing);
        let has_release_crashed =
            self.files.environment.is_imported && self.recovery_point > Offset::ZERO;
        if is_imported && restart == Restart::Unclean && !has_release_crashed {
            recovery.crash_gaps.push(gap.start);
            return ScanEnd::Complete;
        }
        let may_be_unflushed = !was_flushed && gap.start >= self.end_of_complete_writes(restart);
        if may_be_unflushed && !listed.confirmed.contains(&segment.base) {
            recovery.truncated_at.get_or_insert(gap.start);
            return ScanEnd::Truncated;
        }
        if gap.end <= self.log_start {
            return ScanEnd::Complete;
        }
        let gap = gap.start.max(self.log_start)..gap.end;
        if is_suspect {
            recovery.missing_offsets = Some(gap.clone());
        }
        if is_suspect || !restart.is_warm() && !self.may_have_gaps() && !is_imported {
            self.corrupt_ranges.push(CorruptRange {
                offsets: gap,
                segment: segment.base,
                bytes: segment.size..segment.size,
            });
        }
        ScanEnd::Complete
    }
}
