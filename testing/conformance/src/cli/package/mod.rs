//! `cargo xtask conformance package`: builds a Debian package and a generic Linux archive in
//! `target/package`, tests them as a user would, and tests installation from Git.

mod deb;
mod licences;
mod release;

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::steps::{Steps, cargo_with, git, stdout_of};
use crate::suites::packages::{CHECKS, Packages};
use crate::{root, target};

use release::{Release, VERSION};

/// Maximum size of the packaged binary, which has 37 MB. Debug information would multiply that.
const BINARY_BYTES_MAX: u64 = 42_000_000;

const BINARY_CHECK_NAME: &str = "size and version of the binary";
const INSTALL_CHECK_NAME: &str = "cargo install --git";

pub(super) fn build() -> Result<(), String> {
    let release = Release::build()?;
    for file in [release.build_archive()?, release.build_deb()?] {
        let file_size = fs::metadata(&file).map_err(|error| error.to_string())?;
        println!("{} ({} KB)", file.display(), file_size.len() / 1000);
    }
    Ok(())
}

/// Runs the checks whose names contain one of the words in `only`, or all checks if it is empty.
pub(super) fn run(only: &[String]) -> Result<(), String> {
    let is_wanted =
        |name: &str| only.is_empty() || only.iter().any(|word| name.contains(word.as_str()));
    let release = Release::build()?;
    let packages = Packages {
        debian: release.build_deb()?,
        dir: release.packages_dir().to_owned(),
    };
    let mut steps = Steps::default();
    for (name, check) in CHECKS.iter().filter(|(name, _)| is_wanted(name)) {
        steps.step(name, || check(&packages));
    }
    if is_wanted(BINARY_CHECK_NAME) {
        steps.step(BINARY_CHECK_NAME, || {
            check_binary(&release.dir.join("highwater"))
        });
    }
    if is_wanted(INSTALL_CHECK_NAME) {
        steps.step(INSTALL_CHECK_NAME, install_from_git);
    }
    steps.result()
}

/// Installs the last commit of this repository.
fn install_from_git() -> Result<(), String> {
    let repository = format!("file://{}", root().display());
    let dir = target().join("install");
    let (to, target) = (dir.display().to_string(), target().display().to_string());
    let arguments = [
        "install",
        "--locked",
        "--git",
        &repository,
        "--root",
        &to,
        "highwater",
    ];
    cargo_with(&arguments, &[("CARGO_TARGET_DIR", &target)])?;
    let result = check_version(&dir.join("bin/highwater"), VERSION);
    fs::remove_dir_all(&dir).map_err(|error| error.to_string())?;
    result
}

fn check_binary(binary: &Path) -> Result<(), String> {
    let bytes = fs::metadata(binary)
        .map_err(|error| error.to_string())?
        .len();
    if bytes > BINARY_BYTES_MAX {
        return Err(format!(
            "the binary has {bytes} bytes, more than {BINARY_BYTES_MAX}"
        ));
    }
    let commit = git(&["rev-parse", "--short=7", "HEAD"])?;
    check_version(binary, &format!("{VERSION} ({})", commit.trim()))
}

fn check_version(binary: &Path, expected: &str) -> Result<(), String> {
    let printed = stdout_of(Command::new(binary).arg("--version"))?;
    match printed.trim().strip_prefix("highwater ") == Some(expected) {
        true => Ok(()),
        false => Err(format!(
            "--version printed {printed:?} instead of {expected}"
        )),
    }
}
