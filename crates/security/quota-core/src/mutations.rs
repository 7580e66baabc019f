//! The controller mutation quota, which limits partition creations and deletions.

use std::time::Duration;

use types::Instant;

use crate::limits::{ClientLimits, ClientName};
use crate::meters::Meters;
use crate::rate::Windows;
use crate::tokens::{TokenBucket, time_to_refill};

/// Mutation limits and each client's token bucket.
#[derive(Clone, Debug, Default)]
pub struct MutationQuota {
    windows: Windows,
    limits: ClientLimits,
    buckets: Meters<TokenBucket>,
}

/// How the quota treats a request that exceeds it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Enforcement {
    /// Rejects every change once the tokens are used up.
    Strict,
    /// Allows all changes and throttles afterwards, for clients that are too old for
    /// `THROTTLING_QUOTA_EXCEEDED`.
    #[default]
    Permissive,
}

/// The mutation budget of one request.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Allowance {
    /// Tokens available at the start of the request, and the refill rate per second. `None` if
    /// unlimited.
    tokens: Option<(f64, f64)>,
    enforcement: Enforcement,
    taken: f64,
    has_rejected: bool,
}

impl Allowance {
    /// Takes one token per partition, and returns whether the change is allowed.
    pub fn take(&mut self, partitions: usize) -> bool {
        let Some((tokens, _)) = self.tokens else {
            return true;
        };
        if self.enforcement == Enforcement::Strict && tokens < self.taken {
            self.has_rejected = true;
            return false;
        }
        self.taken += f64::from(u32::try_from(partitions).unwrap_or(u32::MAX));
        true
    }

    /// Returns how long the client must be throttled.
    #[must_use]
    pub fn throttle_time(&self) -> Duration {
        match self.tokens {
            Some((tokens, rate))
                if self.enforcement == Enforcement::Permissive || self.has_rejected =>
            {
                time_to_refill(tokens - self.taken, rate)
            }
            _ => Duration::ZERO,
        }
    }

    /// Returns the number of tokens taken.
    #[must_use]
    pub fn taken(&self) -> f64 {
        self.taken
    }
}

impl MutationQuota {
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
            self.buckets.clear();
        }
        self.limits = limits;
    }

    /// Returns the budget for a request.
    #[must_use]
    pub fn allowance(
        &self,
        client: ClientName<'_>,
        enforcement: Enforcement,
        now: Instant,
    ) -> Allowance {
        let tokens = self.limits.find(client).map(|limit| {
            let full = TokenBucket::full(self.windows, limit.rate, now);
            let bucket = self.buckets.get(limit.shared_by).unwrap_or(&full);
            (bucket.tokens(self.windows, limit.rate, now), limit.rate)
        });
        Allowance {
            tokens,
            enforcement,
            ..Allowance::default()
        }
    }

    /// Charges the tokens that a request has used.
    pub fn take(&mut self, client: ClientName<'_>, count: f64, now: Instant) {
        let (windows, limits) = (self.windows, &self.limits);
        let Some(limit) = limits.find(client).filter(|_| count > 0.0) else {
            return;
        };
        if let Some(bucket) = self.buckets.get_mut(limit.shared_by) {
            return bucket.take(windows, limit.rate, count, now);
        }
        let mut bucket = TokenBucket::full(windows, limit.rate, now);
        bucket.take(windows, limit.rate, count, now);
        self.buckets.insert(limit.shared_by, bucket, now, |bucket| {
            bucket.is_full(windows, now)
        });
    }
}
