//! Cluster membership: registration, heartbeats and controlled shutdown, replication of the
//! metadata log, and comparisons of the settings with those of the other brokers.

pub(crate) mod lifecycle;
pub(crate) mod metadata_log;
pub(crate) mod retention_survey;
pub(crate) mod settings_check;

use metadata::ConfigResourceType;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use settings::BrokerConfig;
use types::BrokerId;

/// Builds a request for the settings `keys` of another broker, with all their sources.
fn broker_configs_request(
    broker: BrokerId,
    keys: impl IntoIterator<Item = &'static str>,
) -> DescribeConfigsRequest {
    DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::BROKER.0,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(keys.into_iter().map(Into::into).collect()),
        }],
        include_synonyms: true,
        ..DescribeConfigsRequest::default()
    }
}

/// Returns the name of the setting through which this broker finds the controllers.
fn controller_address_setting(config: &BrokerConfig) -> &'static str {
    match config.zookeeper {
        Some(_) => "zookeeper.connect",
        None if config.quorum.voters.is_empty() => "controller.quorum.bootstrap.servers",
        None => "controller.quorum.voters",
    }
}
