//! Log compaction settings.

use std::path::Path;

use records::{Batch, BatchBuilder};
use scenarios::{ConfigSource, Fixture, START_TIME_MS, TOPIC};
use types::{Offset, Timestamp};

use crate::setting_case::case;

/// Enables compaction, and rolls a segment for each record that is a day newer than the previous
/// one.
const BASE_PROPERTIES: &str = "log.cleanup.policy=compact\n\
                    log.roll.hours=23\n\
                    log.initial.task.delay.ms=100\n\
                    log.flush.scheduler.interval.ms=100\n";
const SHORT_BACKOFF: &str = "log.cleaner.backoff.ms=100\n";
const DAY_MS: i64 = 24 * 3_600_000;

/// Returns the broker settings for the test of `key`.
fn properties_for(key: &str) -> String {
    match key {
        "log.cleaner.backoff.ms" => BASE_PROPERTIES.to_owned(),
        _ => format!("{BASE_PROPERTIES}{SHORT_BACKOFF}"),
    }
}

#[test]
fn compaction_settings_apply_from_every_config_source() {
    let cases = [
        case("delete.retention.ms", "100", removes_tombstones),
        case("max.compaction.lag.ms", "3600000", cleans_active_segment)
            .with_properties("log.cleaner.min.cleanable.ratio=1\n"),
        case("min.cleanable.dirty.ratio", "1", |fixture| {
            !compacts_log(fixture)
        }),
        case("min.compaction.lag.ms", "2592000000", |fixture| {
            !compacts_log(fixture)
        }),
    ];
    for case in cases {
        case.assert_takes_effect(&properties_for(case.key), ConfigSource::for_topic_setting);
    }
}

#[test]
fn log_cleaner_settings_apply_from_every_config_source() {
    let cases = [
        case("log.cleaner.enable", "false", |fixture| {
            !compacts_log(fixture)
        }),
        case("log.cleaner.backoff.ms", "100", |fixture| {
            fixture.run_for_ms(16_000);
            compacts_log(fixture)
        }),
        case("log.cleaner.io.max.bytes.per.second", "100", |fixture| {
            !compacts_log(fixture)
        }),
        // The offset map holds only some of the eight keys, so cleaning stops once too little of
        // the log is dirty.
        case("log.cleaner.dedupe.buffer.size", "48", |fixture| {
            cleaned_offset_of_eight_keys(fixture) < 7
        }),
        case("log.cleaner.io.buffer.load.factor", "0.3", |fixture| {
            cleaned_offset_of_eight_keys(fixture) < 6
        })
        .with_properties("log.cleaner.dedupe.buffer.size=96\n"),
        case("log.cleaner.threads", "2", cleans_two_topics_at_once)
            .with_properties("log.cleaner.io.max.bytes.per.second=100\n"),
    ];
    for case in cases {
        case.assert_takes_effect(&properties_for(case.key), ConfigSource::for_broker_setting);
    }
}

/// Writes a record with a timestamp of `days` after the start of the simulation.
fn write(fixture: &mut Fixture, topic: &str, days: i64, key: &str, value: Option<&[u8]>) {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    let time = Timestamp(START_TIME_MS + days * DAY_MS);
    builder.append(time, Some(key.as_bytes()), value, &[]);
    assert_eq!(fixture.produce(topic, builder.build()).error_code, 0);
}

/// Returns the key of each stored record and whether it has a value.
fn stored_keys(fixture: &Fixture) -> Vec<(String, bool)> {
    let log = fixture.log(0, TOPIC, 0).expect("a log");
    let batches = Batch::split_lenient(log).map(|batch| batch.expect("valid data"));
    let records = batches.flat_map(|batch| batch.records(1 << 20).expect("valid records"));
    let records = records.map(|record| record.expect("valid data"));
    let key = |key: Option<bytes::Bytes>| String::from_utf8(key.expect("a key").to_vec());
    records
        .map(|record| (key(record.key).expect("text"), record.value.is_some()))
        .collect()
}

/// Writes four versions of a key to four segments. Returns whether compaction promptly removes all
/// but the last two. The last version is in the active segment.
fn compacts_log(fixture: &mut Fixture) -> bool {
    count_versions_after_compaction(fixture) == 2
}

/// Like [`compacts_log`], but expects the overdue active segment to be rolled and compacted too.
fn cleans_active_segment(fixture: &mut Fixture) -> bool {
    count_versions_after_compaction(fixture) == 1
}

fn count_versions_after_compaction(fixture: &mut Fixture) -> usize {
    for days in -4..0 {
        write(fixture, TOPIC, days, "key", Some(&[b'.'; 1000]));
    }
    fixture.run_for_ms(5000);
    stored_keys(fixture).len()
}

fn removes_tombstones(fixture: &mut Fixture) -> bool {
    write(fixture, TOPIC, -9, "gone", Some(b"value"));
    write(fixture, TOPIC, -8, "gone", None);
    for days in -7..-4 {
        write(fixture, TOPIC, days, "key", Some(&[b'.'; 1000]));
    }
    fixture.run_for_ms(3000);
    assert!(!stored_keys(fixture).contains(&("gone".into(), true)));
    // The next pass removes the tombstone if it has expired.
    compacts_log(fixture);
    !stored_keys(fixture).contains(&("gone".into(), false))
}

/// Writes eight keys to eight segments. Returns the cleaner's checkpoint offset after five seconds.
fn cleaned_offset_of_eight_keys(fixture: &mut Fixture) -> i64 {
    for days in -8..0 {
        write(fixture, TOPIC, days, &days.to_string(), Some(&[b'.'; 1000]));
    }
    fixture.run_for_ms(5000);
    let path = Path::new("/data/cleaner-offset-checkpoint");
    let cleaned = |content: &[u8]| {
        let text = String::from_utf8_lossy(content).into_owned();
        let line = text.lines().find_map(|line| line.strip_prefix("orders 0 "));
        line.and_then(|offset| offset.parse().ok())
    };
    fixture
        .disk(0)
        .inspect(path, cleaned)
        .flatten()
        .unwrap_or(0)
}

fn cleans_two_topics_at_once(fixture: &mut Fixture) -> bool {
    fixture.create_topic("second", 1, &[]);
    for topic in [TOPIC, "second"] {
        for days in -4..0 {
            write(fixture, topic, days, "key", Some(&[b'.'; 1000]));
        }
    }
    // A throttled cleaner keeps its `.cleaned` file for a long time.
    let mut max_concurrent = 0;
    for _ in 0..60 {
        fixture.run_for_ms(3000);
        let is_cleaned = |topic: &&str| fixture.count_files(topic, ".log.cleaned") > 0;
        let topics = [TOPIC, "second"].into_iter();
        max_concurrent = max_concurrent.max(topics.filter(is_cleaned).count());
    }
    max_concurrent == 2
}
