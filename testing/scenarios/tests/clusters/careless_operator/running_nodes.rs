//! Random histories in which the operator puts files back without stopping their broker, and
//! restarts it only later.
//!
//! The other replicas keep the partition writable, no acknowledged record is lost, and the broker
//! destroys no record that it was given.

use std::collections::BTreeSet;

use bytes::Bytes;
use environment::Disk as _;
use environment_sim::{Crash, SimDisk};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, seeds};

use super::health::{check_claim, is_healthy};
use crate::ledger::{
    REPLICAS, SHORT_RETENTION, Setup, has_unaccepted_rollback, leader, numbers_in, read_all,
    recover, set_aside, setups, start_ledger, stored, try_write,
};
use crate::restored_files::{Files, overwrite, read_files};

fn partition_directory() -> String {
    format!("/data/{TOPIC}-0")
}

/// Copies the files below `directory` into the existing ones.
fn copy_back(disk: &SimDisk, backup: &Files, directory: &str) {
    let files = backup.clone().into_iter();
    overwrite(disk, files.filter(|it| it.0.starts_with(directory)));
}

struct History {
    fixture: Fixture,
    number: u8,
    acknowledged: Vec<u8>,
}

impl History {
    fn start(seed: u64, setup: Setup) -> Self {
        let mut fixture = start_ledger(seed, setup, SHORT_RETENTION);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        Self {
            fixture,
            number: 0,
            acknowledged: vec![0],
        }
    }

    fn pause(&mut self) {
        let pause_ms = [0, 200, 1_500, 12_000][self.fixture.random_index(4)];
        self.fixture.run_for_ms(pause_ms);
    }

    fn try_write(&mut self) -> bool {
        self.number += 1;
        let is_acknowledged = try_write(&mut self.fixture, self.number);
        self.acknowledged
            .extend(is_acknowledged.then_some(self.number));
        is_acknowledged
    }

    /// Writes a few records, each of which must be acknowledged eventually.
    fn write(&mut self) {
        for _ in 0..=self.fixture.random_index(4) {
            self.number += 1;
            let number = self.number;
            self.fixture
                .wait_until("a write", |it| try_write(it, number));
            self.acknowledged.push(number);
            self.pause();
        }
    }

    /// Replaces the partition's directory or the whole log directory with a backup.
    fn replace_directory(&mut self, member: usize, backup: &Files) {
        let directory = [&partition_directory(), "/data"][self.fixture.random_index(2)].to_owned();
        println!("member {member}: replacing {directory}");
        let disk = self.fixture.disk(member);
        disk.remove_dir_all(directory.as_ref()).expect("removed");
        copy_back(&disk, backup, &directory);
    }

    /// Ends a broker in any way, unless it has exited, and starts it again.
    fn restart(&mut self, member: usize) {
        let fixture = &mut self.fixture;
        if fixture.exit_reason(member).is_some() {
            fixture.cluster.reap_exited_node(member);
        } else if fixture.random_index(2) == 0 {
            let crash = [Crash::Process, Crash::Machine][fixture.random_index(2)];
            fixture.cluster.crash(member, crash);
        } else {
            fixture.stop_node(member);
        }
        fixture.start_nodes();
        fixture.run_for_secs(30);
    }

    fn restore_one_of_three(&mut self) {
        let member = REPLICAS[self.fixture.random_index(REPLICAS.len())];
        let disk = self.fixture.disk(member);
        let backup = read_files(&disk, "/data");
        self.write();
        match self.fixture.random_index(3) {
            0 => {
                println!("member {member}: overwriting the partition's files");
                copy_back(&disk, &backup, &partition_directory());
            }
            _ => self.replace_directory(member, &backup),
        }
        self.pause();
        self.write();
        // Health can fail only once a checkpoint has compared the files.
        self.fixture.run_for_secs(6);
        if is_healthy(&mut self.fixture) {
            let is_acknowledged = self.try_write();
            check_claim(&mut self.fixture, is_acknowledged, &self.acknowledged);
        }
        self.restart(member);
        recover(&mut self.fixture);
        self.fixture.wait_until("a healthy cluster", is_healthy);
        for member in REPLICAS {
            let log = stored(&self.fixture, member);
            let lost = Vec::from_iter(self.acknowledged.iter().filter(|it| !log.contains(it)));
            assert!(lost.is_empty(), "member {member} has lost {lost:?}");
        }
    }

    /// Starts the only replica without its log, and returns that log while the broker runs.
    fn return_only_log(&mut self, member: usize) {
        let (disk, directory) = (self.fixture.disk(member), partition_directory());
        self.write();
        self.fixture.stop_node(member);
        let original = read_files(&disk, "/data");
        disk.remove_dir_all(directory.as_ref()).expect("removed");
        self.resume(member);
        match self.fixture.random_index(3) {
            0 => {
                println!("member {member}: merging the logs");
                copy_back(&disk, &original, &directory);
            }
            _ => self.replace_directory(member, &original),
        }
        for _ in 0..self.fixture.random_index(4) {
            self.pause();
            self.try_write();
        }
        self.fixture.run_for_secs(6);
        self.restart(member);
        self.resume(member);
        let segments = original.into_iter().filter(|(path, _)| {
            path.starts_with(&format!("{directory}/")) && path.ends_with(".log")
        });
        let mut destroyed =
            BTreeSet::from_iter(segments.flat_map(|it| numbers_in(Bytes::from(it.1))));
        let kept = [
            stored(&self.fixture, member),
            set_aside(&self.fixture, member),
        ]
        .concat();
        destroyed.retain(|it| !kept.contains(it));
        assert!(destroyed.is_empty(), "{destroyed:?} are destroyed");
        if is_healthy(&mut self.fixture) {
            assert_eq!(
                read_all(&mut self.fixture, member).last(),
                Some(&self.number)
            );
        }
    }

    /// Does what health asks for until the only replica accepts writes.
    fn resume(&mut self, member: usize) {
        let fixture = &mut self.fixture;
        fixture.start_nodes();
        fixture.run_for_secs(30);
        if leader(fixture).is_none() {
            assert!(fixture.try_elect_uncleanly(member));
        }
        recover(fixture);
        if has_unaccepted_rollback(fixture) {
            fixture.accept_rollback();
        }
        self.write();
    }
}

fn histories() -> impl Iterator<Item = History> {
    seeds(2).flat_map(|seed| setups().map(move |it| History::start(seed, it)))
}

#[test]
fn restore_into_running_broker_loses_no_acknowledged_record() {
    for mut history in histories() {
        (0..5).for_each(|_| history.restore_one_of_three());
    }
}

#[test]
fn running_broker_destroys_no_record_of_its_returned_log() {
    for mut history in histories() {
        history.fixture.reassign(TOPIC, &[3]);
        (0..3).for_each(|_| history.return_only_log(2));
    }
}
