//! Well-formed requests with invalid arguments or for missing resources. Responses are compared
//! field by field.
//!
//! The text of an error message may differ between implementations; only its presence is compared.

mod cluster;
mod configs;
mod reading;
mod topics;

use std::fmt::Debug;

use codec::{Records, Text};
use protocol::Request;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::{Responses, batches};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::Broker;
use crate::harness::cluster::{Admin, until};

/// A topic with two partitions, the first of which holds three records.
const TOPIC: &str = "bad-requests";
/// A topic hosted only by another broker. Exists only in multi-broker clusters.
const REMOTE_TOPIC: &str = "bad-requests-elsewhere";
/// Timeout for a new topic to appear in metadata.
const METADATA_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(20);
/// A topic that is never created.
const MISSING_TOPIC: &str = "bad-requests-missing";
/// Timestamp of the first record. The second is 10 ms later, the third 5 ms later than the first.
const FIRST_TIMESTAMP_MS: i64 = 1_600_000_000_000;
const MISSING_TOPIC_ID: protocol::Uuid =
    protocol::Uuid::from_u128(0x1234_5678_0000_0000_9999_0000_0000_0001);

fn text(text: &str) -> Text {
    Text::from(text)
}

/// Sends every request and returns the normalized responses.
pub(super) fn run_cases(broker: &Broker) -> Result<Responses, Failure> {
    let mut recorder = Recorder::new(broker)?;
    recorder.prepare(broker)?;
    topics::run_cases(&mut recorder)?;
    configs::run_cases(&mut recorder)?;
    reading::run_cases(&mut recorder)?;
    cluster::run_cases(&mut recorder)?;
    Ok(recorder.responses)
}

/// Sends requests one at a time and records the normalized responses.
struct Recorder {
    bootstrap: String,
    connection: Connection,
    /// Broker-specific strings and the placeholders that replace them.
    placeholders: Vec<(String, &'static str)>,
    topic_id: protocol::Uuid,
    cluster_id: Text,
    is_multi_broker: bool,
    responses: Responses,
}

impl Recorder {
    fn new(broker: &Broker) -> Result<Self, Failure> {
        let bootstrap = broker.bootstrap();
        Ok(Self {
            connection: Connection::open(&bootstrap)?,
            bootstrap,
            placeholders: Vec::new(),
            topic_id: protocol::Uuid::ZERO,
            cluster_id: Text::default(),
            is_multi_broker: broker.is_in_cluster(),
            responses: Vec::new(),
        })
    }

    /// Creates and fills the topic, and collects the values that differ between brokers.
    fn prepare(&mut self, broker: &Broker) -> Result<(), Failure> {
        let retention = CreatableTopicConfig {
            name: text("retention.ms"),
            value: Some(text("-1")),
        };
        // Assign both partitions to the broker under test, even in a multi-broker cluster.
        let local_replica = |partition_index| CreatableReplicaAssignment {
            partition_index,
            broker_ids: vec![0],
        };
        let topic = CreatableTopic {
            name: text(TOPIC),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![local_replica(0), local_replica(1)],
            configs: vec![retention],
            ..Default::default()
        };
        let create = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 10_000,
            validate_only: false,
        };
        self.connection.call(5, &create)?;
        let admin = Admin::from_addresses(broker.addresses()).for_kind(broker.kind());
        admin.wait_until_served(TOPIC, 2)?;
        self.produce_records()?;
        self.warm_up()?;
        broker.take_leadership("__consumer_offsets")?;
        let requested_topic = MetadataRequestTopic {
            name: Some(text(TOPIC)),
            ..MetadataRequestTopic::default()
        };
        let metadata = MetadataRequest {
            topics: Some(vec![requested_topic]),
            ..MetadataRequest::default()
        };
        let reported = self.connection.call(12, &metadata)?;
        let topic = reported.topics.first().ok_or("no topic in the metadata")?;
        self.topic_id = topic.topic_id;
        let cluster = reported.cluster_id.ok_or("no cluster id")?;
        self.cluster_id = cluster.clone();
        self.placeholders = vec![
            (topic.topic_id.to_string(), "<topic>"),
            (cluster.as_str().to_owned(), "<cluster>"),
            ("throttle_time_ms: 0, ".to_owned(), ""),
            ("x".repeat(250), "<250 letters>"),
        ];
        for address in broker.addresses() {
            let port = address.rsplit(':').next().unwrap_or_default();
            self.placeholders
                .push((format!("port: {port}"), "port: <port>"));
        }
        // In a multi-broker cluster, any broker may be reported as the controller.
        let others = 1..broker.addresses().len();
        let requested_topic =
            others.map(|id| (format!("controller_id: {id},"), "controller_id: 0,"));
        self.placeholders.extend(requested_topic);
        Ok(())
    }

    /// Creates a single-partition topic on another broker and waits until this broker's metadata
    /// has it.
    fn create_remote_topic(&mut self, topic: &str) -> Result<(), Failure> {
        let remote_replica = CreatableReplicaAssignment {
            partition_index: 0,
            broker_ids: vec![1],
        };
        let new_topic = CreatableTopic {
            name: text(topic),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![remote_replica],
            configs: Vec::new(),
            ..Default::default()
        };
        let create = CreateTopicsRequest {
            topics: vec![new_topic],
            timeout_ms: 10_000,
            validate_only: false,
        };
        self.connection.call(5, &create)?;
        let requested_topic = MetadataRequestTopic {
            name: Some(text(topic)),
            ..MetadataRequestTopic::default()
        };
        let metadata = MetadataRequest {
            topics: Some(vec![requested_topic]),
            ..MetadataRequest::default()
        };
        until(METADATA_TIMEOUT, "the topic is known", || {
            let reported = self.connection.call(12, &metadata)?;
            let mut topics = reported.topics.iter();
            Ok(topics.any(|topic| topic.error_code == 0).then_some(()))
        })
    }

    fn log_directory(&mut self) -> Result<Text, Failure> {
        let all = DescribeLogDirsRequest { topics: None };
        let reported = self.connection.call(4, &all)?;
        let first = reported.results.into_iter().next();
        Ok(first.ok_or("no log directory is described")?.log_dir)
    }

    fn produce_records(&mut self) -> Result<(), Failure> {
        let mut batch = BatchBuilder::new(Offset(0));
        for delta_ms in [0, 10, 5] {
            batch.append(
                Timestamp(FIRST_TIMESTAMP_MS + delta_ms),
                Some(b"k"),
                Some(b"v"),
                &[],
            );
        }
        let partition = PartitionProduceData {
            index: 0,
            records: Some(Records::from(batch.build())),
        };
        let topic = TopicProduceData {
            name: text(TOPIC),
            partition_data: vec![partition],
            ..TopicProduceData::default()
        };
        let produce = ProduceRequest {
            acks: -1,
            timeout_ms: 5000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let topics = self.connection.call(9, &produce)?.responses;
        let partition = topics.first().and_then(|it| it.partition_responses.first());
        match partition.map(|partition| partition.error_code) {
            Some(0) => Ok(()),
            code => Err(format!("cannot produce to {TOPIC}: {code:?}")),
        }
    }

    /// Waits until the broker can find a coordinator and allocate a producer ID.
    fn warm_up(&mut self) -> Result<(), Failure> {
        let find = FindCoordinatorRequest {
            key: text("any"),
            ..FindCoordinatorRequest::default()
        };
        let init = InitProducerIdRequest {
            transactional_id: None,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
        while std::time::Instant::now() < deadline {
            let find_error = self.connection.call(3, &find)?.error_code;
            if (find_error, self.connection.call(4, &init)?.error_code) == (0, 0) {
                return Ok(());
            }
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
        Err("timed out waiting for a coordinator and a producer ID".into())
    }

    fn record<R: Request>(&mut self, case: &str, version: i16, request: &R) -> Result<(), Failure>
    where
        R::Response: Debug,
    {
        self.record_with(case, version, request, |_| {})
    }

    /// Sends a request and records the response after applying `simplify` to it.
    fn record_with<R: Request>(
        &mut self,
        case: &str,
        version: i16,
        request: &R,
        simplify: impl FnOnce(&mut R::Response),
    ) -> Result<(), Failure>
    where
        R::Response: Debug,
    {
        let rendered = match self.connection.call(version, request) {
            Ok(mut response) => {
                simplify(&mut response);
                self.normalize(&format!("{response:?}"))
            }
            Err(reason) => {
                self.connection = Connection::open(&self.bootstrap)?;
                batches::describe_io_error(&reason)
            }
        };
        let name = R::KEY.name();
        self.responses
            .push((format!("{name} v{version}, {case}"), rendered));
        Ok(())
    }

    fn normalize(&self, rendered: &str) -> String {
        let rendered = self
            .placeholders
            .iter()
            .fold(rendered.to_owned(), |rendered, (original, placeholder)| {
                rendered.replace(original, placeholder)
            });
        mask_error_messages(&rendered)
    }
}

/// Replaces the text of every error message with `said`, unless it is empty or Kafka's `NONE`.
fn mask_error_messages(rendered: &str) -> String {
    const FIELD: &str = "error_message: Some(\"";
    let mut result = String::new();
    let mut rest = rendered;
    while let Some(at) = rest.find(FIELD) {
        let (before, from) = rest.split_at(at + FIELD.len());
        let mut escaped = false;
        let closing_quote = from
            .find(|c: char| {
                let ends = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                ends
            })
            .unwrap_or(from.len());
        let (words, after) = from.split_at(closing_quote);
        result.push_str(before);
        result.push_str(if matches!(words, "" | "NONE") {
            words
        } else {
            "said"
        });
        rest = after;
    }
    result.push_str(rest);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_error_message_text_is_masked() {
        let rendered = r#"A { error_message: Some("a \"b\" c"), name: "n", error_message: Some("NONE"), error_message: None }"#;
        let expected = r#"A { error_message: Some("said"), name: "n", error_message: Some("NONE"), error_message: None }"#;
        assert_eq!(mask_error_messages(rendered), expected);
    }
}
