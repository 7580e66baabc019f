//! Adds time-based and size-based retention to a plan.

use std::time::Duration;

use environment_sim::Random;

use super::plan::{Plan, random_choice, random_millis};

/// The topic whose producers exceed its retention limits.
pub const RETENTION_TOPIC: &str = "retained";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Retention {
    /// `retention.ms`.
    pub age_max: Duration,
    /// `retention.bytes`.
    pub bytes_max: u64,
    /// Whether the compacted topic has the same limits.
    pub applies_to_compacted: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetainedTopic {
    pub limits: Retention,
    pub configs: Vec<(String, String)>,
}

impl Plan {
    /// Adds a topic whose producers exceed its retention limits, and sometimes applies the same
    /// limits to the compacted topic. The compacted topic keeps tombstones for longer than any
    /// injected clock skew. Also enables compaction of the offsets topic, unless the plan injects
    /// corruption.
    pub(super) fn add_retention(&mut self, random: &mut Random) {
        let limits = Retention {
            age_max: random_millis(random, 3_000, 15_000),
            bytes_max: 4_000 + random.below(40_000),
            applies_to_compacted: random.below(4) == 0,
        };
        let check_ms = random_millis(random, 500, 3_000).as_millis();
        let line = format!("log.retention.check.interval.ms={check_ms}");
        self.properties.push(line);
        let age_max = limits.age_max.as_millis().to_string();
        let bytes_max = limits.bytes_max.to_string();
        let segment_ms = random_millis(random, 300, 3_000).as_millis().to_string();
        let delay_ms = random_millis(random, 100, 3_000).as_millis().to_string();
        let limit_configs = [
            ("retention.ms", age_max.as_str()),
            ("retention.bytes", bytes_max.as_str()),
        ];
        let segment_configs = [
            ("segment.ms", segment_ms.as_str()),
            ("file.delete.delay.ms", delay_ms.as_str()),
        ];
        let configs = self.topic_configs_with(&[limit_configs, segment_configs].concat());
        self.retention_topic = Some(RetainedTopic { limits, configs });
        if let Some(compacted) = &mut self.compacted_topic_configs {
            let mut set = |key: &str, value: &str| {
                compacted.retain(|(existing, _)| existing != key);
                compacted.push((key.to_owned(), value.to_owned()));
            };
            set("delete.retention.ms", DELETE_RETENTION_MS);
            if limits.applies_to_compacted {
                set("cleanup.policy", "compact,delete");
                limit_configs
                    .iter()
                    .for_each(|(key, value)| set(key, value));
            }
        }
        if self.has_consumer_group {
            self.compact_offsets_topic(random);
        }
    }

    /// Rolls segments often enough for the offsets topic to be compacted, unless the plan injects
    /// corruption.
    pub(super) fn compact_offsets_topic(&mut self, random: &mut Random) {
        if self.compacts_offsets_topic || self.has_corruption() {
            return;
        }
        let roll_ms = random_choice(random, &[2_000, 5_000, 9_000]);
        self.properties.extend([
            format!("log.roll.ms={roll_ms}"),
            "log.cleaner.min.cleanable.ratio=0.01".to_owned(),
        ]);
        self.compacts_offsets_topic = true;
    }
}

/// 30 days.
const DELETE_RETENTION_MS: &str = "2592000000";
