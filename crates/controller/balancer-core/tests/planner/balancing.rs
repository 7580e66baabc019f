//! Racks, replica counts and leader counts.

use balancer_core::{Goals, Mover, ObstacleKind, Reason};

use crate::fixture::{Fixture, GIB, ids, kinds};
use crate::oracle::{check_balanced, spread};

#[test]
fn a_fourth_broker_gets_its_share_with_the_fewest_moves() {
    let shapes = [(1, 4), (1, 12), (1, 50), (7, 3), (40, 1), (20, 2), (5, 13)];
    for (topics, partitions) in shapes {
        for factor in 1..=3 {
            let mut fixture = Fixture::new("...");
            fixture.add_striped(topics, partitions, factor);
            fixture.add_broker('.');
            let first = fixture.plan();
            assert!(fixture.converge().is_finished());
            assert!(spread(&fixture.replica_counts()) <= 1);
            assert!(spread(&fixture.leader_counts()) <= 1);
            assert_eq!(fixture.copies.len(), topics * partitions * factor / 4);
            assert_eq!(first.bytes(), fixture.copies.len() as u64 * GIB);
        }
    }
}

#[test]
fn a_new_broker_gets_its_share_of_leaders_with_mixed_replication_factors() {
    let mut fixture = Fixture::new("...");
    fixture.add_striped(60, 1, 1);
    fixture.add_striped(60, 1, 3);
    fixture.add_broker('.');
    fixture.converge();
    assert_eq!(fixture.replica_counts(), [60; 4]);
    assert_eq!(fixture.leader_counts(), [30; 4]);
}

#[test]
fn a_new_broker_relieves_only_its_own_rack_if_every_rack_needs_a_replica() {
    let mut fixture = Fixture::new("abc");
    fixture.add_striped(2, 12, 3);
    fixture.add_broker('a');
    fixture.converge();
    assert_eq!(fixture.replica_counts(), [12, 24, 24, 12]);
    assert_eq!(fixture.leader_counts(), [6; 4]);
    assert_eq!(fixture.copies.len(), 12);
}

#[test]
fn more_replicas_than_racks_are_spread_evenly() {
    let mut fixture = Fixture::new("aaabbb");
    fixture.add_topic([ids(&[1, 2, 3, 4])]);
    assert_eq!(fixture.plan().moves[0].reason, Reason::Racks);
    fixture.converge();
    let in_first_rack = fixture.first().replicas.iter().filter(|id| id.0 <= 3);
    assert_eq!(in_first_rack.count(), 2);
}

#[test]
fn rack_placement_waits_for_settling_and_for_all_brokers_to_have_a_rack() {
    let mut fixture = Fixture::new("aab.");
    fixture.options.goals = Goals::Repair;
    fixture.add_topic([ids(&[1, 2])]);
    assert_eq!(fixture.plan().moves, []);
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::RackMissing]);
    fixture.broker(4).rack = Some("b".to_owned());
    fixture.options.settling = true;
    assert_eq!(fixture.plan().moves, []);
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::Settling]);
    fixture.options.settling = false;
    fixture.converge();
    assert_eq!(fixture.copies.len(), 1);
    fixture.options.settling = true;
    assert_eq!(kinds(&fixture.plan()), []);
}

#[test]
fn uneven_topics_are_corrected_although_the_totals_are_even() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic(vec![ids(&[1, 2]); 12]);
    fixture.add_topic(vec![ids(&[3, 4]); 12]);
    fixture.converge();
    check_balanced(&fixture);
}

#[test]
fn topics_on_consecutive_brokers_stay_there_if_the_totals_are_even() {
    let mut fixture = Fixture::new("............");
    fixture.add_striped(6, 4, 3);
    assert_eq!(fixture.plan().moves, []);
}

#[test]
fn each_topics_leaders_are_spread_without_copying() {
    let mut fixture = Fixture::new("..");
    fixture.add_topic(vec![ids(&[1, 2]); 300]);
    fixture.add_topic(vec![ids(&[2, 1]); 300]);
    assert_eq!(fixture.plan().steps.len(), 100);
    fixture.converge();
    let partitions = fixture.cluster.topics[0].partitions.iter();
    let led = partitions.filter(|each| each.replicas[0].0 == 1).count();
    assert!((149..=151).contains(&led), "{led}");
    assert_eq!(fixture.leader_counts(), [300, 300]);
    assert_eq!(fixture.copies, []);
}

#[test]
fn balancing_moves_the_smallest_replica() {
    let mut fixture = Fixture::new("..");
    fixture.add_topic(vec![ids(&[1]); 2]);
    fixture.cluster.topics[0].partitions[1].size_bytes = Some(1000);
    assert_eq!(fixture.plan().bytes(), 1000);
}

#[test]
fn excluded_topics_manual_placements_and_cordoned_brokers_are_respected() {
    let mut fixture = Fixture::new("...");
    fixture.add_striped(1, 12, 3);
    fixture.add_broker('.');
    let mut excluded = fixture.clone();
    excluded.cluster.topics[0].excluded = true;
    assert!(excluded.plan().is_finished());
    let mut cordoned = fixture.clone();
    cordoned.broker(4).cordoned = true;
    assert!(cordoned.plan().is_finished());
    for partition in fixture.partitions_mut() {
        partition.moved_by = Some(Mover::Operator);
    }
    assert!(fixture.plan().is_finished());
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::RecentlyReassigned]);
}

#[test]
fn optional_goals_pause_while_the_cluster_is_unstable() {
    let mut fixture = Fixture::new("...");
    fixture.add_striped(1, 12, 3);
    fixture.add_broker('.');
    let check = |change: &dyn Fn(&mut Fixture), expected: &[ObstacleKind]| {
        let mut fixture = fixture.clone();
        change(&mut fixture);
        assert!(fixture.plan().is_finished());
        assert_eq!(kinds(&fixture.plan()), expected);
    };
    check(&|f| f.options.goals = Goals::Repair, &[]);
    check(&|f| f.options.settling = true, &[ObstacleKind::Settling]);
    check(&|f| f.first().isr.truncate(2), &[ObstacleKind::OutOfSync]);
    check(
        &|f| f.stop(2, Default::default()),
        &[ObstacleKind::BrokerDown],
    );
}

#[test]
fn concurrency_depends_on_the_sizes() {
    let mut fixture = Fixture::new("...");
    fixture.add_striped(1, 120, 3);
    fixture.add_broker('.');
    let steps = fixture.plan().steps;
    assert_eq!(steps.len(), 4);
    let mut started = fixture.clone();
    steps.iter().for_each(|step| started.commit(step));
    let plan = started.plan();
    assert_eq!((plan.steps.len(), plan.ongoing_bytes), (0, 4 * GIB));
    assert_eq!(plan.bytes(), 86 * GIB);

    for partition in fixture.partitions_mut() {
        partition.size_bytes = Some(1000);
    }
    assert_eq!(fixture.plan().steps.len(), 64);

    fixture.capacities.clear();
    (1..=4).for_each(|id| fixture.broker(id).directories.clear());
    assert_eq!(fixture.plan().steps.len(), 1);
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::SizesUnknown]);
}
