//! Selects the steps to take now, within the concurrency limits.

use std::collections::BTreeMap;

use crate::findings::{Finding, Findings};
use crate::layout::{Layout, Relocation, move_to_front};
use crate::{Action, Mover, Reason, Step};

/// The number of reorderings, and of elections, per plan. The former may be exceeded by less than
/// the number of brokers.
pub(crate) const LEADER_CHANGES_MAX: usize = 100;

/// A broker sends or receives 4 large replicas at a time, or 64 small ones.
const SLOTS_PER_BROKER: u32 = 64;
const SLOTS_PER_LARGE_REPLICA: u32 = 16;
const LARGE_REPLICA_BYTES: u64 = 16 << 20;

/// The preferred leaders to set first, by partition.
pub(crate) struct LeaderChanges {
    pub(crate) for_drains: BTreeMap<usize, usize>,
    pub(crate) for_balance: BTreeMap<usize, usize>,
}

pub(crate) fn select(
    layout: &Layout<'_>,
    changes: &LeaderChanges,
    findings: &mut Findings,
) -> Vec<Step> {
    let mut selection = Selection {
        layout,
        changes,
        slots: vec![0; layout.brokers.len()],
        repair_slots: vec![0; layout.brokers.len()],
        incoming: vec![0; layout.brokers.len()],
        has_step: vec![false; layout.partitions.len()],
        steps: Vec::new(),
    };
    selection.count_ongoing();
    // Only the most urgent kind of work starts, because the plan for the rest assumes its result.
    let is_moving = layout
        .partitions
        .iter()
        .any(|each| each.input.is_reassigning() && each.input.moved_by != Some(Mover::Operator));
    match layout.relocations.first().map(|first| first.reason) {
        Some(reason) if reason < Reason::Replicas => selection.start_required_moves(),
        Some(Reason::Replicas) => selection.start_balancing_moves(),
        _ if is_moving => {}
        Some(_) => selection.start_swap(),
        None => selection.reorder(&changes.for_balance, usize::MAX, Reason::Leaders),
    }
    selection.reorder(&changes.for_drains, LEADER_CHANGES_MAX, Reason::Drain);
    selection.elect(findings);
    selection.steps
}

struct Selection<'l, 'a> {
    layout: &'l Layout<'a>,
    changes: &'l LeaderChanges,
    /// The slots in use on each broker.
    slots: Vec<u32>,
    /// The slots in use by moves that may be repairs. A repair waits only for these.
    repair_slots: Vec<u32>,
    /// The bytes that each broker has yet to receive.
    incoming: Vec<i128>,
    has_step: Vec<bool>,
    steps: Vec<Step>,
}

impl Selection<'_, '_> {
    /// Reserves slots and space for the ongoing reassignments, and cancels the obsolete ones.
    fn count_ongoing(&mut self) {
        let layout = self.layout;
        for (partition, state) in layout.partitions.iter().enumerate() {
            if let (true, Some(Mover::Balancer(reason))) = (state.cancelled, state.input.moved_by) {
                self.push(partition, Action::Cancel, reason, 0);
                continue;
            }
            for to in state.copying().map(|id| layout.index_of(id)) {
                // A move that cannot progress must not keep others from starting.
                if layout.brokers[to].is_alive() && state.input.leader.is_some() {
                    let mover = state.input.moved_by;
                    let is_repair = mover.is_none_or(|by| by == Mover::Balancer(Reason::Repair));
                    self.reserve(partition, to, state.bytes_to_copy(), is_repair);
                }
            }
        }
    }

    fn start_required_moves(&mut self) {
        for relocation in self.first_relocations() {
            if relocation.reason < Reason::Replicas && self.can_start(relocation) {
                self.start(relocation);
            }
        }
    }

    /// Starts only moves that are an improvement even if no other planned move follows. Otherwise
    /// the next plan could undo them.
    fn start_balancing_moves(&mut self) {
        let layout = self.layout;
        let mut counts = layout.initial_counts();
        let knows_sizes = layout.brokers.iter().any(|broker| broker.disk.is_some());
        for relocation in self.first_relocations() {
            let Relocation { from, to, .. } = relocation;
            let group = layout.partitions[relocation.partition].group;
            let improves = counts.gaps(group, from, to) >= (1, 2);
            // The target may be full. Its report is awaited unless no broker reports at all.
            let awaits_size = knows_sizes && layout.brokers[to].disk.is_none();
            if improves && !awaits_size && self.can_start(relocation) {
                counts.transfer(group, from, to);
                self.start(relocation);
            }
        }
    }

    /// Starts both halves of the first swap, or neither.
    fn start_swap(&mut self) {
        let swap = &self.layout.relocations[..2];
        if swap.iter().all(|&half| self.can_start(half)) {
            swap.iter().for_each(|&half| self.start(half));
        }
    }

    /// Returns the first relocation of each partition, in the order of the plan.
    fn first_relocations(&self) -> Vec<Relocation> {
        let mut is_seen = vec![false; self.layout.partitions.len()];
        let mut relocations = self.layout.relocations.clone();
        relocations.retain(|each| !std::mem::replace(&mut is_seen[each.partition], true));
        relocations
    }

    fn can_start(&self, relocation: Relocation) -> bool {
        let Relocation { partition, to, .. } = relocation;
        let state = &self.layout.partitions[partition];
        if self.has_step[partition] || self.awaits_reassignment(relocation) {
            return false;
        }
        let target = &self.layout.brokers[to];
        if state.input.isr.contains(&target.id) {
            return true;
        }
        // Space that other moves will free does not count until they have finished.
        let growth = self.incoming[to] + i128::from(state.size);
        let used = match relocation.reason {
            Reason::Repair if target.disk.is_some() => &self.repair_slots,
            _ => &self.slots,
        };
        let has_slots = |(broker, slots): (usize, u32)| used[broker] + slots <= SLOTS_PER_BROKER;
        target
            .disk
            .as_ref()
            .is_none_or(|disk| disk.has_room(growth))
            && self.slots_needed(partition, to).into_iter().all(has_slots)
    }

    /// Returns whether the partition's ongoing reassignment must finish first. A repair or drain
    /// amends it instead if no other replica is making progress, since it might never finish.
    fn awaits_reassignment(&self, relocation: Relocation) -> bool {
        let layout = self.layout;
        let state = &layout.partitions[relocation.partition];
        let is_progressing = |id| {
            let broker = layout.index_of(id);
            broker != relocation.from
                && layout.brokers[broker].is_alive()
                && state.input.failed.iter().all(|each| each.broker != id)
        };
        state.input.is_reassigning()
            && (relocation.reason > Reason::Drain || state.copying().any(is_progressing))
    }

    /// Returns the slots that a copy needs on the leader and on the target.
    fn slots_needed(&self, partition: usize, to: usize) -> [(usize, u32); 2] {
        let input = self.layout.partitions[partition].input;
        let leader = input
            .leader
            .expect("a partition without a leader is not copied");
        let slots = match input.size_bytes {
            Some(size) if size < LARGE_REPLICA_BYTES => 1,
            _ => SLOTS_PER_LARGE_REPLICA,
        };
        let on_target = match self.layout.brokers[to].disk {
            Some(_) => slots,
            None => SLOTS_PER_BROKER,
        };
        [(self.layout.index_of(leader), slots), (to, on_target)]
    }

    fn reserve(&mut self, partition: usize, to: usize, bytes: u64, is_repair: bool) {
        for (broker, slots) in self.slots_needed(partition, to) {
            self.slots[broker] += slots;
            if is_repair {
                self.repair_slots[broker] += slots;
            }
        }
        self.incoming[to] += i128::from(bytes);
    }

    fn start(&mut self, relocation: Relocation) {
        let Relocation { partition, to, .. } = relocation;
        let mut replicas = self.layout.initial(partition).to_vec();
        if let Some(&leader) = self.changes.for_drains.get(&partition) {
            move_to_front(&mut replicas, leader);
        }
        for replica in replicas.iter_mut().filter(|each| **each == relocation.from) {
            *replica = to;
        }
        let state = &self.layout.partitions[partition];
        let mut bytes = 0;
        if !state.input.isr.contains(&self.layout.brokers[to].id) {
            bytes = state.size;
            self.reserve(partition, to, bytes, relocation.reason == Reason::Repair);
        }
        let action = Action::Reassign(self.layout.ids(&replicas));
        self.push(partition, action, relocation.reason, bytes);
    }

    fn reorder(&mut self, leaders: &BTreeMap<usize, usize>, limit: usize, reason: Reason) {
        let before = self.steps.len();
        for (&partition, &leader) in leaders {
            let initial = self.layout.initial(partition);
            if self.steps.len() - before < limit
                && !self.has_step[partition]
                && initial[0] != leader
            {
                let mut replicas = initial.to_vec();
                move_to_front(&mut replicas, leader);
                let action = Action::Reassign(self.layout.ids(&replicas));
                self.push(partition, action, reason, 0);
            }
        }
    }

    /// Elects the preferred leaders that the plan keeps.
    fn elect(&mut self, findings: &mut Findings) {
        let (layout, before) = (self.layout, self.steps.len());
        for (partition, state) in layout.partitions.iter().enumerate() {
            let broker = layout.planned(partition)[0];
            let preferred = &layout.brokers[broker];
            let reason = match state.reason {
                _ if self.changes.for_drains.contains_key(&partition) => Reason::Drain,
                Some(Reason::Leaders) if !state.input.is_reassigning() => Reason::Leaders,
                _ => continue,
            };
            let is_due = !self.has_step[partition]
                && state.input.replicas[0] == preferred.id
                && state.input.leader != Some(preferred.id)
                && state.input.isr.contains(&preferred.id);
            if is_due && state.input.is_preferred_unreachable {
                findings.add_partition(Finding::LeaderUnreachable(broker), partition);
            } else if is_due && self.steps.len() - before < LEADER_CHANGES_MAX {
                self.push(partition, Action::ElectPreferred, reason, 0);
            }
        }
    }

    fn push(&mut self, partition: usize, action: Action, reason: Reason, bytes: u64) {
        assert!(!std::mem::replace(&mut self.has_step[partition], true));
        let state = &self.layout.partitions[partition];
        self.steps.push(Step {
            partition: state.name(),
            expected_replicas: state.input.replicas.clone(),
            action,
            reason,
            bytes,
        });
    }
}
