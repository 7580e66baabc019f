//! The `active.BASE.CRC` marker, which has the checksum of the active segment's first batch.
//!
//! The [segment list](crate::first_batch) has those of the sealed segments only, and most logs have
//! no list. The marker is an empty file that changes before the write, and needs no flush. After
//! a machine crash it may be outdated, so it then only causes a comparison with the other replicas.

use environment::Entry;
use records::BatchHeader;
use types::Offset;

use crate::directory::Restart;
use crate::error::LogError;
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};

pub(crate) const PREFIX: &str = "active.";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ActiveMarker {
    base: Offset,
    crc: u32,
}

impl ActiveMarker {
    fn parse(entry: &Entry) -> Option<Self> {
        let (base, crc) = entry.name.strip_prefix(PREFIX)?.split_once('.')?;
        Some(Self {
            base: Offset(base.parse().ok()?),
            crc: crc.parse().ok()?,
        })
    }

    fn name(self) -> String {
        format!("{PREFIX}{}.{}", self.base, self.crc)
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
        let Some(marker) = marker.filter(|it| Some(*it) != self.active_marker) else {
            return;
        };
        if let Some(previous) = self.active_marker.replace(marker) {
            let _ = self.files.remove(&previous.name());
        }
        self.create_active_marker();
    }

    pub(crate) fn create_active_marker(&self) {
        if let Some(marker) = self.active_marker.filter(|_| !self.files.is_metadata_log()) {
            let _ = self.create_empty_marker(&marker.name());
        }
    }

    /// Returns whether the segments of a log that is being opened contradict a marker in `entries`.
    pub(crate) fn has_other_active_segment(
        &self,
        entries: &[Entry],
        restart: Restart,
    ) -> Result<bool, LogError> {
        for marker in self.current_markers(entries) {
            // A machine crash can keep a new segment without its marker.
            if self.has_records_after(marker.base) && !restart.may_have_lost_writes()
                || self.has_replaced_file(marker, restart)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the marked segment if it is certain to have other records than this log wrote there.
    /// A second marker has come with a whole directory, which the operator may want restored.
    pub(crate) fn find_foreign_active_segment(
        &self,
        entries: &[Entry],
        restart: Restart,
    ) -> Result<Option<Offset>, LogError> {
        Ok(match self.current_markers(entries)[..] {
            [marker] if !restart.may_have_lost_writes() => {
                (self.has_replaced_file(marker, restart)?).then_some(marker.base)
            }
            _ => None,
        })
    }

    /// Adopts a marker in `entries` unless it may be outdated, and removes all others.
    pub(crate) fn load_active_marker(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        let is_doubtful = self.files.environment.is_imported || self.has_lost_files();
        for marker in entries.iter().filter_map(ActiveMarker::parse) {
            if is_doubtful || self.active_marker.is_some() || self.has_records_after(marker.base) {
                self.files.remove(&marker.name())?;
            } else {
                self.active_marker = Some(marker);
            }
        }
        Ok(())
    }

    /// Kafka and earlier releases do not update the marker.
    fn current_markers(&self, entries: &[Entry]) -> Vec<ActiveMarker> {
        let markers = entries.iter().filter_map(ActiveMarker::parse);
        Vec::from_iter(markers.filter(|_| !self.files.environment.is_imported))
    }

    fn has_replaced_file(&self, marker: ActiveMarker, restart: Restart) -> Result<bool, LogError> {
        let ActiveMarker { base, crc } = marker;
        Ok(self.segment_at(base).is_some_and(|(_, it)| it.size > 0)
            && base >= self.cleaned_end()
            && self.has_changed_since_checkpoint(base, restart)
            && self.has_other_first_batch(base, crc)?)
    }

    fn has_records_after(&self, base: Offset) -> bool {
        let mut later = self.segments.iter().rev().take_while(|it| it.base > base);
        later.any(|it| it.size > 0)
    }

    /// If the file system lacks the times, only a clean shutdown rules a change out.
    fn has_changed_since_checkpoint(&self, base: Offset, restart: Restart) -> bool {
        let changed_at = self.files.changed_at(&file_name(base, FileKind::Log));
        let times = changed_at.zip(self.files.environment.checkpointed_at);
        times.map_or(!restart.is_clean(), |(changed, checkpointed)| {
            changed >= checkpointed
        })
    }
}
