//! The controller's state and its event loop.
//!
//! Every request, event and tick ends in `run_until_idle`, which applies store events, runs due
//! timers and decides queued jobs until no work is left.

mod broker_fetches;
mod duplicates;
mod events;
mod isolation;
mod leading;
mod migration;
mod quorum_probe;
mod recovery;
mod refusals;
pub(crate) mod registration;
mod sessions;
mod snapshots;
mod stopping;
mod store_events;
mod voter_directories;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use authorizer_core::{Access, Authorizer, Requester};
use bytes::Bytes;
use controller_core::{ClusterSettings, Recoveries, RegistrationError};
use environment::{ConnectionInfo, Entropy, Event, Output, Reply, RequestId};
use metadata::{Image, Position};
use metadata_store::Effects;
use protocol::ErrorCode;
use types::{BrokerId, ControllerEpoch, Instant, Now, Offset, Principal, Timestamp};

use crate::balancer::Balancer;
use crate::controller_metrics::ElectionCounters;
use crate::driver::StoreDriver;
use crate::handlers::voters::PendingVoterRequest;
use crate::job::{DecisionContext, DecisionInputs, Job};
use crate::mutations::MutationQuotas;
use crate::publisher::Publisher;
use crate::refusal_probes::RefusalProbes;
use crate::sessions::BrokerSessions;
use crate::settings::{ControllerError, ControllerSettings, ControllerStore};
use crate::state::duplicates::Duplicates;
use crate::state::events::Succession;
use crate::state::isolation::IsolationState;
use crate::state::leading::ELECTION_WAIT_MAX;
use crate::state::migration::MigrationState;
use crate::state::quorum_probe::QuorumProbe;
use crate::state::refusals::RejectionLog;
use crate::state::registration::Registration;

/// If the controller is woken this much later than it requested, it assumes that its process was
/// paused.
const STALL_THRESHOLD: Duration = Duration::from_millis(300);
/// Minimum remaining session time after such a pause: two heartbeats at the default interval.
const SESSION_AFTER_STALL: Duration = Duration::from_secs(1);

pub(crate) struct State {
    pub(crate) settings: ControllerSettings,
    cluster_settings: ClusterSettings,
    pub(crate) store: ControllerStore,
    entropy: Arc<dyn Entropy>,
    image: Image,
    /// The image's epoch, and an offset above all those of earlier epochs.
    epoch_start: Position,
    /// Timestamp of the last record in the image.
    written_at: Timestamp,
    /// The epoch in which this controller is active.
    active_epoch: Option<ControllerEpoch>,
    /// The latest epoch in which this controller has committed its term.
    term_epoch: Option<ControllerEpoch>,
    /// See [`crate::Controller::omit_terms`].
    pub(crate) records_terms: bool,
    leader: (ControllerEpoch, Option<BrokerId>),
    pub(crate) sessions: BrokerSessions,
    /// Whether this process has received commits from another active controller.
    has_followed: bool,
    recoveries: Recoveries,
    /// Requests for unclean elections that wait for log reports, and when they stop waiting.
    waiting_elections: Option<(Instant, Vec<Box<dyn Job>>)>,
    pub(crate) balancer: Balancer,
    driver: StoreDriver,
    mutations: MutationQuotas,
    probes: RefusalProbes,
    registration_rejections: RejectionLog<BrokerId, RegistrationError>,
    /// Recently logged denials of cluster operations, by principal and host.
    pub(crate) denials: RejectionLog<(Arc<Principal>, Arc<str>), ()>,
    registration: Registration,
    pub(crate) duplicates: Duplicates,
    pub(crate) pending_voter_request: Option<PendingVoterRequest>,
    pub(crate) publisher: Publisher,
    counters: ElectionCounters,
    next_leaderless_sweep: Instant,
    next_preferred_sweep: Instant,
    next_recovery_check: Instant,
    next_token_check: Instant,
    next_snapshot: Instant,
    /// When to start standing for election. `NEVER` while this node already takes part.
    campaign_at: Instant,
    isolation: IsolationState,
    migration: MigrationState,
    quorum_probe: QuorumProbe,
    pub(crate) succession: Succession,
    /// The wake-up time that was last requested.
    requested_wakeup: Instant,
    /// The time of the latest call into the controller. Used by metrics, which cannot read a clock.
    pub(crate) last_call: Option<Now>,
    /// During shutdown, the deadline for the leadership transfer.
    stop_deadline: Option<Instant>,
    /// Exits that wait until the metadata is on disk.
    deferred_exits: Vec<Output>,
    /// When the shutdown started to wait for the timeline file.
    save_started_at: Option<Instant>,
}

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("State")
            .field("node_id", &self.settings.node_id)
            .field("active", &self.active_epoch)
            .field("leader", &self.leader)
            .field("position", &self.image.position())
            .finish_non_exhaustive()
    }
}

/// Builds the authorizer from the settings alone, so the rest of [`State`] can be borrowed mutably.
pub(super) fn authorizer(settings: &ControllerSettings) -> Option<Authorizer<'_>> {
    let node = settings.node.as_deref()?;
    let settings = node.authorizer.as_ref()?;
    let allow_by_default = settings.allow_everyone_if_no_acl_found;
    Some(Authorizer::new(&settings.super_users, allow_by_default))
}

fn cluster_settings(settings: &ControllerSettings, store: &ControllerStore) -> ClusterSettings {
    let on_zookeeper = matches!(store, ControllerStore::Zookeeper(_));
    let formatted = match store {
        ControllerStore::Embedded(store) => store.bootstrap_metadata().clone(),
        ControllerStore::Zookeeper(_) | ControllerStore::Memory(_) => Default::default(),
    };
    let group_limits = settings.node.as_deref().map(::settings::GroupLimits::of);
    ClusterSettings {
        node: settings.node_id,
        voters: BTreeSet::new(),
        kraft_version: 0,
        formatted_features: formatted.features,
        formatted_users: formatted.scram_users,
        topic_bytes_max: on_zookeeper.then_some(metadata_store::TOPIC_BYTES_MAX),
        group_id_bytes_max: on_zookeeper.then_some(metadata_store::GROUP_ID_BYTES_MAX),
        reassignment_waits_for_all: on_zookeeper,
        has_shared_configs: on_zookeeper,
        cluster_id: settings.cluster_id.clone().unwrap_or_default(),
        default_replication_factor: settings.default_replication_factor,
        default_partition_count: settings.default_partition_count,
        min_in_sync_replicas: settings.min_in_sync_replicas,
        unclean_leader_election_enabled: settings.unclean_leader_election_enabled,
        recovery_wait: settings.recovery_wait,
        delete_topics: settings.delete_topics,
        group_limits: group_limits.unwrap_or_default(),
        node_config: settings.node.clone(),
    }
}

impl State {
    pub(crate) fn new(
        settings: ControllerSettings,
        store: ControllerStore,
        entropy: Arc<dyn Entropy>,
    ) -> Self {
        Self {
            sessions: BrokerSessions::new(settings.broker_session_timeout),
            cluster_settings: cluster_settings(&settings, &store),
            store,
            entropy,
            image: Image::empty(),
            epoch_start: Position::default(),
            written_at: Timestamp::NONE,
            active_epoch: None,
            term_epoch: None,
            records_terms: true,
            leader: (ControllerEpoch(0), None),
            has_followed: false,
            recoveries: Recoveries::default(),
            waiting_elections: None,
            balancer: Balancer::new(settings.node.clone()),
            driver: StoreDriver::default(),
            mutations: MutationQuotas::new(settings.node.as_deref()),
            probes: RefusalProbes::default(),
            registration_rejections: RejectionLog::default(),
            denials: RejectionLog::default(),
            registration: Registration::default(),
            duplicates: Duplicates::default(),
            pending_voter_request: None,
            publisher: Publisher::default(),
            counters: ElectionCounters::default(),
            next_leaderless_sweep: Instant::NEVER,
            next_preferred_sweep: Instant::NEVER,
            next_recovery_check: Instant::NEVER,
            next_token_check: Instant::NEVER,
            next_snapshot: Instant::NEVER,
            campaign_at: Instant(0),
            isolation: IsolationState::default(),
            migration: MigrationState::new(settings.migration.clone()),
            quorum_probe: QuorumProbe::default(),
            succession: Succession::default(),
            requested_wakeup: Instant::NEVER,
            last_call: None,
            stop_deadline: None,
            deferred_exits: Vec::new(),
            save_started_at: None,
            settings,
        }
    }

    pub(crate) fn start(
        &mut self,
        now: Now,
        mut effects: Effects,
        out: &mut Vec<Output>,
    ) -> Result<(), ControllerError> {
        self.next_snapshot = now.instant + self.settings.snapshot_after;
        self.update_quorum_settings();
        for event in std::mem::take(&mut effects.events) {
            self.handle_store_event(now, event, &mut effects);
        }
        out.append(&mut effects.outputs);
        Ok(())
    }

    /// Runs at the start of every call into the controller.
    fn begin_call(&mut self, now: Now, effects: &mut Effects) {
        self.last_call = Some(now);
        self.rewrite_lost_files(now, false, effects);
        if now.instant.since(self.requested_wakeup) > STALL_THRESHOLD {
            self.sessions.extend_all(SESSION_AFTER_STALL, now.instant);
            // The first heartbeats may be queued behind this call.
            self.isolation.awaits_first_contact = false;
        }
    }

    pub(crate) fn cluster_id(&self) -> Option<String> {
        let configured_id = self.settings.cluster_id.clone();
        match &self.store {
            ControllerStore::Memory(_) => {
                configured_id.or_else(|| Some(self.settings.proposed_cluster_id.clone()))
            }
            store => store.cluster_id().map(str::to_owned).or(configured_id),
        }
    }

    pub(crate) fn leader(&self) -> (ControllerEpoch, Option<BrokerId>) {
        self.leader
    }

    pub(crate) fn is_active(&self) -> bool {
        self.active_epoch.is_some()
    }

    pub(crate) fn kraft_version(&self) -> i16 {
        self.cluster_settings.kraft_version
    }

    /// Copies the quorum's current voters and `kraft.version` to the inputs of decisions.
    fn update_quorum_settings(&mut self) {
        if let ControllerStore::Embedded(store) = &self.store {
            let (settings, voters) = (&mut self.cluster_settings, store.voter_set());
            settings.kraft_version = store.kraft_version();
            if !voters.ids().eq(settings.voters.iter().copied()) {
                settings.voters = voters.ids().collect();
            }
        }
    }

    pub(crate) fn counters(&self) -> ElectionCounters {
        self.counters
    }

    pub(crate) fn image(&self) -> &Image {
        &self.image
    }

    /// Returns `None` if authorization is disabled.
    pub(crate) fn authorizer(&self) -> Option<Authorizer<'_>> {
        authorizer(&self.settings)
    }

    /// Returns the requester's permissions under the ACLs that this node has replayed.
    pub(crate) fn access<'a>(&'a self, requester: &'a Requester) -> Access<'a> {
        let entries = &self.image.security_and_quotas().access_control;
        let has_metadata = self.image.position().offset >= Offset::ZERO;
        let authorizer = self.authorizer().map(|authorizer| match has_metadata {
            true => authorizer,
            false => authorizer.without_entries(),
        });
        Access::new(authorizer, requester, entries)
    }

    pub(crate) fn handle(
        &mut self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let mut effects = Effects::default();
        self.begin_call(now, &mut effects);
        let reply = crate::handlers::dispatch(self, now, from, id, request, &mut effects);
        self.run_until_idle(now, effects, out);
        reply
    }

    pub(crate) fn on(&mut self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut effects = Effects::default();
        self.begin_call(now, &mut effects);
        match event {
            Event::CallCompleted(call, result) => {
                self.succession.on_call_completed(call, &result);
                let store = self.store.as_store_mut();
                if !store.on_call_completed(now, call, &result, &mut effects) {
                    self.on_probe_result(now, call, &result, &mut effects);
                    self.on_registration_result(now, call, &result);
                    self.balancer.on_call_completed(call, &result);
                    self.quorum_probe.on_call_completed(now, call, &result);
                }
            }
            Event::JobCompleted(timeline::JOB_ID, _) => {}
            Event::JobCompleted(job, _) if crate::Controller::owns_job(job) => {
                self.balancer
                    .on_job_completed(job, &mut self.driver, now.instant);
            }
            Event::JobCompleted(job, result) => {
                self.store
                    .as_store_mut()
                    .on_job_completed(now, job, &result, &mut effects);
                // The job may have found a corrupt file, which a new snapshot replaces.
                self.write_snapshot_if_due(now, &mut effects);
            }
            Event::Disconnected(connection) => {
                self.publisher.on_disconnect(connection);
                if let Some(broker) = self.sessions.on_disconnect(connection) {
                    self.probe_if_disconnected(now, broker);
                }
            }
            Event::Zookeeper(event) => match &mut self.migration.driver {
                Some(driver) => driver.on_zookeeper_event(event, &mut effects),
                None => self
                    .store
                    .as_store_mut()
                    .on_zookeeper_event(now, event, &mut effects),
            },
            // Only brokers use the object store.
            Event::StoreCompleted(..) => {}
            Event::Stop => self.begin_stop(now, &mut effects),
        }
        self.run_until_idle(now, effects, out);
    }

    pub(crate) fn tick(&mut self, now: Now, out: &mut Vec<Output>) {
        let mut effects = Effects::default();
        self.begin_call(now, &mut effects);
        // Elections start only here. At construction, no driver can perform their I/O, and a
        // request thread must not wait for the flush of a sole voter.
        if self.campaign_at <= now.instant {
            self.campaign_at = Instant::NEVER;
            self.store.as_store_mut().campaign(now, &mut effects);
        }
        self.store.as_store_mut().tick(now, &mut effects);
        if self.store.as_store_mut().needs_snapshot() {
            self.write_snapshot_if_due(now, &mut effects);
        }
        self.run_until_idle(now, effects, out);
    }

    /// Queues a job, or rejects it if another controller is active. Jobs wait while there is no
    /// known leader.
    pub(crate) fn submit(&mut self, now: Now, job: Box<dyn Job>) -> Reply {
        let is_other_leader = self
            .leader
            .1
            .is_some_and(|leader| leader != self.settings.node_id);
        if self.active_epoch.is_none() && (is_other_leader || self.is_passive()) {
            return job
                .error_reply(ErrorCode::NotController)
                .unwrap_or(Reply::Never);
        }
        self.driver.push(job, now.instant);
        Reply::Later
    }

    /// Returns a decision context for the committed metadata.
    pub(crate) fn context(&self, now: Now) -> DecisionContext<'_> {
        let store = self.store.as_store();
        let inputs = DecisionInputs {
            image: &self.image,
            settings: &self.cluster_settings,
            node: self.settings.node.as_deref(),
            sessions: &self.sessions,
            recoveries: &self.recoveries,
            epoch_start: self.epoch_start,
            balancer: &self.balancer,
            authorizer: authorizer(&self.settings),
            entropy: &*self.entropy,
            now,
            node_id: self.settings.node_id,
        };
        DecisionContext::new(inputs, &self.image, store.next_offset(), store)
    }

    /// Handles store events, decides and commits queued jobs, and sends responses until no work is
    /// left.
    fn run_until_idle(&mut self, now: Now, mut effects: Effects, out: &mut Vec<Output>) {
        loop {
            for event in std::mem::take(&mut effects.events) {
                self.handle_store_event(now, event, &mut effects);
            }
            self.update_quorum_settings();
            self.finish_voter_change(now, &mut effects);
            self.run_migration(now, &mut effects);
            self.run_due_tasks(now, &mut effects);
            let may_commit = self.is_active() && !self.migration.needs_log();
            if may_commit {
                self.rewrite_lost_files(now, self.driver.is_ready(), &mut effects);
                self.process_jobs(now, &mut effects);
            }
            let more = may_commit && self.driver.is_ready();
            if effects.events.is_empty() && !more {
                self.serve_parked_fetches(now, &mut effects);
                if effects.events.is_empty() {
                    break;
                }
            }
        }
        self.exit_when_saved(now, &mut effects);
        self.register_with_active(now, &mut effects);
        self.probe_waiting_quorum(now, &mut effects);
        self.succession.note_calls(&effects.outputs);
        out.append(&mut effects.outputs);
        self.settings.timeline.start_jobs(now.instant, out);
        self.finish_stop(now, out);
        let deadline = self.next_deadline();
        self.requested_wakeup = deadline;
        if deadline < Instant::NEVER {
            out.push(Output::WakeAt(deadline));
        }
    }

    /// Responds to each parked fetch that has new data or has timed out.
    fn serve_parked_fetches(&mut self, now: Now, effects: &mut Effects) {
        if self.publisher.is_empty() {
            return;
        }
        let controllers = self.controllers();
        for (_, parked) in self.publisher.take_all() {
            let fetched =
                self.store
                    .as_store_mut()
                    .retry_fetch(now, &parked.request.fetch, effects);
            let fetched = self.check_fetcher_history(&parked.request, fetched);
            if self.publisher.is_due(&parked, &fetched, now.instant) {
                let response = self.publisher.respond(&parked, fetched, &controllers);
                effects
                    .outputs
                    .push(parked.to.output(parked.to.reply(&response)));
            } else {
                self.publisher.park(parked);
            }
        }
    }

    fn next_deadline(&mut self) -> Instant {
        let mut deadline = self
            .store
            .as_store_mut()
            .next_deadline()
            .min(self.campaign_at)
            .min(self.migration.next_deadline())
            .min(self.quorum_probe.next_deadline())
            .min(self.publisher.next_deadline())
            .min(self.probes.next_deadline());
        if self.active_epoch.is_some() {
            deadline = deadline
                .min(self.sessions.next_deadline(&self.image))
                .min(self.isolation.resign_check_at.unwrap_or(Instant::NEVER))
                .min(self.first_contact_deadline())
                .min(self.next_leaderless_sweep)
                .min(self.next_preferred_sweep)
                .min(self.next_recovery_check)
                .min(self.balancer.next_deadline())
                .min(self.next_token_check);
        } else {
            deadline = deadline.min(self.registration.next_deadline());
            if let Some(oldest) = self.driver.oldest_queued_at() {
                deadline = deadline.min(oldest + ELECTION_WAIT_MAX);
            }
        }
        deadline
    }
}
