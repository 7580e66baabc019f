//! Retention by time and by size.

use std::time::Duration;

use types::{Now, Offset};

use crate::cluster_clock::ClusterClock;
use crate::deletion::DeletionCause;
use crate::error::LogError;
use crate::log::{PartitionLog, RetentionOutcome};
use crate::segment::FUTURE_TIMESTAMP_TOLERANCE_MS;

/// Maximum number of segments that one pass deletes by time, which limits the harm of a wrong
/// clock.
pub(crate) const EXPIRED_SEGMENTS_PER_PASS_MAX: usize = 256;

impl PartitionLog {
    /// Deletes the segments that exceed `retention.ms` or `retention.bytes` and are entirely below
    /// the high watermark. Their files are removed after `file.delete.delay.ms`. Does nothing while
    /// the log is being cleaned; call it again afterwards.
    ///
    /// # Panics
    /// If the offsets of the log are inconsistent.
    pub fn enforce_retention(
        &mut self,
        high_watermark: Offset,
        now: Now,
    ) -> Result<RetentionOutcome, LogError> {
        let mut outcome = RetentionOutcome::default();
        if self.segments.is_empty() || self.is_being_cleaned() {
            return Ok(outcome);
        }
        if self.is_tiered() {
            return self.advance_start_by_retention(high_watermark, now);
        }
        // The start offset must follow the dropped segments even if a later one causes an error.
        let dropped = self
            .drop_expired_segments(high_watermark, now, &mut outcome)
            .and_then(|()| self.enforce_retention_bytes(high_watermark, now, &mut outcome));
        if outcome.dropped_segments > 0 {
            let first = self
                .segments
                .first()
                .map_or(self.log_end, |segment| segment.base);
            assert!(
                first <= high_watermark,
                "retention dropped uncommitted records"
            );
            self.log_start = self.log_start.max(first);
            self.on_log_start_advanced()?;
        }
        dropped.map(|()| outcome)
    }

    fn drop_expired_segments(
        &mut self,
        high_watermark: Offset,
        now: Now,
        outcome: &mut RetentionOutcome,
    ) -> Result<(), LogError> {
        let Some(retention) = self.config.retention_ms else {
            return Ok(());
        };
        let limit = i64::try_from(retention.as_millis()).unwrap_or(i64::MAX);
        while outcome.dropped_segments < EXPIRED_SEGMENTS_PER_PASS_MAX
            && self.is_first_segment_committed(high_watermark)
        {
            let age = self.segment_age_ms(0, now)?;
            if age <= limit {
                break;
            }
            let cause = DeletionCause::RetentionTime {
                limit: retention,
                age: Duration::from_millis(age.unsigned_abs()),
            };
            self.drop_oldest_segment(cause, now, outcome)?;
        }
        Ok(())
    }

    /// Returns the clock by which the records of this log expire.
    #[must_use]
    pub fn clock(&self) -> &ClusterClock {
        self.files.environment.clock()
    }

    /// Returns the age of a segment's largest timestamp, as in Kafka. If that timestamp is missing
    /// or far in the future, returns the monotonic time since the last append. A missing segment is
    /// taken to be as old as the next one.
    pub(crate) fn segment_age_ms(&mut self, mut index: usize, now: Now) -> Result<i64, LogError> {
        while index + 1 < self.segments.len() && self.is_segment_missing(index) {
            index += 1;
        }
        let largest = self.max_timestamp_in(index)?.timestamp;
        let Some(appended) = self.segments.get(index).map(|it| it.last_append) else {
            return Ok(0);
        };
        let wall = self.clock().read(now).earliest;
        // The append time alone may come from a clock that was behind.
        let latest = (appended.wall.max(wall).0).saturating_add(FUTURE_TIMESTAMP_TOLERANCE_MS);
        Ok(match (0..=latest).contains(&largest.0) {
            true => wall.0.saturating_sub(largest.0),
            false => appended.wall_at(now.instant).0 - appended.wall.0,
        })
    }

    fn enforce_retention_bytes(
        &mut self,
        high_watermark: Offset,
        now: Now,
        outcome: &mut RetentionOutcome,
    ) -> Result<(), LogError> {
        let Some(limit) = self.config.retention_bytes else {
            return Ok(());
        };
        let mut excess = self.size_bytes().saturating_sub(limit);
        while self.is_first_segment_committed(high_watermark)
            && let Some(first) = self.segments.first()
            && first.size <= excess
            && (first.size > 0 || excess > 0 && self.is_segment_missing(0))
        {
            excess -=
                self.drop_oldest_segment(DeletionCause::RetentionSize(limit), now, outcome)?;
        }
        Ok(())
    }

    /// Returns whether the first segment is entirely below the high watermark, and is not an empty
    /// active segment.
    fn is_first_segment_committed(&self, high_watermark: Offset) -> bool {
        let end = self.segment_end(0);
        let has_records =
            self.segments.len() > 1 || self.segments.first().is_some_and(|only| only.size > 0);
        has_records && end <= high_watermark
    }

    fn drop_oldest_segment(
        &mut self,
        cause: DeletionCause,
        now: Now,
        outcome: &mut RetentionOutcome,
    ) -> Result<u64, LogError> {
        if self.segments.len() == 1 {
            // The active segment can be deleted too, after rolling an empty one.
            self.ensure_writer()?;
            self.roll(self.log_end, now)?;
        }
        let bytes = self.delete_first_segment(cause, now)?;
        outcome.dropped_segments += 1;
        outcome.dropped_bytes += bytes;
        Ok(bytes)
    }
}
