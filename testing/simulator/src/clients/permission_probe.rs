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
use crate::audit_log::{Conclusion, Subject, next_sequence};

/// The topic whose write permission is granted and revoked.
// RENAME GUARDED PROTECTED_TOPIC
pub const GUARDED: &str = "guarded";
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
    writes: bool,
    /// Whether the latest request was a Produce request.
    last_was_produce: bool,
    next: u64,
    sent_at: Instant,
    /// The audit sequence number at which the latest request was sent.
    // RENAME sent sent_sequence
    sent: u64,
}

impl PermissionProbe {
    pub(super) fn new(writes: bool) -> Self {
        Self {
            writes,
            last_was_produce: false,
            next: 1,
            sent_at: Instant(0),
            sent: 0,
        }
    }

    fn batch(&mut self, context: &Context<'_>) -> Bytes {
        let value = Value(PRODUCER_NUMBER, self.next);
        self.next += 1;
        let form = wire::RecordShape {
            keys: None,
            tombstones: false,
            padding: 0,
        };
        wire::batch(context.now, [value].into_iter(), &form, None)
    }
}

impl Task for PermissionProbe {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if context.shared.is_stopping {
            return TaskAction::Done;
        }
        let place = (GUARDED.into(), 0);
        // Without the permission, the client receives no leader updates and keeps using the cached
        // leader.
        let leader = context.shared.leader(&place);
        let leader = leader.filter(|_| self.writes);
        self.last_was_produce = leader.is_some();
        let (to, frame) = match leader {
            Some(leader) => {
                let batch = self.batch(context);
                (leader.broker, wire::produce(&place, 1, batch))
            }
            None => {
                let to = context.shared.any_broker(context.random);
                (to, wire::topic_metadata(GUARDED))
            }
        };
        self.sent_at = context.now.instant;
        self.sent = next_sequence();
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
        let heard = outcome.and_then(|answer| match self.last_was_produce {
            true => wire::decode_produce(answer).map(drop),
            false => wire::decode_topic_metadata(answer),
        });
        let used = match heard {
            Ok(()) => Some(true),
            Err(Failure::Code(ErrorCode::TopicAuthorizationFailed)) => Some(false),
            Err(_) => None,
        };
        if used == Some(false) {
            let api = if self.last_was_produce {
                ApiKey::Produce
            } else {
                ApiKey::Metadata
            };
            let subject = Subject::new(api, Resource::topic(GUARDED), None);
            context
                .shared
                .record_audited(subject, self.sent, Conclusion::Denied);
        }
        let permission = &mut context.shared.permission;
        let wrong = used.and_then(|used| permission.check(self.sent_at, used));
        if let Some(wrong) = wrong {
            context.shared.report_violation(wrong);
        }
        let (least, most) = (Duration::from_millis(20), Duration::from_millis(300));
        context.random.between(least, most)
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
    fn check(&mut self, sent_at: Instant, was_allowed: bool) -> Option<String> {
        match was_allowed {
            true => self.allowed += 1,
            false => self.denied += 1,
        }
        let standing = self.applied.filter(|it| it.since < sent_at)?;
        let seconds = |at: Instant| at.0 as f64 / 1e9;
        let (asked, since) = (seconds(sent_at), seconds(standing.since));
        match (standing.is_granted, was_allowed) {
            (false, true) => Some(format!(
                "a request sent at {asked:.3} s was allowed, but all brokers had revoked the \
                 permission at {since:.3} s"
            )),
            (true, false) => Some(format!(
                "a request sent at {asked:.3} s was denied, but all brokers had granted the \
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
        for (given, since, used, is_wrong) in [
            (false, 10, true, true),
            (false, 10, false, false),
            (true, 10, false, true),
            (true, 10, true, false),
            (false, 30, true, false),
        ] {
            let since = Instant(since);
            let mut permission = PermissionChecker {
                applied: Some(AppliedPermission {
                    is_granted: given,
                    since,
                }),
                ..PermissionChecker::default()
            };
            let wrong = permission.check(Instant(20), used);
            assert_eq!(wrong.is_some(), is_wrong, "{wrong:?}");
            permission.applied = None;
            assert_eq!(permission.check(Instant(40), !given), None);
        }
    }
}
// RENAME all form shape
// RENAME all place partition
// RENAME all answer response
// RENAME all heard result
// RENAME all used was_allowed
// RENAME all wrong violation
// RENAME all standing applied
// RENAME all asked sent
// RENAME all given is_granted
// RENAME all least min
// RENAME all most max
