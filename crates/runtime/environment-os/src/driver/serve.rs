//! The task that serves one accepted connection. It reads requests, calls the node and writes
//! responses without handing work to another thread.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use environment::{AuthenticationState, ConnectionInfo, Event, Output, Reply};
use server::{CloseReason, Connection};
use tokio::time::Sleep;
use tracing::{debug, info};
use types::{Instant, Principal};

use super::authentication_log::UnauthenticatedClient;
use super::listen::ListenerInfo;
use super::mailbox::Mailbox;
use super::shared::Shared;
use super::stream::Stream;
use super::warm::CacheWarmer;
use crate::buffers;
use crate::data_threads::TimeSlice;
use crate::reloadable_tls::FailedHandshake;

/// Maximum duration of one sleep. A later deadline is reached by sleeping repeatedly.
const SLEEP_MAX: Duration = Duration::from_secs(24 * 3600);

/// Spawns the task for a connection. A TCP connection first waits for a slot under the node's
/// connection limits.
pub(super) fn start(
    shared: &Arc<Shared>,
    node: usize,
    listener: ListenerInfo,
    host: Arc<str>,
    stream: Stream,
) {
    let shared = shared.clone();
    shared.executor(node).clone().spawn(async move {
        let mut slot = None;
        if let (Stream::Tcp(_), Ok(address)) = (&stream, host.parse()) {
            let quotas = &shared.node(node).quotas;
            slot = quotas.acquire_slot(&listener.name, address).await;
            if slot.is_none() {
                return;
            }
        }
        let client = UnauthenticatedClient::new(&listener, &host);
        let handshake = async {
            let stream = accept_tls(&shared, &client, stream).await?;
            Some((identify_client(&shared, &client, &stream)?, stream))
        };
        // Boxed, so that the handshake's memory is freed once it has completed.
        let Some((principal, stream)) = fail_stop::catch_async(Box::pin(handshake)).await.flatten()
        else {
            return;
        };
        let (id, mailbox) = shared.connections().add();
        if let Some(slot) = &mut slot {
            slot.attach(id, &mailbox);
        }
        if *shared.accepting_stopped().borrow() {
            mailbox.close();
        }
        let info = ConnectionInfo {
            id,
            listener: Arc::clone(&listener.name),
            privileged: listener.privileged,
            host: Arc::clone(&host),
            principal: Arc::new(principal),
            authentication: initial_authentication_state(&stream, listener.has_sasl),
        };
        let machine = Connection::new(
            info,
            shared.connection_limits().clone(),
            shared.budget().clone(),
            shared.instant(),
        );
        let sleep = Box::pin(tokio::time::sleep(Duration::ZERO));
        let mut task = ConnectionTask {
            shared: shared.clone(),
            node,
            connection: machine,
            stream,
            mailbox,
            sleep,
            sleeps_until: None,
            cache_warmer: CacheWarmer::default(),
            is_flushed: true,
            out: Vec::new(),
            replies: Vec::new(),
        };
        let result = (&mut task).await;
        task.stream.shutdown().await;
        log_close(&shared, &client, &task.connection, result);
        drop(task);
        drop(slot);
        shared.connections().remove(id);
        shared.deliver_event(node, Event::Disconnected(id), None);
    });
}

/// Returns the principal of the client's certificate. Logs the reason and returns `None` if the
/// certificate maps to no name.
fn identify_client(
    shared: &Shared,
    client: &UnauthenticatedClient<'_>,
    stream: &Stream,
) -> Option<Principal> {
    let principal = stream.principal(&client.listener.name_rules);
    match &principal {
        Err(reason) => {
            let now = shared.instant();
            client.audit_rejection(now, reason);
            client.log_failure(now, &format_args!("connection closed: {reason}"));
        }
        // On a SASL listener, the client authenticates later.
        Ok(principal) if client.listener.has_sasl || *principal == Principal::anonymous() => {}
        Ok(principal) => client.audit_login(principal),
    }
    principal.ok()
}

fn initial_authentication_state(stream: &Stream, has_sasl: bool) -> AuthenticationState {
    match stream {
        Stream::Memory(_) => AuthenticationState::OwnProcess,
        Stream::Tcp(_) | Stream::Tls(_) if has_sasl => AuthenticationState::Pending,
        Stream::Tcp(_) | Stream::Tls(_) => AuthenticationState::NotNeeded,
    }
}

/// Returns whether the client is anonymous or has yet to authenticate. Log lines about such
/// connections are rate limited.
fn is_unauthenticated(info: &ConnectionInfo) -> bool {
    match info.authentication {
        AuthenticationState::Pending => true,
        AuthenticationState::NotNeeded => *info.principal == Principal::anonymous(),
        AuthenticationState::OwnProcess | AuthenticationState::Authenticated { .. } => false,
    }
}

fn log_close(
    shared: &Shared,
    client: &UnauthenticatedClient<'_>,
    connection: &Connection,
    result: io::Result<()>,
) {
    let info = connection.info();
    match (result, connection.closing()) {
        (_, Some(reason @ CloseReason::Idle(_))) => {
            debug!(listener = %info.listener, host = %info.host, "connection closed: {reason}");
        }
        (_, Some(reason)) if is_unauthenticated(info) => {
            client.log_failure(
                shared.instant(),
                &format_args!("connection closed: {reason}"),
            );
        }
        (_, Some(reason)) => {
            info!(listener = %info.listener, host = %info.host, "connection closed: {reason}");
        }
        (Err(error), None) => debug!(host = %info.host, %error, "connection ended"),
        (Ok(()), None) => {}
    }
}

/// Performs the TLS handshake if the listener uses TLS. Logs the reason and returns `None` if it
/// fails.
async fn accept_tls(
    shared: &Shared,
    client: &UnauthenticatedClient<'_>,
    stream: Stream,
) -> Option<Stream> {
    match (stream, &client.listener.tls) {
        (Stream::Tcp(plain), Some(tls)) => match tls.accept(plain.socket).await {
            Ok(stream) => Some(Stream::Tls(Box::new(stream))),
            Err(FailedHandshake {
                reason,
                is_untrusted,
            }) => {
                let now = shared.instant();
                if is_untrusted {
                    client.audit_rejection(now, &reason);
                }
                client.log_failure(now, &format_args!("TLS handshake failed: {reason}"));
                None
            }
        },
        (stream, _) => Some(stream),
    }
}

struct ConnectionTask {
    shared: Arc<Shared>,
    node: usize,
    connection: Connection,
    stream: Stream,
    mailbox: Arc<Mailbox>,
    sleep: Pin<Box<Sleep>>,
    /// When `sleep` fires, on the node's clock, or `None` if it has to be reset.
    sleeps_until: Option<Instant>,
    cache_warmer: CacheWarmer,
    /// Whether all written data has been passed to the kernel.
    is_flushed: bool,
    out: Vec<Output>,
    replies: Vec<(u64, Reply)>,
}

impl ConnectionTask {
    /// Passes all complete requests to the node. Returns whether there were any.
    fn handle_requests(&mut self) -> bool {
        let mut progressed = false;
        while let Some((id, request)) = self.connection.next_request() {
            progressed = true;
            let (now, info, out) = (self.shared.now(), self.connection.info(), &mut self.out);
            self.mailbox.mark_used(now.instant);
            let hosted = self.shared.node(self.node);
            let reply = fail_stop::catch(|| hosted.node.handle(now, info, id, request, out));
            let reply =
                reply.unwrap_or_else(|| Reply::Close("the request handler panicked".into()));
            self.connection.complete(id.sequence, reply);
            if !self.out.is_empty() {
                self.shared
                    .execute(self.node, &mut self.out, Some(&mut self.connection));
            }
        }
        progressed
    }

    fn send(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        let mut progressed = false;
        while !self.connection.writer().is_empty() {
            let readers = self.shared.read_pools();
            if !self
                .cache_warmer
                .is_warm(self.connection.writer(), readers, cx.waker())
            {
                break;
            }
            match self.stream.poll_send(cx, self.connection.writer()) {
                Poll::Ready(sent) => self.connection.on_written(self.shared.instant(), sent?),
                Poll::Pending => break,
            }
            self.cache_warmer.reset();
            progressed = true;
        }
        self.is_flushed = self.stream.poll_flush(cx)?.is_ready();
        Ok(progressed)
    }

    /// Reads once and returns whether it made progress, or `None` if the client has closed the
    /// connection.
    fn receive(&mut self, cx: &mut Context<'_>) -> io::Result<Option<bool>> {
        if self.stream.poll_readable(cx).is_pending() {
            return Ok(Some(false));
        }
        if let Some(bytes) = self.connection.buffer_bytes_wanted() {
            self.connection.give_buffer(buffers::acquire(bytes));
        }
        let Some(mut space) = self.connection.read_buffer() else {
            if !self.connection.is_paused() {
                self.shared.budget().register_waker(cx.waker());
                return Ok(Some(!self.connection.waits_for_memory()));
            }
            return Ok(Some(false));
        };
        match self.stream.poll_read(cx, &mut space) {
            Poll::Ready(Ok(0)) => Ok(None),
            Poll::Ready(Ok(bytes)) => {
                self.connection.on_read(self.shared.instant(), bytes);
                Ok(Some(true))
            }
            Poll::Ready(Err(error)) => Err(error),
            Poll::Pending => Ok(Some(false)),
        }
    }

    /// Resets the timer if the deadline is now earlier; a timer that fires too early is simply set
    /// again. Returns whether throttling has just ended.
    fn poll_deadline(&mut self, cx: &mut Context<'_>) -> bool {
        while self.connection.closing().is_none() {
            let deadline = self.connection.deadline();
            // A new throttle period must be started immediately.
            let is_due = deadline == Instant::default();
            if !is_due && self.sleeps_until.is_none_or(|it| deadline < it) {
                let now = self.shared.instant();
                let wait = deadline.since(now).min(SLEEP_MAX);
                // Cap this at the deadline. Otherwise, once the deadline has passed, the check
                // above would reset the timer on every wakeup.
                self.sleeps_until = Some(deadline.min(now + wait));
                self.sleep
                    .as_mut()
                    .reset(tokio::time::Instant::now() + wait);
            }
            if !is_due && self.sleep.as_mut().poll(cx).is_pending() {
                return false;
            }
            let was_throttled = self.connection.is_throttled();
            self.connection.on_deadline(self.shared.instant());
            self.sleeps_until = None;
            if was_throttled && !self.connection.is_throttled() {
                return true;
            }
        }
        false
    }
}

impl Future for ConnectionTask {
    type Output = io::Result<()>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.get_mut();
        let mut slice = TimeSlice::default();
        loop {
            // The last step of a slice also checks the mailbox and the deadline, which a client
            // that never stops sending would otherwise starve.
            let is_last = slice.must_yield(cx.waker());
            let mut progress = this.handle_requests();
            progress |= this.send(cx)?;
            if this.connection.closing().is_some() {
                return Poll::Ready(Ok(()));
            }
            match this.receive(cx)? {
                None => return Poll::Ready(Ok(())),
                Some(received) => progress |= received,
            }
            if progress && !is_last {
                continue;
            }
            let closing = this.mailbox.take_replies(&mut this.replies, cx.waker());
            if !this.replies.is_empty() {
                for (sequence, reply) in this.replies.drain(..) {
                    this.connection.complete(sequence, reply);
                }
                if is_last {
                    return Poll::Pending;
                }
                continue;
            }
            if closing && this.connection.writer().is_empty() && this.is_flushed {
                return Poll::Ready(Ok(()));
            }
            if this.poll_deadline(cx) && !is_last {
                continue;
            }
            if this.connection.closing().is_some() {
                this.send(cx)?;
                return Poll::Ready(Ok(()));
            }
            if let Some(buffer) = this.connection.take_buffer() {
                buffers::release(buffer);
            }
            return Poll::Pending;
        }
    }
}

#[cfg(test)]
mod tests {
    use environment::ConnectionId;

    use super::*;

    #[test]
    fn only_anonymous_client_counts_as_unauthenticated() {
        let mut info = ConnectionInfo::anonymous(ConnectionId(1), "A".into(), false, "h".into());
        assert!(is_unauthenticated(&info));
        info.principal = Arc::new(Principal::user("CN=alice"));
        assert!(!is_unauthenticated(&info));
    }
}
