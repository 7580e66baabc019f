//! Forwards admin requests to the active controller in an Envelope request that carries the
//! client's principal (KIP-590).
//!
//! A request is retried until a controller accepts it or the request timeout expires. The response
//! to a mutating request is held briefly until this broker has applied the change, so that a client
//! sees its own change in its next request to the same broker.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use environment::{CallError, ConnectionInfo, Output, Reply};
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ErrorCode, encode_principal};
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls, LANE_FORWARD};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, Instant, Offset};

use crate::api::request::Request;
use crate::cluster::metadata_log::{MetadataFetcher, metadata_end};

/// Maximum time that a response is held while this broker applies the change.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum time for which [`Forwarding::forward_query`] tries to reach the active controller.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Tracks forwarded requests until their responses have been sent to the client.
pub(crate) struct Forwarding {
    shared: Arc<Shared>,
    metadata_log: Arc<MetadataFetcher>,
    pub(crate) calls: Calls<Self>,
    /// A leaf lock.
    state: Mutex<State>,
}

/// Whether a forwarded request changes the metadata.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RequestKind {
    /// The response is passed on immediately.
    ReadOnly,
    /// The response is held until this broker has applied the change.
    Mutating,
}

/// Builds the client's reply from the controller's response frame.
type ReplyBuilder = Box<dyn Fn(Bytes) -> Reply + Send>;

/// Builds the client's reply if no controller handled its request.
type FailureReplyBuilder = fn(ReturnAddress, ForwardError) -> Reply;

/// The reason why no controller handled a forwarded request.
#[derive(Clone, Copy, Debug)]
pub(super) enum ForwardError {
    NoController,
    /// The controller rejected the envelope. `None` if the error code is unknown.
    Rejected(Option<ErrorCode>),
}

impl ForwardError {
    pub(super) fn reason(self) -> String {
        match self {
            Self::NoController => "no active controller answered the forwarded request in time: \
                                   check that a majority of the controllers is running"
                .to_owned(),
            Self::Rejected(error) => {
                let error = error.map_or("an unknown error", ErrorCode::name);
                format!("the controller rejected the forwarded request: {error}")
            }
        }
    }
}

/// How to forward a request and reply to its client.
struct Handling {
    kind: RequestKind,
    timeout: Duration,
    build_reply: ReplyBuilder,
    build_failure_reply: FailureReplyBuilder,
}

#[derive(Default)]
struct State {
    last_request_number: u64,
    pending: BTreeMap<u64, ForwardedRequest>,
    /// Whether the published image may have changes that are not in effect yet.
    is_applying: bool,
}

struct ForwardedRequest {
    to: ReturnAddress,
    handling: Handling,
    envelope: EnvelopeRequest,
    deadline: Instant,
    /// Whether the last attempt found no active controller and a retry is scheduled.
    needs_retry: bool,
    /// The controller's response, and the metadata end offset that this broker must reach before
    /// sending it. The offset is `None` until it has been fetched.
    held_response: Option<(Reply, Option<Offset>)>,
}

impl ForwardedRequest {
    fn fail(&self, cx: &mut Context<'_>, error: ForwardError) {
        let reply = (self.handling.build_failure_reply)(self.to, error);
        cx.out.push(Output::Reply(self.to.id, reply));
    }
}

impl Forwarding {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        metadata_log: &Arc<MetadataFetcher>,
        calls: &CallIds,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            metadata_log: Arc::clone(metadata_log),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            state: Mutex::default(),
        }
    }

    /// Forwards a request to the controller and relays the response unchanged.
    pub(crate) fn forward(
        &self,
        cx: &mut Context<'_>,
        request: &Request<'_>,
        frame: Bytes,
        kind: RequestKind,
    ) -> Reply {
        let to = request.to;
        let respond = Box::new(move |response| to.reply_with_frame(Frame::from(response)));
        self.forward_with(cx, request.from, to, frame, kind, respond)
    }

    /// Like [`Forwarding::forward`], but `respond` builds the reply.
    pub(super) fn forward_with(
        &self,
        cx: &mut Context<'_>,
        from: &ConnectionInfo,
        to: ReturnAddress,
        frame: Bytes,
        kind: RequestKind,
        respond: ReplyBuilder,
    ) -> Reply {
        let handling = Handling {
            kind,
            timeout: self.shared.config.request_timeout,
            build_reply: respond,
            build_failure_reply: |_, error| Reply::Close(error.reason()),
        };
        self.start(cx, from, to, frame, handling)
    }

    /// Forwards a read-only request. A failure is reported to the client with the reply that
    /// `on_failure` builds, rather than by closing its connection.
    pub(super) fn forward_query(
        &self,
        cx: &mut Context<'_>,
        request: &Request<'_>,
        frame: Bytes,
        on_failure: FailureReplyBuilder,
    ) -> Reply {
        let to = request.to;
        let handling = Handling {
            kind: RequestKind::ReadOnly,
            timeout: QUERY_TIMEOUT,
            build_reply: Box::new(move |response| to.reply_with_frame(Frame::from(response))),
            build_failure_reply: on_failure,
        };
        self.start(cx, request.from, to, frame, handling)
    }

    fn start(
        &self,
        cx: &mut Context<'_>,
        from: &ConnectionInfo,
        to: ReturnAddress,
        frame: Bytes,
        handling: Handling,
    ) -> Reply {
        let principal = match encode_principal(&from.principal) {
            Ok(principal) => principal,
            Err(error) => return Reply::Close(format!("a request cannot be forwarded: {error}")),
        };
        let envelope = EnvelopeRequest {
            request_data: frame,
            request_principal: Some(principal),
            client_host_address: Bytes::from(address_bytes(&from.host)),
        };
        let deadline = cx.now.instant + handling.timeout;
        let number = {
            let mut state = locked(&self.state);
            state.last_request_number += 1;
            let number = state.last_request_number;
            let forwarded = ForwardedRequest {
                to,
                handling,
                envelope: envelope.clone(),
                deadline,
                needs_retry: false,
                held_response: None,
            };
            state.pending.insert(number, forwarded);
            number
        };
        self.send_envelope(cx, number, &envelope, deadline);
        Reply::Later
    }

    fn send_envelope(
        &self,
        cx: &mut Context<'_>,
        number: u64,
        envelope: &EnvelopeRequest,
        deadline: Instant,
    ) {
        let timeout = deadline.since(cx.now.instant).max(Duration::from_millis(1));
        let to = self.shared.controllers.target(LANE_FORWARD, timeout);
        let controller = to.node;
        self.calls
            .send(cx, to, envelope.clone(), move |this, cx, result| {
                this.on_envelope_response(cx, controller, number, result);
            });
    }

    fn on_envelope_response(
        &self,
        cx: &mut Context<'_>,
        controller: BrokerId,
        number: u64,
        call_result: Result<EnvelopeResponse, CallError>,
    ) {
        let response_frame = match call_result {
            Ok(response) if response.error_code == ErrorCode::None.code() => response.response_data,
            Ok(response) if response.error_code != ErrorCode::NotController.code() => {
                let error = ErrorCode::from_code(response.error_code);
                let forwarded = locked(&self.state).pending.remove(&number);
                if let Some(forwarded) = forwarded {
                    forwarded.fail(cx, ForwardError::Rejected(error));
                }
                return;
            }
            Ok(_) | Err(_) => None,
        };
        match response_frame {
            Some(frame) => self.on_controller_response(cx, number, frame),
            None => {
                self.shared.controllers.note_not_active(controller, None);
                self.schedule_retry(cx, number);
            }
        }
    }

    /// Relays the response to a read-only request immediately. For a mutating request, holds the
    /// response and fetches the end offset of the metadata log.
    fn on_controller_response(&self, cx: &mut Context<'_>, number: u64, frame: Bytes) {
        let mut state = locked(&self.state);
        let Some(forwarded) = state.pending.get_mut(&number) else {
            return;
        };
        let reply = (forwarded.handling.build_reply)(frame);
        if forwarded.handling.kind == RequestKind::ReadOnly {
            let id = forwarded.to.id;
            state.pending.remove(&number);
            cx.out.push(Output::Reply(id, reply));
            return;
        }
        forwarded.held_response = Some((reply, None));
        forwarded.deadline = forwarded.deadline.min(cx.now.instant + APPLY_TIMEOUT);
        let deadline = forwarded.deadline;
        drop(state);
        self.shared
            .deadlines
            .schedule(deadline, TimerEvent::Task(Task::Forward), cx.out);
        let request = self.metadata_log.end_offset_request();
        let to = self.shared.controllers.short_request_target();
        self.calls.send(cx, to, request, move |this, cx, result| {
            this.on_metadata_end(cx, number, metadata_end(result));
        });
    }

    /// Records the end offset of the metadata log. The offset was fetched after the controller
    /// responded to request `number`, so that request's change lies below it.
    fn on_metadata_end(&self, cx: &mut Context<'_>, number: u64, end: Option<Offset>) {
        let mut state = locked(&self.state);
        let Some(forwarded) = state.pending.get_mut(&number) else {
            return;
        };
        if let Some((_, required_offset)) = &mut forwarded.held_response {
            *required_offset = Some(end.unwrap_or(Offset::ZERO));
        }
        drop(state);
        self.send_ready_responses(cx);
    }

    /// Runs `apply`, which publishes an image and then acts on it. Responses that wait for the
    /// image are sent only afterwards, so that the log of a new topic is open by then.
    pub(crate) fn hold_responses_during(
        &self,
        cx: &mut Context<'_>,
        apply: impl FnOnce(&mut Context<'_>),
    ) {
        locked(&self.state).is_applying = true;
        apply(cx);
        locked(&self.state).is_applying = false;
        self.send_ready_responses(cx);
    }

    /// Sends the held responses whose changes have been applied or whose deadline has passed.
    fn send_ready_responses(&self, cx: &mut Context<'_>) {
        let published = self.shared.image.load().position().offset.next();
        let mut state = locked(&self.state);
        let ready: Vec<u64> = state
            .pending
            .iter()
            .filter(|(_, forwarded)| match &forwarded.held_response {
                Some((_, required_offset)) => {
                    required_offset.is_some_and(|it| it <= published && !state.is_applying)
                        || cx.now.instant >= forwarded.deadline
                }
                None => false,
            })
            .map(|(number, _)| *number)
            .collect();
        for number in ready {
            if let Some(forwarded) = state.pending.remove(&number)
                && let Some((reply, _)) = forwarded.held_response
            {
                cx.out.push(Output::Reply(forwarded.to.id, reply));
            }
        }
    }

    /// Schedules a retry, or fails the request if the retry would miss the deadline.
    fn schedule_retry(&self, cx: &mut Context<'_>, number: u64) {
        let mut state = locked(&self.state);
        let Some(forwarded) = state.pending.get_mut(&number) else {
            return;
        };
        let at = cx.now.instant + self.shared.controllers.retry_delay();
        if at >= forwarded.deadline {
            forwarded.fail(cx, ForwardError::NoController);
            state.pending.remove(&number);
            return;
        }
        forwarded.needs_retry = true;
        drop(state);
        self.shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Forward), cx.out);
    }

    /// Releases the responses that are due and resends the requests that found no active
    /// controller.
    pub(crate) fn resend_pending(&self, cx: &mut Context<'_>) {
        self.send_ready_responses(cx);
        let retries: Vec<(u64, EnvelopeRequest, Instant)> = {
            let mut state = locked(&self.state);
            let awaiting_retry = state
                .pending
                .iter_mut()
                .filter(|(_, forwarded)| forwarded.needs_retry);
            awaiting_retry
                .map(|(number, forwarded)| {
                    forwarded.needs_retry = false;
                    (*number, forwarded.envelope.clone(), forwarded.deadline)
                })
                .collect()
        };
        for (number, envelope, deadline) in retries {
            self.send_envelope(cx, number, &envelope, deadline);
        }
    }

    /// Drops the pending requests of a closed connection.
    pub(crate) fn remove_connection(&self, connection: environment::ConnectionId) {
        locked(&self.state)
            .pending
            .retain(|_, forwarded| forwarded.to.id.connection != connection);
    }
}

/// Returns the octets of the client's IP address, or those of `0.0.0.0` if `host` is not an IP
/// address.
fn address_bytes(host: &str) -> Vec<u8> {
    match host.parse() {
        Ok(std::net::IpAddr::V4(address)) => address.octets().to_vec(),
        Ok(std::net::IpAddr::V6(address)) => address.octets().to_vec(),
        Err(_) => vec![0; 4],
    }
}
