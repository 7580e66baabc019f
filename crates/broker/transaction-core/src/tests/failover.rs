//! Coordinator failover, and failures to write records or markers.

use std::time::Duration;

use super::simulation::{Simulation, partition, producer};
use crate::TransactionError::{ConcurrentTransactions, NotAvailable, NotCoordinator};
use crate::*;

#[test]
fn new_coordinator_completes_prepared_transaction() {
    for commits in [true, false] {
        let mut simulation = Simulation::new();
        simulation.writes_markers = false;
        let first = simulation.init_producer(None).expect("begins");
        simulation.add_partition(first, 0).expect("added");
        simulation.end_transaction(first, commits).expect("ends");
        simulation.markers.clear();
        simulation.writes_markers = true;
        simulation.fail_over();
        let marker = simulation.markers.first().expect("sent again");
        assert_eq!(
            (marker.producer, marker.is_commit),
            (producer(1000, 1), commits)
        );
        assert!(simulation.transaction().state.has_ended());
        assert_eq!(
            simulation.end_transaction(first, commits),
            Ok(producer(1000, 1)),
            "repeated"
        );
    }
}

#[test]
fn unreplicated_end_txn_is_lost_on_failover() {
    let mut simulation = Simulation::new();
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    simulation.auto_commit = false;
    let end = simulation.send_end(first, true);
    assert_eq!(simulation.response(end), None);
    assert!(simulation.markers.is_empty());
    simulation.fail_over();
    assert_eq!(simulation.response(end), Some(&Err(NotCoordinator)));
    assert_eq!(simulation.transaction().state, State::Ongoing);
    assert!(simulation.markers.is_empty());
}

#[test]
fn failed_marker_is_retried_with_backoff() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    simulation.end_transaction(first, true).expect("ends");
    for pause in [20, 40, 80] {
        let marker = simulation.markers.pop().expect("sent");
        assert_eq!(marker.partitions, [partition("t", 0)]);
        simulation.report_marker(&marker, MarkerOutcome::Retry);
        assert_eq!(
            simulation
                .coordinator
                .shard()
                .completion_backlog()
                .marker_retries,
            1
        );
        simulation.advance(Duration::from_millis(pause - 1));
        assert!(simulation.markers.is_empty());
        simulation.advance(Duration::from_millis(1));
    }
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    assert_eq!(simulation.transaction().state, State::CompleteCommit);
}

#[test]
fn failed_completion_record_is_retried() {
    let mut simulation = Simulation::new();
    simulation.writes_markers = false;
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    let second = simulation.end_transaction(first, true).expect("ends");
    simulation.log.append_error = Some(coordinator_core::WriteFailure::NotAvailable);
    let marker = simulation.markers.pop().expect("sent");
    simulation.report_marker(&marker, MarkerOutcome::Written);
    assert_eq!(simulation.transaction().state, State::PrepareCommit);
    assert_eq!(
        simulation.end_transaction(second, true),
        Err(ConcurrentTransactions)
    );
    simulation.log.append_error = None;
    simulation.advance(Duration::from_secs(1));
    assert_eq!(simulation.transaction().state, State::CompleteCommit);
}

#[test]
fn failed_append_leaves_state_unchanged() {
    let mut simulation = Simulation::new();
    let first = simulation.init_producer(None).expect("begins");
    simulation.log.append_error = Some(coordinator_core::WriteFailure::NotAvailable);
    assert_eq!(simulation.add_partition(first, 0), Err(NotAvailable));
    assert_eq!(simulation.init_producer(None), Err(NotAvailable));
    simulation.log.append_error = None;
    assert_eq!(simulation.transaction().producer, first);
    assert_eq!(simulation.transaction().state, State::Empty);
}
