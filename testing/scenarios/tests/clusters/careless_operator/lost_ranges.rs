//! Random histories in which several replicas of a compacted partition are damaged, so that the
//! operator may have to accept the loss of a range.

use std::path::Path;

use scenarios::seeds;

use super::{History, ROUNDS, disks};
use crate::ledger::{REPLICAS, setups, stored};

/// The position of the checksum in a batch. The records stay readable for the checks.
const CRC_BYTE: u64 = 17;

impl History {
    fn lose_ranges(&mut self, damage: fn(&mut Self, usize)) {
        for _ in 0..6 {
            self.pause_and_write();
        }
        self.stop_all();
        for member in REPLICAS {
            damage(self, member);
        }
        let logs = REPLICAS.map(|member| stored(&self.fixture, member));
        println!("logs {logs:?}, acknowledged {:?}", self.acknowledged);
        (self.acknowledged).retain(|number| logs.iter().any(|log| log.contains(number)));
        self.put_records_at_risk();
        self.start_all();
        self.repair_and_check(&logs);
    }

    fn sealed_segments(&self, member: usize) -> Vec<String> {
        let mut segments = (self.fixture.disk(member)).files_below(Path::new(&disks::directory()));
        segments.retain(|it| it.ends_with(".log"));
        segments.pop();
        segments
    }

    fn remove_sealed_segments(&mut self, member: usize) {
        for path in self.sealed_segments(member) {
            disks::remove_files(&self.fixture, member, &path);
        }
    }

    fn damage_sealed_segment(&mut self, member: usize) {
        let (disk, segments) = (self.fixture.disk(member), self.sealed_segments(member));
        if segments.is_empty() || self.one_in(4) {
            return;
        }
        let path = &segments[self.fixture.random_index(segments.len())];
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
        for _ in 1..ROUNDS {
            history.lose_ranges(History::damage_sealed_segment);
        }
        history.has_accepted_loss = false;
        history.lose_ranges(History::remove_sealed_segments);
        assert!(history.has_accepted_loss, "seed {seed}");
    }
}
