//! Records that return to a gap after the replicas have agreed to skip it.

use std::path::Path;

use environment::Disk;
use environment_sim::Crash;
use records::Batch;
use scenarios::{
    BROKER_RESOURCE, Fixture, TOPIC_RESOURCE, alter_configs_request, member_index, seeds,
};

use crate::imported_gaps::{
    KEYS, WITHOUT_SECOND, assert_gap_is_closed, import_without_third, leave_to_kafka,
    start_and_crash_at_random, start_members, write_segments,
};
use crate::one_partition::{
    TOPIC, assert_replicas_serve, partition_dir, partition_files, put, restart_with, segment_path,
    set_cleanup_policy, start_partition, start_seeded_partition, stored_values,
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
        assert!(!has_stray(fixture, member) && !reports_difference(fixture));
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

/// Imports a log whose `incomplete` members have a gap inside a segment.
fn import_with_gap_inside_segment(incomplete: &[usize]) -> Fixture {
    let mut fixture = write_segments(&[1, 2, 3]);
    leave_to_kafka(&mut fixture, [&[]; 3]);
    for &member in incomplete {
        fixture.leave_gap_inside_segment(member, TOPIC, &[0, 2], 3);
    }
    start_members(&mut fixture, &[0, 1, 2]);
    fixture
}

fn reports_difference(fixture: &mut Fixture) -> bool {
    (0..3).any(|member| {
        fixture
            .strays_report(member, TOPIC)
            .contains("set_aside_difference")
    })
}

#[test]
fn difference_between_imported_replicas_is_reported_until_it_is_accepted() {
    assert!(!reports_difference(
        &mut import_with_gap_inside_segment(&[])
    ));
    assert!(!reports_difference(&mut import_with_gap_inside_segment(&[
        0, 1, 2
    ])));
    for incomplete in [&[0][..], &[2], &[0, 1], &[1, 2]] {
        let fixture = &mut import_with_gap_inside_segment(incomplete);
        assert!(reports_difference(fixture), "{incomplete:?}");
        (0..3).for_each(|member| restart_with(fixture, member, ""));
        assert!(reports_difference(fixture), "{incomplete:?}");
        fixture.accept_logs(1);
        fixture.run_for_secs(5);
        (0..3).for_each(|member| restart_with(fixture, member, ""));
        fixture.run_for_secs(80);
        assert!(!reports_difference(fixture), "{incomplete:?}");
    }
}

#[test]
fn report_names_the_replica_that_lacks_records() {
    for incomplete in 0..3 {
        let fixture = &mut import_with_gap_inside_segment(&[incomplete]);
        let leader = fixture.partition(TOPIC, 0).leader;
        let (member, expected) = match member_index(leader) == incomplete {
            true => (
                (incomplete + 1) % 3,
                format!("it has records that broker {leader} lacks"),
            ),
            false => (
                incomplete,
                format!("it lacks records that broker {leader} has"),
            ),
        };
        let report = fixture.strays_report(member, TOPIC);
        assert!(report.contains(&expected), "{incomplete}: {report}");
    }
}

#[test]
fn comparison_survives_restarts_and_elections() {
    let fixture = &mut write_segments(&[1, 2, 3]);
    leave_to_kafka(fixture, [&[]; 3]);
    fixture.leave_gap_inside_segment(0, TOPIC, &[0, 2], 3);
    for member in 0..3 {
        fixture.start_node(member);
        fixture.run_for_secs(2);
        fixture.stop_node(member);
    }
    start_members(fixture, &[0, 1, 2]);
    assert!(reports_difference(fixture));
    // The complete replicas then lead each other.
    fixture.first_broker = 1;
    fixture.stop_node(0);
    for member in [1, 2] {
        fixture.stop_node(member);
        fixture.run_for_secs(2);
        start_members(fixture, &[member]);
    }
    start_members(fixture, &[0]);
    assert!(reports_difference(fixture));
}

#[test]
fn replica_with_the_gap_of_its_first_leader_is_compared_with_the_next() {
    // Only broker 1 has all records. In the second case, broker 3 copies the gap from broker 2.
    for (replicas, incomplete) in [(&[2, 1, 3][..], &[1, 2][..]), (&[2, 1], &[1])] {
        let fixture = &mut write_segments(replicas);
        leave_to_kafka(fixture, [&[]; 3]);
        for &member in incomplete {
            fixture.leave_gap_inside_segment(member, TOPIC, &[0, 2], 3);
        }
        // Broker 2 must lead before the first comparison.
        fixture.start();
        fixture.run_for_secs(5);
        let leader = member_index(fixture.partition(TOPIC, 0).leader);
        if leader != 1 {
            fixture.stop_node(leader);
            fixture.start_node(leader);
        }
        fixture.run_for_secs(40);
        assert_eq!(fixture.partition(TOPIC, 0).leader.0, 2);
        for replicas in [&[2, 1, 3][..], &[1, 3]] {
            fixture.reassign(TOPIC, replicas);
            fixture.run_for_secs(40);
        }
        let report = fixture.strays_report(2, TOPIC);
        assert!(report.contains("it lacks records"), "{replicas:?}");
    }
}

#[test]
fn imported_log_outlasts_its_removal_until_a_leader_returns_sizes() {
    let fixture = &mut write_segments(&[1, 2]);
    leave_to_kafka(fixture, [&[]; 3]);
    fixture.cluster.set_previous_release(0, true);
    start_members(fixture, &[0, 1, 2]);
    fixture.reassign(TOPIC, &[1]);
    fixture.run_for_secs(150);
    assert!(fixture.strays_report(1, TOPIC).contains("or upgrade it"));
    fixture.cluster.set_previous_release(0, false);
    restart_with(fixture, 0, "");
    assert!(!has_stray(fixture, 1));
}

#[test]
fn smaller_log_is_kept_if_it_has_the_records_of_another_gap() {
    let fixture = &mut write_segments(&[1, 2]);
    ["f", "g"]
        .into_iter()
        .for_each(|key| put(fixture, key, Some("value")));
    leave_to_kafka(fixture, [&[]; 3]);
    fixture.leave_gap_inside_segment(0, TOPIC, &[0, 2], 3);
    fixture.leave_gap_inside_segment(1, TOPIC, &[0, 1, 2, 5], 6);
    start_members(fixture, &[0, 1, 2]);
    fixture.accept_logs(1);
    fixture.reassign(TOPIC, &[1]);
    fixture.run_for_secs(120);
    assert!(has_stray(fixture, 1));
}

#[test]
fn smaller_log_is_kept_if_both_gaps_are_in_one_segment() {
    let fixture = &mut write_segments(&[1, 2]);
    for key in ["f", "g"] {
        put(fixture, key, Some("value"));
    }
    leave_to_kafka(fixture, [&[]; 3]);
    fixture.leave_gap_inside_segment(0, TOPIC, &[0, 2, 3, 4, 5], 6);
    fixture.leave_gap_inside_segment(1, TOPIC, &[0, 1, 2, 5], 6);
    start_members(fixture, &[0, 1, 2]);
    restart_with(fixture, 1, "");
    fixture.run_for_secs(20);
    for replicas in [&[1][..], &[1, 2]] {
        fixture.reassign(TOPIC, replicas);
        fixture.run_for_secs(120);
    }
    assert_eq!(batch_offsets(fixture, 1), batch_offsets(fixture, 0));
    assert!(has_stray(fixture, 1));
}

#[test]
fn kept_log_is_not_released_by_a_leader_that_returns_no_sizes() {
    let fixture = &mut import_with_gap_inside_segment(&[1, 2]);
    fixture.accept_logs(1);
    fixture.reassign(TOPIC, &[2, 3]);
    fixture.run_for_secs(20);
    set_cleanup_policy(fixture, "compact,delete");
    fixture.run_for_secs(120);
    assert!(has_stray(fixture, 0));
}

#[test]
fn kept_log_still_warns_after_it_is_added_again() {
    let fixture = &mut import_with_gap_inside_segment(&[1, 2]);
    fixture.accept_logs(1);
    for replicas in [&[2, 3][..], &[2, 3, 1]] {
        fixture.reassign(TOPIC, replicas);
        fixture.run_for_secs(20);
    }
    assert!(reports_difference(fixture));
}

#[test]
fn removed_log_is_kept_if_the_leader_has_a_gap_inside_a_segment() {
    let fixture = &mut import_with_gap_inside_segment(&[1, 2]);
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
    leave_to_kafka(fixture, [&[], &[], &[2, 3, 4]]);
    for member in [0, 1] {
        fixture.leave_gap_inside_segment(member, TOPIC, &[0, 3], 4);
    }
    fixture.checkpoint_log_end(2, TOPIC, 2);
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

/// Changes the policy of a topic after only broker 1 has compacted it. Broker 3 has all records.
fn compact_on_leader_only() -> Fixture {
    let mut fixture = start_partition(&[1, 3], &[]);
    restart_with(&mut fixture, 2, "log.cleaner.enable=false\n");
    for key in ["a", "b", "b", "c", "d"] {
        put(&mut fixture, key, Some("value"));
    }
    fixture.run_for_secs(10);
    set_cleanup_policy(&mut fixture, "delete");
    fixture
}

#[test]
fn gaps_of_former_compaction_are_neither_listed_nor_filled() {
    let fixture = &mut compact_on_leader_only();
    // A response then starts at the gap.
    restart_with(fixture, 1, "replica.fetch.max.bytes=1\n");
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
    let fixture = &mut compact_on_leader_only();
    // Broker 2 copies the log of broker 3. Broker 3 is then replaced by a copy of broker 1.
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

#[test]
fn compacted_follower_reports_and_keeps_records_that_its_leader_has_deleted() {
    let fixture = &mut start_partition(&[1, 3], &[("retention.ms", "20000")]);
    fixture.alter_config((BROKER_RESOURCE, "3"), "log.cleanup.policy", "compact");
    let request = alter_configs_request((TOPIC_RESOURCE, TOPIC), &[("cleanup.policy", None)]);
    assert_eq!(fixture.send(1, &request).responses[0].error_code, 0);
    for key in ["a", "b", "b", "c", "d"] {
        put(fixture, key, Some("value"));
    }
    fixture.run_for_secs(400);
    assert!(
        fixture
            .strays_report(2, TOPIC)
            .contains("below offset 5 that the leader lacks")
    );
    fixture.stop_node(2);
    fixture.reassign(TOPIC, &[1]);
    start_members(fixture, &[2]);
    assert!(fixture.strays_report(2, TOPIC).contains("its former log"));
    fixture.reassign(TOPIC, &[1, 3]);
    fixture.run_for_secs(40);
    let report = fixture.strays_report(2, TOPIC);
    assert!(report.contains("its former offsets 0 to 4"), "{report}");
}

#[test]
fn replica_that_has_missed_a_time_of_compaction_is_not_compared() {
    let fixture = &mut start_partition(&[1, 3], &[("cleanup.policy", "delete")]);
    for key in ["a", "b", "b", "c", "d"] {
        put(fixture, key, Some("value"));
    }
    fixture.stop_node(2);
    set_cleanup_policy(fixture, "compact");
    fixture.run_for_secs(10);
    set_cleanup_policy(fixture, "delete");
    start_members(fixture, &[2]);
    assert!(!batch_offsets(fixture, 0).contains(&1));
    fixture.reassign(TOPIC, &[1]);
    fixture.run_for_secs(120);
    assert!(!has_stray(fixture, 2));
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
