//! The clock by which records expire.

use std::time::Duration;

use types::{Instant, Now, Timestamp};

/// A wall clock that ignores short-lived jumps.
///
/// A clock that jumps years ahead and back must not make retention delete recent records. A jump of
/// more than [`WallClock::JUMP_THRESHOLD`] relative to the monotonic clock is accepted only after
/// it has lasted for [`WallClock::ACCEPT_JUMP_AFTER`]. Until then the earlier of the two times is
/// used, because a jump backwards may be the correction of a wrong clock.
#[derive(Debug, Default)]
pub(crate) struct WallClock {
    /// How far the machine's clock is ahead of the cluster's.
    pub(crate) lead_ms: i64,
    trusted_reading: Option<Now>,
    /// The first reading after a jump that is not accepted yet.
    pending_jump: Option<Now>,
}

impl WallClock {
    const JUMP_THRESHOLD: Duration = Duration::from_secs(600);
    const ACCEPT_JUMP_AFTER: Duration = Duration::from_secs(3600);

    pub(crate) fn read(&mut self, mut now: Now) -> Timestamp {
        now.wall.0 = now.wall.0.saturating_sub(self.lead_ms);
        let Some(base) = self.trusted_reading else {
            self.trusted_reading = Some(now);
            return now.wall;
        };
        let expected = expected_wall_time(base, now.instant);
        if is_near(now.wall, expected) {
            self.trusted_reading = Some(now);
            self.pending_jump = None;
            return now.wall;
        }
        let stepped = match self.pending_jump {
            Some(stepped) if is_near(now.wall, expected_wall_time(stepped, now.instant)) => stepped,
            _ => now,
        };
        if now.instant.since(stepped.instant) >= Self::ACCEPT_JUMP_AFTER {
            self.trusted_reading = Some(now);
            self.pending_jump = None;
            return now.wall;
        }
        self.pending_jump = Some(stepped);
        expected.min(now.wall)
    }
}

fn expected_wall_time(from: Now, to: Instant) -> Timestamp {
    let elapsed_ms = i64::try_from(to.since(from.instant).as_millis()).unwrap_or(i64::MAX);
    Timestamp(from.wall.0.saturating_add(elapsed_ms))
}

fn is_near(a: Timestamp, b: Timestamp) -> bool {
    u128::from(a.0.abs_diff(b.0)) <= WallClock::JUMP_THRESHOLD.as_millis()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock_reading(seconds: u64, wall: i64) -> Now {
        let instant = Instant(0) + Duration::from_secs(seconds);
        Now {
            instant,
            wall: Timestamp(wall * 1000),
        }
    }

    #[test]
    fn wall_clock_jump_is_accepted_only_after_one_hour() {
        let mut clock = WallClock::default();
        assert_eq!(clock.read(clock_reading(0, 1_000)).0, 1_000_000);
        assert_eq!(
            clock.read(clock_reading(10, 1_012)).0,
            1_012_000,
            "small steps are followed"
        );
        assert_eq!(
            clock.read(clock_reading(20, 200_000_000)).0,
            1_022_000,
            "a jump is not"
        );
        assert_eq!(
            clock.read(clock_reading(30, 1_032)).0,
            1_032_000,
            "and back"
        );
        assert_eq!(clock.read(clock_reading(40, 200_000_000)).0, 1_042_000);
        assert_eq!(
            clock.read(clock_reading(3_639, 200_003_599)).0,
            4_641_000,
            "for an hour"
        );
        assert_eq!(
            clock.read(clock_reading(3_640, 200_003_600)).0,
            200_003_600_000
        );
        assert_eq!(
            clock.read(clock_reading(3_650, 4_650)).0,
            4_650_000,
            "a step back drops nothing"
        );
    }
}
