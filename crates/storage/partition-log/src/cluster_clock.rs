//! The clock by which records, strays, group offsets and remote objects expire.
//!
//! A machine's own clock may be wrong, so this clock returns a [`TimeRange`]. It covers the
//! machine's clock, the time before a recent jump of that clock, and the time that the controller
//! has last reported. A wrong clock can therefore make a deletion late, but not early.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use types::{Now, TimeRange, Timestamp};

/// How long the time before a jump of the machine's clock still counts.
const ACCEPT_JUMP_AFTER: Duration = Duration::from_secs(3600);
/// How often a reading of the machine's clock is stored. Other reads write nothing.
const READING_INTERVAL: Duration = Duration::from_secs(1);

/// A broker's estimate of the current time. Clones share their state, and reads take no lock.
#[derive(Clone, Debug, Default)]
pub struct ClusterClock(Arc<ArcSwap<Readings>>);

/// Past readings, which advance with the monotonic clock.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
struct Readings {
    /// A recent reading of the machine's clock that did not follow a recent jump.
    trusted: Option<Now>,
    /// The first reading after a jump that is not accepted yet.
    pending_jump: Option<Now>,
    /// The earliest and the latest time in the controller's last report.
    reported: Option<[Now; 2]>,
    /// How reliable that report is.
    weight: i32,
    /// Whether the machine's clock was wrong at the last report.
    was_wrong: bool,
}

impl ClusterClock {
    /// Returns the range of times that may be the current one.
    #[must_use]
    pub fn read(&self, now: Now) -> TimeRange {
        let (before_jump, [earliest, latest]) =
            self.update(|it| (it.time_before_jump(now), it.reported_times(now)));
        TimeRange {
            earliest: now.wall.min(before_jump).min(earliest),
            latest: now.wall.max(before_jump).max(latest),
        }
    }

    /// Returns the machine's time, or the cluster's if most brokers have a later one. This is for
    /// dates that users see, which one other clock must not move into the future.
    #[must_use]
    pub fn corrected(&self, now: Now) -> Timestamp {
        now.wall.max(self.0.load().reported_times(now)[0])
    }

    /// Returns how far the machine's clock is ahead of the cluster's, or a negative number if it
    /// is behind. Returns 0 within the tolerance.
    #[must_use]
    pub fn error_ms(&self, now: Now) -> i64 {
        self.0.load().error_ms(now)
    }

    /// Stores the cluster's time as the controller has reported it, unless an earlier report had a
    /// higher `weight`.
    ///
    /// Returns [`Self::error_ms`] if the machine's clock was right at the previous report, and is
    /// wrong now.
    pub fn set_cluster_time(&self, time: TimeRange, weight: i32, now: Now) -> Option<i64> {
        self.update(|readings| {
            if weight >= readings.weight {
                let times = [time.earliest, time.latest];
                readings.weight = weight;
                readings.reported = Some(times.map(|wall| Now { wall, ..now }));
            }
            let error_ms = readings.error_ms(now);
            let was_wrong = std::mem::replace(&mut readings.was_wrong, error_ms != 0);
            (readings.was_wrong && !was_wrong).then_some(error_ms)
        })
    }

    /// Applies `change` atomically. It runs again if another thread has changed the readings.
    fn update<T>(&self, change: impl Fn(&mut Readings) -> T) -> T {
        loop {
            let before = self.0.load();
            let mut after = **before;
            let result = change(&mut after);
            if after == **before
                || Arc::ptr_eq(&self.0.compare_and_swap(&before, Arc::new(after)), &before)
            {
                return result;
            }
        }
    }
}

impl Readings {
    fn error_ms(&self, now: Now) -> i64 {
        let [earliest, latest] = self.reported_times(now);
        let other = match earliest < now.wall {
            true => earliest,
            false => latest,
        };
        now.wall.0.saturating_sub(other.0)
    }

    /// Returns the cluster's earliest and latest time, or the machine's in place of a near one.
    fn reported_times(&self, now: Now) -> [Timestamp; 2] {
        let current = |it: Now| match agrees(it, now) {
            true => now.wall,
            false => it.wall_at(now.instant),
        };
        self.reported.map_or([now.wall; 2], |it| it.map(current))
    }

    /// Returns the time that the machine's clock would show without a recent jump.
    fn time_before_jump(&mut self, now: Now) -> Timestamp {
        if let Some(trusted) = self.trusted.filter(|it| !agrees(*it, now)) {
            let jump = (self.pending_jump.filter(|it| agrees(*it, now))).unwrap_or(now);
            if now.instant.since(jump.instant) < ACCEPT_JUMP_AFTER {
                self.pending_jump = Some(jump);
                return trusted.wall_at(now.instant);
            }
        }
        let is_recent = |it: &Now| now.instant.since(it.instant) < READING_INTERVAL;
        let recent = self.trusted.filter(is_recent);
        (self.trusted, self.pending_jump) = (recent.or(Some(now)), None);
        now.wall
    }
}

fn agrees(earlier: Now, now: Now) -> bool {
    earlier.wall_at(now.instant).0.abs_diff(now.wall.0) <= TimeRange::TOLERANCE_MS
}

#[cfg(test)]
mod tests {
    use types::Instant;

    use super::*;

    fn at(seconds: u64, wall_seconds: i64) -> Now {
        Now {
            instant: Instant(0) + Duration::from_secs(seconds),
            wall: Timestamp(wall_seconds * 1000),
        }
    }

    fn range(earliest_seconds: i64, latest_seconds: i64) -> TimeRange {
        TimeRange {
            earliest: Timestamp(earliest_seconds * 1000),
            latest: Timestamp(latest_seconds * 1000),
        }
    }

    #[test]
    fn jump_is_accepted_only_after_one_hour() {
        let clock = ClusterClock::default();
        assert_eq!(clock.read(at(0, 1_000)), range(1_000, 1_000));
        assert_eq!(clock.read(at(10, 1_012)), range(1_012, 1_012));
        assert_eq!(clock.read(at(20, 900_000)), range(1_022, 900_000));
        assert_eq!(clock.read(at(30, 1_032)), range(1_032, 1_032));
        assert_eq!(clock.read(at(40, 900_000)), range(1_042, 900_000));
        assert_eq!(clock.read(at(3_639, 903_599)), range(4_641, 903_599));
        assert_eq!(clock.read(at(3_640, 903_600)), range(903_600, 903_600));
        assert_eq!(clock.read(at(3_650, 4_650)), range(4_650, 903_610));
    }

    #[test]
    fn only_a_majority_corrects_the_clock() {
        let (clock, now) = (ClusterClock::default(), at(10, 1_010));
        let new_error = clock.set_cluster_time(range(1_001, 900_000), 2, at(0, 1_000));
        assert_eq!(new_error, Some(-899_000_000));
        assert_eq!(clock.read(now), range(1_010, 900_010));
        assert_eq!(clock.corrected(now), now.wall);
        assert_eq!(clock.error_ms(now), -899_000_000);

        let new_error = clock.set_cluster_time(range(900_000, 900_000), 2, at(0, 1_000));
        assert_eq!(new_error, None);
        assert_eq!(clock.read(now), range(1_010, 900_010));
        assert_eq!(clock.corrected(now), Timestamp(900_010_000));
    }

    #[test]
    fn correction_of_the_machine_needs_no_new_report() {
        let clock = ClusterClock::default();
        clock.set_cluster_time(range(1_000, 1_000), 2, at(0, 900_000));
        assert_eq!(clock.error_ms(at(10, 900_010)), 899_000_000);
        assert_eq!(clock.error_ms(at(20, 1_020)), 0);
        assert_eq!(clock.read(at(20, 1_020)), range(1_020, 1_020));
    }
}
