//! Lookup tables derived from a group's records, so that no request has to scan all members.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::Arc;

use types::{PartitionIndex, TopicId, TopicName};

use super::stored::StoredGroup;
use crate::{ConsumerMetadata, ConsumerRecord, InstanceId, MemberId};

/// Whether a value enters or leaves the index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Add,
    Remove,
}

/// A multiset.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Counts<K>(BTreeMap<K, usize>);

impl<K> Default for Counts<K> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Ord + Clone> Counts<K> {
    fn update(&mut self, key: &K, change: Change) {
        match (self.0.get_mut(key), change) {
            (Some(count), Change::Add) => *count += 1,
            (None, Change::Add) => {
                self.0.insert(key.clone(), 1);
            }
            (Some(count @ 2..), Change::Remove) => *count -= 1,
            (_, Change::Remove) => {
                self.0.remove(key);
            }
        }
    }

    pub(super) fn count<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        self.0.get(key).copied().unwrap_or_default()
    }

    pub(super) fn contains(&self, key: &K) -> bool {
        self.0.contains_key(key)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn keys(&self) -> impl ExactSizeIterator<Item = &K> {
        self.0.keys()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, usize)> {
        self.0.iter().map(|(key, count)| (key, *count))
    }
}

#[derive(PartialEq, Eq, Default, Debug)]
pub(super) struct GroupIndex {
    /// Subscribed topics, counted once per member and once per resolved regular expression.
    pub(super) topics: Counts<TopicName>,
    pub(super) regexes: Counts<Arc<str>>,
    pub(super) assignors: Counts<Arc<str>>,
    /// Partitions that are assigned or pending revocation. The coordinator never gives a partition
    /// two owners, but it tolerates a log that does.
    pub(super) owned_partitions: Counts<(TopicId, PartitionIndex)>,
    pub(super) static_members: BTreeMap<InstanceId, MemberId>,
    pub(super) classic_member_count: usize,
    pub(super) classic_protocols: Counts<Arc<str>>,
}

impl GroupIndex {
    pub(super) fn new(stored: &StoredGroup) -> Self {
        let mut index = Self::default();
        for (member, metadata) in &stored.members {
            index.update_member(member, metadata, Change::Add);
        }
        for partition in stored
            .current
            .values()
            .flat_map(|current| current.owned_partitions())
        {
            index.owned_partitions.update(&partition, Change::Add);
        }
        for topic in stored.regexes.values().flat_map(|regex| &regex.topics) {
            index.topics.update(topic, Change::Add);
        }
        index
    }

    /// Adds or removes the value of a record.
    pub(super) fn update(&mut self, record: &ConsumerRecord, change: Change) {
        match record {
            ConsumerRecord::Member(member, Some(metadata)) => {
                self.update_member(member, metadata, change);
            }
            ConsumerRecord::Current(_, Some(current)) => {
                for partition in current.owned_partitions() {
                    self.owned_partitions.update(&partition, change);
                }
            }
            ConsumerRecord::Regex(_, Some(resolved)) => {
                for topic in &resolved.topics {
                    self.topics.update(topic, change);
                }
            }
            _ => {}
        }
    }

    fn update_member(&mut self, member: &MemberId, metadata: &ConsumerMetadata, change: Change) {
        for topic in &metadata.topics {
            self.topics.update(topic, change);
        }
        if let Some(regex) = &metadata.regex {
            self.regexes.update(regex, change);
        }
        if let Some(assignor) = &metadata.assignor {
            self.assignors.update(assignor, change);
        }
        if let Some(instance) = &metadata.instance_id {
            if change == Change::Add {
                self.static_members.insert(instance.clone(), member.clone());
            } else if self.static_members.get(instance) == Some(member) {
                self.static_members.remove(instance);
            }
        }
        if let Some(classic) = &metadata.classic {
            match change {
                Change::Add => self.classic_member_count += 1,
                Change::Remove => self.classic_member_count -= 1,
            }
            for protocol in &classic.protocols {
                self.classic_protocols.update(&protocol.name, change);
            }
        }
    }
}
