//! A progress line for long-running commands.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

const UPDATE_INTERVAL: Duration = Duration::from_millis(250);

/// Shows record and byte counts on standard error, if it is a terminal.
#[derive(Debug)]
pub(crate) struct Progress {
    verb: &'static str,
    started_at: Instant,
    next_update: Instant,
    shown: bool,
    is_enabled: bool,
}

impl Progress {
    pub(crate) fn new(verb: &'static str) -> Self {
        let now = Instant::now();
        // Omit the progress line if consumed records are printed to the terminal.
        let terminal =
            io::stderr().is_terminal() && (verb == "sent" || !io::stdout().is_terminal());
        Self {
            verb,
            started_at: now,
            next_update: now + UPDATE_INTERVAL,
            shown: false,
            is_enabled: terminal,
        }
    }

    /// Updates the progress line, at most once per interval.
    pub(crate) fn show(&mut self, records: u64, bytes: u64) {
        let now = Instant::now();
        if self.is_enabled && now >= self.next_update {
            self.next_update = now + UPDATE_INTERVAL;
            self.shown = true;
            // A failure to show progress must not fail the command.
            let _ = write!(io::stderr(), "\r{}\x1b[K", self.format_line(records, bytes));
        }
    }

    /// Prints the final totals if the progress line is enabled.
    pub(crate) fn finish(&self, records: u64, bytes: u64) {
        if self.is_enabled {
            let start = if self.shown { "\r" } else { "" };
            let _ = writeln!(
                io::stderr(),
                "{start}{}\x1b[K",
                self.format_line(records, bytes)
            );
        }
    }

    #[expect(
        clippy::cast_precision_loss,
        reason = "displayed with one decimal place"
    )]
    fn format_line(&self, records: u64, bytes: u64) -> String {
        let seconds = self.started_at.elapsed().as_secs_f64().max(0.001);
        let megabytes = bytes as f64 / 1e6;
        format!(
            "{} {records} records, {megabytes:.1} MB, {seconds:.1} s, {:.1} MB/s",
            self.verb,
            megabytes / seconds
        )
    }
}
