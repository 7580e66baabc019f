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

use super::{TIMEOUT_MS, group_by_topic};
use crate::Failure;
use crate::suites::differential::context::{Producer, RunContext};
use crate::suites::differential::spec::{
    FetchSpec, PartitionRef, ProduceSpec, RequestSpec, Sequence, Session, TimestampSpec,
};

/// First Produce version that identifies topics by ID.
const PRODUCE_TOPIC_ID_VERSION: i16 = 13;
/// First Fetch version that identifies topics by ID.
const FETCH_TOPIC_ID_VERSION: i16 = 13;
/// A fetch session ID that no broker has assigned.
const UNKNOWN_SESSION: i32 = 77;

pub(super) fn produce(
    acks: i16,
    parts: &[ProduceSpec],
    version: i16,
    context: &RunContext,
) -> Result<RequestKind, Failure> {
    let mut topics = Vec::new();
    for (topic, parts) in group_by_topic(parts, |part| part.partition) {
        let mut partitions = Vec::new();
        for part in parts {
            let records = part
                .batch
                .encode(context.now, producer_and_sequence(&part, context))?;
            partitions.push(
                PartitionProduceData::default()
                    .with_index(part.partition.index)
                    .with_records(Some(records)),
            );
        }
        let data = TopicProduceData::default().with_partition_data(partitions);
        topics.push(match version < PRODUCE_TOPIC_ID_VERSION {
            true => data.with_name(TopicName(context.topic(topic))),
            false => data.with_topic_id(context.topic_id(topic).parse().unwrap_or_default()),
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
fn producer_and_sequence(part: &ProduceSpec, context: &RunContext) -> Option<(Producer, i32)> {
    let (number, sequence) = part.producer?;
    let producer = *context.producers.get(&number)?;
    let key = (number, part.partition.topic, part.partition.index);
    let next = context.sequences.get(&key).copied().unwrap_or(0);
    Some((
        producer,
        match sequence {
            Sequence::Next => next,
            Sequence::Delta(delta) => next + delta,
        },
    ))
}

pub(super) fn fetch(
    spec: &RequestSpec,
    version: i16,
    client: u8,
    context: &RunContext,
) -> RequestKind {
    let RequestSpec::Fetch {
        session,
        partitions: from,
        forget,
        max_bytes,
        min_bytes,
        read_committed,
    } = spec
    else {
        return RequestKind::Fetch(FetchRequest::default());
    };
    let topics = group_by_topic(from, |from| from.partition)
        .into_iter()
        .map(|(topic, from)| {
            let data = FetchTopic::default().with_partitions(
                from.iter()
                    .map(|from| fetch_partition(from, version))
                    .collect(),
            );
            match version < FETCH_TOPIC_ID_VERSION {
                true => data.with_topic(TopicName(context.topic(topic))),
                false => data.with_topic_id(context.topic_id(topic).parse().unwrap_or_default()),
            }
        });
    let request = FetchRequest::default()
        .with_max_wait_ms(0)
        .with_min_bytes(*min_bytes)
        .with_max_bytes(*max_bytes)
        .with_isolation_level(i8::from(*read_committed))
        .with_topics(topics.collect());
    if version < 7 {
        return RequestKind::Fetch(request);
    }
    let forget = group_by_topic(forget, |partition| *partition)
        .into_iter()
        .map(|(topic, partitions)| {
            let indexes = partitions.iter().map(|partition| partition.index);
            let data = ForgottenTopic::default().with_partitions(indexes.collect());
            match version < FETCH_TOPIC_ID_VERSION {
                true => data.with_topic(TopicName(context.topic(topic))),
                false => data.with_topic_id(context.topic_id(topic).parse().unwrap_or_default()),
            }
        });
    let (id, epoch) = context.sessions.get(&client).copied().unwrap_or((0, 0));
    let (id, epoch) = match session {
        Session::None => (0, -1),
        Session::New => (0, 0),
        Session::Next => (id, epoch),
        Session::Skip(delta) => (id, epoch + delta),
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

fn fetch_partition(from: &FetchSpec, version: i16) -> FetchPartition {
    let partition = FetchPartition::default()
        .with_partition(from.partition.index)
        .with_fetch_offset(from.offset)
        .with_partition_max_bytes(from.max_bytes);
    match version {
        ..=8 => partition,
        _ => partition.with_current_leader_epoch(from.leader_epoch),
    }
}

pub(super) fn list_offsets(
    entries: &[(PartitionRef, TimestampSpec)],
    read_committed: bool,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let topics = group_by_topic(entries, |(partition, _)| *partition)
        .into_iter()
        .map(|(topic, entries)| {
            let partitions = entries.into_iter().map(|(partition, timestamp)| {
                ListOffsetsPartition::default()
                    .with_partition_index(partition.index)
                    .with_timestamp(match timestamp {
                        TimestampSpec::Ago(ms) => context.now - ms,
                        TimestampSpec::Special(number) => number,
                    })
            });
            ListOffsetsTopic::default()
                .with_name(TopicName(context.topic(topic)))
                .with_partitions(partitions.collect())
        });
    let request = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_topics(topics.collect());
    RequestKind::ListOffsets(match version {
        ..=1 => request,
        _ => request.with_isolation_level(i8::from(read_committed)),
    })
}

pub(super) fn delete_records(entries: &[(PartitionRef, i64)], context: &RunContext) -> RequestKind {
    let topics = group_by_topic(entries, |(partition, _)| *partition)
        .into_iter()
        .map(|(topic, entries)| {
            let partitions = entries.into_iter().map(|(partition, offset)| {
                DeleteRecordsPartition::default()
                    .with_partition_index(partition.index)
                    .with_offset(offset)
            });
            DeleteRecordsTopic::default()
                .with_name(TopicName(context.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::DeleteRecords(
        DeleteRecordsRequest::default()
            .with_topics(topics.collect())
            .with_timeout_ms(TIMEOUT_MS),
    )
}

pub(super) fn init_producer(
    producer: u8,
    bump_epoch: bool,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let request = InitProducerIdRequest::default().with_transaction_timeout_ms(TIMEOUT_MS);
    let before = context
        .producers
        .get(&producer)
        .filter(|_| bump_epoch && version >= 3);
    RequestKind::InitProducerId(match before {
        Some(producer) => request
            .with_producer_id(producer.id.into())
            .with_producer_epoch(producer.epoch),
        None => request,
    })
}

pub(super) fn offset_for_leader_epoch(
    entries: &[(PartitionRef, i32, i32)],
    context: &RunContext,
) -> RequestKind {
    let topics = group_by_topic(entries, |(partition, ..)| *partition)
        .into_iter()
        .map(|(topic, entries)| {
            let partitions = entries.into_iter().map(|(partition, current, epoch)| {
                OffsetForLeaderPartition::default()
                    .with_partition(partition.index)
                    .with_current_leader_epoch(current)
                    .with_leader_epoch(epoch)
            });
            OffsetForLeaderTopic::default()
                .with_topic(TopicName(context.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::OffsetForLeaderEpoch(
        OffsetForLeaderEpochRequest::default()
            .with_replica_id((-1).into())
            .with_topics(topics.collect()),
    )
}

pub(super) fn describe_producers(entries: &[PartitionRef], context: &RunContext) -> RequestKind {
    let topics = group_by_topic(entries, |partition| *partition)
        .into_iter()
        .map(|(topic, partition_refs)| {
            describe_producers_request::TopicRequest::default()
                .with_name(TopicName(context.topic(topic)))
                .with_partition_indexes(
                    partition_refs
                        .iter()
                        .map(|partition| partition.index)
                        .collect(),
                )
        });
    RequestKind::DescribeProducers(
        DescribeProducersRequest::default().with_topics(topics.collect()),
    )
}
