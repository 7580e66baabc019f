//! Plans, starts, lists and cancels partition reassignments.

mod directories;
mod leaders;
pub mod plan;
mod progress;

use std::collections::{BTreeMap, BTreeSet};

use client::{ClientError, Cluster, PartitionName, PartitionResults, Reassignment, TopicState};
use protocol::ErrorCode;
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::REJECTED;
use crate::{Failure, humanize, partition_names};
pub use directories::RequestedDirectories;
use plan::{Plan, ReassignmentPlan, TargetBroker};
pub use progress::{ReassignmentProgress, list};

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StartedReassignment {
    /// Whether the reassignment is known to have finished.
    pub done: bool,
    pub plan: ReassignmentPlan,
    /// The replicas before the reassignment.
    pub previous: ReassignmentPlan,
    /// The moves that the controller accepted.
    #[serde(skip)]
    pub moves: Plan,
    #[serde(skip)]
    pub failures: Vec<Failure>,
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct CancelledReassignments {
    /// The partitions, such as `orders-3`.
    pub cancelled: Vec<String>,
    #[serde(skip)]
    pub failures: Vec<Failure>,
}

/// Returns the current replicas of all partitions.
pub fn current_assignment(topics: &[TopicState]) -> Plan {
    let assignment_of = |topic: &TopicState| -> Vec<(PartitionName, Vec<i32>)> {
        let replicas = topic.partitions.iter().map(|it| it.replicas.clone());
        partition_names::all_partitions(topic)
            .zip(replicas)
            .collect()
    };
    topics.iter().flat_map(assignment_of).collect()
}

/// Returns the distinct topics of the partitions.
pub fn topic_names(partitions: &BTreeSet<PartitionName>) -> Vec<String> {
    let names: BTreeSet<&String> = partitions.iter().map(|it| &it.topic).collect();
    names.into_iter().cloned().collect()
}

/// Returns the brokers in `replicas` that are not in `others`.
pub fn difference(replicas: &[i32], others: &[i32]) -> Vec<i32> {
    replicas
        .iter()
        .copied()
        .filter(|it| !others.contains(it))
        .collect()
}

/// Plans an even distribution of the partitions over `brokers`. Without `replication_factor`, each
/// partition keeps its own.
pub fn spread(
    cluster: &mut Cluster,
    selected: &BTreeSet<PartitionName>,
    brokers: &[i32],
    replication_factor: Option<usize>,
) -> Result<Plan, Failure> {
    let targets = target_brokers(brokers, cluster)?;
    // A reassignment can start or end between two requests, so list them before and after.
    let before = cluster.reassignments(Some(selected));
    let topics = cluster.topics(Some(&topic_names(selected)))?;
    let after = cluster.reassignments(Some(selected));
    let mut assignment = current_assignment(&topics);
    assignment.retain(|name, _| selected.contains(name));
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let may_be_copying = partitions.any(|it| it.is_under_replicated());
    match before {
        // A dry run for healthy topics needs no permission on the cluster.
        Err(error) if error.is_denied() && !may_be_copying => {}
        before => remove_adding_replicas(&mut assignment, after?.iter().chain(&before?)),
    }
    plan::assign_replicas(&assignment, &targets, replication_factor).map_err(|reason| {
        Failure::new(
            REJECTED,
            reason,
            "`highwater cluster describe` shows the brokers.",
        )
    })
}

/// Removes the replicas that are being added, which would raise the replication factor.
fn remove_adding_replicas<'a>(
    assignment: &mut Plan,
    ongoing: impl Iterator<Item = &'a Reassignment>,
) {
    for reassignment in ongoing {
        if let Some(replicas) = assignment.get_mut(&reassignment.partition)
            && *replicas == reassignment.replicas
        {
            replicas.retain(|id| !reassignment.adding.contains(id));
        }
    }
}

/// Omits the partitions that already have their target replicas, unless an ongoing reassignment is
/// about to remove one of them.
pub fn select_moves(cluster: &mut Cluster, mut plan: Plan, current: &Plan) -> Plan {
    // ALTER implies DESCRIBE, so a user who may apply the plan may also list reassignments.
    let ongoing = cluster.reassignments_if_available().unwrap_or_default();
    let shrinking = ongoing.iter().filter(|it| !it.removing.is_empty());
    let shrinking: BTreeSet<&PartitionName> = shrinking.map(|it| &it.partition).collect();
    plan.retain(|name, replicas| current.get(name) != Some(replicas) || shrinking.contains(name));
    plan
}

/// Looks up the racks of the given brokers. Fails if one of them is not running.
fn target_brokers(brokers: &[i32], cluster: &mut Cluster) -> Result<Vec<TargetBroker>, Failure> {
    let live: BTreeMap<i32, Option<String>> = cluster
        .registered_brokers()?
        .into_iter()
        .filter(|member| !member.fenced)
        .map(|member| (member.broker.id, member.broker.rack))
        .collect();
    let distinct: BTreeSet<i32> = brokers.iter().copied().collect();
    let to_target = |broker: i32| match live.get(&broker) {
        Some(rack) => Ok(TargetBroker {
            broker,
            rack: rack.clone(),
        }),
        None => Err(Failure::new(
            REJECTED,
            format!(
                "broker {broker} is not running. Running brokers: {}",
                humanize::list(&live.keys().copied().collect::<Vec<i32>>())
            ),
            "`highwater cluster describe` shows the brokers.",
        )),
    };
    distinct.into_iter().map(to_target).collect()
}

/// Fails if the plan contains a broker that the controller would reject as unknown.
pub fn check_brokers_registered(cluster: &mut Cluster, moves: &Plan) -> Result<(), Failure> {
    let brokers = cluster.registered_brokers()?;
    let registered: Vec<i32> = brokers.iter().map(|member| member.broker.id).collect();
    for (partition, replicas) in moves {
        if let Some(broker) = replicas.iter().find(|broker| !registered.contains(broker)) {
            return Err(Failure::new(
                REJECTED,
                format!(
                    "cannot assign {partition} to broker {broker}, which is not registered. \
                     Registered brokers: {}",
                    humanize::list(&registered)
                ),
                "`highwater cluster describe` shows the brokers.",
            ));
        }
    }
    Ok(())
}

/// Starts the moves. The controller accepts or rejects each one separately.
pub fn start(
    cluster: &mut Cluster,
    moves: &Plan,
    current: &Plan,
) -> Result<StartedReassignment, Failure> {
    let requested = moves
        .iter()
        .map(|(name, replicas)| (name.clone(), Some(replicas.clone())));
    let (started, failures) = split_results(cluster.reassign(&requested.collect())?);
    let select_started = |plan: &Plan| -> Plan {
        let entry = |name: &PartitionName| Some((name.clone(), plan.get(name)?.clone()));
        started.iter().filter_map(entry).collect()
    };
    let moves = select_started(moves);
    Ok(StartedReassignment {
        done: false,
        plan: ReassignmentPlan::from(&moves),
        previous: ReassignmentPlan::from(&select_started(current)),
        moves,
        failures,
    })
}

/// Cancels the reassignments, except those that have finished in the meantime.
pub fn cancel(
    cluster: &mut Cluster,
    ongoing: &[Reassignment],
) -> Result<CancelledReassignments, Failure> {
    if ongoing.is_empty() {
        return Ok(CancelledReassignments::default());
    }
    let targets = ongoing.iter().map(|it| (it.partition.clone(), None));
    let mut results = cluster.reassign(&targets.collect())?;
    results.retain(|_, result| {
        let code = result.as_ref().err().and_then(ClientError::code);
        code != Some(ErrorCode::NoReassignmentInProgress)
    });
    let (done, failures) = split_results(results);
    Ok(CancelledReassignments {
        cancelled: done.iter().map(ToString::to_string).collect(),
        failures,
    })
}

fn split_results(results: PartitionResults) -> (BTreeSet<PartitionName>, Vec<Failure>) {
    let mut done = BTreeSet::new();
    let mut failures = Vec::new();
    for (name, result) in results {
        match result {
            Ok(()) => {
                done.insert(name);
            }
            Err(error) => failures.push(error.into()),
        }
    }
    (done, failures)
}
