//! Corrupt, full, slow and restored disks in a replicated cluster.
//!
//! `SEEDS=200 cargo test --test clusters storage_faults` runs more
//! histories, and `SEED=17` runs a single one. `RUST_LOG=warn` shows the nodes' logs.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use environment::Disk;
use environment_sim::Crash;
use protocol::ErrorCode;
use protocol::messages::metadata::response::MetadataResponsePartition;
use records::Batch;
use scenarios::{Fixture, Layout, WORKLOAD_TOPIC, fetch_request, seeds, workload_settings};
use simulator::checkers::{self, Logs};
use simulator::{Cluster, WorkloadSettings};

const PARTITIONS: i32 = 3;

fn start_cluster(seed: u64, nodes: usize, properties: &str, padding_bytes_max: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(nodes), properties);
    fixture.start_nodes();
    let min_isr = if nodes == 1 { "1" } else { "2" };
    let configs = [("flush.messages", "1"), ("min.insync.replicas", min_isr)];
    fixture.start_workload(WorkloadSettings {
        padding_bytes_max,
        ..workload_settings(PARTITIONS, nodes, &configs)
    });
    fixture
}

/// Waits until a segment has more than five batches, and returns them. The wait is needed
/// because writes to a partition start only once its leader is unfenced.
fn wait_for_batches(fixture: &mut Fixture, member: usize, path: &Path) -> Vec<Batch> {
    for _ in 0..100 {
        let content = fixture.disk(member).read(path).unwrap_or_default();
        let batches: Vec<Batch> = Batch::split_lenient(content.into()).flatten().collect();
        if batches.len() > 5 {
            return batches;
        }
        fixture.wait_for_acks(20);
    }
    panic!("seed {}: {} stays empty", fixture.seed, path.display());
}

/// Flips a bit in one of a replica's batches, other than its first or last. Returns the offsets
/// of that batch.
fn corrupt_batch(fixture: &mut Fixture, member: usize, partition: i32) -> Range<i64> {
    let path = PathBuf::from(format!(
        "/data/{WORKLOAD_TOPIC}-{partition}/00000000000000000000.log"
    ));
    let batches = wait_for_batches(fixture, member, &path);
    let chosen = 1 + fixture.random_index(batches.len() - 2);
    let before: usize = batches
        .iter()
        .take(chosen)
        .map(|batch| batch.bytes().len())
        .sum();
    let at = (before + fixture.random_index(batches[chosen].bytes().len())) as u64;
    let bit = fixture.random_index(8) as u8;
    let flipped = fixture.disk(member).flip_bit(&path, at, bit);
    flipped.expect("the byte exists");
    let header = batches[chosen].header();
    header.base_offset.0..header.next_offset().0
}

/// Returns the topic's partitions from the Metadata response of node `via`.
fn partitions(fixture: &mut Fixture, via: usize) -> Vec<MetadataResponsePartition> {
    let partitions = fixture.describe_partitions(via, WORKLOAD_TOPIC);
    partitions.unwrap_or_default()
}

fn find_leader(fixture: &mut Fixture, via: usize, partition: i32) -> usize {
    for _ in 0..100 {
        let partitions = partitions(fixture, via);
        let mut partitions = partitions.iter();
        let entry = partitions.find(|entry| entry.partition_index == partition);
        if let Some(leader) = entry.and_then(|entry| usize::try_from(entry.leader_id).ok()) {
            return leader - 1;
        }
        fixture.run_for_ms(50);
    }
    panic!("seed {}: the partition has no leader", fixture.seed);
}

/// Returns how many partitions `member` leads, according to another node.
fn count_led_partitions(fixture: &mut Fixture, member: usize) -> usize {
    let via = (member + 1) % fixture.cluster.len();
    let partitions = partitions(fixture, via);
    let leads =
        |entry: &&MetadataResponsePartition| usize::try_from(entry.leader_id) == Ok(member + 1);
    partitions.iter().filter(leads).count()
}

/// Reads all records back, waits until all replicas are complete and intact, and checks the
/// invariants.
fn assert_fully_recovered(fixture: &mut Fixture) {
    // The CRC does not cover the base offset, so consumers may see wrong offsets until the
    // scrubber has checked the batch.
    fixture.run_for_secs(6);
    let observed = fixture.assert_no_records_lost();
    let mut violations = Vec::new();
    for _ in 0..120 {
        fixture.run_for_secs(1);
        let logs = fixture.workload_logs(0..PARTITIONS);
        violations = checkers::replicas_agree(&logs, &observed.high_watermarks);
        violations.extend(find_corrupt_logs(&logs));
        if violations.is_empty() {
            break;
        }
    }
    assert_eq!(violations, [""; 0], "seed {}", fixture.seed);
}

/// Returns a message for each log that contains an invalid batch.
fn find_corrupt_logs(logs: &Logs) -> Vec<String> {
    let mut problems = Vec::new();
    for ((partition, member), log) in logs {
        let verify = |batch: Result<Batch, _>| batch.and_then(|batch| batch.verify_crc());
        if let Some(error) = Batch::split_lenient(log.clone())
            .map(verify)
            .find_map(Result::err)
        {
            problems.push(format!("partition {partition} of node {member}: {error}"));
        }
    }
    problems
}

/// With this interval, a scrub pass takes two seconds.
const FAST_SCRUB: &str = "highwater.scrub.interval.ms=4000\n";

#[test]
#[ignore = "slow"]
fn corruption_is_repaired_from_another_replica_under_load() {
    for seed in seeds(15) {
        let mut fixture = start_cluster(seed, 3, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        for _ in 0..3 {
            let member = fixture.random_index(3);
            let partition = fixture.random_index(PARTITIONS as usize) as i32;
            corrupt_batch(&mut fixture, member, partition);
            fixture.wait_for_acks(50);
        }
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn corrupt_leader_transfers_leadership_before_repair() {
    for seed in seeds(6) {
        let mut fixture = start_cluster(seed, 3, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        let leader = find_leader(&mut fixture, 0, 1);
        corrupt_batch(&mut fixture, leader, 1);
        let mut handed_over = false;
        for _ in 0..100 {
            fixture.run_for_ms(100);
            handed_over |= find_leader(&mut fixture, 0, 1) != leader;
        }
        assert!(handed_over, "seed {seed}");
        assert!(
            find_corrupt_logs(&fixture.workload_logs(0..PARTITIONS)).is_empty(),
            "seed {seed}"
        );
        // The repaired replica is online and back in the ISR.
        for partition in partitions(&mut fixture, 0) {
            assert_eq!(
                (partition.isr_nodes.len(), partition.offline_replicas.len()),
                (3, 0),
                "seed {seed}"
            );
        }
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn corruption_found_at_startup_is_repaired() {
    for seed in seeds(6) {
        let mut fixture = start_cluster(seed, 3, "", 500);
        fixture.wait_for_acks(200);
        let member = fixture.random_index(3);
        // Recovery scans the data after the last checkpointed recovery point.
        fixture.run_for_secs(6);
        fixture.cluster.crash(member, Crash::Machine);
        corrupt_batch(&mut fixture, member, 0);
        fixture.wait_for_acks(50);
        fixture.start_node(member);
        fixture.wait_for_acks(50);
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
fn sole_replica_fails_only_reads_of_corrupt_offsets() {
    for seed in seeds(6) {
        let mut fixture = start_cluster(seed, 1, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        let corrupt = corrupt_batch(&mut fixture, 0, 1);
        fixture.run_for_secs(8);
        let fetch = |fixture: &mut Fixture, offset: i64| {
            let data = fixture.fetch_from(0, &fetch_request(WORKLOAD_TOPIC, 1, offset));
            ErrorCode::from_code(data.error_code)
        };
        for offset in 0..corrupt.end + 3 {
            let expected = match corrupt.contains(&offset) {
                true => ErrorCode::KafkaStorageError,
                false => ErrorCode::None,
            };
            assert_eq!(
                fetch(&mut fixture, offset),
                Some(expected),
                "seed {seed}, offset {offset}, corrupt {corrupt:?}"
            );
        }
        // Writes continue, and a restart truncates nothing.
        fixture.wait_for_acks(50);
        fixture.stop_node(0);
        fixture.start_node(0);
        fixture.wait_for_acks(50);
        assert_eq!(
            fetch(&mut fixture, corrupt.start),
            Some(ErrorCode::KafkaStorageError)
        );
        assert_eq!(fetch(&mut fixture, corrupt.end), Some(ErrorCode::None));
    }
}

#[test]
fn metadata_changes_succeed_on_full_disk_by_using_reserved_space() {
    for seed in seeds(4) {
        let mut fixture = start_cluster(seed, 1, "highwater.disk.reserve.bytes=100000\n", 3000);
        fixture.wait_for_acks(3000);
        let disk = fixture.disk(0);
        let space = 150_000;
        disk.set_free_space(space);
        fixture.run_for_secs(20);
        let errors = fixture.workload().summary().errors;
        assert!(
            errors.keys().any(|error| error.contains("Storage")),
            "{errors:?}"
        );
        assert_eq!(fixture.exit_reason(0), None);
        let free_bytes = disk
            .usage(Path::new("/data"))
            .expect("disk usage is available")
            .available;
        assert!(
            (60_000..space).contains(&free_bytes),
            "seed {seed}: {free_bytes} bytes are left of the reserve"
        );
        // Metadata changes, including topic deletion, still succeed.
        let error_code = fixture.try_create_topic(0, "other");
        assert_eq!(error_code, 0);
        fixture.delete_topic("other");
        disk.set_free_space(1 << 30);
        fixture.wait_for_acks(100);
        assert_fully_recovered(&mut fixture);
    }
}

/// The other voters keep committing, and the voter with the full disk catches up once it has space.
#[test]
#[ignore = "slow"]
fn voter_with_full_disk_keeps_running_and_catches_up() {
    for seed in seeds(4) {
        let mut fixture = start_cluster(seed, 3, "", 100);
        fixture.wait_for_acks(100);
        let active = fixture.active_controller();
        let full = (active + 1) % 3;
        fixture.disk(full).set_free_space(0);
        let error_code = fixture.try_create_topic(active, "other");
        assert_eq!(error_code, 0, "seed {seed}");
        fixture.run_for_secs(5);
        assert_eq!(fixture.exit_reason(full), None, "seed {seed}");

        fixture.disk(full).set_free_space(1 << 30);
        fixture.wait_for_acks(100);
        let is_caught_up = |cluster: &Cluster| {
            let newest = cluster.controller(active).map(|it| it.position());
            cluster.controller(full).map(|it| it.position()) == newest
        };
        fixture.run_for_secs(2);
        assert!(is_caught_up(&fixture.cluster), "seed {seed}");
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn broker_restored_from_old_backup_does_not_lead_until_caught_up() {
    for seed in seeds(6) {
        let mut fixture = start_cluster(seed, 3, "", 500);
        fixture.wait_for_acks(100);
        let copy = fixture.disk(2).copy();
        fixture.wait_for_acks(100);
        fixture.cluster.crash(2, Crash::Machine);
        let process = fixture.cluster.process(2);
        fixture.cluster.simulation.restore_disk(process, &copy);
        fixture.wait_for_acks(30);
        fixture.start_node(2);
        let victim = fixture.random_index(2);
        fixture.wait_for_acks(50);
        fixture.cluster.crash(victim, Crash::Process);
        fixture.wait_for_acks(50);
        fixture.start_node(victim);
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn clock_jumping_years_ahead_and_back_loses_no_records() {
    let years = 6 * 365 * 24 * 3600 * 1000;
    for seed in seeds(3) {
        let properties = "log.retention.check.interval.ms=1000\nlog.segment.bytes=1048576\n";
        let mut fixture = start_cluster(seed, 1, properties, 3000);
        fixture.wait_for_acks(2000);
        let process = fixture.cluster.process(0);
        for error in [years, 0, years] {
            fixture.cluster.simulation.set_wall_error_ms(process, error);
            fixture.run_for_secs(10);
        }
        fixture.cluster.simulation.set_wall_error_ms(process, 0);
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn leader_with_slow_disk_steps_down_until_disk_recovers() {
    for seed in seeds(4) {
        let mut fixture = start_cluster(seed, 3, "replica.lag.time.max.ms=2000\n", 500);
        fixture.wait_for_acks(200);
        let leader = find_leader(&mut fixture, 0, 1);
        fixture.delay_flushes(leader, Duration::from_secs(4));
        fixture.run_for_secs(6);
        assert_eq!(count_led_partitions(&mut fixture, leader), 0, "seed {seed}");
        // Writes continue at full speed without the slow broker.
        fixture.wait_for_acks(500);
        fixture.delay_flushes(leader, Duration::ZERO);
        assert_fully_recovered(&mut fixture);
    }
}

#[test]
#[ignore = "slow"]
fn slow_leader_stays_leader_if_no_replica_can_replace_it() {
    for seed in seeds(4) {
        let mut fixture = start_cluster(seed, 3, "replica.lag.time.max.ms=2000\n", 500);
        fixture.wait_for_acks(200);
        let leader = find_leader(&mut fixture, 0, 1);
        let follower = (leader + 1) % 3;
        fixture.cluster.crash(follower, Crash::Process);
        fixture.run_for_secs(10);
        let leader = find_leader(&mut fixture, leader, 1);
        fixture.delay_flushes(leader, Duration::from_secs(4));
        fixture.run_for_secs(10);
        assert_eq!(find_leader(&mut fixture, leader, 1), leader, "seed {seed}");
        fixture.delay_flushes(leader, Duration::ZERO);
        fixture.start_node(follower);
        assert_fully_recovered(&mut fixture);
    }
}
