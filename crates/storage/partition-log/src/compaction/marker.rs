//! The `compacted.OFFSET` marker, which repeats the cleaner's checkpoint in the log's directory.
//!
//! An operator may separate a log from its checkpoint. Without one, its gaps would look like lost
//! records. With that of a newer log, tombstones would be removed but not the values they delete.

use environment::Entry;
use types::Offset;

use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::segment_list::ListComparison;

pub(crate) const PREFIX: &str = "compacted.";

fn marker_name(offset: Offset) -> String {
    format!("{PREFIX}{offset}")
}

impl PartitionLog {
    /// Loads the lowest marker. There are several if a backup was copied over the log.
    pub(crate) fn load_cleaned_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        let offsets = entries
            .iter()
            .filter_map(|it| it.name.strip_prefix(PREFIX)?.parse().ok().map(Offset));
        self.marked_cleaned_end = offsets.clone().min();
        offsets
            .filter(|it| Some(*it) != self.marked_cleaned_end)
            .try_for_each(|it| self.files.remove(&marker_name(it)))
    }

    /// Makes the marker and the checkpoint fit a log that was just opened.
    pub(crate) fn reconcile_cleaned_end(&mut self) -> Result<(), LogError> {
        allow_shortage(self.lower_cleaned_end(self.log_end))?;
        self.mark_if_cleaned()
    }

    /// Marks the log as dirty from the first segment that may have been replaced. Records a
    /// compacted segment that has grown or has a new successor, because tombstones may have expired
    /// since.
    pub(crate) fn check_for_older_segment(
        &mut self,
        listed: &ListComparison,
    ) -> Result<(), LogError> {
        let inserted = listed
            .displaced_successors
            .iter()
            .filter_map(|(base, end)| {
                let next = self.segment_base(self.segment_at(*base)?.0 + 1);
                (next < *end && !listed.suspect.contains(base)).then_some(*base)
            });
        let older = inserted
            .chain(listed.first_grown)
            .min()
            .filter(|it| *it < self.cleaned_end());
        if older.is_some() {
            self.record_older_segment()?;
        }
        if let Some(base) = listed.suspect.iter().chain(&older).min() {
            self.mark_dirty_from(*base)?;
        }
        Ok(())
    }

    /// Makes the next cleaning start at or below `offset`.
    pub(crate) fn mark_dirty_from(&mut self, offset: Offset) -> Result<(), LogError> {
        match self.marked_cleaned_end > Some(offset) {
            true => self.move_cleaned_marker(offset),
            false => Ok(()),
        }
    }

    /// Creates a missing marker if the log has a checkpoint, without marking any record as clean.
    pub(crate) fn mark_if_cleaned(&mut self) -> Result<(), LogError> {
        if self.exists && self.marked_cleaned_end.is_none() && self.was_cleaned() {
            self.move_cleaned_marker(Offset::ZERO)?;
        }
        Ok(())
    }

    /// Records that the records from `end` on are not clean.
    pub(crate) fn lower_cleaned_end(&mut self, end: Offset) -> Result<(), LogError> {
        self.mark_dirty_from(end)?;
        self.files
            .environment
            .lower_cleaner_offset(self.partition(), end)
    }

    /// Needs no flush: a marker that is behind the checkpoint only causes another cleaning.
    pub(super) fn move_cleaned_marker(&mut self, end: Offset) -> Result<(), LogError> {
        let old = self.marked_cleaned_end.replace(end);
        if old != Some(end) {
            self.move_empty_marker(&marker_name(old.unwrap_or(Offset::NONE)), &marker_name(end))?;
        }
        Ok(())
    }
}
