//! State changes of many transactional ids that do not fit into one batch.

use std::time::Duration;

use super::simulation::{Simulation, partition};
use crate::*;

const TRANSACTION_COUNT: usize = 7;

/// Opens several transactions on a log that accepts at most two records per batch.
fn open_transactions() -> Simulation {
    let mut simulation = Simulation::new();
    simulation.log.batch_records_max = Some(2);
    for number in 0..TRANSACTION_COUNT {
        let id = TransactionalId::from(format!("worker-{number}").as_str());
        let init = InitProducer {
            id: id.clone(),
            timeout_ms: 1000,
            expected_producer: None,
            producer_id_min: types::ProducerId(0),
        };
        let ticket = simulation.send(|shard, ticket, step| shard.init_producer(ticket, init, step));
        let granted = simulation.response(ticket).cloned().expect("a response");
        let add = AddPartitions {
            id,
            producer: granted.expect("initialized").producer,
            partitions: vec![partition("t", 0)],
            version: simulation.version,
        };
        simulation.send(|shard, ticket, step| shard.add_partitions(ticket, add, step));
    }
    simulation
}

fn states(simulation: &Simulation) -> Vec<State> {
    let all = simulation.coordinator.shard().iter();
    all.map(|(_, transaction)| transaction.state).collect()
}

#[test]
fn transactions_that_time_out_together_are_all_aborted() {
    let mut simulation = open_transactions();
    simulation.advance(Duration::from_secs(10));
    assert_eq!(
        states(&simulation),
        [State::CompleteAbort; TRANSACTION_COUNT]
    );
}

#[test]
fn transactions_whose_markers_are_acknowledged_together_all_complete() {
    let mut simulation = open_transactions();
    simulation.writes_markers = false;
    let limit = simulation.log.batch_records_max.take();
    simulation.advance(Duration::from_secs(10));
    simulation.log.batch_records_max = limit;
    let written = |marker: &Marker| MarkerResult {
        is_late: false,
        id: marker.id.clone(),
        decision: marker.decision(),
        outcomes: vec![(partition("t", 0), MarkerOutcome::Written)],
        written: Vec::new(),
    };
    let results: Vec<_> = simulation.markers.iter().map(written).collect();
    simulation.run(|shard, step| shard.on_marker_results(&results, step));
    assert_eq!(
        states(&simulation),
        [State::CompleteAbort; TRANSACTION_COUNT]
    );
}

#[test]
fn transactional_ids_that_expire_together_are_all_removed() {
    let mut simulation = open_transactions();
    let limit = simulation.log.batch_records_max.take();
    simulation.advance(Duration::from_secs(10));
    simulation.log.batch_records_max = limit;
    simulation.advance(simulation.settings.expiration);
    assert_eq!(states(&simulation), []);
}
