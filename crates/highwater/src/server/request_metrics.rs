//! Wraps a node to measure connections, request latencies and request thread utilization.
//!
//! Each request costs two clock reads and a few atomic additions. A request with a deferred
//! response also takes the lock of its connection's shard, which is rarely contended. Rates and
//! quantiles are computed at scrape time, as the difference from an earlier snapshot of the
//! counters.

mod software;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, Event, Node, Output, Reply, RequestId};
use fail_stop::{Mutex, MutexGuard};
use metrics::{Counter, DurationHistogram, Exposition, HistogramSnapshot, metric};
use protocol::ApiKey;
use types::Now;

use software::{ClientSoftware, ConnectionCounts};

/// Upper bound for API keys.
const API_KEYS_MAX: usize = 128;
/// Number of shards in the connection table, to reduce lock contention.
const SHARD_COUNT: u64 = 64;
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
        let started = Instant::now();
        if id.sequence == 0 {
            self.metrics.record_connect(from);
        }
        let api_key = request
            .first_chunk()
            .copied()
            .map_or(-1, i16::from_be_bytes);
        if api_key == ApiKey::ApiVersions.code() {
            self.metrics
                .set_software(from.id, ClientSoftware::from_request(&request));
        }
        let before = out.len();
        let reply = self.node.handle(now, from, id, request, out);
        let elapsed = started.elapsed();
        self.metrics.add_busy_time(elapsed);
        if matches!(reply, Reply::AuthenticationFailed(..)) {
            self.metrics.record_authentication_failure(from.id);
        }
        match &reply {
            Reply::Now(_)
            | Reply::Throttled(..)
            | Reply::Authenticated(..)
            | Reply::AuthenticationFailed(..)
            | Reply::Never => self
                .metrics
                .record_latency(api_key, elapsed, Duration::ZERO),
            Reply::Later | Reply::Parked { .. } => {
                self.metrics.add_pending(id, api_key, started, elapsed)
            }
            Reply::Close(_) => {}
        }
        self.metrics
            .record_responses(out.get(before..).unwrap_or_default());
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Disconnected(connection) = &event {
            self.metrics.record_disconnect(*connection);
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
    software: Option<ClientSoftware>,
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
    latencies_by_api: Vec<OnceLock<Box<Latencies>>>,
    /// Total time spent in request handlers, in nanoseconds.
    busy_nanos: Counter,
    snapshots: Mutex<[Snapshot; 2]>,
}

#[derive(Clone)]
struct Snapshot {
    at: Instant,
    busy_nanos: u64,
    /// Opened and closed connections, by listener.
    connection_counts: BTreeMap<String, [u64; 2]>,
    /// The histograms of [`Latencies`], by API key.
    latencies_by_api: BTreeMap<usize, [HistogramSnapshot; 3]>,
}

impl RequestMetrics {
    pub(crate) fn new(listeners: Vec<String>, threads: usize) -> Self {
        let start = Snapshot {
            at: Instant::now(),
            busy_nanos: 0,
            connection_counts: BTreeMap::new(),
            latencies_by_api: BTreeMap::new(),
        };
        let listeners = listeners.into_iter();
        Self {
            listeners: listeners
                .map(|name| (name, ListenerCounters::default()))
                .collect(),
            threads,
            connections: (0..SHARD_COUNT).map(|_| Mutex::default()).collect(),
            latencies_by_api: (0..API_KEYS_MAX).map(|_| OnceLock::new()).collect(),
            busy_nanos: Counter::default(),
            snapshots: Mutex::new([start.clone(), start]),
        }
    }

    fn lock_shard(&self, id: ConnectionId) -> Option<MutexGuard<'_, Connections>> {
        let index = usize::try_from(id.0 % SHARD_COUNT).unwrap_or(0);
        self.connections.get(index).map(Mutex::lock)
    }

    fn record_connect(&self, from: &ConnectionInfo) {
        if let Some(counters) = self.listeners.get(&*from.listener) {
            counters.opened.increment();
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
    fn set_software(&self, id: ConnectionId, software: Option<ClientSoftware>) {
        let mut shard = self.lock_shard(id);
        if let Some(state) = shard.as_mut().and_then(|it| it.get_mut(&id)) {
            state.software = software;
        }
    }

    fn record_disconnect(&self, id: ConnectionId) {
        let closed = self.lock_shard(id).and_then(|mut shard| shard.remove(&id));
        let counters = closed.and_then(|closed| self.listeners.get(&*closed.listener));
        if let Some(counters) = counters {
            counters.closed.increment();
        }
    }

    fn record_authentication_failure(&self, id: ConnectionId) {
        let shard = self.lock_shard(id);
        let state = shard.as_ref().and_then(|shard| shard.get(&id));
        if let Some(counters) = state.and_then(|it| self.listeners.get(&*it.listener)) {
            counters.failed_authentications.increment();
        }
    }

    fn add_busy_time(&self, elapsed: Duration) {
        self.busy_nanos
            .add(u64::try_from(elapsed.as_nanos()).unwrap_or(0));
    }

    fn record_latency(&self, api_key: i16, local_time: Duration, wait_time: Duration) {
        let times = usize::try_from(api_key)
            .ok()
            .and_then(|it| self.latencies_by_api.get(it));
        if let Some(times) = times {
            let times = times.get_or_init(Box::default);
            times.total.add(local_time + wait_time);
            times.local.add(local_time);
            times.waiting.add(wait_time);
        }
    }

    fn add_pending(&self, id: RequestId, api_key: i16, since: Instant, local_time: Duration) {
        let mut shard = self.lock_shard(id.connection);
        let state = shard.as_mut().and_then(|it| it.get_mut(&id.connection));
        if let Some(ConnectionState {
            pending: waiting, ..
        }) = state
        {
            // Drop stale entries. They are left behind when another thread sends the response
            // before the request is recorded here.
            waiting.retain(|it| it.sequence + PENDING_MAX > id.sequence);
            waiting.push(PendingRequest {
                sequence: id.sequence,
                api_key,
                started: since,
                local_time,
            });
        }
    }

    /// Records the latencies and authentication failures of deferred responses.
    fn record_responses(&self, outputs: &[Output]) {
        for output in outputs {
            if let Output::Reply(id, Reply::AuthenticationFailed(..)) = output {
                self.record_authentication_failure(id.connection);
            }
            if let Output::Reply(id, Reply::Now(_) | Reply::Throttled(..) | Reply::Never) = output
                && let Some(waiting) = self.take_pending(*id)
            {
                let wait_time = waiting.started.elapsed().saturating_sub(waiting.local_time);
                self.record_latency(waiting.api_key, waiting.local_time, wait_time);
            }
        }
    }

    fn take_pending(&self, id: RequestId) -> Option<PendingRequest> {
        let mut shard = self.lock_shard(id.connection)?;
        let waiting = &mut shard.get_mut(&id.connection)?.pending;
        let index = waiting.iter().position(|it| it.sequence == id.sequence)?;
        Some(waiting.swap_remove(index))
    }

    pub(crate) fn expose(&self, text: &mut Exposition) {
        self.expose_connections(text);
        for (listener, counters) in &self.listeners {
            let failed = counters.failed_authentications.sum();
            text.labelled(&metric::FAILED_AUTHENTICATIONS, &[listener], failed);
        }
        let now = self.snapshot();
        let mut past = self.snapshots.lock();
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
            for state in connections.lock().values() {
                *counts.entry(state.listener.to_string()).or_default() += 1;
                if let Some(software) = &state.software {
                    clients.add(software, &state.listener);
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
        let times = self.latencies_by_api.iter().enumerate();
        let times = times.filter_map(|(api_key, times)| {
            let Latencies {
                total,
                local: local_time,
                waiting: wait_time,
            } = &**times.get()?;
            Some((
                api_key,
                [total, local_time, wait_time].map(DurationHistogram::snapshot),
            ))
        });
        let counters = self.listeners.iter().map(|(listener, counters)| {
            let counts = [counters.opened.sum(), counters.closed.sum()];
            (listener.clone(), counts)
        });
        Snapshot {
            at: Instant::now(),
            busy_nanos: self.busy_nanos.sum(),
            connection_counts: counters.collect(),
            latencies_by_api: times.collect(),
        }
    }
}

/// Writes the rates of opened and closed connections between two snapshots.
fn expose_connection_rates(text: &mut Exposition, from: &Snapshot, to: &Snapshot) {
    let seconds = to.at.duration_since(from.at).as_secs_f64().max(1.0);
    let mut rates = |metric, select: fn(&[u64; 2]) -> u64| {
        for (listener, counts) in &to.connection_counts {
            let before = from.connection_counts.get(listener).map_or(0, select);
            let recent = u32::try_from(select(counts).wrapping_sub(before)).unwrap_or(u32::MAX);
            text.labelled(metric, &[listener], f64::from(recent) / seconds);
        }
    };
    rates(&metric::CONNECTIONS_BEGUN, |[began, _]| *began);
    rates(&metric::CONNECTIONS_ENDED, |[_, closed]| *closed);
}

/// Writes the latency quantiles of the requests between two snapshots.
fn expose_latencies(text: &mut Exposition, from: &Snapshot, to: &Snapshot) {
    let mut quantiles = |metric, select: fn(&[HistogramSnapshot; 3]) -> &HistogramSnapshot| {
        for (api_key, counted) in &to.latencies_by_api {
            let name = i16::try_from(*api_key).ok().and_then(ApiKey::from_code);
            let Some(name) = name.map(ApiKey::name) else {
                continue;
            };
            let before = from
                .latencies_by_api
                .get(api_key)
                .map(select)
                .cloned()
                .unwrap_or_default();
            let recent = select(counted).since(&before);
            for (label, quantile) in QUANTILES {
                let millis = recent.quantile(quantile).as_secs_f64() * 1000.0;
                text.labelled(metric, &[name, label], millis);
            }
        }
    };
    quantiles(&metric::REQUEST_TIMES, |[total, ..]| total);
    quantiles(&metric::REQUEST_TIMES_WORKED, |[_, local_time, _]| {
        local_time
    });
    quantiles(&metric::REQUEST_TIMES_WAITED, |[.., wait_time]| wait_time);
}

/// Returns the fraction of time that the handler threads were idle between two snapshots.
fn idle_ratio(from: &Snapshot, to: &Snapshot, threads: usize) -> f64 {
    let local_time =
        Duration::from_nanos(to.busy_nanos.wrapping_sub(from.busy_nanos)).as_secs_f64();
    let threads = u32::try_from(threads).unwrap_or(u32::MAX).max(1);
    let time = to.at.duration_since(from.at).as_secs_f64() * f64::from(threads);
    match time > 0.0 {
        true => (1.0 - local_time / time).clamp(0.0, 1.0),
        false => 1.0,
    }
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
            self.0.lock().push(id);
            Reply::Later
        }

        fn on(&self, _: Now, _: Event, _: &mut Vec<Output>) {}

        fn tick(&self, _: Now, out: &mut Vec<Output>) {
            let deferred = std::mem::take(&mut *self.0.lock());
            out.extend(
                deferred
                    .into_iter()
                    .map(|id| Output::Reply(id, Reply::Never)),
            );
        }
    }

    fn scrape(metrics: &RequestMetrics) -> String {
        let mut text = Exposition::default();
        metrics.expose(&mut text);
        text.finish()
    }

    #[test]
    fn connections_and_latencies_are_reported_by_listener_and_api() {
        let metrics = Arc::new(RequestMetrics::new(vec!["CONTROLLER".to_owned()], 4));
        let node = MeteredNode {
            node: Arc::new(DeferringNode::default()),
            metrics: Arc::clone(&metrics),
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
        let before = scrape(&metrics);
        assert!(before.contains("{listener=\"CONTROLLER\"} 0\n"), "{before}");
        assert!(before.contains("{listener=\"PLAINTEXT\"} 1\n"), "{before}");
        assert!(!before.contains("Fetch"), "{before}");
        node.tick(NOW, &mut out);
        assert_eq!(out.len(), 3);
        let fetches = metrics.latencies_by_api[1].get();
        let fetches = fetches.map(|times| times.waiting.snapshot().count());
        assert_eq!(fetches, Some(3));
        assert!(scrape(&metrics).contains("{request=\"Fetch\",quantile=\"0.99\"} "));
        node.on(NOW, Event::Disconnected(from.id), &mut out);
        assert!(!scrape(&metrics).contains("PLAINTEXT"));
    }

    #[test]
    fn failed_authentications_are_counted_by_listener() {
        let metrics = RequestMetrics::new(vec!["A".to_owned(), "B".to_owned()], 1);
        let connection = ConnectionId(7);
        metrics.record_connect(&ConnectionInfo::anonymous(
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
        metrics.record_responses(&[Output::Reply(id, reply)]);
        let text = scrape(&metrics);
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
            connection_counts: BTreeMap::new(),
            latencies_by_api: BTreeMap::new(),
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
