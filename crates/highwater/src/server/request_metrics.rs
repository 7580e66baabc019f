//! Wraps a node to measure connections, request latencies and request thread utilization.
//!
//! Each request costs two clock reads and a few atomic additions. A request with a deferred
//! response also takes the lock of its connection's shard, which is rarely contended. Rates and
//! quantiles are computed at scrape time, as the difference from an earlier snapshot of the
//! counters.

mod software;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, Event, Node, Output, Reply, RequestId};
use metrics::{Counter, DurationHistogram, Exposition, HistogramSnapshot, metric};
use protocol::ApiKey;
use types::Now;

use software::{ConnectionCounts, Software};

/// Upper bound for API keys.
const API_KEYS_MAX: usize = 128;
/// Number of shards in the connection table, to reduce lock contention.
const SHARDS: u64 = 64;
/// Maximum number of pending requests tracked per connection.
const PENDING_MAX: u64 = 1000;
/// Interval between snapshots. Rates and quantiles cover the last one to two intervals.
const WINDOW: Duration = Duration::from_secs(60);
/// The quantile labels that Kafka dashboards use, and their values.
const QUANTILES: [(&str, f64); 6] = [
    ("0.50", 0.5),
    ("0.75", 0.75),
    ("0.95", 0.95),
    ("0.98", 0.98),
    ("0.99", 0.99),
    ("0.999", 0.999),
];

/// A node whose requests are measured.
pub(crate) struct MeteredNode {
    pub(crate) node: Arc<dyn Node>,
    pub(crate) metrics: Arc<RequestMetrics>,
}

impl Node for MeteredNode {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        let begun = Instant::now();
        if id.sequence == 0 {
            self.metrics.connected(from);
        }
        let kind = request
            .first_chunk()
            .copied()
            .map_or(-1, i16::from_be_bytes);
        if kind == ApiKey::ApiVersions.code() {
            self.metrics.set_software(from.id, Software::of(&request));
        }
        let before = out.len();
        let reply = self.node.handle(now, from, id, request, out);
        let took = begun.elapsed();
        self.metrics.add_busy_time(took);
        if matches!(reply, Reply::AuthenticationFailed(..)) {
            self.metrics.authentication_failed(from.id);
        }
        match &reply {
            Reply::Now(_)
            | Reply::Throttled(..)
            | Reply::Authenticated(..)
            | Reply::AuthenticationFailed(..)
            | Reply::Never => self.metrics.record_latency(kind, took, Duration::ZERO),
            Reply::Later | Reply::Parked { .. } => self.metrics.add_pending(id, kind, begun, took),
            Reply::Close(_) => {}
        }
        self.metrics
            .record_responses(out.get(before..).unwrap_or_default());
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Disconnected(connection) = &event {
            self.metrics.disconnected(*connection);
        }
        let before = out.len();
        self.node.on(now, event, out);
        self.metrics
            .record_responses(out.get(before..).unwrap_or_default());
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let before = out.len();
        self.node.tick(now, out);
        self.metrics
            .record_responses(out.get(before..).unwrap_or_default());
    }
}

/// A connection that has sent at least one request.
struct ConnectionState {
    listener: Arc<str>,
    software: Option<Software>,
    pending: Vec<PendingRequest>,
}

/// A request whose response is deferred.
struct PendingRequest {
    sequence: u64,
    api_key: i16,
    started: Instant,
    /// Time spent in the request handler.
    local_time: Duration,
}

/// Latency histograms for one API: total time, time in the handler, and time waiting for a deferred
/// response.
#[derive(Default)]
struct Latencies {
    total: DurationHistogram,
    local: DurationHistogram,
    waiting: DurationHistogram,
}

/// Connection counters of one listener.
#[derive(Default)]
struct ListenerCounters {
    opened: Counter,
    closed: Counter,
    failed_authentications: Counter,
}

type Connections = HashMap<ConnectionId, ConnectionState>;

/// Connection and request metrics for all nodes in this process.
pub(crate) struct RequestMetrics {
    listeners: BTreeMap<String, ListenerCounters>,
    /// Number of request handler threads.
    threads: usize,
    connections: Vec<Mutex<Connections>>,
    times: Vec<OnceLock<Box<Latencies>>>,
    /// Total time spent in request handlers, in nanoseconds.
    busy_nanos: Counter,
    snapshots: Mutex<[Snapshot; 2]>,
}

/// A snapshot of the counters.
#[derive(Clone)]
struct Snapshot {
    at: Instant,
    busy_nanos: u64,
    /// Opened and closed connections, by listener.
    // RENAME turnover connection_counts
    turnover: BTreeMap<String, [u64; 2]>,
    /// The histograms of [`Latencies`], by API key.
    times: BTreeMap<usize, [HistogramSnapshot; 3]>,
}

impl RequestMetrics {
    pub(crate) fn new(listeners: Vec<String>, threads: usize) -> Self {
        let start = Snapshot {
            at: Instant::now(),
            busy_nanos: 0,
            turnover: BTreeMap::new(),
            times: BTreeMap::new(),
        };
        let listeners = listeners.into_iter();
        Self {
            listeners: listeners
                .map(|name| (name, ListenerCounters::default()))
                .collect(),
            threads,
            connections: (0..SHARDS).map(|_| Mutex::default()).collect(),
            times: (0..API_KEYS_MAX).map(|_| OnceLock::new()).collect(),
            busy_nanos: Counter::default(),
            snapshots: Mutex::new([start.clone(), start]),
        }
    }

    fn lock_shard(&self, id: ConnectionId) -> Option<MutexGuard<'_, Connections>> {
        let place = usize::try_from(id.0 % SHARDS).unwrap_or(0);
        self.connections.get(place).map(lock)
    }

    // RENAME connected record_connect
    fn connected(&self, from: &ConnectionInfo) {
        if let Some(turnover) = self.listeners.get(&*from.listener) {
            turnover.opened.increment();
        }
        if let Some(mut connections) = self.lock_shard(from.id) {
            let connected = ConnectionState {
                listener: from.listener.clone(),
                software: None,
                pending: Vec::new(),
            };
            connections.insert(from.id, connected);
        }
    }

    /// Records the software that a client reported.
    fn set_software(&self, id: ConnectionId, software: Option<Software>) {
        let mut near = self.lock_shard(id);
        if let Some(connected) = near.as_mut().and_then(|it| it.get_mut(&id)) {
            connected.software = software;
        }
    }

    // RENAME disconnected record_disconnect
    fn disconnected(&self, id: ConnectionId) {
        let ended = self.lock_shard(id).and_then(|mut near| near.remove(&id));
        let turnover = ended.and_then(|ended| self.listeners.get(&*ended.listener));
        if let Some(turnover) = turnover {
            turnover.closed.increment();
        }
    }

    // RENAME authentication_failed record_authentication_failure
    fn authentication_failed(&self, id: ConnectionId) {
        let near = self.lock_shard(id);
        let connected = near.as_ref().and_then(|near| near.get(&id));
        if let Some(turnover) = connected.and_then(|it| self.listeners.get(&*it.listener)) {
            turnover.failed_authentications.increment();
        }
    }

    fn add_busy_time(&self, took: Duration) {
        self.busy_nanos
            .add(u64::try_from(took.as_nanos()).unwrap_or(0));
    }

    fn record_latency(&self, kind: i16, worked: Duration, waited: Duration) {
        let times = usize::try_from(kind).ok().and_then(|it| self.times.get(it));
        if let Some(times) = times {
            let times = times.get_or_init(Box::default);
            times.total.add(worked + waited);
            times.local.add(worked);
            times.waiting.add(waited);
        }
    }

    fn add_pending(&self, id: RequestId, kind: i16, since: Instant, worked: Duration) {
        let mut near = self.lock_shard(id.connection);
        let connected = near.as_mut().and_then(|it| it.get_mut(&id.connection));
        if let Some(ConnectionState {
            pending: waiting, ..
        }) = connected
        {
            // Drop stale entries. An entry is never removed if another thread responded before it
            // was added.
            waiting.retain(|it| it.sequence + PENDING_MAX > id.sequence);
            waiting.push(PendingRequest {
                sequence: id.sequence,
                api_key: kind,
                started: since,
                local_time: worked,
            });
        }
    }

    /// Records the latencies and authentication failures of deferred responses.
    fn record_responses(&self, outputs: &[Output]) {
        for output in outputs {
            if let Output::Reply(id, Reply::AuthenticationFailed(..)) = output {
                self.authentication_failed(id.connection);
            }
            if let Output::Reply(id, Reply::Now(_) | Reply::Throttled(..) | Reply::Never) = output
                && let Some(waiting) = self.take_pending(*id)
            {
                let waited = waiting.started.elapsed().saturating_sub(waiting.local_time);
                self.record_latency(waiting.api_key, waiting.local_time, waited);
            }
        }
    }

    fn take_pending(&self, id: RequestId) -> Option<PendingRequest> {
        let mut near = self.lock_shard(id.connection)?;
        let waiting = &mut near.get_mut(&id.connection)?.pending;
        let place = waiting.iter().position(|it| it.sequence == id.sequence)?;
        Some(waiting.swap_remove(place))
    }

    /// Writes all metrics.
    pub(crate) fn expose(&self, text: &mut Exposition) {
        self.expose_connections(text);
        for (listener, turnover) in &self.listeners {
            let failed = turnover.failed_authentications.sum();
            text.labelled(&metric::FAILED_AUTHENTICATIONS, &[listener], failed);
        }
        let now = self.snapshot();
        let mut past = lock(&self.snapshots);
        let [older, newer] = &mut *past;
        expose_connection_rates(text, older, &now);
        let idle = idle_ratio(older, &now, self.threads);
        text.value(&metric::NETWORK_IDLE, idle);
        text.value(&metric::HANDLER_IDLE, idle);
        expose_latencies(text, older, &now);
        if now.at.duration_since(newer.at) >= WINDOW {
            *older = std::mem::replace(newer, now);
        }
    }

    fn expose_connections(&self, text: &mut Exposition) {
        let listeners = self.listeners.keys();
        let mut counts: BTreeMap<_, usize> = listeners.map(|it| (it.clone(), 0)).collect();
        let mut clients = ConnectionCounts::default();
        for connections in &self.connections {
            for connected in lock(connections).values() {
                *counts.entry(connected.listener.to_string()).or_default() += 1;
                if let Some(software) = &connected.software {
                    clients.add(software, &connected.listener);
                }
            }
        }
        for (listener, connections) in counts {
            text.labelled(&metric::CONNECTIONS, &[&listener], connections);
        }
        for (software, listener, connections) in clients.counts() {
            let labels = [software.name.as_str(), software.version.as_str(), listener];
            text.labelled(&metric::CONNECTIONS_OF_CLIENTS, &labels, connections);
        }
    }

    fn snapshot(&self) -> Snapshot {
        let times = self.times.iter().enumerate();
        let times = times.filter_map(|(kind, times)| {
            let Latencies {
                total,
                local: worked,
                waiting: waited,
            } = &**times.get()?;
            Some((
                kind,
                [total, worked, waited].map(DurationHistogram::snapshot),
            ))
        });
        let turnover = self.listeners.iter().map(|(listener, turnover)| {
            let counts = [turnover.opened.sum(), turnover.closed.sum()];
            (listener.clone(), counts)
        });
        Snapshot {
            at: Instant::now(),
            busy_nanos: self.busy_nanos.sum(),
            turnover: turnover.collect(),
            times: times.collect(),
        }
    }
}

/// Writes the rates of opened and closed connections between two snapshots.
fn expose_connection_rates(text: &mut Exposition, from: &Snapshot, to: &Snapshot) {
    let seconds = to.at.duration_since(from.at).as_secs_f64().max(1.0);
    let mut rates = |metric, of: fn(&[u64; 2]) -> u64| {
        for (listener, counts) in &to.turnover {
            let before = from.turnover.get(listener).map_or(0, of);
            let recent = u32::try_from(of(counts).wrapping_sub(before)).unwrap_or(u32::MAX);
            text.labelled(metric, &[listener], f64::from(recent) / seconds);
        }
    };
    rates(&metric::CONNECTIONS_BEGUN, |[began, _]| *began);
    rates(&metric::CONNECTIONS_ENDED, |[_, ended]| *ended);
}

/// Writes the latency quantiles of the requests between two snapshots.
fn expose_latencies(text: &mut Exposition, from: &Snapshot, to: &Snapshot) {
    let mut quantiles = |metric, of: fn(&[HistogramSnapshot; 3]) -> &HistogramSnapshot| {
        for (kind, counted) in &to.times {
            let name = i16::try_from(*kind).ok().and_then(ApiKey::from_code);
            let Some(name) = name.map(ApiKey::name) else {
                continue;
            };
            let before = from.times.get(kind).map(of).cloned().unwrap_or_default();
            let recent = of(counted).since(&before);
            for (label, share) in QUANTILES {
                let millis = recent.quantile(share).as_secs_f64() * 1000.0;
                text.labelled(metric, &[name, label], millis);
            }
        }
    };
    quantiles(&metric::REQUEST_TIMES, |[total, ..]| total);
    quantiles(&metric::REQUEST_TIMES_WORKED, |[_, worked, _]| worked);
    quantiles(&metric::REQUEST_TIMES_WAITED, |[.., waited]| waited);
}

/// Returns the fraction of time that the handler threads were idle between two snapshots.
fn idle_ratio(from: &Snapshot, to: &Snapshot, threads: usize) -> f64 {
    let worked = Duration::from_nanos(to.busy_nanos.wrapping_sub(from.busy_nanos)).as_secs_f64();
    let threads = u32::try_from(threads).unwrap_or(u32::MAX).max(1);
    let time = to.at.duration_since(from.at).as_secs_f64() * f64::from(threads);
    match time > 0.0 {
        true => (1.0 - worked / time).clamp(0.0, 1.0),
        false => 1.0,
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use types::{Instant as At, Timestamp};

    use super::*;

    const NOW: Now = Now {
        instant: At(1),
        wall: Timestamp(0),
    };

    /// A node that responds to every request on the next tick.
    #[derive(Default)]
    struct DeferringNode(Mutex<Vec<RequestId>>);

    impl Node for DeferringNode {
        fn handle(
            &self,
            _: Now,
            _: &ConnectionInfo,
            id: RequestId,
            _: Bytes,
            _: &mut Vec<Output>,
        ) -> Reply {
            lock(&self.0).push(id);
            Reply::Later
        }

        fn on(&self, _: Now, _: Event, _: &mut Vec<Output>) {}

        fn tick(&self, _: Now, out: &mut Vec<Output>) {
            let answered = std::mem::take(&mut *lock(&self.0));
            out.extend(
                answered
                    .into_iter()
                    .map(|id| Output::Reply(id, Reply::Never)),
            );
        }
    }

    fn scrape(watch: &RequestMetrics) -> String {
        let mut text = Exposition::default();
        watch.expose(&mut text);
        text.finish()
    }

    #[test]
    fn connections_and_latencies_are_reported_by_listener_and_api() {
        let watch = Arc::new(RequestMetrics::new(vec!["CONTROLLER".to_owned()], 4));
        let node = MeteredNode {
            node: Arc::new(DeferringNode::default()),
            metrics: Arc::clone(&watch),
        };
        let from =
            ConnectionInfo::anonymous(ConnectionId(7), "PLAINTEXT".into(), false, "h".into());
        let id = |sequence| RequestId {
            connection: from.id,
            sequence,
        };
        let mut out = Vec::new();
        for sequence in 0..3 {
            let fetch = Bytes::from_static(&[0, 1, 0, 12]);
            node.handle(NOW, &from, id(sequence), fetch, &mut out);
        }
        let before = scrape(&watch);
        assert!(before.contains("{listener=\"CONTROLLER\"} 0\n"), "{before}");
        assert!(before.contains("{listener=\"PLAINTEXT\"} 1\n"), "{before}");
        assert!(!before.contains("Fetch"), "{before}");
        node.tick(NOW, &mut out);
        assert_eq!(out.len(), 3);
        let fetches = watch.times[1].get();
        let fetches = fetches.map(|times| times.waiting.snapshot().count());
        assert_eq!(fetches, Some(3));
        assert!(scrape(&watch).contains("{request=\"Fetch\",quantile=\"0.99\"} "));
        node.on(NOW, Event::Disconnected(from.id), &mut out);
        assert!(!scrape(&watch).contains("PLAINTEXT"));
    }

    #[test]
    fn failed_authentications_are_counted_by_listener() {
        let watch = RequestMetrics::new(vec!["A".to_owned(), "B".to_owned()], 1);
        let connection = ConnectionId(7);
        watch.connected(&ConnectionInfo::anonymous(
            connection,
            "B".into(),
            false,
            "h".into(),
        ));
        let id = RequestId {
            connection,
            sequence: 1,
        };
        let reply =
            Reply::AuthenticationFailed(codec::Frame::default(), "wrong password".to_owned());
        watch.record_responses(&[Output::Reply(id, reply)]);
        let text = scrape(&watch);
        assert!(
            text.contains("authentication_total{listener=\"A\"} 0\n"),
            "{text}"
        );
        assert!(
            text.contains("authentication_total{listener=\"B\"} 1\n"),
            "{text}"
        );
    }

    #[test]
    fn idle_ratio_is_averaged_over_threads() {
        let from = Snapshot {
            at: Instant::now(),
            busy_nanos: 5,
            turnover: BTreeMap::new(),
            times: BTreeMap::new(),
        };
        let to = Snapshot {
            at: from.at + Duration::from_secs(10),
            busy_nanos: 10_000_000_005,
            ..from.clone()
        };
        assert!((idle_ratio(&from, &to, 4) - 0.75).abs() < 1e-9);
        assert!((idle_ratio(&from, &from, 4) - 1.0).abs() < 1e-9);
    }
}
// RENAME all begun started
// RENAME all took elapsed
// RENAME all near shard
// RENAME all place index
// RENAME all kind api_key
// RENAME all worked local_time
// RENAME all waited wait_time
// RENAME all watch metrics
// RENAME all answered deferred
// RENAME all ended closed
// RENAME all of select
// RENAME all turnover counters
// RENAME all share quantile
// RENAME all connected state
