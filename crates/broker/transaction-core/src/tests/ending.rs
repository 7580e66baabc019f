//! Commits and aborts with an epoch bump after every transaction (KIP-890).

use super::simulation::{Simulation, partition, producer};
use crate::TransactionError::{
    ConcurrentTransactions, InvalidProducerIdMapping, InvalidState, ProducerFenced,
};
use crate::*;

#[test]
fn transaction_completes_once_all_markers_are_written() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    simulation.add_partition(first, 1).expect("added");
    let second = simulation
        .end_transaction(first, true)
        .expect("responds before the markers are written");
    assert_eq!(second, producer(1000, 1));
    let marker = simulation.markers.pop().expect("sent");
    assert_eq!(marker.producer, second);
    assert_eq!(marker.partitions, [partition("t", 0), partition("t", 1)]);
    let only = |index| Marker {
        partitions: vec![partition("t", index)],
        ..marker.clone()
    };
    simulation.report_marker(&only(0), MarkerOutcome::Written);
    assert_eq!(simulation.transaction().state, State::PrepareCommit);
    simulation.report_marker(&only(1), MarkerOutcome::Written);
    assert_eq!(simulation.transaction().state, State::CompleteCommit);
    assert!(simulation.transaction().partitions.is_empty());
    assert_eq!(simulation.add_partition(first, 0), Err(ProducerFenced));
    assert_eq!(simulation.add_partition(second, 0), Ok(()));
}

/// Each case lists the previous state, whether the request commits, whether it carries the previous
/// epoch, and the expected response.
#[test]
fn end_txn_without_open_transaction_matches_kafka() {
    #[derive(Clone, Copy, PartialEq, Debug)]
    enum PreviousState {
        Empty,
        Aborted,
        Committed,
    }
    let bumped = |epoch| Ok(producer(1000, epoch));
    for (before, commits, repeats, expected) in [
        (PreviousState::Empty, false, true, Err(ProducerFenced)),
        (PreviousState::Empty, false, false, bumped(2)),
        (PreviousState::Empty, true, true, Err(ProducerFenced)),
        (PreviousState::Empty, true, false, Err(InvalidState)),
        (PreviousState::Aborted, false, true, bumped(1)),
        (PreviousState::Aborted, false, false, bumped(2)),
        (PreviousState::Aborted, true, true, Err(InvalidState)),
        (PreviousState::Aborted, true, false, Err(InvalidState)),
        (PreviousState::Committed, false, true, Err(InvalidState)),
        (PreviousState::Committed, false, false, bumped(2)),
        (PreviousState::Committed, true, true, bumped(1)),
        (PreviousState::Committed, true, false, Err(InvalidState)),
    ] {
        let mut simulation = Simulation::new();
        let first = simulation.init_producer(None).expect("begins");
        if before == PreviousState::Empty {
            simulation.init_producer(None).expect("begins");
        } else {
            simulation.add_partition(first, 0).expect("added");
            simulation
                .end_transaction(first, before == PreviousState::Committed)
                .expect("ends");
        }
        assert_eq!(simulation.transaction().producer, producer(1000, 1));
        let requested = producer(1000, if repeats { 0 } else { 1 });
        let case = format!("{before:?}, commits: {commits}, repeats: {repeats}");
        assert_eq!(
            simulation.end_transaction(requested, commits),
            expected,
            "{case}"
        );
    }
}

#[test]
fn exhausted_epoch_rolls_over_to_new_producer_id() {
    let mut simulation = Simulation::new();
    let mut current = simulation.init_producer(None).expect("begins");
    while current.epoch.0 < i16::MAX - 1 {
        current = simulation
            .end_transaction(current, false)
            .expect("empty abort");
    }
    simulation.markers.clear();
    simulation.add_partition(current, 0).expect("added");
    let next = simulation.end_transaction(current, true).expect("ends");
    assert_eq!(next, producer(1001, 0));
    let marker = simulation.markers.first().expect("sent");
    assert_eq!(marker.producer, producer(1000, i16::MAX));
    assert_eq!(
        simulation.end_transaction(current, true),
        Ok(next),
        "retry after a lost response"
    );
    assert_eq!(
        simulation.add_partition(current, 0),
        Err(InvalidProducerIdMapping)
    );
    assert_eq!(simulation.add_partition(next, 0), Ok(()));
}

#[test]
fn requests_wait_briefly_for_previous_transaction_to_complete() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    let second = simulation.end_transaction(first, true).expect("ends");
    let ticket = simulation.send_add(second, &[partition("t", 3)]);
    assert_eq!(simulation.response(ticket), None);
    assert_eq!(
        simulation.end_transaction(second, true),
        Err(ConcurrentTransactions)
    );
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    assert!(simulation.response(ticket).expect("answered").is_ok());
    assert_eq!(simulation.transaction().state, State::Ongoing);
    simulation.end_transaction(second, false).expect("ends");
    let ticket = simulation.send_init(None);
    assert_eq!(simulation.response(ticket), None);
    simulation.advance(std::time::Duration::from_millis(50));
    assert_eq!(
        simulation.response(ticket),
        Some(&Err(ConcurrentTransactions))
    );
}

/// Several partition leaders add to the next transaction while the previous one is completing.
#[test]
fn partitions_added_during_completion_join_next_transaction() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    let second = simulation.end_transaction(first, true).expect("ends");
    let waiting = [1, 2, 3].map(|index| simulation.send_add(second, &[partition("t", index)]));
    let other_producer = simulation.send_add(producer(1000, 7), &[partition("t", 4)]);
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    for ticket in waiting {
        assert!(simulation.response(ticket).expect("answered").is_ok());
    }
    assert_eq!(
        simulation.response(other_producer),
        Some(&Err(ConcurrentTransactions))
    );
    let added = [1, 2, 3].map(|index| partition("t", index));
    assert!(simulation.transaction().partitions.iter().eq(&added));
}

#[test]
fn only_first_of_two_waiting_init_producer_id_requests_succeeds() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    simulation.end_transaction(first, true).expect("ends");
    let waiting = [simulation.send_init(None), simulation.send_init(None)];
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    assert!(simulation.response(waiting[0]).expect("answered").is_ok());
    assert_eq!(
        simulation.response(waiting[1]),
        Some(&Err(ConcurrentTransactions))
    );
}

#[test]
fn verification_reports_partitions_missing_from_transaction() {
    let mut simulation = Simulation::new();
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    let verified = simulation.verify(first, &[0, 1]).expect("verified");
    assert_eq!(verified.missing_partitions, [partition("t", 1)]);
    assert_eq!(
        simulation.verify(producer(1000, 1), &[0]),
        Err(ProducerFenced)
    );
    assert_eq!(
        simulation.verify(producer(1, 0), &[0]),
        Err(InvalidProducerIdMapping)
    );
    simulation.writes_markers = false;
    let second = simulation.end_transaction(first, false).expect("ends");
    assert_eq!(simulation.verify(second, &[0]), Err(ConcurrentTransactions));
}
