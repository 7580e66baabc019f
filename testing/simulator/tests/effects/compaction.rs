//! Log compaction settings.

use std::path::Path;

use records::{Batch, BatchBuilder};
use types::{Offset, Timestamp};

use crate::stage::{Given, Stage, TOPIC, WALL_MS};

/// Enables compaction, and rolls a segment for each record that is a day newer than the previous
/// one.
const BASE: &str = "log.cleanup.policy=compact\nlog.roll.hours=23\nlog.initial.task.delay.ms=100\n\
                    log.flush.scheduler.interval.ms=100\n";
// RENAME SOON SHORT_BACKOFF
const SOON: &str = "log.cleaner.backoff.ms=100\n";
const DAY_MS: i64 = 24 * 3_600_000;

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

    fn check(&self, ways: Vec<Given>) {
        let soon = if self.key == "log.cleaner.backoff.ms" {
            ""
        } else {
            SOON
        };
        let properties = format!("{BASE}{soon}{}", self.others);
        let mut stage = Stage::with(&properties, &Given::Nowhere);
        assert!(
            !(self.has_effect)(&mut stage),
            "{} at its default",
            self.key
        );
        for given in ways {
            let mut stage = Stage::with(&properties, &given);
            assert!((self.has_effect)(&mut stage), "{}: {given:?}", self.key);
        }
    }
}

#[test]
fn topic_compaction_settings_apply_from_every_level() {
    let cases = [
        case("delete.retention.ms", "100", forgets_tombstones),
        case("max.compaction.lag.ms", "3600000", cleans_active_segment)
            .with("log.cleaner.min.cleanable.ratio=1\n"),
        case("min.cleanable.dirty.ratio", "1", |stage| !cleans(stage)),
        case("min.compaction.lag.ms", "2592000000", |stage| {
            !cleans(stage)
        }),
    ];
    for case in cases {
        case.check(Given::to_topic(case.key, case.value));
    }
}

#[test]
fn log_cleaner_settings_apply_from_every_level() {
    let cases = [
        case("log.cleaner.enable", "false", |stage| !cleans(stage)),
        case("log.cleaner.backoff.ms", "100", |stage| {
            stage.run(16_000);
            cleans(stage)
        }),
        case("log.cleaner.io.max.bytes.per.second", "100", |stage| {
            !cleans(stage)
        }),
        // The offset map holds only some of the eight keys, so cleaning stops once too little of
        // the log is dirty.
        case("log.cleaner.dedupe.buffer.size", "48", |stage| {
            cleaned_of_eight(stage) < 7
        }),
        case("log.cleaner.io.buffer.load.factor", "0.3", |stage| {
            cleaned_of_eight(stage) < 6
        })
        .with("log.cleaner.dedupe.buffer.size=96\n"),
        case("log.cleaner.threads", "2", cleans_two_topics_at_once)
            .with("log.cleaner.io.max.bytes.per.second=100\n"),
    ];
    for case in cases {
        case.check(Given::to_brokers(case.key, case.value));
    }
}

/// Writes a record with a timestamp of `days` after the start of the simulation.
fn write(stage: &mut Stage, topic: &str, days: i64, key: &str, value: Option<&[u8]>) {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    let time = Timestamp(WALL_MS + days * DAY_MS);
    builder.append(time, Some(key.as_bytes()), value, &[]);
    assert_eq!(stage.produce(topic, builder.build()).error_code, 0);
}

/// Returns the key of each stored record and whether it has a value.
fn keys(stage: &Stage) -> Vec<(String, bool)> {
    let log = stage.cluster.log_on_disk(0, TOPIC, 0);
    let log = log.expect("the disk is well").expect("a log");
    let batches = Batch::split_lenient(log).map(|batch| batch.expect("whole"));
    let records = batches.flat_map(|batch| batch.records(1 << 20).expect("inflates"));
    let records = records.map(|record| record.expect("whole"));
    let key = |key: Option<bytes::Bytes>| String::from_utf8(key.expect("a key").to_vec());
    records
        .map(|record| (key(record.key).expect("text"), record.value.is_some()))
        .collect()
}

/// Writes four versions of a key to four segments. Returns whether compaction soon leaves only the
/// latest two, one of which is in the active segment.
fn cleans(stage: &mut Stage) -> bool {
    versions_left(stage) == 2
}

/// Like [`cleans`], but the overdue active segment is rolled and cleaned too.
fn cleans_active_segment(stage: &mut Stage) -> bool {
    versions_left(stage) == 1
}

fn versions_left(stage: &mut Stage) -> usize {
    for days in -4..0 {
        write(stage, TOPIC, days, "key", Some(&[b'.'; 1000]));
    }
    stage.run(5000);
    keys(stage).len()
}

// RENAME forgets_tombstones removes_tombstones
fn forgets_tombstones(stage: &mut Stage) -> bool {
    write(stage, TOPIC, -9, "gone", Some(b"value"));
    write(stage, TOPIC, -8, "gone", None);
    for days in -7..-4 {
        write(stage, TOPIC, days, "key", Some(&[b'.'; 1000]));
    }
    stage.run(3000);
    assert!(!keys(stage).contains(&("gone".into(), true)));
    // The next pass removes the tombstone if it has expired.
    cleans(stage);
    !keys(stage).contains(&("gone".into(), false))
}

/// Writes eight keys to eight segments. Returns the cleaner's checkpoint offset after five seconds.
// RENAME cleaned_of_eight cleaned_offset_of_eight_keys
fn cleaned_of_eight(stage: &mut Stage) -> i64 {
    for days in -8..0 {
        write(stage, TOPIC, days, &days.to_string(), Some(&[b'.'; 1000]));
    }
    stage.run(5000);
    let path = Path::new("/data/cleaner-offset-checkpoint");
    let cleaned = |content: &[u8]| {
        let text = String::from_utf8_lossy(content).into_owned();
        let line = text.lines().find_map(|line| line.strip_prefix("orders 0 "));
        line.and_then(|offset| offset.parse().ok())
    };
    stage.disk().look_at(path, cleaned).flatten().unwrap_or(0)
}

fn cleans_two_topics_at_once(stage: &mut Stage) -> bool {
    stage.create("second", 1, &[]);
    for topic in [TOPIC, "second"] {
        for days in -4..0 {
            write(stage, topic, days, "key", Some(&[b'.'; 1000]));
        }
    }
    // A throttled cleaner keeps its `.cleaned` file for a long time.
    let mut most = 0;
    for _ in 0..60 {
        stage.run(3000);
        let is_cleaned = |topic: &&str| {
            let folder = format!("/data/{topic}-0");
            let files = stage.disk().files_below(Path::new(&folder));
            files.iter().any(|path| path.ends_with(".log.cleaned"))
        };
        let topics = [TOPIC, "second"].into_iter();
        most = most.max(topics.filter(is_cleaned).count());
    }
    most == 2
}
