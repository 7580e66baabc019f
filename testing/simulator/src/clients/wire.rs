//! Encodes the clients' requests and decodes the responses.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use codec::Frame;
use history::{ConsumedRecord, Value};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use records::{Batch, BatchBuilder};
use types::{BrokerId, Now, Offset, ProducerEpoch, ProducerId};

use super::{Failure, Leader, PartitionKey, SharedState};

const INFLATED_BYTES_MAX: u64 = 1 << 20;

/// Returns the highest version of a request that does not require topic IDs.
fn request_version<R: Request>() -> i16 {
    R::KEY.versions().highest.min(match R::NAME {
        "ProduceRequest" | "FetchRequest" => 12,
        _ => i16::MAX,
    })
}

pub(super) fn encode<R: Request>(request: &R) -> Frame {
    encode_version(request_version::<R>(), request)
}

fn encode_version<R: Request>(version: i16, request: &R) -> Frame {
    // The correlation ID is constant because each task has its own connection and one request in
    // flight. The requests built here always encode successfully.
    encode_request(version, 1, Some("client"), request).unwrap_or_default()
}

pub(super) fn decode<R: Request>(response: Bytes) -> Result<R::Response, Failure> {
    decode_response::<R>(request_version::<R>(), response)
        .map(|(_, response)| response)
        .map_err(|error| Failure::Unexpected(error.to_string()))
}

pub(super) fn check_error_code(code: i16) -> Result<(), Failure> {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        Some(error) => Err(Failure::Code(error)),
        None => Err(Failure::Unexpected(format!("error code {code}"))),
    }
}

pub(super) fn missing_field(field: &str) -> Failure {
    Failure::Unexpected(format!("no {field} in the response"))
}

pub(super) fn metadata() -> Frame {
    encode(&MetadataRequest {
        topics: None,
        ..MetadataRequest::default()
    })
}

/// Builds the first request on a new connection.
pub(super) fn api_versions() -> Frame {
    encode(&ApiVersionsRequest {
        client_software_name: "simulator".into(),
        client_software_version: "1".into(),
        ..ApiVersionsRequest::default()
    })
}

pub(super) fn topic_metadata(topic: &str) -> Frame {
    let topic = MetadataRequestTopic {
        name: Some(topic.into()),
        ..MetadataRequestTopic::default()
    };
    encode(&MetadataRequest {
        topics: Some(vec![topic]),
        ..MetadataRequest::default()
    })
}

/// Returns the error of the only topic in a Metadata response.
pub(super) fn decode_topic_metadata(response: Bytes) -> Result<(), Failure> {
    let response = decode::<MetadataRequest>(response)?;
    let topic = response
        .topics
        .first()
        .ok_or_else(|| missing_field("topic"))?;
    check_error_code(topic.error_code)
}

pub(super) fn decode_leaders(response: Bytes) -> Result<BTreeMap<PartitionKey, Leader>, Failure> {
    let response = decode::<MetadataRequest>(response)?;
    let mut leaders = BTreeMap::new();
    for topic in response.topics {
        let Some(name) = topic.name else { continue };
        let name: Arc<str> = name.to_string().into();
        for partition in topic.partitions {
            if partition.leader_id >= 0 {
                let key = (name.clone(), partition.partition_index);
                let leader = Leader {
                    broker: BrokerId(partition.leader_id),
                    epoch: partition.leader_epoch,
                };
                leaders.insert(key, leader);
            }
        }
    }
    Ok(leaders)
}

pub(super) fn init_producer_id() -> Frame {
    encode(&InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        producer_id: -1,
        producer_epoch: -1,
        ..InitProducerIdRequest::default()
    })
}

pub(super) fn decode_producer_id(response: Bytes) -> Result<(ProducerId, ProducerEpoch), Failure> {
    let response = decode::<InitProducerIdRequest>(response)?;
    check_error_code(response.error_code)?;
    Ok((
        ProducerId(response.producer_id),
        ProducerEpoch(response.producer_epoch),
    ))
}

/// The producer ID, epoch and base sequence of an idempotent batch.
pub(super) type BatchIdentity = (ProducerId, ProducerEpoch, i32);

/// If tombstones are enabled, one in this many records is a tombstone.
const TOMBSTONE_ONE_IN: u64 = 7;

/// The keys, tombstones and padding of a batch's records.
pub(super) struct RecordShape {
    /// Number of distinct keys, or `None` for records without keys.
    pub(super) keys: Option<u64>,
    pub(super) tombstones: bool,
    pub(super) padding: usize,
}

pub(super) fn build_batch(
    now: Now,
    values: impl Iterator<Item = Value>,
    shape: &RecordShape,
    identity: Option<BatchIdentity>,
) -> Bytes {
    let mut batch = BatchBuilder::new(Offset(0));
    if let Some((id, epoch, sequence)) = identity {
        batch = batch.producer(id, epoch, sequence);
    }
    let mut bytes = Vec::new();
    for value in values {
        bytes.clear();
        bytes.extend_from_slice(value.to_string().as_bytes());
        bytes.resize(bytes.len() + shape.padding, b'.');
        let key = shape.keys.map(|keys| (value.1 % keys).to_be_bytes());
        let key = key.as_ref().map(<[u8; 8]>::as_slice);
        let is_tombstone = shape.tombstones && value.1 % TOMBSTONE_ONE_IN == 0;
        batch.append(now.wall, key, (!is_tombstone).then_some(&*bytes), &[]);
    }
    batch.build()
}

pub(super) fn produce(key: &PartitionKey, acks: i16, batch: Bytes) -> Frame {
    produce_with_timeout(key, acks, batch, 3000)
}

pub(super) fn produce_with_timeout(
    key: &PartitionKey,
    acks: i16,
    batch: Bytes,
    timeout_ms: i32,
) -> Frame {
    let partition = PartitionProduceData {
        index: key.1,
        records: Some(batch.into()),
    };
    let topic = TopicProduceData {
        name: (&*key.0).into(),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    encode(&ProduceRequest {
        acks,
        timeout_ms,
        topic_data: vec![topic],
        ..ProduceRequest::default()
    })
}

pub(super) fn decode_produce(response: Bytes) -> Result<i64, Failure> {
    let response = decode::<ProduceRequest>(response)?;
    let partition = response
        .responses
        .first()
        .and_then(|topic| topic.partition_responses.first());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    Ok(partition.base_offset)
}

pub(super) fn fetch(key: &PartitionKey, from: i64, leader_epoch: i32, rack: Option<&str>) -> Frame {
    let partition = FetchPartition {
        partition: key.1,
        fetch_offset: from,
        current_leader_epoch: leader_epoch,
        partition_max_bytes: 64 << 10,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: (&*key.0).into(),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    encode(&FetchRequest {
        replica_id: -1,
        max_wait_ms: 300,
        min_bytes: 1,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![topic],
        rack_id: rack.unwrap_or_default().into(),
        ..FetchRequest::default()
    })
}

#[derive(Debug)]
pub(super) struct FetchedData {
    pub(super) records: Vec<ConsumedRecord>,
    pub(super) high_watermark: i64,
    pub(super) log_start: i64,
    /// The offset after the last batch.
    pub(super) end: Option<i64>,
    pub(super) preferred_read_replica: Option<BrokerId>,
}

pub(super) fn decode_fetch(response: Bytes, from: i64) -> Result<FetchedData, Failure> {
    let response = decode::<FetchRequest>(response)?;
    check_error_code(response.error_code)?;
    let partition = response
        .responses
        .into_iter()
        .next()
        .and_then(|topic| topic.partitions.into_iter().next());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    let malformed = |error: &dyn std::fmt::Display| Failure::Unexpected(error.to_string());
    let bytes = partition.records.unwrap_or_default().into_bytes();
    let mut fetched = FetchedData {
        records: Vec::new(),
        high_watermark: partition.high_watermark,
        log_start: partition.log_start_offset,
        end: None,
        preferred_read_replica: (partition.preferred_read_replica >= 0)
            .then_some(BrokerId(partition.preferred_read_replica)),
    };
    for batch in Batch::split_lenient(bytes.map_err(|error| malformed(&error))?) {
        let batch = batch.map_err(|error| malformed(&error))?;
        batch.verify_crc().map_err(|error| malformed(&error))?;
        fetched.end = Some(batch.header().next_offset().0);
        for record in batch
            .records(INFLATED_BYTES_MAX)
            .map_err(|error| malformed(&error))?
        {
            let record = record.map_err(|error| malformed(&error))?;
            let value = record.value.as_deref().and_then(Value::parse);
            let value =
                value.ok_or_else(|| Failure::Unexpected("a record without a value".into()))?;
            // Brokers return whole batches, so skip the records before the fetch offset.
            if record.offset.0 >= from {
                fetched.records.push(ConsumedRecord(record.offset.0, value));
            }
        }
    }
    Ok(fetched)
}

pub(super) fn list_latest_offset(
    shared: &SharedState,
    key: &PartitionKey,
    leader_epoch: i32,
) -> Frame {
    list_offsets(shared, key, leader_epoch, LATEST_TIMESTAMP)
}

pub(super) fn list_earliest_offset(
    shared: &SharedState,
    key: &PartitionKey,
    leader_epoch: i32,
) -> Frame {
    list_offsets(shared, key, leader_epoch, EARLIEST_TIMESTAMP)
}

const LATEST_TIMESTAMP: i64 = -1;
const EARLIEST_TIMESTAMP: i64 = -2;

/// Builds a `ListOffsets` request. All versions in use have the same response format.
fn list_offsets(
    shared: &SharedState,
    key: &PartitionKey,
    leader_epoch: i32,
    timestamp: i64,
) -> Frame {
    let partition = ListOffsetsPartition {
        partition_index: key.1,
        current_leader_epoch: leader_epoch,
        timestamp,
    };
    let topic = ListOffsetsTopic {
        name: (&*key.0).into(),
        partitions: vec![partition],
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic],
        ..ListOffsetsRequest::default()
    };
    encode_version(shared.list_offsets_version, &request)
}

pub(super) fn delete_records(key: &PartitionKey, below: i64, timeout_ms: i32) -> Frame {
    let partition = DeleteRecordsPartition {
        partition_index: key.1,
        offset: below,
    };
    let topic = DeleteRecordsTopic {
        name: (&*key.0).into(),
        partitions: vec![partition],
    };
    encode(&DeleteRecordsRequest {
        topics: vec![topic],
        timeout_ms,
    })
}

/// Returns the log start offset in a `DeleteRecords` response.
pub(super) fn decode_delete_records(response: Bytes) -> Result<i64, Failure> {
    let response = decode::<DeleteRecordsRequest>(response)?;
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    Ok(partition.low_watermark)
}

/// Returns the offset in a `ListOffsets` response.
pub(super) fn decode_list_offsets(response: Bytes) -> Result<i64, Failure> {
    let response = decode::<ListOffsetsRequest>(response)?;
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    Ok(partition.offset)
}
