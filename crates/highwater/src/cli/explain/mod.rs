//! `highwater explain`: diagnoses a partition, lists its leader candidates, and estimates the
//! records that each would lose.
//!
//! [`collect`] queries the cluster, [`reasons::explain`] analyzes the results, and [`text`] formats
//! them as text or JSON.

mod facts;
mod problems;
mod reasons;
#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeMap;
use std::time::Duration;

use client::{ClientError, Cluster, PartitionName, PartitionState, RegisteredBroker, ReplicaLog};
use protocol::ErrorCode;

use super::arguments::ExplainCommand;
use super::output::{self, Output};
use super::{Failure, partition_names};
use facts::{BrokerStatus, PartitionSnapshot, ProbeError, ReplicaSnapshot};

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) fn run(
    command: &ExplainCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    let name = match topics.iter().find(|it| it.name == command.partition) {
        // The index is optional for a topic with one partition.
        Some(topic) if topic.partitions.len() == 1 => partition_names::all_partitions(topic).next(),
        Some(_) | None => None,
    };
    let name = match name {
        Some(name) => name,
        None => partition_names::partition(&command.partition, &topics)?,
    };
    let facts = collect(&name, cluster)?;
    let explanation = reasons::explain(&facts);
    match output.is_json() {
        true => output.print_json(&text::json(&facts, &explanation)),
        false => output::print_text(&text::text(&facts, &explanation)),
    }
}

/// The number of records that an election would lose.
pub(crate) struct LossEstimate {
    pub(crate) records: i64,
    /// `false` if `records` is only a lower bound, because a replica cannot be reached.
    pub(crate) is_exact: bool,
}

/// Estimates the loss of an unclean election. Returns `None` if no replica could be elected.
pub(crate) fn unclean_loss(
    name: &PartitionName,
    cluster: &mut Cluster,
) -> Result<Option<LossEstimate>, Failure> {
    let facts = collect(name, cluster)?;
    let explanation = reasons::explain(&facts);
    let chosen = reasons::predicted_leader(&facts, &explanation.candidates);
    Ok(chosen.map(|chosen| match &chosen.loss {
        Some(loss) => LossEstimate {
            records: loss.records(),
            is_exact: loss.unreachable_replicas.is_empty(),
        },
        None => LossEstimate {
            records: 0,
            is_exact: facts.log(chosen.broker).is_some(),
        },
    }))
}

/// Collects the partition's metadata, and the log state of each replica from its broker.
fn collect(name: &PartitionName, cluster: &mut Cluster) -> Result<PartitionSnapshot, Failure> {
    let topics = cluster.describe_topics(Some(std::slice::from_ref(&name.topic)))?;
    let mut partitions = topics.into_iter().flat_map(|topic| topic.partitions);
    let state = partitions.find(|it| it.index == name.index);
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
    let replicas = state.replicas.iter().map(|&id| {
        let facts = collect_replica_state(name, &state, brokers.get(&id), cluster);
        (id, facts)
    });
    Ok(PartitionSnapshot {
        partition: name.clone(),
        min_in_sync: min_in_sync.unwrap_or(1),
        unclean_enabled: unclean.values().next().is_some_and(|value| value == "true"),
        removing,
        replicas: replicas.collect(),
        state,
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
        };
    };
    let (log, problems) = match cluster.replica_problems(&broker.broker, &name.topic) {
        Ok(problems) => {
            let mut problems = problems.unwrap_or_default();
            problems.retain(|problem| problem.partition == *name);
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
    ReplicaSnapshot {
        status: match broker.fenced {
            true => BrokerStatus::Fenced,
            false => BrokerStatus::Live,
        },
        log,
        problems,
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
