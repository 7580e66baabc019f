//! Measures the load of the data threads, and derives how many of them should be active.

use std::time::{Duration, Instant};

/// Time between two samples. A worker counts as blocked once a task has occupied it for a whole
/// interval, so it delays the other tasks by at most twice this long.
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);
/// Share of their time that workers may spend in tasks before another one is added.
const UTILIZATION_MAX: f64 = 0.8;
/// Weight of the latest sample in the average load. A short burst adds no worker.
const SAMPLE_WEIGHT: f64 = 0.5;

/// Identifies the sample interval in which a task started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Interval(u64);

#[derive(Debug)]
pub(super) struct Load {
    cores: usize,
    interval: Interval,
    interval_start: Instant,
    /// Number of running tasks that started in the current interval.
    recent_tasks: u32,
    /// Number of running tasks that started earlier.
    older_tasks: u32,
    has_started_task: bool,
    /// Time spent in tasks from `interval_start` to `last_change`, summed over the workers.
    busy_time: Duration,
    last_change: Instant,
    /// Average number of workers that are running a task and are not blocked.
    busy_workers: f64,
    workers_wanted: usize,
}

impl Load {
    pub(super) fn new(cores: usize, now: Instant) -> Self {
        Self {
            cores: cores.max(1),
            interval: Interval(0),
            interval_start: now,
            recent_tasks: 0,
            older_tasks: 0,
            has_started_task: false,
            busy_time: Duration::ZERO,
            last_change: now,
            busy_workers: 0.0,
            workers_wanted: 1,
        }
    }

    /// Returns the number of workers that should be active, including blocked ones.
    pub(super) fn workers_wanted(&self) -> usize {
        self.workers_wanted
    }

    /// Returns whether no task has run since the last sample.
    pub(super) fn is_idle(&self) -> bool {
        !self.has_started_task && self.older_tasks == 0 && self.busy_time.is_zero()
    }

    pub(super) fn on_task_started(&mut self, now: Instant) -> Interval {
        self.advance(now);
        self.recent_tasks += 1;
        self.has_started_task = true;
        self.interval
    }

    pub(super) fn on_task_finished(&mut self, started: Interval, now: Instant) {
        self.advance(now);
        if started == self.interval {
            self.recent_tasks -= 1;
        } else {
            self.older_tasks -= 1;
        }
    }

    /// Ends the current interval and updates [`Load::workers_wanted`].
    pub(super) fn sample(&mut self, now: Instant) {
        self.advance(now);
        let elapsed = now.duration_since(self.interval_start).max(SAMPLE_INTERVAL);
        let blocked = self.older_tasks;
        let busy = (self.busy_time.div_duration_f64(elapsed) - f64::from(blocked)).max(0.0);
        self.busy_workers += SAMPLE_WEIGHT * (busy - self.busy_workers);
        let needed = (self.busy_workers / UTILIZATION_MAX) as usize + 1;
        self.workers_wanted = needed.min(self.cores) + blocked as usize;

        self.interval.0 += 1;
        self.interval_start = now;
        self.older_tasks += std::mem::take(&mut self.recent_tasks);
        self.has_started_task = false;
        self.busy_time = Duration::ZERO;
    }

    fn advance(&mut self, now: Instant) {
        // Workers read the clock before they take the lock, so `now` may be slightly in the past.
        let elapsed = now.saturating_duration_since(self.last_change);
        self.busy_time += elapsed * (self.recent_tasks + self.older_tasks);
        self.last_change += elapsed;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Keeps every wanted worker busy for `percent` of each of `intervals` intervals.
    fn run(load: &mut Load, percent: u32, intervals: usize) -> usize {
        for _ in 0..intervals {
            let start = load.interval_start;
            let workers = 0..load.workers_wanted() - load.older_tasks as usize;
            let tasks: Vec<_> = workers.map(|_| load.on_task_started(start)).collect();
            for task in tasks {
                load.on_task_finished(task, start + SAMPLE_INTERVAL * percent / 100);
            }
            load.sample(start + SAMPLE_INTERVAL);
        }
        load.workers_wanted()
    }

    #[test]
    fn moderate_load_and_short_bursts_use_one_worker() {
        let mut load = Load::new(8, Instant::now());
        assert_eq!(run(&mut load, 75, 100), 1);
        assert_eq!(run(&mut load, 20, 10), 1);
        assert_eq!(run(&mut load, 100, 1), 1);
    }

    #[test]
    fn workers_follow_sustained_load_up_to_number_of_cores() {
        let mut load = Load::new(32, Instant::now());
        assert_eq!(run(&mut load, 100, 3), 2);
        assert_eq!(run(&mut load, 100, 40), 32);
        assert_eq!(run(&mut load, 10, 10), 1);
    }

    #[test]
    fn blocked_worker_is_replaced_beyond_number_of_cores() {
        let start = Instant::now();
        let mut load = Load::new(1, start);
        let blocked = load.on_task_started(start + SAMPLE_INTERVAL / 2);
        load.sample(start + SAMPLE_INTERVAL);
        assert_eq!(load.workers_wanted(), 1);
        assert!(!load.is_idle());
        assert_eq!(run(&mut load, 100, 10), 2);
        load.on_task_finished(blocked, load.interval_start);
        assert_eq!(run(&mut load, 0, 1), 1);
        assert!(load.is_idle());
    }
}
