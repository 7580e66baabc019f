//! Runs the steps of the moves, and throttles them. All of this is background work.
//!
//! Every move first creates its `-future` directory, so that it survives a restart. The replicas
//! are then copied one at a time, which frees space early and keeps the disks' access sequential.

use std::sync::Arc;
use std::time::Duration;

use environment::Output;
use metadata::ConfigResource;
use partition_log::{LogError, LogMove, MoveError, MoveProgress, SwitchOutcome};
use replica_core::ReplicaEffects;
use types::Now;

use super::Move;
use super::startup::keep_partial_copy;
use crate::Replicas;
use crate::disks::jobs::DiskJob;
use crate::locked;
use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;

/// Maximum number of bytes that a step copies.
const STEP_BYTES_MAX: u64 = 8 << 20;
/// Number of steps per second, unless that would exceed [`STEP_BYTES_MAX`].
const STEPS_PER_SECOND: u64 = 10;
/// Delay while a move waits for a cleaning or a stalled partition. The end of a flush resumes it at
/// once.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Maximum pause before the rate is read again.
const PAUSE_MAX: Duration = Duration::from_secs(1);

enum Step {
    Copy(Arc<LogMove>),
    Wait,
    Switched(SwitchOutcome),
}

impl Replicas {
    pub fn on_move_timer(&self, cx: &mut Context<'_>) {
        let now = cx.now.instant;
        locked(&self.directory_moves.0)
            .timer
            .take_if(|at| *at <= now);
        self.advance_moves(cx);
    }

    pub(crate) fn on_move_step_done(&self, cx: &mut Context<'_>, copy: &Arc<LogMove>) {
        let result = copy.take_result();
        let mut state = locked(&self.directory_moves.0);
        state.is_job_running = false;
        state.last_step.1 = *result.as_ref().unwrap_or(&0);
        let is_owner = |it: &&Move| it.copy.as_ref().is_some_and(|it| Arc::ptr_eq(it, copy));
        let owner = state
            .moves
            .values()
            .chain(&state.abandoned)
            .find(is_owner)
            .cloned();
        drop(state);
        if let (Err(error), Some(failed)) = (result, owner) {
            self.on_move_error(cx, &failed, &error);
            // A failed directory must go offline before the next step.
            return self.schedule_move_step(cx, cx.now.instant);
        }
        self.advance_moves(cx);
    }

    fn advance_moves(&self, cx: &mut Context<'_>) {
        if locked(&self.directory_moves.0).is_job_running {
            return;
        }
        self.discard_abandoned_copies(cx);
        let Some(next) = self.next_move(cx) else {
            return;
        };
        let (started_at, bytes) = locked(&self.directory_moves.0).last_step;
        let (now, rate) = (cx.now.instant, self.move_rate());
        let due = started_at + Duration::from_micros(bytes.saturating_mul(1_000_000) / rate);
        if next.copy.is_some() && due > now {
            return self.schedule_move_step(cx, due.min(now + PAUSE_MAX));
        }
        let source = next.hosted.directory();
        let step = self.run_move_step(cx, &next);
        locked(&self.directory_moves.0).is_waiting =
            next.copy.is_some() && matches!(step, Ok(Step::Wait));
        match step {
            Ok(Step::Copy(copy)) => {
                copy.set_step_bytes((rate / STEPS_PER_SECOND).min(STEP_BYTES_MAX));
                let mut state = locked(&self.directory_moves.0);
                (state.is_job_running, state.last_step) = (true, (now, 0));
                drop(state);
                let job = DiskJob::Move(next.destination, Arc::clone(&copy));
                return cx
                    .out
                    .push(Output::Run(self.disk_jobs.begin(now, job), copy));
            }
            Ok(Step::Wait) => return self.schedule_move_step(cx, now + RETRY_DELAY),
            Ok(Step::Switched(outcome)) => self.on_switched(cx, &next, source, outcome),
            Err(error) => self.on_move_error(cx, &next, &error),
        }
        self.schedule_move_step(cx, now);
    }

    /// Returns the move that runs the next step.
    fn next_move(&self, cx: &mut Context<'_>) -> Option<Move> {
        let (image, online) = (self.shared.image.load(), self.online_directories());
        // At startup, Kafka trusts a `-future` directory that the metadata names. A replica that
        // moves back therefore waits until its previous move has been recorded.
        let may_run = |it: &&Move| {
            let registration = image.partition(it.hosted.topic_id, it.hosted.name.partition);
            let assigned = registration.and_then(|it| it.directory(self.shared.id));
            let destination = online.iter().find(|(index, _)| *index == it.destination);
            it.copy.is_some() || destination.is_none_or(|(_, it)| Some(it.id()) != assigned)
        };
        let state = locked(&self.directory_moves.0);
        let runnable = state.moves.values().filter(may_run);
        let next = runnable.min_by_key(|it| (it.copy.is_some() != state.is_waiting, it.sequence));
        let (next, has_moves) = (next.cloned(), !state.moves.is_empty());
        drop(state);
        if next.is_none() && has_moves {
            self.schedule_move_step(cx, cx.now.instant + PAUSE_MAX);
        }
        next
    }

    /// Returns the rate of all moves together, in bytes per second.
    fn move_rate(&self) -> u64 {
        let image = self.shared.image.load();
        let explicit = self
            .shared
            .live_config(&image)
            .replica
            .directory_move_rate_max;
        let defaults = image.config(&ConfigResource::all_brokers());
        let balancer = &self.shared.config.balancer;
        let balancer = balancer.with_overrides(|key| defaults?.get(key).map(|value| &**value));
        explicit.unwrap_or(balancer.bytes_per_second).max(1)
    }

    fn run_move_step(&self, cx: &mut Context<'_>, next: &Move) -> Result<Step, MoveError> {
        let hosted = &next.hosted;
        let destination = self.online_directory(next.destination);
        let is_usable = self.offline_directories.paths().is_empty();
        let Some(destination) = destination.filter(|_| is_usable) else {
            return Err(MoveError::Offline);
        };
        if self.is_cordoned(destination.path()) {
            return Err(MoveError::Cordoned);
        }
        let now = cx.now;
        let step = |partition: &mut PartitionState| {
            if partition.is_retired || locked(&self.directory_moves.0).current(next).is_none() {
                locked(&self.directory_moves.0).abandon_if_current(next);
                return Ok(Step::Wait);
            }
            let Some(copy) = &next.copy else {
                let unique = u128::from_be_bytes(self.shared.random_id().0);
                let copy = partition.log.begin_move(&destination, unique)?;
                let mut state = locked(&self.directory_moves.0);
                let current = state
                    .current(next)
                    .expect("requests take the partition lock");
                current.copy = Some(Arc::clone(&copy));
                return Ok(Step::Copy(copy));
            };
            match partition.log.continue_move(copy)? {
                MoveProgress::Copy => Ok(Step::Copy(Arc::clone(copy))),
                MoveProgress::Wait => {
                    // Set under the partition lock, so that the end of the flush sees it.
                    locked(&self.directory_moves.0).is_waiting = true;
                    Ok(Step::Wait)
                }
                MoveProgress::Switch => self.switch(next, copy, partition, now),
            }
        };
        let stepped = hosted.change_unless_stalled(now, &mut cx.effects, |partition| {
            let step = step(partition);
            if let Ok(Step::Switched(SwitchOutcome::DestinationFailed(_))) = &step {
                partition.is_retired = true;
                let effects = partition.resign(now);
                partition.log.abandon();
                return (step, effects);
            }
            (step, ReplicaEffects::default())
        });
        stepped.unwrap_or(Ok(Step::Wait))
    }

    fn switch(
        &self,
        done: &Move,
        copy: &LogMove,
        partition: &mut PartitionState,
        now: Now,
    ) -> Result<Step, MoveError> {
        let high_watermark = partition.replica.offsets().high_watermark;
        let outcome = partition.log.finish_move(copy, high_watermark, now)?;
        self.partitions
            .set_directory(&done.hosted, done.destination);
        self.report_moved_replica(done.key(), copy.destination_id());
        locked(&self.directory_moves.0).moves.remove(&done.key());
        // A thread that has taken the destination offline meanwhile may have missed this replica.
        if self.online_directory(done.destination).is_none() {
            let error = LogError::Inconsistent("a log directory is offline".to_owned());
            return Ok(Step::Switched(SwitchOutcome::DestinationFailed(error)));
        }
        Ok(Step::Switched(outcome))
    }

    fn on_switched(&self, cx: &mut Context<'_>, done: &Move, source: usize, end: SwitchOutcome) {
        let hosted = &done.hosted;
        if let SwitchOutcome::DestinationFailed(error) = end {
            let failed = (done.destination, error.to_string());
            return cx.effects.failed_directories.push(failed);
        }
        let (path, delay) = {
            let log = &hosted.lock().log;
            (log.path(), log.config().file_delete_delay_ms)
        };
        tracing::info!(
            partition = %hosted.name, path = %path.display(),
            "moved a replica to another log directory"
        );
        self.end_disk_withdrawals(hosted);
        self.send_directory_assignments(cx);
        let at = cx.now.instant + delay;
        if let Some(directory) = self.online_directory(source)
            && let Err(error) = directory.delete_obsolete_log(hosted.topic_id, &hosted.name, at)
        {
            self.on_departure_error(cx, source, &error);
        }
    }

    fn on_move_error(&self, cx: &mut Context<'_>, failed: &Move, error: &MoveError) {
        let mut state = locked(&self.directory_moves.0);
        let is_current = state.abandon_if_current(failed);
        let mut abandoned = state.abandoned.iter_mut();
        if let Some(abandoned) = abandoned.find(|it| it.sequence == failed.sequence) {
            abandoned.has_source_failed |=
                matches!(error, MoveError::Source(error) if error.is_disk_failure());
        }
        drop(state);
        // After a shutdown, the `-future` directory stays so that the next start repeats the move.
        if self.online_directories().is_empty() {
            return;
        }
        match error {
            MoveError::Source(error) => {
                cx.effects.note_disk_failure(&failed.hosted, error);
            }
            MoveError::Destination(error) => note_failure(cx, failed.destination, error),
            MoveError::LostSegment => cx.effects.check_files(&failed.hosted),
            MoveError::NoHeadroom | MoveError::Cordoned | MoveError::Offline => {}
        }
        if is_current {
            tracing::warn!(
                partition = %failed.hosted.name, %error,
                "cannot move a replica to another log directory: it stays where it is"
            );
        }
    }

    /// Deletes the copies of abandoned moves, except those whose source has failed or lost records.
    fn discard_abandoned_copies(&self, cx: &mut Context<'_>) {
        let abandoned = std::mem::take(&mut locked(&self.directory_moves.0).abandoned);
        for ended in abandoned {
            let (hosted, destination) = (&ended.hosted, ended.destination);
            let Some((copy, directory)) = ended.copy.zip(self.online_directory(destination)) else {
                continue;
            };
            let is_source_offline = self.online_directory(hosted.directory()).is_none();
            if (ended.has_source_failed || is_source_offline) && copy.size_bytes() > 0 {
                tracing::warn!(
                    partition = %hosted.name, path = %copy.path().display(),
                    "the source disk of a move has failed: keeping the partial copy"
                );
                continue;
            }
            let disposed = match copy.size_bytes() > 0 && may_lack_records(hosted) {
                true => keep_partial_copy(&directory, &hosted.name, copy.path(), cx.now),
                false => copy.discard(),
            };
            if let Err(error) = disposed {
                note_failure(cx, destination, &error);
            }
        }
    }
}

/// Returns whether a hosted log has corrupt or missing records, or cannot be checked (blocking).
fn may_lack_records(hosted: &HostedPartition) -> bool {
    let segments = match hosted.lock_unless_stalled() {
        Some(state) if state.is_retired => return false,
        // The files of a frozen log cannot be read, so the check would find nothing.
        Some(state) if state.log.protect_directory().is_err() => return true,
        Some(state) if state.log.corrupt_ranges().is_empty() => state.log.segment_check(..),
        _ => return true,
    };
    segments.finds_loss().unwrap_or(true)
}

/// Takes a directory offline if `error` is a disk failure.
pub(super) fn note_failure(cx: &mut Context<'_>, directory: usize, error: &LogError) {
    if error.is_disk_failure() {
        cx.effects
            .failed_directories
            .push((directory, error.to_string()));
    }
}
