//! The balancer in the controller, on both stores.

mod drain;
mod modes;
mod permissions;
mod repair;
mod sizes;
mod status;

use std::collections::BTreeMap;
use std::time::Duration;

use balancer_core::{STATUS_KEY, Status};
use codec::{Piece, Records};
use environment_sim::{Crash, SimZookeeperSettings, SimulationSettings};
use metadata::{ConfigResource, Image, PartitionRegistration};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

use crate::audit::Store;
use crate::fixture::{BROKER_RESOURCE, Fixture, START_TIME_MS, TOPIC, single_record_batch};
use crate::test_client::send_request;

const STORES: [Store; 2] = [Store::Kraft, Store::Zookeeper];
/// Removes the racks, and the pause after a node starts.
const COMMON: &str = "broker.rack=\nhighwater.balancer.settle.ms=0\n";
/// A rate at which copying the data of [`Fixture::fill_partitions`] takes several seconds.
const SLOW: &str = "highwater.balancer.bytes.per.second=10000\n";

/// Starts the first `running` of `nodes` nodes. With KRaft, the first three are the voters.
fn start(store: Store, (running, nodes): (usize, usize), properties: &str) -> Fixture {
    let settings = ClusterSettings {
        nodes,
        properties: format!("{COMMON}{properties}"),
        simulation: SimulationSettings::default(),
    };
    let mut cluster = match store {
        Store::Kraft => Cluster::with_controllers(&settings, nodes.min(3)),
        Store::Zookeeper => Cluster::on_zookeeper(&settings, SimZookeeperSettings::default()),
    };
    let observations = cluster.observe_nodes();
    for member in 0..running {
        cluster.start(member).expect("the node starts");
    }
    let mut fixture = Fixture {
        cluster,
        observations,
        first_broker: 0,
        configured_node: 0,
    };
    fixture.wait_until("all brokers are active", |image| {
        image.brokers().values().filter(|it| it.is_active()).count() == running
    });
    fixture.run_for_ms(1000);
    fixture
}

fn partitions(image: &Image) -> impl Iterator<Item = &PartitionRegistration> {
    let topics = image.topics().iter();
    topics.flat_map(|topic| topic.partitions.values().map(|it| &**it))
}

fn assignments(image: &Image) -> Vec<Vec<i32>> {
    let ids = |it: &PartitionRegistration| it.replicas.iter().map(|id| id.0).collect();
    partitions(image).map(ids).collect()
}

fn replicas_on(image: &Image, broker: i32) -> usize {
    let hosted = partitions(image).filter(|it| it.replicas.contains(&BrokerId(broker)));
    hosted.count()
}

fn is_moving(image: &Image) -> bool {
    partitions(image).any(PartitionRegistration::is_reassigning)
}

/// Returns whether each partition has `factor` replicas, all in sync.
fn is_replicated(image: &Image, factor: usize) -> bool {
    partitions(image).all(|it| it.replicas.len() == factor && it.in_sync.len() == factor)
}

/// Returns whether the active brokers' replica and leader counts are each within one.
fn is_balanced(image: &Image) -> bool {
    let active = image.brokers().values().filter(|it| it.is_active());
    let mut counts: BTreeMap<BrokerId, [usize; 2]> = active.map(|it| (it.id, [0; 2])).collect();
    for partition in partitions(image) {
        for &replica in &partition.replicas {
            let count = counts.entry(replica).or_default();
            count[0] += 1;
            count[1] += usize::from(partition.leader == replica);
        }
    }
    let is_even = |kind: usize| {
        let counts = || counts.values().map(|it| it[kind]);
        counts().max() <= counts().min().map(|min| min + 1)
    };
    !is_moving(image) && is_even(0) && is_even(1)
}

fn cluster_default(image: &Image, key: &str) -> Option<String> {
    let defaults = image.config(&ConfigResource::all_brokers())?;
    defaults.get(key).map(ToString::to_string)
}

impl Fixture {
    fn controller_image(&self) -> Option<Image> {
        Some(self.cluster.controller(self.active_controller()?)?.image())
    }

    fn committed(&self) -> Image {
        self.controller_image().expect("an active controller")
    }

    /// Runs the cluster until its metadata meets a condition, for at most a simulated minute.
    #[track_caller]
    fn wait_until(&mut self, goal: &str, is_met: impl Fn(&Image) -> bool) {
        for _ in 0..1200 {
            if self.controller_image().is_some_and(|image| is_met(&image)) {
                return;
            }
            self.run_for_ms(50);
        }
        let replicas = assignments(&self.committed());
        panic!("never reached: {goal}\n{replicas:?}\n{:?}", self.status());
    }

    #[track_caller]
    fn assert_no_moves_for(&mut self, seconds: u64) {
        let before = assignments(&self.committed());
        for _ in 0..seconds * 10 {
            self.run_for_ms(100);
            if let Some(image) = self.controller_image() {
                assert_eq!(assignments(&image), before);
            }
        }
    }

    /// Returns the error code and message of a CreateTopics request.
    fn try_create(&mut self, topic: CreatableTopic) -> (i16, String) {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 2000,
            ..CreateTopicsRequest::default()
        };
        let result = self.send(7, &request).topics.remove(0);
        let message = result.error_message.unwrap_or_default();
        (result.error_code, message.to_string())
    }

    fn create_assigned(&mut self, replicas: &[&[i32]]) {
        assert_eq!(self.try_create(assigned_topic(TOPIC, replicas)).0, 0);
        self.run_for_ms(500);
    }

    /// Writes 50 KB to each partition.
    fn fill_partitions(&mut self) {
        let batch = single_record_batch(START_TIME_MS, &[b'.'; 5000]);
        let image = self.committed();
        for (index, partition) in (0..).zip(partitions(&image)) {
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: 2000,
                topic_data: vec![TopicProduceData {
                    name: TOPIC.into(),
                    partition_data: vec![PartitionProduceData {
                        index,
                        records: Some(Records {
                            pieces: vec![Piece::Bytes(batch.clone())],
                        }),
                    }],
                    ..TopicProduceData::default()
                }],
                ..ProduceRequest::default()
            };
            for _ in 0..10 {
                let response =
                    send_request(&mut self.cluster, member(partition.leader.0), 9, &request);
                assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
            }
        }
    }

    #[track_caller]
    fn set_default(&mut self, key: &str, value: &str) {
        let (error, message) = self.try_alter_config((BROKER_RESOURCE, ""), key, value);
        assert_eq!(error, 0, "{message}");
    }

    fn kill(&mut self, broker: i32) {
        self.cluster.crash(member(broker), Crash::Process);
        self.wait_until("the broker is fenced", |it| !it.is_active(BrokerId(broker)));
    }

    fn start_broker(&mut self, broker: i32) {
        self.cluster.start(member(broker)).expect("the node starts");
        self.wait_until("the broker is active", |it| it.is_active(BrokerId(broker)));
    }

    fn stop_broker(&mut self, broker: i32) {
        assert!(self.cluster.stop(member(broker), Duration::from_secs(30)));
    }

    fn query_status(&mut self) -> DescribeConfigsResult {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: BROKER_RESOURCE,
                resource_name: "".into(),
                configuration_keys: Some(vec![STATUS_KEY.into()]),
            }],
            ..DescribeConfigsRequest::default()
        };
        self.send(4, &request).results.remove(0)
    }

    fn status(&mut self) -> Status {
        let result = self.query_status();
        assert_eq!(result.error_code, 0, "{result:?}");
        Status::decode(result.configs[0].value.as_deref().expect("a value")).expect("a status")
    }
}

fn member(broker: i32) -> usize {
    usize::try_from(broker - 1).expect("a broker ID")
}

fn assigned_topic(name: &str, replicas: &[&[i32]]) -> CreatableTopic {
    let assignments = (0..).zip(replicas);
    let assignments = assignments.map(|(partition_index, ids)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: ids.to_vec(),
    });
    CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: assignments.collect(),
        configs: Vec::new(),
    }
}
