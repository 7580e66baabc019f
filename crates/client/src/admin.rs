//! Topic administration and offset lookups.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::metadata::MetadataResponseTopic;
use protocol::offset_timestamps::{EARLIEST, LATEST};

use crate::cluster::AutoCreate;
use crate::{ClientError, Cluster};

/// The parameters of a CreateTopics request.
#[derive(Clone, Debug)]
pub struct NewTopic {
    pub name: String,
    /// -1 for the broker default.
    pub partitions: i32,
    /// -1 for the broker default.
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
    /// Whether to validate the request without creating the topic.
    pub validate_only: bool,
}

/// The partition count and replication factor of a new topic, after the broker has applied its
/// defaults. Both are -1 if the user may not describe the topic's configs.
#[derive(Clone, Copy, Debug)]
pub struct CreatedTopic {
    pub partitions: i32,
    pub replication_factor: i16,
}

/// Whether the cluster applies a change or only validates it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeMode {
    Apply,
    ValidateOnly,
}

#[derive(Clone, Debug)]
pub struct TopicState {
    pub name: String,
    pub id: String,
    pub internal: bool,
    pub partitions: Vec<PartitionState>,
}

impl TopicState {
    /// Returns the highest replication factor of any partition.
    pub fn replication_factor(&self) -> usize {
        let factors = self
            .partitions
            .iter()
            .map(PartitionState::replication_factor);
        factors.max().unwrap_or(0)
    }
}

/// The leader and replica sets of a partition.
#[derive(Clone, Debug)]
pub struct PartitionState {
    pub index: i32,
    pub leader: i32,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    /// The replicas that a reassignment is adding. Only [`Cluster::with_adding_replicas`] fills
    /// this in.
    pub adding: Vec<i32>,
    pub in_sync: Vec<i32>,
    pub offline: Vec<i32>,
    /// Eligible leader replicas (ELR, KIP-966): replicas outside the ISR that have all committed
    /// records. Only [`Cluster::describe_topics`] fills this in, if the cluster supports it;
    /// [`Cluster::topics`] always leaves it empty.
    pub eligible: Vec<i32>,
    /// The last known ELR: replicas that were the leader or in the ELR before both the ISR and the
    /// ELR became empty.
    pub last_known_eligible: Vec<i32>,
}

impl PartitionState {
    /// Returns the number of replicas, not counting those that a reassignment is adding.
    pub fn replication_factor(&self) -> usize {
        let is_original = |id: &&i32| !self.adding.contains(id);
        self.replicas.iter().filter(is_original).count()
    }

    /// Returns whether the ISR is smaller than the replication factor.
    pub fn is_under_replicated(&self) -> bool {
        self.in_sync.len() < self.replication_factor()
    }
}

/// Offsets by topic name and partition index.
pub type TopicOffsets = BTreeMap<String, BTreeMap<i32, i64>>;

/// Partition indexes by topic name.
pub type TopicPartitions = BTreeMap<String, Vec<i32>>;

/// Whether a consumer sees the records of open and aborted transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IsolationLevel {
    ReadUncommitted,
    ReadCommitted,
}

impl IsolationLevel {
    pub(crate) fn id(self) -> i8 {
        match self {
            Self::ReadUncommitted => 0,
            Self::ReadCommitted => 1,
        }
    }
}

/// A way to specify an offset in a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
    /// The first record at or after this Unix time in milliseconds, or the high watermark if there
    /// is no such record.
    AtTime(i64),
    /// An absolute offset.
    At(i64),
    /// The high watermark minus this count, clamped to the log start offset.
    BeforeEnd(i64),
}

impl Cluster {
    /// Returns the metadata of the named topics, or of all topics. Fails if a named topic does not
    /// exist.
    pub fn topics(&mut self, names: Option<&[String]>) -> Result<Vec<TopicState>, ClientError> {
        let response = self.with_retries(|cluster| {
            let response = cluster.metadata(names, AutoCreate::No)?;
            match response.topics.iter().find(|topic| topic.error_code != 0) {
                Some(topic) => {
                    let context = format!("topic {}", topic.name.as_deref().unwrap_or_default());
                    let code = topic.error_code;
                    let unknown = code == ErrorCode::UnknownTopicOrPartition.code();
                    let error = ClientError::rejected(context, code, None);
                    match unknown {
                        true => Ok(Err(error)),
                        false => Err(error),
                    }
                }
                None => Ok(Ok(response)),
            }
        })??;
        let mut topics: Vec<TopicState> = response.topics.iter().map(topic_state).collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(topics)
    }

    pub fn create_topic(&mut self, topic: &NewTopic) -> Result<CreatedTopic, ClientError> {
        let config = |(name, value): &(String, String)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        };
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: topic.name.as_str().into(),
                num_partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                configs: topic.configs.iter().map(config).collect(),
                ..Default::default()
            }],
            timeout_ms: self.timeout_ms(),
            validate_only: topic.validate_only,
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let result = response
            .topics
            .first()
            .ok_or_else(|| empty_response_error("CreateTopics"))?;
        check_error_code(
            format!("creating topic {}", topic.name),
            result.error_code,
            result.error_message.as_deref(),
        )?;
        Ok(CreatedTopic {
            partitions: result.num_partitions,
            replication_factor: result.replication_factor,
        })
    }

    pub fn delete_topic(&mut self, name: &str) -> Result<(), ClientError> {
        let request = DeleteTopicsRequest {
            topics: vec![DeleteTopicState {
                name: Some(name.into()),
                ..Default::default()
            }],
            timeout_ms: self.timeout_ms(),
            ..Default::default()
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let result = response
            .responses
            .first()
            .ok_or_else(|| empty_response_error("DeleteTopics"))?;
        check_error_code(
            format!("deleting topic {name}"),
            result.error_code,
            result.error_message.as_deref(),
        )
    }

    /// Increases the partition count of a topic to `count`.
    pub fn create_partitions(
        &mut self,
        name: &str,
        count: i32,
        mode: ChangeMode,
    ) -> Result<(), ClientError> {
        let topic = CreatePartitionsTopic {
            name: name.into(),
            count,
            ..Default::default()
        };
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                assignments: None,
                ..topic
            }],
            timeout_ms: self.timeout_ms(),
            validate_only: mode == ChangeMode::ValidateOnly,
        };
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let result = response
            .results
            .first()
            .ok_or_else(|| empty_response_error("CreatePartitions"))?;
        let context = format!("adding partitions to topic {name}");
        check_error_code(context, result.error_code, result.error_message.as_deref())
    }

    /// Resolves `spec` to an offset for each of the given partitions, using the cached leaders.
    pub fn offsets(
        &mut self,
        topic: &str,
        partitions: &[i32],
        spec: OffsetSpec,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        self.visible_offsets(topic, partitions, spec, IsolationLevel::ReadUncommitted)
    }

    /// Like [`Cluster::offsets`], but with `ReadCommitted`, [`OffsetSpec::Latest`] and
    /// [`OffsetSpec::BeforeEnd`] refer to the last stable offset.
    pub fn visible_offsets(
        &mut self,
        topic: &str,
        partitions: &[i32],
        spec: OffsetSpec,
        isolation: IsolationLevel,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        match spec {
            OffsetSpec::At(offset) => Ok(partitions.iter().map(|&index| (index, offset)).collect()),
            OffsetSpec::Earliest => self.list_offsets(topic, partitions, EARLIEST, isolation),
            OffsetSpec::Latest => self.list_offsets(topic, partitions, LATEST, isolation),
            OffsetSpec::AtTime(time) => {
                // Search beyond the last stable offset, which may precede older records. Get the
                // end first, so that a record appended between the requests is not skipped.
                let isolation = IsolationLevel::ReadUncommitted;
                let mut offsets = self.list_offsets(topic, partitions, LATEST, isolation)?;
                let found = self.list_offsets(topic, partitions, time, isolation)?;
                offsets.extend(found.into_iter().filter(|(_, offset)| *offset >= 0));
                Ok(offsets)
            }
            OffsetSpec::BeforeEnd(count) => {
                let first = self.list_offsets(topic, partitions, EARLIEST, isolation)?;
                let mut found = self.list_offsets(topic, partitions, LATEST, isolation)?;
                for (index, offset) in &mut found {
                    let first = first.get(index).copied().unwrap_or(0);
                    *offset = offset.saturating_sub(count).max(first);
                }
                Ok(found)
            }
        }
    }

    fn list_offsets(
        &mut self,
        topic: &str,
        partitions: &[i32],
        timestamp: i64,
        isolation: IsolationLevel,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        self.with_retries(|cluster| {
            let mut by_leader: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
            for &partition in partitions {
                by_leader
                    .entry(cluster.leader(topic, partition))
                    .or_default()
                    .push(partition);
            }
            let mut offsets = BTreeMap::new();
            for (leader, partitions) in by_leader {
                if leader < 0 {
                    cluster.refresh(topic)?;
                    let code = ErrorCode::LeaderNotAvailable.code();
                    return Err(ClientError::rejected(format!("topic {topic}"), code, None));
                }
                let request = ListOffsetsRequest {
                    isolation_level: isolation.id(),
                    ..offsets_request(topic, &partitions, timestamp)
                };
                let response = cluster.call(leader, &request, i16::MAX)?;
                for result in response.topics.iter().flat_map(|topic| &topic.partitions) {
                    if result.error_code != 0 {
                        cluster.refresh(topic)?;
                        let context = format!("offsets of {topic}-{}", result.partition_index);
                        return Err(ClientError::rejected(context, result.error_code, None));
                    }
                    offsets.insert(result.partition_index, result.offset);
                }
            }
            Ok(offsets)
        })
    }

    pub(crate) fn timeout_ms(&self) -> i32 {
        i32::try_from(self.timeout().as_millis()).unwrap_or(i32::MAX)
    }
}

pub(crate) fn offsets_request(
    topic: &str,
    partitions: &[i32],
    timestamp: i64,
) -> ListOffsetsRequest {
    let partition = |&partition_index: &i32| ListOffsetsPartition {
        partition_index,
        timestamp,
        ..Default::default()
    };
    ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: partitions.iter().map(partition).collect(),
        }],
        ..Default::default()
    }
}

fn topic_state(topic: &MetadataResponseTopic) -> TopicState {
    let mut partitions: Vec<PartitionState> = topic
        .partitions
        .iter()
        .map(|partition| PartitionState {
            index: partition.partition_index,
            leader: partition.leader_id,
            leader_epoch: partition.leader_epoch,
            replicas: partition.replica_nodes.clone(),
            adding: Vec::new(),
            in_sync: partition.isr_nodes.clone(),
            offline: partition.offline_replicas.clone(),
            eligible: Vec::new(),
            last_known_eligible: Vec::new(),
        })
        .collect();
    partitions.sort_by_key(|partition| partition.index);
    TopicState {
        name: topic
            .name
            .as_ref()
            .map(ToString::to_string)
            .unwrap_or_default(),
        id: topic.topic_id.to_string(),
        internal: topic.is_internal,
        partitions,
    }
}

/// Converts a nonzero error code to an error.
pub(crate) fn check_error_code(
    context: String,
    code: i16,
    message: Option<&str>,
) -> Result<(), ClientError> {
    match code {
        0 => Ok(()),
        code => Err(ClientError::rejected(context, code, message)),
    }
}

/// Returns the error for a response that lacks the expected result.
pub(crate) fn empty_response_error(context: &str) -> ClientError {
    ClientError::Protocol {
        context: context.to_owned(),
        reason: "the answer is empty".to_owned(),
    }
}
