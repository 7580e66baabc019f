//! Settings for response size limits, fetch sessions and the controller request timeout.

use environment_sim::Crash;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::describe_topic_partitions::{DescribeTopicPartitionsRequest, TopicRequest};
use protocol::messages::fetch::FetchResponse;
use records::Batch;
use scenarios::{ConfigSource, Fixture, Layout, TOPIC, create_topic_request, sized_fetch_request};

/// Opens a fetch session and fetches up to 1 MiB from the start of the log.
fn fetch(fixture: &mut Fixture) -> FetchResponse {
    let mut request = sized_fetch_request(TOPIC, 0, 0, 1 << 20);
    request.session_epoch = 0;
    fixture.send(12, &request)
}

#[test]
fn fetch_response_is_limited_by_fetch_max_bytes() {
    for (line, batches) in [("", 4), ("fetch.max.bytes=2500\n", 2)] {
        let mut fixture = Fixture::single_node(line, &ConfigSource::Unset);
        for _ in 0..4 {
            assert!(fixture.write(0, 1000));
        }
        let response = fetch(&mut fixture);
        let records = response.responses[0].partitions[0].records.clone();
        let bytes = records.expect("records").into_bytes().expect("bytes");
        let complete = Batch::split_lenient(bytes).filter(Result::is_ok);
        assert_eq!(complete.count(), batches, "{line}");
    }
}

#[test]
fn fetch_session_is_not_created_without_cache_slots() {
    let key = "max.incremental.fetch.session.cache.slots";
    for (line, opens) in [(String::new(), true), (format!("{key}=0\n"), false)] {
        let mut fixture = Fixture::single_node(&line, &ConfigSource::Unset);
        assert!(fixture.write(0, 10));
        assert_eq!(fetch(&mut fixture).session_id != 0, opens, "{line}");
    }
}

#[test]
fn describe_topic_partitions_response_respects_partition_limit() {
    for (line, partitions) in [("", 5), ("max.request.partition.size.limit=2\n", 2)] {
        let mut fixture =
            Fixture::start_new(Layout::Combined(1), &format!("num.partitions=5\n{line}"));
        let request = create_topic_request(TOPIC, -1, -1);
        fixture.send(7, &request);
        let request = DescribeTopicPartitionsRequest {
            topics: vec![TopicRequest { name: TOPIC.into() }],
            response_partition_limit: 1000,
            cursor: None,
        };
        let response = fixture.send(0, &request);
        assert_eq!(response.topics[0].partitions.len(), partitions, "{line}");
        assert_eq!(response.next_cursor.is_some(), partitions < 5, "{line}");
    }
}

#[test]
fn forwarded_request_fails_after_request_timeout() {
    for (line, limit_ms) in [("", 30_000), ("request.timeout.ms=4000\n", 4000)] {
        let mut fixture = Fixture::start_new(Layout::Separate(1), line);
        fixture.cluster.crash(0, Crash::Process);
        let request = CreateTopicsRequest {
            timeout_ms: 60_000,
            ..CreateTopicsRequest::default()
        };
        let pending = fixture.begin_send(1, 7, &request);
        fixture.run_for_ms(limit_ms - 1000);
        assert!(!pending.is_finished(), "{line}");
        fixture.run_for_ms(1500);
        assert!(pending.is_finished(), "{line}");
    }
}
