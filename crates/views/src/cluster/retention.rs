//! Reports brokers whose retention defaults differ from other brokers', or are not in effect.

use std::collections::BTreeMap;

use client::BrokerReports;
use metadata::AGREED_RETENTION_KEY;
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults, UpdateMode};

use crate::humanize;

/// Returns a warning for each setting on which the brokers disagree.
pub(super) fn warnings(reports: &BrokerReports) -> Vec<String> {
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    keys.filter_map(|key| warning(reports, key)).collect()
}

fn warning(reports: &BrokerReports, key: &str) -> Option<String> {
    let configured = brokers_by_value(reports, |values| {
        RetentionDefaults::normalized_value(key, |it| values.get(it).map(String::as_str))
    });
    let replaced = brokers_by_value(reports, |values| {
        let replaced = RetentionDefaults(values.get(AGREED_RETENTION_KEY)?);
        replaced.get(key).map(str::to_owned)
    });
    let effect = match replaced.is_empty() {
        true if configured.len() < 2 => return None,
        true => "and each leader applies its own to all replicas".to_owned(),
        false => format!(
            "but it is treated as {} until all registered brokers are running with the same value",
            replaced.join(", ")
        ),
    };
    let command = match settings::broker_setting(key)?.update {
        UpdateMode::ReadOnly => String::new(),
        _ => format!(", or run `highwater config set brokers {key}=VALUE`"),
    };
    Some(format!(
        "different retention: {key} is {}, {effect}; correct the brokers' settings{command}",
        configured.join(", ")
    ))
}

/// Returns `VALUE on BROKERS` for each value that responding brokers have.
fn brokers_by_value(
    reports: &BrokerReports,
    value_of: impl Fn(&BTreeMap<String, String>) -> Option<String>,
) -> Vec<String> {
    let mut brokers_by_value: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for (broker, report) in reports {
        if let Ok(report) = report
            && let Some(value) = value_of(&report.retention_settings)
        {
            brokers_by_value.entry(value).or_default().push(*broker);
        }
    }
    Vec::from_iter(brokers_by_value.iter().map(|(value, brokers)| {
        let value = if value.is_empty() { "empty" } else { value };
        format!("{value} on {}", humanize::nodes("broker", brokers))
    }))
}
