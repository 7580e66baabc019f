//! Deletes the local segments that exceed the local retention, or that keep a leader from reading
//! the copies of its corrupt records.
//!
//! Each replica first asks its own store for their copies. The catalogue alone is no proof, because
//! the leader may have uploaded them to another store, or they may have been removed since. A
//! leader uploads a missing, corrupt or incomplete copy again. The copy must also have the
//! replica's [records](super::copies).

use std::sync::Arc;
use std::time::Duration;

use environment::File;
use partition_log::{LogError, Retention};
use remote_format::{SegmentMetadata, SegmentState};
use tier_core::Lineage;
use types::{Instant, Now, Offset};

use super::copies::Evidence;
use super::maintenance::TieredReplica;
use super::status::TierProblem;
use crate::partitions::PartitionState;

/// Maximum number of partitions that confirm copies at the same time.
const CONFIRMATIONS_MAX: u64 = 16;

/// How many task intervals the confirmations must fail for. A count of attempts would hide a store
/// that hangs, because each attempt then waits for the timeouts of other partitions.
const INTERVALS_BEFORE_REPORT: u32 = 2;

/// Why a replica cannot confirm or compare a copy.
#[derive(Debug)]
pub(super) struct Unconfirmed {
    /// The start of the first of the consecutive attempts that have failed.
    since: Instant,
    pub(super) is_persistent: bool,
    pub(super) problem: TierProblem,
}

impl TieredReplica<'_> {
    /// Deletes the segments that are due. An unconfirmed copy is reported, but is no error, so that
    /// uploads and the total retention continue.
    pub(super) async fn delete_local_segments(&self) -> Result<(), TierProblem> {
        let (task, mut confirmed_end, mut failure) = (self.task, Offset::ZERO, None);
        let started_at = task.now().instant;
        let check_failure = self.check_new_segments().await.err();
        while let Some((evidence, end)) = self.find_copied_segment().await? {
            if end > confirmed_end {
                let confirm = self.confirm_copies(&evidence, end);
                let slots = &task.tiering.confirmations;
                failure = task.in_slot(slots, CONFIRMATIONS_MAX, confirm).await.err();
                confirmed_end = end;
            }
            if failure.is_some() || !self.delete_first_segment(end).await? {
                break;
            }
        }
        let (now, interval) = (task.now().instant, task.shared.config.tiering.task_interval);
        task.tiering.with_partition(self.hosted, |tier| {
            let since = tier.unconfirmed.take().map_or(started_at, |it| it.since);
            tier.unconfirmed = failure.or(check_failure).map(|problem| Unconfirmed {
                since,
                is_persistent: now.since(since) >= interval.saturating_mul(INTERVALS_BEFORE_REPORT),
                problem,
            });
        });
        Ok(())
    }

    /// Returns the end of the first segment, if it exceeds the retention and is catalogued. Also
    /// queues the segments that were deleted before for removal.
    async fn find_copied_segment(&self) -> Result<Option<(Evidence, Offset)>, TierProblem> {
        let log = self.task.remote_log(self.shard, &self.partition)?;
        let found = self.change(move |state, now| {
            let evidence = state.evidence()?;
            let copied_end = log.copied_end(evidence.lineage.local_start, &evidence.lineage);
            let end = match state.local_retention(copied_end) {
                Some(limits) => state.log.first_excess_segment_end(limits, now)?,
                None => None,
            };
            state.log.take_removal(now.instant).queue();
            let end = end.filter(|end| *end <= copied_end);
            Ok(end.map(|end| (evidence, end)))
        });
        found.await
    }

    /// Fails unless the store has the objects from which the local records below `end` are read.
    pub(super) async fn confirm_copies(
        &self,
        evidence: &Evidence,
        end: Offset,
    ) -> Result<(), TierProblem> {
        let lineage = &evidence.lineage;
        let copies: Vec<Arc<SegmentMetadata>> = self.with_log(|log| {
            let slices = log.slices(lineage.local_start, lineage);
            let needed = slices.take_while(|it| it.offsets.start < end);
            needed.map(|it| it.segment).collect()
        })?;
        for copy in copies {
            let checked = async {
                self.task.check_objects(&self.partition, &copy).await?;
                self.confirm_content(&copy, evidence).await
            };
            let (problem, may_replace) = match checked.await {
                Ok(true) => match self
                    .check_completeness(&self.partition, &copy, lineage)
                    .await
                {
                    Ok(()) => continue,
                    // The copy is intact, and may have the records of a gap in this log.
                    Err(problem) => (problem, !self.has_unlisted_gap(&copy, lineage).await?),
                },
                Ok(false) => return Err(TierProblem::local("a copy has other records")),
                Err(problem) => (problem, true),
            };
            if !problem.is_loss() {
                return Err(problem);
            }
            if may_replace {
                self.task.verify_store(self.shard).await?;
                self.replace_copy(&copy, lineage).await?;
            }
            let message = format!("{}, so its local segment is kept", problem.message);
            return Err(TierProblem::new(problem.kind, message));
        }
        Ok(())
    }

    async fn has_unlisted_gap(
        &self,
        copy: &SegmentMetadata,
        lineage: &Lineage,
    ) -> Result<bool, TierProblem> {
        let offsets = copy.start_offset.max(lineage.local_start)..copy.end_offset.next();
        self.change(move |state, _| state.log.has_unlisted_gap(offsets))
            .await
    }

    /// Uploads the records of a lost copy again, if this is the leader and has all of them.
    async fn replace_copy(
        &self,
        copy: &SegmentMetadata,
        lineage: &Lineage,
    ) -> Result<(), TierProblem> {
        let (mut next, last) = (copy.start_offset.max(lineage.log_start), copy.end_offset);
        let found = self.change(move |state, now| {
            let mut segments = Vec::new();
            while (state.log.local_start_offset()..=last).contains(&next)
                && let Some(segment) = state.next_segment_to_copy(next, now)?
            {
                next = segment.offsets.end;
                segments.push(segment);
            }
            let is_possible = next > last && !state.awaits_remote_records();
            Ok(state.term().zip(is_possible.then_some(segments)))
        });
        let Some((term, segments)) = found.await? else {
            return Ok(());
        };
        let writer = self.writer(term, lineage.log_start);
        for segment in segments {
            self.upload(&writer, segment).await?;
        }
        tracing::warn!(partition = %self.hosted.name, from = %copy.start_offset, to = %last,
            "uploaded records again, because their copy was missing or corrupt");
        writer.update(&[copy.id], SegmentState::DeleteStarted).await
    }

    /// Takes one step in deleting the first segment, if it ends at or below `confirmed_end`.
    /// Returns whether it did.
    async fn delete_first_segment(&self, confirmed_end: Offset) -> Result<bool, TierProblem> {
        let log = self.task.remote_log(self.shard, &self.partition)?;
        let files = self.change(move |state, now| {
            // The log may have been truncated since the copies were confirmed.
            let lineage = state.lineage()?;
            let copied_end = log.copied_end(lineage.local_start, &lineage);
            state.delete_copied_segment(copied_end, confirmed_end, now)
        });
        let files = files.await?;
        self.flush_files(&files).await?;
        Ok(!files.is_empty())
    }
}

impl PartitionState {
    /// Returns `None` if the local retention does not apply.
    fn local_retention(&self, copied_end: Offset) -> Option<Retention> {
        let sealed_end = copied_end.min(self.log.active_segment_base());
        let hides_copy = self.log.config().tiered
            && self.replica.leader().is_some()
            && (self.log.confirmed_corrupt_ranges().next()).is_some_and(|it| it.start < sealed_end);
        let remote = &self.settings.topic.remote;
        (hides_copy || self.copies_segments()).then(|| Retention {
            time: (remote.local_retention_ms).map(|it| Duration::from_millis(it.unsigned_abs())),
            bytes: hides_copy.then_some(0).or(remote.local_retention_bytes),
        })
    }

    fn delete_copied_segment(
        &mut self,
        copied_end: Offset,
        confirmed_end: Offset,
        now: Now,
    ) -> Result<Vec<Arc<dyn File>>, LogError> {
        let Some(limits) = self.local_retention(copied_end) else {
            return Ok(Vec::new());
        };
        // Until a follower has compared its log with the leader's, its tail may be truncated.
        let committed = self.replica.offsets().high_watermark;
        self.log
            .delete_copied_segment(copied_end.min(confirmed_end).min(committed), limits, now)
    }
}
