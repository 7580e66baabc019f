//! A hosted partition and the state under its lock.
//!
//! Changes go through [`HostedPartition::change`]. It runs a closure under the lock, then marks the
//! fetch sessions that watch the partition, completes waiting requests and starts a flush if one is
//! due. Nothing outside this crate is called under the lock, so the follow-up work is returned as
//! [`Effects`].
//!
//! A thread holds at most one partition lock, and acquires only leaf locks while it does.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use log_state::Verifications;
use partition_log::{FlushScope, LogError, PartitionLog};
use replica_core::{
    AckCondition, AckOutcome, Assignment, BrokerView, LeaderRecovery, Replica, ReplicaEffects, Role,
};
use types::{BrokerId, LeaderEpoch, Now, Offset, PartitionEpoch, TopicId, TopicPartition};

use super::due_checks::{Check, DueChecks};
use super::in_doubt::InDoubt;
use super::log_copy::LogCopy;
use super::{Completeness, PartitionSettings};
use crate::monitoring::counters::TopicCounters;
use crate::monitoring::problems::ReplicaProblem;
use crate::reports::withdrawals::DiskFlags;
use crate::runtime::context::Effects;
use crate::runtime::metadata_age::MetadataAge;
use crate::runtime::sync::MutexGuard;
use crate::runtime::watched_lock::WatchedLock;
use crate::waiting::{AckWait, FetchSession, SessionKey, Waiter};

/// A partition that has a replica on this broker.
#[derive(Debug)]
pub struct HostedPartition {
    pub(crate) topic_id: TopicId,
    pub name: TopicPartition,
    /// Changes only under the partition lock.
    pub(super) directory: AtomicUsize,
    /// Distinguishes this instance from earlier ones for the same partition. Never 0.
    pub serial: u64,
    pub(crate) disk_flags: DiskFlags,
    pub(super) due_checks: DueChecks,
    /// The size of the log at the latest checkpoint.
    last_known_bytes: AtomicU64,
    /// Whether the topic is tiered, or was. Never cleared.
    was_tiered: AtomicBool,
    counters: OnceLock<Arc<TopicCounters>>,
    state: WatchedLock<PartitionState>,
}

/// The state protected by the partition lock.
#[derive(Debug)]
pub struct PartitionState {
    pub replica: Replica,
    pub log: PartitionLog,
    pub settings: PartitionSettings,
    /// Transactions that are being verified with their coordinators.
    pub(super) verifications: Verifications,
    pub(super) in_doubt: InDoubt,
    /// Whether the next term as leader begins with a log that has lost records. The controllers of
    /// Kafka and earlier releases record no rewind, so lost files count too.
    pub(crate) is_rewound: bool,
    /// Whether the partition is no longer hosted. A thread that looked the partition up earlier
    /// must check this flag before it waits, because nothing would wake it.
    pub(crate) is_retired: bool,
    /// Whether the log is known to differ from the leader's.
    pub(crate) completeness: Completeness,
    /// Whether the log stands in for one in a missing directory, and has not been compared with a
    /// leader's yet.
    pub(super) lacks_directory: bool,
    /// Whether a reassignment may delete other replicas as soon as this one joins the ISR.
    pub(super) may_complete_reassignment: bool,
    /// The leader that `completeness` refers to.
    pub(super) checked_leader: Option<BrokerId>,
    /// The latest leader epoch that this replica has seen begin with an unclean election.
    pub(super) unclean_epoch: LeaderEpoch,
    pub(crate) copy: LogCopy,
    /// Whether this replica may be elected even though it has lost files, because the partition has
    /// no leader.
    pub(crate) is_last_resort_leader: bool,
    /// The log's latest leader epoch, while this replica is the leader but needs a higher epoch.
    pub(crate) epoch_ahead: Option<LeaderEpoch>,
    /// The log's latest leader epoch, if it was found to be above the partition's. A rollback would
    /// have raised that first, so the epoch is corrupt or from another partition.
    pub(crate) unissued_epoch: Option<LeaderEpoch>,
    pub(super) metadata_age: Arc<MetadataAge>,
    /// The leader's log start offset, if it differs from that of this compact-only log.
    pub(crate) differing_log_start: Option<Offset>,
    /// The leader epoch in which this replica last completed the restore of a deleted topic.
    pub(crate) restored_epoch: LeaderEpoch,
    /// Whether this leader must compare its log with the uploaded records before it serves.
    pub(crate) needs_remote_recovery: bool,
    /// The error of the last append as leader, if it failed because the log is inconsistent.
    pub(crate) append_error: Option<String>,
    /// Why this follower cannot truncate its log, while it waits for space.
    pub(crate) divergence: Option<Box<ReplicaProblem>>,
    /// Total bytes that this replica has appended as the leader.
    pub(crate) appended_bytes: u64,
    ack_waits: Vec<AckWait>,
    pub(super) watchers: Vec<(Weak<FetchSession>, SessionKey)>,
    /// The share groups to notify once, at the next change that consumers can see.
    pub(super) share_watchers: Vec<Arc<str>>,
}

impl HostedPartition {
    pub(crate) fn new(
        (topic_id, name): (TopicId, TopicPartition),
        directory: usize,
        serial: u64,
        replica: Replica,
        log: PartitionLog,
        settings: PartitionSettings,
        metadata_age: Arc<MetadataAge>,
    ) -> Arc<Self> {
        let last_known_bytes = AtomicU64::new(log.size_bytes());
        let was_tiered = AtomicBool::new(log.is_tiered() || settings.log.discards_remote);
        let state = PartitionState {
            copy: LogCopy::resume(&log),
            replica,
            log,
            settings,
            verifications: Verifications::default(),
            in_doubt: InDoubt::default(),
            is_rewound: false,
            is_retired: false,
            lacks_directory: false,
            may_complete_reassignment: false,
            checked_leader: None,
            unclean_epoch: LeaderEpoch::NONE,
            is_last_resort_leader: false,
            epoch_ahead: None,
            unissued_epoch: None,
            metadata_age,
            differing_log_start: None,
            restored_epoch: LeaderEpoch::NONE,
            completeness: Completeness::Unchecked,
            needs_remote_recovery: false,
            append_error: None,
            divergence: None,
            appended_bytes: 0,
            ack_waits: Vec::new(),
            watchers: Vec::new(),
            share_watchers: Vec::new(),
        };
        Arc::new(Self {
            topic_id,
            name,
            directory: AtomicUsize::new(directory),
            serial,
            disk_flags: DiskFlags::default(),
            due_checks: DueChecks::default(),
            last_known_bytes,
            was_tiered,
            counters: OnceLock::new(),
            state: WatchedLock::new(state),
        })
    }

    pub fn counters(&self) -> &Arc<TopicCounters> {
        self.counters.get_or_init(Arc::default)
    }

    /// Shares the counters of another partition of the same topic. Must be called before
    /// [`Self::counters`].
    pub(super) fn share_counters(&self, counters: &Arc<TopicCounters>) {
        self.counters.get_or_init(|| Arc::clone(counters));
    }

    /// Returns the index of the replica's log directory.
    pub fn directory(&self) -> usize {
        self.directory.load(Ordering::SeqCst)
    }

    /// Returns a recent size of the log in bytes, without taking the partition lock.
    pub fn last_known_size(&self) -> u64 {
        self.last_known_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn record_size(&self, bytes: u64) {
        self.last_known_bytes.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn may_have_remote_segments(&self) -> bool {
        self.was_tiered.load(Ordering::Relaxed)
    }

    pub(crate) fn note_tiered(&self) {
        self.was_tiered.store(true, Ordering::Relaxed);
    }

    pub fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    pub fn lock(&self) -> MutexGuard<'_, PartitionState> {
        self.mark_checks_due(self.state.lock())
    }

    /// Acquires the partition lock, or returns `None` if its holder is stalled, usually on a slow
    /// disk. Use this for work that covers many partitions and can be retried later.
    pub fn lock_unless_stalled(&self) -> Option<MutexGuard<'_, PartitionState>> {
        Some(self.mark_checks_due(self.state.lock_unless_stalled()?))
    }

    /// Like [`Self::lock_unless_stalled`], but waits longer. Use this for reports to operators,
    /// which should omit a partition only if its disk hangs.
    pub fn lock_unless_hung(&self) -> Option<MutexGuard<'_, PartitionState>> {
        Some(self.mark_checks_due(self.state.lock_unless_hung()?))
    }

    fn mark_checks_due<'a>(
        &self,
        state: MutexGuard<'a, PartitionState>,
    ) -> MutexGuard<'a, PartitionState> {
        self.due_checks.set_all();
        state
    }

    /// Returns whether a follower is behind or outside the ISR. Returns false if a slow disk
    /// operation holds the partition lock.
    pub(super) fn has_lagging_followers(&self) -> bool {
        self.state.lock_unless_stalled().is_some_and(|state| {
            let is_lagging = state.replica.has_lagging_followers();
            if !is_lagging {
                self.due_checks.clear(Check::Isr);
            }
            is_lagging
        })
    }

    /// See [`WatchedLock::check_holder`].
    pub(crate) fn check_lock_holder(&self) -> u32 {
        self.state.check_holder()
    }

    /// Returns whether this broker has stopped hosting the partition, for example because its topic
    /// was deleted.
    pub(crate) fn is_retired(&self) -> bool {
        self.lock().is_retired
    }

    /// Runs `change` under the partition lock, and adds the follow-up work to `effects`.
    pub fn change<T>(
        self: &Arc<Self>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, ReplicaEffects),
    ) -> T {
        self.change_locked(self.lock(), now, effects, change)
    }

    /// Like [`Self::change`], but does nothing if the lock's holder is stalled.
    pub(crate) fn change_unless_stalled<T>(
        self: &Arc<Self>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, ReplicaEffects),
    ) -> Option<T> {
        Some(self.change_locked(self.lock_unless_stalled()?, now, effects, change))
    }

    fn change_locked<T>(
        self: &Arc<Self>,
        mut hosted: MutexGuard<'_, PartitionState>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, ReplicaEffects),
    ) -> T {
        let (before, existed) = (hosted.visible_state(), hosted.log.exists());
        let (result, replica_effects) = change(&mut hosted);
        hosted.assert_invariants();
        effects.has_new_log |= !existed && hosted.log.exists();
        hosted.collect_effects(now, self, before, replica_effects, effects);
        let deletions = hosted.log.take_deletions();
        drop(hosted);
        for deleted in deletions {
            tracing::info!(
                name: "segments are deleted", partition = %self.name, segments = deleted.segments,
                bytes = deleted.bytes,
                from = %deleted.offsets.start, below = %deleted.offsets.end,
                "deleted the oldest segments: {}", deleted.cause
            );
        }
        result
    }

    /// Applies committed metadata. A new leader writes its epoch to the log before serving any
    /// request in that epoch. Returns whether the recovery of uploaded records must start.
    pub(crate) fn apply_assignment(
        self: &Arc<Self>,
        now: Now,
        assignment: &Assignment,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<bool, LogError> {
        self.change(now, effects, |hosted| {
            let before = hosted.replica.leader_epoch();
            let was_leader = matches!(hosted.replica.role(), Role::Leader(_));
            let mut replica_effects =
                hosted
                    .replica
                    .apply_assignment(now.instant, assignment, brokers);
            let epoch = hosted.replica.leader_epoch();
            let is_leader = matches!(hosted.replica.role(), Role::Leader(_));
            // The end of a reassignment, for example, starts a new epoch with the same leader.
            let keeps_leading = was_leader && is_leader && epoch.0 - 1 == before.0;
            if epoch > before && !keeps_leading {
                // Discard pending verifications: another leader may have ended their transactions.
                hosted.verifications.clear();
                hosted.end_divergence();
            }
            if epoch > before && assignment.recovery == LeaderRecovery::Recovering {
                (hosted.unclean_epoch, hosted.checked_leader) = (epoch, None);
            }
            hosted.needs_remote_recovery &= is_leader;
            let assigned = if is_leader && (epoch > before || !was_leader) {
                hosted.needs_remote_recovery |= hosted.may_lack_uploaded_records(assignment);
                let assigned = hosted.log.assign_epoch(epoch);
                assigned.map(|()| hosted.needs_remote_recovery)
            } else {
                Ok(false)
            };
            if is_leader && replica_effects.proposal.is_none() {
                replica_effects.proposal = hosted.decide_recovered().proposal;
            }
            (assigned, replica_effects)
        })
    }

    pub(crate) fn apply_settings(
        self: &Arc<Self>,
        now: Now,
        settings: PartitionSettings,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) {
        if settings.log.tiered || settings.log.discards_remote {
            self.note_tiered();
        }
        let applied = self.change(now, effects, |hosted| {
            let mut applied = hosted.log.set_config(settings.log.clone());
            if settings.log.discards_remote {
                // Disabling tiered storage deletes the records that are only remote.
                let start = hosted.log.local_start_offset();
                applied = applied.and(hosted.log.advance_log_start(start, now));
                hosted
                    .replica
                    .advance_log_start(hosted.log.log_start_offset());
            }
            applied = applied.and(hosted.reconsider_log_start(now));
            let replica_effects =
                hosted
                    .replica
                    .apply_settings(now.instant, settings.replica, brokers);
            hosted.settings = settings;
            (applied, replica_effects)
        });
        if let Err(error) = applied {
            effects.note_disk_failure(self, &error);
        }
    }

    /// Starts a flush if one is due and none is in flight.
    pub(crate) fn flush_if_due(self: &Arc<Self>, now: Now, effects: &mut Effects) {
        if let Some(mut hosted) = self.state.lock_unless_stalled() {
            hosted.begin_flush_if_due(now, self, effects);
            if !hosted.log.has_pending_flush() {
                self.due_checks.clear(Check::Flush);
            }
        }
    }

    /// Completes the flush in flight. Records appended in the meantime are part of the next flush.
    pub(crate) fn on_flushed(
        self: &Arc<Self>,
        now: Now,
        up_to: Offset,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) {
        let is_suspect = self.change(now, effects, |hosted| {
            hosted.log.finish_flush(up_to);
            let changes = hosted.replica.on_flushed(now.instant, up_to, brokers);
            (hosted.log.is_suspect(), changes)
        });
        if is_suspect {
            effects.corrupt_replicas.push(Arc::clone(self));
        }
    }
}

/// The state that consumers and followers can observe. A change wakes their fetch sessions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct VisibleState {
    high_watermark: Offset,
    effective_end: Offset,
    log_start: Offset,
    last_stable: Offset,
    /// Waiting fetches must complete when the leader or its epoch changes.
    leader_epoch: LeaderEpoch,
    /// A follower that has left the ISR rejoins only after its fetch session has read the partition
    /// again.
    partition_epoch: PartitionEpoch,
    may_be_stale: bool,
}

impl PartitionState {
    /// Panics if the replica would advertise records that its log lacks. The log may be ahead,
    /// after a disk failure in the middle of an append.
    fn assert_invariants(&self) {
        let (replica_end, log_end) = (self.replica.offsets().log_end, self.log.log_end_offset());
        assert!(
            self.is_retired || replica_end <= log_end,
            "the replica of {} ends at {replica_end}, but its log at {log_end}",
            self.log.partition()
        );
    }

    pub(crate) fn visible_state(&mut self) -> VisibleState {
        let offsets = self.replica.offsets();
        VisibleState {
            high_watermark: offsets.high_watermark,
            effective_end: self.replica.effective_end(),
            log_start: offsets.log_start,
            last_stable: self.last_stable_offset(),
            leader_epoch: self.replica.leader_epoch(),
            partition_epoch: self.replica.partition_epoch(),
            may_be_stale: self.replica.may_be_stale(),
        }
    }

    /// Returns the first offset of the oldest open transaction, or the high watermark.
    pub(crate) fn last_stable_offset(&mut self) -> Offset {
        let first_unstable = self.first_unstable();
        self.replica.last_stable_offset(first_unstable)
    }

    /// Returns the first offset of the oldest transaction that is open or whose marker is not
    /// committed.
    ///
    /// This does no I/O, because producer state is loaded when the partition is opened. State that
    /// was reloaded, for example after a truncation, does not know which markers are committed, so
    /// the high watermark is applied first.
    pub fn first_unstable(&mut self) -> Option<Offset> {
        let high_watermark = self.replica.offsets().high_watermark;
        let producers = self.log.producers_mut().ok()?;
        producers.on_high_watermark(high_watermark);
        producers.first_unstable_offset()
    }

    /// Collects the follow-up work of a change: ISR proposals, fetches to wake, completed waits and
    /// flushes.
    fn collect_effects(
        &mut self,
        now: Now,
        this: &Arc<HostedPartition>,
        before: VisibleState,
        replica_effects: ReplicaEffects,
        effects: &mut Effects,
    ) {
        if let Some(proposal) = replica_effects.proposal {
            effects.proposals.push((this.clone(), proposal));
        }
        let after = self.visible_state();
        if after != before {
            // Consumers cannot read uncommitted records, so an append alone concerns only
            // followers.
            let effective_end = before.effective_end;
            let is_only_append = before
                == VisibleState {
                    effective_end,
                    ..after
                };
            self.notify_watchers(effects, |it| !is_only_append || it.follower.is_some());
            if !is_only_append {
                self.notify_share_groups(this, effects);
            }
        }
        self.complete_waits(this, effects);
        // An append starts a flush if none is running. Otherwise it is part of the next flush.
        self.begin_flush_if_due(now, this, effects);
    }

    fn complete_waits(&mut self, this: &Arc<HostedPartition>, effects: &mut Effects) {
        let replica = &self.replica;
        self.ack_waits.retain(|wait| {
            let mut outcome =
                replica.ack_outcome(wait.condition, wait.end_offset, wait.write_epoch);
            // An isolated leader fails waiting producers, so that they look for the new leader. A
            // coordinator keeps waiting, because it must learn of the commit if this broker turns
            // out to still be the leader.
            let is_producer = matches!(wait.waiter, Waiter::Produce(..));
            if outcome == AckOutcome::Waiting && is_producer && replica.may_be_stale() {
                outcome = AckOutcome::LeadershipEnded;
            }
            match outcome {
                AckOutcome::Waiting => !wait.waiter.is_completed(),
                outcome => {
                    effects.completed_waits.push((
                        wait.waiter.clone(),
                        this.clone(),
                        outcome,
                        wait.end_offset,
                    ));
                    false
                }
            }
        });
    }

    /// Returns the status of an append or record deletion, and registers `waiter` if it is still
    /// waiting.
    pub fn complete_or_wait(
        &mut self,
        condition: AckCondition,
        until: Offset,
        write_epoch: LeaderEpoch,
        waiter: impl FnOnce() -> Waiter,
    ) -> AckOutcome {
        let outcome = self.replica.ack_outcome(condition, until, write_epoch);
        if outcome == AckOutcome::Waiting {
            self.ack_waits.push(AckWait {
                end_offset: until,
                condition,
                write_epoch,
                waiter: waiter(),
            });
        }
        outcome
    }

    fn begin_flush_if_due(&mut self, now: Now, this: &Arc<HostedPartition>, effects: &mut Effects) {
        let Some(scope) = self.log.flush_due(now.instant) else {
            return;
        };
        self.begin_flush(scope, this, effects);
    }

    pub(crate) fn begin_flush(
        &mut self,
        scope: FlushScope,
        this: &Arc<HostedPartition>,
        effects: &mut Effects,
    ) {
        match self.log.begin_flush(scope) {
            Ok(Some(flush)) => {
                let durability = self.replica.settings().durability;
                effects.flushes.push((this.clone(), flush, durability));
            }
            Ok(None) => {}
            // On a full disk, even a small file may not fit. Nothing counts as flushed, and the
            // flush is retried.
            Err(error) => {
                if !effects.note_disk_failure(this, &error) {
                    tracing::warn!(partition = %this.name, %error,
                        "cannot flush the log of a partition: trying again");
                }
            }
        }
    }
}
