//! Handles DescribeConfigs requests whose keys are lag queries.
//!
//! These need `Describe` on the topic or group, like ListOffsets and DescribeGroups. They return no
//! settings, although the retention limits can be inferred from a deadline. Brokers query topics
//! with `ClusterAction`, which already lets them fetch.

use std::collections::BTreeSet;
use std::sync::Arc;

use codec::Text;
use environment::Reply;
use group_core::GroupId;
use lag_core::{
    KEY_PREFIX, KEYS_PER_REQUEST_MAX, OffsetQuery, PARTIAL_LIST, PROGRESS_KEY, REBALANCES_KEY,
    THROTTLED_KEY,
};
use metadata::{ConfigResourceType, Image};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult,
};
use replicas::Replicas;
use replicas::partitions::HostedPartition;
use replicas::runtime::context::Context;
use replicas::runtime::offload::QueueFull;
use types::{Now, Offset};

use super::leader::LeaderLag;
use crate::api::access::{Operation, Resource, Topics};
use crate::api::quotas::ClientQuotas;
use crate::api::request::Request;
use crate::groups::GroupCoordinator;
use crate::groups::consumer_group_describe::has_denied_topic;
use crate::groups::offset_limits::OffsetLimits;
use crate::groups::streams_group_describe::authorize_topics;

const QUEUED_QUERIES_MAX: usize = 256;

/// The code of `DEFAULT_CONFIG` in Kafka's `DescribeConfigsResponse.ConfigSource`.
const DEFAULT_CONFIG_SOURCE: i8 = 5;

type Entries = Vec<DescribeConfigsResourceResult>;
/// Error code and message for a resource that cannot be described.
type ResourceError = (ErrorCode, Text);

/// Returns whether a request asks for lag figures and nothing else.
pub(crate) fn is_lag_query(body: &DescribeConfigsRequest) -> bool {
    let has_only_lag_keys = |resource| {
        let keys = keys_of(resource);
        !keys.is_empty() && keys.iter().all(|key| key.starts_with(KEY_PREFIX))
    };
    body.resources.iter().all(has_only_lag_keys)
}

pub(crate) fn describe_lag(
    replicas: &Replicas,
    leader: &Arc<LeaderLag>,
    (groups, limits): (&GroupCoordinator, &OffsetLimits),
    quotas: &ClientQuotas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: &DescribeConfigsRequest,
) -> Reply {
    let key_count: usize = body.resources.iter().map(|it| keys_of(it).len()).sum();
    if key_count > KEYS_PER_REQUEST_MAX {
        let message = format!(
            "The request has {key_count} lag keys, but the limit is {KEYS_PER_REQUEST_MAX}. Split \
             it into several requests."
        );
        return reject_request(request, body, &(ErrorCode::InvalidRequest, message.into()));
    }
    let image = request.metadata.load();
    let mut handler = Handler {
        replicas,
        groups,
        limits,
        quotas,
        request,
        image: &image,
        now: cx.now,
        described: BTreeSet::new(),
        lookups: Vec::new(),
    };
    let results = body.resources.iter().enumerate();
    let results = results.map(|(index, it)| to_result(it, handler.describe_resource(index, it)));
    let mut response = DescribeConfigsResponse {
        results: results.collect(),
        ..DescribeConfigsResponse::default()
    };
    limits.send_lookups(cx);
    if handler.lookups.is_empty() {
        return request.reply(&response);
    }
    let (lookups, to) = (handler.lookups, request.to);
    let (queries, leader) = (&leader.queries, Arc::clone(leader));
    let query = move |_: &Replicas, cx: &mut Context<'_>| {
        for lookup in lookups {
            if let Some(status) = leader.partition_status(&lookup.partition, lookup.offset, cx.now)
            {
                let entry = &mut response.results[lookup.result_index].configs[lookup.entry_index];
                entry.value = Some(status.encode().into());
            }
        }
        to.send(&response, cx.out);
    };
    match queries.push(replicas, cx, QUEUED_QUERIES_MAX, query) {
        Ok(()) => Reply::Later,
        Err(QueueFull) => {
            let message = format!(
                "{QUEUED_QUERIES_MAX} lag queries are already waiting for this broker's disks. Try \
                 again later."
            );
            reject_request(request, body, &(ErrorCode::RequestTimedOut, message.into()))
        }
    }
}

/// An entry of the response whose value needs the partition's log.
struct Lookup {
    result_index: usize,
    entry_index: usize,
    partition: Arc<HostedPartition>,
    offset: Offset,
}

struct Handler<'a> {
    replicas: &'a Replicas,
    groups: &'a GroupCoordinator,
    limits: &'a OffsetLimits,
    quotas: &'a ClientQuotas,
    request: &'a Request<'a>,
    image: &'a Image,
    now: Now,
    /// The groups described so far, and `None` for the broker.
    described: BTreeSet<Option<&'a str>>,
    lookups: Vec<Lookup>,
}

impl<'a> Handler<'a> {
    fn describe_resource(
        &mut self,
        result_index: usize,
        resource: &'a DescribeConfigsResource,
    ) -> Result<Entries, ResourceError> {
        let (name, keys) = (resource.resource_name.as_str(), keys_of(resource));
        match ConfigResourceType(resource.resource_type) {
            ConfigResourceType::TOPIC => self.describe_topic(result_index, name, keys),
            ConfigResourceType::GROUP => {
                self.reject_repetition(Some(name))?;
                self.describe_group(name, keys)
            }
            ConfigResourceType::BROKER => {
                self.reject_repetition(None)?;
                Ok(self.describe_broker(keys))
            }
            _ => Ok(Vec::new()),
        }
    }

    /// One key can return thousands of entries, so repeating it would let a small request produce a
    /// huge response.
    fn reject_repetition(&mut self, group: Option<&'a str>) -> Result<(), ResourceError> {
        if self.described.insert(group) {
            return Ok(());
        }
        let message = "A lag query may name each group, and the broker, only once.";
        Err((ErrorCode::InvalidRequest, message.into()))
    }

    /// Returns an empty entry for each valid key, and queues the lookups that fill them in.
    fn describe_topic(
        &mut self,
        result_index: usize,
        name: &str,
        keys: &[Text],
    ) -> Result<Entries, ResourceError> {
        let access = self.request.access(self.image);
        let topics = if access.is_allowed(Operation::ClusterAction, Resource::CLUSTER) {
            Topics::new(self.image)
        } else {
            access.topics()
        };
        let topic = topics.by_name(name, Operation::Describe);
        let topic = topic.map_err(|error| match error {
            ErrorCode::UnknownTopicOrPartition => (error, "The topic does not exist.".into()),
            _ => (error, "DESCRIBE on the topic is not allowed.".into()),
        })?;
        let mut entries = Vec::new();
        for key in keys {
            let Some(query) = OffsetQuery::decode(key) else {
                continue;
            };
            if let Some(partition) = self.replicas.partitions.get(topic.id, query.partition) {
                self.lookups.push(Lookup {
                    result_index,
                    entry_index: entries.len(),
                    partition,
                    offset: query.offset,
                });
            }
            entries.push(new_entry(key, Text::default()));
        }
        Ok(entries)
    }

    fn describe_group(&self, name: &str, keys: &[Text]) -> Result<Entries, ResourceError> {
        let access = self.request.access(self.image);
        let allowed = access.check(Operation::Describe, Resource::group(name));
        allowed.map_err(|error| (error, "DESCRIBE on the group is not allowed.".into()))?;
        let (group, now) = (GroupId::new(name), self.now.wall);
        let wants_rebalances = keys.iter().any(|key| key.as_str() == REBALANCES_KEY);
        let state = self.groups.read(name, |groups| {
            let progress = self.limits.progress(groups, &group, self.now);
            let described = wants_rebalances.then(|| groups.describe_consumer_group(&group));
            let streams = wants_rebalances.then(|| groups.describe_streams_group(&group));
            (progress, groups.rebalances(&group, now), described, streams)
        });
        let (mut progress, mut rebalances, described, streams) = state.map_err(|unavailable| {
            let message = "This broker does not coordinate the group, or is still loading it.";
            (unavailable.error_code(), message.into())
        })?;
        let partition_count = progress.len();
        progress.retain(|it| {
            access.is_allowed(Operation::Describe, Resource::topic(it.topic.as_str()))
        });
        // The requests that describe a group withhold the members from such a client too.
        if matches!(described, Some(Ok(group)) if has_denied_topic(access, &group))
            || matches!(streams, Some(Ok(group)) if authorize_topics(access, &group).is_err())
        {
            for rebalance in &mut rebalances {
                rebalance.member = None;
            }
        }
        let mut entries = list_entries(keys, PROGRESS_KEY, progress.iter().map(|it| it.encode()));
        if progress.len() < partition_count {
            mark_as_partial(&mut entries);
        }
        let rebalances = rebalances.iter().map(|it| it.encode());
        entries.extend(list_entries(keys, REBALANCES_KEY, rebalances));
        Ok(entries)
    }

    /// Lists the throttled consumers of the topics that the user may describe. Those of other users
    /// need the permission to describe quotas.
    fn describe_broker(&self, keys: &[Text]) -> Entries {
        let access = self.request.access(self.image);
        let sees_all_users = access.is_allowed(Operation::DescribeConfigs, Resource::CLUSTER);
        let own_user = self.request.client().user;
        let consumers = self.quotas.throttled_consumers(self.now.instant);
        let visible = consumers.iter().filter(|consumer| {
            (sees_all_users || consumer.user == own_user)
                && access.is_allowed(Operation::Describe, Resource::topic(&consumer.topic))
        });
        let mut entries = list_entries(keys, THROTTLED_KEY, visible.map(|it| it.encode()));
        if !sees_all_users {
            mark_as_partial(&mut entries);
        }
        entries
    }
}

fn keys_of(resource: &DescribeConfigsResource) -> &[Text] {
    resource.configuration_keys.as_deref().unwrap_or_default()
}

/// Returns an empty entry and then one for each value, or nothing if `name` was not requested.
fn list_entries(keys: &[Text], name: &str, values: impl Iterator<Item = String>) -> Entries {
    let Some(key) = keys.iter().find(|key| key.as_str() == name) else {
        return Vec::new();
    };
    let values = std::iter::once(Text::default()).chain(values.map(Text::from));
    values.map(|value| new_entry(key, value)).collect()
}

fn mark_as_partial(list: &mut Entries) {
    if let Some(first) = list.first_mut() {
        first.value = Some(PARTIAL_LIST.into());
    }
}

fn new_entry(key: &Text, value: Text) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: key.clone(),
        value: Some(value),
        read_only: true,
        config_source: DEFAULT_CONFIG_SOURCE,
        documentation: None,
        ..DescribeConfigsResourceResult::default()
    }
}

fn to_result(
    resource: &DescribeConfigsResource,
    outcome: Result<Entries, ResourceError>,
) -> DescribeConfigsResult {
    let (error, error_message, configs) = match outcome {
        Ok(entries) => (ErrorCode::None, None, entries),
        Err((error, message)) => (error, Some(message), Vec::new()),
    };
    DescribeConfigsResult {
        error_code: error.code(),
        error_message,
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.clone(),
        configs,
    }
}

fn reject_request(
    request: &Request<'_>,
    body: &DescribeConfigsRequest,
    error: &ResourceError,
) -> Reply {
    let results = body.resources.iter();
    request.reply(&DescribeConfigsResponse {
        results: results
            .map(|it| to_result(it, Err(error.clone())))
            .collect(),
        ..DescribeConfigsResponse::default()
    })
}
