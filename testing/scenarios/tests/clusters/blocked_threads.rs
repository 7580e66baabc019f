//! Slow and hung flushes do not block the threads that serve requests and send heartbeats.

use std::time::Duration;

use environment_sim::{DiskLatency, SimulationSettings, Thread};
use simulator::checkers::serving_threads_never_flush;
use simulator::{Cluster, ClusterSettings};
use types::BrokerId;

use crate::one_partition::{Fixture, TIMEOUT};

fn start_fixture(properties: &str, flush_messages: &str) -> Fixture {
    let cluster = Cluster::new(&ClusterSettings {
        nodes: 3,
        properties: properties.into(),
        simulation: SimulationSettings::default(),
    });
    let configs = [
        ("cleanup.policy", "delete"),
        ("segment.ms", "3600000"),
        ("flush.messages", flush_messages),
    ];
    let mut fixture = Fixture::in_cluster(cluster, &[1, 2, 3], &configs);
    fixture.put("first", Some("1"));
    fixture
}

fn active_controller(cluster: &Cluster) -> Option<usize> {
    (0..3).find(|member| cluster.controller(*member).is_some_and(|it| it.is_active()))
}

fn set_latency(fixture: &mut Fixture, member: usize, latency: DiskLatency) {
    let process = fixture.cluster.process(member);
    fixture
        .cluster
        .simulation
        .set_disk_latency(process, latency);
}

fn assert_no_violation(fixture: &Fixture) {
    let violations = serving_threads_never_flush(&fixture.cluster.simulation);
    assert_eq!(violations, [""; 0]);
}

#[test]
fn snapshots_on_slow_disk_cause_no_election_or_fencing() {
    let mut fixture = start_fixture("metadata.log.max.snapshot.interval.ms=1000\n", "1000000");
    let controller = fixture.cluster.controller(0).expect("running").clone();
    let (leader, partition) = (controller.leader(), fixture.partition());
    let active = active_controller(&fixture.cluster).expect("an active controller");
    set_latency(
        &mut fixture,
        active,
        DiskLatency::with_flush_time(Duration::from_secs(4)),
    );
    for policy in ["compact,delete", "delete"] {
        fixture.run_for_secs(2);
        fixture.set_cleanup_policy(policy);
        fixture.run_for_secs(10);
    }
    assert_eq!(
        (controller.leader(), fixture.partition()),
        (leader, partition)
    );
    assert_no_violation(&fixture);
}

#[test]
fn broker_stays_registered_while_local_controller_cannot_store_vote() {
    let mut fixture = start_fixture("", "1000000");
    let active = active_controller(&fixture.cluster).expect("an active controller");
    let hung = (active + 2) % 3;
    set_latency(&mut fixture, hung, DiskLatency::HUNG);
    fixture.kill(active);
    fixture.start(active);
    fixture.run_for_secs(15);
    let successor = active_controller(&fixture.cluster).expect("a successor");
    let image = fixture
        .cluster
        .controller(successor)
        .expect("running")
        .image();
    assert!(image.is_active(BrokerId(i32::try_from(hung).expect("small") + 1)));
    assert_no_violation(&fixture);
}

#[test]
fn former_leader_truncates_on_offload_thread() {
    let mut fixture = start_fixture("", "1");
    let (leader, others) = (
        fixture.cluster.process(0),
        [1, 2].map(|it| fixture.cluster.process(it)),
    );
    for other in others {
        fixture.cluster.simulation.partition_one_way(leader, other);
    }
    assert_ne!(fixture.try_put("unreplicated", Some("2")), 0);
    fixture.kill(0);
    fixture.cluster.simulation.heal();
    fixture.cluster.simulation.run_for(TIMEOUT);
    fixture.put("second", Some("3"));
    fixture.start(0);
    fixture.run_for_secs(5);
    fixture.assert_replicas_serve(&["first", "second"]);
    let calls = fixture.cluster.simulation.blocking_flushes().iter();
    let mut paths = calls
        .filter(|it| it.thread == Thread::Offload)
        .flat_map(|it| &it.paths);
    assert!(paths.any(|path| path.ends_with("00000000000000000000.log")));
    assert_no_violation(&fixture);
}

#[test]
fn free_space_metric_is_sampled_in_background() {
    let mut fixture = start_fixture("", "1000000");
    let is_exposed = |fixture: &Fixture| {
        let mut text = metrics::Exposition::default();
        fixture
            .cluster
            .broker(0)
            .expect("running")
            .expose(&mut text);
        let expected = "highwater_log_directory_free_bytes{directory=\"/data\"} 7000";
        text.finish().lines().any(|line| line.starts_with(expected))
    };
    fixture.disk(0).set_free_space(7_000_500_000);
    assert!(!is_exposed(&fixture));
    fixture.run_for_secs(6);
    assert!(is_exposed(&fixture));
}
