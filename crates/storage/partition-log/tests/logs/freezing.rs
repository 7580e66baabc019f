//! An operator puts the segments of the original log into the directory of its substitute.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use environment::Disk as _;
use partition_log::{ExpectedLog, LogError, PartitionLog};
use types::{Now, Offset};

use crate::support::scrubbing::{read_batches, segment_bases};
use crate::support::*;

/// Copies the segments of a longer log, except for the first `skipped`, and returns them.
fn return_original(fixture: &Fixture, skipped: usize) -> Vec<(PathBuf, Vec<u8>)> {
    let mut original = Fixture::new(small_config());
    fill(&mut original, 100);
    let paths = segment_bases(&original)
        .into_iter()
        .skip(skipped)
        .map(|it| segment_path(it, "log"));
    let files = Vec::from_iter(paths.map(|it| (it.clone(), original.disk.content(&it))));
    for (path, content) in &files {
        fixture.disk.write_atomically(path, content).unwrap();
    }
    files
}

/// Appends a record that needs a segment of its own.
fn append_large_record(fixture: &mut Fixture) {
    fixture.append(
        5,
        &[&"x".repeat(small_config().segment_bytes as usize - 100)],
    );
}

#[test]
fn no_operation_changes_the_returned_segments() {
    type Operation = fn(&mut PartitionLog, Now) -> Result<(), LogError>;
    let operations: [Operation; 5] = [
        |log, now| log.isolate_missing_files(now).map(drop),
        |log, now| log.advance_log_start(Offset(5), now),
        |log, now| log.truncate_to(Offset(2), now),
        |log, now| log.truncate_fully_and_start_at(Offset(9), now),
        |log, _| log.close_clean(),
    ];
    for (index, operation) in operations.into_iter().enumerate() {
        let mut fixture = Fixture::new(small_config());
        fill(&mut fixture, 2);
        append_large_record(&mut fixture);
        fixture.disk.remove_file(&segment_path(4, "log")).unwrap();
        let (files, now) = (return_original(&fixture, 0), fixture.now);
        let result = operation(fixture.log(), now);
        assert!(
            matches!(result, Err(LogError::Frozen(_))),
            "{index}: {result:?}"
        );
        assert!(fixture.try_append(0, &["a"]).is_err(), "{index}");
        assert!(
            files
                .iter()
                .all(|(path, content)| fixture.disk.content(path) == *content),
            "{index}"
        );
    }
}

#[test]
fn leader_does_not_overwrite_a_longer_segment_between_two_checks() {
    let (mut fixture, mut original) = (Fixture::new(small_config()), Fixture::new(small_config()));
    fixture.append(0, &["new"]);
    fill(&mut original, 3);
    let path = segment_path(0, "log");
    let content = original.disk.content(&path);
    fixture.disk.set_content(&path, content.clone());
    let result = fixture.try_append(0, &["newer"]);
    assert!(matches!(result, Err(LogError::Frozen(_))), "{result:?}");
    assert_eq!(fixture.disk.content(&path), content);
}

#[test]
fn first_append_notices_a_log_without_its_first_segment() {
    let mut fixture = Fixture::new(small_config());
    fixture.log().ensure_directory().unwrap();
    return_original(&fixture, 1);
    assert!(matches!(
        fixture.try_append(0, &["a"]),
        Err(LogError::Frozen(_))
    ));
}

#[test]
fn first_append_notices_an_emptied_log() {
    let mut fixture = Fixture::new(small_config());
    fixture.disk.create_dir_all(&log_path()).unwrap();
    (fixture.disk).set_content(&segment_path(900, "log"), Vec::new());
    assert!(matches!(
        fixture.try_append(0, &["a"]),
        Err(LogError::Frozen(_))
    ));
}

#[test]
fn segments_that_return_after_a_clean_stop_do_not_expire() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 2);
    append_large_record(&mut fixture);
    fixture.close_clean();
    return_original(&fixture, 0);
    assert_sets_records_aside_permanently(&fixture);
}

#[test]
fn segments_of_a_frozen_log_do_not_expire_after_a_reboot() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 2);
    append_large_record(&mut fixture);
    fixture.flush();
    return_original(&fixture, 0);
    let now = fixture.now;
    let result = fixture.log().isolate_missing_files(now);
    assert!(matches!(result, Err(LogError::Frozen(_))), "{result:?}");
    fixture.crash_machine(&mut Rng::new(1));
    assert_sets_records_aside_permanently(&fixture);
    assert!(!fixture.disk.exists(&log_path().join("changed-files")));
}

fn assert_sets_records_aside_permanently(fixture: &Fixture) {
    let directory = fixture.open_directory();
    let expected = ExpectedLog {
        stray_percent_max: 100,
        ..ExpectedLog::default()
    };
    directory
        .open_log(&partition(), expected, fixture.config.clone(), fixture.now)
        .unwrap();
    let strays = directory.handle().strays(|_| true);
    assert!(
        !strays.is_empty() && strays.iter().all(|it| !it.expires),
        "{strays:?}"
    );
}

#[test]
fn shorter_segment_of_another_branch_is_not_repaired() {
    for is_unloaded in [false, true] {
        let [mut original, mut fixture] = [(); 2].map(|()| Fixture::new(small_config()));
        original.append(0, &["a"]);
        original.close_clean();
        fixture.append(5, &["b", "c"]);
        if is_unloaded {
            fixture.log().release_memory().unwrap();
        }
        for path in [
            segment_path(0, "log"),
            log_path().join("leader-epoch-checkpoint"),
        ] {
            fixture
                .disk
                .write_atomically(&path, &original.disk.content(&path))
                .unwrap();
        }
        let result = fixture.log().isolate_missing_files(original.now);
        assert!(matches!(result, Err(LogError::Frozen(_))), "{result:?}");
    }
}

#[test]
fn append_during_a_repair_does_not_freeze_the_log() {
    let (mut fixture, path) = (Fixture::new(small_config()), segment_path(0, "log"));
    fill(&mut fixture, 3);
    let batches = read_batches(&mut fixture, Offset(4), Offset(6));
    fixture.close_clean();
    let content = fixture.disk.content(&path);
    fixture.disk.set_content(
        &path,
        content[..content.len() - batches[0].bytes().len()].to_vec(),
    );
    fixture.open();
    let repair = fixture.log().repair(Offset(4), &batches).unwrap();
    fixture.append(0, &["a"]);
    assert!(fixture.log().finish_repair(&repair).unwrap());
    assert_eq!(fixture.values().len(), 7);
}

#[test]
fn earlier_segments_freeze_the_log_only_if_they_replace_its_own() {
    let mut fixture = Fixture::new(small_config());
    let now = fixture.now;
    fixture
        .log()
        .truncate_fully_and_start_at(Offset(900), now)
        .unwrap();
    fill(&mut fixture, 1);
    return_original(&fixture, 0);
    fixture.log().isolate_missing_files(now).unwrap();
    fixture.disk.remove_file(&segment_path(900, "log")).unwrap();
    assert!(matches!(
        fixture.log().close_clean(),
        Err(LogError::Frozen(_))
    ));
}

#[test]
fn new_inode_number_alone_does_not_freeze_the_log() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["a"]);
    fixture.disk.partition_inode.store(1, Ordering::Relaxed);
    fixture.log().protect_directory().unwrap();
}

#[test]
fn log_of_the_same_age_is_recognized_by_its_owner_marker() {
    let mut disk = MemoryDisk::default();
    disk.created_at = Some(std::time::UNIX_EPOCH);
    let mut fixture = Fixture::with_disk(disk, small_config());
    fixture.append(0, &["a"]);
    fixture.disk.partition_inode.store(1, Ordering::Relaxed);
    fixture.log().protect_directory().unwrap();
    crate::missing_files::remove_files(&fixture, "owner.");
    let result = fixture.log().protect_directory();
    assert!(matches!(result, Err(LogError::Frozen(_))), "{result:?}");
}
