//! Captures the audit events of simulated nodes, and records client requests for comparison.
//!
//! A history runs on one thread, so the events are collected in thread-local storage. Events and
//! requests take their sequence numbers from one counter. This orders them without relying on node
//! clocks, which may be wrong, and without affecting the simulation.

use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::ops::Range;

use authorizer_core::Resource;
use protocol::{ApiKey, ErrorCode};
use serde_json::Value;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use crate::clients::Acl;

thread_local! {
    static SEQUENCE: Cell<u64> = const { Cell::new(0) };
    /// `None` unless a capture is running on this thread.
    static EVENTS: RefCell<Option<Vec<AuditEvent>>> = const { RefCell::new(None) };
}

/// Returns the next value of this thread's increasing sequence counter.
pub(crate) fn next_sequence() -> u64 {
    SEQUENCE.replace(SEQUENCE.get() + 1)
}

/// Starts capturing on this thread, and discards any earlier events.
pub(crate) fn start_capture() {
    EVENTS.set(Some(Vec::new()));
}

/// Stops capturing on this thread and returns the events in order.
pub(crate) fn finish_capture() -> Vec<AuditEvent> {
    EVENTS.take().unwrap_or_default()
}

/// One line of the audit log.
#[derive(Debug)]
pub(crate) struct AuditEvent {
    pub(crate) sequence: u64,
    pub(crate) line: Value,
}

impl AuditEvent {
    /// Returns the value of a field, or an empty string if the line does not have it.
    pub(crate) fn field(&self, name: &str) -> &str {
        self.line[name].as_str().unwrap_or_default()
    }
}

/// The `tracing` layer that collects the events. It must be filtered to the audit target.
pub(crate) struct AuditCaptureLayer;

impl<S: Subscriber> Layer<S> for AuditCaptureLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        EVENTS.with_borrow_mut(|events| {
            let Some(events) = events else { return };
            // The JSON line is the event's only field.
            event.record(&mut |_: &Field, message: &dyn Debug| {
                let line = serde_json::from_str(&format!("{message:?}"));
                events.push(AuditEvent {
                    sequence: next_sequence(),
                    line: line.expect("an audit line is valid JSON"),
                });
            });
        });
    }
}

/// One resource that a request accesses, described as in the audit log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct AuditSubject {
    pub(crate) api: ApiKey,
    /// The type and name, such as `TOPIC orders`.
    pub(crate) resource: String,
    /// The `action` of the resulting change, or `None` if changes are not checked.
    pub(crate) action: Option<&'static str>,
    /// The ACL that is created or deleted.
    pub(crate) acl: Option<Acl>,
}

impl AuditSubject {
    pub(crate) fn new(api: ApiKey, resource: Resource<'_>, action: Option<&'static str>) -> Self {
        Self {
            api,
            resource: resource.to_string(),
            action,
            acl: None,
        }
    }

    pub(crate) fn for_acl(api: ApiKey, action: &'static str, acl: Acl) -> Self {
        let resource = Resource {
            resource_type: acl.resource_type,
            name: acl.name,
        };
        Self {
            acl: Some(acl),
            ..Self::new(api, resource, Some(action))
        }
    }
}

/// What a client can infer about its request from the response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RequestOutcome {
    /// This request changed the metadata.
    Changed,
    /// The request succeeded, but may have been a no-op.
    Succeeded,
    /// The request failed with an authorization error.
    Denied,
    /// No response arrived, or the request failed with another error. The change may still have
    /// been applied: a broker retries a forwarded request, and the retry may fail because the first
    /// attempt succeeded.
    Unknown,
}

impl RequestOutcome {
    pub(crate) fn from_error(error: ErrorCode) -> Self {
        match error {
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::DelegationTokenAuthorizationFailed => Self::Denied,
            _ => Self::Unknown,
        }
    }
}

/// One attempt of a client to send a request.
#[derive(Clone, Debug)]
pub(crate) struct AuditedRequest {
    pub(crate) subject: AuditSubject,
    /// The sequence numbers at which the request was sent and completed.
    pub(crate) period: Range<u64>,
    pub(crate) conclusion: RequestOutcome,
}
