//! Rates over windows of time, as Kafka measures them.

use std::collections::VecDeque;
use std::time::Duration;

use types::Instant;

/// The shortest time that a rate is measured over.
const TIME_MIN: Duration = Duration::from_millis(1);

/// How far back rates reach.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Windows {
    /// How many windows are kept: the current one, and whole ones before it.
    pub count: u32,
    /// How long each is.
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
    /// All of them together.
    #[must_use]
    pub fn total(self) -> Duration {
        self.span.saturating_mul(self.count)
    }
}

/// What was used in one window.
#[derive(Clone, Copy, Debug)]
struct Window {
    began: Instant,
    last_use: Instant,
    sum: f64,
}

/// What was used in the last windows.
#[derive(Clone, Debug, Default)]
pub struct Rate {
    windows: VecDeque<Window>,
}

impl Rate {
    /// Adds to what was used. A negative value takes back.
    pub fn record(&mut self, windows: Windows, value: f64, now: Instant) {
        self.forget(windows, now);
        let current = self.windows.back_mut();
        match current.filter(|window| now.since(window.began) < windows.span) {
            Some(window) => {
                window.sum += value;
                window.last_use = now;
            }
            None => {
                // One more than the count: the oldest reaches into the time that is measured.
                if self.windows.len() > windows.count as usize {
                    self.windows.pop_front();
                }
                self.windows.push_back(Window {
                    began: now,
                    last_use: now,
                    sum: value,
                });
            }
        }
    }

    fn forget(&mut self, windows: Windows, now: Instant) {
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
        oldest.map_or(Duration::ZERO, |window| now.since(window.began))
    }

    /// Whether nothing is known that a new rate does not know.
    pub(crate) fn is_unused(&self, windows: Windows, now: Instant) -> bool {
        let mut known = self.windows.iter();
        known.all(|window| now.since(window.last_use) >= windows.total())
    }

    /// The rate that client quotas limit. A client that has just begun may use in a moment what is allowed for all whole windows.
    pub fn per_second(&mut self, windows: Windows, now: Instant) -> f64 {
        self.forget(windows, now);
        self.sum() / self.measured_over(windows, now).as_secs_f64()
    }

    /// The rate that replication quotas limit: over the time since the first use that is known, and at least one window.
    pub fn per_second_of_use(&mut self, windows: Windows, now: Instant) -> f64 {
        self.forget(windows, now);
        self.sum() / self.elapsed(now).max(windows.span).as_secs_f64()
    }

    fn measured_over(&self, windows: Windows, now: Instant) -> Duration {
        let elapsed = self.elapsed(now);
        let whole = elapsed.as_nanos() / windows.span.as_nanos().max(1);
        let whole = u32::try_from(whole).unwrap_or(u32::MAX);
        let missing = windows.count.saturating_sub(1).saturating_sub(whole);
        let measured = elapsed.saturating_add(windows.span.saturating_mul(missing));
        measured.max(TIME_MIN)
    }

    /// How long nothing may be used until the rate is down to a limit; zero when it is below.
    pub fn throttle_time(&mut self, windows: Windows, limit: f64, now: Instant) -> Duration {
        let excess = self.per_second(windows, now) - limit;
        if excess <= 0.0 {
            return Duration::ZERO;
        }
        let seconds = excess / limit * self.measured_over(windows, now).as_secs_f64();
        milliseconds(seconds)
    }
}

impl Rate {
    /// How long nothing may be used until the rate that replication quotas limit is down to a limit; zero when it is below.
    pub(crate) fn throttle_time_of_use(
        &mut self,
        windows: Windows,
        limit: f64,
        now: Instant,
    ) -> Duration {
        if self.per_second_of_use(windows, now) <= limit {
            return Duration::ZERO;
        }
        let seconds = self.sum() / limit - self.elapsed(now).as_secs_f64();
        // After all windows nothing is known any more.
        milliseconds(seconds).clamp(TIME_MIN, windows.total().max(TIME_MIN))
    }
}

/// A time in whole milliseconds. One that is too long for the protocol is the longest there.
pub(crate) fn milliseconds(seconds: f64) -> Duration {
    let longest = f64::from(i32::MAX);
    let rounded = (seconds * 1000.0).round().clamp(0.0, longest);
    Duration::from_secs_f64(rounded / 1000.0)
}
