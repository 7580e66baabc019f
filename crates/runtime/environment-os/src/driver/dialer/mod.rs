//! Opens the outgoing TCP connections of a process, both to other nodes and to ZooKeeper.
//!
//! Every dial looks up the host name, but uses the cached addresses if the lookup is slow or fails.
//! A cached address may belong to another host by now. A refused connection therefore does not
//! prove that the peer is down, and an established one is closed if a later lookup no longer
//! returns its address.

mod race;
mod resolver;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::future::pending;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use environment::Endpoint;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout_at};

use race::{AddressErrors, ConnectRace, interleave_families};
use resolver::{Lookup, LookupFn, Resolver, format_ips, system_lookup};

/// Delay between DNS lookups while a connection attempt gets no response, or while a connection
/// uses a cached address that no lookup has confirmed.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

/// Completes if a connection turns out to use an address that its host no longer has. The
/// connection must then be closed.
pub(super) type AddressChange = Pin<Box<dyn Future<Output = io::Error> + Send>>;

pub(super) struct DialedConnection {
    pub(super) stream: TcpStream,
    pub(super) address_change: AddressChange,
}

#[derive(Debug)]
pub(super) enum DialError {
    /// The lookup failed, and no address is cached.
    Unresolved(String),
    /// Every address failed.
    Unreachable {
        failures: AddressErrors,
        /// Whether the addresses came from the cache because the lookup was slow or failed.
        is_cached: bool,
    },
}

impl DialError {
    /// Returns whether every current address of the host refused the connection, which shows that
    /// no process listens there.
    pub(super) fn is_refused(&self) -> bool {
        let is_refusal = |error: &io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
        matches!(self, Self::Unreachable { failures,
            is_cached: false } if failures.values().all(is_refusal))
    }
}

impl fmt::Display for DialError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unresolved(error) => write!(f, "the host name does not resolve: {error}"),
            Self::Unreachable {
                failures,
                is_cached,
            } => {
                let origin = if *is_cached { "cached " } else { "" };
                let failures: Vec<String> = failures
                    .iter()
                    .map(|(address, error)| format!("{error} at {origin}address {}", address.ip()))
                    .collect();
                f.write_str(&failures.join(", "))
            }
        }
    }
}

/// Connects to endpoints by name.
pub(super) struct Dialer {
    resolver: Arc<Resolver>,
}

impl Dialer {
    /// Creates a dialer that uses the resolver of the operating system, and runs its lookups on
    /// `runtime`.
    pub(super) fn new(runtime: &Handle) -> Self {
        Self::with_lookup(Arc::new(system_lookup), runtime)
    }

    fn with_lookup(lookup_fn: LookupFn, runtime: &Handle) -> Self {
        let resolver = Resolver::start(lookup_fn, runtime);
        Self { resolver }
    }

    /// Resolves `host` in the background, so that a later dial does not depend on a name server.
    pub(super) fn prefetch(&self, host: &str) {
        self.resolver.lookup(host);
    }

    /// Connects to `endpoint`. The caller must apply a timeout.
    ///
    /// `failed_dials` is the number of the caller's consecutive dials that did not yield a working
    /// connection. It rotates the order of the addresses, so that an address that accepts
    /// connections without serving them is not always tried first.
    pub(super) async fn dial(
        &self,
        endpoint: &Endpoint,
        failed_dials: usize,
    ) -> Result<DialedConnection, DialError> {
        let race = |addresses: &[SocketAddr]| {
            let mut ordered = interleave_families(addresses);
            let first = failed_dials % ordered.len();
            ordered.rotate_left(first);
            ordered.iter_mut().for_each(|it| it.set_port(endpoint.port));
            ConnectRace::new(ordered)
        };
        let mut updates = AddressUpdates::new(&self.resolver, &endpoint.host);
        let (mut addresses, mut is_cached) = updates.initial_addresses().await?;
        let mut attempts = race(&addresses);
        let result = loop {
            // The host's address may change while the connection attempts are pending.
            tokio::select! {
                result = attempts.finish() => break result,
                current = updates.next_addresses() => {
                    is_cached = false;
                    if BTreeSet::from_iter(&current) != BTreeSet::from_iter(&addresses) {
                        attempts = race(&current);
                        addresses = current;
                    }
                }
            }
        };
        let stream = result.map_err(|failures| DialError::Unreachable {
            failures,
            is_cached,
        })?;
        let address_change: AddressChange = match stream.peer_addr() {
            Ok(address) if is_cached => Box::pin(updates.wait_for_removal(address.ip())),
            _ => Box::pin(pending()),
        };
        Ok(DialedConnection {
            stream,
            address_change,
        })
    }

    /// Describes why a connection to `host` was not set up within `timeout`.
    pub(super) fn describe_timeout(&self, host: &str, timeout: Duration) -> String {
        let (addresses, millis) = (self.resolver.cached_addresses(host), timeout.as_millis());
        if addresses.is_empty() {
            format!("the host name did not resolve within {millis} ms")
        } else {
            format!(
                "no response from {} within {millis} ms",
                format_ips(&addresses)
            )
        }
    }
}

/// Repeated lookups of one host name.
struct AddressUpdates {
    resolver: Arc<Resolver>,
    host: String,
    /// The lookup whose result has not been returned yet.
    lookup: Option<Lookup>,
}

impl AddressUpdates {
    fn new(resolver: &Arc<Resolver>, host: &str) -> Self {
        Self {
            resolver: Arc::clone(resolver),
            host: host.to_owned(),
            lookup: None,
        }
    }

    /// Returns the addresses to start with, and whether they came from the cache.
    async fn initial_addresses(&mut self) -> Result<(Vec<SocketAddr>, bool), DialError> {
        let cached = self.resolver.cached_addresses(&self.host);
        let mut lookup = self.resolver.lookup(&self.host);
        let Some(grace) = peers::lookup_grace(!cached.is_empty()) else {
            let current = lookup.result().await.map_err(DialError::Unresolved)?;
            return Ok((current, false));
        };
        if let Ok(Ok(current)) = timeout_at(lookup.started + grace, lookup.result()).await {
            return Ok((current, false));
        }
        self.lookup = Some(lookup);
        Ok((cached, true))
    }

    /// Returns the result of the next successful lookup.
    async fn next_addresses(&mut self) -> Vec<SocketAddr> {
        loop {
            let mut lookup = match self.lookup.take() {
                Some(lookup) => lookup,
                None => {
                    sleep(LOOKUP_INTERVAL).await;
                    self.resolver.lookup(&self.host)
                }
            };
            if let Ok(addresses) = lookup.result().await {
                return addresses;
            }
        }
    }

    /// Completes if the next successful lookup does not return `ip`, and never otherwise.
    async fn wait_for_removal(mut self, ip: IpAddr) -> io::Error {
        let current = self.next_addresses().await;
        if current.iter().any(|address| address.ip() == ip) {
            return pending().await;
        }
        let (host, current) = (&self.host, format_ips(&current));
        io::Error::other(format!("{host} has moved from {ip} to {current}"))
    }
}
