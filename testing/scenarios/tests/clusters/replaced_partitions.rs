//! The last leader of a stopped cluster gets an outdated or foreign partition directory, and starts
//! first. The intact replicas keep their records.

use std::path::Path;

use environment::Disk as _;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request};

use crate::ledger::{assert_recovers_with, recover, setups, start_ledger, stored, write};

/// The names and contents of a directory's files.
type Files = Vec<(String, Vec<u8>)>;

fn read_files(fixture: &Fixture, directory: &str) -> Files {
    let disk = fixture.disk(1);
    let read = |path: String| {
        let content = disk.read(Path::new(&path)).expect("readable");
        (path.replace(directory, ""), content)
    };
    let paths = disk.files_below(Path::new(directory));
    paths.into_iter().map(read).collect()
}

fn stop_brokers(fixture: &mut Fixture) {
    for member in [3, 2, 1] {
        fixture.stop_node(member);
    }
}

/// Removes the partition from member 1, puts `files` into `log_directory`, and starts the member.
fn replace_partition(fixture: &mut Fixture, log_directory: &str, files: Files) {
    let disk = fixture.disk(1);
    let old = format!("/data/{TOPIC}-0");
    disk.remove_dir_all(Path::new(&old)).expect("removed");
    let new = format!("{log_directory}/{TOPIC}-0");
    disk.create_dir_all(Path::new(&new)).expect("created");
    for (name, content) in files {
        let path = format!("{new}{name}");
        (disk.write_atomically(Path::new(&path), &content)).expect("written");
    }
    fixture.start_node(1);
    fixture.run_for_secs(10);
}

/// Backs up member 1, writes the record 1 in a later epoch, and restores the backup.
fn restore_partition(fixture: &mut Fixture, log_directory: &str) {
    fixture.stop_node(1);
    let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
    recover(fixture);
    write(fixture, 1);
    stop_brokers(fixture);
    replace_partition(fixture, log_directory, backup);
}

#[test]
fn restored_partition_replaces_no_other_replica() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        restore_partition(fixture, "/data");
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn backup_on_other_disk_replaces_no_other_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.cluster.configure(1, "log.dirs=/data,/other");
    restore_partition(fixture, "/other");
    recover(fixture);
    assert_eq!(stored(fixture, 2), [0, 1]);
}

#[test]
fn foreign_log_replaces_no_other_replica() {
    for has_topic_id in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
        fixture.create_topic("other", 1, &[]);
        for _ in 0..3 {
            let request = produce_request("other", 0, fixture.batch(None, Some(&[9])));
            assert_eq!(fixture.produce_to(1, &request).error_code, 0);
        }
        stop_brokers(fixture);
        let mut files = read_files(fixture, "/data/other-0");
        files.retain(|(name, _)| has_topic_id || name != "/partition.metadata");
        replace_partition(fixture, "/data", files);
        assert_recovers_with(fixture, &[0]);
    }
}
