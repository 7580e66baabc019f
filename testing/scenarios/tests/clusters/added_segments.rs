//! An operator moves segments into a log, beyond its end. They may be the only copy.

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use records::BatchBuilder;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request, seeds};
use types::{LeaderEpoch, Offset, Timestamp};

use crate::ledger::{
    SHORT_RETENTION, assert_recovers_with, set_aside, setups, start_ledger, stored, try_write,
    write,
};
use crate::restored_files::{overwrite, read_files};

const ADDED: u8 = 99;

fn add_segment(fixture: &Fixture, member: usize, base: i64) {
    let mut batch = BatchBuilder::new(Offset(base)).leader_epoch(LeaderEpoch(0));
    batch.append(Timestamp(1), None, Some(&[ADDED]), &[]);
    let (disk, path) = (
        fixture.disk(member),
        format!("/data/{TOPIC}-0/{base:020}.log"),
    );
    (disk.write_atomically(path.as_ref(), &batch.build())).expect("written");
}

/// Replaces the partition's directory with a copy.
fn replace_directory(fixture: &Fixture, member: usize) {
    let (disk, directory) = (fixture.disk(member), format!("/data/{TOPIC}-0"));
    let backup = read_files(&disk, &directory);
    disk.remove_dir_all(directory.as_ref()).expect("removed");
    overwrite(&disk, backup);
}

#[test]
fn follower_keeps_an_added_segment_that_it_truncates() {
    for (member, base) in [(1, 1), (1, 20), (2, 1), (2, 20)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
        fixture.stop_node(member);
        add_segment(fixture, member, base);
        fixture.start_node(member);
        fixture.run_for_secs(60);
        assert_eq!(stored(fixture, member), [0], "{member} {base}");
        assert_eq!(set_aside(fixture, member), [ADDED], "{member} {base}");
        assert_recovers_with(fixture, &[0]);
    }
}

#[test]
fn segment_that_has_frozen_its_log_survives_a_power_failure() {
    for seed in seeds(6) {
        let fixture = &mut start_ledger(seed, setups().next().unwrap(), SHORT_RETENTION);
        fixture.reassign(TOPIC, &[2]);
        replace_directory(fixture, 1);
        add_segment(fixture, 1, 20);
        let marker = format!("/data/{TOPIC}-0/changed-files");
        fixture.wait_until("the freeze", |it| it.disk(1).exists(marker.as_ref()));
        fixture.cluster.crash(1, Crash::Machine);
        fixture.start_node(1);
        fixture.run_for_secs(60);
        let kept = [stored(fixture, 1), set_aside(fixture, 1)].concat();
        assert!(kept.contains(&ADDED));
    }
}

#[test]
fn leader_starts_no_segment_in_a_replaced_directory() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "100");
    write(fixture, 1);
    replace_directory(fixture, 1);
    assert!(!try_write(fixture, 2));
    let segment = format!("/data/{TOPIC}-0/{:020}.log", 2);
    assert!(!fixture.disk(1).exists(segment.as_ref()));
}

#[test]
fn directory_that_cannot_be_rescued_keeps_no_other_deleted_log() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("z", &[&[2]], &[]);
    let request = produce_request("z", 0, fixture.batch(None, Some(b"1")));
    assert_eq!(fixture.produce_to(1, &request).error_code, 0);
    let disk = fixture.disk(1);
    (disk.create_dir_all(format!("/data/{TOPIC}-0/saved-0").as_ref())).unwrap();
    fixture.delete_topic(TOPIC);
    fixture.delete_topic("z");
    fixture.run_for_secs(2);
    fixture.stop_node(1);
    disk.inject(DiskFault {
        operation: DiskOperation::Directory,
        path_contains: "saved-0".into(),
        error: std::io::ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.start_node(1);
    fixture.run_for_secs(70);
    let entries = disk.list("/data".as_ref()).unwrap();
    let exists = |prefix| entries.iter().any(|it| it.name.starts_with(prefix));
    assert!(exists(TOPIC) && !exists("z-0"), "{entries:?}");
}
