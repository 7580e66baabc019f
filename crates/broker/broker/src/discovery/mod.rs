//! Requests with which clients discover brokers, partition leaders and coordinators.

pub(crate) mod describe_cluster;
pub(crate) mod describe_topic_partitions;
pub(crate) mod find_coordinator;
pub(crate) mod leader_queries;
pub(crate) mod metadata;
pub(crate) mod topic_creation;
