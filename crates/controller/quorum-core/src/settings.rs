//! A member's settings and persistent state.

use std::time::Duration;

use types::{BrokerId, DirectoryId, LeaderEpoch};

use crate::{ReplicaKey, VoterSet};

/// The voter set and timeouts of a quorum.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct QuorumSettings {
    pub node: BrokerId,
    /// Identifies this member's copy of the log.
    pub directory: DirectoryId,
    /// The voters while the log has no voter set. A node outside the set is an observer.
    pub voters: VoterSet,
    /// Placeholder IDs of further nodes that may know the leader.
    pub bootstrap_servers: Vec<BrokerId>,
    /// `controller.quorum.election.timeout.ms`: how long an election may take before it is retried.
    pub election_timeout: Duration,
    /// `controller.quorum.election.backoff.max.ms`: maximum backoff after a lost election. The
    /// backoff grows with consecutive losses.
    pub election_backoff_max: Duration,
    /// `controller.quorum.fetch.timeout.ms`: how long a follower waits for a response before it
    /// presumes the leader dead.
    pub fetch_timeout: Duration,
    /// `controller.quorum.retry.backoff.ms`: delay before a failed request is retried. Must not be
    /// zero.
    pub retry_backoff: Duration,
    /// The cluster ID of a new quorum, used if this member becomes its first leader.
    pub proposed_cluster_id: String,
    /// Whether this member may help to bootstrap a new quorum. False if the node holds data of an
    /// existing cluster, because an empty log then means that the log was lost.
    pub may_bootstrap: bool,
    /// Seed for election jitter.
    pub seed: u64,
}

impl QuorumSettings {
    #[must_use]
    pub fn key(&self) -> ReplicaKey {
        ReplicaKey {
            id: self.node,
            directory: self.directory,
        }
    }
}

/// A member's persistent election state, which Kafka stores in `quorum-state`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct ElectionState {
    /// The newest epoch that the member has seen, initially zero.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known. It may be forgotten on restart.
    pub leader: Option<BrokerId>,
    /// The candidate that this member voted for in that epoch.
    pub voted: Option<ReplicaKey>,
}

/// A member's persistent cluster identity and voting rights.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Membership {
    pub cluster_id: Option<String>,
    /// Whether records have been committed under `cluster_id`. If so, no other ID is accepted.
    pub is_cluster_id_committed: bool,
    /// Whether the member may vote. One that starts with an empty directory may have lost votes and
    /// records. It gains voting rights by taking part in the bootstrap election or by catching up
    /// with a leader.
    pub has_voting_rights: bool,
}
