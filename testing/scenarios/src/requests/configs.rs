//! Requests for dynamic settings, quotas and feature levels.

use protocol::messages::alter_client_quotas::AlterClientQuotasRequest;
use protocol::messages::alter_client_quotas::request::{EntityData, EntryData, OpData};
use protocol::messages::alter_configs::{self, AlterConfigsRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::Resource;

pub const TOPIC_RESOURCE: i8 = 2;
pub const BROKER_RESOURCE: i8 = 4;
pub const GROUP_RESOURCE: i8 = 32;

pub const UPGRADE: i8 = 1;
pub const SAFE_DOWNGRADE: i8 = 2;

/// Returns a request that sets the keys that have a value and deletes the others.
pub fn alter_configs_request(
    resource: Resource,
    values: &[(&str, Option<&str>)],
) -> IncrementalAlterConfigsRequest {
    let configs = values.iter().map(|(key, value)| AlterableConfig {
        name: (*key).into(),
        config_operation: i8::from(value.is_none()),
        value: value.map(Into::into),
    });
    IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: resource.0,
            resource_name: resource.1.into(),
            configs: configs.collect(),
        }],
        validate_only: false,
    }
}

/// Returns a request that replaces all dynamic settings of a resource.
pub fn replace_configs_request(resource: Resource, values: &[(&str, &str)]) -> AlterConfigsRequest {
    let config = |&(key, value): &(&str, &str)| alter_configs::AlterableConfig {
        name: key.into(),
        value: Some(value.into()),
    };
    AlterConfigsRequest {
        resources: vec![alter_configs::AlterConfigsResource {
            resource_type: resource.0,
            resource_name: resource.1.into(),
            configs: values.iter().map(config).collect(),
        }],
        validate_only: false,
    }
}

/// Returns a request for `keys`, or for all settings if that is `None`.
pub fn describe_configs_request(
    resource: Resource,
    keys: Option<&[&str]>,
) -> DescribeConfigsRequest {
    DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: resource.0,
            resource_name: resource.1.into(),
            configuration_keys: keys.map(|keys| keys.iter().map(|&it| it.into()).collect()),
        }],
        ..DescribeConfigsRequest::default()
    }
}

/// Returns a request that sets a quota of an entity, or the default if it has no name.
pub fn set_quota_request(
    (entity_type, name): (&str, Option<&str>),
    key: &str,
    value: f64,
) -> AlterClientQuotasRequest {
    AlterClientQuotasRequest {
        entries: vec![EntryData {
            entity: vec![EntityData {
                entity_type: entity_type.into(),
                entity_name: name.map(Into::into),
            }],
            ops: vec![OpData {
                key: key.into(),
                value,
                remove: false,
            }],
        }],
        validate_only: false,
    }
}

pub fn update_feature_request(name: &str, level: i16, upgrade_type: i8) -> UpdateFeaturesRequest {
    UpdateFeaturesRequest {
        feature_updates: vec![FeatureUpdateKey {
            feature: name.into(),
            max_version_level: level,
            upgrade_type,
            ..FeatureUpdateKey::default()
        }],
        ..UpdateFeaturesRequest::default()
    }
}
