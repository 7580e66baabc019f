//! Logs and checkpoint entries that an earlier move or restore has left in a log directory.

use environment::Disk as _;
use environment_sim::Crash;
use scenarios::{Fixture, TOPIC};

use crate::ledger::{leader, read_all, recover, setups, start_ledger, write};

/// Starts a cluster in which member 1 has three directories, and the only replica in `/data`.
fn start_sole_replica() -> Fixture {
    let mut fixture = start_ledger(1, setups().next().expect("a setup"), "");
    fixture.reassign(TOPIC, &[2]);
    restart_with(&mut fixture, "/data,/b,/c", |_| {});
    fixture
}

fn restart_with(fixture: &mut Fixture, directories: &str, change: impl FnOnce(&Fixture)) {
    fixture.stop_node(1);
    change(fixture);
    fixture
        .cluster
        .configure(1, &format!("log.dirs={directories}"));
    fixture.start_node(1);
    fixture.run_for_secs(15);
}

fn copy_log(fixture: &Fixture, from: &str, to: &str) {
    let (disk, [from, to]) = (
        fixture.disk(1),
        [from, to].map(|it| format!("{it}/{TOPIC}-0")),
    );
    disk.create_dir_all(to.as_ref()).expect("a working disk");
    for entry in disk.list(from.as_ref()).expect("a working disk") {
        let content = disk
            .read(format!("{from}/{}", entry.name).as_ref())
            .expect("a working disk");
        disk.write_atomically(format!("{to}/{}", entry.name).as_ref(), &content)
            .expect("a working disk");
    }
}

fn move_log(fixture: &Fixture, from: &str, to: &str) {
    let [from, to] = [from, to].map(|it| format!("{it}/{TOPIC}-0"));
    fixture
        .disk(1)
        .rename(from.as_ref(), to.as_ref())
        .expect("a working disk");
}

/// Leaves the record 0 in `/data`, which is not in use, and the records 0 and 1 in `/b`.
fn start_with_old_duplicate() -> Fixture {
    let mut fixture = start_sole_replica();
    restart_with(&mut fixture, "/b,/c", |it| copy_log(it, "/data", "/b"));
    write(&mut fixture, 1);
    fixture
}

#[test]
fn old_duplicate_loses_to_log_that_was_moved() {
    let fixture = &mut start_with_old_duplicate();
    restart_with(fixture, "/data,/b,/c", |it| move_log(it, "/b", "/c"));
    assert_eq!(read_all(fixture, 1), [0, 1]);
}

#[test]
fn old_duplicate_waits_for_offline_directory() {
    let fixture = &mut start_with_old_duplicate();
    fixture
        .disk(1)
        .write_atomically("/file".as_ref(), b"")
        .unwrap();
    for _ in 0..2 {
        restart_with(fixture, "/data,/file,/c", |_| {});
        assert_eq!(leader(fixture), None);
    }
    restart_with(fixture, "/data,/b,/c", |_| {});
    assert_eq!(read_all(fixture, 1), [0, 1]);
}

#[test]
fn old_duplicate_on_only_online_directory_waits() {
    let fixture = &mut start_with_old_duplicate();
    fixture
        .disk(1)
        .write_atomically("/file".as_ref(), b"")
        .unwrap();
    restart_with(fixture, "/data,/file", |_| {});
    assert_eq!(leader(fixture), None);
}

#[test]
fn checkpoints_of_retired_directory_do_not_apply_to_recreated_topic() {
    let fixture = &mut start_sole_replica();
    restart_with(fixture, "/b", |it| move_log(it, "/data", "/b"));
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[2, 3]], &[]);
    fixture.stop_node(2);
    restart_with(fixture, "/data,/b", |_| {});
    assert!(
        !fixture
            .disk(1)
            .exists(format!("/b/{TOPIC}-0/lost-files").as_ref())
    );
}

#[test]
fn old_duplicate_that_leads_is_reported() {
    let fixture = &mut start_with_old_duplicate();
    restart_with(fixture, "/data,/c", |_| {});
    assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
}

#[test]
fn moved_log_leaves_no_checkpoint_entries() {
    let fixture = &mut start_sole_replica();
    let entry = format!("0\n1\n{TOPIC} 0 1\n");
    let paths = ["recovery-point", "log-start", "replication", "cleaner"]
        .map(|it| format!("/data/{it}-offset-checkpoint"));
    restart_with(fixture, "/data,/b", |it| {
        move_log(it, "/data", "/b");
        for path in &paths {
            it.disk(1)
                .write_atomically(path.as_ref(), entry.as_bytes())
                .unwrap();
        }
    });
    fixture.stop_node(1);
    for path in paths {
        assert_eq!(
            fixture.disk(1).read(path.as_ref()).unwrap(),
            b"0\n0\n",
            "{path}"
        );
    }
}

#[test]
fn log_of_unknown_topic_does_not_prevent_clean_shutdown() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.cluster.crash(1, Crash::Machine);
    fixture
        .disk(1)
        .create_dir_all("/data/unknown-0".as_ref())
        .unwrap();
    recover(fixture);
    fixture.stop_node(1);
    assert!(
        fixture
            .disk(1)
            .exists("/data/.kafka_cleanshutdown".as_ref())
    );
}
