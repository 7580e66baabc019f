//! Highwater: broker, controller and command line in one binary.
//!
//! This crate decides nothing: it reads arguments and settings, puts the other crates together and lets them run.

mod cli;
mod server;
mod trust;

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(cli::run())
}
