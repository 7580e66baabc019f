//! Builds the ListOffsets requests between brokers, and reads their responses.

use std::collections::BTreeMap;

use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex};

use crate::PartitionKey;

/// Groups `partitions`, which must be sorted by topic. Deleted topics are omitted.
pub(crate) fn offsets_request(
    image: &Image,
    sender: BrokerId,
    timestamp: i64,
    partitions: impl Iterator<Item = (PartitionKey, LeaderEpoch)>,
) -> ListOffsetsRequest {
    let partitions = Vec::from_iter(partitions.map(|((topic, index), epoch)| {
        let partition = ListOffsetsPartition {
            partition_index: index.0,
            current_leader_epoch: epoch.0,
            timestamp,
        };
        (topic, partition)
    }));
    let topics = partitions
        .chunk_by(|a, b| a.0 == b.0)
        .filter_map(|partitions| {
            Some(ListOffsetsTopic {
                name: image.topics().by_id(partitions[0].0)?.name.as_str().into(),
                partitions: partitions.iter().map(|(_, it)| it.clone()).collect(),
            })
        });
    ListOffsetsRequest {
        replica_id: sender.0,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    }
}

/// Returns the offsets that the leader has found.
pub(crate) fn offsets_by_key(
    image: &Image,
    response: &ListOffsetsResponse,
) -> BTreeMap<PartitionKey, Offset> {
    let mut offsets = BTreeMap::new();
    for topic in &response.topics {
        let Some(id) = image.topics().id_of(&topic.name) else {
            continue;
        };
        for partition in &topic.partitions {
            if partition.error_code == ErrorCode::None.code() && partition.offset >= 0 {
                let key = (id, PartitionIndex(partition.partition_index));
                offsets.insert(key, Offset(partition.offset));
            }
        }
    }
    offsets
}
