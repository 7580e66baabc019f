//! Resolves the settings of share groups and streams groups: a group's override, or else the
//! broker's default, within the broker's limits.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::consumer_groups::EffectiveGroupConfig;
use crate::read::SettingsReader;
use crate::setting::Kind;
use crate::table::{broker_setting, group_setting, group_settings};

/// A group's dynamic configuration.
pub(crate) type Overrides<'l, 'a> = &'l dyn Fn(&str) -> Option<&'a str>;

/// The default, minimum and maximum of each numeric group setting of one protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct GroupNumbers {
    protocol: &'static str,
    by_key: BTreeMap<&'static str, (i64, i64, i64)>,
}

/// Returns the broker setting that limits a group setting, if there is one. The limits of
/// `PROTOCOL.NAME` are named `group.PROTOCOL.min.NAME` and `group.PROTOCOL.max.NAME`.
pub(crate) fn limit_key(group_key: &str, end: &str) -> Option<&'static str> {
    let (protocol, name) = group_key.split_once('.')?;
    let key = format!("group.{protocol}.{end}.{}", name.trim_start_matches("num."));
    Some(broker_setting(&key)?.name)
}

/// Returns a group's override, unless it is invalid.
pub(crate) fn valid_override<'a>(overrides: Overrides<'_, 'a>, key: &str) -> Option<&'a str> {
    let value = overrides(key)?.trim();
    group_setting(key)?.validate(value).is_ok().then_some(value)
}

impl GroupNumbers {
    pub(crate) fn read(read: &SettingsReader<'_, '_>, protocol: &'static str) -> Self {
        let settings = group_settings().filter(|it| matches!(it.kind, Kind::Int | Kind::Long));
        let settings = settings.filter(|it| it.name.starts_with(protocol));
        let by_key = settings.map(|setting| {
            let limit = |end| limit_key(setting.name, end).map(|key| read.number::<i64>(key));
            let min = limit("min").unwrap_or(0);
            let max = limit("max").unwrap_or(i64::MAX).max(min);
            let default = read.number(&format!("group.{}", setting.name));
            (setting.name, (default, min, max))
        });
        Self {
            protocol,
            by_key: by_key.collect(),
        }
    }

    /// A stored override can be out of range, because the limits may have changed since it was set.
    pub(crate) fn number(&self, overrides: Overrides<'_, '_>, key: &str) -> i64 {
        let (default, min, max) = self.by_key[key];
        let value = overrides(key).and_then(|text| text.trim().parse().ok());
        value.unwrap_or(default).clamp(min, max)
    }

    pub(crate) fn duration(&self, overrides: Overrides<'_, '_>, key: &str) -> Duration {
        Duration::from_millis(self.number(overrides, key).unsigned_abs())
    }

    pub(crate) fn timing(&self, overrides: Overrides<'_, '_>) -> EffectiveGroupConfig {
        let duration = |name| self.duration(overrides, &format!("{}.{name}", self.protocol));
        let session_timeout = duration("session.timeout.ms");
        EffectiveGroupConfig {
            session_timeout,
            heartbeat_interval: match duration("heartbeat.interval.ms") {
                // Otherwise every member would be removed between two of its heartbeats.
                interval if interval >= session_timeout => session_timeout / 3,
                interval => interval,
            },
            assignment_interval: duration("assignment.interval.ms"),
        }
    }
}
