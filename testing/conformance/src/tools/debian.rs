//! A small Debian system, which packages are installed into.

use std::path::PathBuf;

use super::{Missing, announce, apt, folder, require};
use crate::harness::process::{Output, Run};

/// Finds or fetches the root file system of a Debian with systemd, of the same release as this machine if that is one of Debian's.
/// Nobody may change it.
///
/// # Errors
/// This is not root, or the packages cannot be fetched.
pub fn debian() -> Result<PathBuf, Missing> {
    let tools = folder("debian")?;
    let root = tools.join("root");
    if root.is_dir() {
        return Ok(root);
    }
    require("unshare")?;
    announce("a Debian system");
    apt::unpack(&tools, &["debootstrap"])?;
    let unfinished = tools.join("unfinished");
    drop(std::fs::remove_dir_all(&unfinished));
    let run = Run::new(tools.join("usr/sbin/debootstrap"))
        .env("DEBOOTSTRAP_DIR", tools.join("usr/share/debootstrap"))
        .args(["--variant=minbase", "--include=systemd", &suite()])
        .args([&unfinished])
        .limit_seconds(900);
    run.output().and_then(Output::success).map_err(Missing)?;
    std::fs::rename(&unfinished, &root).map_err(|error| Missing(error.to_string()))?;
    Ok(root)
}

/// The release of this machine, whose libraries are as new as those that a binary is linked with here.
fn suite() -> String {
    let text = std::fs::read_to_string("/etc/os-release").unwrap_or_default();
    let name = text
        .lines()
        .find_map(|line| line.strip_prefix("VERSION_CODENAME="));
    name.unwrap_or("stable").to_owned()
}
