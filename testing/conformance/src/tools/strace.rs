//! The tracer of system calls, from Debian's package.

use std::path::{Path, PathBuf};

use super::{Missing, announce, apt, folder};

/// The unpacked package.
#[derive(Clone, Debug)]
pub struct Strace(PathBuf);

impl Strace {
    fn program(&self) -> PathBuf {
        self.0.join("usr/bin/strace")
    }

    /// What comes before a command whose calls go to `file`. The command keeps the process id, and the tracer ends with it.
    #[must_use]
    pub fn words(&self, filter: &str, file: &Path) -> Vec<String> {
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

/// Finds or fetches strace.
///
/// # Errors
/// It cannot be fetched.
pub fn strace() -> Result<Strace, Missing> {
    let strace = Strace(folder("strace")?);
    if !strace.program().is_file() {
        announce("strace");
        apt::unpack_whole(&strace.0, "strace")?;
    }
    Ok(strace)
}
