//! Reports brokers whose default retention differs.
//!
//! Followers adopt their leader's log start offset. So a broker with a shorter retention, such as a
//! replacement with an outdated file, deletes records on all replicas once it leads.

use std::collections::BTreeMap;

use client::BrokerReports;

use crate::humanize;

/// Returns a warning for each setting on which the responding brokers disagree.
pub(super) fn warnings(reports: &BrokerReports) -> Vec<String> {
    let keys = [
        "log.retention.ms",
        "log.retention.bytes",
        "log.cleanup.policy",
    ];
    let warnings = keys.into_iter().filter_map(|key| warning(reports, key));
    warnings.collect()
}

fn warning(reports: &BrokerReports, key: &str) -> Option<String> {
    let mut brokers_by_value: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for (broker, report) in reports {
        if let Ok(report) = report
            && let Some(value) = effective_value(&report.retention_settings, key)
        {
            brokers_by_value.entry(value).or_default().push(*broker);
        }
    }
    let values = brokers_by_value
        .iter()
        .map(|(value, brokers)| format!("{value} on {}", humanize::nodes("broker", brokers)));
    (brokers_by_value.len() > 1).then(|| {
        format!(
            "different retention: {key} is {}, and each leader deletes records on all replicas; \
             correct the brokers' settings, or run `highwater config set brokers {key}=VALUE`",
            Vec::from_iter(values).join(", ")
        )
    })
}

/// Returns the value of `key` in a form that is equal for equivalent settings.
fn effective_value(values: &BTreeMap<String, String>, key: &str) -> Option<String> {
    let limit = |key: &str, unit: i64| {
        let value: i64 = values.get(key)?.trim().parse().ok()?;
        Some(value.saturating_mul(unit).max(-1).to_string())
    };
    match key {
        "log.retention.ms" => {
            let mut units = settings::topic_setting("retention.ms")?.synonyms.iter();
            units.find_map(|(key, unit)| limit(key, *unit))
        }
        "log.retention.bytes" => limit(key, 1),
        _ => {
            let mut policies = Vec::from_iter(values.get(key)?.split(',').map(str::trim));
            policies.sort_unstable();
            Some(policies.join(","))
        }
    }
}
