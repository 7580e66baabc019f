//! Typed settings of streams groups (KIP-1071), and their per-group overrides.

use std::time::Duration;

use crate::consumer_groups::{EffectiveGroupConfig, PROTOCOLS};
use crate::group_values::{GroupNumbers, valid_override};
use crate::read::SettingsReader;
use crate::setting::list;

/// Broker settings of streams groups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsGroupConfig {
    /// Whether `group.coordinator.rebalance.protocols` contains `streams`.
    pub is_enabled: bool,
    /// `group.streams.max.size`.
    pub members_max: usize,
    rack_aware_tags: String,
    numbers: GroupNumbers,
}

/// The settings of one streams group after its overrides are applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EffectiveStreamsConfig {
    pub timing: EffectiveGroupConfig,
    pub initial_delay: Duration,
    pub standby_count: usize,
    pub warmup_count: usize,
    pub acceptable_lag: i64,
    pub task_offset_interval: Duration,
    pub rack_aware_tags: Vec<String>,
}

impl StreamsGroupConfig {
    pub(crate) fn read(read: &SettingsReader<'_, '_>) -> Self {
        Self {
            is_enabled: list(&read.required(PROTOCOLS)).any(|it| it == "streams"),
            members_max: read.number::<u32>("group.streams.max.size") as usize,
            rack_aware_tags: read.required("group.streams.rack.aware.assignment.tags"),
            numbers: GroupNumbers::read(read, "streams"),
        }
    }

    /// Returns the settings of a group. `overrides` looks up a key in its dynamic configuration.
    pub fn for_group<'a>(
        &self,
        overrides: impl Fn(&str) -> Option<&'a str>,
    ) -> EffectiveStreamsConfig {
        let numbers = &self.numbers;
        let count = |key| usize::try_from(numbers.number(&overrides, key)).unwrap_or(0);
        let tags = valid_override(&overrides, "streams.rack.aware.assignment.tags");
        EffectiveStreamsConfig {
            timing: numbers.timing(&overrides),
            initial_delay: numbers.duration(&overrides, "streams.initial.rebalance.delay.ms"),
            standby_count: count("streams.num.standby.replicas"),
            warmup_count: count("streams.num.warmup.replicas"),
            acceptable_lag: numbers.number(&overrides, "streams.acceptable.recovery.lag"),
            task_offset_interval: numbers.duration(&overrides, "streams.task.offset.interval.ms"),
            rack_aware_tags: list(tags.unwrap_or(&self.rack_aware_tags))
                .map(str::to_owned)
                .collect(),
        }
    }
}
