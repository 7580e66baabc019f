//! Remembers which steps of the release check have passed, for as long as no source file changes.

use std::path::{Path, PathBuf};
use std::{fs, io};

use devtools::{Failure, write_file};

use crate::snapshot::Snapshot;

/// A directory with a snapshot of the sources, and one file for each step that passed on them.
pub(super) struct Progress {
    directory: PathBuf,
}

impl Progress {
    /// Discards the recorded results unless they belong to `sources`.
    pub(super) fn open(directory: PathBuf, sources: &Snapshot) -> Result<Self, Failure> {
        let record = directory.join("sources");
        if Snapshot::load(&record) != *sources {
            match fs::remove_dir_all(&directory) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(format!("{}: {error}", directory.display()));
                }
                _ => sources.save(&record)?,
            }
        }
        Ok(Self { directory })
    }

    /// Returns a directory in which steps can keep their own progress.
    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(super) fn has_passed(&self, step: &str) -> bool {
        self.marker(step).exists()
    }

    /// Records that a step has passed. Fails if the sources changed while it ran.
    pub(super) fn record(&self, step: &str, sources: &Snapshot) -> Result<(), Failure> {
        let original = Snapshot::load(&self.directory.join("sources"));
        match sources.changes_since(&original).first() {
            Some(file) => Err(format!("{file} changed during the release check")),
            None => write_file(&self.marker(step), ""),
        }
    }

    fn marker(&self, step: &str) -> PathBuf {
        self.directory.join(format!("{step}.passed"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_last_until_a_source_file_changes() {
        let directory = tempfile::tempdir().unwrap();
        let open = |sources| Progress::open(directory.path().join("long"), sources).unwrap();
        let (before, after) = (Snapshot::parse("1 a.rs"), Snapshot::parse("2 a.rs"));
        open(&before).record("soak", &before).unwrap();
        assert!(open(&before).record("faults", &after).is_err());
        assert!(open(&before).has_passed("soak"));
        assert!(!open(&before).has_passed("faults"));
        assert!(!open(&after).has_passed("soak"));
    }
}
