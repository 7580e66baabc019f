//! Topic settings have the same effect as their dynamic and static broker synonyms.

use environment_sim::DiskOperation;
use protocol::ErrorCode;
use records::{Batch, BatchBuilder, Compression};
use scenarios::{ConfigSource, Fixture, START_TIME_MS, TOPIC, single_record_batch};
use types::{Offset, Timestamp};

use crate::setting_case::case;

const SEGMENT: &str = "00000000000000000000.log";
const INDEX: &str = "00000000000000000000.index";

/// Runs the retention check every 100 ms.
const FREQUENT_RETENTION: &str =
    "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\n";
/// Like [`FREQUENT_RETENTION`], but also rolls a segment once a record is a day newer than the
/// segment's first record.
const DAILY_SEGMENTS: &str =
    "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\nlog.roll.hours=23\n";

#[test]
fn topic_settings_apply_from_every_config_source() {
    let cases = [
        case("cleanup.policy", "compact", rejects_keyless_records),
        case("compression.type", "zstd", stores_zstd),
        case("compression.gzip.level", "1", stores_more_than_by_default)
            .with_properties("compression.type=gzip\n"),
        case("compression.zstd.level", "-50", stores_more_than_by_default)
            .with_properties("compression.type=zstd\n"),
        case("file.delete.delay.ms", "500", removes_deleted_files)
            .with_properties(FREQUENT_RETENTION),
        case("flush.messages", "1", flushes_writes),
        case("flush.ms", "1000", flushes_writes),
        case("index.interval.bytes", "0", indexes_every_batch),
        case("internal.segment.bytes", "1000", has_small_segments),
        case(
            "max.decompressed.message.bytes",
            "1000",
            rejects_large_decompressed_records,
        ),
        case("max.message.bytes", "1000", |fixture| {
            !fixture.write(0, 2000)
        }),
        case("message.timestamp.after.max.ms", "90000000", |fixture| {
            fixture.write(24, 10)
        }),
        case("message.timestamp.before.max.ms", "1000", |fixture| {
            !fixture.write(-1, 10)
        }),
        case(
            "message.timestamp.type",
            "LogAppendTime",
            sets_log_append_time,
        ),
        case("preallocate", "true", reserves_space),
        case("retention.bytes", "100", deletes_the_first_segment).with_properties(DAILY_SEGMENTS),
        case("retention.ms", "7200000", deletes_the_first_segment).with_properties(DAILY_SEGMENTS),
        case("segment.bytes", "1048576", |fixture| {
            count_segments(fixture, [0, 0, 0]) > 1
        }),
        case("segment.index.bytes", "24", has_small_indexes)
            .with_properties("log.index.interval.bytes=0\n"),
        case("segment.jitter.ms", "604800000", rolls_segments_early)
            .with_properties("log.roll.hours=10\n"),
        case("segment.ms", "3600000", |fixture| {
            count_segments(fixture, [-6, -4, -2]) == 3
        }),
    ];
    for case in cases {
        case.assert_takes_effect("", ConfigSource::for_topic_setting);
    }
}

fn rejects_keyless_records(fixture: &mut Fixture) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(START_TIME_MS), None, Some(b"value"), &[]);
    let response = fixture.produce(TOPIC, builder.build());
    response.error_code == ErrorCode::InvalidRecord.code()
}

fn stores_zstd(fixture: &mut Fixture) -> bool {
    assert!(fixture.write(0, 10_000));
    let log = fixture.log(0, TOPIC, 0).expect("a log");
    let batch = Batch::parse_first(&log).expect("a batch");
    batch.header().compression() == Ok(Compression::Zstd)
}

/// Returns whether the topic stores more bytes than one with the default compression level.
fn stores_more_than_by_default(fixture: &mut Fixture) -> bool {
    let text: String = (0..20_000)
        .map(|number| format!("{} ", number * number % 977))
        .collect();
    let defaults = [
        ("compression.gzip.level", "-1"),
        ("compression.zstd.level", "3"),
    ];
    fixture.create_topic("reference", 1, &defaults);
    for topic in [TOPIC, "reference"] {
        let response = fixture.produce(topic, single_record_batch(START_TIME_MS, text.as_bytes()));
        assert_eq!(response.error_code, 0);
    }
    fixture.file_size(TOPIC, SEGMENT) > fixture.file_size("reference", SEGMENT)
}

/// Returns whether a write is flushed within five seconds. The flush is detected through an
/// injected error, which stops the single-disk node.
fn flushes_writes(fixture: &mut Fixture) -> bool {
    fixture.fail_disk(0, DiskOperation::Flush, &format!("{TOPIC}-0/{SEGMENT}"), 1);
    let batch = single_record_batch(START_TIME_MS, b"value");
    fixture.begin_produce(TOPIC, batch);
    fixture.run_for_ms(5000);
    fixture.exit_reason(0).is_some()
}

fn indexes_every_batch(fixture: &mut Fixture) -> bool {
    for _ in 0..4 {
        assert!(fixture.write(0, 10));
    }
    fixture.stop_node(0);
    fixture.file_size(TOPIC, INDEX) > 0
}

fn sets_log_append_time(fixture: &mut Fixture) -> bool {
    let response = fixture.produce(TOPIC, single_record_batch(START_TIME_MS, b"value"));
    response.log_append_time_ms > START_TIME_MS
}

fn reserves_space(fixture: &mut Fixture) -> bool {
    assert!(fixture.write(0, 10));
    fixture.disk(0).max_preallocation() > 1 << 20
}

/// Writes two segments two days apart, and returns whether the first is deleted within five
/// seconds.
fn deletes_the_first_segment(fixture: &mut Fixture) -> bool {
    assert!(fixture.write(-48, 2000) && fixture.write(-1, 500));
    fixture.run_for_ms(5000);
    fixture.count_files(TOPIC, SEGMENT) == 0
}

fn removes_deleted_files(fixture: &mut Fixture) -> bool {
    for hours in [-24 * 20, -24 * 10] {
        assert!(fixture.write(hours, 10));
    }
    fixture.run_for_ms(10_000);
    assert_eq!(
        fixture.count_files(TOPIC, SEGMENT),
        0,
        "it is older than a week"
    );
    fixture.count_files(TOPIC, ".log.deleted") == 0
}

fn has_small_segments(fixture: &mut Fixture) -> bool {
    assert!(fixture.write(0, 900) && fixture.write(0, 900));
    fixture.count_files(TOPIC, ".log") > 1
}

fn has_small_indexes(fixture: &mut Fixture) -> bool {
    for _ in 0..6 {
        assert!(fixture.write(0, 10));
    }
    fixture.count_files(TOPIC, ".log") > 1
}

/// Writes 600 KB records with timestamps at the given hours, and returns the number of segments.
fn count_segments(fixture: &mut Fixture, hours: [i64; 3]) -> usize {
    for hours in hours {
        assert!(fixture.write(hours, 600_000));
    }
    fixture.count_files(TOPIC, ".log")
}

/// Writes 60 hourly records. Without jitter, a roll time of ten hours puts eleven records in each
/// segment.
fn rolls_segments_early(fixture: &mut Fixture) -> bool {
    for hour in -60..0 {
        assert!(fixture.write(hour, 10));
    }
    fixture.count_files(TOPIC, ".log") > 6
}

/// Returns whether a record is rejected because of its decompressed size.
fn rejects_large_decompressed_records(fixture: &mut Fixture) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO).compression(Compression::Zstd);
    let value = [b'.'; 2000];
    builder.append(Timestamp(START_TIME_MS), Some(b"key"), Some(&value), &[]);
    fixture.produce(TOPIC, builder.build()).error_code != 0
}
