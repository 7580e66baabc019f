//! The store that keeps the cluster's metadata in ZooKeeper, using the znode layout of Kafka 3.9.
//!
//! The active controller is the node that created the ephemeral `/controller` znode. The same write
//! bumps `/controller_epoch`, and every later write checks that znode's version, which fences
//! earlier controllers. Standby nodes cache the znodes, so a failover only has to read the latest
//! changes.
//!
//! Brokers do not read the metadata from ZooKeeper. The active controller serves it as a metadata
//! log that starts at offset `epoch << 32` with a snapshot of the znodes, followed by the batches
//! committed since.

mod chunks;
mod commits;
mod election;
mod export;
mod external_changes;
mod external_requests;
mod handover;
mod id_conflict;
mod import;
mod leader_state;
mod loading;
mod migration;
mod notifications;
mod operations;
mod partition_writes;
mod served_log;
mod sessions;
mod standby;
pub(crate) mod znodes;

use std::collections::BTreeMap;
use std::io;

use environment::{
    CallError, CallId, OperationId, Output, Response, SessionNumber, ZookeeperClientSettings,
    ZookeeperEvent, ZookeeperRequest,
};
use metadata::{Position, Record};
use quorum_core::LogPosition;
use types::{BrokerId, ControllerEpoch, Instant, Now, Offset, Timestamp};

use crate::{Effects, FetchedLog, LogFetch, SessionEpoch, Store, StoreEvent, StoreSession, Ticket};
pub use export::{ExportPlan, plan_export};
use handover::Handover;
pub use handover::QuorumClaim;
use id_conflict::{IdOwner, SessionFiles};
pub use import::{
    ImportBlocker, ImportPlan, SkippedZnodes, ZnodeTree, ignore_deletion_markers, plan_import,
};
pub use leader_state::{GROUP_ID_BYTES_MAX, TOPIC_BYTES_MAX};
use leader_state::{LeaderState, Term};
use loading::ServedMetadata;
pub use migration::{
    MigrationCommand, MigrationDriver, MigrationPlan, MigrationSettings, MigrationSummary,
    QuorumView, migration_id, plan_migration_command,
};
use operations::OperationPurpose;
use sessions::BrokerSession;
use znodes::ZnodeCache;
pub use znodes::migration::{Migration, MigrationPhase, QuorumOffer, TargetQuorum};
pub use znodes::paths::secure_access;
pub use znodes::registrations::BrokerAddress;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZookeeperSettings {
    pub node: BrokerId,
    pub connection: ZookeeperClientSettings,
    /// Root path of the cluster's znodes, without a trailing slash. Empty for the ZooKeeper root.
    pub chroot: String,
    /// Endpoints and rack of this node's broker.
    pub address: BrokerAddress,
    /// ID of the cluster that this node belongs to, if known.
    pub cluster_id: Option<String>,
    /// ID to assign if the cluster has none yet.
    pub proposed_cluster_id: String,
    /// Highest controller epoch that this node saw before it restarted.
    pub highest_seen_epoch: ControllerEpoch,
}

#[derive(Debug)]
enum Role {
    Standby,
    /// Elected, but still loading the metadata.
    Loading(Term),
    Active(Box<LeaderState>),
}

/// A [`Store`] backed by ZooKeeper.
#[derive(Debug)]
pub struct Zookeeper {
    settings: ZookeeperSettings,
    campaigning: bool,
    /// Set after a fatal error or `close`. The store then ignores all events.
    failed: bool,
    session_number: SessionNumber,
    /// ID and negotiated timeout of the current session.
    session: Option<(i64, std::time::Duration)>,
    connected: bool,
    /// While disconnected, the earliest time at which the session may have expired.
    session_deadline: Instant,
    next_operation: u64,
    pending_operations: BTreeMap<OperationId, OperationPurpose>,
    cluster_id: Option<String>,
    /// Highest controller epoch that this node has seen.
    highest_seen_epoch: ControllerEpoch,
    /// Last read value and version of `/controller_epoch`.
    epoch: Option<(ControllerEpoch, i32)>,
    /// Last read owner of `/controller` (broker and session ID). `Some(None)` if the znode does not
    /// exist, `None` if unknown.
    controller_owner: Option<Option<(BrokerId, i64)>>,
    /// A controller that is known to be dead, with its epoch.
    dead_controller: Option<(ControllerEpoch, BrokerId)>,
    /// Epoch and `/controller_epoch` version that the in-flight election would produce.
    pending_election: Option<(ControllerEpoch, i32)>,
    next_election_at: Instant,
    /// Until this time, other nodes get a head start in elections.
    defer_elections_until: Instant,
    was_controller_absent: bool,
    /// Time at which to re-read the controller znodes after an invalid epoch was found.
    reread_controller_at: Instant,
    reported_leader: (ControllerEpoch, Option<BrokerId>),
    brokers: BTreeMap<BrokerId, BrokerSession>,
    /// Whether this session owns the node's `/brokers/ids/N` znode.
    is_registered: bool,
    /// Files that record the session ID across restarts.
    session_files: Option<SessionFiles>,
    /// Another session that owns this node's broker ID.
    id_owner: Option<IdOwner>,
    /// Deadline for the conflicting session to expire. If it has not, its process must be running.
    id_conflict_deadline: Instant,
    /// Number of probes sent to other processes. Used to generate call IDs.
    probe_count: u64,
    cache: ZnodeCache,
    /// Number of in-flight reads for the cache.
    pending_reads: usize,
    /// Error that prevents the cache from being completed.
    read_error: Option<String>,
    /// Whether a sync after the election has completed, so that all earlier writes are visible.
    synced: bool,
    role: Role,
    /// What this node served when it stepped down, until the next election is decided.
    last_served: Option<ServedMetadata>,
    handover: Handover,
}

impl Zookeeper {
    /// Creates a store that does not connect until [`Store::campaign`] is called.
    #[must_use]
    pub fn new(settings: ZookeeperSettings) -> Self {
        Self {
            campaigning: false,
            failed: false,
            session_number: SessionNumber(0),
            session: None,
            connected: false,
            session_deadline: Instant::NEVER,
            next_operation: 0,
            pending_operations: BTreeMap::new(),
            cluster_id: None,
            highest_seen_epoch: settings.highest_seen_epoch,
            epoch: None,
            controller_owner: None,
            dead_controller: None,
            pending_election: None,
            next_election_at: Instant(0),
            defer_elections_until: Instant(0),
            was_controller_absent: false,
            reread_controller_at: Instant::NEVER,
            reported_leader: (ControllerEpoch(0), None),
            brokers: BTreeMap::new(),
            is_registered: false,
            session_files: None,
            id_owner: None,
            id_conflict_deadline: Instant::NEVER,
            probe_count: 0,
            cache: ZnodeCache::new(),
            pending_reads: 0,
            read_error: None,
            synced: false,
            role: Role::Standby,
            last_served: None,
            handover: Handover::default(),
            settings,
        }
    }

    #[must_use]
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Returns the latest epoch and its controller, if known.
    #[must_use]
    pub fn leader(&self) -> (ControllerEpoch, Option<BrokerId>) {
        self.reported_leader
    }

    /// Returns whether the current session owns this node's broker ID.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        self.is_registered
    }

    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.connected
    }

    /// Returns the addresses of all brokers with a live session.
    pub fn addresses(&self) -> impl Iterator<Item = (BrokerId, &BrokerAddress)> {
        self.brokers
            .iter()
            .map(|(id, session)| (*id, &session.address))
    }

    /// Returns the address of `broker` if its session is alive.
    #[must_use]
    pub fn address(&self, broker: BrokerId) -> Option<&BrokerAddress> {
        self.brokers.get(&broker).map(|session| &session.address)
    }

    /// Returns the ID and negotiated timeout of the ZooKeeper session, if there is one.
    #[must_use]
    pub fn session(&self) -> Option<(i64, std::time::Duration)> {
        self.session
    }

    /// Returns whether this node is still the controller or has a resignation in flight. A graceful
    /// shutdown waits until this is false.
    #[must_use]
    pub fn is_handing_over(&self) -> bool {
        !matches!(self.role, Role::Standby)
            || self
                .pending_operations
                .values()
                .any(|purpose| matches!(purpose, OperationPurpose::Resignation))
    }

    /// Closes the session, which deletes the node's ephemeral znodes. The store ignores all later
    /// events.
    pub fn close(&mut self, effects: &mut Effects) {
        self.failed = true;
        let close = ZookeeperRequest::Close(self.session_number);
        effects.outputs.push(Output::Zookeeper(close));
    }

    /// Logs a fatal error and asks the process to exit.
    fn fail(&mut self, reason: String, effects: &mut Effects) {
        tracing::error!("{reason}");
        (self.failed, self.connected) = (true, false);
        self.step_down(effects);
        effects.outputs.push(Output::Exit(reason));
    }

    fn open_session(&mut self, effects: &mut Effects) {
        self.session_number = SessionNumber(self.session_number.0 + 1);
        self.session = None;
        self.reset_connection_state();
        self.is_registered = false;
        self.pending_election = None;
        let open = ZookeeperRequest::Open(self.session_number, self.settings.connection.clone());
        effects.outputs.push(Output::Zookeeper(open));
    }
}

impl Store for Zookeeper {
    fn campaign(&mut self, now: Now, effects: &mut Effects) {
        self.campaigning = true;
        if self.session_number == SessionNumber(0) {
            self.open_session(effects);
        }
        self.maybe_start_election(now, effects);
    }

    fn commit(
        &mut self,
        now: Now,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
        effects: &mut Effects,
    ) {
        match &mut self.role {
            Role::Active(active) if active.term.epoch == epoch && !self.failed => {
                active.queue_commit(ticket, records, effects);
                self.send_queued_writes(now, effects);
            }
            _ => effects
                .events
                .push(StoreEvent::PartiallyCommitted { ticket, records: 0 }),
        }
    }

    fn resign(&mut self, _now: Now, epoch: ControllerEpoch, effects: &mut Effects) {
        match &mut self.role {
            Role::Active(active) if active.term.epoch == epoch => {
                self.campaigning = false;
                active.is_stepping_down = true;
                active.is_resigning = true;
                self.maybe_step_down(effects);
            }
            _ => {}
        }
    }

    fn next_offset(&self) -> Offset {
        match &self.role {
            Role::Active(active) => active.next_offset,
            _ => leader_state::log_start(self.reported_leader.0),
        }
    }

    fn fetch(&mut self, _now: Now, fetch: &LogFetch, _effects: &mut Effects) -> FetchedLog {
        self.handle_fetch(fetch)
    }

    fn retry_fetch(&mut self, _now: Now, fetch: &LogFetch, _effects: &mut Effects) -> FetchedLog {
        self.handle_fetch(fetch)
    }

    fn save_snapshot(
        &mut self,
        _now: Now,
        last: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        _effects: &mut Effects,
    ) -> io::Result<()> {
        if let Role::Active(active) = &mut self.role {
            active
                .log
                .save_snapshot(last.offset.next(), written_at, records);
        }
        Ok(())
    }

    fn bytes_since_snapshot(&self) -> u64 {
        match &self.role {
            Role::Active(active) => active.log.bytes_since_snapshot(),
            _ => 0,
        }
    }

    fn on_call_completed(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) -> bool {
        self.on_probe_completed(now, call, result, effects)
    }

    fn on_zookeeper_event(&mut self, now: Now, event: ZookeeperEvent, effects: &mut Effects) {
        if self.failed {
            return;
        }
        match event {
            ZookeeperEvent::Session(number, state) if number == self.session_number => {
                self.on_session(state, effects);
            }
            ZookeeperEvent::Done(operation, result) => {
                if let Some(purpose) = self.pending_operations.remove(&operation) {
                    self.on_operation_completed(now, purpose, result, effects);
                }
            }
            ZookeeperEvent::Changed(number, path, change) if number == self.session_number => {
                self.on_znode_changed(now, &path, change, effects);
            }
            // The event belongs to an earlier session.
            ZookeeperEvent::Session(..) | ZookeeperEvent::Changed(..) => {}
        }
    }

    fn rejection_reason(&self, records: &[Record]) -> Option<String> {
        match &self.role {
            Role::Active(active) => active.rejection_reason(records),
            _ => None,
        }
    }

    fn on_request_decided(&mut self, now: Now, path: String) {
        if let Role::Active(active) = &mut self.role {
            active.requests.on_decided(now.instant, path);
        }
    }

    fn previous_log_end(&self) -> Option<Position> {
        match &self.role {
            Role::Active(active) => active.previous_log_end.as_ref()?.position(),
            _ => None,
        }
    }

    fn session_epoch(&self, broker: BrokerId) -> SessionEpoch {
        match self.brokers.get(&broker) {
            Some(session) => SessionEpoch::Session(StoreSession(session.creation_zxid)),
            None => SessionEpoch::None,
        }
    }

    fn tick(&mut self, now: Now, effects: &mut Effects) {
        if self.failed {
            return;
        }
        if !self.connected && self.session_deadline <= now.instant {
            // Only ZooKeeper knows whether the session has expired. A node that cannot reach it
            // must assume so.
            self.session_deadline = Instant::NEVER;
            self.step_down(effects);
        }
        self.check_id_conflict_deadline(now, effects);
        if self.reread_controller_at <= now.instant {
            self.refresh_controller(effects);
        }
        if self.next_election_at <= now.instant {
            self.maybe_start_election(now, effects);
        }
        if self.connected {
            self.delete_old_notifications(now, effects);
            self.report_due_requests(now, effects);
            self.reload_if_due(now, effects);
        }
    }

    fn next_deadline(&self) -> Instant {
        if self.failed {
            return Instant::NEVER;
        }
        let elect_at = if self.can_start_election() {
            self.next_election_at
        } else {
            Instant::NEVER
        };
        let session_deadline = match self.connected {
            true => Instant::NEVER,
            false => self.session_deadline,
        };
        let active_deadline = match &self.role {
            Role::Active(active) if self.connected => (active.old_notifications.next_scan_at)
                .min(active.requests.next_deadline())
                .min(active.partition_writes.next_deadline()),
            _ => Instant::NEVER,
        };
        let other_deadline = self
            .reread_controller_at
            .min(self.id_conflict_deadline)
            .min(active_deadline);
        elect_at.min(session_deadline).min(other_deadline)
    }
}
