//! Leaders, followers and controllers that lose contact with some of their peers.

use std::time::Duration;

use codec::{Piece, Records};
use environment_sim::{Crash, DiskDelay, NameServer, SimZookeeperSettings, SimulationSettings};
use metadata::{Image, PartitionRegistration};
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset, PartitionIndex};

use crate::test_client::{send_request, single_batch_fetch};
use crate::workload_fixture::member_index;

const TOPIC: &str = "orders";
const ACKS_ALL: i16 = -1;
const RACK_AWARE_SELECTOR: &str =
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n";

/// A cluster with one partition and `min.insync.replicas=2`. Its methods take node IDs, not
/// indexes.
struct Fixture {
    cluster: Cluster,
}

fn settings(nodes: usize, properties: &str) -> ClusterSettings {
    ClusterSettings {
        nodes,
        properties: properties.into(),
        simulation: SimulationSettings::default(),
    }
}

fn node_index(node: i32) -> usize {
    member_index(BrokerId(node))
}

impl Fixture {
    /// Starts a cluster in which node 1 is the only controller and brokers 2, 3 and 4 host the
    /// replicas.
    fn new(properties: &str) -> Self {
        let mut fixture = Self::start(Cluster::with_controllers(&settings(4, properties), 1));
        fixture.create_topic(&[2, 3, 4]);
        fixture
    }

    /// Starts `controllers` dedicated controllers, followed by three brokers that host the
    /// replicas.
    fn with_dedicated_controllers(controllers: usize) -> Self {
        let mut cluster = Cluster::with_controllers(&settings(controllers + 3, ""), controllers);
        let voters: Vec<_> = (1..=controllers)
            .map(|id| format!("{id}@n{id}:9093"))
            .collect();
        for id in 1..=controllers {
            let properties = format!(
                "node.id={id}\n\
                 process.roles=controller\n\
                 listeners=CONTROLLER://n{id}:9093\n\
                 log.dirs=/data\n\
                 controller.listener.names=CONTROLLER\n\
                 controller.quorum.voters={}\n",
                voters.join(",")
            );
            cluster.replace_properties(id - 1, &properties);
        }
        let mut fixture = Self::start(cluster);
        let first = i32::try_from(controllers).expect("a small number") + 1;
        fixture.create_topic(&[first, first + 1, first + 2]);
        fixture
    }

    /// Starts three brokers with ZooKeeper and returns the replica assignment. The last replica is
    /// the active controller.
    fn on_zookeeper() -> (Self, [i32; 3]) {
        let cluster = Cluster::on_zookeeper(&settings(3, ""), SimZookeeperSettings::default());
        let mut fixture = Self::start(cluster);
        let active = fixture.active_controller();
        let replicas = [active % 3 + 1, (active + 1) % 3 + 1, active];
        fixture.create_topic(&replicas);
        (fixture, replicas)
    }

    fn start(mut cluster: Cluster) -> Self {
        for member in 0..cluster.len() {
            cluster.start(member).expect("the node starts");
        }
        let mut fixture = Self { cluster };
        fixture.run_for_secs(5);
        fixture
    }

    fn create_topic(&mut self, replicas: &[i32]) {
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: TOPIC.into(),
                num_partitions: -1,
                replication_factor: -1,
                assignments: vec![CreatableReplicaAssignment {
                    partition_index: 0,
                    broker_ids: replicas.to_vec(),
                }],
                configs: vec![CreatableTopicConfig {
                    name: "min.insync.replicas".into(),
                    value: Some("2".into()),
                }],
            }],
            timeout_ms: 5000,
            ..CreateTopicsRequest::default()
        };
        let response = send_request(&mut self.cluster, node_index(replicas[0]), 7, &request);
        assert_eq!(response.topics[0].error_code, 0);
        self.run_for_secs(1);
        assert_eq!(self.produce(replicas[0], ACKS_ALL), ErrorCode::None);
        self.run_for_secs(1);
    }

    /// Causes a metadata change of more than 600 bytes.
    fn create_large_topic(&mut self, node: i32) {
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: "large".into(),
                num_partitions: 30,
                replication_factor: 1,
                ..CreatableTopic::default()
            }],
            ..CreateTopicsRequest::default()
        };
        send_request(&mut self.cluster, node_index(node), 7, &request);
    }

    fn run_for_secs(&mut self, seconds: u64) {
        let duration = Duration::from_secs(seconds);
        self.cluster.simulation.run_for(duration);
    }

    fn disconnect(&mut self, node: i32, others: &[i32]) {
        for &other in others {
            let [one, other] = [node, other].map(|id| self.cluster.process(node_index(id)));
            self.cluster.simulation.partition_one_way(one, other);
            self.cluster.simulation.partition_one_way(other, one);
        }
    }

    fn active_controller(&self) -> i32 {
        let is_active = |node: &i32| {
            let controller = self.cluster.controller(node_index(*node));
            controller.is_some_and(|controller| controller.is_active())
        };
        let nodes = (1..).take(self.cluster.len());
        nodes.filter(is_active).last().expect("a controller")
    }

    fn image(&self) -> Image {
        let controller = self
            .cluster
            .controller(node_index(self.active_controller()));
        controller.expect("a running controller").image()
    }

    fn partition(&self) -> PartitionRegistration {
        let image = self.image();
        let topic = image.topic(TOPIC).expect("the topic exists");
        let partition = topic.partition(PartitionIndex(0));
        (**partition.expect("the partition exists")).clone()
    }

    /// Returns the leader and the sorted ISR.
    fn leader_and_isr(&self) -> (i32, Vec<i32>) {
        let partition = self.partition();
        let mut isr: Vec<_> = partition.in_sync.iter().map(|id| id.0).collect();
        isr.sort_unstable();
        (partition.leader.0, isr)
    }

    fn produce(&mut self, node: i32, acks: i16) -> ErrorCode {
        self.produce_with_timeout(node, acks, 200)
    }

    fn produce_with_timeout(&mut self, node: i32, acks: i16, timeout_ms: i32) -> ErrorCode {
        let mut batch = BatchBuilder::new(Offset::ZERO);
        batch.append(self.cluster.simulation.wall(), None, Some(b"value"), &[]);
        let request = ProduceRequest {
            acks,
            timeout_ms,
            topic_data: vec![TopicProduceData {
                name: TOPIC.into(),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(Records {
                        pieces: vec![Piece::Bytes(batch.build())],
                    }),
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let response = send_request(&mut self.cluster, node_index(node), 9, &request);
        let code = response.responses[0].partition_responses[0].error_code;
        ErrorCode::from_code(code).expect("a known error")
    }

    /// Fetches as a consumer in the rack of `node`.
    fn fetch(&mut self, node: i32, offset: i64) -> ErrorCode {
        let broker = self.image().broker(BrokerId(node)).cloned();
        let rack = broker.and_then(|broker| broker.rack.clone());
        let request = FetchRequest {
            rack_id: (&*rack.expect("a broker with a rack")).into(),
            ..single_batch_fetch(TOPIC, 0, offset)
        };
        let response = send_request(&mut self.cluster, node_index(node), 12, &request);
        let code = response.responses[0].partitions[0].error_code;
        ErrorCode::from_code(code).expect("a known error")
    }

    fn metadata(&mut self, node: i32) -> MetadataResponse {
        let topic = MetadataRequestTopic {
            name: Some(TOPIC.into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            ..MetadataRequest::default()
        };
        send_request(&mut self.cluster, node_index(node), 12, &request)
    }

    /// Asserts that one of `nodes` acknowledges a write within 8 s. Writes must resume within 10 s,
    /// and clients need the other 2 s to find the new leader.
    fn assert_writes_resume(&mut self, nodes: &[i32]) {
        let deadline = self.cluster.simulation.now() + Duration::from_secs(8);
        while self.cluster.simulation.now() < deadline {
            let mut nodes = nodes.iter();
            if nodes.any(|&node| self.produce(node, ACKS_ALL) == ErrorCode::None) {
                return;
            }
            self.cluster.simulation.run_for(Duration::from_millis(100));
        }
        panic!("writes did not resume: {:?}", self.partition());
    }

    fn fenced_brokers(&self) -> Vec<i32> {
        let image = self.image();
        let fenced = image.brokers().values().filter(|broker| broker.fenced);
        fenced.map(|broker| broker.id.0).collect()
    }
}

#[test]
fn leader_partitioned_from_its_followers_steps_down() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[3, 4]);
    fixture.assert_writes_resume(&[2, 3, 4]);
    assert_eq!(fixture.leader_and_isr(), (3, vec![3, 4]));
    assert_eq!(fixture.partition().partition_epoch.0, 1, "one change");
    assert_eq!(fixture.fetch(3, 0), ErrorCode::None);
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(10);
    assert_eq!(fixture.leader_and_isr(), (3, vec![2, 3, 4]));
}

#[test]
fn idle_follower_stays_out_of_isr_until_it_fetches() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[3]);
    fixture.run_for_secs(20);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2, 4]));
    assert_eq!(fixture.partition().partition_epoch.0, 1, "one change");
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(5);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2, 3, 4]));
}

#[test]
fn idle_follower_rejoins_isr_after_being_unfenced() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(3, &[1]);
    fixture.run_for_secs(6);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2, 4]));
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(5);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2, 3, 4]));
}

#[test]
fn short_network_partition_does_not_change_leader_or_isr() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[3, 4]);
    fixture.run_for_secs(3);
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(10);
    assert_eq!(fixture.partition().partition_epoch.0, 0);
}

#[test]
fn follower_that_cannot_reach_leader_leaves_isr_early() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[3]);
    fixture.assert_writes_resume(&[2]);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2, 4]));
}

#[test]
fn leader_steps_down_after_losing_its_last_follower() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[3]);
    fixture.assert_writes_resume(&[2]);
    fixture.disconnect(2, &[4]);
    fixture.assert_writes_resume(&[2, 3, 4]);
    assert_eq!(fixture.leader_and_isr(), (4, vec![3, 4]));
}

#[test]
fn leadership_moves_at_most_once_when_all_links_are_down() {
    let mut fixture = Fixture::new("leader.imbalance.check.interval.seconds=5\n");
    fixture.disconnect(2, &[3, 4]);
    fixture.disconnect(3, &[4]);
    for _ in 0..20 {
        let leader = fixture.leader_and_isr().0;
        assert_ne!(fixture.produce(leader, ACKS_ALL), ErrorCode::None);
        fixture.run_for_secs(3);
    }
    let partition = fixture.partition();
    assert!(partition.leader_epoch.0 <= 1, "{partition:?}");
    assert!(!partition.eligible_leaders.is_empty(), "{partition:?}");
}

#[test]
fn leader_stays_leader_when_followers_hang() {
    let mut fixture = Fixture::new("");
    for follower in [3, 4] {
        let process = fixture.cluster.process(node_index(follower));
        let simulation = &mut fixture.cluster.simulation;
        simulation.pause(process, Duration::from_secs(60));
    }
    fixture.run_for_secs(20);
    assert_eq!(fixture.leader_and_isr(), (2, vec![2]));
    assert_eq!(fixture.produce(2, 1), ErrorCode::None);
}

#[test]
fn leader_stays_leader_when_followers_flush_slowly() {
    // The long lag time keeps the followers in the ISR despite their slow disks.
    let mut fixture =
        Fixture::new("log.flush.interval.messages=1\nreplica.lag.time.max.ms=30000\n");
    for follower in [3, 4] {
        let process = fixture.cluster.process(node_index(follower));
        let delay = DiskDelay {
            flush: Duration::from_secs(8),
            ..DiskDelay::default()
        };
        fixture.cluster.simulation.set_disk_delay(process, delay);
    }
    for _ in 0..3 {
        assert_eq!(fixture.produce(2, ACKS_ALL), ErrorCode::RequestTimedOut);
        fixture.run_for_secs(9);
    }
    assert_eq!(fixture.partition().partition_epoch.0, 0);
}

#[test]
fn isolated_leader_redirects_producers() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[1, 3, 4]);
    fixture.run_for_secs(6);
    assert_eq!(fixture.leader_and_isr().0, 3);
    assert_eq!(fixture.produce(2, 1), ErrorCode::NotLeaderOrFollower);
    assert_eq!(fixture.fetch(2, 0), ErrorCode::None);
    assert_eq!(fixture.fetch(2, 1), ErrorCode::NotLeaderOrFollower);
    let metadata = fixture.metadata(2);
    assert_eq!(metadata.topics[0].partitions[0].leader_id, -1);
    assert!(metadata.brokers.iter().all(|broker| broker.node_id != 2));
}

#[test]
fn isolated_leader_fails_pending_produce_requests() {
    let mut fixture = Fixture::new("");
    fixture.disconnect(2, &[1, 3, 4]);
    let error = fixture.produce_with_timeout(2, ACKS_ALL, 6000);
    assert_eq!(error, ErrorCode::NotLeaderOrFollower);
}

#[test]
fn leader_keeps_serving_without_controller_while_followers_fetch() {
    let mut fixture = Fixture::new("");
    let controller = fixture.cluster.process(0);
    let simulation = &mut fixture.cluster.simulation;
    simulation.pause(controller, Duration::from_secs(120));
    fixture.run_for_secs(20);
    assert_eq!(fixture.produce(2, ACKS_ALL), ErrorCode::None);
    fixture.disconnect(2, &[3, 4]);
    fixture.run_for_secs(6);
    assert_eq!(fixture.produce(2, 1), ErrorCode::NotLeaderOrFollower);
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(3);
    assert_eq!(fixture.produce(2, ACKS_ALL), ErrorCode::None);
    assert_eq!(fixture.metadata(2).topics[0].partitions[0].leader_id, 2);
}

#[test]
fn isolated_follower_redirects_consumers_until_back_in_sync() {
    // In the second case the follower does not learn that it has left the ISR.
    for unreachable in [&[2][..], &[1, 2]] {
        let mut fixture = Fixture::new(RACK_AWARE_SELECTOR);
        assert_eq!(fixture.fetch(3, 1), ErrorCode::None);
        fixture.disconnect(3, unreachable);
        fixture.run_for_secs(8);
        assert_eq!(fixture.fetch(3, 0), ErrorCode::None);
        assert_eq!(fixture.fetch(3, 1), ErrorCode::NotLeaderOrFollower);
        fixture.cluster.simulation.heal();
        fixture.run_for_secs(5);
        assert_eq!(fixture.fetch(3, 1), ErrorCode::None);
    }
}

#[test]
fn zookeeper_controller_resigns_if_it_reaches_no_broker() {
    let (mut fixture, [leader, follower, controller]) = Fixture::on_zookeeper();
    fixture.disconnect(controller, &[leader, follower]);
    fixture.assert_writes_resume(&[leader]);
    assert_eq!(fixture.fenced_brokers(), [controller]);
    assert_eq!(fixture.partition().leader_epoch.0, 0);
}

#[test]
fn zookeeper_controllers_stop_resigning_when_all_links_are_down() {
    let (mut fixture, [one, two, three]) = Fixture::on_zookeeper();
    fixture.disconnect(one, &[two, three]);
    fixture.disconnect(two, &[three]);
    fixture.run_for_secs(20);
    let epoch = fixture.image().position().epoch;
    fixture.run_for_secs(100);
    assert_eq!(fixture.image().position().epoch, epoch);
    assert_eq!(fixture.fenced_brokers().len(), 2);
}

#[test]
fn sole_controller_fences_no_broker_during_short_isolation() {
    let mut fixture = Fixture::with_dedicated_controllers(1);
    fixture.disconnect(1, &[2, 3, 4]);
    fixture.run_for_secs(8);
    fixture.cluster.simulation.heal();
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition().partition_epoch.0, 0);
    fixture.disconnect(1, &[2, 3, 4]);
    fixture.run_for_secs(40);
    assert_eq!(fixture.fenced_brokers(), [2, 3, 4]);
}

#[test]
fn quorum_leader_resigns_if_it_reaches_no_broker() {
    let mut fixture = Fixture::with_dedicated_controllers(3);
    let isolated = fixture.active_controller();
    fixture.disconnect(isolated, &[4, 5, 6]);
    fixture.run_for_secs(15);
    assert_ne!(fixture.active_controller(), isolated);
    assert_eq!(fixture.partition().partition_epoch.0, 0);
}

#[test]
fn controller_resigns_if_partition_depends_on_broker_it_cannot_reach() {
    let mut fixture = Fixture::with_dedicated_controllers(3);
    let controller = fixture.active_controller();
    fixture.disconnect(controller, &[5]);
    fixture.run_for_secs(10);
    assert_eq!(
        (fixture.active_controller(), fixture.fenced_brokers()),
        (controller, vec![5])
    );
    fixture.cluster.crash(node_index(6), Crash::Process);
    fixture.assert_writes_resume(&[4]);
    assert_eq!(fixture.leader_and_isr(), (4, vec![4, 5]));
}

#[test]
fn zookeeper_controller_resigns_after_losing_brokers_one_by_one() {
    let (mut fixture, [leader, follower, controller]) = Fixture::on_zookeeper();
    fixture.disconnect(controller, &[follower]);
    fixture.run_for_secs(6);
    fixture.disconnect(controller, &[leader]);
    fixture.run_for_secs(1);
    fixture.assert_writes_resume(&[leader, follower]);
    assert_eq!(fixture.fenced_brokers(), [controller]);
}

#[test]
fn crashed_brokers_cause_only_one_controller_election() {
    let mut fixture = Fixture::with_dedicated_controllers(3);
    let epoch = fixture.image().position().epoch;
    fixture.cluster.crash(node_index(5), Crash::Machine);
    fixture.cluster.crash(node_index(6), Crash::Machine);
    fixture.run_for_secs(80);
    assert_eq!(fixture.image().position().epoch.0, epoch.0 + 1);
}

#[test]
fn follower_reaches_new_leader_during_dns_outage() {
    let mut fixture = Fixture::new("");
    let silent = NameServer {
        delay: Duration::from_secs(20),
        fails: true,
    };
    for node in 1..=4 {
        let process = fixture.cluster.process(node_index(node));
        fixture.cluster.simulation.set_name_server(process, silent);
    }
    fixture.cluster.crash(node_index(2), Crash::Process);
    fixture.assert_writes_resume(&[3, 4]);
}

#[test]
fn repeated_pauses_do_not_extend_broker_session() {
    let mut fixture = Fixture::new("");
    let leader = fixture.cluster.process(node_index(2));
    let simulation = &mut fixture.cluster.simulation;
    for _ in 0..20 {
        simulation.pause(leader, Duration::from_millis(2_200));
        simulation.run_for(Duration::from_millis(2_300));
    }
    simulation.pause(leader, Duration::from_secs(60));
    fixture.run_for_secs(4);
    assert_eq!(fixture.leader_and_isr(), (3, vec![3, 4]));
}

#[test]
fn broker_is_fenced_while_it_receives_no_metadata() {
    for (mut fixture, [stale, other, _]) in [(Fixture::new(""), [2, 3, 4]), Fixture::on_zookeeper()]
    {
        let process = fixture.cluster.process(node_index(stale));
        fixture.cluster.simulation.drop_large_messages(process, 600);
        fixture.create_large_topic(other);
        fixture.run_for_secs(8);
        assert_eq!(fixture.fenced_brokers(), [stale]);
        assert_eq!(fixture.produce(other, ACKS_ALL), ErrorCode::None);
        fixture.run_for_secs(6);
        assert_eq!(fixture.fenced_brokers(), [stale]);
        assert_eq!(fixture.produce(stale, 1), ErrorCode::NotLeaderOrFollower);
        fixture.cluster.simulation.heal();
        fixture.run_for_secs(10);
        assert_eq!(
            (
                fixture.fenced_brokers().len(),
                fixture.leader_and_isr().1.len()
            ),
            (0, 3)
        );
    }
}

#[test]
fn brokers_stay_unfenced_if_most_receive_no_metadata() {
    let mut fixture = Fixture::new("");
    for node in [2, 3, 4] {
        let process = fixture.cluster.process(node_index(node));
        fixture.cluster.simulation.drop_large_messages(process, 600);
    }
    fixture.create_large_topic(1);
    fixture.run_for_secs(20);
    assert_eq!(fixture.fenced_brokers(), [0; 0]);
}

#[test]
fn elr_member_replaces_unreachable_leader_only_if_recently_in_sync() {
    for (absence, expected) in [(5, (4, vec![3, 4])), (60, (2, vec![2]))] {
        let mut fixture = Fixture::new("");
        for follower in [3, 4] {
            fixture.disconnect(follower, &[1, 2]);
            fixture.run_for_secs(5);
        }
        fixture.run_for_secs(absence);
        assert_eq!(fixture.partition().eligible_leaders, [BrokerId(4)]);
        let controller = fixture.cluster.process(node_index(1));
        for follower in [3, 4].map(|node| fixture.cluster.process(node_index(node))) {
            fixture
                .cluster
                .simulation
                .heal_one_way(controller, follower);
            fixture
                .cluster
                .simulation
                .heal_one_way(follower, controller);
        }
        fixture.run_for_secs(10);
        assert_eq!(fixture.leader_and_isr(), expected);
    }
}
