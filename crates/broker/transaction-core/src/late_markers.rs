//! Sends markers to the partitions that were offline during a reconciliation.
//!
//! Such a partition may be a forgotten part of the open transaction, but usually is not. The
//! transaction therefore completes without it. The partition gets the marker when it returns, and
//! cannot join a later transaction before that.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{Instant, Timestamp, TopicPartition};

use crate::{
    Marker, MarkerOutcome, MarkerResult, Producer, Transaction, TransactionVersion, TransactionalId,
};

const BACKOFF: Duration = Duration::from_secs(1);

/// The content of a transaction's markers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Decision {
    pub producer: Producer,
    pub is_commit: bool,
    pub version: TransactionVersion,
}

/// The marker that each partition must still get, or `None` until the transaction is complete.
pub type LateMarkers = BTreeMap<TopicPartition, Option<Decision>>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Delivery {
    DueAt(Instant),
    /// A second request could arrive late, and end a later transaction.
    InFlight,
    /// The transactional ID's next record omits the marker.
    Written,
}

/// The progress of the late markers whose decisions are committed and reconciled.
#[derive(Debug, Default)]
pub(crate) struct LateDeliveries {
    by_id: BTreeMap<TransactionalId, BTreeMap<TopicPartition, (Decision, Delivery)>>,
    due: Vec<Marker>,
}

impl LateDeliveries {
    /// Starts to send the markers of `transaction` that are new, and forgets those that it lacks.
    pub(crate) fn update(&mut self, id: &TransactionalId, transaction: &Transaction, now: Instant) {
        let known = self.by_id.remove(id).unwrap_or_default();
        let deliveries = transaction
            .late_markers
            .iter()
            .filter_map(|(partition, decision)| {
                let new = ((*decision)?, Delivery::DueAt(now));
                let known = known.get(partition).filter(|it| it.0 == new.0);
                Some((partition.clone(), known.copied().unwrap_or(new)))
            });
        let deliveries = BTreeMap::from_iter(deliveries);
        if !deliveries.is_empty() {
            self.by_id.insert(id.clone(), deliveries);
        }
    }

    pub(crate) fn remove(&mut self, id: &TransactionalId) {
        self.by_id.remove(id);
    }

    /// Returns whether `transaction` has a late marker for `partition` that is not written yet.
    pub(crate) fn is_awaited(
        &self,
        (id, transaction): (&TransactionalId, &Transaction),
        partition: &TopicPartition,
    ) -> bool {
        let decision = transaction.late_markers.get(partition).copied().flatten();
        let delivery = self.by_id.get(id).and_then(|it| it.get(partition));
        decision.is_some_and(|it| delivery != Some(&(it, Delivery::Written)))
    }

    pub(crate) fn apply_result(&mut self, result: &MarkerResult, now: Instant) {
        let Some(deliveries) = self.by_id.get_mut(&result.id) else {
            return;
        };
        for (partition, outcome) in &result.outcomes {
            if let Some((_, delivery)) = deliveries.get_mut(partition) {
                *delivery = match outcome {
                    MarkerOutcome::Written => Delivery::Written,
                    MarkerOutcome::Retry => Delivery::DueAt(now + BACKOFF),
                };
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let deliveries = self.by_id.values().flat_map(BTreeMap::values);
        let times = deliveries.filter_map(|(_, delivery)| match delivery {
            Delivery::DueAt(at) => Some(*at),
            Delivery::InFlight | Delivery::Written => None,
        });
        times.min().unwrap_or(Instant::NEVER)
    }

    /// Queues the markers that are due.
    pub(crate) fn tick(&mut self, now: Instant) {
        for (id, deliveries) in &mut self.by_id {
            for (partition, (decision, delivery)) in deliveries {
                if matches!(*delivery, Delivery::DueAt(at) if at <= now) {
                    *delivery = Delivery::InFlight;
                    self.due.push(Marker {
                        id: id.clone(),
                        producer: decision.producer,
                        is_commit: decision.is_commit,
                        version: decision.version,
                        decided_at: Timestamp::NONE,
                        is_late: true,
                        partitions: vec![partition.clone()],
                    });
                }
            }
        }
    }

    pub(crate) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(crate) fn take_due(&mut self) -> Vec<Marker> {
        std::mem::take(&mut self.due)
    }
}
