//! The embedded store: a KRaft quorum of the controllers that uses Kafka's RPCs and stores its log
//! in `__cluster_metadata-0`.
//!
//! [`Quorum`] implements the Raft protocol without I/O. This module connects it to the log, the
//! state files and the network. Each commit is appended as one atomic batch, and is committed once
//! a majority of the voters has flushed it. A leader becomes the active controller when the first
//! batch of its epoch is committed.

mod actions;
mod checkpoint;
mod hung_flush;
mod log;
mod missing_voters;
mod scrubbing;
mod serve;
mod snapshotting;
mod state;
mod state_writer;
mod voter_records;
pub mod wire;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::{CallError, CallId, Disk, Endpoint, JobId, Response};
use metadata::{MetadataVersion, Record};
use partition_log::{LogError, PartitionLog};
use quorum_core::{
    ElectionState, LogPosition, Membership, Quorum, QuorumDescription, QuorumSettings, RequestTag,
    State,
};
use types::{BrokerId, ControllerEpoch, Instant, Now, Offset, Timestamp};

use crate::{Effects, FetchedLog, LogFetch, Store, StoreEvent, Ticket};
pub use checkpoint::BootstrapMetadata;
pub(crate) use checkpoint::snapshot_batches;
use log::MetadataLog;
use missing_voters::{MissingVoters, QuorumStatus};
use scrubbing::ScrubState;
pub use serve::SnapshotPart;
use snapshotting::PendingSnapshot;
use state::StateFiles;
use state_writer::StateWriter;
pub use voter_records::stored_voters;

/// Configuration of a quorum member.
#[derive(Clone, Debug)]
pub struct EmbeddedSettings {
    pub node: BrokerId,
    pub voters: BTreeMap<BrokerId, Endpoint>,
    /// ID of the cluster that this node belongs to, if known.
    pub cluster_id: Option<String>,
    /// ID to assign to a new cluster if this node becomes its first leader.
    pub proposed_cluster_id: String,
    /// `controller.quorum.election.timeout.ms`.
    pub election_timeout: Duration,
    /// `controller.quorum.election.backoff.max.ms`.
    pub election_backoff_max: Duration,
    /// `controller.quorum.fetch.timeout.ms`.
    pub fetch_timeout: Duration,
    /// `controller.quorum.fetch.max.bytes`.
    pub fetch_bytes_max: i32,
    /// `controller.quorum.fetch.snapshot.max.bytes`.
    pub fetch_snapshot_bytes_max: i32,
    /// `controller.quorum.retry.backoff.ms`. Must not be zero.
    pub retry_backoff: Duration,
    /// Directory of the metadata log and the quorum state files.
    pub directory: PathBuf,
    /// Directory of any topic partition on this node. If one exists, the cluster is not new, so an
    /// empty metadata log indicates data loss.
    pub existing_partition_dir: Option<PathBuf>,
    /// `highwater.scrub.interval.ms`: the period within which the whole log is verified. `None`
    /// disables scrubbing.
    pub scrub_interval: Option<Duration>,
    /// Seed for randomized election timeouts.
    pub seed: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum EmbeddedError {
    #[error("the metadata log: {0}")]
    Log(LogError),
    /// I/O on a snapshot or state file failed.
    #[error("the metadata log: {0}")]
    Io(io::Error),
    /// The log contains unreadable data.
    #[error("the metadata log: {0}")]
    Corrupt(String),
    /// There is a gap between the latest snapshot and the log start offset.
    #[error(
        "{} lacks a snapshot: its log begins at offset {log_start}, but its newest snapshot ends \
         before offset {snapshot_end}. Restore the missing .checkpoint file, or move the directory \
         away, so that this controller copies the metadata from the others",
        directory.display()
    )]
    MissingSnapshot {
        directory: PathBuf,
        log_start: Offset,
        /// End offset of the latest snapshot.
        snapshot_end: Offset,
    },
    /// The metadata log of an existing cluster is missing, and there is no other voter to copy it
    /// from.
    #[error(
        "{} has no metadata log, but log.dirs has partitions, such as {}: the metadata of this \
         cluster is lost. Nothing was changed. Restore the directory from a backup. To start a new \
         cluster instead, move the directories of all partitions out of log.dirs first",
        directory.display(),
        partition.display()
    )]
    LogLost {
        directory: PathBuf,
        /// A partition directory, which shows that the cluster is not new.
        partition: PathBuf,
    },
    /// The directory belongs to another cluster.
    #[error(
        "{} belongs to cluster {found}, but this node belongs to cluster {expected}. Correct \
         metadata.log.dir (or log.dirs)",
        directory.display()
    )]
    ClusterIdMismatch {
        directory: PathBuf,
        /// Cluster ID stored in the directory.
        found: String,
        /// Cluster ID of this node.
        expected: String,
    },
    /// The leader sent records that are corrupt or do not continue the log.
    #[error("the metadata log: {0}")]
    InvalidRecords(String),
}

impl From<LogError> for EmbeddedError {
    fn from(error: LogError) -> Self {
        Self::Log(error)
    }
}

impl From<io::Error> for EmbeddedError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// An in-flight request to another voter.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingRequest {
    pub(crate) tag: RequestTag,
    pub(crate) api: wire::Api,
}

/// A [`Store`] backed by one member of a KRaft quorum.
#[derive(Debug)]
pub struct Embedded {
    pub(crate) settings: EmbeddedSettings,
    pub(crate) quorum: Quorum,
    pub(crate) log: MetadataLog,
    bootstrap_metadata: BootstrapMetadata,
    /// Latest `metadata.version` that this member knows to be committed.
    pub(crate) metadata_version: Option<MetadataVersion>,
    pub(crate) files: StateFiles,
    /// In-flight commits, each with the offset of its last record.
    pub(crate) pending_commits: VecDeque<(Ticket, Offset)>,
    state_writer: StateWriter,
    pending_snapshot: Option<PendingSnapshot>,
    /// Earliest time at which a failed snapshot may be retried.
    snapshot_retry_at: Instant,
    /// The in-flight flush and the offset up to which it covers the log. Truncation lowers the
    /// offset.
    pub(crate) in_flight_flush: Option<(JobId, Offset)>,
    flush_began_at: Instant,
    pub(crate) next_job_number: u64,
    pub(crate) scrubbing: ScrubState,
    missing_voters: MissingVoters,
    pub(crate) calls: BTreeMap<CallId, PendingRequest>,
    pub(crate) next_call: u64,
    /// Records or snapshot bytes of the response that is being handled.
    pub(crate) response_payload: Option<Bytes>,
    /// Epoch reported in [`StoreEvent::Elected`], until leadership is lost.
    pub(crate) elected_epoch: Option<ControllerEpoch>,
    campaigning: bool,
    pub(crate) failed: bool,
}

fn quorum_settings(settings: &EmbeddedSettings, may_bootstrap: bool) -> QuorumSettings {
    QuorumSettings {
        node: settings.node,
        voters: settings.voters.keys().copied().collect(),
        election_timeout: settings.election_timeout,
        election_backoff_max: settings.election_backoff_max,
        fetch_timeout: settings.fetch_timeout,
        retry_backoff: settings.retry_backoff,
        proposed_cluster_id: settings.proposed_cluster_id.clone(),
        may_bootstrap,
        seed: settings.seed,
    }
}

impl Embedded {
    /// Opens a quorum member and reports its latest snapshot in `effects`.
    ///
    /// Fails if the directory is corrupt, is incomplete or belongs to another cluster.
    pub fn open(
        settings: EmbeddedSettings,
        disk: Arc<dyn Disk>,
        log: PartitionLog,
        now: Now,
        effects: &mut Effects,
    ) -> Result<Self, EmbeddedError> {
        let directory = settings.directory.clone();
        let files = StateFiles::new(directory.clone());
        let election = files.load_election(&*disk)?;
        let membership = files.load_membership(&*disk)?;
        let formatted = checkpoint::read_bootstrap_metadata(&*disk, &directory)?;
        let (log, snapshot) = MetadataLog::load(disk, log, directory.clone(), now)?;
        let may_bootstrap = !log.has_no_data() || settings.existing_partition_dir.is_none();
        if !may_bootstrap {
            handle_lost_log(&settings)?;
        }
        if election.is_none() {
            log.create_directory(&directory)?;
        }
        let mut election = election.unwrap_or_default();
        let log_epoch = quorum_core::LogView::end(&log).epoch;
        if election.epoch < log_epoch {
            // The log has a newer epoch than the state file, so the file was lost. Resume at the
            // log's epoch. Forgetting the vote is safe, as that epoch has already had a leader.
            election = ElectionState {
                epoch: log_epoch,
                leader: None,
                voted: None,
            };
        }
        let mut membership = recover_membership(membership, &settings, &election, &log)?;
        membership.has_voting_rights &= may_bootstrap;
        let quorum_settings = quorum_settings(&settings, may_bootstrap);
        let durable_epoch = election.epoch;
        let quorum = Quorum::new(quorum_settings, election, membership, now.instant);
        let scrubbing = ScrubState::new(settings.scrub_interval, now.instant);
        let mut member = Self {
            metadata_version: None,
            settings,
            scrubbing,
            quorum,
            log,
            bootstrap_metadata: formatted,
            files,
            pending_commits: VecDeque::new(),
            state_writer: StateWriter::new(durable_epoch),
            pending_snapshot: None,
            snapshot_retry_at: now.instant,
            in_flight_flush: None,
            flush_began_at: now.instant,
            next_job_number: 0,
            missing_voters: MissingVoters::default(),
            calls: BTreeMap::new(),
            next_call: 0,
            response_payload: None,
            elected_epoch: None,
            campaigning: false,
            failed: false,
        };
        if let Some((at, records)) = snapshot {
            member.update_metadata_version(&records);
            effects.events.push(snapshot_event(at, records));
        }
        Ok(member)
    }

    /// Returns the cluster ID once a record is known to be committed under it. From then on, other
    /// IDs are rejected.
    #[must_use]
    pub fn cluster_id(&self) -> Option<&str> {
        let membership = self.quorum.membership();
        let id = membership.cluster_id.as_deref();
        id.filter(|_| membership.is_cluster_id_committed)
    }

    #[must_use]
    pub fn state(&self) -> State {
        self.quorum.state()
    }

    /// Returns the newest durable epoch and its leader, if known. An epoch that is not durable is
    /// never reported: if a restart reverted it, a broker that had seen it would keep rejecting the
    /// active controller.
    #[must_use]
    pub fn leader(&self) -> (ControllerEpoch, Option<BrokerId>) {
        let leader = self.quorum.leader().filter(|_| self.is_epoch_durable());
        (ControllerEpoch(self.state_writer.durable_epoch.0), leader)
    }

    /// Returns the state of the quorum, or `None` if this member is not the leader.
    #[must_use]
    pub fn describe(&self, now: Now) -> Option<QuorumDescription> {
        let mut description = self.quorum.describe(now.instant, &self.log)?;
        self.report_overdue_flush_as_lag(now, &mut description);
        Some(description)
    }

    /// Returns the voters and their endpoints.
    #[must_use]
    pub fn voters(&self) -> &BTreeMap<BrokerId, Endpoint> {
        &self.settings.voters
    }

    /// Returns the metadata with which a new cluster is initialized.
    #[must_use]
    pub fn bootstrap_metadata(&self) -> &BootstrapMetadata {
        &self.bootstrap_metadata
    }

    /// Returns whether this member has resigned and is still notifying the other voters.
    #[must_use]
    pub fn is_handing_over(&self) -> bool {
        let mut calls = self.calls.values();
        calls.any(|pending| pending.api == wire::Api::EndQuorumEpoch)
            || self.state_writer.holds_end_epoch()
    }

    /// Logs which voters are unreachable while the quorum has no leader.
    fn log_missing_voters(&mut self, now: Now) {
        let status = QuorumStatus {
            has_leader: self.quorum.has_leader() || self.failed,
            is_log_empty: quorum_core::LogView::end(&self.log).offset == Offset::ZERO,
        };
        let voters = &self.settings.voters;
        if let Some(line) = self
            .missing_voters
            .poll_warning(now.instant, status, voters)
        {
            tracing::warn!("{line}");
        }
    }

    /// Flushes and closes the log. The member no longer participates in the quorum.
    pub fn close(&mut self) -> Result<(), EmbeddedError> {
        if !std::mem::replace(&mut self.failed, true) {
            self.store_state_blocking()?;
        }
        Ok(self.log.close()?)
    }
}

/// Handles an empty metadata log on a node that has partitions. Fails if there is no other voter to
/// copy the log from, because starting would create a new cluster.
fn handle_lost_log(settings: &EmbeddedSettings) -> Result<(), EmbeddedError> {
    let directory = settings.directory.clone();
    let partition = settings.existing_partition_dir.clone().unwrap_or_default();
    if settings.voters.keys().all(|voter| *voter == settings.node) {
        return Err(EmbeddedError::LogLost {
            directory,
            partition,
        });
    }
    tracing::error!(
        directory = %directory.display(), partition = %partition.display(),
        "the metadata log is empty, but log.dirs has partitions: the log was lost, and this \
         controller copies it from the others. If none of them has it, restore this directory from \
         a backup"
    );
    Ok(())
}

/// Recovers the membership from the state file, the log and the node's settings.
fn recover_membership(
    stored: Option<Membership>,
    settings: &EmbeddedSettings,
    election: &ElectionState,
    log: &MetadataLog,
) -> Result<Membership, EmbeddedError> {
    // A directory created by Kafka has no `voter-state` file. The node may vote if it has a log or
    // a stored vote, because either shows that the directory was not wiped.
    let has_state = !log.has_no_data() || election.voted.is_some();
    let mut membership = stored.unwrap_or(Membership {
        has_voting_rights: has_state,
        ..Membership::default()
    });
    membership.has_voting_rights |= election.voted.is_some();
    let Some(expected) = settings.cluster_id.clone() else {
        return Ok(membership);
    };
    match membership.cluster_id {
        Some(found) if membership.is_cluster_id_committed && found != expected => {
            Err(EmbeddedError::ClusterIdMismatch {
                directory: settings.directory.clone(),
                found,
                expected,
            })
        }
        _ => Ok(Membership {
            cluster_id: Some(expected),
            is_cluster_id_committed: true,
            has_voting_rights: membership.has_voting_rights,
        }),
    }
}

pub(crate) fn snapshot_event(at: LogPosition, records: Vec<Record>) -> StoreEvent {
    StoreEvent::Snapshot {
        last_offset: Offset(at.offset.0 - 1),
        epoch: ControllerEpoch(at.epoch.0),
        records,
    }
}

impl Store for Embedded {
    fn campaign(&mut self, now: Now, effects: &mut Effects) {
        self.campaigning = true;
        self.tick(now, effects);
    }

    fn commit(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
        effects: &mut Effects,
    ) {
        let leading = self
            .quorum
            .established_epoch()
            .map(|won| ControllerEpoch(won.0));
        if leading != Some(epoch) || self.failed {
            effects
                .events
                .push(StoreEvent::PartiallyCommitted { ticket, records: 0 });
            return;
        }
        if records.is_empty() {
            let last_offset = Offset(self.next_offset().0 - 1);
            effects.events.push(StoreEvent::Committed {
                ticket,
                last_offset,
            });
            return;
        }
        match self.log.append(self.quorum.epoch(), records, now) {
            Ok(last_offset) => {
                self.pending_commits.push_back((ticket, last_offset));
                let mut actions = Vec::new();
                self.quorum
                    .on_appended(now.instant, &self.log, &mut actions);
                self.execute_actions(now, actions, effects);
            }
            Err(error) => {
                effects.events.push(StoreEvent::OutcomeUnknown { ticket });
                self.fail(&error, effects);
            }
        }
    }

    fn resign(&mut self, now: Now, epoch: ControllerEpoch, effects: &mut Effects) {
        if self.quorum.epoch().0 == epoch.0 {
            let mut actions = Vec::new();
            self.quorum.resign(now.instant, &mut actions);
            self.execute_actions(now, actions, effects);
        }
    }

    fn next_offset(&self) -> Offset {
        quorum_core::LogView::end(&self.log).offset
    }

    fn fetch(&mut self, now: Now, fetch: &LogFetch, effects: &mut Effects) -> FetchedLog {
        if !self.failed {
            let mut actions = Vec::new();
            let quorum = &mut self.quorum;
            quorum.on_fetch(now.instant, &fetch.request, &self.log, &mut actions);
            self.resign_if_flush_hangs(now, &mut actions);
            self.execute_actions(now, actions, effects);
        }
        self.handle_fetch(fetch, effects)
    }

    fn retry_fetch(&mut self, _now: Now, fetch: &LogFetch, effects: &mut Effects) -> FetchedLog {
        self.handle_fetch(fetch, effects)
    }

    fn save_snapshot(
        &mut self,
        now: Now,
        last: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        effects: &mut Effects,
    ) -> io::Result<()> {
        let snapshot = LogPosition {
            epoch: last.epoch,
            offset: last.offset.next(),
        };
        self.begin_snapshot(now, snapshot, written_at, records, effects)
    }

    fn bytes_since_snapshot(&self) -> u64 {
        self.log.bytes_since_snapshot
    }

    fn needs_snapshot(&self) -> bool {
        self.log.is_corrupt() && self.pending_snapshot.is_none()
    }

    fn on_job_completed(
        &mut self,
        now: Now,
        job: JobId,
        result: &io::Result<()>,
        effects: &mut Effects,
    ) -> bool {
        let Some((_, up_to)) = self.in_flight_flush.filter(|(pending, _)| *pending == job) else {
            return self.on_state_stored(now, job, result, effects)
                || self.on_snapshot_flushed(now, job, result)
                || self.on_scrubbed(now, job, result, effects);
        };
        self.in_flight_flush = None;
        if let Err(error) = result {
            // The state of the disk is now unknown, and a later successful flush would prove
            // nothing.
            let error = io::Error::new(error.kind(), format!("flushing failed: {error}"));
            self.fail(&EmbeddedError::Io(error), effects);
            return true;
        }
        self.log.finish_flush(up_to);
        let mut actions = Vec::new();
        self.quorum.on_flushed(now.instant, &self.log, &mut actions);
        self.execute_actions(now, actions, effects);
        true
    }

    fn on_call_completed(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) -> bool {
        let Some(pending) = self.calls.remove(&call) else {
            return false;
        };
        if let Some(voter) = self.quorum.request_destination(pending.tag) {
            self.missing_voters
                .record_result(voter, result.as_ref().err());
        }
        self.handle_response(now, pending, result, effects);
        self.log_missing_voters(now);
        true
    }

    fn tick(&mut self, now: Now, effects: &mut Effects) {
        if !self.campaigning || self.failed {
            return;
        }
        if let Err(error) = self.log.remove_deleted_segments(now.instant) {
            return self.fail(&error, effects);
        }
        self.maybe_scrub(now, effects);
        if self.suspends_timeouts() {
            return;
        }
        let mut actions = Vec::new();
        self.quorum.tick(now.instant, &self.log, &mut actions);
        self.execute_actions(now, actions, effects);
        self.log_missing_voters(now);
    }

    fn next_deadline(&self) -> Instant {
        if self.campaigning && !self.failed {
            let deadline = self.log.removal_due.min(self.scrubbing.next_slice_at);
            match self.suspends_timeouts() {
                true => deadline,
                false => deadline.min(self.quorum.next_deadline()),
            }
        } else {
            Instant::NEVER
        }
    }
}
