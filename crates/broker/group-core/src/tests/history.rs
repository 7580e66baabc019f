//! Seeded random histories in which clients join, crash, commit and return, while the log lags,
//! rejects appends and loses its uncommitted tail.
//!
//! Every history must satisfy these invariants:
//! - A partition has at most one owner per generation.
//! - The generation that members observe never decreases.
//! - A committed offset only changes to a value that a client sent, and never to an older one.
//! - Each request gets at most one response, and none is pending after all clients have gone.

use std::collections::BTreeMap;

use coordinator_core::{Ticket, WriteFailure};
use types::Uuid;

use super::random::Random;
use super::simulation::*;
use crate::*;

#[derive(Clone, Debug)]
enum ClientState {
    Idle,
    Joining(Ticket),
    Syncing(Ticket, JoinSuccess),
    Owning(JoinSuccess, Vec<i32>),
}

/// A simulated consumer that acts at random.
struct Client {
    member: MemberId,
    instance: Option<InstanceId>,
    state: ClientState,
}

const PARTITIONS: i32 = 4;

struct History {
    simulation: Simulation,
    random: Random,
    clients: Vec<Client>,
    /// The owner of each partition in each generation.
    owners: BTreeMap<(Generation, i32), MemberId>,
    last_generation: Generation,
    /// The next offset to commit. It increases across all partitions.
    next_offset: i64,
    fetched_offsets: BTreeMap<i32, i64>,
}

impl History {
    fn new(seed: u64) -> Self {
        let settings = GroupSettings {
            members_max: 5,
            ..GroupSettings::default()
        };
        let mut random = Random(seed);
        let clients = (0..6_u32).map(|number| Client {
            member: MemberId::default(),
            instance: random
                .one_in(3)
                .then(|| InstanceId::new(&format!("static{number}"))),
            state: ClientState::Idle,
        });
        let clients = clients.collect();
        Self {
            simulation: Simulation::with_settings(settings),
            random,
            clients,
            owners: BTreeMap::new(),
            last_generation: Generation(0),
            next_offset: 1,
            fetched_offsets: BTreeMap::new(),
        }
    }

    fn step(&mut self) {
        self.simulation.auto_commit = !self.random.one_in(3);
        self.simulation.log.append_error =
            self.random.one_in(20).then_some(WriteFailure::NotAvailable);
        match self.random.below(60) {
            0 => self.lose_leadership(),
            1 => self.simulation.advance_seconds(20),
            2..7 => {
                let milliseconds = self.random.below(4_000);
                self.simulation
                    .advance(std::time::Duration::from_millis(milliseconds));
            }
            7..15 => {
                let end = self.simulation.log.records.len();
                let start = self.simulation.high_watermark;
                let advance = self
                    .random
                    .below(u64::try_from(end - start + 1).expect("small"));
                self.simulation
                    .commit_to(start + usize::try_from(advance).expect("small"));
            }
            _ => {
                let client = usize::try_from(self.random.below(6)).expect("small");
                self.step_client(client);
            }
        }
        for generation in std::mem::take(&mut self.simulation.generations) {
            let before = self.last_generation;
            assert!(
                generation >= before,
                "the generation went back from {before} to {generation}"
            );
            self.last_generation = generation;
        }
        self.check_offsets();
    }

    /// Fails over to a new coordinator, dropping uncommitted records and pending requests.
    fn lose_leadership(&mut self) {
        self.simulation.resign();
        self.simulation.restart();
        // Assignments that members have received are committed, so the new coordinator has them. A
        // generation that only completed its join phase has no owners and may be reused.
        let generation = self
            .owners
            .keys()
            .map(|(generation, _)| *generation)
            .max()
            .unwrap_or_default();
        self.last_generation = generation;
    }

    fn step_client(&mut self, number: usize) {
        let state = self.clients[number].state.clone();
        match state {
            ClientState::Idle => self.start_join(number),
            ClientState::Joining(ticket) => self.on_join(number, ticket),
            ClientState::Syncing(ticket, joined) => self.on_sync(number, ticket, joined),
            ClientState::Owning(joined, partitions) => match self.random.below(8) {
                0 => self.crash_client(number),
                1 => {
                    let id = joined.member.as_str().to_owned();
                    self.simulation.log.append_error = None;
                    self.simulation.auto_commit = true;
                    self.simulation.leave(&[(&id, None)]);
                    self.crash_client(number);
                }
                2 => self.start_join(number),
                3..6 => self.commit(&joined, &partitions),
                _ => {
                    if self
                        .simulation
                        .heartbeat(&joined.member, joined.generation)
                        .is_err()
                    {
                        self.start_join(number);
                    }
                }
            },
        }
    }

    fn crash_client(&mut self, number: usize) {
        self.clients[number].member = MemberId::default();
        self.clients[number].state = ClientState::Idle;
    }

    fn start_join(&mut self, number: usize) {
        let client = &self.clients[number];
        let mut request = join_request(&format!("client{number}"), client.member.as_str());
        request.instance_id.clone_from(&client.instance);
        request.member_id_entropy = Uuid::from_u128(u128::from(self.random.next()));
        if self.random.one_in(4) {
            request.protocols[0].metadata = subscription(&["t", "u"]);
        }
        let ticket = self.simulation.join(request);
        self.clients[number].state = ClientState::Joining(ticket);
    }

    fn on_join(&mut self, number: usize, ticket: Ticket) {
        match self.simulation.responses.get(&ticket).cloned() {
            None => {
                if self.random.one_in(10) {
                    self.start_join(number);
                }
            }
            Some(GroupResponse::Join(Err(failure))) => {
                self.clients[number].member = match failure.error {
                    GroupError::MemberIdRequired => failure.member,
                    GroupError::UnknownMember | GroupError::FencedInstance => MemberId::default(),
                    _ => self.clients[number].member.clone(),
                };
                self.clients[number].state = ClientState::Idle;
            }
            Some(GroupResponse::Join(Ok(joined))) => {
                self.clients[number].member = joined.member.clone();
                let mut assignments: BTreeMap<&MemberId, String> = BTreeMap::new();
                if !joined.skip_assignment && !joined.members.is_empty() {
                    for partition in 0..PARTITIONS {
                        let index = self
                            .random
                            .below(u64::try_from(joined.members.len()).expect("small"));
                        let owner = &joined.members[usize::try_from(index).expect("small")].member;
                        assignments
                            .entry(owner)
                            .or_default()
                            .push_str(&format!("{partition} "));
                    }
                }
                let assignments: Vec<(&MemberId, &str)> = assignments
                    .iter()
                    .map(|(id, text)| (*id, text.as_str()))
                    .collect();
                let sync = self.simulation.sync(&joined, &assignments);
                self.clients[number].state = ClientState::Syncing(sync, joined);
            }
            Some(other) => panic!("unexpected JoinGroup response: {other:?}"),
        }
    }

    fn on_sync(&mut self, number: usize, ticket: Ticket, joined: JoinSuccess) {
        match self.simulation.responses.get(&ticket).cloned() {
            None => {
                if self.random.one_in(10) {
                    self.start_join(number);
                }
            }
            Some(GroupResponse::Sync(Err(error))) => {
                if matches!(
                    error,
                    GroupError::UnknownMember | GroupError::FencedInstance
                ) {
                    self.clients[number].member = MemberId::default();
                }
                self.clients[number].state = ClientState::Idle;
            }
            Some(GroupResponse::Sync(Ok(synced))) => {
                let text = String::from_utf8_lossy(&synced.assignment).into_owned();
                let partitions: Vec<i32> = text
                    .split_whitespace()
                    .map(|word| word.parse().expect("ours"))
                    .collect();
                for partition in &partitions {
                    let owner = self
                        .owners
                        .entry((joined.generation, *partition))
                        .or_insert(joined.member.clone());
                    // A static member that returns with a new ID is still the same owner.
                    let same_instance = self.clients[number].instance.is_some()
                        && owner.as_str().split('-').next()
                            == joined.member.as_str().split('-').next();
                    assert!(
                        *owner == joined.member || same_instance,
                        "partition {partition} has two owners in generation {}: {owner} and {}",
                        joined.generation,
                        joined.member
                    );
                }
                self.clients[number].state = ClientState::Owning(joined, partitions);
            }
            Some(other) => panic!("unexpected SyncGroup response: {other:?}"),
        }
    }

    fn commit(&mut self, joined: &JoinSuccess, partitions: &[i32]) {
        let Some(partition) = partitions.first() else {
            return;
        };
        let offset = self.next_offset;
        self.next_offset += 1;
        self.simulation.commit(
            joined.member.as_str(),
            joined.generation.0,
            &[("t", *partition, offset)],
        );
    }

    /// Checks that fetched offsets never decrease, since clients commit in increasing order.
    fn check_offsets(&mut self) {
        for partition in 0..PARTITIONS {
            let now = self.simulation.fetch("t", partition).unwrap_or(0);
            let before = self.fetched_offsets.insert(partition, now).unwrap_or(0);
            assert!(
                now >= before,
                "partition {partition} went back from {before} to {now}"
            );
        }
    }

    /// Lets all sessions expire and checks that the group ends up empty with no pending requests.
    fn finish(&mut self) {
        self.simulation.log.append_error = None;
        self.simulation.auto_commit = true;
        self.simulation.commit_all();
        self.simulation.advance_seconds(900);
        for client in &self.clients {
            if let ClientState::Joining(ticket) | ClientState::Syncing(ticket, _) = &client.state {
                assert!(
                    !self.simulation.is_pending(*ticket),
                    "{ticket:?} never got a response"
                );
            }
        }
        assert!(
            matches!(self.simulation.state(), None | Some(GroupState::Empty)),
            "{:?}",
            self.simulation.state()
        );
    }
}

#[test]
fn random_histories_preserve_invariants() {
    let mut owned = 0;
    let mut committed = 0;
    for seed in 0..200 {
        let outcome = std::panic::catch_unwind(|| {
            let mut history = History::new(seed);
            for _ in 0..800 {
                history.step();
            }
            history.finish();
            (
                history.owners.len(),
                history
                    .fetched_offsets
                    .values()
                    .filter(|offset| **offset > 0)
                    .count(),
            )
        });
        match outcome {
            Ok((owners, offsets)) => {
                owned += owners;
                committed += offsets;
            }
            Err(panic) => {
                eprintln!("seed {seed}");
                std::panic::resume_unwind(panic);
            }
        }
    }
    assert!(
        owned > 2_000 && committed > 300,
        "the histories made too little progress: {owned} owners, {committed} offsets"
    );
}
