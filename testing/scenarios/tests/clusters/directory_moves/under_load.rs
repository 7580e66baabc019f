//! Random moves and crashes in a replicated cluster with producers and consumers.

use std::time::Duration;

use environment_sim::{Crash, SimZookeeperSettings, SimulationSettings};
use simulator::{Cluster, ClusterSettings, WorkloadSettings, checkers};

use super::fixture::{FIRST, PROPERTIES, SECOND, entries, request_move};
use super::scenarios::RATE;
use crate::workload_fixture::seeds;

const NODES: usize = 3;
const PARTITIONS: i32 = 2;

fn run_moves_and_crashes(seed: u64, new_cluster: fn(&ClusterSettings) -> Cluster) {
    println!("seed {seed}");
    let mut cluster = new_cluster(&ClusterSettings {
        nodes: NODES,
        properties: format!("{PROPERTIES}{RATE}=2000000\nlog.roll.ms=700\n"),
        simulation: SimulationSettings {
            seed,
            ..SimulationSettings::default()
        },
    });
    (0..NODES).for_each(|member| cluster.start(member).expect("the node starts"));
    let flush_messages = if seed.is_multiple_of(2) {
        "1"
    } else {
        "1000000"
    };
    let configs = [
        ("min.insync.replicas", "2"),
        ("flush.messages", flush_messages),
    ];
    let workload = cluster.start_workload(WorkloadSettings {
        partitions: PARTITIONS,
        replication_factor: 3,
        configs: configs
            .map(|(key, value)| (key.into(), value.into()))
            .into(),
        padding_bytes_max: 200,
        ..WorkloadSettings::default()
    });
    let timeout = Duration::from_secs(60);
    assert!(
        cluster
            .simulation
            .run_until(timeout, |_| workload.acknowledged() > 20)
    );
    for round in 0..12 {
        let random = cluster.simulation.random();
        let (member, partition) = (random.below(3) as usize, random.below(2) as i32);
        let pause = Duration::from_millis(random.below(300));
        let crash = [Crash::Process, Crash::Machine][random.below(2) as usize];
        let is_in_first = entries(cluster.simulation.disk(cluster.process(member)))
            .contains(&format!("{FIRST}/events-{partition}"));
        let path = if is_in_first { SECOND } else { FIRST };
        assert_eq!(
            request_move(&mut cluster, member, ("events", partition), path),
            0
        );
        cluster.simulation.run_for(pause);
        if round % 4 == 3 {
            cluster.crash(member, crash);
            cluster.start(member).expect("the node restarts");
            cluster.simulation.run_for(Duration::from_secs(4));
        }
    }
    for member in 0..NODES {
        for partition in 0..PARTITIONS {
            assert_eq!(
                request_move(&mut cluster, member, ("events", partition), SECOND),
                0
            );
        }
    }
    let processes: Vec<_> = (0..NODES).map(|member| cluster.process(member)).collect();
    let is_settled = cluster.simulation.run_until(timeout, |simulation| {
        let expected = ["/disk2/events-0", "/disk2/events-1"];
        processes
            .iter()
            .all(|it| entries(simulation.disk(*it)) == expected)
    });
    assert!(is_settled, "the moves did not finish under load");
    workload.read_back();
    assert!(
        cluster
            .simulation
            .run_until(timeout, |_| workload.has_read_all())
    );
    assert_eq!(checkers::check_workload(&workload.summary()), [""; 0]);
}

#[test]
fn moves_and_crashes_lose_no_record_with_quorum() {
    seeds(1).for_each(|seed| run_moves_and_crashes(seed, Cluster::new));
}

#[test]
fn moves_and_crashes_lose_no_record_with_zookeeper() {
    let new_cluster =
        |it: &ClusterSettings| Cluster::on_zookeeper(it, SimZookeeperSettings::default());
    seeds(1).for_each(|seed| run_moves_and_crashes(seed + 1, new_cluster));
}
