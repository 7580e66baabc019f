//! The requests that the concurrency tests send, and the decoding of their responses.

use bytes::Bytes;
use codec::{Frame, Records, Text};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ReplicaState};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::OffsetFetchRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use records::{Batch, BatchBuilder};
use types::{Offset, Timestamp, Uuid};

use super::fixture::{FOLLOWER, FOLLOWER_EPOCH, TOPIC_ID};

const PRODUCE_VERSION: i16 = 13;
const FETCH_VERSION: i16 = 17;
const METADATA_VERSION: i16 = 12;
pub(super) const CREATE_TOPICS_VERSION: i16 = 7;
const OFFSET_API_VERSION: i16 = 7;
const GROUP: &str = "group";
/// Request timeout. It expires only when a test advances the clock.
const TIMEOUT_MS: i32 = 1_000;
/// Fetch size limit, larger than any test's data.
const FETCHED_BYTES_MAX: i32 = 1 << 20;

#[derive(Clone, Debug)]
pub(super) enum TestRequest {
    Produce(ProduceRequest),
    Fetch(FetchRequest),
    Metadata(MetadataRequest),
    CreateTopics(CreateTopicsRequest),
    OffsetCommit(OffsetCommitRequest),
    OffsetFetch(OffsetFetchRequest),
}

impl TestRequest {
    /// Produces one record with `acks=all`.
    pub(super) fn produce() -> Self {
        Self::produce_key(TOPIC_ID, b'k')
    }

    /// Produces one record with a one-byte key and `acks=all`.
    pub(super) fn produce_key(topic_id: Uuid, key: u8) -> Self {
        let mut batch = BatchBuilder::new(Offset::ZERO);
        batch.append(Timestamp(1), Some(&[key]), Some(b"value"), &[]);
        let data = PartitionProduceData {
            index: 0,
            records: Some(Records::from(batch.build())),
        };
        Self::Produce(ProduceRequest {
            acks: -1,
            timeout_ms: TIMEOUT_MS,
            topic_data: vec![TopicProduceData {
                topic_id,
                partition_data: vec![data],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        })
    }

    /// A sessionless consumer fetch that waits for records at `offset`.
    pub(super) fn consumer_fetch(offset: i64) -> Self {
        Self::Fetch(fetch_request(0, -1, &[offset], TIMEOUT_MS))
    }

    /// Like [`Self::consumer_fetch`], with a current leader epoch.
    pub(super) fn consumer_fetch_in_epoch(leader_epoch: i32, offset: i64) -> Self {
        let mut request = fetch_request(0, -1, &[offset], TIMEOUT_MS);
        for partition in request.topics.iter_mut().flat_map(|it| &mut it.partitions) {
            partition.current_leader_epoch = leader_epoch;
        }
        Self::Fetch(request)
    }

    /// A sessionless follower fetch that does not wait. It acknowledges all records below `offset`.
    pub(super) fn follower_fetch(offset: i64) -> Self {
        let replica_state = ReplicaState {
            replica_id: FOLLOWER,
            replica_epoch: FOLLOWER_EPOCH,
        };
        Self::Fetch(FetchRequest {
            replica_state,
            ..fetch_request(0, -1, &[offset], 0)
        })
    }

    /// A follower fetch in a session, with optional new offsets. Its `min_bytes` is never reached,
    /// so it is parked again after every wake-up.
    pub(super) fn session_fetch(session_id: i32, session_epoch: i32, offsets: &[i64]) -> Self {
        let replica_state = ReplicaState {
            replica_id: FOLLOWER,
            replica_epoch: FOLLOWER_EPOCH,
        };
        Self::Fetch(FetchRequest {
            replica_state,
            min_bytes: FETCHED_BYTES_MAX,
            ..fetch_request(session_id, session_epoch, offsets, TIMEOUT_MS)
        })
    }

    /// A Metadata request that allows the topic to be created automatically.
    pub(super) fn metadata(topic: &str) -> Self {
        Self::Metadata(MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(Text::from(topic)),
                ..MetadataRequestTopic::default()
            }]),
            allow_auto_topic_creation: true,
            ..MetadataRequest::default()
        })
    }

    pub(super) fn create_topic(name: &str) -> Self {
        Self::CreateTopics(CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.into(),
                ..Default::default()
            }],
            ..Default::default()
        })
    }

    /// Commits `offset` for the test partition, outside of any group generation.
    pub(super) fn commit_offset(offset: i64) -> Self {
        let partition = OffsetCommitRequestPartition {
            committed_offset: offset,
            ..Default::default()
        };
        Self::OffsetCommit(OffsetCommitRequest {
            group_id: GROUP.into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "topic".into(),
                partitions: vec![partition],
                ..Default::default()
            }],
            ..Default::default()
        })
    }

    /// Fetches all committed offsets of the group.
    pub(super) fn fetch_offsets() -> Self {
        Self::OffsetFetch(OffsetFetchRequest {
            group_id: GROUP.into(),
            topics: None,
            ..Default::default()
        })
    }

    pub(super) fn to_bytes(&self) -> Bytes {
        let encoded = match self {
            Self::Produce(request) => encode(PRODUCE_VERSION, request),
            Self::Fetch(request) => encode(FETCH_VERSION, request),
            Self::Metadata(request) => encode(METADATA_VERSION, request),
            Self::CreateTopics(request) => encode(CREATE_TOPICS_VERSION, request),
            Self::OffsetCommit(request) => encode(OFFSET_API_VERSION, request),
            Self::OffsetFetch(request) => encode(OFFSET_API_VERSION, request),
        };
        encoded.into_bytes().expect("bytes in memory")
    }

    /// Decodes a response to this request.
    pub(super) fn parse_response(&self, frame: Bytes) -> ResponseSummary {
        match self {
            Self::Produce(_) => {
                let response = decode::<ProduceRequest>(PRODUCE_VERSION, frame);
                let topic = response.responses.first().expect("a topic");
                let partition = topic.partition_responses.first().expect("a partition");
                ResponseSummary {
                    error: partition.error_code,
                    leader: partition.current_leader.leader_id,
                    offset: partition.base_offset,
                    ..ResponseSummary::default()
                }
            }
            Self::Fetch(_) => {
                let response = decode::<FetchRequest>(FETCH_VERSION, frame);
                let partitions = response.responses.iter().flat_map(|it| &it.partitions);
                let partition = partitions.last().cloned().unwrap_or_default();
                ResponseSummary {
                    error: response.error_code.max(partition.error_code),
                    leader: partition.current_leader.leader_id,
                    batches: partition
                        .records
                        .map(|it| it.into_bytes().expect("in memory"))
                        .unwrap_or_default(),
                    offset: partition.log_start_offset,
                    session_id: response.session_id,
                }
            }
            Self::CreateTopics(_) => ResponseSummary {
                error: decode::<CreateTopicsRequest>(CREATE_TOPICS_VERSION, frame).topics[0]
                    .error_code,
                ..ResponseSummary::default()
            },
            Self::OffsetCommit(_) => {
                let response = decode::<OffsetCommitRequest>(OFFSET_API_VERSION, frame);
                let mut partitions = response.topics.iter().flat_map(|it| &it.partitions);
                ResponseSummary {
                    error: partitions.next().expect("a partition").error_code,
                    ..ResponseSummary::default()
                }
            }
            Self::OffsetFetch(_) => {
                let response = decode::<OffsetFetchRequest>(OFFSET_API_VERSION, frame);
                let mut partitions = response.topics.iter().flat_map(|it| &it.partitions);
                ResponseSummary {
                    error: response.error_code,
                    offset: partitions.next().map_or(-1, |it| it.committed_offset),
                    ..ResponseSummary::default()
                }
            }
            Self::Metadata(_) => {
                let response = decode::<MetadataRequest>(METADATA_VERSION, frame);
                let topic = response.topics.first().expect("a topic");
                let leader = topic.partitions.first().map_or(-1, |it| it.leader_id);
                ResponseSummary {
                    error: topic.error_code,
                    leader,
                    ..ResponseSummary::default()
                }
            }
        }
    }
}

fn fetch_request(
    session_id: i32,
    session_epoch: i32,
    offsets: &[i64],
    max_wait_ms: i32,
) -> FetchRequest {
    let partitions = offsets.iter().map(|offset| FetchPartition {
        partition: 0,
        fetch_offset: *offset,
        partition_max_bytes: FETCHED_BYTES_MAX,
        ..FetchPartition::default()
    });
    let topic = FetchTopic {
        topic_id: TOPIC_ID,
        partitions: partitions.collect(),
        ..FetchTopic::default()
    };
    FetchRequest {
        max_wait_ms,
        min_bytes: 1,
        max_bytes: FETCHED_BYTES_MAX,
        session_id,
        session_epoch,
        topics: if offsets.is_empty() {
            Vec::new()
        } else {
            vec![topic]
        },
        ..FetchRequest::default()
    }
}

fn encode<R: Request>(version: i16, request: &R) -> Frame {
    encode_request(version, 1, Some("scene"), request).expect("an encodable request")
}

fn decode<R: Request>(version: i16, frame: Bytes) -> R::Response {
    let (_, response) = decode_response::<R>(version, frame).expect("a valid response");
    response
}

/// The fields of a response that the tests check, for a single partition.
#[derive(Clone, Debug, Default)]
pub(super) struct ResponseSummary {
    error: i16,
    leader: i32,
    batches: Bytes,
    offset: i64,
    session_id: i32,
}

impl ResponseSummary {
    pub(super) fn error(&self) -> ErrorCode {
        ErrorCode::from_code(self.error).expect("an error that Kafka knows")
    }

    /// The broker ID of the reported leader.
    pub(super) fn leader(&self) -> i32 {
        self.leader
    }

    pub(super) fn record_bytes(&self) -> usize {
        self.batches.len()
    }

    /// The fetched batches as they were sent.
    pub(super) fn batches(&self) -> Bytes {
        self.batches.clone()
    }

    /// The offset and key of each fetched record. Panics if a batch is corrupt.
    pub(super) fn offsets_and_keys(&self) -> Vec<(i64, u8)> {
        let mut keys = Vec::new();
        for batch in Batch::split_stored(self.batches()) {
            let batch = batch.expect("a complete batch");
            batch.verify_crc().expect("a valid checksum");
            for record in batch.records(u64::MAX).expect("records") {
                let record = record.expect("a valid record");
                let key = record.key.and_then(|key| key.first().copied());
                keys.push((record.offset.0, key.expect("a key")));
            }
        }
        keys
    }

    /// The base offset of a produce, the log start offset of a fetch, or a committed offset.
    pub(super) fn offset(&self) -> i64 {
        self.offset
    }

    pub(super) fn session_id(&self) -> i32 {
        self.session_id
    }
}
