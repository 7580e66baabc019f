//! The broker as its driver sees it, and the one place where what follows from a change is carried out.

use std::sync::{Arc, OnceLock};
use std::{fmt, io};

use bytes::Bytes;
use environment::{
    CallError, CallId, Clock, ConnectionInfo, Entropy, Event, JobId, Lane, Node, Output, Reply,
    RequestId, Response,
};
use metadata::{Endpoint, Image};
use partition_log::{LogDirectory, OfflineDirectory};
use protocol::ApiKey;
use replica_core::AckOutcome;
use replicas::disks::jobs::DiskJob;
use replicas::monitoring::counters::Counters;
use replicas::partitions::HostedPartition;
use replicas::runtime::calls::{CallNumbers, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::controllers::{Controllers, Voter};
use replicas::runtime::deadlines::{Deadlines, Due, Task};
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Swap;
use replicas::waiting::Waiter;
use replicas::{Loss, ReplicaView, Replicas};
use settings::BrokerConfig;
use types::{IncarnationId, Now, Offset, Uuid};

use crate::admin::forwarding::{self, Forwarding};
use crate::api::quotas::ClientQuotas;
use crate::background::{self, Background};
use crate::cluster::lifecycle::{self, Lifecycle, startup_deadline};
use crate::coordinator::Coordinators;
use crate::discovery::leader_queries::{self, LeaderQueries};
use crate::discovery::topic_creation::{self, TopicCreation};
use crate::dispatch::{dispatch, versions};
use crate::records::fetch::sessions::FetchSessions;
use crate::records::{delete_records, fetch, produce};
use crate::security::listeners::{ListenerSecurity, SecurityPlatform};
use crate::transactions::hanging::{self, HangingTransactions};
use crate::transactions::producer_ids::{self, ProducerIds};
use crate::transactions::verification::{self, Verifications};
use crate::transactions::{markers, write_txn_markers};

/// Everything that a broker is made of, general to specific.
pub struct BrokerParts {
    /// For ids that nobody may guess or repeat.
    pub entropy: Arc<dyn Entropy>,
    /// For the time that requests take.
    pub clock: Arc<dyn Clock>,
    /// Loads key stores and resolves config providers for dynamic settings.
    pub security: Arc<dyn SecurityPlatform>,
    /// The typed settings of the file.
    pub config: Arc<BrokerConfig>,
    /// The cluster that the directories belong to; none while they are new, and the controllers are to say.
    pub cluster_id: Option<String>,
    /// The opened log directories, in the order of `log.dirs`.
    pub directories: Vec<LogDirectory>,
    /// Those that cannot be used.
    pub offline_directories: Vec<OfflineDirectory>,
    /// Where clients and brokers find this broker: what it registers.
    pub endpoints: Vec<Endpoint>,
    /// The controllers.
    pub voters: Vec<Voter>,
}

/// Why a broker cannot start.
#[derive(Debug)]
pub struct StartError(pub String);

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for StartError {}

/// A broker: the replicas, what clients wait for, and its life with the controllers. What is done with these parts are
/// functions in their modules.
pub struct Broker {
    pub(crate) shared: Arc<Shared>,
    pub(crate) replicas: Replicas,
    pub(crate) waits: Waits,
    pub(crate) coordinators: Coordinators,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) background: Background,
    pub(crate) forwarding: Forwarding,
    pub(crate) clients: Clients,
    pub(crate) calls: Calls<Self>,
}

/// Requests that are not answered yet.
pub(crate) struct Waits {
    pub(crate) fetch_sessions: FetchSessions,
    pub(crate) leader_queries: LeaderQueries,
    pub(crate) topic_creation: TopicCreation,
    pub(crate) verifications: Verifications,
}

/// The security settings and quotas of clients, the ids of new producers, and transactions that producers left open.
pub(crate) struct Clients {
    pub(crate) security: Arc<ListenerSecurity>,
    pub(crate) quotas: ClientQuotas,
    pub(crate) producer_ids: Arc<ProducerIds>,
    pub(crate) hanging_transactions: HangingTransactions,
}

impl fmt::Debug for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Broker")
            .field("id", &self.shared.id)
            .finish_non_exhaustive()
    }
}

fn first_session_id(entropy: &dyn Entropy) -> i32 {
    let mut id = [0; 4];
    entropy.fill(&mut id);
    i32::from_be_bytes(id) & i32::MAX
}

impl Broker {
    /// A broker over opened directories. It hosts nothing until metadata tells it to.
    ///
    /// # Errors
    /// Without a log directory.
    pub fn new(parts: BrokerParts) -> Result<Self, StartError> {
        let BrokerParts {
            entropy,
            clock,
            security,
            config,
            cluster_id,
            directories,
            offline_directories,
            endpoints,
            voters,
        } = parts;
        if directories.is_empty() {
            let why =
                "no log directory is usable: set log.dirs to at least one that can be written";
            return Err(StartError(why.into()));
        }
        let mut incarnation = [0; 16];
        entropy.fill(&mut incarnation);
        let incarnation =
            IncarnationId::from_u128(u128::from_be_bytes(Uuid(incarnation).0) | 1 << 100);
        for directory in &directories {
            directory.set_reserve(config.log.disk_reserve_bytes);
        }
        let lifecycle = Lifecycle::new(&config, incarnation, endpoints, &directories);
        let slots = config.network.fetch_sessions_max as usize;
        let fetch_sessions = FetchSessions::new(slots, first_session_id(&*entropy));
        let counters = Counters::new(versions::served().map(|served| served.api));
        let shared = Arc::new(Shared {
            id: config.node_id,
            cluster_id: cluster_id.map(OnceLock::from).unwrap_or_default(),
            entropy,
            image: Swap::from_pointee(Image::empty()),
            controllers: Controllers::new(&config, voters),
            deadlines: Deadlines::default(),
            counters,
            config,
        });
        let calls = CallNumbers::default();
        let producer_ids = Arc::new(ProducerIds::default());
        Ok(Self {
            replicas: Replicas::new(
                shared.clone(),
                directories,
                offline_directories,
                calls.clone(),
            ),
            waits: Waits {
                fetch_sessions,
                leader_queries: LeaderQueries::default(),
                topic_creation: TopicCreation::default(),
                verifications: Verifications::default(),
            },
            coordinators: Coordinators::new(&shared, &producer_ids),
            lifecycle,
            background: Background::default(),
            forwarding: Forwarding::default(),
            clients: Clients {
                security: Arc::new(ListenerSecurity::new(shared.config.clone(), security)),
                quotas: ClientQuotas::new(clock, shared.config.quotas.clients),
                producer_ids,
                hanging_transactions: HangingTransactions::default(),
            },
            calls: Calls::new(calls, Arc::clone(&shared)),
            shared,
        })
    }

    /// Carries out what changes have called for, until nothing is left. No lock is held here.
    pub(crate) fn carry_out(&self, cx: &mut Context<'_>) {
        while !cx.effects.is_empty() {
            let round = std::mem::take(&mut cx.effects);
            for (waiter, partition, outcome, until) in round.settled {
                self.on_settled(cx, waiter, &partition, outcome, until);
            }
            for session in round.woken {
                fetch::resume(self, cx, &session);
            }
            for (partition, proposal) in round.proposals {
                self.replicas.propose_isr(cx, &partition, &proposal);
            }
            for (partition, flush, durability) in round.flushes {
                let work = DiskJob::Flush(partition, flush.up_to, durability);
                self.replicas.begin_disk_job(cx, work, flush.files);
            }
            for partition in round.damaged {
                background::defer(self, cx, move |broker, cx| {
                    broker.replicas.on_damaged(cx, &partition);
                });
            }
            for loss in round.losses {
                self.replicas.report_loss(loss);
            }
            for (directory, why) in round.failed_directories {
                if let Some(closed) = self.replicas.fail_directory(cx, directory, &why) {
                    for partition in closed {
                        self.coordinators.resign(cx, &partition);
                    }
                    startup_deadline::report_failed_directory(self, cx);
                }
            }
            if round.coordinators_have_work {
                markers::send(self, cx);
            }
            if round.leader_is_back {
                leader_queries::review(self, cx);
            }
        }
    }

    /// Tells the request that waited for an append or a deletion what became of it.
    fn on_settled(
        &self,
        cx: &mut Context<'_>,
        waiter: Waiter,
        partition: &Arc<HostedPartition>,
        outcome: AckOutcome,
        until: Offset,
    ) {
        match waiter {
            Waiter::Produce(pending, slot) => {
                produce::settle(self, &pending, slot, partition, outcome, cx.out);
            }
            Waiter::Delete(pending, slot) => {
                delete_records::settle(&pending, slot, partition, outcome, cx.out);
            }
            Waiter::Markers(pending, slot) => {
                write_txn_markers::settle(&pending, slot, partition, outcome, cx.out);
            }
            Waiter::Coordinator => self.coordinators.settled(cx, partition, outcome, until),
        }
    }

    fn on_due(&self, cx: &mut Context<'_>, due: Due) {
        match due {
            Due::Fetch(session, serial) => fetch::expire(self, cx, &session, serial),
            Due::WatermarkUpdate(session) => fetch::send_watermark_update(self, cx, &session),
            Due::Produce(pending) => produce::expire(self, &pending, cx.out),
            Due::Delete(pending) => delete_records::expire(&pending, cx.out),
            Due::Markers(pending) => write_txn_markers::expire(&pending, cx.out),
            Due::Verification(number) => verification::resume(self, cx, number),
            Due::Following(session) => self.replicas.fetch_due(cx, session),
            Due::Metadata(parked) => topic_creation::expire(self, cx, parked),
            Due::DeletedLogs => self.replicas.remove_deleted_logs(cx.now),
            Due::Task(Task::Lifecycle) => lifecycle::advance(self, cx),
            Due::Task(Task::Forward) => forwarding::resend(self, cx),
            Due::Task(Task::Retention) => self.replicas.enforce_retention(cx),
            Due::Task(Task::Creation) => topic_creation::resume(self, cx),
            Due::Task(Task::LeaderQueries) => leader_queries::review(self, cx),
            Due::Task(Task::Flush) => self.replicas.flush_due(cx),
            Due::Task(Task::Checkpoint) => self.replicas.checkpoint(cx),
            Due::Task(Task::Proposals) => self.replicas.send_proposals(cx),
            Due::Task(Task::DirectoryAssignments) => self.replicas.send_directory_assignments(cx),
            Due::Task(Task::Lag) => {
                self.replicas.review_contact(cx);
                self.replicas.review_in_sync_sets(cx);
                if self.replicas.check_for_hangs() {
                    lifecycle::heartbeat_now(self, cx);
                }
                background::defer(self, cx, |broker, cx| {
                    broker.replicas.review_disks(cx);
                    broker.replicas.review_space(cx);
                    broker.replicas.review_file_descriptors(cx);
                    let closed = broker.clients.security.closed_listeners();
                    broker.replicas.review_listeners(cx, !closed.is_empty());
                    broker.replicas.send_directory_assignments(cx);
                });
            }
            Due::Task(Task::FreeSpace) => self.replicas.sample_free_space(cx),
            Due::Task(Task::Scrub) => self.replicas.scrub_due(cx),
            Due::Task(Task::Compact) => self.replicas.compact_due(cx),
            Due::Task(Task::CompactStep) => self.replicas.compact_step_due(cx),
            Due::Task(Task::Repair) => self.replicas.repair_due(cx),
            Due::Task(Task::Transactions) => hanging::look(self, cx),
            Due::Task(Task::Coordinators) => {
                self.coordinators.tick(cx);
                producer_ids::refill(self, cx);
            }
        }
    }

    /// Handles one request, and carries out what follows from it.
    pub(crate) fn serve(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let mut cx = Context::new(now, out);
        let reply = dispatch(self, &mut cx, from, id, request);
        self.carry_out(&mut cx);
        reply
    }
}

/// For those who watch a broker from outside.
impl Broker {
    /// What this run of the process registers as.
    #[must_use]
    pub fn incarnation(&self) -> types::IncarnationId {
        self.lifecycle.incarnation()
    }

    /// Whether a controller has confirmed the registration of this run of the process.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        self.shared.controllers.broker_epoch().is_some()
    }

    /// The TLS and SASL settings that are in effect.
    #[must_use]
    pub fn listener_security(&self) -> Arc<ListenerSecurity> {
        Arc::clone(&self.clients.security)
    }

    /// All replicas that this broker hosts.
    #[must_use]
    pub fn replica_views(&self) -> Vec<ReplicaView> {
        self.replicas.views()
    }

    /// Losses since the process started, oldest first; of many the newest.
    pub fn losses(&self) -> Vec<Loss> {
        self.replicas.losses()
    }

    /// Records that were lost since the process started.
    pub fn lost_records(&self) -> u64 {
        self.replicas.lost_records()
    }
}

/// Handles an expired deadline.
pub(crate) fn fire(broker: &Broker, cx: &mut Context<'_>, due: Due) {
    if due.is_background() {
        background::defer(broker, cx, |broker, cx| broker.on_due(cx, due));
    } else {
        broker.on_due(cx, due);
    }
}

/// Handles the response to a call, or its failure.
fn complete_call(
    broker: &Broker,
    cx: &mut Context<'_>,
    call: CallId,
    response: Result<Response, CallError>,
) {
    if let Some((lane, then)) = broker.calls.take(call) {
        route(lane, broker, cx, |broker, cx| then(broker, cx, response));
    } else if let Some((lane, then)) = broker.replicas.calls.take(call) {
        route(lane, broker, cx, |broker, cx| {
            then(&broker.replicas, cx, response)
        });
    }
}

/// Runs a response handler directly, or on the background thread if it opens or repairs logs.
fn route(
    lane: Lane,
    broker: &Broker,
    cx: &mut Context<'_>,
    task: impl FnOnce(&Broker, &mut Context<'_>) + Send + 'static,
) {
    if matches!(lane, Lane::Metadata | Lane::Repair) {
        background::defer(broker, cx, task);
    } else {
        task(broker, cx);
    }
}

/// Handles the result of a flush or another disk job.
fn complete_job(broker: &Broker, cx: &mut Context<'_>, job: JobId, result: io::Result<()>) {
    match broker.replicas.take_disk_job(cx.now.instant, job) {
        Some(work) if work.completes_in_background(&result) => {
            background::run(broker, cx, |broker, cx| {
                broker.replicas.on_ran(cx, work, result);
            });
        }
        Some(work) => broker.replicas.on_ran(cx, work, result),
        None => broker.replicas.run_offloaded(cx, job),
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
        // The controller behind the same listeners works before its broker is let in, and nodes ask for versions first.
        let has_controller = self.shared.config.zookeeper.is_some();
        if has_controller && request.starts_with(&ApiKey::ApiVersions.code().to_be_bytes()) {
            return self.serve(now, from, id, request, out);
        }
        match self.lifecycle.gate.keep(from, id, request) {
            Some(request) => self.serve(now, from, id, request, out),
            None => Reply::Later,
        }
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        match event {
            Event::Called(call, response) => complete_call(self, &mut cx, call, response),
            Event::Ran(background::HANDOVER, _) => background::resume(self, &mut cx),
            Event::Ran(job, result) => complete_job(self, &mut cx, job, result),
            Event::Disconnected(connection) => {
                self.lifecycle.gate.forget(connection);
                forwarding::forget(self, connection);
                self.waits.leader_queries.forget(connection);
                self.waits.topic_creation.forget(connection);
                self.clients.producer_ids.forget(connection);
                fetch::end_follower_sessions(self, connection);
            }
            // The store is the controller's.
            Event::Ensemble(_) => {}
            Event::Stop => lifecycle::begin_stop(self, &mut cx),
        }
        self.carry_out(&mut cx);
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut cx = Context::new(now, out);
        lifecycle::begin_once(self, &mut cx);
        for due in self.shared.deadlines.take_due(now.instant) {
            fire(self, &mut cx, due);
        }
        self.carry_out(&mut cx);
        self.shared.deadlines.announce(out);
    }
}
