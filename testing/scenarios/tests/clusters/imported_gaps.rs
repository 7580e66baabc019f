//! Gaps that a log had before this release first opened it.

use std::path::PathBuf;

use environment::Disk;
use environment_sim::Crash;
use protocol::ErrorCode;
use records::Batch;
use scenarios::{Fixture, fetch_request, member_index, seeds};

use crate::one_partition::{
    TOPIC, assert_replicas_serve, partition_dir, put, restart_with, segment_path, start_and_settle,
    start_partition, start_seeded_partition, stored_values, write_file,
};

pub(crate) const KEYS: [&str; 5] = ["a", "b", "c", "d", "e"];
pub(crate) const WITHOUT_SECOND: [&str; 4] = ["a", "c", "d", "e"];

/// Writes one segment for each key, with a new leader epoch for the second and the third.
pub(crate) fn write_segments(replicas: &[i32]) -> Fixture {
    let mut fixture = start_partition(replicas, &[("cleanup.policy", "delete")]);
    for (offset, key) in KEYS.into_iter().enumerate() {
        put(&mut fixture, key, Some("value"));
        if offset < 2 {
            let leader = member_index(fixture.partition(TOPIC, 0).leader);
            fixture.stop_node(leader);
            start_and_settle(&mut fixture, leader);
        }
    }
    fixture
}

/// Stops the brokers, the third one first, and leaves their logs as Kafka does. Each log loses its
/// segments in `lost`.
pub(crate) fn leave_to_kafka(fixture: &mut Fixture, lost: [&[i64]; 3]) {
    (0..3).rev().for_each(|member| fixture.stop_node(member));
    for (member, bases) in lost.into_iter().enumerate() {
        fixture.leave_log_to_kafka(member, TOPIC, bases);
    }
}

fn epoch_checkpoint() -> PathBuf {
    partition_dir().join("leader-epoch-checkpoint")
}

pub(crate) fn start_members(fixture: &mut Fixture, members: &[usize]) {
    members.iter().for_each(|it| fixture.start_node(*it));
    fixture.run_for_secs(40);
}

fn import(lost: [&[i64]; 3]) -> Fixture {
    let mut fixture = write_segments(&[1, 2, 3]);
    leave_to_kafka(&mut fixture, lost);
    start_members(&mut fixture, &[0, 1, 2]);
    fixture
}

/// Starts the first two brokers without their second segments. The third one stays down.
pub(crate) fn import_without_third(replicas: &[i32], lost_on_third: &[i64]) -> Fixture {
    let mut fixture = write_segments(replicas);
    leave_to_kafka(&mut fixture, [&[1], &[1], lost_on_third]);
    start_members(&mut fixture, &[0, 1]);
    fixture
}

/// Returns the result of a fetch at the second offset, and the problems that the leader reports.
fn read_gap(fixture: &mut Fixture) -> (i16, String) {
    let leader = member_index(fixture.partition(TOPIC, 0).leader);
    let fetched = fixture.fetch_from(leader, &fetch_request(TOPIC, 0, 1));
    let has_records = fetched.records.is_some_and(|it| !it.is_empty());
    assert_eq!(has_records, fetched.error_code == 0);
    let problems = fixture.replica_report(leader, TOPIC, "highwater.replica.problems");
    (fetched.error_code, problems)
}

#[track_caller]
fn assert_gap_is_open(fixture: &mut Fixture) {
    let (error, problems) = read_gap(fixture);
    assert_eq!(error, ErrorCode::KafkaStorageError.code());
    assert!(
        problems.starts_with("0 corrupt offsets 1 to 1"),
        "{problems}"
    );
    assert!(problems.contains("accept-logs --accept-loss"), "{problems}");
}

#[track_caller]
pub(crate) fn assert_gap_is_closed(fixture: &mut Fixture) {
    assert_eq!(read_gap(fixture), (0, String::new()));
}

#[test]
fn gap_is_filled_if_any_replica_has_its_records() {
    let (gap, none): (&[i64], &[i64]) = (&[1], &[]);
    for lost in [
        [gap, none, none],
        [none, none, gap],
        [gap, none, gap],
        [none, gap, gap],
    ] {
        assert_replicas_serve(&import(lost), &KEYS);

        // Without a checkpoint, the gap hides a leader epoch.
        let fixture = &mut write_segments(&[1, 2, 3]);
        leave_to_kafka(fixture, lost);
        for member in (0..3).filter(|it| lost[*it] == gap) {
            let removed = fixture.disk(member).remove_file(&epoch_checkpoint());
            removed.expect("the file exists");
        }
        start_members(fixture, &[0, 1, 2]);
        assert_replicas_serve(fixture, &KEYS);
    }
}

#[test]
fn gap_that_all_replicas_have_is_skipped() {
    let fixture = &mut import([&[1], &[1], &[1]]);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert_gap_is_closed(fixture);

    // The replicas are not asked again.
    leave_to_kafka(fixture, [&[], &[], &[]]);
    start_members(fixture, &[0, 1]);
    assert_gap_is_closed(fixture);
}

#[test]
fn gap_gets_the_parts_that_other_replicas_have() {
    let fixture = &import([&[1, 2, 3], &[1, 2], &[1, 3]]);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    let fixture = &import([&[1, 2, 3], &[2], &[2, 3]]);
    assert_replicas_serve(fixture, &["a", "b", "d", "e"]);
}

#[test]
fn reads_stop_at_gap_until_intact_replica_returns() {
    let fixture = &mut import_without_third(&[1, 2, 3], &[]);
    assert_gap_is_open(fixture);
    let epoch = fixture.partition(TOPIC, 0).leader_epoch;
    start_members(fixture, &[2]);
    assert_replicas_serve(fixture, &KEYS);
    assert_gap_is_closed(fixture);
    assert_eq!(fixture.partition(TOPIC, 0).leader_epoch, epoch);
}

/// Imports a compacted topic. Kafka has crashed on the first broker, whose log lacks the second
/// segment and the first record of the third.
fn import_compacted_copy(lost_on_second: &[i64]) -> Fixture {
    let mut fixture = start_partition(&[1, 2, 3], &[("min.compaction.lag.ms", "3600000")]);
    for key in KEYS {
        put(&mut fixture, key, Some("value"));
    }
    leave_to_kafka(&mut fixture, [&[1, 2], lost_on_second, &[]]);
    fixture.imitate_crash_of_kafka(0);
    let disk = fixture.disk(0);
    // The record at offset 2 is compacted.
    let renamed = disk.rename(&segment_path(3), &segment_path(2));
    renamed.expect("the segment exists");
    for suffix in ["index", "timeindex"] {
        let _ = disk.remove_file(&segment_path(3).with_extension(suffix));
    }
    start_members(&mut fixture, &[0, 1, 2]);
    fixture
}

#[test]
fn compacted_log_is_copied_if_all_others_have_the_records_of_its_gap() {
    assert_replicas_serve(&import_compacted_copy(&[]), &KEYS);
}

#[test]
fn gap_in_compacted_log_is_accepted_if_another_replica_has_it_too() {
    let fixture = &mut import_compacted_copy(&[1, 2]);
    assert_eq!(
        Vec::from_iter(stored_values(fixture, 0).into_keys()),
        ["a", "d", "e"]
    );
    assert_gap_is_closed(fixture);
}

/// The leader's log counts as compacted, and only the third replica has the gap's leader epoch.
#[test]
fn gap_is_filled_from_follower_if_leader_has_compacted_it() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    leave_to_kafka(fixture, [&[1], &[1], &[]]);
    write_file(fixture, 0, &partition_dir().join("compacted.0"), b"");
    fixture.disk(1).remove_file(&epoch_checkpoint()).unwrap();
    start_members(fixture, &[0, 1]);
    start_members(fixture, &[2]);
    assert_eq!(Vec::from_iter(stored_values(fixture, 1).into_keys()), KEYS);
}

#[test]
fn follower_that_ends_inside_gap_supplies_its_part() {
    let fixture = &mut write_segments(&[1, 3]);
    leave_to_kafka(fixture, [&[1, 2, 3], &[], &[3, 4]]);
    fixture.checkpoint_log_end(2, TOPIC, 1);
    start_members(fixture, &[0, 1]);
    start_members(fixture, &[2]);
    fixture.set_cluster_default("highwater.gaps.accepted", "1");
    fixture.run_for_secs(40);
    assert_replicas_serve(fixture, &["a", "b", "c", "e"]);
}

#[test]
fn move_of_intact_replica_waits_for_its_records() {
    let fixture = &mut import_without_third(&[1, 3], &[]);
    fixture.reassign(TOPIC, &[1, 2]);
    fixture.run_for_secs(40);
    start_members(fixture, &[2]);
    assert_eq!(fixture.partition(TOPIC, 0).replicas.len(), 2);
    assert_replicas_serve(fixture, &KEYS);
}

#[test]
fn removed_replica_keeps_the_records_of_a_gap() {
    let fixture = &mut import_without_third(&[1, 2, 3], &[]);
    fixture.reassign(TOPIC, &[1, 2]);
    fixture.run_for_secs(40);
    (0..2).for_each(|member| restart_with(fixture, member, ""));
    start_members(fixture, &[2]);
    assert_gap_is_open(fixture);
    fixture.reassign(TOPIC, &[1, 2, 3]);
    fixture.run_for_secs(40);
    assert_replicas_serve(fixture, &KEYS);
}

/// A copy would stop at the leader's gap, after it has dropped the old segments.
#[test]
fn replica_with_lost_segment_does_not_copy_leader_with_open_gap() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    leave_to_kafka(fixture, [&[1], &[1], &[]]);
    // The remaining indexes show that the segment is lost.
    fixture.disk(2).remove_file(&segment_path(1)).unwrap();
    start_members(fixture, &[0, 1]);
    start_members(fixture, &[2]);
    assert_gap_is_open(fixture);
    assert_eq!(
        Vec::from_iter(stored_values(fixture, 2).into_keys()),
        WITHOUT_SECOND
    );
    fixture.set_cluster_default("highwater.gaps.accepted", "1");
    fixture.run_for_secs(40);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
}

#[test]
fn gap_waits_for_emptied_replica_until_loss_is_accepted() {
    let fixture = &mut import_without_third(&[1, 2, 3], &[1]);
    let removed = fixture.disk(2).remove_dir_all(&partition_dir());
    removed.expect("the directory exists");
    start_members(fixture, &[2]);
    fixture.accept_logs(1);
    fixture.run_for_secs(20);
    assert_gap_is_open(fixture);
    fixture.set_cluster_default("highwater.gaps.accepted", "1");
    fixture.run_for_secs(20);
    assert_gap_is_closed(fixture);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
}

#[test]
fn accepted_loss_waits_until_absent_replica_is_removed() {
    for is_removed in [false, true] {
        let fixture = &mut import_without_third(&[1, 2, 3], &[]);
        fixture.set_cluster_default("highwater.gaps.accepted", "1");
        fixture.run_for_secs(20);
        assert_gap_is_open(fixture);
        if is_removed {
            fixture.reassign(TOPIC, &[1, 2]);
            fixture.run_for_secs(20);
            assert_gap_is_open(fixture);
            fixture.set_cluster_default("highwater.gaps.accepted", "2");
            fixture.run_for_secs(20);
        }
        start_members(fixture, &[2]);
        assert_replicas_serve(fixture, if is_removed { &WITHOUT_SECOND } else { &KEYS });
    }
}

#[test]
fn gap_does_not_wait_for_replica_whose_log_starts_later() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    let path = epoch_checkpoint();
    let epochs = String::from_utf8(fixture.disk(2).read(&path).unwrap()).unwrap();
    leave_to_kafka(fixture, [&[1], &[1], &[0, 1]]);
    // A follower of Kafka applies the retention itself.
    let trimmed = format!("0\n1\n{}\n", epochs.lines().last().unwrap());
    write_file(fixture, 2, &path, trimmed.as_bytes());
    start_members(fixture, &[0, 1]);
    start_members(fixture, &[2]);
    assert_gap_is_closed(fixture);
}

/// Removes random segments of each replica, and then starts and crashes the brokers at random.
#[test]
fn careless_import_keeps_and_never_skips_any_remaining_record() {
    for seed in seeds(6) {
        println!("seed {seed}");
        let fixture = &mut start_seeded_partition(seed, &[("cleanup.policy", "delete")]);
        let keys = ["a", "b", "c", "d", "e", "f", "g", "h"];
        keys.iter().for_each(|key| put(fixture, key, Some("value")));
        let lost = [(); 3].map(|()| Vec::from_iter((1..7).filter(|_| fixture.random_index(3) > 0)));
        let remaining = Vec::from_iter((0..8).filter(|it| lost.iter().any(|l| !l.contains(it))));
        println!("lost {lost:?}");
        leave_to_kafka(fixture, lost.each_ref().map(Vec::as_slice));
        start_and_crash_at_random(fixture, |fixture, member| {
            assert_skips_no_record(fixture, member, &remaining);
        });
        let expected = Vec::from_iter(remaining.iter().map(|it| keys[*it as usize]));
        assert_replicas_serve(fixture, &expected);
        assert_gap_is_closed(fixture);
    }
}

/// Starts and crashes the stopped brokers at random, and calls `check` for those that serve. Leaves
/// all of them running.
pub(crate) fn start_and_crash_at_random(
    fixture: &mut Fixture,
    check: impl Fn(&mut Fixture, usize),
) {
    let mut is_running = [false; 3];
    for _ in 0..20 {
        let member = fixture.random_index(3);
        match is_running[member] {
            true if fixture.random_index(3) > 0 => {}
            true => {
                let crash = [Crash::Process, Crash::Machine][fixture.random_index(2)];
                fixture.cluster.crash(member, crash);
                is_running[member] = false;
            }
            false => {
                fixture.start_node(member);
                is_running[member] = true;
            }
        }
        let pause_ms = 1 << fixture.random_index(14);
        fixture.run_for_ms(pause_ms);
        for member in (0..3).filter(|it| is_running[*it]) {
            if fixture.is_serving(member) {
                check(fixture, member);
            }
        }
    }
    start_members(
        fixture,
        &Vec::from_iter((0..3).filter(|it| !is_running[*it])),
    );
}

/// Checks that each fetch from `member` returns the next records of `remaining`, or none.
fn assert_skips_no_record(fixture: &mut Fixture, member: usize, remaining: &[i64]) {
    for (index, &offset) in remaining.iter().enumerate() {
        let records = fixture
            .fetch_from(member, &fetch_request(TOPIC, 0, offset))
            .records;
        let bytes = records
            .unwrap_or_default()
            .into_bytes()
            .expect("readable records");
        let batches = Batch::split_stored(bytes).map(|it| it.expect("a valid batch"));
        let offsets = Vec::from_iter(batches.map(|it| it.header().base_offset.0));
        assert!(
            remaining[index..].starts_with(&offsets),
            "node {member}: {offsets:?}"
        );
    }
}
