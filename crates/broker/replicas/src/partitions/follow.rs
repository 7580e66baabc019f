//! The follower's side of a hosted partition.
//!
//! Under the partition lock, `replica-core` decides how to react to a fetch response, and this
//! module appends to, truncates or empties the log accordingly. It then returns the next fetch
//! position to the fetcher. Records that may have been committed are set aside before a truncation
//! (see `divergence`), and reported as a [`Loss`].

use std::ops::Range;
use std::sync::Arc;

use partition_log::{LogError, RangeStats, TailCause, TailCopy};
use records::Batch;
use replica_core::{
    BrokerView, DivergingEpoch, Durability, FetchRejection, FollowerAction, ReplicaEffects,
};
use types::{BrokerId, LeaderEpoch, Now, Offset};

use super::divergence::TailStatus;
use super::start_offsets::LeaderStart;
use super::{HostedPartition, PartitionState};
use crate::monitoring::losses::{Elections, Loss};
use crate::runtime::context::Effects;
use crate::runtime::sync::{AtomicU64, Ordering};

/// The position that a follower sends in its next fetch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FetchPosition {
    pub(crate) leader: BrokerId,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) offset: Offset,
    pub(crate) last_epoch: LeaderEpoch,
    /// See [`super::ReadRequest::last_batch_crc`].
    pub(crate) last_batch_crc: Option<u32>,
    pub(crate) log_start: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) durability: Durability,
}

/// A snapshot of a partition's next fetch position, taken under the partition lock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NextFetch {
    /// Orders the snapshots of a partition: higher is newer.
    pub(crate) generation: u64,
    /// `None` if the replica is not a follower, is waiting for newer metadata, or must flush first.
    pub(crate) position: Option<FetchPosition>,
}

/// The broker-wide source of [`NextFetch::generation`] numbers.
#[derive(Debug, Default)]
pub(crate) struct FetchGenerations(AtomicU64);

impl FetchGenerations {
    /// Must be called under the partition lock.
    fn next(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }
}

/// One partition's data from a fetch response, with verified checksums.
#[derive(Debug)]
pub(crate) struct FetchedData {
    pub(crate) fetch_epoch: LeaderEpoch,
    pub(crate) fetch_offset: Offset,
    pub(crate) diverging: Option<DivergingEpoch>,
    pub(crate) batches: Vec<Batch>,
    pub(crate) high_watermark: Offset,
    pub(crate) log_start: Offset,
    /// See [`super::ReadOutcome::follows_skipped_gap`].
    pub(crate) follows_skipped_gap: bool,
    /// See [`super::ReadOutcome::was_compacted`].
    pub(crate) was_compacted: bool,
    /// See [`super::ReadOutcome::has_older_segment`].
    pub(crate) has_older_segment: bool,
    /// See [`super::ReadOutcome::lists_placeholders`].
    pub(crate) placeholders: Option<Vec<Offset>>,
    /// See [`super::ReadOutcome::starts_after_purge`].
    pub(crate) starts_after_purge: bool,
}

impl FetchedData {
    pub(super) fn leader_start(&self) -> LeaderStart {
        LeaderStart {
            offset: self.log_start,
            is_purge: self.starts_after_purge,
        }
    }

    /// Returns the end of the skipped gap before the batches, if there is one.
    pub(super) fn skipped_gap_end(&self) -> Option<Offset> {
        let first = self.batches.first().filter(|_| self.follows_skipped_gap);
        first.map(|it| it.header().base_offset)
    }

    /// Returns the batches to append, after checking their leader epochs, which the checksum does
    /// not cover. If there is an offset gap before the last batch, that batch is fetched again, so
    /// that the leader confirms the gap.
    fn batches_to_append(&self) -> Result<&[Batch], LogError> {
        let mut headers = self.batches.iter().map(Batch::header);
        if let Some(header) = headers.find(|it| it.leader_epoch > self.fetch_epoch) {
            return Err(LogError::InvalidBatch(format!(
                "the batch at offset {} has leader epoch {}, but the leader is in epoch {}",
                header.base_offset, header.leader_epoch, self.fetch_epoch
            )));
        }
        Ok(match self.batches.split_last() {
            Some((last, before @ [.., previous]))
                if last.header().base_offset > previous.header().next_offset() =>
            {
                before
            }
            _ => &self.batches,
        })
    }
}

/// A fetch that the leader rejected for one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RejectedFetch {
    pub(crate) fetch_epoch: LeaderEpoch,
    pub(crate) fetch_offset: Offset,
    pub(crate) rejection: FetchRejection,
    /// See [`super::ReadOutcome::starts_after_purge`].
    pub(crate) starts_after_purge: bool,
}

/// The result of applying a fetch response to a partition.
#[derive(Debug)]
pub(crate) enum FetchOutcome {
    /// The response was applied, or ignored as stale. Fetching continues from this position.
    Next(NextFetch),
    /// Repeat the same fetch after a backoff.
    Retry,
    /// Start this job, which sets records aside, and repeat the fetch after a backoff.
    Copy(Arc<TailCopy>),
    /// Updating the log failed.
    Failed(LogError),
}

impl HostedPartition {
    /// Returns whether this is a follower whose records count as replicated only once they are
    /// flushed.
    pub(crate) fn is_follower_requiring_flush(&self) -> bool {
        let hosted = self.lock();
        let flushed = hosted.replica.settings().durability == Durability::Flushed;
        flushed && hosted.replica.follower().is_some()
    }

    pub(crate) fn next_fetch(&self, generations: &FetchGenerations) -> Result<NextFetch, LogError> {
        if !self.disk_flags.is_frozen() {
            return self.lock().next_fetch(generations);
        }
        // A frozen replica must not fetch, or the leader would add it to the ISR.
        Ok(NextFetch {
            generation: generations.next(),
            position: None,
        })
    }

    /// Applies fetched data by appending to, truncating or emptying the log.
    ///
    /// Truncated records are reported as lost if they were committed, or may have been because they
    /// predate an unclean election.
    pub(crate) fn apply_fetched_data(
        self: &Arc<Self>,
        now: Now,
        fetched: &FetchedData,
        elections: Elections,
        generations: &FetchGenerations,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> FetchOutcome {
        if fetched.diverging.is_some() && self.disk_flags.defers_truncation() {
            return FetchOutcome::Retry;
        }
        let mut needs_copy = false;
        let (outcome, lost) = self.change(now, effects, |hosted| {
            let mut replica_effects = ReplicaEffects::default();
            let apply = || {
                hosted.apply_fetched_data(now, fetched, elections, brokers, &mut replica_effects)
            };
            let action_result = self.disk_flags.appends.track_append(apply);
            needs_copy = hosted.needs_copy();
            (
                hosted.build_fetch_outcome(action_result, generations),
                replica_effects,
            )
        });
        if let FetchOutcome::Failed(error) = &outcome {
            self.disk_flags.note_append_error(error);
        }
        if needs_copy {
            effects.repairs.push(Arc::clone(self));
        }
        effects
            .losses
            .extend(lost.map(|lost| self.build_loss(now, lost)));
        outcome
    }

    pub(crate) fn apply_fetch_rejection(
        self: &Arc<Self>,
        now: Now,
        rejected: RejectedFetch,
        elections: Elections,
        generations: &FetchGenerations,
        effects: &mut Effects,
    ) -> FetchOutcome {
        let (outcome, lost) = self.change(now, effects, |hosted| {
            let RejectedFetch {
                fetch_epoch,
                fetch_offset,
                rejection,
                starts_after_purge,
            } = rejected;
            if let FetchRejection::OffsetOutOfRange {
                leader_log_start, ..
            } = rejection
            {
                hosted.compare_start_offsets(LeaderStart {
                    offset: leader_log_start,
                    is_purge: starts_after_purge,
                });
            }
            let action = hosted.log.epochs().map(|epochs| {
                let replica = &mut hosted.replica;
                replica.decide_on_fetch_rejection(fetch_epoch, fetch_offset, rejection, epochs)
            });
            let action_result = action.and_then(|it| hosted.execute_action(now, it, elections));
            (
                hosted.build_fetch_outcome(action_result, generations),
                ReplicaEffects::default(),
            )
        });
        effects
            .losses
            .extend(lost.map(|lost| self.build_loss(now, lost)));
        outcome
    }

    fn build_loss(&self, now: Now, lost: LostRecords) -> Loss {
        Loss {
            at: now.wall,
            partition: self.name.clone(),
            topic_id: self.topic_id,
            directory: self.directory(),
            leader: lost.leader,
            leader_epoch: lost.leader_epoch,
            offsets: lost.offsets,
            committed_below: lost.committed_below,
            extent: lost.extent,
            is_unclean: lost.is_unclean,
        }
    }
}

/// Truncated records that were committed, or may have been.
struct LostRecords {
    leader: BrokerId,
    leader_epoch: LeaderEpoch,
    offsets: Range<Offset>,
    committed_below: Offset,
    extent: RangeStats,
    is_unclean: bool,
}

/// Whether a follower action has completed, or the same fetch must be repeated.
enum ActionResult {
    Done(Option<LostRecords>),
    Copy(Arc<TailCopy>),
    Retry,
}

impl PartitionState {
    fn next_fetch(&mut self, generations: &FetchGenerations) -> Result<NextFetch, LogError> {
        let generation = generations.next();
        let durability = self.replica.settings().durability;
        let offsets = self.replica.offsets();
        let leader = self
            .replica
            .follower()
            .filter(|follower| !follower.is_awaiting_metadata())
            .map(replica_core::Follower::leader)
            // The leader treats the fetch offset as replicated, so required flushes must complete
            // first.
            .filter(|_| self.replica.effective_end() == offsets.log_end);
        let Some(leader) = leader else {
            return Ok(NextFetch {
                generation,
                position: None,
            });
        };
        let last = self.log.epochs()?.latest();
        // A restored cluster may have reused the epoch before it noticed the rollback, and replaced
        // files, here or on a leader that was elected uncleanly, may be those of another partition.
        let verified_from = self.settings.last_rollback.max(self.unclean_epoch);
        let is_suspect =
            self.log.has_lost_files() || last.is_some_and(|it| it.epoch < verified_from);
        let last_batch_crc = match is_suspect && self.checked_leader != Some(leader) {
            true => self.log.batch_crc_before(offsets.log_end)?,
            false => None,
        };
        let position = FetchPosition {
            leader,
            leader_epoch: self.replica.leader_epoch(),
            offset: offsets.log_end,
            last_epoch: last.map_or(LeaderEpoch::NONE, |last| last.epoch),
            last_batch_crc,
            log_start: self.reported_log_start(),
            high_watermark: self.reported_high_watermark(leader),
            durability,
        };
        Ok(NextFetch {
            generation,
            position: Some(position),
        })
    }

    /// Returns the high watermark for a fetch. The leader omits an idle partition from its response
    /// if that is current, but only a response shows that a doubtful log is complete, or that a
    /// compacted one has the leader's placeholders.
    fn reported_high_watermark(&self, leader: BrokerId) -> Offset {
        let is_doubtful = self.is_incomplete()
            || self.lacks_directory
            || self.log.config().compacted
            || self.has_deleted_all_records()
            || self.has_doubtful_start();
        match is_doubtful && self.checked_leader != Some(leader) {
            true => Offset::NONE,
            false => self.replica.offsets().high_watermark,
        }
    }

    /// Returns the log start offset for a fetch. The leader admits a follower to the ISR only if
    /// that is at least its own.
    fn reported_log_start(&self) -> Offset {
        // The replicas that are being removed may have the only copies of the corrupt records.
        if self.may_complete_reassignment && !self.log.corrupt_ranges().is_empty() {
            return Offset::NONE;
        }
        let offsets = self.replica.offsets();
        let ignored = self.ignored_log_start().unwrap_or_default();
        ignored.clamp(offsets.log_start, offsets.log_end)
    }

    fn build_fetch_outcome(
        &mut self,
        result: Result<ActionResult, LogError>,
        generations: &FetchGenerations,
    ) -> (FetchOutcome, Option<LostRecords>) {
        match result.and_then(|action_result| Ok((action_result, self.next_fetch(generations)?))) {
            Ok((ActionResult::Done(lost), next_fetch)) => (FetchOutcome::Next(next_fetch), lost),
            Ok((ActionResult::Copy(copy), _)) => (FetchOutcome::Copy(copy), None),
            Ok((ActionResult::Retry, _)) => (FetchOutcome::Retry, None),
            Err(error) => (FetchOutcome::Failed(error), None),
        }
    }

    fn apply_fetched_data(
        &mut self,
        now: Now,
        fetched: &FetchedData,
        elections: Elections,
        brokers: &dyn BrokerView,
        replica_effects: &mut ReplicaEffects,
    ) -> Result<ActionResult, LogError> {
        self.compare_start_offsets(fetched.leader_start());
        let first_offset = fetched
            .batches
            .first()
            .map(|batch| batch.header().base_offset);
        let action = self.replica.decide_on_fetch_response(
            fetched.fetch_epoch,
            fetched.fetch_offset,
            fetched.diverging,
            first_offset,
            fetched.log_start,
            self.log.epochs()?,
        );
        match action {
            FollowerAction::Append => {}
            // The leader's log starts inside this batch or after the local log ends. Restart the
            // log and append now, because a refetch would skip a batch that spans the log start.
            FollowerAction::Restart(_) if fetched.diverging.is_none() => {
                let result = self.execute_action(now, action, elections)?;
                if !matches!(result, ActionResult::Done(_)) {
                    return Ok(result);
                }
            }
            FollowerAction::Truncate(offset) => {
                let offset =
                    self.final_truncation_offset(offset, fetched.diverging.map(|it| it.epoch))?;
                return self.execute_action(now, FollowerAction::Truncate(offset), elections);
            }
            _ => return self.execute_action(now, action, elections),
        }
        self.check_deleted_offsets(fetched.log_start, elections)?;
        if !self.may_append(now, fetched)? || self.must_keep_lost_records(fetched)? {
            return Ok(ActionResult::Retry);
        }
        let (start_before, end_before) = (self.log.log_start_offset(), self.log.log_end_offset());
        let batches = fetched.batches_to_append()?;
        let appended = (fetched.skipped_gap_end())
            .map_or(Ok(()), |end| self.log.copy_skipped_gap(end))
            .and_then(|()| {
                self.log
                    .append_by_segment(batches, fetched.high_watermark, now)
            });
        let end = self.log.log_end_offset();
        if end > self.replica.offsets().log_end {
            *replica_effects = self.replica.on_appended(now.instant, end, brokers);
        }
        let rejection = match appended {
            // A follower with a full disk can free space only by adopting the leader's log start
            // offset.
            Err(error @ LogError::DiskFull { .. }) => Some(error),
            appended => appended.map(|()| None)?,
        };
        self.explain_gaps(fetched.skipped_gap_end().unwrap_or(end_before), fetched)?;
        self.compare_placeholders(fetched)?;
        self.release_previous_segments(now, fetched, elections.last_unclean)?;
        let log_start = self.compare_with_leader(fetched, start_before == end_before)?;
        replica_effects.high_watermark = self
            .replica
            .on_leader_watermark(fetched.high_watermark, log_start);
        self.apply_log_start(fetched.leader_start(), now)?;
        match rejection {
            Some(error) if self.log.log_start_offset() == start_before => Err(error),
            // The next fetch must report a new log start offset, because DeleteRecords waits for
            // it.
            _ => Ok(ActionResult::Done(None)),
        }
    }

    fn execute_action(
        &mut self,
        now: Now,
        action: FollowerAction,
        elections: Elections,
    ) -> Result<ActionResult, LogError> {
        let mut lost = None;
        if let Some((offset, cause)) = self.tail_to_keep(action, elections)? {
            match self.set_tail_aside(now, offset, cause)? {
                TailStatus::Released => self.end_divergence(),
                TailStatus::NeedsCopy(copy) => return Ok(ActionResult::Copy(copy)),
                TailStatus::Held => return Ok(ActionResult::Retry),
            }
            if cause == TailCause::LostElection {
                lost = self.describe_lost_records(offset, elections)?;
            }
        }
        let truncated = match action {
            FollowerAction::Truncate(offset) => {
                tracing::debug!(
                    name: "a follower is truncated", partition = %self.log.partition(), %offset,
                    "truncating a replica to match its leader"
                );
                self.truncate_for_leader(now, offset)
            }
            FollowerAction::Restart(offset) => {
                tracing::info!(
                    name: "a follower is emptied", partition = %self.log.partition(), %offset,
                    "a replica has no records in common with its leader: deleting them and \
                     replicating from this offset"
                );
                if self.is_incomplete() {
                    // An empty leader sends no records, so check its next response to end the copy.
                    self.checked_leader = None;
                }
                self.log.truncate_fully_and_start_at(offset, now)
            }
            FollowerAction::Retry => return Ok(ActionResult::Retry),
            FollowerAction::Ignore | FollowerAction::AwaitMetadata | FollowerAction::Append => {
                return Ok(ActionResult::Done(None));
            }
        };
        // The replica's offsets must be updated even after an error, because fetching from the
        // former end offset would leave a gap in the log.
        self.replica
            .on_truncated(self.log.log_start_offset(), self.log.log_end_offset());
        truncated.map(|()| ActionResult::Done(lost))
    }

    /// Describes the records that truncating at `offset` would remove.
    fn describe_lost_records(
        &mut self,
        offset: Offset,
        elections: Elections,
    ) -> Result<Option<LostRecords>, LogError> {
        let offsets = self.replica.offsets();
        let is_unclean = self.predates_unclean_election(elections)?;
        let Some(follower) = self.replica.follower() else {
            return Ok(None);
        };
        let leader = follower.leader();
        let lost = offset.max(offsets.log_start)..offsets.log_end;
        let mut extent = self.log.range_stats(lost.clone())?;
        // Tiered topics are not compacted, so each remote offset is a record.
        extent.records += u64::try_from(self.log.local_start_offset() - lost.start).unwrap_or(0);
        Ok(Some(LostRecords {
            leader,
            leader_epoch: self.replica.leader_epoch(),
            extent,
            offsets: lost,
            committed_below: offsets.high_watermark,
            is_unclean,
        }))
    }
}
