//! Keeps the members of two quorums with the same cluster ID apart.
//!
//! Requests and responses carry the sender's [`EpochHistory`]. If it conflicts with the local one,
//! the message never reaches the quorum, and the sender is treated like a node that is down. Both
//! sides keep their logs until the operator sets one aside.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use quorum_core::{BeginQuorumEpochRequest, EpochHistory, LogPosition, LogView as _};
use types::{BrokerId, DirectoryId, Instant, Now};

use super::{Embedded, EmbeddedSettings, wire};
use crate::Effects;

/// Number of recent epochs in a message. The receiver compares them with all that it knows.
const SENT_EPOCHS_MAX: usize = 16;
const CONTROLLERS_MAX: usize = 100;
/// Minimum time for which a conflict is remembered. It must outlast the other side's election.
const EXPIRY_MIN: Duration = Duration::from_secs(10);

/// The controllers of other quorums that were recently in contact with this one.
#[derive(Debug)]
pub(super) struct Conflicts {
    expiry: Duration,
    expires_at: BTreeMap<BrokerId, Instant>,
    /// Set while another quorum treats this node as one of its voters.
    claimed_until: Option<Instant>,
}

impl Conflicts {
    pub(super) fn new(settings: &EmbeddedSettings, is_claimed: bool, now: Instant) -> Self {
        let expiry = EXPIRY_MIN.max(settings.fetch_timeout * 3);
        Self {
            expiry,
            expires_at: BTreeMap::new(),
            claimed_until: is_claimed.then_some(now + expiry),
        }
    }

    pub(super) fn is_claimed(&self) -> bool {
        self.claimed_until.is_some()
    }

    pub(super) fn next_deadline(&self) -> Instant {
        let deadlines = self.expires_at.values().chain(&self.claimed_until);
        deadlines.min().copied().unwrap_or(Instant::NEVER)
    }
}

/// The result of comparing the history in a message with the local one.
#[derive(Debug)]
pub(super) enum PeerHistory {
    /// The sender is a broker, Kafka or an earlier release, or has another cluster ID.
    Unknown,
    Compatible(EpochHistory),
    Conflicting,
}

fn describe(position: LogPosition) -> String {
    format!("offset {} in epoch {}", position.offset, position.epoch)
}

impl Embedded {
    /// Returns the controllers whose logs are known to conflict with this one's.
    #[must_use]
    pub fn conflicting_controllers(&self) -> Vec<BrokerId> {
        self.conflicts.expires_at.keys().copied().collect()
    }

    /// Returns whether another quorum claims this member, while its own has no leader.
    /// Brokers must not learn this member's epoch then, or they would reject the other leader.
    #[must_use]
    pub fn is_excluded(&self) -> bool {
        self.conflicts.is_claimed() && !self.quorum.has_leader()
    }

    /// Returns whether this member does not elect itself, because a larger quorum claims it.
    pub(super) fn yields_to_other_quorum(&self) -> bool {
        self.conflicts.is_claimed() && self.quorum.is_sole_voter()
    }

    pub(super) fn encode_history(&self) -> Bytes {
        wire::encode_history(self.settings.node, &self.log.history, SENT_EPOCHS_MAX)
    }

    /// Returns the history for a response, which is empty unless the request had one.
    pub(super) fn history_for(&self, peer: &PeerHistory) -> Bytes {
        match peer {
            PeerHistory::Unknown => Bytes::new(),
            PeerHistory::Compatible(_) | PeerHistory::Conflicting => self.encode_history(),
        }
    }

    /// Compares the history in a message with the local one, and records the result.
    pub(super) fn check_history(
        &mut self,
        now: Now,
        cluster_id: Option<&String>,
        encoded: &[u8],
    ) -> PeerHistory {
        let is_same_cluster = !self.quorum.is_other_cluster(cluster_id);
        let Some((peer, history)) = wire::decode_history(encoded).filter(|_| is_same_cluster)
        else {
            return PeerHistory::Unknown;
        };
        let Some(offset) = self.log.history.find_conflict(&history) else {
            self.conflicts.expires_at.remove(&peer);
            return PeerHistory::Compatible(history);
        };
        let committed = describe(history.committed());
        let finding =
            format!("its log differs at offset {offset}, and is committed to {committed}");
        self.record_conflict(now, peer, &finding);
        PeerHistory::Conflicting
    }

    /// Like [`Self::check_history`], but also recognizes the leader of a dynamic quorum that sends
    /// no history, if this member has written its log as the only voter.
    pub(super) fn check_leader(
        &mut self,
        now: Now,
        request: &BeginQuorumEpochRequest,
        encoded: &[u8],
    ) -> PeerHistory {
        let cluster_id = request.cluster_id.as_ref();
        let is_alone = self.quorum.is_sole_voter() && !self.log.has_no_data();
        let is_dynamic = request.voter_directory != DirectoryId::ZERO;
        if encoded.is_empty()
            && is_alone
            && is_dynamic
            && !self.quorum.is_other_cluster(cluster_id)
            && !self.log.voters.has_included(request.leader)
        {
            self.record_conflict(now, request.leader, "it leads, but is not a voter here");
            return PeerHistory::Conflicting;
        }
        self.check_history(now, cluster_id, encoded)
    }

    pub(super) fn record_conflict(&mut self, now: Now, peer: BrokerId, finding: &str) {
        let Conflicts {
            expiry, expires_at, ..
        } = &mut self.conflicts;
        let has_room = expires_at.len() < CONTROLLERS_MAX || expires_at.contains_key(&peer);
        if has_room && expires_at.insert(peer, now.instant + *expiry).is_none() {
            tracing::error!(
                "controller {peer} belongs to a second quorum with this cluster ID, and is \
                 ignored: {finding}. The local log is committed to {}. Stop the controller whose \
                 metadata is wrong, and run `highwater storage rejoin -c FILE` on it",
                describe(self.log.committed())
            );
        }
    }

    /// Handles a vote request from another quorum. A sole voter yields at once, so that it does not
    /// attract the brokers during that election. After a recovery, an old voter is to be expected.
    pub(super) fn on_conflicting_candidate(
        &mut self,
        now: Now,
        candidate: BrokerId,
        effects: &mut Effects,
    ) {
        let mut markers = self.log.history.spans().iter().filter_map(|it| it.marker);
        if self.quorum.is_sole_voter() && !markers.any(|it| it.is_forced) {
            self.on_claimed(now, candidate, effects);
        }
    }

    /// Handles a request that shows that another quorum counts this node as a voter.
    pub(super) fn on_claimed(&mut self, now: Now, peer: BrokerId, effects: &mut Effects) {
        let until = now.instant + self.conflicts.expiry;
        if self.conflicts.claimed_until.replace(until).is_none() {
            self.history_writer.schedule(now.instant);
        }
        if self.yields_to_other_quorum() && self.quorum.has_leader() {
            tracing::error!(
                "this controller is its own only voter, but controller {peer} is in a quorum \
                 that includes it: resigning for as long as that quorum runs"
            );
            let mut actions = Vec::new();
            self.quorum.resign(now.instant, &mut actions);
            self.execute_actions(now, actions, effects);
        }
    }

    pub(super) fn expire_conflicts(&mut self, now: Instant) {
        let conflicts = &mut self.conflicts;
        conflicts.expires_at.retain(|_, at| *at > now);
        if conflicts.claimed_until.take_if(|at| *at <= now).is_some() {
            self.history_writer.schedule(now);
        }
    }
}
