//! Renders the report that compares each program on Highwater and Kafka.

use std::fmt::Write as _;

use super::{ProgramResult, Row};
use crate::report::CheckStatus;

/// Returns the Markdown report. `generated_on` is a sentence that says when it was generated.
#[must_use]
// RENAME document render_report
pub fn document(made: &str, rows: &[Row]) -> String {
    let mut text = format!(
        "# Programs\n\nWritten by `cargo xtask conformance programs`. Each program runs on a \
         cluster of three brokers. During the run a worker is killed (`kill -9`) and replaced, \
         and so is a broker. Every acknowledged record must arrive at least once, and in order \
         per key if the program guarantees that.\n\n{made}\n\n| program | version | work | \
         Highwater | Kafka |\n|---|---|---|---|---|\n"
    );
    for row in rows {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} |",
            row.program.name,
            row.version,
            row.program.workload,
            cell(row.ours.as_ref()),
            cell(row.kafka.as_ref())
        );
    }
    text
}

fn cell(worked: Option<&ProgramResult>) -> String {
    let text = match worked {
        None => return "–".to_owned(),
        Some(worked) => match &worked.outcome.status {
            CheckStatus::Passed => worked.summary.clone(),
            ending => ending.to_string(),
        },
    };
    text.replace('|', "/").replace('\n', " ")
}
// RENAME all made generated_on
// RENAME all worked result
// RENAME all ending status
