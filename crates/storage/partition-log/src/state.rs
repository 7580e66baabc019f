//! Loads, updates and saves the state that is derived from a log: leader epochs and producer state.

use std::ops::{ControlFlow, Range};

use log_state::{
    AbortedTransaction, EpochEnd, LeaderEpochs, ProducerAppend, Producers, TransactionEnd,
};
use records::{Batch, BatchHeader, EndTransactionMarker};
use types::{LeaderEpoch, Offset, Timestamp};

use crate::directory::read_if_present;
use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{FileKind, LEADER_EPOCHS_FILE, file_name, parse_file_name};
use crate::scan::HeaderScan;

/// Decompression limit for a control batch, which holds one small record.
const CONTROL_BYTES_MAX: u64 = 64 << 10;

impl PartitionLog {
    /// Returns the leader epoch cache, loading it if necessary.
    pub fn epochs(&mut self) -> Result<&LeaderEpochs, LogError> {
        self.epochs_mut().map(|epochs| &*epochs)
    }

    /// Returns the epoch of the last record, or `NONE` if the log is empty. The latest epoch can be
    /// higher, because a leader may have started it without writing any records.
    pub fn read_last_epoch(&mut self) -> Result<LeaderEpoch, LogError> {
        if self.log_end == self.log_start_offset() {
            return Ok(LeaderEpoch::NONE);
        }
        let last = Offset(self.log_end.0 - 1);
        Ok((self.epochs()?.epoch_for_offset(last)).unwrap_or(LeaderEpoch::NONE))
    }

    /// Returns the end offset of a leader epoch, which readers use to detect divergence. Returns
    /// `None` if the epoch is unknown.
    pub fn end_of_epoch(&mut self, epoch: LeaderEpoch) -> Result<Option<EpochEnd>, LogError> {
        let (start, end) = (self.log_start, self.log_end);
        self.epochs()?;
        self.ignoring_corrupt_ranges(|log| log.restore_omitted_epochs(epoch))?;
        let epochs = self.epochs()?;
        let is_older_than_all = epochs.earliest().is_some_and(|first| epoch < first.epoch);
        let Some(mut epoch_end) = epochs.end_offset_for(epoch, end) else {
            return Ok(None);
        };
        // Compaction keeps the last batch of every epoch, so an older epoch cannot end within a gap
        // at the start of the log. It ends at the log start offset.
        if is_older_than_all
            && epoch_end.end_offset > start
            && self.is_gap(start..epoch_end.end_offset)?
        {
            epoch_end.end_offset = start;
        }
        Ok(Some(epoch_end))
    }

    /// Returns whether `range` contains neither batches nor corruption.
    pub(crate) fn is_gap(&mut self, range: Range<Offset>) -> Result<bool, LogError> {
        let mut is_gap = self
            .corrupt_ranges
            .iter()
            .all(|it| it.offsets.start >= range.end);
        self.for_each_header(range.start, range.end, |_, _| {
            is_gap = false;
            Ok(ControlFlow::Break(()))
        })?;
        Ok(is_gap)
    }

    /// Returns the leader epoch cache if it is loaded.
    #[must_use]
    pub fn loaded_epochs(&self) -> Option<&LeaderEpochs> {
        self.epochs.as_deref()
    }

    pub(crate) fn epochs_mut(&mut self) -> Result<&mut LeaderEpochs, LogError> {
        if self.epochs.is_none() {
            let loaded = match self.read_epochs(self.log_end) {
                Err(LogError::Corrupt { .. }) => self.read_epochs_skipping_corruption()?,
                read => read?,
            };
            self.epochs = Some(Box::new(loaded));
        }
        Ok(self.epochs.get_or_insert_default())
    }

    /// Rebuilds the leader epochs when the checkpoint is lost and some batches are corrupt.
    /// Installs an empty epoch cache first, because the scrub that locates the corruption reads the
    /// cache.
    fn read_epochs_skipping_corruption(&mut self) -> Result<LeaderEpochs, LogError> {
        self.epochs = Some(Box::default());
        let loaded = self.retry_skipping_corruption(|log| log.read_epochs(log.log_end));
        self.epochs = None;
        loaded
    }

    /// Loads the leader epochs below `end` from the checkpoint, or from the batches if the
    /// checkpoint is missing or corrupt.
    pub(crate) fn read_epochs(&mut self, end: Offset) -> Result<LeaderEpochs, LogError> {
        let checkpointed = self.read_epoch_checkpoint()?;
        self.derive_epochs(checkpointed.as_ref(), end)
    }

    /// Like [`PartitionLog::read_epochs`], for a checkpoint that has already been read.
    pub(crate) fn derive_epochs(
        &mut self,
        checkpointed: Option<&LeaderEpochs>,
        end: Offset,
    ) -> Result<LeaderEpochs, LogError> {
        let mut epochs = match checkpointed {
            Some(checkpointed) if !self.exceeds_last_epoch(checkpointed, end)? => {
                let epochs = self.prepend_missing_epochs(checkpointed, end)?;
                self.append_missing_epochs(epochs, end)?
            }
            _ => {
                self.epochs_unsaved = self.exists;
                self.read_epochs_from_batches(end)?
            }
        };
        // An empty epoch at `end` must be removed from the checkpoint too, because the next batch
        // may belong to an earlier epoch.
        self.epochs_unsaved |= epochs.truncate_from_end(end) && self.exists;
        epochs.truncate_from_start(self.log_start_offset());
        Ok(epochs)
    }

    /// Derives the leader epochs from the batches below `end`.
    pub(crate) fn read_epochs_from_batches(
        &mut self,
        end: Offset,
    ) -> Result<LeaderEpochs, LogError> {
        let mut epochs = LeaderEpochs::new();
        self.for_each_header(self.log_start, end, |_, header| {
            update_epochs(&mut epochs, header);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(epochs)
    }

    /// Reads the leader epoch checkpoint. Returns `None` if it is missing or corrupt.
    pub(crate) fn read_epoch_checkpoint(&self) -> Result<Option<LeaderEpochs>, LogError> {
        let content = read_if_present(self.files.disk(), &self.files.path(LEADER_EPOCHS_FILE))?;
        let text = content.and_then(|content| String::from_utf8(content).ok());
        Ok(text.and_then(|text| LeaderEpochs::decode(&text).ok()))
    }

    /// Records that `epoch` starts at the log end offset. A new leader calls this before serving
    /// requests. Fails if `epoch` is below the latest epoch.
    pub fn assign_epoch(&mut self, epoch: LeaderEpoch) -> Result<(), LogError> {
        self.check_for_hole();
        let end = self.log_end;
        let epochs = self.epochs_mut()?;
        let latest = epochs
            .latest()
            .map_or(LeaderEpoch::NONE, |latest| latest.epoch);
        if epoch < latest {
            return Err(LogError::Inconsistent(format!(
                "cannot start leader epoch {epoch}, because the log already has epoch {latest}"
            )));
        }
        if epoch > latest {
            epochs.assign(epoch, end);
            self.epochs_unsaved = true;
        }
        Ok(())
    }

    /// Writes the leader epoch checkpoint without flushing it.
    pub(crate) fn save_epochs(&mut self) -> Result<(), LogError> {
        if !self.epochs_unsaved || !self.exists {
            return Ok(());
        }
        let text = self.epochs()?.encode();
        let path = self.files.path(LEADER_EPOCHS_FILE);
        let temporary = self.files.path(&format!(
            "{LEADER_EPOCHS_FILE}{}",
            crate::names::TEMPORARY_SUFFIX
        ));
        let write = || {
            let file = self
                .files
                .disk()
                .open(&temporary, environment::OpenMode::Truncate)?;
            file.write_all_at(&[text.as_bytes()], 0)?;
            self.files.disk().rename(&temporary, &path)
        };
        write().context(|| format!("writing {}", path.display()))?;
        self.mark_epochs_written();
        Ok(())
    }

    /// Records that the leader epoch checkpoint is current, but not yet flushed.
    pub(crate) fn mark_epochs_written(&mut self) {
        self.flush_state.directory_changed = true;
        self.flush_state.epochs_unflushed = true;
        self.epochs_unsaved = false;
    }

    /// Durably clears the leader epoch checkpoint. After a crash, a stale epoch would make the
    /// empty log appear to diverge from the leader's.
    pub(crate) fn clear_epoch_checkpoint(&self) -> Result<(), LogError> {
        let text = LeaderEpochs::new().encode();
        self.files
            .write_atomically(LEADER_EPOCHS_FILE, text.as_bytes())
    }

    /// Returns the producer state if it is loaded.
    #[must_use]
    pub fn loaded_producers(&self) -> Option<&Producers> {
        self.producers.as_deref()
    }

    /// Returns the producer state, loading it if necessary.
    pub fn producers(&mut self) -> Result<&Producers, LogError> {
        self.producers_mut().map(|producers| &*producers)
    }

    /// Like [`PartitionLog::producers`], but allows applying the high watermark and expiring
    /// producers. The log applies appends itself.
    pub fn producers_mut(&mut self) -> Result<&mut Producers, LogError> {
        if self.producers.is_none() {
            let loaded = self.retry_skipping_corruption(|log| log.read_producers(log.log_end))?;
            self.set_producers(loaded);
        }
        Ok(self.producers.get_or_insert_default())
    }

    /// Installs producer state that was read or replayed up to the log end offset.
    pub(crate) fn set_producers(&mut self, mut loaded: Producers) {
        loaded.on_log_start(self.log_start_offset());
        loaded.mark_all_loaded();
        self.producers = Some(Box::new(loaded));
    }

    /// Removes producers that have been idle for `expiration_ms`, and returns their number. Does
    /// nothing if the producer state is not loaded.
    pub fn expire_producers(&mut self, now: Timestamp, expiration_ms: i64) -> usize {
        self.producers
            .as_mut()
            .map_or(0, |producers| producers.expire(now, expiration_ms))
    }

    /// Loads the producer state as of `end` from the latest valid snapshot and the batches after
    /// it.
    pub(crate) fn read_producers(&mut self, end: Offset) -> Result<Producers, LogError> {
        if !self.exists || self.segments.is_empty() {
            return Ok(Producers::new());
        }
        let mut from = self.log_start;
        let mut producers = Producers::new();
        for base in self
            .snapshot_offsets()?
            .into_iter()
            .rev()
            .filter(|base| *base <= end)
        {
            if base < self.log_start {
                break;
            }
            if let Some(read) = self.read_snapshot(base)? {
                (from, producers) = (base, read);
                break;
            }
        }
        if from < end {
            let mut aborted = Vec::new();
            self.replay_producers(from, end, &mut producers, &mut aborted)?;
        }
        Ok(producers)
    }

    fn replay_producers(
        &mut self,
        from: Offset,
        end: Offset,
        producers: &mut Producers,
        aborted: &mut Vec<AbortedTransaction>,
    ) -> Result<(), LogError> {
        self.for_each_header(from, end, |batch, header| {
            if header.has_producer() && header.base_offset >= from {
                let marker = if header.is_control() {
                    parse_marker(&batch()?)
                } else {
                    None
                };
                aborted.extend(update_producers(producers, header, marker));
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// Returns the offsets of the producer snapshots in ascending order. Some of the files may no
    /// longer exist.
    pub(crate) fn snapshot_offsets(&self) -> Result<Vec<Offset>, LogError> {
        match &self.startup_snapshots {
            Some(offsets) => Ok(offsets.to_vec()),
            None => Ok(parse_snapshot_offsets(self.files.list_file_names()?.iter())),
        }
    }

    pub(crate) fn read_snapshot(&self, base: Offset) -> Result<Option<Producers>, LogError> {
        let read =
            |kind| read_if_present(self.files.disk(), &self.files.path(&file_name(base, kind)));
        let Some(content) = read(FileKind::Snapshot)? else {
            return Ok(None);
        };
        let Ok(mut producers) = Producers::decode_snapshot(&content) else {
            return Ok(None);
        };
        if let Some(windows) = read(FileKind::Window)? {
            // Ignore a corrupt `.window` file. A retry of an older batch is then rejected, not
            // duplicated.
            let _ = producers.restore_windows(&windows);
        }
        Ok(Some(producers))
    }

    /// Writes a producer snapshot at the log end offset, as Kafka does when it rolls a segment. A
    /// full disk is not an error, because the state can be rebuilt from the log.
    pub(crate) fn write_snapshot(&mut self) -> Result<(), LogError> {
        let end = self.log_end;
        let producers = self.producers()?;
        let contents = [
            (FileKind::Snapshot, producers.encode_snapshot()),
            (FileKind::Window, producers.encode_windows()),
        ];
        let has_no_producers = producers.is_empty();
        self.startup_snapshots = None;
        self.move_slot.note_rewrite(end, u64::MAX);
        for (kind, content) in contents {
            if kind == FileKind::Window && has_no_producers {
                continue;
            }
            let path = self.files.path(&file_name(end, kind));
            let write = || {
                let file = self
                    .files
                    .disk()
                    .open(&path, environment::OpenMode::Truncate)?;
                file.write_all_at(&[&content], 0)
            };
            match write().context(|| format!("writing {}", path.display())) {
                Err(LogError::DiskFull { .. } | LogError::TooManyOpenFiles { .. }) => {
                    return self.remove_snapshots_from(end);
                }
                other => other?,
            }
        }
        Ok(())
    }

    /// Removes the producer snapshots at or above `offset`.
    pub(crate) fn remove_snapshots_from(&self, offset: Offset) -> Result<(), LogError> {
        for base in self
            .snapshot_offsets()?
            .into_iter()
            .filter(|base| *base >= offset)
        {
            self.files.remove(&file_name(base, FileKind::Snapshot))?;
            self.files.remove(&file_name(base, FileKind::Window))?;
        }
        Ok(())
    }

    /// Calls `visit` for each batch that overlaps `from..end`, until it breaks. `visit` receives a
    /// function that reads the whole batch, and the header. Known corrupt ranges are skipped.
    pub(crate) fn for_each_header(
        &mut self,
        from: Offset,
        end: Offset,
        mut visit: impl FnMut(
            &dyn Fn() -> Result<Batch, LogError>,
            &BatchHeader,
        ) -> Result<ControlFlow<()>, LogError>,
    ) -> Result<(), LogError> {
        let Some(first) = self.segment_index_for(from.max(self.log_start)) else {
            return Ok(());
        };
        for index in first..self.segments.len() {
            if self
                .segments
                .get(index)
                .is_none_or(|segment| segment.base >= end)
            {
                break;
            }
            let mut position = if index == first {
                self.floor_position(index, from)?
            } else {
                0
            };
            let Some(segment) = self.segments.get(index) else {
                break;
            };
            let (base, size) = (segment.base, segment.size);
            if size == 0 {
                continue;
            }
            let file = self.files.open(base, FileKind::Log)?;
            let mut scan = HeaderScan::new(file.clone(), size);
            let mut expected = base;
            while position < size {
                if let Some(range) = self.next_corrupt_range(base, position)
                    && range.bytes.contains(&position)
                {
                    (position, expected) = (range.bytes.end, range.offsets.end);
                    continue;
                }
                let header = match scan.read_at(position, base, expected)? {
                    Ok(header) => header,
                    Err(invalid) => return Err(self.corruption_error(index, expected, &invalid)),
                };
                let bytes = header.size_in_bytes();
                if header.base_offset >= end {
                    return Ok(());
                }
                if header.last_offset() >= from {
                    let load_batch = || read_batch(&*file, position, bytes);
                    if visit(&load_batch, &header)?.is_break() {
                        return Ok(());
                    }
                }
                position += bytes as u64;
                expected = header.next_offset();
            }
        }
        Ok(())
    }

    /// Builds the error for invalid bytes that were found outside recovery.
    pub(crate) fn corruption_error(
        &self,
        index: usize,
        expected: Offset,
        invalid: &crate::scan::InvalidBytes,
    ) -> LogError {
        let end = self.segment_end(index).max(expected.next());
        let reason = format!(
            "{} at byte {} of {}",
            invalid.reason,
            invalid.position,
            self.segment_name(index)
        );
        LogError::Corrupt {
            offsets: expected..end,
            reason,
        }
    }
}

/// Returns the offsets of the producer snapshots among the given file names.
pub(crate) fn parse_snapshot_offsets<'a>(names: impl Iterator<Item = &'a String>) -> Vec<Offset> {
    let files = names.filter_map(|name| parse_file_name(name));
    let snapshots = files.filter(|(_, kind)| *kind == FileKind::Snapshot);
    snapshots.map(|(base, _)| base).collect()
}

pub(crate) fn read_batch(
    file: &dyn environment::File,
    position: u64,
    size: usize,
) -> Result<Batch, LogError> {
    let mut bytes = vec![0; size];
    file.read_exact_at(&mut bytes, position)
        .context(|| "reading a batch".into())?;
    Batch::parse_stored(&bytes.into()).map_err(|error| LogError::InvalidBatch(error.to_string()))
}

/// Parses the transaction marker in a control batch, if it has one.
pub(crate) fn parse_marker(batch: &Batch) -> Option<EndTransactionMarker> {
    let record = batch.records(CONTROL_BYTES_MAX).ok()?.next()?.ok()?;
    EndTransactionMarker::parse(&record.key?, &record.value?)
}

/// Adds a batch's leader epoch to the cache, and returns whether the epoch is new.
pub(crate) fn update_epochs(epochs: &mut LeaderEpochs, header: &BatchHeader) -> bool {
    let latest = epochs
        .latest()
        .map_or(LeaderEpoch::NONE, |latest| latest.epoch);
    header.leader_epoch > latest && epochs.assign(header.leader_epoch, header.base_offset)
}

/// Applies a batch or marker to the producer state. Returns the transaction that it aborts, if any.
pub(crate) fn update_producers(
    producers: &mut Producers,
    header: &BatchHeader,
    marker: Option<EndTransactionMarker>,
) -> Option<AbortedTransaction> {
    if header.is_control() {
        let marker = marker?;
        let end = TransactionEnd {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            coordinator_epoch: marker.coordinator_epoch,
            committed: marker.committed,
            timestamp: header.max_timestamp,
        };
        let completed = producers.replay_marker(&end, header.last_offset())?;
        return completed.aborted.then_some(AbortedTransaction {
            producer_id: completed.producer_id,
            first_offset: completed.first_offset,
            last_offset: completed.last_offset,
            last_stable_offset: completed.last_stable_offset,
        });
    }
    let append = ProducerAppend {
        producer_id: header.producer_id,
        producer_epoch: header.producer_epoch,
        base_sequence: header.base_sequence,
        last_sequence: header.last_sequence(),
        last_offset_delta: header.last_offset_delta,
        max_timestamp: header.max_timestamp,
        transactional: header.is_transactional(),
    };
    producers.replay(&append, header.base_offset);
    None
}
