//! The scan for objects that have no catalogue entry.

use std::ops::Range;

use bytes::Bytes;
use metadata::internal_topics::REMOTE_LOG_METADATA;
use remote_format::layout::{ObjectKind, object_key};
use remote_format::manifest::{IndexSizes, Manifest};
use remote_format::{RemotePartition, SegmentMetadata};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};

use super::*;

const FREQUENT_SCANS: &str = "highwater.remote.orphan.scan.interval.ms=5000\n";

/// Stores the objects of a segment without cataloguing it. Returns the key of its records.
fn insert_segment(fixture: &mut Fixture, offsets: Range<i64>) -> String {
    let image = fixture.broker(0).image();
    let partition = RemotePartition {
        topic: TOPIC.to_owned(),
        topic_id: image.topic(TOPIC).expect("it exists").id,
        partition: PartitionIndex(0),
    };
    let segment = SegmentMetadata {
        id: Uuid::from_u128(offsets.end.unsigned_abs().into()),
        start_offset: Offset(offsets.start),
        end_offset: Offset(offsets.end - 1),
        max_timestamp: Timestamp(START_TIME_MS),
        size: 100,
        epochs: vec![(LeaderEpoch(0), Offset(offsets.start))],
        is_txn_index_empty: true,
        custom: None,
    };
    let (time, sizes) = (segment.max_timestamp, IndexSizes::default());
    let manifest = Manifest::plain(&partition, &segment, BrokerId(1), time, sizes);
    let key = |kind| object_key(&partition, segment.start_offset, segment.id, kind);
    for kind in ObjectKind::ALL {
        (fixture.cluster.simulation).insert_object(&key(kind), manifest.to_bytes());
    }
    key(ObjectKind::Log)
}

fn has_object(fixture: &Fixture, key: &str) -> bool {
    fixture.cluster.simulation.store().get(key).is_some()
}

#[test]
fn orphan_is_deleted_after_scan_interval() {
    let key = "highwater.remote.orphan.scan.interval.ms";
    assert_effect(ConfigSource::for_broker_setting(key, "10000"), |source| {
        let mut fixture = start_with_remote_records("highwater.remote.keep.deleted.ms=0\n", source);
        let key = log_object(&fixture, 0);
        let simulation = &mut fixture.cluster.simulation;
        let (directory, _) = key.rsplit_once('/').expect("a directory");
        let orphan = format!("{directory}/00000000000000000000-adh9f8BMS4anaUnD8KWfWg.log");
        simulation.insert_object(&orphan, Bytes::from_static(b"partial"));
        fixture.run_for_ms(5000);
        assert!(fixture.cluster.simulation.store().get(&orphan).is_some());
        fixture.run_for_ms(30_000);
        assert_eq!(remote_segments(&fixture), 5);
        fixture.cluster.simulation.store().get(&orphan).is_none()
    });
}

#[test]
fn unknown_segment_is_kept_and_reported_even_if_its_offsets_were_reused() {
    let mut fixture = start_with_remote_records(FREQUENT_SCANS, &ConfigSource::Unset);
    let [copied, partly_copied] = [3..5, 4..6].map(|it| insert_segment(&mut fixture, it));
    let catalogue_end = list_offset(&mut fixture, REMOTE_LOG_METADATA, -1);
    fixture.run_for_ms(20_000);
    assert!(has_object(&fixture, &copied) && has_object(&fixture, &partly_copied));
    let topic = (scenarios::TOPIC_RESOURCE, TOPIC);
    let reported = fixture
        .describe_config(topic, "highwater.replica.strays")
        .configs;
    assert!(
        reported[0]
            .value
            .as_deref()
            .unwrap()
            .starts_with("0 set_aside_objects 6 objects")
    );
    assert_eq!(
        list_offset(&mut fixture, REMOTE_LOG_METADATA, -1),
        catalogue_end
    );
}

#[test]
fn isolated_leader_of_the_catalogue_deletes_nothing() {
    let properties = format!(
        "{FREQUENT_SCANS}broker.session.timeout.ms=60000\n\
         rlmm.config.remote.log.metadata.topic.replication.factor=3\n"
    );
    let mut fixture = start_with(Layout::Combined(3), &properties, &ConfigSource::Unset);
    write_segments(&mut fixture, TOPIC, 3);
    wait_for_uploads(&mut fixture, 0, 2);
    let orphan = insert_segment(&mut fixture, 0..1);
    // Only an incomplete copy is deleted.
    fixture
        .cluster
        .simulation
        .insert_object(&orphan, Bytes::new());
    let image = fixture.broker(0).image();
    let catalogue = image.topic(REMOTE_LOG_METADATA).expect("it exists");
    let leader = catalogue
        .partition(PartitionIndex(0))
        .expect("it exists")
        .leader;
    let leader = fixture.cluster.process(leader.0 as usize - 1);
    // Only the leader reaches the store, and it cannot tell whether it has been replaced.
    set_store_availability(&mut fixture, StoreAvailability::Down);
    let processes = [0, 1, 2].map(|member| fixture.cluster.process(member));
    let simulation = &mut fixture.cluster.simulation;
    simulation.set_store_faults_of(leader, StoreFaults::default());
    for other in processes.into_iter().filter(|it| *it != leader) {
        simulation.partition_one_way(other, leader);
        simulation.partition_one_way(leader, other);
    }
    fixture.run_for_ms(20_000);
    assert!(has_object(&fixture, &orphan));
    set_store_availability(&mut fixture, StoreAvailability::Up);
    fixture.heal();
    time_until(&mut fixture, |it| !has_object(it, &orphan));
}

#[test]
fn purge_of_a_deleted_topic_also_deletes_the_only_copy_of_records() {
    let properties = format!("{FREQUENT_SCANS}highwater.remote.keep.deleted.ms=0\n");
    let mut fixture = start_with_remote_records(&properties, &ConfigSource::Unset);
    let only_copy = insert_segment(&mut fixture, 20..30);
    fixture.run_for_ms(20_000);
    assert!(has_object(&fixture, &only_copy));
    assert_eq!(remote_segments(&fixture), 6);
    fixture.delete_topic(TOPIC);
    time_until(&mut fixture, |it| segment_keys(it).is_empty());
}
