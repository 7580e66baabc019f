//! Messages between quorum members, independent of the wire format.

use types::{BrokerId, DirectoryId, LeaderEpoch, Offset};

use crate::{LogPosition, ReplicaKey};

/// Identifies a sent request. Responses to requests that are no longer tracked are ignored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestTag(pub u64);

/// A request from one member to another.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Request {
    Vote(VoteRequest),
    BeginQuorumEpoch(BeginQuorumEpochRequest),
    EndQuorumEpoch(EndQuorumEpochRequest),
    Fetch(FetchRequest),
    FetchSnapshot(SnapshotRequest),
    /// Asks for the cluster ID.
    ClusterId,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Response {
    Vote(VoteResponse),
    /// The response to BeginQuorumEpoch or EndQuorumEpoch.
    Epoch(QuorumEpochResponse),
    Fetch(FetchResponse),
    Snapshot(SnapshotChunk),
    ClusterId(String),
}

impl Response {
    /// Returns whether the responder is not the voter that the request was for.
    pub(crate) fn is_from_other_replica(&self) -> bool {
        match self {
            Self::Vote(VoteResponse { error, .. })
            | Self::Epoch(QuorumEpochResponse { error, .. }) => {
                *error == Some(QuorumError::VoterKey)
            }
            Self::Fetch(_) | Self::Snapshot(_) | Self::ClusterId(_) => false,
        }
    }
}

/// The reason why a request got no usable response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failure {
    /// The connection was refused, so the process is not running.
    Refused,
    /// The connection closed before the response arrived.
    Disconnected,
    TimedOut,
    /// The response was malformed, or had an error without epoch information.
    Rejected,
    /// The peer runs an older release that does not support this request.
    Unsupported,
}

/// A request for a vote or pre-vote.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct VoteRequest {
    /// Set only if the candidate's cluster ID is committed.
    pub cluster_id: Option<String>,
    pub candidate: ReplicaKey,
    /// The receiver's directory ID in the candidate's voter set. Zero if that set is static.
    pub voter_directory: DirectoryId,
    /// The epoch that the candidate wants to lead or, for a pre-vote, its current epoch.
    pub epoch: LeaderEpoch,
    /// The end of the candidate's log.
    pub log_end: LogPosition,
    /// Whether this only asks if a vote would be granted (KIP-996).
    pub pre_vote: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct VoteResponse {
    /// The voter's epoch.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    pub granted: bool,
    /// Set if the request was invalid, but not if the vote was merely withheld.
    pub error: Option<QuorumError>,
}

/// Announces a newly elected leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BeginQuorumEpochRequest {
    pub cluster_id: Option<String>,
    /// The receiver's directory ID in the leader's voter set. Zero if that set is static.
    pub voter_directory: DirectoryId,
    pub leader: BrokerId,
    pub epoch: LeaderEpoch,
}

/// Announces that a leader has resigned.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct EndQuorumEpochRequest {
    pub cluster_id: Option<String>,
    pub leader: BrokerId,
    pub epoch: LeaderEpoch,
    /// The order in which voters should start elections, most caught-up first.
    pub preferred_successors: Vec<ReplicaKey>,
}

/// The reason why a quorum request was rejected.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum QuorumError {
    /// The request's epoch is older than the receiver's.
    Fenced,
    /// The request's epoch is newer than the receiver's.
    Unknown,
    /// The cluster IDs differ.
    ClusterId,
    /// The sender or the receiver is not a voter.
    VoterSet,
    /// The request is for another directory of the receiver.
    VoterKey,
    /// The request is invalid, for example because it names a second leader for an epoch.
    Invalid,
    /// The receiver is not the leader.
    NotLeader,
    /// The receiver does not have the snapshot.
    NoSnapshot,
    /// The position is outside the snapshot.
    Position,
}

/// The response to BeginQuorumEpoch or EndQuorumEpoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct QuorumEpochResponse {
    /// The receiver's epoch.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    pub error: Option<QuorumError>,
}

/// A request for the records that follow a replica's flushed log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FetchRequest {
    /// `None` if the sender does not know the cluster ID.
    pub cluster_id: Option<String>,
    /// `None` for a reader without a node ID.
    pub replica: Option<ReplicaKey>,
    /// Whether the sender stores the log. A broker only replays it.
    pub stores_log: bool,
    pub leader_epoch: LeaderEpoch,
    /// The end of the sender's log.
    pub log_end: LogPosition,
}

/// How the driver must respond to a [`FetchRequest`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FetchPlan {
    /// Send the records from the fetch offset to `until`, or wait if there are none.
    Read {
        /// Exclusive limit: the log end offset for voters, the high watermark for observers.
        until: Offset,
    },
    /// The replica's log is not a prefix of the leader's.
    Diverging(LogPosition),
    /// The requested records are available only in a snapshot.
    Snapshot(LogPosition),
    /// Respond with this error and this member's current epoch and leader.
    Rejected(QuorumError),
}

/// A fetch response without its record data.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FetchResponse {
    /// The responder's epoch.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    pub error: Option<QuorumError>,
    /// The leader's high watermark, or `None` if it is not known yet.
    pub high_watermark: Option<Offset>,
    /// The point at which the logs diverge.
    pub diverging: Option<LogPosition>,
    /// The snapshot that the replica must fetch instead of records.
    pub snapshot: Option<LogPosition>,
    pub has_records: bool,
}

/// A request for part of a snapshot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SnapshotRequest {
    /// `None` if the sender does not know the cluster ID.
    pub cluster_id: Option<String>,
    pub replica: ReplicaKey,
    pub leader_epoch: LeaderEpoch,
    pub snapshot: LogPosition,
    /// Byte position to read from.
    pub position: u64,
}

/// The response to a [`SnapshotRequest`], without the snapshot bytes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SnapshotChunk {
    /// The responder's epoch.
    pub epoch: LeaderEpoch,
    /// The leader of that epoch, if known.
    pub leader: Option<BrokerId>,
    pub error: Option<QuorumError>,
    /// Length of the whole snapshot in bytes.
    pub size: u64,
    /// Byte position of this chunk.
    pub position: u64,
    /// Length of this chunk in bytes.
    pub len: u64,
}
