//! Settings for consumer groups and committed offsets.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::messages::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use records::{Batch, Compression};
use scenarios::{
    ConfigSource, Fixture, GROUP, GROUP_KEY, Layout, TOPIC, broker_id, find_coordinator_request,
    offset_commit_request,
};

const SINGLE_OFFSETS_PARTITION: &str = "offsets.topic.num.partitions=1\n";

/// Starts a broker and waits until it coordinates the group.
pub(crate) fn start_coordinator(properties: &str) -> Fixture {
    let properties = format!("{SINGLE_OFFSETS_PARTITION}{properties}");
    let mut fixture = Fixture::single_node(&properties, &ConfigSource::Unset);
    find_coordinator(&mut fixture);
    fixture
}

/// Like [`start_coordinator`], and applies a setting.
pub(crate) fn start_with_setting(properties: &str, source: &ConfigSource) -> Fixture {
    let mut fixture = start_coordinator(&format!("{properties}{}", source.properties_line()));
    fixture.apply(source);
    fixture
}

/// Finds the coordinator, which creates `__consumer_offsets`, and waits until it has loaded its
/// groups.
fn find_coordinator(fixture: &mut Fixture) -> i32 {
    let request = find_coordinator_request(GROUP_KEY, GROUP);
    for _ in 0..100 {
        let response = fixture.send(3, &request);
        if response.error_code == 0
            && (fetch_committed_offset(fixture).0 == 0
                || response.node_id != broker_id(fixture.first_broker).0)
        {
            return response.node_id;
        }
        fixture.run_for_ms(100);
    }
    panic!("there is no coordinator");
}

pub(crate) fn join_request(session_timeout_ms: i32) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            ..JoinGroupRequestProtocol::default()
        }],
        ..JoinGroupRequest::default()
    }
}

fn join(fixture: &mut Fixture, session_timeout_ms: i32) -> JoinGroupResponse {
    // Later versions require a second request with the assigned member ID.
    fixture.send(3, &join_request(session_timeout_ms))
}

pub(crate) fn commit_request(metadata: &str) -> OffsetCommitRequest {
    let mut request = offset_commit_request(GROUP, TOPIC, 7);
    request.topics[0].partitions[0].committed_metadata = Some(metadata.into());
    request
}

fn commit(fixture: &mut Fixture, metadata: &str) -> i16 {
    let response = fixture.send(8, &commit_request(metadata));
    response.topics[0].partitions[0].error_code
}

/// Returns the error code and the committed offset, which is -1 if there is none.
fn fetch_committed_offset(fixture: &mut Fixture) -> (i16, i64) {
    let request = OffsetFetchRequest {
        group_id: GROUP.into(),
        topics: Some(vec![OffsetFetchRequestTopic {
            name: TOPIC.into(),
            partition_indexes: vec![0],
        }]),
        ..OffsetFetchRequest::default()
    };
    let response = fixture.send(7, &request);
    let topic = response.topics.first();
    let partition = topic.and_then(|topic| topic.partitions.first());
    let offset = partition.map_or(-1, |partition| partition.committed_offset);
    (response.error_code, offset)
}

#[test]
fn join_is_rejected_for_invalid_session_timeout_or_full_group() {
    let invalid = ErrorCode::InvalidSessionTimeout.code();
    let full = ErrorCode::GroupMaxSizeReached.code();
    for (line, timeout_ms, second) in [
        ("", 10_000, 0),
        ("group.min.session.timeout.ms=20000", 10_000, invalid),
        ("group.max.session.timeout.ms=9000", 10_000, invalid),
        ("group.max.size=1", 10_000, full),
    ] {
        let mut fixture =
            start_coordinator(&format!("group.initial.rebalance.delay.ms=0\n{line}\n"));
        let at = fixture.first_broker;
        let first = fixture.begin_send(at, 3, &join_request(timeout_ms));
        fixture.run_for_ms(100);
        let response = match second {
            0 => fixture.receive(first),
            _ => join(&mut fixture, timeout_ms),
        };
        assert_eq!(response.error_code, second, "{line}");
    }
}

#[test]
fn new_group_waits_for_initial_rebalance_delay() {
    for delay_ms in [0, 3000, 10_000] {
        let line = format!("group.initial.rebalance.delay.ms={delay_ms}\n");
        let mut fixture = start_coordinator(&line);
        let start = fixture.now();
        assert_eq!(join(&mut fixture, 10_000).error_code, 0);
        let elapsed_ms = fixture.now().since(start).as_millis();
        assert!(
            (delay_ms..delay_ms + 1000).contains(&elapsed_ms),
            "{line}: {elapsed_ms}"
        );
    }
}

#[test]
fn oversized_offset_metadata_is_rejected() {
    let too_large = ErrorCode::OffsetMetadataTooLarge.code();
    for (line, error) in [("", 0), ("offset.metadata.max.bytes=3\n", too_large)] {
        let mut fixture = start_coordinator(line);
        assert_eq!(commit(&mut fixture, "note"), error, "{line}");
    }
}

#[test]
fn offsets_topic_uses_configured_compression_codec() {
    let cases = [
        ("", Compression::None),
        ("offsets.topic.compression.codec=1\n", Compression::Gzip),
    ];
    for (line, codec) in cases {
        let mut fixture = start_coordinator(line);
        assert_eq!(commit(&mut fixture, ""), 0);
        let log = fixture.log(0, "__consumer_offsets", 0).expect("a log");
        let batch = Batch::parse_first(&log).expect("a batch");
        assert_eq!(batch.header().compression(), Ok(codec), "{line}");
    }
}

#[test]
fn offsets_of_empty_group_expire_at_retention_check() {
    let (short_retention, frequent_check) = (
        "offsets.retention.minutes=1\n",
        "offsets.retention.check.interval.ms=1000\n",
    );
    for (lines, offset) in [
        (short_retention.to_owned(), 7),
        (frequent_check.to_owned(), 7),
        (format!("{short_retention}{frequent_check}"), -1),
    ] {
        let mut fixture = start_coordinator(&lines);
        assert_eq!(commit(&mut fixture, ""), 0);
        fixture.run_for_ms(50_000);
        assert_eq!(fetch_committed_offset(&mut fixture), (0, 7));
        fixture.run_for_ms(30_000);
        assert_eq!(fetch_committed_offset(&mut fixture), (0, offset), "{lines}");
    }
}

#[test]
fn offsets_outlast_the_shorter_retention_of_one_broker() {
    let properties = format!("{SINGLE_OFFSETS_PARTITION}offsets.retention.check.interval.ms=1000");
    let mut fixture = start_with_own_setting(&properties, "offsets.retention.minutes=1");
    fixture.create_topic(TOPIC, 1, &[]);
    find_coordinator(&mut fixture);
    assert_eq!(commit(&mut fixture, ""), 0);
    fixture.run_for_secs(80);
    assert_eq!(fetch_committed_offset(&mut fixture), (0, 7));
}

/// Restarts one of two brokers with `line`, and leaves the other one stopped.
pub(crate) fn start_with_own_setting(properties: &str, line: &str) -> Fixture {
    let properties = format!(
        "offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n\
         transaction.state.log.min.isr=1\n{properties}"
    );
    let mut fixture = Fixture::start_new(Layout::Separate(2), &properties);
    for member in [2, 1] {
        fixture.stop_node(member);
    }
    fixture.cluster.configure(1, line);
    fixture.start_node(1);
    fixture.wait_until("the restart", |it| it.is_serving(1));
    fixture
}

#[test]
fn coordinator_loads_offsets_in_chunks_of_load_buffer_size() {
    let load_time = |line: &str| {
        let mut fixture = start_coordinator(line);
        for _ in 0..200 {
            assert_eq!(commit(&mut fixture, ""), 0);
        }
        fixture.stop_node(0);
        fixture.start_node(0);
        let start = fixture.now();
        while fetch_committed_offset(&mut fixture).1 != 7 {
            fixture.run_for_ms(1);
        }
        fixture.now().since(start)
    };
    let default_time = load_time("");
    let small_buffer_time = load_time("offsets.load.buffer.size=1\n");
    assert!(
        small_buffer_time > default_time + Duration::from_millis(150),
        "{default_time:?}, {small_buffer_time:?}"
    );
}

#[test]
fn offset_commit_times_out_waiting_for_replicas() {
    // The paused follower stays in the ISR, so the high watermark cannot advance.
    let long_timeouts = "broker.session.timeout.ms=60000\n\
                         replica.lag.time.max.ms=60000\n\
                         controlled.shutdown.enable=false\n\
                         offsets.topic.replication.factor=2\n";
    for (line, limit_ms) in [("", 5000), ("offsets.commit.timeout.ms=1500\n", 1500)] {
        let properties = format!("{SINGLE_OFFSETS_PARTITION}{long_timeouts}{line}");
        let mut fixture = Fixture::start_new(Layout::Separate(2), &properties);
        fixture.create_topic(TOPIC, 1, &[]);
        let leader = usize::try_from(find_coordinator(&mut fixture)).expect("a broker") - 1;
        fixture.run_for_ms(2000);
        fixture.first_broker = leader;
        fixture.pause(3 - leader, Duration::from_secs(30));
        let start = fixture.now();
        assert_ne!(commit(&mut fixture, ""), 0);
        let elapsed_ms = fixture.now().since(start).as_millis();
        assert!(
            (limit_ms..limit_ms + 500).contains(&elapsed_ms),
            "{line}: {elapsed_ms}"
        );
    }
}
