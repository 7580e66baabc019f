//! Settings for controller elections, the metadata log and broker sessions.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use controller::ControllerSettings;
use environment_sim::Crash;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use scenarios::{ConfigSource, Fixture, Layout, broker_id};
use settings::{BrokerConfig, Properties};
use types::{BrokerId, Uuid};

const METADATA_DIR: &str = "/data/__cluster_metadata-0";

#[test]
fn unresponsive_active_controller_is_replaced_after_fetch_timeout() {
    let failover_ms = |line: &str| {
        let mut fixture = Fixture::start_new(Layout::Combined(3), line);
        fixture.run_for_ms(2000);
        let old = fixture.active_controller();
        fixture.pause(old, Duration::from_secs(60));
        let is_replaced =
            |it: &mut Fixture| it.find_active_controller().is_some_and(|it| it != old);
        fixture.wait_until("a failover", is_replaced).as_millis()
    };
    // The last fetch response may have arrived up to half a timeout before the pause.
    let by_default = failover_ms("");
    assert!((500..2000).contains(&by_default), "{by_default}");
    let late = failover_ms("controller.quorum.fetch.timeout.ms=8000\n");
    assert!((4000..9000).contains(&late), "{late}");
}

#[test]
fn candidate_retries_after_election_timeout_if_no_voter_responds() {
    let count_attempts = |line: &str| {
        // The long backoff prevents vote requests from being retried within one election.
        let no_retries = "controller.quorum.retry.backoff.ms=60000\n";
        let mut fixture = Fixture::start_new(Layout::Combined(3), &format!("{no_retries}{line}"));
        fixture.run_for_ms(2000);
        for member in [1, 2] {
            fixture.cluster.crash(member, Crash::Process);
        }
        fixture.count_events(30_000, &["n1/controller dials"])
    };
    let (by_default, with_setting) = (
        count_attempts(""),
        count_attempts("controller.quorum.election.timeout.ms=10000\n"),
    );
    assert!(
        with_setting * 3 < by_default,
        "{by_default}, {with_setting}"
    );
}

#[test]
fn election_backoff_max_is_read_from_config() {
    let backoff_max_ms = |line: &str| {
        let properties = Properties::parse(line).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        let defaults = ControllerSettings::new(
            BrokerId(1),
            BTreeMap::new(),
            PathBuf::new(),
            Uuid::ZERO,
            String::new(),
        );
        let settings = node::controller_settings(&config.expect("accepted").0, defaults);
        settings.quorum_election_backoff_max.as_millis()
    };
    assert_eq!(backoff_max_ms(""), 1000);
    assert_eq!(
        backoff_max_ms("controller.quorum.election.backoff.max.ms=70"),
        70
    );
}

#[test]
fn controller_backs_off_before_reconnecting_to_voter() {
    let count_connection_attempts = |line: &str| {
        let mut fixture = Fixture::start_new(Layout::Combined(3), line);
        fixture.run_for_ms(2000);
        for member in [1, 2] {
            fixture.cluster.crash(member, Crash::Process);
        }
        fixture.count_events(10_000, &["n1/controller dials"])
    };
    let (by_default, with_setting) = (
        count_connection_attempts(""),
        count_connection_attempts("controller.quorum.retry.backoff.ms=3000\n"),
    );
    assert!(
        with_setting * 3 < by_default,
        "{by_default}, {with_setting}"
    );
}

/// Creates topics for ten seconds, and returns the number of metadata log files with the given
/// suffix.
fn count_metadata_files(line: &str, suffix: &str) -> usize {
    let mut fixture = Fixture::start_new(Layout::Combined(1), line);
    for number in 0..20 {
        fixture.create_topic(&format!("topic-{number}"), 1, &[]);
        fixture.run_for_ms(500);
    }
    let files = fixture.disk(0).files_below(Path::new(METADATA_DIR));
    files.iter().filter(|path| path.ends_with(suffix)).count()
}

#[test]
fn metadata_snapshot_is_triggered_by_size_or_time() {
    assert_eq!(count_metadata_files("", ".checkpoint"), 0);
    for line in [
        "metadata.log.max.record.bytes.between.snapshots=1000\n",
        "metadata.log.max.snapshot.interval.ms=3000\n",
    ] {
        assert!(count_metadata_files(line, ".checkpoint") > 0, "{line}");
    }
}

#[test]
fn metadata_segment_rolls_by_time_or_size() {
    assert_eq!(count_metadata_files("", ".log"), 1);
    assert!(count_metadata_files("metadata.log.segment.ms=1000\n", ".log") > 1);

    // Writes 9 MB of metadata, with snapshots disabled so that no segment is deleted.
    let no_snapshots = "metadata.log.max.record.bytes.between.snapshots=1000000000\n";
    for (line, segments) in [("", 1), ("metadata.log.segment.bytes=8388608\n", 2)] {
        let mut fixture = Fixture::start_new(Layout::Combined(1), &format!("{no_snapshots}{line}"));
        let value = "x".repeat(30_000);
        for _ in 0..300 {
            fixture.apply(&ConfigSource::AllBrokers(
                "my.plugin.key".into(),
                value.clone(),
            ));
        }
        let files = fixture.disk(0).files_below(Path::new(METADATA_DIR));
        let logs = files.iter().filter(|path| path.ends_with(".log"));
        assert_eq!(logs.count(), segments, "{line}");
    }
}

#[derive(Clone, Copy)]
enum Failure {
    Pause,
    Crash,
}

/// Crashes or pauses a broker, and returns the milliseconds until it is fenced.
fn millis_until_fenced(layout: Layout, lines: &str, failure: Failure) -> u128 {
    let mut fixture = Fixture::start_new(layout, lines);
    fixture.run_for_ms(2000);
    let active = fixture.active_controller();
    let brokers = fixture.first_broker..fixture.cluster.len();
    let victim = brokers
        .clone()
        .find(|it| *it != active)
        .expect("another broker");
    match failure {
        Failure::Pause => fixture.pause(victim, Duration::from_secs(60)),
        Failure::Crash => fixture.cluster.crash(victim, Crash::Process),
    }
    let elapsed = fixture.wait_until("fencing", |it| {
        let image = it.controller(active).image();
        image.broker(broker_id(victim)).is_none_or(|it| it.fenced)
    });
    elapsed.as_millis()
}

#[test]
fn paused_broker_is_fenced_only_after_session_timeout() {
    for layout in [Layout::Separate(2), Layout::Combined(3)] {
        let paused_ms = millis_until_fenced(layout, "", Failure::Pause);
        assert!((2000..4000).contains(&paused_ms), "{layout:?}: {paused_ms}");
        let session = "broker.session.timeout.ms=9000\n";
        let paused_ms = millis_until_fenced(layout, session, Failure::Pause);
        assert!(
            (8000..10_000).contains(&paused_ms),
            "{layout:?}: {paused_ms}"
        );
        assert!(
            millis_until_fenced(layout, session, Failure::Crash) < 1000,
            "{layout:?}"
        );
        let no_early_fencing = format!("{session}highwater.fence.on.refused=false\n");
        let killed_ms = millis_until_fenced(layout, &no_early_fencing, Failure::Crash);
        assert!(
            (8000..10_000).contains(&killed_ms),
            "{layout:?}: {killed_ms}"
        );
    }
}

#[test]
fn broker_sends_heartbeats_at_configured_interval() {
    for (line, expected) in [("", 20), ("broker.heartbeat.interval.ms=1000\n", 10)] {
        let mut fixture =
            Fixture::with_replicas(Layout::Separate(1), 1, line, &ConfigSource::Unset);
        fixture.run_for_ms(2000);
        let before = fixture
            .observations
            .requests::<BrokerHeartbeatRequest>(0)
            .len();
        fixture.run_for_ms(10_000);
        let sent = fixture
            .observations
            .requests::<BrokerHeartbeatRequest>(0)
            .len()
            - before;
        assert!(sent.abs_diff(expected) <= 2, "{line}: {sent}");
    }
}
