//! Samples the free space of the log directories, so that a metrics scrape never waits for a
//! volume.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// The latest sample of each log directory, by index. A leaf lock, never held during I/O.
#[derive(Debug, Default)]
pub(crate) struct FreeSpace(Mutex<BTreeMap<usize, Sample>>);

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    bytes: Option<u64>,
    is_refreshing: bool,
}

impl FreeSpace {
    /// Returns the free bytes of a directory, or `None` if they are unknown.
    pub(crate) fn get(&self, index: usize) -> Option<u64> {
        locked(&self.0).get(&index)?.bytes
    }

    /// Returns whether a refresh may start. If the previous refresh is still hanging, the free
    /// space becomes unknown.
    fn begin_refresh(&self, index: usize) -> bool {
        let mut samples = locked(&self.0);
        let sample = samples.entry(index).or_default();
        let hangs = std::mem::replace(&mut sample.is_refreshing, true);
        if hangs {
            sample.bytes = None;
        }
        !hangs
    }

    fn end_refresh(&self, index: usize, bytes: Option<u64>) {
        let is_refreshing = false;
        locked(&self.0).insert(
            index,
            Sample {
                bytes,
                is_refreshing,
            },
        );
    }
}

impl Replicas {
    /// Starts a refresh for each log directory, and schedules the next.
    pub fn sample_free_space(&self, cx: &mut Context<'_>) {
        for (index, directory) in self.online_directories() {
            if self.free_space.begin_refresh(index) {
                self.offload(cx, move |replicas, _| {
                    let bytes = directory.usage().ok().map(|usage| usage.available);
                    replicas.free_space.end_refresh(index, bytes);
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
        assert!(space.begin_refresh(0));
        space.end_refresh(0, Some(7));
        assert!(space.begin_refresh(0));
        assert_eq!(space.get(0), Some(7));
        assert!(!space.begin_refresh(0));
        assert_eq!(space.get(0), None);
        assert!(space.begin_refresh(1));
        space.end_refresh(0, Some(6));
        assert_eq!(space.get(0), Some(6));
    }
}
