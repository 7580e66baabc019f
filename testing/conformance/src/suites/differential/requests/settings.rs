//! Builds config requests.

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{
    AlterConfigsRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest, RequestKind,
    alter_configs_request, incremental_alter_configs_request,
};
use kafka_protocol::protocol::StrBytes;

use crate::suites::differential::context::RunContext;
use crate::suites::differential::spec::{ConfigChange, ConfigEntry, ConfigResource, RequestSpec};

/// Protocol codes of config resource types.
const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;

fn resource_type_and_name(target: ConfigResource, context: &RunContext) -> (i8, StrBytes) {
    match target {
        ConfigResource::Topic(topic) => (TOPIC_RESOURCE, context.topic(topic)),
        ConfigResource::Broker(id) => (BROKER_RESOURCE, StrBytes::from_string(id.to_string())),
        ConfigResource::Cluster => (BROKER_RESOURCE, StrBytes::new()),
        ConfigResource::Other(resource_type) => (resource_type, StrBytes::new()),
    }
}

pub(super) fn describe(spec: &RequestSpec, version: i16, context: &RunContext) -> RequestKind {
    let RequestSpec::DescribeConfigs {
        resource: target,
        names,
        synonyms,
        documentation,
    } = spec
    else {
        return RequestKind::DescribeConfigs(DescribeConfigsRequest::default());
    };
    let (resource_type, name) = resource_type_and_name(*target, context);
    let names = names.as_ref().map(|names| {
        let names = names.iter().map(|name| StrBytes::from_static_str(name));
        names.collect()
    });
    let resource = DescribeConfigsResource::default()
        .with_resource_type(resource_type)
        .with_resource_name(name)
        .with_configuration_keys(names);
    RequestKind::DescribeConfigs(
        DescribeConfigsRequest::default()
            .with_resources(vec![resource])
            .with_include_synonyms(*synonyms)
            .with_include_documentation(*documentation && version >= 3),
    )
}

pub(super) fn incremental_alter(
    target: &[(ConfigResource, Vec<ConfigChange>)],
    validate_only: bool,
    context: &RunContext,
) -> RequestKind {
    use incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = target.iter().map(|(target, changes)| {
        let (resource_type, name) = resource_type_and_name(*target, context);
        let configs = changes.iter().map(|change| {
            AlterableConfig::default()
                .with_name(StrBytes::from_static_str(change.name))
                .with_config_operation(change.operation)
                .with_value(change.value.map(StrBytes::from_static_str))
        });
        AlterConfigsResource::default()
            .with_resource_type(resource_type)
            .with_resource_name(name)
            .with_configs(configs.collect())
    });
    RequestKind::IncrementalAlterConfigs(
        IncrementalAlterConfigsRequest::default()
            .with_resources(resources.collect())
            .with_validate_only(validate_only),
    )
}

pub(super) fn alter(
    target: &[(ConfigResource, Vec<ConfigEntry>)],
    validate_only: bool,
    context: &RunContext,
) -> RequestKind {
    use alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = target.iter().map(|(target, settings)| {
        let (resource_type, name) = resource_type_and_name(*target, context);
        let configs = settings.iter().map(|(name, value)| {
            AlterableConfig::default()
                .with_name(StrBytes::from_static_str(name))
                .with_value(value.map(StrBytes::from_static_str))
        });
        AlterConfigsResource::default()
            .with_resource_type(resource_type)
            .with_resource_name(name)
            .with_configs(configs.collect())
    });
    RequestKind::AlterConfigs(
        AlterConfigsRequest::default()
            .with_resources(resources.collect())
            .with_validate_only(validate_only),
    )
}
