//! Per-run client state: the IDs, epochs and sequence numbers that each cluster assigns
//! differently.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;

use super::spec::{MemberRef, PartitionRef};

/// Number of topics that a sequence creates. Higher topic numbers refer to missing or invalid
/// topics.
pub(crate) const TOPIC_COUNT: u8 = 3;
/// Number of transactional IDs that a sequence uses.
pub(crate) const TRANSACTIONAL_IDS: u8 = 2;
/// Topic number that maps to a topic that never exists.
pub(crate) const MISSING_TOPIC: u8 = 7;
/// Topic number that maps to an invalid name.
pub(crate) const INVALID_TOPIC: u8 = 8;
/// Topic number that maps to an empty name.
pub(crate) const EMPTY_NAME_TOPIC: u8 = 9;
/// Name of a topic that all runs share. One of its configs is updated as a barrier: a broker that
/// reports the new value has applied all earlier metadata changes.
pub(crate) const MARKER_TOPIC: &str = "marker";
/// ID of a missing topic, without the last digit.
const MISSING_ID_PREFIX: &str = "00000000-0000-4000-8000-00000000077";

/// The ID and epoch that a broker assigned to a producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Producer {
    pub(crate) id: i64,
    pub(crate) epoch: i16,
}

/// The state of a group member after its last join.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Member {
    /// Member ID assigned by the coordinator.
    pub(crate) id: String,
    /// Generation of a classic member, or member epoch in a consumer group.
    pub(crate) generation: i32,
    /// Protocol selected by the coordinator.
    pub(crate) protocol: String,
    /// IDs of all members if this member is the leader, otherwise empty.
    pub(crate) member_ids: Vec<String>,
    /// Topic IDs and partitions from the last ConsumerGroupHeartbeat response that had any.
    pub(crate) assignment: Vec<(String, Vec<i32>)>,
}

/// State collected from one cluster's responses during a run.
#[derive(Clone, Debug)]
pub(crate) struct RunContext {
    /// Prefix of the names of all resources that this run creates.
    pub(crate) prefix: String,
    /// Start time in Unix milliseconds, identical for both clusters.
    pub(crate) now: i64,
    /// Broker ports, indexed by broker ID.
    pub(crate) ports: Vec<u16>,
    /// Topic IDs by topic number.
    pub(crate) topics: BTreeMap<u8, String>,
    /// Idempotent producers by number.
    pub(crate) producers: BTreeMap<u8, Producer>,
    /// The next sequence number by producer, topic and partition.
    pub(crate) sequences: BTreeMap<(u8, u8, i32), i32>,
    /// Partitions for which DeleteRecords was sent.
    pub(crate) truncated_partitions: BTreeSet<PartitionRef>,
    /// Transactional producers by transactional ID number.
    pub(crate) transactional_producers: BTreeMap<u8, Producer>,
    /// Next sequence number by transactional ID, topic and partition.
    pub(crate) transaction_sequences: BTreeMap<(u8, u8, i32), i32>,
    /// Fetch session ID and next epoch, by client.
    pub(crate) sessions: BTreeMap<u8, (i32, i32)>,
    pub(crate) members: BTreeMap<MemberRef, Member>,
}

impl RunContext {
    #[must_use]
    pub(crate) fn new(prefix: &str, now: i64, ports: Vec<u16>) -> Self {
        Self {
            prefix: prefix.to_owned(),
            now,
            ports,
            topics: BTreeMap::new(),
            producers: BTreeMap::new(),
            sequences: BTreeMap::new(),
            truncated_partitions: BTreeSet::new(),
            transactional_producers: BTreeMap::new(),
            transaction_sequences: BTreeMap::new(),
            sessions: BTreeMap::new(),
            members: BTreeMap::new(),
        }
    }

    #[must_use]
    pub(crate) fn topic(&self, number: u8) -> StrBytes {
        let name = match number {
            INVALID_TOPIC => "not a name".to_owned(),
            EMPTY_NAME_TOPIC => String::new(),
            _ => format!("{}t{number}", self.prefix),
        };
        StrBytes::from_string(name)
    }

    #[must_use]
    pub(crate) fn user(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}u{number}", self.prefix))
    }

    /// Returns the topic ID as text, or a nonexistent ID if the topic is unknown.
    #[must_use]
    pub(crate) fn topic_id(&self, number: u8) -> String {
        let missing = || format!("{MISSING_ID_PREFIX}{number}");
        self.topics.get(&number).cloned().unwrap_or_else(missing)
    }

    /// Returns the member's state, with an empty ID and generation -1 if it never joined.
    #[must_use]
    pub(crate) fn member(&self, member_ref: MemberRef) -> Member {
        self.members.get(&member_ref).cloned().unwrap_or(Member {
            generation: -1,
            ..Member::default()
        })
    }

    #[must_use]
    pub(crate) fn transactional_id(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}x{number}", self.prefix))
    }

    #[must_use]
    pub(crate) fn group(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}g{number}", self.prefix))
    }
}
