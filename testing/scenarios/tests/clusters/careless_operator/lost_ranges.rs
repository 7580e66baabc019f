//! Random histories in which several replicas of a compacted partition are damaged, so that the
//! operator may have to accept the loss of a range.

use std::path::Path;

use scenarios::seeds;

use super::{History, ROUNDS, disks};
use crate::ledger::{REPLICAS, setups, stored};

/// The position of the checksum in a batch. The records stay readable for the checks.
const CRC_BYTE: u64 = 17;

impl History {
    fn lose_ranges(&mut self) {
        for _ in 0..6 {
            self.pause_and_write();
        }
        self.stop_all();
        for member in REPLICAS {
            self.damage_sealed_segment(member);
        }
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        println!("logs {logs:?}, acknowledged {:?}", self.acknowledged);
        (self.acknowledged).retain(|number| logs.iter().any(|log| log.contains(number)));
        self.put_records_at_risk();
        self.start_all();
        self.repair_and_check(&logs);
    }

    fn damage_sealed_segment(&mut self, member: usize) {
        let disk = self.fixture.disk(member);
        let mut segments = disk.files_below(Path::new(&disks::directory()));
        segments.retain(|it| it.ends_with(".log"));
        if segments.len() < 2 || self.one_in(4) {
            return;
        }
        let path = &segments[self.fixture.random_index(segments.len() - 1)];
        if self.one_in(3) && disk.flip_bit(Path::new(path), CRC_BYTE, 0).is_ok() {
            println!("member {member}: corrupted {path}");
        } else {
            println!("member {member}: removed {path}");
            disks::remove_files(&self.fixture, member, path);
        }
    }
}

#[test]
fn damaged_replicas_agree_and_keep_what_the_leader_skips() {
    for (seed, setup) in seeds(1).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let mut history = History::start(seed, setup, true);
        for member in REPLICAS {
            (history.fixture.cluster).configure(member, "highwater.scrub.interval.ms=10000\n");
        }
        for _ in 0..ROUNDS {
            history.lose_ranges();
        }
    }
}
