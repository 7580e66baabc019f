//! The invariants, one per module.
//!
//! Workload checkers examine the responses that clients received ([`WorkloadSummary`]). Cluster
//! checkers examine the internal state of the nodes: while a history runs, the [`ClusterChecker`]
//! repeatedly passes them a [`ClusterView`], which is a snapshot of all replicas, disks and
//! metadata images.

mod acknowledged_never_lost;
mod audit_log_matches_responses;
mod cleaner_checkpoint_is_in_the_log;
mod committed_never_changes;
// RENAME compacted_keeps_the_newest compaction_keeps_latest
mod compacted_keeps_the_newest;
mod epochs_match_the_log;
// RENAME heals recovery
mod heals;
// RENAME in_sync_holds_the_watermark isr_has_committed_records
mod in_sync_holds_the_watermark;
// RENAME in_sync_is_alive isr_members_are_active
mod in_sync_is_alive;
// RENAME last_stable_moves_on last_stable_offset_is_monotonic
mod last_stable_moves_on;
mod log_start_offset;
// RENAME made_again_is_empty recreated_topic_is_empty
mod made_again_is_empty;
mod metadata_agrees;
mod offsets_dense;
mod one_leader_per_epoch;
mod quorum_agrees;
mod reads_never_change;
mod replicas_agree;
mod replicas_serve_same_data;
mod serving_threads_never_flush;
// RENAME sight view
mod sight;
mod writes_resume;

pub use acknowledged_never_lost::acknowledged_never_lost;
pub(crate) use audit_log_matches_responses::AuditChecker;
pub use cleaner_checkpoint_is_in_the_log::RECREATED;
pub use compacted_keeps_the_newest::COMPACTED;
pub use heals::{equal_replicas, what_is_not_healed};
pub use last_stable_moves_on::open_transactions;
pub use offsets_dense::offsets_dense;
pub use reads_never_change::reads_never_change;
pub use replicas_agree::{Logs, replicas_agree};
pub use serving_threads_never_flush::serving_threads_never_flush;
pub(crate) use sight::is_being_copied;
pub use sight::{BatchMark, NodeSight, ObservedLogs, Sight};
pub(crate) use writes_resume::{Impairment, Impairments, Topology, WritesResume};

use cleaner_checkpoint_is_in_the_log::cleaner_checkpoint_is_in_the_log;
use committed_never_changes::CommittedNeverChanges;
use compacted_keeps_the_newest::CompactedKeepsTheNewest;
use epochs_match_the_log::EpochsMatchTheLog;
use in_sync_holds_the_watermark::InSyncHoldsTheWatermark;
use in_sync_is_alive::in_sync_is_alive;
use last_stable_moves_on::LastStableMovesOn;
use log_start_offset::LogStartMovesOn;
use made_again_is_empty::MadeAgainIsEmpty;
use metadata_agrees::MetadataAgrees;
use one_leader_per_epoch::OneLeaderPerEpoch;
use quorum_agrees::QuorumAgrees;
pub(crate) use replicas_serve_same_data::ReplicasServeTheSame;

use crate::Observed;
use crate::clients::TABLE;

/// Returns whether a topic that clients create is compacted, so that its replicas differ in bytes.
fn is_compacted(topic: &str) -> bool {
    [COMPACTED, TABLE, RECREATED].contains(&topic)
}

/// Runs all workload checkers and returns the violations.
#[must_use]
// RENAME all check_workload
pub fn all(observed: &Observed) -> Vec<String> {
    [acknowledged_never_lost, offsets_dense, reads_never_change]
        .iter()
        .flat_map(|checker| checker(observed))
        .collect()
}

/// Runs the cluster checkers and holds their state between checks.
#[derive(Debug, Default)]
// RENAME Watch ClusterChecker
pub struct Watch {
    leaders: OneLeaderPerEpoch,
    committed: CommittedNeverChanges,
    compacted: CompactedKeepsTheNewest,
    in_sync: InSyncHoldsTheWatermark,
    metadata: MetadataAgrees,
    // RENAME made_again recreated
    made_again: MadeAgainIsEmpty,
    quorum: QuorumAgrees,
    epochs: EpochsMatchTheLog,
    starts: LogStartMovesOn,
    stable: LastStableMovesOn,
    violations: Vec<String>,
}

impl Watch {
    /// Checks the cluster and records any violations. Does nothing once a violation has been found.
    // RENAME look check
    // RENAME sight view
    pub fn look(&mut self, sight: &Sight<'_>) {
        if !self.violations.is_empty() {
            return;
        }
        let found = &mut self.violations;
        self.leaders.look(sight, found);
        self.metadata.look(sight, found);
        self.made_again.look(sight, found);
        self.quorum.look(sight, found);
        in_sync_is_alive(sight, found);
        self.committed.look(sight, found);
        self.epochs.look(sight, &self.committed, found);
        self.compacted.look(sight, &self.committed, found);
        cleaner_checkpoint_is_in_the_log(sight, &self.committed, found);
        self.in_sync.look(sight, &self.committed, found);
        self.starts.look(sight, &self.committed, found);
        self.stable.look(sight, &self.committed, found);
    }

    #[must_use]
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    /// Returns the number of partition leader epochs observed.
    #[must_use]
    pub fn leaderships(&self) -> u64 {
        self.leaders.seen()
    }

    /// Returns the number of unclean elections.
    #[must_use]
    pub fn unclean_elections(&self) -> u64 {
        self.committed.unclean_elections
    }

    /// Returns the number of committed records lost in unclean elections.
    #[must_use]
    pub fn lost_records(&self) -> u64 {
        self.committed.lost
    }

    /// Returns the number of records removed by compaction.
    #[must_use]
    // RENAME compacted_away compacted_records
    pub fn compacted_away(&self) -> u64 {
        self.compacted.removed()
    }

    /// Returns the number of committed records observed.
    #[must_use]
    pub fn committed(&self) -> u64 {
        self.committed.records()
    }
}
