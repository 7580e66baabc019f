//! Validates changes to a group's dynamic configuration against the node's limits.

use std::collections::{BTreeMap, BTreeSet};

use crate::broker::BrokerConfig;
use crate::error::ConfigError;
use crate::group_values::limit_key;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::share_groups::OffsetReset;
use crate::table::group_setting;

/// The prefixes of the settings of each group protocol.
const PROTOCOLS: [&str; 3] = ["consumer", "share", "streams"];

/// A node's static `group.*` settings, which supply the defaults and limits of group overrides.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct GroupLimits(BTreeMap<String, String>);

/// One end of a setting's allowed range, and the broker setting that defines it.
struct Limit {
    value: i64,
    broker_key: &'static str,
}

impl GroupLimits {
    pub fn of(config: &BrokerConfig) -> Self {
        let entries = config.static_values();
        let entries = entries.filter(|(key, _)| key.starts_with("group."));
        let entries = entries.map(|(key, value)| (key.to_owned(), value.to_owned()));
        Self(entries.collect())
    }

    /// Validates one group override. Fails if the key is unknown, or the value is invalid or
    /// outside the node's limits.
    pub fn validate_override(&self, key: &str, value: &str) -> Result<(), ConfigError> {
        let Some(setting) = group_setting(key) else {
            let reason = format!("Unknown group config name: {key}");
            return Err(ConfigError::new(key, None, reason));
        };
        setting.validate(value)?;
        let value = value.trim();
        self.validate_range(key, key, value)?;
        match self.invalid_text_reason(key, value) {
            Some(reason) => Err(ConfigError::new(key, Some(value), reason)),
            None => Ok(()),
        }
    }

    /// Checks that a dynamic broker setting that supplies a group default is within its limits.
    pub fn validate_broker_default(&self, key: &str, value: &str) -> Result<(), ConfigError> {
        match key.strip_prefix("group.") {
            Some(group_key) if group_setting(group_key).is_some() => {
                self.validate_range(group_key, key, value.trim())
            }
            _ => Ok(()),
        }
    }

    /// Checks that the group's session timeout exceeds its heartbeat interval. `overrides` looks up
    /// a key in the group's resulting configuration.
    pub fn validate_heartbeat_intervals<'a>(
        &self,
        overrides: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<(), ConfigError> {
        for protocol in PROTOCOLS {
            let session_key = format!("{protocol}.session.timeout.ms");
            let heartbeat_key = format!("{protocol}.heartbeat.interval.ms");
            if overrides(&session_key).is_none() && overrides(&heartbeat_key).is_none() {
                continue;
            }
            let [session, heartbeat] = [&session_key, &heartbeat_key]
                .map(|key| self.effective_number(key, overrides(key)));
            if session <= heartbeat {
                let reason = format!(
                    "{session_key} must be greater than {heartbeat_key}, but they would be \
                     {session} and {heartbeat}"
                );
                return Err(ConfigError::new(&session_key, None, reason));
            }
        }
        Ok(())
    }

    fn reader(&self) -> SettingsReader<'_, 'static> {
        SettingsReader {
            static_settings: &self.0,
            dynamic: &|_| None,
        }
    }

    /// Returns the minimum and maximum of a group setting, if the broker defines them.
    fn limits(&self, group_key: &str) -> [Option<Limit>; 2] {
        let [min, mut max] = ["min", "max"].map(|end| {
            let broker_key = limit_key(group_key, end)?;
            let value = self.reader().number(broker_key);
            Some(Limit { value, broker_key })
        });
        if let (Some(min), Some(max)) = (&min, &mut max) {
            max.value = max.value.max(min.value);
        }
        [min, max]
    }

    /// Returns the override, or else the broker's default, clamped to the limits.
    fn effective_number(&self, group_key: &str, group_override: Option<&str>) -> i64 {
        let parsed = group_override.and_then(|text| text.trim().parse().ok());
        let number = parsed.unwrap_or_else(|| self.reader().number(&format!("group.{group_key}")));
        let [min, max] = self.limits(group_key);
        let number = min.map_or(number, |min| min.value.max(number));
        max.map_or(number, |max| max.value.min(number))
    }

    /// Checks a number against the limits of `group_key`. An error names `reported_key`.
    fn validate_range(
        &self,
        group_key: &str,
        reported_key: &str,
        value: &str,
    ) -> Result<(), ConfigError> {
        let Ok(number) = value.parse::<i64>() else {
            return Ok(());
        };
        let (relation, limit) = match self.limits(group_key) {
            [Some(min), _] if number < min.value => ("at least", min),
            [_, Some(max)] if number > max.value => ("no more than", max),
            _ => return Ok(()),
        };
        let reason = format!("Value must be {relation} {}", limit.value);
        Err(
            ConfigError::new(reported_key, Some(value), reason).remedy(format!(
                "To allow it, change {} on all brokers and controllers",
                limit.broker_key
            )),
        )
    }

    /// Returns why a value is invalid, for the settings whose syntax the table cannot express.
    fn invalid_text_reason(&self, key: &str, value: &str) -> Option<String> {
        match key {
            "share.auto.offset.reset" if OffsetReset::parse(value).is_none() => Some(
                "Expected earliest, latest, or by_duration: followed by an ISO 8601 duration"
                    .to_owned(),
            ),
            "errors.deadletterqueue.topic.name" if value.starts_with("__") => {
                Some("The topic name must not start with two underscores".to_owned())
            }
            "streams.rack.aware.assignment.tags" if !value.is_empty() => {
                let distinct: BTreeSet<&str> = list(value).collect();
                (distinct.len() != value.split(',').count())
                    .then(|| "Tags must be distinct and not empty".to_owned())
            }
            "streams.assignor.name" => {
                let assignors = self.reader().required("group.streams.assignors");
                let is_known = list(&assignors).any(|name| name == value);
                (!is_known).then(|| format!("String must be one of: {assignors}"))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    fn limits(text: &str) -> GroupLimits {
        let properties = Properties::parse(text).expect("valid syntax");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect(text);
        GroupLimits::of(&config)
    }

    #[test]
    fn overrides_are_validated_as_in_kafka() {
        for (key, valid, invalid) in [
            ("consumer.session.timeout.ms", "45000", "44999"),
            ("consumer.session.timeout.ms", " 60000 ", "60001"),
            ("consumer.heartbeat.interval.ms", "15000", "5s"),
            ("consumer.assignment.interval.ms", "0", "15001"),
            ("share.record.lock.duration.ms", "15000", "14999"),
            ("share.delivery.count.limit", "10", "11"),
            ("share.partition.max.record.locks", "4000", "4001"),
            ("share.isolation.level", "read_committed", "committed"),
            ("share.auto.offset.reset", "earliest", "none"),
            ("streams.num.standby.replicas", "2", "3"),
            ("streams.num.warmup.replicas", "20", "21"),
            ("streams.task.offset.interval.ms", "15000", "14999"),
            ("streams.rack.aware.assignment.tags", "a, b", "a, a"),
            ("streams.assignor.name", "sticky", "other"),
            ("errors.deadletterqueue.topic.name", "dlq.a", "__a"),
        ] {
            let validate = |value| GroupLimits::default().validate_override(key, value);
            assert_eq!(validate(valid), Ok(()));
            assert!(validate(invalid).is_err(), "{key}={invalid}");
        }
        let unknown = GroupLimits::default().validate_override("session.timeout.ms", "45000");
        assert!(unknown.is_err());
    }

    #[test]
    fn range_error_names_the_limit_and_its_broker_setting() {
        let limits = limits("group.consumer.min.session.timeout.ms=6000");
        let validate = |value| limits.validate_override("consumer.session.timeout.ms", value);
        assert_eq!(validate("6000"), Ok(()));
        assert_eq!(
            validate("5999").expect_err("below the minimum").to_string(),
            "Invalid value 5999 for configuration consumer.session.timeout.ms: Value must be at \
             least 6000. To allow it, change group.consumer.min.session.timeout.ms on all brokers \
             and controllers"
        );
    }

    #[test]
    fn session_timeout_must_exceed_the_inherited_heartbeat_interval() {
        let limits = limits("group.consumer.min.session.timeout.ms=1000");
        for (session_timeout, is_valid) in [("5001", true), ("5000", false)] {
            let result = limits.validate_heartbeat_intervals(|key| {
                (key == "consumer.session.timeout.ms").then_some(session_timeout)
            });
            assert_eq!(result.is_ok(), is_valid, "{result:?}");
        }
    }

    #[test]
    fn dynamic_broker_default_must_be_within_limits() {
        let validate = |key, value| GroupLimits::default().validate_broker_default(key, value);
        let key = "group.consumer.assignment.interval.ms";
        assert_eq!(validate(key, "15000"), Ok(()));
        assert!(validate(key, "15001").is_err());
        assert_eq!(validate("log.retention.ms", "15001"), Ok(()));
    }
}
