//! No copy of a log is deleted while it may be the best one.

use std::io::ErrorKind;
use std::path::Path;

use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation, Random};
use scenarios::Fixture;

use super::scenarios::{RATE, restart, slow_move};
use super::steps::{FIRST, SECOND, entries, is_leader, request_move, start_with_records};

const THREE_DIRECTORIES: &str = "log.dirs=/disk1,/disk3,/disk2\n";

fn find_entry(fixture: &Fixture, suffix: &str) -> Option<String> {
    let mut entries = entries(&fixture.disk(0)).into_iter();
    entries.find(|it| it.ends_with(suffix))
}

fn start(fixture: &mut Fixture) {
    fixture.start_node(0);
    fixture.wait_until("a leader", |it| is_leader(it));
}

#[test]
fn partial_copy_can_be_restored_after_source_disk_fails() {
    let (mut fixture, mut writer) = slow_move("");
    fixture.fail_disk(0, DiskOperation::Read, "/disk1/moved-0", u32::MAX);
    fixture.wait_until("the failure", |it| !is_leader(it));
    fixture.run_for_ms(3000);
    assert!(find_entry(&fixture, "-future").is_some());
    fixture.cluster.configure(0, "log.dirs=/disk2");
    restart(&mut fixture);
    fixture.wait_until("a leader", |it| is_leader(it));
    let stray = find_entry(&fixture, "-stray").expect("the copy is kept");

    fixture.stop_node(0);
    let restored = fixture
        .disk(0)
        .rename(Path::new(&stray), Path::new("/disk2/moved-0"));
    restored.expect("the new log is empty");
    let marker = Path::new("/disk2/.kafka_cleanshutdown");
    fixture.disk(0).remove_file(marker).expect("it exists");
    start(&mut fixture);
    writer.acknowledged.truncate(1);
    assert_eq!(writer.produce(&mut fixture), 0);
    writer.assert_acknowledged_records_are_readable(&mut fixture);
}

#[test]
fn partial_copy_is_kept_if_original_has_lost_segments() {
    for lost in ["moved-0/000", "0.log", "1.log"] {
        let (mut fixture, _) = slow_move("");
        fixture.stop_node(0);
        let disk = fixture.disk(0);
        let files = disk.files_below(Path::new("/disk1/moved-0"));
        for file in files.iter().filter(|it| it.contains(lost)) {
            disk.remove_file(Path::new(file)).expect("it exists");
        }
        start(&mut fixture);
        assert!(find_entry(&fixture, "-stray").is_some(), "{lost}");
    }
}

/// Nothing tells a lost segment of that log from a gap of Kafka's cleaner.
#[test]
fn partial_copy_of_kafka_is_kept_if_original_is_compacted() {
    let (mut fixture, _) = slow_move("");
    fixture.stop_node(0);
    let disk = fixture.disk(0);
    fixture.leave_directory_to_kafka(0, "/disk1/moved-0", &[1]);
    for (path, content) in [
        ("/disk1/moved-0/compacted.0", ""),
        (
            "/disk1/.kafka_cleanshutdown",
            r#"{"version":0,"brokerEpoch":7}"#,
        ),
    ] {
        let written = disk.write_atomically(Path::new(path), content.as_bytes());
        written.expect("the directory exists");
    }
    start(&mut fixture);
    assert!(find_entry(&fixture, "-stray").is_some());
}

#[test]
fn partial_copy_is_kept_if_original_loses_a_segment_during_the_move() {
    for next in ["wait", "hurry", "cancel", "replace"] {
        let (mut fixture, _) = slow_move("");
        let (disk, first) = (fixture.disk(0), format!("{:020}.log", 0));
        let original = Path::new("/disk1/moved-0").join(&first);
        let content = disk.read(&original).expect("a segment");
        let has_copy = |it: &Fixture, suffix: &str| {
            let directory = find_entry(it, suffix).unwrap_or_default();
            (disk.read(&Path::new(&directory).join(&first))).is_ok_and(|it| it == content)
        };
        fixture.wait_until("the copy", |it| has_copy(it, "-future"));
        disk.remove_file(&original).expect("it exists");
        match next {
            "hurry" => fixture.set_cluster_default(RATE, "99999999"),
            "cancel" => assert_eq!(request_move(&mut fixture, FIRST), 0),
            "replace" => {
                let other = disk.read(&original.with_file_name(format!("{:020}.log", 4)));
                let written = disk.write_atomically(&original, &other.expect("a segment"));
                written.expect("the directory exists");
            }
            _ => {}
        }
        fixture.run_for_secs(30);
        assert!(has_copy(&fixture, "-stray"), "{next}");
    }
}

#[test]
fn stale_log_in_third_directory_never_replaces_current_log() {
    let (mut fixture, mut writer) = start_with_records(1, THREE_DIRECTORIES);
    let disk = fixture.disk(0);
    fixture.stop_node(0);
    disk.create_dir_all(Path::new("/disk3/moved-0"))
        .expect("created");
    for file in disk.files_below(Path::new("/disk1/moved-0")) {
        let content = disk.read(Path::new(&file)).expect("readable");
        disk.write_atomically(Path::new(&file.replace("disk1", "disk3")), &content)
            .expect("written");
    }
    fixture.cluster.configure(0, "log.dirs=/disk1,/disk2");
    start(&mut fixture);
    assert_eq!(writer.produce(&mut fixture), 0);
    disk.record_crash_points("/disk");
    assert_eq!(request_move(&mut fixture, SECOND), 0);
    fixture.run_for_ms(3000);
    fixture.cluster.configure(0, THREE_DIRECTORIES);
    let mut restarts = 0;
    for point in disk.take_crash_points() {
        fixture.cluster.crash(0, Crash::Process);
        disk.crash_at(&point, Crash::Process, &mut Random::new(1));
        if entries(&disk).iter().any(|it| it.contains("-moved.")) {
            start(&mut fixture);
            writer.assert_acknowledged_records_are_readable(&mut fixture);
            let stray = find_entry(&fixture, "-stray");
            assert!(stray.is_some_and(|it| it.starts_with("/disk3")));
            restarts += 1;
        }
    }
    assert!(restarts >= 4, "{restarts} crash points have a marker");
}

#[test]
fn old_log_is_deleted_once_its_full_disk_allows_the_rename() {
    // Without idle records, no metadata update triggers another attempt.
    let (mut fixture, mut writer) = slow_move("metadata.max.idle.interval.ms=0\n");
    fixture.disk(0).inject(DiskFault {
        operation: DiskOperation::Directory,
        path_contains: "/disk1/moved-0".into(),
        error: ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.wait_until("the switch", |it| {
        it.disk(0).exists(Path::new("/disk2/moved-0"))
    });
    fixture.run_for_ms(12_000);
    assert!(fixture.disk(0).exists(Path::new("/disk1/moved-0")));
    fixture.disk(0).clear_faults();
    writer.assert_settles_in(&mut fixture, SECOND);
}
