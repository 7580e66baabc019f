//! A broker with very many logs serves clients while it is still opening them.

use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskDelay};
use protocol::ErrorCode;

use crate::fixture::{Fixture, Layout, START_TIME_MS, single_record_batch};
use crate::test_client::{delete_topic_request, single_batch_fetch};

const TOPIC_COUNT: usize = 100;
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

fn topic_names() -> impl Iterator<Item = String> {
    (0..TOPIC_COUNT).map(|number| format!("topic-{number}"))
}

/// Returns a broker with one record in each topic.
fn with_records(layout: Layout, replicas: i16) -> Fixture {
    let mut fixture = Fixture::start_new(layout, "log.segment.delete.delay.ms=100\n");
    fixture.disk().lower_bulk_thresholds();
    for name in topic_names() {
        fixture.create_topic(&name, replicas, &[]);
        let response = fixture.produce(&name, single_record_batch(START_TIME_MS, b"value"));
        assert_eq!(response.error_code, 0);
    }
    fixture
}

fn start_broker(fixture: &mut Fixture) {
    fixture.cluster.start(1).expect("the node starts");
    fixture.wait_for_brokers();
}

/// Starts the stopped broker on a slow disk, and returns the topics that are not open yet.
fn start_slowly(fixture: &mut Fixture) -> Vec<String> {
    fixture.disk().set_delay(DiskDelay {
        operation: Duration::from_millis(10),
        ..DiskDelay::default()
    });
    start_broker(fixture);
    let deferred = unopened_topics(fixture);
    assert!(deferred.len() > TOPIC_COUNT / 2, "{deferred:?}");
    deferred
}

/// Returns the topics without an open log, in the order in which they are opened by default.
fn unopened_topics(fixture: &Fixture) -> Vec<String> {
    let broker = fixture.cluster.broker(fixture.first_broker);
    let broker = broker.expect("a running broker");
    let (image, open) = (broker.image(), broker.replica_views());
    let mut topics: Vec<_> = image.topics().iter().collect();
    topics.retain(|topic| open.iter().all(|it| it.topic_id != topic.id));
    topics.sort_by_key(|topic| topic.id);
    topics.iter().map(|topic| topic.name.to_string()).collect()
}

fn has_started(fixture: &Fixture) -> bool {
    let broker = fixture.cluster.broker(fixture.first_broker);
    broker.is_some_and(|broker| broker.has_started())
}

fn high_watermark(fixture: &mut Fixture, topic: &str) -> Result<i64, i16> {
    let response = fixture.send(12, &single_batch_fetch(topic, 0, 0));
    match &response.responses[0].partitions[0] {
        partition if partition.error_code == 0 => Ok(partition.high_watermark),
        partition => Err(partition.error_code),
    }
}

fn finish_opening(fixture: &mut Fixture) {
    fixture.disk().set_delay(DiskDelay::default());
    fixture.run_for_ms(2000);
    assert!(has_started(fixture));
}

fn assert_all_records_are_served(fixture: &mut Fixture) {
    for name in topic_names() {
        assert_eq!(high_watermark(fixture, &name), Ok(1), "{name}");
    }
}

#[test]
fn requested_log_is_opened_before_others() {
    for is_clean in [true, false] {
        let mut fixture = with_records(Layout::Separate(1), 1);
        match is_clean {
            true => assert!(fixture.cluster.stop(1, STOP_TIMEOUT)),
            false => fixture.cluster.crash(1, Crash::Process),
        }
        let last = start_slowly(&mut fixture).pop().expect("a topic");
        let not_open = Err(ErrorCode::NotLeaderOrFollower.code());
        assert_eq!(high_watermark(&mut fixture, &last), not_open);
        fixture.run_for_ms(300);
        assert_eq!(high_watermark(&mut fixture, &last), Ok(1));
        assert!(!unopened_topics(&fixture).is_empty() && !has_started(&fixture));
        finish_opening(&mut fixture);
        assert_all_records_are_served(&mut fixture);
    }
}

#[test]
fn deleted_topic_removes_its_deferred_log() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    assert!(fixture.cluster.stop(1, STOP_TIMEOUT));
    let last = start_slowly(&mut fixture).pop().expect("a topic");
    let response = fixture.send(6, &delete_topic_request(&last));
    assert_eq!(response.responses[0].error_code, 0);
    fixture.create_topic(&last, 1, &[]);
    finish_opening(&mut fixture);
    assert_eq!(high_watermark(&mut fixture, &last), Ok(0));
    let files = fixture.disk().files_below(Path::new("/data"));
    let prefix = format!("/data/{last}-0");
    assert!(!files.iter().any(|it| it.starts_with(&prefix)), "{files:?}");
}

#[test]
fn shutdown_with_deferred_logs_loses_nothing() {
    for was_clean in [true, false] {
        let mut fixture = with_records(Layout::Separate(1), 1);
        match was_clean {
            true => assert!(fixture.cluster.stop(1, STOP_TIMEOUT)),
            false => fixture.cluster.crash(1, Crash::Process),
        }
        start_slowly(&mut fixture);
        assert!(fixture.cluster.stop(1, STOP_TIMEOUT));
        // Logs that were never recovered must not count as cleanly closed.
        let marker = Path::new("/data/.kafka_cleanshutdown");
        assert_eq!(fixture.disk().exists(marker), was_clean);
        start_broker(&mut fixture);
        finish_opening(&mut fixture);
        assert_all_records_are_served(&mut fixture);
    }
}

#[test]
fn machine_crash_defers_no_log() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.cluster.crash(1, Crash::Machine);
    start_broker(&mut fixture);
    assert!(unopened_topics(&fixture).is_empty());
}

#[test]
fn electable_replicas_are_open_before_broker_is_unfenced() {
    let mut fixture = with_records(Layout::Separate(2), 2);
    for member in [2, 1] {
        assert!(fixture.cluster.stop(member, STOP_TIMEOUT));
    }
    fixture.disk().set_delay(DiskDelay {
        operation: Duration::from_millis(1),
        ..DiskDelay::default()
    });
    fixture.cluster.start(1).expect("the node starts");
    assert_eq!(high_watermark(&mut fixture, "topic-0"), Ok(1));
    assert!(unopened_topics(&fixture).is_empty());
}
