//! Creates topics and adds partitions.

use client::{ChangeMode, ClientError, Cluster, NewTopic};
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicCreation {
    pub topic: String,
    /// -1 if the user may not describe the topic's settings.
    pub partitions: i32,
    /// -1 if the user may not describe the topic's settings.
    pub replication_factor: i16,
    pub dry_run: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionIncrease {
    pub topic: String,
    /// The new number of partitions.
    pub partitions: i32,
    pub dry_run: bool,
}

pub fn create(cluster: &mut Cluster, topic: &NewTopic) -> Result<TopicCreation, ClientError> {
    let created = cluster.create_topic(topic)?;
    Ok(TopicCreation {
        topic: topic.name.clone(),
        partitions: created.partitions,
        replication_factor: created.replication_factor,
        dry_run: topic.validate_only,
    })
}

/// Increases the partition count to `count`.
pub fn add_partitions(
    cluster: &mut Cluster,
    topic: &str,
    count: i32,
    mode: ChangeMode,
) -> Result<PartitionIncrease, ClientError> {
    cluster.create_partitions(topic, count, mode)?;
    Ok(PartitionIncrease {
        topic: topic.to_owned(),
        partitions: count,
        dry_run: mode == ChangeMode::ValidateOnly,
    })
}
