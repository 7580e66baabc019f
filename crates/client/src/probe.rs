//! Queries one replica for its log offsets, leader epochs, latest timestamp and size.
//!
//! Followers serve ListOffsets requests with the debugging replica ID, and consumer Fetch requests
//! (KIP-392). They do not serve OffsetForLeaderEpoch, so epochs are queried with Fetch instead: if
//! the fetch offset is past the end of `last_fetched_epoch`, the response reports that epoch's end
//! offset as the diverging epoch (KIP-595).

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::offset_timestamps::{EARLIEST, LATEST, MAX_TIMESTAMP};

use crate::admin::{check_error_code, empty_response_error};
use crate::connection::Connection;
use crate::losses::Loss;
use crate::nodes::{StoredReplica, find_stored_replica};
use crate::{Broker, ClientError, Cluster, PartitionName};

/// The config resource type for topics.
pub(crate) const TOPIC_RESOURCE_TYPE: i8 = 2;
/// The last Fetch version that identifies topics by name, and the first with diverging epochs.
const FETCH_VERSION: i16 = 12;
/// Maximum number of leader epochs to query.
const EPOCHS_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EpochEnd {
    pub epoch: i32,
    /// The offset after the last record of the epoch.
    pub end: i64,
}

/// A summary of one replica's log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaLog {
    pub start: i64,
    pub end: i64,
    /// `None` if the broker does not report it.
    pub high_watermark: Option<i64>,
    /// Newest first. Empty if the broker does not report epochs.
    pub epochs: Vec<EpochEnd>,
    /// The largest record timestamp in Unix milliseconds, or `None` if the log is empty.
    pub max_timestamp: Option<i64>,
    pub size_bytes: Option<u64>,
    pub directory: Option<String>,
    /// The most recent truncations that discarded records, oldest first.
    pub losses: Vec<Loss>,
}

#[derive(Default)]
struct EpochHistory {
    high_watermark: Option<i64>,
    /// Newest first.
    epochs: Vec<EpochEnd>,
}

impl Cluster {
    /// Queries a broker for its replica of a partition. `epoch_max` is an upper bound for the
    /// replica's leader epochs. Returns `None` if the broker has no such replica.
    pub fn probe(
        &self,
        broker: &Broker,
        partition: &PartitionName,
        epoch_max: i32,
        timeout: Duration,
    ) -> Result<Option<ReplicaLog>, ClientError> {
        let connection = self.dialer(timeout).connect(broker)?;
        let mut probe = Probe {
            connection,
            broker: broker.id,
            partition,
        };
        let stored = probe.query_stored_replica()?;
        let end = match probe.query_offset(LATEST) {
            Err(error) if is_replica_absent(&error) && stored.is_none() => return Ok(None),
            response => response?.offset,
        };
        let start = probe.query_offset(EARLIEST)?.offset;
        let newest = probe.query_offset(MAX_TIMESTAMP)?;
        // Without epochs, replicas can still be compared by their offsets.
        let EpochHistory {
            high_watermark,
            epochs,
        } = probe.query_epochs(epoch_max).unwrap_or_default();
        // Only Highwater brokers keep a history of the records that truncations discarded.
        let losses = probe.query_losses().unwrap_or_default();
        Ok(Some(ReplicaLog {
            start,
            end,
            high_watermark,
            epochs,
            max_timestamp: Some(newest.timestamp).filter(|time| *time >= 0),
            size_bytes: stored
                .as_ref()
                .and_then(|stored| u64::try_from(stored.size_bytes).ok()),
            directory: stored.map(|stored| stored.directory),
            losses,
        }))
    }
}

/// Returns whether the error means that the broker has no such replica.
fn is_replica_absent(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::NotLeaderOrFollower)
    )
}

/// A connection for querying one replica.
struct Probe<'a> {
    connection: Connection,
    broker: i32,
    partition: &'a PartitionName,
}

impl Probe<'_> {
    fn context(&self) -> String {
        format!("{} on broker {}", self.partition, self.broker)
    }

    fn query_stored_replica(&mut self) -> Result<Option<StoredReplica>, ClientError> {
        let request = DescribeLogDirsRequest {
            topics: Some(vec![DescribableLogDirTopic {
                topic: self.partition.topic.as_str().into(),
                partitions: vec![self.partition.index],
            }]),
        };
        let response = self.connection.call(&request, i16::MAX)?;
        find_stored_replica(self.broker, &response)
    }

    fn query_losses(&mut self) -> Result<Vec<Loss>, ClientError> {
        let key = format!("highwater.losses.{}", self.partition.index);
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: TOPIC_RESOURCE_TYPE,
                resource_name: self.partition.topic.as_str().into(),
                configuration_keys: Some(vec![key.as_str().into()]),
            }],
            ..Default::default()
        };
        let response = self.connection.call(&request, i16::MAX)?;
        let result = response
            .results
            .into_iter()
            .flat_map(|result| result.configs);
        let result = result.filter(|config| config.name.as_str() == key);
        let lines = result.filter_map(|config| config.value);
        Ok(lines.flat_map(|lines| Loss::parse_all(&lines)).collect())
    }

    fn query_offset(
        &mut self,
        timestamp: i64,
    ) -> Result<ListOffsetsPartitionResponse, ClientError> {
        let request = ListOffsetsRequest {
            replica_id: types::BrokerId::DEBUGGING.0,
            topics: vec![ListOffsetsTopic {
                name: self.partition.topic.as_str().into(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: self.partition.index,
                    timestamp,
                    ..Default::default()
                }],
            }],
            ..Default::default()
        };
        let mut response = self.connection.call(&request, i16::MAX)?;
        let result = response.topics.pop().and_then(|mut it| it.partitions.pop());
        let result = result.ok_or_else(|| empty_response_error("ListOffsets"))?;
        check_error_code(self.context(), result.error_code, None)?;
        Ok(result)
    }

    /// Returns the high watermark and the leader epochs of the log.
    fn query_epochs(&mut self, epoch_max: i32) -> Result<EpochHistory, ClientError> {
        let mut epochs: Vec<EpochEnd> = Vec::new();
        let mut high_watermark = None;
        // Binary search for the newest epoch in `lowest..=highest`. The replica returns no end
        // offset for an epoch above its newest one.
        let (mut lowest, mut highest) = (0, epoch_max);
        while lowest <= highest && epochs.is_empty() {
            let (result, end) = self.fetch_epoch_end(highest)?;
            high_watermark = Some(result.high_watermark).filter(|offset| *offset >= 0);
            if let Some(end) = end {
                epochs.push(end);
                break;
            }
            highest -= 1;
            let middle = lowest + (highest - lowest) / 2;
            if lowest > highest {
                break;
            }
            match self.fetch_epoch_end(middle)? {
                (_, Some(_)) => lowest = middle,
                (_, None) => highest = middle - 1,
            }
        }
        while let Some(last) = epochs.last()
            && last.epoch > 0
            && epochs.len() < EPOCHS_MAX
        {
            match self.fetch_epoch_end(last.epoch - 1)? {
                (_, Some(end)) if end.epoch < last.epoch => epochs.push(end),
                _ => break,
            }
        }
        Ok(EpochHistory {
            high_watermark,
            epochs,
        })
    }

    /// Fetches the end of the largest epoch at or below `epoch`. The end is `None` if `epoch` is
    /// outside the log's range of epochs.
    fn fetch_epoch_end(
        &mut self,
        epoch: i32,
    ) -> Result<(PartitionData, Option<EpochEnd>), ClientError> {
        let request = FetchRequest {
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: 1,
            topics: vec![FetchTopic {
                topic: self.partition.topic.as_str().into(),
                partitions: vec![FetchPartition {
                    partition: self.partition.index,
                    fetch_offset: i64::MAX,
                    last_fetched_epoch: epoch,
                    partition_max_bytes: 1,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let mut response = self.connection.call(&request, FETCH_VERSION)?;
        check_error_code(self.context(), response.error_code, None)?;
        let result = response
            .responses
            .pop()
            .and_then(|mut it| it.partitions.pop());
        let result = result.ok_or_else(|| empty_response_error("Fetch"))?;
        let diverging = &result.diverging_epoch;
        let end = (diverging.epoch >= 0).then_some(EpochEnd {
            epoch: diverging.epoch,
            end: diverging.end_offset,
        });
        if ErrorCode::from_code(result.error_code) != Some(ErrorCode::OffsetOutOfRange) {
            check_error_code(self.context(), result.error_code, None)?;
        }
        Ok((result, end))
    }
}
