//! Records that return to a gap after the replicas have agreed to skip it.

use std::path::{Path, PathBuf};

use environment::Disk;
use environment_sim::Crash;
use records::Batch;
use scenarios::{Fixture, TOPIC_RESOURCE, seeds};

use crate::imported_gaps::{
    KEYS, WITHOUT_SECOND, assert_gap_is_closed, import_without_third, leave_to_kafka,
    start_and_crash_at_random, start_members, write_segments,
};
use crate::one_partition::{
    TOPIC, assert_replicas_serve, partition_dir, partition_files, put, restart_with, segment_path,
    set_cleanup_policy, start_partition, start_seeded_partition, stored_values, write_file,
};

/// The segments that an operator has saved, by base offset.
pub(crate) struct Backup(Vec<Vec<u8>>);

impl Backup {
    pub(crate) fn take(fixture: &Fixture, segments: i64) -> Self {
        let read = |base| {
            fixture
                .disk(0)
                .read(&segment_path(base))
                .expect("a segment")
        };
        Self((0..segments).map(read).collect())
    }

    fn put_back(&self, fixture: &Fixture, member: usize, bases: &[i64]) {
        for &base in bases {
            let (path, content) = (segment_path(base), &self.0[base as usize]);
            let written = fixture.disk(member).write_atomically(&path, content);
            written.expect("the directory exists");
        }
    }

    /// Writes the segments at `bases` into one, as a follower of Kafka may.
    fn join(&self, fixture: &Fixture, member: usize, bases: &[usize]) {
        let content = Vec::from_iter(bases.iter().flat_map(|it| self.0[*it].clone()));
        write_file(fixture, member, &segment_path(0), &content);
    }

    pub(crate) fn restart_with(&self, fixture: &mut Fixture, member: usize, bases: &[i64]) {
        fixture.stop_node(member);
        self.put_back(fixture, member, bases);
        start_members(fixture, &[member]);
    }
}

/// Imports a log whose `replicas` have all lost the same segments.
fn skip_gap(replicas: &[i32], lost: &[i64]) -> (Fixture, Backup) {
    let mut fixture = write_segments(replicas);
    let backup = Backup::take(&fixture, 4);
    leave_to_kafka(&mut fixture, [lost; 3]);
    start_members(&mut fixture, &[0, 1, 2]);
    assert_gap_is_closed(&mut fixture);
    (fixture, backup)
}

fn has_stray(fixture: &Fixture, member: usize) -> bool {
    let files = fixture.disk(member).files_below(Path::new("/data"));
    files.iter().any(|it| it.contains("-stray/"))
}

#[test]
fn segment_that_returns_on_one_replica_is_fetched_by_the_others() {
    for member in 0..3 {
        let (fixture, backup) = &mut skip_gap(&[1, 2, 3], &[1]);
        backup.restart_with(fixture, member, &[1]);
        assert_replicas_serve(fixture, &KEYS);
        assert_gap_is_closed(fixture);
        assert!(!has_stray(fixture, member));
    }
}

#[test]
fn parts_of_a_gap_return_on_different_replicas() {
    let (fixture, backup) = &mut skip_gap(&[1, 2, 3], &[1, 2, 3]);
    backup.restart_with(fixture, 2, &[2]);
    assert_replicas_serve(fixture, &["a", "c", "e"]);
    backup.restart_with(fixture, 1, &[3]);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    backup.restart_with(fixture, 0, &[1]);
    assert_replicas_serve(fixture, &KEYS);
}

#[test]
fn replica_that_has_copied_a_gap_fetches_and_takes_returned_segments() {
    for member in [0, 1] {
        let (fixture, backup) = &mut skip_gap(&[1, 3], &[1]);
        fixture.reassign(TOPIC, &[2, 1]);
        fixture.run_for_secs(120);
        assert!(!has_stray(fixture, 2));
        backup.restart_with(fixture, member, &[1]);
        assert_replicas_serve(fixture, &KEYS);
    }
}

/// Removes the only intact replica while it is down, and accepts the loss.
fn accept_loss_without_third() -> Fixture {
    let mut fixture = import_without_third(&[1, 2, 3], &[]);
    fixture.reassign(TOPIC, &[1, 2]);
    fixture.run_for_secs(20);
    fixture.set_cluster_default("highwater.gaps.accepted", "1");
    fixture.run_for_secs(20);
    assert_replicas_serve(&fixture, &WITHOUT_SECOND);
    fixture
}

#[test]
fn log_that_returns_after_an_accepted_loss_fills_the_gap() {
    let fixture = &mut accept_loss_without_third();
    fixture.reassign(TOPIC, &[1, 2, 3]);
    start_members(fixture, &[2]);
    assert_replicas_serve(fixture, &KEYS);
}

#[test]
fn removed_log_is_kept_if_the_leader_skips_its_records() {
    let fixture = &mut accept_loss_without_third();
    start_members(fixture, &[2]);
    fixture.run_for_secs(120);
    assert!(has_stray(fixture, 2));
    fixture.reassign(TOPIC, &[1, 2, 3]);
    fixture.run_for_secs(40);
    assert_replicas_serve(fixture, &KEYS);
}

/// A follower of Kafka has copied the gap into one segment, so only the sizes show it.
#[test]
fn removed_log_is_kept_if_the_leader_has_a_gap_inside_a_segment() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    let backup = Backup::take(fixture, 3);
    leave_to_kafka(fixture, [&[], &[0, 1, 2], &[0, 1, 2]]);
    for member in [1, 2] {
        backup.join(fixture, member, &[0, 2]);
    }
    start_members(fixture, &[0, 1, 2]);
    fixture.reassign(TOPIC, &[2, 3]);
    fixture.run_for_secs(120);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert!(has_stray(fixture, 0));
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(120);
    assert!(!has_stray(fixture, 2));
}

#[test]
fn old_replica_keeps_its_part_of_a_gap_if_the_topic_was_never_compacted() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "delete.retention.ms", "1");
    let backup = Backup::take(fixture, 4);
    leave_to_kafka(fixture, [&[0, 1, 2, 3], &[0, 1, 2, 3], &[2, 3, 4]]);
    for member in [0, 1] {
        backup.join(fixture, member, &[0, 3]);
    }
    let checkpoint = format!("0\n1\n{TOPIC} 0 2\n");
    for name in ["replication", "recovery-point"] {
        let path = PathBuf::from(format!("/data/{name}-offset-checkpoint"));
        write_file(fixture, 2, &path, checkpoint.as_bytes());
    }
    start_members(fixture, &[0, 1]);
    start_members(fixture, &[2]);
    assert_eq!(batch_offsets(fixture, 2), [0, 1, 3, 4]);
}

#[test]
fn gap_is_skipped_again_if_its_source_fails() {
    let (fixture, backup) = &mut skip_gap(&[1, 2, 3], &[1]);
    fixture.stop_node(2);
    backup.put_back(fixture, 2, &[1]);
    fixture.start_node(2);
    let ranges = partition_dir().join("damaged-ranges");
    fixture.wait_until("a reopened gap", |it| it.disk(0).exists(&ranges));
    fixture.cluster.crash(2, Crash::Process);
    fixture.run_for_secs(40);
    assert_gap_is_closed(fixture);
    assert_eq!(stored_values(fixture, 0).len(), WITHOUT_SECOND.len());
    start_members(fixture, &[2]);
    assert_replicas_serve(fixture, &KEYS);
}

/// Only the leader has compacted the log before the topic's policy changes.
#[test]
fn gaps_of_former_compaction_are_neither_listed_nor_filled() {
    let fixture = &mut start_partition(&[1, 3], &[]);
    restart_with(fixture, 2, "log.cleaner.enable=false\n");
    for key in ["a", "b", "b", "c", "d"] {
        put(fixture, key, Some("value"));
    }
    fixture.run_for_secs(10);
    set_cleanup_policy(fixture, "delete");
    fixture.reassign(TOPIC, &[2, 3]);
    fixture.run_for_secs(40);
    for member in [1, 2] {
        let offsets = batch_offsets(fixture, member);
        assert_eq!(offsets.contains(&1), member == 2, "{member}: {offsets:?}");
    }
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(120);
    assert!(!has_stray(fixture, 0) && !has_stray(fixture, 2));
}

/// The last two replicas differ, although neither has run a cleaner or had the former policy.
#[test]
fn copies_of_formerly_compacted_log_are_not_compared() {
    let fixture = &mut start_partition(&[1, 3], &[]);
    restart_with(fixture, 2, "log.cleaner.enable=false\n");
    for key in ["a", "b", "b", "c", "d"] {
        put(fixture, key, Some("value"));
    }
    fixture.run_for_secs(10);
    set_cleanup_policy(fixture, "delete");
    // The second broker copies the third's log, and the third then copies the first's.
    fixture.stop_node(0);
    fixture.first_broker = 2;
    fixture.run_for_secs(10);
    fixture.reassign(TOPIC, &[3, 1, 2]);
    fixture.run_for_secs(40);
    start_members(fixture, &[0]);
    fixture.reassign(TOPIC, &[1, 2]);
    fixture.run_for_secs(80);
    restart_with(fixture, 1, "");
    fixture.reassign(TOPIC, &[1, 3, 2]);
    fixture.run_for_secs(40);
    assert!(batch_offsets(fixture, 1).contains(&1) && !batch_offsets(fixture, 2).contains(&1));
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(120);
    assert!(!has_stray(fixture, 1));
}

fn batch_offsets(fixture: &Fixture, member: usize) -> Vec<i64> {
    let mut files = partition_files(fixture, member);
    files.retain(|path, _| path.extension().is_some_and(|it| it == "log"));
    let batches = files
        .into_values()
        .flat_map(|it| Batch::split_stored(it.into()));
    Vec::from_iter(batches.map(|it| it.expect("a valid batch").header().base_offset.0))
}

/// Puts random segments back on each replica, and then starts and crashes the brokers at random.
#[test]
fn careless_return_of_segments_reaches_all_replicas() {
    for seed in seeds(6) {
        println!("seed {seed}");
        let fixture = &mut start_seeded_partition(seed, &[("cleanup.policy", "delete")]);
        let keys = ["a", "b", "c", "d", "e", "f", "g", "h"];
        keys.iter().for_each(|key| put(fixture, key, Some("value")));
        let backup = Backup::take(fixture, 7);
        let mut lost = Vec::from_iter((1..7).filter(|_| fixture.random_index(4) > 0));
        leave_to_kafka(fixture, [&lost[..]; 3]);
        start_members(fixture, &[0, 1, 2]);
        for _ in 0..2 {
            (0..3).for_each(|member| fixture.stop_node(member));
            let returned = [(); 3].map(|()| {
                Vec::from_iter(
                    lost.iter()
                        .copied()
                        .filter(|_| fixture.random_index(5) == 0),
                )
            });
            println!("lost {lost:?}, returned {returned:?}");
            for (member, bases) in returned.iter().enumerate() {
                backup.put_back(fixture, member, bases);
                lost.retain(|it| !bases.contains(it));
            }
            start_and_crash_at_random(fixture, |_, _| {});
            let remaining = (0..8).filter(|it| !lost.contains(it));
            assert_replicas_serve(
                fixture,
                &Vec::from_iter(remaining.map(|it| keys[it as usize])),
            );
        }
    }
}
