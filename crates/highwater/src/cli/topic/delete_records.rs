//! `highwater topic delete-records`: advances the log start offsets of a topic's partitions.
//!
//! All offsets are resolved before the confirmation, so records that arrive later are kept.

use std::collections::BTreeMap;

use client::{Cluster, OffsetSpec, TopicOffsets, TopicPartitions};
use metadata::internal_topics::{BROKER_WRITTEN_TOPICS, REMOTE_LOG_METADATA};
use serde_json::{Value, json};

use crate::cli::arguments::DeleteRecordsCommand;
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::{FAILED, REJECTED, USAGE};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize, offsets, position};

const COLUMNS: [&str; 5] = ["topic", "partition", "old start", "new start", "records"];

/// How far `--before` may be ahead of the local clock.
const CLOCK_SKEW_MAX_MS: i64 = 5 * 60 * 1000;

/// The offsets `start..end` of one partition.
struct Deletion {
    partition: i32,
    start: i64,
    end: i64,
}

pub(super) fn run(
    command: &DeleteRecordsCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let (topic, confirmation) = (&command.name, command.confirmation);
    let mut deletions = plan(command, cluster)?;
    let mut failures = Vec::new();
    if !confirmation.dry_run && !deletions.is_empty() {
        confirm::ask(cluster, confirmation.yes, |_| {
            Ok(Some(build_prompt(topic, &deletions)))
        })?;
        let ends = deletions.iter().map(|it| (it.partition, it.end));
        for (partition, result) in cluster.delete_records(topic, &ends.collect()) {
            if let Err(error) = result {
                deletions.retain(|deletion| deletion.partition != partition);
                failures.push(error.into());
            }
        }
    }
    if failures.is_empty() || !deletions.is_empty() {
        print_deletions(command, &deletions, output)?;
    }
    Failure::combine(deletions.len(), failures)
}

/// Returns the ranges to delete. Partitions with nothing to delete are omitted.
fn plan(command: &DeleteRecordsCommand, cluster: &mut Cluster) -> Result<Vec<Deletion>, Failure> {
    let topic = &command.name;
    let spec = match &command.before {
        Some(text) => parse_before(text)?,
        None => OffsetSpec::Latest,
    };
    let topics = std::slice::from_ref(topic);
    let selected = offsets::select_partitions(cluster, topics, &command.partition)?;
    let indexes = &selected[topic];
    if matches!(spec, OffsetSpec::At(_)) && indexes.len() > 1 && command.partition.is_empty() {
        let message = format!("each partition of topic {topic} has its own offsets");
        let remedy = "Select a partition with --partition, or use a time such as --before -7d.";
        return Err(Failure::new(USAGE, message, remedy));
    }
    if let Err(failure) = check_deletable(topic, cluster) {
        // Every topic allows skipping missing records. The leader checks the offset.
        if !matches!(spec, OffsetSpec::At(_)) || !has_corrupt_replica(topic, cluster) {
            return Err(failure);
        }
    }
    check_leaders(topic, indexes, cluster)?;
    let starts = cluster.offsets(topic, indexes, OffsetSpec::Earliest)?;
    let ends = cluster.offsets(topic, indexes, spec)?;
    if matches!(spec, OffsetSpec::At(_)) {
        check_not_beyond_end(topic, &ends, &selected, cluster)?;
    }
    let deletions = ends.into_iter().filter_map(|(partition, end)| {
        let start = *starts.get(&partition)?;
        (start < end).then_some(Deletion {
            partition,
            start,
            end,
        })
    });
    Ok(deletions.collect())
}

/// Rejects a time in the future and a negative number without a unit. Both are usually mistakes,
/// and would select all or most records.
fn parse_before(text: &str) -> Result<OffsetSpec, Failure> {
    let now_ms = position::now_ms();
    match position::parse_position("--before", text, now_ms)? {
        OffsetSpec::AtTime(time) if time > now_ms.saturating_add(CLOCK_SKEW_MAX_MS) => {
            let message = format!("--before {text:?} is more than 5 minutes in the future");
            let remedy = "Check the time and its unit, or use --all to delete all records.";
            Err(Failure::new(USAGE, message, remedy))
        }
        OffsetSpec::BeforeEnd(number) => {
            let message = format!("--before {text:?} is a negative number without a unit");
            let remedy = format!(
                "Use a duration such as -{number}d or -{number}h, an offset, or --all to delete \
                 all records."
            );
            Err(Failure::new(USAGE, message, remedy))
        }
        spec => Ok(spec),
    }
}

/// Makes the broker's checks in advance, so that a dry run fails too.
fn check_deletable(topic: &str, cluster: &mut Cluster) -> Result<(), Failure> {
    if BROKER_WRITTEN_TOPICS.contains(&topic) {
        let message = format!("records cannot be deleted from the internal topic {topic}");
        return Err(Failure::new(REJECTED, message, ""));
    }
    if topic == REMOTE_LOG_METADATA {
        let message =
            format!("deleting records from {topic} would make remote segments unreadable");
        let remedy = "To free remote storage, delete records from the tiered topics instead.";
        return Err(Failure::new(REJECTED, message, remedy));
    }
    let policies = match cluster.topic_setting(&[topic], "cleanup.policy") {
        Err(error) if error.is_denied() => return Ok(()),
        policies => policies?,
    };
    match policies.get(topic) {
        Some(policy) if policy.trim() == "compact" => Err(Failure::new(
            REJECTED,
            format!("records cannot be deleted from {topic}, which has cleanup.policy=compact"),
            "Write tombstones for its keys, or set cleanup.policy=compact,delete, which also \
             enables retention.",
        )),
        _ => Ok(()),
    }
}

fn has_corrupt_replica(topic: &str, cluster: &mut Cluster) -> bool {
    let brokers = cluster.registered_brokers().unwrap_or_default();
    let live = brokers.iter().filter(|it| !it.fenced);
    let problems = live.filter_map(|it| cluster.replica_problems(&it.broker, topic).ok()?);
    problems.flatten().any(|it| it.kind == "corrupt")
}

fn check_leaders(topic: &str, indexes: &[i32], cluster: &mut Cluster) -> Result<(), Failure> {
    let topics = cluster.topics(Some(&[topic.to_owned()]))?;
    let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
    match partitions.find(|it| it.leader < 0 && indexes.contains(&it.index)) {
        None => Ok(()),
        Some(offline) => Err(Failure::new(
            FAILED,
            format!(
                "{topic}-{} has no leader; nothing was deleted",
                offline.index
            ),
            "Select the other partitions with --partition.",
        )),
    }
}

/// An offset below the log start offset is accepted, so that the command can be repeated.
fn check_not_beyond_end(
    topic: &str,
    ends: &BTreeMap<i32, i64>,
    selected: &TopicPartitions,
    cluster: &mut Cluster,
) -> Result<(), Failure> {
    let requested = TopicOffsets::from([(topic.to_owned(), ends.clone())]);
    let mut violations = offsets::find_out_of_range(cluster, &requested)?;
    violations.retain(|violation| violation.offset > violation.end);
    let remedy = "Use an offset in that range, or --all.";
    match violations.is_empty() {
        true => Ok(()),
        false => Err(offsets::out_of_range_error(&violations, selected, remedy)),
    }
}

fn count_records(deletions: &[Deletion]) -> usize {
    let counts = deletions
        .iter()
        .map(|deletion| deletion.end - deletion.start);
    usize::try_from(counts.sum::<i64>()).unwrap_or(usize::MAX)
}

fn build_prompt(topic: &str, deletions: &[Deletion]) -> Prompt {
    let records = humanize::count(count_records(deletions), "record");
    let ranges = deletions.iter().map(|deletion| {
        let (first, last) = (deletion.start, deletion.end - 1);
        format!("{topic}-{}: offsets {first} to {last}", deletion.partition)
    });
    Prompt::new(format!("Delete {records} permanently?")).details(ranges)
}

fn print_deletions(
    command: &DeleteRecordsCommand,
    deletions: &[Deletion],
    output: &Output,
) -> Result<(), Failure> {
    let row = |deletion: &Deletion| -> Vec<Value> {
        vec![
            command.name.as_str().into(),
            deletion.partition.into(),
            deletion.start.into(),
            deletion.end.into(),
            (deletion.end - deletion.start).into(),
        ]
    };
    let rows: Vec<_> = deletions.iter().map(row).collect();
    let (records, dry_run) = (count_records(deletions), command.confirmation.dry_run);
    let text = match rows.is_empty() {
        true => "no records to delete".to_owned(),
        false => format!(
            "{}{} {}",
            output::format_table(&COLUMNS, &rows),
            if dry_run { "would delete" } else { "deleted" },
            humanize::count(records, "record"),
        ),
    };
    let partitions = output::rows_to_objects(&COLUMNS, rows);
    let value = json!({"records": records, "partitions": partitions, "dry_run": dry_run});
    output.print_result(&text, &value)
}
