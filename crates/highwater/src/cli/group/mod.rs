//! `highwater group`: inspects and deletes consumer groups, and resets their offsets.

mod delete;
mod describe;
mod explain;
mod list;
mod report;
mod reset_offsets;

use client::Cluster;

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
        GroupCommand::Delete {
            names,
            confirmation,
        } => delete::run(names, *confirmation, cluster, output),
        GroupCommand::ResetOffsets(command) => reset_offsets::run(command, cluster, output),
    }
}
