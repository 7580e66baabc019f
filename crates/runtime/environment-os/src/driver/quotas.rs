//! How many connections clients may open, counted for each node as Kafka does: above `max.connections` they wait until
//! another one ends, above `max.connections.per.ip` they are closed. Brokers are let in above `max.connections` where they
//! have a listener of their own; clients that were silent longest make place for them.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use environment::ConnectionId;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tracing::warn;

use super::shared::{Mailbox, lock};

/// Clients that are refused try again and again: one line in this time says it.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How many connections a node accepts, over all of its listeners.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Quota {
    /// `max.connections`.
    pub(super) total: usize,
    /// `max.connections.per.ip`.
    pub(super) per_ip: usize,
    /// `max.connections.per.ip.overrides`: other limits, by address or host name.
    pub(super) per_ip_overrides: BTreeMap<String, usize>,
}

impl Default for Quota {
    /// No limit.
    fn default() -> Self {
        Self {
            total: usize::MAX,
            per_ip: usize::MAX,
            per_ip_overrides: BTreeMap::new(),
        }
    }
}

/// The open connections of one node.
#[derive(Debug, Default)]
pub(super) struct Quotas {
    /// The listener that brokers have for themselves.
    spared: Option<Arc<str>>,
    /// `socket.listen.backlog.size`: how many connections wait; one more is closed at once.
    queue_max: usize,
    counts: Mutex<Counts>,
    /// A connection ended, or the quota changed.
    changed: Notify,
}

#[derive(Debug, Default)]
struct Counts {
    quota: Quota,
    overrides: HashMap<IpAddr, usize>,
    open: usize,
    queued: usize,
    /// Open connections of an address. The brokers' own listener is counted apart: clients on a broker's machine must not
    /// keep that broker out.
    by_address: HashMap<(IpAddr, bool), usize>,
    /// The connections that end when too many are open.
    clients: HashMap<ConnectionId, Arc<Mailbox>>,
    waiting: Rarely,
    refused: Rarely,
}

/// Lets one of many equal lines into the log, and counts the others.
#[derive(Debug, Default)]
struct Rarely {
    next: Option<Instant>,
    left_out: u64,
}

impl Rarely {
    /// How many lines were left out since the last one; none where this one is left out too.
    fn pass(&mut self, now: Instant) -> Option<u64> {
        if self.next.is_some_and(|next| now < next) {
            self.left_out += 1;
            return None;
        }
        self.next = Some(now + LOG_INTERVAL);
        Some(std::mem::take(&mut self.left_out))
    }
}

/// An open connection as it is counted; it no longer is when this is dropped.
#[derive(Debug)]
pub(super) struct Slot {
    quotas: Arc<Quotas>,
    address: IpAddr,
    spared: bool,
    connection: Option<ConnectionId>,
}

impl Slot {
    /// Names the connection that is counted here.
    pub(super) fn is_for(&mut self, id: ConnectionId, mailbox: &Arc<Mailbox>) {
        self.connection = Some(id);
        if !self.spared {
            lock(&self.quotas.counts)
                .clients
                .insert(id, mailbox.clone());
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut counts = lock(&self.quotas.counts);
        if let Some(id) = self.connection {
            counts.clients.remove(&id);
        }
        counts.open -= 1;
        let key = (self.address, self.spared);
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

impl Quotas {
    /// `spared` is the listener that brokers have for themselves, if there is one.
    pub(super) fn new(quota: Quota, spared: Option<Arc<str>>, queue_max: usize) -> Arc<Self> {
        let quotas = Self {
            spared,
            queue_max,
            ..Self::default()
        };
        quotas.set(quota);
        Arc::new(quotas)
    }

    /// Whether brokers have a listener for themselves.
    pub(super) fn is_for_brokers(&self, listener: &Arc<str>) -> bool {
        self.spared.as_ref() == Some(listener)
    }

    /// Puts a quota in force, and looks up the host names in it. Clients above the limit of all lose their connections.
    pub(super) fn limit(self: &Arc<Self>, quota: &Quota, runtime: &Handle) {
        self.set(quota.clone());
        let hosts = quota.per_ip_overrides.keys();
        for host in hosts.filter(|host| host.parse::<IpAddr>().is_err()) {
            let (quotas, quota, host) = (self.clone(), quota.clone(), host.clone());
            runtime.spawn(async move {
                match tokio::net::lookup_host((host.as_str(), 0)).await {
                    Ok(addresses) => {
                        let addresses: Vec<IpAddr> = addresses.map(|it| it.ip()).collect();
                        quotas.resolved(&quota, &host, &addresses);
                    }
                    Err(error) => {
                        warn!(
                            "the limit for {host} in max.connections.per.ip.overrides has no effect, because the host name does not \
                             resolve: {error}. Use an address"
                        );
                    }
                }
            });
        }
    }

    fn set(&self, quota: Quota) {
        let addresses = quota.per_ip_overrides.iter();
        let addresses = addresses.filter_map(|(host, limit)| Some((host.parse().ok()?, *limit)));
        {
            let mut counts = lock(&self.counts);
            counts.overrides = addresses.collect();
            counts.quota = quota;
            counts.close_excess();
        }
        self.changed.notify_waiters();
    }

    /// Adds the addresses of a host that the quota names, unless the quota has changed meanwhile.
    fn resolved(&self, quota: &Quota, host: &str, addresses: &[IpAddr]) {
        let mut counts = lock(&self.counts);
        if let Some(&limit) = quota.per_ip_overrides.get(host)
            && counts.quota == *quota
        {
            let addresses = addresses
                .iter()
                .map(|address| (address.to_canonical(), limit));
            counts.overrides.extend(addresses);
        }
    }

    /// Waits until one more connection may be open; none where too many wait already, or are open from its address.
    pub(super) async fn enter(
        self: &Arc<Self>,
        listener: &Arc<str>,
        address: IpAddr,
    ) -> Option<Slot> {
        let mut queued = false;
        loop {
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();
            let entry = self.try_enter(listener, address);
            let full = matches!(entry, Entry::Full);
            if queued != full {
                let mut counts = lock(&self.counts);
                if full && counts.queued >= self.queue_max {
                    return None;
                }
                counts.queued = if full {
                    counts.queued + 1
                } else {
                    counts.queued - 1
                };
                queued = full;
            }
            match entry {
                Entry::Open(slot) => return Some(slot),
                Entry::Refused => {
                    // Its place is the next one's.
                    self.changed.notify_one();
                    return None;
                }
                Entry::Full => changed.await,
            }
        }
    }

    fn try_enter(self: &Arc<Self>, listener: &Arc<str>, address: IpAddr) -> Entry {
        let mut counts = lock(&self.counts);
        let (now, spared) = (Instant::now(), self.is_for_brokers(listener));
        let limit = counts.quota.total;
        if !spared && counts.open >= limit {
            if let Some(left_out) = counts.waiting.pass(now) {
                warn!(
                    %listener, suppressed = left_out,
                    "new connections wait: {limit} are open, the limit of max.connections. Raise it, or close connections"
                );
            }
            return Entry::Full;
        }
        let own = counts.overrides.get(&address).copied();
        let limit = own.unwrap_or(counts.quota.per_ip);
        let open = counts.by_address.get(&(address, spared)).copied();
        let open = open.unwrap_or_default();
        if open >= limit {
            if let Some(left_out) = counts.refused.pass(now) {
                warn!(
                    %listener, suppressed = left_out,
                    "connection refused: {address} has {open} open connections, the limit of max.connections.per.ip or its \
                     overrides. Raise it, or close connections"
                );
            }
            return Entry::Refused;
        }
        counts.open += 1;
        counts.by_address.insert((address, spared), open + 1);
        counts.close_excess();
        Entry::Open(Slot {
            quotas: self.clone(),
            address,
            spared,
            connection: None,
        })
    }
}

impl Counts {
    /// Ends the connections of clients that were silent longest, as many as are open above the limit of all.
    fn close_excess(&self) {
        let excess = self.open.saturating_sub(self.quota.total);
        if excess == 0 {
            return;
        }
        let (ending, mut others): (Vec<_>, Vec<_>) = self
            .clients
            .values()
            .partition(|client| client.is_closing());
        let wanted = excess.saturating_sub(ending.len()).min(others.len());
        if wanted > 0 {
            others.select_nth_unstable_by_key(wanted - 1, |client| client.last_used());
            others.iter().take(wanted).for_each(|client| client.close());
        }
    }
}

enum Entry {
    Open(Slot),
    Full,
    Refused,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The one that clients use, or the one that brokers have for themselves.
    fn listener(spared: bool) -> Arc<str> {
        if spared { "INTERNAL" } else { "PLAINTEXT" }.into()
    }

    fn quotas(quota: Quota) -> Arc<Quotas> {
        Quotas::new(quota, Some("INTERNAL".into()), 2)
    }

    fn address(last: u8) -> IpAddr {
        [127, 0, 0, last].into()
    }

    fn opened(quotas: &Arc<Quotas>, spared: bool, last: u8) -> Slot {
        match quotas.try_enter(&listener(spared), address(last)) {
            Entry::Open(slot) => slot,
            Entry::Full => panic!("it waits"),
            Entry::Refused => panic!("it is refused"),
        }
    }

    #[test]
    fn clients_wait_above_the_limit_of_all_and_brokers_do_not() {
        let quotas = quotas(Quota {
            total: 2,
            ..Quota::default()
        });
        let clients = [opened(&quotas, false, 1), opened(&quotas, false, 1)];
        let waits = |quotas: &Arc<Quotas>| {
            matches!(quotas.try_enter(&listener(false), address(1)), Entry::Full)
        };
        assert!(waits(&quotas));
        drop(opened(&quotas, true, 1));
        assert!(waits(&quotas));
        drop(clients);
        assert!(!waits(&quotas));
    }

    #[test]
    fn clients_that_were_silent_longest_make_place_for_a_broker_and_for_a_lower_limit() {
        let quotas = quotas(Quota {
            total: 3,
            ..Quota::default()
        });
        let mut slots = Vec::new();
        let mailboxes = [5, 3, 4].map(|used| {
            let mailbox = Arc::new(Mailbox::default());
            mailbox.used(types::Instant(used));
            let mut slot = opened(&quotas, false, 1);
            slot.is_for(ConnectionId(used), &mailbox);
            slots.push(slot);
            mailbox
        });
        let closing = || mailboxes.each_ref().map(|mailbox| mailbox.is_closing());
        slots.push(opened(&quotas, true, 2));
        assert_eq!(closing(), [false, true, false]);
        quotas.set(Quota {
            total: 2,
            ..Quota::default()
        });
        assert_eq!(closing(), [false, true, true]);
    }

    #[test]
    fn an_address_has_its_own_limit_and_the_brokers_listener_its_own_count() {
        let quota = Quota {
            per_ip: 1,
            per_ip_overrides: [("127.0.0.2".to_owned(), 2), ("broker2".to_owned(), 0)].into(),
            ..Quota::default()
        };
        let quotas = quotas(quota.clone());
        let refused = |spared, last| {
            matches!(
                quotas.try_enter(&listener(spared), address(last)),
                Entry::Refused
            )
        };
        let mut open = vec![opened(&quotas, false, 1), opened(&quotas, false, 2)];
        assert!(refused(false, 1));
        open.push(opened(&quotas, true, 1));
        assert!(refused(true, 1));
        open.push(opened(&quotas, false, 2));
        assert!(refused(false, 2));
        quotas.resolved(&quota, "broker2", &[address(3)]);
        assert!(refused(false, 3));
        quotas.set(Quota::default());
        quotas.resolved(&quota, "broker2", &[address(3)]);
        assert!(!refused(false, 1) && !refused(false, 3));
    }

    #[test]
    fn equal_lines_are_logged_once_in_a_while() {
        let (mut rarely, start) = (Rarely::default(), Instant::now());
        assert_eq!(rarely.pass(start), Some(0));
        assert_eq!(rarely.pass(start), None);
        assert_eq!(rarely.pass(start + LOG_INTERVAL / 2), None);
        assert_eq!(rarely.pass(start + LOG_INTERVAL), Some(2));
        assert_eq!(rarely.pass(start + 2 * LOG_INTERVAL), Some(0));
    }
}
