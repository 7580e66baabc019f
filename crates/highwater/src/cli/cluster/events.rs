//! `highwater cluster events`: the cluster's timeline.

use std::io::{self, Write as _};

use client::Cluster;
use views::timeline::{TimelineEntry, TimelineFollower, TimelineQuery, TimelineReader};

use crate::cli::arguments::EventsCommand;
use crate::cli::output::{Output, print_text, print_warning, write_failure};
use crate::cli::{Failure, humanize};

pub(super) fn run(
    command: &EventsCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let query = TimelineQuery {
        since: command.since.clone(),
        until: command.until.clone(),
        broker: command.broker,
        topic: command.topic.clone(),
        kind: command.kind,
        id: command.id.clone(),
        before: command.before.clone(),
        limit: command.limit,
    };
    let filter = query.validate()?;
    if command.follow {
        return follow(command, TimelineFollower::new(filter), cluster, output);
    }
    let timeline = TimelineReader::default().read(cluster, &filter)?;
    if output.is_json() {
        return output.print_view(&timeline);
    }
    if let Some(warning) = &timeline.warning {
        print_warning(warning);
    }
    let mut text = match &timeline.next {
        Some(next) => format!("older entries: --before {next}\n"),
        None if timeline.entries.is_empty() => "no matching events\n".to_owned(),
        None => String::new(),
    };
    text.extend(
        timeline
            .entries
            .iter()
            .rev()
            .map(|it| format_entry(command, it)),
    );
    print_text(&text)
}

/// Prints entries until standard output is closed. JSON output has one entry per line.
fn follow(
    command: &EventsCommand,
    mut follower: TimelineFollower,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    loop {
        let timeline = follower.poll(cluster)?;
        if let Some(warning) = &timeline.warning {
            print_warning(warning);
        }
        for entry in timeline.entries.iter().rev() {
            let text = match output.is_json() {
                true => format!("{}\n", views::to_json(entry)),
                false => format_entry(command, entry),
            };
            match io::stdout().write_all(text.as_bytes()) {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
                result => result.map_err(|error| write_failure(&error))?,
            }
        }
    }
}

fn format_entry(command: &EventsCommand, entry: &TimelineEntry) -> String {
    let mut lines = vec![
        format!("{}  {}", entry.time, entry.what),
        format!("cause: {}", entry.why),
    ];
    lines.extend(entry.effects.iter().map(|it| format!("effect: {it}")));
    lines.extend(entry.details.iter().map(|it| format!("detail: {it}")));
    // The sentences for lost and corrupt records do not mention the partitions.
    let is_about_records = entry.changes.iter().any(|it| it.before.is_none());
    if is_about_records || command.topic.is_some() || command.id.is_some() {
        for change in &entry.changes {
            let partitions = humanize::nodes("partition", &change.partitions);
            let line = format!(
                "{} {partitions}: {}",
                change.topic.escape_debug(),
                change.description
            );
            lines.push(line.trim_end_matches(": ").to_owned());
        }
        if entry.more_changes > 0 {
            lines.push(format!("{} more: --id {}", entry.more_changes, entry.id));
        }
    }
    lines.join("\n    ") + "\n"
}
