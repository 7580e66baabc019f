//! Measures how fast an offset advances, in constant space.
//!
//! The meter keeps the latest sample and two older ones that are [`ROTATION_INTERVAL`] apart, so a
//! rate covers the last 30 to 60 seconds. Samples may be irregular, as offset commits are.

use std::time::Duration;

use types::{Offset, Timestamp};

use crate::fields::time_between;

const ROTATION_INTERVAL: Duration = Duration::from_secs(30);
/// A longer span includes a pause, and is avoided if there are two samples after the pause.
const SPAN_MAX: Duration = Duration::from_secs(90);
/// A shorter span gives no meaningful rate.
const SPAN_MIN: Duration = Duration::from_secs(1);
/// Time without samples after which the rate is zero, unless samples are usually that rare.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Upper limit of the time for which the next sample is expected.
const EXPECTED_GAP_MAX: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Sample {
    at: Timestamp,
    offset: Offset,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RateMeter {
    older: Sample,
    newer: Sample,
    latest: Sample,
    /// Time of the sample before `latest`.
    previous_at: Timestamp,
}

impl RateMeter {
    #[must_use]
    pub fn new(at: Timestamp, offset: Offset) -> Self {
        let sample = Sample { at, offset };
        Self {
            older: sample,
            newer: sample,
            latest: sample,
            previous_at: at,
        }
    }

    /// Adds a sample. The measurement restarts if the offset or the clock went backwards.
    pub fn record(&mut self, at: Timestamp, offset: Offset) {
        if at < self.latest.at || offset < self.latest.offset {
            *self = Self::new(at, offset);
            return;
        }
        self.previous_at = self.latest.at;
        self.latest = Sample { at, offset };
        if time_between(self.newer.at, at) >= ROTATION_INTERVAL {
            self.older = std::mem::replace(&mut self.newer, self.latest);
        }
    }

    pub(crate) fn latest_time(&self) -> Timestamp {
        self.latest.at
    }

    pub(crate) fn latest_offset(&self) -> Offset {
        self.latest.offset
    }

    /// Returns the offsets per second, or `None` if there are too few samples.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> Option<f64> {
        let idle = time_between(self.latest.at, now);
        let last_gap = time_between(self.previous_at, self.latest.at);
        let is_overdue = idle > last_gap.saturating_mul(2).min(EXPECTED_GAP_MAX);
        if is_overdue && idle >= IDLE_TIMEOUT {
            return Some(0.0);
        }
        let span_from = |sample: Sample| time_between(sample.at, self.latest.at);
        let skips_pause = span_from(self.older) > SPAN_MAX && span_from(self.newer) >= SPAN_MIN;
        let first = if skips_pause { self.newer } else { self.older };
        if span_from(first) < SPAN_MIN {
            return None;
        }
        // Progress since the latest sample is not known yet, so that time counts only once the next
        // sample is overdue.
        let end = if is_overdue { now } else { self.latest.at };
        let advance = (self.latest.offset - first.offset) as f64;
        Some(advance / time_between(first.at, end).as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a meter from pairs of seconds and offsets.
    fn meter(samples: impl IntoIterator<Item = (i64, i64)>) -> RateMeter {
        let mut samples = samples.into_iter();
        let (second, offset) = samples.next().unwrap();
        let mut meter = RateMeter::new(Timestamp(second * 1000), Offset(offset));
        for (second, offset) in samples {
            meter.record(Timestamp(second * 1000), Offset(offset));
        }
        meter
    }

    fn rate_at(meter: &RateMeter, second: i64) -> Option<f64> {
        meter.per_second(Timestamp(second * 1000))
    }

    #[test]
    fn steady_rate_is_exact_between_samples() {
        for gap in [1, 5, 25, 45, 120, 300] {
            let meter = meter((0..=20).map(|step| (step * gap, step * gap * 100)));
            for now in 20 * gap..=21 * gap {
                assert_eq!(rate_at(&meter, now), Some(100.0), "gap {gap}, time {now}");
            }
        }
    }

    #[test]
    fn rate_follows_change_within_one_minute() {
        let offset_at = |second: i64| second.min(100) * 1000 + (second - 100).max(0) * 10;
        let meter = meter((0..=32).map(|step| (step * 5, offset_at(step * 5))));
        assert_eq!(rate_at(&meter, 160), Some(10.0));
    }

    #[test]
    fn rate_falls_to_zero_without_samples() {
        let meter = meter([(0, 0), (5, 500), (10, 1000)]);
        assert_eq!(rate_at(&meter, 40), Some(25.0));
        assert_eq!(rate_at(&meter, 70), Some(0.0));
    }

    #[test]
    fn single_sample_gives_no_rate_until_idle() {
        let meter = meter([(0, 7)]);
        assert_eq!(rate_at(&meter, 59), None);
        assert_eq!(rate_at(&meter, 60), Some(0.0));
    }

    #[test]
    fn long_pause_does_not_dilute_rate() {
        let meter = meter([(0, 0), (3600, 100), (3605, 600)]);
        assert_eq!(rate_at(&meter, 3606), Some(100.0));
    }

    #[test]
    fn rewound_offset_or_clock_restarts_measurement() {
        assert_eq!(rate_at(&meter([(0, 0), (5, 500), (10, 20)]), 10), None);
        assert_eq!(rate_at(&meter([(50, 0), (55, 500), (10, 600)]), 10), None);
    }
}
