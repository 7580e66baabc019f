//! Finds and deletes objects that have no catalogue entry, such as those of a late upload.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use environment::ObjectInfo;
use remote_format::layout::{ObjectKind, object_key, parse_file_name, partition_directory};
use remote_format::{RemotePartition, SegmentMetadata, SegmentState};
use tier_core::RemoteLog;
use types::{Offset, Timestamp, Uuid};

use super::Purge;
use crate::tiering::status::TierProblem;

/// The longest wait for the first scan, so that frequent restarts cannot prevent scans.
const FIRST_SCAN_DELAY: Duration = Duration::from_secs(3600);

/// The objects of one attempt to copy a segment.
struct StoredCopy {
    start: Offset,
    id: Uuid,
    objects: Vec<ObjectInfo>,
}

impl Purge<'_> {
    pub(super) async fn scan_if_due(&self, interval: Duration) {
        let (tiering, now) = (&self.task.tiering, self.task.now());
        let first = now.instant + interval.min(FIRST_SCAN_DELAY);
        let index = self.shard.index;
        if now.instant < tiering.with_purge(index, |it| *it.next_orphan_scan.get_or_insert(first)) {
            return;
        }
        // An upload of a former leader can complete after its partition was purged.
        let forget_after = interval.max(FIRST_SCAN_DELAY).saturating_mul(3);
        let image = self.task.shared.image.load_full();
        let is_unknown = |log: &RemoteLog| {
            log.deletion_state().is_none() && image.topics().by_id(log.partition.topic_id).is_none()
        };
        for unknown in self.partitions(|log| is_unknown(log) && log.segment_count() > 0) {
            tracing::warn!(topic = ?unknown.topic, id = %unknown.topic_id,
                partition = unknown.partition.0,
                "keeping the remote segments of an unknown topic: restore it with `highwater \
                 topic restore`, or delete its objects");
        }
        for partition in self
            .partitions(|log| !is_unknown(log) && !log.was_purged_before(forget_after, now.wall))
        {
            if let Err(problem) = self.delete_orphans(&partition, interval).await {
                tracing::warn!(topic = ?partition.topic, partition = partition.partition.0,
                    "cannot delete orphaned objects until the next scan: {}", problem.message);
            }
        }
        tiering.with_purge(index, |it| {
            it.next_orphan_scan = Some(now.instant + interval)
        });
    }

    /// Deletes the objects of a partition that are at least `age` old and have no catalogue entry.
    pub(super) async fn delete_orphans(
        &self,
        partition: &RemotePartition,
        age: Duration,
    ) -> Result<(), TierProblem> {
        let directory = partition_directory(partition);
        let mut copies = group_by_copy(&directory, self.task.list(&directory).await?);
        let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
        let newest_ms = self.task.now().wall.0.saturating_sub(age_ms);
        let is_old = |it: &ObjectInfo| age.is_zero() || it.modified_ms <= newest_ms;
        let log = self.log(partition)?;
        copies.retain(|it| log.segment(it.id).is_none() && it.objects.iter().all(is_old));
        let (mut orphans, mut kept) = (Vec::new(), 0);
        for copy in copies {
            let offsets = match log.is_purging() {
                true => None,
                false => self.offsets_of(partition, &copy).await?,
            };
            match is_redundant(&log, offsets.as_ref()) {
                true => orphans.push((copy, offsets)),
                false => kept += copy.objects.len(),
            }
        }
        if kept > 0 {
            tracing::warn!(
                ?directory,
                objects = kept,
                "keeping objects that are not in the catalogue, because they may be the only copy \
                 of their records"
            );
        }
        if orphans.is_empty() {
            return Ok(());
        }
        // A copy is catalogued before its objects exist, so the catalogue must be read after the
        // listing. A former leader would read its own stale replica, but it cannot commit a record.
        // This one has no effect, because no segment has that ID.
        let writer = self.writer(partition);
        writer
            .update(&[Uuid::default()], SegmentState::DeleteFinished)
            .await?;
        let log = self.log(partition)?;
        orphans.retain(|(it, offsets)| {
            log.segment(it.id).is_none() && is_redundant(&log, offsets.as_ref())
        });
        let objects = orphans.into_iter().flat_map(|(it, _)| it.objects);
        let keys: Vec<String> = objects.map(|it| it.key).collect();
        self.delete(keys.into_iter()).await
    }

    /// Returns the offsets for which a replica may depend on a copy, or `None` if they are unknown.
    async fn offsets_of(
        &self,
        partition: &RemotePartition,
        copy: &StoredCopy,
    ) -> Result<Option<RangeInclusive<Offset>>, TierProblem> {
        let key = |kind| object_key(partition, copy.start, copy.id, kind);
        let exists = |kind| {
            copy.objects
                .iter()
                .any(|it| it.key == key(kind) && it.size > 0)
        };
        // A finished copy has both of these objects.
        if !exists(ObjectKind::Log) || !exists(ObjectKind::Manifest) {
            return Ok(Some(copy.start..=copy.start));
        }
        let segment = Arc::new(SegmentMetadata {
            id: copy.id,
            start_offset: copy.start,
            end_offset: copy.start,
            max_timestamp: Timestamp::NONE,
            size: 0,
            epochs: Vec::new(),
            is_txn_index_empty: true,
            custom: None,
        });
        // The cache keeps the download within `highwater.remote.memory.bytes`.
        match self.task.load(partition, |it| it.manifest(&segment)).await {
            Ok(manifest) => Ok(manifest.last_offset().map(|last| copy.start..=last)),
            Err(problem) if problem.is_loss() => Ok(None),
            Err(problem) => Err(problem),
        }
    }
}

fn is_redundant(log: &RemoteLog, offsets: Option<&RangeInclusive<Offset>>) -> bool {
    log.is_purging() || offsets.is_some_and(|it| log.accounts_for(it.clone()))
}

/// Groups a listing of `directory` by segment ID, and ignores objects with other names.
fn group_by_copy(directory: &str, objects: Vec<ObjectInfo>) -> Vec<StoredCopy> {
    let mut copies: BTreeMap<_, Vec<ObjectInfo>> = BTreeMap::new();
    for object in objects {
        let name = object.key.strip_prefix(directory);
        if let Some((start, id, _)) = name.and_then(parse_file_name) {
            copies.entry((start, id)).or_default().push(object);
        }
    }
    let copy = |((start, id), objects)| StoredCopy { start, id, objects };
    copies.into_iter().map(copy).collect()
}
