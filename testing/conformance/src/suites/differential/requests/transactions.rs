//! Builds transactional producer and transaction admin requests.

use kafka_protocol::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    FindCoordinatorRequest, GroupId, InitProducerIdRequest, ListTransactionsRequest,
    ProduceRequest, RequestKind, TopicName, TransactionalId, TxnOffsetCommitRequest,
    WriteTxnMarkersRequest,
};
use kafka_protocol::protocol::StrBytes;
use records::BatchBuilder;
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::{TIMEOUT_MS, group_by_topic};
use crate::suites::differential::context::{Producer, RunContext};
use crate::suites::differential::spec::{PartitionRef, ProducerRef, TransactionRequest};

/// First AddPartitionsToTxn version that batches several transactions.
const BATCHED_VERSION: i16 = 4;
/// FindCoordinator key type of transactional IDs.
const TRANSACTION_KEY_TYPE: i8 = 1;

/// A producer ID that no broker has assigned.
const UNKNOWN_PRODUCER: Producer = Producer {
    id: 1 << 40,
    epoch: 0,
};

/// Returns the producer ID and epoch to send, including the epoch delta.
fn producer(producer_ref: ProducerRef, context: &RunContext) -> Producer {
    let none = Producer { id: -1, epoch: -1 };
    let current = context
        .transactional_producers
        .get(&producer_ref.id)
        .copied()
        .unwrap_or(none);
    Producer {
        epoch: current.epoch + producer_ref.epoch_delta,
        ..current
    }
}

fn transactional_id(number: u8, context: &RunContext) -> TransactionalId {
    TransactionalId(context.transactional_id(number))
}

pub(super) fn request(
    spec: &TransactionRequest,
    version: i16,
    context: &RunContext,
) -> RequestKind {
    match spec {
        TransactionRequest::FindCoordinator(id) => {
            let key = context.transactional_id(*id);
            let request = FindCoordinatorRequest::default().with_key_type(TRANSACTION_KEY_TYPE);
            RequestKind::FindCoordinator(match version < 4 {
                true => request.with_key(key),
                false => request.with_coordinator_keys(vec![key]),
            })
        }
        TransactionRequest::Init {
            producer: producer_ref,
            bump_epoch,
            timeout_ms,
        } => {
            let request = InitProducerIdRequest::default()
                .with_transactional_id(Some(transactional_id(producer_ref.id, context)))
                .with_transaction_timeout_ms(*timeout_ms);
            let current = producer(*producer_ref, context);
            RequestKind::InitProducerId(match *bump_epoch && version >= 3 {
                true => request
                    .with_producer_id(current.id.into())
                    .with_producer_epoch(current.epoch),
                false => request,
            })
        }
        TransactionRequest::AddPartitions(producer_ref, entries) => {
            add_partitions(*producer_ref, entries, version, context)
        }
        TransactionRequest::AddOffsets(producer_ref, group) => {
            let current = producer(*producer_ref, context);
            RequestKind::AddOffsetsToTxn(
                AddOffsetsToTxnRequest::default()
                    .with_transactional_id(transactional_id(producer_ref.id, context))
                    .with_producer_id(current.id.into())
                    .with_producer_epoch(current.epoch)
                    .with_group_id(GroupId(context.group(*group))),
            )
        }
        TransactionRequest::CommitOffsets(producer_ref, group, entries) => {
            commit_offsets(*producer_ref, *group, entries, context)
        }
        TransactionRequest::Write(producer_ref, partition_ref, sequence) => {
            produce_request(*producer_ref, *partition_ref, *sequence, context)
        }
        TransactionRequest::End { producer, commit } => {
            end_transaction(*producer, *commit, context)
        }
        TransactionRequest::WriteMarkers {
            producer,
            partitions,
            coordinator_epoch,
            commit,
        } => write_markers(*producer, partitions, *coordinator_epoch, *commit, context),
        TransactionRequest::Describe(ids) => {
            let ids = ids.iter().map(|id| transactional_id(*id, context));
            let request = DescribeTransactionsRequest::default();
            RequestKind::DescribeTransactions(request.with_transactional_ids(ids.collect()))
        }
        TransactionRequest::List(states) => {
            let states = states.iter().map(|state| StrBytes::from_static_str(state));
            let request = ListTransactionsRequest::default();
            RequestKind::ListTransactions(request.with_state_filters(states.collect()))
        }
    }
}

fn end_transaction(producer_ref: ProducerRef, commit: bool, context: &RunContext) -> RequestKind {
    let current = producer(producer_ref, context);
    RequestKind::EndTxn(
        EndTxnRequest::default()
            .with_transactional_id(transactional_id(producer_ref.id, context))
            .with_producer_id(current.id.into())
            .with_producer_epoch(current.epoch)
            .with_committed(commit),
    )
}

fn write_markers(
    producer_ref: ProducerRef,
    entries: &[PartitionRef],
    coordinator_epoch: i32,
    commit: bool,
    context: &RunContext,
) -> RequestKind {
    let current = producer(producer_ref, context);
    let topics = map_by_topic(entries, |topic, partitions| {
        WritableTxnMarkerTopic::default()
            .with_name(TopicName(context.topic(topic)))
            .with_partition_indexes(partitions)
    });
    let marker = WritableTxnMarker::default()
        .with_producer_id(current.id.into())
        .with_producer_epoch(current.epoch)
        .with_transaction_result(commit)
        .with_coordinator_epoch(coordinator_epoch)
        .with_topics(topics);
    RequestKind::WriteTxnMarkers(WriteTxnMarkersRequest::default().with_markers(vec![marker]))
}

/// Groups partitions by topic and maps each group with `topic`.
fn map_by_topic<T>(entries: &[PartitionRef], topic: impl Fn(u8, Vec<i32>) -> T) -> Vec<T> {
    let topics = group_by_topic(entries, |partition_ref| *partition_ref).into_iter();
    let partitions = |partition_refs: Vec<PartitionRef>| {
        partition_refs
            .iter()
            .map(|partition_ref| partition_ref.index)
            .collect()
    };
    topics
        .map(|(number, partition_refs)| topic(number, partitions(partition_refs)))
        .collect()
}

fn add_partitions(
    producer_ref: ProducerRef,
    entries: &[PartitionRef],
    version: i16,
    context: &RunContext,
) -> RequestKind {
    let (id, current) = (
        transactional_id(producer_ref.id, context),
        producer(producer_ref, context),
    );
    let topics = map_by_topic(entries, |topic, partitions| {
        AddPartitionsToTxnTopic::default()
            .with_name(TopicName(context.topic(topic)))
            .with_partitions(partitions)
    });
    let request = AddPartitionsToTxnRequest::default();
    RequestKind::AddPartitionsToTxn(match version < BATCHED_VERSION {
        true => request
            .with_v3_and_below_transactional_id(id)
            .with_v3_and_below_producer_id(current.id.into())
            .with_v3_and_below_producer_epoch(current.epoch)
            .with_v3_and_below_topics(topics),
        false => {
            let transaction = AddPartitionsToTxnTransaction::default()
                .with_transactional_id(id)
                .with_producer_id(current.id.into())
                .with_producer_epoch(current.epoch)
                .with_topics(topics);
            request.with_transactions(vec![transaction])
        }
    })
}

fn commit_offsets(
    producer_ref: ProducerRef,
    group: u8,
    entries: &[(PartitionRef, i64)],
    context: &RunContext,
) -> RequestKind {
    let current = producer(producer_ref, context);
    let topics = group_by_topic(entries, |(partition_ref, _)| *partition_ref)
        .into_iter()
        .map(|(topic, entries)| {
            let partitions = entries.into_iter().map(|(partition_ref, offset)| {
                TxnOffsetCommitRequestPartition::default()
                    .with_partition_index(partition_ref.index)
                    .with_committed_offset(offset)
            });
            TxnOffsetCommitRequestTopic::default()
                .with_name(TopicName(context.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::TxnOffsetCommit(
        TxnOffsetCommitRequest::default()
            .with_transactional_id(transactional_id(producer_ref.id, context))
            .with_group_id(GroupId(context.group(group)))
            .with_producer_id(current.id.into())
            .with_producer_epoch(current.epoch)
            .with_topics(topics.collect()),
    )
}

fn produce_request(
    producer_ref: ProducerRef,
    partition_ref: PartitionRef,
    sequence_delta: i32,
    context: &RunContext,
) -> RequestKind {
    // Real clients never write transactional records without a producer ID.
    let current = match producer(producer_ref, context) {
        Producer { id: -1, .. } => UNKNOWN_PRODUCER,
        current => current,
    };
    let key = (producer_ref.id, partition_ref.topic, partition_ref.index);
    let next = context.transaction_sequences.get(&key).copied();
    let sequence = next.unwrap_or(0) + sequence_delta;
    let batch = BatchBuilder::new(Offset(0));
    let batch = batch.producer(
        ProducerId(current.id),
        ProducerEpoch(current.epoch),
        sequence,
    );
    let mut batch = batch.transactional();
    batch.append(Timestamp(context.now), None, Some(b"in a transaction"), &[]);
    let partition = PartitionProduceData::default()
        .with_index(partition_ref.index)
        .with_records(Some(batch.build()));
    let topic = TopicProduceData::default()
        .with_name(TopicName(context.topic(partition_ref.topic)))
        .with_partition_data(vec![partition]);
    RequestKind::Produce(
        ProduceRequest::default()
            .with_transactional_id(Some(transactional_id(producer_ref.id, context)))
            .with_acks(-1)
            .with_timeout_ms(TIMEOUT_MS)
            .with_topic_data(vec![topic]),
    )
}
