//! Bootstrap, failover and recovery of three brokers on a simulated ZooKeeper ensemble.

use std::time::Duration;

use bytes::Bytes;
use environment::Write;
use environment_sim::Crash;
use scenarios::{Fixture, Layout, broker_id, member_index, seeds, workload_settings};

const NODES: usize = 3;

fn start_cluster(seed: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Zookeeper(NODES), "");
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[]));
    fixture.wait_for_acks(50);
    fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
    fixture
}

#[test]
fn cluster_survives_crash_of_each_broker() {
    for seed in seeds(3) {
        let mut fixture = start_cluster(seed);
        for victim in 0..NODES {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(50);
            let victim_id = broker_id(victim);
            fixture.wait_for_partition("the crashed broker to leave the ISR", 0, |it| {
                !it.in_sync.contains(&victim_id)
            });
            fixture.start_node(victim);
            fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == NODES);
        }
        fixture.assert_fully_replicated();
    }
}

/// Returns the settings for two listeners, one of which is `inter_broker_listener`.
fn listeners(member: usize, inter_broker_listener: &str) -> String {
    let host = format!("n{}", member + 1);
    format!(
        "listeners=PLAINTEXT://{host}:9092,BROKER://{host}:9094\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKER:PLAINTEXT\n\
         inter.broker.listener.name={inter_broker_listener}\n"
    )
}

#[test]
fn inter_broker_listener_can_change_in_rolling_restart() {
    let mut fixture = Fixture::new(Layout::Zookeeper(NODES), "");
    for member in 0..NODES {
        fixture
            .cluster
            .configure(member, &listeners(member, "PLAINTEXT"));
    }
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[]));
    fixture.wait_for_acks(50);
    for member in 0..NODES {
        fixture.stop_node(member);
        fixture
            .cluster
            .configure(member, &listeners(member, "BROKER"));
        fixture.start_node(member);
        fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == NODES);
    }
    fixture.assert_fully_replicated();
}

#[test]
fn killed_controller_is_replaced_long_before_session_expires() {
    for seed in seeds(10) {
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller();
        let start = fixture.now();
        fixture.cluster.crash(victim, Crash::Process);
        let victim_id = broker_id(victim);
        fixture.wait_for_partition("the crashed controller to leave the ISR", 0, |it| {
            !it.in_sync.contains(&victim_id) && it.has_leader() && member_index(it.leader) != victim
        });
        let elapsed = fixture.now().since(start);
        // The bound allows for connection probes, an election, a snapshot and one commit.
        assert!(
            elapsed < Duration::from_millis(200),
            "seed {seed}: {elapsed:?}"
        );
        fixture.start_node(victim);
        fixture.assert_fully_replicated();
    }
}

#[test]
fn paused_controller_is_replaced_after_session_expires() {
    for seed in seeds(5) {
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller();
        fixture.pause(victim, Duration::from_secs(30));
        let victim_id = broker_id(victim);
        let elapsed = fixture.wait_until("a new controller to fence the broker", |it| {
            let successor = it.find_active_controller().filter(|it| *it != victim);
            successor.is_some() && it.image().broker(victim_id).is_some_and(|it| it.fenced)
        });
        // The bound allows for the session timeout, one ZooKeeper tick and the failover itself.
        assert!(
            elapsed < Duration::from_millis(8_300),
            "seed {seed}: {elapsed:?}"
        );
        fixture.assert_fully_replicated();
    }
}

#[test]
#[ignore = "slow"]
fn writes_continue_while_zookeeper_has_no_quorum() {
    for seed in seeds(5) {
        let mut fixture = start_cluster(seed);
        fixture
            .cluster
            .simulation
            .with_zookeeper(|zookeeper, now| zookeeper.set_majority(now, false));
        fixture.wait_for_acks(50);
        fixture.run_for_secs(60);
        assert_eq!(
            fixture.find_active_controller(),
            None,
            "seed {seed}: a controller without an ensemble"
        );
        fixture.wait_for_acks(50);
        fixture
            .cluster
            .simulation
            .with_zookeeper(|zookeeper, now| zookeeper.set_majority(now, true));
        fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
        fixture.assert_fully_replicated();
    }
}

#[test]
fn restored_zookeeper_has_no_controller_until_epoch_is_raised() {
    for seed in seeds(3) {
        let mut fixture = start_cluster(seed);
        let write_epoch = |fixture: &mut Fixture, epoch: &'static str| {
            fixture.write_znode(Write::Set {
                path: "/controller_epoch".to_owned(),
                data: Bytes::from_static(epoch.as_bytes()),
                version: None,
            });
        };
        for member in 0..NODES {
            fixture.cluster.crash(member, Crash::Process);
        }
        write_epoch(&mut fixture, "0");
        fixture.start_nodes();
        fixture.run_for_secs(20);
        assert_eq!(
            fixture.find_active_controller(),
            None,
            "seed {seed}: a controller is active on the restored state"
        );
        write_epoch(&mut fixture, "1");
        fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
        fixture.wait_for_acks(50);
        fixture.assert_fully_replicated();
    }
}
