//! Random histories in which an operator stops the cluster in any order, damages or restores disks
//! and metadata, moves the partition, starts the nodes in any order, late or with a wrong file, and
//! forces elections.
//!
//! Every acknowledged record that is still on a disk stays in the partition, unless the operator
//! has put it at risk. It must then be set aside. A cluster that looks healthy accepts writes, and
//! returns all those records.

mod branches;
mod disks;
mod groups;
mod health;
mod lost_ranges;
mod mounts;
mod partition_directories;
mod running_nodes;
mod share_groups;
mod transactions;
mod wrong_files;

use std::time::Duration;

use environment_sim::{Crash, DiskCopy};
use scenarios::{
    Fixture, Layout, TIMEOUT, TOPIC, TOPIC_RESOURCE, broker_id, member_index, produce_request,
    seeds,
};
use types::BrokerId;

use crate::ledger::{
    MONTH_MS, OLD_METADATA, REPLICAS, Setup, leader, recover, set_aside, setups, start_ledger,
    stored, try_reassign, try_write, write,
};

const ROUNDS: usize = 4;

struct History {
    fixture: Fixture,
    setup: Setup,
    is_compacted: bool,
    next_number: u8,
    /// The acknowledged records that the operator has not erased.
    acknowledged: Vec<u8>,
    /// The records up to this number may be set aside.
    at_risk_until: Option<u8>,
    months_passed: i64,
    has_accepted_loss: bool,
}

impl History {
    fn start(seed: u64, setup: Setup, is_compacted: bool) -> Self {
        let mut fixture = start_ledger(
            seed,
            setup,
            "log.retention.ms=-1\nlog.cleaner.backoff.ms=2000\n",
        );
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        if is_compacted {
            for (key, value) in [
                ("cleanup.policy", "compact"),
                ("min.cleanable.dirty.ratio", "0"),
            ] {
                fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, value);
            }
        }
        if seed % 2 == 1 {
            let member = REPLICAS[seed as usize % REPLICAS.len()];
            println!("member {member} restarts with the wrong retention");
            let lines = "log.retention.ms=1\nlog.retention.check.interval.ms=5000";
            fixture.cluster.configure(member, lines);
        }
        Self {
            fixture,
            setup,
            is_compacted,
            next_number: 0,
            acknowledged: vec![0],
            at_risk_until: None,
            months_passed: 0,
            has_accepted_loss: false,
        }
    }

    fn run_round(&mut self) {
        let first_replicas = self.maybe_move().unwrap_or(REPLICAS.to_vec());
        let has_zookeeper = matches!(self.setup.layout, Layout::Zookeeper(_));
        let znodes = has_zookeeper.then(|| self.fixture.back_up_zookeeper());
        let backups = self.back_up();
        let mut constant_replicas = self.maybe_move().unwrap_or(REPLICAS.to_vec());
        constant_replicas.retain(|it| first_replicas.contains(it));
        if constant_replicas.len() == REPLICAS.len() && self.one_in(3) {
            self.shorten_open_segment();
        }
        self.stop_all();
        disks::damage(&mut self.fixture, &backups, constant_replicas.len() < 2);
        if self.one_in(2) {
            disks::damage_segments(
                &mut self.fixture,
                &backups,
                &constant_replicas,
                self.is_compacted,
            );
        }
        if self.one_in(2) {
            println!("restoring the metadata");
            match &znodes {
                Some(znodes) => self.fixture.restore_zookeeper(znodes),
                None => self.fixture.disk(0).restore(&backups[0]),
            }
            for member in self.fixture.first_broker..self.fixture.cluster.len() {
                self.fixture.declare_restore(member);
            }
        }
        if constant_replicas.len() < REPLICAS.len() {
            self.put_records_at_risk();
        }
        if self.one_in(4) {
            self.skip_month();
        }
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        println!("logs {logs:?}, acknowledged {:?}", self.acknowledged);
        self.acknowledged
            .retain(|number| logs.iter().any(|log| log.contains(number)));
        self.start_all();
        self.repair_and_check(&logs);
    }

    /// Copies each disk at another time, as a snapshot or while its node is stopped.
    fn back_up(&mut self) -> Vec<DiskCopy> {
        let mut backups = Vec::new();
        for member in self.random_order() {
            if self.one_in(2) {
                self.fixture.stop_node(member);
            }
            backups.push((member, self.fixture.disk(member).copy()));
            recover(&mut self.fixture);
            self.pause_and_write();
        }
        // A copy is recognized only if a checkpoint has followed it.
        self.fixture.run_for_secs(6);
        backups.sort_by_key(|it| it.0);
        backups.into_iter().map(|it| it.1).collect()
    }

    /// Sometimes moves the partition to one or two of its brokers, and returns them.
    fn maybe_move(&mut self) -> Option<Vec<usize>> {
        if !self.one_in(5) {
            return None;
        }
        let mut members = self.random_order();
        members.retain(|it| REPLICAS.contains(it));
        members.truncate(1 + self.fixture.random_index(2));
        self.move_to(&members);
        // The former replicas delete their logs after a minute.
        let pause_s = [0, 70][self.fixture.random_index(2)];
        self.fixture.run_for_secs(pause_s);
        Some(members)
    }

    fn move_to(&mut self, members: &[usize]) {
        println!("moving to {members:?}");
        let replicas = Vec::from_iter(members.iter().map(|it| broker_id(*it)));
        self.fixture
            .wait_until("an accepted move", |it| try_reassign(it, &replicas));
        self.fixture.wait_until("a completed move", |it| {
            (it.find_partition(TOPIC, 0))
                .is_some_and(|it| it.replicas == replicas && it.adding_replicas.is_empty())
        });
    }

    /// Shortens the active segment of a running broker, which the next write must notice.
    fn shorten_open_segment(&mut self) {
        let member = REPLICAS[self.fixture.random_index(REPLICAS.len())];
        let before = stored(&self.fixture, member);
        self.fixture.run_for_secs(1);
        disks::shorten_last_segment(&mut self.fixture, member);
        self.next_number += 1;
        let number = self.next_number;
        self.fixture
            .wait_until("a write", |it| try_write(it, number));
        self.acknowledged.push(number);
        self.fixture.wait_until("the repair", |it| {
            stored(it, member).starts_with(&before) && health::is_healthy(it)
        });
    }

    fn stop_all(&mut self) {
        for member in self.random_order() {
            match self.fixture.random_index(3) {
                0 => self.fixture.stop_node(member),
                1 => self.fixture.cluster.crash(member, Crash::Process),
                _ => self.fixture.cluster.crash(member, Crash::Machine),
            }
            self.pause_and_write();
        }
    }

    fn skip_month(&mut self) {
        println!("stopping for a month");
        self.months_passed += 1;
        for member in 0..self.fixture.cluster.len() {
            let process = self.fixture.cluster.process(member);
            let simulation = &mut self.fixture.cluster.simulation;
            simulation.set_wall_error_ms(process, self.months_passed * MONTH_MS);
        }
    }

    /// Starts the nodes in any order. Some have a full disk, and the last one may be very late.
    fn start_all(&mut self) {
        let order = self.random_order();
        for &member in &order {
            if Some(&member) == order.last() && self.one_in(4) {
                println!("member {member} is late");
                // The partition stops waiting for it after five minutes.
                self.put_records_at_risk();
                self.fixture.run_for_secs(320);
                self.pause_and_write();
            }
            if REPLICAS.contains(&member) && self.one_in(6) {
                println!("member {member} has a full disk");
                self.fixture.disk(member).set_free_space(0);
                // The node may be unable to start.
                let _ = self.fixture.cluster.start(member);
            } else {
                self.fixture.start_node(member);
            }
            self.pause_and_write();
            self.maybe_force_election(member);
        }
    }

    fn maybe_force_election(&mut self, member: usize) {
        if self.fixture.is_serving(member)
            && self.one_in(3)
            && self.fixture.try_elect_uncleanly(member)
        {
            println!("forced an election");
            self.put_records_at_risk();
        }
    }

    fn put_records_at_risk(&mut self) {
        self.at_risk_until = Some(self.next_number);
    }

    /// Frees the disks, starts all nodes and assigns all replicas. Nothing else may be necessary,
    /// unless the logs of all replicas are gone or outdated. After a rollback, that includes former
    /// replicas.
    fn repair_and_check(&mut self, logs: &[Vec<u8>; 3]) {
        for member in REPLICAS {
            self.fixture.disk(member).set_free_space(1 << 30);
            self.fixture.cluster.reap_exited_node(member);
        }
        self.fixture.start_nodes();
        self.fixture.wait_until("a leader", |it| {
            let last_leader = it.find_partition(TOPIC, 0).and_then(|it| it.last_leader());
            let age = |id| it.image().directory_age(id);
            let is_gone = |id: &BrokerId| {
                logs[member_index(*id) - REPLICAS[0]].is_empty()
                    || age(*id).is_outdated()
                    || !age(*id).is_current() && last_leader.is_some_and(|id| age(id).is_outdated())
            };
            let are_all_gone = it.find_partition(TOPIC, 0).is_some_and(|partition| {
                match it.image().has_unaccepted_rollback() {
                    true => logs.iter().all(Vec::is_empty),
                    false => partition.replicas.iter().all(is_gone),
                }
            });
            if are_all_gone && REPLICAS.iter().all(|member| it.is_serving(*member)) {
                it.try_elect_uncleanly(1);
            }
            leader(it).is_some()
        });
        self.maybe_accept_loss();
        recover(&mut self.fixture);
        self.pause_and_write();
        self.fixture.wait_until("all brokers", |it| {
            (it.first_broker..it.cluster.len()).all(|member| it.is_serving(member))
        });
        self.fixture.accept_rollback();
        self.pause_and_write();
        self.move_to(&REPLICAS);
        recover(&mut self.fixture);
        self.fixture
            .wait_until("a healthy cluster", health::is_healthy);
        self.next_number += 1;
        write(&mut self.fixture, self.next_number);
        self.acknowledged.push(self.next_number);

        let aside = REPLICAS.map(|member| set_aside(&self.fixture, member));
        let at_risk_until = self.at_risk_until.take();
        self.acknowledged
            .retain(|number| Some(*number) > at_risk_until || !aside.concat().contains(number));
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        assert!(
            logs.iter().all(|log| *log == logs[0])
                && self.acknowledged.iter().all(|it| logs[0].contains(it)),
            "seed {}: the logs are {logs:?} and {aside:?} is set aside, but {:?} were \
             acknowledged and not erased",
            self.fixture.seed,
            self.acknowledged
        );
    }

    /// Skips the missing offsets of a compacted log that has won a risky election.
    fn maybe_accept_loss(&mut self) {
        if !self.is_compacted || self.at_risk_until.is_none() {
            return;
        }
        let fixture = &mut self.fixture;
        // The scrub may not have found all corruption yet.
        fixture.run_for_secs(30);
        let is_repaired = |it: &mut Fixture| {
            leader(it).is_some_and(|member| {
                let problems = it.replica_report(member, TOPIC, "highwater.replica.problems");
                !problems.contains("--accept-loss")
            })
        };
        if (fixture.poll(Duration::from_secs(1), TIMEOUT, is_repaired)).is_none() {
            println!("accepting the loss");
            let time = fixture.cluster.simulation.wall().0.to_string();
            fixture.set_cluster_default("highwater.gaps.accepted", &time);
            self.has_accepted_loss = true;
        }
    }

    fn pause_and_write(&mut self) {
        let pause_ms = [0, 200, 4_000, 12_000][self.fixture.random_index(4)];
        self.fixture.run_for_ms(pause_ms);
        if pause_ms == 0 {
            return;
        }
        if let Some(member) = leader(&self.fixture)
            && self.is_compacted
        {
            // Compaction leaves a gap in the place of this record.
            let mut request = produce_request(TOPIC, 0, self.fixture.batch(Some(&[]), Some(&[])));
            request.acks = 1;
            self.fixture.produce_to(member, &request);
        }
        self.next_number += 1;
        let was_healthy = health::is_healthy(&mut self.fixture);
        let is_acknowledged = try_write(&mut self.fixture, self.next_number);
        if is_acknowledged {
            self.acknowledged.push(self.next_number);
        }
        if was_healthy {
            let safe = self.acknowledged.iter().copied();
            let safe = Vec::from_iter(safe.filter(|it| Some(*it) > self.at_risk_until));
            health::check_claim(&mut self.fixture, is_acknowledged, &safe);
        }
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.fixture.random_index(count) == 0
    }

    fn random_order(&mut self) -> Vec<usize> {
        let members = self.fixture.cluster.len();
        self.fixture.random_order(members)
    }
}

fn run_histories(is_compacted: bool) {
    for (seed, setup) in
        seeds(3).flat_map(|seed| setups().chain([OLD_METADATA]).map(move |it| (seed, it)))
    {
        let mut history = History::start(seed, setup, is_compacted);
        for _ in 0..ROUNDS {
            history.run_round();
        }
    }
}

#[test]
fn surviving_records_outlast_random_mistakes() {
    run_histories(false);
}

#[test]
fn compacted_records_outlast_random_mistakes() {
    run_histories(true);
}
