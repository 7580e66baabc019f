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

/// Validates all overrides of a topic, individually and in combination. Returns the first error.
// RENAME local most max_lag
pub fn validate_topic_all<'a>(
    settings: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<(), ConfigError> {
    let (mut least, mut most) = (None, None);
    for (key, value) in settings {
        validate_topic(key, value)?;
        match key {
            "min.compaction.lag.ms" => least = value.trim().parse::<i64>().ok(),
            "max.compaction.lag.ms" => most = value.trim().parse::<i64>().ok(),
            _ => {}
        }
    }
    match (least, most) {
        (Some(least), Some(most)) if least > most => Err(ConfigError::new(
            "min.compaction.lag.ms",
            None,
            format!(
                "conflict topic config setting min.compaction.lag.ms ({least}) > \
                 max.compaction.lag.ms ({most})"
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
            // The change would be stored but never applied.
            Some(setting) if setting.name == "ssl.principal.mapping.rules" => {
                Err(needs_restart(key))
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
        UpdateMode::ReadOnly => return Err(needs_restart(key)),
        UpdateMode::PerBroker if scope == DynamicScope::AllBrokers => {
            let reason = format!("Cannot update these configs at default cluster level: [{key}]");
            return Err(ConfigError::new(key, None, reason).remedy("Set it for each broker"));
        }
        _ => {}
    }
    setting.validate(value)?;
    reject_unsupported(setting, value)
}

// RENAME needs_restart restart_required_error
fn needs_restart(key: &str) -> ConfigError {
    let reason = format!("Cannot update these configs dynamically: [{key}]");
    ConfigError::new(key, None, reason)
        .remedy("Set it in the broker's properties file and restart the broker")
}

/// Thread pool settings. As in Kafka, one dynamic change may at most double or halve them.
// RENAME THREADS THREAD_POOL_SETTINGS
const THREADS: [&str; 10] = [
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
    pub fn validate_thread_step(&self, current: &str, value: &str) -> Result<(), ConfigError> {
        let number = |text: &str| text.trim().parse::<i64>().ok();
        let (Some(from), Some(to)) = (number(current), number(value)) else {
            return Ok(());
        };
        let may_be = from / 2..=from.saturating_mul(2);
        if !THREADS.contains(&self.name) || may_be.contains(&to) || from < 1 {
            return Ok(());
        }
        let reason = format!(
            "A running broker changes its number of threads in steps: from {from} to {} at least \
             and {} at most",
            may_be.start().max(&1),
            may_be.end()
        );
        Err(ConfigError::new(self.name, Some(value), reason)
            .remedy("Change it in several steps, or in the properties file and restart the broker"))
    }
}

/// Rejects a per-broker setting that Highwater ignores, such as an unused security setting.
fn reject_ignored(setting: &Setting, key: &str) -> Result<(), ConfigError> {
    match (setting.update, setting.treatment) {
        (UpdateMode::PerBroker, Treatment::Ignored(why)) => {
            let reason = format!("Cannot set {key}: {why}");
            Err(ConfigError::new(key, None, reason))
        }
        _ => Ok(()),
    }
}

fn reject_unsupported(setting: &Setting, value: &str) -> Result<(), ConfigError> {
    match setting.treatment {
        Treatment::Rejected(why) if !setting.is_default(value) => {
            Err(ConfigError::new(setting.name, Some(value), why))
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
            let checked = io.validate_thread_step(from, to);
            assert_eq!(checked.is_ok(), is_accepted, "{from} to {to}");
        }
        let other = broker_setting("message.max.bytes").expect("a setting");
        let most = i64::MAX.to_string();
        assert!(other.validate_thread_step(&most, "17").is_ok());
    }

    #[test]
    fn dynamic_validation_agrees_with_file_validation() {
        let live = |setting: &&Setting| {
            let ignored = matches!(setting.treatment, Treatment::Ignored(_));
            match setting.update {
                UpdateMode::ReadOnly => false,
                UpdateMode::PerBroker => !ignored,
                UpdateMode::ClusterWide => true,
            }
        };
        let mut refused = 0;
        for setting in broker_settings().filter(live) {
            for value in ["", "-5", "-1", "0", "1", "x"] {
                let mut properties = Properties::default();
                properties.set(setting.name, value);
                let of_file = BrokerConfig::from_properties(&properties, "box");
                for scope in [DynamicScope::OneBroker, DynamicScope::AllBrokers] {
                    let scope = match setting.update {
                        UpdateMode::PerBroker => DynamicScope::OneBroker,
                        _ => scope,
                    };
                    let live = validate_broker_dynamic(setting.name, value, scope);
                    assert_eq!(
                        live.is_ok(),
                        of_file.is_ok(),
                        "{}={value}: {live:?}",
                        setting.name
                    );
                }
                refused += usize::from(of_file.is_err());
            }
        }
        assert!(refused > 50, "{refused}");
        for key in ["log.retention.ms", "log.roll.ms"] {
            assert!(
                validate_broker_dynamic(key, "0", DynamicScope::AllBrokers).is_err(),
                "{key}"
            );
        }
    }
}
// RENAME all why explanation
// RENAME all least min_lag
// RENAME all may_be allowed_range
// RENAME all refused rejected
// RENAME all of_file static_result
