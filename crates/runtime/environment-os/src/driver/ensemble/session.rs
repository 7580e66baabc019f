//! The task that runs one ZooKeeper session.
//!
//! It tries the servers in turn until one accepts the session, then pipelines operations over that
//! connection. If the connection is lost, pending operations fail and the task resumes the session
//! on another server, using the session's ID and password. It ends when the session is closed or
//! expires.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use environment::{
    Endpoint, EnsembleError, EnsembleEvent, EnsembleSettings, Event, Operation, OperationId,
    SessionNumber, SessionState,
};
use tokio::sync::mpsc;
use tokio::time::{Instant as TokioInstant, sleep, sleep_until, timeout, timeout_at};
use tokio_rustls::TlsConnector;
use types::Instant;

use super::Wish;
use super::connection::{Connection, NoConnection, invalid};
use super::tls::connector;
use super::wire::{self, Credentials, Received};
use crate::driver::shared::Shared;

/// Delay before the next round of attempts after every server has failed.
// RENAME ROUND_PAUSE RECONNECT_BACKOFF
const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// Minimum time between two warnings that no server is reachable.
// RENAME SAY_EVERY WARNING_INTERVAL
const SAY_EVERY: Duration = Duration::from_secs(10);
/// How long to wait for the server to confirm that the session is closed.
// RENAME CLOSE_PATIENCE CLOSE_TIMEOUT
const CLOSE_PATIENCE: Duration = Duration::from_secs(1);

/// The reason why a connection ended.
// RENAME Over ConnectionEnd
enum Over {
    /// The node closed the session.
    Closed,
    Lost(io::Error),
}

/// An operation that is waiting for its response.
struct SentOperation {
    xid: i32,
    id: OperationId,
    operation: Operation,
}

pub(super) struct Session {
    shared: Arc<Shared>,
    node: usize,
    number: SessionNumber,
    settings: EnsembleSettings,
    // RENAME wished commands
    wished: mpsc::UnboundedReceiver<Wish>,
    credentials: Credentials,
    timeout: Duration,
    zxid: i64,
    next_xid: i32,
    // RENAME waiting in_flight
    waiting: VecDeque<SentOperation>,
    last_heard: Instant,
    /// Selects the server to try, modulo the number of servers.
    // RENAME place server_index
    place: usize,
    /// Number of consecutive rounds in which every server failed.
    failed_rounds: usize,
    /// The deadline for the first connection. Set only for a node's first session.
    // RENAME connect_by connect_deadline
    connect_by: Option<TokioInstant>,
    /// Whether the session has authenticated before. If so, a rejection is retried instead of being
    /// fatal.
    // RENAME was_let_in has_authenticated
    was_let_in: bool,
    tls: Option<TlsConnector>,
}

impl Session {
    pub(super) fn new(
        shared: Arc<Shared>,
        node: usize,
        number: SessionNumber,
        settings: EnsembleSettings,
        // RENAME wished commands
        wished: mpsc::UnboundedReceiver<Wish>,
    ) -> Self {
        // Spread the nodes across the servers.
        // RENAME place server_index
        let place = usize::try_from(shared.now().instant.0 / 1_000).unwrap_or(0);
        let is_first = number == SessionNumber(1);
        Self {
            timeout: settings.session_timeout,
            connect_by: is_first.then(|| TokioInstant::now() + settings.connection_timeout),
            last_heard: shared.now().instant,
            shared,
            node,
            number,
            settings,
            wished,
            credentials: Credentials::default(),
            zxid: 0,
            next_xid: 1,
            waiting: VecDeque::new(),
            place,
            failed_rounds: 0,
            was_let_in: false,
            tls: None,
        }
    }

    // RENAME tell deliver
    fn tell(&self, event: EnsembleEvent) {
        self.shared.on(self.node, Event::Ensemble(event), None);
    }

    fn report_state(&self, state: SessionState) {
        self.tell(EnsembleEvent::Session(self.number, state));
    }

    pub(super) async fn run(mut self) {
        match self.settings.tls.as_ref().map(connector).transpose() {
            Ok(connector) => self.tls = connector,
            Err(why) => {
                self.report_state(SessionState::Failed(why));
                return self.shared.session_ended();
            }
        }
        for server in &self.settings.servers {
            self.shared.connector().dialer.prefetch(&server.host);
        }
        // RENAME said last_warning
        let mut said = None;
        loop {
            match self.connect().await {
                Ok(Some(connection)) => {
                    said = None;
                    match self.converse(connection).await {
                        Over::Closed => break,
                        Over::Lost(error) => self.lost(&error),
                    }
                }
                Ok(None) => {
                    self.report_state(SessionState::Expired);
                    break;
                }
                Err(NoConnection::Refused(why)) if !self.was_let_in => {
                    self.report_state(SessionState::Failed(why));
                    break;
                }
                Err(NoConnection::Refused(why)) => {
                    if self.try_again_later(&why, &mut said).await {
                        break;
                    }
                }
                Err(NoConnection::Lost(error))
                    if self.connect_by.is_some_and(|by| TokioInstant::now() >= by) =>
                {
                    let why = format!(
                        "no server of zookeeper.connect has answered within {} ms: {error}. Check that the ensemble is running and can be \
                         reached from here; a higher zookeeper.connection.timeout.ms makes this node wait longer",
                        self.settings.connection_timeout.as_millis()
                    );
                    self.report_state(SessionState::Failed(why));
                    break;
                }
                Err(NoConnection::Lost(error)) => {
                    if self.try_again_later(&error.to_string(), &mut said).await {
                        break;
                    }
                }
            }
        }
        self.shared.session_ended();
    }

    /// Logs a failed round and backs off. Returns whether the session must be closed.
    // RENAME said last_warning
    async fn try_again_later(&mut self, why: &str, said: &mut Option<TokioInstant>) -> bool {
        let now = TokioInstant::now();
        if said.is_none_or(|said| now > said + SAY_EVERY) {
            *said = Some(now);
            tracing::warn!("no ZooKeeper server of zookeeper.connect can be reached: {why}");
        }
        self.pause().await
    }

    /// Waits between two rounds, failing new operations immediately. Returns whether the session
    /// must be closed.
    // RENAME pause back_off
    async fn pause(&mut self) -> bool {
        let until = sleep(ROUND_PAUSE);
        tokio::pin!(until);
        loop {
            tokio::select! {
                () = &mut until => return false,
                command = self.wished.recv() => match command {
                    Some(Wish::Do(id, _)) => self.tell(EnsembleEvent::Done(id, Err(EnsembleError::Disconnected))),
                    Some(Wish::Close) | None => return true,
                },
            }
        }
    }

    // RENAME lost on_connection_lost
    fn lost(&mut self, error: &io::Error) {
        tracing::info!("the connection to a ZooKeeper server ended: {error}");
        let last_heard = self.last_heard;
        self.report_state(SessionState::Disconnected { last_heard });
        for SentOperation { id, .. } in std::mem::take(&mut self.waiting) {
            self.tell(EnsembleEvent::Done(id, Err(EnsembleError::Disconnected)));
        }
    }

    /// Tries each server once, dividing the session timeout among them. Returns `None` if the
    /// session has expired.
    async fn connect(&mut self) -> Result<Option<Connection>, NoConnection> {
        let servers = self.settings.servers.clone();
        let whole = self.connect_by.map_or(self.timeout, |by| {
            self.timeout
                .min(by.saturating_duration_since(TokioInstant::now()))
        });
        let share = whole / u32::try_from(servers.len()).unwrap_or(u32::MAX).max(1);
        let no_servers = io::Error::other("zookeeper.connect names no server");
        let mut last = NoConnection::Lost(no_servers);
        for _ in 0..servers.len() {
            self.place = self.place.wrapping_add(1);
            let Some(server) = servers.get(self.place % servers.len()) else {
                break;
            };
            last = match self.try_server(server, share.max(ROUND_PAUSE)).await {
                Ok(connected) => return Ok(connected),
                Err(error) => error,
            };
        }
        self.failed_rounds = self.failed_rounds.wrapping_add(1);
        Err(last)
    }

    /// Tries to resume the session on one server within `share`. Returns `None` if the session has expired.
    async fn try_server(
        &mut self,
        server: &Endpoint,
        share: Duration,
    ) -> Result<Option<Connection>, NoConnection> {
        let result = timeout(share, self.shake_hands(server)).await;
        let result = result.unwrap_or_else(|_| {
            let dialer = &self.shared.connector().dialer;
            let cause = dialer.describe_timeout(&server.host, share);
            Err(io::Error::new(io::ErrorKind::TimedOut, cause).into())
        });
        result.map_err(|error| match error {
            NoConnection::Lost(error) => {
                NoConnection::Lost(io::Error::new(error.kind(), format!("{server}: {error}")))
            }
            NoConnection::Refused(why) => NoConnection::Refused(format!("{server}: {why}")),
        })
    }

    async fn open_connection(&self, server: &Endpoint) -> Result<Connection, NoConnection> {
        let dialer = &self.shared.connector().dialer;
        let dialed = dialer.dial(server, self.failed_rounds).await;
        let dialed = dialed.map_err(|error| io::Error::other(error.to_string()))?;
        Connection::open(&server.host, dialed, self.tls.as_ref()).await
    }

    // RENAME shake_hands handshake
    async fn shake_hands(&mut self, server: &Endpoint) -> Result<Option<Connection>, NoConnection> {
        let mut connection = self.open_connection(server).await?;
        let requested = self.settings.session_timeout;
        let response = connection
            .request_session(&self.credentials, requested, self.zxid)
            .await;
        if response.is_err() && self.was_restored(server).await {
            return Ok(None);
        }
        let connected = response?;
        let Some((credentials, timeout_ms)) = connected else {
            return Ok(None);
        };
        self.timeout = Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0));
        self.last_heard = self.shared.now().instant;
        let id = credentials.session;
        self.credentials = credentials;
        if let Some(login) = &self.settings.login {
            connection.log_in(login, &mut self.next_xid).await?;
            self.last_heard = self.shared.now().instant;
        }
        self.was_let_in = true;
        self.failed_rounds = 0;
        self.connect_by = None;
        self.report_state(SessionState::Connected {
            id,
            timeout: self.timeout,
        });
        Ok(Some(connection))
    }

    /// Returns whether the session is overdue and `server` has lost transactions that the session has seen.
    ///
    /// Such a server closes the connection without a response, as does one that has no quorum. Only in the latter case can the
    /// session be resumed later, so a temporary session reads the server's last transaction id to tell the two apart.
    async fn was_restored(&mut self, server: &Endpoint) -> bool {
        if self.zxid == 0 || self.shared.now().instant < self.last_heard + self.timeout {
            return false;
        }
        let seen = self.zxid;
        let Ok(last) = self.read_last_zxid(server).await else {
            return false;
        };
        if last < seen {
            tracing::warn!(
                "ZooKeeper server {server} is at transaction {last:#x}, but this node has seen {seen:#x}: the ensemble was restored \
                 from an older backup or has lost its data. Abandoning the session"
            );
        }
        last < seen
    }

    async fn read_last_zxid(&mut self, server: &Endpoint) -> Result<i64, NoConnection> {
        let mut connection = self.open_connection(server).await?;
        let requested = self.settings.session_timeout;
        connection
            .request_session(&Credentials::default(), requested, 0)
            .await?;
        if let Some(login) = &self.settings.login {
            connection.log_in(login, &mut self.next_xid).await?;
        }
        Ok(connection.close_session().await?)
    }

    /// Runs a connection until it ends. A server that is silent for two thirds of the session
    /// timeout is considered dead.
    // RENAME converse run_connection
    async fn converse(&mut self, mut connection: Connection) -> Over {
        let silence = self.timeout * 2 / 3;
        let mut heard = TokioInstant::now();
        let mut sent = heard;
        loop {
            loop {
                match connection.frame() {
                    Ok(Some(frame)) => {
                        if let Err(error) = self.take_in(frame) {
                            return Over::Lost(error);
                        }
                    }
                    Ok(None) => break,
                    Err(error) => return Over::Lost(error),
                }
            }
            let next_ping = sent + self.timeout / 3;
            tokio::select! {
                biased;
                read = timeout_at(heard + silence, connection.read()) => match read {
                    Ok(Ok(())) => {
                        heard = TokioInstant::now();
                        self.last_heard = self.shared.now().instant;
                    }
                    Ok(Err(error)) => return Over::Lost(error),
                    Err(_) => {
                        let why = format!("no answer within {} ms", silence.as_millis());
                        return Over::Lost(io::Error::new(io::ErrorKind::TimedOut, why));
                    }
                },
                command = self.wished.recv() => {
                    let mut bytes = BytesMut::new();
                    let closes = self.take_wishes(command, &mut bytes);
                    if let Err(error) = connection.send(&bytes).await {
                        return Over::Lost(error);
                    }
                    sent = TokioInstant::now();
                    if closes {
                        let _ = timeout(CLOSE_PATIENCE, connection.close_session()).await;
                        return Over::Closed;
                    }
                }
                () = sleep_until(next_ping) => {
                    if let Err(error) = connection.send(&wire::ping()).await {
                        return Over::Lost(error);
                    }
                    sent = TokioInstant::now();
                }
            }
        }
    }

    /// Encodes all queued operations into `bytes`. Returns whether the session must be closed
    /// afterwards.
    // RENAME take_wishes encode_commands
    fn take_wishes(&mut self, first: Option<Wish>, bytes: &mut BytesMut) -> bool {
        let mut next = first;
        loop {
            match next {
                Some(Wish::Do(id, operation)) => {
                    let xid = self.next_xid;
                    self.next_xid = self.next_xid.checked_add(1).unwrap_or(1);
                    bytes.extend_from_slice(&wire::request(xid, &operation, &self.settings.access));
                    self.waiting.push_back(SentOperation { xid, id, operation });
                }
                Some(Wish::Close) | None => return true,
            }
            next = match self.wished.try_recv() {
                Ok(command) => Some(command),
                Err(mpsc::error::TryRecvError::Empty) => return false,
                Err(mpsc::error::TryRecvError::Disconnected) => None,
            };
        }
    }

    // RENAME take_in handle_frame
    fn take_in(&mut self, frame: Bytes) -> io::Result<()> {
        match wire::receive(frame).map_err(|error| invalid(&error))? {
            Received::Pong | Received::Nothing => {}
            Received::Changed(path, change) => {
                self.tell(EnsembleEvent::Changed(self.number, path, change));
            }
            Received::Reply {
                xid,
                zxid,
                code,
                body,
            } => {
                self.zxid = self.zxid.max(zxid);
                let expected = self.waiting.pop_front();
                let Some(SentOperation { id, operation, .. }) =
                    expected.filter(|sent| sent.xid == xid)
                else {
                    return Err(invalid(&format!(
                        "received an out-of-order response to request {xid}"
                    )));
                };
                let answer =
                    wire::answer(&operation, code, body).map_err(|error| invalid(&error))?;
                self.tell(EnsembleEvent::Done(id, answer));
            }
        }
        Ok(())
    }
}
