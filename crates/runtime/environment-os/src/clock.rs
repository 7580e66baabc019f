//! The operating system's clocks and random number generator.

use std::time::{SystemTime, UNIX_EPOCH};

use environment::{Clock, Entropy};
use types::{Instant, Now, Timestamp};

/// The system's monotonic and wall clocks. Monotonic time starts at one second when the clock is
/// created.
#[derive(Clone, Copy, Debug)]
pub struct OsClock {
    start: std::time::Instant,
}

const START_NANOS: u64 = 1_000_000_000;

impl Default for OsClock {
    fn default() -> Self {
        Self {
            start: std::time::Instant::now(),
        }
    }
}

impl OsClock {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Reads only the monotonic clock.
    pub(crate) fn instant(&self) -> Instant {
        let nanos = u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        Instant(nanos.saturating_add(START_NANOS))
    }
}

impl Clock for OsClock {
    fn now(&self) -> Now {
        let instant = self.instant();
        let wall = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        Now {
            instant,
            wall: Timestamp(i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)),
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct OsEntropy;

impl Entropy for OsEntropy {
    /// Panics if the operating system provides no random bytes, because duplicate IDs could destroy
    /// data.
    fn fill(&self, buffer: &mut [u8]) {
        if let Err(error) = getrandom::fill(buffer) {
            panic!("cannot get random bytes from the operating system: {error}");
        }
    }
}
