//! The `active.BASE.FINGERPRINT.deleted` marker, with the active segment's [`Fingerprint`].
//!
//! The [segment list](crate::first_batch) has those of the sealed segments only, and most logs have
//! no list. The marker is an empty file. A machine crash may lose it or bring an earlier one back,
//! but none contradicts the log: a marker is created after its batches are written, and is durably
//! removed before other batches take their place.
//!
//! Kafka and earlier releases do not update it, but remove it because of its suffix.

use environment::Entry;
use types::Offset;

use crate::directory::Restart;
use crate::error::{LogError, allow_shortage};
use crate::fingerprint::{Fingerprint, FirstData};
use crate::first_batch::{CheckedChange, FirstBatch};
use crate::log::PartitionLog;
use crate::names::DELETED_SUFFIX;
use crate::segment::Segment;

pub(crate) const PREFIX: &str = "active.";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ActiveMarker {
    pub(crate) base: Offset,
    pub(crate) fingerprint: Fingerprint,
}

/// How the segments of a log that is being opened compare with its marker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ActiveSegment {
    /// Nothing contradicts the marker, or there is none.
    Own,
    /// The log has segments or markers that it may not have written.
    Doubtful,
    /// This segment is certain to have other records than the log wrote there.
    Foreign(Offset),
}

impl ActiveMarker {
    pub(crate) fn parse(entry: &Entry) -> Option<Self> {
        let fields = entry.name.strip_prefix(PREFIX)?;
        let (base, fingerprint) = fields.strip_suffix(DELETED_SUFFIX)?.split_once('.')?;
        Some(Self {
            base: Offset(base.parse().ok()?),
            fingerprint: fingerprint.replace('.', " ").parse().ok()?,
        })
    }

    pub(crate) fn is_among(entries: &[Entry]) -> bool {
        entries.iter().any(|it| Self::parse(it).is_some())
    }

    fn of(segment: &Segment) -> Option<Self> {
        let (base, mut fingerprint) = (segment.base, segment.fingerprint()?);
        if !fingerprint.first_data.is_known() {
            fingerprint.first_data = FirstData::Absent;
        }
        Some(Self { base, fingerprint })
    }

    /// Returns whether the marker names a batch of the segment `base` at `position` or later.
    pub(crate) fn names_batch_from(self, base: Offset, position: u64) -> bool {
        self.base == base && (position == 0 || self.fingerprint.first_data.starts_from(position))
    }

    fn name(self) -> String {
        let fingerprint = self.fingerprint.to_string().replace(' ', ".");
        format!("{PREFIX}{}.{fingerprint}{DELETED_SUFFIX}", self.base)
    }
}

impl PartitionLog {
    /// Removes the marker of a sealed segment, before the next one gets records. The marker is only
    /// evidence, so errors are ignored.
    pub(crate) fn unmark_sealed_segment(&mut self) {
        let active = self.active_segment_base();
        let _ = self.remove_active_marker_if(|it| it.base != active);
    }

    /// Creates the marker if there is none, or if it lacks the active segment's first data.
    pub(crate) fn mark_active_segment(&mut self) {
        let current = self.segments.last().and_then(ActiveMarker::of);
        if let Some(complete) = current.filter(|it| it.fingerprint.first_data.is_known()) {
            let _ = self.remove_active_marker_if(|it| it != complete);
        }
        if self.active_marker.is_none() {
            self.active_marker = current;
            self.create_active_marker();
        }
    }

    /// Reads the checksum of the active segment's first batch, unless it is known (blocking).
    pub(crate) fn load_active_first_crc(&mut self) {
        let active = self.segments.last_mut();
        if let Some(active) = active.filter(|it| it.size > 0 && !self.files.is_metadata_log()) {
            let marked = self.active_marker.filter(|it| it.base == active.base);
            let known = active
                .first_crc
                .or(marked.map(|it| it.fingerprint.first_crc));
            active.first_crc = known.or_else(|| self.files.read_first_crc(active.base));
        }
    }

    pub(crate) fn create_active_marker(&self) {
        if let Some(marker) = self.active_marker.filter(|_| !self.files.is_metadata_log()) {
            let _ = self.create_empty_marker(&marker.name());
        }
    }

    /// Removes the marker if it matches, and returns whether it did. Call this before the log
    /// rewrites a segment.
    pub(crate) fn remove_active_marker_if(
        &mut self,
        matches: impl FnOnce(ActiveMarker) -> bool,
    ) -> Result<bool, LogError> {
        let Some(marker) = self.active_marker.take_if(|it| matches(*it)) else {
            return Ok(false);
        };
        self.flush_state.directory_changed = true;
        self.files.remove(&marker.name()).map(|()| true)
    }

    /// Compares the segments with the markers in `entries`, and adopts one that they confirm.
    pub(crate) fn load_active_marker(
        &mut self,
        entries: &[Entry],
        restart: Restart,
    ) -> Result<ActiveSegment, LogError> {
        let markers = Vec::from_iter(entries.iter().filter_map(ActiveMarker::parse));
        // A second marker shows that a whole directory was copied over this one. That may be a
        // restore, so its segments stay.
        let is_single = markers.len() == 1;
        let mut found = ActiveSegment::Own;
        for marker in markers {
            if let Some((index, _)) = self.segment_at(marker.base).filter(|_| !is_single) {
                // The file may have been checked against another marker.
                self.segments[index].checked_change = CheckedChange::default();
            }
            if self.has_replaced_file(marker)? {
                found = match is_single {
                    true => ActiveSegment::Foreign(marker.base),
                    false => ActiveSegment::Doubtful,
                };
            } else if !self.has_records_after(marker.base) {
                self.active_marker = Some(marker);
            } else if !restart.may_have_lost_writes() {
                // Only a machine crash can undo the removal of a sealed segment's marker.
                found = ActiveSegment::Doubtful;
            }
        }
        self.active_marker.take_if(|_| found != ActiveSegment::Own);
        Ok(found)
    }

    /// Once a log is recovered, creates a marker if its active segment has none, and removes all
    /// others in `entries` (blocking).
    pub(crate) fn ensure_active_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        self.load_active_first_crc();
        // Most segments start with data, and a start need not read those again.
        if (self.active_marker).is_none_or(|it| it.fingerprint.first_data.is_known()) {
            self.complete_active_fingerprint();
        }
        let adopted = self.active_marker.filter(|it| it.base < self.log_end);
        self.active_marker = self.segments.last().and_then(ActiveMarker::of).or(adopted);
        let (mut is_present, mut needs_flush) = (false, false);
        for marker in entries.iter().filter_map(ActiveMarker::parse) {
            if Some(marker) == self.active_marker {
                is_present = true;
            } else {
                self.files.remove(&marker.name())?;
                needs_flush |= marker.base >= self.active_segment_base();
            }
        }
        if !is_present {
            self.create_active_marker();
        }
        if needs_flush {
            allow_shortage(self.files.sync_directory())?;
        }
        Ok(())
    }

    fn has_replaced_file(
        &self,
        ActiveMarker { base, fingerprint }: ActiveMarker,
    ) -> Result<bool, LogError> {
        match self.segment_at(base) {
            Some((_, it)) if it.size > 0 && base >= self.compacted_segments_end() => {
                FirstBatch::of(it, fingerprint).is_replaced(&self.files)
            }
            _ => Ok(false),
        }
    }

    fn has_records_after(&self, base: Offset) -> bool {
        let mut later = self.segments.iter().rev().take_while(|it| it.base > base);
        later.any(|it| it.size > 0)
    }
}
