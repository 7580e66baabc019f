//! CreateTopics (19), DeleteTopics (20), CreatePartitions (37).

use std::collections::{BTreeMap, BTreeSet};

use authorizer_core::{Operation, Resource};
use controller_core::{
    CreatedTopic, DeleteTopicError, NewPartitions, NewTopic, decide_create_partitions,
    decide_create_topics, decide_delete_topics, random_topic_id,
};
use metadata::internal_topics::CLUSTER_METADATA;
use metadata::internal_topics::{BROKER_WRITTEN_TOPICS, REMOTE_LOG_METADATA};
use metadata::{Config, ConfigResource};
use protocol::messages::create_partitions::response::CreatePartitionsTopicResult;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsResponse};
use protocol::messages::create_topics::request::CreatableTopic;
use protocol::messages::create_topics::response::{CreatableTopicConfigs, CreatableTopicResult};
use protocol::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::messages::delete_topics::response::DeletableTopicResult;
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::{ErrorCode, Text};
use settings::{RestoreSource, Source};
use types::{BrokerId, PartitionIndex, TopicId};

use crate::error_map::ToErrorCode;
use crate::job::{Decide, DecisionContext, Outcome, RequiredPermission};
use crate::mutations::ThrottledTopics;

fn count_names<'a>(names: impl Iterator<Item = &'a Text>) -> BTreeMap<&'a Text, usize> {
    let mut counts = BTreeMap::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    counts
}

fn creation_error(name: &Text, error: ErrorCode, message: Option<Text>) -> CreatableTopicResult {
    CreatableTopicResult {
        name: name.clone(),
        error_code: error.code(),
        error_message: message,
        num_partitions: -1,
        replication_factor: -1,
        configs: Some(Vec::new()),
        ..CreatableTopicResult::default()
    }
}

/// Returns the error for a topic name that is reserved or occurs more than once in the request.
fn invalid_name_error(name: &Text, occurrences: usize) -> Option<CreatableTopicResult> {
    let message = if occurrences > 1 {
        "Duplicate topic name."
    } else if name.as_str() == CLUSTER_METADATA {
        "The topic name __cluster_metadata is reserved for the controllers: choose another name."
    } else {
        return None;
    };
    Some(creation_error(
        name,
        ErrorCode::InvalidRequest,
        Some(message.into()),
    ))
}

/// Builds the result for a created topic whose settings the client may not describe.
fn created_without_configs(name: &Text, topic_id: TopicId) -> CreatableTopicResult {
    CreatableTopicResult {
        topic_id,
        topic_config_error_code: ErrorCode::TopicAuthorizationFailed.code(),
        ..creation_error(name, ErrorCode::None, None)
    }
}

fn new_topic(topic: &CreatableTopic, context: &DecisionContext<'_>) -> NewTopic {
    let mut id = [0; 16];
    context.entropy.fill(&mut id);
    let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect();
    NewTopic {
        name: topic.name.as_str().to_owned(),
        id: random_topic_id(id),
        partition_count: (topic.num_partitions != -1).then_some(topic.num_partitions),
        replication_factor: (topic.replication_factor != -1).then_some(topic.replication_factor),
        assignments: topic
            .assignments
            .iter()
            .map(|it| (PartitionIndex(it.partition_index), brokers(&it.broker_ids)))
            .collect(),
        configs: topic
            .configs
            .iter()
            .map(|it| {
                let value = it.value.as_ref().map(|value| value.as_str().to_owned());
                (it.name.as_str().to_owned(), value)
            })
            .collect(),
        has_broker_min_isr: topic.has_broker_min_isr,
        seed: context.random(),
    }
}

/// Returns a new topic's effective settings: its overrides, then broker settings, then defaults.
fn effective_configs(
    created: &CreatedTopic,
    context: &DecisionContext<'_>,
) -> Vec<CreatableTopicConfigs> {
    let Some(node) = context.node else {
        return Vec::new();
    };
    let node_config = context
        .image
        .config(&ConfigResource::broker(context.node_id));
    let cluster_config = context.image.config(&ConfigResource::all_brokers());
    let described = settings::describe_topic(
        &|key| config_value(Some(&created.config), key),
        &|key| config_value(node_config, key),
        &|key| config_value(cluster_config, key),
        node,
    );
    let configs = described.into_iter().map(|setting| CreatableTopicConfigs {
        name: setting.name.into(),
        value: setting.value.map(Text::from),
        read_only: setting.read_only,
        config_source: config_source_code(setting.source),
        is_sensitive: setting.sensitive,
    });
    configs.collect()
}

fn config_value<'a>(config: Option<&'a Config>, key: &str) -> Option<&'a str> {
    config?.get(key).map(|value| &**value)
}

/// Converts `source` to Kafka's `DescribeConfigsResponse.ConfigSource` code.
fn config_source_code(source: Source) -> i8 {
    match source {
        Source::Topic => 1,
        Source::DynamicBroker => 2,
        Source::DynamicDefault => 3,
        Source::Static => 4,
        Source::Default => 5,
        Source::Group => 8,
    }
}

/// Separates the topics that the requester may create from the rest, which get errors. A restore
/// exposes the records of another topic, so it also requires Alter on the cluster.
fn authorize_creations<'a>(
    context: &DecisionContext<'_>,
    topics: impl Iterator<Item = &'a CreatableTopic>,
) -> (Vec<&'a CreatableTopic>, Vec<CreatableTopicResult>) {
    let access = context.access;
    let may_create_any = access.may(Operation::Create, Resource::CLUSTER);
    let mut denied = Vec::new();
    let allowed = topics.filter(|topic| {
        let resource = Resource::topic(&topic.name);
        let mut keys = topic.configs.iter().map(|config| config.name.as_str());
        let is_restore = keys.any(|key| key == RestoreSource::KEY);
        // Brokers create their own topics on demand.
        let is_internal =
            BROKER_WRITTEN_TOPICS.contains(&&*topic.name) || &*topic.name == REMOTE_LOG_METADATA;
        let may_create = may_create_any
            || (is_internal && access.may(Operation::ClusterAction, Resource::CLUSTER));
        let (error, message) = if !may_create && access.check(Operation::Create, resource).is_err()
        {
            (ErrorCode::TopicAuthorizationFailed, "Authorization failed.")
        } else if is_restore && access.check(Operation::Alter, Resource::CLUSTER).is_err() {
            let message = "Restoring a topic requires the Alter permission on the cluster.";
            (ErrorCode::ClusterAuthorizationFailed, message)
        } else {
            return true;
        };
        denied.push(creation_error(&topic.name, error, Some(message.into())));
        false
    });
    (allowed.collect(), denied)
}

impl Decide for CreateTopicsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;
    const STRICT_QUOTA_VERSION: Option<i16> = Some(6);

    fn add_quota_result(
        response: &mut CreateTopicsResponse,
        rejected: &ThrottledTopics,
        time: i32,
    ) {
        response.throttle_time_ms = time;
        for topic in &mut response.topics {
            if let Some((_, message)) = rejected.error(&topic.name) {
                let error = ErrorCode::ThrottlingQuotaExceeded;
                *topic = creation_error(&topic.name, error, message);
            }
        }
    }

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<CreateTopicsResponse> {
        let counts = count_names(self.topics.iter().map(|topic| &topic.name));
        let is_unique = |topic: &&CreatableTopic| counts.get(&topic.name) == Some(&1);
        let is_not_reserved = |topic: &&CreatableTopic| topic.name.as_str() != CLUSTER_METADATA;
        let requested = self.topics.iter().filter(is_unique).filter(is_not_reserved);
        let access = context.access;
        let (requested, denied) = authorize_creations(context, requested);
        let topics: Vec<_> = requested
            .iter()
            .map(|topic| new_topic(topic, context))
            .collect();
        let decision = decide_create_topics(context.cluster(), &topics, self.validate_only);
        let results =
            requested
                .iter()
                .zip(decision.outcome)
                .map(|(requested, result)| match result {
                    Ok(created)
                        if !access
                            .may(Operation::DescribeConfigs, Resource::topic(&requested.name)) =>
                    {
                        created_without_configs(&requested.name, created.id)
                    }
                    Ok(created) => CreatableTopicResult {
                        name: requested.name.clone(),
                        topic_id: created.id,
                        error_message: None,
                        num_partitions: i32::try_from(created.partition_count).unwrap_or(i32::MAX),
                        replication_factor: i16::try_from(created.replication_factor)
                            .unwrap_or(i16::MAX),
                        configs: Some(effective_configs(&created, context)),
                        ..CreatableTopicResult::default()
                    },
                    Err(error) => creation_error(
                        &requested.name,
                        error.error_code(),
                        Some(error.to_string().into()),
                    ),
                });
        let rejected = counts
            .iter()
            .filter_map(|(name, count)| invalid_name_error(name, *count));
        let results = results.chain(rejected).chain(denied);
        let topics = results.collect();
        let response = CreateTopicsResponse {
            topics,
            ..CreateTopicsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> CreateTopicsResponse {
        let topics = self
            .topics
            .iter()
            .map(|topic| creation_error(&topic.name, error, None));
        CreateTopicsResponse {
            topics: topics.collect(),
            ..CreateTopicsResponse::default()
        }
    }
}

/// A topic to delete, identified by name or by ID.
type TopicRef = (Option<Text>, TopicId);

fn requested_topics(request: &DeleteTopicsRequest, version: i16) -> Vec<TopicRef> {
    if version < 6 {
        let names = request.topic_names.iter().cloned();
        return names.map(|name| (Some(name), TopicId::ZERO)).collect();
    }
    let topics = request.topics.iter();
    topics
        .map(|topic| (topic.name.clone(), topic.topic_id))
        .collect()
}

fn deletion_error(
    (name, topic_id): TopicRef,
    error: ErrorCode,
    message: &str,
) -> DeletableTopicResult {
    DeletableTopicResult {
        name,
        topic_id,
        error_code: error.code(),
        error_message: Some(message.into()),
    }
}

/// Separates the topics that the request identifies unambiguously from the rest, which get errors.
/// Each topic appears once in the result.
fn validate_deletions(
    topics: Vec<TopicRef>,
    id_of: impl Fn(&TopicRef) -> Option<TopicId>,
) -> (Vec<TopicRef>, Vec<DeletableTopicResult>) {
    let invalid =
        |topic_ref, message| deletion_error(topic_ref, ErrorCode::InvalidRequest, message);
    let mut counts: BTreeMap<TopicRef, usize> = BTreeMap::new();
    let mut order = Vec::with_capacity(topics.len());
    for topic_ref in topics {
        let count = counts.entry(topic_ref.clone()).or_default();
        *count += 1;
        if *count == 1 {
            order.push(topic_ref);
        }
    }
    let (mut valid, mut rejected) = (Vec::new(), Vec::new());
    for topic_ref in order {
        let is_duplicate = counts.get(&topic_ref).is_some_and(|count| *count > 1);
        match (&topic_ref.0, topic_ref.1.is_zero()) {
            (Some(_), false) => rejected.push(invalid(
                topic_ref,
                "You may not specify both topic name and topic id.",
            )),
            (None, true) => rejected.push(invalid(
                topic_ref,
                "Neither topic name nor id were specified.",
            )),
            (Some(_), true) if is_duplicate => {
                rejected.push(invalid(topic_ref, "Duplicate topic name."));
            }
            (None, false) if is_duplicate => {
                rejected.push(invalid(topic_ref, "Duplicate topic id."))
            }
            _ => valid.push(topic_ref),
        }
    }
    let by_id: BTreeSet<TopicId> = valid
        .iter()
        .filter(|(name, _)| name.is_none())
        .map(|(_, id)| *id)
        .collect();
    let both: BTreeMap<TopicId, TopicRef> = valid
        .iter()
        .filter(|(name, _)| name.is_some())
        .filter_map(|topic_ref| {
            Some((
                id_of(topic_ref).filter(|id| by_id.contains(id))?,
                topic_ref.clone(),
            ))
        })
        .collect();
    valid.retain(|topic_ref| !id_of(topic_ref).is_some_and(|id| both.contains_key(&id)));
    rejected.extend(both.into_iter().map(|(id, (name, _))| {
        let message = "The provided topic name maps to an ID that was already supplied.";
        invalid((name, id), message)
    }));
    (valid, rejected)
}

/// Separates the topics that the requester may delete from the rest, which get errors. The error
/// for a topic ID omits the name unless the requester may describe the topic.
fn authorize_deletions(
    context: &DecisionContext<'_>,
    topics: Vec<TopicRef>,
) -> (Vec<TopicRef>, Vec<DeletableTopicResult>) {
    let access = context.access;
    if access.may(Operation::Delete, Resource::CLUSTER) {
        return (topics, Vec::new());
    }
    let mut denied = Vec::new();
    let allowed = topics.into_iter().filter(|(name, id)| {
        let existing = context.image.topics().by_id(*id);
        let existing = existing.map(|topic| topic.name.as_str());
        let Some(topic) = name.as_deref().or(existing) else {
            return true;
        };
        let resource = Resource::topic(topic);
        let may_describe = access.may(Operation::Describe, resource);
        // A client that may describe a topic may learn that it does not exist.
        if may_describe && name.is_some() && context.image.topic(topic).is_none() {
            return true;
        }
        let required = [Operation::Delete, Operation::Describe];
        if required
            .iter()
            .all(|operation| access.check(*operation, resource).is_ok())
        {
            return true;
        }
        let visible_name = name.clone().or_else(|| may_describe.then(|| topic.into()));
        let error = ErrorCode::TopicAuthorizationFailed;
        denied.push(deletion_error(
            (visible_name, *id),
            error,
            "Topic authorization failed.",
        ));
        false
    });
    (allowed.collect(), denied)
}

/// Builds the response for `delete.topic.enable=false`. `TOPIC_DELETION_DISABLED` needs version 3.
fn deletion_disabled(request: &DeleteTopicsRequest, version: i16) -> DeleteTopicsResponse {
    let error = match version {
        ..3 => ErrorCode::InvalidRequest,
        _ => ErrorCode::TopicDeletionDisabled,
    };
    let message = "Topic deletion is disabled: the controllers run with delete.topic.enable=false.";
    let topics = requested_topics(request, version).into_iter();
    DeleteTopicsResponse {
        responses: topics
            .map(|topic| deletion_error(topic, error, message))
            .collect(),
        ..DeleteTopicsResponse::default()
    }
}

impl Decide for DeleteTopicsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;
    const STRICT_QUOTA_VERSION: Option<i16> = Some(5);

    fn add_quota_result(
        response: &mut DeleteTopicsResponse,
        rejected: &ThrottledTopics,
        time: i32,
    ) {
        response.throttle_time_ms = time;
        for topic in &mut response.responses {
            let error = topic.name.as_deref().and_then(|name| rejected.error(name));
            if let Some(error) = error {
                (topic.error_code, topic.error_message) = error;
            }
        }
    }

    fn decide(&self, version: i16, context: &DecisionContext<'_>) -> Outcome<DeleteTopicsResponse> {
        if !context.settings.delete_topics {
            return Outcome::without_records(deletion_disabled(self, version));
        }
        let image = context.image;
        let id_of = |topic: &TopicRef| match topic {
            (Some(name), _) => image.topics().id_of(name.as_str()),
            (None, id) => Some(*id),
        };
        let (topics, mut responses) = validate_deletions(requested_topics(self, version), id_of);
        let (topics, denied) = authorize_deletions(context, topics);
        responses.extend(denied);
        let ids: Vec<_> = topics.iter().filter_map(id_of).collect();
        let decision = decide_delete_topics(context.cluster(), &ids);
        let mut results = decision.outcome.into_iter();
        for topic in topics {
            let id = id_of(&topic);
            let result = id.and_then(|_| results.next());
            responses.push(match (topic, id, result) {
                ((name, _), Some(id), Some(Ok(existing))) => DeletableTopicResult {
                    name: name.or_else(|| Some(existing.as_str().into())),
                    topic_id: id,
                    error_message: None,
                    ..DeletableTopicResult::default()
                },
                (topic_ref, _, Some(Err(error)))
                    if !matches!(error, DeleteTopicError::UnknownTopicId(_)) =>
                {
                    deletion_error(topic_ref, ErrorCode::PolicyViolation, &error.to_string())
                }
                ((Some(name), _), ..) => deletion_error(
                    (Some(name), TopicId::ZERO),
                    ErrorCode::UnknownTopicOrPartition,
                    "This server does not host this topic-partition.",
                ),
                (topic_ref, ..) => deletion_error(
                    topic_ref,
                    ErrorCode::UnknownTopicId,
                    "This server does not host this topic ID.",
                ),
            });
        }
        let response = DeleteTopicsResponse {
            responses,
            ..DeleteTopicsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> DeleteTopicsResponse {
        let by_name = self
            .topic_names
            .iter()
            .map(|name| (Some(name.clone()), TopicId::ZERO));
        let both = self
            .topics
            .iter()
            .map(|topic| (topic.name.clone(), topic.topic_id));
        let responses = by_name
            .chain(both)
            .map(|(name, topic_id)| DeletableTopicResult {
                name,
                topic_id,
                error_code: error.code(),
                error_message: None,
            });
        DeleteTopicsResponse {
            responses: responses.collect(),
            ..DeleteTopicsResponse::default()
        }
    }
}

impl Decide for CreatePartitionsRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::EachResource;
    const STRICT_QUOTA_VERSION: Option<i16> = Some(3);

    fn add_quota_result(
        response: &mut CreatePartitionsResponse,
        rejected: &ThrottledTopics,
        time: i32,
    ) {
        response.throttle_time_ms = time;
        for topic in &mut response.results {
            if let Some(error) = rejected.error(&topic.name) {
                (topic.error_code, topic.error_message) = error;
            }
        }
    }

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<CreatePartitionsResponse> {
        let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect();
        let counts = count_names(self.topics.iter().map(|topic| &topic.name));
        let unique = self.topics.iter();
        let unique = unique.filter(|topic| counts.get(&topic.name) == Some(&1));
        let (requested, denied): (Vec<_>, Vec<_>) = unique.partition(|topic| {
            let resource = Resource::topic(&topic.name);
            context.access.check(Operation::Alter, resource).is_ok()
        });
        let topics: Vec<_> = requested
            .iter()
            .map(|topic| NewPartitions {
                topic: topic.name.as_str().to_owned(),
                count: topic.count,
                assignments: topic.assignments.as_ref().map(|assignments| {
                    assignments
                        .iter()
                        .map(|it| brokers(&it.broker_ids))
                        .collect()
                }),
                seed: context.random(),
            })
            .collect();
        let decision = decide_create_partitions(context.cluster(), &topics, self.validate_only);
        let results = requested
            .iter()
            .zip(decision.outcome)
            .map(|(requested, result)| {
                let (error_code, error_message) = match result {
                    Ok(()) => (ErrorCode::None.code(), None),
                    Err(error) => (error.error_code().code(), Some(error.to_string().into())),
                };
                CreatePartitionsTopicResult {
                    name: requested.name.clone(),
                    error_code,
                    error_message,
                }
            });
        let duplicates = counts.iter().filter(|(_, count)| **count > 1);
        let duplicates = duplicates.map(|(name, _)| CreatePartitionsTopicResult {
            name: (*name).clone(),
            error_code: ErrorCode::InvalidRequest.code(),
            error_message: Some("Duplicate topic name.".into()),
        });
        let denied = denied.iter().map(|topic| CreatePartitionsTopicResult {
            name: topic.name.clone(),
            error_code: ErrorCode::TopicAuthorizationFailed.code(),
            error_message: None,
        });
        let results = results.chain(duplicates).chain(denied).collect();
        let response = CreatePartitionsResponse {
            results,
            ..CreatePartitionsResponse::default()
        };
        Outcome::new(decision.records, response)
    }

    fn error_response(&self, error: ErrorCode) -> CreatePartitionsResponse {
        let results = self.topics.iter().map(|topic| CreatePartitionsTopicResult {
            name: topic.name.clone(),
            error_code: error.code(),
            error_message: None,
        });
        CreatePartitionsResponse {
            results: results.collect(),
            ..CreatePartitionsResponse::default()
        }
    }
}
