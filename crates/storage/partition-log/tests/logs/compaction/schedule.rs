//! Tests how cleaning interacts with retention, the log start offset and future timestamps.

use std::time::Duration;

use partition_log::{CleaningProgress, LogConfig};
use records::BatchBuilder;
use types::{Offset, TimeRange, Timestamp};

use super::ownership::{finish_cleaning, run_cleaning_step, start_cleaning};
use super::{CompactionFixture, DAY_MS, OPTIONS, config, filled_log, latest_values};

const HOUR: Duration = Duration::from_secs(3600);

#[test]
fn retention_waits_for_cleaning() {
    let mut fixture = filled_log();
    let config = LogConfig {
        retention_bytes: Some(0),
        ..config()
    };
    fixture.log().set_config(config.into()).unwrap();
    let (now, end) = (fixture.now, fixture.log().log_end_offset());
    let cleaning = start_cleaning(&mut fixture);
    run_cleaning_step(&mut fixture, &cleaning);
    fixture.log().enforce_retention(end, now).unwrap();
    let progress = finish_cleaning(&mut fixture, &cleaning);
    assert!(
        matches!(progress, CleaningProgress::Done(_)),
        "{progress:?}"
    );
    fixture.log().enforce_retention(end, now).unwrap();
    assert_eq!(fixture.log().log_start_offset(), end);
}

#[test]
fn cleaning_completes_while_log_start_advances() {
    let mut fixture = filled_log();
    let (now, before) = (fixture.now, fixture.records());
    let cleaning = start_cleaning(&mut fixture);
    run_cleaning_step(&mut fixture, &cleaning);
    fixture.log().advance_log_start(Offset(150), now).unwrap();
    assert_eq!(fixture.log().log_start_offset(), Offset(150));
    let progress = finish_cleaning(&mut fixture, &cleaning);
    assert!(
        matches!(progress, CleaningProgress::Done(_)),
        "{progress:?}"
    );
    assert_eq!(fixture.segment_bases().range(..=150).count(), 1);
    assert!(latest_values(&fixture.records()) == latest_values(&before));
}

#[test]
fn future_timestamp_does_not_prevent_compaction() {
    let mut fixture = CompactionFixture::new(LogConfig {
        segment_bytes: 1 << 20,
        segment_ms: HOUR,
        min_compaction_lag_ms: HOUR,
        ..config()
    });
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(Timestamp(4000 * DAY_MS), Some(&[1]), Some(b"future"), &[]);
    fixture.append_batch(&batch);
    for value in ["old", "new"] {
        fixture.append(&[(Some(1), Some(value.into()))]);
        fixture.advance_time(2 * HOUR);
    }
    fixture.flush();
    assert_eq!(fixture.log().segment_count(), 2);
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert_eq!(fixture.records().into_keys().collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn kill_while_a_quiet_log_is_cleaned_keeps_its_segment() {
    for changes in 0.. {
        let mut fixture = CompactionFixture::new(LogConfig {
            max_compaction_lag_ms: Some(Duration::from_secs(1)),
            ..config()
        });
        let value = |it: &str| (Some(1), Some(it.to_owned()));
        fixture.append(&[value("old"), value("new")]);
        fixture.advance_time(Duration::from_secs(2));
        let now = fixture.now;
        fixture.log().roll_if_overdue(now).unwrap();
        fixture.flush();
        fixture.disk.crash_after(changes);
        let outcome = fixture.run_cleaning(i64::MAX, &OPTIONS);
        fixture.disk.crash_after(u64::MAX);
        (fixture.log, fixture.directory) = (None, None);
        fixture.disk.disk.crash_process();
        fixture.open();
        assert!(!fixture.log().has_lost_files(), "after {changes} changes");
        assert_eq!(fixture.records().into_values().last(), Some(value("new")));
        if let Ok(cleaned) = outcome {
            assert!(cleaned.is_some());
            break;
        }
    }
}

#[test]
fn delete_horizon_is_dated_by_the_latest_clock() {
    let mut fixture = CompactionFixture::new(config());
    fixture.append(&[(Some(0), None)]);
    let (earliest, latest) = (fixture.now.wall, Timestamp(fixture.now.wall.0 + 2 * DAY_MS));
    let (clock, time) = (
        fixture.log().clock().clone(),
        TimeRange { earliest, latest },
    );
    clock.set_cluster_time(time, 2, fixture.now);
    for day in 0..=3 {
        (0..20).for_each(|_| fixture.append(&[(Some(1), Some("value".into()))]));
        fixture.flush();
        let end = fixture.log().log_end_offset();
        fixture.run_cleaning(end.0, &OPTIONS).unwrap().unwrap();
        assert_eq!(fixture.records().contains_key(&0), day < 3, "day {day}");
        fixture.advance_time(24 * HOUR);
    }
}
