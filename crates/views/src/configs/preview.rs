//! Compares the current and new value of a setting, and detects changes that delete records.

use client::{Cluster, ConfigSynonym, Resource};

use crate::Failure;

/// The effect of changing one setting. A value is `None` if it is unknown or depends on the broker.
#[derive(Clone, Debug)]
pub struct SettingPreview {
    pub key: String,
    pub old: Option<String>,
    pub new: Option<String>,
    /// The records that the change may delete. An unknown value is assumed to be the worst case.
    pub data_loss: Option<&'static str>,
    /// Whether the change may raise `min.insync.replicas`.
    pub raises_min_isr: bool,
}

/// Previews setting `key` to `value`, or removing its override if `value` is `None`.
pub fn preview(
    cluster: &mut Cluster,
    resource: &Resource,
    key: &str,
    value: Option<&str>,
) -> Result<SettingPreview, Failure> {
    let synonyms = cluster.config_synonyms(resource, key)?;
    let resolve = |synonym: Option<&ConfigSynonym>| match (synonym, resource) {
        (Some(synonym), _) => convert_unit(synonym, key),
        // Brokers omit a default that is in another unit, such as `log.retention.hours`.
        (None, Resource::Topic(_)) => Some(settings::topic_setting(key)?.default?.to_owned()),
        (None, _) => None,
    };
    let old = resolve(synonyms.first());
    let inherited = synonyms
        .iter()
        .find(|it| it.source != resource.override_source());
    let new = value.map(str::to_owned).or_else(|| resolve(inherited));
    Ok(SettingPreview {
        key: key.to_owned(),
        raises_min_isr: key == "min.insync.replicas"
            && parse_limit(new.as_deref()).unwrap_or(u64::MAX)
                > parse_limit(old.as_deref()).unwrap_or(1),
        data_loss: find_data_loss(key, old.as_deref(), new.as_deref()),
        old,
        new,
    })
}

/// Returns the synonym's value in the unit of `key`.
fn convert_unit(synonym: &ConfigSynonym, key: &str) -> Option<String> {
    let value = synonym.value.as_ref()?;
    let mut factors = settings::topic_settings().flat_map(|setting| setting.synonyms);
    let factor = factors.find(|(name, _)| *name == synonym.name && *name != key);
    Some(match (factor, value.trim().parse::<i64>()) {
        (Some((_, factor)), Ok(number @ 0..)) => number.saturating_mul(*factor).to_string(),
        _ => settings::hide_secret(key, value),
    })
}

fn find_data_loss(key: &str, old: Option<&str>, new: Option<&str>) -> Option<&'static str> {
    let topic_setting =
        settings::topic_settings().find(|it| it.synonyms.iter().any(|(name, _)| *name == key));
    let is_lower = parse_limit(new).unwrap_or(0) < parse_limit(old).unwrap_or(u64::MAX);
    let adds = |word: &str| {
        let contains = |list: &str| {
            list.split(',')
                .any(|it| it.trim().eq_ignore_ascii_case(word))
        };
        new.is_none_or(contains) && !old.is_some_and(contains)
    };
    Some(match topic_setting.map_or(key, |setting| setting.name) {
        "retention.ms" if is_lower => {
            "Retention deletes records that are older than the new limit."
        }
        "retention.bytes" if is_lower => {
            "Retention deletes the oldest records of each partition that exceeds the new limit."
        }
        "cleanup.policy" if adds("compact") => {
            "Compaction keeps only the latest record of each key, and deletes records without one."
        }
        "cleanup.policy" if adds("delete") => {
            "Retention deletes old records, including the latest record of a key."
        }
        "delete.retention.ms" if is_lower => "Compaction deletes tombstones sooner.",
        "min.compaction.lag.ms" | "max.compaction.lag.ms" if is_lower => {
            "Compaction deletes overwritten records sooner."
        }
        "unclean.leader.election.enable" if adds("true") => {
            "A replica outside the ISR can become the leader, which loses acknowledged records."
        }
        "remote.log.delete.on.disable" if adds("true") => {
            "Disabling remote storage will delete all tiered records."
        }
        "remote.storage.enable" if adds("false") => "All tiered records are deleted.",
        _ => return None,
    })
}

/// Parses a limit, for which a negative value means unlimited.
fn parse_limit(value: Option<&str>) -> Option<u64> {
    let number: i64 = value?.trim().parse().ok()?;
    Some(u64::try_from(number).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_that_can_delete_records_are_flagged() {
        for (key, old, new, expected) in [
            ("retention.ms", Some("1000"), Some("999"), true),
            ("retention.ms", Some("1000"), Some("1000"), false),
            ("retention.ms", Some("1000"), Some("-1"), false),
            ("retention.bytes", Some("-1"), Some(" 5 "), true),
            ("log.retention.ms", None, Some("5"), true),
            ("log.retention.ms", None, Some("-1"), false),
            ("log.retention.ms", Some("5"), None, true),
            (
                "cleanup.policy",
                Some("compact"),
                Some("compact, delete"),
                true,
            ),
            (
                "cleanup.policy",
                Some("compact,delete"),
                Some("delete"),
                false,
            ),
            ("log.cleanup.policy", Some("delete"), Some("compact"), true),
            (
                "unclean.leader.election.enable",
                Some("false"),
                Some("TRUE"),
                true,
            ),
            ("remote.storage.enable", Some("true"), Some("false"), true),
            ("remote.log.delete.on.disable", None, Some("true"), true),
            ("max.message.bytes", Some("1000"), Some("5"), false),
        ] {
            let loss = find_data_loss(key, old, new);
            assert_eq!(loss.is_some(), expected, "{key}: {old:?} to {new:?}");
        }
    }

    #[test]
    fn inherited_hours_are_converted_to_milliseconds() {
        let convert = |value: &str| {
            let synonym = ConfigSynonym {
                name: "log.retention.hours".to_owned(),
                value: Some(value.to_owned()),
                source: "broker file",
            };
            convert_unit(&synonym, "retention.ms").unwrap()
        };
        assert_eq!(convert("2"), "7200000");
        assert_eq!(convert("-1"), "-1");
    }
}
