//! Objects are written only after their upload is in the catalogue, contain the committed records,
//! and are deleted only after the delay.

use environment_sim::{SimStore, StoredObject};
use records::Batch;
use remote_format::claims;
use remote_format::layout::{ObjectKind, parse_file_name};
use types::PartitionIndex;

use super::catalogue::{RemoteLog, Segment};
use super::{DELETION_CHECKED, ORPHAN_DELETED, SEGMENT_VERIFIED};
use super::{TieringChecker, may_have_elapsed};
use crate::checkers::committed_never_changes::CommittedNeverChanges;
use crate::checkers::{BatchSummary, ClusterView};

/// The length of a topic ID in a key.
const TOPIC_ID_LEN: usize = 22;

/// Returns all objects but the claims.
pub(super) fn segment_objects(store: &SimStore) -> impl Iterator<Item = (&String, &StoredObject)> {
    (store.objects().iter()).filter(|(key, _)| !key.starts_with(claims::PREFIX))
}

impl TieringChecker {
    /// Returns the segment that an object belongs to.
    pub(super) fn owner(&self, key: &str) -> Result<(&RemoteLog, &Segment), String> {
        let find = || {
            let (topic, rest) = key.split_once('/')?;
            let (index, name) = rest.split_once('/')?;
            let topic_id = topic.get(topic.len().checked_sub(TOPIC_ID_LEN)?..)?;
            let partition = (topic_id.parse().ok()?, PartitionIndex(index.parse().ok()?));
            let log = self.logs.get(&partition)?;
            Some((log, log.segments.get(&parse_file_name(name)?.1)?))
        };
        find().ok_or_else(|| format!("uploads follow a committed record, but {key} has none"))
    }

    pub(super) fn check_writes(
        &mut self,
        view: &ClusterView<'_>,
        store: &SimStore,
    ) -> Result<(), String> {
        let since = std::mem::replace(&mut self.writes_checked_until, view.now);
        let objects = segment_objects(store);
        for (key, object) in objects.filter(|(_, it)| it.written_at >= since && it.writer.is_some())
        {
            let verified = self.owner(key)?.1.content.as_ref();
            if verified.is_some_and(|(at, _)| *at < object.written_at) {
                return Err(format!("finished segments never change, but {key} did"));
            }
        }
        Ok(())
    }

    pub(super) fn check_deletions(
        &mut self,
        view: &ClusterView<'_>,
        store: &SimStore,
    ) -> Result<(), String> {
        let first = std::mem::replace(&mut self.checked_deletion_count, store.deletions().len());
        for deletion in &store.deletions()[first..] {
            if let Some((directory, _)) = deletion.key.rsplit_once('/')
                && directory.starts_with(claims::PREFIX)
            {
                let directory = format!("{directory}/");
                match store
                    .objects()
                    .keys()
                    .any(|key| key.starts_with(&directory))
                {
                    true => continue,
                    false => return Err(format!("the store stays claimed, but not {directory}")),
                }
            }
            let (log, segment) = self.owner(&deletion.key)?;
            let age_ms = view.now.since(deletion.at).as_millis();
            // Round in favor of the broker.
            let wall = view.wall.0 - i64::try_from(age_ms).unwrap_or(0) + 1;
            let mut starts = segment.deleted_at.into_iter().chain(log.marked_at);
            if !starts.any(|start| may_have_elapsed(view, start, self.keep_deleted, wall)) {
                return Err(format!(
                    "objects are deleted only after the delay: {} was deleted at {wall}, its \
                     segment at {:?} and its partition at {:?}",
                    deletion.key, segment.deleted_at, log.marked_at
                ));
            }
            let finished_at = segment.purge_seen_at;
            self.count(match finished_at.is_some_and(|at| at < deletion.at) {
                true => ORPHAN_DELETED,
                false => DELETION_CHECKED,
            });
        }
        Ok(())
    }

    /// Reads the objects of the segments that were finished since the last check.
    pub(super) fn verify_new_segments(
        &mut self,
        view: &ClusterView<'_>,
        store: &SimStore,
        committed: &CommittedNeverChanges,
    ) -> Result<(), String> {
        for log in self.logs.values_mut().filter(|it| it.marked_at.is_none()) {
            let mut verified = Vec::new();
            for segment in log.finished().filter(|it| it.content.is_none()) {
                let batches = read_segment(log, segment, store, committed).map_err(|problem| {
                    let key = log.key(segment, ObjectKind::Log);
                    format!("remote segments contain the committed records: {key} {problem}")
                })?;
                verified.push((segment.metadata.id, batches));
            }
            for (id, batches) in verified {
                *self.counters.entry(SEGMENT_VERIFIED).or_default() += 1;
                let segment = log.segments.entry(id);
                segment.and_modify(|it| it.content = Some((view.now, batches)));
            }
        }
        Ok(())
    }
}

fn read_segment(
    log: &RemoteLog,
    segment: &Segment,
    store: &SimStore,
    committed: &CommittedNeverChanges,
) -> Result<Vec<BatchSummary>, String> {
    let objects = ObjectKind::ALL.map(|kind| store.get(&log.key(segment, kind)));
    let [Some(bytes), Some(_), Some(_)] = objects else {
        return Err("is finished, but not all of its objects exist".to_owned());
    };
    let (mut batches, offsets) = (Vec::new(), segment.offsets());
    let mut next = offsets.start;
    for batch in Batch::split(bytes.clone()) {
        let batch = batch.and_then(|it| it.verify_crc().map(|()| it));
        let batch = BatchSummary::of(batch.map_err(|it| it.to_string())?.header());
        let mut epochs = segment.metadata.epochs.iter().rev();
        let epoch = epochs.find(|(_, start)| start.0 < batch.end);
        let is_live = batch.end > log.deleted_below;
        if batch.base != next || (is_live && epoch.is_none_or(|it| it.0.0 != batch.epoch)) {
            return Err(format!("has {batch:?} at offset {next} in epoch {epoch:?}"));
        }
        next = batch.end;
        batches.push(batch);
    }
    if next != offsets.end || bytes.len() as u64 != segment.metadata.size {
        let (size, metadata) = (bytes.len(), &segment.metadata);
        return Err(format!("ends at {next} after {size} bytes: {metadata:?}"));
    }
    // After an unclean election, the segment may belong to another lineage.
    let (topic, index) = (log.partition.topic_id, log.partition.partition);
    let reference = committed.log(topic, index);
    let reference = reference.filter(|_| !committed.has_accepted_loss(topic, index));
    let live = batches.iter().filter(|it| it.end > log.deleted_below);
    match reference.and_then(|it| it.find_difference(live)) {
        Some(difference) => Err(difference),
        None => Ok(batches),
    }
}
