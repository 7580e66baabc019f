//! A broker that cannot reach the controller misses a change of a topic's settings.

use std::time::Duration;

use scenarios::{
    ACL_CLUSTER, DESCRIBE_CONFIGS, Fixture, Layout, TOPIC_RESOURCE, allow_all_except, broker_id,
    produce_request,
};
use types::Offset;

use crate::compacted::AUTHORIZER;
use crate::one_partition::{TOPIC, log_start, partition_files, put, start_partition_in};

const DIGEST: &str = "highwater.settings.digest";
const FREQUENT_CLEANUP: &str = "log.initial.task.delay.ms=100\nlog.cleaner.backoff.ms=100\n\
    log.retention.check.interval.ms=1000\n";

/// Writes a key twice to member 1, whose `limit` protects the records for 30 seconds.
fn start(policy: &str, limit: &str) -> Fixture {
    let configs = [("cleanup.policy", policy), (limit, "30000")];
    let properties = format!("{FREQUENT_CLEANUP}{AUTHORIZER}");
    let replicas = [broker_id(1).0];
    let mut fixture = start_partition_in(Layout::Separate(3), &properties, &replicas, &configs);
    // The brokers have no other permission than ClusterAction.
    fixture.create_acls(allow_all_except(ACL_CLUSTER, DESCRIBE_CONFIGS));
    for key in ["a", "a", "b"] {
        put(&mut fixture, key, Some("1"));
    }
    fixture
}

/// Cuts member 1 off from all other nodes.
fn isolate_leader(fixture: &mut Fixture) {
    for member in [0, 2, 3] {
        fixture.disconnect(1, member);
    }
}

fn change_topic(fixture: &mut Fixture, key: &str, value: &str) {
    fixture.alter_configs_through(2, (TOPIC_RESOURCE, TOPIC), &[(key, Some(value))]);
}

fn log_bytes(fixture: &Fixture, member: usize) -> usize {
    let files = partition_files(fixture, member);
    let logs = files
        .iter()
        .filter(|(path, _)| path.extension().is_some_and(|it| it == "log"));
    logs.map(|(_, content)| content.len()).sum()
}

#[test]
fn cut_off_leader_does_not_delete_by_outdated_settings() {
    for (policy, limit) in [
        ("delete", "retention.ms"),
        ("compact", "min.compaction.lag.ms"),
    ] {
        for is_raised in [true, false] {
            let fixture = &mut start(policy, limit);
            let before = log_bytes(fixture, 1);
            fixture.disconnect(0, 1);
            if is_raised {
                change_topic(fixture, limit, "900000");
            }
            fixture.run_for_secs(60);
            fixture.heal();
            fixture.run_for_secs(30);
            assert_eq!(log_bytes(fixture, 1) == before, is_raised, "{limit}");
        }
    }
}

#[test]
fn cut_off_follower_does_not_compact_by_an_outdated_policy() {
    let replicas = [2, 1].map(|it| broker_id(it).0);
    let configs = [("min.insync.replicas", "1")];
    let fixture =
        &mut start_partition_in(Layout::Separate(3), FREQUENT_CLEANUP, &replicas, &configs);
    fixture.disconnect(0, 1);
    fixture.run_for_secs(20);
    change_topic(fixture, "cleanup.policy", "delete");
    // The follower asks the other brokers once a second.
    fixture.run_for_secs(2);
    for _ in 0..30 {
        put(fixture, "a", Some("1"));
    }
    assert_eq!(log_bytes(fixture, 1), log_bytes(fixture, 2));
}

#[test]
fn confirmation_from_before_a_pause_does_not_count() {
    let fixture = &mut start("delete", "retention.ms");
    fixture.stop_node(0);
    fixture.run_for_secs(8);
    let batch = fixture.batch(Some(b"c"), Some(b"1"));
    let response = fixture.produce_to(1, &produce_request(TOPIC, 0, batch));
    assert_eq!(response.error_code, 0);
    fixture.pause(1, Duration::from_secs(60));
    fixture.start_node(0);
    fixture.run_for_secs(15);
    change_topic(fixture, "retention.ms", "900000");
    fixture.disconnect(0, 1);
    fixture.run_for_secs(90);
    assert_eq!(log_start(fixture, 1), Offset::ZERO);
}

#[test]
fn idle_partition_expires_while_the_controller_is_down() {
    let fixture = &mut start("delete", "retention.ms");
    fixture.stop_node(0);
    fixture.run_for_secs(60);
    assert_eq!(log_start(fixture, 1), Offset(3));
}

#[test]
fn majority_without_a_controller_yields_to_a_broker_that_has_one() {
    let fixture = &mut start("delete", "retention.ms");
    for member in [1, 3] {
        fixture.disconnect(0, member);
    }
    change_topic(fixture, "retention.ms", "900000");
    fixture.run_for_secs(60);
    assert_eq!(log_start(fixture, 1), Offset::ZERO);
}

#[test]
fn nearly_full_broker_yields_to_later_metadata() {
    let fixture = &mut start("delete", "retention.ms");
    fixture.disk(1).set_free_space(0);
    fixture.run_for_secs(6);
    fixture.pause(1, Duration::from_secs(40));
    fixture.disconnect(0, 1);
    change_topic(fixture, "retention.ms", "900000");
    fixture.run_for_secs(2);
    fixture.stop_node(0);
    fixture.run_for_secs(90);
    assert_eq!(log_start(fixture, 1), Offset::ZERO);
}

#[test]
fn isolated_broker_deletes_only_if_its_volume_is_nearly_full() {
    let fixture = &mut start("delete", "retention.ms");
    isolate_leader(fixture);
    fixture.run_for_secs(60);
    assert_eq!(log_start(fixture, 1), Offset::ZERO);
    fixture.disk(1).set_free_space(0);
    fixture.run_for_secs(20);
    assert_eq!(log_start(fixture, 1), Offset(3));
}

#[test]
fn isolated_broker_deletes_before_its_volume_fills() {
    let fixture = &mut start("delete", "retention.ms");
    isolate_leader(fixture);
    // At this rate, the volume would be full after 400 seconds.
    for second in 0..60 {
        fixture.disk(1).set_free_space((400 - second) << 20);
        fixture.run_for_secs(1);
    }
    assert_eq!(log_start(fixture, 1), Offset(3));
}

fn digest(fixture: &mut Fixture, keys: &[&str]) -> Option<String> {
    // The position of the metadata follows the cluster ID and the digest.
    let report = fixture.broker_config(1, keys, DIGEST)?;
    report.split(' ').nth(1).map(str::to_owned)
}

#[test]
fn digest_covers_only_the_settings_that_affect_deletions() {
    let fixture = &mut start_partition_in(Layout::Separate(1), "", &[broker_id(1).0], &[]);
    let before = digest(fixture, &[DIGEST]).unwrap();
    fixture.set_cluster_default("max.connections", "1000");
    fixture.stop_node(0);
    fixture.start_node(0);
    fixture.run_for_secs(20);
    assert_eq!(digest(fixture, &[DIGEST]).unwrap(), before);
    fixture.set_cluster_default("log.retention.ms", "900000");
    fixture.run_for_secs(1);
    assert_ne!(digest(fixture, &[DIGEST]).unwrap(), before);
    // Such a request needs DescribeConfigs instead of ClusterAction.
    assert_eq!(digest(fixture, &[DIGEST, "log.dirs"]), None);
}
