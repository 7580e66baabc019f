//! The requests of an idempotent or transactional producer.

use std::collections::BTreeMap;

use bytes::Bytes;
use codec::Text;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use records::BatchBuilder;
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::client::{Client, Error, Route, check_error_code, only_element};
use super::history::Write;
use super::security::PRODUCER_USER;
use super::topics::{LEDGER, Partition, RETENTION_MS};
use super::{Context, now_ms};
use crate::clients::transactor::TransactionResult;

/// Transaction timeout. It exceeds the duration of the test's long transactions, but is shorter
/// than the final wait for open transactions.
const TRANSACTION_TIMEOUT_MS: i32 = 120_000;
/// The first version of `Produce` that identifies topics by ID.
pub(super) const PRODUCE_BY_ID_VERSION: i16 = 13;
/// The last version of `Produce` that does not add its partition to the transaction.
const TXN_V1_PRODUCE_VERSION: i16 = 11;

/// The protocol that a producer uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Mode {
    Idempotent,
    /// Adds partitions explicitly and keeps its epoch across transactions.
    TransactionsV1,
    /// Adds partitions implicitly and gets a new epoch with each transaction (KIP-890).
    TransactionsV2,
}

/// A producer that records its writes in the history. After an error it must be initialized again.
pub(super) struct Producer<'a> {
    context: &'a Context,
    pub(super) client: Client<'a>,
    mode: Mode,
    /// The transactional ID, which is also the group whose offsets the transactions commit.
    name: String,
    id: i64,
    epoch: i16,
    sequences: BTreeMap<Partition, i32>,
}

impl<'a> Producer<'a> {
    pub(super) fn new(context: &'a Context, name: &str, mode: Mode) -> Self {
        Self {
            context,
            client: Client::new(context, Some(PRODUCER_USER)),
            mode,
            name: format!("soak-{name}"),
            id: -1,
            epoch: -1,
            sequences: BTreeMap::new(),
        }
    }

    fn transactional_id(&self) -> Option<Text> {
        (self.mode != Mode::Idempotent).then(|| Text::from(&*self.name))
    }

    fn coordinator(&self) -> Route {
        Route::Transaction(self.name.clone())
    }

    /// Obtains a new producer ID or epoch, which aborts any open transaction.
    pub(super) fn init(&mut self) -> Result<(), Error> {
        let request = InitProducerIdRequest {
            transactional_id: self.transactional_id(),
            transaction_timeout_ms: TRANSACTION_TIMEOUT_MS,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        (self.id, self.epoch) = self
            .client
            .call(&self.coordinator(), 4, &request, |response| {
                check_error_code(response.error_code)
                    .map(|()| (response.producer_id, response.producer_epoch))
            })?;
        self.sequences.clear();
        Ok(())
    }

    /// Writes one record as part of `operation`. A record without a value is a tombstone.
    pub(super) fn send(
        &mut self,
        operation: usize,
        partition: Partition,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<(), Error> {
        if self.mode == Mode::TransactionsV1 {
            self.add_partition(partition)?;
        }
        let timestamp_ms = now_ms();
        let mut history = self.context.history();
        let number = history.writes.len();
        history.writes.push(Write {
            operation,
            partition,
            key: key.clone(),
            value: value.clone(),
            timestamp_ms,
            offset: None,
        });
        drop(history);

        let sequence = self.sequences.entry(partition).or_default();
        let mut batch = BatchBuilder::new(Offset(0)).producer(
            ProducerId(self.id),
            ProducerEpoch(self.epoch),
            *sequence,
        );
        *sequence += 1;
        if self.mode != Mode::Idempotent {
            batch = batch.transactional();
        }
        let header = number.to_string();
        batch.append(
            Timestamp(timestamp_ms),
            Some(&key),
            value.as_deref(),
            &[(b"write", Some(header.as_bytes()))],
        );
        let version = if self.mode == Mode::TransactionsV1 {
            TXN_V1_PRODUCE_VERSION
        } else {
            PRODUCE_BY_ID_VERSION
        };
        let transactional_id = self.transactional_id();
        let offset = produce(
            &mut self.client,
            version,
            transactional_id,
            partition,
            batch.build(),
        )?;
        // A retry cannot be deduplicated once retention has deleted the first attempt, so such a
        // record may have two offsets.
        if !partition.topic.has_retention || now_ms() - timestamp_ms < RETENTION_MS {
            self.context.history().writes[number].offset = Some(offset);
        }
        Ok(())
    }

    fn add_partition(&mut self, partition: Partition) -> Result<(), Error> {
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: Text::from(&*self.name),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: Text::from(partition.topic.name),
                partitions: vec![partition.index],
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        self.client
            .call(&self.coordinator(), 3, &request, |response| {
                let topic = only_element(response.results_by_topic_v3_and_below)?;
                check_error_code(only_element(topic.results_by_partition)?.partition_error_code)
            })
    }

    /// Commits an offset for a partition of the `LEDGER` topic as part of the transaction. The
    /// offset is the operation's number.
    pub(super) fn send_offset(&mut self, operation: usize, partition: i32) -> Result<(), Error> {
        let name = Text::from(&*self.name);
        if self.mode == Mode::TransactionsV1 {
            let request = AddOffsetsToTxnRequest {
                transactional_id: name.clone(),
                producer_id: self.id,
                producer_epoch: self.epoch,
                group_id: name.clone(),
            };
            self.client
                .call(&self.coordinator(), 3, &request, |response| {
                    check_error_code(response.error_code)
                })?;
        }
        self.context
            .history()
            .add_commit(&self.name, partition, operation);
        let request = TxnOffsetCommitRequest {
            transactional_id: name.clone(),
            group_id: name,
            producer_id: self.id,
            producer_epoch: self.epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: Text::from(LEDGER.name),
                partitions: vec![TxnOffsetCommitRequestPartition {
                    partition_index: partition,
                    committed_offset: operation as i64,
                    ..TxnOffsetCommitRequestPartition::default()
                }],
                ..TxnOffsetCommitRequestTopic::default()
            }],
            ..TxnOffsetCommitRequest::default()
        };
        let route = Route::Group(self.name.clone());
        self.client.call(
            &route,
            self.transaction_api_version(),
            &request,
            |response| {
                check_error_code(
                    only_element(only_element(response.topics)?.partitions)?.error_code,
                )
            },
        )
    }

    pub(super) fn end(&mut self, result: TransactionResult) -> Result<(), Error> {
        let request = EndTxnRequest {
            transactional_id: Text::from(&*self.name),
            producer_id: self.id,
            producer_epoch: self.epoch,
            committed: result == TransactionResult::Commit,
        };
        let next = self.client.call(
            &self.coordinator(),
            self.transaction_api_version(),
            &request,
            |response| {
                check_error_code(response.error_code)
                    .map(|()| (response.producer_id, response.producer_epoch))
            },
        )?;
        if self.mode == Mode::TransactionsV2 {
            (self.id, self.epoch) = next;
            self.sequences.clear();
        }
        Ok(())
    }

    /// The version of `EndTxn` and `TxnOffsetCommit`, which selects the transaction protocol.
    fn transaction_api_version(&self) -> i16 {
        if self.mode == Mode::TransactionsV2 {
            5
        } else {
            3
        }
    }
}

/// Produces a batch with `acks=all` and returns its base offset.
pub(super) fn produce(
    client: &mut Client<'_>,
    version: i16,
    transactional_id: Option<Text>,
    partition: Partition,
    batch: Bytes,
) -> Result<i64, Error> {
    let request = ProduceRequest {
        transactional_id,
        acks: -1,
        timeout_ms: 4_000,
        topic_data: vec![TopicProduceData {
            name: Text::from(partition.topic.name),
            topic_id: partition.topic_id,
            partition_data: vec![PartitionProduceData {
                index: partition.index,
                records: Some(batch.into()),
            }],
        }],
    };
    client.call(&Route::Leader(partition), version, &request, |response| {
        let result = only_element(only_element(response.responses)?.partition_responses)?;
        check_error_code(result.error_code).map(|()| result.base_offset)
    })
}
