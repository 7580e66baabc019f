//! An operator replaces a compacted segment with its version from a backup.

use std::time::Duration;

use environment::Disk as _;
use scenarios::{Fixture, TOPIC_RESOURCE, produce_request};
use types::BrokerId;

use crate::corrupt_leader::leave_no_spare_space;
use crate::ledger::{OLD_METADATA, start_ledger, write};
use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, is_unelectable, partition_dir, put, segment_path,
    set_cleanup_policy, start_and_settle, start_follower_until_it_copies, start_partition,
    stored_values, write_file, write_filler_records,
};

/// Returns a partition whose stopped follower has the first segment from before the last cleaning.
fn start_with_older_segment(replicas: &[i32], stopped_first: &[usize]) -> Fixture {
    let mut fixture = start_partition(
        replicas,
        &[
            ("min.insync.replicas", "1"),
            ("internal.segment.bytes", "2180"),
        ],
    );
    let large = "x".repeat(2000);
    // This batch survives the cleaning, and so shows that the backup is the log's own.
    let first = produce_request(TOPIC, 0, fixture.batch(Some(b"d"), Some(b"1")));
    assert_eq!(fixture.produce_to(0, &first).error_code, 0);
    put(&mut fixture, "a", Some(&large));
    let backup = fixture
        .disk(FOLLOWER)
        .read(&segment_path(0))
        .expect("a segment");
    for key in ["b", "c", "a", "c"] {
        put(&mut fixture, key, Some(&large));
    }
    for &member in stopped_first.iter().chain(&[FOLLOWER]) {
        fixture.stop_node(member);
    }
    write_file(&fixture, FOLLOWER, &segment_path(0), &backup);
    fixture
}

#[test]
fn follower_with_larger_segment_from_backup_is_rebuilt() {
    for has_same_offsets in [false, true] {
        let mut fixture = start_partition(&[1, 3], &[("delete.retention.ms", "500")]);
        put(&mut fixture, "gone", Some(&"x".repeat(2000)));
        let path = segment_path(0);
        let mut backup = fixture.disk(FOLLOWER).read(&path).unwrap().to_vec();
        put(&mut fixture, "kept", Some("1"));
        put(&mut fixture, "gone", None);
        write_filler_records(&mut fixture);
        fixture.stop_node(FOLLOWER);
        if has_same_offsets {
            backup.extend_from_slice(&fixture.disk(FOLLOWER).read(&path).unwrap());
        }
        write_file(&fixture, FOLLOWER, &path, &backup);
        // Its first start finds no leader to copy from.
        fixture.stop_node(0);
        start_and_settle(&mut fixture, FOLLOWER);
        fixture.stop_node(FOLLOWER);
        fixture.start_node(0);
        start_and_settle(&mut fixture, FOLLOWER);
        assert_eq!(
            stored_values(&fixture, FOLLOWER),
            stored_values(&fixture, 0)
        );
    }
}

#[test]
fn replica_with_older_segment_leads_until_another_is_in_sync() {
    let mut fixture = start_with_older_segment(&[1, 3], &[0]);
    start_and_settle(&mut fixture, FOLLOWER);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(3));
    assert!(
        fixture
            .replica_report(FOLLOWER, TOPIC, "highwater.replica.problems")
            .contains("deleted keys")
    );
    start_and_settle(&mut fixture, 0);
    assert_eq!(
        fixture.replica_report(FOLLOWER, TOPIC, "highwater.replica.problems"),
        ""
    );
    assert_replicas_serve(&fixture, &["a", "b", "c", "d"]);
}

#[test]
fn replica_with_older_segment_repairs_corrupt_leader() {
    for is_known in [true, false] {
        let mut fixture = start_with_older_segment(&[1, 3], &[]);
        if is_known {
            fixture.stop_node(0);
            fixture.disk(0).remove_file(&segment_path(0)).unwrap();
        } else {
            // The second batch is compacted only on the leader, which therefore cannot repair it.
            fixture
                .cluster
                .configure(FOLLOWER, "log.cleaner.enable=false\n");
            fixture.disk(0).flip_bit(&segment_path(0), 100, 0).unwrap();
        }
        fixture.start_nodes();
        fixture.run_for_secs(90);
        assert_replicas_serve(&fixture, &["a", "b", "c", "d"]);
    }
}

#[test]
fn segment_from_backup_is_kept_until_copy_has_passed_it() {
    let mut fixture = start_with_older_segment(&[1, 2, 3], &[]);
    // A compact-only log would also wait for the leader's log start offset.
    set_cleanup_policy(&mut fixture, "compact,delete");
    leave_no_spare_space(&fixture, FOLLOWER);
    start_follower_until_it_copies(&mut fixture);
    fixture.pause(0, Duration::from_secs(2));
    fixture.run_for_secs(1);
    let previous = segment_path(0).with_extension("log.previous");
    assert!(fixture.disk(FOLLOWER).exists(&previous));
}

#[test]
fn older_segment_on_all_replicas_is_resolved() {
    let mut fixture = start_with_older_segment(&[1, 2, 3], &[0, 1]);
    let backup = fixture.disk(FOLLOWER).read(&segment_path(0)).unwrap();
    for member in 0..3 {
        write_file(&fixture, member, &segment_path(0), &backup);
    }
    fixture.start_nodes();
    fixture.wait_until("a controller", |it| it.find_image().is_some());
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
    fixture.run_for_secs(180);
    assert_replicas_serve(&fixture, &["a", "b", "c", "d"]);
}

#[test]
fn replica_with_older_segment_stays_withdrawn_if_third_replica_is_intact() {
    let mut fixture = start_with_older_segment(&[1, 3, 2], &[]);
    fixture.disk(0).flip_bit(&segment_path(0), 30, 0).unwrap();
    fixture.start_node(FOLLOWER);
    fixture.wait_until("a withdrawal", |it| is_unelectable(it, FOLLOWER));
    for _ in 0..60_000 {
        fixture.run_for_ms(1);
        let is_older = fixture
            .disk(FOLLOWER)
            .exists(&partition_dir().join("older-segment"));
        assert!(!is_older || is_unelectable(&fixture, FOLLOWER));
    }
    assert_replicas_serve(&fixture, &["a", "b", "c", "d"]);
}

#[test]
fn leader_with_older_segment_rejects_consumers_once_it_has_successor() {
    let mut fixture = start_with_older_segment(&[1, 3], &[0]);
    start_and_settle(&mut fixture, FOLLOWER);
    fixture.first_broker = FOLLOWER;
    assert_eq!(fixture.fetch(TOPIC, 0).error_code, 0);
    fixture.start_node(0);
    fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 2);
    fixture.run_for_ms(20);
    assert_ne!(fixture.fetch(TOPIC, 0).error_code, 0);
}

#[test]
fn older_segment_is_replaced_with_old_metadata() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "log.cleaner.backoff.ms=500\n");
    for (key, value) in [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0"),
        ("internal.segment.bytes", "200"),
    ] {
        fixture.alter_config((TOPIC_RESOURCE, scenarios::TOPIC), key, value);
    }
    let (disk, directory) = (fixture.disk(2), format!("/data/{}-0", scenarios::TOPIC));
    let segment = format!("{directory}/{:020}.log", 0);
    write(fixture, 1);
    let backup = disk.read(segment.as_ref()).unwrap();
    (1..6).for_each(|number| write(fixture, number));
    fixture.run_for_secs(10);
    fixture.stop_node(2);
    disk.write_atomically(segment.as_ref(), &backup).unwrap();
    fixture.start_node(2);
    let is_older = || disk.exists(format!("{directory}/older-segment").as_ref());
    fixture.wait_until("the detection", |_| is_older());
    fixture.wait_until("a new copy", |_| !is_older());
}
