//! An immutable set of partitions, grouped by topic.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use types::{PartitionIndex, TopicId};

/// A set of partitions, sorted by topic ID and partition index. Clones share their storage.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Assignment(Arc<Storage>);

#[derive(PartialEq, Eq, Default)]
struct Storage {
    /// Each topic with its non-empty range of `partitions`.
    topics: Vec<(TopicId, Range<usize>)>,
    partitions: Vec<PartitionIndex>,
}

impl Assignment {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of partitions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.partitions.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.partitions.is_empty()
    }

    #[must_use]
    pub fn contains(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        self.partitions(topic).binary_search(&partition).is_ok()
    }

    /// Returns the sorted partitions of `topic`, or an empty slice if the set has none.
    #[must_use]
    pub fn partitions(&self, topic: TopicId) -> &[PartitionIndex] {
        let Storage { topics, partitions } = &*self.0;
        match topics.binary_search_by_key(&topic, |(id, _)| *id) {
            Ok(position) => &partitions[topics[position].1.clone()],
            Err(_) => &[],
        }
    }

    /// Returns each topic that has at least one partition, with its sorted partitions.
    pub fn topics(&self) -> impl ExactSizeIterator<Item = (TopicId, &[PartitionIndex])> {
        let Storage { topics, partitions } = &*self.0;
        topics
            .iter()
            .map(|(topic, range)| (*topic, &partitions[range.clone()]))
    }

    pub fn iter(&self) -> impl Iterator<Item = (TopicId, PartitionIndex)> {
        self.topics().flat_map(|(topic, partitions)| {
            partitions.iter().map(move |&partition| (topic, partition))
        })
    }

    /// Returns the partitions for which `keep` returns true.
    #[must_use]
    pub fn filter(&self, mut keep: impl FnMut(TopicId, PartitionIndex) -> bool) -> Self {
        self.iter()
            .filter(|&(topic, partition)| keep(topic, partition))
            .collect()
    }

    #[must_use]
    pub fn union(&self, other: &Self) -> Self {
        self.iter().chain(other.iter()).collect()
    }

    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        self.filter(|topic, partition| !other.contains(topic, partition))
    }

    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        self.filter(|topic, partition| other.contains(topic, partition))
    }

    #[must_use]
    pub fn is_subset(&self, other: &Self) -> bool {
        self.iter()
            .all(|(topic, partition)| other.contains(topic, partition))
    }

    #[must_use]
    pub fn is_disjoint(&self, other: &Self) -> bool {
        self.iter()
            .all(|(topic, partition)| !other.contains(topic, partition))
    }
}

impl FromIterator<(TopicId, PartitionIndex)> for Assignment {
    fn from_iter<I: IntoIterator<Item = (TopicId, PartitionIndex)>>(partitions: I) -> Self {
        let mut sorted: Vec<_> = partitions.into_iter().collect();
        // The stable sort merges sorted runs in linear time, which `union` relies on.
        sorted.sort();
        sorted.dedup();
        let mut topics = Vec::new();
        let mut start = 0;
        for run in sorted.chunk_by(|left, right| left.0 == right.0) {
            topics.push((run[0].0, start..start + run.len()));
            start += run.len();
        }
        topics.shrink_to_fit();
        let partitions = sorted.iter().map(|&(_, partition)| partition).collect();
        Self(Arc::new(Storage { topics, partitions }))
    }
}

impl fmt::Debug for Assignment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut map = f.debug_map();
        for (topic, partitions) in self.topics() {
            let indexes: Vec<i32> = partitions.iter().map(|partition| partition.0).collect();
            map.entry(&topic, &indexes);
        }
        map.finish()
    }
}
