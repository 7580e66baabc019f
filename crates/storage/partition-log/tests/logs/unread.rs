//! Tests the first unread batch, and compares the retention headroom with actual retention.

use std::time::Duration;

use partition_log::{LogConfig, UnreadBatch};
use types::{Offset, Timestamp};

use crate::support::*;

/// Appends two-record batches that are one second apart.
fn fill_over_time(fixture: &mut Fixture, batches: usize) {
    for _ in 0..batches {
        advance_clock(fixture, Duration::from_secs(1));
        fixture.append(0, &[&"x".repeat(60), "second"]);
    }
}

fn advance_clock(fixture: &mut Fixture, time: Duration) {
    fixture.now.instant = fixture.now.instant + time;
    fixture.now.wall.0 += i64::try_from(time.as_millis()).unwrap();
}

fn survives_retention(fixture: &mut Fixture, offset: Offset) -> bool {
    let (now, end) = (fixture.now, fixture.log().log_end_offset());
    fixture.log().enforce_retention(end, now).unwrap();
    fixture.log().log_start_offset() <= offset
}

#[test]
fn first_unread_batch_is_found_in_every_segment() {
    let mut fixture = Fixture::new(small_config());
    let start = fixture.now.wall.0;
    fill_over_time(&mut fixture, 60);
    fixture.restart_clean();
    let now = fixture.now;
    fixture.log().advance_log_start(Offset(7), now).unwrap();
    for from in -1..130 {
        let offset = from.max(7);
        let expected = (offset < 100).then_some(UnreadBatch {
            offset: Offset(offset),
            timestamp: Timestamp(start + (offset / 2 + 1) * 1000),
        });
        let found = fixture.log().first_unread_batch(Offset(from), Offset(100));
        assert_eq!(found.unwrap(), expected, "{from}");
    }
}

#[test]
fn time_headroom_ends_when_retention_deletes_offset() {
    for offset in [0, 50, 119].map(Offset) {
        let mut fixture = Fixture::new(LogConfig {
            retention_ms: Some(Duration::from_secs(100)),
            ..small_config()
        });
        fill_over_time(&mut fixture, 60);
        let now = fixture.now;
        let headroom = fixture.log().retention_headroom(offset, now).unwrap();
        assert_eq!(headroom.records, None);
        advance_clock(&mut fixture, headroom.time.unwrap());
        assert!(survives_retention(&mut fixture, offset), "{offset}");
        advance_clock(&mut fixture, Duration::from_millis(1));
        assert!(!survives_retention(&mut fixture, offset), "{offset}");
    }
}

#[test]
fn size_headroom_predicts_records_until_retention_deletes_offset() {
    for offset in [0, 50, 119].map(Offset) {
        let mut fixture = Fixture::new(LogConfig {
            retention_ms: None,
            retention_bytes: Some(10_000),
            ..small_config()
        });
        fill_over_time(&mut fixture, 60);
        let now = fixture.now;
        let headroom = fixture.log().retention_headroom(offset, now).unwrap();
        assert_eq!(headroom.time, None);
        let mut appended: u64 = 0;
        while survives_retention(&mut fixture, offset) {
            fill_over_time(&mut fixture, 1);
            appended += 2;
        }
        let predicted = headroom.records.unwrap();
        assert!(predicted.abs_diff(appended) <= 2, "{predicted} {appended}");
    }
}
