//! `highwater topic reassign`: moves partitions to other brokers, or changes their replication
//! factor.

mod wait;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;

use client::{Cluster, Election, PartitionName};
use environment_os::read_text;
use protocol::ErrorCode;
use serde_json::Value;
use views::reassignment::plan::{self, Plan};
use views::reassignment::{self, RequestedDirectories, current_assignment, difference};

use super::arguments::ReassignCommand;
use super::cluster::move_replicas::{start_moves, wait_for_moves};
use super::failure::{REJECTED, USAGE};
use super::output::{Output, print_warning, views_to_rows};
use super::{Failure, humanize, partition_names};

pub(crate) fn run(
    command: &ReassignCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    let selected = partition_names::partitions(&command.partitions, &topics)?;
    if command.list {
        return list_reassignments(&selected, cluster, output);
    }
    if command.cancel {
        return cancel(&selected, cluster, output);
    }
    let current = current_assignment(&topics);
    let (plan, directories) = match &command.plan {
        Some(file) => read_plan(file, &current)?,
        None => (
            target_assignment(command, &selected, cluster)?,
            RequestedDirectories::default(),
        ),
    };
    let moves = reassignment::select_moves(cluster, plan, &current);
    let placed = humanize::count(directories.count(), "replica");
    if command.dry_run {
        reassignment::check_brokers_registered(cluster, &moves)?;
        if directories.count() > 0 {
            print_warning(&format!(
                "the plan also chooses the log directory of {placed}"
            ));
        }
        return print_plan(&moves, &current, output);
    }
    // Request the directories first, so that new replicas start in the right one.
    for (broker, paths) in directories.by_broker() {
        start_moves(cluster, *broker, paths)?;
    }
    if !moves.is_empty() {
        start_reassignment(command, &moves, &current, cluster, output)?;
    }
    if command.wait {
        for (broker, paths) in directories.by_broker() {
            wait_for_moves(cluster, *broker, paths)?;
        }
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
    cluster: &mut Cluster,
) -> Result<Plan, Failure> {
    if !command.replicas.is_empty() {
        plan::check_replicas(&command.replicas)
            .map_err(|reason| Failure::usage(format!("--replicas {reason}")))?;
        let names = selected.iter().cloned();
        return Ok(names.map(|name| (name, command.replicas.clone())).collect());
    }
    reassignment::spread(
        cluster,
        selected,
        &command.brokers,
        command.replication_factor,
    )
}

fn change_rows(moves: &Plan, current: &Plan) -> Vec<Vec<Value>> {
    let row = |(name, replicas): (&PartitionName, &Vec<i32>)| {
        let before = current.get(name).cloned().unwrap_or_default();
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
    let mut started = reassignment::start(cluster, moves, current)?;
    let moves = &started.moves;
    if !moves.is_empty() && command.wait {
        wait::wait_for_completion(moves, cluster)?;
        if !command.brokers.is_empty() {
            elect_new_leaders(moves, current, cluster);
        }
        started.done = true;
    }
    if !moves.is_empty() {
        let moved = humanize::count(moves.len(), "partition");
        let sentence = match command.wait {
            true => format!("moved {moved}"),
            false => format!(
                "moving {moved}; `highwater topic reassign --list` shows the progress, --cancel \
                 reverts the move"
            ),
        };
        output.print_result(&sentence, &views::to_json(&started))?;
    }
    Failure::combine(moves.len(), started.failures)
}

/// Elects the preferred leaders that `moves` changed. A failure is only a warning, because the
/// controller elects preferred leaders periodically.
fn elect_new_leaders(moves: &Plan, before: &Plan, cluster: &mut Cluster) {
    let has_new_leader = |name: &&PartitionName| {
        before.get(name).and_then(|replicas| replicas.first()) != moves[name].first()
    };
    let changed: BTreeSet<PartitionName> = moves.keys().filter(has_new_leader).cloned().collect();
    if changed.is_empty() {
        return;
    }
    let error = match cluster.elect_leaders(Election::Preferred, Some(&changed)) {
        Ok(results) => results
            .into_values()
            .filter_map(Result::err)
            .find(|error| error.code() != Some(ErrorCode::ElectionNotNeeded)),
        Err(error) => Some(error),
    };
    if let Some(error) = error {
        print_warning(&format!(
            "cannot elect all new preferred leaders: {error}. `highwater cluster elect-leaders \
             --all` tries again."
        ));
    }
}

fn cancel(
    selected: &BTreeSet<PartitionName>,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let filter = (!selected.is_empty()).then_some(selected);
    let ongoing = cluster.reassignments(filter)?;
    let result = reassignment::cancel(cluster, &ongoing)?;
    if !result.cancelled.is_empty() || result.failures.is_empty() {
        let sentence = match result.cancelled.as_slice() {
            [] if ongoing.is_empty() => "nothing is being moved".to_owned(),
            [] => "all reassignments finished before they could be cancelled".to_owned(),
            cancelled => format!("cancelled: {}", cancelled.join(", ")),
        };
        output.print_result(&sentence, &views::to_json(&result))?;
    }
    Failure::combine(result.cancelled.len(), result.failures)
}

fn list_reassignments(
    selected: &BTreeSet<PartitionName>,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let filter = (!selected.is_empty()).then_some(selected);
    let ongoing = reassignment::list(cluster, filter)?;
    if output.is_json() {
        return output.print_view(&ongoing);
    }
    if ongoing.is_empty() {
        return output.print_result("nothing is being moved", &Value::Null);
    }
    let columns = [
        "topic",
        "partition",
        "replicas",
        "adding",
        "removing",
        "copied",
    ];
    output.print_rows(&columns, views_to_rows(&columns, &ongoing))
}
