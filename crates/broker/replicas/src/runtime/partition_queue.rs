//! Schedules a background task that runs for individual partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::Instant;

use super::context::Context;
use super::deadlines::{Task, TimerEvent};
use super::shared::Shared;
use super::sync::Mutex;
use crate::{PartitionKey, locked};

/// The partitions for which a task is due. The task runs at most once at a time for each.
#[derive(Debug)]
pub(crate) struct PartitionQueue {
    task: Task,
    /// A leaf lock.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    running_max: usize,
    due_times: BTreeMap<PartitionKey, Instant>,
    /// The same entries, ordered by time.
    order: BTreeSet<(Instant, PartitionKey)>,
    running: BTreeSet<PartitionKey>,
}

impl PartitionQueue {
    /// Creates a queue that runs `task` for up to `running_max` partitions at the same time.
    pub(crate) fn new(task: Task, running_max: usize) -> Self {
        let state = Mutex::new(State {
            running_max,
            ..State::default()
        });
        Self { task, state }
    }

    /// Makes the task due after `delay`, unless it is due earlier.
    pub(crate) fn schedule(
        &self,
        shared: &Shared,
        cx: &mut Context<'_>,
        key: PartitionKey,
        delay: Duration,
    ) {
        let at = cx.now.instant + delay;
        if locked(&self.state).insert(key, at) {
            (shared.deadlines).schedule(at, TimerEvent::Task(self.task), cx.out);
        }
    }

    /// Returns the partitions for which the caller must run the task, and then call
    /// [`Self::finish`].
    pub(crate) fn start_due(&self, now: Instant) -> Vec<PartitionKey> {
        locked(&self.state).start_due(now)
    }

    pub(crate) fn finish(&self, shared: &Shared, cx: &mut Context<'_>, key: PartitionKey) {
        let now = cx.now.instant;
        if locked(&self.state).finish(key, now) {
            (shared.deadlines).schedule(now, TimerEvent::Task(self.task), cx.out);
        }
    }
}

impl State {
    /// Returns whether a timer is needed.
    fn insert(&mut self, key: PartitionKey, at: Instant) -> bool {
        let due = self.due_times.entry(key).or_insert(Instant::NEVER);
        if *due <= at {
            return false;
        }
        self.order.remove(&(std::mem::replace(due, at), key));
        self.order.insert((at, key))
    }

    fn start_due(&mut self, now: Instant) -> Vec<PartitionKey> {
        let due = self.order.iter().take_while(|(at, _)| *at <= now);
        let idle = due.filter(|(_, key)| !self.running.contains(key));
        let started = Vec::from_iter(idle.take(self.running_max - self.running.len()).copied());
        for entry @ (_, key) in &started {
            self.order.remove(entry);
            self.due_times.remove(key);
            self.running.insert(*key);
        }
        Vec::from_iter(started.into_iter().map(|(_, key)| key))
    }

    /// Returns whether the task is overdue for any partition.
    fn finish(&mut self, key: PartitionKey, now: Instant) -> bool {
        let was_running = self.running.remove(&key);
        assert!(was_running, "a task that ends has started");
        self.order.first().is_some_and(|(at, _)| *at <= now)
    }
}

#[cfg(test)]
mod tests {
    use types::{PartitionIndex, TopicId};

    use super::*;

    fn key(index: i32) -> PartitionKey {
        (TopicId::ZERO, PartitionIndex(index))
    }

    fn state(running_max: usize) -> State {
        State {
            running_max,
            ..State::default()
        }
    }

    #[test]
    fn only_an_earlier_time_needs_another_timer() {
        let mut state = state(2);
        let needs_timer = [5, 5, 9, 3].map(|at| state.insert(key(0), Instant(at)));
        assert_eq!(needs_timer, [true, false, false, true]);
        state.insert(key(1), Instant(4));
        assert_eq!(state.start_due(Instant(3)), [key(0)]);
        assert!(!state.finish(key(0), Instant(3)));
        assert_eq!(state.start_due(Instant(9)), [key(1)]);
    }

    #[test]
    fn task_does_not_overlap_with_itself_or_exceed_the_limit() {
        let (mut state, now) = (state(2), Instant(0));
        state.insert(key(0), now);
        assert_eq!(state.start_due(now), [key(0)]);
        (0..3).for_each(|index| _ = state.insert(key(index), now));
        assert_eq!(state.start_due(now), [key(1)]);
        assert!(state.finish(key(0), now));
        assert_eq!(state.start_due(now), [key(0)]);
    }
}
