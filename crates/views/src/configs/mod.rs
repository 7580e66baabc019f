//! Describes and changes topic, group and broker settings.

mod preview;

use client::{ChangeMode, Cluster, ConfigChange, ConfigEntry, Resource};
use schemars::JsonSchema;
use serde::Serialize;
use settings::{hide_secret, may_hold_secret};

use crate::Failure;
pub use preview::{SettingPreview, preview};
pub use settings::HIDDEN;

/// Maximum number of topics that a warning names.
const LISTED_TOPICS_MAX: usize = 20;

/// The optional parts of a [`SettingList`].
#[derive(Clone, Copy, Debug)]
pub struct DescribeOptions {
    pub include_defaults: bool,
    pub documentation: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SettingList {
    pub settings: Vec<SettingValue>,
    /// Notes about values that the broker ignores.
    pub notes: Vec<String>,
    #[serde(skip)]
    pub omitted_defaults: usize,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SettingValue {
    pub key: String,
    /// Null if the setting is unset, and `(hidden)` if it is sensitive.
    pub value: Option<String>,
    /// The origin of the value, such as `topic`, `broker file` or `default`.
    pub source: &'static str,
    /// `live`, or `restart` if the setting cannot be changed dynamically.
    pub change: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub what_it_does: Option<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SettingChanges {
    /// The changes, such as `retention.ms=1000` or `retention.ms deleted`.
    pub changed: Vec<String>,
    pub dry_run: bool,
    #[serde(skip)]
    pub warning: Option<String>,
}

/// Changes settings. Sensitive values are hidden in the result.
pub fn alter(
    cluster: &mut Cluster,
    resource: &Resource,
    changes: &[ConfigChange],
    mode: ChangeMode,
) -> Result<SettingChanges, Failure> {
    cluster.alter_configs(resource, changes, mode)?;
    let show = |key: &str, value: &str| match is_secret(resource, key, value) {
        true => HIDDEN.to_owned(),
        false => value.to_owned(),
    };
    let describe = |change: &ConfigChange| match change {
        ConfigChange::Set(key, value) => format!("{key}={}", show(key, value)),
        ConfigChange::Delete(key) => format!("{key} deleted"),
        ConfigChange::Append(key, it) => format!("{} added to {key}", show(key, it)),
        ConfigChange::Subtract(key, it) => format!("{} removed from {key}", show(key, it)),
    };
    Ok(SettingChanges {
        changed: changes.iter().map(describe).collect(),
        dry_run: mode == ChangeMode::ValidateOnly,
        warning: match resource {
            Resource::AllBrokers => lower_min_isr_warning(cluster, changes),
            _ => None,
        },
    })
}

/// Reports the topics whose own `min.insync.replicas` is below a new cluster-wide value. Their
/// creator may not know of that setting, because it can be added automatically.
fn lower_min_isr_warning(cluster: &mut Cluster, changes: &[ConfigChange]) -> Option<String> {
    let minimum: usize = changes.iter().find_map(|change| match change {
        ConfigChange::Set(key, value) if key == "min.insync.replicas" => value.trim().parse().ok(),
        _ => None,
    })?;
    let values = cluster.topics(None).and_then(|topics| {
        let names = Vec::from_iter(topics.iter().map(|it| it.name.as_str()));
        cluster.topic_overrides(&names, "min.insync.replicas")
    });
    let is_lower = |value: &str| value.trim().parse().is_ok_and(|it: usize| it < minimum);
    let lower = match values {
        Ok(values) => values.into_iter().filter(|(_, it)| is_lower(it)),
        Err(error) => {
            return Some(format!(
                "cannot check for topics with a lower value: {error}"
            ));
        }
    };
    let mut topics: Vec<String> = lower.map(|(topic, _)| topic).collect();
    if topics.len() > LISTED_TOPICS_MAX {
        let omitted = topics.drain(LISTED_TOPICS_MAX..).count();
        topics.push(format!("and {omitted} more"));
    }
    (!topics.is_empty()).then(|| {
        format!(
            "these topics still have a lower value: {}. Raise each, or remove its override with \
             `highwater config delete topic TOPIC min.insync.replicas`",
            topics.join(", ")
        )
    })
}

pub fn describe(
    cluster: &mut Cluster,
    resource: &Resource,
    options: DescribeOptions,
) -> Result<SettingList, Failure> {
    let mut entries = cluster.describe_configs(resource)?;
    let total = entries.len();
    entries.retain(|entry| options.include_defaults || entry.source != "default");
    let note = |entry: &ConfigEntry| {
        let reason = ignored_setting_note(entry)?;
        Some(format!(
            "note: {}={}: {reason}",
            entry.name,
            entry.value.as_ref()?
        ))
    };
    let convert = |entry: ConfigEntry| SettingValue {
        value: match entry.sensitive {
            true => Some(HIDDEN.to_owned()),
            false => entry.value.map(|it| hide_secret(&entry.name, &it)),
        },
        key: entry.name,
        source: entry.source,
        change: if entry.read_only { "restart" } else { "live" },
        what_it_does: options
            .documentation
            .then(|| entry.documentation.unwrap_or_default()),
    };
    Ok(SettingList {
        omitted_defaults: total - entries.len(),
        notes: entries.iter().filter_map(note).collect(),
        settings: entries.into_iter().map(convert).collect(),
    })
}

/// Returns whether a value must be hidden, because of its key or its content.
pub fn is_secret(resource: &Resource, key: &str, value: &str) -> bool {
    is_sensitive(resource, key) || may_hold_secret(key, value)
}

/// Returns whether every value of a setting must be hidden. As in Kafka, this includes unknown
/// broker settings, which may belong to a plugin.
pub fn is_sensitive(resource: &Resource, key: &str) -> bool {
    let is_broker = matches!(resource, Resource::Broker(_) | Resource::AllBrokers);
    settings::find_broker_setting(key).map_or(is_broker, settings::Setting::is_sensitive)
}

/// Returns why the broker ignores a setting, or `None` if it does not. Only Highwater brokers are
/// checked; they are recognized by the documentation text that they return.
fn ignored_setting_note(entry: &ConfigEntry) -> Option<&'static str> {
    let is_highwater = settings::topic_setting(&entry.name)
        .or_else(|| settings::group_setting(&entry.name))
        .is_some_and(|setting| entry.documentation.as_deref() == Some(setting.doc));
    if is_highwater {
        settings::ignored_reason(&entry.name, entry.value.as_deref()?)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_unknown_broker_settings_are_sensitive() {
        let check = |key| is_sensitive(&Resource::Broker(1), key);
        assert!(check("ssl.key.password"));
        assert!(check("listener.name.a.plain.sasl.jaas.config"));
        assert!(check("plugin.token"));
        assert!(!check("listener.name.a.max.connections"));
        assert!(!check("log.retention.ms"));
    }
}
