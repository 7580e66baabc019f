//! Builds the binary of an earlier commit.

use std::path::Path;

use crate::harness::brokers::BrokerKind;
use crate::harness::process::{Output, Run};
use crate::{Failure, root, target};

/// Returns the binary for `commit`, building it unless it is cached. `commit` may also be the path
/// of a binary.
pub fn binary_of(commit: &str) -> Result<BrokerKind, Failure> {
    if Path::new(commit).is_file() {
        return Ok(BrokerKind::Highwater(commit.into()));
    }
    let dir = target().join("released").join(commit);
    let binary = dir.join("highwater");
    if !binary.exists() {
        let source = dir.join("source");
        std::fs::create_dir_all(&source).map_err(|error| error.to_string())?;
        unpack(commit, &source)?;
        println!("building {commit}");
        build(commit, &source)?;
        let built = source.join("target/debug/highwater");
        std::fs::copy(&built, &binary).map_err(|error| format!("{}: {error}", built.display()))?;
        std::fs::remove_dir_all(&source).map_err(|error| error.to_string())?;
    }
    Ok(BrokerKind::Highwater(binary))
}

fn unpack(commit: &str, source: &Path) -> Result<(), Failure> {
    let archive = source.with_extension("tar");
    let (dir, archive) = (root().display().to_string(), archive.display().to_string());
    let source = source.display().to_string();
    for (program, arguments) in [
        ("git", ["-C", &dir, "archive", "--output", &archive, commit]),
        (
            "tar",
            [
                "--extract",
                "--file",
                &archive,
                "--directory",
                &source,
                "--overwrite",
            ],
        ),
    ] {
        let run = Run::new(program).args(arguments);
        run.output().and_then(Output::require_success)?;
    }
    std::fs::remove_file(archive).map_err(|error| error.to_string())
}

/// Builds the commit in a separate target directory. In a shared one, Cargo would wrongly reuse the
/// artifacts of the current sources.
fn build(commit: &str, source: &Path) -> Result<(), Failure> {
    let built = devtools::build::cargo()
        .current_dir(source)
        .env("CARGO_TARGET_DIR", source.join("target"))
        .env("HIGHWATER_COMMIT", commit)
        .env("CARGO_PROFILE_DEV_OPT_LEVEL", "0")
        .args(["build", "--quiet", "--locked", "--package", "highwater"])
        .status()
        .map_err(|error| format!("cargo: {error}"))?;
    match built.success() {
        true => Ok(()),
        false => Err(format!("{} does not build", source.display())),
    }
}
