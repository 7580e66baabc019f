//! Tests closing logs for one volume flush, which writes no indexes or snapshots for small logs.

use environment::{Disk as _, OpenMode};
use partition_log::{LeaderBatch, LogConfig};
use types::{LeaderEpoch, Offset, ProducerId, Timestamp};

use crate::support::{Fixture, Rng, fill_with_pairs, log_path, producer_batch, segment_path};

fn small_log_files(fixture: &Fixture) -> [String; 5] {
    let active = format!("active.0.{}.deleted", producer_batch(0, 9).header().crc);
    let owner = format!(
        "owner.AAAAAAAAAAAAAAAAAAASZw.0.{}.0.0",
        fixture.directory().id()
    );
    [
        "00000000000000000000.log",
        &active,
        "leader-epoch-checkpoint",
        &owner,
        "partition.metadata",
    ]
    .map(str::to_owned)
}

/// Returns a log with an idempotent producer and two leader epochs, at offsets 0 and 2.
fn small_log() -> Fixture {
    let mut fixture = Fixture::new(LogConfig::default());
    for (sequence, epoch) in [(0, 3), (1, 3), (2, 5)] {
        let (batch, now) = (producer_batch(sequence, 9), fixture.now);
        let batches = [LeaderBatch::trusted(&batch)];
        let log = fixture.log();
        log.append_as_leader(&batches, LeaderEpoch(epoch), now)
            .unwrap();
    }
    fixture
}

fn restart(fixture: &mut Fixture) {
    fixture.close_in_bulk();
    fixture.open();
}

fn epochs(fixture: &mut Fixture) -> Vec<(i32, i64)> {
    let entries = fixture.log().epochs().unwrap().entries().iter();
    entries.map(|it| (it.epoch.0, it.start_offset.0)).collect()
}

#[test]
fn small_log_keeps_its_state_without_derived_files() {
    let mut fixture = small_log();
    for _ in 0..2 {
        restart(&mut fixture);
        assert_eq!(
            fixture.disk.file_names(&log_path()),
            small_log_files(&fixture)
        );
        assert_eq!(fixture.values().len(), 3);
        assert_eq!(fixture.log().recovery_point(), Offset(3));
        assert_eq!(epochs(&mut fixture), [(3, 0), (5, 2)]);
        let producers = fixture.log().producers().unwrap();
        assert_eq!(producers.get(ProducerId(9)).unwrap().last_sequence, 2);
        let found = fixture.log().offset_for_timestamp(Timestamp(1000)).unwrap();
        assert_eq!(found.unwrap().offset, Offset(0));
    }
}

#[test]
fn small_log_leaves_no_stale_derived_files() {
    let mut fixture = small_log();
    let expected = small_log_files(&fixture);
    fixture.flush();
    for suffix in ["index", "timeindex"] {
        fixture.disk.set_content(&segment_path(0, suffix), vec![]);
    }
    fixture.append(6, &["after the epoch checkpoint"]);
    fixture.close_in_bulk();
    assert_eq!(fixture.disk.file_names(&log_path()), expected);
}

#[test]
fn log_gets_derived_files_once_it_is_large() {
    let mut fixture = small_log();
    restart(&mut fixture);
    fixture.append(5, &[&"x".repeat(70_000)]);
    restart(&mut fixture);
    assert!(!fixture.recovery.scanned);
    assert!(fixture.disk.exists(&segment_path(4, "snapshot")));
    assert_eq!(epochs(&mut fixture), [(3, 0), (5, 2)]);
    assert!(!fixture.log().producers().unwrap().is_empty());
}

#[test]
fn corruption_in_small_log_is_reported_and_not_truncated() {
    let mut fixture = small_log();
    fixture.close_in_bulk();
    let mut content = fixture.disk.content(&segment_path(0, "log"));
    *content.last_mut().unwrap() ^= 1;
    fixture.disk.set_content(&segment_path(0, "log"), content);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(2)..Offset(3)]);
    assert_eq!(fixture.log().log_end_offset(), Offset(3));
}

#[test]
fn corrupt_leader_epoch_in_small_log_is_reported() {
    let mut fixture = small_log();
    fixture.close_in_bulk();
    let mut content = fixture.disk.content(&segment_path(0, "log"));
    // The batches have equal sizes, and the epoch follows the base offset and the length.
    let last_epoch = content.len() / 3 * 2 + 12;
    content[last_epoch] ^= 1;
    fixture.disk.set_content(&segment_path(0, "log"), content);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(2)..Offset(3)]);
}

#[test]
fn lost_segment_of_small_log_is_reported() {
    let mut fixture = small_log();
    fixture.close_in_bulk();
    fixture.disk.remove_file(&segment_path(0, "log")).unwrap();
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(0)..Offset(3)]);
    assert_eq!(fixture.log().log_end_offset(), Offset(3));
}

#[test]
fn epoch_checkpoint_is_rewritten_only_for_epoch_with_batches() {
    let mut fixture = Fixture::new(LogConfig::default());
    fill_with_pairs(&mut fixture, 5);
    fixture.restart_clean();
    let path = log_path().join("leader-epoch-checkpoint");
    let before = fixture.disk.content(&path);
    fixture.log().assign_epoch(LeaderEpoch(1)).unwrap();
    restart(&mut fixture);
    assert_eq!(fixture.disk.content(&path), before);

    fixture.log().assign_epoch(LeaderEpoch(2)).unwrap();
    fixture.append(2, &["value"]);
    restart(&mut fixture);
    assert_eq!(epochs(&mut fixture), [(0, 0), (2, 10)]);
}

#[test]
fn epoch_checkpoint_is_extended_in_place() {
    let mut fixture = small_log();
    fixture.log().assign_epoch(LeaderEpoch(6)).unwrap();
    restart(&mut fixture);
    let path = log_path().join("leader-epoch-checkpoint");
    let file = fixture.disk.open(&path, OpenMode::Read).unwrap();
    fixture.append(7, &["value"]);
    restart(&mut fixture);
    let expected = b"0\n3\n3 0\n5 2\n7 3\n";
    assert_eq!(fixture.disk.content(&path), expected);
    assert_eq!(file.len().unwrap(), expected.len() as u64);
}

#[test]
fn shorter_epoch_checkpoint_replaces_the_old_one() {
    let mut fixture = small_log();
    restart(&mut fixture);
    let path = log_path().join("leader-epoch-checkpoint");
    let with_empty_epochs = b"0\n4\n3 0\n5 2\n1000 3\n1001 4\n";
    fixture.disk.set_content(&path, with_empty_epochs.to_vec());
    fixture.append(7, &["value"]);
    fixture.close_in_bulk();
    assert_eq!(fixture.disk.content(&path), b"0\n3\n3 0\n5 2\n7 3\n");
}

#[test]
fn crash_before_volume_flush_leaves_no_wrong_epoch() {
    // The checkpoint grows to several pages, and its count to three digits.
    for seed in 1..150 {
        let mut fixture = Fixture::new(LogConfig::default());
        for epoch in 0..seed {
            fixture.append(1000 + epoch, &["flushed"]);
        }
        restart(&mut fixture);
        for epoch in seed..seed + 3 {
            fixture.append(1000 + epoch, &["not flushed"]);
        }
        fixture.log().begin_close().unwrap();
        fixture.crash_machine(&mut Rng::new(seed.unsigned_abs().into()));
        fixture.open();
        let end = i32::try_from(fixture.log().log_end_offset().0).unwrap();
        assert!(end >= seed, "seed {seed}");
        let expected: Vec<_> = (0..end).map(|it| (1000 + it, i64::from(it))).collect();
        assert_eq!(epochs(&mut fixture), expected, "seed {seed}");
    }
}
