//! Tests logs whose oldest records are only in remote storage.

use std::path::Path;
use std::sync::Arc;

use environment::{Disk as _, Job as _, OpenMode};
use log_state::{LeaderEpochs, Producers};
use partition_log::{
    ClusterIdentity, FileCache, LeaderBatch, LogConfig, LogDirectory, LogError, RemoteState,
    Retention,
};
use types::{BrokerId, LeaderEpoch, Offset, ProducerId, TopicId, Uuid};

use crate::foreign_files::{copy_segment, open_with_strays, other_log};
use crate::missing_files::remove_files;
use crate::support::dying_disk::CrashingDisk;
use crate::support::*;

const KEEP_NOTHING: Retention = Retention {
    time: None,
    bytes: Some(0),
};

fn tiered_config() -> LogConfig {
    LogConfig {
        tiered: true,
        ..small_config()
    }
}

/// Returns a flushed log with epoch 0 below offset 120, and epoch 3 from there to 180.
fn filled(config: LogConfig) -> Fixture {
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 60);
    for _ in 0..60 {
        fixture.append(3, &[&"x".repeat(80)]);
    }
    fixture.flush();
    fixture
}

/// Deletes the local segments that end at or below `copied_end`, and returns the local start.
fn delete_copied(fixture: &mut Fixture, copied_end: i64) -> Offset {
    let now = fixture.now;
    let log = fixture.log();
    loop {
        let files = log
            .delete_copied_segment(Offset(copied_end), KEEP_NOTHING, now)
            .unwrap();
        if files.is_empty() {
            return log.local_start_offset();
        }
        files.iter().for_each(|file| file.sync_data().unwrap());
    }
}

fn epoch_at(fixture: &mut Fixture, offset: i64) -> Option<i32> {
    let epochs = fixture.log().epochs().unwrap();
    epochs.epoch_for_offset(Offset(offset)).map(|it| it.0)
}

#[test]
fn local_retention_keeps_the_start_and_the_epochs_across_restarts() {
    let mut fixture = filled(tiered_config());
    assert_eq!(delete_copied(&mut fixture, 0), Offset(0));
    let local_start = delete_copied(&mut fixture, 150);
    assert!((121..=150).contains(&local_start.0));
    for seed in 0..3 {
        assert_eq!(fixture.log().log_start_offset(), Offset(0));
        assert_eq!(fixture.log().local_start_offset(), local_start);
        assert_eq!(
            [0, 119, 120].map(|it| epoch_at(&mut fixture, it)),
            [Some(0), Some(0), Some(3)]
        );
        assert_eq!(
            fixture.values_in(local_start.0, 180).len() as i64,
            180 - local_start.0
        );
        match seed {
            0 => fixture.crash_machine(&mut Rng::new(seed)),
            _ => fixture.close_clean(),
        }
        fixture.open();
    }
}

#[test]
fn segment_with_remote_offsets_protects_an_unopened_log() {
    let fixture = &mut filled(tiered_config());
    delete_copied(fixture, 150);
    fixture.close_clean();
    copy_segment(&other_log(60), fixture, 0);
    let (topic, config) = (TopicId::from_u128(4711), LogConfig::default().into());
    let directory = fixture.open_directory();
    let is_kept = directory.protect_unopened_log(&partition(), topic, config, fixture.now);
    assert!(is_kept.unwrap());
}

#[test]
fn segment_with_remote_offsets_is_set_aside() {
    for has_crashed in [false, true] {
        let fixture = &mut filled(tiered_config());
        let local_start = delete_copied(fixture, 150);
        match has_crashed {
            true => fixture.crash_machine(&mut Rng::new(1)),
            false => fixture.close_clean(),
        }
        copy_segment(&other_log(60), fixture, 0);
        open_with_strays(fixture).unwrap();
        let strays = fixture.directory().handle().strays(|_| true);
        assert_eq!(
            Vec::from_iter(strays.iter().map(|it| it.expires)),
            [has_crashed]
        );
        assert_eq!(fixture.log().local_start_offset(), local_start);
        assert_eq!(fixture.log().log_start_offset(), Offset(0));
        assert!(!fixture.log().has_lost_files() && fixture.log().corrupt_ranges().is_empty());
    }
}

#[test]
fn foreign_first_segment_does_not_expire_after_a_power_failure() {
    let fixture = &mut filled(tiered_config());
    fixture.close_clean();
    remove_files(fixture, "00000000000000000000.");
    fixture.open();
    fixture.disk.flush_all();
    fixture.crash_machine(&mut Rng::new(1));
    copy_segment(&other_log(60), fixture, 0);
    open_with_strays(fixture).unwrap();
    assert!(fixture.recovery.foreign_segments.is_some());
}

#[test]
fn lost_first_segment_can_be_put_back() {
    for copied_end in [0, 60] {
        let fixture = &mut filled(tiered_config());
        let base = delete_copied(fixture, copied_end);
        fixture.close_clean();
        let path = segment_path(base.0, "log");
        let content = fixture.disk.content(&path);
        remove_files(fixture, &format!("{:020}.", base.0));
        fixture.open();
        fixture.log().clear_lost_files().unwrap();
        fixture.restart_clean();
        fixture.close_clean();
        fixture.disk.set_content(&path, content);
        open_with_strays(fixture).unwrap();
        assert_eq!(fixture.recovery.foreign_segments, None);
        assert_eq!(fixture.log().local_start_offset(), base);
    }
}

#[test]
fn unflushed_and_active_segments_are_kept_but_the_active_one_rolls() {
    let mut fixture = Fixture::new(tiered_config());
    fill(&mut fixture, 2);
    assert_eq!(delete_copied(&mut fixture, 4), Offset(0));
    assert_eq!(fixture.log().active_segment_base(), Offset(4));
    fixture.flush();
    assert_eq!(delete_copied(&mut fixture, 4), Offset(4));
    assert_eq!(fixture.log().log_start_offset(), Offset(0));
}

#[test]
fn producers_of_remote_records_survive_a_machine_crash() {
    for seed in 0..20 {
        let mut fixture = Fixture::new(tiered_config());
        let (batch, now) = (producer_batch(0, 7), fixture.now);
        (fixture.log())
            .append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(0), now)
            .unwrap();
        fill(&mut fixture, 60);
        fixture.flush();
        assert!(delete_copied(&mut fixture, 100) > Offset(0));
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        let producers = fixture.log().producers().unwrap();
        assert!(producers.get(ProducerId(7)).is_some(), "seed {seed}");
    }
}

#[test]
fn retained_size_excludes_deleted_records_of_the_first_segment() {
    let mut fixture = Fixture::new(tiered_config());
    for _ in 0..4 {
        fixture.append(0, &["record"]);
    }
    let (size, now) = (fixture.log().size_bytes(), fixture.now);
    assert_eq!(fixture.log().retained_local_bytes(), size);
    fixture.log().advance_log_start(Offset(3), now).unwrap();
    assert_eq!(fixture.log().retained_local_bytes(), size / 4);
}

#[test]
fn log_start_advances_inside_the_remote_part() {
    let mut fixture = filled(tiered_config());
    let (local_start, now) = (delete_copied(&mut fixture, 150), fixture.now);
    fixture.log().advance_log_start(Offset(30), now).unwrap();
    fixture.restart_clean();
    assert_eq!(fixture.log().log_start_offset(), Offset(30));
    assert_eq!(fixture.log().local_start_offset(), local_start);
    assert_eq!(
        [29, 30].map(|it| epoch_at(&mut fixture, it)),
        [None, Some(0)]
    );
}

#[test]
fn records_deleted_without_a_copy_never_look_remote_after_a_crash() {
    for seed in 0..20 {
        let mut fixture = filled(LogConfig {
            retention_bytes: Some(4000),
            ..tiered_config()
        });
        let now = fixture.now;
        fixture.log().enforce_retention(Offset(180), now).unwrap();
        assert!(fixture.log().log_start_offset() > Offset(0));
        if seed % 2 == 0 {
            fixture.directory().write_checkpoints().unwrap();
        }
        fixture.log().delete_segments_below_start(now).unwrap();
        assert!(seed % 2 == 1 || fixture.log().size_bytes() < 6000);
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        let log = fixture.log();
        assert_eq!(
            log.log_start_offset(),
            log.local_start_offset(),
            "seed {seed}"
        );
    }
}

#[test]
fn deleting_segments_below_the_start_does_not_flush() {
    let mut fixture = filled(tiered_config());
    let (now, flushes) = (fixture.now, fixture.disk.sync_count());
    fixture.log().advance_log_start(Offset(150), now).unwrap();
    fixture.log().delete_segments_below_start(now).unwrap();
    assert_eq!(fixture.disk.sync_count(), flushes);
}

#[test]
fn segments_below_the_start_are_deleted_if_the_checkpoint_does_not_fit() {
    let mut fixture = filled(tiered_config());
    let (now, size) = (fixture.now, fixture.log().size_bytes());
    let checkpoint = fixture.directory().begin_checkpoint();
    fixture.disk.limit_space(Some(0));
    fixture.log().advance_log_start(Offset(150), now).unwrap();
    assert!(checkpoint.run().is_err());
    fixture.log().delete_segments_below_start(now).unwrap();
    assert!(fixture.log().size_bytes() < size / 2);
    // The space is freed without `file.delete.delay.ms`, because the checkpoint needs it.
    fixture.log().take_removal(now.instant).run().unwrap();
    let names = fixture.disk.file_names(&log_path());
    assert!(
        names.iter().all(|it| !is_deleted_segment_file(it)),
        "{names:?}"
    );
}

#[test]
fn segments_below_the_start_are_deleted_after_tiering_is_disabled() {
    let mut fixture = filled(tiered_config());
    let (now, size) = (fixture.now, fixture.log().size_bytes());
    fixture.log().advance_log_start(Offset(150), now).unwrap();
    fixture.log().set_config(Arc::new(small_config())).unwrap();
    fixture.directory().write_checkpoints().unwrap();
    fixture.log().delete_segments_below_start(now).unwrap();
    assert!(fixture.log().size_bytes() < size / 2);
}

#[test]
fn log_is_not_compacted_while_it_has_remote_records() {
    let mut fixture = filled(tiered_config());
    let (local_start, now) = (delete_copied(&mut fixture, 50), fixture.now);
    let log = fixture.log();
    log.set_config(Arc::new(LogConfig {
        compacted: true,
        ..small_config()
    }))
    .unwrap();
    assert!(log.cleanable(Offset(180), now).unwrap().is_none());
    log.advance_log_start(local_start, now).unwrap();
    assert!(log.cleanable(Offset(180), now).unwrap().is_some());
}

#[test]
fn remote_part_survives_the_loss_of_the_setting() {
    for seed in 0..20 {
        let mut fixture = filled(tiered_config());
        match seed % 2 {
            0 => drop(delete_copied(&mut fixture, 150)),
            _ => (fixture.log.as_mut().unwrap())
                .start_after_remote(remote_state(), fixture.now)
                .unwrap(),
        }
        let start = fixture.log().log_start_offset();
        fixture.config = Arc::new(small_config());
        fixture.crash_machine(&mut Rng::new(seed));
        fixture.open();
        assert_eq!(fixture.log().log_start_offset(), start, "seed {seed}");
    }
}

#[test]
fn formerly_tiered_log_has_no_remote_part_after_a_crash() {
    let mut fixture = filled(tiered_config());
    let (local_start, now) = (delete_copied(&mut fixture, 50), fixture.now);
    let config = Arc::new(small_config());
    fixture.config = Arc::clone(&config);
    fixture.log().set_config(config).unwrap();
    for start in [local_start, Offset(150)] {
        fixture.log().advance_log_start(start, now).unwrap();
    }
    fixture.crash_process();
    fixture.open();
    let log = fixture.log();
    assert_eq!(log.log_start_offset(), log.local_start_offset());
}

#[test]
fn truncation_keeps_the_remote_part_unless_it_cuts_into_it() {
    let mut fixture = filled(tiered_config());
    let (local_start, now) = (delete_copied(&mut fixture, 150), fixture.now);
    fixture.log().truncate_to(local_start, now).unwrap();
    assert_eq!(fixture.log().log_start_offset(), Offset(0));
    assert_eq!(fixture.log().log_end_offset(), local_start);
    assert_eq!(epoch_at(&mut fixture, 0), Some(0));
    fixture.log().truncate_to(Offset(100), now).unwrap();
    assert_eq!(fixture.log().log_end_offset(), Offset(0));
}

fn remote_state() -> RemoteState {
    let mut fixture = Fixture::new(small_config());
    let (batch, now) = (producer_batch(0, 7), fixture.now);
    let log = fixture.log();
    log.append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(1), now)
        .unwrap();
    let producers: Producers = log.producers().unwrap().clone();
    let mut epochs = LeaderEpochs::new();
    epochs.assign(LeaderEpoch(4), Offset(0));
    epochs.assign(LeaderEpoch(6), Offset(700));
    RemoteState {
        offsets: Offset(10)..Offset(1000),
        epochs,
        producers,
    }
}

#[test]
fn rebuild_is_atomic_at_every_crash_point() {
    for changes in 0.. {
        let mut fixture = filled(tiered_config());
        fixture.close_clean();
        let disk = CrashingDisk::new(fixture.disk.clone());
        let files = Arc::new(FileCache::new(Arc::new(disk.clone()), 8));
        let identity = ClusterIdentity {
            cluster_id: Some("cluster".into()),
            node_id: BrokerId(1),
        };
        let directory = LogDirectory::open(
            files,
            &CountingEntropy::default(),
            Path::new(ROOT),
            &identity,
        );
        fixture.try_open_log(directory.unwrap()).unwrap();
        disk.crash_after(changes);
        let now = fixture.now;
        let is_done = fixture
            .log()
            .start_after_remote(remote_state(), now)
            .is_ok();
        fixture.crash_machine(&mut Rng::new(changes));
        fixture.open();
        if is_done || fixture.log().log_end_offset() > Offset(180) {
            let log = fixture.log();
            assert_eq!(
                log.log_start_offset()..log.local_start_offset(),
                Offset(10)..Offset(1000)
            );
            assert!(log.producers().unwrap().get(ProducerId(7)).is_some());
            assert_eq!(
                [10, 999].map(|it| epoch_at(&mut fixture, it)),
                [Some(4), Some(6)]
            );
        }
        if is_done {
            assert!(changes > 10);
            return;
        }
    }
}

#[test]
fn lost_epochs_of_the_remote_part_can_be_prepended() {
    let mut fixture = filled(tiered_config());
    let history = fixture.log().epochs().unwrap().clone();
    delete_copied(&mut fixture, 150);
    fixture.close_clean();
    fixture
        .disk
        .set_content(&log_path().join("leader-epoch-checkpoint"), Vec::new());
    fixture.open();
    assert_eq!(epoch_at(&mut fixture, 120), None);
    fixture
        .log()
        .prepend_epochs(&history, Offset::ZERO)
        .unwrap();
    assert_eq!(fixture.log().epochs().unwrap(), &history);
}

#[test]
fn export_rejects_corruption_in_any_byte() {
    let mut fixture = filled(tiered_config());
    let now = fixture.now;
    let segment = fixture
        .log()
        .sealed_segment_at(Offset(0), now)
        .unwrap()
        .unwrap();
    let export = fixture.log().export_segment(&segment).unwrap();
    let path = segment_path(0, "log");
    let (intact, mut visited) = (fixture.disk.content(&path), Vec::new());
    export.verify(|it| visited.extend_from_slice(it)).unwrap();
    assert_eq!(visited, intact);
    for position in 0..intact.len() {
        let mut corrupt = intact.clone();
        corrupt[position] ^= 1;
        fixture.disk.set_content(&path, corrupt);
        let verified = export.verify(|_| ());
        assert!(
            matches!(verified, Err(LogError::Corrupt { .. })),
            "byte {position}"
        );
    }
    assert!(fixture.log().is_unchanged_since(&export));
    let now = fixture.now;
    fixture.log().truncate_to(Offset(170), now).unwrap();
    assert!(!fixture.log().is_unchanged_since(&export));
}

#[test]
fn gap_at_the_start_belongs_to_the_first_epoch() {
    let mut fixture = Fixture::new(LogConfig {
        compacted: true,
        ..tiered_config()
    });
    let (first, now) = (batch(0, &["survivor"], 1000), fixture.now);
    let first = first.with_header(first.header_for_append(Offset(205), LeaderEpoch(2)));
    fixture.log().append_as_follower(&[first], now).unwrap();
    assert_eq!(epoch_at(&mut fixture, 0), None);
    let history = fixture.log().epoch_history().unwrap();
    assert_eq!(history.epoch_for_offset(Offset(0)), Some(LeaderEpoch(2)));
}

#[test]
fn oldest_local_segment_is_lost_if_it_was_removed_by_hand() {
    let mut fixture = filled(tiered_config());
    let local_start = delete_copied(&mut fixture, 100);
    fixture.restart_clean();
    assert_eq!(fixture.recovery.missing_offsets, None);
    fixture.close_clean();
    for suffix in ["log", "index", "timeindex"] {
        let path = log_path().join(format!("{:020}.{suffix}", local_start.0));
        environment::Disk::remove_file(&fixture.disk, &path).unwrap();
    }
    fixture.open();
    let lost = local_start..fixture.log().local_start_offset();
    assert_eq!(fixture.recovery.missing_offsets, Some(lost));
}

/// Lists a remote segment with the ID `n` for each offset `n`.
fn list_remote(fixture: &mut Fixture, offsets: std::ops::Range<i64>) {
    let segments = offsets.map(|it| (Uuid::from_u128(it as u128), Offset(it)..=Offset(it)));
    let file = fixture.log().list_remote_segments(segments.collect());
    if let Some(file) = file.expect("a working disk") {
        file.sync_data().expect("a working disk");
    }
}

fn count_remote(fixture: &mut Fixture) -> usize {
    let listed = fixture.log().remote_segments();
    listed.expect("a working disk").len()
}

#[test]
fn list_of_remote_segments_continues_after_an_incomplete_entry() {
    let fixture = &mut filled(tiered_config());
    list_remote(fixture, 1..4);
    fixture.close_clean();
    let path = log_path().join("remote-segments");
    let file = fixture.disk.open(&path, OpenMode::ReadWrite).unwrap();
    file.set_len(file.len().unwrap() - 1).unwrap();
    fixture.open();
    assert_eq!(count_remote(fixture), 2);
    list_remote(fixture, 3..6);
    fixture.restart_clean();
    assert_eq!(count_remote(fixture), 5);
}

#[test]
fn list_of_remote_segments_drops_expired_entries() {
    let fixture = &mut Fixture::new(tiered_config());
    let now = fixture.now;
    let log = fixture.log();
    log.truncate_fully_and_start_at(Offset(1_500), now).unwrap();
    list_remote(fixture, 1..1_601);
    fixture.restart_clean();
    assert_eq!(count_remote(fixture), 101);
}

#[test]
fn list_of_remote_segments_is_saved_once_the_disk_has_space() {
    let fixture = &mut filled(tiered_config());
    fixture.disk.limit_space(Some(0));
    list_remote(fixture, 1..4);
    assert_eq!(count_remote(fixture), 3);
    fixture.disk.limit_space(None);
    list_remote(fixture, 4..5);
    fixture.restart_clean();
    assert_eq!(count_remote(fixture), 4);
}

#[test]
fn truncated_log_forgets_the_copies_of_the_removed_records() {
    let fixture = &mut filled(tiered_config());
    list_remote(fixture, 1..9);
    let now = fixture.now;
    fixture.log().truncate_to(Offset(6), now).unwrap();
    fixture.restart_clean();
    assert_eq!(count_remote(fixture), 5);
    let state = remote_state();
    fixture.log().start_after_remote(state, now).unwrap();
    assert_eq!(count_remote(fixture), 0);
}
