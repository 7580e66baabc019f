//! Typed settings of the consumer group protocol (KIP-848), and their per-group overrides.
//!
//! Kafka does not start if these settings are inconsistent. Earlier Highwater releases ignored them
//! and so accepted such files. To keep those files working, an unusable value is replaced with the
//! nearest usable one and reported as a warning.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::error::Warning;
use crate::read::SettingsReader;
use crate::setting::list;

pub(crate) const PROTOCOLS: &str = "group.coordinator.rebalance.protocols";
const ASSIGNORS: &str = "group.consumer.assignors";
const MIGRATION_POLICY: &str = "group.consumer.migration.policy";

/// The name of each built-in assignor, and the Java class that implements it in Kafka.
const BUILT_IN_ASSIGNORS: [(&str, &str); 2] = [
    (
        "uniform",
        "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
    ),
    (
        "range",
        "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
    ),
];

/// The keys of a duration that has a broker default, broker limits and a per-group override.
pub(crate) struct DurationKeys {
    pub(crate) group: &'static str,
    pub(crate) broker: &'static str,
    pub(crate) min: &'static str,
    pub(crate) max: &'static str,
}

pub(crate) const SESSION_TIMEOUT: DurationKeys = DurationKeys {
    group: "consumer.session.timeout.ms",
    broker: "group.consumer.session.timeout.ms",
    min: "group.consumer.min.session.timeout.ms",
    max: "group.consumer.max.session.timeout.ms",
};
pub(crate) const HEARTBEAT_INTERVAL: DurationKeys = DurationKeys {
    group: "consumer.heartbeat.interval.ms",
    broker: "group.consumer.heartbeat.interval.ms",
    min: "group.consumer.min.heartbeat.interval.ms",
    max: "group.consumer.max.heartbeat.interval.ms",
};
pub(crate) const ASSIGNMENT_INTERVAL: DurationKeys = DurationKeys {
    group: "consumer.assignment.interval.ms",
    broker: "group.consumer.assignment.interval.ms",
    min: "group.consumer.min.assignment.interval.ms",
    max: "group.consumer.max.assignment.interval.ms",
};

/// Broker settings of the consumer group protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupConfig {
    /// Whether `group.coordinator.rebalance.protocols` contains `consumer`.
    pub is_enabled: bool,
    /// `group.consumer.max.size`.
    pub members_max: u32,
    /// Names of the enabled assignors, starting with the default. Never empty.
    pub assignors: Vec<&'static str>,
    pub migration_policy: MigrationPolicy,
    pub regex_refresh_interval: Duration,
    pub(crate) session_timeout: BoundedMillis,
    pub(crate) heartbeat_interval: BoundedMillis,
    pub(crate) assignment_interval: BoundedMillis,
}

/// The directions in which a group with members may change its protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationPolicy {
    Bidirectional,
    /// Only from the classic protocol to the consumer protocol.
    Upgrade,
    /// Only from the consumer protocol to the classic protocol.
    Downgrade,
    Disabled,
}

impl MigrationPolicy {
    fn parse(text: &str) -> Option<Self> {
        match text.to_ascii_lowercase().as_str() {
            "bidirectional" => Some(Self::Bidirectional),
            "upgrade" => Some(Self::Upgrade),
            "downgrade" => Some(Self::Downgrade),
            "disabled" => Some(Self::Disabled),
            _ => None,
        }
    }
}

/// The settings of one group after its overrides are applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EffectiveGroupConfig {
    pub session_timeout: Duration,
    /// Always shorter than the session timeout.
    pub heartbeat_interval: Duration,
    /// Minimum time between two target assignments.
    pub assignment_interval: Duration,
}

/// A default duration in milliseconds, and the non-empty range of valid group overrides.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BoundedMillis {
    pub(crate) default: i64,
    pub(crate) range: RangeInclusive<i64>,
}

impl BoundedMillis {
    /// Returns the override clamped to the range, or the default if there is no numeric override.
    /// A stored override can be out of range because the limits have changed since it was set.
    fn resolve(&self, group_override: Option<&str>) -> Duration {
        let parsed = group_override.and_then(|text| text.trim().parse::<i64>().ok());
        let millis = parsed.unwrap_or(self.default);
        let millis = millis.clamp(*self.range.start(), *self.range.end());
        Duration::from_millis(millis.unsigned_abs())
    }
}

impl ConsumerGroupConfig {
    /// Returns the settings of a group. `overrides` looks up a key in its dynamic configuration.
    pub fn for_group<'a>(
        &self,
        overrides: impl Fn(&str) -> Option<&'a str>,
    ) -> EffectiveGroupConfig {
        let resolve = |bounded: &BoundedMillis, key| bounded.resolve(overrides(key));
        let session_timeout = resolve(&self.session_timeout, SESSION_TIMEOUT.group);
        let mut heartbeat_interval = resolve(&self.heartbeat_interval, HEARTBEAT_INTERVAL.group);
        if heartbeat_interval >= session_timeout {
            // Otherwise every member would be removed between two of its heartbeats.
            heartbeat_interval = session_timeout / 3;
        }
        EffectiveGroupConfig {
            session_timeout,
            heartbeat_interval,
            assignment_interval: resolve(&self.assignment_interval, ASSIGNMENT_INTERVAL.group),
        }
    }
}

pub(crate) fn read_consumer_group_config(
    read: &SettingsReader<'_, '_>,
    warnings: &mut Vec<Warning>,
) -> ConsumerGroupConfig {
    let protocols = read.required(PROTOCOLS);
    if !list(&protocols).any(|protocol| protocol == "classic") {
        let effect = "does not contain classic, but that protocol cannot be disabled";
        warnings.push(Warning::new(PROTOCOLS, effect));
    }
    let config = ConsumerGroupConfig {
        is_enabled: list(&protocols).any(|protocol| protocol == "consumer"),
        members_max: read.number("group.consumer.max.size"),
        assignors: read_assignors(read, warnings),
        migration_policy: read_migration_policy(read, warnings),
        regex_refresh_interval: read.duration("group.consumer.regex.refresh.interval.ms"),
        session_timeout: read_bounded_millis(read, &SESSION_TIMEOUT, warnings),
        heartbeat_interval: read_bounded_millis(read, &HEARTBEAT_INTERVAL, warnings),
        assignment_interval: read_bounded_millis(read, &ASSIGNMENT_INTERVAL, warnings),
    };
    let heartbeat_ms = config.heartbeat_interval.default;
    if heartbeat_ms >= config.session_timeout.default {
        let effect = format!(
            "is {heartbeat_ms}, but must be less than {}: {} applies",
            SESSION_TIMEOUT.broker,
            config.for_group(|_| None).heartbeat_interval.as_millis()
        );
        warnings.push(Warning::new(HEARTBEAT_INTERVAL.broker, effect));
    }
    config
}

fn read_bounded_millis(
    read: &SettingsReader<'_, '_>,
    keys: &DurationKeys,
    warnings: &mut Vec<Warning>,
) -> BoundedMillis {
    let mut replace = |key: &str, value: i64, relation: &str, limit_key: &str, limit: i64| {
        let effect = format!("is {value}, {relation} {limit_key}: {limit} applies");
        warnings.push(Warning::new(key, effect));
        limit
    };
    let min: i64 = read.number(keys.min);
    let max = match read.number(keys.max) {
        max if max < min => replace(keys.max, max, "below", keys.min, min),
        max => max,
    };
    let default = match read.number(keys.broker) {
        value if value < min => replace(keys.broker, value, "below", keys.min, min),
        value if value > max => replace(keys.broker, value, "above", keys.max, max),
        value => value,
    };
    BoundedMillis {
        default,
        range: min..=max,
    }
}

fn read_assignors(read: &SettingsReader<'_, '_>, warnings: &mut Vec<Warning>) -> Vec<&'static str> {
    let mut assignors = Vec::new();
    for entry in list(&read.required(ASSIGNORS)) {
        let mut built_in = BUILT_IN_ASSIGNORS.into_iter();
        match built_in.find(|(name, class)| [*name, *class].contains(&entry)) {
            Some((name, _)) if assignors.contains(&name) => {}
            Some((name, _)) => assignors.push(name),
            None => warnings.push(Warning::new(
                ASSIGNORS,
                format!(
                    "contains {entry:?}, which is ignored: Java classes cannot be loaded, and the \
                     built-in assignors are uniform and range"
                ),
            )),
        }
    }
    if assignors.is_empty() {
        let effect = "contains no built-in assignor: uniform,range applies";
        warnings.push(Warning::new(ASSIGNORS, effect));
        assignors.extend(BUILT_IN_ASSIGNORS.map(|(name, _)| name));
    }
    assignors
}

fn read_migration_policy(
    read: &SettingsReader<'_, '_>,
    warnings: &mut Vec<Warning>,
) -> MigrationPolicy {
    let text = read.required(MIGRATION_POLICY);
    MigrationPolicy::parse(&text).unwrap_or_else(|| {
        let effect = format!(
            "is {text:?}, but must be bidirectional, upgrade, downgrade or disabled: bidirectional \
             applies"
        );
        warnings.push(Warning::new(MIGRATION_POLICY, effect));
        MigrationPolicy::Bidirectional
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BrokerConfig, Properties};

    fn load(text: &str) -> (BrokerConfig, Vec<String>) {
        let properties = Properties::parse(text).expect("valid syntax");
        let (config, warnings) = BrokerConfig::from_properties(&properties, "box").expect(text);
        (config, warnings.iter().map(Warning::to_string).collect())
    }

    /// Returns a group's session timeout, heartbeat interval and assignment interval.
    fn effective_millis(config: &BrokerConfig, overrides: &[(&str, &str)]) -> [u128; 3] {
        let group = config.consumer_group.for_group(|key| {
            let entry = overrides.iter().find(|(name, _)| *name == key);
            entry.map(|(_, value)| *value)
        });
        let durations = [
            group.session_timeout,
            group.heartbeat_interval,
            group.assignment_interval,
        ];
        durations.map(|duration| duration.as_millis())
    }

    #[test]
    fn defaults_match_kafka() {
        let (config, warnings) = load("");
        assert_eq!(warnings, [""; 0]);
        assert_eq!(effective_millis(&config, &[]), [45_000, 5_000, 1_000]);
        let group = config.consumer_group;
        assert!(group.is_enabled);
        assert_eq!(group.assignors, ["uniform", "range"]);
        assert_eq!(group.migration_policy, MigrationPolicy::Bidirectional);
    }

    #[test]
    fn group_overrides_are_clamped_to_broker_limits() {
        let (config, _) = load("");
        let in_range = [
            (SESSION_TIMEOUT.group, " 50000 "),
            (HEARTBEAT_INTERVAL.group, "6000"),
            (ASSIGNMENT_INTERVAL.group, "0"),
        ];
        assert_eq!(effective_millis(&config, &in_range), [50_000, 6_000, 0]);
        let invalid = [
            (SESSION_TIMEOUT.group, "90000"),
            (HEARTBEAT_INTERVAL.group, "-1"),
            (ASSIGNMENT_INTERVAL.group, "soon"),
        ];
        assert_eq!(effective_millis(&config, &invalid), [60_000, 5_000, 1_000]);
    }

    #[test]
    fn dynamic_assignment_interval_is_clamped_to_broker_limits() {
        let (config, _) = load("");
        for (value, expected) in [("250", 250), ("99000", 15_000)] {
            let changed =
                config.with_dynamic(|key| (key == ASSIGNMENT_INTERVAL.broker).then_some(value));
            assert_eq!(effective_millis(&changed, &[])[2], expected);
        }
    }

    #[test]
    fn inconsistent_durations_are_corrected_with_a_warning() {
        let cases = [
            (
                "group.consumer.session.timeout.ms=10000",
                "is 10000, below group.consumer.min.session.timeout.ms: 45000 applies",
                [45_000, 5_000, 1_000],
            ),
            (
                "group.consumer.heartbeat.interval.ms=20000",
                "is 20000, above group.consumer.max.heartbeat.interval.ms: 15000 applies",
                [45_000, 15_000, 1_000],
            ),
            (
                "group.consumer.max.session.timeout.ms=30000",
                "is 30000, below group.consumer.min.session.timeout.ms: 45000 applies",
                [45_000, 5_000, 1_000],
            ),
            (
                "group.consumer.min.session.timeout.ms=1\ngroup.consumer.session.timeout.ms=3000",
                "is 5000, but must be less than group.consumer.session.timeout.ms: 1000 applies",
                [3_000, 1_000, 1_000],
            ),
        ];
        for (text, warning, expected) in cases {
            let (config, warnings) = load(text);
            assert_eq!(warnings.len(), 1, "{warnings:?}");
            assert!(warnings[0].ends_with(warning), "{warnings:?}");
            assert_eq!(effective_millis(&config, &[]), expected, "{text}");
        }
    }

    #[test]
    fn custom_assignor_classes_are_skipped_with_a_warning() {
        let range_class = BUILT_IN_ASSIGNORS[1].1;
        let (config, warnings) = load(&format!("{ASSIGNORS}=com.example.Mine,{range_class},range"));
        assert_eq!(config.consumer_group.assignors, ["range"]);
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        assert!(warnings[0].contains("\"com.example.Mine\", which is ignored"));

        let (config, warnings) = load(&format!("{ASSIGNORS}=com.example.Mine"));
        assert_eq!(config.consumer_group.assignors, ["uniform", "range"]);
        assert_eq!(warnings.len(), 2, "{warnings:?}");
    }

    #[test]
    fn unknown_migration_policy_falls_back_to_the_default() {
        for (value, expected, warning_count) in [
            ("UPGRADE", MigrationPolicy::Upgrade, 0),
            ("downgrade", MigrationPolicy::Downgrade, 0),
            ("Disabled", MigrationPolicy::Disabled, 0),
            ("sideways", MigrationPolicy::Bidirectional, 1),
        ] {
            let (config, warnings) = load(&format!("{MIGRATION_POLICY}={value}"));
            assert_eq!(config.consumer_group.migration_policy, expected);
            assert_eq!(warnings.len(), warning_count, "{warnings:?}");
        }
    }

    #[test]
    fn only_the_consumer_protocol_can_be_disabled() {
        let (config, warnings) = load(&format!("{PROTOCOLS}=classic"));
        assert!(!config.consumer_group.is_enabled);
        assert_eq!(warnings, [""; 0]);

        let (config, warnings) = load(&format!("{PROTOCOLS}=consumer"));
        assert!(config.consumer_group.is_enabled);
        assert!(warnings[0].contains("cannot be disabled"), "{warnings:?}");
    }
}
