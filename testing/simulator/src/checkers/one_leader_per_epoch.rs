//! A partition has one leader per epoch, both in the metadata and among the brokers that act as
//! leader.

use std::collections::BTreeMap;

use types::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};

use super::ClusterView;

/// The observed leader of each partition and epoch.
#[derive(Debug, Default)]
pub(super) struct OneLeaderPerEpoch {
    leaders: BTreeMap<(TopicId, PartitionIndex, LeaderEpoch), BrokerId>,
}

impl OneLeaderPerEpoch {
    pub(super) fn check(&mut self, view: &ClusterView<'_>, violations: &mut Vec<String>) {
        let mut record_leader =
            |topic, name: &str, partition: PartitionIndex, epoch, leader: BrokerId| {
                let known = *self
                    .leaders
                    .entry((topic, partition, epoch))
                    .or_insert(leader);
                if known != leader {
                    violations.push(format!(
                        "one leader per epoch: {name}-{} epoch {}: brokers {} and {} lead",
                        partition.0, epoch.0, known.0, leader.0
                    ));
                }
            };
        for node in &view.nodes {
            for replica in node
                .replicas
                .iter()
                .filter(|replica| replica.isr_if_leader.is_some())
            {
                let name = &replica.name;
                record_leader(
                    replica.topic_id,
                    name.topic.as_str(),
                    name.partition,
                    replica.leader_epoch,
                    node.id,
                );
            }
            for topic in node.image.iter().flat_map(|image| image.topics().iter()) {
                for (partition, known) in topic.partitions.iter() {
                    if known.has_leader() {
                        let name = topic.name.as_str();
                        record_leader(topic.id, name, *partition, known.leader_epoch, known.leader);
                    }
                }
            }
        }
    }

    pub(super) fn leadership_count(&self) -> u64 {
        self.leaders.len() as u64
    }
}
