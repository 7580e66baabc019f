//! The settings of a partition, derived from its topic's configuration.

use std::sync::Arc;

use partition_log::LogConfig;
use replica_core::ReplicaSettings;
use types::LeaderEpoch;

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
    /// Whether the log cleaner may compact the log.
    pub(crate) is_cleanable: bool,
    pub(crate) policy_status: PolicyStatus,
}
