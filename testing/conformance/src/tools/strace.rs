//! strace, from Debian's package.

use std::path::{Path, PathBuf};

use super::{Missing, announce_download, apt, tool_dir};

/// The directory of the unpacked package.
#[derive(Clone, Debug)]
pub struct Strace(PathBuf);

impl Strace {
    fn program(&self) -> PathBuf {
        self.0.join("usr/bin/strace")
    }

    /// Returns a command prefix that traces system calls to `file`. The traced program keeps its
    /// PID, and strace exits with it.
    #[must_use]
    pub fn command_prefix(&self, filter: &str, file: &Path) -> Vec<String> {
        let libraries = format!(
            "LD_LIBRARY_PATH={}/usr/lib/{}-linux-gnu",
            self.0.display(),
            std::env::consts::ARCH
        );
        let (program, file) = (
            self.program().display().to_string(),
            file.display().to_string(),
        );
        [
            "env", &libraries, &program, "-Dfqq", "-s0", "-e", filter, "-o", &file,
        ]
        .map(str::to_owned)
        .to_vec()
    }
}

/// Locates or downloads strace.
pub fn strace() -> Result<Strace, Missing> {
    let strace = Strace(tool_dir("strace")?);
    if !strace.program().is_file() {
        announce_download("strace");
        apt::unpack_with_dependencies(&strace.0, "strace")?;
    }
    Ok(strace)
}
