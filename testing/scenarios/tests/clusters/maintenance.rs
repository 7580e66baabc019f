//! The readiness probe and the stop check, on both metadata stores.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation};
use node::{NotReady, ReadinessCheck, StopCheckResult, StopChecker};
use protocol::ErrorCode;
use scenarios::{Fixture, Layout, TIMEOUT, broker_id};
use types::BrokerId;

use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, kill_and_settle, put, start_and_settle,
    start_partition, start_partition_in, try_put,
};

const NODES: usize = 3;

/// Runs `test` on each store, with one partition on three brokers.
fn on_both_stores(test: impl Fn(Fixture)) {
    for layout in [Layout::Combined(NODES), Layout::Zookeeper(NODES)] {
        let configs = [("min.insync.replicas", "2")];
        test(start_partition_in(layout, "", &[1, 2, 3], &configs));
    }
}

pub(crate) fn readiness(fixture: &Fixture, member: usize) -> ReadinessCheck {
    let (broker, controller) = (
        fixture.cluster.broker(member),
        fixture.cluster.controller(member),
    );
    ReadinessCheck::new(broker.cloned(), controller.cloned())
}

fn wait_until_ready(fixture: &mut Fixture, member: usize) -> ReadinessCheck {
    let readiness = readiness(fixture, member);
    let is_ready = |_: &_| readiness.check().is_ok();
    let simulation = &mut fixture.cluster.simulation;
    assert!(simulation.run_until(TIMEOUT, is_ready), "node {member}");
    readiness
}

/// Runs one check. The checker has its own process, which network faults do not affect.
fn check_stop(fixture: &mut Fixture, member: usize) -> Arc<StopCheckResult> {
    let id = broker_id(member);
    let (broker, controller) = (
        fixture.cluster.broker(member),
        fixture.cluster.controller(member),
    );
    let checker = Arc::new(StopChecker::new(id, broker.cloned(), controller.cloned()));
    let number = checker.request();
    let process = fixture.start_client("can-stop", checker.clone());
    let simulation = &mut fixture.cluster.simulation;
    simulation.run_until(Duration::from_secs(4), |_| checker.result(number).is_some());
    simulation.crash(process, Crash::Process);
    checker.result(number).expect("a check ends within 4 s")
}

fn can_stop(fixture: &mut Fixture, member: usize) -> bool {
    let result = check_stop(fixture, member);
    matches!(&*result, Ok(it) if it.partitions.is_empty() && it.controllers.is_none())
}

#[test]
fn rolling_restart_driven_by_probes_keeps_min_isr() {
    on_both_stores(|mut fixture| {
        for member in 0..NODES {
            assert!(
                (0..5).any(|_| can_stop(&mut fixture, member)),
                "node {member}"
            );
            fixture.stop_node(member);
            assert!(!can_stop(&mut fixture, (member + 1) % NODES));
            put(&mut fixture, &format!("key-{member}"), Some("value"));
            fixture.start_node(member);
            let starting = readiness(&fixture, member).check();
            assert_eq!(starting, Err(NotReady::Unregistered));
            wait_until_ready(&mut fixture, member);
            assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), NODES);
        }
        assert_replicas_serve(&fixture, &["key-0", "key-1", "key-2"]);
    });
}

#[test]
fn dead_node_that_is_still_in_isr_prevents_stop() {
    on_both_stores(|mut fixture| {
        let active = fixture.active_controller();
        let (dead, other) = ((active + 1) % NODES, (active + 2) % NODES);
        assert!((0..5).any(|_| can_stop(&mut fixture, other)));
        // Unlike a crash, a pause goes unnoticed until the session expires.
        fixture.pause(dead, TIMEOUT);
        let result = check_stop(&mut fixture, other);
        let assessment = result.as_ref().as_ref().expect("a decision");
        assert!(!assessment.partitions.is_empty());
        let controller = fixture.controller(other);
        let uses_quorum = controller.is_connected_to_zookeeper().is_none();
        assert_eq!(assessment.controllers.is_some(), uses_quorum);
    });
}

#[test]
fn isolated_node_stays_ready_but_cannot_stop() {
    on_both_stores(|mut fixture| {
        let isolated = (fixture.active_controller() + 1) % NODES;
        let readiness = wait_until_ready(&mut fixture, isolated);
        for other in (0..NODES).filter(|it| *it != isolated) {
            fixture.disconnect(isolated, other);
        }
        assert!(check_stop(&mut fixture, isolated).is_err());
        fixture.run_for_secs(20);
        assert_eq!(readiness.check(), Ok(()));
    });
}

#[test]
fn controller_without_zookeeper_connection_does_not_describe_quorum() {
    let mut fixture = start_partition_in(Layout::Zookeeper(NODES), "", &[1, 2, 3], &[]);
    let active = fixture.active_controller();
    let request = crate::voters::steps::describe_request();
    let describe = |fixture: &mut Fixture| {
        fixture.send_to(active, 2, &request).topics[0].partitions[0].error_code
    };
    assert_eq!(describe(&mut fixture), 0);

    let controller = fixture.controller(active).clone();
    let (process, simulation) = (
        fixture.cluster.process(active),
        &mut fixture.cluster.simulation,
    );
    simulation.partition_from_zookeeper(process, simulation.now() + TIMEOUT);
    let is_disconnected = |_: &_| controller.is_connected_to_zookeeper() == Some(false);
    assert!(simulation.run_until(TIMEOUT, is_disconnected));
    assert!(controller.is_active());
    assert_eq!(
        describe(&mut fixture),
        ErrorCode::NotLeaderOrFollower.code()
    );
}

#[test]
fn readiness_waits_for_existing_replica_but_not_for_new_one() {
    for (replicas, expected) in [(&[2, 3][..], Err(NotReady::CatchingUp(1))), (&[2], Ok(()))] {
        let mut fixture = start_partition(replicas, &[]);
        kill_and_settle(&mut fixture, FOLLOWER);
        put(&mut fixture, "key", Some("value"));
        fixture.reassign(TOPIC, &[2, 3]);
        let [leader, follower] = [1, FOLLOWER].map(|member| fixture.cluster.process(member));
        let simulation = &mut fixture.cluster.simulation;
        simulation.block_connections(follower, leader);
        start_and_settle(&mut fixture, FOLLOWER);
        assert_eq!(fixture.partition(TOPIC, 0).in_sync, [BrokerId(2)]);
        assert_eq!(readiness(&fixture, FOLLOWER).check(), expected);
    }
}

#[test]
fn readiness_does_not_wait_for_replica_in_failed_directory() {
    let properties = "log.dirs=/data,/data2\nmetadata.log.dir=/metadata\n";
    let mut fixture = start_partition_in(Layout::Combined(3), properties, &[1, 2, 3], &[]);
    fixture.fail_disk(FOLLOWER, DiskOperation::Write, "users-0", u32::MAX);
    try_put(&mut fixture, "key", Some("value"));
    fixture.run_for_secs(15);
    assert_eq!(
        fixture.partition(TOPIC, 0).in_sync,
        [BrokerId(1), BrokerId(2)]
    );
    assert_eq!(readiness(&fixture, FOLLOWER).check(), Ok(()));
}

#[test]
fn offline_partition_has_no_leader_hint() {
    let mut fixture = start_partition_in(Layout::Zookeeper(NODES), "", &[2], &[]);
    fixture.stop_node(1);
    fixture.run_for_secs(10);
    let response = fixture.send_to(0, 12, &scenarios::fetch_request(TOPIC, 0, 0));
    assert_eq!(
        response.responses[0].partitions[0]
            .current_leader
            .leader_epoch,
        -1
    );
    let request = scenarios::produce_request(TOPIC, 0, fixture.batch(None, None));
    let response = fixture.send_to(0, 10, &request);
    assert_eq!(
        response.responses[0].partition_responses[0]
            .current_leader
            .leader_epoch,
        -1
    );
}
