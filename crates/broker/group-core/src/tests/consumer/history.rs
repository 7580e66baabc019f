//! Seeded random histories in which consumers of both protocols join, leave, crash and lose
//! responses, while topics grow, appends fail and the coordinator fails over.
//!
//! Every history must satisfy these invariants:
//! - No two members of the group consume the same partition.
//! - A new coordinator loads the state that the old one has committed, from a compacted log too.
//! - The order of the records satisfies the checks of Kafka's replay.
//! - Once the faults stop, every subscribed partition gets an owner, and a further failover causes
//!   no rebalance.

use std::collections::BTreeSet;
use std::time::Duration;

use coordinator_core::WriteFailure;
use types::TopicName;

use super::clients::{Client, ClientKind};
use super::fixture::*;
use crate::tests::random::Random;
use crate::tests::simulation::*;
use crate::*;

const CLIENT_COUNT: usize = 4;

struct History {
    simulation: Simulation,
    random: Random,
    clients: Vec<Option<Client>>,
    /// Results of background jobs that the coordinator has not received yet.
    job_results: Vec<JobResult>,
    /// Whether the log still has every record that was committed.
    is_log_complete: bool,
}

impl History {
    fn new(seed: u64) -> Self {
        let mut random = Random(seed);
        let settings = GroupSettings {
            migration_policy: if random.one_in(4) {
                MigrationPolicy::Upgrade
            } else {
                MigrationPolicy::Bidirectional
            },
            ..GroupSettings::default()
        };
        let mut simulation = simulation_with_settings(3, settings);
        simulation.cluster.timing.assignment_interval = Duration::from_secs(random.below(3));
        simulation.cluster.timing.session_timeout = Duration::from_secs(15);
        simulation.cluster.is_assignment_expensive = random.one_in(3);
        simulation.set_topic("u", 2);
        Self {
            simulation,
            random,
            clients: (0..CLIENT_COUNT).map(|_| None).collect(),
            job_results: Vec::new(),
            is_log_complete: true,
        }
    }

    fn step(&mut self) {
        self.simulation.auto_commit = self.random.one_in(4);
        let failure =
            [WriteFailure::NotAvailable, WriteFailure::Rejected][self.random.index_below(2)];
        self.simulation.log.append_error = self.random.one_in(15).then_some(failure);
        let slot = self.random.index_below(CLIENT_COUNT);
        match self.random.below(200) {
            0..2 => self.fail_over(),
            2 => self.add_partition(),
            3..9 => self.restart_client(slot),
            9..12 => self.update_client(slot, Client::change_subscription),
            12..18 => self.update_client(slot, |client, _| client.lose_response()),
            18..34 => {
                let milliseconds = self.random.below(3_000);
                self.simulation.advance(Duration::from_millis(milliseconds));
            }
            34..54 => self.commit_some_batches(),
            54..60 => self.job_results.extend(self.simulation.compute_jobs()),
            60..66 => self
                .simulation
                .complete_jobs(std::mem::take(&mut self.job_results)),
            _ => self.poll_client(slot),
        }
        self.check_ownership();
    }

    fn update_client(&mut self, slot: usize, update: fn(&mut Client, &mut Random)) {
        if let Some(client) = &mut self.clients[slot] {
            update(client, &mut self.random);
        }
    }

    fn poll_client(&mut self, slot: usize) {
        if let Some(client) = &mut self.clients[slot] {
            client.poll(&mut self.simulation, &mut self.random);
        }
    }

    /// Stops a client, and usually starts one of a random kind. The first slot is a static member.
    fn restart_client(&mut self, slot: usize) {
        if let Some(client) = self.clients[slot].take()
            && !self.random.one_in(4)
        {
            client.leave(&mut self.simulation);
        }
        let instance = (slot == 0).then(|| InstanceId::new("static"));
        let kind = match self.random.below(5) {
            0 => return,
            1 | 2 => ClientKind::Consumer,
            3 if instance.is_none() => ClientKind::Cooperative,
            _ => ClientKind::Eager,
        };
        self.clients[slot] = Some(Client::start(kind, instance, &mut self.random));
    }

    fn add_partition(&mut self) {
        let topic = ["t", "u", "t2"][self.random.index_below(3)];
        let count = self
            .simulation
            .cluster
            .topics
            .get(topic)
            .map_or(0, |topic| topic.1);
        self.simulation.set_topic(topic, count + 1);
        // Only its leader can make a classic group react, and any client may be the leader.
        for client in self.clients.iter_mut().flatten() {
            client.must_resend_state |= client.kind != ClientKind::Consumer;
        }
    }

    fn commit_some_batches(&mut self) {
        let ends = &self.simulation.log.batch_ends;
        let first = ends.partition_point(|end| *end <= self.simulation.high_watermark);
        if first < ends.len() {
            let end = ends[first + self.random.index_below(ends.len() - first)];
            self.simulation.commit_to(end);
        }
    }

    fn fail_over(&mut self) {
        let simulation = &mut self.simulation;
        let describe = |groups: &Groups| groups.describe_consumer_group(&GROUP.into()).ok();
        let before = describe(simulation.groups());
        simulation.resign();
        self.job_results.clear();
        if self.is_log_complete {
            check_kafka_replay(&simulation.log.records);
        }
        if self.random.one_in(2) {
            simulation.restart();
        } else {
            let end = self.random.index_below(simulation.high_watermark + 1);
            simulation.restart_compacted(end, self.random.one_in(2));
            self.is_log_complete = false;
        }
        assert_eq!(describe(simulation.groups()), before);
    }

    /// Checks that no partition has two owners, after taking the partitions from clients that the
    /// coordinator has given up on. It can only fence their commits.
    fn check_ownership(&mut self) {
        let groups = self.simulation.groups();
        let classic = groups.visible_classic_group(&GROUP.into());
        let consumer = groups.describe_consumer_group(&GROUP.into()).ok();
        let consumers = consumer.iter().flat_map(|group| &group.members);
        let consumers: BTreeSet<&MemberId> = consumers.map(|member| &member.member).collect();
        let latest_classic = groups.groups.get(&GROUP.into());
        let mut owned = Assignment::new();
        for client in self.clients.iter_mut().flatten() {
            let is_member = consumers.contains(&client.member)
                || classic.is_some_and(|group| group.members.contains_key(&client.member));
            // A classic group completes a rebalance even if a static member is absent.
            let has_missed_rebalance = client.instance.is_some()
                && latest_classic.is_some_and(|group| {
                    group.state == GroupState::CompletingRebalance
                        && group.generation.0 > client.epoch
                });
            if !is_member || has_missed_rebalance {
                client.must_resend_state |= !client.owned.is_empty();
                client.owned = Assignment::new();
            }
            assert!(
                owned.is_disjoint(&client.owned),
                "{client:?} shares a partition"
            );
            owned = owned.union(&client.owned);
        }
    }

    fn run_without_faults(&mut self, seconds: u64) {
        self.simulation.auto_commit = true;
        self.simulation.log.append_error = None;
        self.simulation
            .complete_jobs(std::mem::take(&mut self.job_results));
        for _ in 0..seconds {
            for slot in (0..CLIENT_COUNT).chain(0..CLIENT_COUNT) {
                self.poll_client(slot);
                self.check_ownership();
            }
            self.simulation.run_jobs();
            self.simulation.advance_seconds(1);
        }
    }

    fn check_every_partition_has_owner(&self) {
        let cluster = &self.simulation.cluster;
        let mut subscribed: BTreeSet<TopicName> = BTreeSet::new();
        let mut owned_count = 0;
        for client in self.clients.iter().flatten() {
            let mut topics = client.subscribed_topics(cluster);
            for (topic, _) in client.owned.topics() {
                let name = cluster.topic_name(topic).expect("an existing topic");
                assert!(
                    topics.contains(&name),
                    "{client:?} does not subscribe to {name}"
                );
            }
            subscribed.append(&mut topics);
            owned_count += client.owned.len();
        }
        let counts = subscribed.iter().map(|topic| cluster.topics[topic].1);
        assert_eq!(owned_count, counts.sum::<usize>(), "{:#?}", self.clients);
    }

    fn client_epochs(&self) -> Vec<i32> {
        self.clients
            .iter()
            .flatten()
            .map(|client| client.epoch)
            .collect()
    }
}

/// Checks the conditions under which Kafka refuses to load a log.
fn check_kafka_replay(records: &[GroupRecord]) {
    let mut live: BTreeSet<String> = BTreeSet::new();
    for record in records {
        let (key, is_tombstone) = key_and_is_tombstone(record);
        let has_prefix = |prefix: &str| live.iter().any(|key| key.starts_with(prefix));
        let (record_type, member) = key.split_once(' ').unwrap_or((&key, ""));
        let is_valid = match (record_type, is_tombstone) {
            ("2", _) => live.iter().all(|key| key == "2"),
            _ if live.contains("2") => false,
            ("3", true) => live.iter().all(|key| key == "3"),
            ("5", true) => ["7", "8"]
                .iter()
                .all(|t| !live.contains(&format!("{t} {member}"))),
            ("6", true) => !has_prefix("7"),
            _ => true,
        };
        assert!(is_valid, "{record:?} follows {live:?}");
        if is_tombstone {
            live.remove(&key);
        } else {
            live.insert(key);
        }
    }
}

fn run_history(seed: u64) {
    let mut history = History::new(seed);
    for _ in 0..600 {
        history.step();
    }
    history.run_without_faults(60);
    history.check_every_partition_has_owner();
    let epochs = history.client_epochs();
    history.fail_over();
    history.run_without_faults(20);
    assert_eq!(history.client_epochs(), epochs);
}

#[test]
fn random_histories_keep_one_owner_per_partition_and_converge() {
    for seed in 0..100 {
        let result = std::panic::catch_unwind(|| run_history(seed));
        assert!(result.is_ok(), "seed {seed} failed");
    }
}
