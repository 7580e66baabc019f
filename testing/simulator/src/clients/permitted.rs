//! Clients that use a permission whenever they can, and the promise that they are held to.
//!
//! From when every broker has applied that the permission is taken away, nobody may use it; from when every broker has applied that
//! it is given, nobody may be refused.

use std::time::Duration;

use authorizer_core::Resource;
use bytes::Bytes;
use environment::CallError;
use history::Value;
use protocol::{ApiKey, ErrorCode};
use types::Instant;

use super::{Ask, Context, Failure, Task, Turn, wire};
use crate::audit_log::{Conclusion, Subject, next_sequence};

/// The topic that the permission is for.
pub const GUARDED: &str = "guarded";
/// The number of the producer in its values.
const NUMBER: u32 = 5000;

/// What every broker has applied of the permission.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Standing {
    /// Whether it is given, or else taken away.
    pub given: bool,
    /// Since when all have applied that.
    pub since: Instant,
}

/// A client that writes to the topic, or asks any broker about it.
pub(super) struct Permitted {
    writes: bool,
    /// Whether it has written last, or else asked.
    wrote: bool,
    next: u64,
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
        // Who has no permission does not hear of new leaders, and asks the one that it knows.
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

/// What clients know of the permission.
#[derive(Debug, Default)]
pub(super) struct Permission {
    pub(super) standing: Option<Standing>,
    pub(super) used: u64,
    pub(super) refused: u64,
}

impl Permission {
    /// Takes note of a request that was sent at `asked_at`, and used the permission or was refused; what is wrong with that.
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
                "a request of {asked:.3} s used a permission, which all brokers had taken away since {since:.3} s"
            )),
            (true, false) => Some(format!(
                "a request of {asked:.3} s was refused a permission, which all brokers had given since {since:.3} s"
            )),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_permission_is_judged_by_what_all_brokers_had_applied_before_a_request() {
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
