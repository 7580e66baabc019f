//! Resolves host names in the background and caches the last addresses of each.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::time::Duration;

use fail_stop::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tracing::warn;

/// Maximum number of concurrent lookups. Each of them blocks a thread.
pub(super) const LOOKUPS_MAX: usize = 32;
/// Pause between two refreshes of all cached names.
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);
/// A name is evicted if it has been neither used nor resolved successfully for this long.
const EVICT_AFTER: Duration = Duration::from_secs(24 * 3600);

/// A blocking name lookup. The ports of the returned addresses are ignored.
pub(super) type LookupFn = Arc<dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync>;

/// At least one address, or the reason why there is none.
pub(super) type LookupResult = Result<Vec<SocketAddr>, String>;

pub(super) fn system_lookup(host: &str) -> io::Result<Vec<SocketAddr>> {
    Ok((host, 0).to_socket_addrs()?.collect())
}

/// A handle to a DNS lookup. Dropping the handle does not cancel the lookup.
#[derive(Clone)]
pub(super) struct Lookup {
    pub(super) started: Instant,
    result: watch::Receiver<Option<LookupResult>>,
}

impl Lookup {
    /// Waits for the result. Cancel safe.
    pub(super) async fn result(&mut self) -> LookupResult {
        let result = self.result.wait_for(Option::is_some).await;
        let result = result.ok().and_then(|result| result.clone());
        result.unwrap_or_else(|| Err("the node is shutting down".to_owned()))
    }
}

struct CacheEntry {
    /// The result of the last successful lookup.
    addresses: Vec<SocketAddr>,
    in_flight: Option<Lookup>,
    is_failing: bool,
    evict_at: Instant,
}

/// The name cache of a process. At most one lookup per name is in flight.
pub(super) struct Resolver {
    lookup_fn: LookupFn,
    runtime: Handle,
    permits: Semaphore,
    entries: Mutex<HashMap<String, CacheEntry>>,
}

impl Resolver {
    /// Creates a resolver whose lookups and periodic refreshes run on `runtime`.
    pub(super) fn start(lookup_fn: LookupFn, runtime: &Handle) -> Arc<Self> {
        let resolver = Arc::new(Self {
            lookup_fn,
            runtime: runtime.clone(),
            permits: Semaphore::new(LOOKUPS_MAX),
            entries: Mutex::default(),
        });
        let refreshed = Arc::clone(&resolver);
        runtime.spawn(async move {
            loop {
                sleep(REFRESH_INTERVAL).await;
                refreshed.refresh_all().await;
            }
        });
        resolver
    }

    /// Returns the addresses from the last successful lookup of `host`, if any.
    pub(super) fn cached_addresses(&self, host: &str) -> Vec<SocketAddr> {
        if let Some(address) = parse_ip_literal(host) {
            return vec![address];
        }
        let entries = self.entries.lock();
        let addresses = entries.get(host).map(|entry| entry.addresses.clone());
        addresses.unwrap_or_default()
    }

    /// Starts a lookup of `host`, or joins the one in flight.
    pub(super) fn lookup(self: &Arc<Self>, host: &str) -> Lookup {
        let started = Instant::now();
        if let Some(address) = parse_ip_literal(host) {
            let (_, result) = watch::channel(Some(Ok(vec![address])));
            return Lookup { started, result };
        }
        let evict_at = started + EVICT_AFTER;
        let mut entries = self.entries.lock();
        let entry = entries
            .entry(host.to_owned())
            .or_insert_with(|| CacheEntry {
                addresses: Vec::new(),
                in_flight: None,
                is_failing: false,
                evict_at,
            });
        entry.evict_at = evict_at;
        self.join_or_spawn(host, entry)
    }

    /// Refreshes the cached names one at a time, so that connection attempts can use the rest of
    /// the [`LOOKUPS_MAX`] concurrent lookups.
    pub(super) async fn refresh_all(self: &Arc<Self>) {
        let hosts: Vec<String> = {
            let mut entries = self.entries.lock();
            entries.retain(|_, entry| entry.evict_at > Instant::now());
            entries.keys().cloned().collect()
        };
        for host in hosts {
            let lookup = self
                .entries
                .lock()
                .get_mut(&host)
                .map(|entry| self.join_or_spawn(&host, entry));
            if let Some(mut lookup) = lookup {
                // `record_result` has already cached or logged the result.
                let _ = lookup.result().await;
            }
        }
    }

    fn join_or_spawn(self: &Arc<Self>, host: &str, entry: &mut CacheEntry) -> Lookup {
        let lookup = entry.in_flight.get_or_insert_with(|| {
            let (sender, result) = watch::channel(None);
            let (resolver, host) = (Arc::clone(self), host.to_owned());
            self.runtime.spawn(async move {
                let result = resolver.run_lookup(host.clone()).await;
                resolver.record_result(&host, &result);
                sender.send_replace(Some(result));
            });
            let started = Instant::now();
            Lookup { started, result }
        });
        lookup.clone()
    }

    async fn run_lookup(&self, host: String) -> LookupResult {
        let _permit = self.permits.acquire().await;
        let lookup_fn = Arc::clone(&self.lookup_fn);
        match fail_stop::run_blocking(spawn_blocking, move || lookup_fn(&host)).await {
            Some(Ok(addresses)) if addresses.is_empty() => Err("it has no address".to_owned()),
            Some(result) => result.map_err(|error| error.to_string()),
            None => Err("no thread is available".to_owned()),
        }
    }

    fn record_result(&self, host: &str, result: &LookupResult) {
        let mut entries = self.entries.lock();
        let Some(entry) = entries.get_mut(host) else {
            return;
        };
        entry.in_flight = None;
        let was_failing = std::mem::replace(&mut entry.is_failing, result.is_err());
        match result {
            Ok(addresses) => {
                entry.addresses.clone_from(addresses);
                entry.evict_at = Instant::now() + EVICT_AFTER;
            }
            Err(error) if !was_failing && !entry.addresses.is_empty() => {
                let addresses = format_ips(&entry.addresses);
                drop(entries);
                warn!(
                    "host name {host} no longer resolves: {error}. Using its last known address \
                     ({addresses}). If that host is running, check the name servers"
                );
            }
            Err(_) => {}
        }
    }
}

/// Formats addresses as a comma-separated list without ports.
pub(super) fn format_ips(addresses: &[SocketAddr]) -> String {
    let ips: Vec<String> = addresses.iter().map(|it| it.ip().to_string()).collect();
    ips.join(", ")
}

fn parse_ip_literal(host: &str) -> Option<SocketAddr> {
    host.parse().ok().map(|ip: IpAddr| SocketAddr::new(ip, 0))
}
