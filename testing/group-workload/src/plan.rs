//! The description of a group and its members.

use std::time::Duration;

pub(crate) const SESSION_TIMEOUT_MS: i32 = 6_000;
pub(crate) const REBALANCE_TIMEOUT_MS: i32 = 5_000;
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
/// Time after a heartbeat during which the coordinator cannot remove the member. It is the shorter
/// of the two timeouts, less a margin of 10% for clock drift.
pub(crate) const LEASE: Duration = Duration::from_millis(4_500);

/// The broker settings that give both protocols the timeouts that the checkers assume.
pub const BROKER_SETTINGS: [&str; 4] = [
    "group.consumer.session.timeout.ms=6000",
    "group.consumer.min.session.timeout.ms=6000",
    "group.consumer.heartbeat.interval.ms=1000",
    "group.consumer.min.heartbeat.interval.ms=1000",
];

/// Like [`BROKER_SETTINGS`], for streams groups. They also enable standby tasks.
pub const STREAMS_BROKER_SETTINGS: [&str; 6] = [
    "group.streams.session.timeout.ms=6000",
    "group.streams.min.session.timeout.ms=6000",
    "group.streams.heartbeat.interval.ms=1000",
    "group.streams.min.heartbeat.interval.ms=1000",
    "group.streams.initial.rebalance.delay.ms=500",
    "group.streams.num.standby.replicas=1",
];

/// The broker settings for share groups: short timeouts, and the limits that the checker assumes.
pub const SHARE_BROKER_SETTINGS: [&str; 8] = [
    "group.share.session.timeout.ms=6000",
    "group.share.min.session.timeout.ms=6000",
    "group.share.heartbeat.interval.ms=2000",
    "group.share.min.heartbeat.interval.ms=2000",
    "group.share.record.lock.duration.ms=2000",
    "group.share.min.record.lock.duration.ms=2000",
    "group.share.delivery.count.limit=10",
    "group.share.partition.max.record.locks=100",
];

/// The value of a client's `group.protocol`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Protocol {
    Classic,
    Consumer,
    /// All members of the group must use this protocol and the same list of topics.
    Streams,
}

/// The protocol of a member over time. The member restarts whenever its protocol changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProtocolSchedule {
    Fixed(Protocol),
    /// Each protocol is used for `period` in turn, starting `offset` into a classic period.
    Alternating {
        period: Duration,
        offset: Duration,
    },
}

impl ProtocolSchedule {
    pub(crate) fn protocol_at(self, time: Duration) -> Protocol {
        match self {
            Self::Fixed(protocol) => protocol,
            Self::Alternating { period, offset } => {
                match (time + offset).as_millis() / period.as_millis() % 2 {
                    0 => Protocol::Classic,
                    _ => Protocol::Consumer,
                }
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subscription {
    Topics(&'static [&'static str]),
    /// The regular expression `PREFIX.*`. Classic members resolve it themselves.
    Prefix(&'static str),
}

impl Subscription {
    pub(crate) fn includes(self, topic: &str) -> bool {
        match self {
            Self::Topics(names) => names.contains(&topic),
            Self::Prefix(prefix) => topic.starts_with(prefix),
        }
    }
}

/// An application instance, which keeps its plan across restarts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberPlan {
    pub protocol: ProtocolSchedule,
    /// Whether the member has a `group.instance.id`.
    pub is_static: bool,
    /// Whether the member keeps its partitions while it rejoins with the classic protocol.
    pub is_cooperative: bool,
    /// The value of `group.remote.assignor`.
    pub assignor: Option<&'static str>,
    /// The subscriptions that the member chooses from. There must be at least one.
    pub subscriptions: Vec<Subscription>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupPlan {
    pub name: &'static str,
    pub members: Vec<MemberPlan>,
    /// The probability of each kind of client fault, per opportunity. With 0, members behave
    /// perfectly.
    pub fault_percent: u64,
    /// A topic that may be deleted and recreated. Its offsets are not checked, because they are
    /// deleted with it.
    pub recreated_topic: Option<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShareGroupPlan {
    pub name: &'static str,
    /// A topic that has no other producers and never deletes records.
    pub topic: &'static str,
    pub partition_count: i32,
    pub member_count: usize,
    /// See [`GroupPlan::fault_percent`].
    pub fault_percent: u64,
}
