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
        case("max.message.bytes", "1000", |stage| !stage.write(0, 2000)),
        case("message.timestamp.after.max.ms", "90000000", |stage| {
            stage.write(24, 10)
        }),
        case("message.timestamp.before.max.ms", "1000", |stage| {
            !stage.write(-1, 10)
        }),
        case("message.timestamp.type", "LogAppendTime", stamps_records),
        case("preallocate", "true", reserves_space),
        case("retention.bytes", "100", deletes_the_first_segment).with(DAYS),
        case("retention.ms", "7200000", deletes_the_first_segment).with(DAYS),
        case("segment.bytes", "1048576", |stage| {
            segments_of(stage, [0, 0, 0]) > 1
        }),
        case("segment.index.bytes", "24", has_small_indexes).with("log.index.interval.bytes=0\n"),
        case("segment.jitter.ms", "604800000", ends_segments_early).with("log.roll.hours=10\n"),
        case("segment.ms", "3600000", |stage| {
            segments_of(stage, [-6, -4, -2]) == 3
        }),
    ];
    for case in cases {
        let mut stage = Stage::with(case.others, &Given::Nowhere);
        assert!(
            !(case.has_effect)(&mut stage),
            "{} at its default",
            case.key
        );
        for given in Given::to_topic(case.key, case.value) {
            let mut stage = Stage::with(case.others, &given);
            assert!((case.has_effect)(&mut stage), "{}: {given:?}", case.key);
        }
    }
}

// RENAME refuses_records_without_keys rejects_keyless_records
fn refuses_records_without_keys(stage: &mut Stage) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(WALL_MS), None, Some(b"value"), &[]);
    let answer = stage.produce(TOPIC, builder.build());
    answer.error_code == ErrorCode::InvalidRecord.code()
}

fn stores_zstd(stage: &mut Stage) -> bool {
    assert!(stage.write(0, 10_000));
    let log = stage.cluster.log_on_disk(0, TOPIC, 0);
    let log = log.expect("the disk is well").expect("a log");
    let batch = Batch::first(&log).expect("a batch");
    batch.header().compression() == Ok(Compression::Zstd)
}

/// Returns whether the topic stores more bytes than one with the default compression level.
fn stores_more_than_by_default(stage: &mut Stage) -> bool {
    let text: String = (0..20_000)
        .map(|number| format!("{} ", number * number % 977))
        .collect();
    let defaults = [
        ("compression.gzip.level", "-1"),
        ("compression.zstd.level", "3"),
    ];
    stage.create("reference", 1, &defaults);
    for topic in [TOPIC, "reference"] {
        let answer = stage.produce(topic, record(WALL_MS, text.as_bytes()));
        assert_eq!(answer.error_code, 0);
    }
    stage.size(TOPIC, SEGMENT) > stage.size("reference", SEGMENT)
}

/// Returns whether a write is flushed soon. The injected flush error stops the node, which has only
/// one disk.
fn flushes(stage: &mut Stage) -> bool {
    stage.disk().inject(DiskFault {
        operation: DiskOperation::Flush,
        path_contains: format!("{TOPIC}-0/{SEGMENT}"),
        error: std::io::ErrorKind::Other,
        times: 1,
    });
    let batch = record(WALL_MS, b"value");
    let process = stage.cluster.process(0);
    stage.begin_produce(TOPIC, batch);
    stage.run(5000);
    stage.cluster.simulation.exited(process).is_some()
}

fn indexes_every_batch(stage: &mut Stage) -> bool {
    for _ in 0..4 {
        assert!(stage.write(0, 10));
    }
    assert!(stage.cluster.stop(0, Duration::from_secs(30)));
    stage.size(TOPIC, INDEX) > 0
}

// RENAME stamps_records sets_log_append_time
fn stamps_records(stage: &mut Stage) -> bool {
    let answer = stage.produce(TOPIC, record(WALL_MS, b"value"));
    answer.log_append_time_ms > WALL_MS
}

fn reserves_space(stage: &mut Stage) -> bool {
    assert!(stage.write(0, 10));
    stage.disk().reserved() > 1 << 20
}

/// Writes two segments two days apart, and returns whether the first is deleted within five
/// seconds.
fn deletes_the_first_segment(stage: &mut Stage) -> bool {
    assert!(stage.write(-48, 2000) && stage.write(-1, 500));
    stage.run(5000);
    stage.files(SEGMENT) == 0
}

fn removes_deleted_files(stage: &mut Stage) -> bool {
    for hours in [-24 * 20, -24 * 10] {
        assert!(stage.write(hours, 10));
    }
    stage.run(10_000);
    assert_eq!(stage.files(SEGMENT), 0, "it is older than a week");
    stage.files(".log.deleted") == 0
}

fn has_small_segments(stage: &mut Stage) -> bool {
    assert!(stage.write(0, 900) && stage.write(0, 900));
    stage.files(".log") > 1
}

fn has_small_indexes(stage: &mut Stage) -> bool {
    for _ in 0..6 {
        assert!(stage.write(0, 10));
    }
    stage.files(".log") > 1
}

/// Writes 600 KB records with timestamps at the given hours, and returns the number of segments.
// RENAME segments_of count_segments
fn segments_of(stage: &mut Stage, hours: [i64; 3]) -> usize {
    for hours in hours {
        assert!(stage.write(hours, 600_000));
    }
    stage.files(".log")
}

/// Writes 60 hourly records. Without jitter, a roll time of ten hours puts eleven records in each
/// segment.
// RENAME ends_segments_early rolls_segments_early
fn ends_segments_early(stage: &mut Stage) -> bool {
    for hour in -60..0 {
        assert!(stage.write(hour, 10));
    }
    stage.files(".log") > 6
}

/// Returns whether a record is rejected because of its decompressed size.
// RENAME refuses_records_that_inflate rejects_large_decompressed_records
fn refuses_records_that_inflate(stage: &mut Stage) -> bool {
    let mut builder = BatchBuilder::new(Offset::ZERO).compression(Compression::Zstd);
    let value = [b'.'; 2000];
    builder.append(Timestamp(WALL_MS), Some(b"key"), Some(&value), &[]);
    stage.produce(TOPIC, builder.build()).error_code != 0
}
