//! Leader elections requested by an administrator (KIP-460).

use std::collections::BTreeMap;

use metadata::{PartitionRegistration, Record, Topic};
use types::PartitionIndex;

use super::change::{PartitionChange, new_leader};
use super::election::Election;
use super::recovery::Recoveries;
use crate::decision::Decision;
use crate::policy::Cluster;

#[derive(Clone, Copy, Debug)]
pub enum ElectionType<'a> {
    /// Elect the first replica.
    Preferred,
    /// Elect the live replica of a leaderless partition that has reported the best log, even if it
    /// lacks committed records and the topic disallows unclean elections.
    Unclean(&'a Recoveries),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ElectionTarget {
    /// Topic name, not yet validated.
    pub topic: String,
    pub partition: PartitionIndex,
}

/// The partitions of an ElectLeaders request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PartitionsToElect {
    /// All partitions. The response omits those that need no election.
    All,
    Listed(Vec<ElectionTarget>),
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ElectLeaderError {
    #[error("No such topic as {0}")]
    UnknownTopic(String),
    #[error("No such partition as {}-{}", .0.topic, .0.partition)]
    UnknownPartition(ElectionTarget),
    /// The preferred replica already leads or, for an unclean election, the partition has a leader.
    #[error("Leader election not needed for topic partition.")]
    NotNeeded,
    /// The preferred replica is offline or not in the ISR.
    #[error("The preferred leader was not available.")]
    PreferredLeaderNotAvailable,
    /// All replicas are offline.
    #[error("Eligible topic partition leaders are not available.")]
    EligibleLeadersNotAvailable,
}

/// Handles ElectLeaders, returning one result per partition.
pub fn decide_elect_leaders(
    cluster: Cluster<'_>,
    election: ElectionType<'_>,
    partitions: &PartitionsToElect,
) -> Decision<BTreeMap<ElectionTarget, Result<(), ElectLeaderError>>> {
    let mut records = Vec::new();
    let mut results = BTreeMap::new();
    match partitions {
        PartitionsToElect::All => {
            for topic in cluster.image.topics().iter() {
                for (&index, partition) in topic.partitions.iter() {
                    let result = elect_partition_leader(
                        cluster,
                        election,
                        topic,
                        index,
                        partition,
                        &mut records,
                    );
                    if result != Err(ElectLeaderError::NotNeeded) {
                        results.insert(
                            ElectionTarget {
                                topic: topic.name.to_string(),
                                partition: index,
                            },
                            result,
                        );
                    }
                }
            }
        }
        PartitionsToElect::Listed(targets) => {
            for target in targets {
                // Skip duplicate partitions.
                if !results.contains_key(target) {
                    let result = elect_target(cluster, election, target, &mut records);
                    results.insert(target.clone(), result);
                }
            }
        }
    }
    Decision::splittable(records, results)
}

fn elect_target(
    cluster: Cluster<'_>,
    election: ElectionType<'_>,
    target: &ElectionTarget,
    records: &mut Vec<Record>,
) -> Result<(), ElectLeaderError> {
    let topic = cluster.image.topic(&target.topic);
    let topic = topic.ok_or_else(|| ElectLeaderError::UnknownTopic(target.topic.clone()))?;
    let partition = topic.partition(target.partition);
    let partition = partition.ok_or_else(|| ElectLeaderError::UnknownPartition(target.clone()))?;
    elect_partition_leader(
        cluster,
        election,
        topic,
        target.partition,
        partition,
        records,
    )
}

pub(crate) fn elect_partition_leader(
    cluster: Cluster<'_>,
    election: ElectionType<'_>,
    topic: &Topic,
    index: PartitionIndex,
    partition: &PartitionRegistration,
    records: &mut Vec<Record>,
) -> Result<(), ElectLeaderError> {
    let needed = match election {
        ElectionType::Preferred => partition.leader != partition.preferred_leader(),
        ElectionType::Unclean(_) => !partition.has_leader(),
    };
    if !needed {
        return Err(ElectLeaderError::NotNeeded);
    }
    let mut change = PartitionChange::new(
        cluster,
        cluster.topic_policy(topic),
        topic.id,
        index,
        partition,
    );
    change.election = match election {
        ElectionType::Preferred => Election::Preferred,
        ElectionType::Unclean(recoveries) => recoveries
            .best_live_replica(cluster, (topic.id, index))
            .map_or(Election::Online, Election::Compared),
    };
    let record = change.build();
    let elected = record.as_ref().and_then(new_leader);
    match (election, elected) {
        (ElectionType::Preferred, elected) if elected != Some(partition.preferred_leader()) => {
            Err(ElectLeaderError::PreferredLeaderNotAvailable)
        }
        (ElectionType::Unclean(_), None) => Err(ElectLeaderError::EligibleLeadersNotAvailable),
        _ => {
            records.extend(record.map(Record::from));
            Ok(())
        }
    }
}
