//! `cargo xtask conformance programs`: runs ecosystem programs against Highwater and Kafka.

use crate::clients::Clients;
use crate::harness::goal::{Goal, Verdict};
use crate::report::CheckStatus;
use crate::suites::programs::{self, PROGRAMS, Row};
use crate::today;
use crate::write_report;

use super::{Brokers, Product, is_selected};

/// Runs the selected programs. Writes a report if all programs ran against both products.
pub(super) fn run(only: Option<Product>, names: &[String]) -> Result<(), String> {
    let is_whole = names.is_empty() && only.is_none();
    let chosen = PROGRAMS
        .iter()
        .copied()
        .filter(|program| is_selected(names, program.name));
    let clients = Clients::find();
    let Brokers { ours, kafka } = Brokers::find(only, &clients)?;
    let mut rows = Vec::new();
    for program in chosen {
        println!("{}: {}", program.name, program.workload);
        rows.push(programs::run(
            program,
            &clients,
            ours.as_ref(),
            kafka.as_ref(),
        ));
    }
    let text = programs::document(&format!("Generated on {}.", today()), &rows);
    println!("{text}");
    if is_whole {
        write_report("programs.md", &text)?;
    }
    print_verdicts(&rows)
}

fn print_verdicts(rows: &[Row]) -> Result<(), String> {
    let mut missed = 0;
    for row in rows {
        let Some(worked) = row.ours.as_ref().or(row.kafka.as_ref()) else {
            continue;
        };
        let (measured, verdict) = match &worked.outcome.status {
            CheckStatus::Passed => (worked.summary.clone(), Verdict::Met),
            CheckStatus::Failed(why) => (why.clone(), Verdict::Missed),
            CheckStatus::Skipped(why) => (why.clone(), Verdict::Missing),
        };
        missed += usize::from(verdict == Verdict::Missed);
        let goal = "survives the loss of a worker and a broker without losing data";
        println!(
            "{}",
            Goal::new(&worked.outcome.name, goal, measured, verdict)
        );
    }
    match missed {
        0 => Ok(()),
        _ => Err(format!("{missed} programs failed")),
    }
}
// RENAME all is_whole is_full_run
// RENAME all worked result
// RENAME all why reason
