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

use super::{Ask, Context, Failure, Task, Turn, wire};
use crate::audit_log::{Conclusion, Subject, next_sequence};

/// The topic whose write permission is granted and revoked.
pub const GUARDED: &str = "guarded";
/// The producer number in the record values.
// RENAME NUMBER PRODUCER_NUMBER
const NUMBER: u32 = 5000;

/// The permission state that all brokers have applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Standing AppliedPermission
pub struct Standing {
    // RENAME given is_granted
    pub given: bool,
    /// When the last broker was observed to have applied it.
    pub since: Instant,
}

/// A client that sends Produce or Metadata requests for the guarded topic.
// RENAME Permitted PermissionProbe
pub(super) struct Permitted {
    writes: bool,
    /// Whether the latest request was a Produce request.
    // RENAME wrote last_was_produce
    wrote: bool,
    next: u64,
    // RENAME asked_at sent_at
    asked_at: Instant,
    /// The audit sequence number at which the latest request was sent.
    sent: u64,
}

impl Permitted {
    pub(super) fn new(writes: bool) -> Self {
        Self {
            writes,
            wrote: false,
            next: 1,
            asked_at: Instant(0),
            sent: 0,
        }
    }

    fn batch(&mut self, context: &Context<'_>) -> Bytes {
        let value = Value(NUMBER, self.next);
        self.next += 1;
        let form = wire::Form {
            keys: None,
            tombstones: false,
            padding: 0,
        };
        wire::batch(context.now, [value].into_iter(), &form, None)
    }
}

impl Task for Permitted {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        if context.shared.winds_down {
            return Turn::Done;
        }
        let place = (GUARDED.into(), 0);
        // Without the permission, the client receives no leader updates and keeps using the cached
        // leader.
        let leader = context.shared.leader(&place);
        let leader = leader.filter(|_| self.writes);
        self.wrote = leader.is_some();
        let (to, frame) = match leader {
            Some(leader) => {
                let batch = self.batch(context);
                (leader.broker, wire::produce(&place, 1, batch))
            }
            None => {
                let to = context.shared.any_broker(context.random);
                (to, wire::metadata_of(GUARDED))
            }
        };
        self.asked_at = context.now.instant;
        self.sent = next_sequence();
        Turn::Ask(Ask {
            to,
            frame,
            patience: Duration::from_secs(2),
        })
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let outcome = outcome.map_err(Failure::Call);
        let heard = outcome.and_then(|answer| match self.wrote {
            true => wire::produced(answer).map(drop),
            false => wire::described(answer),
        });
        let used = match heard {
            Ok(()) => Some(true),
            Err(Failure::Code(ErrorCode::TopicAuthorizationFailed)) => Some(false),
            Err(_) => None,
        };
        if used == Some(false) {
            let api = if self.wrote {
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
        let wrong = used.and_then(|used| permission.judge(self.asked_at, used));
        if let Some(wrong) = wrong {
            context.shared.contradict(wrong);
        }
        let (least, most) = (Duration::from_millis(20), Duration::from_millis(300));
        context.random.between(least, most)
    }
}

/// The applied permission state, and the number of allowed and denied requests.
#[derive(Debug, Default)]
// RENAME Permission PermissionChecker
pub(super) struct Permission {
    // RENAME standing applied
    pub(super) standing: Option<Standing>,
    // RENAME used allowed
    pub(super) used: u64,
    // RENAME refused denied
    pub(super) refused: u64,
}

impl Permission {
    /// Counts an allowed or denied request that was sent at `sent_at`. Returns a violation if the
    /// result contradicts the applied permission.
    // RENAME judge check
    // RENAME asked_at sent_at
    // RENAME used was_allowed
    fn judge(&mut self, asked_at: Instant, used: bool) -> Option<String> {
        match used {
            true => self.used += 1,
            false => self.refused += 1,
        }
        let standing = self.standing.filter(|it| it.since < asked_at)?;
        let seconds = |at: Instant| at.0 as f64 / 1e9;
        let (asked, since) = (seconds(asked_at), seconds(standing.since));
        match (standing.given, used) {
            (false, true) => Some(format!(
                "a request sent at {asked:.3} s was allowed, but all brokers had revoked the permission at {since:.3} s"
            )),
            (true, false) => Some(format!(
                "a request sent at {asked:.3} s was denied, but all brokers had granted the permission at {since:.3} s"
            )),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_is_checked_against_permission_applied_before_it() {
        for (given, since, used, is_wrong) in [
            (false, 10, true, true),
            (false, 10, false, false),
            (true, 10, false, true),
            (true, 10, true, false),
            (false, 30, true, false),
        ] {
            let since = Instant(since);
            let mut permission = Permission {
                standing: Some(Standing { given, since }),
                ..Permission::default()
            };
            let wrong = permission.judge(Instant(20), used);
            assert_eq!(wrong.is_some(), is_wrong, "{wrong:?}");
            permission.standing = None;
            assert_eq!(permission.judge(Instant(40), !given), None);
        }
    }
}
