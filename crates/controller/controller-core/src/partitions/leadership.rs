//! Updates ISRs and leaders when a broker goes offline or comes back.

use metadata::{PartitionRegistration, Record};
use types::BrokerId;

use super::change::PartitionChange;
use crate::policy::Cluster;

/// A change in broker availability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BrokerTransition<'a> {
    /// The brokers go offline with their data intact. They leave all ISRs.
    Offline(&'a [BrokerId]),
    /// The broker restarted and may have lost acknowledged records. It leaves all ISRs and ELRs.
    LostData(BrokerId),
    /// The broker is being unfenced and can be elected for leaderless partitions.
    Unfenced(BrokerId),
}

impl BrokerTransition<'_> {
    fn affects(self, partition: &PartitionRegistration) -> bool {
        match self {
            Self::Offline(brokers) => partition
                .in_sync
                .iter()
                .any(|member| brokers.contains(member)),
            Self::LostData(broker) => {
                partition.in_sync.contains(&broker) || partition.eligible_leaders.contains(&broker)
            }
            Self::Unfenced(broker) => {
                !partition.has_leader() && partition.replicas.contains(&broker)
            }
        }
    }
}

/// Appends the change records for all partitions that the transition affects.
pub(crate) fn update_affected_partitions(
    cluster: Cluster<'_>,
    transition: BrokerTransition<'_>,
    records: &mut Vec<Record>,
) {
    for topic in cluster.image.topics().iter() {
        let mut affected = topic
            .partitions
            .iter()
            .filter(|(_, partition)| transition.affects(partition))
            .peekable();
        if affected.peek().is_none() {
            continue;
        }
        let policy = cluster.topic_policy(topic);
        for (&index, partition) in affected {
            let mut change = PartitionChange::new(cluster, policy, topic.id, index, partition);
            match transition {
                BrokerTransition::Offline(brokers) => {
                    change.in_sync.retain(|member| !brokers.contains(member));
                    change.excluded_leaders = brokers.to_vec();
                }
                BrokerTransition::LostData(broker) => change.mark_data_lost(broker),
                BrokerTransition::Unfenced(broker) => change.unfencing_broker = Some(broker),
            }
            records.extend(change.build().map(Record::from));
        }
    }
}

pub(crate) fn leads_any_partition(cluster: Cluster<'_>, broker: BrokerId) -> bool {
    let mut partitions = cluster
        .image
        .topics()
        .iter()
        .flat_map(|topic| topic.partitions.values());
    partitions.any(|partition| partition.leader == broker)
}
