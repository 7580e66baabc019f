//! The readiness probe and the stop check, on both metadata stores.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::{
    Crash, DiskFault, DiskOperation, NodeSpec, SimZookeeperSettings, SimulationSettings,
};
use node::{NotReady, ReadinessCheck, StopCheckResult, StopChecker};
use protocol::ErrorCode;
use protocol::messages::describe_quorum::DescribeQuorumRequest;
use protocol::messages::describe_quorum::request::{PartitionData, TopicData};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

use crate::one_partition::{FOLLOWER, Fixture};
use crate::test_client::send_request;

const NODES: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs `test` on each store, with one partition on three brokers.
fn on_both_stores(test: impl Fn(Fixture)) {
    let settings = ClusterSettings {
        nodes: NODES,
        properties: String::new(),
        simulation: SimulationSettings::default(),
    };
    let zookeeper = Cluster::on_zookeeper(&settings, SimZookeeperSettings::default());
    for cluster in [Cluster::new(&settings), zookeeper] {
        let configs = [("min.insync.replicas", "2")];
        test(Fixture::in_cluster(cluster, &[1, 2, 3], &configs));
    }
}

fn active_controller(cluster: &Cluster) -> usize {
    let is_active = |member: &usize| cluster.controller(*member).is_some_and(|it| it.is_active());
    (0..NODES).find(is_active).expect("an active controller")
}

fn readiness(cluster: &Cluster, member: usize) -> ReadinessCheck {
    let (broker, controller) = (cluster.broker(member), cluster.controller(member));
    ReadinessCheck::new(broker.cloned(), controller.cloned())
}

fn wait_until_ready(cluster: &mut Cluster, member: usize) -> ReadinessCheck {
    let readiness = readiness(cluster, member);
    let is_ready = |_: &_| readiness.check().is_ok();
    let simulation = &mut cluster.simulation;
    assert!(simulation.run_until(TIMEOUT, is_ready), "node {member}");
    readiness
}

/// Runs one check. The checker has its own process, which network faults do not affect.
fn check_stop(cluster: &mut Cluster, member: usize) -> Arc<StopCheckResult> {
    let id = BrokerId(i32::try_from(member).expect("a small index") + 1);
    let (broker, controller) = (cluster.broker(member), cluster.controller(member));
    let checker = Arc::new(StopChecker::new(id, broker.cloned(), controller.cloned()));
    let number = checker.request();
    let simulation = &mut cluster.simulation;
    let process = simulation.add_process("can-stop");
    let node = NodeSpec {
        name: "can-stop",
        node: checker.clone(),
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
    };
    simulation.start(process, vec![node]);
    simulation.run_until(Duration::from_secs(4), |_| checker.result(number).is_some());
    simulation.crash(process, Crash::Process);
    checker.result(number).expect("a check ends within 4 s")
}

fn can_stop(cluster: &mut Cluster, member: usize) -> bool {
    let result = check_stop(cluster, member);
    matches!(&*result, Ok(it) if it.partitions.is_empty() && it.controllers.is_none())
}

#[test]
fn rolling_restart_driven_by_probes_keeps_min_isr() {
    on_both_stores(|mut fixture| {
        for member in 0..NODES {
            let cluster = &mut fixture.cluster;
            assert!((0..5).any(|_| can_stop(cluster, member)), "node {member}");
            assert!(cluster.stop(member, TIMEOUT));
            assert!(!can_stop(cluster, (member + 1) % NODES));
            fixture.put(&format!("key-{member}"), Some("value"));
            fixture.cluster.start(member).expect("the node starts");
            let starting = readiness(&fixture.cluster, member).check();
            assert_eq!(starting, Err(NotReady::Unregistered));
            wait_until_ready(&mut fixture.cluster, member);
            assert_eq!(fixture.partition().in_sync.len(), NODES);
        }
        fixture.assert_replicas_serve(&["key-0", "key-1", "key-2"]);
    });
}

#[test]
fn dead_node_that_is_still_in_isr_prevents_stop() {
    on_both_stores(|mut fixture| {
        let active = active_controller(&fixture.cluster);
        let (dead, other) = ((active + 1) % NODES, (active + 2) % NODES);
        let cluster = &mut fixture.cluster;
        assert!((0..5).any(|_| can_stop(cluster, other)));
        // Unlike a crash, a pause goes unnoticed until the session expires.
        cluster.simulation.pause(cluster.process(dead), TIMEOUT);
        let result = check_stop(cluster, other);
        let assessment = result.as_ref().as_ref().expect("a decision");
        assert!(!assessment.partitions.is_empty());
        let controller = cluster.controller(other).expect("running");
        let uses_quorum = controller.is_connected_to_zookeeper().is_none();
        assert_eq!(assessment.controllers.is_some(), uses_quorum);
    });
}

#[test]
fn isolated_node_stays_ready_but_cannot_stop() {
    on_both_stores(|mut fixture| {
        let cluster = &mut fixture.cluster;
        let isolated = (active_controller(cluster) + 1) % NODES;
        let readiness = wait_until_ready(cluster, isolated);
        for other in (0..NODES).filter(|it| *it != isolated) {
            let [one, other] = [isolated, other].map(|member| cluster.process(member));
            cluster.simulation.partition_one_way(one, other);
            cluster.simulation.partition_one_way(other, one);
        }
        assert!(check_stop(cluster, isolated).is_err());
        cluster.simulation.run_for(Duration::from_secs(20));
        assert_eq!(readiness.check(), Ok(()));
    });
}

#[test]
fn controller_without_zookeeper_connection_does_not_describe_quorum() {
    let settings = ClusterSettings {
        nodes: NODES,
        properties: String::new(),
        simulation: SimulationSettings::default(),
    };
    let cluster = Cluster::on_zookeeper(&settings, SimZookeeperSettings::default());
    let mut cluster = Fixture::in_cluster(cluster, &[1, 2, 3], &[]).cluster;
    let active = active_controller(&cluster);
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    };
    let describe = |cluster: &mut Cluster| {
        send_request(cluster, active, 2, &request).topics[0].partitions[0].error_code
    };
    assert_eq!(describe(&mut cluster), 0);

    let controller = cluster.controller(active).expect("running").clone();
    let (process, simulation) = (cluster.process(active), &mut cluster.simulation);
    simulation.partition_from_zookeeper(process, simulation.now() + TIMEOUT);
    let is_disconnected = |_: &_| controller.is_connected_to_zookeeper() == Some(false);
    assert!(simulation.run_until(TIMEOUT, is_disconnected));
    assert!(controller.is_active());
    assert_eq!(
        describe(&mut cluster),
        ErrorCode::NotLeaderOrFollower.code()
    );
}

#[test]
fn readiness_waits_for_existing_replica_but_not_for_new_one() {
    for (replicas, expected) in [(&[2, 3][..], Err(NotReady::CatchingUp(1))), (&[2], Ok(()))] {
        let mut fixture = Fixture::with_replicas(replicas, &[]);
        fixture.kill(FOLLOWER);
        fixture.put("key", Some("value"));
        fixture.reassign(&[2, 3]);
        let [leader, follower] = [1, FOLLOWER].map(|member| fixture.cluster.process(member));
        let simulation = &mut fixture.cluster.simulation;
        simulation.block_connections(follower, leader);
        fixture.start(FOLLOWER);
        assert_eq!(fixture.partition().in_sync, [BrokerId(2)]);
        assert_eq!(readiness(&fixture.cluster, FOLLOWER).check(), expected);
    }
}

#[test]
fn readiness_does_not_wait_for_replica_in_failed_directory() {
    let cluster = Cluster::new(&ClusterSettings {
        nodes: 3,
        properties: "log.dirs=/data,/data2\nmetadata.log.dir=/metadata\n".into(),
        simulation: SimulationSettings::default(),
    });
    let mut fixture = Fixture::in_cluster(cluster, &[1, 2, 3], &[]);
    fixture.disk(FOLLOWER).inject(DiskFault {
        operation: DiskOperation::Write,
        path_contains: "users-0".into(),
        error: std::io::ErrorKind::Other,
        times: u32::MAX,
    });
    fixture.try_put("key", Some("value"));
    fixture.run_for_secs(15);
    assert_eq!(fixture.partition().in_sync, [BrokerId(1), BrokerId(2)]);
    assert_eq!(readiness(&fixture.cluster, FOLLOWER).check(), Ok(()));
}
