//! What all logs of one directory share: files, checkpoints, removals, and a wall clock that cannot
//! jump.

mod checkpoint_file;
mod checkpoints;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use types::{Instant, Now, Timestamp, TopicPartition};

pub(crate) use checkpoint_file::CheckpointFile;
pub(crate) use checkpoints::{
    CLEANER_OFFSETS, Checkpoints, HIGH_WATERMARKS, LOG_STARTS, LogState, RECOVERY_POINTS,
};

use crate::directory::identity::Identity;
use crate::directory::new_logs::NewLogs;
use crate::directory::strays::Strays;
use crate::error::{Doing, LogError};
use crate::file_cache::FileCache;

/// Shared by the logs of one directory. No log is locked under any of its locks.
#[derive(Debug)]
pub(crate) struct Environment {
    pub(crate) files: Arc<FileCache>,
    pub(crate) path: PathBuf,
    identity: Mutex<Identity>,
    pub(crate) checkpoints: Checkpoints,
    removals: Mutex<BTreeSet<(Instant, PathBuf)>>,
    clock: Mutex<WallClock>,
    /// Stray directories.
    pub(crate) strays: Strays,
    /// Logs that were made since the start.
    pub(crate) new_logs: NewLogs,
    /// How far logs were cleaned.
    pub(crate) cleaned: CheckpointFile,
    /// Serializes writes to the list of lost records.
    pub(crate) loss_writer: Mutex<()>,
    space: Space,
    /// Bytes that all logs together have reserved behind their ends.
    pub(crate) reserved: Arc<AtomicU64>,
    /// The log that does not stand in the way of a clean stop: its own owner closes it later.
    apart: Mutex<Option<TopicPartition>>,
    /// Whether the directory was let go of: what is written now would belie the marker of a clean stop.
    closed: AtomicBool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Environment {
    pub(crate) fn new(
        files: Arc<FileCache>,
        path: PathBuf,
        identity: Identity,
        checkpoints: Checkpoints,
        cleaned: CheckpointFile,
    ) -> Self {
        Self {
            files,
            path,
            identity: Mutex::new(identity),
            checkpoints,
            removals: Mutex::default(),
            clock: Mutex::default(),
            strays: Strays::default(),
            new_logs: NewLogs::default(),
            cleaned,
            loss_writer: Mutex::default(),
            space: Space::default(),
            reserved: Arc::default(),
            apart: Mutex::default(),
            closed: AtomicBool::new(false),
        }
    }

    /// Writes down the cluster that the directory belongs to.
    pub(crate) fn set_cluster_id(&self, cluster_id: &str) -> Result<(), LogError> {
        lock(&self.identity).set_cluster_id(&**self.files.disk(), &self.path, cluster_id)
    }

    /// Keeps `bytes` of the volume for what must go on when it is full, but at most a fiftieth of the volume.
    pub(crate) fn set_reserve(&self, bytes: u64) {
        self.space.reserve.store(bytes, Ordering::Relaxed);
        // The first append asks.
        self.space.is_low.store(true, Ordering::Relaxed);
    }

    /// Whether there is space for `bytes` more without the reserve. The volume is asked now and then, and every time while there
    /// is none.
    pub(crate) fn has_space(&self, partition: &TopicPartition, bytes: u64) -> bool {
        let reserve = self.space.reserve.load(Ordering::Relaxed);
        if reserve == 0 {
            return true;
        }
        let since = self.space.taken_since.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let step = (reserve / 4).clamp(1, Space::STEP_MAX);
        if since < step && !self.space.is_low.load(Ordering::Relaxed) {
            return true;
        }
        self.space.taken_since.store(0, Ordering::Relaxed);
        // Where it cannot be known the write itself will tell.
        let usage = self.files.disk().usage(&self.path).ok();
        let is_low = usage.is_some_and(|usage| {
            usage.available.saturating_sub(bytes) < reserve.min(usage.total / Space::SHARE_MAX)
        });
        self.space.is_low.store(is_low, Ordering::Relaxed);
        let has_space = !is_low || lock(&self.apart).as_ref() == Some(partition);
        if !has_space {
            self.note_refused(bytes);
        }
        has_space
    }

    /// Whether there is space for `bytes` more without the reserve, for work that can wait.
    pub(crate) fn has_spare_space(&self, bytes: u64) -> bool {
        let reserve = self.space.reserve.load(Ordering::Relaxed);
        // Where it cannot be known the write itself will tell.
        let usage = self.files.disk().usage(&self.path).ok();
        usage.is_none_or(|usage| {
            usage.available.saturating_sub(bytes) >= reserve.min(usage.total / Space::SHARE_MAX)
        })
    }

    /// Takes note of an append of so many bytes for which the volume has no space.
    pub(crate) fn note_refused(&self, bytes: u64) {
        self.space.refused.store(bytes.max(1), Ordering::Relaxed);
    }

    /// Whether appends are refused for want of space. After the first one they are until there is space for another of that size, and
    /// somewhat more, so that it does not change with every batch.
    pub(crate) fn is_full(&self) -> bool {
        let refused = self.space.refused.load(Ordering::Relaxed);
        if refused == 0 {
            return false;
        }
        let Ok(usage) = self.files.disk().usage(&self.path) else {
            return true;
        };
        let reserve = self.space.reserve.load(Ordering::Relaxed);
        let reserve = reserve.min(usage.total / Space::SHARE_MAX);
        let is_full = usage.available < refused + reserve + reserve / 4;
        if !is_full {
            self.space.refused.store(0, Ordering::Relaxed);
        }
        is_full
    }

    /// Names the log that does not stand in the way of a clean stop.
    pub(crate) fn set_apart(&self, partition: &TopicPartition) {
        *lock(&self.apart) = Some(partition.clone());
    }

    /// Takes no more appends, but to the log whose owner closes it later.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::SeqCst);
    }

    /// Whether a log may not be written to any more.
    pub(crate) fn is_closed_for(&self, partition: &TopicPartition) -> bool {
        self.closed.load(Ordering::SeqCst) && lock(&self.apart).as_ref() != Some(partition)
    }

    pub(crate) fn schedule_removal(&self, path: PathBuf, due: Instant) {
        lock(&self.removals).insert((due, path));
    }

    /// Removes the directories that are due; when the next one is.
    pub(crate) fn remove_due(&self, now: Instant) -> Result<Option<Instant>, LogError> {
        let later = (now + std::time::Duration::from_nanos(1), PathBuf::new());
        let due: Vec<_> = lock(&self.removals).extract_if(..later, |_| true).collect();
        for (_, path) in due {
            crate::files::allow_missing(self.files.disk().remove_dir_all(&path))
                .doing(|| format!("removing {}", path.display()))?;
        }
        Ok(lock(&self.removals).first().map(|(at, _)| *at))
    }

    /// Wall time for retention: see [`WallClock`].
    pub(crate) fn bounded_wall(&self, now: Now) -> Timestamp {
        lock(&self.clock).read(now)
    }
}

/// Space on the volume, as it was when it was asked last.
#[derive(Debug, Default)]
struct Space {
    /// Zero where nothing is kept.
    reserve: AtomicU64,
    taken_since: AtomicU64,
    is_low: AtomicBool,
    /// Bytes of the last append that was refused; zero where none was since there was space again.
    refused: AtomicU64,
}

impl Space {
    /// Bytes after which the volume is asked again at the latest.
    const STEP_MAX: u64 = 16 << 20;
    /// The reserve is at most this part of a volume.
    const SHARE_MAX: u64 = 50;
}

/// Wall time that does not follow a jump at once.
///
/// A clock that steps years ahead and back again must not make retention drop fresh records. A step
/// of more than [`WallClock::STEP_MAX`] against the monotonic clock is believed only when it has
/// lasted for [`WallClock::BELIEVED_AFTER`]; until then the earlier of the two times counts, since a
/// clock that was wrong at first steps back when it is set right.
#[derive(Debug, Default)]
struct WallClock {
    /// A moment whose wall time is believed.
    base: Option<Now>,
    /// Since when the clock has been somewhere else.
    stepped: Option<Now>,
}

impl WallClock {
    const STEP_MAX: Duration = Duration::from_secs(600);
    const BELIEVED_AFTER: Duration = Duration::from_secs(3600);

    fn read(&mut self, now: Now) -> Timestamp {
        let Some(base) = self.base else {
            self.base = Some(now);
            return now.wall;
        };
        let expected = advance(base, now.instant);
        if is_near(now.wall, expected) {
            self.base = Some(now);
            self.stepped = None;
            return now.wall;
        }
        let stepped = match self.stepped {
            Some(stepped) if is_near(now.wall, advance(stepped, now.instant)) => stepped,
            _ => now,
        };
        if now.instant.since(stepped.instant) >= Self::BELIEVED_AFTER {
            self.base = Some(now);
            self.stepped = None;
            return now.wall;
        }
        self.stepped = Some(stepped);
        expected.min(now.wall)
    }
}

fn advance(from: Now, to: Instant) -> Timestamp {
    let passed = i64::try_from(to.since(from.instant).as_millis()).unwrap_or(i64::MAX);
    Timestamp(from.wall.0.saturating_add(passed))
}

fn is_near(a: Timestamp, b: Timestamp) -> bool {
    u128::from(a.0.abs_diff(b.0)) <= WallClock::STEP_MAX.as_millis()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64, wall: i64) -> Now {
        let instant = Instant(0) + Duration::from_secs(seconds);
        Now {
            instant,
            wall: Timestamp(wall * 1000),
        }
    }

    #[test]
    fn a_jump_of_the_wall_clock_is_believed_only_when_it_lasts() {
        let mut clock = WallClock::default();
        assert_eq!(clock.read(at(0, 1_000)).0, 1_000_000);
        assert_eq!(
            clock.read(at(10, 1_012)).0,
            1_012_000,
            "small steps are followed"
        );
        assert_eq!(
            clock.read(at(20, 200_000_000)).0,
            1_022_000,
            "a jump is not"
        );
        assert_eq!(clock.read(at(30, 1_032)).0, 1_032_000, "and back");
        assert_eq!(clock.read(at(40, 200_000_000)).0, 1_042_000);
        assert_eq!(
            clock.read(at(3_639, 200_003_599)).0,
            4_641_000,
            "for an hour"
        );
        assert_eq!(clock.read(at(3_640, 200_003_600)).0, 200_003_600_000);
        assert_eq!(
            clock.read(at(3_650, 4_650)).0,
            4_650_000,
            "a step back drops nothing"
        );
    }
}
