//! The candidate's side of an election.
//!
//! A voter first runs a pre-vote (KIP-996), which does not change the epoch and so cannot disrupt a
//! healthy leader. With a majority of pre-votes it bumps the epoch and requests real votes. A
//! candidate with an empty log needs every voter, because any absent one might hold records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{BrokerId, Instant, Offset};

use crate::follower::Follower;
use crate::leader::Leader;
use crate::quorum::{RANK_STAGGER, RequestKind, Role};
use crate::timeouts::{PRE_VOTE_DOUBLINGS_MAX, VOTE_DOUBLINGS_MAX};
use crate::{
    Action, ElectionState, Failure, LogPosition, LogView, Quorum, Request, VoteRequest,
    VoteResponse,
};

/// Maximum number of times that the backoff after lost elections doubles.
const BACKOFF_DOUBLINGS_MAX: u32 = 10;
/// How long a member leaves the leadership to a voter that has committed more than it has.
const NEWER_LOG_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a member with a majority of pre-votes awaits the other voters.
const SLOW_VOTER_TIMEOUT: Duration = Duration::from_secs(2);

/// One round of pre-votes or votes.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Election {
    granted: BTreeSet<BrokerId>,
    rejected: BTreeSet<BrokerId>,
    /// Voters whose request failed, with the time of the next attempt.
    retry_at: BTreeMap<BrokerId, Instant>,
    /// Time at which the round times out.
    pub(crate) deadline: Instant,
    /// Whether a request of this round has timed out.
    has_timed_out: bool,
    /// The follower state from before the pre-vote. The member keeps fetching during a pre-vote,
    /// and becomes a follower again if the leader responds.
    pub(crate) follower: Option<Follower>,
}

impl Election {
    pub(crate) fn next_deadline(&self) -> Instant {
        self.retry_at
            .values()
            .copied()
            .fold(self.deadline, Instant::min)
    }
}

impl Quorum {
    /// Reports the end of another voter's committed records. A member that lacks them can get a
    /// majority only if several voters were restored from older backups. It then leaves the
    /// leadership to the newer log, because leading would start a second quorum.
    pub fn on_commit_reported(&mut self, committed: LogPosition) {
        self.reported_commit = self.reported_commit.max(committed);
    }

    /// Starts a pre-vote, or postpones it if this member may not run for election yet.
    pub(crate) fn start_pre_vote(
        &mut self,
        now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if !self.may_campaign() {
            return self.forget_leader(now, out);
        }
        let wait_until = if now < self.election_not_before {
            Some(self.election_not_before)
        } else if !log.is_durable() {
            Some(self.next_election_time(now))
        } else if !self.membership.has_voting_rights
            && (log.end().offset > Offset::ZERO || !self.settings.may_bootstrap)
        {
            // The member may have lost its log directory and is catching up, so it cannot vote for
            // itself. The leader does not contact it if it is no longer a voter.
            if self.follower().is_none() {
                self.discover_leader(now, log, out);
            }
            Some(self.next_election_time(now))
        } else {
            None
        };
        if let Some(at) = wait_until {
            match &mut self.role {
                Role::Unattached {
                    election_at: start_at,
                }
                | Role::Resigned {
                    election_at: start_at,
                } => *start_at = at,
                Role::Follower(follower) => follower.election_at = Some(at),
                Role::Prospective(_) | Role::Candidate(_) | Role::Leader(_) => {}
            }
            return;
        }
        let follower = self.follower().cloned();
        let mut election = self.new_round(now);
        election.follower = follower;
        // Keep in-flight fetches.
        self.in_flight.retain(|_, (_, kind)| kind.is_replication());
        self.role = Role::Prospective(election);
        self.request_votes(log, out);
        self.count_votes(now, log, out);
    }

    fn new_round(&mut self, now: Instant) -> Election {
        let timeout = self.election_timeout(now);
        Election {
            granted: BTreeSet::from_iter(self.is_voter().then_some(self.settings.node)),
            rejected: BTreeSet::new(),
            retry_at: BTreeMap::new(),
            deadline: now + timeout + self.random.duration_below(timeout / 2),
            has_timed_out: false,
            follower: None,
        }
    }

    fn request_votes(&mut self, log: &dyn LogView, out: &mut Vec<Action>) {
        for voter in self.other_voters() {
            self.request_vote(voter, log, out);
        }
    }

    fn request_vote(&mut self, voter: BrokerId, log: &dyn LogView, out: &mut Vec<Action>) {
        let request = Request::Vote(VoteRequest {
            cluster_id: self
                .membership
                .cluster_id
                .clone()
                .filter(|_| self.membership.is_cluster_id_committed),
            candidate: self.settings.key(),
            voter_directory: self.directory_of(voter),
            epoch: self.election.epoch,
            log_end: log.end(),
            pre_vote: matches!(self.role, Role::Prospective(_)),
        });
        self.send(voter, RequestKind::Vote, request, out);
    }

    pub(crate) fn tick_election(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        let (Role::Prospective(election) | Role::Candidate(election)) = &mut self.role else {
            return;
        };
        if election.deadline <= now {
            // The round timed out without a leader. Start over with a pre-vote.
            let has_timed_out = election.has_timed_out;
            if matches!(self.role, Role::Candidate(_)) {
                self.lost_elections += 1;
                self.backoff.grow(now, VOTE_DOUBLINGS_MAX);
            } else if has_timed_out {
                self.backoff.grow(now, PRE_VOTE_DOUBLINGS_MAX);
            }
            self.start_pre_vote(now, log, out);
            // The voters that this member knows may all have been replaced.
            if !self.settings.bootstrap_servers.is_empty() && !self.is_leader() {
                self.discover_leader(now, log, out);
            }
            return;
        }
        let is_due = |(voter, at): (&BrokerId, &Instant)| (*at <= now).then_some(*voter);
        let due: Vec<_> = election.retry_at.iter().filter_map(is_due).collect();
        election.retry_at.retain(|_, at| *at > now);
        for voter in due {
            self.request_vote(voter, log, out);
        }
    }

    pub(crate) fn on_vote_failed(
        &mut self,
        now: Instant,
        voter: BrokerId,
        failure: Failure,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if let Role::Prospective(election) | Role::Candidate(election) = &mut self.role {
            election.has_timed_out |= failure == Failure::TimedOut;
            election
                .retry_at
                .insert(voter, now + self.settings.retry_backoff);
            self.count_votes(now, log, out);
        }
    }

    /// Handles a voter of an older release that does not support pre-votes. It counts as granting,
    /// which is safe because pre-votes only avoid needless elections.
    pub(crate) fn on_pre_vote_unsupported(
        &mut self,
        now: Instant,
        voter: BrokerId,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        match &mut self.role {
            Role::Prospective(election) => {
                election.granted.insert(voter);
                self.count_votes(now, log, out);
            }
            _ => self.on_vote_failed(now, voter, Failure::Unsupported, log, out),
        }
    }

    pub(crate) fn on_vote_response(
        &mut self,
        now: Instant,
        from: BrokerId,
        response: &VoteResponse,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if self.observe_epoch(now, response.epoch, response.leader, out) {
            return;
        }
        let (Role::Prospective(election) | Role::Candidate(election)) = &mut self.role else {
            return;
        };
        if response.granted {
            election.granted.insert(from);
        } else {
            election.rejected.insert(from);
        }
        self.count_votes(now, log, out);
    }

    fn count_votes(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        // An empty log means that the quorum is being bootstrapped. That requires all voters,
        // because an absent one might hold records of an earlier quorum.
        let is_bootstrap = log.end().offset == Offset::ZERO;
        let voters = self.voters.len();
        let needed = if is_bootstrap {
            voters
        } else {
            self.voters.majority()
        };
        if matches!(&self.role, Role::Prospective(it) if it.granted.len() >= needed) {
            self.first_majority_at.get_or_insert(now);
        }
        let waited = now.since(self.first_majority_at.unwrap_or(now));
        let may_lead = log.end() >= self.reported_commit || waited >= NEWER_LOG_TIMEOUT;
        match &self.role {
            Role::Prospective(election)
                if may_lead
                    && election.granted.len() >= needed
                    && !self.awaits_slow_voter(waited, election) =>
            {
                self.become_candidate(now, log, out);
            }
            Role::Prospective(election) if voters - election.rejected.len() < needed => {
                self.election_not_before = now
                    + self.settings.retry_backoff
                    + self.random.duration_below(self.settings.retry_backoff / 2);
                self.end_pre_vote(now);
            }
            Role::Candidate(election) if may_lead && election.granted.len() >= needed => {
                let granting = election.granted.iter().copied().collect();
                self.become_leader(now, granting, log, out);
            }
            Role::Candidate(election) if voters - election.rejected.len() < needed => {
                self.lost_elections += 1;
                let start_at = now + self.backoff_after_loss();
                self.change_role(Role::Unattached {
                    election_at: start_at,
                });
            }
            _ => {}
        }
    }

    /// Returns whether a voter that may have a newer backup has neither granted its vote nor
    /// failed. Only a member that has had no leader since its start can have been restored.
    fn awaits_slow_voter(&self, waited: Duration, election: &Election) -> bool {
        let finished = election.granted.len() + election.retry_at.len();
        finished < self.voters.len() && self.high_watermark.is_none() && waited < SLOW_VOTER_TIMEOUT
    }

    /// Returns a random backoff after a lost election. Its range doubles with each consecutive
    /// loss, so that competing candidates stop splitting the vote.
    fn backoff_after_loss(&mut self) -> Duration {
        let doublings = self
            .lost_elections
            .saturating_sub(1)
            .min(BACKOFF_DOUBLINGS_MAX);
        let span = self.settings.election_timeout / 2 * 2_u32.pow(doublings);
        let longest = self.settings.election_backoff_max;
        let pause = RANK_STAGGER * self.rank() + self.random.duration_below(span.min(longest));
        pause.min(longest)
    }

    /// Abandons a pre-vote and returns to the previous role.
    pub(crate) fn end_pre_vote(&mut self, now: Instant) {
        let Role::Prospective(election) = &mut self.role else {
            return;
        };
        let follower = election.follower.take();
        self.in_flight.retain(|_, (_, kind)| kind.is_replication());
        let start_at = self.election_not_before.max(now);
        self.role = match follower {
            // Keep treating the leader as dead, so that other members' pre-votes are granted.
            Some(mut follower) => {
                follower.election_at = Some(start_at);
                Role::Follower(follower)
            }
            None => {
                let spread = self
                    .random
                    .duration_below(self.settings.election_timeout / 4);
                Role::Unattached {
                    election_at: start_at + spread,
                }
            }
        };
    }

    fn become_candidate(&mut self, now: Instant, log: &dyn LogView, out: &mut Vec<Action>) {
        if self.election.epoch.0 == i32::MAX {
            return out.push(Action::Fail(format!(
                "the stored epoch {} is the highest possible one, so the quorum-state file or the \
                 metadata log is corrupt. Restore the metadata log directory, or move it away to \
                 copy it from the other controllers",
                self.election.epoch
            )));
        }
        let epoch = self.election.epoch.next();
        self.election = ElectionState {
            epoch,
            leader: None,
            voted: Some(self.settings.key()),
        };
        let election = self.new_round(now);
        self.change_role(Role::Candidate(election));
        self.persist_election(out);
        self.gain_voting_rights(out);
        out.push(Action::LeaderChanged {
            epoch,
            leader: None,
        });
        self.request_votes(log, out);
        self.count_votes(now, log, out);
    }

    fn become_leader(
        &mut self,
        now: Instant,
        granting: Vec<BrokerId>,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        let epoch = self.election.epoch;
        assert_eq!(
            self.election.voted,
            Some(self.settings.key()),
            "a leader must have voted for itself"
        );
        assert!(
            log.end().epoch < epoch,
            "the log already has records of the new leader's epoch"
        );
        self.election.leader = Some(self.settings.node);
        let mut leader = Leader::new(&self.settings, log.end().offset, now);
        leader.set_voters(self.settings.node, &self.voters, now);
        self.change_role(Role::Leader(leader));
        if self.membership.cluster_id.is_none() {
            self.membership.cluster_id = Some(self.settings.proposed_cluster_id.clone());
            self.persist_membership(out);
        }
        let voters = self.voters.ids().collect();
        out.push(Action::LeaderChanged {
            epoch,
            leader: self.election.leader,
        });
        out.push(Action::AppendLeaderChange {
            epoch,
            voters,
            granting,
        });
        for voter in self.other_voters() {
            self.send_begin_epoch(voter, out);
        }
        self.persist_election(out);
    }
}
