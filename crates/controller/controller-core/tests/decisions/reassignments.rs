//! Scenarios of moving replicas.

use crate::cluster::{Simulation, alive, id, ids};
use controller_core::{
    AlterPartitionError, AssignmentError, ReassignError, ReassignmentTarget,
    decide_alter_reassignments, list_reassignments,
};
use types::PartitionIndex;

fn reassign(simulation: &mut Simulation, replicas: Option<&[i32]>) -> Result<(), ReassignError> {
    let target = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(0),
        replicas: replicas.map(ids),
    };
    let decision = decide_alter_reassignments(simulation.cluster(), &[target], true);
    simulation.apply(decision).pop().expect("one answer")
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
fn replicas_move_in_two_steps_and_the_leader_follows() {
    let mut simulation = Simulation::with_brokers(5);
    simulation.topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[4, 5, 3])).expect("begun");
    assert_eq!(
        assignment(&simulation),
        "[4,5,3,1,2] adding [4,5] removing [1,2]"
    );
    assert_eq!(
        simulation.state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
    let epoch = simulation.partition("t").leader_epoch;
    simulation.alter("t", &[1, 2, 3, 4]);
    assert_eq!(
        assignment(&simulation),
        "[4,5,3,1,2] adding [4,5] removing [1,2]"
    );
    // The last one to catch up completes it: the old leader learns that another leads.
    let proposal = simulation.proposal("t", &[1, 2, 3, 4, 5]);
    let answer = simulation.propose("t", proposal);
    assert_eq!(
        answer,
        Err(AlterPartitionError::NewLeaderElected { leader: id(4) })
    );
    assert_eq!(assignment(&simulation), "[4,5,3] adding [] removing []");
    assert_eq!(
        simulation.state("t"),
        "leader 4 in sync [3,4,5] eligible []"
    );
    assert!(simulation.partition("t").leader_epoch > epoch);
    assert_eq!(simulation.partition("t").directories.len(), 3);
}

#[test]
fn a_leader_that_stays_begins_a_new_epoch_when_replicas_go() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.topic("t", &[1, 2, 3], 1);
    let epoch = simulation.partition("t").leader_epoch;
    // Everybody who stays is in sync: done at once.
    reassign(&mut simulation, Some(&[1, 2])).expect("begun");
    assert_eq!(assignment(&simulation), "[1,2] adding [] removing []");
    assert_eq!(simulation.state("t"), "leader 1 in sync [1,2] eligible []");
    assert_eq!(simulation.partition("t").leader_epoch, epoch.next());
}

#[test]
fn a_reassignment_waits_for_the_added_replicas_only() {
    // Broker 3 is down, and neither added nor removed.
    for (target, in_sync) in [
        (&[4, 2, 3][..], &[1, 2, 4][..]),
        (&[1, 2, 3, 4], &[1, 2, 4]),
    ] {
        let mut simulation = Simulation::with_brokers(4);
        simulation.topic("t", &[1, 2, 3], 1);
        simulation.fence(&[3]);
        reassign(&mut simulation, Some(target)).expect("begun");
        let proposal = simulation.proposal("t", in_sync);
        let answer = simulation.propose("t", proposal);
        let moved = Err(AlterPartitionError::NewLeaderElected { leader: id(4) });
        assert!(answer.is_ok() || answer == moved, "{answer:?}");
        assert!(!simulation.partition("t").is_reassigning(), "{target:?}");
        assert_eq!(simulation.partition("t").replicas, ids(target));
    }
}

#[test]
fn a_reassignment_waits_for_all_where_replicas_become_fewer_or_too_few_would_be_in_sync() {
    let cases = [
        (&[1, 2, 3][..], &[4, 3][..], &[1, 2, 4][..], 1),
        (&[1, 2, 3], &[4, 2, 3], &[1, 4], 2),
    ];
    for (replicas, target, in_sync, minimum) in cases {
        let mut simulation = Simulation::with_brokers(4);
        simulation.topic("t", replicas, minimum);
        simulation.fence(&[3]);
        reassign(&mut simulation, Some(target)).expect("begun");
        simulation.alter("t", in_sync);
        assert!(simulation.partition("t").is_reassigning(), "{target:?}");
    }
    let mut simulation = Simulation::with_brokers(4);
    simulation.settings.reassignment_waits_for_all = true;
    simulation.topic("t", &[1, 2, 3], 1);
    simulation.fence(&[3]);
    reassign(&mut simulation, Some(&[4, 2, 3])).expect("begun");
    simulation.alter("t", &[1, 2, 4]);
    assert!(
        simulation.partition("t").is_reassigning(),
        "as with ZooKeeper"
    );
}

#[test]
fn another_order_of_the_same_replicas_needs_no_new_leader() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[3, 1, 2])).expect("done");
    assert_eq!(assignment(&simulation), "[3,1,2] adding [] removing []");
    assert_eq!(
        simulation.state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
}

#[test]
fn cancelling_goes_back_to_where_it_began_however_often_the_target_changed() {
    let mut simulation = Simulation::with_brokers(6);
    simulation.topic("t", &[1, 2, 3], 1);
    reassign(&mut simulation, Some(&[4, 5, 3])).expect("begun");
    simulation.alter("t", &[1, 2, 3, 4]);
    reassign(&mut simulation, Some(&[6, 4])).expect("changed");
    assert_eq!(
        assignment(&simulation),
        "[6,4,1,2,3,5] adding [4,5,6] removing [1,2,3,5]"
    );
    reassign(&mut simulation, None).expect("cancelled");
    assert_eq!(assignment(&simulation), "[1,2,3] adding [] removing []");
    assert_eq!(
        simulation.state("t"),
        "leader 1 in sync [1,2,3] eligible []"
    );
    assert_eq!(
        reassign(&mut simulation, None),
        Err(ReassignError::NoReassignmentInProgress)
    );
}

#[test]
fn cancelling_is_refused_where_only_the_new_replicas_hold_what_was_committed() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.topic("t", &[1, 2], 1);
    reassign(&mut simulation, Some(&[3, 4])).expect("begun");
    simulation.alter("t", &[1, 2, 3]);
    simulation.fence(&[1, 2]);
    assert_eq!(simulation.state("t"), "leader 3 in sync [3] eligible []");
    assert!(matches!(
        reassign(&mut simulation, None),
        Err(ReassignError::WouldBeUnclean(..))
    ));
    assert_eq!(simulation.state("t"), "leader 3 in sync [3] eligible []");
}

#[test]
fn the_death_of_brokers_at_any_step_leaves_a_partition_that_can_go_on() {
    for dead in 1..=5 {
        let mut simulation = Simulation::with_brokers(5);
        simulation.topic("t", &[1, 2, 3], 2);
        reassign(&mut simulation, Some(&[3, 4, 5])).expect("begun");
        simulation.alter("t", &[1, 2, 3, 4]);
        simulation.fence(&[dead]);
        assert!(simulation.partition("t").has_leader());
        simulation.restart_uncleanly(dead);
        let leader = simulation.partition("t").leader.0;
        let mut everybody = vec![leader];
        everybody.extend((1..=5).filter(|&replica| replica != leader));
        let proposal = simulation.proposal("t", &everybody);
        let answer = simulation.propose("t", proposal);
        assert!(
            matches!(
                answer,
                Ok(_) | Err(AlterPartitionError::NewLeaderElected { .. })
            ),
            "{dead}: {answer:?}"
        );
        assert_eq!(
            assignment(&simulation),
            "[3,4,5] adding [] removing []",
            "{dead}"
        );
    }
}

#[test]
fn targets_that_cannot_be_are_refused() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.topic("t", &[1, 2], 1);
    let mut cordons = simulation.beat(4);
    let directories = simulation.image.broker(id(4)).map(|it| it.log_dirs.clone());
    cordons.cordoned_log_dirs = directories;
    simulation.heartbeat(&cordons, alive());
    for (target, error) in [
        (&[][..], AssignmentError::Empty),
        (&[1, 4], AssignmentError::Cordoned(id(4))),
        (&[1, 9], AssignmentError::UnknownBroker(id(9))),
        (&[1, 1], AssignmentError::Twice(id(1))),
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
    let beyond = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(7),
        replicas: None,
    };
    let more = ReassignmentTarget {
        topic: "t".into(),
        partition: PartitionIndex(0),
        replicas: Some(ids(&[1, 2, 3])),
    };
    let decision =
        decide_alter_reassignments(simulation.cluster(), &[unknown, beyond, more], false);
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
fn what_goes_on_is_listed() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.topic("t", &[1], 1);
    simulation.topic("other", &[1], 1);
    reassign(&mut simulation, Some(&[2])).expect("begun");
    let all = list_reassignments(simulation.cluster(), None);
    let [only] = all.as_slice() else {
        panic!("{all:?}")
    };
    assert_eq!(
        (only.topic.as_str(), only.adding_replicas.as_slice()),
        ("t", ids(&[2]).as_slice())
    );
    let named = |topic: &str| {
        list_reassignments(
            simulation.cluster(),
            Some(&[(topic.into(), vec![PartitionIndex(0)])]),
        )
    };
    assert_eq!(
        (named("t").len(), named("other").len(), named("gone").len()),
        (1, 0, 0)
    );
}
