//! Decides what becomes of the records that a follower must truncate.
//!
//! They are deleted only if they were never committed. The high watermark alone cannot show that,
//! because a follower's lags, and a restart moves it back to its checkpoint. The broker must also
//! have seen that each later leader took over from within the ISR. All other records are set aside
//! first.

use std::sync::Arc;

use log_state::LeaderEpochs;
use partition_log::{LogError, SetAsideOptions, SetAsideProgress, TailCause, TailCopy};
use replica_core::FollowerAction;
use types::{LeaderEpoch, Now, Offset};

use super::PartitionState;
use crate::monitoring::losses::Elections;
use crate::monitoring::problems::ReplicaProblem;

/// Whether a replica may truncate its log.
pub(crate) enum TailStatus {
    Released,
    /// Not until this job has finished.
    NeedsCopy(Arc<TailCopy>),
    Held,
}

impl PartitionState {
    /// Returns why the records from `offset` on must be set aside, or `None` if they were never
    /// committed.
    fn classify_tail(
        &mut self,
        offset: Offset,
        elections: Elections,
    ) -> Result<Option<TailCause>, LogError> {
        let offsets = self.replica.offsets();
        if offset >= offsets.log_end {
            return Ok(None);
        }
        if offset < offsets.high_watermark || self.predates_unclean_election(elections)? {
            return Ok(Some(TailCause::LostElection));
        }
        let epochs = self.log.epochs()?;
        let last = epochs.latest().map(|it| it.epoch);
        let first = epochs.epoch_for_offset(offset).unwrap_or(LeaderEpoch::NONE);
        // A leader lacks records of its own epoch only if its log or the metadata was restored.
        let is_uncommitted = first >= elections.last_unverified
            && last < Some(self.replica.leader_epoch())
            && !self.log.has_lost_files();
        Ok((!is_uncommitted).then_some(TailCause::Precaution))
    }

    /// Returns whether there was an unclean election, and the log has no epoch from then on.
    pub(super) fn predates_unclean_election(
        &mut self,
        elections: Elections,
    ) -> Result<bool, LogError> {
        let latest = self.log.epochs()?.latest().map(|it| it.epoch);
        Ok(latest.unwrap_or_default() < elections.last_unclean)
    }

    /// Returns where to truncate if the leader's `epoch` ends at `offset`. A truncation of
    /// compacted records empties the log, so no later fetch could find an earlier divergence.
    pub(super) fn final_truncation_offset(
        &mut self,
        offset: Offset,
        epoch: Option<LeaderEpoch>,
    ) -> Result<Offset, LogError> {
        let may_diverge_earlier = self.log.epochs()?.epoch_for_offset(Offset(offset.0 - 1)) < epoch;
        Ok(
            match may_diverge_earlier && offset < self.log.cleaned_end() {
                true => offset.min(self.log.log_start_offset()),
                false => offset,
            },
        )
    }

    /// Returns the first offset that must be set aside before `action`, and why.
    pub(super) fn tail_to_keep(
        &mut self,
        action: FollowerAction,
        elections: Elections,
    ) -> Result<Option<(Offset, TailCause)>, LogError> {
        let (FollowerAction::Truncate(offset) | FollowerAction::Restart(offset)) = action else {
            return Ok(None);
        };
        let cause = self.classify_tail(offset, elections)?;
        let start = self.log.local_start_offset();
        if matches!(action, FollowerAction::Restart(_)) && start < self.log.log_end_offset() {
            // The log is about to be emptied, and the leader lacks its oldest records.
            if self.ignored_log_start().is_some() && !self.is_incomplete() {
                return Ok(Some((start, TailCause::LostElection)));
            }
            // The leader may have deleted other records with these offsets.
            if self.predates_unclean_election(elections)? {
                let cause = cause.unwrap_or(TailCause::Precaution);
                return Ok(Some((offset.min(start), cause)));
            }
        }
        Ok(cause.map(|cause| (offset, cause)))
    }

    /// Removes the records from `offset` on, once they are set aside.
    pub(super) fn truncate_for_leader(&mut self, now: Now, offset: Offset) -> Result<(), LogError> {
        if offset < self.log.cleaned_end() && !self.log.has_previous_records() {
            // The whole log must be replaced, but the leader's may be corrupt or start later.
            return self.begin_copy(now, offset);
        }
        self.log.truncate_to(offset, now)
    }

    pub(super) fn has_deleted_all_records(&self) -> bool {
        let start = self.log.log_start_offset();
        start > Offset::ZERO && start == self.log.log_end_offset()
    }

    /// Returns whether the start offset is unconfirmed or predates a rollback, and has not been
    /// compared with a leader's.
    pub(super) fn has_doubtful_start(&self) -> bool {
        let latest = self.log.loaded_epochs().and_then(LeaderEpochs::latest);
        self.checked_leader.is_none()
            && self.log.log_start_offset() > Offset::ZERO
            && (self.log.has_unconfirmed_start()
                || latest.map(|it| it.epoch).unwrap_or_default() < self.settings.last_rollback)
    }

    /// Marks the log for a new copy if the leader may have restored or other records at the offsets
    /// that it has deleted. As a leader, it would make the others delete them too.
    pub(super) fn check_deleted_offsets(
        &mut self,
        leader_start: Offset,
        elections: Elections,
    ) -> Result<(), LogError> {
        let start = self.log.log_start_offset();
        if !(Offset::ZERO..start).contains(&leader_start) || self.log.has_lost_files() {
            return Ok(());
        }
        if self.has_doubtful_start()
            || self.has_deleted_all_records() && self.predates_unclean_election(elections)?
        {
            self.log.note_lost_files()?;
        } else if self.checked_leader.is_none() {
            tracing::warn!(name: "a follower starts after its leader",
                partition = %self.log.partition(), from = %leader_start, below = %start,
                "this replica has deleted records that its leader has, and deletes them everywhere \
                 once it leads. That is expected if its retention has run first. If you have \
                 undone their deletion, stop this broker and move its directory of the partition \
                 away");
        }
        Ok(())
    }

    /// Takes the next step in setting aside the records from `offset` on.
    pub(crate) fn set_tail_aside(
        &mut self,
        now: Now,
        offset: Offset,
        cause: TailCause,
    ) -> Result<TailStatus, LogError> {
        let was_waiting = self.divergence.take().is_some();
        let options = SetAsideOptions {
            cause,
            // If an operator has changed the files, they may have another log's records.
            expires: cause == TailCause::Precaution && !self.log.has_lost_files()
                || self.settings.topic.unclean_leader_election_enable,
            percent_max: self.settings.stray_percent_max,
        };
        if options.percent_max == 0 {
            return Ok(TailStatus::Released);
        }
        let partition = self.log.partition().clone();
        Ok(match self.log.set_aside(offset, options, now) {
            Ok(SetAsideProgress::Started(copy)) => TailStatus::NeedsCopy(copy),
            Ok(SetAsideProgress::Copying) => TailStatus::Held,
            Ok(SetAsideProgress::Done(None)) => TailStatus::Released,
            Ok(SetAsideProgress::Done(Some(path))) => {
                tracing::warn!(
                    name: "records are set aside", %partition, %offset, cause = cause.name(),
                    "the leader lacks records that may have been committed: read them with \
                     `highwater storage strays read {}`", path.display()
                );
                TailStatus::Released
            }
            Ok(SetAsideProgress::NoSpace { .. }) | Err(LogError::DiskFull { .. })
                if options.expires && !self.settings.has_unaccepted_rollback =>
            {
                tracing::warn!(%partition, %offset, cause = cause.name(),
                    "deleting records that the leader lacks: there is no space to set them aside");
                TailStatus::Released
            }
            Ok(SetAsideProgress::NoSpace { needed, available }) => {
                let problem = ReplicaProblem::Diverged {
                    offset,
                    needed,
                    available,
                };
                if !was_waiting {
                    tracing::error!(%partition, "a replica cannot follow its leader: {problem}");
                }
                self.divergence = Some(Box::new(problem));
                TailStatus::Held
            }
            Err(error) => return Err(error),
        })
    }

    /// Drops the state of a pending truncation, because it is done or the leader has changed.
    pub(crate) fn end_divergence(&mut self) {
        self.divergence = None;
        self.log.cancel_set_aside();
    }
}
