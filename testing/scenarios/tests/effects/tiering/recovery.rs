//! A partition whose disks are lost continues after its uploaded records.

use environment::Disk as _;
use environment_sim::{Crash, SimDisk};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use scenarios::{SAFE_DOWNGRADE, STORES, Store, member_index, update_feature_request};

use super::*;
use crate::transactions::write_transactional;

/// Starts a cluster with the catalogue on member 0, and the replicas on the members after it.
pub(super) fn start_with_replicas(store: Store, replicas: usize, has_elr: bool) -> Fixture {
    let properties =
        format!("{PROPERTIES}{SHORT_LOCAL_LOG}transaction.partition.verification.enable=false\n");
    let mut fixture = Fixture::start_new(store.layout(1 + replicas, 1), &properties);
    if !has_elr {
        let request = update_feature_request("eligible.leader.replicas.version", 0, SAFE_DOWNGRADE);
        assert_eq!(fixture.send(1, &request).error_code, 0);
    }
    fixture.create_topic(REMOTE_LOG_METADATA, 1, &[]);
    fixture.first_broker = 1;
    fixture.create_topic(TOPIC, replicas as i16, &[TIERED, SMALL_SEGMENTS]);
    write_segments(&mut fixture, TOPIC, 6);
    wait_for_uploads(&mut fixture, 4, 5);
    fixture
}

fn replace_disks(fixture: &mut Fixture) {
    for member in (1..fixture.cluster.len()).rev() {
        fixture.stop_node(member);
        fixture.disk(member).wipe();
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
}

#[track_caller]
pub(super) fn assert_continues_at(fixture: &mut Fixture, end: i64) {
    time_until(fixture, |it| list_offset(it, TOPIC, -1) == (0, end));
    write_segments(fixture, TOPIC, 1);
    assert!((0..=end).all(|offset| fetches_records(fixture, TOPIC, offset)));
    time_until(fixture, |it| {
        it.partition(TOPIC, 0).in_sync.len() == it.cluster.len() - 1
    });
    time_until(fixture, |it| problems(it).is_empty());
}

#[test]
fn empty_replicas_continue_after_uploaded_records() {
    for store in STORES {
        for (replicas, has_elr) in [(1, true), (1, false), (3, true), (2, false)] {
            let fixture = &mut start_with_replicas(store, replicas, has_elr);
            replace_disks(fixture);
            // Several replicas wait for their volumes, which may have further records.
            assert_eq!(fixture.try_elect_uncleanly(0), replicas > 1);
            assert_continues_at(fixture, 5);
        }
    }
}

#[test]
fn outdated_replica_continues_after_uploaded_records() {
    let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
    let backup = fixture.disk(1).copy();
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 8, 9);
    fixture.stop_node(1);
    fixture.disk(1).restore(&backup);
    fixture.start_nodes();
    fixture.run_for_secs(20);
    assert_continues_at(fixture, 9);
}

#[test]
fn outdated_replica_sets_aside_records_whose_object_is_missing() {
    let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
    let backup = fixture.disk(1).copy();
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 8, 9);
    fixture.stop_node(1);
    let key = log_object(fixture, 5);
    fixture.cluster.simulation.lose_object(&key);
    fixture.disk(1).restore(&backup);
    fixture.start_nodes();
    fixture.run_for_secs(20);
    assert_eq!(list_offset(fixture, TOPIC, -1), (0, 9));
    assert!(fixture.strays_report(1, TOPIC).contains("offsets 5 to 5"));
}

#[test]
fn follower_sets_aside_records_whose_object_is_missing() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.stop_node(2);
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 8, 9);
    let key = log_object(fixture, 5);
    fixture.cluster.simulation.lose_object(&key);
    fixture.start_nodes();
    time_until(fixture, |it| it.partition(TOPIC, 0).in_sync.len() == 2);
    assert!(fixture.strays_report(2, TOPIC).contains("offsets 5 to 5"));
}

#[test]
fn removed_replica_keeps_records_whose_object_is_missing() {
    for is_missing in [false, true] {
        let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
        fixture.stop_node(2);
        write_segments(fixture, TOPIC, 4);
        wait_for_uploads(fixture, 8, 9);
        if is_missing {
            let key = log_object(fixture, 5);
            fixture.cluster.simulation.lose_object(&key);
        }
        fixture.reassign(TOPIC, &[2]);
        fixture.start_nodes();
        fixture.run_for_secs(60);
        let report = fixture.strays_report(2, TOPIC);
        assert_eq!(report.contains("its former log"), is_missing, "{report}");
    }
}

#[test]
fn uncommitted_tail_loses_against_uploaded_records_of_later_epoch() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.disconnect(1, 2);
    let mut request = scenarios::produce_request(TOPIC, 0, fixture.batch(None, Some(b"tail")));
    request.acks = 1;
    for _ in 0..20 {
        assert_eq!(fixture.produce_to(1, &request).error_code, 0);
    }
    fixture.cluster.crash(1, environment_sim::Crash::Process);
    fixture.heal();
    fixture.first_broker = 2;
    time_until(fixture, |it| list_offset(it, TOPIC, -1) == (0, 6));
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 8, 9);
    fixture.stop_node(2);
    fixture.disk(2).wipe();
    fixture.start_nodes();
    fixture.first_broker = 1;
    fixture.run_for_secs(20);
    assert_continues_at(fixture, 9);
    assert!(fixture.strays_report(1, TOPIC).contains("offsets 6 to 25"));
}

#[test]
fn uploaded_records_of_later_epoch_are_ignored_below_the_log_start_offset() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.stop_node(2);
    // The catalogue does not learn of the new records, or of their deletion.
    set_store_availability(fixture, StoreAvailability::Down);
    write_segments(fixture, TOPIC, 8);
    fixture.disconnect(0, 1);
    fixture.send_to(1, 2, &scenarios::delete_records_request(TOPIC, 12));
    fixture.run_for_secs(6);
    fixture.cluster.crash(1, Crash::Process);
    fixture.heal();
    set_store_availability(fixture, StoreAvailability::default());
    fixture.first_broker = 2;
    fixture.start_node(2);
    fixture.run_for_secs(20);
    assert!(fixture.try_elect_uncleanly(0));
    time_until(fixture, |it| list_offset(it, TOPIC, -1) == (0, 6));
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 8, 9);
    fixture.stop_node(2);
    fixture.first_broker = 1;
    fixture.start_node(1);
    fixture.run_for_secs(20);
    assert!(fixture.try_elect_uncleanly(0));
    time_until(fixture, |it| list_offset(it, TOPIC, -1) == (0, 14));
    assert_eq!(list_offset(fixture, TOPIC, -2), (0, 12));
}

#[test]
fn empty_replica_waits_until_catalogue_exposes_all_committed_records() {
    let properties = format!(
        "{PROPERTIES}{SHORT_LOCAL_LOG}replica.high.watermark.checkpoint.interval.ms=3600000\n"
    );
    let fixture = &mut Fixture::start_new(Store::Kraft.layout(4, 1), &properties);
    let configs = [("min.insync.replicas", "2")];
    fixture.create_assigned_topic(REMOTE_LOG_METADATA, &[&[3, 4]], &configs);
    fixture.first_broker = 1;
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    write_segments(fixture, TOPIC, 6);
    wait_for_uploads(fixture, 4, 5);
    for member in [3, 2, 1] {
        fixture
            .cluster
            .crash(member, environment_sim::Crash::Process);
        fixture.run_for_secs(15);
    }
    fixture.disk(1).wipe();
    fixture.start_node(1);
    fixture.start_node(2);
    fixture.run_for_secs(20);
    assert!(!fixture.write(0, 10));
    fixture.start_node(3);
    time_until(fixture, |it| list_offset(it, TOPIC, -1) == (0, 5));
}

#[test]
fn transaction_whose_marker_was_not_uploaded_is_aborted() {
    let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
    assert_eq!(write_transactional(fixture, 9, (7, 0), START_TIME_MS), 0);
    write_segments(fixture, TOPIC, 1);
    fixture.send(1, &txn_marker_request(TOPIC, (7, 0), TxnResult::Abort));
    time_until(fixture, |it| list_offset(it, TOPIC, -5) == (0, 6));
    replace_disks(fixture);
    assert_eq!(fixture.fetch(TOPIC, 7).last_stable_offset, 8);
}

#[test]
fn empty_replica_waits_for_store_unless_unclean_elections_are_enabled() {
    for accepts_loss in [false, true] {
        let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
        set_store_availability(fixture, StoreAvailability::Unmounted);
        replace_disks(fixture);
        fixture.stop_node(1);
        fixture.start_nodes();
        fixture.run_for_secs(5);
        assert!(!fixture.write(0, 10));
        assert!(problems(fixture).contains("unclean.leader.election.enable=true"));
        if accepts_loss {
            fixture.alter_config(TEST_TOPIC, "unclean.leader.election.enable", "true");
            time_until(fixture, |it| it.write(0, 10));
        } else {
            set_store_availability(fixture, StoreAvailability::Up);
            assert_continues_at(fixture, 5);
        }
    }
}

#[test]
fn restore_omits_records_that_unclean_election_has_replaced() {
    let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
    fixture.alter_config(TEST_TOPIC, "unclean.leader.election.enable", "true");
    replace_disks(fixture);
    assert!(fixture.write(0, 10));
    fixture.run_for_secs(2);
    restore::delete_and_restore(fixture, 1);
    time_until(fixture, |it| list_offset(it, TOPIC, -1).0 == 0);
    assert_eq!(list_offset(fixture, TOPIC, -1), (0, 1));
}

#[test]
fn follower_catches_up_although_catalogue_is_older_than_leader() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.stop_node(2);
    let backup = fixture.disk(0).copy();
    fixture.alter_config(TEST_TOPIC, "local.retention.bytes", "1");
    write_segments(fixture, TOPIC, 4);
    wait_for_uploads(fixture, 9, 9);
    fixture.stop_node(1);
    fixture.stop_node(0);
    fixture.disk(0).restore(&backup);
    fixture.start_nodes();
    fixture.run_for_secs(20);
    ownership::take_store(fixture);
    time_until(fixture, |it| it.partition(TOPIC, 0).in_sync.len() == 2);
    time_until(fixture, |it| {
        (0..10).all(|offset| fetches_records(it, TOPIC, offset))
    });
}

#[test]
fn removed_replica_keeps_its_log_while_an_object_is_missing() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    let key = log_object(fixture, 0);
    fixture.cluster.simulation.lose_object(&key);
    assert!(!fetches_records(fixture, TOPIC, 0));
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(70);
    assert!(fixture.strays_report(2, TOPIC).contains("former log"));
    for member in [2, 1] {
        fixture.stop_node(member);
    }
    let latency = std::time::Duration::from_secs(3);
    fixture
        .cluster
        .simulation
        .set_store_faults(environment_sim::StoreFaults {
            latency: (latency, latency),
            ..Default::default()
        });
    fixture.start_nodes();
    fixture.run_for_secs(70);
    assert!(fixture.strays_report(2, TOPIC).contains("former log"));
}

#[test]
fn removed_replica_keeps_its_log_until_leader_can_list_store() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    let has_stray = |it: &Fixture| {
        let files = it.disk(1).files_below("/data".as_ref());
        files.iter().any(|path| path.contains("-stray/"))
    };
    set_store_availability(fixture, StoreAvailability::Down);
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(20);
    assert!(fixture.strays_report(1, TOPIC).contains("unconfirmed"));
    fixture.run_for_secs(120);
    assert!(fixture.strays_report(1, TOPIC).contains("until the leader"));
    set_store_availability(fixture, StoreAvailability::Up);
    fixture.wait_until("the deletion", |it| !has_stray(it));
}

#[test]
fn confirmation_of_removal_does_not_wait_for_the_task_interval() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.stop_node(2);
    (fixture.cluster).configure(2, "remote.log.manager.task.interval.ms=600000");
    fixture.start_node(2);
    fixture.run_for_secs(20);
    fixture.stop_node(1);
    fixture.first_broker = 2;
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(20);
    fixture.start_node(1);
    fixture.run_for_secs(10);
    assert_eq!(fixture.strays_report(1, TOPIC), "");
}

#[test]
fn new_records_are_read_back_after_restore_beside_newer_catalogue() {
    for store in STORES {
        let fixture = &mut start_with_replicas(store, 2, true);
        let has_zookeeper = matches!(store, Store::Zookeeper);
        // Member 0 has the catalogue, and a quorum's metadata log.
        let metadata = "/data/__cluster_metadata-0";
        let znodes = has_zookeeper.then(|| fixture.back_up_zookeeper());
        let backups = [0, 1, 2].map(|it| fixture.disk(it).copy());
        write_segments(fixture, TOPIC, 6);
        wait_for_uploads(fixture, 10, 11);
        (0..3).rev().for_each(|it| fixture.stop_node(it));
        (1..3).for_each(|it| fixture.disk(it).restore(&backups[it]));
        if let Some(znodes) = &znodes {
            fixture.run_for_secs(30);
            fixture.restore_zookeeper(znodes);
        } else {
            let (disk, backup) = (fixture.disk(0), SimDisk::new());
            backup.restore(&backups[0]);
            for path in disk.files_below(metadata.as_ref()) {
                disk.remove_file(path.as_ref()).unwrap();
            }
            for path in backup.files_below(metadata.as_ref()) {
                let content = backup.read(path.as_ref()).unwrap();
                disk.write_atomically(path.as_ref(), &content).unwrap();
            }
        }
        (0..3).for_each(|it| fixture.declare_restore(it));
        fixture.start_nodes();
        fixture.run_for_secs(30);
        fixture.accept_rollback();
        ownership::take_store(fixture);
        fixture.first_broker = member_index(fixture.partition(TOPIC, 0).leader);
        let offsets = Vec::from_iter((0..8).map(|_| {
            let batch = single_record_batch(START_TIME_MS, &[b'n'; RECORD_BYTES]);
            let response = fixture.produce(TOPIC, batch);
            assert_eq!(response.error_code, 0);
            response.base_offset
        }));
        wait_for_uploads(fixture, offsets[6], offsets[7]);
        for offset in offsets {
            time_until(fixture, |it| {
                let bytes = it
                    .fetch(TOPIC, offset)
                    .records
                    .and_then(|it| it.into_bytes().ok());
                bytes.and_then(careless_operator::first_number) == Some(b'n')
            });
        }
    }
}

#[test]
fn loss_report_counts_remote_records() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    fixture.alter_config(TEST_TOPIC, "unclean.leader.election.enable", "true");
    fixture.stop_node(2);
    write_segments(fixture, TOPIC, 6);
    wait_for_uploads(fixture, 10, 11);
    fixture.stop_node(1);
    fixture.start_node(2);
    fixture.first_broker = 2;
    fixture.run_for_secs(20);
    assert!(fixture.write(0, 10));
    fixture.start_node(1);
    time_until(fixture, |it| !it.broker(1).losses().is_empty());
    assert_eq!(fixture.broker(1).losses()[0].extent.records, 6);
}

#[test]
fn deleted_remote_records_do_not_reappear_after_a_kill() {
    let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
    assert_eq!(fixture.try_delete_records(TOPIC, 2), 0);
    fixture.cluster.crash(1, Crash::Process);
    fixture.start_nodes();
    fixture.run_for_secs(20);
    time_until(fixture, |it| list_offset(it, TOPIC, -2).0 == 0);
    assert_eq!(list_offset(fixture, TOPIC, -2), (0, 2));
}

#[test]
fn second_deletion_is_delayed_after_restore_beside_newer_catalogue() {
    let properties = format!("{PROPERTIES}{SHORT_LOCAL_LOG}highwater.remote.keep.deleted.ms=30000");
    let fixture = &mut Fixture::start_new(Layout::Separate(2), &properties);
    fixture.create_topic(REMOTE_LOG_METADATA, 1, &[]);
    fixture.first_broker = 2;
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    write_segments(fixture, TOPIC, 6);
    wait_for_uploads(fixture, 4, 5);
    let backups = [0, 2].map(|it| (it, fixture.disk(it).copy()));
    fixture.delete_topic(TOPIC);
    fixture.run_for_secs(5);
    (0..3).rev().for_each(|it| fixture.stop_node(it));
    backups
        .iter()
        .for_each(|(it, backup)| fixture.disk(*it).restore(backup));
    (1..3).for_each(|it| fixture.declare_restore(it));
    fixture.start_nodes();
    fixture.run_for_secs(30);
    fixture.accept_rollback();
    ownership::take_store(fixture);
    fixture.run_for_secs(10);
    fixture.delete_topic(TOPIC);
    for segments in [5, 0] {
        fixture.run_for_secs(20);
        assert_eq!(remote_segments(fixture), segments);
    }
}

fn remove_all_segments(fixture: &mut Fixture) {
    for key in segment_keys(fixture) {
        fixture.cluster.simulation.lose_object(&key);
    }
}

#[test]
fn follower_catches_up_although_all_objects_are_lost() {
    for (retention, local_start) in [("15000", 4), ("1", 5)] {
        let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
        fixture.alter_config(TEST_TOPIC, "local.retention.bytes", retention);
        wait_for_uploads(fixture, local_start, 5);
        for member in [2, 1] {
            fixture.stop_node(member);
        }
        fixture.disk(2).wipe();
        remove_all_segments(fixture);
        fixture.start_nodes();
        time_until(fixture, |it| it.partition(TOPIC, 0).in_sync.len() == 2);
        assert!(problems(fixture).contains("missing"));
    }
}

#[test]
fn undeleted_log_does_not_expect_the_records_of_its_successor() {
    let mut fixture = Fixture::start_new(
        Layout::Separate(2),
        &format!("{PROPERTIES}{SHORT_LOCAL_LOG}"),
    );
    let fixture = &mut fixture;
    fixture.create_topic(
        TOPIC,
        2,
        &[TIERED, SMALL_SEGMENTS, ("min.insync.replicas", "2")],
    );
    write_segments(fixture, TOPIC, 6);
    wait_for_uploads(fixture, 4, 5);
    let backup = fixture.disk(0).copy();
    fixture.delete_topic(TOPIC);
    fixture.create_topic(TOPIC, 2, &[]);
    write_segments(fixture, TOPIC, 9);
    for member in [2, 1, 0] {
        fixture.stop_node(member);
    }
    remove_all_segments(fixture);
    fixture.disk(0).restore(&backup);
    for member in [1, 2] {
        fixture.declare_restore(member);
    }
    fixture.start_nodes();
    fixture.run_for_secs(30);
    assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 2);
    assert_eq!(list_offset(fixture, TOPIC, -1), (0, 6));
}
