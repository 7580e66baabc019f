//! The promises, each checked against what clients saw or against what is inside of the nodes.
//!
//! Those of a single workload look at its [`Observed`]. Those of a cluster are [`Watch`]ed while it runs: a [`Sight`] is
//! everything that can be seen of it at one moment.

mod acknowledged_never_lost;
mod audit_log_matches_responses;
mod cleaner_checkpoint_is_in_the_log;
mod committed_never_changes;
mod compacted_keeps_the_newest;
mod epochs_match_the_log;
mod heals;
mod in_sync_holds_the_watermark;
mod in_sync_is_alive;
mod last_stable_moves_on;
mod log_start_moves_on;
mod made_again_is_empty;
mod metadata_agrees;
mod offsets_dense;
mod one_leader_per_epoch;
mod quorum_agrees;
mod reads_never_change;
mod replicas_agree;
mod replicas_serve_the_same;
mod serving_threads_never_flush;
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
use log_start_moves_on::LogStartMovesOn;
use made_again_is_empty::MadeAgainIsEmpty;
use metadata_agrees::MetadataAgrees;
use one_leader_per_epoch::OneLeaderPerEpoch;
use quorum_agrees::QuorumAgrees;
pub(crate) use replicas_serve_the_same::ReplicasServeTheSame;

use crate::Observed;
use crate::clients::TABLE;

/// Returns whether a topic that clients create is compacted, so that its replicas differ in bytes.
fn is_compacted(topic: &str) -> bool {
    [COMPACTED, TABLE, RECREATED].contains(&topic)
}

/// All checkers of a workload in turn: what they found, a line for each violation.
#[must_use]
pub fn all(observed: &Observed) -> Vec<String> {
    [acknowledged_never_lost, offsets_dense, reads_never_change]
        .iter()
        .flat_map(|checker| checker(observed))
        .collect()
}

/// What the checkers of a cluster remember from one moment to the next.
#[derive(Debug, Default)]
pub struct Watch {
    leaders: OneLeaderPerEpoch,
    committed: CommittedNeverChanges,
    compacted: CompactedKeepsTheNewest,
    in_sync: InSyncHoldsTheWatermark,
    metadata: MetadataAgrees,
    made_again: MadeAgainIsEmpty,
    quorum: QuorumAgrees,
    epochs: EpochsMatchTheLog,
    starts: LogStartMovesOn,
    stable: LastStableMovesOn,
    violations: Vec<String>,
}

impl Watch {
    /// Looks at a cluster. What is found is kept; a cluster that broke a promise once is not looked at again.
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

    /// What was found, a line for each violation.
    #[must_use]
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    /// Leaderships that were seen.
    #[must_use]
    pub fn leaderships(&self) -> u64 {
        self.leaders.seen()
    }

    /// Unclean elections that were seen, and the committed records that they cost.
    #[must_use]
    pub fn unclean(&self) -> (u64, u64) {
        self.committed.unclean()
    }

    /// Records that compaction has removed.
    #[must_use]
    pub fn compacted_away(&self) -> u64 {
        self.compacted.removed()
    }

    /// Records that were seen to be committed.
    #[must_use]
    pub fn committed(&self) -> u64 {
        self.committed.records()
    }
}
