//! Real clients and Kafka's own tools, against our broker and against a Kafka that is started beside it.
//!
//! Everything that is needed is fetched into the target folder, but for a JDK, Go and Python: where one is missing,
//! what needs it is skipped. Nothing is installed system-wide. Processes are ended by their id.

pub mod build;
pub mod clients;
pub mod harness;
pub mod report;
pub mod suites;
pub mod tools;

use std::path::{Path, PathBuf};

/// What went wrong, for the person at the terminal.
pub type Failure = String;

/// The workspace's folder.
#[must_use]
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap_or(Path::new("."))
        .to_owned()
}

/// The folder that everything made or fetched goes into.
#[must_use]
pub fn target() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(folder) => std::path::absolute(&folder).unwrap_or_else(|_| folder.into()),
        None => root().join("target"),
    }
}

/// Writes the report of a command below the target folder, and says where.
///
/// # Errors
/// The file cannot be written.
pub fn write_report(name: &str, text: &str) -> Result<(), Failure> {
    let folder = target().join("reports");
    let path = folder.join(name);
    std::fs::create_dir_all(&folder)
        .and_then(|()| std::fs::write(&path, text))
        .map_err(|error| format!("{}: {error}", path.display()))?;
    println!("report: {}", path.display());
    Ok(())
}
