//! IncrementalAlterConfigs (44), AlterConfigs (33) and UpdateFeatures (57).

use authorizer_core::{Access, Operation, Resource};
use controller_core::{
    AlterConfigError, AlterOptions, ConfigAlteration, ConfigOperation, FeatureUpdate, NewValues,
    UpgradeType, decide_alter_configs, decide_incremental_alter_configs, decide_update_features,
    incremental_values, replacing_values,
};
use metadata::{Config, ConfigResource, ConfigResourceType};
use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResponse};
use protocol::messages::incremental_alter_configs::{
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use protocol::messages::update_features::response::UpdatableFeatureResult;
use protocol::messages::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use protocol::messages::{alter_configs, incremental_alter_configs};
use protocol::{ErrorCode, Text};
use types::TopicName;

use super::balancer::{AltersConfigs, decide_if_feasible};
use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome, RequiredPermission};

fn config_resource(resource_type: i8, name: &Text) -> ConfigResource {
    ConfigResource::new(ConfigResourceType(resource_type), name.as_str())
}

/// Returns the error if the client may not alter the resource's settings. Broker and client metrics
/// settings need permission on the cluster.
fn authorization_error(access: Access<'_>, resource_type: i8, name: &Text) -> Option<ErrorCode> {
    let (resource, error) = match ConfigResourceType(resource_type) {
        ConfigResourceType::TOPIC => (Resource::topic(name), ErrorCode::TopicAuthorizationFailed),
        ConfigResourceType::GROUP => (Resource::group(name), ErrorCode::GroupAuthorizationFailed),
        _ => (Resource::CLUSTER, ErrorCode::ClusterAuthorizationFailed),
    };
    let checked = access.check(Operation::AlterConfigs, resource);
    checked.is_err().then_some(error)
}

fn code_and_message(
    resource_type: i8,
    name: &Text,
    result: &Result<(), AlterConfigError>,
) -> (i16, Option<Text>) {
    let Err(error) = result else {
        return (ErrorCode::None.code(), None);
    };
    let is_broker = resource_type == ConfigResourceType::BROKER.0;
    let code = match error {
        AlterConfigError::UnknownTopic(_) if name.is_empty() => ErrorCode::InvalidRequest,
        AlterConfigError::UnknownTopic(_) if TopicName::new(name).is_err() => {
            ErrorCode::InvalidTopicException
        }
        AlterConfigError::Invalid(_) | AlterConfigError::Tiering(_) if is_broker => {
            ErrorCode::InvalidRequest
        }
        error => error.error_code(),
    };
    (code.code(), Some(error.to_string().into()))
}

fn alter_options(validate_only: bool, context: &DecisionContext<'_>) -> AlterOptions {
    AlterOptions {
        validate_only,
        is_forwarded: context.is_forwarded,
    }
}

/// Returns the operations on one resource, or `None` if one of them is malformed.
fn operations(
    resource: &incremental_alter_configs::request::AlterConfigsResource,
) -> Option<Vec<(String, ConfigOperation)>> {
    let operations = resource.configs.iter().map(|config| {
        let operation =
            ConfigOperation::from_code(config.config_operation, config.value.as_deref());
        Some((config.name.as_str().to_owned(), operation?))
    });
    operations.collect()
}

fn replacements(
    resource: &alter_configs::request::AlterConfigsResource,
) -> Vec<(String, Option<String>)> {
    let configs = resource.configs.iter();
    configs
        .map(|it| (it.name.to_string(), it.value.as_deref().map(str::to_owned)))
        .collect()
}

fn is_cluster_defaults(resource_type: i8, name: &Text) -> bool {
    resource_type == ConfigResourceType::BROKER.0 && name.is_empty()
}

impl AltersConfigs for IncrementalAlterConfigsRequest {
    fn new_cluster_defaults(&self, current: &Config) -> Option<NewValues> {
        let resources = self.resources.iter();
        let keys = resources
            .filter(|it| is_cluster_defaults(it.resource_type, &it.resource_name))
            .find_map(operations)?;
        incremental_values(&ConfigResource::all_brokers(), current, &keys).ok()
    }
}

impl AltersConfigs for AlterConfigsRequest {
    fn new_cluster_defaults(&self, current: &Config) -> Option<NewValues> {
        let mut resources = self.resources.iter();
        let resource =
            resources.find(|it| is_cluster_defaults(it.resource_type, &it.resource_name))?;
        replacing_values(current, &replacements(resource)).ok()
    }
}

impl Decide for IncrementalAlterConfigsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<IncrementalAlterConfigsResponse> {
        use incremental_alter_configs::response::AlterConfigsResourceResponse;
        let mut alterations = Vec::with_capacity(self.resources.len());
        let mut readable = Vec::with_capacity(self.resources.len());
        for requested in &self.resources {
            let keys = operations(requested);
            let denied = authorization_error(
                context.access,
                requested.resource_type,
                &requested.resource_name,
            );
            let keys = keys.filter(|_| denied.is_none());
            readable.push((keys.is_some(), denied));
            if let Some(keys) = keys {
                let resource = config_resource(requested.resource_type, &requested.resource_name);
                alterations.push(ConfigAlteration { resource, keys });
            }
        }
        let options = alter_options(self.validate_only, context);
        let decision = decide_if_feasible(self, context, &alterations, |alterations| {
            decide_incremental_alter_configs(context.cluster(), alterations, options)
        });
        let mut results = decision.outcome.iter();
        let responses =
            self.resources
                .iter()
                .zip(readable)
                .map(|(requested, (readable, denied))| {
                    let result = if readable { results.next() } else { None };
                    let (error_code, error_message) = match (denied, result) {
                        (Some(denied), _) => (denied.code(), None),
                        (None, Some(result)) => code_and_message(
                            requested.resource_type,
                            &requested.resource_name,
                            result,
                        ),
                        (None, None) => {
                            let message = "The config operation is unknown or has no value.";
                            (ErrorCode::InvalidRequest.code(), Some(message.into()))
                        }
                    };
                    AlterConfigsResourceResponse {
                        error_code,
                        error_message,
                        resource_type: requested.resource_type,
                        resource_name: requested.resource_name.clone(),
                    }
                });
        let response = IncrementalAlterConfigsResponse {
            responses: responses.collect(),
            ..IncrementalAlterConfigsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> IncrementalAlterConfigsResponse {
        use incremental_alter_configs::response::AlterConfigsResourceResponse;
        let responses = self
            .resources
            .iter()
            .map(|requested| AlterConfigsResourceResponse {
                error_code: error.code(),
                error_message: None,
                resource_type: requested.resource_type,
                resource_name: requested.resource_name.clone(),
            });
        IncrementalAlterConfigsResponse {
            responses: responses.collect(),
            ..IncrementalAlterConfigsResponse::default()
        }
    }
}

impl Decide for AlterConfigsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<AlterConfigsResponse> {
        use alter_configs::response::AlterConfigsResourceResponse;
        let denied = |requested: &alter_configs::request::AlterConfigsResource| {
            authorization_error(
                context.access,
                requested.resource_type,
                &requested.resource_name,
            )
        };
        let alterations: Vec<_> = self
            .resources
            .iter()
            .filter(|requested| denied(requested).is_none())
            .map(|requested| ConfigAlteration {
                resource: config_resource(requested.resource_type, &requested.resource_name),
                keys: replacements(requested),
            })
            .collect();
        let options = alter_options(self.validate_only, context);
        let decision = decide_if_feasible(self, context, &alterations, |alterations| {
            decide_alter_configs(context.cluster(), alterations, options)
        });
        let mut results = decision.outcome.iter();
        let responses = self.resources.iter().map(|requested| {
            let result = match denied(requested) {
                Some(_) => None,
                None => results.next(),
            };
            let (error_code, error_message) = match (denied(requested), result) {
                (None, Some(result)) => {
                    code_and_message(requested.resource_type, &requested.resource_name, result)
                }
                (error, _) => (error.unwrap_or(ErrorCode::UnknownServerError).code(), None),
            };
            AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: requested.resource_type,
                resource_name: requested.resource_name.clone(),
            }
        });
        let response = AlterConfigsResponse {
            responses: responses.collect(),
            ..AlterConfigsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> AlterConfigsResponse {
        use alter_configs::response::AlterConfigsResourceResponse;
        let responses = self
            .resources
            .iter()
            .map(|requested| AlterConfigsResourceResponse {
                error_code: error.code(),
                error_message: None,
                resource_type: requested.resource_type,
                resource_name: requested.resource_name.clone(),
            });
        AlterConfigsResponse {
            responses: responses.collect(),
            ..AlterConfigsResponse::default()
        }
    }
}

impl Decide for UpdateFeaturesRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(
        &self,
        version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<UpdateFeaturesResponse> {
        let mut updates = Vec::with_capacity(self.feature_updates.len());
        for update in &self.feature_updates {
            let upgrade_type = match (version, update.upgrade_type) {
                (0, _) if update.allow_downgrade => UpgradeType::SafeDowngrade,
                (0, _) | (_, 1) => UpgradeType::Upgrade,
                (_, 2) => UpgradeType::SafeDowngrade,
                (_, 3) => UpgradeType::UnsafeDowngrade,
                _ => {
                    return Outcome::without_records(
                        self.error_response(ErrorCode::InvalidRequest),
                    );
                }
            };
            updates.push(FeatureUpdate {
                feature: update.feature.as_str().to_owned(),
                level: update.max_version_level,
                upgrade_type,
            });
        }
        // Enabling the ELR stores a cluster-wide minimum, which must not lower that of any broker.
        let mut cluster = context.cluster();
        let mut settings = cluster.settings.clone();
        let reported = context.sessions.highest_static_min_isr();
        settings.min_in_sync_replicas = settings.min_in_sync_replicas.max(reported);
        cluster.settings = &settings;
        match decide_update_features(cluster, &updates, self.validate_only) {
            Ok(decision) => {
                // Version 2 and later omit the per-feature results, because the update is atomic.
                let results = self.feature_updates.iter().filter(|_| version < 2);
                let results = results.map(|update| UpdatableFeatureResult {
                    feature: update.feature.clone(),
                    ..UpdatableFeatureResult::default()
                });
                let response = UpdateFeaturesResponse {
                    results: results.collect(),
                    ..UpdateFeaturesResponse::default()
                };
                Outcome::new(decision.records, response)
            }
            Err(error) => Outcome::without_records(UpdateFeaturesResponse {
                error_message: Some(error.to_string().into()),
                ..self.error_response(error.error_code())
            }),
        }
    }

    fn error_response(&self, error: ErrorCode) -> UpdateFeaturesResponse {
        UpdateFeaturesResponse {
            error_code: error.code(),
            ..UpdateFeaturesResponse::default()
        }
    }
}
