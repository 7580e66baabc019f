//! One member of the model: the real state machine, its disk and its requests in flight.

use std::hash::{DefaultHasher, Hash, Hasher};

use quorum_core::{
    ElectionState, EpochHistory, EpochMarker, EpochSpan, LogPosition, LogView, Membership, Quorum,
    QuorumSettings, ReplicaKey, Request, RequestTag, Response, VoterSet,
};
use types::{BrokerId, Instant, LeaderEpoch, Offset};

use crate::ms;
use crate::simulation::{index, offset};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Record {
    pub(super) epoch: LeaderEpoch,
    pub(super) author: ReplicaKey,
    pub(super) voters: Option<VoterSet>,
}

/// A log without snapshots, whose records are durable at once.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Log {
    pub(super) records: Vec<Record>,
    pub(super) history: EpochHistory,
    voter_sets: Vec<(Offset, VoterSet)>,
}

impl Log {
    pub(super) fn append(&mut self, record: Record) {
        let start = self.end().offset;
        let checksum = record.author.directory.0[15].into();
        self.history.append(EpochSpan {
            epoch: record.epoch,
            start,
            end: start.next(),
            marker: Some(EpochMarker {
                checksum,
                is_forced: false,
            }),
        });
        (self.voter_sets).extend(record.voters.clone().map(|it| (start, it)));
        self.records.push(record);
    }

    pub(super) fn truncate(&mut self, to: Offset) {
        self.records.truncate(index(to));
        self.history.truncate(to);
        self.voter_sets.retain(|(at, _)| *at < to);
    }
}

impl LogView for Log {
    fn start(&self) -> Offset {
        Offset::ZERO
    }

    fn end(&self) -> LogPosition {
        self.epoch_end(LeaderEpoch(i32::MAX)).unwrap_or_default()
    }

    fn flushed_end(&self) -> Offset {
        offset(self.records.len())
    }

    fn committed(&self) -> LogPosition {
        self.history.committed()
    }

    fn epoch_end(&self, epoch: LeaderEpoch) -> Option<LogPosition> {
        let last = self.records.iter().rposition(|it| it.epoch <= epoch)?;
        Some(LogPosition {
            epoch: self.records[last].epoch,
            offset: offset(last + 1),
        })
    }

    fn latest_snapshot(&self) -> Option<LogPosition> {
        None
    }

    fn voter_sets(&self) -> &[(Offset, VoterSet)] {
        &self.voter_sets
    }
}

#[derive(Clone, Hash, Debug)]
pub(super) enum Message {
    Request(Request),
    Response(Response, Option<Record>),
}

#[derive(Clone, Hash, Debug)]
pub(super) struct Call {
    pub(super) to: BrokerId,
    pub(super) tag: RequestTag,
    pub(super) message: Message,
}

#[derive(Clone, Hash, Debug)]
pub(super) struct Member {
    pub(super) quorum: Quorum,
    pub(super) log: Log,
    pub(super) stored_election: ElectionState,
    pub(super) stored_membership: Membership,
    pub(super) calls: Vec<Call>,
    /// Whether the member was formatted as a quorum of its own.
    pub(super) is_foreign: bool,
    /// The hash of the other fields, once a step is complete.
    pub(super) fingerprint: u64,
}

impl Member {
    /// Starts a member with an empty disk, which may be formatted with `voters`.
    pub(super) fn new(key: ReplicaKey, voters: Option<VoterSet>, now: Instant) -> Self {
        let settings = QuorumSettings {
            node: key.id,
            directory: key.directory,
            voters: VoterSet::default(),
            bootstrap_servers: vec![BrokerId(if key.id.0 == 1 { -2 } else { -1 })],
            election_timeout: ms(500),
            election_backoff_max: ms(1_000),
            fetch_timeout: ms(1_000),
            retry_backoff: ms(20),
            proposed_cluster_id: String::new(),
            may_bootstrap: true,
            seed: 0,
        };
        let membership = Membership {
            cluster_id: Some(String::new()),
            is_cluster_id_committed: true,
            has_voting_rights: false,
        };
        let log = Log {
            voter_sets: Vec::from_iter(voters.map(|it| (Offset::NONE, it))),
            ..Log::default()
        };
        let election = ElectionState::default();
        Self {
            quorum: Quorum::new(settings, election, membership.clone(), &log, now),
            log,
            stored_election: election,
            stored_membership: membership,
            calls: Vec::new(),
            is_foreign: false,
            fingerprint: 0,
        }
    }

    pub(super) fn key(&self) -> ReplicaKey {
        self.quorum.settings().key()
    }

    pub(super) fn restart(&mut self, now: Instant) {
        let (settings, membership) = (
            self.quorum.settings().clone(),
            self.stored_membership.clone(),
        );
        self.quorum = Quorum::new(settings, self.stored_election, membership, &self.log, now);
        self.calls.clear();
    }

    pub(super) fn update_fingerprint(&mut self) {
        let mut hasher = TimelessHasher(Vec::with_capacity(2_048));
        self.hash(&mut hasher);
        self.fingerprint = hasher.finish();
    }
}

/// Skips `u32` and `u64` values: times, retry counts, request tags and the seed for jitter. They do
/// not matter, because all earlier deadlines have expired at each step. IDs, epochs and offsets are
/// signed.
struct TimelessHasher(Vec<u8>);

impl Hasher for TimelessHasher {
    fn finish(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        hasher.write(&self.0);
        hasher.finish()
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn write_u32(&mut self, _: u32) {}

    fn write_u64(&mut self, value: u64) {
        self.write_u8(u8::from(value == Instant::NEVER.0));
    }

    fn write_i32(&mut self, value: i32) {
        self.write(&value.to_le_bytes());
    }

    fn write_i64(&mut self, value: i64) {
        self.write(&value.to_le_bytes());
    }
}
