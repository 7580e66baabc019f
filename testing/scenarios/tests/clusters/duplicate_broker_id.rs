//! A second process uses the ID of a running broker with different log directories, as happens when
//! a configuration is copied.

use std::time::Duration;

use environment_sim::{Crash, SimulationSettings};
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

const CONTROLLER: usize = 0;
const BROKER: usize = 2;
const DUPLICATE: usize = 3;
/// The default of `broker.session.timeout.ms`.
const SESSION_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Starts a controller, two brokers, and a second process with the ID of the last broker.
fn start_with_duplicate(seed: u64) -> Cluster {
    let settings = ClusterSettings {
        nodes: 4,
        properties: String::new(),
        simulation: SimulationSettings {
            seed,
            ..SimulationSettings::default()
        },
    };
    let mut cluster = Cluster::with_controllers(&settings, 1);
    cluster.copy_node_id(DUPLICATE, BROKER);
    for member in [CONTROLLER, 1, BROKER] {
        cluster.start(member).expect("the node starts");
    }
    assert!(wait_for_owner(
        &mut cluster,
        BROKER,
        Duration::from_secs(20)
    ));
    cluster.start(DUPLICATE).expect("the duplicate starts");
    cluster
}

/// Returns the node that holds the unfenced registration for the duplicated ID.
fn id_owner(cluster: &Cluster) -> Option<usize> {
    let controller = cluster.controller(CONTROLLER)?;
    let image = controller.image();
    let id = i32::try_from(BROKER + 1).expect("a small number");
    let registered = image.broker(BrokerId(id)).filter(|it| !it.fenced)?;
    let host = &registered.endpoints.first()?.host;
    [BROKER, DUPLICATE]
        .into_iter()
        .find(|member| **host == *format!("n{}", member + 1))
}

/// Runs until `member` owns the ID. Returns `false` on timeout.
fn wait_for_owner(cluster: &mut Cluster, member: usize, limit: Duration) -> bool {
    let end = cluster.simulation.now() + limit;
    while cluster.simulation.now() < end {
        if id_owner(cluster) == Some(member) {
            return true;
        }
        cluster.simulation.run_for(POLL_INTERVAL);
    }
    false
}

#[test]
fn running_broker_keeps_id_despite_disconnects_and_pauses() {
    for seed in 0..5 {
        let mut cluster = start_with_duplicate(seed);
        let (controller, broker) = (cluster.process(CONTROLLER), cluster.process(BROKER));
        for round in 0..20 {
            match round % 5 {
                0 => cluster.simulation.pause(broker, SESSION_TIMEOUT / 2),
                _ => cluster.simulation.break_links(controller, broker),
            }
            for _ in 0..100 {
                cluster.simulation.run_for(POLL_INTERVAL);
                assert_ne!(id_owner(&cluster), Some(DUPLICATE), "seed {seed}, {round}");
            }
        }
        assert!(wait_for_owner(&mut cluster, BROKER, SESSION_TIMEOUT));
    }
}

#[test]
fn restarted_broker_regains_id_before_duplicate_can_take_it() {
    for seed in 0..5 {
        let mut cluster = start_with_duplicate(seed);
        cluster.crash(BROKER, Crash::Process);
        cluster.simulation.run_for(Duration::from_millis(100));
        cluster.start(BROKER).expect("the node restarts");
        let is_immediate = wait_for_owner(&mut cluster, BROKER, SESSION_TIMEOUT / 3);
        assert!(is_immediate, "seed {seed}");
        cluster.simulation.run_for(Duration::from_secs(1));
        cluster.crash(BROKER, Crash::Process);
        let is_early = wait_for_owner(&mut cluster, DUPLICATE, SESSION_TIMEOUT / 2);
        assert!(!is_early, "seed {seed}");
        assert!(
            wait_for_owner(&mut cluster, DUPLICATE, SESSION_TIMEOUT),
            "seed {seed}"
        );
    }
}
