//! Limits the rate of new connections per node, per listener and per client address.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use environment::ConnectionRates;
use fail_stop::Mutex;
use quota_core::{AddressLimits, ConnectionLimits, ConnectionQuota, Windows};
use types::Instant;

#[derive(Debug, Default)]
pub(super) struct ConnectionRateLimiter {
    /// Avoids taking the lock when no limit is set.
    is_limited: AtomicBool,
    quota: Mutex<ConnectionQuota>,
}

impl ConnectionRateLimiter {
    pub(super) fn update_limits(&self, rates: ConnectionRates) {
        let windows = Windows {
            count: rates.window_count,
            span: rates.window,
        };
        let limits = ConnectionLimits {
            all: rates.node_rate,
            listeners: rates.by_listener,
            addresses: AddressLimits {
                addresses: rates.by_address,
                default: rates.address_default,
            },
        };
        let is_limited = limits != ConnectionLimits::default();
        self.quota.lock().set_limits(windows, limits);
        self.is_limited.store(is_limited, Ordering::Relaxed);
    }

    pub(super) fn is_limited(&self) -> bool {
        self.is_limited.load(Ordering::Relaxed)
    }

    /// Returns how long the listener must wait before it accepts another connection.
    pub(super) fn delay(&self, listener: &str, is_for_brokers: bool, now: Instant) -> Duration {
        self.quota.lock().delay(listener, is_for_brokers, now)
    }

    /// If the address exceeds its rate, returns the delay after which to close the connection.
    pub(super) fn rejection_delay(
        &self,
        listener: &str,
        is_for_brokers: bool,
        address: IpAddr,
        now: Instant,
    ) -> Option<Duration> {
        self.quota
            .lock()
            .check_address(listener, is_for_brokers, address, now)
    }
}
