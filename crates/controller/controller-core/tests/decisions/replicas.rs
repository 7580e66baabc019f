//! ISR and ELR changes and leader elections.

use controller_core::{
    AlterPartitionError, BrokerState, Connectivity, ElectionTarget, ElectionType,
    PartitionsToElect, decide_alter_partitions, decide_elect_leaders, decide_fence,
    decide_leaders_for_leaderless, decide_preferred_leaders, decide_register_broker,
    decide_unregister_broker,
};
use metadata::LeaderRecoveryState;
use types::{BrokerEpoch, LeaderEpoch, PartitionEpoch, PartitionIndex};

use crate::cluster::{Simulation, all_caught_up, id, ids};

#[test]
fn fencing_leader_moves_all_its_partitions_in_one_decision() {
    let mut simulation = Simulation::with_brokers(3);
    let assignments: Vec<&[i32]> = vec![&[1, 2, 3], &[2, 3, 1], &[1, 3, 2], &[3, 1, 2]];
    simulation.create_topic_with("t", &assignments, &[("min.insync.replicas", "1")]);
    let decision = decide_fence(simulation.cluster(), &ids(&[1]));
    assert_eq!(decision.outcome.partitions, 4);
    simulation.apply(decision);
    let leaders: Vec<_> = (0..4)
        .map(|index| simulation.partition_of("t", index).leader.0)
        .collect();
    assert_eq!(leaders, [2, 2, 3, 3]);
    assert!((0..4).all(|index| !simulation.partition_of("t", index).in_sync.contains(&id(1))));
    assert!(
        simulation
            .image
            .broker(id(1))
            .is_some_and(|broker| broker.fenced)
    );
    // Fencing an already fenced broker writes no records.
    assert!(
        decide_fence(simulation.cluster(), &ids(&[1]))
            .records
            .is_empty()
    );
}

#[test]
fn two_brokers_are_fenced_in_one_decision() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 2);
    simulation.fence(&[1, 2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 3 in sync [3] eligible [1,2]"
    );
}

#[test]
fn replicas_removed_below_min_isr_stay_eligible_until_isr_recovers() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 2);
    simulation.alter_isr("t", &[1, 2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
    simulation.alter_isr("t", &[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    simulation.alter_isr("t", &[1, 3]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,3] eligible []"
    );
}

#[test]
fn last_leader_is_not_elected_after_unclean_restart() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 2);
    simulation.fence(&[2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [2,1]"
    );
    // Broker 1 lost its unflushed data, so it is not elected even though it is the only one online.
    simulation.restart_uncleanly(1);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [2]"
    );
    simulation.restart_cleanly(2);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible []"
    );
    assert_eq!(
        simulation.partition("t").leader_recovery_state,
        LeaderRecoveryState::Recovered
    );
}

#[test]
fn elr_member_takes_over_when_last_isr_member_fails() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 2);
    simulation.alter_isr("t", &[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
}

#[test]
fn unclean_restart_removes_replica_from_elr() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 3);
    simulation.fence(&[2, 3]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2,3]"
    );
    // Broker 2 restarts cleanly and stays in the ELR. Broker 3 does not, and its registration
    // removes it.
    let epoch = simulation.epoch(2);
    simulation.start_broker(2, Some(epoch));
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2,3]"
    );
    let registered = simulation.start_broker(3, Some(epoch));
    assert!(registered.lost_data && registered.is_new_incarnation);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible [2]"
    );
}

#[test]
fn restarted_broker_is_removed_from_isr_before_it_is_registered() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 1);
    let request = simulation.request(1);
    let decision = decide_register_broker(
        simulation.cluster(),
        &request,
        simulation.registration_context(),
    )
    .expect("no session");
    let kinds: Vec<_> = decision
        .records
        .iter()
        .map(metadata::Record::name)
        .collect();
    assert_eq!(
        kinds,
        [
            "ConfigRecord",
            "PartitionChangeRecord",
            "RegisterBrokerRecord"
        ]
    );
    assert!(!decision.is_splittable);
    simulation.apply(decision);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2,3] eligible []"
    );
}

#[test]
fn registering_again_without_restart_keeps_broker_in_isr() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 1);
    let mut request = simulation.request(1);
    request.incarnation_id = simulation
        .image
        .broker(id(1))
        .expect("registered")
        .incarnation_id;
    request.rack = Some("a".into());
    let epoch = simulation.epoch(1);
    let registered = simulation.register(&request);
    assert_eq!(
        (registered.epoch, registered.is_new_incarnation),
        (epoch, false)
    );
    let broker = simulation.image.broker(id(1)).expect("registered").clone();
    assert_eq!((broker.rack.as_deref(), broker.fenced), (Some("a"), false));
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
    // If epochs identify store sessions, the same incarnation gets a new epoch and still stays in
    // the ISR.
    let context = controller_core::RegistrationContext {
        renews_epoch: true,
        ..simulation.registration_context()
    };
    let decision =
        decide_register_broker(simulation.cluster(), &request, context).expect("the same run");
    assert!(simulation.apply(decision).epoch > epoch);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
}

#[test]
fn isr_proposal_with_fenced_or_stopping_replica_is_rejected() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 1);
    simulation.alter_isr("t", &[1]);
    // After the leader saw them catch up, broker 2 is fenced and broker 3 starts to shut down.
    simulation.fence(&[2]);
    simulation.create_topic("other", &[3, 1], 1);
    let mut stop = simulation.heartbeat_request(3);
    stop.wants_shutdown = true;
    assert_eq!(
        simulation.heartbeat(&stop, all_caught_up()).state,
        BrokerState::ControlledShutdown
    );
    for (set, reason) in [(&[1, 2][..], "fenced"), (&[1, 3], "shutting down")] {
        let proposal = simulation.proposal("t", set);
        let rejected = simulation.propose("t", proposal);
        assert_eq!(
            rejected,
            Err(AlterPartitionError::IneligibleReplicas(vec![(
                id(set[1]),
                reason
            )]))
        );
    }
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}

#[test]
fn isr_proposal_with_stale_broker_epoch_is_rejected() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 1);
    let old = simulation.epoch(2);
    simulation.restart_uncleanly(2);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
    let mut late = simulation.proposal("t", &[1, 2]);
    late.in_sync = vec![(id(1), simulation.epoch(1)), (id(2), old)];
    let rejected = simulation.propose("t", late.clone());
    assert!(
        matches!(rejected, Err(AlterPartitionError::IneligibleReplicas(_))),
        "{rejected:?}"
    );
    // The proposal is accepted with the current broker epoch or an unknown one.
    late.in_sync = vec![(id(1), BrokerEpoch::NONE), (id(2), simulation.epoch(2))];
    simulation.propose("t", late).expect("its new epoch");
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
}

#[test]
fn invalid_isr_proposals_return_specific_errors() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2, 3], 1);
    simulation.fence(&[3]);
    let good = simulation.proposal("t", &[1]);
    let with = |change: &dyn Fn(&mut controller_core::IsrProposal)| {
        let mut proposal = good.clone();
        change(&mut proposal);
        proposal
    };
    let (epoch, now) = (good.leader_epoch, good.partition_epoch);
    let decide = |simulation: &Simulation, leader: i32, proposal| {
        let decision = decide_alter_partitions(
            simulation.cluster(),
            id(leader),
            simulation.epoch(leader),
            &[proposal],
        );
        decision
            .expect("its epoch")
            .outcome
            .pop()
            .expect("one result")
            .map(|_| ())
    };
    let ahead = with(&|proposal| proposal.partition_epoch = PartitionEpoch(now.0 + 1));
    assert_eq!(
        decide(&simulation, 1, ahead),
        Err(AlterPartitionError::ControllerIsBehind)
    );
    let ahead = with(&|proposal| proposal.leader_epoch = LeaderEpoch(epoch.0 + 1));
    assert_eq!(
        decide(&simulation, 1, ahead),
        Err(AlterPartitionError::ControllerIsBehind)
    );
    let old = with(&|proposal| proposal.leader_epoch = LeaderEpoch(epoch.0 - 1));
    assert_eq!(
        decide(&simulation, 1, old),
        Err(AlterPartitionError::FencedLeaderEpoch { current: epoch })
    );
    assert_eq!(
        decide(&simulation, 2, good.clone()),
        Err(AlterPartitionError::NotLeader { leader: id(1) })
    );
    let old = with(&|proposal| proposal.partition_epoch = PartitionEpoch(now.0 - 1));
    assert_eq!(
        decide(&simulation, 1, old),
        Err(AlterPartitionError::StalePartitionEpoch { current: now })
    );
    let foreign = with(&|proposal| proposal.in_sync.push((id(9), BrokerEpoch::NONE)));
    assert_eq!(
        decide(&simulation, 1, foreign),
        Err(AlterPartitionError::InvalidIsrMembers)
    );
    let without = with(&|proposal| proposal.in_sync = vec![(id(2), BrokerEpoch::NONE)]);
    assert_eq!(
        decide(&simulation, 1, without),
        Err(AlterPartitionError::LeaderNotInIsr)
    );
    let back = with(&|proposal| proposal.leader_recovery_state = LeaderRecoveryState::Recovering);
    assert_eq!(
        decide(&simulation, 1, back),
        Err(AlterPartitionError::RecoveryStateRegressed)
    );
    let gone = with(&|proposal| proposal.partition = PartitionIndex(1));
    assert_eq!(
        decide(&simulation, 1, gone),
        Err(AlterPartitionError::UnknownPartition(PartitionIndex(1)))
    );
    let stale = decide_alter_partitions(
        simulation.cluster(),
        id(1),
        BrokerEpoch(0),
        std::slice::from_ref(&good),
    );
    assert!(stale.is_err());
    // A duplicate in the same request is validated against the result of the first proposal.
    let twice = decide_alter_partitions(
        simulation.cluster(),
        id(1),
        simulation.epoch(1),
        &[good.clone(), good],
    )
    .expect("its epoch");
    assert_eq!(twice.records.len(), 1);
    assert!(matches!(
        twice.outcome.get(1),
        Some(Err(AlterPartitionError::StalePartitionEpoch { .. }))
    ));
}

#[test]
fn last_known_leader_is_elected_if_all_replicas_lost_data() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 2);
    simulation.fence(&[1, 2]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [1,2]"
    );
    assert_eq!(
        simulation.partition("t").last_known_eligible_leaders,
        ids(&[1])
    );
    simulation.restart_uncleanly(2);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible [1]"
    );
    // No leader is elected while the last known leader, broker 1, is fenced.
    simulation.start_broker(1, None);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [] eligible []"
    );
    simulation.unfence(1);
    simulation.time_out_recoveries();
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
    assert_eq!(
        simulation.partition("t").leader_recovery_state,
        LeaderRecoveryState::Recovering
    );
    assert!(
        simulation
            .partition("t")
            .last_known_eligible_leaders
            .is_empty()
    );
    // The ISR cannot grow until the leader reports that it has recovered.
    let mut both = simulation.proposal("t", &[1, 2]);
    both.leader_recovery_state = LeaderRecoveryState::Recovering;
    assert_eq!(
        simulation.propose("t", both),
        Err(AlterPartitionError::RecoveringWithOthers)
    );
    simulation.alter_isr("t", &[1, 2]);
    assert_eq!(
        simulation.partition("t").leader_recovery_state,
        LeaderRecoveryState::Recovered
    );
}

#[test]
fn unclean_election_requires_topic_setting_or_admin_request() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic_with("safe", &[&[1, 2]], &[("min.insync.replicas", "1")]);
    simulation.create_topic_with(
        "loose",
        &[&[1, 2]],
        &[
            ("min.insync.replicas", "1"),
            ("unclean.leader.election.enable", "true"),
        ],
    );
    for topic in ["safe", "loose"] {
        simulation.alter_isr(topic, &[1]);
    }
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("safe"),
        "leader -1 in sync [] eligible [1]"
    );
    assert_eq!(
        simulation.partition_state("loose"),
        "leader 2 in sync [2] eligible []"
    );
    assert_eq!(
        simulation.partition("loose").leader_recovery_state,
        LeaderRecoveryState::Recovering
    );
    // Automatic elections respect the topic's setting.
    assert!(
        decide_leaders_for_leaderless(simulation.cluster(), 10)
            .records
            .is_empty()
    );
    let target = ElectionTarget {
        topic: "safe".into(),
        partition: PartitionIndex(0),
    };
    let partitions = PartitionsToElect::Listed(vec![target.clone(), target.clone()]);
    let decision = decide_elect_leaders(
        simulation.cluster(),
        ElectionType::Unclean(&Default::default()),
        &partitions,
    );
    assert_eq!(decision.records.len(), 1);
    assert_eq!(simulation.apply(decision).get(&target), Some(&Ok(())));
    assert_eq!(
        simulation.partition_state("safe"),
        "leader 2 in sync [2] eligible []"
    );
}

#[test]
fn sweep_restores_preferred_leaders_once_they_are_in_sync() {
    let mut simulation = Simulation::with_brokers(3);
    let assignments: Vec<&[i32]> = vec![&[1, 2, 3]; 5];
    simulation.create_topic_with("t", &assignments, &[("min.insync.replicas", "1")]);
    simulation.fence(&[1]);
    assert_eq!(simulation.leaderships().get(&2), Some(&5));
    simulation.restart_cleanly(1);
    // Broker 1 is not back in the ISR yet.
    assert_eq!(
        decide_preferred_leaders(simulation.cluster(), &Connectivity::default(), 10)
            .outcome
            .elected,
        0
    );
    let all = decide_elect_leaders(
        simulation.cluster(),
        ElectionType::Preferred,
        &PartitionsToElect::All,
    );
    assert!(all.outcome.values().all(
        |result| *result == Err(controller_core::ElectLeaderError::PreferredLeaderNotAvailable)
    ));
    let topic = simulation.image.topic("t").expect("it exists").id;
    let proposals: Vec<_> = (0..5)
        .map(|index| {
            let mut proposal = simulation.proposal("t", &[2, 3, 1]);
            proposal.partition = PartitionIndex(index);
            assert_eq!(proposal.topic, topic);
            proposal
        })
        .collect();
    let decision =
        decide_alter_partitions(simulation.cluster(), id(2), simulation.epoch(2), &proposals)
            .expect("its epoch");
    assert!(simulation.apply(decision).iter().all(Result::is_ok));
    let sweep = decide_preferred_leaders(simulation.cluster(), &Connectivity::default(), 3);
    assert_eq!((sweep.outcome.elected, sweep.outcome.has_more), (3, true));
    simulation.apply(sweep);
    let sweep = decide_preferred_leaders(simulation.cluster(), &Connectivity::default(), 3);
    assert_eq!((sweep.outcome.elected, sweep.outcome.has_more), (2, false));
    simulation.apply(sweep);
    assert_eq!(simulation.leaderships().get(&1), Some(&5));
}

#[test]
fn elr_member_is_not_elected_while_isr_is_non_empty() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 2);
    simulation.fence(&[1]);
    simulation.restart_cleanly(1);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
    assert!(
        decide_preferred_leaders(simulation.cluster(), &Connectivity::default(), 10)
            .records
            .is_empty()
    );
    let all = decide_elect_leaders(
        simulation.cluster(),
        ElectionType::Preferred,
        &PartitionsToElect::All,
    );
    assert!(all.records.is_empty() && all.outcome.values().all(Result::is_err));
}

#[test]
fn unregistered_broker_stays_in_elr_until_it_registers_again() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 2);
    let decision = decide_unregister_broker(simulation.cluster(), id(1)).expect("it is registered");
    simulation.apply(decision);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible [1]"
    );
    assert!(decide_unregister_broker(simulation.cluster(), id(1)).is_err());
    simulation.start_broker(1, Some(BrokerEpoch(1)));
    assert_eq!(
        simulation.partition_state("t"),
        "leader 2 in sync [2] eligible []"
    );
}

fn disable_eligible_leaders(simulation: &mut Simulation) {
    let update = controller_core::FeatureUpdate {
        feature: metadata::ELIGIBLE_LEADER_REPLICAS_VERSION.into(),
        level: 0,
        upgrade_type: controller_core::UpgradeType::SafeDowngrade,
    };
    let decision = controller_core::decide_update_features(simulation.cluster(), &[update], false)
        .expect("allowed");
    simulation.apply(decision);
    simulation.checks_invariants = false;
}

#[test]
fn elr_member_is_elected_if_elr_is_disabled_while_isr_is_empty() {
    for (restart_order, expected_leader) in [(&[3, 2][..], 3), (&[1, 2], 2)] {
        let mut simulation = Simulation::with_brokers(3);
        simulation.create_topic("t", &[1, 2, 3], 2);
        simulation.fence(&[1]);
        simulation.fence(&[2]);
        simulation.fence(&[3]);
        assert_eq!(
            simulation.partition_state("t"),
            "leader -1 in sync [] eligible [2,3]"
        );
        disable_eligible_leaders(&mut simulation);
        for &broker in restart_order {
            simulation.restart_cleanly(broker);
        }
        let state = format!("leader {expected_leader} in sync [{expected_leader}] eligible []");
        assert_eq!(simulation.partition_state("t"), state);
    }
}

#[test]
fn last_isr_member_is_reelected_when_elr_is_disabled() {
    let mut simulation = Simulation::with_brokers(2);
    disable_eligible_leaders(&mut simulation);
    simulation.create_topic("t", &[1, 2], 1);
    simulation.fence(&[2]);
    simulation.fence(&[1]);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [1] eligible []"
    );
    simulation.restart_cleanly(2);
    assert_eq!(
        simulation.partition_state("t"),
        "leader -1 in sync [1] eligible []"
    );
    simulation.restart_cleanly(1);
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1] eligible []"
    );
}
