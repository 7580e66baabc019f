//! Advancing simulated time, and waiting for conditions.

use std::time::Duration;

use simulator::Cluster;
use types::Instant;

use crate::Fixture;

/// The default of [`Fixture::timeout`].
pub const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct Invariant {
    interval: Duration,
    check: Box<dyn FnMut(&mut Cluster)>,
}

impl Fixture {
    pub fn now(&self) -> Instant {
        self.cluster.simulation.now()
    }

    /// Calls `check` after every `interval` of all later waits, except those for a response or a
    /// shutdown. Waits are then rounded up to whole intervals.
    pub fn set_invariant(&mut self, interval: Duration, check: impl FnMut(&mut Cluster) + 'static) {
        let check = Box::new(check);
        self.invariant = Some(Invariant { interval, check });
    }

    pub fn run_for(&mut self, duration: Duration) {
        let Some(invariant) = &mut self.invariant else {
            return self.cluster.simulation.run_for(duration);
        };
        for _ in 0..duration.as_nanos().div_ceil(invariant.interval.as_nanos()) {
            self.cluster.simulation.run_for(invariant.interval);
            (invariant.check)(&mut self.cluster);
        }
    }

    pub fn run_for_ms(&mut self, milliseconds: u64) {
        self.run_for(Duration::from_millis(milliseconds));
    }

    pub fn run_for_secs(&mut self, seconds: u64) {
        self.run_for(Duration::from_secs(seconds));
    }

    /// Runs for `milliseconds`, and counts the new trace lines that contain all `words`.
    pub fn count_events(&mut self, milliseconds: u64, words: &[&str]) -> usize {
        let before = self.count_trace_lines(words);
        self.run_for_ms(milliseconds);
        self.count_trace_lines(words) - before
    }

    /// Runs until `condition` holds, and returns the elapsed time. `goal` describes the condition
    /// in the message of a timeout.
    #[track_caller]
    pub fn wait_until(&mut self, goal: &str, condition: impl FnMut(&mut Self) -> bool) -> Duration {
        match self.poll(POLL_INTERVAL, self.timeout, condition) {
            Some(elapsed) => elapsed,
            None => self.report_timeout(goal),
        }
    }

    /// Like [`Self::wait_until`], with an explicit interval and timeout. Returns `None` on timeout.
    #[must_use]
    pub fn poll(
        &mut self,
        interval: Duration,
        timeout: Duration,
        mut condition: impl FnMut(&mut Self) -> bool,
    ) -> Option<Duration> {
        let start = self.now();
        while !condition(self) {
            if self.now().since(start) >= timeout {
                return None;
            }
            self.run_for(interval);
        }
        Some(self.now().since(start))
    }

    /// Panics with the state of the cluster, and saves the trace to the file that `TRACE` names.
    #[track_caller]
    pub(crate) fn report_timeout(&self, goal: &str) -> ! {
        if let Some(path) = std::env::var_os("TRACE") {
            let lines = self.cluster.simulation.trace().lines().join("\n");
            std::fs::write(path, lines).expect("a writable trace file");
        }
        let exits = Vec::from_iter((0..self.cluster.len()).map(|it| self.exit_reason(it)));
        let errors = self.workload.as_ref().map(|it| it.summary().errors);
        let image = self.find_image();
        let topics = Vec::from_iter(image.iter().flat_map(|it| it.topics().iter()));
        panic!(
            "seed {}: timed out waiting for {goal}\n\
             exits: {exits:?}\nclient errors: {errors:?}\ntopics: {topics:?}",
            self.seed
        );
    }
}
