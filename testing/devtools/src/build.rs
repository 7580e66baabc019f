//! Builds the programs of this workspace.

use std::path::PathBuf;
use std::process::Command;

use crate::{Failure, root, target};

/// Builds a program as the tests do, and returns its path.
///
/// # Errors
/// It does not build.
pub fn debug(program: &str) -> Result<PathBuf, Failure> {
    build(&as_in_tests(program), "debug", program)
}

/// Cargo's arguments for a program. With the whole workspace and any one test, Cargo gives dependencies the features that they have
/// in tests. With other features it would build most crates a second time.
#[must_use]
pub fn as_in_tests(program: &str) -> [&str; 5] {
    ["--workspace", "--bin", program, "--test", "hostile"]
}

/// Builds the program of a package of the same name as it is released, and returns its path.
///
/// # Errors
/// It does not build.
pub fn release(program: &str) -> Result<PathBuf, Failure> {
    build(&["--release", "--package", program], "release", program)
}

/// Returns a command that runs Cargo in the workspace.
///
/// `cargo run` describes the running package in environment variables. They are removed, because build scripts that watch them
/// (such as that of `ring`) would otherwise run again and cause a rebuild of most crates.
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

fn build(arguments: &[&str], folder: &str, program: &str) -> Result<PathBuf, Failure> {
    let built = cargo()
        .args(["build", "--quiet", "--locked"])
        .args(arguments)
        .status()
        .map_err(|error| format!("cargo: {error}"))?;
    match built.success() {
        true => Ok(target().join(folder).join(program)),
        false => Err(format!("{program} does not build")),
    }
}
