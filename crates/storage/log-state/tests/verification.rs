//! What has to be known of a transaction before a leader appends its first batch (KIP-890).

use log_state::{
    FirstBatch, ProducerAppend, Producers, SequenceError, TransactionEnd, Verification,
    Verifications,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

const PRODUCER: ProducerId = ProducerId(7);

fn first(epoch: i16, base_sequence: i32) -> FirstBatch {
    FirstBatch {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(epoch),
        base_sequence,
    }
}

fn append(epoch: i16, base_sequence: i32) -> ProducerAppend {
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

fn end(epoch: i16) -> TransactionEnd {
    TransactionEnd {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch(epoch),
        coordinator_epoch: 0,
        committed: true,
        timestamp: Timestamp(2),
    }
}

#[test]
fn the_marker_of_a_transaction_ends_no_question_about_the_next_one() {
    let mut asked = Verifications::default();
    let next = asked.begin(&first(1, 0), true, Timestamp(0));
    asked.end_transaction(PRODUCER, ProducerEpoch(1));
    assert_eq!(asked.check(PRODUCER, Verification::Verified(next)), Ok(()));
    asked.end_transaction(PRODUCER, ProducerEpoch(2));
    assert!(asked.check(PRODUCER, Verification::Verified(next)).is_err());

    // Where the epoch stays, it does not tell which transaction is meant.
    let same = asked.begin(&first(2, 0), false, Timestamp(0));
    asked.end_transaction(PRODUCER, ProducerEpoch(2));
    assert!(asked.check(PRODUCER, Verification::Verified(same)).is_err());
}

#[test]
fn an_answer_that_comes_after_the_end_of_its_transaction_opens_no_new_one() {
    let mut asked = Verifications::default();
    let late = asked.begin(&first(0, 0), true, Timestamp(0));
    assert_eq!(asked.check(PRODUCER, Verification::Verified(late)), Ok(()));
    asked.end(PRODUCER);
    let refused = Err(SequenceError::NotVerified {
        producer_id: PRODUCER,
    });
    assert_eq!(asked.check(PRODUCER, Verification::Verified(late)), refused);
    let next = asked.begin(&first(1, 0), true, Timestamp(0));
    assert_eq!(asked.check(PRODUCER, Verification::Verified(late)), refused);
    assert_eq!(asked.check(PRODUCER, Verification::NotAsked), refused);
    assert_eq!(asked.check(PRODUCER, Verification::Verified(next)), Ok(()));
    asked.clear();
    assert_eq!(asked.check(PRODUCER, Verification::Verified(next)), refused);
    assert_eq!(asked.check(PRODUCER, Verification::Off), Ok(()));
}

#[test]
fn a_batch_does_not_overtake_one_that_has_to_be_sent_again() {
    let mut asked = Verifications::default();
    asked.begin(&first(0, 10), false, Timestamp(0));
    asked.begin(&first(0, 11), false, Timestamp(0));
    assert!(asked.check_sequence(&append(0, 11), false).is_err());
    assert!(asked.check_sequence(&append(0, 10), false).is_ok());
    asked.begin(&first(1, 30), false, Timestamp(0));
    let follows = asked.check_sequence(&append(1, 30), false);
    assert!(follows.is_ok(), "a new epoch begins again");
}

#[test]
fn a_producer_with_an_epoch_for_each_transaction_begins_with_zero() {
    for (has_epoch_for_each, is_new, accepted) in [
        (true, true, false),
        (true, false, true),
        (false, true, true),
    ] {
        let mut asked = Verifications::default();
        asked.begin(&first(0, 5), has_epoch_for_each, Timestamp(0));
        let outcome = asked.check_sequence(&append(0, 5), is_new);
        assert_eq!(outcome.is_ok(), accepted, "{has_epoch_for_each} {is_new}");
    }
}

#[test]
fn questions_without_a_batch_are_forgotten() {
    let mut asked = Verifications::default();
    let guard = asked.begin(&first(0, 0), true, Timestamp(100));
    asked.expire(Timestamp(199), 100);
    assert_eq!(asked.check(PRODUCER, Verification::Verified(guard)), Ok(()));
    asked.expire(Timestamp(200), 100);
    assert!(
        asked
            .check(PRODUCER, Verification::Verified(guard))
            .is_err()
    );
}

/// The epoch of a marker is one that no record of its transaction has. With an epoch that the log knows it can only be the same
/// marker again, which must not end the next transaction.
#[test]
fn a_marker_of_the_transaction_before_does_not_end_the_open_one() {
    let mut producers = Producers::new();
    producers.replay(&append(0, 0), Offset(0));
    assert!(producers.check_end(&end(0), true).is_err());
    assert!(
        producers.check_end(&end(0), false).is_ok(),
        "an older producer keeps its epoch"
    );
    assert!(producers.check_end(&end(1), true).is_ok());
    producers.replay_end(&end(1), Offset(1));
    assert!(producers.check_end(&end(1), true).is_ok(), "again");
    producers.replay(&append(1, 0), Offset(2));
    assert!(producers.check_end(&end(1), true).is_err(), "late");
    assert!(producers.check_end(&end(0), false).is_err(), "later still");
    assert!(producers.has_open_transaction(PRODUCER, ProducerEpoch(1)));
    assert!(!producers.has_open_transaction(PRODUCER, ProducerEpoch(0)));
}
