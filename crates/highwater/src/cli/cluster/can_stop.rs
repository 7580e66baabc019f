//! `highwater cluster can-stop`: reports whether nodes can stop, also in the exit code.

use client::Cluster;
use views::cluster::can_stop::{self, Downtime, StopVerdict};

use super::wait;
use crate::cli::arguments::CanStopCommand;
use crate::cli::output::{self, Output};
use crate::cli::{Arguments, Failure, failure, humanize};

/// Maximum number of partitions that the text output lists in each group.
const PARTITIONS_LISTED_MAX: usize = 5;

pub(crate) fn run(
    command: &CanStopCommand,
    arguments: &Arguments,
    output: &Output,
) -> Result<(), Failure> {
    let downtime = match command.accept_downtime {
        true => Downtime::Accept,
        false => Downtime::Reject,
    };
    let check = |cluster: &mut Cluster| can_stop::check(cluster, &command.nodes, downtime);
    // Stop waiting once only unavoidable downtime remains.
    let is_final = |verdict: &StopVerdict| verdict.can_stop_with_downtime;
    let verdict = wait::repeat(arguments, command.wait, check, is_final)?;
    match output.is_json() {
        true => output.print_view(&verdict)?,
        false => output::print_text(&as_text(&verdict))?,
    }
    match verdict.can_stop {
        true => Ok(()),
        false => Err(Failure::silent(failure::FAILED)),
    }
}

fn as_text(verdict: &StopVerdict) -> String {
    let verb = if verdict.can_stop { "can" } else { "cannot" };
    let mut text = format!("{} {verb} stop\n", humanize::nodes("node", &verdict.nodes));
    for (heading, partitions) in verdict.partition_groups() {
        text += &format!("  {heading}\n");
        for it in partitions.iter().take(PARTITIONS_LISTED_MAX) {
            text += &format!("    {}-{} {}\n", it.topic, it.partition, it.describe());
        }
        if let omitted @ 1.. = partitions.len().saturating_sub(PARTITIONS_LISTED_MAX) {
            text += &format!("    and {omitted} more (`-o json` lists all)\n");
        }
    }
    if let Some(shortfall) = &verdict.controllers {
        let shortfall = shortfall.describe();
        text += &format!("  no controller would be active: the cluster {shortfall}\n");
    }
    if !verdict.unavailable_brokers.is_empty() {
        let brokers = humanize::list(&verdict.unavailable_brokers);
        text += &format!("  fenced or not responding: {brokers}\n");
    }
    if !verdict.can_stop && verdict.can_stop_with_downtime {
        text += "Add replicas or controllers, or accept their downtime with --accept-downtime.\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use client::{PartitionName, StopReport};
    use maintenance_core::{Assessment, Shortfall};
    use types::BrokerId;

    use super::*;

    fn report(partitions: &[(&str, bool)]) -> StopReport {
        let partition = |&(topic, is_unavoidable): &(&str, bool)| {
            let shortfall = Shortfall {
                remaining: vec![BrokerId(2)],
                required: 2,
                is_unavoidable,
            };
            let topic = topic.to_owned();
            (PartitionName { topic, index: 0 }, shortfall)
        };
        StopReport {
            assessment: Assessment {
                partitions: partitions.iter().map(partition).collect(),
                controllers: None,
            },
            unavailable_brokers: Vec::new(),
        }
    }

    #[test]
    fn text_distinguishes_counts_from_ids() {
        assert_eq!(
            as_text(&StopVerdict::new(
                vec![1],
                report(&[("orders", false)]),
                Downtime::Reject
            )),
            "node 1 cannot stop\n  1 partition would be unwritable\n    orders-0 needs 2 in-sync \
             replicas, but only broker 2 would remain\n"
        );
    }

    #[test]
    fn accept_downtime_is_suggested_only_if_it_helps() {
        let suggests = |partitions: &[(&str, bool)], downtime| {
            as_text(&StopVerdict::new(vec![1], report(partitions), downtime))
                .contains("--accept-downtime")
        };
        assert!(suggests(&[("a", true)], Downtime::Reject));
        assert!(!suggests(&[("a", true)], Downtime::Accept));
        for downtime in [Downtime::Reject, Downtime::Accept] {
            assert!(!suggests(&[("a", true), ("b", false)], downtime));
        }
    }
}
