//! One accepted connection, from its first byte to its last.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use codec::Frame;
use codec::framing::{FrameError, FrameReader, FrameWriter};
use environment::{ConnectionId, ConnectionInfo, LoginState, Reply, RequestId};
use types::Instant;

use crate::budget::Overdraft;
use crate::turns::{Turn, Turns};
use crate::{Budget, ForeignProtocol, SMALL_BYTES_MAX};

/// How long a frame that holds much memory may stand still while the budget is used up.
const STALLED_MAX: Duration = Duration::from_secs(30);
/// How long a client may take to log in.
const LOGIN_MAX: Duration = Duration::from_secs(30);

/// What a connection may do.
#[derive(Clone, Debug)]
pub struct Limits {
    /// `socket.request.max.bytes`: largest request, in bytes.
    pub request_bytes_max: usize,
    /// `connections.max.idle.ms`: how long nothing may be sent or received while no reply is owed.
    pub idle_max: Duration,
    /// Requests that are taken in ahead of their replies.
    pub pipelined_requests_max: usize,
    /// Bytes of replies that wait for the client to read them before no more requests are taken.
    pub outgoing_bytes_max: u64,
    /// `sasl.server.max.receive.size`: largest request of a client that has not logged in, in bytes.
    pub login_bytes_max: usize,
    /// `connection.failed.authentication.delay.ms`: how long a client waits to hear that its login failed.
    pub refusal_delay: Duration,
}

impl Default for Limits {
    /// Kafka's defaults where Kafka has the setting.
    fn default() -> Self {
        Self {
            request_bytes_max: 100 << 20,
            idle_max: Duration::from_secs(600),
            pipelined_requests_max: 64,
            outgoing_bytes_max: 1 << 20,
            login_bytes_max: 512 << 10,
            refusal_delay: Duration::from_millis(100),
        }
    }
}

/// Why a connection is closed from this side.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CloseReason {
    /// A length that is not allowed.
    Frame(FrameError),
    /// The client speaks another protocol.
    Foreign(ForeignProtocol),
    /// The node refused to go on.
    Node(String),
    /// A reply is longer than a length can say.
    ReplyTooLong(u64),
    /// Nothing happened for `connections.max.idle.ms`.
    Idle(Duration),
    /// A large request stood still half sent while others wait for its memory.
    Stalled,
    /// A client that has not logged in sent a length that is not allowed.
    FrameBeforeLogin(FrameError),
    /// Nobody logged in.
    NoLogin,
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Frame(error @ FrameError::TooLarge { .. }) => {
                write!(
                    f,
                    "a request was refused: {error}. If the client needs such requests, raise socket.request.max.bytes"
                )
            }
            Self::Frame(error) => write!(f, "the client does not speak Kafka's protocol: {error}"),
            Self::Foreign(protocol) => protocol.fmt(f),
            Self::Node(reason) => f.write_str(reason),
            Self::ReplyTooLong(len) => write!(
                f,
                "the reply of {len} bytes is longer than the protocol allows"
            ),
            Self::Idle(max) => {
                write!(
                    f,
                    "idle for {} ms, the limit of connections.max.idle.ms",
                    max.as_millis()
                )
            }
            Self::Stalled => {
                write!(
                    f,
                    "the client sent only a part of a large request and then nothing for {} s, while other requests waited for its \
                     memory",
                    STALLED_MAX.as_secs()
                )
            }
            Self::FrameBeforeLogin(error) => write!(
                f,
                "a request was refused: {error}. Before the login sasl.server.max.receive.size is the limit"
            ),
            Self::NoLogin => write!(
                f,
                "the client did not log in within {} s",
                LOGIN_MAX.as_secs()
            ),
        }
    }
}

/// A request whose turn to be answered has not come.
#[derive(Debug)]
struct Slot {
    charged: usize,
    turn: Turn,
    /// `None` until it is known.
    reply: Option<Reply>,
}

/// A whole request whose turn to begin has not come.
#[derive(Debug)]
struct Held {
    charged: usize,
    frame: Bytes,
}

/// The state of one accepted connection.
///
/// The driver reads into [`Connection::read_buffer`] and reports it, takes requests until there is none, completes them in any
/// order, and sends what [`Connection::writer`] holds. After each of these, [`Connection::closing`] may have a reason.
#[derive(Debug)]
pub struct Connection {
    info: ConnectionInfo,
    limits: Arc<Limits>,
    budget: Arc<Budget>,
    reader: FrameReader,
    writer: FrameWriter,
    slots: VecDeque<Slot>,
    turns: Turns,
    held: Option<Held>,
    /// Whether the first bytes were looked at, and are not those of another protocol.
    speaks_kafka: bool,
    /// Sequence number of the first slot.
    first_sequence: u64,
    charged_unanswered: usize,
    overdraft: Option<Overdraft>,
    /// The last read was denied for lack of memory, so the client is not the cause of a stall.
    was_denied_memory: bool,
    last_progress: Instant,
    stall_looked_at: Instant,
    /// When the client must have logged in; never once it has.
    login_until: Instant,
    /// The answer to a login that failed, why, and when it leaves.
    refusal: Option<(Frame, String, Instant)>,
    /// For how long nothing more is taken from the client, counted from now on.
    throttle_time: Duration,
    /// Nothing more is taken from the client before this.
    throttled_until: Instant,
    closing: Option<CloseReason>,
}

impl Connection {
    /// A fresh connection.
    #[must_use]
    pub fn new(
        info: ConnectionInfo,
        limits: Arc<Limits>,
        budget: Arc<Budget>,
        now: Instant,
    ) -> Self {
        let mut connection = Self {
            info,
            reader: FrameReader::new(limits.request_bytes_max),
            limits,
            budget,
            writer: FrameWriter::default(),
            slots: VecDeque::new(),
            turns: Turns::default(),
            held: None,
            speaks_kafka: false,
            first_sequence: 0,
            charged_unanswered: 0,
            overdraft: None,
            was_denied_memory: false,
            last_progress: now,
            stall_looked_at: now,
            login_until: Instant::NEVER,
            throttle_time: Duration::ZERO,
            throttled_until: Instant::default(),
            refusal: None,
            closing: None,
        };
        connection.follow_login();
        connection
    }

    /// Its id.
    #[must_use]
    pub fn id(&self) -> ConnectionId {
        self.info.id
    }

    /// What is known of the other end now.
    #[must_use]
    pub fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    /// Who has not logged in may send little, and not for long.
    fn follow_login(&mut self) {
        let is_missing = self.info.login == LoginState::Missing;
        let (bytes, until) = match is_missing {
            true => (self.limits.login_bytes_max, self.last_progress + LOGIN_MAX),
            false => (self.limits.request_bytes_max, Instant::NEVER),
        };
        self.reader.limit(bytes.min(self.limits.request_bytes_max));
        self.login_until = until;
    }

    /// Why it is to be closed: nothing is read, taken or answered any more. What [`Connection::writer`] holds may be sent
    /// if that needs no waiting.
    #[must_use]
    pub fn closing(&self) -> Option<&CloseReason> {
        self.closing.as_ref()
    }

    /// Ends it from this side.
    pub fn close(&mut self, reason: CloseReason) {
        self.closing.get_or_insert(reason);
    }

    /// Returns whether reading is paused until this connection makes progress.
    #[must_use]
    pub fn pauses(&self) -> bool {
        self.held.is_some() || self.is_ahead()
    }

    /// Whether the client is ahead of its replies, so that neither reading nor taking requests goes on.
    fn is_ahead(&self) -> bool {
        self.closing.is_some()
            || self.refusal.is_some()
            || self.is_throttled()
            || self.slots.len() >= self.limits.pipelined_requests_max
            || self.writer.len() > self.limits.outgoing_bytes_max
    }

    /// Whether nothing more is taken from the client because it is above a quota.
    #[must_use]
    pub fn is_throttled(&self) -> bool {
        !self.throttle_time.is_zero() || self.throttled_until > Instant::default()
    }

    /// A throttle time begins when its answer is on its way.
    fn follow_throttle_time(&mut self, now: Instant) {
        let time = std::mem::take(&mut self.throttle_time);
        if !time.is_zero() {
            self.throttled_until = self.throttled_until.max(now + time);
        } else if self.throttled_until <= now {
            self.throttled_until = Instant::default();
        }
    }

    /// Notes that `bytes` were read into [`Connection::read_buffer`].
    pub fn on_read(&mut self, now: Instant, bytes: usize) {
        self.budget.charge(bytes);
        self.last_progress = now;
    }

    /// The next request, when one is there, the client is not too far ahead, and nothing is under way that the request must
    /// see.
    pub fn next_request(&mut self) -> Option<(RequestId, Bytes)> {
        if self.is_ahead() {
            return None;
        }
        let held = self.held.take().or_else(|| self.cut())?;
        let turn = Turn::of(&held.frame);
        if !self.turns.begin(turn) {
            self.held = Some(held);
            return None;
        }
        let Held { charged, frame } = held;
        let sequence = self.first_sequence + self.slots.len() as u64;
        self.slots.push_back(Slot {
            charged,
            turn,
            reply: None,
        });
        Some((
            RequestId {
                connection: self.info.id,
                sequence,
            },
            frame,
        ))
    }

    /// Cuts the next whole request out of what arrived.
    fn cut(&mut self) -> Option<Held> {
        if !self.speaks_kafka {
            let first = *self.reader.read_buffer(Some(1)).get_ref().first_chunk()?;
            if let Some(protocol) = ForeignProtocol::of(first) {
                self.close(CloseReason::Foreign(protocol));
                return None;
            }
            self.speaks_kafka = true;
        }
        let before = self.reader.buffered();
        match self.reader.next_frame() {
            Ok(frame) => {
                let charged = before - self.reader.buffered();
                self.charged_unanswered += charged;
                frame.map(|frame| Held { charged, frame })
            }
            Err(error) => {
                self.close(match self.info.login {
                    LoginState::Missing => CloseReason::FrameBeforeLogin(error),
                    _ => CloseReason::Frame(error),
                });
                None
            }
        }
    }

    /// Takes the reply to a request. It is sent after all earlier ones. [`Reply::Later`] changes
    /// nothing, [`Reply::Parked`] only releases memory, and a second reply to a request is dropped.
    pub fn complete(&mut self, sequence: u64, reply: Reply) {
        let index = sequence.checked_sub(self.first_sequence);
        let Some(index) = index.and_then(|index| usize::try_from(index).ok()) else {
            return;
        };
        if let Reply::Parked { held_bytes } = reply {
            return self.reduce_charge(index, held_bytes);
        }
        let Some(slot) = self.slots.get_mut(index) else {
            return;
        };
        if matches!(reply, Reply::Later) || slot.reply.is_some() {
            return;
        }
        // What follows is asked by whom the answer names, even if it still waits for its turn to leave.
        let (reply, identity) = match reply {
            Reply::Identified(frame, principal, login) => {
                (Reply::Now(frame), Some((principal, login)))
            }
            other => (other, None),
        };
        slot.reply = Some(reply);
        self.turns.end(slot.turn);
        if let Some(identity) = identity {
            (self.info.principal, self.info.login) = identity;
            self.follow_login();
        }
        let is_next_known = |it: &Self| it.slots.front().is_some_and(|slot| slot.reply.is_some());
        while self.closing.is_none() && self.refusal.is_none() && is_next_known(self) {
            self.reduce_charge(0, 0);
            let Some(Slot { reply, .. }) = self.slots.pop_front() else {
                return;
            };
            self.first_sequence += 1;
            match reply {
                Some(Reply::Now(frame)) => self.write(frame),
                Some(Reply::Refused(frame, why)) => {
                    let at = self.last_progress + self.limits.refusal_delay;
                    self.refusal = Some((frame, why, at));
                }
                Some(Reply::Close(reason)) => self.close(CloseReason::Node(reason)),
                Some(Reply::Throttled(frame, time)) => {
                    self.throttle_time = self.throttle_time.max(time);
                    if let Some(frame) = frame {
                        self.write(frame);
                    }
                }
                Some(
                    Reply::Never | Reply::Later | Reply::Parked { .. } | Reply::Identified(..),
                )
                | None => {}
            }
        }
    }

    fn write(&mut self, frame: Frame) {
        if let Err(error) = self.writer.push(frame) {
            self.close(CloseReason::ReplyTooLong(error.len));
        }
    }

    /// What is to be sent.
    #[must_use]
    pub fn writer(&self) -> &FrameWriter {
        &self.writer
    }

    /// Notes that `bytes` of [`Connection::writer`] were sent.
    pub fn on_written(&mut self, now: Instant, bytes: u64) {
        self.writer.advance(bytes);
        self.last_progress = now;
    }

    /// Whether all that arrived was taken in and answered, and the answers were sent.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        self.slots.is_empty() && self.held.is_none() && self.writer.is_empty()
    }

    fn holds_much_unfinished(&self) -> bool {
        self.reader.buffered() > SMALL_BYTES_MAX
    }

    /// When [`Connection::on_deadline`] is to be called next. It moves on with every progress: a driver may look only when
    /// the one that it knows is due.
    #[must_use]
    pub fn deadline(&self) -> Instant {
        let refusal = self.refusal.as_ref().map_or(Instant::NEVER, |it| it.2);
        let idle = self.last_progress + self.limits.idle_max;
        let throttled = match (self.is_throttled(), self.throttle_time.is_zero()) {
            (false, _) => Instant::NEVER,
            (true, true) => self.throttled_until,
            (true, false) => Instant::default(),
        };
        let idle = idle.min(self.login_until).min(refusal).min(throttled);
        if self.holds_much_unfinished() {
            idle.min(self.stall_deadline())
        } else {
            idle
        }
    }

    fn stall_deadline(&self) -> Instant {
        self.last_progress.max(self.stall_looked_at) + STALLED_MAX
    }

    /// Closes the connection when it stood still too long.
    pub fn on_deadline(&mut self, now: Instant) {
        self.follow_throttle_time(now);
        if let Some((frame, why, _)) = self.refusal.take_if(|(.., at)| *at <= now) {
            self.write(frame);
            return self.close(CloseReason::Node(why));
        }
        if self.login_until <= now {
            if self.slots.is_empty() {
                return self.close(CloseReason::NoLogin);
            }
            // This end owes an answer.
            self.login_until = now + LOGIN_MAX;
        }
        if self.holds_much_unfinished() && now >= self.stall_deadline() {
            self.stall_looked_at = now;
            let is_reading = !self.pauses() && !self.was_denied_memory;
            if is_reading && (self.overdraft.is_some() || self.budget.is_used_up()) {
                return self.close(CloseReason::Stalled);
            }
        }
        if now >= self.last_progress + self.limits.idle_max {
            if !self.slots.is_empty() && self.writer.is_empty() {
                // Replies are owed, and not by the client: that is no idleness.
                self.last_progress = now;
            } else {
                self.close(CloseReason::Idle(self.limits.idle_max));
            }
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

    /// Copies `bytes` in, as far as there is space, and says how many: for drivers whose network is memory.
    pub fn feed(&mut self, now: Instant, bytes: &[u8]) -> usize {
        let Some(mut space) = self.read_buffer() else {
            return 0;
        };
        let taken = bytes.len().min(space.remaining_mut());
        space.put_slice(bytes.get(..taken).unwrap_or_default());
        self.on_read(now, taken);
        taken
    }
}

mod memory;

#[cfg(test)]
mod tests;
