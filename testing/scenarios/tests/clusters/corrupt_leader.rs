//! No record is lost when followers copy the log of a corrupt or failing leader.

use environment::Disk;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, member_index};

use crate::lost_files::{KEYS, fixture_with_segments, remove_segment, stop_all};
use crate::one_partition::{
    FOLLOWER, TOPIC, assert_replicas_serve, incomplete_copy_marker, partition_dir, partition_files,
    segment_path, start_and_settle, write_file,
};

const BASE_OFFSET_BYTE: u64 = 7;
const LEADER_EPOCH_BYTE: u64 = 14;
const RECORD_BYTE: u64 = 65;
/// Makes a copy roll after each batch.
pub(crate) const SMALL_SEGMENTS: (&str, &str) = ("internal.segment.bytes", "100");

/// Leaves a log as an earlier release does after it has found the first segment missing: with a
/// higher start offset and the `lost-files` marker. Such a log must be copied again.
pub(crate) fn raise_start_by_loss(fixture: &Fixture, member: usize) {
    remove_segment(fixture, member, 0);
    let checkpoint = "/data/log-start-offset-checkpoint".as_ref();
    write_file(fixture, member, checkpoint, b"0\n1\nusers 0 1\n");
    write_file(fixture, member, &partition_dir().join("lost-files"), b"0\n");
}

/// Returns a stopped cluster in which both followers have lost their first segment. Every fetch
/// returns one batch, and the leader's first scrub runs 60 s after startup.
fn fixture_without_first_segments(policy: &str) -> Fixture {
    let configs = [
        ("cleanup.policy", policy),
        ("min.insync.replicas", "1"),
        ("min.compaction.lag.ms", "600000"),
        SMALL_SEGMENTS,
    ];
    let mut fixture = fixture_with_segments(&[1, 2, 3], &configs);
    stop_all(&mut fixture);
    fixture
        .cluster
        .configure(0, "highwater.scrub.interval.ms=120000\n");
    for follower in [1, 2] {
        fixture
            .cluster
            .configure(follower, "replica.fetch.max.bytes=1\n");
        raise_start_by_loss(&fixture, follower);
    }
    fixture
}

/// Starts the leader, flips a bit in one of its segments, and starts the followers.
fn start_with_corrupt_leader(fixture: &mut Fixture, base: i64, (byte, bit): (u64, u8)) {
    fixture.start_node(0);
    fixture.run_for_secs(5);
    let path = segment_path(base);
    let flipped = fixture.disk(0).flip_bit(&path, byte, bit);
    flipped.expect("the segment exists");
    for follower in [1, 2] {
        fixture.start_node(follower);
    }
    fixture.run_for_secs(20);
}

/// Keeps a follower's copy from getting past the second segment.
pub(crate) fn stall_copy(fixture: &Fixture, member: usize) {
    fail_writes(fixture, member, &segment_path(2).display().to_string());
}

pub(crate) fn fail_writes(fixture: &Fixture, member: usize, path: &str) {
    fixture.disk(member).inject(DiskFault {
        operation: DiskOperation::Write,
        path_contains: path.to_owned(),
        error: std::io::ErrorKind::QuotaExceeded,
        times: u32::MAX,
    });
}

/// Leaves too little space for a second log, but enough for appends.
pub(crate) fn leave_no_spare_space(fixture: &Fixture, member: usize) {
    write_file(fixture, member, "/ballast".as_ref(), &vec![0; 8 << 20]);
    fixture.disk(member).set_free_space(350 << 10);
}

fn assert_cluster_recovers(fixture: &mut Fixture) {
    fixture.run_for_secs(130);
    assert_replicas_serve(fixture, &KEYS);
    for member in 0..3 {
        assert_eq!(count_files(fixture, member, "previous"), 0, "node {member}");
    }
}

pub(crate) fn count_files(fixture: &Fixture, member: usize, extension: &str) -> usize {
    let paths = partition_files(fixture, member).into_keys();
    let matching = paths.filter(|path| path.extension().is_some_and(|it| it == extension));
    matching.count()
}

#[test]
fn rebuilding_followers_can_repair_corrupt_leader() {
    for policy in ["delete", "compact"] {
        let mut fixture = fixture_without_first_segments(policy);
        [1, 2].into_iter().for_each(|it| stall_copy(&fixture, it));
        (0..3).for_each(|it| fixture.start_node(it));
        fixture.run_for_secs(25);
        for follower in [1, 2] {
            assert!(
                fixture.disk(follower).exists(&incomplete_copy_marker()),
                "{policy}"
            );
            fixture.cluster.crash(follower, Crash::Process);
            fixture.disk(follower).clear_faults();
        }
        // The repair needs the previous segments that the followers find after their restart.
        fixture
            .disk(0)
            .flip_bit(&segment_path(2), LEADER_EPOCH_BYTE, 0)
            .unwrap();
        [1, 2].into_iter().for_each(|it| fixture.start_node(it));
        assert_cluster_recovers(&mut fixture);
    }
}

#[test]
fn corrupt_base_offset_leaves_no_gap_on_followers() {
    for (base, bit) in [(2, 0), (2, 4), (4, 4)] {
        let mut fixture = fixture_without_first_segments("delete");
        start_with_corrupt_leader(&mut fixture, base, (BASE_OFFSET_BYTE, bit));
        assert_cluster_recovers(&mut fixture);
    }
}

#[test]
fn corrupt_record_or_epoch_is_repaired_from_old_segments_without_scrub() {
    for byte in [RECORD_BYTE, LEADER_EPOCH_BYTE] {
        let mut fixture = fixture_without_first_segments("delete");
        start_with_corrupt_leader(&mut fixture, 2, (byte, 0));
        assert_replicas_serve(&fixture, &KEYS);
        assert_cluster_recovers(&mut fixture);
    }
}

#[test]
fn corrupt_header_within_a_response_is_repaired_without_scrub() {
    for byte in [BASE_OFFSET_BYTE, BASE_OFFSET_BYTE - 1, LEADER_EPOCH_BYTE] {
        let mut fixture = fixture_with_segments(
            &[1, 2, 3],
            &[("cleanup.policy", "delete"), ("segment.ms", "3600000")],
        );
        let (disk, path) = (fixture.disk(0), segment_path(0));
        let batch_bytes = disk.file_len(&path).unwrap() / KEYS.len() as u64;
        disk.flip_bit(&path, 2 * batch_bytes + byte, 0).unwrap();
        fixture.stop_node(FOLLOWER);
        fixture
            .disk(FOLLOWER)
            .remove_dir_all(&partition_dir())
            .unwrap();
        start_and_settle(&mut fixture, FOLLOWER);
        assert_replicas_serve(&fixture, &KEYS);
    }
}

#[test]
fn rebuilding_followers_replace_a_leader_that_has_lost_its_disk() {
    let mut fixture = fixture_without_first_segments("delete");
    [1, 2].into_iter().for_each(|it| stall_copy(&fixture, it));
    start_with_corrupt_leader(&mut fixture, 2, (LEADER_EPOCH_BYTE, 0));
    fixture.cluster.crash(0, Crash::Machine);
    [1, 2]
        .into_iter()
        .for_each(|it| fixture.disk(it).clear_faults());
    fixture.disk(0).wipe();
    fixture.run_for_secs(15);
    start_and_settle(&mut fixture, 0);
    assert!(fixture.try_elect_uncleanly(0));
    fixture.run_for_secs(20);
    assert_replicas_serve(&fixture, &KEYS[1..]);
    let winner = member_index(fixture.partition(TOPIC, 0).leader);
    assert_eq!(crate::set_aside::stray_keys(&fixture, winner), KEYS[..2]);
}

#[test]
fn rebuilding_follower_discards_old_segments_for_space_if_two_others_are_in_sync() {
    let mut fixture =
        fixture_with_segments(&[1, 2, 3], &[("cleanup.policy", "delete"), SMALL_SEGMENTS]);
    fixture.stop_node(FOLLOWER);
    raise_start_by_loss(&fixture, FOLLOWER);
    leave_no_spare_space(&fixture, FOLLOWER);
    stall_copy(&fixture, FOLLOWER);
    start_and_settle(&mut fixture, FOLLOWER);
    assert!(fixture.disk(FOLLOWER).exists(&incomplete_copy_marker()));
    assert_eq!(count_files(&fixture, FOLLOWER, "previous"), 0);
}
