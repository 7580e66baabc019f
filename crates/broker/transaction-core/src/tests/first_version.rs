//! Clients without epoch bumps, whose retried EndTxn requests are recognized by the state alone.

use super::simulation::{Simulation, partition, producer};
use crate::TransactionError::{
    ConcurrentTransactions, InvalidProducerIdMapping, InvalidState, ProducerFenced,
};
use crate::*;

#[test]
fn retried_end_txn_succeeds_without_epoch_bump() {
    let mut simulation = Simulation::with_version(TransactionVersion::FIRST);
    let first = simulation.init(None).expect("begins");
    assert_eq!(simulation.end(first, false), Err(InvalidState));
    for commits in [true, false] {
        simulation.add(first, 0).expect("added");
        assert_eq!(simulation.end(first, commits), Ok(Producer::NONE));
        assert_eq!(simulation.end(first, commits), Ok(Producer::NONE));
        assert_eq!(simulation.end(first, !commits), Err(InvalidState));
        let marker = simulation.markers.pop().expect("sent");
        assert_eq!((marker.producer, marker.is_commit), (first, commits));
    }
    assert_eq!(simulation.end(producer(1000, 1), true), Err(ProducerFenced));
    assert_eq!(
        simulation.end(producer(9, 0), true),
        Err(InvalidProducerIdMapping)
    );
    simulation.writes_markers = false;
    simulation.add(first, 0).expect("added");
    simulation.end(first, true).expect("ends");
    assert_eq!(simulation.end(first, true), Err(ConcurrentTransactions));
}

/// The fenced producer's epoch is one below the current epoch, just like that of a retry.
#[test]
fn fenced_producer_is_not_mistaken_for_retry_after_legacy_commit() {
    let mut simulation = Simulation::new();
    let fenced = simulation.init(None).expect("begins");
    let current = simulation.init(None).expect("fences the previous producer");
    simulation.version = TransactionVersion::FIRST;
    simulation.add(current, 0).expect("added");
    simulation.end(current, true).expect("commits");
    assert_eq!(simulation.transaction().producer, current);
    simulation.version = TransactionVersion::EPOCH_BUMP;
    assert_eq!(simulation.end(fenced, true), Err(ProducerFenced));
}

#[test]
fn waiting_request_does_not_reopen_committing_transaction() {
    let mut simulation = Simulation::with_version(TransactionVersion::FIRST);
    let producer = simulation.init(None).expect("initialized");
    simulation.add(producer, 0).expect("added");
    simulation.writes_markers = false;
    simulation.end(producer, true).expect("committed");
    simulation.send_add(producer, &[partition("t", 1)]);
    // The next transaction begins and ends before the completion of the first is replicated.
    simulation.auto_commit = false;
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    simulation.send_add(producer, &[partition("t", 2)]);
    simulation.send_end(producer, true);
    simulation.auto_commit = true;
    simulation.settle();
    assert_eq!(simulation.transaction().state, State::PrepareCommit);
}
