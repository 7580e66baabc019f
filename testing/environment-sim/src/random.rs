//! The simulation's only source of randomness.

use std::time::Duration;

/// A SplitMix64 generator. It is small, good enough for simulation, and identical on all platforms.
#[derive(Clone, Debug)]
pub struct Random {
    state: u64,
}

impl Random {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { state: seed }
    }

    /// Returns a generator that depends only on `seed` and `name`.
    #[must_use]
    pub fn named(seed: u64, name: &str) -> Self {
        name.bytes()
            .fold(Self::new(seed), |mut random, byte| random.fork(byte.into()))
    }

    /// Derives an independent generator from this one and `name`.
    pub fn fork(&mut self, name: u64) -> Self {
        let seed = self.next_u64() ^ name.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        Self::new(seed)
    }

    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..end`, or zero if `end` is zero.
    pub fn below(&mut self, end: u64) -> u64 {
        u64::try_from((u128::from(self.next_u64()) * u128::from(end)) >> 64).unwrap_or(0)
    }

    /// Returns `true` with a probability of `per_million` in a million.
    pub fn chance(&mut self, per_million: u32) -> bool {
        self.below(1_000_000) < u64::from(per_million)
    }

    /// Returns a duration in `min..max`.
    pub fn between(&mut self, min: Duration, max: Duration) -> Duration {
        let width = max.saturating_sub(min).as_nanos();
        min + Duration::from_nanos(self.below(u64::try_from(width).unwrap_or(u64::MAX)))
    }
}
