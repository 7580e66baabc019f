//! Clients that check that ACL changes take effect.
//!
//! Once every broker has applied a revocation, no request may be allowed. Once every broker has
//! applied a grant, no request may be denied.

use std::time::Duration;

use authorizer_core::Resource;
use bytes::Bytes;
use environment::CallError;
use history::Value;
use protocol::{ApiKey, ErrorCode};
use types::Instant;

use super::{ClientRequest, Context, Failure, Task, TaskAction, wire};
use crate::audit_log::{AuditSubject, RequestOutcome, next_sequence};

/// The topic whose write permission is granted and revoked.
pub const PROTECTED_TOPIC: &str = "guarded";
/// The producer number in the record values.
const PRODUCER_NUMBER: u32 = 5000;

/// The permission state that all brokers have applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppliedPermission {
    pub is_granted: bool,
    /// When the last broker was observed to have applied it.
    pub since: Instant,
}

/// A client that sends Produce or Metadata requests for the ACL-protected topic.
pub(super) struct PermissionProbe {
    is_producer: bool,
    /// Whether the latest request was a Produce request.
    last_was_produce: bool,
    next_value: u64,
    sent_at: Instant,
    /// The audit sequence number at which the latest request was sent.
    sent_sequence: u64,
}

impl PermissionProbe {
    pub(super) fn new(writes: bool) -> Self {
        Self {
            is_producer: writes,
            last_was_produce: false,
            next_value: 1,
            sent_at: Instant(0),
            sent_sequence: 0,
        }
    }

    fn next_batch(&mut self, context: &Context<'_>) -> Bytes {
        let value = Value(PRODUCER_NUMBER, self.next_value);
        self.next_value += 1;
        let shape = wire::RecordShape {
            keys: None,
            tombstones: false,
            padding: 0,
        };
        wire::build_batch(context.now, [value].into_iter(), &shape, None)
    }
}

impl Task for PermissionProbe {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if context.shared.is_stopping {
            return TaskAction::Done;
        }
        let partition = (PROTECTED_TOPIC.into(), 0);
        // Without the permission, the client receives no leader updates and keeps using the cached
        // leader.
        let leader = context.shared.leader(&partition);
        let leader = leader.filter(|_| self.is_producer);
        self.last_was_produce = leader.is_some();
        let (to, frame) = match leader {
            Some(leader) => {
                let batch = self.next_batch(context);
                (leader.broker, wire::produce(&partition, 1, batch))
            }
            None => {
                let to = context.shared.random_broker(context.random);
                (to, wire::topic_metadata(PROTECTED_TOPIC))
            }
        };
        self.sent_at = context.now.instant;
        self.sent_sequence = next_sequence();
        TaskAction::Send(ClientRequest {
            to,
            frame,
            timeout: Duration::from_secs(2),
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let result = outcome.and_then(|response| match self.last_was_produce {
            true => wire::decode_produce(response).map(drop),
            false => wire::decode_topic_metadata(response),
        });
        let was_allowed = match result {
            Ok(()) => Some(true),
            Err(Failure::Code(ErrorCode::TopicAuthorizationFailed)) => Some(false),
            Err(_) => None,
        };
        if was_allowed == Some(false) {
            let api = if self.last_was_produce {
                ApiKey::Produce
            } else {
                ApiKey::Metadata
            };
            let subject = AuditSubject::new(api, Resource::topic(PROTECTED_TOPIC), None);
            context
                .shared
                .record_audited(subject, self.sent_sequence, RequestOutcome::Denied);
        }
        let permission = &mut context.shared.permission;
        let violation =
            was_allowed.and_then(|was_allowed| permission.check_result(self.sent_at, was_allowed));
        if let Some(violation) = violation {
            context.shared.report_violation(violation);
        }
        let (min, max) = (Duration::from_millis(20), Duration::from_millis(300));
        context.random.between(min, max)
    }
}

/// The applied permission state, and the number of allowed and denied requests.
#[derive(Debug, Default)]
pub(super) struct PermissionChecker {
    pub(super) applied: Option<AppliedPermission>,
    pub(super) allowed: u64,
    pub(super) denied: u64,
}

impl PermissionChecker {
    /// Counts an allowed or denied request that was sent at `sent_at`. Returns a violation if the
    /// result contradicts the applied permission.
    fn check_result(&mut self, sent_at: Instant, was_allowed: bool) -> Option<String> {
        match was_allowed {
            true => self.allowed += 1,
            false => self.denied += 1,
        }
        let applied = self.applied.filter(|it| it.since < sent_at)?;
        let seconds = |at: Instant| at.0 as f64 / 1e9;
        let (sent, since) = (seconds(sent_at), seconds(applied.since));
        match (applied.is_granted, was_allowed) {
            (false, true) => Some(format!(
                "a request sent at {sent:.3} s was allowed, but all brokers had revoked the \
                 permission at {since:.3} s"
            )),
            (true, false) => Some(format!(
                "a request sent at {sent:.3} s was denied, but all brokers had granted the \
                 permission at {since:.3} s"
            )),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn result_must_match_permission_applied_before_request() {
        for (is_granted, since, was_allowed, is_wrong) in [
            (false, 10, true, true),
            (false, 10, false, false),
            (true, 10, false, true),
            (true, 10, true, false),
            (false, 30, true, false),
        ] {
            let since = Instant(since);
            let mut permission = PermissionChecker {
                applied: Some(AppliedPermission { is_granted, since }),
                ..PermissionChecker::default()
            };
            let violation = permission.check_result(Instant(20), was_allowed);
            assert_eq!(violation.is_some(), is_wrong, "{violation:?}");
            permission.applied = None;
            assert_eq!(permission.check_result(Instant(40), !is_granted), None);
        }
    }
}
