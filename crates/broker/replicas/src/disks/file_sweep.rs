//! Selects the segment files that the checkpoints of a log directory check in turn.

use std::ops::Range;
use std::time::Duration;

use crate::PartitionKey;

const FILES_MIN: usize = 100;
const FILES_MAX: usize = 2000;
/// The target duration of a checkpoint. A much longer one would look like a hung disk.
const TARGET_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FileSweep {
    /// The log and the index of the segment with which the sweep continues.
    next: Option<(PartitionKey, usize)>,
    /// The number of files that the current checkpoint has taken.
    taken: usize,
    /// The number of files that the previous checkpoint would have checked in the target time.
    capacity: usize,
}

impl FileSweep {
    fn remaining(&self) -> usize {
        self.capacity.clamp(FILES_MIN, FILES_MAX) - self.taken
    }

    /// Returns the indexes of a log's segments whose turn it is. Call this in key order.
    pub(super) fn take(&mut self, key: PartitionKey, segment_count: usize) -> Option<Range<usize>> {
        let start = match self.next {
            Some((next, _)) if key < next => return None,
            Some((next, index)) if key == next => index,
            _ => 0,
        };
        let end = segment_count.min(start + self.remaining());
        (start < end).then(|| {
            self.taken += end - start;
            self.next = Some((key, end));
            start..end
        })
    }

    /// Returns the state for the next checkpoint, after the current one has taken `elapsed`.
    pub(super) fn finish(self, elapsed: Duration) -> Self {
        let capacity = self.taken as u128 * TARGET_TIME.as_micros() / elapsed.as_micros().max(1);
        Self {
            next: self.next.filter(|_| self.remaining() == 0),
            taken: 0,
            capacity: usize::try_from(capacity).unwrap_or(FILES_MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use types::{PartitionIndex, TopicId};

    use super::*;

    #[test]
    fn sweep_covers_all_files_at_the_pace_of_the_disk() {
        let mut sweep = FileSweep::default();
        for (expected, elapsed_ms) in [
            ([Some(0..100), None], 5000),
            ([Some(100..200), None], 1),
            ([Some(200..1500), Some(0..700)], 2000),
            ([None, Some(700..1500)], 2000),
            ([Some(0..400), None], 0),
        ] {
            assert_eq!(
                [0, 1].map(|it| sweep.take((TopicId::ZERO, PartitionIndex(it)), 1500)),
                expected
            );
            sweep = sweep.finish(Duration::from_millis(elapsed_ms));
        }
    }
}
