//! Logs and checkpoint entries that an earlier move or restore has left in a log directory.

use std::io::ErrorKind;

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{
    SHORT_RETENTION, assert_recovers_with, leader, read_all, recover, set_aside_in, setups,
    start_ledger, write,
};
use crate::volumes::{copy_log, move_log, use_directories};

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
    use_directories(fixture, 1, directories);
    fixture.start_node(1);
    fixture.run_for_secs(15);
}

/// Leaves the record 0 in `/data`, which is not in use, and the records 0 and 1 in `/b`.
fn start_with_old_duplicate() -> Fixture {
    let mut fixture = start_sole_replica();
    restart_with(&mut fixture, "/b,/c", |it| copy_log(it, 1, "/data", "/b"));
    write(&mut fixture, 1);
    fixture
}

#[test]
fn old_duplicate_loses_to_log_that_was_moved() {
    let fixture = &mut start_with_old_duplicate();
    restart_with(fixture, "/data,/b,/c", |it| move_log(it, 1, "/b", "/c"));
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
    restart_with(fixture, "/b", |it| move_log(it, 1, "/data", "/b"));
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
    for _ in 0..2 {
        restart_with(fixture, "/data,/c", |_| {});
        assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
    }
    restart_with(fixture, "/data,/b,/c", |_| {});
    assert_eq!(read_all(fixture, 1), [0, 1]);
    assert!(!fixture.strays_report(1, TOPIC).contains("older copy"));
}

#[test]
fn moved_log_leaves_no_checkpoint_entries() {
    let fixture = &mut start_sole_replica();
    let entry = format!("0\n1\n{TOPIC} 0 1\n");
    let paths = ["recovery-point", "log-start", "replication", "cleaner"]
        .map(|it| format!("/data/{it}-offset-checkpoint"));
    restart_with(fixture, "/data,/b", |it| {
        move_log(it, 1, "/data", "/b");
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

#[test]
fn old_duplicate_that_was_written_stays_in_use() {
    let fixture = &mut start_with_old_duplicate();
    write(fixture, 2);
    restart_with(fixture, "/data,/c", |_| {});
    write(fixture, 3);
    restart_with(fixture, "/data,/b,/c", |_| {});
    assert_eq!(read_all(fixture, 1), [0, 3]);
    assert!(fixture.strays_report(1, TOPIC).contains("kept in /b/"));
}

#[test]
fn log_that_moves_to_retired_directory_ignores_its_checkpoints() {
    for directories in ["/data,/b", "/data,/c", "/data"] {
        let fixture = &mut start_sole_replica();
        // The checkpoints of the retired directory describe a longer log of an earlier topic.
        (1..5).for_each(|number| write(fixture, number));
        restart_with(fixture, "/b", |it| move_log(it, 1, "/data", "/b"));
        fixture.delete_topic(TOPIC);
        fixture.create_assigned_topic(TOPIC, &[&[2]], &[("min.insync.replicas", "1")]);
        fixture.run_for_secs(70);
        (0..2).for_each(|number| write(fixture, number));
        restart_with(fixture, directories, |it| move_log(it, 1, "/b", "/data"));
        assert_eq!(fixture.fetch(TOPIC, 0).high_watermark, 2, "{directories}");
        assert_eq!(read_all(fixture, 1), [0, 1], "{directories}");
        assert_eq!(
            fixture.strays_report(1, TOPIC).is_empty(),
            directories.contains("/b")
        );
    }
}

#[test]
fn missing_log_is_reported_until_it_is_accepted() {
    for (directories, warning) in [("/b,/c", "mount it"), ("/data,/b", "without the files")] {
        let fixture = &mut start_sole_replica();
        fixture.set_cluster_default("highwater.logs.accepted", "1");
        restart_with(fixture, directories, |it| {
            it.disk(1)
                .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
                .unwrap()
        });
        write(fixture, 1);
        fixture.cluster.crash(1, Crash::Machine);
        recover(fixture);
        assert!(fixture.strays_report(1, TOPIC).contains(warning));
        fixture.accept_logs(2);
        assert_eq!(fixture.strays_report(1, TOPIC), "");
        restart_with(fixture, directories, |_| {});
        assert_eq!(fixture.strays_report(1, TOPIC), "");
    }
}

#[test]
fn checkpoints_of_returning_directory_reveal_short_copy() {
    let fixture = &mut start_sole_replica();
    copy_log(fixture, 1, "/data", "/saved");
    write(fixture, 1);
    fixture
        .disk(1)
        .write_atomically("/file".as_ref(), b"")
        .unwrap();
    restart_with(fixture, "/file,/b", |_| {});
    restart_with(fixture, "/data,/b", |it| {
        it.disk(1)
            .remove_dir_all(format!("/data/{TOPIC}-0").as_ref())
            .unwrap();
        move_log(it, 1, "/saved", "/b");
    });
    assert!(
        fixture
            .strays_report(1, TOPIC)
            .contains("without the files")
    );
}

#[test]
fn abandoned_copy_is_an_old_duplicate() {
    let fixture = &mut start_sole_replica();
    restart_with(fixture, "/data,/c", |it| copy_log(it, 1, "/data", "/b"));
    write(fixture, 1);
    restart_with(fixture, "/b,/c", |_| {});
    assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
}

#[test]
fn retention_does_not_change_whether_substitute_was_written() {
    for is_written in [false, true] {
        let fixture = &mut start_with_old_duplicate();
        restart_with(fixture, if is_written { "/c" } else { "/data,/c" }, |_| {});
        if is_written {
            write(fixture, 2);
        }
        for retention_ms in ["1", "-1"] {
            fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", retention_ms);
            fixture.run_for_secs(30);
        }
        assert!(read_all(fixture, 1).is_empty());
        restart_with(fixture, "/data,/b,/c", |_| {});
        assert_eq!(read_all(fixture, 1) == [0, 1], !is_written);
    }
}

#[test]
fn old_duplicate_is_recognized_after_restore_has_lowered_broker_epochs() {
    let fixture = &mut start_sole_replica();
    let metadata = fixture.disk(0).copy();
    fixture.create_assigned_topic("large", &[&[3][..]; 200], &[]);
    restart_with(fixture, "/data,/b,/c", |_| {});
    (0..4).rev().for_each(|it| fixture.stop_node(it));
    fixture.disk(0).restore(&metadata);
    copy_log(fixture, 1, "/data", "/b");
    use_directories(fixture, 1, "/b,/c");
    recover(fixture);
    fixture.accept_rollback();
    write(fixture, 1);
    assert_eq!(fixture.strays_report(1, TOPIC), "");
    restart_with(fixture, "/data,/c", |_| {});
    assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
}

#[test]
fn restore_hides_no_earlier_loss_and_counts_no_later_move() {
    let fixture = &mut start_sole_replica();
    restart_with(fixture, "/data", |it| it.disk(1).wipe());
    fixture.stop_node(1);
    fixture.declare_restore(1);
    recover(fixture);
    fixture.accept_rollback();
    write(fixture, 1);
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(5);
    let report = fixture.strays_report(1, TOPIC);
    assert!(
        report.contains("mount it") && !report.contains("moved"),
        "{report}"
    );
}

#[test]
fn checkpoints_of_substitute_do_not_apply_to_returning_log() {
    for (count, crashes) in [(2, false), (2, true), (5, false), (5, true)] {
        let fixture = &mut start_sole_replica();
        write(fixture, 1);
        for directory in ["/right", "/wrong"] {
            fixture.disk(1).create_dir_all(directory.as_ref()).unwrap();
        }
        restart_with(fixture, "/data", |it| move_log(it, 1, "/data", "/right"));
        (0..count).for_each(|_| write(fixture, 2));
        assert_eq!(fixture.try_delete_records(TOPIC, count - 1), 0);
        fixture.run_for_secs(65);
        let restart = |fixture: &mut Fixture, moves: &[(&str, &str)]| {
            match crashes {
                true => fixture.cluster.crash(1, Crash::Process),
                false => fixture.stop_node(1),
            }
            moves
                .iter()
                .for_each(|(from, to)| move_log(fixture, 1, from, to));
            fixture.start_node(1);
            fixture.run_for_secs(30);
        };
        // The substitute itself keeps its start offset.
        restart(fixture, &[]);
        assert_eq!(read_all(fixture, 1), [0; 0]);
        restart(fixture, &[("/data", "/wrong"), ("/right", "/data")]);
        write(fixture, 3);
        restart(fixture, &[]);
        assert_eq!(read_all(fixture, 1), [0, 1, 3], "{count} {crashes}");
    }
}

#[test]
fn run_is_not_stored_before_its_substitutes() {
    let fixture = &mut start_with_old_duplicate();
    let last_run = |it: &Fixture| {
        it.disk(1)
            .read("/data/highwater-last-run".as_ref())
            .unwrap()
    };
    let before = last_run(fixture);
    restart_with(fixture, "/data,/c", |it| {
        it.disk(1).inject(DiskFault {
            operation: DiskOperation::Write,
            path_contains: "highwater-substitutes".into(),
            error: ErrorKind::StorageFull,
            times: u32::MAX,
        })
    });
    assert!(fixture.is_serving(1));
    assert_eq!(last_run(fixture), before);
}

#[test]
fn backups_of_deleted_topic_expire_in_every_directory() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
    copy_log(fixture, 1, "/data", "/backup");
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4]], &[]);
    write(fixture, 7);
    let directories = ["/b", "/c", "/data"];
    restart_with(fixture, &directories.join(","), |_| {});
    restart_with(fixture, &directories.join(","), |it| {
        let log = format!("/data/{TOPIC}-0");
        it.disk(1).remove_dir_all(log.as_ref()).unwrap();
        for directory in directories {
            copy_log(it, 1, "/backup", directory);
        }
    });
    assert_recovers_with(fixture, &[7]);
    for directory in directories {
        fixture.wait_until("the expiry", |it| set_aside_in(it, 1, directory).is_empty());
    }
}
