//! Replicas on full, slow or hung disks give up leadership and ISR membership, so that writes can
//! continue.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use environment_sim::{DiskFault, DiskOperation};
use protocol::ErrorCode;
use scenarios::{Fixture, Layout, Store, fetch_request, member_index};
use types::{BrokerId, Offset};

use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, delete_records, is_unelectable, kill_and_settle, put,
    start_partition_in, try_put, write_file,
};

const LEADER: usize = 0;
const HUNG_FLUSH_DELAY: Duration = Duration::from_secs(3600);
const NO_FORCED_FLUSH: (&str, &str) = ("flush.messages", "1000000");
const MIN_ISR_2: (&str, &str) = ("min.insync.replicas", "2");
const MIN_ISR_1: (&str, &str) = ("min.insync.replicas", "1");

const PROPERTIES: &str = "highwater.disk.reserve.bytes=100000\n";

/// Creates a topic with one record, led by broker 1.
fn start_fixture_in(layout: Layout, replicas: &[i32], configs: &[(&str, &str)]) -> Fixture {
    let plain = [("cleanup.policy", "delete"), ("segment.ms", "3600000")];
    let mut fixture = start_partition_in(layout, PROPERTIES, replicas, &[&plain, configs].concat());
    put(&mut fixture, "first", Some("1"));
    fixture
}

fn start_fixture(configs: &[(&str, &str)]) -> Fixture {
    start_fixture_in(Layout::Combined(3), &[1, 2, 3], configs)
}

/// Reduces the free space below `highwater.disk.reserve.bytes`, so that only the metadata log can
/// grow.
fn fill_disk(fixture: &Fixture, member: usize) {
    // Add a large file, because the reserved space is capped at a fraction of the volume size.
    write_file(
        fixture,
        member,
        Path::new("/data/ballast"),
        &vec![0; 6_000_000],
    );
    fixture.disk(member).set_free_space(90_000);
}

/// Produces a record that is large enough to make each replica check its free space.
fn produce(fixture: &mut Fixture) -> Option<ErrorCode> {
    ErrorCode::from_code(try_put(fixture, "large", Some(&"x".repeat(30_000))))
}

fn assert_writes_resume(fixture: &mut Fixture, seconds: u64) {
    let deadline = fixture.now() + Duration::from_secs(seconds);
    loop {
        let result = produce(fixture);
        let is_in_time = fixture.now() <= deadline;
        assert!(is_in_time, "{result:?}, {:?}", fixture.partition(TOPIC, 0));
        if result == Some(ErrorCode::None) {
            return;
        }
    }
}

fn assert_readable(fixture: &mut Fixture) {
    let leader = member_index(fixture.partition(TOPIC, 0).leader);
    let partition = fixture.fetch_from(leader, &fetch_request(TOPIC, 0, 0));
    assert_eq!(partition.error_code, 0);
    assert!(partition.records.as_ref().is_some_and(|it| !it.is_empty()));
}

#[test]
fn leader_with_full_disk_steps_down_until_space_is_freed() {
    for layout in [Layout::Combined(3), Layout::Zookeeper(3)] {
        let mut fixture = start_fixture_in(layout, &[1, 2, 3], &[NO_FORCED_FLUSH, MIN_ISR_2]);
        fill_disk(&fixture, LEADER);
        assert_eq!(produce(&mut fixture), Some(ErrorCode::KafkaStorageError));
        assert_writes_resume(&mut fixture, 4);
        fixture.run_for_secs(30);
        assert!(is_unelectable(&fixture, LEADER));
        fixture.disk(LEADER).set_free_space(1 << 30);
        fixture.run_for_secs(5);
        assert!(is_unelectable(&fixture, LEADER));
        fixture.run_for_secs(10);
        assert_replicas_serve(&fixture, &["first", "large"]);
    }
}

#[test]
fn leader_with_no_free_space_steps_down() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    fixture.disk(LEADER).set_free_space(0);
    assert_writes_resume(&mut fixture, 6);
}

#[test]
fn exceeded_disk_quota_is_treated_as_full_volume() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    fixture.disk(LEADER).inject(DiskFault {
        operation: DiskOperation::Write,
        path_contains: "users-0".into(),
        error: ErrorKind::QuotaExceeded,
        times: 1,
    });
    assert_eq!(produce(&mut fixture), Some(ErrorCode::KafkaStorageError));
    fixture.run_for_secs(2);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(2));
    fixture.run_for_secs(15);
    assert_replicas_serve(&fixture, &["first"]);
}

#[test]
fn follower_with_full_disk_still_applies_delete_records() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    fill_disk(&fixture, FOLLOWER);
    assert_writes_resume(&mut fixture, 3);
    delete_records(&mut fixture, 1);
    fixture.run_for_secs(2);
    let follower = fixture.broker(FOLLOWER);
    assert_eq!(follower.replica_views()[0].log_start, Offset(1));
}

#[test]
fn reads_and_deletions_work_when_all_disks_are_full() {
    for min_isr in [MIN_ISR_1, MIN_ISR_2] {
        let mut fixture = start_fixture(&[NO_FORCED_FLUSH, min_isr]);
        (0..3).for_each(|member| fill_disk(&fixture, member));
        for _ in 0..10 {
            assert_ne!(produce(&mut fixture), Some(ErrorCode::None));
            fixture.run_for_secs(1);
        }
        let settled = fixture.partition(TOPIC, 0);
        assert_eq!(settled.in_sync.len(), 3, "{settled:?}");
        fixture.run_for_secs(30);
        assert_eq!(fixture.partition(TOPIC, 0), settled);
        assert_readable(&mut fixture);
        delete_records(&mut fixture, 1);
    }
}

#[test]
fn replica_with_full_disk_is_reelected_if_no_other_can_lead() {
    let mut fixture = start_fixture_in(Layout::Combined(3), &[1, 2], &[NO_FORCED_FLUSH, MIN_ISR_1]);
    fill_disk(&fixture, LEADER);
    assert_eq!(produce(&mut fixture), Some(ErrorCode::KafkaStorageError));
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(2));
    kill_and_settle(&mut fixture, 1);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(1));
    assert_readable(&mut fixture);
}

#[test]
fn writes_resume_within_ten_seconds_if_required_flush_hangs() {
    for hung in [LEADER, FOLLOWER] {
        let mut fixture = start_fixture(&[MIN_ISR_2]);
        fixture.delay_flushes(hung, HUNG_FLUSH_DELAY);
        assert_writes_resume(&mut fixture, 9);
    }
}

#[test]
fn leader_steps_down_only_if_background_flush_hangs() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    let before = fixture.partition(TOPIC, 0);
    fixture.delay_flushes(LEADER, Duration::from_secs(20));
    for _ in 0..12 {
        put(&mut fixture, "first", Some("2"));
        fixture.run_for_secs(5);
    }
    assert_eq!(fixture.partition(TOPIC, 0), before);
    fixture.delay_flushes(LEADER, HUNG_FLUSH_DELAY);
    fixture.run_for_secs(60);
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(2));
    put(&mut fixture, "first", Some("3"));
}

#[test]
fn slow_leader_keeps_leadership_if_min_isr_depends_on_it() {
    let mut fixture = start_fixture(&[("flush.messages", "1"), MIN_ISR_2]);
    kill_and_settle(&mut fixture, 2);
    fixture.delay_flushes(LEADER, Duration::from_millis(3_500));
    for _ in 0..6 {
        assert_eq!(produce(&mut fixture), Some(ErrorCode::None));
    }
    assert_eq!(fixture.partition(TOPIC, 0).leader, BrokerId(1));
}

#[test]
fn slow_follower_stays_out_of_isr_until_disk_recovers() {
    let mut fixture = start_fixture(&[MIN_ISR_2]);
    fixture.delay_flushes(FOLLOWER, Duration::from_secs(4));
    while !is_unelectable(&fixture, FOLLOWER) {
        assert_writes_resume(&mut fixture, 9);
    }
    let withdrawn = fixture.partition(TOPIC, 0);
    for _ in 0..60 {
        assert_writes_resume(&mut fixture, 1);
        fixture.run_for_secs(1);
    }
    assert_eq!(fixture.partition(TOPIC, 0), withdrawn);
    fixture.delay_flushes(FOLLOWER, Duration::ZERO);
    fixture.run_for_secs(20);
    assert_replicas_serve(&fixture, &["first", "large"]);
}

#[test]
fn writes_resume_if_replica_runs_out_of_file_descriptors() {
    // Node 1 is the only controller. The other two are the leader and a follower.
    for exhausted in [1, 2] {
        let layout = Store::Kraft.layout(3, 1);
        let configs = [NO_FORCED_FLUSH, MIN_ISR_2, ("segment.ms", "100")];
        let mut fixture = start_fixture_in(layout, &[2, 3, 1], &configs);
        fixture.disk(exhausted).exhaust_descriptors();
        fixture.run_for_secs(1);
        assert_writes_resume(&mut fixture, 4);
        let partition = fixture.partition(TOPIC, 0);
        assert!(
            is_unelectable(&fixture, exhausted),
            "{exhausted}: {partition:?}"
        );
        fixture.disk(exhausted).clear_faults();
        fixture.run_for_secs(15);
        assert_replicas_serve(&fixture, &["first", "large"]);
    }
}
