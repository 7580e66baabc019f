//! A small test cluster, and the ways in which a setting can be applied to it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{Piece, Records};
use environment_sim::{SimDisk, SimZookeeperSettings, SimulationSettings};
use protocol::Request;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicResult,
    CreateTopicsRequest,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use records::BatchBuilder;
use settings::{UpdateMode, broker_setting, group_setting, topic_setting};
use simulator::{Cluster, ClusterSettings, NodeObservations};
use types::{Offset, Timestamp};

use crate::groups::GROUP;
use crate::test_client::{PendingRequest, send_request, start_request};

/// Unix time in milliseconds at the start of a simulation.
pub(crate) const START_TIME_MS: i64 = 1_767_225_600_000;
pub(crate) const TOPIC: &str = "orders";
const HOUR_MS: i64 = 3_600_000;
const TOPIC_RESOURCE: i8 = 2;
pub(crate) const BROKER_RESOURCE: i8 = 4;
pub(crate) const GROUP_RESOURCE: i8 = 32;

/// A setting and where it is configured.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ConfigSource {
    /// The setting keeps its default.
    Unset,
    /// A line of `server.properties`.
    File(String),
    /// A dynamic default for all brokers.
    AllBrokers(String, String),
    /// A dynamic setting for the node [`Fixture::configured_node`].
    OneBroker(String, String),
    /// A topic setting.
    Topic(String, String),
    /// A setting of the group [`GROUP`].
    Group(String, String),
}

impl ConfigSource {
    pub(crate) fn properties_line(&self) -> &str {
        match self {
            Self::File(line) => line,
            _ => "",
        }
    }

    /// Returns every way in which a broker setting can be configured.
    pub(crate) fn for_broker_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = broker_setting(key).expect("a broker setting");
        let (name, value) = (|| key.to_owned(), || value.to_owned());
        let mut sources = vec![Self::File(format!("{key}={}\n", value()))];
        if matches!(
            setting.update,
            UpdateMode::PerBroker | UpdateMode::ClusterWide
        ) {
            sources.push(Self::OneBroker(name(), value()));
        }
        if matches!(
            setting.update,
            UpdateMode::ClusterWide | UpdateMode::ClusterOnly
        ) {
            sources.push(Self::AllBrokers(name(), value()));
        }
        sources
    }

    /// Returns every way in which a topic setting can be configured: on the topic, or through a
    /// broker synonym.
    pub(crate) fn for_topic_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = topic_setting(key).expect("a topic setting");
        let mut sources = vec![Self::Topic(key.to_owned(), value.to_owned())];
        for (synonym, units) in setting.synonyms {
            let value = match value.parse::<i64>() {
                Ok(number) if *units > 1 => (number / units).to_string(),
                _ => value.to_owned(),
            };
            sources.extend(Self::for_broker_setting(synonym, &value));
        }
        sources
    }

    /// Returns every way in which a group setting can be configured: on the group, or through its
    /// broker synonym.
    pub(crate) fn for_group_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = group_setting(key).expect("a group setting");
        let mut sources = vec![Self::Group(key.to_owned(), value.to_owned())];
        for (synonym, _) in setting.synonyms {
            sources.extend(Self::for_broker_setting(synonym, value));
        }
        sources
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Layout {
    /// This many combined broker and controller nodes.
    Combined(usize),
    /// One dedicated controller and this many brokers.
    Separate(usize),
    /// This many brokers that store their metadata in ZooKeeper.
    Zookeeper(usize),
}

/// A cluster whose first broker receives the test's requests.
pub(crate) struct Fixture {
    pub(crate) cluster: Cluster,
    pub(crate) observations: Arc<NodeObservations>,
    pub(crate) first_broker: usize,
    /// Index of the node that [`ConfigSource::OneBroker`] applies to.
    pub(crate) configured_node: usize,
}

impl Fixture {
    /// Creates the nodes without starting them.
    pub(crate) fn new(layout: Layout, properties: &str) -> Self {
        let settings = |nodes| ClusterSettings {
            nodes,
            properties: properties.to_owned(),
            simulation: SimulationSettings {
                keeps_trace: true,
                ..SimulationSettings::default()
            },
        };
        let (mut cluster, first) = match layout {
            Layout::Combined(nodes) => (Cluster::new(&settings(nodes)), 0),
            Layout::Zookeeper(brokers) => {
                let zookeeper = SimZookeeperSettings::default();
                (Cluster::on_zookeeper(&settings(brokers), zookeeper), 0)
            }
            Layout::Separate(brokers) => {
                let mut cluster = Cluster::with_controllers(&settings(brokers + 1), 1);
                let controller_only = "process.roles=controller\nlisteners=CONTROLLER://n1:9093\n";
                cluster.configure(0, controller_only);
                (cluster, 1)
            }
        };
        let observations = cluster.observe_nodes();
        Self {
            cluster,
            observations,
            first_broker: first,
            configured_node: first,
        }
    }

    pub(crate) fn start_new(layout: Layout, properties: &str) -> Self {
        let mut fixture = Self::new(layout, properties);
        fixture.start();
        fixture
    }

    /// Starts all nodes and waits until all brokers are unfenced.
    pub(crate) fn start(&mut self) {
        for member in 0..self.cluster.len() {
            self.cluster.start(member).expect("the node starts");
        }
        self.wait_for_brokers();
    }

    /// Waits until all brokers are unfenced.
    pub(crate) fn wait_for_brokers(&mut self) {
        let brokers = self.cluster.len() - self.first_broker;
        let all = MetadataRequest::default();
        for _ in 0..100 {
            if self.send(12, &all).brokers.len() == brokers {
                return;
            }
            self.run_for_ms(100);
        }
        panic!("not all brokers were unfenced");
    }

    /// Starts one combined node with a single-partition topic, and applies a setting.
    pub(crate) fn single_node(properties: &str, source: &ConfigSource) -> Self {
        Self::with_replicas(Layout::Combined(1), 1, properties, source)
    }

    /// Starts a cluster with a single-partition topic, and applies a setting.
    pub(crate) fn with_replicas(
        layout: Layout,
        replicas: i16,
        properties: &str,
        source: &ConfigSource,
    ) -> Self {
        let mut fixture =
            Self::start_new(layout, &format!("{properties}{}", source.properties_line()));
        fixture.create_topic(TOPIC, replicas, &[]);
        fixture.apply(source);
        fixture
    }

    pub(crate) fn active_controller(&self) -> Option<usize> {
        let is_active = |member: &usize| {
            let controller = self.cluster.controller(*member);
            controller.is_some_and(|controller| controller.is_active())
        };
        (0..self.cluster.len()).find(is_active)
    }

    pub(crate) fn run_for_ms(&mut self, milliseconds: u64) {
        self.cluster
            .simulation
            .run_for(Duration::from_millis(milliseconds));
    }

    /// Runs for `milliseconds`, and counts the new trace lines that contain all `words`.
    pub(crate) fn count_events(&mut self, milliseconds: u64, words: &[&str]) -> usize {
        let before = self.cluster.simulation.trace().lines().len();
        self.run_for_ms(milliseconds);
        let lines = self.cluster.simulation.trace().lines().iter().skip(before);
        let has_all = |line: &&String| words.iter().all(|word| line.contains(word));
        lines.filter(has_all).count()
    }

    /// Sends a request to the first broker and waits for the response.
    pub(crate) fn send<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        send_request(&mut self.cluster, self.first_broker, version, request)
    }

    /// Applies a setting if it is dynamic.
    pub(crate) fn apply(&mut self, source: &ConfigSource) {
        match source {
            ConfigSource::Unset | ConfigSource::File(_) => {}
            ConfigSource::AllBrokers(key, value) => {
                self.alter_config((BROKER_RESOURCE, ""), key, value)
            }
            ConfigSource::OneBroker(key, value) => {
                let broker = (self.configured_node + 1).to_string();
                self.alter_config((BROKER_RESOURCE, &broker), key, value);
            }
            ConfigSource::Topic(key, value) => {
                self.alter_config((TOPIC_RESOURCE, TOPIC), key, value)
            }
            ConfigSource::Group(key, value) => {
                self.alter_config((GROUP_RESOURCE, GROUP), key, value)
            }
        }
        // Wait for the change to reach the brokers.
        self.run_for_ms(1000);
    }

    fn alter_config(&mut self, resource: (i8, &str), key: &str, value: &str) {
        let (error, message) = self.try_alter_config(resource, key, value);
        assert_eq!(error, 0, "{key}: {message}");
    }

    /// Sends an IncrementalAlterConfigs request. Returns the error code and message.
    pub(crate) fn try_alter_config(
        &mut self,
        (kind, name): (i8, &str),
        key: &str,
        value: &str,
    ) -> (i16, String) {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: kind,
                resource_name: name.into(),
                configs: vec![AlterableConfig {
                    name: key.into(),
                    value: Some(value.into()),
                    ..AlterableConfig::default()
                }],
            }],
            ..IncrementalAlterConfigsRequest::default()
        };
        let response = self.send(1, &request).responses.remove(0);
        let message = response.error_message.unwrap_or_default();
        (response.error_code, message.to_string())
    }

    /// Creates a single-partition topic whose preferred leader is the first broker.
    pub(crate) fn create_topic(&mut self, name: &str, replicas: i16, configs: &[(&str, &str)]) {
        let result = self.try_create_topic(name, replicas, configs);
        assert_eq!(result.error_code, 0, "{result:?}");
    }

    pub(crate) fn try_create_topic(
        &mut self,
        name: &str,
        replicas: i16,
        configs: &[(&str, &str)],
    ) -> CreatableTopicResult {
        let config = |(key, value): &(&str, &str)| CreatableTopicConfig {
            name: (*key).into(),
            value: Some((*value).into()),
        };
        let first = i32::try_from(self.first_broker).expect("a small number") + 1;
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.into(),
                num_partitions: -1,
                replication_factor: -1,
                assignments: vec![CreatableReplicaAssignment {
                    partition_index: 0,
                    broker_ids: (first..first + i32::from(replicas)).collect(),
                }],
                configs: configs.iter().map(config).collect(),
            }],
            timeout_ms: 2000,
            ..CreateTopicsRequest::default()
        };
        self.send(7, &request).topics.remove(0)
    }

    pub(crate) fn produce(&mut self, topic: &str, batch: Bytes) -> PartitionProduceResponse {
        let pending = self.begin_produce(topic, batch);
        let mut response = pending.wait::<ProduceRequest>(&mut self.cluster);
        response.responses.remove(0).partition_responses.remove(0)
    }

    /// Produces a batch without waiting for the response.
    pub(crate) fn begin_produce(&mut self, topic: &str, batch: Bytes) -> PendingRequest {
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 2000,
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(Records {
                        pieces: vec![Piece::Bytes(batch)],
                    }),
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        start_request(&mut self.cluster, (self.first_broker, 9092), 9, &request)
    }

    /// Writes a record of `bytes` bytes, timestamped `hours` after the simulation start. Returns
    /// whether it was accepted.
    pub(crate) fn write(&mut self, hours: i64, bytes: usize) -> bool {
        let batch = single_record_batch(START_TIME_MS + hours * HOUR_MS, &vec![b'.'; bytes]);
        self.produce(TOPIC, batch).error_code == 0
    }

    pub(crate) fn disk(&self) -> SimDisk {
        let process = self.cluster.process(self.first_broker);
        self.cluster.simulation.disk(process).clone()
    }

    /// Counts the files of the test partition that have the given suffix.
    pub(crate) fn count_files(&self, suffix: &str) -> usize {
        let dir = format!("/data/{TOPIC}-0");
        let files = self.disk().files_below(Path::new(&dir));
        files.iter().filter(|path| path.ends_with(suffix)).count()
    }

    /// Returns the size of a file of partition 0, or 0 if it does not exist.
    pub(crate) fn file_size(&self, topic: &str, file: &str) -> usize {
        let path = format!("/data/{topic}-0/{file}");
        let size = self.disk().inspect(Path::new(&path), <[u8]>::len);
        size.unwrap_or_default()
    }
}

pub(crate) fn single_record_batch(time: i64, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(time), Some(b"key"), Some(value), &[]);
    builder.build()
}
