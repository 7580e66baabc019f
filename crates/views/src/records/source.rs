//! The requests that a scan sends, as a trait so that tests can substitute a model.

use protocol::offset_timestamps::{EARLIEST, LATEST};
use std::borrow::BorrowMut;
use std::ops::Range;

use client::{
    ClientError, Cluster, FetchedBatches, PartitionFetch, ResultsByPartition, TopicReader,
};

/// The partitions of one topic. See [`TopicReader`] for the methods.
pub(super) trait Source {
    fn topic_id(&self) -> &str;
    fn partition_count(&self) -> i32;
    fn leader(&self, partition: i32) -> i32;
    fn refresh(&mut self) -> Result<(), ClientError>;
    fn list_offsets(&mut self, partitions: &[i32], timestamp: i64) -> ResultsByPartition<i64>;
    fn fetch(
        &mut self,
        leader: i32,
        fetches: &[PartitionFetch],
    ) -> Result<ResultsByPartition<FetchedBatches>, ClientError>;

    /// Returns the readable offsets of each partition.
    fn bounds(&mut self, partitions: &[i32]) -> ResultsByPartition<Range<i64>> {
        let starts = self.list_offsets(partitions, EARLIEST);
        let mut ends = self.list_offsets(partitions, LATEST);
        let bounds = starts.into_iter().filter_map(|(partition, start)| {
            let end = ends.remove(&partition)?;
            Some((
                partition,
                start.and_then(|start| Ok(start..end?.max(start))),
            ))
        });
        bounds.collect()
    }
}

impl<C: BorrowMut<Cluster>> Source for TopicReader<C> {
    fn topic_id(&self) -> &str {
        self.topic_id()
    }

    fn partition_count(&self) -> i32 {
        self.partition_count()
    }

    fn leader(&self, partition: i32) -> i32 {
        self.leader(partition)
    }

    fn refresh(&mut self) -> Result<(), ClientError> {
        self.refresh()
    }

    fn list_offsets(&mut self, partitions: &[i32], timestamp: i64) -> ResultsByPartition<i64> {
        self.list_offsets(partitions, timestamp)
    }

    fn fetch(
        &mut self,
        leader: i32,
        fetches: &[PartitionFetch],
    ) -> Result<ResultsByPartition<FetchedBatches>, ClientError> {
        self.fetch(leader, fetches)
    }
}
