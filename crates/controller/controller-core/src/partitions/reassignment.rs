//! Partition reassignment (KIP-455). New replicas are added first, and the old ones are removed
//! once the new ones are in sync.

use std::collections::BTreeMap;

use metadata::{LeaderRecoveryState, PartitionRegistration, Record, Topic};
use types::{BrokerId, PartitionIndex, TopicName};

use super::change::PartitionChange;
use super::election::Election;
use crate::decision::Decision;
use crate::policy::Cluster;
use crate::topics::{AssignmentError, check_assignment};

/// The requested reassignment of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReassignmentTarget {
    /// Topic name, not yet validated.
    pub topic: String,
    pub partition: PartitionIndex,
    /// The target replicas, preferred leader first, or `None` to cancel the reassignment.
    pub replicas: Option<Vec<BrokerId>>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReassignError {
    #[error("Unable to find a topic named {0}.")]
    UnknownTopic(String),
    #[error("Unable to find partition {0}:{1}.")]
    UnknownPartition(String, PartitionIndex),
    #[error("No partition reassignment is in progress.")]
    NoReassignmentInProgress,
    #[error("{0}")]
    InvalidAssignment(AssignmentError),
    /// The replication factor would change, which the request does not allow.
    #[error("The replication factor is changed from {from} to {to}")]
    ReplicationFactorChanges { from: usize, to: usize },
    /// Cancelling requires an unclean election, which the topic does not allow, because none of the
    /// original replicas is in sync.
    #[error(
        "Unable to revert partition assignment for {0}:{1} because it would require an unclean \
         leader election. Set unclean.leader.election.enable=true on the topic to allow it."
    )]
    WouldBeUnclean(String, PartitionIndex),
}

/// One result per target, in request order.
pub type ReassignResults = Vec<Result<(), ReassignError>>;

/// Starts, changes or cancels reassignments. Unless `factor_may_change` is set, each target must
/// keep the replication factor that the partition had before any ongoing reassignment.
pub fn decide_alter_reassignments(
    cluster: Cluster<'_>,
    targets: &[ReassignmentTarget],
    factor_may_change: bool,
) -> Decision<ReassignResults> {
    let mut records = Vec::new();
    let mut results = Vec::with_capacity(targets.len());
    let mut seen = BTreeMap::new();
    for (position, target) in targets.iter().enumerate() {
        // If a partition is listed more than once, the last target wins.
        seen.insert((target.topic.as_str(), target.partition), position);
    }
    for (position, target) in targets.iter().enumerate() {
        let last = seen.get(&(target.topic.as_str(), target.partition)) == Some(&position);
        let decided = reassign(cluster, target, factor_may_change);
        results.push(decided.map(|record| {
            if last {
                records.extend(record);
            }
        }));
    }
    Decision::atomic(records, results)
}

fn reassign(
    cluster: Cluster<'_>,
    target: &ReassignmentTarget,
    factor_may_change: bool,
) -> Result<Option<Record>, ReassignError> {
    let topic = cluster.image.topic(&target.topic);
    let topic = topic.ok_or_else(|| ReassignError::UnknownTopic(target.topic.clone()))?;
    let index = target.partition;
    let partition = topic.partition(index);
    let partition =
        partition.ok_or_else(|| ReassignError::UnknownPartition(target.topic.clone(), index))?;
    match &target.replicas {
        None => cancel_reassignment(cluster, topic, index, partition),
        Some(replicas) => {
            let (from, to) = (partition.replication_factor(), replicas.len());
            if !factor_may_change && from != to {
                return Err(ReassignError::ReplicationFactorChanges { from, to });
            }
            check_assignment(cluster.image, replicas, None)
                .map_err(ReassignError::InvalidAssignment)?;
            Ok(reassignment_record(
                cluster, topic, index, partition, replicas,
            ))
        }
    }
}

/// Starts or changes a reassignment. The caller has validated `target`.
pub(crate) fn reassignment_record(
    cluster: Cluster<'_>,
    topic: &Topic,
    index: PartitionIndex,
    partition: &PartitionRegistration,
    target: &[BrokerId],
) -> Option<Record> {
    let current = &partition.replicas;
    let difference = |left: &[BrokerId], right: &[BrokerId]| {
        let mut only_left: Vec<_> = left
            .iter()
            .copied()
            .filter(|replica| !right.contains(replica))
            .collect();
        only_left.sort_unstable();
        only_left
    };
    let mut change = PartitionChange::new(
        cluster,
        cluster.topic_policy(topic),
        topic.id,
        index,
        partition,
    );
    // A reassignment must never trigger an unclean election.
    change.election = Election::Online;
    change.removing_replicas = difference(current, target);
    // Replicas added by an earlier reassignment stay in `adding_replicas` even if the new target
    // drops them, so that cancelling restores the original assignment.
    change.adding_replicas.extend(difference(target, current));
    change.adding_replicas.sort_unstable();
    change.replicas = target
        .iter()
        .chain(&change.removing_replicas)
        .copied()
        .collect();
    change.build().map(Record::from)
}

pub(crate) fn cancel_reassignment(
    cluster: Cluster<'_>,
    topic: &Topic,
    index: PartitionIndex,
    partition: &PartitionRegistration,
) -> Result<Option<Record>, ReassignError> {
    if !partition.is_reassigning() {
        return Err(ReassignError::NoReassignmentInProgress);
    }
    let policy = cluster.topic_policy(topic);
    let without_adding = |ids: &[BrokerId]| -> Vec<BrokerId> {
        ids.iter()
            .copied()
            .filter(|replica| !partition.adding_replicas.contains(replica))
            .collect()
    };
    let mut change = PartitionChange::new(cluster, policy, topic.id, index, partition);
    change.replicas = without_adding(&partition.replicas);
    change.in_sync = without_adding(&change.in_sync);
    change.adding_replicas.clear();
    change.removing_replicas.clear();
    if change.replicas.is_empty() {
        let error = AssignmentError::Empty;
        return Err(ReassignError::InvalidAssignment(error));
    }
    // With the feature disabled, the ELR is valid only while the ISR is empty.
    let is_elr_valid =
        cluster.image.eligible_leader_replicas_enabled() || partition.in_sync.is_empty();
    let no_eligible_kept = !is_elr_valid || without_adding(&partition.eligible_leaders).is_empty();
    let keeps_no_complete_replica = change.in_sync.is_empty() && no_eligible_kept;
    if keeps_no_complete_replica && !partition.has_no_complete_replica() {
        if !policy.unclean_leader_election {
            return Err(ReassignError::WouldBeUnclean(topic.name.to_string(), index));
        }
        if !cluster.image.eligible_leader_replicas_enabled() {
            // The ISR cannot be empty, so keep one replica and mark it as recovering, since it may
            // lack committed records.
            change.in_sync = change.replicas.iter().take(1).copied().collect();
            change.leader_recovery_state = LeaderRecoveryState::Recovering;
        }
    }
    Ok(change.build().map(Record::from))
}

/// Returns the final replicas and ISR if the reassignment can complete, which requires all added
/// replicas to be in sync. If the replication factor decreases or `waits_for_all` is set, all
/// remaining replicas must be in sync.
pub(super) fn completed_assignment(
    replicas: &[BrokerId],
    adding: &[BrokerId],
    removing: &[BrokerId],
    in_sync: &[BrokerId],
    waits_for_all: bool,
) -> Option<(Vec<BrokerId>, Vec<BrokerId>)> {
    if adding.is_empty() && removing.is_empty() {
        return None;
    }
    let staying = |ids: &[BrokerId]| -> Vec<BrokerId> {
        ids.iter()
            .copied()
            .filter(|replica| !removing.contains(replica))
            .collect()
    };
    let waits_for_all = waits_for_all || removing.len() > adding.len();
    let (replicas, in_sync) = (staying(replicas), staying(in_sync));
    let mut needed = replicas
        .iter()
        .filter(|replica| waits_for_all || adding.contains(replica));
    let complete = !in_sync.is_empty() && needed.all(|replica| in_sync.contains(replica));
    complete.then_some((replicas, in_sync))
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OngoingReassignment {
    pub topic: TopicName,
    pub partition: PartitionIndex,
    /// All replicas, including those being added or removed.
    pub replicas: Vec<BrokerId>,
    pub adding_replicas: Vec<BrokerId>,
    pub removing_replicas: Vec<BrokerId>,
}

/// Lists the ongoing reassignments among `partitions`, or all of them if it is `None`.
#[must_use]
pub fn list_reassignments(
    cluster: Cluster<'_>,
    partitions: Option<&[(String, Vec<PartitionIndex>)]>,
) -> Vec<OngoingReassignment> {
    let image = cluster.image;
    let ongoing = |topic: &Topic, index: PartitionIndex| {
        let partition = topic
            .partition(index)
            .filter(|partition| partition.is_reassigning())?;
        Some(OngoingReassignment {
            topic: topic.name.clone(),
            partition: index,
            replicas: partition.replicas.clone(),
            adding_replicas: partition.adding_replicas.clone(),
            removing_replicas: partition.removing_replicas.clone(),
        })
    };
    match partitions {
        None => {
            let topics = image.topics().iter();
            topics
                .flat_map(|topic| {
                    topic
                        .partitions
                        .keys()
                        .filter_map(|&index| ongoing(topic, index))
                })
                .collect()
        }
        Some(topics) => topics
            .iter()
            .filter_map(|(name, indexes)| Some((image.topic(name)?, indexes)))
            .flat_map(|(topic, indexes)| indexes.iter().filter_map(|&index| ongoing(topic, index)))
            .collect(),
    }
}
