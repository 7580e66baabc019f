//! Replicas whose logs have records that the partition has since replaced.

use std::collections::BTreeSet;

use environment::Disk as _;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{delete_records, elect_uncleanly, recover, set_aside, setups, stored, write};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};
use crate::volumes::{copy_log, move_log, start_on};

const MEMBERS: [usize; 2] = [2, 3];

fn start_pair() -> Fixture {
    let mut fixture = start_with_group(1, setups().next().expect("a setup"));
    fixture.reassign(TOPIC, &[3, 4]);
    fixture.run_for_secs(5);
    fixture
}

/// Restarts both replicas with their logs moved to `away`, and those from `back` in their place.
fn exchange_logs(fixture: &mut Fixture, away: &str, back: Option<&str>) {
    for member in MEMBERS {
        fixture.stop_node(member);
        fixture
            .disk(member)
            .create_dir_all(away.as_ref())
            .expect("a working disk");
        move_log(fixture, member, "/data", away);
        if let Some(back) = back {
            copy_log(fixture, member, back, "/data");
        }
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
}

/// Stops the leader, and elects the other replica, which was down.
fn switch(fixture: &mut Fixture, from: usize, to: usize) {
    fixture.stop_node(from);
    fixture.start_node(to);
    fixture.run_for_secs(10);
    elect_uncleanly(fixture, 1);
}

#[test]
fn group_follows_returning_logs_that_match_their_checkpoints() {
    let fixture = &mut start_pair();
    exchange_logs(fixture, "/right", None);
    elect_uncleanly(fixture, 1);
    recover(fixture);
    write(fixture, 1);
    commit_offset(fixture, 1);
    exchange_logs(fixture, "/wrong", Some("/right"));
    assert_eq!(committed_offset(fixture).0, 0);
    let reports = MEMBERS.map(|it| fixture.strays_report(it, TOPIC)).concat();
    assert!(reports.contains("an older copy"), "{reports}");
}

#[test]
fn backup_that_ends_below_log_start_is_not_corrupt() {
    for count in [1, 2] {
        let fixture = &mut start_pair();
        exchange_logs(fixture, "/backup", Some("/backup"));
        (0..=count).for_each(|_| write(fixture, 1));
        delete_records(fixture, 3);
        exchange_logs(fixture, "/newer", Some("/backup"));
        for member in MEMBERS {
            assert_eq!(
                fixture.replica_report(member, TOPIC, "highwater.replica.problems"),
                ""
            );
        }
    }
}

#[test]
fn follower_copies_offsets_that_it_had_deleted_in_another_branch() {
    let fixture = &mut start_pair();
    fixture.stop_node(3);
    (1..3).for_each(|it| write(fixture, it));
    switch(fixture, 2, 3);
    (4..7).for_each(|it| write(fixture, it));
    delete_records(fixture, 3);
    switch(fixture, 3, 2);
    recover(fixture);
    fixture.run_for_secs(10);
    assert_eq!(stored(fixture, 3), [0, 1, 2]);
}

#[test]
fn empty_follower_does_not_keep_start_offset_of_another_branch() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    delete_records(fixture, 1);
    fixture.reassign(TOPIC, &[3, 4]);
    recover(fixture);
    fixture.stop_node(3);
    start_on(fixture, 2, "/empty");
    elect_uncleanly(fixture, 1);
    write(fixture, 1);
    recover(fixture);
    fixture.run_for_secs(10);
    assert_eq!(stored(fixture, 3), [1]);
}

/// Writes each record to a segment of its own, and waits until they are compacted.
fn write_compacted(fixture: &mut Fixture, numbers: &[u8]) {
    for (key, value) in [
        ("cleanup.policy", "compact"),
        ("internal.segment.bytes", "100"),
        ("min.cleanable.dirty.ratio", "0"),
    ] {
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, value);
    }
    numbers.iter().for_each(|it| write(fixture, *it));
    fixture.run_for_secs(40);
}

fn stop_and_remove_segment(fixture: &mut Fixture, member: usize, base: i64) {
    fixture.stop_node(member);
    fixture
        .disk(member)
        .remove_file(format!("/data/{TOPIC}-0/{base:020}.log").as_ref())
        .expect("a segment");
}

#[test]
fn compacted_follower_sets_aside_all_its_branches() {
    let fixture = &mut start_pair();
    fixture.stop_node(3);
    for (from, to, numbers) in [(2, 3, [1, 2]), (3, 2, [3, 4]), (2, 3, [5, 6])] {
        write_compacted(fixture, &numbers);
        switch(fixture, from, to);
    }
    recover(fixture);
    assert_eq!(set_aside(fixture, 2), [0, 1, 2, 5, 6]);
}

#[test]
fn compacted_follower_sets_its_previous_log_aside_within_the_limit() {
    for (percent, expected) in [("10", &[0, 1, 2, 3][..]), ("0", &[])] {
        let fixture = &mut start_pair();
        fixture.set_cluster_default("highwater.stray.max.percent", percent);
        fixture.stop_node(3);
        write_compacted(fixture, &[1, 2, 3]);
        switch(fixture, 2, 3);
        recover(fixture);
        fixture.run_for_secs(1);
        let files = fixture.disk(2).files_below("/data".as_ref());
        assert!(
            !files.iter().any(|it| it.ends_with(".previous")),
            "{files:?}"
        );
        assert_eq!(
            Vec::from_iter(BTreeSet::from_iter(set_aside(fixture, 2))),
            expected
        );
    }
}

#[test]
fn compacted_follower_keeps_segment_that_its_new_leader_lacks() {
    let fixture = &mut start_pair();
    write_compacted(fixture, &[1, 2, 3]);
    stop_and_remove_segment(fixture, 3, 1);
    write_compacted(fixture, &[4, 5]);
    switch(fixture, 2, 3);
    fixture.start_node(2);
    fixture.run_for_secs(100);
    assert!(
        fixture
            .disk(2)
            .exists(format!("/data/{TOPIC}-0/{:020}.log.previous", 1).as_ref())
    );
}

#[test]
fn restart_during_truncation_copy_leaves_no_old_segments() {
    let fixture = &mut start_pair();
    write_compacted(fixture, &[1, 2, 3]);
    fixture.stop_node(3);
    write_compacted(fixture, &[4, 5, 6]);
    switch(fixture, 2, 3);
    let (disk, log) = (fixture.disk(2), format!("/data/{TOPIC}-0"));
    crate::corrupt_leader::fail_writes(fixture, 2, &format!("{log}/{:020}.log", 0));
    fixture.start_node(2);
    fixture.run_for_secs(20);
    assert!(disk.exists(format!("{log}/incomplete-copy").as_ref()));
    fixture.stop_node(2);
    disk.clear_faults();
    recover(fixture);
    let files = disk.files_below(log.as_ref());
    assert!(
        !files.iter().any(|it| it.ends_with(".previous")),
        "{files:?}"
    );
}

#[test]
fn second_truncation_during_copy_sets_old_segments_aside() {
    let fixture = &mut start_pair();
    write_compacted(fixture, &[1, 2, 3, 4, 5]);
    // The copy stops at this segment.
    stop_and_remove_segment(fixture, 3, 3);
    write_compacted(fixture, &[6, 7]);
    switch(fixture, 2, 3);
    fixture.start_node(2);
    fixture.run_for_secs(100);
    fixture.stop_node(2);
    start_on(fixture, 3, "/empty");
    elect_uncleanly(fixture, 1);
    write(fixture, 8);
    recover(fixture);
    assert!(set_aside(fixture, 2).contains(&3));
}
