//! Settings for replica fetches, the ISR and leader election.

use std::time::Duration;

use environment_sim::Crash;
use protocol::ErrorCode;
use protocol::messages::fetch::FetchRequest;
use scenarios::{
    BROKER_RESOURCE, ConfigSource, Fixture, Layout, START_TIME_MS, TOPIC, single_record_batch,
    sized_fetch_request,
};
use types::BrokerId;

/// Keeps an unresponsive broker unfenced and in the ISR for a minute.
const LONG_TIMEOUTS: &str = "broker.session.timeout.ms=60000\nreplica.lag.time.max.ms=60000\n";

fn start_with_two_replicas(properties: &str) -> Fixture {
    Fixture::with_replicas(Layout::Separate(2), 2, properties, &ConfigSource::Unset)
}

/// Returns the leader and the ISR of the test partition on the active controller.
fn leader_and_isr(fixture: &Fixture) -> (i32, Vec<i32>) {
    let partition = fixture.partition(TOPIC, 0);
    let in_sync = partition.in_sync.iter().map(|BrokerId(id)| *id);
    (partition.leader.0, in_sync.collect())
}

#[test]
fn follower_fetches_use_configured_limits() {
    type FetchField = fn(&FetchRequest) -> Option<i32>;
    let partition_max_bytes: FetchField = |request| {
        let partition = request.topics.first()?.partitions.first()?;
        Some(partition.partition_max_bytes)
    };
    let cases: [(&str, i32, i32, FetchField); 4] = [
        (
            "replica.fetch.max.bytes",
            1_048_576,
            5000,
            partition_max_bytes,
        ),
        ("replica.fetch.min.bytes", 1, 50, |it| Some(it.min_bytes)),
        ("replica.fetch.wait.max.ms", 500, 200, |it| {
            (it.max_wait_ms > 0).then_some(it.max_wait_ms)
        }),
        ("replica.fetch.response.max.bytes", 10_485_760, 9000, |it| {
            Some(it.max_bytes)
        }),
    ];
    for (key, default, other, field) in cases {
        for (line, expected) in [
            (String::new(), default),
            (format!("{key}={other}\n"), other),
        ] {
            let mut fixture = start_with_two_replicas(&line);
            fixture.run_for_ms(3000);
            let fetches = fixture
                .observations
                .requests::<FetchRequest>(fixture.first_broker);
            let values: Vec<i32> = fetches.iter().filter_map(|(_, it)| field(it)).collect();
            assert!(!values.is_empty(), "{key}");
            assert!(values.iter().all(|it| *it == expected), "{key}: {values:?}");
        }
    }
}

#[test]
fn follower_backs_off_between_connections_to_dead_leader() {
    let count_connection_attempts = |line: &str| {
        let mut fixture = start_with_two_replicas(&format!(
            "{LONG_TIMEOUTS}highwater.fence.on.refused=false\n{line}"
        ));
        let leader = fixture.first_broker;
        fixture.cluster.crash(leader, Crash::Process);
        fixture.count_events(20_000, &["n3/broker dials n2:9092"])
    };
    let (by_default, with_backoff) = (
        count_connection_attempts(""),
        count_connection_attempts("replica.fetch.backoff.ms=10000\n"),
    );
    assert!(
        by_default > 15 && with_backoff < 15,
        "{by_default}, {with_backoff}"
    );
}

#[test]
fn follower_fetch_times_out_on_unresponsive_leader() {
    for (line, times_out) in [
        ("", true),
        ("replica.socket.timeout.ms=30000\n", false),
        ("replica.socket.timeout.ms=2000\n", true),
    ] {
        let mut fixture = start_with_two_replicas(&format!("{LONG_TIMEOUTS}{line}"));
        fixture.pause(fixture.first_broker, Duration::from_secs(20));
        let timeouts = fixture.count_events(10_000, &["n3/broker call", "TimedOut"]);
        assert_eq!(timeouts > 0, times_out, "{line}");
    }
}

#[test]
fn lagging_follower_leaves_isr_after_max_lag_time() {
    let session = "broker.session.timeout.ms=60000\n";
    for (line, in_sync) in [("", 2), ("replica.lag.time.max.ms=3000\n", 1)] {
        let mut fixture = start_with_two_replicas(&format!("{session}{line}"));
        fixture.run_for_ms(2000);
        assert_eq!(leader_and_isr(&fixture).1.len(), 2);
        fixture.pause(fixture.first_broker + 1, Duration::from_secs(30));
        fixture.begin_produce(TOPIC, single_record_batch(START_TIME_MS, b"value"));
        fixture.run_for_ms(5000);
        assert_eq!(leader_and_isr(&fixture).1.len(), in_sync, "{line}");
    }
}

#[test]
fn high_watermark_is_checkpointed_at_configured_interval() {
    let key = "replica.high.watermark.checkpoint.interval.ms";
    for (line, is_written) in [
        (format!("{key}=60000\n"), false),
        (format!("{key}=500\n"), true),
    ] {
        let mut fixture = Fixture::single_node(&line, &ConfigSource::Unset);
        assert!(fixture.write(0, 10));
        fixture.run_for_ms(2000);
        let path = std::path::Path::new("/data/replication-offset-checkpoint");
        let text = fixture
            .disk(0)
            .inspect(path, |bytes| String::from_utf8_lossy(bytes).into_owned());
        let checkpoint = text.unwrap_or_default();
        assert_eq!(
            checkpoint.contains(&format!("{TOPIC} 0 1")),
            is_written,
            "{line}: {checkpoint}"
        );
    }
}

#[test]
fn auto_rebalance_restores_preferred_leader_if_enabled() {
    let enabled = "leader.imbalance.check.interval.seconds=5\n";
    let disabled =
        "leader.imbalance.check.interval.seconds=5\nauto.leader.rebalance.enable=false\n";
    for layout in [Layout::Separate(2), Layout::Combined(3)] {
        for (lines, returns) in [("", false), (enabled, true), (disabled, false)] {
            let mut fixture = Fixture::with_replicas(layout, 2, lines, &ConfigSource::Unset);
            let first = fixture.first_broker;
            let id = i32::try_from(first).expect("a small number") + 1;
            fixture.run_for_ms(2000);
            fixture.cluster.crash(first, Crash::Process);
            fixture.run_for_ms(5000);
            assert_ne!(leader_and_isr(&fixture).0, id, "{layout:?}");
            fixture.start_node(first);
            fixture.run_for_ms(20_000);
            assert_eq!(
                leader_and_isr(&fixture).0 == id,
                returns,
                "{layout:?}, {lines}"
            );
        }
    }
}

#[test]
fn min_isr_applies_from_every_config_source() {
    let key = "min.insync.replicas";
    let rejected = ErrorCode::NotEnoughReplicas.code();
    for layout in [Layout::Separate(2), Layout::Combined(3)] {
        let mut sources = vec![(ConfigSource::Unset, 0)];
        let others = ConfigSource::for_topic_setting(key, "2").into_iter();
        sources.extend(others.map(|source| (source, rejected)));
        for (source, error) in sources {
            if let ConfigSource::OneBroker(key, value) = &source {
                // As in Kafka, the change is rejected: the ELR requires that the leader and the
                // controller use the same value.
                let mut fixture = Fixture::start_new(layout, "");
                let (error, message) = fixture.try_alter_config((BROKER_RESOURCE, "2"), key, value);
                assert_eq!(error, ErrorCode::InvalidConfig.code(), "{message}");
                continue;
            }
            let mut fixture = Fixture::with_replicas(layout, 2, "", &source);
            let follower = fixture.first_broker + 1;
            fixture.cluster.crash(follower, Crash::Process);
            fixture.run_for_ms(5000);
            let response = fixture.produce(TOPIC, single_record_batch(START_TIME_MS, b"value"));
            assert_eq!(response.error_code, error, "{layout:?}, {source:?}");
        }
    }
}

#[test]
fn unclean_election_setting_applies_from_every_config_source() {
    let key = "unclean.leader.election.enable";
    for layout in [Layout::Separate(2), Layout::Combined(5)] {
        let mut sources = vec![(ConfigSource::Unset, false)];
        sources.extend(
            ConfigSource::for_topic_setting(key, "true")
                .into_iter()
                .map(|source| (source, true)),
        );
        for (source, is_elected) in sources {
            let mut fixture = Fixture::start_new(layout, source.properties_line());
            fixture.configured_node = fixture.active_controller();
            if fixture.configured_node == fixture.first_broker
                || fixture.configured_node == fixture.first_broker + 1
            {
                // Keep the replicas off the active controller's node, so that it is not crashed.
                fixture.first_broker = fixture.configured_node + 1;
            }
            fixture.create_topic(TOPIC, 2, &[]);
            fixture.apply(&source);
            let (leader, follower) = (fixture.first_broker, fixture.first_broker + 1);
            fixture.run_for_ms(2000);
            fixture.cluster.crash(follower, Crash::Process);
            fixture.run_for_ms(5000);
            assert!(fixture.write(0, 10), "the leader accepts writes alone");
            fixture.cluster.crash(leader, Crash::Process);
            fixture.start_node(follower);
            fixture.run_for_ms(10_000);
            assert_eq!(
                leader_and_isr(&fixture).0 > 0,
                is_elected,
                "{layout:?}, {source:?}"
            );
        }
    }
}

/// A Kafka follower stops for good at a response that is larger than a segment.
#[test]
fn follower_gets_at_most_a_segment_of_records() {
    let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
    fixture.create_assigned_topic(TOPIC, &[&[1, 2]], &[("internal.segment.bytes", "25000")]);
    fixture.run_for_secs(1);
    for _ in 0..5 {
        assert!(fixture.write(0, 10_000));
    }
    let mut request = sized_fetch_request(TOPIC, 0, 0, 1 << 20);
    for (replica_id, batches) in [(-1, 5), (2, 2)] {
        request.replica_id = replica_id;
        let records = fixture.fetch_from(0, &request).records.unwrap();
        assert_eq!(records.len() / 10_000, batches);
    }
}
