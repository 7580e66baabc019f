//! Tracks when this broker's metadata was last known to be current.

use std::time::Duration;

use types::Instant;

use crate::locked;
use crate::runtime::sync::Mutex;

/// An idle broker confirms its metadata twice a second.
const METADATA_AGE_MAX: Duration = Duration::from_secs(2);
const SETTINGS_AGE_MAX: Duration = Duration::from_secs(5);

/// Both fields are leaf locks.
#[derive(Debug, Default)]
pub struct MetadataAge {
    confirmed_at: Mutex<Instant>,
    settings_confirmed_at: Mutex<Option<Instant>>,
}

impl MetadataAge {
    /// Records that the image has all changes that were committed before `at`.
    pub fn confirm(&self, at: Instant) {
        *locked(&self.confirmed_at) = at;
    }

    /// Returns the time last passed to [`Self::confirm`].
    #[must_use]
    pub fn confirmed_at(&self) -> Instant {
        *locked(&self.confirmed_at)
    }

    /// Returns whether the controller has just confirmed the metadata.
    #[must_use]
    pub fn is_current(&self, now: Instant) -> bool {
        now.since(self.confirmed_at()) <= METADATA_AGE_MAX
    }

    /// Records that the other brokers knew of no later dynamic settings at `at`.
    pub fn confirm_settings(&self, at: Instant) {
        *locked(&self.settings_confirmed_at) = Some(at);
    }

    /// Withdraws that confirmation, because the settings have changed since.
    pub fn revoke_settings(&self) {
        *locked(&self.settings_confirmed_at) = None;
    }

    /// Returns whether the controller or the other brokers have just confirmed the settings.
    #[must_use]
    pub fn has_current_settings(&self, now: Instant) -> bool {
        let by_brokers = *locked(&self.settings_confirmed_at);
        let is_recent = |at| now.since(at) <= SETTINGS_AGE_MAX;
        is_recent(self.confirmed_at()) || by_brokers.is_some_and(is_recent)
    }
}
