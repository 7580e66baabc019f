//! The `active.BASE.CRC.deleted` marker, with the checksum of the active segment's first batch.
//!
//! The [segment list](crate::first_batch) has those of the sealed segments only, and most logs have
//! no list. The marker is an empty file that changes before the write, and needs no flush of its
//! own. After a machine crash, that of an unflushed segment may be outdated, so it then only causes
//! a comparison with the other replicas.
//!
//! Kafka and earlier releases do not update it, but remove it because of its suffix.

use environment::Entry;
use records::BatchHeader;
use types::Offset;

use crate::directory::Restart;
use crate::error::LogError;
use crate::first_batch::CheckedChange;
use crate::log::PartitionLog;
use crate::names::DELETED_SUFFIX;

const PREFIX: &str = "active.";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ActiveMarker {
    base: Offset,
    crc: u32,
}

/// How the segments of a log that is being opened compare with its marker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ActiveSegment {
    /// Nothing contradicts the marker, or there is none.
    Own,
    Doubtful,
    /// This segment is certain to have other records than the log wrote there.
    Foreign(Offset),
}

impl ActiveMarker {
    pub(crate) fn parse(entry: &Entry) -> Option<Self> {
        let fields = entry.name.strip_prefix(PREFIX)?;
        let (base, crc) = fields.strip_suffix(DELETED_SUFFIX)?.split_once('.')?;
        Some(Self {
            base: Offset(base.parse().ok()?),
            crc: crc.parse().ok()?,
        })
    }

    fn name(self) -> String {
        format!("{PREFIX}{}.{}{DELETED_SUFFIX}", self.base, self.crc)
    }
}

impl PartitionLog {
    /// Makes the marker name the active segment, to which `next` is about to be appended. The
    /// marker is only evidence, so errors are ignored.
    pub(crate) fn mark_active_segment(&mut self, next: &BatchHeader) {
        let marker = self.segments.last().and_then(|it| {
            let crc = it.first_crc.or((it.size == 0).then_some(next.crc))?;
            Some(ActiveMarker { base: it.base, crc })
        });
        if marker.is_some() && marker != self.active_marker {
            let _ = self.remove_active_marker_if(|_| true);
            self.active_marker = marker;
            self.create_active_marker();
        }
    }

    pub(crate) fn create_active_marker(&self) {
        if let Some(marker) = self.active_marker.filter(|_| !self.files.is_metadata_log()) {
            let _ = self.create_empty_marker(&marker.name());
        }
    }

    /// Removes the marker if its base offset matches. Call this before the log rewrites a segment.
    pub(crate) fn remove_active_marker_if(
        &mut self,
        matches: impl FnOnce(Offset) -> bool,
    ) -> Result<(), LogError> {
        let marker = self.active_marker.take_if(|it| matches(it.base));
        self.flush_state.directory_changed |= marker.is_some();
        marker.map_or(Ok(()), |it| self.files.remove(&it.name()))
    }

    /// Compares the segments with the markers in `entries`, and adopts one that they confirm.
    pub(crate) fn load_active_marker(
        &mut self,
        entries: &[Entry],
        restart: Restart,
    ) -> Result<ActiveSegment, LogError> {
        let markers = Vec::from_iter(entries.iter().filter_map(ActiveMarker::parse));
        // A second marker has come with a whole directory, which the operator may want restored.
        let (is_single, trusted_end) = (markers.len() == 1, self.trusted_list_end(restart));
        let mut found = ActiveSegment::Own;
        for marker in markers {
            if let Some((index, _)) = self.segment_at(marker.base).filter(|_| !is_single) {
                // The check for another marker says nothing about this one.
                self.segments[index].checked_change = CheckedChange::default();
            }
            if self.has_replaced_file(marker)? {
                found = match is_single && marker.base < trusted_end {
                    true => ActiveSegment::Foreign(marker.base),
                    false => ActiveSegment::Doubtful,
                };
            } else if !self.has_records_after(marker.base) {
                self.active_marker = Some(marker);
            } else if !restart.may_have_lost_writes() {
                // A machine crash can keep a new segment without its marker.
                found = ActiveSegment::Doubtful;
            }
        }
        self.active_marker.take_if(|_| found != ActiveSegment::Own);
        Ok(found)
    }

    /// Once a log is recovered, creates a marker if its active segment has none, and removes all
    /// others in `entries`.
    pub(crate) fn ensure_active_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        let active = self.segments.last_mut();
        if let Some(active) = active.filter(|it| it.size > 0 && !self.files.is_metadata_log()) {
            let base = active.base;
            let adopted = self.active_marker.filter(|it| it.base == base);
            let known = active.first_crc.or(adopted.map(|it| it.crc));
            active.first_crc = known.or_else(|| self.files.read_first_crc(base));
            self.active_marker = active.first_crc.map(|crc| ActiveMarker { base, crc });
        }
        let mut is_present = false;
        for marker in entries.iter().filter_map(ActiveMarker::parse) {
            match Some(marker) == self.active_marker {
                true => is_present = true,
                false => self.files.remove(&marker.name())?,
            }
        }
        if !is_present {
            self.create_active_marker();
        }
        Ok(())
    }

    fn has_replaced_file(
        &self,
        ActiveMarker { base, crc }: ActiveMarker,
    ) -> Result<bool, LogError> {
        match self.segment_at(base) {
            Some((_, it)) if it.size > 0 && base >= self.cleaned_end() => {
                self.was_replaced(it, crc)
            }
            _ => Ok(false),
        }
    }

    fn has_records_after(&self, base: Offset) -> bool {
        let mut later = self.segments.iter().rev().take_while(|it| it.base > base);
        later.any(|it| it.size > 0)
    }
}
