//! Transactions while the link between a leader and the transaction coordinator is broken.

use std::time::Duration;

use protocol::messages::produce::ProduceRequest;
use records::BatchBuilder;
use scenarios::{Fixture, Store, TRANSACTION_KEY, find_coordinator_request, produce_request};
use types::{Offset, ProducerEpoch, ProducerId};

use crate::one_partition::{TOPIC, start_partition_in};

fn coordinator_of(fixture: &mut Fixture, transactional_id: &str) -> i32 {
    let request = find_coordinator_request(TRANSACTION_KEY, transactional_id);
    fixture.send(3, &request).node_id
}

fn transactional_produce(fixture: &Fixture, transactional_id: &str) -> ProduceRequest {
    let batch = BatchBuilder::new(Offset::ZERO).producer(ProducerId(1), ProducerEpoch(0), 0);
    let mut batch = batch.transactional();
    batch.append(fixture.cluster.simulation.wall(), Some(b"key"), None, &[]);
    ProduceRequest {
        transactional_id: Some(transactional_id.into()),
        timeout_ms: 1000,
        ..produce_request(TOPIC, 0, batch.build())
    }
}

#[test]
fn leader_stops_waiting_for_replaced_transaction_coordinator() {
    let mut fixture = start_partition_in(Store::Kraft.layout(3, 1), "", &[2, 3, 1], &[]);
    coordinator_of(&mut fixture, "creates the topic");
    fixture.run_for_secs(2);
    let mut ids = (0..50).map(|number| format!("id-{number}"));
    let id = ids.find(|id| coordinator_of(&mut fixture, id) == 3);
    let id = id.expect("an id that broker 3 coordinates");

    fixture.disconnect(1, 2);
    let deadline = fixture.now() + Duration::from_secs(8);
    let request = transactional_produce(&fixture, &id);
    fixture.send_to(1, 9, &request);
    assert!(fixture.now() < deadline);
    assert_eq!(coordinator_of(&mut fixture, &id), 1);
}
