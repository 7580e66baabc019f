//! Windowed rates, measured as in Kafka.
//!
//! Usage is summed per window, and expired windows are dropped. The rate is the total divided by
//! the time that the windows cover.

use std::collections::VecDeque;
use std::time::Duration;

use types::Instant;

const MEASUREMENT_PERIOD_MIN: Duration = Duration::from_millis(1);

/// The sampling windows of a rate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Windows {
    /// Number of windows, including the current one.
    pub count: u32,
    /// Length of each window.
    pub span: Duration,
}

impl Default for Windows {
    /// Kafka's default for all quotas.
    fn default() -> Self {
        Self {
            count: 11,
            span: Duration::from_secs(1),
        }
    }
}

impl Windows {
    /// Returns the combined length of all windows.
    #[must_use]
    pub fn total(self) -> Duration {
        self.span.saturating_mul(self.count)
    }
}

/// Usage within one window.
#[derive(Clone, Copy, Debug)]
struct Window {
    started_at: Instant,
    last_use: Instant,
    sum: f64,
}

/// Usage within the most recent windows.
#[derive(Clone, Debug, Default)]
pub struct Rate {
    windows: VecDeque<Window>,
}

impl Rate {
    /// Records usage. A negative value undoes earlier usage.
    pub fn record(&mut self, windows: Windows, value: f64, now: Instant) {
        self.drop_expired(windows, now);
        let current = self.windows.back_mut();
        match current.filter(|window| now.since(window.started_at) < windows.span) {
            Some(window) => {
                window.sum += value;
                window.last_use = now;
            }
            None => {
                // Keep one extra window, because the oldest overlaps the measured period.
                if self.windows.len() > windows.count as usize {
                    self.windows.pop_front();
                }
                self.windows.push_back(Window {
                    started_at: now,
                    last_use: now,
                    sum: value,
                });
            }
        }
    }

    fn drop_expired(&mut self, windows: Windows, now: Instant) {
        let total = windows.total();
        self.windows
            .retain(|window| now.since(window.last_use) < total);
    }

    fn sum(&self) -> f64 {
        let sums = self.windows.iter().map(|window| window.sum);
        sums.fold(0.0, |all, sum| all + sum)
    }

    fn elapsed(&self, now: Instant) -> Duration {
        let oldest = self.windows.front();
        oldest.map_or(Duration::ZERO, |window| now.since(window.started_at))
    }

    /// Returns whether all windows have expired.
    pub(crate) fn is_unused(&self, windows: Windows, now: Instant) -> bool {
        let mut retained = self.windows.iter();
        retained.all(|window| now.since(window.last_use) >= windows.total())
    }

    /// Returns the rate for client quotas. It is averaged over at least `count - 1` windows, so a
    /// new client may use their whole budget in one burst.
    pub fn per_second(&mut self, windows: Windows, now: Instant) -> f64 {
        self.drop_expired(windows, now);
        self.sum() / self.measurement_period(windows, now).as_secs_f64()
    }

    /// Returns the rate for replication quotas. It is averaged over the time since the oldest
    /// retained usage, but at least one window.
    pub fn simple_rate(&mut self, windows: Windows, now: Instant) -> f64 {
        self.drop_expired(windows, now);
        self.sum() / self.elapsed(now).max(windows.span).as_secs_f64()
    }

    fn measurement_period(&self, windows: Windows, now: Instant) -> Duration {
        let elapsed = self.elapsed(now);
        let full_windows = elapsed.as_nanos() / windows.span.as_nanos().max(1);
        let full_windows = u32::try_from(full_windows).unwrap_or(u32::MAX);
        let missing = windows.count.saturating_sub(1).saturating_sub(full_windows);
        let measured = elapsed.saturating_add(windows.span.saturating_mul(missing));
        measured.max(MEASUREMENT_PERIOD_MIN)
    }

    /// Returns how long usage must pause for the rate to fall to `limit`. Zero if it is within the
    /// limit.
    pub fn throttle_time(&mut self, windows: Windows, limit: f64, now: Instant) -> Duration {
        let excess = self.per_second(windows, now) - limit;
        if excess <= 0.0 {
            return Duration::ZERO;
        }
        let seconds = excess / limit * self.measurement_period(windows, now).as_secs_f64();
        round_to_milliseconds(seconds)
    }
}

impl Rate {
    /// Like [`Self::throttle_time`], but for [`Self::simple_rate`].
    pub(crate) fn simple_throttle_time(
        &mut self,
        windows: Windows,
        limit: f64,
        now: Instant,
    ) -> Duration {
        if self.simple_rate(windows, now) <= limit {
            return Duration::ZERO;
        }
        let seconds = self.sum() / limit - self.elapsed(now).as_secs_f64();
        // Waiting longer than all windows is pointless, because all usage has expired by then.
        round_to_milliseconds(seconds).clamp(
            MEASUREMENT_PERIOD_MIN,
            windows.total().max(MEASUREMENT_PERIOD_MIN),
        )
    }
}

/// Rounds to whole milliseconds, clamped to the protocol's range of 0 to `i32::MAX`.
pub(crate) fn round_to_milliseconds(seconds: f64) -> Duration {
    let longest = f64::from(i32::MAX);
    let rounded = (seconds * 1000.0).round().clamp(0.0, longest);
    // A stored limit that is zero or not a number can result in NaN.
    Duration::try_from_secs_f64(rounded / 1000.0).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undefined_throttle_time_is_zero() {
        assert_eq!(round_to_milliseconds(f64::NAN), Duration::ZERO);
    }
}
