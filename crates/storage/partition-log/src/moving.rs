//! Moves a log to another log directory while it stays in use.
//!
//! The files are copied into a `-future` directory in rounds. [`PartitionLog::continue_move`] plans
//! a round under the partition lock, and [`LogMove`] runs it as a series of disk jobs. Each plan
//! first discards whatever the log has rewritten since the previous one. Once little remains,
//! [`PartitionLog::finish_move`] copies the rest under the lock and switches directories. The copy
//! is identical byte for byte, so the log keeps its in-memory state.
//!
//! Compaction is suspended from the first plan on, because it would rewrite the files that are
//! being copied.

mod copying;
mod switch;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use types::Offset;

pub use copying::LogMove;
pub use switch::SwitchOutcome;

use crate::directory::DirectoryHandle;
use crate::error::{IoContext, LogError};
use crate::log::PartitionLog;
use crate::names::{
    CLEANED_SUFFIX, DELETED_SUFFIX, FileKind, PARTITION_METADATA, PREVIOUS_LOG_FILE, SWAP_SUFFIX,
    TEMPORARY_SUFFIX, file_name,
};

/// The switch may always copy this many bytes under the partition lock.
const SWITCH_BYTES: u64 = 1 << 20;
/// The switch may copy this many bytes if appends keep the rounds from getting shorter.
const SWITCH_BYTES_MAX: u64 = 32 << 20;

/// The share of the destination's volume that a move leaves free. It exceeds the disk reserve, so
/// that the partitions there can still be written.
pub const MOVE_HEADROOM_PERCENT: u64 = 5;

/// Returns the number of bytes that moves may add to a volume.
#[must_use]
pub fn space_for_moves(free_bytes: u64, capacity_bytes: u64) -> u64 {
    free_bytes.saturating_sub(capacity_bytes / (100 / MOVE_HEADROOM_PERCENT))
}

/// The error that ended a move. The log is still in its old directory.
#[derive(Debug, thiserror::Error)]
pub enum MoveError {
    #[error(transparent)]
    Source(LogError),
    #[error(transparent)]
    Destination(LogError),
    /// The copy may have the only remaining records of a segment.
    #[error("a segment of the log was removed or shortened during the move")]
    LostSegment,
    #[error("less than {MOVE_HEADROOM_PERCENT}% of the destination's volume would stay free")]
    NoHeadroom,
    #[error("the destination is in cordoned.log.dirs")]
    Cordoned,
    #[error("a log directory is offline")]
    Offline,
}

/// The next action of a move.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MoveProgress {
    /// Run the [`LogMove`] as a job.
    Copy,
    /// Try again when the cleaning or the flush in flight has ended.
    Wait,
    /// Call [`PartitionLog::finish_move`] without releasing the partition lock.
    Switch,
}

/// The log's link to its move. It expires when the [`LogMove`] is dropped.
#[derive(Debug, Default)]
pub(crate) struct MoveSlot {
    current: Weak<LogMove>,
    /// Whether the move has left the queue.
    has_started: bool,
    /// Whether the destination's checkpoints were written after the latest round of copying.
    has_checkpoints: bool,
    /// The lowest segment and byte position that were rewritten since the last plan.
    rewritten_from: Option<(Offset, u64)>,
    /// Whether the switch is waiting for the flush in flight, so that no other may start.
    holds_flushes: bool,
    /// Whether a segment has lost records since the move began.
    has_lost_segment: bool,
}

impl MoveSlot {
    pub(crate) fn is_copying(&self) -> bool {
        self.has_started && self.current.strong_count() > 0
    }

    pub(crate) fn holds_flushes(&self) -> bool {
        self.holds_flushes && self.is_copying()
    }

    /// Records that the segment at `base` is about to change from `position` on, other than by an
    /// append. Its indexes and all later segments count as changed too.
    pub(crate) fn note_rewrite(&mut self, base: Offset, position: u64) {
        let from = (base, position);
        self.rewritten_from = Some(self.rewritten_from.map_or(from, |lowest| lowest.min(from)));
    }

    /// Ends the move at its next step, before it drops its copy of the lost records.
    pub(crate) fn note_lost_segment(&mut self) {
        self.has_lost_segment |= self.is_copying();
    }
}

/// Returns the base offset in the name of a file that belongs to a segment.
fn base_offset_of(name: &str) -> Option<Offset> {
    name.split_once('.')?.0.parse().ok().map(Offset)
}

impl PartitionLog {
    /// Starts a move to `destination`, and does no I/O there. `unique` distinguishes the name of
    /// the `-future` directory.
    ///
    /// # Panics
    /// If the log has no topic ID.
    pub fn begin_move(
        &mut self,
        destination: &DirectoryHandle,
        unique: u128,
    ) -> Result<Arc<LogMove>, MoveError> {
        let topic_id = self.topic_id.expect("a replica has a topic ID");
        self.ensure_directory().map_err(MoveError::Source)?;
        let log_move = LogMove::new(self.files.clone(), topic_id, destination, unique);
        let log_move = Arc::new(log_move.map_err(MoveError::Destination)?);
        self.move_slot = MoveSlot {
            current: Arc::downgrade(&log_move),
            ..MoveSlot::default()
        };
        Ok(log_move)
    }

    /// Plans the next round if the previous one is complete. No job of the move may be running.
    ///
    /// # Panics
    /// If `log_move` is not the latest move of this log.
    pub fn continue_move(&mut self, log_move: &Arc<LogMove>) -> Result<MoveProgress, MoveError> {
        let is_current = self.move_slot.current.as_ptr() == Arc::as_ptr(log_move);
        assert!(is_current, "the move of {} is obsolete", self.partition());
        self.move_slot.holds_flushes = false;
        if self.move_slot.has_lost_segment {
            return Err(MoveError::LostSegment);
        }
        if log_move.has_work() {
            return Ok(MoveProgress::Copy);
        }
        self.move_slot.has_started = true;
        if self.cleaner_claim.is_occupied() {
            return Ok(MoveProgress::Wait);
        }
        let mut sizes = self.file_sizes()?;
        // Files that belong to no segment can change without notice, so the switch copies them.
        sizes.retain(|name, _| base_offset_of(name).is_some());
        let round = log_move.plan(&sizes, self.move_slot.rewritten_from.take());
        let is_short = round.previous_bytes.is_some_and(|previous| {
            round.bytes <= SWITCH_BYTES || (previous..=SWITCH_BYTES_MAX).contains(&round.bytes)
        });
        let had_checkpoints = std::mem::replace(&mut self.move_slot.has_checkpoints, is_short);
        if !is_short {
            return Ok(MoveProgress::Copy);
        }
        if !had_checkpoints {
            self.publish_to_destination(log_move);
            log_move.replace_round_with_checkpoints();
            return Ok(MoveProgress::Copy);
        }
        // A flush refers to the old directory by its path.
        if self.flush_state.in_flight.is_some() {
            self.move_slot.holds_flushes = true;
            log_move.cancel_round();
            return Ok(MoveProgress::Wait);
        }
        Ok(MoveProgress::Switch)
    }

    /// Lets the destination checkpoint the log's offsets ahead of the switch, which then rarely has
    /// to. Does nothing while an obsolete log there owns the entries.
    fn publish_to_destination(&self, log_move: &LogMove) {
        let (destination, partition) = (&log_move.destination, self.partition());
        let path = destination.path().join(partition.to_string());
        if !self.files.disk().exists(&path) {
            let offsets = self.files.environment.log_offsets(partition);
            destination
                .environment
                .publish_moving_log(partition, offsets);
        }
    }

    /// Returns the size of the copy, and the offset up to which it has records. Within a segment
    /// the offset is estimated from the copied bytes.
    #[must_use]
    pub fn move_position(&self, log_move: &LogMove) -> (u64, Offset) {
        let (mut bytes, mut end) = (0, self.log_start);
        for (index, segment) in self.segments.iter().enumerate() {
            let copied = log_move.copied_bytes(&file_name(segment.base, FileKind::Log));
            let copied = copied.min(segment.size);
            bytes += copied;
            let offsets = i128::from(self.segment_end(index) - segment.base);
            let share = offsets * i128::from(copied) / i128::from(segment.size.max(1));
            end = end.max(segment.base + i64::try_from(share).unwrap_or(0));
            if copied < segment.size {
                break;
            }
        }
        (bytes, end)
    }

    /// Returns the number of bytes to copy from each file of the log. Fails if a segment has lost
    /// bytes that the log has not noticed yet.
    fn file_sizes(&self) -> Result<BTreeMap<String, u64>, MoveError> {
        let directory = self.files.directory();
        let entries = self.files.disk().list(&directory);
        let entries = entries.context(|| format!("listing {}", directory.display()));
        let entries = entries.map_err(MoveError::Source)?;
        let transient = [
            DELETED_SUFFIX,
            CLEANED_SUFFIX,
            SWAP_SUFFIX,
            TEMPORARY_SUFFIX,
        ];
        let is_transient = |name: &str| {
            name != PREVIOUS_LOG_FILE && transient.iter().any(|suffix| name.ends_with(suffix))
        };
        let mut sizes: BTreeMap<_, _> = (entries.into_iter())
            .filter(|it| !it.is_dir && !is_transient(&it.name))
            .map(|it| (it.name, it.len))
            .collect();
        // The copy has had this file since it was created.
        sizes.remove(PARTITION_METADATA);
        let size = |base| sizes.get(&file_name(base, FileKind::Log)).copied();
        match (self.segments.iter()).any(|it| size(it.base).unwrap_or(0) < it.size) {
            true => Err(MoveError::LostSegment),
            false => Ok(sizes),
        }
    }
}
