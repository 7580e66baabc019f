//! Tracks when the controller last confirmed that this broker's metadata is complete.

use types::Instant;

use crate::locked;
use crate::runtime::sync::Mutex;

/// A leaf lock.
#[derive(Debug, Default)]
pub struct MetadataAge(Mutex<Instant>);

impl MetadataAge {
    /// Records that the image has all changes that were committed before `at`.
    pub fn confirm(&self, at: Instant) {
        *locked(&self.0) = at;
    }

    /// Returns the time last passed to [`Self::confirm`].
    #[must_use]
    pub fn confirmed_at(&self) -> Instant {
        *locked(&self.0)
    }
}
