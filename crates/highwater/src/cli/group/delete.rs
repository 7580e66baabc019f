//! `highwater group delete`.

use client::Cluster;
use serde_json::json;

use crate::cli::arguments::Confirmation;
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::REJECTED;
use crate::cli::output::Output;
use crate::cli::{Failure, humanize};

pub(super) fn run(
    names: &[String],
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if confirmation.dry_run {
        cluster.disable_internal_topic_creation();
    } else {
        confirm::ask(cluster, confirmation.yes, |cluster| {
            let losses = names.iter().map(|name| {
                describe_loss(name, cluster).unwrap_or_else(|failure| failure.to_string())
            });
            let groups = humanize::count(names.len(), "group");
            Ok(Some(
                Prompt::new(format!("Delete {groups}?")).details(losses),
            ))
        })?;
    }
    let (mut deleted, mut losses, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for name in names {
        let result = match confirmation.dry_run {
            true => describe_loss(name, cluster).map(|loss| losses.push(loss)),
            false => cluster.delete_group(name).map_err(Failure::from),
        };
        match result {
            Ok(()) => deleted.push(name.as_str()),
            Err(failure) => failures.push(failure),
        }
    }
    if !losses.is_empty() {
        let text = format!("would delete {}", losses.join("\nwould delete "));
        output.print_result(&text, &json!({"deleted": deleted, "dry_run": true}))?;
    } else if !deleted.is_empty() {
        let text = format!("deleted {}", deleted.join(", "));
        output.print_result(&text, &json!({"deleted": deleted}))?;
    }
    Failure::combine(deleted.len(), failures)
}

/// Describes the offsets of a group. Fails if the group does not exist or has members.
fn describe_loss(name: &str, cluster: &mut Cluster) -> Result<String, Failure> {
    let members = cluster.describe_group(name)?.members.len();
    if members > 0 {
        let members = humanize::count(members, "active member");
        let message = format!("group {name:?} has {members}, so it cannot be deleted");
        let remedy = "Stop the group's consumers first; `highwater group describe` shows them.";
        return Err(Failure::new(REJECTED, message, remedy));
    }
    let offsets = cluster.committed_offsets(name)?;
    let partitions = humanize::count(offsets.values().map(|it| it.len()).sum(), "partition");
    let topics: Vec<&str> = offsets.keys().map(String::as_str).collect();
    Ok(match topics.is_empty() {
        true => format!("{name}: no committed offsets"),
        false => format!(
            "{name}: committed offsets for {partitions} of {}",
            topics.join(", ")
        ),
    })
}
