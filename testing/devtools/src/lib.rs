//! Workspace paths, Cargo invocations and result reporting for xtask and the test suites.
//!
//! The crate has no dependencies, so that xtask can use it without compiling a Kafka test client.

pub mod build;
pub mod ports;
pub mod report;
pub mod steps;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// An error message for the terminal.
pub type Failure = String;

/// Prints the error, if any, and returns the exit code of a command.
pub fn exit_code(result: Result<(), Failure>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the workspace directory.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap_or(Path::new("."))
        .to_owned()
}

/// Returns Cargo's target directory, which also holds downloaded tools and test data.
pub fn target() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(dir) => std::path::absolute(&dir).unwrap_or_else(|_| dir.into()),
        None => root().join("target"),
    }
}

/// Writes a file, and creates its directory if necessary.
pub fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::create_dir_all(path.parent().unwrap_or(path))
        .and_then(|()| std::fs::write(path, text))
        .map_err(|error| format!("{}: {error}", path.display()))
}

/// Writes a report to `target/reports` and prints its path.
pub fn write_report(name: &str, text: &str) -> Result<(), Failure> {
    let path = target().join("reports").join(name);
    write_file(&path, text)?;
    println!("report: {}", path.display());
    Ok(())
}

/// Returns the date in UTC, such as `2026-11-23`.
pub fn today() -> String {
    let seconds = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let days = i64::try_from(seconds.map_or(0, |since| since.as_secs()) / 86_400).unwrap_or(0);
    // Counts days from March 1 of year 0 in 400-year eras, so that a leap day is the last day of
    // its year.
    let days = days + 719_468;
    let (era, day) = (days.div_euclid(146_097), days.rem_euclid(146_097));
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;
    let month = if month < 10 { month + 3 } else { month - 9 };
    let year = year + era * 400 + i64::from(month <= 2);
    format!("{year:04}-{month:02}-{day:02}")
}
