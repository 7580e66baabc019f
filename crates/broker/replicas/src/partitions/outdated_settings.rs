//! Suspends retention and compaction while this broker may have missed a change of their settings.
//!
//! A leader that was paused or cut off would otherwise delete by an outdated retention, and the
//! other replicas would follow once it leads again. A partition that still commits writes is
//! exempt: its leader has not been replaced, and its writes must outlast an outage of the
//! controllers.

use std::time::Duration;

use types::{Instant, Offset};

use super::PartitionState;
use crate::locked;
use crate::runtime::shared::Shared;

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

/// Whether a partition commits writes while its settings may be outdated.
#[derive(Debug, Default)]
pub(crate) struct CommitProbe {
    /// The log end offset at the previous check. A fetch from before a pause cannot commit more.
    end: Option<Offset>,
    has_committed: bool,
}

impl PartitionState {
    /// Checks whether a record was appended and committed since the previous call.
    pub(super) fn probe_commits(&mut self, has_current_settings: bool) {
        let offsets = self.replica.offsets();
        self.commit_probe = match has_current_settings {
            true => CommitProbe::default(),
            false => CommitProbe {
                has_committed: (self.commit_probe.end)
                    .is_some_and(|it| it < offsets.high_watermark),
                end: Some(offsets.log_end),
            },
        };
    }

    /// Returns whether retention and compaction may run.
    pub(crate) fn may_delete(&self, has_current_settings: bool) -> bool {
        has_current_settings || self.commit_probe.has_committed
    }
}
