//! Handles DescribeConfigs and ListConfigResources (KIP-133, KIP-226, KIP-1142).

use std::cell::OnceCell;
use std::collections::BTreeSet;

use codec::Text;
use environment::Reply;
use metadata::{
    AGREED_RETENTION_KEY, COMPARES_LOGS_KEY, Config, ConfigResource, ConfigResourceType, Image,
    NODE_FEATURES_KEY, Topic,
};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym,
};
use protocol::messages::list_config_resources::{
    ConfigResource as ListedResource, ListConfigResourcesRequest, ListConfigResourcesResponse,
};
use remote_format::status::KEY as TIER_STATUS_KEY;
use replicas::Replicas;
use replicas::monitoring::losses;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use settings::{Kind, SettingDescription, Source};
use types::{Now, PartitionIndex, TopicName, TopicPartition};

use super::diagnostics::{self, BROKER_LOGGER, OptionalDiagnostics};
use super::tiering_status;
use crate::api::access::{Access, Operation, Resource, Topics, topic_without_acl_check};
use crate::api::request::Request;
use crate::cluster::settings_check::{SETTINGS_DIGEST_KEY, SettingsReport, cluster_id};
use crate::security::listeners::ListenerSecurity;

const CLIENT_METRICS: i8 = ConfigResourceType::CLIENT_METRICS.0;
const TOPIC: i8 = ConfigResourceType::TOPIC.0;
const BROKER: i8 = ConfigResourceType::BROKER.0;
const GROUP: i8 = ConfigResourceType::GROUP.0;
/// Prefix of a pseudo config key for topics. A client appends a partition index to request that
/// partition's data loss reports.
const LOSSES_KEY_PREFIX: &str = "highwater.losses.";
/// Pseudo topic config key that a client sends to query this broker's replica problems.
const REPLICA_PROBLEMS_KEY: &str = "highwater.replica.problems";
/// Pseudo broker config key that a client sends to query which listeners have unusable dynamic
/// settings.
const LISTENER_PROBLEMS_KEY: &str = "highwater.listener.problems";

/// Pseudo topic config key that a client sends to query the records that replicas have set aside.
/// They are not problems, which would make older clients report the cluster as unhealthy.
/// For a broker, the key returns the paths of the logs of unknown topics.
const STRAYS_KEY: &str = "highwater.replica.strays";
/// Pseudo broker config key that a client sends to query how far this broker's clock is ahead.
const CLOCK_ERROR_KEY: &str = "highwater.clock.error.ms";

/// Error code and message for a resource that cannot be described.
type ResourceError = (ErrorCode, String);

pub(crate) fn describe_configs(
    shared: &Shared,
    replicas: &Replicas,
    security: &ListenerSecurity,
    process: &OptionalDiagnostics,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeConfigsRequest,
) -> Reply {
    let image = shared.image.load();
    let loss_reports = OnceCell::new();
    let results = body.resources.iter().map(|resource| {
        let described = authorize_describe(request.access(&image), resource)
            .and_then(|()| describe_resource(shared, &image, resource));
        let base = DescribeConfigsResult {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..DescribeConfigsResult::default()
        };
        match described {
            Err((error, message)) => DescribeConfigsResult {
                error_code: error.code(),
                error_message: Some(Text::from(message)),
                ..base
            },
            Ok(described) => DescribeConfigsResult {
                configs: described
                    .iter()
                    .filter(|setting| is_key_requested(resource, &setting.name))
                    .map(|setting| to_response_entry(setting, &body))
                    .chain(requested_losses(replicas, &image, resource, &loss_reports))
                    .chain(requested_problems(replicas, &image, resource, cx.now))
                    .chain(requested_strays(replicas, &image, resource))
                    .chain(requested_clock_error(shared, resource, cx.now))
                    .chain(requested_retention(shared, &image, resource))
                    .chain(requested_digest(shared, resource, cx.now))
                    .chain(requested_comparison(&image, resource))
                    .chain(requested_tier_statuses(replicas, &image, resource, cx.now))
                    .chain(requested_listener_problems(security, resource))
                    .chain(diagnostics::describe(process, resource))
                    .chain(requested_node_features(shared, &image, resource))
                    .collect(),
                ..base
            },
        }
    });
    let results = results.collect();
    request.reply(&DescribeConfigsResponse {
        results,
        ..DescribeConfigsResponse::default()
    })
}

/// Checks that the client may describe a resource's configs. Broker and client metrics configs are
/// authorized against the cluster resource.
fn authorize_describe(
    access: Access<'_>,
    resource: &DescribeConfigsResource,
) -> Result<(), ResourceError> {
    let name = &*resource.resource_name;
    let described = match resource.resource_type {
        TOPIC => Resource::topic(name),
        GROUP => Resource::group(name),
        _ => Resource::CLUSTER,
    };
    // Brokers ask each other for the digest, and may have no other permission.
    let (operation, name) = match is_digest_query(resource) {
        true => (Operation::ClusterAction, "CLUSTER_ACTION"),
        false => (Operation::DescribeConfigs, "DESCRIBE_CONFIGS"),
    };
    (access.check(operation, described))
        .map_err(|error| (error, format!("{name} on {described} is not allowed.")))
}

fn describe_topic(
    shared: &Shared,
    image: &Image,
    name: &str,
) -> Result<Vec<SettingDescription>, ResourceError> {
    TopicName::new(name).map_err(|error| (ErrorCode::InvalidTopicException, error.to_string()))?;
    if topic_without_acl_check(image, name).is_none() {
        let message = format!("The topic '{name}' does not exist.");
        return Err((ErrorCode::UnknownTopicOrPartition, message));
    }
    Ok(describe_topic_configs(shared, image, name))
}

fn describe_resource(
    shared: &Shared,
    image: &Image,
    resource: &DescribeConfigsResource,
) -> Result<Vec<SettingDescription>, ResourceError> {
    let name = &*resource.resource_name;
    match resource.resource_type {
        TOPIC => describe_topic(shared, image, name),
        BROKER if name.is_empty() => {
            let cluster_defaults = image.config(&ConfigResource::all_brokers());
            let names = cluster_defaults
                .into_iter()
                .flat_map(Config::keys)
                .map(|key| &**key);
            Ok(settings::describe_broker_default(names, &|key| {
                config_value(cluster_defaults, key)
            }))
        }
        BROKER if name == shared.id.to_string() => Ok(describe_local_broker(shared, image)),
        BROKER => {
            let message = format!(
                "Unexpected broker id, expected {} or empty string, but received {name}: send the \
                 request to that broker",
                shared.id
            );
            Err((ErrorCode::InvalidRequest, message))
        }
        GROUP | CLIENT_METRICS if name.is_empty() => {
            let message = "A group or a subscription to client metrics needs a name.".to_owned();
            Err((ErrorCode::InvalidRequest, message))
        }
        GROUP => Ok(describe_group_configs(shared, image, name)),
        CLIENT_METRICS => {
            let stored = image.config(&ConfigResource::new(
                ConfigResourceType::CLIENT_METRICS,
                name,
            ));
            Ok(stored
                .into_iter()
                .flatten()
                .map(|(key, value)| describe_stored_setting(key, value))
                .collect())
        }
        BROKER_LOGGER if name == shared.id.to_string() => Ok(Vec::new()),
        BROKER_LOGGER => {
            let message = format!(
                "Unexpected broker id, expected {} but received {name}: send the request to that \
                 broker",
                shared.id
            );
            Err((ErrorCode::InvalidRequest, message))
        }
        other => Err((
            ErrorCode::InvalidRequest,
            format!("Unsupported resource type: {other}"),
        )),
    }
}

fn describe_local_broker(shared: &Shared, image: &Image) -> Vec<SettingDescription> {
    let broker_config = image.config(&ConfigResource::broker(shared.id));
    let cluster_defaults = image.config(&ConfigResource::all_brokers());
    let names = broker_config
        .into_iter()
        .chain(cluster_defaults)
        .flat_map(Config::keys);
    settings::describe_broker(
        names.map(|key| &**key),
        &|key| config_value(broker_config, key),
        &|key| config_value(cluster_defaults, key),
        &shared.config,
    )
}

/// Returns the data loss reports of the local replicas whose pseudo keys are in the request. These
/// keys are not real configs, so they are returned only on explicit request. A broker that does not
/// support them ignores them like any unknown key.
fn requested_losses(
    replicas: &Replicas,
    image: &Image,
    resource: &DescribeConfigsResource,
    loss_reports: &OnceCell<Vec<String>>,
) -> Vec<DescribeConfigsResourceResult> {
    let name = &resource.resource_name;
    let topic = topic_without_acl_check(image, name);
    let (TOPIC, Some(topic), Some(keys)) =
        (resource.resource_type, topic, &resource.configuration_keys)
    else {
        return Vec::new();
    };
    let entries = keys.iter().filter_map(|key| {
        let index = PartitionIndex(key.strip_prefix(LOSSES_KEY_PREFIX)?.parse().ok()?);
        topic.partition(index)?;
        let partition = TopicPartition {
            topic: topic.name.clone(),
            partition: index,
        };
        let loss_reports = loss_reports.get_or_init(|| replicas.read_data_loss_reports());
        let lines = losses::recent_losses_for_partition(loss_reports, topic.id, &partition);
        Some(diagnostic_entry(key, lines.join("\n")))
    });
    entries.collect()
}

/// Returns an entry `PARTITION KIND DESCRIPTION` for each problem, if the request contains
/// [`REPLICA_PROBLEMS_KEY`]. An empty entry comes first, so that the client can tell "no problems"
/// from "key not supported".
fn requested_problems(
    replicas: &Replicas,
    image: &Image,
    resource: &DescribeConfigsResource,
    now: Now,
) -> Vec<DescribeConfigsResourceResult> {
    let Some(topic) = topic_queried_for(image, resource, REPLICA_PROBLEMS_KEY) else {
        return Vec::new();
    };
    let problems = replicas.problems(topic).into_iter();
    let values = problems.map(|(index, problem)| format!("{index} {} {problem}", problem.kind()));
    let values = values.chain(tiering_status::problems(replicas, topic, now));
    let values = std::iter::once(String::new()).chain(values);
    let entries = values.map(|value| diagnostic_entry(REPLICA_PROBLEMS_KEY, value));
    entries.collect()
}

/// Returns an entry if the request contains [`CLOCK_ERROR_KEY`].
fn requested_clock_error(
    shared: &Shared,
    resource: &DescribeConfigsResource,
    now: Now,
) -> Option<DescribeConfigsResourceResult> {
    is_broker_queried_for(resource, CLOCK_ERROR_KEY)
        .then(|| diagnostic_entry(CLOCK_ERROR_KEY, shared.clock.error_ms(now).to_string()))
}

/// Returns an entry if the request contains [`AGREED_RETENTION_KEY`].
fn requested_retention(
    shared: &Shared,
    image: &Image,
    resource: &DescribeConfigsResource,
) -> Option<DescribeConfigsResourceResult> {
    is_broker_queried_for(resource, AGREED_RETENTION_KEY).then(|| {
        diagnostic_entry(
            AGREED_RETENTION_KEY,
            shared.agreed_retention(image).replacements(),
        )
    })
}

/// Returns whether the request contains [`SETTINGS_DIGEST_KEY`] and no other key.
fn is_digest_query(resource: &DescribeConfigsResource) -> bool {
    let keys = resource.configuration_keys.as_deref().unwrap_or_default();
    keys.len() == 1 && is_broker_queried_for(resource, SETTINGS_DIGEST_KEY)
}

fn requested_digest(
    shared: &Shared,
    resource: &DescribeConfigsResource,
    now: Now,
) -> Option<DescribeConfigsResourceResult> {
    is_digest_query(resource).then(|| {
        let report = SettingsReport::new(shared, now.instant);
        diagnostic_entry(SETTINGS_DIGEST_KEY, report.encode(cluster_id(shared)))
    })
}

/// Returns entries for the records that are set aside, if the request contains [`STRAYS_KEY`].
fn requested_strays(
    replicas: &Replicas,
    image: &Image,
    resource: &DescribeConfigsResource,
) -> Vec<DescribeConfigsResourceResult> {
    let topic = topic_queried_for(image, resource, STRAYS_KEY).into_iter();
    let values = topic.flat_map(|topic| {
        let strays = replicas.describe_strays(topic).into_iter();
        strays.chain(replicas.describe_uncatalogued_objects(topic.id))
    });
    let unknown = is_broker_queried_for(resource, STRAYS_KEY).then(|| replicas.unknown_logs());
    values
        .chain(unknown.iter().flatten().map(|it| it.display().to_string()))
        .map(|value| diagnostic_entry(STRAYS_KEY, value))
        .collect()
}

/// Returns an entry for each tiered partition that this broker leads, if the request contains
/// [`TIER_STATUS_KEY`].
fn requested_tier_statuses(
    replicas: &Replicas,
    image: &Image,
    resource: &DescribeConfigsResource,
    now: Now,
) -> Vec<DescribeConfigsResourceResult> {
    let topic = topic_queried_for(image, resource, TIER_STATUS_KEY).into_iter();
    let values = topic.flat_map(|topic| tiering_status::statuses(replicas, topic, now));
    let entries = values.map(|value| diagnostic_entry(TIER_STATUS_KEY, value));
    entries.collect()
}

/// Returns the topic of an authorized resource, if the request names the pseudo key `key` for it.
fn topic_queried_for<'a>(
    image: &'a Image,
    resource: &DescribeConfigsResource,
    key: &str,
) -> Option<&'a Topic> {
    let mut keys = resource.configuration_keys.iter().flatten();
    let is_requested = resource.resource_type == TOPIC && keys.any(|it| it.as_str() == key);
    let topic = topic_without_acl_check(image, &resource.resource_name)?;
    is_requested.then_some(topic)
}

fn is_broker_queried_for(resource: &DescribeConfigsResource, key: &str) -> bool {
    let mut keys = resource.configuration_keys.iter().flatten();
    resource.resource_type == BROKER && keys.any(|it| it.as_str() == key)
}

/// Returns an entry for each listener whose dynamic settings are unusable, if the request contains
/// [`LISTENER_PROBLEMS_KEY`].
fn requested_listener_problems(
    security: &ListenerSecurity,
    resource: &DescribeConfigsResource,
) -> Vec<DescribeConfigsResourceResult> {
    if !is_broker_queried_for(resource, LISTENER_PROBLEMS_KEY) {
        return Vec::new();
    }
    let problems = security.problems().into_iter();
    let entries = problems.map(|problem| diagnostic_entry(LISTENER_PROBLEMS_KEY, problem));
    entries.collect()
}

/// Returns an entry if the request contains [`COMPARES_LOGS_KEY`].
fn requested_comparison(
    image: &Image,
    resource: &DescribeConfigsResource,
) -> Option<DescribeConfigsResourceResult> {
    is_broker_queried_for(resource, COMPARES_LOGS_KEY).then(|| {
        diagnostic_entry(
            COMPARES_LOGS_KEY,
            image.controller_compares_logs().to_string(),
        )
    })
}

/// Returns an entry for each registered node, if the request contains [`NODE_FEATURES_KEY`].
fn requested_node_features(
    shared: &Shared,
    image: &Image,
    resource: &DescribeConfigsResource,
) -> Vec<DescribeConfigsResourceResult> {
    let mut keys = resource.configuration_keys.iter().flatten();
    if resource.resource_type != BROKER || !keys.any(|key| key.as_str() == NODE_FEATURES_KEY) {
        return Vec::new();
    }
    let nodes = image.node_features(!shared.controllers.source().is_zookeeper);
    let nodes = nodes.iter();
    let entries = nodes.map(|node| diagnostic_entry(NODE_FEATURES_KEY, node.encode()));
    entries.collect()
}

/// Builds a read-only entry for a key that is not a setting.
fn diagnostic_entry(key: &str, value: String) -> DescribeConfigsResourceResult {
    let described = SettingDescription {
        name: key.to_owned(),
        value: Some(value),
        source: Source::Default,
        read_only: true,
        sensitive: false,
        kind: Some(Kind::Text),
        synonyms: Vec::new(),
        documentation: "",
    };
    to_response_entry(&described, &DescribeConfigsRequest::default())
}

/// Returns the effective configs of a topic.
pub(crate) fn describe_topic_configs(
    shared: &Shared,
    image: &Image,
    topic: &str,
) -> Vec<SettingDescription> {
    let topic_config = image.topic_config(topic);
    let broker_config = image.config(&ConfigResource::broker(shared.id));
    let cluster_defaults = image.config(&ConfigResource::all_brokers());
    settings::describe_topic(
        &|key| config_value(topic_config, key),
        &|key| config_value(broker_config, key),
        &|key| config_value(cluster_defaults, key),
        &shared.config,
    )
}

fn describe_group_configs(shared: &Shared, image: &Image, group: &str) -> Vec<SettingDescription> {
    let group_config = image.group_config(group);
    let broker_config = image.config(&ConfigResource::broker(shared.id));
    let cluster_defaults = image.config(&ConfigResource::all_brokers());
    settings::describe_group(
        &|key| config_value(group_config, key),
        &|key| config_value(broker_config, key),
        &|key| config_value(cluster_defaults, key),
        &shared.config,
    )
}

pub(crate) fn list_config_resources(
    shared: &Shared,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ListConfigResourcesRequest,
) -> Reply {
    if let Err(error) = request.check(Operation::DescribeConfigs, Resource::CLUSTER) {
        return request.reply(&ListConfigResourcesResponse {
            error_code: error.code(),
            ..ListConfigResourcesResponse::default()
        });
    }
    let supported_types = [TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP];
    // Version 0 has no resource type filter and lists only client metrics.
    let requested_types: BTreeSet<i8> = match (request.version(), body.resource_types.as_slice()) {
        (0, _) => BTreeSet::from([CLIENT_METRICS]),
        (_, []) => supported_types.into(),
        (_, types) => types.iter().copied().collect(),
    };
    if requested_types
        .iter()
        .any(|kind| !supported_types.contains(kind))
    {
        let error_code = ErrorCode::UnsupportedVersion.code();
        return request.reply(&ListConfigResourcesResponse {
            error_code,
            ..ListConfigResourcesResponse::default()
        });
    }
    let image = shared.image.load();
    let mut listed = BTreeSet::new();
    let brokers = image.brokers().keys().map(ToString::to_string);
    let is_requested = |kind: i8| requested_types.contains(&kind);
    listed.extend(
        Topics::new(&image)
            .all()
            .filter(|_| is_requested(TOPIC))
            .map(|topic| (TOPIC, topic.name.to_string())),
    );
    for broker in brokers {
        listed.extend(
            [BROKER, BROKER_LOGGER]
                .into_iter()
                .filter(|kind| is_requested(*kind))
                .map(|kind| (kind, broker.clone())),
        );
    }
    for resource in image.configs().keys() {
        let kind = resource.resource_type.0;
        if [GROUP, CLIENT_METRICS].contains(&kind) && is_requested(kind) {
            listed.insert((kind, resource.name.to_string()));
        }
    }
    let config_resources = listed
        .into_iter()
        .map(|(resource_type, name)| ListedResource {
            resource_name: Text::from(name),
            resource_type,
        })
        .collect();
    request.reply(&ListConfigResourcesResponse {
        config_resources,
        ..ListConfigResourcesResponse::default()
    })
}

fn config_value<'a>(config: Option<&'a Config>, key: &str) -> Option<&'a str> {
    config
        .and_then(|config| config.get(key))
        .map(|value| &**value)
}

fn is_key_requested(resource: &DescribeConfigsResource, name: &str) -> bool {
    resource
        .configuration_keys
        .as_ref()
        .is_none_or(|keys| keys.is_empty() || keys.iter().any(|key| &**key == name))
}

/// Describes a stored config of a client metrics resource, for which there is no definition.
fn describe_stored_setting(key: &str, value: &str) -> SettingDescription {
    SettingDescription {
        name: key.to_owned(),
        value: Some(value.to_owned()),
        source: Source::Topic,
        read_only: false,
        sensitive: false,
        kind: None,
        synonyms: Vec::new(),
        documentation: "",
    }
}

fn to_response_entry(
    setting: &SettingDescription,
    body: &DescribeConfigsRequest,
) -> DescribeConfigsResourceResult {
    let synonyms = setting
        .synonyms
        .iter()
        .filter(|_| body.include_synonyms)
        .map(|synonym| DescribeConfigsSynonym {
            name: Text::from(synonym.name.as_str()),
            value: synonym.value.as_deref().map(Text::from),
            source: source_code(synonym.source),
        });
    DescribeConfigsResourceResult {
        name: Text::from(setting.name.as_str()),
        value: setting.value.as_deref().map(Text::from),
        read_only: setting.read_only,
        config_source: source_code(setting.source),
        is_sensitive: setting.sensitive,
        synonyms: synonyms.collect(),
        config_type: setting.kind.map_or(0, type_code),
        documentation: body
            .include_documentation
            .then(|| Text::from(setting.documentation)),
    }
}

/// Returns the code of Kafka's `DescribeConfigsResponse.ConfigSource`.
pub(crate) fn source_code(source: Source) -> i8 {
    match source {
        Source::Topic => 1,
        Source::DynamicBroker => 2,
        Source::DynamicDefault => 3,
        Source::Static => 4,
        Source::Default => 5,
        Source::Group => 8,
    }
}

/// Returns the code of Kafka's `DescribeConfigsResponse.ConfigType`.
fn type_code(kind: Kind) -> i8 {
    match kind {
        Kind::Boolean => 1,
        Kind::Text => 2,
        Kind::Int => 3,
        Kind::Short => 4,
        Kind::Long => 5,
        Kind::Double => 6,
        Kind::List => 7,
        Kind::Class => 8,
        Kind::Password => 9,
    }
}
