//! `highwater cluster can-stop`: reports whether nodes can stop, also in the exit code.

use std::collections::BTreeSet;

use client::{Cluster, PartitionName, StopCheckError, StopReport};
use maintenance_core::{Downtime, Shortfall};
use serde_json::{Value, json};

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
    let nodes: BTreeSet<i32> = command.nodes.iter().copied().collect();
    let nodes: Vec<i32> = nodes.into_iter().collect();
    let check = |cluster: &mut Cluster| cluster.check_stop(&nodes).map_err(to_failure);
    // Stop waiting once only unavoidable downtime remains.
    let is_final = |report: &StopReport| report.assessment.is_safe(Downtime::Accept);
    let report = wait::repeat(arguments, command.wait, check, is_final)?;
    let can_stop = report.assessment.is_safe(downtime);
    match output.is_json() {
        true => output.print_json(&as_json(&nodes, &report, can_stop))?,
        false => output::print_text(&as_text(&nodes, &report, downtime))?,
    }
    match can_stop {
        true => Ok(()),
        false => Err(Failure::silent(failure::FAILED)),
    }
}

fn to_failure(error: StopCheckError) -> Failure {
    let is_denied = match &error {
        StopCheckError::UnknownNode(_) => {
            let remedy = "`highwater cluster describe` shows the nodes.";
            return Failure::new(failure::USAGE, error.to_string(), remedy);
        }
        StopCheckError::HiddenTopics(_) => true,
        StopCheckError::Request(error) => error.is_denied(),
        StopCheckError::NoController | StopCheckError::NoMinInSync(_) => false,
    };
    let message = format!("cannot determine whether stopping is safe: {error}");
    match is_denied {
        true => {
            let remedy = "Allow DESCRIBE on the cluster, and DESCRIBE and DESCRIBE_CONFIGS on all \
                          topics.";
            Failure::new(failure::REJECTED, message, remedy)
        }
        false => {
            let remedy = "`highwater cluster health` shows the cluster's problems.";
            Failure::new(failure::FAILED, message, remedy)
        }
    }
}

fn remaining_ids(shortfall: &Shortfall) -> Vec<i32> {
    shortfall.remaining.iter().map(|id| id.0).collect()
}

fn partitions(report: &StopReport, is_unavoidable: bool) -> Vec<&(PartitionName, Shortfall)> {
    let all = report.assessment.partitions.iter();
    all.filter(|(_, it)| it.is_unavoidable == is_unavoidable)
        .collect()
}

fn as_json(nodes: &[i32], report: &StopReport, can_stop: bool) -> Value {
    let list = |is_unavoidable| -> Vec<Value> {
        let partitions = partitions(report, is_unavoidable).into_iter();
        let objects = partitions.map(|(name, shortfall)| {
            json!({
                "topic": name.topic,
                "partition": name.index,
                "remaining": remaining_ids(shortfall),
                "required": shortfall.required,
            })
        });
        objects.collect()
    };
    let controllers = report.assessment.controllers.as_ref().map(|shortfall| {
        json!({
            "remaining": remaining_ids(shortfall),
            "required": shortfall.required,
            "too_few_replicas": shortfall.is_unavoidable,
        })
    });
    json!({
        "nodes": nodes,
        "can_stop": can_stop,
        "unwritable": list(false),
        "too_few_replicas": list(true),
        "controllers": controllers,
        "unavailable_brokers": report.unavailable_brokers,
    })
}

fn as_text(nodes: &[i32], report: &StopReport, downtime: Downtime) -> String {
    let assessment = &report.assessment;
    let can_stop = assessment.is_safe(downtime);
    let verb = if can_stop { "can" } else { "cannot" };
    let mut text = format!("{} {verb} stop\n", humanize::nodes("node", nodes));
    for (is_unavoidable, problem) in [
        (false, "would be unwritable"),
        (true, "with too few replicas to survive any stop"),
    ] {
        let partitions = partitions(report, is_unavoidable);
        if !partitions.is_empty() {
            let count = humanize::count(partitions.len(), "partition");
            text += &format!("  {count} {problem}\n");
        }
        for (name, shortfall) in partitions.iter().take(PARTITIONS_LISTED_MAX) {
            let shortfall = describe_shortfall(shortfall, "in-sync replica", "broker");
            text += &format!("    {name} {shortfall}\n");
        }
        if let omitted @ 1.. = partitions.len().saturating_sub(PARTITIONS_LISTED_MAX) {
            text += &format!("    and {omitted} more (`-o json` lists all)\n");
        }
    }
    if let Some(shortfall) = &assessment.controllers {
        let shortfall = describe_shortfall(shortfall, "controller", "node");
        text += &format!("  no controller would be active: the cluster {shortfall}\n");
    }
    if !report.unavailable_brokers.is_empty() {
        let brokers = humanize::list(&report.unavailable_brokers);
        text += &format!("  fenced or not responding: {brokers}\n");
    }
    if !can_stop && assessment.is_safe(Downtime::Accept) {
        text += "Add replicas or controllers, or accept their downtime with --accept-downtime.\n";
    }
    text
}

fn describe_shortfall(shortfall: &Shortfall, member: &str, node: &str) -> String {
    let remaining = match remaining_ids(shortfall).as_slice() {
        [] => "none".to_owned(),
        ids => format!("only {}", humanize::nodes(node, ids)),
    };
    let required = humanize::count(shortfall.required, member);
    format!("needs {required}, but {remaining} would remain")
}

#[cfg(test)]
mod tests {
    use maintenance_core::Assessment;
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
            as_text(&[1], &report(&[("orders", false)]), Downtime::Reject),
            "node 1 cannot stop\n  1 partition would be unwritable\n    orders-0 needs 2 in-sync \
             replicas, but only broker 2 would remain\n"
        );
    }

    #[test]
    fn accept_downtime_is_suggested_only_if_it_helps() {
        let suggests = |partitions: &[(&str, bool)], downtime| {
            as_text(&[1], &report(partitions), downtime).contains("--accept-downtime")
        };
        assert!(suggests(&[("a", true)], Downtime::Reject));
        assert!(!suggests(&[("a", true)], Downtime::Accept));
        for downtime in [Downtime::Reject, Downtime::Accept] {
            assert!(!suggests(&[("a", true), ("b", false)], downtime));
        }
    }
}
