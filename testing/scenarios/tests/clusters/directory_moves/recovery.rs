//! No copy of a log is deleted while it may be the best one.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation, Random};

use super::fixture::{Fixture, SECOND, entries};
use super::scenarios::{restart, slow_move};

const THREE_DIRECTORIES: &str = "log.dirs=/disk1,/disk3,/disk2\n";

fn find_entry(fixture: &Fixture, suffix: &str) -> Option<String> {
    let mut entries = entries(&fixture.disk()).into_iter();
    entries.find(|it| it.ends_with(suffix))
}

fn stop(fixture: &mut Fixture) {
    assert!(fixture.cluster.stop(0, Duration::from_secs(30)));
}

fn start(fixture: &mut Fixture) {
    fixture.cluster.start(0).expect("the node restarts");
    fixture.wait_for("a leader", Fixture::is_leader);
}

#[test]
fn partial_copy_can_be_restored_after_source_disk_fails() {
    let mut fixture = slow_move("");
    fixture.fail(DiskOperation::Read, "/disk1/moved-0");
    fixture.wait_for("the failure", |it| !it.is_leader());
    fixture.run_for(3000);
    assert!(find_entry(&fixture, "-future").is_some());
    fixture.cluster.configure(0, "log.dirs=/disk2");
    restart(&mut fixture);
    fixture.wait_for("a leader", Fixture::is_leader);
    let stray = find_entry(&fixture, "-stray").expect("the copy is kept");

    stop(&mut fixture);
    let restored = fixture
        .disk()
        .rename(Path::new(&stray), Path::new("/disk2/moved-0"));
    restored.expect("the new log is empty");
    let marker = Path::new("/disk2/.kafka_cleanshutdown");
    fixture.disk().remove_file(marker).expect("it exists");
    start(&mut fixture);
    fixture.acknowledged.truncate(1);
    assert_eq!(fixture.produce(), 0);
    fixture.assert_acknowledged_records_are_readable();
}

#[test]
fn partial_copy_is_kept_if_original_has_lost_segments() {
    for lost in ["moved-0/000", "0.log", "1.log"] {
        let mut fixture = slow_move("");
        stop(&mut fixture);
        let disk = fixture.disk();
        let files = disk.files_below(Path::new("/disk1/moved-0"));
        for file in files.iter().filter(|it| it.contains(lost)) {
            disk.remove_file(Path::new(file)).expect("it exists");
        }
        start(&mut fixture);
        assert!(find_entry(&fixture, "-stray").is_some(), "{lost}");
    }
}

#[test]
fn stale_log_in_third_directory_never_replaces_current_log() {
    let mut fixture = Fixture::new(1, THREE_DIRECTORIES);
    let disk = fixture.disk();
    stop(&mut fixture);
    disk.create_dir_all(Path::new("/disk3/moved-0"))
        .expect("created");
    for file in disk.files_below(Path::new("/disk1/moved-0")) {
        let content = disk.read(Path::new(&file)).expect("readable");
        disk.write_atomically(Path::new(&file.replace("disk1", "disk3")), &content)
            .expect("written");
    }
    fixture.cluster.configure(0, "log.dirs=/disk1,/disk2");
    start(&mut fixture);
    assert_eq!(fixture.produce(), 0);
    disk.record_crash_points("/disk");
    assert_eq!(fixture.request_move(SECOND), 0);
    fixture.run_for(3000);
    fixture.cluster.configure(0, THREE_DIRECTORIES);
    let mut restarts = 0;
    for point in disk.take_crash_points() {
        fixture.cluster.crash(0, Crash::Process);
        disk.crash_at(&point, Crash::Process, &mut Random::new(1));
        if entries(&disk).iter().any(|it| it.contains("-moved.")) {
            start(&mut fixture);
            fixture.assert_acknowledged_records_are_readable();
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
    let mut fixture = slow_move("metadata.max.idle.interval.ms=0\n");
    fixture.disk().inject(DiskFault {
        operation: DiskOperation::Directory,
        path_contains: "/disk1/moved-0".into(),
        error: ErrorKind::StorageFull,
        times: u32::MAX,
    });
    fixture.wait_for("the switch", |it| {
        it.disk().exists(Path::new("/disk2/moved-0"))
    });
    fixture.run_for(12_000);
    assert!(fixture.disk().exists(Path::new("/disk1/moved-0")));
    fixture.disk().clear_faults();
    fixture.assert_settles_in(SECOND);
}
