//! Handles DescribeShareGroupOffsets. The start offsets come from the share coordinators, and the
//! lag also needs the end offsets from the partition leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use environment::Reply;
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup as GroupRequest,
    DescribeShareGroupOffsetsResponse as Response,
    DescribeShareGroupOffsetsResponseGroup as GroupResponse,
    DescribeShareGroupOffsetsResponsePartition as PartitionResponse,
    DescribeShareGroupOffsetsResponseTopic as TopicResponse,
};
use protocol::messages::read_share_group_state_summary::PartitionResult as Summary;
use replicas::runtime::context::Context;
use types::{Offset, PartitionIndex};

use super::{GroupRejection, authorize};
use crate::api::access::Operation;
use crate::api::parts::ResponseParts;
use crate::api::request::Request;
use crate::share::calls::{ListEndOffsets, ReadSummary};
use crate::share::client::Results;
use crate::share::{PartitionKey, Shares};

pub(crate) fn describe_share_group_offsets(
    shares: &Arc<Shares>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeShareGroupOffsetsRequest,
) -> Reply {
    let image = shares.shared.image.load_full();
    // Repeating a large group would let a small request exhaust the memory.
    let mut seen = BTreeSet::new();
    let requested = body
        .groups
        .iter()
        .filter(|it| it.topics.is_some() || seen.insert(&it.group_id));
    let groups: Vec<GroupResponse> = requested
        .map(|group| {
            let listed = list_partitions(shares, request, &image, group);
            let (error, error_message) = listed
                .as_ref()
                .err()
                .cloned()
                .unwrap_or((ErrorCode::None, None));
            GroupResponse {
                group_id: group.group_id.detached(),
                topics: listed.unwrap_or_default(),
                error_code: error.code(),
                error_message,
            }
        })
        .collect();
    if groups.is_empty() {
        return request.reply(&Response::default());
    }
    let queries: Vec<(Arc<str>, _)> = groups
        .iter()
        .map(|it| (it.group_id.as_str().into(), partition_keys(&image, it)))
        .collect();
    let (parts, to) = (ResponseParts::new(groups), request.to);
    for (index, (id, keys)) in queries.into_iter().enumerate() {
        let parts = Arc::clone(&parts);
        shares.read_progress(cx, id, keys, move |cx, summaries, ends| {
            if let Some(groups) = parts.complete(index, |it| fill_in(it, &summaries, &ends)) {
                to.send(
                    &Response {
                        groups,
                        ..Response::default()
                    },
                    cx.out,
                );
            }
        });
    }
    Reply::Later
}

impl Shares {
    /// Reads the stored state of share partitions, and the end offsets of those that have started.
    fn read_progress(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        group: Arc<str>,
        keys: BTreeMap<PartitionKey, ()>,
        then: impl FnOnce(&mut Context<'_>, Results<Summary>, Results<Offset>) + Send + 'static,
    ) {
        self.send_all::<ReadSummary>(
            cx,
            &Arc::clone(&group),
            keys,
            move |shares, cx, summaries| {
                let started = summaries
                    .iter()
                    .filter(|(_, it)| it.as_ref().is_ok_and(|it| it.start_offset >= 0));
                let started = started.map(|(key, _)| (*key, ())).collect();
                shares.send_all::<ListEndOffsets>(cx, &group, started, |_, cx, ends| {
                    then(cx, summaries, ends)
                });
            },
        );
    }
}

/// Lists the partitions to describe, without their offsets.
fn list_partitions(
    shares: &Shares,
    request: &Request<'_>,
    image: &Image,
    group: &GroupRequest,
) -> Result<Vec<TopicResponse>, GroupRejection> {
    authorize(request, image, Operation::Describe, &group.group_id)?;
    let partition = |partition_index, error: Option<ErrorCode>| PartitionResponse {
        partition_index,
        start_offset: Offset::NONE.0,
        error_code: error.map_or(0, ErrorCode::code),
        ..PartitionResponse::default()
    };
    let topics = request.topics(image);
    if let Some(requested) = &group.topics {
        let described = requested.iter().map(|it| {
            let topic = topics.by_name(&it.topic_name, Operation::Describe);
            // As in Kafka, a missing topic merely has no offsets.
            let error = topic
                .err()
                .filter(|it| *it != ErrorCode::UnknownTopicOrPartition);
            TopicResponse {
                topic_name: it.topic_name.detached(),
                topic_id: topic.map(|it| it.id).unwrap_or_default(),
                partitions: it
                    .partitions
                    .iter()
                    .map(|it| partition(*it, error))
                    .collect(),
            }
        });
        return Ok(described.collect());
    }
    let found = shares.groups.read(&group.group_id, |it| {
        it.share_group(&(&*group.group_id).into())
    });
    let found = found.map_err(|unavailable| (unavailable.error_code(), None))?;
    let state = found
        .ok()
        .and_then(|it| it.inputs.clone())
        .unwrap_or_default();
    let described = state
        .initialized
        .topics()
        .filter_map(|(topic_id, partitions)| {
            let topic = topics.by_id(topic_id, Operation::Describe).ok()?;
            Some(TopicResponse {
                topic_name: topic.name.as_str().into(),
                topic_id,
                partitions: partitions.iter().map(|it| partition(it.0, None)).collect(),
            })
        });
    Ok(described.collect())
}

fn partition_keys(image: &Image, group: &GroupResponse) -> BTreeMap<PartitionKey, ()> {
    let keys = group.topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| (topic.topic_id, PartitionIndex(it.partition_index)))
    });
    let existing = keys.filter(|it| image.partition(it.0, it.1).is_some());
    existing.map(|key| (key, ())).collect()
}

fn fill_in(group: &mut GroupResponse, summaries: &Results<Summary>, ends: &Results<Offset>) {
    for topic in &mut group.topics {
        for partition in &mut topic.partitions {
            let key = (topic.topic_id, PartitionIndex(partition.partition_index));
            match summaries.get(&key) {
                Some(Ok(summary)) => {
                    partition.start_offset = summary.start_offset;
                    partition.leader_epoch = summary.leader_epoch;
                    if let Some(Ok(end)) = ends.get(&key) {
                        let complete = i64::from(summary.delivery_complete_count.max(0));
                        partition.lag = (end.0 - summary.start_offset)
                            .saturating_sub(complete)
                            .max(0);
                    }
                }
                Some(Err(error)) => partition.error_code = error.code(),
                None => {}
            }
        }
    }
}
