//! Appending, reading, cutting and dropping, on a disk in memory.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::support::*;
use partition_log::{
    DeletionCause, FlushScope, LeaderBatch, LogConfig, LogError, ReadRequest, Restart,
};
use types::{
    BrokerEpoch, ControllerEpoch, Instant, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId,
};

fn read_to_end(from: i64) -> ReadRequest {
    ReadRequest {
        from: Offset(from),
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    }
}

fn fill(fixture: &mut Fixture, batches: usize) {
    for number in 0..batches {
        let (first, second) = (
            format!("a{number}-{}", "x".repeat(60)),
            format!("b{number}"),
        );
        fixture.append(0, &[&first, &second]);
    }
}

#[test]
fn log_has_no_directory_before_first_append() {
    let mut fixture = Fixture::new(small_config());
    assert!(
        !fixture
            .disk
            .names(Path::new(ROOT))
            .contains(&"orders-0".to_owned())
    );
    let outcome = fixture.log().read(&read_to_end(0)).unwrap();
    assert!(outcome.records.is_empty() && outcome.reached_end);
    fixture.append(0, &["one"]);
    let names = fixture.disk.names(&log_path());
    assert_eq!(names, ["00000000000000000000.log", "partition.metadata"]);
}

#[test]
fn appended_records_are_readable_from_every_offset() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 60);
    assert!(fixture.log().segment_count() > 3);
    let all = fixture.values();
    assert_eq!(all.len(), 120);
    assert!(
        all.iter()
            .enumerate()
            .all(|(place, (offset, _))| place as i64 == *offset)
    );
    for from in 0..120 {
        assert_eq!(
            fixture.values_in(from, 120),
            all[from as usize..],
            "from {from}"
        );
    }
}

#[test]
fn read_returns_whole_batches_within_size_limit() {
    let mut fixture = Fixture::new(LogConfig {
        segment_bytes: 1 << 20,
        ..small_config()
    });
    fill(&mut fixture, 40);
    let one = fixture
        .log()
        .header_at(Offset(0))
        .unwrap()
        .unwrap()
        .size_in_bytes() as u64;
    for batches in 1..20_u64 {
        for extra in [0, 1, one / 2] {
            let request = ReadRequest {
                from: Offset(11),
                up_to: Offset::MAX,
                bytes_max: batches * one + extra,
                at_least_one: false,
            };
            let outcome = fixture.log().read(&request).unwrap();
            assert_eq!(
                outcome.first_offset,
                Offset(10),
                "the batch that contains the offset comes whole"
            );
            assert!(outcome.records.len() <= request.bytes_max);
            let values = decode(outcome.records.into_bytes().unwrap());
            assert_eq!(values.len() as i64, outcome.next_offset.0 - 10);
            assert!(values.len() as u64 >= 2 * (batches - 1), "{batches}");
        }
    }
    let tight = ReadRequest {
        bytes_max: 1,
        ..read_to_end(10)
    };
    assert_eq!(fixture.log().read(&tight).unwrap().next_offset, Offset(12));
    let none = ReadRequest {
        at_least_one: false,
        ..tight
    };
    assert!(fixture.log().read(&none).unwrap().records.is_empty());
}

#[test]
fn read_stops_at_high_watermark() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 30);
    for up_to in (0..=60).step_by(2) {
        let values = fixture.values_in(0, up_to);
        assert_eq!(values.len() as i64, up_to);
    }
    let request = ReadRequest {
        up_to: Offset(4),
        ..read_to_end(8)
    };
    assert!(fixture.log().read(&request).unwrap().records.is_empty());
    for outside in [-1, 61] {
        let error = fixture.log().read(&read_to_end(outside)).unwrap_err();
        assert!(matches!(error, LogError::OutOfRange { .. }), "{error}");
    }
}

#[test]
fn follower_segments_are_identical_to_leader_segments() {
    let mut leader = Fixture::new(small_config());
    fill(&mut leader, 30);
    let mut follower = Fixture::new(small_config());
    while follower.log().log_end_offset() < leader.log().log_end_offset() {
        let from = follower.log().log_end_offset().0;
        let request = ReadRequest {
            bytes_max: 500,
            ..read_to_end(from)
        };
        let bytes = leader
            .log()
            .read(&request)
            .unwrap()
            .records
            .into_bytes()
            .unwrap();
        let batches: Vec<_> = records::Batch::split(bytes).map(Result::unwrap).collect();
        let now = follower.now;
        follower.log().append_as_follower(&batches, now).unwrap();
    }
    let segments: Vec<_> = leader
        .disk
        .names(&log_path())
        .into_iter()
        .filter(|name| name.ends_with(".log"))
        .collect();
    assert!(segments.len() > 2);
    for segment in segments {
        let path = log_path().join(&segment);
        assert_eq!(
            leader.disk.content(&path),
            follower.disk.content(&path),
            "{segment}"
        );
    }
    let again = batch(4, &["late"], 0);
    let now = follower.now;
    let error = follower
        .log()
        .append_as_follower(&[again], now)
        .unwrap_err();
    assert!(matches!(error, LogError::NotContiguous { .. }), "{error}");
}

#[test]
fn leader_append_sets_offset_epoch_and_timestamp() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(0, &["one"]);
    let sent = batch(0, &["two", "three"], 5);
    let validated = records::Validated {
        max_timestamp: Timestamp(77),
        timestamp_type: records::TimestampType::LogAppendTime,
    };
    let now = fixture.now;
    let appended = fixture
        .log()
        .append_as_leader(
            &[LeaderBatch {
                batch: &sent,
                validated,
            }],
            LeaderEpoch(3),
            now,
        )
        .unwrap();
    assert_eq!(
        (appended.first_offset, appended.last_offset),
        (Offset(1), Offset(2))
    );
    assert_eq!(appended.log_append_time, Some(Timestamp(77)));
    let header = fixture.log().header_at(Offset(2)).unwrap().unwrap();
    assert_eq!(
        (header.base_offset, header.leader_epoch),
        (Offset(1), LeaderEpoch(3))
    );
    assert_eq!(header.max_timestamp, Timestamp(77));
    assert_eq!(fixture.values().len(), 3, "the CRC is still valid");
    let epochs = fixture.log().epochs().unwrap();
    assert_eq!(epochs.epoch_for_offset(Offset(0)), Some(LeaderEpoch(0)));
    assert_eq!(epochs.epoch_for_offset(Offset(1)), Some(LeaderEpoch(3)));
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

#[test]
fn advancing_log_start_deletes_segments_and_survives_restart() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 60);
    let (now, before) = (fixture.now, fixture.log().segment_count());
    fixture.log().advance_log_start(Offset(51), now).unwrap();
    assert_eq!(fixture.log().log_start_offset(), Offset(51));
    assert_eq!(fixture.log().segment_count(), before - 1);
    assert!(fixture.log().read(&read_to_end(50)).is_err());
    let deleted = |fixture: &Fixture| {
        fixture
            .disk
            .names(&log_path())
            .iter()
            .filter(|n| n.ends_with(".deleted"))
            .count()
    };
    assert!(deleted(&fixture) > 0);
    let due = fixture
        .log()
        .take_removal(now.instant)
        .run()
        .unwrap()
        .unwrap();
    fixture.log().take_removal(due).run().unwrap();
    assert_eq!(deleted(&fixture), 0);
    fixture.restart_clean();
    assert_eq!(fixture.log().log_start_offset(), Offset(51));
    assert_eq!(
        fixture
            .log()
            .epochs()
            .unwrap()
            .earliest()
            .unwrap()
            .start_offset,
        Offset(51)
    );
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.log().log_start_offset(), Offset(51));
}

#[test]
fn retention_by_size_and_time_stops_at_high_watermark() {
    let config = LogConfig {
        retention_bytes: Some(4000),
        retention_ms: None,
        ..small_config()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 100);
    let now = fixture.now;
    assert_eq!(
        fixture
            .log()
            .enforce_retention(Offset(10), now)
            .unwrap()
            .dropped_segments,
        0
    );
    let dropped = fixture.log().enforce_retention(Offset(200), now).unwrap();
    assert!(dropped.dropped_segments > 3);
    let size = fixture.log().size_bytes();
    assert!((4000..6000).contains(&size), "{size}");

    let config = LogConfig {
        retention_ms: Some(Duration::from_secs(60)),
        ..small_config()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 20);
    for second in 1..=61 {
        fixture.now.instant = fixture.now.instant + Duration::from_secs(1);
        fixture.now.wall.0 += 1000;
        let now = fixture.now;
        let dropped = fixture
            .log()
            .enforce_retention(Offset(40), now)
            .unwrap()
            .dropped_segments;
        assert_eq!(dropped > 0, second == 61, "{second}");
    }
    assert_eq!(
        fixture.log().size_bytes(),
        0,
        "the last segment expired too"
    );
    assert_eq!(fixture.log().log_start_offset(), Offset(40));
    fixture.append(0, &["next"]);
    assert_eq!(fixture.values(), [(40, "next".to_owned())]);
}

#[test]
fn segment_rolls_on_age_or_full_index() {
    let config = LogConfig {
        segment_ms: Duration::from_secs(10),
        ..LogConfig::default()
    };
    let mut fixture = Fixture::new(config);
    fixture.append(0, &["a"]);
    fixture.now.wall.0 += 10_000;
    fixture.append(0, &["b"]);
    assert_eq!(fixture.log().segment_count(), 1);
    fixture.now.wall.0 += 1;
    assert!(fixture.append(0, &["c"]).rolled);

    let config = LogConfig {
        segment_index_bytes: 80,
        index_interval_bytes: 1,
        ..LogConfig::default()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 30);
    assert!(fixture.log().segment_count() > 2);
    assert_eq!(fixture.values().len(), 60);
}

#[test]
fn timestamp_lookup_returns_first_matching_offset() {
    let mut fixture = Fixture::new(small_config());
    for number in 0..50 {
        fixture.now.wall = Timestamp(1000 + 10 * number);
        fixture.append(0, &[&format!("{number}-{}", "x".repeat(100))]);
    }
    for target in 990..1500 {
        let found = fixture
            .log()
            .offset_for_timestamp(Timestamp(target))
            .unwrap();
        let expected = if target <= 1000 {
            0
        } else {
            (target - 1000 + 9) / 10
        };
        assert_eq!(
            found.map(|found| found.offset.0),
            (expected < 50).then_some(expected),
            "{target}"
        );
    }
    let latest = fixture.log().offset_of_max_timestamp().unwrap().unwrap();
    assert_eq!(
        (latest.offset, latest.timestamp),
        (Offset(49), Timestamp(1490))
    );
    fixture.now.wall = Timestamp(1200);
    fixture.append(0, &["early"]);
    assert_eq!(
        fixture
            .log()
            .offset_of_max_timestamp()
            .unwrap()
            .unwrap()
            .offset,
        Offset(49)
    );
    fixture.restart_clean();
    assert_eq!(
        fixture
            .log()
            .offset_of_max_timestamp()
            .unwrap()
            .unwrap()
            .offset,
        Offset(49)
    );
    assert_eq!(
        fixture
            .log()
            .offset_for_timestamp(Timestamp(1201))
            .unwrap()
            .unwrap()
            .offset,
        Offset(21)
    );
}

#[test]
fn read_reports_earlier_send_failure() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 5);
    let has_failed = &fixture.disk.has_read_failure;
    has_failed.store(true, std::sync::atomic::Ordering::Relaxed);
    let error = fixture.log().read(&read_to_end(0)).unwrap_err();
    assert!(error.is_disk_failure(), "{error}");
}

#[test]
fn append_on_full_disk_is_rolled_back() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 5);
    let before = (
        fixture.values(),
        fixture.disk.content(&segment_path(0, "log")),
    );
    let big: Vec<_> = (0..8)
        .map(|n| batch(0, &[&format!("{n}{}", "y".repeat(300))], 5))
        .collect();
    let big: Vec<_> = big.iter().map(LeaderBatch::trusted).collect();
    for space in (0..3000).step_by(37) {
        fixture.disk.limit_space(Some(space));
        let now = fixture.now;
        let error = fixture
            .log()
            .append_as_leader(&big, LeaderEpoch(0), now)
            .map(|_| ());
        if let Err(error) = error {
            assert!(matches!(error, LogError::DiskFull { .. }), "{error}");
            fixture.disk.limit_space(None);
            assert_eq!(fixture.values(), before.0, "{space}");
            assert_eq!(
                fixture.disk.content(&segment_path(0, "log")),
                before.1,
                "{space}"
            );
        } else {
            assert!(space > 2400);
            break;
        }
    }
}

#[test]
fn truncation_during_flush_limits_recovery_point() {
    let config = LogConfig {
        flush_messages: Some(1),
        ..small_config()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 5);
    let now = fixture.now;
    assert_eq!(fixture.log().flush_due(now.instant), Some(FlushScope::All));
    let flush = fixture.log().begin_flush(FlushScope::All).unwrap().unwrap();
    assert_eq!(fixture.log().flush_due(now.instant), None);
    assert!(
        fixture
            .log()
            .begin_flush(FlushScope::All)
            .unwrap()
            .is_none()
    );
    fixture.log().truncate_to(Offset(4), now).unwrap();
    fill(&mut fixture, 5);
    fixture.log().finish_flush(flush.up_to);
    assert_eq!(
        fixture.log().flushed_end(),
        Offset(0),
        "records appended after the truncation are not flushed"
    );
    fixture.flush();
    assert_eq!(fixture.log().flushed_end(), Offset(14));
    assert_eq!(fixture.log().flush_due(now.instant), None);
}

#[test]
fn rolled_segment_is_due_for_flush() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 5);
    let instant = fixture.now.instant;
    assert_eq!(fixture.log().flush_due(instant), None);
    fill(&mut fixture, 15);
    assert_eq!(fixture.log().flush_due(instant), Some(FlushScope::Sealed));
    let flush = fixture
        .log()
        .begin_flush(FlushScope::Sealed)
        .unwrap()
        .unwrap();
    fixture.log().finish_flush(flush.up_to);
    let base = fixture.log().active_segment_base();
    assert_eq!(fixture.log().recovery_point(), base);
}

#[test]
fn deleted_log_is_removed_later_and_successor_starts_empty() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 40);
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(30), now).unwrap();
    fixture.flush();
    fixture.directory().write_checkpoints().unwrap();
    fixture.log().delete(now.instant).unwrap();
    assert!(!fixture.log().exists());
    assert_eq!(fixture.log().log_end_offset(), Offset(0));
    assert_eq!(
        fixture
            .directory()
            .handle()
            .delete_due(now.instant)
            .unwrap(),
        Some(now.instant + Duration::from_secs(60))
    );
    fill(&mut fixture, 2);
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.log().log_start_offset(), Offset(0));
    assert_eq!(
        fixture.values().len(),
        4,
        "the deleted log's checkpoints must not apply"
    );
    let marked = |fixture: &Fixture| {
        fixture
            .disk
            .names(Path::new(ROOT))
            .iter()
            .any(|name| name.ends_with("-delete"))
    };
    assert!(marked(&fixture));
    fixture
        .directory()
        .handle()
        .delete_due(now.instant)
        .unwrap();
    assert!(!marked(&fixture), "a new start finishes the removal");
}

/// A run that ends before the broker registers has not changed the logs.
#[test]
fn clean_shutdown_without_registration_keeps_previous_broker_epoch() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(1, &["a"]);
    fixture.close_clean();
    for _ in 0..2 {
        let directory = fixture.open_directory();
        let clean = Restart::Clean {
            broker_epoch: BrokerEpoch(7),
        };
        assert_eq!(directory.restart(), clean);
        assert!(directory.close_clean(BrokerEpoch::NONE).unwrap());
    }
}

#[test]
fn new_warm_clean_and_unclean_restarts_are_detected() {
    let mut fixture = Fixture::new(small_config());
    assert_eq!(fixture.directory().restart(), Restart::New);
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_process();
    fixture.open();
    assert_eq!(
        fixture.directory().restart(),
        Restart::Warm {
            broker_epoch: BrokerEpoch(5)
        }
    );
    fixture.restart_clean();
    assert_eq!(
        fixture.directory().restart(),
        Restart::Clean {
            broker_epoch: BrokerEpoch(7)
        }
    );
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(fixture.directory().restart(), Restart::Unclean);
}

/// The pending registration is discarded once it has completed, or if data may have been lost.
#[test]
fn pending_registration_survives_restart_without_data_loss() {
    let asked = |fixture: &mut Fixture| fixture.directory().asked().map(str::to_owned);
    let mut fixture = Fixture::new(small_config());
    fixture.directory().note_asked("first").unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(asked(&mut fixture), None, "no previous broker epoch");
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_process();
    fixture.open();
    assert_eq!(asked(&mut fixture), None);
    fixture.directory().note_asked("second run=7").unwrap();
    for restart in [
        Fixture::crash_process,
        Fixture::crash_process,
        |fixture: &mut Fixture| {
            fixture.log().close_clean().unwrap();
            fixture.log = None;
            let directory = fixture.directory.take().unwrap();
            assert!(directory.close_clean(BrokerEpoch::NONE).unwrap());
        },
    ] {
        restart(&mut fixture);
        fixture.open();
        assert_eq!(asked(&mut fixture).as_deref(), Some("second run=7"));
    }
    let before = fixture.disk.copy();
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(9))
        .unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(asked(&mut fixture), None, "the registration completed");

    fixture.crash_process();
    fixture.disk = before;
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(asked(&mut fixture), None, "data may have been lost");
}

#[test]
fn highest_controller_epoch_survives_machine_crash() {
    let mut fixture = Fixture::new(small_config());
    assert_eq!(
        fixture.directory().controller_epoch(),
        ControllerEpoch::NONE
    );
    for epoch in [3, 12] {
        let epoch = ControllerEpoch(epoch);
        fixture.directory().set_controller_epoch(epoch).unwrap();
        fixture.crash_machine(&mut Rng::new(1));
        fixture.open();
        assert_eq!(fixture.directory().controller_epoch(), epoch);
    }
    // A request from an older controller is handled late.
    let older = ControllerEpoch(7);
    fixture.directory().set_controller_epoch(older).unwrap();
    assert_eq!(fixture.directory().controller_epoch(), ControllerEpoch(12));
}

#[test]
fn restart_stays_unclean_until_logs_are_recovered() {
    let mut fixture = Fixture::new(small_config());
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_machine(&mut Rng::new(1));
    let reopen = |fixture: &mut Fixture| {
        fixture.directory = Some(fixture.open_directory());
        fixture
            .directory()
            .set_broker_epoch(BrokerEpoch(6))
            .unwrap();
        let restart = fixture.directory().restart();
        fixture.crash_process();
        restart
    };
    assert_eq!(reopen(&mut fixture), Restart::Unclean);
    assert_eq!(reopen(&mut fixture), Restart::Unclean, "no log was opened");
    fixture.open();
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(7))
        .unwrap();
    fixture.crash_process();
    fixture.open();
    let warm = Restart::Warm {
        broker_epoch: BrokerEpoch(7),
    };
    assert_eq!(fixture.directory().restart(), warm);
}

#[test]
fn append_after_clean_shutdown_is_rejected() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 1);
    fixture.log().close_clean().unwrap();
    let directory = fixture.directory.take().unwrap();
    assert!(directory.close_clean(BrokerEpoch(7)).unwrap());
    let end = fixture.log().log_end_offset();
    let late = fixture.try_append(0, &["late"]);
    assert!(
        matches!(late, Err(partition_log::LogError::Closed)),
        "{late:?}"
    );
    fixture.log = None;
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), end);
}

#[test]
fn open_log_prevents_clean_shutdown_marker() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 1);
    fixture.log = None;
    assert!(
        !fixture
            .directory
            .take()
            .unwrap()
            .close_clean(BrokerEpoch(7))
            .unwrap()
    );
    fixture.open();
    assert!(matches!(
        fixture.directory().restart(),
        Restart::Warm { .. }
    ));
}

#[test]
fn deletions_are_reported_with_their_cause() {
    let config = LogConfig {
        retention_bytes: Some(4000),
        retention_ms: Some(Duration::from_secs(60)),
        ..small_config()
    };
    let mut fixture = Fixture::new(config);
    fill(&mut fixture, 100);
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(60), now).unwrap();
    fixture.log().enforce_retention(Offset(200), now).unwrap();
    let deletions = fixture.log().take_deletions();
    let [by_start, by_size] = &deletions[..] else {
        panic!("{deletions:?}");
    };
    assert_eq!(by_start.cause, DeletionCause::LogStart(Offset(60)));
    assert!(by_start.segments > 1 && by_start.offsets.end <= Offset(60));
    assert_eq!(by_size.cause, DeletionCause::RetentionSize(4000));
    assert_eq!(by_size.offsets.start, by_start.offsets.end);
    assert_eq!(by_size.offsets.end, fixture.log().log_start_offset());
    assert_eq!(fixture.log().take_deletions(), []);

    fixture.now.instant = fixture.now.instant + Duration::from_secs(90);
    fixture.now.wall.0 += 90_000;
    let now = fixture.now;
    fixture.log().enforce_retention(Offset(200), now).unwrap();
    let [by_time] = &fixture.log().take_deletions()[..] else {
        panic!("one cause");
    };
    assert_eq!(by_time.offsets.end, Offset(200));
    assert_eq!(
        by_time.cause.to_string(),
        "by its timestamp the newest record is 90 s old, which exceeds retention.ms=60000"
    );
}

#[test]
fn locked_or_foreign_log_directory_is_rejected() {
    let fixture = Fixture::new(small_config());
    let open = |cluster: &str, node| {
        let files = Arc::new(partition_log::FileCache::new(
            Arc::new(fixture.disk.clone()),
            4,
        ));
        let identity = partition_log::ClusterIdentity {
            cluster_id: Some(cluster.into()),
            node_id: types::BrokerId(node),
        };
        partition_log::LogDirectory::open(
            files,
            &CountingEntropy::default(),
            Path::new(ROOT),
            &identity,
        )
        .map(|_| ())
        .map_err(|error| error.to_string())
    };
    assert!(
        open("cluster", 1)
            .unwrap_err()
            .contains("held by another process")
    );
    fixture.disk.crash_process();
    assert!(open("other", 1).unwrap_err().contains("cluster.id=cluster"));
    assert!(open("cluster", 2).unwrap_err().contains("node.id=1"));
    assert!(open("cluster", 1).is_ok());
}

#[test]
fn recreated_topic_does_not_inherit_records() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 3);
    fixture.close_clean();
    let directory = fixture.open_directory();
    let id = Some(types::TopicId::from_u128(9999));
    let (log, _) = directory
        .open_log(&partition(), id, Arc::clone(&fixture.config), fixture.now)
        .unwrap();
    assert_eq!(log.log_end_offset(), Offset(0));
    assert!(
        fixture
            .disk
            .names(Path::new(ROOT))
            .iter()
            .any(|name| name.ends_with("-stray"))
    );
}

#[test]
fn stray_log_is_deleted_only_after_removal_record_and_retention() {
    const KEPT_MS: i64 = 7 * 86_400_000;
    let strays = |fixture: &Fixture| {
        let names = fixture.disk.names(Path::new(ROOT));
        names.iter().filter(|name| name.ends_with("-stray")).count()
    };
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 3);
    let marked = fixture.now.wall;
    fixture.log().mark_stray(marked).unwrap();
    fixture.close_clean();
    let later = |ms: i64| Timestamp(marked.0 + ms);
    let delete = |directory: &partition_log::LogDirectory, wall: Timestamp| {
        let deleted = directory.delete_strays(wall, KEPT_MS).unwrap();
        directory
            .handle()
            .delete_due(Instant(u64::MAX - 1))
            .unwrap();
        deleted
    };

    // Absence from the metadata never deletes a stray, however old it is.
    let directory = fixture.open_directory();
    assert_eq!(delete(&directory, later(100 * KEPT_MS)), 0);
    // Neither does the removal of another topic or another partition.
    let (this, other) = (TopicId::from_u128(4711), TopicId::from_u128(1));
    directory.note_removed(other, None, later(1)).unwrap();
    let partition = Some(PartitionIndex(9));
    directory.note_removed(this, partition, later(1)).unwrap();
    assert_eq!(delete(&directory, later(100 * KEPT_MS)), 0);
    // After a matching removal, the stray is kept for the retention time, even across a restart.
    let partition = Some(PartitionIndex(0));
    directory.note_removed(this, partition, later(1)).unwrap();
    drop(directory);
    let directory = fixture.open_directory();
    assert_eq!(delete(&directory, later(KEPT_MS - 1)), 0);
    assert_eq!(strays(&fixture), 1);
    assert_eq!(delete(&directory, later(KEPT_MS)), 1);
    assert_eq!(strays(&fixture), 0);
}

#[test]
fn clean_start_reads_no_segment() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 60);
    fixture.close_clean();
    fixture.directory = Some(fixture.open_directory());
    let before = fixture.disk.open_count();
    let id = Some(types::TopicId::from_u128(4711));
    let config = Arc::clone(&fixture.config);
    let (log, recovery) = fixture
        .directory()
        .open_log(&partition(), id, config, fixture.now)
        .unwrap();
    assert_eq!(
        fixture.disk.open_count() - before,
        1,
        "partition.metadata only"
    );
    assert!(!recovery.scanned);
    assert_eq!(log.log_end_offset(), Offset(120));
    fixture.log = Some(log);
    assert_eq!(fixture.values().len(), 120);
    assert_eq!(fixture.append(0, &["next"]).first_offset, Offset(120));
}
