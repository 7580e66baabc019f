//! Files that are removed by hand, and how they differ from deleted segments.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use environment::Disk as _;
use partition_log::LogConfig;
use types::Offset;

use crate::support::scrubbing::*;
use crate::support::*;

pub(crate) fn remove_files(fixture: &Fixture, pattern: &str) {
    for name in fixture.disk.file_names(&log_path()) {
        if name.contains(pattern) {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
    }
}

#[test]
fn any_missing_segment_keeps_its_offsets_across_restarts() {
    let mut intact = flushed_log(40);
    for base in segment_bases(&intact) {
        let (mut fixture, now) = (flushed_log(40), intact.now);
        let pattern = format!("{base:020}.");
        remove_files(&fixture, &pattern);
        let lost = fixture.log().isolate_missing_files(now).unwrap();
        assert_eq!(lost[0].start, Offset(base));
        for restart in 0..3 {
            match restart {
                0 => fixture.crash_process(),
                1 => fixture.crash_machine(&mut Rng::new(1)),
                _ => {
                    fixture.close_clean();
                    remove_files(&fixture, &pattern);
                }
            }
            fixture.open();
            assert_eq!(fixture.log().corrupt_ranges(), lost, "{base}, {restart}");
        }
        repair_all(&mut fixture, &mut intact, 3);
        assert_eq!(fixture.values(), intact.values());
        assert_eq!(
            fixture.log().epochs().unwrap(),
            intact.log().epochs().unwrap()
        );
    }
}

#[test]
fn missing_log_directory_is_a_disk_failure() {
    let mut fixture = flushed_log(4);
    let now = fixture.now;
    fixture.disk.remove_dir_all(ROOT.as_ref()).unwrap();
    assert!(
        fixture
            .log()
            .isolate_missing_files(now)
            .unwrap_err()
            .is_disk_failure()
    );
    assert!(!fixture.disk.exists(&log_path()));
}

#[test]
fn segments_deleted_after_last_checkpoint_are_neither_missing_nor_remote() {
    for tiered in [false, true] {
        let mut fixture = flushed_log(40);
        let (start, now) = (Offset(segment_bases(&fixture)[2]), fixture.now);
        fixture.directory().write_checkpoints().unwrap();
        fixture.log().advance_log_start(start, now).unwrap();
        remove_files(&fixture, ".deleted");
        fixture.crash_process();
        fixture.config = Arc::new(LogConfig {
            tiered,
            ..small_config()
        });
        fixture.open();
        assert_eq!(fixture.recovery.missing_offsets, None);
        assert_eq!(fixture.log().log_start_offset(), start);
    }
}

#[test]
fn segments_deleted_by_kafka_or_earlier_release_are_not_missing() {
    for is_kafka in [false, true] {
        let mut fixture = flushed_log(40);
        let (start, now) = (Offset(segment_bases(&fixture)[2]), fixture.now);
        fixture.log().advance_log_start(start, now).unwrap();
        remove_files(&fixture, ".start");
        if is_kafka {
            fixture.close_clean();
            remove_files(&fixture, ".deleted");
            let checkpoint = format!("{ROOT}/log-start-offset-checkpoint");
            fixture
                .disk
                .set_content(checkpoint.as_ref(), b"0\n0\n".to_vec());
        }
        for _ in 0..2 {
            fixture.crash_process();
            fixture.open();
            assert_eq!(fixture.log().log_start_offset(), start);
        }
    }
}

#[test]
fn missing_segment_expires_with_the_next_one() {
    let by_time = LogConfig {
        retention_ms: Some(Duration::from_secs(100)),
        ..small_config()
    };
    let by_size = LogConfig {
        retention_bytes: Some(1),
        ..small_config()
    };
    for config in [by_time, by_size] {
        let mut fixture = flushed_log(40);
        fixture.close_clean();
        remove_files(&fixture, "000.");
        fixture.now.wall.0 += 200_000;
        fixture.open();
        let (now, log) = (fixture.now, fixture.log());
        log.enforce_retention(Offset(80), now).unwrap();
        assert_eq!(log.log_start_offset(), Offset::ZERO);
        log.set_config(Arc::new(config)).unwrap();
        log.enforce_retention(Offset(80), now).unwrap();
        assert_eq!(log.corrupt_ranges(), []);
    }
}

#[test]
fn truncation_of_log_without_segments_keeps_start_offset() {
    let mut fixture = flushed_log(40);
    fixture.close_clean();
    remove_files(&fixture, "000");
    fixture.open();
    let now = fixture.now;
    assert_eq!(fixture.log().log_end_offset(), Offset(80));
    fixture.log().truncate_to(Offset(10), now).unwrap();
    assert_eq!(fixture.log().log_start_offset(), Offset::ZERO);
}

#[test]
fn listed_segment_is_lost_unless_another_program_may_have_compacted_it() {
    for (compacted, was_opened) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut fixture = flushed_log(40);
        let bases = segment_bases(&fixture);
        fixture.close_clean();
        remove_files(&fixture, &format!("{:020}.", bases[1]));
        if was_opened {
            remove_files(&fixture, ".deleted");
        }
        Arc::make_mut(&mut fixture.config).compacted = compacted;
        fixture.open();
        let lost = (!was_opened || !compacted).then_some(Offset(bases[1])..Offset(bases[2]));
        assert_eq!(fixture.log().corrupt_ranges(), lost.as_slice());
    }
}

#[test]
fn oldest_segments_are_lost_if_all_other_files_are_removed_too() {
    let mut fixture = flushed_log(40);
    let active = *segment_bases(&fixture).last().unwrap();
    fixture.close_clean();
    for name in fixture.disk.file_names(&log_path()) {
        if name != format!("{active:020}.log") {
            fixture.disk.remove_file(&log_path().join(name)).unwrap();
        }
    }
    fixture.open();
    assert_eq!(fixture.log().log_start_offset(), Offset::ZERO);
    assert_eq!(
        fixture.recovery.missing_offsets,
        Some(Offset::ZERO..Offset(active))
    );
}

#[test]
fn missing_segment_is_readable_once_it_is_put_back() {
    for is_running in [true, false] {
        let mut fixture = flushed_log(40);
        let (values, now) = (fixture.values(), fixture.now);
        let path = log_path().join(format!("{:020}.log", segment_bases(&fixture)[1]));
        let content = fixture.disk.read(&path).unwrap();
        if is_running {
            fixture.disk.remove_file(&path).unwrap();
            fixture.log().isolate_missing_files(now).unwrap();
            fixture.close_clean();
            remove_files(&fixture, "segment-list");
        } else {
            fixture.close_clean();
            fixture.disk.remove_file(&path).unwrap();
            fixture.open();
            fixture.close_clean();
        }
        fixture.disk.write_atomically(&path, &content).unwrap();
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges(), []);
        assert_eq!(fixture.values(), values);
    }
}

#[test]
fn newest_segment_that_replaces_an_empty_one_keeps_its_epochs() {
    let mut fixture = flushed_log(40);
    let (base, now) = (*segment_bases(&fixture).last().unwrap(), fixture.now);
    let path = log_path().join(format!("{base:020}.log"));
    let content = fixture.disk.content(&path);
    let epochs = fixture.log().epochs().unwrap().clone();
    fixture.log().truncate_to(Offset(base), now).unwrap();
    fixture.log().assign_epoch(types::LeaderEpoch(99)).unwrap();
    fixture.close_clean();
    fixture.disk.set_content(&path, content);
    fixture.open();
    assert_eq!(fixture.log().epochs().unwrap(), &epochs);
}

#[test]
fn empty_segment_after_missing_records_is_not_duplicated() {
    let mut fixture = flushed_log(40);
    let (bases, now) = (segment_bases(&fixture), fixture.now);
    fixture.log().truncate_to(Offset(bases[2]), now).unwrap();
    remove_files(&fixture, &format!("{:020}.", bases[1]));
    fixture.log().isolate_missing_files(now).unwrap();
    fixture.close_clean();
    fixture
        .disk
        .write_atomically(&log_path().join(format!("{:020}.log", bases[2])), &[])
        .unwrap();
    fixture.open();
    fixture.append(9, &["value"]);
    assert_eq!(fixture.log().segment_count(), 3);
}

#[test]
fn reinstated_log_is_recovered() {
    let mut fixture = flushed_log(40);
    fixture.directory().write_checkpoints().unwrap();
    fixture.append(9, &["unflushed"]);
    let (epoch, end_offset) = (types::LeaderEpoch(9), fixture.log().log_end_offset());
    let (now, end) = (fixture.now, log_state::EpochEnd { epoch, end_offset });
    let removal = partition_log::PendingRemoval {
        end,
        committed: end,
        last_batch_crc: None,
        is_pinned: false,
        was_compacted: false,
        required_start: None,
    };
    fixture.log().mark_removed(removal, now).unwrap();
    let directory = fixture.directory.take().unwrap();
    fixture.try_open_log(directory).unwrap();
    // Only the unflushed records are scanned, and a machine crash may have torn them.
    assert_eq!(fixture.recovery.flushed_end, Some(Offset(80)));
    assert_eq!(
        fixture
            .log()
            .epochs()
            .unwrap()
            .epoch_for_offset(Offset(end_offset.0 - 1)),
        Some(epoch)
    );
}

#[test]
fn truncation_during_scrub_is_no_disk_failure() {
    let mut fixture = flushed_log(40);
    let slice = fixture.log().begin_scrub(None, 700).unwrap().unwrap();
    fixture
        .disk
        .has_short_reads
        .store(true, std::sync::atomic::Ordering::Relaxed);
    environment::Job::run(&slice).unwrap();
    assert_eq!(
        fixture
            .log()
            .finish_scrub(&slice)
            .unwrap()
            .new_corrupt_offsets,
        None
    );
}

#[test]
fn removed_segment_list_is_written_again_at_shutdown() {
    let mut fixture = flushed_log(40);
    remove_files(&fixture, ".deleted");
    fixture.close_clean();
    assert!(
        fixture
            .disk
            .exists(&log_path().join("segment-list.deleted"))
    );
}

#[test]
fn shortened_active_segment_is_noticed_after_clean_shutdown() {
    let mut fixture = flushed_log(40);
    let path = segment_path(*segment_bases(&fixture).last().unwrap(), "log");
    let older = fixture.disk.content(&path);
    fixture.append(3, &["last"]);
    fixture.close_clean();
    fixture.disk.set_content(&path, older);
    fixture.open();
    assert!(fixture.log().is_missing(Offset(80)));
}

#[test]
fn corrupt_segment_that_is_removed_is_repaired_as_a_whole() {
    let (mut fixture, mut intact) = (flushed_log(40), flushed_log(40));
    let path = segment_path(segment_bases(&fixture)[1], "log");
    let mut content = fixture.disk.content(&path);
    content[70] ^= 1;
    fixture.disk.set_content(&path, content);
    scrub(&mut fixture, 1 << 20);
    fixture.close_clean();
    fixture.disk.remove_file(&path).unwrap();
    fixture.open();
    repair_all(&mut fixture, &mut intact, 5);
    assert_eq!(fixture.values(), intact.values());
}

#[test]
fn interrupted_start_does_not_hide_a_removed_log() {
    for opens in 0.. {
        let mut fixture = flushed_log(4);
        fixture.close_clean();
        fixture.disk.remove_dir_all(&log_path()).unwrap();
        let (directory, disk) = (fixture.open_directory(), fixture.disk.clone());
        disk.opens_max
            .store(disk.open_count() + opens, Ordering::Relaxed);
        let is_complete = fixture.try_open_log(directory).is_ok();
        disk.opens_max.store(0, Ordering::Relaxed);
        for _ in 0..2 {
            fixture.crash_process();
            fixture.open();
            assert!(fixture.log().has_lost_files(), "{opens}");
        }
        if is_complete {
            break;
        }
    }
}

#[test]
fn directory_without_files_is_not_a_log() {
    let mut fixture = Fixture::new(small_config());
    fixture.crash_process();
    fixture.disk.create_dir_all(&log_path()).unwrap();
    fixture.open();
    assert!(!fixture.log().exists());
    let now = fixture.now;
    fixture.log().delete(now).unwrap();
    assert!(!fixture.disk.exists(&log_path()));
}

#[test]
fn segment_that_is_being_overwritten_is_not_truncated() {
    let mut fixture = flushed_log(40);
    let (path, now, values) = (segment_path(0, "log"), fixture.now, fixture.values());
    let content = fixture.disk.content(&path);
    let (head, tail) = content.split_at(content.len() - 10);
    let file = fixture
        .disk
        .open(&path, environment::OpenMode::Truncate)
        .unwrap();
    file.write_all_at(&[head], 0).unwrap();
    fixture.log().isolate_missing_files(now).unwrap();
    file.write_all_at(&[tail], head.len() as u64).unwrap();
    fixture.restart_clean();
    assert_eq!(fixture.values(), values);
}

#[test]
fn segment_that_ends_inside_a_batch_is_repaired() {
    let mut intact = flushed_log(40);
    for base in segment_bases(&intact) {
        for restart in [|_: &mut Fixture| {}, Fixture::restart_clean] {
            let (mut fixture, path) = (flushed_log(40), segment_path(base, "log"));
            let content = fixture.disk.content(&path);
            fixture
                .disk
                .set_content(&path, content[..content.len() - 10].to_vec());
            fixture.log().isolate_missing_files(intact.now).unwrap();
            restart(&mut fixture);
            repair_with_widening(&mut fixture, &mut intact, (0, 0, 0));
            assert_eq!(fixture.disk.content(&path), content);
        }
    }
}

#[test]
fn append_does_not_fill_a_shortened_segment_with_zeros() {
    let (mut fixture, path) = (Fixture::new(small_config()), segment_path(0, "log"));
    fixture.append(0, &["a"]);
    let content = fixture.disk.content(&path);
    fixture.append(0, &["b"]);
    fixture.disk.set_content(&path, content.clone());
    assert!(fixture.try_append(0, &["c"]).unwrap_err().is_missing_file());
    assert_eq!(fixture.disk.content(&path), content);
}

#[test]
fn hole_between_the_appends_of_a_follower_is_found() {
    fn follow(fixture: &mut Fixture) {
        let (end, now) = (fixture.log().log_end_offset(), fixture.now);
        fixture
            .log()
            .append_as_follower(&[batch(end.0, &["a"], now.wall.0)], now)
            .unwrap();
    }
    let endings: [fn(&mut Fixture); 6] = [
        |it| assert!(it.log().check_for_hole()),
        |it| {
            it.now.instant = it.now.instant + std::time::Duration::from_secs(1);
            follow(it);
        },
        |it| fill(it, 40),
        |it| it.log().assign_epoch(types::LeaderEpoch(9)).unwrap(),
        |it| {
            fill(it, 40);
            it.restart_clean();
        },
        Fixture::restart_clean,
    ];
    for (index, end) in endings.into_iter().enumerate() {
        let mut fixture = Fixture::new(small_config());
        follow(&mut fixture);
        fixture
            .disk
            .set_content(&segment_path(0, "log"), Vec::new());
        follow(&mut fixture);
        end(&mut fixture);
        assert!(
            fixture.log().is_suspect() || !fixture.log().corrupt_ranges().is_empty(),
            "{index}"
        );
    }
}

#[test]
fn log_that_is_emptied_inside_a_corrupt_range_is_intact() {
    let mut fixture = flushed_log(40);
    let now = fixture.now;
    fixture.disk.remove_file(&segment_path(0, "log")).unwrap();
    fixture.log().isolate_missing_files(now).unwrap();
    assert!(fixture.log().is_missing(Offset(1)));
    (fixture.log().truncate_fully_and_start_at(Offset(1), now)).unwrap();
    assert_eq!(fixture.log().corrupt_ranges(), []);
}

#[test]
fn roll_keeps_a_segment_that_was_put_back() {
    let (mut fixture, path) = (Fixture::new(small_config()), segment_path(1, "log"));
    let large = "x".repeat(small_config().segment_bytes as usize - 100);
    fixture.append(0, &[&large]);
    let returned = batch(1, &["a"], 0).bytes().to_vec();
    fixture.disk.set_content(&path, returned.clone());
    // Unlike a leader, a follower does not check the length of the file before it writes.
    let mut leader = Fixture::new(small_config());
    leader.append(0, &[&large]);
    leader.append(0, &["b"]);
    let (batches, now) = (read_batches(&mut leader, Offset(1), Offset(2)), fixture.now);
    let error = fixture.log().append_as_follower(&batches, now).unwrap_err();
    assert!(
        matches!(error, partition_log::LogError::Frozen(_)),
        "{error}"
    );
    assert_eq!(fixture.disk.content(&path), returned);
}

#[test]
fn first_append_keeps_a_segment_that_was_put_back() {
    let (mut fixture, path) = (Fixture::new(small_config()), segment_path(0, "log"));
    fixture.log().ensure_directory().unwrap();
    fixture
        .disk
        .write_atomically(&path, batch(0, &["a"], 0).bytes())
        .unwrap();
    let error = fixture.try_append(0, &["b"]).unwrap_err();
    assert!(error.to_string().contains("restart it"), "{error}");
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.values(), [(0, "a".to_owned())]);
}
