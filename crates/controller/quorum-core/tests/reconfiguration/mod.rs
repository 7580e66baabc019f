//! Scenarios and seeded fault histories in which the voters change.

use quorum_core::{ChangeError, Quorum, State, VoterChange, VoterSet};
use types::BrokerId;

use crate::simulation::{Simulation, offset};
use crate::{A, B, C, ms};

const D: BrokerId = BrokerId(4);

/// Starts all members, and waits until they have caught up with a leader.
fn started(members: i32, voters: i32, seed: u64) -> Simulation {
    let mut simulation = Simulation::dynamic(members, voters, seed);
    simulation.start_all();
    await_progress(&mut simulation);
    simulation
}

fn quorum(simulation: &Simulation, id: BrokerId) -> &Quorum {
    simulation.members[&id].quorum.as_ref().expect("it runs")
}

fn leader(simulation: &Simulation) -> BrokerId {
    simulation.leader().expect("a leader")
}

fn voter_ids(simulation: &Simulation) -> Vec<BrokerId> {
    quorum(simulation, leader(simulation))
        .voters()
        .ids()
        .collect()
}

/// Waits until a new record is committed on all running members.
fn await_progress(simulation: &mut Simulation) {
    let before = simulation.committed.len();
    for _ in 0..30 {
        if let Some(leader) = simulation.leader() {
            simulation.append(leader, 1);
        }
        simulation.run_for(ms(1_000));
        let committed = Some(offset(simulation.committed.len()));
        let mut running = simulation.members.values().flat_map(|it| &it.quorum);
        if simulation.committed.len() > before && running.all(|it| it.high_watermark() == committed)
        {
            return;
        }
    }
    panic!("no progress\n{}", simulation.describe());
}

/// Requests a change, and gives the replicas time to show that they are alive.
fn change(simulation: &mut Simulation, change: VoterChange) -> Result<(), ChangeError> {
    let since = simulation.now;
    simulation.run_for(ms(500));
    simulation.change_voters(leader(simulation), change, since)
}

fn add(simulation: &mut Simulation, id: BrokerId) -> Result<(), ChangeError> {
    change(simulation, VoterChange::Add(simulation.key(id)))
}

fn remove(simulation: &mut Simulation, id: BrokerId) -> Result<(), ChangeError> {
    change(simulation, VoterChange::Remove(simulation.key(id)))
}

#[test]
fn quorum_grows_from_one_voter_and_loses_its_first() {
    let mut simulation = started(3, 1, 1);
    assert_eq!(remove(&mut simulation, A), Err(ChangeError::LastVoter));
    assert_eq!(remove(&mut simulation, B), Err(ChangeError::NotFound));
    for id in [B, C] {
        assert_eq!(add(&mut simulation, id), Ok(()));
    }
    assert_eq!(
        add(&mut simulation, C),
        Err(ChangeError::Duplicate(simulation.key(C)))
    );
    assert_eq!(remove(&mut simulation, A), Ok(()));
    await_progress(&mut simulation);
    assert_eq!(voter_ids(&simulation), [B, C]);
    assert_eq!(quorum(&simulation, A).state(), State::Observer);
    assert_eq!(simulation.cluster_ids.len(), 1);
}

#[test]
fn changes_that_could_not_be_committed_are_rejected() {
    let mut simulation = started(4, 3, 2);
    let leader = leader(&simulation);
    let mut followers = [A, B, C].into_iter().filter(|it| *it != leader);
    let [dead, live] = [(); 2].map(|()| followers.next().expect("a follower"));
    simulation.crash(dead);
    simulation.crash(D);
    simulation.run_for(ms(1));
    assert_eq!(
        remove(&mut simulation, live),
        Err(ChangeError::NoMajority(vec![dead]))
    );
    simulation.run_for(ms(1_000));
    assert_eq!(add(&mut simulation, D), Err(ChangeError::NotFetching));
    assert_eq!(remove(&mut simulation, dead), Ok(()));
    let second = VoterChange::Remove(simulation.key(live));
    let result = simulation.change_voters(leader, second, simulation.now);
    assert_eq!(result, Err(ChangeError::ChangeInProgress));
}

#[test]
fn lagging_observer_is_not_added() {
    let mut simulation = started(2, 1, 3);
    simulation.crash(B);
    simulation.append(A, 5_000);
    simulation.run_for(ms(2_000));
    simulation.start(B);
    assert!(matches!(
        add(&mut simulation, B),
        Err(ChangeError::Lagging(1..))
    ));
}

#[test]
fn removed_leader_is_elected_again_if_only_it_has_its_removal() {
    let mut simulation = started(2, 2, 4);
    let (old, since) = (leader(&simulation), simulation.now);
    simulation.run_for(ms(500));
    simulation.isolate(old);
    let removal = VoterChange::Remove(simulation.key(old));
    assert_eq!(simulation.change_voters(old, removal, since), Ok(()));
    simulation.run_for(ms(3_000));
    assert_eq!(simulation.leader(), None);
    simulation.heal();
    await_progress(&mut simulation);
    assert_ne!(leader(&simulation), old);
}

#[test]
fn voter_that_lacks_its_own_addition_votes() {
    let mut simulation = started(3, 2, 5);
    let (old, since) = (leader(&simulation), simulation.now);
    simulation.run_for(ms(500));
    simulation.broken_links.insert((old, C));
    let addition = VoterChange::Add(simulation.key(C));
    assert_eq!(simulation.change_voters(old, addition, since), Ok(()));
    simulation.run_for(ms(100));
    simulation.isolate(old);
    assert!(!quorum(&simulation, C).is_voter());
    let has_successor = |it: &Simulation| it.leader().is_some_and(|new| new != old);
    simulation.run_until("a new leader", ms(4_000), has_successor);
}

#[test]
fn new_disk_does_not_count_as_the_old_voter() {
    let mut simulation = started(2, 2, 6);
    let leader = leader(&simulation);
    let other = if leader == A { B } else { A };
    simulation.crash(other);
    simulation.replace_disk(other);
    simulation.start(other);
    let committed = simulation.committed.len();
    simulation.run_for(ms(500));
    simulation.append(leader, 1);
    simulation.run_for(ms(10_000));
    assert_eq!(
        (simulation.leader(), simulation.committed.len()),
        (None, committed)
    );
}

#[test]
fn voter_that_missed_the_replacement_of_all_others_finds_the_leader() {
    let mut simulation = started(4, 3, 7);
    simulation.crash(C);
    await_progress(&mut simulation);
    assert_eq!(remove(&mut simulation, C), Ok(()));
    assert_eq!(add(&mut simulation, D), Ok(()));
    for id in [A, B] {
        assert_eq!(remove(&mut simulation, id), Ok(()));
        await_progress(&mut simulation);
        simulation.crash(id);
    }
    simulation.start(C);
    await_progress(&mut simulation);
    assert_eq!(quorum(&simulation, C).state(), State::Observer);
}

/// Returns whether every voter set that may take effect keeps a majority without `id`'s disk.
fn may_replace_disk(simulation: &Simulation, id: BrokerId) -> bool {
    let keeps_majority = |voters: &VoterSet| {
        let intact = voters
            .keys()
            .filter(|it| it.id != id && simulation.key(it.id) == *it);
        let intact = intact.filter(|it| simulation.members[&it.id].membership.has_voting_rights);
        intact.count() >= voters.majority()
    };
    simulation.possible_voter_sets().iter().all(keeps_majority)
}

/// Makes each member that believes itself the leader add or remove the member `id`.
fn request_random_change(simulation: &mut Simulation, id: BrokerId) -> usize {
    // A replica that was alive recently may be dead now, so a change can stay uncommitted.
    let since = simulation.now - ms(600);
    let leaders = simulation.members.iter().filter_map(|(leader, member)| {
        let quorum = member
            .quorum
            .as_ref()
            .filter(|it| it.state() == State::Leader)?;
        Some((*leader, quorum.voters().get(id)))
    });
    let mut accepted = 0;
    for (leader, existing) in Vec::from_iter(leaders) {
        let change = existing.map_or(VoterChange::Add(simulation.key(id)), VoterChange::Remove);
        accepted += usize::from(simulation.change_voters(leader, change, since).is_ok());
    }
    accepted
}

/// Changes the voters amid random faults, and returns the number of changes. The simulation checks
/// that no epoch has two leaders, and that committed records are on a majority and never change.
fn run_history(seed: u64) -> usize {
    let mut simulation = started(5, 1 + i32::try_from(seed % 4).expect("small"), seed);
    simulation.delay = ms(1 + simulation.random_below(20));
    let mut changes = 0;
    for _ in 0..120 {
        let random = BrokerId(1 + i32::try_from(simulation.random_below(5)).expect("small"));
        let prefers_leader = simulation.random_below(3) == 0;
        let id = simulation
            .leader()
            .filter(|_| prefers_leader)
            .unwrap_or(random);
        let is_running = simulation.members[&id].quorum.is_some();
        match simulation.random_below(20) {
            0 | 1 if is_running => simulation.crash(id),
            2 if is_running && may_replace_disk(&simulation, id) => {
                simulation.crash(id);
                simulation.replace_disk(id);
                // The leader must notice the loss, or it could count on the old disk in a change.
                simulation.run_for(ms(2_000));
            }
            3 | 4 => simulation.start_all(),
            5 => simulation.isolate(id),
            6 => drop(simulation.broken_links.insert((id, random))),
            7 | 8 => simulation.broken_links.clear(),
            9 => simulation.take_snapshot(id),
            10 if is_running => simulation.resign(id),
            11 | 12 => simulation.append(id, 7),
            _ => changes += request_random_change(&mut simulation, id),
        }
        let pause_max = [1, 30, 900][usize::try_from(simulation.random_below(3)).expect("small")];
        let pause = simulation.random_below(pause_max);
        simulation.run_for(ms(pause));
    }
    simulation.heal();
    simulation.start_all();
    await_progress(&mut simulation);
    assert_eq!(simulation.cluster_ids.len(), 1, "seed {seed}");
    changes
}

#[test]
#[ignore = "slow"]
fn voters_change_amid_random_faults() {
    let changes: usize = (0..300)
        .inspect(|seed| println!("seed {seed}"))
        .map(run_history)
        .sum();
    assert!(changes > 1_000, "only {changes} changes");
}
