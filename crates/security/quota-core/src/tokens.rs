//! A bucket of tokens: what the controller lets clients change.

use std::time::Duration;

use types::Instant;

use crate::rate::{Windows, milliseconds};

/// Tokens that are taken for changes, and come back at a steady rate. The last change may take more than there are.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct TokenBucket {
    tokens: f64,
    /// How many came back per second when some were last taken.
    rate: f64,
    at: Instant,
}

impl TokenBucket {
    /// As full as it can be.
    #[must_use]
    pub fn full(windows: Windows, rate: f64, now: Instant) -> Self {
        Self {
            tokens: size(windows, rate),
            rate,
            at: now,
        }
    }

    /// How many tokens there are; less than zero when more were taken.
    #[must_use]
    pub fn tokens(&self, windows: Windows, rate: f64, now: Instant) -> f64 {
        let refilled = rate * now.since(self.at).as_secs_f64();
        (self.tokens + refilled).min(size(windows, rate))
    }

    /// Takes tokens, whether there are so many or not.
    pub fn take(&mut self, windows: Windows, rate: f64, count: f64, now: Instant) {
        *self = Self {
            tokens: self.tokens(windows, rate, now) - count,
            rate,
            at: now,
        };
    }

    /// Whether it is as a new one.
    pub(crate) fn is_full(&self, windows: Windows, now: Instant) -> bool {
        self.tokens(windows, self.rate, now) >= size(windows, self.rate)
    }
}

fn size(windows: Windows, rate: f64) -> f64 {
    rate * windows.total().as_secs_f64()
}

/// When so many tokens are none too few any more.
pub(crate) fn time_to_refill(tokens: f64, rate: f64) -> Duration {
    milliseconds(-tokens / rate)
}
