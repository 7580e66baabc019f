//! Settings for client quotas and replication throttles.

use protocol::ErrorCode;
use protocol::messages::create_topics::CreateTopicsResponse;
use protocol::messages::fetch::FetchRequest;
use scenarios::{
    ConfigSource, Fixture, Layout, START_TIME_MS, TOPIC, create_topic_request, fetch_request,
    set_quota_request, single_record_batch,
};

/// Sets the default user quota.
pub(crate) fn set_default_quota(fixture: &mut Fixture, key: &str, value: f64) {
    let request = set_quota_request(("user", None), key, value);
    let response = fixture.send(1, &request);
    assert_eq!(response.entries[0].error_code, 0, "{response:?}");
    fixture.run_for_ms(1000);
}

fn batch_of_size(count: usize) -> bytes::Bytes {
    single_record_batch(START_TIME_MS, &vec![b'.'; count])
}

#[test]
fn byte_rate_quotas_use_configured_windows() {
    for (line, seconds) in [
        ("", 10),
        ("quota.window.num=3\n", 2),
        ("quota.window.size.seconds=2\n", 20),
    ] {
        let mut fixture = Fixture::single_node(line, &ConfigSource::Unset);
        set_default_quota(&mut fixture, "producer_byte_rate", 1000.0);
        set_default_quota(&mut fixture, "consumer_byte_rate", 1000.0);
        let pending = fixture.begin_produce(TOPIC, batch_of_size(50_000));
        let response = fixture.receive(pending);
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
        // 50 KB take 50 s at this rate. The throttle time is that minus the total length of the
        // quota windows.
        let expected = 50_000 - seconds * 1000;
        let throttled = response.throttle_time_ms;
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");

        // A throttled consumer gets an empty response. The first batch counts even though it
        // exceeds `max_bytes`.
        let fetch = fetch_request(TOPIC, 0, 0);
        let response = fixture.send::<FetchRequest>(12, &fetch);
        assert!(response.responses.is_empty(), "{response:?}");
        let throttled = response.throttle_time_ms;
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");
    }
}

#[test]
fn controller_mutation_quota_uses_configured_windows() {
    let create = |fixture: &mut Fixture, version, name: &str, partitions| -> CreateTopicsResponse {
        fixture.send(version, &create_topic_request(name, partitions, 1))
    };
    for (line, seconds) in [
        ("", 11),
        ("controller.quota.window.num=3\n", 3),
        ("controller.quota.window.size.seconds=2\n", 22),
    ] {
        let mut fixture = Fixture::single_node(line, &ConfigSource::Unset);
        set_default_quota(&mut fixture, "controller_mutation_rate", 1.0);
        let response = create(&mut fixture, 7, "a", 30);
        assert_eq!(
            (response.topics[0].error_code, response.throttle_time_ms),
            (0, 0)
        );
        let response = create(&mut fixture, 7, "b", 1);
        let rejected = ErrorCode::ThrottlingQuotaExceeded.code();
        assert_eq!(response.topics[0].error_code, rejected, "{response:?}");
        let (expected, throttled) = (30_000 - seconds * 1000, response.throttle_time_ms);
        assert!((throttled - expected).abs() < 1000, "{line}{throttled}");
        // Older versions do not know this error, so the topic is created and the client is
        // throttled.
        let response = create(&mut fixture, 5, "b", 1);
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
        assert!(response.throttle_time_ms > throttled, "{response:?}");
    }
}

#[test]
fn connection_rate_limits_apply_from_every_config_source() {
    for source in ConfigSource::for_broker_setting("max.connection.creation.rate", "70") {
        let fixture = Fixture::single_node(
            "listener.name.plaintext.max.connection.creation.rate=7\n",
            &source,
        );
        let rates = fixture
            .observations
            .connection_rates(fixture.first_broker, "broker");
        let rates = rates.expect("rates were set");
        assert_eq!(rates.node_rate, Some(70.0), "{source:?}");
        assert_eq!(rates.by_listener.get("PLAINTEXT"), Some(&7.0));
    }
    let mut fixture = Fixture::single_node("", &ConfigSource::Unset);
    let rates = |fixture: &Fixture| {
        fixture
            .observations
            .connection_rates(fixture.first_broker, "broker")
    };
    assert_eq!(rates(&fixture).expect("rates were set").node_rate, None);
    let request = set_quota_request(("ip", Some("10.1.0.7")), "connection_creation_rate", 5.0);
    assert_eq!(fixture.send(1, &request).entries[0].error_code, 0);
    fixture.run_for_ms(1000);
    let rates = rates(&fixture).expect("rates were set");
    assert_eq!(rates.by_address, [([10, 1, 0, 7].into(), 5.0)].into());
}

/// Starts a cluster, writes `batches` batches to a partition, and adds a replica on the second
/// broker.
fn start_reassignment(
    properties: &str,
    source: &ConfigSource,
    batches: usize,
    configured_node: usize,
) -> Fixture {
    let all = format!(
        "replica.fetch.max.bytes=50000\n{properties}{}",
        source.properties_line()
    );
    let mut fixture = Fixture::start_new(Layout::Separate(2), &all);
    fixture.configured_node = configured_node;
    fixture.create_topic(
        TOPIC,
        1,
        &[
            ("leader.replication.throttled.replicas", "0:2"),
            ("follower.replication.throttled.replicas", "0:3"),
        ],
    );
    fixture.apply(source);
    for _ in 0..batches {
        assert_eq!(fixture.produce(TOPIC, batch_of_size(50_000)).error_code, 0);
    }
    fixture.reassign(TOPIC, &[2, 3]);
    fixture
}

/// Runs for `seconds`, and returns whether the new replica has joined the ISR.
fn catches_up(fixture: &mut Fixture, seconds: u64) -> bool {
    fixture.run_for_secs(seconds);
    fixture.partition(TOPIC, 0).in_sync.len() == 2
}

#[test]
fn replication_throttles_apply_from_every_config_source() {
    let mut fixture = start_reassignment("", &ConfigSource::Unset, 20, 1);
    assert!(catches_up(&mut fixture, 5), "nothing is throttled");
    for (key, node) in [
        ("leader.replication.throttled.rate", 1),
        ("follower.replication.throttled.rate", 2),
    ] {
        for source in ConfigSource::for_broker_setting(key, "50000") {
            let mut fixture = start_reassignment("", &source, 20, node);
            // At the throttled rate, copying 1 MB takes 20 s.
            assert!(!catches_up(&mut fixture, 14), "{source:?}");
            assert!(catches_up(&mut fixture, 30), "{source:?}");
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
        let mut fixture = start_reassignment(&throttle, &ConfigSource::Unset, 5, 1);
        assert_eq!(catches_up(&mut fixture, 20), in_20_s, "{line}");
        assert_eq!(catches_up(&mut fixture, 80), in_100_s, "{line}");
    }
}

#[test]
fn max_lag_metric_reports_lag_of_throttled_replica() {
    let max_lag = |fixture: &Fixture| -> i64 {
        let text = fixture.scrape(2);
        let prefix = "kafka_server_replicafetchermanager_maxlag{clientid=\"Replica\"} ";
        let value = text.lines().find_map(|line| line.strip_prefix(prefix));
        value.expect("the metric exists").parse().expect("a number")
    };
    let throttle = "follower.replication.throttled.rate=50000\n";
    let mut fixture = start_reassignment(throttle, &ConfigSource::Unset, 20, 1);
    assert!(!catches_up(&mut fixture, 5));
    let lag = max_lag(&fixture);
    assert!((1..20).contains(&lag), "{lag}");
    assert!(catches_up(&mut fixture, 40));
    assert_eq!(max_lag(&fixture), 0);
}
