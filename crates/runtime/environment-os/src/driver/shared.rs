//! The state shared by all driver threads, and the execution of node outputs.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Instant as StdInstant;

use authentication::SaslClient;
use environment::{
    Clock, ConnectionId, Endpoint, Entropy as _, Event, Lane, Node, Output, Reply, Role,
};
use fail_stop::{Condvar, Mutex, MutexGuard};
use peers::PeerKey;
use server::Budget;
use tls::rustls::ClientConfig;
use tokio::runtime::Handle;
use tokio::sync::watch;
use types::{Instant, Now};

use super::dial::Connector;
use super::executor::Executor;
use super::jobs::DiskWork;
use super::listen::{BoundListener, ListenerInfo, NodeListener};
use super::mailbox::Mailbox;
use super::peer::{self, PeerMailbox};
use super::pool::DiskPools;
use super::quotas::{ConnectionLimits, ConnectionQuotas};
use super::rates::ConnectionRateLimiter;
use super::signals::TerminationSignals;
use super::timer::Timer;
use super::{CredentialsProvider, DriverSettings, HostedNodeSpec, NodeTls};
use crate::data_threads::DataThreads;
use crate::{OsClock, OsEntropy, ReloadableTls};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ExitReason {
    /// A node reported a fatal error.
    Exit(String),
    /// The process received a termination signal.
    Signal,
}

impl fmt::Display for ExitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(reason) => f.write_str(reason),
            Self::Signal => f.write_str("asked to end by a signal"),
        }
    }
}

/// A running node and its per-node driver state.
pub(super) struct HostedNode {
    pub(super) name: &'static str,
    pub(super) node: Arc<dyn Node>,
    pub(super) timer: Timer,
    pub(super) quotas: Arc<ConnectionQuotas>,
    pub(super) rates: ConnectionRateLimiter,
    pub(super) peers: Mutex<HashMap<PeerKey, Arc<PeerMailbox>>>,
    pub(super) zookeeper: Mutex<super::zookeeper::ZookeeperHandle>,
    uses_control_thread: bool,
    tls: NodeTls,
    credentials: CredentialsProvider,
}

const SHARD_COUNT: usize = 16;

/// The mailboxes of all accepted connections.
#[derive(Default)]
pub(super) struct ConnectionTable {
    shards: [Mutex<HashMap<ConnectionId, Arc<Mailbox>>>; SHARD_COUNT],
    len: AtomicUsize,
    next_id: AtomicU64,
    changed: ChangeNotifier,
}

impl ConnectionTable {
    pub(super) fn add(&self) -> (ConnectionId, Arc<Mailbox>) {
        let id = ConnectionId(self.next_id.fetch_add(1, Ordering::Relaxed));
        let mailbox = Arc::new(Mailbox::default());
        self.len.fetch_add(1, Ordering::SeqCst);
        self.shard(id).insert(id, mailbox.clone());
        (id, mailbox)
    }

    pub(super) fn remove(&self, id: ConnectionId) {
        if self.shard(id).remove(&id).is_some() && self.len.fetch_sub(1, Ordering::SeqCst) == 1 {
            self.changed.notify();
        }
    }

    pub(super) fn len(&self) -> usize {
        self.len.load(Ordering::SeqCst)
    }

    fn shard(&self, id: ConnectionId) -> MutexGuard<'_, HashMap<ConnectionId, Arc<Mailbox>>> {
        let index = usize::try_from(id.0 % SHARD_COUNT as u64).unwrap_or_default();
        self.shards[index].lock()
    }

    fn reply(&self, connection: ConnectionId, sequence: u64, reply: Reply) {
        let mailbox = self.shard(connection).get(&connection).cloned();
        if let Some(mailbox) = mailbox {
            mailbox.deliver(sequence, reply);
        }
    }

    fn close_all(&self) {
        for shard in &self.shards {
            let mailboxes: Vec<_> = shard.lock().values().cloned().collect();
            for mailbox in mailboxes {
                mailbox.close();
            }
        }
    }
}

/// A condition variable for state that is stored elsewhere.
#[derive(Default)]
struct ChangeNotifier {
    lock: Mutex<()>,
    condition: Condvar,
}

impl ChangeNotifier {
    fn notify(&self) {
        let _held = self.lock.lock();
        self.condition.notify_all();
    }

    fn wait_until(&self, deadline: StdInstant, is_done: impl Fn() -> bool) -> bool {
        let mut guard = self.lock.lock();
        loop {
            if is_done() {
                return true;
            }
            let remaining = deadline.saturating_duration_since(StdInstant::now());
            if remaining.is_zero() {
                return false;
            }
            guard = self.condition.wait_timeout(guard, remaining).0;
        }
    }
}

/// Returns a node's initial connection limits. A privileged listener is exempt from
/// `max.connections` only if clients have a separate listener.
fn initial_quotas(settings: &DriverSettings, listeners: &[BoundListener]) -> Arc<ConnectionQuotas> {
    let quota = ConnectionLimits {
        total: settings.connections_max,
        per_ip: settings.connections_per_ip_max,
        ..ConnectionLimits::default()
    };
    let mut infos = listeners.iter().map(BoundListener::info);
    let for_clients = infos.clone().any(|info| !info.privileged);
    let for_brokers = infos.find(|info| info.privileged && for_clients);
    let queue_max = settings.listen_backlog as usize;
    ConnectionQuotas::new(quota, for_brokers.map(|info| info.name), queue_max)
}

pub(super) struct Shared {
    clock: OsClock,
    settings: DriverSettings,
    connection_limits: Arc<server::Limits>,
    peer_limits: Arc<peers::Limits>,
    version_cache: peers::VersionCache,
    budget: Arc<Budget>,
    nodes: Vec<HostedNode>,
    connections: ConnectionTable,
    local_listeners: BTreeMap<Endpoint, (usize, ListenerInfo)>,
    flush_pools: DiskPools,
    job_pools: DiskPools,
    read_pools: DiskPools,
    /// One thread per node, for [`Output::Defer`].
    background_pools: DiskPools,
    /// One pool per node, for jobs without a file.
    pub(super) offload_pools: DiskPools,
    /// One pool per node, for the results of [`Output::Store`].
    pub(super) store_pools: DiskPools,
    data: Executor,
    control: Executor,
    accepting_stopped: watch::Sender<bool>,
    /// Whether a node has emitted [`Output::Ready`].
    ready: AtomicBool,
    exit_reason: Mutex<Option<ExitReason>>,
    stopped_nodes: Mutex<Vec<bool>>,
    zookeeper_session_count: AtomicUsize,
    changed: ChangeNotifier,
    connector: Connector,
}

impl Shared {
    pub(super) fn new(
        hosted: Vec<HostedNodeSpec>,
        clock: OsClock,
        settings: DriverSettings,
        data: Arc<DataThreads>,
        control: Handle,
    ) -> (Arc<Self>, Vec<NodeListener>) {
        let mut nodes = Vec::new();
        let mut listeners = Vec::new();
        let mut local = BTreeMap::new();
        for (index, hosted) in hosted.into_iter().enumerate() {
            let quotas = initial_quotas(&settings, &hosted.listeners);
            for bound in hosted.listeners {
                local.extend(
                    bound
                        .endpoints()
                        .map(|endpoint| (endpoint, (index, bound.info()))),
                );
                listeners.push(NodeListener { node: index, bound });
            }
            nodes.push(HostedNode {
                name: hosted.name,
                node: hosted.node,
                timer: Timer::default(),
                quotas,
                rates: ConnectionRateLimiter::default(),
                peers: Mutex::default(),
                zookeeper: Mutex::default(),
                uses_control_thread: hosted.uses_control_thread,
                tls: hosted.tls,
                credentials: hosted.credentials,
            });
        }
        let shared = Self {
            clock,
            connector: Connector::new(&control),
            connection_limits: Arc::new(settings.connection_limits.clone()),
            peer_limits: Arc::new(settings.peer_limits.clone()),
            version_cache: peers::VersionCache::default(),
            budget: Arc::new(Budget::new(settings.request_bytes_in_flight_max)),
            flush_pools: DiskPools::new("flush", settings.flush_parallelism),
            job_pools: DiskPools::new("disk", 1),
            read_pools: DiskPools::new("read", settings.read_parallelism),
            background_pools: DiskPools::new("background", 1),
            offload_pools: DiskPools::new("offload", 8),
            store_pools: DiskPools::new("store-events", 4),
            settings,
            stopped_nodes: Mutex::new(vec![false; nodes.len()]),
            nodes,
            connections: ConnectionTable::default(),
            local_listeners: local,
            data: Executor::Data(data),
            control: Executor::Control(control),
            accepting_stopped: watch::channel(false).0,
            ready: AtomicBool::new(false),
            exit_reason: Mutex::default(),
            zookeeper_session_count: AtomicUsize::new(0),
            changed: ChangeNotifier::default(),
        };
        (Arc::new(shared), listeners)
    }

    pub(super) fn clock(&self) -> OsClock {
        self.clock
    }

    pub(super) fn now(&self) -> Now {
        self.clock.now()
    }

    pub(super) fn instant(&self) -> Instant {
        self.clock.instant()
    }

    pub(super) fn settings(&self) -> &DriverSettings {
        &self.settings
    }

    pub(super) fn connection_limits(&self) -> &Arc<server::Limits> {
        &self.connection_limits
    }

    pub(super) fn peer_limits(&self) -> &Arc<peers::Limits> {
        &self.peer_limits
    }

    pub(super) fn version_cache(&self) -> &peers::VersionCache {
        &self.version_cache
    }

    pub(super) fn budget(&self) -> &Arc<Budget> {
        &self.budget
    }

    pub(super) fn nodes(&self) -> &[HostedNode] {
        &self.nodes
    }

    /// Panics if `index` is out of range. Indexes come only from [`Shared::new`].
    pub(super) fn node(&self, index: usize) -> &HostedNode {
        &self.nodes[index]
    }

    pub(super) fn connections(&self) -> &ConnectionTable {
        &self.connections
    }

    pub(super) fn find_local_listener(&self, endpoint: &Endpoint) -> Option<(usize, ListenerInfo)> {
        self.local_listeners.get(endpoint).cloned()
    }

    pub(super) fn executors(&self) -> [&Executor; 2] {
        [&self.data, &self.control]
    }

    /// Returns the executor for a node's accepted connections.
    pub(super) fn executor(&self, node: usize) -> &Executor {
        if self.node(node).uses_control_thread {
            &self.control
        } else {
            &self.data
        }
    }

    /// Returns the executor for a node's calls on `lane`.
    pub(super) fn lane_executor(&self, node: usize, lane: Lane) -> &Executor {
        if lane.uses_control_thread() {
            &self.control
        } else {
            self.executor(node)
        }
    }

    pub(super) fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Returns a node's TLS configuration for peers in `role`, or `None` for plaintext.
    pub(super) fn client_tls_for(
        &self,
        node: usize,
        role: Role,
    ) -> Option<ReloadableTls<ClientConfig>> {
        let tls = &self.node(node).tls;
        match role {
            Role::Broker => tls.brokers.clone(),
            Role::Controller => tls.controllers.clone(),
        }
    }

    /// Starts a SASL exchange for a node's connection to a peer in `role`. Returns `None` if the
    /// listener does not use SASL.
    pub(super) fn sasl_client_for(&self, node: usize, role: Role) -> Option<SaslClient> {
        let mut random = [0; 18];
        OsEntropy.fill(&mut random);
        (self.node(node).credentials)().sasl_client(role, &random)
    }

    /// Returns the runtime for ZooKeeper sessions, which disk I/O must never delay.
    pub(super) fn zookeeper_runtime(&self) -> &Handle {
        self.control.reactor()
    }

    pub(super) fn session_opened(&self) {
        self.zookeeper_session_count.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn session_ended(&self) {
        self.zookeeper_session_count.fetch_sub(1, Ordering::Relaxed);
        self.changed.notify();
    }

    /// Closes all ZooKeeper sessions, so that their ephemeral znodes are deleted immediately.
    pub(super) fn close_sessions(&self, deadline: StdInstant) -> bool {
        for hosted in &self.nodes {
            hosted.zookeeper.lock().close();
        }
        self.changed.wait_until(deadline, || {
            self.zookeeper_session_count.load(Ordering::Relaxed) == 0
        })
    }

    pub(super) fn accepting_stopped(&self) -> watch::Receiver<bool> {
        self.accepting_stopped.subscribe()
    }

    /// Delivers an event to a node and executes its outputs.
    pub(super) fn deliver_event(
        self: &Arc<Self>,
        node: usize,
        event: Event,
        current_connection: Option<&mut server::Connection>,
    ) {
        let mut out = Vec::new();
        let now = self.now();
        self.node(node).node.on(now, event, &mut out);
        self.execute(node, &mut out, current_connection);
    }

    /// Executes a node's outputs. Replies to `current_connection`, which the calling task serves,
    /// bypass the mailbox.
    pub(super) fn execute(
        self: &Arc<Self>,
        node: usize,
        out: &mut Vec<Output>,
        mut current_connection: Option<&mut server::Connection>,
    ) {
        for output in out.drain(..) {
            match output {
                Output::Reply(id, reply) => match &mut current_connection {
                    Some(current_connection) if current_connection.id() == id.connection => {
                        current_connection.complete(id.sequence, reply)
                    }
                    _ => self.connections.reply(id.connection, id.sequence, reply),
                },
                Output::Call(call) => peer::submit_call(self, node, call),
                Output::Disconnect(connections) => peer::disconnect(self, node, connections),
                Output::Resolve(host) => self.connector().dialer.prefetch(&host),
                Output::Flush(id, files) => {
                    self.run_on_disk(node, id, DiskWork::Flush(files.into()));
                }
                Output::Run(id, job) => self.run_on_disk(node, id, DiskWork::Job(job)),
                Output::Defer(id) => {
                    let shared = self.clone();
                    let resume =
                        move || shared.deliver_event(node, Event::JobCompleted(id, Ok(())), None);
                    self.background_pools.run(node as u64, resume);
                }
                Output::Store(call) => super::store::submit_call(self, node, call),
                Output::Zookeeper(request) => super::zookeeper::handle_request(self, node, request),
                Output::LimitConnections {
                    total,
                    per_ip,
                    per_ip_overrides,
                } => {
                    let quota = ConnectionLimits {
                        total,
                        per_ip,
                        per_ip_overrides,
                    };
                    self.node(node)
                        .quotas
                        .update_limits(&quota, self.control.reactor());
                }
                Output::LimitConnectionRates(rates) => self.node(node).rates.update_limits(rates),
                Output::WakeAt(at) => self.node(node).timer.wake_at(at),
                Output::Ready => {
                    self.ready.store(true, Ordering::Relaxed);
                    self.changed.notify();
                }
                Output::Exit(reason) => self.request_exit(ExitReason::Exit(reason)),
                Output::Stopped => {
                    if let Some(stopped) = self.stopped_nodes.lock().get_mut(node) {
                        *stopped = true;
                    }
                    self.changed.notify();
                }
            }
        }
    }

    pub(super) fn flush_pools(&self) -> &DiskPools {
        &self.flush_pools
    }

    /// Returns the pools for long-running jobs, with one thread per disk.
    pub(super) fn job_pools(&self) -> &DiskPools {
        &self.job_pools
    }

    pub(super) fn read_pools(&self) -> &DiskPools {
        &self.read_pools
    }

    pub(super) fn request_exit(&self, reason: ExitReason) {
        self.exit_reason.lock().get_or_insert(reason);
        self.changed.notify();
    }

    /// Waits until a node is ready. Returns `false` if an exit has been requested.
    pub(super) fn wait_for_ready(&self) -> bool {
        let is_exiting = || self.exit_reason.lock().is_some();
        self.wait_until(|| self.ready.load(Ordering::Relaxed) || is_exiting());
        !is_exiting()
    }

    pub(super) fn wait_for_exit(&self) -> ExitReason {
        loop {
            self.wait_until(|| self.exit_reason.lock().is_some());
            if let Some(reason) = self.exit_reason.lock().clone() {
                return reason;
            }
        }
    }

    fn wait_until(&self, is_done: impl Fn() -> bool) {
        let day = std::time::Duration::from_secs(24 * 3600);
        while !self.changed.wait_until(StdInstant::now() + day, &is_done) {}
    }

    pub(super) fn wait_for_stopped(&self, node: usize, deadline: StdInstant) -> bool {
        self.changed.wait_until(deadline, || {
            self.stopped_nodes.lock().get(node) == Some(&true)
        })
    }

    /// Stops accepting, and closes each connection once its responses are sent.
    pub(super) fn stop_accepting(&self) {
        self.accepting_stopped.send_replace(true);
        self.connections.close_all();
    }

    pub(super) fn wait_for_connections_closed(&self, deadline: StdInstant) -> bool {
        self.connections
            .changed
            .wait_until(deadline, || self.connections.len() == 0)
    }

    pub(super) fn stop_threads(&self) {
        if let Some(store) = &self.settings.store {
            store.stop();
        }
        let disk_pools = [
            &self.store_pools,
            &self.flush_pools,
            &self.job_pools,
            &self.read_pools,
            &self.offload_pools,
        ];
        disk_pools.into_iter().for_each(DiskPools::stop);
        self.background_pools.stop();
        for hosted in &self.nodes {
            hosted.timer.stop();
        }
    }
}

/// Requests an exit when the process receives a termination signal.
pub(super) fn exit_on_signals(shared: &Arc<Shared>) -> io::Result<()> {
    let _entered = shared.control.reactor().enter();
    let mut signals = TerminationSignals::listen()?;
    let shared = shared.clone();
    shared.control.clone().spawn(async move {
        signals.next().await;
        shared.request_exit(ExitReason::Signal);
    });
    Ok(())
}
