//! Runs seeded histories for so long, on all cores, and says what it found.

use std::process::ExitCode;

fn main() -> ExitCode {
    simulator::fleet::main()
}
