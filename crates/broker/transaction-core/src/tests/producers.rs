//! Producer initialization, recovery and fencing.

use super::simulation::{Simulation, producer};
use crate::TransactionError::{ConcurrentTransactions, InvalidTimeout, ProducerFenced};
use crate::*;

#[test]
fn init_producer_id_fences_previous_producer() {
    let mut simulation = Simulation::new();
    assert_eq!(simulation.init_producer(None), Ok(producer(1000, 0)));
    assert_eq!(simulation.init_producer(None), Ok(producer(1000, 1)));
    assert_eq!(simulation.transaction().state, State::Empty);
    assert_eq!(
        simulation.add_partition(producer(1000, 0), 0),
        Err(ProducerFenced)
    );
    assert_eq!(simulation.add_partition(producer(1000, 1), 0), Ok(()));
}

#[test]
fn producer_can_reinitialize_until_it_is_fenced() {
    let mut simulation = Simulation::new();
    let first = simulation.init_producer(None).expect("begins");
    let second = simulation
        .init_producer(Some(first))
        .expect("reinitialized");
    assert_eq!(second, producer(1000, 1));
    assert_eq!(
        simulation.init_producer(Some(first)),
        Ok(second),
        "retry after a lost response"
    );
    assert_eq!(simulation.init_producer(None), Ok(producer(1000, 2)));
    assert_eq!(simulation.init_producer(Some(second)), Err(ProducerFenced));
    assert_eq!(
        simulation.init_producer(Some(producer(7, 0))),
        Err(ProducerFenced)
    );
}

#[test]
fn init_producer_id_aborts_open_transaction() {
    for version in [TransactionVersion::INITIAL, TransactionVersion::EPOCH_BUMP] {
        let mut simulation = Simulation::with_version(version);
        let old = simulation.init_producer(None).expect("begins");
        simulation.add_partition(old, 0).expect("added");
        assert_eq!(simulation.init_producer(None), Err(ConcurrentTransactions));
        assert_eq!(simulation.transaction().state, State::CompleteAbort);
        let marker = simulation.markers.first().expect("sent");
        assert_eq!(
            (marker.producer, marker.is_commit),
            (producer(1000, 1), false)
        );
        assert_eq!(marker.version, version);
        assert_eq!(simulation.init_producer(None), Ok(producer(1000, 2)));
        assert_eq!(
            simulation.end_transaction(old, true),
            Err(ProducerFenced),
            "{version:?}"
        );
    }
}

#[test]
fn new_producer_id_is_assigned_when_epochs_are_exhausted() {
    let mut simulation = Simulation::new();
    let mut last = simulation.init_producer(None).expect("begins");
    while last.epoch.0 < i16::MAX - 1 {
        last = simulation.init_producer(None).expect("begins");
    }
    assert_eq!(last.id.0, 1000);
    let next = simulation.init_producer(Some(last)).expect("reinitialized");
    assert_eq!(next, producer(1001, 0));
    assert_eq!(
        simulation.init_producer(Some(last)),
        Ok(next),
        "retry after a lost response"
    );
    assert_eq!(
        simulation.init_producer(Some(producer(1000, 5))),
        Err(ProducerFenced)
    );
}

#[test]
fn invalid_transaction_timeout_is_rejected() {
    let mut simulation = Simulation::new();
    for timeout_ms in [0, -1, 900_001] {
        let request = InitProducer {
            id: "x".into(),
            timeout_ms,
            expected_producer: None,
            producer_id_min: types::ProducerId(0),
        };
        let mut responses =
            simulation
                .coordinator
                .execute(simulation.now, &mut simulation.log, |shard, step| {
                    shard.init_producer(coordinator_core::Ticket(1), request, step);
                });
        assert_eq!(
            responses.pop().map(|(_, response)| response),
            Some(Err(InvalidTimeout))
        );
    }
    assert!(simulation.log.records.is_empty());
}

#[test]
fn fenced_producer_cannot_abort_successors_transaction() {
    for version in [TransactionVersion::INITIAL, TransactionVersion::EPOCH_BUMP] {
        let mut simulation = Simulation::with_version(version);
        let fenced = simulation.init_producer(None).expect("initialized");
        let successor = simulation.init_producer(None).expect("initialized");
        simulation.add_partition(successor, 0).expect("added");
        assert_eq!(simulation.init_producer(Some(fenced)), Err(ProducerFenced));
        assert_eq!(simulation.transaction().state, State::Ongoing);
        // The current producer may still abort its own transaction this way.
        let result = simulation.init_producer(Some(successor));
        assert_eq!(result, Err(ConcurrentTransactions));
        assert_eq!(simulation.transaction().state, State::CompleteAbort);
    }
}
