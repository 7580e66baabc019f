//! Detects log directories in which appends are slow, by sampling them once a second.
//!
//! A node reads no clock during a call, so it cannot time an append. The number of appends in
//! progress, divided by the rate at which they complete, is their mean duration (Little's law).

use std::collections::{BTreeMap, BTreeSet};
// Uses `std` atomics: the counters are only hints, so Shuttle need not interleave them.
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use types::Instant;

use crate::locked;
use crate::runtime::sync::Mutex;

/// Mean duration at or above which appends count as slow.
const SLOW_APPEND_THRESHOLD: Duration = Duration::from_millis(100);
/// The number of consecutive slow samples after which a directory is slow.
const SLOW_SAMPLES_MIN: u32 = 4;

/// Counts the appends of one replica. They never overlap, because each holds the partition lock.
#[derive(Debug, Default)]
pub(crate) struct AppendCounter {
    is_in_progress: AtomicBool,
    completed: AtomicU32,
}

impl AppendCounter {
    pub(crate) fn track_append<T>(&self, append: impl FnOnce() -> T) -> T {
        self.is_in_progress.store(true, Ordering::Relaxed);
        let result = append();
        self.is_in_progress.store(false, Ordering::Relaxed);
        self.completed.fetch_add(1, Ordering::Relaxed);
        result
    }

    /// Returns whether there has been an append since the last sample.
    pub(crate) fn is_active(&self) -> bool {
        self.is_in_progress.load(Ordering::Relaxed) || self.completed.load(Ordering::Relaxed) > 0
    }
}

/// The recent samples of all log directories. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct SlowAppends(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    sampled_at: Instant,
    /// The number of consecutive slow samples, by directory.
    slow_samples: BTreeMap<usize, u32>,
}

impl SlowAppends {
    /// Samples the append counter of each replica, which is paired with its directory index.
    /// Returns the slow directories.
    pub(crate) fn sample<'a>(
        &self,
        now: Instant,
        replicas: impl Iterator<Item = (usize, &'a AppendCounter)>,
    ) -> BTreeSet<usize> {
        let mut sums = BTreeMap::<usize, (u32, u32)>::new();
        for (directory, counter) in replicas {
            let (in_progress, completed) = sums.entry(directory).or_default();
            *in_progress += u32::from(counter.is_in_progress.load(Ordering::Relaxed));
            *completed += counter.completed.swap(0, Ordering::Relaxed);
        }
        let mut state = locked(&self.0);
        let elapsed = now.since(std::mem::replace(&mut state.sampled_at, now));
        // Count at least one completion, so that a very short interval is not classified as slow.
        let slow = sums.into_iter().filter(|(_, (in_progress, completed))| {
            elapsed * *in_progress >= SLOW_APPEND_THRESHOLD * (*completed).max(1)
        });
        let count = |index| (index, state.slow_samples.get(&index).map_or(1, |n| n + 1));
        state.slow_samples = slow.map(|(index, _)| count(index)).collect();
        let lasting = state
            .slow_samples
            .iter()
            .filter(|(_, n)| **n >= SLOW_SAMPLES_MIN);
        lasting.map(|(index, _)| *index).collect()
    }
}

#[cfg(all(test, not(feature = "schedules")))]
mod tests {
    use super::*;

    /// Returns whether the directory counts as slow after `samples`. Each sample holds the elapsed
    /// milliseconds, whether an append is in progress, and the number of completed appends.
    fn is_slow_after(samples: &[(u64, bool, u32)]) -> bool {
        let (appends, counter) = (SlowAppends::default(), AppendCounter::default());
        let (mut now, mut slow) = (Instant(0), BTreeSet::new());
        for &(elapsed_ms, is_in_progress, completed) in samples {
            now = now + Duration::from_millis(elapsed_ms);
            (0..completed).for_each(|_| counter.track_append(|| ()));
            let mut sample = || slow = appends.sample(now, [(0, &counter)].into_iter());
            match is_in_progress {
                true => counter.track_append(sample),
                false => sample(),
            }
        }
        slow.contains(&0)
    }

    #[test]
    fn directory_is_slow_only_after_consecutive_slow_samples() {
        let (slow, busy, idle) = ((1000, true, 3), (1000, true, 50), (1000, false, 3));
        assert!(is_slow_after(&[slow; 4]));
        assert!(!is_slow_after(&[slow; 3]));
        assert!(!is_slow_after(&[busy; 10]));
        assert!(!is_slow_after(&[slow, slow, slow, idle, slow]));
        assert!(!is_slow_after(&[(1, true, 0); 10]));
    }
}
