//! Bootstrap, failover and recovery of three brokers on a simulated ZooKeeper ensemble.

use std::time::Duration;

use crate::workload_fixture::{NODES, WorkloadFixture, member_index, seeds};
use bytes::Bytes;
use environment::Write;
use environment_sim::{Crash, NetworkSettings, SimZookeeperSettings};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

fn start_cluster(seed: u64) -> WorkloadFixture {
    let model = SimZookeeperSettings {
        seed,
        ..SimZookeeperSettings::default()
    };
    let mut fixture = WorkloadFixture::on_zookeeper(seed, model);
    fixture.wait_for_acks(50, "the cluster forms");
    fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
    fixture
}

#[test]
fn cluster_survives_crash_of_each_broker() {
    for seed in seeds(3) {
        let mut fixture = start_cluster(seed);
        for victim in 0..NODES {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(50, "with one node down");
            let victim_id = BrokerId(i32::try_from(victim).expect("a small number") + 1);
            fixture.wait_for_partition("the crashed broker to leave the ISR", 0, |it| {
                !it.in_sync.contains(&victim_id)
            });
            fixture.restart(victim);
            fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == NODES);
        }
        fixture.finish_without_violations();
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
    let cluster = |settings: &ClusterSettings| {
        let mut cluster = Cluster::on_zookeeper(settings, SimZookeeperSettings::default());
        for member in 0..NODES {
            cluster.configure(member, &listeners(member, "PLAINTEXT"));
        }
        cluster
    };
    let network = NetworkSettings::default();
    let mut fixture = WorkloadFixture::start_with(1, network, "", &[], "", cluster);
    fixture.wait_for_acks(50, "the cluster forms");
    for member in 0..NODES {
        assert!(fixture.cluster.stop(member, Duration::from_secs(30)));
        fixture
            .cluster
            .configure(member, &listeners(member, "BROKER"));
        fixture.restart(member);
        fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == NODES);
    }
    fixture.finish_without_violations();
}

#[test]
fn killed_controller_is_replaced_long_before_session_expires() {
    for seed in seeds(10) {
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller().expect("an active controller");
        let start = fixture.cluster.simulation.now();
        fixture.cluster.crash(victim, Crash::Process);
        let victim_id = BrokerId(i32::try_from(victim).expect("a small number") + 1);
        fixture.wait_for_partition("the crashed controller to leave the ISR", 0, |it| {
            !it.in_sync.contains(&victim_id) && it.has_leader() && member_index(it.leader) != victim
        });
        let elapsed = fixture.cluster.simulation.now().since(start);
        // The bound allows for connection probes, an election, a snapshot and one commit.
        assert!(
            elapsed < Duration::from_millis(200),
            "seed {seed}: {elapsed:?}"
        );
        fixture.restart(victim);
        fixture.finish_without_violations();
    }
}

#[test]
fn paused_controller_is_replaced_after_session_expires() {
    for seed in seeds(5) {
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller().expect("an active controller");
        let process = fixture.cluster.process(victim);
        let start = fixture.cluster.simulation.now();
        fixture
            .cluster
            .simulation
            .pause(process, Duration::from_secs(30));
        let victim_id = BrokerId(i32::try_from(victim).expect("a small number") + 1);
        for _ in 0..30_000 {
            fixture.cluster.simulation.run_for(Duration::from_millis(1));
            let others = (0..NODES).filter(|member| *member != victim);
            let fenced = |other: usize| {
                let controller = fixture.cluster.controller(other).expect("a running node");
                let image = controller.image();
                controller.is_active() && image.broker(victim_id).is_some_and(|it| it.fenced)
            };
            if others.into_iter().any(fenced) {
                break;
            }
        }
        let elapsed = fixture.cluster.simulation.now().since(start);
        // The bound allows for the session timeout, one ZooKeeper tick and the failover itself.
        assert!(
            elapsed < Duration::from_millis(8_300),
            "seed {seed}: {elapsed:?}"
        );
        fixture.finish_without_violations();
    }
}

#[test]
fn writes_continue_while_zookeeper_has_no_quorum() {
    for seed in seeds(5) {
        let mut fixture = start_cluster(seed);
        fixture
            .cluster
            .simulation
            .with_zookeeper(|zookeeper, now| zookeeper.set_majority(now, false));
        fixture.wait_for_acks(50, "without a majority");
        fixture.cluster.simulation.run_for(Duration::from_secs(60));
        assert_eq!(
            fixture.active_controller(),
            None,
            "seed {seed}: a controller without an ensemble"
        );
        fixture.wait_for_acks(50, "a minute later");
        fixture
            .cluster
            .simulation
            .with_zookeeper(|zookeeper, now| zookeeper.set_majority(now, true));
        fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
        fixture.finish_without_violations();
    }
}

#[test]
fn restored_zookeeper_has_no_controller_until_epoch_is_raised() {
    for seed in seeds(3) {
        let mut fixture = start_cluster(seed);
        let write_epoch = |fixture: &mut WorkloadFixture, epoch: &'static str| {
            let set = Write::Set {
                path: "/controller_epoch".to_owned(),
                data: Bytes::from_static(epoch.as_bytes()),
                version: None,
            };
            let written = fixture
                .cluster
                .simulation
                .with_zookeeper(|zookeeper, now| zookeeper.write_as_operator(now, &[set]));
            assert!(written.is_ok());
        };
        for member in 0..NODES {
            fixture.cluster.crash(member, Crash::Process);
        }
        write_epoch(&mut fixture, "0");
        for member in 0..NODES {
            fixture.restart(member);
        }
        fixture.cluster.simulation.run_for(Duration::from_secs(20));
        assert_eq!(
            fixture.active_controller(),
            None,
            "seed {seed}: a controller is active on the restored state"
        );
        write_epoch(&mut fixture, "1");
        fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == NODES);
        fixture.wait_for_acks(50, "after accepting the restored state");
        fixture.finish_without_violations();
    }
}
