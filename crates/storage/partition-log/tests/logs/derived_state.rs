//! Transaction indexes and producer state are rebuilt when their files are lost or corrupt, and
//! when the batches they were derived from are repaired.

use environment::Disk as _;
use log_state::ProducerView;
use partition_log::{LeaderBatch, LogError};
use records::{Batch, BatchBuilder, EndTransactionMarker};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::support::scrubbing::{read_batches, repair_all, scrub, segment_bases};
use crate::support::{Fixture, log_path, segment_path, small_config};

const LOG_END_OFFSET: i64 = 120;

pub(crate) fn append(fixture: &mut Fixture, batch: &bytes::Bytes) {
    let (batch, now) = (Batch::parse_first(batch).unwrap(), fixture.now);
    let batches = [LeaderBatch::trusted(&batch)];
    let log = fixture.log();
    log.append_as_leader(&batches, LeaderEpoch(0), now).unwrap();
}

/// A flushed log of several segments, in which two producers interleave transactions. Each round
/// has two data batches and then two markers, of which one aborts.
fn transactional_log() -> Fixture {
    let mut fixture = Fixture::new(small_config());
    for round in 0..30 {
        for id in [5, 6] {
            let mut builder = BatchBuilder::new(Offset(0))
                .producer(ProducerId(id), ProducerEpoch(0), round)
                .transactional();
            builder.append(Timestamp(1000), None, Some(&[b'x'; 50]), &[]);
            append(&mut fixture, &builder.build());
        }
        for id in [5, 6] {
            let marker = EndTransactionMarker {
                committed: (i64::from(round) + id) % 2 == 0,
                coordinator_epoch: 1,
            };
            let batch =
                marker.to_batch(Offset(0), Timestamp(1000), ProducerId(id), ProducerEpoch(0));
            append(&mut fixture, &batch);
        }
    }
    fixture.flush();
    assert!(fixture.log().segment_count() > 3);
    fixture
}

pub(crate) fn aborted_transactions(fixture: &mut Fixture) -> Vec<(i64, i64, i64)> {
    let found = fixture
        .log()
        .aborted_transactions_in(Offset(0)..Offset(LOG_END_OFFSET))
        .unwrap();
    let found = found.iter();
    found
        .map(|it| (it.producer_id.0, it.first_offset.0, it.last_offset.0))
        .collect()
}

pub(crate) fn producers(fixture: &mut Fixture) -> Vec<ProducerView> {
    fixture.log().producers().unwrap().iter().collect()
}

fn remove_files(fixture: &Fixture, is_lost: impl Fn(&str) -> bool) {
    for name in fixture.disk.file_names(&log_path()) {
        if is_lost(&name) {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
    }
}

/// Flips a bit in the last byte of the batch at `offset`.
fn corrupt_batch(fixture: &Fixture, intact: &mut Fixture, offset: i64) {
    let base = segment_bases(fixture)
        .into_iter()
        .rfind(|it| *it <= offset)
        .unwrap();
    let batches = read_batches(intact, Offset(base), Offset(offset + 1));
    let end: usize = batches.iter().map(|batch| batch.bytes().len()).sum();
    let path = segment_path(base, "log");
    let mut content = fixture.disk.content(&path);
    content[end - 1] ^= 1;
    fixture.disk.set_content(&path, content);
}

#[test]
fn lost_transaction_indexes_are_rebuilt_at_startup() {
    let losses: [fn(&str) -> bool; 2] = [
        |name| name.ends_with("index"),
        |name| !name.ends_with(".log") && name != "partition.metadata",
    ];
    for is_lost in losses {
        for is_clean in [true, false] {
            let mut fixture = transactional_log();
            let expected = aborted_transactions(&mut fixture);
            fixture.directory().write_checkpoints().unwrap();
            match is_clean {
                true => fixture.close_clean(),
                false => fixture.crash_process(),
            }
            remove_files(&fixture, is_lost);
            fixture.open();
            assert_eq!(aborted_transactions(&mut fixture), expected);
            fixture.restart_clean();
            assert_eq!(aborted_transactions(&mut fixture), expected);
        }
    }
}

#[test]
fn deleted_transaction_indexes_are_rebuilt() {
    for end in [12, LOG_END_OFFSET] {
        let mut fixture = transactional_log();
        let now = fixture.now;
        fixture.log().truncate_to(Offset(end), now).unwrap();
        let expected = aborted_transactions(&mut fixture);
        fixture.close_clean();
        for name in fixture
            .disk
            .file_names(&log_path())
            .iter()
            .filter(|it| it.ends_with(".txnindex"))
        {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
        fixture.open();
        assert_eq!(aborted_transactions(&mut fixture), expected);
    }
}

#[test]
fn older_transaction_index_is_rebuilt() {
    for (end, is_stopped) in [(12, true), (LOG_END_OFFSET, true), (LOG_END_OFFSET, false)] {
        let mut fixture = transactional_log();
        let now = fixture.now;
        fixture.log().truncate_to(Offset(end), now).unwrap();
        let expected = aborted_transactions(&mut fixture);
        fixture.restart_clean();
        let path = segment_path(0, "txnindex");
        fixture
            .disk
            .set_content(&path, fixture.disk.content(&path)[..34].to_vec());
        if is_stopped {
            fixture.restart_clean();
        }
        assert_eq!(aborted_transactions(&mut fixture), expected);
    }
}

#[test]
fn older_time_index_of_active_segment_is_rebuilt() {
    let mut fixture = Fixture::new(small_config());
    let (path, mut versions) = (segment_path(0, "timeindex"), Vec::new());
    for timestamp in [1000, 2000] {
        let mut builder = BatchBuilder::new(Offset(0));
        builder.append(Timestamp(timestamp), None, None, &[]);
        append(&mut fixture, &builder.build());
        fixture.restart_clean();
        versions.push(fixture.disk.content(&path));
    }
    fixture.close_clean();
    fixture.disk.set_content(&path, versions.remove(0));
    fixture.open();
    let found = fixture.log().offset_for_timestamp(Timestamp(2000)).unwrap();
    assert_eq!(found.map(|it| it.offset), Some(Offset(1)));
}

#[test]
fn malformed_transaction_index_is_rebuilt() {
    let faults: [fn(&mut Vec<u8>); 4] = [
        |content| content[34] = 9,
        |content| content.truncate(40),
        |content| content[34..68].fill(0),
        Vec::clear,
    ];
    for fault in faults {
        let mut fixture = transactional_log();
        let expected = aborted_transactions(&mut fixture);
        let path = segment_path(segment_bases(&fixture)[1], "txnindex");
        let mut content = fixture.disk.content(&path);
        fault(&mut content);
        fixture.disk.set_content(&path, content);
        assert_eq!(aborted_transactions(&mut fixture), expected);
    }
}

#[test]
fn malformed_transaction_index_is_rebuilt_after_truncation() {
    let mut fixture = transactional_log();
    let mut expected = aborted_transactions(&mut fixture);
    let path = segment_path(0, "txnindex");
    let mut content = fixture.disk.content(&path);
    content[0] = 9;
    fixture.disk.set_content(&path, content);
    let now = fixture.now;
    fixture.log().truncate_to(Offset(12), now).unwrap();
    expected.retain(|(_, _, marker)| *marker < 12);
    assert_eq!(aborted_transactions(&mut fixture), expected);
}

#[test]
fn scrub_rebuilds_transaction_index_that_contradicts_markers() {
    let faults: [fn(&mut Vec<u8>); 5] = [
        Vec::clear,
        |content| content.truncate(34),
        // Change the producer ID, lower the first offset, and raise the first offset.
        |content| content[34 + 9] ^= 8,
        |content| content[34 + 17] = 0,
        |content| content[34 + 17] += 1,
    ];
    for fault in faults {
        let mut fixture = transactional_log();
        let expected = aborted_transactions(&mut fixture);
        fixture.close_clean();
        let path = segment_path(0, "txnindex");
        let mut content = fixture.disk.content(&path);
        fault(&mut content);
        fixture.disk.set_content(&path, content);
        fixture.open();
        assert!(scrub(&mut fixture, 1 << 20).0.is_empty());
        assert_eq!(aborted_transactions(&mut fixture), expected);
    }
}

#[test]
fn repair_restores_transactions_and_producers() {
    let mut intact = transactional_log();
    let expected = (aborted_transactions(&mut intact), producers(&mut intact));
    for offset in (0..LOG_END_OFFSET).step_by(7) {
        // Test both corruption found by recovery and corruption found later by a scrub.
        for (is_recovered, count) in [(true, 1), (true, 3), (false, 3)] {
            let case = format!("offset {offset}, {count} batches, recovered: {is_recovered}");
            let mut fixture = transactional_log();
            fixture.close_clean();
            let corrupt = [offset, offset + 1, offset + 30].into_iter().take(count);
            for offset in corrupt.filter(|offset| *offset < LOG_END_OFFSET) {
                corrupt_batch(&fixture, &mut intact, offset);
            }
            if is_recovered {
                let marker = log_path().with_file_name(".kafka_cleanshutdown");
                fixture.disk.remove_file(&marker).unwrap();
                remove_files(&fixture, |name| name.ends_with(".snapshot"));
            }
            fixture.open();
            scrub(&mut fixture, 1 << 20);
            assert!(!fixture.log().corrupt_ranges().is_empty(), "{case}");
            producers(&mut fixture);
            repair_all(&mut fixture, &mut intact, 1);
            for _ in 0..2 {
                let found = (aborted_transactions(&mut fixture), producers(&mut fixture));
                assert_eq!(found, expected, "{case}");
                fixture.restart_clean();
            }
        }
    }
}

/// Returns a log that was recovered after a process crash, with a corrupt marker in its first
/// segment.
fn recovered_without_marker(intact: &mut Fixture, offset: i64) -> Fixture {
    let mut fixture = transactional_log();
    fixture.crash_process();
    corrupt_batch(&fixture, intact, offset);
    fixture.open();
    assert_eq!(
        fixture.log().corrupt_ranges(),
        [Offset(offset)..Offset(offset + 1)]
    );
    fixture
}

#[test]
fn repaired_commit_and_abort_markers_take_effect() {
    let mut intact = transactional_log();
    for offset in [6, 7, 18, 19] {
        let mut fixture = recovered_without_marker(&mut intact, offset);
        repair_all(&mut fixture, &mut intact, 1);
        assert_eq!(
            aborted_transactions(&mut fixture),
            aborted_transactions(&mut intact),
            "{offset}"
        );
        // Truncation loads the snapshot of the second segment.
        let (base, now) = (Offset(segment_bases(&fixture)[1]), fixture.now);
        let mut truncated = transactional_log();
        truncated.log().truncate_to(base, now).unwrap();
        fixture.log().truncate_to(base, now).unwrap();
        assert_eq!(
            producers(&mut fixture),
            producers(&mut truncated),
            "{offset}"
        );
    }
}

#[test]
fn read_committed_fails_if_transaction_marker_may_be_corrupt() {
    let mut intact = transactional_log();
    let mut fixture = recovered_without_marker(&mut intact, 7);
    let undecided = fixture.log().aborted_transactions_in(Offset(0)..Offset(6));
    assert!(matches!(undecided, Err(LogError::Corrupt { .. })));
    assert!(
        fixture
            .log()
            .aborted_transactions_in(Offset(0)..Offset(5))
            .is_ok()
    );
    assert!(
        fixture
            .log()
            .aborted_transactions_in(Offset(8)..Offset(LOG_END_OFFSET))
            .is_ok()
    );
}

#[test]
fn marker_is_rolled_back_if_its_index_entry_does_not_fit() {
    let mut fixture = Fixture::new(small_config());
    let (id, epoch, now) = (ProducerId(5), ProducerEpoch(0), fixture.now);
    let marker = EndTransactionMarker {
        committed: false,
        coordinator_epoch: 1,
    };
    let marker = marker.to_batch(Offset(0), Timestamp(1000), id, epoch);
    let batch = Batch::parse_first(&marker).unwrap();
    for sequence in 0..2 {
        let mut builder = BatchBuilder::new(Offset(0))
            .producer(id, epoch, sequence)
            .transactional();
        builder.append(Timestamp(1000), None, Some(b"value"), &[]);
        append(&mut fixture, &builder.build());
        let before = (
            fixture.log().log_end_offset(),
            aborted_transactions(&mut fixture),
        );
        fixture.flush();
        let flushes = fixture.disk.sync_count();
        fixture.disk.limit_space(Some(marker.len() as u64 + 10));
        let batches = [LeaderBatch::trusted(&batch)];
        let error = fixture
            .log()
            .append_as_leader(&batches, LeaderEpoch(0), now)
            .unwrap_err();
        assert!(error.to_string().contains("transaction index"), "{error}");
        assert_eq!(fixture.disk.sync_count(), flushes);
        assert_eq!(
            (
                fixture.log().log_end_offset(),
                aborted_transactions(&mut fixture)
            ),
            before
        );
        fixture.disk.limit_space(None);
        append(&mut fixture, &marker);
    }
    assert_eq!(aborted_transactions(&mut fixture), [(5, 0, 1), (5, 2, 3)]);
}

#[test]
fn first_append_does_not_read_whole_active_segment() {
    let mut fixture = Fixture::new(partition_log::LogConfig::default());
    let batch = |timestamp| {
        let mut builder = BatchBuilder::new(Offset(0));
        builder.append(Timestamp(timestamp), None, Some(&[0; 70_000]), &[]);
        builder.build()
    };
    (1000..1100)
        .rev()
        .for_each(|it| append(&mut fixture, &batch(it)));
    fixture.restart_clean();
    fixture
        .disk
        .reads_until_failure
        .store(50, std::sync::atomic::Ordering::Relaxed);
    append(&mut fixture, &batch(1000));
    assert_eq!(fixture.log().log_end_offset(), Offset(101));
}

#[test]
fn releasing_memory_does_not_reopen_deleted_part_of_transaction() {
    let mut fixture = Fixture::new(small_config());
    for sequence in 0..2 {
        let mut builder = BatchBuilder::new(Offset(0))
            .producer(ProducerId(5), ProducerEpoch(0), sequence)
            .transactional();
        builder.append(Timestamp(1000), None, None, &[]);
        append(&mut fixture, &builder.build());
        fixture.append(0, &["other"]);
        let now = fixture.now;
        fixture.log().advance_log_start(Offset(1), now).unwrap();
    }
    fixture.log().release_memory().unwrap();
    assert_eq!(
        fixture.log().producers().unwrap().first_unstable_offset(),
        Some(Offset(2))
    );
}

#[test]
fn truncation_does_not_reopen_deleted_transaction() {
    let mut fixture = Fixture::new(small_config());
    let mut builder = BatchBuilder::new(Offset(0))
        .producer(ProducerId(5), ProducerEpoch(0), 0)
        .transactional();
    builder.append(Timestamp(1000), None, None, &[]);
    append(&mut fixture, &builder.build());
    crate::support::fill(&mut fixture, 60);
    let (now, log) = (fixture.now, fixture.log());
    log.advance_log_start(Offset(1), now).unwrap();
    log.truncate_to(Offset(55), now).unwrap();
    assert_eq!(log.producers().unwrap().first_unstable_offset(), None);
}

#[test]
fn marker_is_not_written_if_its_index_cannot_be_opened() {
    let mut fixture = Fixture::new(small_config());
    let (id, epoch, now) = (ProducerId(5), ProducerEpoch(0), fixture.now);
    let mut builder = BatchBuilder::new(Offset(0))
        .producer(id, epoch, 0)
        .transactional();
    builder.append(Timestamp(1000), None, Some(b"x"), &[]);
    append(&mut fixture, &builder.build());
    let marker = EndTransactionMarker {
        committed: false,
        coordinator_epoch: 1,
    };
    let marker = marker.to_batch(Offset(1), Timestamp(1000), id, epoch);
    let batch = Batch::parse_first(&marker).unwrap();
    fixture.disk.limit_descriptors(1);
    let result =
        fixture
            .log()
            .append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(0), now);
    assert!(
        matches!(result, Err(LogError::TooManyOpenFiles { .. })),
        "{result:?}"
    );
    fixture.disk.limit_descriptors(0);
    append(&mut fixture, &marker);
    assert_eq!(aborted_transactions(&mut fixture), [(5, 0, 1)]);
}
