//! Group coordinator settings.

use std::time::Duration;

use assignor_core::Assignor;

/// Limits and timeouts of the group coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupSettings {
    /// `group.min.session.timeout.ms`: minimum session timeout that a member may request.
    pub session_timeout_min: Duration,
    /// `group.max.session.timeout.ms`: maximum session timeout that a member may request.
    pub session_timeout_max: Duration,
    /// `group.max.size`: maximum number of members per classic group.
    pub members_max: usize,
    /// `group.initial.rebalance.delay.ms`: how long the first rebalance of an empty group waits for
    /// more members.
    pub initial_rebalance_delay: Duration,
    /// Maximum time that a new member may wait for its first JoinGroup response. It cannot send
    /// heartbeats until then.
    pub new_member_join_timeout: Duration,
    /// `offset.metadata.max.bytes`: maximum length of offset metadata, in UTF-16 code units as in
    /// Kafka.
    pub offset_metadata_max: usize,
    /// `offsets.retention.check.interval.ms`: interval between checks for expired offsets.
    pub offsets_retention_check_interval: Duration,
    /// `group.consumer.max.size`: maximum number of members per consumer group.
    pub consumer_members_max: usize,
    /// `group.consumer.assignors`: the assignors that members may choose. The first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration_policy: MigrationPolicy,
    /// `group.consumer.regex.refresh.interval.ms`: maximum age of a resolved regular expression,
    /// which bounds the time until an ACL change takes effect.
    pub regex_refresh_interval: Duration,
}

impl Default for GroupSettings {
    fn default() -> Self {
        Self {
            session_timeout_min: Duration::from_secs(6),
            session_timeout_max: Duration::from_secs(30 * 60),
            members_max: usize::MAX,
            initial_rebalance_delay: Duration::from_secs(3),
            new_member_join_timeout: Duration::from_secs(5 * 60),
            offset_metadata_max: 4096,
            offsets_retention_check_interval: Duration::from_secs(10 * 60),
            consumer_members_max: usize::MAX,
            assignors: vec![Assignor::Uniform, Assignor::Range],
            migration_policy: MigrationPolicy::Bidirectional,
            regex_refresh_interval: Duration::from_secs(10 * 60),
        }
    }
}

/// The directions in which a group with members may be converted between the two group types.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationPolicy {
    Bidirectional,
    /// Only from a classic group to a consumer group.
    Upgrade,
    /// Only from a consumer group to a classic group.
    Downgrade,
    /// No conversion, and classic members cannot join a consumer group.
    Disabled,
}

impl MigrationPolicy {
    pub(crate) fn allows_upgrade(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Upgrade)
    }

    pub(crate) fn allows_downgrade(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Downgrade)
    }
}

/// The settings that each consumer, share or streams group can override. The keys of the latter two
/// start with `share.` and `streams.`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupTiming {
    /// `consumer.session.timeout.ms`.
    pub session_timeout: Duration,
    /// `consumer.heartbeat.interval.ms`.
    pub heartbeat_interval: Duration,
    /// `consumer.assignment.interval.ms`: minimum time between two target assignments.
    pub assignment_interval: Duration,
}

impl Default for GroupTiming {
    fn default() -> Self {
        Self {
            session_timeout: Duration::from_secs(45),
            heartbeat_interval: Duration::from_secs(5),
            assignment_interval: Duration::from_secs(1),
        }
    }
}

/// Converts a timeout from a request or record. Negative values become zero.
pub(crate) fn milliseconds(value: i32) -> Duration {
    Duration::from_millis(u64::try_from(value).unwrap_or(0))
}
