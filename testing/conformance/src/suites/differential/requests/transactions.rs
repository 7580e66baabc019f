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

use super::{TIMEOUT_MS, by_topic};
use crate::suites::differential::ask::{By, Place, TransactionAsk};
use crate::suites::differential::known::{Known, Producer};

/// First AddPartitionsToTxn version that batches several transactions.
// RENAME SEVERAL_VERSION BATCHED_VERSION
const SEVERAL_VERSION: i16 = 4;
/// FindCoordinator key type of transactional IDs.
// RENAME OF_TRANSACTION TRANSACTION_KEY_TYPE
const OF_TRANSACTION: i8 = 1;

/// A producer ID that no broker has assigned.
// RENAME UNKNOWN UNKNOWN_PRODUCER
const UNKNOWN: Producer = Producer {
    id: 1 << 40,
    epoch: 0,
};

/// Returns the producer ID and epoch to send, including the epoch delta.
// RENAME known context
// RENAME by producer_ref
fn producer(by: By, known: &Known) -> Producer {
    let none = Producer { id: -1, epoch: -1 };
    let own = known.transactors.get(&by.id).copied().unwrap_or(none);
    Producer {
        epoch: own.epoch + by.epoch,
        ..own
    }
}

// RENAME known context
fn transactional_id(number: u8, known: &Known) -> TransactionalId {
    TransactionalId(known.transactional_id(number))
}

// RENAME known context
// RENAME ask spec
pub(super) fn request(ask: &TransactionAsk, version: i16, known: &Known) -> RequestKind {
    match ask {
        TransactionAsk::Find(id) => {
            let key = known.transactional_id(*id);
            let request = FindCoordinatorRequest::default().with_key_type(OF_TRANSACTION);
            RequestKind::FindCoordinator(match version < 4 {
                true => request.with_key(key),
                false => request.with_coordinator_keys(vec![key]),
            })
        }
        TransactionAsk::Init {
            by,
            again,
            timeout_ms,
        } => {
            let request = InitProducerIdRequest::default()
                .with_transactional_id(Some(transactional_id(by.id, known)))
                .with_transaction_timeout_ms(*timeout_ms);
            let own = producer(*by, known);
            RequestKind::InitProducerId(match *again && version >= 3 {
                true => request
                    .with_producer_id(own.id.into())
                    .with_producer_epoch(own.epoch),
                false => request,
            })
        }
        TransactionAsk::AddPartitions(by, of) => add_partitions(*by, of, version, known),
        TransactionAsk::AddOffsets(by, group) => {
            let own = producer(*by, known);
            RequestKind::AddOffsetsToTxn(
                AddOffsetsToTxnRequest::default()
                    .with_transactional_id(transactional_id(by.id, known))
                    .with_producer_id(own.id.into())
                    .with_producer_epoch(own.epoch)
                    .with_group_id(GroupId(known.group(*group))),
            )
        }
        TransactionAsk::CommitOffsets(by, group, of) => commit_offsets(*by, *group, of, known),
        TransactionAsk::Write(by, place, sequence) => write(*by, *place, *sequence, known),
        TransactionAsk::End {
            producer: by,
            commit,
        } => {
            let own = producer(*by, known);
            RequestKind::EndTxn(
                EndTxnRequest::default()
                    .with_transactional_id(transactional_id(by.id, known))
                    .with_producer_id(own.id.into())
                    .with_producer_epoch(own.epoch)
                    .with_committed(*commit),
            )
        }
        TransactionAsk::Mark {
            producer,
            partitions,
            coordinator_epoch,
            commit,
        } => mark(*producer, partitions, *coordinator_epoch, *commit, known),
        TransactionAsk::Describe(ids) => {
            let ids = ids.iter().map(|id| transactional_id(*id, known));
            let request = DescribeTransactionsRequest::default();
            RequestKind::DescribeTransactions(request.with_transactional_ids(ids.collect()))
        }
        TransactionAsk::List(states) => {
            let states = states.iter().map(|state| StrBytes::from_static_str(state));
            let request = ListTransactionsRequest::default();
            RequestKind::ListTransactions(request.with_state_filters(states.collect()))
        }
    }
}

// RENAME mark write_markers
// RENAME known context
// RENAME by producer_ref
fn mark(by: By, of: &[Place], coordinator_epoch: i32, commit: bool, known: &Known) -> RequestKind {
    let own = producer(by, known);
    let topics = topics(of, |topic, partitions| {
        WritableTxnMarkerTopic::default()
            .with_name(TopicName(known.topic(topic)))
            .with_partition_indexes(partitions)
    });
    let marker = WritableTxnMarker::default()
        .with_producer_id(own.id.into())
        .with_producer_epoch(own.epoch)
        .with_transaction_result(commit)
        .with_coordinator_epoch(coordinator_epoch)
        .with_topics(topics);
    RequestKind::WriteTxnMarkers(WriteTxnMarkersRequest::default().with_markers(vec![marker]))
}

/// Groups partitions by topic and maps each group with `topic`.
fn topics<T>(of: &[Place], topic: impl Fn(u8, Vec<i32>) -> T) -> Vec<T> {
    let topics = by_topic(of, |place| *place).into_iter();
    let partitions = |places: Vec<Place>| places.iter().map(|place| place.partition).collect();
    topics
        .map(|(number, places)| topic(number, partitions(places)))
        .collect()
}

// RENAME known context
// RENAME by producer_ref
fn add_partitions(by: By, of: &[Place], version: i16, known: &Known) -> RequestKind {
    let (id, own) = (transactional_id(by.id, known), producer(by, known));
    let topics = topics(of, |topic, partitions| {
        AddPartitionsToTxnTopic::default()
            .with_name(TopicName(known.topic(topic)))
            .with_partitions(partitions)
    });
    let request = AddPartitionsToTxnRequest::default();
    RequestKind::AddPartitionsToTxn(match version < SEVERAL_VERSION {
        true => request
            .with_v3_and_below_transactional_id(id)
            .with_v3_and_below_producer_id(own.id.into())
            .with_v3_and_below_producer_epoch(own.epoch)
            .with_v3_and_below_topics(topics),
        false => {
            let transaction = AddPartitionsToTxnTransaction::default()
                .with_transactional_id(id)
                .with_producer_id(own.id.into())
                .with_producer_epoch(own.epoch)
                .with_topics(topics);
            request.with_transactions(vec![transaction])
        }
    })
}

// RENAME known context
// RENAME by producer_ref
fn commit_offsets(by: By, group: u8, of: &[(Place, i64)], known: &Known) -> RequestKind {
    let own = producer(by, known);
    let topics = by_topic(of, |(place, _)| *place)
        .into_iter()
        .map(|(topic, of)| {
            let partitions = of.into_iter().map(|(place, offset)| {
                TxnOffsetCommitRequestPartition::default()
                    .with_partition_index(place.partition)
                    .with_committed_offset(offset)
            });
            TxnOffsetCommitRequestTopic::default()
                .with_name(TopicName(known.topic(topic)))
                .with_partitions(partitions.collect())
        });
    RequestKind::TxnOffsetCommit(
        TxnOffsetCommitRequest::default()
            .with_transactional_id(transactional_id(by.id, known))
            .with_group_id(GroupId(known.group(group)))
            .with_producer_id(own.id.into())
            .with_producer_epoch(own.epoch)
            .with_topics(topics.collect()),
    )
}

// RENAME off sequence_delta
// RENAME known context
// RENAME by producer_ref
fn write(by: By, place: Place, off: i32, known: &Known) -> RequestKind {
    // Real clients never write transactional records without a producer ID.
    let own = match producer(by, known) {
        Producer { id: -1, .. } => UNKNOWN,
        own => own,
    };
    let key = (by.id, place.topic, place.partition);
    let next = known.transaction_sequences.get(&key).copied();
    let sequence = next.unwrap_or(0) + off;
    let batch = BatchBuilder::new(Offset(0));
    let batch = batch.producer(ProducerId(own.id), ProducerEpoch(own.epoch), sequence);
    let mut batch = batch.transactional();
    batch.append(Timestamp(known.now), None, Some(b"in a transaction"), &[]);
    let partition = PartitionProduceData::default()
        .with_index(place.partition)
        .with_records(Some(batch.build()));
    let topic = TopicProduceData::default()
        .with_name(TopicName(known.topic(place.topic)))
        .with_partition_data(vec![partition]);
    RequestKind::Produce(
        ProduceRequest::default()
            .with_transactional_id(Some(transactional_id(by.id, known)))
            .with_acks(-1)
            .with_timeout_ms(TIMEOUT_MS)
            .with_topic_data(vec![topic]),
    )
}
