//! `highwater group`: inspects and deletes consumer groups, and resets their offsets.

mod describe;
mod explain;
mod figures;
mod list;
mod report;
mod reset_offsets;

use client::Cluster;
use serde_json::json;

use super::Failure;
use super::arguments::GroupCommand;
use super::output::Output;

pub(crate) fn run(
    command: &GroupCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        GroupCommand::List(watch) => {
            report::print_reports(watch, output, || list::build_report(cluster, output))
        }
        GroupCommand::Describe { name, watch } => report::print_reports(watch, output, || {
            describe::build_report(name, cluster, output)
        }),
        GroupCommand::Explain(arguments) => explain::run(arguments, cluster, output),
        GroupCommand::Delete { names } => delete(names, cluster, output),
        GroupCommand::ResetOffsets(command) => reset_offsets::run(command, cluster, output),
    }
}

fn delete(names: &[String], cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let mut deleted = Vec::new();
    for name in names {
        match cluster.delete_group(name) {
            Ok(()) => deleted.push(name.as_str()),
            Err(error) => failures.push(error.into()),
        }
    }
    if !deleted.is_empty() {
        output.print_result(
            &format!("deleted {}", deleted.join(", ")),
            &json!({"deleted": deleted}),
        )?;
    }
    Failure::combine(deleted.len(), failures)
}
