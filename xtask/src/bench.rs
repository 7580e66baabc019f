//! `cargo xtask bench`: the figures, of the broker as it is released.

use std::process::Command;

use conformance::harness::brokers::released;
use conformance::{build, root};

use crate::conform::today;

/// Builds our binary and the benches, and runs what was asked for.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    released()?;
    let first = arguments.first().map(String::as_str);
    // The other benches measure the broker's process alone.
    let build = match first {
        Some("one-broker" | "micro") => build::release,
        _ => build::debug,
    };
    let mut command = Command::new(build("highwater-benches")?);
    command.current_dir(root()).args(arguments);
    if matches!(first, Some("one-broker" | "cluster")) {
        command.arg(today());
    }
    let ended = command
        .status()
        .map_err(|error| format!("highwater-benches: {error}"))?;
    if ended.success() {
        Ok(())
    } else {
        Err("the figures could not be taken".to_owned())
    }
}
