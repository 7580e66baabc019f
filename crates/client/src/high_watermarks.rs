//! Queries the high watermarks of many partitions, with one request for each leader.

use std::collections::BTreeMap;

use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::offset_timestamps::LATEST;

use crate::{Cluster, TopicOffsets, TopicState};

impl Cluster {
    /// Returns the high watermarks of `topics`, without retries. A partition is omitted if it has
    /// no leader, or if its leader fails to report the offset.
    pub fn high_watermarks(&mut self, topics: &[TopicState]) -> TopicOffsets {
        let mut by_leader: BTreeMap<i32, BTreeMap<&str, Vec<_>>> = BTreeMap::new();
        for topic in topics {
            for partition in topic.partitions.iter().filter(|it| it.leader >= 0) {
                let led = by_leader.entry(partition.leader).or_default();
                led.entry(&topic.name)
                    .or_default()
                    .push(ListOffsetsPartition {
                        partition_index: partition.index,
                        timestamp: LATEST,
                        ..Default::default()
                    });
            }
        }
        let leaders: Vec<i32> = by_leader.keys().copied().collect();
        let responses = self.query_in_parallel(&leaders, |leader, connection| {
            let topics = by_leader[&leader]
                .iter()
                .map(|(&name, partitions)| ListOffsetsTopic {
                    name: name.into(),
                    partitions: partitions.clone(),
                });
            let request = ListOffsetsRequest {
                replica_id: -1,
                topics: topics.collect(),
                ..Default::default()
            };
            connection.call(&request, i16::MAX)
        });
        let mut offsets = TopicOffsets::new();
        for topic in responses.into_values().flatten().flat_map(|it| it.topics) {
            let reported = topic.partitions.iter().filter(|it| it.error_code == 0);
            let known = offsets.entry(topic.name.to_string()).or_default();
            known.extend(reported.map(|it| (it.partition_index, it.offset)));
        }
        offsets
    }
}
