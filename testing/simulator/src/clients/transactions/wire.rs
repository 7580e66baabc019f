//! Encodes the requests of transactional producers and `read_committed` consumers, and decodes the
//! responses.

use bytes::Bytes;
use codec::Frame;
use history::Value;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use records::BatchBuilder;
use types::{BrokerId, Now, Offset, ProducerEpoch, ProducerId};

use super::LEDGER_TOPIC;
use super::consumer::{FetchedData, decode_committed_fetch};
use super::table::KeyedRecord;
use crate::clients::Failure;
use crate::clients::wire::{check_error_code, missing_field};
use TransactionVersion::{V1, V2};

/// The `transaction.version` that a client implements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TransactionVersion {
    V1,
    V2,
}

pub(super) type ProducerIdAndEpoch = (ProducerId, ProducerEpoch);

/// Returns the highest version of a request that does not require topic IDs. Transaction version 1
/// also excludes the versions that bump the epoch after each transaction.
fn request_version<R: Request>(version: TransactionVersion) -> i16 {
    R::KEY.versions().highest.min(match (R::NAME, version) {
        ("ProduceRequest", V1) => 11,
        ("ProduceRequest" | "FetchRequest", _) => 12,
        ("OffsetFetchRequest", _) => 9,
        ("TxnOffsetCommitRequest" | "EndTxnRequest", V1) => 4,
        ("TxnOffsetCommitRequest", V2) => 5,
        ("AddPartitionsToTxnRequest", _) => 3,
        ("InitProducerIdRequest", _) => 5,
        _ => i16::MAX,
    })
}

fn encode<R: Request>(version: TransactionVersion, request: &R) -> Frame {
    encode_request(request_version::<R>(version), 1, Some("client"), request).unwrap_or_default()
}

fn decode<R: Request>(
    version: TransactionVersion,
    response: Bytes,
) -> Result<R::Response, Failure> {
    decode_response::<R>(request_version::<R>(version), response)
        .map(|(_, response)| response)
        .map_err(|error| Failure::Unexpected(error.to_string()))
}

pub(super) const GROUP_KEY_TYPE: i8 = 0;
pub(super) const TRANSACTION_KEY_TYPE: i8 = 1;

pub(super) fn find_coordinator(key: &str, key_type: i8) -> Frame {
    encode(
        V2,
        &FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        },
    )
}

pub(super) fn decode_find_coordinator(response: Bytes) -> Result<BrokerId, Failure> {
    let response = decode::<FindCoordinatorRequest>(V2, response)?;
    let coordinator = response.coordinators.first();
    let coordinator = coordinator.ok_or_else(|| missing_field("coordinator"))?;
    check_error_code(coordinator.error_code)?;
    Ok(BrokerId(coordinator.node_id))
}

pub(super) fn init_producer_id(transactional_id: &str, timeout_ms: i32) -> Frame {
    encode(
        V2,
        &InitProducerIdRequest {
            transactional_id: Some(transactional_id.into()),
            transaction_timeout_ms: timeout_ms,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        },
    )
}

pub(super) fn decode_init_producer_id(response: Bytes) -> Result<ProducerIdAndEpoch, Failure> {
    let response = decode::<InitProducerIdRequest>(V2, response)?;
    check_error_code(response.error_code)?;
    Ok((
        ProducerId(response.producer_id),
        ProducerEpoch(response.producer_epoch),
    ))
}

pub(super) fn add_partition(
    id: &str,
    (producer, epoch): ProducerIdAndEpoch,
    (topic, partition): (&str, i32),
) -> Frame {
    encode(
        V1,
        &AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.into(),
            v3_and_below_producer_id: producer.0,
            v3_and_below_producer_epoch: epoch.0,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: topic.into(),
                partitions: vec![partition],
            }],
            ..AddPartitionsToTxnRequest::default()
        },
    )
}

pub(super) fn decode_add_partition(response: Bytes) -> Result<(), Failure> {
    let response = decode::<AddPartitionsToTxnRequest>(V1, response)?;
    let topic = response.results_by_topic_v3_and_below.first();
    let partition = topic.and_then(|topic| topic.results_by_partition.first());
    check_error_code(
        partition
            .ok_or_else(|| missing_field("partition"))?
            .partition_error_code,
    )
}

/// Builds a transactional batch. All records except tombstones have the same value.
pub(super) fn build_batch(
    now: Now,
    value: Value,
    records: &[Option<KeyedRecord>],
    (id, epoch): ProducerIdAndEpoch,
    sequence: i32,
) -> Bytes {
    let mut batch = BatchBuilder::new(Offset(0))
        .producer(id, epoch, sequence)
        .transactional();
    let value = value.to_string();
    for record in records {
        let key = record.map(|record| record.key.to_be_bytes());
        let is_tombstone = record.is_some_and(|record| record.is_tombstone);
        let value = (!is_tombstone).then_some(value.as_bytes());
        batch.append(now.wall, key.as_ref().map(|key| &key[..]), value, &[]);
    }
    batch.build()
}

pub(super) fn produce(
    version: TransactionVersion,
    id: &str,
    (topic, partition): (&str, i32),
    batch: Bytes,
) -> Frame {
    let data = PartitionProduceData {
        index: partition,
        records: Some(batch.into()),
    };
    let topic = TopicProduceData {
        name: topic.into(),
        partition_data: vec![data],
        ..TopicProduceData::default()
    };
    encode(
        version,
        &ProduceRequest {
            transactional_id: Some(id.into()),
            acks: -1,
            timeout_ms: 3000,
            topic_data: vec![topic],
        },
    )
}

/// Returns the base offset of the batch.
pub(super) fn decode_produce(version: TransactionVersion, response: Bytes) -> Result<i64, Failure> {
    let response = decode::<ProduceRequest>(version, response)?;
    let topic = response.responses.first();
    let partition = topic.and_then(|topic| topic.partition_responses.first());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    Ok(partition.base_offset)
}

pub(super) fn add_offsets(id: &str, (producer, epoch): ProducerIdAndEpoch, group: &str) -> Frame {
    encode(
        V1,
        &AddOffsetsToTxnRequest {
            transactional_id: id.into(),
            producer_id: producer.0,
            producer_epoch: epoch.0,
            group_id: group.into(),
        },
    )
}

pub(super) fn decode_add_offsets(response: Bytes) -> Result<(), Failure> {
    check_error_code(decode::<AddOffsetsToTxnRequest>(V1, response)?.error_code)
}

pub(super) fn commit_offset(
    version: TransactionVersion,
    id: &str,
    (producer, epoch): ProducerIdAndEpoch,
    group: &str,
    offset: i64,
) -> Frame {
    let partition = TxnOffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: offset,
        committed_leader_epoch: -1,
        committed_metadata: None,
    };
    let topic = TxnOffsetCommitRequestTopic {
        name: LEDGER_TOPIC.into(),
        partitions: vec![partition],
        ..TxnOffsetCommitRequestTopic::default()
    };
    encode(
        version,
        &TxnOffsetCommitRequest {
            transactional_id: id.into(),
            group_id: group.into(),
            producer_id: producer.0,
            producer_epoch: epoch.0,
            generation_id_or_member_epoch: -1,
            topics: vec![topic],
            ..TxnOffsetCommitRequest::default()
        },
    )
}

pub(super) fn decode_commit_offset(
    version: TransactionVersion,
    response: Bytes,
) -> Result<(), Failure> {
    let response = decode::<TxnOffsetCommitRequest>(version, response)?;
    let topic = response.topics.first();
    let partition = topic.and_then(|topic| topic.partitions.first());
    check_error_code(
        partition
            .ok_or_else(|| missing_field("partition"))?
            .error_code,
    )
}

pub(super) fn end_txn(
    version: TransactionVersion,
    id: &str,
    (producer, epoch): ProducerIdAndEpoch,
    committed: bool,
) -> Frame {
    encode(
        version,
        &EndTxnRequest {
            transactional_id: id.into(),
            producer_id: producer.0,
            producer_epoch: epoch.0,
            committed,
        },
    )
}

/// Decodes an `EndTxn` response. Returns the producer ID and epoch for the next transaction, if the
/// response contains them.
pub(super) fn decode_end_txn(
    version: TransactionVersion,
    response: Bytes,
) -> Result<Option<ProducerIdAndEpoch>, Failure> {
    let response = decode::<EndTxnRequest>(version, response)?;
    check_error_code(response.error_code)?;
    let next = (
        ProducerId(response.producer_id),
        ProducerEpoch(response.producer_epoch),
    );
    Ok((version == V2 && response.producer_id >= 0).then_some(next))
}

pub(super) fn fetch(
    (topic, partition): (&str, i32),
    from: i64,
    leader_epoch: i32,
    max_wait_ms: i32,
) -> Frame {
    let partition = FetchPartition {
        partition,
        fetch_offset: from,
        current_leader_epoch: leader_epoch,
        partition_max_bytes: 64 << 10,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: topic.into(),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    encode(
        V2,
        &FetchRequest {
            replica_id: -1,
            max_wait_ms,
            min_bytes: 1,
            max_bytes: 1 << 20,
            isolation_level: 1,
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        },
    )
}

pub(super) fn decode_fetch(response: Bytes, from: i64) -> Result<FetchedData, Failure> {
    decode_committed_fetch(decode::<FetchRequest>(V2, response)?, from)
}

pub(super) fn fetch_offset(group: &str) -> Frame {
    let topic = OffsetFetchRequestTopics {
        name: LEDGER_TOPIC.into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let group = OffsetFetchRequestGroup {
        group_id: group.into(),
        member_epoch: -1,
        topics: Some(vec![topic]),
        ..OffsetFetchRequestGroup::default()
    };
    encode(
        V2,
        &OffsetFetchRequest {
            groups: vec![group],
            require_stable: true,
            ..OffsetFetchRequest::default()
        },
    )
}

pub(super) fn decode_fetch_offset(response: Bytes) -> Result<Option<i64>, Failure> {
    let response = decode::<OffsetFetchRequest>(V2, response)?;
    let group = response
        .groups
        .first()
        .ok_or_else(|| missing_field("group"))?;
    check_error_code(group.error_code)?;
    let partition = group.topics.first().and_then(|it| it.partitions.first());
    let partition = partition.ok_or_else(|| missing_field("partition"))?;
    check_error_code(partition.error_code)?;
    Ok((partition.committed_offset >= 0).then_some(partition.committed_offset))
}

/// Returns whether a retry may succeed.
pub(super) fn is_retriable(failure: &Failure) -> bool {
    match failure {
        Failure::Call(_) => true,
        Failure::Code(code) => code.is_retriable() || *code == ErrorCode::ConcurrentTransactions,
        Failure::Unexpected(_) => false,
    }
}
