//! Programs that are used from `PATH`, or installed from conda-forge with micromamba.

use std::path::PathBuf;

use super::{Missing, announce_download, is_on_path, lock_dir, tool_dir};
use crate::harness::process::{Output, Run};

/// Locates or downloads Helm.
pub fn helm() -> Result<PathBuf, Missing> {
    find_or_install("helm", "kubernetes-helm")
}

/// Locates or downloads `shellcheck`.
pub fn shellcheck() -> Result<PathBuf, Missing> {
    find_or_install("shellcheck", "shellcheck")
}

/// Locates or downloads Docker Compose, which needs no container engine to validate a file.
pub fn docker_compose() -> Result<PathBuf, Missing> {
    find_or_install("docker-compose", "docker-compose")
}

pub(super) fn find_or_install(program: &str, package: &str) -> Result<PathBuf, Missing> {
    if is_on_path(program) {
        return Ok(program.into());
    }
    // All environments share one package cache.
    let _lock = lock_dir(&tool_dir("micromamba")?)?;
    let prefix = tool_dir(package)?.join("env");
    let path = prefix.join("bin").join(program);
    if path.is_file() {
        return Ok(path);
    }
    if !is_on_path("micromamba") {
        return Err(Missing(format!("no {program}, and no micromamba")));
    }
    announce_download(package);
    Run::new("micromamba")
        .args(["create", "--yes", "--quiet", "--override-channels"])
        .args(["--channel", "conda-forge", package, "--prefix"])
        .args([&prefix])
        .timeout_seconds(600)
        .output()
        .and_then(Output::require_success)
        .map_err(|reason| Missing(format!("micromamba: {reason}")))?;
    Ok(path)
}
