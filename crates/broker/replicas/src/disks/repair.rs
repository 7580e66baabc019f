//! Repairs corrupt records by fetching them from another replica.
//!
//! A corrupt leader first hands leadership to an intact replica. It does so by reporting its
//! replica in the `LOST` directory, which makes the controller remove it from the ISR and elect
//! another leader, as for a failed disk (KIP-858).
//!
//! The broker then fetches each corrupt range, trying the other replicas in turn with exponential
//! backoff, and rewrites and flushes it. Once no corruption is left, it reports the real directory
//! again. If the fetched batches never fit, as can happen in a compacted log, the whole log is
//! copied again (see `fetcher::recopy`). So is a log with an older compacted segment.

mod accepted_loss;
mod gap_decision;
mod imported_gaps;
mod leader_check;
mod skipped_gaps;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::{Image, PartitionRegistration};
use partition_log::{LogError, Repair};
use records::Batch;
use timeline_core::Cause;
use types::{BrokerId, Offset};

use self::wire::{decode_batches, repair_request};
use crate::disks::jobs::DiskJob;
use crate::partitions::{Completeness, CopyReason, HostedPartition};
use crate::reports::directory_assignments::LeadershipBlock;
use crate::runtime::calls::{LANE_REPAIR, Target};
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// Delay before the first attempt, and the base of the exponential backoff.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// Maximum backoff. After other replicas come back, the leadership transfer and the repair may be
/// delayed by this long.
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// The progress of a full copy is polled with the backoff that applies after this many attempts.
const COPY_POLL_ATTEMPTS: u32 = 1;
/// Number of failed attempts before a repair may fall back to copying a compacted log in full. The
/// fallback applies only if batches fetched from the leader do not fit the local log. Waiting gives
/// a corrupt leader time to repair itself from this replica first.
const ATTEMPTS_BEFORE_COPY: u32 = 3;
/// Maximum size of a repair fetch. A single batch may exceed it.
const FETCH_BYTES_MAX: i32 = 1 << 20;
const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

/// A fetch for records that replace corrupt ones.
#[derive(Clone, Copy, Debug)]
struct RepairFetch {
    key: PartitionKey,
    serial: u64,
    fetch_offset: Offset,
    source: BrokerId,
    is_from_leader: bool,
    /// Whether to copy the whole log again if the fetched batches do not fit.
    allows_full_copy: bool,
}

/// An attempt to repair damage other than an imported gap.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    /// Number of consecutive unsuccessful attempts before it.
    count: u32,
    /// Selects the source.
    round: usize,
    first_corrupt: Option<Offset>,
}

/// The replicas that need repair. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct Repairs {
    state: Mutex<BTreeMap<PartitionKey, RepairState>>,
}

#[derive(Debug)]
struct RepairState {
    hosted: Arc<HostedPartition>,
    /// Number of consecutive unsuccessful attempts.
    attempts: u32,
    in_flight: bool,
    /// The leader whose log was last checked for a full copy, and how far it is readable.
    checked: Option<(BrokerId, Offset)>,
    /// A leader that has failed that check, and that only this replica can replace.
    corrupt_leader: Option<BrokerId>,
    /// Whether the operator has ended the wait for the absent sources of the imported gaps.
    accepts_gaps: bool,
    /// Whether the operator has accepted the loss of the corrupt ranges that no replica supplies.
    accepts_corruption: bool,
}

impl HostedPartition {
    /// Whether the log has corrupt records or must be copied again.
    pub(crate) fn needs_repair(&self) -> bool {
        let state = self.lock();
        state.needs_copy()
            || state.log.has_older_segment()
            || !state.log.corrupt_ranges().is_empty()
    }
}

impl Replicas {
    /// Schedules the repair of a corrupt replica. If a read only suspected corruption, scrubs the
    /// log to locate it.
    pub fn on_corruption(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        match hosted.needs_repair() {
            true => self.schedule_repair(cx, hosted),
            false => self.scrub_with_priority(cx, hosted),
        }
    }

    /// Sends a repair fetch for invalid batches from `leader`, which makes it verify them.
    pub(crate) fn report_corrupt_batch(
        &self,
        cx: &mut Context<'_>,
        leader: BrokerId,
        key: PartitionKey,
        offset: Offset,
    ) {
        if let Some(to) = self.repair_target(leader) {
            // The leader must verify as much as the rejected fetch may have had.
            let max_bytes =
                i32::try_from(self.shared.config.replica.fetch_bytes_max).unwrap_or(i32::MAX);
            let request = repair_request(key, offset, max_bytes);
            self.calls.send(cx, to, request, |_, _, _| {});
        }
    }

    /// Starts to repair a corrupt or incomplete replica, unless a repair is already in progress.
    /// The replica may have become complete by now, but only a repair lets it lead again.
    pub fn schedule_repair(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        let key = (hosted.topic_id, hosted.name.partition);
        let repair_state = RepairState {
            hosted: Arc::clone(hosted),
            attempts: 0,
            in_flight: false,
            checked: None,
            corrupt_leader: None,
            accepts_gaps: false,
            accepts_corruption: false,
        };
        {
            let mut repairs = locked(&self.repairs.state);
            if repairs
                .get(&key)
                .is_some_and(|current| current.hosted.serial == hosted.serial)
            {
                return;
            }
            repairs.insert(key, repair_state);
        }
        if hosted.lock().log.has_older_segment() {
            tracing::error!(partition = %hosted.name,
                "a compacted segment was replaced by an older one, so deleted keys may be back: \
                 delete them again unless another replica is intact");
        }
        let cause = match hosted.lock().log.corrupt_ranges().is_empty() {
            true => Cause::IncompleteLog,
            false => Cause::CorruptLog,
        };
        self.record_log_health(cx.now, cause, &hosted.name);
        self.shared.deadlines.schedule(
            cx.now.instant + BACKOFF_MIN,
            TimerEvent::Task(Task::Repair),
            cx.out,
        );
    }

    /// Makes a repair attempt for each corrupt replica that has none in flight.
    pub fn on_repair_timer(&self, cx: &mut Context<'_>) {
        let idle: Vec<_> = {
            let repairs = locked(&self.repairs.state);
            let idle = repairs
                .iter()
                .filter(|(_, repair_state)| !repair_state.in_flight);
            idle.map(|(key, repair_state)| {
                (
                    *key,
                    Arc::clone(&repair_state.hosted),
                    repair_state.attempts,
                )
            })
            .collect()
        };
        self.limit_previous_logs(cx, idle.iter().map(|(_, hosted, _)| hosted));
        let mut fewest_attempts = None;
        for (key, hosted, attempts) in idle {
            let is_hosted = self
                .partitions
                .get(key.0, key.1)
                .is_some_and(|current| current.serial == hosted.serial);
            if !is_hosted {
                locked(&self.repairs.state).remove(&key);
                continue;
            }
            if self.try_repair(cx, key, &hosted, attempts) {
                fewest_attempts =
                    Some(fewest_attempts.map_or(attempts, |fewest: u32| fewest.min(attempts)));
            }
        }
        // A copy may need the space of the old segments that it has released.
        self.remove_due_files(cx);
        self.send_directory_assignments(cx);
        if let Some(attempts) = fewest_attempts {
            let pause = (BACKOFF_MIN * (1 << attempts.min(10))).min(BACKOFF_MAX);
            self.shared.deadlines.schedule(
                cx.now.instant + pause,
                TimerEvent::Task(Task::Repair),
                cx.out,
            );
        }
    }

    /// Makes one repair attempt. Returns whether the caller must schedule a retry.
    fn try_repair(
        &self,
        cx: &mut Context<'_>,
        key: PartitionKey,
        hosted: &Arc<HostedPartition>,
        attempts: u32,
    ) -> bool {
        let image = self.shared.image.load();
        let Some(registration) = image.partition(key.0, key.1) else {
            return true;
        };
        // The intended successors may have failed in the meantime. Repair fetches are not served
        // while the partition has no leader, so allow this replica to lead again.
        if !registration.has_leader() {
            self.unblock_leadership(hosted, LeadershipBlock::Corrupt);
        }
        if self.advance_copy(cx, hosted, registration) {
            if let Some(repair_state) = locked(&self.repairs.state).get_mut(&key) {
                repair_state.attempts = COPY_POLL_ATTEMPTS;
            }
            return true;
        }
        let (first, has_older_segment, mut gaps) = {
            let log = &hosted.lock().log;
            (
                log.confirmed_corrupt_ranges().next().map(|it| it.start),
                log.has_older_segment(),
                Vec::from_iter(log.imported_gaps()),
            )
        };
        // Each gap and the other damage take turns, because any of them may have to wait.
        let damage_turns = usize::from(first.is_some() || has_older_segment);
        let turns = damage_turns + gaps.len();
        if turns == 0 {
            // The corrupt records were repaired, or removed by retention or truncation.
            self.end_repair(cx, hosted);
            return false;
        }
        if let Some(index) = (attempts as usize % turns).checked_sub(damage_turns) {
            let sources = self.repair_sources(&image, registration);
            self.check_imported_gap(cx, hosted, sources, gaps.swap_remove(index));
            return false;
        }
        let attempt = Attempt {
            count: attempts,
            round: attempts as usize / turns,
            first_corrupt: first,
        };
        self.repair_damage(cx, hosted, (&image, registration), attempt)
    }

    /// Starts to repair the first corrupt range, or else an older segment. Returns whether the
    /// caller must schedule a retry.
    fn repair_damage(
        &self,
        cx: &mut Context<'_>,
        hosted: &HostedPartition,
        (image, registration): (&Image, &PartitionRegistration),
        attempt: Attempt,
    ) -> bool {
        let key = (hosted.topic_id, hosted.name.partition);
        let (attempts, first) = (attempt.count, attempt.first_corrupt);
        // An older segment can be served until the replica has withdrawn.
        let is_urgent = first.is_none() && !self.has_withdrawn(hosted, registration);
        if let Some(repair_state) = locked(&self.repairs.state).get_mut(&key) {
            repair_state.attempts = if is_urgent {
                ATTEMPTS_BEFORE_COPY
            } else {
                attempts.saturating_add(1)
            };
        }
        if self.hand_over_leadership(hosted, image, registration) {
            return true;
        }
        if self.check_accepted_loss(cx, hosted) {
            return false;
        }
        let sources = self.repair_sources(image, registration);
        // A whole log can only be copied from the leader.
        let turn = first.map_or(0, |_| attempt.round);
        let Some(&source) = sources.get(turn % sources.len().max(1)) else {
            return true;
        };
        let Some(to) = self.repair_target(source) else {
            return true;
        };
        let fetch = RepairFetch {
            key,
            serial: hosted.serial,
            fetch_offset: first.unwrap_or_default(),
            source,
            is_from_leader: source == registration.leader,
            allows_full_copy: source == registration.leader && attempts >= ATTEMPTS_BEFORE_COPY,
        };
        if let Some(repair_state) = locked(&self.repairs.state).get_mut(&key) {
            repair_state.in_flight = true;
        }
        if first.is_none() {
            self.check_leader_for_copy(cx, hosted, fetch);
            return false;
        }
        let request = repair_request(fetch.key, fetch.fetch_offset, FETCH_BYTES_MAX);
        self.calls
            .send(cx, to, request, move |replicas, cx, response| {
                replicas.on_repair_fetched(cx, fetch, decode_batches(&response));
            });
        false
    }

    /// Transfers leadership from a corrupt replica to an intact one. Returns whether the repair
    /// must wait for the transfer.
    fn hand_over_leadership(
        &self,
        hosted: &HostedPartition,
        image: &Image,
        registration: &PartitionRegistration,
    ) -> bool {
        let is_leader = hosted.lock().replica.leader().is_some();
        if (is_leader || self.must_withdraw(hosted, registration))
            && self.can_transfer_leadership(image, registration)
        {
            if self.block_leadership(hosted, LeadershipBlock::Corrupt) && is_leader {
                tracing::warn!(
                    name: "a damaged leader transfers leadership", partition = %hosted.name,
                    "transferring leadership to a replica that is not corrupt"
                );
            }
            return true;
        }
        false
    }

    /// Returns whether another ISR member can lead.
    pub(crate) fn can_transfer_leadership(
        &self,
        image: &Image,
        registration: &PartitionRegistration,
    ) -> bool {
        self.successors(image, registration).next().is_some()
    }

    /// Returns the other ISR members that can lead.
    pub(crate) fn successors(
        &self,
        image: &Image,
        registration: &PartitionRegistration,
    ) -> impl Iterator<Item = BrokerId> {
        let can_lead = move |id: &BrokerId| {
            let broker = image.broker(*id).filter(|broker| broker.is_active());
            let directory = registration.directory(*id);
            let has_directory = |broker: &metadata::BrokerRegistration| {
                directory.is_none_or(|directory| broker.has_online_directory(directory))
            };
            *id != self.shared.id && broker.is_some_and(|broker| has_directory(broker))
        };
        registration.in_sync.iter().copied().filter(can_lead)
    }

    /// Returns the brokers to fetch from, in order of preference: the leader, the ISR members, then
    /// the other replicas.
    fn repair_sources(&self, image: &Image, registration: &PartitionRegistration) -> Vec<BrokerId> {
        let is_available = |id: &BrokerId| {
            *id != self.shared.id && image.broker(*id).is_some_and(|broker| !broker.fenced)
        };
        let mut sources: Vec<BrokerId> = Vec::new();
        let leader = registration.has_leader().then_some(registration.leader);
        let in_order = leader
            .into_iter()
            .chain(registration.in_sync.iter().copied())
            .chain(registration.replicas.iter().copied());
        for id in in_order.filter(is_available) {
            if !sources.contains(&id) {
                sources.push(id);
            }
        }
        sources
    }

    fn repair_target(&self, broker: BrokerId) -> Option<Target> {
        let image = self.shared.image.load();
        (self.shared).broker_target(&image, broker, LANE_REPAIR, FETCH_TIMEOUT)
    }

    /// Returns the replica that a response is for. If it is no longer hosted, ends its repair, but
    /// not that of its successor.
    fn replica_to_repair(&self, key: PartitionKey, serial: u64) -> Option<Arc<HostedPartition>> {
        let current = self
            .partitions
            .get(key.0, key.1)
            .filter(|it| it.serial == serial);
        if current.is_none() {
            locked(&self.repairs.state).retain(|_, it| it.hosted.serial != serial);
        }
        current
    }

    /// Writes the batches, or schedules another attempt. Returns whether they did not fit.
    fn on_repair_fetched(
        &self,
        cx: &mut Context<'_>,
        fetch: RepairFetch,
        batches: Result<Vec<Batch>, String>,
    ) -> bool {
        let Some(hosted) = self.replica_to_repair(fetch.key, fetch.serial) else {
            return false;
        };
        // No replica supplies deleted records, and the rest of the range has no known position.
        let mut needs_full_copy =
            fetch.allows_full_copy && fetch.fetch_offset < hosted.lock().log.log_start_offset();
        let repaired = batches.map(|batches| {
            let mut hosted = hosted.lock();
            let repair = hosted.log.repair(fetch.fetch_offset, &batches);
            // Replicas compact independently, so the leader's batches may never fit.
            let does_not_fit = matches!(repair, Err(LogError::InvalidBatch(_)));
            let is_prefix = fetch.fetch_offset < hosted.log.missing_prefix_end();
            let may_copy =
                does_not_fit && (fetch.allows_full_copy || fetch.is_from_leader && is_prefix);
            let is_skipped = batches
                .iter()
                .any(|it| it.header().lost_offsets().is_some());
            if may_copy && (hosted.log.may_have_gaps() || is_skipped) {
                needs_full_copy = true;
            } else if may_copy && hosted.log.is_missing(fetch.fetch_offset) && !batches.is_empty() {
                // Missing records may have taken their leader epochs with them.
                hosted.completeness = Completeness::Differs(CopyReason::MissingRecords);
            }
            repair
        });
        let does_not_fit = matches!(repaired, Ok(Err(LogError::InvalidBatch(_))));
        let reason = match repaired {
            Ok(Ok(repair)) => {
                self.flush_repair(cx, hosted, repair);
                return false;
            }
            Ok(Err(error)) if cx.effects.note_disk_failure(&hosted, &error) => return false,
            Ok(Err(LogError::InvalidBatch(reason))) | Err(reason) => reason,
            Ok(Err(error)) => error.to_string(),
        };
        tracing::warn!(
            name: "damage cannot be repaired yet", partition = %hosted.name,
            from = %fetch.fetch_offset, asked = %fetch.source,
            "cannot repair corrupt records yet: {reason}. Trying again"
        );
        match needs_full_copy {
            true => self.check_leader_for_copy(cx, &hosted, fetch),
            false => self.schedule_repair_retry(cx, fetch.key),
        }
        does_not_fit
    }

    fn repair_now(&self, cx: &mut Context<'_>) {
        let event = TimerEvent::Task(Task::Repair);
        (self.shared.deadlines).schedule(cx.now.instant, event, cx.out);
    }

    fn flush_repair(&self, cx: &mut Context<'_>, hosted: Arc<HostedPartition>, repair: Repair) {
        let files = vec![repair.file()];
        self.begin_disk_job(cx, DiskJob::Repair(hosted, repair), files);
    }

    fn schedule_repair_retry(&self, cx: &mut Context<'_>, key: PartitionKey) {
        let attempts = {
            let mut repairs = locked(&self.repairs.state);
            let Some(repair_state) = repairs.get_mut(&key) else {
                return;
            };
            repair_state.in_flight = false;
            repair_state.attempts
        };
        let pause = (BACKOFF_MIN * (1 << attempts.min(10))).min(BACKOFF_MAX);
        self.shared.deadlines.schedule(
            cx.now.instant + pause,
            TimerEvent::Task(Task::Repair),
            cx.out,
        );
    }

    /// Completes a repair after the rewritten records have been flushed.
    pub(crate) fn on_repaired(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        repair: &Repair,
    ) {
        let finished = hosted.lock().log.finish_repair(repair);
        match finished {
            Ok(true) => {
                let offsets = repair.offsets();
                self.record_log_health(cx.now, Cause::LogRepaired, &hosted.name);
                tracing::info!(
                    name: "damage is repaired", partition = %hosted.name, from = %offsets.start,
                    up_to = %offsets.end,
                    "repaired corrupt records from another replica"
                );
            }
            Ok(false) => {}
            Err(error) if cx.effects.note_disk_failure(hosted, &error) => return,
            // The records are repaired, but the list of corrupt ranges could not be updated. The
            // range stays listed and is verified again at startup.
            Err(error) => {
                tracing::warn!(
                    partition = %hosted.name, %error,
                    "cannot update the list of corrupt records: the repaired records will be \
                     checked again at the next startup"
                );
            }
        }
        self.on_repair_progress(cx, hosted);
        self.on_repair_timer(cx);
    }

    /// Ends an attempt that has made records readable. Followers may be waiting for them.
    fn on_repair_progress(&self, cx: &mut Context<'_>, hosted: &HostedPartition) {
        hosted.lock().notify_watchers(&mut cx.effects, |_| true);
        let key = (hosted.topic_id, hosted.name.partition);
        if let Some(repair_state) = locked(&self.repairs.state).get_mut(&key) {
            (repair_state.in_flight, repair_state.attempts) = (false, 0);
        }
    }

    /// Returns an intact replica to service.
    fn end_repair(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        locked(&self.repairs.state).remove(&(hosted.topic_id, hosted.name.partition));
        tracing::info!(partition = %hosted.name, "the replica needs no further repair");
        self.unblock_leadership(hosted, LeadershipBlock::Corrupt);
        self.resume_following(cx, hosted);
    }
}
