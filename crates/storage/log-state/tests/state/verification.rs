//! Tests transaction verification before the leader appends a transaction's first batch (KIP-890).

use log_state::EpochPolicy::{Bump, Reuse};
use log_state::{
    FirstBatch, ProducerAppend, Producers, SequenceError, TransactionEnd, Verification,
    Verifications,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

const PRODUCER: ProducerId = ProducerId(7);

fn first_batch(epoch: i16, base_sequence: i32) -> FirstBatch {
    FirstBatch {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(epoch),
        base_sequence,
    }
}

fn producer_append(epoch: i16, base_sequence: i32) -> ProducerAppend {
    ProducerAppend {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(epoch),
        base_sequence,
        last_sequence: base_sequence,
        last_offset_delta: 0,
        max_timestamp: Timestamp(1),
        transactional: true,
    }
}

fn state_with_one_producer() -> Producers {
    let mut producers = Producers::new();
    producers.replay(&producer_append(0, 0), Offset(0));
    producers
}

fn commit_marker(epoch: i16) -> TransactionEnd {
    TransactionEnd {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(epoch),
        coordinator_epoch: 0,
        committed: true,
        timestamp: Timestamp(2),
    }
}

#[test]
fn marker_does_not_invalidate_verification_of_next_transaction() {
    let mut verifications = Verifications::default();
    let next = verifications.begin(&first_batch(1, 0), Bump, Timestamp(0));
    verifications.end_transaction(PRODUCER, ProducerEpoch(1));
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(next)),
        Ok(())
    );
    verifications.end_transaction(PRODUCER, ProducerEpoch(2));
    assert!(
        verifications
            .check(PRODUCER, Verification::Verified(next))
            .is_err()
    );

    // Without an epoch bump, the two transactions cannot be told apart.
    let same = verifications.begin(&first_batch(2, 0), Reuse, Timestamp(0));
    verifications.end_transaction(PRODUCER, ProducerEpoch(2));
    assert!(
        verifications
            .check(PRODUCER, Verification::Verified(same))
            .is_err()
    );
}

#[test]
fn stale_verification_guard_cannot_open_transaction() {
    let mut verifications = Verifications::default();
    let stale_guard = verifications.begin(&first_batch(0, 0), Bump, Timestamp(0));
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(stale_guard)),
        Ok(())
    );
    verifications.invalidate(PRODUCER);
    let rejected = Err(SequenceError::NotVerified {
        producer_id: PRODUCER,
    });
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(stale_guard)),
        rejected
    );
    let next = verifications.begin(&first_batch(1, 0), Bump, Timestamp(0));
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(stale_guard)),
        rejected
    );
    assert_eq!(
        verifications.check(PRODUCER, Verification::NotRequested),
        rejected
    );
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(next)),
        Ok(())
    );
    assert!(!verifications.predates_leader_change(Verification::Verified(next)));
    verifications.clear();
    assert!(verifications.predates_leader_change(Verification::Verified(next)));
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(next)),
        rejected
    );
    assert_eq!(verifications.check(PRODUCER, Verification::Off), Ok(()));
}

#[test]
fn batch_cannot_overtake_earlier_batch_under_verification() {
    let mut verifications = Verifications::default();
    verifications.begin(&first_batch(0, 10), Reuse, Timestamp(0));
    verifications.begin(&first_batch(0, 11), Reuse, Timestamp(0));
    assert!(
        verifications
            .check_sequence(&producer_append(0, 11), &state_with_one_producer())
            .is_err()
    );
    assert!(
        verifications
            .check_sequence(&producer_append(0, 10), &state_with_one_producer())
            .is_ok()
    );
    verifications.begin(&first_batch(1, 30), Reuse, Timestamp(0));
    let follows = verifications.check_sequence(&producer_append(1, 30), &state_with_one_producer());
    assert!(follows.is_ok(), "a new epoch begins again");
}

#[test]
fn new_producer_must_start_at_sequence_zero_with_transaction_v2() {
    for (policy, is_new, accepted) in [
        (Bump, true, false),
        (Bump, false, true),
        (Reuse, true, true),
    ] {
        let mut verifications = Verifications::default();
        verifications.begin(&first_batch(0, 5), policy, Timestamp(0));
        let producers = if is_new {
            Producers::new()
        } else {
            state_with_one_producer()
        };
        let outcome = verifications.check_sequence(&producer_append(0, 5), &producers);
        assert_eq!(outcome.is_ok(), accepted, "{policy:?} {is_new}");
    }
}

#[test]
fn unused_verification_expires() {
    let mut verifications = Verifications::default();
    let guard = verifications.begin(&first_batch(0, 0), Bump, Timestamp(100));
    verifications.expire(Timestamp(199), 100);
    assert_eq!(
        verifications.check(PRODUCER, Verification::Verified(guard)),
        Ok(())
    );
    verifications.expire(Timestamp(200), 100);
    assert!(
        verifications
            .check(PRODUCER, Verification::Verified(guard))
            .is_err()
    );
}

/// With epoch bumps, a marker's epoch is higher than that of its transaction's records. A marker
/// with the current epoch is therefore a retry, and must not end the next transaction.
#[test]
fn retried_marker_does_not_end_next_transaction() {
    let mut producers = Producers::new();
    producers.replay(&producer_append(0, 0), Offset(0));
    assert!(producers.check_marker(&commit_marker(0), Bump).is_err());
    assert!(
        producers.check_marker(&commit_marker(0), Reuse).is_ok(),
        "an older producer keeps its epoch"
    );
    assert!(producers.check_marker(&commit_marker(1), Bump).is_ok());
    producers.replay_marker(&commit_marker(1), Offset(1));
    assert!(
        producers.check_marker(&commit_marker(1), Bump).is_ok(),
        "again"
    );
    producers.replay(&producer_append(1, 0), Offset(2));
    assert!(
        producers.check_marker(&commit_marker(1), Bump).is_err(),
        "late"
    );
    assert!(
        producers.check_marker(&commit_marker(0), Reuse).is_err(),
        "later still"
    );
    assert!(producers.has_open_transaction(PRODUCER, ProducerEpoch(1)));
    assert!(!producers.has_open_transaction(PRODUCER, ProducerEpoch(0)));
}

#[test]
fn batch_after_lowest_possible_sequence_is_rejected() {
    let mut verifications = Verifications::default();
    verifications.begin(&first_batch(0, i32::MIN), Reuse, Timestamp(0));
    let result = verifications.check_sequence(&producer_append(0, 0), &state_with_one_producer());
    assert!(result.is_err());
}
