//! Deletes the offsets of deleted topics, and brings them back if a restore undoes the deletion.
//!
//! Each tombstone follows a marked copy of its offset, which tells it from any other deletion. The
//! copy stays in the log until compaction, as does an offset that one with another topic ID has
//! replaced. All coordinators load their logs after a restore.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator_core::Step;
use types::{Instant, PartitionIndex, Timestamp, TopicId, TopicName};

use super::transactions::OffsetKey;
use super::{Offsets, tombstone};
use crate::records::append_in_batches;
use crate::{CommittedOffset, GroupId, GroupRecord, GroupState, Groups};

/// Deletions are not retried, so their batches must fit even a low `max.message.bytes`.
const DELETION_BATCH_BYTES: usize = 16 * 1024;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The expiry time that marks a copy.
const TOPIC_DELETED: Option<Timestamp> = Some(Timestamp(0));

impl CommittedOffset {
    /// Returns whether this is the last value before the offset was deleted with its topic.
    #[must_use]
    pub fn is_of_deleted_topic(&self) -> bool {
        self.expire_timestamp == TOPIC_DELETED && !self.topic_id.is_zero()
    }
}

#[derive(Default, Debug)]
pub(crate) struct DeletedOffsets {
    is_loaded: bool,
    /// The last offsets of topics that were deleted or replaced, collected while the log is loaded.
    copies: BTreeMap<OffsetKey, Vec<CommittedOffset>>,
    /// The offsets that are back in memory only, with the sequence numbers of their entries.
    unwritten: Vec<(GroupRecord, u64)>,
    next_write: Instant,
}

impl DeletedOffsets {
    pub(crate) fn next_deadline(&self) -> Instant {
        if self.unwritten.is_empty() {
            Instant::NEVER
        } else {
            self.next_write
        }
    }
}

impl Offsets {
    /// Collects the copies while the log is loaded. Call it before `value` replaces an offset.
    pub(super) fn collect_copies(
        &mut self,
        group: &GroupId,
        topic: &TopicName,
        partition: PartitionIndex,
        value: Option<&CommittedOffset>,
    ) {
        if self.deleted.is_loaded {
            return;
        }
        let entry = self.entry(group, topic, partition);
        let exists = entry.is_some();
        let displaced = entry
            .and_then(|it| it.committed.as_ref())
            .filter(|it| value.is_some_and(|new| it.is_of_other_topic(new.topic_id)));
        let marked = value.filter(|it| it.is_of_deleted_topic());
        let added = Vec::from_iter(displaced.into_iter().chain(marked).cloned());
        if added.is_empty() && self.deleted.copies.is_empty() {
            return;
        }
        let key = (group.clone(), topic.clone(), partition);
        let mut copies = self.deleted.copies.remove(&key).unwrap_or_default();
        // A second tombstone has deleted an offset that was back in memory only.
        copies.retain(|it| value.map_or(exists, |new| new.topic_id != it.topic_id));
        copies.extend(added);
        if !copies.is_empty() {
            self.deleted.copies.insert(key, copies);
        }
    }
}

impl Groups {
    /// Deletes all offsets of deleted topics.
    pub fn topics_deleted(&mut self, topics: &[(TopicName, TopicId)], step: &mut Step<'_, Self>) {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (group, offsets) in self.offsets.groups() {
            for (topic, id) in topics {
                for (&partition, entry) in offsets.get(topic).into_iter().flatten() {
                    // A copy would create a group again whose deletion is pending.
                    let last = entry.committed.clone().filter(|_| self.is_alive(group));
                    let copy = last.map(|it| GroupRecord::Offset {
                        group: group.clone(),
                        topic: topic.clone(),
                        partition,
                        value: Some(CommittedOffset {
                            expire_timestamp: TOPIC_DELETED,
                            topic_id: if it.topic_id.is_zero() {
                                *id
                            } else {
                                it.topic_id
                            },
                            ..it
                        }),
                    });
                    for record in copy.into_iter().chain([tombstone(group, topic, partition)]) {
                        bytes += record.size_estimate();
                        batch.push(record);
                    }
                    if bytes >= DELETION_BATCH_BYTES {
                        step.append(std::mem::take(&mut batch));
                        bytes = 0;
                    }
                }
            }
        }
        step.append(batch);
    }

    pub(super) fn is_alive(&self, group: &GroupId) -> bool {
        self.consumer.get(group).is_some()
            || self.streams.get(group).is_some()
            || self
                .groups
                .get(group)
                .is_some_and(|it| it.state != GroupState::Dead)
    }

    /// Commits the offsets of topics that exist again. They are visible at once, because the log
    /// may have too few replicas for writes just after a restore.
    pub(crate) fn restore_deleted_offsets(&mut self, step: &mut Step<'_, Self>) {
        self.offsets.deleted.is_loaded = true;
        let copies = std::mem::take(&mut self.offsets.deleted.copies).into_iter();
        let copies = copies.flat_map(|(key, all)| std::iter::repeat(key).zip(all));
        for ((group, _, partition), last) in copies {
            let id = last.topic_id;
            let Some(topic) = self.cluster.topic_name(id) else {
                continue;
            };
            let current = self
                .offsets
                .entry(&group, &topic, partition)
                .and_then(|it| it.committed.as_ref());
            if current.is_none_or(|it| it.is_of_deleted_topic() || it.is_of_other_topic(id)) {
                let value = Some(CommittedOffset {
                    expire_timestamp: None,
                    ..last
                });
                let record = GroupRecord::Offset {
                    group,
                    topic,
                    partition,
                    value,
                };
                self.replay_committed(&record);
                self.offsets
                    .deleted
                    .unwritten
                    .push((record, self.offsets.last_sequence));
            }
        }
        self.write_restored_offsets(step);
    }

    /// Appends the restored offsets until any record for them is committed.
    pub(crate) fn write_restored_offsets(&mut self, step: &mut Step<'_, Self>) {
        if step.now.instant < self.offsets.deleted.next_deadline() {
            return;
        }
        self.offsets.deleted.next_write = step.now.instant + RETRY_INTERVAL;
        let mut records = Vec::new();
        for (record, sequence) in std::mem::take(&mut self.offsets.deleted.unwritten) {
            if let GroupRecord::Offset {
                group,
                topic,
                partition,
                ..
            } = &record
                && let Some(entry) = self
                    .offsets
                    .entry(group, topic, *partition)
                    .filter(|it| it.sequence == sequence)
            {
                // It must not overwrite a newer offset.
                if entry.writes_pending == 0 && entry.open_transactions == 0 {
                    records.push(record.clone());
                }
                self.offsets.deleted.unwritten.push((record, sequence));
            }
        }
        append_in_batches(records, step);
    }
}
