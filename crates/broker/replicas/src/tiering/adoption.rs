//! Catalogues the stored segments whose entries were lost.
//!
//! A segment is needed if it fills a gap: the leader's log proves that those offsets were uploaded,
//! and its epochs identify the copy. After a restore that was not declared, two histories can share
//! both offsets and epochs. Nothing then shows which is this log's, so the operator must choose.

use std::collections::BTreeMap;
use std::sync::Arc;

use remote_format::layout::{ObjectKind, object_key, parse_file_name, partition_directory};
use remote_format::{Change, SegmentMetadata, SegmentState};
use tier_core::{BatchCursor, Lineage, RemoteLog};
use types::{Offset, Uuid};

use super::catalogue_writer::Term;
use super::maintenance::TieredReplica;
use super::status::{TierProblem, TierProblemKind};

/// Needed segments that overlap one another, ordered by their start offsets.
type Group = Vec<Arc<SegmentMetadata>>;

impl TieredReplica<'_> {
    /// Catalogues the needed segments among the objects with these `sizes`. Returns the first
    /// conflict that prevents this for some of them, if any.
    pub(super) async fn adopt_all(
        &self,
        sizes: &BTreeMap<String, u64>,
        term: Term,
        lineage: &Lineage,
    ) -> Result<Option<TierProblem>, TierProblem> {
        let directory = partition_directory(&self.partition);
        let names = (sizes.keys()).filter_map(|key| parse_file_name(key.strip_prefix(&directory)?));
        let (mut group, mut conflict) = (Group::new(), None);
        for (start, id, kind) in names {
            if kind != ObjectKind::Manifest || start >= lineage.local_start {
                continue;
            }
            if group.iter().rev().all(|it| it.end_offset < start) {
                self.adopt_group(std::mem::take(&mut group), &mut conflict, term, lineage)
                    .await?;
            }
            match self.read_if_needed(start, id, lineage).await {
                Err(problem) if problem.is_loss() => {
                    tracing::warn!(partition = %self.hosted.name,
                        "cannot catalogue a stored segment: {}", problem.message);
                }
                segment => group.extend(segment?),
            }
        }
        self.adopt_group(group, &mut conflict, term, lineage)
            .await?;
        Ok(conflict)
    }

    /// Returns a stored segment if it would fill a gap. Fails if it is incomplete.
    async fn read_if_needed(
        &self,
        start: Offset,
        id: Uuid,
        lineage: &Lineage,
    ) -> Result<Option<Arc<SegmentMetadata>>, TierProblem> {
        let is_unfinished = |it: &RemoteLog| {
            it.segment(id)
                .is_none_or(|it| it.state == SegmentState::CopyStarted)
        };
        if !self.with_log(is_unfinished)? {
            return Ok(None);
        }
        let name = Arc::new(SegmentMetadata {
            id,
            start_offset: start,
            ..Default::default()
        });
        let manifest = self.task.load(&self.partition, |it| it.manifest(&name));
        let Some(segment) = manifest.await?.segment(id).map(Arc::new) else {
            return Ok(None);
        };
        if segment.start_offset != start
            || !self.with_log(|log| log.should_adopt(&segment, lineage))?
        {
            return Ok(None);
        }
        self.task.check_objects(&self.partition, &segment).await?;
        Ok(Some(segment))
    }

    /// Catalogues a group, unless its segments differ. Histories that have diverged stay different,
    /// so no later overlap needs a comparison.
    async fn adopt_group(
        &self,
        mut group: Group,
        conflict: &mut Option<TierProblem>,
        term: Term,
        lineage: &Lineage,
    ) -> Result<(), TierProblem> {
        if conflict.is_none() {
            *conflict = match self.find_conflict(&group, lineage).await {
                Err(problem) if problem.is_loss() => Some(problem),
                found => found?,
            };
        }
        if conflict.is_some() && group.len() > 1 {
            return Ok(());
        }
        // A segment may differ from this log after the gap, where nothing was compared with it.
        group.sort_by_key(|it| it.end_offset);
        for segment in group {
            if self.with_log(|log| log.should_adopt(&segment, lineage))? {
                self.adopt(&segment, term, lineage).await?;
            }
        }
        Ok(())
    }

    /// Compares each two overlapping segments at the last offset that both share with this log.
    async fn find_conflict(
        &self,
        group: &Group,
        lineage: &Lineage,
    ) -> Result<Option<TierProblem>, TierProblem> {
        let end_of = |it: &SegmentMetadata| lineage.common_end(it).unwrap_or(it.start_offset);
        for (index, first) in group.iter().enumerate() {
            let later = group.iter().skip(index + 1);
            for second in later.take_while(|it| it.start_offset < end_of(first)) {
                let last = Offset(end_of(first).min(end_of(second)).0 - 1);
                if self.checksum_at(first, last).await? != self.checksum_at(second, last).await? {
                    return Ok(Some(self.conflict([first, second], last)));
                }
            }
        }
        Ok(None)
    }

    fn conflict(&self, segments: [&SegmentMetadata; 2], offset: Offset) -> TierProblem {
        let [first, second] =
            segments.map(|it| object_key(&self.partition, it.start_offset, it.id, ObjectKind::Log));
        let message = format!(
            "the objects {first} and {second} are not in the catalogue, and have different records \
             at offset {offset}"
        );
        TierProblem::new(TierProblemKind::Conflict, message)
    }

    /// Returns the CRC of the batch with `offset`.
    async fn checksum_at(
        &self,
        segment: &Arc<SegmentMetadata>,
        offset: Offset,
    ) -> Result<Option<u32>, TierProblem> {
        let (task, partition) = (self.task, &self.partition);
        let indexes = task.load(partition, |it| it.indexes(segment)).await?;
        let mut cursor = BatchCursor::new(&indexes, offset);
        let batch = task.load(partition, |it| {
            it.next_batch(&indexes, &mut cursor, u64::MAX)
        });
        Ok(batch.await?.map(|it| it.header().crc))
    }

    async fn adopt(
        &self,
        segment: &SegmentMetadata,
        term: Term,
        lineage: &Lineage,
    ) -> Result<(), TierProblem> {
        let (id, start, end) = (segment.id, segment.start_offset, segment.end_offset);
        let writer = self.writer(term, lineage.log_start);
        if self.with_log(|log| log.segment(id).is_none())? {
            let started = Change::Segment(segment.clone(), SegmentState::CopyStarted);
            writer.write(vec![started]).await?;
        }
        writer.update(&[id], SegmentState::CopyFinished).await?;
        self.task.tiering.with_partition(self.hosted, |tier| {
            tier.read_problem
                .take_if(|(offset, _)| (start..=end).contains(offset))
        });
        tracing::info!(partition = %self.hosted.name, from = %start, to = %end,
            "catalogued a stored segment whose entry was lost");
        Ok(())
    }
}
