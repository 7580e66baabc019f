//! Validation of produced records, and the Kafka error codes for rejected ones.

use std::path::Path;

use bytes::Bytes;
use environment::Disk as _;
use environment_sim::Crash;
use protocol::ErrorCode;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorResponse;
use records::{BatchBuilder, Compression};
use scenarios::{
    Fixture, GROUP_KEY, Layout, find_coordinator_request, list_offsets_request, produce_request,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

const OFFSETS_TOPIC: &str = "__consumer_offsets";

fn start_broker() -> Fixture {
    start_broker_with("")
}

fn start_broker_with(properties: &str) -> Fixture {
    let mut fixture = Fixture::new(Layout::Combined(1), properties);
    fixture.start_nodes();
    fixture
}

fn batch_with_keys(keys: &[Option<&[u8]>]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    for key in keys {
        builder.append(Timestamp(-1), *key, Some(b"value"), &[]);
    }
    builder.build()
}

fn transactional_batch(base_offset: i64) -> Bytes {
    let builder = BatchBuilder::new(Offset(base_offset));
    let mut builder = builder
        .producer(ProducerId(7), ProducerEpoch(0), 0)
        .transactional();
    builder.append(Timestamp(-1), Some(b"key"), Some(b"value"), &[]);
    builder.build()
}

fn last_stable_offset(fixture: &mut Fixture, topic: &str) -> i64 {
    let mut request = list_offsets_request(topic, -1);
    request.isolation_level = 1;
    let response = fixture.send(7, &request);
    response.topics[0].partitions[0].offset
}

/// Sends a FindCoordinator request, which creates `__consumer_offsets`.
fn find_coordinator(fixture: &mut Fixture) -> FindCoordinatorResponse {
    let request = find_coordinator_request(GROUP_KEY, "readers");
    fixture.send(2, &request)
}

#[test]
fn clients_cannot_write_or_delete_records_of_internal_topics() {
    let mut fixture = start_broker();
    let _ = find_coordinator(&mut fixture);
    for name in ["__transaction_state", "__share_group_state"] {
        fixture.create_topic(name, 1, &[]);
    }
    let invalid = ErrorCode::InvalidTopicException.code();
    for name in [OFFSETS_TOPIC, "__transaction_state", "__share_group_state"] {
        let response = fixture.produce(name, batch_with_keys(&[Some(b"key")]));
        assert_eq!(response.error_code, invalid, "{name}: {response:?}");
        assert_eq!(fixture.try_delete_records(name, 0), invalid, "{name}");
    }
}

#[test]
fn transactional_batch_without_transactional_id_fails_whole_request() {
    let mut fixture = start_broker();
    fixture.create_topic("orders", 1, &[]);
    fixture.create_topic("events", 1, &[]);
    let rejected = ErrorCode::TransactionalIdAuthorizationFailed.code();
    let plain = batch_with_keys(&[Some(b"key")]);
    let mut both = produce_request("orders", 0, plain.clone());
    let transactional = produce_request("events", 0, transactional_batch(0));
    both.topic_data.extend(transactional.topic_data);
    for topic in fixture.send(9, &both).responses {
        let response = &topic.partition_responses[0];
        assert_eq!(response.error_code, rejected, "{response:?}");
    }
    let response = fixture.produce("events", plain);
    assert_eq!((response.error_code, response.base_offset), (0, 0));
    assert_eq!(last_stable_offset(&mut fixture, "events"), 1);
}

#[test]
fn delete_records_ends_open_transaction_recovered_from_log() {
    let mut fixture = start_broker();
    fixture.create_topic("orders", 1, &[]);
    for _ in 0..6 {
        let response = fixture.produce("orders", batch_with_keys(&[Some(b"key")]));
        assert_eq!(response.error_code, 0);
    }
    let disk = fixture.disk(0);
    fixture.cluster.crash(0, Crash::Process);
    let mut log = Vec::new();
    for offset in 0..6 {
        let mut builder = BatchBuilder::new(Offset(offset));
        builder.append(Timestamp(-1), Some(b"key"), Some(b"value"), &[]);
        let is_open = offset == 1 || offset == 3;
        log.extend(if is_open {
            transactional_batch(offset)
        } else {
            builder.build()
        });
    }
    let path = Path::new("/data/orders-0/00000000000000000000.log");
    let file = disk
        .open(path, environment::OpenMode::Truncate)
        .expect("opened");
    file.write_all_at(&[&log], 0).expect("written");
    fixture.start_node(0);

    assert_eq!(last_stable_offset(&mut fixture, "orders"), 1);
    assert_eq!(fixture.try_delete_records("orders", 3), 0);
    assert_eq!(last_stable_offset(&mut fixture, "orders"), 3);
    assert_eq!(fixture.try_delete_records("orders", 4), 0);
    assert_eq!(last_stable_offset(&mut fixture, "orders"), 6);

    // The same holds after producer state is reloaded from disk.
    fixture.stop_node(0);
    fixture.start_node(0);
    assert_eq!(last_stable_offset(&mut fixture, "orders"), 6);
}

#[test]
fn response_lists_every_invalid_record_of_batch() {
    let mut fixture = start_broker();
    fixture.create_topic("latest", 1, &[("cleanup.policy", "compact")]);
    let keys = [Some(&b"a"[..]), None, Some(b"c"), None];
    let response = fixture.produce("latest", batch_with_keys(&keys));
    assert_eq!(response.error_code, ErrorCode::InvalidRecord.code());
    let errors = response.record_errors.iter();
    let indexes: Vec<i32> = errors.map(|error| error.batch_index).collect();
    assert_eq!(indexes, [1, 3]);
    let second = response.record_errors[1]
        .batch_index_error_message
        .as_deref();
    assert!(
        second.is_some_and(|message| message.contains("record 3")),
        "{second:?}"
    );

    let has_messages = produce_many_keyless_records(&mut fixture);
    assert_eq!(has_messages.len(), 500);
    let with_message = has_messages
        .iter()
        .filter(|has_message| **has_message)
        .count();
    assert_eq!(with_message, 100);
}

fn produce_many_keyless_records(fixture: &mut Fixture) -> Vec<bool> {
    let response = fixture.produce("latest", batch_with_keys(&[None; 500]));
    let errors = response.record_errors.iter();
    errors
        .map(|error| error.batch_index_error_message.is_some())
        .collect()
}

#[test]
fn size_limits_apply_to_recompressed_batch() {
    let mut fixture = start_broker();
    let mut zeros = BatchBuilder::new(Offset::ZERO).compression(Compression::Gzip);
    zeros.append(Timestamp(-1), Some(b"key"), Some(&vec![0; 2 << 20]), &[]);
    let zeros = zeros.build();
    let small = ("max.message.bytes", "100000");
    let large = ("max.message.bytes", "10000000");
    let plain = ("compression.type", "uncompressed");
    let segments = ("segment.bytes", "1048576");
    let cases: [(&str, &[_], ErrorCode); 3] = [
        ("packed", &[("compression.type", "lz4")], ErrorCode::None),
        ("small", &[plain, small], ErrorCode::MessageTooLarge),
        (
            "segments",
            &[plain, large, segments],
            ErrorCode::RecordListTooLarge,
        ),
    ];
    for (name, configs, error) in cases {
        fixture.create_topic(name, 1, configs);
        let response = fixture.produce(name, zeros.clone());
        assert_eq!(response.error_code, error.code(), "{name}: {response:?}");
    }
}

#[test]
fn producer_id_expiration_can_be_changed_without_restart() {
    let properties = "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\n";
    let mut fixture = start_broker_with(properties);
    let log_append_time = [("message.timestamp.type", "LogAppendTime")];
    fixture.create_topic("orders", 1, &log_append_time);
    let batch_with_sequence = |sequence| {
        let builder = BatchBuilder::new(Offset::ZERO);
        let mut builder = builder.producer(ProducerId(7), ProducerEpoch(0), sequence);
        builder.append(Timestamp(-1), Some(b"key"), Some(b"value"), &[]);
        builder.build()
    };
    let write = |fixture: &mut Fixture, sequence| {
        fixture.run_for_secs(5);
        fixture
            .produce("orders", batch_with_sequence(sequence))
            .error_code
    };
    assert_eq!(write(&mut fixture, 0), 0);
    let gap = ErrorCode::OutOfOrderSequenceNumber.code();
    assert_eq!(write(&mut fixture, 100), gap);
    fixture.set_cluster_default("producer.id.expiration.ms", "1000");
    assert_eq!(write(&mut fixture, 100), 0);
}

#[test]
fn adding_offsets_to_transaction_creates_their_topic() {
    let mut fixture = Fixture::start_new(Layout::Combined(3), "");
    let request = AddOffsetsToTxnRequest {
        transactional_id: "app".into(),
        group_id: "group".into(),
        ..AddOffsetsToTxnRequest::default()
    };
    fixture.send(3, &request);
    fixture.wait_until("the topic", |it| {
        it.image().topic("__consumer_offsets").is_some()
    });
}
