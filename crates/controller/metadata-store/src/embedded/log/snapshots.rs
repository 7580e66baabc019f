//! Writes, installs and verifies the snapshots of a metadata log.

use std::io;
use std::sync::Arc;

use metadata::Record;
use quorum_core::{EpochHistory, LogPosition};
use types::{Now, Timestamp};

use super::MetadataLog;
use crate::embedded::EmbeddedError;
use crate::embedded::checkpoint::SnapshotCommit;
use crate::embedded::voter_records::VoterHistory;

impl MetadataLog {
    /// Installs a fully fetched snapshot, restarts the log at its end offset, and returns its
    /// records.
    pub(crate) fn install_snapshot(
        &mut self,
        snapshot: LogPosition,
        leader_history: Option<&EpochHistory>,
        now: Now,
    ) -> Result<Vec<Record>, EmbeddedError> {
        let disk = Arc::clone(&self.disk);
        let (records, voters) = self.checkpoints.finish_fetched_snapshot(&disk, snapshot)?;
        self.voters = VoterHistory::of_snapshot(voters);
        self.log.truncate_fully_and_start_at(snapshot.offset, now)?;
        self.removal_due = now.instant;
        self.end_offset = snapshot.offset;
        self.epochs = vec![(snapshot.epoch, snapshot.offset)];
        self.history = (leader_history.unwrap_or(&self.history)).up_to_snapshot(snapshot);
        self.uncommitted.clear();
        self.bytes_since_snapshot = 0;
        self.snapshot_is_corrupt = false;
        self.checkpoints.remove_older_snapshots(&*disk)?;
        Ok(records)
    }

    /// Verifies the latest snapshot, and returns a description of the problem if it is corrupt or
    /// missing.
    pub(crate) fn check_snapshot(&mut self) -> io::Result<Option<String>> {
        let Some(latest) = self.checkpoints.latest() else {
            return Ok(None);
        };
        let Err(error) = self.checkpoints.verify(&*self.disk, latest) else {
            return Ok(None);
        };
        match error.kind() {
            io::ErrorKind::InvalidData | io::ErrorKind::NotFound => {
                self.snapshot_is_corrupt = true;
                Ok(Some(error.to_string()))
            }
            _ => Err(error),
        }
    }

    /// Writes a snapshot without flushing it, and returns the job that makes it durable. Returns
    /// `None` if an intact snapshot already covers the offset.
    pub(crate) fn write_snapshot(
        &self,
        snapshot: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
    ) -> io::Result<Option<SnapshotCommit>> {
        let latest = self.checkpoints.latest().map(|latest| latest.offset);
        let replaces = self.snapshot_is_corrupt && latest == Some(snapshot.offset);
        if latest >= Some(snapshot.offset) && !replaces {
            return Ok(None);
        }
        let voters = self.voters.snapshot_records(snapshot.offset);
        self.checkpoints
            .write(&self.disk, snapshot, written_at, &voters, records)
            .map(Some)
    }

    /// Switches to a durable snapshot and deletes the log below it. `bytes` is the size of the
    /// deleted log.
    pub(crate) fn adopt_snapshot(
        &mut self,
        snapshot: LogPosition,
        bytes: u64,
        now: Now,
    ) -> io::Result<()> {
        let disk = Arc::clone(&self.disk);
        self.checkpoints.add(&*disk, snapshot)?;
        if self.checkpoints.latest() != Some(snapshot) {
            // A newer snapshot has been fetched from the leader in the meantime.
            return self.checkpoints.remove_older_snapshots(&*disk);
        }
        self.bytes_since_snapshot = self.bytes_since_snapshot.saturating_sub(bytes);
        self.snapshot_is_corrupt = false;
        self.log
            .advance_log_start(snapshot.offset, now)
            .map_err(io::Error::other)?;
        self.removal_due = now.instant;
        let kept = self
            .epochs
            .partition_point(|(_, start)| *start <= snapshot.offset);
        self.epochs.drain(..kept.saturating_sub(1));
        self.checkpoints.remove_older_snapshots(&*disk)
    }
}
