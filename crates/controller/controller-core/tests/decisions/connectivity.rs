//! Followers that cannot reach a live leader.

use controller_core::{
    Connectivity, DirectoryAssignment, Suspicion, decide_assign_replicas_to_directories,
    decide_preferred_leaders, decide_unreachable_leaders,
};
use types::PartitionIndex;

use crate::cluster::{Simulation, id};

const INITIAL_STATE: &str = "leader 1 in sync [1,2,3] eligible []";

fn three_replicas(min_isr: usize) -> Simulation {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], min_isr);
    simulation
}

/// Builds confirmed reports from `broken_links`, a list of (reporter, unreachable broker) pairs.
fn connectivity(alive: &[i32], broken_links: &[(i32, i32)]) -> Connectivity {
    let reports = |&broker: &i32| {
        let reported = broken_links.iter().filter(|(from, _)| *from == broker);
        (
            id(broker),
            reported
                .map(|(_, to)| (id(*to), Suspicion::Confirmed))
                .collect(),
        )
    };
    Connectivity {
        reports: alive.iter().map(reports).collect(),
        ..Connectivity::default()
    }
}

/// Handles a heartbeat from broker 2 and returns the partition's state.
fn state_after_heartbeat(simulation: &mut Simulation, connectivity: &Connectivity) -> String {
    let decision = decide_unreachable_leaders(simulation.cluster(), connectivity, id(2));
    simulation.apply(decision);
    simulation.partition_state("t")
}

#[test]
fn leadership_moves_only_if_isr_would_fall_below_minimum() {
    let both = connectivity(&[1, 2, 3], &[(2, 1), (3, 1)]);
    let states =
        [1, 2, 3].map(|min_isr| state_after_heartbeat(&mut three_replicas(min_isr), &both));
    let expected = [
        "leader 1 in sync [1] eligible []",
        "leader 2 in sync [2,3] eligible []",
        INITIAL_STATE,
    ];
    assert_eq!(states, expected);
}

#[test]
fn leader_is_kept_if_moving_leadership_would_not_help() {
    let mut unconfirmed = connectivity(&[1, 2, 3], &[(2, 1)]);
    unconfirmed
        .reports
        .insert(id(3), [(id(1), Suspicion::Recent)].into());
    let dead_leader = connectivity(&[2, 3], &[(2, 1)]);
    let dead_follower = connectivity(&[1, 2], &[(2, 1)]);
    let no_links = connectivity(&[1, 2, 3], &[(2, 1), (3, 1), (3, 2)]);
    for reports in [unconfirmed, dead_leader, dead_follower, no_links] {
        assert_eq!(
            state_after_heartbeat(&mut three_replicas(2), &reports),
            INITIAL_STATE,
            "{reports:?}"
        );
    }
}

#[test]
fn unreachable_leader_is_replaced_by_isr_member() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 3, 2], 2);
    simulation.alter_isr("t", &[1, 2]);
    let reports = connectivity(&[1, 2, 3], &[(2, 1), (3, 1)]);
    assert_eq!(
        state_after_heartbeat(&mut simulation, &reports),
        "leader 2 in sync [2] eligible [1]"
    );
}

#[test]
fn replica_in_lost_directory_does_not_take_over() {
    let mut simulation = three_replicas(2);
    let lost = DirectoryAssignment {
        directory: metadata::LOST_DIRECTORY,
        topic: simulation.image.topic("t").expect("it exists").id,
        partition: PartitionIndex(0),
    };
    let (cluster, epoch) = (simulation.cluster(), simulation.epoch(2));
    let decision = decide_assign_replicas_to_directories(cluster, id(2), epoch, &[lost]);
    simulation.apply(decision.expect("the current epoch"));
    simulation.alter_isr("t", &[1, 2, 3]);
    let reports = connectivity(&[1, 2, 3], &[(2, 1), (3, 1)]);
    assert_eq!(
        state_after_heartbeat(&mut simulation, &reports),
        "leader 3 in sync [2,3] eligible []"
    );
}

#[test]
fn unreachable_preferred_leader_is_not_restored() {
    let mut simulation = three_replicas(2);
    let reports = connectivity(&[1, 2, 3], &[(2, 1), (3, 1)]);
    state_after_heartbeat(&mut simulation, &reports);
    simulation.alter_isr("t", &[1, 2, 3]);
    let elected = |reports| {
        decide_preferred_leaders(simulation.cluster(), reports, 10)
            .outcome
            .elected
    };
    let healed = connectivity(&[1, 2, 3], &[]);
    assert_eq!((elected(&reports), elected(&healed)), (0, 1));
}

#[test]
fn transaction_coordinator_moves_to_fully_connected_broker() {
    const TOPIC: &str = "__transaction_state";
    for (replicas, broken_link) in [([1, 3, 4], (2, 1)), ([2, 3, 4], (2, 1))] {
        let mut simulation = Simulation::with_brokers(4);
        simulation.create_topic(TOPIC, &replicas, 2);
        let reports = connectivity(&[1, 2, 3, 4], &[broken_link]);
        simulation.apply(decide_unreachable_leaders(
            simulation.cluster(),
            &reports,
            id(2),
        ));
        let partition = simulation.partition(TOPIC);
        assert_eq!((partition.leader, partition.in_sync.len()), (id(3), 3));
        let preferred = decide_preferred_leaders(simulation.cluster(), &reports, 10);
        assert_eq!(preferred.outcome.elected, 0);
    }
}
