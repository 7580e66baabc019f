//! Controllers: elections among them, their log, and how they watch over brokers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use controller::ControllerSettings;
use environment_sim::Crash;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use settings::{BrokerConfig, Properties};
use types::{BrokerId, Uuid};

use crate::stage::{Given, Layout, Stage};

const METADATA: &str = "/data/__cluster_metadata-0";

/// Milliseconds until a condition holds, at most a minute.
fn until(stage: &mut Stage, is_so: impl Fn(&Stage) -> bool) -> u64 {
    for waited in 0..6000 {
        if is_so(stage) {
            return waited * 10;
        }
        stage.run(10);
    }
    panic!("it never happens");
}

#[test]
fn a_silent_active_controller_is_replaced_after_the_fetch_timeout() {
    let takes = |line: &str| {
        let mut stage = Stage::running(Layout::Combined(3), line);
        stage.run(2000);
        let old = stage.active().expect("somebody leads");
        let process = stage.cluster.process(old);
        stage
            .cluster
            .simulation
            .pause(process, Duration::from_secs(60));
        until(&mut stage, |stage| {
            let mut others = (0..3).filter(|member| *member != old);
            others.any(|it| {
                stage
                    .cluster
                    .controller(it)
                    .is_some_and(|it| it.is_active())
            })
        })
    };
    // An answer may have come half of the time before.
    let by_default = takes("");
    assert!((500..2000).contains(&by_default), "{by_default}");
    let late = takes("controller.quorum.fetch.timeout.ms=8000\n");
    assert!((4000..9000).contains(&late), "{late}");
}

#[test]
fn a_candidate_that_nobody_answers_asks_again_after_the_election_timeout() {
    let asked = |line: &str| {
        // Within one election it asks nobody again.
        let once = "controller.quorum.retry.backoff.ms=60000\n";
        let mut stage = Stage::running(Layout::Combined(3), &format!("{once}{line}"));
        stage.run(2000);
        for gone in [1, 2] {
            stage.cluster.crash(gone, Crash::Process);
        }
        stage.happens(30_000, &["n1/controller dials"])
    };
    let (by_default, rarely) = (
        asked(""),
        asked("controller.quorum.election.timeout.ms=10000\n"),
    );
    assert!(rarely * 3 < by_default, "{by_default}, {rarely}");
}

/// A controller's settings of the quorum.
#[test]
fn a_quorum_gets_its_longest_pause_from_the_file() {
    let longest = |line: &str| {
        let properties = Properties::parse(line).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        let none = ControllerSettings::new(
            BrokerId(1),
            BTreeMap::new(),
            PathBuf::new(),
            Uuid::ZERO,
            String::new(),
        );
        let settings = node::controller_settings(&config.expect("accepted").0, none);
        settings.quorum_election_backoff_max.as_millis()
    };
    assert_eq!(longest(""), 1000);
    assert_eq!(longest("controller.quorum.election.backoff.max.ms=70"), 70);
}

#[test]
fn a_controller_pauses_before_it_tries_another_again() {
    let dials = |line: &str| {
        let mut stage = Stage::running(Layout::Combined(3), line);
        stage.run(2000);
        for gone in [1, 2] {
            stage.cluster.crash(gone, Crash::Process);
        }
        stage.happens(10_000, &["n1/controller dials"])
    };
    let (by_default, rarely) = (
        dials(""),
        dials("controller.quorum.retry.backoff.ms=3000\n"),
    );
    assert!(rarely * 3 < by_default, "{by_default}, {rarely}");
}

/// Files of the metadata log of the only controller, by their end, after it has created topics for some time.
fn metadata_files(line: &str, end: &str) -> usize {
    let mut stage = Stage::running(Layout::Combined(1), line);
    for number in 0..20 {
        stage.create(&format!("topic-{number}"), 1, &[]);
        stage.run(500);
    }
    let files = stage.disk().files_below(Path::new(METADATA));
    files.iter().filter(|path| path.ends_with(end)).count()
}

#[test]
fn a_snapshot_of_the_metadata_is_written_by_size_and_by_time() {
    assert_eq!(metadata_files("", ".checkpoint"), 0);
    for line in [
        "metadata.log.max.record.bytes.between.snapshots=1000\n",
        "metadata.log.max.snapshot.interval.ms=3000\n",
    ] {
        assert!(metadata_files(line, ".checkpoint") > 0, "{line}");
    }
}

#[test]
fn a_segment_of_the_metadata_log_ends_by_time_and_by_size() {
    assert_eq!(metadata_files("", ".log"), 1);
    assert!(metadata_files("metadata.log.segment.ms=1000\n", ".log") > 1);

    // Nine megabytes, without a snapshot in which they would be.
    let no_snapshots = "metadata.log.max.record.bytes.between.snapshots=1000000000\n";
    for (line, segments) in [("", 1), ("metadata.log.segment.bytes=8388608\n", 2)] {
        let mut stage = Stage::running(Layout::Combined(1), &format!("{no_snapshots}{line}"));
        let value = "x".repeat(30_000);
        for _ in 0..300 {
            stage.give(&Given::AllBrokers("my.plugin.key".into(), value.clone()));
        }
        let files = stage.disk().files_below(Path::new(METADATA));
        let logs = files.iter().filter(|path| path.ends_with(".log"));
        assert_eq!(logs.count(), segments, "{line}");
    }
}

/// Milliseconds until a broker is fenced that was crashed or paused.
fn fenced_after(layout: Layout, lines: &str, pauses: bool) -> u64 {
    let mut stage = Stage::running(layout, lines);
    stage.run(2000);
    let active = stage.active().expect("somebody leads");
    let brokers = stage.first..stage.cluster.len();
    let victim = brokers
        .clone()
        .find(|it| *it != active)
        .expect("another one");
    let process = stage.cluster.process(victim);
    match pauses {
        true => stage
            .cluster
            .simulation
            .pause(process, Duration::from_secs(60)),
        false => stage.cluster.crash(victim, Crash::Process),
    }
    let id = BrokerId(i32::try_from(victim).expect("few") + 1);
    until(&mut stage, |stage| {
        let controller = stage.cluster.controller(active).expect("it runs");
        controller
            .image()
            .broker(id)
            .is_none_or(|broker| broker.fenced)
    })
}

#[test]
fn a_silent_broker_is_fenced_after_its_session_and_a_dead_one_at_once() {
    for layout in [Layout::Separate(2), Layout::Combined(3)] {
        let silent = fenced_after(layout, "", true);
        assert!((2000..4000).contains(&silent), "{layout:?}: {silent}");
        let session = "broker.session.timeout.ms=9000\n";
        let silent = fenced_after(layout, session, true);
        assert!((8000..10_000).contains(&silent), "{layout:?}: {silent}");
        assert!(fenced_after(layout, session, false) < 1000, "{layout:?}");
        let patient = format!("{session}highwater.fence.on.refused=false\n");
        let dead = fenced_after(layout, &patient, false);
        assert!((8000..10_000).contains(&dead), "{layout:?}: {dead}");
    }
}

#[test]
fn a_broker_sends_heartbeats_as_often_as_its_file_says() {
    for (line, expected) in [("", 20), ("broker.heartbeat.interval.ms=1000\n", 10)] {
        let mut stage = Stage::with_replicas(Layout::Separate(1), 1, line, &Given::Nowhere);
        stage.run(2000);
        let before = stage.seen.requests::<BrokerHeartbeatRequest>(0).len();
        stage.run(10_000);
        let sent = stage.seen.requests::<BrokerHeartbeatRequest>(0).len() - before;
        assert!(sent.abs_diff(expected) <= 2, "{line}: {sent}");
    }
}
