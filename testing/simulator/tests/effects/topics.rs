//! Topic settings have the same effect as their dynamic and static broker synonyms.

use std::time::Duration;

use environment_sim::{DiskFault, DiskOperation};
use protocol::ErrorCode;
use records::{Batch, BatchBuilder, Compression};
use types::{Offset, Timestamp};

use crate::stage::{Given, Stage, TOPIC, WALL_MS, record};

const SEGMENT: &str = "00000000000000000000.log";
const INDEX: &str = "00000000000000000000.index";

/// A non-default value of a setting, and a check for its effect.
struct Case {
    key: &'static str,
    value: &'static str,
    /// Additional lines of `server.properties`.
    // RENAME others extra_properties
    others: &'static str,
    has_effect: fn(&mut Stage) -> bool,
}

const fn case(key: &'static str, value: &'static str, has_effect: fn(&mut Stage) -> bool) -> Case {
    Case {
        key,
        value,
        others: "",
        has_effect,
    }
}

impl Case {
    const fn with(mut self, others: &'static str) -> Self {
        self.others = others;
        self
    }
}

/// Runs the retention check every 100 ms.
const RETENTION: &str = "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\n";
/// Like [`RETENTION`], and rolls a segment when a record is a day newer than its first record.
// RENAME DAYS DAILY_SEGMENTS
const DAYS: &str =
    "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\nlog.roll.hours=23\n";

#[test]
fn topic_settings_apply_from_every_level() {
    let cases = [
        case("cleanup.policy", "compact", refuses_records_without_keys),
        case("compression.type", "zstd", stores_zstd),
        case("compression.gzip.level", "1", stores_more_than_by_default)
            .with("compression.type=gzip\n"),
        case("compression.zstd.level", "-50", stores_more_than_by_default)
            .with("compression.type=zstd\n"),
        case("file.delete.delay.ms", "500", removes_deleted_files).with(RETENTION),
        case("flush.messages", "1", flushes),
        case("flush.ms", "1000", flushes),
        case("index.interval.bytes", "0", indexes_every_batch),
        case("internal.segment.bytes", "1000", has_small_segments),
        case(
            "max.decompressed.message.bytes",
            "1000",
            refuses_records_that_inflate,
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
        case("message.timestamp.type", "LogAppendTime", stamps_records),
        case("preallocate", "true", reserves_space),
        case("retention.bytes", "100", deletes_the_first_segment).with(DAYS),
        case("retention.ms", "7200000", deletes_the_first_segment).with(DAYS),
        case("segment.bytes", "1048576", |fixture| {
            segments_of(fixture, [0, 0, 0]) > 1
        }),
        case("segment.index.bytes", "24", has_small_indexes).with("log.index.interval.bytes=0\n"),
        case("segment.jitter.ms", "604800000", ends_segments_early).with("log.roll.hours=10\n"),
        case("segment.ms", "3600000", |fixture| {
            segments_of(fixture, [-6, -4, -2]) == 3
        }),
    ];
    for case in cases {
        let mut fixture = Stage::with(case.others, &Given::Nowhere);
        assert!(
            !(case.has_effect)(&mut fixture),
            "{} at its default",
            case.key
        );
        for source in Given::to_topic(case.key, case.value) {
            let mut fixture = Stage::with(case.others, &source);
            assert!((case.has_effect)(&mut fixture), "{}: {source:?}", case.key);
        }
    }
}

// RENAME refuses_records_without_keys rejects_keyless_records
fn refuses_records_without_keys(fixture: &mut Stage) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(WALL_MS), None, Some(b"value"), &[]);
    let response = fixture.produce(TOPIC, builder.build());
    response.error_code == ErrorCode::InvalidRecord.code()
}

fn stores_zstd(fixture: &mut Stage) -> bool {
    assert!(fixture.write(0, 10_000));
    let log = fixture.cluster.log_on_disk(0, TOPIC, 0);
    let log = log.expect("a readable disk").expect("a log");
    let batch = Batch::first(&log).expect("a batch");
    batch.header().compression() == Ok(Compression::Zstd)
}

/// Returns whether the topic stores more bytes than one with the default compression level.
fn stores_more_than_by_default(fixture: &mut Stage) -> bool {
    let text: String = (0..20_000)
        .map(|number| format!("{} ", number * number % 977))
        .collect();
    let defaults = [
        ("compression.gzip.level", "-1"),
        ("compression.zstd.level", "3"),
    ];
    fixture.create("reference", 1, &defaults);
    for topic in [TOPIC, "reference"] {
        let response = fixture.produce(topic, record(WALL_MS, text.as_bytes()));
        assert_eq!(response.error_code, 0);
    }
    fixture.size(TOPIC, SEGMENT) > fixture.size("reference", SEGMENT)
}

/// Returns whether a write is flushed soon. The injected flush error stops the node, which has only
/// one disk.
fn flushes(fixture: &mut Stage) -> bool {
    fixture.disk().inject(DiskFault {
        operation: DiskOperation::Flush,
        path_contains: format!("{TOPIC}-0/{SEGMENT}"),
        error: std::io::ErrorKind::Other,
        times: 1,
    });
    let batch = record(WALL_MS, b"value");
    let process = fixture.cluster.process(0);
    fixture.begin_produce(TOPIC, batch);
    fixture.run(5000);
    fixture.cluster.simulation.exited(process).is_some()
}

fn indexes_every_batch(fixture: &mut Stage) -> bool {
    for _ in 0..4 {
        assert!(fixture.write(0, 10));
    }
    assert!(fixture.cluster.stop(0, Duration::from_secs(30)));
    fixture.size(TOPIC, INDEX) > 0
}

// RENAME stamps_records sets_log_append_time
fn stamps_records(fixture: &mut Stage) -> bool {
    let response = fixture.produce(TOPIC, record(WALL_MS, b"value"));
    response.log_append_time_ms > WALL_MS
}

fn reserves_space(fixture: &mut Stage) -> bool {
    assert!(fixture.write(0, 10));
    fixture.disk().reserved() > 1 << 20
}

/// Writes two segments two days apart, and returns whether the first is deleted within five
/// seconds.
fn deletes_the_first_segment(fixture: &mut Stage) -> bool {
    assert!(fixture.write(-48, 2000) && fixture.write(-1, 500));
    fixture.run(5000);
    fixture.files(SEGMENT) == 0
}

fn removes_deleted_files(fixture: &mut Stage) -> bool {
    for hours in [-24 * 20, -24 * 10] {
        assert!(fixture.write(hours, 10));
    }
    fixture.run(10_000);
    assert_eq!(fixture.files(SEGMENT), 0, "it is older than a week");
    fixture.files(".log.deleted") == 0
}

fn has_small_segments(fixture: &mut Stage) -> bool {
    assert!(fixture.write(0, 900) && fixture.write(0, 900));
    fixture.files(".log") > 1
}

fn has_small_indexes(fixture: &mut Stage) -> bool {
    for _ in 0..6 {
        assert!(fixture.write(0, 10));
    }
    fixture.files(".log") > 1
}

/// Writes 600 KB records with timestamps at the given hours, and returns the number of segments.
// RENAME segments_of count_segments
fn segments_of(fixture: &mut Stage, hours: [i64; 3]) -> usize {
    for hours in hours {
        assert!(fixture.write(hours, 600_000));
    }
    fixture.files(".log")
}

/// Writes 60 hourly records. Without jitter, a roll time of ten hours puts eleven records in each
/// segment.
// RENAME ends_segments_early rolls_segments_early
fn ends_segments_early(fixture: &mut Stage) -> bool {
    for hour in -60..0 {
        assert!(fixture.write(hour, 10));
    }
    fixture.files(".log") > 6
}

/// Returns whether a record is rejected because of its decompressed size.
// RENAME refuses_records_that_inflate rejects_large_decompressed_records
fn refuses_records_that_inflate(fixture: &mut Stage) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO).compression(Compression::Zstd);
    let value = [b'.'; 2000];
    builder.append(Timestamp(WALL_MS), Some(b"key"), Some(&value), &[]);
    fixture.produce(TOPIC, builder.build()).error_code != 0
}
