//! `highwater group delete`.

use client::Cluster;
use views::group::{DeletedGroups, preview_deletion};

use crate::cli::arguments::Confirmation;
use crate::cli::confirm::{self, Prompt};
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
            Ok(()) => deleted.push(name.clone()),
            Err(failure) => failures.push(failure),
        }
    }
    let view = DeletedGroups {
        deleted,
        dry_run: confirmation.dry_run,
    };
    if !view.deleted.is_empty() {
        let text = match view.dry_run {
            true => format!("would delete {}", losses.join("\nwould delete ")),
            false => format!("deleted {}", view.deleted.join(", ")),
        };
        output.print_result(&text, &views::to_json(&view))?;
    }
    Failure::combine(view.deleted.len(), failures)
}

fn describe_loss(name: &str, cluster: &mut Cluster) -> Result<String, Failure> {
    Ok(preview_deletion(cluster, name)?.to_string())
}
