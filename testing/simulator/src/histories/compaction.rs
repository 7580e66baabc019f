//! Adds compacted topics to a plan.

use environment_sim::Random;

use super::plan::{Plan, random_choice, random_millis};

/// The lowest `log.cleaner.io.max.bytes.per.second` that a plan uses.
const THROTTLED_CLEANER_RATE: &str = "20000";
/// 30 days, which is longer than any injected clock skew.
const DELETE_RETENTION_MS: &str = "2592000000";
/// Starts compaction and retention soon after a restart.
pub(super) const SHORT_TASK_DELAY: &str = "log.initial.task.delay.ms=1000";

impl Plan {
    /// Adds a compacted topic whose segments roll every few seconds.
    ///
    /// Corruption is never injected into this topic. The simulator recognizes a repair by the
    /// corrupt bytes being overwritten, and that may never happen if the replicas were compacted
    /// differently.
    pub(super) fn add_compaction(&mut self, random: &mut Random) {
        let rate = random_choice(
            random,
            &[THROTTLED_CLEANER_RATE, "1000000", "1.7976931348623157E308"],
        );
        for line in [
            "log.cleaner.backoff.ms=700".to_owned(),
            SHORT_TASK_DELAY.to_owned(),
            format!("log.cleaner.io.max.bytes.per.second={rate}"),
        ] {
            self.properties.push(line);
        }
        let segment_ms = random_millis(random, 700, 5_000).as_millis().to_string();
        let delay_ms = random_millis(random, 100, 3_000).as_millis().to_string();
        self.compacted_topic_configs = Some(self.topic_configs_with(&[
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0.01"),
            ("segment.ms", segment_ms.as_str()),
            ("file.delete.delay.ms", delay_ms.as_str()),
            ("delete.retention.ms", DELETE_RETENTION_MS),
        ]));
        // The recreation must happen between two steps of the cleaner.
        self.recreates_compacted = rate == THROTTLED_CLEANER_RATE;
    }

    /// Rolls segments often enough for the offsets topic to be compacted.
    pub(super) fn compact_offsets_topic(&mut self, random: &mut Random) {
        let roll_ms = random_choice(random, &[2_000, 5_000, 9_000]);
        self.properties.extend([
            format!("log.roll.ms={roll_ms}"),
            "log.cleaner.min.cleanable.ratio=0.01".to_owned(),
        ]);
        self.compacts_offsets_topic = true;
    }

    /// Returns the first topic's configuration without its segment settings, extended by
    /// `settings`.
    pub(super) fn topic_configs_with(&self, settings: &[(&str, &str)]) -> Vec<(String, String)> {
        let mut configs = self.topics[0].configs.clone();
        configs.retain(|(key, _)| !matches!(key.as_str(), "segment.ms" | "file.delete.delay.ms"));
        let settings = settings.iter().copied();
        configs.extend(settings.map(|(key, value)| (key.to_owned(), value.to_owned())));
        configs
    }
}
