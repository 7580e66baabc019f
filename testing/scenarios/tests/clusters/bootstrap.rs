//! Bootstrapping a multi-node cluster from empty directories, and shutting it down.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, SimulationSettings};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

const NODES: usize = 3;
const META_PROPERTIES: &str = "/data/meta.properties";

fn new_cluster(seed: u64) -> Cluster {
    let simulation = SimulationSettings {
        seed,
        ..SimulationSettings::default()
    };
    Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: String::new(),
        simulation,
    })
}

fn start_all(cluster: &mut Cluster) {
    for member in 0..NODES {
        cluster.start(member).expect("the node starts");
    }
}

/// Returns whether every controller sees all brokers as unfenced.
fn all_brokers_unfenced(cluster: &Cluster) -> bool {
    (0..NODES).all(|member| {
        let image = cluster.controller(member).map(|it| it.image());
        let serves = |image: &metadata::Image, id: i32| {
            let broker = image.broker(BrokerId(id));
            broker.is_some_and(|broker| !broker.fenced)
        };
        image.is_some_and(|image| (1..=3).all(|id| serves(&image, id)))
    })
}

fn run_until_unfenced(cluster: &mut Cluster, seed: u64) {
    for _ in 0..1_000 {
        cluster.simulation.run_for(Duration::from_millis(10));
        if all_brokers_unfenced(cluster) {
            return;
        }
    }
    panic!("seed {seed}: not all brokers were unfenced");
}

fn read_meta_properties(cluster: &Cluster, member: usize) -> String {
    let disk = cluster.simulation.disk(cluster.process(member));
    let content = disk
        .read(Path::new(META_PROPERTIES))
        .expect("meta.properties");
    String::from_utf8(content).expect("text")
}

fn cluster_id(meta: &str) -> Option<&str> {
    meta.lines()
        .find_map(|line| line.strip_prefix("cluster.id="))
}

#[test]
fn new_nodes_persist_the_same_cluster_id() {
    for seed in 0..20 {
        let mut cluster = new_cluster(seed);
        start_all(&mut cluster);
        run_until_unfenced(&mut cluster, seed);
        let metas: Vec<_> = (0..NODES)
            .map(|member| read_meta_properties(&cluster, member))
            .collect();
        let ids: BTreeSet<_> = metas.iter().map(|meta| cluster_id(meta)).collect();
        assert_eq!(ids.len(), 1, "seed {seed}: {metas:?}");
        assert!(ids.iter().all(Option::is_some), "seed {seed}: {metas:?}");
    }
}

#[test]
fn crashes_during_bootstrap_still_produce_one_cluster_id() {
    for seed in 0..20 {
        let mut cluster = new_cluster(seed);
        start_all(&mut cluster);
        for round in 0..3_usize {
            let delay_ms = cluster.simulation.random().below(60);
            cluster.simulation.run_for(Duration::from_millis(delay_ms));
            let member = (seed as usize + round) % NODES;
            cluster.crash(member, Crash::Machine);
            cluster.start(member).expect("the node restarts");
        }
        run_until_unfenced(&mut cluster, seed);
        let metas: Vec<_> = (0..NODES)
            .map(|member| read_meta_properties(&cluster, member))
            .collect();
        let ids: BTreeSet<_> = metas.iter().map(|meta| cluster_id(meta)).collect();
        assert_eq!(ids.len(), 1, "seed {seed}: {metas:?}");
    }
}

#[test]
fn new_cluster_does_not_bootstrap_until_all_voters_have_started() {
    let mut cluster = new_cluster(1);
    cluster.start(0).expect("the node starts");
    cluster.start(1).expect("the node starts");
    cluster.simulation.run_for(Duration::from_secs(30));
    assert_eq!(cluster_id(&read_meta_properties(&cluster, 0)), None);
    cluster.start(2).expect("the node starts");
    run_until_unfenced(&mut cluster, 1);
}

#[test]
fn log_directory_of_another_cluster_is_rejected() {
    let mut cluster = new_cluster(2);
    start_all(&mut cluster);
    run_until_unfenced(&mut cluster, 2);
    cluster.crash(2, Crash::Process);
    let other = read_meta_properties(&cluster, 2).replace("cluster.id=", "cluster.id=other-");
    let disk = cluster.simulation.disk(cluster.process(2));
    disk.write_atomically(Path::new(META_PROPERTIES), other.as_bytes())
        .expect("written");
    let error = cluster.start(2).expect_err("startup fails");
    assert!(error.contains("cluster"), "{error}");
}

#[test]
fn all_nodes_shut_down_one_by_one() {
    for seed in 0..5 {
        let mut cluster = new_cluster(seed);
        start_all(&mut cluster);
        run_until_unfenced(&mut cluster, seed);
        for member in 0..NODES {
            // When the last two nodes stop, there is no controller majority to transfer their
            // leaderships.
            let stopped = cluster.stop(member, Duration::from_secs(10));
            assert!(stopped, "seed {seed}: node {member} did not stop");
        }
    }
}

#[test]
fn unregistered_broker_exits_after_registration_timeout() {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: "initial.broker.registration.timeout.ms=5000\n".to_owned(),
        simulation: SimulationSettings::default(),
    });
    // One of three controllers cannot form a quorum.
    cluster.start(0).expect("the node starts");
    cluster.simulation.run_for(Duration::from_millis(4_900));
    let process = cluster.process(0);
    assert_eq!(cluster.simulation.exited(process), None);
    cluster.simulation.run_for(Duration::from_millis(200));
    let reason = cluster
        .simulation
        .exited(process)
        .expect("the node has exited");
    let setting = "initial.broker.registration.timeout.ms=5000";
    assert!(reason.contains(setting), "{reason}");
}

#[test]
fn registered_broker_keeps_running_without_controller_quorum() {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: "initial.broker.registration.timeout.ms=5000\n".to_owned(),
        simulation: SimulationSettings::default(),
    });
    start_all(&mut cluster);
    run_until_unfenced(&mut cluster, 0);
    for member in [1, 2] {
        cluster.crash(member, Crash::Process);
    }
    cluster.simulation.run_for(Duration::from_secs(20));
    let process = cluster.process(0);
    assert_eq!(cluster.simulation.exited(process), None);
}

/// Crashes two of three nodes, and returns whether the third shuts down within `limit`.
fn last_node_stops_within(properties: &str, limit: Duration) -> bool {
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: properties.to_owned(),
        simulation: SimulationSettings::default(),
    });
    start_all(&mut cluster);
    run_until_unfenced(&mut cluster, 0);
    for member in [1, 2] {
        cluster.crash(member, Crash::Process);
    }
    cluster.simulation.run_for(Duration::from_millis(100));
    cluster.stop(0, limit)
}

#[test]
fn broker_without_controlled_shutdown_stops_immediately() {
    let limit = Duration::from_secs(1);
    assert!(
        !last_node_stops_within("", limit),
        "it waits for a controller"
    );
    assert!(last_node_stops_within(
        "controlled.shutdown.enable=false\n",
        limit
    ));
}
