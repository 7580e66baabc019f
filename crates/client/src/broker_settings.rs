//! Reads the versions, log levels and selected settings of several brokers in parallel, and changes
//! their log levels.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use crate::admin::{check_error_code, empty_response_error};
use crate::configs::config_entry;
use crate::connection::Connection;
use crate::{ClientError, Cluster, ConfigEntry, Resource};

const BROKER_LOGGER_RESOURCE_TYPE: i8 = 8;
/// Pseudo config key for a broker's version. Kafka and earlier releases omit it.
const VERSION_KEY: &str = "highwater.version";
/// Pseudo logger for the duration of a log level change. Kafka rejects it.
const DURATION_KEY: &str = "highwater.duration.ms";

/// Config entries by broker ID.
pub type BrokerSettings = BTreeMap<i32, Result<Vec<ConfigEntry>, ClientError>>;

impl Cluster {
    /// Returns the versions of those brokers that report one.
    pub fn broker_versions(&mut self, brokers: &[i32]) -> BTreeMap<i32, String> {
        let settings = self.broker_settings(brokers, &[VERSION_KEY]).into_iter();
        let versions = settings.filter_map(|(broker, entries)| {
            let entry = entries
                .ok()?
                .into_iter()
                .find(|it| it.name == VERSION_KEY)?;
            Some((broker, entry.value?))
        });
        versions.collect()
    }

    /// Returns the effective values of `keys` on each broker.
    pub fn broker_settings(&mut self, brokers: &[i32], keys: &[&str]) -> BrokerSettings {
        self.describe_on_brokers(brokers, Resource::AllBrokers.resource_type(), Some(keys))
    }

    /// Returns an entry for each logger of each broker (KIP-412).
    pub fn log_levels(&mut self, brokers: &[i32]) -> BrokerSettings {
        self.describe_on_brokers(brokers, BROKER_LOGGER_RESOURCE_TYPE, None)
    }

    fn describe_on_brokers(
        &mut self,
        brokers: &[i32],
        resource_type: i8,
        keys: Option<&[&str]>,
    ) -> BrokerSettings {
        self.query_in_parallel(brokers, |broker, connection| {
            connection.describe_broker(broker, resource_type, keys)
        })
    }

    /// Sets the level of each logger, or resets it if the level is `None`. Without a `duration`,
    /// the brokers decide whether the levels expire.
    pub fn alter_log_levels(
        &mut self,
        brokers: &[i32],
        levels: &[(String, Option<String>)],
        duration: Option<Duration>,
    ) -> BTreeMap<i32, Result<(), ClientError>> {
        let duration =
            duration.map(|it| (DURATION_KEY.to_owned(), Some(it.as_millis().to_string())));
        let configs = levels
            .iter()
            .chain(&duration)
            .map(|(name, value)| AlterableConfig {
                name: name.into(),
                // 0 is SET, and 1 is DELETE.
                config_operation: i8::from(value.is_none()),
                value: value.as_ref().map(Into::into),
            });
        let configs: Vec<_> = configs.collect();
        self.query_in_parallel(brokers, |broker, connection| {
            let request = IncrementalAlterConfigsRequest {
                resources: vec![AlterConfigsResource {
                    resource_type: BROKER_LOGGER_RESOURCE_TYPE,
                    resource_name: broker.to_string().into(),
                    configs: configs.clone(),
                }],
                validate_only: false,
            };
            let result = connection.call(&request, i16::MAX)?.responses.pop();
            let result = result.ok_or_else(|| empty_response_error("IncrementalAlterConfigs"))?;
            let message = result.error_message.as_deref();
            check_error_code(format!("broker {broker}"), result.error_code, message)
        })
    }
}

impl Connection {
    pub(crate) fn describe_broker(
        &mut self,
        broker: i32,
        resource_type: i8,
        keys: Option<&[&str]>,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type,
                resource_name: broker.to_string().into(),
                configuration_keys: keys.map(|keys| keys.iter().map(|&it| it.into()).collect()),
            }],
            ..Default::default()
        };
        let result = self.call(&request, i16::MAX)?.results.pop();
        let result = result.ok_or_else(|| empty_response_error("DescribeConfigs"))?;
        let message = result.error_message.as_deref();
        check_error_code(format!("broker {broker}"), result.error_code, message)?;
        Ok(result.configs.into_iter().map(config_entry).collect())
    }
}
