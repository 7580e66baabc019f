//! Leaders, followers and controllers that lose contact with some of their peers.
//!
//! Each cluster has one partition with `min.insync.replicas=2`. The helpers take node IDs, not
//! indexes.

use std::time::Duration;

use environment_sim::{Crash, NameServer};
use protocol::ErrorCode;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::MetadataResponse;
use protocol::messages::produce::ProduceRequest;
use scenarios::{
    Fixture, Layout, Store, TOPIC, assigned_topic_request, broker_id, create_topic_request,
    fetch_request, member_index, metadata_request, produce_request,
};
use types::BrokerId;

const ACKS_ALL: i16 = -1;
const RACK_AWARE_SELECTOR: &str =
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n";

fn node_index(node: i32) -> usize {
    member_index(BrokerId(node))
}

/// Starts a cluster in which node 1 is the only controller and brokers 2, 3 and 4 host the
/// replicas.
fn start_replicas(properties: &str) -> Fixture {
    let mut fixture = start_cluster(Store::Kraft.layout(4, 1), properties);
    create_topic(&mut fixture, &[2, 3, 4]);
    fixture
}

/// Starts dedicated controllers, followed by three brokers that host the replicas.
fn start_with_dedicated_controllers(layout: Layout) -> Fixture {
    let mut fixture = start_cluster(layout, "");
    let first = broker_id(fixture.first_broker).0;
    create_topic(&mut fixture, &[first, first + 1, first + 2]);
    fixture
}

/// Starts three brokers with ZooKeeper and returns the replica assignment. The last replica is
/// the active controller.
fn start_on_zookeeper() -> (Fixture, [i32; 3]) {
    let mut fixture = start_cluster(Layout::Zookeeper(3), "");
    let active = controller_id(&fixture);
    let replicas = [active % 3 + 1, (active + 1) % 3 + 1, active];
    create_topic(&mut fixture, &replicas);
    (fixture, replicas)
}

fn start_cluster(layout: Layout, properties: &str) -> Fixture {
    let mut fixture = Fixture::new(layout, properties);
    fixture.start_nodes();
    fixture.run_for_secs(5);
    fixture
}

fn create_topic(fixture: &mut Fixture, replicas: &[i32]) {
    let request = assigned_topic_request(TOPIC, &[replicas], &[("min.insync.replicas", "2")]);
    let response = fixture.send_to(node_index(replicas[0]), 7, &request);
    assert_eq!(response.topics[0].error_code, 0);
    fixture.run_for_secs(1);
    assert_eq!(produce(fixture, replicas[0], ACKS_ALL), ErrorCode::None);
    fixture.run_for_secs(1);
}

/// Causes a metadata change of more than 600 bytes.
fn create_large_topic(fixture: &mut Fixture, node: i32) {
    let request = create_topic_request("large", 30, 1);
    fixture.send_to(node_index(node), 7, &request);
}

fn disconnect(fixture: &mut Fixture, node: i32, others: &[i32]) {
    for &other in others {
        fixture.disconnect(node_index(node), node_index(other));
    }
}

fn controller_id(fixture: &Fixture) -> i32 {
    broker_id(fixture.active_controller()).0
}

/// Returns the leader and the sorted ISR.
fn leader_and_isr(fixture: &Fixture) -> (i32, Vec<i32>) {
    let partition = fixture.partition(TOPIC, 0);
    let mut isr: Vec<_> = partition.in_sync.iter().map(|id| id.0).collect();
    isr.sort_unstable();
    (partition.leader.0, isr)
}

fn produce(fixture: &mut Fixture, node: i32, acks: i16) -> ErrorCode {
    produce_with_timeout(fixture, node, acks, 200)
}

fn produce_with_timeout(fixture: &mut Fixture, node: i32, acks: i16, timeout_ms: i32) -> ErrorCode {
    let batch = fixture.batch(None, Some(b"value"));
    let request = ProduceRequest {
        acks,
        timeout_ms,
        ..produce_request(TOPIC, 0, batch)
    };
    let code = fixture.produce_to(node_index(node), &request).error_code;
    ErrorCode::from_code(code).expect("a known error")
}

/// Fetches as a consumer in the rack of `node`.
fn fetch(fixture: &mut Fixture, node: i32, offset: i64) -> ErrorCode {
    let broker = fixture.image().broker(BrokerId(node)).cloned();
    let rack = broker.and_then(|broker| broker.rack.clone());
    let request = FetchRequest {
        rack_id: (&*rack.expect("a broker with a rack")).into(),
        ..fetch_request(TOPIC, 0, offset)
    };
    let response = fixture.send_to(node_index(node), 12, &request);
    let code = response.responses[0].partitions[0].error_code;
    ErrorCode::from_code(code).expect("a known error")
}

fn request_metadata(fixture: &mut Fixture, node: i32) -> MetadataResponse {
    fixture.send_to(node_index(node), 12, &metadata_request(TOPIC))
}

/// Asserts that one of `nodes` acknowledges a write within 8 s. Writes must resume within 10 s,
/// and clients need the other 2 s to find the new leader.
fn assert_writes_resume(fixture: &mut Fixture, nodes: &[i32]) {
    let deadline = fixture.now() + Duration::from_secs(8);
    while fixture.now() < deadline {
        let mut nodes = nodes.iter();
        if nodes.any(|&node| produce(fixture, node, ACKS_ALL) == ErrorCode::None) {
            return;
        }
        fixture.run_for_ms(100);
    }
    panic!("writes did not resume: {:?}", fixture.partition(TOPIC, 0));
}

fn fenced_brokers(fixture: &Fixture) -> Vec<i32> {
    let image = fixture.image();
    let fenced = image.brokers().values().filter(|broker| broker.fenced);
    fenced.map(|broker| broker.id.0).collect()
}

#[test]
fn leader_partitioned_from_its_followers_steps_down() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[3, 4]);
    assert_writes_resume(&mut fixture, &[2, 3, 4]);
    assert_eq!(leader_and_isr(&fixture), (3, vec![3, 4]));
    assert_eq!(
        fixture.partition(TOPIC, 0).partition_epoch.0,
        1,
        "one change"
    );
    assert_eq!(fetch(&mut fixture, 3, 0), ErrorCode::None);
    fixture.heal();
    fixture.run_for_secs(10);
    assert_eq!(leader_and_isr(&fixture), (3, vec![2, 3, 4]));
}

#[test]
fn idle_follower_stays_out_of_isr_until_it_fetches() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[3]);
    fixture.run_for_secs(20);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2, 4]));
    assert_eq!(
        fixture.partition(TOPIC, 0).partition_epoch.0,
        1,
        "one change"
    );
    fixture.heal();
    fixture.run_for_secs(5);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2, 3, 4]));
}

#[test]
fn idle_follower_rejoins_isr_after_being_unfenced() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 3, &[1]);
    fixture.run_for_secs(6);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2, 4]));
    fixture.heal();
    fixture.run_for_secs(5);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2, 3, 4]));
}

#[test]
fn short_network_partition_does_not_change_leader_or_isr() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[3, 4]);
    fixture.run_for_secs(3);
    fixture.heal();
    fixture.run_for_secs(10);
    assert_eq!(fixture.partition(TOPIC, 0).partition_epoch.0, 0);
}

#[test]
fn follower_that_cannot_reach_leader_leaves_isr_early() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[3]);
    assert_writes_resume(&mut fixture, &[2]);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2, 4]));
}

#[test]
fn leader_steps_down_after_losing_its_last_follower() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[3]);
    assert_writes_resume(&mut fixture, &[2]);
    disconnect(&mut fixture, 2, &[4]);
    assert_writes_resume(&mut fixture, &[2, 3, 4]);
    assert_eq!(leader_and_isr(&fixture), (4, vec![3, 4]));
}

#[test]
fn leadership_moves_at_most_once_when_all_links_are_down() {
    let mut fixture = start_replicas("leader.imbalance.check.interval.seconds=5\n");
    disconnect(&mut fixture, 2, &[3, 4]);
    disconnect(&mut fixture, 3, &[4]);
    for _ in 0..20 {
        let leader = leader_and_isr(&fixture).0;
        assert_ne!(produce(&mut fixture, leader, ACKS_ALL), ErrorCode::None);
        fixture.run_for_secs(3);
    }
    let partition = fixture.partition(TOPIC, 0);
    assert!(partition.leader_epoch.0 <= 1, "{partition:?}");
    assert!(!partition.eligible_leaders.is_empty(), "{partition:?}");
}

#[test]
fn leader_stays_leader_when_followers_hang() {
    let mut fixture = start_replicas("");
    for follower in [3, 4] {
        fixture.pause(node_index(follower), Duration::from_secs(60));
    }
    fixture.run_for_secs(20);
    assert_eq!(leader_and_isr(&fixture), (2, vec![2]));
    assert_eq!(produce(&mut fixture, 2, 1), ErrorCode::None);
}

#[test]
fn leader_stays_leader_when_followers_flush_slowly() {
    // The long lag time keeps the followers in the ISR despite their slow disks.
    let mut fixture =
        start_replicas("log.flush.interval.messages=1\nreplica.lag.time.max.ms=30000\n");
    for follower in [3, 4] {
        fixture.delay_flushes(node_index(follower), Duration::from_secs(8));
    }
    for _ in 0..3 {
        assert_eq!(
            produce(&mut fixture, 2, ACKS_ALL),
            ErrorCode::RequestTimedOut
        );
        fixture.run_for_secs(9);
    }
    assert_eq!(fixture.partition(TOPIC, 0).partition_epoch.0, 0);
}

#[test]
fn isolated_leader_redirects_producers() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[1, 3, 4]);
    fixture.run_for_secs(6);
    assert_eq!(leader_and_isr(&fixture).0, 3);
    assert_eq!(produce(&mut fixture, 2, 1), ErrorCode::NotLeaderOrFollower);
    assert_eq!(fetch(&mut fixture, 2, 0), ErrorCode::None);
    assert_eq!(fetch(&mut fixture, 2, 1), ErrorCode::NotLeaderOrFollower);
    let metadata = request_metadata(&mut fixture, 2);
    assert_eq!(metadata.topics[0].partitions[0].leader_id, -1);
    assert!(metadata.brokers.iter().all(|broker| broker.node_id != 2));
}

#[test]
fn isolated_leader_fails_pending_produce_requests() {
    let mut fixture = start_replicas("");
    disconnect(&mut fixture, 2, &[1, 3, 4]);
    let error = produce_with_timeout(&mut fixture, 2, ACKS_ALL, 6000);
    assert_eq!(error, ErrorCode::NotLeaderOrFollower);
}

#[test]
fn leader_keeps_serving_without_controller_while_followers_fetch() {
    let mut fixture = start_replicas("");
    fixture.pause(0, Duration::from_secs(120));
    fixture.run_for_secs(20);
    assert_eq!(produce(&mut fixture, 2, ACKS_ALL), ErrorCode::None);
    disconnect(&mut fixture, 2, &[3, 4]);
    fixture.run_for_secs(6);
    assert_eq!(produce(&mut fixture, 2, 1), ErrorCode::NotLeaderOrFollower);
    fixture.heal();
    fixture.run_for_secs(3);
    assert_eq!(produce(&mut fixture, 2, ACKS_ALL), ErrorCode::None);
    assert_eq!(
        request_metadata(&mut fixture, 2).topics[0].partitions[0].leader_id,
        2
    );
}

#[test]
fn isolated_follower_redirects_consumers_until_back_in_sync() {
    // In the second case the follower does not learn that it has left the ISR.
    for unreachable in [&[2][..], &[1, 2]] {
        let mut fixture = start_replicas(RACK_AWARE_SELECTOR);
        assert_eq!(fetch(&mut fixture, 3, 1), ErrorCode::None);
        disconnect(&mut fixture, 3, unreachable);
        fixture.run_for_secs(8);
        assert_eq!(fetch(&mut fixture, 3, 0), ErrorCode::None);
        assert_eq!(fetch(&mut fixture, 3, 1), ErrorCode::NotLeaderOrFollower);
        fixture.heal();
        fixture.run_for_secs(5);
        assert_eq!(fetch(&mut fixture, 3, 1), ErrorCode::None);
    }
}

#[test]
fn zookeeper_controller_resigns_if_it_reaches_no_broker() {
    let (mut fixture, [leader, follower, controller]) = start_on_zookeeper();
    disconnect(&mut fixture, controller, &[leader, follower]);
    assert_writes_resume(&mut fixture, &[leader]);
    assert_eq!(fenced_brokers(&fixture), [controller]);
    assert_eq!(fixture.partition(TOPIC, 0).leader_epoch.0, 0);
}

#[test]
fn zookeeper_controllers_stop_resigning_when_all_links_are_down() {
    let (mut fixture, [one, two, three]) = start_on_zookeeper();
    disconnect(&mut fixture, one, &[two, three]);
    disconnect(&mut fixture, two, &[three]);
    fixture.run_for_secs(20);
    let epoch = fixture.image().position().epoch;
    fixture.run_for_secs(100);
    assert_eq!(fixture.image().position().epoch, epoch);
    assert_eq!(fenced_brokers(&fixture).len(), 2);
}

#[test]
fn sole_controller_fences_no_broker_during_short_isolation() {
    let mut fixture = start_with_dedicated_controllers(Layout::Separate(3));
    disconnect(&mut fixture, 1, &[2, 3, 4]);
    fixture.run_for_secs(8);
    fixture.heal();
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).partition_epoch.0, 0);
    disconnect(&mut fixture, 1, &[2, 3, 4]);
    fixture.run_for_secs(40);
    assert_eq!(fenced_brokers(&fixture), [2, 3, 4]);
}

#[test]
fn quorum_leader_resigns_if_it_reaches_no_broker() {
    let mut fixture = start_with_dedicated_controllers(Layout::SeparateQuorum(3));
    let isolated = controller_id(&fixture);
    disconnect(&mut fixture, isolated, &[4, 5, 6]);
    fixture.run_for_secs(15);
    assert_ne!(controller_id(&fixture), isolated);
    assert_eq!(fixture.partition(TOPIC, 0).partition_epoch.0, 0);
}

#[test]
fn controller_resigns_if_partition_depends_on_broker_it_cannot_reach() {
    let mut fixture = start_with_dedicated_controllers(Layout::SeparateQuorum(3));
    let controller = controller_id(&fixture);
    disconnect(&mut fixture, controller, &[5]);
    fixture.run_for_secs(10);
    assert_eq!(
        (controller_id(&fixture), fenced_brokers(&fixture)),
        (controller, vec![5])
    );
    fixture.cluster.crash(node_index(6), Crash::Process);
    assert_writes_resume(&mut fixture, &[4]);
    assert_eq!(leader_and_isr(&fixture), (4, vec![4, 5]));
}

#[test]
fn zookeeper_controller_resigns_after_losing_brokers_one_by_one() {
    let (mut fixture, [leader, follower, controller]) = start_on_zookeeper();
    disconnect(&mut fixture, controller, &[follower]);
    fixture.run_for_secs(6);
    disconnect(&mut fixture, controller, &[leader]);
    fixture.run_for_secs(1);
    assert_writes_resume(&mut fixture, &[leader, follower]);
    assert_eq!(fenced_brokers(&fixture), [controller]);
}

#[test]
fn crashed_brokers_cause_only_one_controller_election() {
    let mut fixture = start_with_dedicated_controllers(Layout::SeparateQuorum(3));
    let epoch = fixture.image().position().epoch;
    fixture.cluster.crash(node_index(5), Crash::Machine);
    fixture.cluster.crash(node_index(6), Crash::Machine);
    fixture.run_for_secs(80);
    assert_eq!(fixture.image().position().epoch.0, epoch.0 + 1);
}

#[test]
fn follower_reaches_new_leader_during_dns_outage() {
    let mut fixture = start_replicas("");
    let silent = NameServer {
        delay: Duration::from_secs(20),
        fails: true,
    };
    for node in 1..=4 {
        let process = fixture.cluster.process(node_index(node));
        fixture.cluster.simulation.set_name_server(process, silent);
    }
    fixture.cluster.crash(node_index(2), Crash::Process);
    assert_writes_resume(&mut fixture, &[3, 4]);
}

#[test]
fn repeated_pauses_do_not_extend_broker_session() {
    let mut fixture = start_replicas("");
    let leader = fixture.cluster.process(node_index(2));
    let simulation = &mut fixture.cluster.simulation;
    for _ in 0..20 {
        simulation.pause(leader, Duration::from_millis(2_200));
        simulation.run_for(Duration::from_millis(2_300));
    }
    simulation.pause(leader, Duration::from_secs(60));
    fixture.run_for_secs(4);
    assert_eq!(leader_and_isr(&fixture), (3, vec![3, 4]));
}

#[test]
fn broker_is_fenced_while_it_receives_no_metadata() {
    for (mut fixture, [stale, other, _]) in [(start_replicas(""), [2, 3, 4]), start_on_zookeeper()]
    {
        let process = fixture.cluster.process(node_index(stale));
        fixture.cluster.simulation.drop_large_messages(process, 600);
        create_large_topic(&mut fixture, other);
        fixture.run_for_secs(8);
        assert_eq!(fenced_brokers(&fixture), [stale]);
        assert_eq!(produce(&mut fixture, other, ACKS_ALL), ErrorCode::None);
        fixture.run_for_secs(6);
        assert_eq!(fenced_brokers(&fixture), [stale]);
        assert_eq!(
            produce(&mut fixture, stale, 1),
            ErrorCode::NotLeaderOrFollower
        );
        fixture.heal();
        fixture.run_for_secs(10);
        assert_eq!(
            (
                fenced_brokers(&fixture).len(),
                leader_and_isr(&fixture).1.len()
            ),
            (0, 3)
        );
    }
}

#[test]
fn brokers_stay_unfenced_if_most_receive_no_metadata() {
    let mut fixture = start_replicas("");
    for node in [2, 3, 4] {
        let process = fixture.cluster.process(node_index(node));
        fixture.cluster.simulation.drop_large_messages(process, 600);
    }
    create_large_topic(&mut fixture, 1);
    fixture.run_for_secs(20);
    assert_eq!(fenced_brokers(&fixture), [0; 0]);
}

#[test]
fn elr_member_replaces_unreachable_leader_only_if_recently_in_sync() {
    for (absence, expected) in [(5, (4, vec![3, 4])), (60, (2, vec![2]))] {
        let mut fixture = start_replicas("");
        for follower in [3, 4] {
            disconnect(&mut fixture, follower, &[1, 2]);
            fixture.run_for_secs(5);
        }
        fixture.run_for_secs(absence);
        assert_eq!(fixture.partition(TOPIC, 0).eligible_leaders, [BrokerId(4)]);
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
        assert_eq!(leader_and_isr(&fixture), expected);
    }
}
