//! The control records that hold the voter set of a dynamic quorum (KIP-853).

use bytes::Bytes;
use codec::{DecodeError, Message as _};
use environment::Endpoint;
use protocol::records::control::voters_record::{self, KRaftVersionFeature};
use protocol::records::control::{KRaftVersionRecord, VotersRecord};
use quorum_core::{ReplicaKey, VoterSet};
use records::{Batch, ControlRecordType};
use types::{BrokerId, DirectoryId, Offset};

/// The `kraft.version` of a dynamic quorum.
pub const DYNAMIC_KRAFT_VERSION: i16 = 1;

/// A control record's type and value.
pub(crate) type ControlRecord = (ControlRecordType, Bytes);

/// A controller's listener, as other nodes reach it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoterListener {
    pub name: String,
    pub endpoint: Endpoint,
}

/// A member of a recorded voter set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    pub key: ReplicaKey,
    pub listeners: Vec<VoterListener>,
    /// The lowest and highest supported `kraft.version`.
    pub kraft_versions: (i16, i16),
}

impl VoterListener {
    #[must_use]
    pub fn new(name: &str, host: &str, port: u16) -> Self {
        let (name, host) = (name.to_owned(), host.to_owned());
        let endpoint = Endpoint { host, port };
        Self { name, endpoint }
    }
}

impl Voter {
    /// Creates a voter that supports the same `kraft.version` levels as this release.
    #[must_use]
    pub fn new(key: ReplicaKey, listeners: Vec<VoterListener>) -> Self {
        Self {
            key,
            listeners,
            kraft_versions: (0, DYNAMIC_KRAFT_VERSION),
        }
    }

    pub(crate) fn endpoint(&self, listener: &str) -> Option<&Endpoint> {
        let mut listeners = self.listeners.iter();
        let found = listeners.find(|it| it.name.eq_ignore_ascii_case(listener));
        found.map(|it| &it.endpoint)
    }

    fn from_record(voter: &voters_record::Voter) -> Self {
        let listeners = voter.endpoints.iter();
        let versions = &voter.kraft_version_feature;
        Self {
            key: ReplicaKey {
                id: BrokerId(voter.voter_id),
                directory: voter.voter_directory_id,
            },
            listeners: (listeners.map(|it| VoterListener::new(&it.name, &it.host, it.port)))
                .collect(),
            kraft_versions: (
                versions.min_supported_version,
                versions.max_supported_version,
            ),
        }
    }

    fn to_record(&self) -> voters_record::Voter {
        let endpoint = |listener: &VoterListener| voters_record::Endpoint {
            name: listener.name.as_str().into(),
            host: listener.endpoint.host.as_str().into(),
            port: listener.endpoint.port,
        };
        voters_record::Voter {
            voter_id: self.key.id.0,
            voter_directory_id: self.key.directory,
            endpoints: self.listeners.iter().map(endpoint).collect(),
            kraft_version_feature: KRaftVersionFeature {
                min_supported_version: self.kraft_versions.0,
                max_supported_version: self.kraft_versions.1,
            },
        }
    }
}

/// Encodes the record that makes a quorum dynamic. It precedes the first voter set.
pub(crate) fn version_record() -> ControlRecord {
    let record = KRaftVersionRecord {
        version: 0,
        kraft_version: DYNAMIC_KRAFT_VERSION,
    };
    let value = record.to_bytes(0).expect("two integers can be encoded");
    (ControlRecordType::KRaftVersion, value)
}

pub(crate) fn voters_record(voters: &[Voter]) -> ControlRecord {
    let voters = voters.iter().map(Voter::to_record).collect();
    let value = VotersRecord { version: 0, voters }.to_bytes(0);
    let value = value.expect("listeners are decoded from, or checked against, the same limits");
    (ControlRecordType::KRaftVoters, value)
}

/// Decodes the voter sets of a batch, each with its offset.
pub(crate) fn decode_voters(batch: &Batch) -> Result<Vec<(Offset, Vec<Voter>)>, DecodeError> {
    if !batch.header().is_control() {
        return Ok(Vec::new());
    }
    let mut sets = Vec::new();
    // A control batch is never compressed, and its offsets have no gaps.
    let records = batch.records(0).into_iter().flatten().flatten();
    for (offset, record) in (batch.header().base_offset.0..).zip(records) {
        let kind = record.key.as_deref().and_then(ControlRecordType::from_key);
        if let (Some(ControlRecordType::KRaftVoters), Some(value)) = (kind, record.value) {
            let voters = VotersRecord::from_bytes(value, 0)?.voters;
            sets.push((
                Offset(offset),
                voters.iter().map(Voter::from_record).collect(),
            ));
        }
    }
    Ok(sets)
}

/// The voter sets of a snapshot and the log after it, oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct VoterHistory {
    sets: Vec<(Offset, VoterSet)>,
    /// The full entries of each element of `sets`.
    voters: Vec<Vec<Voter>>,
}

impl VoterHistory {
    /// Creates a history that starts with a snapshot's voters, if it has any.
    pub(crate) fn of_snapshot(voters: Option<Vec<Voter>>) -> Self {
        let mut history = Self::default();
        history.extend(voters.map(|voters| (Offset::NONE, voters)));
        history
    }

    pub(crate) fn extend(&mut self, sets: impl IntoIterator<Item = (Offset, Vec<Voter>)>) {
        for (offset, voters) in sets {
            (self.sets).push((offset, voters.iter().map(|it| it.key).collect()));
            self.voters.push(voters);
        }
    }

    pub(crate) fn sets(&self) -> &[(Offset, VoterSet)] {
        &self.sets
    }

    /// Returns the current voters, which are empty in a static quorum.
    pub(crate) fn latest(&self) -> &[Voter] {
        self.voters.last().map_or(&[], Vec::as_slice)
    }

    pub(crate) fn get(&self, id: BrokerId) -> Option<&Voter> {
        self.latest().iter().find(|it| it.key.id == id)
    }

    /// Returns whether a node is in any of the sets.
    pub(crate) fn has_included(&self, id: BrokerId) -> bool {
        self.sets.iter().any(|(_, set)| set.get(id).is_some())
    }

    /// Returns the directory ID with which the log's node votes: the one that it used last if the
    /// voters know it by that, and otherwise that of the enclosing directory, which is in `actual`.
    pub(crate) fn voting_directory(
        &self,
        actual: ReplicaKey,
        last_used: Option<DirectoryId>,
    ) -> DirectoryId {
        let entries = self.sets.iter().filter_map(|(_, set)| set.get(actual.id));
        let is_own = |it: &DirectoryId| *it == actual.directory || Some(*it) == last_used;
        let recorded = entries.map(|it| it.directory).rfind(is_own);
        recorded.unwrap_or(actual.directory)
    }

    fn count_before(&self, end: Offset) -> usize {
        self.sets.partition_point(|(offset, _)| *offset < end)
    }

    /// Discards the sets at or above `to`.
    pub(crate) fn truncate(&mut self, to: Offset) {
        let count = self.count_before(to);
        self.sets.truncate(count);
        self.voters.truncate(count);
    }

    /// Discards the sets below `start`.
    pub(crate) fn discard_before(&mut self, start: Offset) {
        let count = self.count_before(start);
        self.sets.drain(..count);
        self.voters.drain(..count);
    }

    /// Returns the records that a snapshot ending at `end` must contain.
    pub(crate) fn snapshot_records(&self, end: Offset) -> Vec<ControlRecord> {
        let voters = self.voters[..self.count_before(end)].last();
        voters.map_or_else(Vec::new, |it| vec![version_record(), voters_record(it)])
    }
}
