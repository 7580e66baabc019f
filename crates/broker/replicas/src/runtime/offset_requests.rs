//! Builds the ListOffsets and OffsetForLeaderEpoch requests between brokers, and reads their
//! responses.

use std::collections::BTreeMap;

use metadata::Image;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use protocol::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::{ErrorCode, Text};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::PartitionKey;

/// `partitions` must be sorted by topic. Deleted topics are omitted.
pub fn epoch_request(
    image: &Image,
    sender: BrokerId,
    partitions: impl Iterator<Item = (TopicId, OffsetForLeaderPartition)>,
) -> OffsetForLeaderEpochRequest {
    let topics = group_by_topic(image, partitions);
    OffsetForLeaderEpochRequest {
        replica_id: sender.0,
        topics: Vec::from_iter(
            topics.map(|(topic, partitions)| OffsetForLeaderTopic { topic, partitions }),
        ),
        requires_intact_log: false,
    }
}

/// `partitions` must be sorted by topic. Deleted topics are omitted.
pub(crate) fn offsets_request(
    image: &Image,
    sender: BrokerId,
    timestamp: i64,
    partitions: impl Iterator<Item = (PartitionKey, LeaderEpoch)>,
) -> ListOffsetsRequest {
    let partitions = partitions.map(|((topic, index), epoch)| (topic, (index, epoch)));
    named_offsets_request(sender, timestamp, group_by_topic(image, partitions))
}

/// Like [`offsets_request`], for partitions that are grouped by the name of their topic.
pub(crate) fn named_offsets_request(
    sender: BrokerId,
    timestamp: i64,
    topics: impl IntoIterator<Item = (Text, Vec<(PartitionIndex, LeaderEpoch)>)>,
) -> ListOffsetsRequest {
    let partition = |(index, epoch): (PartitionIndex, LeaderEpoch)| ListOffsetsPartition {
        partition_index: index.0,
        current_leader_epoch: epoch.0,
        timestamp,
    };
    let topics = (topics.into_iter()).map(|(name, partitions)| ListOffsetsTopic {
        name,
        partitions: partitions.into_iter().map(partition).collect(),
    });
    ListOffsetsRequest {
        replica_id: sender.0,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    }
}

/// Returns the result for each partition, including errors.
pub(crate) fn epoch_ends_by_key(
    image: &Image,
    response: OffsetForLeaderEpochResponse,
) -> BTreeMap<PartitionKey, EpochEndOffset> {
    let topics = (response.topics.into_iter()).map(|it| (it.topic, it.partitions));
    with_keys(image, topics, |it| it.partition).collect()
}

/// Returns the offsets that the leader has found.
pub(crate) fn offsets_by_key(
    image: &Image,
    response: ListOffsetsResponse,
) -> BTreeMap<PartitionKey, Offset> {
    let topics = (response.topics.into_iter()).map(|it| (it.name, it.partitions));
    with_keys(image, topics, |it| it.partition_index)
        .filter(|(_, it)| it.error_code == ErrorCode::None.code() && it.offset >= 0)
        .map(|(key, it)| (key, Offset(it.offset)))
        .collect()
}

fn group_by_topic<T>(
    image: &Image,
    partitions: impl Iterator<Item = (TopicId, T)>,
) -> impl Iterator<Item = (Text, Vec<T>)> {
    let mut topics: Vec<(TopicId, Vec<T>)> = Vec::new();
    for (id, partition) in partitions {
        match topics.last_mut() {
            Some((last, group)) if *last == id => group.push(partition),
            _ => topics.push((id, vec![partition])),
        }
    }
    (topics.into_iter())
        .filter_map(|(id, group)| Some((image.topics().by_id(id)?.name.as_str().into(), group)))
}

/// Pairs each result with the key of its partition. Deleted topics are omitted.
fn with_keys<T>(
    image: &Image,
    topics: impl Iterator<Item = (Text, Vec<T>)>,
    index: fn(&T) -> i32,
) -> impl Iterator<Item = (PartitionKey, T)> {
    let known = topics.filter_map(|(name, it)| Some((image.topics().id_of(&name)?, it)));
    known.flat_map(move |(id, results)| {
        (results.into_iter()).map(move |it| ((id, PartitionIndex(index(&it))), it))
    })
}
