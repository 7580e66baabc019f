//! `highwater cluster health`: prints the findings, and reports the verdict in the exit code.

use client::Cluster;
use serde_json::json;

use super::merge_json;
use super::status::{ClusterStatus, Verdict};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, failure};

pub(super) fn run(cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let status = ClusterStatus::collect(cluster)?;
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
        let id = cluster.cluster_id();
        let mut text = match verdict {
            Verdict::Healthy | Verdict::Unhealthy => format!("cluster {id} is {state}\n"),
            Verdict::Unknown | Verdict::Denied => {
                format!("the health of cluster {id} is {state}\n")
            }
        };
        text.push_str(&findings.as_text());
        if let Some(tolerance) = tolerance {
            text.push_str(&format!("{}\n", tolerance.summary()));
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
