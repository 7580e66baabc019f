//! Repairs and drains.

use std::time::Duration;

use balancer_core::{Action, FailedReplica, Goals, Mover, ObstacleKind, Reason};
use types::BrokerId;

use crate::fixture::{Fixture, GIB, HOUR, ids, kinds};

fn striped(racks: &str) -> Fixture {
    let mut fixture = Fixture::new(racks);
    fixture.add_striped(1, 12, 3);
    fixture
}

fn drain_blockers(mut fixture: Fixture, id: i32) -> Vec<ObstacleKind> {
    fixture.options.goals = Goals::Drain;
    fixture.broker(id).draining = true;
    let plan = fixture.plan();
    let blockers = plan.drain_blockers(BrokerId(id));
    blockers.map(|obstacle| obstacle.kind).collect()
}

#[test]
fn a_dead_broker_is_replaced_after_the_delay_and_then_no_longer_pauses_balancing() {
    let mut fixture = striped("....");
    fixture.stop(4, Duration::from_secs(899));
    assert!(fixture.plan().is_finished());
    assert_eq!(
        fixture.plan().obstacles[0].to_string(),
        "broker 4 is down, and has 9 replicas: start the broker, wait for the repair that begins \
         15 minutes after the failure, or run `highwater cluster balance --repair-now`"
    );
    fixture.stop(4, Duration::from_secs(900));
    assert_eq!(fixture.converge().obstacles, []);
    assert_eq!(fixture.replica_counts(), [12, 12, 12, 0]);
    assert_eq!(fixture.leader_counts(), [4, 4, 4, 0]);
    assert_eq!(fixture.copies.len(), 9);
}

#[test]
fn a_wide_outage_is_repaired_only_on_request() {
    for (racks, down) in [(".....", [1, 2]), ("abcdabcd", [1, 5])] {
        let mut fixture = striped(racks);
        down.iter().for_each(|&id| fixture.stop(id, HOUR));
        assert!(fixture.plan().is_finished());
        assert_eq!(kinds(&fixture.plan()), [ObstacleKind::WideOutage]);
        for id in down {
            fixture.broker(id).repair_now = true;
        }
        assert_eq!(fixture.converge().obstacles, []);
        assert_eq!(fixture.replica_counts()[0], 0);
    }
}

#[test]
fn the_partition_with_the_smallest_isr_is_repaired_first() {
    let mut fixture = Fixture::new("......");
    fixture.add_topic([ids(&[1, 2, 3]), ids(&[1, 5, 6])]);
    fixture.stop(3, HOUR);
    fixture.stop(5, HOUR);
    fixture.cluster.topics[0].partitions[1].isr = ids(&[1]);
    assert_eq!(fixture.plan().steps[0].partition.partition.0, 1);
}

#[test]
fn a_repair_is_cancelled_if_the_broker_catches_up_first() {
    let mut fixture = striped("....");
    fixture.stop(4, HOUR);
    let steps = fixture.plan().steps;
    steps.iter().for_each(|step| fixture.commit(step));
    fixture.start(4);
    let is_cancel = |step: &&balancer_core::Step| step.action == Action::Cancel;
    assert_eq!(
        fixture.plan().steps.iter().filter(is_cancel).count(),
        steps.len()
    );
    for partition in fixture.partitions_mut() {
        partition.moved_by = Some(Mover::Operator);
    }
    assert_eq!(fixture.plan().steps, []);
}

#[test]
fn a_drain_whose_target_dies_gets_another_target_even_without_repairs() {
    let mut fixture = Fixture::new(".....");
    fixture.add_topic([ids(&[1, 2, 3])]);
    fixture.options.goals = Goals::Drain;
    fixture.broker(3).draining = true;
    let step = fixture.plan().steps.remove(0);
    fixture.commit(&step);
    fixture.stop(4, Duration::ZERO);
    assert_eq!(fixture.plan().steps, []);
    fixture.stop(4, HOUR);
    fixture.converge();
    assert_eq!(fixture.first().replicas, ids(&[1, 2, 5]));
}

#[test]
fn a_replica_in_a_failed_directory_is_replaced() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic([ids(&[1, 2, 3])]);
    fixture.first().isr = ids(&[1, 2]);
    fixture.first().failed = vec![FailedReplica {
        broker: BrokerId(3),
        failed_for: Duration::ZERO,
    }];
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::DirectoryFailed]);
    fixture.first().failed[0].failed_for = HOUR;
    fixture.converge();
    assert_eq!(fixture.first().replicas, ids(&[1, 2, 4]));
}

#[test]
fn a_partition_without_a_leader_does_not_move() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic([ids(&[1])]);
    fixture.stop(1, HOUR);
    assert!(fixture.plan().is_finished());
    assert_eq!(kinds(&fixture.plan()), [ObstacleKind::NoLeader]);
}

#[test]
fn a_drain_moves_leadership_before_any_copy_has_finished() {
    let mut fixture = Fixture::new("....");
    fixture.add_striped(1, 48, 3);
    fixture.options.goals = Goals::Drain;
    fixture.cluster.topics[0].excluded = true;
    fixture.broker(4).draining = true;
    for _ in 0..2 {
        let steps = fixture.plan().steps;
        assert!(steps.iter().all(|step| step.reason == Reason::Drain));
        steps.iter().for_each(|step| fixture.commit(step));
    }
    assert_eq!(fixture.leader_counts()[3], 0);
    assert!(fixture.converge().is_finished());
    assert_eq!(fixture.replica_counts(), [48, 48, 48, 0]);
}

#[test]
fn a_drain_is_blocked_by_too_few_brokers_racks_or_bytes() {
    assert_eq!(drain_blockers(striped("...."), 1), []);
    let too_few_brokers = drain_blockers(striped("..."), 1);
    assert_eq!(too_few_brokers, [ObstacleKind::TooFewBrokers]);
    let too_few_racks = drain_blockers(striped("abca"), 3);
    assert_eq!(too_few_racks, [ObstacleKind::TooFewRacks]);
    let mut fixture = striped("....");
    fixture.capacities.insert(BrokerId(2), 15 * GIB);
    assert_eq!(drain_blockers(fixture, 1), [ObstacleKind::NoSpace]);
}

#[test]
fn a_lost_replica_is_replaced_even_if_no_unused_rack_remains() {
    let mut fixture = Fixture::new("abca");
    fixture.add_topic([ids(&[1, 2, 3])]);
    fixture.stop(3, HOUR);
    fixture.converge();
    assert_eq!(fixture.first().replicas, ids(&[1, 2, 4]));
    fixture.start(3);
    assert_eq!(fixture.plan().moves[0].reason, Reason::Racks);
}

#[test]
fn manual_reassignments_do_not_delay_a_repair() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic(vec![ids(&[1, 2, 3]); 4]);
    for partition in fixture.partitions_mut() {
        partition.adding = ids(&[4]);
        partition.removing = ids(&[2]);
        partition.replicas = ids(&[1, 4, 3, 2]);
        partition.moved_by = Some(Mover::Operator);
    }
    fixture.add_broker('.');
    fixture.add_topic([ids(&[1, 2, 5])]);
    fixture.stop(5, HOUR);
    let steps = fixture.plan().steps;
    let reasons: Vec<_> = steps.iter().map(|step| step.reason).collect();
    assert_eq!(reasons, [Reason::Repair]);
}

#[test]
fn a_broker_with_a_failed_replica_is_the_last_choice_for_a_repair() {
    let mut fixture = Fixture::new("....");
    fixture.add_topic([ids(&[1, 2]), ids(&[1, 3]), ids(&[1, 4]), ids(&[1, 4])]);
    fixture.first().isr = ids(&[1]);
    fixture.first().failed = vec![FailedReplica {
        broker: BrokerId(2),
        failed_for: Duration::ZERO,
    }];
    fixture.stop(3, HOUR);
    assert_eq!(fixture.plan().moves[0].to, ids(&[1, 4]));
    fixture.broker(4).cordoned = true;
    assert_eq!(fixture.plan().moves[0].to, ids(&[1, 2]));
}
