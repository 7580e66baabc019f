//! Lists ongoing reassignments with their progress.

use std::collections::{BTreeMap, BTreeSet};

use client::{Cluster, LogSizes, PartitionName, Reassignment, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Failure, partition_names};

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ReassignmentProgress {
    pub topic: String,
    pub partition: i32,
    /// All replicas, including those being added or removed.
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    /// The size of the smallest new replica relative to the leader's, such as `40 %`. Null if a
    /// size is unknown.
    pub copied: Option<String>,
    #[serde(skip)]
    pub percent_copied: Option<u64>,
}

/// Lists the reassignments of the selected partitions, or of all partitions.
pub fn list(
    cluster: &mut Cluster,
    selected: Option<&BTreeSet<PartitionName>>,
) -> Result<Vec<ReassignmentProgress>, Failure> {
    let ongoing = cluster.reassignments(selected)?;
    if ongoing.is_empty() {
        return Ok(Vec::new());
    }
    let topics = moving_partitions(cluster, selected, &ongoing)?;
    let sizes = cluster.log_sizes(&topics);
    let mut leaders = BTreeMap::new();
    for topic in &topics {
        let ids = topic.partitions.iter().map(|it| it.leader);
        leaders.extend(partition_names::all_partitions(topic).zip(ids));
    }
    let convert = |it: Reassignment| {
        let leader = leaders.get(&it.partition);
        let percent_copied = leader.and_then(|&leader| percent_copied(&it, leader, &sizes));
        ReassignmentProgress {
            topic: it.partition.topic,
            partition: it.partition.index,
            replicas: it.replicas,
            adding: it.adding,
            removing: it.removing,
            copied: percent_copied.map(|percent| format!("{percent} %")),
            percent_copied,
        }
    };
    Ok(ongoing.into_iter().map(convert).collect())
}

/// Returns the metadata of the partitions in `ongoing` that the user may describe.
fn moving_partitions(
    cluster: &mut Cluster,
    selected: Option<&BTreeSet<PartitionName>>,
    ongoing: &[Reassignment],
) -> Result<Vec<TopicState>, Failure> {
    let mut topics = cluster.topics(selected.map(super::topic_names).as_deref())?;
    let names = ongoing.iter().map(|it| &it.partition);
    let moving: BTreeSet<(&str, i32)> = names.map(|it| (it.topic.as_str(), it.index)).collect();
    for TopicState {
        name, partitions, ..
    } in &mut topics
    {
        partitions.retain(|it| moving.contains(&(name.as_str(), it.index)));
    }
    Ok(topics)
}

fn percent_copied(reassignment: &Reassignment, leader: i32, sizes: &LogSizes) -> Option<u64> {
    let name = &reassignment.partition;
    let size = |broker: i32| sizes.replica_bytes(&name.topic, name.index, broker);
    // `None` orders first, so one unknown size makes the minimum unknown.
    let smallest = reassignment.adding.iter().map(|&it| size(it)).min()??;
    Some((smallest.saturating_mul(100) / size(leader)?.max(1)).min(100))
}
