//! Bootstrap, failover and recovery of three brokers on a simulated ZooKeeper ensemble.

use std::time::Duration;

use crate::story::{NODES, Story, member, seeds};
use bytes::Bytes;
use environment::Write;
use environment_sim::{Crash, EnsembleModel, NetworkSettings};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

// RENAME begin start_cluster
fn begin(seed: u64) -> Story {
    let model = EnsembleModel {
        seed,
        ..EnsembleModel::default()
    };
    let mut story = Story::on_zookeeper(seed, model);
    story.progress(50, "the cluster forms");
    story.until("all are in sync", 0, |it| it.in_sync.len() == NODES);
    story
}

// RENAME end assert_no_violations
fn end(story: Story) {
    let seed = story.seed;
    let history = story.end();
    assert_eq!(history.violations, Vec::<String>::new(), "seed {seed}");
}

#[test]
fn cluster_survives_crash_of_each_broker() {
    for seed in seeds(3) {
        let mut story = begin(seed);
        for victim in 0..NODES {
            story.cluster.crash(victim, Crash::Process);
            story.progress(50, "without one");
            let gone = BrokerId(i32::try_from(victim).expect("few") + 1);
            story.until("the dead one is out", 0, |it| !it.in_sync.contains(&gone));
            story.restart(victim);
            story.until("all are in sync again", 0, |it| it.in_sync.len() == NODES);
        }
        end(story);
    }
}

/// Returns the settings for two listeners, with `between_brokers` as the inter-broker listener.
fn listeners(member: usize, between_brokers: &str) -> String {
    let host = format!("n{}", member + 1);
    format!(
        "listeners=PLAINTEXT://{host}:9092,BROKER://{host}:9094\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKER:PLAINTEXT\n\
         inter.broker.listener.name={between_brokers}\n"
    )
}

#[test]
fn inter_broker_listener_can_change_in_rolling_restart() {
    let cluster = |settings: &ClusterSettings| {
        let mut cluster = Cluster::on_zookeeper(settings, EnsembleModel::default());
        for member in 0..NODES {
            cluster.configure(member, &listeners(member, "PLAINTEXT"));
        }
        cluster
    };
    let network = NetworkSettings::default();
    let mut story = Story::begin_with(1, network, "", &[], "", cluster);
    story.progress(50, "the cluster forms");
    for member in 0..NODES {
        assert!(story.cluster.stop(member, Duration::from_secs(30)));
        story
            .cluster
            .configure(member, &listeners(member, "BROKER"));
        story.restart(member);
        story.until("all are in sync again", 0, |it| it.in_sync.len() == NODES);
    }
    end(story);
}

#[test]
fn killed_controller_is_replaced_long_before_session_expires() {
    for seed in seeds(10) {
        let mut story = begin(seed);
        let victim = story.active().expect("somebody leads");
        let began = story.cluster.simulation.now();
        story.cluster.crash(victim, Crash::Process);
        let gone = BrokerId(i32::try_from(victim).expect("few") + 1);
        story.until("it is out of every in-sync set", 0, |it| {
            !it.in_sync.contains(&gone) && it.has_leader() && member(it.leader) != victim
        });
        let took = story.cluster.simulation.now().since(began);
        // Connection probes, an election, a snapshot and one commit.
        assert!(took < Duration::from_millis(200), "seed {seed}: {took:?}");
        story.restart(victim);
        end(story);
    }
}

#[test]
fn paused_controller_is_replaced_after_session_expires() {
    for seed in seeds(5) {
        let mut story = begin(seed);
        let victim = story.active().expect("somebody leads");
        let process = story.cluster.process(victim);
        let began = story.cluster.simulation.now();
        story
            .cluster
            .simulation
            .pause(process, Duration::from_secs(30));
        let gone = BrokerId(i32::try_from(victim).expect("few") + 1);
        for _ in 0..30_000 {
            story.cluster.simulation.run_for(Duration::from_millis(1));
            let others = (0..NODES).filter(|member| *member != victim);
            let fenced = |other: usize| {
                let controller = story.cluster.controller(other).expect("it runs");
                let image = controller.image();
                controller.is_active() && image.broker(gone).is_some_and(|it| it.fenced)
            };
            if others.into_iter().any(fenced) {
                break;
            }
        }
        let took = story.cluster.simulation.now().since(began);
        // The session timeout, one ZooKeeper tick and the failover itself.
        assert!(took < Duration::from_millis(8_300), "seed {seed}: {took:?}");
        end(story);
    }
}

#[test]
fn writes_continue_without_controller_while_zookeeper_has_no_quorum() {
    for seed in seeds(5) {
        let mut story = begin(seed);
        story
            .cluster
            .simulation
            .with_ensemble(|ensemble, now| ensemble.set_majority(now, false));
        story.progress(50, "without a majority");
        story.cluster.simulation.run_for(Duration::from_secs(60));
        assert_eq!(
            story.active(),
            None,
            "seed {seed}: a controller without an ensemble"
        );
        story.progress(50, "a minute later");
        story
            .cluster
            .simulation
            .with_ensemble(|ensemble, now| ensemble.set_majority(now, true));
        story.until("all are in sync", 0, |it| it.in_sync.len() == NODES);
        end(story);
    }
}

#[test]
fn restored_zookeeper_has_no_controller_until_epoch_is_raised() {
    for seed in seeds(3) {
        let mut story = begin(seed);
        let write_epoch = |story: &mut Story, epoch: &'static str| {
            let set = Write::Set {
                path: "/controller_epoch".to_owned(),
                data: Bytes::from_static(epoch.as_bytes()),
                version: None,
            };
            let written = story
                .cluster
                .simulation
                .with_ensemble(|ensemble, now| ensemble.write_by_hand(now, &[set]));
            assert!(written.is_ok());
        };
        for member in 0..NODES {
            story.cluster.crash(member, Crash::Process);
        }
        write_epoch(&mut story, "0");
        for member in 0..NODES {
            story.restart(member);
        }
        story.cluster.simulation.run_for(Duration::from_secs(20));
        assert_eq!(story.active(), None, "seed {seed}: a controller is active on the restored state");
        write_epoch(&mut story, "1");
        story.until("all are in sync", 0, |it| it.in_sync.len() == NODES);
        story.progress(50, "after accepting the restored state");
        end(story);
    }
}
