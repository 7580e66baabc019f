//! The quotas for copying and fetching. They count bytes, so that a new rate takes effect at once.

use types::Instant;

/// Bytes that were transferred ahead of a rate. Every method takes the current rate in bytes per
/// second, or `None` if there is no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ByteQuota {
    debt: u64,
    charged_at: Instant,
}

impl ByteQuota {
    fn debt(self, rate: Option<u64>, now: Instant) -> u64 {
        let Some(rate) = rate else { return 0 };
        let repaid = u128::from(rate) * now.since(self.charged_at).as_micros() / 1_000_000;
        self.debt
            .saturating_sub(u64::try_from(repaid).unwrap_or(u64::MAX))
    }

    pub fn charge(&mut self, bytes: u64, rate: Option<u64>, now: Instant) {
        self.debt = rate.map_or(0, |_| self.debt(rate, now).saturating_add(bytes));
        self.charged_at = self.charged_at.max(now);
    }

    /// Returns whether the transfers are more than one second ahead of the rate.
    #[must_use]
    pub fn is_exceeded(self, rate: Option<u64>, now: Instant) -> bool {
        rate.is_some_and(|limit| self.debt(rate, now) > limit)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn raising_the_rate_ends_the_wait() {
        let at = |seconds| Instant(0) + Duration::from_secs(seconds);
        let mut quota = ByteQuota::default();
        quota.charge(1_000_000, Some(1000), at(5));
        assert!(quota.is_exceeded(Some(1000), at(1003)));
        assert!(!quota.is_exceeded(Some(1000), at(1004)));
        assert!(!quota.is_exceeded(Some(500_000), at(6)));
        assert!(!quota.is_exceeded(None, at(5)));
    }
}
