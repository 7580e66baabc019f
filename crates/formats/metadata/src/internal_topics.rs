//! The names of Kafka's internal topics.

use types::Uuid;

/// Name of the metadata log's topic.
pub const CLUSTER_METADATA: &str = "__cluster_metadata";
/// Topic ID of the metadata log, which is the same in every cluster.
pub const CLUSTER_METADATA_ID: Uuid = Uuid::from_u128(1);
/// Topic in which group coordinators store group metadata and committed offsets.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// Topic in which transaction coordinators store transaction state.
pub const TRANSACTION_STATE: &str = "__transaction_state";

/// Topic in which share coordinators store the delivery state of share groups.
pub const SHARE_GROUP_STATE: &str = "__share_group_state";

/// Topic in which brokers store the catalogue of remote segments.
pub const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";

/// Internal topics that only brokers may write to.
pub const BROKER_WRITTEN_TOPICS: [&str; 3] =
    [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE];
