//! A minimal admin client for inspecting and changing a test cluster.

use std::cell::Cell;
use std::time::Duration;

use codec::Text;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_quorum::request::{
    DescribeQuorumRequest, PartitionData, TopicData,
};
use protocol::messages::describe_topic_partitions::{DescribeTopicPartitionsRequest, TopicRequest};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::{ErrorCode, Request};

use super::until;
use super::views::{NewTopic, PartitionView, QuorumView, TopicView};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::BrokerKind;

/// Timeout for one response. When it expires, for example because the broker is paused, the client
/// tries the next broker.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The `timeout_ms` of requests to the controller.
const CONTROLLER_TIMEOUT_MS: i32 = 15_000;
/// Timeout for a change to propagate to the brokers.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
/// Additional timeout for each log that a broker has to create.
const LOG_CREATION_TIMEOUT: Duration = Duration::from_millis(100);
/// Config resource types.
const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;

/// An admin client that tries its brokers in turn until one responds.
#[derive(Debug)]
pub struct Admin {
    addresses: Vec<String>,
    /// Index of the broker to try first, normally the last one that responded.
    preferred_index: Cell<usize>,
    /// Whether the brokers run Kafka 3, which lacks the KRaft-only APIs in ZooKeeper mode.
    is_kafka_3: bool,
}

impl Admin {
    #[must_use]
    pub fn from_addresses(addresses: Vec<String>) -> Self {
        Self {
            addresses,
            preferred_index: Cell::new(0),
            is_kafka_3: false,
        }
    }

    /// Restricts the client to requests that `kind` supports.
    #[must_use]
    pub fn for_kind(mut self, kind: &BrokerKind) -> Self {
        self.is_kafka_3 = kind.is_kafka_3();
        self
    }

    fn for_broker(&self, address: &str) -> Self {
        Self {
            is_kafka_3: self.is_kafka_3,
            ..Self::from_addresses(vec![address.to_owned()])
        }
    }

    fn call<R: Request>(&self, version: i16, request: &R) -> Result<R::Response, Failure> {
        let count = self.addresses.len();
        let mut last_error = "no broker is running".to_owned();
        for attempt in 0..count {
            let at = (self.preferred_index.get() + attempt) % count;
            let Some(address) = self.addresses.get(at) else {
                continue;
            };
            let response = Connection::open_with_timeout(address, RESPONSE_TIMEOUT)
                .and_then(|mut connection| connection.call(version, request));
            match response {
                Ok(response) => {
                    self.preferred_index.set(at);
                    return Ok(response);
                }
                Err(reason) => last_error = reason,
            }
        }
        Err(last_error)
    }

    /// Returns the IDs of the unfenced brokers.
    pub fn brokers(&self) -> Result<Vec<i32>, Failure> {
        let request = DescribeClusterRequest::default();
        let response = self.call(1, &request)?;
        check_error_code(response.error_code)?;
        Ok(response
            .brokers
            .iter()
            .map(|broker| broker.broker_id)
            .collect())
    }

    /// Returns the ID of the broker that accepts controller requests. In ZooKeeper mode this is the
    /// active controller.
    pub fn controller(&self) -> Result<i32, Failure> {
        let response = self.call(1, &DescribeClusterRequest::default())?;
        check_error_code(response.error_code)?;
        match response.controller_id {
            none if none < 0 => Err("no controller is active".to_owned()),
            id => Ok(id),
        }
    }

    /// Sends subsequent requests to the active controller. Only needed for Kafka 3, whose brokers
    /// do not forward requests.
    fn prefer_controller(&self) -> Result<(), Failure> {
        if !self.is_kafka_3 {
            return Ok(());
        }
        let response = self.call(1, &DescribeClusterRequest::default())?;
        let id = response.controller_id;
        let mut brokers = response.brokers.iter();
        let controller = brokers.find(|broker| broker.broker_id == id);
        let controller = controller.ok_or("no controller is active")?;
        let address = format!("{}:{}", controller.host.as_str(), controller.port);
        let index = self
            .addresses
            .iter()
            .position(|candidate| *candidate == address);
        self.preferred_index
            .set(index.ok_or("the controller is not among the client's brokers")?);
        Ok(())
    }

    /// Returns the quorum state from the first node that knows an active controller.
    pub fn quorum(&self) -> Result<QuorumView, Failure> {
        let mut last_error = "no node is running".to_owned();
        for address in &self.addresses {
            match Self::from_addresses(vec![address.clone()]).describe_quorum() {
                Ok(view) => return Ok(view),
                Err(reason) => last_error = reason,
            }
        }
        Err(last_error)
    }

    fn describe_quorum(&self) -> Result<QuorumView, Failure> {
        let request = DescribeQuorumRequest {
            topics: vec![TopicData {
                topic_name: text("__cluster_metadata"),
                partitions: vec![PartitionData::default()],
            }],
        };
        let response = self.call(1, &request)?;
        check_error_code(response.error_code)?;
        let partition = response
            .topics
            .first()
            .and_then(|topic| topic.partitions.first());
        let partition = partition.ok_or("no quorum is described")?;
        check_error_code(partition.error_code)?;
        if partition.leader_id < 0 {
            return Err("no controller is active".to_owned());
        }
        let voters = partition.current_voters.iter();
        Ok(QuorumView {
            leader: partition.leader_id,
            epoch: partition.leader_epoch,
            high_watermark: partition.high_watermark,
            voters: voters
                .map(|voter| (voter.replica_id, voter.log_end_offset))
                .collect(),
        })
    }

    /// Describes a topic, as seen by the first broker that responds.
    pub fn topic(&self, name: &str) -> Result<TopicView, Failure> {
        if self.is_kafka_3 {
            return self.topic_by_metadata(name);
        }
        let request = DescribeTopicPartitionsRequest {
            topics: vec![TopicRequest { name: text(name) }],
            ..DescribeTopicPartitionsRequest::default()
        };
        let response = self.call(0, &request)?;
        let topic = response
            .topics
            .into_iter()
            .next()
            .ok_or("no topic is described")?;
        check_error_code(topic.error_code)?;
        let partitions = topic.partitions.into_iter().map(|entry| {
            let mut isr = entry.isr_nodes;
            isr.sort_unstable();
            PartitionView {
                partition: entry.partition_index,
                leader: entry.leader_id,
                leader_epoch: entry.leader_epoch,
                replicas: entry.replica_nodes,
                isr,
                elr: entry.eligible_leader_replicas.unwrap_or_default(),
            }
        });
        Ok(TopicView {
            id: topic.topic_id,
            partitions: partitions.collect(),
        })
    }

    /// Like [`Admin::topic`], for brokers without `DescribeTopicPartitions`. The ELR is left empty.
    fn topic_by_metadata(&self, name: &str) -> Result<TopicView, Failure> {
        let topic = MetadataRequestTopic {
            name: Some(text(name)),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            ..MetadataRequest::default()
        };
        let response = self.call(12, &request)?;
        let topic = response
            .topics
            .into_iter()
            .next()
            .ok_or("no topic is described")?;
        check_error_code(topic.error_code)?;
        let mut partitions: Vec<_> = topic
            .partitions
            .into_iter()
            .map(|entry| {
                let mut isr = entry.isr_nodes;
                isr.sort_unstable();
                PartitionView {
                    partition: entry.partition_index,
                    leader: entry.leader_id,
                    leader_epoch: entry.leader_epoch,
                    replicas: entry.replica_nodes,
                    isr,
                    elr: Vec::new(),
                }
            })
            .collect();
        partitions.sort_by_key(|view| view.partition);
        Ok(TopicView {
            id: topic.topic_id,
            partitions,
        })
    }

    /// Returns the leader of every partition of every topic, or -1 for a leaderless partition.
    pub fn leaders(&self) -> Result<Vec<i32>, Failure> {
        let request = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let response = self.call(12, &request)?;
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        Ok(partitions.map(|partition| partition.leader_id).collect())
    }

    /// Describes the first partition of a topic.
    pub fn partition(&self, topic: &str) -> Result<PartitionView, Failure> {
        let partitions = self.topic(topic)?.partitions;
        partitions
            .into_iter()
            .next()
            .ok_or_else(|| "no partition".to_owned())
    }

    /// Waits until the first partition of a topic satisfies a predicate.
    pub fn wait_for_partition(
        &self,
        topic: &str,
        timeout: Duration,
        description: &str,
        predicate: impl Fn(&PartitionView) -> bool,
    ) -> Result<PartitionView, Failure> {
        let mut last = String::new();
        let result = until(timeout, description, || {
            let view = self.partition(topic)?;
            last = format!("{view:?}");
            Ok(predicate(&view).then_some(view))
        });
        result.map_err(|reason| format!("{reason}; last seen {last}"))
    }

    /// Creates a topic and [waits until it is served](Self::wait_until_served).
    pub fn create_topic(&self, topic: &NewTopic) -> Result<(), Failure> {
        let request = CreateTopicsRequest {
            topics: vec![topic.to_creatable_topic()],
            timeout_ms: CONTROLLER_TIMEOUT_MS,
            validate_only: false,
        };
        let try_create = || -> Result<_, Failure> {
            self.prefer_controller()?;
            let response = self.call(7, &request)?;
            // Kafka 3 may report a stale controller.
            let wrong_controller = response.topics.iter().any(|topic| {
                self.is_kafka_3 && topic.error_code == ErrorCode::NotController.code()
            });
            Ok((!wrong_controller).then_some(response))
        };
        let response = match try_create()? {
            Some(response) => response,
            None => until(
                PROPAGATION_TIMEOUT,
                "a controller creates the topic",
                try_create,
            )?,
        };
        for result in &response.topics {
            check_error(result.error_code, result.error_message.as_ref())?;
        }
        self.wait_until_served(topic.name(), topic.partition_count())
    }

    /// Waits until every broker of this client reports a leader for each of a topic's `count`
    /// partitions, and serves those that it leads. Metadata is published before logs are created.
    pub fn wait_until_served(&self, topic: &str, count: usize) -> Result<(), Failure> {
        let timeout = PROPAGATION_TIMEOUT + LOG_CREATION_TIMEOUT.mul_f64(count as f64);
        for address in &self.addresses {
            let one = self.for_broker(address);
            until(timeout, &format!("{address} serves {topic}"), || {
                let partitions = one.topic(topic)?.partitions;
                if partitions.iter().filter(|it| it.leader >= 0).count() != count {
                    return Ok(None);
                }
                let id = one.broker_id(address)?;
                let led = partitions.iter().filter(|it| Some(it.leader) == id);
                for entry in one.latest_offsets(topic, led.map(|it| it.partition))? {
                    check_error_code(entry.error_code)?;
                }
                Ok(Some(()))
            })?;
        }
        Ok(())
    }

    /// Returns the ID of the unfenced broker that advertises `address`.
    fn broker_id(&self, address: &str) -> Result<Option<i32>, Failure> {
        let response = self.call(1, &DescribeClusterRequest::default())?;
        let mut brokers = response.brokers.iter();
        let broker = brokers.find(|it| format!("{}:{}", it.host.as_str(), it.port) == address);
        Ok(broker.map(|it| it.broker_id))
    }

    pub fn set_topic_config(&self, topic: &str, name: &str, value: &str) -> Result<(), Failure> {
        self.set_config(TOPIC_RESOURCE, topic, name, value)
    }

    pub fn set_cluster_config(&self, name: &str, value: &str) -> Result<(), Failure> {
        self.set_config(BROKER_RESOURCE, "", name, value)
    }

    pub fn set_broker_config(&self, broker: i32, name: &str, value: &str) -> Result<(), Failure> {
        let address = self.addresses.get(usize::try_from(broker).unwrap_or(0));
        let address = address.ok_or("there is no such broker")?;
        self.for_broker(address)
            .set_config(BROKER_RESOURCE, &broker.to_string(), name, value)
    }

    pub fn delete_topic(&self, topic: &str) -> Result<(), Failure> {
        let request = DeleteTopicsRequest {
            topics: vec![DeleteTopicState {
                name: Some(text(topic)),
                ..DeleteTopicState::default()
            }],
            timeout_ms: CONTROLLER_TIMEOUT_MS,
            ..DeleteTopicsRequest::default()
        };
        self.prefer_controller()?;
        for removed in &self.call(6, &request)?.responses {
            check_error(removed.error_code, removed.error_message.as_ref())?;
        }
        Ok(())
    }

    /// Allocates a producer ID, retrying until the broker has one.
    pub fn allocate_producer_id(&self) -> Result<i64, Failure> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        until(PROPAGATION_TIMEOUT, "a producer id", || {
            let response = self.call(4, &request)?;
            check_error_code(response.error_code)?;
            Ok(Some(response.producer_id))
        })
    }

    fn set_config(&self, kind: i8, resource: &str, name: &str, value: &str) -> Result<(), Failure> {
        let config = AlterableConfig {
            name: text(name),
            config_operation: 0,
            value: Some(text(value)),
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: kind,
                resource_name: text(resource),
                configs: vec![config],
            }],
            validate_only: false,
        };
        let response = self.call(1, &request)?;
        for changed in &response.responses {
            check_error(changed.error_code, changed.error_message.as_ref())?;
        }
        Ok(())
    }

    /// Starts reassigning partitions. The first replica of each is the preferred leader.
    pub fn reassign(&self, topic: &str, moves: &[(i32, &[i32])]) -> Result<(), Failure> {
        let partitions = moves
            .iter()
            .map(|(partition, replicas)| ReassignablePartition {
                partition_index: *partition,
                replicas: Some(replicas.to_vec()),
            });
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: CONTROLLER_TIMEOUT_MS,
            allow_replication_factor_change: true,
            topics: vec![ReassignableTopic {
                name: text(topic),
                partitions: partitions.collect(),
            }],
        };
        self.prefer_controller()?;
        let response = self.call(i16::from(!self.is_kafka_3), &request)?;
        check_error(response.error_code, response.error_message.as_ref())?;
        for partition in response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            check_error(partition.error_code, partition.error_message.as_ref())?;
        }
        Ok(())
    }

    pub fn reassignment_count(&self) -> Result<usize, Failure> {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: CONTROLLER_TIMEOUT_MS,
            topics: None,
        };
        let response = self.call(0, &request)?;
        check_error_code(response.error_code)?;
        Ok(response
            .topics
            .iter()
            .map(|topic| topic.partitions.len())
            .sum())
    }

    /// Triggers a preferred leader election for `partitions`.
    pub fn elect_preferred(&self, topic: &str, partitions: &[i32]) -> Result<(), Failure> {
        let request = ElectLeadersRequest {
            election_type: 0,
            topic_partitions: Some(vec![TopicPartitions {
                topic: text(topic),
                partitions: partitions.to_vec(),
            }]),
            timeout_ms: CONTROLLER_TIMEOUT_MS,
        };
        self.prefer_controller()?;
        let response = self.call(2, &request)?;
        check_error_code(response.error_code)?;
        let results = response.replica_election_results.iter();
        for result in results.flat_map(|topic| &topic.partition_result) {
            if result.error_code != ErrorCode::ElectionNotNeeded.code() {
                check_error(result.error_code, result.error_message.as_ref())?;
            }
        }
        Ok(())
    }

    /// Increases a topic's partition count to `partitions`.
    pub fn create_partitions(&self, topic: &str, partitions: i32) -> Result<(), Failure> {
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: text(topic),
                count: partitions,
                assignments: None,
            }],
            timeout_ms: CONTROLLER_TIMEOUT_MS,
            validate_only: false,
        };
        let response = self.call(3, &request)?;
        for result in &response.results {
            check_error(result.error_code, result.error_message.as_ref())?;
        }
        Ok(())
    }

    /// Returns the ID of a group's coordinator, retrying until there is one.
    pub fn coordinator(&self, group: &str) -> Result<i32, Failure> {
        let request = FindCoordinatorRequest {
            coordinator_keys: vec![text(group)],
            ..FindCoordinatorRequest::default()
        };
        until(PROPAGATION_TIMEOUT, "a coordinator", || {
            let response = self.call(4, &request)?;
            let entry = response
                .coordinators
                .first()
                .ok_or("no coordinator is named")?;
            check_error_code(entry.error_code)?;
            Ok(Some(entry.node_id))
        })
    }

    /// Returns a partition's high watermark. Fails unless the responding broker is the leader.
    pub fn high_watermark(&self, topic: &str, partition: i32) -> Result<i64, Failure> {
        let entry = self.latest_offsets(topic, [partition])?.pop();
        let entry = entry.ok_or("no offset is listed")?;
        check_error_code(entry.error_code)?;
        Ok(entry.offset)
    }

    fn latest_offsets(
        &self,
        topic: &str,
        partitions: impl IntoIterator<Item = i32>,
    ) -> Result<Vec<ListOffsetsPartitionResponse>, Failure> {
        let latest = |partition_index| ListOffsetsPartition {
            partition_index,
            current_leader_epoch: -1,
            timestamp: -1,
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: text(topic),
                partitions: partitions.into_iter().map(latest).collect(),
            }],
            ..ListOffsetsRequest::default()
        };
        let topics = self.call(7, &request)?.topics;
        Ok(topics.into_iter().flat_map(|it| it.partitions).collect())
    }
}

fn text(text: &str) -> Text {
    Text::from(text)
}

fn check_error_code(code: i16) -> Result<(), Failure> {
    check_error(code, None)
}

fn check_error(code: i16, message: Option<&Text>) -> Result<(), Failure> {
    if code == 0 {
        return Ok(());
    }
    let message = message
        .map(|message| format!(": {message}"))
        .unwrap_or_default();
    Err(format!("error {code}{message}"))
}
