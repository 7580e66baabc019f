//! Cluster-independent descriptions of requests. They use symbolic numbers instead of
//! broker-assigned IDs, so that both clusters get equivalent requests.

mod brokers;
mod consumer_groups;
mod groups;
mod security;
mod transactions;

use std::collections::BTreeSet;

use kafka_protocol::messages::ApiKey;

pub(crate) use brokers::BrokerRequest;
pub(crate) use consumer_groups::{
    ClassicJoin, ConsumerHeartbeat, DISJOINT_TOPICS_GROUP, EpochSpec, Identity, MemberAction,
    OwnedPartitions, RegexSpec, SHARED_TOPICS_GROUP, STABLE_TOPIC_PARTITIONS,
};
pub(crate) use groups::{GroupRequest, Join, MemberRef};
pub(crate) use security::{Acl, Credential, Entity, Name, Quota, SecurityRequest};
pub(crate) use transactions::{ProducerRef, TransactionRequest};

use super::batch::BatchSpec;

/// A partition, identified by topic number and partition index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct PartitionRef {
    pub(crate) topic: u8,
    pub(crate) index: i32,
}

/// The timestamp in a ListOffsets request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TimestampSpec {
    /// Milliseconds before the start of the run.
    Ago(i64),
    /// A negative sentinel, such as -1 for latest or -2 for earliest.
    Special(i64),
}

/// The base sequence of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sequence {
    Next,
    /// The expected sequence number plus this delta.
    Delta(i32),
}

/// The data for one partition in a produce request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ProduceSpec {
    pub(crate) partition: PartitionRef,
    pub(crate) batch: BatchSpec,
    /// Number and base sequence of the idempotent producer, if any.
    pub(crate) producer: Option<(u8, Sequence)>,
}

/// How a fetch request uses its session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Session {
    /// Fetches without a session.
    None,
    /// Creates a session.
    New,
    /// Continues the client's session.
    Next,
    /// Continues the client's session, with this delta added to the epoch.
    Skip(i32),
    /// Uses a session ID that does not exist.
    Unknown,
    /// Closes the client's session.
    End,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FetchSpec {
    pub(crate) partition: PartitionRef,
    pub(crate) offset: i64,
    pub(crate) max_bytes: i32,
    /// Current leader epoch, or -1 if unknown.
    pub(crate) leader_epoch: i32,
}

/// The resource in a config request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ConfigResource {
    Topic(u8),
    Broker(i32),
    /// The cluster-wide broker defaults.
    Cluster,
    /// A resource with this type code and an empty name.
    Other(i8),
}

/// An incremental change to one config.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ConfigChange {
    pub(crate) name: &'static str,
    /// 0 sets, 1 deletes, 2 appends, 3 subtracts.
    pub(crate) operation: i8,
    pub(crate) value: Option<&'static str>,
}

pub(crate) type ConfigEntry = (&'static str, Option<&'static str>);

/// A request, independent of version and cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RequestSpec {
    CreateTopic {
        topic: u8,
        /// Partition count, or -1 for the default.
        partitions: i32,
        /// Replication factor, or -1 for the default.
        replicas: i16,
        /// Replicas of each partition. If empty, the controller assigns them.
        assignments: Vec<Vec<i32>>,
        settings: Vec<ConfigEntry>,
        validate_only: bool,
    },
    Produce {
        acks: i16,
        parts: Vec<ProduceSpec>,
    },
    Fetch {
        session: Session,
        partitions: Vec<FetchSpec>,
        /// Partitions to remove from the session.
        forget: Vec<PartitionRef>,
        max_bytes: i32,
        min_bytes: i32,
        read_committed: bool,
    },
    ListOffsets {
        partitions: Vec<(PartitionRef, TimestampSpec)>,
        read_committed: bool,
    },
    /// Deletes the records before each offset; -1 means the high watermark.
    DeleteRecords(Vec<(PartitionRef, i64)>),
    /// Initializes an idempotent producer.
    InitProducer {
        producer: u8,
        /// Whether to send the current producer ID and epoch to request an epoch bump.
        bump_epoch: bool,
    },
    /// Each entry holds the partition, the current leader epoch and the epoch to look up.
    OffsetForLeaderEpoch(Vec<(PartitionRef, i32, i32)>),
    DescribeProducers(Vec<PartitionRef>),
    /// Describes topics, or all topics if `topics` is `None`.
    Metadata {
        topics: Option<Vec<u8>>,
        /// Whether to identify topics by ID if the version allows it.
        by_id: bool,
        /// Whether to include authorized operations.
        operations: bool,
    },
    DescribePartitions {
        topics: Vec<u8>,
        /// Maximum number of partitions in the response.
        limit: i32,
        /// First partition to return.
        cursor: Option<PartitionRef>,
    },
    DescribeCluster {
        /// Whether to include authorized operations.
        operations: bool,
    },
    ApiVersions,
    DeleteTopics {
        topics: Vec<u8>,
        /// Whether to identify topics by ID if the version allows it.
        by_id: bool,
    },
    CreatePartitions {
        topic: u8,
        /// New total number of partitions.
        count: i32,
        /// Replicas of each new partition. If empty, the controller assigns them.
        assignments: Vec<Vec<i32>>,
        validate_only: bool,
    },
    DescribeConfigs {
        resource: ConfigResource,
        /// Config names, or `None` for all.
        names: Option<Vec<&'static str>>,
        synonyms: bool,
        documentation: bool,
    },
    IncrementalAlterConfigs {
        resources: Vec<(ConfigResource, Vec<ConfigChange>)>,
        validate_only: bool,
    },
    AlterConfigs {
        resources: Vec<(ConfigResource, Vec<ConfigEntry>)>,
        validate_only: bool,
    },
    /// Reassigns a partition; `None` cancels its reassignment.
    Reassign(PartitionRef, Option<Vec<i32>>),
    /// Lists the reassignments of the given partitions, or of all if `None`.
    ListReassignments(Option<Vec<PartitionRef>>),
    ElectLeaders {
        /// `None` means all partitions.
        partitions: Option<Vec<PartitionRef>>,
        /// Whether a replica outside the ISR may be elected.
        unclean: bool,
    },
    Group(GroupRequest),
    Broker(BrokerRequest),
    Security(SecurityRequest),
    Transaction(TransactionRequest),
}

impl RequestSpec {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::CreateTopic { .. } => ApiKey::CreateTopics,
            Self::Produce { .. } => ApiKey::Produce,
            Self::Fetch { .. } => ApiKey::Fetch,
            Self::ListOffsets { .. } => ApiKey::ListOffsets,
            Self::DeleteRecords(_) => ApiKey::DeleteRecords,
            Self::InitProducer { .. } => ApiKey::InitProducerId,
            Self::OffsetForLeaderEpoch(_) => ApiKey::OffsetForLeaderEpoch,
            Self::DescribeProducers(_) => ApiKey::DescribeProducers,
            Self::Metadata { .. } => ApiKey::Metadata,
            Self::DescribePartitions { .. } => ApiKey::DescribeTopicPartitions,
            Self::DescribeCluster { .. } => ApiKey::DescribeCluster,
            Self::ApiVersions => ApiKey::ApiVersions,
            Self::DeleteTopics { .. } => ApiKey::DeleteTopics,
            Self::CreatePartitions { .. } => ApiKey::CreatePartitions,
            Self::DescribeConfigs { .. } => ApiKey::DescribeConfigs,
            Self::IncrementalAlterConfigs { .. } => ApiKey::IncrementalAlterConfigs,
            Self::AlterConfigs { .. } => ApiKey::AlterConfigs,
            Self::Reassign(..) => ApiKey::AlterPartitionReassignments,
            Self::ListReassignments(_) => ApiKey::ListPartitionReassignments,
            Self::ElectLeaders { .. } => ApiKey::ElectLeaders,
            Self::Group(spec) => spec.key(),
            Self::Broker(spec) => spec.key(),
            Self::Security(spec) => spec.key(),
            Self::Transaction(spec) => spec.key(),
        }
    }

    /// Returns whether the request changes metadata, which reaches the brokers asynchronously.
    #[must_use]
    pub(crate) fn changes_metadata(&self) -> bool {
        if let Self::Security(spec) = self {
            return spec.changes_metadata();
        }
        matches!(
            self,
            Self::CreateTopic { .. }
                | Self::DeleteTopics { .. }
                | Self::CreatePartitions { .. }
                | Self::IncrementalAlterConfigs { .. }
                | Self::AlterConfigs { .. }
                | Self::Reassign(..)
                | Self::ElectLeaders { .. }
        )
    }

    /// Returns whether this is a max-timestamp ListOffsets request for one of the given partitions.
    #[must_use]
    pub(crate) fn queries_max_timestamp(&self, partitions: &BTreeSet<PartitionRef>) -> bool {
        const MAX_TIMESTAMP: TimestampSpec = TimestampSpec::Special(-3);
        match self {
            Self::ListOffsets {
                partitions: entries,
                ..
            } => entries.iter().any(|(partition, timestamp)| {
                *timestamp == MAX_TIMESTAMP && partitions.contains(partition)
            }),
            _ => false,
        }
    }

    /// Returns whether the request changes a log that followers replicate.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        match self {
            Self::Transaction(spec) => spec.changes_records(),
            _ => matches!(self, Self::Produce { .. } | Self::DeleteRecords(_)),
        }
    }

    /// Returns whether a transaction may still be completing after the response.
    #[must_use]
    pub(crate) fn ends_transaction(&self) -> bool {
        matches!(self, Self::Transaction(spec) if spec.ends_transaction())
    }

    /// Returns whether the request alters non-topic configs, which would affect later sequences.
    #[must_use]
    pub(crate) fn alters_broker_configs(&self) -> bool {
        let is_topic = |target: &ConfigResource| matches!(target, ConfigResource::Topic(_));
        match self {
            Self::IncrementalAlterConfigs {
                resources: entries, ..
            } => !entries.iter().all(|(target, _)| is_topic(target)),
            Self::AlterConfigs {
                resources: entries, ..
            } => !entries.iter().all(|(target, _)| is_topic(target)),
            _ => false,
        }
    }

    /// Returns whether the request alters the configs of a specific broker. Such a request must be
    /// sent to that broker, because Highwater would otherwise forward it.
    #[must_use]
    pub(crate) fn is_for_one_broker(&self) -> bool {
        let is_broker = |target: &ConfigResource| matches!(target, ConfigResource::Broker(_));
        match self {
            Self::IncrementalAlterConfigs {
                resources: entries, ..
            } => entries.iter().any(|(target, _)| is_broker(target)),
            Self::AlterConfigs {
                resources: entries, ..
            } => entries.iter().any(|(target, _)| is_broker(target)),
            _ => false,
        }
    }

    /// Returns whether the broker sends a response. It always does, except for `acks=0`.
    #[must_use]
    pub(crate) fn expects_response(&self) -> bool {
        !matches!(self, Self::Produce { acks: 0, .. })
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// A client sends a request.
    Send {
        client: u8,
        /// Broker index, modulo the number of brokers.
        broker: usize,
        /// Whether to send without waiting for the previous response, if both steps use the same
        /// connection.
        pipelined: bool,
        version: i16,
        spec: RequestSpec,
    },
    Join(Join),
    /// A member of a consumer group sends requests to its coordinator.
    Member(MemberAction),
    /// Writes a compacted topic from this seed, waits for the cleaner and reads the result.
    Compact(u64),
    /// Sends a corrupted request on a new connection.
    Corrupted {
        /// Broker index, modulo the number of brokers.
        broker: usize,
        version: i16,
        spec: RequestSpec,
        corruption: Corruption,
    },
}

/// A corruption of a request frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Corruption {
    /// Overwrites the API version in the header.
    Version(i16),
    /// Removes this many bytes from the end.
    Truncate(usize),
    /// Appends this many zero bytes.
    Append(usize),
    /// Overwrites the body byte at this index, modulo the body length.
    Byte(usize, u8),
}

impl Step {
    /// Returns the request of a `Send` step.
    pub(crate) fn spec(&self) -> Option<&RequestSpec> {
        match self {
            Self::Send { spec: ask, .. } => Some(ask),
            Self::Join(_) | Self::Member(_) | Self::Compact(_) | Self::Corrupted { .. } => None,
        }
    }

    /// Returns the API key, or `None` for a step that sends several requests.
    pub(crate) fn key(&self) -> Option<ApiKey> {
        match self {
            Self::Send { spec, .. } | Self::Corrupted { spec, .. } => Some(spec.key()),
            Self::Join(_) | Self::Member(_) | Self::Compact(_) => None,
        }
    }

    /// Returns whether this step is sent before the response to `before` is read.
    pub(crate) fn is_pipelined_after(&self, before: &Self) -> bool {
        let connection = |step: &Self| match step {
            Self::Send { client, broker, .. } => Some((*client, *broker)),
            Self::Join(_) | Self::Member(_) | Self::Compact(_) | Self::Corrupted { .. } => None,
        };
        matches!(
            self,
            Self::Send {
                pipelined: true,
                ..
            }
        ) && connection(self) == connection(before)
    }
}

impl Corruption {
    /// Returns the response version to expect after this corruption is applied to a request of the
    /// given `version`, or `None` if the response cannot be decoded.
    pub(crate) fn response_version(self, key: ApiKey, version: i16) -> Option<i16> {
        let Self::Version(sent_version) = self else {
            return Some(version);
        };
        let supported = key.valid_versions();
        match (supported.min..=supported.max).contains(&sent_version) {
            true => Some(sent_version),
            // An unsupported ApiVersions version gets a version 0 response.
            false => (key == ApiKey::ApiVersions).then_some(0),
        }
    }

    /// Corrupts a frame that starts with the request header: API key, version, correlation ID and
    /// client ID.
    pub(crate) fn apply(self, frame: &mut Vec<u8>) {
        const VERSION_RANGE: std::ops::Range<usize> = 2..4;
        const BODY_START: usize = 8 + 2 + "differential".len();
        match self {
            Self::Version(version) => {
                if let Some(field) = frame.get_mut(VERSION_RANGE) {
                    field.copy_from_slice(&version.to_be_bytes());
                }
            }
            Self::Truncate(bytes) => frame.truncate(frame.len().saturating_sub(bytes)),
            Self::Append(bytes) => frame.resize(frame.len() + bytes, 0),
            Self::Byte(at, value) => {
                let length = frame.len().saturating_sub(BODY_START).max(1);
                if let Some(byte) = frame.get_mut(BODY_START + at % length) {
                    *byte = value;
                }
            }
        }
    }
}
