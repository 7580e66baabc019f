//! Compares a node's settings with Highwater's defaults, and Highwater's defaults with Kafka's.
//! Used by `config check`.

use crate::broker::BrokerConfig;
use crate::derived_defaults::default_value;
use crate::properties::Properties;
use crate::secrets::may_hold_secret;
use crate::setting::{Setting, Treatment};
use crate::table::{broker_settings, find_broker_setting};

/// A setting whose value differs from a default.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    pub key: String,
    /// `None` if the value is sensitive.
    pub value: Option<String>,
    /// `None` if the setting has no default.
    pub default: Option<String>,
}

/// Returns the properties that differ from Highwater's defaults, excluding ignored and unknown
/// keys.
pub fn non_default_settings(properties: &Properties) -> Vec<Difference> {
    let difference = |(key, value): (&str, &str)| {
        let setting = find_broker_setting(key)?;
        let value = setting.normalize(value);
        let default = setting.default.map(|default| setting.normalize(default));
        let differs = default.as_ref() != Some(&value);
        let is_ignored = matches!(setting.treatment, Treatment::Ignored(_));
        let is_hidden = may_hold_secret(key, &value);
        (differs && !is_ignored).then(|| Difference {
            key: key.to_owned(),
            value: (!is_hidden).then_some(value),
            default: default.filter(|default| !default.is_empty()),
        })
    };
    properties.iter().filter_map(difference).collect()
}

/// Returns the defaults in effect on this node that differ from Kafka's.
pub fn non_kafka_defaults(config: &BrokerConfig) -> Vec<Difference> {
    let difference = |setting: &'static Setting| {
        let default = setting.kafka_default?;
        let value = default_value(config, setting.name)?;
        let is_used = config.zookeeper.is_some()
            || config.migration_source.is_some()
            || !setting.name.starts_with("zookeeper.");
        let applies = is_used && config.static_value(setting.name).is_none() && value != default;
        applies.then(|| Difference {
            key: setting.name.to_owned(),
            value: Some(value),
            default: Some(default.to_owned()),
        })
    };
    broker_settings().filter_map(difference).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_differences(differences: &[Difference]) -> Vec<String> {
        let text = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".to_owned());
        let lines = differences
            .iter()
            .map(|it| format!("{}={} ({})", it.key, text(&it.value), text(&it.default)));
        lines.collect()
    }

    #[test]
    fn only_effective_non_default_settings_are_listed() {
        let text = "num.partitions=6\n\
                    log.retention.hours= 168 \n\
                    auto.create.topics.enable=TRUE\n\
                    no.such.key=1\n\
                    log.preallocate=true\n\
                    ssl.key.password=secret\n\
                    highwater.zookeeper.sasl.password=secret\n\
                    log.dirs=/data\n";
        let properties = Properties::parse(text).expect("well formed");
        let listed = format_differences(&non_default_settings(&properties));
        assert!(
            listed.contains(&"num.partitions=6 (1)".to_owned()),
            "{listed:?}"
        );
        assert!(
            listed.contains(&"log.dirs=/data (-)".to_owned()),
            "{listed:?}"
        );
        let hidden = "highwater.zookeeper.sasl.password=- (-)".to_owned();
        assert!(listed.contains(&hidden), "{listed:?}");
        let all = listed.join(" ");
        for same in [
            "log.retention.hours",
            "auto.create",
            "no.such.key",
            "secret",
        ] {
            assert!(!all.contains(same), "{same}: {all}");
        }
    }

    #[test]
    fn defaults_differing_from_kafka_are_listed_unless_set() {
        let listed = |text: &str| {
            let properties = Properties::parse(text).expect("well formed");
            let config = BrokerConfig::from_properties(&properties, "box");
            format_differences(&non_kafka_defaults(&config.expect("accepted").0)).join(" ")
        };
        let lag = "replica.lag.time.max.ms=10000 (30000)";
        assert!(listed("").contains(lag) && !listed("").contains("zookeeper"));
        assert!(
            listed("broker.id=1\nzookeeper.connect=zk").contains("zookeeper.session.timeout.ms")
        );
        assert!(!listed("replica.lag.time.max.ms=20000").contains("replica.lag"));
        // If the fetch wait exceeds Highwater's default lag time, Kafka's default lag time applies.
        assert!(!listed("replica.fetch.wait.max.ms=20000").contains("replica.lag"));
    }
}
