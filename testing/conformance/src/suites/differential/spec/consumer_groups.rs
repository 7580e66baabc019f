//! Actions of the members of a consumer group (KIP-848).

use super::MemberRef;

/// Number of the group whose members share topics. It uses the `range` assignor, which is the only
/// one whose result does not depend on the order of Kafka's hash tables.
pub(crate) const SHARED_TOPICS_GROUP: u8 = 3;
/// Number of the group in which every member has its own topic, so that all assignors agree.
pub(crate) const DISJOINT_TOPICS_GROUP: u8 = 4;
/// Partition count of topic 0, which never changes in a consumer group sequence.
pub(crate) const STABLE_TOPIC_PARTITIONS: i32 = 4;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum MemberAction {
    Heartbeat(ConsumerHeartbeat),
    ClassicJoin(ClassicJoin),
}

/// A ConsumerGroupHeartbeat request. Fields that are `None` are omitted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ConsumerHeartbeat {
    pub(crate) member: MemberRef,
    pub(crate) version: i16,
    pub(crate) epoch: EpochSpec,
    pub(crate) has_rebalance_timeout: bool,
    pub(crate) topics: Option<Vec<u8>>,
    pub(crate) regex: Option<RegexSpec>,
    pub(crate) assignor: Option<&'static str>,
    pub(crate) rack: Option<&'static str>,
    pub(crate) owned: Option<OwnedPartitions>,
    pub(crate) identity: Identity,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum EpochSpec {
    /// Joins with epoch 0. A static member derives a new member ID from this number, as if it had
    /// restarted.
    Join(usize),
    /// The member's last epoch plus this delta, but at least 1.
    Delta(i32),
    /// A negative epoch: -1 leaves, -2 leaves temporarily, and all others are invalid.
    Leave(i32),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RegexSpec {
    /// Matches topics 0 and 1.
    Valid,
    Invalid,
    /// Cancels the subscription.
    Empty,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum OwnedPartitions {
    Empty,
    /// The last assignment that the member received.
    Assigned,
    /// All partitions of topic 0, whether or not they are assigned to the member.
    WholeTopic,
}

/// How a heartbeat identifies its group and member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Identity {
    Correct,
    EmptyGroupId,
    EmptyMemberId,
    UnknownMemberId,
    EmptyInstanceId,
    NoInstanceId,
}

/// JoinGroup and SyncGroup requests of the only classic member of a group. Without other classic
/// members, neither request blocks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ClassicJoin {
    pub(crate) member: MemberRef,
    pub(crate) version: i16,
    pub(crate) sync_version: i16,
    /// Whether a static member joins without its member ID.
    pub(crate) is_restart: bool,
}
