//! ISR shrinking and expansion, and `min.insync.replicas`.

use std::time::Duration;

use crate::workload_fixture::{NODES, WorkloadFixture, member_index, seeds};
use environment_sim::{Crash, NetworkSettings};

/// Finds a partition whose leader is not on the active controller's node. Returns the partition,
/// the leader and the third node.
fn partition_not_led_by_controller(fixture: &WorkloadFixture) -> Option<(i32, usize, usize)> {
    let active = fixture.active_controller()?;
    let with_other_leader = |partition: i32| {
        let leader = member_index(fixture.partition(partition)?.leader);
        let third = (0..NODES).find(|node| *node != active && *node != leader)?;
        (leader != active).then_some((partition, leader, third))
    };
    (0..3).find_map(with_other_leader)
}

#[test]
fn lagging_follower_leaves_and_rejoins_isr() {
    for seed in seeds(5) {
        let min_isr = [("min.insync.replicas", "2")];
        let mut fixture = WorkloadFixture::start(seed, NetworkSettings::default(), "", &min_isr);
        fixture.wait_for_acks(30, "at first");
        for partition in 0..3 {
            fixture.wait_for_partition("a full ISR", partition, |it| it.in_sync.len() == NODES);
        }
        let (partition, leader, third) =
            partition_not_led_by_controller(&fixture).expect("a suitable partition");
        let (one, other) = (
            fixture.cluster.process(leader),
            fixture.cluster.process(third),
        );
        fixture.cluster.simulation.partition_one_way(one, other);
        fixture.cluster.simulation.partition_one_way(other, one);
        fixture.wait_for_partition("a smaller ISR", partition, |it| it.in_sync.len() == 2);
        let after = fixture.partition(partition).expect("the partition exists");
        assert!(
            member_index(after.leader) == leader
                && !after.in_sync.iter().any(|it| member_index(*it) == third)
        );
        fixture.wait_for_acks(60, "without the lagging follower");
        fixture.cluster.simulation.heal();
        fixture.wait_for_partition("a full ISR again", partition, |it| {
            it.in_sync.len() == NODES
        });
        fixture.wait_for_acks(30, "in the end");
        fixture.finish_without_violations();
    }
}

#[test]
fn partition_below_min_isr_accepts_no_writes() {
    for seed in seeds(5) {
        let min_isr = [("min.insync.replicas", "3")];
        let mut fixture = WorkloadFixture::start(seed, NetworkSettings::default(), "", &min_isr);
        fixture.wait_for_acks(30, "at first");
        fixture.cluster.crash(2, Crash::Process);
        for partition in 0..3 {
            fixture.wait_for_partition("a smaller ISR", partition, |it| it.in_sync.len() == 2);
        }
        fixture.cluster.simulation.run_for(Duration::from_secs(6));
        let lengths = |fixture: &WorkloadFixture| {
            let length = |(node, partition)| {
                let log =
                    fixture
                        .cluster
                        .log_on_disk(node, crate::workload_fixture::TOPIC, partition);
                log.expect("a readable disk").map_or(0, |log| log.len())
            };
            let replicas = (0..2).flat_map(|node| (0..3).map(move |partition| (node, partition)));
            replicas.map(length).collect::<Vec<_>>()
        };
        let before = (lengths(&fixture), fixture.workload.summary());
        fixture.cluster.simulation.run_for(Duration::from_secs(6));
        let after = (lengths(&fixture), fixture.workload.summary());
        assert_eq!(before.0, after.0, "seed {seed}: something was appended");
        assert_eq!(before.1.acknowledged, after.1.acknowledged);
        assert_eq!(before.1.read, after.1.read);
        let rejected = "plain producer: NotEnoughReplicas";
        assert!(before.1.errors.get(rejected) < after.1.errors.get(rejected));
        fixture.restart(2);
        fixture.wait_for_acks(60, "after the restart");
        fixture.finish_without_violations();
    }
}
