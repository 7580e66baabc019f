//! Requests with names and choices instead of ids, so that both sides get the same.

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

/// A partition of a topic, by the topic's number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Place {
    /// The topic.
    pub(crate) topic: u8,
    /// The partition.
    pub(crate) partition: i32,
}

/// A point in time or a special one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum When {
    /// So many milliseconds before the run.
    Ago(i64),
    /// A negative number of the protocol: -1 is the latest, -2 the earliest.
    Special(i64),
}

/// The sequence number of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sequence {
    /// The next one.
    Next,
    /// One that is so far from the next.
    Off(i32),
}

/// Records for one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Part {
    /// Where to.
    pub(crate) place: Place,
    /// What.
    pub(crate) batch: BatchShape,
    /// The idempotent producer and its sequence number.
    pub(crate) producer: Option<(u8, Sequence)>,
}

/// How a fetch uses its session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Session {
    /// Not at all.
    None,
    /// Asks for a new one.
    New,
    /// Goes on with the client's.
    Next,
    /// Goes on with the client's, and skips so many epochs.
    Skip(i32),
    /// Names one that does not exist.
    Unknown,
    /// Ends the client's.
    End,
}

/// A partition to fetch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Wanted {
    /// Which.
    pub(crate) place: Place,
    /// The first offset.
    pub(crate) offset: i64,
    /// At most so many bytes.
    pub(crate) bytes_max: i32,
    /// The leader epoch that the client knows, -1 if none.
    pub(crate) epoch: i32,
}

/// What has settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    /// A topic.
    Topic(u8),
    /// One broker.
    Broker(i32),
    /// All brokers.
    Cluster,
    /// A kind of resource by its number in the protocol, without a name.
    Other(i8),
}

/// A change of one setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Change {
    /// Its name.
    pub(crate) name: &'static str,
    /// 0 sets, 1 deletes, 2 appends, 3 subtracts.
    pub(crate) operation: i8,
    /// Its value.
    pub(crate) value: Option<&'static str>,
}

/// A setting and its value.
pub(crate) type Value = (&'static str, Option<&'static str>);

/// One request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Ask {
    /// Creates a topic.
    CreateTopic {
        /// Its number.
        topic: u8,
        /// How many partitions; -1 for the default.
        partitions: i32,
        /// How many replicas; -1 for the default.
        replicas: i16,
        /// The brokers of each partition; without any, the controller chooses.
        on: Vec<Vec<i32>>,
        /// Its own settings.
        settings: Vec<Value>,
        /// Whether it is only checked.
        only_check: bool,
    },
    /// Stores records.
    Produce {
        /// Acknowledgements.
        acks: i16,
        /// What goes where.
        parts: Vec<Part>,
    },
    /// Reads records.
    Fetch {
        /// Its session.
        session: Session,
        /// What to read.
        from: Vec<Wanted>,
        /// What leaves the session.
        forget: Vec<Place>,
        /// At most so many bytes in all.
        bytes_max: i32,
        /// At least so many bytes.
        bytes_min: i32,
        /// Whether only committed transactions are read.
        committed: bool,
    },
    /// Finds offsets by time.
    ListOffsets {
        /// Of which partitions, at what time.
        of: Vec<(Place, When)>,
        /// Whether only committed transactions count.
        committed: bool,
    },
    /// Deletes records before an offset; -1 is the high watermark.
    DeleteRecords(Vec<(Place, i64)>),
    /// Makes an idempotent producer.
    InitProducer {
        /// Its number.
        producer: u8,
        /// Whether it names the id that it has, for the next epoch.
        again: bool,
    },
    /// Finds where leader epochs end: the epoch that the client knows, and the one that it asks for.
    EpochEnd(Vec<(Place, i32, i32)>),
    /// Lists the producers of partitions.
    DescribeProducers(Vec<Place>),
    /// Describes topics; none for all.
    Metadata {
        /// Which.
        topics: Option<Vec<u8>>,
        /// Whether by id where the version can.
        by_id: bool,
        /// Whether the answer says what the client may do.
        operations: bool,
    },
    /// Describes topics page by page.
    DescribePartitions {
        /// Which.
        topics: Vec<u8>,
        /// At most so many partitions.
        limit: i32,
        /// Where to go on.
        cursor: Option<Place>,
    },
    /// Describes the brokers.
    DescribeCluster {
        /// Whether the answer says what the client may do.
        operations: bool,
    },
    /// Lists the versions of all requests.
    Versions,
    /// Deletes topics.
    DeleteTopics {
        /// Which.
        topics: Vec<u8>,
        /// Whether by id where the version can.
        by_id: bool,
    },
    /// Adds partitions.
    Grow {
        /// Which topic.
        topic: u8,
        /// How many it has then.
        count: i32,
        /// The brokers of each new partition; without any, the controller chooses.
        on: Vec<Vec<i32>>,
        /// Whether it is only checked.
        only_check: bool,
    },
    /// Reads settings; without names, all.
    DescribeConfigs {
        /// Whose.
        of: Target,
        /// Which.
        names: Option<Vec<&'static str>>,
        /// Whether with the levels that they come from.
        synonyms: bool,
        /// Whether with documentation.
        documentation: bool,
    },
    /// Changes some settings.
    Configure {
        /// Whose, and how.
        of: Vec<(Target, Vec<Change>)>,
        /// Whether it is only checked.
        only_check: bool,
    },
    /// Replaces all settings.
    Replace {
        /// Whose, and by which.
        of: Vec<(Target, Vec<Value>)>,
        /// Whether it is only checked.
        only_check: bool,
    },
    /// Moves replicas; without brokers, ends a move.
    Reassign(Place, Option<Vec<i32>>),
    /// Lists the moves of partitions; without any, all.
    ListMoves(Option<Vec<Place>>),
    /// Elects leaders.
    Elect {
        /// Of which partitions; without any, of all.
        of: Option<Vec<Place>>,
        /// Whether a replica that is not in sync may lead.
        unclean: bool,
    },
    /// About groups.
    Group(GroupAsk),
    /// About brokers.
    Broker(BrokerAsk),
    /// About users.
    Security(SecurityAsk),
    /// Of transactional producers and about transactions.
    Transaction(TransactionAsk),
}

impl Ask {
    /// The key of the request.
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
            Self::Group(ask) => ask.key(),
            Self::Broker(ask) => ask.key(),
            Self::Security(ask) => ask.key(),
            Self::Transaction(ask) => ask.key(),
        }
    }

    /// Whether it changes what other brokers and later requests see only after a while.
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

    /// Whether it looks for the record with the newest time in one of these partitions.
    #[must_use]
    pub(crate) fn wants_newest_of(&self, places: &BTreeSet<Place>) -> bool {
        const NEWEST: When = When::Special(-3);
        match self {
            Self::ListOffsets { of, .. } => of
                .iter()
                .any(|(place, when)| *when == NEWEST && places.contains(place)),
            _ => false,
        }
    }

    /// Whether it changes what followers copy.
    #[must_use]
    pub(crate) fn changes_records(&self) -> bool {
        match self {
            Self::Transaction(ask) => ask.changes_records(),
            _ => matches!(self, Self::Produce { .. } | Self::DeleteRecords(_)),
        }
    }

    /// Whether a transaction may end after the answer.
    #[must_use]
    pub(crate) fn ends_transaction(&self) -> bool {
        matches!(self, Self::Transaction(ask) if ask.ends())
    }

    /// Whether it changes settings of brokers, which other sequences would notice.
    #[must_use]
    pub(crate) fn changes_brokers(&self) -> bool {
        let is_topic = |target: &Target| matches!(target, Target::Topic(_));
        match self {
            Self::Configure { of, .. } => !of.iter().all(|(target, _)| is_topic(target)),
            Self::Replace { of, .. } => !of.iter().all(|(target, _)| is_topic(target)),
            _ => false,
        }
    }

    /// Whether it is for one broker alone, which is to get it: Highwater passes changes for other brokers on.
    #[must_use]
    pub(crate) fn is_for_one_broker(&self) -> bool {
        let is_one = |target: &Target| matches!(target, Target::Broker(_));
        match self {
            Self::Configure { of, .. } => of.iter().any(|(target, _)| is_one(target)),
            Self::Replace { of, .. } => of.iter().any(|(target, _)| is_one(target)),
            _ => false,
        }
    }

    /// Whether it is answered.
    #[must_use]
    pub(crate) fn is_answered(&self) -> bool {
        !matches!(self, Self::Produce { acks: 0, .. })
    }
}

/// One step of a sequence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// A client sends a request.
    Send {
        /// Which client.
        client: u8,
        /// Which broker; modulo how many there are.
        broker: usize,
        /// Whether it is sent before the answer to the step before is read, if both use the same connection.
        at_once: bool,
        /// The version of the request.
        version: i16,
        /// The request.
        ask: Ask,
    },
    /// A member joins its group.
    Join(Join),
    /// A compacted topic is written, cleaned and read; the seed of what is written.
    Compact(u64),
    /// A request with something wrong in its frame, on a connection of its own.
    Damaged {
        /// Which broker; modulo how many there are.
        broker: usize,
        /// The version of the request.
        version: i16,
        /// The request.
        ask: Ask,
        /// What is wrong.
        damage: Damage,
    },
}

/// What is wrong with the frame of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Damage {
    /// It names this version.
    Version(i16),
    /// So many bytes are missing at its end.
    Cut(usize),
    /// There are so many bytes behind it.
    Longer(usize),
    /// One byte of its body, modulo its length, has this value.
    Byte(usize, u8),
}

impl Step {
    /// The request that is sent as it is.
    pub(crate) fn ask(&self) -> Option<&Ask> {
        match self {
            Self::Send { ask, .. } => Some(ask),
            Self::Join(_) | Self::Compact(_) | Self::Damaged { .. } => None,
        }
    }

    /// The key of the request, unless it is several.
    pub(crate) fn key(&self) -> Option<ApiKey> {
        match self {
            Self::Send { ask, .. } | Self::Damaged { ask, .. } => Some(ask.key()),
            Self::Join(_) | Self::Compact(_) => None,
        }
    }

    /// Whether it is sent before the answer to `before` is read.
    pub(crate) fn goes_with(&self, before: &Self) -> bool {
        let connection = |step: &Self| match step {
            Self::Send { client, broker, .. } => Some((*client, *broker)),
            Self::Join(_) | Self::Compact(_) | Self::Damaged { .. } => None,
        };
        matches!(self, Self::Send { at_once: true, .. }) && connection(self) == connection(before)
    }
}

impl Damage {
    /// The version of the answer to a request that was sent in `version`; none if its messages are not known.
    pub(crate) fn version(self, key: ApiKey, version: i16) -> Option<i16> {
        let Self::Version(named) = self else {
            return Some(version);
        };
        let known = key.valid_versions();
        match (known.min..=known.max).contains(&named) {
            true => Some(named),
            // The answer says in its oldest version which ones there are.
            false => (key == ApiKey::ApiVersions).then_some(0),
        }
    }

    /// Damages a frame, which begins with the header: key, version, correlation id, client id.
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
