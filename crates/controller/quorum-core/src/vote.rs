//! Handles Vote, BeginQuorumEpoch and EndQuorumEpoch requests.

use types::{BrokerId, Instant, LeaderEpoch, Offset};

use crate::quorum::{Asked, EPOCH_MAX, RANK_STAGGER, Role};
use crate::{
    Action, BeginQuorumEpochRequest, EndQuorumEpochRequest, EpochAnswer, EpochRefusal, LogFacts,
    LogPosition, Quorum, Request, VoteRequest, VoteResponse,
};

// RENAME is_credible is_valid_epoch
fn is_credible(epoch: LeaderEpoch) -> bool {
    (LeaderEpoch(0)..=EPOCH_MAX).contains(&epoch)
}

impl Quorum {
    /// Handles a vote or pre-vote request. The actions must be performed before the response is
    /// sent.
    pub fn on_vote(
        &mut self,
        now: Instant,
        request: &VoteRequest,
        log: &dyn LogFacts,
        out: &mut Vec<Action>,
    ) -> VoteResponse {
        if let Some(refusal) = self.vote_refusal(request) {
            self.greet_asker(request.candidate, out);
            return self.vote_response(false, Some(refusal));
        }
        if request.epoch > self.election.epoch {
            let stand_at = self.later(now);
            self.detach(now, request.epoch, stand_at, out);
        }
        let log_suffices = request.log_end >= log.end();
        let granted = log_suffices
            && self.has_voice_for(request.log_end, log)
            && if request.pre_vote {
                self.would_vote()
            } else {
                self.may_vote_for(request.candidate)
            };
        if !granted {
            self.greet_asker(request.candidate, out);
        } else if request.pre_vote {
            self.yield_to(now, request.candidate);
        } else {
            self.grant_vote(now, request.candidate, out);
        }
        self.vote_response(granted, None)
    }

    // RENAME vote_refusal vote_error
    fn vote_refusal(&self, request: &VoteRequest) -> Option<EpochRefusal> {
        if self.other_cluster(request.cluster_id.as_ref()) {
            return Some(EpochRefusal::ClusterId);
        }
        let voters = &self.settings.voters;
        if !voters.contains(&request.candidate) || !self.settings.is_voter() {
            return Some(EpochRefusal::VoterSet);
        }
        if request.candidate == self.settings.node || !is_credible(request.epoch) {
            return Some(EpochRefusal::Invalid);
        }
        (request.epoch < self.election.epoch).then_some(EpochRefusal::Fenced)
    }

    fn vote_response(&self, granted: bool, refusal: Option<EpochRefusal>) -> VoteResponse {
        let (epoch, leader) = (self.election.epoch, self.election.leader);
        VoteResponse {
            epoch,
            leader,
            granted,
            refusal,
        }
    }

    /// Returns whether a request's cluster ID conflicts with this member's committed one.
    // RENAME other_cluster is_other_cluster
    pub(crate) fn other_cluster(&self, cluster_id: Option<&String>) -> bool {
        match (cluster_id, &self.membership.cluster_id) {
            (Some(theirs), Some(own)) => self.membership.settled && theirs != own,
            _ => false,
        }
    }

    /// Returns whether this member has the right to vote for the candidate. Without voting rights
    /// it only takes part in the bootstrap election, in which both logs are empty and the candidate
    /// needs every voter.
    // RENAME has_voice_for has_right_to_vote_for
    fn has_voice_for(&self, candidate: LogPosition, log: &dyn LogFacts) -> bool {
        let founding = candidate.offset == Offset::ZERO && log.end().offset == Offset::ZERO;
        self.membership.full || founding && self.settings.may_found
    }

    /// Returns whether to grant a pre-vote. Leaders and followers of a live leader reject it
    /// (KIP-996).
    // RENAME would_vote would_grant_pre_vote
    fn would_vote(&self) -> bool {
        match &self.role {
            Role::Leader(_) => false,
            Role::Follower(follower) => !follower.believes(),
            Role::Unattached { .. }
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Resigned { .. } => true,
        }
    }

    /// Allows one vote per epoch, and none once the epoch's leader is known.
    fn may_vote_for(&self, candidate: BrokerId) -> bool {
        self.election.leader.is_none()
            && self.election.voted.is_none_or(|voted| voted == candidate)
            && !self.leads()
    }

    /// Postpones this member's own election after it has granted a pre-vote, to avoid a split vote.
    /// Of two prospective candidates, the one with the higher ID backs off.
    fn yield_to(&mut self, now: Instant, candidate: BrokerId) {
        let wait = self.settings.election_timeout / 2 + RANK_STAGGER * self.rank();
        let stand_at = now + wait;
        match &mut self.role {
            Role::Unattached { stand_at: at } | Role::Resigned { stand_at: at } => {
                *at = stand_at.max(*at);
            }
            Role::Follower(follower) => {
                if let Some(at) = &mut follower.stand_at {
                    *at = stand_at.max(*at);
                }
            }
            Role::Prospective(_) if candidate < self.settings.node => {
                self.stand_not_before = stand_at;
                self.end_pre_vote(now);
            }
            Role::Prospective(_) | Role::Candidate(_) | Role::Leader(_) => {}
        }
    }

    fn grant_vote(&mut self, now: Instant, candidate: BrokerId, out: &mut Vec<Action>) {
        assert!(!self.leads(), "a leader must not grant votes");
        if self.election.voted == Some(candidate) {
            return;
        }
        self.election.voted = Some(candidate);
        let stand_at = self.later(now);
        self.change_role(Role::Unattached { stand_at });
        self.persist_election(out);
        self.gain_voice(out);
    }

    /// Grants this member voting rights, once it is known to hold everything it ever acknowledged.
    // RENAME gain_voice gain_voting_rights
    pub(crate) fn gain_voice(&mut self, out: &mut Vec<Action>) {
        if !self.membership.full {
            self.membership.full = true;
            self.persist_membership(out);
        }
    }

    /// If this member is the leader, announces that to a voter that has requested a vote and so is
    /// evidently unaware of it.
    // RENAME greet_asker announce_leader_to_candidate
    // RENAME asker candidate
    fn greet_asker(&mut self, asker: BrokerId, out: &mut Vec<Action>) {
        if self.leads() && asker != self.settings.node && self.settings.voters.contains(&asker) {
            self.greet(asker, out);
        }
    }

    // RENAME greet send_begin_epoch
    pub(crate) fn greet(&mut self, voter: BrokerId, out: &mut Vec<Action>) {
        let request = Request::BeginQuorumEpoch(BeginQuorumEpochRequest {
            cluster_id: self.membership.cluster_id.clone(),
            leader: self.settings.node,
            epoch: self.election.epoch,
        });
        self.send(voter, Asked::BeginEpoch, request, out);
    }

    /// Handles a new leader's BeginQuorumEpoch request.
    pub fn on_begin_quorum_epoch(
        &mut self,
        now: Instant,
        request: &BeginQuorumEpochRequest,
        log: &dyn LogFacts,
        out: &mut Vec<Action>,
    ) -> EpochAnswer {
        let refusal = self.begin_refusal(request);
        if refusal.is_none() {
            if !self.membership.settled && request.cluster_id.is_some() {
                let adopted = self.membership.cluster_id != request.cluster_id;
                self.membership.cluster_id.clone_from(&request.cluster_id);
                if adopted {
                    self.persist_membership(out);
                }
            }
            match &mut self.role {
                Role::Follower(follower)
                    if request.epoch == self.election.epoch
                        && follower.leader == request.leader =>
                {
                    follower.greeted = true;
                    follower.restore_belief(now);
                }
                _ => {
                    self.follow(now, request.epoch, request.leader, out);
                    if let Some(follower) = self.follower_mut() {
                        follower.greeted = true;
                    }
                }
            }
            self.fetch_when_idle(now, log, out);
        }
        self.epoch_answer(refusal)
    }

    // RENAME begin_refusal begin_epoch_error
    fn begin_refusal(&self, request: &BeginQuorumEpochRequest) -> Option<EpochRefusal> {
        if self.other_cluster(request.cluster_id.as_ref()) {
            return Some(EpochRefusal::ClusterId);
        }
        if !self.settings.voters.contains(&request.leader) {
            return Some(EpochRefusal::VoterSet);
        }
        if request.epoch < self.election.epoch {
            return Some(EpochRefusal::Fenced);
        }
        let other = self
            .election
            .leader
            .is_some_and(|leader| leader != request.leader);
        let second = request.epoch == self.election.epoch && (other || self.leads());
        let itself = request.leader == self.settings.node;
        (second || itself || !is_credible(request.epoch)).then_some(EpochRefusal::Invalid)
    }

    /// Handles a resigning leader's EndQuorumEpoch request.
    pub fn on_end_quorum_epoch(
        &mut self,
        now: Instant,
        request: &EndQuorumEpochRequest,
        log: &dyn LogFacts,
        out: &mut Vec<Action>,
    ) -> EpochAnswer {
        if self.other_cluster(request.cluster_id.as_ref()) {
            return self.epoch_answer(Some(EpochRefusal::ClusterId));
        }
        if !self.settings.voters.contains(&request.leader) {
            return self.epoch_answer(Some(EpochRefusal::VoterSet));
        }
        if request.epoch < self.election.epoch {
            return self.epoch_answer(Some(EpochRefusal::Fenced));
        }
        let own = self.leads() && request.epoch == self.election.epoch;
        if own || !is_credible(request.epoch) {
            return self.epoch_answer(Some(EpochRefusal::Invalid));
        }
        self.observe_epoch(now, request.epoch, Some(request.leader), out);
        let node = self.settings.node;
        let place = request
            .preferred_successors
            .iter()
            .position(|&voter| voter == node);
        let place = place.unwrap_or(request.preferred_successors.len());
        let stand_at = now + RANK_STAGGER * u32::try_from(place).unwrap_or(u32::MAX);
        if let Role::Follower(follower) = &mut self.role {
            follower.stand_at = Some(stand_at);
            follower.retry_at = follower.retry_at.max(stand_at);
        }
        self.tick(now, log, out);
        self.epoch_answer(None)
    }

    // RENAME epoch_answer epoch_response
    pub(crate) fn epoch_answer(&self, refusal: Option<EpochRefusal>) -> EpochAnswer {
        EpochAnswer {
            epoch: self.election.epoch,
            leader: self.election.leader,
            refusal,
        }
    }
}
