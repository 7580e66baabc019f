//! Stores the log's [`EpochHistory`], so that a restarted member knows what it has committed.
//!
//! No commit or vote waits for this file. It is written shortly after a commit, before a snapshot
//! and at shutdown. An outdated or missing file only makes the member recognize fewer conflicts.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use codec::Message as _;
use environment::{Disk, File, Job, JobId, Output};
use fail_stop::Mutex;
use protocol::records::control::LeaderChangeMessage;
use quorum_core::{EpochHistory, EpochMarker, EpochSpan};
use records::{Batch, ControlRecordType};
use types::{Instant, Now, Offset};

use super::{Embedded, wire};
use crate::Effects;

const FILE_NAME: &str = "epoch-history";
/// Delay between a change and the write, which keeps the write out of the commits of a failover.
const WRITE_DELAY: Duration = Duration::from_secs(1);

/// The content of the file.
#[derive(Debug, Default)]
pub(crate) struct StoredHistory {
    pub(super) history: EpochHistory,
    /// Whether another quorum was claiming this member.
    pub(super) is_claimed: bool,
}

impl StoredHistory {
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> io::Result<Self> {
        let path = directory.join(FILE_NAME);
        match disk.read(&path) {
            Ok(content) => Ok(Self::decode(&content).unwrap_or_else(|| {
                tracing::warn!("{} is corrupt: rebuilding it from the log", path.display());
                Self::default()
            })),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(error),
        }
    }

    pub(super) fn is_beyond(&self, log_end: Offset) -> bool {
        self.history.committed().offset > log_end
    }

    /// Returns the history, and logs an error, if the log has lost committed records.
    pub(super) fn beyond_log(&self, directory: &Path, log_end: Offset) -> Option<EpochHistory> {
        let committed = self.history.committed().offset;
        self.is_beyond(log_end).then(|| {
            tracing::error!(
                "the metadata log ends at offset {log_end}, but was committed up to {committed}: \
                 this controller does not vote until it has copied the rest. If no controller has \
                 it, stop this one and delete {}",
                directory.join(FILE_NAME).display()
            );
            self.history.clone()
        })
    }

    /// Accepts the loss of committed records, by removing a file that lists more than the log has.
    pub(super) fn remove_if_beyond(
        disk: &dyn Disk,
        directory: &Path,
        log_end: Offset,
    ) -> io::Result<()> {
        match Self::load(disk, directory)?.is_beyond(log_end) {
            true => disk.remove_file(&directory.join(FILE_NAME)),
            false => Ok(()),
        }
    }

    fn decode(content: &[u8]) -> Option<Self> {
        let (body, checksum) = content.split_last_chunk()?;
        let (is_claimed, history) = body.split_last()?;
        let stored = Self {
            history: wire::decode_history(history)?.1,
            is_claimed: *is_claimed != 0,
        };
        (crc32c::crc32c(body) == u32::from_be_bytes(*checksum)).then_some(stored)
    }
}

/// Returns the history entry for a batch of the log.
pub(super) fn batch_span(batch: &Batch) -> EpochSpan {
    let header = batch.header();
    EpochSpan {
        epoch: header.leader_epoch,
        start: header.base_offset,
        end: header.next_offset(),
        marker: decode_leader_change(batch).map(|it| EpochMarker {
            checksum: header.crc,
            is_forced: it.granting_voters.is_empty(),
        }),
    }
}

fn decode_leader_change(batch: &Batch) -> Option<LeaderChangeMessage> {
    if !batch.header().is_control() {
        return None;
    }
    let record = batch.records(0).ok()?.next()?.ok()?;
    let kind = ControlRecordType::from_key(record.key.as_deref()?)?;
    let value = (record.value).filter(|_| kind == ControlRecordType::LeaderChange)?;
    let version = i16::from_be_bytes(*value.first_chunk()?);
    LeaderChangeMessage::from_bytes(value, version).ok()
}

/// A job that writes the latest content. Several runs may overlap.
#[derive(Debug)]
pub(super) struct HistoryWrite {
    disk: Arc<dyn Disk>,
    /// Locked during a write.
    path: Mutex<PathBuf>,
    /// A leaf lock.
    content: Mutex<Vec<u8>>,
}

impl Job for HistoryWrite {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        let path = self.path.lock();
        let content = self.content.lock().clone();
        self.disk.write_atomically(&path, &content)
    }
}

#[derive(Debug)]
pub(super) struct HistoryWriter {
    write: Arc<HistoryWrite>,
    /// The history of a log that has lost committed records. The file keeps it until they are back.
    lost: Option<EpochHistory>,
    due_at: Option<Instant>,
    in_flight: Option<JobId>,
    has_failed: bool,
}

impl HistoryWriter {
    pub(super) fn new(disk: &Arc<dyn Disk>, directory: &Path, lost: Option<EpochHistory>) -> Self {
        let write = HistoryWrite {
            disk: Arc::clone(disk),
            path: Mutex::new(directory.join(FILE_NAME)),
            content: Mutex::new(Vec::new()),
        };
        Self {
            write: Arc::new(write),
            lost,
            due_at: None,
            in_flight: None,
            has_failed: false,
        }
    }

    pub(super) fn schedule(&mut self, now: Instant) {
        self.due_at.get_or_insert(now + WRITE_DELAY);
    }

    pub(super) fn next_deadline(&self) -> Instant {
        let due_at = self.due_at.filter(|_| self.in_flight.is_none());
        due_at.unwrap_or(Instant::NEVER)
    }

    /// Handles the completion of a job, and returns whether it was the write.
    pub(super) fn on_job_completed(
        &mut self,
        now: Now,
        job: JobId,
        result: &io::Result<()>,
    ) -> bool {
        if self.in_flight.take_if(|it| *it == job).is_none() {
            return false;
        }
        if let Err(error) = result {
            if !self.has_failed {
                tracing::warn!(
                    "cannot write the metadata log's {FILE_NAME}: {error}. Trying again"
                );
            }
            self.schedule(now.instant);
        }
        self.has_failed = result.is_err();
        true
    }
}

impl Embedded {
    /// Returns the job that writes the current history.
    pub(super) fn history_write(&self) -> Arc<HistoryWrite> {
        let lost = self.history_writer.lost.as_ref();
        let lost = lost.filter(|_| !self.quorum.membership().has_voting_rights);
        let history = wire::encode_history(
            self.settings.node,
            lost.unwrap_or(&self.log.history),
            usize::MAX,
        );
        let mut content = Vec::from(history);
        content.push(self.conflicts.is_claimed().into());
        content.extend(crc32c::crc32c(&content).to_be_bytes());
        *self.history_writer.write.content.lock() = content;
        Arc::clone(&self.history_writer.write)
    }

    pub(super) fn maybe_store_history(&mut self, now: Now, effects: &mut Effects) {
        if self.history_writer.next_deadline() <= now.instant {
            let job = self.next_job_id();
            effects.outputs.push(Output::Run(job, self.history_write()));
            self.history_writer.due_at = None;
            self.history_writer.in_flight = Some(job);
        }
    }

    /// Writes pending changes on the calling thread.
    pub(super) fn store_history_blocking(&self) -> io::Result<()> {
        match (self.history_writer.due_at, self.history_writer.in_flight) {
            (None, None) => Ok(()),
            _ => self.history_write().run(),
        }
    }
}
