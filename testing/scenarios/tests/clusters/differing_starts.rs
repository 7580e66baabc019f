//! Replicas of a compacted topic whose log start offsets differ.

use records::BatchBuilder;
use scenarios::{BROKER_RESOURCE, Fixture, Layout, TOPIC_RESOURCE, broker_id, produce_request};
use types::Offset;

use crate::corrupt_leader::leave_no_spare_space;
use crate::one_partition::{
    FOLLOWER, TOPIC, delete_records, kill_and_settle, log_start, put, restart_with,
    set_cleanup_policy, start_and_settle, start_follower_until_it_copies, start_partition,
    start_partition_in, write_filler_records,
};

fn start_compacted(replicas: &[i32]) -> Fixture {
    let mut fixture = start_partition(replicas, &[]);
    put(&mut fixture, "oldest", Some("1"));
    write_filler_records(&mut fixture);
    fixture
}

/// Like [`start_compacted`], with member 0 as a dedicated controller.
fn start_separate(members: &[usize]) -> Fixture {
    let replicas = Vec::from_iter(members.iter().map(|it| broker_id(*it).0));
    let configs = [("min.insync.replicas", "1")];
    let mut fixture = start_partition_in(Layout::Separate(3), "", &replicas, &configs);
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
    delete_by_policy_of_leader(&mut fixture, 10);
    fixture
}

fn delete_by_policy_of_leader(fixture: &mut Fixture, offset: i64) {
    fixture.set_cluster_default("log.cleanup.policy", "compact");
    fixture.alter_configs_through(0, (TOPIC_RESOURCE, TOPIC), &[("cleanup.policy", None)]);
    set_policy_of_leader(fixture, "delete");
    delete_records(fixture, offset);
}

fn purge(fixture: &mut Fixture, offset: i64) {
    set_cleanup_policy(fixture, "delete");
    delete_records(fixture, offset);
    set_cleanup_policy(fixture, "compact");
}

/// Removes [`FOLLOWER`] from the replicas, starts it if it is down, and returns whether it keeps
/// its log.
fn keeps_log_after_removal(fixture: &mut Fixture, replicas: &[i32]) -> bool {
    fixture.reassign(TOPIC, replicas);
    fixture.start_nodes();
    fixture.run_for_secs(150);
    (fixture.strays_report(FOLLOWER, TOPIC)).contains("its former log may")
}

#[test]
fn follower_that_has_missed_a_purge_deletes_its_records() {
    // The follower's log ends at offset 11.
    for offset in [10, 15] {
        let fixture = &mut start_compacted(&[1, 2, 3]);
        kill_and_settle(fixture, FOLLOWER);
        write_filler_records(fixture);
        purge(fixture, offset);
        start_and_settle(fixture, FOLLOWER);
        assert_eq!(log_start(fixture, FOLLOWER), Offset(offset));
        assert_eq!(fixture.strays_report(FOLLOWER, TOPIC), "");
    }
}

#[test]
fn purge_is_reported_by_a_leader_that_has_missed_it() {
    let fixture = &mut start_separate(&[1, 2, 3]);
    for member in [2, 3] {
        fixture.stop_node(member);
    }
    purge(fixture, 5);
    start_and_settle(fixture, 2);
    fixture.stop_node(1);
    start_and_settle(fixture, 3);
    assert_eq!(log_start(fixture, 3), Offset(5));
}

#[test]
fn follower_with_late_metadata_follows_a_purge() {
    let fixture = &mut start_separate(&[1, 2]);
    fixture.disconnect(0, 2);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "cleanup.policy", "delete");
    fixture.run_for_ms(100);
    delete_records(fixture, 10);
    assert_eq!(log_start(fixture, 2), Offset(10));
}

#[test]
fn ignored_start_is_adopted_once_the_policy_allows_it() {
    let fixture = &mut delete_on_leader_only();
    set_cleanup_policy(fixture, "delete");
    assert_eq!(log_start(fixture, FOLLOWER), Offset(10));
}

#[test]
fn earlier_purge_does_not_justify_a_later_deletion() {
    let fixture = &mut start_compacted(&[1, 3]);
    purge(fixture, 1);
    delete_by_policy_of_leader(fixture, 10);
    assert_eq!(log_start(fixture, FOLLOWER), Offset(1));
}

#[test]
fn follower_that_was_never_cleaned_keeps_its_records() {
    let fixture = &mut start_partition(&[1, 3], &[("min.compaction.lag.ms", "600000")]);
    write_filler_records(fixture);
    delete_by_policy_of_leader(fixture, 5);
    assert_eq!(log_start(fixture, FOLLOWER), Offset::ZERO);
}

#[test]
fn new_replica_adopts_a_start_inside_of_a_batch() {
    let fixture = &mut start_partition(&[1], &[]);
    let mut builder = BatchBuilder::new(Offset::ZERO);
    for key in [b"a", b"b"] {
        builder.append(
            fixture.cluster.simulation.wall(),
            Some(key),
            Some(b"1"),
            &[],
        );
    }
    let response = fixture.produce_to(0, &produce_request(TOPIC, 0, builder.build()));
    assert_eq!(response.error_code, 0);
    delete_by_policy_of_leader(fixture, 1);
    fixture.reassign(TOPIC, &[1, 3]);
    fixture.run_for_secs(10);
    assert_eq!(log_start(fixture, FOLLOWER), Offset(1));
}

#[test]
fn kept_records_are_set_aside_when_the_log_is_copied_again() {
    let configs = [("delete.retention.ms", "2000")];
    let fixture = &mut start_partition(&[1, 2, 3], &configs);
    put(fixture, "oldest", Some("1"));
    write_filler_records(fixture);
    delete_by_policy_of_leader(fixture, 10);
    set_policy_of_leader(fixture, "compact");
    kill_and_settle(fixture, FOLLOWER);
    write_filler_records(fixture);
    leave_no_spare_space(fixture, FOLLOWER);
    start_follower_until_it_copies(fixture);
    // The copy must not make room before it knows where the leader starts.
    fixture.disconnect(0, FOLLOWER);
    fixture.run_for_secs(2);
    fixture.heal();
    fixture.run_for_secs(30);
    assert_eq!(log_start(fixture, FOLLOWER), Offset(10));
    let report = fixture.strays_report(FOLLOWER, TOPIC);
    assert!(report.contains("its former offsets 0 to"), "{report}");
}

#[test]
fn kept_records_are_set_aside_when_compacted_records_are_truncated() {
    let fixture = &mut delete_on_leader_only();
    set_policy_of_leader(fixture, "compact");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "1");
    kill_and_settle(fixture, 0);
    write_filler_records(fixture);
    fixture.stop_node(FOLLOWER);
    start_and_settle(fixture, 0);
    assert!(fixture.try_elect_uncleanly(0));
    start_and_settle(fixture, FOLLOWER);
    assert_eq!(log_start(fixture, FOLLOWER), Offset(10));
    let report = fixture.strays_report(FOLLOWER, TOPIC);
    assert!(report.contains("its former offsets 0 to"), "{report}");
}

#[test]
fn intact_leader_keeps_its_log_if_it_is_removed_in_favor_of_an_earlier_release() {
    let fixture = &mut delete_on_leader_only();
    set_policy_of_leader(fixture, "compact");
    fixture.cluster.set_previous_release(0, true);
    restart_with(fixture, 0, "");
    assert_eq!(fixture.partition(TOPIC, 0).leader.0, 3);
    assert!(keeps_log_after_removal(fixture, &[1]));
}

#[test]
fn removed_log_is_released_by_an_earlier_release_with_the_same_start() {
    let fixture = &mut start_compacted(&[1, 3]);
    fixture.cluster.set_previous_release(0, true);
    restart_with(fixture, 0, "");
    fixture.stop_node(FOLLOWER);
    assert!(!keeps_log_after_removal(fixture, &[1]));
}

#[test]
fn removed_log_that_has_missed_a_purge_is_released() {
    let fixture = &mut start_compacted(&[1, 2, 3]);
    fixture.stop_node(FOLLOWER);
    purge(fixture, 10);
    assert!(!keeps_log_after_removal(fixture, &[1, 2]));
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
        assert!(keeps_log_after_removal(fixture, &[1]), "{is_down}");
    }
}
