//! The follower's side of a hosted partition.
//!
//! Under the partition lock, `replica-core` decides how to react to a fetch response, and this
//! module appends to, truncates or empties the log accordingly. It then returns the next fetch
//! position to the fetcher. Truncating records that may have been committed is reported as a
//! [`Loss`].

use std::ops::Range;
use std::sync::Arc;

use partition_log::{Extent, LogError};
use records::Batch;
use replica_core::{BrokerView, Consequences, DivergingEpoch, Durability, FetchRefusal, NextStep};
use types::{BrokerId, LeaderEpoch, Now, Offset};

use super::{HostedPartition, PartitionState};
use crate::monitoring::losses::Loss;
use crate::runtime::context::Effects;
use crate::runtime::sync::{AtomicU64, Ordering};

/// The position that a follower sends in its next fetch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FetchPosition {
    pub(crate) leader: BrokerId,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) offset: Offset,
    pub(crate) last_epoch: LeaderEpoch,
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
// RENAME Fetched FetchedData
pub(crate) struct Fetched {
    // RENAME fetched_under fetch_epoch
    pub(crate) fetched_under: LeaderEpoch,
    // RENAME fetched_at fetch_offset
    pub(crate) fetched_at: Offset,
    pub(crate) diverging: Option<DivergingEpoch>,
    pub(crate) batches: Vec<Batch>,
    pub(crate) high_watermark: Offset,
    pub(crate) log_start: Offset,
}

impl Fetched {
    /// Returns the batches to append, after checking the fields that no checksum covers. A last
    /// batch that follows a gap is left for the next fetch, in which the leader verifies the gap.
    fn plausible_batches(&self) -> Result<&[Batch], LogError> {
        let mut headers = self.batches.iter().map(Batch::header);
        if let Some(header) = headers.find(|it| it.leader_epoch > self.fetched_under) {
            return Err(LogError::InvalidBatch(format!(
                "the batch at offset {} has leader epoch {}, but the leader is in epoch {}",
                header.base_offset, header.leader_epoch, self.fetched_under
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
// RENAME Refused RejectedFetch
pub(crate) struct Refused {
    // RENAME fetched_under fetch_epoch
    pub(crate) fetched_under: LeaderEpoch,
    // RENAME fetched_at fetch_offset
    pub(crate) fetched_at: Offset,
    // RENAME refusal rejection
    pub(crate) refusal: FetchRefusal,
}

/// The result of applying a fetch response to a partition.
#[derive(Debug)]
// RENAME Outcome FetchOutcome
pub(crate) enum Outcome {
    /// The response was applied, or ignored as stale. Fetching continues from this position.
    Next(NextFetch),
    /// Repeat the same fetch after a backoff.
    Retry,
    /// Updating the log failed.
    Failed(LogError),
}

impl HostedPartition {
    /// Returns whether this is a follower whose records count only once they are flushed.
    pub(crate) fn follows_flushed(&self) -> bool {
        let hosted = self.lock();
        let flushed = hosted.replica.settings().durability == Durability::Flushed;
        flushed && hosted.replica.follower().is_some()
    }

    pub(crate) fn next_fetch(&self, generations: &FetchGenerations) -> Result<NextFetch, LogError> {
        self.lock().next_fetch(generations)
    }

    /// Applies fetched data by appending to, truncating or emptying the log.
    ///
    /// Truncated records are reported as lost if they were committed, or may have been because they
    /// predate `last_unclean`, the epoch of the partition's last unclean election.
    // RENAME take_fetched apply_fetched_data
    pub(crate) fn take_fetched(
        self: &Arc<Self>,
        now: Now,
        fetched: &Fetched,
        last_unclean: LeaderEpoch,
        generations: &FetchGenerations,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Outcome {
        if fetched.diverging.is_some() && self.disk_flags.defers_truncation() {
            return Outcome::Retry;
        }
        let mut needs_copy = false;
        let (outcome, cut) = self.change(now, effects, |hosted| {
            let mut consequences = Consequences::default();
            let take =
                || hosted.take_fetched(now, fetched, last_unclean, brokers, &mut consequences);
            let taken = self.disk_flags.appends.count(take);
            needs_copy = hosted.needs_copy();
            (hosted.concluded(taken, generations), consequences)
        });
        if let Outcome::Failed(error) = &outcome {
            self.disk_flags.note_append_error(error);
        }
        if needs_copy {
            effects.damaged.push(Arc::clone(self));
        }
        effects.losses.extend(cut.map(|cut| self.loss(now, cut)));
        outcome
    }

    /// Applies the leader's rejection of a fetch.
    // RENAME take_refused apply_fetch_rejection
    pub(crate) fn take_refused(
        self: &Arc<Self>,
        now: Now,
        // RENAME refused rejected
        refused: Refused,
        last_unclean: LeaderEpoch,
        generations: &FetchGenerations,
        effects: &mut Effects,
    ) -> Outcome {
        let (outcome, cut) = self.change(now, effects, |hosted| {
            let step = hosted.replica.decide_refused(
                refused.fetched_under,
                refused.fetched_at,
                refused.refusal,
            );
            let taken = hosted.carry_out(now, step, last_unclean);
            (
                hosted.concluded(taken, generations),
                Consequences::default(),
            )
        });
        effects.losses.extend(cut.map(|cut| self.loss(now, cut)));
        outcome
    }

    // RENAME cut lost
    fn loss(&self, now: Now, cut: Cut) -> Loss {
        Loss {
            at: now.wall,
            partition: self.name.clone(),
            topic_id: self.topic_id,
            directory: self.directory,
            leader: cut.leader,
            leader_epoch: cut.leader_epoch,
            offsets: cut.offsets,
            committed_below: cut.committed_below,
            extent: cut.extent,
            is_unclean: cut.is_unclean,
        }
    }
}

/// Truncated records that were committed, or may have been.
// RENAME Cut LostRecords
struct Cut {
    leader: BrokerId,
    leader_epoch: LeaderEpoch,
    offsets: Range<Offset>,
    committed_below: Offset,
    extent: Extent,
    is_unclean: bool,
}

/// Whether a follower action has completed, or the same fetch must be repeated.
// RENAME Taken ActionResult
enum Taken {
    Done(Option<Cut>),
    // RENAME Again Retry
    Again,
}

impl PartitionState {
    fn next_fetch(&mut self, generations: &FetchGenerations) -> Result<NextFetch, LogError> {
        let generation = generations.next();
        let durability = self.replica.settings().durability;
        let offsets = self.replica.offsets();
        let leader = self
            .replica
            .follower()
            .filter(|follower| !follower.is_parked())
            .map(replica_core::Follower::leader)
            // The leader treats the fetch offset as replicated, so required flushes must complete
            // first.
            .filter(|_| self.replica.counted_end() == offsets.log_end);
        let Some(leader) = leader else {
            return Ok(NextFetch {
                generation,
                position: None,
            });
        };
        let last = self.log.epochs()?.latest();
        let position = FetchPosition {
            leader,
            leader_epoch: self.replica.leader_epoch(),
            offset: offsets.log_end,
            last_epoch: last.map_or(LeaderEpoch::NONE, |last| last.epoch),
            // The leader admits a follower to the ISR only if it reports at least the leader's log
            // start offset.
            log_start: self
                .ignored_log_start
                .unwrap_or_default()
                .clamp(offsets.log_start, offsets.log_end),
            high_watermark: offsets.high_watermark,
            durability,
        };
        Ok(NextFetch {
            generation,
            position: Some(position),
        })
    }

    // RENAME concluded build_fetch_outcome
    fn concluded(
        &mut self,
        // RENAME taken result
        taken: Result<Taken, LogError>,
        generations: &FetchGenerations,
    ) -> (Outcome, Option<Cut>) {
        match taken.and_then(|taken| Ok((taken, self.next_fetch(generations)?))) {
            Ok((Taken::Done(cut), next_fetch)) => (Outcome::Next(next_fetch), cut),
            Ok((Taken::Again, _)) => (Outcome::Retry, None),
            Err(error) => (Outcome::Failed(error), None),
        }
    }

    // RENAME take_fetched apply_fetched_data
    fn take_fetched(
        &mut self,
        now: Now,
        fetched: &Fetched,
        last_unclean: LeaderEpoch,
        brokers: &dyn BrokerView,
        consequences: &mut Consequences,
    ) -> Result<Taken, LogError> {
        let first_offset = fetched
            .batches
            .first()
            .map(|batch| batch.header().base_offset);
        let step = self.replica.decide_fetched(
            fetched.fetched_under,
            fetched.fetched_at,
            fetched.diverging,
            first_offset,
            fetched.log_start,
            self.log.epochs()?,
        );
        match step {
            NextStep::Append => {}
            // Either the leader's log starts inside this batch, which it will not send again for
            // that offset, or it has deleted all records of this log. Restart the log, then append.
            NextStep::Restart(_) if fetched.diverging.is_none() => {
                self.carry_out(now, step, last_unclean)?;
            }
            _ => return self.carry_out(now, step, last_unclean),
        }
        if !self.may_append(now, fetched)? {
            return Ok(Taken::Again);
        }
        let start_before = self.log.log_start_offset();
        let mut rejection = None;
        let batches = fetched.plausible_batches()?;
        if !batches.is_empty() {
            match self.log.append_as_follower(batches, now) {
                Ok(_) => {
                    let end = self.log.log_end_offset();
                    *consequences = self.replica.on_appended(now.instant, end, brokers);
                }
                // A follower with a full disk can free space only by adopting the leader's log
                // start offset.
                Err(error @ LogError::DiskFull { .. }) => rejection = Some(error),
                Err(error) => return Err(error),
            }
        }
        self.release_previous_segments(now, fetched, last_unclean)?;
        let log_start = self.compare_with_leader(fetched)?;
        consequences.high_watermark = self
            .replica
            .on_leader_watermark(fetched.high_watermark, log_start);
        let log_start = self.replica.offsets().log_start;
        self.log.advance_log_start(log_start, now)?;
        match rejection {
            Some(error) if log_start == start_before => Err(error),
            // The next fetch must report a new log start offset, because DeleteRecords waits for it.
            _ => Ok(Taken::Done(None)),
        }
    }

    // RENAME carry_out execute_action
    fn carry_out(
        &mut self,
        now: Now,
        // RENAME step action
        step: NextStep,
        last_unclean: LeaderEpoch,
    ) -> Result<Taken, LogError> {
        let cut;
        let truncated = match step {
            NextStep::Truncate(offset) => {
                tracing::debug!(
                    name: "a follower is truncated", partition = %self.log.partition(), %offset,
                    "truncating a replica to match its leader"
                );
                cut = self.what_is_lost(offset, last_unclean)?;
                self.log.truncate_to(offset, now)
            }
            NextStep::Restart(offset) => {
                tracing::info!(
                    name: "a follower is emptied", partition = %self.log.partition(), %offset,
                    "a replica has no records in common with its leader: deleting them and replicating from this offset"
                );
                cut = self.what_is_lost(offset, last_unclean)?;
                self.log.truncate_fully_and_start_at(offset, now)
            }
            NextStep::Retry => return Ok(Taken::Again),
            NextStep::Ignore | NextStep::Park | NextStep::Append => return Ok(Taken::Done(None)),
        };
        // Needed even after an error: fetching from the former end offset would leave a gap in the
        // log.
        self.replica
            .on_truncated(self.log.log_start_offset(), self.log.log_end_offset());
        truncated.map(|()| Taken::Done(cut))
    }

    /// Returns the possibly committed records that truncating at `offset` would remove.
    ///
    /// There are none if `offset` is at or above the high watermark and no unclean election has
    /// happened since the records were written. The high watermark alone is not enough, because a
    /// restart may have moved it back.
    // RENAME what_is_lost records_lost_by_truncation
    fn what_is_lost(
        &mut self,
        offset: Offset,
        last_unclean: LeaderEpoch,
    ) -> Result<Option<Cut>, LogError> {
        let offsets = self.replica.offsets();
        let last = self.log.epochs()?.latest();
        let is_unclean = last.is_some_and(|last| last.epoch < last_unclean);
        let Some(follower) = self.replica.follower() else {
            return Ok(None);
        };
        let leader = follower.leader();
        if offset >= offsets.log_end || !(is_unclean || offset < offsets.high_watermark) {
            return Ok(None);
        }
        let cut = offset.max(offsets.log_start)..offsets.log_end;
        Ok(Some(Cut {
            leader,
            leader_epoch: self.replica.leader_epoch(),
            extent: self.log.extent(cut.clone())?,
            offsets: cut,
            committed_below: offsets.high_watermark,
            is_unclean,
        }))
    }
}
