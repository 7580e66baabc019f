//! Sets `HIGHWATER_VERSION` to the package version and, if it is known, the commit being built.
//!
//! The commit comes from `HIGHWATER_COMMIT`, or in the `dist` profile from Git. Neither is
//! required. The other profiles ignore Git, because every commit would rebuild the binary.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The location of this crate in Highwater's repository.
const CRATE_PATH: &str = "crates/highwater/";

fn main() {
    println!("cargo::rerun-if-env-changed=HIGHWATER_COMMIT");
    let version = env!("CARGO_PKG_VERSION");
    let given = env::var("HIGHWATER_COMMIT").ok();
    match given
        .filter(|commit| !commit.is_empty())
        .or_else(|| is_dist_profile().then(head_commit)?)
    {
        Some(commit) => println!("cargo::rustc-env=HIGHWATER_VERSION={version} ({commit})"),
        None => println!("cargo::rustc-env=HIGHWATER_VERSION={version}"),
    }
}

/// Cargo reports the name of a custom profile only in the path `PROFILE/build/PACKAGE/out`.
fn is_dist_profile() -> bool {
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    out_dir.ancestors().any(|path| path.ends_with("dist/build"))
}

/// Returns the abbreviated commit that is checked out.
fn head_commit() -> Option<String> {
    // If the sources were unpacked inside an unrelated repository, do not report its commit.
    if git(&["rev-parse", "--show-prefix"])? != CRATE_PATH {
        return None;
    }
    watch_head();
    git(&["rev-parse", "--short=7", "HEAD"])
}

/// Makes Cargo rerun this script when `HEAD` moves.
///
/// Only existing paths are watched, because Cargo treats a missing path as always changed.
fn watch_head() {
    let watch = |path: &Path| println!("cargo::rerun-if-changed={}", path.display());
    for path in ["HEAD", "reftable"].into_iter().filter_map(git_path) {
        if path.exists() {
            watch(&path);
        }
    }
    // A packed branch has no file until its next commit, so its directory is watched instead.
    if let Some(branch) = git(&["symbolic-ref", "HEAD"]).and_then(|name| git_path(&name))
        && let Some(path) = branch.ancestors().find(|path| path.exists())
    {
        watch(path);
    }
}

fn git_path(name: &str) -> Option<PathBuf> {
    git(&["rev-parse", "--git-path", name]).map(PathBuf::from)
}

/// Returns the output of a Git command, or `None` if Git is missing or the command fails.
fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
