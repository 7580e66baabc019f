//! The embedded store: a KRaft quorum of the controllers that uses Kafka's RPCs and stores its log
//! in `__cluster_metadata-0`.
//!
//! [`Quorum`] implements the Raft protocol without I/O. This module connects it to the log, the
//! state files and the network. Each commit is appended as one atomic batch, and is committed once
//! a majority of the voters has flushed it. A leader becomes the active controller when the first
//! batch of its epoch is committed.

mod actions;
mod address_checks;
mod addresses;
mod calls;
mod change_error;
mod checkpoint;
mod conflicts;
mod earlier_release;
mod epoch_repair;
mod error;
mod history_file;
mod hung_flush;
mod log;
mod missing_voters;
mod non_voters;
mod opening;
mod own_entry;
mod recovery;
mod scrubbing;
mod serve;
mod snapshotting;
mod state;
mod state_writer;
mod voter_changes;
mod voter_records;
pub mod wire;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use environment::{CallError, CallId, Endpoint, JobId, Response};
use metadata::{MetadataVersion, Record};
use quorum_core::{
    EpochHistory, Failure, LogPosition, Quorum, QuorumDescription, RequestTag, State, VoterSet,
};
use types::{BrokerId, ControllerEpoch, DirectoryId, Instant, Now, Offset, Timestamp};

use crate::{Effects, FetchedLog, LogFetch, Store, StoreEvent, Ticket};
use address_checks::AddressChecks;
use addresses::Addresses;
use calls::PendingRequest;
pub use change_error::ChangeRejection;
pub(crate) use checkpoint::snapshot_batches;
pub use checkpoint::{BootstrapMetadata, write_initial_voters};
use conflicts::Conflicts;
pub use error::EmbeddedError;
use history_file::HistoryWriter;
use log::MetadataLog;
use missing_voters::{MissingVoters, QuorumStatus};
use non_voters::NonVoterChecks;
use own_entry::OwnEntry;
pub use recovery::StoppedLog;
use scrubbing::ScrubState;
pub use serve::SnapshotPart;
use snapshotting::PendingSnapshot;
pub use state::prepare_rejoin;
use state::{StateFiles, VoterOverrides};
use state_writer::StateWriter;
use voter_changes::VoterChanges;
pub use voter_changes::VoterRequest;
pub use voter_records::{DYNAMIC_KRAFT_VERSION, Voter, VoterListener};

/// Configuration of a quorum member.
#[derive(Clone, Debug)]
pub struct EmbeddedSettings {
    pub node: BrokerId,
    /// The ID in `meta.properties` of the directory that holds the metadata log.
    pub directory_id: DirectoryId,
    /// The voters while the log has no voter set. Empty on a controller that joins a cluster.
    pub voters: BTreeMap<BrokerId, Endpoint>,
    /// `controller.quorum.bootstrap.servers`, by their negative placeholder IDs.
    pub bootstrap_servers: BTreeMap<BrokerId, Endpoint>,
    /// The name of the listener on which other controllers are reached.
    pub listener_name: String,
    /// This node's advertised controller listeners.
    pub listeners: Vec<VoterListener>,
    /// Whether the first listener's host is only the machine's name. An address that other nodes
    /// already use is then preferred.
    pub is_host_guessed: bool,
    /// `controller.quorum.auto.join.enable`.
    pub joins_automatically: bool,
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
    overrides: VoterOverrides,
    addresses: Addresses,
    address_checks: AddressChecks,
    changes: VoterChanges,
    conflicts: Conflicts,
    non_voter_checks: NonVoterChecks,
    history_writer: HistoryWriter,
    /// The history of the leader whose snapshot is being downloaded, if it has sent one.
    snapshot_history: Option<EpochHistory>,
    own_entry: OwnEntry,
    /// In-flight commits, each with the offset of its last record.
    pub(crate) pending_commits: VecDeque<(Ticket, Offset)>,
    state_writer: StateWriter,
    pending_snapshot: Option<PendingSnapshot>,
    /// Earliest time at which a failed snapshot may be retried.
    snapshot_retry_at: Instant,
    next_file_check: Instant,
    /// Whether files are lost, and could not be written again yet.
    is_rewrite_pending: bool,
    /// The requests that were dropped meanwhile. They fail afterwards.
    unsent_fetches: Vec<RequestTag>,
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

impl Embedded {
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

    #[must_use]
    pub fn voter_set(&self) -> &VoterSet {
        self.quorum.voters()
    }

    /// Returns a voter's listeners, which are empty in a static quorum.
    #[must_use]
    pub fn recorded_listeners(&self, id: BrokerId) -> &[VoterListener] {
        self.log.voters.get(id).map_or(&[], |it| &it.listeners)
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
            has_leader: self.quorum.has_leader() || self.failed || self.is_excluded(),
            is_log_empty: quorum_core::LogView::end(&self.log).offset == Offset::ZERO,
            is_dynamic: self.quorum.is_dynamic(),
            is_voter: self.quorum.is_voter(),
        };
        let mut missing = std::mem::take(&mut self.missing_voters);
        let warning = missing.poll_warning(now.instant, status, |id| self.endpoint_of(id));
        self.missing_voters = missing;
        if let Some(line) = warning {
            tracing::warn!("{line}");
        }
    }

    /// Flushes and closes the log. The member no longer participates in the quorum.
    pub fn close(&mut self) -> Result<(), EmbeddedError> {
        if std::mem::replace(&mut self.failed, true) {
            return Ok(self.log.close()?);
        }
        self.store_state_blocking()?;
        self.log.close()?;
        Ok(self.store_history_blocking()?)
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
        if let Some(rejection) = self.reject_conflicting_fetch(now, fetch) {
            return rejection;
        }
        if !self.failed {
            if self.is_from_unconfirmed_voter(now, fetch, effects) {
                // Kafka retries after this error, but exits after INVALID_REQUEST.
                return self.reject_fetch(fetch, quorum_core::QuorumError::VoterKey);
            }
            let mut actions = Vec::new();
            let quorum = &mut self.quorum;
            quorum.on_fetch(now.instant, &fetch.request, &self.log, &mut actions);
            self.resign_if_flush_hangs(now, &mut actions);
            self.execute_actions(now, actions, effects);
            self.monitor_voter(now, &fetch.request, effects);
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
                || self.history_writer.on_job_completed(now, job, result)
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
        if self.on_probe_completed(now, call, result) {
            self.execute_actions(now, Vec::new(), effects);
            return true;
        }
        let Some(pending) = self.calls.remove(&call) else {
            return self.on_non_voter_checked(now, call, result)
                || self.on_own_entry_response(now, call, result);
        };
        self.handle_response(now, &pending, result, effects);
        self.maintain_own_entry(now, effects);
        self.log_missing_voters(now);
        true
    }

    fn tick(&mut self, now: Now, effects: &mut Effects) {
        if !self.campaigning || self.failed || self.is_rewrite_pending {
            return;
        }
        if let Err(error) = self.log.remove_deleted_segments(now.instant) {
            return self.fail(&error, effects);
        }
        self.maybe_scrub(now, effects);
        self.expire_conflicts(now.instant);
        self.maybe_check_non_voters(now, effects);
        self.maybe_store_history(now, effects);
        if self.suspends_timeouts() || self.yields_to_other_quorum() {
            return;
        }
        let mut actions = Vec::new();
        for tag in self.unsent_fetches.drain(..) {
            self.quorum
                .on_failure(now.instant, tag, Failure::TimedOut, &self.log, &mut actions);
        }
        self.quorum.tick(now.instant, &self.log, &mut actions);
        self.execute_actions(now, actions, effects);
        self.log_missing_voters(now);
    }

    fn next_deadline(&self) -> Instant {
        if self.is_rewrite_pending {
            self.next_file_check
        } else if self.campaigning && !self.failed {
            let deadline = (self.log.removal_due.min(self.scrubbing.next_slice_at))
                .min(self.conflicts.next_deadline())
                .min(self.next_non_voter_check())
                .min(self.history_writer.next_deadline());
            match self.suspends_timeouts() || self.yields_to_other_quorum() {
                true => deadline,
                false => {
                    (deadline.min(self.quorum.next_deadline())).min(self.changes.next_deadline())
                }
            }
        } else {
            Instant::NEVER
        }
    }
}
