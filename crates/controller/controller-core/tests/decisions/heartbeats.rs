//! Controlled shutdown and unfencing, which heartbeats drive.

use controller_core::{BrokerState, Liveness};
use types::Offset;

use crate::cluster::{Simulation, all_caught_up, id};

#[test]
fn controlled_shutdown_waits_until_peers_have_seen_new_leaders() {
    let mut simulation = Simulation::with_brokers(3);
    let assignments: Vec<&[i32]> = vec![&[1, 2, 3], &[2, 1, 3]];
    simulation.create_topic_with("t", &assignments, &[("min.insync.replicas", "1")]);
    for broker in [1, 2] {
        let mut stop = simulation.heartbeat_request(broker);
        stop.wants_shutdown = true;
        assert_eq!(
            simulation.heartbeat(&stop, all_caught_up()).state,
            BrokerState::ControlledShutdown
        );
    }
    assert_eq!(simulation.leaderships(), [(3, 2)].into());
    let moved = simulation.next_offset;
    let mut stop = simulation.heartbeat_request(1);
    stop.wants_shutdown = true;
    let unseen = Liveness {
        may_unfence: true,
        shutdown_offset: Some(moved),
        lowest_active_offset: Offset(moved.0 - 1),
    };
    assert_eq!(
        simulation.heartbeat(&stop, unseen).state,
        BrokerState::ControlledShutdown
    );
    let unknown = Liveness {
        shutdown_offset: None,
        ..all_caught_up()
    };
    assert_eq!(
        simulation.heartbeat(&stop, unknown).state,
        BrokerState::ControlledShutdown
    );
    let seen = Liveness {
        lowest_active_offset: moved,
        ..unseen
    };
    let outcome = simulation.heartbeat(&stop, seen);
    assert!(outcome.should_shut_down() && outcome.is_fenced());
    assert!(
        simulation
            .image
            .broker(id(1))
            .is_some_and(|broker| broker.fenced)
    );
    // The broker stays fenced until it registers again.
    let heartbeat = simulation.heartbeat_request(1);
    assert_eq!(
        simulation.heartbeat(&heartbeat, all_caught_up()).state,
        BrokerState::Fenced
    );
    simulation.restart_cleanly(1);
    assert!(simulation.image.is_active(id(1)));
}

#[test]
fn broker_without_leaderships_shuts_down_immediately() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 1);
    let mut stop = simulation.heartbeat_request(2);
    stop.wants_shutdown = true;
    assert!(
        simulation
            .heartbeat(&stop, all_caught_up())
            .should_shut_down()
    );
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn broker_stays_fenced_until_caught_up_and_ready() {
    let mut simulation = Simulation::without_brokers();
    simulation.start_broker(1, None);
    let registered_at = simulation
        .image
        .broker(id(1))
        .expect("registered")
        .registered_at;
    let mut heartbeat = simulation.heartbeat_request(1);
    heartbeat.metadata_offset = Offset(registered_at.0 - 1);
    let outcome = simulation.heartbeat(&heartbeat, all_caught_up());
    assert!(outcome.is_fenced() && !outcome.is_caught_up);
    heartbeat.metadata_offset = registered_at;
    heartbeat.wants_fence = true;
    assert!(
        simulation
            .heartbeat(&heartbeat, all_caught_up())
            .is_fenced()
    );
    heartbeat.wants_fence = false;
    assert!(
        simulation
            .heartbeat(
                &heartbeat,
                Liveness {
                    may_unfence: false,
                    ..all_caught_up()
                }
            )
            .is_fenced()
    );
    let outcome = simulation.heartbeat(&heartbeat, all_caught_up());
    assert!(!outcome.is_fenced() && outcome.is_caught_up);
}
