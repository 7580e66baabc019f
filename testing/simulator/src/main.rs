//! The `sim` binary, which runs seeded histories on all CPUs and reports invariant violations.

use std::process::ExitCode;

fn main() -> ExitCode {
    simulator::cli::main()
}
