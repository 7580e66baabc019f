//! Shows the progress of long-running commands on standard error.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

const UPDATE_INTERVAL: Duration = Duration::from_millis(250);
/// Minimum time between two progress lines if standard error is not a terminal.
const PLAIN_LINE_INTERVAL: Duration = Duration::from_secs(10);
/// The resolution of a progress bar.
const BAR_STEPS: u64 = 1000;

/// Creates a bar, which is hidden if standard error is not a terminal.
fn create_bar(template: &str) -> ProgressBar {
    let style = ProgressStyle::with_template(template).expect("the template is valid");
    ProgressBar::new(BAR_STEPS).with_style(style.progress_chars("=> "))
}

/// Shows record and byte counts, if standard error is a terminal.
#[derive(Debug)]
pub(crate) struct Progress {
    verb: &'static str,
    next_update: Instant,
    bar: ProgressBar,
}

impl Progress {
    pub(crate) fn new(verb: &'static str) -> Self {
        // Omit the progress line if consumed records are printed to the terminal.
        let bar = match verb == "sent" || !io::stdout().is_terminal() {
            true => create_bar("{msg}"),
            false => ProgressBar::hidden(),
        };
        Self {
            verb,
            next_update: Instant::now() + UPDATE_INTERVAL,
            bar,
        }
    }

    /// Updates the progress line, at most once per interval.
    pub(crate) fn show(&mut self, records: u64, bytes: u64) {
        let now = Instant::now();
        if now >= self.next_update {
            self.next_update = now + UPDATE_INTERVAL;
            self.bar.set_message(self.format_line(records, bytes));
        }
    }

    /// Replaces the progress line, if it is shown, with the final totals.
    pub(crate) fn finish(&self, records: u64, bytes: u64) {
        if !self.bar.is_hidden() {
            self.bar.finish_and_clear();
            print_line(&self.format_line(records, bytes));
        }
    }

    #[expect(
        clippy::cast_precision_loss,
        reason = "displayed with one decimal place"
    )]
    fn format_line(&self, records: u64, bytes: u64) -> String {
        let seconds = self.bar.elapsed().as_secs_f64().max(0.001);
        let megabytes = bytes as f64 / 1e6;
        format!(
            "{} {records} records, {megabytes:.1} MB, {seconds:.1} s, {:.1} MB/s",
            self.verb,
            megabytes / seconds
        )
    }
}

/// Shows how far a wait has progressed: as a bar on a terminal, and as plain lines otherwise.
#[derive(Debug)]
pub(crate) struct WaitProgress {
    bar: ProgressBar,
    next_plain_line: Instant,
    has_plain_lines: bool,
    /// The keys of the reasons that were last reported.
    reported: Vec<String>,
}

/// Why a wait makes no progress.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct WaitReason {
    /// Identifies the reason while details of its text, such as counts, change.
    pub(crate) key: String,
    pub(crate) text: String,
}

impl WaitReason {
    pub(crate) fn new(key: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            key: key.into(),
            text: text.into(),
        }
    }
}

impl WaitProgress {
    pub(crate) fn new() -> Self {
        let bar = create_bar("[{bar:24}] {percent:>3}% {elapsed:>3}  {wide_msg}");
        Self {
            bar: bar.with_finish(ProgressFinish::AndClear),
            next_plain_line: Instant::now(),
            has_plain_lines: false,
            reported: Vec::new(),
        }
    }

    /// Shows that `done` of `total` units of work are complete.
    pub(crate) fn show(&mut self, done: u64, total: u64, summary: String) {
        if !self.bar.is_hidden() {
            let position = done.saturating_mul(BAR_STEPS).checked_div(total);
            self.bar.set_position(position.unwrap_or(0));
            self.bar.set_message(summary);
        } else if Instant::now() >= self.next_plain_line {
            self.next_plain_line = Instant::now() + PLAIN_LINE_INTERVAL;
            self.has_plain_lines = true;
            print_line(&summary);
        }
    }

    /// Prints the final summary, if earlier ones were printed as plain lines.
    pub(crate) fn finish(self, summary: &str) {
        if self.has_plain_lines {
            print_line(summary);
        }
    }

    /// Prints the reasons that did not apply at the previous call.
    pub(crate) fn explain(&mut self, reasons: Vec<WaitReason>) {
        for reason in reasons.iter().filter(|it| !self.reported.contains(&it.key)) {
            let line = format!("waiting: {}", reason.text);
            self.bar.suspend(|| print_line(&line));
        }
        self.reported = reasons.into_iter().map(|reason| reason.key).collect();
    }
}

fn print_line(line: &str) {
    // A failure to show progress must not fail the command.
    let _ = writeln!(io::stderr(), "{}", super::output::with_target(line));
}
