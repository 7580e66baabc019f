//! Suspends retention and compaction while this broker may have missed a change of their settings.
//!
//! A leader that was paused or cut off would otherwise delete by an outdated retention, and the
//! other replicas would follow once it leads again. A partition that still commits writes is
//! exempt: its leader has not been replaced, and its writes must outlast an outage of the
//! controllers.

use std::sync::Arc;
use std::time::Duration;

use types::{Instant, Offset};

use super::PartitionState;
use crate::runtime::agreed_retention::PolicyStatus;
use crate::runtime::metadata_age::MetadataAge;

/// An idle broker confirms its metadata twice a second.
const METADATA_AGE_MAX: Duration = Duration::from_secs(5);

/// Whether a partition commits writes while its settings may be outdated.
#[derive(Debug)]
pub(crate) struct CommitProbe {
    metadata_age: Arc<MetadataAge>,
    /// The log end offset at the previous check. A fetch from before a pause cannot commit more.
    end: Option<Offset>,
    has_committed: bool,
}

impl CommitProbe {
    pub(super) fn new(metadata_age: Arc<MetadataAge>) -> Self {
        Self {
            metadata_age,
            end: None,
            has_committed: false,
        }
    }
}

/// Returns whether the controller has not confirmed the settings recently.
pub(super) fn may_be_outdated(metadata_age: &MetadataAge, now: Instant) -> bool {
    now.since(metadata_age.confirmed_at()) > METADATA_AGE_MAX
}

impl PartitionState {
    /// Checks whether a record was appended and committed since the previous call.
    pub(super) fn probe_commits(&mut self, now: Instant) {
        let (offsets, probe) = (self.replica.offsets(), &mut self.commit_probe);
        let is_needed = may_be_outdated(&probe.metadata_age, now);
        probe.has_committed = is_needed && probe.end.is_some_and(|it| it < offsets.high_watermark);
        probe.end = is_needed.then_some(offsets.log_end);
    }

    /// Returns whether compaction and the retention of local and remote segments may run.
    pub(crate) fn may_delete(&self, now: Instant) -> bool {
        // An unconfirmed `compact` may be wrong. So may `delete`, if the log was ever compacted.
        let is_policy_doubtful =
            self.settings.policy_status == PolicyStatus::Unconfirmed && self.log.may_have_gaps();
        let probe = &self.commit_probe;
        !is_policy_doubtful && (probe.has_committed || !may_be_outdated(&probe.metadata_age, now))
    }
}
