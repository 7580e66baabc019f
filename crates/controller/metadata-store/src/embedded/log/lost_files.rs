//! Writes the files of a running member again if they were removed or shortened.
//!
//! The controller has the result of all committed records in memory, and the log has the others.
//! If the same command has run on all voters, these are the last copies. Until they are
//! written, the member therefore does not lead, fetch or exit. If another copy has replaced the
//! whole directory, the member exits instead, so that the next start uses that copy.

use std::time::Duration;

use environment::Job as _;
use metadata::{Image, Record};
use partition_log::LogError;
use quorum_core::LogPosition;
use types::{Instant, Now, Offset, Timestamp};

use super::MetadataLog;
use crate::Effects;
use crate::embedded::{Embedded, EmbeddedError};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl MetadataLog {
    pub(crate) fn has_lost_files(&self) -> bool {
        self.has_lost_segments
            || self.log.segment_check(..).finds_loss().unwrap_or(false)
            || self.checkpoints.is_latest_lost(&*self.disk)
    }

    /// Returns whether a snapshot that ends at `offset` and the unreported batches make up the log.
    fn continues_at(&self, offset: Offset) -> bool {
        self.unreported()
            .next()
            .map_or(self.end_offset, |it| it.base_offset)
            == offset
    }

    /// Replaces the committed records with a snapshot (blocking). Can be repeated after an error.
    fn rewrite_snapshot(
        &mut self,
        snapshot: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        now: Now,
    ) -> Result<(), LogError> {
        let failed = |error| LogError::storage("writing a snapshot of the metadata", error);
        self.has_lost_segments |= self.log.segment_check(..).finds_loss().unwrap_or(false);
        self.log.isolate_missing_files(now)?;
        self.snapshot_is_corrupt = snapshot.offset > Offset::ZERO;
        if self.snapshot_is_corrupt
            && let Some(commit) = self
                .write_snapshot(snapshot, written_at, records)
                .map_err(failed)?
        {
            commit.run().map_err(failed)?;
            self.adopt_snapshot(snapshot, self.bytes_since_snapshot, now)
                .map_err(failed)?;
        }
        Ok(())
    }

    /// Replaces lost segments with the unreported batches, which begin at `start` (blocking).
    fn rewrite_segments(&mut self, start: Offset, now: Now) -> Result<(), LogError> {
        if std::mem::take(&mut self.has_lost_segments) {
            self.log.truncate_fully_and_start_at(start, now)?;
            for (batch, _) in &self.uncommitted {
                self.log
                    .append_as_follower(std::slice::from_ref(batch), now)?;
            }
            self.log.close_clean()?;
        }
        Ok(())
    }
}

impl Embedded {
    /// Returns whether [`Self::rewrite_files`] must be called now. Checks only once a second,
    /// unless an append or an exit is imminent.
    pub fn has_lost_files(&mut self, now: Instant, is_urgent: bool) -> bool {
        let is_due = match self.is_rewrite_pending {
            true => self.next_file_check <= now,
            false => is_urgent || self.next_file_check <= now && !self.failed,
        };
        if !is_due {
            return false;
        }
        self.next_file_check = now + CHECK_INTERVAL;
        self.is_rewrite_pending = self.log.has_lost_files();
        self.is_rewrite_pending && self.pending_snapshot.is_none()
    }

    /// Returns whether lost files could not be written yet.
    #[must_use]
    pub fn is_rewrite_pending(&self) -> bool {
        self.is_rewrite_pending
    }

    /// Returns whether the process must keep running because lost files are not written yet. The
    /// member then does nothing else.
    pub fn defer_exit(&mut self) -> bool {
        self.failed |= self.is_rewrite_pending;
        self.is_rewrite_pending
    }

    /// Writes all files again (blocking). `image` is the result of the log up to `last`.
    pub fn rewrite_files(
        &mut self,
        now: Now,
        last: LogPosition,
        written_at: Timestamp,
        image: &Image,
        effects: &mut Effects,
    ) {
        let snapshot = LogPosition {
            offset: last.offset.next(),
            ..last
        };
        self.is_rewrite_pending = false;
        if let Err(error) = self.log.log.protect_directory() {
            return self.fail(&error, effects);
        }
        // Only a bootstrap and the copy from ZooKeeper are transactions, and both can be repeated.
        if image.open_transaction().is_some() || !self.log.continues_at(snapshot.offset) {
            return;
        }
        tracing::error!(name: "metadata files are missing",
            "files in {} were removed or shortened: writing them again from memory",
            self.settings.directory.display());
        let rewritten = match self.log.rewrite_snapshot(
            snapshot,
            written_at,
            &mut image.records(),
            now,
        ) {
            Err(error @ LogError::Frozen(_)) => Err(error),
            Err(error) if !error.is_disk_failure() => {
                tracing::error!(
                    "{error}. This controller has its metadata only in memory, and does not lead \
                     until it is written: free some space, and do not stop it"
                );
                self.is_rewrite_pending = true;
                let mut actions = Vec::new();
                self.quorum.resign(now.instant, &mut actions);
                return self.execute_actions(now, actions, effects);
            }
            written => written.and_then(|()| self.log.rewrite_segments(snapshot.offset, now)),
        };
        if let Err(error) = rewritten
            .map_err(EmbeddedError::Log)
            .and_then(|()| self.rewrite_state_files())
        {
            self.fail(&error, effects);
        }
    }

    fn rewrite_state_files(&mut self) -> Result<(), EmbeddedError> {
        self.state_writer.unsaved.election = Some(self.quorum.election());
        self.state_writer.unsaved.membership = Some(self.quorum.membership().clone());
        self.store_state_blocking()?;
        Ok(self.history_write().run()?)
    }
}
