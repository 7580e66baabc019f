//! Random histories in which an operator stops the cluster in any order, wipes or restores disks,
//! and starts the nodes in any order. Every acknowledged record that is still on a disk survives.

use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, Layout, seeds};

use crate::ledger::{
    REPLICAS, Setup, declare_restore, recover, setups, start_ledger, stored, try_write, write,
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
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        println!("logs {logs:?}, acknowledged {:?}", self.acknowledged);
        self.acknowledged
            .retain(|number| logs.iter().any(|log| log.contains(number)));
        for member in self.random_order() {
            self.fixture.start_node(member);
            self.pause_and_write();
        }
        recover(&mut self.fixture);
        self.fixture.run_for_secs(5);
        self.next_number += 1;
        write(&mut self.fixture, self.next_number);
        self.acknowledged.push(self.next_number);
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        assert!(
            logs.iter().all(|log| *log == logs[0])
                && self.acknowledged.iter().all(|it| logs[0].contains(it)),
            "seed {}: the logs are {logs:?}, but {:?} were acknowledged and not erased",
            self.fixture.seed,
            self.acknowledged
        );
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
            match self.fixture.random_index(4) {
                0 => self.fixture.disk(member).wipe(),
                1 => self.fixture.disk(member).restore(&backups[member]),
                _ => {}
            }
        }
        let has_quorum = matches!(self.setup.layout, Layout::Separate(_));
        if has_quorum && self.fixture.random_index(2) == 0 {
            println!("restoring the controller");
            self.fixture.disk(0).restore(&backups[0]);
            for member in REPLICAS {
                declare_restore(&self.fixture, member);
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
