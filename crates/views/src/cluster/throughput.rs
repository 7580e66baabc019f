//! Counts the records written to a cluster, from the growth of its high watermarks.

use client::{Cluster, TopicOffsets, TopicState};

use crate::Failure;

/// Counts the offsets appended to all topics except the internal ones, including transaction
/// markers. Each partition counts from its first measurement, so a partition that appears or
/// disappears causes no spike.
#[derive(Debug, Default)]
pub struct RecordCounter {
    previous: TopicOffsets,
    total: u64,
}

impl RecordCounter {
    /// Returns the count so far, or `None` if a leader did not report its offsets.
    pub fn measure(&mut self, cluster: &mut Cluster) -> Result<Option<u64>, Failure> {
        let mut topics = cluster.topics(None)?;
        topics.retain(|topic| !topic.internal);
        let offsets = cluster.high_watermarks(&topics);
        Ok(self.update(&topics, offsets))
    }

    fn update(&mut self, topics: &[TopicState], offsets: TopicOffsets) -> Option<u64> {
        let mut is_complete = true;
        for topic in topics {
            for partition in topic.partitions.iter().filter(|it| it.leader >= 0) {
                let find =
                    |all: &TopicOffsets| all.get(&topic.name)?.get(&partition.index).copied();
                is_complete &= find(&offsets).is_some();
                if let Some((before, now)) = find(&self.previous).zip(find(&offsets)) {
                    self.total += u64::try_from(now - before).unwrap_or(0);
                }
            }
        }
        self.previous = offsets;
        is_complete.then_some(self.total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_or_truncated_partition_causes_no_spike() {
        let (mut counter, mut topics) = (RecordCounter::default(), crate::fixtures::topics());
        topics[0].partitions[1].index = 1;
        let mut update = |offsets: &[i64]| {
            let offsets = (0..).zip(offsets.iter().copied()).collect();
            counter.update(&topics, [("a".to_owned(), offsets)].into())
        };
        assert_eq!(update(&[100, 500]), Some(0));
        assert_eq!(update(&[110, 505]), Some(15));
        assert_eq!(update(&[111]), None);
        assert_eq!(update(&[0, 900]), Some(16));
    }
}
