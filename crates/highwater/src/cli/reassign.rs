//! `highwater topic reassign`: moves partitions to other brokers, or changes their replication
//! factor.

mod directories;
mod leaders;
pub(super) mod plan;
mod wait;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;

use client::{Cluster, PartitionName, PartitionResults, Reassignment, TopicState};
use environment_os::read_text;
use protocol::ErrorCode;
use serde_json::{Value, json};

use self::directories::RequestedDirectories;
use self::plan::{Plan, TargetBroker};
use super::arguments::ReassignCommand;
use super::failure::{REJECTED, USAGE};
use super::output::{Output, print_warning};
use super::{Failure, humanize, partition_names};

pub(crate) fn run(
    command: &ReassignCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.with_adding_replicas(|cluster| cluster.describe_topics(None))?;
    let selected = partition_names::partitions(&command.partitions, &topics)?;
    if command.list {
        return list_reassignments(&selected, cluster, &topics, output);
    }
    if command.cancel {
        return cancel(&selected, cluster, output);
    }
    let current = current_assignment(&topics);
    let (plan, directories) = match &command.plan {
        Some(file) => read_plan(file, &current)?,
        None => (
            target_assignment(command, &selected, &topics, cluster)?,
            RequestedDirectories::default(),
        ),
    };
    let moves: Plan = plan
        .into_iter()
        .filter(|(name, replicas)| current.get(name) != Some(replicas))
        .collect();
    let placed = humanize::count(directories.count(), "replica");
    if command.dry_run {
        check_brokers_registered(&moves, cluster)?;
        if directories.count() > 0 {
            print_warning(&format!(
                "the plan also chooses the log directory of {placed}"
            ));
        }
        return print_plan(&moves, &current, output);
    }
    directories.request(cluster)?;
    if !moves.is_empty() {
        start_reassignment(command, &moves, &current, cluster, output)?;
    }
    if command.wait {
        directories.wait(cluster)?;
    }
    if !moves.is_empty() {
        return Ok(());
    }
    let sentence = match (directories.count(), command.wait) {
        (0, _) => "nothing to move: all partitions already have these replicas".to_owned(),
        (_, true) => format!("moved {placed} to the requested log directories"),
        (_, false) => format!("moving {placed} to the requested log directories"),
    };
    output.print_result(&sentence, &plan::to_json(&moves))
}

/// Returns the current replicas of all partitions.
fn current_assignment(topics: &[TopicState]) -> Plan {
    let assignment_of = |topic: &TopicState| -> Vec<(PartitionName, Vec<i32>)> {
        let replicas = topic.partitions.iter().map(|it| it.replicas.clone());
        partition_names::all_partitions(topic)
            .zip(replicas)
            .collect()
    };
    topics.iter().flat_map(assignment_of).collect()
}

fn read_plan(file: &Path, current: &Plan) -> Result<(Plan, RequestedDirectories), Failure> {
    let path = file.display();
    let remedy = "Kafka's format is \
                  {\"version\":1,\"partitions\":[{\"topic\":\"orders\",\"partition\":0,\"replicas\":[1,2,3]}]}; \
                  --dry-run writes one.";
    let text = read_text(file)
        .map_err(|error| Failure::new(USAGE, format!("cannot read {path}: {error}"), remedy))?;
    let (plan, directories) = plan::parse(&text)
        .map_err(|reason| Failure::new(USAGE, format!("{path} {reason}"), remedy))?;
    match plan.keys().find(|name| !current.contains_key(name)) {
        None => Ok((plan, directories)),
        Some(name) => Err(Failure::new(
            REJECTED,
            format!("{path} names {name}, which does not exist"),
            "`highwater topic list` shows the topics.",
        )),
    }
}

/// Returns the target assignment that the options describe.
fn target_assignment(
    command: &ReassignCommand,
    selected: &BTreeSet<PartitionName>,
    topics: &[TopicState],
    cluster: &mut Cluster,
) -> Result<Plan, Failure> {
    // Leave out the replicas that are being added, which would raise the replication factor.
    let mut selected_assignment = Plan::new();
    for topic in topics {
        let partitions = partition_names::all_partitions(topic).zip(&topic.partitions);
        for (name, state) in partitions.filter(|(name, _)| selected.contains(name)) {
            let original = state
                .replicas
                .iter()
                .filter(|id| !state.adding.contains(id));
            selected_assignment.insert(name, original.copied().collect());
        }
    }
    if !command.replicas.is_empty() {
        plan::check_replicas(&command.replicas)
            .map_err(|reason| Failure::usage(format!("--replicas {reason}")))?;
        let names = selected_assignment.into_keys();
        return Ok(names.map(|name| (name, command.replicas.clone())).collect());
    }
    let targets = target_brokers(&command.brokers, cluster)?;
    plan::assign_replicas(&selected_assignment, &targets, command.replication_factor).map_err(
        |reason| {
            Failure::new(
                REJECTED,
                reason,
                "`highwater cluster describe` shows the brokers.",
            )
        },
    )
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
fn check_brokers_registered(moves: &Plan, cluster: &mut Cluster) -> Result<(), Failure> {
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

fn change_rows(moves: &Plan, current: &Plan) -> Vec<Vec<Value>> {
    let row = |(name, replicas): (&PartitionName, &Vec<i32>)| {
        let before = current.get(name).cloned().unwrap_or_default();
        let difference = |these: &[i32], those: &[i32]| -> Vec<i32> {
            these
                .iter()
                .copied()
                .filter(|it| !those.contains(it))
                .collect()
        };
        vec![
            name.topic.as_str().into(),
            name.index.into(),
            before.clone().into(),
            replicas.clone().into(),
            difference(replicas, &before).into(),
            difference(&before, replicas).into(),
        ]
    };
    moves.iter().map(row).collect()
}

const COLUMNS: [&str; 6] = [
    "topic",
    "partition",
    "replicas",
    "target",
    "adding",
    "removing",
];

/// Prints the plan in `--plan` format to standard output. If standard error is a terminal, also
/// prints a table of the changes there.
fn print_plan(moves: &Plan, current: &Plan, output: &Output) -> Result<(), Failure> {
    if !output.is_json() && io::stderr().is_terminal() {
        // The table is optional, so a write error is ignored.
        let table = super::output::format_table(&COLUMNS, &change_rows(moves, current));
        let _ = writeln!(io::stderr(), "{table}");
    }
    output.print_json(&plan::to_json(moves))
}

fn start_reassignment(
    command: &ReassignCommand,
    moves: &Plan,
    current: &Plan,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let requested = moves
        .iter()
        .map(|(name, replicas)| (name.clone(), Some(replicas.clone())));
    let results = cluster.reassign(&requested.collect())?;
    let (started, failures) = split_results(results);
    let moves: Plan = moves
        .iter()
        .filter(|(name, _)| started.contains(name))
        .map(|(name, replicas)| (name.clone(), replicas.clone()))
        .collect();
    if !moves.is_empty() && command.wait {
        wait::wait_for_completion(&moves, cluster)?;
        if !command.brokers.is_empty() {
            leaders::elect_new_leaders(&moves, current, cluster);
        }
    }
    if !moves.is_empty() {
        let before = moves.keys().filter_map(|name| current.get_key_value(name));
        let before: Plan = before.map(|(a, b)| (a.clone(), b.clone())).collect();
        let moved = humanize::count(moves.len(), "partition");
        let sentence = match command.wait {
            true => format!("moved {moved}"),
            false => format!(
                "moving {moved}; `highwater topic reassign --list` shows the progress, --cancel \
                 reverts the move"
            ),
        };
        let value = json!({
            "done": command.wait,
            "plan": plan::to_json(&moves),
            "previous": plan::to_json(&before),
        });
        output.print_result(&sentence, &value)?;
    }
    Failure::combine(moves.len(), failures)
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

fn cancel(
    selected: &BTreeSet<PartitionName>,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let filter = (!selected.is_empty()).then_some(selected);
    let ongoing = cluster.reassignments(filter)?;
    let names: BTreeMap<PartitionName, Option<Vec<i32>>> = ongoing
        .into_iter()
        .map(|reassignment| (reassignment.partition, None))
        .collect();
    if names.is_empty() {
        return output.print_result("nothing is being moved", &json!({"cancelled": []}));
    }
    let mut results = cluster.reassign(&names)?;
    // Ignore reassignments that finished in the meantime.
    results.retain(|_, result| {
        let code = result.as_ref().err().and_then(client::ClientError::code);
        code != Some(ErrorCode::NoReassignmentInProgress)
    });
    let (done, failures) = split_results(results);
    let cancelled: Vec<String> = done.iter().map(ToString::to_string).collect();
    if !done.is_empty() || failures.is_empty() {
        let sentence = match cancelled.is_empty() {
            true => "all reassignments finished before they could be cancelled".to_owned(),
            false => format!("cancelled: {}", cancelled.join(", ")),
        };
        output.print_result(&sentence, &json!({"cancelled": cancelled}))?;
    }
    Failure::combine(done.len(), failures)
}

fn list_reassignments(
    selected: &BTreeSet<PartitionName>,
    cluster: &mut Cluster,
    topics: &[TopicState],
    output: &Output,
) -> Result<(), Failure> {
    let filter = (!selected.is_empty()).then_some(selected);
    let ongoing = cluster.reassignments(filter)?;
    if ongoing.is_empty() && !output.is_json() {
        return output.print_result("nothing is being moved", &Value::Null);
    }
    let leader = |name: &PartitionName| {
        let topic = topics.iter().find(|topic| topic.name == name.topic)?;
        let partition = topic.partitions.iter().find(|it| it.index == name.index)?;
        Some(partition.leader)
    };
    let mut rows = Vec::new();
    for it in &ongoing {
        let copied = leader(&it.partition).and_then(|leader| percent_copied(it, leader, cluster));
        rows.push(vec![
            it.partition.topic.as_str().into(),
            it.partition.index.into(),
            it.replicas.clone().into(),
            it.adding.clone().into(),
            it.removing.clone().into(),
            copied.map_or(Value::Null, |percent| format!("{percent} %").into()),
        ]);
    }
    let columns = [
        "topic",
        "partition",
        "replicas",
        "adding",
        "removing",
        "copied",
    ];
    output.print_rows(&columns, rows)
}

/// Returns the size of the smallest new replica as a percentage of the leader's, or `None` if a
/// size is unknown.
fn percent_copied(reassignment: &Reassignment, leader: i32, cluster: &mut Cluster) -> Option<i64> {
    let name = &reassignment.partition;
    let mut size = |broker: i32| {
        let stored = cluster.stored_replica(broker, name).ok()?;
        Some(stored.map_or(0, |stored| stored.size_bytes))
    };
    let leader_size = size(leader)?.max(1);
    let sizes: Option<Vec<i64>> = reassignment.adding.iter().map(|&it| size(it)).collect();
    let smallest = sizes?.into_iter().min()?;
    Some(
        smallest
            .saturating_mul(100)
            .checked_div(leader_size)?
            .min(100),
    )
}
