//! Dynamic configuration changes for topics, groups, individual brokers and all brokers.

use std::collections::BTreeMap;
use std::fmt;

use metadata::records::ConfigRecord;
use metadata::{Config, ConfigResource, ConfigResourceType, Image, Record, UNACCEPTED_ROLLBACK};
use settings::{ConfigError, DynamicScope, Kind, Setting};

use crate::balancer::admission::BalancerRejection;
use crate::decision::Decision;
use crate::partitions::min_isr::changes_for_min_isr;
use crate::policy::{Cluster, MIN_IN_SYNC_REPLICAS};
use crate::tiering::{self, TieringError};

/// Maximum length of a key or value in bytes, limited by the record's string encoding.
pub const VALUE_BYTES_MAX: usize = 32_767;

/// An IncrementalAlterConfigs operation on one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigOperation {
    /// Sets the value. `None` is rejected.
    Set(Option<String>),
    /// Removes the value, so that the default applies.
    Delete,
    /// Adds these comma-separated entries to a list, skipping duplicates.
    Append(String),
    /// Removes these comma-separated entries from a list.
    Subtract(String),
}

impl ConfigOperation {
    pub const SET_CODE: i8 = 0;
    pub const DELETE_CODE: i8 = 1;

    /// Returns the operation with Kafka's code, or `None` if the code is unknown or a required
    /// value is missing.
    pub fn from_code(code: i8, value: Option<&str>) -> Option<Self> {
        let value = value.map(str::to_owned);
        Some(match code {
            Self::SET_CODE => Self::Set(value),
            Self::DELETE_CODE => Self::Delete,
            2 => Self::Append(value?),
            3 => Self::Subtract(value?),
            _ => return None,
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AlterOptions {
    /// Validate the request without writing any records.
    pub validate_only: bool,
    /// Whether a broker forwarded the request after validating its TLS and SASL settings.
    pub is_forwarded: bool,
}

/// The requested changes to one resource's configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigAlteration<Operation> {
    pub resource: ConfigResource,
    pub keys: Vec<(String, Operation)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AlterConfigError {
    UnknownTopic(String),
    UnsupportedResource(ConfigResource),
    NotABrokerId(String),
    /// The group ID is empty or longer than `limit`.
    InvalidGroupId {
        bytes: usize,
        limit: usize,
    },
    DuplicateResource,
    DuplicateKey(String),
    /// The request has a null value for these keys.
    NullValue(String),
    Invalid(ConfigError),
    /// An append or subtract operation targets a key that is not a list.
    NotAList(String),
    /// The key or value exceeds [`VALUE_BYTES_MAX`].
    ValueTooLong(String),
    /// `min.insync.replicas` cannot be set per broker while ELR is enabled.
    BrokerLevelMinIsr,
    /// The cluster-wide `min.insync.replicas` cannot be removed while ELR is enabled.
    ClusterMinIsrRemoved,
    /// The named broker has not validated a change to its TLS or SASL settings. The name is empty
    /// for the cluster-wide default.
    UnvalidatedSecurity(String),
    /// A change of the balancer's mode, drains or request was rejected.
    Balancer(BalancerRejection),
    Tiering(TieringError),
}

impl fmt::Display for AlterConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownTopic(topic) => write!(f, "The topic '{topic}' does not exist."),
            Self::UnsupportedResource(resource) => {
                write!(
                    f,
                    "Configuration of {resource} is not supported: topics, groups and brokers can \
                     be configured."
                )
            }
            Self::NotABrokerId(name) => write!(
                f,
                "Unable to parse broker name '{name}' as a base 10 number. Name a broker by its \
                 node.id, or leave the name empty for all brokers."
            ),
            Self::InvalidGroupId { bytes: 0, .. } => f.write_str(
                "Default group resources are not allowed. Name a group, or set the group.* \
                 settings of the brokers.",
            ),
            Self::InvalidGroupId { bytes, limit } => write!(
                f,
                "The group ID has {bytes} bytes, but settings can be stored only for IDs of up to \
                 {limit} bytes. Use a shorter ID."
            ),
            Self::DuplicateResource => f.write_str("Each resource must appear at most once."),
            Self::DuplicateKey(what) => write!(f, "Error due to duplicate config keys: {what}"),
            Self::NullValue(keys) => write!(f, "Null value not supported for : {keys}"),
            Self::Invalid(error) => error.fmt(f),
            Self::Balancer(rejection) => rejection.fmt(f),
            Self::Tiering(error) => error.fmt(f),
            Self::NotAList(key) => {
                write!(
                    f,
                    "Config value append is not allowed for config key: {key}: its type is not \
                     LIST."
                )
            }
            Self::ValueTooLong(key) => write!(
                f,
                "The configuration value of {key} cannot be added because it exceeds the maximum \
                 value size of {VALUE_BYTES_MAX} bytes."
            ),
            Self::BrokerLevelMinIsr => f.write_str(
                "Broker-level min.insync.replicas cannot be altered while ELR is enabled. Set it \
                 for the topic, or for all brokers.",
            ),
            Self::ClusterMinIsrRemoved => f.write_str(
                "Cluster-level min.insync.replicas cannot be removed while ELR is enabled. Set it \
                 to another value.",
            ),
            Self::UnvalidatedSecurity(broker) if broker.is_empty() => f.write_str(
                "Cannot update TLS or SASL settings at default cluster level. Set them for each \
                 broker. Existing defaults can only be deleted all at once.",
            ),
            Self::UnvalidatedSecurity(broker) => write!(
                f,
                "Only broker {broker} can validate its TLS and SASL settings. Send the request to \
                 that broker, or delete all of them at once. Controllers without the broker role \
                 take them from their properties file."
            ),
        }
    }
}

impl std::error::Error for AlterConfigError {}

/// One result per resource, in request order.
pub type AlterConfigResults = Vec<Result<(), AlterConfigError>>;

/// Handles IncrementalAlterConfigs (KIP-339). The changes to each resource are atomic.
pub fn decide_incremental_alter_configs(
    cluster: Cluster<'_>,
    alterations: &[ConfigAlteration<ConfigOperation>],
    options: AlterOptions,
) -> Decision<AlterConfigResults> {
    decide_alterations(cluster, alterations, options, incremental_values)
}

/// Handles AlterConfigs, which replaces each resource's whole configuration and deletes the keys
/// that are not listed.
pub fn decide_alter_configs(
    cluster: Cluster<'_>,
    alterations: &[ConfigAlteration<Option<String>>],
    options: AlterOptions,
) -> Decision<AlterConfigResults> {
    decide_alterations(cluster, alterations, options, |_, current, keys| {
        replacing_values(current, keys)
    })
}

/// The new value of each altered key; `None` for a deleted key.
pub type NewValues = BTreeMap<String, Option<String>>;

/// Returns the values that result from applying operations to `current`. Fails if an operation has
/// no value or does not match its key's type.
pub fn incremental_values(
    resource: &ConfigResource,
    current: &Config,
    keys: &[(String, ConfigOperation)],
) -> Result<NewValues, AlterConfigError> {
    let mut values = BTreeMap::new();
    for (key, operation) in keys {
        values.insert(key.clone(), new_value(resource, current, key, operation)?);
    }
    Ok(values)
}

/// Returns the values that result from replacing `current` with `keys`. Fails on a null value.
pub fn replacing_values(
    current: &Config,
    keys: &[(String, Option<String>)],
) -> Result<NewValues, AlterConfigError> {
    let mut values: NewValues = current.keys().map(|key| (key.to_string(), None)).collect();
    // Only an explicit deletion accepts a rollback.
    values.remove(UNACCEPTED_ROLLBACK);
    for (key, value) in keys {
        let value = value
            .clone()
            .ok_or_else(|| AlterConfigError::NullValue(key.clone()))?;
        values.insert(key.clone(), Some(value));
    }
    Ok(values)
}

/// Returns whether a change of broker settings must be validated by the affected broker.
///
/// This applies to every change of TLS or SASL settings except deleting all of them. Such a
/// deletion restores the values in the properties file, and must be possible while the broker is
/// unreachable.
pub fn needs_broker_validation(current: &Config, values: &NewValues) -> bool {
    let is_security = |key: &str| settings::security_setting(key).is_some();
    let mut altered = values.iter().filter(|(key, _)| is_security(key)).peekable();
    let mut kept = current.keys().filter(|key| !values.contains_key(&***key));
    altered.peek().is_some()
        && (altered.any(|(_, value)| value.is_some()) || kept.any(|key| is_security(key)))
}

fn decide_alterations<Operation>(
    cluster: Cluster<'_>,
    alterations: &[ConfigAlteration<Operation>],
    options: AlterOptions,
    new_values: impl Fn(
        &ConfigResource,
        &Config,
        &[(String, Operation)],
    ) -> Result<NewValues, AlterConfigError>,
) -> Decision<AlterConfigResults> {
    let mut records = Vec::new();
    let empty_config = Config::new();
    let alter = |alteration: &ConfigAlteration<Operation>, records: &mut Vec<Record>| {
        let resource = &alteration.resource;
        let is_duplicate = alterations
            .iter()
            .filter(|other| other.resource == *resource)
            .count()
            > 1;
        if is_duplicate {
            return Err(AlterConfigError::DuplicateResource);
        }
        check_resource(cluster, resource)?;
        check_keys(&alteration.keys)?;
        let current = cluster.image.config(resource).unwrap_or(&empty_config);
        let values = new_values(resource, current, &alteration.keys)?;
        check_values(cluster, resource, current, &values)?;
        let is_broker = resource.resource_type == ConfigResourceType::BROKER;
        let is_validated = options.is_forwarded && !resource.name.is_empty();
        if is_broker && !is_validated && needs_broker_validation(current, &values) {
            return Err(AlterConfigError::UnvalidatedSecurity(
                resource.name.to_string(),
            ));
        }
        records.extend(changed_records(cluster, resource, current, &values));
        Ok(())
    };
    let results = alterations
        .iter()
        .map(|it| alter(it, &mut records))
        .collect();
    records.extend(changes_for_min_isr(cluster, &records));
    records.extend(cluster.image.acceptance_record(&records));
    if options.validate_only {
        records.clear();
    }
    Decision::atomic(records, results)
}

fn check_resource(cluster: Cluster<'_>, resource: &ConfigResource) -> Result<(), AlterConfigError> {
    match resource.resource_type {
        ConfigResourceType::TOPIC if cluster.image.topic(&resource.name).is_some() => Ok(()),
        ConfigResourceType::TOPIC => Err(AlterConfigError::UnknownTopic(resource.name.to_string())),
        ConfigResourceType::BROKER if resource.name.is_empty() => Ok(()),
        ConfigResourceType::BROKER => match resource.name.parse::<i32>() {
            Ok(0..) => Ok(()),
            _ => Err(AlterConfigError::NotABrokerId(resource.name.to_string())),
        },
        ConfigResourceType::GROUP => {
            let bytes = resource.name.len();
            let limit = cluster
                .settings
                .group_id_bytes_max
                .unwrap_or(VALUE_BYTES_MAX);
            match (1..=limit).contains(&bytes) {
                true => Ok(()),
                false => Err(AlterConfigError::InvalidGroupId { bytes, limit }),
            }
        }
        _ => Err(AlterConfigError::UnsupportedResource(resource.clone())),
    }
}

fn check_keys<Operation>(keys: &[(String, Operation)]) -> Result<(), AlterConfigError> {
    let mut sorted: Vec<_> = keys.iter().map(|(key, _)| key).collect();
    sorted.sort_unstable();
    match sorted
        .iter()
        .zip(sorted.iter().skip(1))
        .find(|(left, right)| left == right)
    {
        Some((key, _)) => Err(AlterConfigError::DuplicateKey((*key).clone())),
        None => Ok(()),
    }
}

fn new_value(
    resource: &ConfigResource,
    current: &Config,
    key: &str,
    operation: &ConfigOperation,
) -> Result<Option<String>, AlterConfigError> {
    let (entries, append) = match operation {
        ConfigOperation::Set(None) => return Err(AlterConfigError::NullValue(key.to_owned())),
        ConfigOperation::Set(Some(value)) => return Ok(Some(value.clone())),
        ConfigOperation::Delete => return Ok(None),
        ConfigOperation::Append(entries) => (entries, true),
        ConfigOperation::Subtract(entries) => (entries, false),
    };
    let setting = find_setting(resource, key);
    if setting.is_none_or(|setting| setting.kind != Kind::List) {
        return Err(AlterConfigError::NotAList(key.to_owned()));
    }
    let default = setting
        .and_then(|setting| setting.default)
        .unwrap_or_default();
    let current = current.get(key).map_or(default, |value| value);
    let parts = |list: &str| -> Vec<String> {
        list.split(',')
            .map(str::trim)
            .filter(|part| !part.is_empty())
            .map(str::to_owned)
            .collect()
    };
    let mut list = parts(current);
    for entry in parts(entries) {
        match (append, list.iter().position(|existing| *existing == entry)) {
            (true, None) => list.push(entry),
            (false, Some(index)) => {
                list.remove(index);
            }
            _ => {}
        }
    }
    Ok(Some(list.join(",")))
}

fn find_setting(resource: &ConfigResource, key: &str) -> Option<&'static Setting> {
    match resource.resource_type {
        ConfigResourceType::TOPIC => settings::topic_setting(key),
        ConfigResourceType::GROUP => settings::group_setting(key),
        _ => settings::broker_setting(key),
    }
}

fn check_values(
    cluster: Cluster<'_>,
    resource: &ConfigResource,
    current: &Config,
    values: &NewValues,
) -> Result<(), AlterConfigError> {
    let group_limits = &cluster.settings.group_limits;
    let scope = match resource.name.is_empty() {
        true => DynamicScope::AllBrokers,
        false => DynamicScope::OneBroker,
    };
    for (key, value) in values {
        let Some(value) = value else { continue };
        if value.len().max(key.len()) > VALUE_BYTES_MAX {
            return Err(AlterConfigError::ValueTooLong(key.clone()));
        }
        let checked = match resource.resource_type {
            ConfigResourceType::TOPIC => settings::validate_topic(key, value),
            ConfigResourceType::GROUP => group_limits.validate_override(key, value),
            _ => settings::validate_broker_dynamic(key, value, scope),
        };
        checked.map_err(AlterConfigError::Invalid)?;
    }
    // Like Kafka, check combinations only after all values have been validated.
    match resource.resource_type {
        ConfigResourceType::TOPIC => {
            check_topic_combination(current, values)?;
            tiering::check_topic_change(cluster, &resource.name, current, values)
                .map_err(AlterConfigError::Tiering)
        }
        ConfigResourceType::GROUP => group_limits
            .validate_heartbeat_intervals(|key| match values.get(key) {
                Some(altered) => altered.as_deref(),
                None => current.get(key).map(|value| &**value),
            })
            .map_err(AlterConfigError::Invalid),
        _ => {
            check_broker_min_isr(cluster.image, scope, current, values)?;
            tiering::check_broker_change(cluster, resource, current, values)
                .map_err(AlterConfigError::Tiering)
        }
    }
}

fn check_topic_combination(current: &Config, values: &NewValues) -> Result<(), AlterConfigError> {
    // Ignore stored values that are no longer supported, so that they do not block other changes.
    let kept = current
        .iter()
        .filter(|(key, _)| !values.contains_key(&***key));
    let kept = kept.map(|(key, value)| (&**key, &**value));
    let kept = kept.filter(|(key, value)| settings::validate_topic(key, value).is_ok());
    let new = values
        .iter()
        .filter_map(|(key, value)| Some((key.as_str(), value.as_deref()?)));
    settings::validate_topic_overrides(kept.chain(new)).map_err(AlterConfigError::Invalid)
}

fn check_broker_min_isr(
    image: &Image,
    scope: DynamicScope,
    current: &Config,
    values: &NewValues,
) -> Result<(), AlterConfigError> {
    let min_isr = values.get(MIN_IN_SYNC_REPLICAS);
    let is_set = current.contains_key(MIN_IN_SYNC_REPLICAS);
    match min_isr.filter(|_| image.eligible_leader_replicas_enabled()) {
        // ZooKeeper data and earlier releases can leave a per-broker value behind.
        Some(None) if scope == DynamicScope::OneBroker && is_set => Ok(()),
        Some(_) if scope == DynamicScope::OneBroker => Err(AlterConfigError::BrokerLevelMinIsr),
        Some(None) => Err(AlterConfigError::ClusterMinIsrRemoved),
        _ => Ok(()),
    }
}

fn changed_records(
    cluster: Cluster<'_>,
    resource: &ConfigResource,
    current: &Config,
    values: &NewValues,
) -> Vec<Record> {
    let write_unchanged = match resource.resource_type {
        // This makes brokers reload files like key stores.
        ConfigResourceType::BROKER => true,
        // The store may have another value, which the next controller would apply.
        ConfigResourceType::TOPIC => cluster.settings.has_shared_configs,
        _ => false,
    };
    let differs = |key: &str, value: &Option<String>| {
        current.get(key).map(|value| &**value) != value.as_deref()
    };
    values
        .iter()
        .filter(|(key, value)| write_unchanged || differs(key, value))
        .map(|(key, value)| {
            ConfigRecord {
                resource_type: resource.resource_type.0,
                resource_name: (&*resource.name).into(),
                name: key.as_str().into(),
                value: value.as_deref().map(Into::into),
            }
            .into()
        })
        .collect()
}
