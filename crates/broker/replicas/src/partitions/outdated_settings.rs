//! Suspends retention and compaction while this broker may have missed a change of their settings.
//!
//! A leader that was paused or cut off would otherwise delete by an outdated retention, and the
//! other replicas would follow once it leads again.

use std::collections::BTreeSet;
use std::time::Duration;

use types::Instant;

use crate::runtime::shared::Shared;
use crate::{Replicas, locked};

/// An idle broker confirms its metadata twice a second.
const METADATA_AGE_MAX: Duration = Duration::from_secs(5);

impl Shared {
    /// Records that the image has all changes that were committed before `at`.
    pub fn note_metadata_current(&self, at: Instant) {
        *locked(&self.metadata_current_at) = at;
    }

    /// Returns the time last passed to [`Self::note_metadata_current`].
    pub fn metadata_current_at(&self) -> Instant {
        *locked(&self.metadata_current_at)
    }

    /// Returns whether the controller has confirmed the settings recently.
    pub(crate) fn has_current_settings(&self, now: Instant) -> bool {
        now.since(self.metadata_current_at()) <= METADATA_AGE_MAX
    }
}

impl Replicas {
    /// Returns the log directories in which retention and compaction are suspended (blocking). They
    /// continue on a volume that is nearly full, so that writes outlast an outage of the
    /// controllers.
    pub(crate) fn directories_awaiting_settings(&self, now: Instant) -> BTreeSet<usize> {
        if self.shared.has_current_settings(now) {
            return BTreeSet::new();
        }
        let online = self.online_directories().into_iter();
        let with_space = online.filter(|(_, it)| it.space_for_moves() > 0 && !it.is_full());
        with_space.map(|(index, _)| index).collect()
    }
}
