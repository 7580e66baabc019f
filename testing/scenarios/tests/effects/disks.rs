//! Settings for background log maintenance.

use std::path::Path;

use environment_sim::Crash;
use protocol::ErrorCode;
use records::BatchBuilder;
use scenarios::{ConfigSource, Fixture, Layout, START_TIME_MS, TOPIC, single_record_batch};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// Runs the retention check every 100 ms, starting right after startup.
const FREQUENT_RETENTION_CHECKS: &str =
    "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\n";

#[test]
fn producer_id_expiration_applies_from_every_config_source() {
    let key = "producer.id.expiration.ms";
    let gap = ErrorCode::OutOfOrderSequenceNumber.code();
    let mut sources = vec![(ConfigSource::Unset, gap)];
    sources.extend(
        ConfigSource::for_broker_setting(key, "1000")
            .into_iter()
            .map(|source| (source, 0)),
    );
    for (source, error) in sources {
        let log_append_time = "log.message.timestamp.type=LogAppendTime\n";
        let mut fixture = Fixture::single_node(
            &format!("{FREQUENT_RETENTION_CHECKS}{log_append_time}"),
            &source,
        );
        let mut write = |sequence| {
            let builder = BatchBuilder::new(Offset::ZERO);
            let mut builder = builder.producer(ProducerId(7), ProducerEpoch(0), sequence);
            builder.append(Timestamp(START_TIME_MS), Some(b"key"), Some(b"value"), &[]);
            let response = fixture.produce(TOPIC, builder.build());
            fixture.run_for_ms(5000);
            response.error_code
        };
        assert_eq!(write(0), 0);
        // An unknown producer may start at any sequence number.
        assert_eq!(write(100), error, "{source:?}");
    }
}

/// Returns whether the first record can be fetched.
fn can_fetch(fixture: &mut Fixture) -> bool {
    fixture.fetch(TOPIC, 0).error_code == 0
}

#[test]
fn scrubber_uses_configured_interval_and_rate() {
    let short_interval = "highwater.scrub.interval.ms=4000\n";
    let low_rate = "highwater.scrub.interval.ms=4000\nhighwater.scrub.bytes.per.second=1\n";
    for (lines, is_found) in [("", false), (short_interval, true), (low_rate, false)] {
        let flushed = format!("log.flush.interval.messages=1\n{lines}");
        let mut fixture = Fixture::single_node(&flushed, &ConfigSource::Unset);
        assert!(fixture.write(0, 100_000) && fixture.write(0, 10));
        fixture.run_for_ms(10_000);
        let log = format!("/data/{TOPIC}-0/00000000000000000000.log");
        let disk = fixture.disk(0);
        disk.flip_bit(Path::new(&log), 1000, 0).expect("a byte");
        fixture.run_for_ms(10_000);
        assert_eq!(can_fetch(&mut fixture), !is_found, "{lines}");
    }
}

#[test]
fn stray_log_is_kept_for_configured_retention() {
    for (line, is_kept) in [("", true), ("highwater.stray.retention.ms=1000\n", false)] {
        let lines = format!("{FREQUENT_RETENTION_CHECKS}{line}");
        let mut fixture =
            Fixture::with_replicas(Layout::Separate(2), 2, &lines, &ConfigSource::Unset);
        assert!(fixture.write(0, 10));
        let offline = fixture.first_broker + 1;
        fixture.cluster.crash(offline, Crash::Process);
        fixture.run_for_ms(5000);
        fixture.reassign(TOPIC, &[2]);
        fixture.start_node(offline);
        fixture.run_for_ms(10_000);
        let files = fixture.disk(offline).files_below(Path::new("/data"));
        let exists = files.iter().any(|path| path.contains("-stray"));
        assert_eq!(exists, is_kept, "{line}: {files:?}");
    }
}

#[test]
fn open_log_files_stay_below_configured_limit() {
    let open = |line: &str| {
        let mut fixture = Fixture::start_new(Layout::Combined(1), line);
        for number in 0..150 {
            let name = format!("topic-{number}");
            fixture.create_topic(&name, 1, &[]);
            let response = fixture.produce(&name, single_record_batch(START_TIME_MS, b"value"));
            assert_eq!(response.error_code, 0);
        }
        fixture.disk(0).open_files()
    };
    let (by_default, with_limit) = (open(""), open("highwater.open.files.max=64\n"));
    assert!(
        by_default > 150 && with_limit < 100,
        "{by_default}, {with_limit}"
    );
}

#[test]
fn recovery_thread_count_applies_from_every_config_source() {
    let sources = ConfigSource::for_broker_setting("num.recovery.threads.per.data.dir", "4");
    let sources = sources.into_iter().map(|source| (source, 4));
    for (source, threads) in sources.chain([(ConfigSource::Unset, 2)]) {
        let mut fixture = Fixture::single_node("", &source);
        for number in 0..10 {
            let name = format!("topic-{number}");
            fixture.create_topic(&name, 1, &[]);
            let response = fixture.produce(&name, single_record_batch(START_TIME_MS, b"value"));
            assert_eq!(response.error_code, 0);
        }
        fixture.cluster.crash(0, Crash::Process);
        fixture.start();
        assert_eq!(fixture.disk(0).max_threads(), threads, "{source:?}");
    }
}

#[test]
fn deleted_topic_is_removed_after_delay_without_retention_check() {
    let mut fixture =
        Fixture::single_node("log.segment.delete.delay.ms=2000\n", &ConfigSource::Unset);
    assert!(fixture.write(0, 10));
    fixture.delete_topic(TOPIC);
    for (milliseconds, exists) in [(1000, true), (2000, false)] {
        fixture.run_for_ms(milliseconds);
        let files = fixture.disk(0).files_below(Path::new("/data"));
        assert_eq!(
            files.iter().any(|path| path.contains(TOPIC)),
            exists,
            "{files:?}"
        );
    }
}
