//! The checkers of a group, and the record of what they have checked.

mod deliveries;
mod offsets;
mod ownership;

use std::collections::BTreeMap;

pub(crate) use deliveries::{Confirmation, DeliveryChecker};
pub(crate) use offsets::{CommitOutcome, OffsetChecker};
pub(crate) use ownership::{OwnershipChecker, TenureId};

/// A kind of check. Checks are counted, so that a run that checks nothing can be recognized.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Check {
    Handover,
    HandoverBetweenProtocols,
    CommittedOffset,
    StaleCommit,
    CommitWithEarlierEpoch,
    Epoch,
    CoordinatorChange,
    TaskHandover,
    SharedRecord,
    Acceptance,
    Redelivery,
}

impl Check {
    pub const SHARE_AND_STREAMS: [Self; 4] = [
        Self::TaskHandover,
        Self::SharedRecord,
        Self::Acceptance,
        Self::Redelivery,
    ];

    pub const CONSUMER: [Self; 7] = [
        Self::Handover,
        Self::HandoverBetweenProtocols,
        Self::CommittedOffset,
        Self::StaleCommit,
        Self::CommitWithEarlierEpoch,
        Self::Epoch,
        Self::CoordinatorChange,
    ];

    /// Returns the name of the check's counter in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Handover => "group: partition handover checked",
            Self::HandoverBetweenProtocols => "group: handover between protocols checked",
            Self::CommittedOffset => "group: committed offset checked",
            Self::StaleCommit => "group: stale commit rejected",
            Self::CommitWithEarlierEpoch => "group: valid commit with an earlier epoch accepted",
            Self::Epoch => "group: member epoch checked",
            Self::CoordinatorChange => "group: membership checked across a coordinator change",
            Self::TaskHandover => "streams group: task handover checked",
            Self::SharedRecord => "share group: record checked for loss",
            Self::Acceptance => "share group: acceptance or rejection confirmed",
            Self::Redelivery => "share group: redelivery checked",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) counts: BTreeMap<Check, u64>,
    pub(crate) violations: Vec<String>,
}

impl Report {
    pub(crate) fn count(&mut self, check: Check) {
        *self.counts.entry(check).or_default() += 1;
    }
}
