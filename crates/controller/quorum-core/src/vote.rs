//! Handles Vote, BeginQuorumEpoch and EndQuorumEpoch requests.

use types::{BrokerId, DirectoryId, Instant, LeaderEpoch, Offset};

use crate::quorum::{EPOCH_MAX, RANK_STAGGER, RequestKind, Role};
use crate::{
    Action, BeginQuorumEpochRequest, EndQuorumEpochRequest, LogPosition, LogView, Quorum,
    QuorumEpochResponse, QuorumError, ReplicaKey, Request, VoteRequest, VoteResponse,
};

fn is_valid_epoch(epoch: LeaderEpoch) -> bool {
    (LeaderEpoch(0)..=EPOCH_MAX).contains(&epoch)
}

impl Quorum {
    /// Handles a vote or pre-vote request. The actions must be performed before the response is
    /// sent.
    pub fn on_vote(
        &mut self,
        now: Instant,
        request: &VoteRequest,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) -> VoteResponse {
        if let Some(rejection) = self.vote_error(request) {
            self.announce_leader_to_candidate(request.candidate.id, out);
            return self.vote_response(false, Some(rejection));
        }
        if request.epoch > self.election.epoch {
            let start_at = self.next_election_time(now);
            self.become_unattached(now, request.epoch, start_at, out);
        }
        let is_up_to_date = request.log_end >= log.end();
        // Such a candidate would choose a new cluster ID, and this member would reject it.
        let is_unformatted = request.cluster_id.is_none() && request.log_end.offset == Offset::ZERO;
        let granted = is_up_to_date
            && !(is_unformatted && self.membership.is_cluster_id_committed)
            && self.has_right_to_vote_for(request.log_end, log)
            && if request.pre_vote {
                self.would_grant_pre_vote()
            } else {
                self.may_vote_for(request.candidate)
            };
        if !granted {
            self.announce_leader_to_candidate(request.candidate.id, out);
        } else if request.pre_vote {
            self.yield_to_candidate(now, request.candidate.id);
        } else {
            self.grant_vote(now, request.candidate, out);
        }
        self.vote_response(granted, None)
    }

    fn vote_error(&self, request: &VoteRequest) -> Option<QuorumError> {
        if self.is_other_cluster(request.cluster_id.as_ref()) {
            return Some(QuorumError::ClusterId);
        }
        // A candidate with a dynamic voter set may know of changes that this member lacks.
        let is_known = self.voters.contains(request.candidate) && self.is_voter();
        if !is_known && request.voter_directory == DirectoryId::ZERO {
            return Some(QuorumError::VoterSet);
        }
        if !self.is_own_directory(request.voter_directory) {
            return Some(QuorumError::VoterKey);
        }
        if request.candidate.id == self.settings.node || !is_valid_epoch(request.epoch) {
            return Some(QuorumError::Invalid);
        }
        (request.epoch < self.election.epoch).then_some(QuorumError::Fenced)
    }

    fn is_own_directory(&self, directory: DirectoryId) -> bool {
        let id = self.settings.node;
        self.settings.key().matches(ReplicaKey { id, directory })
    }

    fn vote_response(&self, granted: bool, rejection: Option<QuorumError>) -> VoteResponse {
        let (epoch, leader) = (self.election.epoch, self.election.leader);
        VoteResponse {
            epoch,
            leader,
            granted,
            error: rejection,
        }
    }

    /// Returns whether a request's cluster ID conflicts with this member's committed one.
    #[must_use]
    pub fn is_other_cluster(&self, cluster_id: Option<&String>) -> bool {
        match (cluster_id, &self.membership.cluster_id) {
            (Some(remote_id), Some(local_id)) => {
                self.membership.is_cluster_id_committed && remote_id != local_id
            }
            _ => false,
        }
    }

    /// Returns whether this member has the right to vote for the candidate. Without voting rights
    /// it only takes part in the bootstrap election, in which both logs are empty and the candidate
    /// needs every voter.
    fn has_right_to_vote_for(&self, candidate: LogPosition, log: &dyn LogView) -> bool {
        let is_bootstrap = candidate.offset == Offset::ZERO && log.end().offset == Offset::ZERO;
        self.membership.has_voting_rights || is_bootstrap && self.settings.may_bootstrap
    }

    /// Returns whether to grant a pre-vote. Leaders and followers of a live leader reject it
    /// (KIP-996).
    fn would_grant_pre_vote(&self) -> bool {
        match &self.role {
            Role::Leader(_) => false,
            // An observer keeps rediscovering a dead leader from the voters that still name it.
            Role::Follower(follower) if !self.may_campaign() => !follower.has_fetched,
            Role::Follower(follower) => !follower.is_leader_alive(),
            Role::Unattached { .. }
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Resigned { .. } => true,
        }
    }

    /// Allows one vote per epoch, and none once the epoch's leader is known.
    fn may_vote_for(&self, candidate: ReplicaKey) -> bool {
        self.election.leader.is_none()
            && self.election.voted.is_none_or(|it| it.matches(candidate))
            && !self.is_leader()
    }

    /// Postpones this member's own election after it has granted a pre-vote, to avoid a split vote.
    /// Of two prospective candidates, the one with the higher ID backs off.
    fn yield_to_candidate(&mut self, now: Instant, candidate: BrokerId) {
        let wait = self.settings.election_timeout / 2 + RANK_STAGGER * self.rank();
        let start_at = now + wait;
        match &mut self.role {
            Role::Unattached { election_at: at } | Role::Resigned { election_at: at } => {
                *at = start_at.max(*at);
            }
            Role::Follower(follower) => {
                if let Some(at) = &mut follower.election_at {
                    *at = start_at.max(*at);
                }
            }
            Role::Prospective(_) if candidate < self.settings.node => {
                self.election_not_before = start_at;
                self.end_pre_vote(now);
            }
            Role::Prospective(_) | Role::Candidate(_) | Role::Leader(_) => {}
        }
    }

    fn grant_vote(&mut self, now: Instant, candidate: ReplicaKey, out: &mut Vec<Action>) {
        assert!(!self.is_leader(), "a leader must not grant votes");
        if self.election.voted == Some(candidate) {
            return;
        }
        self.election.voted = Some(candidate);
        let start_at = self.next_election_time(now);
        self.change_role(Role::Unattached {
            election_at: start_at,
        });
        self.persist_election(out);
        self.gain_voting_rights(out);
    }

    /// Grants this member voting rights, once it is known to hold everything it ever acknowledged.
    pub(crate) fn gain_voting_rights(&mut self, out: &mut Vec<Action>) {
        if !self.membership.has_voting_rights {
            self.membership.has_voting_rights = true;
            self.persist_membership(out);
        }
    }

    /// If this member is the leader, sends BeginQuorumEpoch to a voter that has requested a vote
    /// and therefore does not know the leader.
    fn announce_leader_to_candidate(&mut self, candidate: BrokerId, out: &mut Vec<Action>) {
        if self.is_leader()
            && candidate != self.settings.node
            && self.voters.get(candidate).is_some()
        {
            self.send_begin_epoch(candidate, out);
        }
    }

    pub(crate) fn send_begin_epoch(&mut self, voter: BrokerId, out: &mut Vec<Action>) {
        let request = Request::BeginQuorumEpoch(BeginQuorumEpochRequest {
            cluster_id: self.membership.cluster_id.clone(),
            voter_directory: self.directory_of(voter),
            leader: self.settings.node,
            epoch: self.election.epoch,
        });
        self.send(voter, RequestKind::BeginEpoch, request, out);
    }

    /// Handles a new leader's BeginQuorumEpoch request.
    pub fn on_begin_quorum_epoch(
        &mut self,
        now: Instant,
        request: &BeginQuorumEpochRequest,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) -> QuorumEpochResponse {
        let rejection = self.begin_epoch_error(request);
        if rejection.is_none() {
            if let Some(cluster_id) = &request.cluster_id {
                self.adopt_cluster_id(cluster_id, out);
            }
            match &mut self.role {
                Role::Follower(follower)
                    if request.epoch == self.election.epoch
                        && follower.leader == request.leader =>
                {
                    follower.knows_cluster_id = true;
                    follower.mark_leader_alive(now);
                }
                _ => {
                    self.become_follower(now, request.epoch, request.leader, out);
                    if let Some(follower) = self.follower_mut() {
                        follower.knows_cluster_id = true;
                    }
                }
            }
            self.fetch_when_idle(now, log, out);
        }
        // A node whose disk was replaced follows the leader as an observer.
        let is_for_other_disk = !self.is_own_directory(request.voter_directory);
        self.epoch_response(rejection.or(is_for_other_disk.then_some(QuorumError::VoterKey)))
    }

    fn begin_epoch_error(&self, request: &BeginQuorumEpochRequest) -> Option<QuorumError> {
        if self.is_other_cluster(request.cluster_id.as_ref()) {
            return Some(QuorumError::ClusterId);
        }
        let is_known = self.voters.get(request.leader).is_some();
        if !is_known && request.voter_directory == DirectoryId::ZERO {
            return Some(QuorumError::VoterSet);
        }
        if request.epoch < self.election.epoch {
            return Some(QuorumError::Fenced);
        }
        let other = self
            .election
            .leader
            .is_some_and(|leader| leader != request.leader);
        let is_second_leader = request.epoch == self.election.epoch && (other || self.is_leader());
        let is_self = request.leader == self.settings.node;
        (is_second_leader || is_self || !is_valid_epoch(request.epoch))
            .then_some(QuorumError::Invalid)
    }

    /// Handles a resigning leader's EndQuorumEpoch request.
    pub fn on_end_quorum_epoch(
        &mut self,
        now: Instant,
        request: &EndQuorumEpochRequest,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) -> QuorumEpochResponse {
        if self.is_other_cluster(request.cluster_id.as_ref()) {
            return self.epoch_response(Some(QuorumError::ClusterId));
        }
        if self.voters.get(request.leader).is_none() && !self.is_dynamic() {
            return self.epoch_response(Some(QuorumError::VoterSet));
        }
        if request.epoch < self.election.epoch {
            return self.epoch_response(Some(QuorumError::Fenced));
        }
        let leads_epoch = self.is_leader() && request.epoch == self.election.epoch;
        if leads_epoch || !is_valid_epoch(request.epoch) {
            return self.epoch_response(Some(QuorumError::Invalid));
        }
        self.observe_epoch(now, request.epoch, Some(request.leader), out);
        let key = self.settings.key();
        let rank = request
            .preferred_successors
            .iter()
            .position(|voter| voter.matches(key));
        let rank = rank.unwrap_or(request.preferred_successors.len());
        let start_at = now + RANK_STAGGER * u32::try_from(rank).unwrap_or(u32::MAX);
        if let Role::Follower(follower) = &mut self.role {
            follower.election_at = Some(start_at);
            follower.retry_at = follower.retry_at.max(start_at);
            // A response that the leader sent before it resigned would cancel the election.
            self.in_flight.retain(|_, (_, kind)| !kind.is_replication());
        }
        self.tick(now, log, out);
        self.epoch_response(None)
    }

    pub(crate) fn epoch_response(&self, rejection: Option<QuorumError>) -> QuorumEpochResponse {
        QuorumEpochResponse {
            epoch: self.election.epoch,
            leader: self.election.leader,
            error: rejection,
        }
    }
}
