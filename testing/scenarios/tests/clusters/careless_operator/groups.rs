//! Random histories in which a group reads a partition whose log is replaced, loses its end, or
//! returns. The group never resumes after a record that it has not read.

use std::collections::BTreeSet;

use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, seeds};

use crate::ledger::{Setup, leader, read_all, setups, try_write};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};
use crate::volumes::use_directories;

struct History {
    fixture: Fixture,
    members: &'static [usize],
    snapshots: Vec<(usize, DiskCopy)>,
    read: BTreeSet<u8>,
    next_number: u8,
}

impl History {
    fn start(seed: u64, setup: Setup) -> Self {
        let mut fixture = start_with_group(seed, setup);
        let members: &[usize] = if seed.is_multiple_of(2) {
            &[2]
        } else {
            &[2, 3]
        };
        fixture.reassign(TOPIC, &[3, 4][..members.len()]);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "3");
        commit_offset(&mut fixture, 0);
        fixture.run_for_secs(5);
        Self {
            fixture,
            members,
            snapshots: Vec::new(),
            read: BTreeSet::new(),
            next_number: 1,
        }
    }

    /// Stops all replicas, and starts some of them on any disk.
    fn make_mistake(&mut self) {
        let fixture = &mut self.fixture;
        for &member in self.members {
            if fixture.is_serving(member) {
                match fixture.random_index(3) {
                    0 => fixture.cluster.crash(member, Crash::Machine),
                    _ => fixture.stop_node(member),
                }
            }
            let choice = fixture.random_index(6);
            println!("member {member}: choice {choice}");
            match choice {
                0..3 => use_directories(fixture, member, ["/data", "/b", "/c"][choice]),
                3 => {
                    let disk = fixture.disk(member);
                    self.snapshots.push((member, disk.copy()));
                    let own = Vec::from_iter(self.snapshots.iter().filter(|it| it.0 == member));
                    disk.restore(&own[fixture.random_index(own.len())].1);
                }
                _ => {}
            }
        }
        let order = fixture.random_order(self.members.len());
        for &index in &order[fixture.random_index(order.len())..] {
            println!("starting member {}", self.members[index]);
            fixture.start_node(self.members[index]);
        }
        fixture.run_for_secs(30);
        if leader(fixture).is_none() {
            assert!(fixture.try_elect_uncleanly(1));
            fixture.run_for_secs(5);
        }
    }

    fn write_and_read(&mut self) {
        let fixture = &mut self.fixture;
        for _ in 0..fixture.random_index(5) {
            assert!(try_write(fixture, self.next_number));
            self.next_number += 1;
        }
        let log = read_all(fixture, leader(fixture).expect("a leader"));
        let start = usize::try_from(committed_offset(fixture).0).expect("an offset");
        println!(
            "the group resumes at {start} in {log:?}, and has read {:?}",
            self.read
        );
        assert!(log[..start].iter().all(|it| self.read.contains(it)));
        if fixture.random_index(4) > 0 {
            let end = log.len().min(start + fixture.random_index(6));
            self.read.extend(&log[start..end]);
            commit_offset(fixture, end as i64);
        }
    }
}

#[test]
fn group_skips_no_record() {
    for (seed, setup) in seeds(2).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let mut history = History::start(seed, setup);
        for _ in 0..8 {
            history.write_and_read();
            history.make_mistake();
        }
        history.write_and_read();
    }
}
