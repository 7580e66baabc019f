//! Settings for client quotas and replication throttles.

use protocol::ErrorCode;
use protocol::messages::alter_client_quotas::request::{EntityData, EntryData};
use protocol::messages::alter_client_quotas::{AlterClientQuotasRequest, OpData};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::produce::ProduceRequest;
use types::PartitionIndex;

use crate::asking::fetch_of;
use crate::stage::{Given, Layout, Stage, TOPIC, WALL_MS, record};

/// Sets the default user quota.
// RENAME limit set_default_quota
fn limit(stage: &mut Stage, key: &str, value: f64) {
    let everybody = EntityData {
        entity_type: "user".into(),
        entity_name: None,
    };
    let request = AlterClientQuotasRequest {
        entries: vec![EntryData {
            entity: vec![everybody],
            ops: vec![OpData {
                key: key.into(),
                value,
                remove: false,
            }],
        }],
        validate_only: false,
    };
    let answer = stage.ask(1, &request);
    assert_eq!(answer.entries[0].error_code, 0, "{answer:?}");
    stage.run(1000);
}

// RENAME bytes batch_of_size
fn bytes(count: usize) -> bytes::Bytes {
    record(WALL_MS, &vec![b'.'; count])
}

#[test]
fn byte_rate_quotas_use_configured_windows() {
    for (line, seconds) in [
        ("", 10),
        ("quota.window.num=3\n", 2),
        ("quota.window.size.seconds=2\n", 20),
    ] {
        let mut stage = Stage::with(line, &Given::Nowhere);
        limit(&mut stage, "producer_byte_rate", 1000.0);
        limit(&mut stage, "consumer_byte_rate", 1000.0);
        let asked = stage.begin_produce(TOPIC, bytes(50_000));
        let answer = asked.answer::<ProduceRequest>(&mut stage.cluster);
        assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
        // 50 KB take 50 s at this rate, minus the full windows that count from the start.
        let expected = 50_000 - seconds * 1000;
        let throttled = answer.throttle_time_ms;
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");

        // A throttled consumer gets an empty response. The first batch counts even though it
        // exceeds `max_bytes`.
        let fetch = fetch_of(TOPIC, 0, 0);
        let answer = stage.ask::<FetchRequest>(12, &fetch);
        assert!(answer.responses.is_empty(), "{answer:?}");
        let throttled = answer.throttle_time_ms;
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");
    }
}

#[test]
fn controller_mutation_quota_uses_configured_windows() {
    let create = |stage: &mut Stage, version, name: &str, partitions| -> CreateTopicsResponse {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: partitions,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 2000,
            ..CreateTopicsRequest::default()
        };
        stage.ask(version, &request)
    };
    for (line, seconds) in [
        ("", 11),
        ("controller.quota.window.num=3\n", 3),
        ("controller.quota.window.size.seconds=2\n", 22),
    ] {
        let mut stage = Stage::with(line, &Given::Nowhere);
        limit(&mut stage, "controller_mutation_rate", 1.0);
        let answer = create(&mut stage, 7, "a", 30);
        assert_eq!(
            (answer.topics[0].error_code, answer.throttle_time_ms),
            (0, 0)
        );
        let answer = create(&mut stage, 7, "b", 1);
        let refused = ErrorCode::ThrottlingQuotaExceeded.code();
        assert_eq!(answer.topics[0].error_code, refused, "{answer:?}");
        let (expected, throttled) = (30_000 - seconds * 1000, answer.throttle_time_ms);
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");
        // Older versions do not know this error, so the topic is created and the client is
        // throttled.
        let answer = create(&mut stage, 5, "b", 1);
        assert_eq!(answer.topics[0].error_code, 0, "{answer:?}");
        assert!(answer.throttle_time_ms > throttled, "{answer:?}");
    }
}

#[test]
fn connection_rates_reach_driver_from_every_level() {
    for given in Given::to_brokers("max.connection.creation.rate", "70") {
        let stage = Stage::with(
            "listener.name.plaintext.max.connection.creation.rate=7\n",
            &given,
        );
        let rates = stage.seen.connection_rates(stage.first, "broker");
        let rates = rates.expect("given");
        assert_eq!(rates.all, Some(70.0), "{given:?}");
        assert_eq!(rates.by_listener.get("PLAINTEXT"), Some(&7.0));
    }
    let mut stage = Stage::with("", &Given::Nowhere);
    let rates = |stage: &Stage| stage.seen.connection_rates(stage.first, "broker");
    assert_eq!(rates(&stage).expect("given").all, None);
    let request = AlterClientQuotasRequest {
        entries: vec![EntryData {
            entity: vec![EntityData {
                entity_type: "ip".into(),
                entity_name: Some("10.1.0.7".into()),
            }],
            ops: vec![OpData {
                key: "connection_creation_rate".into(),
                value: 5.0,
                remove: false,
            }],
        }],
        validate_only: false,
    };
    assert_eq!(stage.ask(1, &request).entries[0].error_code, 0);
    stage.run(1000);
    let rates = rates(&stage).expect("given");
    assert_eq!(rates.by_address, [([10, 1, 0, 7].into(), 5.0)].into());
}

/// Starts a cluster, writes `batches` batches to a partition, and adds a replica on the second
/// broker.
// RENAME reassigned start_reassignment
// RENAME one configured_node
fn reassigned(properties: &str, given: &Given, batches: usize, one: usize) -> Stage {
    let all = format!(
        "replica.fetch.max.bytes=50000\n{properties}{}",
        given.line()
    );
    let mut stage = Stage::running(Layout::Separate(2), &all);
    stage.one = one;
    stage.create(
        TOPIC,
        1,
        &[
            ("leader.replication.throttled.replicas", "0:2"),
            ("follower.replication.throttled.replicas", "0:3"),
        ],
    );
    stage.give(given);
    for _ in 0..batches {
        assert_eq!(stage.produce(TOPIC, bytes(50_000)).error_code, 0);
    }
    let partition = ReassignablePartition {
        partition_index: 0,
        replicas: Some(vec![2, 3]),
    };
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: TOPIC.into(),
            partitions: vec![partition],
        }],
        timeout_ms: 2000,
        ..AlterPartitionReassignmentsRequest::default()
    };
    let answer = stage.ask(0, &request);
    assert_eq!(
        answer.responses[0].partitions[0].error_code, 0,
        "{answer:?}"
    );
    stage
}

/// Runs for `seconds`, and returns whether the new replica has joined the ISR.
fn catches_up(stage: &mut Stage, seconds: u64) -> bool {
    stage.run(seconds * 1000);
    let controller = stage.cluster.controller(0).expect("it runs");
    let image = controller.image();
    let topic = image.topic(TOPIC).expect("it is there");
    let partition = topic.partition(PartitionIndex(0)).expect("it is there");
    partition.in_sync.len() == 2
}

#[test]
fn replication_throttles_apply_from_every_level() {
    let mut stage = reassigned("", &Given::Nowhere, 20, 1);
    assert!(catches_up(&mut stage, 5), "nothing is throttled");
    for (key, one) in [
        ("leader.replication.throttled.rate", 1),
        ("follower.replication.throttled.rate", 2),
    ] {
        for given in Given::to_brokers(key, "50000") {
            let mut stage = reassigned("", &given, 20, one);
            // 1 MB takes 20 s.
            assert!(!catches_up(&mut stage, 14), "{given:?}");
            assert!(catches_up(&mut stage, 30), "{given:?}");
        }
    }
}

#[test]
fn replication_throttle_uses_configured_windows() {
    for (line, in_20_s, in_100_s) in [
        ("", false, true),
        ("replication.quota.window.num=1\n", true, true),
        ("replication.quota.window.size.seconds=5\n", false, false),
    ] {
        // Each batch delays the next by 50 s, provided that the quota windows span that long.
        let throttle = format!("{line}follower.replication.throttled.rate=1000\n");
        let mut stage = reassigned(&throttle, &Given::Nowhere, 5, 1);
        assert_eq!(catches_up(&mut stage, 20), in_20_s, "{line}");
        assert_eq!(catches_up(&mut stage, 80), in_100_s, "{line}");
    }
}

#[test]
fn max_lag_metric_follows_throttled_replica() {
    let max_lag = |stage: &Stage| -> i64 {
        let mut text = metrics::Exposition::default();
        let follower = stage.cluster.broker(2).expect("the broker is running");
        follower.expose(&mut text);
        let text = text.finish();
        let prefix = "kafka_server_replicafetchermanager_maxlag{clientid=\"Replica\"} ";
        let value = text.lines().find_map(|line| line.strip_prefix(prefix));
        value.expect("the metric exists").parse().expect("a number")
    };
    let throttle = "follower.replication.throttled.rate=50000\n";
    let mut stage = reassigned(throttle, &Given::Nowhere, 20, 1);
    assert!(!catches_up(&mut stage, 5));
    let lag = max_lag(&stage);
    assert!((1..20).contains(&lag), "{lag}");
    assert!(catches_up(&mut stage, 40));
    assert_eq!(max_lag(&stage), 0);
}
