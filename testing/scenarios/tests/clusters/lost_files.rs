//! A replica that lost segment files recovers its records, and no other replica deletes them.

use environment::Disk;
use environment_sim::Crash;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use scenarios::{Fixture, SAFE_DOWNGRADE, update_feature_request};
use types::BrokerId;

use crate::one_partition::{
    TOPIC, assert_replicas_serve, partition_dir, put, start_and_settle, start_partition,
};

pub(crate) const KEYS: [&str; 5] = ["a", "b", "c", "d", "e"];

/// Creates a topic, writes each key to a separate segment, and waits for a checkpoint.
pub(crate) fn fixture_with_segments(replicas: &[i32], configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = start_partition(replicas, configs);
    for key in KEYS {
        put(&mut fixture, key, Some("1"));
    }
    fixture.run_for_secs(10);
    fixture
}

/// Stops broker 1 last, so that it is the first choice as leader after a restart.
pub(crate) fn stop_all(fixture: &mut Fixture) {
    fixture.stop_node(2);
    fixture.run_for_secs(5);
    fixture.stop_node(1);
    fixture.cluster.crash(0, Crash::Process);
}

fn start_all(fixture: &mut Fixture) {
    fixture.start_nodes();
    fixture.run_for_secs(40);
}

pub(crate) fn remove_segment(fixture: &Fixture, member: usize, base: i64) {
    let path = partition_dir().join(format!("{base:020}.log"));
    let removed = fixture.disk(member).remove_file(&path);
    removed.expect("the segment exists");
}

#[test]
fn replica_that_lost_its_directory_is_not_elected_after_restart() {
    for min_isr in ["1", "2"] {
        let configs = [
            ("cleanup.policy", "delete"),
            ("min.insync.replicas", min_isr),
        ];
        let mut fixture = fixture_with_segments(&[1, 2, 3], &configs);
        stop_all(&mut fixture);
        fixture.disk(0).remove_dir_all(&partition_dir()).unwrap();
        start_all(&mut fixture);
        assert_replicas_serve(&fixture, &KEYS);
    }
}

#[test]
fn lost_segment_is_restored_on_former_leader() {
    for policy in ["delete", "compact"] {
        for base in [0, 2] {
            let configs = [
                ("cleanup.policy", policy),
                ("min.insync.replicas", "2"),
                ("min.compaction.lag.ms", "600000"),
            ];
            let mut fixture = fixture_with_segments(&[1, 2, 3], &configs);
            stop_all(&mut fixture);
            remove_segment(&fixture, 0, base);
            start_all(&mut fixture);
            assert_replicas_serve(&fixture, &KEYS);
        }
    }
}

#[test]
fn partition_is_available_if_all_replicas_lost_same_segment() {
    for replicas in [&[1][..], &[1, 2, 3]] {
        let mut fixture = fixture_with_segments(replicas, &[("cleanup.policy", "delete")]);
        stop_all(&mut fixture);
        for member in 0..replicas.len() {
            remove_segment(&fixture, member, 0);
        }
        start_all(&mut fixture);
        put(&mut fixture, "f", Some("1"));
        crate::one_partition::delete_records(&mut fixture, 1);
        fixture.run_for_secs(20);
        assert_replicas_serve(&fixture, &["b", "c", "d", "e", "f"]);
    }
}

/// Stops broker 3 and then broker 1, deletes the first segment of broker 1, and restarts broker 1.
fn restart_leader_without_first_segment(configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = fixture_with_segments(&[1, 3], configs);
    fixture.stop_node(2);
    fixture.run_for_secs(5);
    fixture.cluster.crash(0, Crash::Process);
    remove_segment(&fixture, 0, 0);
    start_and_settle(&mut fixture, 0);
    fixture
}

#[test]
fn broker_remembers_lost_segment_across_restart() {
    let configs = [("cleanup.policy", "delete"), ("min.insync.replicas", "2")];
    let mut fixture = restart_leader_without_first_segment(&configs);
    fixture.stop_node(0);
    fixture.start_node(0);
    start_and_settle(&mut fixture, 2);
    assert_replicas_serve(&fixture, &KEYS);
}

#[test]
fn replica_with_lost_files_can_be_elected_uncleanly() {
    let fixture = &mut restart_leader_without_first_segment(&[
        ("cleanup.policy", "delete"),
        ("min.insync.replicas", "2"),
    ]);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
    let request = ElectLeadersRequest {
        election_type: 1,
        topic_partitions: None,
        timeout_ms: 5000,
    };
    fixture.send(2, &request);
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(1));
    start_and_settle(fixture, 2);
    assert_replicas_serve(fixture, &KEYS);
}

#[test]
fn unclean_recovery_prefers_replica_with_intact_log() {
    let configs = [("cleanup.policy", "delete"), ("min.insync.replicas", "1")];
    let mut fixture = fixture_with_segments(&[1, 3], &configs);
    fixture.stop_node(2);
    fixture.run_for_secs(5);
    fixture.cluster.crash(0, Crash::Process);
    remove_segment(&fixture, 0, 0);
    start_and_settle(&mut fixture, 2);
    start_and_settle(&mut fixture, 0);
    assert_replicas_serve(&fixture, &KEYS);
}

#[test]
fn last_isr_member_with_lost_files_waits_for_other_replica_if_elr_is_disabled() {
    let configs = [("cleanup.policy", "delete"), ("min.insync.replicas", "1")];
    let mut fixture = fixture_with_segments(&[1, 3], &configs);
    let request = update_feature_request("eligible.leader.replicas.version", 0, SAFE_DOWNGRADE);
    assert_eq!(fixture.send(1, &request).error_code, 0);
    fixture.stop_node(2);
    fixture.run_for_secs(5);
    fixture.cluster.crash(0, Crash::Process);
    remove_segment(&fixture, 0, 0);
    start_and_settle(&mut fixture, 0);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
    start_and_settle(&mut fixture, 2);
    assert_replicas_serve(&fixture, &KEYS);
}
