//! Whether a log may have other gaps than its leader's.
//!
//! A follower of Kafka copies a lost segment as a gap inside a segment. Only a scan of the whole
//! log could find that gap, but the sizes of two replicas reveal it.
//!
//! One leader may have the same gap, so the log is compared with each replica when that leads. A
//! file lists the results until all of them are equal. It is not flushed.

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

/// The result for each leader, which is `None` if its log had the same size.
pub(crate) type Differences = BTreeMap<BrokerId, Option<SizeDifference>>;

fn name_of(result: Option<SizeDifference>) -> &'static str {
    match result {
        Some(SizeDifference::Larger) => "larger",
        Some(SizeDifference::Smaller) => "smaller",
        None => "equal",
    }
}

/// Reads the file in `directory` (blocking).
pub(crate) fn read_differences(disk: &dyn Disk, directory: &Path) -> Result<Differences, LogError> {
    let parse = |line: &str| {
        let (id, name) = line.split_once(' ')?;
        let mut all = [
            Some(SizeDifference::Larger),
            Some(SizeDifference::Smaller),
            None,
        ]
        .into_iter();
        Some((
            BrokerId(id.parse().ok()?),
            all.find(|it| name_of(*it) == name)?,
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
            .map(|(id, it)| format!("{id} {}\n", name_of(*it))),
    );
    let path = directory.join(COMPARISON_FILE);
    let file = disk.open(&path, OpenMode::Truncate);
    let written = file.and_then(|it| it.write_all_at(&[text.as_bytes()], 0));
    allow_shortage(written.context(|| format!("writing {}", path.display()))).map(drop)
}

impl PartitionLog {
    /// Returns whether the size of this log must be compared with that of `leader`.
    #[must_use]
    pub fn needs_comparison(&self, leader: BrokerId) -> bool {
        (self.differences.as_ref()).is_some_and(|it| it.get(&leader) != Some(&None))
            && !self.config.compacted
    }

    /// Returns how this log differed from the replicas that have led it.
    pub fn differences(&self) -> impl Iterator<Item = (BrokerId, SizeDifference)> {
        let results = self.differences.iter().flatten();
        (results.filter_map(|(id, it)| Some((*id, (*it)?)))).filter(|_| !self.config.compacted)
    }

    /// Records the result of a comparison with `leader`.
    pub fn record_comparison(
        &mut self,
        leader: BrokerId,
        difference: Option<SizeDifference>,
    ) -> Result<(), LogError> {
        let mut differences = self.differences.clone().unwrap_or_default();
        differences.insert(leader, difference);
        self.set_differences(Some(differences))
    }

    /// Forgets the results of removed replicas, and ends the comparisons if all other `assigned`
    /// ones are equal. `local` is this broker.
    pub fn update_compared_replicas(
        &mut self,
        local: BrokerId,
        assigned: &[BrokerId],
    ) -> Result<(), LogError> {
        let Some(mut differences) = self.differences.clone() else {
            return Ok(());
        };
        differences.retain(|id, _| assigned.contains(id));
        let mut others = assigned.iter().filter(|it| **it != local);
        let is_finished = others.all(|id| differences.get(id) == Some(&None));
        self.set_differences((!is_finished).then_some(differences))
    }

    /// Ends the comparisons, unless none has been made yet.
    pub fn accept_differences(&mut self) -> Result<(), LogError> {
        self.set_differences(self.differences.clone().filter(Differences::is_empty))
    }

    /// Starts the comparisons again, because this log may have got or lost a gap.
    pub fn request_comparison(&mut self) -> Result<(), LogError> {
        self.set_differences(Some(self.found_differences()))
    }

    /// Ends the comparisons unless one has found a difference.
    pub(crate) fn cancel_comparison(&mut self) -> Result<(), LogError> {
        self.set_differences(Some(self.found_differences()).filter(|it| !it.is_empty()))
    }

    fn found_differences(&self) -> Differences {
        let mut differences = self.differences.clone().unwrap_or_default();
        differences.retain(|_, it| it.is_some());
        differences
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
            true => self.request_comparison(),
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
