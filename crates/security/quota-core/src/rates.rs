//! Byte rate and request time quotas.

use std::time::Duration;

use types::Instant;

use crate::limits::{ClientLimits, ClientName};
use crate::meters::Meters;
use crate::rate::{Rate, Windows};

/// The usage of the clients that share a quota.
#[derive(Clone, Debug)]
struct RateMeter {
    rate: Rate,
    /// The limit that applied at the last usage.
    limit: f64,
}

/// The current usage of one quota.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Usage<'a> {
    /// The clients whose usage is added up. An empty field matches all.
    pub shared_by: ClientName<'a>,
    /// The measured amount per second.
    pub rate: f64,
    pub throttle_time: Duration,
}

/// The limits and usage of one quota type.
#[derive(Clone, Debug, Default)]
pub struct RateQuota {
    windows: Windows,
    limits: ClientLimits,
    meters: Meters<RateMeter>,
}

impl RateQuota {
    /// Creates a quota without limits.
    #[must_use]
    pub fn new(windows: Windows) -> Self {
        Self {
            windows,
            ..Self::default()
        }
    }

    /// Replaces the limits and keeps the recorded usage.
    pub fn set_limits(&mut self, limits: ClientLimits) {
        if limits.is_empty() {
            self.meters.clear();
        }
        self.limits = limits;
    }

    /// Records a client's usage and returns its throttle time.
    pub fn record(&mut self, client: ClientName<'_>, value: f64, now: Instant) -> Duration {
        let (windows, limits) = (self.windows, &self.limits);
        let Some(limit) = limits.find(client) else {
            return Duration::ZERO;
        };
        if let Some(meter) = self.meters.get_mut(limit.shared_by) {
            meter.limit = limit.rate;
            meter.rate.record(windows, value, now);
            return meter.rate.throttle_time(windows, limit.rate, now);
        }
        let mut meter = RateMeter {
            rate: Rate::default(),
            limit: limit.rate,
        };
        meter.rate.record(windows, value, now);
        let throttle_time = meter.rate.throttle_time(windows, limit.rate, now);
        self.meters.insert(limit.shared_by, meter, now, |meter| {
            meter.rate.is_unused(windows, now)
        });
        throttle_time
    }

    /// Undoes recorded usage, such as for a response that is not sent.
    pub fn unrecord(&mut self, client: ClientName<'_>, value: f64, now: Instant) {
        let limit = self.limits.find(client);
        if let Some(meter) = limit.and_then(|limit| self.meters.get_mut(limit.shared_by)) {
            meter.rate.record(self.windows, -value, now);
        }
    }

    /// Returns the largest amount that an idle client can use at once without being throttled.
    /// `None` if unlimited.
    #[must_use]
    pub fn value_max(&self, client: ClientName<'_>) -> Option<f64> {
        let full_windows = self.windows.count.saturating_sub(1);
        let seconds = self.windows.span.saturating_mul(full_windows).as_secs_f64();
        let limit = self.limits.find(client)?;
        Some(limit.rate * seconds)
    }

    /// Returns the usage of all metered clients, sorted by name.
    pub fn usage(&mut self, now: Instant) -> impl Iterator<Item = Usage<'_>> {
        let windows = self.windows;
        let meter = self.meters.iter_mut();
        meter.map(move |(shared_by, RateMeter { rate, limit })| Usage {
            shared_by,
            rate: rate.per_second(windows, now),
            throttle_time: rate.throttle_time(windows, *limit, now),
        })
    }
}
