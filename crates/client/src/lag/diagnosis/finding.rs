//! The result of one check: a cause, its evidence and its remedy.

use crate::lag::figures::PartitionLag;
use crate::lag::format::{format_count, format_duration, format_rate};
use crate::{GroupMember, PartitionName};

/// Maximum number of evidence lines of one finding, not counting the line that counts the rest.
const EVIDENCE_LINES_MAX: usize = 6;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// A partition that the group reads, or the one that stores its offsets, has no leader.
    OfflinePartition,
    NoMembers,
    OpenTransaction,
    Quota,
    RepeatedRebalances,
    /// The group has offsets for partitions that no member is assigned.
    UnassignedPartitions,
    StuckMember,
    SlowMember,
    SkewedPartition,
    FewerMembersThanPartitions,
    MoreMembersThanPartitions,
    /// The work is evenly spread, with one partition per member, and the members are too slow.
    InsufficientCapacity,
    LostRecords,
    OffsetBeyondEnd,
}

impl Cause {
    /// Returns whether the cause is concluded from a comparison of consume and produce rates.
    pub(in crate::lag) fn depends_on_rates(self) -> bool {
        matches!(
            self,
            Self::SlowMember
                | Self::SkewedPartition
                | Self::FewerMembersThanPartitions
                | Self::MoreMembersThanPartitions
                | Self::InsufficientCapacity
        )
    }

    /// Returns a stable identifier for scripts.
    pub fn name(self) -> &'static str {
        match self {
            Self::OfflinePartition => "offline_partition",
            Self::NoMembers => "no_members",
            Self::OpenTransaction => "open_transaction",
            Self::Quota => "quota",
            Self::RepeatedRebalances => "repeated_rebalances",
            Self::UnassignedPartitions => "unassigned_partitions",
            Self::StuckMember => "stuck_member",
            Self::SlowMember => "slow_member",
            Self::SkewedPartition => "skewed_partition",
            Self::FewerMembersThanPartitions => "fewer_members_than_partitions",
            Self::MoreMembersThanPartitions => "more_members_than_partitions",
            Self::InsufficientCapacity => "insufficient_capacity",
            Self::LostRecords => "lost_records",
            Self::OffsetBeyondEnd => "offset_beyond_end",
        }
    }
}

/// A cause with its evidence. The text contains names that clients chose, and is not escaped.
#[derive(Clone, Debug)]
pub struct Finding {
    pub cause: Cause,
    pub summary: String,
    pub evidence: Vec<String>,
    pub remedy: String,
    /// The client IDs of the members that are responsible or affected.
    pub client_ids: Vec<String>,
    pub partitions: Vec<PartitionName>,
}

impl Finding {
    pub(super) fn new(cause: Cause, summary: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            cause,
            summary: summary.into(),
            evidence: Vec::new(),
            remedy: remedy.into(),
            client_ids: Vec::new(),
            partitions: Vec::new(),
        }
    }

    /// Appends this finding, or merges it into an earlier one with the same cause, so that a large
    /// group does not get a finding for each member.
    pub(super) fn add_to(self, findings: &mut Vec<Self>) {
        let Some(first) = findings.iter_mut().find(|other| other.cause == self.cause) else {
            return findings.push(self);
        };
        if first.evidence.len() < 2 * EVIDENCE_LINES_MAX {
            first.evidence.push(format!("also: {}", self.summary));
        } else if first.evidence.len() == 2 * EVIDENCE_LINES_MAX {
            first.evidence.push("and more".to_owned());
        }
        first.client_ids.extend(self.client_ids);
        first.partitions.extend(self.partitions);
    }

    /// Adds the first few of `lines`, and a count of the rest.
    pub(super) fn with_evidence(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        let mut lines = lines.into_iter();
        self.evidence
            .extend(lines.by_ref().take(EVIDENCE_LINES_MAX));
        let omitted = lines.count();
        if omitted > 0 {
            self.evidence.push(format!("and {omitted} more"));
        }
        self
    }

    pub(super) fn with_members<'a>(
        mut self,
        members: impl IntoIterator<Item = &'a GroupMember>,
    ) -> Self {
        self.client_ids
            .extend(members.into_iter().map(|member| member.client_id.clone()));
        self.client_ids.sort();
        self.client_ids.dedup();
        self
    }

    pub(super) fn with_partitions(mut self, partitions: &[&PartitionLag]) -> Self {
        self.partitions
            .extend(partitions.iter().map(|partition| partition.name.clone()));
        self
    }
}

/// Identifies a member by the names under which an operator can find its process.
pub(super) fn describe_client(client_id: &str, host: &str) -> String {
    format!("{client_id} at {}", host.trim_start_matches('/'))
}

pub(super) fn describe_member(member: &GroupMember) -> String {
    describe_client(&member.client_id, &member.host)
}

/// Describes the size and the age of a partition's backlog.
pub(super) fn describe_backlog(partition: &PartitionLag) -> String {
    let Some(summary) = partition.summary() else {
        return format!("{} has no committed offset", partition.name);
    };
    // Compaction and transactions leave offsets without records, so the records cannot be counted.
    let offsets = format_count(summary.records - summary.lost_records, "offset");
    let size = format!("{} is {offsets} behind", partition.name);
    match summary.age.map(format_duration) {
        Some(age) => format!("{size}, and its oldest unread record is from {age} ago"),
        None => size,
    }
}

pub(super) fn describe_rates(consume_rate: f64, produce_rate: f64) -> String {
    let (consumed, produced) = (format_rate(consume_rate), format_rate(produce_rate));
    format!("consumes {consumed} and receives {produced}")
}
