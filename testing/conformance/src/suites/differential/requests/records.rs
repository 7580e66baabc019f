//! Builds requests about records, offsets and producers.

use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::describe_producers_request;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    DeleteRecordsRequest, DescribeProducersRequest, FetchRequest, InitProducerIdRequest,
    ListOffsetsRequest, OffsetForLeaderEpochRequest, ProduceRequest, RequestKind, TopicName,
};

use super::{TIMEOUT_MS, by_topic};
use crate::Failure;
use crate::suites::differential::ask::{Ask, Part, Place, Sequence, Session, Wanted, When};
use crate::suites::differential::known::{Known, Producer};

/// First Produce version that identifies topics by ID.
const PRODUCE_BY_ID: i16 = 13;
/// First Fetch version that identifies topics by ID.
const FETCH_BY_ID: i16 = 13;
/// A fetch session ID that no broker has assigned.
const UNKNOWN_SESSION: i32 = 77;

pub(super) fn produce(
    acks: i16,
    parts: &[Part],
    version: i16,
    // RENAME known context
    known: &Known,
) -> Result<RequestKind, Failure> {
    let mut topics = Vec::new();
    for (topic, parts) in by_topic(parts, |part| part.place) {
        let mut partitions = Vec::new();
        for part in parts {
            let records = part.batch.bytes(known.now, sequence(&part, known))?;
            partitions.push(
                PartitionProduceData::default()
                    .with_index(part.place.partition)
                    .with_records(Some(records)),
            );
        }
        let data = TopicProduceData::default().with_partition_data(partitions);
        topics.push(match version < PRODUCE_BY_ID {
            true => data.with_name(TopicName(known.topic(topic))),
            false => data.with_topic_id(known.topic_id(topic).parse().unwrap_or_default()),
        });
    }
    Ok(RequestKind::Produce(
        ProduceRequest::default()
            .with_acks(acks)
            .with_timeout_ms(TIMEOUT_MS)
            .with_topic_data(topics),
    ))
}

/// Returns the producer and base sequence of a batch, or `None` if it has no initialized producer.
// RENAME known context
fn sequence(part: &Part, known: &Known) -> Option<(Producer, i32)> {
    let (number, sequence) = part.producer?;
    let producer = *known.producers.get(&number)?;
    let key = (number, part.place.topic, part.place.partition);
    let next = known.sequences.get(&key).copied().unwrap_or(0);
    Some((
        producer,
        match sequence {
            Sequence::Next => next,
            Sequence::Off(by) => next + by,
        },
    ))
}

// RENAME known context
// RENAME ask spec
pub(super) fn fetch(ask: &Ask, version: i16, client: u8, known: &Known) -> RequestKind {
    let Ask::Fetch {
        session,
        from,
        forget,
        bytes_max,
        bytes_min,
        committed,
    } = ask
    else {
        return RequestKind::Fetch(FetchRequest::default());
    };
    let topics = by_topic(from, |from| from.place)
        .into_iter()
        .map(|(topic, from)| {
            let data = FetchTopic::default().with_partitions(
                from.iter()
                    .map(|from| fetch_partition(from, version))
                    .collect(),
            );
            match version < FETCH_BY_ID {
                true => data.with_topic(TopicName(known.topic(topic))),
                false => data.with_topic_id(known.topic_id(topic).parse().unwrap_or_default()),
            }
        });
    let request = FetchRequest::default()
        .with_max_wait_ms(0)
        .with_min_bytes(*bytes_min)
        .with_max_bytes(*bytes_max)
        .with_isolation_level(i8::from(*committed))
        .with_topics(topics.collect());
    if version < 7 {
        return RequestKind::Fetch(request);
    }
    let forget = by_topic(forget, |place| *place)
        .into_iter()
        .map(|(topic, places)| {
            let data = ForgottenTopic::default()
                .with_partitions(places.iter().map(|place| place.partition).collect());
            match version < FETCH_BY_ID {
                true => data.with_topic(TopicName(known.topic(topic))),
                false => data.with_topic_id(known.topic_id(topic).parse().unwrap_or_default()),
            }
        });
    let (id, epoch) = known.sessions.get(&client).copied().unwrap_or((0, 0));
    let (id, epoch) = match session {
        Session::None => (0, -1),
        Session::New => (0, 0),
        Session::Next => (id, epoch),
        Session::Skip(by) => (id, epoch + by),
        Session::Unknown => (UNKNOWN_SESSION, 1),
        Session::End => (id, -1),
    };
    RequestKind::Fetch(
        request
            .with_session_id(id)
            .with_session_epoch(epoch)
            .with_forgotten_topics_data(forget.collect()),
    )
}

fn fetch_partition(from: &Wanted, version: i16) -> FetchPartition {
    let partition = FetchPartition::default()
        .with_partition(from.place.partition)
        .with_fetch_offset(from.offset)
        .with_partition_max_bytes(from.bytes_max);
    match version {
        ..=8 => partition,
        _ => partition.with_current_leader_epoch(from.epoch),
    }
}

pub(super) fn list_offsets(
    of: &[(Place, When)],
    committed: bool,
    version: i16,
    // RENAME known context
    known: &Known,
) -> RequestKind {
    let topics = by_topic(of, |(place, _)| *place)
        .into_iter()
        .map(|(topic, of)| {
            let partitions = of.into_iter().map(|(place, when)| {
                ListOffsetsPartition::default()
                    .with_partition_index(place.partition)
                    .with_timestamp(match when {
                        When::Ago(ms) => known.now - ms,
                        When::Special(number) => number,
                    })
            });
            ListOffsetsTopic::default()
                .with_name(TopicName(known.topic(topic)))
                .with_partitions(partitions.collect())
        });
    let request = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_topics(topics.collect());
    RequestKind::ListOffsets(match version {
        ..=1 => request,
        _ => request.with_isolation_level(i8::from(committed)),
    })
}

// RENAME known context
pub(super) fn delete_records(of: &[(Place, i64)], known: &Known) -> RequestKind {
    let topics = by_topic(of, |(place, _)| *place)
        .into_iter()
        .map(|(topic, of)| {
            let partitions = of.into_iter().map(|(place, offset)| {
                DeleteRecordsPartition::default()
                    .with_partition_index(place.partition)
                    .with_offset(offset)
            });
            DeleteRecordsTopic::default()
                .with_name(TopicName(known.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::DeleteRecords(
        DeleteRecordsRequest::default()
            .with_topics(topics.collect())
            .with_timeout_ms(TIMEOUT_MS),
    )
}

// RENAME known context
pub(super) fn init_producer(producer: u8, again: bool, version: i16, known: &Known) -> RequestKind {
    let request = InitProducerIdRequest::default().with_transaction_timeout_ms(TIMEOUT_MS);
    let before = known
        .producers
        .get(&producer)
        .filter(|_| again && version >= 3);
    RequestKind::InitProducerId(match before {
        Some(producer) => request
            .with_producer_id(producer.id.into())
            .with_producer_epoch(producer.epoch),
        None => request,
    })
}

// RENAME epoch_end offset_for_leader_epoch
// RENAME known context
pub(super) fn epoch_end(of: &[(Place, i32, i32)], known: &Known) -> RequestKind {
    let topics = by_topic(of, |(place, ..)| *place)
        .into_iter()
        .map(|(topic, of)| {
            let partitions = of.into_iter().map(|(place, current, epoch)| {
                OffsetForLeaderPartition::default()
                    .with_partition(place.partition)
                    .with_current_leader_epoch(current)
                    .with_leader_epoch(epoch)
            });
            OffsetForLeaderTopic::default()
                .with_topic(TopicName(known.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::OffsetForLeaderEpoch(
        OffsetForLeaderEpochRequest::default()
            .with_replica_id((-1).into())
            .with_topics(topics.collect()),
    )
}

// RENAME known context
pub(super) fn describe_producers(of: &[Place], known: &Known) -> RequestKind {
    let topics = by_topic(of, |place| *place)
        .into_iter()
        .map(|(topic, places)| {
            describe_producers_request::TopicRequest::default()
                .with_name(TopicName(known.topic(topic)))
                .with_partition_indexes(places.iter().map(|place| place.partition).collect())
        });
    RequestKind::DescribeProducers(
        DescribeProducersRequest::default().with_topics(topics.collect()),
    )
}
