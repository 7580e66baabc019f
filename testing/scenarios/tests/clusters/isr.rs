//! ISR shrinking and expansion, and `min.insync.replicas`.

use environment_sim::Crash;
use scenarios::{Fixture, Layout, WORKLOAD_TOPIC, member_index, seeds, workload_settings};

const NODES: usize = 3;

/// Finds a partition whose leader is not on the active controller's node. Returns the partition,
/// the leader and the third node.
fn partition_not_led_by_controller(fixture: &Fixture) -> Option<(i32, usize, usize)> {
    let active = fixture.find_active_controller()?;
    let with_other_leader = |partition: i32| {
        let leader = member_index(fixture.find_partition(WORKLOAD_TOPIC, partition)?.leader);
        let third = (0..NODES).find(|node| *node != active && *node != leader)?;
        (leader != active).then_some((partition, leader, third))
    };
    (0..3).find_map(with_other_leader)
}

#[test]
fn lagging_follower_leaves_and_rejoins_isr() {
    for seed in seeds(5) {
        let min_isr = [("min.insync.replicas", "2")];
        let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
        fixture.start_nodes();
        fixture.start_workload(workload_settings(3, NODES, &min_isr));
        fixture.wait_for_acks(30);
        for partition in 0..3 {
            fixture.wait_for_partition("a full ISR", partition, |it| it.in_sync.len() == NODES);
        }
        let (partition, leader, third) =
            partition_not_led_by_controller(&fixture).expect("a suitable partition");
        fixture.disconnect(leader, third);
        fixture.wait_for_partition("a smaller ISR", partition, |it| it.in_sync.len() == 2);
        let after = fixture.partition(WORKLOAD_TOPIC, partition);
        assert!(
            member_index(after.leader) == leader
                && !after.in_sync.iter().any(|it| member_index(*it) == third)
        );
        fixture.wait_for_acks(60);
        fixture.heal();
        fixture.wait_for_partition("a full ISR again", partition, |it| {
            it.in_sync.len() == NODES
        });
        fixture.wait_for_acks(30);
        fixture.assert_fully_replicated();
    }
}

#[test]
fn partition_below_min_isr_accepts_no_writes() {
    for seed in seeds(5) {
        let min_isr = [("min.insync.replicas", "3")];
        let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
        fixture.start_nodes();
        fixture.start_workload(workload_settings(3, NODES, &min_isr));
        fixture.wait_for_acks(30);
        fixture.cluster.crash(2, Crash::Process);
        for partition in 0..3 {
            fixture.wait_for_partition("a smaller ISR", partition, |it| it.in_sync.len() == 2);
        }
        fixture.run_for_secs(6);
        let lengths = |fixture: &Fixture| {
            let length = |(node, partition)| {
                fixture
                    .log(node, WORKLOAD_TOPIC, partition)
                    .map_or(0, |log| log.len())
            };
            let replicas = (0..2).flat_map(|node| (0..3).map(move |partition| (node, partition)));
            replicas.map(length).collect::<Vec<_>>()
        };
        let before = (lengths(&fixture), fixture.workload().summary());
        fixture.run_for_secs(6);
        let after = (lengths(&fixture), fixture.workload().summary());
        assert_eq!(before.0, after.0, "seed {seed}: something was appended");
        assert_eq!(before.1.acknowledged, after.1.acknowledged);
        assert_eq!(before.1.read, after.1.read);
        let rejected = "plain producer: NotEnoughReplicas";
        assert!(before.1.errors.get(rejected) < after.1.errors.get(rejected));
        fixture.start_node(2);
        fixture.wait_for_acks(60);
        fixture.assert_fully_replicated();
    }
}
