//! Queries partition leaders for the log at committed offsets, in one batch per broker.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use lag_core::{FirstUnread, OffsetQuery, PartitionStatus};
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::offset_timestamps::{EARLIEST, LATEST};
use types::{Offset, PartitionIndex};

use super::figures::{PartitionLog, Unavailable};
use super::queries::ResourceType;
use crate::admin::{check_error_code, empty_response_error};
use crate::cluster::AutoCreate;
use crate::{ClientError, Cluster, PartitionName};

/// Number of attempts for a partition whose leader is changing. Retrying until the request timeout
/// would let one failed broker delay the figures of all others.
const ATTEMPTS: usize = 3;
const RETRY_BACKOFF: Duration = Duration::from_millis(150);

/// A partition and the next offset that a group reads from it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Position {
    pub(super) partition: PartitionName,
    pub(super) offset: Offset,
}

impl Position {
    /// Returns a position beyond the end of the log if there is no committed offset.
    pub(super) fn new(partition: &PartitionName, committed: Option<i64>) -> Self {
        Self {
            partition: partition.clone(),
            offset: committed.map_or(Offset::MAX, Offset),
        }
    }

    fn query_key(&self) -> String {
        let query = OffsetQuery {
            partition: PartitionIndex(self.partition.index),
            offset: self.offset,
        };
        query.encode()
    }
}

pub(super) type Logs = BTreeMap<Position, Result<PartitionLog, Unavailable>>;
type Offsets = BTreeMap<PartitionName, Result<Offset, ClientError>>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum LogBoundary {
    Start,
    LastStable,
    HighWatermark,
}

impl Cluster {
    /// Returns an entry for every position. Fails only if the cluster metadata is unavailable.
    pub(super) fn query_logs(
        &mut self,
        positions: &BTreeSet<Position>,
    ) -> Result<Logs, ClientError> {
        let mut logs = Logs::new();
        let mut pending: Vec<&Position> = positions.iter().collect();
        for attempt in 0..ATTEMPTS {
            if pending.is_empty() {
                break;
            }
            if attempt > 0 {
                thread::sleep(RETRY_BACKOFF);
            }
            self.query_logs_once(&pending, &mut logs)?;
            pending.retain(|position| {
                matches!(logs.get(position), Some(Err(Unavailable::Failed(error)))
                    if error.is_retriable())
            });
        }
        Ok(logs)
    }

    fn query_logs_once(
        &mut self,
        positions: &[&Position],
        logs: &mut Logs,
    ) -> Result<(), ClientError> {
        let leaders = self.find_leaders(positions)?;
        let mut by_leader: BTreeMap<i32, Vec<&Position>> = BTreeMap::new();
        for &position in positions {
            match leaders.find(&position.partition) {
                Ok(leader) => by_leader.entry(leader).or_default().push(position),
                Err(reason) => {
                    logs.insert(position.clone(), Err(reason));
                }
            }
        }
        for (leader, positions) in by_leader {
            match self.query_leader(leader, &positions) {
                Ok(reported) => logs.extend(reported),
                Err(error) => {
                    logs.extend(positions.into_iter().map(|position| {
                        (position.clone(), Err(Unavailable::Failed(error.clone())))
                    }))
                }
            }
        }
        Ok(())
    }

    fn find_leaders(&mut self, positions: &[&Position]) -> Result<Leaders, ClientError> {
        let topics = positions.iter().map(|position| &position.partition.topic);
        let topics: BTreeSet<&String> = topics.collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let metadata =
            self.with_retries(|cluster| cluster.metadata(Some(&topics), AutoCreate::No))?;
        let mut leaders = Leaders::default();
        for topic in metadata.topics {
            let name = topic.name.as_deref().unwrap_or_default().to_owned();
            let partitions = topic.partitions.iter();
            let partitions = partitions.map(|entry| (entry.partition_index, entry.leader_id));
            let result = check_error_code(format!("topic {name}"), topic.error_code, None);
            leaders
                .0
                .insert(name, result.map(|()| partitions.collect()));
        }
        Ok(leaders)
    }

    fn query_leader(&mut self, leader: i32, positions: &[&Position]) -> Result<Logs, ClientError> {
        let keys: Vec<(&str, String)> = positions
            .iter()
            .map(|position| (position.partition.topic.as_str(), position.query_key()))
            .collect();
        let results = self.query_lag_keys(leader, ResourceType::Topic, &keys)?;
        let mut logs = Logs::new();
        let mut unreported = Vec::new();
        for (&position, (topic, key)) in positions.iter().zip(&keys) {
            let statuses = results.decode(topic, key, PartitionStatus::decode);
            let Some(status) = statuses.and_then(|mut statuses| statuses.pop()) else {
                unreported.push(position);
                continue;
            };
            let log = PartitionLog {
                leader,
                status,
                is_detailed: true,
            };
            logs.insert(position.clone(), Ok(log));
        }
        if !unreported.is_empty() {
            logs.extend(self.query_offsets_only(leader, &unreported)?);
        }
        Ok(logs)
    }

    /// Falls back to ListOffsets, which every broker supports and which has an error code for each
    /// partition.
    fn query_offsets_only(
        &mut self,
        leader: i32,
        positions: &[&Position],
    ) -> Result<Logs, ClientError> {
        let mut partitions: Vec<&PartitionName> = positions
            .iter()
            .map(|position| &position.partition)
            .collect();
        partitions.dedup();
        // In this order, the offsets are consistent even if the log grows between the requests.
        let starts = self.list_boundaries(leader, &partitions, LogBoundary::Start)?;
        let stable = self.list_boundaries(leader, &partitions, LogBoundary::LastStable)?;
        let ends = self.list_boundaries(leader, &partitions, LogBoundary::HighWatermark)?;
        let build_log = |position: &Position| {
            let offset_in = |offsets: &Offsets| {
                let offset = offsets.get(&position.partition).cloned();
                offset.unwrap_or_else(|| Err(empty_response_error("ListOffsets")))
            };
            let (log_start, high_watermark) = (offset_in(&starts)?, offset_in(&ends)?);
            let status = PartitionStatus {
                log_start,
                high_watermark,
                last_stable: offset_in(&stable)?,
                first_unread: match position.offset.max(log_start) < high_watermark {
                    true => FirstUnread::Unknown,
                    false => FirstUnread::None,
                },
                first_unread_offset: None,
                produce_rate: None,
                retention: None,
            };
            Ok(PartitionLog {
                leader,
                status,
                is_detailed: false,
            })
        };
        let logs = positions.iter().map(|&position| {
            (
                position.clone(),
                build_log(position).map_err(Unavailable::Failed),
            )
        });
        Ok(logs.collect())
    }

    fn list_boundaries(
        &mut self,
        leader: i32,
        partitions: &[&PartitionName],
        boundary: LogBoundary,
    ) -> Result<Offsets, ClientError> {
        let build_partition = |partition: &&PartitionName| ListOffsetsPartition {
            partition_index: partition.index,
            timestamp: match boundary {
                LogBoundary::Start => EARLIEST,
                LogBoundary::LastStable | LogBoundary::HighWatermark => LATEST,
            },
            ..Default::default()
        };
        let topics = partitions.chunk_by(|a, b| a.topic == b.topic);
        let topics = topics.map(|partitions| ListOffsetsTopic {
            name: partitions[0].topic.as_str().into(),
            partitions: partitions.iter().map(build_partition).collect(),
        });
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: i8::from(boundary == LogBoundary::LastStable),
            topics: topics.collect(),
            ..Default::default()
        };
        let mut offsets = Offsets::new();
        for topic in self.call(leader, &request, i16::MAX)?.topics {
            for result in topic.partitions {
                let partition = PartitionName {
                    topic: topic.name.to_string(),
                    index: result.partition_index,
                };
                let checked = check_error_code(format!("broker {leader}"), result.error_code, None);
                offsets.insert(partition, checked.map(|()| Offset(result.offset)));
            }
        }
        Ok(offsets)
    }
}

/// Leader IDs by topic and partition.
#[derive(Default)]
struct Leaders(BTreeMap<String, Result<BTreeMap<i32, i32>, ClientError>>);

impl Leaders {
    fn find(&self, partition: &PartitionName) -> Result<i32, Unavailable> {
        match self.0.get(&partition.topic).ok_or(Unavailable::Deleted)? {
            Ok(leaders) => match leaders.get(&partition.index) {
                Some(&leader) if leader >= 0 => Ok(leader),
                Some(_) => Err(Unavailable::Offline),
                None => Err(Unavailable::Deleted),
            },
            Err(error) => Err(match error.code() {
                Some(ErrorCode::TopicAuthorizationFailed) => Unavailable::Denied,
                Some(ErrorCode::UnknownTopicOrPartition) => Unavailable::Deleted,
                _ => Unavailable::Failed(error.clone()),
            }),
        }
    }
}
