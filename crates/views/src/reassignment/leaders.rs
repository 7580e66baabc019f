//! Spreads the preferred leaders of a reassignment plan.

use std::collections::{BTreeMap, VecDeque};

use super::plan::Plan;

/// Reorders replica lists until the preferred leaders are as evenly spread as the replicas allow.
///
/// A broker may share no partition with the brokers that lead too few, so leadership is passed
/// along a chain of brokers. Each pass reduces the imbalance, so the loop ends.
pub(super) fn spread_leaders(plan: &mut Plan) {
    let mut leaders = Leaders::default();
    for replicas in plan.values_mut() {
        leaders.add(replicas);
    }
    while let Some(chain) = leaders.find_any_chain() {
        for (from, to) in chain {
            leaders.transfer(from, to);
        }
    }
}

/// The replica lists of a plan, grouped by preferred leader.
#[derive(Default)]
struct Leaders<'a> {
    led: BTreeMap<i32, Vec<&'a mut Vec<i32>>>,
    /// For each leader and follower, the number of partitions that they share in these roles.
    followers: BTreeMap<i32, BTreeMap<i32, usize>>,
}

impl<'a> Leaders<'a> {
    fn add(&mut self, replicas: &'a mut Vec<i32>) {
        let Some((&leader, followers)) = replicas.split_first() else {
            return;
        };
        let shared = self.followers.entry(leader).or_default();
        for &follower in followers {
            *shared.entry(follower).or_default() += 1;
        }
        self.led.entry(leader).or_default().push(replicas);
    }

    fn count(&self, broker: i32) -> usize {
        self.led.get(&broker).map_or(0, Vec::len)
    }

    fn find_any_chain(&self) -> Option<Vec<(i32, i32)>> {
        let mut brokers: Vec<i32> = self.led.keys().copied().collect();
        brokers.sort_by_key(|&broker| std::cmp::Reverse(self.count(broker)));
        brokers.into_iter().find_map(|it| self.find_chain(it))
    }

    /// Returns the transfers from `start` to the least loaded broker that it can reach, if that
    /// broker leads at least two partitions fewer.
    fn find_chain(&self, start: i32) -> Option<Vec<(i32, i32)>> {
        let mut predecessors = BTreeMap::from([(start, start)]);
        let mut queue = VecDeque::from([start]);
        let mut end = start;
        while let Some(broker) = queue.pop_front() {
            if self.count(broker) < self.count(end) {
                end = broker;
            }
            for (&follower, &shared) in self.followers.get(&broker).into_iter().flatten() {
                if shared > 0 && !predecessors.contains_key(&follower) {
                    predecessors.insert(follower, broker);
                    queue.push_back(follower);
                }
            }
        }
        if self.count(end) + 2 > self.count(start) {
            return None;
        }
        let mut chain = Vec::new();
        while end != start {
            chain.push((predecessors[&end], end));
            end = predecessors[&end];
        }
        Some(chain)
    }

    /// Makes `to` the preferred leader of one partition that `from` leads and `to` follows.
    fn transfer(&mut self, from: i32, to: i32) {
        let led = self.led.entry(from).or_default();
        let position = led.iter().rposition(|replicas| replicas.contains(&to));
        let replicas = led.swap_remove(position.expect("the brokers share a partition"));
        let shared = self.followers.entry(from).or_default();
        for &follower in &replicas[1..] {
            *shared.entry(follower).or_default() -= 1;
        }
        replicas.retain(|&replica| replica != to);
        replicas.insert(0, to);
        self.add(replicas);
    }
}

#[cfg(test)]
mod tests {
    use client::PartitionName;

    use super::*;

    fn spread(lists: &[&[i32]]) -> Vec<Vec<i32>> {
        let name = |index| PartitionName {
            topic: "t".to_owned(),
            index,
        };
        let lists = lists.iter().map(|replicas| replicas.to_vec());
        let mut plan: Plan = (0..).map(name).zip(lists).collect();
        spread_leaders(&mut plan);
        plan.into_values().collect()
    }

    #[test]
    fn leadership_reaches_broker_that_shares_no_partition_with_busiest() {
        assert_eq!(
            spread(&[&[1, 2], &[1, 4], &[2, 3], &[4, 3]]),
            [[2, 1], [1, 4], [3, 2], [4, 3]]
        );
    }

    #[test]
    fn partitions_without_followers_keep_their_leader() {
        assert_eq!(spread(&[&[1], &[1], &[1], &[2]]), [[1], [1], [1], [2]]);
    }
}
