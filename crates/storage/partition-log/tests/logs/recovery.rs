//! Tests log recovery after crashes, torn writes, lost files and corruption.

use std::sync::atomic::Ordering;

use crate::support::*;
use environment::Disk as _;
use log_state::{AppendOrigin, ProducerAppend, SequenceOutcome};
use partition_log::{LeaderBatch, LogError, ReadRequest};
use records::{Batch, BatchBuilder};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

fn log_files(fixture: &Fixture) -> Vec<String> {
    fixture
        .disk
        .file_names(&log_path())
        .into_iter()
        .filter(|name| name.ends_with(".log"))
        .collect()
}

#[test]
fn torn_tail_is_truncated_to_batch_boundary() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 20);
    let intact = fixture.values();
    let last = log_path().join(log_files(&fixture).pop().unwrap());
    let content = fixture.disk.content(&last);
    fixture.crash_process();
    let batch = content.len() / 7;
    for removed_bytes in 0..=batch {
        let mut torn = Fixture {
            disk: fixture.disk.deep_copy(),
            ..Fixture::new(small_config())
        };
        torn.directory = None;
        torn.disk
            .set_content(&last, content[..content.len() - removed_bytes].to_vec());
        torn.open();
        let remaining = torn.values();
        assert_eq!(remaining, intact[..remaining.len()]);
        let lost = usize::from(removed_bytes > 0) + usize::from(removed_bytes > 145);
        assert!(
            intact.len() - remaining.len() <= 2 * lost,
            "{removed_bytes}"
        );
        assert_eq!(
            torn.recovery.truncated_bytes > 0,
            removed_bytes > 0 && removed_bytes % 145 != 0 && remaining.len() < intact.len()
        );
        torn.append(1, &["after"]);
        torn.restart_clean();
        assert_eq!(torn.values().len(), remaining.len() + 1);
    }
}

fn flip_bit(fixture: &Fixture, segment: i64, at: usize) {
    let path = segment_path(segment, "log");
    let mut content = fixture.disk.content(&path);
    content[at] ^= 0x40;
    fixture.disk.set_content(&path, content);
}

#[test]
fn corruption_below_recovery_point_is_reported_not_truncated() {
    let size = {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 1);
        fixture.log().size_bytes() as usize
    };
    // Positions in the records, the CRC, the magic byte, the length and the base offset.
    for position in [100, 18, 16, 10, 2, 6, 7] {
        let mut fixture = Fixture::new(partition_log::LogConfig {
            segment_bytes: 1 << 20,
            ..small_config()
        });
        fill_with_pairs(&mut fixture, 30);
        let intact = fixture.values();
        fixture.flush();
        fixture.directory().write_checkpoints().unwrap();
        fill_with_pairs(&mut fixture, 3);
        fixture.crash_machine(&mut Rng::new(3));
        flip_bit(&fixture, 0, 5 * size + position);
        fixture.open();
        assert_eq!(
            fixture.log().corrupt_ranges(),
            [Offset(10)..Offset(12)],
            "{position}"
        );
        assert!(fixture.log().log_end_offset() >= Offset(60));
        assert_eq!(fixture.values_in(0, 10), intact[..10], "{position}");
        assert_eq!(fixture.values_in(12, 60), intact[12..60], "{position}");
        for offset in [10, 11] {
            let request = ReadRequest {
                from: Offset(offset),
                up_to: Offset::MAX,
                bytes_max: 1000,
                at_least_one: true,
            };
            let error = fixture.log().read(&request).unwrap_err();
            assert!(matches!(error, LogError::Corrupt { .. }), "{error}");
        }
        let request = ReadRequest {
            from: Offset(4),
            up_to: Offset::MAX,
            bytes_max: 1 << 20,
            at_least_one: true,
        };
        let outcome = fixture.log().read(&request).unwrap();
        assert_eq!(
            (outcome.next_offset, outcome.reached_end),
            (Offset(10), false)
        );
        fixture.append(1, &["after"]);
        fixture.restart_clean();
        assert_eq!(
            fixture.log().corrupt_ranges(),
            [Offset(10)..Offset(12)],
            "after a clean restart"
        );
        let end = fixture.log().log_end_offset().0;
        assert_eq!(fixture.values_in(12, end).len() as i64, end - 12);
        fixture.crash_process();
        fixture.open();
        assert_eq!(
            fixture.log().corrupt_ranges(),
            [Offset(10)..Offset(12)],
            "after recovery"
        );
    }
}

#[test]
fn corruption_in_older_segment_is_found_when_snapshots_are_lost() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 60);
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    let end = fixture.log().log_end_offset();
    fixture.crash_process();
    // Corrupt the first batch's length, so that the next batch cannot be found from its header.
    flip_bit(&fixture, 0, 10);
    let names = fixture.disk.file_names(&log_path());
    let snapshots = names.iter().filter(|name| name.ends_with(".snapshot"));
    assert!(snapshots.clone().count() > 1, "{names:?}");
    for name in snapshots {
        fixture.disk.remove_file(&log_path().join(name)).unwrap();
    }
    fixture.disk.crash_machine(&mut Rng::new(3));
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), end);
    let corrupt = fixture.log().corrupt_ranges();
    assert_eq!(corrupt.len(), 1, "{corrupt:?}");
    assert_eq!(corrupt[0].start, Offset(0));
}

/// A clean start reads no batches, so a fetch is the first to hit the corruption.
#[test]
fn records_before_unknown_corruption_are_readable() {
    let size = {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 1);
        fixture.log().size_bytes() as usize
    };
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 40);
    let second = log_files(&fixture)[1].clone();
    let base: i64 = second.trim_end_matches(".log").parse().unwrap();
    fixture.close_clean();
    // Corrupt the length of a batch in the middle of the first segment, and of the first batch of
    // the second.
    flip_bit(&fixture, 0, 3 * size + 10);
    flip_bit(&fixture, base, 10);
    fixture.open();
    for (from, end, up_to, bytes_max) in [
        // The corruption lies within the size limit, which is smaller than the segment.
        (2, 6, 80, 700),
        // The end offset of the read lies after the corruption.
        (0, 6, 8, 1 << 20),
        // The corruption is in the next segment.
        (base - 2, base, 80, 1 << 20),
    ] {
        let request = ReadRequest {
            from: Offset(from),
            up_to: Offset(up_to),
            bytes_max,
            at_least_one: true,
        };
        let outcome = fixture.log().read(&request).unwrap();
        let batches = records::Batch::split_lenient(outcome.records.into_bytes().unwrap());
        let next = batches
            .map(|batch| batch.unwrap().header().next_offset())
            .max();
        assert_eq!(next, Some(Offset(end)), "from {from} up to {up_to}");
    }
}

#[test]
fn offsets_of_lost_flushed_records_are_not_reused() {
    for keep in [0, 1, 300, 700] {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 10);
        let intact = fixture.values();
        fixture.flush();
        fixture.directory().write_checkpoints().unwrap();
        fixture.crash_process();
        let path = segment_path(0, "log");
        let content = fixture.disk.content(&path);
        fixture.disk.set_content(&path, content[..keep].to_vec());
        fixture.open();
        let start = fixture.log().corrupt_ranges()[0].start.0;
        assert_eq!(fixture.log().corrupt_ranges(), [Offset(start)..Offset(20)]);
        assert_eq!(fixture.log().log_end_offset(), Offset(20));
        assert_eq!(fixture.values_in(0, start), intact[..start as usize]);
        assert_eq!(fixture.append(1, &["after"]).first_offset, Offset(20));
        assert_eq!(fixture.values_in(20, 21), [(20, "after".to_owned())]);
        fixture.restart_clean();
        assert_eq!(fixture.append(1, &["again"]).first_offset, Offset(21));
        assert_eq!(fixture.values_in(20, 22).len(), 2);
    }
}

#[test]
fn warm_restart_treats_invalid_bytes_mid_log_as_corruption() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 30);
    let intact = fixture.values();
    fixture.crash_process();
    flip_bit(&fixture, 0, 350);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(4)..Offset(6)]);
    assert_eq!(fixture.values_in(6, 60), intact[6..]);

    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 30);
    fixture.crash_machine(&mut Rng::new(1));
    // Nothing was flushed before the machine crash, so the log ends at the first invalid byte.
    fixture.open();
    assert!(fixture.log().corrupt_ranges().is_empty());
}

#[test]
fn read_error_during_recovery_loses_no_intact_batch() {
    for failing_read in 1.. {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, 3);
        let batch_size = fixture.log().size_bytes() as usize / 3;
        fixture.crash_process();
        // The length of the second batch is corrupt, so recovery searches for the third.
        flip_bit(&fixture, 0, batch_size + 10);
        let directory = fixture.open_directory();
        let countdown = fixture.disk.reads_until_failure.clone();
        countdown.store(failing_read, Ordering::Relaxed);
        let result = fixture.try_open_log(directory);
        let has_failed = countdown.swap(0, Ordering::Relaxed) == 0;
        if let Err(error) = result {
            assert!(error.is_disk_failure(), "{error}");
            fixture.crash_process();
            fixture.open();
        }
        let end = fixture.log().log_end_offset();
        assert_eq!(end, Offset(6), "read {failing_read} failed");
        if !has_failed {
            break;
        }
    }
}

#[test]
fn epoch_starting_in_corrupt_batch_keeps_its_start_offset() {
    for first_of_segment in [false, true] {
        let mut fixture = Fixture::new(small_config());
        fill_with_pairs(&mut fixture, if first_of_segment { 13 } else { 4 });
        let start = fixture.log().log_end_offset();
        for number in 0..4 {
            fixture.append(3, &[&format!("{number}-{}", "y".repeat(60)), "second"]);
        }
        let segment = fixture.log().active_segment_base();
        assert_eq!(segment == start, first_of_segment);
        fixture.flush();
        fixture.directory().write_checkpoints().unwrap();
        fixture.crash_process();
        let at = usize::try_from((start - segment) / 2 * 145).unwrap();
        flip_bit(&fixture, segment.0, at + 100);
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges(), [start..Offset(start.0 + 2)]);
        let epochs = fixture.log().epochs().unwrap();
        assert_eq!(epochs.epoch_for_offset(start), Some(LeaderEpoch(3)));
        assert_eq!(
            epochs.epoch_for_offset(Offset(start.0 - 1)),
            Some(LeaderEpoch(0))
        );
    }
}

#[test]
fn deleted_records_do_not_reappear_after_a_kill() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["deleted", "kept"]);
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(1), now).unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.log().log_start_offset(), Offset(1));
}

/// The log start offset is checkpointed only periodically, so a crash can bring back deleted
/// records whose epochs are no longer in the epoch checkpoint.
#[test]
fn records_that_reappear_after_crash_keep_their_leader_epochs() {
    let mut fixture = Fixture::new(small_config());
    for epoch in [0, 2, 5] {
        for _ in 0..4 {
            fixture.append(epoch, &[&"x".repeat(60), "second"]);
        }
    }
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(18), now).unwrap();
    fixture.flush();
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    let start = fixture.log().log_start_offset();
    assert!(start < Offset(18), "{start}");
    let epochs = fixture.log().epochs().unwrap();
    for offset in start.0..24 {
        let epoch = [0, 2, 5][usize::try_from(offset / 8).unwrap()];
        let actual = epochs.epoch_for_offset(Offset(offset));
        assert_eq!(actual, Some(LeaderEpoch(epoch)), "{offset}");
    }
}

#[test]
fn flushed_end_offset_is_reported_only_after_machine_crash() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["flushed"]);
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    fixture.append(0, &["not flushed"]);
    fixture.crash_process();
    fixture.open();
    assert!(fixture.recovery.scanned);
    assert_eq!(fixture.recovery.flushed_end, None);
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["flushed"]);
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    fixture.append(0, &["not flushed"]);
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(fixture.recovery.flushed_end, Some(Offset(1)));
}

fn check_sequence(fixture: &mut Fixture, sequence: i32, id: i64) -> Option<SequenceOutcome> {
    let append = ProducerAppend {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(0),
        base_sequence: sequence,
        last_sequence: sequence,
        last_offset_delta: 0,
        max_timestamp: Timestamp(1000),
        transactional: false,
    };
    fixture
        .log()
        .producers()
        .unwrap()
        .check(&append, AppendOrigin::Client)
        .ok()
}

#[test]
fn duplicate_detection_window_survives_all_restart_kinds() {
    let duplicate = |sequence: i32| {
        let offset = Offset(i64::from(sequence));
        Some(SequenceOutcome::Duplicate {
            base_offset: offset,
            last_offset: offset,
            timestamp: Timestamp(1000),
        })
    };
    let check = |fixture: &mut Fixture, last: i32| {
        for sequence in last - 4..=last {
            assert_eq!(
                check_sequence(fixture, sequence, 9),
                duplicate(sequence),
                "{sequence}"
            );
        }
        assert_eq!(check_sequence(fixture, last - 5, 9), None);
        assert_eq!(
            check_sequence(fixture, last + 1, 9),
            Some(SequenceOutcome::New)
        );
    };
    let mut fixture = Fixture::new(small_config());
    let mut rng = Rng::new(7);
    for sequence in 0..200 {
        let batch = producer_batch(sequence, 9);
        let now = fixture.now;
        fixture
            .log()
            .append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(0), now)
            .unwrap();
        if sequence < 5 {
            continue;
        }
        match sequence % 4 {
            0 => fixture.restart_clean(),
            1 => {
                fixture.crash_process();
                fixture.open();
            }
            2 => {
                fixture.flush();
                fixture.crash_machine(&mut rng);
                fixture.open();
            }
            _ => fixture.log().release_memory().unwrap(),
        }
        check(&mut fixture, sequence);
    }
    let now = fixture.now;
    fixture.log().truncate_to(Offset(150), now).unwrap();
    assert_eq!(check_sequence(&mut fixture, 149, 9), duplicate(149));
    assert_eq!(
        check_sequence(&mut fixture, 150, 9),
        Some(SequenceOutcome::New)
    );
}

/// Writes transactions and aborts half of them. Returns the first offset and the marker offset of
/// each aborted one.
fn write_transactions(
    fixture: &mut Fixture,
    after_append: fn(&mut Fixture),
) -> Vec<(Offset, Offset)> {
    let append = |fixture: &mut Fixture, batch: &Batch| {
        let now = fixture.now;
        let appended = fixture
            .log()
            .append_as_leader(&[LeaderBatch::trusted(batch)], LeaderEpoch(0), now)
            .unwrap();
        after_append(fixture);
        appended.first_offset
    };
    let mut aborted = Vec::new();
    for round in 0..30 {
        let mut builder = BatchBuilder::new(Offset(0))
            .producer(ProducerId(5), ProducerEpoch(0), 2 * round)
            .transactional();
        builder.append(Timestamp(1000), None, Some(&[b'x'; 50]), &[]);
        let first = append(fixture, &Batch::parse_first(&builder.build()).unwrap());
        assert_eq!(
            fixture.log().producers().unwrap().first_unstable_offset(),
            Some(first)
        );
        let marker = records::EndTransactionMarker {
            committed: round % 2 == 0,
            coordinator_epoch: 1,
        };
        let marker = marker.to_batch(Offset(0), Timestamp(1000), ProducerId(5), ProducerEpoch(0));
        let last = append(fixture, &Batch::parse_first(&marker).unwrap());
        if round % 2 == 1 {
            aborted.push((first, last));
        }
        fixture
            .log()
            .producers_mut()
            .unwrap()
            .on_high_watermark(last.next());
    }
    aborted
}

fn all_aborted_transactions(fixture: &mut Fixture) -> Vec<(Offset, Offset)> {
    let found = fixture
        .log()
        .aborted_transactions_in(Offset(0)..Offset(1000))
        .unwrap();
    let found = found.iter();
    found
        .map(|found| (found.first_offset, found.last_offset))
        .collect()
}

#[test]
fn aborted_transactions_survive_restart_and_truncation() {
    let mut fixture = Fixture::new(small_config());
    let aborted = write_transactions(&mut fixture, |_| {});
    assert_eq!(all_aborted_transactions(&mut fixture), aborted);
    assert!(fixture.log().segment_count() > 2);
    fixture.restart_clean();
    assert_eq!(all_aborted_transactions(&mut fixture), aborted);
    fixture.crash_process();
    fixture.open();
    assert_eq!(all_aborted_transactions(&mut fixture), aborted);
    let now = fixture.now;
    fixture.log().truncate_to(Offset(41), now).unwrap();
    assert_eq!(all_aborted_transactions(&mut fixture), aborted[..10]);
    assert_eq!(
        fixture
            .log()
            .aborted_transactions_in(Offset(10)..Offset(12))
            .unwrap()
            .len(),
        1
    );
}

#[test]
fn truncating_transaction_marker_reopens_transaction() {
    let mut fixture = Fixture::new(small_config());
    let (first, marker) = write_transactions(&mut fixture, |_| {}).pop().unwrap();
    fixture.restart_clean();
    let now = fixture.now;
    let log = fixture.log();
    assert_eq!(log.producers().unwrap().first_unstable_offset(), None);
    log.truncate_to(marker, now).unwrap();
    // The earlier transactions that were replayed are unstable until their markers are committed.
    log.producers_mut().unwrap().on_high_watermark(marker);
    assert_eq!(
        log.producers().unwrap().first_unstable_offset(),
        Some(first)
    );
}

/// A segment may be flushed to its end before the next roll, and recovery then never scans it.
#[test]
fn flushed_aborted_transactions_survive_machine_crash() {
    for seed in 0..10 {
        let mut fixture = Fixture::new(small_config());
        let aborted = write_transactions(&mut fixture, Fixture::flush);
        let mut rng = Rng::new(seed);
        for crash in 1..5 {
            fixture.directory().write_checkpoints().unwrap();
            fixture.crash_machine(&mut rng);
            fixture.open();
            let found = all_aborted_transactions(&mut fixture);
            assert_eq!(found, aborted, "seed {seed}, crash {crash}");
            // Move the recovery point past the segment whose index recovery has just rebuilt.
            fixture.append(0, &["x".repeat(1000).as_str()]);
            fixture.flush();
        }
    }
}

#[test]
fn interrupted_compaction_is_completed_or_rolled_back() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 40);
    let intact = fixture.values();
    fixture.close_clean();
    let path = segment_path(0, "log");
    let content = fixture.disk.content(&path);
    let mark = |suffix: &str| {
        path.with_file_name(format!(
            "{}{suffix}",
            path.file_name().unwrap().to_string_lossy()
        ))
    };
    fixture
        .disk
        .set_content(&mark(".cleaned"), content[..100].to_vec());
    fixture.open();
    assert_eq!(fixture.values(), intact);
    fixture.close_clean();
    fixture.disk.set_content(&mark(".swap"), content);
    fixture.open();
    assert_eq!(fixture.values(), intact);
    assert!(
        !fixture
            .disk
            .file_names(&log_path())
            .iter()
            .any(|name| name.ends_with(".swap") || name.ends_with(".cleaned"))
    );
}

#[test]
fn closed_log_reopens_without_recovery() {
    let mut fixture = Fixture::new(small_config());
    fill_with_pairs(&mut fixture, 30);
    let intact = fixture.values();
    fixture.log().close_clean().unwrap();
    let id = Some(types::TopicId::from_u128(4711));
    let config = std::sync::Arc::clone(&fixture.config);
    let now = fixture.now;
    let (log, recovery) = fixture
        .directory()
        .open_log(&partition(), id, config, now)
        .unwrap();
    assert!(!recovery.scanned);
    fixture.log = Some(log);
    assert_eq!(fixture.values(), intact);
    fixture.append(0, &["after"]);
    fixture.restart_clean();
    assert_eq!(fixture.values().len(), 61);
}
