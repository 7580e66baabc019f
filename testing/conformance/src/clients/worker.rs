//! A client program that runs in the background until its standard input is closed.

use std::path::{Path, PathBuf};
use std::process::ChildStdin;
use std::time::Duration;

use crate::Failure;
use crate::harness::process::{BackgroundProcess, Run};

/// A running client program. It is killed when dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    process: BackgroundProcess,
    input: Option<ChildStdin>,
    log_path: PathBuf,
}

impl Worker {
    /// Starts `run` with its output redirected to `log`.
    pub(crate) fn start(run: Run, log: &Path) -> Result<Self, Failure> {
        let (process, input) = run.start_with_stdin(log)?;
        Ok(Self {
            process,
            input: Some(input),
            log_path: log.to_owned(),
        })
    }

    pub(crate) fn is_alive(&mut self) -> bool {
        self.process.is_alive()
    }

    /// Returns everything that the program has printed so far.
    pub(crate) fn output(&self) -> String {
        self.process.log_text()
    }

    pub(crate) fn take_input(&mut self) -> Result<ChildStdin, Failure> {
        self.input
            .take()
            .ok_or_else(|| "the input is already closed".to_owned())
    }

    /// Asks the program to finish, without waiting for it.
    pub(crate) fn close_input(&mut self) {
        self.input = None;
    }

    /// Asks the program to finish, and returns its output if it exits successfully in time.
    pub(crate) fn finish(&mut self, timeout: Duration) -> Result<String, Failure> {
        self.close_input();
        let (code, output) = (self.process.wait(timeout), self.output());
        if code == Some(0) {
            return Ok(output);
        }
        let name = self.log_path.file_stem().unwrap_or_default().display();
        let last_lines: Vec<&str> = output.lines().rev().take(5).collect();
        Err(format!(
            "{name} exited with {code:?}: {}",
            last_lines.join(" | ")
        ))
    }
}
