//! Logs that were copied while in use, or that have lost their checkpoints.

use std::sync::Arc;

use environment::Disk as _;
use partition_log::ExpectedLog;
use types::{BrokerEpoch, Offset};

use crate::support::scrubbing::*;
use crate::support::*;

const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";

fn remove_top_level_files(fixture: &Fixture, is_removed: impl Fn(&str) -> bool) {
    for entry in fixture.disk.list(log_path().parent().unwrap()).unwrap() {
        if !entry.is_dir && is_removed(&entry.name) {
            fixture
                .disk
                .remove_file(&log_path().with_file_name(entry.name))
                .unwrap();
        }
    }
}

/// Leaves the other checkpoints in place, which shows that the recovery points were deleted.
fn remove_recovery_points_only(fixture: &Fixture) {
    remove_top_level_files(fixture, |it| it == RECOVERY_POINTS);
    for name in ["replication", "log-start"] {
        let path = log_path().with_file_name(format!("{name}-offset-checkpoint"));
        fixture.disk.write_atomically(&path, b"").unwrap();
    }
}

fn corrupt_first_batch(fixture: &Fixture) {
    let path = segment_path(0, "log");
    let mut content = fixture.disk.content(&path);
    content[70] ^= 1;
    fixture.disk.set_content(&path, content);
}

#[test]
fn lost_segment_above_recovery_point_truncates_nothing() {
    let mut fixture = flushed_log(40);
    let bases = segment_bases(&fixture);
    fixture.restart_clean();
    fixture.crash_machine(&mut Rng::new(1));
    remove_top_level_files(&fixture, |it| it == RECOVERY_POINTS);
    fixture
        .disk
        .remove_file(&segment_path(bases[1], "log"))
        .unwrap();
    fixture.open();
    let lost = Offset(bases[1])..Offset(bases[2]);
    assert_eq!(fixture.log().corrupt_ranges(), [lost]);
}

#[test]
fn corrupt_batch_truncates_nothing_after_checkpoint_was_deleted() {
    for is_moved in [false, true] {
        let mut fixture = flushed_log(40);
        fixture.close_clean();
        remove_top_level_files(&fixture, |it| {
            it == RECOVERY_POINTS || is_moved && it != "meta.properties"
        });
        corrupt_first_batch(&fixture);
        fixture.open();
        assert_eq!(fixture.log().log_end_offset(), Offset(80));
        assert_eq!(fixture.log().corrupt_ranges().len(), 1);
    }
}

#[test]
fn moved_log_is_known_to_be_compacted() {
    let mut fixture = flushed_log(4);
    fixture.close_clean();
    let path = log_path().with_file_name("cleaner-offset-checkpoint");
    let checkpoint = format!("0\n1\n{} {} 2\n", partition().topic, partition().partition);
    fixture
        .disk
        .write_atomically(&path, checkpoint.as_bytes())
        .unwrap();
    fixture.open();
    fixture.close_clean();
    remove_top_level_files(&fixture, |it| it != "meta.properties");
    fixture.open();
    assert!(fixture.log().may_have_gaps());
}

#[test]
fn records_after_hole_in_snapshot_are_set_aside() {
    for is_segment_short in [false, true] {
        let mut fixture = flushed_log(40);
        fixture
            .directory()
            .set_broker_epoch(BrokerEpoch(5))
            .unwrap();
        fixture.crash_machine(&mut Rng::new(1));
        let path = log_path().with_file_name(RECOVERY_POINTS);
        fixture.disk.write_atomically(&path, b"0\n0\n").unwrap();
        remove_top_level_files(&fixture, |it| it.contains("canary"));
        match is_segment_short {
            true => fixture
                .disk
                .set_content(&segment_path(0, "log"), Vec::new()),
            false => corrupt_first_batch(&fixture),
        }
        assert_recovery_sets_aside(&fixture, Offset::ZERO, Offset(80));
    }
}

#[track_caller]
fn assert_recovery_sets_aside(fixture: &Fixture, log_end: Offset, stray_end: Offset) {
    let (directory, config) = (fixture.open_directory(), Arc::new(small_config()));
    let expected = ExpectedLog {
        stray_percent_max: 100,
        ..ExpectedLog::default()
    };
    let (log, _) = directory
        .open_log(&partition(), expected, config, fixture.now)
        .unwrap();
    assert_eq!(log.log_end_offset(), log_end);
    let stray = directory.handle().strays(|_| true).pop().unwrap();
    assert_eq!(stray.tail.unwrap().offsets.end, stray_end);
    let files = fixture.disk.file_names(&stray.path);
    assert!(files.iter().any(|it| it.ends_with(".log")), "{files:?}");
}

/// Returns a log with 80 records whose recovery point is lost, and the bases of its segments.
fn log_without_recovery_point() -> (Fixture, Vec<i64>) {
    let mut fixture = flushed_log(40);
    fixture.crash_machine(&mut Rng::new(1));
    remove_top_level_files(&fixture, |it| it == RECOVERY_POINTS);
    let bases = segment_bases(&fixture);
    (fixture, bases)
}

#[test]
fn records_after_decreasing_epoch_are_set_aside() {
    let (fixture, _) = log_without_recovery_point();
    let path = segment_path(0, "log");
    let mut content = fixture.disk.content(&path);
    // The leader epoch of the first batch.
    content[15] = 9;
    fixture.disk.set_content(&path, content);
    assert_recovery_sets_aside(&fixture, Offset(2), Offset(80));
}

#[test]
fn segments_after_overlap_are_set_aside() {
    let (fixture, bases) = log_without_recovery_point();
    let both = [0, bases[1]].map(|it| fixture.disk.content(&segment_path(it, "log")));
    fixture
        .disk
        .set_content(&segment_path(0, "log"), both.concat());
    assert_recovery_sets_aside(&fixture, Offset(bases[2]), Offset(80));
}

#[test]
fn log_stays_closed_while_flushed_records_cannot_be_set_aside() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    remove_top_level_files(&fixture, |it| it == RECOVERY_POINTS);
    let path = segment_path(0, "log");
    let mut content = fixture.disk.content(&path);
    // The leader epoch of the first batch.
    content[15] = 9;
    fixture.disk.set_content(&path, content);
    let expected = ExpectedLog {
        stray_percent_max: 10,
        ..ExpectedLog::default()
    };
    let (directory, config) = (fixture.open_directory(), fixture.config.clone());
    fixture.disk.limit_space(Some(1000));
    let opened = directory.open_log(&partition(), expected, config, fixture.now);
    let error = opened.unwrap_err();
    assert!(!error.is_disk_failure(), "{error}");
    assert!(error.to_string().contains("stray.max.percent"), "{error}");
    drop(directory);
    fixture.disk.limit_space(None);
    assert_recovery_sets_aside(&fixture, Offset(2), Offset(80));
}

/// Leaves a hole at offset 0, in the unflushed records of the only segment.
fn crashed_log_with_hole() -> Fixture {
    let mut fixture = flushed_log(3);
    fixture.crash_machine(&mut Rng::new(1));
    remove_top_level_files(&fixture, |it| it == RECOVERY_POINTS);
    corrupt_first_batch(&fixture);
    fixture
}

#[test]
fn hole_is_truncated_in_log_that_was_moved_after_power_failure() {
    let fixture = crashed_log_with_hole();
    remove_top_level_files(&fixture, |it| it != "meta.properties");
    assert_recovery_sets_aside(&fixture, Offset::ZERO, Offset(6));
}

#[test]
fn postponed_recovery_runs_after_clean_shutdown() {
    let fixture = crashed_log_with_hole();
    let directory = fixture.open_directory();
    directory.postpone_recovery(&partition()).unwrap();
    assert!(directory.close_clean(BrokerEpoch(5)).unwrap());
    assert_recovery_sets_aside(&fixture, Offset::ZERO, Offset(6));
}

#[test]
fn missing_directory_is_noticed_after_power_failure() {
    let mut fixture = flushed_log(3);
    fixture.restart_clean();
    fixture.crash_machine(&mut Rng::new(1));
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    fixture.open();
    assert!(fixture.log().has_lost_files());
}

#[test]
fn missing_directory_without_flushed_records_is_noticed() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 1);
    fixture.log().record_high_watermark(Offset(2));
    fixture.directory().write_high_watermarks().unwrap();
    fixture.crash_machine(&mut Rng::new(1));
    fixture.disk.remove_dir_all(&log_path()).unwrap();
    fixture
        .disk
        .create_dir_all(&log_path().with_extension(format!("{:032x}-stray", 7)))
        .unwrap();
    // The first start finds no controller.
    drop(fixture.open_directory());
    fixture.open();
    assert!(fixture.log().has_lost_files());
}

#[test]
fn corrupt_batch_truncates_nothing_after_kill_and_deletion_of_checkpoints() {
    let mut fixture = flushed_log(3);
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fixture.crash_process();
    remove_top_level_files(&fixture, |it| it.ends_with("checkpoint"));
    // The first start finds no controller.
    drop(fixture.open_directory());
    corrupt_first_batch(&fixture);
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), Offset(6));
}

#[test]
fn discarded_records_do_not_expire_after_recovery_points_were_deleted() {
    let fixture = crashed_log_with_hole();
    remove_recovery_points_only(&fixture);
    assert_recovery_sets_aside(&fixture, Offset::ZERO, Offset(6));
    assert!(
        fixture
            .open_directory()
            .handle()
            .strays(|it| it.expires)
            .is_empty()
    );
}

/// Returns a directory that has recorded broker epoch 3, and in which an earlier release has then
/// crashed with epoch 5.
fn crashed_after_downgrade() -> Fixture {
    let mut fixture = flushed_log(3);
    let before_downgrade = partition_log::LastRun {
        id: partition_log::RunId {
            rollback: types::LeaderEpoch(0),
            broker_epoch: BrokerEpoch(3),
        },
        is_stopping: true,
        directory_count: 1,
    };
    fixture
        .directory()
        .handle()
        .write_last_run(before_downgrade, "")
        .unwrap();
    fixture.crash_machine(&mut Rng::new(1));
    let marker = b"version=1\nboot.id=earlier\nbroker.epoch=5\n";
    fixture.disk.set_content(
        format!("{ROOT}/.highwater-running").as_ref(),
        marker.to_vec(),
    );
    fixture
}

#[test]
fn epoch_of_earlier_release_does_not_apply_to_replaced_files() {
    let fixture = crashed_after_downgrade();
    remove_recovery_points_only(&fixture);
    let last_run = fixture.open_directory().last_run();
    assert_eq!(last_run.unwrap().broker_epoch, BrokerEpoch(3));
}

#[test]
fn epoch_of_earlier_release_survives_starts_without_registration() {
    let fixture = crashed_after_downgrade();
    for _ in 0..2 {
        assert_eq!(
            fixture.open_directory().last_run().unwrap().broker_epoch,
            BrokerEpoch(5)
        );
    }
}

#[test]
fn corrupt_batch_truncates_nothing_in_moved_log_whose_recovery_was_postponed() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    remove_top_level_files(&fixture, |it| it != "meta.properties");
    corrupt_first_batch(&fixture);
    let directory = fixture.open_directory();
    directory.postpone_recovery(&partition()).unwrap();
    assert!(directory.close_clean(BrokerEpoch(5)).unwrap());
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), Offset(80));
}

#[test]
fn incomplete_line_names_no_removed_replica() {
    let mut fixture = flushed_log(1);
    fixture.close_clean();
    let (topic, path) = (
        types::Uuid::from_u128(9),
        log_path().with_file_name(".highwater-removed-replicas"),
    );
    fixture
        .disk
        .write_atomically(&path, format!("0\n{topic} 2\n{topic} 1").as_bytes())
        .unwrap();
    assert_eq!(
        fixture.open_directory().removed_replicas(),
        [(topic, types::PartitionIndex(2))]
    );
}

#[test]
fn last_run_reveals_a_missing_directory() {
    for (directory_count, is_missing) in [(0, None), (1, Some(false)), (2, Some(true))] {
        let mut fixture = flushed_log(3);
        let id = partition_log::RunId {
            rollback: types::LeaderEpoch(0),
            broker_epoch: BrokerEpoch(100),
        };
        fixture
            .directory()
            .handle()
            .write_last_run(
                partition_log::LastRun {
                    id,
                    is_stopping: true,
                    directory_count,
                },
                "",
            )
            .unwrap();
        fixture.restart_clean();
        assert_eq!(
            partition_log::LogDirectory::lack_one_of_last_run([fixture.directory()].into_iter()),
            is_missing
        );
    }
}

#[test]
fn interrupted_start_does_not_become_the_last_run() {
    for interrupt in [Fixture::crash_process, Fixture::close_clean] {
        let mut fixture = flushed_log(3);
        fixture
            .directory()
            .set_broker_epoch(BrokerEpoch(100))
            .unwrap();
        interrupt(&mut fixture);
        assert_eq!(fixture.open_directory().last_run(), None);
    }
}
