//! The settings of a partition, derived from its topic's configuration.

use std::sync::Arc;

use partition_log::LogConfig;
use replica_core::ReplicaSettings;
use types::{Instant, LeaderEpoch};

use super::PartitionState;
use crate::runtime::agreed_retention::PolicyStatus;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionSettings {
    pub topic: Arc<settings::TopicConfig>,
    pub(crate) log: Arc<LogConfig>,
    pub(crate) replica: ReplicaSettings,
    /// `highwater.stray.max.percent`.
    pub(crate) stray_percent_max: u32,
    /// See [`metadata::Image::last_rollback`].
    pub(crate) last_rollback: LeaderEpoch,
    pub(crate) has_unaccepted_rollback: bool,
    pub(crate) policy_status: PolicyStatus,
}

impl PartitionSettings {
    /// Returns whether the log cleaner may compact the log.
    pub(crate) fn is_cleanable(&self) -> bool {
        self.log.compacted && !self.has_unaccepted_rollback
    }
}

impl PartitionState {
    /// Returns whether the settings are certain enough for compaction, and for the retention of
    /// local and remote segments.
    pub(crate) fn may_delete(&self, now: Instant) -> bool {
        let is_policy_certain = match self.settings.policy_status {
            PolicyStatus::Unknown => false,
            // A policy with `compact` may be wrong. So may any other, if the log was compacted.
            PolicyStatus::Unconfirmed => !self.log.may_have_gaps(),
            PolicyStatus::OfTopic | PolicyStatus::Confirmed | PolicyStatus::Replaced => true,
        };
        is_policy_certain && self.metadata_age.has_current_settings(now)
    }
}
