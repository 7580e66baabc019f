//! Role transitions outside of elections: resigning, entering a newer epoch and following a leader.

use types::{BrokerId, Instant, LeaderEpoch};

use crate::follower::Follower;
use crate::quorum::{EPOCH_MAX, Quorum, RequestKind, Role};
use crate::{Action, ElectionState, Request};

impl Quorum {
    /// Gives up leadership, for example before shutdown or after a failure that prevents leading.
    pub fn resign(&mut self, now: Instant, out: &mut Vec<Action>) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let preferred_successors = leader.voters_by_progress();
        let epoch = self.election.epoch;
        out.push(Action::LeadershipLost(epoch));
        self.election.leader = None;
        let stand_at = self.next_election_time(now);
        self.change_role(Role::Resigned {
            election_at: stand_at,
        });
        out.push(Action::LeaderChanged {
            epoch,
            leader: None,
        });
        for voter in self.other_voters() {
            let request = Request::EndQuorumEpoch(crate::EndQuorumEpochRequest {
                cluster_id: self.membership.cluster_id.clone(),
                leader: self.settings.node,
                epoch,
                preferred_successors: preferred_successors.clone(),
            });
            self.send(voter, RequestKind::EndEpoch, request, out);
        }
    }

    /// Applies an epoch and leader reported by another member. Returns whether the state changed.
    pub(crate) fn observe_epoch(
        &mut self,
        now: Instant,
        epoch: LeaderEpoch,
        leader: Option<BrokerId>,
        out: &mut Vec<Action>,
    ) -> bool {
        let leader = leader.filter(|&leader| leader != self.settings.node);
        if epoch < self.election.epoch || epoch > EPOCH_MAX {
            return false;
        }
        let newer = epoch > self.election.epoch;
        match leader {
            Some(leader) if newer || self.election.leader.is_none() && !self.is_leader() => {
                self.become_follower(now, epoch, leader, out);
                true
            }
            None if newer => {
                let stand_at = self.next_election_time(now);
                self.become_unattached(now, epoch, stand_at, out);
                true
            }
            _ => false,
        }
    }

    /// Enters a newer epoch whose leader is unknown.
    pub(crate) fn become_unattached(
        &mut self,
        now: Instant,
        epoch: LeaderEpoch,
        stand_at: Instant,
        out: &mut Vec<Action>,
    ) {
        assert!(
            epoch > self.election.epoch,
            "the new epoch must be higher than the current one"
        );
        self.lose_leadership(out);
        self.election = ElectionState {
            epoch,
            leader: None,
            voted: None,
        };
        self.change_role(Role::Unattached {
            election_at: stand_at,
        });
        self.discovery.retry_at = now;
        self.persist_election(out);
        out.push(Action::LeaderChanged {
            epoch,
            leader: None,
        });
    }

    pub(crate) fn become_follower(
        &mut self,
        now: Instant,
        epoch: LeaderEpoch,
        leader: BrokerId,
        out: &mut Vec<Action>,
    ) {
        assert!(
            epoch >= self.election.epoch,
            "cannot follow a leader of an older epoch"
        );
        assert_ne!(leader, self.settings.node, "a member cannot follow itself");
        self.lose_leadership(out);
        let known = self.election.epoch == epoch && self.election.leader == Some(leader);
        if !known {
            let voted = if self.election.epoch == epoch {
                self.election.voted
            } else {
                None
            };
            let newer = epoch > self.election.epoch;
            self.election = ElectionState {
                epoch,
                leader: Some(leader),
                voted,
            };
            if newer || voted.is_some_and(|it| it.id == self.settings.node) {
                self.persist_election(out);
            }
        }
        let knows_cluster_id = self.membership.is_cluster_id_committed;
        self.change_role(Role::Follower(Follower::new(leader, knows_cluster_id, now)));
        if !known {
            out.push(Action::LeaderChanged {
                epoch,
                leader: Some(leader),
            });
        }
    }

    fn lose_leadership(&mut self, out: &mut Vec<Action>) {
        if self.is_leader() {
            out.push(Action::LeadershipLost(self.election.epoch));
        }
    }

    /// Switches to a new role and discards the previous role's in-flight requests.
    pub(crate) fn change_role(&mut self, role: Role) {
        self.in_flight.clear();
        if matches!(role, Role::Follower(_) | Role::Leader(_)) {
            self.lost_elections = 0;
        }
        self.role = role;
    }
}
