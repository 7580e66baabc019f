//! Cluster-independent descriptions of requests. They use symbolic numbers instead of
//! broker-assigned IDs, so that both clusters get equivalent requests.

mod brokers;
mod groups;
mod security;
mod transactions;

use std::collections::BTreeSet;

use kafka_protocol::messages::ApiKey;

pub(crate) use brokers::BrokerAsk;
pub(crate) use groups::{GroupAsk, Join, Who};
pub(crate) use security::{Acl, Credential, Entity, Name, Quota, SecurityAsk};
pub(crate) use transactions::{By, TransactionAsk};

use super::batch::BatchShape;

/// A partition, identified by topic number and partition index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
// RENAME Place PartitionRef
pub(crate) struct Place {
    pub(crate) topic: u8,
    // RENAME partition index
    pub(crate) partition: i32,
}

/// The timestamp in a ListOffsets request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME When TimestampSpec
pub(crate) enum When {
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
    // RENAME Off Delta
    Off(i32),
}

/// The data for one partition in a produce request.
#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME Part ProduceSpec
pub(crate) struct Part {
    // RENAME place partition
    pub(crate) place: Place,
    pub(crate) batch: BatchShape,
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

/// A partition to fetch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Wanted FetchSpec
pub(crate) struct Wanted {
    // RENAME place partition
    pub(crate) place: Place,
    pub(crate) offset: i64,
    // RENAME bytes_max max_bytes
    pub(crate) bytes_max: i32,
    /// Current leader epoch, or -1 if unknown.
    // RENAME epoch leader_epoch
    pub(crate) epoch: i32,
}

/// The resource in a config request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Target ConfigResource
pub(crate) enum Target {
    Topic(u8),
    Broker(i32),
    /// The cluster-wide broker defaults.
    Cluster,
    /// A resource with this type code and an empty name.
    Other(i8),
}

/// An incremental change to one config.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Change ConfigChange
pub(crate) struct Change {
    pub(crate) name: &'static str,
    /// 0 sets, 1 deletes, 2 appends, 3 subtracts.
    pub(crate) operation: i8,
    pub(crate) value: Option<&'static str>,
}

/// A config name and value.
// RENAME Value ConfigEntry
pub(crate) type Value = (&'static str, Option<&'static str>);

/// A request, independent of version and cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME Ask RequestSpec
pub(crate) enum Ask {
    CreateTopic {
        topic: u8,
        /// Partition count, or -1 for the default.
        partitions: i32,
        /// Replication factor, or -1 for the default.
        replicas: i16,
        /// Replicas of each partition. If empty, the controller assigns them.
        // RENAME on assignments
        on: Vec<Vec<i32>>,
        settings: Vec<Value>,
        // RENAME only_check validate_only
        only_check: bool,
    },
    Produce {
        acks: i16,
        parts: Vec<Part>,
    },
    Fetch {
        session: Session,
        // RENAME from partitions
        from: Vec<Wanted>,
        /// Partitions to remove from the session.
        forget: Vec<Place>,
        // RENAME bytes_max max_bytes
        bytes_max: i32,
        // RENAME bytes_min min_bytes
        bytes_min: i32,
        /// Whether the isolation level is `read_committed`.
        // RENAME committed read_committed
        committed: bool,
    },
    ListOffsets {
        // RENAME of partitions
        of: Vec<(Place, When)>,
        /// Whether the isolation level is `read_committed`.
        // RENAME committed read_committed
        committed: bool,
    },
    /// Deletes the records before each offset; -1 means the high watermark.
    DeleteRecords(Vec<(Place, i64)>),
    /// Initializes an idempotent producer.
    InitProducer {
        producer: u8,
        /// Whether to send the current producer ID and epoch to request an epoch bump.
        // RENAME again bump_epoch
        again: bool,
    },
    /// Each entry holds the partition, the current leader epoch and the epoch to look up.
    // RENAME EpochEnd OffsetForLeaderEpoch
    EpochEnd(Vec<(Place, i32, i32)>),
    DescribeProducers(Vec<Place>),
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
        cursor: Option<Place>,
    },
    DescribeCluster {
        /// Whether to include authorized operations.
        operations: bool,
    },
    // RENAME Versions ApiVersions
    Versions,
    DeleteTopics {
        topics: Vec<u8>,
        /// Whether to identify topics by ID if the version allows it.
        by_id: bool,
    },
    // RENAME Grow CreatePartitions
    Grow {
        topic: u8,
        /// New total number of partitions.
        count: i32,
        /// Replicas of each new partition. If empty, the controller assigns them.
        // RENAME on assignments
        on: Vec<Vec<i32>>,
        // RENAME only_check validate_only
        only_check: bool,
    },
    DescribeConfigs {
        // RENAME of resource
        of: Target,
        /// Config names, or `None` for all.
        names: Option<Vec<&'static str>>,
        synonyms: bool,
        documentation: bool,
    },
    // RENAME Configure IncrementalAlterConfigs
    Configure {
        // RENAME of resources
        of: Vec<(Target, Vec<Change>)>,
        // RENAME only_check validate_only
        only_check: bool,
    },
    // RENAME Replace AlterConfigs
    Replace {
        // RENAME of resources
        of: Vec<(Target, Vec<Value>)>,
        // RENAME only_check validate_only
        only_check: bool,
    },
    /// Reassigns a partition; `None` cancels its reassignment.
    Reassign(Place, Option<Vec<i32>>),
    /// Lists the reassignments of the given partitions, or of all if `None`.
    // RENAME ListMoves ListReassignments
    ListMoves(Option<Vec<Place>>),
    // RENAME Elect ElectLeaders
    Elect {
        /// `None` means all partitions.
        // RENAME of partitions
        of: Option<Vec<Place>>,
        /// Whether a replica outside the ISR may be elected.
        unclean: bool,
    },
    Group(GroupAsk),
    Broker(BrokerAsk),
    Security(SecurityAsk),
    Transaction(TransactionAsk),
}

impl Ask {
    #[must_use]
    pub(crate) fn key(&self) -> ApiKey {
        match self {
            Self::CreateTopic { .. } => ApiKey::CreateTopics,
            Self::Produce { .. } => ApiKey::Produce,
            Self::Fetch { .. } => ApiKey::Fetch,
            Self::ListOffsets { .. } => ApiKey::ListOffsets,
            Self::DeleteRecords(_) => ApiKey::DeleteRecords,
            Self::InitProducer { .. } => ApiKey::InitProducerId,
            Self::EpochEnd(_) => ApiKey::OffsetForLeaderEpoch,
            Self::DescribeProducers(_) => ApiKey::DescribeProducers,
            Self::Metadata { .. } => ApiKey::Metadata,
            Self::DescribePartitions { .. } => ApiKey::DescribeTopicPartitions,
            Self::DescribeCluster { .. } => ApiKey::DescribeCluster,
            Self::Versions => ApiKey::ApiVersions,
            Self::DeleteTopics { .. } => ApiKey::DeleteTopics,
            Self::Grow { .. } => ApiKey::CreatePartitions,
            Self::DescribeConfigs { .. } => ApiKey::DescribeConfigs,
            Self::Configure { .. } => ApiKey::IncrementalAlterConfigs,
            Self::Replace { .. } => ApiKey::AlterConfigs,
            Self::Reassign(..) => ApiKey::AlterPartitionReassignments,
            Self::ListMoves(_) => ApiKey::ListPartitionReassignments,
            Self::Elect { .. } => ApiKey::ElectLeaders,
            // RENAME ask spec
            Self::Group(ask) => ask.key(),
            // RENAME ask spec
            Self::Broker(ask) => ask.key(),
            // RENAME ask spec
            Self::Security(ask) => ask.key(),
            // RENAME ask spec
            Self::Transaction(ask) => ask.key(),
        }
    }

    /// Returns whether the request changes metadata, which reaches the brokers asynchronously.
    #[must_use]
    pub(crate) fn changes_metadata(&self) -> bool {
        if let Self::Security(ask) = self {
            return ask.changes();
        }
        matches!(
            self,
            Self::CreateTopic { .. }
                | Self::DeleteTopics { .. }
                | Self::Grow { .. }
                | Self::Configure { .. }
                | Self::Replace { .. }
                | Self::Reassign(..)
                | Self::Elect { .. }
        )
    }

    /// Returns whether this is a max-timestamp ListOffsets request for one of the given partitions.
    #[must_use]
    // RENAME wants_newest_of queries_max_timestamp
    pub(crate) fn wants_newest_of(&self, places: &BTreeSet<Place>) -> bool {
        const NEWEST: When = When::Special(-3);
        match self {
            Self::ListOffsets { of, .. } => of
                .iter()
                .any(|(place, when)| *when == NEWEST && places.contains(place)),
            _ => false,
        }
    }

    /// Returns whether the request changes a log that followers replicate.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        match self {
            // RENAME ask spec
            Self::Transaction(ask) => ask.changes_records(),
            _ => matches!(self, Self::Produce { .. } | Self::DeleteRecords(_)),
        }
    }

    /// Returns whether a transaction may still be completing after the response.
    #[must_use]
    pub(crate) fn ends_transaction(&self) -> bool {
        // RENAME ask spec
        matches!(self, Self::Transaction(ask) if ask.ends())
    }

    /// Returns whether the request alters non-topic configs, which would affect later sequences.
    #[must_use]
    // RENAME changes_brokers alters_broker_configs
    pub(crate) fn changes_brokers(&self) -> bool {
        let is_topic = |target: &Target| matches!(target, Target::Topic(_));
        match self {
            Self::Configure { of, .. } => !of.iter().all(|(target, _)| is_topic(target)),
            Self::Replace { of, .. } => !of.iter().all(|(target, _)| is_topic(target)),
            _ => false,
        }
    }

    /// Returns whether the request alters the configs of a specific broker. It must be sent to that
    /// broker, because Highwater would forward it.
    #[must_use]
    pub(crate) fn is_for_one_broker(&self) -> bool {
        let is_one = |target: &Target| matches!(target, Target::Broker(_));
        match self {
            Self::Configure { of, .. } => of.iter().any(|(target, _)| is_one(target)),
            Self::Replace { of, .. } => of.iter().any(|(target, _)| is_one(target)),
            _ => false,
        }
    }

    /// Returns whether the broker responds, which it does except for `acks=0`.
    #[must_use]
    // RENAME is_answered expects_response
    pub(crate) fn is_answered(&self) -> bool {
        !matches!(self, Self::Produce { acks: 0, .. })
    }
}

/// One step of a sequence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// A client sends a request.
    Send {
        client: u8,
        /// Broker index, modulo the number of brokers.
        broker: usize,
        /// Whether to send without waiting for the previous response, if both steps use the same
        /// connection.
        // RENAME at_once pipelined
        at_once: bool,
        version: i16,
        // RENAME ask spec
        ask: Ask,
    },
    /// A member joins its group.
    Join(Join),
    /// Writes a compacted topic from this seed, waits for the cleaner and reads the result.
    Compact(u64),
    /// Sends a corrupted request on a new connection.
    // RENAME Damaged Corrupted
    Damaged {
        /// Broker index, modulo the number of brokers.
        broker: usize,
        version: i16,
        // RENAME ask spec
        ask: Ask,
        // RENAME damage corruption
        damage: Damage,
    },
}

/// A corruption of a request frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Damage Corruption
pub(crate) enum Damage {
    /// Overwrites the API version in the header.
    Version(i16),
    /// Removes this many bytes from the end.
    // RENAME Cut Truncate
    Cut(usize),
    /// Appends this many zero bytes.
    // RENAME Longer Append
    Longer(usize),
    /// Overwrites the body byte at this index, modulo the body length.
    Byte(usize, u8),
}

impl Step {
    /// Returns the request of a `Send` step.
    // RENAME ask spec
    pub(crate) fn ask(&self) -> Option<&Ask> {
        match self {
            Self::Send { ask, .. } => Some(ask),
            Self::Join(_) | Self::Compact(_) | Self::Damaged { .. } => None,
        }
    }

    /// Returns the API key, or `None` for a step that sends several requests.
    pub(crate) fn key(&self) -> Option<ApiKey> {
        match self {
            Self::Send { ask, .. } | Self::Damaged { ask, .. } => Some(ask.key()),
            Self::Join(_) | Self::Compact(_) => None,
        }
    }

    /// Returns whether this step is sent before the response to `before` is read.
    // RENAME goes_with is_pipelined_after
    pub(crate) fn goes_with(&self, before: &Self) -> bool {
        let connection = |step: &Self| match step {
            Self::Send { client, broker, .. } => Some((*client, *broker)),
            Self::Join(_) | Self::Compact(_) | Self::Damaged { .. } => None,
        };
        matches!(self, Self::Send { at_once: true, .. }) && connection(self) == connection(before)
    }
}

impl Damage {
    /// Returns the version of the response to a corrupted request that was encoded as `version`, or
    /// `None` if that version cannot be decoded.
    // RENAME version response_version
    pub(crate) fn version(self, key: ApiKey, version: i16) -> Option<i16> {
        let Self::Version(named) = self else {
            return Some(version);
        };
        let known = key.valid_versions();
        match (known.min..=known.max).contains(&named) {
            true => Some(named),
            // An unsupported ApiVersions version gets a version 0 response.
            false => (key == ApiKey::ApiVersions).then_some(0),
        }
    }

    /// Corrupts a frame that starts with the request header: API key, version, correlation ID and
    /// client ID.
    pub(crate) fn apply(self, frame: &mut Vec<u8>) {
        const VERSION: std::ops::Range<usize> = 2..4;
        const BODY: usize = 8 + 2 + "differential".len();
        match self {
            Self::Version(version) => {
                if let Some(field) = frame.get_mut(VERSION) {
                    field.copy_from_slice(&version.to_be_bytes());
                }
            }
            Self::Cut(bytes) => frame.truncate(frame.len().saturating_sub(bytes)),
            Self::Longer(bytes) => frame.resize(frame.len() + bytes, 0),
            Self::Byte(at, value) => {
                let length = frame.len().saturating_sub(BODY).max(1);
                if let Some(byte) = frame.get_mut(BODY + at % length) {
                    *byte = value;
                }
            }
        }
    }
}
