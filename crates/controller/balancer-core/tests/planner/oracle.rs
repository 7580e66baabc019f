//! Checks of plans and end states that share no code with the planner.

use std::collections::{BTreeMap, BTreeSet};

use balancer_core::{Action, Broker, Mover, Partition, Plan, Reason, Step};
use types::BrokerId;

use crate::fixture::Fixture;

pub(crate) fn spread(counts: &[usize]) -> usize {
    counts.iter().max().unwrap_or(&0) - counts.iter().min().unwrap_or(&0)
}

fn broker(fixture: &Fixture, id: BrokerId) -> &Broker {
    &fixture.cluster.brokers[id.0 as usize - 1]
}

fn accepts_replicas(broker: &Broker) -> bool {
    broker.down_for.is_none() && !broker.draining && !broker.cordoned
}

/// Returns the number of pairs of replicas that share a rack.
fn crowding(fixture: &Fixture, replicas: &[BrokerId]) -> usize {
    let rack = |id: &BrokerId| broker(fixture, *id).rack.as_ref();
    let racks: Vec<_> = replicas.iter().filter_map(rack).collect();
    let earlier = |index: usize| {
        racks[..index]
            .iter()
            .filter(|r| **r == racks[index])
            .count()
    };
    (0..racks.len()).map(earlier).sum()
}

/// Checks the safety rules and the concurrency limit.
pub(crate) fn check_steps(fixture: &Fixture, plan: &Plan) {
    let names: BTreeSet<_> = plan.steps.iter().map(|step| &step.partition).collect();
    assert_eq!(names.len(), plan.steps.len(), "two steps for one partition");
    let mut incoming: BTreeMap<BrokerId, Vec<&Step>> = BTreeMap::new();
    for step in &plan.steps {
        let mut topics = fixture.cluster.topics.iter();
        let topic = topics.find(|topic| topic.name == step.partition.topic);
        let topic = topic.expect("a known topic");
        let partition = &topic.partitions[step.partition.partition.0 as usize];
        assert_eq!(step.expected_replicas, partition.replicas);
        assert!(!topic.excluded || step.reason <= Reason::Drain, "{step:?}");
        let leader = partition.leader.expect("only partitions with leaders move");
        match &step.action {
            Action::ElectPreferred => assert!(partition.isr.contains(&partition.replicas[0])),
            Action::Cancel => assert!(
                partition
                    .removing
                    .iter()
                    .any(|id| partition.isr.contains(id))
            ),
            Action::Reassign(target) => {
                if let Some(added) = check_reassignment(fixture, partition, step, target) {
                    assert!(broker(fixture, leader).down_for.is_none());
                    incoming.entry(added).or_default().push(step);
                }
            }
        }
    }
    let mut after_cancels = fixture.clone();
    let cancels = plan.steps.iter().filter(|s| s.action == Action::Cancel);
    cancels.for_each(|step| after_cancels.commit(step));
    for (id, steps) in incoming {
        let is_copying = |each: &&Partition| {
            each.adding.contains(&id) && !each.isr.contains(&id) && !each.removing.contains(&id)
        };
        let ongoing = after_cancels.partitions().filter(is_copying);
        let ongoing: Vec<_> = ongoing.filter(|each| each.leader.is_some()).collect();
        check_concurrency(&ongoing, &steps);
        let mut sizes: Vec<u64> = steps.iter().map(|step| step.bytes).collect();
        sizes.extend(ongoing.iter().filter_map(|each| each.size_bytes));
        match fixture.capacities.get(&id) {
            Some(capacity) => {
                assert!(fixture.stored(id) + sizes.iter().sum::<u64>() <= capacity * 3 / 4);
            }
            None => assert_eq!(sizes.len(), 1),
        }
    }
}

/// Checks the copies to one broker. A repair waits only for other repairs, any other move for all.
fn check_concurrency(ongoing: &[&Partition], steps: &[&Step]) {
    let repair = Mover::Balancer(Reason::Repair);
    let mut copies: Vec<(u64, bool)> = Vec::new();
    for partition in ongoing {
        let is_repair = partition.moved_by.is_none_or(|by| by == repair);
        copies.push((partition.size_bytes.unwrap_or(0), is_repair));
    }
    for step in steps {
        let is_repair = step.reason == Reason::Repair;
        copies.push((step.bytes, is_repair));
        let competing = copies.iter().filter(|copy| copy.1 || !is_repair);
        assert!(competing.filter(|copy| copy.0 >= 16 << 20).count() <= 4);
    }
}

/// Returns the new replica, if there is one.
fn check_reassignment(
    fixture: &Fixture,
    partition: &Partition,
    step: &Step,
    target: &[BrokerId],
) -> Option<BrokerId> {
    let current: Vec<_> = partition.final_replicas().collect();
    assert_eq!(target.iter().collect::<BTreeSet<_>>().len(), current.len());
    assert_eq!(target.len(), current.len());
    let mut added = target.iter().copied().filter(|id| !current.contains(id));
    let new = added.next()?;
    assert_eq!(added.next(), None, "{step:?} adds two replicas");
    assert!(accepts_replicas(broker(fixture, new)), "{step:?}");
    if step.reason > Reason::Drain {
        let (before, after) = (crowding(fixture, &current), crowding(fixture, target));
        assert!(after < before || (after == before && step.reason != Reason::Racks));
        assert!(!partition.is_reassigning());
    }
    Some(new).filter(|id| !partition.replicas.contains(id))
}

/// Checks, by trying every single move, that a cluster with plenty of space is balanced.
pub(crate) fn check_balanced(fixture: &Fixture) {
    let totals = fixture.replica_counts();
    let brokers = fixture.cluster.brokers.iter();
    let targets: Vec<_> = brokers.filter(|each| accepts_replicas(each)).collect();
    let has_all_racks = targets.iter().all(|each| each.rack.is_some());
    let total = |id: BrokerId| totals[id.0 as usize - 1];
    for topic in &fixture.cluster.topics {
        let partitions = topic.partitions.iter();
        let count = |id| {
            partitions
                .clone()
                .filter(|p| p.replicas.contains(&id))
                .count()
        };
        for partition in &topic.partitions {
            assert_eq!(partition.leader, Some(partition.replicas[0]));
            let vacant = targets
                .iter()
                .filter(|to| !partition.replicas.contains(&to.id));
            for (to, position) in
                vacant.flat_map(|to| (0..partition.replicas.len()).map(move |n| (to, n)))
            {
                let mut moved = partition.replicas.clone();
                let from = std::mem::replace(&mut moved[position], to.id);
                let before = crowding(fixture, &partition.replicas);
                assert!(
                    crowding(fixture, &moved) >= before || !has_all_racks,
                    "racks of {partition:?}"
                );
                if crowding(fixture, &moved) == before {
                    assert!(
                        count(from) <= count(to.id) + moved.len().max(2),
                        "{} is uneven",
                        topic.name
                    );
                }
                if broker(fixture, from).rack == to.rack {
                    assert!(total(from) <= total(to.id) + 1, "uneven totals {totals:?}");
                }
            }
        }
    }
    check_leaders(fixture);
}

/// Checks that no chain of reorderings leads to a broker with two leaderships fewer.
fn check_leaders(fixture: &Fixture) {
    let counts = fixture.leader_counts();
    for (start, count) in (1..).zip(&counts) {
        let mut reached = BTreeSet::from([BrokerId(start)]);
        for _ in &counts {
            for partition in fixture.partitions() {
                if reached.contains(&partition.replicas[0]) {
                    reached.extend(&partition.replicas);
                }
            }
        }
        let is_even = reached
            .iter()
            .all(|id| counts[id.0 as usize - 1] + 1 >= *count);
        assert!(is_even, "uneven leaders {counts:?}");
    }
}
