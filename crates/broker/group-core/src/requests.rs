//! Requests to the group coordinator, independent of the wire format.

use std::sync::Arc;

use bytes::Bytes;
use types::{LeaderEpoch, Offset, PartitionIndex, TopicId, TopicName, Uuid};

use crate::{Generation, GroupEpoch, GroupId, InstanceId, MemberId};

/// An assignment protocol that a member supports, with the metadata it sends to the leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinProtocol {
    /// Protocol name, such as `range`.
    pub name: Arc<str>,
    /// For consumers, the subscription. These bytes are retained, so they must not be a slice of a
    /// larger buffer.
    pub metadata: Bytes,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Join {
    pub group: GroupId,
    /// Empty if the member has no ID yet.
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    /// Client ID from the request header, used as the prefix of a new member ID.
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub session_timeout_ms: i32,
    /// Maximum time that the member may take to rejoin during a rebalance.
    pub rebalance_timeout_ms: i32,
    /// Protocol type, such as `consumer` or `connect`.
    pub protocol_type: Arc<str>,
    /// Supported protocols, in order of preference.
    pub protocols: Vec<JoinProtocol>,
    /// Whether a new dynamic member must retry with the ID that it is given (KIP-394).
    pub requires_known_member_id: bool,
    /// Whether the client can become leader without computing an assignment (KIP-814).
    pub supports_skipping_assignment: bool,
    pub member_id_entropy: Uuid,
}

/// A SyncGroup request. The leader's request carries the assignments of all members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sync {
    pub group: GroupId,
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    /// The generation from the JoinGroup response.
    pub generation: Generation,
    /// The protocol type that the client expects, if it sent one.
    pub protocol_type: Option<Arc<str>>,
    /// The selected protocol that the client expects, if it sent one.
    pub protocol: Option<Arc<str>>,
    /// Each member's assignment, sent by the leader only. The bytes are retained, like
    /// [`JoinProtocol::metadata`].
    pub assignments: Vec<(MemberId, Bytes)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Heartbeat {
    pub group: GroupId,
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    pub generation: Generation,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeavingMember {
    /// Empty if an administrator removes a static member by its instance ID.
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Leave {
    pub group: GroupId,
    pub members: Vec<LeavingMember>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetToCommit {
    pub topic: TopicName,
    /// Zero if the client identified the topic by name only.
    pub topic_id: TopicId,
    pub partition: PartitionIndex,
    /// Offset of the next record to consume.
    pub offset: Offset,
    /// Leader epoch of the last consumed record, or [`LeaderEpoch::NONE`].
    pub leader_epoch: LeaderEpoch,
    /// Opaque client data stored with the offset.
    pub metadata: Arc<str>,
}

/// An OffsetCommit request from a member or a standalone consumer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Commit {
    pub group: GroupId,
    /// Empty if the client is not a group member.
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    /// The generation or member epoch, or [`Generation::NONE`] if the client is not a group member.
    pub generation: Generation,
    /// Whether the request version can carry a member epoch: OffsetCommit version 9 and later, and
    /// every version of TxnOffsetCommit.
    pub supports_member_epoch: bool,
    /// Retention time of these offsets. Only older clients specify it.
    pub retention_ms: Option<i64>,
    pub offsets: Vec<OffsetToCommit>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicToFetch {
    pub topic: TopicName,
    /// Zero if unknown. Otherwise, offsets committed under a different topic ID are ignored.
    pub topic_id: TopicId,
    pub partitions: Vec<PartitionIndex>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchOffsets {
    pub group: GroupId,
    /// `None` unless the client is a member of a consumer group.
    pub member: Option<MemberId>,
    /// Negative unless the client is a member of a consumer group.
    pub member_epoch: GroupEpoch,
    /// The topics to fetch, or `None` for all topics with committed offsets.
    pub topics: Option<Vec<TopicToFetch>>,
    /// Whether to wait for pending writes and flag offsets of open transactions (KIP-447).
    pub require_stable: bool,
}

/// An OffsetDelete request, allowed only for topics that no member subscribes to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteOffsets {
    pub group: GroupId,
    pub topics: Vec<(TopicName, Vec<PartitionIndex>)>,
}
