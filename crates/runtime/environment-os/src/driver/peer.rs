//! The task that drives one outgoing connection. It connects a [`Peer`] state machine to a socket
//! and a timer.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use environment::{Call, CallError, ConnectionSelector, Event, Output};
use fail_stop::Mutex;
use peers::{Peer, PeerAction, PeerKey};
use tokio::time::Sleep;
use tracing::debug;

use super::dial::dial;
use super::dialer::AddressChange;
use super::shared::Shared;
use super::stream::Stream;
use crate::buffers;
use crate::data_threads::TimeSlice;

/// Maximum duration of one sleep. A later deadline is reached by sleeping repeatedly.
const SLEEP_MAX: Duration = Duration::from_secs(3600);

/// Passes calls to the task of their connection.
#[derive(Debug, Default)]
pub(super) struct PeerMailbox {
    state: Mutex<MailboxState>,
}

#[derive(Debug, Default)]
struct MailboxState {
    calls: Vec<Call>,
    /// The connection must be closed before `calls` are sent.
    must_disconnect: bool,
    /// Set while the task sleeps.
    waker: Option<Waker>,
}

/// Passes a call to the task of its connection, spawning the task if necessary.
pub(super) fn submit_call(shared: &Arc<Shared>, node: usize, call: Call) {
    let key = PeerKey::for_call(&call);
    let mut peers = shared.node(node).peers.lock();
    if let Some(mailbox) = peers.get(&key) {
        // Keep the table locked: an exiting task checks for new calls under the same lock.
        let mut state = mailbox.state.lock();
        state.calls.push(call);
        let waker = state.waker.take();
        drop(state);
        drop(peers);
        if let Some(waker) = waker {
            waker.wake();
        }
        return;
    }
    let state = MailboxState {
        calls: vec![call],
        ..MailboxState::default()
    };
    let mailbox = Arc::new(PeerMailbox {
        state: Mutex::new(state),
    });
    peers.insert(key.clone(), mailbox.clone());
    drop(peers);
    let now = shared.instant();
    let (limits, versions) = (shared.peer_limits().clone(), shared.version_cache().clone());
    let machine = Peer::new(limits, key.endpoint.clone(), versions, now);
    let executor = shared.lane_executor(node, key.lane).clone();
    let shared = shared.clone();
    executor.spawn(async move {
        let sleep = Box::pin(tokio::time::sleep(Duration::ZERO));
        PeerTask {
            shared,
            node,
            key,
            peer: machine,
            mailbox,
            sleep,
            stream: None,
            pending_dial: None,
            failed_dials: 0,
            out: Vec::new(),
            calls: Vec::new(),
        }
        .await;
    });
}

/// Closes the selected connections and fails their calls.
pub(super) fn disconnect(shared: &Shared, node: usize, connections: ConnectionSelector) {
    for (key, mailbox) in shared.node(node).peers.lock().iter() {
        if connections.contains(key.peer, key.role, key.lane) {
            let mut state = mailbox.state.lock();
            state.must_disconnect = true;
            if let Some(waker) = state.waker.take() {
                waker.wake();
            }
        }
    }
}

type DialFuture = Pin<Box<dyn Future<Output = Result<(Stream, AddressChange), CallError>> + Send>>;

struct PeerTask {
    shared: Arc<Shared>,
    node: usize,
    key: PeerKey,
    peer: Peer,
    mailbox: Arc<PeerMailbox>,
    sleep: Pin<Box<Sleep>>,
    stream: Option<(Stream, AddressChange)>,
    pending_dial: Option<DialFuture>,
    /// Number of dials since the peer last sent anything.
    failed_dials: usize,
    out: Vec<Output>,
    calls: Vec<Call>,
}

impl PeerTask {
    fn take_calls(&mut self, waker: &Waker) -> bool {
        let mut state = self.mailbox.state.lock();
        std::mem::swap(&mut self.calls, &mut state.calls);
        state.waker = if self.calls.is_empty() {
            Some(waker.clone())
        } else {
            None
        };
        let must_disconnect = std::mem::take(&mut state.must_disconnect);
        drop(state);
        if must_disconnect {
            (self.stream, self.pending_dial) = (None, None);
            self.peer.on_disconnected();
            self.peer.on_dial_failed(&CallError::Disconnected);
        }
        let progressed = must_disconnect || !self.calls.is_empty();
        for call in self.calls.drain(..) {
            self.peer.call(self.shared.instant(), call);
        }
        progressed
    }

    fn poll_actions(&mut self, cx: &mut Context<'_>) -> bool {
        let mut progressed = false;
        loop {
            match self.peer.next_action(self.shared.instant()) {
                PeerAction::Wait => break,
                PeerAction::Close => {
                    self.stream = None;
                    if self.pending_dial.take().is_some() {
                        let timeout = self.shared.peer_limits().dial_timeout;
                        self.shared
                            .connector()
                            .on_timeout(&self.key.endpoint, timeout);
                    }
                }
                PeerAction::Reauthenticate => {
                    if let Some(sasl_client) = self.shared.sasl_client_for(self.node, self.key.role)
                    {
                        self.peer.authenticate(self.shared.instant(), sasl_client);
                    }
                }
                PeerAction::Dial => {
                    self.pending_dial = Some(Box::pin(dial(
                        self.shared.clone(),
                        self.key.endpoint.clone(),
                        self.shared.client_tls_for(self.node, self.key.role),
                        self.failed_dials,
                    )));
                    self.failed_dials = self.failed_dials.wrapping_add(1);
                }
            }
            progressed = true;
        }
        if let Some(dialling) = &mut self.pending_dial
            && let Poll::Ready(outcome) = dialling.as_mut().poll(cx)
        {
            progressed = true;
            self.pending_dial = None;
            match outcome {
                Ok((stream, address_change)) => {
                    let sasl_client = match &stream {
                        Stream::Memory(_) => None,
                        _ => self.shared.sasl_client_for(self.node, self.key.role),
                    };
                    self.stream = Some((stream, address_change));
                    let now = self.shared.instant();
                    self.peer.on_connected(now, sasl_client);
                }
                Err(error) => self.peer.on_dial_failed(&error),
            }
        }
        progressed
    }

    fn deliver_outcomes(&mut self) -> bool {
        let mut progressed = false;
        if let Some(reason) = self.peer.take_authentication_error() {
            let connector = self.shared.connector();
            connector.on_authentication_failure(&self.key.endpoint, &reason);
        }
        while let Some((id, outcome)) = self.peer.next_outcome() {
            progressed = true;
            let (now, out) = (self.shared.now(), &mut self.out);
            let hosted = self.shared.node(self.node);
            fail_stop::injection_point(match self.key.lane.uses_control_thread() {
                true => "control-response",
                false => "data-response",
            });
            hosted.node.on(now, Event::CallCompleted(id, outcome), out);
            self.shared.execute(self.node, &mut self.out, None);
        }
        progressed
    }

    fn poll_io(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        let Some((stream, address_change)) = &mut self.stream else {
            return Ok(false);
        };
        if let Poll::Ready(error) = address_change.as_mut().poll(cx) {
            return Err(error);
        }
        let mut progressed = false;
        while !self.peer.writer().is_empty() {
            match stream.poll_send(cx, self.peer.writer()) {
                Poll::Ready(sent) => self.peer.on_written(self.shared.instant(), sent?),
                Poll::Pending => break,
            }
            progressed = true;
        }
        // Flush any data that TLS has buffered.
        let _ = stream.poll_flush(cx)?;
        if stream.poll_readable(cx).is_pending() {
            return Ok(progressed);
        }
        if let Some(bytes) = self.peer.buffer_bytes_wanted() {
            self.peer.give_buffer(buffers::acquire(bytes));
        }
        match stream.poll_read(cx, &mut self.peer.read_buffer()) {
            Poll::Ready(Ok(0)) => Err(io::ErrorKind::UnexpectedEof.into()),
            Poll::Ready(Ok(bytes)) => {
                self.failed_dials = 0;
                self.peer.on_read(self.shared.instant(), bytes);
                Ok(true)
            }
            Poll::Ready(Err(error)) => Err(error),
            Poll::Pending => Ok(progressed),
        }
    }

    fn poll_deadline(&mut self, cx: &mut Context<'_>) -> bool {
        let now = self.shared.instant();
        let wait = self.peer.deadline().since(now).min(SLEEP_MAX);
        if wait.is_zero() && !self.peer.is_expired(now) {
            // Handle the deadline now. A zero-length timer would fire only on the next tick, and
            // every poll would reset it before then.
            self.peer.on_deadline(now);
            return true;
        }
        let until = tokio::time::Instant::now() + wait;
        // New calls usually have later deadlines, so keep the earlier timer and check again when it
        // fires.
        if self.sleep.is_elapsed() || until < self.sleep.deadline() {
            self.sleep.as_mut().reset(until);
        }
        if self.sleep.as_mut().poll(cx).is_pending() {
            return false;
        }
        self.peer.on_deadline(self.shared.instant());
        true
    }

    /// Removes the connection from the table and returns `true`, unless a new call has just
    /// arrived.
    fn try_unregister(&self) -> bool {
        let mut peers = self.shared.node(self.node).peers.lock();
        let unused = self.mailbox.state.lock().calls.is_empty();
        if unused {
            peers.remove(&self.key);
        }
        unused
    }
}

impl Future for PeerTask {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let this = self.get_mut();
        // A response often causes the next call, which must not wake this task once more.
        this.mailbox.state.lock().waker = None;
        let mut slice = TimeSlice::default();
        loop {
            if slice.must_yield(cx.waker()) {
                return Poll::Pending;
            }
            let mut progress = this.poll_actions(cx);
            progress |= match this.poll_io(cx) {
                Ok(progress) => progress,
                Err(error) => {
                    this.shared
                        .connector()
                        .on_closed(&this.key.endpoint, &error);
                    debug!(peer = %this.key.peer, host = %this.key.endpoint.host, %error,
                        "connection ended");
                    this.stream = None;
                    this.peer.on_disconnected();
                    true
                }
            };
            progress |= this.deliver_outcomes();
            if progress || this.take_calls(cx.waker()) || this.poll_deadline(cx) {
                continue;
            }
            if this.peer.is_expired(this.shared.instant()) && this.try_unregister() {
                return Poll::Ready(());
            }
            if let Some(buffer) = this.peer.take_buffer() {
                buffers::release(buffer);
            }
            return Poll::Pending;
        }
    }
}
