//! Tests truncation, and that a crash does not restore truncated data.

use crate::support::scrubbing::*;
use crate::support::*;
use environment::Disk as _;
use types::{LeaderEpoch, Offset};

fn log_range(fixture: &mut Fixture) -> (Offset, Offset) {
    let log = fixture.log();
    (log.log_start_offset(), log.log_end_offset())
}

/// A crash may restore old files. Neither their records nor their leader epochs may reappear,
/// because stale epochs would mislead the comparison with the leader's log.
#[test]
fn full_truncation_survives_crash() {
    for seed in 0..40 {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 30);
        fixture.flush();
        fixture.directory().write_checkpoints().unwrap();
        let now = fixture.now;
        let result = fixture.log().truncate_fully_and_start_at(Offset(50), now);
        result.unwrap();
        if seed % 2 == 0 {
            fixture.append(3, &["new"]);
        }
        if seed % 3 > 0 {
            fixture.directory().write_checkpoints().unwrap();
        }
        if seed % 4 < 2 {
            fixture.crash_machine(&mut Rng::new(seed));
        } else {
            fixture.crash_process();
        }
        fixture.open();
        assert_eq!(fixture.log().log_start_offset(), Offset(50), "{seed}");
        let remaining = fixture.values();
        assert!(
            remaining.iter().all(|(_, value)| value == "new"),
            "{remaining:?}"
        );
        let epochs = fixture.log().epochs().unwrap().entries();
        let actual: Vec<_> = epochs.iter().map(|entry| entry.epoch.0).collect();
        assert_eq!(actual, vec![3; remaining.len()], "{seed}");
    }
}

/// If the leader has deleted all records, the follower's log is empty but must still start at the
/// leader's log start offset.
#[test]
fn empty_log_keeps_nonzero_start_offset_after_restart() {
    let mut fixture = Fixture::new(small_config());
    let now = fixture.now;
    let result = fixture.log().truncate_fully_and_start_at(Offset(50), now);
    result.unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(log_range(&mut fixture), (Offset(50), Offset(50)));
}

/// This happens to a fully truncated follower whose next leader has a shorter log.
#[test]
fn truncation_below_log_start_survives_crash() {
    for is_checkpointed in [false, true] {
        let mut fixture = Fixture::new(small_config());
        let now = fixture.now;
        let result = fixture.log().truncate_fully_and_start_at(Offset(50), now);
        result.unwrap();
        fixture.append(1, &["gone"]);
        fixture.flush();
        if is_checkpointed {
            fixture.directory().write_checkpoints().unwrap();
        }
        fixture.log().truncate_to(Offset(40), now).unwrap();
        let mut crashed = fixture.disk.deep_copy();
        fixture.append(2, &["stays"]);
        fixture.crash_process();
        fixture.open();
        assert_eq!(fixture.log().log_start_offset(), Offset(40));
        assert_eq!(fixture.values_in(40, 41), [(40, "stays".to_owned())]);

        std::mem::swap(&mut fixture.disk, &mut crashed);
        fixture.crash_machine(&mut Rng::new(3));
        drop(fixture.disk.remove_file(&segment_path(40, "log")));
        fixture.open();
        assert_eq!(log_range(&mut fixture), (Offset(40), Offset(40)));
    }
}

/// A crash may lose the directory entries of the new segment and of all old ones.
#[test]
fn lost_empty_segment_is_recreated_at_log_start() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 3);
    fixture.flush();
    let now = fixture.now;
    let result = fixture.log().truncate_fully_and_start_at(Offset(50), now);
    result.unwrap();
    fixture.crash_machine(&mut Rng::new(3));
    let empty_segment = segment_path(50, "log");
    fixture.disk.remove_file(&empty_segment).unwrap();
    fixture.open();
    assert!(fixture.disk.exists(&empty_segment));
    assert_eq!(log_range(&mut fixture), (Offset(50), Offset(50)));
}

/// Records appended after a truncation must not count as committed after a crash.
#[test]
fn checkpointed_high_watermark_never_exceeds_truncation_offset() {
    for crashes in [false, true] {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 10);
        let partition = partition();
        fixture.log().record_high_watermark(Offset(20));
        fixture.directory().write_high_watermarks().unwrap();
        let expected = if crashes {
            fixture.crash_machine(&mut Rng::new(7));
            Offset::ZERO
        } else {
            let now = fixture.now;
            fixture.log().truncate_to(Offset(6), now).unwrap();
            fixture.crash_process();
            Offset(6)
        };
        // The second start is a warm restart, which trusts the checkpoint left by the first.
        for _ in 0..2 {
            fixture.open();
            let actual = fixture.directory().checkpointed_high_watermark(&partition);
            assert_eq!(actual, Some(expected), "crashes {crashes}");
            fill_with_pairs(&mut fixture, 10);
            fixture.crash_process();
        }
    }
}

#[test]
fn truncation_below_recovery_point_is_not_reported_as_corruption() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 20);
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    let now = fixture.now;
    fixture.log().truncate_to(Offset(12), now).unwrap();
    fixture.append(2, &["other"]);
    fixture.crash_process();
    fixture.open();
    assert!(fixture.log().corrupt_ranges().is_empty());
    assert_eq!(fixture.log().log_end_offset(), Offset(13));
}

/// The same batches may be appended again with another epoch, and a torn page would mix both
/// versions.
#[test]
fn truncation_of_records_from_previous_run_is_flushed() {
    for seed in 0..40 {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 6);
        fixture.directory().write_checkpoints().unwrap();
        fixture.flush();
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        let (_, recovered_end) = log_range(&mut fixture);
        let now = fixture.now;
        fixture.log().truncate_to(Offset(4), now).unwrap();
        assert!(recovered_end > Offset(4), "{seed}");
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        assert_eq!(log_range(&mut fixture).1, Offset(4), "{seed}");
    }
}

/// Also covers a segment that recovery truncates to zero bytes, which has no records to flush.
#[test]
fn truncation_by_recovery_is_durable_after_flush() {
    for seed in 0..200 {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 5 + usize::try_from(seed % 7).unwrap());
        fixture.flush();
        fixture.directory().write_checkpoints().unwrap();
        fill_with_pairs(&mut fixture, 2 + usize::try_from(seed % 5).unwrap());
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        let remaining = log_range(&mut fixture);
        fixture.flush();
        fixture.close_clean();
        fixture.crash_machine(&mut Rng::new(seed + 1000));
        fixture.open();
        assert_eq!(log_range(&mut fixture), remaining, "{seed}");
    }
}

/// A truncation that reads corrupt data below the recovery point must leave the log repairable.
#[test]
fn log_is_repairable_after_truncation_hits_undetected_corruption() {
    let mut intact = flushed_log(38);
    let base = segment_bases(&intact).last().copied().unwrap();
    let path = segment_path(base, "log");
    let content = intact.disk.content(&path);
    for (corrupt_batch, truncate_at) in
        (0..9).flat_map(|at| (1..10).map(move |truncate_at| (at, truncate_at)))
    {
        for is_closed in [false, true] {
            let mut fixture = flushed_log(38);
            if is_closed {
                fixture.restart_clean();
            }
            let mut corrupted = content.clone();
            corrupted[145 * corrupt_batch..][..145].fill(0);
            fixture.disk.set_content(&path, corrupted);
            let case = format!("{corrupt_batch} {truncate_at} {is_closed}");
            let end = Offset(base + 2 * truncate_at);
            let now = fixture.now;
            fixture.log().truncate_to(end, now).expect(&case);
            assert_eq!(fixture.log().log_end_offset(), end, "{case}");
            fixture.log().assign_epoch(LeaderEpoch(7)).unwrap();
            fixture.append(7, &["after", "second"]);
            fixture.flush();
            scrub(&mut fixture, 700);
            repair_with_widening(&mut fixture, &mut intact, (corrupt_batch, 0, 0));
            let kept = usize::try_from(end.0).unwrap();
            assert_eq!(fixture.values()[..kept], intact.values()[..kept], "{case}");
            assert_eq!(fixture.values().len(), kept + 2, "{case}");
        }
    }
}

/// Records below the log start offset must not stay in the segment. If the next batch had a lower
/// epoch than theirs, recovery would discard it as stale.
#[test]
fn truncation_to_log_start_removes_records_below_log_start() {
    for (start, truncate_at) in [(8, 8), (12, 12), (7, 8), (8, 9)] {
        for is_crash in [false, true] {
            let mut fixture = Fixture::new(small_config());
            for _ in 0..6 {
                fixture.append(3, &["first", "second"]);
            }
            fixture.flush();
            fixture.directory().write_checkpoints().unwrap();
            let now = fixture.now;
            fixture.log().advance_log_start(Offset(start), now).unwrap();
            fixture.log().truncate_to(Offset(truncate_at), now).unwrap();
            let (from, end) = log_range(&mut fixture);
            assert_eq!(from, Offset(start), "{start} {truncate_at}");
            let later = if from == end { 1 } else { 3 };
            fixture.append(later, &["other", "second"]);
            fixture.append(later, &["other"]);
            fixture.flush();
            fixture.directory().write_checkpoints().unwrap();
            let before = (
                log_range(&mut fixture),
                fixture.log().epochs().unwrap().clone(),
            );
            if is_crash {
                fixture.crash_machine(&mut Rng::new(3));
            } else {
                fixture.crash_process();
            }
            fixture.open();
            let after = (
                log_range(&mut fixture),
                fixture.log().epochs().unwrap().clone(),
            );
            assert_eq!(after, before, "{start} {truncate_at} {is_crash}");
        }
    }
}

/// Returns a log with ten flushed two-record batches in each of the epochs 4 and 6, and all
/// checkpoints at the log end offset.
fn checkpointed_log() -> Fixture {
    let mut fixture = Fixture::new(small_config());
    for epoch in [4, 6] {
        for _ in 0..10 {
            fixture.append(epoch, &["first", "second"]);
        }
    }
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    fixture.log().record_high_watermark(Offset(40));
    fixture.directory().write_high_watermarks().unwrap();
    fixture
}

/// The disk fills up at each byte of the checkpoints in turn. A failed truncation must keep the
/// leader epochs, or the follower would fetch with too low an epoch and miss its divergence.
#[test]
fn truncation_on_full_disk_leaves_log_unchanged() {
    let mut failures = 0;
    for (offset, space) in [20, 19]
        .into_iter()
        .flat_map(|at| (0..80).map(move |space| (at, space)))
    {
        let mut fixture = checkpointed_log();
        let (now, end) = (fixture.now, Offset(offset / 2 * 2));
        let case = format!("offset {offset}, {space} bytes of space");
        fixture.disk.limit_space(Some(space));
        if let Err(error) = fixture.log().truncate_to(Offset(offset), now) {
            failures += 1;
            assert!(!error.is_disk_failure(), "{case}: {error}");
            let latest = fixture.log().epochs().unwrap().latest().unwrap();
            assert_eq!(latest.epoch, LeaderEpoch(6), "{case}");
            assert_eq!(fixture.values().len(), 40, "{case}");
            fixture.disk.limit_space(None);
            fixture.log().truncate_to(Offset(offset), now).unwrap();
        }
        fixture.disk.limit_space(None);
        let latest = fixture.log().epochs().unwrap().latest().unwrap();
        assert_eq!(latest.epoch, LeaderEpoch(4), "{case}");
        fixture.crash_process();
        fixture.open();
        assert_eq!(log_range(&mut fixture), (Offset::ZERO, end), "{case}");
        let high_watermark = fixture
            .directory()
            .checkpointed_high_watermark(&partition());
        assert_eq!(high_watermark, Some(end), "{case}");
    }
    assert!(failures > 40, "{failures}");
}

#[test]
fn log_recreated_on_full_disk_inherits_no_checkpoint() {
    for space in 0..20 {
        let mut fixture = checkpointed_log();
        let now = fixture.now;
        fixture.log().delete(now).unwrap();
        fixture.disk.limit_space(Some(space));
        assert!(fixture.try_append(0, &["refused"]).is_err());
        fixture.disk.limit_space(None);
        fixture.append(0, &["new"]);
        fixture.crash_process();
        fixture.open();
        assert_eq!(
            log_range(&mut fixture),
            (Offset(0), Offset(1)),
            "{space} bytes"
        );
        let high_watermark = fixture
            .directory()
            .checkpointed_high_watermark(&partition());
        assert_eq!(high_watermark, None, "{space} bytes");
    }
}

#[test]
fn truncation_removes_whole_batches_and_their_epochs() {
    for offset in 0..=60 {
        let mut fixture = Fixture::new(small_config());
        fill(&mut fixture, 30);
        let now = fixture.now;
        fixture.log().assign_epoch(LeaderEpoch(4)).unwrap();
        fixture.log().truncate_to(Offset(offset), now).unwrap();
        let end = fixture.log().log_end_offset().0;
        assert_eq!(end, offset - offset % 2, "{offset}");
        assert_eq!(fixture.values().len() as i64, end);
        let latest = fixture.log().epochs().unwrap().latest();
        assert_eq!(
            latest.map(|latest| latest.epoch),
            (end > 0).then_some(LeaderEpoch(0))
        );
        fixture.append(5, &["after"]);
        assert_eq!(fixture.values().len() as i64, end + 1);
        fixture.restart_clean();
        assert_eq!(fixture.values().len() as i64, end + 1);
    }
}

/// A controller may write the checkpoints of a shared directory before the broker opens its logs.
#[test]
fn checkpoint_keeps_start_of_unopened_log_without_recovery_point() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 3);
    let now = fixture.now;
    let result = fixture.log().truncate_fully_and_start_at(Offset(50), now);
    result.unwrap();
    fixture.crash_machine(&mut Rng::new(3));
    drop(fixture.disk.remove_file(&segment_path(50, "log")));
    fixture.open_directory().write_checkpoints().unwrap();
    fixture.open();
    assert_eq!(log_range(&mut fixture), (Offset(50), Offset(50)));
}

#[test]
fn truncation_to_negative_offset_is_rejected() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(2, &["value"]);
    let (now, log) = (fixture.now, fixture.log());
    assert!(log.truncate_to(Offset(-5), now).is_err());
    assert!(log.truncate_fully_and_start_at(Offset(-5), now).is_err());
    assert_eq!(log_range(&mut fixture), (Offset(0), Offset(1)));
}

#[test]
fn empty_remote_range_is_rejected() {
    let mut fixture = Fixture::new(small_config());
    let state = partition_log::RemoteState {
        offsets: Offset(5)..Offset(5),
        epochs: Default::default(),
        producers: Default::default(),
    };
    let now = fixture.now;
    assert!(fixture.log().start_after_remote(state, now).is_err());
}

#[test]
fn epoch_below_latest_is_rejected() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(2, &["value"]);
    assert!(fixture.log().assign_epoch(LeaderEpoch(1)).is_err());
}

#[test]
fn deleted_transaction_stays_closed_when_producers_are_reloaded() {
    let mut fixture = Fixture::new(small_config());
    let mut builder = records::BatchBuilder::new(Offset(0))
        .producer(types::ProducerId(5), types::ProducerEpoch(0), 0)
        .transactional();
    builder.append(types::Timestamp(1000), None, Some(b"open"), &[]);
    let batch = records::Batch::parse_first(&builder.build()).unwrap();
    let (now, batch) = (fixture.now, partition_log::LeaderBatch::trusted(&batch));
    fixture
        .log()
        .append_as_leader(&[batch], LeaderEpoch(0), now)
        .unwrap();
    fill_with_pairs(&mut fixture, 30);
    fixture.flush();
    let log = fixture.log();
    log.release_memory().unwrap();
    log.advance_log_start(Offset(1), now).unwrap();
    assert_eq!(log.producers().unwrap().first_unstable_offset(), None);
}
