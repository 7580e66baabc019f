//! The partition map: the state of each replica, by partition and broker.
//!
//! The map needs only the metadata of one broker, so it is available during a failover and without
//! an active controller.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use client::{Cluster, PartitionState, RegisteredBroker, TopicState};
use schemars::JsonSchema;
use serde::Serialize;

use super::ClusterStatus;
use crate::Failure;

/// Maximum number of cells on a page. A larger cluster is grouped by topic.
const CELLS_MAX: usize = 2000;
const TOPICS_PER_PAGE: usize = 15;

/// The metadata from which maps are built.
#[derive(Debug)]
pub struct Placement {
    pub brokers: Vec<RegisteredBroker>,
    /// Ordered by name.
    pub topics: Vec<TopicState>,
}

/// One page of the partition map.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartitionMap {
    /// The columns, ordered by rack and ID.
    pub brokers: Vec<MapBroker>,
    /// The partitions that are shown individually. Worst first if there are several pages.
    pub partitions: Vec<MapPartition>,
    /// The topics that are summarized instead, worst first: the internal topics, or all topics if
    /// the map would have more than 2,000 cells.
    pub topics: Vec<MapTopic>,
    /// Number of partitions in each condition, on all pages.
    pub conditions: BTreeMap<MapCondition, usize>,
    /// The number of this page, starting at 1.
    pub page: usize,
    pub pages: usize,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct MapBroker {
    pub broker: i32,
    pub rack: Option<String>,
    /// False if the broker is fenced or not registered.
    pub live: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct MapPartition {
    pub topic: String,
    pub partition: i32,
    pub leader: Option<i32>,
    pub condition: MapCondition,
    /// The state of each replica, by broker ID.
    pub replicas: BTreeMap<i32, MapReplica>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct MapTopic {
    pub topic: String,
    pub internal: bool,
    /// Number of partitions in each condition.
    pub conditions: BTreeMap<MapCondition, usize>,
    /// Number of replicas in each state, by broker ID.
    pub replicas: BTreeMap<i32, BTreeMap<MapReplica, usize>>,
}

/// The condition of a partition, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MapCondition {
    Offline,
    UnderReplicated,
    Moving,
    Good,
}

/// The state of a replica. It is `moving` while a reassignment is adding it, and `behind` if it is
/// online but not in the ISR.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MapReplica {
    Leader,
    InSync,
    Behind,
    Moving,
    Offline,
}

impl Placement {
    /// Also asks the controller for the ongoing reassignments, if a replica is out of sync.
    pub fn query(cluster: &mut Cluster) -> Result<Self, Failure> {
        let topics = cluster.with_adding_replicas(|cluster| cluster.topics(None))?;
        Ok(Self {
            topics,
            brokers: cluster.registered_brokers()?,
        })
    }

    /// Queries only one broker. The reassignments come from an earlier `status`; without one, a
    /// moving replica appears as behind.
    pub fn query_one_broker(
        cluster: &mut Cluster,
        status: Option<&ClusterStatus>,
    ) -> Result<Self, Failure> {
        let fenced = status
            .iter()
            .flat_map(|it| &it.members)
            .filter(|it| it.fenced);
        cluster.avoid_brokers(&fenced.map(|it| it.broker.id).collect::<Vec<_>>())?;
        let mut placement = Self {
            topics: cluster.topics(None)?,
            brokers: cluster.registered_brokers()?,
        };
        placement.copy_adding_replicas(status.map_or(&[], |it| &it.topics));
        Ok(placement)
    }

    fn copy_adding_replicas(&mut self, earlier: &[TopicState]) {
        for topic in &mut self.topics {
            let Ok(position) = earlier.binary_search_by(|it| it.name.cmp(&topic.name)) else {
                continue;
            };
            for (now, before) in topic
                .partitions
                .iter_mut()
                .zip(&earlier[position].partitions)
            {
                if now.replicas == before.replicas {
                    now.adding.clone_from(&before.adding);
                }
            }
        }
    }

    /// Returns a hash of the live brokers, leaders, replicas and ISRs.
    pub fn fingerprint(&self) -> u64 {
        fingerprint(&self.brokers, &self.topics)
    }

    /// Returns whether `status` has the same live brokers, leaders, replicas and ISRs.
    pub fn matches(&self, status: &ClusterStatus) -> bool {
        self.fingerprint() == fingerprint(&status.members, &status.topics)
    }

    /// Returns whether a broker is fenced, or a partition is offline or under-replicated.
    pub fn is_degraded(&self) -> bool {
        self.brokers.iter().any(|it| it.fenced)
            || self
                .partitions()
                .any(|it| condition(it) < MapCondition::Moving)
    }

    pub fn partitions(&self) -> impl Iterator<Item = &PartitionState> {
        self.topics.iter().flat_map(|topic| &topic.partitions)
    }

    /// Returns the brokers that are registered or have replicas, ordered by rack and ID.
    pub fn columns(&self) -> Vec<MapBroker> {
        let mut ids: BTreeSet<i32> = self.brokers.iter().map(|it| it.broker.id).collect();
        ids.extend(self.partitions().flat_map(|it| &it.replicas));
        let columns = ids.into_iter().map(|broker| {
            let member = self.brokers.iter().find(|it| it.broker.id == broker);
            MapBroker {
                broker,
                rack: member.and_then(|it| it.broker.rack.clone()),
                live: member.is_some_and(|it| !it.fenced),
            }
        });
        let mut columns: Vec<MapBroker> = columns.collect();
        columns.sort_by_key(|it| (it.rack.is_none(), it.rack.clone()));
        columns
    }

    /// Returns a page of the map of one topic, or of all topics. `page` is clamped to the existing
    /// pages, and an unknown topic has an empty map.
    pub fn map(&self, topic: Option<&str>, page: usize) -> PartitionMap {
        let brokers = self.columns();
        let rows_max = (CELLS_MAX / brokers.len().max(1)).max(1);
        let selected = self
            .topics
            .iter()
            .filter(|it| topic.is_none_or(|name| name == it.name));
        let conditions = count_conditions(selected.clone().flat_map(|it| &it.partitions));
        let (mut detailed, mut summarized): (Vec<_>, Vec<_>) =
            selected.partition(|it| topic.is_some() || !it.internal);
        let row_count: usize = detailed.iter().map(|it| it.partitions.len()).sum();
        if topic.is_none() && row_count > rows_max {
            summarized.append(&mut detailed);
        }
        summarized.sort_by_cached_key(|topic| {
            let worst = count_conditions(topic.partitions.iter()).pop_first();
            let worst = worst.filter(|(condition, _)| *condition != MapCondition::Good);
            let (condition, count) = worst.unwrap_or((MapCondition::Good, 0));
            (condition, Reverse(count), topic.internal)
        });
        let rows = detailed
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it)));
        let mut rows: Vec<_> = rows.collect();
        // Rows on a single page keep their position, so that a failover is easy to follow.
        if rows.len() > rows_max {
            rows.sort_by_key(|(_, partition)| condition(partition));
        }
        let topic_pages = summarized.len().div_ceil(TOPICS_PER_PAGE);
        let pages = rows.len().div_ceil(rows_max).max(topic_pages).max(1);
        let page = page.clamp(1, pages);
        let rows = rows.chunks(rows_max).nth(page - 1).unwrap_or_default();
        let topics = summarized
            .chunks(TOPICS_PER_PAGE)
            .nth(page - 1)
            .unwrap_or_default();
        PartitionMap {
            brokers,
            partitions: rows
                .iter()
                .map(|(topic, it)| map_partition(topic, it))
                .collect(),
            topics: topics.iter().copied().map(summarize_topic).collect(),
            conditions,
            page,
            pages,
        }
    }
}

fn fingerprint(brokers: &[RegisteredBroker], topics: &[TopicState]) -> u64 {
    let mut hasher = DefaultHasher::new();
    for member in brokers {
        (member.broker.id, member.fenced).hash(&mut hasher);
    }
    for partition in topics.iter().flat_map(|topic| &topic.partitions) {
        (partition.leader, &partition.replicas, &partition.in_sync).hash(&mut hasher);
    }
    hasher.finish()
}

fn condition(partition: &PartitionState) -> MapCondition {
    if partition.leader < 0 {
        MapCondition::Offline
    } else if partition.is_under_replicated() {
        MapCondition::UnderReplicated
    } else if partition.in_sync.len() < partition.replicas.len() {
        MapCondition::Moving
    } else {
        MapCondition::Good
    }
}

fn count_conditions<'a>(
    partitions: impl Iterator<Item = &'a PartitionState>,
) -> BTreeMap<MapCondition, usize> {
    let mut counts = BTreeMap::new();
    for partition in partitions {
        *counts.entry(condition(partition)).or_default() += 1;
    }
    counts
}

fn replica_states(partition: &PartitionState) -> impl Iterator<Item = (i32, MapReplica)> {
    partition.replicas.iter().map(|&broker| {
        // The last replica can remain in the ISR while it is offline.
        let state = if partition.offline.contains(&broker) {
            MapReplica::Offline
        } else if partition.leader == broker {
            MapReplica::Leader
        } else if partition.in_sync.contains(&broker) {
            MapReplica::InSync
        } else if partition.adding.contains(&broker) {
            MapReplica::Moving
        } else {
            MapReplica::Behind
        };
        (broker, state)
    })
}

fn map_partition(topic: &str, partition: &PartitionState) -> MapPartition {
    MapPartition {
        topic: topic.to_owned(),
        partition: partition.index,
        leader: (partition.leader >= 0).then_some(partition.leader),
        condition: condition(partition),
        replicas: replica_states(partition).collect(),
    }
}

fn summarize_topic(topic: &TopicState) -> MapTopic {
    let mut replicas: BTreeMap<i32, BTreeMap<MapReplica, usize>> = BTreeMap::new();
    for (broker, state) in topic.partitions.iter().flat_map(replica_states) {
        *replicas
            .entry(broker)
            .or_default()
            .entry(state)
            .or_default() += 1;
    }
    MapTopic {
        topic: topic.name.clone(),
        internal: topic.internal,
        conditions: count_conditions(topic.partitions.iter()),
        replicas,
    }
}
