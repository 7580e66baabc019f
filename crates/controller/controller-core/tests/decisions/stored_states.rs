//! Partition states that this controller would not write, but may find in stored metadata.

use controller_core::{
    ElectionType, PartitionsToElect, ReassignmentTarget, decide_alter_reassignments,
    decide_elect_leaders, decide_fence,
};
use metadata::records::{PartitionChangeRecord, PartitionRecord};
use settings::BalancerMode;
use types::{LeaderEpoch, PartitionEpoch, PartitionIndex};

use crate::balancer_snapshots::snapshot;
use crate::cluster::{Random, Simulation, ids};

fn random_subset(random: &mut Random, of: &[i32]) -> Vec<i32> {
    let mut subset = of.to_vec();
    random.shuffle(&mut subset);
    subset.truncate(random.next_below(of.len() + 1));
    subset
}

fn random_partition(random: &mut Random) -> PartitionRecord {
    let brokers = [1, 2, 3, 4, 1, 9];
    let replicas = random_subset(random, &brokers);
    let mut list = |odds| match (random.one_in(odds), random.one_in(10)) {
        (false, _) => Vec::new(),
        (true, false) => random_subset(random, &replicas),
        (true, true) => random_subset(random, &brokers),
    };
    PartitionRecord {
        isr: list(1),
        adding_replicas: list(3),
        removing_replicas: list(3),
        eligible_leader_replicas: Some(list(3)),
        last_known_elr: Some(list(2)),
        leader: list(1).pop().unwrap_or(-1),
        leader_recovery_state: random.one_in(5).into(),
        leader_epoch: if random.one_in(20) { i32::MAX } else { 0 },
        partition_epoch: if random.one_in(20) { i32::MAX } else { 0 },
        replicas,
        ..PartitionRecord::default()
    }
}

/// Returns four brokers with a topic `t` of arbitrary partitions.
fn random_cluster(random: &mut Random) -> Simulation {
    let mut simulation = Simulation::with_brokers(4);
    simulation.checks_invariants = false;
    simulation.create_topic("t", &[1, 2, 3], 1 + random.next_below(3));
    let topic_id = simulation.image.topic("t").expect("created").id;
    let mut stored = decide_fence(simulation.cluster(), &[]);
    for partition_id in 1..8 {
        let partition = PartitionRecord {
            topic_id,
            partition_id,
            ..random_partition(random)
        };
        stored.records.push(partition.into());
    }
    simulation.apply(stored);
    simulation
}

/// `Simulation::apply` asserts that each decision can be replayed and raises the epochs.
#[test]
fn decisions_on_arbitrary_partitions_can_be_replayed() {
    for seed in 0..500 {
        let random = &mut Random(seed);
        let mut simulation = random_cluster(random);
        for _ in 0..12 {
            let broker = *random.pick(&[1, 2, 3, 4]).expect("not empty");
            match random.next_below(7) {
                0 => simulation.fence(&[broker]),
                1 => simulation.restart_cleanly(broker),
                2 => simulation.restart_uncleanly(broker),
                3 => simulation.time_out_recoveries(),
                4 => {
                    let recoveries = Default::default();
                    let kind = [ElectionType::Preferred, ElectionType::Unclean(&recoveries)]
                        [random.next_below(2)];
                    let decision =
                        decide_elect_leaders(simulation.cluster(), kind, &PartitionsToElect::All);
                    simulation.apply(decision);
                }
                _ => {
                    let targets = Vec::from_iter((1..8).map(|index| {
                        ReassignmentTarget {
                            topic: "t".to_owned(),
                            partition: PartitionIndex(index),
                            replicas: random
                                .one_in(2)
                                .then(|| ids(&random_subset(random, &[1, 2, 3, 4]))),
                        }
                    }));
                    let decision = decide_alter_reassignments(simulation.cluster(), &targets, true);
                    simulation.apply(decision);
                }
            }
        }
    }
}

#[test]
fn balancer_plans_around_arbitrary_partitions() {
    let mut moves = 0;
    for seed in 0..1000 {
        let random = &mut Random(seed);
        let mut snapshot = snapshot(&random_cluster(random), BalancerMode::Repair);
        snapshot.config.repair_after = std::time::Duration::ZERO;
        moves += snapshot.plan().moves.len() + snapshot.advise().moves.len();
    }
    assert!(moves > 100, "{moves} moves");
}

#[test]
fn change_of_partition_with_exhausted_epoch_is_replay_error() {
    let partition = random_cluster(&mut Random(0)).partition("t");
    let election = PartitionChangeRecord {
        leader: 2,
        ..PartitionChangeRecord::default()
    };
    for (leader_epoch, partition_epoch) in [(i32::MAX, 0), (0, i32::MAX)] {
        let mut partition = (*partition).clone();
        partition.leader_epoch = LeaderEpoch(leader_epoch);
        partition.partition_epoch = PartitionEpoch(partition_epoch);
        assert!(partition.with_change(&election).is_err());
    }
}
