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

// RENAME asking operations
mod asking;
// RENAME committing commits
mod committing;
// RENAME electing election
mod electing;
// RENAME following standby
mod following;
mod import;
// RENAME lead leader_state
mod lead;
mod notifications;
// RENAME outside external_changes
mod outside;
// RENAME ownership id_conflict
mod ownership;
// RENAME served served_log
mod served;
mod sessions;
pub(crate) mod znodes;

use std::collections::BTreeMap;
use std::io;

use environment::{
    CallError, CallId, EnsembleEvent, EnsembleRequest, EnsembleSettings, OperationId, Output,
    Response, SessionNumber,
};
use metadata::Record;
use quorum_core::LogPosition;
use types::{BrokerEpoch, BrokerId, ControllerEpoch, Instant, Now, Offset, Timestamp};

use crate::{Effects, FetchedLog, LogFetch, SessionEpoch, Store, StoreEvent, Ticket};
use asking::Asked;
pub use import::{LeftBehind, Obstacle, Survey, Tree, survey};
pub use lead::TOPIC_BYTES_MAX;
use lead::{Lead, Term};
use ownership::{IdOwner, SessionFiles};
use sessions::BrokerSession;
use znodes::Picture;
pub use znodes::paths::secure_access;
pub use znodes::registrations::BrokerAddress;

/// Configuration of the ZooKeeper store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZookeeperSettings {
    pub node: BrokerId,
    /// ZooKeeper connection settings.
    // RENAME ensemble connection
    pub ensemble: EnsembleSettings,
    /// Root path of the cluster's znodes, without a trailing slash. Empty for the ZooKeeper root.
    pub chroot: String,
    /// Endpoints and rack of this node's broker.
    pub address: BrokerAddress,
    /// ID of the cluster that this node belongs to, if known.
    pub cluster_id: Option<String>,
    /// ID to assign if the cluster has none yet.
    pub proposed_cluster_id: String,
    /// Highest controller epoch that this node saw before it restarted.
    // RENAME epoch_seen highest_seen_epoch
    pub epoch_seen: ControllerEpoch,
}

#[derive(Debug)]
enum Role {
    Standby,
    /// Elected, but still loading the metadata.
    // RENAME Winning Loading
    Winning(Term),
    Active(Box<Lead>),
}

/// A [`Store`] backed by ZooKeeper.
#[derive(Debug)]
pub struct Zookeeper {
    settings: ZookeeperSettings,
    // RENAME contesting campaigning
    contesting: bool,
    /// Set after a fatal error or `close`. The store then ignores all events.
    failed: bool,
    // RENAME number session_number
    number: SessionNumber,
    /// ID and negotiated timeout of the current session.
    session: Option<(i64, std::time::Duration)>,
    connected: bool,
    /// While disconnected, the earliest time at which the session may have expired.
    // RENAME may_end_at session_deadline
    may_end_at: Instant,
    next_operation: u64,
    // RENAME asked pending_operations
    asked: BTreeMap<OperationId, Asked>,
    cluster_id: Option<String>,
    /// Highest controller epoch that this node has seen.
    // RENAME epoch_seen highest_seen_epoch
    epoch_seen: ControllerEpoch,
    /// Last read value and version of `/controller_epoch`.
    epoch: Option<(ControllerEpoch, i32)>,
    /// Last read owner of `/controller` (broker and session ID). `Some(None)` if the znode does not
    /// exist, `None` if unknown.
    // RENAME holder controller_owner
    holder: Option<Option<(BrokerId, i64)>>,
    /// A controller that is known to be dead, with its epoch.
    // RENAME dead dead_controller
    dead: Option<(ControllerEpoch, BrokerId)>,
    /// Epoch and `/controller_epoch` version that the in-flight election would produce.
    // RENAME attempt pending_election
    attempt: Option<(ControllerEpoch, i32)>,
    /// Earliest time of the next election attempt.
    elect_at: Instant,
    /// Until this time, other nodes get a head start in elections.
    defers_until: Instant,
    /// Whether `/controller` was absent when last read.
    was_vacant: bool,
    /// Time at which to re-read the controller znodes after an invalid epoch was found.
    // RENAME look_at reread_controller_at
    look_at: Instant,
    reported_leader: (ControllerEpoch, Option<BrokerId>),
    brokers: BTreeMap<BrokerId, BrokerSession>,
    /// Whether this session owns the node's `/brokers/ids/N` znode.
    is_registered: bool,
    /// Files that record the session ID across restarts.
    session_files: Option<SessionFiles>,
    /// Another session that owns this node's broker ID.
    // RENAME owner id_owner
    owner: Option<IdOwner>,
    /// Time after which that session must belong to a running process, because it has not expired.
    // RENAME give_up_at id_conflict_deadline
    give_up_at: Instant,
    /// Number of probes sent to other processes. Used to generate call IDs.
    // RENAME calls probe_count
    calls: u64,
    // RENAME picture cache
    picture: Picture,
    /// Number of in-flight reads for the cache.
    // RENAME reading pending_reads
    reading: usize,
    /// Error that prevents the cache from being completed.
    // RENAME unreadable read_error
    unreadable: Option<String>,
    /// Whether a sync after the election has completed, so that all earlier writes are visible.
    synced: bool,
    role: Role,
}

impl Zookeeper {
    /// Creates a store that does not connect until [`Store::campaign`] is called.
    #[must_use]
    pub fn new(settings: ZookeeperSettings) -> Self {
        Self {
            contesting: false,
            failed: false,
            number: SessionNumber(0),
            session: None,
            connected: false,
            may_end_at: Instant::NEVER,
            next_operation: 0,
            asked: BTreeMap::new(),
            cluster_id: None,
            epoch_seen: settings.epoch_seen,
            epoch: None,
            holder: None,
            dead: None,
            attempt: None,
            elect_at: Instant(0),
            defers_until: Instant(0),
            was_vacant: false,
            look_at: Instant::NEVER,
            reported_leader: (ControllerEpoch(0), None),
            brokers: BTreeMap::new(),
            is_registered: false,
            session_files: None,
            owner: None,
            give_up_at: Instant::NEVER,
            calls: 0,
            picture: Picture::new(),
            reading: 0,
            unreadable: None,
            synced: false,
            role: Role::Standby,
            settings,
        }
    }

    /// Returns the cluster ID, if known.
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

    /// Returns whether this node still leads or has a resignation in flight. A graceful shutdown
    /// waits for this to end.
    #[must_use]
    pub fn is_handing_over(&self) -> bool {
        !matches!(self.role, Role::Standby)
            || self
                .asked
                .values()
                .any(|asked| matches!(asked, Asked::Resigned))
    }

    /// Closes the session, which deletes the node's ephemeral znodes. The store ignores all later
    /// events.
    pub fn close(&mut self, effects: &mut Effects) {
        self.failed = true;
        let close = EnsembleRequest::Close(self.number);
        effects.outputs.push(Output::Ensemble(close));
    }

    /// Logs a fatal error and asks the process to exit.
    fn fail(&mut self, reason: String, effects: &mut Effects) {
        tracing::error!("{reason}");
        self.failed = true;
        effects.outputs.push(Output::Exit(reason));
    }

    fn open_session(&mut self, effects: &mut Effects) {
        self.number = SessionNumber(self.number.0 + 1);
        self.session = None;
        self.forget_connection();
        self.is_registered = false;
        self.attempt = None;
        let open = EnsembleRequest::Open(self.number, self.settings.ensemble.clone());
        effects.outputs.push(Output::Ensemble(open));
    }
}

impl Store for Zookeeper {
    fn contest(&mut self, now: Now, effects: &mut Effects) {
        self.contesting = true;
        if self.number == SessionNumber(0) {
            self.open_session(effects);
        }
        self.consider(now, effects);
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
            Role::Active(lead) if lead.term.epoch == epoch && !lead.ending && !self.failed => {
                lead.push(ticket, records, effects);
                self.pump(now, effects);
            }
            _ => effects.events.push(StoreEvent::Cut { ticket, records: 0 }),
        }
    }

    fn resign(&mut self, now: Now, epoch: ControllerEpoch, effects: &mut Effects) {
        match &mut self.role {
            Role::Active(lead) if lead.term.epoch == epoch => {
                self.contesting = false;
                lead.ending = true;
                lead.resigns = true;
                self.end_when_answered(now, effects);
            }
            _ => {}
        }
    }

    fn next_offset(&self) -> Offset {
        match &self.role {
            Role::Active(lead) => lead.next_offset,
            _ => lead::log_start(self.reported_leader.0),
        }
    }

    fn fetch(&mut self, _now: Now, fetch: &LogFetch, _effects: &mut Effects) -> FetchedLog {
        self.answer_fetch(fetch)
    }

    fn fetch_again(&mut self, _now: Now, fetch: &LogFetch, _effects: &mut Effects) -> FetchedLog {
        self.answer_fetch(fetch)
    }

    fn keep_snapshot(
        &mut self,
        _now: Now,
        last: LogPosition,
        written_at: Timestamp,
        records: &mut dyn Iterator<Item = Record>,
        _effects: &mut Effects,
    ) -> io::Result<()> {
        if let Role::Active(lead) = &mut self.role {
            lead.log
                .keep_snapshot(last.offset.next(), written_at, records);
        }
        Ok(())
    }

    fn bytes_since_snapshot(&self) -> u64 {
        match &self.role {
            Role::Active(lead) => lead.log.bytes_since_snapshot(),
            _ => 0,
        }
    }

    fn on_called(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) -> bool {
        self.on_owner_asked(now, call, result, effects)
    }

    fn on_ensemble(&mut self, now: Now, event: EnsembleEvent, effects: &mut Effects) {
        if self.failed {
            return;
        }
        match event {
            EnsembleEvent::Session(number, state) if number == self.number => {
                self.on_session(now, state, effects);
            }
            EnsembleEvent::Done(operation, result) => {
                if let Some(asked) = self.asked.remove(&operation) {
                    self.on_done(now, asked, result, effects);
                }
            }
            EnsembleEvent::Changed(number, path, change) if number == self.number => {
                self.on_changed(now, &path, change, effects);
            }
            // The event belongs to an earlier session.
            EnsembleEvent::Session(..) | EnsembleEvent::Changed(..) => {}
        }
    }

    fn cannot_store(&self, records: &[Record]) -> Option<String> {
        match &self.role {
            Role::Active(lead) => lead.refusal(records),
            _ => None,
        }
    }

    fn session_epoch(&self, broker: BrokerId) -> SessionEpoch {
        match self.brokers.get(&broker) {
            Some(session) => SessionEpoch::Session(BrokerEpoch(session.created)),
            None => SessionEpoch::None,
        }
    }

    fn tick(&mut self, now: Now, effects: &mut Effects) {
        if self.failed {
            return;
        }
        if !self.connected && self.may_end_at <= now.instant {
            // Only ZooKeeper knows whether the session has expired. A node that cannot reach it
            // must assume so.
            self.may_end_at = Instant::NEVER;
            self.lose(now, effects);
        }
        self.give_up_when_due(now, effects);
        if self.look_at <= now.instant {
            self.look_at_controller(effects);
        }
        if self.elect_at <= now.instant {
            self.consider(now, effects);
        }
        if self.connected {
            self.delete_old_notifications(now, effects);
        }
    }

    fn next_deadline(&self) -> Instant {
        if self.failed {
            return Instant::NEVER;
        }
        let elect_at = if self.is_waiting_to_elect() {
            self.elect_at
        } else {
            Instant::NEVER
        };
        let may_end_at = match self.connected {
            true => Instant::NEVER,
            false => self.may_end_at,
        };
        let old_notifications = match &self.role {
            Role::Active(lead) if self.connected => lead.old_notifications.look_at,
            _ => Instant::NEVER,
        };
        let waits = self.look_at.min(self.give_up_at).min(old_notifications);
        elect_at.min(may_end_at).min(waits)
    }
}
