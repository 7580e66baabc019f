//! Moves a member towards its target assignment.
//!
//! A member first gives up the tasks that are not in its target, and then advances its epoch. It
//! gets an active task only when no other member has it as active, and any task only when no other
//! member of its process has it, because they would use the same state directory.

use std::collections::BTreeSet;

use super::{StreamsAssignment, StreamsGroup, TaskId, TaskState, Tasks};
use crate::{GroupEpoch, MemberId};

impl StreamsGroup {
    /// Returns the member's next assignment, or `None` if there is nothing to do. `owned` is what
    /// the member has reported in this heartbeat.
    pub(super) fn reconcile(
        &self,
        member: &MemberId,
        owned: Option<&Tasks>,
    ) -> Option<StreamsAssignment> {
        let (current, target) = (self.current_of(member), self.target_of(member));
        let owns_any =
            |tasks: &Tasks| owned.is_none_or(|owned| tasks.iter().any(|task| owned.contains(task)));
        match current.state {
            TaskState::Stable if current.epoch == self.assignment_epoch() => return None,
            TaskState::Unrevoked if owns_any(&current.revoking) => return None,
            _ => {}
        }
        // A copy of a task's state can change its role without being closed.
        let (mut kept, mut revoking) = (Tasks::default(), Tasks::default());
        (kept.active, revoking.active) =
            split(&current.assigned.active, |it| target.active.contains(it));
        (kept.standby, revoking.standby) =
            split(&current.assigned.standby, |it| target.contains(it));
        (kept.warmup, revoking.warmup) = split(&current.assigned.warmup, |it| target.contains(it));
        if revoking.iter().next().is_some() && owns_any(&revoking) {
            return Some(next_assignment(
                &current,
                current.epoch,
                TaskState::Unrevoked,
                kept,
                revoking,
            ));
        }
        let assigned = self.add_released_tasks(member, kept, &target);
        let state = match assigned == *target {
            true => TaskState::Stable,
            false => TaskState::Unreleased,
        };
        Some(next_assignment(
            &current,
            self.assignment_epoch(),
            state,
            assigned,
            Tasks::default(),
        ))
    }

    fn add_released_tasks(&self, member: &MemberId, mut tasks: Tasks, target: &Tasks) -> Tasks {
        let process = |id| self.members.get(id).map(|it| &it.process_id);
        let (mut active_elsewhere, mut in_process) = (BTreeSet::new(), BTreeSet::new());
        for (id, other) in self.current.iter().filter(|(id, _)| *id != member) {
            active_elsewhere.extend(other.assigned.active.iter().chain(&other.revoking.active));
            if process(id) == process(member) {
                in_process.extend(other.assigned.iter().chain(other.revoking.iter()));
            }
        }
        for task in target.iter().filter(|task| !in_process.contains(task)) {
            let is_active = target.active.contains(task);
            if is_active && active_elsewhere.contains(task) {
                continue;
            }
            tasks.standby.remove(task);
            tasks.warmup.remove(task);
            let role = match is_active {
                true => &mut tasks.active,
                false if target.standby.contains(task) => &mut tasks.standby,
                false => &mut tasks.warmup,
            };
            role.insert(task.clone());
        }
        tasks
    }
}

fn split(
    tasks: &BTreeSet<TaskId>,
    keep: impl Fn(&TaskId) -> bool,
) -> (BTreeSet<TaskId>, BTreeSet<TaskId>) {
    tasks.iter().cloned().partition(keep)
}

fn next_assignment(
    current: &StreamsAssignment,
    epoch: GroupEpoch,
    state: TaskState,
    assigned: Tasks,
    revoking: Tasks,
) -> StreamsAssignment {
    let active_since = assigned.active.iter().chain(&revoking.active).map(|task| {
        let since = current
            .active_since
            .get(task)
            .filter(|_| current.assigned.active.contains(task));
        (task.clone(), since.copied().unwrap_or(epoch))
    });
    StreamsAssignment {
        epoch,
        previous_epoch: match epoch == current.epoch {
            true => current.previous_epoch,
            false => current.epoch,
        },
        state,
        active_since: active_since.collect(),
        assigned,
        revoking,
    }
}
