//! Transactions while the link between a leader and the transaction coordinator is broken.

use std::time::Duration;

use codec::{Piece, Records};
use environment_sim::SimulationSettings;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use simulator::{Cluster, ClusterSettings};
use types::{Offset, ProducerEpoch, ProducerId};

use crate::one_partition::Fixture;
use crate::test_client::send_request;

fn coordinator_of(fixture: &mut Fixture, transactional_id: &str) -> i32 {
    let request = FindCoordinatorRequest {
        key: transactional_id.into(),
        key_type: 1,
        ..FindCoordinatorRequest::default()
    };
    send_request(&mut fixture.cluster, 0, 3, &request).node_id
}

fn transactional_produce(cluster: &Cluster, transactional_id: &str) -> ProduceRequest {
    let batch = BatchBuilder::new(Offset::ZERO).producer(ProducerId(1), ProducerEpoch(0), 0);
    let mut batch = batch.transactional();
    batch.append(cluster.simulation.wall(), Some(b"key"), None, &[]);
    ProduceRequest {
        transactional_id: Some(transactional_id.into()),
        acks: -1,
        timeout_ms: 1000,
        topic_data: vec![TopicProduceData {
            name: "users".into(),
            partition_data: vec![PartitionProduceData {
                index: 0,
                records: Some(Records {
                    pieces: vec![Piece::Bytes(batch.build())],
                }),
            }],
            ..TopicProduceData::default()
        }],
    }
}

#[test]
fn leader_stops_waiting_for_replaced_transaction_coordinator() {
    let settings = ClusterSettings {
        nodes: 3,
        properties: String::new(),
        simulation: SimulationSettings::default(),
    };
    let mut fixture = Fixture::in_cluster(Cluster::with_controllers(&settings, 1), &[2, 3, 1], &[]);
    coordinator_of(&mut fixture, "creates the topic");
    fixture.run_for_secs(2);
    let mut ids = (0..50).map(|number| format!("id-{number}"));
    let id = ids.find(|id| coordinator_of(&mut fixture, id) == 3);
    let id = id.expect("an id that broker 3 coordinates");

    let [leader, coordinator] = [1, 2].map(|member| fixture.cluster.process(member));
    fixture
        .cluster
        .simulation
        .partition_one_way(leader, coordinator);
    fixture
        .cluster
        .simulation
        .partition_one_way(coordinator, leader);
    let deadline = fixture.cluster.simulation.now() + Duration::from_secs(8);
    let request = transactional_produce(&fixture.cluster, &id);
    send_request(&mut fixture.cluster, 1, 9, &request);
    assert!(fixture.cluster.simulation.now() < deadline);
    assert_eq!(coordinator_of(&mut fixture, &id), 1);
}
