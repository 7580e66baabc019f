//! Decides which objects may be deleted from the store. This is the only irreversible step.

use std::sync::Arc;
use std::time::Duration;

use remote_format::{PartitionDeleteState, SegmentMetadata, SegmentState};
use types::{Offset, Timestamp, Uuid};

use crate::catalogue::RemoteLog;

fn has_elapsed(since: Timestamp, delay: Duration, now: Timestamp) -> bool {
    u128::try_from(now.0.saturating_sub(since.0)).is_ok_and(|age| age >= delay.as_millis())
}

impl RemoteLog {
    /// Returns the segments whose objects are due for deletion, because their own deletion started
    /// at least `delay` ago or the partition is being purged.
    #[must_use]
    pub fn purgeable_segments(&self, delay: Duration, now: Timestamp) -> Vec<Arc<SegmentMetadata>> {
        let is_purging = self.is_purging();
        self.segments()
            .filter(|it| it.state == SegmentState::DeleteStarted)
            .filter(|it| is_purging || has_elapsed(it.changed_at, delay, now))
            .map(|it| Arc::clone(&it.metadata))
            .collect()
    }

    /// Returns whether the partition was marked as deleted at least `delay` ago, and its purge has
    /// not started.
    #[must_use]
    pub fn is_purge_due(&self, delay: Duration, now: Timestamp) -> bool {
        self.deletion.is_some_and(|(state, at)| {
            state == PartitionDeleteState::Marked && has_elapsed(at, delay, now)
        })
    }

    /// Returns whether the purge of the deleted partition has started.
    #[must_use]
    pub fn is_purging(&self) -> bool {
        self.deletion_state()
            .is_some_and(|it| it != PartitionDeleteState::Marked)
    }

    /// Returns whether the partition was purged at least `age` ago.
    #[must_use]
    pub fn was_purged_before(&self, age: Duration, now: Timestamp) -> bool {
        self.deletion.is_some_and(|(state, at)| {
            state == PartitionDeleteState::Finished && has_elapsed(at, age, now)
        })
    }

    /// Returns whether the stored objects of a copy that starts at `start` may be deleted as
    /// leftovers. A complete copy needs a recorded decision, because the catalogue may have been
    /// restored from a backup. Other records may then have taken its offsets.
    #[must_use]
    pub fn is_leftover(&self, id: Uuid, start: Offset, is_complete: bool) -> bool {
        let is_discarded = self.is_purging() || self.abandoned.contains(&id);
        self.segment(id).is_none() && (is_discarded || !is_complete && self.has_no_hole_from(start))
    }

    /// Returns whether `offset` is deleted or has a finished copy, and no later entry is missing.
    fn has_no_hole_from(&self, offset: Offset) -> bool {
        // The offsets that an earlier leader has deleted may have been reused.
        let deleted = self.deleted_below.range(self.reported_epoch..);
        let mut covered_end = deleted.map(|it| *it.1).fold(offset, Offset::max);
        for segment in self.finished_from(covered_end) {
            if segment.start_offset > covered_end {
                return false;
            }
            covered_end = covered_end.max(segment.end_offset.next());
        }
        covered_end > offset
    }
}
