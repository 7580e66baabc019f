//! `highwater group reset-offsets`: moves the committed offsets of a group.

use client::{ChangeMode, Cluster};
use views::group::{OffsetChange, ResetRequest, ResetScope, ResetTarget, plan_reset};

use crate::cli::arguments::ResetOffsetsCommand;
use crate::cli::confirm::{self, Prompt};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, position};

pub(super) fn run(
    command: &ResetOffsetsCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let group = &command.name;
    let request = build_request(command)?;
    let mode = if command.dry_run {
        cluster.disable_internal_topic_creation();
        ChangeMode::ValidateOnly
    } else {
        ChangeMode::Apply
    };
    let plan = plan_reset(cluster, request, mode)?;
    if let Some(blocker) = &plan.blocker {
        output::print_warning(&blocker.to_string());
    }
    let is_new_group = plan.is_new_group;
    let (changes, failures) = if command.dry_run {
        (plan.preview(), Vec::new())
    } else {
        confirm::ask(cluster, command.yes, |_| {
            Ok(Some(build_prompt(group, &plan.preview())))
        })?;
        plan.apply(cluster)
    };
    if !changes.is_empty() {
        if is_new_group {
            let verb = if command.dry_run { "would be" } else { "was" };
            output::print_warning(&format!(
                "group {group:?} did not exist and {verb} created. If the name is a typo, see \
                 `highwater group list`; --no-create makes this an error."
            ));
        }
        let after_column = if command.dry_run { "would be" } else { "now" };
        let columns = ["topic", "partition", "before", after_column];
        let rows = changes.iter().map(|change| {
            vec![
                change.topic.as_str().into(),
                change.partition.into(),
                change.before.into(),
                change.after().into(),
            ]
        });
        match output.is_json() {
            true => output.print_view(&changes)?,
            false => output.print_rows(&columns, rows.collect())?,
        }
    }
    Failure::combine(changes.len(), failures)
}

fn build_request(command: &ResetOffsetsCommand) -> Result<ResetRequest<'_>, Failure> {
    let target = match &command.to {
        Some(text) => {
            ResetTarget::Position(position::parse_position("--to", text, position::now_ms())?)
        }
        None => ResetTarget::ShiftBy(command.shift_by.unwrap_or(0)),
    };
    let scope = match command.all_topics {
        true => ResetScope::Committed,
        false => ResetScope::Topics {
            topics: &command.topic,
            partitions: &command.partition,
        },
    };
    Ok(ResetRequest {
        group: &command.name,
        scope,
        target,
        may_create: !command.no_create,
    })
}

fn build_prompt(group: &str, changes: &[OffsetChange]) -> Prompt {
    let details = changes.iter().map(|change| {
        let new = change.after();
        let effect = match change.before {
            None => format!("starts at {new}"),
            Some(old) if old < new => format!("{old} to {new}, skips {}", new - old),
            Some(old) if old > new => format!("{old} to {new}, reads {} again", old - new),
            Some(old) => format!("stays at {old}"),
        };
        format!("{}-{}: {effect}", change.topic, change.partition)
    });
    Prompt::new(format!("Reset the offsets of group {group:?}?")).details(details)
}
