//! Takes snapshots of the metadata log. A disk job flushes the file, and the log below the snapshot
//! is dropped only after that.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use environment::{File, Job, JobId, Output};
use metadata::Record;
use quorum_core::LogPosition;
use types::{Now, Timestamp};

use super::Embedded;
use super::checkpoint::SnapshotCommit;
use super::history_file::HistoryWrite;
use crate::Effects;

/// Delay before a failed snapshot is retried. Without it, the failure would trigger the next
/// attempt immediately.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// A snapshot that has been written but is not durable yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingSnapshot {
    job: JobId,
    snapshot: LogPosition,
    /// Size of the log that the snapshot replaces.
    bytes: u64,
}

/// Makes a snapshot durable, after the history of the epochs that it replaces.
#[derive(Debug)]
struct SnapshotJob {
    history: Arc<HistoryWrite>,
    commit: SnapshotCommit,
}

impl Job for SnapshotJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        self.history.run()?;
        self.commit.run()
    }
}

impl Embedded {
    /// Writes a snapshot and starts its flush, unless another one is pending.
    pub(super) fn begin_snapshot(
        &mut self,
        now: Now,
        snapshot: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        effects: &mut Effects,
    ) -> io::Result<()> {
        if self.pending_snapshot.is_some()
            || self.failed
            || self.is_rewrite_pending
            || now.instant < self.snapshot_retry_at
        {
            return Ok(());
        }
        if let Some(commit) = self.log.write_snapshot(snapshot, written_at, records)? {
            let job = self.next_job_id();
            self.pending_snapshot = Some(PendingSnapshot {
                job,
                snapshot,
                bytes: self.log.bytes_since_snapshot,
            });
            let history = self.history_write();
            let work = Arc::new(SnapshotJob { history, commit });
            effects.outputs.push(Output::Run(job, work));
        }
        Ok(())
    }

    /// Handles the completion of a job, and returns whether it was the flush of a snapshot.
    pub(super) fn on_snapshot_flushed(
        &mut self,
        now: Now,
        job: JobId,
        result: &io::Result<()>,
    ) -> bool {
        let Some(pending) = self.pending_snapshot.take_if(|it| it.job == job) else {
            return false;
        };
        let adopted = match result {
            _ if self.failed => Ok(()),
            Ok(()) => self
                .log
                .adopt_snapshot(pending.snapshot, pending.bytes, now),
            Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
        };
        if let Err(error) = adopted {
            tracing::error!(
                "cannot complete a snapshot of the cluster's metadata: {error}. The metadata log \
                 keeps its records until a later attempt succeeds"
            );
            self.snapshot_retry_at = now.instant + RETRY_BACKOFF;
        }
        true
    }
}
