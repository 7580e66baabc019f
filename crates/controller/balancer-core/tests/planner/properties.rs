//! Properties of random clusters. Each seed always produces the same cluster and faults.

use std::collections::BTreeSet;
use std::time::Duration;

use balancer_core::{Goals, ObstacleKind};
use types::BrokerId;

use crate::fixture::{Fixture, GIB, HOUR};
use crate::oracle::check_balanced;

/// Runs a test for each seed. `BALANCER_SEEDS` sets their number.
fn for_each_seed(mut test: impl FnMut(&mut Random)) {
    let seeds = std::env::var("BALANCER_SEEDS").map_or(25, |text| text.parse().expect("a number"));
    for seed in 0..seeds {
        println!("seed {seed}");
        test(&mut Random(seed));
    }
}

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005);
        self.0 = self.0.wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn broker(&mut self, fixture: &Fixture) -> i32 {
        1 + self.below(fixture.cluster.brokers.len()) as i32
    }

    fn cluster(&mut self, racks: &[char]) -> Fixture {
        let brokers = 4 + self.below(6);
        let racks: String = (0..brokers)
            .map(|_| racks[self.below(racks.len())])
            .collect();
        let mut fixture = Fixture::new(&racks);
        for _ in 0..3 + self.below(6) {
            let factor = [1, 2, 3, 3, 3][self.below(5)];
            let partitions = [1, 1, 2, 3, 6, 12, 25][self.below(7)];
            let used = factor + self.below(brokers - factor + 1);
            fixture.add_topic((0..partitions).map(|_| {
                let mut free: Vec<_> = (1..=used as i32).map(BrokerId).collect();
                (0..factor)
                    .map(|_| free.remove(self.below(free.len())))
                    .collect()
            }));
        }
        fixture
    }

    fn racks(&mut self) -> &'static [char] {
        let choices: [&[char]; 5] = [
            &['.'],
            &['a', 'b'],
            &['a', 'b', 'c'],
            &['a', 'a', 'b', 'c', 'd'],
            &['a', 'b', '.'],
        ];
        choices[self.below(choices.len())]
    }

    fn inject_fault(&mut self, fixture: &mut Fixture) {
        let id = self.broker(fixture);
        match self.below(12) {
            0 => fixture.stop(id, Duration::ZERO),
            1 => fixture.stop(id, HOUR),
            2..=4 => fixture.start(id),
            5 => fixture.broker(id).draining ^= true,
            6 => fixture.broker(id).cordoned ^= true,
            // A controller failover.
            7 => fixture
                .partitions_mut()
                .for_each(|each| each.moved_by = None),
            8 => fixture.broker(id).repair_now ^= true,
            9 => fixture.options.goals = [Goals::Drain, Goals::Repair, Goals::All][self.below(3)],
            10 => fixture.broker(id).had_disk_failure ^= true,
            _ => {}
        }
    }
}

fn recover(fixture: &mut Fixture) {
    fixture.options.goals = Goals::All;
    for id in 1..=fixture.cluster.brokers.len() as i32 {
        fixture.start(id);
        fixture.broker(id).draining = false;
        fixture.broker(id).cordoned = false;
        fixture.broker(id).had_disk_failure = false;
    }
}

fn run_with_faults(fixture: &mut Fixture, random: &mut Random) {
    for _ in 0..30 {
        random.inject_fault(fixture);
        for step in fixture.plan().steps {
            if random.below(5) > 0 {
                fixture.commit(&step);
            }
        }
        fixture.complete(|| random.below(3) == 0);
    }
    recover(fixture);
}

#[test]
fn any_cluster_becomes_balanced_after_faults() {
    for_each_seed(|random| {
        let racks = random.racks();
        let mut fixture = random.cluster(racks);
        run_with_faults(&mut fixture, random);
        let plan = fixture.converge_with(|| random.below(2) == 0);
        assert!(plan.is_finished(), "{plan:?}");
        let lacks_racks = racks.contains(&'.');
        let mut obstacles = plan.obstacles;
        obstacles.retain(|each| !(lacks_racks && each.kind == ObstacleKind::RackMissing));
        assert_eq!(obstacles, []);
        check_balanced(&fixture);
    });
}

#[test]
fn clusters_with_little_space_converge_too() {
    for_each_seed(|random| {
        let racks = random.racks();
        let mut fixture = random.cluster(racks);
        for partition in fixture.partitions_mut() {
            partition.size_bytes = Some(GIB << random.below(6));
        }
        for id in fixture.capacities.clone().into_keys() {
            let capacity = fixture.stored(id) + GIB * (1 + random.below(400) as u64);
            fixture.capacities.insert(id, capacity);
        }
        run_with_faults(&mut fixture, random);
        let plan = fixture.converge_with(|| random.below(2) == 0);
        assert!(plan.is_finished(), "{plan:?}");
    });
}

#[test]
fn the_order_of_the_input_does_not_affect_the_plan() {
    for_each_seed(|random| {
        let racks = random.racks();
        let mut fixture = random.cluster(racks);
        let plan = fixture.plan();
        fixture.cluster.brokers.reverse();
        fixture.cluster.topics.reverse();
        let topics = fixture.cluster.topics.iter_mut();
        topics.for_each(|topic| topic.partitions.reverse());
        assert_eq!(
            balancer_core::plan(&fixture.cluster, &fixture.options),
            plan
        );
    });
}

/// The copies that a change to a balanced cluster has caused.
#[derive(Debug, Default)]
struct Movement {
    copies: usize,
    /// A lower bound: the sum of the increases in each broker's replica count.
    minimum: usize,
    /// The copies that were moved again later.
    wasted: usize,
}

impl Movement {
    fn measure(
        &mut self,
        mut fixture: Fixture,
        random: &mut Random,
        change: fn(&mut Fixture, i32),
    ) {
        fixture.converge();
        fixture.copies.clear();
        let broker = random.broker(&fixture);
        change(&mut fixture, broker);
        let before = fixture.replica_counts();
        fixture.converge_with(|| random.below(2) == 0);
        let counts = fixture.replica_counts().into_iter().zip(before);
        let increases = counts.map(|(after, before)| after.saturating_sub(before));
        let kept = fixture.copies.iter().filter(|(name, id)| {
            let mut topics = fixture.cluster.topics.iter();
            let topic = topics.find(|topic| topic.name == name.topic);
            let index = name.partition.0 as usize;
            topic.is_some_and(|topic| topic.partitions[index].replicas.contains(id))
        });
        self.wasted += fixture.copies.len() - kept.collect::<BTreeSet<_>>().len();
        self.copies += fixture.copies.len();
        self.minimum += increases.sum::<usize>();
    }
}

fn add_broker_beside(fixture: &mut Fixture, other: i32) {
    let rack = fixture.broker(other).rack.as_deref();
    let rack = rack.and_then(|rack| rack.chars().next());
    fixture.add_broker(rack.unwrap_or('.'));
}

fn drain(fixture: &mut Fixture, id: i32) {
    fixture.broker(id).draining = true;
}

#[test]
fn a_drain_without_balancing_moves_exactly_the_minimum() {
    let mut movement = Movement::default();
    for_each_seed(|random| {
        let racks = random.racks();
        movement.measure(random.cluster(racks), random, |fixture, id| {
            fixture.options.goals = Goals::Drain;
            drain(fixture, id);
        });
    });
    assert_eq!((movement.copies, movement.wasted), (movement.minimum, 0));
}

#[test]
fn adding_a_broker_without_racks_moves_no_replica_twice() {
    let mut movement = Movement::default();
    for_each_seed(|random| movement.measure(random.cluster(&['.']), random, add_broker_beside));
    assert_eq!(movement.wasted, 0);
    assert!(
        movement.copies * 100 <= movement.minimum * 102,
        "{movement:?}"
    );
}

/// The lower bound is not always attainable: a broker that must take replicas may already have the
/// partitions that are available, or be in the wrong rack.
#[test]
fn adding_and_draining_move_little_more_than_the_minimum_on_average() {
    for change in [add_broker_beside, drain] {
        let mut movement = Movement::default();
        for_each_seed(|random| {
            let racks = random.racks();
            movement.measure(random.cluster(racks), random, change);
        });
        assert!(
            movement.copies * 10 <= movement.minimum * 11,
            "{movement:?}"
        );
        assert!(movement.wasted * 100 <= movement.copies, "{movement:?}");
    }
}
