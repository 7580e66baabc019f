//! Draining brokers.

use protocol::ErrorCode;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use scenarios::{
    BROKER_RESOURCE, Fixture, STORES, Store, TOPIC, alter_configs_request, assigned_topic_request,
    create_topic_request,
};
use types::BrokerId;

use super::{
    SLOW, assert_no_moves_for, balancer_status, cluster_default, create_assigned, fill_partitions,
    is_moving, is_replicated, kill, member, partitions, replicas_on, start, start_broker,
    stop_broker, wait_for_image,
};

const DRAIN: &str = "highwater.balancer.drain.brokers";
const ON_BROKER_4: [&[i32]; 4] = [&[4, 1, 2], &[4, 2, 3], &[1, 4, 3], &[2, 3, 4]];

fn filled_cluster(store: Store, properties: &str) -> Fixture {
    let mut fixture = start(store, (4, 4), properties);
    create_assigned(&mut fixture, &ON_BROKER_4);
    fill_partitions(&mut fixture);
    fixture
}

fn wait_until_drained(fixture: &mut Fixture) {
    wait_for_image(fixture, "broker 4 is empty", |image| {
        replicas_on(image, 4) == 0 && is_replicated(image, 3)
    });
    for index in 0..4 {
        let log = |member| fixture.log(member, TOPIC, index);
        assert!(log(0).is_some_and(|it| it.len() > 50_000));
        assert!(log(0) == log(1) && log(0) == log(2));
    }
}

/// Returns the message with which a change is rejected, with and without `validate_only`.
#[track_caller]
fn rejection(fixture: &mut Fixture, key: &str, value: &str) -> String {
    let [validated, altered] = [true, false].map(|validate_only| {
        let request = IncrementalAlterConfigsRequest {
            validate_only,
            ..alter_configs_request((BROKER_RESOURCE, ""), &[(key, Some(value))])
        };
        let response = fixture.send(1, &request).responses.remove(0);
        assert_eq!(response.error_code, ErrorCode::InvalidConfig.code());
        response.error_message.unwrap_or_default().to_string()
    });
    assert_eq!(validated, altered);
    assert_eq!(cluster_default(&fixture.image(), key), None);
    altered
}

#[test]
fn drain_moves_leadership_first_and_ends_with_unregistration() {
    for store in STORES {
        let mut fixture = filled_cluster(store, SLOW);
        fixture.set_cluster_default(DRAIN, "4");
        wait_for_image(&mut fixture, "broker 4 leads nothing", |image| {
            partitions(image).all(|it| it.leader != BrokerId(4))
        });
        assert_eq!(replicas_on(&fixture.image(), 4), 4);
        wait_until_drained(&mut fixture);
        let drains = balancer_status(&mut fixture).drains;
        assert_eq!((drains[0].broker, drains[0].replicas), (4, 0));
        stop_broker(&mut fixture, 4);
        fixture.run_for_ms(3000);
        let response = fixture.send(0, &UnregisterBrokerRequest { broker_id: 4 });
        assert_eq!(response.error_code, 0);
        assert_eq!(cluster_default(&fixture.image(), DRAIN), None);
    }
}

#[test]
fn dead_broker_is_drained() {
    for store in STORES {
        let mut fixture = filled_cluster(store, "");
        kill(&mut fixture, 4);
        fixture.set_cluster_default(DRAIN, "4");
        wait_until_drained(&mut fixture);
    }
}

#[test]
fn drain_continues_after_controller_failover() {
    for store in STORES {
        let mut fixture = filled_cluster(store, SLOW);
        fixture.set_cluster_default(DRAIN, "4");
        wait_for_image(&mut fixture, "a move", is_moving);
        let old = fixture.active_controller();
        let broker = (1..=4).find(|&id| member(id) == old).expect("a broker");
        kill(&mut fixture, broker);
        assert_ne!(fixture.find_active_controller(), Some(old));
        assert!(replicas_on(&fixture.image(), 4) > 0);
        start_broker(&mut fixture, broker);
        wait_until_drained(&mut fixture);
    }
}

#[test]
fn cancelled_drain_starts_no_more_moves() {
    for store in STORES {
        let mut fixture = start(store, (4, 4), "highwater.balancer.bytes.per.second=10\n");
        create_assigned(&mut fixture, &[&[1, 4][..]; 80]);
        fixture.set_cluster_default(DRAIN, "4");
        fixture.set_cluster_default(DRAIN, "");
        fixture.run_for_ms(1000);
        wait_for_image(&mut fixture, "the moves end", |image| !is_moving(image));
        assert_no_moves_for(&mut fixture, 5);
        assert!(replicas_on(&fixture.image(), 4) > 0);
    }
}

#[test]
fn cancelled_drain_cancels_unfinished_moves() {
    let mut fixture = start(
        Store::Kraft,
        (4, 4),
        "highwater.balancer.bytes.per.second=10\n",
    );
    create_assigned(&mut fixture, &[&[1, 4]]);
    fill_partitions(&mut fixture);
    fixture.set_cluster_default(DRAIN, "4");
    wait_for_image(&mut fixture, "a move", is_moving);
    fixture.set_cluster_default(DRAIN, "");
    wait_for_image(&mut fixture, "a cancellation", |image| !is_moving(image));
    assert_eq!(replicas_on(&fixture.image(), 4), 1);
}

#[test]
fn draining_broker_gets_no_new_partitions() {
    let mut fixture = start(Store::Kraft, (4, 4), "");
    fixture.set_cluster_default(DRAIN, "4");
    let response = fixture.send(7, &create_topic_request("three", 8, 3));
    assert_eq!(response.topics[0].error_code, 0);
    assert_eq!(replicas_on(&fixture.image(), 4), 0);
    let manual = assigned_topic_request("manual", &[&[1, 4]], &[]);
    for request in [create_topic_request("four", 8, 4), manual] {
        let result = fixture.send(7, &request).topics.remove(0);
        let (error, message) = (result.error_code, result.error_message.unwrap_or_default());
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
            let disk = fixture.disk(member);
            disk.set_free_space(20_000);
        }
        assert!(rejection(&mut fixture, DRAIN, "4").contains("space"));
        fixture.set_cluster_default("highwater.balancer.mode", "off");
        for (key, value) in [(DRAIN, "4"), ("highwater.balancer.request", "balance")] {
            assert!(rejection(&mut fixture, key, value).contains("is off"));
        }
        assert_eq!(replicas_on(&fixture.image(), 4), 4);
    }
}
