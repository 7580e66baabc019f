//! The deletion delay, and restoring a deleted topic.

use std::sync::Arc;

use environment_sim::Crash;
use protocol::ErrorCode;
use types::Offset;

use super::*;
use crate::permissions::{ALLOW_IF_NO_ACL, AUTHORIZER};
use crate::transactions::write_transactional;

#[test]
fn objects_of_deleted_topic_are_kept_for_configured_time() {
    let key = "highwater.remote.keep.deleted.ms";
    assert_effect(ConfigSource::for_broker_setting(key, "10000"), |source| {
        let mut fixture = start_with_remote_records("", source);
        fixture.delete_topic(TOPIC);
        fixture.run_for_ms(8000);
        assert_eq!(remote_segments(&fixture), 5);
        fixture.run_for_ms(8000);
        remote_segments(&fixture) == 0
    });
}

/// Deletes the topic, and starts to restore it under the same name.
pub(super) fn delete_and_restore(fixture: &mut Fixture, replicas: i16) {
    let broker = fixture.cluster.broker(fixture.first_broker);
    let image = broker.expect("it runs").image();
    let source = format!("{TOPIC}:{}:5", image.topic(TOPIC).expect("it exists").id);
    fixture.delete_topic(TOPIC);
    fixture.run_for_ms(500);
    let configs = [TIERED, ("highwater.remote.restore.from", &source)];
    fixture.create_topic(TOPIC, replicas, &configs);
}

#[test]
fn topic_with_restore_source_has_uploaded_records() {
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    delete_and_restore(&mut fixture, 1);
    time_until(&mut fixture, |it| list_offset(it, TOPIC, -1) == (0, 5));
    for offset in 0..5 {
        assert!(fetches_records(&mut fixture, TOPIC, offset), "{offset}");
    }
}

#[test]
fn truncated_object_is_not_restored() {
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    let key = log_object(&fixture, 0);
    let simulation = &mut fixture.cluster.simulation;
    let truncated = simulation
        .store()
        .get(&key)
        .expect("uploaded")
        .slice(..1000);
    simulation.insert_object(&key, truncated);
    delete_and_restore(&mut fixture, 1);
    time_until(&mut fixture, |it| list_offset(it, TOPIC, -1) == (0, 5));
    assert_eq!(list_offset(&mut fixture, TOPIC, -2), (0, 1));
}

#[test]
fn records_deleted_inside_segment_are_not_restored() {
    let mut fixture = start("", &ConfigSource::Unset);
    assert!(fixture.write(0, 10));
    write_segments(&mut fixture, TOPIC, 2);
    wait_for_uploads(&mut fixture, 0, 2);
    assert_eq!(fixture.try_delete_records(TOPIC, 1), 0);
    fixture.run_for_ms(1000);
    delete_and_restore(&mut fixture, 1);
    time_until(&mut fixture, |it| list_offset(it, TOPIC, -1) == (0, 2));
    assert_eq!(list_offset(&mut fixture, TOPIC, -2), (0, 1));
}

#[test]
fn records_deleted_just_before_their_topic_are_not_restored() {
    let properties = "remote.log.manager.task.interval.ms=30000\n";
    let mut fixture = start_with_remote_records(properties, &ConfigSource::Unset);
    assert_eq!(fixture.try_delete_records(TOPIC, 3), 0);
    fixture.run_for_ms(100);
    delete_and_restore(&mut fixture, 1);
    time_until(&mut fixture, |it| list_offset(it, TOPIC, -1) == (0, 5));
    assert_eq!(list_offset(&mut fixture, TOPIC, -2), (0, 3));
}

#[test]
fn records_deleted_during_upload_are_not_restored() {
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    let latency = (Duration::from_secs(5), Duration::from_secs(5));
    let slow = StoreFaults {
        latency,
        ..StoreFaults::default()
    };
    fixture.cluster.simulation.set_store_faults(slow);
    write_segments(&mut fixture, TOPIC, 1);
    fixture.run_for_ms(2000);
    assert_eq!(fixture.try_delete_records(TOPIC, 3), 0);
    fixture.run_for_ms(100);
    set_store_availability(&mut fixture, StoreAvailability::Up);
    delete_and_restore(&mut fixture, 1);
    time_until(&mut fixture, |it| list_offset(it, TOPIC, -1) == (0, 5));
    assert_eq!(list_offset(&mut fixture, TOPIC, -2), (0, 3));
}

/// Starts two brokers. Offsets 0 and 1 of the topic are uploaded, but not the marker that commits
/// the transaction at offset 0.
fn start_with_local_marker() -> Fixture {
    let properties = "transaction.partition.verification.enable=false\n\
                      rlmm.config.remote.log.metadata.topic.replication.factor=2\n\
                      rlmm.config.remote.log.metadata.topic.min.isr=1\n";
    let mut fixture = start_with(Layout::Separate(2), properties, &ConfigSource::Unset);
    assert_eq!(
        write_transactional(&mut fixture, 9, (7, 0), START_TIME_MS),
        0
    );
    write_segments(&mut fixture, TOPIC, 2);
    fixture.send(1, &txn_marker_request(TOPIC, (7, 0), TxnResult::Commit));
    wait_for_uploads(&mut fixture, 0, 2);
    fixture
}

#[test]
fn open_transaction_is_aborted_at_end_of_restore() {
    for leader_fails in [false, true] {
        let mut fixture = start_with_local_marker();
        delete_and_restore(&mut fixture, 2);
        if leader_fails {
            // Stop the leader when its follower has the restored records, but not the marker.
            let follower = Arc::clone(fixture.broker(2));
            let is_rebuilt = |_: &_| {
                let mut views = follower.replica_views().into_iter();
                views.any(|it| it.name.topic.as_str() == TOPIC && it.log_end == Offset(2))
            };
            let simulation = &mut fixture.cluster.simulation;
            assert!(simulation.run_until(Duration::from_secs(30), is_rebuilt));
            fixture.cluster.crash(1, Crash::Process);
            fixture.first_broker = 2;
        }
        // The check for hanging transactions would abort it only much later.
        let waited = time_until(&mut fixture, |it| {
            it.fetch(TOPIC, 2).last_stable_offset == 3
        });
        assert!(waited < Duration::from_secs(10), "{waited:?}");
    }
}

#[test]
fn restore_requires_alter_on_cluster() {
    let properties = format!("{PROPERTIES}{AUTHORIZER}{ALLOW_IF_NO_ACL}");
    let mut fixture = Fixture::start_new(Layout::Combined(1), &properties);
    let source = "old:lZ6vvmajTWKDBUTV6SQAtQ:5";
    let restore = [TIERED, ("highwater.remote.restore.from", source)];
    fixture.create_topic("allowed", 1, &restore);
    // Once the cluster has an ACL for the node's host, all other hosts lose their access to it.
    fixture.create_acls([allow_host(ACL_CLUSTER, "n1", ALL_OPERATIONS)]);
    fixture.run_for_ms(1000);
    fixture.create_topic("ordinary", 1, &[TIERED]);
    let denied = ErrorCode::ClusterAuthorizationFailed.code();
    let request = assigned_topic_request("denied", &[&[1]], &restore);
    assert_eq!(fixture.send(7, &request).topics[0].error_code, denied);
}
