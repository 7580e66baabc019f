//! The rules that protect tiered topics and their catalogue, `__remote_log_metadata`.
//!
//! The catalogue is the only record of which objects hold a partition's data. While any topic is
//! tiered, it cannot be deleted, repartitioned, compacted or given a retention limit.

use metadata::internal_topics::{BROKER_WRITTEN_TOPICS, REMOTE_LOG_METADATA};
use metadata::{Config, ConfigResource, Image};
use settings::{
    BrokerConfig, ConfigError, Lookup, RemoteTopicSettings, RestoreSource, TopicConfig,
};
use types::LeaderEpoch;

use crate::configs::NewValues;
use crate::policy::Cluster;

/// The settings with which the catalogue keeps all of its records.
const CATALOGUE_SETTINGS: [(&str, &str); 3] = [
    ("cleanup.policy", "delete"),
    ("retention.bytes", "-1"),
    ("retention.ms", "-1"),
];

/// The settings that protect the catalogue's committed records. The brokers' defaults are weaker.
const DURABILITY_KEYS: [&str; 3] = [
    "flush.messages",
    "min.insync.replicas",
    "unclean.leader.election.enable",
];

/// A configuration that would break tiered storage.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TieringError {
    #[error("{0}")]
    Invalid(#[from] ConfigError),
    #[error("The internal topic {0} cannot use remote storage.")]
    InternalTopic(String),
    #[error(
        "Tiered topics need {REMOTE_LOG_METADATA} to keep all of its records, or their remote \
         segments become unreadable. It must have {key}={required}."
    )]
    CatalogueLosesRecords {
        key: &'static str,
        required: &'static str,
    },
    #[error(
        "{0} cannot be removed from {REMOTE_LOG_METADATA}, because tiered topics depend on its \
         durability. Keep the setting, or give it another value."
    )]
    CatalogueLosesSetting(&'static str),
    #[error(
        "The tiered topic {0} would become compacted. Set cleanup.policy=delete on that topic \
         first."
    )]
    BecomesCompacted(String),
    #[error(
        "{} can only be set when a topic is created. Use `highwater topic restore`.",
        RestoreSource::KEY
    )]
    RestoreSourceChanged,
    #[error("The topic {0} still exists. Only a deleted topic can be restored.")]
    RestoreSourceExists(String),
}

fn get<'a>(config: Option<&'a Config>, key: &str) -> Option<&'a str> {
    config?.get(key).map(|value| &**value)
}

/// Looks up a key in `current` as it would be after applying `values`.
fn get_altered<'a>(current: &'a Config, values: &'a NewValues, key: &str) -> Option<&'a str> {
    let altered = values.get(key).map(Option::as_deref);
    altered.unwrap_or_else(|| get(Some(current), key))
}

fn enables_tiering(overrides: Lookup<'_, '_>) -> bool {
    let value = overrides(RemoteTopicSettings::ENABLE_KEY);
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

fn is_tiered(image: &Image, topic: &str) -> bool {
    enables_tiering(&|key| get(image.topic_config(topic), key))
}

fn tiered_topics(image: &Image) -> impl Iterator<Item = &str> {
    let names = image.topics().iter().map(|topic| topic.name.as_str());
    names.filter(|name| is_tiered(image, name))
}

/// Returns a tiered topic that depends on `topic`, if `topic` is the catalogue.
pub(crate) fn dependent_topic(image: &Image, topic: &str) -> Option<String> {
    let dependent = (topic == REMOTE_LOG_METADATA).then(|| tiered_topics(image).next());
    dependent.flatten().map(str::to_owned)
}

/// Returns the first leader epoch of a new topic's partitions.
pub(crate) fn initial_leader_epoch(config: &Config) -> LeaderEpoch {
    let source = get(Some(config), RestoreSource::KEY).and_then(RestoreSource::parse);
    source.map_or(LeaderEpoch(0), |source| source.leader_epoch)
}

/// Validates the configuration of a new topic. A new catalogue gets overrides for the settings
/// that it lacks, so that broker defaults cannot expire its records. Kafka omits `retention.bytes`.
pub(crate) fn prepare_new_topic(
    cluster: Cluster<'_>,
    name: &str,
    config: &mut Config,
) -> Result<(), TieringError> {
    if name == REMOTE_LOG_METADATA {
        for (key, value) in CATALOGUE_SETTINGS {
            config.entry(key.into()).or_insert_with(|| value.into());
        }
    }
    let source = get(Some(config), RestoreSource::KEY).and_then(RestoreSource::parse);
    if let Some(topic) = source.and_then(|it| cluster.image.topics().by_id(it.topic_id)) {
        return Err(TieringError::RestoreSourceExists(topic.name.to_string()));
    }
    check_topic(cluster, name, &|_| None, &|key| get(Some(config), key))
}

/// Validates a change to a topic's configuration.
pub(crate) fn check_topic_change(
    cluster: Cluster<'_>,
    name: &str,
    current: &Config,
    values: &NewValues,
) -> Result<(), TieringError> {
    let before = |key: &str| get(Some(current), key);
    let after = |key: &str| get_altered(current, values, key);
    let source = after(RestoreSource::KEY);
    if source.is_some() && source != before(RestoreSource::KEY) {
        return Err(TieringError::RestoreSourceChanged);
    }
    check_topic(cluster, name, &before, &after)
}

fn check_topic<'a>(
    cluster: Cluster<'a>,
    name: &str,
    before: Lookup<'_, 'a>,
    after: Lookup<'_, 'a>,
) -> Result<(), TieringError> {
    let (was_enabled, is_enabled) = (enables_tiering(before), enables_tiering(after));
    if is_enabled && (name == REMOTE_LOG_METADATA || BROKER_WRITTEN_TOPICS.contains(&name)) {
        return Err(TieringError::InternalTopic(name.to_owned()));
    }
    let Some(broker) = cluster.settings.node_config.as_deref() else {
        return match is_enabled {
            true => Err(RemoteTopicSettings::system_disabled_error().into()),
            false => Ok(()),
        };
    };
    let dynamic = |key: &str| cluster.dynamic_broker_config(key);
    settings::validate_topic_tiering(after, &dynamic, broker, was_enabled)?;
    if dependent_topic(cluster.image, name).is_some() {
        let catalogue = TopicConfig::resolve(after, dynamic, broker);
        check_catalogue(&catalogue, |key| before(key) != after(key))?;
        let is_removed = |key: &&str| before(key).is_some() && after(key).is_none();
        if let Some(key) = DURABILITY_KEYS.into_iter().find(is_removed) {
            return Err(TieringError::CatalogueLosesSetting(key));
        }
    }
    if is_enabled && !was_enabled && cluster.image.topic(REMOTE_LOG_METADATA).is_some() {
        let catalogue = resolve(cluster.image, REMOTE_LOG_METADATA, &dynamic, broker);
        check_catalogue(&catalogue, |_| true)?;
    }
    Ok(())
}

/// Validates a change to the topic defaults of one broker or of all brokers.
pub(crate) fn check_broker_change(
    cluster: Cluster<'_>,
    resource: &ConfigResource,
    current: &Config,
    values: &NewValues,
) -> Result<(), TieringError> {
    let broker = cluster.settings.node_config.as_deref();
    let Some(broker) = broker.filter(|broker| broker.tiering.enabled) else {
        return Ok(());
    };
    let image = cluster.image;
    // If the cluster-wide default itself is altered, a deleted key has no dynamic fallback.
    let defaults = image.config(&ConfigResource::all_brokers());
    let defaults = defaults.filter(|_| !resource.name.is_empty());
    let dynamic = |key: &str| get_altered(current, values, key).or_else(|| get(defaults, key));
    let is_altered = |topic_key: &str| {
        let setting = settings::topic_setting(topic_key);
        let mut synonyms = setting.iter().flat_map(|setting| setting.synonyms);
        synonyms.any(|(key, _)| values.contains_key(*key))
    };
    let limits = ["retention.ms", "retention.bytes"].into_iter();
    let mut limits = limits.chain(["local.retention.ms", "local.retention.bytes"]);
    if limits.any(is_altered) {
        let errors = settings::local_retention_errors(&dynamic, broker);
        errors.into_iter().next().map_or(Ok(()), Err)?;
    }
    if is_altered("cleanup.policy") {
        let policy = |name| resolve(image, name, &dynamic, broker).cleanup_policy;
        if let Some(name) = tiered_topics(image).find(|name| policy(name).compact) {
            return Err(TieringError::BecomesCompacted(name.to_owned()));
        }
    }
    if image.topic(REMOTE_LOG_METADATA).is_some() && tiered_topics(image).next().is_some() {
        let catalogue = resolve(image, REMOTE_LOG_METADATA, &dynamic, broker);
        check_catalogue(&catalogue, is_altered)?;
    }
    Ok(())
}

fn resolve<'a>(
    image: &'a Image,
    topic: &str,
    dynamic: Lookup<'_, 'a>,
    broker: &'a BrokerConfig,
) -> TopicConfig {
    TopicConfig::resolve(|key| get(image.topic_config(topic), key), dynamic, broker)
}

/// Fails if one of the selected settings lets the catalogue lose records.
fn check_catalogue(
    config: &TopicConfig,
    is_selected: impl Fn(&str) -> bool,
) -> Result<(), TieringError> {
    let loses_records = [
        config.cleanup_policy.compact,
        config.retention_bytes.is_some(),
        config.retention_ms.is_some(),
    ];
    let mut settings = CATALOGUE_SETTINGS.into_iter().zip(loses_records);
    match settings.find(|((key, _), loses_records)| *loses_records && is_selected(key)) {
        Some(((key, required), _)) => Err(TieringError::CatalogueLosesRecords { key, required }),
        None => Ok(()),
    }
}
