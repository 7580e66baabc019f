//! A producer that batches records by partition and pipelines its requests.
//!
//! With acks=all the producer is idempotent: each batch has a sequence number, and a retry reuses
//! it. After a failure, the producer first drains all in-flight requests. It then resends the
//! failed batches in their original order, one at a time.

use std::collections::{BTreeMap, VecDeque};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData,
};
use protocol::{ErrorCode, Records};
use records::{BatchBuilder, Compression};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::{ClientError, Cluster};

/// The last Produce version that identifies topics by name.
const PRODUCE_VERSION: i16 = 12;
/// Maximum number of in-flight requests per broker. Brokers detect duplicates only among a
/// producer's last five batches.
const IN_FLIGHT_MAX: usize = 5;
/// Maximum size in bytes of a record's lengths, deltas and attributes.
const RECORD_OVERHEAD_MAX: usize = 36;
/// Maximum size in bytes of a header's two lengths.
const HEADER_OVERHEAD_MAX: usize = 10;

#[derive(Clone, Debug)]
pub struct ProducerOptions {
    /// 0, 1, or -1 for all in-sync replicas.
    pub acks: i16,
    pub compression: Compression,
    /// Target batch size in bytes.
    pub batch_bytes: usize,
    /// Timeout for retrying a failed batch.
    pub delivery_timeout: Duration,
}

/// A record to send.
#[derive(Clone, Copy, Debug)]
pub struct NewRecord<'r> {
    /// The partition, or `None` to choose one from the key.
    pub partition: Option<usize>,
    /// Unix time in milliseconds, or `None` for the current time.
    pub timestamp_ms: Option<i64>,
    pub key: Option<&'r [u8]>,
    pub value: Option<&'r [u8]>,
    /// Header keys and values. Keys may repeat.
    pub headers: &'r [(&'r [u8], Option<&'r [u8]>)],
}

impl NewRecord<'_> {
    /// Returns an upper bound for the encoded size in bytes.
    pub fn estimated_size(&self) -> usize {
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let headers = self.headers.iter();
        let headers = headers.map(|(key, value)| key.len() + length(*value) + HEADER_OVERHEAD_MAX);
        length(self.key) + length(self.value) + headers.sum::<usize>() + RECORD_OVERHEAD_MAX
    }
}

/// Totals of the acknowledged batches.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct DeliveryStats {
    pub records: u64,
    pub bytes: u64,
}

/// A closed batch that has not been acknowledged.
#[derive(Clone, Debug)]
struct PendingBatch {
    partition: i32,
    batch: Bytes,
    records: i32,
    base_sequence: i32,
    created_at: Instant,
}

/// Sends records to one topic.
#[derive(Debug)]
pub struct Producer<'c> {
    cluster: &'c mut Cluster,
    topic: String,
    options: ProducerOptions,
    id_and_epoch: Option<(ProducerId, ProducerEpoch)>,
    open_batches: Vec<BatchBuilder>,
    next_sequence: Vec<i32>,
    sticky_partition: usize,
    in_flight: BTreeMap<i32, VecDeque<PendingBatch>>,
    delivered: DeliveryStats,
}

impl<'c> Producer<'c> {
    /// Looks up the topic, which the broker may auto-create. With acks=all, also obtains a producer
    /// ID.
    pub fn new(
        cluster: &'c mut Cluster,
        topic: &str,
        options: ProducerOptions,
    ) -> Result<Self, ClientError> {
        let partitions = cluster.find_or_create_topic(topic)?;
        Self::with_partitions(cluster, topic, partitions, options)
    }

    /// Like [`Producer::new`], but fails if the topic does not exist.
    pub fn for_existing_topic(
        cluster: &'c mut Cluster,
        topic: &str,
        options: ProducerOptions,
    ) -> Result<Self, ClientError> {
        let partitions = cluster.find_topic(topic)?;
        Self::with_partitions(cluster, topic, partitions, options)
    }

    fn with_partitions(
        cluster: &'c mut Cluster,
        topic: &str,
        partitions: usize,
        options: ProducerOptions,
    ) -> Result<Self, ClientError> {
        let identity = match options.acks {
            -1 => Some(init_producer_id(cluster)?),
            _ => None,
        };
        Ok(Self {
            cluster,
            topic: topic.to_owned(),
            id_and_epoch: identity,
            open_batches: (0..partitions)
                .map(|_| BatchBuilder::new(Offset(0)))
                .collect(),
            next_sequence: vec![0; partitions],
            sticky_partition: usize::try_from(now().0).unwrap_or(0) % partitions.max(1),
            in_flight: BTreeMap::new(),
            delivered: DeliveryStats::default(),
            options,
        })
    }

    /// Returns the totals acknowledged so far.
    pub fn delivered(&self) -> DeliveryStats {
        self.delivered
    }

    pub fn partitions(&self) -> usize {
        self.open_batches.len()
    }

    /// Appends a record, first sending the partition's open batch if the record does not fit.
    /// Panics if the record's partition is out of range.
    pub fn send(&mut self, record: NewRecord<'_>) -> Result<(), ClientError> {
        let index = match (record.partition, record.key) {
            (Some(partition), _) => partition,
            (None, Some(key)) => types::partition_for_key(key, self.open_batches.len()),
            (None, None) => self.sticky_partition,
        };
        let size = record.estimated_size();
        let would_overflow =
            |batch: &BatchBuilder, more| batch.size_in_bytes() + more > self.options.batch_bytes;
        if self
            .open_batches
            .get(index)
            .is_some_and(|batch| !batch.is_empty() && would_overflow(batch, size))
        {
            self.send_open_batch(index)?;
        }
        let Some(batch) = self.open_batches.get_mut(index) else {
            panic!("partition {index} of {}", self.next_sequence.len());
        };
        let timestamp = record.timestamp_ms.map_or_else(now, Timestamp);
        batch.append(timestamp, record.key, record.value, record.headers);
        Ok(())
    }

    /// Sends all open batches and waits for their acknowledgements.
    pub fn flush(&mut self) -> Result<(), ClientError> {
        for index in 0..self.open_batches.len() {
            if self
                .open_batches
                .get(index)
                .is_some_and(|batch| !batch.is_empty())
            {
                self.send_open_batch(index)?;
            }
        }
        while let Some(node) = self.node_with_in_flight_batches() {
            self.receive(node)?;
        }
        Ok(())
    }

    fn node_with_in_flight_batches(&self) -> Option<i32> {
        self.in_flight
            .iter()
            .find(|(_, sent)| !sent.is_empty())
            .map(|(&node, _)| node)
    }

    fn send_open_batch(&mut self, index: usize) -> Result<(), ClientError> {
        let (Some(open), Some(sequence)) = (
            self.open_batches.get_mut(index),
            self.next_sequence.get_mut(index),
        ) else {
            panic!("partition {index} of {}", self.next_sequence.len());
        };
        let mut batch = std::mem::replace(open, BatchBuilder::new(Offset(0)));
        let records = batch.record_count();
        let base_sequence = *sequence;
        if let Some((id, epoch)) = self.id_and_epoch {
            batch = batch.producer(id, epoch, base_sequence);
            *sequence = records::increment_sequence(base_sequence, records);
        }
        let sent = PendingBatch {
            partition: i32::try_from(index).unwrap_or(i32::MAX),
            batch: batch.compression(self.options.compression).build(),
            records,
            base_sequence,
            created_at: Instant::now(),
        };
        if index == self.sticky_partition {
            self.sticky_partition = (self.sticky_partition + 1) % self.open_batches.len();
        }
        self.dispatch(sent)
    }

    /// Sends a batch, after waiting for room in the leader's in-flight queue.
    fn dispatch(&mut self, sent: PendingBatch) -> Result<(), ClientError> {
        let node = self.cluster.leader(&self.topic, sent.partition);
        while self
            .in_flight
            .get(&node)
            .is_some_and(|queue| queue.len() >= IN_FLIGHT_MAX)
        {
            self.receive(node)?;
        }
        // Recovering from a failure in the loop above may have changed the leader.
        let node = self.cluster.leader(&self.topic, sent.partition);
        let request = self.build_request(&sent);
        let send_result = match self.cluster.connection(node) {
            Ok(connection) if self.options.acks == 0 => {
                connection.send_without_response(&request, PRODUCE_VERSION)
            }
            Ok(connection) => connection.send(&request, PRODUCE_VERSION),
            Err(error) => Err(error),
        };
        match send_result {
            Ok(()) if self.options.acks == 0 => self.count_delivered(&sent),
            Ok(()) => self.in_flight.entry(node).or_default().push_back(sent),
            Err(error) => {
                self.cluster.drop_connection(node);
                let mut failed: Vec<PendingBatch> =
                    self.in_flight.remove(&node).unwrap_or_default().into();
                failed.push(sent);
                return self.recover(failed, error);
            }
        }
        Ok(())
    }

    fn count_delivered(&mut self, sent: &PendingBatch) {
        self.delivered.records += u64::try_from(sent.records).unwrap_or(0);
        self.delivered.bytes += sent.batch.len() as u64;
    }

    fn build_request(&self, sent: &PendingBatch) -> ProduceRequest {
        let timeout = self.cluster.timeout().as_millis();
        ProduceRequest {
            acks: self.options.acks,
            timeout_ms: i32::try_from(timeout).unwrap_or(i32::MAX),
            topic_data: vec![TopicProduceData {
                name: self.topic.as_str().into(),
                partition_data: vec![PartitionProduceData {
                    index: sent.partition,
                    records: Some(Records::from(sent.batch.clone())),
                }],
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    /// Reads a broker's next response, and retries the affected batches on failure.
    fn receive(&mut self, node: i32) -> Result<(), ClientError> {
        match self.read_response(node) {
            Ok(()) => Ok(()),
            Err((failed, error)) => self.recover(failed, error),
        }
    }

    /// Reads a broker's next response. On failure, returns the batches that were not acknowledged.
    fn read_response(&mut self, node: i32) -> Result<(), (Vec<PendingBatch>, ClientError)> {
        let response = self
            .cluster
            .connection(node)
            .and_then(|connection| connection.receive::<ProduceRequest>());
        let queue = self.in_flight.entry(node).or_default();
        match response {
            Ok(response) => {
                let Some(sent) = queue.pop_front() else {
                    panic!("received a response without an in-flight batch");
                };
                match check_response(&self.topic, &response) {
                    Ok(()) => {
                        self.count_delivered(&sent);
                        Ok(())
                    }
                    Err(error) => Err((vec![sent], error)),
                }
            }
            Err(error) => {
                let failed = std::mem::take(queue).into();
                self.cluster.drop_connection(node);
                Err((failed, error))
            }
        }
    }

    /// Resends the failed batches. If that fails, reads the outstanding responses, so that
    /// [`Producer::delivered`] includes every acknowledged batch.
    fn recover(
        &mut self,
        failed: Vec<PendingBatch>,
        error: ClientError,
    ) -> Result<(), ClientError> {
        let outcome = self.resend_in_order(failed, error);
        while let Some(node) = self.node_with_in_flight_batches() {
            // Only the first fatal error is reported.
            let _ = self.read_response(node);
        }
        outcome
    }

    /// Drains all in-flight requests, then resends the failed batches in order.
    fn resend_in_order(
        &mut self,
        mut failed: Vec<PendingBatch>,
        error: ClientError,
    ) -> Result<(), ClientError> {
        if !is_retriable(&error) {
            return Err(error);
        }
        let mut last_error = error;
        while let Some(node) = self.node_with_in_flight_batches() {
            if let Err((more, error)) = self.read_response(node) {
                // Once a batch fails, the broker rejects later batches as out of order. That is not
                // fatal, because they are resent too.
                if !is_retriable(&error)
                    && error.code() != Some(ErrorCode::OutOfOrderSequenceNumber)
                {
                    return Err(error);
                }
                failed.extend(more);
                last_error = error;
            }
        }
        failed.sort_by_key(|sent| (sent.partition, sent.created_at, sent.base_sequence));
        for sent in failed {
            self.send_until_acknowledged(&sent, &last_error)?;
        }
        Ok(())
    }

    fn send_until_acknowledged(
        &mut self,
        sent: &PendingBatch,
        previous_error: &ClientError,
    ) -> Result<(), ClientError> {
        let deadline = Instant::now() + self.options.delivery_timeout;
        let mut backoff = Duration::from_millis(20);
        let mut last_error = previous_error.clone();
        while Instant::now() < deadline {
            match self.send_once(sent) {
                Ok(()) => {
                    self.count_delivered(sent);
                    return Ok(());
                }
                Err(error) if !is_retriable(&error) => return Err(error),
                Err(error) => last_error = error,
            }
            thread::sleep(backoff);
            backoff = (backoff * 2).min(Duration::from_millis(500));
        }
        Err(last_error)
    }

    fn send_once(&mut self, sent: &PendingBatch) -> Result<(), ClientError> {
        self.cluster.refresh(&self.topic)?;
        let node = self.cluster.leader(&self.topic, sent.partition);
        if node < 0 {
            let context = format!("partition {}-{}", self.topic, sent.partition);
            return Err(ClientError::rejected(
                context,
                ErrorCode::LeaderNotAvailable.code(),
                None,
            ));
        }
        let request = self.build_request(sent);
        if self.options.acks == 0 {
            return self
                .cluster
                .connection(node)?
                .send_without_response(&request, PRODUCE_VERSION);
        }
        check_response(
            &self.topic,
            &self.cluster.call(node, &request, PRODUCE_VERSION)?,
        )
    }
}

/// Returns whether resending the batch may succeed.
fn is_retriable(error: &ClientError) -> bool {
    error.is_retriable()
        || matches!(
            error,
            ClientError::TimedOut { .. }
                | ClientError::Unreachable { .. }
                | ClientError::Rejected {
                    code: ErrorCode::BrokerNotAvailable,
                    ..
                }
        )
}

fn check_response(topic: &str, response: &ProduceResponse) -> Result<(), ClientError> {
    let result = response
        .responses
        .first()
        .and_then(|topic| topic.partition_responses.first());
    let Some(result) = result else {
        let reason = "the response contains no partition".to_owned();
        return Err(ClientError::Protocol {
            context: "Produce".to_owned(),
            reason,
        });
    };
    // A duplicate means that an earlier attempt was appended but its response was lost.
    let stored =
        result.error_code == 0 || result.error_code == ErrorCode::DuplicateSequenceNumber.code();
    if stored {
        return Ok(());
    }
    let context = format!("writing to {topic}-{}", result.index);
    Err(ClientError::rejected(
        context,
        result.error_code,
        result.error_message.as_deref(),
    ))
}

fn init_producer_id(cluster: &mut Cluster) -> Result<(ProducerId, ProducerEpoch), ClientError> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        producer_id: -1,
        producer_epoch: -1,
        ..Default::default()
    };
    cluster.with_retries(|cluster| {
        let response = cluster.call_any(&request, i16::MAX)?;
        match response.error_code {
            0 => Ok((
                ProducerId(response.producer_id),
                ProducerEpoch(response.producer_epoch),
            )),
            code => Err(ClientError::rejected("getting a producer ID", code, None)),
        }
    })
}

fn now() -> Timestamp {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    Timestamp(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
