//! Replicas on full, slow or hung disks give up leadership and ISR membership, so that writes can
//! continue.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use environment_sim::{
    DiskDelay, DiskFault, DiskOperation, SimZookeeperSettings, SimulationSettings,
};
use protocol::ErrorCode;
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset};

use crate::one_partition::{FOLLOWER, Fixture};
use crate::test_client::{send_request, single_batch_fetch};
use crate::workload_fixture::member_index;

const LEADER: usize = 0;
const HUNG_FLUSH_DELAY: Duration = Duration::from_secs(3600);
const NO_FORCED_FLUSH: (&str, &str) = ("flush.messages", "1000000");
const MIN_ISR_2: (&str, &str) = ("min.insync.replicas", "2");
const MIN_ISR_1: (&str, &str) = ("min.insync.replicas", "1");

fn settings() -> ClusterSettings {
    ClusterSettings {
        nodes: 3,
        properties: "highwater.disk.reserve.bytes=100000\n".into(),
        simulation: SimulationSettings::default(),
    }
}

/// Creates a topic with one record, led by broker 1.
fn start_fixture_in(cluster: Cluster, replicas: &[i32], configs: &[(&str, &str)]) -> Fixture {
    let plain = [("cleanup.policy", "delete"), ("segment.ms", "3600000")];
    let mut fixture = Fixture::in_cluster(cluster, replicas, &[&plain, configs].concat());
    fixture.put("first", Some("1"));
    fixture
}

fn start_fixture(configs: &[(&str, &str)]) -> Fixture {
    start_fixture_in(Cluster::new(&settings()), &[1, 2, 3], configs)
}

/// Reduces the free space below `highwater.disk.reserve.bytes`, so that only the metadata log can
/// grow.
fn fill_disk(fixture: &Fixture, member: usize) {
    // Add a large file, because the reserved space is capped at a fraction of the volume size.
    fixture.write_file(member, Path::new("/data/ballast"), &vec![0; 6_000_000]);
    fixture.disk(member).set_free_space(90_000);
}

/// Produces a record that is large enough to make each replica check its free space.
fn produce(fixture: &mut Fixture) -> Option<ErrorCode> {
    ErrorCode::from_code(fixture.try_put("large", Some(&"x".repeat(30_000))))
}

fn assert_writes_resume(fixture: &mut Fixture, seconds: u64) {
    let deadline = fixture.cluster.simulation.now() + Duration::from_secs(seconds);
    loop {
        let result = produce(fixture);
        let is_in_time = fixture.cluster.simulation.now() <= deadline;
        assert!(is_in_time, "{result:?}, {:?}", fixture.partition());
        if result == Some(ErrorCode::None) {
            return;
        }
    }
}

fn assert_readable(fixture: &mut Fixture) {
    let leader = member_index(fixture.partition().leader);
    let response = send_request(
        &mut fixture.cluster,
        leader,
        12,
        &single_batch_fetch("users", 0, 0),
    );
    let partition = &response.responses[0].partitions[0];
    assert_eq!(partition.error_code, 0);
    assert!(partition.records.as_ref().is_some_and(|it| !it.is_empty()));
}

fn delay_flushes(fixture: &mut Fixture, member: usize, flush: Duration) {
    let (process, operation) = (fixture.cluster.process(member), Duration::ZERO);
    let simulation = &mut fixture.cluster.simulation;
    simulation.set_disk_delay(process, DiskDelay { operation, flush });
}

#[test]
fn leader_with_full_disk_steps_down_until_space_is_freed() {
    let zookeeper = Cluster::on_zookeeper(&settings(), SimZookeeperSettings::default());
    for cluster in [Cluster::new(&settings()), zookeeper] {
        let mut fixture = start_fixture_in(cluster, &[1, 2, 3], &[NO_FORCED_FLUSH, MIN_ISR_2]);
        fill_disk(&fixture, LEADER);
        assert_eq!(produce(&mut fixture), Some(ErrorCode::KafkaStorageError));
        assert_writes_resume(&mut fixture, 4);
        fixture.run_for_secs(30);
        assert!(fixture.is_unelectable(LEADER));
        fixture.disk(LEADER).set_free_space(1 << 30);
        fixture.run_for_secs(5);
        assert!(fixture.is_unelectable(LEADER));
        fixture.run_for_secs(10);
        fixture.assert_replicas_serve(&["first", "large"]);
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
    assert_eq!(fixture.partition().leader, BrokerId(2));
    fixture.run_for_secs(15);
    fixture.assert_replicas_serve(&["first"]);
}

#[test]
fn follower_with_full_disk_still_applies_delete_records() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    fill_disk(&fixture, FOLLOWER);
    assert_writes_resume(&mut fixture, 3);
    fixture.delete_records(1);
    fixture.run_for_secs(2);
    let follower = fixture.cluster.broker(FOLLOWER).expect("a running broker");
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
        let settled = fixture.partition();
        assert_eq!(settled.in_sync.len(), 3, "{settled:?}");
        fixture.run_for_secs(30);
        assert_eq!(fixture.partition(), settled);
        assert_readable(&mut fixture);
        fixture.delete_records(1);
    }
}

#[test]
fn replica_with_full_disk_is_reelected_if_no_other_can_lead() {
    let mut fixture = start_fixture_in(
        Cluster::new(&settings()),
        &[1, 2],
        &[NO_FORCED_FLUSH, MIN_ISR_1],
    );
    fill_disk(&fixture, LEADER);
    assert_eq!(produce(&mut fixture), Some(ErrorCode::KafkaStorageError));
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition().leader, BrokerId(2));
    fixture.kill(1);
    assert_eq!(fixture.partition().leader, BrokerId(1));
    assert_readable(&mut fixture);
}

#[test]
fn writes_resume_within_ten_seconds_if_required_flush_hangs() {
    for hung in [LEADER, FOLLOWER] {
        let mut fixture = start_fixture(&[MIN_ISR_2]);
        delay_flushes(&mut fixture, hung, HUNG_FLUSH_DELAY);
        assert_writes_resume(&mut fixture, 9);
    }
}

#[test]
fn leader_steps_down_only_if_background_flush_hangs() {
    let mut fixture = start_fixture(&[NO_FORCED_FLUSH, MIN_ISR_2]);
    let before = fixture.partition();
    delay_flushes(&mut fixture, LEADER, Duration::from_secs(20));
    for _ in 0..12 {
        fixture.put("first", Some("2"));
        fixture.run_for_secs(5);
    }
    assert_eq!(fixture.partition(), before);
    delay_flushes(&mut fixture, LEADER, HUNG_FLUSH_DELAY);
    fixture.run_for_secs(60);
    assert_eq!(fixture.partition().leader, BrokerId(2));
    fixture.put("first", Some("3"));
}

#[test]
fn slow_leader_keeps_leadership_if_min_isr_depends_on_it() {
    let mut fixture = start_fixture(&[("flush.messages", "1"), MIN_ISR_2]);
    fixture.kill(2);
    delay_flushes(&mut fixture, LEADER, Duration::from_millis(3_500));
    for _ in 0..6 {
        assert_eq!(produce(&mut fixture), Some(ErrorCode::None));
    }
    assert_eq!(fixture.partition().leader, BrokerId(1));
}

#[test]
fn slow_follower_stays_out_of_isr_until_disk_recovers() {
    let mut fixture = start_fixture(&[MIN_ISR_2]);
    delay_flushes(&mut fixture, FOLLOWER, Duration::from_secs(4));
    while !fixture.is_unelectable(FOLLOWER) {
        assert_writes_resume(&mut fixture, 9);
    }
    let withdrawn = fixture.partition();
    for _ in 0..60 {
        assert_writes_resume(&mut fixture, 1);
        fixture.run_for_secs(1);
    }
    assert_eq!(fixture.partition(), withdrawn);
    delay_flushes(&mut fixture, FOLLOWER, Duration::ZERO);
    fixture.run_for_secs(20);
    fixture.assert_replicas_serve(&["first", "large"]);
}

#[test]
fn writes_resume_if_replica_runs_out_of_file_descriptors() {
    // Node 1 is the only controller. The other two are the leader and a follower.
    for exhausted in [1, 2] {
        let cluster = Cluster::with_controllers(&settings(), 1);
        let configs = [NO_FORCED_FLUSH, MIN_ISR_2, ("segment.ms", "100")];
        let mut fixture = start_fixture_in(cluster, &[2, 3, 1], &configs);
        fixture.disk(exhausted).exhaust_descriptors();
        fixture.run_for_secs(1);
        assert_writes_resume(&mut fixture, 4);
        let partition = fixture.partition();
        assert!(
            fixture.is_unelectable(exhausted),
            "{exhausted}: {partition:?}"
        );
        fixture.disk(exhausted).clear_faults();
        fixture.run_for_secs(15);
        fixture.assert_replicas_serve(&["first", "large"]);
    }
}
