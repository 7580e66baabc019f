//! One connection to another node.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use authentication::Attempt;
use bytes::buf::Limit;
use bytes::{BufMut, Bytes, BytesMut};
use codec::framing::{FrameReader, FrameWriter};
use codec::{Frame, Piece};
use environment::{Call, CallError, CallId, Endpoint, Lane, Question, Response, Role, Versions};
use types::{BrokerId, Instant};

use crate::login::Login;
use crate::versions::{KnownVersions, Offered, question};

/// How often a driver repeats a connection attempt that gets no response, until [`Limits::dial_max`] has passed.
pub const CONNECT_RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// What a connection to another node may do.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Largest response, in bytes.
    pub response_bytes_max: usize,
    /// How long a dial may take. It continues after the calls that wait for it have timed out.
    pub dial_max: Duration,
    /// From one dial to the next, at least.
    pub redial_after: Duration,
    /// How long it is kept without a call.
    pub idle_max: Duration,
}

impl Default for Limits {
    /// Kafka closes its outgoing connections a minute before the other side would.
    fn default() -> Self {
        Self {
            response_bytes_max: i32::MAX as usize,
            dial_max: Duration::from_secs(10),
            redial_after: Duration::from_millis(1),
            idle_max: Duration::from_secs(540),
        }
    }
}

/// Names one connection. A peer that moved is another one: calls to its old address end as they end there.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerKey {
    /// Whom it is meant to reach.
    pub peer: BrokerId,
    /// Where.
    pub endpoint: Endpoint,
    /// Keeps long polls apart from short requests.
    pub lane: Lane,
    /// As what it is asked.
    pub role: Role,
}

impl PeerKey {
    /// The connection that a call takes.
    #[must_use]
    pub fn of(call: &Call) -> Self {
        Self {
            peer: call.peer,
            endpoint: call.endpoint.clone(),
            lane: call.lane,
            role: call.role,
        }
    }
}

/// What the driver has to do for a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Want {
    /// Nothing but what the socket brings and the deadline.
    Wait,
    /// Dial, and say how it went.
    Dial,
    /// Close the socket, or stop dialling.
    Hang,
    /// Begin a login, because the last one is about to expire.
    LogIn,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Down,
    Dialling {
        until: Instant,
    },
    Up,
    /// Was given up; the driver has not heard of it yet.
    Broken,
}

#[derive(Debug)]
struct Waiting {
    id: CallId,
    question: Arc<dyn Question>,
    lane: Lane,
    /// How long the call may go without progress.
    timeout: Duration,
    /// When the call times out if it is still queued.
    deadline: Instant,
}

#[derive(Debug)]
struct InFlight {
    asked: Asked,
    version: i16,
    correlation_id: i32,
    deadline: Instant,
}

/// What a request is for.
#[derive(Debug)]
enum Asked {
    Call(Waiting),
    /// The versions of the other node.
    Versions,
    /// The login of this node.
    Login,
}

impl Asked {
    fn call(&self) -> Option<&Waiting> {
        match self {
            Self::Call(call) => Some(call),
            Self::Versions | Self::Login => None,
        }
    }

    fn into_call(self) -> Option<Waiting> {
        match self {
            Self::Call(call) => Some(call),
            Self::Versions | Self::Login => None,
        }
    }
}

/// In which version a call is sent now.
enum Choice {
    In(i16),
    /// The other node has not said yet what it has.
    Later,
    /// The nodes have no version in common.
    Never,
}

/// The state of one outgoing connection.
///
/// The driver hands in calls, does what [`Peer::want`] says, reads into [`Peer::read_buffer`], sends what [`Peer::writer`] holds,
/// and takes outcomes until there is none.
#[derive(Debug)]
pub struct Peer {
    limits: Arc<Limits>,
    state: State,
    reader: FrameReader,
    writer: FrameWriter,
    endpoint: Endpoint,
    known: KnownVersions,
    /// What the other node has: as it says on this connection, or as it said on an earlier one.
    offered: Option<Arc<Offered>>,
    /// Whether it was asked on this connection.
    asked: bool,
    next_correlation_id: i32,
    /// The login that is under way: calls wait for it.
    login: Option<Login>,
    /// When the next login has to begin.
    login_again_at: Instant,
    /// Why the last login failed, until somebody asks.
    refused: Option<String>,
    /// Calls that wait for the connection, for its login, or for the versions of the other node.
    queued: VecDeque<Waiting>,
    /// Requests that were written (or queued to be), in order.
    in_flight: VecDeque<InFlight>,
    outcomes: VecDeque<(CallId, Result<Response, CallError>)>,
    dial_not_before: Instant,
    last_used: Instant,
    /// Bytes transferred since the last progress.
    transferred: u64,
}

impl Peer {
    /// A connection that is not made yet. `known` is shared by all connections of the process.
    #[must_use]
    pub fn new(
        limits: Arc<Limits>,
        endpoint: Endpoint,
        known: KnownVersions,
        now: Instant,
    ) -> Self {
        Self {
            reader: FrameReader::new(limits.response_bytes_max),
            limits,
            state: State::Down,
            writer: FrameWriter::default(),
            endpoint,
            known,
            offered: None,
            asked: false,
            next_correlation_id: 0,
            login: None,
            login_again_at: Instant::NEVER,
            refused: None,
            queued: VecDeque::new(),
            in_flight: VecDeque::new(),
            outcomes: VecDeque::new(),
            dial_not_before: now,
            last_used: now,
            transferred: 0,
        }
    }

    /// Takes a call.
    pub fn call(&mut self, now: Instant, call: Call) {
        self.last_used = now;
        self.queued.push_back(Waiting {
            id: call.id,
            question: call.question,
            lane: call.lane,
            timeout: call.deadline.since(now),
            deadline: call.deadline,
        });
        self.send_queued(now);
    }

    /// Sends the calls that wait, in their order, up to the first whose version is not known yet.
    fn send_queued(&mut self, now: Instant) {
        while self.state == State::Up
            && self.login.is_none()
            && let Some(call) = self.queued.pop_front()
        {
            match self.choose(&call) {
                Choice::In(version) => self.send(now, call, version),
                Choice::Later => return self.queued.push_front(call),
                Choice::Never => self.end(call.id, Err(CallError::Unsupported)),
            }
        }
    }

    /// Chooses the version of a call. The first call that depends on it has the other node asked for its versions: a node that was
    /// restarted may be of another release.
    fn choose(&mut self, call: &Waiting) -> Choice {
        let (api, versions) = (call.question.api(), call.question.versions());
        let guaranteed = match versions {
            Versions::Exactly(version) => return Choice::In(version),
            Versions::Between { guaranteed, .. } => guaranteed,
        };
        if !std::mem::replace(&mut self.asked, true) {
            self.ask_versions(call.deadline);
        }
        match &self.offered {
            Some(offered) => offered
                .choose(api, &versions)
                .map_or(Choice::Never, Choice::In),
            None => guaranteed.map_or(Choice::Later, Choice::In),
        }
    }

    fn ask_versions(&mut self, deadline: Instant) {
        let correlation_id = self.correlation_id();
        self.ask(
            Asked::Versions,
            question(correlation_id),
            correlation_id,
            deadline,
        );
    }

    /// Sends a request of the connection's own.
    fn ask(&mut self, asked: Asked, frame: Option<Frame>, correlation_id: i32, deadline: Instant) {
        let is_sent = frame.is_some_and(|frame| self.writer.push(frame).is_ok());
        assert!(is_sent, "a connection's own requests are short");
        self.in_flight.push_back(InFlight {
            asked,
            version: 0,
            correlation_id,
            deadline,
        });
    }

    fn correlation_id(&mut self) -> i32 {
        self.next_correlation_id = self.next_correlation_id.wrapping_add(1) & i32::MAX;
        self.next_correlation_id
    }

    fn send(&mut self, now: Instant, call: Waiting, version: i16) {
        let own = self.correlation_id();
        let Ok(frame) = call.question.encode(version, own) else {
            return self.end(call.id, Err(CallError::Unsupported));
        };
        let sent = correlation_id(&frame).filter(|_| self.writer.push(frame).is_ok());
        match sent {
            Some(correlation_id) => self.in_flight.push_back(InFlight {
                version,
                correlation_id,
                deadline: now + call.timeout,
                asked: Asked::Call(call),
            }),
            None => self.end(call.id, Err(CallError::Disconnected)),
        }
    }

    fn end(&mut self, id: CallId, outcome: Result<Response, CallError>) {
        self.outcomes.push_back((id, outcome));
    }

    /// The other node has said which versions it has. What it cannot read was sent in a version that an earlier release of it
    /// had: it closes the connection there, so those calls are sent again on the next one.
    fn take_versions(&mut self, now: Instant, answer: Bytes) {
        let offered = self.known.remember(&self.endpoint, Offered::read(answer));
        let is_refused = |sent: &InFlight| {
            let call = sent.asked.call();
            call.is_some_and(|call| !offered.has(call.question.api(), sent.version))
        };
        if self.in_flight.iter().any(is_refused) {
            let (refused, others) = std::mem::take(&mut self.in_flight)
                .into_iter()
                .partition(is_refused);
            self.in_flight = others;
            let refused: VecDeque<InFlight> = refused;
            let refused = refused.into_iter().rev();
            for call in refused.filter_map(|sent| sent.asked.into_call()) {
                self.queued.push_front(call);
            }
            self.fail();
            self.state = State::Broken;
        }
        self.offered = Some(offered);
        self.send_queued(now);
    }

    /// What the driver has to do now. [`Want::Dial`] and [`Want::Hang`] are said once.
    pub fn want(&mut self, now: Instant) -> Want {
        match self.state {
            State::Broken => {
                self.state = State::Down;
                Want::Hang
            }
            State::Down if !self.queued.is_empty() && now >= self.dial_not_before => {
                self.state = State::Dialling {
                    until: now + self.limits.dial_max,
                };
                self.dial_not_before = now + self.limits.redial_after;
                Want::Dial
            }
            State::Up if now >= self.login_again_at => {
                self.login_again_at = Instant::NEVER;
                Want::LogIn
            }
            State::Down | State::Dialling { .. } | State::Up => Want::Wait,
        }
    }

    /// The dial succeeded. `login` is for a listener that has SASL.
    pub fn on_connected(&mut self, now: Instant, login: Option<Attempt>) {
        self.state = State::Up;
        self.last_used = now;
        self.asked = false;
        self.offered = self.known.of(&self.endpoint);
        (self.login, self.login_again_at) = (None, Instant::NEVER);
        for call in &mut self.queued {
            call.deadline = now + call.timeout;
        }
        match login {
            Some(attempt) => self.log_in(now, attempt),
            None => self.send_queued(now),
        }
    }

    /// The dial failed: with [`CallError::Refused`] when nobody listens there.
    pub fn on_dial_failed(&mut self, error: &CallError) {
        self.state = State::Down;
        for call in std::mem::take(&mut self.queued) {
            self.end(call.id, Err(error.clone()));
        }
    }

    /// The connection ended, also for the calls that waited for the versions of the other node.
    pub fn on_disconnected(&mut self) {
        self.fail();
        if self.state == State::Up {
            self.fail_queued();
        }
        self.state = State::Down;
    }

    fn fail_queued(&mut self) {
        for call in std::mem::take(&mut self.queued) {
            self.end(call.id, Err(CallError::Disconnected));
        }
    }

    fn fail(&mut self) {
        self.reader = FrameReader::new(self.limits.response_bytes_max);
        self.writer = FrameWriter::default();
        let lost = std::mem::take(&mut self.in_flight);
        for call in lost.into_iter().filter_map(|sent| sent.asked.into_call()) {
            self.end(call.id, Err(CallError::Disconnected));
        }
    }

    /// Where to read into.
    pub fn read_buffer(&mut self) -> Limit<&mut BytesMut> {
        self.reader.read_buffer(None)
    }

    /// Notes that `bytes` were read into [`Peer::read_buffer`], and takes the responses in them.
    pub fn on_read(&mut self, now: Instant, bytes: usize) {
        self.last_used = now;
        self.record_transfer(now, bytes as u64);
        loop {
            match self.reader.next_frame() {
                Ok(None) => return,
                Ok(Some(response)) => {
                    let correlation_id = response.first_chunk().map(|id| i32::from_be_bytes(*id));
                    // A server answers in order: any other response is out of step, and so is all that follows.
                    let is_next =
                        |first: &mut InFlight| Some(first.correlation_id) == correlation_id;
                    let Some(InFlight { asked, version, .. }) =
                        self.in_flight.pop_front_if(is_next)
                    else {
                        break;
                    };
                    match asked {
                        Asked::Call(call) => {
                            let frame = response;
                            self.end(call.id, Ok(Response { version, frame }));
                        }
                        Asked::Versions => self.take_versions(now, response),
                        Asked::Login => self.take_login(now, response),
                    }
                    if self.state == State::Broken {
                        return;
                    }
                }
                Err(_) => break,
            }
        }
        self.fail();
        self.state = State::Broken;
    }

    /// The next outcome of a call.
    pub fn next_outcome(&mut self) -> Option<(CallId, Result<Response, CallError>)> {
        self.outcomes.pop_front()
    }

    /// What is to be sent.
    #[must_use]
    pub fn writer(&self) -> &FrameWriter {
        &self.writer
    }

    /// Notes that `bytes` of [`Peer::writer`] were sent.
    pub fn on_written(&mut self, now: Instant, bytes: u64) {
        self.last_used = now;
        self.writer.advance(bytes);
        // The socket buffer accepts further requests even if the peer is dead, so they must not extend an earlier call.
        if self.in_flight.len() == 1 {
            self.record_transfer(now, bytes);
        }
    }

    /// The capacity that a reading buffer should have; `None` when one is held.
    #[must_use]
    pub fn buffer_bytes_wanted(&self) -> Option<usize> {
        (!self.reader.holds_buffer()).then(|| self.reader.buffer_bytes_wanted())
    }

    /// Hands out the reading buffer of a connection that waits with nothing in it.
    pub fn take_buffer(&mut self) -> Option<BytesMut> {
        self.reader.take_buffer()
    }

    /// Lends a reading buffer.
    pub fn give_buffer(&mut self, buffer: BytesMut) {
        self.reader.give_buffer(buffer);
    }

    /// Copies `bytes` in: for drivers whose network is memory.
    pub fn feed(&mut self, now: Instant, mut bytes: &[u8]) {
        while self.state == State::Up && !bytes.is_empty() {
            let mut space = self.read_buffer();
            let (some, rest) = bytes.split_at(bytes.len().min(space.remaining_mut()));
            space.put_slice(some);
            bytes = rest;
            self.on_read(now, some.len());
        }
    }
}

/// Bytes 4 to 8 of a request, which may lie in several pieces.
fn correlation_id(frame: &Frame) -> Option<i32> {
    let mut head = [0_u8; 8];
    let mut filled = 0;
    for piece in &frame.pieces {
        let Piece::Bytes(bytes) = piece else {
            return None;
        };
        for (place, byte) in head.iter_mut().skip(filled).zip(bytes) {
            *place = *byte;
            filled += 1;
        }
    }
    let [.., a, b, c, d] = head;
    (filled == 8).then(|| i32::from_be_bytes([a, b, c, d]))
}

mod logging_in;
mod timeouts;

#[cfg(test)]
mod tests;
