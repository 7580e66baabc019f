//! Replicas of a compacted topic serve the same keys after downtime, corruption or a restore from
//! backup.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::Crash;
use scenarios::{ACL_TOPIC, Fixture, Store, TIMEOUT, TOPIC_RESOURCE, allow_other_user};
use types::{BrokerId, Offset};

use crate::one_partition::{
    FOLLOWER, KeyValues, TOPIC, assert_replicas_serve, corrupt_segment, delete_records,
    incomplete_copy_marker, is_unelectable, kill_and_settle, lose_first_segment, partition_dir,
    partition_files, put, restart_with, segment_path, set_cleanup_policy, start_and_settle,
    start_follower_rebuild, start_partition, start_partition_in, stored_values, write_file,
    write_filler_records,
};

pub(crate) const AUTHORIZER: &str = "\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
    allow.everyone.if.no.acl.found=true\n";

#[test]
fn tombstone_is_kept_until_offline_replica_has_it() {
    let mut fixture = start_partition(&[1, 2, 3], &[("delete.retention.ms", "500")]);
    put(&mut fixture, "gone", Some("private"));
    kill_and_settle(&mut fixture, FOLLOWER);
    put(&mut fixture, "gone", None);
    write_filler_records(&mut fixture);
    assert_eq!(
        stored_values(&fixture, 0).get(b"gone".as_slice()),
        Some(&None)
    );
    start_and_settle(&mut fixture, FOLLOWER);
    write_filler_records(&mut fixture);
    assert_replicas_serve(&fixture, &["busy"]);
    assert!(!stored_values(&fixture, 0).contains_key(b"gone".as_slice()));
}

#[test]
fn restored_replica_that_missed_expired_tombstone_is_rebuilt() {
    let mut fixture = start_partition(&[1, 2, 3], &[("delete.retention.ms", "500")]);
    put(&mut fixture, "gone", Some("private"));
    put(&mut fixture, "kept", Some("1"));
    let backup = partition_files(&fixture, FOLLOWER);
    put(&mut fixture, "gone", None);
    write_filler_records(&mut fixture);
    assert!(!stored_values(&fixture, 0).contains_key(b"gone".as_slice()));
    kill_and_settle(&mut fixture, FOLLOWER);
    let disk = fixture.disk(FOLLOWER);
    for path in partition_files(&fixture, FOLLOWER).keys() {
        disk.remove_file(path).unwrap();
    }
    for name in ["recovery-point", "replication", "cleaner"] {
        let _ = disk.remove_file(Path::new(&format!("/data/{name}-offset-checkpoint")));
    }
    for (path, content) in &backup {
        write_file(&fixture, FOLLOWER, path, content);
    }
    start_and_settle(&mut fixture, FOLLOWER);
    assert_replicas_serve(&fixture, &["busy", "kept"]);
}

#[test]
fn replica_is_rebuilt_if_removed_and_added_back_while_offline() {
    for policy in ["compact", "delete"] {
        let mut fixture = start_partition(&[1, 2, 3], &[("delete.retention.ms", "500")]);
        put(&mut fixture, "gone", Some("private"));
        put(&mut fixture, "kept", Some("1"));
        kill_and_settle(&mut fixture, FOLLOWER);
        fixture.reassign(TOPIC, &[1, 2]);
        fixture.run_for_secs(2);
        put(&mut fixture, "gone", None);
        write_filler_records(&mut fixture);
        assert!(!stored_values(&fixture, 0).contains_key(b"gone".as_slice()));
        set_cleanup_policy(&mut fixture, policy);
        fixture.reassign(TOPIC, &[1, 2, 3]);
        start_and_settle(&mut fixture, FOLLOWER);
        assert_replicas_serve(&fixture, &["busy", "kept"]);
    }
}

#[test]
fn new_replica_is_rebuilt_if_leadership_moves_to_more_compacted_log() {
    let mut fixture = start_partition(&[1, 2], &[("delete.retention.ms", "500")]);
    restart_with(&mut fixture, 0, "log.cleaner.enable=false\n");
    restart_with(&mut fixture, FOLLOWER, "replica.fetch.max.bytes=1\n");
    // Makes broker 1 the leader again.
    restart_with(&mut fixture, 1, "");
    put(&mut fixture, "gone", Some("private"));
    write_filler_records(&mut fixture);
    put(&mut fixture, "gone", None);
    write_filler_records(&mut fixture);
    assert!(!stored_values(&fixture, 1).contains_key(b"gone".as_slice()));
    fixture.reassign(TOPIC, &[1, 2, 3]);
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(simulation.run_until(TIMEOUT, |_| disk.exists(&partition_dir())));
    kill_and_settle(&mut fixture, 0);
    start_and_settle(&mut fixture, 0);
    assert_replicas_serve(&fixture, &["busy"]);
}

/// Returns a partition whose stopped follower has a corrupt record that the leader has removed.
fn start_with_unrepairable_follower(replicas: &[i32]) -> Fixture {
    let mut fixture = start_partition(replicas, &[("min.compaction.lag.ms", "5000")]);
    for key in ["a", "b", "c", "busy"] {
        put(&mut fixture, key, Some("old"));
    }
    kill_and_settle(&mut fixture, FOLLOWER);
    corrupt_segment(&fixture, FOLLOWER, 1);
    put(&mut fixture, "b", Some("new"));
    write_filler_records(&mut fixture);
    fixture.run_for_secs(10);
    fixture
}

#[test]
fn only_follower_is_rebuilt_if_leader_is_intact() {
    let mut fixture = start_with_unrepairable_follower(&[1, 3]);
    start_and_settle(&mut fixture, FOLLOWER);
    assert!(
        !fixture
            .disk(FOLLOWER)
            .exists(&partition_dir().join("damaged-ranges"))
    );
    assert_eq!(
        stored_values(&fixture, FOLLOWER),
        stored_values(&fixture, 0)
    );
}

#[test]
fn corrupt_follower_keeps_its_log_if_leader_is_corrupt_too() {
    for missing_segments in [0, 2] {
        let mut fixture = start_with_unrepairable_follower(&[1, 3]);
        for base in 0..missing_segments {
            fixture
                .disk(FOLLOWER)
                .remove_file(&segment_path(base))
                .unwrap();
        }
        // Neither has an intact copy of the third record, which is the leader's second.
        fixture
            .disk(FOLLOWER)
            .remove_file(&segment_path(2))
            .unwrap();
        let content = fixture.disk(0).read(&segment_path(0)).unwrap();
        let mut values = content.windows(3).enumerate().filter(|it| it.1 == b"old");
        let (position, _) = values.nth(1).unwrap();
        fixture
            .disk(0)
            .flip_bit(&segment_path(0), position as u64, 0)
            .unwrap();
        fixture.start_node(FOLLOWER);
        let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
        assert!(!simulation.run_until(TIMEOUT, |_| disk.exists(&incomplete_copy_marker())));
        assert!(disk.exists(&partition_dir().join("damaged-ranges")));
    }
}

#[test]
fn repair_needs_only_cluster_action_permission() {
    let mut fixture = start_partition(&[1, 2, 3], &[("min.compaction.lag.ms", "600000")]);
    for member in 0..3 {
        restart_with(&mut fixture, member, AUTHORIZER);
    }
    for key in ["a", "b", "c"] {
        put(&mut fixture, key, Some("1"));
    }
    // The cluster resource has no ACL, so ClusterAction stays allowed while the topic is
    // restricted.
    fixture.create_acls([allow_other_user((ACL_TOPIC, "*"))]);
    kill_and_settle(&mut fixture, FOLLOWER);
    corrupt_segment(&fixture, FOLLOWER, 1);
    start_and_settle(&mut fixture, FOLLOWER);
    assert_replicas_serve(&fixture, &["a", "b", "c"]);
}

#[test]
fn corrupt_follower_is_rebuilt_if_leader_compacted_the_record() {
    let mut fixture = start_with_unrepairable_follower(&[1, 2, 3]);
    start_and_settle(&mut fixture, FOLLOWER);
    assert_replicas_serve(&fixture, &["a", "b", "busy", "c"]);
}

#[test]
fn follower_that_lost_first_segment_is_rebuilt() {
    let mut fixture = start_partition(&[1, 2, 3], &[]);
    put(&mut fixture, "first", Some("1"));
    write_filler_records(&mut fixture);
    lose_first_segment(&mut fixture, FOLLOWER);
    start_and_settle(&mut fixture, FOLLOWER);
    assert_replicas_serve(&fixture, &["busy", "first"]);
}

#[test]
fn rebuilding_replica_stays_unelectable_across_restart() {
    let mut fixture = start_partition(&[1, 2, 3], &[]);
    start_follower_rebuild(&mut fixture);
    kill_and_settle(&mut fixture, FOLLOWER);
    fixture.start_node(FOLLOWER);
    let deadline = fixture.now() + TIMEOUT;
    while fixture.disk(FOLLOWER).exists(&incomplete_copy_marker()) {
        assert!(is_unelectable(&fixture, FOLLOWER));
        assert!(fixture.now() < deadline);
        fixture.run_for_ms(1);
    }
    fixture.run_for_secs(5);
    assert_replicas_serve(&fixture, &["busy", "first"]);
}

#[test]
fn leader_is_reelected_if_it_crashes_while_follower_rebuilds() {
    let mut fixture = start_partition(&[1, 3], &[("min.insync.replicas", "2")]);
    start_follower_rebuild(&mut fixture);
    fixture.cluster.crash(0, Crash::Machine);
    fixture.run_for_secs(15);
    start_and_settle(&mut fixture, 0);
    assert_replicas_serve(&fixture, &["busy", "first"]);
}

#[test]
fn returning_follower_keeps_its_log_if_only_two_replicas_exist() {
    let mut fixture = start_partition(
        &[1, 3],
        &[("delete.retention.ms", "500"), ("min.insync.replicas", "1")],
    );
    put(&mut fixture, "first", Some("1"));
    kill_and_settle(&mut fixture, FOLLOWER);
    write_filler_records(&mut fixture);
    fixture.start_node(FOLLOWER);
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(!simulation.run_until(TIMEOUT / 3, |_| disk.exists(&incomplete_copy_marker())));
    assert_replicas_serve(&fixture, &["busy", "first"]);
}

#[test]
fn deleted_records_do_not_reappear_after_enabling_compaction() {
    let mut fixture = start_partition(&[1, 2, 3], &[("min.compaction.lag.ms", "600000")]);
    set_cleanup_policy(&mut fixture, "delete");
    for key in ["a", "b", "c"] {
        put(&mut fixture, key, Some("1"));
    }
    kill_and_settle(&mut fixture, FOLLOWER);
    delete_records(&mut fixture, 2);
    set_cleanup_policy(&mut fixture, "compact");
    start_and_settle(&mut fixture, FOLLOWER);
    assert_replicas_serve(&fixture, &["c"]);
}

#[test]
fn deleted_records_of_compacted_topic_are_not_restored_from_other_replicas() {
    let mut fixture = start_partition(&[1, 3], &[("min.insync.replicas", "1")]);
    put(&mut fixture, "purged", Some("1"));
    write_filler_records(&mut fixture);
    kill_and_settle(&mut fixture, FOLLOWER);
    set_cleanup_policy(&mut fixture, "delete");
    delete_records(&mut fixture, 10);
    set_cleanup_policy(&mut fixture, "compact");
    start_and_settle(&mut fixture, FOLLOWER);
    kill_and_settle(&mut fixture, 0);
    start_and_settle(&mut fixture, 0);
    let replicas = fixture.broker(0).replica_views();
    assert_eq!(replicas[0].log_start, Offset(10));
}

#[test]
fn followers_keep_records_that_their_leader_lost() {
    let mut fixture = start_partition(&[1, 2, 3], &[]);
    put(&mut fixture, "first", Some("1"));
    write_filler_records(&mut fixture);
    // Broker 1 is the last ISR member, so it becomes the leader again.
    for follower in [1, 2] {
        fixture.stop_node(follower);
        if follower == 1 {
            fixture.run_for_secs(5);
        }
    }
    lose_first_segment(&mut fixture, 0);
    // The loss is not detected if this file agrees, and the log start offset rises.
    let epochs = partition_dir().join("leader-epoch-checkpoint");
    write_file(&fixture, 0, &epochs, b"0\n1\n0 11\n");
    for member in 0..2 {
        fixture.start_node(member);
    }
    fixture.run_for_secs(30);
    // Broker 3 is still eligible, and could win the election if it started at the same time.
    start_and_settle(&mut fixture, 2);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(1));
    put(&mut fixture, "busy", Some("last"));
    kill_and_settle(&mut fixture, 0);
    start_and_settle(&mut fixture, 0);
    assert_replicas_serve(&fixture, &["busy", "first"]);
}

#[test]
fn idle_partition_is_compacted_and_tombstone_expires() {
    let mut fixture = start_partition(
        &[1, 2, 3],
        &[
            ("max.compaction.lag.ms", "1000"),
            ("delete.retention.ms", "1000"),
        ],
    );
    put(&mut fixture, "user", Some("private"));
    put(&mut fixture, "user", None);
    fixture.run_for_secs(10);
    for member in 0..3 {
        assert_eq!(
            stored_values(&fixture, member),
            KeyValues::new(),
            "node {member}"
        );
    }
}

#[test]
fn replica_with_stale_metadata_keeps_tombstones() {
    let properties = "log.cleaner.backoff.ms=100\n\
                      log.initial.task.delay.ms=100\n\
                      broker.session.timeout.ms=60000\n\
                      replica.lag.time.max.ms=2000\n";
    let layout = Store::Kraft.layout(4, 1);
    let mut fixture = start_partition_in(
        layout,
        properties,
        &[2, 3, 4],
        &[("delete.retention.ms", "500")],
    );
    put(&mut fixture, "gone", Some("private"));
    // Broker 3 keeps replicating, but does not learn that broker 4 leaves the ISR.
    fixture.disconnect_one_way(0, 2);
    kill_and_settle(&mut fixture, 3);
    put(&mut fixture, "gone", None);
    write_filler_records(&mut fixture);
    assert_eq!(
        fixture.partition(TOPIC, 0).in_sync,
        [BrokerId(2), BrokerId(3)]
    );
    assert_eq!(
        stored_values(&fixture, 2).get(b"gone".as_slice()),
        Some(&None)
    );
}

#[test]
fn restored_follower_is_rebuilt_although_only_two_replicas_exist() {
    let configs = [("delete.retention.ms", "500"), ("min.insync.replicas", "1")];
    let mut fixture = start_partition(&[1, 3], &configs);
    put(&mut fixture, "gone", Some("private"));
    fixture.stop_node(FOLLOWER);
    let backup = fixture.disk(FOLLOWER).copy();
    start_and_settle(&mut fixture, FOLLOWER);
    put(&mut fixture, "gone", None);
    write_filler_records(&mut fixture);
    kill_and_settle(&mut fixture, FOLLOWER);
    fixture.disk(FOLLOWER).restore(&backup);
    // The follower restarts before it reaches its leader.
    fixture.stop_node(0);
    start_and_settle(&mut fixture, FOLLOWER);
    fixture.stop_node(FOLLOWER);
    start_and_settle(&mut fixture, FOLLOWER);
    start_and_settle(&mut fixture, 0);
    assert_replicas_serve(&fixture, &["busy"]);
}

#[test]
fn corrupt_follower_keeps_its_log_if_writes_need_it() {
    let mut fixture = start_with_unrepairable_follower(&[1, 3]);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
    fixture.start_node(FOLLOWER);
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(!simulation.run_until(TIMEOUT, |_| disk.exists(&incomplete_copy_marker())));
}

/// Returns a partition of brokers 2 to 4, whose running followers have a corrupt record that the
/// leader has removed.
fn start_with_unrepairable_followers(followers: &[usize]) -> Fixture {
    let configs = [
        ("min.compaction.lag.ms", "60000"),
        ("min.insync.replicas", "2"),
    ];
    let properties = "log.cleaner.backoff.ms=100\n\
                      log.initial.task.delay.ms=100\n\
                      broker.session.timeout.ms=30000\n";
    let mut fixture =
        start_partition_in(Store::Kraft.layout(4, 1), properties, &[2, 3, 4], &configs);
    for key in ["a", "b", "c", "b"] {
        put(&mut fixture, key, Some("1"));
    }
    write_filler_records(&mut fixture);
    for &member in followers {
        fixture.stop_node(member);
        let second = segment_path(1);
        fixture
            .disk(member)
            .remove_file(&second)
            .expect("a segment");
    }
    fixture.run_for_secs(70);
    followers.iter().for_each(|it| fixture.start_node(*it));
    fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 3);
    fixture
}

/// Runs for two minutes, during which a log may be empty only while two others are in sync.
fn assert_copies_leave_two_replicas(fixture: &mut Fixture) {
    for _ in 0..120_000 {
        fixture.run_for_ms(1);
        let copying = (1..4).filter(|it| fixture.disk(*it).exists(&incomplete_copy_marker()));
        assert!(copying.count() == 0 || fixture.partition(TOPIC, 0).in_sync.len() >= 2);
    }
}

#[test]
fn corrupt_followers_are_rebuilt_in_turn() {
    let mut fixture = start_with_unrepairable_followers(&[2, 3]);
    // Both ask to leave the ISR before either request is handled.
    fixture.run_for_ms(100);
    fixture.pause(0, Duration::from_secs(8));
    assert_copies_leave_two_replicas(&mut fixture);
    assert_replicas_serve(&fixture, &["a", "b", "busy", "c"]);
    assert!((2..4).all(|it| {
        !fixture
            .disk(it)
            .exists(&partition_dir().join("damaged-ranges"))
    }));
}

#[test]
fn corrupt_follower_keeps_its_log_if_another_replica_stops() {
    // The leader or the other follower stops at various stages of the check.
    for (stopped, delay_ms) in [(1, 500), (1, 3_000), (2, 500), (2, 3_000)] {
        let mut fixture = start_with_unrepairable_followers(&[3]);
        fixture.run_for_ms(delay_ms);
        fixture.stop_node(stopped);
        assert_copies_leave_two_replicas(&mut fixture);
        assert!(
            fixture
                .disk(3)
                .exists(&partition_dir().join("damaged-ranges"))
        );
        put(&mut fixture, "busy", Some("last"));
    }
}

#[test]
fn new_replica_does_not_wait_for_scrub_of_corrupt_leader() {
    let mut fixture = start_partition(
        &[1, 2],
        &[("cleanup.policy", "delete"), ("segment.ms", "600000")],
    );
    for key in ["a", "b", "c"] {
        put(&mut fixture, key, Some("1"));
    }
    corrupt_segment(&fixture, 0, 0);
    fixture.reassign(TOPIC, &[1, 2, 3]);
    fixture.run_for_secs(20);
    assert_replicas_serve(&fixture, &["a", "b", "c"]);
}

#[test]
fn consumers_are_not_sent_to_follower_that_awaits_its_copy() {
    let mut fixture = start_with_unrepairable_follower(&[1, 3]);
    let selector =
        "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
    fixture.stop_node(0);
    for member in [0, FOLLOWER] {
        fixture
            .cluster
            .configure(member, &format!("{selector}\nbroker.rack=r{member}\n"));
        start_and_settle(&mut fixture, member);
    }
    put(&mut fixture, "busy", Some("last"));
    let mut request = scenarios::fetch_request(TOPIC, 0, 1);
    request.rack_id = "r2".into();
    let response = fixture.send_to(0, 11, &request);
    let partition = &response.responses[0].partitions[0];
    assert_eq!(
        (partition.error_code, partition.preferred_read_replica),
        (0, -1)
    );
}
