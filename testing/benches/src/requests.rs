//! Builds and sends the requests that the benchmarks use.

use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use codec::{Records, Text};
use conformance::Failure;
use conformance::clients::wire::Connection;
use protocol::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ErrorCode, Request};
use records::BatchBuilder;
use rustix::process::{Resource, getrlimit, setrlimit};
use types::{Offset, Timestamp};

/// Size of the batch in every produce request.
pub(crate) const BATCH_BYTES: usize = 64 << 10;
/// Bytes requested by one Fetch request, a multiple of the batch size.
pub(crate) const FETCH_BYTES: usize = 1 << 20;
/// Records in a batch, of about 1 KB each.
pub(crate) const BATCH_RECORDS: i64 = 64;
/// Flexible request versions that still use topic names.
pub(crate) const PRODUCE_VERSION: i16 = 9;
pub(crate) const FETCH_VERSION: i16 = 12;
pub(crate) const METADATA_VERSION: i16 = 9;
const OFFSET_COMMIT_VERSION: i16 = 8;

pub(crate) fn now() -> Timestamp {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(0))
}

/// Returns a batch with one record that has no key.
pub(crate) fn single_record(value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(0));
    builder.append(now(), None, Some(value), &[]);
    builder.build()
}

/// Returns an uncompressed batch of exactly [`BATCH_BYTES`].
pub(crate) fn batch() -> Bytes {
    let now = now();
    let build = |last: usize| {
        let mut builder = BatchBuilder::new(Offset(0));
        for number in 0..BATCH_RECORDS {
            let len = if number + 1 < BATCH_RECORDS {
                1000
            } else {
                last
            };
            let value: Vec<u8> = (0..len)
                .map(|at| {
                    u8::try_from((at * 131 + usize::try_from(number).unwrap_or(0)) % 251)
                        .unwrap_or(0)
                })
                .collect();
            let key = format!("key-{number:06}");
            builder.append(now, Some(key.as_bytes()), Some(&value), &[]);
        }
        builder.build()
    };
    // The last record pads the batch to the exact size. Its length varints take two bytes with or
    // without the padding.
    let short = build(1000);
    build(1000 + BATCH_BYTES - short.len())
}

pub(crate) fn produce_request(
    topic: &str,
    partition: i32,
    acks: i16,
    batch: &Bytes,
) -> ProduceRequest {
    ProduceRequest {
        transactional_id: None,
        acks,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: Text::from(topic),
            partition_data: vec![PartitionProduceData {
                index: partition,
                records: Some(Records::from(batch.clone())),
            }],
            ..TopicProduceData::default()
        }],
    }
}

/// Returns a sessionless Fetch request for partition 0.
pub(crate) fn fetch_request(topic: &str, offset: i64) -> FetchRequest {
    let bytes = i32::try_from(FETCH_BYTES).unwrap_or(i32::MAX);
    FetchRequest {
        replica_id: -1,
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: bytes,
        session_id: 0,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: Text::from(topic),
            partitions: vec![FetchPartition {
                partition: 0,
                current_leader_epoch: -1,
                fetch_offset: offset,
                last_fetched_epoch: -1,
                log_start_offset: -1,
                partition_max_bytes: bytes,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

/// Returns a Metadata request that creates the topic if it does not exist.
pub(crate) fn metadata_request(topic: &str) -> MetadataRequest {
    MetadataRequest {
        topics: Some(vec![MetadataRequestTopic {
            name: Some(Text::from(topic)),
            ..MetadataRequestTopic::default()
        }]),
        allow_auto_topic_creation: true,
        ..MetadataRequest::default()
    }
}

/// Encodes a request with its length prefix.
pub(crate) fn encode_frame<R: Request>(version: i16, request: &R) -> Result<Vec<u8>, Failure> {
    let frame =
        encode_request(version, 7, Some("bench"), request).map_err(|error| error.to_string())?;
    let bytes = frame.into_bytes().map_err(|error| error.to_string())?;
    let length = i32::try_from(bytes.len()).map_err(|error| error.to_string())?;
    Ok([length.to_be_bytes().as_slice(), &bytes].concat())
}

/// Creates a topic and writes `batch` to each partition.
pub(crate) fn create_topic(
    bootstrap: &str,
    topic: &str,
    partitions: i32,
    batch: &Bytes,
) -> Result<(), Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: Text::from(topic),
            num_partitions: partitions,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        timeout_ms: 30_000,
        validate_only: false,
    };
    // Retry: a newly started broker may still be fenced, and cannot be assigned replicas.
    let mut attempts = 0;
    loop {
        let response = connection.call(5, &request)?;
        let error = response
            .topics
            .first()
            .map_or(0, |topic_result| topic_result.error_code);
        if error == 0 {
            break;
        }
        attempts += 1;
        if error != ErrorCode::InvalidReplicationFactor.code() || attempts == 1000 {
            return Err(format!("{topic}: error {error}"));
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    for partition in 0..partitions {
        produce_with_retries(&mut connection, topic, partition, batch)?;
    }
    Ok(())
}

/// Produces a batch with `acks=all`, retrying on transient errors.
pub(crate) fn produce_with_retries(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    batch: &Bytes,
) -> Result<(), Failure> {
    let request = produce_request(topic, partition, -1, batch);
    for _ in 0..10_000 {
        let response = connection.call(PRODUCE_VERSION, &request)?;
        let error = response
            .responses
            .first()
            .and_then(|topic| topic.partition_responses.first())
            .map(|partition| partition.error_code)
            .ok_or("the response has no partition")?;
        if error == 0 {
            return Ok(());
        }
        let retriable = [
            ErrorCode::UnknownTopicOrPartition,
            ErrorCode::NotLeaderOrFollower,
            ErrorCode::LeaderNotAvailable,
            ErrorCode::NotEnoughReplicas,
        ];
        if !retriable.iter().any(|code| code.code() == error) {
            return Err(format!("{topic}-{partition}: produce error {error}"));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Err(format!(
        "{topic}-{partition} did not accept a batch in time"
    ))
}

/// Commits the same offset for several partitions, for a group without members.
pub(crate) fn commit_offsets(
    coordinator: &mut Connection,
    group: &str,
    topic: &str,
    partitions: Range<i32>,
    committed_offset: i64,
) -> Result<(), Failure> {
    let partitions = partitions.map(|partition_index| OffsetCommitRequestPartition {
        partition_index,
        committed_offset,
        committed_metadata: Some(Text::EMPTY),
        ..OffsetCommitRequestPartition::default()
    });
    let request = OffsetCommitRequest {
        group_id: Text::from(group),
        topics: vec![OffsetCommitRequestTopic {
            name: Text::from(topic),
            partitions: partitions.collect(),
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    let response = coordinator.call(OFFSET_COMMIT_VERSION, &request)?;
    let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    match partitions.find(|partition| partition.error_code != 0) {
        Some(failed) => Err(format!(
            "OffsetCommit failed with error {}",
            failed.error_code
        )),
        None => Ok(()),
    }
}

pub(crate) fn delete_topic(bootstrap: &str, topic: &str) -> Result<(), Failure> {
    let request = DeleteTopicsRequest {
        topic_names: vec![Text::from(topic)],
        timeout_ms: 30_000,
        ..DeleteTopicsRequest::default()
    };
    Connection::open(bootstrap)?.call(4, &request).map(drop)
}

/// Opens `count` connections across the brokers, and completes one request on each.
pub(crate) fn open_connections(bootstrap: &str, count: usize) -> Result<Vec<Connection>, Failure> {
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum;
    setrlimit(Resource::Nofile, files).map_err(|error| error.to_string())?;
    let open = |address| {
        let mut connection = Connection::open(address)?;
        connection.call(0, &ApiVersionsRequest::default())?;
        Ok(connection)
    };
    bootstrap.split(',').cycle().take(count).map(open).collect()
}
