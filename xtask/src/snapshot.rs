//! Records the content of the source tree, to find out later which files have changed.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::Path;

use devtools::steps::source_files;
use devtools::{Failure, root, write_file};

/// One `HASH PATH` line for each source file.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Snapshot(BTreeSet<String>);

impl Snapshot {
    pub(crate) fn take() -> Result<Self, Failure> {
        let mut lines = BTreeSet::new();
        for path in source_files()? {
            let content = fs::read(root().join(&path)).map_err(|it| format!("{path}: {it}"))?;
            let mut hasher = DefaultHasher::new();
            hasher.write(&content);
            lines.insert(format!("{:x} {path}", hasher.finish()));
        }
        Ok(Self(lines))
    }

    /// Returns an empty snapshot if the file cannot be read, so that everything counts as changed.
    pub(crate) fn load(file: &Path) -> Self {
        Self::parse(&fs::read_to_string(file).unwrap_or_default())
    }

    pub(crate) fn parse(text: &str) -> Self {
        Self(text.lines().map(str::to_owned).collect())
    }

    pub(crate) fn save(&self, file: &Path) -> Result<(), Failure> {
        let lines: Vec<&str> = self.0.iter().map(String::as_str).collect();
        write_file(file, &lines.join("\n"))
    }

    /// Returns the paths of the files that were added, modified or deleted.
    pub(crate) fn changes_since<'a>(&'a self, earlier: &'a Self) -> BTreeSet<&'a str> {
        let lines = self.0.symmetric_difference(&earlier.0);
        lines
            .filter_map(|line| Some(line.split_once(' ')?.1))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_modified_and_deleted_files_are_changes() {
        let earlier = Snapshot::parse("1 same\n2 modified\n3 deleted");
        let later = Snapshot::parse("1 same\n4 modified\n5 added file");
        let expected = BTreeSet::from(["added file", "deleted", "modified"]);
        assert_eq!(later.changes_since(&earlier), expected);
    }
}
