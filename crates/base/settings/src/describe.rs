//! Lists the effective settings of a resource with their sources, for DescribeConfigs.

use std::collections::BTreeSet;

use crate::broker::BrokerConfig;
use crate::derived_defaults::default_value;
use crate::setting::{Kind, Setting, UpdateMode};
use crate::table::{
    broker_setting, broker_settings, find_broker_setting, group_setting, group_settings,
    listener_setting, topic_setting, topic_settings,
};
use crate::topic::TopicSources;

/// The source of a value, in order of precedence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Source {
    Topic,
    Group,
    /// A dynamic setting of this broker.
    DynamicBroker,
    /// A dynamic default for all brokers.
    DynamicDefault,
    /// The broker's properties file.
    Static,
    Default,
}

/// The value of a setting at one level of precedence (Kafka's `ConfigSynonym`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Synonym {
    /// The key at this level.
    pub name: String,
    /// `None` if the value is sensitive.
    pub value: Option<String>,
    pub source: Source,
}

/// A setting with its effective value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingDescription {
    pub name: String,
    /// `None` if the setting is unset or sensitive.
    pub value: Option<String>,
    pub source: Source,
    /// Whether changing it requires a restart.
    pub read_only: bool,
    /// Whether the value must be hidden.
    pub sensitive: bool,
    /// The value type, or `None` for an unknown key.
    pub kind: Option<Kind>,
    /// All levels that have a value, in order of precedence.
    pub synonyms: Vec<Synonym>,
    pub documentation: &'static str,
}

/// Looks up a key at one level of precedence.
pub type Lookup<'l, 'a> = &'l dyn Fn(&str) -> Option<&'a str>;

/// Groups of broker keys that control the same value, each in order of precedence.
/// `log.flush.scheduler.interval.ms` is also a setting in its own right: it sets how often logs are
/// checked for flushing.
const SYNONYM_GROUPS: [&[&str]; 4] = [
    &["log.roll.ms", "log.roll.hours"],
    &["log.roll.jitter.ms", "log.roll.jitter.hours"],
    &[
        "log.retention.ms",
        "log.retention.minutes",
        "log.retention.hours",
    ],
    &["log.flush.interval.ms", FLUSH_SCHEDULER],
];
const FLUSH_SCHEDULER: &str = "log.flush.scheduler.interval.ms";

/// Describes all settings of a topic. `overrides` looks up the topic's overrides, `node` looks up
/// this broker's dynamic settings, and `cluster` looks up the dynamic defaults.
pub fn describe_topic<'a>(
    overrides: Lookup<'_, 'a>,
    node: Lookup<'_, 'a>,
    cluster: Lookup<'_, 'a>,
    broker: &'a BrokerConfig,
) -> Vec<SettingDescription> {
    let dynamic = |name: &str| node(name).or_else(|| cluster(name));
    let levels = TopicSources {
        topic: overrides,
        dynamic: &dynamic,
        broker,
    };
    let describe = |setting: &Setting| {
        let value = levels.effective(setting);
        let value = value.map(|value| setting.normalize(&value));
        let mut synonyms = Vec::new();
        if overrides(setting.name).is_some() {
            let name = setting.name.to_owned();
            synonyms.push(Synonym {
                name,
                value: value.clone(),
                source: Source::Topic,
            });
        }
        if let Some(&(first, _)) = setting.synonyms.first() {
            synonyms.extend(broker_synonyms(first, node, cluster, broker));
        }
        build_description(setting, value, synonyms, false)
    };
    let is_listed = |setting: &&Setting| !setting.internal || overrides(setting.name).is_some();
    topic_settings().filter(is_listed).map(describe).collect()
}

/// Describes all settings of a group. The lookups are those of [`describe_topic`].
pub fn describe_group<'a>(
    overrides: Lookup<'_, 'a>,
    node: Lookup<'_, 'a>,
    cluster: Lookup<'_, 'a>,
    broker: &BrokerConfig,
) -> Vec<SettingDescription> {
    let describe = |setting: &Setting| {
        let own_level = |value: &str, source| Synonym {
            name: setting.name.to_owned(),
            value: Some(setting.normalize(value)),
            source,
        };
        let group_level = overrides(setting.name).map(|value| own_level(value, Source::Group));
        let mut synonyms = Vec::from_iter(group_level);
        match setting.synonyms.first() {
            Some((name, _)) => synonyms.extend(broker_synonyms(name, node, cluster, broker)),
            None => synonyms.extend(setting.default.map(|it| own_level(it, Source::Default))),
        }
        let value = synonyms.first().and_then(|level| level.value.as_deref());
        let value = value.map(|value| setting.normalize(value));
        let description = build_description(setting, value, synonyms, false);
        (!setting.internal || description.source != Source::Default).then_some(description)
    };
    group_settings().filter_map(describe).collect()
}

/// Kafka lists these settings only if they are set.
const LISTED_ONLY_IF_SET: [&str; 3] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// Describes all settings of a broker. `node` looks up its dynamic settings, `cluster` looks up the
/// dynamic defaults, and `dynamic` lists the keys of both.
pub fn describe_broker<'a, 'n>(
    dynamic: impl Iterator<Item = &'n str>,
    node: Lookup<'_, 'a>,
    cluster: Lookup<'_, 'a>,
    broker: &'n BrokerConfig,
) -> Vec<SettingDescription> {
    let describe = |setting: &Setting| {
        let name = setting.name;
        let set = node(name)
            .or_else(|| cluster(name))
            .or_else(|| broker.static_value(name));
        let value = match set {
            Some(set) => Some(setting.normalize(set)),
            None => default_value(broker, name),
        };
        // Skip synonyms of higher precedence, which are described as separate settings.
        let levels = broker_synonyms(name, node, cluster, broker).into_iter();
        let synonyms = levels.skip_while(|level| level.name != name).collect();
        let read_only = setting.update == UpdateMode::ReadOnly;
        build_description(setting, value, synonyms, read_only)
    };
    let is_listed = |setting: &&Setting| {
        let name = setting.name;
        let is_set = || {
            broker
                .static_value(name)
                .or(node(name))
                .or(cluster(name))
                .is_some()
        };
        (!setting.internal && !LISTED_ONLY_IF_SET.contains(&name)) || is_set()
    };
    let mut all: Vec<SettingDescription> =
        broker_settings().filter(is_listed).map(describe).collect();
    let static_keys = broker.static_values().map(|(key, _)| key);
    let unlisted_keys: BTreeSet<&str> = static_keys
        .chain(dynamic)
        .filter(|key| broker_setting(key).is_none())
        .collect();
    all.extend(unlisted_keys.into_iter().map(|key| {
        let levels = broker_synonyms(key, node, cluster, broker);
        let value = levels.first().and_then(|level| level.value.clone());
        describe_unlisted(key, value, levels)
    }));
    all
}

/// Describes a key that is not in the table, such as a plug-in or per-listener setting.
fn describe_unlisted(
    key: &str,
    value: Option<String>,
    synonyms: Vec<Synonym>,
) -> SettingDescription {
    let setting = listener_setting(key);
    SettingDescription {
        name: key.to_owned(),
        value,
        source: synonyms
            .first()
            .map_or(Source::Default, |first| first.source),
        read_only: true,
        sensitive: setting.is_none_or(Setting::is_sensitive),
        kind: setting.map(|setting| setting.kind),
        synonyms,
        documentation: "",
    }
}

/// Describes the dynamic cluster defaults with the given `names`.
pub fn describe_broker_default<'n, 'a>(
    names: impl Iterator<Item = &'n str>,
    cluster: Lookup<'_, 'a>,
) -> Vec<SettingDescription> {
    let describe = |name: &str| {
        let value = cluster(name)?.to_owned();
        let level = Synonym {
            name: name.to_owned(),
            value: (!is_sensitive(name)).then(|| value.clone()),
            source: Source::DynamicDefault,
        };
        let Some(setting) = broker_setting(name) else {
            return Some(describe_unlisted(name, level.value.clone(), vec![level]));
        };
        let read_only = setting.update == UpdateMode::ReadOnly;
        Some(build_description(
            setting,
            Some(value),
            vec![level],
            read_only,
        ))
    };
    names.filter_map(describe).collect()
}

fn is_sensitive(name: &str) -> bool {
    find_broker_setting(name).is_none_or(Setting::is_sensitive)
}

fn build_description(
    setting: &Setting,
    value: Option<String>,
    synonyms: Vec<Synonym>,
    read_only: bool,
) -> SettingDescription {
    SettingDescription {
        name: setting.name.to_owned(),
        value: value.filter(|_| !setting.is_sensitive()),
        source: synonyms
            .first()
            .map_or(Source::Default, |first| first.source),
        read_only,
        sensitive: setting.is_sensitive(),
        kind: Some(setting.kind),
        synonyms,
        documentation: setting.doc,
    }
}

/// Returns every configured value of a broker setting and its synonyms, in order of precedence. The
/// default of a synonym is listed only after another value.
fn broker_synonyms<'a>(
    name: &str,
    node: Lookup<'_, 'a>,
    cluster: Lookup<'_, 'a>,
    broker: &BrokerConfig,
) -> Vec<Synonym> {
    let single_name = [name];
    let group = SYNONYM_GROUPS
        .into_iter()
        .find(|group| group.contains(&name));
    let names = group
        .filter(|_| name != FLUSH_SCHEDULER)
        .unwrap_or(&single_name);
    let sensitive = is_sensitive(name);
    let mut levels = Vec::new();
    let mut add = |name: &str, value: Option<&str>, source| {
        if let Some(value) = value {
            let value = (!sensitive).then(|| value.to_owned());
            levels.push(Synonym {
                name: name.to_owned(),
                value,
                source,
            });
        }
    };
    for &name in names {
        add(name, node(name), Source::DynamicBroker);
    }
    for &name in names {
        add(name, cluster(name), Source::DynamicDefault);
    }
    for &name in names {
        add(name, broker.static_value(name), Source::Static);
    }
    for &name in names {
        let default = default_value(broker, name);
        add(name, default.as_deref(), Source::Default);
    }
    let is_irrelevant = |level: &&Synonym| level.source == Source::Default && level.name != name;
    let skipped = levels.iter().take_while(is_irrelevant).count();
    levels.drain(..skipped);
    levels
}

/// Returns the reason if a topic or group setting has a non-default value that Highwater ignores.
pub fn ignored_reason(key: &str, value: &str) -> Option<&'static str> {
    let setting = topic_setting(key).or_else(|| group_setting(key))?;
    match setting.treatment {
        crate::Treatment::Ignored(reason) if !setting.is_default(value) => Some(reason),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    const DYNAMIC_SETTINGS: [(&str, &str); 8] = [
        ("my.plugin.level", "1"),
        ("listener.name.plaintext.max.connections", "500"),
        ("listener.name.plaintext.ssl.key.password", "hunter2"),
        ("log.preallocate", "TRUE"),
        ("log.retention.ms", " 2000000 "),
        ("message.max.bytes", "+7000"),
        ("log.cleanup.policy", "delete , compact"),
        ("log.cleaner.min.cleanable.ratio", ".50"),
    ];

    fn dynamic_value(key: &str) -> Option<&'static str> {
        DYNAMIC_SETTINGS
            .into_iter()
            .find(|(set, _)| *set == key)
            .map(|(_, value)| value)
    }

    #[test]
    fn description_includes_unknown_keys_and_normalized_values() {
        let (config, _) =
            BrokerConfig::from_properties(&Properties::default(), "box").expect("accepted");
        let names = || DYNAMIC_SETTINGS.into_iter().map(|(key, _)| key);
        let all = describe_broker(names(), &|_| None, &dynamic_value, &config);
        let find = |name: &str| all.iter().find(|setting| setting.name == name).expect(name);
        let value = |name: &str| find(name).value.as_deref();
        assert_eq!(value("my.plugin.level"), None);
        assert!(find("my.plugin.level").sensitive);
        assert_eq!(find("my.plugin.level").source, Source::DynamicDefault);
        assert_eq!(
            value("listener.name.plaintext.max.connections"),
            Some("500")
        );
        assert_eq!(value("listener.name.plaintext.ssl.key.password"), None);
        assert_eq!(value("log.preallocate"), Some("true"));
        assert_eq!(value("log.retention.ms"), Some("2000000"));
        assert_eq!(find("log.retention.ms").source, Source::DynamicDefault);
        assert_eq!(find("log.retention.hours").source, Source::Default);
        assert_eq!(find("log.retention.minutes").source, Source::Default);
        assert_eq!(value("message.max.bytes"), Some("7000"));
        assert_eq!(value("log.cleanup.policy"), Some("delete,compact"));
        assert_eq!(value("log.cleaner.min.cleanable.ratio"), Some("0.5"));
        assert_eq!(
            value("log.cleaner.io.max.bytes.per.second"),
            Some("1.7976931348623157E308")
        );
        assert!(
            all.iter()
                .all(|setting| !setting.name.contains("throttled"))
        );
        let cluster_defaults = describe_broker_default(names(), &dynamic_value);
        assert_eq!(cluster_defaults.len(), DYNAMIC_SETTINGS.len());
        assert!(
            cluster_defaults
                .iter()
                .all(|setting| setting.value.as_deref() != Some("hunter2"))
        );
    }

    #[test]
    fn group_description_lists_overrides_before_broker_values() {
        let properties = Properties::parse("group.consumer.session.timeout.ms=50000");
        let (config, _) = BrokerConfig::from_properties(&properties.expect("valid syntax"), "box")
            .expect("accepted");
        let all = describe_group(
            &|key| (key == "consumer.session.timeout.ms").then_some(" 55000"),
            &|_| None,
            &|key| (key == "group.consumer.assignment.interval.ms").then_some("0"),
            &config,
        );
        let find = |name: &str| all.iter().find(|setting| setting.name == name);
        let value_and_sources = |name: &str| {
            let setting = find(name).expect(name);
            let sources = setting.synonyms.iter().map(|level| level.source);
            (setting.value.as_deref(), sources.collect::<Vec<_>>())
        };
        assert_eq!(
            value_and_sources("consumer.session.timeout.ms"),
            (
                Some("55000"),
                vec![Source::Group, Source::Static, Source::Default]
            )
        );
        assert_eq!(
            value_and_sources("consumer.assignment.interval.ms"),
            (Some("0"), vec![Source::DynamicDefault, Source::Default])
        );
        assert_eq!(
            value_and_sources("share.auto.offset.reset"),
            (Some("latest"), vec![Source::Default])
        );
        assert_eq!(find("consumer.assignor.offload.enable"), None);
    }
}
