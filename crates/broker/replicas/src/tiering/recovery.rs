//! Recovers the uploaded records of a partition whose leader may have lost committed records.
//!
//! The remote part counts as one more replica. If it wins the comparison with the leader's log, the
//! log continues after it. Until that is known, the leader serves nobody and does not report that
//! it has recovered (KIP-704), so its successor or its next start repeats the comparison.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use partition_log::LogError;
use replica_core::{Assignment, LeaderRecovery, ReplicaEffects};
use types::{LeaderEpoch, Offset};

use super::catalogue::catalogue_topic;
use super::catalogue_writer::Term;
use super::maintenance::{TieredReplica, is_hosted};
use super::status::TierProblem;
use super::task::Task;
use crate::Replicas;
use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;

const RETRY_DELAY: Duration = Duration::from_millis(500);

/// The part of a leader's log that is compared with the uploaded records.
struct LocalRecords {
    last_epoch: Option<LeaderEpoch>,
    offsets: Range<Offset>,
}

impl PartitionState {
    /// Returns whether this is a leader that cannot serve clients before it has its remote records.
    pub fn awaits_remote_records(&self) -> bool {
        self.needs_remote_recovery || self.is_restoring()
    }

    /// Returns whether this replica leads, and has all the records that clients may expect.
    pub fn is_serving_leader(&self) -> bool {
        self.replica.leader().is_some() && !self.awaits_remote_records()
    }

    /// Returns whether a new leader's log may end below the uploaded records.
    pub(crate) fn may_lack_uploaded_records(&self, assignment: &Assignment) -> bool {
        // The only replica may have stayed in the ISR or the ELR, so its election is not unclean.
        let is_damaged_sole_replica = assignment.replicas.len() == 1
            && assignment.leader_epoch > LeaderEpoch(0)
            && (self.log.log_end_offset() == Offset::ZERO || self.is_rewound);
        self.waits_for_remote_storage()
            && (assignment.recovery == LeaderRecovery::Recovering || is_damaged_sole_replica)
    }

    /// Reports the end of an unclean election, unless the uploaded records are still unknown.
    pub(crate) fn decide_recovered(&mut self) -> ReplicaEffects {
        match self.needs_remote_recovery {
            true => ReplicaEffects::default(),
            false => self.replica.decide_recovered(),
        }
    }

    pub(crate) fn waits_for_remote_storage(&self) -> bool {
        self.log.config().tiered && !self.settings.topic.unclean_leader_election_enable
    }

    /// Returns `None` if the leader has no reason to wait any more.
    fn log_to_compare(&mut self) -> Result<Option<LocalRecords>, LogError> {
        let (start, end) = (self.log.log_start_offset(), self.log.log_end_offset());
        let local = LocalRecords {
            last_epoch: self.log.epochs()?.epoch_for_offset(Offset(end.0 - 1)),
            offsets: start..end,
        };
        // An unfinished restore has catalogued only some of the records.
        Ok((self.waits_for_remote_storage() && !self.is_restoring()).then_some(local))
    }
}

impl Replicas {
    /// Starts the recovery of a leader that needs one. Must be called once in each of its terms.
    pub(crate) fn start_remote_recovery(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
    ) {
        let Some(term) = hosted.lock().term() else {
            return;
        };
        let hosted = Arc::clone(hosted);
        self.spawn(cx, |task| async move {
            let mut failures: u32 = 0;
            while is_hosted(&task, &hosted).await
                && term.is_current(&task.shared.image.load(), task.shared.id)
                && let Err(problem) = recover(&task, &hosted, term).await
            {
                failures = failures.saturating_add(1);
                task.note_failure(&hosted, failures, problem);
                task.sleep(RETRY_DELAY).await;
            }
            task.note_success(&hosted);
            // The uploaded records may end inside a transaction.
            task.with(move |replicas, cx| replicas.start_tier_maintenance(cx, &hosted))
                .await;
        });
    }
}

async fn recover(
    task: &Task,
    hosted: &Arc<HostedPartition>,
    term: Term,
) -> Result<(), TierProblem> {
    if catalogue_topic(&task.shared.image.load()).is_some() {
        TieredReplica::new(task, hosted)?
            .adopt_newer_records(term)
            .await?;
    }
    let hosted = Arc::clone(hosted);
    task.offload().await;
    let finished = task.with(move |_, cx| {
        hosted.change_unless_stalled(cx.now, &mut cx.effects, |state| {
            if state.term() == Some(term) {
                state.needs_remote_recovery = false;
                // A marker that remains only causes another comparison.
                let _ = state.log.clear_ignored_lost_files();
                state.end_divergence();
            }
            ((), state.decide_recovered())
        })
    });
    finished.await.ok_or_else(TierProblem::stalled)
}

impl TieredReplica<'_> {
    async fn adopt_newer_records(&self, term: Term) -> Result<(), TierProblem> {
        let Some(local) = self.change(|state, _| state.log_to_compare()).await? else {
            return Ok(());
        };
        let (epoch, log_start, log_end) =
            (local.last_epoch, local.offsets.start, local.offsets.end);
        if !self.task.shared.config.tiering.enabled {
            return Err(TierProblem::disabled());
        }
        let is_newer = |last, end| (last, end) > (epoch, log_end) && last < Some(term.epoch);
        // A log cannot continue after records that are all below its start.
        let is_wanted = |last, end| end > log_start && is_newer(last, end);
        let Some(source) = self.task.find_source(&self.partition, is_wanted).await? else {
            return Ok(());
        };
        let is_current = move |state: &PartitionState| state.term() == Some(term);
        self.set_uncopied_records_aside(&source, is_current).await?;
        tracing::warn!(name: "a leader recovers uploaded records", partition = %self.hosted.name,
            from = %log_end, below = %source.state.offsets.end,
            "the uploaded records are newer than the leader's log: continuing after them");
        let adopted = self.change(move |state, now| match is_current(state) {
            true => state.finish_restore(Some(source.state), now),
            false => Ok(()),
        });
        adopted.await
    }
}
