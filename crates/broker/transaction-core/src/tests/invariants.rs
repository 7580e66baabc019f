//! The coordinator panics if it writes an invalid state transition.

use std::sync::Arc;

use super::simulation::{Simulation, TRANSACTIONAL_ID};
use crate::*;

/// Writes the record that `change` derives from an open transaction.
fn write_after_ongoing(change: impl FnOnce(&mut Option<Transaction>)) {
    let mut simulation = Simulation::new();
    simulation.init_producer(None).expect("initialized");
    let producer = simulation.init_producer(None).expect("initialized");
    simulation.add_partition(producer, 0).expect("added");
    let mut value = Some(simulation.transaction().clone());
    change(&mut value);
    let record = TransactionRecord {
        markers: Vec::new(),
        late_markers: Vec::new(),
        id: TRANSACTIONAL_ID.into(),
        value: value.map(Arc::new),
        version: simulation.version,
    };
    simulation.run(|_, step| step.append(vec![record]));
}

#[test]
#[should_panic(expected = "invalid transition")]
fn open_transaction_cannot_expire() {
    write_after_ongoing(|value| *value = None);
}

#[test]
#[should_panic(expected = "invalid transition")]
fn transaction_cannot_complete_without_being_prepared() {
    write_after_ongoing(|value| {
        let value = value.as_mut().expect("open");
        value.state = State::CompleteCommit;
        value.partitions.clear();
    });
}

#[test]
#[should_panic(expected = "invalid transition")]
fn epoch_cannot_decrease() {
    write_after_ongoing(|value| {
        let value = value.as_mut().expect("open");
        value.state = State::PrepareAbort;
        value.producer.epoch.0 -= 1;
    });
}

#[test]
#[should_panic(expected = "invalid transition")]
fn open_transaction_cannot_lose_a_partition() {
    write_after_ongoing(|value| value.as_mut().expect("open").partitions.clear());
}
