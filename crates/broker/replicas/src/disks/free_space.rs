//! Samples the free space of the log directories, so that its readers never wait for a volume.

use std::collections::BTreeMap;
use std::time::Duration;

use environment::DiskUsage;
use partition_log::space_for_moves;

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// A volume counts as nearly full if its current growth would fill it in fewer than this many
/// sample intervals, which is ten minutes. Deleted segments keep their space for
/// `file.delete.delay.ms`, so retention must start well before the space is needed.
const SAMPLES_UNTIL_FULL_MIN: u64 = 120;

/// The latest sample of each log directory, by index. A leaf lock, never held during I/O.
#[derive(Debug, Default)]
pub(crate) struct FreeSpace(Mutex<BTreeMap<usize, Sample>>);

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    usage: Option<DiskUsage>,
    /// By how many bytes the free space has shrunk since the previous sample.
    decrease: u64,
    /// Whether the directory rejects appends for lack of space.
    is_full: bool,
    is_refreshing: bool,
}

impl FreeSpace {
    /// Returns the free bytes of a directory, or `None` if they are unknown.
    pub(crate) fn get(&self, index: usize) -> Option<u64> {
        Some(locked(&self.0).get(&index)?.usage?.available)
    }

    /// Returns the free bytes of a directory beyond the headroom that a move would leave.
    pub(crate) fn spare_bytes(&self, index: usize) -> Option<u64> {
        let usage = locked(&self.0).get(&index)?.usage?;
        Some(space_for_moves(usage.available, usage.total))
    }

    pub(super) fn is_nearly_full(&self, index: usize) -> bool {
        let sample = locked(&self.0).get(&index).copied().unwrap_or_default();
        sample.is_full
            || sample.usage.is_some_and(|it| {
                space_for_moves(it.available, it.total) == 0
                    || it.available / SAMPLES_UNTIL_FULL_MIN < sample.decrease
            })
    }

    /// Returns whether a refresh may start. If the previous refresh is still hanging, the free
    /// space becomes unknown.
    fn begin_refresh(&self, index: usize) -> bool {
        let mut samples = locked(&self.0);
        let sample = samples.entry(index).or_default();
        let hangs = std::mem::replace(&mut sample.is_refreshing, true);
        if hangs {
            sample.usage = None;
        }
        !hangs
    }

    fn end_refresh(&self, index: usize, usage: Option<DiskUsage>, is_full: bool) {
        let mut samples = locked(&self.0);
        let sample = samples.entry(index).or_default();
        let both = sample.usage.zip(usage);
        *sample = Sample {
            usage,
            decrease: both.map_or(0, |(old, new)| old.available.saturating_sub(new.available)),
            is_full,
            is_refreshing: false,
        };
    }
}

impl Replicas {
    /// Starts a refresh for each log directory, and schedules the next.
    pub fn sample_free_space(&self, cx: &mut Context<'_>) {
        for (index, directory) in self.online_directories() {
            if self.free_space.begin_refresh(index) {
                self.offload(cx, move |replicas, _| {
                    replicas.free_space.end_refresh(
                        index,
                        directory.usage().ok(),
                        directory.is_full(),
                    );
                });
            }
        }
        let (at, event) = (
            cx.now.instant + SAMPLE_INTERVAL,
            TimerEvent::Task(Task::FreeSpace),
        );
        self.shared.deadlines.schedule(at, event, cx.out);
    }
}

#[cfg(all(test, not(feature = "schedules")))]
mod tests {
    use super::*;

    #[test]
    fn free_space_is_unknown_while_refresh_hangs() {
        let space = FreeSpace::default();
        let usage = |available| {
            Some(DiskUsage {
                total: 9,
                available,
            })
        };
        assert!(space.begin_refresh(0));
        space.end_refresh(0, usage(7), false);
        assert!(space.begin_refresh(0));
        assert_eq!(space.get(0), Some(7));
        assert!(!space.begin_refresh(0));
        assert_eq!(space.get(0), None);
        assert!(space.begin_refresh(1));
        space.end_refresh(0, usage(6), false);
        assert_eq!(space.get(0), Some(6));
    }
}
