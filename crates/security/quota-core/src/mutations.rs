//! Quotas of changes that the controller makes: partitions that clients create and delete.

use std::time::Duration;

use types::Instant;

use crate::limits::{ClientLimits, ClientName};
use crate::meters::Meters;
use crate::rate::Windows;
use crate::tokens::{TokenBucket, time_to_refill};

/// The quotas, and what clients have used.
#[derive(Clone, Debug, Default)]
pub struct MutationQuota {
    windows: Windows,
    limits: ClientLimits,
    buckets: Meters<TokenBucket>,
}

/// What one request may change.
///
/// Who knows the error `THROTTLING_QUOTA_EXCEEDED` is refused all that comes when no token is left. Others get what they ask for,
/// and are throttled after it.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Allowance {
    /// Tokens when the request came, and how many come back per second; none without a limit.
    tokens: Option<(f64, f64)>,
    refuses: bool,
    taken: f64,
    has_refused: bool,
}

impl Allowance {
    /// Takes tokens for so many partitions, and says whether they may change.
    pub fn take(&mut self, partitions: usize) -> bool {
        let Some((tokens, _)) = self.tokens else {
            return true;
        };
        if self.refuses && tokens < self.taken {
            self.has_refused = true;
            return false;
        }
        self.taken += f64::from(u32::try_from(partitions).unwrap_or(u32::MAX));
        true
    }

    /// For how long the client is to be throttled.
    #[must_use]
    pub fn throttle_time(&self) -> Duration {
        match self.tokens {
            Some((tokens, rate)) if !self.refuses || self.has_refused => {
                time_to_refill(tokens - self.taken, rate)
            }
            _ => Duration::ZERO,
        }
    }

    /// How many tokens were taken.
    #[must_use]
    pub fn taken(&self) -> f64 {
        self.taken
    }
}

impl MutationQuota {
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
            self.buckets.clear();
        }
        self.limits = limits;
    }

    /// What a request may change now. `refuses` says whether the client knows the error.
    #[must_use]
    pub fn allowance(&self, client: ClientName<'_>, refuses: bool, now: Instant) -> Allowance {
        let tokens = self.limits.find(client).map(|limit| {
            let full = TokenBucket::full(self.windows, limit.rate, now);
            let bucket = self.buckets.get(limit.shared_by).unwrap_or(&full);
            (bucket.tokens(self.windows, limit.rate, now), limit.rate)
        });
        Allowance {
            tokens,
            refuses,
            ..Allowance::default()
        }
    }

    /// Takes the tokens that a request has used.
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
