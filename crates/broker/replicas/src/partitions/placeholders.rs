//! Makes a follower skip the same offsets as its leader, and keeps the records that it has there.

use partition_log::{LogError, skipped_offsets};
use types::Offset;

use super::{Completeness, CopyReason, FetchedData, PartitionState};

impl PartitionState {
    /// Returns whether the old segments must be set aside before the fetched batches are appended,
    /// because those include a placeholder for their records. No later response would show that.
    pub(super) fn must_keep_lost_records(
        &mut self,
        fetched: &FetchedData,
    ) -> Result<bool, LogError> {
        for lost in fetched.batches.iter().filter_map(skipped_offsets) {
            self.log.keep_abandoned_copies(&lost)?;
            if self.log.has_previous_records() && self.log.may_have_previous_records_in(&lost)? {
                self.copy.must_set_old_segments_aside = true;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Marks the log for a copy if its placeholders differ from the leader's.
    pub(super) fn compare_placeholders(&mut self, fetched: &FetchedData) -> Result<(), LogError> {
        let appended = (fetched.batches.iter()).filter(|it| skipped_offsets(it).is_some());
        (self.log).confirm_placeholders(appended.map(|it| it.header().base_offset))?;
        let Some(reported) = &fetched.placeholders else {
            return Ok(());
        };
        let is_unknown = |it: &Offset| *it >= fetched.log_start && !reported.contains(it);
        let differs = !self.log.confirm_placeholders(reported.iter().copied())?
            || self.log.placeholders().iter().any(is_unknown);
        // A copy from this leader cannot differ, even if that leader has lost its list.
        if differs && self.copy.epoch != self.replica.leader_epoch() {
            self.completeness = Completeness::Differs(CopyReason::SkippedRecords);
        }
        Ok(())
    }
}
