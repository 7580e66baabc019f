//! `highwater topic delete`.

use client::{ClientError, Cluster};
use protocol::ErrorCode;
use views::topics::{self, TopicDeletion, describe_loss};

use crate::cli::arguments::Confirmation;
use crate::cli::confirm::{self, Prompt};
use crate::cli::output::Output;
use crate::cli::{Failure, humanize};

pub(super) fn run(
    names: &[String],
    if_exists: bool,
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if !confirmation.dry_run {
        confirm::ask(cluster, confirmation.yes, |it| Ok(build_prompt(names, it)))?;
    }
    let (mut done, mut losses, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for name in names {
        let result = match confirmation.dry_run {
            true => topics::find(cluster, name).map(|it| losses.push(describe_loss(cluster, &it))),
            false => cluster.delete_topic(name),
        };
        match result {
            Ok(()) => done.push(name.clone()),
            Err(error) if if_exists && is_missing(&error) => {}
            Err(error) => failures.push(error.into()),
        }
    }
    let result = TopicDeletion {
        deleted: done,
        dry_run: confirmation.dry_run,
    };
    if !result.deleted.is_empty() {
        let text = match result.dry_run {
            true => format!("would delete {}", losses.join("\nwould delete ")),
            false => format!("deleted {}", result.deleted.join(", ")),
        };
        output.print_result(&text, &views::to_json(&result))?;
    }
    Failure::combine(result.deleted.len(), failures)
}

fn is_missing(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

fn build_prompt(names: &[String], cluster: &mut Cluster) -> Option<Prompt> {
    let (mut losses, mut internal) = (Vec::new(), Vec::new());
    for name in names {
        match topics::find(cluster, name) {
            Ok(topic) => {
                internal.extend(topic.internal.then_some(name.as_str()));
                losses.push(describe_loss(cluster, &topic));
            }
            Err(error) if is_missing(&error) => {}
            Err(error) => losses.push(format!("{name}: contents unknown ({error})")),
        }
    }
    let topics = humanize::count(losses.len(), "topic");
    let prompt = (!losses.is_empty())
        .then(|| Prompt::new(format!("Delete {topics} permanently?")).details(losses))?;
    Some(match internal.is_empty() {
        true => prompt,
        false => prompt.require_phrase(internal.join(" ")),
    })
}
