//! Keeps the local records that a replica would lose by continuing after the remote ones.
//!
//! That empties the log, so the records whose copies are missing, corrupt or of another history are
//! set aside first.

use environment::Job as _;
use partition_log::TailCause;
use types::Offset;

use super::maintenance::TieredReplica;
use super::source::Source;
use super::status::TierProblem;
use crate::partitions::{PartitionState, TailStatus};

impl TieredReplica<'_> {
    /// Sets aside the local records from the first one that cannot be read from `source`. Fails if
    /// the replica no longer `is_current`.
    pub(super) async fn set_uncopied_records_aside(
        &self,
        source: &Source,
        is_current: impl Fn(&PartitionState) -> bool + Copy + Send + 'static,
    ) -> Result<(), TierProblem> {
        let Some(offset) = self.first_uncopied_offset(source).await? else {
            return Ok(());
        };
        loop {
            let status = self.change(move |state, now| {
                let is_committed = offset < state.replica.offsets().high_watermark;
                let cause = match is_committed || state.replica.leader().is_some() {
                    true => TailCause::LostElection,
                    false => TailCause::Precaution,
                };
                match is_current(state) {
                    true => state.set_tail_aside(now, offset, cause),
                    false => Ok(TailStatus::Held),
                }
            });
            let copy = match status.await? {
                TailStatus::Released => return Ok(()),
                TailStatus::Held => return Err(TierProblem::local("cannot set records aside yet")),
                TailStatus::NeedsCopy(copy) => copy,
            };
            while !copy.is_finished() {
                self.task.offload().await;
                copy.run().map_err(TierProblem::local)?;
            }
        }
    }

    async fn first_uncopied_offset(&self, source: &Source) -> Result<Option<Offset>, TierProblem> {
        let evidence = self.evidence().await?;
        let lineage = &evidence.lineage;
        let deleted_end = self.with_log(|log| log.reported_start())?;
        let mut end = (lineage.local_start).max(source.state.offsets.start.max(deleted_end));
        for segment in &source.segments {
            if let Some(common_end) = lineage.common_end(segment)
                && (segment.start_offset..common_end).contains(&end)
            {
                let difference = async {
                    self.task.check_objects(&source.partition, segment).await?;
                    self.check_completeness(&source.partition, segment, lineage)
                        .await?;
                    self.find_difference(segment, &evidence).await
                };
                match difference.await {
                    Ok(None) => end = common_end,
                    Ok(Some(_)) => break,
                    Err(problem) if problem.is_loss() => break,
                    Err(problem) => return Err(problem),
                }
            }
        }
        Ok((end < lineage.log_end).then_some(end))
    }
}
