//! After all replicas restart uncleanly or from backups, the replica with the most complete log is
//! elected.

use std::time::Duration;

use environment_sim::{Crash, DiskCopy, EnsembleModel, NetworkSettings, SimDisk};
use simulator::{Cluster, ClusterSettings};

use crate::story::{NODES, Story, TOPIC, member, seeds};

fn start_cluster(seed: u64, on_zookeeper: bool) -> Story {
    let cluster = |settings: &ClusterSettings| match on_zookeeper {
        true => Cluster::on_zookeeper(settings, EnsembleModel::default()),
        false => Cluster::new(settings),
    };
    let configs = [("min.insync.replicas", "2")];
    let mut story = Story::begin_with(seed, NetworkSettings::default(), "", &configs, "", cluster);
    story.progress(50, "the cluster forms");
    wait_for_full_isr(&mut story);
    write_to_all_partitions(&mut story);
    story
}

fn write_to_all_partitions(story: &mut Story) {
    let acknowledged = |story: &Story| {
        let places = story.workload.observed().acknowledged;
        [0, 1, 2].map(|partition| places.keys().filter(|it| it.0 == partition).count())
    };
    let before = acknowledged(story);
    for _ in 0..100 {
        story.progress(50, "records in all partitions");
        if before
            .iter()
            .zip(acknowledged(story))
            .all(|(before, now)| now > before + 20)
        {
            return;
        }
    }
    panic!("seed {}: a partition takes no records", story.seed);
}

fn wait_for_full_isr(story: &mut Story) {
    for partition in 0..3 {
        story.until("a full ISR", partition, |it| it.in_sync.len() == NODES);
    }
}

fn disk(story: &Story, node: usize) -> &SimDisk {
    story.cluster.simulation.disk(story.cluster.process(node))
}

fn copy_disks(story: &Story) -> Vec<DiskCopy> {
    (0..NODES).map(|node| disk(story, node).copy()).collect()
}

/// Reboots all machines. Only the replica of partition 0 at index `keeper` keeps its latest records.
/// Returns that partition's leader, the complete follower and the other follower.
fn fail_power(story: &mut Story, keeper: usize) -> [usize; 3] {
    let partition = story.partition(0).expect("it exists");
    assert_eq!(partition.leader, partition.replicas[0]);
    let [leader, complete, other] =
        [0, keeper, NODES - keeper].map(|it| member(partition.replicas[it]));
    let older = copy_disks(story);
    write_to_all_partitions(story);
    for node in 0..NODES {
        story.cluster.crash(node, Crash::Process);
    }
    disk(story, complete).restore(&disk(story, complete).copy());
    for node in [leader, other] {
        disk(story, node).restore(&older[node]);
    }
    story.cluster.simulation.run_for(Duration::from_secs(20));
    [leader, complete, other]
}

/// Starts both followers. The partition waits for the old leader.
fn start_followers(story: &mut Story, [_, complete, other]: [usize; 3]) {
    story.restart(complete);
    story.restart(other);
    story.until("no leader", 0, |it| !it.has_leader());
    story.cluster.simulation.run_for(Duration::from_secs(10));
    assert!(!story.partition(0).expect("it exists").has_leader());
}

fn assert_nothing_lost(mut story: Story) {
    wait_for_full_isr(&mut story);
    story.progress(50, "after the recovery");
    let seed = story.seed;
    assert_eq!(story.end().violations, [""; 0], "seed {seed}");
}

fn on_both_stores(test: impl Fn(Story)) {
    for seed in seeds(2) {
        test(start_cluster(seed, false));
        test(start_cluster(seed, true));
    }
}

#[test]
fn power_failure_loses_nothing_if_one_follower_kept_its_records() {
    for keeper in [1, 2] {
        on_both_stores(|mut story| {
            let nodes = fail_power(&mut story, keeper);
            start_followers(&mut story, nodes);
            story.restart(nodes[0]);
            assert_nothing_lost(story);
        });
    }
}

#[test]
fn last_leader_with_empty_disk_is_not_elected() {
    on_both_stores(|mut story| {
        let nodes = fail_power(&mut story, 2);
        disk(&story, nodes[0]).wipe();
        start_followers(&mut story, nodes);
        story.restart(nodes[0]);
        assert_nothing_lost(story);
    });
}

#[test]
fn recovery_with_missing_replica_survives_controller_restart() {
    on_both_stores(|mut story| {
        let nodes @ [leader, complete, other] = fail_power(&mut story, 1);
        start_followers(&mut story, nodes);
        let waiting = story.partition(0).expect("it exists");
        let is_last_leader = member(waiting.last_known_eligible_leaders[0]) == other;
        let absent = if is_last_leader { leader } else { other };
        story.restart(leader);
        // Steps shorter than a round trip stop the node before it can send a report.
        let has_empty_elr = (0..100_000).any(|_| {
            story.cluster.simulation.run_for(Duration::from_micros(20));
            let partition = story.partition(0);
            partition.is_some_and(|it| it.eligible_leaders.is_empty())
        });
        assert!(has_empty_elr, "seed {}", story.seed);
        story.cluster.crash(absent, Crash::Process);
        story.cluster.simulation.run_for(Duration::from_secs(2));
        assert!(!story.partition(0).expect("it exists").has_leader());
        let controller = story.active().expect("two nodes are a majority");
        story.cluster.crash(controller, Crash::Process);
        story.restart(controller);
        story.until("a leader", 0, |it| it.has_leader());
        let elected = story.partition(0).expect("it exists").leader;
        assert_eq!(member(elected), complete, "seed {}", story.seed);
        story.restart(absent);
        assert_nothing_lost(story);
    });
}

#[test]
fn restore_from_rolling_backups_keeps_newest_copy() {
    on_both_stores(|mut story| {
        let log = |story: &Story, node| {
            let log = story.cluster.log_on_disk(node, TOPIC, 0);
            log.expect("the disk works").expect("it has a replica")
        };
        let mut backups = Vec::new();
        for node in 0..NODES {
            write_to_all_partitions(&mut story);
            assert!(story.cluster.stop(node, Duration::from_secs(30)));
            backups.push((disk(&story, node).copy(), log(&story, node)));
            story.restart(node);
            wait_for_full_isr(&mut story);
        }
        for (node, (copy, _)) in backups.iter().enumerate() {
            story.cluster.crash(node, Crash::Process);
            disk(&story, node).restore(copy);
        }
        story.cluster.simulation.run_for(Duration::from_secs(20));
        story.restart(2);
        story.restart(0);
        story.until("the metadata", 0, |_| true);
        story.restart(1);
        story.until("a leader change", 0, |it| it.in_sync.len() < NODES);
        wait_for_full_isr(&mut story);
        for node in 0..NODES {
            let is_complete = log(&story, node).starts_with(&backups[2].1);
            assert!(is_complete, "seed {}, node {node}", story.seed);
        }
    });
}
