//! Tests timestamp lookups.

use crate::support::*;
use partition_log::LeaderBatch;
use records::{Batch, BatchBuilder};
use types::{LeaderEpoch, Offset, Timestamp};

fn append(fixture: &mut Fixture, times: &[i64]) {
    let mut batch = BatchBuilder::new(Offset(0));
    for time in times {
        batch.append(Timestamp(*time), None, Some(&[b'v'; 300]), &[]);
    }
    let (batch, now) = (Batch::parse_first(&batch.build()).unwrap(), fixture.now);
    let batches = [LeaderBatch::trusted(&batch)];
    fixture
        .log()
        .append_as_leader(&batches, LeaderEpoch(0), now)
        .unwrap();
}

/// Returns the offset and the timestamp of the record with the largest timestamp.
fn max_timestamp_record(fixture: &mut Fixture) -> Option<(i64, i64)> {
    let found = fixture.log().offset_of_max_timestamp().unwrap();
    found.map(|found| (found.offset.0, found.timestamp.0))
}

#[test]
fn max_timestamp_lookup_ignores_deleted_records() {
    let mut fixture = Fixture::new(small_config());
    append(&mut fixture, &[10, 90, 20, 40]);
    append(&mut fixture, &[30, 30]);
    append(&mut fixture, &[15]);
    assert_eq!(fixture.log().segment_count(), 2);
    let after = [
        (0, Some((1, 90))),
        (2, Some((3, 40))),
        (4, Some((4, 30))),
        (5, Some((5, 30))),
        (6, Some((6, 15))),
        (7, None),
    ];
    for (start, expected) in after {
        let now = fixture.now;
        fixture.log().advance_log_start(Offset(start), now).unwrap();
        assert_eq!(max_timestamp_record(&mut fixture), expected, "from {start}");
    }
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
