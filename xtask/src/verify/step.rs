//! One step of `verify`: a command that can also be run on its own.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};

use devtools::report::Tally;
use devtools::steps::last_lines;
use devtools::{Failure, build, target};

/// When a step runs, relative to the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Schedule {
    /// One at a time, before all other steps.
    First,
    /// Alongside another suite. Suites mostly wait for real processes.
    Suite,
    /// At a low priority, in the CPU time that the suites leave. Must not have short timeouts.
    Background,
    /// One at a time, after all other steps.
    Alone,
}

#[derive(Debug)]
pub(super) struct Step {
    pub(super) name: String,
    pub(super) schedule: Schedule,
    pub(super) command: Vec<String>,
}

pub(super) struct StepReport {
    pub(super) result: Result<(), Failure>,
    /// The totals that the command printed. Without any, a successful step counts as one check.
    pub(super) tally: Tally,
    /// The lines that name failed or skipped checks.
    pub(super) findings: Vec<String>,
}

impl Step {
    pub(super) fn new(name: &str, schedule: Schedule, command: &str) -> Self {
        Self {
            name: name.to_owned(),
            schedule,
            command: command.split(' ').map(str::to_owned).collect(),
        }
    }

    /// Runs the command, and writes its output to `target/verify/NAME.log`. `xtask` is the path of
    /// this program.
    pub(super) fn run(&self, xtask: &Path, variables: &[(&str, String)]) -> StepReport {
        let log = target().join(format!("verify/{}.log", self.name));
        let status = self.execute(xtask, variables, &log);
        let output = fs::read(&log).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        let command = self.command.join(" ");
        let result = match status {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!(
                "{}\n`{command}` failed ({status}); its output is in {}",
                last_lines(&output),
                log.display()
            )),
            Err(error) => Err(format!("cannot run `{command}`: {error}")),
        };
        let is_finding = |line: &&str| {
            line.starts_with("FAIL ") || line.starts_with("SKIP ") || line.ends_with("... FAILED")
        };
        StepReport {
            tally: output
                .lines()
                .rev()
                .find_map(Tally::parse)
                .unwrap_or(Tally {
                    passed: result.is_ok().into(),
                    ..Tally::default()
                }),
            findings: output
                .lines()
                .filter(is_finding)
                .map(str::to_owned)
                .collect(),
            result,
        }
    }

    fn execute(
        &self,
        xtask: &Path,
        variables: &[(&str, String)],
        log: &Path,
    ) -> io::Result<ExitStatus> {
        fs::create_dir_all(log.parent().unwrap_or(log))?;
        let log = File::create(log)?;
        let is_background = self.schedule == Schedule::Background;
        let mut command = build::command("nice");
        command.args(["-n", if is_background { "10" } else { "0" }]);
        match self.command.as_slice() {
            // Cargo would wait for the build directory, which another step may have locked.
            [_, task, arguments @ ..] if task == "xtask" => command.arg(xtask).args(arguments),
            words => command.args(words),
        };
        command
            .env_remove(build::PREBUILT_VARIABLE)
            .envs(variables.iter().cloned())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .status()
    }
}
