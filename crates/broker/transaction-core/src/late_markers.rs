//! Sends markers to the partitions that were offline during a reconciliation.
//!
//! Such a partition may be a forgotten part of the open transaction, but usually is not. The
//! transaction therefore completes without it. The partition gets the marker when it returns, and
//! cannot join a later transaction before that.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{Instant, ProducerId, Timestamp, TopicPartition};

use crate::{
    Marker, MarkerOutcome, MarkerResult, Producer, Transaction, TransactionVersion,
    TransactionalId, WrittenMarker,
};

const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(16);
/// The most partitions that can await a late marker of one transactional ID. They are in each of
/// its records, which must stay far below `max.message.bytes`.
pub(crate) const LATE_MARKERS_MAX: usize = 1000;

/// The content of a transaction's markers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Decision {
    pub producer: Producer,
    pub is_commit: bool,
    pub version: TransactionVersion,
}

impl Decision {
    /// Returns whether this is the outcome of the transaction that is `open` in a partition.
    pub(crate) fn ends(self, open: Producer) -> bool {
        let bump = i16::from(self.version.bumps_epoch());
        self.producer.id == open.id && self.producer.epoch.0.checked_sub(bump) == Some(open.epoch.0)
    }
}

/// The marker that each partition must still get, or `None` until the transaction is complete.
pub type LateMarkers = BTreeMap<TopicPartition, Option<Decision>>;

/// Where a late marker was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WrittenLateMarker {
    pub producer_id: ProducerId,
    pub is_commit: bool,
    pub marker: WrittenMarker,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Delivery {
    Waiting,
    /// A second request could arrive late, and end a later transaction.
    InFlight,
    /// The transactional ID's next record has its position instead of the marker.
    Written,
}

/// The late markers of one transactional ID.
#[derive(Debug, Default)]
struct Deliveries {
    partitions: BTreeMap<TopicPartition, (Decision, Delivery)>,
    /// When to send those that are waiting.
    due_at: Option<Instant>,
    backoff: Duration,
    /// The positions that no committed record has yet.
    written: Vec<WrittenLateMarker>,
}

/// The progress of the late markers whose decisions are committed and reconciled.
#[derive(Debug, Default)]
pub(crate) struct LateDeliveries {
    by_id: BTreeMap<TransactionalId, Deliveries>,
    due: Vec<Marker>,
}

impl LateDeliveries {
    /// Starts to send the markers of `transaction` that are new, and forgets those that it lacks.
    /// `recorded` has the positions in its record.
    pub(crate) fn update(
        &mut self,
        (id, transaction): (&TransactionalId, &Transaction),
        recorded: &[WrittenLateMarker],
        now: Instant,
    ) {
        let mut deliveries = self.by_id.remove(id).unwrap_or_default();
        let known = std::mem::take(&mut deliveries.partitions);
        for (partition, decision) in transaction.decided_late_markers() {
            let known = known.get(partition).filter(|it| it.0 == decision);
            if known.is_none() {
                deliveries.due_at = Some(now);
            }
            let delivery = known.copied().unwrap_or((decision, Delivery::Waiting));
            deliveries.partitions.insert(partition.clone(), delivery);
        }
        deliveries.written.retain(|it| !recorded.contains(it));
        if !deliveries.partitions.is_empty() {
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
        let delivery = (self.by_id.get(id)).and_then(|it| it.partitions.get(partition));
        decision.is_some_and(|it| delivery != Some(&(it, Delivery::Written)))
    }

    /// Shortens the backoff of `id`, whose producer is waiting for a partition.
    pub(crate) fn limit_backoff(&mut self, id: &TransactionalId, now: Instant) {
        if let Some(due_at) = self.by_id.get_mut(id).and_then(|it| it.due_at.as_mut()) {
            *due_at = (now + BACKOFF_MIN).min(*due_at);
        }
    }

    /// Returns the positions that the next record of `id` must store.
    pub(crate) fn written(&self, id: &TransactionalId) -> Vec<WrittenLateMarker> {
        (self.by_id.get(id)).map_or_else(Vec::new, |it| it.written.clone())
    }

    pub(crate) fn apply_result(&mut self, result: &MarkerResult, now: Instant) {
        let Some(deliveries) = self.by_id.get_mut(&result.id) else {
            return;
        };
        for (partition, outcome) in &result.outcomes {
            if let Some((_, delivery)) = deliveries.partitions.get_mut(partition) {
                *delivery = match outcome {
                    MarkerOutcome::Written | MarkerOutcome::Deleted => Delivery::Written,
                    MarkerOutcome::Retry => {
                        if deliveries.due_at.is_none() {
                            let doubled = deliveries.backoff * 2;
                            deliveries.backoff = doubled.clamp(BACKOFF_MIN, BACKOFF_MAX);
                            deliveries.due_at = Some(now + deliveries.backoff);
                        }
                        Delivery::Waiting
                    }
                };
            }
        }
        let written = result.markers_to_store().map(|marker| WrittenLateMarker {
            producer_id: result.decision.producer.id,
            is_commit: result.decision.is_commit,
            marker,
        });
        deliveries.written.extend(written);
    }

    pub(crate) fn next_deadline(&self) -> Instant {
        let times = self.by_id.values().filter_map(|it| it.due_at);
        times.min().unwrap_or(Instant::NEVER)
    }

    /// Queues the markers that are due.
    pub(crate) fn tick(&mut self, now: Instant) {
        for (id, deliveries) in &mut self.by_id {
            if deliveries.due_at.take_if(|at| *at <= now).is_none() {
                continue;
            }
            let mut by_decision = BTreeMap::<Decision, Vec<_>>::new();
            for (partition, (decision, delivery)) in &mut deliveries.partitions {
                if *delivery == Delivery::Waiting {
                    *delivery = Delivery::InFlight;
                    let partitions = by_decision.entry(*decision).or_default();
                    partitions.push(partition.clone());
                }
            }
            let markers = by_decision.into_iter().map(|(it, partitions)| Marker {
                id: id.clone(),
                producer: it.producer,
                is_commit: it.is_commit,
                version: it.version,
                decided_at: Timestamp::NONE,
                is_late: true,
                partitions,
            });
            self.due.extend(markers);
        }
    }

    pub(crate) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(crate) fn take_due(&mut self) -> Vec<Marker> {
        std::mem::take(&mut self.due)
    }
}
