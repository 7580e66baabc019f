//! What all threads of the driver share, and how outputs are carried out.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::io;
use std::panic::{self, AssertUnwindSafe};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::Waker;
use std::time::Instant as StdInstant;

use authentication::Attempt;
use environment::{
    Clock, ConnectionId, Endpoint, Entropy as _, Event, Lane, Node, Output, Reply, Role,
};
use peers::PeerKey;
use server::Budget;
use tls::rustls::ClientConfig;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tracing::error;
use types::{Instant, Now};

use super::dial::Connector;
use super::jobs::DiskWork;
use super::listen::{Bound, ListenerInfo, NodeListener};
use super::peer::{self, PeerMailbox};
use super::pool::Pools;
use super::quotas::{Quota, Quotas};
use super::rates::Rates;
use super::signals::EndSignals;
use super::timer::Timer;
use super::{AskLogins, DriverSettings, Hosted, NodeTls};
use crate::{OsClock, OsEntropy, TlsRules};

/// Why the process is to end.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// A node cannot go on.
    Exit(String),
    /// It was asked to from outside.
    Signal,
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exit(reason) => f.write_str(reason),
            Self::Signal => f.write_str("asked to end by a signal"),
        }
    }
}

/// A node as the driver holds it.
pub(super) struct HostedNode {
    pub(super) name: &'static str,
    pub(super) node: Arc<dyn Node>,
    pub(super) timer: Timer,
    pub(super) quotas: Arc<Quotas>,
    pub(super) rates: Rates,
    pub(super) peers: Mutex<HashMap<PeerKey, Arc<PeerMailbox>>>,
    pub(super) ensemble: Mutex<super::ensemble::EnsembleHandle>,
    control: bool,
    tls: NodeTls,
    logins: AskLogins,
}

impl HostedNode {
    /// Enters the node. A node that panics has broken an invariant: that is reported, and what it was asked has no answer;
    /// the threads and connections of the driver go on.
    pub(super) fn enter<T>(&self, what: &str, call: impl FnOnce(&dyn Node) -> T) -> Option<T> {
        let entered = panic::catch_unwind(AssertUnwindSafe(|| call(&*self.node)));
        if entered.is_err() {
            error!(
                "{what} ended in a panic of the {}, which goes on. This is a defect in Highwater: please report it with the panic \
                 before this line",
                self.name
            );
        }
        entered.ok()
    }
}

/// How others reach the task of an accepted connection.
#[derive(Debug, Default)]
pub(super) struct Mailbox {
    state: Mutex<MailboxState>,
    /// When the last request came, on the clock of the driver.
    last_used: AtomicU64,
}

#[derive(Debug, Default)]
struct MailboxState {
    replies: Vec<(u64, Reply)>,
    /// Set while the task sleeps.
    waker: Option<Waker>,
    closing: bool,
}

impl Mailbox {
    fn change(&self, change: impl FnOnce(&mut MailboxState)) {
        let waker = {
            let mut state = lock(&self.state);
            change(&mut state);
            state.waker.take()
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Notes that a request came.
    pub(super) fn used(&self, now: Instant) {
        self.last_used.store(now.0, Ordering::Relaxed);
    }

    pub(super) fn last_used(&self) -> u64 {
        self.last_used.load(Ordering::Relaxed)
    }

    /// Has the connection closed when the replies that are known are sent.
    pub(super) fn close(&self) {
        self.change(|state| state.closing = true);
    }

    pub(super) fn is_closing(&self) -> bool {
        lock(&self.state).closing
    }

    /// Moves what arrived into `replies`; when there is nothing, `waker` will be woken by the next. Says whether the
    /// connection is to be closed when its replies are sent.
    pub(super) fn take(&self, replies: &mut Vec<(u64, Reply)>, waker: &Waker) -> bool {
        let mut state = lock(&self.state);
        replies.append(&mut state.replies);
        state.waker = if replies.is_empty() {
            Some(waker.clone())
        } else {
            None
        };
        state.closing
    }
}

const SHARDS: usize = 16;

/// Accepted connections by id.
#[derive(Default)]
pub(super) struct Connections {
    shards: [Mutex<HashMap<ConnectionId, Arc<Mailbox>>>; SHARDS],
    len: AtomicUsize,
    next: AtomicU64,
    changed: Changed,
}

impl Connections {
    pub(super) fn add(&self) -> (ConnectionId, Arc<Mailbox>) {
        let id = ConnectionId(self.next.fetch_add(1, Ordering::Relaxed));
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
        let place = usize::try_from(id.0 % SHARDS as u64).unwrap_or_default();
        lock(self.shards.get(place).unwrap_or(&self.shards[0]))
    }

    fn reply(&self, connection: ConnectionId, sequence: u64, reply: Reply) {
        let mailbox = self.shard(connection).get(&connection).cloned();
        if let Some(mailbox) = mailbox {
            mailbox.change(|state| state.replies.push((sequence, reply)));
        }
    }

    fn close_all(&self) {
        for shard in &self.shards {
            let mailboxes: Vec<_> = lock(shard).values().cloned().collect();
            for mailbox in mailboxes {
                mailbox.close();
            }
        }
    }
}

/// Something to wait for by looking again.
#[derive(Default)]
struct Changed {
    lock: Mutex<()>,
    condition: Condvar,
}

impl Changed {
    fn notify(&self) {
        let _held = lock(&self.lock);
        self.condition.notify_all();
    }

    fn wait_until(&self, deadline: StdInstant, is_done: impl Fn() -> bool) -> bool {
        let mut held = lock(&self.lock);
        loop {
            if is_done() {
                return true;
            }
            let left = deadline.saturating_duration_since(StdInstant::now());
            if left.is_zero() {
                return false;
            }
            held = self
                .condition
                .wait_timeout(held, left)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The quota of a node's connections until the node says otherwise. Brokers have a listener for themselves where clients
/// have another one.
fn quotas(settings: &DriverSettings, listeners: &[Bound]) -> Arc<Quotas> {
    let quota = Quota {
        total: settings.connections_max,
        per_ip: settings.connections_per_ip_max,
        ..Quota::default()
    };
    let mut infos = listeners.iter().map(Bound::info);
    let for_clients = infos.clone().any(|info| !info.privileged);
    let for_brokers = infos.find(|info| info.privileged && for_clients);
    let queue_max = settings.listen_backlog as usize;
    Quotas::new(quota, for_brokers.map(|info| info.name), queue_max)
}

/// What all threads share.
pub(super) struct Shared {
    clock: OsClock,
    settings: DriverSettings,
    connection_limits: Arc<server::Limits>,
    peer_limits: Arc<peers::Limits>,
    versions: peers::KnownVersions,
    budget: Arc<Budget>,
    nodes: Vec<HostedNode>,
    connections: Connections,
    local: BTreeMap<Endpoint, (usize, ListenerInfo)>,
    flushers: Pools,
    workers: Pools,
    readers: Pools,
    /// One thread per node, for [`Output::Defer`].
    background: Pools,
    /// One pool per node, for jobs without a file.
    pub(super) offload: Pools,
    data: Handle,
    control: Handle,
    accepting_stopped: watch::Sender<bool>,
    /// Whether a node has said that it serves clients.
    ready: AtomicBool,
    ended: Mutex<Option<Ended>>,
    stopped: Mutex<Vec<bool>>,
    /// Sessions with an ensemble that have not ended.
    sessions: AtomicUsize,
    changed: Changed,
    connector: Connector,
}

impl Shared {
    pub(super) fn new(
        hosted: Vec<Hosted>,
        clock: OsClock,
        settings: DriverSettings,
        data: Handle,
        control: Handle,
    ) -> (Arc<Self>, Vec<NodeListener>) {
        let mut nodes = Vec::new();
        let mut listeners = Vec::new();
        let mut local = BTreeMap::new();
        for (index, hosted) in hosted.into_iter().enumerate() {
            let quotas = quotas(&settings, &hosted.listeners);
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
                rates: Rates::default(),
                peers: Mutex::default(),
                ensemble: Mutex::default(),
                control: hosted.control,
                tls: hosted.tls,
                logins: hosted.logins,
            });
        }
        let shared = Self {
            clock,
            connector: Connector::new(&control),
            connection_limits: Arc::new(settings.connection_limits.clone()),
            peer_limits: Arc::new(settings.peer_limits.clone()),
            versions: peers::KnownVersions::default(),
            budget: Arc::new(Budget::new(settings.request_bytes_in_flight_max)),
            flushers: Pools::new("flush", settings.flush_parallelism),
            workers: Pools::new("disk", 1),
            readers: Pools::new("read", settings.read_parallelism),
            background: Pools::new("background", 1),
            offload: Pools::new("offload", 8),
            settings,
            stopped: Mutex::new(vec![false; nodes.len()]),
            nodes,
            connections: Connections::default(),
            local,
            data,
            control,
            accepting_stopped: watch::channel(false).0,
            ready: AtomicBool::new(false),
            ended: Mutex::default(),
            sessions: AtomicUsize::new(0),
            changed: Changed::default(),
        };
        (Arc::new(shared), listeners)
    }

    pub(super) fn clock(&self) -> OsClock {
        self.clock
    }

    pub(super) fn now(&self) -> Now {
        self.clock.now()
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

    /// What other nodes have said of their versions.
    pub(super) fn versions(&self) -> &peers::KnownVersions {
        &self.versions
    }

    pub(super) fn budget(&self) -> &Arc<Budget> {
        &self.budget
    }

    pub(super) fn nodes(&self) -> &[HostedNode] {
        &self.nodes
    }

    /// # Panics
    /// When there is no such node: indexes come from [`Shared::new`] alone.
    pub(super) fn node(&self, index: usize) -> &HostedNode {
        &self.nodes[index]
    }

    pub(super) fn connections(&self) -> &Connections {
        &self.connections
    }

    pub(super) fn local(&self, endpoint: &Endpoint) -> Option<(usize, ListenerInfo)> {
        self.local.get(endpoint).cloned()
    }

    /// Where a node's connections run.
    pub(super) fn runtime(&self, node: usize) -> &Handle {
        if self.node(node).control {
            &self.control
        } else {
            &self.data
        }
    }

    /// Where a node's calls on a lane run.
    pub(super) fn lane_runtime(&self, node: usize, lane: Lane) -> &Handle {
        if self.node(node).control || lane.uses_control_thread() {
            &self.control
        } else {
            &self.data
        }
    }

    /// The state that all outgoing connections share.
    pub(super) fn connector(&self) -> &Connector {
        &self.connector
    }

    /// TLS of a node's connections to others in this role; none for plain ones.
    pub(super) fn tls_to(&self, node: usize, role: Role) -> Option<TlsRules<ClientConfig>> {
        let tls = &self.node(node).tls;
        match role {
            Role::Broker => tls.brokers.clone(),
            Role::Controller => tls.controllers.clone(),
        }
    }

    /// A login of a node at others in this role; none where they ask for none.
    pub(super) fn login_to(&self, node: usize, role: Role) -> Option<Attempt> {
        let mut random = [0; 18];
        OsEntropy.fill(&mut random);
        (self.node(node).logins)().begin(role, &random)
    }

    /// Where what nodes ask of an ensemble runs: nothing that a disk does may hold up a session.
    pub(super) fn ensemble_runtime(&self) -> &Handle {
        &self.control
    }

    pub(super) fn session_opened(&self) {
        self.sessions.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn session_ended(&self) {
        self.sessions.fetch_sub(1, Ordering::Relaxed);
        self.changed.notify();
    }

    /// Ends all sessions with an ensemble, so that what lives as long as they do ends now.
    pub(super) fn close_sessions(&self, deadline: StdInstant) -> bool {
        for hosted in &self.nodes {
            lock(&hosted.ensemble).close();
        }
        self.changed
            .wait_until(deadline, || self.sessions.load(Ordering::Relaxed) == 0)
    }

    pub(super) fn accepting_stopped(&self) -> watch::Receiver<bool> {
        self.accepting_stopped.subscribe()
    }

    /// Gives an event to a node and carries out what comes back.
    pub(super) fn on(
        self: &Arc<Self>,
        node: usize,
        event: Event,
        own: Option<&mut server::Connection>,
    ) {
        let mut out = Vec::new();
        let now = self.now();
        self.node(node)
            .enter("an event", |node| node.on(now, event, &mut out));
        self.execute(node, &mut out, own);
    }

    /// Carries out what a node wants done. `own` is the connection that the calling task serves: its replies need no
    /// mailbox.
    pub(super) fn execute(
        self: &Arc<Self>,
        node: usize,
        out: &mut Vec<Output>,
        mut own: Option<&mut server::Connection>,
    ) {
        for output in out.drain(..) {
            match output {
                Output::Reply(id, reply) => match &mut own {
                    Some(own) if own.id() == id.connection => own.complete(id.sequence, reply),
                    _ => self.connections.reply(id.connection, id.sequence, reply),
                },
                Output::Call(call) => peer::call(self, node, call),
                Output::Disconnect(connections) => peer::disconnect(self, node, connections),
                Output::Resolve(host) => self.connector().dialer.prefetch(&host),
                Output::Flush(id, files) => {
                    self.run_on_disk(node, id, DiskWork::Flush(files.into()));
                }
                Output::Run(id, job) => self.run_on_disk(node, id, DiskWork::Job(job)),
                Output::Defer(id) => {
                    let shared = self.clone();
                    let resume = move || shared.on(node, Event::Ran(id, Ok(())), None);
                    self.background.run(node as u64, resume);
                }
                Output::Ensemble(request) => super::ensemble::ask(self, node, request),
                Output::LimitConnections {
                    total,
                    per_ip,
                    per_ip_overrides,
                } => {
                    let quota = Quota {
                        total,
                        per_ip,
                        per_ip_overrides,
                    };
                    self.node(node).quotas.limit(&quota, &self.control);
                }
                Output::LimitConnectionRates(rates) => self.node(node).rates.limit(rates),
                Output::WakeAt(at) => self.node(node).timer.wake_at(at),
                Output::Ready => {
                    self.ready.store(true, Ordering::Relaxed);
                    self.changed.notify();
                }
                Output::Exit(reason) => self.end(Ended::Exit(reason)),
                Output::Stopped => {
                    if let Some(stopped) = lock(&self.stopped).get_mut(node) {
                        *stopped = true;
                    }
                    self.changed.notify();
                }
            }
        }
    }

    pub(super) fn flushers(&self) -> &Pools {
        &self.flushers
    }

    /// Threads for jobs that take long, one for each disk.
    pub(super) fn workers(&self) -> &Pools {
        &self.workers
    }

    pub(super) fn readers(&self) -> &Pools {
        &self.readers
    }

    pub(super) fn end(&self, ended: Ended) {
        lock(&self.ended).get_or_insert(ended);
        self.changed.notify();
    }

    /// Waits until a node is ready; says whether it is before the end.
    pub(super) fn wait_for_ready(&self) -> bool {
        let ended = || lock(&self.ended).is_some();
        self.wait_until(|| self.ready.load(Ordering::Relaxed) || ended());
        !ended()
    }

    pub(super) fn wait_for_end(&self) -> Ended {
        loop {
            self.wait_until(|| lock(&self.ended).is_some());
            if let Some(ended) = lock(&self.ended).clone() {
                return ended;
            }
        }
    }

    fn wait_until(&self, is_done: impl Fn() -> bool) {
        let day = std::time::Duration::from_secs(24 * 3600);
        while !self.changed.wait_until(StdInstant::now() + day, &is_done) {}
    }

    pub(super) fn wait_for_stopped(&self, node: usize, deadline: StdInstant) -> bool {
        self.changed
            .wait_until(deadline, || lock(&self.stopped).get(node) == Some(&true))
    }

    /// Accepts no more, and closes connections as their replies are sent.
    pub(super) fn stop_accepting(&self) {
        self.accepting_stopped.send_replace(true);
        self.connections.close_all();
    }

    pub(super) fn wait_for_hang_ups(&self, deadline: StdInstant) -> bool {
        self.connections
            .changed
            .wait_until(deadline, || self.connections.len() == 0)
    }

    pub(super) fn stop_threads(&self) {
        let disk_pools = [&self.flushers, &self.workers, &self.readers, &self.offload];
        disk_pools.into_iter().for_each(Pools::stop);
        self.background.stop();
        for hosted in &self.nodes {
            hosted.timer.stop();
        }
    }
}

/// Ends the wait for the end when the process is signalled.
pub(super) fn end_on_signals(shared: &Arc<Shared>) -> io::Result<()> {
    let _entered = shared.control.enter();
    let mut signals = EndSignals::listen()?;
    let shared = shared.clone();
    shared.control.clone().spawn(async move {
        signals.next().await;
        shared.end(Ended::Signal);
    });
    Ok(())
}
