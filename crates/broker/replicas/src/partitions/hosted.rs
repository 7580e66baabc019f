//! One hosted partition.
//!
//! A thread holds at most one partition's lock, and inside of it only leaf locks. Nothing outside of this crate is called
//! under it: what a change calls for is returned as [`Effects`].

use std::sync::{Arc, OnceLock, Weak};

use log_state::Verifications;
use partition_log::{FlushScope, LogConfig, LogError, PartitionLog};
use replica_core::{
    AckOutcome, AppendTerms, Assignment, BrokerView, Consequences, Replica, ReplicaSettings, Role,
};
use types::{BrokerId, LeaderEpoch, Now, Offset, PartitionEpoch, TopicId, TopicPartition};

use super::Completeness;
use crate::monitoring::counters::TopicCounters;
use crate::reports::withdrawals::DiskFlags;
use crate::runtime::context::Effects;
use crate::runtime::sync::MutexGuard;
use crate::runtime::watched_lock::WatchedLock;
use crate::waiting::{AckWait, FetchSession, SessionKey, Waiter};

/// The settings of one partition, resolved from its topic's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionSettings {
    /// The topic's own.
    pub topic: Arc<settings::TopicConfig>,
    pub(crate) log: Arc<LogConfig>,
    pub(crate) replica: ReplicaSettings,
}

/// A partition of which this broker has a replica.
#[derive(Debug)]
pub struct HostedPartition {
    pub(crate) topic_id: TopicId,
    /// Topic and number.
    pub name: TopicPartition,
    /// Place of the log directory in the broker's list.
    pub directory: usize,
    /// Tells this hosting from an earlier one of the same partition; never zero.
    pub serial: u64,
    pub(crate) disk_flags: DiskFlags,
    counters: OnceLock<Arc<TopicCounters>>,
    state: WatchedLock<PartitionState>,
}

/// What is under the lock.
#[derive(Debug)]
pub struct PartitionState {
    /// What decides.
    pub replica: Replica,
    /// What is written.
    pub log: PartitionLog,
    /// What holds for both.
    pub settings: PartitionSettings,
    /// Transactions that coordinators are asked about.
    pub(super) verifications: Verifications,
    /// The hosting has ended. A thread that found the partition before sees this, and does not wait: nothing would wake it.
    pub(crate) retired: bool,
    /// Whether the log is known to differ from the leader's.
    pub(crate) completeness: Completeness,
    /// The leader that `completeness` refers to.
    pub(super) checked_against: Option<BrokerId>,
    /// The leader epoch in which the log was last emptied to be copied again, if that is known.
    pub(crate) copy_epoch: LeaderEpoch,
    /// Whether a replica that lost files offers itself to a partition without a leader.
    pub(crate) is_last_resort: bool,
    /// The leader's log start offset, where this replica has kept the records below it.
    pub(super) ignored_log_start: Option<Offset>,
    /// The error of the last append as leader, if it failed because the log is inconsistent.
    pub(crate) append_error: Option<String>,
    waits: Vec<AckWait>,
    watchers: Vec<(Weak<FetchSession>, SessionKey)>,
}

impl HostedPartition {
    pub(crate) fn new(
        topic_id: TopicId,
        name: TopicPartition,
        directory: usize,
        serial: u64,
        replica: Replica,
        log: PartitionLog,
        settings: PartitionSettings,
    ) -> Arc<Self> {
        let state = PartitionState {
            replica,
            log,
            settings,
            verifications: Verifications::default(),
            retired: false,
            checked_against: None,
            copy_epoch: LeaderEpoch::NONE,
            is_last_resort: false,
            ignored_log_start: None,
            completeness: Completeness::Unchecked,
            append_error: None,
            waits: Vec::new(),
            watchers: Vec::new(),
        };
        Arc::new(Self {
            topic_id,
            name,
            directory,
            serial,
            disk_flags: DiskFlags::default(),
            counters: OnceLock::new(),
            state: WatchedLock::new(state),
        })
    }

    /// What is counted of its topic.
    pub fn counters(&self) -> &Arc<TopicCounters> {
        self.counters.get_or_init(Arc::default)
    }

    /// Counts together with another partition of the topic. To be called before anything is counted.
    pub(super) fn count_with(&self, counters: &Arc<TopicCounters>) {
        self.counters.get_or_init(|| Arc::clone(counters));
    }

    /// The topic that it belongs to.
    pub fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    /// Takes the partition's lock.
    pub fn lock(&self) -> MutexGuard<'_, PartitionState> {
        self.state.lock()
    }

    /// Takes the partition's lock, or returns `None` if its holder is stalled, usually on a slow
    /// disk. For work that other partitions wait for, and that can be repeated later.
    pub fn lock_unless_stalled(&self) -> Option<MutexGuard<'_, PartitionState>> {
        self.state.lock_unless_stalled()
    }

    /// Like [`Self::lock_unless_stalled`], but waits longer. For reports to operators, which should
    /// omit a partition only if its disk hangs.
    pub fn lock_unless_hung(&self) -> Option<MutexGuard<'_, PartitionState>> {
        self.state.lock_unless_hung()
    }

    /// See [`WatchedLock::check_holder`].
    pub(crate) fn check_lock_holder(&self) -> u32 {
        self.state.check_holder()
    }

    /// Whether this broker has stopped hosting the partition, for example because its topic was deleted.
    pub(crate) fn is_retired(&self) -> bool {
        self.lock().retired
    }

    /// Runs `change` under the lock and gathers what it calls for.
    pub fn change<T>(
        self: &Arc<Self>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, Consequences),
    ) -> T {
        self.change_locked(self.lock(), now, effects, change)
    }

    /// Like [`Self::change`], but does nothing if the lock's holder is stalled.
    pub(crate) fn change_unless_stalled<T>(
        self: &Arc<Self>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, Consequences),
    ) -> Option<T> {
        Some(self.change_locked(self.lock_unless_stalled()?, now, effects, change))
    }

    fn change_locked<T>(
        self: &Arc<Self>,
        mut hosted: MutexGuard<'_, PartitionState>,
        now: Now,
        effects: &mut Effects,
        change: impl FnOnce(&mut PartitionState) -> (T, Consequences),
    ) -> T {
        let (before, existed) = (hosted.visible(), hosted.log.exists());
        let (result, consequences) = change(&mut hosted);
        hosted.assert_invariants();
        effects.has_new_log |= !existed && hosted.log.exists();
        hosted.gather(now, self, before, consequences, effects);
        let deletions = hosted.log.take_deletions();
        drop(hosted);
        for deleted in deletions {
            tracing::info!(
                name: "segments are deleted", partition = %self.name, segments = deleted.segments, bytes = deleted.bytes,
                from = %deleted.offsets.start, below = %deleted.offsets.end, "deleted the oldest segments: {}", deleted.cause
            );
        }
        result
    }

    /// Takes committed metadata, and writes a new epoch of this leader into the log before anything is served under it.
    pub(crate) fn apply_assignment(
        self: &Arc<Self>,
        now: Now,
        assignment: &Assignment,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) -> Result<(), LogError> {
        self.change(now, effects, |hosted| {
            let before = hosted.replica.leader_epoch();
            let mut consequences =
                hosted
                    .replica
                    .apply_assignment(now.instant, assignment, brokers);
            let epoch = hosted.replica.leader_epoch();
            let leads = matches!(hosted.replica.role(), Role::Leader(_));
            if epoch > before {
                // Another leader may have ended the transactions meanwhile.
                hosted.verifications.clear();
            }
            let assigned = if leads && epoch > before {
                hosted.log.assign_epoch(epoch)
            } else {
                Ok(())
            };
            if leads && consequences.proposal.is_none() {
                consequences.proposal = hosted.replica.decide_recovered().proposal;
            }
            (assigned, consequences)
        })
    }

    /// Takes changed settings.
    pub(crate) fn apply_settings(
        self: &Arc<Self>,
        now: Now,
        settings: PartitionSettings,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) {
        self.change(now, effects, |hosted| {
            hosted.log.set_config(settings.log.clone());
            let consequences =
                hosted
                    .replica
                    .apply_settings(now.instant, settings.replica, brokers);
            hosted.settings = settings;
            ((), consequences)
        });
    }

    /// Begins a flush if one is due and none is under way.
    pub(crate) fn flush_if_due(self: &Arc<Self>, now: Now, effects: &mut Effects) {
        if let Some(mut hosted) = self.lock_unless_stalled() {
            hosted.begin_flush_if_due(now, self, effects);
        }
    }

    /// Ends the flush that was under way; whatever was appended meanwhile joins the next.
    pub(crate) fn on_flushed(
        self: &Arc<Self>,
        now: Now,
        up_to: Offset,
        brokers: &dyn BrokerView,
        effects: &mut Effects,
    ) {
        self.change(now, effects, |hosted| {
            hosted.log.finish_flush(up_to);
            ((), hosted.replica.on_flushed(now.instant, up_to, brokers))
        });
    }

    /// No longer marks `session`.
    pub fn unwatch(&self, session: &Arc<FetchSession>) {
        let mut hosted = self.lock();
        hosted.watchers.retain(|(known, _)| {
            known.strong_count() > 0 && known.as_ptr() != Arc::as_ptr(session)
        });
    }
}

/// What a reader of either kind can see.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Visible {
    high_watermark: Offset,
    counted_end: Offset,
    log_start: Offset,
    last_stable: Offset,
    /// Requests that wait at a replica which lost the leadership, or leads in another epoch, must be answered.
    leader_epoch: LeaderEpoch,
    /// A follower that has left the ISR rejoins only after its fetch session has read the partition again.
    partition_epoch: PartitionEpoch,
    may_be_stale: bool,
}

impl PartitionState {
    /// Panics if the replica would advertise records that its log lacks. The log may be ahead, after
    /// a disk failure in the middle of an append.
    fn assert_invariants(&self) {
        let (replica_end, log_end) = (self.replica.offsets().log_end, self.log.log_end_offset());
        assert!(
            self.retired || replica_end <= log_end,
            "the replica of {} ends at {replica_end}, but its log at {log_end}",
            self.log.partition()
        );
    }

    pub(crate) fn visible(&mut self) -> Visible {
        let offsets = self.replica.offsets();
        Visible {
            high_watermark: offsets.high_watermark,
            counted_end: self.replica.counted_end(),
            log_start: offsets.log_start,
            last_stable: self.last_stable_offset(),
            leader_epoch: self.replica.leader_epoch(),
            partition_epoch: self.replica.partition_epoch(),
            may_be_stale: self.replica.may_be_stale(),
        }
    }

    /// First offset of the oldest open transaction, or the high watermark.
    pub(crate) fn last_stable_offset(&mut self) -> Offset {
        let first_unstable = self.first_unstable();
        self.replica.last_stable_offset(first_unstable)
    }

    /// They are in memory since the hosting began, so that nothing is read here. Producers that were read again, as after the log
    /// was cut, do not know yet which ends of transactions are committed.
    pub fn first_unstable(&mut self) -> Option<Offset> {
        let high_watermark = self.replica.offsets().high_watermark;
        let producers = self.log.producers_mut().ok()?;
        producers.on_high_watermark(high_watermark);
        producers.first_unstable_offset()
    }

    /// Marks the readers, settles the waits and notes the rest.
    fn gather(
        &mut self,
        now: Now,
        this: &Arc<HostedPartition>,
        before: Visible,
        consequences: Consequences,
        effects: &mut Effects,
    ) {
        if let Some(proposal) = consequences.proposal {
            effects.proposals.push((this.clone(), proposal));
        }
        if self.visible() != before {
            self.mark_watchers(effects);
        }
        self.settle_waits(this, effects);
        // An append while no flush runs begins the next one; appends during a flush join the one after.
        self.begin_flush_if_due(now, this, effects);
    }

    pub(crate) fn mark_watchers(&mut self, effects: &mut Effects) {
        self.watchers.retain(|(session, key)| {
            let Some(session) = session.upgrade() else {
                return false;
            };
            if session.mark(key) {
                effects.woken.push(session);
            }
            true
        });
    }

    fn settle_waits(&mut self, this: &Arc<HostedPartition>, effects: &mut Effects) {
        let replica = &self.replica;
        self.waits.retain(|wait| {
            let mut outcome = replica.ack_outcome(wait.terms, wait.until, wait.written_under);
            // An isolated leader sends its producers elsewhere. A coordinator keeps waiting, because
            // it must learn of the commit if this leadership turns out to continue.
            let is_producer = matches!(wait.waiter, Waiter::Produce(..));
            if outcome == AckOutcome::Waiting && is_producer && replica.may_be_stale() {
                outcome = AckOutcome::LeadershipEnded;
            }
            match outcome {
                AckOutcome::Waiting => !wait.waiter.is_gone(),
                outcome => {
                    effects
                        .settled
                        .push((wait.waiter.clone(), this.clone(), outcome, wait.until));
                    false
                }
            }
        });
    }

    /// What became of an append or a deletion; parks who waits for it while that is open.
    pub fn wait_unless_settled(
        &mut self,
        terms: AppendTerms,
        until: Offset,
        written_under: LeaderEpoch,
        waiter: impl FnOnce() -> Waiter,
    ) -> AckOutcome {
        let outcome = self.replica.ack_outcome(terms, until, written_under);
        if outcome == AckOutcome::Waiting {
            self.waits.push(AckWait {
                until,
                terms,
                written_under,
                waiter: waiter(),
            });
        }
        outcome
    }

    /// Has `session` marked for `key` by every change from now on.
    pub(crate) fn watch(&mut self, session: &Arc<FetchSession>, key: &SessionKey) {
        self.watchers.push((Arc::downgrade(session), key.clone()));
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
            // A small file does not fit on a full disk. Nothing counts as flushed, and it is tried again.
            Err(error) => {
                if !effects.note_disk_failure(this, &error) {
                    tracing::warn!(partition = %this.name, %error, "cannot flush the log of a partition: trying again");
                }
            }
        }
    }
}
