//! Handles OffsetFetch. From version 8, a request may contain several groups, and the response
//! waits for all of them.

use std::sync::Arc;

use codec::Text;
use environment::Reply;
use group_core::{
    FetchOffsets, FetchedOffset, FetchedTopic, GroupEpoch, GroupResponse, MemberId, TopicToFetch,
};
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{PartitionIndex, TopicId, TopicName, Uuid};

use super::GroupCoordinator;
use super::convert::extract_outcome;
use super::offset_limits::OffsetLimits;
use crate::api::access::{Access, Operation, Resource, authorizer, topic_without_acl_check};
use crate::api::parts::ResponseParts;
use crate::api::request::Request;

/// First version with a group-level error code.
const TOP_LEVEL_ERROR_VERSION: i16 = 2;
/// First version that supports multiple groups.
const BATCHED_VERSION: i16 = 8;
/// First version that identifies topics by ID.
const TOPIC_ID_VERSION: i16 = 10;

pub(crate) fn offset_fetch(
    shared: &Shared,
    group_coordinator: &GroupCoordinator,
    limits: &Arc<OffsetLimits>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: OffsetFetchRequest,
) -> Reply {
    let version = request.version();
    let require_stable = body.require_stable;
    let groups = if version < BATCHED_VERSION {
        vec![to_batched_group(body)]
    } else {
        body.groups
    };
    if groups.is_empty() {
        return request.reply(&OffsetFetchResponse::default());
    }
    let parts = ResponseParts::new(vec![OffsetFetchResponseGroup::default(); groups.len()]);
    let fetcher = GroupFetcher {
        shared,
        group_coordinator,
        limits,
        request,
        require_stable,
    };
    let mut reply = Reply::Later;
    for (index, group_request) in groups.iter().enumerate() {
        let parts = Arc::clone(&parts);
        let complete = move |group| {
            let groups = parts.complete(index, |part| *part = group)?;
            Some(build_response(version, groups))
        };
        reply = fetcher.fetch_group(cx, group_request, complete);
    }
    limits.send_lookups(cx);
    reply
}

/// What the groups of one request have in common.
#[derive(Clone, Copy)]
struct GroupFetcher<'a> {
    shared: &'a Shared,
    group_coordinator: &'a GroupCoordinator,
    limits: &'a Arc<OffsetLimits>,
    request: &'a Request<'a>,
    require_stable: bool,
}

impl GroupFetcher<'_> {
    /// Fetches the offsets of one group. `complete` returns the response once all groups are done.
    fn fetch_group<F>(
        self,
        cx: &mut Context<'_>,
        group_request: &OffsetFetchRequestGroup,
        complete: F,
    ) -> Reply
    where
        F: FnOnce(OffsetFetchResponseGroup) -> Option<OffsetFetchResponse> + Send + 'static,
    {
        let (shared, request) = (self.shared, self.request);
        let version = request.version();
        let group_id = group_request.group_id.detached();
        let requested: Vec<OffsetFetchRequestTopics> = if version < TOP_LEVEL_ERROR_VERSION {
            group_request.topics.clone().unwrap_or_default()
        } else {
            Vec::new()
        };
        let group = Resource::group(&group_request.group_id);
        if let Err(error) = request.check(Operation::Describe, group) {
            let group = failed_group(group_id, &requested, error);
            return complete(group).map_or(Reply::Later, |response| request.reply(&response));
        }
        let image = shared.image.load_full();
        let access = request.access(&image);
        let mut rejected = Vec::new();
        let topics = group_request.topics.as_ref().map(|topics| {
            let resolved = topics.iter().filter_map(|topic| {
                let lookup = topic_to_fetch(access, version, topic);
                let lookup = lookup.map_err(|error| rejected.push(rejected_topic(topic, error)));
                lookup.ok()
            });
            resolved.collect()
        });
        let fetches_all = group_request.topics.is_none();
        let (requester, config) = (request.requester.clone(), shared.config.clone());
        let fetch = FetchOffsets {
            group: (&*group_request.group_id).into(),
            member: group_request.member_id.as_deref().map(MemberId::new),
            member_epoch: GroupEpoch(group_request.member_epoch),
            topics,
            require_stable: self.require_stable,
        };
        let (limits, now, to) = (Arc::clone(self.limits), cx.now.instant, request.to);
        let respond = move |result| {
            let outcome = extract_outcome(result, |result| match result {
                GroupResponse::Fetch(outcome) => Some(outcome),
                _ => None,
            });
            let mut fetched = match outcome {
                Ok(fetched) => fetched,
                Err(error) => return complete(failed_group(group_id, &requested, error)),
            };
            if fetches_all {
                let access = Access::new(authorizer(&config), &requester, &image);
                fetched.retain(|it| may_describe(access, &it.topic));
            }
            limits.apply(to, fetched, now, move |fetched| {
                complete(group_response(&image, version, group_id, fetched, rejected))
            })
        };
        self.group_coordinator.submit_part(
            cx,
            request.to,
            &group_request.group_id,
            |groups, ticket, step| groups.fetch_offsets(ticket, fetch, step),
            respond,
        )
    }
}

/// Converts a single-group request to the batched format.
fn to_batched_group(body: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topics = body.topics.map(|topics| {
        let topics = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        topics.collect()
    });
    OffsetFetchRequestGroup {
        group_id: body.group_id,
        topics,
        ..OffsetFetchRequestGroup::default()
    }
}

/// Returns whether the client may describe `topic`. A request for all offsets omits the topics that
/// the client may not describe.
fn may_describe(access: Access<'_>, topic: &TopicName) -> bool {
    access.is_allowed(Operation::Describe, Resource::topic(topic.as_str()))
}

fn topic_to_fetch(
    access: Access<'_>,
    version: i16,
    requested: &OffsetFetchRequestTopics,
) -> Result<TopicToFetch, ErrorCode> {
    let (topic, topic_id): (TopicName, TopicId) = if version >= TOPIC_ID_VERSION {
        let resolved = access
            .topics()
            .by_id(requested.topic_id, Operation::Describe)?;
        (resolved.name.clone(), resolved.id)
    } else {
        access.check(Operation::Describe, Resource::topic(&requested.name))?;
        // Existence is not checked, because a group may still have offsets for a deleted topic.
        (TopicName::trusted(&requested.name), Uuid::ZERO)
    };
    let partitions = requested
        .partition_indexes
        .iter()
        .map(|index| PartitionIndex(*index))
        .collect();
    Ok(TopicToFetch {
        topic,
        topic_id,
        partitions,
    })
}

/// Builds the response for an unknown topic ID or an unauthorized topic.
fn rejected_topic(
    requested: &OffsetFetchRequestTopics,
    error: ErrorCode,
) -> OffsetFetchResponseTopics {
    let partitions = requested
        .partition_indexes
        .iter()
        .map(|&index| partition_without_offset(index, error));
    OffsetFetchResponseTopics {
        // Copy the name, because the response may outlive the request buffer.
        name: requested.name.detached(),
        topic_id: requested.topic_id,
        partitions: partitions.collect(),
    }
}

fn partition_without_offset(
    partition_index: i32,
    error: ErrorCode,
) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        metadata: Some(Text::EMPTY),
        error_code: error.code(),
    }
}

fn group_response(
    image: &Image,
    version: i16,
    group_id: Text,
    fetched: Vec<FetchedTopic>,
    rejected: Vec<OffsetFetchResponseTopics>,
) -> OffsetFetchResponseGroup {
    let mut topics = rejected;
    for FetchedTopic { topic, partitions } in fetched {
        let resolved = topic_without_acl_check(image, topic.as_str());
        let topic_id = resolved.map(|topic| topic.id).unwrap_or_default();
        if version >= TOPIC_ID_VERSION && topic_id.is_zero() {
            // This version identifies topics by ID, and a deleted topic no longer has one.
            continue;
        }
        topics.push(OffsetFetchResponseTopics {
            name: Text::from(topic.as_str()),
            topic_id,
            partitions: partitions.into_iter().map(partition_response).collect(),
        });
    }
    OffsetFetchResponseGroup {
        group_id,
        topics,
        ..OffsetFetchResponseGroup::default()
    }
}

fn partition_response(
    FetchedOffset {
        partition,
        value,
        is_unstable,
    }: FetchedOffset,
) -> OffsetFetchResponsePartitions {
    if is_unstable {
        return partition_without_offset(partition.0, ErrorCode::UnstableOffsetCommit);
    }
    let Some(offset) = value else {
        return partition_without_offset(partition.0, ErrorCode::None);
    };
    OffsetFetchResponsePartitions {
        partition_index: partition.0,
        committed_offset: offset.offset.0,
        committed_leader_epoch: offset.leader_epoch.0,
        metadata: Some(Text::from(&*offset.metadata)),
        error_code: ErrorCode::None.code(),
    }
}

fn failed_group(
    group_id: Text,
    requested: &[OffsetFetchRequestTopics],
    error: ErrorCode,
) -> OffsetFetchResponseGroup {
    let topics = requested.iter().map(|topic| OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic
            .partition_indexes
            .iter()
            .map(|&index| partition_without_offset(index, error))
            .collect(),
    });
    OffsetFetchResponseGroup {
        group_id,
        topics: topics.collect(),
        error_code: error.code(),
    }
}

fn build_response(version: i16, groups: Vec<OffsetFetchResponseGroup>) -> OffsetFetchResponse {
    if version >= BATCHED_VERSION {
        return OffsetFetchResponse {
            groups,
            ..OffsetFetchResponse::default()
        };
    }
    let group = groups.into_iter().next().unwrap_or_default();
    let topics = group
        .topics
        .into_iter()
        .map(|topic| OffsetFetchResponseTopic {
            name: topic.name,
            partitions: topic
                .partitions
                .into_iter()
                .map(to_unbatched_partition)
                .collect(),
        });
    OffsetFetchResponse {
        topics: topics.collect(),
        error_code: group.error_code,
        ..OffsetFetchResponse::default()
    }
}

fn to_unbatched_partition(
    partition: OffsetFetchResponsePartitions,
) -> OffsetFetchResponsePartition {
    OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
    }
}
