//! Transaction timeouts and transactional ID expiry.

use std::time::Duration;

use super::simulation::{Simulation, producer};
use crate::TransactionError::{InvalidProducerIdMapping, ProducerFenced};
use crate::*;

#[test]
fn timed_out_transaction_is_aborted_and_producer_fenced() {
    for version in [TransactionVersion::INITIAL, TransactionVersion::EPOCH_BUMP] {
        let mut simulation = Simulation::with_version(version);
        let first = simulation.init_producer(None).expect("begins");
        simulation.add_partition(first, 0).expect("added");
        simulation.advance(Duration::from_secs(59));
        assert_eq!(simulation.transaction().state, State::Ongoing);
        simulation.advance(Duration::from_secs(10));
        assert_eq!(simulation.transaction().state, State::CompleteAbort);
        assert_eq!(simulation.transaction().producer, producer(1000, 1));
        assert_eq!(simulation.add_partition(first, 0), Err(ProducerFenced));
    }
}

#[test]
fn timeout_abort_is_retried_after_failed_append() {
    let mut simulation = Simulation::new();
    let first = simulation.init_producer(None).expect("begins");
    simulation.add_partition(first, 0).expect("added");
    simulation.log.append_error = Some(coordinator_core::WriteFailure::NotAvailable);
    simulation.advance(Duration::from_secs(70));
    assert_eq!(simulation.transaction().state, State::Ongoing);
    simulation.log.append_error = None;
    simulation.advance(Duration::from_secs(10));
    assert_eq!(simulation.transaction().producer, producer(1000, 1));
}

#[test]
fn unused_transactional_id_expires() {
    let mut simulation = Simulation::new();
    simulation.settings.expiration = Duration::from_hours(5);
    simulation.fail_over();
    let first = simulation.init_producer(None).expect("begins");
    simulation.advance(Duration::from_hours(4));
    assert_eq!(simulation.transaction().producer, first);
    simulation.advance(Duration::from_hours(1));
    assert!(
        simulation
            .coordinator
            .shard()
            .get(super::simulation::TRANSACTIONAL_ID)
            .is_none()
    );
    assert_eq!(
        simulation
            .log
            .records
            .last()
            .map(|record| record.value.is_none()),
        Some(true)
    );
    assert_eq!(
        simulation.add_partition(first, 0),
        Err(InvalidProducerIdMapping)
    );
}
