//! Listeners and their accept loops. Listeners are bound before the nodes are created, so that a
//! node can learn its ports.

use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use authentication::NameRules;
use environment::Endpoint;
use rustix::net::sockopt;
use tls::rustls::ServerConfig;
use tokio::net::TcpStream;
use tracing::{debug, warn};

use super::DriverSettings;
use super::authentication_log::FailureLogLimiters;
use super::serve;
use super::shared::Shared;
use super::stream::Stream;
use crate::{ReloadableTls, bind_listener, descriptors};

/// Delay before accepting again when the process has run out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// Minimum time between two warnings that a listener cannot accept connections.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub struct ListenerSpec {
    /// Name of the listener, such as `PLAINTEXT`.
    pub name: Arc<str>,
    /// Host name or address to bind; empty or `0.0.0.0` for all IPv4 and IPv6 addresses.
    pub host: String,
    /// The port, or zero for an ephemeral port.
    pub port: u16,
    /// Whether requests reserved for brokers and controllers are accepted.
    pub privileged: bool,
    /// `None` for a plaintext listener.
    pub tls: Option<ReloadableTls<ServerConfig>>,
    /// Whether clients must authenticate with SASL.
    pub has_sasl: bool,
    /// Rules that map certificate subjects to principal names.
    pub name_rules: Arc<NameRules>,
}

/// A listener that is bound but not yet accepting connections.
#[derive(Debug)]
pub struct BoundListener {
    spec: ListenerSpec,
    /// `None` for an in-memory listener.
    listener: Option<TcpListener>,
    address: SocketAddr,
    aliases: Vec<Endpoint>,
    failure_limiters: Arc<FailureLogLimiters>,
}

impl BoundListener {
    /// Binds the listener. Fails if the host does not resolve or the port is in use.
    pub fn bind(spec: ListenerSpec) -> io::Result<Self> {
        let listener = bind_listener(&spec.host, spec.port)?;
        let address = listener.local_addr()?;
        Ok(Self {
            spec,
            listener: Some(listener),
            address,
            aliases: Vec::new(),
            failure_limiters: Arc::default(),
        })
    }

    /// Creates a listener without a socket, reachable only by this process's calls to `endpoint`.
    #[must_use]
    pub fn in_memory(name: Arc<str>, endpoint: Endpoint) -> Self {
        let spec = ListenerSpec {
            name,
            host: String::new(),
            port: 0,
            privileged: true,
            tls: None,
            has_sasl: false,
            name_rules: Arc::default(),
        };
        let address = SocketAddr::from(([0, 0, 0, 0], 0));
        Self {
            spec,
            listener: None,
            address,
            aliases: vec![endpoint],
            failure_limiters: Arc::default(),
        }
    }

    /// Returns the bound address, including the assigned port.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Makes calls from this process to `endpoint` reach this listener in memory instead of over
    /// TCP.
    pub fn add_alias(&mut self, endpoint: Endpoint) {
        self.aliases.push(endpoint);
    }

    pub(super) fn endpoints(&self) -> impl Iterator<Item = Endpoint> {
        let bound_endpoint = Endpoint {
            host: self.address.ip().to_string(),
            port: self.address.port(),
        };
        self.aliases
            .iter()
            .cloned()
            .chain((!self.address.ip().is_unspecified()).then_some(bound_endpoint))
    }

    pub(super) fn info(&self) -> ListenerInfo {
        ListenerInfo {
            name: self.spec.name.clone(),
            privileged: self.spec.privileged,
            tls: self.spec.tls.clone(),
            has_sasl: self.spec.has_sasl,
            name_rules: self.spec.name_rules.clone(),
            failure_limiters: Arc::clone(&self.failure_limiters),
        }
    }
}

/// The listener properties that its connections need.
#[derive(Clone, Debug)]
pub(super) struct ListenerInfo {
    pub(super) name: Arc<str>,
    pub(super) privileged: bool,
    pub(super) tls: Option<ReloadableTls<ServerConfig>>,
    pub(super) has_sasl: bool,
    pub(super) name_rules: Arc<NameRules>,
    pub(super) failure_limiters: Arc<FailureLogLimiters>,
}

/// A listener and the index of its node.
pub(super) struct NodeListener {
    pub(super) node: usize,
    pub(super) bound: BoundListener,
}

pub(super) fn start(shared: &Arc<Shared>, listener: NodeListener) -> io::Result<()> {
    let NodeListener { node, bound } = listener;
    let info = bound.info();
    let Some(listener) = bound.listener else {
        return Ok(());
    };
    configure_socket(&listener, shared.settings())?;
    let executor = shared.executor(node).clone();
    let listener = {
        let _entered = executor.reactor().enter();
        tokio::net::TcpListener::from_std(listener)?
    };
    let shared = shared.clone();
    executor.spawn(async move {
        let mut closed = shared.accepting_stopped();
        tokio::select! {
            () = accept_loop(&shared, &listener, node, &info) => {}
            _ = closed.wait_for(|closed| *closed) => {}
        }
    });
    Ok(())
}

async fn accept_loop(
    shared: &Arc<Shared>,
    listener: &tokio::net::TcpListener,
    node: usize,
    info: &ListenerInfo,
) {
    const ACCEPTS_PER_YIELD: u32 = 64;
    let mut last_warning = None;
    for step in (0..ACCEPTS_PER_YIELD).cycle() {
        // A flood of connections must not keep the thread from serving the existing ones.
        if step == 0 {
            tokio::task::yield_now().await;
        }
        let accepted = match listener.accept().await {
            Ok((stream, address)) => {
                wait_for_unreserved_descriptor(stream, info, &mut last_warning)
                    .await
                    .map(|stream| (stream, address))
            }
            Err(error) => Err(error),
        };
        match accepted {
            Ok((stream, address)) => {
                let address = address.ip().to_canonical();
                let Some(stream) =
                    enforce_connection_rates(shared, node, info, address, stream).await
                else {
                    continue;
                };
                let host: Arc<str> = address.to_string().into();
                if let Err(error) = stream.set_nodelay(true) {
                    debug!(%address, %error, "a connection closed during setup");
                } else {
                    serve::start(shared, node, info.clone(), host, Stream::from(stream));
                }
            }
            Err(error) => {
                warn_cannot_accept(info, &mut last_warning, &error);
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// Waits until the connection rate limits of the listener and the node allow another connection,
/// which also delays the accept loop. If the client's address exceeds its per-IP rate, returns
/// `None` and closes the connection after a delay.
async fn enforce_connection_rates(
    shared: &Arc<Shared>,
    node: usize,
    info: &ListenerInfo,
    address: IpAddr,
    stream: TcpStream,
) -> Option<TcpStream> {
    let hosted = shared.node(node);
    if !hosted.rates.is_limited() {
        return Some(stream);
    }
    let is_for_brokers = hosted.quotas.is_protected_listener(&info.name);
    let now = || shared.now().instant;
    let delay = hosted.rates.delay(&info.name, is_for_brokers, now());
    if !delay.is_zero() {
        tokio::time::sleep(delay).await;
    }
    let close_delay = hosted
        .rates
        .rejection_delay(&info.name, is_for_brokers, address, now());
    let Some(close_delay) = close_delay else {
        return Some(stream);
    };
    debug!(%address, "connection closed: the address is above its connection_creation_rate");
    tokio::spawn(async move {
        tokio::time::sleep(close_delay).await;
        drop(stream);
    });
    None
}

/// Waits until the connection can be moved to a file descriptor outside the reserved range. This
/// also delays the accept loop.
async fn wait_for_unreserved_descriptor(
    stream: TcpStream,
    info: &ListenerInfo,
    last_warning: &mut Option<Instant>,
) -> io::Result<TcpStream> {
    if !descriptors::is_reserved(&stream, info.privileged) {
        return Ok(stream);
    }
    loop {
        let moved = stream.as_fd().try_clone_to_owned()?;
        if !descriptors::is_reserved(&moved, info.privileged) {
            return TcpStream::from_std(moved.into());
        }
        drop(moved);
        warn_cannot_accept(
            info,
            last_warning,
            &"the remaining file descriptors are reserved for logs",
        );
        tokio::time::sleep(ACCEPT_BACKOFF).await;
    }
}

fn warn_cannot_accept(
    info: &ListenerInfo,
    last_warning: &mut Option<Instant>,
    reason: &dyn fmt::Display,
) {
    if last_warning.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
        return;
    }
    *last_warning = Some(Instant::now());
    let limit = descriptors::open_files_limit();
    warn!(
        "new connections to listener {} wait: {reason}. This process may have {limit} open files. \
         Raise the limit (ulimit -n, LimitNOFILE of systemd), or close connections",
        info.name
    );
}

/// Sets the backlog and the socket buffer sizes, which accepted connections inherit. The receive
/// buffer must be set on the listener to take effect in the TCP handshake.
fn configure_socket(listener: &TcpListener, settings: &DriverSettings) -> io::Result<()> {
    if let Some(bytes) = settings.send_buffer_bytes {
        sockopt::set_socket_send_buffer_size(listener, bytes as usize)?;
    }
    if let Some(bytes) = settings.receive_buffer_bytes {
        sockopt::set_socket_recv_buffer_size(listener, bytes as usize)?;
    }
    let backlog = i32::try_from(settings.listen_backlog).unwrap_or(i32::MAX);
    Ok(rustix::net::listen(listener, backlog)?)
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn accepted_connections_inherit_configured_buffer_sizes() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
        let settings = DriverSettings {
            send_buffer_bytes: Some(30_000),
            receive_buffer_bytes: Some(40_000),
            ..DriverSettings::default()
        };
        configure_socket(&listener, &settings).expect("configured");
        let address = listener.local_addr().expect("an address");
        let _client = TcpStream::connect(address).expect("connected");
        let (accepted, _) = listener.accept().expect("accepted");
        // Linux doubles the requested size to allow for bookkeeping overhead.
        assert_eq!(sockopt::socket_send_buffer_size(&accepted), Ok(60_000));
        assert_eq!(sockopt::socket_recv_buffer_size(&accepted), Ok(80_000));
    }

    #[test]
    fn backlog_limits_pending_connections() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
        let settings = DriverSettings {
            listen_backlog: 2,
            ..DriverSettings::default()
        };
        configure_socket(&listener, &settings).expect("configured");
        let address = listener.local_addr().expect("an address");
        // Linux queues one more than the backlog. Further attempts are dropped rather than refused.
        let try_connect = |_| TcpStream::connect_timeout(&address, Duration::from_millis(200)).ok();
        let waiting: Vec<TcpStream> = (0..6).map_while(try_connect).collect();
        assert_eq!(waiting.len(), 3);
    }
}
