//! Finds anomalies in a client history.
//!
//! A single pass matches each invocation with its result and updates the state of the affected
//! partition or group. At the end, the final reads are compared with all records that were
//! acknowledged or delivered. The running time is nearly linear in the length of the history.

mod groups;
mod partition;
mod sweep;

use std::fmt;
use std::sync::Arc;

use crate::Entry;
use sweep::HistoryChecker;

/// The guarantees that a history is checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Guarantees {
    /// Whether records that were acknowledged with `acks=all` or delivered to a consumer must
    /// survive. False if the run had more unclean failures than replication tolerates.
    pub committed_records_survive: bool,
    /// Whether records that were acknowledged with `acks=1` must survive. True only if no leader
    /// failed.
    pub acks_one_records_survive: bool,
    /// Whether the history ends with a complete read of each partition.
    pub ends_with_final_reads: bool,
    /// Whether records are deleted only on request, and not by retention.
    pub deletes_only_on_request: bool,
    /// Maximum time in nanoseconds until an acknowledged record is visible to polls, or `None` for
    /// no limit.
    pub visible_within: Option<u64>,
}

impl Default for Guarantees {
    fn default() -> Self {
        Self {
            committed_records_survive: true,
            acks_one_records_survive: false,
            ends_with_final_reads: true,
            deletes_only_on_request: false,
            visible_within: None,
        }
    }
}

/// The type of an anomaly. The names follow Jepsen's Kafka workload where it has an equivalent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AnomalyKind {
    /// An acknowledged record is missing below the highest offset that was read.
    LostWrite,
    /// An acknowledged record is beyond the end of the final read.
    Unseen,
    /// An idempotent producer's value appears at two offsets.
    Duplicate,
    /// Two values appear at the same offset.
    InconsistentOffsets,
    /// A value was read but never sent.
    Phantom,
    /// A value was read although its send definitely failed (G1a).
    FailedRead,
    /// A poll skipped records.
    PollSkip,
    /// A poll returned records before the client's position.
    NonmonotonicPoll,
    /// The offsets within one poll have a gap.
    InternalPollSkip,
    /// The offsets within one poll decrease or repeat.
    InternalNonmonotonicPoll,
    /// A producer's later send received a lower offset.
    NonmonotonicSend,
    /// A send received a lower offset than an earlier send that had already been acknowledged.
    RealtimeOrder,
    /// An acknowledged record took too long to become visible.
    RealtimeLag,
    /// A poll returned records at or above the high watermark of the same response.
    AboveWatermark,
    /// A client saw the end offset decrease.
    EndOffsetDecreased,
    /// A client saw the log start offset decrease, and no DeleteRecords request explains it.
    LogStartOffsetDecreased,
    /// The log start offset is higher than any deletion request specified.
    UnrequestedDeletion,
    /// A poll returned records below the log start offset of the same response.
    BelowStart,
    /// Two members own the same partition in one generation.
    TwoOwners,
    /// A group's committed offset decreased.
    CommittedOffsetDecreased,
    /// A group has a committed offset that no client committed.
    PhantomCommit,
}

impl AnomalyKind {
    /// Returns whether the anomaly counts as a violation even in a run that is allowed to lose
    /// committed records.
    fn applies_despite_data_loss(self) -> bool {
        !matches!(
            self,
            Self::InconsistentOffsets
                | Self::Duplicate
                | Self::PollSkip
                | Self::NonmonotonicSend
                | Self::RealtimeOrder
                | Self::EndOffsetDecreased
                | Self::LogStartOffsetDecreased
                | Self::CommittedOffsetDecreased
        )
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Anomaly {
    pub kind: AnomalyKind,
    /// A description of the affected partition or group.
    pub location: String,
    pub evidence: String,
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} in {}: {}", self.kind, self.location, self.evidence)
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Report {
    pub anomalies: Vec<Anomaly>,
    /// Number of acknowledged records.
    pub acknowledged: u64,
    /// Number of records read by all clients.
    pub read: u64,
    /// Longest visibility lag in nanoseconds: the time from a record's acknowledgement to the start
    /// of a poll that still did not see it.
    pub worst_lag: u64,
}

impl Report {
    pub(crate) fn add(&mut self, kind: AnomalyKind, location: impl fmt::Display, evidence: String) {
        self.anomalies.push(Anomaly {
            kind,
            location: location.to_string(),
            evidence,
        });
    }
}

pub(crate) type PartitionKey = (Arc<str>, i32);

pub(crate) struct PartitionName<'a>(pub(crate) &'a PartitionKey);

impl fmt::Display for PartitionName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0.0, self.0.1)
    }
}

/// Checks a history. The entries must be sorted by time.
#[must_use]
pub fn check(entries: &[Entry], guarantees: &Guarantees) -> Report {
    let mut checker = HistoryChecker::new(*guarantees);
    for entry in entries {
        checker.apply(entry);
    }
    checker.finish()
}
