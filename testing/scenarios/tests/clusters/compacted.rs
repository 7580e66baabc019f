//! Replicas of a compacted topic serve the same keys after downtime, corruption or a restore from
//! backup.

use std::path::Path;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, SimulationSettings};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset};

use crate::one_partition::{
    FOLLOWER, Fixture, KeyValues, TIMEOUT, incomplete_copy_marker, partition_dir,
};
use crate::test_client::send_request;

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                          allow.everyone.if.no.acl.found=true\n";

#[test]
fn tombstone_is_kept_until_offline_replica_has_it() {
    let mut fixture = Fixture::new(&[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    fixture.kill(FOLLOWER);
    fixture.put("gone", None);
    fixture.write_filler_records();
    assert_eq!(
        fixture.stored_values(0).get(b"gone".as_slice()),
        Some(&None)
    );
    fixture.start(FOLLOWER);
    fixture.write_filler_records();
    fixture.assert_replicas_serve(&["busy"]);
    assert!(!fixture.stored_values(0).contains_key(b"gone".as_slice()));
}

#[test]
fn restored_replica_that_missed_expired_tombstone_is_rebuilt() {
    let mut fixture = Fixture::new(&[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    fixture.put("kept", Some("1"));
    let backup = fixture.files(FOLLOWER);
    fixture.put("gone", None);
    fixture.write_filler_records();
    assert!(!fixture.stored_values(0).contains_key(b"gone".as_slice()));
    fixture.kill(FOLLOWER);
    let disk = fixture.disk(FOLLOWER);
    for path in fixture.files(FOLLOWER).keys() {
        disk.remove_file(path).unwrap();
    }
    for name in ["recovery-point", "replication", "cleaner"] {
        let _ = disk.remove_file(Path::new(&format!("/data/{name}-offset-checkpoint")));
    }
    for (path, content) in &backup {
        fixture.write_file(FOLLOWER, path, content);
    }
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["busy", "kept"]);
}

#[test]
fn replica_is_rebuilt_if_removed_and_added_back_while_offline() {
    let mut fixture = Fixture::new(&[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    fixture.put("kept", Some("1"));
    fixture.kill(FOLLOWER);
    fixture.reassign(&[1, 2]);
    fixture.run_for_secs(2);
    fixture.put("gone", None);
    fixture.write_filler_records();
    assert!(!fixture.stored_values(0).contains_key(b"gone".as_slice()));
    fixture.reassign(&[1, 2, 3]);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["busy", "kept"]);
}

#[test]
fn new_replica_is_rebuilt_if_leadership_moves_to_more_compacted_log() {
    let mut fixture = Fixture::with_replicas(&[1, 2], &[("delete.retention.ms", "500")]);
    fixture.restart_with(0, "log.cleaner.enable=false\n");
    fixture.restart_with(FOLLOWER, "replica.fetch.max.bytes=1\n");
    // Makes broker 1 the leader again.
    fixture.restart_with(1, "");
    fixture.put("gone", Some("private"));
    fixture.write_filler_records();
    fixture.put("gone", None);
    fixture.write_filler_records();
    assert!(!fixture.stored_values(1).contains_key(b"gone".as_slice()));
    fixture.reassign(&[1, 2, 3]);
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(simulation.run_until(TIMEOUT, |_| disk.exists(&partition_dir())));
    fixture.kill(0);
    fixture.start(0);
    fixture.assert_replicas_serve(&["busy"]);
}

#[test]
fn corrupt_follower_keeps_its_log_if_only_two_replicas_exist() {
    let mut fixture = Fixture::with_replicas(&[1, 3], &[("min.compaction.lag.ms", "5000")]);
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("old"));
    }
    fixture.kill(FOLLOWER);
    fixture.corrupt_segment(FOLLOWER, 1);
    fixture.put("b", Some("new"));
    fixture.write_filler_records();
    fixture.run_for_secs(10);
    fixture.cluster.start(FOLLOWER).unwrap();
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(!simulation.run_until(TIMEOUT, |_| disk.exists(&incomplete_copy_marker())));
    assert!(disk.exists(&partition_dir().join("damaged-ranges")));
}

#[test]
fn repair_needs_only_cluster_action_permission() {
    let mut fixture = Fixture::new(&[("min.compaction.lag.ms", "600000")]);
    for member in 0..3 {
        fixture.restart_with(member, AUTHORIZER);
    }
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("1"));
    }
    // The cluster resource has no ACL, so ClusterAction stays allowed while the topic is
    // restricted.
    let creations = vec![AclCreation {
        resource_type: 2,
        resource_name: "*".into(),
        resource_pattern_type: 3,
        principal: "User:other".into(),
        host: "*".into(),
        operation: 2,
        permission_type: 3,
    }];
    send_request(&mut fixture.cluster, 0, 3, &CreateAclsRequest { creations });
    fixture.kill(FOLLOWER);
    fixture.corrupt_segment(FOLLOWER, 1);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["a", "b", "c"]);
}

#[test]
fn corrupt_follower_is_rebuilt_if_leader_compacted_the_record() {
    let mut fixture = Fixture::new(&[("min.compaction.lag.ms", "5000")]);
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("old"));
    }
    fixture.kill(FOLLOWER);
    fixture.corrupt_segment(FOLLOWER, 1);
    fixture.put("b", Some("new"));
    fixture.write_filler_records();
    fixture.run_for_secs(10);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["a", "b", "busy", "c"]);
}

#[test]
fn follower_that_lost_first_segment_is_rebuilt() {
    let mut fixture = Fixture::new(&[]);
    fixture.put("first", Some("1"));
    fixture.write_filler_records();
    fixture.lose_first_segment(FOLLOWER);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn rebuilding_replica_stays_unelectable_across_restart() {
    let mut fixture = Fixture::new(&[]);
    fixture.start_follower_rebuild();
    fixture.kill(FOLLOWER);
    fixture.cluster.start(FOLLOWER).unwrap();
    let deadline = fixture.cluster.simulation.now() + TIMEOUT;
    while fixture.disk(FOLLOWER).exists(&incomplete_copy_marker()) {
        assert!(fixture.is_unelectable(FOLLOWER));
        assert!(fixture.cluster.simulation.now() < deadline);
        fixture.cluster.simulation.run_for(Duration::from_millis(1));
    }
    fixture.run_for_secs(5);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn leader_is_reelected_if_it_crashes_while_follower_rebuilds() {
    let mut fixture = Fixture::with_replicas(&[1, 3], &[("min.insync.replicas", "2")]);
    fixture.start_follower_rebuild();
    fixture.cluster.crash(0, Crash::Machine);
    fixture.run_for_secs(15);
    fixture.start(0);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn returning_follower_keeps_its_log_if_only_two_replicas_exist() {
    let mut fixture = Fixture::with_replicas(
        &[1, 3],
        &[("delete.retention.ms", "500"), ("min.insync.replicas", "1")],
    );
    fixture.put("first", Some("1"));
    fixture.kill(FOLLOWER);
    fixture.write_filler_records();
    fixture.cluster.start(FOLLOWER).unwrap();
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(!simulation.run_until(TIMEOUT / 3, |_| disk.exists(&incomplete_copy_marker())));
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn deleted_records_do_not_reappear_after_enabling_compaction() {
    let mut fixture = Fixture::new(&[("min.compaction.lag.ms", "600000")]);
    fixture.set_cleanup_policy("delete");
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("1"));
    }
    fixture.kill(FOLLOWER);
    fixture.delete_records(2);
    fixture.set_cleanup_policy("compact");
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["c"]);
}

#[test]
fn deleted_records_of_compacted_topic_are_not_restored_from_other_replicas() {
    let mut fixture = Fixture::with_replicas(&[1, 3], &[("min.insync.replicas", "1")]);
    fixture.put("purged", Some("1"));
    fixture.write_filler_records();
    fixture.kill(FOLLOWER);
    fixture.set_cleanup_policy("delete");
    fixture.delete_records(10);
    fixture.set_cleanup_policy("compact");
    fixture.start(FOLLOWER);
    fixture.kill(0);
    fixture.start(0);
    let replicas = fixture.cluster.broker(0).unwrap().replica_views();
    assert_eq!(replicas[0].log_start, Offset(10));
}

#[test]
fn followers_keep_records_that_their_leader_lost() {
    let mut fixture = Fixture::new(&[]);
    fixture.put("first", Some("1"));
    fixture.write_filler_records();
    // Broker 1 is the last ISR member, so it becomes the leader again.
    for follower in [1, 2] {
        assert!(fixture.cluster.stop(follower, Duration::from_secs(60)));
        if follower == 1 {
            fixture.run_for_secs(5);
        }
    }
    fixture.lose_first_segment(0);
    for member in 0..2 {
        fixture.cluster.start(member).unwrap();
    }
    fixture.run_for_secs(30);
    // Broker 3 is still eligible, and could win the election if it started at the same time.
    fixture.start(2);
    assert_eq!(fixture.partition().leader, BrokerId(1));
    fixture.put("busy", Some("last"));
    fixture.kill(0);
    fixture.start(0);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn idle_partition_is_compacted_and_tombstone_expires() {
    let mut fixture = Fixture::new(&[
        ("max.compaction.lag.ms", "1000"),
        ("delete.retention.ms", "1000"),
    ]);
    fixture.put("user", Some("private"));
    fixture.put("user", None);
    fixture.run_for_secs(10);
    for member in 0..3 {
        assert_eq!(
            fixture.stored_values(member),
            KeyValues::new(),
            "node {member}"
        );
    }
}

#[test]
fn replica_with_stale_metadata_keeps_tombstones() {
    let settings = ClusterSettings {
        nodes: 4,
        properties: "log.cleaner.backoff.ms=100\n\
                     log.initial.task.delay.ms=100\n\
                     broker.session.timeout.ms=60000\n\
                     replica.lag.time.max.ms=2000\n"
            .into(),
        simulation: SimulationSettings::default(),
    };
    let mut cluster = Cluster::with_controllers(&settings, 1);
    cluster.start(3).expect("the node starts");
    let mut fixture = Fixture::in_cluster(cluster, &[2, 3, 4], &[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    // Broker 3 keeps replicating, but does not learn that broker 4 leaves the ISR.
    let [controller, stale] = [0, 2].map(|member| fixture.cluster.process(member));
    fixture
        .cluster
        .simulation
        .partition_one_way(controller, stale);
    fixture.kill(3);
    fixture.put("gone", None);
    fixture.write_filler_records();
    assert_eq!(fixture.partition().in_sync, [BrokerId(2), BrokerId(3)]);
    assert_eq!(
        fixture.stored_values(2).get(b"gone".as_slice()),
        Some(&None)
    );
}
