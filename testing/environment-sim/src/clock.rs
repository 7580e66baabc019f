//! Virtual time and seeded entropy, as nodes see them.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use environment::{Clock, Entropy};
use types::{Instant, Now, Timestamp};

use crate::Random;

/// Wall time at the start of every history: 2026-01-01.
const WALL_START_MS: i64 = 1_767_225_600_000;

/// What a wall clock shows that is right.
pub(crate) fn wall(simulation: Instant) -> Timestamp {
    let elapsed_ms = i64::try_from(simulation.0 / 1_000_000).unwrap_or(i64::MAX);
    Timestamp(WALL_START_MS.saturating_add(elapsed_ms))
}

/// How fast a clock runs since when.
#[derive(Clone, Copy, Default, Debug)]
struct Rate {
    simulation: u64,
    local: u64,
    drift_per_million: i64,
}

/// The clocks of one process. Both may run fast or slow, and the one on the wall may be wrong.
#[derive(Clone, Debug)]
pub struct SimClock {
    simulation: Arc<AtomicU64>,
    wall_error_ms: Arc<AtomicI64>,
    rate: Arc<Mutex<Rate>>,
}

impl Rate {
    fn local(self, simulation: u64) -> u64 {
        let since = i128::from(simulation) - i128::from(self.simulation);
        let elapsed = since * i128::from(1_000_000 + self.drift_per_million) / 1_000_000;
        u64::try_from(i128::from(self.local) + elapsed).unwrap_or(0)
    }
}

impl SimClock {
    pub(crate) fn new(simulation: Arc<AtomicU64>) -> Self {
        Self {
            simulation,
            wall_error_ms: Arc::default(),
            rate: Arc::default(),
        }
    }

    fn rate(&self) -> Rate {
        *self.rate.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the wall clock wrong, from now on.
    pub fn set_wall_error_ms(&self, error_ms: i64) {
        self.wall_error_ms.store(error_ms, Ordering::Relaxed);
    }

    /// Lets both clocks gain (or lose) so many parts in a million, from now on. Neither jumps.
    pub fn set_drift(&self, per_million: i64) {
        let now = self.simulation.load(Ordering::Relaxed);
        let mut rate = self.rate.lock().unwrap_or_else(PoisonError::into_inner);
        *rate = Rate {
            simulation: now,
            local: rate.local(now),
            drift_per_million: per_million.clamp(-900_000, 1_000_000),
        };
    }

    /// What the monotonic clock shows at a moment of the simulation.
    pub(crate) fn local(&self, simulation: Instant) -> Instant {
        Instant(self.rate().local(simulation.0))
    }

    /// The first moment of the simulation at which the monotonic clock shows `local` or more.
    pub(crate) fn simulation(&self, local: Instant) -> Instant {
        let rate = self.rate();
        if local == Instant::NEVER || (rate.drift_per_million == 0 && rate.local == rate.simulation)
        {
            return local;
        }
        let ahead = i128::from(local.0) - i128::from(rate.local);
        let ahead = ahead * 1_000_000 / i128::from(1_000_000 + rate.drift_per_million);
        let mut simulation = u64::try_from(i128::from(rate.simulation) + ahead - 2).unwrap_or(0);
        while rate.local(simulation) < local.0 {
            simulation += 1;
        }
        Instant(simulation)
    }
}

impl Clock for SimClock {
    fn now(&self) -> Now {
        let instant = self.local(Instant(self.simulation.load(Ordering::Relaxed)));
        let wall_error_ms = self.wall_error_ms.load(Ordering::Relaxed);
        Now {
            instant,
            wall: Timestamp(wall(instant).0 + wall_error_ms),
        }
    }
}

/// Unpredictable to the nodes, and given by the seed.
#[derive(Clone, Debug)]
pub struct SimEntropy {
    random: Arc<Mutex<Random>>,
}

impl SimEntropy {
    /// Entropy from its own sequence.
    #[must_use]
    pub fn new(random: Random) -> Self {
        Self {
            random: Arc::new(Mutex::new(random)),
        }
    }
}

impl Entropy for SimEntropy {
    fn fill(&self, buffer: &mut [u8]) {
        let mut random = self.random.lock().unwrap_or_else(PoisonError::into_inner);
        for chunk in buffer.chunks_mut(8) {
            let bytes = random.next_u64().to_le_bytes();
            for (byte, random) in chunk.iter_mut().zip(bytes) {
                *byte = random;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_drifts_is_due_when_it_shows_the_time() {
        for drift in [-300_000, -500, -1, 0, 1, 700, 250_000] {
            let simulation = Arc::new(AtomicU64::new(1_000));
            let clock = SimClock::new(simulation.clone());
            clock.set_drift(50);
            simulation.store(2_000_000_123, Ordering::Relaxed);
            let before = clock.now().instant;
            clock.set_drift(drift);
            assert_eq!(clock.now().instant, before, "a drift does not jump");
            for local in (before.0..before.0 + 5_000).step_by(7) {
                let due = clock.simulation(Instant(local));
                assert!(clock.local(due).0 >= local);
                assert!(clock.local(Instant(due.0 - 1)).0 < local);
            }
        }
        let clock = SimClock::new(Arc::default());
        assert_eq!(clock.simulation(Instant::NEVER), Instant::NEVER);
    }
}
