//! Whether a log may have other gaps than its leader's.
//!
//! A follower of Kafka copies a lost segment as a gap inside a segment. Only a scan of the whole
//! log could find that gap, but the sizes of two replicas reveal it.
//!
//! A file exists while the log must be compared, and lists the leaders whose logs have differed. It
//! is not flushed.

use std::collections::BTreeMap;
use std::path::Path;

use environment::{Disk, OpenMode};
use types::{BrokerId, Offset};

use crate::directory::read_if_present;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::COMPARISON_FILE;

/// How a log differs from another replica's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SizeDifference {
    Larger,
    Smaller,
}

pub(crate) type Differences = BTreeMap<BrokerId, SizeDifference>;

impl SizeDifference {
    fn name(self) -> &'static str {
        match self {
            Self::Larger => "larger",
            Self::Smaller => "smaller",
        }
    }
}

/// Reads the file in `directory` (blocking).
pub(crate) fn read_differences(disk: &dyn Disk, directory: &Path) -> Result<Differences, LogError> {
    let parse = |line: &str| {
        let (id, name) = line.split_once(' ')?;
        let mut all = [SizeDifference::Larger, SizeDifference::Smaller].into_iter();
        Some((
            BrokerId(id.parse().ok()?),
            all.find(|it| it.name() == name)?,
        ))
    };
    let content = read_if_present(disk, &directory.join(COMPARISON_FILE))?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&content)
        .lines()
        .filter_map(parse)
        .collect())
}

pub(crate) fn write_differences(
    disk: &dyn Disk,
    directory: &Path,
    differences: &Differences,
) -> Result<(), LogError> {
    let text = String::from_iter(
        differences
            .iter()
            .map(|(id, it)| format!("{id} {}\n", it.name())),
    );
    let path = directory.join(COMPARISON_FILE);
    let file = disk.open(&path, OpenMode::Truncate);
    let written = file.and_then(|it| it.write_all_at(&[text.as_bytes()], 0));
    allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
}

impl PartitionLog {
    /// Returns whether the size of this log must be compared with its leader's.
    #[must_use]
    pub fn needs_comparison(&self) -> bool {
        self.differences.is_some() && !self.config.compacted
    }

    /// Returns how this log differed from the replicas that have led it.
    pub fn differences(&self) -> impl Iterator<Item = (BrokerId, SizeDifference)> {
        let differences = self.differences.iter().flatten().map(|(id, it)| (*id, *it));
        differences.filter(|_| !self.config.compacted)
    }

    /// Records the result of a comparison with `leader`.
    pub fn record_comparison(
        &mut self,
        leader: BrokerId,
        difference: Option<SizeDifference>,
    ) -> Result<(), LogError> {
        let mut differences = self.differences.clone().unwrap_or_default();
        differences.remove(&leader);
        differences.extend(difference.map(|it| (leader, it)));
        self.set_differences((!differences.is_empty()).then_some(differences))
    }

    /// Forgets the differences from the brokers that are not among `assigned`. Their successors may
    /// have copied them, so the log must still be compared.
    pub fn forget_removed_replicas(&mut self, assigned: &[BrokerId]) -> Result<(), LogError> {
        let mut differences = self.differences.clone();
        if let Some(differences) = &mut differences {
            differences.retain(|id, _| assigned.contains(id));
        }
        self.set_differences(differences)
    }

    /// Ends the comparisons if one has found a difference.
    pub fn accept_differences(&mut self) -> Result<(), LogError> {
        if self.differences().next().is_none() {
            return Ok(());
        }
        self.set_differences(None)
    }

    /// Ends the comparisons unless one has found a difference.
    pub(crate) fn cancel_comparison(&mut self) -> Result<(), LogError> {
        let differing = self.differences.clone().filter(|it| !it.is_empty());
        self.set_differences(differing)
    }

    /// Reads the file of a log that is being opened.
    pub(crate) fn load_comparison(&mut self, listing: &DirectoryListing) -> Result<(), LogError> {
        if listing.has(COMPARISON_FILE) {
            let differences = read_differences(self.files.disk(), &self.files.directory())?;
            self.differences = Some(differences);
        }
        Ok(())
    }

    /// Decides whether a log that is being opened must be compared.
    pub(crate) fn plan_comparison(
        &mut self,
        listing: &DirectoryListing,
        has_other_replicas: bool,
    ) -> Result<(), LogError> {
        if self.cleaned_end() > Offset::ZERO {
            return self.record_compaction();
        }
        let listed = &listing.listed;
        let has_new_files = listed.first_grown.is_some() || !listed.displaced_successors.is_empty();
        let can_differ = has_other_replicas && self.size_bytes() > 0 && !self.topic_was_compacted();
        match can_differ && (self.may_have_imported_gaps(listing) || has_new_files) {
            true => self.set_differences(Some(self.differences.clone().unwrap_or_default())),
            false => Ok(()),
        }
    }

    fn set_differences(&mut self, new: Option<Differences>) -> Result<(), LogError> {
        if new == self.differences || !self.exists || self.files.is_closed() {
            return Ok(());
        }
        match &new {
            Some(it) => write_differences(self.files.disk(), &self.files.directory(), it)?,
            None => self.files.remove(COMPARISON_FILE)?,
        }
        self.differences = new;
        Ok(())
    }
}
