//! The names of Kafka's internal topics.

use types::Uuid;

/// The metadata log of a cluster.
pub const CLUSTER_METADATA: &str = "__cluster_metadata";
/// The id of the metadata log, the same in every cluster.
pub const CLUSTER_METADATA_ID: Uuid = Uuid::from_u128(1);
/// Where group coordinators keep groups and their offsets.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// Where transaction coordinators keep transactions.
pub const TRANSACTION_STATE: &str = "__transaction_state";

/// Topics of the cluster that only brokers write.
pub const WRITTEN_BY_BROKERS: [&str; 3] =
    [CONSUMER_OFFSETS, TRANSACTION_STATE, "__share_group_state"];
