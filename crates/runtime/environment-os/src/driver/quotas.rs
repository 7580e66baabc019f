//! Enforces each node's connection limits as Kafka does.
//!
//! Above `max.connections`, new connections wait until another one closes. Above
//! `max.connections.per.ip`, they are closed. A dedicated inter-broker listener is exempt from
//! `max.connections`; the least recently used client connections are closed to make room.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use environment::ConnectionId;
use fail_stop::Mutex;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tracing::warn;

use super::mailbox::Mailbox;

/// Minimum time between repeated warnings, since rejected clients keep retrying.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// A node's connection limits, across all listeners.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ConnectionLimits {
    /// `max.connections`.
    pub(super) total: usize,
    /// `max.connections.per.ip`.
    pub(super) per_ip: usize,
    /// `max.connections.per.ip.overrides`, by address or host name.
    pub(super) per_ip_overrides: BTreeMap<String, usize>,
}

impl Default for ConnectionLimits {
    /// No limit.
    fn default() -> Self {
        Self {
            total: usize::MAX,
            per_ip: usize::MAX,
            per_ip_overrides: BTreeMap::new(),
        }
    }
}

/// Counts a node's open connections against its limits.
#[derive(Debug, Default)]
pub(super) struct ConnectionQuotas {
    /// The dedicated inter-broker listener, if there is one.
    protected_listener: Option<Arc<str>>,
    /// `socket.listen.backlog.size`: the maximum number of waiting connections. Further ones are
    /// closed.
    queue_max: usize,
    counts: Mutex<Counts>,
    /// Notified when a connection closes or the limits change.
    changed: Notify,
}

#[derive(Debug, Default)]
struct Counts {
    limits: ConnectionLimits,
    overrides: HashMap<IpAddr, usize>,
    open_count: usize,
    queued_count: usize,
    /// Open connections per address. The inter-broker listener is counted separately, so that
    /// clients on a broker's host cannot lock that broker out.
    by_address: HashMap<(IpAddr, bool), usize>,
    /// The connections that may be closed when the total limit is exceeded.
    evictable: HashMap<ConnectionId, Arc<Mailbox>>,
    waiting_log: LogRateLimiter,
    rejection_log: LogRateLimiter,
}

/// Allows one log line per [`LOG_INTERVAL`] and counts the suppressed ones.
#[derive(Debug, Default)]
struct LogRateLimiter {
    next_log_at: Option<Instant>,
    suppressed: u64,
}

impl LogRateLimiter {
    /// Returns the number of lines suppressed since the last one, or `None` if this line must be
    /// suppressed too.
    fn try_log(&mut self, now: Instant) -> Option<u64> {
        if self.next_log_at.is_some_and(|next| now < next) {
            self.suppressed += 1;
            return None;
        }
        self.next_log_at = Some(now + LOG_INTERVAL);
        Some(std::mem::take(&mut self.suppressed))
    }
}

/// Counts as one open connection until it is dropped.
#[derive(Debug)]
pub(super) struct Slot {
    quotas: Arc<ConnectionQuotas>,
    address: IpAddr,
    is_protected: bool,
    connection: Option<ConnectionId>,
}

impl Slot {
    /// Associates the slot with its connection, so that the connection can be evicted.
    pub(super) fn attach(&mut self, id: ConnectionId, mailbox: &Arc<Mailbox>) {
        self.connection = Some(id);
        if !self.is_protected {
            self.quotas
                .counts
                .lock()
                .evictable
                .insert(id, mailbox.clone());
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut counts = self.quotas.counts.lock();
        if let Some(id) = self.connection {
            counts.evictable.remove(&id);
        }
        counts.open_count -= 1;
        let key = (self.address, self.is_protected);
        if let Some(open) = counts.by_address.get_mut(&key) {
            *open -= 1;
            if *open == 0 {
                counts.by_address.remove(&key);
            }
        }
        drop(counts);
        self.quotas.changed.notify_one();
    }
}

impl ConnectionQuotas {
    pub(super) fn new(
        quota: ConnectionLimits,
        protected_listener: Option<Arc<str>>,
        queue_max: usize,
    ) -> Arc<Self> {
        let quotas = Self {
            protected_listener,
            queue_max,
            ..Self::default()
        };
        quotas.set_limits(quota);
        Arc::new(quotas)
    }

    /// Returns whether `listener` is the dedicated inter-broker listener.
    pub(super) fn is_protected_listener(&self, listener: &Arc<str>) -> bool {
        self.protected_listener.as_ref() == Some(listener)
    }

    /// Applies new limits and resolves the host names in them. Closes client connections that
    /// exceed the total limit.
    pub(super) fn update_limits(self: &Arc<Self>, quota: &ConnectionLimits, runtime: &Handle) {
        self.set_limits(quota.clone());
        let hosts = quota.per_ip_overrides.keys();
        for host in hosts.filter(|host| host.parse::<IpAddr>().is_err()) {
            let (quotas, quota, host) = (self.clone(), quota.clone(), host.clone());
            runtime.spawn(async move {
                let lookup = fail_stop::catch_async(tokio::net::lookup_host((host.as_str(), 0)));
                match lookup
                    .await
                    .unwrap_or_else(|| Err(io::Error::other("no thread is available")))
                {
                    Ok(addresses) => {
                        let addresses: Vec<IpAddr> = addresses.map(|it| it.ip()).collect();
                        quotas.add_resolved_override(&quota, &host, &addresses);
                    }
                    Err(error) => {
                        warn!(
                            "the limit for {host} in max.connections.per.ip.overrides has no \
                             effect, because the host name does not resolve: {error}. Use an \
                             address"
                        );
                    }
                }
            });
        }
    }

    fn set_limits(&self, quota: ConnectionLimits) {
        let addresses = quota.per_ip_overrides.iter();
        let addresses = addresses.filter_map(|(host, limit)| Some((host.parse().ok()?, *limit)));
        {
            let mut counts = self.counts.lock();
            counts.overrides = addresses.collect();
            counts.limits = quota;
            counts.evict_excess_clients();
        }
        self.changed.notify_waiters();
    }

    /// Records the resolved addresses of an override, unless the limits have changed in the
    /// meantime.
    fn add_resolved_override(&self, quota: &ConnectionLimits, host: &str, addresses: &[IpAddr]) {
        let mut counts = self.counts.lock();
        if let Some(&limit) = quota.per_ip_overrides.get(host)
            && counts.limits == *quota
        {
            let addresses = addresses
                .iter()
                .map(|address| (address.to_canonical(), limit));
            counts.overrides.extend(addresses);
        }
    }

    /// Waits for a free slot. Returns `None` if too many connections are already waiting, or if the
    /// address has reached its limit.
    pub(super) async fn acquire_slot(
        self: &Arc<Self>,
        listener: &Arc<str>,
        address: IpAddr,
    ) -> Option<Slot> {
        let mut queued = false;
        loop {
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();
            let entry = self.try_acquire_slot(listener, address);
            let full = matches!(entry, SlotResult::Full);
            if queued != full {
                let mut counts = self.counts.lock();
                if full && counts.queued_count >= self.queue_max {
                    return None;
                }
                counts.queued_count = if full {
                    counts.queued_count + 1
                } else {
                    counts.queued_count - 1
                };
                queued = full;
            }
            match entry {
                SlotResult::Open(slot) => return Some(slot),
                SlotResult::Rejected => {
                    // Pass the wakeup on to the next waiting connection.
                    self.changed.notify_one();
                    return None;
                }
                SlotResult::Full => changed.await,
            }
        }
    }

    fn try_acquire_slot(self: &Arc<Self>, listener: &Arc<str>, address: IpAddr) -> SlotResult {
        let mut counts = self.counts.lock();
        let (now, is_protected) = (Instant::now(), self.is_protected_listener(listener));
        let limit = counts.limits.total;
        if !is_protected && counts.open_count >= limit {
            if let Some(suppressed_count) = counts.waiting_log.try_log(now) {
                warn!(
                    %listener, suppressed = suppressed_count,
                    "new connections wait: {limit} are open, the limit of max.connections. Raise \
                     it, or close connections"
                );
            }
            return SlotResult::Full;
        }
        let override_limit = counts.overrides.get(&address).copied();
        let limit = override_limit.unwrap_or(counts.limits.per_ip);
        let open = counts.by_address.get(&(address, is_protected)).copied();
        let open = open.unwrap_or_default();
        if open >= limit {
            if let Some(suppressed_count) = counts.rejection_log.try_log(now) {
                warn!(
                    %listener, suppressed = suppressed_count,
                    "connection refused: {address} has {open} open connections, the limit of \
                     max.connections.per.ip or its overrides. Raise it, or close connections"
                );
            }
            return SlotResult::Rejected;
        }
        counts.open_count += 1;
        counts.by_address.insert((address, is_protected), open + 1);
        counts.evict_excess_clients();
        SlotResult::Open(Slot {
            quotas: self.clone(),
            address,
            is_protected,
            connection: None,
        })
    }
}

impl Counts {
    /// Closes the least recently used client connections until the total limit is met.
    fn evict_excess_clients(&self) {
        let excess = self.open_count.saturating_sub(self.limits.total);
        if excess == 0 {
            return;
        }
        let (already_closing, mut others): (Vec<_>, Vec<_>) = self
            .evictable
            .values()
            .partition(|client| client.is_closing());
        let evict_count = excess
            .saturating_sub(already_closing.len())
            .min(others.len());
        if evict_count > 0 {
            others.select_nth_unstable_by_key(evict_count - 1, |client| client.last_used());
            others
                .iter()
                .take(evict_count)
                .for_each(|client| client.close());
        }
    }
}

enum SlotResult {
    Open(Slot),
    Full,
    Rejected,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listener(is_protected: bool) -> Arc<str> {
        if is_protected {
            "INTERNAL"
        } else {
            "PLAINTEXT"
        }
        .into()
    }

    fn quotas(quota: ConnectionLimits) -> Arc<ConnectionQuotas> {
        ConnectionQuotas::new(quota, Some("INTERNAL".into()), 2)
    }

    fn address(last_octet: u8) -> IpAddr {
        [127, 0, 0, last_octet].into()
    }

    fn open_slot(quotas: &Arc<ConnectionQuotas>, is_protected: bool, last_octet: u8) -> Slot {
        match quotas.try_acquire_slot(&listener(is_protected), address(last_octet)) {
            SlotResult::Open(slot) => slot,
            SlotResult::Full => panic!("the connection has to wait"),
            SlotResult::Rejected => panic!("the connection was rejected"),
        }
    }

    #[test]
    fn max_connections_blocks_clients_but_not_brokers() {
        let quotas = quotas(ConnectionLimits {
            total: 2,
            ..ConnectionLimits::default()
        });
        let clients = [open_slot(&quotas, false, 1), open_slot(&quotas, false, 1)];
        let waits = |quotas: &Arc<ConnectionQuotas>| {
            matches!(
                quotas.try_acquire_slot(&listener(false), address(1)),
                SlotResult::Full
            )
        };
        assert!(waits(&quotas));
        drop(open_slot(&quotas, true, 1));
        assert!(waits(&quotas));
        drop(clients);
        assert!(!waits(&quotas));
    }

    #[test]
    fn least_recently_used_clients_are_evicted_when_over_limit() {
        let quotas = quotas(ConnectionLimits {
            total: 3,
            ..ConnectionLimits::default()
        });
        let mut slots = Vec::new();
        let mailboxes = [5, 3, 4].map(|used| {
            let mailbox = Arc::new(Mailbox::default());
            mailbox.mark_used(types::Instant(used));
            let mut slot = open_slot(&quotas, false, 1);
            slot.attach(ConnectionId(used), &mailbox);
            slots.push(slot);
            mailbox
        });
        let closing = || mailboxes.each_ref().map(|mailbox| mailbox.is_closing());
        slots.push(open_slot(&quotas, true, 2));
        assert_eq!(closing(), [false, true, false]);
        quotas.set_limits(ConnectionLimits {
            total: 2,
            ..ConnectionLimits::default()
        });
        assert_eq!(closing(), [false, true, true]);
    }

    #[test]
    fn per_ip_limit_rejects_excess_connections() {
        let quota = ConnectionLimits {
            per_ip: 1,
            per_ip_overrides: [("127.0.0.2".to_owned(), 2), ("broker2".to_owned(), 0)].into(),
            ..ConnectionLimits::default()
        };
        let quotas = quotas(quota.clone());
        let is_rejected = |is_protected, last_octet| {
            matches!(
                quotas.try_acquire_slot(&listener(is_protected), address(last_octet)),
                SlotResult::Rejected
            )
        };
        let mut open = vec![open_slot(&quotas, false, 1), open_slot(&quotas, false, 2)];
        assert!(is_rejected(false, 1));
        open.push(open_slot(&quotas, true, 1));
        assert!(is_rejected(true, 1));
        open.push(open_slot(&quotas, false, 2));
        assert!(is_rejected(false, 2));
        quotas.add_resolved_override(&quota, "broker2", &[address(3)]);
        assert!(is_rejected(false, 3));
        quotas.set_limits(ConnectionLimits::default());
        quotas.add_resolved_override(&quota, "broker2", &[address(3)]);
        assert!(!is_rejected(false, 1) && !is_rejected(false, 3));
    }

    #[test]
    fn repeated_log_lines_are_rate_limited() {
        let (mut limiter, start) = (LogRateLimiter::default(), Instant::now());
        assert_eq!(limiter.try_log(start), Some(0));
        assert_eq!(limiter.try_log(start), None);
        assert_eq!(limiter.try_log(start + LOG_INTERVAL / 2), None);
        assert_eq!(limiter.try_log(start + LOG_INTERVAL), Some(2));
        assert_eq!(limiter.try_log(start + 2 * LOG_INTERVAL), Some(0));
    }
}
