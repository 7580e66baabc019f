//! Defaults for new topics, automatic topic creation and internal topics.

use codec::Text;
use protocol::ErrorCode;
use protocol::messages::metadata::MetadataResponseTopic;
use scenarios::{
    ConfigSource, Fixture, Layout, TOPIC, TOPIC_RESOURCE, create_topic_request,
    delete_topic_request, metadata_request,
};

/// Returns the metadata of a topic from the first broker. Creates the topic if it is missing.
fn topic_metadata(fixture: &mut Fixture, name: &str) -> MetadataResponseTopic {
    fixture.send(12, &metadata_request(name)).topics.remove(0)
}

/// Returns the partition count and replication factor of a topic, or zeros if it is not created in
/// time.
fn partition_and_replica_counts(fixture: &mut Fixture, name: &str) -> (usize, usize) {
    for _ in 0..20 {
        let metadata = topic_metadata(fixture, name);
        if let (0, Some(first)) = (metadata.error_code, metadata.partitions.first()) {
            return (metadata.partitions.len(), first.replica_nodes.len());
        }
        fixture.run_for_ms(100);
    }
    (0, 0)
}

fn create_with_defaults(fixture: &mut Fixture, name: &str) -> (usize, usize) {
    let request = create_topic_request(name, -1, -1);
    let response = fixture.send(7, &request);
    assert_eq!(response.topics[0].error_code, 0, "{response:?}");
    partition_and_replica_counts(fixture, name)
}

#[test]
fn new_topic_uses_default_partition_count_and_replication_factor() {
    for layout in [Layout::Combined(2), Layout::Separate(2)] {
        for (line, expected) in [
            ("", (1, 1)),
            ("num.partitions=3\n", (3, 1)),
            ("default.replication.factor=2\n", (1, 2)),
        ] {
            let mut fixture = Fixture::start_new(layout, line);
            assert_eq!(
                create_with_defaults(&mut fixture, "asked"),
                expected,
                "{layout:?}, {line}"
            );
            assert_eq!(
                partition_and_replica_counts(&mut fixture, "used"),
                expected,
                "{layout:?}, {line}"
            );
        }
    }
}

#[test]
fn unknown_topic_is_auto_created_unless_disabled() {
    for (line, expected) in [("", 1), ("auto.create.topics.enable=false\n", 0)] {
        let mut fixture = Fixture::start_new(Layout::Separate(1), line);
        assert_eq!(
            partition_and_replica_counts(&mut fixture, "used").0,
            expected,
            "{line}"
        );
    }
}

#[test]
fn topic_can_be_deleted_unless_disabled() {
    let disabled = ErrorCode::TopicDeletionDisabled.code();
    for layout in [Layout::Combined(1), Layout::Separate(1)] {
        for (line, error) in [("", 0), ("delete.topic.enable=false\n", disabled)] {
            let mut fixture = Fixture::with_replicas(layout, 1, line, &ConfigSource::Unset);
            let response = fixture.send(6, &delete_topic_request(TOPIC));
            assert_eq!(
                response.responses[0].error_code, error,
                "{layout:?}, {line}"
            );
        }
    }
}

fn topic_config_value(fixture: &mut Fixture, topic: &str, key: &str) -> Option<Text> {
    let mut result = fixture.describe_config((TOPIC_RESOURCE, topic), key);
    result.configs.remove(0).value
}

#[test]
fn internal_topics_use_configured_settings() {
    let lines = "offsets.topic.num.partitions=2\n\
                 offsets.topic.replication.factor=1\n\
                 offsets.topic.segment.bytes=2000000\n\
                 transaction.state.log.num.partitions=3\n\
                 transaction.state.log.replication.factor=1\n\
                 transaction.state.log.segment.bytes=3000000\n\
                 transaction.state.log.min.isr=1\n\
                 share.coordinator.state.topic.num.partitions=4\n\
                 share.coordinator.state.topic.replication.factor=1\n\
                 share.coordinator.state.topic.segment.bytes=4000000\n\
                 share.coordinator.state.topic.min.isr=1\n";
    let configured = [
        ("__consumer_offsets", (2, 1), "2000000"),
        ("__transaction_state", (3, 1), "3000000"),
        ("__share_group_state", (4, 1), "4000000"),
    ];
    let defaults = configured.map(|(name, ..)| (name, (50, 3), "104857600"));
    for (lines, expected) in [("", defaults), (lines, configured)] {
        let mut fixture = Fixture::start_new(Layout::Separate(3), lines);
        for (name, counts, segment_bytes) in expected {
            assert_eq!(
                partition_and_replica_counts(&mut fixture, name),
                counts,
                "{name}"
            );
            let value = |fixture: &mut Fixture, key| topic_config_value(fixture, name, key);
            assert_eq!(
                value(&mut fixture, "segment.bytes").as_deref(),
                Some(segment_bytes)
            );
            if name != "__consumer_offsets" {
                let minimum = if lines.is_empty() { "2" } else { "1" };
                let actual = value(&mut fixture, "min.insync.replicas");
                assert_eq!(actual.as_deref(), Some(minimum), "{name}");
            }
        }
    }
}

#[test]
fn internal_topics_get_all_replicas_despite_broker_outage() {
    let mut fixture = Fixture::start_new(Layout::Separate(3), "");
    let names = ["__consumer_offsets", "__transaction_state"];
    fixture.stop_node(3);
    fixture.run_for_ms(1000);
    for name in names {
        partition_and_replica_counts(&mut fixture, name);
    }
    fixture.start_node(3);
    fixture.run_for_ms(5000);
    for name in names {
        assert_eq!(
            partition_and_replica_counts(&mut fixture, name),
            (50, 3),
            "{name}"
        );
    }
}

#[test]
fn internal_topics_are_created_in_single_broker_cluster() {
    let mut fixture = Fixture::start_new(Layout::Combined(1), "");
    for name in ["__consumer_offsets", "__transaction_state"] {
        assert_eq!(
            partition_and_replica_counts(&mut fixture, name),
            (50, 1),
            "{name}"
        );
    }
    let minimum = topic_config_value(&mut fixture, "__transaction_state", "min.insync.replicas");
    assert_eq!(minimum.as_deref(), Some("1"));
}

#[test]
fn min_isr_from_broker_file_is_stored_only_if_it_differs_from_cluster_default() {
    let key = "min.insync.replicas";
    for (in_file, after_change) in [("1", "3"), ("2", "2")] {
        let mut fixture = Fixture::new(Layout::Separate(3), "default.replication.factor=3\n");
        for member in 1..=3 {
            fixture
                .cluster
                .configure(member, &format!("{key}={in_file}\n"));
        }
        fixture.start();
        fixture.create_topic("explicit", 3, &[(key, "1")]);
        for (name, version) in [("v4", 4), ("v7", 7)] {
            let response = fixture.send(version, &create_topic_request(name, 1, 3));
            assert_eq!(response.topics[0].error_code, 0);
        }
        assert_eq!(partition_and_replica_counts(&mut fixture, "auto"), (1, 3));
        let assert_minimum = |fixture: &mut Fixture, expected| {
            let actual = ["explicit", "v4", "v7", "auto"]
                .map(|name| topic_config_value(fixture, name, key).unwrap().to_string());
            assert_eq!(actual, ["1", expected, expected, expected]);
        };
        assert_minimum(&mut fixture, in_file);
        fixture.set_cluster_default(key, "3");
        assert_minimum(&mut fixture, after_change);
    }
}
