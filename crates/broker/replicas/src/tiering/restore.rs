//! Restores a partition of a new topic from the objects of a deleted one.
//!
//! The leader copies the objects inside the store, catalogues them, and continues its empty log
//! after them. Its followers then rebuild theirs as usual. Every step can be repeated, so a new
//! leader resumes the work. Clients are rejected until the log has been rebuilt.

use std::sync::Arc;

use environment::StoreRequest;
use partition_log::{LogError, RemoteState};
use remote_format::layout::{ObjectKind, object_key};
use remote_format::{Change, RemotePartition, SegmentMetadata, SegmentState};
use replica_core::Role;
use types::Now;

use super::catalogue_writer::{CatalogueWriter, Term};
use super::maintenance::TieredReplica;
use super::source::Source;
use super::status::TierProblem;
use super::upload;
use crate::partitions::PartitionState;

impl PartitionState {
    /// Returns whether this is a leader that must restore its records before it serves clients.
    pub(super) fn is_restoring(&self) -> bool {
        self.settings.topic.remote.restore_from.is_some()
            && self.log.config().tiered
            && matches!(self.replica.role(), Role::Leader(_))
            && self.restored_epoch != self.replica.leader_epoch()
            && self.log.log_start_offset() == self.log.log_end_offset()
    }

    /// Continues the leader's log after the restored records, if there are any.
    pub(super) fn finish_restore(
        &mut self,
        state: Option<RemoteState>,
        now: Now,
    ) -> Result<(), LogError> {
        let epoch = self.replica.leader_epoch();
        if let Some(mut state) = state {
            // Retention may have moved the start of the log under an earlier leader.
            state.offsets.start = state.offsets.start.max(self.log.log_start_offset());
            let rebuilt = self.log.start_after_remote(state, now);
            self.replica
                .on_unserved_tail_removed(self.log.log_end_offset());
            let no_brokers = |_| None;
            // The only effect is a new high watermark, which the caller notices itself.
            let _ = self
                .replica
                .on_appended(now.instant, self.log.log_end_offset(), &no_brokers);
            self.replica.advance_log_start(self.log.log_start_offset());
            let _ = self
                .replica
                .on_flushed(now.instant, self.log.flushed_end(), &no_brokers);
            self.log.assign_epoch(epoch).and(rebuilt)?;
        }
        self.restored_epoch = epoch;
        Ok(())
    }
}

impl TieredReplica<'_> {
    pub(super) async fn restore(&self, term: Term) -> Result<(), TierProblem> {
        let read = |state: &mut PartitionState, _| {
            Ok((
                state.settings.topic.remote.restore_from.clone(),
                state.log.log_end_offset(),
            ))
        };
        let (Some(from), log_end) = self.change(read).await? else {
            return Ok(());
        };
        let partition = RemotePartition {
            topic: from.name,
            topic_id: from.topic_id,
            partition: self.partition.partition,
        };
        if (self
            .task
            .shared
            .image
            .load()
            .topics()
            .by_id(partition.topic_id))
        .is_some()
        {
            return Err(TierProblem::local(
                "the source of the restore has not been deleted",
            ));
        }
        let is_older = |epoch, _| epoch < Some(term.epoch);
        let source = self.task.find_source(&partition, is_older).await?;
        let state = match source.filter(|it| it.state.offsets.end > log_end) {
            Some(source) => Some(self.copy_source(source, term).await?),
            None => None,
        };
        let offsets = state
            .as_ref()
            .map_or(log_end..log_end, |it| it.offsets.clone());
        let finished = self.change(move |replica, now| {
            let is_current = replica.term() == Some(term) && replica.is_restoring();
            is_current
                .then(|| replica.finish_restore(state, now))
                .transpose()
        });
        if finished.await?.is_some() {
            tracing::info!(name: "a partition is restored", partition = %self.hosted.name,
                from = %offsets.start, below = %offsets.end,
                "restored the records of a deleted topic");
        }
        Ok(())
    }

    /// Copies the segments that still exist. Returns the state from the first of them on.
    async fn copy_source(&self, source: Source, term: Term) -> Result<RemoteState, TierProblem> {
        let Source {
            partition,
            segments,
            mut state,
        } = source;
        let (tiering, writer) = (&self.task.tiering, self.writer(term, state.offsets.start));
        let total_bytes = segments.iter().map(|it| it.size).sum();
        let (mut first, mut copied_bytes) = (None, 0);
        for segment in segments {
            let limit = upload::concurrency(&tiering.settings());
            let copy = self.copy_objects(&writer, &partition, &segment);
            match self.task.in_slot(&tiering.uploads, limit, copy).await {
                Ok(()) => drop(first.get_or_insert(segment.start_offset)),
                Err(problem) if problem.is_loss() => {
                    tracing::error!(partition = %self.hosted.name, from = %segment.start_offset,
                        to = %segment.end_offset,
                        "cannot restore these offsets: {}", problem.message);
                }
                Err(problem) => return Err(problem),
            }
            copied_bytes += segment.size;
            tiering.with_partition(self.hosted, |tier| {
                (tier.restore.copied_bytes, tier.restore.total_bytes) = (copied_bytes, total_bytes);
            });
        }
        let first = first.ok_or_else(|| TierProblem::no_segment(state.offsets.start))?;
        state.offsets.start = state.offsets.start.max(first);
        Ok(state)
    }

    async fn copy_objects(
        &self,
        writer: &CatalogueWriter<'_>,
        source: &RemotePartition,
        segment: &Arc<SegmentMetadata>,
    ) -> Result<(), TierProblem> {
        let is_same = |it: &Arc<SegmentMetadata>| {
            SegmentMetadata {
                id: it.id,
                custom: None,
                ..SegmentMetadata::clone(segment)
            } == **it
        };
        if self.with_log(|log| log.finished_at(segment.start_offset).any(is_same))? {
            return Ok(());
        }
        let (task, start, id) = (
            self.task,
            segment.start_offset,
            self.task.shared.random_id(),
        );
        task.verify_store(self.shard).await?;
        task.check_objects(source, segment).await?;
        let mut objects = Vec::new();
        for kind in ObjectKind::ALL {
            let from = object_key(source, start, segment.id, kind);
            let size = task.size_of(&from).await?;
            objects.push((from, object_key(&self.partition, start, id, kind), size));
        }
        let copy = SegmentMetadata {
            id,
            custom: None,
            ..SegmentMetadata::clone(segment)
        };
        writer
            .write(vec![Change::Segment(copy, SegmentState::CopyStarted)])
            .await?;
        self.expect_state(id, SegmentState::CopyStarted)?;
        for (from, to, size) in objects {
            task.store(StoreRequest::Copy {
                from,
                to: to.clone(),
            })
            .await?;
            task.verify_size(&to, size).await?;
        }
        writer.update(&[id], SegmentState::CopyFinished).await?;
        self.expect_state(id, SegmentState::CopyFinished)
    }
}
