//! How fast connections may come to a node: over all listeners, to one of them, and from an address.

use std::net::IpAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use environment::ConnectionRates;
use quota_core::{AddressLimits, ConnectionLimits, ConnectionQuota, Windows};
use types::Instant;

use super::shared::lock;

/// The rates of one node.
#[derive(Debug, Default)]
pub(super) struct Rates {
    /// Without a limit a connection costs no lock.
    is_limited: AtomicBool,
    quota: Mutex<ConnectionQuota>,
}

impl Rates {
    pub(super) fn limit(&self, rates: ConnectionRates) {
        let windows = Windows {
            count: rates.window_count,
            span: rates.window,
        };
        let limits = ConnectionLimits {
            all: rates.all,
            listeners: rates.by_listener,
            addresses: AddressLimits {
                addresses: rates.by_address,
                default: rates.per_address,
            },
        };
        let is_limited = limits != ConnectionLimits::default();
        lock(&self.quota).set_limits(windows, limits);
        self.is_limited.store(is_limited, Ordering::Relaxed);
    }

    pub(super) fn is_limited(&self) -> bool {
        self.is_limited.load(Ordering::Relaxed)
    }

    /// How long a listener waits before it takes in a connection.
    pub(super) fn delay(&self, listener: &str, is_for_brokers: bool, now: Instant) -> Duration {
        lock(&self.quota).delay(listener, is_for_brokers, now)
    }

    /// After which time a connection is closed because its address opens them too fast; none if it may stay.
    pub(super) fn refusal(
        &self,
        listener: &str,
        is_for_brokers: bool,
        address: IpAddr,
        now: Instant,
    ) -> Option<Duration> {
        lock(&self.quota).refusal(listener, is_for_brokers, address, now)
    }
}
