//! Builds the programs of this workspace.

use std::path::PathBuf;
use std::process::Command;

use crate::{Failure, root, target};

/// Builds a binary with the same profile and features as the tests, and returns its path.
pub fn debug(program: &str) -> Result<PathBuf, Failure> {
    build(&debug_build_args(program), "debug", program)
}

/// Returns Cargo's arguments for [`debug`]. They select the whole workspace and one test, so that
/// dependencies get the same features as in a test build. A different feature set would rebuild
/// most crates.
#[must_use]
pub fn debug_build_args(program: &str) -> [&str; 5] {
    ["--workspace", "--bin", program, "--test", "hostile"]
}

/// Builds the package `program` with the release profile, and returns the path of its binary.
pub fn release(program: &str) -> Result<PathBuf, Failure> {
    build(&["--release", "--package", program], "release", program)
}

/// Returns a command that runs Cargo in the workspace.
///
/// `cargo run` describes the running package in environment variables. They are removed, because
/// build scripts that watch them (such as that of `ring`) would otherwise run again and cause a
/// rebuild of most crates.
#[must_use]
pub fn cargo() -> Command {
    let mut command = Command::new(env!("CARGO"));
    command.current_dir(root());
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

fn build(arguments: &[&str], profile_dir: &str, program: &str) -> Result<PathBuf, Failure> {
    let status = cargo()
        .args(["build", "--quiet", "--locked"])
        .args(arguments)
        .status()
        .map_err(|error| format!("cargo: {error}"))?;
    match status.success() {
        true => Ok(target().join(profile_dir).join(program)),
        false => Err(format!("{program} does not build")),
    }
}
