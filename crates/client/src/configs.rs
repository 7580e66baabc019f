//! Describes and alters topic, group and broker configs.

use std::collections::BTreeMap;

use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use crate::admin::{check_error_code, empty_response_error};
use crate::{ChangeMode, ClientError, Cluster};

const TOPIC_SOURCE: &str = "topic";
const DYNAMIC_DEFAULT_SOURCE: &str = "all brokers (live)";
const GROUP_SOURCE: &str = "group";
const DYNAMIC_BROKER_SOURCE: &str = "broker (live)";

/// The resource that a config belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Resource {
    Topic(String),
    Group(String),
    Broker(i32),
    /// The cluster-wide broker defaults.
    AllBrokers,
}

/// A change to one config.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigChange {
    Set(String, String),
    /// Removes the override of a key.
    Delete(String),
    /// Adds an element to a list, unless it is present.
    Append(String, String),
    /// Removes an element from a list.
    Subtract(String, String),
}

/// One config from a DescribeConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigEntry {
    pub name: String,
    /// `None` if the value is unset or sensitive.
    pub value: Option<String>,
    /// A short label for the config source, such as `default`.
    pub source: &'static str,
    pub read_only: bool,
    pub sensitive: bool,
    pub documentation: Option<String>,
}

impl ConfigEntry {
    /// Returns whether the value is a dynamic override for one broker.
    pub fn is_set_on_broker(&self) -> bool {
        self.source == DYNAMIC_BROKER_SOURCE
    }
}

/// One of the configs that can supply a value, such as `log.retention.hours` for `retention.ms`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigSynonym {
    pub name: String,
    pub value: Option<String>,
    pub source: &'static str,
}

impl Resource {
    /// Returns the source of the values that are set on this resource rather than inherited.
    pub fn override_source(&self) -> &'static str {
        match self {
            Self::Topic(_) => TOPIC_SOURCE,
            Self::Group(_) => GROUP_SOURCE,
            Self::Broker(_) => DYNAMIC_BROKER_SOURCE,
            Self::AllBrokers => DYNAMIC_DEFAULT_SOURCE,
        }
    }

    pub(crate) fn resource_type(&self) -> i8 {
        match self {
            Self::Topic(_) => 2,
            Self::Group(_) => 32,
            Self::Broker(_) | Self::AllBrokers => 4,
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Topic(name) | Self::Group(name) => name.clone(),
            Self::Broker(id) => id.to_string(),
            Self::AllBrokers => String::new(),
        }
    }

    /// Returns a name for messages, such as `topic orders`.
    pub fn label(&self) -> String {
        match self {
            Self::Topic(name) => format!("topic {name}"),
            Self::Group(name) => format!("group {name}"),
            Self::Broker(id) => format!("broker {id}"),
            Self::AllBrokers => "all brokers".to_owned(),
        }
    }
}

impl Cluster {
    /// Returns the effective configs of a resource, sorted by name. A request for a broker's
    /// configs is sent to that broker.
    pub fn describe_configs(
        &mut self,
        resource: &Resource,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        let configs = self.query_configs(resource, None)?;
        let mut entries: Vec<ConfigEntry> = configs.into_iter().map(config_entry).collect();
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    /// Returns the values that apply to `key`, in order of precedence.
    pub fn config_synonyms(
        &mut self,
        resource: &Resource,
        key: &str,
    ) -> Result<Vec<ConfigSynonym>, ClientError> {
        let configs = self.query_configs(resource, Some(key))?;
        let matching = configs.iter().filter(|config| config.name.as_str() == key);
        let synonyms = matching
            .flat_map(|config| &config.synonyms)
            .map(|it| ConfigSynonym {
                name: it.name.to_string(),
                value: it.value.as_ref().map(ToString::to_string),
                source: source_label(it.source),
            });
        Ok(synonyms.collect())
    }

    /// Returns one config with its synonyms, or all configs with their documentation.
    fn query_configs(
        &mut self,
        resource: &Resource,
        key: Option<&str>,
    ) -> Result<Vec<DescribeConfigsResourceResult>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: resource.resource_type(),
                resource_name: resource.name().into(),
                configuration_keys: key.map(|key| vec![key.into()]),
            }],
            include_synonyms: key.is_some(),
            include_documentation: key.is_none(),
        };
        let response = self.with_retries(|cluster| match resource {
            Resource::Broker(id) => cluster.call(*id, &request, i16::MAX),
            Resource::Topic(_) | Resource::Group(_) | Resource::AllBrokers => {
                cluster.call_any(&request, i16::MAX)
            }
        })?;
        let result = response
            .results
            .into_iter()
            .next()
            .ok_or_else(|| empty_response_error("DescribeConfigs"))?;
        let context = format!("settings of {}", resource.label());
        check_error_code(context, result.error_code, result.error_message.as_deref())?;
        Ok(result.configs)
    }

    /// Returns the value of config `key` for each topic. Topics without a value are omitted.
    pub fn topic_setting(
        &mut self,
        topics: &[&str],
        key: &str,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        self.topic_values(topics, key, |_| true)
    }

    /// Returns the value of config `key` for each topic on which a cluster-wide value has no
    /// effect, because the topic or the responding broker overrides it.
    pub fn topic_overrides(
        &mut self,
        topics: &[&str],
        key: &str,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        self.topic_values(topics, key, |it| {
            [TOPIC_SOURCE, DYNAMIC_BROKER_SOURCE].contains(&it)
        })
    }

    fn topic_values(
        &mut self,
        topics: &[&str],
        key: &str,
        includes_source: fn(&str) -> bool,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let resource = |name: &&str| DescribeConfigsResource {
            resource_type: 2,
            resource_name: (*name).into(),
            configuration_keys: Some(vec![key.into()]),
        };
        let request = DescribeConfigsRequest {
            resources: topics.iter().map(resource).collect(),
            ..Default::default()
        };
        if topics.is_empty() {
            return Ok(BTreeMap::new());
        }
        let response = self.with_retries(|cluster| cluster.call_any(&request, i16::MAX))?;
        let mut values = BTreeMap::new();
        for result in response.results {
            let context = format!("settings of topic {}", result.resource_name);
            check_error_code(context, result.error_code, result.error_message.as_deref())?;
            let value = result
                .configs
                .iter()
                .find(|config| config.name.as_str() == key)
                .filter(|config| includes_source(source_label(config.config_source)));
            if let Some(value) = value.and_then(|config| config.value.as_ref()) {
                values.insert(result.resource_name.to_string(), value.to_string());
            }
        }
        Ok(values)
    }

    /// Returns `min.insync.replicas` for each topic.
    pub fn min_in_sync(&mut self, topics: &[&str]) -> Result<BTreeMap<String, usize>, ClientError> {
        let values = self.topic_setting(topics, "min.insync.replicas")?;
        let number = |(topic, value): (String, String)| Some((topic, value.parse().ok()?));
        Ok(values.into_iter().filter_map(number).collect())
    }

    /// Applies the changes atomically.
    pub fn alter_configs(
        &mut self,
        resource: &Resource,
        changes: &[ConfigChange],
        mode: ChangeMode,
    ) -> Result<(), ClientError> {
        let config = |change: &ConfigChange| match change {
            ConfigChange::Set(name, value) => AlterableConfig {
                name: name.into(),
                config_operation: 0,
                value: Some(value.into()),
            },
            ConfigChange::Delete(name) => AlterableConfig {
                name: name.into(),
                config_operation: 1,
                value: None,
            },
            ConfigChange::Append(name, element) => AlterableConfig {
                name: name.into(),
                config_operation: 2,
                value: Some(element.into()),
            },
            ConfigChange::Subtract(name, element) => AlterableConfig {
                name: name.into(),
                config_operation: 3,
                value: Some(element.into()),
            },
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: resource.resource_type(),
                resource_name: resource.name().into(),
                configs: changes.iter().map(config).collect(),
            }],
            validate_only: mode == ChangeMode::ValidateOnly,
        };
        let response = self.with_retries(|cluster| match resource {
            Resource::Broker(id) => cluster.call(*id, &request, i16::MAX),
            Resource::Topic(_) | Resource::Group(_) | Resource::AllBrokers => {
                cluster.call_any(&request, i16::MAX)
            }
        })?;
        let result = response
            .responses
            .first()
            .ok_or_else(|| empty_response_error("IncrementalAlterConfigs"))?;
        let context = format!("changing settings of {}", resource.label());
        check_error_code(context, result.error_code, result.error_message.as_deref())
    }
}

pub(crate) fn config_entry(result: DescribeConfigsResourceResult) -> ConfigEntry {
    ConfigEntry {
        name: result.name.to_string(),
        value: result.value.as_ref().map(ToString::to_string),
        source: source_label(result.config_source),
        read_only: result.read_only,
        sensitive: result.is_sensitive,
        documentation: result.documentation.as_ref().map(ToString::to_string),
    }
}

fn source_label(source: i8) -> &'static str {
    match source {
        1 => TOPIC_SOURCE,
        2 => DYNAMIC_BROKER_SOURCE,
        3 => DYNAMIC_DEFAULT_SOURCE,
        4 => "broker file",
        5 => "default",
        8 => GROUP_SOURCE,
        _ => "other",
    }
}
