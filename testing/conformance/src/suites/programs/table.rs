//! The table of all programs, with Highwater beside Kafka.

use std::fmt::Write as _;

use super::{Row, Worked};
use crate::report::Ending;

/// The report. `made` says when and with what it was made.
#[must_use]
pub fn document(made: &str, rows: &[Row]) -> String {
    let mut text = format!(
        "# Programs\n\nWritten by `cargo xtask conformance programs`. Each program works on a cluster of three brokers. Under way a worker \
         is killed (`kill -9`) and replaced, and so is a broker. Every acknowledged record has to arrive at least once, and those of a \
         key in their order where the program promises it.\n\n{made}\n\n\
         | program | version | work | Highwater | Kafka |\n|---|---|---|---|---|\n"
    );
    for row in rows {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} |",
            row.program.name,
            row.version,
            row.program.work,
            cell(row.ours.as_ref()),
            cell(row.kafka.as_ref())
        );
    }
    text
}

fn cell(worked: Option<&Worked>) -> String {
    let text = match worked {
        None => return "–".to_owned(),
        Some(worked) => match &worked.outcome.ending {
            Ending::Passed => worked.counted.clone(),
            ending => ending.to_string(),
        },
    };
    text.replace('|', "/").replace('\n', " ")
}
