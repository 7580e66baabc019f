//! Prints the failure of a command.

use std::io::{self, IsTerminal as _, Write as _};

pub(crate) use views::failure::{FAILED, Failure, PARTIAL, REJECTED, USAGE};

use super::output::with_target;

/// Prints a failure to standard error, and returns the exit code.
pub(crate) fn report(failure: &Failure) -> u8 {
    let message = with_target(&failure.to_string());
    if message.is_empty() {
        return failure.exit_code();
    }
    let mut out = io::stderr();
    let (red, plain) = match out.is_terminal() {
        true => ("\x1b[31m", "\x1b[0m"),
        false => ("", ""),
    };
    // A failure to write to standard error cannot be reported.
    let _ = writeln!(out, "{red}error{plain}: {message}");
    if !failure.remedy().is_empty() {
        let _ = writeln!(out, "       {}", with_target(failure.remedy()));
    }
    failure.exit_code()
}
