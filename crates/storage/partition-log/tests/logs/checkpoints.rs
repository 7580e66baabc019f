//! Checkpoints that are written concurrently with changes to a log, or later than they were begun.

use std::path::Path;

use environment::Job as _;
use partition_log::{Checkpoint, LogConfig};
use types::Offset;

use crate::support::{ROOT, Stage, fill_with_pairs, partition, small_config};

const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";

/// A log with 20 flushed and committed records, and a checkpoint that has not run yet.
fn with_pending_checkpoint() -> (Stage, Checkpoint) {
    let mut stage = Stage::new(small_config());
    fill_with_pairs(&mut stage, 10);
    stage.flush();
    stage.log().note_high_watermark(Offset(20));
    let checkpoint = stage.directory().begin_checkpoint().unwrap();
    (stage, checkpoint)
}

fn run(checkpoint: &Checkpoint) {
    checkpoint.run().unwrap();
}

fn entry(stage: &Stage, file: &str) -> Option<i64> {
    let content = stage.disk.content(&Path::new(ROOT).join(file));
    let text = String::from_utf8(content).unwrap();
    let offset = text.lines().find_map(|it| it.strip_prefix("orders 0 "));
    offset.map(|offset| offset.parse().unwrap())
}

#[test]
fn appends_rolls_and_flushes_do_not_wait_for_a_checkpoint() {
    let (mut stage, _) = with_pending_checkpoint();
    let (gate, directory) = (stage.disk.gate.clone(), stage.directory.take().unwrap());
    gate.during(
        || directory.write_checkpoints().unwrap(),
        |_| {
            fill_with_pairs(&mut stage, 30);
            stage.flush();
        },
    );
    assert_eq!(entry(&stage, RECOVERY_POINTS), Some(20));
    gate.during(
        || directory.write_high_watermarks().unwrap(),
        |_| {
            stage.log().note_high_watermark(Offset(80));
            assert_eq!(directory.checkpointed_high_watermark(&partition()), None);
        },
    );
    assert_eq!(entry(&stage, HIGH_WATERMARKS), Some(20));
}

#[test]
fn a_delayed_checkpoint_does_not_undo_a_truncation() {
    let (mut stage, checkpoint) = with_pending_checkpoint();
    let now = stage.now;
    stage.log().truncate_to(Offset(6), now).unwrap();
    fill_with_pairs(&mut stage, 10);
    run(&checkpoint);
    assert_eq!(entry(&stage, HIGH_WATERMARKS), Some(6));
    assert_eq!(entry(&stage, RECOVERY_POINTS), Some(6));
}

#[test]
fn a_truncation_overwrites_a_checkpoint_in_flight() {
    for file in [HIGH_WATERMARKS, RECOVERY_POINTS] {
        let (mut stage, _) = with_pending_checkpoint();
        let (gate, directory) = (stage.disk.gate.clone(), stage.directory.take().unwrap());
        let write = || match file {
            HIGH_WATERMARKS => directory.write_high_watermarks().unwrap(),
            _ => directory.write_checkpoints().unwrap(),
        };
        gate.during(write, |release| {
            let now = stage.now;
            release();
            stage.log().truncate_to(Offset(6), now).unwrap();
            assert_eq!(entry(&stage, file), Some(6));
        });
        assert_eq!(entry(&stage, file), Some(6));
    }
}

#[test]
fn a_delayed_checkpoint_does_not_list_a_deleted_log() {
    let (mut stage, checkpoint) = with_pending_checkpoint();
    let now = stage.now.instant;
    stage.log().delete(now).unwrap();
    fill_with_pairs(&mut stage, 1);
    run(&checkpoint);
    assert_eq!(entry(&stage, HIGH_WATERMARKS), None);
    assert_eq!(entry(&stage, RECOVERY_POINTS), Some(0));
}

#[test]
fn a_delayed_checkpoint_writes_nothing_to_a_released_directory() {
    for release in [Stage::close_clean, Stage::die] {
        let (mut stage, checkpoint) = with_pending_checkpoint();
        release(&mut stage);
        let syncs = stage.disk.sync_count();
        run(&checkpoint);
        assert_eq!(stage.disk.sync_count(), syncs);
    }
}

#[test]
fn the_marker_of_an_advanced_start_is_flushed_by_the_next_checkpoint() {
    let mut stage = Stage::new(LogConfig {
        compacted: true,
        ..small_config()
    });
    fill_with_pairs(&mut stage, 10);
    let syncs_during = |stage: &mut Stage, action: fn(&mut Stage)| {
        let before = stage.disk.sync_count();
        action(stage);
        stage.disk.sync_count() - before
    };
    let advance = |stage: &mut Stage| {
        let now = stage.now;
        stage.log().advance_log_start(Offset(4), now).unwrap();
    };
    let checkpoint = |stage: &mut Stage| run(&stage.directory().begin_checkpoint().unwrap());
    let usual = syncs_during(&mut stage, checkpoint);
    assert_eq!(syncs_during(&mut stage, advance), 0);
    assert_eq!(syncs_during(&mut stage, checkpoint), usual + 1);
    assert_eq!(syncs_during(&mut stage, checkpoint), usual);
    stage.restart_clean();
    assert!(stage.log().was_start_advanced());
}
