//! Partitions with all that the cluster knows of their replicas, and who is to lead or to keep them.

use std::collections::{BTreeMap, BTreeSet};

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
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsTopics,
};

use crate::admin::check;
use crate::{ClientError, Cluster, PartitionState, TopicState};

/// Partitions in one page of a description.
const PAGE_PARTITIONS: i32 = 2000;

/// A partition of a topic, by name.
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

/// Which leader is wanted (KIP-460).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Election {
    /// The first replica.
    Preferred,
    /// Any that is up, where there is no leader: also one that lacks records.
    Unclean,
}

/// A partition whose replicas move (KIP-455).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reassignment {
    pub partition: PartitionName,
    /// All of them: those that stay, those that come, and those that go.
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
}

/// How something went for each of several partitions.
pub type Answers = BTreeMap<PartitionName, Result<(), ClientError>>;

impl Cluster {
    /// All topics, or those named, with the eligible leaders of their partitions where the cluster tells of them (KIP-966);
    /// unknown topics are an error.
    pub fn describe_topics(
        &mut self,
        names: Option<&[String]>,
    ) -> Result<Vec<TopicState>, ClientError> {
        let described = self.retrying(|cluster| match cluster.describe_pages(names) {
            // What is not there is not waited for.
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
        // An empty list stands for all topics.
        if names.is_some_and(<[String]>::is_empty) {
            return Ok(topics);
        }
        loop {
            let answer = self.call_any(&request, i16::MAX)?;
            for reported in answer.topics {
                let name = reported.name.as_deref().unwrap_or_default().to_owned();
                let message = match ErrorCode::from_code(reported.error_code) {
                    Some(ErrorCode::UnknownTopicOrPartition) => Some("there is no such topic"),
                    _ => None,
                };
                check(format!("topic {name}"), reported.error_code, message)?;
                match topics.get_mut(&name) {
                    Some(known) => known
                        .partitions
                        .extend(reported.partitions.iter().map(partition_state)),
                    None => {
                        topics.insert(name, topic_state(&reported));
                    }
                }
            }
            let Some(next) = answer.next_cursor else {
                return Ok(topics);
            };
            request.cursor = Some(Cursor {
                topic_name: next.topic_name,
                partition_index: next.partition_index,
            });
        }
    }

    /// Elects leaders, for some partitions or for all; those of all that need none are left out of the answer.
    pub fn elect_leaders(
        &mut self,
        election: Election,
        partitions: Option<&BTreeSet<PartitionName>>,
    ) -> Result<Answers, ClientError> {
        let request = ElectLeadersRequest {
            election_type: match election {
                Election::Preferred => 0,
                Election::Unclean => 1,
            },
            topic_partitions: partitions.map(|partitions| {
                let by_topic = by_topic(partitions).into_iter();
                let topic = |(topic, partitions): (&str, Vec<i32>)| TopicPartitions {
                    topic: topic.into(),
                    partitions,
                };
                by_topic.map(topic).collect()
            }),
            timeout_ms: self.timeout_ms(),
        };
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        let mut answers = Answers::new();
        for topic in &answer.replica_election_results {
            for reported in &topic.partition_result {
                let partition = PartitionName {
                    topic: topic.topic.to_string(),
                    index: reported.partition_id,
                };
                let what = partition.to_string();
                let outcome = check(what, reported.error_code, reported.error_message.as_deref());
                answers.insert(partition, outcome);
            }
        }
        if answers.is_empty() {
            check("electing leaders".to_owned(), answer.error_code, None)?;
        }
        Ok(answers)
    }

    /// Has partitions kept by other brokers; none takes a reassignment back that is under way.
    pub fn reassign(
        &mut self,
        wanted: &BTreeMap<PartitionName, Option<Vec<i32>>>,
    ) -> Result<Answers, ClientError> {
        let mut topics: BTreeMap<&str, Vec<ReassignablePartition>> = BTreeMap::new();
        for (partition, replicas) in wanted {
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
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = answer.error_message.as_deref();
        check("reassigning".to_owned(), answer.error_code, message)?;
        let mut answers = Answers::new();
        for topic in &answer.responses {
            for reported in &topic.partitions {
                let partition = PartitionName {
                    topic: topic.name.to_string(),
                    index: reported.partition_index,
                };
                let what = partition.to_string();
                let outcome = check(what, reported.error_code, reported.error_message.as_deref());
                answers.insert(partition, outcome);
            }
        }
        Ok(answers)
    }

    /// The partitions whose replicas move, of all or of some.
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
                by_topic(partitions).into_iter().map(topic).collect()
            }),
        };
        let answer = self.retrying(|cluster| cluster.call_any(&request, i16::MAX))?;
        let message = answer.error_message.as_deref();
        check(
            "listing reassignments".to_owned(),
            answer.error_code,
            message,
        )?;
        let mut found = Vec::new();
        for topic in answer.topics {
            let name = topic.name.to_string();
            found.extend(topic.partitions.into_iter().map(|reported| Reassignment {
                partition: PartitionName {
                    topic: name.clone(),
                    index: reported.partition_index,
                },
                replicas: reported.replicas,
                adding: reported.adding_replicas,
                removing: reported.removing_replicas,
            }));
        }
        found.sort_by(|a, b| a.partition.cmp(&b.partition));
        Ok(found)
    }
}

fn by_topic(partitions: &BTreeSet<PartitionName>) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics
            .entry(&partition.topic)
            .or_default()
            .push(partition.index);
    }
    topics
}

fn topic_state(reported: &DescribeTopicPartitionsResponseTopic) -> TopicState {
    TopicState {
        name: reported
            .name
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        id: reported.topic_id.to_string(),
        internal: reported.is_internal,
        partitions: reported.partitions.iter().map(partition_state).collect(),
    }
}

fn partition_state(reported: &DescribeTopicPartitionsResponsePartition) -> PartitionState {
    PartitionState {
        index: reported.partition_index,
        leader: reported.leader_id,
        leader_epoch: reported.leader_epoch,
        replicas: reported.replica_nodes.clone(),
        in_sync: reported.isr_nodes.clone(),
        offline: reported.offline_replicas.clone(),
        eligible: reported
            .eligible_leader_replicas
            .clone()
            .unwrap_or_default(),
        last_known_eligible: reported.last_known_elr.clone().unwrap_or_default(),
    }
}
