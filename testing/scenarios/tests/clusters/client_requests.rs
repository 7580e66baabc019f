//! Details of client responses: leader endpoints, fetch sessions, size limits and error precedence.

use codec::Records;
use environment_sim::Crash;
use protocol::ErrorCode;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic,
};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use records::{Batch, BatchBuilder};
use scenarios::{
    Fixture, Layout, assigned_topic_request, list_offsets_request, metadata_request,
    produce_request,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp, Uuid};

const CLIENT_PORT: u16 = 9092;
const INTER_BROKER_PORT: u16 = 9094;
/// A Produce version that uses topic names and reports the current leader.
const PRODUCE_VERSION: i16 = 10;
/// A Fetch version that uses topic IDs and reports the current leader.
const FETCH_VERSION: i16 = 16;

/// Starts nodes with separate client and inter-broker listeners, and creates a topic with the given
/// assignment.
fn start_cluster(nodes: usize, replicas: &[&[i32]]) -> (Fixture, Uuid) {
    let mut fixture = Fixture::new(Layout::Combined(nodes), "");
    for member in 0..nodes {
        let host = format!("n{}", member + 1);
        let lines = format!(
            "listeners=CLIENTS://{host}:{CLIENT_PORT},BROKERS://{host}:{INTER_BROKER_PORT},CONTROLLER://{host}:9093\n\
             listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             inter.broker.listener.name=BROKERS\n"
        );
        fixture.cluster.configure(member, &lines);
        fixture.start_node(member);
    }
    let request = assigned_topic_request("read", replicas, &[]);
    // The assignment is rejected until all brokers are registered.
    let mut created = fixture.send(7, &request).topics.remove(0);
    for _ in 0..100 {
        if created.error_code == 0 {
            break;
        }
        fixture.run_for_ms(100);
        created = fixture.send(7, &request).topics.remove(0);
    }
    assert_eq!(created.error_code, 0, "{:?}", created.error_message);
    fixture.run_for_secs(1);
    (fixture, created.topic_id)
}

fn batch_of_size(bytes: usize) -> Records {
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(Timestamp(1), None, Some(&vec![b'.'; bytes]), &[]);
    batch.build().into()
}

fn produce(
    fixture: &mut Fixture,
    at: (usize, u16),
    partition: i32,
    bytes: usize,
) -> ProduceResponse {
    let mut request = request_with_acks(1, "read", batch_of_size(bytes));
    request.topic_data[0].partition_data[0].index = partition;
    fixture.send_to(at, PRODUCE_VERSION, &request)
}

/// Returns a Produce request for partition 0 of a topic.
fn request_with_acks(acks: i16, topic: &str, records: Records) -> ProduceRequest {
    ProduceRequest {
        acks,
        ..produce_request(topic, 0, records)
    }
}

/// Returns a consumer's Fetch request in a session. `from` lists partitions and their fetch
/// offsets.
fn session_fetch_request(
    topic: Uuid,
    (id, epoch): (i32, i32),
    from: &[(i32, i64)],
) -> FetchRequest {
    let partition = |&(partition, offset): &(i32, i64)| FetchPartition {
        partition,
        fetch_offset: offset,
        current_leader_epoch: -1,
        partition_max_bytes: 50_000,
        ..FetchPartition::default()
    };
    let fetch_topic = FetchTopic {
        topic_id: topic,
        partitions: from.iter().map(partition).collect(),
        ..FetchTopic::default()
    };
    FetchRequest {
        min_bytes: 1,
        max_bytes: 100_000,
        session_id: id,
        session_epoch: epoch,
        topics: Vec::from_iter((!from.is_empty()).then_some(fetch_topic)),
        ..FetchRequest::default()
    }
}

/// Returns the next fetch offset of each partition that returned records.
fn next_offsets(response: FetchResponse) -> Vec<(i32, i64)> {
    let partitions = response.responses.into_iter().flat_map(|it| it.partitions);
    let next = partitions.filter_map(|data| {
        let bytes = data.records?.into_bytes().expect("bytes");
        let last = Batch::split_lenient(bytes).last()?.expect("valid data");
        Some((data.partition_index, last.header().next_offset().0))
    });
    next.collect()
}

#[test]
fn leader_hint_uses_same_listener_as_request() {
    let (mut fixture, topic) = start_cluster(2, &[&[1]]);
    for port in [CLIENT_PORT, INTER_BROKER_PORT] {
        let response = produce(&mut fixture, (1, port), 0, 10);
        let partition_response = &response.responses[0].partition_responses[0];
        assert_eq!(
            partition_response.error_code,
            ErrorCode::NotLeaderOrFollower.code()
        );
        let ports: Vec<_> = response.node_endpoints.iter().map(|it| it.port).collect();
        assert_eq!(ports, [i32::from(port)]);
        let request = session_fetch_request(topic, (0, -1), &[(0, 0)]);
        let response = fixture.send_to((1, port), FETCH_VERSION, &request);
        let ports: Vec<_> = response.node_endpoints.iter().map(|it| it.port).collect();
        assert_eq!(ports, [i32::from(port)]);
    }
}

#[test]
fn waiting_fetch_reports_new_leader_after_reassignment() {
    let (mut fixture, topic) = start_cluster(2, &[&[1]]);
    let request = FetchRequest {
        max_wait_ms: 600_000,
        ..session_fetch_request(topic, (0, -1), &[(0, 0)])
    };
    let pending = fixture.begin_send((0, CLIENT_PORT), FETCH_VERSION, &request);
    fixture.run_for_secs(1);
    fixture.reassign("read", &[2]);
    let response = fixture.receive(pending);
    let partition_response = &response.responses[0].partitions[0];
    assert_eq!(
        partition_response.error_code,
        ErrorCode::NotLeaderOrFollower.code()
    );
    assert_eq!(partition_response.current_leader.leader_id, 2);
    assert_eq!(response.node_endpoints[0].port, i32::from(CLIENT_PORT));
}

#[test]
fn oversized_batches_are_not_starved_by_other_partitions() {
    let (mut fixture, topic) = start_cluster(1, &[&[1][..]; 5]);
    for partition in 0..5 {
        let is_large = [1, 2].contains(&partition);
        let (times, bytes) = if is_large { (1, 60_000) } else { (60, 10_000) };
        for _ in 0..times {
            produce(&mut fixture, (0, CLIENT_PORT), partition, bytes);
        }
    }
    let mut next = vec![(0, 0), (1, 0), (2, 0), (3, 0), (4, 0)];
    let (mut session, mut fetched) = (0, Vec::new());
    for epoch in 0..8 {
        let request = session_fetch_request(topic, (session, epoch), &next);
        let response = fixture.send(FETCH_VERSION, &request);
        session = response.session_id;
        next = next_offsets(response);
        fetched.extend(next.iter().map(|(partition, _)| *partition));
    }
    assert!(fetched.contains(&1) && fetched.contains(&2), "{fetched:?}");
}

#[test]
fn fetch_returns_early_if_min_bytes_exceeds_its_size_limits() {
    let (mut fixture, topic) = start_cluster(1, &[&[1]]);
    for _ in 0..6 {
        produce(&mut fixture, (0, CLIENT_PORT), 0, 20_000);
    }
    // Two batches fit into the partition's 50,000 bytes.
    for (min_bytes, max_bytes, read_to) in
        [(50_000, 100_000, 2), (i32::MAX, 45_000, 2), (50_000, 1, 1)]
    {
        let request = FetchRequest {
            max_wait_ms: 600_000,
            min_bytes,
            max_bytes,
            ..session_fetch_request(topic, (0, -1), &[(0, 0)])
        };
        let response = fixture.send(FETCH_VERSION, &request);
        assert_eq!(next_offsets(response), [(0, read_to)]);
    }
}

#[test]
fn fetch_session_closes_when_last_partition_is_removed() {
    let (mut fixture, topic) = start_cluster(1, &[&[1]]);
    let opened = fixture.send(
        FETCH_VERSION,
        &session_fetch_request(topic, (0, 0), &[(0, 0)]),
    );
    let request = FetchRequest {
        max_wait_ms: 600_000,
        forgotten_topics_data: vec![ForgottenTopic {
            topic_id: topic,
            partitions: vec![0],
            ..ForgottenTopic::default()
        }],
        ..session_fetch_request(topic, (opened.session_id, 1), &[])
    };
    let ended = fixture.send(FETCH_VERSION, &request);
    assert_eq!((ended.error_code, ended.session_id), (0, 0));
    let request = session_fetch_request(topic, (opened.session_id, 2), &[(0, 0)]);
    let error_code = fixture.send(FETCH_VERSION, &request).error_code;
    assert_eq!(error_code, ErrorCode::FetchSessionIdNotFound.code());
}

#[test]
fn list_offsets_rejects_duplicate_partition() {
    let (mut fixture, _) = start_cluster(1, &[&[1], &[1]]);
    let partition = |(partition_index, timestamp)| ListOffsetsPartition {
        partition_index,
        timestamp,
        ..ListOffsetsPartition::default()
    };
    let topic = ListOffsetsTopic {
        name: "read".into(),
        partitions: [(0, -1), (0, -2), (1, -1)].map(partition).into(),
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic],
        ..ListOffsetsRequest::default()
    };
    let response = fixture.send(5, &request);
    let errors = response.topics[0].partitions.iter().map(|it| it.error_code);
    let invalid = ErrorCode::InvalidRequest.code();
    assert_eq!(errors.collect::<Vec<_>>(), [invalid, invalid, 0]);
}

#[test]
fn dead_broker_stays_in_metadata_until_session_timeout() {
    let (mut fixture, _) = start_cluster(3, &[&[1, 2, 3]]);
    let request = metadata_request("read");
    let listed = |fixture: &mut Fixture| {
        let response = fixture.send_to(1, 12, &request);
        let brokers = response.brokers.iter().map(|broker| broker.node_id);
        let leader = response.topics[0].partitions[0].leader_id;
        (leader, brokers.collect::<Vec<_>>())
    };
    assert_eq!(listed(&mut fixture), (1, vec![1, 2, 3]));
    fixture.cluster.crash(0, Crash::Process);
    let mut after = listed(&mut fixture);
    for _ in 0..100 {
        if ![1, -1].contains(&after.0) {
            break;
        }
        fixture.run_for_ms(20);
        after = listed(&mut fixture);
    }
    assert_eq!(after, (2, vec![1, 2, 3]), "leadership has moved");
    let brokers_only = MetadataRequest {
        topics: Some(Vec::new()),
        ..MetadataRequest::default()
    };
    let live = fixture.send_to(1, 12, &brokers_only).brokers;
    assert!(live.iter().all(|broker| broker.node_id != 1));
    fixture.run_for_secs(4);
    assert_eq!(
        listed(&mut fixture).1,
        [2, 3],
        "the broker is omitted after one session"
    );
}

#[test]
fn fetch_session_with_topic_names_rejects_topic_ids() {
    let (mut fixture, topic) = start_cluster(1, &[&[1]]);
    let mut by_name = session_fetch_request(topic, (0, 0), &[(0, 0)]);
    by_name.topics[0].topic = "read".into();
    by_name.topics[0].topic_id = Uuid([0; 16]);
    let opened = fixture.send(12, &by_name);
    assert_eq!(opened.error_code, 0);
    let by_id = session_fetch_request(topic, (opened.session_id, 1), &[(0, 0)]);
    let mixed = fixture.send(FETCH_VERSION, &by_id);
    let rejected = (ErrorCode::FetchSessionTopicIdError.code(), 0);
    assert_eq!((mixed.error_code, mixed.session_id), rejected);
}

#[test]
fn rejected_batch_response_includes_log_start_offset() {
    const FAR_FUTURE: Timestamp = Timestamp(i64::MAX / 2);
    let (mut fixture, _) = start_cluster(1, &[&[1]]);
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(FAR_FUTURE, None, Some(b"late"), &[]);
    let request = request_with_acks(1, "read", batch.build().into());
    let rejected = fixture.send(PRODUCE_VERSION, &request);
    let rejected = &rejected.responses[0].partition_responses[0];
    assert_eq!(rejected.error_code, ErrorCode::InvalidTimestamp.code());
    assert_eq!(rejected.log_start_offset, 0);
}

#[test]
fn unknown_topic_takes_precedence_over_invalid_acks() {
    let (mut fixture, _) = start_cluster(1, &[&[1]]);
    for (topic, error) in [
        ("read", ErrorCode::InvalidRequiredAcks),
        ("missing", ErrorCode::UnknownTopicOrPartition),
    ] {
        let response = fixture.send(
            PRODUCE_VERSION,
            &request_with_acks(2, topic, batch_of_size(1)),
        );
        let response = &response.responses[0].partition_responses[0];
        assert_eq!(response.error_code, error.code(), "{topic}");
    }
}

#[test]
fn unsupported_timestamp_error_takes_precedence_over_unknown_topic_error() {
    let (mut fixture, _) = start_cluster(1, &[&[1]]);
    // `MAX_TIMESTAMP` (-3) needs version 7, and no special value is below -6.
    for (version, timestamp) in [(6, -3), (10, -7)] {
        let request = list_offsets_request("missing", timestamp);
        let response = fixture.send(version, &request);
        let error = response.topics[0].partitions[0].error_code;
        assert_eq!(error, ErrorCode::UnsupportedVersion.code(), "{timestamp}");
    }
}

#[test]
fn follower_describes_producers_of_partition() {
    let (mut fixture, _) = start_cluster(2, &[&[1, 2]]);
    let mut batch = BatchBuilder::new(Offset(0)).producer(ProducerId(77), ProducerEpoch(3), 0);
    batch.append(Timestamp(1), None, Some(b"one"), &[]);
    let stored = fixture.send(
        PRODUCE_VERSION,
        &request_with_acks(-1, "read", batch.build().into()),
    );
    assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
    let topic = TopicRequest {
        name: "read".into(),
        partition_indexes: vec![0],
    };
    let request = DescribeProducersRequest {
        producer_ids: Vec::new(),
        topics: vec![topic],
    };
    for node in [0, 1] {
        let response = fixture.send_to(node, 0, &request);
        let partition = &response.topics[0].partitions[0];
        let listed = partition.active_producers.iter().map(|it| it.producer_id);
        let listed: Vec<i64> = listed.collect();
        assert_eq!((partition.error_code, listed), (0, vec![77]), "node {node}");
    }
}

#[test]
fn invalid_batch_takes_precedence_over_not_leader_error() {
    let (mut fixture, _) = start_cluster(2, &[&[1]]);
    for (records, error) in [
        (batch_of_size(1), ErrorCode::NotLeaderOrFollower),
        (Records::default(), ErrorCode::InvalidRecord),
    ] {
        let response = fixture.send_to(1, PRODUCE_VERSION, &request_with_acks(1, "read", records));
        let response = &response.responses[0].partition_responses[0];
        assert_eq!(response.error_code, error.code());
    }
}

#[test]
fn fetch_error_for_existing_partition_returns_null_aborted_transactions() {
    let (mut fixture, topic) = start_cluster(2, &[&[1]]);
    let missing = Uuid([7; 16]);
    for (topic, error, is_null) in [
        (topic, ErrorCode::NotLeaderOrFollower, true),
        (missing, ErrorCode::UnknownTopicId, false),
    ] {
        let response = fixture.send_to(
            1,
            FETCH_VERSION,
            &session_fetch_request(topic, (0, -1), &[(0, 0)]),
        );
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.error_code, error.code());
        assert_eq!(
            partition.aborted_transactions.is_none(),
            is_null,
            "{error:?}"
        );
    }
}
