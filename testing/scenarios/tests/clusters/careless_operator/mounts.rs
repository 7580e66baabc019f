//! Random histories in which brokers have several volumes. The operator moves and copies the log
//! between them by hand, and starts brokers with the wrong ones.
//!
//! A partition that lacks an acknowledged record has no leader, or health warns of it. With all
//! volumes it has a leader, and every such record is in the partition or set aside.

use environment::Disk as _;
use environment_sim::Crash;
use scenarios::{Fixture, TOPIC, seeds};

use crate::ledger::{
    OLD_METADATA, REPLICAS, Setup, leader, read_all, recover, set_aside_in, setups, start_ledger,
    try_write,
};
use crate::volumes::{copy_log, move_log, use_directories};

/// The volumes that may be missing.
const VOLUMES: [&str; 3] = ["/data", "/b", "/c"];
const ALL: &str = "/data,/b,/c";

struct History {
    fixture: Fixture,
    acknowledged: Vec<u8>,
    next_number: u8,
    /// The end of `log.dirs`, which in some histories names a volume that is never missing.
    fixed: &'static str,
}

impl History {
    fn start(seed: u64, setup: Setup) -> Self {
        let mut history = Self {
            fixture: start_ledger(seed, setup, ""),
            acknowledged: vec![0],
            next_number: 1,
            fixed: if seed.is_multiple_of(2) {
                ",/fixed"
            } else {
                ""
            },
        };
        if history.fixture.random_index(3) == 0 {
            history.fixture.reassign(TOPIC, &[2]);
        }
        history.restart(|_, _| ALL);
        history
    }

    fn run_round(&mut self) {
        let (offset, is_copied) = (
            1 + self.fixture.random_index(2),
            self.fixture.random_index(3) > 0,
        );
        self.restart(|fixture, member| replace_volume(fixture, member, offset, is_copied));
        assert!(
            leader(&self.fixture).is_some(),
            "a correct move needs no operator"
        );
        for _ in 0..=self.fixture.random_index(3) {
            let common = self.fixture.random_index(VOLUMES.len());
            self.restart(|fixture, _| {
                let index =
                    [common, common, fixture.random_index(VOLUMES.len())][fixture.random_index(3)];
                VOLUMES[index]
            });
        }
        self.restart(|_, _| ALL);
        recover(&mut self.fixture);
        let missing = self.missing();
        let aside = REPLICAS.map(|it| take_strays(&self.fixture, it)).concat();
        assert!(
            missing.iter().all(|it| aside.contains(it)),
            "{missing:?} are missing, and {aside:?} set aside"
        );
        self.acknowledged.retain(|it| !missing.contains(it));
        self.fixture.accept_logs(self.next_number.into());
    }

    /// Restarts all brokers with the volumes that `change` returns. Then checks and writes the
    /// partition.
    fn restart(&mut self, change: impl Fn(&mut Fixture, usize) -> &'static str) {
        let fixture = &mut self.fixture;
        for index in fixture.random_order(REPLICAS.len()) {
            let member = REPLICAS[index];
            match fixture.random_index(4) {
                0 => fixture.cluster.crash(member, Crash::Machine),
                _ => fixture.stop_node(member),
            }
            let volumes = change(fixture, member);
            println!("member {member} has {volumes}");
            use_directories(fixture, member, &format!("{volumes}{}", self.fixed));
        }
        fixture.start_nodes();
        fixture.run_for_secs(30);
        let missing = self.missing();
        let reports = REPLICAS.map(|it| self.fixture.strays_report(it, TOPIC));
        println!(
            "leader {:?}, missing {missing:?}, {reports:?}",
            leader(&self.fixture)
        );
        assert!(
            missing.is_empty() || reports.iter().any(|it| !it.is_empty()),
            "no warning"
        );
        if self.fixture.random_index(3) > 0 && try_write(&mut self.fixture, self.next_number) {
            self.acknowledged.push(self.next_number);
        }
        self.next_number += 1;
    }

    /// Returns the acknowledged records that the leader lacks, if there is one.
    fn missing(&mut self) -> Vec<u8> {
        let Some(member) = leader(&self.fixture) else {
            return Vec::new();
        };
        let read = read_all(&mut self.fixture, member);
        self.acknowledged
            .iter()
            .copied()
            .filter(|it| !read.contains(it))
            .collect()
    }
}

/// Moves or copies a member's log to another volume, and returns the volumes that it needs.
fn replace_volume(
    fixture: &Fixture,
    member: usize,
    offset: usize,
    is_copied: bool,
) -> &'static str {
    let has_log = |it: &&str| {
        fixture
            .disk(member)
            .exists(format!("{it}/{TOPIC}-0").as_ref())
    };
    let Some(index) = VOLUMES.iter().position(has_log) else {
        return ALL;
    };
    let (from, to) = (VOLUMES[index], VOLUMES[(index + offset) % VOLUMES.len()]);
    println!("member {member} replaces {from} with {to}; the log is copied: {is_copied}");
    match is_copied {
        true => copy_log(fixture, member, from, to),
        false => move_log(fixture, member, from, to),
    }
    to
}

/// Deletes a member's strays, and returns their records.
fn take_strays(fixture: &Fixture, member: usize) -> Vec<u8> {
    let (disk, mut numbers) = (fixture.disk(member), Vec::new());
    for directory in VOLUMES.into_iter().chain(["/fixed"]) {
        numbers.extend(set_aside_in(fixture, member, directory));
        let entries = disk.list(directory.as_ref()).unwrap_or_default();
        for stray in entries.iter().filter(|it| it.name.ends_with("-stray")) {
            disk.remove_dir_all(format!("{directory}/{}", stray.name).as_ref())
                .expect("a working disk");
        }
    }
    numbers
}

#[test]
fn wrong_volumes_lose_no_record_silently() {
    for (seed, setup) in
        seeds(2).flat_map(|seed| setups().chain([OLD_METADATA]).map(move |it| (seed, it)))
    {
        let mut history = History::start(seed, setup);
        (0..2).for_each(|_| history.run_round());
    }
}

#[test]
fn older_copy_still_warns_after_a_run_on_an_empty_volume() {
    for seed in [0, 2, 4, 6] {
        let mut history = History::start(seed, OLD_METADATA);
        history.restart(|fixture, member| replace_volume(fixture, member, 1, true));
        assert!(try_write(&mut history.fixture, u8::MAX));
        history.acknowledged.push(u8::MAX);
        for volume in ["/data", "/c", "/data"] {
            history.restart(|_, _| volume);
        }
    }
}

#[test]
fn all_volumes_end_the_wait_with_old_metadata() {
    for seed in [1240, 1242, 1300] {
        let mut history = History::start(seed, OLD_METADATA);
        (0..2).for_each(|_| history.run_round());
    }
}
