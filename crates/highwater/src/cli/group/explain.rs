//! `highwater group explain`: prints the diagnosis of a group's backlog.

use std::io::{self, Write as _};
use std::thread;
use std::time::Duration;

use client::lag::{GroupFacts, Status, format_duration};
use client::{ClientError, Cluster};
use views::group::{GroupExplanation, GroupSample, LagFinding};

use super::describe::format_heading;
use super::report::escape_controls;
use crate::cli::arguments::ExplainGroupArguments;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, failure};

const LINE_WIDTH: usize = 100;

pub(super) fn run(
    arguments: &ExplainGroupArguments,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let max_lag = Duration::from_secs_f64(arguments.max_lag);
    let sample = sample_group(&arguments.name, max_lag, cluster)?;
    let diagnosis = sample.explain(max_lag);
    match output.is_json() {
        true => output.print_view(&diagnosis)?,
        false => output::print_text(&format_text(&sample.facts, &diagnosis))?,
    }
    match diagnosis.status {
        Status::Healthy | Status::CatchingUp | Status::Rebalancing => Ok(()),
        Status::Behind | Status::Unknown => Err(Failure::silent(failure::FAILED)),
    }
}

fn sample_group(
    name: &str,
    max_lag: Duration,
    cluster: &mut Cluster,
) -> Result<GroupSample, ClientError> {
    let first = GroupSample::take(cluster, name)?;
    let Some(delay) = first.facts.second_sample_delay(max_lag) else {
        return Ok(first);
    };
    // A failure to write to standard error cannot be reported.
    let _ = writeln!(
        io::stderr(),
        "Measuring rates for {}...",
        format_duration(delay)
    );
    thread::sleep(delay);
    first.refine(cluster)
}

fn format_text(facts: &GroupFacts, diagnosis: &GroupExplanation) -> String {
    let heading = match &facts.group {
        Some(group) => format_heading(&facts.name, group),
        None => format!("group {}", escape_controls(&facts.name)),
    };
    let mut sections = vec![format!("{heading}\n{}\n", diagnosis.figures.describe())];
    if diagnosis.causes.is_empty() {
        sections.push(wrap_paragraph("", &diagnosis.summary));
    }
    sections.extend(
        diagnosis
            .causes
            .iter()
            .map(|cause| format_finding("Cause: ", cause)),
    );
    sections.extend(
        diagnosis
            .warnings
            .iter()
            .map(|warning| format_finding("Warning: ", warning)),
    );
    if !diagnosis.not_checked.is_empty() {
        let items = diagnosis.not_checked.iter();
        let items: String = items.map(|item| wrap_paragraph("  - ", item)).collect();
        sections.push(format!("Not checked:\n{items}"));
    }
    sections.join("\n")
}

fn format_finding(label: &str, finding: &LagFinding) -> String {
    let mut text = wrap_paragraph(label, &finding.summary);
    text.extend(
        finding
            .evidence
            .iter()
            .map(|line| wrap_paragraph("  - ", line)),
    );
    text + &wrap_paragraph("Remedy: ", &finding.remedy)
}

/// Wraps text with a hanging indent. Commands in backticks stay on one line, so they can be copied.
fn wrap_paragraph(prefix: &str, text: &str) -> String {
    let text = escape_controls(text);
    let mut is_in_command = false;
    let words = text.split(|character| {
        is_in_command ^= character == '`';
        character == ' ' && !is_in_command
    });
    let width = LINE_WIDTH - prefix.len();
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    let line_break = format!("\n{}", " ".repeat(prefix.len()));
    format!("{prefix}{}\n", lines.join(&line_break))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapping_keeps_commands_on_one_line() {
        let filler = "x".repeat(80);
        let text = wrap_paragraph(
            "Remedy: ",
            &format!("{filler} run `highwater group list` now"),
        );
        assert_eq!(
            text,
            format!("Remedy: {filler} run\n        `highwater group list` now\n")
        );
    }
}
