//! The invariants, one per module.
//!
//! Workload checkers examine the responses that clients received ([`WorkloadSummary`]). Cluster
//! checkers examine the internal state of the nodes: while a history runs, the [`ClusterChecker`]
//! repeatedly passes them a [`ClusterView`], which is a snapshot of all replicas, disks and
//! metadata images.

mod acknowledged_never_lost;
mod allowed_stop_is_safe;
mod audit_log_matches_responses;
mod balancer;
mod cleaner_checkpoint_is_in_the_log;
mod committed_never_changes;
mod compaction_keeps_latest;
mod directory_moves;
mod epochs_match_the_log;
mod isr_has_committed_records;
mod isr_members_are_active;
mod last_stable_offset_is_monotonic;
mod log_start_offset;
mod metadata_agrees;
mod offsets_dense;
mod one_leader_per_epoch;
mod quorum_agrees;
mod reads_never_change;
mod recovery;
mod recreated_topic_is_empty;
mod replicas_agree;
mod replicas_serve_same_data;
mod serving_threads_never_flush;
mod tiering;
mod timeline;
mod view;
mod writes_resume;

pub use acknowledged_never_lost::acknowledged_never_lost;
pub(crate) use allowed_stop_is_safe::partitions_blocked_by_stop;
pub(crate) use audit_log_matches_responses::AuditChecker;
pub(crate) use balancer::{BalancerChecker, SMALL_TOPIC, SMALL_TOPIC_REPLICAS};
pub use cleaner_checkpoint_is_in_the_log::RECREATED_COMPACTED_TOPIC;
pub use compaction_keeps_latest::COMPACTED_TOPIC;
pub(crate) use directory_moves::{DirectoryChecker, unfinished_directory_moves};
pub use last_stable_offset_is_monotonic::open_transactions;
pub use offsets_dense::offsets_dense;
pub use reads_never_change::reads_never_change;
pub use recovery::{health_problems, replica_differences};
pub use replicas_agree::{Logs, replicas_agree};
pub use serving_threads_never_flush::serving_threads_never_flush;
pub(crate) use tiering::TieringChecker;
pub(crate) use timeline::{TimelineChecker, TimelineObservation};
pub(crate) use view::is_being_copied;
pub use view::{BatchSummary, ClusterView, NodeView, ProducerSummary, SegmentCache};
pub(crate) use writes_resume::{Impairment, Impairments, Topology, WritesResume};

use cleaner_checkpoint_is_in_the_log::cleaner_checkpoint_is_in_the_log;
use committed_never_changes::CommittedNeverChanges;
use compaction_keeps_latest::CompactionKeepsLatest;
use epochs_match_the_log::EpochsMatchTheLog;
use isr_has_committed_records::IsrHasCommittedRecords;
use isr_members_are_active::isr_members_are_active;
use last_stable_offset_is_monotonic::LastStableOffsetIsMonotonic;
use log_start_offset::LogStartOffsetChecker;
use metadata_agrees::MetadataAgrees;
use one_leader_per_epoch::OneLeaderPerEpoch;
use quorum_agrees::QuorumAgrees;
use recreated_topic_is_empty::RecreatedTopicIsEmpty;
pub(crate) use replicas_serve_same_data::ReplicasServeSameData;

use crate::WorkloadSummary;
use crate::clients::TABLE_TOPIC;

/// Returns whether a client topic is compacted. Replicas of such a topic are not byte-for-byte
/// identical.
fn is_compacted(topic: &str) -> bool {
    [COMPACTED_TOPIC, TABLE_TOPIC, RECREATED_COMPACTED_TOPIC].contains(&topic)
}

/// Runs all workload checkers and returns the violations.
#[must_use]
pub fn check_workload(observed: &WorkloadSummary) -> Vec<String> {
    [acknowledged_never_lost, offsets_dense, reads_never_change]
        .iter()
        .flat_map(|checker| checker(observed))
        .collect()
}

/// Runs the cluster checkers and holds their state between checks.
#[derive(Debug, Default)]
pub struct ClusterChecker {
    leaders: OneLeaderPerEpoch,
    committed: CommittedNeverChanges,
    compacted: CompactionKeepsLatest,
    in_sync: IsrHasCommittedRecords,
    metadata: MetadataAgrees,
    recreated: RecreatedTopicIsEmpty,
    quorum: QuorumAgrees,
    epochs: EpochsMatchTheLog,
    log_start_offsets: LogStartOffsetChecker,
    last_stable_offsets: LastStableOffsetIsMonotonic,
    violations: Vec<String>,
}

impl ClusterChecker {
    /// Creates a checker. Unless `allows_unclean_election` is set, any loss of committed records is
    /// a violation.
    #[must_use]
    pub fn new(allows_unclean_election: bool) -> Self {
        Self {
            committed: CommittedNeverChanges::new(allows_unclean_election),
            ..Self::default()
        }
    }

    /// Checks the cluster and records any violations. Does nothing once a violation has been found.
    pub fn check(&mut self, view: &ClusterView<'_>) {
        if !self.violations.is_empty() {
            return;
        }
        let violations = &mut self.violations;
        self.leaders.check(view, violations);
        self.metadata.check(view, violations);
        self.recreated.check(view, violations);
        self.quorum.check(view, violations);
        isr_members_are_active(view, violations);
        self.committed.check(view, violations);
        self.epochs.check(view, &self.committed, violations);
        self.compacted.check(view, &self.committed, violations);
        cleaner_checkpoint_is_in_the_log(view, &self.committed, violations);
        self.in_sync.check(view, &self.committed, violations);
        self.log_start_offsets
            .check(view, &self.committed, violations);
        self.last_stable_offsets
            .check(view, &self.committed, violations);
    }

    /// Accepts that all replicas of a topic have lost all records.
    pub(crate) fn forget_records(&mut self, topic: types::TopicId) {
        self.committed.forget(topic);
    }

    #[must_use]
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    /// Returns the number of partition leader epochs observed.
    #[must_use]
    pub fn leader_epoch_count(&self) -> u64 {
        self.leaders.leadership_count()
    }

    #[must_use]
    pub fn unclean_elections(&self) -> u64 {
        self.committed.unclean_elections
    }

    /// Returns the number of committed records lost in unclean elections.
    #[must_use]
    pub fn lost_records(&self) -> u64 {
        self.committed.lost_records
    }

    #[must_use]
    pub fn compacted_records(&self) -> u64 {
        self.compacted.max_removed_records()
    }

    #[must_use]
    pub fn committed_record_count(&self) -> u64 {
        self.committed.record_count()
    }
}
