//! Builds config requests.

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::{
    AlterConfigsRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest, RequestKind,
    alter_configs_request, incremental_alter_configs_request,
};
use kafka_protocol::protocol::StrBytes;

use crate::suites::differential::ask::{Ask, Change, Target, Value};
use crate::suites::differential::known::Known;

/// Protocol codes of config resource types.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;

// RENAME known context
fn resource(of: Target, known: &Known) -> (i8, StrBytes) {
    match of {
        Target::Topic(topic) => (TOPIC, known.topic(topic)),
        Target::Broker(id) => (BROKER, StrBytes::from_string(id.to_string())),
        Target::Cluster => (BROKER, StrBytes::new()),
        Target::Other(number) => (number, StrBytes::new()),
    }
}

// RENAME known context
// RENAME ask spec
pub(super) fn describe(ask: &Ask, version: i16, known: &Known) -> RequestKind {
    let Ask::DescribeConfigs {
        of,
        names,
        synonyms,
        documentation,
    } = ask
    else {
        return RequestKind::DescribeConfigs(DescribeConfigsRequest::default());
    };
    let (number, name) = resource(*of, known);
    let names = names.as_ref().map(|names| {
        let names = names.iter().map(|name| StrBytes::from_static_str(name));
        names.collect()
    });
    let resource = DescribeConfigsResource::default()
        .with_resource_type(number)
        .with_resource_name(name)
        .with_configuration_keys(names);
    RequestKind::DescribeConfigs(
        DescribeConfigsRequest::default()
            .with_resources(vec![resource])
            .with_include_synonyms(*synonyms)
            .with_include_documentation(*documentation && version >= 3),
    )
}

// RENAME change incremental_alter
// RENAME known context
// RENAME only_check validate_only
pub(super) fn change(of: &[(Target, Vec<Change>)], only_check: bool, known: &Known) -> RequestKind {
    use incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = of.iter().map(|(of, changes)| {
        let (number, name) = resource(*of, known);
        let configs = changes.iter().map(|change| {
            AlterableConfig::default()
                .with_name(StrBytes::from_static_str(change.name))
                .with_config_operation(change.operation)
                .with_value(change.value.map(StrBytes::from_static_str))
        });
        AlterConfigsResource::default()
            .with_resource_type(number)
            .with_resource_name(name)
            .with_configs(configs.collect())
    });
    RequestKind::IncrementalAlterConfigs(
        IncrementalAlterConfigsRequest::default()
            .with_resources(resources.collect())
            .with_validate_only(only_check),
    )
}

// RENAME replace alter
// RENAME known context
// RENAME only_check validate_only
pub(super) fn replace(of: &[(Target, Vec<Value>)], only_check: bool, known: &Known) -> RequestKind {
    use alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = of.iter().map(|(of, settings)| {
        let (number, name) = resource(*of, known);
        let configs = settings.iter().map(|(name, value)| {
            AlterableConfig::default()
                .with_name(StrBytes::from_static_str(name))
                .with_value(value.map(StrBytes::from_static_str))
        });
        AlterConfigsResource::default()
            .with_resource_type(number)
            .with_resource_name(name)
            .with_configs(configs.collect())
    });
    RequestKind::AlterConfigs(
        AlterConfigsRequest::default()
            .with_resources(resources.collect())
            .with_validate_only(only_check),
    )
}
