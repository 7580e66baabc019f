//! Committed offsets and pending offset writes of all groups of a coordinator.

mod deleted_topics;
mod expiry;
mod history;
mod progress;
mod requests;
mod transactions;

use std::collections::BTreeMap;

use lag_core::CommitProgress;
use types::{PartitionIndex, TopicName};

use crate::{CommittedOffset, FetchedOffset, FetchedTopic, GroupId, GroupRecord, TopicToFetch};

use deleted_topics::DeletedOffsets;
pub use history::{EpochEnd, Loss, OffsetHistory};
pub(crate) use requests::CommitKind;
use transactions::TransactionalOffsets;

/// Offset state of one group and partition. It exists while there is a committed offset, an open
/// transaction or a pending write.
#[derive(Default, Debug)]
pub(crate) struct OffsetEntry {
    /// The offset that readers see.
    pub(crate) committed: Option<CommittedOffset>,
    progress: Option<CommitProgress>,
    /// Sequence number of the record that set `committed`, counted from the start of replay.
    sequence: u64,
    /// Number of writes that are appended but not yet committed.
    pub(crate) writes_pending: u32,
    /// Number of open transactions with an offset for this partition.
    pub(crate) open_transactions: u32,
}

/// The source of a replicated record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordOrigin {
    /// Read while loading the log.
    Log,
    /// Appended by this coordinator and counted by [`Offsets::mark_pending`].
    PendingWrite,
}

pub(crate) type GroupOffsets = BTreeMap<TopicName, BTreeMap<PartitionIndex, OffsetEntry>>;

/// The offset store. Only committed records change offsets; pending writes are merely counted.
#[derive(Default, Debug)]
pub(crate) struct Offsets {
    groups: BTreeMap<GroupId, GroupOffsets>,
    transactions: TransactionalOffsets,
    pub(crate) deleted: DeletedOffsets,
    /// Sequence number of the last replayed record.
    last_sequence: u64,
}

impl Offsets {
    pub(crate) fn group_offsets(&self, group: &GroupId) -> Option<&GroupOffsets> {
        self.groups.get(group)
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = (&GroupId, &GroupOffsets)> {
        self.groups.iter()
    }

    fn entry(
        &self,
        group: &GroupId,
        topic: &TopicName,
        partition: PartitionIndex,
    ) -> Option<&OffsetEntry> {
        self.group_offsets(group)?.get(topic)?.get(&partition)
    }

    /// Returns whether the partition has an offset or a pending write.
    pub(crate) fn contains(
        &self,
        group: &GroupId,
        topic: &TopicName,
        partition: PartitionIndex,
    ) -> bool {
        self.entry(group, topic, partition).is_some()
    }

    /// Counts newly appended records as pending writes.
    pub(crate) fn mark_pending(&mut self, records: &[GroupRecord]) {
        for record in records {
            let GroupRecord::Offset {
                group,
                topic,
                partition,
                ..
            } = record
            else {
                continue;
            };
            self.entry_mut(group, topic, *partition).writes_pending += 1;
        }
    }

    fn entry_mut(
        &mut self,
        group: &GroupId,
        topic: &TopicName,
        partition: PartitionIndex,
    ) -> &mut OffsetEntry {
        let topics = self.groups.entry(group.clone()).or_default();
        let entries = topics.entry(topic.clone()).or_default();
        entries.entry(partition).or_default()
    }

    /// Removes the entry, and then its topic and group, if they are empty.
    fn remove_if_empty(&mut self, group: &GroupId, topic: &TopicName, partition: PartitionIndex) {
        let Some(topics) = self.groups.get_mut(group) else {
            return;
        };
        if let Some(entries) = topics.get_mut(topic) {
            if entries.get(&partition).is_some_and(OffsetEntry::is_empty) {
                entries.remove(&partition);
            }
            if entries.is_empty() {
                topics.remove(topic);
            }
        }
        if topics.is_empty() {
            self.groups.remove(group);
        }
    }

    /// Applies a committed record.
    pub(crate) fn replay(&mut self, record: &GroupRecord, origin: RecordOrigin) {
        let GroupRecord::Offset {
            group,
            topic,
            partition,
            value,
        } = record
        else {
            return;
        };
        self.collect_copies(group, topic, *partition, value.as_ref());
        if value.is_none() && !self.contains(group, topic, *partition) {
            return;
        }
        if value.is_none() {
            self.discard_transactional(group, topic, *partition);
        }
        self.last_sequence += 1;
        let sequence = self.last_sequence;
        let entry = self.entry_mut(group, topic, *partition);
        entry.set_committed(value.clone());
        entry.sequence = sequence;
        entry.writes_pending -= u32::from(origin == RecordOrigin::PendingWrite);
        self.remove_if_empty(group, topic, *partition);
    }

    /// Returns a group's committed offsets. With `require_stable`, offsets that an open transaction
    /// may change are flagged as unstable.
    pub(crate) fn fetch(
        &self,
        group: &GroupId,
        topics: Option<&[TopicToFetch]>,
        require_stable: bool,
    ) -> Vec<FetchedTopic> {
        let group_offsets = self.group_offsets(group);
        let is_unstable = |entry: &OffsetEntry| require_stable && entry.open_transactions > 0;
        let Some(topics) = topics else {
            let all = group_offsets
                .into_iter()
                .flatten()
                .map(|(topic, entries)| FetchedTopic {
                    topic: topic.clone(),
                    partitions: entries
                        .iter()
                        .filter(|(_, entry)| entry.committed.is_some())
                        .map(|(&partition, entry)| FetchedOffset {
                            partition,
                            value: entry.committed.clone(),
                            is_unstable: is_unstable(entry),
                        })
                        .collect(),
                });
            return all.filter(|topic| !topic.partitions.is_empty()).collect();
        };
        let fetch_partition = |requested: &TopicToFetch, partition: PartitionIndex| {
            let entry = group_offsets
                .and_then(|group_offsets| group_offsets.get(&requested.topic)?.get(&partition));
            let value = entry.and_then(|entry| entry.committed.clone());
            FetchedOffset {
                partition,
                value: value.filter(|offset| !offset.is_of_other_topic(requested.topic_id)),
                is_unstable: entry.is_some_and(is_unstable),
            }
        };
        let fetched = topics.iter().map(|requested| FetchedTopic {
            topic: requested.topic.clone(),
            partitions: requested
                .partitions
                .iter()
                .map(|&partition| fetch_partition(requested, partition))
                .collect(),
        });
        fetched.collect()
    }
}

impl OffsetEntry {
    fn is_empty(&self) -> bool {
        self.committed.is_none() && self.writes_pending == 0 && self.open_transactions == 0
    }
}

pub(crate) fn tombstone(
    group: &GroupId,
    topic: &TopicName,
    partition: PartitionIndex,
) -> GroupRecord {
    GroupRecord::Offset {
        group: group.clone(),
        topic: topic.clone(),
        partition,
        value: None,
    }
}

pub(crate) fn tombstones(group: &GroupId, offsets: Option<&GroupOffsets>) -> Vec<GroupRecord> {
    let entries = offsets
        .into_iter()
        .flatten()
        .flat_map(|(topic, entries)| entries.keys().map(move |entry| (topic, *entry)));
    entries
        .map(|(topic, partition)| tombstone(group, topic, partition))
        .collect()
}
