//! The table of hosted partitions. Its locks are leaf locks, held only for lookups and updates.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use types::{PartitionIndex, TopicId};

use super::HostedPartition;

use crate::locked;
use crate::runtime::sync::{AtomicU64, Mutex, Ordering, RwLock};

type Partitions = BTreeMap<(TopicId, PartitionIndex), Arc<HostedPartition>>;

/// The hosted partitions, by topic ID and partition index.
#[derive(Debug, Default)]
pub struct PartitionTable {
    partitions: RwLock<Partitions>,
    /// Number of partitions in each log directory, by directory index.
    directory_counts: Mutex<BTreeMap<usize, usize>>,
    serial_counter: AtomicU64,
}

impl PartitionTable {
    pub fn get(&self, topic: TopicId, partition: PartitionIndex) -> Option<Arc<HostedPartition>> {
        self.read().get(&(topic, partition)).cloned()
    }

    /// Returns a unique, non-zero serial number for a new [`HostedPartition`].
    pub(crate) fn next_serial(&self) -> u64 {
        self.serial_counter.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Adds a partition.
    ///
    /// # Panics
    /// If it is already hosted, because two logs in the same directory would corrupt each other.
    pub(crate) fn insert(&self, partition: Arc<HostedPartition>) {
        *locked(&self.directory_counts)
            .entry(partition.directory())
            .or_default() += 1;
        let key = (partition.topic_id, partition.name.partition);
        let mut partitions = self.partitions.write();
        let topic_range = (key.0, PartitionIndex(0))..=(key.0, PartitionIndex(i32::MAX));
        if let Some((_, other)) = partitions.range(topic_range).next() {
            partition.share_counters(other.counters());
        }
        let before = partitions.insert(key, partition);
        assert!(before.is_none(), "the partition is already hosted");
    }

    pub(crate) fn remove(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
    ) -> Option<Arc<HostedPartition>> {
        let mut partitions = self.partitions.write();
        let removed = partitions.remove(&(topic, partition))?;
        drop(partitions);
        *locked(&self.directory_counts)
            .entry(removed.directory())
            .or_default() -= 1;
        Some(removed)
    }

    /// Records that a partition has moved to another log directory.
    pub(crate) fn set_directory(&self, partition: &HostedPartition, directory: usize) {
        let mut counts = locked(&self.directory_counts);
        if let Some(count) = counts.get_mut(&partition.directory.swap(directory, Ordering::SeqCst))
        {
            *count -= 1;
        }
        *counts.entry(directory).or_default() += 1;
    }

    /// Returns the number of partitions in the log directory with the given index.
    pub(crate) fn count_in_directory(&self, directory: usize) -> usize {
        locked(&self.directory_counts)
            .get(&directory)
            .copied()
            .unwrap_or(0)
    }

    /// Returns all partitions, ordered by topic ID and partition index.
    pub fn all(&self) -> Vec<Arc<HostedPartition>> {
        self.filter(|_| true)
    }

    /// Returns the highest result of [`HostedPartition::check_lock_holder`]. Never waits for a
    /// partition.
    pub(crate) fn check_lock_holders(&self) -> u32 {
        let partitions = self.read();
        let checks = partitions.values().map(|it| it.check_lock_holder());
        checks.max().unwrap_or(0)
    }

    fn read(&self) -> impl Deref<Target = Partitions> {
        self.partitions.read()
    }

    /// Returns the partitions that match `predicate`, which must not wait for a lock. If few match,
    /// this is much cheaper than [`Self::all`].
    pub(crate) fn filter(
        &self,
        predicate: impl Fn(&HostedPartition) -> bool,
    ) -> Vec<Arc<HostedPartition>> {
        let partitions = self.read();
        let matching = partitions.values().filter(|it| predicate(it));
        matching.cloned().collect()
    }
}
