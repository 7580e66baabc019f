//! Reports brokers whose retention defaults differ from other brokers', or are not in effect.

use std::collections::BTreeMap;

use client::{BrokerReport, BrokerReports};
use metadata::{AGREED_RETENTION_KEY, RETENTION_PAUSED};
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults, UpdateMode};

use crate::humanize;

/// Returns a warning if retention is paused, and for each setting on which the brokers disagree.
pub(super) fn warnings(reports: &BrokerReports) -> Vec<String> {
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let differences = keys.filter_map(|key| warning(reports, key));
    pause_warning(reports)
        .into_iter()
        .chain(differences)
        .collect()
}

fn pause_warning(reports: &BrokerReports) -> Option<String> {
    let is_paused = |report: &BrokerReport| {
        (report.retention_settings.get(AGREED_RETENTION_KEY))
            .is_some_and(|it| it == RETENTION_PAUSED)
    };
    let paused = (reports.iter()).filter(|(_, report)| report.as_ref().is_ok_and(is_paused));
    let paused = Vec::from_iter(paused.map(|(broker, _)| *broker));
    (!paused.is_empty()).then(|| {
        format!(
            "retention paused: the retention defaults delete nothing on {} while other registered \
             brokers have not reported theirs; start the brokers that are down, remove former ones \
             with `highwater cluster unregister ID`, and allow the brokers DescribeConfigs on the \
             cluster",
            humanize::nodes("broker", &paused)
        )
    })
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
