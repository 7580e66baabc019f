//! The offsets of all groups of a coordinator: what is committed, and which partitions have a write under way.

mod expiry;
mod requests;
mod transactions;

use std::collections::BTreeMap;

use types::{PartitionIndex, TopicName};

use crate::{CommittedOffset, FetchedOffset, FetchedTopic, GroupId, GroupRecord, TopicToFetch};

use transactions::Transactions;

/// One partition of one group. It exists while a committed offset, an open transaction with one, or a write under way does.
#[derive(Default, Debug)]
pub(crate) struct Slot {
    /// What readers see.
    pub(crate) committed: Option<CommittedOffset>,
    /// Where its record is, counted from the beginning of the replay.
    place: u64,
    /// Writes that are appended and not yet committed.
    pub(crate) writes_pending: u32,
    /// Open transactions that have committed an offset here.
    pub(crate) transactions: u32,
}

pub(crate) type GroupOffsets = BTreeMap<TopicName, BTreeMap<PartitionIndex, Slot>>;

/// The store. It changes by [`Offsets::replay`] alone; writes under way are only counted.
#[derive(Default, Debug)]
pub(crate) struct Offsets {
    groups: BTreeMap<GroupId, GroupOffsets>,
    transactions: Transactions,
    /// Counts the records.
    last_place: u64,
}

impl Offsets {
    pub(crate) fn of(&self, group: &GroupId) -> Option<&GroupOffsets> {
        self.groups.get(group)
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = (&GroupId, &GroupOffsets)> {
        self.groups.iter()
    }

    /// Whether the partition has an offset, or may get one from a write under way.
    pub(crate) fn has(
        &self,
        group: &GroupId,
        topic: &TopicName,
        partition: PartitionIndex,
    ) -> bool {
        self.of(group)
            .and_then(|topics| topics.get(topic))
            .is_some_and(|slots| slots.contains_key(&partition))
    }

    /// Notes the writes of records that were just appended.
    pub(crate) fn begin(&mut self, records: &[GroupRecord]) {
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
            self.slot(group, topic, *partition).writes_pending += 1;
        }
    }

    fn slot(&mut self, group: &GroupId, topic: &TopicName, partition: PartitionIndex) -> &mut Slot {
        let topics = self.groups.entry(group.clone()).or_default();
        let slots = topics.entry(topic.clone()).or_default();
        slots.entry(partition).or_default()
    }

    /// Removes a slot that holds nothing.
    fn tidy(&mut self, group: &GroupId, topic: &TopicName, partition: PartitionIndex) {
        let Some(topics) = self.groups.get_mut(group) else {
            return;
        };
        if let Some(slots) = topics.get_mut(topic) {
            if slots.get(&partition).is_some_and(Slot::is_empty) {
                slots.remove(&partition);
            }
            if slots.is_empty() {
                topics.remove(topic);
            }
        }
        if topics.is_empty() {
            self.groups.remove(group);
        }
    }

    /// Makes a committed record true; `was_pending` when [`Offsets::begin`] noted it.
    pub(crate) fn replay(&mut self, record: &GroupRecord, was_pending: bool) {
        let GroupRecord::Offset {
            group,
            topic,
            partition,
            value,
        } = record
        else {
            return;
        };
        if value.is_none() && !self.has(group, topic, *partition) {
            return;
        }
        if value.is_none() {
            self.cancel(group, topic, *partition);
        }
        self.last_place += 1;
        let place = self.last_place;
        let slot = self.slot(group, topic, *partition);
        slot.committed.clone_from(value);
        slot.place = place;
        slot.writes_pending -= u32::from(was_pending);
        self.tidy(group, topic, *partition);
    }

    /// What readers see of a group. Those that `require_stable` learn where a transaction may still change it.
    pub(crate) fn fetch(
        &self,
        group: &GroupId,
        topics: Option<&[TopicToFetch]>,
        require_stable: bool,
    ) -> Vec<FetchedTopic> {
        let known = self.of(group);
        let is_unstable = |slot: &Slot| require_stable && slot.transactions > 0;
        let Some(topics) = topics else {
            let all = known
                .into_iter()
                .flatten()
                .map(|(topic, slots)| FetchedTopic {
                    topic: topic.clone(),
                    partitions: slots
                        .iter()
                        .filter(|(_, slot)| slot.committed.is_some())
                        .map(|(&partition, slot)| FetchedOffset {
                            partition,
                            value: slot.committed.clone(),
                            is_unstable: is_unstable(slot),
                        })
                        .collect(),
                });
            return all.filter(|topic| !topic.partitions.is_empty()).collect();
        };
        let one = |asked: &TopicToFetch, partition: PartitionIndex| {
            let slot = known.and_then(|known| known.get(&asked.topic)?.get(&partition));
            let value = slot.and_then(|slot| slot.committed.clone());
            let is_other = |offset: &CommittedOffset| {
                !asked.topic_id.is_zero()
                    && !offset.topic_id.is_zero()
                    && asked.topic_id != offset.topic_id
            };
            FetchedOffset {
                partition,
                value: value.filter(|offset| !is_other(offset)),
                is_unstable: slot.is_some_and(is_unstable),
            }
        };
        let fetched = topics.iter().map(|asked| FetchedTopic {
            topic: asked.topic.clone(),
            partitions: asked
                .partitions
                .iter()
                .map(|&partition| one(asked, partition))
                .collect(),
        });
        fetched.collect()
    }
}

impl Slot {
    fn is_empty(&self) -> bool {
        self.committed.is_none() && self.writes_pending == 0 && self.transactions == 0
    }
}

/// The record that ends one offset.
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

/// The records that end all offsets of a group.
pub(crate) fn tombstones(group: &GroupId, offsets: Option<&GroupOffsets>) -> Vec<GroupRecord> {
    let slots = offsets
        .into_iter()
        .flatten()
        .flat_map(|(topic, slots)| slots.keys().map(move |slot| (topic, *slot)));
    slots
        .map(|(topic, partition)| tombstone(group, topic, partition))
        .collect()
}
