//! The [`Broker`] type, which builds all features and routes the driver's events to them.
//!
//! A feature that changes state under a lock does not call other features. It records the follow-up
//! work as `Effects` in the `Context`. Every entry point ends with [`Broker::run_effects`], which
//! performs that work after all locks have been released.

use std::sync::{Arc, OnceLock};
use std::{fmt, io};

use bytes::Bytes;
use environment::{
    CallError, CallId, Clock, ConnectionInfo, Entropy, Event, JobId, Lane, Node, Output, Reply,
    RequestId, Response,
};
use metadata::{Endpoint, Image};
use partition_log::{LogDirectory, OfflineDirectory};
use replica_core::AckOutcome;
use replicas::Replicas;
use replicas::disks::jobs::DiskJob;
use replicas::monitoring::counters::Counters;
use replicas::partitions::HostedPartition;
use replicas::runtime::agreed_retention::SurveyedRetention;
use replicas::runtime::calls::CallIds;
use replicas::runtime::context::Context;
use replicas::runtime::controllers::{Controllers, Voter};
use replicas::runtime::deadlines::Deadlines;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Swap;
use replicas::waiting::Waiter;
use settings::BrokerConfig;
use timeline::Timeline;
use types::{BrokerEpoch, ControllerEpoch, IncarnationId, Now, Offset};

use crate::admin::diagnostics::OptionalDiagnostics;
use crate::admin::forwarding::Forwarding;
use crate::api::quotas::ClientQuotas;
use crate::background::{self, Background};
use crate::cluster::lifecycle::{Lifecycle, LifecycleListener, Registration};
use crate::cluster::metadata_log::MetadataFetcher;
use crate::cluster::retention_survey::RetentionSurvey;
use crate::cluster::settings_check::SettingsCheck;
use crate::coordinator::Coordinators;
use crate::discovery::{Discovery, leader_queries};
use crate::dispatch::gate::RequestGate;
use crate::dispatch::versions;
use crate::groups::jobs::GroupJobs;
use crate::groups::offset_limits::OffsetLimits;
use crate::groups::{self, GroupCoordinator};
use crate::lag::{LagExporter, LeaderLag};
use crate::records::fetch::FetchHandler;
use crate::records::{delete_records, produce};
use crate::security::listeners::stored::ListenerSettingsUpdater;
use crate::security::listeners::{ListenerSecurity, SecurityPlatform};
use crate::share::state::ShareCoordinator;
use crate::share::{self, Shares};
use crate::timeline_sync::TimelineSync;
use crate::timers::fire_deadline;
use crate::transactions::availability::RejectedTransactions;
use crate::transactions::hanging::HangingTransactions;
use crate::transactions::markers::MarkerSender;
use crate::transactions::producer_ids::{ProducerIdAllocator, ProducerIds};
use crate::transactions::producer_lookups::ProducerLookups;
use crate::transactions::verification::Verifications;
use crate::transactions::{self, TransactionCoordinator, write_txn_markers};

/// Dependencies and configuration needed to create a [`Broker`].
pub struct BrokerParts {
    /// Source of randomness for IDs that must be unique and unpredictable.
    pub entropy: Arc<dyn Entropy>,
    /// Measures request handling time for client quotas.
    pub clock: Arc<dyn Clock>,
    /// Loads key stores and resolves config providers for dynamic settings.
    pub security: Arc<dyn SecurityPlatform>,
    pub diagnostics: OptionalDiagnostics,
    /// Static configuration from the properties file.
    pub config: Arc<BrokerConfig>,
    /// Cluster ID stored in the log directories. `None` if they are new, in which case the broker
    /// fetches it from a controller.
    pub cluster_id: Option<String>,
    /// The opened log directories, in the order of `log.dirs`.
    pub directories: Vec<LogDirectory>,
    /// Log directories that could not be opened.
    pub offline_directories: Vec<OfflineDirectory>,
    /// Advertised listeners that the broker registers with the controller.
    pub endpoints: Vec<Endpoint>,
    pub voters: Vec<Voter>,
    pub timeline: Arc<Timeline>,
}

/// An error that prevents the broker from starting.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StartError(pub String);

/// A Kafka broker. It owns all features and routes requests, responses, timers and metadata updates
/// to them.
pub struct Broker {
    pub(crate) shared: Arc<Shared>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) background: Background<Self>,
    pub(crate) gate: RequestGate,
    pub(crate) quotas: Arc<ClientQuotas>,
    pub(crate) diagnostics: OptionalDiagnostics,

    pub(crate) lifecycle: Lifecycle,
    pub(crate) metadata_log: Arc<MetadataFetcher>,
    pub(crate) retention_survey: RetentionSurvey,
    pub(crate) settings_check: SettingsCheck,
    pub(crate) security: Arc<ListenerSecurity>,
    pub(crate) listener_settings: ListenerSettingsUpdater,
    pub(crate) forwarding: Arc<Forwarding>,
    pub(crate) discovery: Arc<Discovery>,
    pub(crate) fetches: FetchHandler,

    pub(crate) coordinators: Coordinators,
    pub(crate) group_coordinator: Arc<GroupCoordinator>,
    pub(crate) group_jobs: GroupJobs,
    pub(crate) share_coordinator: Arc<ShareCoordinator>,
    pub(crate) offset_limits: Arc<OffsetLimits>,
    pub(crate) shares: Arc<Shares>,
    pub(crate) txn_coordinator: Arc<TransactionCoordinator>,
    pub(crate) producer_ids: ProducerIdAllocator,
    pub(crate) rejected_transactions: RejectedTransactions,
    pub(crate) verifications: Verifications,
    pub(crate) markers: MarkerSender,
    producer_lookups: ProducerLookups,
    pub(crate) hanging_transactions: HangingTransactions,
    pub(crate) leader_lag: Arc<LeaderLag>,
    pub(crate) lag_exporter: Arc<LagExporter>,
    pub(crate) timeline_sync: TimelineSync,
}

impl fmt::Debug for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Broker")
            .field("id", &self.shared.id)
            .finish_non_exhaustive()
    }
}

fn new_incarnation_id(entropy: &dyn Entropy) -> IncarnationId {
    let mut bytes = [0; 16];
    entropy.fill(&mut bytes);
    IncarnationId::from_u128(u128::from_be_bytes(bytes) | 1 << 100)
}

fn highest_controller_epoch(directories: &[LogDirectory]) -> ControllerEpoch {
    let epochs = directories.iter().map(LogDirectory::controller_epoch);
    epochs.max().unwrap_or(ControllerEpoch::NONE)
}

/// Sets the disk reserve of each log directory, and fails if there is none.
fn prepare_directories(parts: &BrokerParts) -> Result<(), StartError> {
    if parts.directories.is_empty() {
        let reason = "no log directory is usable: set log.dirs to at least one that can be written";
        return Err(StartError(reason.into()));
    }
    for directory in &parts.directories {
        directory.set_reserve(parts.config.log.disk_reserve_bytes);
    }
    Ok(())
}

fn new_shared(parts: &BrokerParts) -> Shared {
    Shared {
        retention_defaults: parts.config.retention_defaults().into(),
        surveyed_retention: Swap::from_pointee(SurveyedRetention::NotAsked),
        id: parts.config.node_id,
        config: Arc::clone(&parts.config),
        cluster_id: parts
            .cluster_id
            .clone()
            .map(OnceLock::from)
            .unwrap_or_default(),
        directory_id: parts
            .directories
            .first()
            .map(LogDirectory::id)
            .unwrap_or_default(),
        entropy: Arc::clone(&parts.entropy),
        image: Swap::from_pointee(Image::empty()),
        metadata_age: Arc::default(),
        settings_digest: Default::default(),
        controllers: Controllers::new(&parts.config, parts.voters.clone()),
        clock: Default::default(),
        deadlines: Deadlines::default(),
        timeline: Arc::clone(&parts.timeline),
        counters: Counters::new(versions::supported_versions().map(|served| served.api)),
    }
}

impl Broker {
    /// Creates a broker that hosts no replicas until it has received metadata. Fails if no log
    /// directory is usable.
    pub fn new(parts: BrokerParts) -> Result<Self, StartError> {
        prepare_directories(&parts)?;
        let shared = Arc::new(new_shared(&parts));
        let (config, directories) = (parts.config, parts.directories);
        let incarnation = new_incarnation_id(&*parts.entropy);
        let registration = Registration::new(incarnation, &config, parts.endpoints, &directories);
        let controller_epoch = highest_controller_epoch(&directories);

        let calls = CallIds::default();
        let replicas = Arc::new(Replicas::new(
            Arc::clone(&shared),
            directories,
            parts.offline_directories,
            calls.clone(),
        ));
        let metadata_log = Arc::new(MetadataFetcher::new(
            &shared,
            &replicas,
            &calls,
            controller_epoch,
        ));
        let quotas = Arc::new(ClientQuotas::new(parts.clock, config.quotas.clients));
        let security = Arc::new(ListenerSecurity::new(config, parts.security));
        let ids = Arc::new(ProducerIds::default());
        let mut coordinators = Coordinators::new(&shared);
        let groups = coordinators.register(groups::storage::new);
        let transactions = coordinators.register({
            let ids = Arc::clone(&ids);
            move |config| transactions::storage::new(config, Box::new(Arc::clone(&ids).source()))
        });
        let discovery = Arc::new(Discovery::new(&shared, &replicas, &calls));
        let limits = OffsetLimits::new(&shared, &calls);
        let shares = Shares::new((&shared, &replicas), &quotas, &discovery, &groups, &calls);
        Ok(Self {
            share_coordinator: coordinators.register(share::state::new),
            background: Background::new(),
            diagnostics: parts.diagnostics,
            gate: RequestGate::default(),
            lifecycle: Lifecycle::new(&shared, &replicas, &metadata_log, &calls, registration),
            retention_survey: RetentionSurvey::new(&shared, &calls),
            settings_check: SettingsCheck::new(&shared, &calls),
            listener_settings: ListenerSettingsUpdater::new(&shared, &security, &calls),
            forwarding: Arc::new(Forwarding::new(&shared, &metadata_log, &calls)),
            discovery,
            fetches: FetchHandler::new(&shared, &replicas, &quotas),
            producer_ids: ProducerIdAllocator::new(&shared, &ids, &transactions, &calls),
            rejected_transactions: RejectedTransactions::default(),
            verifications: Verifications::new(&shared, &replicas, &calls),
            markers: MarkerSender::new(&shared, &transactions, &calls),
            producer_lookups: ProducerLookups::new(&shared, &transactions, &calls),
            hanging_transactions: HangingTransactions::new(&shared, &replicas, &groups, &calls),
            leader_lag: Arc::default(),
            timeline_sync: TimelineSync::new(&shared, &replicas, &calls),
            lag_exporter: LagExporter::new(&shared, &replicas, &groups, &limits, &shares, &calls),
            shares,
            group_jobs: GroupJobs::new(&shared, &groups),
            offset_limits: limits,
            group_coordinator: groups,
            txn_coordinator: transactions,
            coordinators,
            shared,
            replicas,
            quotas,
            metadata_log,
            security,
        })
    }

    /// Runs the effects collected in `cx`, including any that they produce in turn. The caller must
    /// not hold a lock.
    pub(crate) fn run_effects(&self, cx: &mut Context<'_>) {
        while !cx.effects.is_empty() {
            let effects = std::mem::take(&mut cx.effects);
            for (waiter, partition, outcome, end_offset) in effects.completed_waits {
                self.on_wait_completed(cx, waiter, &partition, outcome, end_offset);
            }
            for session in effects.woken_sessions {
                self.fetches.resume(cx, &session);
            }
            for (group, topic, partition) in effects.woken_share_groups {
                self.shares
                    .on_partition_changed(cx, &group, (topic, partition));
            }
            for (partition, proposal) in effects.proposals {
                self.replicas.propose_isr(cx, &partition, &proposal);
            }
            for (partition, flush, durability) in effects.flushes {
                let disk_job = DiskJob::Flush(partition, flush.up_to, durability);
                self.replicas.begin_disk_job(cx, disk_job, flush.files);
            }
            for partition in effects.repairs {
                self.background.defer(cx, move |broker, cx| {
                    broker.replicas.schedule_repair(cx, &partition);
                });
            }
            for partition in effects.corrupt_replicas {
                self.background.defer(cx, move |broker, cx| {
                    broker.replicas.on_corruption(cx, &partition);
                });
            }
            if self.replicas.file_checks.extend(effects.missing_files) {
                self.check_queued_files(cx);
            }
            for loss in effects.losses {
                self.replicas.report_loss(loss);
            }
            for (directory, reason) in effects.failed_directories {
                if let Some(closed) = self.replicas.fail_directory(cx, directory, &reason) {
                    for partition in closed {
                        self.coordinators.resign(cx, &partition);
                    }
                    self.lifecycle.report_failed_directory(self, cx);
                    self.timeline_sync.tick(cx);
                }
            }
            if effects.coordinators_have_work {
                transactions::send_requests(
                    &self.txn_coordinator,
                    &self.markers,
                    &self.producer_lookups,
                    cx,
                );
                self.group_jobs.start_new(&self.replicas, cx);
                self.shares.start_state_jobs(cx);
                share::state::prune(&self.shared, &self.replicas, &self.share_coordinator, cx);
            }
            if effects.leader_became_reachable {
                leader_queries::recheck(&self.discovery, cx);
            }
        }
    }

    /// Checks one log at a time, so that metadata updates run in between.
    fn check_queued_files(&self, cx: &mut Context<'_>) {
        self.background.defer(cx, |broker, cx| {
            if broker.replicas.check_next_files(cx) {
                broker.check_queued_files(cx);
            }
        });
    }

    /// Reports the outcome of an append or deletion to the request or coordinator that is waiting
    /// for it.
    fn on_wait_completed(
        &self,
        cx: &mut Context<'_>,
        waiter: Waiter,
        partition: &Arc<HostedPartition>,
        outcome: AckOutcome,
        end_offset: Offset,
    ) {
        match waiter {
            Waiter::Produce(pending, slot) => {
                produce::complete_partition(
                    &self.shared,
                    &pending,
                    slot,
                    partition,
                    outcome,
                    cx.out,
                );
            }
            Waiter::Delete(pending, slot) => {
                delete_records::complete_partition(&pending, slot, partition, outcome, cx.out);
            }
            Waiter::Markers(pending, slot) => {
                write_txn_markers::complete_marker(&pending, slot, partition, outcome, cx.out);
            }
            Waiter::Coordinator => {
                self.coordinators
                    .on_append_settled(cx, partition, outcome, end_offset);
                // An OffsetFetch may have waited for this write.
                self.offset_limits.send_lookups(cx);
            }
            Waiter::Nobody => {}
        }
    }
}

/// Handles the response to a call, or its failure.
fn complete_call(
    broker: &Broker,
    cx: &mut Context<'_>,
    call: CallId,
    response: Result<Response, CallError>,
) {
    // Each component tracks its own in-flight calls, so every component that has a `Calls` field
    // must be listed here.
    macro_rules! deliver {
        ($part:ident) => {
            deliver!($part, |broker| &broker.$part)
        };
        ($part:ident, |$broker:ident| $receiver:expr) => {
            if let Some((lane, then)) = broker.$part.calls.take(call) {
                return run_response_handler(lane, broker, cx, |$broker, cx| {
                    then($receiver, cx, response)
                });
            }
        };
    }
    // Replica fetches are by far the most frequent calls.
    deliver!(replicas);
    deliver!(verifications);
    deliver!(markers);
    deliver!(producer_lookups);
    deliver!(shares);
    deliver!(metadata_log, |listener| listener);
    deliver!(lifecycle, |listener| listener);
    deliver!(retention_survey, |broker| broker);
    deliver!(settings_check, |broker| broker);
    deliver!(forwarding);
    deliver!(discovery);
    deliver!(producer_ids);
    deliver!(hanging_transactions);
    deliver!(listener_settings);
    deliver!(lag_exporter);
    deliver!(offset_limits);
    deliver!(timeline_sync);
}

/// Runs a response handler directly, or on the background thread if it opens or repairs logs.
fn run_response_handler(
    lane: Lane,
    broker: &Broker,
    cx: &mut Context<'_>,
    task: impl FnOnce(&Broker, &mut Context<'_>) + Send + 'static,
) {
    if matches!(lane, Lane::Metadata | Lane::Repair | Lane::Settings) {
        broker.background.defer(cx, task);
    } else {
        task(broker, cx);
    }
}

/// Handles the result of a flush or another disk job.
fn complete_job(broker: &Broker, cx: &mut Context<'_>, job: JobId, result: io::Result<()>) {
    match broker.replicas.take_disk_job(cx.now.instant, job) {
        Some(disk_job) if disk_job.completes_in_background(&result) => {
            broker.background.run(broker, cx, |broker, cx| {
                broker.replicas.on_disk_job_done(cx, disk_job, result);
            });
        }
        Some(disk_job) => broker.replicas.on_disk_job_done(cx, disk_job, result),
        None => broker.replicas.run_offloaded(cx, job),
    }
}

impl LifecycleListener for Broker {
    fn lifecycle(&self) -> &Lifecycle {
        &self.lifecycle
    }

    fn on_registered(&self, cx: &mut Context<'_>, epoch: BrokerEpoch) {
        self.background.defer(cx, move |broker, cx| {
            broker
                .replicas
                .write_broker_epoch(epoch, broker.lifecycle.has_searched_logs());
            broker.lifecycle.check_own_registration(broker, cx);
        });
    }

    fn on_started(&self, cx: &mut Context<'_>) {
        self.start_serving(cx);
    }

    fn on_stopped(&self, cx: &mut Context<'_>) {
        // Queue behind any running metadata update, which may still open logs and start fetches.
        self.background.run(self, cx, |broker, cx| {
            fail_stop::injection_point("shutdown");
            broker.replicas.fetcher.stop();
            broker.replicas.close_logs(cx);
            broker.timeline_sync.save_and_stop(cx);
        });
    }
}

impl Node for Broker {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        self.admit_request(now, from, id, request, out)
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        match event {
            Event::CallCompleted(call, response) => complete_call(self, &mut cx, call, response),
            Event::JobCompleted(background::HANDOVER_JOB_ID, _) => {
                self.background.resume(self, &mut cx)
            }
            Event::JobCompleted(job, result) => complete_job(self, &mut cx, job, result),
            Event::Disconnected(connection) => {
                self.gate.remove_connection(connection);
                self.forwarding.remove_connection(connection);
                self.discovery.remove_connection(connection);
                self.producer_ids.remove_connection(connection);
                self.fetches.end_follower_sessions(connection);
                self.shares.remove_connection(&mut cx, connection);
            }
            Event::StoreCompleted(call, result) => {
                self.replicas.on_store_completed(&mut cx, call, result)
            }
            // Only the controller uses ZooKeeper.
            Event::Zookeeper(_) => {}
            Event::Stop => self.lifecycle.begin_shutdown(self, &mut cx),
        }
        self.run_effects(&mut cx);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        self.lifecycle.start_once(self, &mut cx);
        for event in self.shared.deadlines.take_due(now.instant) {
            fire_deadline(self, &mut cx, event);
        }
        self.run_effects(&mut cx);
        self.shared.deadlines.request_wakeup(out);
    }
}
