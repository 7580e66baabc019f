//! Tests checkpoint writes that are delayed or run concurrently with changes to a log.

use std::path::Path;

use environment::Job as _;
use partition_log::{CheckpointJob, LogConfig};
use types::Offset;

use crate::support::{Fixture, ROOT, fill_with_pairs, partition, small_config};

const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";

/// Returns a log with 20 flushed and committed records, and a checkpoint job that has not run yet.
fn with_pending_checkpoint() -> (Fixture, CheckpointJob) {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 10);
    fixture.flush();
    fixture.log().record_high_watermark(Offset(20));
    let checkpoint = fixture.directory().begin_checkpoint();
    (fixture, checkpoint)
}

fn run_checkpoint(checkpoint: &CheckpointJob) {
    checkpoint.run().unwrap();
}

fn checkpointed_offset(fixture: &Fixture, file: &str) -> Option<i64> {
    let content = fixture.disk.content(&Path::new(ROOT).join(file));
    let text = String::from_utf8(content).unwrap();
    let offset = text.lines().find_map(|it| it.strip_prefix("orders 0 "));
    offset.map(|offset| offset.parse().unwrap())
}

#[test]
fn appends_rolls_and_flushes_do_not_wait_for_checkpoint() {
    let (mut fixture, _) = with_pending_checkpoint();
    let (gate, directory) = (
        fixture.disk.flush_gate.clone(),
        fixture.directory.take().unwrap(),
    );
    gate.while_flush_blocked(
        || directory.write_checkpoints().unwrap(),
        |_| {
            fill_with_pairs(&mut fixture, 30);
            fixture.flush();
        },
    );
    assert_eq!(checkpointed_offset(&fixture, RECOVERY_POINTS), Some(20));
    gate.while_flush_blocked(
        || directory.write_high_watermarks().unwrap(),
        |_| {
            fixture.log().record_high_watermark(Offset(80));
            assert_eq!(directory.checkpointed_high_watermark(&partition()), None);
        },
    );
    assert_eq!(checkpointed_offset(&fixture, HIGH_WATERMARKS), Some(20));
}

#[test]
fn delayed_checkpoint_does_not_undo_truncation() {
    let (mut fixture, checkpoint) = with_pending_checkpoint();
    let now = fixture.now;
    fixture.log().truncate_to(Offset(6), now).unwrap();
    fill_with_pairs(&mut fixture, 10);
    run_checkpoint(&checkpoint);
    assert_eq!(checkpointed_offset(&fixture, HIGH_WATERMARKS), Some(6));
    assert_eq!(checkpointed_offset(&fixture, RECOVERY_POINTS), Some(6));
}

#[test]
fn truncation_lowers_offset_written_by_concurrent_checkpoint() {
    for file in [HIGH_WATERMARKS, RECOVERY_POINTS] {
        let (mut fixture, _) = with_pending_checkpoint();
        let (gate, directory) = (
            fixture.disk.flush_gate.clone(),
            fixture.directory.take().unwrap(),
        );
        let write = || match file {
            HIGH_WATERMARKS => directory.write_high_watermarks().unwrap(),
            _ => directory.write_checkpoints().unwrap(),
        };
        gate.while_flush_blocked(write, |release| {
            let now = fixture.now;
            release();
            fixture.log().truncate_to(Offset(6), now).unwrap();
            assert_eq!(checkpointed_offset(&fixture, file), Some(6));
        });
        assert_eq!(checkpointed_offset(&fixture, file), Some(6));
    }
}

#[test]
fn delayed_checkpoint_omits_deleted_log() {
    let (mut fixture, checkpoint) = with_pending_checkpoint();
    let now = fixture.now;
    fixture.log().delete(now).unwrap();
    fill_with_pairs(&mut fixture, 1);
    run_checkpoint(&checkpoint);
    assert_eq!(checkpointed_offset(&fixture, HIGH_WATERMARKS), None);
    assert_eq!(checkpointed_offset(&fixture, RECOVERY_POINTS), Some(0));
}

#[test]
fn pending_checkpoint_writes_nothing_after_close_or_crash() {
    for release in [Fixture::close_clean, Fixture::crash_process] {
        let (mut fixture, checkpoint) = with_pending_checkpoint();
        release(&mut fixture);
        let syncs = fixture.disk.sync_count();
        run_checkpoint(&checkpoint);
        assert_eq!(fixture.disk.sync_count(), syncs);
    }
}

#[test]
fn log_start_marker_is_flushed_by_next_checkpoint() {
    let mut fixture = Fixture::new(LogConfig {
        compacted: true,
        ..small_config()
    });
    fill_with_pairs(&mut fixture, 10);
    let syncs_during = |fixture: &mut Fixture, action: fn(&mut Fixture)| {
        let before = fixture.disk.sync_count();
        action(fixture);
        fixture.disk.sync_count() - before
    };
    let advance = |fixture: &mut Fixture| {
        let now = fixture.now;
        fixture.log().advance_log_start(Offset(4), now).unwrap();
    };
    let checkpoint =
        |fixture: &mut Fixture| run_checkpoint(&fixture.directory().begin_checkpoint());
    // Only the first checkpoint writes the topic ID.
    checkpoint(&mut fixture);
    let usual = syncs_during(&mut fixture, checkpoint);
    assert_eq!(syncs_during(&mut fixture, advance), 0);
    assert_eq!(syncs_during(&mut fixture, checkpoint), usual + 1);
    assert_eq!(syncs_during(&mut fixture, checkpoint), usual);
    fixture.restart_clean();
    assert!(fixture.log().was_start_advanced());
}

#[test]
fn checkpoint_keeps_high_watermark_of_log_that_is_not_open_yet() {
    let (mut fixture, checkpoint) = with_pending_checkpoint();
    run_checkpoint(&checkpoint);
    fixture.close_clean();
    // A broker opens its logs only once it has reached the controller.
    let directory = fixture.open_directory();
    run_checkpoint(&directory.begin_checkpoint());
    let high_watermark = directory.checkpointed_high_watermark(&partition());
    assert_eq!(high_watermark, Some(Offset(20)));
}

#[test]
fn new_start_offset_adds_no_flush_to_checkpoint() {
    let mut fixture = crate::support::scrubbing::flushed_log(40);
    // Only the first checkpoint writes the topic ID.
    let [_, unchanged, advanced] = [0, 0, 4].map(|start| {
        let (before, now) = (fixture.disk.sync_count(), fixture.now);
        fixture.log().advance_log_start(Offset(start), now).unwrap();
        fixture.directory().write_checkpoints().unwrap();
        fixture.disk.sync_count() - before
    });
    assert_eq!(advanced, unchanged);
}
