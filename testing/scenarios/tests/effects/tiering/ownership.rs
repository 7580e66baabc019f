//! A wrong store, a restored cluster or a second copy of the cluster destroys no records.

use environment_sim::{Crash, DiskCopy};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use protocol::messages::metadata::MetadataRequest;
use remote_format::{catalogue, claims};
use types::{PartitionIndex, Uuid};

use super::*;

const NO_DELAY: &str = "highwater.remote.keep.deleted.ms=0\n";

#[track_caller]
pub(super) fn wait_for_problem(fixture: &mut Fixture, topic: &str, kind: &str) {
    time_until(fixture, |it| problems_of(it, topic).contains(kind));
}

pub(super) fn take_store(fixture: &mut Fixture) {
    let now = fixture.cluster.simulation.wall().0.to_string();
    fixture.set_cluster_default("highwater.remote.takeover", &now);
}

fn restart(fixture: &mut Fixture) -> DiskCopy {
    fixture.stop_node(0);
    let backup = fixture.disk(0).copy();
    fixture.start();
    fixture.run_for_secs(2);
    backup
}

/// Repeats the writes and deletions of one simulation in the store of another.
pub(super) fn mirror_store(from: &Fixture, to: &mut Fixture) {
    let (source, target) = (from.cluster.simulation.store(), &mut to.cluster.simulation);
    for (key, object) in source.objects() {
        let was_deleted = target.store().deletions().iter().any(|it| it.key == *key);
        if target.store().get(key).is_none() && !was_deleted {
            target.insert_object(key, object.bytes.clone());
        }
    }
    for deletion in source.deletions() {
        target.lose_object(&deletion.key);
    }
}

pub(super) fn run_both(one: &mut Fixture, other: &mut Fixture) {
    for _ in 0..250 {
        one.run_for_ms(20);
        mirror_store(one, other);
        other.run_for_ms(20);
        mirror_store(other, one);
    }
}

/// Starts a second cluster from a backup, and tiers and deletes its topic.
fn run_drill(original: &mut Fixture, backup: &DiskCopy) {
    let drill = &mut Fixture::with_seed(2, Layout::Combined(1), &original.properties);
    drill.disk(0).restore(backup);
    mirror_store(original, drill);
    drill.start_nodes();
    run_both(original, drill);
    drill.alter_config(TEST_TOPIC, TIERED.0, TIERED.1);
    run_both(original, drill);
    drill.delete_topic(TOPIC);
    run_both(original, drill);
    assert!(problems_of(drill, REMOTE_LOG_METADATA).contains("cluster take-store"));
}

#[test]
fn drill_from_backup_changes_no_object() {
    let original = &mut start_with_remote_records(NO_DELAY, &ConfigSource::Unset);
    let backup = restart(original);
    let before = original.cluster.simulation.store().objects().clone();
    run_drill(original, &backup);
    assert!(*original.cluster.simulation.store().objects() == before);
    assert_eq!(problems_of(original, REMOTE_LOG_METADATA), "");
}

#[test]
fn drill_from_live_snapshot_stops_all_deletions_until_takeover() {
    let original = &mut start_with_remote_records(NO_DELAY, &ConfigSource::Unset);
    original.run_for_secs(2);
    let snapshot = original.disk(0).copy();
    run_drill(original, &snapshot);
    write_segments(original, TOPIC, 1);
    wait_for_uploads(original, 5, 6);
    assert_eq!(original.try_delete_records(TOPIC, 2), 0);
    restart(original);
    wait_for_problem(original, REMOTE_LOG_METADATA, "remote_store_shared");
    assert_eq!(remote_segments(original), 6);
    take_store(original);
    time_until(original, |it| remote_segments(it) == 4);
    assert_eq!(problems_of(original, REMOTE_LOG_METADATA), "");
}

#[test]
fn running_cluster_contests_every_takeover() {
    let original = &mut start_with_remote_records(NO_DELAY, &ConfigSource::Unset);
    let backup = restart(original);
    let drill = &mut Fixture::with_seed(2, Layout::Combined(1), &original.properties);
    drill.disk(0).restore(&backup);
    mirror_store(original, drill);
    drill.start_nodes();
    run_both(original, drill);
    for _ in 0..3 {
        take_store(drill);
        run_both(original, drill);
        assert!(problems_of(drill, REMOTE_LOG_METADATA).contains("remote_store_shared"));
    }
    let objects = original.cluster.simulation.store().objects().clone();
    drill.delete_topic(TOPIC);
    run_both(original, drill);
    assert!(*original.cluster.simulation.store().objects() == objects);
}

#[test]
fn declared_restore_voids_latest_claim() {
    let fixture = &mut start_with_remote_records(NO_DELAY, &ConfigSource::Unset);
    fixture.stop_node(0);
    fixture.declare_restore(0);
    let before = fixture.cluster.simulation.store().objects().clone();
    fixture.start();
    fixture.run_for_secs(7);
    write_segments(fixture, TOPIC, 1);
    assert_eq!(fixture.try_delete_records(TOPIC, 2), 0);
    fixture.run_for_secs(10);
    assert!(*fixture.cluster.simulation.store().objects() == before);
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "Unless this is a drill");
    take_store(fixture);
    wait_for_uploads(fixture, 5, 6);
    restart(fixture);
    time_until(fixture, |it| remote_segments(it) == 4);
    assert_eq!(problems_of(fixture, REMOTE_LOG_METADATA), "");
}

#[test]
fn declared_restore_voids_pending_takeover() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    set_store_availability(fixture, StoreAvailability::Down);
    take_store(fixture);
    fixture.stop_node(0);
    set_store_availability(fixture, StoreAvailability::Up);
    fixture.declare_restore(0);
    fixture.start();
    fixture.run_for_secs(10);
    assert!(problems_of(fixture, REMOTE_LOG_METADATA).contains("Unless this is a drill"));
}

#[test]
fn idle_broker_reports_unmounted_store() {
    let fixture = &mut super::recovery::start_with_replicas(scenarios::Store::Kraft, 1, true);
    set_store_availability(fixture, StoreAvailability::Unmounted);
    wait_for_problem(fixture, TOPIC, "remote_store_mismatch");
    set_store_availability(fixture, StoreAvailability::Up);
    time_until(fixture, |it| problems(it).is_empty());
}

#[test]
fn restored_cluster_only_reads_until_takeover() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    // An earlier takeover is not repeated.
    take_store(fixture);
    fixture.run_for_secs(2);
    let backup = restart(fixture);
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk(0).restore(&backup);
    fixture.start();
    fixture.run_for_secs(2);
    write_segments(fixture, TOPIC, 1);
    wait_for_problem(fixture, TOPIC, "remote_store_mismatch");
    assert!(fetches_records(fixture, TOPIC, 0));
    assert_eq!(remote_segments(fixture), 5);
    take_store(fixture);
    wait_for_uploads(fixture, 5, 6);
    time_until(fixture, |it| problems(it).is_empty());
}

#[test]
fn takeover_of_empty_store_needs_consent() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    fixture.run_for_secs(2);
    let objects = fixture.cluster.simulation.store().objects().clone();
    for key in objects.keys() {
        fixture.cluster.simulation.lose_object(key);
    }
    take_store(fixture);
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "take-store --accept-loss");
    fixture.run_for_secs(5);
    assert!(fixture.cluster.simulation.store().objects().is_empty());
    fixture.set_cluster_default("highwater.remote.takeover.accepts.loss", "true");
    time_until(fixture, |it| {
        problems_of(it, REMOTE_LOG_METADATA).is_empty()
    });
}

#[test]
fn takeover_accepts_copy_without_claims() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    fixture.run_for_secs(2);
    let objects = fixture.cluster.simulation.store().objects().clone();
    for key in objects.keys().filter(|it| it.starts_with(".highwater/")) {
        fixture.cluster.simulation.lose_object(key);
    }
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "remote_store_mismatch");
    take_store(fixture);
    time_until(fixture, |it| {
        problems_of(it, REMOTE_LOG_METADATA).is_empty()
    });
}

#[test]
fn unmounted_store_delays_uploads_and_deletions() {
    let fixture = &mut start_with_remote_records(NO_DELAY, &ConfigSource::Unset);
    fixture.run_for_secs(2);
    set_store_availability(fixture, StoreAvailability::Unmounted);
    assert_eq!(fixture.try_delete_records(TOPIC, 2), 0);
    restart(fixture);
    write_segments(fixture, TOPIC, 3);
    wait_for_problem(fixture, TOPIC, "remote_store_mismatch");
    assert_eq!(local_start_offset(fixture, TOPIC), 4);
    set_store_availability(fixture, StoreAvailability::Up);
    wait_for_uploads(fixture, 7, 8);
    time_until(fixture, |it| remote_segments(it) == 6);
    assert!((2..9).all(|offset| fetches_records(fixture, TOPIC, offset)));
}

#[test]
fn store_that_is_unmounted_during_copy_loses_no_record() {
    for delay_ms in (0..400).step_by(50) {
        let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
        let latency = Duration::from_millis(30);
        fixture.cluster.simulation.set_store_faults(StoreFaults {
            latency: (latency, latency),
            ..StoreFaults::default()
        });
        write_segments(fixture, TOPIC, 3);
        fixture.run_for_ms(delay_ms);
        set_store_availability(fixture, StoreAvailability::Unmounted);
        fixture.run_for_secs(5);
        set_store_availability(fixture, StoreAvailability::Up);
        restart(fixture);
        assert!((0..9).all(|offset| fetches_records(fixture, TOPIC, offset)));
    }
}

#[test]
fn broker_reports_wrong_store_in_which_it_made_first_claim() {
    let fixture = &mut Fixture::start_new(Layout::Combined(2), PROPERTIES);
    set_store_availability_for(fixture, 1, StoreAvailability::Unmounted);
    fixture.create_assigned_topic(REMOTE_LOG_METADATA, &[&[1], &[2]], &[]);
    fixture.first_broker = 1;
    // The second broker leads both this topic and its catalogue partition.
    let mut names = (0..).map(|number| format!("topic-{number}"));
    let topic = names.find(|name| {
        fixture.create_topic(name, 1, &[]);
        let id = fixture.image().topic(name).unwrap().id;
        catalogue::partition_for(id, PartitionIndex(0), 2) == PartitionIndex(1)
    });
    let topic = topic.unwrap();
    fixture.alter_config((TOPIC_RESOURCE, &topic), TIERED.0, TIERED.1);
    wait_for_problem(fixture, &topic, "remote_store_mismatch");
}

#[test]
fn local_segment_stays_until_its_lost_copy_is_uploaded_again() {
    for (suffix, is_cut_off) in [(".log", false), (".log", true), (".indexes", false)] {
        let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
        let key = log_object(fixture, 4).replace(".log", suffix);
        let simulation = &mut fixture.cluster.simulation;
        let bytes = simulation.lose_object(&key).unwrap();
        if is_cut_off {
            simulation.insert_object(&key, bytes.slice(..100));
        }
        write_segments(fixture, TOPIC, 3);
        wait_for_uploads(fixture, 7, 8);
        assert!((0..9).all(|offset| fetches_records(fixture, TOPIC, offset)));
        time_until(fixture, |it| problems(it).is_empty());
    }
}

#[test]
fn cached_indexes_confirm_no_copy() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    let key = log_object(fixture, 4);
    let bytes = fixture.cluster.simulation.lose_object(&key).unwrap();
    set_store_availability(fixture, StoreAvailability::ReadOnly);
    write_segments(fixture, TOPIC, 1);
    fixture.run_for_secs(2);
    let simulation = &mut fixture.cluster.simulation;
    simulation.insert_object(&key, bytes);
    simulation.lose_object(&key.replace(".log", ".indexes"));
    set_store_availability(fixture, StoreAvailability::Up);
    wait_for_uploads(fixture, 5, 6);
    restart(fixture);
    assert!((0..7).all(|offset| fetches_records(fixture, TOPIC, offset)));
}

#[test]
fn copy_with_its_own_catalogue_deletes_no_object() {
    let properties = format!("{PROPERTIES}{SHORT_LOCAL_LOG}{NO_DELAY}");
    let original = &mut Fixture::start_new(Layout::Combined(1), &properties);
    original.create_topic(TOPIC, 1, &[SMALL_SEGMENTS]);
    write_segments(original, TOPIC, 6);
    let backup = restart(original);
    original.alter_config(TEST_TOPIC, TIERED.0, TIERED.1);
    wait_for_uploads(original, 4, 5);
    run_drill(original, &backup);
    assert!((0..6).all(|offset| fetches_records(original, TOPIC, offset)));
}

/// Uploads segments without a claim. Returns the key of the object that prevents one.
fn start_unclaimed() -> (Fixture, String) {
    let mut fixture = Fixture::start_new(
        Layout::Combined(1),
        &format!("{PROPERTIES}{SHORT_LOCAL_LOG}"),
    );
    // A foreign claim prevents the cluster's first one, as if an older release had run.
    let cluster_id = fixture
        .send(12, &MetadataRequest::default())
        .cluster_id
        .expect("a cluster ID");
    let foreign = claims::key(&cluster_id, PartitionIndex(0), Uuid::from_u128(1));
    fixture
        .cluster
        .simulation
        .insert_object(&foreign, bytes::Bytes::new());
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    write_segments(&mut fixture, TOPIC, 6);
    wait_for_uploads(&mut fixture, 4, 5);
    (fixture, foreign)
}

#[test]
fn declared_restore_needs_takeover_of_unclaimed_store() {
    let (fixture, foreign) = &mut start_unclaimed();
    fixture.stop_node(0);
    fixture.cluster.simulation.lose_object(foreign);
    fixture.declare_restore(0);
    fixture.start();
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "Unless this is a drill");
}

#[test]
fn object_that_copy_of_store_lacks_is_reported_without_read() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    let key = log_object(fixture, 2);
    let bytes = fixture.cluster.simulation.lose_object(&key).unwrap();
    restart(fixture);
    wait_for_problem(fixture, TOPIC, &key);
    fixture.cluster.simulation.insert_object(&key, bytes);
    time_until(fixture, |it| problems(it).is_empty());
}

#[test]
fn unclaimed_store_must_have_uploaded_segments() {
    let fixture = &mut start_unclaimed().0;
    set_store_availability(fixture, StoreAvailability::Unmounted);
    write_segments(fixture, TOPIC, 3);
    wait_for_problem(fixture, TOPIC, "remote_store_mismatch");
    assert_eq!(list_offset(fixture, TOPIC, -5), (0, 4));
}

#[test]
fn takeover_of_outdated_copy_needs_consent() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    fixture.run_for_secs(2);
    let newest = log_object(fixture, 4);
    fixture.cluster.simulation.lose_object(&newest);
    take_store(fixture);
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "take-store --accept-loss");
}

#[test]
fn takeover_reaches_broker_that_has_cached_restored_catalogue() {
    for partitions in [1, 20] {
        let properties = format!("{PROPERTIES}log.local.retention.bytes=1\n");
        let fixture = &mut Fixture::start_new(Layout::Separate(2), &properties);
        fixture.create_assigned_topic(REMOTE_LOG_METADATA, &vec![&[3][..]; partitions], &[]);
        fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
        fixture.run_for_secs(5);
        let backup = fixture.disk(2).copy();
        write_segments(fixture, TOPIC, 2);
        fixture.run_for_secs(5);
        fixture.stop_node(2);
        fixture.disconnect(1, 2);
        fixture.disk(2).restore(&backup);
        fixture.declare_restore(2);
        fixture.start_nodes();
        fixture.run_for_secs(20);
        take_store(fixture);
        fixture.run_for_secs(5);
        fixture.heal();
        write_segments(fixture, TOPIC, 2);
        time_until(fixture, |it| remote_segments(it) >= 3);
        fixture.run_for_secs(5);
        assert_eq!(problems_of(fixture, TOPIC), "");
    }
}

#[test]
fn missing_object_is_reported_after_takeover() {
    let fixture = &mut start_with_remote_records("", &ConfigSource::Unset);
    fixture.run_for_secs(2);
    let oldest = log_object(fixture, 0);
    fixture.cluster.simulation.lose_object(&oldest);
    take_store(fixture);
    wait_for_problem(fixture, TOPIC, "remote_object_missing");
}

#[test]
fn older_copy_of_only_catalogue_changes_no_object() {
    let fixture = &mut super::recovery::start_with_replicas(scenarios::Store::Kraft, 1, true);
    fixture.reassign(REMOTE_LOG_METADATA, &[2]);
    fixture.run_for_secs(10);
    let snapshot = fixture.disk(1).copy();
    write_segments(fixture, TOPIC, 1);
    wait_for_uploads(fixture, 5, 6);
    fixture.stop_node(1);
    let before = fixture.cluster.simulation.store().objects().clone();
    fixture.disk(1).restore(&snapshot);
    fixture.start_node(1);
    fixture.run_for_secs(30);
    assert!(*fixture.cluster.simulation.store().objects() == before);
    wait_for_problem(fixture, REMOTE_LOG_METADATA, "an older log");
    take_store(fixture);
    time_until(fixture, |it| {
        problems_of(it, REMOTE_LOG_METADATA).is_empty()
    });
}
