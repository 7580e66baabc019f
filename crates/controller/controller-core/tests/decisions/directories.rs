//! The effect of failed and reassigned log directories on the ISR and the ELR.

use types::{PartitionIndex, Uuid};

use crate::cluster::{Simulation, all_caught_up, id};

fn fail_directory(simulation: &mut Simulation, broker: i32, directory: Uuid) {
    let mut heartbeat = simulation.heartbeat_request(broker);
    heartbeat.offline_log_dirs = vec![directory];
    simulation.heartbeat(&heartbeat, all_caught_up());
}

#[test]
fn directory_failure_affects_only_its_replicas() {
    let mut simulation = Simulation::with_brokers(1);
    let mut request = simulation.request(2);
    let (good, bad) = (types::Uuid::from_u128(501), types::Uuid::from_u128(502));
    request.log_dirs = vec![good, bad];
    simulation.register(&request);
    simulation.unfence(2);
    simulation.create_topic("a", &[2, 1], 1);
    simulation.create_topic("b", &[2, 1], 1);
    let assignments =
        [("a", good), ("b", bad)].map(|(topic, directory)| controller_core::DirectoryAssignment {
            directory,
            topic: simulation.image.topic(topic).expect("it exists").id,
            partition: PartitionIndex(0),
        });
    let epoch = simulation.epoch(2);
    let decision = controller_core::decide_assign_replicas_to_directories(
        simulation.cluster(),
        id(2),
        epoch,
        &assignments,
    );
    assert!(
        simulation
            .apply(decision.expect("its epoch"))
            .iter()
            .all(Result::is_ok)
    );
    assert_eq!(simulation.partition("b").directory(id(2)), Some(bad));
    fail_directory(&mut simulation, 2, bad);
    assert_eq!(
        simulation.partition_state("a"),
        "leader 2 in sync [2,1] eligible []"
    );
    assert_eq!(
        simulation.partition_state("b"),
        "leader 1 in sync [1] eligible []"
    );
    assert_eq!(
        simulation.image.broker(id(2)).expect("registered").log_dirs,
        [good]
    );
    // Reporting the same failure again writes no records.
    let before = simulation.next_offset;
    fail_directory(&mut simulation, 2, bad);
    assert_eq!(simulation.next_offset, before);
}

/// Registers a broker with two log directories and creates topic `t` with its log in the second.
fn with_two_directories(
    simulation: &mut Simulation,
    broker: i32,
    replicas: &[i32],
    min: usize,
) -> (Uuid, Uuid) {
    let (good, bad) = (Uuid::from_u128(501), Uuid::from_u128(502));
    let mut request = simulation.request(broker);
    request.log_dirs = vec![good, bad];
    simulation.register(&request);
    simulation.unfence(broker);
    simulation.create_topic("t", replicas, min);
    assign_directory(simulation, broker, bad);
    (good, bad)
}

/// Reports the log directory of a broker's replica of `t-0`.
pub(crate) fn assign_directory(simulation: &mut Simulation, broker: i32, directory: Uuid) {
    let assignment = controller_core::DirectoryAssignment {
        directory,
        topic: simulation.image.topic("t").expect("it exists").id,
        partition: PartitionIndex(0),
    };
    let epoch = simulation.epoch(broker);
    let decision = controller_core::decide_assign_replicas_to_directories(
        simulation.cluster(),
        id(broker),
        epoch,
        &[assignment],
    );
    let results = simulation.apply(decision.expect("its epoch"));
    assert!(results.iter().all(Result::is_ok));
}

#[test]
fn replica_in_lost_directory_is_reelected_once_its_directory_is_known() {
    let mut simulation = Simulation::with_brokers(1);
    let (_, real) = with_two_directories(&mut simulation, 2, &[2, 1], 2);
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
    assign_directory(&mut simulation, 2, metadata::LOST_DIRECTORY);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [1,2]"
    );
    assign_directory(&mut simulation, 2, real);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
}

#[test]
fn leader_in_failed_directory_does_not_join_elr() {
    let mut simulation = Simulation::with_brokers(1);
    let (_, bad) = with_two_directories(&mut simulation, 2, &[2, 1], 2);
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
    fail_directory(&mut simulation, 2, bad);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [1]"
    );
    simulation.restart_cleanly(1);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn directory_failure_removes_replica_from_elr() {
    let mut simulation = Simulation::with_brokers(1);
    let (_, bad) = with_two_directories(&mut simulation, 2, &[1, 2], 2);
    let epoch = simulation.epoch(2);
    simulation.fence(&[2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    assert_eq!(simulation.epoch(2), epoch);
    fail_directory(&mut simulation, 2, bad);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn replica_recreated_in_another_directory_leaves_elr() {
    let mut simulation = Simulation::with_brokers(1);
    let (good, _) = with_two_directories(&mut simulation, 2, &[1, 2], 2);
    simulation.fence(&[2]);
    // The broker restarts without the failed disk.
    let epoch = simulation.epoch(2);
    let mut request = simulation.request(2);
    request.previous_broker_epoch = Some(epoch);
    request.log_dirs = vec![good];
    simulation.register(&request);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    assign_directory(&mut simulation, 2, good);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn replica_in_failed_directory_cannot_join_isr() {
    let mut simulation = Simulation::with_brokers(1);
    let (_, bad) = with_two_directories(&mut simulation, 2, &[1, 2], 2);
    fail_directory(&mut simulation, 2, bad);
    let error = simulation
        .propose("t", simulation.proposal("t", &[1, 2]))
        .unwrap_err();
    assert!(
        error.to_string().contains("offline log directory"),
        "{error}"
    );
}

#[test]
fn withdrawn_replica_of_earlier_release_leaves_elr_without_a_directory() {
    let mut simulation = Simulation::with_brokers(1);
    let (good, _) = with_two_directories(&mut simulation, 2, &[1, 2], 2);
    assign_directory(&mut simulation, 2, metadata::LOST_DIRECTORY);
    simulation.fence(&[2]);
    let mut request = simulation.request(2);
    request.previous_broker_epoch = Some(simulation.epoch(2));
    request.log_dirs = vec![good];
    simulation.register(&request);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}
