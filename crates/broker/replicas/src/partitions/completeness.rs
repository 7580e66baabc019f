//! Detects when a follower's existing records differ from its leader's. Fetching cannot correct
//! that, because it only appends.
//!
//! This happens if the follower has lost its oldest segments, or was offline for so long that
//! compaction on the leader removed tombstones or transaction markers that it never received. Such
//! a log is copied again (see `fetcher::recopy`).

use partition_log::LogError;
use records::Batch;
use replica_core::Follower;
use types::{Now, Offset};

use super::{FetchedData, PartitionState};

/// Whether the records that a replica already had when it began to follow its current leader are
/// consistent with that leader's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Completeness {
    /// The replica has not caught up with its current leader yet.
    Unchecked,
    /// No difference is known.
    Complete,
    /// The log must be copied from the leader again.
    Differs(CopyReason),
}

/// The reason why a log must be copied again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CopyReason {
    MissedDeletions,
    MissingRecords,
    SkippedRecords,
    Unrepairable,
}

impl CopyReason {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::MissedDeletions => {
                "it is an older copy that may have missed tombstones or transaction markers"
            }
            Self::MissingRecords => "some of its records are missing",
            Self::SkippedRecords => "it does not skip the same lost offsets as its leader",
            Self::Unrepairable => {
                "its corrupt or outdated records were compacted differently on the leader"
            }
        }
    }
}

impl PartitionState {
    /// Returns whether the log is known to lack committed records.
    pub(super) fn lacks_records(&self) -> bool {
        self.log.has_lost_files() || self.log.is_incomplete()
    }

    /// Returns whether this replica must not be elected, because it lacks committed records.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.lacks_records() && !self.is_last_resort_leader
    }

    /// Returns whether the log is being copied again, or needs to be.
    pub(crate) fn needs_copy(&self) -> bool {
        self.is_incomplete()
            || self.log.is_incomplete()
            || self.copy.must_set_old_segments_aside
            || matches!(self.completeness, Completeness::Differs(_))
    }

    /// Returns whether the fetched batches may be appended. Returns `false` if the leader may have
    /// compacted away a tombstone or marker in the fetched range. After an append, this replica
    /// could no longer detect that it missed the deletion.
    pub(super) fn may_append(&mut self, now: Now, fetched: &FetchedData) -> Result<bool, LogError> {
        // Check again after a leader change: the new leader may have compacted away the tombstone
        // for a record that came from the previous leader.
        let leader = self.replica.follower().map(Follower::leader);
        if std::mem::replace(&mut self.checked_leader, leader) != leader
            && self.completeness == Completeness::Complete
        {
            self.completeness = Completeness::Unchecked;
        }
        // An empty log has nothing that a missed tombstone could have deleted.
        if self.log.log_start_offset() == self.log.log_end_offset() {
            self.completeness = Completeness::Complete;
        }
        let from = (fetched.skipped_gap_end()).unwrap_or(self.log.log_end_offset());
        if self.completeness == Completeness::Unchecked
            && (self.log.topic_was_compacted() || fetched.was_compacted)
            && has_compaction_gaps(from, &fetched.batches)
            && self.is_stale(now)?
        {
            self.completeness = Completeness::Differs(CopyReason::MissedDeletions);
        }
        Ok(self.completeness != Completeness::Differs(CopyReason::MissedDeletions))
    }

    /// Records what explains the gaps in the batches that were appended at `from`. Without
    /// compaction, Kafka has copied a loss, and other replicas may have its records.
    pub(super) fn explain_gaps(
        &mut self,
        from: Offset,
        fetched: &FetchedData,
    ) -> Result<(), LogError> {
        if fetched.was_compacted {
            self.log.record_compaction()
        } else if !self.log.topic_was_compacted() && has_compaction_gaps(from, &fetched.batches) {
            self.log.request_comparison()
        } else {
            Ok(())
        }
    }

    /// Returns whether tombstones that follow the log's last record may have expired.
    fn is_stale(&mut self, now: Now) -> Result<bool, LogError> {
        let retention_ms = self.settings.topic.delete_retention_ms;
        let expired = now.wall.0.saturating_sub(retention_ms);
        let newest = self.log.newest_timestamp()?;
        Ok(newest.is_some_and(|newest| newest.0 < expired || newest > now.wall))
    }

    /// Compares the log with the leader's after an append, and returns the log start offset that
    /// this replica adopts. If the log was empty before the append, it always adopts the leader's:
    /// any earlier records are only the beginning of a batch that the leader has partly deleted.
    pub(super) fn compare_with_leader(
        &mut self,
        fetched: &FetchedData,
        was_empty: bool,
    ) -> Result<Offset, LogError> {
        let local_start = self.log.log_start_offset();
        let starts_later = (Offset::ZERO..local_start).contains(&fetched.log_start);
        if self.log.has_lost_files() && starts_later || self.log.may_have_remote_gap() {
            self.completeness = Completeness::Differs(CopyReason::MissingRecords);
        } else if self.log.log_end_offset() >= fetched.high_watermark {
            self.log.clear_lost_files()?;
            if self.log.is_incomplete() {
                self.log.finish_copy()?;
            }
            if self.completeness == Completeness::Unchecked {
                self.completeness = Completeness::Complete;
            }
        }
        if starts_later && self.log.must_start_with_first_record() {
            self.completeness = Completeness::Differs(CopyReason::MissingRecords);
        }
        if was_empty || self.adopts_log_start(fetched.leader_start()) {
            return Ok(fetched.log_start);
        }
        // Records that are missing here cannot be kept.
        Ok(fetched
            .log_start
            .min(self.log.missing_prefix_end())
            .max(local_start))
    }
}

/// Returns whether compaction has removed any record from batches that were fetched at `from`.
fn has_compaction_gaps(from: Offset, batches: &[Batch]) -> bool {
    let Some(last) = batches.last() else {
        return false;
    };
    let records = batches
        .iter()
        .map(|batch| i64::from(batch.header().record_count));
    records.sum::<i64>() < last.header().next_offset() - from
}
