//! The last step of a move, which runs under the partition lock.
//!
//! Each of these steps is durable before the next one starts:
//!
//! 1. The copy is completed, and the destination's checkpoints get the log's offsets.
//! 2. The source gets a departure marker, which names the destination.
//! 3. The `-future` directory is renamed to the log's name. This commits the move.
//! 4. After the lock is released, the caller renames the old directory to `-delete`.
//!
//! A log is therefore never under its own name unless it is complete, and if two directories have
//! it, the marker identifies the obsolete one.

use std::sync::Arc;

use types::{Now, Offset};

use super::{LogMove, MoveError, MoveSlot};
use crate::directory::departures;
use crate::directory::strays::{StrayReason, mark_stray};
use crate::environment::{LogOffsets, LogState};
use crate::error::{IoContext, LogError};
use crate::files::LogFiles;
use crate::log::PartitionLog;
use crate::owner_marker;
use crate::segment_list::ListVersion;

/// The result of a switch after which the log belongs to the destination.
#[derive(Debug)]
pub enum SwitchOutcome {
    /// The caller must now call [`crate::DirectoryHandle::delete_obsolete_log`] on the source.
    Moved,
    /// It is unknown which copy a restart will use. Both are complete, and neither may be written
    /// to: the caller must close the replica before it releases the partition lock.
    DestinationFailed(LogError),
}

impl PartitionLog {
    /// Completes the copy and switches to it (blocking), after [`super::MoveProgress::Switch`].
    /// After an error the log is unchanged, and the move cannot continue.
    pub fn finish_move(
        &mut self,
        log_move: &LogMove,
        high_watermark: Offset,
        now: Now,
    ) -> Result<SwitchOutcome, MoveError> {
        let mut sizes = self.file_sizes()?;
        sizes.retain(|name, _| !name.starts_with(owner_marker::PREFIX));
        log_move.plan(&sizes, self.move_slot.rewritten_from.take());
        log_move.finish_round()?;
        let target = LogFiles::new(
            Arc::clone(&log_move.destination.environment),
            self.partition().clone(),
        );
        let prepared = self.prepare_destination(log_move, &target, high_watermark, now);
        prepared.map_err(MoveError::Destination)?;
        let replica = (log_move.topic_id, self.partition().partition);
        departures::add(&self.files.environment, replica, log_move.destination.id())
            .map_err(MoveError::Source)?;
        let disk = target.disk();
        let renamed = disk.rename(log_move.path(), &target.directory());
        let committed = match renamed.context(|| format!("renaming {}", log_move.path().display()))
        {
            Err(error) if !error.is_disk_failure() => return Err(MoveError::Destination(error)),
            Err(error) => Err(error),
            Ok(()) => target.environment.sync(),
        };
        self.release_files();
        self.unlist_as_recent();
        self.files = target;
        self.identify_copy();
        self.move_slot = MoveSlot::default();
        self.segment_list_version = ListVersion::default();
        let marked = committed.and_then(|()| self.ensure_owner_marker(&[]));
        if let Err(error) = marked.and_then(|()| self.save_segment_list()) {
            return Ok(SwitchOutcome::DestinationFailed(error));
        }
        self.create_active_marker();
        self.forget_old_files();
        self.publish_state(LogState::Open);
        Ok(SwitchOutcome::Moved)
    }

    /// Frees the log's name in the destination, and durably checkpoints its offsets there.
    fn prepare_destination(
        &self,
        log_move: &LogMove,
        target: &LogFiles,
        high_watermark: Offset,
        now: Now,
    ) -> Result<(), LogError> {
        let (environment, partition) = (&target.environment, self.partition());
        log_move
            .destination
            .complete_departure(log_move.topic_id, partition)?;
        if target.disk().exists(&target.directory()) {
            mark_stray(
                environment,
                partition,
                log_move.topic_id,
                StrayReason::Duplicate,
                now,
            )?;
            // Otherwise a crash could leave the marker pointing at this obsolete log.
            environment.sync()?;
        }
        self.publish_state(LogState::Open);
        let offsets = LogOffsets {
            high_watermark: Some(high_watermark),
            ..self.files.environment.log_offsets(partition)
        };
        environment.checkpoint_moving_log(partition, offsets)?;
        let cleaned = self.files.environment.cleaner_offsets.get(partition);
        environment
            .cleaner_offsets
            .update(environment, partition, |_| cleaned)
    }

    /// Drops the state that refers to the files in the old directory.
    fn forget_old_files(&mut self) {
        if let Some(writer) = &mut self.writer {
            writer.reservation = None;
        }
        self.segments_pending_removal.clear();
        self.position_cache.clear();
        // A scrub in flight has read the old files.
        self.replacement_count += 1;
    }
}
