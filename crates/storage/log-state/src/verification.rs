//! Which producers a leader has asked the transaction coordinator about before their first batch of a transaction (KIP-890).
//!
//! Without this a batch that comes late could open a transaction that the coordinator does not know of, and nobody would end it.

use std::collections::BTreeMap;

use types::{ProducerEpoch, ProducerId, Timestamp};

use crate::sequence::{ProducerAppend, SequenceError};

/// Stands for one question to the coordinator. The answer counts only while no marker and no other batch of the producer has come
/// in between.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerificationGuard(u64);

/// What is checked of a transactional batch before it begins a transaction in this log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verification {
    /// Nothing: `transaction.partition.verification.enable` is off, and the producer adds its partitions by itself.
    Off,
    /// Nobody was asked: the transaction has to be open in this log.
    NotAsked,
    /// The coordinator has the partition in the transaction.
    Verified(VerificationGuard),
}

/// A batch that would begin a transaction in a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FirstBatch {
    /// The producer.
    pub producer_id: ProducerId,
    /// Its epoch.
    pub producer_epoch: ProducerEpoch,
    /// Sequence of the first record; negative where a coordinator writes in the producer's name.
    pub base_sequence: i32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Question {
    guard: VerificationGuard,
    asked_at: Timestamp,
    epoch: ProducerEpoch,
    /// A later batch must not overtake the one with this sequence, which may have to be sent again.
    lowest_sequence: i32,
    /// The producer has a new epoch for every transaction, so that its first batch in a log has the sequence zero.
    has_epoch_for_each: bool,
}

/// The producers of one log that were asked about, and have not begun their transaction yet. Only a leader has any.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Verifications {
    last_guard: u64,
    questions: BTreeMap<ProducerId, Question>,
}

impl Verifications {
    /// Notes that the coordinator is asked about the transaction of a batch.
    pub fn begin(
        &mut self,
        batch: &FirstBatch,
        has_epoch_for_each: bool,
        now: Timestamp,
    ) -> VerificationGuard {
        let last_guard = &mut self.last_guard;
        let question = self.questions.entry(batch.producer_id).or_insert_with(|| {
            *last_guard += 1;
            Question {
                guard: VerificationGuard(*last_guard),
                asked_at: now,
                epoch: batch.producer_epoch,
                lowest_sequence: batch.base_sequence,
                has_epoch_for_each,
            }
        });
        if batch.producer_epoch > question.epoch {
            question.epoch = batch.producer_epoch;
            question.lowest_sequence = batch.base_sequence;
        } else if batch.producer_epoch == question.epoch {
            question.lowest_sequence = question.lowest_sequence.min(batch.base_sequence);
        }
        question.has_epoch_for_each = has_epoch_for_each;
        question.guard
    }

    /// Whether a batch may begin a transaction in this log.
    ///
    /// # Errors
    /// The coordinator was not asked, or something has happened since.
    pub fn check(
        &self,
        producer_id: ProducerId,
        verification: Verification,
    ) -> Result<(), SequenceError> {
        let known = self
            .questions
            .get(&producer_id)
            .map(|question| question.guard);
        match verification {
            Verification::Off => Ok(()),
            Verification::Verified(guard) if known == Some(guard) => Ok(()),
            Verification::Verified(_) | Verification::NotAsked => {
                Err(SequenceError::NotVerified { producer_id })
            }
        }
    }

    /// Whether a batch has the sequence that a producer begins with. `is_new` says that the log has no batch of it.
    ///
    /// # Errors
    /// An earlier batch is missing.
    pub fn check_sequence(
        &self,
        append: &ProducerAppend,
        is_new: bool,
    ) -> Result<(), SequenceError> {
        let Some(question) = self.questions.get(&append.producer_id) else {
            return Ok(());
        };
        let begins_late = question.has_epoch_for_each && is_new && append.base_sequence != 0;
        if begins_late || append.base_sequence > question.lowest_sequence {
            return Err(SequenceError::OutOfOrderSequence {
                producer_id: append.producer_id,
                base_sequence: append.base_sequence,
                last_sequence: question.lowest_sequence.min(append.base_sequence) - 1,
            });
        }
        Ok(())
    }

    /// The producer has written a batch: an answer that is still under way counts no more.
    pub fn end(&mut self, producer_id: ProducerId) {
        self.questions.remove(&producer_id);
    }

    /// A marker is written: answers that are under way about the transaction that it ends count no more. The producer may have begun
    /// its next one meanwhile, whose epoch is that of the marker.
    pub fn end_transaction(&mut self, producer_id: ProducerId, marker_epoch: ProducerEpoch) {
        let question = self.questions.get(&producer_id);
        let is_of_next =
            question.is_some_and(|it| it.has_epoch_for_each && it.epoch >= marker_epoch);
        if !is_of_next {
            self.end(producer_id);
        }
    }

    /// Another broker leads, or has led: all answers that are under way count no more.
    pub fn clear(&mut self) {
        self.questions.clear();
    }

    /// Forgets producers that were asked about `expiration_ms` ago and have written nothing since.
    pub fn expire(&mut self, now: Timestamp, expiration_ms: i64) {
        self.questions
            .retain(|_, question| now.0.saturating_sub(question.asked_at.0) < expiration_ms);
    }
}
