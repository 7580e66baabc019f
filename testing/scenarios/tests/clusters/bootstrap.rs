//! Bootstrapping a multi-node cluster from empty directories, and shutting it down.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::Crash;
use scenarios::{Fixture, Layout};
use types::BrokerId;

const NODES: usize = 3;
const META_PROPERTIES: &str = "/data/meta.properties";

fn new_cluster(seed: u64) -> Fixture {
    Fixture::with_seed(seed, Layout::Combined(NODES), "")
}

/// Returns whether every controller sees all brokers as unfenced.
fn all_brokers_unfenced(fixture: &Fixture) -> bool {
    (0..NODES).all(|member| {
        let image = fixture.cluster.controller(member).map(|it| it.image());
        let serves = |image: &metadata::Image, id: i32| {
            let broker = image.broker(BrokerId(id));
            broker.is_some_and(|broker| !broker.fenced)
        };
        image.is_some_and(|image| (1..=3).all(|id| serves(&image, id)))
    })
}

fn run_until_unfenced(fixture: &mut Fixture) {
    let first_step = Duration::from_millis(10);
    fixture.timeout = Duration::from_secs(10) - first_step;
    fixture.run_for(first_step);
    fixture.wait_until("unfenced brokers", |it| all_brokers_unfenced(it));
}

fn read_meta_properties(fixture: &Fixture, member: usize) -> String {
    let disk = fixture.disk(member);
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
        let mut fixture = new_cluster(seed);
        fixture.start_nodes();
        run_until_unfenced(&mut fixture);
        let metas: Vec<_> = (0..NODES)
            .map(|member| read_meta_properties(&fixture, member))
            .collect();
        let ids: BTreeSet<_> = metas.iter().map(|meta| cluster_id(meta)).collect();
        assert_eq!(ids.len(), 1, "seed {seed}: {metas:?}");
        assert!(ids.iter().all(Option::is_some), "seed {seed}: {metas:?}");
    }
}

#[test]
fn crashes_during_bootstrap_still_produce_one_cluster_id() {
    for seed in 0..20 {
        let mut fixture = new_cluster(seed);
        fixture.start_nodes();
        for round in 0..3_usize {
            let delay_ms = fixture.cluster.simulation.random().below(60);
            fixture.run_for_ms(delay_ms);
            let member = (seed as usize + round) % NODES;
            fixture.cluster.crash(member, Crash::Machine);
            fixture.start_node(member);
        }
        run_until_unfenced(&mut fixture);
        let metas: Vec<_> = (0..NODES)
            .map(|member| read_meta_properties(&fixture, member))
            .collect();
        let ids: BTreeSet<_> = metas.iter().map(|meta| cluster_id(meta)).collect();
        assert_eq!(ids.len(), 1, "seed {seed}: {metas:?}");
    }
}

#[test]
fn new_cluster_does_not_bootstrap_until_all_voters_have_started() {
    let mut fixture = new_cluster(1);
    fixture.start_node(0);
    fixture.start_node(1);
    fixture.run_for_secs(30);
    assert_eq!(cluster_id(&read_meta_properties(&fixture, 0)), None);
    fixture.start_node(2);
    run_until_unfenced(&mut fixture);
}

#[test]
fn log_directory_of_another_cluster_is_rejected() {
    let mut fixture = new_cluster(2);
    fixture.start_nodes();
    run_until_unfenced(&mut fixture);
    fixture.cluster.crash(2, Crash::Process);
    let other = read_meta_properties(&fixture, 2).replace("cluster.id=", "cluster.id=other-");
    let disk = fixture.disk(2);
    disk.write_atomically(Path::new(META_PROPERTIES), other.as_bytes())
        .expect("written");
    let error = fixture.cluster.start(2).expect_err("startup fails");
    assert!(error.contains("cluster"), "{error}");
}

#[test]
fn all_nodes_shut_down_one_by_one() {
    for seed in 0..5 {
        let mut fixture = new_cluster(seed);
        fixture.start_nodes();
        run_until_unfenced(&mut fixture);
        for member in 0..NODES {
            // When the last two nodes stop, there is no controller majority to transfer their
            // leaderships.
            let stopped = fixture.cluster.stop(member, Duration::from_secs(10));
            assert!(stopped, "seed {seed}: node {member} did not stop");
        }
    }
}

#[test]
fn unregistered_broker_exits_after_registration_timeout() {
    let mut fixture = Fixture::new(
        Layout::Combined(NODES),
        "initial.broker.registration.timeout.ms=5000\n",
    );
    // One of three controllers cannot form a quorum.
    fixture.start_node(0);
    fixture.run_for_ms(4_900);
    assert_eq!(fixture.exit_reason(0), None);
    fixture.run_for_ms(200);
    let reason = fixture.exit_reason(0).expect("the node has exited");
    let setting = "initial.broker.registration.timeout.ms=5000";
    assert!(reason.contains(setting), "{reason}");
}

#[test]
fn registered_broker_keeps_running_without_controller_quorum() {
    let mut fixture = Fixture::new(
        Layout::Combined(NODES),
        "initial.broker.registration.timeout.ms=5000\n",
    );
    fixture.start_nodes();
    run_until_unfenced(&mut fixture);
    for member in [1, 2] {
        fixture.cluster.crash(member, Crash::Process);
    }
    fixture.run_for_secs(20);
    assert_eq!(fixture.exit_reason(0), None);
}

/// Crashes two of three nodes, and returns whether the third shuts down within `limit`.
fn last_node_stops_within(properties: &str, limit: Duration) -> bool {
    let mut fixture = Fixture::new(Layout::Combined(NODES), properties);
    fixture.start_nodes();
    run_until_unfenced(&mut fixture);
    for member in [1, 2] {
        fixture.cluster.crash(member, Crash::Process);
    }
    fixture.run_for_ms(100);
    fixture.cluster.stop(0, limit)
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
