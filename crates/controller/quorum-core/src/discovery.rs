//! Finds the leader and the cluster ID for a member that no leader contacts.

use types::{BrokerId, Instant};

use crate::quorum::{RequestKind, Role};
use crate::{Action, FetchRequest, LogView, Quorum, Request};

/// The position in a round-robin search for the leader.
#[derive(Clone, Copy, Hash, Debug)]
pub(crate) struct Discovery {
    /// Index of the node to query next, modulo their number.
    pub(crate) next_target: usize,
    pub(crate) retry_at: Instant,
}

impl Quorum {
    /// Returns when an observer without a leader queries the next node.
    pub(crate) fn discovery_deadline(&self) -> Instant {
        match self.in_flight_destination(RequestKind::Discovery) {
            Some(_) => Instant::NEVER,
            None => self.discovery.retry_at,
        }
    }

    /// Asks the next voter or bootstrap server for the leader, unless a query is in flight.
    pub(crate) fn discover_leader(
        &mut self,
        now: Instant,
        log: &dyn LogView,
        out: &mut Vec<Action>,
    ) {
        if self.discovery_deadline() > now {
            return;
        }
        let mut targets = self.other_voters();
        targets.extend(&self.settings.bootstrap_servers);
        let Some(index) = self.discovery.next_target.checked_rem(targets.len()) else {
            self.discovery.retry_at = Instant::NEVER;
            return;
        };
        self.discovery = Discovery {
            next_target: index + 1,
            retry_at: now + self.settings.retry_backoff,
        };
        // The log may not be flushed, so the query must not count as this replica's progress.
        let request = Request::Fetch(FetchRequest {
            replica: None,
            ..self.fetch_request(log)
        });
        self.send(targets[index], RequestKind::Discovery, request, out);
    }

    /// Asks the leader for the cluster ID, which only voters get through BeginQuorumEpoch.
    pub(crate) fn request_cluster_id(&mut self, leader: BrokerId, out: &mut Vec<Action>) {
        self.send(leader, RequestKind::ClusterId, Request::ClusterId, out);
    }

    pub(crate) fn on_cluster_id(&mut self, now: Instant, cluster_id: &str, out: &mut Vec<Action>) {
        self.end_pre_vote(now);
        if let Role::Follower(follower) = &mut self.role {
            follower.knows_cluster_id = true;
            follower.mark_leader_alive(now);
            self.adopt_cluster_id(cluster_id, out);
        }
    }

    /// Takes over the leader's cluster ID, unless this member's own is committed.
    pub(crate) fn adopt_cluster_id(&mut self, cluster_id: &str, out: &mut Vec<Action>) {
        let is_new = self.membership.cluster_id.as_deref() != Some(cluster_id);
        if is_new && !self.membership.is_cluster_id_committed {
            self.membership.cluster_id = Some(cluster_id.to_owned());
            self.persist_membership(out);
        }
    }
}
