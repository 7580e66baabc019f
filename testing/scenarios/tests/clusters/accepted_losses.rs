//! An operator accepts the loss of a range that no replica of a compacted topic can repair.

use std::path::Path;

use environment::Disk as _;
use scenarios::{BROKER_RESOURCE, Fixture, broker_id, member_index};

use crate::corrupt_leader::{SMALL_SEGMENTS, count_files, fail_writes};
use crate::ledger::{setups, start_ledger};
use crate::lost_files::{KEYS, fixture_with_segments, remove_segment};
use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, corrupt_segment, kill_and_settle, partition_dir, put,
    start_and_settle, write_file,
};
use crate::restored_groups::{commit_offset, committed_offset};
use crate::set_aside::{stray_keys, strays};

const FIRST: usize = 0;
const WITHOUT_SECOND: [&str; 4] = ["a", "c", "d", "e"];

fn start(replicas: &[i32]) -> Fixture {
    fixture_with_segments(replicas, &[("min.insync.replicas", "1"), SMALL_SEGMENTS])
}

pub(crate) fn accept_loss(fixture: &mut Fixture) {
    let time = fixture.cluster.simulation.wall().0.to_string();
    let change = [("highwater.gaps.accepted", Some(time.as_str()))];
    fixture.alter_configs_through(1, (BROKER_RESOURCE, ""), &change);
    fixture.run_for_secs(60);
}

fn problems_of_leader(fixture: &mut Fixture) -> String {
    let leader = member_index(fixture.partition(TOPIC, 0).leader);
    fixture.replica_report(leader, TOPIC, "highwater.replica.problems")
}

/// Elects [`FOLLOWER`] after `damage`. The intact replica has compacted records that it lacks.
fn elect_damaged_log(damage: impl FnOnce(&Fixture)) -> Fixture {
    let mut fixture = start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    damage(&fixture);
    for key in ["x", "y", "z"] {
        put(&mut fixture, key, Some("1"));
    }
    fixture.run_for_secs(10);
    fixture.stop_node(FIRST);
    start_and_settle(&mut fixture, FOLLOWER);
    assert!(fixture.try_elect_uncleanly(FOLLOWER));
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).leader, broker_id(FOLLOWER));
    fixture
}

fn has_set_aside(fixture: &Fixture, member: usize, key: &str) -> bool {
    stray_keys(fixture, member).iter().any(|it| it == key)
}

#[test]
fn copy_continues_after_an_accepted_loss_and_keeps_the_lost_records() {
    let fixture = &mut elect_damaged_log(|it| remove_segment(it, FOLLOWER, 1));
    start_and_settle(fixture, FIRST);
    fixture.run_for_secs(60);
    assert!(problems_of_leader(fixture).contains("accept-logs --accept-loss"));
    accept_loss(fixture);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert_eq!(problems_of_leader(fixture), "");
    assert!(has_set_aside(fixture, FIRST, "b"));
}

#[test]
fn accepted_loss_has_no_effect_while_a_replica_is_down() {
    let fixture = &mut elect_damaged_log(|it| remove_segment(it, FOLLOWER, 1));
    accept_loss(fixture);
    start_and_settle(fixture, FIRST);
    fixture.run_for_secs(60);
    assert!(problems_of_leader(fixture).contains("offsets 1 to 1"));
}

#[test]
fn accepted_loss_waits_for_an_intact_replica_that_is_catching_up() {
    let fixture = &mut start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    put(fixture, "f", Some("1"));
    fixture.stop_node(FIRST);
    remove_segment(fixture, FIRST, 1);
    start_and_settle(fixture, FIRST);
    fail_writes(fixture, FOLLOWER, &format!("{:020}.log", 5));
    start_and_settle(fixture, FOLLOWER);
    assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 1);
    accept_loss(fixture);
    fixture.disk(FOLLOWER).clear_faults();
    fixture.run_for_secs(90);
    assert_replicas_serve(fixture, &[&KEYS[..], &["f"]].concat());
}

#[test]
fn range_that_is_corrupt_on_all_replicas_can_be_skipped() {
    for replicas in [&[1][..], &[1, 3], &[1, 2, 3]] {
        let fixture = &mut start(replicas);
        let members = Vec::from_iter(replicas.iter().map(|it| *it as usize - 1));
        members.iter().for_each(|it| fixture.stop_node(*it));
        for &member in &members {
            corrupt_segment(fixture, member, 1);
            (fixture.cluster).configure(member, "highwater.scrub.interval.ms=10000\n");
        }
        members.iter().for_each(|it| fixture.start_node(*it));
        fixture.run_for_secs(90);
        accept_loss(fixture);
        fixture.run_for_secs(60);
        assert_replicas_serve(fixture, &WITHOUT_SECOND);
    }
}

#[test]
fn previous_log_that_lacks_the_same_range_is_deleted() {
    let fixture = &mut start(&[1, 3]);
    for member in [FOLLOWER, FIRST] {
        fixture.stop_node(member);
        remove_segment(fixture, member, 1);
    }
    fixture.start_node(FIRST);
    start_and_settle(fixture, FOLLOWER);
    fixture.run_for_secs(30);
    accept_loss(fixture);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    for member in [FIRST, FOLLOWER] {
        assert_eq!(stray_keys(fixture, member), [""; 0]);
        assert_eq!(count_files(fixture, member, "previous"), 0);
    }
}

#[test]
fn replicas_that_lack_different_ranges_keep_the_skipped_one_aside() {
    let fixture = &mut start(&[1, 3]);
    for (member, base) in [(FOLLOWER, 2), (FIRST, 1)] {
        fixture.stop_node(member);
        remove_segment(fixture, member, base);
    }
    fixture.start_node(FIRST);
    start_and_settle(fixture, FOLLOWER);
    fixture.run_for_secs(30);
    let (kept, other, skipped) = match member_index(fixture.partition(TOPIC, 0).leader) {
        FIRST => (WITHOUT_SECOND, FOLLOWER, "b"),
        _ => (["a", "b", "d", "e"], FIRST, "c"),
    };
    accept_loss(fixture);
    assert_replicas_serve(fixture, &kept);
    assert!(has_set_aside(fixture, other, skipped));
}

#[test]
fn follower_that_ends_inside_the_range_sets_its_log_aside() {
    let fixture = &mut start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    for key in ["x", "y", "z"] {
        put(fixture, key, Some("1"));
    }
    fixture.run_for_secs(10);
    fixture.stop_node(FIRST);
    for base in [4, 5] {
        remove_segment(fixture, FIRST, base);
    }
    start_and_settle(fixture, FIRST);
    start_and_settle(fixture, FOLLOWER);
    accept_loss(fixture);
    assert_replicas_serve(fixture, &["a", "b", "c", "d", "y", "z"]);
    assert!(has_set_aside(fixture, FOLLOWER, "e"));
}

#[test]
fn intact_replica_that_ends_between_two_ranges_supplies_the_first() {
    let fixture = &mut start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    for key in ["x", "y", "z"] {
        put(fixture, key, Some("1"));
    }
    fixture.run_for_secs(10);
    fixture.stop_node(FIRST);
    for base in [1, 6] {
        remove_segment(fixture, FIRST, base);
    }
    start_and_settle(fixture, FIRST);
    start_and_settle(fixture, FOLLOWER);
    accept_loss(fixture);
    assert_replicas_serve(fixture, &[&KEYS[..], &["x", "z"]].concat());
}

fn move_log(fixture: &Fixture, from: &str, to: &str) {
    let [from, to] = [from, to].map(|it| Path::new(it).join(format!("{TOPIC}-0")));
    fixture
        .disk(FOLLOWER)
        .rename(&from, &to)
        .expect("the log exists");
}

/// Skips the second key while the follower has an empty disk. Then stops the follower, and puts
/// its intact log back.
fn skip_without_intact_disk() -> Fixture {
    let mut fixture = start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    let disk = fixture.disk(FOLLOWER);
    (disk.create_dir_all("/away".as_ref())).expect("a working disk");
    move_log(&fixture, "/data", "/away");
    fixture.stop_node(FIRST);
    remove_segment(&fixture, FIRST, 1);
    fixture.start_node(FIRST);
    start_and_settle(&mut fixture, FOLLOWER);
    accept_loss(&mut fixture);
    assert_replicas_serve(&fixture, &WITHOUT_SECOND);
    fixture.stop_node(FOLLOWER);
    (disk.remove_dir_all(&partition_dir())).expect("the log exists");
    move_log(&fixture, "/away", "/data");
    fixture
}

#[test]
fn intact_log_that_returns_after_the_loss_is_set_aside() {
    let fixture = &mut skip_without_intact_disk();
    start_and_settle(fixture, FOLLOWER);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert!(has_set_aside(fixture, FOLLOWER, "b"));
}

#[test]
fn intact_log_that_is_elected_after_the_loss_replaces_the_placeholders() {
    let fixture = &mut skip_without_intact_disk();
    fixture.stop_node(FIRST);
    start_and_settle(fixture, FOLLOWER);
    assert!(fixture.try_elect_uncleanly(FOLLOWER));
    start_and_settle(fixture, FIRST);
    assert_replicas_serve(fixture, &KEYS);
}

#[test]
fn removed_log_is_kept_after_an_accepted_loss() {
    let fixture = &mut start(&[1, 3]);
    remove_segment(fixture, FIRST, 1);
    fixture.reassign(TOPIC, &[1]);
    fixture.run_for_secs(30);
    accept_loss(fixture);
    fixture.run_for_secs(120);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert_eq!(stray_keys(fixture, FOLLOWER), KEYS);
}

#[test]
fn removed_log_is_kept_if_its_broker_returns_after_the_loss() {
    let fixture = &mut start(&[1, 3]);
    fixture.stop_node(FOLLOWER);
    fixture.reassign(TOPIC, &[1]);
    remove_segment(fixture, FIRST, 1);
    fixture.run_for_secs(30);
    accept_loss(fixture);
    start_and_settle(fixture, FOLLOWER);
    fixture.run_for_secs(120);
    assert_replicas_serve(fixture, &WITHOUT_SECOND);
    assert!(!strays(fixture, FOLLOWER)[0].expires);
}

#[test]
fn accepted_loss_does_not_apply_to_a_topic_that_allows_deletion() {
    let configs = [("cleanup.policy", "delete"), ("min.insync.replicas", "1")];
    let fixture = &mut fixture_with_segments(&[1], &configs);
    kill_and_settle(fixture, FIRST);
    remove_segment(fixture, FIRST, 1);
    start_and_settle(fixture, FIRST);
    accept_loss(fixture);
    let problems = problems_of_leader(fixture);
    assert!(problems.ends_with("cannot be read"), "{problems}");
}

#[test]
fn intact_log_is_set_aside_if_its_copy_is_from_an_older_segment() {
    let marker = partition_dir().join("older-segment");
    let fixture = &mut elect_damaged_log(|it| write_file(it, FOLLOWER, &marker, b"0\n"));
    // The limit does not apply if the leader is known to have such a segment.
    let limit = [("highwater.stray.max.percent", Some("0"))];
    fixture.alter_configs_through(1, (BROKER_RESOURCE, ""), &limit);
    start_and_settle(fixture, FIRST);
    fixture.run_for_secs(60);
    assert_replicas_serve(fixture, &KEYS);
    assert!(KEYS.iter().all(|it| has_set_aside(fixture, FIRST, it)));
}

#[test]
fn coordinator_loads_after_an_accepted_loss() {
    const TOPIC: &str = "__consumer_offsets";
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let configs = [
            ("cleanup.policy", "compact"),
            ("min.compaction.lag.ms", "600000"),
            ("min.insync.replicas", "1"),
            ("internal.segment.bytes", "150"),
        ];
        fixture.create_assigned_topic(TOPIC, &[&[2]], &configs);
        for offset in [0, 0, 1] {
            commit_offset(fixture, offset);
        }
        fixture.stop_node(1);
        let segment = format!("/data/{TOPIC}-0/{:020}.log", 1);
        fixture.disk(1).remove_file(segment.as_ref()).unwrap();
        start_and_settle(fixture, 1);
        accept_loss(fixture);
        assert_eq!(committed_offset(fixture).0, 1);
    }
}
