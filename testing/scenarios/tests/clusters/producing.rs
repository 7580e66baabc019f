//! Validation of produced records, and the Kafka error codes for rejected ones.

use std::path::Path;
use std::time::Duration;

use crate::test_client::send_request;
use bytes::Bytes;
use codec::{Piece, Records};
use environment::Disk as _;
use environment_sim::{Crash, SimulationSettings};
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use records::{BatchBuilder, Compression};
use simulator::{Cluster, ClusterSettings};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

const OFFSETS_TOPIC: &str = "__consumer_offsets";

fn start_broker() -> Cluster {
    start_broker_with("")
}

fn start_broker_with(properties: &str) -> Cluster {
    let simulation = SimulationSettings {
        seed: 1,
        ..SimulationSettings::default()
    };
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: 1,
        properties: properties.to_owned(),
        simulation,
    });
    cluster.start(0).expect("the node starts");
    cluster
}

fn create_topic(cluster: &mut Cluster, name: &str, configs: &[(&str, &str)]) {
    let config = |(key, value): &(&str, &str)| CreatableTopicConfig {
        name: (*key).into(),
        value: Some((*value).into()),
    };
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: configs.iter().map(config).collect(),
            ..CreatableTopic::default()
        }],
        timeout_ms: 2000,
        ..CreateTopicsRequest::default()
    };
    let response = send_request(cluster, 0, 7, &request);
    assert_eq!(response.topics[0].error_code, 0, "{response:?}");
}

fn produce_with_transactional_id(
    cluster: &mut Cluster,
    transactional_id: Option<&str>,
    topics: &[(&str, Bytes)],
) -> Vec<PartitionProduceResponse> {
    let data = |(name, batch): &(&str, Bytes)| TopicProduceData {
        name: (*name).into(),
        partition_data: vec![PartitionProduceData {
            index: 0,
            records: Some(Records {
                pieces: vec![Piece::Bytes(batch.clone())],
            }),
        }],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        transactional_id: transactional_id.map(Into::into),
        acks: -1,
        timeout_ms: 2000,
        topic_data: topics.iter().map(data).collect(),
    };
    let response = send_request(cluster, 0, 9, &request);
    let partitions = response.responses.into_iter();
    partitions
        .flat_map(|topic| topic.partition_responses)
        .collect()
}

fn produce(cluster: &mut Cluster, topic: &str, batch: Bytes) -> PartitionProduceResponse {
    produce_with_transactional_id(cluster, None, &[(topic, batch)]).remove(0)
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

fn delete_below(cluster: &mut Cluster, topic: &str, offset: i64) -> i16 {
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: topic.into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset,
            }],
        }],
        timeout_ms: 2000,
    };
    let response = send_request(cluster, 0, 2, &request);
    response.topics[0].partitions[0].error_code
}

fn last_stable_offset(cluster: &mut Cluster, topic: &str) -> i64 {
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: 1,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: vec![ListOffsetsPartition {
                partition_index: 0,
                current_leader_epoch: -1,
                timestamp: -1,
            }],
        }],
        ..ListOffsetsRequest::default()
    };
    let response = send_request(cluster, 0, 7, &request);
    response.topics[0].partitions[0].offset
}

/// Sends a FindCoordinator request, which creates `__consumer_offsets`.
fn find_coordinator(cluster: &mut Cluster) -> FindCoordinatorResponse {
    let request = FindCoordinatorRequest {
        key: "readers".into(),
        ..FindCoordinatorRequest::default()
    };
    send_request(cluster, 0, 2, &request)
}

#[test]
fn clients_cannot_write_or_delete_records_of_internal_topics() {
    let mut cluster = start_broker();
    let _ = find_coordinator(&mut cluster);
    for name in ["__transaction_state", "__share_group_state"] {
        create_topic(&mut cluster, name, &[]);
    }
    let invalid = ErrorCode::InvalidTopicException.code();
    for name in [OFFSETS_TOPIC, "__transaction_state", "__share_group_state"] {
        let response = produce(&mut cluster, name, batch_with_keys(&[Some(b"key")]));
        assert_eq!(response.error_code, invalid, "{name}: {response:?}");
        assert_eq!(delete_below(&mut cluster, name, 0), invalid, "{name}");
    }
}

#[test]
fn transactional_batch_without_transactional_id_fails_whole_request() {
    let mut cluster = start_broker();
    create_topic(&mut cluster, "orders", &[]);
    create_topic(&mut cluster, "events", &[]);
    let rejected = ErrorCode::TransactionalIdAuthorizationFailed.code();
    let plain = batch_with_keys(&[Some(b"key")]);
    let both = [
        ("orders", plain.clone()),
        ("events", transactional_batch(0)),
    ];
    for response in produce_with_transactional_id(&mut cluster, None, &both) {
        assert_eq!(response.error_code, rejected, "{response:?}");
    }
    let response = produce(&mut cluster, "events", plain);
    assert_eq!((response.error_code, response.base_offset), (0, 0));
    assert_eq!(last_stable_offset(&mut cluster, "events"), 1);
}

#[test]
fn delete_records_ends_open_transaction_recovered_from_log() {
    let mut cluster = start_broker();
    create_topic(&mut cluster, "orders", &[]);
    for _ in 0..6 {
        let response = produce(&mut cluster, "orders", batch_with_keys(&[Some(b"key")]));
        assert_eq!(response.error_code, 0);
    }
    let disk = cluster.simulation.disk(cluster.process(0)).clone();
    cluster.crash(0, Crash::Process);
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
    cluster.start(0).expect("the node starts");

    assert_eq!(last_stable_offset(&mut cluster, "orders"), 1);
    assert_eq!(delete_below(&mut cluster, "orders", 3), 0);
    assert_eq!(last_stable_offset(&mut cluster, "orders"), 3);
    assert_eq!(delete_below(&mut cluster, "orders", 4), 0);
    assert_eq!(last_stable_offset(&mut cluster, "orders"), 6);

    // The same holds after producer state is reloaded from disk.
    assert!(cluster.stop(0, Duration::from_secs(30)));
    cluster.start(0).expect("the node starts");
    assert_eq!(last_stable_offset(&mut cluster, "orders"), 6);
}

#[test]
fn response_lists_every_invalid_record_of_batch() {
    let mut cluster = start_broker();
    create_topic(&mut cluster, "latest", &[("cleanup.policy", "compact")]);
    let keys = [Some(&b"a"[..]), None, Some(b"c"), None];
    let response = produce(&mut cluster, "latest", batch_with_keys(&keys));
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

    let has_messages = produce_many_keyless_records(&mut cluster);
    assert_eq!(has_messages.len(), 500);
    let with_message = has_messages
        .iter()
        .filter(|has_message| **has_message)
        .count();
    assert_eq!(with_message, 100);
}

fn produce_many_keyless_records(cluster: &mut Cluster) -> Vec<bool> {
    let response = produce(cluster, "latest", batch_with_keys(&[None; 500]));
    let errors = response.record_errors.iter();
    errors
        .map(|error| error.batch_index_error_message.is_some())
        .collect()
}

#[test]
fn size_limits_apply_to_recompressed_batch() {
    let mut cluster = start_broker();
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
        create_topic(&mut cluster, name, configs);
        let response = produce(&mut cluster, name, zeros.clone());
        assert_eq!(response.error_code, error.code(), "{name}: {response:?}");
    }
}

/// Changes the dynamic default of a setting for all brokers.
fn set_cluster_default(cluster: &mut Cluster, name: &str, value: &str) {
    const BROKER: i8 = 4;
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: BROKER,
            configs: vec![AlterableConfig {
                name: name.into(),
                value: Some(value.into()),
                ..AlterableConfig::default()
            }],
            ..AlterConfigsResource::default()
        }],
        ..IncrementalAlterConfigsRequest::default()
    };
    let response = send_request(cluster, 0, 1, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

#[test]
fn producer_id_expiration_can_be_changed_without_restart() {
    let properties = "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=100\n";
    let mut cluster = start_broker_with(properties);
    let log_append_time = [("message.timestamp.type", "LogAppendTime")];
    create_topic(&mut cluster, "orders", &log_append_time);
    let batch_with_sequence = |sequence| {
        let builder = BatchBuilder::new(Offset::ZERO);
        let mut builder = builder.producer(ProducerId(7), ProducerEpoch(0), sequence);
        builder.append(Timestamp(-1), Some(b"key"), Some(b"value"), &[]);
        builder.build()
    };
    let write = |cluster: &mut Cluster, sequence| {
        cluster.simulation.run_for(Duration::from_secs(5));
        produce(cluster, "orders", batch_with_sequence(sequence)).error_code
    };
    assert_eq!(write(&mut cluster, 0), 0);
    let gap = ErrorCode::OutOfOrderSequenceNumber.code();
    assert_eq!(write(&mut cluster, 100), gap);
    set_cluster_default(&mut cluster, "producer.id.expiration.ms", "1000");
    assert_eq!(write(&mut cluster, 100), 0);
}
