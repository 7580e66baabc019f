//! Deletes the offsets of deleted topics, and brings them back if a restore undoes the deletion.
//!
//! Each tombstone follows a marked copy of its offset, which tells it from any other deletion. The
//! copy stays in the log until compaction. All coordinators load their logs after a restore.

use std::collections::BTreeMap;

use coordinator_core::Step;
use types::{PartitionIndex, Timestamp, TopicId, TopicName};

use super::tombstone;
use crate::records::append_in_batches;
use crate::{CommittedOffset, GroupId, GroupRecord, Groups};

/// The expiry time that marks a copy.
const TOPIC_DELETED: Option<Timestamp> = Some(Timestamp(0));

impl CommittedOffset {
    /// Returns whether this is the last value before the offset was deleted with its topic.
    #[must_use]
    pub fn is_of_deleted_topic(&self) -> bool {
        self.expire_timestamp == TOPIC_DELETED && !self.topic_id.is_zero()
    }
}

/// The marked copies that no commit has replaced. It is empty once the log is loaded.
#[derive(Default, Debug)]
pub(crate) struct DeletedOffsets(BTreeMap<(TopicId, PartitionIndex, GroupId), CommittedOffset>);

impl DeletedOffsets {
    pub(crate) fn replay(&mut self, record: &GroupRecord) {
        if let GroupRecord::Offset {
            group,
            partition,
            value: Some(value),
            ..
        } = record
        {
            let key = || (value.topic_id, *partition, group.clone());
            if value.is_of_deleted_topic() {
                self.0.insert(key(), value.clone());
            } else if !self.0.is_empty() {
                self.0.remove(&key());
            }
        }
    }
}

impl Groups {
    /// Deletes all offsets of deleted topics.
    pub fn topics_deleted(&mut self, topics: &[TopicName], step: &mut Step<'_, Self>) {
        let mut records = Vec::new();
        for (group, offsets) in self.offsets.groups() {
            for topic in topics {
                for (&partition, entry) in offsets.get(topic).into_iter().flatten() {
                    // The offset may belong to a topic that was created again in the same update.
                    let last = entry.committed.clone().filter(|it| {
                        !it.topic_id.is_zero() && self.cluster.topic_name(it.topic_id).is_none()
                    });
                    records.extend(last.map(|it| GroupRecord::Offset {
                        group: group.clone(),
                        topic: topic.clone(),
                        partition,
                        value: Some(CommittedOffset {
                            expire_timestamp: TOPIC_DELETED,
                            ..it
                        }),
                    }));
                    records.push(tombstone(group, topic, partition));
                }
            }
        }
        append_in_batches(records, step);
        self.forget_deleted_share_topics(step);
    }

    /// Commits the offsets of topics that exist again. They are visible at once, because the log
    /// may have too few replicas for writes just after a restore.
    pub(crate) fn restore_deleted_offsets(&mut self, step: &mut Step<'_, Self>) {
        let mut records = Vec::new();
        for ((id, partition, group), last) in std::mem::take(&mut self.offsets.deleted).0 {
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
                records.push(record);
            }
        }
        append_in_batches(records, step);
    }
}
