//! Highwater: broker, controller and command line in one binary.
//!
//! This crate decides nothing: it reads arguments and settings, puts the other crates together and lets them run.

mod audit;
mod authorization;
mod certificates;
mod cli;
mod dynamic_security;
mod lifecycle;
mod process;
mod scrape;
mod trust;
mod watched;
mod wiring;

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(cli::run())
}
