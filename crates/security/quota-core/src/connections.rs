//! Connection creation rate limits per node, listener and IP address.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

use crate::limits::AddressLimits;
use crate::rate::{Rate, Windows};

/// Interval between removals of idle addresses.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum new connections per second. `None` means unlimited.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ConnectionLimits {
    /// Limit for all listeners together, except a dedicated inter-broker listener.
    pub all: Option<f64>,
    pub listeners: BTreeMap<String, f64>,
    pub addresses: AddressLimits,
}

/// Connection rate limits and the measured rates.
#[derive(Clone, Debug, Default)]
pub struct ConnectionQuota {
    windows: Windows,
    limits: ConnectionLimits,
    total_rate: Rate,
    listeners: BTreeMap<String, Rate>,
    addresses: BTreeMap<IpAddr, Rate>,
    next_cleanup: Instant,
}

impl ConnectionQuota {
    /// Replaces the limits and keeps the measured rates.
    pub fn set_limits(&mut self, windows: Windows, limits: ConnectionLimits) {
        self.windows = windows;
        self.limits = limits;
    }

    /// Records a new connection, and returns how long the listener must wait before accepting it.
    /// The delay is at most one window.
    pub fn delay(&mut self, listener: &str, is_inter_broker: bool, now: Instant) -> Duration {
        self.record_connections(listener, is_inter_broker, 1.0, now);
        let windows = self.windows;
        let node_delay = self.limits.all.filter(|_| !is_inter_broker);
        let node_delay = node_delay.map(|limit| self.total_rate.throttle_time(windows, limit, now));
        let limit = self.limits.listeners.get(listener);
        let listener_delay = limit.and_then(|limit| {
            let rate = self.listeners.get_mut(listener)?;
            Some(rate.throttle_time(windows, *limit, now))
        });
        let delay = node_delay
            .unwrap_or_default()
            .max(listener_delay.unwrap_or_default());
        delay.min(windows.span)
    }

    fn record_connections(
        &mut self,
        listener: &str,
        is_inter_broker: bool,
        value: f64,
        now: Instant,
    ) {
        if !is_inter_broker && self.limits.all.is_some() {
            self.total_rate.record(self.windows, value, now);
        }
        if self.limits.listeners.contains_key(listener) {
            let rate = self.listeners.entry(listener.to_owned()).or_default();
            rate.record(self.windows, value, now);
        }
    }

    /// Records a connection from `address`. If the address exceeds its quota, returns how long to
    /// wait before closing the connection. A rejected connection does not count toward any rate.
    pub fn check_address(
        &mut self,
        listener: &str,
        is_inter_broker: bool,
        address: IpAddr,
        now: Instant,
    ) -> Option<Duration> {
        let limit = self.limits.addresses.find(address)?;
        let windows = self.windows;
        if now >= self.next_cleanup {
            self.next_cleanup = now + CLEANUP_INTERVAL;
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
        self.record_connections(listener, is_inter_broker, -1.0, now);
        Some(time.min(windows.span))
    }
}
