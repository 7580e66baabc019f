//! All hosted partitions. A leaf lock: it is held for a look-up, never while a partition is at work.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};

use types::{PartitionIndex, TopicId};

use super::HostedPartition;

use crate::locked;
use crate::runtime::sync::{AtomicU64, Mutex, Ordering, RwLock};

/// Hosted partitions by topic id and number.
#[derive(Debug, Default)]
pub struct Table {
    partitions: RwLock<BTreeMap<(TopicId, PartitionIndex), Arc<HostedPartition>>>,
    /// How many each log directory has, by its place.
    counts: Mutex<BTreeMap<usize, usize>>,
    serial: AtomicU64,
}

impl Table {
    /// The partition, if this broker hosts it.
    pub fn get(&self, topic: TopicId, partition: PartitionIndex) -> Option<Arc<HostedPartition>> {
        let partitions = self
            .partitions
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        partitions.get(&(topic, partition)).cloned()
    }

    /// A number that no other hosting has; never zero.
    pub(crate) fn next_serial(&self) -> u64 {
        self.serial.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Adds a partition.
    ///
    /// # Panics
    /// When it is hosted already: two logs over one directory would destroy each other.
    pub(crate) fn insert(&self, partition: Arc<HostedPartition>) {
        *locked(&self.counts).entry(partition.directory).or_default() += 1;
        let key = (partition.topic_id, partition.name.partition);
        let mut partitions = self
            .partitions
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        let of_topic = (key.0, PartitionIndex(0))..=(key.0, PartitionIndex(i32::MAX));
        if let Some((_, other)) = partitions.range(of_topic).next() {
            partition.count_with(other.counters());
        }
        let before = partitions.insert(key, partition);
        assert!(before.is_none(), "a partition is hosted once");
    }

    /// Takes a partition out.
    pub(crate) fn remove(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
    ) -> Option<Arc<HostedPartition>> {
        let mut partitions = self
            .partitions
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        let removed = partitions.remove(&(topic, partition))?;
        drop(partitions);
        *locked(&self.counts).entry(removed.directory).or_default() -= 1;
        Some(removed)
    }

    /// How many the log directory at a place has.
    pub(crate) fn count_in(&self, directory: usize) -> usize {
        locked(&self.counts).get(&directory).copied().unwrap_or(0)
    }

    /// All of them, in order.
    pub fn all(&self) -> Vec<Arc<HostedPartition>> {
        let partitions = self
            .partitions
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        partitions.values().cloned().collect()
    }
}
