//! Replicas of a compacted topic whose log start offsets differ.

use scenarios::{BROKER_RESOURCE, Fixture, TOPIC_RESOURCE, alter_configs_request};
use types::Offset;

use crate::one_partition::{
    FOLLOWER, TOPIC, delete_records, kill_and_settle, put, restart_with, set_cleanup_policy,
    start_and_settle, start_partition, write_filler_records,
};

fn start_compacted(replicas: &[i32]) -> Fixture {
    let mut fixture = start_partition(replicas, &[]);
    put(&mut fixture, "oldest", Some("1"));
    write_filler_records(&mut fixture);
    fixture
}

fn set_policy_of_leader(fixture: &mut Fixture, policy: &str) {
    fixture.alter_config((BROKER_RESOURCE, "1"), "log.cleanup.policy", policy);
    fixture.run_for_secs(1);
}

/// Only broker 1, the leader, has the `delete` policy, and deletes the oldest records.
fn delete_on_leader_only() -> Fixture {
    let mut fixture = start_compacted(&[1, 3]);
    fixture.set_cluster_default("log.cleanup.policy", "compact");
    let request = alter_configs_request((TOPIC_RESOURCE, TOPIC), &[("cleanup.policy", None)]);
    assert_eq!(fixture.send(1, &request).responses[0].error_code, 0);
    set_policy_of_leader(&mut fixture, "delete");
    delete_records(&mut fixture, 10);
    fixture
}

fn log_start(fixture: &Fixture, member: usize) -> Offset {
    fixture.broker(member).replica_views()[0].log_start
}

#[test]
fn follower_that_has_missed_a_purge_deletes_its_records() {
    let fixture = &mut start_compacted(&[1, 2, 3]);
    kill_and_settle(fixture, FOLLOWER);
    set_cleanup_policy(fixture, "delete");
    delete_records(fixture, 10);
    set_cleanup_policy(fixture, "compact");
    start_and_settle(fixture, FOLLOWER);
    assert_eq!(log_start(fixture, FOLLOWER), Offset(10));
    assert_eq!(fixture.strays_report(FOLLOWER, TOPIC), "");
}

#[test]
fn follower_keeps_its_records_after_the_policy_of_its_leader_is_corrected() {
    let fixture = &mut delete_on_leader_only();
    set_policy_of_leader(fixture, "compact");
    put(fixture, "newest", Some("1"));
    assert_eq!(log_start(fixture, FOLLOWER), Offset::ZERO);
    let report = fixture.strays_report(FOLLOWER, TOPIC);
    assert!(report.contains("has records below offset 10"), "{report}");
}

#[test]
fn former_leader_that_lacks_the_oldest_records_is_named() {
    let fixture = &mut delete_on_leader_only();
    set_policy_of_leader(fixture, "compact");
    restart_with(fixture, 0, "");
    assert_eq!(fixture.strays_report(FOLLOWER, TOPIC), "");
    let report = fixture.strays_report(0, TOPIC);
    assert!(report.contains("lacks the records below"), "{report}");
}

#[test]
fn earlier_start_outlasts_a_removal_under_an_earlier_release() {
    for is_down in [false, true] {
        let fixture = &mut delete_on_leader_only();
        fixture.stop_node(FOLLOWER);
        fixture.cluster.set_previous_release(0, true);
        restart_with(fixture, 0, "");
        start_and_settle(fixture, FOLLOWER);
        assert_eq!(fixture.partition(TOPIC, 0).leader.0, 1);
        if is_down {
            fixture.stop_node(FOLLOWER);
        }
        fixture.reassign(TOPIC, &[1]);
        fixture.start_nodes();
        fixture.run_for_secs(150);
        let report = fixture.strays_report(FOLLOWER, TOPIC);
        assert!(report.contains("its former log may"), "{is_down}: {report}");
    }
}
