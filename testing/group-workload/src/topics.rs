//! The topic metadata that all members share.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use protocol::Uuid;

use crate::plan::Subscription;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Partition {
    pub(crate) topic: &'static str,
    pub(crate) index: i32,
    /// The topic ID, or `None` for classic members, which identify topics only by name.
    pub(crate) topic_id: Option<Uuid>,
}

pub(crate) type Partitions = BTreeSet<Partition>;

impl Partition {
    pub(crate) fn without_id(self) -> Self {
        Self {
            topic_id: None,
            ..self
        }
    }
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Topic {
    pub(crate) id: Uuid,
    pub(crate) partition_count: i32,
}

#[derive(Debug, Default)]
pub(crate) struct Topics {
    existing: BTreeMap<&'static str, Topic>,
    /// Includes deleted topics, whose partitions may still be assigned.
    names_by_id: BTreeMap<Uuid, &'static str>,
}

impl Topics {
    pub(crate) fn insert(&mut self, name: &'static str, topic: Topic) {
        self.names_by_id.insert(topic.id, name);
        self.existing.insert(name, topic);
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.existing.remove(name);
    }

    pub(crate) fn name_by_id(&self, id: Uuid) -> Option<&'static str> {
        self.names_by_id.get(&id).copied()
    }

    pub(crate) fn id_by_name(&self, name: &str) -> Option<Uuid> {
        self.existing.get(name).map(|topic| topic.id)
    }

    /// Returns the static copy of a name, or `None` if no such topic has ever existed.
    pub(crate) fn intern_name(&self, name: &str) -> Option<&'static str> {
        self.names_by_id.values().copied().find(|it| *it == name)
    }

    /// Returns the topic names that a classic member sends for this subscription.
    pub(crate) fn resolve_names(&self, subscription: Subscription) -> Vec<&'static str> {
        match subscription {
            Subscription::Topics(names) => names.to_vec(),
            Subscription::Prefix(_) => {
                let names = self.existing.keys().copied();
                names.filter(|name| subscription.includes(name)).collect()
            }
        }
    }

    /// Returns the partitions of all existing topics, with their topic IDs.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = Partition> {
        self.existing.iter().flat_map(|(&name, topic)| {
            (0..topic.partition_count).map(move |index| Partition {
                topic: name,
                index,
                topic_id: Some(topic.id),
            })
        })
    }
}

/// Groups the partition indexes by `key`, as requests list them.
pub(crate) fn group_indexes<'a, K: Ord>(
    partitions: impl IntoIterator<Item = &'a Partition>,
    key: impl Fn(&Partition) -> K,
) -> BTreeMap<K, Vec<i32>> {
    let mut groups = BTreeMap::<K, Vec<i32>>::new();
    for partition in partitions {
        let indexes = groups.entry(key(partition)).or_default();
        indexes.push(partition.index);
    }
    groups
}
