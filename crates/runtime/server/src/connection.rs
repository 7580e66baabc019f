//! [`Connection`], the state machine of one accepted connection.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use codec::Frame;
use codec::framing::{FrameError, FrameReader, FrameWriter};
use environment::{AuthenticationState, ConnectionId, ConnectionInfo, Reply, RequestId};
use types::Instant;

use crate::budget::Overdraft;
use crate::pipelining::{Concurrency, Pipeline};
use crate::{Budget, ForeignProtocol, SMALL_REQUEST_BYTES_MAX};

/// How long a large, partly received request may stall while the budget is exhausted.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a client may take to authenticate.
const AUTHENTICATION_TIMEOUT: Duration = Duration::from_secs(30);

/// Limits for an accepted connection.
#[derive(Clone, Debug)]
pub struct Limits {
    /// `socket.request.max.bytes`: the maximum request size in bytes.
    pub request_bytes_max: usize,
    /// `connections.max.idle.ms`: how long a connection without pending requests may be idle.
    pub idle_timeout: Duration,
    /// Maximum number of requests awaiting a response.
    pub pipelined_requests_max: usize,
    /// Number of unsent response bytes above which no more requests are read.
    pub outgoing_bytes_max: u64,
    /// `sasl.server.max.receive.size`: the maximum request size before authentication, in bytes.
    pub unauthenticated_bytes_max: usize,
    /// `connection.failed.authentication.delay.ms`: the delay of the response to a failed
    /// authentication.
    pub failed_authentication_delay: Duration,
}

impl Default for Limits {
    /// Uses Kafka's defaults for the settings that Kafka has.
    fn default() -> Self {
        Self {
            request_bytes_max: 100 << 20,
            idle_timeout: Duration::from_secs(600),
            pipelined_requests_max: 64,
            outgoing_bytes_max: 1 << 20,
            unauthenticated_bytes_max: 512 << 10,
            failed_authentication_delay: Duration::from_millis(100),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CloseReason {
    /// A request has an invalid length.
    Frame(FrameError),
    /// The client uses another protocol.
    Foreign(ForeignProtocol),
    /// The node requested the close.
    Node(String),
    /// A response is too large for its length prefix.
    ReplyTooLong(u64),
    /// The connection was idle for `connections.max.idle.ms`.
    Idle(Duration),
    /// The client stopped sending in the middle of a large request while other requests were
    /// waiting for memory.
    Stalled,
    /// An unauthenticated client sent a request with an invalid length.
    FrameBeforeAuthentication(FrameError),
    AuthenticationTimeout,
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Frame(error @ FrameError::TooLarge { .. }) => {
                write!(
                    f,
                    "a request was refused: {error}. If the client needs such requests, raise \
                     socket.request.max.bytes"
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
                    "the client sent only a part of a large request and then nothing for {} s, \
                     while other requests waited for its memory",
                    STALL_TIMEOUT.as_secs()
                )
            }
            Self::FrameBeforeAuthentication(error) => write!(
                f,
                "a request was refused: {error}. Before the login sasl.server.max.receive.size is \
                 the limit"
            ),
            Self::AuthenticationTimeout => write!(
                f,
                "the client did not log in within {} s",
                AUTHENTICATION_TIMEOUT.as_secs()
            ),
        }
    }
}

/// A request that has started but whose response has not been written yet.
#[derive(Debug)]
struct RequestSlot {
    charged_bytes: usize,
    concurrency: Concurrency,
    /// `None` until the request completes.
    reply: Option<Reply>,
}

/// A received request that must wait for earlier ones to complete.
#[derive(Debug)]
struct BlockedRequest {
    charged_bytes: usize,
    frame: Bytes,
}

#[derive(Debug)]
struct FailedAuthentication {
    response: Frame,
    reason: String,
    send_at: Instant,
}

/// The state of one accepted connection.
///
/// The driver reads into [`Connection::read_buffer`] and calls [`Connection::on_read`], drains the
/// requests, completes them in any order, and sends the contents of [`Connection::writer`]. After
/// each step it checks [`Connection::closing`].
#[derive(Debug)]
pub struct Connection {
    info: ConnectionInfo,
    limits: Arc<Limits>,
    budget: Arc<Budget>,
    reader: FrameReader,
    writer: FrameWriter,
    slots: VecDeque<RequestSlot>,
    pipeline: Pipeline,
    blocked_request: Option<BlockedRequest>,
    /// Whether the first bytes have been checked and do not belong to another protocol.
    speaks_kafka: bool,
    /// Sequence number of the first slot.
    first_sequence: u64,
    pending_request_bytes: usize,
    overdraft: Option<Overdraft>,
    /// Whether the last read was denied for lack of memory. If so, a lack of progress is not the
    /// client's fault.
    was_denied_memory: bool,
    last_progress: Instant,
    last_stall_check: Instant,
    /// The deadline for authentication; `NEVER` once the client has authenticated.
    authentication_deadline: Instant,
    /// The delayed response to a failed authentication.
    failed_authentication: Option<FailedAuthentication>,
    /// A pending throttle duration, which takes effect at the next call to `on_deadline`.
    throttle_time: Duration,
    /// The connection is muted until this time.
    throttled_until: Instant,
    close_reason: Option<CloseReason>,
}

impl Connection {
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
            pipeline: Pipeline::default(),
            blocked_request: None,
            speaks_kafka: false,
            first_sequence: 0,
            pending_request_bytes: 0,
            overdraft: None,
            was_denied_memory: false,
            last_progress: now,
            last_stall_check: now,
            authentication_deadline: Instant::NEVER,
            throttle_time: Duration::ZERO,
            throttled_until: Instant::default(),
            failed_authentication: None,
            close_reason: None,
        };
        connection.apply_authentication_limits();
        connection
    }

    #[must_use]
    pub fn id(&self) -> ConnectionId {
        self.info.id
    }

    /// Returns the client's current identity.
    #[must_use]
    pub fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    /// Applies the size limit and deadline for the current authentication state.
    fn apply_authentication_limits(&mut self) {
        let is_unauthenticated = self.info.authentication == AuthenticationState::Pending;
        let (bytes, until) = match is_unauthenticated {
            true => (
                self.limits.unauthenticated_bytes_max,
                self.last_progress + AUTHENTICATION_TIMEOUT,
            ),
            false => (self.limits.request_bytes_max, Instant::NEVER),
        };
        self.reader
            .set_max_frame_bytes(bytes.min(self.limits.request_bytes_max));
        self.authentication_deadline = until;
    }

    /// Returns the reason if the connection must be closed. No more requests are read or completed
    /// then, but the contents of [`Connection::writer`] may still be sent if that does not block.
    #[must_use]
    pub fn closing(&self) -> Option<&CloseReason> {
        self.close_reason.as_ref()
    }

    /// Marks the connection for closing. The first reason wins.
    pub fn close(&mut self, reason: CloseReason) {
        self.close_reason.get_or_insert(reason);
    }

    /// Returns whether reading is paused because the connection is muted or a request is waiting
    /// for earlier ones.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.blocked_request.is_some() || self.is_muted()
    }

    /// Returns whether no more requests may be read or started, because of backpressure, throttling
    /// or a pending close.
    fn is_muted(&self) -> bool {
        self.close_reason.is_some()
            || self.failed_authentication.is_some()
            || self.is_throttled()
            || self.slots.len() >= self.limits.pipelined_requests_max
            || self.writer.len() > self.limits.outgoing_bytes_max
    }

    /// Returns whether the connection is muted because the client exceeded a quota.
    #[must_use]
    pub fn is_throttled(&self) -> bool {
        !self.throttle_time.is_zero() || self.throttled_until > Instant::default()
    }

    /// Starts a pending throttle time, or ends one that has elapsed.
    fn update_throttle(&mut self, now: Instant) {
        let time = std::mem::take(&mut self.throttle_time);
        if !time.is_zero() {
            self.throttled_until = self.throttled_until.max(now + time);
        } else if self.throttled_until <= now {
            self.throttled_until = Instant::default();
        }
    }

    /// Records that `bytes` were read into [`Connection::read_buffer`].
    pub fn on_read(&mut self, now: Instant, bytes: usize) {
        self.budget.charge(bytes);
        self.last_progress = now;
    }

    /// Returns the next request, unless the connection is muted or the request must wait for
    /// earlier ones.
    pub fn next_request(&mut self) -> Option<(RequestId, Bytes)> {
        if self.is_muted() {
            return None;
        }
        let request = self
            .blocked_request
            .take()
            .or_else(|| self.split_request())?;
        let concurrency = Concurrency::of_request(&request.frame);
        if !self.pipeline.try_start(concurrency) {
            self.blocked_request = Some(request);
            return None;
        }
        let BlockedRequest {
            charged_bytes: charged,
            frame,
        } = request;
        let sequence = self.first_sequence + self.slots.len() as u64;
        self.slots.push_back(RequestSlot {
            charged_bytes: charged,
            concurrency,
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

    /// Splits the next complete request off the read buffer.
    fn split_request(&mut self) -> Option<BlockedRequest> {
        if !self.speaks_kafka {
            let first = *self.reader.read_buffer(Some(1)).get_ref().first_chunk()?;
            if let Some(protocol) = ForeignProtocol::detect(first) {
                self.close(CloseReason::Foreign(protocol));
                return None;
            }
            self.speaks_kafka = true;
        }
        let before = self.reader.buffered();
        match self.reader.next_frame() {
            Ok(frame) => {
                let charged = before - self.reader.buffered();
                self.pending_request_bytes += charged;
                frame.map(|frame| BlockedRequest {
                    charged_bytes: charged,
                    frame,
                })
            }
            Err(error) => {
                self.close(match self.info.authentication {
                    AuthenticationState::Pending => CloseReason::FrameBeforeAuthentication(error),
                    _ => CloseReason::Frame(error),
                });
                None
            }
        }
    }

    /// Completes a request. Its response is sent after all earlier ones. [`Reply::Later`] has no
    /// effect, [`Reply::Parked`] only releases memory, and a second reply to a request is dropped.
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
        // The new principal applies to later requests immediately, even if this response is still
        // queued.
        let (reply, identity) = match reply {
            Reply::Authenticated(frame, principal, login) => {
                (Reply::Now(frame), Some((principal, login)))
            }
            other => (other, None),
        };
        slot.reply = Some(reply);
        self.pipeline.finish(slot.concurrency);
        if let Some(identity) = identity {
            (self.info.principal, self.info.authentication) = identity;
            self.apply_authentication_limits();
        }
        let is_next_complete =
            |it: &Self| it.slots.front().is_some_and(|slot| slot.reply.is_some());
        while self.close_reason.is_none()
            && self.failed_authentication.is_none()
            && is_next_complete(self)
        {
            self.reduce_charge(0, 0);
            let Some(RequestSlot { reply, .. }) = self.slots.pop_front() else {
                return;
            };
            self.first_sequence += 1;
            match reply {
                Some(Reply::Now(frame)) => self.write(frame),
                Some(Reply::AuthenticationFailed(response, reason)) => {
                    let send_at = self.last_progress + self.limits.failed_authentication_delay;
                    self.failed_authentication = Some(FailedAuthentication {
                        response,
                        reason,
                        send_at,
                    });
                }
                Some(Reply::Close(reason)) => self.close(CloseReason::Node(reason)),
                Some(Reply::Throttled(frame, time)) => {
                    self.throttle_time = self.throttle_time.max(time);
                    if let Some(frame) = frame {
                        self.write(frame);
                    }
                }
                Some(
                    Reply::Never | Reply::Later | Reply::Parked { .. } | Reply::Authenticated(..),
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

    /// Returns the data to send.
    #[must_use]
    pub fn writer(&self) -> &FrameWriter {
        &self.writer
    }

    /// Records that `bytes` of [`Connection::writer`] were sent.
    pub fn on_written(&mut self, now: Instant, bytes: u64) {
        self.writer.advance(bytes);
        self.last_progress = now;
    }

    /// Returns whether all received requests have completed and their responses have been sent.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.slots.is_empty() && self.blocked_request.is_none() && self.writer.is_empty()
    }

    fn has_large_partial_request(&self) -> bool {
        self.reader.buffered() > SMALL_REQUEST_BYTES_MAX
    }

    /// Returns when [`Connection::on_deadline`] must next be called. Reads and writes postpone the
    /// deadline, so a driver can keep an earlier timer and check again when it fires.
    #[must_use]
    pub fn deadline(&self) -> Instant {
        let failure_response_at = self
            .failed_authentication
            .as_ref()
            .map_or(Instant::NEVER, |it| it.send_at);
        let idle = self.last_progress + self.limits.idle_timeout;
        let throttled = match (self.is_throttled(), self.throttle_time.is_zero()) {
            (false, _) => Instant::NEVER,
            (true, true) => self.throttled_until,
            (true, false) => Instant::default(),
        };
        let idle = idle
            .min(self.authentication_deadline)
            .min(failure_response_at)
            .min(throttled);
        if self.has_large_partial_request() {
            idle.min(self.stall_deadline())
        } else {
            idle
        }
    }

    fn stall_deadline(&self) -> Instant {
        self.last_progress.max(self.last_stall_check) + STALL_TIMEOUT
    }

    /// Handles due timers: throttling, the delay after a failed authentication, and the
    /// authentication, stall and idle timeouts.
    pub fn on_deadline(&mut self, now: Instant) {
        self.update_throttle(now);
        if let Some(failed) = self
            .failed_authentication
            .take_if(|failed| failed.send_at <= now)
        {
            self.write(failed.response);
            return self.close(CloseReason::Node(failed.reason));
        }
        if self.authentication_deadline <= now {
            if self.slots.is_empty() {
                return self.close(CloseReason::AuthenticationTimeout);
            }
            // A request is in flight, so the delay is the server's. Extend the deadline.
            self.authentication_deadline = now + AUTHENTICATION_TIMEOUT;
        }
        if self.has_large_partial_request() && now >= self.stall_deadline() {
            self.last_stall_check = now;
            let is_reading = !self.is_paused() && !self.was_denied_memory;
            if is_reading && (self.overdraft.is_some() || self.budget.is_exhausted()) {
                return self.close(CloseReason::Stalled);
            }
        }
        if now >= self.last_progress + self.limits.idle_timeout {
            if !self.slots.is_empty() && self.writer.is_empty() {
                // A client that is waiting for a response is not idle.
                self.last_progress = now;
            } else {
                self.close(CloseReason::Idle(self.limits.idle_timeout));
            }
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

    /// Receives as much of `bytes` as fits and returns the number of bytes copied. Used by drivers
    /// with an in-memory network.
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
