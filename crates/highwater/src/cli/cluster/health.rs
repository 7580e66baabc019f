//! `highwater cluster health`: prints the findings, and reports the verdict in the exit code.

use client::Cluster;
use views::cluster::{ClusterHealth, ClusterStatus, Verdict};

use super::wait;
use crate::cli::arguments::HealthCommand;
use crate::cli::output::{self, Output};
use crate::cli::{Arguments, Failure, failure};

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
    let health = ClusterHealth::new(status);
    let (verdict, state) = (health.verdict, health.state);
    if output.is_json() {
        output.print_view(&health)?;
    } else {
        let mut text = match verdict {
            Verdict::Healthy | Verdict::Unhealthy => format!("cluster {id} is {state}\n"),
            Verdict::Unknown | Verdict::Denied => {
                format!("the health of cluster {id} is {state}\n")
            }
        };
        text.push_str(&status.findings().as_text());
        if let Some(tolerance) = status.failure_tolerance() {
            text.push_str(&format!("{}\n", tolerance.summary()));
            if let Some(topics) = &health.unreplicated_topics {
                text.push_str(&format!("Topics with only one replica: {topics}\n"));
            }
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
