//! Scenario tests and seeded fault histories for the quorum protocol.

mod exhaustive;
mod invalid_input;
mod reconfiguration;
mod second_quorum;
mod simulation;

use std::collections::BTreeSet;
use std::time::Duration;

use quorum_core::{
    Action, ElectionState, Failure, LogPosition, LogView, Membership, Quorum, QuorumSettings,
    Request, Response, State, VoteResponse, VoterSet,
};
use simulation::Simulation;
use types::{BrokerId, Instant, LeaderEpoch, Offset};

const A: BrokerId = BrokerId(1);
const B: BrokerId = BrokerId(2);
const C: BrokerId = BrokerId(3);

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn bootstrapped_quorum(voters: i32, seed: u64) -> Simulation {
    let mut simulation = Simulation::new(voters, seed);
    simulation.start_all();
    simulation.run_until("a first leader", ms(3_000), |simulation| {
        simulation.leader().is_some()
    });
    simulation.run_until(
        "all voters have joined the quorum",
        ms(3_000),
        |simulation| {
            simulation.members.values().all(|member| {
                member.membership.is_cluster_id_committed && member.membership.has_voting_rights
            })
        },
    );
    simulation
}

fn commit_one_record(simulation: &mut Simulation, description: &str) {
    let leader = simulation.leader().expect("a leader");
    let target = simulation.committed.len() + 1;
    simulation.append(leader, 1);
    simulation.run_until(description, ms(5_000), |simulation| {
        simulation.committed.len() >= target
    });
}

/// Returns whether Kafka could start on every member's files. Kafka resumes as a candidate if the
/// member voted for itself and stored no leader, and then exits if the log has records of that
/// epoch.
fn kafka_could_start(simulation: &Simulation) -> bool {
    simulation.members.iter().all(|(id, member)| {
        let stored = member.election;
        let is_candidate = stored.leader.is_none() && stored.voted.is_some_and(|it| it.id == *id);
        !is_candidate || member.log.end().epoch < stored.epoch
    })
}

#[test]
fn leader_persists_its_id_so_kafka_can_start_from_its_files() {
    let mut simulation = bootstrapped_quorum(3, 12);
    commit_one_record(&mut simulation, "a commit");
    let leader = simulation.leader().expect("a leader");
    assert_eq!(simulation.members[&leader].election.leader, Some(leader));
    simulation.resign(leader);
    assert!(kafka_could_start(&simulation));
}

#[test]
fn single_voter_elects_itself_immediately() {
    let mut simulation = Simulation::new(1, 1);
    simulation.start_all();
    simulation.run_for(ms(10));
    assert_eq!(simulation.leader(), Some(A));
    commit_one_record(&mut simulation, "a commit");
    simulation.crash(A);
    simulation.start(A);
    simulation.run_for(ms(10));
    assert_eq!(simulation.leader(), Some(A));
    assert!(
        simulation.committed.len() >= 3,
        "expected two leader change records and one data record"
    );
}

#[test]
fn bootstrapping_new_quorum_requires_all_voters() {
    let mut simulation = Simulation::new(3, 2);
    simulation.start(A);
    simulation.start(B);
    simulation.run_for(ms(5_000));
    assert_eq!(simulation.leader(), None, "the third might hold records");
    simulation.start(C);
    simulation.run_until("a leader", ms(2_000), |simulation| {
        simulation.leader().is_some()
    });
    simulation.run_for(ms(1_000));
    let ids: std::collections::BTreeSet<_> = simulation
        .members
        .values()
        .map(|member| member.membership.cluster_id.clone())
        .collect();
    assert_eq!(ids.len(), 1);
}

#[test]
fn connection_refused_triggers_fast_leader_failover() {
    let mut simulation = bootstrapped_quorum(3, 3);
    let leader = simulation.leader().expect("a leader");
    commit_one_record(&mut simulation, "a commit");
    simulation.run_for(ms(300));
    simulation.crash(leader);
    let crashed_at = simulation.now;
    simulation.run_until("another leader", ms(200), |simulation| {
        simulation.leader().is_some()
    });
    assert!(
        simulation.now.since(crashed_at) < ms(150),
        "after {:?}",
        simulation.now.since(crashed_at)
    );
    commit_one_record(&mut simulation, "a commit by the new leader");
    simulation.start(leader);
    simulation.run_until("the old one follows", ms(3_000), |simulation| {
        simulation.members[&leader].log.entries
            == simulation.members[&simulation.leader().expect("one")]
                .log
                .entries
    });
}

#[test]
fn isolated_leader_is_replaced_and_resigns() {
    let mut simulation = bootstrapped_quorum(3, 4);
    let leader = simulation.leader().expect("a leader");
    simulation.isolate(leader);
    simulation.run_until("another leader", ms(2_500), |simulation| {
        simulation.leader().is_some_and(|other| other != leader)
    });
    simulation.run_until("the old one steps down", ms(2_000), |simulation| {
        simulation.members[&leader].established_epoch.is_none()
    });
    simulation.heal();
    commit_one_record(&mut simulation, "a commit");
}

#[test]
fn voter_partitioned_from_leader_cannot_force_election() {
    let mut simulation = bootstrapped_quorum(3, 5);
    let leader = simulation.leader().expect("a leader");
    let epoch = simulation.members[&leader].established_epoch;
    let other = [A, B, C]
        .into_iter()
        .find(|&voter| voter != leader)
        .expect("another");
    // The voter keeps requesting pre-votes, but the third voter still reaches the leader and
    // rejects them.
    simulation.broken_links.insert((leader, other));
    simulation.broken_links.insert((other, leader));
    simulation.run_for(ms(5_000));
    assert_eq!(
        simulation.members[&leader].established_epoch, epoch,
        "the leader stays"
    );
    simulation.heal();
    simulation.run_for(ms(2_000));
    let quorum = simulation.members[&other].quorum.as_ref().expect("it runs");
    assert_eq!(
        (quorum.state(), quorum.leader()),
        (State::Follower, Some(leader))
    );
}

#[test]
fn isolated_leader_never_commits_its_records() {
    let mut simulation = bootstrapped_quorum(3, 6);
    let leader = simulation.leader().expect("a leader");
    commit_one_record(&mut simulation, "a commit");
    simulation.isolate(leader);
    let before = simulation.committed.len();
    simulation.append(leader, 7);
    simulation.run_until("another leader", ms(3_000), |simulation| {
        simulation.leader().is_some_and(|other| other != leader)
    });
    assert_eq!(
        simulation.committed.len(),
        before + 1,
        "only the new leader's first record is committed"
    );
    simulation.heal();
    simulation.run_until("the logs agree", ms(4_000), |simulation| {
        let first = &simulation.members[&A].log.entries;
        simulation
            .members
            .values()
            .all(|member| member.log.entries == *first)
    });
}

#[test]
fn wiped_voter_cannot_vote_until_it_has_caught_up() {
    let mut simulation = bootstrapped_quorum(3, 7);
    let leader = simulation.leader().expect("a leader");
    simulation.append(leader, 20);
    simulation.run_for(ms(500));
    let others: Vec<_> = [A, B, C]
        .into_iter()
        .filter(|&voter| voter != leader)
        .collect();
    // One follower misses the last records, the other loses its disk, and the leader, which now has
    // the only copy, crashes.
    simulation.isolate(others[0]);
    simulation.append(leader, 5);
    simulation.run_for(ms(200));
    let committed = simulation.committed.len();
    simulation.crash(others[1]);
    simulation.wipe(others[1]);
    simulation.crash(leader);
    simulation.heal();
    simulation.start(others[1]);
    simulation.run_for(ms(10_000));
    assert_eq!(
        simulation.leader(),
        None,
        "the remaining voters may lack committed records"
    );
    simulation.start(leader);
    simulation.run_until("a leader that has it all", ms(3_000), |simulation| {
        simulation.leader().is_some()
    });
    assert!(simulation.committed.len() >= committed);
    simulation.run_until(
        "the wiped voter regains its voting rights",
        ms(3_000),
        |simulation| simulation.members[&others[1]].membership.has_voting_rights,
    );
}

#[test]
fn voter_with_lost_log_prevents_new_cluster_bootstrap() {
    for with_data in [vec![A, B, C], vec![B], vec![C]] {
        let mut simulation = bootstrapped_quorum(3, 7);
        simulation.run_for(ms(500));
        for id in [A, B, C] {
            simulation.crash(id);
            simulation.wipe(id);
        }
        simulation.members_with_data = with_data.iter().copied().collect();
        simulation.start_all();
        simulation.run_for(ms(10_000));
        assert_eq!(simulation.leader(), None, "{with_data:?}");
    }
    // If the other voters still have the log, such a node catches up and regains its voting rights.
    let mut simulation = bootstrapped_quorum(3, 7);
    let leader = simulation.leader().expect("a leader");
    simulation.append(leader, 20);
    simulation.run_for(ms(500));
    let member = if leader == A { B } else { A };
    simulation.crash(member);
    simulation.wipe(member);
    simulation.members_with_data = BTreeSet::from([member]);
    simulation.start(member);
    simulation.run_until(
        "the wiped voter regains its voting rights",
        ms(3_000),
        |simulation| simulation.members[&member].membership.has_voting_rights,
    );
    simulation.crash(leader);
    simulation.run_until("another leader", ms(5_000), |simulation| {
        simulation.leader().is_some()
    });
}

#[test]
fn lagging_follower_catches_up_from_snapshot() {
    let mut simulation = bootstrapped_quorum(3, 8);
    let leader = simulation.leader().expect("a leader");
    let other = [A, B, C]
        .into_iter()
        .find(|&voter| voter != leader)
        .expect("another");
    simulation.crash(other);
    for _ in 0..5 {
        commit_one_record(&mut simulation, "a commit");
    }
    simulation.take_snapshot(leader);
    simulation.start(other);
    simulation.run_until("it has caught up", ms(3_000), |simulation| {
        simulation.members[&other].log.entries == simulation.members[&leader].log.entries
            && simulation.members[&other].log.start > 0
    });
}

#[test]
fn follower_with_diverging_log_does_not_count_towards_commit() {
    let mut simulation = bootstrapped_quorum(3, 10);
    let leader = simulation.leader().expect("a leader");
    simulation.isolate(leader);
    simulation.append(leader, 30);
    simulation.run_until("another leader", ms(3_000), |simulation| {
        simulation.leader().is_some_and(|other| other != leader)
    });
    let other = simulation.leader().expect("another");
    let third = [A, B, C]
        .into_iter()
        .find(|&voter| voter != leader && voter != other);
    simulation.run_until("the old one steps down", ms(3_000), |simulation| {
        simulation.members[&leader].established_epoch.is_none()
    });
    commit_one_record(&mut simulation, "a commit by the new leader");
    simulation.take_snapshot(other);
    simulation.crash(third.expect("a third"));
    simulation.heal();
    for _ in 0..500 {
        simulation.append(other, 1);
        simulation.run_for(ms(1));
    }
    simulation.run_until(
        "the old leader gives up its records",
        ms(3_000),
        |simulation| {
            simulation.members[&leader].log.entries == simulation.members[&other].log.entries
        },
    );
}

#[test]
fn vote_request_with_maximum_epoch_is_rejected() {
    let mut simulation = bootstrapped_quorum(3, 11);
    let leader = simulation.leader().expect("a leader");
    for pre_vote in [true, false] {
        let response = simulation.send_vote_request(leader, B, i32::MAX, pre_vote);
        assert!(!response.granted && response.error.is_some());
    }
    commit_one_record(&mut simulation, "a commit");
}

#[test]
fn resigning_leader_is_replaced_quickly() {
    let mut simulation = bootstrapped_quorum(3, 9);
    let leader = simulation.leader().expect("a leader");
    commit_one_record(&mut simulation, "a commit");
    simulation.run_for(ms(100));
    simulation.resign(leader);
    let resigned = simulation.now;
    simulation.run_until("another leader", ms(300), |simulation| {
        simulation.leader().is_some_and(|other| other != leader)
    });
    assert!(
        simulation.now.since(resigned) < ms(150),
        "after {:?}",
        simulation.now.since(resigned)
    );
    commit_one_record(&mut simulation, "a commit");
}

/// Injects random faults, then heals them. Checks that no committed record is lost, no epoch has
/// two leaders, and the quorum makes progress afterwards.
fn run_history(voters: i32, seed: u64) {
    let mut simulation = Simulation::new(voters, seed);
    simulation.start_all();
    simulation.delay = ms(1 + simulation.random_below(20));
    for _ in 0..60 {
        let count = u64::try_from(voters).expect("small");
        let id = BrokerId(1 + i32::try_from(simulation.random_below(count)).expect("small"));
        match simulation.random_below(12) {
            0 | 1 if simulation.members[&id].quorum.is_some() => simulation.crash(id),
            2 if simulation.members[&id].quorum.is_some() => {
                let others = simulation.members.iter().filter(|(other, _)| **other != id);
                let all_intact = others
                    .clone()
                    .all(|(_, member)| member.membership.has_voting_rights);
                simulation.crash(id);
                // Wipe a disk only if a majority keeps its state.
                if all_intact && voters > 2 {
                    simulation.wipe(id);
                }
            }
            3..=5 if simulation.members[&id].quorum.is_none() => simulation.start(id),
            6 => simulation.isolate(id),
            7 => simulation.broken_links.clear(),
            8 => simulation.drop_per_mille = simulation.random_below(200),
            9 => simulation.take_snapshot(id),
            _ => {
                let count = 1 + usize::try_from(simulation.random_below(12)).expect("small");
                if let Some(leader) = simulation.leader() {
                    simulation.append(leader, count);
                }
            }
        }
        let pause = simulation.random_below(700);
        simulation.run_for(ms(pause));
        assert!(kafka_could_start(&simulation), "{}", simulation.describe());
    }
    simulation.heal();
    simulation.start_all();
    let target = simulation.committed.len() + 1;
    simulation.run_until("a leader after the faults", ms(20_000), |simulation| {
        simulation.leader().is_some()
    });
    let leader = simulation.leader().expect("a leader");
    simulation.append(leader, 3);
    simulation.run_until("progress after the faults", ms(10_000), |simulation| {
        let is_caught_up = simulation.members.values().all(|member| {
            let quorum = member.quorum.as_ref().expect("it runs");
            quorum
                .high_watermark()
                .is_some_and(|mark| mark == simulation::offset(simulation.committed.len()))
        });
        simulation.committed.len() >= target && is_caught_up
    });
    assert!(
        simulation.cluster_ids.len() <= 1,
        "one cluster id: {:?}",
        simulation.cluster_ids
    );
}

#[test]
fn three_voters_survive_random_faults() {
    for seed in 0..150 {
        run_history(3, seed);
    }
}

#[test]
fn five_voters_survive_random_faults() {
    for seed in 1_000..1_060 {
        run_history(5, seed);
    }
}

#[test]
fn single_voter_survives_random_faults() {
    for seed in 2_000..2_030 {
        run_history(1, seed);
    }
}

struct SingleRecordLog;

impl LogView for SingleRecordLog {
    fn start(&self) -> Offset {
        Offset::ZERO
    }

    fn end(&self) -> LogPosition {
        LogPosition {
            epoch: LeaderEpoch(1),
            offset: Offset(1),
        }
    }

    fn flushed_end(&self) -> Offset {
        Offset(1)
    }

    fn committed(&self) -> LogPosition {
        self.end()
    }

    fn epoch_end(&self, _: LeaderEpoch) -> Option<LogPosition> {
        Some(self.end())
    }

    fn latest_snapshot(&self) -> Option<LogPosition> {
        None
    }

    fn voter_sets(&self) -> &[(Offset, VoterSet)] {
        &[]
    }
}

/// Creates one of three voters, with a [`SingleRecordLog`] and no known leader.
fn standalone_voter(
    now: Instant,
    election_backoff_max: Duration,
    retry_backoff: Duration,
) -> Quorum {
    let settings = QuorumSettings {
        node: C,
        directory: types::DirectoryId::from_u128(1_000),
        voters: VoterSet::of_ids([A, B, C]),
        bootstrap_servers: Vec::new(),
        election_timeout: ms(500),
        election_backoff_max,
        fetch_timeout: ms(1_000),
        retry_backoff,
        proposed_cluster_id: "cluster".to_owned(),
        may_bootstrap: true,
        seed: 7,
    };
    let election = ElectionState {
        epoch: LeaderEpoch(1),
        ..ElectionState::default()
    };
    let membership = Membership {
        has_voting_rights: true,
        ..Membership::default()
    };
    Quorum::new(settings, election, membership, &SingleRecordLog, now)
}

/// Returns the backoffs of a candidate that repeatedly wins the pre-vote and loses the vote.
fn backoffs_after_losses(longest: Duration) -> Vec<Duration> {
    let mut now = Instant(1);
    let mut quorum = standalone_voter(now, longest, ms(20));
    let mut pauses = Vec::new();
    while pauses.len() < 8 {
        let mut actions = Vec::new();
        now = quorum.next_deadline().max(now);
        quorum.tick(now, &SingleRecordLog, &mut actions);
        while !actions.is_empty() {
            let mut next = Vec::new();
            for action in actions {
                let Action::Send { tag, request, .. } = action else {
                    continue;
                };
                let Request::Vote(vote) = request else {
                    continue;
                };
                let was_candidate = quorum.state() == State::Candidate;
                let response = Response::Vote(VoteResponse {
                    epoch: vote.epoch,
                    leader: None,
                    granted: vote.pre_vote,
                    error: None,
                });
                quorum.on_response(now, tag, &response, &SingleRecordLog, &mut next);
                if was_candidate && quorum.state() != State::Candidate {
                    pauses.push(quorum.next_deadline().since(now));
                }
            }
            actions = next;
        }
    }
    pauses
}

#[test]
fn election_backoff_grows_up_to_its_limit() {
    let pauses = backoffs_after_losses(ms(60_000));
    let longest = |pauses: &[Duration]| pauses.iter().max().copied();
    assert!(longest(&pauses[..2]) < longest(&pauses[5..]), "{pauses:?}");
    assert!(longest(&pauses[5..]) > Some(ms(1_000)), "{pauses:?}");
    let pauses = backoffs_after_losses(ms(300));
    assert!(longest(&pauses) <= Some(ms(300)), "{pauses:?}");
    assert_eq!(backoffs_after_losses(ms(0)), [ms(0); 8]);
}

/// Returns the intervals between vote requests to a voter that refuses connections.
fn vote_retry_intervals(retry_backoff: Duration) -> Vec<Duration> {
    let mut now = Instant(1);
    let mut quorum = standalone_voter(now, ms(1_000), retry_backoff);
    let mut request_times: Vec<Instant> = Vec::new();
    while request_times.len() < 4 {
        let mut actions = Vec::new();
        now = quorum.next_deadline().max(now);
        quorum.tick(now, &SingleRecordLog, &mut actions);
        for action in actions {
            let Action::Send { to, tag, .. } = action else {
                continue;
            };
            let mut none = Vec::new();
            quorum.on_failure(now, tag, Failure::Refused, &SingleRecordLog, &mut none);
            if to == A {
                request_times.push(now);
            }
        }
    }
    let pairs = request_times.iter().zip(&request_times[1..]);
    pairs.map(|(one, next)| next.since(*one)).collect()
}

#[test]
fn failed_vote_request_is_retried_after_backoff() {
    for pause in [ms(20), ms(90)] {
        assert_eq!(vote_retry_intervals(pause), [pause; 3]);
    }
}

#[test]
fn unsupported_pre_vote_counts_as_granted() {
    let mut quorum = standalone_voter(Instant(1), ms(1_000), ms(20));
    let mut requests_vote = |failure| {
        let mut actions = Vec::new();
        let now = quorum.next_deadline();
        quorum.tick(now, &SingleRecordLog, &mut actions);
        let mut next = Vec::new();
        for action in &actions {
            if let Action::Send { tag, .. } = action {
                quorum.on_failure(now, *tag, failure, &SingleRecordLog, &mut next);
            }
        }
        next.iter().any(|action| {
            matches!(action, Action::Send { request: Request::Vote(vote), .. } if !vote.pre_vote)
        })
    };
    assert!(!requests_vote(Failure::Refused));
    assert!(requests_vote(Failure::Unsupported));
}

#[test]
fn late_fetch_response_does_not_cancel_the_election_after_a_resignation() {
    let (now, log, epoch) = (Instant(1), &SingleRecordLog, LeaderEpoch(1));
    let mut quorum = standalone_voter(now, ms(1_000), ms(20));
    let mut actions = Vec::new();
    let begin = quorum_core::BeginQuorumEpochRequest {
        cluster_id: Some("cluster".to_owned()),
        voter_directory: types::DirectoryId::ZERO,
        leader: A,
        epoch,
    };
    quorum.on_begin_quorum_epoch(now, &begin, log, &mut actions);
    let fetch = actions.iter().find_map(|action| match action {
        Action::Send {
            tag,
            request: Request::Fetch(_),
            ..
        } => Some(*tag),
        _ => None,
    });
    let end = quorum_core::EndQuorumEpochRequest {
        cluster_id: None,
        leader: A,
        epoch,
        preferred_successors: vec![quorum.settings().key()],
    };
    quorum.on_end_quorum_epoch(now, &end, log, &mut Vec::new());
    assert_eq!(quorum.state(), State::Prospective);
    let response = Response::Fetch(quorum_core::FetchResponse {
        epoch,
        leader: Some(A),
        error: None,
        high_watermark: None,
        diverging: None,
        snapshot: None,
        has_records: false,
    });
    quorum.on_response(
        now,
        fetch.expect("a fetch"),
        &response,
        log,
        &mut Vec::new(),
    );
    assert_eq!(quorum.state(), State::Prospective);
}
