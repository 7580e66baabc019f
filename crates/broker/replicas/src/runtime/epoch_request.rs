//! Builds the OffsetForLeaderEpoch requests between brokers.

use metadata::Image;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use types::{BrokerId, TopicId};

/// Groups `partitions`, which must be sorted by topic. Deleted topics are omitted.
pub fn epoch_request(
    image: &Image,
    sender: BrokerId,
    partitions: impl Iterator<Item = (TopicId, OffsetForLeaderPartition)>,
) -> OffsetForLeaderEpochRequest {
    let partitions = Vec::from_iter(partitions);
    let topics = partitions
        .chunk_by(|a, b| a.0 == b.0)
        .filter_map(|partitions| {
            Some(OffsetForLeaderTopic {
                topic: image.topics().by_id(partitions[0].0)?.name.as_str().into(),
                partitions: partitions.iter().map(|(_, it)| it.clone()).collect(),
            })
        });
    OffsetForLeaderEpochRequest {
        replica_id: sender.0,
        topics: topics.collect(),
        requires_intact_log: false,
    }
}
