//! Prints a command's report once, or repeatedly for `--watch`.

use std::io::{self, IsTerminal as _, Write as _};
use std::thread;
use std::time::{Duration, Instant};

use client::ClientError;
use serde_json::Value;
use types::is_unsafe_in_log;

use crate::cli::arguments::WatchArguments;
use crate::cli::output::{self, Output};
use crate::cli::{Failure, failure};

const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

pub(super) enum Content {
    Text(String),
    Json(Value),
}

pub(super) struct Report {
    pub(super) content: Content,
    /// Limitations of the content that do not fail the command.
    pub(super) warnings: Vec<String>,
    /// The errors because of which the content may lack entire entries.
    pub(super) omissions: Vec<ClientError>,
}

impl Report {
    fn report_omissions(&self) -> Result<(), Failure> {
        for warning in &self.warnings {
            output::print_warning(&escape_controls(warning));
        }
        let failures = self.omissions.iter().cloned().map(Failure::from);
        Failure::combine(0, failures.collect())
    }
}

pub(super) fn print_reports(
    arguments: &WatchArguments,
    output: &Output,
    mut build_report: impl FnMut() -> Result<Report, ClientError>,
) -> Result<(), Failure> {
    let mut started = Instant::now();
    let mut report = Ok(build_report()?);
    if let (false, Ok(report)) = (arguments.watch, &report) {
        match &report.content {
            Content::Text(text) => output::print_text(text)?,
            Content::Json(value) => output.print_json(value)?,
        }
        return report.report_omissions();
    }
    let interval = Duration::from_secs_f64(arguments.interval);
    loop {
        let result = match report {
            Ok(report) => match print_refresh(&report.content) {
                Ok(()) => report.report_omissions(),
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
                Err(error) => return Err(output::write_failure(&error)),
            },
            Err(error) => Err(Failure::from(error)),
        };
        // Watching continues through failures, because a failover is a common reason to watch.
        if let Err(failure) = result {
            failure::report(&failure);
        }
        thread::sleep(interval.saturating_sub(started.elapsed()));
        started = Instant::now();
        report = build_report();
    }
}

fn print_refresh(content: &Content) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    match content {
        Content::Text(text) if stdout.is_terminal() => {
            write!(stdout, "{CLEAR_SCREEN}{}", output::with_target(text))?;
        }
        Content::Text(text) => writeln!(stdout, "{}", output::with_target(text))?,
        Content::Json(value) => writeln!(stdout, "{value}")?,
    }
    stdout.flush()
}

/// Escapes control characters, line separators and bidirectional overrides, so that a name that a
/// client chose cannot alter the terminal.
pub(super) fn escape_controls(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match is_unsafe_in_log(character) {
            true => escaped.extend(character.escape_default()),
            false => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(escape_controls("é\x1b[2J\n"), r"é\u{1b}[2J\n");
    }

    #[test]
    fn line_separators_and_bidirectional_overrides_are_escaped() {
        assert_eq!(escape_controls("a\u{202e}b\u{2028}"), r"a\u{202e}b\u{2028}");
    }

    #[test]
    fn incomplete_report_has_the_exit_code_of_its_error() {
        let error = ClientError::Disconnected {
            address: "broker:9092".to_owned(),
            reason: "closed".to_owned(),
        };
        let report = Report {
            content: Content::Text(String::new()),
            warnings: Vec::new(),
            omissions: vec![error.clone()],
        };
        let code = report.report_omissions().unwrap_err().exit_code();
        assert_eq!(code, Failure::from(error).exit_code());
    }
}
