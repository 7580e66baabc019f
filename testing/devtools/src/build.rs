//! Builds the programs of this workspace.

use std::path::PathBuf;
use std::process::Command;

use crate::{Failure, root, target};

/// Set for the child processes of a caller of [`everything`].
pub const PREBUILT_VARIABLE: &str = "HIGHWATER_PREBUILT";

/// Builds a binary with the same profile and features as the tests, and returns its path.
pub fn debug(program: &str) -> Result<PathBuf, Failure> {
    if std::env::var_os(PREBUILT_VARIABLE).is_none() {
        build(&debug_build_args(program), program)?;
    }
    Ok(target().join("debug").join(program))
}

/// Builds all binaries and tests. Returns an environment variable that makes [`debug`] use them
/// without running Cargo, which would wait for any concurrent build.
pub fn everything() -> Result<(&'static str, String), Failure> {
    build(
        &["--workspace", "--exclude", "xtask", "--bins", "--tests"],
        "the workspace",
    )?;
    Ok((PREBUILT_VARIABLE, "1".to_owned()))
}

/// Returns Cargo's arguments for [`debug`]. They select the whole workspace and one test, so that
/// dependencies get the same features as in a test build. A different feature set would rebuild
/// most crates.
#[must_use]
pub fn debug_build_args(program: &str) -> [&str; 5] {
    ["--workspace", "--bin", program, "--test", "hostile"]
}

/// Builds the package `program` with the `dist` profile, and returns the path of its binary.
pub fn dist(program: &str) -> Result<PathBuf, Failure> {
    build(&["--profile", "dist", "--package", program], program)?;
    Ok(target().join("dist").join(program))
}

/// Returns a command that runs Cargo in the workspace.
#[must_use]
pub fn cargo() -> Command {
    command(env!("CARGO"))
}

/// Returns a command that runs a program in the workspace.
///
/// `cargo run` describes the running package in environment variables. They are removed, because
/// build scripts that watch them (such as that of `ring`) would otherwise run again and cause a
/// rebuild of most crates.
#[must_use]
pub fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

fn build(arguments: &[&str], subject: &str) -> Result<(), Failure> {
    let status = cargo()
        .args(["build", "--quiet", "--locked"])
        .args(arguments)
        .status()
        .map_err(|error| format!("cargo: {error}"))?;
    match status.success() {
        true => Ok(()),
        false => Err(format!("{subject} does not build")),
    }
}
