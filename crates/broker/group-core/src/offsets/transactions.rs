//! Offsets that were committed in transactions whose end is not in the log yet.

use std::collections::BTreeMap;

use types::{PartitionIndex, ProducerId, TopicName};

use super::Offsets;
use crate::{CommittedOffset, GroupId, GroupRecord};

type Key = (GroupId, TopicName, PartitionIndex);

/// What one transaction has committed, with the place of each record in the log.
pub(super) type Transactions = BTreeMap<ProducerId, BTreeMap<Key, (u64, CommittedOffset)>>;

impl Offsets {
    /// Keeps a record until the transaction of its producer ends; `was_pending` when [`Offsets::begin`] noted it.
    pub(crate) fn hold(&mut self, producer: ProducerId, record: &GroupRecord, was_pending: bool) {
        let GroupRecord::Offset {
            group,
            topic,
            partition,
            value: Some(value),
        } = record
        else {
            return;
        };
        self.last_place += 1;
        let key = (group.clone(), topic.clone(), *partition);
        let held = self.transactions.entry(producer).or_default();
        let earlier = held.insert(key, (self.last_place, value.clone()));
        let slot = self.slot(group, topic, *partition);
        slot.writes_pending -= u32::from(was_pending);
        slot.transactions += u32::from(earlier.is_none());
    }

    /// A transaction has ended: what it has committed counts, unless something later does.
    pub(crate) fn release(&mut self, producer: ProducerId, is_committed: bool) {
        let held = self.transactions.remove(&producer).unwrap_or_default();
        for ((group, topic, partition), (place, value)) in held {
            let slot = self.slot(&group, &topic, partition);
            slot.transactions -= 1;
            if is_committed && place > slot.place {
                slot.place = place;
                slot.committed = Some(value);
            }
            self.tidy(&group, &topic, partition);
        }
    }

    /// An offset was deleted: so is what open transactions have committed for the same partition.
    pub(super) fn cancel(&mut self, group: &GroupId, topic: &TopicName, partition: PartitionIndex) {
        let key = (group.clone(), topic.clone(), partition);
        for held in self.transactions.values_mut() {
            held.remove(&key);
        }
        self.transactions.retain(|_, held| !held.is_empty());
        self.slot(group, topic, partition).transactions = 0;
    }
}
