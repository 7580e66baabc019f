//! Tracks the leader's requests to verify a transaction with its coordinator (KIP-890).
//!
//! Before appending the first batch of a transaction, the leader verifies that the partition
//! belongs to it. Otherwise a delayed batch could open a transaction that the coordinator does not
//! know about and never ends.

use std::collections::BTreeMap;

use types::{ProducerEpoch, ProducerId, Timestamp};

use crate::producers::Producers;
use crate::sequence::{EpochPolicy, ProducerAppend, SequenceError};

/// Identifies one verification. It becomes invalid when a marker or another batch of the producer
/// is appended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerificationGuard(u64);

/// The verification status of a batch that would open a transaction in this log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verification {
    /// `transaction.partition.verification.enable` is false, and the producer adds its partitions
    /// itself.
    Off,
    /// No verification was requested, so the transaction must already be open in this log.
    NotRequested,
    /// The coordinator confirmed that the partition is part of the transaction.
    Verified(VerificationGuard),
}

/// The producer fields of a batch that would open a transaction in a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FirstBatch {
    pub producer_id: ProducerId,
    pub producer_epoch: ProducerEpoch,
    /// Sequence number of the first record. Negative if a coordinator writes on the producer's
    /// behalf.
    pub base_sequence: i32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct PendingVerification {
    guard: VerificationGuard,
    started_at: Timestamp,
    epoch: ProducerEpoch,
    /// Lowest sequence number seen during verification. The producer may retry that batch, so later
    /// batches must not be appended before it.
    lowest_sequence: i32,
    /// With [`EpochPolicy::Bump`], the producer's first batch must have sequence number zero.
    policy: EpochPolicy,
}

/// The pending verifications of one partition. Only a leader has any.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Verifications {
    last_guard: u64,
    /// The last guard that was issued before the latest leader change.
    last_cleared_guard: u64,
    pending: BTreeMap<ProducerId, PendingVerification>,
}

impl Verifications {
    /// Starts or joins the verification of a batch's transaction, and returns its guard.
    pub fn begin(
        &mut self,
        batch: &FirstBatch,
        policy: EpochPolicy,
        now: Timestamp,
    ) -> VerificationGuard {
        let last_guard = &mut self.last_guard;
        let pending = self.pending.entry(batch.producer_id).or_insert_with(|| {
            *last_guard += 1;
            PendingVerification {
                guard: VerificationGuard(*last_guard),
                started_at: now,
                epoch: batch.producer_epoch,
                lowest_sequence: batch.base_sequence,
                policy,
            }
        });
        if batch.producer_epoch > pending.epoch {
            pending.epoch = batch.producer_epoch;
            pending.lowest_sequence = batch.base_sequence;
        } else if batch.producer_epoch == pending.epoch {
            pending.lowest_sequence = pending.lowest_sequence.min(batch.base_sequence);
        }
        pending.policy = policy;
        pending.guard
    }

    /// Checks that a batch may open a transaction. Fails if no verification was requested or its
    /// guard is no longer valid.
    pub fn check(
        &self,
        producer_id: ProducerId,
        verification: Verification,
    ) -> Result<(), SequenceError> {
        let current_guard = self.pending.get(&producer_id).map(|pending| pending.guard);
        match verification {
            Verification::Off => Ok(()),
            Verification::Verified(guard) if current_guard == Some(guard) => Ok(()),
            Verification::Verified(_) | Verification::NotRequested => {
                Err(SequenceError::NotVerified { producer_id })
            }
        }
    }

    /// If the producer has a pending verification, checks that this batch does not overtake an
    /// earlier one.
    pub fn check_sequence(
        &self,
        append: &ProducerAppend,
        producers: &Producers,
    ) -> Result<(), SequenceError> {
        let Some(pending) = self.pending.get(&append.producer_id) else {
            return Ok(());
        };
        let is_new = producers.has_no_batch_in_current_epoch(append.producer_id);
        let skips_sequence_zero =
            pending.policy == EpochPolicy::Bump && is_new && append.base_sequence != 0;
        if skips_sequence_zero || append.base_sequence > pending.lowest_sequence {
            return Err(SequenceError::OutOfOrderSequence {
                producer_id: append.producer_id,
                base_sequence: append.base_sequence,
                last_sequence: pending
                    .lowest_sequence
                    .min(append.base_sequence)
                    .saturating_sub(1),
            });
        }
        Ok(())
    }

    /// Invalidates the pending verification after the producer has appended a batch.
    pub fn invalidate(&mut self, producer_id: ProducerId) {
        self.pending.remove(&producer_id);
    }

    /// Invalidates the pending verification when a marker is appended. A verification with the
    /// marker's epoch is kept if it belongs to the producer's next transaction.
    pub fn end_transaction(&mut self, producer_id: ProducerId, marker_epoch: ProducerEpoch) {
        let pending = self.pending.get(&producer_id);
        let is_for_next_transaction =
            pending.is_some_and(|it| it.policy == EpochPolicy::Bump && it.epoch >= marker_epoch);
        if !is_for_next_transaction {
            self.invalidate(producer_id);
        }
    }

    /// Invalidates all pending verifications after a leader change.
    pub fn clear(&mut self) {
        self.pending.clear();
        self.last_cleared_guard = self.last_guard;
    }

    /// Returns whether a verification began before the latest leader change. The producer may retry
    /// such a batch, because its transaction can still be open.
    pub fn predates_leader_change(&self, verification: Verification) -> bool {
        matches!(verification, Verification::Verified(guard) if guard.0 <= self.last_cleared_guard)
    }

    /// Removes verifications that started at least `expiration_ms` ago.
    pub fn expire(&mut self, now: Timestamp, expiration_ms: i64) {
        self.pending
            .retain(|_, pending| now.0.saturating_sub(pending.started_at.0) < expiration_ms);
    }
}
