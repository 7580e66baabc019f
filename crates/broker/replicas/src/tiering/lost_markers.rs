//! Aborts the transactions whose markers were lost with the local part of a log.
//!
//! Only records below the last stable offset are uploaded. A transaction that is still open after
//! its last batch was uploaded has therefore ended, and its coordinator sends no second marker. It
//! would block `read_committed` consumers, and become part of its producer's next transaction.

use std::sync::Arc;

use types::ProducerId;

use super::maintenance::TieredReplica;
use super::status::TierProblem;
use crate::Replicas;
use crate::partitions::PartitionState;
use crate::runtime::context::Context;
use crate::runtime::shared::ImageView;

impl PartitionState {
    /// Returns whether a transaction that began before the local records has no committed marker.
    pub(super) fn has_remote_transaction(&mut self) -> bool {
        let local_start = self.log.local_start_offset();
        self.first_unstable().is_some_and(|it| it < local_start)
    }

    /// Returns whether the producer's open transaction may only be aborted.
    pub(crate) fn has_lost_marker(&mut self, id: ProducerId) -> bool {
        let remote = self.log.log_start_offset()..self.log.local_start_offset();
        let producer = self.log.producers().ok().and_then(|all| all.get(id));
        let last = producer.and_then(|it| it.transaction_first_offset.and(it.last_offset));
        // The repair of a corrupt range may bring the marker back.
        last.is_some_and(|it| remote.contains(&it)) && self.log.corrupt_ranges().is_empty()
    }
}

impl TieredReplica<'_> {
    pub(super) async fn replace_lost_markers(&self) -> Result<(), TierProblem> {
        let hosted = Arc::clone(self.hosted);
        let abort = move |replicas: &Replicas, cx: &mut Context<'_>| {
            let image = replicas.shared.image.load();
            let view = ImageView(&image);
            for open in hosted.open_transactions_if_leader() {
                if !hosted.lock().has_lost_marker(open.producer_id) {
                    continue;
                }
                if !hosted.end_hanging_transaction(cx.now, &open, false, &view, &mut cx.effects) {
                    return Err("cannot abort a transaction, because the partition rejects writes");
                }
                tracing::warn!(partition = %hosted.name, first_offset = %open.first_offset,
                    "aborted a transaction whose outcome is lost");
            }
            Ok(())
        };
        self.task.with(abort).await.map_err(TierProblem::local)
    }
}
