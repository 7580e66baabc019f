//! Assignment of replicas to log directories, and log directory failures (KIP-858).

use std::collections::BTreeMap;

use metadata::{BrokerRegistration, LeaderRecoveryState, PartitionRegistration, Record};
use types::{BrokerEpoch, BrokerId, DirectoryId, PartitionIndex, TopicId};

use super::heartbeat::registration_change;
use super::{StaleBrokerEpoch, check_broker_epoch};
use crate::decision::Decision;
use crate::partitions::change::PartitionChange;
use crate::policy::Cluster;

/// The log directory in which a broker stores one replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DirectoryAssignment {
    pub directory: DirectoryId,
    pub topic: TopicId,
    pub partition: PartitionIndex,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AssignDirectoryError {
    #[error("No topic has that id.")]
    UnknownTopic,
    #[error("The topic has no such partition.")]
    UnknownPartition,
    #[error("The broker is not a replica of the partition.")]
    NotAReplica,
}

/// Handles AssignReplicasToDirs, returning one result per assignment in request order. A replica in
/// an offline directory leaves the ISR and loses leadership. Fails if the broker epoch is stale.
pub fn decide_assign_replicas_to_directories(
    cluster: Cluster<'_>,
    broker: BrokerId,
    broker_epoch: BrokerEpoch,
    assignments: &[DirectoryAssignment],
) -> Result<Decision<Vec<Result<(), AssignDirectoryError>>>, StaleBrokerEpoch> {
    let registration = check_broker_epoch(cluster.image, broker, broker_epoch)?;
    let mut results = Vec::with_capacity(assignments.len());
    let mut valid_assignments = BTreeMap::new();
    for assignment in assignments {
        let result = check_replica(cluster, broker, assignment);
        if result.is_ok() {
            valid_assignments.insert(
                (assignment.topic, assignment.partition),
                assignment.directory,
            );
        }
        results.push(result);
    }
    let mut records = Vec::new();
    for ((topic, index), directory) in valid_assignments {
        let Some(topic) = cluster.image.topics().by_id(topic) else {
            continue;
        };
        let Some(partition) = topic.partition(index) else {
            continue;
        };
        let policy = cluster.topic_policy(topic);
        let mut change = PartitionChange::new(cluster, policy, topic.id, index, partition);
        change.directories.insert(broker, directory);
        let before = partition.directory(broker);
        let old_directory_offline = before.is_some_and(|before| {
            !before.is_reserved() && !registration.has_online_directory(before)
        });
        if !registration.has_online_directory(directory) {
            withdraw_replica(&mut change, broker);
            // A replica in `LOST_DIRECTORY` is only temporarily offline; its log is intact.
            if directory != metadata::LOST_DIRECTORY || old_directory_offline {
                change.mark_data_lost(broker);
            }
            // A sole replica reports this if its records may be on another broker.
            if directory == metadata::INCOMPLETE_DIRECTORY && partition.replicas == [broker] {
                change.leader_recovery_state = LeaderRecoveryState::Recovering;
            }
        } else if old_directory_offline && before != Some(directory) {
            // The replica's old directory is gone, so this log was recreated from scratch.
            change.mark_data_lost(broker);
        }
        records.extend(change.build().map(Record::from));
    }
    Ok(Decision::splittable(records, results))
}

fn check_replica(
    cluster: Cluster<'_>,
    broker: BrokerId,
    assignment: &DirectoryAssignment,
) -> Result<(), AssignDirectoryError> {
    let topic = cluster
        .image
        .topics()
        .by_id(assignment.topic)
        .ok_or(AssignDirectoryError::UnknownTopic)?;
    let partition = topic
        .partition(assignment.partition)
        .ok_or(AssignDirectoryError::UnknownPartition)?;
    if partition.replicas.contains(&broker) {
        Ok(())
    } else {
        Err(AssignDirectoryError::NotAReplica)
    }
}

fn withdraw_replica(change: &mut PartitionChange<'_>, broker: BrokerId) {
    change.in_sync.retain(|&member| member != broker);
    change.excluded_leaders.push(broker);
}

/// Appends the records for a broker's newly failed log directories. The replicas in them leave the
/// ISR and also the ELR, because a failed disk may come back without its latest writes. The
/// directories are then removed from the registration.
pub(super) fn append_directory_failure_records(
    cluster: Cluster<'_>,
    broker: &BrokerRegistration,
    offline: &[DirectoryId],
    records: &mut Vec<Record>,
) {
    let failed: Vec<_> = broker
        .log_dirs
        .iter()
        .filter(|directory| offline.contains(directory))
        .collect();
    if failed.is_empty() {
        return;
    }
    let is_lost = |partition: &PartitionRegistration| {
        let is_affected = partition.in_sync.contains(&broker.id)
            || partition.eligible_leaders.contains(&broker.id)
            || partition.leader == broker.id;
        is_affected
            && partition
                .directory(broker.id)
                .is_some_and(|directory| failed.contains(&&directory))
    };
    for topic in cluster.image.topics().iter() {
        let mut policy = None;
        for (&index, partition) in topic
            .partitions
            .iter()
            .filter(|(_, partition)| is_lost(partition))
        {
            let policy = *policy.get_or_insert_with(|| cluster.topic_policy(topic));
            let mut change = PartitionChange::new(cluster, policy, topic.id, index, partition);
            change.mark_data_lost(broker.id);
            records.extend(change.build().map(Record::from));
        }
    }
    let online: Vec<_> = broker
        .log_dirs
        .iter()
        .copied()
        .filter(|directory| !offline.contains(directory))
        .collect();
    // The record cannot express an empty list. A broker without log directories shuts down.
    if !online.is_empty() {
        records.push(registration_change(broker, |change| {
            change.log_dirs = online
        }));
    }
}
