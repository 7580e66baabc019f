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
use tier_core::{CorruptObject, Lineage, SegmentIndexes};
use types::{LeaderEpoch, Now, Offset};

use super::catalogue::Shard;
use super::catalogue_writer::{CatalogueWriter, Term};
use super::maintenance::TieredReplica;
use super::status::TierProblem;
use super::upload;
use crate::Replicas;
use crate::partitions::{Marker, PartitionState};
use crate::runtime::context::Context;
use crate::runtime::shared::ImageView;
use crate::waiting::Waiter;

/// The readable part of a deleted partition.
struct Source {
    partition: RemotePartition,
    /// Oldest first.
    segments: Vec<Arc<SegmentMetadata>>,
    /// The state after the last segment.
    state: RemoteState,
}

impl PartitionState {
    /// Returns whether this is a leader that must restore its records before it serves clients.
    pub fn is_restoring(&self) -> bool {
        self.settings.topic.remote.restore_from.is_some()
            && self.log.config().tiered
            && matches!(self.replica.role(), Role::Leader(_))
            && self.restored_epoch != self.replica.leader_epoch()
            && self.log.log_start_offset() == self.log.log_end_offset()
    }

    /// Returns whether the record at `offset` came from the deleted topic, as long as the restore's
    /// setting exists.
    fn is_restored(&self, offset: Offset) -> bool {
        let epoch = self
            .log
            .loaded_epochs()
            .and_then(|it| it.epoch_for_offset(offset));
        let source = self.settings.topic.remote.restore_from.as_ref();
        source
            .zip(epoch)
            .is_some_and(|(source, epoch)| epoch < source.leader_epoch)
    }

    /// Returns whether a restored transaction has no committed marker yet.
    pub(super) fn has_restored_transaction(&mut self) -> bool {
        self.first_unstable()
            .is_some_and(|first| self.is_restored(first))
    }

    /// Continues the leader's empty log after the restored records, if there are any.
    fn finish_restore(&mut self, state: Option<RemoteState>, now: Now) -> Result<(), LogError> {
        let epoch = self.replica.leader_epoch();
        if let Some(mut state) = state {
            // Retention may have moved the start of the log under an earlier leader.
            state.offsets.start = state.offsets.start.max(self.log.log_start_offset());
            let rebuilt = self.log.start_after_remote(state, now);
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
        let source = self.find_source(partition, term.epoch).await?;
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

    /// Finds the newest segment whose objects exist, and the segments of its lineage.
    async fn find_source(
        &self,
        partition: RemotePartition,
        epoch: LeaderEpoch,
    ) -> Result<Option<Source>, TierProblem> {
        let task = self.task;
        let shard = {
            let image = task.shared.image.load();
            if image.topics().by_id(partition.topic_id).is_some() {
                return Err(TierProblem::local(
                    "the source of the restore has not been deleted",
                ));
            }
            Shard::of(&image, &partition)?
        };
        task.refresh_catalogue(shard).await?;
        let log = task.remote_log(shard, &partition)?;
        let last_epoch = |it: &SegmentMetadata| it.epochs.last().map(|(epoch, _)| *epoch);
        let finished = log.finished_from(log.reported_start());
        let mut candidates: Vec<_> = finished.filter(|it| last_epoch(it) < Some(epoch)).collect();
        candidates.sort_by_key(|it| (last_epoch(it), it.end_offset));
        while let Some(last) = candidates.pop() {
            let read = |it: &SegmentIndexes| Ok((it.epochs()?, it.producers()?));
            let state = task.read_indexes(&log.partition, last, read).await;
            let (epochs, producers) =
                match self.check_objects(&log.partition, last).await.and(state) {
                    Err(problem) if problem.is_loss() => continue,
                    state => state?,
                };
            let end = last.end_offset.next();
            let lineage = Lineage {
                epochs,
                log_start: log.reported_start(),
                local_start: end,
                log_end: end,
            };
            let slices = log.slices(lineage.log_start, &lineage);
            let segments = slices.map(|it| it.segment).collect();
            let (offsets, epochs) = (lineage.log_start..end, lineage.epochs);
            let state = RemoteState {
                offsets,
                epochs,
                producers,
            };
            let partition = log.partition.clone();
            return Ok(Some(Source {
                partition,
                segments,
                state,
            }));
        }
        Ok(None)
    }

    /// Fails if an object of a segment is missing, its indexes are corrupt or its log is cut off.
    async fn check_objects(
        &self,
        source: &RemotePartition,
        segment: &Arc<SegmentMetadata>,
    ) -> Result<(), TierProblem> {
        let expected = self
            .task
            .read_indexes(source, segment, |it| Ok(it.stored_size()))
            .await?;
        let key = object_key(source, segment.start_offset, segment.id, ObjectKind::Log);
        match self.task.size_of(&key).await? {
            size if size == expected => Ok(()),
            size => {
                let reason = CorruptObject(format!("it has {size} bytes instead of {expected}"));
                Err(TierProblem::corrupt(&key, &reason))
            }
        }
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
        self.check_objects(source, segment).await?;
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

    /// Aborts the restored transactions whose markers were never uploaded. They would block
    /// `read_committed` consumers forever.
    pub(super) async fn abort_restored_transactions(&self) -> Result<(), TierProblem> {
        let hosted = Arc::clone(self.hosted);
        let abort = move |replicas: &Replicas, cx: &mut Context<'_>| {
            let image = replicas.shared.image.load();
            for open in hosted.open_transactions_if_leader() {
                if !hosted.lock().is_restored(open.first_offset) {
                    continue;
                }
                let marker = Marker {
                    producer_id: open.producer_id,
                    producer_epoch: open.producer_epoch,
                    is_epoch_bumped: false,
                    coordinator_epoch: open.coordinator_epoch,
                    committed: false,
                };
                let (view, waiter) = (ImageView(&image), || Waiter::Nobody);
                let appended =
                    hosted.append_marker(cx.now, &marker, waiter, &view, &mut cx.effects);
                appended.map_err(|it| format!("cannot abort a restored transaction: {it:?}"))?;
                tracing::warn!(partition = %hosted.name, first_offset = %open.first_offset,
                    "aborted a restored transaction whose outcome is lost");
            }
            Ok::<(), String>(())
        };
        self.task.with(abort).await.map_err(TierProblem::local)
    }
}
