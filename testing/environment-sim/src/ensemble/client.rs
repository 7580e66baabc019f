//! The client side of the model. Like the real driver, it connects to servers, detects timeouts and
//! reports the result of each operation.

use std::collections::VecDeque;
use std::time::Duration;

use environment::{
    EnsembleError, EnsembleEvent, EnsembleSettings, Operation, OperationId, SessionNumber,
    SessionState,
};
use types::Instant;

use super::server::{Link, Request};
use super::{Connection, Ensemble, EnsembleClient, Happening};

/// Minimum and maximum delay before a client tries another server.
// RENAME DIAL_AGAIN RECONNECT_BACKOFF
const DIAL_AGAIN: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(100));

/// A client's view of its session.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) number: SessionNumber,
    settings: EnsembleSettings,
    session: Option<i64>,
    connection: Option<Connection>,
    /// Whether the session handshake has completed on this connection.
    is_attached: bool,
    // RENAME waiting in_flight
    waiting: VecDeque<OperationId>,
    pub(super) last_heard: Instant,
    /// The highest zxid that the client has seen. It cannot connect to a server that is behind
    /// this.
    zxid: i64,
    /// The client is partitioned from the ensemble until this time.
    // RENAME cut_until partitioned_until
    cut_until: Instant,
    /// The latest dial. Earlier ones are ignored.
    dial: Connection,
}

impl Client {
    pub(super) fn connection(&self) -> Option<Connection> {
        self.connection
    }

    pub(super) fn session(&self) -> Option<i64> {
        self.session
    }

    // RENAME attached on_attached
    pub(super) fn attached(&mut self, session: i64) {
        self.session = Some(session);
        self.is_attached = true;
    }

    // RENAME done on_operation_done
    pub(super) fn done(&mut self, operation: OperationId, zxid: i64) {
        self.waiting.retain(|waiting| *waiting != operation);
        self.zxid = self.zxid.max(zxid);
    }
}

impl Ensemble {
    pub(super) fn open(
        &mut self,
        id: EnsembleClient,
        number: SessionNumber,
        settings: EnsembleSettings,
    ) {
        let cut_until = self
            .clients
            .get(&id)
            .map_or(Instant(0), |client| client.cut_until);
        if let Some(former) = self.clients.get(&id).map(|client| client.number) {
            self.close(id, former);
        }
        let client = Client {
            number,
            settings,
            session: None,
            connection: None,
            is_attached: false,
            waiting: VecDeque::new(),
            last_heard: self.now,
            zxid: 0,
            cut_until,
            dial: 0,
        };
        self.clients.insert(id, client);
        self.dial_after(id, (Duration::ZERO, Duration::from_millis(1)));
    }

    pub(super) fn close(&mut self, id: EnsembleClient, number: SessionNumber) {
        if self
            .clients
            .get(&id)
            .is_none_or(|client| client.number != number)
        {
            return;
        }
        let Some(client) = self.clients.remove(&id) else {
            return;
        };
        for operation in client.waiting {
            self.reported.push((
                id,
                EnsembleEvent::Done(operation, Err(EnsembleError::Disconnected)),
            ));
        }
        match client.connection {
            Some(connection) if client.is_attached => self.send_in(connection, Request::Close),
            other => self.drop_link(other),
        }
    }

    // RENAME ask submit
    // RENAME what request
    pub(super) fn ask(&mut self, id: EnsembleClient, operation: OperationId, what: Operation) {
        let connection = self.clients.get_mut(&id).and_then(|client| {
            let connection = client.connection.filter(|_| client.is_attached)?;
            client.waiting.push_back(operation);
            Some(connection)
        });
        match connection {
            Some(connection) => self.send_in(connection, Request::Do(operation, what)),
            None => {
                let error = match self.clients.contains_key(&id) {
                    true => EnsembleError::Disconnected,
                    false => EnsembleError::Expired,
                };
                self.reported
                    .push((id, EnsembleEvent::Done(operation, Err(error))));
            }
        }
    }

    fn dial_after(&mut self, id: EnsembleClient, range: (Duration, Duration)) {
        let at = self.after(range);
        self.next_connection += 1;
        let dial = self.next_connection;
        if let Some(client) = self.clients.get_mut(&id) {
            client.dial = dial;
            self.schedule(at, Happening::Dials(id, dial));
        }
    }

    // RENAME dials on_dial
    pub(super) fn dials(&mut self, id: EnsembleClient, connection: Connection) {
        let now = self.now;
        let Some(client) = self
            .clients
            .get(&id)
            .filter(|client| client.dial == connection)
        else {
            return;
        };
        let server = usize::try_from(self.random.below(self.servers.len() as u64)).unwrap_or(0);
        let (known, wished) = (client.session, client.settings.session_timeout);
        let is_refused = client.cut_until > now
            || !self.has_majority
            || self.servers[server].tree.zxid < client.zxid;
        if is_refused {
            return self.dial_after(id, DIAL_AGAIN);
        }
        self.links.insert(connection, Link::new(id, server));
        if let Some(client) = self.clients.get_mut(&id) {
            client.connection = Some(connection);
            client.is_attached = false;
        }
        self.send_in(connection, Request::Attach(known, wished));
    }

    /// Closes a client's connection, notifies the client and schedules a reconnect.
    // RENAME lose disconnect_client
    pub(super) fn lose(&mut self, id: EnsembleClient) {
        let now = self.now;
        let Some(client) = self.clients.get_mut(&id) else {
            return;
        };
        let connection = client.connection.take();
        let was_attached = std::mem::take(&mut client.is_attached);
        if client.cut_until <= now {
            // Pings are not modelled, but would have been exchanged until now.
            client.last_heard = now;
        }
        let (number, last_heard) = (client.number, client.last_heard);
        let waiting = std::mem::take(&mut client.waiting);
        if was_attached {
            let state = SessionState::Disconnected { last_heard };
            self.reported
                .push((id, EnsembleEvent::Session(number, state)));
        }
        for operation in waiting {
            self.reported.push((
                id,
                EnsembleEvent::Done(operation, Err(EnsembleError::Disconnected)),
            ));
        }
        self.drop_link(connection);
        self.dial_after(id, DIAL_AGAIN);
    }

    pub(super) fn lose_connection(&mut self, connection: Connection) {
        let Some(link) = self.links.get(&connection) else {
            return;
        };
        let client = link.client;
        if self.clients.get(&client).and_then(Client::connection) == Some(connection) {
            self.lose(client);
        } else {
            self.drop_link(Some(connection));
        }
    }

    /// Partitions a client. The server loses the connection immediately, and the client notices
    /// after two thirds of its session timeout.
    // RENAME cut_client partition_client
    pub(super) fn cut_client(&mut self, id: EnsembleClient, until: Instant) {
        let now = self.now;
        let Some(client) = self.clients.get_mut(&id) else {
            return;
        };
        client.cut_until = until;
        client.last_heard = now;
        let session = client
            .session
            .and_then(|session| self.sessions.get(&session));
        let timeout = session.map_or(client.settings.session_timeout, |session| session.timeout);
        if let Some(connection) = client.connection {
            self.drop_link(Some(connection));
            self.schedule(now + timeout * 2 / 3, Happening::Notices(id, connection));
        }
    }

    // RENAME notices on_read_timeout
    pub(super) fn notices(&mut self, id: EnsembleClient, connection: Connection) {
        if self.clients.get(&id).and_then(Client::connection) == Some(connection) {
            self.lose(id);
        }
    }
}
