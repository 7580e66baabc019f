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
    let is_full_run = names.is_empty() && only.is_none();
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
    let text = programs::render_report(&format!("Generated on {}.", today()), &rows);
    println!("{text}");
    if is_full_run {
        write_report("programs.md", &text)?;
    }
    print_verdicts(&rows)
}

fn print_verdicts(rows: &[Row]) -> Result<(), String> {
    let mut missed = 0;
    for row in rows {
        let Some(result) = row.ours.as_ref().or(row.kafka.as_ref()) else {
            continue;
        };
        let (measured, verdict) = match &result.outcome.status {
            CheckStatus::Passed => (result.summary.clone(), Verdict::Met),
            CheckStatus::Failed(reason) => (reason.clone(), Verdict::Missed),
            CheckStatus::Skipped(reason) => (reason.clone(), Verdict::Missing),
        };
        missed += usize::from(verdict == Verdict::Missed);
        let goal = "survives the loss of a worker and a broker without losing data";
        println!(
            "{}",
            Goal::new(&result.outcome.name, goal, measured, verdict)
        );
    }
    match missed {
        0 => Ok(()),
        _ => Err(format!("{missed} programs failed")),
    }
}
