//! Quotas of new connections: to a node, to one of its listeners, and from an address.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

use crate::limits::AddressLimits;
use crate::rate::{Rate, Windows};

/// How often addresses are forgotten that opened no connection lately.
const TIDY_INTERVAL: Duration = Duration::from_secs(10);

/// How many connections may be opened in a second; none for no limit.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ConnectionLimits {
    /// To all listeners together, without one that only brokers use.
    pub all: Option<f64>,
    /// To single listeners.
    pub listeners: BTreeMap<String, f64>,
    /// From one address.
    pub addresses: AddressLimits,
}

/// The limits, and the connections that came lately.
#[derive(Clone, Debug, Default)]
pub struct ConnectionQuota {
    windows: Windows,
    limits: ConnectionLimits,
    all: Rate,
    listeners: BTreeMap<String, Rate>,
    addresses: BTreeMap<IpAddr, Rate>,
    tidy_at: Instant,
}

impl ConnectionQuota {
    /// Replaces the limits. Connections that came before stay known.
    pub fn set_limits(&mut self, windows: Windows, limits: ConnectionLimits) {
        self.windows = windows;
        self.limits = limits;
    }

    /// Notes a connection to a listener, and says for how long that waits before it takes the connection in: one window at most.
    pub fn delay(&mut self, listener: &str, is_for_brokers: bool, now: Instant) -> Duration {
        self.count(listener, is_for_brokers, 1.0, now);
        let windows = self.windows;
        let of_all = self.limits.all.filter(|_| !is_for_brokers);
        let of_all = of_all.map(|limit| self.all.throttle_time(windows, limit, now));
        let limit = self.limits.listeners.get(listener);
        let own = limit.and_then(|limit| {
            let rate = self.listeners.get_mut(listener)?;
            Some(rate.throttle_time(windows, *limit, now))
        });
        let delay = of_all.unwrap_or_default().max(own.unwrap_or_default());
        delay.min(windows.span)
    }

    fn count(&mut self, listener: &str, is_for_brokers: bool, value: f64, now: Instant) {
        if !is_for_brokers && self.limits.all.is_some() {
            self.all.record(self.windows, value, now);
        }
        if self.limits.listeners.contains_key(listener) {
            let rate = self.listeners.entry(listener.to_owned()).or_default();
            rate.record(self.windows, value, now);
        }
    }

    /// After which time a connection is closed because its address opens them too fast; none if it may stay. One that is closed
    /// does not count.
    pub fn refusal(
        &mut self,
        listener: &str,
        is_for_brokers: bool,
        address: IpAddr,
        now: Instant,
    ) -> Option<Duration> {
        let limit = self.limits.addresses.find(address)?;
        let windows = self.windows;
        if now >= self.tidy_at {
            self.tidy_at = now + TIDY_INTERVAL;
            self.addresses
                .retain(|_, rate| !rate.is_unused(windows, now));
        }
        let rate = self.addresses.entry(address).or_default();
        rate.record(windows, 1.0, now);
        let time = rate.throttle_time(windows, limit, now);
        if time.is_zero() {
            return None;
        }
        rate.record(windows, -1.0, now);
        self.count(listener, is_for_brokers, -1.0, now);
        Some(time.min(windows.span))
    }
}
