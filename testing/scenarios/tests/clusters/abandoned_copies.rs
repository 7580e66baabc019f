//! A follower loses its leader while it copies that leader's log again.

use std::io::ErrorKind;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, Layout, TOPIC_RESOURCE, broker_id};

use crate::accepted_losses::accept_loss;
use crate::corrupt_leader::{
    SMALL_SEGMENTS, count_files, fail_writes, leave_no_spare_space, raise_start_by_loss, stall_copy,
};
use crate::ledger::{setups, start_ledger};
use crate::lost_files::{KEYS, fixture_with_segments, remove_segment};
use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, delete_records, incomplete_copy_marker,
    kill_and_settle, partition_dir, put, segment_path, start_and_settle,
    start_follower_until_it_copies, start_partition, start_partition_in, stored_values, write_file,
};
use crate::restored_groups::{commit_offset, committed_offset};
use crate::set_aside::{stray_keys, strays};

const LEADER: usize = 0;

/// Kills the leader when its only follower has copied two of the [`KEYS`]. The copy is due to
/// `change`, which is applied to the stopped follower.
fn interrupt_copy_after(policy: &str, change: impl FnOnce(&Fixture)) -> Fixture {
    let configs = [
        ("cleanup.policy", policy),
        ("min.insync.replicas", "1"),
        ("min.compaction.lag.ms", "600000"),
        SMALL_SEGMENTS,
    ];
    let mut fixture = fixture_with_segments(&[1, 3], &configs);
    fixture.stop_node(FOLLOWER);
    change(&fixture);
    stall_copy(&fixture, FOLLOWER);
    start_follower_until_it_copies(&mut fixture);
    fixture.run_for_secs(6);
    assert_eq!(stored_values(&fixture, FOLLOWER).len(), 2);
    fixture.cluster.crash(LEADER, Crash::Process);
    fixture.disk(FOLLOWER).clear_faults();
    fixture.run_for_secs(20);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
    fixture
}

/// Causes a copy although the follower has all records.
fn mark_older_segment(fixture: &Fixture) {
    let marker = partition_dir().join("older-segment");
    write_file(fixture, FOLLOWER, &marker, b"0\n");
}

fn interrupt_copy(policy: &str) -> Fixture {
    interrupt_copy_after(policy, mark_older_segment)
}

fn elect_follower(fixture: &mut Fixture) {
    assert!(fixture.try_elect_uncleanly(FOLLOWER));
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).leader, broker_id(FOLLOWER));
}

fn remove_log_of_leader(fixture: &Fixture) {
    let removed = fixture.disk(LEADER).remove_dir_all(&partition_dir());
    removed.expect("the log exists");
}

fn assert_no_record_is_lost(fixture: &mut Fixture) {
    put(fixture, "f", Some("1"));
    fixture.run_for_secs(70);
    assert_replicas_serve(fixture, &[&KEYS[..], &["f"]].concat());
    assert!(!fixture.disk(FOLLOWER).exists(&incomplete_copy_marker()));
    assert_eq!(count_files(fixture, FOLLOWER, "previous"), 0);
}

#[test]
fn unfinished_copy_can_be_elected_uncleanly() {
    for (policy, is_by_command) in [("delete", true), ("compact", false)] {
        let fixture = &mut interrupt_copy(policy);
        if is_by_command {
            assert!(fixture.try_elect_uncleanly(FOLLOWER));
        } else {
            let topic = (TOPIC_RESOURCE, TOPIC);
            let change = [("unclean.leader.election.enable", Some("true"))];
            fixture.alter_configs_through(FOLLOWER, topic, &change);
            // The controller applies this setting every five minutes.
            fixture.run_for_secs(300);
        }
        fixture.run_for_secs(10);
        let partition = fixture.partition(TOPIC, 0);
        assert_eq!(partition.leader, broker_id(FOLLOWER), "{partition:?}");
        start_and_settle(fixture, LEADER);
        assert_no_record_is_lost(fixture);
    }
}

#[test]
fn empty_disk_does_not_win_against_an_unfinished_copy() {
    for (policy, is_restarted) in [("delete", false), ("compact", true)] {
        let fixture = &mut interrupt_copy(policy);
        remove_log_of_leader(fixture);
        if is_restarted {
            kill_and_settle(fixture, FOLLOWER);
            fixture.start_node(FOLLOWER);
        }
        start_and_settle(fixture, LEADER);
        assert!(!fixture.partition(TOPIC, 0).has_leader());
        assert!(fixture.try_elect_uncleanly(FOLLOWER));
        fixture.run_for_secs(10);
        assert_no_record_is_lost(fixture);
    }
}

#[test]
fn replica_declines_if_its_previous_log_has_changed_since_the_report() {
    let fixture = &mut interrupt_copy("delete");
    let previous = segment_path(3).with_extension("log.previous");
    fixture.disk(FOLLOWER).remove_file(&previous).unwrap();
    assert!(fixture.try_elect_uncleanly(FOLLOWER));
    fixture.run_for_secs(10);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
    start_and_settle(fixture, LEADER);
    assert_no_record_is_lost(fixture);
}

#[test]
fn replica_that_cannot_restore_its_previous_log_is_not_elected_again() {
    let fixture = &mut interrupt_copy("delete");
    fail_writes(fixture, FOLLOWER, "-stray");
    assert!(fixture.try_elect_uncleanly(FOLLOWER));
    fixture.run_for_secs(10);
    assert!(!fixture.try_elect_uncleanly(FOLLOWER));
    fixture.disk(FOLLOWER).clear_faults();
    kill_and_settle(fixture, FOLLOWER);
    start_and_settle(fixture, FOLLOWER);
    elect_follower(fixture);
    assert_eq!(stored_values(fixture, FOLLOWER).len(), KEYS.len());
}

#[test]
fn previous_log_stays_restorable_while_there_is_no_leader() {
    let fixture = &mut interrupt_copy("delete");
    leave_no_spare_space(fixture, FOLLOWER);
    fixture.run_for_secs(10);
    elect_follower(fixture);
    assert_eq!(stored_values(fixture, FOLLOWER).len(), KEYS.len());
}

#[test]
fn copied_records_that_the_previous_log_lacks_are_set_aside() {
    let fixture = &mut interrupt_copy_after("delete", |it| raise_start_by_loss(it, FOLLOWER));
    elect_follower(fixture);
    assert_eq!(
        Vec::from_iter(stored_values(fixture, FOLLOWER).into_keys()),
        KEYS[1..]
    );
    assert_eq!(stray_keys(fixture, FOLLOWER), KEYS[..2]);
    assert!(!strays(fixture, FOLLOWER)[0].expires);
}

#[test]
fn abandoned_copy_stays_until_a_later_copy_has_its_records() {
    let fixture = &mut interrupt_copy("delete");
    elect_follower(fixture);
    fixture.run_for_secs(60);
    assert_eq!(stray_keys(fixture, FOLLOWER), KEYS[..2]);
    // The restored log still has its marker, so it is copied again.
    start_and_settle(fixture, LEADER);
    assert_no_record_is_lost(fixture);
    assert_eq!(strays(fixture, FOLLOWER), []);
}

#[test]
fn abandoned_copy_outlasts_a_copy_that_skips_its_records() {
    let fixture = &mut start_partition(&[1, 3], &[("min.insync.replicas", "1"), SMALL_SEGMENTS]);
    for key in KEYS {
        put(fixture, key, Some("1"));
    }
    fixture.stop_node(FOLLOWER);
    remove_segment(fixture, FOLLOWER, 1);
    stall_copy(fixture, FOLLOWER);
    start_follower_until_it_copies(fixture);
    fixture.run_for_secs(6);
    kill_and_settle(fixture, LEADER);
    fixture.disk(FOLLOWER).clear_faults();
    remove_log_of_leader(fixture);
    start_and_settle(fixture, LEADER);
    elect_follower(fixture);
    accept_loss(fixture);
    fixture.stop_node(FOLLOWER);
    mark_older_segment(fixture);
    start_follower_until_it_copies(fixture);
    fixture.run_for_secs(60);
    assert_replicas_serve(fixture, &["a", "c", "d", "e"]);
    assert_eq!(stray_keys(fixture, FOLLOWER), KEYS[..2]);
}

#[test]
fn only_replica_does_not_lead_before_its_previous_log_is_restored() {
    let fixture = &mut start_partition(&[3], &[("min.insync.replicas", "1")]);
    put(fixture, "a", Some("1"));
    fixture.stop_node(FOLLOWER);
    let disk = fixture.disk(FOLLOWER);
    let [first, end] = [0, 1].map(|it| segment_path(it).with_extension("log.previous"));
    disk.rename(&segment_path(0), &first).unwrap();
    write_file(fixture, FOLLOWER, &end, b"");
    write_file(fixture, FOLLOWER, &incomplete_copy_marker(), b"0\n");
    let saved = format!("0\n0 1 1 -1 0\n{:020}.log\n", 0);
    let path = partition_dir().join("previous-log.deleted");
    write_file(fixture, FOLLOWER, &path, saved.as_bytes());
    disk.inject(DiskFault {
        operation: DiskOperation::Directory,
        path_contains: "previous-log".to_owned(),
        error: ErrorKind::QuotaExceeded,
        times: 1,
    });
    start_and_settle(fixture, FOLLOWER);
    kill_and_settle(fixture, FOLLOWER);
    start_and_settle(fixture, FOLLOWER);
    assert_replicas_serve(fixture, &["a"]);
}

fn interrupt_copy_without_space() -> Fixture {
    interrupt_copy_after("compact", |fixture| {
        mark_older_segment(fixture);
        leave_no_spare_space(fixture, FOLLOWER);
    })
}

#[test]
fn copy_without_its_previous_log_leads_with_its_own_records() {
    let fixture = &mut interrupt_copy_without_space();
    elect_follower(fixture);
    put(fixture, "f", Some("1"));
    assert_eq!(
        Vec::from_iter(stored_values(fixture, FOLLOWER).into_keys()),
        ["a", "b", "f"]
    );
    let keys = stray_keys(fixture, FOLLOWER);
    assert!(keys.ends_with(&["c", "d", "e"].map(Into::into)), "{keys:?}");
}

#[test]
fn old_segments_are_set_aside_if_another_replica_is_elected_uncleanly() {
    let fixture = &mut interrupt_copy_without_space();
    remove_log_of_leader(fixture);
    fixture.cluster.crash(FOLLOWER, Crash::Process);
    start_and_settle(fixture, LEADER);
    assert!(fixture.try_elect_uncleanly(LEADER));
    for key in KEYS {
        put(fixture, key, Some("new"));
    }
    start_and_settle(fixture, FOLLOWER);
    let keys = stray_keys(fixture, FOLLOWER);
    let is_kept = |key: &&str| keys.iter().any(|it| it == key);
    assert!(KEYS.iter().all(is_kept), "{keys:?}");
}

#[test]
fn compacted_previous_log_outlasts_a_copy_that_has_passed_its_end() {
    let mut fixture = start_partition(&[1, 3], &[("min.insync.replicas", "1"), SMALL_SEGMENTS]);
    put(&mut fixture, "a", Some("1"));
    fixture.stop_node(FOLLOWER);
    mark_older_segment(&fixture);
    fail_writes(&fixture, FOLLOWER, &segment_path(0).display().to_string());
    start_follower_until_it_copies(&mut fixture);
    for key in KEYS {
        put(&mut fixture, key, Some("2"));
    }
    fixture.disk(FOLLOWER).clear_faults();
    stall_copy(&fixture, FOLLOWER);
    fixture.wait_until("a longer copy", |it| {
        it.disk(FOLLOWER).exists(&segment_path(2))
    });
    fixture.run_for_secs(6);
    fixture.cluster.crash(LEADER, Crash::Process);
    fixture.disk(FOLLOWER).clear_faults();
    fixture.run_for_secs(15);
    elect_follower(&mut fixture);
    assert_eq!(
        stored_values(&fixture, FOLLOWER)[b"a".as_slice()],
        Some("1".into())
    );
}

#[test]
fn copies_share_the_spare_space_of_their_volume() {
    let mut fixture = start_partition(&[1, 3], &[("min.insync.replicas", "1")]);
    let configs = [("cleanup.policy", "compact"), ("min.insync.replicas", "1")];
    let topics = ["first", "second"];
    for topic in topics {
        fixture.create_assigned_topic(topic, &[&[1, 3]], &configs);
        let batch = fixture.batch(Some(b"a"), Some(&vec![0; 900 << 10]));
        assert_eq!(fixture.produce(topic, batch).error_code, 0);
    }
    fixture.stop_node(FOLLOWER);
    let (disk, path) = (fixture.disk(FOLLOWER), |topic, name| {
        format!("/data/{topic}-0/{name}")
    });
    for topic in topics {
        write_file(
            &fixture,
            FOLLOWER,
            path(topic, "older-segment").as_ref(),
            b"0\n",
        );
    }
    disk.set_free_space(1500 << 10);
    fixture.start_node(FOLLOWER);
    let count = |name| {
        topics
            .iter()
            .filter(|it| disk.exists(path(it, name).as_ref()))
            .count()
    };
    let (interval, timeout) = (Duration::from_micros(20), Duration::from_secs(30));
    let started = fixture.poll(interval, timeout, |_| count("incomplete-copy") == 2);
    assert!(started.is_some());
    fixture.pause(LEADER, Duration::from_secs(2));
    fixture.run_for_secs(1);
    assert_eq!(
        (count("incomplete-copy"), count("previous-log.deleted")),
        (2, 1)
    );
}

#[test]
fn previous_log_keeps_its_high_watermark_and_adopts_the_start_of_the_copy() {
    let configs = [
        ("cleanup.policy", "delete"),
        ("min.insync.replicas", "2"),
        SMALL_SEGMENTS,
    ];
    let fixture = &mut start_partition_in(Layout::Separate(3), "", &[2, 3, 4], &configs);
    for key in KEYS {
        put(fixture, key, Some("1"));
    }
    fixture.run_for_secs(10);
    fixture.stop_node(FOLLOWER);
    mark_older_segment(fixture);
    stall_copy(fixture, FOLLOWER);
    start_follower_until_it_copies(fixture);
    fixture.run_for_secs(2);
    delete_records(fixture, 1);
    fixture.run_for_secs(2);
    fixture.stop_node(3);
    fixture.cluster.crash(1, Crash::Process);
    fixture.disk(FOLLOWER).clear_faults();
    fixture.run_for_secs(15);
    elect_follower(fixture);
    let replica = &fixture.broker(FOLLOWER).replica_views()[0];
    assert_eq!((replica.log_start.0, replica.high_watermark.0), (1, 5));
}

#[test]
fn unfinished_copy_waits_for_the_complete_replica() {
    let fixture = &mut interrupt_copy("compact");
    fixture.run_for_secs(600);
    // The leader may return corrupt, and need the copied records.
    assert_eq!(stored_values(fixture, FOLLOWER).len(), 2);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
    start_and_settle(fixture, LEADER);
    assert_eq!(fixture.partition(TOPIC, 0).leader, broker_id(LEADER));
    assert_eq!(stray_keys(fixture, FOLLOWER), [""; 0]);
    assert_no_record_is_lost(fixture);
}

#[test]
fn group_offsets_survive_in_the_previous_log_of_an_unfinished_copy() {
    const DIRECTORY: &str = "/data/__consumer_offsets-0";
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let configs = [("cleanup.policy", "compact"), ("min.insync.replicas", "1")];
        fixture.create_assigned_topic("__consumer_offsets", &[&[3, 2]], &configs);
        fixture.run_for_secs(2);
        fixture.stop_node(2);
        commit_offset(fixture, 1);
        fixture.start_node(2);
        fixture.run_for_secs(10);
        fixture.stop_node(1);
        let disk = fixture.disk(1);
        let marker = format!("{DIRECTORY}/older-segment");
        disk.write_atomically(marker.as_ref(), b"0\n").unwrap();
        fail_writes(fixture, 1, &format!("{DIRECTORY}/{:020}.log", 0));
        fixture.start_node(1);
        let marker = format!("{DIRECTORY}/incomplete-copy");
        fixture.wait_until("a copy", |_| disk.exists(marker.as_ref()));
        fixture.cluster.crash(2, Crash::Process);
        disk.clear_faults();
        fixture.disk(2).wipe();
        start_and_settle(fixture, 2);
        assert!(fixture.try_elect_uncleanly(1));
        fixture.run_for_secs(10);
        fixture.reassign("__consumer_offsets", &[2]);
        assert_eq!(committed_offset(fixture).0, 1);
    }
}
