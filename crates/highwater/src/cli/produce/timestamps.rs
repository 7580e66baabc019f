//! Warns about input timestamps that are probably wrong, or that make retention delete the records.

use client::{Cluster, Resource};

use crate::cli::{humanize, output, position};

/// The default of `retention.ms`, which is assumed if the topic's configs cannot be read.
const DEFAULT_RETENTION_MS: i64 = 7 * 24 * 60 * 60 * 1000;

/// Prints a warning for the first suspicious timestamp.
pub(super) struct TimestampCheck {
    /// Records with an earlier timestamp have already expired.
    expired_before_ms: i64,
    has_warned: bool,
}

impl TimestampCheck {
    pub(super) fn for_topic(cluster: &mut Cluster, topic: &str) -> Self {
        let configs = cluster.describe_configs(&Resource::Topic(topic.to_owned()));
        let configs = configs.unwrap_or_default();
        let find = |name| configs.iter().find(|it| it.name == name)?.value.as_deref();
        let retention_ms = find("retention.ms").and_then(|text| text.parse().ok());
        let retention_ms = retention_ms.unwrap_or(DEFAULT_RETENTION_MS);
        let can_expire = retention_ms >= 0
            && find("cleanup.policy").is_none_or(|policy| policy.contains("delete"))
            && find("message.timestamp.type") != Some("LogAppendTime");
        Self {
            expired_before_ms: match can_expire {
                true => position::now_ms().saturating_sub(retention_ms),
                false => 0,
            },
            has_warned: false,
        }
    }

    pub(super) fn warn_if_suspicious(&mut self, timestamp_ms: i64, line_number: u64) {
        let problem = if self.has_warned {
            return;
        } else if position::PROBABLY_SECONDS.contains(&timestamp_ms) {
            "It is probably in seconds instead of milliseconds"
        } else if (0..self.expired_before_ms).contains(&timestamp_ms) {
            "Retention may delete such records within minutes. Raise the topic's retention.ms"
        } else {
            return;
        };
        self.has_warned = true;
        output::print_warning(&format!(
            "line {line_number} has the timestamp {}. {problem}; --no-timestamps uses the current \
             time instead.",
            humanize::timestamp(timestamp_ms)
        ));
    }
}
