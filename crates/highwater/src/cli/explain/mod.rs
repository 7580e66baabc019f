//! `highwater explain`: diagnoses a partition, lists its leader candidates, and estimates the
//! records that each would lose.

#[cfg(test)]
mod tests;

use client::Cluster;
use serde_json::Value;
use views::explain::{ExplainedReplica, PartitionExplanation, explain};

use super::arguments::ExplainCommand;
use super::output::{self, Output};
use super::{Failure, humanize, partition_names};

pub(crate) fn run(
    command: &ExplainCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    let name = match topics.iter().find(|it| it.name == command.partition) {
        // The index is optional for a topic with one partition.
        Some(topic) if topic.partitions.len() == 1 => partition_names::all_partitions(topic).next(),
        Some(_) | None => None,
    };
    let name = match name {
        Some(name) => name,
        None => partition_names::partition(&command.partition, &topics)?,
    };
    let view = explain(cluster, &name)?;
    match output.is_json() {
        true => output.print_view(&view),
        false => output::print_text(&as_text(&view)),
    }
}

fn as_text(view: &PartitionExplanation) -> String {
    let leader = match view.leader {
        None => "no leader".to_owned(),
        Some(leader) => format!("leader {leader}"),
    };
    let eligible = match view.eligible.as_slice() {
        [] => String::new(),
        eligible => format!(", eligible {}", humanize::list(eligible)),
    };
    let mut text = format!(
        "{}-{}: {}\n{leader}, epoch {}, in sync {}{eligible}; min.insync.replicas={}, \
         unclean.leader.election.enable={}\n\n",
        view.topic,
        view.partition,
        view.state,
        view.leader_epoch,
        humanize::list(&view.in_sync),
        view.min_in_sync_replicas,
        view.unclean_leader_election,
    );
    let rows: Vec<_> = view.replicas.iter().map(replica_row).collect();
    text.push_str(&output::format_table(&COLUMNS, &rows));
    let candidates = view.candidates.iter().map(|it| it.description.clone());
    let candidates: Vec<String> = candidates.collect();
    let lost: Vec<String> = view.lost.iter().map(|it| it.description.clone()).collect();
    let storage: Vec<String> = view.storage.iter().flat_map(|it| it.describe()).collect();
    for (title, lines) in [
        ("tiered storage", &storage),
        ("reasons", &view.reasons),
        ("possible leaders", &candidates),
        ("lost records", &lost),
        ("what to do", &view.advice),
    ] {
        if !lines.is_empty() {
            text.push_str(&format!("\n{title}\n"));
            for line in lines {
                text.push_str(&format!("  {line}\n"));
            }
        }
    }
    text
}

const COLUMNS: [&str; 9] = [
    "broker",
    "role",
    "state",
    "start",
    "end",
    "lag",
    "committed",
    "epoch",
    "size",
];

fn replica_row(replica: &ExplainedReplica) -> Vec<Value> {
    vec![
        replica.broker.into(),
        replica.role.into(),
        replica.state.as_str().into(),
        replica.log_start_offset.into(),
        replica.log_end_offset.into(),
        replica.lag.into(),
        replica.high_watermark.into(),
        replica.latest_epoch().into(),
        replica.size_bytes.map(humanize::bytes).into(),
    ]
}
