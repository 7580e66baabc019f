//! The settings of a partition, derived from its topic's configuration.

use std::sync::Arc;

use partition_log::LogConfig;
use replica_core::ReplicaSettings;
use types::LeaderEpoch;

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
    /// False if `cleanup.policy` is from this broker's file, and too few other files are known.
    pub(crate) is_policy_confirmed: bool,
}
