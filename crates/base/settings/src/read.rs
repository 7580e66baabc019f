//! Typed access to broker settings. Dynamic values take precedence over the file, and the file over
//! the defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::table::broker_setting;

/// Reads broker settings. Every requested name must be in the table.
pub(crate) struct SettingsReader<'l, 'a> {
    pub(crate) static_settings: &'l BTreeMap<String, String>,
    pub(crate) dynamic: &'l dyn Fn(&str) -> Option<&'a str>,
}

impl SettingsReader<'_, '_> {
    /// Returns the value in the properties file, unless it is empty.
    pub(crate) fn static_text(&self, name: &str) -> Option<&str> {
        self.static_settings
            .get(name)
            .map(String::as_str)
            .filter(|text| !text.is_empty())
    }

    /// Returns the valid value with the highest precedence.
    ///
    /// # Panics
    /// If the setting is not in the table.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        let Some(setting) = broker_setting(name) else {
            panic!("{name} is not in the table of settings");
        };
        let valid = |text: &&str| setting.validate(text).is_ok();
        (self.dynamic)(name)
            .map(str::trim)
            .filter(valid)
            .or_else(|| self.static_text(name).filter(valid))
            .or(setting.default)
    }

    /// Like [`Self::text`], for a setting that has a default.
    pub(crate) fn required(&self, name: &str) -> String {
        self.text(name).unwrap_or_default().to_owned()
    }

    pub(crate) fn boolean(&self, name: &str) -> bool {
        self.text(name)
            .is_some_and(|text| text.eq_ignore_ascii_case("true"))
    }

    fn long(&self, name: &str) -> i64 {
        let number = self.text(name).and_then(|text| text.parse().ok());
        number.unwrap_or_else(|| panic!("{name} has no default"))
    }

    /// Reads a floating-point number.
    pub(crate) fn fraction(&self, name: &str) -> f64 {
        let number = self.text(name).and_then(|text| text.parse().ok());
        number.unwrap_or_else(|| panic!("{name} has no default"))
    }

    /// Reads an integer, clamped to the range of `T`.
    pub(crate) fn number<T: TryFrom<i64> + ClampRange>(&self, name: &str) -> T {
        let number = self.long(name);
        T::try_from(number).unwrap_or(if number < 0 { T::LEAST } else { T::MOST })
    }

    /// Reads a limit. Returns `None` if it is negative.
    pub(crate) fn limit<T: TryFrom<i64> + ClampRange>(&self, name: &str) -> Option<T> {
        (self.long(name) >= 0).then(|| self.number(name))
    }

    /// Reads a duration in milliseconds. Negative values become zero.
    pub(crate) fn duration(&self, name: &str) -> Duration {
        Duration::from_millis(self.number(name))
    }

    /// Reads a duration in milliseconds. Returns `None` unless it is positive.
    pub(crate) fn positive_duration(&self, name: &str) -> Option<Duration> {
        (self.long(name) > 0).then(|| self.duration(name))
    }
}

/// The range to which an integer setting is clamped.
pub(crate) trait ClampRange {
    const LEAST: Self;
    const MOST: Self;
}

macro_rules! bound {
    ($($number:ty),*) => {
        $(impl ClampRange for $number {
            const LEAST: Self = <$number>::MIN;
            const MOST: Self = <$number>::MAX;
        })*
    };
}

bound!(u8, i16, i32, u32, i64, u64);

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties, broker_settings};

    /// Validation stops early if one of these settings is invalid.
    const PREREQUISITES: [&str; 8] = [
        "advertised.listeners",
        "listener.security.protocol.map",
        "inter.broker.listener.name",
        "security.inter.broker.protocol",
        "process.roles",
        "controller.listener.names",
        "controller.quorum.voters",
        "controller.quorum.bootstrap.servers",
    ];

    /// An invalid value is reported and then treated as unset, even if the setting has no default.
    #[test]
    fn invalid_values_in_all_settings_are_reported_without_panic() {
        for value in ["{{ variable }}", "6s", "0", "-1", "99999999999", ""] {
            for zookeeper in ["", "localhost"] {
                let mut properties = Properties::default();
                for setting in broker_settings() {
                    properties.set(setting.name, value);
                }
                PREREQUISITES
                    .into_iter()
                    .for_each(|key| properties.set(key, ""));
                properties.set("listeners", "PLAINTEXT://:9092");
                properties.set("zookeeper.connect", zookeeper);
                let errors =
                    BrokerConfig::from_properties(&properties, "box").expect_err("nonsense");
                assert!(errors.len() > 10, "{value}: {errors:?}");
            }
        }
    }
}
