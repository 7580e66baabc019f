//! `highwater cluster elect-leaders`: runs preferred and unclean leader elections.

use std::collections::BTreeSet;

use client::{
    ClientError, Cluster, Election, PartitionName, PartitionResults, PartitionState, TopicState,
};
use protocol::ErrorCode;
use serde_json::{Value, json};
use views::explain;

use crate::cli::arguments::{ElectCommand, ElectionKind};
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::REJECTED;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize, partition_names};

pub(crate) fn run(
    command: &ElectCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    let selected = match command.all {
        true => topics
            .iter()
            .flat_map(partition_names::all_partitions)
            .collect(),
        false => partition_names::partitions(&command.partitions, &topics)?,
    };
    let mut needed: BTreeSet<PartitionName> = selected
        .into_iter()
        .filter(|name| {
            find_partition(name, &topics).is_some_and(|state| needs_election(command.kind, state))
        })
        .collect();
    if needed.is_empty() {
        let reason = match command.kind {
            ElectionKind::Preferred => "every partition is led by its preferred leader",
            ElectionKind::Unclean => "every partition has a leader",
        };
        return output.print_result(
            &format!("no election is needed: {reason}"),
            &json!({"elections": []}),
        );
    }
    if command.dry_run {
        return print_dry_run(command.kind, &needed, &topics, cluster, output);
    }
    let election = match command.kind {
        ElectionKind::Preferred => Election::Preferred,
        ElectionKind::Unclean => Election::Unclean,
    };
    let mut results = PartitionResults::new();
    if election == Election::Unclean {
        if !command.accept_loss && command.loss_max.is_none() {
            return Err(loss_not_accepted_error(&needed));
        }
        confirm::ask(cluster, command.yes, |it| {
            Ok(Some(build_prompt(&needed, it)))
        })?;
        // The limit is checked last, because replicas may fail while the prompt waits.
        if let Some(loss_max) = command.loss_max {
            results = check_loss(&needed, loss_max, cluster)?;
            needed.retain(|name| !results.contains_key(name));
        }
    }
    if !needed.is_empty() {
        results.extend(cluster.elect_leaders(election, Some(&needed))?);
    }
    let names: BTreeSet<&str> = results.keys().map(|name| name.topic.as_str()).collect();
    let names: Vec<String> = names.into_iter().map(str::to_owned).collect();
    let after = cluster.describe_topics(Some(&names))?;
    print_results(&results, &after, output)
}

fn find_partition<'a>(
    name: &PartitionName,
    topics: &'a [TopicState],
) -> Option<&'a PartitionState> {
    let topic = topics.iter().find(|topic| topic.name == name.topic)?;
    topic.partitions.iter().find(|it| it.index == name.index)
}

fn needs_election(kind: ElectionKind, state: &PartitionState) -> bool {
    match kind {
        ElectionKind::Preferred => state.replicas.first() != Some(&state.leader),
        ElectionKind::Unclean => state.leader < 0,
    }
}

fn loss_not_accepted_error(needed: &BTreeSet<PartitionName>) -> Failure {
    let names: Vec<String> = needed.iter().take(3).map(ToString::to_string).collect();
    let more = if needed.len() > 3 { ", …" } else { "" };
    let first = names.first().cloned().unwrap_or_default();
    Failure::new(
        REJECTED,
        format!(
            "an unclean election of {} ({}{more}) may permanently lose acknowledged records",
            humanize::count(needed.len(), "partition"),
            names.join(", ")
        ),
        format!(
            "`highwater explain {first}` shows which records would be lost, and which broker \
             still has them. To elect a leader anyway, add --loss-max RECORDS or --accept-loss."
        ),
    )
}

fn build_prompt(needed: &BTreeSet<PartitionName>, cluster: &mut Cluster) -> Prompt {
    let losses = needed
        .iter()
        .map(|name| match explain::unclean_loss(name, cluster) {
            Ok(None) => format!("{name}: no replica can lead"),
            Ok(Some(loss)) if loss.is_exact => {
                format!("{name}: loses {} records", loss.records.max(0))
            }
            Ok(Some(loss)) => format!(
                "{name}: loses {} records or more, because a complete log is unavailable",
                loss.records.max(0)
            ),
            Err(failure) => format!("{name}: the loss is unknown ({failure})"),
        });
    Prompt::new("Run an unclean election and accept the loss?").details(losses)
}

/// Fails if a partition would lose more than `loss_max` records, or an unknown number of records.
/// Returns an error for each partition without a candidate, because one that appears before the
/// election would be unchecked.
fn check_loss(
    needed: &BTreeSet<PartitionName>,
    loss_max: i64,
    cluster: &mut Cluster,
) -> Result<PartitionResults, Failure> {
    let mut skipped = PartitionResults::new();
    for name in needed {
        let Some(loss) = explain::unclean_loss(name, cluster)? else {
            let code = ErrorCode::EligibleLeadersNotAvailable.code();
            skipped.insert(
                name.clone(),
                Err(ClientError::rejected(name.to_string(), code, None)),
            );
            continue;
        };
        let lost = loss.records;
        if lost < 0 || (loss.is_exact && lost <= loss_max) {
            continue;
        }
        let reason = if loss.is_exact {
            format!("{name} would lose {lost} records, more than {loss_max}")
        } else {
            format!("{name} would lose {lost} records or more: a complete log is unavailable")
        };
        return Err(Failure::new(
            REJECTED,
            format!("{reason}; no leader was elected"),
            format!(
                "`highwater explain {name}` shows which records. To elect a leader anyway, add \
                 --accept-loss."
            ),
        ));
    }
    Ok(skipped)
}

fn print_dry_run(
    kind: ElectionKind,
    needed: &BTreeSet<PartitionName>,
    topics: &[TopicState],
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for name in needed {
        let Some(state) = find_partition(name, topics) else {
            continue;
        };
        let winner = match kind {
            ElectionKind::Preferred => available_preferred_leader(state),
            ElectionKind::Unclean => explain::unclean_loss(name, cluster)?.map(|it| it.leader),
        };
        rows.push(vec![
            name.topic.as_str().into(),
            name.index.into(),
            humanize::broker(state.leader),
            winner.map_or(Value::Null, Value::from),
        ]);
    }
    output.print_rows(&["topic", "partition", "leader", "would lead"], rows)
}

fn available_preferred_leader(state: &PartitionState) -> Option<i32> {
    let preferred = state.replicas.first().copied();
    preferred.filter(|id| state.in_sync.contains(id) && !state.offline.contains(id))
}

fn print_results(
    results: &PartitionResults,
    after: &[TopicState],
    output: &Output,
) -> Result<(), Failure> {
    let leader =
        |name: &PartitionName| find_partition(name, after).map_or(-1, |state| state.leader);
    let mut failures = Vec::new();
    let mut rows = Vec::new();
    for (name, result) in results {
        let outcome = match result {
            Ok(()) => "elected".to_owned(),
            Err(error) if error.code() == Some(ErrorCode::ElectionNotNeeded) => {
                "not needed".to_owned()
            }
            Err(error) => {
                failures.push(Failure::from(error.clone()));
                error.code().map_or("failed", ErrorCode::name).to_owned()
            }
        };
        rows.push(vec![
            name.topic.as_str().into(),
            name.index.into(),
            humanize::broker(leader(name)),
            outcome.into(),
        ]);
    }
    let done = rows.len() - failures.len();
    let columns = ["topic", "partition", "leader", "outcome"];
    match output.is_json() {
        true => {
            output.print_json(&json!({"elections": output::rows_to_objects(&columns, rows)}))?
        }
        false => output::print_text(&output::format_table(&columns, &rows))?,
    }
    Failure::combine(done, failures)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::fixtures::partition;

    #[test]
    fn preferred_leader_must_be_online_and_in_sync() {
        let chosen = |state| available_preferred_leader(&state);
        assert_eq!(chosen(partition(2, &[1, 2], &[])), Some(1));
        assert_eq!(chosen(partition(2, &[2, 3], &[])), None);
    }

    #[test]
    fn election_is_skipped_if_partition_already_has_suitable_leader() {
        assert!(!needs_election(
            ElectionKind::Preferred,
            &partition(1, &[1], &[])
        ));
        assert!(needs_election(
            ElectionKind::Preferred,
            &partition(2, &[1, 2], &[])
        ));
        assert!(!needs_election(
            ElectionKind::Unclean,
            &partition(2, &[2], &[])
        ));
        assert!(needs_election(
            ElectionKind::Unclean,
            &partition(-1, &[], &[1])
        ));
    }

    #[test]
    fn error_for_missing_accept_loss_flag_suggests_explain_command() {
        let name = PartitionName {
            topic: "orders".to_owned(),
            index: 3,
        };
        let failure = loss_not_accepted_error(&BTreeSet::from([name]));
        assert!(failure.to_string().contains("1 partition (orders-3)"));
        assert!(failure.remedy().contains("highwater explain orders-3"));
    }
}
