//! Adds time-based and size-based retention to a plan.

use std::time::Duration;

use environment_sim::Random;

use super::compaction::SHORT_TASK_DELAY;
use super::plan::{Plan, random_millis, set_config};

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
    /// limits to the compacted topic.
    pub(super) fn add_retention(&mut self, random: &mut Random) {
        let limits = Retention {
            age_max: random_millis(random, 3_000, 15_000),
            bytes_max: 4_000 + random.below(40_000),
            applies_to_compacted: random.below(4) == 0,
        };
        let check_ms = random_millis(random, 500, 3_000).as_millis();
        let line = format!("log.retention.check.interval.ms={check_ms}");
        self.properties.push(line);
        self.ensure_property(SHORT_TASK_DELAY);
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
        if let Some(compacted) = &mut self.compacted_topic_configs
            && limits.applies_to_compacted
        {
            set_config(compacted, "cleanup.policy", "compact,delete");
            for (key, value) in limit_configs {
                set_config(compacted, key, value);
            }
        }
    }

    /// Adds a topic whose retention time is shorter than most of its transactions.
    pub(super) fn add_expiring_topic(&mut self, random: &mut Random) {
        let retention_ms = random_millis(random, 1_000, 3_000).as_millis().to_string();
        let segment_ms = random_millis(random, 500, 1_500).as_millis().to_string();
        self.expiring_topic_configs = Some(self.topic_configs_with(&[
            ("retention.ms", &retention_ms),
            ("segment.ms", &segment_ms),
            ("file.delete.delay.ms", "1000"),
        ]));
    }
}
