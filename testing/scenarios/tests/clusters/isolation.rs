//! Replication and control traffic are not delayed by clients, by replicas that are catching up, or
//! by dead connections.

use std::time::Duration;

use bytes::Bytes;
use codec::Records;
use environment::{ConnectionId, ConnectionInfo, Node, Reply, RequestId};
use environment_sim::{Crash, NetworkSettings, SimulationSettings};
use metadata::{Image, PartitionRegistration};
use protocol::encode_request;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest,
};
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Now, Offset, PartitionIndex, Timestamp};

use crate::test_client::{send_request, try_create_topic};

/// The index of the node that leads all test partitions (broker 2). Node 0 is the only controller.
const LEADER: usize = 1;
const FOLLOWER: usize = 2;
/// Long timeouts, so that unresponsive brokers stay unfenced and in the ISR.
const LONG_TIMEOUTS: &str = "broker.session.timeout.ms=60000\nreplica.lag.time.max.ms=60000\n";
const SECOND: Duration = Duration::from_secs(1);

fn new_cluster(nodes: usize, controllers: usize, properties: &str) -> Cluster {
    let settings = ClusterSettings {
        nodes,
        properties: properties.into(),
        simulation: SimulationSettings {
            keeps_trace: true,
            ..SimulationSettings::default()
        },
    };
    Cluster::with_controllers(&settings, controllers)
}

fn start_all_nodes(mut cluster: Cluster) -> Cluster {
    for member in 0..cluster.len() {
        cluster.start(member).expect("the node starts");
    }
    cluster.simulation.run_for(5 * SECOND);
    cluster
}

/// Starts one controller and two brokers that replicate the topic `orders`.
fn replicated_cluster(properties: &str) -> Cluster {
    let mut cluster = start_all_nodes(new_cluster(3, 1, properties));
    create_topic(&mut cluster, "orders", &[2, 3]);
    cluster
}

fn create_topic(cluster: &mut Cluster, name: &str, replicas: &[i32]) {
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatableReplicaAssignment {
                partition_index: 0,
                broker_ids: replicas.to_vec(),
            }],
            configs: Vec::new(),
        }],
        timeout_ms: 5000,
        ..CreateTopicsRequest::default()
    };
    assert_eq!(
        send_request(cluster, LEADER, 7, &request).topics[0].error_code,
        0
    );
    cluster.simulation.run_for(SECOND);
}

fn image(cluster: &Cluster) -> Image {
    cluster.controller(0).expect("the controller runs").image()
}

fn partition(cluster: &Cluster, topic: &str) -> PartitionRegistration {
    let image = image(cluster);
    let partition = image
        .topic(topic)
        .and_then(|topic| topic.partition(PartitionIndex(0)));
    PartitionRegistration::clone(partition.expect("the partition exists"))
}

fn produce_request(cluster: &Cluster, topic: &str, value_bytes: usize) -> ProduceRequest {
    let mut batch = BatchBuilder::new(Offset::ZERO);
    let time: Timestamp = cluster.simulation.wall();
    batch.append(time, None, Some(&vec![7; value_bytes]), &[]);
    ProduceRequest {
        acks: -1,
        timeout_ms: 25_000,
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            partition_data: vec![PartitionProduceData {
                index: 0,
                records: Some(Records::from(batch.build())),
            }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    }
}

/// Produces one record with `acks=all` and returns the time until it is acknowledged.
fn produce(cluster: &mut Cluster, topic: &str, value_bytes: usize) -> Duration {
    let request = produce_request(cluster, topic, value_bytes);
    let start = cluster.simulation.now();
    let response = send_request(cluster, LEADER, 9, &request);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    cluster.simulation.now().since(start)
}

/// Makes every connection that is used in the next second silently drop all further data.
fn silence_connections(cluster: &mut Cluster) {
    cluster.simulation.set_network(NetworkSettings {
        stall_per_million: 1_000_000,
        ..NetworkSettings::default()
    });
    cluster.simulation.run_for(SECOND);
    cluster.simulation.set_network(NetworkSettings::default());
}

fn count_trace_lines(cluster: &Cluster, text: &str) -> usize {
    let lines = cluster.simulation.trace().lines().iter();
    lines.filter(|line| line.contains(text)).count()
}

fn add_follower(cluster: &mut Cluster, topic: &str) {
    let request = AlterPartitionReassignmentsRequest {
        timeout_ms: 5000,
        topics: vec![ReassignableTopic {
            name: topic.into(),
            partitions: vec![ReassignablePartition {
                partition_index: 0,
                replicas: Some(vec![2, 3]),
            }],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    };
    let response = send_request(cluster, LEADER, 0, &request);
    assert_eq!(response.responses[0].partitions[0].error_code, 0);
}

#[test]
fn broker_releases_request_buffer_while_produce_waits_for_acks() {
    let cluster = replicated_cluster("");
    let request = produce_request(&cluster, "orders", 100_000);
    let frame = encode_request(9, 1, Some("producer"), &request).unwrap();
    let frame = Bytes::copy_from_slice(&frame.into_bytes().unwrap());
    let connection = ConnectionId(u64::MAX);
    let from = ConnectionInfo::anonymous(connection, "PLAINTEXT".into(), false, "client".into());
    let id = RequestId {
        connection,
        sequence: 0,
    };
    let now = Now {
        instant: cluster.simulation.now(),
        wall: cluster.simulation.wall(),
    };
    let leader = cluster.broker(LEADER).unwrap();
    let reply = leader.handle(now, &from, id, frame.clone(), &mut Vec::new());
    assert!(frame.is_unique(), "the broker still references the request");
    assert!(
        matches!(
            reply,
            Reply::Parked {
                held_bytes: 1..1000
            }
        ),
        "{reply:?}"
    );
}

#[test]
fn follower_replaces_silent_connection() {
    let mut cluster = replicated_cluster(LONG_TIMEOUTS);
    silence_connections(&mut cluster);
    let delay = produce(&mut cluster, "orders", 1);
    assert!(delay < 7 * SECOND, "{delay:?}");
}

#[test]
fn follower_backs_off_reconnecting_to_paused_leader() {
    let mut cluster = replicated_cluster(LONG_TIMEOUTS);
    let connection_attempts =
        |cluster: &Cluster| count_trace_lines(cluster, "n3/broker dials n2:9092");
    let before = connection_attempts(&cluster);
    let leader = cluster.process(LEADER);
    cluster.simulation.pause(leader, 28 * SECOND);
    cluster.simulation.run_for(29 * SECOND);
    assert!(
        connection_attempts(&cluster) - before <= 4,
        "{}",
        connection_attempts(&cluster) - before
    );
    assert!(produce(&mut cluster, "orders", 1) < SECOND);
}

#[test]
fn follower_reconnects_to_reregistered_leader() {
    let mut cluster = replicated_cluster("replica.socket.timeout.ms=600000\n");
    silence_connections(&mut cluster);
    cluster.crash(LEADER, Crash::Process);
    cluster.simulation.run_for(5 * SECOND);
    cluster.start(LEADER).unwrap();
    cluster.simulation.run_for(10 * SECOND);
    let election = ElectLeadersRequest {
        topic_partitions: None,
        timeout_ms: 5000,
        ..ElectLeadersRequest::default()
    };
    send_request(&mut cluster, FOLLOWER, 2, &election);
    cluster.simulation.run_for(SECOND);
    assert_eq!(partition(&cluster, "orders").leader, BrokerId(2));
    let delay = produce(&mut cluster, "orders", 1);
    assert!(delay < SECOND, "{delay:?}");
}

#[test]
fn forwarded_request_is_resent_to_new_controller() {
    let mut cluster = start_all_nodes(new_cluster(4, 3, ""));
    let is_active = |member: &usize| cluster.controller(*member).is_some_and(|it| it.is_active());
    let active = cluster.process((0..3).find(is_active).unwrap());
    cluster.simulation.pause(active, 60 * SECOND);
    let start = cluster.simulation.now();
    assert_eq!(try_create_topic(&mut cluster, 3, "orders"), 0);
    let delay = cluster.simulation.now().since(start);
    assert!(delay < 10 * SECOND, "{delay:?}");
}

#[test]
fn new_replica_uses_separate_fetch_session_until_caught_up() {
    let mut cluster = new_cluster(3, 1, "");
    let observations = cluster.observe_nodes();
    let mut cluster = start_all_nodes(cluster);
    create_topic(&mut cluster, "orders", &[2, 3]);
    create_topic(&mut cluster, "large", &[2]);
    for _ in 0..3 {
        produce(&mut cluster, "large", 600_000);
    }
    let large = image(&cluster).topic("large").unwrap().id;
    let fetches = || {
        observations
            .requests::<FetchRequest>(LEADER)
            .into_iter()
            .map(|(_, it)| it)
    };
    let sessions = || fetches().map(|it| it.session_id).filter(|id| *id != 0);
    let in_sync_session = sessions().next_back().unwrap();
    add_follower(&mut cluster, "large");
    cluster.simulation.run_for(SECOND);
    assert_eq!(partition(&cluster, "large").in_sync.len(), 2);

    let in_sync_fetches = fetches().filter(|it| it.session_id == in_sync_session);
    let topics = in_sync_fetches.flat_map(|it| it.topics);
    let offsets = topics.filter(|topic| topic.topic_id == large);
    let offsets = offsets.map(|topic| topic.partitions[0].fetch_offset);
    assert_eq!(offsets.min(), Some(3), "the in-sync session copies nothing");
    let delay = produce(&mut cluster, "large", 1);
    assert!(delay < SECOND / 50, "{delay:?}");

    // The idle connection was closed, so the next new replica needs another one.
    let connection_attempts =
        |cluster: &Cluster| count_trace_lines(cluster, "n3/broker dials n2:9092");
    let before = connection_attempts(&cluster);
    create_topic(&mut cluster, "next", &[2]);
    add_follower(&mut cluster, "next");
    cluster.simulation.run_for(SECOND);
    assert_eq!(connection_attempts(&cluster), before + 1);
}
