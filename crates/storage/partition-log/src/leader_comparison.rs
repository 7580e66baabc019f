//! Whether a log may have other gaps than its leader's.
//!
//! A follower of Kafka copies a lost segment as a gap inside a segment. Only a scan of the whole
//! log could find that gap, but the sizes of two replicas reveal it.
//!
//! A file exists while the log must be compared, and lists the leaders whose logs have differed. It
//! is not flushed.

use std::collections::BTreeSet;
use std::path::Path;

use environment::{Disk, OpenMode};
use types::{BrokerId, Offset};

use crate::directory::read_if_present;
use crate::error::{IoContext as _, LogError, allow_shortage};
use crate::listing::DirectoryListing;
use crate::log::PartitionLog;
use crate::names::COMPARISON_FILE;

/// Reads the differing replicas from the file in `directory` (blocking).
pub(crate) fn read_differing_replicas(
    disk: &dyn Disk,
    directory: &Path,
) -> Result<BTreeSet<BrokerId>, LogError> {
    let content = read_if_present(disk, &directory.join(COMPARISON_FILE))?.unwrap_or_default();
    let content = String::from_utf8_lossy(&content);
    Ok(BTreeSet::from_iter(
        content
            .lines()
            .filter_map(|it| it.parse().ok().map(BrokerId)),
    ))
}

pub(crate) fn write_differing_replicas(
    disk: &dyn Disk,
    directory: &Path,
    replicas: &BTreeSet<BrokerId>,
) -> Result<(), LogError> {
    let text = String::from_iter(replicas.iter().map(|id| format!("{id}\n")));
    let path = directory.join(COMPARISON_FILE);
    let file = disk.open(&path, OpenMode::Truncate);
    let written = file.and_then(|it| it.write_all_at(&[text.as_bytes()], 0));
    allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
}

impl PartitionLog {
    /// Returns whether the size of this log must be compared with its leader's.
    #[must_use]
    pub fn needs_comparison(&self) -> bool {
        self.differing_replicas.is_some() && !self.config.compacted
    }

    /// Returns the replicas whose size differed when they last led this one.
    pub fn differing_replicas(&self) -> impl Iterator<Item = BrokerId> {
        let replicas = self.differing_replicas.iter().flatten().copied();
        replicas.filter(|_| !self.config.compacted)
    }

    /// Records the result of a comparison with `leader`.
    pub fn record_comparison(&mut self, leader: BrokerId, differs: bool) -> Result<(), LogError> {
        let mut replicas = self.differing_replicas.clone().unwrap_or_default();
        replicas.retain(|id| *id != leader);
        replicas.extend(differs.then_some(leader));
        self.set_differing_replicas((!replicas.is_empty()).then_some(replicas))
    }

    /// Forgets the differences from the brokers that are not among `assigned`. Their successors may
    /// have copied them, so the log must still be compared.
    pub fn forget_removed_replicas(&mut self, assigned: &[BrokerId]) -> Result<(), LogError> {
        let mut replicas = self.differing_replicas.clone();
        replicas
            .iter_mut()
            .for_each(|it| it.retain(|id| assigned.contains(id)));
        self.set_differing_replicas(replicas)
    }

    /// Ends the comparisons if one has found a difference.
    pub fn accept_differences(&mut self) -> Result<(), LogError> {
        let pending = self.differing_replicas.clone().filter(BTreeSet::is_empty);
        self.set_differing_replicas(pending)
    }

    pub(crate) fn request_comparison(&mut self) -> Result<(), LogError> {
        self.set_differing_replicas(Some(self.differing_replicas.clone().unwrap_or_default()))
    }

    /// Ends the comparisons unless one has found a difference.
    pub(crate) fn cancel_comparison(&mut self) -> Result<(), LogError> {
        let differing = self.differing_replicas.clone().filter(|it| !it.is_empty());
        self.set_differing_replicas(differing)
    }

    /// Reads the file of a log that is being opened.
    pub(crate) fn load_comparison(&mut self, listing: &DirectoryListing) -> Result<(), LogError> {
        if listing.has(COMPARISON_FILE) {
            let replicas = read_differing_replicas(self.files.disk(), &self.files.directory())?;
            self.differing_replicas = Some(replicas);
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
            self.record_compaction()?;
        }
        let listed = &listing.listed;
        let has_new_files = listed.first_grown.is_some() || !listed.displaced_successors.is_empty();
        if !has_new_files && !self.may_have_imported_gaps(listing) {
            Ok(())
        } else if self.topic_was_compacted() || !has_other_replicas || self.size_bytes() == 0 {
            self.cancel_comparison()
        } else {
            self.request_comparison()
        }
    }

    fn set_differing_replicas(&mut self, new: Option<BTreeSet<BrokerId>>) -> Result<(), LogError> {
        if new == self.differing_replicas || !self.exists || self.files.is_closed() {
            return Ok(());
        }
        match &new {
            Some(it) => write_differing_replicas(self.files.disk(), &self.files.directory(), it)?,
            None => self.files.remove(COMPARISON_FILE)?,
        }
        self.differing_replicas = new;
        Ok(())
    }
}
