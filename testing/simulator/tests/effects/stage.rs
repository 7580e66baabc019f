//! A small cluster, and the ways to give it a setting.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{Piece, Records};
use environment_sim::{SimDisk, SimulationSettings};
use protocol::Request;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use records::BatchBuilder;
use settings::{UpdateMode, broker_setting, topic_setting};
use simulator::{Cluster, ClusterSettings, Seen};
use types::{Offset, Timestamp};

use crate::asking::{Asked, ask, begin};

/// Wall time at the start of a simulation.
pub(crate) const WALL_MS: i64 = 1_767_225_600_000;
/// The topic of a test.
pub(crate) const TOPIC: &str = "orders";
const HOUR_MS: i64 = 3_600_000;
const TOPICS: i8 = 2;
/// The type of a broker's settings in requests.
pub(crate) const BROKERS: i8 = 4;

/// Where a value is set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Given {
    /// Nowhere: the default applies.
    Nowhere,
    /// A line of `server.properties`.
    File(String),
    /// A change for all brokers while they run.
    AllBrokers(String, String),
    /// A change for one broker while it runs: the first, or the controller that acts on it.
    OneBroker(String, String),
    /// A change for the topic.
    Topic(String, String),
}

impl Given {
    /// What it adds to the file.
    pub(crate) fn line(&self) -> &str {
        match self {
            Self::File(line) => line,
            _ => "",
        }
    }

    /// All ways to set a broker's setting to a value.
    pub(crate) fn to_brokers(key: &str, value: &str) -> Vec<Self> {
        let setting = broker_setting(key).expect("a setting of brokers");
        let (name, value) = (|| key.to_owned(), || value.to_owned());
        let mut ways = vec![Self::File(format!("{key}={}\n", value()))];
        if setting.update != UpdateMode::ReadOnly {
            ways.push(Self::OneBroker(name(), value()));
        }
        if setting.update == UpdateMode::ClusterWide {
            ways.push(Self::AllBrokers(name(), value()));
        }
        ways
    }

    /// All ways to set a topic's setting to a value: the topic's own, and each of the broker's that it comes from.
    pub(crate) fn to_topic(key: &str, value: &str) -> Vec<Self> {
        let setting = topic_setting(key).expect("a setting of topics");
        let mut ways = vec![Self::Topic(key.to_owned(), value.to_owned())];
        for (synonym, units) in setting.synonyms {
            let value = match value.parse::<i64>() {
                Ok(number) if *units > 1 => (number / units).to_string(),
                _ => value.to_owned(),
            };
            ways.extend(Self::to_brokers(synonym, &value));
        }
        ways
    }
}

/// Which roles the nodes have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Layout {
    /// So many nodes that are broker and controller.
    Combined(usize),
    /// One controller, and so many brokers.
    Separate(usize),
}

/// A cluster, and the member that clients ask: its first broker.
pub(crate) struct Stage {
    pub(crate) cluster: Cluster,
    pub(crate) seen: Arc<Seen>,
    pub(crate) first: usize,
    /// The node that [`Given::OneBroker`] is for.
    pub(crate) one: usize,
}

impl Stage {
    /// Nodes that do not run yet.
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
            Layout::Separate(brokers) => {
                let mut cluster = Cluster::with_controllers(&settings(brokers + 1), 1);
                let alone = "process.roles=controller\nlisteners=CONTROLLER://n1:9093\n";
                cluster.configure(0, alone);
                (cluster, 1)
            }
        };
        let seen = cluster.watch();
        Self {
            cluster,
            seen,
            first,
            one: first,
        }
    }

    /// Nodes that run, with all brokers in service.
    pub(crate) fn running(layout: Layout, properties: &str) -> Self {
        let mut stage = Self::new(layout, properties);
        stage.start();
        stage
    }

    /// Starts all nodes, and waits until all brokers are in service.
    pub(crate) fn start(&mut self) {
        for member in 0..self.cluster.len() {
            self.cluster.start(member).expect("an empty disk starts");
        }
        let brokers = self.cluster.len() - self.first;
        let all = MetadataRequest::default();
        for _ in 0..100 {
            if self.ask(12, &all).brokers.len() == brokers {
                return;
            }
            self.run(100);
        }
        panic!("not all brokers come into service");
    }

    /// One node that is broker and controller, with a topic of one partition.
    pub(crate) fn with(properties: &str, given: &Given) -> Self {
        Self::with_replicas(Layout::Combined(1), 1, properties, given)
    }

    /// A cluster with a topic of one partition, where a setting is given.
    pub(crate) fn with_replicas(
        layout: Layout,
        replicas: i16,
        properties: &str,
        given: &Given,
    ) -> Self {
        let mut stage = Self::running(layout, &format!("{properties}{}", given.line()));
        stage.create(TOPIC, replicas, &[]);
        stage.give(given);
        stage
    }

    /// The member whose controller is active.
    pub(crate) fn active(&self) -> Option<usize> {
        let is_active = |member: &usize| {
            let controller = self.cluster.controller(*member);
            controller.is_some_and(|controller| controller.is_active())
        };
        (0..self.cluster.len()).find(is_active)
    }

    /// Lets milliseconds go by.
    pub(crate) fn run(&mut self, milliseconds: u64) {
        self.cluster
            .simulation
            .run_for(Duration::from_millis(milliseconds));
    }

    /// Lets milliseconds go by, and counts the lines of the trace that have all of these words.
    pub(crate) fn happens(&mut self, milliseconds: u64, words: &[&str]) -> usize {
        let before = self.cluster.simulation.trace().lines().len();
        self.run(milliseconds);
        let lines = self.cluster.simulation.trace().lines().iter().skip(before);
        let has_all = |line: &&String| words.iter().all(|word| line.contains(word));
        lines.filter(has_all).count()
    }

    /// Asks the first broker.
    pub(crate) fn ask<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        ask(&mut self.cluster, self.first, version, request)
    }

    /// Makes a change that needs no restart.
    pub(crate) fn give(&mut self, given: &Given) {
        match given {
            Given::Nowhere | Given::File(_) => {}
            Given::AllBrokers(key, value) => self.alter((BROKERS, ""), key, value),
            Given::OneBroker(key, value) => {
                let broker = (self.one + 1).to_string();
                self.alter((BROKERS, &broker), key, value);
            }
            Given::Topic(key, value) => self.alter((TOPICS, TOPIC), key, value),
        }
        // The brokers follow the controller.
        self.run(1000);
    }

    fn alter(&mut self, resource: (i8, &str), key: &str, value: &str) {
        let (error, said) = self.change(resource, key, value);
        assert_eq!(error, 0, "{key}: {said}");
    }

    /// Asks for a change; the error and what is said of it.
    pub(crate) fn change(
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
        let response = self.ask(1, &request).responses.remove(0);
        let said = response.error_message.unwrap_or_default();
        (response.error_code, said.to_string())
    }

    /// Creates a topic of one partition, whose first replica is at the first broker.
    pub(crate) fn create(&mut self, name: &str, replicas: i16, configs: &[(&str, &str)]) {
        let config = |(key, value): &(&str, &str)| CreatableTopicConfig {
            name: (*key).into(),
            value: Some((*value).into()),
        };
        let first = i32::try_from(self.first).expect("few") + 1;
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
        let answer = self.ask(7, &request);
        assert_eq!(answer.topics[0].error_code, 0, "{answer:?}");
    }

    /// Writes a batch into a topic.
    pub(crate) fn produce(&mut self, topic: &str, batch: Bytes) -> PartitionProduceResponse {
        let asked = self.begin_produce(topic, batch);
        let mut answer = asked.answer::<ProduceRequest>(&mut self.cluster);
        answer.responses.remove(0).partition_responses.remove(0)
    }

    /// Sends a batch, whose answer may not come.
    pub(crate) fn begin_produce(&mut self, topic: &str, batch: Bytes) -> Asked {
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
        begin(&mut self.cluster, (self.first, 9092), 9, &request)
    }

    /// Writes a record of so many bytes whose time is so many hours after the start, and says whether it was accepted.
    pub(crate) fn write(&mut self, hours: i64, bytes: usize) -> bool {
        let batch = record(WALL_MS + hours * HOUR_MS, &vec![b'.'; bytes]);
        self.produce(TOPIC, batch).error_code == 0
    }

    pub(crate) fn disk(&self) -> SimDisk {
        let process = self.cluster.process(self.first);
        self.cluster.simulation.disk(process).clone()
    }

    /// Files of the test's partition whose names end like this.
    pub(crate) fn files(&self, end: &str) -> usize {
        let folder = format!("/data/{TOPIC}-0");
        let files = self.disk().files_below(Path::new(&folder));
        files.iter().filter(|path| path.ends_with(end)).count()
    }

    /// Bytes of one file of a partition.
    pub(crate) fn size(&self, topic: &str, file: &str) -> usize {
        let path = format!("/data/{topic}-0/{file}");
        let size = self.disk().look_at(Path::new(&path), <[u8]>::len);
        size.unwrap_or_default()
    }
}

/// A batch of one record.
pub(crate) fn record(time: i64, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(time), Some(b"key"), Some(value), &[]);
    builder.build()
}
