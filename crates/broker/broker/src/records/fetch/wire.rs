//! Converts between Fetch messages and the broker's session and read types.

use codec::Text;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchableTopicResponse,
};
use replica_core::FollowerFetch;
use replicas::partitions::{ConsumerOptions, ReadRequest, Reader};
use replicas::runtime::shared::Shared;
use replicas::waiting::{FetchSession, ParkedFetch, SessionKey, SessionPartition, TopicRef};
use types::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicName};

use super::sessions::SessionError;
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// First version that identifies topics by ID (KIP-516).
pub(super) const TOPIC_ID_VERSION: i16 = 13;
/// First version in which a follower reports its high watermark (KIP-1166).
const HIGH_WATERMARK_VERSION: i16 = 18;

/// Returns the follower's broker ID and epoch, or `None` for a consumer.
pub(super) fn follower_identity(
    version: i16,
    body: &FetchRequest,
) -> Option<(BrokerId, BrokerEpoch)> {
    let (id, epoch) = if version >= 15 {
        (
            body.replica_state.replica_id,
            body.replica_state.replica_epoch,
        )
    } else {
        (body.replica_id, -1)
    };
    (id >= 0).then_some((BrokerId(id), BrokerEpoch(epoch)))
}

/// Returns whether another broker is fetching records to repair its log. A repair fetch is served
/// like a consumer fetch, but is authorized with `ClusterAction` like a follower fetch. It is never
/// parked, so its permission needs to be checked only once.
pub(super) fn is_repair(shared: &Shared, request: &Request<'_>, body: &FetchRequest) -> bool {
    let ids = [body.replica_id, body.replica_state.replica_id];
    ids.contains(&BrokerId::DEBUGGING.0)
        && body.max_wait_ms == 0
        && (request.access(&shared.image.load()))
            .is_allowed(Operation::ClusterAction, Resource::CLUSTER)
}

/// The space that a response has left for one partition.
#[derive(Clone, Copy)]
pub(super) struct ReadLimit {
    pub(super) max_bytes: u64,
    /// Whether to return the first batch even if it exceeds `max_bytes`.
    pub(super) min_one_batch: bool,
}

impl ReadLimit {
    pub(super) const NOTHING: Self = Self {
        max_bytes: 0,
        min_one_batch: false,
    };
}

pub(super) fn read_request(
    fetch: &ParkedFetch,
    requested: &SessionPartition,
    limit: ReadLimit,
) -> ReadRequest {
    let remaining = usize::try_from(limit.max_bytes).unwrap_or(usize::MAX);
    ReadRequest {
        reader: reader(fetch, requested),
        offset: requested.fetch_offset,
        max_bytes: requested.max_bytes.min(remaining),
        min_one_batch: limit.min_one_batch,
        current_leader_epoch: requested.current_leader_epoch,
        last_fetched_epoch: requested.last_fetched_epoch,
        last_batch_crc: requested.last_batch_crc,
    }
}

fn reader(fetch: &ParkedFetch, requested: &SessionPartition) -> Reader {
    match fetch.replica {
        Some((broker, broker_epoch)) => Reader::Follower(FollowerFetch {
            broker,
            broker_epoch,
            offset: requested.fetch_offset,
            log_start: requested.log_start,
        }),
        None => Reader::Consumer(ConsumerOptions {
            isolation: fetch.isolation,
            from_follower: fetch.to.version >= 11,
            is_repair: fetch.is_repair,
        }),
    }
}

/// Applies the request's added, updated and forgotten partitions to the session.
pub(super) fn update_session(session: &FetchSession, version: i16, body: &FetchRequest) {
    let topic_ref = |name: &Text, id: types::Uuid| {
        if version >= TOPIC_ID_VERSION {
            TopicRef::Id(id)
        } else {
            TopicRef::Name(TopicName::trusted(name))
        }
    };
    // Unlike Kafka, apply removals first: followers on earlier releases list a re-added partition
    // as both forgotten and added.
    for topic in &body.forgotten_topics_data {
        let session_topic = topic_ref(&topic.topic, topic.topic_id);
        for &partition in &topic.partitions {
            session.forget(&SessionKey {
                topic: session_topic.clone(),
                partition: PartitionIndex(partition),
            });
        }
    }
    for topic in &body.topics {
        let session_topic = topic_ref(&topic.topic, topic.topic_id);
        for partition in &topic.partitions {
            let key = SessionKey {
                topic: session_topic.clone(),
                partition: PartitionIndex(partition.partition),
            };
            let epoch = |min_version: i16, value: i32| {
                if version >= min_version {
                    LeaderEpoch(value.max(-1))
                } else {
                    LeaderEpoch::NONE
                }
            };
            let requested = SessionPartition {
                fetch_offset: Offset(partition.fetch_offset),
                max_bytes: usize::try_from(partition.partition_max_bytes).unwrap_or(0),
                current_leader_epoch: epoch(9, partition.current_leader_epoch),
                last_fetched_epoch: epoch(12, partition.last_fetched_epoch),
                last_batch_crc: u32::try_from(partition.last_batch_crc).ok(),
                log_start: Offset(partition.log_start_offset),
                sent_offsets: reported_offsets(version, partition),
                watched_serial: 0,
            };
            session.upsert_partition(key, requested);
        }
    }
}

/// Returns the high watermark and log start offset that a follower reports (KIP-1166), so that the
/// leader can respond promptly if they are outdated.
fn reported_offsets(version: i16, partition: &FetchPartition) -> Option<(Offset, Offset)> {
    const NOT_REPORTED: i64 = i64::MAX;
    let is_reported = version >= HIGH_WATERMARK_VERSION && partition.high_watermark != NOT_REPORTED;
    is_reported.then_some((
        Offset(partition.high_watermark),
        Offset(partition.log_start_offset),
    ))
}

pub(super) fn topic_response(topic: &TopicRef) -> FetchableTopicResponse {
    match topic {
        TopicRef::Id(id) => FetchableTopicResponse {
            topic_id: *id,
            ..FetchableTopicResponse::default()
        },
        TopicRef::Name(name) => FetchableTopicResponse {
            topic: Text::from(name.as_str()),
            ..FetchableTopicResponse::default()
        },
    }
}

pub(super) fn session_error_response(error: SessionError) -> FetchResponse {
    FetchResponse {
        error_code: error.error_code().code(),
        ..FetchResponse::default()
    }
}
