//! `cargo xtask conformance programs`: what people run beside Kafka, with Highwater and with Kafka.

use conformance::harness::brokers::{Kind, highwater};
use conformance::harness::goal::{Goal, Verdict};
use conformance::report::Ending;
use conformance::suites::checks::Clients;
use conformance::suites::programs::{self, PROGRAMS, Program, Row};
use conformance::write_report;

use super::today;

/// Runs it. All programs with both kinds of broker make a report.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    let (mut ours, mut kafka, mut chosen) = (true, true, Vec::new());
    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--only" => match words.next().map(String::as_str) {
                Some("highwater") => kafka = false,
                Some("kafka") => ours = false,
                _ => return Err(usage()),
            },
            name => chosen.push(named(name)?),
        }
    }
    let is_whole = chosen.is_empty() && ours && kafka;
    if chosen.is_empty() {
        chosen.extend(PROGRAMS);
    }
    let clients = Clients::find();
    let ours = ours.then(highwater).transpose()?;
    let kafka = match (kafka, &clients.java) {
        (true, Ok(java)) => Some(Kind::Kafka(java.clone())),
        (true, Err(missing)) => return Err(missing.to_string()),
        (false, _) => None,
    };
    let mut rows = Vec::new();
    for program in chosen {
        println!("{}: {}", program.name, program.work);
        rows.push(programs::run(
            program,
            &clients,
            ours.as_ref(),
            kafka.as_ref(),
        ));
    }
    let text = programs::document(&format!("Made on {}.", today()), &rows);
    println!("{text}");
    if is_whole {
        write_report("programs.md", &text)?;
    }
    judge(&rows)
}

fn judge(rows: &[Row]) -> Result<(), String> {
    let mut missed = 0;
    for row in rows {
        let Some(worked) = row.ours.as_ref().or(row.kafka.as_ref()) else {
            continue;
        };
        let (measured, verdict) = match &worked.outcome.ending {
            Ending::Passed => (worked.counted.clone(), Verdict::Met),
            Ending::Failed(why) => (why.clone(), Verdict::Missed),
            Ending::Skipped(why) => (why.clone(), Verdict::Missing),
        };
        missed += usize::from(verdict == Verdict::Missed);
        let goal = "goes on after a worker and a broker were killed, and loses nothing";
        println!(
            "{}",
            Goal::new(&worked.outcome.name, goal, measured, verdict)
        );
    }
    match missed {
        0 => Ok(()),
        _ => Err(format!("{missed} programs do not work")),
    }
}

fn named(name: &str) -> Result<Program, String> {
    let found = PROGRAMS.iter().find(|program| program.name == name);
    found.copied().ok_or_else(usage)
}

fn usage() -> String {
    let names: Vec<&str> = PROGRAMS.iter().map(|program| program.name).collect();
    format!(
        "usage: cargo xtask conformance programs [--only highwater|kafka] [NAME …]\nprograms: {}; without any, all of them, and a \
         report is written",
        names.join(" ")
    )
}
