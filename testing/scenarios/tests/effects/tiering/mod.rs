//! Tiered storage: the effects of its settings, remote reads, failures and restores.

mod adoption;
mod careless_operator;
mod failures;
mod imported_gaps;
mod limits;
mod local_mistakes;
mod lost_setting;
mod orphans;
mod ownership;
mod reads;
mod recovery;
mod restore;
mod topics;
mod wrong_clocks;

use std::time::Duration;

use environment_sim::{StoreAvailability, StoreFaults};
use scenarios::{
    ACL_CLUSTER, ALL_OPERATIONS, ConfigSource, Fixture, Layout, Resource, START_TIME_MS, TIMEOUT,
    TOPIC, TOPIC_RESOURCE, TxnResult, allow_host, assigned_topic_request, fetch_request,
    list_offsets_request, single_record_batch, txn_marker_request,
};

/// Enables tiering with frequent checks. Later lines override these.
const PROPERTIES: &str = "remote.log.storage.system.enable=true\n\
                          highwater.remote.url=file:///remote\n\
                          remote.log.manager.task.interval.ms=100\n\
                          rlmm.config.remote.log.metadata.topic.num.partitions=1\n\
                          rlmm.config.remote.log.metadata.topic.replication.factor=1\n\
                          log.retention.check.interval.ms=100\n\
                          log.initial.task.delay.ms=100\n";
const TEST_TOPIC: Resource = (TOPIC_RESOURCE, TOPIC);
const TIERED: (&str, &str) = ("remote.storage.enable", "true");
/// Each record of [`RECORD_BYTES`] gets its own segment.
const SMALL_SEGMENTS: (&str, &str) = ("internal.segment.bytes", "15000");
const RECORD_BYTES: usize = 10_000;
/// Keeps only the last two segments of a partition on disk.
const SHORT_LOCAL_LOG: &str = "log.local.retention.bytes=15000\n";

/// Starts a cluster with one tiered topic on its first broker, and applies a setting.
fn start_with(layout: Layout, properties: &str, source: &ConfigSource) -> Fixture {
    let line = source.properties_line();
    let mut fixture = Fixture::start_new(layout, &format!("{PROPERTIES}{properties}{line}"));
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    fixture.apply(source);
    fixture
}

fn start(properties: &str, source: &ConfigSource) -> Fixture {
    start_with(Layout::Combined(1), properties, source)
}

/// Starts one node whose topic has six segments, of which the first four are only remote.
fn start_with_remote_records(properties: &str, source: &ConfigSource) -> Fixture {
    let mut fixture = start(&format!("{SHORT_LOCAL_LOG}{properties}"), source);
    write_segments(&mut fixture, TOPIC, 6);
    wait_for_uploads(&mut fixture, 4, 5);
    fixture
}

/// Checks that `has_effect` holds for each source, and not for the default.
#[track_caller]
fn assert_effect(sources: Vec<ConfigSource>, has_effect: impl Fn(&ConfigSource) -> bool) {
    assert!(!has_effect(&ConfigSource::Unset), "{:?}", sources[0]);
    for source in sources {
        assert!(has_effect(&source), "{source:?}");
    }
}

fn write_segments(fixture: &mut Fixture, topic: &str, count: usize) {
    for _ in 0..count {
        let batch = single_record_batch(START_TIME_MS, &[b'.'; RECORD_BYTES]);
        assert_eq!(fixture.produce(topic, batch).error_code, 0);
    }
}

/// Returns the keys of all objects but the claims.
fn segment_keys(fixture: &Fixture) -> Vec<String> {
    let keys = fixture.cluster.simulation.store().objects().keys().cloned();
    keys.filter(|key| !key.starts_with(remote_format::claims::PREFIX))
        .collect()
}

/// Counts the segments whose upload is complete.
fn remote_segments(fixture: &Fixture) -> usize {
    let keys = fixture.cluster.simulation.store().objects().keys();
    keys.filter(|key| key.ends_with(".rsm-manifest")).count()
}

/// Runs until `is_done`, and returns the simulated time that this took.
#[track_caller]
fn time_until(fixture: &mut Fixture, is_done: impl FnMut(&mut Fixture) -> bool) -> Duration {
    let elapsed = fixture.poll(Duration::from_millis(100), 2 * TIMEOUT, is_done);
    elapsed.expect("the condition is met within two minutes")
}

fn set_store_availability(fixture: &mut Fixture, availability: StoreAvailability) {
    fixture.cluster.simulation.set_store_faults(StoreFaults {
        availability,
        ..StoreFaults::default()
    });
}

fn set_store_availability_for(
    fixture: &mut Fixture,
    member: usize,
    availability: StoreAvailability,
) {
    let faults = StoreFaults {
        availability,
        ..StoreFaults::default()
    };
    let process = fixture.cluster.process(member);
    (fixture.cluster.simulation).set_store_faults_of(process, faults);
}

/// Sends ListOffsets in the oldest version that has the timestamp, so that it usually has no
/// timeout of its own. Returns the error code and the offset.
fn list_offset(fixture: &mut Fixture, topic: &str, timestamp: i64) -> (i16, i64) {
    let mut request = list_offsets_request(topic, timestamp);
    request.timeout_ms = 2000;
    let version = if timestamp == -6 { 11 } else { 9 };
    let response = fixture
        .send(version, &request)
        .topics
        .remove(0)
        .partitions
        .remove(0);
    (response.error_code, response.offset)
}

fn local_start_offset(fixture: &mut Fixture, topic: &str) -> i64 {
    list_offset(fixture, topic, -4).1
}

/// Returns whether one fetch returns records.
fn fetches_records(fixture: &mut Fixture, topic: &str, offset: i64) -> bool {
    let records = fixture.fetch(topic, offset).records;
    records.is_some_and(|it| !it.is_empty())
}

/// Runs until the local log starts at `local_start`, and all records below `end` are uploaded.
#[track_caller]
fn wait_for_uploads(fixture: &mut Fixture, local_start: i64, end: i64) {
    time_until(fixture, |it| {
        local_start_offset(it, TOPIC) == local_start && list_offset(it, TOPIC, -5) == (0, end - 1)
    });
}

/// Returns the key of the `.log` object of the segment that starts at `offset`.
fn log_object(fixture: &Fixture, offset: i64) -> String {
    let name = format!("/{offset:020}-");
    let mut keys = fixture.cluster.simulation.store().objects().keys();
    let key = keys.find(|key| key.contains(&name) && key.ends_with(".log"));
    key.expect("the segment is uploaded").clone()
}

/// Returns the problems that the broker reports for the topic.
fn problems(fixture: &mut Fixture) -> String {
    problems_of(fixture, TOPIC)
}

fn problems_of(fixture: &mut Fixture, topic: &str) -> String {
    fixture.replica_report(fixture.first_broker, topic, "highwater.replica.problems")
}
