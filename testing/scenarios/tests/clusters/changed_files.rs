//! Files are shortened or replaced while their broker runs.

use std::io;
use std::path::Path;
use std::sync::Arc;

use environment::{Disk as _, OpenMode};
use environment_sim::{Crash, DiskFault, DiskOperation, Random, SimDisk, SimEntropy};
use partition_log::{ClusterIdentity, FileCache, LogDirectory};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, alter_log_dir_request, sized_fetch_request};
use types::{BrokerEpoch, BrokerId};

use crate::ledger::{
    SHORT_RETENTION, assert_recovers_with, leader, read_all, recover, set_aside, setups,
    start_ledger, stored, try_write, write,
};
use crate::restored_files::{overwrite, read_files};
use crate::restores::back_up;

fn segment(base: i64) -> String {
    format!("/data/{TOPIC}-0/{base:020}.log")
}

/// Puts a new file with `content` in the place of the first segment of member 1.
fn replace_segment(fixture: &mut Fixture, content: &[u8]) {
    (fixture
        .disk(1)
        .write_atomically(segment(0).as_ref(), content))
    .expect("written");
    fixture.run_for_secs(1);
}

#[test]
fn shortened_segment_is_repaired() {
    for (base, len) in [(0, 0), (0, 100), (2, 0), (2, 100)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        (1..4).for_each(|number| write(fixture, number));
        let file = fixture
            .disk(1)
            .open(segment(base).as_ref(), OpenMode::ReadWrite);
        file.unwrap().set_len(len).unwrap();
        fixture.run_for_secs(1);
        read_all(fixture, 1);
        fixture.wait_until("a write", |it| try_write(it, 4));
        fixture.wait_until("the repair", |it| stored(it, 1) == stored(it, 2));
        assert_eq!(stored(fixture, 1)[..5], [0, 1, 2, 3, 4]);
    }
}

#[test]
fn records_are_not_written_to_file_that_has_lost_its_name() {
    for (is_current, expected) in [(true, &[0, 1, 2][..]), (false, &[0, 2])] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.reassign(TOPIC, &[2]);
        let old = fixture.disk(1).read(segment(0).as_ref()).unwrap();
        write(fixture, 1);
        let current = fixture.disk(1).read(segment(0).as_ref()).unwrap();
        replace_segment(fixture, if is_current { &current } else { &old });
        fixture.wait_until("a write", |it| try_write(it, 2));
        fixture.stop_node(1);
        recover(fixture);
        assert_eq!(stored(fixture, 1), expected);
    }
}

#[test]
fn unflushed_records_that_disappear_are_repaired() {
    for has_zeros in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
        fixture.run_for_secs(2);
        let file = fixture
            .disk(1)
            .open(segment(0).as_ref(), OpenMode::ReadWrite)
            .unwrap();
        let flushed_len = file.len().unwrap();
        write(fixture, 1);
        let len = file.len().unwrap();
        file.set_len(flushed_len).unwrap();
        if has_zeros {
            file.set_len(len).unwrap();
            write(fixture, 2);
            fixture.fetch_from(1, &sized_fetch_request(TOPIC, 0, 1, 1));
        } else {
            assert!(!try_write(fixture, 2));
            fixture.wait_until("a write", |it| try_write(it, 2));
        }
        fixture.wait_until("the repair", |it| stored(it, 1).starts_with(&[0, 1, 2]));
    }
}

#[test]
fn moves_keep_segment_that_was_put_back_while_the_broker_ran() {
    for (is_empty, is_reassigned) in [(true, true), (false, true), (false, false)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
        fixture.reassign(TOPIC, &[2]);
        let backup = back_up(fixture, 1);
        write(fixture, 1);
        let content = fixture.disk(1).read(segment(0).as_ref()).unwrap();
        fixture.stop_node(1);
        match is_empty {
            true => fixture
                .disk(1)
                .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
                .unwrap(),
            false => fixture.disk(1).restore(&backup),
        }
        fixture.cluster.configure(1, "log.dirs=/data,/second");
        recover(fixture);
        replace_segment(fixture, &content);
        if is_reassigned {
            fixture.reassign(TOPIC, &[3]);
            fixture.run_for_secs(70);
            assert_eq!(set_aside(fixture, 1), [0, 1]);
        } else {
            fixture.send_to(1, 2, &alter_log_dir_request(TOPIC, &[0], "/second"));
            fixture.run_for_secs(5);
            let moved = segment(0).replace("/data", "/second");
            assert_eq!(fixture.disk(1).read(moved.as_ref()).unwrap(), content);
        }
    }
}

#[test]
fn running_node_leaves_the_backup_that_replaces_its_directory_unchanged() {
    for (member, directory) in [
        (0, "/data"),
        (0, "/data/__cluster_metadata-0"),
        (1, "/data"),
    ] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        let disk = fixture.disk(member);
        let backup = read_files(&disk, directory);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "-1");
        write(fixture, 1);
        disk.rename(directory.as_ref(), "/old".as_ref()).unwrap();
        overwrite(&disk, backup.clone());
        fixture.cluster.crash(3, Crash::Process);
        fixture.wait_until("the exit", |it| {
            try_write(it, 2);
            it.exit_reason(member).is_some()
        });
        assert!(
            read_files(&disk, directory) == backup,
            "{directory} of member {member}"
        );
    }
}

#[test]
fn node_keeps_running_while_one_of_its_identifying_files_is_in_place() {
    let changes: [fn(&SimDisk) -> io::Result<()>; 2] = [
        |disk| {
            let path = Path::new("/data/meta.properties");
            disk.write_atomically(path, &disk.read(path)?)
        },
        |disk| disk.remove_file("/data/highwater-guard".as_ref()),
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        (0..4).for_each(|member| change(&fixture.disk(member)).unwrap());
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        (1..4).for_each(|number| write(fixture, number));
        fixture.run_for_secs(10);
        assert!((0..4).all(|it| fixture.exit_reason(it).is_none()));
        assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 3);
        // Together, both changes look like a restore.
        changes[1 - index](&fixture.disk(1)).unwrap();
        fixture.wait_until("the exit", |it| {
            try_write(it, 4);
            it.exit_reason(1).is_some()
        });
    }
}

#[test]
fn directory_without_its_guard_file_stays_usable_after_it_gets_a_cluster_id() {
    let disk = SimDisk::new();
    let files = Arc::new(FileCache::new(Arc::new(disk.clone()), 4));
    let identity = ClusterIdentity {
        cluster_id: None,
        node_id: BrokerId(1),
    };
    let entropy = SimEntropy::new(Random::new(7));
    let directory = LogDirectory::open(files, &entropy, "/data".as_ref(), &identity).unwrap();
    disk.remove_file("/data/highwater-guard".as_ref()).unwrap();
    directory.set_cluster_id("cluster").unwrap();
    assert!(directory.close_clean(BrokerEpoch(1)).unwrap());
}

#[test]
fn follower_keeps_the_batches_before_a_segment_that_it_cannot_create() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
    fixture.stop_node(2);
    (1..4).for_each(|number| write(fixture, number));
    fixture.disk(2).inject(DiskFault {
        operation: DiskOperation::Open,
        path_contains: segment(2),
        error: io::ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.start_node(2);
    fixture.run_for_secs(10);
    assert_eq!(stored(fixture, 2), [0, 1]);
    fixture.disk(2).clear_faults();
    assert_recovers_with(fixture, &[0, 1, 2, 3]);
}

#[test]
fn leader_with_unknown_records_withdraws_until_it_restarts() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let content = fixture.disk(1).read(segment(0).as_ref()).unwrap().repeat(2);
        replace_segment(fixture, &content);
        fixture.wait_until("a write", |it| try_write(it, 1));
        fixture.run_for_secs(30);
        assert_ne!(leader(fixture), Some(1));
        fixture.stop_node(1);
        assert_eq!(fixture.disk(1).read(segment(0).as_ref()).unwrap(), content);
        recover(fixture);
        fixture.wait_until("the copy", |it| stored(it, 1) == [0, 1]);
    }
}

#[test]
fn idle_replica_with_unknown_records_neither_leads_nor_confirms_a_removal() {
    let other = &mut start_ledger(1, setups().next().unwrap(), "");
    write(other, 1);
    let content = other.disk(1).read(segment(0).as_ref()).unwrap();
    for is_reassigned in [false, true] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
        fixture
            .disk(1)
            .write_atomically(segment(0).as_ref(), &content)
            .unwrap();
        if is_reassigned {
            fixture.reassign(TOPIC, &[2]);
        }
        fixture.run_for_secs(70);
        match is_reassigned {
            true => assert_eq!(set_aside(fixture, 2), [0]),
            false => {
                assert_ne!(leader(fixture), Some(1));
                // The leader would readmit a withdrawn replica that fetches.
                fixture.stop_node(3);
                let epoch = fixture.partition(TOPIC, 0).partition_epoch;
                fixture.run_for_secs(10);
                assert_eq!(fixture.partition(TOPIC, 0).partition_epoch, epoch);
                assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 1);
            }
        }
    }
}

#[test]
fn directory_with_the_same_lengths_is_not_appended_to() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let (disk, directory) = (fixture.disk(2), format!("/data/{TOPIC}-0"));
    for path in disk.files_below(directory.as_ref()) {
        disk.write_atomically(path.as_ref(), &disk.read(path.as_ref()).unwrap())
            .unwrap();
    }
    fixture.run_for_secs(1);
    fixture.wait_until("a write", |it| try_write(it, 1));
    fixture.run_for_secs(10);
    assert_eq!(stored(fixture, 2), [0]);
}
