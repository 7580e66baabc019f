//! After all replicas restart uncleanly or from backups, the replica with the most complete log is
//! elected.

use std::time::Duration;

use environment_sim::{Crash, DiskCopy, NetworkSettings, SimDisk, SimZookeeperSettings};
use simulator::{Cluster, ClusterSettings};

use crate::workload_fixture::{NODES, TOPIC, WorkloadFixture, member_index, seeds};

#[derive(Clone, Copy)]
enum MetadataStore {
    Kraft,
    Zookeeper,
}

fn start_cluster(seed: u64, store: MetadataStore) -> WorkloadFixture {
    let cluster = |settings: &ClusterSettings| match store {
        MetadataStore::Zookeeper => {
            Cluster::on_zookeeper(settings, SimZookeeperSettings::default())
        }
        MetadataStore::Kraft => Cluster::new(settings),
    };
    let configs = [("min.insync.replicas", "2")];
    let mut fixture =
        WorkloadFixture::start_with(seed, NetworkSettings::default(), "", &configs, "", cluster);
    fixture.wait_for_acks(50, "the cluster forms");
    wait_for_full_isr(&mut fixture);
    write_to_all_partitions(&mut fixture);
    fixture
}

fn write_to_all_partitions(fixture: &mut WorkloadFixture) {
    let acknowledged = |fixture: &WorkloadFixture| {
        let acknowledged_records = fixture.workload.summary().acknowledged;
        [0, 1, 2].map(|partition| {
            acknowledged_records
                .keys()
                .filter(|it| it.0 == partition)
                .count()
        })
    };
    let before = acknowledged(fixture);
    for _ in 0..100 {
        fixture.wait_for_acks(50, "records in all partitions");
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

fn wait_for_full_isr(fixture: &mut WorkloadFixture) {
    for partition in 0..3 {
        fixture.wait_for_partition("a full ISR", partition, |it| it.in_sync.len() == NODES);
    }
}

fn disk(fixture: &WorkloadFixture, node: usize) -> &SimDisk {
    fixture
        .cluster
        .simulation
        .disk(fixture.cluster.process(node))
}

fn copy_disks(fixture: &WorkloadFixture) -> Vec<DiskCopy> {
    (0..NODES).map(|node| disk(fixture, node).copy()).collect()
}

/// Simulates a power failure of all machines. Only the replica of partition 0 at index `survivor`
/// keeps its latest records. Returns the leader, the complete follower and the other follower.
fn simulate_power_failure(fixture: &mut WorkloadFixture, survivor: usize) -> [usize; 3] {
    let partition = fixture.partition(0).expect("it exists");
    assert_eq!(partition.leader, partition.replicas[0]);
    let [leader, complete, other] =
        [0, survivor, NODES - survivor].map(|it| member_index(partition.replicas[it]));
    let older = copy_disks(fixture);
    write_to_all_partitions(fixture);
    for node in 0..NODES {
        fixture.cluster.crash(node, Crash::Process);
    }
    disk(fixture, complete).restore(&disk(fixture, complete).copy());
    for node in [leader, other] {
        disk(fixture, node).restore(&older[node]);
    }
    fixture.cluster.simulation.run_for(Duration::from_secs(20));
    [leader, complete, other]
}

/// Starts both followers, and asserts that the partition stays offline while the old leader is
/// down.
fn start_followers(fixture: &mut WorkloadFixture, [_, complete, other]: [usize; 3]) {
    fixture.restart(complete);
    fixture.restart(other);
    fixture.wait_for_partition("no leader", 0, |it| !it.has_leader());
    fixture.cluster.simulation.run_for(Duration::from_secs(10));
    assert!(!fixture.partition(0).expect("it exists").has_leader());
}

fn assert_nothing_lost(mut fixture: WorkloadFixture) {
    wait_for_full_isr(&mut fixture);
    fixture.wait_for_acks(50, "after the recovery");
    fixture.finish_without_violations();
}

fn on_both_stores(test: impl Fn(WorkloadFixture)) {
    for seed in seeds(2) {
        test(start_cluster(seed, MetadataStore::Kraft));
        test(start_cluster(seed, MetadataStore::Zookeeper));
    }
}

#[test]
fn power_failure_loses_nothing_if_one_follower_kept_its_records() {
    for survivor in [1, 2] {
        on_both_stores(|mut fixture| {
            let nodes = simulate_power_failure(&mut fixture, survivor);
            start_followers(&mut fixture, nodes);
            fixture.restart(nodes[0]);
            assert_nothing_lost(fixture);
        });
    }
}

#[test]
fn last_leader_with_empty_disk_is_not_elected() {
    on_both_stores(|mut fixture| {
        let nodes = simulate_power_failure(&mut fixture, 2);
        disk(&fixture, nodes[0]).wipe();
        start_followers(&mut fixture, nodes);
        fixture.restart(nodes[0]);
        assert_nothing_lost(fixture);
    });
}

#[test]
fn unclean_recovery_resumes_after_controller_restart() {
    on_both_stores(|mut fixture| {
        let nodes @ [leader, complete, other] = simulate_power_failure(&mut fixture, 1);
        start_followers(&mut fixture, nodes);
        let waiting = fixture.partition(0).expect("it exists");
        let is_last_leader = member_index(waiting.last_known_eligible_leaders[0]) == other;
        let absent = if is_last_leader { leader } else { other };
        fixture.restart(leader);
        // Use steps shorter than a round trip, to stop the node before it can report its log state.
        let has_empty_elr = (0..100_000).any(|_| {
            fixture
                .cluster
                .simulation
                .run_for(Duration::from_micros(20));
            let partition = fixture.partition(0);
            partition.is_some_and(|it| it.eligible_leaders.is_empty())
        });
        assert!(has_empty_elr, "seed {}", fixture.seed);
        fixture.cluster.crash(absent, Crash::Process);
        fixture.cluster.simulation.run_for(Duration::from_secs(2));
        assert!(!fixture.partition(0).expect("it exists").has_leader());
        let controller = fixture
            .active_controller()
            .expect("two nodes are a majority");
        fixture.cluster.crash(controller, Crash::Process);
        fixture.restart(controller);
        fixture.wait_for_partition("a leader", 0, |it| it.has_leader());
        let elected = fixture.partition(0).expect("it exists").leader;
        assert_eq!(member_index(elected), complete, "seed {}", fixture.seed);
        fixture.restart(absent);
        assert_nothing_lost(fixture);
    });
}

#[test]
fn newest_log_wins_when_replicas_are_restored_from_different_backups() {
    on_both_stores(|mut fixture| {
        let log = |fixture: &WorkloadFixture, node| {
            let log = fixture.cluster.log_on_disk(node, TOPIC, 0);
            log.expect("the disk works").expect("it has a replica")
        };
        let mut backups = Vec::new();
        for node in 0..NODES {
            write_to_all_partitions(&mut fixture);
            assert!(fixture.cluster.stop(node, Duration::from_secs(30)));
            backups.push((disk(&fixture, node).copy(), log(&fixture, node)));
            fixture.restart(node);
            wait_for_full_isr(&mut fixture);
        }
        for (node, (copy, _)) in backups.iter().enumerate() {
            fixture.cluster.crash(node, Crash::Process);
            disk(&fixture, node).restore(copy);
        }
        fixture.cluster.simulation.run_for(Duration::from_secs(20));
        fixture.restart(2);
        fixture.restart(0);
        fixture.wait_for_partition("the metadata", 0, |_| true);
        fixture.restart(1);
        fixture.wait_for_partition("a leader change", 0, |it| it.in_sync.len() < NODES);
        wait_for_full_isr(&mut fixture);
        for node in 0..NODES {
            let is_complete = log(&fixture, node).starts_with(&backups[2].1);
            assert!(is_complete, "seed {}, node {node}", fixture.seed);
        }
    });
}
