//! Rebuilds the transaction indexes, producer snapshots and in-memory producer state after a
//! repair. They were computed without the batches that the repair has restored.

use std::ops::Range;

use log_state::{ProducerView, Producers};
use types::Offset;

use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, file_name};

/// A producer snapshot that replaces a stale one.
struct Snapshot {
    offset: Offset,
    files: [(FileKind, Vec<u8>); 2],
}

impl PartitionLog {
    /// Replays the log, starting with the segment that contains `repaired` (blocking). The replay
    /// stops at the first snapshot that matches the replayed state, at the end of the log, or at
    /// the next corrupt range. Repairing that range continues the replay.
    ///
    /// This must complete before the range is removed from `damaged-ranges`, so that a crash
    /// repeats both the repair and the replay.
    pub(crate) fn rebuild_derived_state(
        &mut self,
        repaired: &Range<Offset>,
    ) -> Result<(), LogError> {
        let live = self.first_live_segment();
        let Some(first) = self
            .segment_index_for(repaired.start)
            .filter(|it| *it >= live)
        else {
            return Ok(());
        };
        let starts = self.corrupt_ranges.iter().map(|range| range.offsets.start);
        let next_corrupt = starts.filter(|start| *start >= repaired.end).min();
        let stop = next_corrupt.unwrap_or(Offset::MAX);
        let changed = self.segment_base(first)..repaired.end;
        let mut producers = self.producers_before_repair(first)?;
        let mut snapshots = Vec::new();
        for index in first..self.segments.len() {
            self.replay_into_index(index, stop, &mut producers)?;
            let end = self.segment_end(index);
            if stop < end {
                return self.replace_snapshots(repaired.start..stop.next(), &snapshots);
            }
            if index + 1 == self.segments.len() {
                break;
            }
            if let Some(stored) = self.read_snapshot(end)? {
                if self.may_have_gaps() {
                    producers.adopt_later_sequences(&stored);
                }
                if is_snapshot_current(&stored, &producers, &changed) {
                    return self.replace_snapshots(repaired.start..end, &snapshots);
                }
            }
            snapshots.push(Snapshot {
                offset: end,
                files: [
                    (FileKind::Window, producers.encode_windows()),
                    (FileKind::Snapshot, producers.encode_snapshot()),
                ],
            });
        }
        self.set_producers(producers);
        self.replace_snapshots(repaired.start..Offset::MAX, &snapshots)
    }

    fn producers_before_repair(&mut self, index: usize) -> Result<Producers, LogError> {
        let (live, mut producers) = (self.first_live_segment(), Producers::new());
        if !self.is_cleaned_to(self.segment_base(index).next()) {
            return self.producers_at_segment(index, live, producers);
        }
        // Replay without snapshots: they may list an open transaction whose marker was compacted.
        for earlier in live..index {
            self.replay_segment(earlier, Offset::MAX, &mut producers)?;
        }
        Ok(producers)
    }

    /// Replays a segment up to `stop`, and replaces the entries of its index below that offset.
    fn replay_into_index(
        &mut self,
        index: usize,
        stop: Offset,
        producers: &mut Producers,
    ) -> Result<(), LogError> {
        let mut entries = self.replay_segment(index, stop, producers)?;
        if stop < self.segment_end(index) {
            let Some(stored) = self.read_transaction_index(index)? else {
                // A malformed index is rebuilt entirely before it is used.
                return Ok(());
            };
            entries.extend(stored.into_iter().filter(|it| it.last_offset >= stop));
        }
        self.replace_transaction_index(index, &entries)
    }

    /// Removes the snapshots above `stale.start` and below `stale.end`, then writes `snapshots`. If
    /// the order were reversed, the replay after a crash would stop at a new snapshot and leave the
    /// stale ones in place.
    fn replace_snapshots(
        &mut self,
        stale: Range<Offset>,
        snapshots: &[Snapshot],
    ) -> Result<(), LogError> {
        self.startup_snapshots = None;
        self.move_slot.note_rewrite(stale.start, u64::MAX);
        for offset in self.snapshot_offsets()? {
            if offset > stale.start && offset < stale.end {
                self.files.remove(&file_name(offset, FileKind::Snapshot))?;
                self.files.remove(&file_name(offset, FileKind::Window))?;
            }
        }
        self.files.sync_directory()?;
        let disk = self.files.disk();
        for snapshot in snapshots {
            for (kind, content) in &snapshot.files {
                let path = self.files.path(&file_name(snapshot.offset, *kind));
                disk.write_atomically(&path, content)
                    .context(|| format!("writing {}", path.display()))?;
            }
        }
        Ok(())
    }
}

/// Returns whether a stored snapshot already reflects the batches in `changed`. The snapshot may
/// lack producers that have expired, and may contain idle producers whose batches were deleted.
fn is_snapshot_current(stored: &Producers, replayed: &Producers, changed: &Range<Offset>) -> bool {
    let state = |it: ProducerView| {
        let epochs = (it.producer_epoch, it.coordinator_epoch);
        (epochs, it.last_sequence, it.transaction_first_offset)
    };
    let is_idle = |it: &ProducerView| it.transaction_first_offset.is_none();
    let has_replayed = replayed.iter().all(|it| match stored.get(it.producer_id) {
        Some(other) => state(other) == state(it),
        None => is_idle(&it) && !it.last_offset.is_some_and(|last| changed.contains(&last)),
    });
    let mut others = stored.iter();
    has_replayed && others.all(|it| is_idle(&it) || replayed.get(it.producer_id).is_some())
}
