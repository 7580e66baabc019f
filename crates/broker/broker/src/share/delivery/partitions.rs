//! Loads share partitions from the share coordinator, applies acknowledgements and stores changes.
//!
//! A share partition is dropped when another broker may have led the partition, and after a failed
//! write. The next fetch loads it again, and its records in flight are then delivered again.

use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use replicas::locked;
use replicas::partitions::HostedPartition;
use replicas::tiering::{RemoteQuery, TimeQuery};
use settings::OffsetReset;
use share_core::{AcknowledgeError, AcknowledgeType, Acknowledgement, SharePartition};
use types::{Instant, LeaderEpoch, Offset, Timestamp};

use super::dead_letters::{DeadLetterJob, LETTERS_PER_JOB_MAX, Reduction};
use super::group::{Group, Turn};
use super::sessions::Rejection;
use crate::api::error_map;
use crate::share::PartitionKey;
use crate::share::calls::{LoadedState, StateReader};
use crate::share::client::is_temporary;

/// Time after which a new leader checks again whether it knows the end of the partition.
const START_OFFSET_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Time for which a successful write proves that the state is current. It is shorter than the time
/// in which the controller replaces an unresponsive leader.
const CONFIRMATION_LIFETIME: Duration = Duration::from_secs(1);

pub(super) struct Slot {
    /// Tells this slot from earlier ones of the same partition, whose responses may still arrive.
    pub(super) serial: u64,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) phase: Phase,
}

pub(super) enum Phase {
    Loading,
    Active(ActivePartition),
    /// The error is reported to the next fetch.
    Failed(ErrorCode),
}

pub(super) struct ActivePartition {
    pub(super) records: SharePartition,
    state_epoch: i32,
    /// The log has nothing to read from this offset on, and will report when that changes.
    pub(super) drained_from: Offset,
    pub(super) is_writing_dead_letters: bool,
    write_started_at: Instant,
    /// The start of the last successful write. The coordinator knew no later leader then.
    confirmed_at: Option<Instant>,
}

impl ActivePartition {
    /// Returns whether the state is known to be current for a request, and otherwise requests a
    /// write that confirms it. A deposed leader would deliver records that its successor has
    /// completed.
    pub(super) fn confirm(&mut self, received_at: Instant) -> bool {
        let is_confirmed = self
            .confirmed_at
            .is_some_and(|it| received_at <= it + CONFIRMATION_LIFETIME);
        if !is_confirmed {
            self.records.request_write();
        }
        is_confirmed
    }
}

impl Slot {
    pub(super) fn active_mut(&mut self) -> Option<&mut ActivePartition> {
        match &mut self.phase {
            Phase::Active(active) => Some(active),
            Phase::Loading | Phase::Failed(_) => None,
        }
    }

    /// Returns whether nothing would be lost by dropping the slot.
    pub(super) fn is_idle(&self) -> bool {
        !matches!(&self.phase, Phase::Active(active) if !active.records.is_idle())
    }
}

impl Turn<'_, '_> {
    /// Returns the leader epoch of a partition that this broker leads.
    pub(super) fn leader_epoch(
        &self,
        (topic, partition): PartitionKey,
    ) -> Result<LeaderEpoch, ErrorCode> {
        match self.image.partition(topic, partition) {
            Some(it) if it.leader == self.shares.shared.id => Ok(it.leader_epoch),
            Some(_) => Err(ErrorCode::NotLeaderOrFollower),
            None => Err(ErrorCode::UnknownTopicOrPartition),
        }
    }

    pub(super) fn hosted(
        &self,
        (topic, partition): PartitionKey,
    ) -> Result<Arc<HostedPartition>, ErrorCode> {
        let replicas = &self.shares.replicas;
        let hosted = replicas.partitions.get(topic, partition);
        hosted.ok_or_else(|| replicas.not_hosted_error(topic, partition))
    }

    /// Applies `share.auto.offset.reset`. Returns `None` while the end of the partition is unknown.
    fn find_start_offset(&self, key: PartitionKey) -> Result<Option<StartOffset>, ErrorCode> {
        let partition = self.hosted(key)?;
        let mut hosted = partition.lock();
        let offsets = hosted.replica.offsets();
        if !hosted.is_serving_leader() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let end = hosted
            .replica
            .may_report_latest_offset()
            .then_some(offsets.high_watermark);
        let age = match self.config.offset_reset {
            OffsetReset::Earliest => return Ok(Some(StartOffset::Known(offsets.log_start))),
            OffsetReset::Latest => return Ok(end.map(StartOffset::Known)),
            OffsetReset::ByDuration(age) => age,
        };
        let Some(end) = end else { return Ok(None) };
        let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
        let since = Timestamp(self.cx.now.wall.0.saturating_sub(age_ms).max(0));
        let found = hosted.log.offset_for_timestamp(since);
        let found = found.map_err(|_| ErrorCode::KafkaStorageError)?;
        let local = found.map_or(end, |it| it.offset.min(end));
        if offsets.log_start == hosted.log.local_start_offset() {
            return Ok(Some(StartOffset::Known(local)));
        }
        let lineage = hosted.lineage().map_err(|_| ErrorCode::KafkaStorageError)?;
        let query = RemoteQuery {
            hosted: Arc::clone(&partition),
            query: TimeQuery::AtOrAfter(since),
            lineage,
        };
        Ok(Some(StartOffset::MaybeRemote(query, local)))
    }
}

/// Where a group starts to read a partition.
enum StartOffset {
    Known(Offset),
    /// At the result of this query, or else at this local offset.
    MaybeRemote(RemoteQuery, Offset),
}

impl Phase {
    fn active(records: SharePartition, state_epoch: i32) -> Self {
        Self::Active(ActivePartition {
            records,
            state_epoch,
            drained_from: Offset::MAX,
            is_writing_dead_letters: false,
            write_started_at: Instant::NEVER,
            confirmed_at: None,
        })
    }
}

impl Group {
    /// Drops the slot of a partition if another broker may have led it, and returns the current
    /// leader epoch.
    pub(super) fn check_leadership(
        &mut self,
        key: PartitionKey,
        turn: &Turn<'_, '_>,
    ) -> Result<LeaderEpoch, ErrorCode> {
        let epoch = turn.leader_epoch(key);
        if let Some(slot) = self.partitions.get_mut(&key) {
            match epoch {
                Ok(epoch) if (0..=1).contains(&(epoch.0 - slot.leader_epoch.0)) => {
                    slot.leader_epoch = epoch
                }
                _ => self.unload(key, epoch.err().unwrap_or(ErrorCode::NotLeaderOrFollower)),
            }
        }
        epoch
    }

    pub(super) fn load(
        &mut self,
        key: PartitionKey,
        leader_epoch: LeaderEpoch,
        turn: &mut Turn<'_, '_>,
    ) -> Result<(), ErrorCode> {
        let log_epochs = turn.hosted(key)?.recent_epochs(leader_epoch);
        let log_epochs = log_epochs.map_err(|failure| error_map::read_error(&failure))?;
        let serial = {
            let mut registry = locked(&turn.shares.registry);
            registry.last_serial += 1;
            registry.last_serial
        };
        let phase = Phase::Loading;
        self.partitions.insert(
            key,
            Slot {
                serial,
                leader_epoch,
                phase,
            },
        );
        turn.serials.insert(key, serial);
        turn.reads.insert(
            key,
            StateReader {
                leader_epoch,
                log_epochs,
            },
        );
        Ok(())
    }

    /// Drops a slot, and fails the acknowledgements that wait for its writes.
    pub(super) fn unload(&mut self, key: PartitionKey, error: ErrorCode) {
        self.partitions.remove(&key);
        self.changed.insert(key);
        for request in &mut self.requests {
            request.fail_acknowledgements(key, error);
        }
    }

    /// Reads the state again for a session's new partitions, where that loses nothing. The offsets
    /// may have been reset, which the leader otherwise notices only when a write is fenced.
    pub(super) fn refresh(&mut self, keys: &[PartitionKey]) {
        for key in keys {
            let slot = self.partitions.get(key);
            if slot.is_some_and(|it| matches!(it.phase, Phase::Active(_)) && it.is_idle()) {
                self.partitions.remove(key);
            }
        }
    }

    pub(super) fn slot_mut(&mut self, key: PartitionKey, serial: u64) -> Option<&mut Slot> {
        self.partitions
            .get_mut(&key)
            .filter(|it| it.serial == serial)
    }

    pub(super) fn on_loaded(
        &mut self,
        key: PartitionKey,
        serial: u64,
        result: Result<LoadedState, ErrorCode>,
        turn: &mut Turn<'_, '_>,
    ) {
        if self.slot_mut(key, serial).is_none() {
            return;
        }
        let phase = match result {
            Ok(state) if state.start_offset >= Offset::ZERO => {
                let records =
                    SharePartition::load(state.start_offset, state.batches, &turn.settings);
                Phase::active(records, state.state_epoch)
            }
            Ok(state) => return self.initialize(key, serial, state, turn),
            Err(error) => match self.report_state_error(key, "read", error) {
                // Clients do not expect this error from a fetch, so they just keep waiting.
                error @ ErrorCode::CoordinatorNotAvailable => return self.unload(key, error),
                error => Phase::Failed(error),
            },
        };
        self.set_phase(key, serial, phase);
    }

    /// Chooses the start offset of a partition that the group has never read.
    fn initialize(
        &mut self,
        key: PartitionKey,
        serial: u64,
        state: LoadedState,
        turn: &mut Turn<'_, '_>,
    ) {
        let (id, state_epoch) = (Arc::clone(&self.id), state.state_epoch);
        let start_at =
            move |group: &mut Self, turn: &Turn<'_, '_>, start: Result<Offset, ErrorCode>| {
                let records = start.map(|it| SharePartition::starting_at(it, &turn.settings));
                let phase = records.map_or_else(Phase::Failed, |it| Phase::active(it, state_epoch));
                group.set_phase(key, serial, phase);
            };
        match turn.find_start_offset(key) {
            Ok(Some(StartOffset::Known(start))) => start_at(self, turn, Ok(start)),
            Ok(Some(StartOffset::MaybeRemote(query, local))) => {
                let shares = Arc::clone(turn.shares);
                (turn.shares.replicas).query_remote(turn.cx, query, None, move |cx, found| {
                    let start = found.map(|it| it.map_or(local, |it| it.offset.min(local)));
                    let start = start.map_err(|_| ErrorCode::KafkaStorageError);
                    shares.with_group(cx, &id, |group, turn| start_at(group, turn, start));
                });
            }
            Ok(None) => {
                let at = turn.cx.now.instant + START_OFFSET_RETRY_DELAY;
                turn.shares.run_at(turn.cx, at, move |shares, cx| {
                    shares.with_group(cx, &id, |it, turn| {
                        it.on_loaded(key, serial, Ok(state), turn)
                    });
                });
            }
            Err(error) => start_at(self, turn, Err(error)),
        }
    }

    fn set_phase(&mut self, key: PartitionKey, serial: u64, phase: Phase) {
        if let Some(slot) = self.slot_mut(key, serial) {
            slot.phase = phase;
            self.changed.insert(key);
        }
    }

    /// Logs an error of the share coordinator, and returns the error for clients.
    fn report_state_error(
        &self,
        (topic, partition): PartitionKey,
        action: &str,
        error: ErrorCode,
    ) -> ErrorCode {
        let reported = match error {
            ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => {
                return ErrorCode::NotLeaderOrFollower;
            }
            ErrorCode::UnknownTopicOrPartition => return error,
            ErrorCode::InvalidRequest => {
                tracing::warn!(
                    group = ?self.id, %topic, partition = partition.0,
                    "a member fetches a partition for which its share group has no state; if the \
                     partition is assigned, stop the members and reset the group's offsets"
                );
                return ErrorCode::UnknownServerError;
            }
            _ if is_temporary(error) => ErrorCode::CoordinatorNotAvailable,
            _ => ErrorCode::UnknownServerError,
        };
        tracing::warn!(
            group = ?self.id, %topic, partition = partition.0, error = error.name(),
            "cannot {action} the state of a share partition: check the health of \
             __share_group_state, and that brokers have ClusterAction"
        );
        reported
    }

    pub(super) fn on_written(
        &mut self,
        key: PartitionKey,
        serial: u64,
        result: Result<(), ErrorCode>,
    ) {
        let Some(active) = self.slot_mut(key, serial).and_then(Slot::active_mut) else {
            return;
        };
        if let Err(error) = result {
            return self.unload(key, self.report_state_error(key, "write", error));
        }
        active.confirmed_at = Some(active.write_started_at);
        let completed = active.records.complete_write();
        for request in &mut self.requests {
            if request
                .awaited_writes
                .get(&key)
                .is_some_and(|it| *it <= completed)
            {
                request.awaited_writes.remove(&key);
            }
        }
        self.changed.insert(key);
    }

    pub(super) fn on_partition_changed(&mut self, key: PartitionKey) {
        if let Some(active) = self.partitions.get_mut(&key).and_then(Slot::active_mut) {
            active.drained_from = Offset::MAX;
            self.changed.insert(key);
        }
    }

    /// Applies a member's acknowledgements. Returns the write that must complete before they are
    /// confirmed.
    pub(super) fn acknowledge(
        &mut self,
        key: PartitionKey,
        member: &str,
        acknowledgements: &[Acknowledgement],
        turn: &Turn<'_, '_>,
    ) -> Result<Option<u64>, Rejection> {
        let leadership = self.check_leadership(key, turn);
        leadership
            .map_err(|error| (error, "This broker does not lead the partition".to_owned()))?;
        let Some(active) = self.partitions.get_mut(&key).and_then(Slot::active_mut) else {
            let message = "The group has no records of the partition in flight on this broker";
            return Err((ErrorCode::UnknownTopicOrPartition, message.to_owned()));
        };
        let start = active.records.start_offset();
        let applied = active.records.acknowledge(
            member,
            acknowledgements,
            &turn.settings,
            turn.cx.now.instant,
        );
        applied.map_err(acknowledge_error)?;
        self.next_expiry = self.next_expiry.min(active.records.next_expiry());
        self.changed.insert(key);
        let counters = &turn.shares.counters;
        for Acknowledgement { offsets, kind } in acknowledgements {
            let count = offsets
                .end
                .0
                .saturating_sub(offsets.start.max(start).0)
                .max(0)
                .unsigned_abs();
            match kind {
                AcknowledgeType::Accept => counters.accepted.add(count),
                AcknowledgeType::Release => counters.released.add(count),
                AcknowledgeType::Reject => counters.rejected.add(count),
                AcknowledgeType::Gap | AcknowledgeType::Renew => {}
            }
        }
        let is_renewal = acknowledgements
            .iter()
            .all(|it| it.kind == AcknowledgeType::Renew);
        Ok(active.records.pending_write().filter(|_| !is_renewal))
    }

    pub(super) fn expire_locks(&mut self, turn: &mut Turn<'_, '_>) {
        let now = turn.cx.now.instant;
        if self.next_expiry > now {
            return;
        }
        self.next_expiry = Instant::NEVER;
        for (key, slot) in &mut self.partitions {
            let Some(active) = slot.active_mut() else {
                continue;
            };
            if active.records.next_expiry() <= now {
                active.records.expire_locks(now, &turn.settings);
                self.changed.insert(*key);
            }
            self.next_expiry = self.next_expiry.min(active.records.next_expiry());
        }
    }

    /// Starts the write and the dead letters that a changed partition needs.
    pub(super) fn start_background_work(&mut self, key: PartitionKey, turn: &mut Turn<'_, '_>) {
        let Some(slot) = self.partitions.get_mut(&key) else {
            return;
        };
        let (serial, leader_epoch) = (slot.serial, slot.leader_epoch);
        let Some(active) = slot.active_mut() else {
            return;
        };
        if let Some(update) = active.records.begin_write() {
            active.write_started_at = turn.cx.now.instant;
            turn.serials.insert(key, serial);
            turn.writes
                .insert(key, (active.state_epoch, leader_epoch, update));
        }
        if !active.is_writing_dead_letters {
            let letters = active.records.dead_letters(LETTERS_PER_JOB_MAX);
            if !letters.is_empty() {
                active.is_writing_dead_letters = true;
                turn.dead_letters.push(DeadLetterJob {
                    group: Arc::clone(&self.id),
                    key,
                    serial,
                    leader_epoch,
                    letters,
                    config: Arc::clone(&turn.config),
                    reduction: Reduction::None,
                });
            }
        }
    }
}

pub(super) fn acknowledge_error(error: AcknowledgeError) -> Rejection {
    let code = match error {
        AcknowledgeError::Malformed(_) | AcknowledgeError::NotDelivered(_) => {
            ErrorCode::InvalidRequest
        }
        AcknowledgeError::NotHeld(_) | AcknowledgeError::RenewalDisabled => {
            ErrorCode::InvalidRecordState
        }
    };
    (code, error.to_string())
}
