//! A deterministic model of a ZooKeeper ensemble and of the driver's ZooKeeper client.
//!
//! One leader orders all transactions. Each server applies them to its own copy of the tree after a
//! delay, so reads can be stale. Sessions expire on the leader's ticks, possibly without the client
//! knowing. A broken connection can lose a request or response before or after the operation took
//! effect. All random choices derive from one seed.

mod client;
mod server;
mod tree;

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

use bytes::Bytes;
use environment::{Stat, Write, ZookeeperEvent, ZookeeperRequest};
use types::Instant;

use crate::Random;
use client::Client;
use server::{Server, Session};
use tree::{Tree, ValidatedChange};

/// Identifies a client. Assigned by the caller.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ZookeeperClientId(pub u64);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SimZookeeperSettings {
    /// Determines every random choice.
    pub seed: u64,
    pub servers: usize,
    /// `tickTime`. Sessions expire on ticks, and their timeout is limited to between 2 and 20
    /// ticks.
    pub tick: Duration,
    /// Minimum and maximum one-way delay between a client and its server, or a server and the
    /// leader.
    pub delay: (Duration, Duration),
    /// Minimum and maximum time between a commit and its application on a server.
    pub lag: (Duration, Duration),
    /// One in this many messages breaks its connection and is lost. Zero disables this fault.
    pub breaks_one_in: u64,
}

impl Default for SimZookeeperSettings {
    fn default() -> Self {
        Self {
            seed: 1,
            servers: 3,
            tick: Duration::from_secs(2),
            delay: (Duration::from_micros(50), Duration::from_micros(400)),
            lag: (Duration::from_micros(50), Duration::from_millis(3)),
            breaks_one_in: 0,
        }
    }
}

/// Identifies a client connection. IDs are never reused.
type ConnectionNumber = u64;

enum ModelEvent {
    RequestAtServer(ConnectionNumber, server::Request),
    /// A forwarded request arrives at the leader.
    RequestAtLeader(ConnectionNumber),
    /// A server applies the next transaction.
    ApplyTransaction(usize),
    /// A message arrives at its client.
    MessageAtClient(ConnectionNumber, server::Message),
    Dial(ZookeeperClientId, ConnectionNumber),
    ReadTimeout(ZookeeperClientId, ConnectionNumber),
    /// A session may be due to expire.
    SessionTimeout(i64),
}

struct ScheduledEvent {
    at: Instant,
    order: u64,
    event: ModelEvent,
}

impl PartialEq for ScheduledEvent {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}
impl Eq for ScheduledEvent {}
impl PartialOrd for ScheduledEvent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for ScheduledEvent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.order).cmp(&(other.at, other.order))
    }
}

/// A simulated ZooKeeper ensemble and its clients.
pub struct SimZookeeper {
    settings: SimZookeeperSettings,
    random: Random,
    now: Instant,
    event_queue: BinaryHeap<Reverse<ScheduledEvent>>,
    order: u64,
    /// The leader's tree, with all transactions applied.
    tree: Tree,
    log: Vec<(i64, Vec<ValidatedChange>)>,
    servers: Vec<Server>,
    sessions: BTreeMap<i64, Session>,
    next_session: i64,
    clients: BTreeMap<ZookeeperClientId, Client>,
    links: BTreeMap<ConnectionNumber, server::Link>,
    next_connection: ConnectionNumber,
    /// Whether the servers have a quorum. Without one, nothing is committed and no client is
    /// served.
    has_majority: bool,
    client_events: Vec<(ZookeeperClientId, ZookeeperEvent)>,
}

impl std::fmt::Debug for SimZookeeper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ensemble")
            .field("zxid", &self.tree.zxid)
            .field("sessions", &self.sessions)
            .finish_non_exhaustive()
    }
}

impl SimZookeeper {
    /// Creates an ensemble that contains only the root znode.
    #[must_use]
    pub fn new(model: SimZookeeperSettings) -> Self {
        let server = |_| Server::new();
        Self {
            random: Random::new(model.seed),
            now: Instant(0),
            event_queue: BinaryHeap::new(),
            order: 0,
            tree: Tree::new(),
            log: Vec::new(),
            servers: (0..model.servers).map(server).collect(),
            sessions: BTreeMap::new(),
            next_session: 0x1000,
            clients: BTreeMap::new(),
            links: BTreeMap::new(),
            next_connection: 1,
            has_majority: true,
            client_events: Vec::new(),
            settings: model,
        }
    }

    pub fn request(&mut self, now: Instant, client: ZookeeperClientId, request: ZookeeperRequest) {
        self.advance(now);
        match request {
            ZookeeperRequest::Open(number, settings) => self.open_session(client, number, settings),
            ZookeeperRequest::Close(number) => self.close_session(client, number),
            ZookeeperRequest::Submit(id, operation) => self.submit_operation(client, id, operation),
        }
    }

    #[must_use]
    pub fn next_event(&self) -> Instant {
        if !self.client_events.is_empty() {
            return self.now;
        }
        self.event_queue
            .peek()
            .map_or(Instant::NEVER, |Reverse(next)| next.at)
    }

    /// Runs all events that are due, and returns the resulting client events in order.
    pub fn run(&mut self, now: Instant) -> Vec<(ZookeeperClientId, ZookeeperEvent)> {
        self.advance(now);
        std::mem::take(&mut self.client_events)
    }

    fn advance(&mut self, now: Instant) {
        while self
            .event_queue
            .peek()
            .is_some_and(|Reverse(next)| next.at <= now)
        {
            let Some(Reverse(next)) = self.event_queue.pop() else {
                break;
            };
            self.now = self.now.max(next.at);
            self.handle_event(next.event);
        }
        self.now = self.now.max(now);
    }

    fn handle_event(&mut self, event: ModelEvent) {
        match event {
            ModelEvent::RequestAtServer(connection, request) => {
                self.on_request_at_server(connection, request)
            }
            ModelEvent::RequestAtLeader(connection) => self.on_request_at_leader(connection),
            ModelEvent::ApplyTransaction(server) => self.apply_next_transaction(server),
            ModelEvent::MessageAtClient(connection, message) => {
                self.on_message_at_client(connection, message)
            }
            ModelEvent::Dial(client, connection) => self.on_dial(client, connection),
            ModelEvent::ReadTimeout(client, connection) => self.on_read_timeout(client, connection),
            ModelEvent::SessionTimeout(session) => self.on_session_timeout(session),
        }
    }

    fn schedule(&mut self, at: Instant, event: ModelEvent) {
        self.order += 1;
        self.event_queue.push(Reverse(ScheduledEvent {
            at,
            order: self.order,
            event,
        }));
    }

    fn random_time_after(&mut self, range: (Duration, Duration)) -> Instant {
        let delay = self.random.between(range.0, range.1);
        self.now + delay
    }

    fn should_break(&mut self) -> bool {
        let one_in = self.settings.breaks_one_in;
        one_in > 0 && self.random.below(one_in) == 0
    }

    /// Removes a client whose process has died without closing its session.
    pub fn crash_client(&mut self, now: Instant, client: ZookeeperClientId) {
        self.advance(now);
        if let Some(crashed) = self.clients.remove(&client) {
            self.drop_link(crashed.connection());
        }
        self.client_events
            .retain(|(recipient, _)| *recipient != client);
    }

    /// Partitions a client from the ensemble until `until`.
    pub fn partition(&mut self, now: Instant, client: ZookeeperClientId, until: Instant) {
        self.advance(now);
        self.partition_client(client, until);
    }

    /// Closes a client's connection. The client then reconnects.
    pub fn disconnect(&mut self, now: Instant, client: ZookeeperClientId) {
        self.advance(now);
        self.disconnect_client(client);
    }

    /// Expires a client's session. The client finds out when it reconnects.
    pub fn expire(&mut self, now: Instant, client: ZookeeperClientId) {
        self.advance(now);
        if let Some(session) = self.clients.get(&client).and_then(Client::session) {
            self.end_session(session);
        }
        self.disconnect_client(client);
    }

    /// Sets whether the ensemble has a quorum. Losing it closes all connections. Until it returns,
    /// nothing is committed, no client is served and no session expires.
    pub fn set_majority(&mut self, now: Instant, has_majority: bool) {
        self.advance(now);
        if self.has_majority == has_majority {
            return;
        }
        self.has_majority = has_majority;
        if has_majority {
            self.renew_sessions();
        } else {
            let clients: Vec<_> = self.clients.keys().copied().collect();
            for client in clients {
                self.disconnect_client(client);
            }
        }
    }

    /// Changes [`SimZookeeperSettings::breaks_one_in`].
    pub fn set_break_frequency(&mut self, one_in: u64) {
        self.settings.breaks_one_in = one_in;
    }

    /// Replaces the ensemble with an empty one, whose zxids start over. No client may be connected.
    pub fn reinstall(&mut self) {
        assert!(self.sessions.is_empty(), "a session is open");
        *self = Self::new(self.settings);
    }

    /// Returns a znode from the leader's tree.
    #[must_use]
    pub fn get(&self, path: &str) -> Option<(Bytes, Stat)> {
        self.tree.get(path)
    }

    /// Returns the sorted paths of all znodes.
    #[must_use]
    pub fn paths(&self) -> Vec<String> {
        self.tree.paths().cloned().collect()
    }

    /// Commits a write outside of any session, like an operator with a ZooKeeper shell.
    pub fn write_as_operator(
        &mut self,
        now: Instant,
        writes: &[Write],
    ) -> Result<(), environment::ZookeeperError> {
        self.advance(now);
        let zxid = self.tree.zxid + 1;
        let (changes, _) = self.tree.validate(zxid, 0, writes)?;
        self.commit(changes);
        Ok(())
    }
}
