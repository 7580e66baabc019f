//! Minimum-cost maximum flow, by the primal-dual method.
//!
//! Each round sends as much flow as possible along the cheapest paths (Dinic's algorithm), and then
//! raises the node potentials so that the next cheapest paths have a reduced cost of zero
//! (Dijkstra's algorithm). The number of rounds is the number of distinct path costs, which is
//! small for the networks of this crate regardless of their size.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The number of rounds after which costs are ignored. Only long chains of overlapping
/// subscriptions need this many, and the limit bounds the time that they take.
const MAX_ROUNDS: usize = 64;
const UNREACHED: u32 = u32::MAX;

/// The capacity of an edge that never limits the flow.
pub(crate) const UNLIMITED: usize = u32::MAX as usize;
pub(crate) const SOURCE: NodeId = NodeId(0);
pub(crate) const SINK: NodeId = NodeId(1);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NodeId(u32);

impl NodeId {
    fn index(self) -> usize {
        self.0 as usize
    }
}

#[derive(Clone, Copy)]
pub(crate) struct EdgeId(u32);

impl EdgeId {
    fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns the opposite edge, whose remaining capacity is the flow on this one.
    fn reverse(self) -> Self {
        Self(self.0 ^ 1)
    }
}

struct Edge {
    target: NodeId,
    remaining_capacity: u32,
    cost: i32,
}

pub(crate) struct Network {
    node_count: u32,
    /// Pairs of an edge and its reverse.
    edges: Vec<Edge>,
}

impl Network {
    /// Creates a network that contains only [`SOURCE`] and [`SINK`].
    pub(crate) fn new() -> Self {
        Self {
            node_count: 2,
            edges: Vec::new(),
        }
    }

    pub(crate) fn add_node(&mut self) -> NodeId {
        self.node_count += 1;
        NodeId(self.node_count - 1)
    }

    /// Adds an edge with the given `cost` per unit of flow.
    pub(crate) fn add_edge(
        &mut self,
        origin: NodeId,
        target: NodeId,
        capacity: usize,
        cost: usize,
    ) -> EdgeId {
        let id = EdgeId(u32::try_from(self.edges.len()).expect("edge IDs have 32 bits"));
        let cost = i32::try_from(cost).expect("costs are bounded by the partition count");
        self.edges.push(Edge {
            target,
            remaining_capacity: u32::try_from(capacity).unwrap_or(u32::MAX),
            cost,
        });
        self.edges.push(Edge {
            target: origin,
            remaining_capacity: 0,
            cost: -cost,
        });
        id
    }

    /// Computes a maximum flow, which has minimum cost unless [`MAX_ROUNDS`] is reached.
    pub(crate) fn solve(self) -> Flow {
        let mut solver = Solver::new(self);
        solver.saturate_cheapest_paths();
        let mut rounds = 1;
        let mut has_minimum_cost = true;
        while solver.raise_potentials() {
            if rounds == MAX_ROUNDS {
                solver.clear_costs();
                has_minimum_cost = false;
            }
            solver.saturate_cheapest_paths();
            rounds += 1;
        }
        Flow {
            edges: solver.edges,
            levels: solver.levels,
            has_minimum_cost,
        }
    }
}

pub(crate) struct Flow {
    edges: Vec<Edge>,
    levels: Vec<u32>,
    pub(crate) has_minimum_cost: bool,
}

impl Flow {
    pub(crate) fn amount(&self, edge: EdgeId) -> usize {
        self.edges[edge.reverse().index()].remaining_capacity as usize
    }

    /// Returns whether `node` is on the source's side of the minimum cut, so that more flow could
    /// reach it. The result is meaningful only if all costs are zero.
    pub(crate) fn is_on_source_side(&self, node: NodeId) -> bool {
        self.levels[node.index()] != UNREACHED
    }
}

struct Solver {
    edges: Vec<Edge>,
    /// All edges, sorted by origin.
    outgoing: Vec<EdgeId>,
    /// The start of each node's edges in `outgoing`, followed by the end of the last node's.
    offsets: Vec<usize>,
    potentials: Vec<i64>,
    /// The number of admissible edges between the source and each node.
    levels: Vec<u32>,
}

impl Solver {
    fn new(network: Network) -> Self {
        let node_count = network.node_count as usize;
        let edges = network.edges;
        // Every edge has a reverse, so a node has as many outgoing as incoming edges.
        let mut offsets = vec![0; node_count + 1];
        for edge in &edges {
            offsets[edge.target.index() + 1] += 1;
        }
        for node in 0..node_count {
            offsets[node + 1] += offsets[node];
        }
        let mut next_slots = offsets.clone();
        let mut outgoing = vec![EdgeId(0); edges.len()];
        for id in (0..).map(EdgeId).take(edges.len()) {
            let slot = &mut next_slots[edges[id.reverse().index()].target.index()];
            outgoing[*slot] = id;
            *slot += 1;
        }
        Self {
            edges,
            outgoing,
            offsets,
            potentials: vec![0; node_count],
            levels: vec![UNREACHED; node_count],
        }
    }

    fn reduced_cost(&self, origin: NodeId, edge: &Edge) -> i64 {
        i64::from(edge.cost) + self.potentials[origin.index()]
            - self.potentials[edge.target.index()]
    }

    /// Returns whether `edge` can carry more flow as part of a cheapest path.
    fn is_admissible(&self, origin: NodeId, edge: &Edge) -> bool {
        edge.remaining_capacity > 0 && self.reduced_cost(origin, edge) == 0
    }

    fn edges_from(&self, node: NodeId) -> impl Iterator<Item = &Edge> {
        let slots = self.offsets[node.index()]..self.offsets[node.index() + 1];
        self.outgoing[slots]
            .iter()
            .map(|id| &self.edges[id.index()])
    }

    fn clear_costs(&mut self) {
        self.potentials.fill(0);
        for edge in &mut self.edges {
            edge.cost = 0;
        }
    }

    fn saturate_cheapest_paths(&mut self) {
        loop {
            self.levels = self.compute_levels();
            if self.levels[SINK.index()] == UNREACHED {
                return;
            }
            self.send_blocking_flow();
        }
    }

    fn compute_levels(&self) -> Vec<u32> {
        let mut levels = vec![UNREACHED; self.potentials.len()];
        levels[SOURCE.index()] = 0;
        let mut queue = vec![SOURCE];
        let mut visited = 0;
        while let Some(&node) = queue.get(visited).filter(|&&node| node != SINK) {
            visited += 1;
            for edge in self.edges_from(node) {
                if self.is_admissible(node, edge) && levels[edge.target.index()] == UNREACHED {
                    levels[edge.target.index()] = levels[node.index()] + 1;
                    queue.push(edge.target);
                }
            }
        }
        levels
    }

    /// Saturates all shortest admissible paths. The search keeps its own stack, because a path can
    /// pass through every member of a group.
    fn send_blocking_flow(&mut self) {
        let mut next_slots = self.offsets.clone();
        let mut path: Vec<EdgeId> = Vec::new();
        loop {
            let node = path
                .last()
                .map_or(SOURCE, |id| self.edges[id.index()].target);
            if node == SINK {
                self.augment(&mut path);
            } else if let Some(id) = self.find_next_edge(node, &mut next_slots[node.index()]) {
                path.push(id);
            } else if path.pop().is_some() {
                // The node is a dead end, so no other path needs to try it.
                self.levels[node.index()] = UNREACHED;
            } else {
                return;
            }
        }
    }

    /// Advances `slot` to the first admissible edge from `node` to the next level.
    fn find_next_edge(&self, node: NodeId, slot: &mut usize) -> Option<EdgeId> {
        let next_level = self.levels[node.index()] + 1;
        while *slot < self.offsets[node.index() + 1] {
            let id = self.outgoing[*slot];
            let edge = &self.edges[id.index()];
            if self.levels[edge.target.index()] == next_level && self.is_admissible(node, edge) {
                return Some(id);
            }
            *slot += 1;
        }
        None
    }

    /// Sends as much flow as possible along `path`, and truncates it before its first full edge.
    fn augment(&mut self, path: &mut Vec<EdgeId>) {
        let capacities = path
            .iter()
            .map(|id| self.edges[id.index()].remaining_capacity);
        let (amount, bottleneck) = capacities
            .zip(0..)
            .min()
            .expect("the source is not the sink");
        for id in path.iter() {
            self.edges[id.index()].remaining_capacity -= amount;
            self.edges[id.reverse().index()].remaining_capacity += amount;
        }
        path.truncate(bottleneck);
    }

    /// Makes the cheapest remaining paths admissible. Returns false if the flow is maximal.
    fn raise_potentials(&mut self) -> bool {
        let mut distances = vec![i64::MAX; self.potentials.len()];
        distances[SOURCE.index()] = 0;
        let mut queue = BinaryHeap::from([Reverse((0, SOURCE))]);
        while let Some(Reverse((distance, node))) = queue.pop() {
            if node == SINK {
                for (potential, node_distance) in self.potentials.iter_mut().zip(distances) {
                    *potential += node_distance.min(distance);
                }
                return true;
            }
            if distance > distances[node.index()] {
                continue;
            }
            for edge in self.edges_from(node) {
                let candidate = distance + self.reduced_cost(node, edge);
                if edge.remaining_capacity > 0 && candidate < distances[edge.target.index()] {
                    distances[edge.target.index()] = candidate;
                    queue.push(Reverse((candidate, edge.target)));
                }
            }
        }
        false
    }
}
