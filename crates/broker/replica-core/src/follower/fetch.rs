//! Decides how a follower reacts to a fetch response.

use log_state::LeaderEpochs;
use types::{LeaderEpoch, Offset};

use super::DivergingEpoch;
use crate::{EpochCheck, Replica, Role};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FetchRejection {
    /// The follower's leader epoch is older than the leader's.
    FencedLeaderEpoch,
    /// The fetch offset is outside the leader's log.
    OffsetOutOfRange {
        leader_log_start: Offset,
        leader_log_end: Offset,
    },
    /// A temporary error, for example because the leader has not applied the latest metadata yet or
    /// its disk is failing.
    Transient,
}

/// The action that a follower takes after a fetch response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FollowerAction {
    /// Discard the response, which belongs to an earlier fetch offset or leader epoch.
    Ignore,
    /// Truncate to this offset, then fetch again.
    Truncate(Offset),
    /// Delete all records and restart the log at this offset.
    Restart(Offset),
    /// Append the records, then call [`Replica::on_leader_watermark`].
    Append,
    /// Fetch again after a backoff.
    Retry,
    /// Stop fetching until newer metadata arrives.
    AwaitMetadata,
}

impl Replica {
    /// Decides how to handle a successful response to a fetch at `fetch_offset` in `fetch_epoch`.
    /// `first_offset` is the base offset of the response's first batch.
    ///
    /// A leader has no epoch history below its log start offset, so it cannot validate a follower's
    /// records there. If all of the follower's records are below that offset, its log is emptied,
    /// unless an earlier fetch has already validated them. Advancing the log start offset would not
    /// be enough: a crash could undo that and expose the unvalidated records.
    #[must_use]
    pub fn decide_on_fetch_response(
        &self,
        fetch_epoch: LeaderEpoch,
        fetch_offset: Offset,
        diverging: Option<DivergingEpoch>,
        first_offset: Option<Offset>,
        leader_log_start: Offset,
        local_epochs: &LeaderEpochs,
    ) -> FollowerAction {
        let current = self.check_epoch(fetch_epoch) == EpochCheck::Current;
        let Role::Follower(follower) = &self.role else {
            return FollowerAction::Ignore;
        };
        if !current || fetch_offset != self.offsets.log_end {
            return FollowerAction::Ignore;
        }
        let leader_starts_later = self.offsets.log_start < leader_log_start;
        if let Some(diverging) = diverging {
            let offset = diverging.truncation_offset(local_epochs, self.offsets.log_end);
            if leader_starts_later && offset <= leader_log_start {
                return FollowerAction::Restart(leader_log_start);
            }
            return FollowerAction::Truncate(offset);
        }
        let must_discard_log =
            leader_starts_later && fetch_offset <= leader_log_start && !follower.log_matches_leader;
        match first_offset {
            // The leader's log start offset can be inside a batch, which then begins below the
            // fetch offset.
            Some(first)
                if first < fetch_offset
                    && (must_discard_log || self.offsets.log_end == self.offsets.log_start) =>
            {
                FollowerAction::Restart(first)
            }
            // A batch must not overlap the log. A gap before it is fine, since compaction leaves
            // gaps.
            Some(first) if first < fetch_offset => FollowerAction::Retry,
            _ if must_discard_log => FollowerAction::Restart(fetch_offset),
            Some(_) | None => FollowerAction::Append,
        }
    }

    /// Decides how to handle the rejection of a fetch at `fetch_offset` in `fetch_epoch`.
    pub fn decide_on_fetch_rejection(
        &mut self,
        fetch_epoch: LeaderEpoch,
        fetch_offset: Offset,
        rejection: FetchRejection,
        local_epochs: &LeaderEpochs,
    ) -> FollowerAction {
        let current = self.check_epoch(fetch_epoch) == EpochCheck::Current
            && fetch_offset == self.offsets.log_end;
        let Role::Follower(follower) = &mut self.role else {
            return FollowerAction::Ignore;
        };
        if !current {
            return FollowerAction::Ignore;
        }
        match rejection {
            FetchRejection::FencedLeaderEpoch => {
                follower.awaiting_metadata = true;
                FollowerAction::AwaitMetadata
            }
            FetchRejection::OffsetOutOfRange {
                leader_log_start,
                leader_log_end,
            } => {
                // The leader cannot compare an epoch above its own, and has no such records.
                let mut epochs = local_epochs.entries().iter();
                if let Some(unknown) = epochs.find(|it| it.epoch > fetch_epoch) {
                    FollowerAction::Truncate(unknown.start_offset)
                } else if leader_log_end < self.offsets.log_end {
                    FollowerAction::Truncate(leader_log_end)
                } else if leader_log_start > self.offsets.log_end {
                    FollowerAction::Restart(leader_log_start)
                } else {
                    FollowerAction::Retry
                }
            }
            FetchRejection::Transient => FollowerAction::Retry,
        }
    }

    /// Adopts the leader's high watermark and log start offset after the fetched records have been
    /// appended. Returns the high watermark if it changed. It can decrease after an election,
    /// although never from a consumer's point of view.
    pub fn on_leader_watermark(
        &mut self,
        high_watermark: Offset,
        log_start: Offset,
    ) -> Option<Offset> {
        let Role::Follower(follower) = &mut self.role else {
            return None;
        };
        follower.log_matches_leader = true;
        follower.lag = (high_watermark - self.offsets.log_end).max(0);
        self.advance_log_start(log_start);
        let before = self.offsets.high_watermark;
        self.offsets.high_watermark =
            high_watermark.clamp(self.offsets.log_start, self.offsets.log_end);
        (self.offsets.high_watermark != before).then_some(self.offsets.high_watermark)
    }
}
