//! What a client of one side has learned from its answers: ids and numbers that the other side gives out differently.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;

use super::ask::{Place, Who};

/// Topics that sequences create; higher numbers are names that nobody creates.
pub(crate) const TOPICS: u8 = 3;
/// Transactional ids that sequences use.
pub(crate) const TRANSACTORS: u8 = 2;
/// A topic that never exists.
pub(crate) const MISSING_TOPIC: u8 = 7;
/// Its name is not allowed.
pub(crate) const INVALID_TOPIC: u8 = 8;
/// It has no name.
pub(crate) const NAMELESS_TOPIC: u8 = 9;
/// A topic of all runs, whose setting shows how far a broker has read the metadata.
pub(crate) const MARKER: &str = "marker";
/// The id of a topic that never existed, without its last digit.
const MISSING_ID: &str = "00000000-0000-4000-8000-00000000077";

/// An idempotent producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Producer {
    /// What the broker gave it.
    pub(crate) id: i64,
    /// Its epoch.
    pub(crate) epoch: i16,
}

/// A member of a group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Member {
    /// What the coordinator called it.
    pub(crate) id: String,
    /// The generation that it joined last.
    pub(crate) generation: i32,
    /// The protocol that was chosen.
    pub(crate) protocol: String,
    /// The ids of all members, if it is the leader.
    pub(crate) followers: Vec<String>,
}

/// What is known after some answers.
#[derive(Clone, Debug)]
pub(crate) struct Known {
    /// Begins the name of everything that this run creates.
    pub(crate) prefix: String,
    /// When the run began: milliseconds since 1970. The same on both sides.
    pub(crate) now: i64,
    /// The ports of the brokers by id.
    pub(crate) ports: Vec<u16>,
    /// Ids by topic.
    pub(crate) topics: BTreeMap<u8, String>,
    /// Idempotent producers by number.
    pub(crate) producers: BTreeMap<u8, Producer>,
    /// The next sequence number by producer, topic and partition.
    pub(crate) sequences: BTreeMap<(u8, u8, i32), i32>,
    /// Where records were deleted by their offsets.
    pub(crate) deleted: BTreeSet<Place>,
    /// The producers of transactional ids by number.
    pub(crate) transactors: BTreeMap<u8, Producer>,
    /// Their next sequence numbers by transactional id, topic and partition.
    pub(crate) transaction_sequences: BTreeMap<(u8, u8, i32), i32>,
    /// The id and next epoch of a fetch session by client.
    pub(crate) sessions: BTreeMap<u8, (i32, i32)>,
    /// Members by group and number.
    pub(crate) members: BTreeMap<Who, Member>,
}

impl Known {
    /// Nothing yet.
    #[must_use]
    pub(crate) fn new(prefix: &str, now: i64, ports: Vec<u16>) -> Self {
        Self {
            prefix: prefix.to_owned(),
            now,
            ports,
            topics: BTreeMap::new(),
            producers: BTreeMap::new(),
            sequences: BTreeMap::new(),
            deleted: BTreeSet::new(),
            transactors: BTreeMap::new(),
            transaction_sequences: BTreeMap::new(),
            sessions: BTreeMap::new(),
            members: BTreeMap::new(),
        }
    }

    /// The name of a topic.
    #[must_use]
    pub(crate) fn topic(&self, number: u8) -> StrBytes {
        let name = match number {
            INVALID_TOPIC => "not a name".to_owned(),
            NAMELESS_TOPIC => String::new(),
            _ => format!("{}t{number}", self.prefix),
        };
        StrBytes::from_string(name)
    }

    /// The name of a user.
    #[must_use]
    pub(crate) fn user(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}u{number}", self.prefix))
    }

    /// The id of a topic as text; of one that never existed if there is none.
    #[must_use]
    pub(crate) fn topic_id(&self, number: u8) -> String {
        let missing = || format!("{MISSING_ID}{number}");
        self.topics.get(&number).cloned().unwrap_or_else(missing)
    }

    /// What a member knows about itself; nothing if it never joined.
    #[must_use]
    pub(crate) fn member(&self, who: Who) -> Member {
        self.members.get(&who).cloned().unwrap_or(Member {
            generation: -1,
            ..Member::default()
        })
    }

    /// A transactional id.
    #[must_use]
    pub(crate) fn transactional_id(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}x{number}", self.prefix))
    }

    /// The name of a group.
    #[must_use]
    pub(crate) fn group(&self, number: u8) -> StrBytes {
        StrBytes::from_string(format!("{}g{number}", self.prefix))
    }
}
