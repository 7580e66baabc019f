//! Partition reassignment.

use crate::cluster::{Simulation, all_caught_up, id, ids};
use controller_core::{
    AlterPartitionError, AssignmentError, DirectoryAssignment, NewPartitions, ReassignError,
    ReassignmentTarget, decide_alter_reassignments, decide_assign_replicas_to_directories,
    decide_create_partitions, list_reassignments,
};
use types::PartitionIndex;

fn reassign(simulation: &mut Simulation, replicas: Option<&[i32]>) -> Result<(), ReassignError> {
    let target = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(0),
        replicas: replicas.map(ids),
    };
    let decision = decide_alter_reassignments(simulation.cluster(), &[target], true);
    simulation.apply(decision).pop().expect("one result")
}

fn assignment(simulation: &Simulation) -> String {
    let partition = simulation.partition("t");
    let list = |ids: &[types::BrokerId]| {
        ids.iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(",")
    };
    format!(
        "[{}] adding [{}] removing [{}]",
        list(&partition.replicas),
        list(&partition.adding_replicas),
        list(&partition.removing_replicas)
    )
}

#[test]
fn reassignment_removes_old_replicas_after_new_ones_catch_up() {
    let mut simulation = Simulation::with_brokers(5);
    simulation.create_topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[4, 5, 3])).expect("begun");
    assert_eq!(
        assignment(&simulation),
        "[4,5,3,1,2] adding [4,5] removing [1,2]"
    );
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
    let epoch = simulation.partition("t").leader_epoch;
    simulation.alter_isr("t", &[1, 2, 3, 4]);
    assert_eq!(
        assignment(&simulation),
        "[4,5,3,1,2] adding [4,5] removing [1,2]"
    );
    // The last replica to catch up completes the reassignment, and the old leader is told about the
    // new one.
    let proposal = simulation.proposal("t", &[1, 2, 3, 4, 5]);
    let result = simulation.propose("t", proposal);
    assert_eq!(
        result,
        Err(AlterPartitionError::NewLeaderElected { leader: id(4) })
    );
    assert_eq!(assignment(&simulation), "[4,5,3] adding [] removing []");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 4 in sync [3,4,5] eligible []"
    );
    assert!(simulation.partition("t").leader_epoch > epoch);
    assert_eq!(simulation.partition("t").directories.len(), 3);
}

#[test]
fn new_replica_that_falls_behind_is_not_eligible_while_leader_commits() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1], 2);
    reassign(&mut simulation, Some(&[1, 2, 3])).expect("begun");
    simulation.alter_isr("t", &[1, 2]);
    // The replication factor is still one, so the leader commits records that broker 2 lacks.
    simulation.alter_isr("t", &[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn partition_added_during_move_keeps_replication_factor() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.create_topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[1, 2, 4])).expect("begun");
    let request = NewPartitions {
        topic: "t".into(),
        count: 2,
        ..NewPartitions::default()
    };
    let decision = decide_create_partitions(simulation.cluster(), &[request], false);
    assert_eq!(simulation.apply(decision), [Ok(())]);
    let topic = simulation.cluster().image.topic("t").expect("it exists");
    let added = topic.partition(PartitionIndex(1)).expect("it was added");
    assert_eq!(added.replicas.len(), 3);
}

#[test]
fn removing_replicas_bumps_leader_epoch() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 1);
    let epoch = simulation.partition("t").leader_epoch;
    // All remaining replicas are in sync, so the reassignment completes immediately.
    reassign(&mut simulation, Some(&[1, 2])).expect("begun");
    assert_eq!(assignment(&simulation), "[1,2] adding [] removing []");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
    assert_eq!(simulation.partition("t").leader_epoch, epoch.next());
}

#[test]
fn reassignment_waits_only_for_added_replicas() {
    // Broker 3 is down, and neither added nor removed.
    for (target, in_sync) in [
        (&[4, 2, 3][..], &[1, 2, 4][..]),
        (&[1, 2, 3, 4], &[1, 2, 4]),
    ] {
        let mut simulation = Simulation::with_brokers(4);
        simulation.create_topic("t", &[1, 2, 3], 1);
        simulation.fence(&[3]);
        reassign(&mut simulation, Some(target)).expect("begun");
        let proposal = simulation.proposal("t", in_sync);
        let result = simulation.propose("t", proposal);
        let moved = Err(AlterPartitionError::NewLeaderElected { leader: id(4) });
        assert!(result.is_ok() || result == moved, "{result:?}");
        assert!(!simulation.partition("t").is_reassigning(), "{target:?}");
        assert_eq!(simulation.partition("t").replicas, ids(target));
    }
}

#[test]
fn reassignment_does_not_complete_with_too_few_in_sync_replicas() {
    let cases = [
        (&[1, 2, 3][..], &[4, 3][..], &[1, 2, 4][..], 1),
        (&[1, 2, 3], &[4, 2, 3], &[1, 4], 2),
    ];
    for (replicas, target, in_sync, minimum) in cases {
        let mut simulation = Simulation::with_brokers(4);
        simulation.create_topic("t", replicas, minimum);
        simulation.fence(&[3]);
        reassign(&mut simulation, Some(target)).expect("begun");
        simulation.alter_isr("t", in_sync);
        assert!(simulation.partition("t").is_reassigning(), "{target:?}");
    }
    let mut simulation = Simulation::with_brokers(4);
    simulation.settings.reassignment_waits_for_all = true;
    simulation.create_topic("t", &[1, 2, 3], 1);
    simulation.fence(&[3]);
    reassign(&mut simulation, Some(&[4, 2, 3])).expect("begun");
    simulation.alter_isr("t", &[1, 2, 4]);
    assert!(
        simulation.partition("t").is_reassigning(),
        "ZooKeeper mode waits for all replicas"
    );
}

#[test]
fn reordering_replicas_keeps_current_leader() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[3, 1, 2])).expect("done");
    assert_eq!(assignment(&simulation), "[3,1,2] adding [] removing []");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
}

#[test]
fn cancelling_modified_reassignment_restores_original_replicas() {
    let mut simulation = Simulation::with_brokers(6);
    simulation.create_topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[4, 5, 3])).expect("begun");
    simulation.alter_isr("t", &[1, 2, 3, 4]);
    reassign(&mut simulation, Some(&[6, 4])).expect("changed");
    assert_eq!(
        assignment(&simulation),
        "[6,4,1,2,3,5] adding [4,5,6] removing [1,2,3,5]"
    );
    reassign(&mut simulation, None).expect("cancelled");
    assert_eq!(assignment(&simulation), "[1,2,3] adding [] removing []");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
    assert_eq!(
        reassign(&mut simulation, None),
        Err(ReassignError::NoReassignmentInProgress)
    );
}

#[test]
fn cancel_is_rejected_if_only_new_replicas_are_in_sync() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.create_topic("t", &[1, 2], 1);
    reassign(&mut simulation, Some(&[3, 4])).expect("begun");
    simulation.alter_isr("t", &[1, 2, 3]);
    simulation.fence(&[1, 2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 3 in sync [3] eligible []"
    );
    assert!(matches!(
        reassign(&mut simulation, None),
        Err(ReassignError::WouldBeUnclean(..))
    ));
    assert_eq!(
        simulation.partition_state("t"),
        "leader 3 in sync [3] eligible []"
    );
}

#[test]
fn reassignment_completes_after_any_single_broker_failure() {
    for dead in 1..=5 {
        let mut simulation = Simulation::with_brokers(5);
        simulation.create_topic("t", &[1, 2, 3], 2);
        reassign(&mut simulation, Some(&[3, 4, 5])).expect("begun");
        simulation.alter_isr("t", &[1, 2, 3, 4]);
        simulation.fence(&[dead]);
        assert!(simulation.partition("t").has_leader());
        simulation.restart_uncleanly(dead);
        let leader = simulation.partition("t").leader.0;
        let mut all_replicas = vec![leader];
        all_replicas.extend((1..=5).filter(|&replica| replica != leader));
        let proposal = simulation.proposal("t", &all_replicas);
        let result = simulation.propose("t", proposal);
        assert!(
            matches!(
                result,
                Ok(_) | Err(AlterPartitionError::NewLeaderElected { .. })
            ),
            "{dead}: {result:?}"
        );
        assert_eq!(
            assignment(&simulation),
            "[3,4,5] adding [] removing []",
            "{dead}"
        );
    }
}

#[test]
fn invalid_targets_are_rejected() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.create_topic("t", &[1, 2], 1);
    let mut heartbeat = simulation.heartbeat_request(4);
    let directories = simulation.image.broker(id(4)).map(|it| it.log_dirs.clone());
    heartbeat.cordoned_log_dirs = directories;
    simulation.heartbeat(&heartbeat, all_caught_up());
    for (target, error) in [
        (&[][..], AssignmentError::Empty),
        (&[1, 4], AssignmentError::Cordoned(id(4))),
        (&[1, 9], AssignmentError::UnknownBroker(id(9))),
        (&[1, 1], AssignmentError::DuplicateBroker(id(1))),
    ] {
        assert_eq!(
            reassign(&mut simulation, Some(target)),
            Err(ReassignError::InvalidAssignment(error))
        );
    }
    let unknown = ReassignmentTarget {
        topic: "x".into(),
        partition: PartitionIndex(0),
        replicas: None,
    };
    let unknown_partition = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(7),
        replicas: None,
    };
    let higher_factor = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(0),
        replicas: Some(ids(&[1, 2, 3])),
    };
    let decision = decide_alter_reassignments(
        simulation.cluster(),
        &[unknown, unknown_partition, higher_factor],
        false,
    );
    assert!(decision.records.is_empty());
    assert!(matches!(
        decision.outcome.as_slice(),
        [
            Err(ReassignError::UnknownTopic(_)),
            Err(ReassignError::UnknownPartition(..)),
            Err(ReassignError::ReplicationFactorChanges { from: 2, to: 3 })
        ]
    ));
}

#[test]
fn ongoing_reassignments_are_listed() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1], 1);
    simulation.create_topic("other", &[1], 1);
    reassign(&mut simulation, Some(&[2])).expect("begun");
    let all = list_reassignments(simulation.cluster(), None);
    let [only] = all.as_slice() else {
        panic!("{all:?}")
    };
    assert_eq!(
        (only.topic.as_str(), only.adding_replicas.as_slice()),
        ("t", ids(&[2]).as_slice())
    );
    let list_topic = |topic: &str| {
        list_reassignments(
            simulation.cluster(),
            Some(&[(topic.into(), vec![PartitionIndex(0)])]),
        )
    };
    assert_eq!(
        (
            list_topic("t").len(),
            list_topic("other").len(),
            list_topic("gone").len()
        ),
        (1, 0, 0)
    );
}

#[test]
fn automatic_unclean_election_skips_replica_that_is_being_added() {
    let mut simulation = Simulation::with_brokers(2);
    let configs = [("unclean.leader.election.enable", "true")];
    simulation.create_topic_with("t", &[&[1]], &configs);
    reassign(&mut simulation, Some(&[2])).expect("begun");
    simulation.fence(&[1]);
    assert!(!simulation.partition("t").has_leader());
    assert_eq!(assignment(&simulation), "[2,1] adding [2] removing [1]");
}

#[test]
fn reassignment_waits_until_target_may_lead() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1], 1);
    reassign(&mut simulation, Some(&[2])).expect("begun");
    let online = simulation.image.broker(id(2)).unwrap().log_dirs[0];
    let (topic, partition) = (simulation.image.topic("t").unwrap().id, PartitionIndex(0));
    for (directory, leader) in [
        (metadata::INCOMPLETE_DIRECTORY, 1),
        (metadata::LOST_DIRECTORY, 1),
        (online, 2),
    ] {
        let report = [DirectoryAssignment {
            directory,
            topic,
            partition,
        }];
        let decision = decide_assign_replicas_to_directories(
            simulation.cluster(),
            id(2),
            simulation.epoch(2),
            &report,
        );
        simulation.apply(decision.unwrap());
        let proposal = simulation.proposal("t", &[1, 2]);
        // An incomplete replica cannot join the ISR, and the last report changes the leader.
        assert_eq!(
            simulation.propose("t", proposal).is_ok(),
            directory == metadata::LOST_DIRECTORY
        );
        assert_eq!(simulation.partition("t").leader, id(leader));
    }
}
