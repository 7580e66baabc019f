//! Renders the report that compares each program on Highwater and Kafka.

use std::fmt::Write as _;

use super::{ProgramResult, Row};
use crate::report::CheckStatus;

/// Returns the Markdown report. `generated_on` is a sentence that says when it was generated.
#[must_use]
pub fn render_report(generated_on: &str, rows: &[Row]) -> String {
    let mut text = format!(
        "# Programs\n\nWritten by `cargo xtask conformance programs`. Each program runs on a \
         cluster of three brokers. During the run a worker is killed (`kill -9`) and replaced, \
         and so is a broker. Every acknowledged record must arrive at least once, and in order \
         per key if the program guarantees that.\n\n{generated_on}\n\n| program | version | work | \
         Highwater | Kafka |\n|---|---|---|---|---|\n"
    );
    for row in rows {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} |",
            row.program.name,
            row.version,
            row.program.workload,
            format_cell(row.ours.as_ref()),
            format_cell(row.kafka.as_ref())
        );
    }
    text
}

fn format_cell(result: Option<&ProgramResult>) -> String {
    let text = match result {
        None => return "–".to_owned(),
        Some(result) => match &result.outcome.status {
            CheckStatus::Passed => result.summary.clone(),
            status => status.to_string(),
        },
    };
    text.replace('|', "/").replace('\n', " ")
}
