//! Evens out the preferred leaders by reordering replicas: the totals as far as the placement
//! allows, and then each group's within its tolerance.
//!
//! Changes are made in units, each of which makes the totals more even, or keeps them as even and
//! makes the groups more even.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::Reason;
use crate::counts::{Counts, GROUP_TOLERANCE};
use crate::layout::Layout;
use crate::paths::{self, Network, Search};
use crate::steps::LEADER_CHANGES_MAX;

/// The number of partitions and broker pairs that one plan may examine.
const WORK_MAX: usize = 5_000_000;

/// Number of passes that make direct changes before the slower search for paths.
const DIRECT_PASSES: usize = 4;

/// Number of partitions to examine for a change that also suits its group, if that is optional.
const SAMPLE_SIZE: usize = 32;

/// Plans the preferred leaders. Returns the changes to make first, as the new leader of each
/// partition. They consist of whole units, so they are an improvement on their own.
pub(crate) fn even_out(layout: &mut Layout<'_>) -> BTreeMap<usize, usize> {
    let mut network = Leaders::new(layout);
    for _ in 0..DIRECT_PASSES {
        if !network.make_direct_changes() {
            break;
        }
    }
    let brokers = network.brokers.clone();
    paths::even_out(&mut network, brokers);
    network.even_out_groups();
    let (leaders, first_batch) = (network.leaders, network.first_batch);
    for (partition, leader) in leaders.into_iter().enumerate() {
        let state = &layout.partitions[partition];
        let is_elected = state.input.leader == Some(layout.brokers[leader].id);
        let may_elect = !state.is_pinned() && layout.brokers[leader].may_lead();
        if leader != layout.planned(partition)[0] || (may_elect && !is_elected) {
            layout.prefer(partition, leader, Reason::Leaders);
        }
    }
    first_batch
}

struct Leaders<'l, 'a> {
    layout: &'l Layout<'a>,
    /// The brokers that may lead.
    brokers: Vec<usize>,
    /// The preferred leader of each partition.
    leaders: Vec<usize>,
    counts: Counts,
    /// For each leader and follower, their partitions. Entries are removed lazily. The row of a
    /// broker that may not lead is empty, because the drain list can name any number of those.
    edges: Vec<Vec<VecDeque<usize>>>,
    /// Whether a change along a path must keep its group at least as even.
    protects_groups: bool,
    first_batch: BTreeMap<usize, usize>,
    is_batch_complete: bool,
    work: usize,
}

impl<'l, 'a> Leaders<'l, 'a> {
    fn new(layout: &'l Layout<'a>) -> Self {
        let count = layout.brokers.len();
        let partitions = 0..layout.partitions.len();
        let mut network = Self {
            layout,
            brokers: (0..count)
                .filter(|&b| layout.brokers[b].may_lead())
                .collect(),
            leaders: partitions.clone().map(|p| layout.planned(p)[0]).collect(),
            counts: Counts::new(layout.groups.len(), count),
            edges: vec![Vec::new(); count],
            protects_groups: false,
            first_batch: BTreeMap::new(),
            is_batch_complete: false,
            work: 0,
        };
        for &broker in &network.brokers {
            network.edges[broker] = vec![VecDeque::new(); count];
        }
        for partition in partitions {
            let group = layout.partitions[partition].group;
            network.counts.add(group, network.leaders[partition]);
            network.add_edges(partition);
        }
        network
    }

    /// Returns the replicas that could become the partition's preferred leader instead.
    fn alternatives(&self, partition: usize) -> impl Iterator<Item = usize> + use<'l, 'a> {
        let (layout, leader) = (self.layout, self.leaders[partition]);
        let is_pinned = layout.partitions[partition].is_pinned();
        let replicas = layout.planned(partition).iter().copied();
        replicas.filter(move |&b| !is_pinned && b != leader && layout.brokers[b].may_lead())
    }

    fn add_edges(&mut self, partition: usize) {
        let leader = self.leaders[partition];
        if !self.layout.brokers[leader].may_lead() {
            return;
        }
        for follower in self.alternatives(partition) {
            self.edges[leader][follower].push_back(partition);
        }
    }

    fn gaps(&self, partition: usize, to: usize) -> (i64, i64) {
        let group = self.layout.partitions[partition].group;
        self.counts.gaps(group, self.leaders[partition], to)
    }

    fn change(&mut self, partition: usize, to: usize) {
        let group = self.layout.partitions[partition].group;
        self.counts.transfer(group, self.leaders[partition], to);
        self.leaders[partition] = to;
        self.add_edges(partition);
        self.work += 8;
        if !self.is_batch_complete {
            self.first_batch.insert(partition, to);
        }
    }

    fn end_unit(&mut self) {
        self.is_batch_complete = self.first_batch.len() >= LEADER_CHANGES_MAX;
    }

    /// Makes the changes that improve the group or the totals and harm neither. Returns whether
    /// there were any.
    fn make_direct_changes(&mut self) -> bool {
        let mut has_changed = false;
        for partition in 0..self.leaders.len() {
            let changes = self.alternatives(partition);
            let changes = changes.map(|to| (self.gaps(partition, to), to));
            let useful = changes.filter(|&((group, total), _)| {
                group >= 1 && (total >= 2 || (total == 1 && group > GROUP_TOLERANCE))
            });
            if let Some((_, to)) = useful.max() {
                self.change(partition, to);
                self.end_unit();
                has_changed = true;
            }
        }
        has_changed
    }

    /// Corrects groups beyond their tolerance. A broker that gives up a leadership gets one of
    /// another partition in return, directly or along a path, so that the totals do not change.
    fn even_out_groups(&mut self) {
        self.protects_groups = true;
        let mut without_return = BTreeSet::new();
        for partition in 0..self.leaders.len() {
            let from = self.leaders[partition];
            let changes = self.alternatives(partition);
            let changes = changes.map(|to| (self.gaps(partition, to).0, to));
            let best = changes
                .filter(|&(gap, to)| gap > GROUP_TOLERANCE && !without_return.contains(&(from, to)))
                .max();
            let Some((_, to)) = best.filter(|_| !self.is_out_of_work()) else {
                continue;
            };
            if self.counts.total(from) <= self.counts.total(to) {
                let search = Search::run(self, to, self.brokers.clone(), |_, end| end == from);
                let Some(path) = search.path_to(from) else {
                    without_return.insert((from, to));
                    continue;
                };
                self.change_along(&path);
            }
            self.change(partition, to);
            self.end_unit();
        }
    }

    /// Returns one of the next `limit` partitions that `from` leads and `to` follows, whose group
    /// gap is at least `gap_min`.
    fn find(&mut self, from: usize, to: usize, gap_min: i64, limit: usize) -> Option<usize> {
        let mut remaining = limit.min(self.edges[from][to].len());
        self.work += 1;
        while remaining > 0 {
            self.work += 1;
            let partition = *self.edges[from][to].front()?;
            if self.leaders[partition] != from {
                self.edges[from][to].pop_front();
            } else if self.gaps(partition, to).0 >= gap_min {
                return Some(partition);
            } else {
                self.edges[from][to].rotate_left(1);
                remaining -= 1;
            }
        }
        None
    }

    fn find_any(&mut self, from: usize, to: usize) -> Option<usize> {
        let gap_min = if self.protects_groups { 1 } else { i64::MIN };
        self.find(from, to, gap_min, usize::MAX)
    }

    /// Passes a leadership along each edge, starting at the end, where no change can invalidate an
    /// edge before it.
    fn change_along(&mut self, path: &[usize]) {
        for edge in path.windows(2).rev() {
            let (from, to) = (edge[0], edge[1]);
            let suitable = self.find(from, to, 1, SAMPLE_SIZE);
            let partition = suitable.or_else(|| self.find_any(from, to));
            self.change(partition.expect("the search has found this edge"), to);
        }
    }
}

impl Network for Leaders<'_, '_> {
    fn broker_count(&self) -> usize {
        self.edges.len()
    }

    fn load(&self, broker: usize) -> i64 {
        self.counts.total(broker)
    }

    fn is_out_of_work(&self) -> bool {
        self.work > WORK_MAX
    }

    fn can_pass(&mut self, from: usize, to: usize) -> bool {
        self.find_any(from, to).is_some()
    }

    fn pass_along(&mut self, path: &[usize]) -> bool {
        self.change_along(path);
        self.end_unit();
        true
    }
}

#[cfg(test)]
mod tests {
    use types::BrokerId;

    use super::*;
    use crate::{Broker, Cluster};

    #[test]
    fn memory_is_linear_in_the_number_of_draining_brokers() {
        let brokers = (0..1000).map(|id| Broker {
            id: BrokerId(id),
            draining: id >= 3,
            ..Broker::default()
        });
        let cluster = Cluster {
            brokers: brokers.collect(),
            topics: Vec::new(),
        };
        let layout = Layout::new(&cluster);
        let edges = Leaders::new(&layout).edges;
        assert_eq!(edges.iter().map(Vec::len).sum::<usize>(), 3 * 1000);
    }
}
