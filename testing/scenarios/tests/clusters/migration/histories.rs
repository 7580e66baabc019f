//! Migrates, rolls back and finalizes amid random faults, while clients change the metadata.

use environment_sim::{Crash, Random};
use metadata_store::{MigrationCommand, MigrationPhase as Phase};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::delete_topics::DeleteTopicsRequest;
use scenarios::{Fixture, PendingRequest, create_topic_request, delete_topic_request};

use super::steps::{
    BROKERS, CONTROLLERS, assert_healthy, current_phase, reach, restart_without_zookeeper,
    start_brokers, start_quorum, submit,
};

const ROUNDS: usize = 30;

/// A topic that a client creates, and may delete once the creation is acknowledged.
struct TopicHistory {
    name: String,
    creation: PendingRequest<CreateTopicsRequest>,
    is_created: bool,
    deletion: Option<PendingRequest<DeleteTopicsRequest>>,
}

fn pick(random: &mut Random, count: usize) -> usize {
    usize::try_from(random.below(count as u64)).expect("a small number")
}

fn change_topics(fixture: &mut Fixture, topics: &mut Vec<TopicHistory>, random: &mut Random) {
    let to = pick(random, BROKERS.end);
    for topic in topics.iter_mut() {
        let response = topic.creation.response();
        topic.is_created |= response.is_some_and(|it| it.topics[0].error_code == 0);
        if topic.is_created && topic.deletion.is_none() && random.below(12) == 0 {
            let request = delete_topic_request(&topic.name);
            topic.deletion = Some(fixture.begin_send(to, 6, &request));
        }
    }
    let name = format!("topic-{}", topics.len());
    let request = CreateTopicsRequest {
        timeout_ms: 60_000,
        ..create_topic_request(&name, 1, 1)
    };
    let creation = fixture.begin_send(to, 5, &request);
    topics.push(TopicHistory {
        name,
        creation,
        is_created: false,
        deletion: None,
    });
}

fn repair(fixture: &mut Fixture) {
    fixture.heal();
    fixture.start_nodes();
}

fn inject_fault(fixture: &mut Fixture, random: &mut Random) {
    let cluster = &mut fixture.cluster;
    let leader = CONTROLLERS
        .filter_map(|it| cluster.controller(it)?.leader().1)
        .next();
    let leader = leader.filter(|_| random.below(2) == 0);
    let victim = leader.map_or(pick(random, CONTROLLERS.end), |id| {
        id.0.unsigned_abs() as usize - 1
    });
    let process = cluster.process(victim);
    let duration = std::time::Duration::from_millis(random.below(8_000));
    match random.below(8) {
        0 | 1 if cluster.controller(victim).is_some() => cluster.crash(victim, Crash::Machine),
        2 => {
            for other in (0..CONTROLLERS.end).filter(|it| *it != victim) {
                cluster
                    .simulation
                    .partition_one_way(process, cluster.process(other));
            }
        }
        3 => {
            let until = cluster.simulation.now() + duration;
            cluster.simulation.partition_from_zookeeper(process, until);
        }
        4 if cluster.controller(victim).is_some() => {
            cluster.simulation.pause(process, duration / 3)
        }
        _ => repair(fixture),
    }
}

/// Sends the operator's next request. Returns whether a rollback had completed.
fn operate(fixture: &mut Fixture, is_quorum_used: &mut bool, random: &mut Random) -> bool {
    match current_phase(fixture) {
        Some(Phase::RolledBack) if std::mem::take(is_quorum_used) => {
            start_quorum(
                fixture,
                "metadata.log.max.record.bytes.between.snapshots=2000",
            );
            return true;
        }
        None | Some(Phase::RolledBack) => {
            *is_quorum_used = submit(fixture, MigrationCommand::Migrate).is_ok()
        }
        Some(_) if random.below(3) == 0 => {
            submit(fixture, MigrationCommand::Rollback).expect("not finalized")
        }
        Some(_) => {}
    }
    false
}

/// Returns the number of rollbacks.
fn run_history(seed: u64) -> usize {
    let mut fixture = start_brokers(seed, "");
    start_quorum(&mut fixture, "");
    let mut random = fixture.cluster.simulation.random().fork(1);
    let (mut topics, mut rollbacks, mut is_quorum_used) = (Vec::new(), 0, false);
    for _ in 0..ROUNDS {
        rollbacks += usize::from(operate(&mut fixture, &mut is_quorum_used, &mut random));
        fixture.run_for_ms(random.below(250));
        change_topics(&mut fixture, &mut topics, &mut random);
        fixture.run_for_ms(random.below(30));
        inject_fault(&mut fixture, &mut random);
        fixture.run_for_ms(random.below(2_500));
    }
    repair(&mut fixture);
    fixture.run_for_ms(15_000);
    if current_phase(&fixture).is_none_or(|it| it == Phase::RolledBack) {
        start_quorum(&mut fixture, "");
    }
    reach(&mut fixture, MigrationCommand::Migrate, Phase::OnQuorum);
    if seed.is_multiple_of(2) {
        reach(&mut fixture, MigrationCommand::Finalize, Phase::Finalized);
        (0..CONTROLLERS.end).for_each(|member| restart_without_zookeeper(&mut fixture, member));
    } else {
        reach(&mut fixture, MigrationCommand::Rollback, Phase::RolledBack);
    }
    fixture.run_for_ms(3_000);
    topics.iter().for_each(|topic| check_topic(&fixture, topic));
    assert_healthy(&mut fixture);
    rollbacks
}

fn check_topic(fixture: &Fixture, topic: &TopicHistory) {
    let deletion = topic.deletion.as_ref().map(PendingRequest::response);
    let must_exist = match deletion {
        None if topic.is_created => true,
        Some(Some(response)) if response.responses[0].error_code == 0 => false,
        _ => return,
    };
    for member in BROKERS {
        let exists = fixture.broker(member).image().topic(&topic.name).is_some();
        assert_eq!(
            exists, must_exist,
            "an acknowledged change of {} is lost",
            topic.name
        );
    }
}

#[test]
#[ignore = "slow"]
fn cluster_migrates_amid_random_faults() {
    let count = std::env::var("MIGRATION_HISTORIES").map_or(8, |it| it.parse().expect("a number"));
    let rollbacks: usize = (0..count)
        .inspect(|seed| println!("seed {seed}"))
        .map(run_history)
        .sum();
    assert!(rollbacks >= 8, "only {rollbacks} rollbacks");
}
