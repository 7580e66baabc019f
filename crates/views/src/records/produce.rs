//! Produces a single record to an existing topic.

use client::{Cluster, DeliveryStats, NewRecord, Producer, ProducerOptions};
use records::Compression;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Failure, partition_names};

/// The records that the cluster has acknowledged.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ProduceSummary {
    /// The size of the batches.
    pub bytes: u64,
    pub records: u64,
    pub topic: String,
}

/// A record that has not been sent yet.
#[derive(Clone, Debug)]
pub struct RecordDraft {
    pub topic: String,
    /// The partition, or `None` to choose one from the key.
    pub partition: Option<usize>,
    pub key: Option<Vec<u8>>,
    /// The value, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(String, Option<String>)>,
}

impl RecordDraft {
    /// Returns the record's partition, or `None` if the producer may choose any. Fails if the topic
    /// or the partition does not exist.
    pub fn resolve_partition(&self, cluster: &mut Cluster) -> Result<Option<usize>, Failure> {
        self.partition_among(cluster.find_topic(&self.topic)?)
    }

    fn partition_among(&self, count: usize) -> Result<Option<usize>, Failure> {
        match self.partition {
            Some(index) if index >= count => Err(partition_names::unknown_partition_error(
                &self.topic,
                index,
                count,
            )),
            Some(index) => Ok(Some(index)),
            None => Ok(self
                .key
                .as_ref()
                .map(|key| client::partition_for_key(key, count))),
        }
    }

    /// Sends the record idempotently with acks=all. Never creates the topic.
    pub fn send(&self, cluster: &mut Cluster) -> Result<ProduceSummary, Failure> {
        let options = ProducerOptions {
            acks: -1,
            compression: Compression::None,
            batch_bytes: usize::MAX,
            delivery_timeout: cluster.timeout(),
        };
        let mut producer = Producer::for_existing_topic(cluster, &self.topic, options)?;
        let headers = self.headers.iter();
        let headers =
            headers.map(|(key, value)| (key.as_bytes(), value.as_ref().map(String::as_bytes)));
        producer.send(NewRecord {
            partition: self.partition_among(producer.partitions())?,
            timestamp_ms: None,
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            headers: &headers.collect::<Vec<_>>(),
        })?;
        producer.flush()?;
        let DeliveryStats { records, bytes } = producer.delivered();
        Ok(ProduceSummary {
            bytes,
            records,
            topic: self.topic.clone(),
        })
    }
}
