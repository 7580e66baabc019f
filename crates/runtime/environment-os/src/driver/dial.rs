//! Opens a connection to another node, over TCP or within this process, and logs failures.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use environment::{CallError, Endpoint};
use fail_stop::Mutex;
use tls::rustls::ClientConfig;
use tokio::runtime::Handle;
use tracing::{debug, warn};

use super::dialer::{AddressChange, Dialer};
use super::serve;
use super::shared::Shared;
use super::stream::Stream;
use crate::ReloadableTls;

/// Buffer size of an in-process connection, in bytes per direction.
const MEMORY_STREAM_BYTES: usize = 64 << 10;

/// Minimum time between two warnings about the same endpoint and connection phase.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SetupPhase {
    Connect,
    Tls,
    Login,
}

/// Holds the process's dialer and rate-limits warnings about failed connections.
pub(super) struct Connector {
    pub(super) dialer: Dialer,
    last_warnings: Mutex<BTreeMap<(Endpoint, SetupPhase), Instant>>,
}

impl Connector {
    pub(super) fn new(runtime: &Handle) -> Self {
        Self {
            dialer: Dialer::new(runtime),
            last_warnings: Mutex::default(),
        }
    }

    /// Warns if a connection closed because the peer rejected this node's certificate. With TLS
    /// 1.3, that happens after the handshake.
    pub(super) fn on_closed(&self, endpoint: &Endpoint, error: &io::Error) {
        if tls::is_rejected_by_peer(error) {
            self.warn(
                endpoint,
                SetupPhase::Tls,
                &tls::explain_server_failure(error),
            );
        }
    }

    pub(super) fn on_authentication_failure(&self, endpoint: &Endpoint, reason: &str) {
        self.warn(endpoint, SetupPhase::Login, &reason);
    }

    /// Warns that a dial was cancelled after `timeout`.
    pub(super) fn on_timeout(&self, endpoint: &Endpoint, timeout: Duration) {
        let cause = self.dialer.describe_timeout(&endpoint.host, timeout);
        self.warn(endpoint, SetupPhase::Connect, &cause);
    }

    fn warn(&self, endpoint: &Endpoint, phase: SetupPhase, cause: &dyn fmt::Display) {
        {
            let key = (endpoint.clone(), phase);
            let mut last_warnings = self.last_warnings.lock();
            let last = last_warnings.get(&key);
            if last.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
                return;
            }
            last_warnings.insert(key, Instant::now());
        }
        match phase {
            SetupPhase::Connect => warn!(
                "cannot connect to node {endpoint}: {cause}. If that node is running, check its \
                 address in advertised.listeners or controller.quorum.voters, the name servers \
                 and the firewall"
            ),
            SetupPhase::Tls => warn!("cannot connect to node {endpoint} over TLS: {cause}"),
            SetupPhase::Login => warn!("cannot log in at node {endpoint}: {cause}"),
        }
    }
}

/// Connects to `endpoint`. See [`Dialer::dial`] for `failed_dials`.
pub(super) async fn dial(
    shared: Arc<Shared>,
    endpoint: Endpoint,
    tls: Option<ReloadableTls<ClientConfig>>,
    failed_dials: usize,
) -> Result<(Stream, AddressChange), CallError> {
    if let Some((node, listener)) = shared.find_local_listener(&endpoint) {
        if *shared.accepting_stopped().borrow() {
            return Err(CallError::Refused);
        }
        let (client_end, server_end) = tokio::io::duplex(MEMORY_STREAM_BYTES);
        serve::start(
            &shared,
            node,
            listener,
            "127.0.0.1".into(),
            Stream::Memory(server_end),
        );
        return Ok((Stream::Memory(client_end), Box::pin(pending())));
    }
    let connector = shared.connector();
    let dialed = match connector.dialer.dial(&endpoint, failed_dials).await {
        Ok(dialed) => dialed,
        Err(error) if error.is_refused() => {
            // Refusals are normal during a restart, and the caller can report them.
            debug!(%endpoint, %error, "cannot connect");
            return Err(CallError::Refused);
        }
        Err(error) => {
            connector.warn(&endpoint, SetupPhase::Connect, &error);
            return Err(CallError::Disconnected);
        }
    };
    let Some(tls) = tls else {
        return Ok((Stream::from(dialed.stream), dialed.address_change));
    };
    match tls.connect(&endpoint.host, dialed.stream).await {
        Ok(stream) => Ok((Stream::Tls(Box::new(stream)), dialed.address_change)),
        Err(reason) => {
            connector.warn(&endpoint, SetupPhase::Tls, &reason);
            Err(CallError::Disconnected)
        }
    }
}
