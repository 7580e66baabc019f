//! `highwater group reset-offsets`: moves the committed offsets of a group.
//!
//! All new offsets are resolved and validated before the first one is committed.

use std::collections::BTreeMap;

use client::{Cluster, IsolationLevel, OffsetSpec, TopicOffsets, TopicPartitions};
use protocol::ErrorCode;
use serde_json::Value;

use crate::cli::arguments::ResetOffsetsCommand;
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::REJECTED;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize, offsets, position};

pub(super) fn run(
    command: &ResetOffsetsCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let group = &command.name;
    let parse = |text| position::parse_position("--to", text, position::now_ms());
    let target = command.to.as_deref().map(parse).transpose()?;
    if command.dry_run {
        cluster.disable_internal_topic_creation();
    }
    let before = cluster.committed_offsets(group)?;
    let topics = match command.all_topics {
        true => before.keys().cloned().collect(),
        false => command.topic.clone(),
    };
    let mut partitions = offsets::select_partitions(cluster, &topics, &command.partition)?;
    if command.all_topics {
        for (topic, indexes) in &mut partitions {
            indexes.retain(|index| before.get(topic).is_some_and(|it| it.contains_key(index)));
        }
    }
    let is_new_group = check_group(command, cluster)? == GroupPresence::Missing;
    if partitions.is_empty() {
        let message = format!("group {group:?} has no committed offsets");
        return Err(Failure::new(
            REJECTED,
            message,
            "Name the topics with --topic.",
        ));
    }
    let mut after = match target {
        Some(spec) => resolve_target(cluster, &partitions, spec)?,
        None => shift_offsets(cluster, &partitions, &before, command.shift_by.unwrap_or(0))?,
    };
    let mut failures = Vec::new();
    if !command.dry_run {
        confirm::ask(cluster, command.yes, |_| {
            Ok(Some(build_prompt(group, &before, &after)))
        })?;
        after.retain(|topic, offsets| {
            let outcome = cluster.reset_offsets(group, topic, offsets);
            outcome.map_err(|error| failures.push(error.into())).is_ok()
        });
    }
    if !after.is_empty() {
        if is_new_group {
            let verb = if command.dry_run { "would be" } else { "was" };
            output::print_warning(&format!(
                "group {group:?} did not exist and {verb} created. If the name is a typo, see \
                 `highwater group list`; --no-create makes this an error."
            ));
        }
        let after_column = if command.dry_run { "would be" } else { "now" };
        let columns = ["topic", "partition", "before", after_column];
        output.print_rows(&columns, change_rows(&before, &after))?;
    }
    Failure::combine(after.len(), failures)
}

#[derive(PartialEq, Eq)]
enum GroupPresence {
    Exists,
    Missing,
}

/// Fails if the group has members, or if it is missing and may not be created.
fn check_group(
    command: &ResetOffsetsCommand,
    cluster: &mut Cluster,
) -> Result<GroupPresence, Failure> {
    let group = &command.name;
    let may_create = !command.no_create && !command.all_topics && command.to.is_some();
    let members = match cluster.describe_group(group) {
        Ok(state) => state.members.len(),
        Err(error) if may_create && error.code() == Some(ErrorCode::GroupIdNotFound) => {
            return Ok(GroupPresence::Missing);
        }
        // A group with an empty ID can have offsets, but cannot have members or be described.
        Err(error) if group.is_empty() && error.code() == Some(ErrorCode::InvalidGroupId) => 0,
        Err(error) => return Err(error.into()),
    };
    if members > 0 {
        let members = humanize::count(members, "active member");
        let message = format!("group {group:?} has {members}, so its offsets cannot be reset");
        if !command.dry_run {
            let remedy = "Stop the group's consumers first; `highwater group describe` shows them.";
            return Err(Failure::new(REJECTED, message, remedy));
        }
        output::print_warning(&message);
    }
    Ok(GroupPresence::Exists)
}

/// Resolves `spec` in each partition. Fails if an absolute offset is out of range.
fn resolve_target(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    spec: OffsetSpec,
) -> Result<TopicOffsets, Failure> {
    let isolation = IsolationLevel::ReadUncommitted;
    let resolved = offsets::resolve_position(cluster, partitions, spec, isolation)?;
    if matches!(spec, OffsetSpec::At(_)) {
        check_in_range(cluster, partitions, &resolved, offsets::POSITION_REMEDY)?;
    }
    Ok(resolved)
}

fn check_in_range(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    new_offsets: &TopicOffsets,
    remedy: &str,
) -> Result<(), Failure> {
    let violations = offsets::find_out_of_range(cluster, new_offsets)?;
    match violations.is_empty() {
        true => Ok(()),
        false => Err(offsets::out_of_range_error(&violations, partitions, remedy)),
    }
}

/// Adds `distance` to the committed offset of each partition. Fails if a result is out of range.
fn shift_offsets(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    committed: &TopicOffsets,
    distance: i64,
) -> Result<TopicOffsets, Failure> {
    let mut shifted = TopicOffsets::new();
    for (topic, indexes) in partitions {
        let mut topic_offsets = BTreeMap::new();
        for index in indexes {
            let Some(offset) = committed.get(topic).and_then(|offsets| offsets.get(index)) else {
                return Err(Failure::new(
                    REJECTED,
                    format!("the group has no committed offset for {topic}-{index} to shift"),
                    "Select other partitions with --partition, or set an offset with --to.",
                ));
            };
            topic_offsets.insert(*index, offset.saturating_add(distance));
        }
        shifted.insert(topic.clone(), topic_offsets);
    }
    let remedy = "Use a smaller --shift-by, or --to earliest or --to latest instead.";
    check_in_range(cluster, partitions, &shifted, remedy)?;
    Ok(shifted)
}

fn build_prompt(group: &str, before: &TopicOffsets, after: &TopicOffsets) -> Prompt {
    let mut changes = Vec::new();
    for (topic, offsets) in after {
        for (partition, new) in offsets {
            let change = match before.get(topic).and_then(|it| it.get(partition)) {
                None => format!("starts at {new}"),
                Some(old) if old < new => format!("{old} to {new}, skips {}", new - old),
                Some(old) if old > new => format!("{old} to {new}, reads {} again", old - new),
                Some(old) => format!("stays at {old}"),
            };
            changes.push(format!("{topic}-{partition}: {change}"));
        }
    }
    Prompt::new(format!("Reset the offsets of group {group:?}?")).details(changes)
}

fn change_rows(before: &TopicOffsets, after: &TopicOffsets) -> Vec<Vec<Value>> {
    let mut rows = Vec::new();
    for (topic, offsets) in after {
        for (partition, offset) in offsets {
            let previous = before.get(topic).and_then(|offsets| offsets.get(partition));
            rows.push(vec![
                topic.as_str().into(),
                (*partition).into(),
                previous.copied().into(),
                (*offset).into(),
            ]);
        }
    }
    rows
}
