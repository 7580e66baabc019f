//! Decides what becomes of a follower's old segments while it copies its leader's log again.

use partition_log::{LogError, PartitionLog};
use types::{Instant, LeaderEpoch, Now, Offset};

use super::{FetchedData, PartitionState};

/// The latest copy of the leader's log.
#[derive(Debug)]
pub(crate) struct LogCopy {
    /// The leader epoch in which it began, or `NONE` if that is unknown.
    pub(crate) epoch: LeaderEpoch,
    /// The offset from which the old records are set aside already.
    set_aside_from: Offset,
    /// The offset of the first old record, or zero if that is unknown.
    old_start: Offset,
    /// Whether a response has shown where the leader's log starts.
    has_seen_leader_start: bool,
    /// Whether the copy may descend from an older compacted segment, unlike the previous log. Only
    /// that log then shows which keys were deleted.
    has_outdated_source: bool,
    /// Whether the old segments must be set aside, because the copy may lack what they have.
    pub(super) must_set_old_segments_aside: bool,
    /// Whether the replica is leaving the ISR for a copy, on the assumption that enough others
    /// stay.
    pub(crate) is_leaving_isr: bool,
    /// The earliest time for another attempt, if that assumption was wrong.
    pub(crate) not_before: Instant,
    /// Whether this replica leads, and another one could take over.
    pub(super) has_successor: bool,
    pub(super) restore: RestoreState,
}

/// The part that the previous log plays in an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RestoreState {
    NotReported,
    /// The latest log report has described the previous log, which ends at this offset.
    Reported(Offset),
    /// Restoring it has failed, and no other replica has led since. The replica stays unelectable,
    /// because it would otherwise win one election after another without being able to lead.
    Failed,
}

impl LogCopy {
    /// Returns the state for a log that was just opened.
    pub(super) fn resume(log: &PartitionLog) -> Self {
        let (epoch, set_aside_from) = log.read_copy_marker();
        Self {
            epoch: epoch.unwrap_or(LeaderEpoch::NONE),
            set_aside_from: set_aside_from.unwrap_or(Offset::MAX),
            old_start: Offset::ZERO,
            has_seen_leader_start: false,
            has_outdated_source: false,
            must_set_old_segments_aside: false,
            is_leaving_isr: false,
            has_successor: false,
            restore: RestoreState::NotReported,
            not_before: Instant(0),
        }
    }
}

impl PartitionState {
    /// Empties the log, but keeps its segments until the leader has sent their records again.
    pub(crate) fn begin_copy(&mut self, now: Now, set_aside_from: Offset) -> Result<(), LogError> {
        self.copy.epoch = self.replica.leader_epoch();
        self.copy.set_aside_from = set_aside_from;
        self.copy.is_leaving_isr = false;
        self.copy.has_seen_leader_start = false;
        if !self.log.has_previous_records() {
            self.copy.old_start = self.log.missing_prefix_end();
            self.copy.has_outdated_source = false;
        }
        // This value is saved with the previous log, and applies if that is restored.
        let high_watermark = self.replica.offsets().high_watermark;
        (self.log).record_high_watermark(high_watermark.min(set_aside_from));
        self.log.begin_copy(self.copy.epoch, set_aside_from, now)
    }

    /// Returns whether the old segments may have records before the leader's that must be kept.
    pub(crate) fn may_need_previous_segments(&self) -> bool {
        self.log.config().only_compacted && !self.copy.has_seen_leader_start
    }

    /// Deletes the old segments that a full copy keeps as a backup, once the leader has sent their
    /// records again. While the previous log can be restored, none is deleted before the copy can
    /// replace it. After an unclean election the segments are kept, because the leader may have
    /// different records at those offsets. So are those that start before a leader whose log start
    /// offset this replica would not have adopted, and those whose copy is from an older segment.
    pub(super) fn release_previous_segments(
        &mut self,
        now: Now,
        fetched: &FetchedData,
        last_unclean: LeaderEpoch,
    ) -> Result<(), LogError> {
        self.log.delete_redundant_copies()?;
        let lacks_oldest_records = |first: Offset| {
            first.max(self.copy.old_start) < fetched.log_start
                && !self.adopts_log_start(fetched.leader_start())
        };
        let end = self.log.log_end_offset();
        let has_caught_up = end >= fetched.high_watermark;
        let is_outdated = self.copy.has_outdated_source
            || fetched.has_older_segment && !self.log.has_older_segment();
        let may_differ = last_unclean > self.copy.epoch
            || self.log.previous_start().is_some_and(lacks_oldest_records)
            || is_outdated && (has_caught_up || !self.log.is_incomplete());
        self.copy.must_set_old_segments_aside = self.log.has_previous_records() && may_differ;
        self.copy.has_outdated_source = self.log.has_previous_records() && is_outdated;
        self.copy.has_seen_leader_start = true;
        if self.copy.must_set_old_segments_aside || self.copy.has_outdated_source {
            return Ok(());
        }
        // The leader validates the last batch's epoch only in its next response. An idle partition
        // gets no such response, so do not wait for it once the log has caught up.
        let confirmed = match has_caught_up {
            true => end,
            false => fetched.fetch_offset,
        };
        let below = if confirmed >= self.copy.set_aside_from {
            Offset::MAX
        } else {
            confirmed
        };
        // Until it has caught up, a copy lacks the keys that the leader has overwritten later on.
        let is_superseded = has_caught_up
            || Some(self.log.log_start_offset()) >= self.log.previous_end()
            || !self.log.topic_was_compacted() && Some(below) >= self.log.previous_end();
        if self.log.previous_log_bytes().is_some() && !is_superseded {
            return Ok(());
        }
        // The winner of an unclean election may have copied an older segment without knowing it.
        let percent_max = self.settings.stray_percent_max;
        if self.is_copying_other_branch() && self.log.is_previous_log_within(percent_max) {
            self.copy.has_outdated_source = true;
            self.copy.must_set_old_segments_aside = true;
            return Ok(());
        }
        self.log.drop_previous_below(below, now)
    }

    /// Returns whether the copy is due to a truncation that has set aside only part of the log.
    fn is_copying_other_branch(&self) -> bool {
        let from = self.copy.set_aside_from;
        from < Offset::MAX && self.log.previous_start().is_some_and(|it| it < from)
    }

    pub(super) fn can_restore_previous_log(&self) -> bool {
        self.log.previous_log_bytes().is_some() && !self.copy.must_set_old_segments_aside
    }

    /// Returns the epoch of the last record and the end offset of the log with which this replica
    /// would lead (blocking). Both are `NONE` for a copy that cannot be elected.
    pub(crate) fn read_end_for_election(&mut self) -> Result<(LeaderEpoch, Offset), LogError> {
        if self.copy.restore != RestoreState::Failed {
            self.copy.restore = RestoreState::NotReported;
        }
        if self.log.is_incomplete() && !self.is_last_resort_leader {
            return Ok((LeaderEpoch::NONE, Offset::NONE));
        }
        if self.can_restore_previous_log()
            && let Some((epoch, end)) = self.log.read_previous_log_end()?
        {
            self.copy.restore = RestoreState::Reported(end);
            // A higher epoch is corrupt or from another partition, and would look like a rollback.
            let is_issued = epoch <= self.replica.leader_epoch();
            return Ok((if is_issued { epoch } else { LeaderEpoch::NONE }, end));
        }
        Ok((self.log.read_last_epoch()?, self.log.log_end_offset()))
    }

    /// Subtracts the space for the rest of the copy from `spare_bytes`. Makes the previous log
    /// unrestorable if that is not enough. Without a leader the copy needs no space, and an
    /// election may rely on the previous log.
    pub(crate) fn limit_previous_log(&mut self, spare_bytes: &mut u64) -> Result<(), LogError> {
        let is_following = self.replica.follower().is_some();
        let Some(old_bytes) = self.log.previous_log_bytes().filter(|_| is_following) else {
            return Ok(());
        };
        let needed = old_bytes.saturating_sub(self.log.size_bytes());
        if needed < *spare_bytes {
            *spare_bytes -= needed;
            return Ok(());
        }
        tracing::warn!(partition = %self.log.partition(), needed, spare_bytes,
            "there is no space for both the previous log and its copy: this replica cannot restore \
             the previous log if its leader fails");
        self.log.discard_previous_log()
    }

    /// Ends an unfinished copy with the records that it has, because this replica may lead.
    pub(super) fn end_copy_early(&mut self) -> Result<(), LogError> {
        tracing::warn!(partition = %self.log.partition(), end = %self.log.log_end_offset(),
            "this replica leads with an unfinished copy of its former leader's log");
        self.copy.must_set_old_segments_aside = self.log.has_previous_records();
        self.log.finish_copy()
    }

    /// Sets the old segments aside if the leader may lack their records (blocking).
    pub(crate) fn set_old_segments_aside(&mut self, now: Now) -> Result<(), LogError> {
        // After a truncation, they expire like the truncated records.
        let expires =
            self.is_copying_other_branch() && self.settings.topic.unclean_leader_election_enable;
        if self.copy.must_set_old_segments_aside
            && let Some(path) = self.log.set_aside_previous_segments(expires, now)?
        {
            tracing::error!(
                name: "a leader lacks the old records of a copy", partition = %self.log.partition(),
                "the leader may lack records or deletions that this replica had before it was \
                 copied again: read its previous log with `highwater storage strays read {}`",
                path.display()
            );
        }
        self.copy.must_set_old_segments_aside = false;
        Ok(())
    }
}
