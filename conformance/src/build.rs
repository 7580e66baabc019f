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

fn build(arguments: &[&str], folder: &str, program: &str) -> Result<PathBuf, Failure> {
    let built = Command::new(env!("CARGO"))
        .current_dir(root())
        .args(["build", "--quiet", "--locked"])
        .args(arguments)
        .status()
        .map_err(|error| format!("cargo: {error}"))?;
    match built.success() {
        true => Ok(target().join(folder).join(program)),
        false => Err(format!("{program} does not build")),
    }
}
