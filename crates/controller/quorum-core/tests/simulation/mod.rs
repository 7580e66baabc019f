//! A deterministic single-threaded quorum simulation. Logs flush with a delay, the network delays,
//! drops and partitions messages, and invariants are checked at every step.

#![allow(clippy::too_many_lines, reason = "tests")]

mod log;
mod voters;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::time::Duration;

use quorum_core::{
    Action, ElectionState, Failure, FetchPlan, FetchRequest, FetchResponse, LogPosition, LogView,
    Membership, Quorum, QuorumError, QuorumSettings, ReplicaKey, Request, RequestTag, Response,
    SnapshotChunk, State, VoteRequest, VoteResponse, VoterSet,
};
use types::{BrokerId, DirectoryId, Instant, LeaderEpoch, Offset};

use log::{Entry, Log};
pub(crate) use log::{index, offset};

pub(crate) const SNAPSHOT_BYTES: u64 = 100;
const CHUNK_BYTES: u64 = 40;
const RECORDS_PER_FETCH: usize = 5;
const FETCH_MAX_WAIT: Duration = Duration::from_millis(400);

struct ParkedFetch {
    deadline: Instant,
    from: BrokerId,
    sender_incarnation: u64,
    tag: RequestTag,
    request: FetchRequest,
    /// The high watermark when the request arrived.
    initial_high_watermark: Option<Offset>,
}

pub(crate) struct Member {
    pub(crate) quorum: Option<Quorum>,
    pub(crate) log: Log,
    pub(crate) directory: DirectoryId,
    pub(crate) election: ElectionState,
    pub(crate) membership: Membership,
    /// Incarnation counter, used to discard events from before a crash or truncation.
    incarnation: u64,
    /// Fetches that wait for new records or a new high watermark.
    parked: Vec<ParkedFetch>,
    /// The snapshot being downloaded and the current byte position.
    download: Option<(LogPosition, u64)>,
    pub(crate) established_epoch: Option<LeaderEpoch>,
    /// The member's flushed log length when it lost its directory.
    lost_length: usize,
    /// The records of the response that is being handled.
    payload: Vec<Entry>,
}

/// A scheduled event. The `u64` is the incarnation of the member that started the operation.
enum Event {
    Tick(BrokerId, u64),
    Request(BrokerId, u64, BrokerId, RequestTag, Request),
    Response(BrokerId, u64, RequestTag, Response, Vec<Entry>),
    Failed(BrokerId, u64, RequestTag, Failure),
    Flushed(BrokerId, u64, usize),
}

pub(crate) struct Simulation {
    pub(crate) now: Instant,
    heap: BinaryHeap<Reverse<(Instant, u64)>>,
    events: BTreeMap<u64, Event>,
    event_sequence: u64,
    random: u64,
    pub(crate) members: BTreeMap<BrokerId, Member>,
    voters: BTreeSet<BrokerId>,
    pub(crate) delay: Duration,
    pub(crate) drop_per_mille: u64,
    pub(crate) broken_links: BTreeSet<(BrokerId, BrokerId)>,
    /// The committed records, as first reported by any member.
    pub(crate) committed: Vec<Entry>,
    leaders: BTreeMap<LeaderEpoch, BrokerId>,
    next_record: u64,
    pub(crate) cluster_ids: BTreeSet<String>,
    /// Members whose nodes hold data of an existing cluster and therefore must not bootstrap.
    pub(crate) members_with_data: BTreeSet<BrokerId>,
    /// The records that hold a voter set, by their numbers.
    voter_records: BTreeMap<u64, VoterSet>,
    /// The voters that a dynamic quorum was formatted with.
    initial_voters: Option<VoterSet>,
    /// The members whose disks were replaced, with the records that they had flushed.
    replaced_disks: Vec<(ReplicaKey, Vec<Entry>)>,
}

impl Simulation {
    pub(crate) fn new(voters: i32, seed: u64) -> Self {
        let voters: BTreeSet<_> = (1..=voters).map(BrokerId).collect();
        let member = |id: BrokerId| Member {
            directory: DirectoryId::from_u128(1_000 + u128::from(id.0.unsigned_abs())),
            quorum: None,
            log: Log::default(),
            election: ElectionState::default(),
            membership: Membership::default(),
            incarnation: 0,
            parked: Vec::new(),
            download: None,
            established_epoch: None,
            lost_length: 0,
            payload: Vec::new(),
        };
        Self {
            now: Instant(0),
            heap: BinaryHeap::new(),
            events: BTreeMap::new(),
            event_sequence: 0,
            random: seed,
            members: voters.iter().map(|&voter| (voter, member(voter))).collect(),
            voters,
            delay: Duration::from_millis(1),
            drop_per_mille: 0,
            broken_links: BTreeSet::new(),
            committed: Vec::new(),
            leaders: BTreeMap::new(),
            next_record: 1,
            cluster_ids: BTreeSet::new(),
            members_with_data: BTreeSet::new(),
            voter_records: BTreeMap::new(),
            initial_voters: None,
            replaced_disks: Vec::new(),
        }
    }

    pub(crate) fn random(&mut self) -> u64 {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        self.random >> 33
    }

    pub(crate) fn random_below(&mut self, limit: u64) -> u64 {
        self.random() % limit.max(1)
    }

    fn chance(&mut self, per_mille: u64) -> bool {
        self.random_below(1000) < per_mille
    }

    fn schedule(&mut self, after: Duration, event: Event) {
        self.event_sequence += 1;
        self.events.insert(self.event_sequence, event);
        self.heap
            .push(Reverse((self.now + after, self.event_sequence)));
    }

    pub(crate) fn start(&mut self, id: BrokerId) {
        self.index_voter_sets(id);
        // A member of a dynamic quorum reaches the member with ID n as bootstrap server -n.
        let is_dynamic = self.initial_voters.is_some();
        let (servers, voters) = self
            .voters
            .iter()
            .partition::<Vec<BrokerId>, _>(|_| is_dynamic);
        let settings = QuorumSettings {
            node: id,
            directory: self.members[&id].directory,
            voters: VoterSet::of_ids(voters),
            bootstrap_servers: servers.iter().map(|it| BrokerId(-it.0)).collect(),
            election_timeout: Duration::from_millis(500),
            election_backoff_max: Duration::from_secs(1),
            fetch_timeout: Duration::from_secs(1),
            retry_backoff: Duration::from_millis(20),
            proposed_cluster_id: format!("cluster-of-{id}"),
            may_bootstrap: !self.members_with_data.contains(&id),
            seed: self.random(),
        };
        let now = self.now;
        let member = self.members.get_mut(&id).expect("a member");
        assert!(member.quorum.is_none(), "it runs already");
        member.incarnation += 1;
        member.quorum = Some(Quorum::new(
            settings,
            member.election,
            member.membership.clone(),
            &member.log,
            now,
        ));
        let run = member.incarnation;
        self.schedule(Duration::ZERO, Event::Tick(id, run));
        self.flush_later(id);
    }

    pub(crate) fn start_all(&mut self) {
        for id in self.voters.clone() {
            if self.members[&id].quorum.is_none() {
                self.start(id);
            }
        }
    }

    /// Crashes a member, which loses a random part of its unflushed records.
    pub(crate) fn crash(&mut self, id: BrokerId) {
        let member = &self.members[&id];
        let (flushed, end) = (member.log.flushed, member.log.entries.len());
        let kept =
            flushed + usize::try_from(self.random_below(as_u64(end - flushed + 1))).expect("small");
        let member = self.members.get_mut(&id).expect("a member");
        member.quorum = None;
        member.incarnation += 1;
        member.log.entries.truncate(kept);
        member.log.flushed = member.log.flushed.min(kept);
        let parked = std::mem::take(&mut member.parked);
        member.download = None;
        member.established_epoch = None;
        for ParkedFetch {
            from,
            sender_incarnation: run,
            tag,
            ..
        } in parked
        {
            self.schedule(
                Duration::from_micros(50),
                Event::Failed(from, run, tag, Failure::Disconnected),
            );
        }
    }

    /// Erases the directory of a stopped member.
    pub(crate) fn wipe(&mut self, id: BrokerId) {
        let member = self.members.get_mut(&id).expect("a member");
        assert!(member.quorum.is_none(), "it is still running");
        member.lost_length = member.lost_length.max(member.log.flushed);
        member.log = Log::default();
        member.election = ElectionState::default();
        member.membership = Membership::default();
    }

    pub(crate) fn isolate(&mut self, id: BrokerId) {
        for other in self.voters.clone() {
            self.broken_links.insert((id, other));
            self.broken_links.insert((other, id));
        }
    }

    pub(crate) fn heal(&mut self) {
        self.broken_links.clear();
        self.drop_per_mille = 0;
        self.delay = Duration::from_millis(1);
    }

    /// Returns the established leader with the highest epoch.
    pub(crate) fn leader(&self) -> Option<BrokerId> {
        let leaders = self
            .members
            .iter()
            .filter_map(|(id, member)| Some((member.established_epoch?, *id)));
        leaders.max().map(|(_, id)| id)
    }

    /// Appends `count` records in one batch, if the member is an established leader.
    pub(crate) fn append(&mut self, id: BrokerId, count: usize) {
        let Some(epoch) = self.members[&id].established_epoch else {
            return;
        };
        for _ in 0..count {
            let record = self.next_record;
            self.next_record += 1;
            self.members
                .get_mut(&id)
                .expect("a member")
                .log
                .entries
                .push((epoch, record));
        }
        self.call_member(id, |quorum, log, now, out| {
            quorum.on_appended(now, log, out)
        });
        self.flush_later(id);
    }

    /// Sends a crafted vote request to the member `voter`.
    pub(crate) fn send_vote_request(
        &mut self,
        voter: BrokerId,
        candidate: BrokerId,
        epoch: i32,
        pre_vote: bool,
    ) -> VoteResponse {
        let request = VoteRequest {
            cluster_id: None,
            candidate: ReplicaKey::without_directory(candidate),
            voter_directory: DirectoryId::ZERO,
            epoch: LeaderEpoch(epoch),
            log_end: LogPosition {
                epoch: LeaderEpoch(epoch),
                offset: Offset::MAX,
            },
            pre_vote,
        };
        self.call_member(voter, |quorum, log, now, out| {
            quorum.on_vote(now, &request, log, out)
        })
    }

    pub(crate) fn resign(&mut self, id: BrokerId) {
        self.call_member(id, |quorum, _, now, out| quorum.resign(now, out));
    }

    /// Takes a snapshot, advancing the member's log start offset to its high watermark.
    pub(crate) fn take_snapshot(&mut self, id: BrokerId) {
        let member = self.members.get_mut(&id).expect("a member");
        let Some(quorum) = &member.quorum else { return };
        let committed = quorum.high_watermark().map_or(0, index);
        if committed <= member.log.flushed {
            member.log.start = member.log.start.max(committed);
        }
    }

    pub(crate) fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        while let Some(Reverse((at, order))) = self.heap.peek().copied() {
            if at > end {
                break;
            }
            self.heap.pop();
            self.now = at;
            let event = self.events.remove(&order).expect("scheduled once");
            self.handle_event(event);
        }
        self.now = end;
    }

    /// Runs until `done` returns true. Panics after `limit`.
    pub(crate) fn run_until(
        &mut self,
        description: &str,
        limit: Duration,
        done: impl Fn(&Self) -> bool,
    ) {
        let end = self.now + limit;
        while !done(self) {
            assert!(
                self.now < end,
                "not within {limit:?}: {description}\n{}",
                self.describe()
            );
            self.run_for(Duration::from_millis(1));
        }
    }

    pub(crate) fn describe(&self) -> String {
        let line = |(id, member): (&BrokerId, &Member)| {
            let quorum = member.quorum.as_ref();
            format!(
                "{id}: {:?} epoch {:?} leader {:?} log {}..{} flushed {} hw {:?} {:?} {:?}\n",
                quorum.map(Quorum::state),
                quorum.map(Quorum::epoch),
                quorum.map(Quorum::leader),
                member.log.start,
                member.log.entries.len(),
                member.log.flushed,
                quorum.map(Quorum::high_watermark),
                member.membership,
                member
                    .log
                    .voter_sets
                    .last()
                    .map(|(at, set)| (at, Vec::from_iter(set.ids()))),
            )
        };
        self.members.iter().map(line).collect()
    }

    fn is_current_incarnation(&self, id: BrokerId, run: u64) -> bool {
        let member = &self.members[&id];
        member.incarnation == run && member.quorum.is_some()
    }

    fn handle_event(&mut self, event: Event) {
        match event {
            Event::Tick(id, run) if self.is_current_incarnation(id, run) => {
                self.call_member(id, |quorum, log, now, out| quorum.tick(now, log, out));
            }
            Event::Request(id, run, from, tag, request) => {
                self.serve_request(id, run, from, tag, request)
            }
            Event::Response(id, run, tag, response, payload)
                if self.is_current_incarnation(id, run) =>
            {
                self.members.get_mut(&id).expect("a member").payload = payload;
                self.call_member(id, |quorum, log, now, out| {
                    quorum.on_response(now, tag, &response, log, out);
                });
            }
            Event::Failed(id, run, tag, failure) if self.is_current_incarnation(id, run) => {
                self.call_member(id, |quorum, log, now, out| {
                    quorum.on_failure(now, tag, failure, log, out);
                });
            }
            Event::Flushed(id, run, end) if self.is_current_incarnation(id, run) => {
                let member = self.members.get_mut(&id).expect("a member");
                let end = end.min(member.log.entries.len());
                member.log.flushed = member.log.flushed.max(end);
                self.call_member(id, |quorum, log, now, out| quorum.on_flushed(now, log, out));
            }
            _ => {}
        }
    }

    /// Calls a member's state machine and performs the resulting actions.
    fn call_member<T>(
        &mut self,
        id: BrokerId,
        call: impl FnOnce(&mut Quorum, &Log, Instant, &mut Vec<Action>) -> T,
    ) -> T {
        let now = self.now;
        self.index_voter_sets(id);
        let member = self.members.get_mut(&id).expect("a member");
        let mut quorum = member.quorum.take().expect("it runs");
        let mut out = Vec::new();
        let result = call(&mut quorum, &member.log, now, &mut out);
        member.quorum = Some(quorum);
        self.perform_actions(id, out);
        self.serve_parked(id);
        let member = &self.members[&id];
        if let Some(quorum) = &member.quorum {
            let (run, deadline) = (member.incarnation, quorum.next_deadline());
            if deadline < Instant::NEVER {
                let after = deadline.since(self.now);
                self.schedule(after, Event::Tick(id, run));
            }
        }
        result
    }

    fn perform_actions(&mut self, id: BrokerId, actions: Vec<Action>) {
        let (mut appended, mut truncated) = (false, false);
        for action in actions {
            let member = self.members.get_mut(&id).expect("a member");
            match action {
                Action::PersistElection(election) => member.election = election,
                Action::PersistMembership(membership) => member.membership = membership,
                Action::Send { tag, to, request } => {
                    self.send(id, BrokerId(to.0.abs()), tag, request)
                }
                Action::AppendLeaderChange { epoch, .. } => {
                    let other = self.leaders.insert(epoch, id);
                    assert!(
                        other.is_none(),
                        "two leaders in epoch {epoch}: {other:?} and {id}"
                    );
                    let record = self.next_record;
                    self.next_record += 1;
                    if let [(Offset::NONE, initial)] = member.log.voter_sets.as_slice() {
                        self.voter_records.insert(record, initial.clone());
                    }
                    member.log.entries.push((epoch, record));
                    appended = true;
                }
                Action::AppendFetched => {
                    let payload = std::mem::take(&mut member.payload);
                    assert!(!payload.is_empty(), "there is something to append");
                    member.log.entries.extend(payload);
                    appended = true;
                }
                Action::Truncate(to) => {
                    let to = index(to);
                    assert!(
                        to >= member.log.start,
                        "truncated below the log start offset"
                    );
                    member.log.entries.truncate(to);
                    member.log.flushed = member.log.flushed.min(to);
                    // An in-flight flush must not cover the records that replace the truncated
                    // ones.
                    member.incarnation += 1;
                    let run = member.incarnation;
                    self.retag_events(id, run);
                    truncated = true;
                }
                Action::WriteSnapshotChunk {
                    snapshot,
                    position,
                    last,
                } => {
                    let end = index(snapshot.offset);
                    member.download = Some((snapshot, position));
                    if last {
                        assert!(
                            self.committed.len() >= end,
                            "a snapshot of what is committed"
                        );
                        member.log.entries = self.committed[..end].to_vec();
                        member.log.start = end;
                        member.log.flushed = end;
                        member.download = None;
                        truncated = true;
                    }
                }
                Action::HighWatermark(to) => {
                    member.log.committed = member.log.committed.max(index(to));
                    self.check_committed(id, index(to));
                    // A leader that has just committed its own removal has already resigned.
                    let state = self.members[&id].quorum.as_ref().map(Quorum::state);
                    if state == Some(State::Leader) || self.members[&id].established_epoch.is_some()
                    {
                        self.check_majority(id, index(to));
                    }
                }
                Action::LeaderChanged { .. } => {}
                Action::LeadershipEstablished(epoch) => {
                    member.established_epoch = Some(epoch);
                    let cluster_id = member.membership.cluster_id.clone();
                    self.cluster_ids.extend(cluster_id);
                    self.check_committed(id, self.committed.len());
                }
                Action::LeadershipLost(_) => member.established_epoch = None,
                Action::LeaderRejected(leader) => panic!("member {id} rejects leader {leader}"),
                Action::Fail(reason) => panic!("member {id} failed: {reason}\n{}", self.describe()),
            }
        }
        if truncated {
            self.call_member(id, |quorum, log, now, out| {
                quorum.on_truncated(now, log, out);
                if let Some((_, latest)) = log.voter_sets.last() {
                    assert!(
                        quorum.voters() == latest,
                        "a truncated voter set is in effect"
                    );
                }
            });
        }
        if appended {
            self.call_member(id, |quorum, log, now, out| {
                quorum.on_appended(now, log, out)
            });
            self.flush_later(id);
        }
    }

    /// Moves the member's pending events, except flushes, to its new incarnation.
    fn retag_events(&mut self, id: BrokerId, run: u64) {
        for event in self.events.values_mut() {
            match event {
                Event::Tick(to, old)
                | Event::Response(to, old, ..)
                | Event::Failed(to, old, ..)
                    if *to == id && *old + 1 == run =>
                {
                    *old = run;
                }
                Event::Request(_, old, from, ..) if *from == id && *old + 1 == run => *old = run,
                _ => {}
            }
        }
    }

    fn check_committed(&mut self, id: BrokerId, to: usize) {
        let log = &self.members[&id].log;
        assert!(
            log.entries.len() >= to,
            "{id} lacks committed records\n{}",
            self.describe()
        );
        let known = self.committed.len().min(to);
        assert_eq!(
            log.entries[..known],
            self.committed[..known],
            "{id} has diverging committed records"
        );
        let new_entries = log.entries[known..to].to_vec();
        self.committed.extend(new_entries);
    }

    fn flush_later(&mut self, id: BrokerId) {
        let after = Duration::from_micros(200 + self.random_below(4_000));
        let member = &self.members[&id];
        let (run, end) = (member.incarnation, member.log.entries.len());
        if member.log.flushed < end {
            self.schedule(after, Event::Flushed(id, run, end));
        }
    }

    fn latency(&mut self) -> Duration {
        let limit = u64::try_from(self.delay.as_micros()).expect("short");
        Duration::from_micros(50 + self.random_below(limit * 2))
    }

    fn send(&mut self, from: BrokerId, to: BrokerId, tag: RequestTag, request: Request) {
        let run = self.members[&from].incarnation;
        let after = self.latency();
        if self.broken_links.contains(&(from, to)) || self.chance(self.drop_per_mille) {
            self.schedule(
                Duration::from_millis(500),
                Event::Failed(from, run, tag, Failure::TimedOut),
            );
        } else if self.members[&to].quorum.is_none() {
            self.schedule(after, Event::Failed(from, run, tag, Failure::Refused));
        } else {
            self.schedule(after, Event::Request(to, run, from, tag, request));
        }
    }

    fn serve_request(
        &mut self,
        id: BrokerId,
        run: u64,
        from: BrokerId,
        tag: RequestTag,
        request: Request,
    ) {
        if self.members[&id].quorum.is_none() {
            let failure = Event::Failed(from, run, tag, Failure::Disconnected);
            return self.schedule(Duration::ZERO, failure);
        }
        match request {
            Request::Vote(request) => {
                let result = self.call_member(id, |quorum, log, now, out| {
                    quorum.on_vote(now, &request, log, out)
                });
                self.respond(id, from, run, tag, Response::Vote(result), Vec::new());
            }
            Request::BeginQuorumEpoch(request) => {
                let result = self.call_member(id, |quorum, log, now, out| {
                    quorum.on_begin_quorum_epoch(now, &request, log, out)
                });
                self.respond(id, from, run, tag, Response::Epoch(result), Vec::new());
            }
            Request::EndQuorumEpoch(request) => {
                let result = self.call_member(id, |quorum, log, now, out| {
                    quorum.on_end_quorum_epoch(now, &request, log, out)
                });
                self.respond(id, from, run, tag, Response::Epoch(result), Vec::new());
            }
            Request::Fetch(request) => {
                let deadline = self.now + FETCH_MAX_WAIT;
                let reported = self.members[&id]
                    .quorum
                    .as_ref()
                    .and_then(Quorum::high_watermark);
                self.call_member(id, |quorum, log, now, out| {
                    quorum.on_fetch(now, &request, log, out);
                });
                let member = self.members.get_mut(&id).expect("a member");
                member.parked.push(ParkedFetch {
                    deadline,
                    from,
                    sender_incarnation: run,
                    tag,
                    request,
                    initial_high_watermark: reported,
                });
                self.serve_parked(id);
                self.schedule(
                    FETCH_MAX_WAIT,
                    Event::Tick(id, self.members[&id].incarnation),
                );
            }
            Request::ClusterId => {
                let membership = &self.members[&id].membership;
                match membership
                    .cluster_id
                    .clone()
                    .filter(|_| membership.is_cluster_id_committed)
                {
                    Some(it) => {
                        self.respond(id, from, run, tag, Response::ClusterId(it), Vec::new())
                    }
                    None => {
                        self.schedule(self.delay, Event::Failed(from, run, tag, Failure::Rejected))
                    }
                }
            }
            Request::FetchSnapshot(request) => {
                let quorum = self.members[&id].quorum.as_ref().expect("it runs");
                let has_snapshot =
                    self.members[&id].log.latest_snapshot() == Some(request.snapshot);
                let error = (!has_snapshot).then_some(QuorumError::NoSnapshot);
                let chunk = SnapshotChunk {
                    epoch: quorum.epoch(),
                    leader: quorum.leader(),
                    error,
                    size: SNAPSHOT_BYTES,
                    position: request.position,
                    len: CHUNK_BYTES.min(SNAPSHOT_BYTES - request.position),
                };
                self.respond(id, from, run, tag, Response::Snapshot(chunk), Vec::new());
            }
        }
    }

    fn serve_parked(&mut self, id: BrokerId) {
        let now = self.now;
        let parked = std::mem::take(&mut self.members.get_mut(&id).expect("a member").parked);
        for fetch in parked {
            let member = self.members.get_mut(&id).expect("a member");
            let Some(quorum) = member.quorum.take() else {
                return;
            };
            let result = quorum.plan_fetch_response(&fetch.request, &member.log);
            let high_watermark = quorum.high_watermark();
            let mut response = FetchResponse {
                epoch: quorum.epoch(),
                leader: quorum.leader(),
                error: None,
                high_watermark,
                diverging: None,
                snapshot: None,
                has_records: false,
            };
            member.quorum = Some(quorum);
            let mut payload = Vec::new();
            match result {
                FetchPlan::Read { until } => {
                    let from = index(fetch.request.log_end.offset);
                    let until = index(until).clamp(from, from + RECORDS_PER_FETCH);
                    payload = member.log.entries[from..until].to_vec();
                    response.has_records = !payload.is_empty();
                }
                FetchPlan::Diverging(end) => response.diverging = Some(end),
                FetchPlan::Snapshot(snapshot) => response.snapshot = Some(snapshot),
                FetchPlan::Rejected(error) => response.error = Some(error),
            }
            let waits = matches!(result, FetchPlan::Read { .. })
                && payload.is_empty()
                && fetch.deadline > now
                && fetch.initial_high_watermark == high_watermark;
            if waits {
                member.parked.push(fetch);
            } else {
                let ParkedFetch {
                    from,
                    sender_incarnation: run,
                    tag,
                    ..
                } = fetch;
                self.respond(id, from, run, tag, Response::Fetch(response), payload);
            }
        }
    }

    fn respond(
        &mut self,
        id: BrokerId,
        to: BrokerId,
        run: u64,
        tag: RequestTag,
        response: Response,
        payload: Vec<Entry>,
    ) {
        let after = self.latency();
        if self.broken_links.contains(&(id, to)) || self.chance(self.drop_per_mille) {
            let failure = Event::Failed(to, run, tag, Failure::TimedOut);
            self.schedule(Duration::from_millis(500), failure);
        } else {
            self.schedule(after, Event::Response(to, run, tag, response, payload));
        }
    }
}

fn as_u64(number: usize) -> u64 {
    u64::try_from(number).expect("small")
}
