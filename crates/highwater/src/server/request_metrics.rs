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
use metrics::{Counted, Counter, Durations, Exposition, metric};
use protocol::ApiKey;
use types::Now;

use software::{Clients, Software};

/// Upper bound for API keys.
// RENAME KINDS API_KEYS_MAX
const KINDS: usize = 128;
/// Number of shards in the connection table, to reduce lock contention.
const SHARDS: u64 = 64;
/// Maximum number of pending requests tracked per connection.
// RENAME WAITING_MAX PENDING_MAX
const WAITING_MAX: u64 = 1000;
/// Gauges cover between one and two such windows.
// RENAME RECENTLY WINDOW
const RECENTLY: Duration = Duration::from_secs(60);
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
// RENAME Watched MeteredNode
pub(crate) struct Watched {
    pub(crate) node: Arc<dyn Node>,
    // RENAME watch metrics
    pub(crate) watch: Arc<Watch>,
}

impl Node for Watched {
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
            self.watch.connected(from);
        }
        let kind = request
            .first_chunk()
            .copied()
            .map_or(-1, i16::from_be_bytes);
        if kind == ApiKey::ApiVersions.code() {
            self.watch.says(from.id, Software::of(&request));
        }
        let before = out.len();
        let reply = self.node.handle(now, from, id, request, out);
        let took = begun.elapsed();
        self.watch.worked(took);
        if matches!(reply, Reply::Refused(..)) {
            self.watch.authentication_failed(from.id);
        }
        match &reply {
            Reply::Now(_)
            | Reply::Throttled(..)
            | Reply::Identified(..)
            | Reply::Refused(..)
            | Reply::Never => self.watch.answered(kind, took, Duration::ZERO),
            Reply::Later | Reply::Parked { .. } => self.watch.waits(id, kind, begun, took),
            Reply::Close(_) => {}
        }
        self.watch
            .look_through(out.get(before..).unwrap_or_default());
        reply
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Disconnected(connection) = &event {
            self.watch.disconnected(*connection);
        }
        let before = out.len();
        self.node.on(now, event, out);
        self.watch
            .look_through(out.get(before..).unwrap_or_default());
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let before = out.len();
        self.node.tick(now, out);
        self.watch
            .look_through(out.get(before..).unwrap_or_default());
    }
}

/// A connection that has sent at least one request.
// RENAME Connected ConnectionState
struct Connected {
    listener: Arc<str>,
    software: Option<Software>,
    // RENAME waiting pending
    waiting: Vec<Waiting>,
}

/// A request whose response is deferred.
// RENAME Waiting PendingRequest
struct Waiting {
    sequence: u64,
    // RENAME kind api_key
    kind: i16,
    // RENAME since started
    since: Instant,
    /// Time spent in the request handler.
    // RENAME worked local_time
    worked: Duration,
}

/// Latency histograms for one API: total time, time in the handler, and time waiting for a deferred
/// response.
#[derive(Default)]
// RENAME Times Latencies
struct Times {
    total: Durations,
    // RENAME worked local
    worked: Durations,
    // RENAME waited waiting
    waited: Durations,
}

/// Connection counters of one listener.
#[derive(Default)]
// RENAME Turnover ListenerCounters
struct Turnover {
    // RENAME began opened
    began: Counter,
    // RENAME ended closed
    ended: Counter,
    failed_authentications: Counter,
}

type Connections = HashMap<ConnectionId, Connected>;

/// Connection and request metrics for all nodes in this process.
// RENAME Watch RequestMetrics
pub(crate) struct Watch {
    listeners: BTreeMap<String, Turnover>,
    /// Number of request handler threads.
    threads: usize,
    connections: Vec<Mutex<Connections>>,
    times: Vec<OnceLock<Box<Times>>>,
    /// Total time spent in request handlers, in nanoseconds.
    // RENAME worked busy_nanos
    worked: Counter,
    // RENAME past snapshots
    past: Mutex<[Moment; 2]>,
}

/// A snapshot of the counters.
#[derive(Clone)]
// RENAME Moment Snapshot
struct Moment {
    at: Instant,
    // RENAME worked busy_nanos
    worked: u64,
    /// Opened and closed connections, by listener.
    turnover: BTreeMap<String, [u64; 2]>,
    /// The histograms of [`Latencies`], by API key.
    times: BTreeMap<usize, [Counted; 3]>,
}

impl Watch {
    pub(crate) fn new(listeners: Vec<String>, threads: usize) -> Self {
        let start = Moment {
            at: Instant::now(),
            worked: 0,
            turnover: BTreeMap::new(),
            times: BTreeMap::new(),
        };
        let listeners = listeners.into_iter();
        Self {
            listeners: listeners.map(|name| (name, Turnover::default())).collect(),
            threads,
            connections: (0..SHARDS).map(|_| Mutex::default()).collect(),
            times: (0..KINDS).map(|_| OnceLock::new()).collect(),
            worked: Counter::default(),
            past: Mutex::new([start.clone(), start]),
        }
    }

    // RENAME connections_near lock_shard
    fn connections_near(&self, id: ConnectionId) -> Option<MutexGuard<'_, Connections>> {
        let place = usize::try_from(id.0 % SHARDS).unwrap_or(0);
        self.connections.get(place).map(lock)
    }

    fn connected(&self, from: &ConnectionInfo) {
        if let Some(turnover) = self.listeners.get(&*from.listener) {
            turnover.began.one();
        }
        if let Some(mut connections) = self.connections_near(from.id) {
            let connected = Connected {
                listener: from.listener.clone(),
                software: None,
                waiting: Vec::new(),
            };
            connections.insert(from.id, connected);
        }
    }

    /// Records the software that a client reported.
    // RENAME says set_software
    fn says(&self, id: ConnectionId, software: Option<Software>) {
        let mut near = self.connections_near(id);
        if let Some(connected) = near.as_mut().and_then(|it| it.get_mut(&id)) {
            connected.software = software;
        }
    }

    fn disconnected(&self, id: ConnectionId) {
        let ended = self
            .connections_near(id)
            .and_then(|mut near| near.remove(&id));
        let turnover = ended.and_then(|ended| self.listeners.get(&*ended.listener));
        if let Some(turnover) = turnover {
            turnover.ended.one();
        }
    }

    fn authentication_failed(&self, id: ConnectionId) {
        let near = self.connections_near(id);
        let connected = near.as_ref().and_then(|near| near.get(&id));
        if let Some(turnover) = connected.and_then(|it| self.listeners.get(&*it.listener)) {
            turnover.failed_authentications.one();
        }
    }

    // RENAME worked add_busy_time
    fn worked(&self, took: Duration) {
        self.worked.add(u64::try_from(took.as_nanos()).unwrap_or(0));
    }

    // RENAME answered record_latency
    fn answered(&self, kind: i16, worked: Duration, waited: Duration) {
        let times = usize::try_from(kind).ok().and_then(|it| self.times.get(it));
        if let Some(times) = times {
            let times = times.get_or_init(Box::default);
            times.total.add(worked + waited);
            times.worked.add(worked);
            times.waited.add(waited);
        }
    }

    // RENAME waits add_pending
    fn waits(&self, id: RequestId, kind: i16, since: Instant, worked: Duration) {
        let mut near = self.connections_near(id.connection);
        let connected = near.as_mut().and_then(|it| it.get_mut(&id.connection));
        if let Some(Connected { waiting, .. }) = connected {
            // Drop stale entries. An entry is never removed if another thread responded before it
            // was added.
            waiting.retain(|it| it.sequence + WAITING_MAX > id.sequence);
            waiting.push(Waiting {
                sequence: id.sequence,
                kind,
                since,
                worked,
            });
        }
    }

    /// Records the latencies and authentication failures of deferred responses.
    // RENAME look_through record_responses
    fn look_through(&self, outputs: &[Output]) {
        for output in outputs {
            if let Output::Reply(id, Reply::Refused(..)) = output {
                self.authentication_failed(id.connection);
            }
            if let Output::Reply(id, Reply::Now(_) | Reply::Throttled(..) | Reply::Never) = output
                && let Some(waiting) = self.take_waiting(*id)
            {
                let waited = waiting.since.elapsed().saturating_sub(waiting.worked);
                self.answered(waiting.kind, waiting.worked, waited);
            }
        }
    }

    // RENAME take_waiting take_pending
    fn take_waiting(&self, id: RequestId) -> Option<Waiting> {
        let mut near = self.connections_near(id.connection)?;
        let waiting = &mut near.get_mut(&id.connection)?.waiting;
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
        let now = self.moment();
        let mut past = lock(&self.past);
        let [older, newer] = &mut *past;
        expose_turnover(text, older, &now);
        let idle = idle(older, &now, self.threads);
        text.value(&metric::NETWORK_IDLE, idle);
        text.value(&metric::HANDLER_IDLE, idle);
        expose_times(text, older, &now);
        if now.at.duration_since(newer.at) >= RECENTLY {
            *older = std::mem::replace(newer, now);
        }
    }

    fn expose_connections(&self, text: &mut Exposition) {
        let listeners = self.listeners.keys();
        let mut counts: BTreeMap<_, usize> = listeners.map(|it| (it.clone(), 0)).collect();
        let mut clients = Clients::default();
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

    // RENAME moment snapshot
    fn moment(&self) -> Moment {
        let times = self.times.iter().enumerate();
        let times = times.filter_map(|(kind, times)| {
            let Times {
                total,
                worked,
                waited,
            } = &**times.get()?;
            Some((kind, [total, worked, waited].map(Durations::counted)))
        });
        let turnover = self.listeners.iter().map(|(listener, turnover)| {
            let counts = [turnover.began.sum(), turnover.ended.sum()];
            (listener.clone(), counts)
        });
        Moment {
            at: Instant::now(),
            worked: self.worked.sum(),
            turnover: turnover.collect(),
            times: times.collect(),
        }
    }
}

/// Writes the rates of opened and closed connections between two snapshots.
// RENAME expose_turnover expose_connection_rates
fn expose_turnover(text: &mut Exposition, from: &Moment, to: &Moment) {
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
// RENAME expose_times expose_latencies
fn expose_times(text: &mut Exposition, from: &Moment, to: &Moment) {
    let mut quantiles = |metric, of: fn(&[Counted; 3]) -> &Counted| {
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
// RENAME idle idle_ratio
fn idle(from: &Moment, to: &Moment, threads: usize) -> f64 {
    let worked = Duration::from_nanos(to.worked.wrapping_sub(from.worked)).as_secs_f64();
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
    // RENAME Slow DeferringNode
    struct Slow(Mutex<Vec<RequestId>>);

    impl Node for Slow {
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

    // RENAME reported scrape
    fn reported(watch: &Watch) -> String {
        let mut text = Exposition::default();
        watch.expose(&mut text);
        text.finish()
    }

    #[test]
    fn connections_and_latencies_are_reported_by_listener_and_api() {
        let watch = Arc::new(Watch::new(vec!["CONTROLLER".to_owned()], 4));
        let node = Watched {
            node: Arc::new(Slow::default()),
            watch: Arc::clone(&watch),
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
        let before = reported(&watch);
        assert!(before.contains("{listener=\"CONTROLLER\"} 0\n"), "{before}");
        assert!(before.contains("{listener=\"PLAINTEXT\"} 1\n"), "{before}");
        assert!(!before.contains("Fetch"), "{before}");
        node.tick(NOW, &mut out);
        assert_eq!(out.len(), 3);
        let fetches = watch.times[1].get();
        let fetches = fetches.map(|times| times.waited.counted().count());
        assert_eq!(fetches, Some(3));
        assert!(reported(&watch).contains("{request=\"Fetch\",quantile=\"0.99\"} "));
        node.on(NOW, Event::Disconnected(from.id), &mut out);
        assert!(!reported(&watch).contains("PLAINTEXT"));
    }

    #[test]
    fn failed_authentications_are_counted_by_listener() {
        let watch = Watch::new(vec!["A".to_owned(), "B".to_owned()], 1);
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
        let reply = Reply::Refused(codec::Frame::default(), "wrong password".to_owned());
        watch.look_through(&[Output::Reply(id, reply)]);
        let text = reported(&watch);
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
        let from = Moment {
            at: Instant::now(),
            worked: 5,
            turnover: BTreeMap::new(),
            times: BTreeMap::new(),
        };
        let to = Moment {
            at: from.at + Duration::from_secs(10),
            worked: 10_000_000_005,
            ..from.clone()
        };
        assert!((idle(&from, &to, 4) - 0.75).abs() < 1e-9);
        assert!((idle(&from, &from, 4) - 1.0).abs() < 1e-9);
    }
}
