//! Notifications of changed ACLs, users and quotas, which Kafka's authorizer reads. They are deleted after a quarter of an hour, as
//! Kafka's brokers do.

use std::time::Duration;

use environment::{Answer, EnsembleError, Operation, Write};
use types::{Instant, Now};

use super::asking::Asked;
use super::znodes::paths;
use super::{Role, Zookeeper};
use crate::Effects;

/// How long a reader has at least.
const KEPT_FOR: Duration = Duration::from_secs(15 * 60);
/// Most that are deleted at a time, of each kind.
const DELETED_AT_ONCE: usize = 1_000;
/// What the names of notifications begin with.
const PREFIXES: [&str; 2] = ["acl_changes_", "config_change_"];

/// Which notifications were there when an active controller looked last.
#[derive(Debug)]
pub(super) struct OldNotifications {
    pub(super) look_at: Instant,
    seen: Vec<String>,
}

impl OldNotifications {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            look_at: now + KEPT_FOR,
            seen: Vec::new(),
        }
    }
}

impl Zookeeper {
    /// Deletes what was there the last time already, and looks what is there now.
    pub(super) fn delete_old_notifications(&mut self, now: Now, effects: &mut Effects) {
        let Role::Active(lead) = &mut self.role else {
            return;
        };
        let old = &mut lead.old_notifications;
        if old.look_at > now.instant {
            return;
        }
        old.look_at = now.instant + KEPT_FOR;
        for path in std::mem::take(&mut old.seen) {
            let version = None;
            let delete = Operation::Write(vec![Write::Delete { path, version }]);
            // Another process may have deleted it before.
            self.ask(Asked::Deletion, delete, effects);
        }
        for parent in paths::NOTIFICATIONS {
            let asked = Asked::Notifications(parent);
            self.ask(asked, Operation::Children(parent.to_owned()), effects);
        }
    }

    pub(super) fn on_notifications(&mut self, parent: &str, result: Result<Answer, EnsembleError>) {
        if let (Role::Active(lead), Ok(Answer::Children(names))) = (&mut self.role, result) {
            let is_one = |name: &String| PREFIXES.iter().any(|prefix| name.starts_with(prefix));
            let names = names.iter().filter(|name| is_one(name));
            let paths = names.take(DELETED_AT_ONCE);
            let paths = paths.map(|name| format!("{parent}/{name}"));
            lead.old_notifications.seen.extend(paths);
        }
    }
}
