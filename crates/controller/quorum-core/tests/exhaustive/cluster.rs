//! The state of the model, and the driver that performs the members' actions.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use quorum_core::{
    Action, Failure, FetchPlan, FetchRequest, FetchResponse, LogView, Quorum, ReplicaKey, Request,
    RequestTag, Response, State, VoterSet,
};
use types::{BrokerId, DirectoryId, Instant, LeaderEpoch, Offset};

use super::Budget;
use super::member::{Call, Log, Member, Message, Record};
use crate::simulation::index;

/// The time between two inputs, which exceeds every timeout.
pub(super) const STEP: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug)]
pub(super) struct Cluster {
    /// The member with ID n is at index n - 1.
    pub(super) members: Vec<Arc<Member>>,
    pub(super) budget: Budget,
    /// The committed records, as first reported by any member.
    pub(super) committed: Arc<Vec<Record>>,
    leaders: BTreeMap<LeaderEpoch, ReplicaKey>,
    pub(super) violation: Option<&'static str>,
    grants_pre_votes: bool,
    now: Instant,
}

impl Hash for Cluster {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.identity().hash(state);
    }
}

impl PartialEq for Cluster {
    fn eq(&self, other: &Self) -> bool {
        self.identity() == other.identity()
    }
}

fn key(member: usize, disk: u8) -> ReplicaKey {
    let id = u8::try_from(member + 1).expect("small");
    let directory = DirectoryId::from_u128(1_024 + u128::from(disk * 16 + id));
    ReplicaKey {
        id: BrokerId(id.into()),
        directory,
    }
}

impl Cluster {
    /// Creates a dynamic quorum whose members have all caught up with the first one.
    pub(super) fn new(members: usize, voters: usize, budget: Budget) -> Self {
        let (now, set) = (
            Instant(0),
            VoterSet::from_iter((0..voters).map(|it| key(it, 0))),
        );
        let member = |it| Member::new(key(it, 0), (it < voters).then(|| set.clone()), now);
        let mut cluster = Self {
            members: (0..members).map(member).map(Arc::new).collect(),
            budget,
            committed: Arc::default(),
            leaders: BTreeMap::new(),
            violation: None,
            grants_pre_votes: false,
            now,
        };
        cluster.time_out(0);
        for member in (0..members).cycle().take(members * 20) {
            cluster.complete_step();
            if !cluster.members[member].calls.is_empty() {
                cluster.exchange(member, 0);
            }
        }
        cluster.complete_step();
        assert!(
            cluster
                .members
                .iter()
                .all(|it| it.quorum.high_watermark() == Some(Offset(1)))
        );
        cluster
    }

    /// Returns everything that distinguishes two states.
    fn identity(&self) -> impl Hash + PartialEq {
        let members = Vec::from_iter(self.members.iter().map(|it| it.fingerprint));
        (
            members,
            self.budget,
            &self.committed,
            &self.leaders,
            self.violation,
        )
    }

    fn member_mut(&mut self, member: usize) -> &mut Member {
        Arc::make_mut(&mut self.members[member])
    }

    fn require(&mut self, holds: bool, violation: &'static str) {
        self.violation = self.violation.or((!holds).then_some(violation));
    }

    /// Ends the backoffs of the members that a step has changed, and checks their histories.
    pub(super) fn complete_step(&mut self) {
        for member in 0..self.members.len() {
            if Arc::strong_count(&self.members[member]) > 1 {
                continue;
            }
            self.call(member, |quorum, now, log, out| {
                quorum.on_flushed(now, log, out)
            });
            self.member_mut(member).update_fingerprint();
            let is_genuine = |it: &usize| !self.members[*it].is_foreign;
            let mut others = (0..self.members.len()).filter(is_genuine);
            let conflicts = is_genuine(&member) && others.any(|it| self.conflict(member, it));
            self.require(!conflicts, "the histories of one quorum conflict");
        }
    }

    fn conflict(&self, one: usize, other: usize) -> bool {
        let [one, other] = [one, other].map(|it| &self.members[it].log.history);
        one.find_conflict(other).is_some()
    }

    /// Makes a leader resign, a voter start an election, or an observer forget its leader.
    pub(super) fn time_out(&mut self, member: usize) {
        self.grants_pre_votes = true;
        self.call(member, |quorum, now, log, out| quorum.tick(now, log, out));
        if self.members[member].quorum.state() == State::Follower {
            self.call(member, |quorum, now, log, out| quorum.tick(now, log, out));
        }
        self.grants_pre_votes = false;
    }

    pub(super) fn restart(&mut self, member: usize) {
        let now = self.now;
        self.member_mut(member).restart(now);
    }

    pub(super) fn replace_disk(&mut self, member: usize) {
        let key = key(member, 1 + self.budget.new_disks);
        self.members[member] = Arc::new(Member::new(key, None, self.now));
    }

    /// Gives a member a disk on which it has elected itself `starts` times.
    pub(super) fn format_standalone(&mut self, member: usize, starts: u8) {
        let key = key(member, 8 + self.budget.standalone_disks);
        *self.member_mut(member) = Member {
            is_foreign: true,
            ..Member::new(key, Some(VoterSet::from_iter([key])), self.now)
        };
        for _ in 0..starts {
            self.restart(member);
            self.time_out(member);
        }
    }

    /// Appends a record on a leader.
    pub(super) fn append(&mut self, member: usize, voters: Option<VoterSet>) {
        let leader = self.member_mut(member);
        let (epoch, author) = (leader.quorum.epoch(), leader.key());
        leader.log.append(Record {
            epoch,
            author,
            voters,
        });
        self.call(member, |quorum, now, log, out| {
            quorum.on_appended(now, log, out)
        });
    }

    /// Delivers the request of a call, unless that has happened, and then its response.
    pub(super) fn exchange(&mut self, member: usize, call: usize) {
        self.deliver_request(member, call);
        let Call { tag, message, .. } = self.member_mut(member).calls.remove(call);
        let Message::Response(response, record) = message else {
            return self.fail(member, tag, Failure::Rejected);
        };
        self.call_with(member, record, |quorum, now, log, out| {
            quorum.on_response(now, tag, &response, log, out);
        });
    }

    /// Replaces the request of a call with its response, unless the two histories conflict.
    pub(super) fn deliver_request(&mut self, member: usize, call: usize) {
        let Call { to, message, .. } = self.members[member].calls[call].clone();
        let to = to.0.unsigned_abs() as usize - 1;
        let (Message::Request(request), false) = (message, self.conflict(member, to)) else {
            return;
        };
        let response = self.call(to, |quorum, now, log, out| {
            let response = match &request {
                Request::Vote(it) => Response::Vote(quorum.on_vote(now, it, log, out)),
                Request::BeginQuorumEpoch(it) => {
                    Response::Epoch(quorum.on_begin_quorum_epoch(now, it, log, out))
                }
                Request::EndQuorumEpoch(it) => {
                    Response::Epoch(quorum.on_end_quorum_epoch(now, it, log, out))
                }
                Request::Fetch(it) => return serve_fetch(quorum, now, it, log, out),
                Request::FetchSnapshot(_) | Request::ClusterId => unreachable!("{request:?}"),
            };
            Message::Response(response, None)
        });
        self.member_mut(member).calls[call].message = response;
    }

    fn fail(&mut self, member: usize, tag: RequestTag, failure: Failure) {
        self.call(member, |quorum, now, log, out| {
            quorum.on_failure(now, tag, failure, log, out)
        });
    }

    fn call<T>(
        &mut self,
        member: usize,
        input: impl FnOnce(&mut Quorum, Instant, &Log, &mut Vec<Action>) -> T,
    ) -> T {
        self.call_with(member, None, input)
    }

    /// Passes an input to a member and performs its actions. `fetched` is the record of a response.
    fn call_with<T>(
        &mut self,
        member: usize,
        mut fetched: Option<Record>,
        input: impl FnOnce(&mut Quorum, Instant, &Log, &mut Vec<Action>) -> T,
    ) -> T {
        self.now = self.now + STEP;
        let (now, mut actions) = (self.now, Vec::new());
        let Member {
            quorum, log, calls, ..
        } = self.member_mut(member);
        let result = input(quorum, now, log, &mut actions);
        calls.retain(|it| quorum.request_destination(it.tag).is_some());
        for action in actions {
            self.perform(member, action, &mut fetched);
        }
        result
    }

    fn perform(&mut self, member: usize, action: Action, fetched: &mut Option<Record>) {
        let local = self.member_mut(member);
        let (key, is_foreign) = (local.key(), local.is_foreign);
        match action {
            Action::PersistElection(election) => local.stored_election = election,
            Action::PersistMembership(membership) => local.stored_membership = membership,
            Action::Send { tag, to, request } => self.send(member, tag, to, request),
            Action::AppendLeaderChange { epoch, .. } => {
                let voters = (local.log.records.is_empty()).then(|| local.quorum.voters().clone());
                let is_first = is_foreign || self.leaders.insert(epoch, key).is_none();
                self.require(is_first, "an epoch has two leaders");
                self.append(member, voters);
            }
            Action::AppendFetched => {
                local.log.append(fetched.take().expect("a record"));
                self.call(member, |quorum, now, log, out| {
                    quorum.on_appended(now, log, out)
                });
            }
            Action::Truncate(to) => {
                let keeps_committed = to >= local.log.committed().offset;
                local.log.truncate(to);
                self.require(keeps_committed, "committed records are truncated");
                self.call(member, |quorum, now, log, out| {
                    quorum.on_truncated(now, log, out)
                });
            }
            Action::HighWatermark(to) => {
                local.log.history.commit(to);
                let records = local.log.records[..index(to)].to_vec();
                if !is_foreign && !self.committed.starts_with(&records) {
                    self.require(
                        records.starts_with(&self.committed),
                        "committed records change",
                    );
                    self.committed = Arc::new(records);
                }
            }
            Action::LeaderRejected(_) | Action::Fail(_) | Action::WriteSnapshotChunk { .. } => {
                self.require(false, "a member cannot follow its leader");
            }
            Action::LeaderChanged { .. }
            | Action::LeadershipEstablished(_)
            | Action::LeadershipLost(_) => {}
        }
    }

    fn send(&mut self, member: usize, tag: RequestTag, to: BrokerId, request: Request) {
        let local = self.member_mut(member);
        match request {
            _ if local.quorum.request_destination(tag).is_none() => {}
            // Only a timeout starts an election, so that the budget bounds the epochs.
            Request::Vote(it) if it.pre_vote => {
                if self.grants_pre_votes {
                    self.fail(member, tag, Failure::Unsupported);
                }
            }
            Request::BeginQuorumEpoch(_) if local.calls.iter().any(|it| it.to == to) => {
                self.fail(member, tag, Failure::TimedOut);
            }
            _ => local.calls.push(Call {
                to,
                tag,
                message: Message::Request(request),
            }),
        }
    }
}

/// Responds to a fetch at once, with at most one record.
fn serve_fetch(
    quorum: &mut Quorum,
    now: Instant,
    request: &FetchRequest,
    log: &Log,
    out: &mut Vec<Action>,
) -> Message {
    let (mut error, mut diverging, mut record) = (None, None, None);
    match quorum.on_fetch(now, request, log, out) {
        FetchPlan::Read { until } => {
            record = log.records[..index(until)].get(index(request.log_end.offset));
        }
        FetchPlan::Diverging(end) => diverging = Some(end),
        FetchPlan::Rejected(it) => error = Some(it),
        FetchPlan::Snapshot(_) => unreachable!("the log has no snapshot"),
    }
    let response = FetchResponse {
        epoch: quorum.epoch(),
        leader: quorum.leader(),
        error,
        high_watermark: quorum.high_watermark(),
        diverging,
        snapshot: None,
        has_records: record.is_some(),
    };
    Message::Response(Response::Fetch(response), record.cloned())
}
