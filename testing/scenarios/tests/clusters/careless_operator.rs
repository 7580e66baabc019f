//! Random histories in which an operator stops the cluster in any order, wipes or restores disks,
//! removes a partition's directory, starts the nodes in any order, and forces elections. Every
//! acknowledged record that is still on a disk survives. Only a forced election may set it aside.

use environment::Disk as _;
use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, Layout, TOPIC, seeds};

use crate::ledger::{
    REPLICAS, Setup, back_up_zookeeper, declare_restore, recover, restore_zookeeper, set_aside,
    setups, start_ledger, stored, try_elect_uncleanly, try_write, write,
};

const ROUNDS: usize = 4;

struct History {
    fixture: Fixture,
    setup: Setup,
    next_number: u8,
    acknowledged: Vec<u8>,
}

impl History {
    fn run_round(&mut self) {
        let has_zookeeper = matches!(self.setup.layout, Layout::Zookeeper(_));
        let znodes = has_zookeeper.then(|| back_up_zookeeper(&mut self.fixture));
        let backups = self.back_up();
        for member in self.random_order() {
            match self.fixture.random_index(3) {
                0 => self.fixture.stop_node(member),
                1 => self.fixture.cluster.crash(member, Crash::Process),
                _ => self.fixture.cluster.crash(member, Crash::Machine),
            }
            self.pause_and_write();
        }
        self.change_disks(&backups);
        if self.fixture.random_index(2) == 0 {
            println!("restoring the metadata");
            match &znodes {
                Some(znodes) => restore_zookeeper(&mut self.fixture, znodes),
                None => self.fixture.disk(0).restore(&backups[0]),
            }
            for member in self.fixture.first_broker..self.fixture.cluster.len() {
                declare_restore(&self.fixture, member);
            }
        }
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        println!("logs {logs:?}, acknowledged {:?}", self.acknowledged);
        self.acknowledged
            .retain(|number| logs.iter().any(|log| log.contains(number)));
        let mut forced_at = None;
        for member in self.random_order() {
            self.fixture.start_node(member);
            self.pause_and_write();
            if self.maybe_force_election(member) {
                forced_at = Some(self.next_number);
            }
        }
        recover(&mut self.fixture);
        self.fixture.run_for_secs(5);
        self.next_number += 1;
        write(&mut self.fixture, self.next_number);
        self.acknowledged.push(self.next_number);
        let aside = REPLICAS
            .map(|member| set_aside(&self.fixture, member))
            .concat();
        self.acknowledged
            .retain(|number| Some(*number) > forced_at || !aside.contains(number));
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        assert!(
            logs.iter().all(|log| *log == logs[0])
                && self.acknowledged.iter().all(|it| logs[0].contains(it)),
            "seed {}: the logs are {logs:?}, but {:?} were acknowledged and not erased",
            self.fixture.seed,
            self.acknowledged
        );
    }

    /// Returns whether an election was forced through `member`.
    fn maybe_force_election(&mut self, member: usize) -> bool {
        let broker = self.fixture.cluster.broker(member);
        broker.is_some_and(|it| it.has_started())
            && self.fixture.random_index(3) == 0
            && try_elect_uncleanly(&mut self.fixture, member)
    }

    /// Copies each disk at another time, as a snapshot or while its node is stopped.
    fn back_up(&mut self) -> Vec<DiskCopy> {
        let mut backups = Vec::new();
        for member in self.random_order() {
            if self.fixture.random_index(2) == 0 {
                self.fixture.stop_node(member);
            }
            backups.push((member, self.fixture.disk(member).copy()));
            recover(&mut self.fixture);
            self.pause_and_write();
        }
        backups.sort_by_key(|it| it.0);
        backups.into_iter().map(|it| it.1).collect()
    }

    fn change_disks(&mut self, backups: &[DiskCopy]) {
        for member in REPLICAS {
            match self.fixture.random_index(5) {
                0 => self.fixture.disk(member).wipe(),
                1 => self.fixture.disk(member).restore(&backups[member]),
                2 => {
                    let path = format!("/data/{TOPIC}-0");
                    self.fixture
                        .disk(member)
                        .remove_dir_all(path.as_ref())
                        .expect("removed");
                }
                _ => {}
            }
        }
    }

    fn pause_and_write(&mut self) {
        let pause_ms = [0, 200, 4_000, 12_000][self.fixture.random_index(4)];
        self.fixture.run_for_ms(pause_ms);
        self.next_number += 1;
        if pause_ms > 0 && try_write(&mut self.fixture, self.next_number) {
            self.acknowledged.push(self.next_number);
        }
    }

    fn random_order(&mut self) -> Vec<usize> {
        let mut members = Vec::from_iter(0..self.fixture.cluster.len());
        for last in 1..members.len() {
            members.swap(last, self.fixture.random_index(last + 1));
        }
        members
    }
}

#[test]
fn surviving_records_outlast_random_mistakes() {
    for (seed, setup) in seeds(3).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let mut history = History {
            fixture: start_ledger(seed, setup, ""),
            setup,
            next_number: 0,
            acknowledged: vec![0],
        };
        for _ in 0..ROUNDS {
            history.run_round();
        }
    }
}
