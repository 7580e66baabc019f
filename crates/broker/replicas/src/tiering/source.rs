//! Finds the remote records after which a replica can continue its log.

use std::sync::Arc;

use partition_log::RemoteState;
use remote_format::layout::{ObjectKind, object_key};
use remote_format::{RemotePartition, SegmentMetadata};
use tier_core::{CorruptObject, Lineage, RemoteLog, SegmentIndexes};
use types::{LeaderEpoch, Offset};

use super::catalogue::Shard;
use super::status::TierProblem;
use super::task::Task;

/// The readable part of a partition's remote records.
pub(super) struct Source {
    pub(super) partition: RemotePartition,
    /// Oldest first.
    pub(super) segments: Vec<Arc<SegmentMetadata>>,
    /// The state after the last segment.
    pub(super) state: RemoteState,
}

impl Task {
    /// Finds the newest segment whose objects exist, and the segments of its lineage. `is_wanted`
    /// gets the last epoch and the end of each candidate.
    pub(super) async fn find_source(
        &self,
        partition: &RemotePartition,
        is_wanted: impl Fn(Option<LeaderEpoch>, Offset) -> bool,
    ) -> Result<Option<Source>, TierProblem> {
        let shard = Shard::of(&self.shared.image.load(), partition)?;
        self.read_whole_catalogue(shard).await?;
        let log = self.remote_log(shard, partition)?;
        let last_epoch = |it: &SegmentMetadata| it.epochs.last().map(|(epoch, _)| *epoch);
        let finished = log.finished_from(log.reported_start());
        let mut candidates: Vec<_> = finished
            .filter(|it| is_wanted(last_epoch(it), it.end_offset.next()))
            .collect();
        candidates.sort_by_key(|it| (last_epoch(it), it.end_offset));
        while let Some(last) = candidates.pop() {
            let source = async {
                self.check_objects(&log.partition, last).await?;
                self.source_ending_with(&log, last, log.reported_start())
                    .await
            };
            match source.await {
                Err(problem) if problem.is_loss() => self.verify_store(shard).await?,
                source => return source.map(Some),
            }
        }
        Ok(None)
    }

    /// Returns the records from `log_start` on in the lineage of the segment `last`.
    pub(super) async fn source_ending_with(
        &self,
        log: &RemoteLog,
        last: &Arc<SegmentMetadata>,
        log_start: Offset,
    ) -> Result<Source, TierProblem> {
        let read = |it: &SegmentIndexes| Ok((it.epochs()?, it.producers()?));
        let (epochs, producers) = self.read_indexes(&log.partition, last, read).await?;
        let end = last.end_offset.next();
        let lineage = Lineage {
            epochs,
            log_start,
            local_start: end,
            log_end: end,
        };
        let slices = log.slices(log_start, &lineage);
        Ok(Source {
            partition: log.partition.clone(),
            segments: slices.map(|it| it.segment).collect(),
            state: RemoteState {
                offsets: log_start..end,
                epochs: lineage.epochs,
                producers,
            },
        })
    }

    /// Fails if an object of a segment is missing, its indexes are corrupt or its log is cut off.
    pub(super) async fn check_objects(
        &self,
        source: &RemotePartition,
        segment: &Arc<SegmentMetadata>,
    ) -> Result<(), TierProblem> {
        self.forget_indexes(segment);
        let expected = self
            .read_indexes(source, segment, |it| Ok(it.stored_size()))
            .await?;
        let key = object_key(source, segment.start_offset, segment.id, ObjectKind::Log);
        match self.size_of(&key).await? {
            size if size == expected => Ok(()),
            size => {
                let reason = CorruptObject(format!("it has {size} bytes instead of {expected}"));
                Err(TierProblem::corrupt(&key, &reason))
            }
        }
    }
}
