//! The producer state of one partition: duplicate detection, sequence checks and open transactions.
//!
//! Invariant: `ongoing` contains exactly the producers that have an open transaction, keyed by its
//! first offset.

use std::collections::BTreeMap;

use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::activity::Activity;
use crate::epoch_markers::EpochMarkers;
use crate::producer_entry::{ProducerEntry, ProducerView};
use crate::sequence::{AppendOrigin, EpochPolicy, ProducerAppend, SequenceError, SequenceOutcome};

/// The content of a transaction marker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TransactionEnd {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    pub coordinator_epoch: i32,
    pub committed: bool,
    pub timestamp: Timestamp,
}

/// A completed transaction that has records in this log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CompletedTransaction {
    pub producer_id: ProducerId,
    /// Offset of the transaction's first record.
    pub first_offset: Offset,
    /// Offset of the marker.
    pub last_offset: Offset,
    /// Whether the transaction was aborted and must be added to the transaction index.
    pub aborted: bool,
    /// Last stable offset once the marker is replicated. It is stored in the transaction index.
    pub last_stable_offset: Offset,
}

/// The state of all producers of one partition, like Kafka's `ProducerStateManager`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Producers {
    pub(crate) entries: BTreeMap<ProducerId, ProducerEntry>,
    /// Open transactions, keyed by first offset.
    ongoing: BTreeMap<Offset, ProducerId>,
    /// Completed transactions whose marker is not below the high watermark yet. Maps the first
    /// offset to the marker's offset.
    unreplicated: BTreeMap<Offset, Offset>,
    /// The first offsets of the open transactions whose records are all deleted. They block no
    /// consumer, but snapshots and aborts include them, because a crash can undo the deletion.
    pub(crate) deleted: BTreeMap<ProducerId, Offset>,
}

impl Producers {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns all producers in order of producer ID.
    pub fn iter(&self) -> impl Iterator<Item = ProducerView> + '_ {
        self.entries.iter().map(|(id, entry)| entry.view(*id))
    }

    #[must_use]
    pub fn get(&self, producer_id: ProducerId) -> Option<ProducerView> {
        self.entries
            .get(&producer_id)
            .map(|entry| entry.view(producer_id))
    }

    #[must_use]
    pub fn markers(&self, producer_id: ProducerId) -> Option<&EpochMarkers> {
        self.entries.get(&producer_id).map(|it| &it.markers)
    }

    /// Validates a batch's epoch and sequence numbers and detects duplicates, without changing any
    /// state. An unknown producer may start with any sequence number, because its records may have
    /// been deleted.
    pub fn check(
        &self,
        append: &ProducerAppend,
        origin: AppendOrigin,
    ) -> Result<SequenceOutcome, SequenceError> {
        match self.entries.get(&append.producer_id) {
            None => Ok(SequenceOutcome::New),
            Some(entry) => entry.check_append(append, origin),
        }
    }

    /// Applies a batch that was appended at `base_offset`. The leader calls [`Producers::check`]
    /// first; replication and recovery do not.
    ///
    /// # Panics
    /// If the batch has no producer ID.
    pub fn replay(&mut self, append: &ProducerAppend, base_offset: Offset) {
        assert!(append.producer_id.0 >= 0, "a batch without a producer");
        let entry = self
            .entries
            .entry(append.producer_id)
            .or_insert_with(|| ProducerEntry::new(append.producer_epoch));
        entry.add_batch(append, base_offset);
        if append.transactional && entry.transaction_first_offset.is_none() {
            entry.transaction_first_offset = Some(base_offset);
            // A snapshot from another copy of the log may attribute this offset to another
            // producer.
            let displaced = self.ongoing.insert(base_offset, append.producer_id);
            if let Some(entry) = displaced.and_then(|id| self.entries.get_mut(&id)) {
                entry.transaction_first_offset = None;
            }
        }
    }

    /// Records that the producer's last batch was copied some time after it was written. The
    /// producer then also expires by the timestamp of that batch.
    pub fn mark_loaded(&mut self, producer_id: ProducerId) {
        if let Some(entry) = self.entries.get_mut(&producer_id) {
            entry.activity = Activity::LOADED;
        }
    }

    /// Applies [`Self::mark_loaded`] to all producers, after a replay of the log.
    pub fn mark_all_loaded(&mut self) {
        for entry in self.entries.values_mut() {
            entry.activity = Activity::LOADED;
        }
    }

    /// Returns whether the first records of an open transaction are deleted.
    #[must_use]
    pub fn has_deleted_transaction(&self) -> bool {
        !self.deleted.is_empty()
    }

    /// Returns whether the producer has an open transaction in `epoch`.
    #[must_use]
    pub fn has_open_transaction(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.entries
            .get(&producer_id)
            .is_some_and(|entry| entry.transaction_first_offset.is_some() && entry.epoch == epoch)
    }

    /// Returns whether the log has no batch from the producer's current epoch.
    #[must_use]
    pub fn has_no_batch_in_current_epoch(&self, producer_id: ProducerId) -> bool {
        let entry = self.entries.get(&producer_id);
        entry.is_none_or(|entry| entry.batches.is_empty())
    }

    /// Validates a transaction marker without changing any state. Fails if its producer epoch or
    /// coordinator epoch is stale.
    ///
    /// With transaction version 2, each marker bumps the producer epoch. A marker that carries the
    /// current epoch is therefore a retry, and must not end an open transaction.
    pub fn check_marker(
        &self,
        end: &TransactionEnd,
        policy: EpochPolicy,
    ) -> Result<(), SequenceError> {
        let Some(entry) = self.entries.get(&end.producer_id) else {
            return Ok(());
        };
        entry.check_epoch(end.producer_id, end.producer_epoch)?;
        let is_open = entry.transaction_first_offset.is_some();
        if policy == EpochPolicy::Bump && is_open && end.producer_epoch == entry.epoch {
            return Err(SequenceError::InvalidProducerEpoch {
                producer_id: end.producer_id,
                epoch: end.producer_epoch,
                current: entry.epoch,
            });
        }
        if end.coordinator_epoch < entry.coordinator_epoch {
            return Err(SequenceError::CoordinatorFenced {
                producer_id: end.producer_id,
                coordinator_epoch: end.coordinator_epoch,
                current: entry.coordinator_epoch,
            });
        }
        Ok(())
    }

    /// Applies a marker that was appended at `offset`. Returns `None` if the transaction has no
    /// records in this log.
    ///
    /// # Panics
    /// If the marker has no producer ID.
    pub fn replay_marker(
        &mut self,
        end: &TransactionEnd,
        offset: Offset,
    ) -> Option<CompletedTransaction> {
        assert!(end.producer_id.0 >= 0, "a marker without a producer");
        let entry = self
            .entries
            .entry(end.producer_id)
            .or_insert_with(|| ProducerEntry::new(end.producer_epoch));
        let bump = i32::from(end.producer_epoch.0) - i32::from(entry.epoch.0);
        match entry.transaction_first_offset.map(|_| bump) {
            Some(0) => entry.markers.last_marker_at = end.timestamp,
            Some(1) if end.committed => entry.markers.committed.insert(entry.epoch),
            _ => {}
        }
        entry.set_epoch(end.producer_epoch);
        entry.coordinator_epoch = end.coordinator_epoch;
        entry.last_timestamp = end.timestamp;
        entry.activity = Activity::WRITTEN;
        let remaining = entry.transaction_first_offset.take();
        if let Some(first_offset) = remaining {
            let removed = self.ongoing.remove(&first_offset);
            assert_eq!(
                removed,
                Some(end.producer_id),
                "the open transaction is not registered for this producer"
            );
            self.unreplicated.insert(first_offset, offset);
        }
        let first_offset = self.deleted.remove(&end.producer_id).or(remaining)?;
        let next = self
            .ongoing
            .keys()
            .take(1)
            .chain(self.deleted.values())
            .min()
            .copied();
        Some(CompletedTransaction {
            producer_id: end.producer_id,
            first_offset,
            last_offset: offset,
            aborted: !end.committed,
            last_stable_offset: next.unwrap_or_else(|| offset.next()),
        })
    }

    /// Returns the first offset of the oldest transaction that is open or whose marker is not
    /// replicated yet.
    #[must_use]
    pub fn first_unstable_offset(&self) -> Option<Offset> {
        let open = self.ongoing.first_key_value().map(|(first, _)| *first);
        let ended = self.unreplicated.first_key_value().map(|(first, _)| *first);
        match (open, ended) {
            (Some(open), Some(ended)) => Some(open.min(ended)),
            (open, ended) => open.or(ended),
        }
    }

    /// Returns the offset up to which `read_committed` consumers may read.
    #[must_use]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        self.first_unstable_offset()
            .map_or(high_watermark, |first| first.min(high_watermark))
    }

    /// Marks the transactions whose marker is below `high_watermark` as stable.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        if !self.unreplicated.is_empty() {
            self.unreplicated
                .retain(|_, marker| *marker >= high_watermark);
        }
    }

    /// Adopts the later epochs and sequences in a `snapshot` of the same offset, which may have
    /// seen batches that the log no longer has. The open transactions do not change.
    pub fn adopt_later_sequences(&mut self, snapshot: &Self) {
        let progress = |it: &ProducerEntry| (it.epoch, it.batches.back().map(|it| it.last_offset));
        for (id, stored) in &snapshot.entries {
            let own = self.entries.get(id);
            let transaction_first_offset = own.and_then(|it| it.transaction_first_offset);
            let is_later = own.is_none_or(|own| {
                progress(stored) > progress(own)
                    && (transaction_first_offset.is_none() || stored.epoch == own.epoch)
            });
            if is_later {
                let adopted = ProducerEntry {
                    transaction_first_offset,
                    ..stored.clone()
                };
                self.entries.insert(*id, adopted);
            }
        }
    }

    /// Applies a new log start offset. An open transaction whose records are all below that offset
    /// is closed, because no consumer can read them and its marker may never arrive.
    pub fn on_log_start(&mut self, log_start_offset: Offset) {
        self.on_high_watermark(log_start_offset);
        let entries = &mut self.entries;
        self.ongoing.retain(|first_offset, producer_id| {
            let Some(entry) = entries.get_mut(producer_id) else {
                return false;
            };
            // While a transaction is open, every batch of its producer belongs to it.
            let newest = entry.batches.back();
            let is_deleted = newest.is_some_and(|newest| newest.last_offset < log_start_offset);
            if is_deleted {
                self.deleted.entry(*producer_id).or_insert(*first_offset);
                entry.transaction_first_offset = None;
            }
            !is_deleted
        });
    }

    /// Removes producers that have no open transaction and have been idle for `expiration_ms`, and
    /// returns their number. The idle time counts from the first call after a producer's last
    /// write.
    pub fn expire(&mut self, now: Timestamp, expiration_ms: i64) -> usize {
        let before = self.entries.len();
        self.entries.retain(|_, entry| {
            let last_record = entry.last_timestamp;
            let is_expired = entry
                .activity
                .check_expired(now, last_record, expiration_ms);
            !is_expired || entry.transaction_first_offset.is_some()
        });
        self.deleted.retain(|id, _| self.entries.contains_key(id));
        before - self.entries.len()
    }

    /// Returns the first offset of the oldest open transaction and the last timestamp of its
    /// producer.
    #[must_use]
    pub fn oldest_transaction(&self) -> Option<(Offset, Timestamp)> {
        let (first, producer_id) = self.ongoing.first_key_value()?;
        let last = self
            .entries
            .get(producer_id)
            .map_or(Timestamp::NONE, |entry| entry.last_timestamp);
        Some((*first, last))
    }

    /// Returns whether a snapshot entry has a negative or duplicate producer ID, or a duplicate
    /// transaction start offset.
    pub(crate) fn conflicts_with(&self, producer_id: ProducerId, first: Option<Offset>) -> bool {
        producer_id.0 < 0
            || self.entries.contains_key(&producer_id)
            || first.is_some_and(|first| self.ongoing.contains_key(&first))
    }

    pub(crate) fn insert(&mut self, producer_id: ProducerId, entry: ProducerEntry) {
        if let Some(first) = entry.transaction_first_offset {
            self.ongoing.insert(first, producer_id);
        }
        self.entries.insert(producer_id, entry);
    }
}
