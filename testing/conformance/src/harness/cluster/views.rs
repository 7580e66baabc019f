//! Topic and quorum descriptions returned by [`super::Admin`], and a builder for new topics.

use codec::Text;
use protocol::Uuid;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};

/// One partition, as a broker describes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionView {
    pub partition: i32,
    /// Leader ID, or -1 if there is no leader.
    pub leader: i32,
    pub leader_epoch: i32,
    /// All replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The ISR, sorted by broker ID.
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<i32>,
}

/// One topic, as a broker describes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicView {
    pub id: Uuid,
    /// Sorted by partition index.
    pub partitions: Vec<PartitionView>,
}

/// The controller quorum, as its leader describes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumView {
    /// ID of the active controller.
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
    /// Each voter's ID and log end offset.
    pub voters: Vec<(i32, i64)>,
}

/// A topic to create.
#[derive(Clone, Debug, Default)]
pub struct NewTopic {
    name: String,
    partitions: i32,
    replicas: i16,
    assignment: Vec<Vec<i32>>,
    configs: Vec<(String, String)>,
}

impl NewTopic {
    /// Returns a topic whose replicas the controller assigns.
    #[must_use]
    pub fn auto_assigned(name: &str, partitions: i32, replicas: i16) -> Self {
        Self {
            name: name.to_owned(),
            partitions,
            replicas,
            ..Self::default()
        }
    }

    /// Returns a topic with an explicit replica list for each partition.
    #[must_use]
    pub fn with_assignment(name: &str, assignment: &[&[i32]]) -> Self {
        Self {
            name: name.to_owned(),
            partitions: -1,
            replicas: -1,
            assignment: assignment
                .iter()
                .map(|replicas| replicas.to_vec())
                .collect(),
            ..Self::default()
        }
    }

    #[must_use]
    pub fn with_config(mut self, name: &str, value: &str) -> Self {
        self.configs.push((name.to_owned(), value.to_owned()));
        self
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn to_creatable_topic(&self) -> CreatableTopic {
        let assignments = self
            .assignment
            .iter()
            .zip(0..)
            .map(|(replicas, partition)| CreatableReplicaAssignment {
                partition_index: partition,
                broker_ids: replicas.clone(),
            });
        let configs = self
            .configs
            .iter()
            .map(|(name, value)| CreatableTopicConfig {
                name: text(name),
                value: Some(text(value)),
            });
        CreatableTopic {
            name: text(&self.name),
            num_partitions: self.partitions,
            replication_factor: self.replicas,
            assignments: assignments.collect(),
            configs: configs.collect(),
            ..Default::default()
        }
    }

    pub(super) fn partition_count(&self) -> usize {
        match self.assignment.len() {
            0 => usize::try_from(self.partitions).unwrap_or(0),
            count => count,
        }
    }
}

fn text(text: &str) -> Text {
    Text::from(text)
}
