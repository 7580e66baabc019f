//! Validates dynamic changes to topic and broker settings.

use std::borrow::Cow;

use crate::error::ConfigError;
use crate::setting::{Setting, Treatment, UpdateMode};
use crate::table::{broker_setting, listener_setting, topic_setting};

/// Validates one topic override. Fails if the key is unknown, or the value is invalid or
/// unsupported.
pub fn validate_topic(key: &str, value: &str) -> Result<(), ConfigError> {
    let Some(setting) = topic_setting(key) else {
        return Err(ConfigError::new(
            key,
            None,
            format!("Unknown topic config name: {key}"),
        ));
    };
    setting.validate(value)?;
    reject_unsupported(setting, value)
}

/// Returns the nearest valid value if a stored topic override is out of range. An older version of
/// Kafka or Highwater may have accepted it.
pub fn corrected_topic_value(key: &str, value: &str) -> Option<String> {
    match topic_setting(key)?.nearest_valid(value)? {
        Cow::Owned(corrected) => Some(corrected),
        Cow::Borrowed(_) => None,
    }
}

/// Returns the current minimum if a topic override is valid only under Kafka 3's lower one.
pub fn raised_topic_minimum(key: &str, value: &str) -> Option<i64> {
    let (name, _) = topic_setting(key)?.synonyms.first()?;
    broker_setting(name)?.raised_minimum(value)
}

/// Validates all overrides of a topic, individually and in combination. Returns the first error.
pub fn validate_topic_overrides<'a>(
    settings: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<(), ConfigError> {
    let (mut min_lag, mut max_lag) = (None, None);
    for (key, value) in settings {
        validate_topic(key, value)?;
        match key {
            "min.compaction.lag.ms" => min_lag = value.trim().parse::<i64>().ok(),
            "max.compaction.lag.ms" => max_lag = value.trim().parse::<i64>().ok(),
            _ => {}
        }
    }
    match (min_lag, max_lag) {
        (Some(min_lag), Some(max_lag)) if min_lag > max_lag => Err(ConfigError::new(
            "min.compaction.lag.ms",
            None,
            format!(
                "conflict topic config setting min.compaction.lag.ms ({min_lag}) > \
                 max.compaction.lag.ms ({max_lag})"
            ),
        )),
        _ => Ok(()),
    }
}

/// The brokers that a dynamic setting applies to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DynamicScope {
    OneBroker,
    AllBrokers,
}

/// Validates a dynamic broker setting, for one broker or as a cluster default.
///
/// Fails if the setting requires a restart, cannot be a cluster default, or has an invalid or
/// unsupported value. Unknown keys accept any value, because they may belong to a plug-in.
pub fn validate_broker_dynamic(
    key: &str,
    value: &str,
    scope: DynamicScope,
) -> Result<(), ConfigError> {
    if key.trim().is_empty() {
        return Err(ConfigError::new(key, None, "A setting needs a name"));
    }
    let Some(setting) = broker_setting(key) else {
        return match listener_setting(key) {
            // Listeners read these rules only at startup, so a dynamic change would have no effect.
            Some(setting) if setting.name == "ssl.principal.mapping.rules" => {
                Err(restart_required_error(key))
            }
            Some(setting) => {
                reject_ignored(setting, key)?;
                setting.validate(value)
            }
            None => Ok(()),
        };
    };
    reject_ignored(setting, key)?;
    match setting.update {
        UpdateMode::ReadOnly => return Err(restart_required_error(key)),
        UpdateMode::PerBroker if scope == DynamicScope::AllBrokers => {
            let reason = format!("Cannot update these configs at default cluster level: [{key}]");
            return Err(ConfigError::new(key, None, reason).remedy("Set it for each broker"));
        }
        UpdateMode::ClusterOnly | UpdateMode::DynamicOnly if scope == DynamicScope::OneBroker => {
            let reason = format!("Cannot set {key} for a single broker");
            return Err(ConfigError::new(key, None, reason).remedy("Set it for all brokers"));
        }
        _ => {}
    }
    setting.validate(value)?;
    reject_unsupported(setting, value)
}

fn restart_required_error(key: &str) -> ConfigError {
    let reason = format!("Cannot update these configs dynamically: [{key}]");
    ConfigError::new(key, None, reason)
        .remedy("Set it in the broker's properties file and restart the broker")
}

/// Thread pool settings. As in Kafka, one dynamic change may at most double or halve them.
const THREAD_POOL_SETTINGS: [&str; 10] = [
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];

impl Setting {
    /// Fails if this setting is a thread count and `value` is more than double or less than half of
    /// `current`.
    pub fn validate_thread_count_change(
        &self,
        current: &str,
        value: &str,
    ) -> Result<(), ConfigError> {
        let number = |text: &str| text.trim().parse::<i64>().ok();
        let (Some(from), Some(to)) = (number(current), number(value)) else {
            return Ok(());
        };
        let allowed_range = from / 2..=from.saturating_mul(2);
        if !THREAD_POOL_SETTINGS.contains(&self.name) || allowed_range.contains(&to) || from < 1 {
            return Ok(());
        }
        let reason = format!(
            "A running broker changes its number of threads in steps: from {from} to {} at least \
             and {} at most",
            allowed_range.start().max(&1),
            allowed_range.end()
        );
        Err(ConfigError::new(self.name, Some(value), reason)
            .remedy("Change it in several steps, or in the properties file and restart the broker"))
    }
}

/// Rejects a per-broker setting that Highwater ignores, such as an unused security setting.
fn reject_ignored(setting: &Setting, key: &str) -> Result<(), ConfigError> {
    match (setting.update, setting.treatment) {
        (UpdateMode::PerBroker, Treatment::Ignored(explanation)) => {
            let reason = format!("Cannot set {key}: {explanation}");
            Err(ConfigError::new(key, None, reason))
        }
        _ => Ok(()),
    }
}

fn reject_unsupported(setting: &Setting, value: &str) -> Result<(), ConfigError> {
    match setting.treatment {
        Treatment::Rejected(explanation) if !setting.is_default(value) => {
            Err(ConfigError::new(setting.name, Some(value), explanation))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BrokerConfig, Properties, broker_settings};

    #[test]
    fn thread_count_can_at_most_double_or_halve() {
        let io = broker_setting("num.io.threads").expect("a setting");
        for (from, to, is_accepted) in [
            ("8", "16", true),
            ("8", "4", true),
            ("8", "17", false),
            ("8", "3", false),
            ("1", "2", true),
            ("8", "x", true),
        ] {
            let checked = io.validate_thread_count_change(from, to);
            assert_eq!(checked.is_ok(), is_accepted, "{from} to {to}");
        }
        let other = broker_setting("message.max.bytes").expect("a setting");
        let most = i64::MAX.to_string();
        assert!(other.validate_thread_count_change(&most, "17").is_ok());
    }

    #[test]
    fn dynamic_validation_agrees_with_file_validation() {
        let live = |setting: &&Setting| {
            let ignored = matches!(setting.treatment, Treatment::Ignored(_));
            match setting.update {
                UpdateMode::ReadOnly | UpdateMode::DynamicOnly => false,
                UpdateMode::PerBroker => !ignored,
                UpdateMode::ClusterWide | UpdateMode::ClusterOnly => true,
            }
        };
        let (broker, _) = BrokerConfig::from_properties(&Properties::default(), "box").unwrap();
        let mut rejected = 0;
        for setting in broker_settings().filter(live) {
            for value in ["", "-5", "-1", "0", "1", "x"] {
                let mut properties = Properties::default();
                properties.set(setting.name, value);
                let static_result = BrokerConfig::from_properties(&properties, "box");
                for scope in [DynamicScope::OneBroker, DynamicScope::AllBrokers] {
                    let scope = match setting.update {
                        UpdateMode::PerBroker => DynamicScope::OneBroker,
                        UpdateMode::ClusterOnly => DynamicScope::AllBrokers,
                        _ => scope,
                    };
                    let mut live = validate_broker_dynamic(setting.name, value, scope);
                    // The broker checks this setting against its log.dirs before it forwards it.
                    if setting.name == BrokerConfig::CORDONED_LOG_DIRS {
                        live = live.and_then(|()| broker.validate_cordoned_log_dirs(value));
                    }
                    assert_eq!(
                        live.is_ok(),
                        static_result.is_ok(),
                        "{}={value}: {live:?}",
                        setting.name
                    );
                }
                rejected += usize::from(static_result.is_err());
            }
        }
        assert!(rejected > 50, "{rejected}");
        for key in ["log.retention.ms", "log.roll.ms"] {
            assert!(
                validate_broker_dynamic(key, "0", DynamicScope::AllBrokers).is_err(),
                "{key}"
            );
        }
    }
}
