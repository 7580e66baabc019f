//! Decides which partitions each member of a [`Tier`] owns.
//!
//! Each partition is a unit of flow from the source to the sink:
//!
//! ```text
//! source → batch ─────────────────────→ incumbent → sink
//!                ↘ pool → cohort → any subscriber ↗
//! ```
//!
//! A *batch* contains the partitions of a topic that have the same incumbent and preferred racks. A
//! *pool* collects the partitions of a topic that change owner; there is one for all subscribers,
//! and one for the subscribers in each preferred rack. Pools and cohorts keep the network linear in
//! size, since they replace an edge from every partition to every subscriber.
//!
//! The capacities into the sink enforce the balance. A move costs 1, and an owner outside the
//! preferred racks costs more than all moves together. The cheapest flow therefore has the most
//! rack-local partitions, and among such flows the fewest moves.

use std::collections::BTreeMap;

use types::TopicId;

use crate::balance::Tier;
use crate::flow::{EdgeId, Flow, Network, NodeId, SINK, SOURCE, UNLIMITED};
use crate::group::{MemberIndex, Partition, Placement, RackIndex, Topic};
use crate::quotas::{Vacancies, place_by_quota};

const MOVE_COST: usize = 1;

/// Assigns all partitions of `tier`, giving each member `min_load` or one more.
pub(crate) fn place_partitions(tier: &Tier<'_>) -> Vec<Placement> {
    if let [cohort] = &tier.cohorts[..] {
        return place_by_quota(tier, &cohort.members);
    }
    let mut network = Network::new();
    let mut layout = Layout::default();
    layout.add_members(&mut network, tier);
    let remote_cost = tier.partition_count() * MOVE_COST + 1;
    for topic in &tier.topics {
        layout.add_topic(&mut network, topic, remote_cost);
    }
    layout.connect_pools(&mut network, tier);

    let flow = network.solve();
    // An approximate solution could differ on every run, and move partitions without any benefit.
    if !flow.has_minimum_cost
        && let Some(placements) = keep_incumbents(tier)
    {
        return placements;
    }
    let placements = layout.route_partitions(&flow);
    assert_eq!(
        placements.len(),
        tier.partition_count(),
        "a tier has room for its partitions"
    );
    placements
}

/// Leaves every partition with its incumbent. Returns `None` if that is not a balanced assignment.
fn keep_incumbents(tier: &Tier<'_>) -> Option<Vec<Placement>> {
    let members = tier.cohorts.iter().flat_map(|cohort| &cohort.members);
    let mut loads: BTreeMap<MemberIndex, usize> = members.map(|&member| (member, 0)).collect();
    let mut placements = Vec::new();
    for topic in &tier.topics {
        for (index, partition) in topic.partitions.iter().enumerate() {
            let member = partition.incumbent?;
            *loads.get_mut(&member)? += 1;
            placements.push(Placement::new(member, topic.id, index));
        }
    }
    let allowed_loads = tier.min_load..=tier.max_load;
    let is_balanced = loads.values().all(|load| allowed_loads.contains(load));
    is_balanced.then_some(placements)
}

/// The meaning of the nodes and edges in a tier's network.
#[derive(Default)]
struct Layout {
    members: BTreeMap<MemberIndex, MemberNode>,
    cohorts: Vec<CohortNode>,
    topics: Vec<TopicNodes>,
}

struct MemberNode {
    node: NodeId,
    rack: Option<RackIndex>,
}

struct CohortNode {
    node: NodeId,
    member_edges: Vec<(MemberIndex, EdgeId)>,
}

struct TopicNodes {
    id: TopicId,
    /// The partition indexes, ordered by batch.
    partitions: Vec<usize>,
    /// The outgoing edges of all batches, in the same order.
    batch_edges: Vec<(Destination, EdgeId)>,
    /// The pool of each preferred rack, and under `None` the pool for all subscribers.
    pools: BTreeMap<Option<RackIndex>, Pool>,
}

enum Destination {
    Incumbent(MemberIndex),
    Pool(Option<RackIndex>),
}

struct Pool {
    node: NodeId,
    /// The edge to each cohort, with the cohort's position in the tier.
    cohort_edges: Vec<(usize, EdgeId)>,
}

impl Layout {
    fn add_members(&mut self, network: &mut Network, tier: &Tier<'_>) {
        // Only the remainder can pass through this node, so every member must reach `min_load`.
        let remainder_node = network.add_node();
        network.add_edge(remainder_node, SINK, tier.remainder(), 0);
        for cohort in &tier.cohorts {
            let cohort_node = network.add_node();
            let mut member_edges = Vec::with_capacity(cohort.members.len());
            for &member in &cohort.members {
                let node = network.add_node();
                network.add_edge(node, SINK, tier.min_load, 0);
                network.add_edge(node, remainder_node, 1, 0);
                member_edges.push((member, network.add_edge(cohort_node, node, UNLIMITED, 0)));
                let rack = cohort.rack;
                self.members.insert(member, MemberNode { node, rack });
            }
            self.cohorts.push(CohortNode {
                node: cohort_node,
                member_edges,
            });
        }
    }

    fn add_topic(&mut self, network: &mut Network, topic: &Topic, remote_cost: usize) {
        let mut partitions: Vec<usize> = (0..topic.partitions.len()).collect();
        partitions.sort_by_key(|&index| &topic.partitions[index]);
        let mut batch_edges = Vec::new();
        let mut pools = BTreeMap::new();
        let is_same_batch =
            |&left: &usize, &right: &usize| topic.partitions[left] == topic.partitions[right];
        for batch in partitions.chunk_by(is_same_batch) {
            let partition = &topic.partitions[batch[0]];
            let node = network.add_node();
            network.add_edge(SOURCE, node, batch.len(), 0);
            if let Some(incumbent) = partition.incumbent
                && let Some(member) = self.members.get(&incumbent)
            {
                let cost = rack_cost(partition, member.rack, remote_cost);
                let edge = network.add_edge(node, member.node, UNLIMITED, cost);
                batch_edges.push((Destination::Incumbent(incumbent), edge));
            }
            for rack in partition
                .preferred_racks
                .iter()
                .copied()
                .map(Some)
                .chain([None])
            {
                let pool = pools.entry(rack).or_insert_with(|| Pool {
                    node: network.add_node(),
                    cohort_edges: Vec::new(),
                });
                let cost = MOVE_COST + rack_cost(partition, rack, remote_cost);
                let edge = network.add_edge(node, pool.node, UNLIMITED, cost);
                batch_edges.push((Destination::Pool(rack), edge));
            }
        }
        self.topics.push(TopicNodes {
            id: topic.id,
            partitions,
            batch_edges,
            pools,
        });
    }

    fn connect_pools(&mut self, network: &mut Network, tier: &Tier<'_>) {
        for (position, cohort) in tier.cohorts.iter().enumerate() {
            let cohort_node = self.cohorts[position].node;
            for &topic in &cohort.topics {
                for rack in cohort.rack.map(Some).into_iter().chain([None]) {
                    if let Some(pool) = self.topics[topic].pools.get_mut(&rack) {
                        let edge = network.add_edge(pool.node, cohort_node, UNLIMITED, 0);
                        pool.cohort_edges.push((position, edge));
                    }
                }
            }
        }
    }

    /// Converts the flow into placements, by sending as many partitions along each edge as the
    /// edge carries.
    fn route_partitions(&self, flow: &Flow) -> Vec<Placement> {
        let mut vacancies = Vec::new();
        for cohort in &self.cohorts {
            let edges = cohort.member_edges.iter();
            vacancies.push(Vacancies::new(
                edges.map(|&(member, edge)| (member, flow.amount(edge))),
            ));
        }
        let mut placements = Vec::new();
        for topic in &self.topics {
            let mut partitions = topic.partitions.iter().copied();
            let mut pooled = BTreeMap::<_, Vec<usize>>::new();
            for (destination, edge) in &topic.batch_edges {
                let routed = partitions.by_ref().take(flow.amount(*edge));
                match *destination {
                    Destination::Incumbent(member) => placements
                        .extend(routed.map(|index| Placement::new(member, topic.id, index))),
                    Destination::Pool(rack) => pooled.entry(rack).or_default().extend(routed),
                }
            }
            for (rack, partitions) in pooled {
                let mut partitions = partitions.into_iter();
                for &(cohort, edge) in &topic.pools[&rack].cohort_edges {
                    for index in partitions.by_ref().take(flow.amount(edge)) {
                        let member = vacancies[cohort].fill_next();
                        placements.push(Placement::new(member, topic.id, index));
                    }
                }
            }
        }
        placements
    }
}

/// Returns the cost of giving `partition` to a member in `rack`.
fn rack_cost(partition: &Partition, rack: Option<RackIndex>, remote_cost: usize) -> usize {
    let preferred = &partition.preferred_racks;
    if preferred.is_empty() || rack.is_some_and(|rack| preferred.contains(&rack)) {
        0
    } else {
        remote_cost
    }
}
