//! Tests reads by offset and their size and offset limits.

use partition_log::{LogConfig, LogError, ReadRequest};
use types::Offset;

use crate::support::*;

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
            .all(|(index, (offset, _))| index as i64 == *offset)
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
fn read_respects_upper_offset_limit_and_log_bounds() {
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
fn disk_error_during_sendfile_fails_next_read() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 5);
    let has_failed = &fixture.disk.has_read_failure;
    has_failed.store(true, std::sync::atomic::Ordering::Relaxed);
    let error = fixture.log().read(&read_to_end(0)).unwrap_err();
    assert!(error.is_disk_failure(), "{error}");
}
