//! Segment files that disappeared while the broker was stopped.

use environment::Disk as _;
use partition_log::{LogError, ReadRequest};
use types::Offset;

use crate::missing_files::remove_files;
use crate::support::scrubbing::*;
use crate::support::*;

fn read(fixture: &mut Fixture, from: i64) -> Result<Offset, LogError> {
    let request = ReadRequest {
        from: Offset(from),
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    fixture.log().read(&request).map(|read| read.next_offset)
}

#[test]
fn lost_middle_segments_are_reported_and_repaired() {
    let mut intact = flushed_log(40);
    let bases = segment_bases(&intact);
    for (count, is_emptied) in [(1, false), (2, false), (1, true)] {
        let mut fixture = flushed_log(40);
        fixture.close_clean();
        for &base in &bases[1..=count] {
            let path = segment_path(base, "log");
            match is_emptied {
                true => fixture.disk.set_content(&path, Vec::new()),
                false => fixture.disk.remove_file(&path).unwrap(),
            }
        }
        fixture.open();
        let lost = Offset(bases[1])..Offset(bases[count + 1]);
        assert_eq!(fixture.log().corrupt_ranges(), std::slice::from_ref(&lost));
        fixture.restart_clean();
        assert_eq!(read(&mut fixture, 0).unwrap(), lost.start);
        let error = read(&mut fixture, bases[1]).unwrap_err();
        assert!(matches!(error, LogError::Corrupt { .. }), "{error}");
        repair_all(&mut fixture, &mut intact, 1);
        fixture.restart_clean();
        assert_eq!(fixture.values(), intact.values());
        assert_eq!(segment_bases(&fixture), bases, "segments keep their size");
    }
}

#[test]
fn lost_segment_keeps_its_leader_epoch() {
    for (lost, is_clean) in [(1, false), (2, true)] {
        let mut fixture = Fixture::new(small_config());
        for epoch in 0..3 {
            fixture.append(epoch, &[&"x".repeat(1500)]);
        }
        fixture.flush();
        match is_clean {
            true => fixture.close_clean(),
            false => fixture.crash_process(),
        }
        fixture
            .disk
            .remove_file(&segment_path(lost, "log"))
            .unwrap();
        fixture.open();
        let epoch = fixture
            .log()
            .epochs()
            .unwrap()
            .epoch_for_offset(Offset(lost));
        assert_eq!(epoch.map(|it| i64::from(it.0)), Some(lost));
    }
}

#[test]
fn loss_of_second_segment_with_all_its_files_is_detected() {
    let mut fixture = flushed_log(20);
    let [_, last] = segment_bases(&fixture)[..] else {
        panic!("the log has two segments");
    };
    fixture.close_clean();
    remove_files(&fixture, &format!("{last:020}"));
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(last)..Offset(40)]);
}

#[test]
fn log_that_lost_all_segments_is_repaired() {
    let (mut fixture, mut intact) = (flushed_log(5), flushed_log(5));
    fixture.close_clean();
    remove_files(&fixture, "000");
    fixture.open();
    repair_all(&mut fixture, &mut intact, 1);
    assert_eq!(fixture.values(), intact.values());
}

#[test]
fn lost_first_segment_is_reported() {
    let mut fixture = flushed_log(40);
    let second = Offset(segment_bases(&fixture)[1]);
    fixture.close_clean();
    fixture.disk.remove_file(&segment_path(0, "log")).unwrap();
    fixture.open();
    assert_eq!(fixture.recovery.missing_offsets, Some(Offset::ZERO..second));
}

#[test]
fn interrupted_segment_deletion_is_not_reported_as_loss() {
    for is_kafka in [false, true] {
        let mut fixture = flushed_log(40);
        let (second, now) = (Offset(segment_bases(&fixture)[1]), fixture.now);
        if !is_kafka {
            fixture.log().advance_log_start(second, now).unwrap();
        }
        fixture.crash_process();
        let rename = |from, to| {
            let (from, to) = (segment_path(0, from), segment_path(0, to));
            fixture.disk.rename(&from, &to).unwrap();
        };
        if is_kafka {
            open_as_kafka(&fixture.disk);
            rename("log", "log.deleted");
        } else {
            rename("timeindex.deleted", "timeindex");
        }
        fixture.open();
        assert_eq!(fixture.recovery.missing_offsets, None);
    }
}

/// A new copy of the log and Kafka's cleaner both leave such files beside the current segments.
#[test]
fn renamed_file_of_an_earlier_segment_explains_no_loss() {
    let bases = segment_bases(&flushed_log(40));
    let mut undetected = Vec::new();
    for (is_clean, is_kafka) in [(true, false), (false, false), (true, true)] {
        for (lost, renamed) in [(0, 0), (0, 1), (1, bases[1])] {
            let mut fixture = flushed_log(40);
            match is_clean {
                true => fixture.close_clean(),
                false => fixture.crash_process(),
            }
            if is_kafka {
                open_as_kafka(&fixture.disk);
            }
            let (from, to) = (
                segment_path(bases[lost], "log"),
                segment_path(renamed, "log.deleted"),
            );
            fixture.disk.rename(&from, &to).unwrap();
            // Otherwise a gap between two segments shows the loss.
            std::sync::Arc::make_mut(&mut fixture.config).compacted = true;
            fixture.open();
            if fixture.log().corrupt_ranges() != [Offset(bases[lost])..Offset(bases[lost + 1])] {
                undetected.push((is_clean, is_kafka, lost, renamed));
            }
        }
    }
    assert_eq!(undetected, []);
}

#[test]
fn segment_after_deleted_one_is_lost_with_its_start_marker() {
    let mut fixture = flushed_log(40);
    let (second, now) = (Offset(segment_bases(&fixture)[1]), fixture.now);
    fixture.log().advance_log_start(second, now).unwrap();
    fixture.crash_process();
    remove_files(&fixture, &format!("{:020}", second.0));
    fixture.open();
    assert_eq!(fixture.log().log_start_offset(), second);
}

#[test]
fn lost_directory_is_reported_once() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    fixture.open();
    assert_eq!(
        fixture.recovery.missing_offsets,
        Some(Offset::ZERO..Offset(80))
    );
    let (config, id) = (fixture.config.clone(), types::TopicId::from_u128(1));
    let directory = fixture.directory();
    let successor = directory.open_log(&partition(), Some(id), config, fixture.now);
    assert_eq!(successor.unwrap().1.missing_offsets, None);
}

#[test]
fn earlier_stray_does_not_explain_lost_directory() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    let stray = format!("{}.{}-stray", log_path().display(), "0".repeat(32));
    fixture.disk.create_dir_all(stray.as_ref()).unwrap();
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    fixture.open();
    assert!(fixture.log().has_lost_files());
}

#[test]
fn last_segment_is_lost_although_no_checkpoint_has_its_records() {
    let mut fixture = flushed_log(40);
    let last = *segment_bases(&fixture).last().unwrap();
    fixture.crash_process();
    remove_files(&fixture, &format!("{last:020}"));
    fixture.open();
    assert!(fixture.log().has_lost_files());
}

#[test]
fn recreated_log_ignores_checkpoints_of_deleted_log() {
    let mut fixture = flushed_log(40);
    fixture.directory().write_checkpoints().unwrap();
    let now = fixture.now;
    fixture.log().delete(now).unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.recovery.missing_offsets, None);
    fixture
        .directory()
        .handle()
        .delete_due(now.instant)
        .unwrap();
    fixture.restart_clean();
    assert_eq!(fixture.recovery.missing_offsets, None);
}

#[test]
fn truncation_inside_lost_segment_falls_back_to_previous_segment() {
    let mut fixture = flushed_log(40);
    let gap = segment_bases(&fixture)[1];
    fixture.close_clean();
    fixture
        .disk
        .remove_file(&log_path().join("segment-list.deleted"))
        .unwrap();
    for suffix in ["log", "index", "timeindex"] {
        fixture
            .disk
            .remove_file(&segment_path(gap, suffix))
            .unwrap();
    }
    // The loss goes unnoticed only in a compacted log.
    std::sync::Arc::make_mut(&mut fixture.config).compacted = true;
    fixture.open();
    let now = fixture.now;
    fixture.log().truncate_to(Offset(gap + 2), now).unwrap();
    assert_eq!(fixture.append(3, &["next"]).first_offset, Offset(gap));
    fixture.restart_clean();
    assert_eq!(fixture.values().len() as i64, gap + 1);
}

#[test]
fn replica_assigned_after_startup_is_not_reported_as_lost() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    let directory = fixture.open_directory();
    directory.forget_expected_ends(|_| false);
    let (config, id) = (fixture.config.clone(), types::TopicId::from_u128(1));
    let opened = directory.open_log(&partition(), Some(id), config, fixture.now);
    assert_eq!(opened.unwrap().1.missing_offsets, None);
}

#[test]
fn lost_records_below_log_start_are_not_corrupt() {
    let mut fixture = flushed_log(40);
    let (backup, now) = (fixture.disk.content(&segment_path(0, "log")), fixture.now);
    fixture.log().advance_log_start(Offset(80), now).unwrap();
    fixture.close_clean();
    remove_files(&fixture, "0");
    (fixture
        .disk
        .write_atomically(&segment_path(0, "log"), &backup))
    .unwrap();
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
    assert_eq!(fixture.log().log_end_offset(), Offset(80));
}

#[test]
fn backup_of_deleted_segment_does_not_replace_leader_epochs() {
    let mut fixture = flushed_log(1);
    fixture.restart_clean();
    let paths = [
        segment_path(0, "log"),
        log_path().join("leader-epoch-checkpoint"),
    ];
    let backup = paths.map(|path| (fixture.disk.content(&path), path));
    let now = fixture.now;
    (fixture.log().truncate_fully_and_start_at(Offset(50), now)).unwrap();
    for _ in 0..3 {
        fixture.append(7, &["one", "two"]);
    }
    fixture.close_clean();
    for (content, path) in backup {
        fixture.disk.write_atomically(&path, &content).unwrap();
    }
    fixture.open();
    let epoch = fixture.log().epochs().unwrap().epoch_for_offset(Offset(50));
    assert_eq!(epoch, Some(types::LeaderEpoch(7)));
    assert_eq!(fixture.log().corrupt_ranges(), []);
}

#[test]
fn deleted_segments_that_return_are_recovered() {
    let mut fixture = flushed_log(40);
    fixture.restart_clean();
    let (backup, mut bases) = (fixture.disk.deep_copy(), segment_bases(&fixture));
    let (start, now) = (Offset(bases.pop().unwrap()), fixture.now);
    fixture.log().advance_log_start(start, now).unwrap();
    fixture.restart_clean();
    fixture.close_clean();
    for base in bases {
        for path in ["log", "index", "timeindex"].map(|it| segment_path(base, it)) {
            fixture.disk.set_content(&path, backup.content(&path));
        }
    }
    fixture.open();
    // Only a scan would restore their aborted transactions.
    assert!(fixture.recovery.scanned);
    let epochs = fixture.log().epochs().unwrap();
    let found = [0, 40].map(|it| epochs.epoch_for_offset(Offset(it)).map(|it| it.0));
    assert_eq!(found, [Some(0), Some(3)]);
}

#[test]
fn compaction_does_not_explain_shortened_segment() {
    let backup = flushed_log(1).disk.content(&segment_path(0, "log"));
    let mut fixture = flushed_log(40);
    let second = Offset(segment_bases(&fixture)[1]);
    fixture.close_clean();
    let path = log_path().with_file_name("cleaner-offset-checkpoint");
    let cleaned = format!("0\n1\n{} 0 {second}\n", partition().topic);
    (fixture.disk.write_atomically(&path, cleaned.as_bytes())).unwrap();
    fixture.disk.set_content(&segment_path(0, "log"), backup);
    fixture.open();
    assert!(fixture.log().was_cleaned());
    assert_eq!(fixture.recovery.missing_offsets, Some(Offset(2)..second));
}

#[test]
fn lost_active_segment_is_noticed_without_segment_list() {
    let mut fixture = flushed_log(40);
    let last = *segment_bases(&fixture).last().unwrap();
    fixture.close_clean();
    let files = ["log", "index", "timeindex", "snapshot"].map(|it| segment_path(last, it));
    for path in files
        .iter()
        .chain([&log_path().join("segment-list.deleted")])
    {
        let _ = fixture.disk.remove_file(path);
    }
    fixture.open();
    assert_eq!(
        fixture.log().corrupt_ranges().first(),
        Some(&(Offset(last)..Offset(80)))
    );
}

#[test]
fn segment_of_another_replica_does_not_hide_records() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 100);
    let (all, second) = (
        fixture.values(),
        read_batches(&mut fixture, Offset(1), Offset(2)),
    );
    fixture.close_clean();
    fixture
        .disk
        .write_atomically(&segment_path(1, "log"), second[0].bytes())
        .unwrap();
    fixture.open();
    assert_eq!(fixture.values(), all);
}

#[test]
fn longer_segment_of_another_replica_is_shortened() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 100);
    let all = fixture.values();
    fixture.close_clean();
    let both =
        [0, segment_bases(&fixture)[1]].map(|it| fixture.disk.content(&segment_path(it, "log")));
    fixture
        .disk
        .set_content(&segment_path(0, "log"), both.concat());
    fixture.open();
    assert_eq!(fixture.values(), all);
}

#[test]
fn repaired_log_is_not_recovered_again() {
    let [mut fixture, mut intact] = [(); 2].map(|()| Fixture::new(small_config()));
    fill(&mut fixture, 100);
    fill(&mut intact, 100);
    fixture.close_clean();
    fixture.disk.remove_file(&segment_path(0, "log")).unwrap();
    fixture.open();
    fixture.restart_clean();
    repair_all(&mut fixture, &mut intact, 1);
    fixture.restart_clean();
    assert!(!fixture.recovery.scanned);
}
