//! Produces a single record to an existing topic.

use client::{Cluster, DeliveryStats, NewRecord, Producer, ProducerOptions, Resource};
use records::{BatchBuilder, Compression};
use schemars::JsonSchema;
use serde::Serialize;
use types::{Offset, Timestamp};

use crate::failure::USAGE;
use crate::{Failure, partition_names, topics};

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
                .map(|key| types::partition_for_key(key, count))),
        }
    }

    fn header_bytes(&self) -> Vec<(&[u8], Option<&[u8]>)> {
        self.headers
            .iter()
            .map(|(key, value)| (key.as_bytes(), value.as_ref().map(String::as_bytes)))
            .collect()
    }

    /// Returns the expected result of [`Self::send`]. Checks the record against the topic settings
    /// if the user may describe them.
    pub fn validate(&self, cluster: &mut Cluster) -> Result<ProduceSummary, Failure> {
        let topic = topics::find(cluster, &self.topic)?;
        self.partition_among(topic.partitions.len())?;
        let reject = |reason: &str, remedy: &str| {
            Err(Failure::new(
                USAGE,
                format!("topic {} {reason}", self.topic),
                remedy,
            ))
        };
        if topic.internal {
            return reject("is internal", "Only brokers can write to it.");
        }
        let settings = match cluster.describe_configs(&Resource::Topic(topic.name)) {
            Err(error) if error.is_denied() => Vec::new(),
            settings => settings?,
        };
        let setting = |key: &str| settings.iter().find(|it| it.name == key)?.value.as_deref();
        if self.key.is_none() && setting("cleanup.policy").is_some_and(|it| it.contains("compact"))
        {
            return reject("is compacted and requires a key", "Specify a key.");
        }
        let mut batch = BatchBuilder::new(Offset(0));
        batch.append(
            Timestamp(0),
            self.key.as_deref(),
            self.value.as_deref(),
            &self.header_bytes(),
        );
        let bytes = batch.build().len() as u64;
        let limit = setting("max.message.bytes").and_then(|it| it.parse::<u64>().ok());
        if let Some(limit) = limit.filter(|limit| bytes > *limit) {
            return reject(
                &format!("accepts {limit} bytes, but the record needs {bytes}"),
                "Send a smaller record, or raise `max.message.bytes`.",
            );
        }
        Ok(ProduceSummary {
            bytes,
            records: 1,
            topic: self.topic.clone(),
        })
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

        producer.send(NewRecord {
            partition: self.partition_among(producer.partitions())?,
            timestamp_ms: None,
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            headers: &self.header_bytes(),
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
