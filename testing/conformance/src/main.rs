//! The binary behind `cargo xtask conformance` and `cargo xtask faults`.

use std::process::ExitCode;

use clap::Parser;

fn main() -> ExitCode {
    devtools::exit_code(conformance::cli::Cli::parse().run())
}
