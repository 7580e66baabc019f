//! A broker with very many logs serves clients while it is still opening them.

use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskDelay};
use protocol::ErrorCode;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::produce::ProduceRequest;
use scenarios::{
    Fixture, Layout, START_TIME_MS, TxnResult, alter_log_dir_request, list_offsets_request,
    produce_request, single_record_batch, txn_marker_request,
};

const TOPIC_COUNT: usize = 100;

fn topic_names() -> impl Iterator<Item = String> {
    (0..TOPIC_COUNT).map(|number| format!("topic-{number}"))
}

/// Returns a broker with one record in each topic.
fn with_records(layout: Layout, replicas: i16) -> Fixture {
    let mut fixture = Fixture::start_new(layout, "log.segment.delete.delay.ms=100\n");
    fixture.disk(1).lower_bulk_thresholds();
    for name in topic_names() {
        fixture.create_topic(&name, replicas, &[]);
        let response = fixture.produce(&name, single_record_batch(START_TIME_MS, b"value"));
        assert_eq!(response.error_code, 0);
    }
    // Wait for the high watermark checkpoint.
    fixture.run_for_ms(6000);
    fixture
}

fn start_broker(fixture: &mut Fixture) {
    fixture.start_node(1);
    fixture.wait_for_brokers();
}

fn slow_down_disk(fixture: &Fixture) {
    fixture.disk(1).set_delay(DiskDelay {
        operation: Duration::from_millis(10),
        ..DiskDelay::default()
    });
}

/// Starts the stopped broker on a slow disk, and returns the topics that are not open yet.
fn start_slowly(fixture: &mut Fixture) -> Vec<String> {
    slow_down_disk(fixture);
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

fn high_watermark(fixture: &mut Fixture, topic: &str) -> Result<i64, i16> {
    match fixture.fetch(topic, 0) {
        partition if partition.error_code == 0 => Ok(partition.high_watermark),
        partition => Err(partition.error_code),
    }
}

fn list_offsets(topics: &[String]) -> ListOffsetsRequest {
    let topic = |name: &String| list_offsets_request(name, -1).topics;
    ListOffsetsRequest {
        replica_id: -1,
        topics: topics.iter().flat_map(topic).collect(),
        ..ListOffsetsRequest::default()
    }
}

fn finish_opening(fixture: &mut Fixture) {
    fixture.disk(1).set_delay(DiskDelay::default());
    fixture.run_for_ms(2000);
    assert!(fixture.is_serving(fixture.first_broker));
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
            true => fixture.stop_node(1),
            false => fixture.cluster.crash(1, Crash::Process),
        }
        let last = start_slowly(&mut fixture).pop().expect("a topic");
        let not_open = Err(ErrorCode::NotLeaderOrFollower.code());
        assert_eq!(high_watermark(&mut fixture, &last), not_open);
        fixture.run_for_ms(300);
        assert_eq!(high_watermark(&mut fixture, &last), Ok(1));
        assert!(!unopened_topics(&fixture).is_empty() && !fixture.is_serving(fixture.first_broker));
        finish_opening(&mut fixture);
        assert_all_records_are_served(&mut fixture);
    }
}

#[test]
fn requests_that_are_not_always_retried_wait_for_their_log() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.stop_node(1);
    let mut deferred = start_slowly(&mut fixture);
    let mut next_topic = || deferred.pop().expect("a topic");

    let response = fixture.produce(&next_topic(), single_record_batch(START_TIME_MS, b"second"));
    assert_eq!((response.error_code, response.base_offset), (0, 1));

    let request = list_offsets(&[next_topic()]);
    let found = &fixture.send(6, &request).topics[0].partitions[0];
    assert_eq!((found.error_code, found.offset), (0, 1));

    assert_eq!(fixture.try_delete_records(&next_topic(), 0), 0);

    let topics = vec![TopicRequest {
        name: next_topic().as_str().into(),
        partition_indexes: vec![0],
    }];
    let response = fixture.send(
        0,
        &DescribeProducersRequest {
            producer_ids: Vec::new(),
            topics,
        },
    );
    assert_eq!(response.topics[0].partitions[0].error_code, 0);

    let response = fixture.send(2, &alter_log_dir_request(&next_topic(), &[0], "/data"));
    assert_eq!(response.results[0].partitions[0].error_code, 0);

    assert!(
        !fixture.is_serving(fixture.first_broker),
        "a request waited for other logs"
    );
    fixture.disk(1).set_delay(DiskDelay::default());
    let response = fixture.send(4, &DescribeLogDirsRequest { topics: None });
    assert_eq!(response.results[0].topics.len(), TOPIC_COUNT);
}

#[test]
fn produce_request_does_not_overtake_a_held_one() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.stop_node(1);
    let mut deferred = start_slowly(&mut fixture);
    let [open, last] = [(); 2].map(|()| deferred.pop().expect("a topic"));
    let batch = single_record_batch(START_TIME_MS, b"value");
    assert_eq!(fixture.produce(&open, batch.clone()).base_offset, 1);
    let topic_data = |name: &&str| produce_request(name, 0, batch.clone()).topic_data;
    let request_for = |topics: &[&str]| ProduceRequest {
        acks: 1,
        topic_data: topics.iter().flat_map(topic_data).collect(),
        ..ProduceRequest::default()
    };
    let requests = [&request_for(&[&open, &last]), &request_for(&[&open])];
    let offsets = fixture.begin_send_all(1, 9, requests).map(|pending| {
        let topics = fixture.receive(pending).responses;
        Vec::from_iter(
            topics
                .iter()
                .map(|it| it.partition_responses[0].base_offset),
        )
    });
    assert_eq!(offsets, [vec![2, 1], vec![3]]);
}

/// Sends one record with `acks=0` and closes the connection.
fn produce_and_disconnect(fixture: &mut Fixture, topic: &str, value: &[u8]) {
    let mut request = produce_request(topic, 0, single_record_batch(START_TIME_MS, value));
    (request.acks, request.timeout_ms) = (0, 0);
    let pending = fixture.begin_send(1, 9, &request);
    fixture.run_for_ms(20);
    fixture.close_connection(pending);
}

/// Restarts the broker while the controller is down, so that it holds every request.
fn restart_without_controller(fixture: &mut Fixture) {
    fixture.stop_node(1);
    fixture.cluster.crash(0, Crash::Process);
    fixture.start_node(1);
}

#[test]
fn request_without_acks_is_served_after_its_connection_closes() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    restart_without_controller(&mut fixture);
    produce_and_disconnect(&mut fixture, "topic-0", b"before unfencing");
    fixture.start_node(0);
    fixture.wait_for_brokers();
    finish_opening(&mut fixture);
    assert_eq!(high_watermark(&mut fixture, "topic-0"), Ok(2));

    fixture.stop_node(1);
    let last = start_slowly(&mut fixture).pop().expect("a topic");
    produce_and_disconnect(&mut fixture, &last, b"deferred log");
    assert!(unopened_topics(&fixture).contains(&last));
    finish_opening(&mut fixture);
    let expected = if last == "topic-0" { 3 } else { 2 };
    assert_eq!(high_watermark(&mut fixture, &last), Ok(expected));
}

#[test]
fn at_most_32_mib_of_requests_are_kept_for_closed_connections() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    restart_without_controller(&mut fixture);
    for _ in 0..40 {
        produce_and_disconnect(&mut fixture, "topic-0", &vec![0; 1_000_000]);
    }
    fixture.start_node(0);
    fixture.wait_for_brokers();
    finish_opening(&mut fixture);
    assert_eq!(high_watermark(&mut fixture, "topic-0"), Ok(1 + 33));
}

#[test]
fn query_of_all_partitions_does_not_delay_a_small_request() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.stop_node(1);
    let deferred = start_slowly(&mut fixture);
    let query = fixture.begin_send(1, 6, &list_offsets(&deferred));
    fixture.run_for_ms(100);
    let last = deferred.last().expect("a topic");
    let response = fixture.produce(last, single_record_batch(START_TIME_MS, b"second"));
    assert_eq!(response.error_code, 0);
    assert!(!query.is_finished() && !fixture.is_serving(fixture.first_broker));
}

#[test]
fn transaction_marker_opens_its_log_before_others() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.stop_node(1);
    let last = start_slowly(&mut fixture).pop().expect("a topic");
    let request = txn_marker_request(&last, (0, 0), TxnResult::Abort);
    let write_marker = |fixture: &mut Fixture| {
        fixture.send(1, &request).markers[0].topics[0].partitions[0].error_code
    };
    let not_open = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(write_marker(&mut fixture), not_open);
    fixture.run_for_ms(300);
    assert_eq!(write_marker(&mut fixture), 0);
    assert!(!unopened_topics(&fixture).is_empty());
}

#[test]
fn deleted_topic_removes_its_deferred_log() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.stop_node(1);
    let last = start_slowly(&mut fixture).pop().expect("a topic");
    fixture.delete_topic(&last);
    fixture.create_topic(&last, 1, &[]);
    finish_opening(&mut fixture);
    assert_eq!(high_watermark(&mut fixture, &last), Ok(0));
    let files = fixture.disk(1).files_below(Path::new("/data"));
    let prefix = format!("/data/{last}-0");
    assert!(!files.iter().any(|it| it.starts_with(&prefix)), "{files:?}");
}

#[test]
fn shutdown_with_deferred_logs_loses_nothing() {
    for was_clean in [true, false] {
        let mut fixture = with_records(Layout::Separate(1), 1);
        match was_clean {
            true => fixture.stop_node(1),
            false => fixture.cluster.crash(1, Crash::Process),
        }
        start_slowly(&mut fixture);
        fixture.stop_node(1);
        // Logs that were never recovered must not count as cleanly closed.
        let marker = Path::new("/data/.kafka_cleanshutdown");
        assert_eq!(fixture.disk(1).exists(marker), was_clean);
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
fn process_crash_defers_no_log_if_high_watermarks_are_lost() {
    let mut fixture = with_records(Layout::Separate(1), 1);
    fixture.cluster.crash(1, Crash::Process);
    let checkpoint = Path::new("/data/replication-offset-checkpoint");
    fixture.disk(1).remove_file(checkpoint).expect("a file");
    slow_down_disk(&fixture);
    start_broker(&mut fixture);
    assert!(unopened_topics(&fixture).is_empty());
}

#[test]
fn failover_does_not_wait_for_deferred_logs() {
    let mut fixture = with_records(Layout::Separate(2), 2);
    fixture.stop_node(1);
    let mut deferred = start_slowly(&mut fixture);
    let (first, last) = (
        topic_names().find(|it| !deferred.contains(it)),
        deferred.pop(),
    );
    let (first, last) = (first.expect("an open log"), last.expect("a deferred log"));
    // The first log rejoins its ISR, and is then the only candidate.
    fixture.run_for_ms(500);
    fixture.cluster.crash(2, Crash::Process);
    fixture.run_for_ms(500);
    assert_eq!(high_watermark(&mut fixture, &first), Ok(1));
    assert!(unopened_topics(&fixture).contains(&last));

    // After a power loss, the recovery needs the end offsets of the deferred logs.
    fixture.cluster.crash(2, Crash::Machine);
    fixture.start_node(2);
    finish_opening(&mut fixture);
    fixture.run_for_ms(2000);
    let image = fixture.broker(1).image();
    let mut partitions = image.topics().iter().flat_map(|it| it.partitions.iter());
    assert!(partitions.all(|(_, it)| it.has_leader() && it.in_sync.len() == 2));
}

#[test]
fn electable_replicas_are_open_before_broker_is_unfenced() {
    let mut fixture = with_records(Layout::Separate(2), 2);
    for member in [2, 1] {
        fixture.stop_node(member);
    }
    fixture.disk(1).set_delay(DiskDelay {
        operation: Duration::from_millis(1),
        ..DiskDelay::default()
    });
    fixture.start_node(1);
    assert_eq!(high_watermark(&mut fixture, "topic-0"), Ok(1));
    assert!(unopened_topics(&fixture).is_empty());
}
