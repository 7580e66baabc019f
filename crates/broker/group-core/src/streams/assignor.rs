//! The `sticky` assignor of streams groups.
//!
//! 1. Active tasks are spread evenly over members and processes. A task stays with its member, or
//!    goes to one that has a copy of its state, as far as the balance allows.
//! 2. A task whose new member may be far behind stays where it is for now. The new member
//!    gets a warm-up task, and the group rebalances when that has caught up.
//! 3. Standby tasks go to other processes, preferably with other values of the rack-aware tags.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Layout, StreamsGroup, StreamsMember, StreamsSettings, TaskId, TaskOffsets, Tasks};
use crate::MemberId;

/// Derives how far members are behind from the offsets that they have reported.
pub(super) struct Lags<'a> {
    pub(super) group: &'a StreamsGroup,
    pub(super) offsets: &'a BTreeMap<MemberId, TaskOffsets>,
    pub(super) acceptable: i64,
}

impl Lags<'_> {
    /// Returns whether a member may have to restore more than the acceptable lag. Tasks move at
    /// once to a member that reports no offsets, because it would never be seen to catch up.
    pub(super) fn is_behind(&self, member: &MemberId, task: &TaskId) -> bool {
        let process = |id| self.group.members.get(id).map(|it| &it.process_id);
        let (mut end, mut position) = (None, 0);
        for (reporter, offsets) in self.offsets {
            let reported = offsets
                .positions
                .get(task)
                .copied()
                .filter(|it| *it < i64::MAX);
            end = end.max(offsets.ends.get(task).copied().filter(|it| *it < i64::MAX));
            match process(reporter) == process(member) {
                true => position = position.max(reported.unwrap_or(0)),
                false => end = end.max(reported),
            }
        }
        // Kafka Streams reports no offsets for running tasks, so only a warm-up reveals the end.
        let is_behind = end.is_none_or(|end| end.saturating_sub(position) > self.acceptable);
        self.offsets.contains_key(member) && is_behind
    }
}

/// A member and the tasks that it has been given so far.
struct Slot<'a> {
    id: &'a MemberId,
    member: &'a StreamsMember,
    process: usize,
    tasks: Tasks,
}

impl Slot<'_> {
    fn load(&self) -> usize {
        self.tasks.active.len() + self.tasks.standby.len() + self.tasks.warmup.len()
    }
}

/// The slots that had a task in the previous target assignment, or have reported state for it.
#[derive(Default)]
struct History {
    active: Option<usize>,
    warmup: Option<usize>,
    copies: Vec<usize>,
}

struct Assignor<'a> {
    slots: Vec<Slot<'a>>,
    /// The number of members of each process.
    process_sizes: Vec<usize>,
    tasks: Vec<(TaskId, History)>,
    /// The slots that have each task, in any role.
    holders: Vec<Vec<usize>>,
}

pub(super) fn assign(
    layout: &Layout,
    lags: &Lags<'_>,
    settings: &StreamsSettings,
) -> BTreeMap<MemberId, Tasks> {
    let mut assignor = Assignor::new(layout, lags);
    if let Some(topology) = lags
        .group
        .inputs
        .as_ref()
        .filter(|_| !assignor.slots.is_empty())
    {
        let is_stateful = |task: &TaskId| {
            let subtopology = topology.subtopology(&task.subtopology);
            subtopology.is_some_and(|it| !it.changelog_topics.is_empty())
        };
        let stateful: Vec<bool> = assignor
            .tasks
            .iter()
            .map(|(it, _)| is_stateful(it))
            .collect();
        assignor.place_active_tasks(&stateful, lags, settings.warmup_count);
        for task in (0..stateful.len()).filter(|task| stateful[*task]) {
            for _ in 0..settings.standby_count.min(assignor.process_sizes.len()) {
                assignor.place_standby(task, &settings.rack_aware_tags);
            }
        }
    }
    let slots = assignor.slots.into_iter();
    slots.map(|slot| (slot.id.clone(), slot.tasks)).collect()
}

impl<'a> Assignor<'a> {
    fn new(layout: &Layout, lags: &Lags<'a>) -> Self {
        let tasks = layout.task_counts.iter().flat_map(|(id, count)| {
            (0..*count).map(|partition| TaskId {
                subtopology: Arc::clone(id),
                partition,
            })
        });
        let mut tasks: BTreeMap<TaskId, History> =
            tasks.map(|it| (it, History::default())).collect();
        let (mut slots, mut process_sizes) = (Vec::new(), Vec::new());
        let mut processes: BTreeMap<&str, usize> = BTreeMap::new();
        for (index, (id, member)) in lags.group.members.iter().enumerate() {
            let process = *processes
                .entry(&member.process_id)
                .or_insert(process_sizes.len());
            process_sizes.resize(processes.len(), 0);
            process_sizes[process] += 1;
            let previous = lags.group.target_of(id);
            let reported = lags
                .offsets
                .get(id)
                .into_iter()
                .flat_map(|it| it.positions.keys());
            for task in previous.iter().chain(reported) {
                match tasks.get_mut(task) {
                    Some(history) if previous.active.contains(task) => history.active = Some(index),
                    Some(history) if previous.warmup.contains(task) => history.warmup = Some(index),
                    Some(history) => history.copies.push(index),
                    None => {}
                }
            }
            slots.push(Slot {
                id,
                member,
                process,
                tasks: Tasks::default(),
            });
        }
        Self {
            slots,
            process_sizes,
            holders: vec![Vec::new(); tasks.len()],
            tasks: tasks.into_iter().collect(),
        }
    }

    /// Returns the slot that should eventually run each task.
    fn balance(&self) -> Vec<usize> {
        let (task_count, slot_count) = (self.tasks.len(), self.slots.len());
        let (quota, mut spare) = (task_count / slot_count, task_count % slot_count);
        let mut loads = vec![0; slot_count];
        let mut process_loads = vec![0; self.process_sizes.len()];
        let mut chosen: Vec<Option<usize>> = vec![None; task_count];
        // With this order, a member that must give up tasks keeps some of each subtopology.
        let mut order: Vec<usize> = (0..task_count).collect();
        order.sort_by_key(|task| self.tasks[*task].0.partition);
        let preferences: [fn(&History) -> &[usize]; 3] = [
            |it| it.warmup.as_slice(),
            |it| it.active.as_slice(),
            |it| &it.copies,
        ];
        for preferred in preferences {
            let pairs = order.iter().flat_map(|task| {
                preferred(&self.tasks[*task].1)
                    .iter()
                    .map(|slot| (*task, *slot))
            });
            for (task, slot) in pairs {
                let process = self.slots[slot].process;
                let process_max = (task_count * self.process_sizes[process]).div_ceil(slot_count);
                let may_exceed = spare > 0 && process_loads[process] < process_max;
                if chosen[task].is_none()
                    && (loads[slot] < quota || (loads[slot] == quota && may_exceed))
                {
                    spare -= usize::from(loads[slot] == quota);
                    loads[slot] += 1;
                    process_loads[process] += 1;
                    chosen[task] = Some(slot);
                }
            }
        }
        let mut least_loaded = || {
            let slot = (0..slot_count).min_by_key(|slot| {
                let process = self.slots[*slot].process;
                (
                    loads[*slot],
                    process_loads[process] * slot_count / self.process_sizes[process],
                )
            });
            let slot = slot.expect("the group has members");
            loads[slot] += 1;
            process_loads[self.slots[slot].process] += 1;
            slot
        };
        chosen
            .into_iter()
            .map(|it| it.unwrap_or_else(&mut least_loaded))
            .collect()
    }

    fn place_active_tasks(&mut self, stateful: &[bool], lags: &Lags<'_>, warmups_max: usize) {
        let mut placements: Vec<(usize, usize)> = self.balance().into_iter().enumerate().collect();
        // Warm-up tasks that are under way keep their turn.
        placements.sort_by_key(|(task, slot)| self.tasks[*task].1.warmup != Some(*slot));
        let mut warmups_left = warmups_max;
        for (index, slot) in placements {
            let (task, history) = &self.tasks[index];
            let must_wait = |owner: &usize| {
                self.slots[*owner].process != self.slots[slot].process
                    && lags.is_behind(self.slots[slot].id, task)
            };
            let owner = history
                .active
                .filter(|_| stateful[index] && warmups_max > 0);
            let active = owner.filter(must_wait).unwrap_or(slot);
            self.slots[active].tasks.active.insert(task.clone());
            self.holders[index].push(active);
            if active != slot && warmups_left > 0 {
                warmups_left -= 1;
                self.slots[slot].tasks.warmup.insert(task.clone());
                self.holders[index].push(slot);
            }
        }
    }

    fn place_standby(&mut self, index: usize, tags: &[String]) {
        let (task, history) = &self.tasks[index];
        let holders = || self.holders[index].iter().map(|slot| &self.slots[*slot]);
        let candidates = self.slots.iter().enumerate();
        let candidates =
            candidates.filter(|(_, slot)| holders().all(|it| it.process != slot.process));
        let best = candidates.min_by_key(|(position, slot)| {
            let is_shared = |tag: &&String| {
                holders().any(|it| it.member.tags.get(*tag) == slot.member.tags.get(*tag))
            };
            let has_state = history.active == Some(*position) || history.copies.contains(position);
            // A copy is worth keeping unless its member has far more to do than another.
            let load = if has_state {
                slot.load() / 2
            } else {
                slot.load() + 1
            };
            (tags.iter().filter(is_shared).count(), load)
        });
        if let Some((position, _)) = best {
            self.slots[position].tasks.standby.insert(task.clone());
            self.holders[index].push(position);
        }
    }
}
