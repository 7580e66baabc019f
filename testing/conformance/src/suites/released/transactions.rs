//! A topic with a committed, an aborted and an open transaction.

use std::time::Duration;

use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::describe_transactions::{DescribeTransactionsRequest, TransactionState};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use serde_json::{Value, json};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::data::create_topic;
use crate::Failure;
use crate::clients::transactor::{TransactionResult, Transactor};
use crate::clients::wire::Connection;
use crate::harness::cluster::{Cluster, until};

pub(super) const TOPIC: &str = "ledger";
/// Settings that keep the open transaction, the transactional IDs and the producers from expiring,
/// however old the data is.
pub(super) const SETTINGS: [&str; 3] = [
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=2147483647",
    "transaction.remove.expired.transaction.cleanup.interval.ms=2147483647",
    "transaction.state.log.min.isr=1",
];

const COMMITTED_TXN_ID: &str = "committed";
const ABORTED_TXN_ID: &str = "aborted";
const OPEN_TXN_ID: &str = "open";
/// A short timeout, so that the open transaction is already past it when the data is recorded.
/// Every later check then sees the transaction in the same state.
const TRANSACTION_TIMEOUT_MS: i32 = 1_000;
const TIMEOUT: Duration = Duration::from_secs(60);
const READ_COMMITTED: i8 = 1;

/// The state of a partition as a `read_committed` consumer sees it.
#[derive(Debug)]
pub(crate) struct CommittedView {
    pub(crate) high_watermark: i64,
    pub(crate) last_stable_offset: i64,
    /// The first offset of each aborted transaction.
    pub(crate) aborted_offsets: Vec<i64>,
}

impl CommittedView {
    /// Fetches partition 0 of a topic from its leader.
    pub(crate) fn fetch(leader: &str, topic: &str) -> Result<Self, Failure> {
        let request = FetchRequest {
            isolation_level: READ_COMMITTED,
            topics: vec![FetchTopic {
                topic: topic.into(),
                partitions: vec![FetchPartition {
                    partition_max_bytes: 1 << 20,
                    ..FetchPartition::default()
                }],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let response = Connection::open(leader)?.call(12, &request)?;
        let mut partitions = response.responses.iter().flat_map(|it| &it.partitions);
        let partition = partitions.next().ok_or("Fetch returned no partition")?;
        super::check_error("Fetch", partition.error_code)?;
        let aborted = partition.aborted_transactions.iter().flatten();
        Ok(Self {
            high_watermark: partition.high_watermark,
            last_stable_offset: partition.last_stable_offset,
            aborted_offsets: aborted.map(|it| it.first_offset).collect(),
        })
    }
}

/// Writes two records in each of the three transactions.
pub(super) fn fill(cluster: &Cluster) -> Result<(), Failure> {
    create_topic(cluster, TOPIC, &["retention.ms=-1"])?;
    let begin = |id: &str| {
        let mut producer = Transactor::begin(&cluster.bootstrap(), id, TRANSACTION_TIMEOUT_MS)?;
        producer.write(TOPIC, &format!("{id} 1"))?;
        producer.write(TOPIC, &format!("{id} 2"))
    };
    begin(COMMITTED_TXN_ID)?;
    end(cluster, COMMITTED_TXN_ID, TransactionResult::Commit)?;
    begin(ABORTED_TXN_ID)?;
    end(cluster, ABORTED_TXN_ID, TransactionResult::Abort)?;
    begin(OPEN_TXN_ID)
}

/// Opens a transaction with one record in partition 0 of a topic. The record's value is `id`.
pub(super) fn begin_with_key(
    cluster: &Cluster,
    id: &str,
    topic: &str,
    key: &str,
) -> Result<(), Failure> {
    Transactor::begin(&cluster.bootstrap(), id, TRANSACTION_TIMEOUT_MS)?;
    let state = describe(cluster, id)?;
    let mut connection = Connection::open(&cluster.bootstrap())?;
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: id.into(),
        v3_and_below_producer_id: state.producer_id,
        v3_and_below_producer_epoch: state.producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: topic.into(),
            partitions: vec![0],
        }],
        ..AddPartitionsToTxnRequest::default()
    };
    let results = connection.call(3, &add)?.results_by_topic_v3_and_below;
    for result in results.iter().flat_map(|it| &it.results_by_partition) {
        super::check_error("AddPartitionsToTxn", result.partition_error_code)?;
    }
    let mut batch = BatchBuilder::new(Offset(0))
        .producer(
            ProducerId(state.producer_id),
            ProducerEpoch(state.producer_epoch),
            0,
        )
        .transactional();
    let timestamp = Timestamp(describe(cluster, id)?.transaction_start_time_ms);
    batch.append(timestamp, Some(key.as_bytes()), Some(id.as_bytes()), &[]);
    let produce = ProduceRequest {
        transactional_id: Some(id.into()),
        acks: -1,
        timeout_ms: 10_000,
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            partition_data: vec![PartitionProduceData {
                index: 0,
                records: Some(batch.build().into()),
            }],
            ..TopicProduceData::default()
        }],
    };
    let results = connection.call(9, &produce)?.responses;
    let mut results = results.iter().flat_map(|it| &it.partition_responses);
    results.try_for_each(|result| super::check_error("Produce", result.error_code))
}

/// Commits or aborts an open transaction, and waits until its markers are written.
pub(super) fn end(cluster: &Cluster, id: &str, result: TransactionResult) -> Result<(), Failure> {
    let state = describe(cluster, id)?;
    let request = EndTxnRequest {
        transactional_id: id.into(),
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        committed: result == TransactionResult::Commit,
    };
    let response = Connection::open(&cluster.bootstrap())?.call(3, &request)?;
    super::check_error("EndTxn", response.error_code)?;
    let expected = match result {
        TransactionResult::Commit => "CompleteCommit",
        TransactionResult::Abort => "CompleteAbort",
    };
    until(TIMEOUT, &format!("transaction {id} is {expected}"), || {
        Ok((&*describe(cluster, id)?.transaction_state == expected).then_some(()))
    })
}

/// Returns the state of the transactions in the coordinator and in the partition.
pub(super) fn snapshot(cluster: &Cluster) -> Result<Value, Failure> {
    let mut transactions = Vec::new();
    for id in [COMMITTED_TXN_ID, ABORTED_TXN_ID, OPEN_TXN_ID] {
        let state = until(TIMEOUT, "the coordinator is loaded", || {
            describe(cluster, id).map(Some)
        })?;
        let topics: Vec<&str> = state.topics.iter().map(|it| &*it.topic).collect();
        transactions.push(json!({
            "id": id,
            "state": &*state.transaction_state,
            "timeout_ms": state.transaction_timeout_ms,
            "start_time_ms": state.transaction_start_time_ms,
            "producer_id": state.producer_id,
            "producer_epoch": state.producer_epoch,
            "topics": topics,
        }));
    }
    let view = CommittedView::fetch(&cluster.bootstrap(), TOPIC)?;
    Ok(json!({
        "transactions": transactions,
        "high_watermark": view.high_watermark,
        "last_stable_offset": view.last_stable_offset,
        "aborted": view.aborted_offsets,
    }))
}

/// Commits the transaction that the release left open, and checks that its records become visible.
pub(super) fn resume(cluster: &Cluster) -> Result<(), Failure> {
    let address = cluster.bootstrap();
    let before = CommittedView::fetch(&address, TOPIC)?;
    end(cluster, OPEN_TXN_ID, TransactionResult::Commit)?;
    let after = CommittedView::fetch(&address, TOPIC)?;
    match after.last_stable_offset == before.high_watermark + 1
        && after.aborted_offsets == before.aborted_offsets
    {
        true => Ok(()),
        false => Err(format!("the commit changed {before:?} to {after:?}")),
    }
}

fn describe(cluster: &Cluster, id: &str) -> Result<TransactionState, Failure> {
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![id.into()],
    };
    let mut response = Connection::open(&cluster.bootstrap())?.call(0, &request)?;
    let state = response.transaction_states.pop();
    let state = state.ok_or("DescribeTransactions returned no transaction")?;
    super::check_error("DescribeTransactions", state.error_code)?;
    Ok(state)
}
