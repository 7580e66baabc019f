//! Each partition's replicas and health, and the broker failures that a topic tolerates.

use client::{Cluster, FailureTolerance, PartitionHealth, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::Failure;
use crate::cluster::ToleratedFailures;
use crate::remote::TieredPartition;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicDescription {
    pub name: String,
    pub id: String,
    pub internal: bool,
    pub min_in_sync_replicas: usize,
    pub survives: Option<ToleratedFailures>,
    /// Whether the topic has `remote.storage.enable=true`. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tiered: bool,
    /// The partitions that match the filter.
    pub partitions: Vec<PartitionDescription>,
    /// The number of partitions before filtering.
    #[serde(skip)]
    pub partition_count: usize,
    #[serde(skip)]
    pub replication_factor: usize,
    #[serde(skip)]
    pub tolerance: Option<FailureTolerance>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionDescription {
    pub topic: String,
    pub partition: i32,
    pub leader: Option<i32>,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub in_sync: Vec<i32>,
    /// The eligible leader replicas (ELR).
    pub eligible: Vec<i32>,
    pub last_known_eligible: Vec<i32>,
    pub offline: Vec<i32>,
    /// `good`, `under-replicated`, `under min ISR` or `offline`.
    pub state: &'static str,
    /// Omitted if the topic is not tiered, or the leader does not report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage: Option<TieredPartition>,
}

/// Selects the partitions that meet any of the enabled conditions. The default selects all.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PartitionFilter {
    pub unavailable: bool,
    pub under_replicated: bool,
    pub under_min_isr: bool,
    pub at_min_isr: bool,
}

impl PartitionFilter {
    pub fn selects_all(self) -> bool {
        self == Self::default()
    }

    fn matches(self, health: PartitionHealth<'_>) -> bool {
        self.selects_all()
            || (self.unavailable && health.is_offline())
            || (self.under_replicated && health.is_under_replicated())
            || (self.under_min_isr && health.is_under_min_in_sync())
            || (self.at_min_isr && health.is_at_min_in_sync())
    }
}

/// Describes the named topics, or all topics. Omits those without a matching partition.
pub fn describe(
    cluster: &mut Cluster,
    names: Option<&[String]>,
    filter: PartitionFilter,
) -> Result<Vec<TopicDescription>, Failure> {
    let topics = cluster.with_adding_replicas(|cluster| cluster.describe_topics(names))?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let min_isr_by_topic = cluster.min_in_sync(&names)?;
    let tiers = cluster.tier_statuses(&topics)?;
    let described = topics.iter().filter_map(|topic| {
        let min_in_sync = min_isr_by_topic.get(&topic.name).copied().unwrap_or(1);
        let mut description = TopicDescription::new(topic, min_in_sync, filter)?;
        if let Some(tiers) = tiers.get(&topic.name) {
            description.tiered = true;
            for partition in &mut description.partitions {
                partition.storage = tiers.get(&partition.partition).map(Into::into);
            }
        }
        Some(description)
    });
    Ok(described.collect())
}

impl TopicDescription {
    /// Returns `None` if the filter excludes all partitions.
    pub fn new(topic: &TopicState, min_in_sync: usize, filter: PartitionFilter) -> Option<Self> {
        let all = topic.partitions.iter().map(|partition| PartitionHealth {
            partition,
            min_in_sync,
        });
        let tolerance =
            FailureTolerance::minimum(all.clone().map(PartitionHealth::failure_tolerance));
        let matching = all.filter(|health| filter.matches(*health));
        let partitions: Vec<_> = matching
            .map(|it| describe_partition(&topic.name, it))
            .collect();
        (filter.selects_all() || !partitions.is_empty()).then(|| Self {
            name: topic.name.clone(),
            id: topic.id.clone(),
            internal: topic.internal,
            min_in_sync_replicas: min_in_sync,
            survives: tolerance.map(|it| ToleratedFailures {
                writes: it.writes,
                reads: it.reads,
                acknowledged: it.acknowledged,
            }),
            tiered: false,
            partitions,
            partition_count: topic.partitions.len(),
            replication_factor: topic.replication_factor(),
            tolerance,
        })
    }
}

fn describe_partition(topic: &str, health: PartitionHealth<'_>) -> PartitionDescription {
    let state = health.partition.clone();
    PartitionDescription {
        topic: topic.to_owned(),
        partition: state.index,
        leader: (state.leader >= 0).then_some(state.leader),
        leader_epoch: state.leader_epoch,
        replicas: state.replicas,
        in_sync: state.in_sync,
        eligible: state.eligible,
        last_known_eligible: state.last_known_eligible,
        offline: state.offline,
        state: health.label(),
        storage: None,
    }
}
