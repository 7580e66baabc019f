//! Moves replicas between the log directories of this broker (KIP-113).
//!
//! Requests only edit the table of moves. The owner of the background state does the rest, one
//! disk job at a time (`steps`). `departures` handles the time between a switch and its
//! confirmation by the controller, and `startup` the moves that a restart has interrupted.

mod departures;
mod startup;
mod steps;

use std::collections::BTreeMap;
use std::sync::Arc;

use partition_log::{LogMove, MOVE_HEADROOM_PERCENT};
use types::Instant;

use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;
use crate::{PartitionKey, Replicas, locked};

/// The moves that are queued or in progress. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct DirectoryMoves(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    moves: BTreeMap<PartitionKey, Move>,
    /// Moves that have ended without a switch, and whose copies must be disposed of.
    abandoned: Vec<Move>,
    last_sequence: u64,
    is_job_running: bool,
    /// Whether the move that is being copied is waiting. It may be holding back flushes, so it
    /// takes precedence over new moves.
    is_waiting: bool,
    /// Start time and size in bytes of the latest step, from which the throttle derives a pause.
    last_step: (Instant, u64),
    timer: Option<Instant>,
    /// Whether a timer will try again to remove the departure markers.
    is_departure_retry_scheduled: bool,
}

#[derive(Clone, Debug)]
struct Move {
    /// Identifies the request, and orders the moves.
    sequence: u64,
    hosted: Arc<HostedPartition>,
    /// Index of the destination directory.
    destination: usize,
    /// Size of the log when the move was requested.
    bytes: u64,
    /// `None` until the first step.
    copy: Option<Arc<LogMove>>,
    /// Whether the source disk failed during a step. Its directory goes offline only later.
    has_source_failed: bool,
}

impl Move {
    fn key(&self) -> PartitionKey {
        (self.hosted.topic_id, self.hosted.name.partition)
    }

    fn copied_bytes(&self) -> u64 {
        self.copy.as_deref().map_or(0, LogMove::size_bytes)
    }
}

impl State {
    fn abandon(&mut self, key: PartitionKey) {
        let removed = self.moves.remove(&key);
        self.abandoned.extend(removed);
    }

    /// Abandons `started` and returns true, unless a request has already replaced it.
    fn abandon_if_current(&mut self, started: &Move) -> bool {
        let is_current = self.current(started).is_some();
        if is_current {
            self.abandon(started.key());
        }
        is_current
    }

    /// Returns the entry for `started`, unless a request has cancelled or redirected it.
    fn current(&mut self, started: &Move) -> Option<&mut Move> {
        let current = self.moves.get_mut(&started.key());
        current.filter(|it| it.sequence == started.sequence)
    }
}

/// The reason why a move cannot start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MoveRejection {
    /// An offline directory may have another copy of the log, or the replica's disk hangs.
    Unavailable,
    /// The destination cannot hold the replica in addition to those already moving there.
    NoSpace {
        replica_bytes: u64,
        queued_bytes: u64,
        free_bytes: u64,
    },
}

/// The unfinished copy of a replica that is being moved.
#[derive(Clone, Copy, Debug)]
pub struct FutureReplica {
    /// Index of the destination directory.
    pub directory: usize,
    pub size_bytes: u64,
    /// Number of offsets that remain to be copied, or `None` if the replica's disk hangs.
    pub offset_lag: Option<i64>,
}

impl Replicas {
    /// Moves a replica to the log directory with the index `destination`. This replaces any move
    /// to another directory, and the replica's current directory only cancels that move. Returns
    /// whether anything has changed.
    pub fn request_move(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        destination: usize,
    ) -> Result<bool, MoveRejection> {
        let key = (hosted.topic_id, hosted.name.partition);
        let directory = self
            .online_directory(destination)
            .ok_or(MoveRejection::Unavailable)?;
        let free_bytes = directory.space_for_moves();
        let is_any_offline = !self.offline_directories.paths().is_empty();
        // The partition lock orders this request with the switch.
        let partition = hosted
            .lock_unless_hung()
            .ok_or(MoveRejection::Unavailable)?;
        let mut state = locked(&self.directory_moves.0);
        let planned = state
            .moves
            .get(&key)
            .filter(|it| it.hosted.serial == hosted.serial);
        if planned.map_or(hosted.directory(), |it| it.destination) == destination {
            return Ok(false);
        }
        let replica_bytes = partition.log.size_bytes();
        let is_cancellation = destination == hosted.directory();
        if !is_cancellation {
            if is_any_offline {
                return Err(MoveRejection::Unavailable);
            }
            let queued = state
                .moves
                .values()
                .filter(|it| it.destination == destination);
            let queued_bytes = queued
                .map(|it| it.bytes.saturating_sub(it.copied_bytes()))
                .sum();
            if replica_bytes + queued_bytes > free_bytes {
                return Err(MoveRejection::NoSpace {
                    replica_bytes,
                    queued_bytes,
                    free_bytes,
                });
            }
        }
        state.abandon(key);
        if !is_cancellation {
            let hosted = Arc::clone(hosted);
            state.last_sequence += 1;
            let queued = Move {
                sequence: state.last_sequence,
                hosted,
                destination,
                bytes: replica_bytes,
                copy: None,
                has_source_failed: false,
            };
            state.moves.insert(key, queued);
        }
        drop((state, partition));
        self.schedule_move_step(cx, cx.now.instant);
        Ok(true)
    }

    /// Returns the progress of a replica's move, if it has one. `partition` is its locked state,
    /// or `None` if the lock's holder hangs.
    pub fn future_replica(
        &self,
        hosted: &HostedPartition,
        partition: Option<&PartitionState>,
    ) -> Option<FutureReplica> {
        let key = (hosted.topic_id, hosted.name.partition);
        let current = locked(&self.directory_moves.0).moves.get(&key).cloned()?;
        let (size_bytes, offset_lag) = match partition.map(|it| &it.log) {
            Some(log) => {
                let position = current.copy.map(|copy| log.move_position(&copy));
                let (size_bytes, end) = position.unwrap_or((0, log.log_start_offset()));
                (size_bytes, Some(log.log_end_offset() - end))
            }
            None => (current.copied_bytes(), None),
        };
        Some(FutureReplica {
            directory: current.destination,
            size_bytes,
            offset_lag,
        })
    }

    /// Ends the move of a replica that is no longer hosted.
    pub(crate) fn abandon_move(&self, cx: &mut Context<'_>, key: PartitionKey) {
        let mut state = locked(&self.directory_moves.0);
        if state.moves.contains_key(&key) {
            state.abandon(key);
            drop(state);
            self.schedule_move_step(cx, cx.now.instant);
        }
    }

    /// Continues a move of this replica that may be waiting for the flush that has just ended.
    pub(crate) fn resume_move(&self, cx: &mut Context<'_>, hosted: &HostedPartition) {
        let state = locked(&self.directory_moves.0);
        if state.is_waiting
            && state
                .moves
                .contains_key(&(hosted.topic_id, hosted.name.partition))
        {
            drop(state);
            self.schedule_move_step(cx, cx.now.instant);
        }
    }

    fn schedule_move_step(&self, cx: &mut Context<'_>, at: Instant) {
        let mut state = locked(&self.directory_moves.0);
        if state.timer.is_none_or(|scheduled| at < scheduled) {
            state.timer = Some(at);
            drop(state);
            let event = TimerEvent::Task(Task::MoveReplicas);
            self.shared.deadlines.schedule(at, event, cx.out);
        }
    }
}

impl std::fmt::Display for MoveRejection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Unavailable => f.write_str(
                "a log directory of this broker is offline or hangs: repair it, or remove it from \
                 log.dirs",
            ),
            Self::NoSpace {
                replica_bytes,
                queued_bytes,
                free_bytes,
            } => write!(
                f,
                "the replica has {replica_bytes} bytes and other moves need {queued_bytes}, but \
                 the destination has room for {free_bytes}, because {MOVE_HEADROOM_PERCENT}% of \
                 its volume must stay free: choose another directory, or free space"
            ),
        }
    }
}
