//! Group coordinator settings.

use std::time::Duration;

/// Limits and timeouts of the group coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupSettings {
    /// `group.min.session.timeout.ms`: minimum session timeout that a member may request.
    pub session_timeout_min: Duration,
    /// `group.max.session.timeout.ms`: maximum session timeout that a member may request.
    pub session_timeout_max: Duration,
    /// `group.max.size`: maximum number of members per group.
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
    /// `offsets.retention.minutes`: how long offsets are kept after the group becomes empty or
    /// after the last commit.
    pub offsets_retention: Duration,
    /// `offsets.retention.check.interval.ms`: interval between checks for expired offsets.
    pub offsets_retention_check_interval: Duration,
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
            offsets_retention: Duration::from_secs(7 * 24 * 60 * 60),
            offsets_retention_check_interval: Duration::from_secs(10 * 60),
        }
    }
}

/// Converts a timeout from a request or record. Negative values become zero.
pub(crate) fn milliseconds(value: i32) -> Duration {
    Duration::from_millis(u64::try_from(value).unwrap_or(0))
}
