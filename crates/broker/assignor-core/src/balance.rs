//! Determines the load (the number of partitions) of each member in a balanced assignment.
//!
//! An assignment is balanced if no chain of moves can take a partition from one member and give
//! one to a member with at least two fewer. This minimizes the highest load, then the second
//! highest, and so on.
//!
//! If subscriptions differ, some members may have to own more partitions than others. The group
//! then falls into *tiers*: sets of topics and members whose loads differ by at most one. An
//! assignment is balanced exactly if every tier divides its own topics evenly among its own
//! members, so tiers can be assigned independently.
//!
//! To find the tiers, limit all loads to the average and compute a maximum flow from topics to
//! members. The minimum cut separates the topics that do not fit, and their subscribers, from the
//! rest. Both sides are then split in the same way.

use crate::flow::{Network, NodeId, SINK, SOURCE, UNLIMITED};
use crate::group::{Cohort, Group, Topic};

/// Topics and the members that share them in every balanced assignment.
pub(crate) struct Tier<'a> {
    pub(crate) topics: Vec<&'a Topic>,
    pub(crate) cohorts: Vec<Cohort>,
    /// The lowest load of a member.
    pub(crate) min_load: usize,
    /// The highest load of a member. It is `min_load + 1` once the tier is fully split.
    pub(crate) max_load: usize,
}

/// Splits `group` into tiers. Members that get no partitions may be left out.
pub(crate) fn split_into_tiers(group: &Group) -> Vec<Tier<'_>> {
    let mut tiers = Vec::new();
    let mut pending = vec![Tier {
        topics: group.topics.iter().collect(),
        cohorts: group.cohorts.clone(),
        min_load: 0,
        max_load: usize::MAX,
    }];
    while let Some(tier) = pending.pop() {
        if tier.partition_count() == 0 {
            continue;
        }
        if tier.max_load - tier.min_load == 1 {
            tiers.push(tier);
        } else {
            let average = tier.partition_count() / tier.member_count();
            pending.extend(tier.split_at_load(average.clamp(tier.min_load + 1, tier.max_load - 1)));
        }
    }
    tiers
}

impl Tier<'_> {
    pub(crate) fn partition_count(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions.len()).sum()
    }

    /// Returns the number of partitions that are left when every member has `min_load`.
    pub(crate) fn remainder(&self) -> usize {
        self.partition_count() - self.min_load * self.member_count()
    }

    fn member_count(&self) -> usize {
        self.cohorts.iter().map(|cohort| cohort.members.len()).sum()
    }

    /// Returns the part whose members own at most `load` partitions, and the part whose members
    /// own at least that many.
    fn split_at_load(&self, load: usize) -> [Self; 2] {
        let mut network = Network::new();
        let topic_nodes: Vec<NodeId> = self.topics.iter().map(|_| network.add_node()).collect();
        let cohort_nodes: Vec<NodeId> = self.cohorts.iter().map(|_| network.add_node()).collect();
        for (topic, &node) in self.topics.iter().zip(&topic_nodes) {
            network.add_edge(SOURCE, node, topic.partitions.len(), 0);
        }
        for (cohort, &node) in self.cohorts.iter().zip(&cohort_nodes) {
            network.add_edge(node, SINK, load * cohort.members.len(), 0);
            for &topic in &cohort.topics {
                network.add_edge(topic_nodes[topic], node, UNLIMITED, 0);
            }
        }
        let flow = network.solve();

        let select_side = |is_overloaded: bool| {
            self.select(
                |topic| flow.is_on_source_side(topic_nodes[topic]) == is_overloaded,
                |cohort| flow.is_on_source_side(cohort_nodes[cohort]) == is_overloaded,
            )
        };
        let lower = Self {
            max_load: load,
            ..select_side(false)
        };
        let upper = Self {
            min_load: load,
            ..select_side(true)
        };
        [lower, upper]
    }

    /// Returns a tier with only the topics and cohorts at the selected positions.
    fn select(
        &self,
        keep_topic: impl Fn(usize) -> bool,
        keep_cohort: impl Fn(usize) -> bool,
    ) -> Self {
        let mut topics = Vec::new();
        let mut new_positions = vec![None; self.topics.len()];
        for position in (0..self.topics.len()).filter(|&position| keep_topic(position)) {
            new_positions[position] = Some(topics.len());
            topics.push(self.topics[position]);
        }
        let cohorts = (0..self.cohorts.len())
            .filter(|&position| keep_cohort(position))
            .map(|position| &self.cohorts[position])
            .map(|cohort| Cohort {
                members: cohort.members.clone(),
                rack: cohort.rack,
                topics: cohort
                    .topics
                    .iter()
                    .filter_map(|&topic| new_positions[topic])
                    .collect(),
            })
            .collect();
        Self {
            topics,
            cohorts,
            ..*self
        }
    }
}
