//! Diagnoses a partition, lists its leader candidates, and estimates the records that each would
//! lose.
//!
//! `collect` queries the cluster, `reasons` analyzes the results, and `view` presents them.

mod facts;
#[doc(hidden)]
pub mod fixtures;
mod problems;
mod reasons;
#[cfg(test)]
mod tests;
mod text;
mod view;

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::thread;
use std::time::Duration;

use client::{ClientError, Cluster, PartitionName, PartitionState, RegisteredBroker, ReplicaLog};
use protocol::ErrorCode;

use crate::{Failure, partition_names};
pub use facts::PartitionSnapshot;
use facts::{BrokerStatus, ProbeError, ReplicaSnapshot};
pub use view::{
    ElectionLoss, EpochEndOffset, ExplainedProblem, ExplainedReplica, LeaderCandidate,
    PartitionExplanation, RecordedLoss,
};

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// Explains the state of a partition. Fails if it does not exist.
pub fn explain(
    cluster: &mut Cluster,
    name: &PartitionName,
) -> Result<PartitionExplanation, Failure> {
    let count = cluster.find_topic(&name.topic)?;
    if !usize::try_from(name.index).is_ok_and(|index| index < count) {
        let failure = partition_names::unknown_partition_error(&name.topic, name.index, count);
        let code = ErrorCode::UnknownTopicOrPartition.code();
        return Err(failure.with_cause(ClientError::rejected(name.to_string(), code, None)));
    }
    Ok(PartitionExplanation::new(&collect(name, cluster)?))
}

/// The number of records that an election would lose.
pub struct LossEstimate {
    /// The replica that would be elected.
    pub leader: i32,
    pub records: i64,
    /// `false` if `records` is only a lower bound, because a log is missing or unreachable.
    pub is_exact: bool,
}

/// Estimates the loss of an unclean election. Returns `None` if no replica could be elected.
pub fn unclean_loss(
    name: &PartitionName,
    cluster: &mut Cluster,
) -> Result<Option<LossEstimate>, Failure> {
    let facts = collect(name, cluster)?;
    let explanation = reasons::explain(&facts);
    let chosen = reasons::predicted_leader(&facts, &explanation.candidates);
    Ok(chosen.map(|chosen| LossEstimate {
        leader: chosen.broker,
        records: chosen.lost_records(),
        is_exact: chosen.is_loss_exact(&facts),
    }))
}

/// Collects the partition's metadata, and the log state of each replica from its broker.
fn collect(name: &PartitionName, cluster: &mut Cluster) -> Result<PartitionSnapshot, Failure> {
    let mut topics = cluster.describe_topics(Some(std::slice::from_ref(&name.topic)))?;
    for topic in &mut topics {
        topic.partitions.retain(|it| it.index == name.index);
    }
    let tiers = cluster.tier_statuses(&topics)?.remove(&name.topic);
    let mut partitions = topics.into_iter().flat_map(|topic| topic.partitions);
    let state = partitions.next();
    let mut state =
        state.ok_or_else(|| Failure::failed(format!("{name} does not exist any more")))?;
    let topic = [name.topic.as_str()];
    let min_in_sync = cluster.min_in_sync(&topic)?.into_values().next();
    let unclean = cluster.topic_setting(&topic, "unclean.leader.election.enable")?;
    // Continue without reassignment details if the cluster does not return them.
    let reassignments = cluster.reassignments_if_available().unwrap_or_default();
    let mut removing = Vec::new();
    if let Some(reassignment) = reassignments.into_iter().find(|it| it.partition == *name) {
        (state.adding, removing) = (reassignment.adding, reassignment.removing);
    }
    let brokers: BTreeMap<i32, RegisteredBroker> = cluster
        .registered_brokers()?
        .into_iter()
        .map(|broker| (broker.broker.id, broker))
        .collect();
    let replicas = thread::scope(|scope| {
        let (state, cluster) = (&state, &*cluster);
        let spawn = |&id: &i32| {
            let broker = brokers.get(&id);
            scope.spawn(fail_stop::inherit_scope(move || {
                (id, collect_replica_state(name, state, broker, cluster))
            }))
        };
        let threads: Vec<_> = state.replicas.iter().map(spawn).collect();
        let results = threads.into_iter().map(|thread| thread.join());
        results
            .map(|result| result.unwrap_or_else(|panic| resume_unwind(panic)))
            .collect()
    });
    Ok(PartitionSnapshot {
        partition: name.clone(),
        min_in_sync: min_in_sync.unwrap_or(1),
        unclean_enabled: unclean.values().next().is_some_and(|value| value == "true"),
        removing,
        replicas,
        state,
        is_tiered: tiers.is_some(),
        storage: tiers.and_then(|tiers| tiers.get(&name.index).map(Into::into)),
    })
}

fn collect_replica_state(
    name: &PartitionName,
    state: &PartitionState,
    broker: Option<&RegisteredBroker>,
    cluster: &Cluster,
) -> ReplicaSnapshot {
    let Some(broker) = broker else {
        return ReplicaSnapshot {
            status: BrokerStatus::Unregistered,
            log: Err(ProbeError::Unreachable("it has no address".to_owned())),
            problems: Vec::new(),
            set_aside: Vec::new(),
            conditions: None,
        };
    };
    let (log, problems) = match cluster.replica_problems(&broker.broker, &name.topic) {
        Ok(problems) => {
            let mut problems = problems.unwrap_or_default();
            problems.retain(|it| it.partition == *name && it.kind != "set_aside_unconfirmed");
            let log = match problems.iter().any(|problem| problem.kind == "stalled") {
                // Do not query a replica whose disk I/O is stuck, because that would block one of
                // the broker's request threads.
                true => Err(ProbeError::Rejected("it is stalled".to_owned())),
                false => probe(name, state, broker, cluster),
            };
            (log, problems)
        }
        Err(error) => (Err(to_probe_error(&error)), Vec::new()),
    };
    let (set_aside, problems) = problems.into_iter().partition(|it| it.is_set_aside());
    let conditions =
        (state.leader < 0 && !broker.fenced).then(|| cluster.election_conditions(&broker.broker));
    ReplicaSnapshot {
        status: match broker.fenced {
            true => BrokerStatus::Fenced,
            false => BrokerStatus::Live,
        },
        log,
        problems,
        set_aside,
        conditions: conditions.and_then(Result::ok),
    }
}

fn probe(
    name: &PartitionName,
    state: &PartitionState,
    broker: &RegisteredBroker,
    cluster: &Cluster,
) -> Result<ReplicaLog, ProbeError> {
    let timeout = cluster.timeout().min(PROBE_TIMEOUT);
    let log = cluster.probe(&broker.broker, name, state.leader_epoch, timeout);
    log.map_err(|error| to_probe_error(&error))?
        .ok_or(ProbeError::NoReplica)
}

fn to_probe_error(error: &ClientError) -> ProbeError {
    match error {
        ClientError::Disconnected { reason, .. } => ProbeError::Unreachable(reason.clone()),
        ClientError::TimedOut { .. } | ClientError::Unreachable { .. } => {
            ProbeError::Unreachable("no answer in time".to_owned())
        }
        error if error.code() == Some(ErrorCode::KafkaStorageError) => {
            ProbeError::DirectoryFailed(error.to_string())
        }
        error if error.is_denied() => ProbeError::Denied(error.to_string()),
        error => ProbeError::Rejected(error.to_string()),
    }
}
