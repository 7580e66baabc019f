//! A minimal Debian system for testing package installation.

use std::path::PathBuf;

use super::{Missing, announce_download, apt, require_program, tool_dir};
use crate::harness::process::{Output, Run};

/// Locates or bootstraps a Debian root file system with systemd, of the same release as the host.
/// Callers must not modify it. Requires root.
pub fn debian() -> Result<PathBuf, Missing> {
    let tools = tool_dir("debian")?;
    let root = tools.join("root");
    if root.is_dir() {
        return Ok(root);
    }
    require_program("unshare")?;
    announce_download("a Debian system");
    apt::unpack(&tools, &["debootstrap"])?;
    let unfinished = tools.join("unfinished");
    drop(std::fs::remove_dir_all(&unfinished));
    let run = Run::new(tools.join("usr/sbin/debootstrap"))
        .env("DEBOOTSTRAP_DIR", tools.join("usr/share/debootstrap"))
        .args([
            "--variant=minbase",
            "--include=systemd",
            &host_release_name(),
        ])
        .args([&unfinished])
        .timeout_seconds(900);
    run.output()
        .and_then(Output::require_success)
        .map_err(Missing)?;
    std::fs::rename(&unfinished, &root).map_err(|error| Missing(error.to_string()))?;
    Ok(root)
}

/// Returns the host's Debian release name. The guest uses the same release, so that it has the
/// library versions that the binaries were linked against.
fn host_release_name() -> String {
    let text = std::fs::read_to_string("/etc/os-release").unwrap_or_default();
    let name = text
        .lines()
        .find_map(|line| line.strip_prefix("VERSION_CODENAME="));
    name.unwrap_or("stable").to_owned()
}
