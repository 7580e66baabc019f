//! Decides which remote segments are copies of a replica's records.
//!
//! Offsets and leader epochs are not enough, because both repeat after a restore that was not
//! declared. A replica therefore lists a segment once it has uploaded it, or has compared the last
//! batch that they share. That precedes the deletion of local records. After a restore, it also
//! precedes any read, and the total retention.

use std::sync::Arc;

use partition_log::{LogError, RemoteSegments, segments_at};
use remote_format::layout::{ObjectKind, object_key};
use remote_format::{RemotePartition, SegmentMetadata};
use tier_core::{BatchCursor, CorruptObject, Lineage, RemoteLog};
use types::{Instant, Offset, Timestamp, Uuid};

use super::downloads::Loader;
use super::maintenance::TieredReplica;
use super::status::TierProblem;
use crate::partitions::PartitionState;

/// Maximum number of concurrent comparisons. Their downloads count against the readers' limits.
const COMPARISONS_MAX: u64 = 4;

/// What a replica knew about its records at one time.
pub(super) struct Evidence {
    pub(super) lineage: Lineage,
    pub(super) listed: Arc<RemoteSegments>,
    truncation_count: u64,
}

impl Evidence {
    /// Returns the last offset that `segment` shares with the log, unless the segment is listed or
    /// there is nothing to compare it with.
    fn offset_to_compare(&self, segment: &SegmentMetadata) -> Option<Offset> {
        if self.listed.contains_key(&segment.id) {
            return None;
        }
        let last = Offset(self.lineage.common_end(segment)?.0 - 1);
        let is_known =
            last >= self.lineage.local_start || segments_at(&self.listed, last).next().is_some();
        (last >= self.lineage.log_start && is_known).then_some(last)
    }
}

/// Returns whether the entry of a segment is from before a restore, and has not been compared.
pub(super) fn awaits_comparison(
    log: &RemoteLog,
    listed: &RemoteSegments,
    id: Uuid,
    last_restore: Timestamp,
) -> bool {
    !listed.contains_key(&id) && log.is_older(id, last_restore)
}

impl PartitionState {
    pub(super) fn evidence(&mut self) -> Result<Evidence, LogError> {
        Ok(Evidence {
            lineage: self.lineage()?,
            listed: self.log.remote_segments()?,
            truncation_count: self.log.truncation_count(),
        })
    }
}

impl TieredReplica<'_> {
    pub(super) async fn evidence(&self) -> Result<Evidence, TierProblem> {
        self.change(|state, _| state.evidence()).await
    }

    /// Lists the new segments of the catalogue, or withdraws them. Returns the first problem.
    pub(super) async fn check_new_segments(&self) -> Result<(), TierProblem> {
        self.unlist_withdrawn_segments().await?;
        let evidence = self.evidence().await?;
        let lineage = &evidence.lineage;
        // A rebuilt follower has nothing to compare, and must accept the catalogue.
        let (accepted, comparable): (Vec<_>, Vec<_>) = self.with_log(|log| {
            let segments = log.segments_to_compare(lineage, self.last_restore());
            (segments.cloned()).partition(|it| evidence.offset_to_compare(it).is_none())
        })?;
        self.list(&accepted, &evidence).await?;
        let mut first_loss = Ok(());
        for segment in comparable {
            match self.confirm_content(&segment, &evidence).await {
                Err(problem) if !problem.is_loss() => return Err(problem),
                // A lost copy of local records is replaced before those are deleted.
                Err(_) if segment.start_offset >= lineage.local_start => {}
                checked => first_loss = first_loss.and(checked.map(drop)),
            }
        }
        first_loss
    }

    /// Returns how far the entries of `log` may raise the log start offset before all are compared.
    pub(super) fn retention_limit(&self, log: &RemoteLog, evidence: &Evidence) -> Offset {
        let (lineage, restored_at) = (&evidence.lineage, self.last_restore());
        let mut slices = log.slices(lineage.log_start, lineage);
        let is_pending = |id| awaits_comparison(log, &evidence.listed, id, restored_at);
        match slices.find(|it| is_pending(it.segment.id)) {
            // Its size counts against the earlier segments.
            Some(it) if it.offsets.start < lineage.local_start => lineage.log_start,
            first => first.map_or(Offset::MAX, |it| it.offsets.start),
        }
    }

    /// Lists `segment` if it has this replica's records, and returns whether it has. Otherwise a
    /// leader withdraws it from the catalogue, and a follower fails.
    pub(super) async fn confirm_content(
        &self,
        segment: &Arc<SegmentMetadata>,
        evidence: &Evidence,
    ) -> Result<bool, TierProblem> {
        let difference = self.find_difference(segment, evidence).await?;
        match difference {
            None => self.list(&[Arc::clone(segment)], evidence).await?,
            Some(offset) => self.withdraw(segment, offset, evidence).await?,
        }
        Ok(difference.is_none())
    }

    /// Fails if `segment`, which is of this log's history, lacks local records. Those may have
    /// returned to a skipped gap after the upload.
    pub(super) async fn check_completeness(
        &self,
        source: &RemotePartition,
        segment: &SegmentMetadata,
        lineage: &Lineage,
    ) -> Result<(), TierProblem> {
        let offsets = segment.start_offset..lineage.common_end(segment).unwrap_or_default();
        let local = self.change(move |state, _| match state.log.topic_was_compacted() {
            true => Ok(0),
            // The copy is what replaces corrupt records.
            false => match state.log.bytes_in(offsets) {
                Err(LogError::Corrupt { .. }) => Ok(0),
                bytes => bytes,
            },
        });
        let (local, remote) = (local.await?, segment.size);
        if local <= remote {
            return Ok(());
        }
        let key = object_key(source, segment.start_offset, segment.id, ObjectKind::Log);
        let reason = format!("it has {remote} bytes of records, but this replica has {local}");
        Err(TierProblem::corrupt(&key, &CorruptObject(reason)))
    }

    /// Returns an offset at which `segment` has another record than this replica. Histories that
    /// have diverged stay different, so one batch is enough.
    pub(super) async fn find_difference(
        &self,
        segment: &Arc<SegmentMetadata>,
        evidence: &Evidence,
    ) -> Result<Option<Offset>, TierProblem> {
        let Some(last) = evidence.offset_to_compare(segment) else {
            return Ok(None);
        };
        let checksums = async {
            let found = self.checksum_at(segment, last).await?;
            Ok(found.zip(self.own_checksum_at(last, evidence).await?))
        };
        let slots = &self.task.tiering.comparisons;
        let checksums: Result<_, TierProblem> =
            self.task.in_slot(slots, COMPARISONS_MAX, checksums).await;
        let differs = match checksums {
            // One of two copies is lost. Within one history, the new one has replaced the other.
            Err(problem) if problem.is_loss() && last < evidence.lineage.local_start => {
                self.with_log(|log| log.is_older(segment.id, self.last_restore()))?
            }
            checksums => checksums?.is_some_and(|(found, own)| found != own),
        };
        Ok(differs.then_some(last))
    }

    /// Reads the checksum from the local log, or else from a listed segment.
    async fn own_checksum_at(
        &self,
        offset: Offset,
        evidence: &Evidence,
    ) -> Result<Option<u32>, TierProblem> {
        let lineage = &evidence.lineage;
        if offset >= lineage.local_start {
            let read = self.change(move |state, _| state.log.batch_crc_before(offset.next()));
            return read.await;
        }
        let mut result = Ok(None);
        for (id, start) in segments_at(&evidence.listed, offset) {
            let read = async {
                match self.read_metadata(start, id).await? {
                    Some(own) if lineage.common_end(&own) > Some(offset) => {
                        self.checksum_at(&own, offset).await
                    }
                    _ => Ok(None),
                }
            };
            match read.await {
                Ok(None) => {}
                Err(problem) if problem.is_loss() => result = Err(problem),
                read => return read,
            }
        }
        result
    }

    /// Returns the CRC of the batch with `offset`, unless compaction has changed that batch.
    async fn checksum_at(
        &self,
        segment: &Arc<SegmentMetadata>,
        offset: Offset,
    ) -> Result<Option<u32>, TierProblem> {
        let (task, partition) = (self.task, &self.partition);
        let indexes = task.load(partition, |it| it.indexes(segment)).await?;
        let mut cursor = BatchCursor::new(&indexes, offset);
        let next = |it: &mut Loader<'_>| it.next_batch(&indexes, &mut cursor, u64::MAX);
        let header = task.load(partition, next).await?.map(|it| *it.header());
        let header = header.filter(|it| it.base_offset <= offset && it.is_uncompacted());
        Ok(header.map(|it| it.crc))
    }

    /// Reads a segment's description from its manifest. Kafka's plugin may have omitted it.
    pub(super) async fn read_metadata(
        &self,
        start: Offset,
        id: Uuid,
    ) -> Result<Option<Arc<SegmentMetadata>>, TierProblem> {
        let name = Arc::new(SegmentMetadata {
            id,
            start_offset: start,
            ..Default::default()
        });
        let manifest = self.task.load(&self.partition, |it| it.manifest(&name));
        let segment = manifest.await?.segment(id);
        Ok(segment.filter(|it| it.start_offset == start).map(Arc::new))
    }

    fn last_restore(&self) -> Timestamp {
        self.shard.last_restore(&self.task.shared.image.load())
    }

    /// Lists the segments that `evidence` lacks. Fails if the log was truncated since.
    async fn list(
        &self,
        segments: &[Arc<SegmentMetadata>],
        evidence: &Evidence,
    ) -> Result<(), TierProblem> {
        let segments = segments.iter().map(Arc::as_ref);
        let new = Vec::from_iter(segments.filter(|it| !evidence.listed.contains_key(&it.id)));
        let count = evidence.truncation_count;
        self.list_if(&new, move |state| state.log.truncation_count() == count)
            .await
    }

    /// Adds segments to the list. Fails unless `is_unchanged` holds under the partition lock.
    pub(super) async fn list_if(
        &self,
        segments: &[&SegmentMetadata],
        is_unchanged: impl FnOnce(&PartitionState) -> bool + Send + 'static,
    ) -> Result<(), TierProblem> {
        if segments.is_empty() {
            return Ok(());
        }
        let entry = |it: &&SegmentMetadata| (it.id, it.start_offset..=it.end_offset);
        let entries = segments.iter().map(entry).collect();
        let file = self.change(move |state, _| {
            (is_unchanged(state).then(|| state.log.list_remote_segments(entries))).transpose()
        });
        match file.await? {
            Some(file) => self.flush_files(file.as_slice()).await,
            None => Err(TierProblem::local("the log or its leader has changed")),
        }
    }

    /// Removes the entry of a segment that differs at `offset`. Fails unless this is the leader.
    async fn withdraw(
        &self,
        segment: &SegmentMetadata,
        offset: Offset,
        evidence: &Evidence,
    ) -> Result<(), TierProblem> {
        let (start, count) = (segment.start_offset, evidence.truncation_count);
        let key = object_key(&self.partition, start, segment.id, ObjectKind::Log);
        let term = self.change(move |state, _| {
            let is_current = state.log.truncation_count() == count;
            Ok((state.term()).filter(|_| is_current && state.is_serving_leader()))
        });
        let Some(term) = term.await? else {
            return Err(TierProblem::local(format!(
                "cannot confirm that the object {key} has this replica's record at offset {offset}"
            )));
        };
        let writer = self.writer(term, evidence.lineage.log_start);
        writer
            .write(tier_core::withdrawal(segment.id).into())
            .await?;
        (self.task.tiering)
            .with_partition(self.hosted, |it| it.next_inventory = Instant::default());
        tracing::warn!(name: "a segment is withdrawn", partition = %self.hosted.name, %offset,
            "the object {key} is probably from before a restore: it has other records than this \
             log, or cannot be compared because an object is lost. Its entry is removed from the \
             catalogue, and no object is deleted");
        Ok(())
    }

    /// Follows the decisions of the leader, because this replica may have had nothing to compare.
    async fn unlist_withdrawn_segments(&self) -> Result<(), TierProblem> {
        let log = self.task.remote_log(self.shard, &self.partition)?;
        let (shared, hosted) = (&self.task.shared, self.hosted);
        let is_synced_follower = (shared.image.load())
            .partition(hosted.topic_id, hosted.name.partition)
            .is_some_and(|it| {
                it.has_leader() && it.leader != shared.id && it.in_sync.contains(&shared.id)
            });
        if !is_synced_follower || log.withdrawn().is_empty() {
            return Ok(());
        }
        let unlisted = self.change(move |state, _| {
            (state.log).unlist_remote_segments(|id, _| log.withdrawn().contains(&id))
        });
        unlisted.await
    }
}
