//! Random histories in which the operator replaces partition directories with any earlier copy, so
//! that the checkpoints describe another log. The topic is compacted, or its records get deleted.
//!
//! The brokers destroy no record that they find, compaction brings no deleted key back, and a group
//! skips no record.

use std::collections::{BTreeMap, BTreeSet};

use environment::Disk as _;
use environment_sim::{Crash, DiskCopy};
use records::Batch;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request, seeds};

use super::health::is_healthy;
use crate::ledger::{
    OLD_METADATA, Setup, delete_records, has_unaccepted_rollback, leader, recover, set_aside,
    setups, start_ledger, stored,
};
use crate::restored_groups::{commit_offset, committed_offset};
use crate::volumes::copy_log;

const PROPERTIES: &str =
    "log.cleaner.backoff.ms=500\nlog.flush.start.offset.checkpoint.interval.ms=1000\n";

struct History {
    fixture: Fixture,
    members: &'static [usize],
    is_compacted: bool,
    /// The key and value of the latest record.
    number: u8,
    /// The records that a client has deleted in any log.
    deleted: BTreeSet<u8>,
    /// The records that the group has read.
    read: BTreeSet<u8>,
    /// The key that was last written at each offset.
    written: BTreeMap<i64, u8>,
    snapshots: BTreeMap<usize, DiskCopy>,
}

impl History {
    fn start(seed: u64, setup: Setup) -> Self {
        let mut fixture = start_ledger(seed, setup, PROPERTIES);
        let (count, is_compacted) = (1 + fixture.random_index(2), seed.is_multiple_of(2));
        fixture.reassign(TOPIC, &[3, 4][..count]);
        for (key, value) in [
            (
                "cleanup.policy",
                if is_compacted { "compact" } else { "delete" },
            ),
            ("segment.ms", "1500"),
            ("min.cleanable.dirty.ratio", "0"),
            ("delete.retention.ms", "3000"),
        ] {
            fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, value);
        }
        fixture.create_assigned_topic("__consumer_offsets", &[&[2]], &[]);
        fixture.run_for_secs(5);
        commit_offset(&mut fixture, 0);
        Self {
            fixture,
            members: &[2, 3][..count],
            is_compacted,
            number: 0,
            deleted: BTreeSet::new(),
            read: BTreeSet::new(),
            written: BTreeMap::new(),
            snapshots: BTreeMap::new(),
        }
    }

    /// Returns the keys that have a value in a member's log, with their offsets.
    fn keys(&self, member: usize) -> BTreeMap<u8, i64> {
        let (log, mut keys) = (self.fixture.log(member, TOPIC, 0), BTreeMap::new());
        for batch in Batch::split_lenient(log.unwrap_or_default()).flatten() {
            for record in batch.records(1 << 20).into_iter().flatten().flatten() {
                match (record.key, record.value) {
                    (Some(key), Some(_)) => keys.insert(key[0], batch.header().base_offset.0),
                    (Some(key), None) => keys.remove(&key[0]),
                    _ => None,
                };
            }
        }
        keys
    }

    fn produce(&mut self, key: u8, value: Option<&[u8]>) -> i64 {
        let fixture = &mut self.fixture;
        let request = produce_request(TOPIC, 0, fixture.batch(Some(&[key]), value));
        let response = fixture.produce_to(leader(fixture).expect("a leader"), &request);
        assert_eq!(response.error_code, 0);
        fixture.run_for_secs(1);
        self.written.insert(response.base_offset, key);
        response.base_offset
    }

    fn write_and_delete(&mut self) {
        let member = leader(&self.fixture).expect("a leader");
        let mut expected = self.keys(member);
        for _ in 0..self.fixture.random_index(12) {
            if expected.is_empty() || self.fixture.random_index(4) > 0 {
                self.number += 1;
                expected.insert(self.number, self.produce(self.number, Some(&[self.number])));
            } else if let Some((key, offset)) = expected.pop_first() {
                self.deleted.insert(key);
                if self.is_compacted {
                    self.produce(key, None);
                } else {
                    if !is_healthy(&mut self.fixture) {
                        // This also deletes the missing records, so the group may pass them.
                        self.read
                            .extend(self.written.range(..offset).map(|(_, key)| key));
                    }
                    delete_records(&mut self.fixture, offset + 1);
                }
            }
        }
        for &member in self.members {
            let mut found = self.keys(member);
            // Deleted records stay on the disk until their whole segment is deleted.
            for keys in [&mut found, &mut expected] {
                keys.retain(|it, _| self.is_compacted || !self.deleted.contains(it));
            }
            assert_eq!(found, expected, "member {member}");
        }
    }

    fn consume(&mut self) {
        let start = committed_offset(&mut self.fixture).0;
        let keys = self.keys(leader(&self.fixture).expect("a leader"));
        let (passed, mut next): (Vec<_>, Vec<_>) = keys.into_iter().partition(|it| it.1 < start);
        assert!(
            passed
                .iter()
                .all(|(it, _)| self.read.contains(it) || self.deleted.contains(it)),
            "the group has passed {passed:?}, but read {:?}",
            self.read
        );
        next.truncate(self.fixture.random_index(12));
        if !is_healthy(&mut self.fixture) {
            // A consumer stops at missing offsets.
            next.clear();
        }
        self.read.extend(next.iter().map(|it| it.0));
        if let Some((_, offset)) = next.last() {
            commit_offset(&mut self.fixture, offset + 1);
        }
        // A copy is recognized only if a checkpoint has followed it.
        self.fixture.run_for_secs(6);
    }

    /// Stops a member, and gives it a backup of its partition directory or of its whole disk.
    fn replace_directory(&mut self, member: usize, round: usize) {
        let (fixture, path) = (&mut self.fixture, format!("{TOPIC}-0"));
        match fixture.random_index(4) {
            0 => fixture.cluster.crash(member, Crash::Process),
            1 => fixture.cluster.crash(member, Crash::Machine),
            _ => fixture.stop_node(member),
        }
        let disk = fixture.disk(member);
        let snapshot = self.snapshots.insert(member, disk.copy());
        if let Some(snapshot) = snapshot.filter(|_| fixture.random_index(4) == 0) {
            println!("round {round}: member {member} gets its previous disk");
            return disk.restore(&snapshot);
        }
        if disk.exists(format!("/data/{path}").as_ref()) {
            copy_log(fixture, member, "/data", &format!("/{round}"));
            disk.remove_dir_all(format!("/data/{path}").as_ref())
                .expect("a working disk");
        }
        let source = format!("/{}", fixture.random_index(round + 2));
        if disk.exists(format!("{source}/{path}").as_ref()) {
            copy_log(fixture, member, &source, "/data");
        }
        for directory in ["/", "/data", &format!("/{round}")] {
            disk.create_dir_all(directory.as_ref())
                .and_then(|()| disk.sync_dir(directory.as_ref()))
                .expect("a working disk");
        }
        let is_declared = fixture.random_index(2) == 0;
        if is_declared {
            fixture.declare_restore(member);
        }
        println!(
            "round {round}: member {member} gets {source}, declared: {is_declared}, {:?}",
            stored(fixture, member)
        );
    }

    fn replace_directories(&mut self, round: usize) {
        let mut present = BTreeSet::new();
        for &member in self.members {
            if self.fixture.random_index(8) > 0 {
                self.replace_directory(member, round);
            }
            present.extend(stored(&self.fixture, member));
        }
        let fixture = &mut self.fixture;
        fixture.start_nodes();
        fixture.run_for_secs(30);
        if leader(fixture).is_none() {
            assert!(fixture.try_elect_uncleanly(1));
        }
        recover(fixture);
        if has_unaccepted_rollback(fixture) {
            fixture.accept_rollback();
        }
        let kept = self
            .members
            .iter()
            .flat_map(|it| [stored(fixture, *it), set_aside(fixture, *it)]);
        let kept = Vec::from_iter(kept.flatten());
        present.retain(|it| !kept.contains(it) && !self.deleted.contains(it));
        assert!(present.is_empty(), "{present:?} are destroyed");
        // Without a declaration, the only copy keeps its missing offsets.
        if self.members.len() > 1 {
            fixture.wait_until("a healthy cluster", is_healthy);
        }
    }
}

#[test]
fn replaced_partition_directory_keeps_its_records() {
    for (seed, setup) in
        seeds(2).flat_map(|seed| setups().chain([OLD_METADATA]).map(move |it| (seed, it)))
    {
        let mut history = History::start(seed, setup);
        for round in 0..7 {
            history.write_and_delete();
            history.consume();
            history.replace_directories(round);
        }
    }
}
