//! After all replicas restart uncleanly or from backups, the replica with the most complete log is
//! elected.

use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, Store, WORKLOAD_TOPIC, member_index, seeds, workload_settings};

const NODES: usize = 3;

fn start_cluster(seed: u64, store: Store) -> Fixture {
    start_cluster_with(seed, store, "highwater.recovery.wait.ms=5000")
}

fn start_cluster_with(seed: u64, store: Store, properties: &str) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, store.layout(NODES, NODES), properties);
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[("min.insync.replicas", "2")]));
    fixture.wait_for_acks(50);
    wait_for_full_isr(&mut fixture);
    write_to_all_partitions(&mut fixture);
    fixture
}

fn write_to_all_partitions(fixture: &mut Fixture) {
    let acknowledged = |fixture: &Fixture| {
        let acknowledged_records = fixture.workload().summary().acknowledged;
        [0, 1, 2].map(|partition| {
            acknowledged_records
                .keys()
                .filter(|it| it.0 == partition)
                .count()
        })
    };
    let before = acknowledged(fixture);
    for _ in 0..100 {
        fixture.wait_for_acks(50);
        if before
            .iter()
            .zip(acknowledged(fixture))
            .all(|(before, now)| now > before + 20)
        {
            return;
        }
    }
    panic!("seed {}: a partition takes no records", fixture.seed);
}

fn wait_for_full_isr(fixture: &mut Fixture) {
    for partition in 0..3 {
        fixture.wait_for_partition("a full ISR", partition, |it| it.in_sync.len() == NODES);
    }
}

fn copy_disks(fixture: &Fixture) -> Vec<DiskCopy> {
    (0..NODES).map(|node| fixture.disk(node).copy()).collect()
}

/// Simulates a power failure of all machines. Only the replica of partition 0 at index `survivor`
/// keeps its latest records. Returns the leader, the complete follower and the other follower.
fn simulate_power_failure(fixture: &mut Fixture, survivor: usize) -> [usize; 3] {
    let partition = fixture.partition(WORKLOAD_TOPIC, 0);
    assert_eq!(partition.leader, partition.replicas[0]);
    let [leader, complete, other] =
        [0, survivor, NODES - survivor].map(|it| member_index(partition.replicas[it]));
    let older = copy_disks(fixture);
    write_to_all_partitions(fixture);
    for node in 0..NODES {
        fixture.cluster.crash(node, Crash::Process);
    }
    fixture
        .disk(complete)
        .restore(&fixture.disk(complete).copy());
    for node in [leader, other] {
        fixture.disk(node).restore(&older[node]);
    }
    fixture.run_for_secs(20);
    [leader, complete, other]
}

/// Starts both followers, and asserts that the partition stays offline while the old leader is
/// down.
fn start_followers(fixture: &mut Fixture, [_, complete, other]: [usize; 3]) {
    fixture.start_node(complete);
    fixture.start_node(other);
    fixture.wait_for_partition("no leader", 0, |it| !it.has_leader());
    fixture.run_for_secs(10);
    assert!(!fixture.partition(WORKLOAD_TOPIC, 0).has_leader());
}

fn assert_nothing_lost(mut fixture: Fixture) {
    wait_for_full_isr(&mut fixture);
    fixture.wait_for_acks(50);
    fixture.assert_fully_replicated();
}

fn on_both_stores(test: impl Fn(Fixture)) {
    for seed in seeds(2) {
        test(start_cluster(seed, Store::Kraft));
        test(start_cluster(seed, Store::Zookeeper));
    }
}

#[test]
fn power_failure_loses_nothing_if_one_follower_kept_its_records() {
    for survivor in [1, 2] {
        on_both_stores(|mut fixture| {
            let nodes = simulate_power_failure(&mut fixture, survivor);
            start_followers(&mut fixture, nodes);
            fixture.start_node(nodes[0]);
            assert_nothing_lost(fixture);
        });
    }
}

#[test]
fn last_leader_waits_for_late_follower_that_kept_its_records() {
    for store in [Store::Kraft, Store::Zookeeper] {
        let mut fixture = start_cluster_with(1, store, "");
        let [leader, complete, other] = simulate_power_failure(&mut fixture, 1);
        fixture.start_node(leader);
        fixture.start_node(other);
        fixture.run_for_secs(40);
        fixture.start_node(complete);
        assert_nothing_lost(fixture);
    }
}

#[test]
fn last_leader_with_empty_disk_is_not_elected() {
    on_both_stores(|mut fixture| {
        let nodes = simulate_power_failure(&mut fixture, 2);
        fixture.disk(nodes[0]).wipe();
        start_followers(&mut fixture, nodes);
        fixture.start_node(nodes[0]);
        assert_nothing_lost(fixture);
    });
}

#[test]
fn unclean_recovery_resumes_after_controller_restart() {
    on_both_stores(|mut fixture| {
        let nodes @ [leader, complete, other] = simulate_power_failure(&mut fixture, 1);
        start_followers(&mut fixture, nodes);
        // A new controller lacks the report of the other follower.
        for node in [other, complete] {
            fixture.cluster.crash(node, Crash::Process);
        }
        fixture.run_for_secs(20);
        fixture.start_node(complete);
        fixture.start_node(leader);
        fixture.wait_for_partition("no complete replica", 0, |it| it.has_no_complete_replica());
        fixture.run_for_secs(2);
        assert!(!fixture.partition(WORKLOAD_TOPIC, 0).has_leader());
        let controller = fixture.active_controller();
        fixture.cluster.crash(controller, Crash::Process);
        fixture.start_node(controller);
        fixture.wait_for_partition("a leader", 0, |it| it.has_leader());
        let elected = fixture.partition(WORKLOAD_TOPIC, 0).leader;
        assert_eq!(member_index(elected), complete, "seed {}", fixture.seed);
        fixture.start_node(other);
        assert_nothing_lost(fixture);
    });
}

#[test]
fn newest_log_wins_when_replicas_are_restored_from_different_backups() {
    on_both_stores(|mut fixture| {
        let log = |fixture: &Fixture, node| {
            fixture
                .log(node, WORKLOAD_TOPIC, 0)
                .expect("it has a replica")
        };
        let mut backups = Vec::new();
        for node in 0..NODES {
            write_to_all_partitions(&mut fixture);
            fixture.stop_node(node);
            backups.push((fixture.disk(node).copy(), log(&fixture, node)));
            fixture.start_node(node);
            wait_for_full_isr(&mut fixture);
        }
        for (node, (copy, _)) in backups.iter().enumerate() {
            fixture.cluster.crash(node, Crash::Process);
            fixture.disk(node).restore(copy);
            fixture.declare_restore(node);
        }
        fixture.run_for_secs(20);
        fixture.start_node(2);
        fixture.start_node(0);
        fixture.wait_for_partition("the metadata", 0, |_| true);
        fixture.start_node(1);
        fixture.wait_for_partition("a leader change", 0, |it| it.in_sync.len() < NODES);
        wait_for_full_isr(&mut fixture);
        for node in 0..NODES {
            let is_complete = log(&fixture, node).starts_with(&backups[2].1);
            assert!(is_complete, "seed {}, node {node}", fixture.seed);
        }
    });
}
