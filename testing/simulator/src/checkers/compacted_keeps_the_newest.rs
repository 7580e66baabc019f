//! A compacted topic keeps the newest record of every key, and changes none.
//!
//! Each replica is cleaned by itself, so that replicas are compared with everything that was ever committed, record by record.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use environment::Disk as _;
use metadata::Position;
use records::{Batch, Record};
use types::{Instant, PartitionIndex, TopicId, TopicPartition};

use super::committed_never_changes::CommittedNeverChanges;
use super::{NodeSight, Sight};

/// The compacted topic of a history.
pub const COMPACTED: &str = "compacted";
/// All records are read each time.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// What was ever seen to be committed in it.
#[derive(Debug, Default)]
pub(super) struct CompactedKeepsTheNewest {
    records: BTreeMap<i64, Record>,
    /// By key.
    newest: BTreeMap<Bytes, i64>,
    looked_at: Option<Instant>,
    /// Who is in sync is known from the newest metadata only. A controller that comes back knows less at first.
    newest_metadata: Option<Position>,
    removed: u64,
}

/// The records on the disk of a node.
fn records_of(node: &NodeSight<'_>, name: &TopicPartition) -> Vec<Record> {
    let directory = Path::new("/data").join(name.to_string());
    let mut all = Vec::new();
    for entry in node.disk.list(&directory).unwrap_or_default() {
        if !entry.name.ends_with(".log") {
            continue;
        }
        let path = directory.join(&entry.name);
        let bytes = node.disk.look_at(&path, Bytes::copy_from_slice);
        let batches = Batch::split_lenient(bytes.unwrap_or_default()).map_while(Result::ok);
        for batch in batches.take_while(|batch| batch.verify_crc().is_ok()) {
            let records = batch.records(1 << 20).into_iter().flatten();
            all.extend(records.map_while(Result::ok));
        }
    }
    all
}

impl CompactedKeepsTheNewest {
    pub(super) fn look(
        &mut self,
        sight: &Sight<'_>,
        committed: &CommittedNeverChanges,
        found: &mut Vec<String>,
    ) {
        let is_due = |at: Instant| sight.now.since(at) >= LOOK_EVERY;
        let Some(image) = sight.active_image() else {
            return;
        };
        if self.newest_metadata > Some(image.position()) {
            return;
        }
        self.newest_metadata = Some(image.position());
        let (Some(topic), true) = (image.topic(COMPACTED), self.looked_at.is_none_or(is_due))
        else {
            return;
        };
        self.looked_at = Some(sight.now);
        let partition = PartitionIndex(0);
        let name = TopicPartition {
            topic: topic.name.clone(),
            partition,
        };
        let Some((_, known)) = topic.partitions.iter().next() else {
            return;
        };
        // What an unclean election cost is not known by keys.
        if committed.is_unclean(topic.id, partition) {
            return;
        }
        for node in sight
            .nodes
            .iter()
            .filter(|node| node.runs && !node.has_lost)
        {
            self.compare(
                node,
                topic.id,
                &name,
                known.in_sync.contains(&node.id),
                found,
            );
        }
    }

    fn compare(
        &mut self,
        node: &NodeSight<'_>,
        topic: TopicId,
        name: &TopicPartition,
        is_in_sync: bool,
        found: &mut Vec<String>,
    ) {
        let Some(replica) = node.replica(topic, name) else {
            return;
        };
        let records = records_of(node, name);
        let there: BTreeMap<&Bytes, i64> = records
            .iter()
            .filter_map(|record| Some((record.key.as_ref()?, record.offset.0)))
            .collect();
        let start = replica.log_start.0;
        let mut lacks = self.newest.iter().filter(|(key, newest)| {
            let is_there = there.get(key).is_some_and(|offset| offset >= *newest);
            is_in_sync && **newest >= start && !is_there
        });
        if let Some((key, newest)) = lacks.next() {
            found.push(format!(
                "a compacted topic keeps the newest record of every key: {name} on broker {} lacks offset {newest} of key {key:?}",
                node.id.0
            ));
            return;
        }
        let before = records.len() as u64;
        for record in records {
            if record.offset >= replica.high_watermark {
                break;
            }
            let key = record.key.clone().unwrap_or_default();
            let offset = record.offset.0;
            let known = self.records.entry(offset).or_insert_with(|| record.clone());
            if *known != record {
                found.push(format!(
                    "compaction changes no record: {name} on broker {} has {record:?}, and {known:?} was committed",
                    node.id.0
                ));
                return;
            }
            let newest = self.newest.entry(key).or_insert(offset);
            *newest = offset.max(*newest);
        }
        let all = self.records.len() as u64;
        self.removed = self.removed.max(all.saturating_sub(before));
    }

    /// Records that compaction has removed from one replica at least.
    pub(super) fn removed(&self) -> u64 {
        self.removed
    }
}
