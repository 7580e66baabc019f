//! Reports keys that are not in the table, such as typos and plug-in settings.

use crate::error::{ConfigError, Warning};
use crate::properties::Properties;
use crate::secrets::{HIDDEN, looks_like_key, may_hold_secret};
use crate::setting::Treatment;
use crate::table::{REMOTE_METADATA_CLIENT, broker_settings, listener_setting, removal_reason};

/// If one of these is misspelled, the node would start a new cluster or store its data in a
/// temporary directory.
const CRITICAL_KEYS: [&str; 5] = [
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "log.dirs",
    "process.roles",
    "zookeeper.connect",
];

/// Reports an unknown key. This is normally a warning, which names the replacement if Kafka removed
/// the setting. It is an error if the key looks like a typo of a critical setting that is missing.
pub(crate) fn report_unknown_key(
    key: &str,
    properties: &Properties,
    warnings: &mut Vec<Warning>,
    errors: &mut Vec<ConfigError>,
) {
    if let Some(setting) = listener_setting(key) {
        if key.contains(".gssapi.sasl.") {
            warnings.push(Warning::no_effect(key, "Kerberos is not supported"));
        } else if let Treatment::Ignored(explanation) = setting.treatment {
            warnings.push(Warning::no_effect(key, explanation));
        }
        return;
    }
    // Each provider defines its own parameters, and the plugin's keys are reported separately.
    if key.starts_with("config.providers.") || crate::object_store::is_plugin_key(key, properties) {
        return;
    }
    if key.starts_with("rlmm.config.") && !key.contains(".metadata.topic.") {
        return warnings.push(Warning::no_effect(key, REMOTE_METADATA_CLIENT));
    }
    if let Some(explanation) = removal_reason(key) {
        return warnings.push(Warning::no_effect(key, explanation));
    }
    let mut names = broker_settings().map(|setting| setting.name);
    match names.find(|name| is_similar(name, key)) {
        Some(suggestion)
            if CRITICAL_KEYS.contains(&suggestion) && properties.get(suggestion).is_none() =>
        {
            let reason = format!("There is no setting {key}, and {suggestion} is missing");
            let remedy = format!("Did you mean {suggestion}?");
            errors.push(ConfigError::new(key, None, reason).remedy(remedy));
        }
        Some(suggestion) => {
            let explanation = format!("no setting has this name. Did you mean {suggestion}?");
            warnings.push(Warning::no_effect(key, &explanation));
        }
        None if is_stray_line(key, properties) => {
            let explanation = "the line is not KEY=VALUE. To continue a value, end the previous \
                               line with a backslash";
            let warning = Warning::no_effect(HIDDEN, explanation);
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        None => warnings.push(Warning::no_effect(key, "no setting has this name")),
    }
}

/// Returns whether a key is probably a line of the previous value, such as a password or part of a
/// private key. Base64 padding is parsed as its value.
fn is_stray_line(key: &str, properties: &Properties) -> bool {
    let value = properties.get(key).unwrap_or_default();
    let has_value = !value.trim_matches(['=', ' ']).is_empty();
    let may_continue = |(key, value): (&str, &str)| {
        [key, value].iter().any(|it| it.contains("-----BEGIN"))
            || (value.is_empty() && may_hold_secret(key, value))
    };
    match (looks_like_key(key), has_value) {
        (true, true) => false,
        (false, false) => true,
        _ => properties.iter().any(may_continue),
    }
}

/// Returns whether the keys differ by at most one insertion, deletion, substitution or adjacent
/// swap. Case and the choice of separator are ignored.
fn is_similar(one: &str, other: &str) -> bool {
    let letters = |key: &str| -> Vec<char> {
        let key = key.to_lowercase().replace(['-', '_'], ".");
        key.chars().collect()
    };
    let (one, other) = (letters(one), letters(other));
    let pairs = one.iter().zip(&other);
    let same_start = pairs.take_while(|(one, other)| one == other).count();
    let (one, other) = (&one[same_start..], &other[same_start..]);
    let pairs = one.iter().rev().zip(other.iter().rev());
    let same_end = pairs.take_while(|(one, other)| one == other).count();
    match (
        &one[..one.len() - same_end],
        &other[..other.len() - same_end],
    ) {
        ([a, b], [c, d]) => (a, b) == (d, c),
        (one, other) => one.len() <= 1 && other.len() <= 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::BrokerConfig;

    #[test]
    fn single_typo_is_recognized() {
        for misspelled in [
            "log.retention.hour",
            "log.retention.hourss",
            "log.retention.houra",
            "log.retention.huors",
            "log_retention-hours",
            "Log.Retention.Hours",
        ] {
            assert!(
                is_similar(misspelled, "log.retention.hours"),
                "{misspelled}"
            );
        }
        for other in ["log.retention.ms", "retention", "", "my.plugin.level"] {
            assert!(!is_similar(other, "log.retention.hours"), "{other}");
        }
    }

    #[test]
    fn misspelled_key_is_error_only_if_setting_is_critical() {
        let check = |text: &str| {
            let properties = Properties::parse(text).expect("well formed");
            BrokerConfig::check(&properties, "box")
        };
        let warnings = check("log.retention.hour=1\nmy.plugin.level=1").warnings;
        let warnings: Vec<String> = warnings.iter().map(ToString::to_string).collect();
        assert_eq!(
            warnings,
            [
                "log.retention.hour has no effect: no setting has this name. Did you mean \
                 log.retention.hours?",
                "my.plugin.level has no effect: no setting has this name"
            ]
        );
        for misspelled in [
            "zookeper.connect=a",
            "controller.quorum.voter=1@a:1",
            "log.dirss=/data",
        ] {
            let errors = check(misspelled).errors;
            assert!(
                errors.len() == 1 && errors[0].remedy.starts_with("Did you mean"),
                "{errors:?}"
            );
        }
        assert_eq!(check("log.dirss=/data\nlog.dirs=/data").errors, []);
    }
}
