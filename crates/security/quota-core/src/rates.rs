//! Quotas of bytes and of request time.

use std::time::Duration;

use types::Instant;

use crate::limits::{ClientLimits, ClientName};
use crate::meters::Meters;
use crate::rate::{Rate, Windows};

/// What those who share a quota have used of it.
#[derive(Clone, Debug)]
struct Used {
    rate: Rate,
    /// Their quota when they last used something.
    limit: f64,
}

/// What clients use of a quota now.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Usage<'a> {
    /// Whose use counts together: an empty name stands for all.
    pub shared_by: ClientName<'a>,
    /// How much per second.
    pub rate: f64,
    /// For how long they are throttled.
    pub throttle_time: Duration,
}

/// One type of quota, and what clients use of it.
#[derive(Clone, Debug, Default)]
pub struct RateQuota {
    windows: Windows,
    limits: ClientLimits,
    used: Meters<Used>,
}

impl RateQuota {
    /// A quota that limits nobody yet.
    #[must_use]
    pub fn new(windows: Windows) -> Self {
        Self {
            windows,
            ..Self::default()
        }
    }

    /// Replaces the limits. What clients have used stays known.
    pub fn set_limits(&mut self, limits: ClientLimits) {
        if limits.is_empty() {
            self.used.clear();
        }
        self.limits = limits;
    }

    /// Notes that a client has used something, and says for how long it is to be throttled.
    pub fn record(&mut self, client: ClientName<'_>, value: f64, now: Instant) -> Duration {
        let (windows, limits) = (self.windows, &self.limits);
        let Some(limit) = limits.find(client) else {
            return Duration::ZERO;
        };
        if let Some(used) = self.used.get_mut(limit.shared_by) {
            used.limit = limit.rate;
            used.rate.record(windows, value, now);
            return used.rate.throttle_time(windows, limit.rate, now);
        }
        let mut used = Used {
            rate: Rate::default(),
            limit: limit.rate,
        };
        used.rate.record(windows, value, now);
        let throttle_time = used.rate.throttle_time(windows, limit.rate, now);
        self.used.insert(limit.shared_by, used, now, |used| {
            used.rate.is_unused(windows, now)
        });
        throttle_time
    }

    /// Takes back what a client was to use, because it does not get it.
    pub fn take_back(&mut self, client: ClientName<'_>, value: f64, now: Instant) {
        let limit = self.limits.find(client);
        if let Some(used) = limit.and_then(|limit| self.used.get_mut(limit.shared_by)) {
            used.rate.record(self.windows, -value, now);
        }
    }

    /// How much a client may use at once that has used nothing; none without a limit. More would always be throttled.
    #[must_use]
    pub fn value_max(&self, client: ClientName<'_>) -> Option<f64> {
        let whole = self.windows.count.saturating_sub(1);
        let seconds = self.windows.span.saturating_mul(whole).as_secs_f64();
        let limit = self.limits.find(client)?;
        Some(limit.rate * seconds)
    }

    /// What all use who have a quota, sorted by name.
    pub fn usage(&mut self, now: Instant) -> impl Iterator<Item = Usage<'_>> {
        let windows = self.windows;
        let used = self.used.iter_mut();
        used.map(move |(shared_by, Used { rate, limit })| Usage {
            shared_by,
            rate: rate.per_second(windows, now),
            throttle_time: rate.throttle_time(windows, *limit, now),
        })
    }
}
