//! Highwater: broker, controller and command line in one binary.
//!
//! This crate contains no broker logic. `cli` parses the arguments and implements the commands,
//! most of them on top of the `client` crate. `server` connects a node to the operating system and
//! runs it.

mod cli;
mod server;
mod trust;

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(cli::run())
}
