//! Seeded random histories in which brokers register, fail, lose data and shut down, leaders
//! propose ISRs, topics are created and deleted, and replicas are reassigned.
//!
//! `Simulation::check` verifies the invariants after every decision. In addition, a model tracks
//! which replicas hold all committed records, to verify that **every ISR and ELR member holds every
//! committed record** unless an election was unclean.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::{Random, Simulation, all_caught_up, id};
use controller_core::{
    AlterOptions, ConfigAlteration, ConfigOperation, Connectivity, ElectionType, NewPartitions,
    NewTopic, PartitionsToElect, ReassignmentTarget, decide_alter_reassignments,
    decide_create_partitions, decide_create_topics, decide_delete_topics, decide_elect_leaders,
    decide_incremental_alter_configs, decide_leaders_for_leaderless, decide_preferred_leaders,
};
use metadata::{ConfigResource, LeaderRecoveryState, PartitionRegistration};
use types::{BrokerId, PartitionIndex, Uuid};

const BROKER_COUNT: i32 = 5;
const STEPS: usize = 250;
const SEED_COUNT: u64 = 80;

type PartitionKey = (Uuid, PartitionIndex);

struct History {
    simulation: Simulation,
    random: Random,
    /// The replicas of each partition that hold every committed record.
    complete_replicas: BTreeMap<PartitionKey, BTreeSet<BrokerId>>,
    unclean_elections: usize,
    elr_elections: usize,
    commits: usize,
    reassignment_count: usize,
}

impl History {
    fn partitions(&self) -> Vec<(String, PartitionKey, PartitionRegistration)> {
        let topics = self.simulation.image.topics().iter();
        topics
            .flat_map(|topic| {
                let partitions = topic.partitions.iter();
                partitions.map(|(&index, partition)| {
                    (
                        topic.name.to_string(),
                        (topic.id, index),
                        (**partition).clone(),
                    )
                })
            })
            .collect()
    }

    /// Runs one step, then compares the model with the cluster state.
    fn run_step(&mut self, step: impl FnOnce(&mut Simulation, &mut Random)) {
        let before: BTreeMap<_, _> = self
            .partitions()
            .into_iter()
            .map(|(_, key, partition)| (key, partition))
            .collect();
        step(&mut self.simulation, &mut self.random);
        for (name, key, after) in self.partitions() {
            let Some(before) = before.get(&key) else {
                self.complete_replicas
                    .insert(key, after.replicas.iter().copied().collect());
                continue;
            };
            self.reassignment_count +=
                usize::from(before.is_reassigning() && !after.is_reassigning());
            if before.leader_epoch < after.leader_epoch
                && after.has_leader()
                && before.leader != after.leader
            {
                let may_lead = before.in_sync.contains(&after.leader)
                    || before.eligible_leaders.contains(&after.leader);
                if !may_lead && after.leader_recovery_state == LeaderRecoveryState::Recovering {
                    // After an unclean election, the new leader's log defines what is committed. If
                    // the topic disallows such elections, only the last leader may be elected, and
                    // only if no ISR or ELR member still has all committed records.
                    let holders = self
                        .complete_replicas
                        .get(&key)
                        .expect("every partition is known");
                    let mut members = before.in_sync.iter().chain(&before.eligible_leaders);
                    let no_complete_member = !members.any(|member| holders.contains(member));
                    let was_last_leader =
                        no_complete_member && before.last_known_eligible_leaders == [after.leader];
                    assert!(
                        was_last_leader || self.allows_unclean(&name),
                        "{name}: {before:?} -> {after:?}"
                    );
                    self.complete_replicas
                        .insert(key, BTreeSet::from([after.leader]));
                    self.unclean_elections += 1;
                }
                self.elr_elections += usize::from(before.eligible_leaders.contains(&after.leader));
            }
        }
        self.check_complete_replicas();
    }

    fn allows_unclean(&self, topic: &str) -> bool {
        let config = self
            .simulation
            .image
            .topic_config(topic)
            .and_then(|config| config.get("unclean.leader.election.enable"));
        config.is_some_and(|value| &**value == "true")
    }

    fn check_complete_replicas(&self) {
        for (name, key, partition) in self.partitions() {
            let holders = self
                .complete_replicas
                .get(&key)
                .expect("every partition is known");
            for member in partition.in_sync.iter().chain(&partition.eligible_leaders) {
                assert!(
                    holders.contains(member),
                    "{name}: {member} lacks committed records: {holders:?} {partition:?}"
                );
            }
        }
    }

    /// Commits records in random partitions that can commit. Afterwards, only the ISR holds all
    /// committed records.
    fn commit(&mut self) {
        for (name, key, partition) in self.partitions() {
            let topic = self
                .simulation
                .image
                .topic(&name)
                .expect("it exists")
                .clone();
            let min_isr = self
                .simulation
                .min_isr(&topic)
                .min(partition.replicas.len());
            if partition.has_leader() && partition.in_sync.len() >= min_isr && self.random.one_in(2)
            {
                self.complete_replicas
                    .insert(key, partition.in_sync.iter().copied().collect());
                self.commits += 1;
            }
        }
    }

    /// Lets a random leader propose a random new ISR.
    fn propose_random_isr(&mut self) {
        let with_leader: Vec<_> = self
            .partitions()
            .into_iter()
            .filter(|(_, _, partition)| partition.has_leader())
            .collect();
        let Some((name, key, partition)) = self.random.pick(&with_leader).cloned() else {
            return;
        };
        let mut set = vec![partition.leader];
        for &replica in &partition.replicas {
            if replica != partition.leader
                && self.simulation.image.is_active(replica)
                && !self.random.one_in(3)
            {
                // The replica is in sync or has caught up with the leader, which holds everything.
                self.complete_replicas
                    .get_mut(&key)
                    .expect("known")
                    .insert(replica);
                set.push(replica);
            }
        }
        self.run_step(|simulation, _| {
            let epoch =
                |member: BrokerId| simulation.image.broker(member).expect("registered").epoch;
            let proposal = controller_core::IsrProposal {
                topic: key.0,
                partition: key.1,
                leader_epoch: partition.leader_epoch,
                partition_epoch: partition.partition_epoch,
                in_sync: set.iter().map(|&member| (member, epoch(member))).collect(),
                leader_recovery_state: LeaderRecoveryState::Recovered,
                waits_for_elr: true,
            };
            let leader = partition.leader;
            let decision = controller_core::decide_alter_partitions(
                simulation.cluster(),
                leader,
                epoch(leader),
                &[proposal],
            );
            let result = simulation
                .apply(decision.expect("its epoch"))
                .pop()
                .expect("one result");
            if let Err(controller_core::AlterPartitionError::StalePartitionEpoch { current }) =
                result
            {
                // An expansion that stays below the minimum is recorded, but not confirmed.
                let after = simulation.partition_of(&name, key.1.0);
                let minimum = simulation.min_isr(simulation.image.topic(&name).expect("known"));
                assert_eq!((current, &set), (after.partition_epoch, &after.in_sync));
                assert!(partition.in_sync.len() < set.len() && set.len() < minimum);
                assert!(!partition.eligible_leaders.is_empty());
                return;
            }
            assert!(
                matches!(
                    result,
                    Ok(_) | Err(controller_core::AlterPartitionError::NewLeaderElected { .. })
                ),
                "{name}: {result:?}"
            );
        });
    }

    fn random_broker_event(&mut self) {
        let broker =
            i32::try_from(self.random.next_below(BROKER_COUNT as usize)).expect("small") + 1;
        let registered = self.simulation.image.broker(id(broker)).cloned();
        let lost = |holders: &mut BTreeMap<PartitionKey, BTreeSet<BrokerId>>| {
            holders.values_mut().for_each(|holders| {
                holders.remove(&id(broker));
            });
        };
        match (registered, self.random.next_below(6)) {
            (None, _) => {
                lost(&mut self.complete_replicas);
                self.run_step(|simulation, _| {
                    simulation.start_broker(broker, None);
                });
                self.run_step(|simulation, _| {
                    simulation.unfence(broker);
                });
            }
            (Some(registration), 0 | 1) if !registration.fenced => {
                self.run_step(|simulation, rng| {
                    let other =
                        i32::try_from(rng.next_below(BROKER_COUNT as usize)).expect("small") + 1;
                    simulation.fence(&if rng.one_in(4) {
                        vec![broker, other]
                    } else {
                        vec![broker]
                    });
                })
            }
            (Some(registration), 2) if !registration.fenced => self.run_step(|simulation, _| {
                let mut stop = simulation.heartbeat_request(broker);
                stop.wants_shutdown = true;
                simulation.heartbeat(&stop, all_caught_up());
            }),
            (Some(_), 3) => {
                // The broker loses its unflushed data. The controller learns this only when it
                // registers.
                self.run_step(|simulation, _| simulation.fence(&[broker]));
                lost(&mut self.complete_replicas);
                self.run_step(|simulation, _| {
                    simulation.start_broker(broker, None);
                });
                self.run_step(|simulation, _| {
                    simulation.unfence(broker);
                });
            }
            (Some(_), 4) if self.random.one_in(8) => self.run_step(|simulation, _| {
                let decision =
                    controller_core::decide_unregister_broker(simulation.cluster(), id(broker));
                simulation.apply(decision.expect("it is registered"));
            }),
            _ => self.run_step(|simulation, _| simulation.restart_cleanly(broker)),
        }
        if self.random.one_in(2) {
            self.run_step(|simulation, _| simulation.time_out_recoveries());
        }
    }

    fn random_topic_event(&mut self) {
        let names: Vec<_> = self
            .simulation
            .image
            .topics()
            .iter()
            .map(|topic| topic.name.to_string())
            .collect();
        match self.random.next_below(5) {
            0 if names.len() < 6 => self.run_step(|simulation, rng| {
                let topic = NewTopic {
                    name: format!("t{}", rng.next_below(8)),
                    id: simulation.topic_id(),
                    partition_count: Some(i32::try_from(rng.next_below(4)).expect("small") + 1),
                    replication_factor: Some(i16::try_from(rng.next_below(4)).expect("small") + 1),
                    configs: vec![(
                        "unclean.leader.election.enable".into(),
                        Some(rng.one_in(4).to_string()),
                    )],
                    seed: rng.next(),
                    ..NewTopic::default()
                };
                let decision = decide_create_topics(simulation.cluster(), &[topic], false);
                simulation.apply(decision);
            }),
            1 if self.random.one_in(5) => self.run_step(|simulation, rng| {
                let deleted = rng
                    .pick(&names)
                    .and_then(|name| simulation.image.topic(name))
                    .map(|topic| topic.id);
                let decision = decide_delete_topics(simulation.cluster(), deleted.as_slice());
                simulation.apply(decision);
            }),
            2 => self.run_step(|simulation, rng| {
                let Some(topic) = rng.pick(&names).cloned() else {
                    return;
                };
                let minimum = Some((rng.next_below(4) + 1).to_string());
                let resource = if rng.one_in(3) {
                    ConfigResource::all_brokers()
                } else {
                    ConfigResource::topic(&topic)
                };
                let keys = vec![(
                    "min.insync.replicas".to_owned(),
                    ConfigOperation::Set(minimum),
                )];
                let alteration = ConfigAlteration { resource, keys };
                let decision = decide_incremental_alter_configs(
                    simulation.cluster(),
                    &[alteration],
                    AlterOptions::default(),
                );
                simulation
                    .apply(decision)
                    .into_iter()
                    .for_each(|result| result.expect("it may be set"));
            }),
            3 if self.random.one_in(4) => self.run_step(|simulation, rng| {
                let Some(topic) = rng.pick(&names).cloned() else {
                    return;
                };
                let count = i32::try_from(
                    simulation
                        .image
                        .topic(&topic)
                        .expect("it exists")
                        .partition_count(),
                );
                let count = count.expect("small") + 1;
                let more = NewPartitions {
                    topic,
                    count,
                    seed: rng.next(),
                    ..NewPartitions::default()
                };
                let decision = decide_create_partitions(simulation.cluster(), &[more], false);
                simulation.apply(decision);
            }),
            _ => self.run_step(|simulation, rng| {
                let decision = match rng.next_below(4) {
                    0 => {
                        decide_preferred_leaders(simulation.cluster(), &Connectivity::default(), 3)
                    }
                    1 => decide_leaders_for_leaderless(simulation.cluster(), 3),
                    2 => {
                        let all = PartitionsToElect::All;
                        let decision = decide_elect_leaders(
                            simulation.cluster(),
                            ElectionType::Preferred,
                            &all,
                        );
                        simulation.apply(decision);
                        return;
                    }
                    _ => return,
                };
                simulation.apply(decision);
            }),
        }
    }

    fn reassign(&mut self) {
        let partitions = self.partitions();
        let Some((topic, key, _)) = self.random.pick(&partitions).cloned() else {
            return;
        };
        self.run_step(|simulation, rng| {
            let mut brokers: Vec<_> = simulation.image.brokers().keys().copied().collect();
            rng.shuffle(&mut brokers);
            brokers.truncate(rng.next_below(4) + 1);
            let replicas = (!rng.one_in(3)).then_some(brokers);
            let target = ReassignmentTarget {
                topic,
                partition: key.1,
                replicas,
            };
            let decision = decide_alter_reassignments(simulation.cluster(), &[target], true);
            simulation.apply(decision);
        });
    }
}

fn run(seed: u64) -> History {
    let simulation = Simulation::with_brokers(BROKER_COUNT);
    let holders = BTreeMap::new();
    let rng = Random(seed);
    let mut history = History {
        simulation,
        random: rng,
        complete_replicas: holders,
        unclean_elections: 0,
        elr_elections: 0,
        commits: 0,
        reassignment_count: 0,
    };
    history.run_step(|simulation, _| simulation.create_topic("first", &[1, 2, 3], 2));
    for _ in 0..STEPS {
        match history.random.next_below(10) {
            0..3 => history.random_broker_event(),
            3..6 => history.propose_random_isr(),
            6 => history.reassign(),
            7 => history.random_topic_event(),
            _ => history.commit(),
        }
    }
    history
}

#[test]
fn isr_and_elr_always_hold_all_committed_records() {
    let (mut unclean, mut elected_from_eligible, mut commits, mut reassigned) = (0, 0, 0, 0);
    for seed in 0..SEED_COUNT {
        let outcome = std::panic::catch_unwind(|| run(seed));
        let history = outcome.unwrap_or_else(|payload| {
            eprintln!("seed {seed}");
            std::panic::resume_unwind(payload)
        });
        unclean += history.unclean_elections;
        elected_from_eligible += history.elr_elections;
        commits += history.commits;
        reassigned += history.reassignment_count;
    }
    // Check that the histories exercised the risky paths.
    assert!(unclean > 20, "{unclean} unclean elections");
    assert!(
        elected_from_eligible > 100,
        "{elected_from_eligible} elections from the eligible leaders"
    );
    assert!(
        commits > 1_000 && reassigned > 50,
        "{commits} commits, {reassigned} reassignments done"
    );
}

#[test]
fn same_seed_produces_same_history() {
    let (left, right) = (run(3), run(3));
    assert_eq!(
        left.simulation.image.to_records(),
        right.simulation.image.to_records()
    );
    assert_eq!(left.simulation.next_offset, right.simulation.next_offset);
}

#[test]
fn partitions_with_isr_or_elr_get_leader_when_all_brokers_return() {
    for seed in SEED_COUNT..SEED_COUNT + SEED_COUNT / 2 {
        let mut history = run(seed);
        for broker in 1..=BROKER_COUNT {
            history.run_step(|simulation, _| match simulation.image.broker(id(broker)) {
                Some(_) => simulation.restart_cleanly(broker),
                None => simulation.restart_uncleanly(broker),
            });
        }
        for (name, key, partition) in history.partitions() {
            let has_candidate =
                !partition.eligible_leaders.is_empty() || !partition.in_sync.is_empty();
            assert!(
                partition.has_leader() || !has_candidate,
                "seed {seed}: {name} {key:?}: {partition:?}"
            );
        }
    }
}
