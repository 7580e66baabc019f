//! Deletes old change notifications for ACLs, users and quotas. Kafka's authorizer reads these
//! znodes, and Kafka's brokers also expire them after 15 minutes.

use std::time::Duration;

use environment::{Operation, OperationResponse, Write, ZookeeperError};
use types::{Instant, Now};

use super::operations::OperationPurpose;
use super::znodes::paths;
use super::{Role, Zookeeper};
use crate::Effects;

/// Minimum time for which a notification is retained.
const RETENTION: Duration = Duration::from_secs(15 * 60);
/// Maximum number of notifications deleted per round under each parent.
const DELETIONS_PER_ROUND_MAX: usize = 1_000;
const NOTIFICATION_PREFIXES: [&str; 2] = ["acl_changes_", "config_change_"];

/// Notifications found by the last scan, which the next scan deletes.
#[derive(Debug)]
pub(super) struct OldNotifications {
    pub(super) next_scan_at: Instant,
    paths: Vec<String>,
}

impl OldNotifications {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            next_scan_at: now + RETENTION,
            paths: Vec::new(),
        }
    }
}

impl Zookeeper {
    /// Deletes the notifications found by the previous scan and starts a new scan, if one is due.
    pub(super) fn delete_old_notifications(&mut self, now: Now, effects: &mut Effects) {
        let Role::Active(active) = &mut self.role else {
            return;
        };
        let old = &mut active.old_notifications;
        if old.next_scan_at > now.instant {
            return;
        }
        old.next_scan_at = now.instant + RETENTION;
        for path in std::mem::take(&mut old.paths) {
            let version = None;
            let delete = Operation::Write(vec![Write::Delete { path, version }]);
            // Another process may already have deleted the znode.
            self.submit(OperationPurpose::Deletion, delete, effects);
        }
        for parent in paths::NOTIFICATION_PATHS {
            let purpose = OperationPurpose::Notifications(parent);
            self.submit(purpose, Operation::Children(parent.to_owned()), effects);
        }
    }

    pub(super) fn on_notifications(
        &mut self,
        parent: &str,
        result: Result<OperationResponse, ZookeeperError>,
    ) {
        if let (Role::Active(active), Ok(OperationResponse::Children(names))) =
            (&mut self.role, result)
        {
            let is_notification = |name: &String| {
                NOTIFICATION_PREFIXES
                    .iter()
                    .any(|prefix| name.starts_with(prefix))
            };
            let names = names.iter().filter(|name| is_notification(name));
            let paths = names.take(DELETIONS_PER_ROUND_MAX);
            let paths = paths.map(|name| format!("{parent}/{name}"));
            active.old_notifications.paths.extend(paths);
        }
    }
}
