//! A transactional producer that sends raw requests, for checks that need a transaction in a
//! specific state.

use std::time::Duration;

use codec::Text;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ErrorCode, Request};
use records::BatchBuilder;
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::cluster::until;

/// Timeout for finding a coordinator or leader, and for the previous transaction to complete.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The `FindCoordinator` key type for transactional IDs.
const TRANSACTION_KEY_TYPE: i8 = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransactionResult {
    Commit,
    Abort,
}

/// A producer that adds partitions explicitly, as clients do before `transaction.version` 2.
#[derive(Debug)]
pub struct Transactor {
    bootstrap: String,
    id: String,
    producer_id: i64,
    epoch: i16,
    sequence: i32,
}

fn check_error_code(api: &str, code: i16) -> Result<(), Failure> {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        Some(error) => Err(format!("{api}: {error:?}")),
        None => Err(format!("{api}: error {code}")),
    }
}

/// Returns the address of the coordinator for `id`, or the error code and message. The outer error
/// means that the broker did not respond.
pub fn find_coordinator(
    bootstrap: &str,
    id: &str,
) -> Result<Result<String, (i16, String)>, Failure> {
    let request = FindCoordinatorRequest {
        key_type: TRANSACTION_KEY_TYPE,
        coordinator_keys: vec![Text::from(id)],
        ..FindCoordinatorRequest::default()
    };
    let response = Connection::open(bootstrap)?.call(4, &request)?;
    let found = response.coordinators.first().ok_or("no coordinator")?;
    Ok(match found.error_code {
        0 => Ok(format!("{}:{}", &*found.host, found.port)),
        code => {
            let message = found.error_message.as_deref().unwrap_or_default();
            Err((code, message.to_owned()))
        }
    })
}

impl Transactor {
    /// Initializes a producer with transactional ID `id` and the given transaction timeout.
    pub fn begin(bootstrap: &str, id: &str, timeout_ms: i32) -> Result<Self, Failure> {
        let mut producer = Self {
            bootstrap: bootstrap.to_owned(),
            id: id.to_owned(),
            producer_id: -1,
            epoch: -1,
            sequence: 0,
        };
        let request = InitProducerIdRequest {
            transactional_id: Some(Text::from(id)),
            transaction_timeout_ms: timeout_ms,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        let (producer_id, epoch) = until(TIMEOUT, "a transactional producer", || {
            let response = producer.call_coordinator(3, &request)?;
            check_error_code("InitProducerId", response.error_code)?;
            Ok(Some((response.producer_id, response.producer_epoch)))
        })?;
        (producer.producer_id, producer.epoch) = (producer_id, epoch);
        Ok(producer)
    }

    fn call_coordinator<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, Failure> {
        match find_coordinator(&self.bootstrap, &self.id)? {
            Ok(address) => Connection::open(&address)?.call(version, request),
            Err((code, message)) => Err(format!("no coordinator: error {code} {message}")),
        }
    }

    /// Adds partition 0 of `topic` to the transaction and writes one record to it.
    pub fn write(&mut self, topic: &str, value: &str) -> Result<(), Failure> {
        let add = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: Text::from(&*self.id),
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: Text::from(topic),
                partitions: vec![0],
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        until(TIMEOUT, "the partition is in the transaction", || {
            let response = self.call_coordinator(3, &add)?;
            let topics = response.results_by_topic_v3_and_below.iter();
            for partition in topics.flat_map(|topic| &topic.results_by_partition) {
                check_error_code("AddPartitionsToTxn", partition.partition_error_code)?;
            }
            Ok(Some(()))
        })?;
        let batch = BatchBuilder::new(Offset(0));
        let (id, epoch) = (ProducerId(self.producer_id), ProducerEpoch(self.epoch));
        let mut batch = batch.producer(id, epoch, self.sequence).transactional();
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let now = now.map_or(0, |since| since.as_millis());
        let now = Timestamp(i64::try_from(now).unwrap_or(0));
        batch.append(now, None, Some(value.as_bytes()), &[]);
        let partition = PartitionProduceData {
            index: 0,
            records: Some(batch.build().into()),
        };
        let request = ProduceRequest {
            transactional_id: Some(Text::from(&*self.id)),
            acks: -1,
            timeout_ms: 10_000,
            topic_data: vec![TopicProduceData {
                name: Text::from(topic),
                partition_data: vec![partition],
                ..TopicProduceData::default()
            }],
        };
        let response = Connection::open(&self.find_leader(topic)?)?.call(9, &request)?;
        let topics = response.responses.iter();
        for partition in topics.flat_map(|topic| &topic.partition_responses) {
            check_error_code("Produce", partition.error_code)?;
        }
        self.sequence += 1;
        Ok(())
    }

    /// Returns the address of the leader of partition 0.
    fn find_leader(&self, topic: &str) -> Result<String, Failure> {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(Text::from(topic)),
                ..MetadataRequestTopic::default()
            }]),
            ..MetadataRequest::default()
        };
        until(TIMEOUT, "a leader", || {
            let response = Connection::open(&self.bootstrap)?.call(9, &request)?;
            let partition = response.topics.first().and_then(|it| it.partitions.first());
            let leader = partition.map(|partition| partition.leader_id);
            let mut brokers = response.brokers.iter();
            let broker = brokers.find(|broker| Some(broker.node_id) == leader);
            Ok(broker.map(|broker| format!("{}:{}", &*broker.host, broker.port)))
        })
    }

    pub fn end(&self, result: TransactionResult) -> Result<(), Failure> {
        let request = EndTxnRequest {
            transactional_id: Text::from(&*self.id),
            producer_id: self.producer_id,
            producer_epoch: self.epoch,
            committed: result == TransactionResult::Commit,
        };
        until(TIMEOUT, "the end of a transaction", || {
            let response = self.call_coordinator(3, &request)?;
            check_error_code("EndTxn", response.error_code)?;
            Ok(Some(()))
        })
    }
}
