//! The lag of a group on each of its partitions.

use std::time::Duration;

use lag_core::{CatchUp, FirstUnread, LagSummary, PartitionStatus};
use types::Offset;

use crate::{ClientError, PartitionName};

/// The reason why nothing is known about a partition's log.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Unavailable {
    #[error("the partition has no leader")]
    Offline,
    #[error("the user may not describe the topic")]
    Denied,
    #[error("the partition no longer exists")]
    Deleted,
    #[error(transparent)]
    Failed(ClientError),
}

/// A leader's view of a partition, relative to a group's committed offset.
#[derive(Clone, Copy, Debug)]
pub struct PartitionLog {
    pub leader: i32,
    pub status: PartitionStatus,
    /// Whether the leader reported ages, rates and retention. Otherwise, only offsets are known.
    pub is_detailed: bool,
}

/// The recent commits of a group for one partition.
#[derive(Clone, Copy, Debug)]
pub struct CommitActivity {
    /// Offsets per second.
    pub consume_rate: Option<f64>,
    /// The time since the last commit, even if it repeated the offset.
    pub since_commit: Duration,
    /// A lower bound for the time since the committed offset changed.
    pub since_advance: Duration,
    /// The time between the last two changes of the committed offset.
    pub commit_interval: Option<Duration>,
    /// The interval before `commit_interval`.
    pub previous_interval: Option<Duration>,
}

#[derive(Clone, Debug)]
pub struct PartitionLag {
    pub name: PartitionName,
    /// The next offset to read, or `None` if the partition has no commit yet.
    pub committed: Option<i64>,
    pub log: Result<PartitionLog, Unavailable>,
    /// `None` if there is no commit, or if the coordinator does not track commits.
    pub activity: Option<CommitActivity>,
    /// A lower bound for the age of the first unread record, derived from two samples.
    pub unread_for: Option<Duration>,
}

impl PartitionLag {
    pub fn status(&self) -> Option<&PartitionStatus> {
        self.log.as_ref().ok().map(|log| &log.status)
    }

    /// Returns `None` without a committed offset or a response from the leader.
    pub fn summary(&self) -> Option<LagSummary> {
        let committed = Offset(self.committed?);
        let status = self.status()?;
        Some(LagSummary::of_partition(
            committed,
            status,
            self.consume_rate(),
        ))
    }

    pub fn has_records_without_commit(&self) -> bool {
        let has_records = |log: &PartitionStatus| log.log_start < log.high_watermark;
        self.committed.is_none() && self.status().is_some_and(has_records)
    }

    pub fn consume_rate(&self) -> Option<f64> {
        self.activity?.consume_rate
    }

    pub fn produce_rate(&self) -> Option<f64> {
        self.status()?.produce_rate
    }

    /// Returns whether a missing retention deadline means that there is none.
    pub fn is_retention_known(&self) -> bool {
        let is_known =
            |log: &PartitionLog| log.is_detailed || log.status.first_unread == FirstUnread::None;
        self.committed.is_some() && self.log.as_ref().is_ok_and(is_known)
    }
}

/// The lag of one group.
#[derive(Clone, Debug, Default)]
pub struct GroupLag {
    /// The partitions that the group reads or may read, ordered by name.
    pub partitions: Vec<PartitionLag>,
    /// Whether the group is known to read further topics, which the user may not describe.
    pub has_hidden_topics: bool,
}

impl GroupLag {
    /// Combines the partitions whose lag is known. Returns `None` if there are none.
    pub fn summary(&self) -> Option<LagSummary> {
        let summaries = self.partitions.iter().filter_map(PartitionLag::summary);
        let mut total = summaries.reduce(|mut total, summary| {
            total.merge(&summary);
            total
        })?;
        let lacks_rate =
            |lag: &PartitionLag| lag.summary().is_some() && lag.produce_rate().is_none();
        if self.partitions.iter().any(lacks_rate) {
            total.produce_rate = None;
        }
        if self.is_partial() {
            // The known partitions must not make the whole group look current.
            total.catch_up = total.catch_up.max(CatchUp::Unknown);
            total.age = total.age.filter(|age| !age.is_zero());
        }
        Some(total)
    }

    /// Returns whether the summary omits a partition that may have lag, which makes it a lower
    /// bound.
    pub fn is_partial(&self) -> bool {
        let is_omitted = |lag: &PartitionLag| {
            !matches!(lag.log, Ok(_) | Err(Unavailable::Deleted))
                || lag.has_records_without_commit()
        };
        self.has_hidden_topics || self.partitions.iter().any(is_omitted)
    }

    /// Returns whether a missing retention deadline in the summary means that there is none.
    pub fn is_retention_known(&self) -> bool {
        let mut measured = self.partitions.iter().filter(|lag| lag.summary().is_some());
        !self.is_partial() && measured.all(PartitionLag::is_retention_known)
    }
}
