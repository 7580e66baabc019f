//! Queries the sizes and offsets of selected partitions.
//!
//! Brokers are queried in parallel and without retries, so a failed broker only leaves its own
//! values unknown.

use std::collections::BTreeMap;
use std::ops::Range;

use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::offset_timestamps::{EARLIEST, LATEST};

use crate::admin::{check_error_code, offsets_request};
use crate::connection::Connection;
use crate::{ClientError, Cluster, PartitionState, TopicPartitions, TopicState};

/// The sizes of one broker's replicas in bytes, by topic and partition.
type BrokerSizes = BTreeMap<String, BTreeMap<i32, u64>>;

/// The replica sizes that each broker reported.
#[derive(Clone, Debug)]
pub struct LogSizes(BTreeMap<i32, Result<BrokerSizes, ClientError>>);

impl LogSizes {
    pub fn replica_bytes(&self, topic: &str, partition: i32, broker: i32) -> Option<u64> {
        let sizes = self.0.get(&broker)?.as_ref().ok()?;
        sizes.get(topic)?.get(&partition).copied()
    }

    /// Returns the size of the largest replica in the ISR. Other replicas may be incomplete.
    pub fn partition_bytes(&self, topic: &str, partition: &PartitionState) -> Option<u64> {
        partition
            .in_sync
            .iter()
            .filter_map(|&broker| self.replica_bytes(topic, partition.index, broker))
            .max()
    }

    /// Returns the size without replication, or `None` if the size of a partition is unknown.
    pub fn topic_bytes(&self, topic: &TopicState) -> Option<u64> {
        let partitions = topic.partitions.iter();
        partitions
            .map(|it| self.partition_bytes(&topic.name, it))
            .sum()
    }

    pub fn first_error(&self) -> Option<&ClientError> {
        self.0.values().find_map(|result| result.as_ref().err())
    }
}

impl Cluster {
    /// Returns the sizes of the online replicas of the partitions in `topics`.
    pub fn log_sizes(&mut self, topics: &[TopicState]) -> LogSizes {
        let mut hosted: BTreeMap<i32, TopicPartitions> = BTreeMap::new();
        for topic in topics {
            for partition in &topic.partitions {
                let replicas = partition.replicas.iter();
                for &broker in replicas.filter(|it| !partition.offline.contains(it)) {
                    let indexes = hosted.entry(broker).or_default().entry(topic.name.clone());
                    indexes.or_default().push(partition.index);
                }
            }
        }
        let brokers: Vec<i32> = hosted.keys().copied().collect();
        LogSizes(self.query_in_parallel(&brokers, |broker, connection| {
            query_sizes(broker, connection, &hosted[&broker])
        }))
    }

    /// Returns the range from the log start offset to the high watermark, for each partition in
    /// `topic` whose leader reports both.
    pub fn offset_ranges(&mut self, topic: &TopicState) -> BTreeMap<i32, Range<i64>> {
        let mut led: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for partition in topic.partitions.iter().filter(|it| it.leader >= 0) {
            led.entry(partition.leader)
                .or_default()
                .push(partition.index);
        }
        let leaders: Vec<i32> = led.keys().copied().collect();
        let results = self.query_in_parallel(&leaders, |leader, connection| {
            let starts = query_offsets(connection, &topic.name, &led[&leader], EARLIEST)?;
            let ends = query_offsets(connection, &topic.name, &led[&leader], LATEST)?;
            let range = |(index, start): (i32, i64)| Some((index, start..*ends.get(&index)?));
            Ok(starts.into_iter().filter_map(range).collect::<Vec<_>>())
        });
        results.into_values().flatten().flatten().collect()
    }
}

fn query_sizes(
    broker: i32,
    connection: &mut Connection,
    partitions: &TopicPartitions,
) -> Result<BrokerSizes, ClientError> {
    let topics = partitions
        .iter()
        .map(|(topic, indexes)| DescribableLogDirTopic {
            topic: topic.into(),
            partitions: indexes.clone(),
        });
    let request = DescribeLogDirsRequest {
        topics: Some(topics.collect()),
    };
    let response = connection.call(&request, i16::MAX)?;
    check_error_code(
        format!("log directories of broker {broker}"),
        response.error_code,
        None,
    )?;
    let mut sizes = BrokerSizes::new();
    // Unless a directory has failed, a missing replica has not been created yet. Before version 3,
    // a denied request returns no directories.
    if !response.results.is_empty() && response.results.iter().all(|it| it.error_code == 0) {
        for (topic, indexes) in partitions {
            sizes.insert(
                topic.clone(),
                indexes.iter().map(|&index| (index, 0)).collect(),
            );
        }
    }
    for topic in response
        .results
        .iter()
        .flat_map(|directory| &directory.topics)
    {
        let sizes = sizes.entry(topic.name.to_string()).or_default();
        for replica in topic.partitions.iter().filter(|it| !it.is_future_key) {
            let bytes = u64::try_from(replica.partition_size).unwrap_or(0);
            sizes.insert(replica.partition_index, bytes);
        }
    }
    Ok(sizes)
}

fn query_offsets(
    connection: &mut Connection,
    topic: &str,
    partitions: &[i32],
    timestamp: i64,
) -> Result<BTreeMap<i32, i64>, ClientError> {
    let response = connection.call(&offsets_request(topic, partitions, timestamp), i16::MAX)?;
    let results = response.topics.iter().flat_map(|topic| &topic.partitions);
    let found = results.filter(|it| it.error_code == 0);
    Ok(found.map(|it| (it.partition_index, it.offset)).collect())
}
