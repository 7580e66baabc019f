//! Partition descriptions, leader elections and reassignments.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponsePartition,
    DescribeTopicPartitionsResponseTopic, TopicRequest, request::Cursor,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    ListPartitionReassignmentsTopics,
};

use crate::admin::check_error_code;
use crate::{ClientError, Cluster, PartitionState, TopicState};

/// Maximum number of partitions per DescribeTopicPartitions response.
const PAGE_PARTITIONS: i32 = 2000;
/// Timeout for listing reassignments if the caller can do without them.
const OPTIONAL_QUERY_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct PartitionName {
    pub topic: String,
    pub index: i32,
}

impl std::fmt::Display for PartitionName {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{}-{}", self.topic, self.index)
    }
}

/// The type of a leader election (KIP-460).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Election {
    /// Elects the first replica in the assignment.
    Preferred,
    /// Elects any live replica of a leaderless partition, even if records are lost.
    Unclean,
}

/// An ongoing partition reassignment (KIP-455).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reassignment {
    pub partition: PartitionName,
    /// All current replicas, including those being added or removed.
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
}

pub type PartitionResults = BTreeMap<PartitionName, Result<(), ClientError>>;

impl Cluster {
    /// Describes the named topics, or all topics, including the ELR if the cluster supports it
    /// (KIP-966). Fails if a named topic does not exist.
    pub fn describe_topics(
        &mut self,
        names: Option<&[String]>,
    ) -> Result<Vec<TopicState>, ClientError> {
        let described = self.with_retries(|cluster| match cluster.describe_pages(names) {
            // An unknown topic is a retriable error, but should fail immediately here.
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                Ok(Err(error))
            }
            described => described.map(Ok),
        });
        match described.flatten() {
            Err(error) if error.is_unsupported() => self.topics(names),
            Err(error) => Err(error),
            Ok(topics) => Ok(topics.into_values().collect()),
        }
    }

    /// Calls `describe`, which must return topics ordered by name, and marks the replicas that are
    /// being added. If the cluster does not report them, they count as ordinary replicas, so a
    /// partition can only appear less healthy than it is.
    pub fn with_adding_replicas(
        &mut self,
        describe: impl Fn(&mut Self) -> Result<Vec<TopicState>, ClientError>,
    ) -> Result<Vec<TopicState>, ClientError> {
        let topics = describe(self)?;
        let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
        if !partitions.any(PartitionState::is_under_replicated) {
            return Ok(topics);
        }
        // A reassignment can start or end between two requests, so list them before and after.
        let Some(before) = self.reassignments_if_available() else {
            return Ok(topics);
        };
        let mut topics = describe(self)?;
        let after = self.reassignments_if_available().unwrap_or_default();
        for reassignment in before.into_iter().chain(after) {
            let name = &reassignment.partition;
            let Ok(position) = topics.binary_search_by(|topic| topic.name.cmp(&name.topic)) else {
                continue;
            };
            let index = usize::try_from(name.index).unwrap_or(usize::MAX);
            if let Some(partition) = topics[position].partitions.get_mut(index)
                && (partition.index, &partition.replicas) == (name.index, &reassignment.replicas)
            {
                partition.adding = reassignment.adding;
            }
        }
        Ok(topics)
    }

    fn describe_pages(
        &mut self,
        names: Option<&[String]>,
    ) -> Result<BTreeMap<String, TopicState>, ClientError> {
        let topic = |name: &String| TopicRequest { name: name.into() };
        let mut request = DescribeTopicPartitionsRequest {
            topics: names.unwrap_or_default().iter().map(topic).collect(),
            response_partition_limit: PAGE_PARTITIONS,
            cursor: None,
        };
        let mut topics: BTreeMap<String, TopicState> = BTreeMap::new();
        // In the request, an empty list would select all topics.
        if names.is_some_and(<[String]>::is_empty) {
            return Ok(topics);
        }
        loop {
            let response = self.call_any(&request, i16::MAX)?;
            for result in response.topics {
                let name = result.name.as_deref().unwrap_or_default().to_owned();
                let message = match ErrorCode::from_code(result.error_code) {
                    Some(ErrorCode::UnknownTopicOrPartition) => Some("there is no such topic"),
                    _ => None,
                };
                check_error_code(format!("topic {name}"), result.error_code, message)?;
                match topics.get_mut(&name) {
                    Some(existing) => existing
                        .partitions
                        .extend(result.partitions.iter().map(partition_state)),
                    None => {
                        topics.insert(name, topic_state(&result));
                    }
                }
            }
            let Some(next) = response.next_cursor else {
                return Ok(topics);
            };
            request.cursor = Some(Cursor {
                topic_name: next.topic_name,
                partition_index: next.partition_index,
            });
        }
    }

    /// Elects leaders for the given partitions, or for all partitions. In the latter case, the
    /// result omits partitions that need no election.
    pub fn elect_leaders(
        &mut self,
        election: Election,
        partitions: Option<&BTreeSet<PartitionName>>,
    ) -> Result<PartitionResults, ClientError> {
        let request = ElectLeadersRequest {
            election_type: match election {
                Election::Preferred => 0,
                Election::Unclean => 1,
            },
            topic_partitions: partitions.map(|partitions| {
                let by_topic = group_by_topic(partitions).into_iter();
                let topic = |(topic, partitions): (&str, Vec<i32>)| TopicPartitions {
                    topic: topic.into(),
                    partitions,
                };
                by_topic.map(topic).collect()
            }),
            timeout_ms: self.timeout_ms(),
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let mut results = PartitionResults::new();
        for topic in &response.replica_election_results {
            for result in &topic.partition_result {
                let partition = PartitionName {
                    topic: topic.topic.to_string(),
                    index: result.partition_id,
                };
                let context = partition.to_string();
                let outcome =
                    check_error_code(context, result.error_code, result.error_message.as_deref());
                results.insert(partition, outcome);
            }
        }
        if results.is_empty() {
            check_error_code("electing leaders".to_owned(), response.error_code, None)?;
        }
        Ok(results)
    }

    /// Starts reassignments. A target of `None` cancels the partition's ongoing reassignment.
    pub fn reassign(
        &mut self,
        targets: &BTreeMap<PartitionName, Option<Vec<i32>>>,
    ) -> Result<PartitionResults, ClientError> {
        let mut topics: BTreeMap<&str, Vec<ReassignablePartition>> = BTreeMap::new();
        for (partition, replicas) in targets {
            let target = ReassignablePartition {
                partition_index: partition.index,
                replicas: replicas.clone(),
            };
            topics.entry(&partition.topic).or_default().push(target);
        }
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            topics: topics
                .into_iter()
                .map(|(name, partitions)| ReassignableTopic {
                    name: name.into(),
                    partitions,
                })
                .collect(),
            ..Default::default()
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = response.error_message.as_deref();
        check_error_code("reassigning".to_owned(), response.error_code, message)?;
        let mut results = PartitionResults::new();
        for topic in &response.responses {
            for result in &topic.partitions {
                let partition = PartitionName {
                    topic: topic.name.to_string(),
                    index: result.partition_index,
                };
                let context = partition.to_string();
                let outcome =
                    check_error_code(context, result.error_code, result.error_message.as_deref());
                results.insert(partition, outcome);
            }
        }
        Ok(results)
    }

    /// Lists the ongoing reassignments of the given partitions, or of all partitions.
    pub fn reassignments(
        &mut self,
        partitions: Option<&BTreeSet<PartitionName>>,
    ) -> Result<Vec<Reassignment>, ClientError> {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            topics: partitions.map(|partitions| {
                let topic = |(name, partition_indexes): (&str, Vec<i32>)| {
                    ListPartitionReassignmentsTopics {
                        name: name.into(),
                        partition_indexes,
                    }
                };
                group_by_topic(partitions).into_iter().map(topic).collect()
            }),
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        convert_reassignments(response)
    }

    /// Lists all ongoing reassignments. Returns `None` if ACLs deny the request, or if no
    /// controller responds promptly.
    pub fn reassignments_if_available(&mut self) -> Option<Vec<Reassignment>> {
        let timeout = self.timeout().min(OPTIONAL_QUERY_TIMEOUT);
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: i32::try_from(timeout.as_millis()).ok()?,
            topics: None,
        };
        let node = self.any_broker().ok()?;
        let connection = self.connection(node).ok()?;
        let response = connection.call_within(&request, i16::MAX, timeout);
        let response = response.inspect_err(|_| self.drop_connection(node));
        response.and_then(convert_reassignments).ok()
    }
}

fn convert_reassignments(
    response: ListPartitionReassignmentsResponse,
) -> Result<Vec<Reassignment>, ClientError> {
    let message = response.error_message.as_deref();
    check_error_code(
        "listing reassignments".to_owned(),
        response.error_code,
        message,
    )?;
    let mut found = Vec::new();
    for topic in response.topics {
        let name = topic.name.to_string();
        found.extend(topic.partitions.into_iter().map(|result| Reassignment {
            partition: PartitionName {
                topic: name.clone(),
                index: result.partition_index,
            },
            replicas: result.replicas,
            adding: result.adding_replicas,
            removing: result.removing_replicas,
        }));
    }
    found.sort_by(|a, b| a.partition.cmp(&b.partition));
    Ok(found)
}

fn group_by_topic(partitions: &BTreeSet<PartitionName>) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics
            .entry(&partition.topic)
            .or_default()
            .push(partition.index);
    }
    topics
}

fn topic_state(result: &DescribeTopicPartitionsResponseTopic) -> TopicState {
    TopicState {
        name: result
            .name
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        id: result.topic_id.to_string(),
        internal: result.is_internal,
        partitions: result.partitions.iter().map(partition_state).collect(),
    }
}

fn partition_state(result: &DescribeTopicPartitionsResponsePartition) -> PartitionState {
    PartitionState {
        index: result.partition_index,
        leader: result.leader_id,
        leader_epoch: result.leader_epoch,
        replicas: result.replica_nodes.clone(),
        adding: Vec::new(),
        in_sync: result.isr_nodes.clone(),
        offline: result.offline_replicas.clone(),
        eligible: result.eligible_leader_replicas.clone().unwrap_or_default(),
        last_known_eligible: result.last_known_elr.clone().unwrap_or_default(),
    }
}
