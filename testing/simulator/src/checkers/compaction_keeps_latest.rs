//! Compaction keeps the latest record of every key and never modifies a record.
//!
//! Replicas are cleaned independently, so each is compared record by record with all records that
//! were ever committed.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use environment::Disk as _;
use metadata::Position;
use records::{Batch, Record};
use types::{Instant, PartitionIndex, TopicId, TopicPartition};

use super::committed_never_changes::CommittedNeverChanges;
use super::{ClusterView, NodeView};

pub const COMPACTED_TOPIC: &str = "compacted";
/// Interval between checks. This checker reads all records, so it runs less often than the others.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// All committed records observed in the compacted topic.
#[derive(Debug, Default)]
pub(super) struct CompactionKeepsLatest {
    records: BTreeMap<i64, Record>,
    /// The offset of the latest record of each key.
    latest_offsets: BTreeMap<Bytes, i64>,
    checked_at: Option<Instant>,
    /// The newest metadata position observed. A restarted controller's older image has an outdated
    /// ISR.
    newest_metadata: Option<Position>,
    max_removed_records: u64,
}

/// Reads a partition's records from a node's disk.
fn read_records(node: &NodeView<'_>, name: &TopicPartition) -> Vec<Record> {
    let directory = node.partition_path(name);
    let mut all = Vec::new();
    for entry in node.disk.list(&directory).unwrap_or_default() {
        if !entry.name.ends_with(".log") {
            continue;
        }
        let path = directory.join(&entry.name);
        let bytes = node.disk.inspect(&path, Bytes::copy_from_slice);
        let batches = Batch::split_lenient(bytes.unwrap_or_default()).map_while(Result::ok);
        for batch in batches.take_while(|batch| batch.verify_crc().is_ok()) {
            let records = batch.records(1 << 20).into_iter().flatten();
            all.extend(records.map_while(Result::ok));
        }
    }
    all
}

impl CompactionKeepsLatest {
    pub(super) fn check(
        &mut self,
        view: &ClusterView<'_>,
        committed: &CommittedNeverChanges,
        violations: &mut Vec<String>,
    ) {
        let is_due = |at: Instant| view.now.since(at) >= CHECK_INTERVAL;
        let Some(image) = view.active_image() else {
            return;
        };
        if self.newest_metadata > Some(image.position()) {
            return;
        }
        self.newest_metadata = Some(image.position());
        let (Some(topic), true) = (
            image.topic(COMPACTED_TOPIC),
            self.checked_at.is_none_or(is_due),
        ) else {
            return;
        };
        self.checked_at = Some(view.now);
        let partition = PartitionIndex(0);
        let name = TopicPartition {
            topic: topic.name.clone(),
            partition,
        };
        let Some((_, registration)) = topic.partitions.iter().next() else {
            return;
        };
        // Skip after an unclean election, since it is unknown which keys were lost.
        if committed.has_accepted_loss(topic.id, partition) {
            return;
        }
        for node in view
            .nodes
            .iter()
            .filter(|node| node.is_running && !node.has_lost_data)
        {
            self.check_replica(
                node,
                topic.id,
                &name,
                registration.in_sync.contains(&node.id),
                violations,
            );
        }
    }

    fn check_replica(
        &mut self,
        node: &NodeView<'_>,
        topic: TopicId,
        name: &TopicPartition,
        is_in_sync: bool,
        violations: &mut Vec<String>,
    ) {
        let Some(replica) = node.replica(topic, name) else {
            return;
        };
        let records = read_records(node, name);
        let present: BTreeMap<&Bytes, i64> = records
            .iter()
            .filter_map(|record| Some((record.key.as_ref()?, record.offset.0)))
            .collect();
        let start = replica.log_start.0;
        let mut missing = self.latest_offsets.iter().filter(|(key, newest)| {
            let is_present = present.get(key).is_some_and(|offset| offset >= *newest);
            is_in_sync && **newest >= start && !is_present
        });
        if let Some((key, newest)) = missing.next() {
            violations.push(format!(
                "a compacted topic keeps the newest record of every key: {name} on broker {} \
                 lacks offset {newest} of key {key:?}",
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
            let committed = self.records.entry(offset).or_insert_with(|| record.clone());
            if *committed != record {
                violations.push(format!(
                    "compaction changes no record: {name} on broker {} has {record:?}, and \
                     {committed:?} was committed",
                    node.id.0
                ));
                return;
            }
            let newest = self.latest_offsets.entry(key).or_insert(offset);
            *newest = offset.max(*newest);
        }
        let all = self.records.len() as u64;
        self.max_removed_records = self.max_removed_records.max(all.saturating_sub(before));
    }

    /// Returns the largest number of records that compaction has removed from a replica.
    pub(super) fn max_removed_records(&self) -> u64 {
        self.max_removed_records
    }
}
