//! The share coordinator's state machine: the share partitions of one partition of
//! `__share_group_state`.
//!
//! That topic is not compacted. Instead, the coordinator periodically writes a snapshot of every
//! share partition, and the records before those snapshots are then deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use coordinator_core::{Shard, Step, WriteFailure};
use types::{Instant, LeaderEpoch, LogBranches, Offset, ProducerId, Timestamp, TopicId};

use crate::lineage::divergence;
use crate::state::merge_batches;
use crate::{ShareKey, StateBatch, StateUpdate};

/// Maximum number of state batches per record batch, unless one snapshot has more. It keeps
/// batches well below `max.message.bytes`.
const STATE_BATCHES_PER_WRITE_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug)]
pub struct StoreSettings {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
}

/// The topics of the cluster.
pub trait ClusterTopics: Send + Sync {
    /// Returns zero if the topic does not exist.
    fn partition_count(&self, topic: TopicId) -> usize;

    fn branches(&self, _key: &ShareKey) -> LogBranches {
        LogBranches::default()
    }

    /// Returns whether a topic may be absent only because the metadata was restored.
    fn may_lack_topics(&self) -> bool {
        false
    }
}

/// The complete state of a share partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    pub snapshot_epoch: i32,
    /// Raised when the start offset is reset, which fences leaders that have the earlier state.
    pub state_epoch: i32,
    pub leader_epoch: LeaderEpoch,
    /// The epoch of the last leader that changed the state, whose log the offsets refer to. A
    /// reset counts as a change by the leader of that time. `NONE` if Kafka or an earlier release
    /// stored the change.
    pub writer_epoch: LeaderEpoch,
    /// The latest epochs in the log of the last leader that read the state, with their start
    /// offsets. Empty if that leader or its coordinator was Kafka or an earlier release.
    pub log_epochs: Vec<(LeaderEpoch, Offset)>,
    /// [`Offset::NONE`] until the leader has applied `share.auto.offset.reset`.
    pub start_offset: Offset,
    /// See [`StateUpdate::complete_count`].
    pub complete_count: i32,
    pub created_at: Timestamp,
    pub written_at: Timestamp,
    pub batches: Vec<StateBatch>,
}

impl Snapshot {
    fn apply(&mut self, leader_epoch: LeaderEpoch, update: &StateUpdate) {
        self.leader_epoch = self.leader_epoch.max(leader_epoch);
        // The count of a delayed update refers to an earlier start offset.
        if update.start_offset == Offset::NONE || update.start_offset >= self.start_offset {
            self.complete_count = update.complete_count;
        }
        self.start_offset = self.start_offset.max(update.start_offset);
        let batches = self.batches.iter().chain(&update.batches).copied();
        self.batches = merge_batches(batches, self.start_offset);
    }

    /// Returns the state without the offsets from `end` on, or `None` if it has none.
    fn truncated(&self, end: Offset, now: Timestamp) -> Option<Self> {
        if self.start_offset <= end && self.batches.iter().all(|it| it.last < end) {
            return None;
        }
        let mut state = self.successor(now);
        state.start_offset = state.start_offset.min(end);
        state.batches.retain(|it| it.first < end);
        state.complete_count = 0;
        for batch in &mut state.batches {
            batch.last = batch.last.min(Offset(end.0 - 1));
            if batch.state.is_final() {
                let count = i32::try_from(batch.last.next() - batch.first).unwrap_or(i32::MAX);
                state.complete_count = state.complete_count.saturating_add(count);
            }
        }
        Some(state)
    }

    /// Returns whether the snapshot was written by an initialization.
    fn is_initial(&self) -> bool {
        self.created_at == self.written_at && self.batches.is_empty()
    }

    fn successor(&self, now: Timestamp) -> Self {
        Self {
            snapshot_epoch: self.snapshot_epoch.wrapping_add(1),
            written_at: now,
            ..self.clone()
        }
    }
}

/// One record of `__share_group_state`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StateRecord {
    /// Replaces the state, or deletes it.
    Snapshot(ShareKey, Option<Snapshot>),
    Update {
        key: ShareKey,
        snapshot_epoch: i32,
        leader_epoch: LeaderEpoch,
        /// See [`Snapshot::writer_epoch`].
        writer_epoch: LeaderEpoch,
        update: StateUpdate,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateError {
    /// The partition number or an epoch is negative.
    NegativeValue,
    NotInitialized,
    UnknownPartition,
    FencedLeaderEpoch,
    FencedStateEpoch,
    Write(WriteFailure),
}

/// The result of an operation. Only reads return the state, if there is one.
pub type StateResult = Result<Option<Snapshot>, StateError>;

struct Entry {
    state: Snapshot,
    updates_since_snapshot: u32,
    /// The start offset with which the state was initialized, as far as the log still tells.
    initial_offset: Offset,
}

/// The progress of deleting the records that newer snapshots have replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pruning {
    Idle,
    /// The caller must call [`ShareStates::write_snapshots`].
    Due,
    /// The records below the offset are obsolete once this many batches are committed.
    Writing(Offset, u64),
    Ready(Offset),
}

/// The share partitions of one coordinator partition that this broker leads.
pub struct ShareStates {
    settings: StoreSettings,
    topics: Option<Arc<dyn ClusterTopics>>,
    entries: BTreeMap<ShareKey, Entry>,
    /// The topics that were deleted as of the last periodic check.
    deleted_topics: BTreeSet<TopicId>,
    written_batches: u64,
    committed_batches: u64,
    /// Number of records in the log, as far as they are known to remain there.
    record_count: usize,
    pruning: Pruning,
    next_prune: Instant,
}

impl ShareStates {
    /// Creates an empty shard, ready to replay the log.
    #[must_use]
    pub fn new(settings: StoreSettings) -> Self {
        Self {
            settings,
            topics: None,
            entries: BTreeMap::new(),
            deleted_topics: BTreeSet::new(),
            written_batches: 0,
            committed_batches: 0,
            record_count: 0,
            pruning: Pruning::Idle,
            next_prune: Instant::NEVER,
        }
    }

    pub fn set_topics(&mut self, topics: Arc<dyn ClusterTopics>) {
        self.topics = Some(topics);
    }

    fn check_partition(&self, key: &ShareKey) -> Result<(), StateError> {
        let index = usize::try_from(key.partition.0).map_err(|_| StateError::NegativeValue)?;
        let count = self.topics.as_ref().map(|it| it.partition_count(key.topic));
        match count.is_some_and(|count| index < count) {
            true => Ok(()),
            false => Err(StateError::UnknownPartition),
        }
    }

    /// Returns the entry that a leader may read or write.
    fn entry_for_leader(&self, key: &ShareKey, epoch: LeaderEpoch) -> Result<&Entry, StateError> {
        if key.partition.0 < 0 || epoch.0 < 0 {
            return Err(StateError::NegativeValue);
        }
        let entry = self.entries.get(key).ok_or(StateError::NotInitialized)?;
        if epoch < entry.state.leader_epoch {
            return Err(StateError::FencedLeaderEpoch);
        }
        self.check_partition(key).map(|()| entry)
    }

    /// Replaces the state with an empty one that starts at `start_offset` of the log whose leader
    /// has the epoch `writer_epoch`.
    pub fn initialize(
        &self,
        key: ShareKey,
        state_epoch: i32,
        start_offset: Offset,
        writer_epoch: LeaderEpoch,
        step: &mut Step<'_, Self>,
    ) -> StateResult {
        if state_epoch < 0 {
            return Err(StateError::NegativeValue);
        }
        let current = self.entries.get(&key).map(|entry| &entry.state);
        if current.is_some_and(|current| state_epoch < current.state_epoch) {
            return Err(StateError::FencedStateEpoch);
        }
        self.check_partition(&key)?;
        // A delayed duplicate must not erase the progress since the original request.
        let is_duplicate = |entry: &Entry| {
            entry.state.state_epoch == state_epoch
                && [Offset::NONE, entry.initial_offset].contains(&start_offset)
        };
        if self.entries.get(&key).is_some_and(is_duplicate) {
            return Ok(None);
        }
        let snapshot = Snapshot {
            snapshot_epoch: current.map_or(0, |it| it.snapshot_epoch.wrapping_add(1)),
            state_epoch,
            leader_epoch: current.map_or(LeaderEpoch(0), |it| it.leader_epoch),
            writer_epoch,
            log_epochs: Vec::new(),
            start_offset,
            complete_count: if start_offset == Offset::NONE { -1 } else { 0 },
            created_at: step.now.wall,
            written_at: step.now.wall,
            batches: Vec::new(),
        };
        step.append(vec![StateRecord::Snapshot(key, Some(snapshot))]);
        Ok(None)
    }

    /// Returns the state for a leader, and fences the earlier leaders.
    ///
    /// `log_epochs` are the latest epochs in the leader's log with their start offsets, oldest
    /// first. The part of the state that describes records which this log has lost is discarded.
    pub fn read(
        &self,
        key: ShareKey,
        leader_epoch: LeaderEpoch,
        log_epochs: &[(LeaderEpoch, Offset)],
        step: &mut Step<'_, Self>,
    ) -> StateResult {
        let entry = self.entry_for_leader(&key, leader_epoch)?;
        let writer_epoch = entry.state.writer_epoch;
        let branches = self
            .topics
            .as_ref()
            .map(|it| it.branches(&key))
            .unwrap_or_default();
        let truncated = divergence(&entry.state.log_epochs, writer_epoch, log_epochs, &branches)
            .filter(|_| writer_epoch != LeaderEpoch::NONE)
            .and_then(|end| entry.state.truncated(end.max(Offset::ZERO), step.now.wall));
        if truncated.is_some() || entry.state.log_epochs != log_epochs {
            let mut state = truncated.unwrap_or_else(|| entry.state.successor(step.now.wall));
            (state.leader_epoch, state.log_epochs) = (leader_epoch, log_epochs.to_vec());
            step.append(vec![StateRecord::Snapshot(key, Some(state.clone()))]);
            return Ok(Some(state));
        }
        if leader_epoch > entry.state.leader_epoch {
            let update = StateUpdate {
                start_offset: entry.state.start_offset,
                complete_count: entry.state.complete_count,
                batches: Vec::new(),
            };
            self.append_update(key, entry, leader_epoch, writer_epoch, update, step);
        }
        Ok(Some(entry.state.clone()))
    }

    pub fn write(
        &self,
        key: ShareKey,
        (state_epoch, leader_epoch): (i32, LeaderEpoch),
        update: StateUpdate,
        step: &mut Step<'_, Self>,
    ) -> StateResult {
        if state_epoch < 0 {
            return Err(StateError::NegativeValue);
        }
        let entry = self.entry_for_leader(&key, leader_epoch)?;
        if state_epoch < entry.state.state_epoch {
            return Err(StateError::FencedStateEpoch);
        }
        let update = StateUpdate {
            batches: merge_batches(update.batches, update.start_offset),
            ..update
        };
        let writer_epoch = entry.state.writer_epoch.max(leader_epoch);
        self.append_update(
            key,
            entry,
            entry.state.leader_epoch,
            writer_epoch,
            update,
            step,
        );
        Ok(None)
    }

    fn append_update(
        &self,
        key: ShareKey,
        entry: &Entry,
        leader_epoch: LeaderEpoch,
        writer_epoch: LeaderEpoch,
        mut update: StateUpdate,
        step: &mut Step<'_, Self>,
    ) {
        let record = if entry.updates_since_snapshot >= self.settings.updates_per_snapshot {
            let mut snapshot = entry.state.successor(step.now.wall);
            snapshot.created_at = step.now.wall;
            snapshot.apply(leader_epoch, &update);
            snapshot.writer_epoch = writer_epoch;
            StateRecord::Snapshot(key, Some(snapshot))
        } else {
            // Kafka would replay the start offset of a delayed update as it is.
            if update.start_offset < entry.state.start_offset {
                update.start_offset = entry.state.start_offset;
                update.complete_count = entry.state.complete_count;
            }
            StateRecord::Update {
                key,
                snapshot_epoch: entry.state.snapshot_epoch,
                leader_epoch,
                writer_epoch,
                update,
            }
        };
        step.append(vec![record]);
    }

    /// Returns the state without its batches.
    pub fn summary(&self, key: &ShareKey) -> StateResult {
        self.check_partition(key)?;
        Ok(self.entries.get(key).map(|entry| Snapshot {
            batches: Vec::new(),
            log_epochs: Vec::new(),
            ..entry.state
        }))
    }

    pub fn delete(&self, key: ShareKey, step: &mut Step<'_, Self>) -> StateResult {
        self.check_partition(&key)?;
        if self.entries.contains_key(&key) {
            step.append(vec![StateRecord::Snapshot(key, None)]);
        }
        Ok(None)
    }

    /// Returns whether the topic of a stored share partition was deleted. The topic existed when
    /// the state was written, and this broker's metadata is at least as new as that of the writer.
    fn is_orphaned(&self, key: &ShareKey) -> bool {
        let topics = self.topics.as_ref().filter(|it| !it.may_lack_topics());
        topics.is_some_and(|topics| topics.partition_count(key.topic) == 0)
    }

    /// Deletes the state of topics that were deleted before the last check. Until then, a restore
    /// can undo their deletion.
    fn delete_orphans(&mut self, step: &mut Step<'_, Self>) {
        let orphans = self.entries.keys().filter(|key| self.is_orphaned(key));
        let expired = orphans
            .clone()
            .filter(|key| self.deleted_topics.contains(&key.topic));
        let tombstones = expired.map(|key| StateRecord::Snapshot(key.clone(), None));
        step.append_in_order(split_into_batches(tombstones));
        self.deleted_topics = orphans.map(|key| key.topic).collect();
    }

    /// Returns whether [`Self::take_prune_request`] or [`Self::take_obsolete_end`] has a result.
    #[must_use]
    pub fn has_work(&self) -> bool {
        matches!(self.pruning, Pruning::Due | Pruning::Ready(_))
    }

    /// Returns whether the caller should call [`Self::write_snapshots`].
    pub fn take_prune_request(&mut self) -> bool {
        let is_due = self.pruning == Pruning::Due;
        if is_due {
            self.pruning = Pruning::Idle;
        }
        is_due
    }

    /// Writes all state again, which makes the records below `log_end` obsolete. `log_end` must not
    /// exceed the current log end offset.
    pub fn write_snapshots(&mut self, log_end: Offset, step: &mut Step<'_, Self>) {
        let records = self.entries.iter().map(|(key, entry)| {
            StateRecord::Snapshot(key.clone(), Some(entry.state.successor(step.now.wall)))
        });
        let batches = split_into_batches(records);
        self.pruning = Pruning::Writing(log_end, self.written_batches + batches.len() as u64);
        self.record_count = 0;
        step.append_in_order(batches);
        self.advance_pruning();
    }

    fn advance_pruning(&mut self) {
        if let Pruning::Writing(offset, batch_count) = self.pruning
            && self.committed_batches >= batch_count
        {
            self.pruning = Pruning::Ready(offset);
        }
    }

    /// Returns the offset below which the caller should delete the log's records.
    pub fn take_obsolete_end(&mut self) -> Option<Offset> {
        let Pruning::Ready(offset) = self.pruning else {
            return None;
        };
        self.pruning = Pruning::Idle;
        Some(offset)
    }
}

fn split_into_batches(records: impl Iterator<Item = StateRecord>) -> Vec<Vec<StateRecord>> {
    let mut batches: Vec<Vec<StateRecord>> = Vec::new();
    let mut size = 0;
    for record in records {
        // Measure the rest of a record in state batches too, which take about 20 bytes each.
        let record_size = match &record {
            StateRecord::Snapshot(key, state) => {
                5 + key.group.len() / 20 + state.as_ref().map_or(0, |it| it.batches.len())
            }
            StateRecord::Update { update, .. } => update.batches.len(),
        };
        size += record_size;
        match batches.last_mut() {
            Some(batch) if size <= STATE_BATCHES_PER_WRITE_MAX => batch.push(record),
            _ => {
                batches.push(vec![record]);
                size = record_size;
            }
        }
    }
    batches
}

impl Shard for ShareStates {
    type Record = StateRecord;
    type Response = StateResult;

    fn replay(&mut self, record: &StateRecord, _: Option<ProducerId>) {
        self.record_count += 1;
        match record {
            StateRecord::Snapshot(key, Some(state)) => {
                let earlier = self.entries.get(key).filter(|_| !state.is_initial());
                let entry = Entry {
                    initial_offset: earlier.map_or(state.start_offset, |it| it.initial_offset),
                    state: state.clone(),
                    updates_since_snapshot: 0,
                };
                self.entries.insert(key.clone(), entry);
            }
            StateRecord::Snapshot(key, None) => {
                self.entries.remove(key);
            }
            // If the update's snapshot was deleted, a newer snapshot or a tombstone follows.
            StateRecord::Update {
                key,
                leader_epoch,
                writer_epoch,
                update,
                ..
            } => {
                if let Some(entry) = self.entries.get_mut(key) {
                    entry.state.apply(*leader_epoch, update);
                    entry.state.writer_epoch = *writer_epoch;
                    entry.updates_since_snapshot += 1;
                }
            }
        }
    }

    fn on_loaded(&mut self, step: &mut Step<'_, Self>) {
        self.next_prune = step.now.instant + self.settings.prune_interval;
    }

    fn next_deadline(&self) -> Instant {
        self.next_prune
    }

    fn tick(&mut self, step: &mut Step<'_, Self>) {
        if self.next_prune > step.now.instant {
            return;
        }
        self.next_prune = step.now.instant + self.settings.prune_interval;
        // Rewriting the state pays off once at least half of the log is obsolete.
        let is_worthwhile = self.record_count > 0 && self.record_count >= 2 * self.entries.len();
        if self.pruning == Pruning::Idle && is_worthwhile {
            self.pruning = Pruning::Due;
        }
        self.delete_orphans(step);
    }

    fn on_written(&mut self, records: &[StateRecord]) {
        self.written_batches += 1;
        for record in records {
            self.replay(record, None);
        }
    }

    fn on_committed(&mut self, _: &[StateRecord], _: &mut Step<'_, Self>) {
        self.committed_batches += 1;
        self.advance_pruning();
    }

    fn on_write_failed(&mut self, _: &[StateRecord], _: WriteFailure, _: &mut Step<'_, Self>) {
        if matches!(self.pruning, Pruning::Writing(..)) {
            self.pruning = Pruning::Idle;
            self.record_count += 2 * self.entries.len();
        }
    }

    fn error_response(_: &StateResult, failure: WriteFailure) -> StateResult {
        Err(StateError::Write(failure))
    }
}
