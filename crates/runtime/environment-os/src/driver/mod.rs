//! Runs nodes on real threads and sockets.
//!
//! Connections are tasks. Those of controllers, control lanes and ZooKeeper run on the control
//! thread, and all others on the data threads. Each node also has a timer thread, and blocking disk
//! I/O runs in per-disk thread pools.

mod authentication_log;
mod dial;
mod dialer;
mod executor;
mod handle;
mod jobs;
mod listen;
mod mailbox;
mod peer;
mod pool;
mod quotas;
mod rates;
mod serve;
mod shared;
mod signals;
mod store;
mod stream;
mod timer;
mod warm;
mod zookeeper;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use environment::{Clock, Event, Node, Output};
use peers::NodeCredentials;
use tls::rustls::ClientConfig;
use tokio::runtime::Builder;
use types::Now;

pub use handle::DriverHandle;
pub use listen::{BoundListener, ListenerSpec};
pub use shared::ExitReason;
use shared::Shared;

use crate::data_threads::DataThreads;
use crate::{OsClock, OsStore, ReloadableTls};

#[derive(Clone, Debug)]
pub struct DriverSettings {
    /// Maximum number of threads that serve clients, not counting those that a disk has blocked.
    pub data_workers: usize,
    /// Limits for each accepted connection.
    pub connection_limits: server::Limits,
    /// `queued.max.request.bytes`: memory for the buffers of received requests.
    pub request_bytes_in_flight_max: u64,
    /// `max.connections`: the initial limit on each node's accepted connections. Further
    /// connections wait.
    pub connections_max: usize,
    /// `max.connections.per.ip`: the initial limit per client address. Further connections are
    /// closed.
    pub connections_per_ip_max: usize,
    /// `socket.send.buffer.bytes`, or `None` to let the operating system tune the size.
    pub send_buffer_bytes: Option<u32>,
    /// `socket.receive.buffer.bytes`, or `None` to let the operating system tune the size.
    pub receive_buffer_bytes: Option<u32>,
    /// `socket.listen.backlog.size`: the maximum number of connections waiting to be accepted.
    pub listen_backlog: u32,
    /// Limits for each outgoing connection.
    pub peer_limits: peers::Limits,
    /// Host names to resolve at startup, so that a failover to one of them does not wait for a name
    /// server.
    pub prefetched_hosts: Vec<String>,
    /// `highwater.flush.parallelism`: the maximum number of concurrent flushes per disk.
    pub flush_parallelism: usize,
    /// Maximum number of concurrent reads of uncached data per disk.
    pub read_parallelism: usize,
    /// Whether SIGTERM, SIGINT and SIGHUP end [`Driver::wait`].
    pub catch_signals: bool,
    /// The object store. Without one, every [`Output::Store`] fails.
    pub store: Option<Arc<OsStore>>,
}

impl Default for DriverSettings {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(2, usize::from);
        Self {
            // More threads than CPUs would only add wakeups.
            data_workers: cores.max(2),
            connection_limits: server::Limits::default(),
            request_bytes_in_flight_max: 256 << 20,
            connections_max: usize::MAX,
            connections_per_ip_max: usize::MAX,
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
            listen_backlog: 1024,
            peer_limits: peers::Limits::default(),
            prefetched_hosts: Vec::new(),
            flush_parallelism: 8,
            read_parallelism: 4,
            catch_signals: false,
            store: None,
        }
    }
}

/// The TLS configuration of a node's outgoing connections. `None` means plaintext.
#[derive(Clone, Debug, Default)]
pub struct NodeTls {
    pub controllers: Option<ReloadableTls<ClientConfig>>,
    pub brokers: Option<ReloadableTls<ClientConfig>>,
}

/// Returns the credentials with which a node currently authenticates to other nodes.
pub type CredentialsProvider = Arc<dyn Fn() -> NodeCredentials + Send + Sync>;

/// A node for the driver to run, with its listeners.
pub struct HostedNodeSpec {
    /// The node's name in log messages, such as `broker`.
    pub name: &'static str,
    pub node: Arc<dyn Node>,
    /// The outputs produced while the node was created.
    pub initial_outputs: Vec<Output>,
    pub listeners: Vec<BoundListener>,
    /// Whether the node runs on the control thread, as a controller does. If so, it must never
    /// block for long.
    pub uses_control_thread: bool,
    pub tls: NodeTls,
    /// Supplies the SASL credentials for each new outgoing connection.
    pub credentials: CredentialsProvider,
}

/// The running nodes of one process.
pub struct Driver {
    shared: Arc<Shared>,
    data_threads: Arc<DataThreads>,
    control_thread: ControlThread,
}

/// The thread of the single-threaded control runtime.
struct ControlThread {
    stop: tokio::sync::oneshot::Sender<()>,
    thread: std::thread::JoinHandle<()>,
}

fn control_runtime() -> io::Result<(tokio::runtime::Handle, ControlThread)> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    let (stop, stopped) = tokio::sync::oneshot::channel();
    let thread = std::thread::Builder::new()
        .name("control".into())
        .spawn(move || {
            let _ = runtime.block_on(stopped);
            runtime.shutdown_background();
        })?;
    Ok((handle, ControlThread { stop, thread }))
}

impl Driver {
    /// Gives each node its first tick, then starts accepting connections. Fails if a thread or
    /// socket cannot be set up.
    pub fn start(
        mut hosted: Vec<HostedNodeSpec>,
        clock: OsClock,
        settings: DriverSettings,
    ) -> io::Result<Self> {
        let data_threads = DataThreads::start(settings.data_workers)?;
        let (control_handle, control) = control_runtime()?;
        let mut initial_outputs: Vec<_> = hosted
            .iter_mut()
            .map(|hosted| std::mem::take(&mut hosted.initial_outputs))
            .collect();
        let (shared, listeners) = Shared::new(
            hosted,
            clock,
            settings,
            Arc::clone(&data_threads),
            control_handle,
        );

        for host in &shared.settings().prefetched_hosts {
            shared.connector().dialer.prefetch(host);
        }
        for (hosted, out) in shared.nodes().iter().zip(&mut initial_outputs) {
            let now = shared.now();
            hosted.node.tick(now, out);
        }
        for (index, mut out) in initial_outputs.into_iter().enumerate() {
            timer::start(&shared, index)?;
            shared.execute(index, &mut out, None);
        }
        for listener in listeners {
            listen::start(&shared, listener)?;
        }
        if shared.settings().catch_signals {
            shared::exit_on_signals(&shared)?;
        }
        Ok(Self {
            shared,
            data_threads,
            control_thread: control,
        })
    }

    #[must_use]
    pub fn handle(&self) -> DriverHandle {
        DriverHandle(Arc::clone(&self.shared))
    }

    /// Returns the current time on the nodes' clock.
    #[must_use]
    pub fn now(&self) -> Now {
        self.shared.clock().now()
    }

    /// Waits until a node emits [`Output::Ready`]. Returns `false` if an exit is requested first.
    #[must_use]
    pub fn wait_for_ready(&self) -> bool {
        self.shared.wait_for_ready()
    }

    /// Waits until a node or a signal requests an exit.
    #[must_use]
    pub fn wait(&self) -> ExitReason {
        self.shared.wait_for_exit()
    }

    /// Executes outputs that a node produced when it was called from outside the driver.
    pub fn execute(&self, node: usize, mut out: Vec<Output>) {
        self.shared.execute(node, &mut out, None);
    }

    /// Stops the nodes one at a time, waiting for [`Output::Stopped`] from each, then closes the
    /// connections once their responses are sent. Anything still running after `grace` is aborted.
    /// Returns whether the shutdown was clean.
    pub fn stop(self, grace: Duration) -> bool {
        let deadline = std::time::Instant::now() + grace;
        let mut clean = true;
        for index in 0..self.shared.nodes().len() {
            self.shared.deliver_event(index, Event::Stop, None);
            clean &= self.shared.wait_for_stopped(index, deadline);
        }
        clean &= self.shared.close_sessions(deadline);
        self.shared.stop_accepting();
        clean &= self.shared.wait_for_connections_closed(deadline);
        self.shared.stop_threads();
        let _ = self.control_thread.stop.send(());
        clean &= self.control_thread.thread.join().is_ok();
        self.data_threads.stop(Duration::from_secs(1));
        clean
    }
}

#[cfg(test)]
mod tests;
