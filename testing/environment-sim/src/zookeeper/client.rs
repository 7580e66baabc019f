//! The client side of the model. Like the real driver, it connects to servers, detects timeouts and
//! reports the result of each operation.

use std::collections::VecDeque;
use std::time::Duration;

use environment::{
    Operation, OperationId, SessionNumber, SessionState, ZookeeperClientSettings, ZookeeperError,
    ZookeeperEvent,
};
use types::Instant;

use super::server::{Link, Request};
use super::{ConnectionNumber, ModelEvent, SimZookeeper, ZookeeperClientId};

/// Minimum and maximum delay before a client tries another server.
const RECONNECT_BACKOFF: (Duration, Duration) =
    (Duration::from_millis(1), Duration::from_millis(100));

/// A client's view of its session.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) session_number: SessionNumber,
    settings: ZookeeperClientSettings,
    session: Option<i64>,
    connection: Option<ConnectionNumber>,
    /// Whether the session handshake has completed on this connection.
    is_attached: bool,
    in_flight: VecDeque<OperationId>,
    pub(super) last_heard: Instant,
    /// The highest zxid that the client has seen. It cannot connect to a server that is behind
    /// this.
    zxid: i64,
    /// The client is partitioned from the ensemble until this time.
    partitioned_until: Instant,
    /// The number of the latest connection attempt. The results of earlier attempts are ignored.
    latest_dial: ConnectionNumber,
}

impl Client {
    pub(super) fn connection(&self) -> Option<ConnectionNumber> {
        self.connection
    }

    pub(super) fn session(&self) -> Option<i64> {
        self.session
    }

    pub(super) fn on_attached(&mut self, session: i64) {
        self.session = Some(session);
        self.is_attached = true;
    }

    pub(super) fn on_operation_done(&mut self, operation: OperationId, zxid: i64) {
        self.in_flight.retain(|waiting| *waiting != operation);
        self.zxid = self.zxid.max(zxid);
    }
}

impl SimZookeeper {
    pub(super) fn open_session(
        &mut self,
        id: ZookeeperClientId,
        number: SessionNumber,
        settings: ZookeeperClientSettings,
    ) {
        let partition_end = self
            .clients
            .get(&id)
            .map_or(Instant(0), |client| client.partitioned_until);
        if let Some(former) = self.clients.get(&id).map(|client| client.session_number) {
            self.close_session(id, former);
        }
        let client = Client {
            session_number: number,
            settings,
            session: None,
            connection: None,
            is_attached: false,
            in_flight: VecDeque::new(),
            last_heard: self.now,
            zxid: 0,
            partitioned_until: partition_end,
            latest_dial: 0,
        };
        self.clients.insert(id, client);
        self.dial_after(id, (Duration::ZERO, Duration::from_millis(1)));
    }

    pub(super) fn close_session(&mut self, id: ZookeeperClientId, number: SessionNumber) {
        if self
            .clients
            .get(&id)
            .is_none_or(|client| client.session_number != number)
        {
            return;
        }
        let Some(client) = self.clients.remove(&id) else {
            return;
        };
        for operation in client.in_flight {
            self.client_events.push((
                id,
                ZookeeperEvent::Done(operation, Err(ZookeeperError::Disconnected)),
            ));
        }
        match client.connection {
            Some(connection) if client.is_attached => {
                self.send_to_server(connection, Request::Close)
            }
            other => self.drop_link(other),
        }
    }

    pub(super) fn submit_operation(
        &mut self,
        id: ZookeeperClientId,
        operation: OperationId,
        request: Operation,
    ) {
        let connection = self.clients.get_mut(&id).and_then(|client| {
            let connection = client.connection.filter(|_| client.is_attached)?;
            client.in_flight.push_back(operation);
            Some(connection)
        });
        match connection {
            Some(connection) => {
                self.send_to_server(connection, Request::Execute(operation, request))
            }
            None => {
                let error = match self.clients.contains_key(&id) {
                    true => ZookeeperError::Disconnected,
                    false => ZookeeperError::Expired,
                };
                self.client_events
                    .push((id, ZookeeperEvent::Done(operation, Err(error))));
            }
        }
    }

    fn dial_after(&mut self, id: ZookeeperClientId, range: (Duration, Duration)) {
        let at = self.random_time_after(range);
        self.next_connection += 1;
        let dial = self.next_connection;
        if let Some(client) = self.clients.get_mut(&id) {
            client.latest_dial = dial;
            self.schedule(at, ModelEvent::Dial(id, dial));
        }
    }

    pub(super) fn on_dial(&mut self, id: ZookeeperClientId, connection: ConnectionNumber) {
        let now = self.now;
        let Some(client) = self
            .clients
            .get(&id)
            .filter(|client| client.latest_dial == connection)
        else {
            return;
        };
        let server = usize::try_from(self.random.below(self.servers.len() as u64)).unwrap_or(0);
        let (session_id, requested_timeout) = (client.session, client.settings.session_timeout);
        let is_refused = client.partitioned_until > now
            || !self.has_majority
            || self.servers[server].tree.zxid < client.zxid;
        if is_refused {
            return self.dial_after(id, RECONNECT_BACKOFF);
        }
        self.links.insert(connection, Link::new(id, server));
        if let Some(client) = self.clients.get_mut(&id) {
            client.connection = Some(connection);
            client.is_attached = false;
        }
        self.send_to_server(connection, Request::Attach(session_id, requested_timeout));
    }

    /// Closes a client's connection, notifies the client and schedules a reconnect.
    pub(super) fn disconnect_client(&mut self, id: ZookeeperClientId) {
        let now = self.now;
        let Some(client) = self.clients.get_mut(&id) else {
            return;
        };
        let connection = client.connection.take();
        let was_attached = std::mem::take(&mut client.is_attached);
        if client.partitioned_until <= now {
            // Pings are not simulated. Assume that they succeeded up to now.
            client.last_heard = now;
        }
        let (number, last_heard) = (client.session_number, client.last_heard);
        let waiting = std::mem::take(&mut client.in_flight);
        if was_attached {
            let state = SessionState::Disconnected { last_heard };
            self.client_events
                .push((id, ZookeeperEvent::Session(number, state)));
        }
        for operation in waiting {
            self.client_events.push((
                id,
                ZookeeperEvent::Done(operation, Err(ZookeeperError::Disconnected)),
            ));
        }
        self.drop_link(connection);
        self.dial_after(id, RECONNECT_BACKOFF);
    }

    pub(super) fn lose_connection(&mut self, connection: ConnectionNumber) {
        let Some(link) = self.links.get(&connection) else {
            return;
        };
        let client = link.client;
        if self.clients.get(&client).and_then(Client::connection) == Some(connection) {
            self.disconnect_client(client);
        } else {
            self.drop_link(Some(connection));
        }
    }

    /// Partitions a client. The server loses the connection immediately, and the client notices
    /// after two thirds of its session timeout.
    pub(super) fn partition_client(&mut self, id: ZookeeperClientId, until: Instant) {
        let now = self.now;
        let Some(client) = self.clients.get_mut(&id) else {
            return;
        };
        client.partitioned_until = until;
        client.last_heard = now;
        let session = client
            .session
            .and_then(|session| self.sessions.get(&session));
        let timeout = session.map_or(client.settings.session_timeout, |session| session.timeout);
        if let Some(connection) = client.connection {
            self.drop_link(Some(connection));
            self.schedule(
                now + timeout * 2 / 3,
                ModelEvent::ReadTimeout(id, connection),
            );
        }
    }

    pub(super) fn on_read_timeout(&mut self, id: ZookeeperClientId, connection: ConnectionNumber) {
        if self.clients.get(&id).and_then(Client::connection) == Some(connection) {
            self.disconnect_client(id);
        }
    }
}
