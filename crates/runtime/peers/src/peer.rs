//! [`Peer`], the state machine of one connection to another node.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use authentication::SaslClient;
use bytes::buf::Limit;
use bytes::{BufMut, Bytes, BytesMut};
use codec::framing::{FrameReader, FrameWriter};
use codec::{Frame, Piece};
use environment::{
    Call, CallError, CallId, Endpoint, Lane, OutgoingRequest, Response, Role, Versions,
};
use types::{BrokerId, Instant};

use crate::sasl::SaslExchange;
use crate::versions::{SupportedVersions, VersionCache, api_versions_request};

/// How often a driver repeats a connection attempt that gets no response, until
/// [`Limits::dial_timeout`] has passed.
pub const CONNECT_RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Limits for an outgoing connection.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Maximum response size in bytes.
    pub response_bytes_max: usize,
    /// Timeout of a dial. The dial continues even if the calls waiting for it have timed out.
    pub dial_timeout: Duration,
    /// Minimum time between the starts of two dials.
    pub reconnect_backoff: Duration,
    /// Time after which an unused connection is closed.
    pub idle_timeout: Duration,
}

impl Default for Limits {
    /// As in Kafka, an idle connection is closed a minute before the other side would close it.
    fn default() -> Self {
        Self {
            response_bytes_max: i32::MAX as usize,
            dial_timeout: Duration::from_secs(10),
            reconnect_backoff: Duration::from_millis(1),
            idle_timeout: Duration::from_secs(540),
        }
    }
}

/// Identifies a connection. If a peer's address changes, it gets a new connection, and calls to the
/// old address are unaffected.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerKey {
    pub peer: BrokerId,
    pub endpoint: Endpoint,
    pub lane: Lane,
    pub role: Role,
}

impl PeerKey {
    #[must_use]
    pub fn for_call(call: &Call) -> Self {
        Self {
            peer: call.peer,
            endpoint: call.endpoint.clone(),
            lane: call.lane,
            role: call.role,
        }
    }
}

/// The action that a connection needs from its driver.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PeerAction {
    /// Wait for I/O or the deadline.
    Wait,
    /// Open a connection and report the result.
    Dial,
    /// Close the socket or cancel the dial.
    Close,
    /// Re-authenticate, because the SASL session is about to expire.
    Reauthenticate,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Down,
    Dialling {
        until: Instant,
    },
    Up,
    /// The connection has been abandoned, but the driver has not been told to close it yet.
    Broken,
}

#[derive(Debug)]
struct PendingCall {
    id: CallId,
    request: Arc<dyn OutgoingRequest>,
    lane: Lane,
    /// How long the call may go without progress.
    timeout: Duration,
    /// When the call times out if it is still queued.
    deadline: Instant,
}

#[derive(Debug)]
struct InFlightRequest {
    kind: RequestKind,
    version: i16,
    correlation_id: i32,
    deadline: Instant,
}

#[derive(Debug)]
enum RequestKind {
    Call(PendingCall),
    /// The connection's own ApiVersions request.
    ApiVersions,
    /// One of the connection's own SASL requests.
    Sasl,
}

impl RequestKind {
    fn call(&self) -> Option<&PendingCall> {
        match self {
            Self::Call(call) => Some(call),
            Self::ApiVersions | Self::Sasl => None,
        }
    }

    fn into_call(self) -> Option<PendingCall> {
        match self {
            Self::Call(call) => Some(call),
            Self::ApiVersions | Self::Sasl => None,
        }
    }
}

enum VersionChoice {
    Version(i16),
    /// The peer's versions are not known yet.
    Unknown,
    /// The nodes have no version in common.
    Unsupported,
}

/// The state of one outgoing connection.
///
/// The driver submits calls, performs the action that [`Peer::next_action`] returns, reads into
/// [`Peer::read_buffer`], sends the contents of [`Peer::writer`], and drains the outcomes.
#[derive(Debug)]
pub struct Peer {
    limits: Arc<Limits>,
    state: State,
    reader: FrameReader,
    writer: FrameWriter,
    endpoint: Endpoint,
    version_cache: VersionCache,
    /// The peer's API versions, from this connection or an earlier one.
    peer_versions: Option<Arc<SupportedVersions>>,
    /// Whether ApiVersions has been requested on this connection.
    has_requested_versions: bool,
    next_correlation_id: i32,
    /// The SASL exchange in progress. Calls wait until it completes.
    sasl: Option<SaslExchange>,
    /// When re-authentication must start.
    reauthenticate_at: Instant,
    /// The reason for the last authentication failure, until the driver takes it.
    authentication_error: Option<String>,
    /// Calls that are waiting for the connection, for authentication, or for the peer's versions.
    queued: VecDeque<PendingCall>,
    /// Requests that have been passed to the writer, in order.
    in_flight: VecDeque<InFlightRequest>,
    outcomes: VecDeque<(CallId, Result<Response, CallError>)>,
    dial_not_before: Instant,
    last_used: Instant,
    /// Bytes transferred since the timeouts were last restarted.
    transferred_bytes: u64,
}

impl Peer {
    /// Creates a peer that is not connected yet. `version_cache` is shared by all connections of
    /// the process.
    #[must_use]
    pub fn new(
        limits: Arc<Limits>,
        endpoint: Endpoint,
        version_cache: VersionCache,
        now: Instant,
    ) -> Self {
        Self {
            reader: FrameReader::new(limits.response_bytes_max),
            limits,
            state: State::Down,
            writer: FrameWriter::default(),
            endpoint,
            version_cache,
            peer_versions: None,
            has_requested_versions: false,
            next_correlation_id: 0,
            sasl: None,
            reauthenticate_at: Instant::NEVER,
            authentication_error: None,
            queued: VecDeque::new(),
            in_flight: VecDeque::new(),
            outcomes: VecDeque::new(),
            dial_not_before: now,
            last_used: now,
            transferred_bytes: 0,
        }
    }

    /// Queues a call, and sends it if the connection is ready.
    pub fn call(&mut self, now: Instant, call: Call) {
        self.last_used = now;
        self.queued.push_back(PendingCall {
            id: call.id,
            request: call.request,
            lane: call.lane,
            timeout: call.deadline.since(now),
            deadline: call.deadline,
        });
        self.send_queued(now);
    }

    /// Sends queued calls in order, stopping at the first whose version cannot be chosen yet.
    fn send_queued(&mut self, now: Instant) {
        while self.state == State::Up
            && self.sasl.is_none()
            && let Some(call) = self.queued.pop_front()
        {
            match self.choose_version(&call) {
                VersionChoice::Version(version) => self.send(now, call, version),
                VersionChoice::Unknown => return self.queued.push_front(call),
                VersionChoice::Unsupported => {
                    self.complete_call(call.id, Err(CallError::Unsupported))
                }
            }
        }
    }

    /// Chooses the API version for a call. The first negotiated call on each connection triggers an
    /// ApiVersions request, because the peer may have restarted with a different release.
    fn choose_version(&mut self, call: &PendingCall) -> VersionChoice {
        let (api, versions) = (call.request.api_key(), call.request.versions());
        let guaranteed = match versions {
            Versions::Exactly(version) => return VersionChoice::Version(version),
            Versions::Between { guaranteed, .. } => guaranteed,
        };
        if !std::mem::replace(&mut self.has_requested_versions, true) {
            self.request_versions(call.deadline);
        }
        match &self.peer_versions {
            Some(supported) => supported
                .choose_version(api, &versions)
                .map_or(VersionChoice::Unsupported, VersionChoice::Version),
            None => guaranteed.map_or(VersionChoice::Unknown, VersionChoice::Version),
        }
    }

    fn request_versions(&mut self, deadline: Instant) {
        let correlation_id = self.allocate_correlation_id();
        self.send_internal(
            RequestKind::ApiVersions,
            api_versions_request(correlation_id),
            correlation_id,
            deadline,
        );
    }

    /// Sends an ApiVersions or SASL request.
    fn send_internal(
        &mut self,
        kind: RequestKind,
        frame: Option<Frame>,
        correlation_id: i32,
        deadline: Instant,
    ) {
        let is_sent = frame.is_some_and(|frame| self.writer.push(frame).is_ok());
        assert!(is_sent, "a connection's own requests are short");
        self.in_flight.push_back(InFlightRequest {
            kind,
            version: 0,
            correlation_id,
            deadline,
        });
    }

    fn allocate_correlation_id(&mut self) -> i32 {
        self.next_correlation_id = self.next_correlation_id.wrapping_add(1) & i32::MAX;
        self.next_correlation_id
    }

    fn send(&mut self, now: Instant, call: PendingCall, version: i16) {
        let assigned_id = self.allocate_correlation_id();
        let Ok(frame) = call.request.encode(version, assigned_id) else {
            return self.complete_call(call.id, Err(CallError::Unsupported));
        };
        let sent = read_correlation_id(&frame).filter(|_| self.writer.push(frame).is_ok());
        match sent {
            Some(correlation_id) => self.in_flight.push_back(InFlightRequest {
                version,
                correlation_id,
                deadline: now + call.timeout,
                kind: RequestKind::Call(call),
            }),
            None => self.complete_call(call.id, Err(CallError::Disconnected)),
        }
    }

    fn complete_call(&mut self, id: CallId, outcome: Result<Response, CallError>) {
        self.outcomes.push_back((id, outcome));
    }

    /// Handles the ApiVersions response. A request may already be in flight in a cached version
    /// that the peer no longer supports. The peer will close the connection when it receives that
    /// request, so the affected calls are retried on a new connection.
    fn on_versions_response(&mut self, now: Instant, response: Bytes) {
        let supported = self
            .version_cache
            .insert(&self.endpoint, SupportedVersions::read(response));
        let is_unsupported = |sent: &InFlightRequest| {
            let call = sent.kind.call();
            call.is_some_and(|call| !supported.supports(call.request.api_key(), sent.version))
        };
        if self.in_flight.iter().any(is_unsupported) {
            let (unsupported, others) = std::mem::take(&mut self.in_flight)
                .into_iter()
                .partition(is_unsupported);
            self.in_flight = others;
            let unsupported: VecDeque<InFlightRequest> = unsupported;
            let unsupported = unsupported.into_iter().rev();
            for call in unsupported.filter_map(|sent| sent.kind.into_call()) {
                self.queued.push_front(call);
            }
            self.fail_in_flight();
            self.state = State::Broken;
        }
        self.peer_versions = Some(supported);
        self.send_queued(now);
    }

    /// Returns the action that the driver must take now. [`PeerAction::Dial`] and
    /// [`PeerAction::Close`] are returned only once.
    pub fn next_action(&mut self, now: Instant) -> PeerAction {
        match self.state {
            State::Broken => {
                self.state = State::Down;
                PeerAction::Close
            }
            State::Down if !self.queued.is_empty() && now >= self.dial_not_before => {
                self.state = State::Dialling {
                    until: now + self.limits.dial_timeout,
                };
                self.dial_not_before = now + self.limits.reconnect_backoff;
                PeerAction::Dial
            }
            State::Up if now >= self.reauthenticate_at => {
                self.reauthenticate_at = Instant::NEVER;
                PeerAction::Reauthenticate
            }
            State::Down | State::Dialling { .. } | State::Up => PeerAction::Wait,
        }
    }

    /// Handles a successful dial. `login` is required if the peer's listener uses SASL.
    pub fn on_connected(&mut self, now: Instant, login: Option<SaslClient>) {
        self.state = State::Up;
        self.last_used = now;
        self.has_requested_versions = false;
        self.peer_versions = self.version_cache.get(&self.endpoint);
        (self.sasl, self.reauthenticate_at) = (None, Instant::NEVER);
        for call in &mut self.queued {
            call.deadline = now + call.timeout;
        }
        match login {
            Some(sasl_client) => self.authenticate(now, sasl_client),
            None => self.send_queued(now),
        }
    }

    /// Fails the queued calls with `error`, which is [`CallError::Refused`] if nothing is
    /// listening.
    pub fn on_dial_failed(&mut self, error: &CallError) {
        self.state = State::Down;
        for call in std::mem::take(&mut self.queued) {
            self.complete_call(call.id, Err(error.clone()));
        }
    }

    /// Handles a closed connection. Fails the calls in flight and those waiting for the peer's
    /// versions.
    pub fn on_disconnected(&mut self) {
        self.fail_in_flight();
        if self.state == State::Up {
            self.fail_queued();
        }
        self.state = State::Down;
    }

    fn fail_queued(&mut self) {
        for call in std::mem::take(&mut self.queued) {
            self.complete_call(call.id, Err(CallError::Disconnected));
        }
    }

    fn fail_in_flight(&mut self) {
        self.reader = FrameReader::new(self.limits.response_bytes_max);
        self.writer = FrameWriter::default();
        let lost = std::mem::take(&mut self.in_flight);
        for call in lost.into_iter().filter_map(|sent| sent.kind.into_call()) {
            self.complete_call(call.id, Err(CallError::Disconnected));
        }
    }

    pub fn read_buffer(&mut self) -> Limit<&mut BytesMut> {
        self.reader.read_buffer(None)
    }

    /// Records that `bytes` were read into [`Peer::read_buffer`], and handles all complete
    /// responses.
    pub fn on_read(&mut self, now: Instant, bytes: usize) {
        self.last_used = now;
        self.record_transfer(now, bytes as u64);
        loop {
            match self.reader.next_frame() {
                Ok(None) => return,
                Ok(Some(response)) => {
                    let correlation_id = response.first_chunk().map(|id| i32::from_be_bytes(*id));
                    // Responses arrive in request order. After a mismatch, the rest of the stream
                    // cannot be trusted.
                    let is_next =
                        |first: &mut InFlightRequest| Some(first.correlation_id) == correlation_id;
                    let Some(InFlightRequest { kind, version, .. }) =
                        self.in_flight.pop_front_if(is_next)
                    else {
                        break;
                    };
                    match kind {
                        RequestKind::Call(call) => {
                            let frame = response;
                            self.complete_call(call.id, Ok(Response { version, frame }));
                        }
                        RequestKind::ApiVersions => self.on_versions_response(now, response),
                        RequestKind::Sasl => self.on_sasl_response(now, response),
                    }
                    if self.state == State::Broken {
                        return;
                    }
                }
                Err(_) => break,
            }
        }
        self.fail_in_flight();
        self.state = State::Broken;
    }

    /// Removes and returns the next completed call.
    pub fn next_outcome(&mut self) -> Option<(CallId, Result<Response, CallError>)> {
        self.outcomes.pop_front()
    }

    /// Returns the data to send.
    #[must_use]
    pub fn writer(&self) -> &FrameWriter {
        &self.writer
    }

    /// Records that `bytes` of [`Peer::writer`] were sent.
    pub fn on_written(&mut self, now: Instant, bytes: u64) {
        self.last_used = now;
        self.writer.advance(bytes);
        // The socket buffer accepts further requests even if the peer is dead, so writing them must
        // not extend the timeout of an earlier call.
        if self.in_flight.len() == 1 {
            self.record_transfer(now, bytes);
        }
    }

    /// Returns the read buffer capacity to allocate, or `None` if the connection already has a
    /// buffer.
    #[must_use]
    pub fn buffer_bytes_wanted(&self) -> Option<usize> {
        (!self.reader.holds_buffer()).then(|| self.reader.preferred_buffer_bytes())
    }

    /// Gives up the read buffer if it is empty, so that other connections can use it.
    pub fn take_buffer(&mut self) -> Option<BytesMut> {
        self.reader.take_buffer()
    }

    pub fn give_buffer(&mut self, buffer: BytesMut) {
        self.reader.give_buffer(buffer);
    }

    /// Receives a copy of `bytes`. Used by drivers with an in-memory network.
    pub fn feed(&mut self, now: Instant, mut bytes: &[u8]) {
        while self.state == State::Up && !bytes.is_empty() {
            let mut space = self.read_buffer();
            let (chunk, rest) = bytes.split_at(bytes.len().min(space.remaining_mut()));
            space.put_slice(chunk);
            bytes = rest;
            self.on_read(now, chunk.len());
        }
    }
}

/// Returns the correlation ID from bytes 4 to 8 of a request, which may span pieces.
fn read_correlation_id(frame: &Frame) -> Option<i32> {
    let mut head = [0_u8; 8];
    let mut filled = 0;
    for piece in &frame.pieces {
        let Piece::Bytes(bytes) = piece else {
            return None;
        };
        for (slot, byte) in head.iter_mut().skip(filled).zip(bytes) {
            *slot = *byte;
            filled += 1;
        }
    }
    let [.., a, b, c, d] = head;
    (filled == 8).then(|| i32::from_be_bytes([a, b, c, d]))
}

mod authenticate;
mod timeouts;

#[cfg(test)]
mod tests;
