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
use environment::{EnsembleEvent, EnsembleRequest, Stat, Write};
use types::Instant;

use crate::Random;
use client::Client;
use server::{Server, Session};
use tree::{Step, Tree};

/// Identifies a client. Assigned by the caller.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
// RENAME EnsembleClient ZookeeperClientId
pub struct EnsembleClient(pub u64);

/// The settings of the ZooKeeper model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME EnsembleModel SimZookeeperSettings
pub struct EnsembleModel {
    /// Determines every random choice.
    pub seed: u64,
    /// Number of servers.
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

impl Default for EnsembleModel {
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
// RENAME Connection ConnectionNumber
type Connection = u64;

// RENAME Happening ModelEvent
enum Happening {
    /// A request arrives at its server.
    // RENAME Arrives RequestAtServer
    Arrives(Connection, server::Request),
    /// A forwarded request arrives at the leader.
    // RENAME AtLeader RequestAtLeader
    AtLeader(Connection),
    /// A server applies the next transaction.
    // RENAME Applies ApplyTransaction
    Applies(usize),
    /// A message arrives at its client.
    // RENAME Answers MessageAtClient
    Answers(Connection, server::Message),
    /// A client tries to connect to a server.
    // RENAME Dials Dial
    Dials(EnsembleClient, Connection),
    /// A client's read timeout fires.
    // RENAME Notices ReadTimeout
    Notices(EnsembleClient, Connection),
    /// A session may be due to expire.
    // RENAME Expires SessionTimeout
    Expires(i64),
}

struct Scheduled {
    at: Instant,
    order: u64,
    // RENAME happening event
    happening: Happening,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}
impl Eq for Scheduled {}
impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.order).cmp(&(other.at, other.order))
    }
}

/// A simulated ZooKeeper ensemble and its clients.
// RENAME Ensemble SimZookeeper
pub struct Ensemble {
    model: EnsembleModel,
    random: Random,
    now: Instant,
    heap: BinaryHeap<Reverse<Scheduled>>,
    order: u64,
    /// The leader's tree, with all transactions applied.
    tree: Tree,
    log: Vec<(i64, Vec<Step>)>,
    servers: Vec<Server>,
    sessions: BTreeMap<i64, Session>,
    next_session: i64,
    clients: BTreeMap<EnsembleClient, Client>,
    links: BTreeMap<Connection, server::Link>,
    next_connection: Connection,
    /// Whether the servers have a quorum. Without one, nothing is committed and no client is
    /// served.
    has_majority: bool,
    // RENAME reported client_events
    reported: Vec<(EnsembleClient, EnsembleEvent)>,
}

impl std::fmt::Debug for Ensemble {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ensemble")
            .field("zxid", &self.tree.zxid)
            .field("sessions", &self.sessions)
            .finish_non_exhaustive()
    }
}

impl Ensemble {
    /// Creates an ensemble that contains only the root znode.
    #[must_use]
    pub fn new(model: EnsembleModel) -> Self {
        let server = |_| Server::new();
        Self {
            random: Random::new(model.seed),
            now: Instant(0),
            heap: BinaryHeap::new(),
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
            reported: Vec::new(),
            model,
        }
    }

    /// Handles a request from a client's node.
    pub fn request(&mut self, now: Instant, client: EnsembleClient, request: EnsembleRequest) {
        self.advance(now);
        match request {
            EnsembleRequest::Open(number, settings) => self.open(client, number, settings),
            EnsembleRequest::Close(number) => self.close(client, number),
            EnsembleRequest::Do(id, operation) => self.ask(client, id, operation),
        }
    }

    /// Returns the time of the next event.
    #[must_use]
    pub fn next_event(&self) -> Instant {
        if !self.reported.is_empty() {
            return self.now;
        }
        self.heap
            .peek()
            .map_or(Instant::NEVER, |Reverse(next)| next.at)
    }

    /// Runs all events that are due, and returns the resulting client events in order.
    pub fn run(&mut self, now: Instant) -> Vec<(EnsembleClient, EnsembleEvent)> {
        self.advance(now);
        std::mem::take(&mut self.reported)
    }

    fn advance(&mut self, now: Instant) {
        while self.heap.peek().is_some_and(|Reverse(next)| next.at <= now) {
            let Some(Reverse(next)) = self.heap.pop() else {
                break;
            };
            self.now = self.now.max(next.at);
            self.happen(next.happening);
        }
        self.now = self.now.max(now);
    }

    // RENAME happen handle_event
    fn happen(&mut self, happening: Happening) {
        match happening {
            Happening::Arrives(connection, request) => self.arrives(connection, request),
            Happening::AtLeader(connection) => self.at_leader(connection),
            Happening::Applies(server) => self.applies(server),
            Happening::Answers(connection, message) => self.answers(connection, message),
            Happening::Dials(client, connection) => self.dials(client, connection),
            Happening::Notices(client, connection) => self.notices(client, connection),
            Happening::Expires(session) => self.expires(session),
        }
    }

    fn schedule(&mut self, at: Instant, happening: Happening) {
        self.order += 1;
        self.heap.push(Reverse(Scheduled {
            at,
            order: self.order,
            happening,
        }));
    }

    // RENAME after random_time_after
    fn after(&mut self, range: (Duration, Duration)) -> Instant {
        let delay = self.random.between(range.0, range.1);
        self.now + delay
    }

    // RENAME breaks should_break
    fn breaks(&mut self) -> bool {
        let one_in = self.model.breaks_one_in;
        one_in > 0 && self.random.below(one_in) == 0
    }

    /// Removes a client whose process has died without closing its session.
    // RENAME vanish crash_client
    pub fn vanish(&mut self, now: Instant, client: EnsembleClient) {
        self.advance(now);
        if let Some(gone) = self.clients.remove(&client) {
            self.drop_link(gone.connection());
        }
        self.reported.retain(|(of, _)| *of != client);
    }

    /// Partitions a client from the ensemble until `until`.
    // RENAME cut partition
    pub fn cut(&mut self, now: Instant, client: EnsembleClient, until: Instant) {
        self.advance(now);
        self.cut_client(client, until);
    }

    /// Closes a client's connection. The client then reconnects.
    pub fn disconnect(&mut self, now: Instant, client: EnsembleClient) {
        self.advance(now);
        self.lose(client);
    }

    /// Expires a client's session. The client finds out when it reconnects.
    pub fn expire(&mut self, now: Instant, client: EnsembleClient) {
        self.advance(now);
        if let Some(session) = self.clients.get(&client).and_then(Client::session) {
            self.end_session(session);
        }
        self.lose(client);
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
                self.lose(client);
            }
        }
    }

    /// Changes [`SimZookeeperSettings::breaks_one_in`].
    pub fn set_breaks(&mut self, one_in: u64) {
        self.model.breaks_one_in = one_in;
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

    /// Returns the session ID that a client believes it has.
    #[must_use]
    pub fn session_of(&self, client: EnsembleClient) -> Option<i64> {
        self.clients.get(&client).and_then(Client::session)
    }

    /// Commits a write outside of any session, like an operator with a ZooKeeper shell.
    // RENAME write_by_hand write_as_operator
    pub fn write_by_hand(
        &mut self,
        now: Instant,
        writes: &[Write],
    ) -> Result<(), environment::EnsembleError> {
        self.advance(now);
        let zxid = self.tree.zxid + 1;
        let (steps, _) = self.tree.check(zxid, 0, writes)?;
        self.commit(steps);
        Ok(())
    }
}
