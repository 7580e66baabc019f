//! Runs steps according to their [`Schedule`], and prints their results.

use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Instant;
use std::{env, thread};

use devtools::steps::Steps;
use devtools::{Failure, build, ports};

use super::progress::Progress;
use super::step::{Schedule, Step};
use crate::parallel;
use crate::snapshot::Snapshot;

const CONCURRENT_SUITES: usize = 2;

struct Runner<'a> {
    xtask: PathBuf,
    variables: Vec<(&'static str, String)>,
    progress: Option<&'a Progress>,
    results: Mutex<Steps>,
}

/// Runs the steps. `progress` is given for the release check, and records those that pass.
pub(super) fn run(steps: &[&Step], progress: Option<&Progress>) -> Result<(), Failure> {
    let scheduled = |schedule| steps.iter().filter(move |it| it.schedule == schedule);
    let mut runner = Runner {
        xtask: env::current_exe().map_err(|error| error.to_string())?,
        variables: Vec::new(),
        progress,
        results: Mutex::default(),
    };
    if let Some(progress) = progress {
        let fault_results = progress.directory().join("faults.tsv");
        runner.variables.extend([
            // A check whose tools are missing must fail instead of being skipped.
            ("CI", "true".to_owned()),
            (
                "HIGHWATER_FAULT_RESULTS",
                fault_results.display().to_string(),
            ),
        ]);
    }
    scheduled(Schedule::First).for_each(|step| runner.run(step, None));

    let suites: Vec<_> = scheduled(Schedule::Suite).collect();
    if !suites.is_empty() {
        let started = Instant::now();
        runner.variables.push(build::everything()?);
        println!("built in {:.1} s", started.elapsed().as_secs_f64());
    }
    let port_ranges = ports::split(ports::range()?, CONCURRENT_SUITES);
    thread::scope(|scope| {
        scope.spawn(|| scheduled(Schedule::Background).for_each(|step| runner.run(step, None)));
        parallel::for_each(&suites, CONCURRENT_SUITES, |step, thread| {
            runner.run(step, port_ranges.get(thread));
        });
    });

    scheduled(Schedule::Alone).for_each(|step| runner.run(step, None));
    runner
        .results
        .into_inner()
        .expect("no thread panics")
        .result()
}

impl Runner<'_> {
    fn run(&self, step: &Step, port_range: Option<&String>) {
        let started = Instant::now();
        let mut variables = self.variables.clone();
        variables.extend(port_range.map(|range| (ports::VARIABLE, range.clone())));
        let report = step.run(&self.xtask, &variables);
        let result = report.result.and_then(|()| match self.progress {
            Some(_) if report.tally.skipped > 0 => {
                Err("the release check allows no skipped checks".to_owned())
            }
            Some(progress) => progress.record(&step.name, &Snapshot::take()?),
            None => Ok(()),
        });
        let mut results = self.results.lock().expect("no thread panics");
        results.add_program(&step.name, started, result, report.tally);
        for line in report.findings {
            println!("    {line}");
        }
    }
}
