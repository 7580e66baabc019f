//! A quorum member's state and its entry points.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{BrokerId, DirectoryId, Instant, LeaderEpoch, Offset};

use crate::discovery::Discovery;
use crate::election::Election;
use crate::follower::Follower;
use crate::leader::Leader;
use crate::random::Random;
use crate::timeouts::Backoff;
use crate::{
    Action, ElectionState, Failure, LogPosition, LogView, Membership, QuorumSettings, Request,
    RequestTag, Response, VoterSet,
};

/// Delay before a voter starts an election, multiplied by its rank among the voters to avoid split
/// votes.
pub(crate) const RANK_STAGGER: Duration = Duration::from_millis(50);

/// Highest epoch accepted from a peer. It is half the range, so that a single message cannot
/// exhaust the epochs.
pub(crate) const EPOCH_MAX: LeaderEpoch = LeaderEpoch(i32::MAX / 2);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// A voter that knows no leader.
    Unattached,
    /// A voter that follows a leader.
    Follower,
    /// Running a pre-vote (KIP-996).
    Prospective,
    /// Requesting votes.
    Candidate,
    Leader,
    /// A former leader that has resigned and waits for a successor.
    Resigned,
    Observer,
}

/// The type of an in-flight request, used to interpret its response.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RequestKind {
    Vote,
    BeginEpoch,
    EndEpoch,
    Fetch,
    Snapshot,
    Discovery,
    ClusterId,
}

impl RequestKind {
    /// Returns whether a follower sends this to its leader, one request at a time.
    pub(crate) fn is_replication(self) -> bool {
        matches!(self, Self::Fetch | Self::Snapshot | Self::ClusterId)
    }
}

#[derive(Clone, Hash, Debug)]
pub(crate) enum Role {
    /// No leader is known. An election starts at `election_at`.
    Unattached {
        election_at: Instant,
    },
    Follower(Follower),
    Prospective(Election),
    Candidate(Election),
    Leader(Leader),
    Resigned {
        election_at: Instant,
    },
}

/// A replica's replication progress as seen by the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReplicaProgress {
    pub replica: BrokerId,
    /// Zero for the voters of a static quorum.
    pub directory: DirectoryId,
    /// `None` until the replica's first fetch from this leader.
    pub log_end_offset: Option<Offset>,
    /// Time of the replica's last fetch.
    pub last_fetch: Option<Instant>,
    /// Last time at which the replica had all of the leader's records.
    pub last_caught_up: Option<Instant>,
}

/// The state of the quorum as seen by its leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumDescription {
    pub epoch: LeaderEpoch,
    /// `None` before the epoch's first commit.
    pub high_watermark: Option<Offset>,
    /// The voters, sorted by ID.
    pub voters: Vec<ReplicaProgress>,
    /// Observers that fetched within the last five minutes, sorted by ID.
    pub observers: Vec<ReplicaProgress>,
}

/// The state machine of one quorum member, either a voter or an observer.
#[derive(Clone, Hash, Debug)]
pub struct Quorum {
    pub(crate) settings: QuorumSettings,
    pub(crate) election: ElectionState,
    pub(crate) membership: Membership,
    pub(crate) role: Role,
    pub(crate) voters: VoterSet,
    /// The offset of `voters` in the log, or `None` if they come from the settings.
    pub(crate) voters_offset: Option<Offset>,
    /// Whether this member is in the voter set that precedes `voters`.
    pub(crate) was_voter: bool,
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) random: Random,
    /// Number of consecutive elections that this member lost or that timed out.
    pub(crate) lost_elections: u32,
    pub(crate) backoff: Backoff,
    /// Earliest time of the next pre-vote.
    pub(crate) election_not_before: Instant,
    /// The highest end of committed records that another voter has reported.
    pub(crate) reported_commit: LogPosition,
    /// When a majority first granted a pre-vote. The waits for a newer log count from then.
    pub(crate) first_majority_at: Option<Instant>,
    next_tag: u64,
    pub(crate) in_flight: BTreeMap<RequestTag, (BrokerId, RequestKind)>,
    pub(crate) discovery: Discovery,
}

impl Quorum {
    /// Creates a member from its persisted state.
    #[must_use]
    pub fn new(
        settings: QuorumSettings,
        mut election: ElectionState,
        membership: Membership,
        log: &dyn LogView,
        now: Instant,
    ) -> Self {
        // A restarted leader may have lost unflushed records, so it must not resume its epoch. It
        // keeps its vote for itself, so that it cannot elect a second leader in that epoch.
        let was_leader = election.leader == Some(settings.node);
        if was_leader {
            election.leader = None;
            election.voted = Some(settings.key());
        }
        let mut random = Random::new(settings.seed);
        let wait = random.duration_below(RANK_STAGGER / 4);
        let mut quorum = Self {
            role: Role::Unattached { election_at: now },
            voters: settings.voters.clone(),
            voters_offset: None,
            was_voter: false,
            high_watermark: None,
            random,
            lost_elections: 0,
            backoff: Backoff::default(),
            election_not_before: now,
            reported_commit: LogPosition::default(),
            first_majority_at: None,
            next_tag: 0,
            in_flight: BTreeMap::new(),
            discovery: Discovery {
                next_target: 0,
                retry_at: now,
            },
            settings,
            election,
            membership,
        };
        quorum.reload_voters(now, log);
        quorum.role = match quorum.election.leader {
            Some(leader) => Role::Follower(Follower::new(
                leader,
                quorum.membership.is_cluster_id_committed,
                now,
            )),
            None => Role::Unattached {
                election_at: now + RANK_STAGGER * quorum.rank() + wait,
            },
        };
        if quorum.is_sole_voter() {
            quorum.role = Role::Unattached { election_at: now };
        }
        quorum
    }

    #[must_use]
    pub fn state(&self) -> State {
        match &self.role {
            Role::Leader(_) => State::Leader,
            _ if !self.may_campaign() => State::Observer,
            Role::Unattached { .. } => State::Unattached,
            Role::Follower(_) => State::Follower,
            Role::Prospective(_) => State::Prospective,
            Role::Candidate(_) => State::Candidate,
            Role::Resigned { .. } => State::Resigned,
        }
    }

    /// Returns the newest epoch that the member has seen.
    #[must_use]
    pub fn epoch(&self) -> LeaderEpoch {
        self.election.epoch
    }

    /// Returns the leader of the current epoch, if known.
    #[must_use]
    pub fn leader(&self) -> Option<BrokerId> {
        self.election.leader
    }

    /// Returns the current epoch if this member leads it and its first batch is committed.
    #[must_use]
    pub fn established_epoch(&self) -> Option<LeaderEpoch> {
        match &self.role {
            Role::Leader(leader) if leader.is_established => Some(self.election.epoch),
            _ => None,
        }
    }

    /// Returns the high watermark, or `None` if it is not known yet.
    #[must_use]
    pub fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// Returns the member's persistent cluster ID and voting rights.
    #[must_use]
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Returns the current epoch, leader and vote.
    #[must_use]
    pub fn election(&self) -> ElectionState {
        self.election
    }

    #[must_use]
    pub fn settings(&self) -> &QuorumSettings {
        &self.settings
    }

    /// Returns the time by which [`Quorum::tick`] must be called.
    #[must_use]
    pub fn next_deadline(&self) -> Instant {
        match &self.role {
            Role::Unattached {
                election_at: start_at,
            }
            | Role::Resigned {
                election_at: start_at,
            } => {
                if self.may_campaign() {
                    *start_at
                } else {
                    self.discovery_deadline()
                }
            }
            Role::Follower(follower) => follower
                .election_deadline(&self.settings)
                .min(self.fetch_deadline()),
            Role::Prospective(election) | Role::Candidate(election) => {
                election.next_deadline().min(self.fetch_deadline())
            }
            Role::Leader(leader) => self.leader_deadline(leader),
        }
    }

    /// Runs expired timers.
    pub fn tick(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        match &self.role {
            Role::Unattached {
                election_at: start_at,
            }
            | Role::Resigned {
                election_at: start_at,
            } => {
                if self.may_campaign() && *start_at <= now {
                    self.start_pre_vote(now, log, out);
                }
            }
            Role::Follower(_) => self.tick_follower(now, log, out),
            Role::Prospective(_) | Role::Candidate(_) => self.tick_election(now, log, out),
            Role::Leader(_) => self.tick_leader(now, out),
        }
        self.fetch_when_idle(now, log, out);
    }

    /// Reports that records were appended to the log, either as leader or from a fetch.
    pub fn on_appended(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        if let Some(follower) = self.follower_mut() {
            follower.awaits_log = false;
        }
        self.reload_voters(now, log);
        self.advance_high_watermark(now, log, out);
        self.fetch_when_idle(now, log, out);
    }

    /// Reports that the log rejected the fetched records. They are fetched again after the retry
    /// backoff.
    pub fn on_append_rejected(&mut self, now: Instant) {
        let retry_at = now + self.settings.retry_backoff;
        if let Some(follower) = self.follower_mut() {
            follower.awaits_log = false;
            follower.retry_at = retry_at;
        }
    }

    /// Reports that more of the log has been flushed.
    pub fn on_flushed(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        assert!(
            log.flushed_end() <= log.end().offset,
            "flushed beyond the end of the log"
        );
        self.advance_high_watermark(now, log, out);
        self.check_caught_up(now, log, out);
        self.fetch_when_idle(now, log, out);
    }

    /// Reports that the log was truncated or replaced by a snapshot.
    pub fn on_truncated(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        if let Role::Follower(follower) = &mut self.role {
            follower.awaits_log = false;
        }
        self.reload_voters(now, log);
        if log.start() > self.high_watermark.unwrap_or(Offset::ZERO) {
            // A snapshot contains only committed records.
            self.raise_high_watermark(log.start(), out);
        }
        // A snapshot needs no flush, and the next fetch lets the leader make this member a voter.
        self.check_caught_up(now, log, out);
        self.fetch_when_idle(now, log, out);
    }

    /// Returns whether this member is the leader or follows one that it presumes alive.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        match &self.role {
            Role::Leader(_) => true,
            Role::Follower(follower) => follower.is_leader_alive(),
            Role::Unattached { .. }
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Resigned { .. } => false,
        }
    }

    /// Returns the destination of the request with this tag, if it is still in flight.
    #[must_use]
    pub fn request_destination(&self, tag: RequestTag) -> Option<BrokerId> {
        self.in_flight.get(&tag).map(|(voter, _)| *voter)
    }

    pub fn on_response(
        &mut self,
        now: Instant,
        tag: RequestTag,
        response: &Response,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let Some((from, request_kind)) = self.in_flight.remove(&tag) else {
            return;
        };
        match (request_kind, response) {
            // Its epoch and leader may be those of another quorum.
            _ if response.is_from_other_replica() => {
                self.handle_failure(now, from, request_kind, Failure::Rejected, log, out);
            }
            (RequestKind::Vote, Response::Vote(response)) => {
                self.on_vote_response(now, from, response, log, out);
            }
            (RequestKind::BeginEpoch | RequestKind::EndEpoch, Response::Epoch(epoch_response)) => {
                self.observe_epoch(now, epoch_response.epoch, epoch_response.leader, out);
            }
            (RequestKind::Fetch, Response::Fetch(response)) => {
                self.on_fetch_response(now, from, response, log, out);
            }
            (RequestKind::Snapshot, Response::Snapshot(chunk)) => {
                self.on_snapshot_chunk(now, chunk, log, out);
            }
            (RequestKind::Discovery, Response::Fetch(response)) => {
                self.discovery.retry_at = now + self.settings.retry_backoff;
                self.observe_epoch(now, response.epoch, response.leader, out);
            }
            (RequestKind::ClusterId, Response::ClusterId(cluster_id)) => {
                self.on_cluster_id(now, cluster_id, out);
            }
            _ => self.handle_failure(now, from, request_kind, Failure::Rejected, log, out),
        }
        self.fetch_when_idle(now, log, out);
    }

    /// Handles a request that failed without a usable response.
    pub fn on_failure(
        &mut self,
        now: Instant,
        tag: RequestTag,
        failure: Failure,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let Some((from, request_kind)) = self.in_flight.remove(&tag) else {
            return;
        };
        self.handle_failure(now, from, request_kind, failure, log, out);
        self.fetch_when_idle(now, log, out);
    }

    fn handle_failure(
        &mut self,
        now: Instant,
        from: BrokerId,
        request_kind: RequestKind,
        failure: Failure,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        match request_kind {
            RequestKind::Vote if failure == Failure::Unsupported => {
                self.on_pre_vote_unsupported(now, from, log, out);
            }
            RequestKind::Vote => self.on_vote_failed(now, from, failure, log, out),
            RequestKind::Fetch | RequestKind::Snapshot | RequestKind::ClusterId => {
                self.on_fetch_failed(now, failure, log, out)
            }
            RequestKind::Discovery => self.discovery.retry_at = now + self.settings.retry_backoff,
            // The leader resends BeginQuorumEpoch to voters that do not fetch.
            RequestKind::BeginEpoch | RequestKind::EndEpoch => {}
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the follower state. It also exists during a pre-vote, because the leader may still
    /// respond.
    pub(crate) fn follower(&self) -> Option<&Follower> {
        match &self.role {
            Role::Follower(follower) => Some(follower),
            Role::Prospective(election) => election.follower.as_ref(),
            _ => None,
        }
    }

    pub(crate) fn follower_mut(&mut self) -> Option<&mut Follower> {
        match &mut self.role {
            Role::Follower(follower) => Some(follower),
            Role::Prospective(election) => election.follower.as_mut(),
            _ => None,
        }
    }

    /// Persists the epoch and vote, which must be durable before anything depends on them.
    ///
    /// The leader's ID need not be durable: a later vote in the same epoch cannot elect a second
    /// leader, because a majority has already voted. A member that voted for itself persists the
    /// leader's ID anyway. Otherwise Kafka, if started on these files, would become a candidate in
    /// an epoch for which its log already has records, and would exit.
    pub(crate) fn persist_election(&self, out: &mut Vec<Action>) {
        out.push(Action::PersistElection(self.election));
    }

    pub(crate) fn persist_membership(&self, out: &mut Vec<Action>) {
        out.push(Action::PersistMembership(self.membership.clone()));
    }

    pub(crate) fn raise_high_watermark(&mut self, to: Offset, out: &mut Vec<Action>) {
        assert!(
            Some(to) > self.high_watermark,
            "the high watermark must increase"
        );
        self.high_watermark = Some(to);
        if !self.membership.is_cluster_id_committed
            && to > Offset::ZERO
            && self.membership.cluster_id.is_some()
        {
            self.membership.is_cluster_id_committed = true;
            self.persist_membership(out);
        }
        out.push(Action::HighWatermark(to));
    }

    pub(crate) fn send(
        &mut self,
        to: BrokerId,
        request_kind: RequestKind,
        request: Request,
        out: &mut Vec<Action>,
    ) {
        let tag = RequestTag(self.next_tag);
        self.next_tag += 1;
        self.in_flight.insert(tag, (to, request_kind));
        out.push(Action::Send { tag, to, request });
    }

    /// Returns the destination of an in-flight request of this kind.
    pub(crate) fn in_flight_destination(&self, kind: RequestKind) -> Option<BrokerId> {
        self.in_flight
            .values()
            .find(|(_, request_kind)| *request_kind == kind)
            .map(|(peer, _)| *peer)
    }

    /// Returns this voter's zero-based position among the voters that could succeed the leader.
    pub(crate) fn rank(&self) -> u32 {
        let before =
            |&voter: &BrokerId| voter < self.settings.node && Some(voter) != self.election.leader;
        u32::try_from(self.voters.ids().filter(before).count()).unwrap_or(u32::MAX)
    }
}
