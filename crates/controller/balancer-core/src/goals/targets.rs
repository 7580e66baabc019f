//! Revises the targets of required moves so that they leave the replica counts as even as
//! possible. This costs nothing, and saves moves for the optional goals.

use std::collections::VecDeque;

use crate::layout::Layout;
use crate::paths::{self, Network};

/// The number of relocations and broker pairs that one plan may examine.
const WORK_MAX: usize = 500_000;

pub(crate) fn even_out(layout: &mut Layout<'_>) {
    if layout.relocations.is_empty() {
        return;
    }
    let count = layout.brokers.len();
    let brokers = layout.racks.concat();
    let mut arrivals = vec![VecDeque::new(); count];
    for (index, relocation) in layout.relocations.iter().enumerate() {
        if !layout.partitions[relocation.partition]
            .input
            .is_reassigning()
        {
            arrivals[relocation.to].push_back(index);
        }
    }
    let mut network = Targets {
        layout,
        arrivals,
        blocked: vec![Vec::new(); count],
        group_gap_min: 0,
        work: 0,
    };
    // First keep each group as even as it is, and then use some of its tolerance.
    for group_gap_min in [1, 0] {
        network.group_gap_min = group_gap_min;
        for &broker in &brokers {
            network.blocked[broker] = vec![false; count];
        }
        paths::even_out(&mut network, brokers.clone());
    }
}

struct Targets<'l, 'a> {
    layout: &'l mut Layout<'a>,
    /// For each broker, the relocations that end there.
    arrivals: Vec<VecDeque<usize>>,
    /// For each possible target, the brokers that are known to accept none of its arrivals.
    blocked: Vec<Vec<bool>>,
    group_gap_min: i64,
    work: usize,
}

impl Network for Targets<'_, '_> {
    fn broker_count(&self) -> usize {
        self.arrivals.len()
    }

    fn load(&self, broker: usize) -> i64 {
        self.layout.counts.total(broker)
    }

    fn is_out_of_work(&self) -> bool {
        self.work > WORK_MAX
    }

    /// Leaves the matching arrival at the front of the queue.
    fn can_pass(&mut self, from: usize, to: usize) -> bool {
        self.work += 1;
        if self.blocked[from][to] || self.is_out_of_work() {
            return false;
        }
        let (layout, arrivals) = (&*self.layout, &mut self.arrivals[from]);
        for _ in 0..arrivals.len() {
            self.work += 1;
            let partition = layout.relocations[arrivals[0]].partition;
            let (gap, _) = layout
                .counts
                .gaps(layout.partitions[partition].group, from, to);
            if gap >= self.group_gap_min && layout.may_move(partition, from, to) {
                return true;
            }
            arrivals.rotate_left(1);
        }
        self.blocked[from][to] = true;
        false
    }

    fn pass_along(&mut self, path: &[usize]) -> bool {
        for edge in path.windows(2).rev() {
            let (from, to) = (edge[0], edge[1]);
            // An earlier edge may have moved another replica of the same partition.
            if !self.can_pass(from, to) {
                return false;
            }
            let relocation = self.arrivals[from].pop_front().expect("a matching arrival");
            self.layout.retarget(relocation, to);
            self.arrivals[to].push_back(relocation);
            let partition = self.layout.relocations[relocation].partition;
            for (next, is_blocked) in self.blocked[to].iter_mut().enumerate() {
                *is_blocked = *is_blocked && !self.layout.may_move(partition, to, next);
            }
        }
        true
    }
}
