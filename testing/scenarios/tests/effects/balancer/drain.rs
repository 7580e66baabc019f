//! Draining brokers.

use protocol::ErrorCode;
use protocol::messages::create_topics::CreatableTopic;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use types::BrokerId;

use super::{
    SLOW, STORES, assigned_topic, cluster_default, is_moving, is_replicated, member, partitions,
    replicas_on, start,
};
use crate::audit::Store;
use crate::fixture::{BROKER_RESOURCE, Fixture, TOPIC};

const DRAIN: &str = "highwater.balancer.drain.brokers";
const ON_BROKER_4: [&[i32]; 4] = [&[4, 1, 2], &[4, 2, 3], &[1, 4, 3], &[2, 3, 4]];

fn filled_cluster(store: Store, properties: &str) -> Fixture {
    let mut fixture = start(store, (4, 4), properties);
    fixture.create_assigned(&ON_BROKER_4);
    fixture.fill_partitions();
    fixture
}

fn wait_until_drained(fixture: &mut Fixture) {
    fixture.wait_until("broker 4 is empty", |image| {
        replicas_on(image, 4) == 0 && is_replicated(image, 3)
    });
    for index in 0..4 {
        let log = |member| {
            fixture
                .cluster
                .log_on_disk(member, TOPIC, index)
                .expect("readable")
        };
        assert!(log(0).is_some_and(|it| it.len() > 50_000));
        assert!(log(0) == log(1) && log(0) == log(2));
    }
}

/// Returns the message with which a change is rejected, with and without `validate_only`.
#[track_caller]
fn rejection(fixture: &mut Fixture, key: &str, value: &str) -> String {
    let [validated, altered] = [true, false].map(|validate_only| {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: BROKER_RESOURCE,
                resource_name: "".into(),
                configs: vec![AlterableConfig {
                    name: key.into(),
                    value: Some(value.into()),
                    ..AlterableConfig::default()
                }],
            }],
            validate_only,
        };
        let response = fixture.send(1, &request).responses.remove(0);
        assert_eq!(response.error_code, ErrorCode::InvalidConfig.code());
        response.error_message.unwrap_or_default().to_string()
    });
    assert_eq!(validated, altered);
    assert_eq!(cluster_default(&fixture.committed(), key), None);
    altered
}

#[test]
fn drain_moves_leadership_first_and_ends_with_unregistration() {
    for store in STORES {
        let mut fixture = filled_cluster(store, SLOW);
        fixture.set_default(DRAIN, "4");
        fixture.wait_until("broker 4 leads nothing", |image| {
            partitions(image).all(|it| it.leader != BrokerId(4))
        });
        assert_eq!(replicas_on(&fixture.committed(), 4), 4);
        wait_until_drained(&mut fixture);
        let drains = fixture.status().drains;
        assert_eq!((drains[0].broker, drains[0].replicas), (4, 0));
        fixture.stop_broker(4);
        fixture.run_for_ms(3000);
        let response = fixture.send(0, &UnregisterBrokerRequest { broker_id: 4 });
        assert_eq!(response.error_code, 0);
        assert_eq!(cluster_default(&fixture.committed(), DRAIN), None);
    }
}

#[test]
fn dead_broker_is_drained() {
    for store in STORES {
        let mut fixture = filled_cluster(store, "");
        fixture.kill(4);
        fixture.set_default(DRAIN, "4");
        wait_until_drained(&mut fixture);
    }
}

#[test]
fn drain_continues_after_controller_failover() {
    for store in STORES {
        let mut fixture = filled_cluster(store, SLOW);
        fixture.set_default(DRAIN, "4");
        fixture.wait_until("a move", is_moving);
        let old = fixture.active_controller().expect("an active controller");
        let broker = (1..=4).find(|&id| member(id) == old).expect("a broker");
        fixture.kill(broker);
        assert_ne!(fixture.active_controller(), Some(old));
        assert!(replicas_on(&fixture.committed(), 4) > 0);
        fixture.start_broker(broker);
        wait_until_drained(&mut fixture);
    }
}

#[test]
fn cancelled_drain_starts_no_more_moves() {
    for store in STORES {
        let mut fixture = start(store, (4, 4), "highwater.balancer.bytes.per.second=10\n");
        fixture.create_assigned(&[&[1, 4][..]; 80]);
        fixture.set_default(DRAIN, "4");
        fixture.set_default(DRAIN, "");
        fixture.run_for_ms(1000);
        fixture.wait_until("the moves end", |image| !is_moving(image));
        fixture.assert_no_moves_for(5);
        assert!(replicas_on(&fixture.committed(), 4) > 0);
    }
}

#[test]
fn cancelled_drain_cancels_unfinished_moves() {
    let mut fixture = start(
        Store::Kraft,
        (4, 4),
        "highwater.balancer.bytes.per.second=10\n",
    );
    fixture.create_assigned(&[&[1, 4]]);
    fixture.fill_partitions();
    fixture.set_default(DRAIN, "4");
    fixture.wait_until("a move", is_moving);
    fixture.set_default(DRAIN, "");
    fixture.wait_until("a cancellation", |image| !is_moving(image));
    assert_eq!(replicas_on(&fixture.committed(), 4), 1);
}

#[test]
fn draining_broker_gets_no_new_partitions() {
    let mut fixture = start(Store::Kraft, (4, 4), "");
    fixture.set_default(DRAIN, "4");
    let placed = |name: &str, replication_factor| CreatableTopic {
        name: name.into(),
        num_partitions: 8,
        replication_factor,
        ..CreatableTopic::default()
    };
    assert_eq!(fixture.try_create(placed("three", 3)).0, 0);
    assert_eq!(replicas_on(&fixture.committed(), 4), 0);
    for topic in [placed("four", 4), assigned_topic("manual", &[&[1, 4]])] {
        let (error, message) = fixture.try_create(topic);
        assert!(error != 0 && message.contains("being drained"), "{message}");
    }
}

#[test]
fn impossible_drain_or_request_is_rejected() {
    for store in STORES {
        let mut fixture = filled_cluster(store, "");
        assert!(rejection(&mut fixture, DRAIN, "9").contains("not registered"));
        assert!(rejection(&mut fixture, DRAIN, "3,4").contains("Cannot drain broker"));
        assert!(rejection(&mut fixture, DRAIN, "1,2,3,4").contains("all brokers"));
        for member in 0..3 {
            let disk = fixture
                .cluster
                .simulation
                .disk(fixture.cluster.process(member));
            disk.set_free_space(20_000);
        }
        assert!(rejection(&mut fixture, DRAIN, "4").contains("space"));
        fixture.set_default("highwater.balancer.mode", "off");
        for (key, value) in [(DRAIN, "4"), ("highwater.balancer.request", "balance")] {
            assert!(rejection(&mut fixture, key, value).contains("is off"));
        }
        assert_eq!(replicas_on(&fixture.committed(), 4), 4);
    }
}
