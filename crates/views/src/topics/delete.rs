//! The result of deleting topics, and the data that is lost.

use client::{Cluster, OffsetSpec, TopicState};
use metadata::internal_topics::{CONSUMER_OFFSETS, TRANSACTION_STATE};
use schemars::JsonSchema;
use serde::Serialize;

use crate::humanize;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicDeletion {
    pub deleted: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

/// Describes a topic's contents, such as `orders: 3 partitions with 20 records`.
pub fn describe_loss(cluster: &mut Cluster, topic: &TopicState) -> String {
    let partitions = humanize::count(topic.partitions.len(), "partition");
    let contents = match topic.name.as_str() {
        CONSUMER_OFFSETS => "the committed offsets of all consumer groups".to_owned(),
        TRANSACTION_STATE => "the state of all transactions".to_owned(),
        _ => match count_offsets(topic, cluster) {
            Some(count) => humanize::count(count, "record"),
            None => "an unknown number of records".to_owned(),
        },
    };
    let internal = if topic.internal { " (internal)" } else { "" };
    format!("{}{internal}: {partitions} with {contents}", topic.name)
}

/// Returns the number of offsets in a topic, or `None` if a partition is unavailable.
fn count_offsets(topic: &TopicState, cluster: &mut Cluster) -> Option<usize> {
    let indexes = topic.partitions.iter();
    let indexes = indexes.map(|partition| (partition.leader >= 0).then_some(partition.index));
    let indexes: Vec<i32> = indexes.collect::<Option<_>>()?;
    let starts = cluster
        .offsets(&topic.name, &indexes, OffsetSpec::Earliest)
        .ok()?;
    let ends = cluster
        .offsets(&topic.name, &indexes, OffsetSpec::Latest)
        .ok()?;
    usize::try_from(ends.values().sum::<i64>() - starts.values().sum::<i64>()).ok()
}
