//! The virtual clocks and seeded entropy of simulated processes.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use environment::{Clock, Entropy};
use types::{Instant, Now, Timestamp};

use crate::Random;

/// Wall-clock time at the start of every history: 2026-01-01.
const WALL_START_MS: i64 = 1_767_225_600_000;

pub(crate) fn true_wall_time(simulation: Instant) -> Timestamp {
    let elapsed_ms = i64::try_from(simulation.0 / 1_000_000).unwrap_or(i64::MAX);
    Timestamp(WALL_START_MS.saturating_add(elapsed_ms))
}

/// A clock's drift, and the simulation time and local time at which it took effect.
#[derive(Clone, Copy, Default, Debug)]
struct ClockRate {
    simulation: u64,
    local: u64,
    drift_per_million: i64,
}

/// The clocks of one process. Both can drift, and the wall clock can also be offset.
#[derive(Clone, Debug)]
pub struct SimClock {
    simulation: Arc<AtomicU64>,
    wall_error_ms: Arc<AtomicI64>,
    rate: Arc<Mutex<ClockRate>>,
}

impl ClockRate {
    fn to_local_time(self, simulation: u64) -> u64 {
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

    fn rate(&self) -> ClockRate {
        *self.rate.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Offsets the wall clock by `error_ms` from now on.
    pub fn set_wall_error_ms(&self, error_ms: i64) {
        self.wall_error_ms.store(error_ms, Ordering::Relaxed);
    }

    /// Sets the drift of both clocks in parts per million. Neither clock jumps.
    pub fn set_drift(&self, per_million: i64) {
        let now = self.simulation.load(Ordering::Relaxed);
        let mut rate = self.rate.lock().unwrap_or_else(PoisonError::into_inner);
        *rate = ClockRate {
            simulation: now,
            local: rate.to_local_time(now),
            drift_per_million: per_million.clamp(-900_000, 1_000_000),
        };
    }

    /// Converts a simulation time to this process's monotonic time.
    pub(crate) fn to_local_time(&self, simulation: Instant) -> Instant {
        Instant(self.rate().to_local_time(simulation.0))
    }

    /// Returns the earliest simulation time at which the monotonic clock has reached `local`.
    pub(crate) fn to_simulation_time(&self, local: Instant) -> Instant {
        let rate = self.rate();
        if local == Instant::NEVER || (rate.drift_per_million == 0 && rate.local == rate.simulation)
        {
            return local;
        }
        let ahead = i128::from(local.0) - i128::from(rate.local);
        let ahead = ahead * 1_000_000 / i128::from(1_000_000 + rate.drift_per_million);
        let mut simulation = u64::try_from(i128::from(rate.simulation) + ahead - 2).unwrap_or(0);
        while rate.to_local_time(simulation) < local.0 {
            simulation += 1;
        }
        Instant(simulation)
    }
}

impl Clock for SimClock {
    fn now(&self) -> Now {
        let instant = self.to_local_time(Instant(self.simulation.load(Ordering::Relaxed)));
        let wall_error_ms = self.wall_error_ms.load(Ordering::Relaxed);
        Now {
            instant,
            wall: Timestamp(true_wall_time(instant).0 + wall_error_ms),
        }
    }
}

/// Deterministic entropy derived from the seed.
#[derive(Clone, Debug)]
pub struct SimEntropy {
    random: Arc<Mutex<Random>>,
}

impl SimEntropy {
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
    fn deadline_on_drifting_clock_converts_to_exact_simulation_time() {
        for drift in [-300_000, -500, -1, 0, 1, 700, 250_000] {
            let simulation = Arc::new(AtomicU64::new(1_000));
            let clock = SimClock::new(simulation.clone());
            clock.set_drift(50);
            simulation.store(2_000_000_123, Ordering::Relaxed);
            let before = clock.now().instant;
            clock.set_drift(drift);
            assert_eq!(clock.now().instant, before, "a drift does not jump");
            for local in (before.0..before.0 + 5_000).step_by(7) {
                let due = clock.to_simulation_time(Instant(local));
                assert!(clock.to_local_time(due).0 >= local);
                assert!(clock.to_local_time(Instant(due.0 - 1)).0 < local);
            }
        }
        let clock = SimClock::new(Arc::default());
        assert_eq!(clock.to_simulation_time(Instant::NEVER), Instant::NEVER);
    }
}
