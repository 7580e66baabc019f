//! Completes a transaction once its markers are written.

use std::collections::BTreeSet;

use coordinator_core::Step;

use super::Transactions;
use crate::{MarkerOutcome, MarkerResult, TransactionalId};

impl Transactions {
    /// Applies marker results and completes the transactions whose markers are all written.
    pub fn on_marker_results(&mut self, results: &[MarkerResult], step: &mut Step<'_, Self>) {
        let now = step.now.instant;
        let (mut complete, mut late) = (Vec::new(), BTreeSet::new());
        for result in results {
            if result.is_late {
                self.late.apply_result(result, now);
                let is_done = |it: &(_, MarkerOutcome)| it.1 != MarkerOutcome::Retry;
                late.extend(result.outcomes.iter().any(is_done).then_some(&result.id));
            } else if let Some(prepared) = self.by_id.get(&result.id)
                && self.completions.awaits(result)
            {
                // A partition can lose its marker while another one still awaits its own.
                result
                    .written
                    .iter()
                    .for_each(|it| self.outcomes.add(prepared, it));
                complete.extend(
                    self.completions
                        .apply_result(now, result)
                        .then(|| result.id.clone()),
                );
            }
        }
        self.complete_transactions(complete.iter(), step);
        self.record_late_markers(late.into_iter(), step);
    }

    /// Records the late markers that are written. A coordinator that has lost that would send them
    /// again, and end a later transaction. An ending transaction gets a record anyway.
    fn record_late_markers<'a>(
        &self,
        ids: impl Iterator<Item = &'a TransactionalId>,
        step: &mut Step<'_, Self>,
    ) {
        for id in ids {
            if let Some(stored) = self.by_id.get(id).filter(|it| !it.state.is_ending()) {
                let record = self.build_record(id, Some((**stored).clone()));
                if record.value.as_ref() != Some(stored) {
                    step.append(vec![record]);
                }
            }
        }
    }

    pub(super) fn complete_transactions<'a>(
        &self,
        ids: impl Iterator<Item = &'a TransactionalId>,
        step: &mut Step<'_, Self>,
    ) {
        let now = step.now.wall;
        let ending = ids.filter_map(|id| {
            let transaction = self.by_id.get(id).filter(|it| it.state.is_ending())?;
            let completed = transaction.completed(self.needs_reconciliation(transaction), now);
            Some(self.build_record(id, Some(completed)))
        });
        step.append(ending.collect());
    }

    /// Queues the markers of transactions whose outcome is committed.
    pub(super) fn queue_markers<'a>(
        &mut self,
        ids: impl Iterator<Item = &'a TransactionalId>,
        step: &mut Step<'_, Self>,
    ) {
        let mut without_partitions = Vec::new();
        for id in ids {
            let transaction = self.by_id.get(id).filter(|it| it.state.is_ending());
            if let Some(transaction) = transaction
                && !self.completions.begin(id, transaction)
            {
                without_partitions.push(id);
            }
        }
        self.complete_transactions(without_partitions.into_iter(), step);
    }
}
