//! The topic list, with a health summary for each topic.

use client::{Cluster, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::Failure;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicSummary {
    pub name: String,
    pub partitions: usize,
    /// The highest replication factor of any partition.
    pub replicas: usize,
    /// `good`, `N under-replicated` or `N without a leader`.
    pub health: String,
    #[serde(skip)]
    pub leaderless: usize,
    #[serde(skip)]
    pub under_replicated: usize,
    #[serde(skip)]
    pub state: TopicState,
}

impl TopicSummary {
    pub fn new(state: TopicState) -> Self {
        let partitions = || state.partitions.iter();
        let leaderless = partitions().filter(|it| it.leader < 0).count();
        let under_replicated = partitions().filter(|it| it.is_under_replicated()).count();
        Self {
            name: state.name.clone(),
            partitions: state.partitions.len(),
            replicas: state.replication_factor(),
            health: match (leaderless, under_replicated) {
                (0, 0) => "good".to_owned(),
                (0, _) => format!("{under_replicated} under-replicated"),
                _ => format!("{leaderless} without a leader"),
            },
            leaderless,
            under_replicated,
            state,
        }
    }
}

/// Lists all topics by name, including internal ones.
pub fn list(cluster: &mut Cluster) -> Result<Vec<TopicSummary>, Failure> {
    let topics = cluster.with_adding_replicas(|cluster| cluster.topics(None))?;
    Ok(topics.into_iter().map(TopicSummary::new).collect())
}
