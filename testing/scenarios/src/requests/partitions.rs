//! Requests for the records of one partition, which is partition 0 unless specified.

use codec::Records;
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use super::TIMEOUT_MS;

/// Returns a request with `acks=all`.
pub fn produce_request(topic: &str, index: i32, records: impl Into<Records>) -> ProduceRequest {
    let records = Some(records.into());
    ProduceRequest {
        acks: -1,
        timeout_ms: TIMEOUT_MS,
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            partition_data: vec![PartitionProduceData { index, records }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    }
}

/// Returns a consumer's request for the single batch that contains `offset`.
pub fn fetch_request(topic: &str, partition: i32, offset: i64) -> FetchRequest {
    sized_fetch_request(topic, partition, offset, 1)
}

/// Like [`fetch_request`], for up to `max_bytes` of batches.
pub fn sized_fetch_request(
    topic: &str,
    partition: i32,
    offset: i64,
    max_bytes: i32,
) -> FetchRequest {
    FetchRequest {
        max_bytes,
        topics: vec![FetchTopic {
            topic: topic.into(),
            partitions: vec![FetchPartition {
                partition,
                fetch_offset: offset,
                partition_max_bytes: max_bytes,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

pub fn list_offsets_request(topic: &str, timestamp: i64) -> ListOffsetsRequest {
    ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: vec![ListOffsetsPartition {
                timestamp,
                ..ListOffsetsPartition::default()
            }],
        }],
        ..ListOffsetsRequest::default()
    }
}

pub fn delete_records_request(topic: &str, offset: i64) -> DeleteRecordsRequest {
    DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: topic.into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset,
            }],
        }],
        timeout_ms: TIMEOUT_MS,
    }
}
