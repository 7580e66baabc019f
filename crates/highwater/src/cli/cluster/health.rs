//! `highwater cluster health`: prints the findings, and reports the verdict in the exit code.

use client::{Cluster, TopicState};
use serde_json::json;

use super::status::{ClusterStatus, Verdict};
use super::{merge_json, wait};
use crate::cli::arguments::HealthCommand;
use crate::cli::output::{self, Output};
use crate::cli::{Arguments, Failure, failure};

/// Maximum number of unreplicated topics that are named.
const TOPICS_LISTED_MAX: usize = 5;

pub(crate) fn run(
    command: &HealthCommand,
    arguments: &Arguments,
    output: &Output,
) -> Result<(), Failure> {
    let check = |cluster: &mut Cluster| {
        let status = ClusterStatus::collect(cluster)?;
        Ok((cluster.cluster_id().to_owned(), status))
    };
    let is_final = |(_, status): &(String, ClusterStatus)| {
        let verdict = status.findings().verdict();
        matches!(verdict, Verdict::Healthy | Verdict::Denied)
    };
    let (id, status) = wait::repeat(arguments, command.wait, check, is_final)?;
    report(&id, &status, output)
}

fn report(id: &str, status: &ClusterStatus, output: &Output) -> Result<(), Failure> {
    let findings = status.findings();
    let verdict = findings.verdict();
    let state = match verdict {
        Verdict::Healthy => "healthy",
        Verdict::Unhealthy => "unhealthy",
        Verdict::Unknown | Verdict::Denied => "unknown",
    };
    let tolerance = status.failure_tolerance();
    if output.is_json() {
        let tolerance = tolerance.map(
            |it| json!({"writes": it.writes, "reads": it.reads, "acknowledged": it.acknowledged}),
        );
        let mut value = json!({
            "healthy": verdict == Verdict::Healthy,
            "state": state,
            "findings": findings.blocking_findings(),
            "not_checked": findings.not_checked,
            "survives": tolerance,
            "controller_failures_tolerated": status.quorum.failures_tolerated(),
        });
        merge_json(&mut value, status.partition_counts.as_json());
        output.print_json(&value)?;
    } else {
        let mut text = match verdict {
            Verdict::Healthy | Verdict::Unhealthy => format!("cluster {id} is {state}\n"),
            Verdict::Unknown | Verdict::Denied => {
                format!("the health of cluster {id} is {state}\n")
            }
        };
        text.push_str(&findings.as_text());
        if let Some(tolerance) = tolerance {
            text.push_str(&format!("{}\n", tolerance.summary()));
            text.push_str(&describe_unreplicated_topics(&status.topics));
        }
        text.push_str(&status.quorum.tolerance_as_text());
        output::print_text(&text)?;
    }
    match verdict {
        Verdict::Healthy => Ok(()),
        Verdict::Unhealthy | Verdict::Unknown => Err(Failure::silent(failure::FAILED)),
        Verdict::Denied => Err(Failure::silent(failure::REJECTED)),
    }
}

/// Returns a line that names the topics with a single replica, which tolerate no broker failure.
/// It is empty if there are none.
fn describe_unreplicated_topics(topics: &[TopicState]) -> String {
    let unreplicated = topics.iter().filter(|topic| {
        let mut partitions = topic.partitions.iter();
        partitions.any(|partition| partition.replication_factor() == 1)
    });
    let mut names: Vec<String> = unreplicated.map(|topic| topic.name.clone()).collect();
    if names.is_empty() {
        return String::new();
    }
    if names.len() > TOPICS_LISTED_MAX {
        let omitted = names.split_off(TOPICS_LISTED_MAX).len();
        names.push(format!("and {omitted} more"));
    }
    format!("Topics with only one replica: {}\n", names.join(", "))
}
