//! Simulated controller quorums under crashes, pauses and network partitions.

mod cluster;

use std::time::Duration;

use cluster::{Cluster, broker_ids, controller_ids};
use environment_sim::Crash;
use types::BrokerId;

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn start_cluster(seed: u64) -> Cluster {
    let mut cluster = Cluster::new(seed);
    cluster.start_all();
    cluster.run_until("topics are created", ms(5_000), |cluster| {
        cluster.acknowledged_count() >= 3
    });
    cluster
}

fn is_broker_active(cluster: &Cluster, broker: BrokerId) -> bool {
    let active = cluster.active().expect("an active controller");
    cluster.controller(active).image().is_active(broker)
}

#[test]
fn acknowledged_topics_survive_controller_failover() {
    let mut cluster = start_cluster(1);
    let active = cluster.active().expect("one");
    cluster.run_until("brokers are in service", ms(2_000), |cluster| {
        broker_ids()
            .into_iter()
            .all(|broker| is_broker_active(cluster, broker))
    });
    cluster.crash(active, Crash::Process);
    let elapsed = cluster.run_until("another is active", ms(1_000), |cluster| {
        cluster.active().is_some_and(|other| other != active)
    });
    assert!(elapsed < ms(150), "after {elapsed:?}");
    let acknowledged = cluster.acknowledged_count();
    cluster.run_until("topics are created again", ms(2_000), |cluster| {
        cluster.acknowledged_count() > acknowledged + 3
    });
    assert!(
        broker_ids()
            .into_iter()
            .all(|broker| is_broker_active(&cluster, broker)),
        "none was fenced"
    );
    cluster.start(active);
    cluster.run_until("all agree", ms(5_000), Cluster::has_converged);
    cluster.run_until("all controllers are registered", ms(2_000), |cluster| {
        let image = cluster.controller(active).image();
        controller_ids()
            .iter()
            .all(|id| image.controllers().contains_key(id))
    });
}

#[test]
fn crashed_broker_is_fenced_sooner_than_hung_broker() {
    let mut cluster = start_cluster(2);
    let [_, crashed, hung] = broker_ids();
    cluster.run_until("brokers are in service", ms(2_000), |cluster| {
        broker_ids()
            .into_iter()
            .all(|broker| is_broker_active(cluster, broker))
    });
    cluster.crash(crashed, Crash::Process);
    let elapsed = cluster.run_until("it is fenced", ms(1_000), |cluster| {
        !is_broker_active(cluster, crashed)
    });
    assert!(elapsed < ms(100), "after {elapsed:?}");
    let process = cluster.process(hung);
    cluster.simulation.pause(process, ms(10_000));
    let elapsed = cluster.run_until("it is fenced", ms(5_000), |cluster| {
        !is_broker_active(cluster, hung)
    });
    assert!(
        elapsed > ms(2_500) && elapsed < ms(3_300),
        "after {elapsed:?}"
    );
    cluster.start(crashed);
    cluster.run_until("it is back", ms(1_000), |cluster| {
        is_broker_active(cluster, crashed)
    });
}

#[test]
fn new_controller_fences_broker_that_crashed_along_with_old_controller() {
    let mut cluster = start_cluster(3);
    let crashed = broker_ids()[2];
    cluster.run_until("it is in service", ms(2_000), |cluster| {
        is_broker_active(cluster, crashed)
    });
    let active = cluster.active().expect("one");
    cluster.crash(active, Crash::Process);
    cluster.crash(crashed, Crash::Process);
    cluster.run_until("another is active", ms(1_000), |cluster| {
        cluster.active().is_some()
    });
    let elapsed = cluster.run_until("it is fenced", ms(1_000), |cluster| {
        !is_broker_active(cluster, crashed)
    });
    assert!(elapsed < ms(150), "after {elapsed:?}");
}

#[test]
fn active_controller_transfers_leadership_on_shutdown() {
    let mut cluster = start_cluster(4);
    let active = cluster.active().expect("one");
    let process = cluster.process(active);
    cluster.simulation.stop(process, 0);
    let elapsed = cluster.run_until("another is active", ms(500), |cluster| {
        cluster.active().is_some_and(|other| other != active)
    });
    assert!(elapsed < ms(100), "after {elapsed:?}");
    cluster.run_until("it has stopped", ms(1_000), |cluster| {
        cluster.simulation.has_stopped(process, 0)
    });
}

fn run_random_faults(seed: u64) {
    let mut cluster = Cluster::new(seed);
    cluster.start_all();
    cluster.run_for(ms(1_000));
    for _ in 0..25 {
        let random = cluster.simulation.random().next_u64();
        let at = usize::try_from(random >> 40).expect("small") % 3;
        let controller = controller_ids()[at];
        let broker = broker_ids()[at];
        match random % 9 {
            0 if cluster.is_running(controller) => cluster.crash(controller, Crash::Process),
            1 if cluster.is_running(controller) => cluster.crash(controller, Crash::Machine),
            2 if cluster.is_running(broker) => cluster.crash(broker, Crash::Process),
            3 => {
                let process = cluster.process(controller);
                cluster.simulation.pause(process, ms(random % 3_000));
            }
            4 => {
                let other = cluster.process(controller_ids()[(at + 1) % 3]);
                let process = cluster.process(controller);
                cluster.simulation.partition_one_way(process, other);
                cluster.simulation.partition_one_way(other, process);
            }
            5 => cluster.simulation.heal(),
            6 | 7 => cluster.start_all(),
            _ => {}
        }
        cluster.run_for(ms(random >> 20 & 0x1ff));
    }
    cluster.simulation.heal();
    cluster.start_all();
    cluster.run_for(ms(3_000));
    let before = cluster.acknowledged_count();
    cluster.run_until(
        "topics are created after the faults",
        ms(20_000),
        |cluster| cluster.acknowledged_count() > before,
    );
    cluster.run_until("all agree", ms(20_000), Cluster::has_converged);
}

#[test]
fn controllers_converge_after_random_faults() {
    for seed in 100..125 {
        run_random_faults(seed);
    }
}
