//! Replication and control traffic are not delayed by clients, by replicas that are catching up, or
//! by dead connections.

use std::time::Duration;

use bytes::Bytes;
use environment::{ConnectionId, ConnectionInfo, Node, Reply, RequestId};
use environment_sim::{Crash, NetworkSettings};
use protocol::encode_request;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::produce::ProduceRequest;
use scenarios::{Fixture, Layout, produce_request};
use types::{BrokerId, Now};

/// The index of the node that leads all test partitions (broker 2). Node 0 is the only controller.
const LEADER: usize = 1;
const FOLLOWER: usize = 2;
/// Long timeouts, so that unresponsive brokers stay unfenced and in the ISR.
const LONG_TIMEOUTS: &str = "broker.session.timeout.ms=60000\nreplica.lag.time.max.ms=60000\n";
const SECOND: Duration = Duration::from_secs(1);

fn start_cluster(nodes: usize, voters: usize, properties: &str) -> Fixture {
    let mut fixture = Fixture::new(Layout::Mixed { nodes, voters }, properties);
    fixture.start_nodes();
    fixture.first_broker = LEADER;
    fixture.run_for_secs(5);
    fixture
}

/// Starts one controller and two brokers that replicate the topic `orders`.
fn replicated_cluster(properties: &str) -> Fixture {
    let mut fixture = start_cluster(3, 1, properties);
    create_topic(&mut fixture, "orders", &[2, 3]);
    fixture
}

fn create_topic(fixture: &mut Fixture, name: &str, replicas: &[i32]) {
    fixture.create_assigned_topic(name, &[replicas], &[]);
    fixture.run_for(SECOND);
}

fn record_request(fixture: &Fixture, topic: &str, value_bytes: usize) -> ProduceRequest {
    let batch = fixture.batch(None, Some(&vec![7; value_bytes]));
    ProduceRequest {
        timeout_ms: 25_000,
        ..produce_request(topic, 0, batch)
    }
}

/// Produces one record with `acks=all` and returns the time until it is acknowledged.
fn produce(fixture: &mut Fixture, topic: &str, value_bytes: usize) -> Duration {
    let request = record_request(fixture, topic, value_bytes);
    let start = fixture.now();
    let response = fixture.send_to(LEADER, 9, &request);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    fixture.now().since(start)
}

/// Makes every connection that is used in the next second silently drop all further data.
fn silence_connections(fixture: &mut Fixture) {
    fixture.cluster.simulation.set_network(NetworkSettings {
        stall_per_million: 1_000_000,
        ..NetworkSettings::default()
    });
    fixture.run_for(SECOND);
    fixture
        .cluster
        .simulation
        .set_network(NetworkSettings::default());
}

#[test]
fn broker_releases_request_buffer_while_produce_waits_for_acks() {
    let fixture = replicated_cluster("");
    let request = record_request(&fixture, "orders", 100_000);
    let frame = encode_request(9, 1, Some("producer"), &request).unwrap();
    let frame = Bytes::copy_from_slice(&frame.into_bytes().unwrap());
    let connection = ConnectionId(u64::MAX);
    let from = ConnectionInfo::anonymous(connection, "PLAINTEXT".into(), false, "client".into());
    let id = RequestId {
        connection,
        sequence: 0,
    };
    let now = Now {
        instant: fixture.now(),
        wall: fixture.cluster.simulation.wall(),
    };
    let leader = fixture.broker(LEADER);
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
    let mut fixture = replicated_cluster(LONG_TIMEOUTS);
    silence_connections(&mut fixture);
    let delay = produce(&mut fixture, "orders", 1);
    assert!(delay < 7 * SECOND, "{delay:?}");
}

#[test]
fn follower_backs_off_reconnecting_to_paused_leader() {
    let mut fixture = replicated_cluster(LONG_TIMEOUTS);
    let connection_attempts =
        |fixture: &Fixture| fixture.count_trace_lines(&["n3/broker dials n2:9092"]);
    let before = connection_attempts(&fixture);
    fixture.pause(LEADER, 28 * SECOND);
    fixture.run_for(29 * SECOND);
    assert!(
        connection_attempts(&fixture) - before <= 4,
        "{}",
        connection_attempts(&fixture) - before
    );
    assert!(produce(&mut fixture, "orders", 1) < SECOND);
}

#[test]
fn follower_reconnects_to_reregistered_leader() {
    let mut fixture = replicated_cluster("replica.socket.timeout.ms=600000\n");
    silence_connections(&mut fixture);
    fixture.cluster.crash(LEADER, Crash::Process);
    fixture.run_for(5 * SECOND);
    fixture.start_node(LEADER);
    fixture.run_for(10 * SECOND);
    let election = ElectLeadersRequest {
        topic_partitions: None,
        timeout_ms: 5000,
        ..ElectLeadersRequest::default()
    };
    fixture.send_to(FOLLOWER, 2, &election);
    fixture.run_for(SECOND);
    assert_eq!(fixture.partition("orders", 0).leader, BrokerId(2));
    let delay = produce(&mut fixture, "orders", 1);
    assert!(delay < SECOND, "{delay:?}");
}

#[test]
fn forwarded_request_is_resent_to_new_controller() {
    let mut fixture = start_cluster(4, 3, "");
    fixture.pause(fixture.active_controller(), 60 * SECOND);
    let start = fixture.now();
    assert_eq!(fixture.try_create_topic(3, "orders"), 0);
    let delay = fixture.now().since(start);
    assert!(delay < 10 * SECOND, "{delay:?}");
}

#[test]
fn new_replica_uses_separate_fetch_session_until_caught_up() {
    let mut fixture = start_cluster(3, 1, "");
    let observations = fixture.observations.clone();
    create_topic(&mut fixture, "orders", &[2, 3]);
    create_topic(&mut fixture, "large", &[2]);
    for _ in 0..3 {
        produce(&mut fixture, "large", 600_000);
    }
    let large = fixture.image().topic("large").unwrap().id;
    let fetches = || {
        observations
            .requests::<FetchRequest>(LEADER)
            .into_iter()
            .map(|(_, it)| it)
    };
    let sessions = || fetches().map(|it| it.session_id).filter(|id| *id != 0);
    let in_sync_session = sessions().next_back().unwrap();
    fixture.reassign("large", &[2, 3]);
    fixture.run_for(SECOND);
    assert_eq!(fixture.partition("large", 0).in_sync.len(), 2);

    let in_sync_fetches = fetches().filter(|it| it.session_id == in_sync_session);
    let topics = in_sync_fetches.flat_map(|it| it.topics);
    let offsets = topics.filter(|topic| topic.topic_id == large);
    let offsets = offsets.map(|topic| topic.partitions[0].fetch_offset);
    assert_eq!(offsets.min(), Some(3), "the in-sync session copies nothing");
    let delay = produce(&mut fixture, "large", 1);
    assert!(delay < SECOND / 50, "{delay:?}");

    // The idle connection was closed, so the next new replica needs another one.
    let connection_attempts =
        |fixture: &Fixture| fixture.count_trace_lines(&["n3/broker dials n2:9092"]);
    let before = connection_attempts(&fixture);
    create_topic(&mut fixture, "next", &[2]);
    fixture.reassign("next", &[2, 3]);
    fixture.run_for(SECOND);
    assert_eq!(connection_attempts(&fixture), before + 1);
}
