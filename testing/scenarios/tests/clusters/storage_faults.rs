//! Corrupt, full, slow and restored disks in a replicated cluster.
//!
//! `SEEDS=200 cargo test -p highwater-scenarios --test clusters
//! storage_faults` runs more histories, and `SEED=17` runs a single one. `RUST_LOG=warn` shows the
//! nodes' logs.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::test_client::{
    delete_topic_request, send_request, single_batch_fetch, try_create_topic,
};
use environment::Disk;
use environment_sim::{Crash, DiskDelay, NetworkSettings, SimulationSettings};
use protocol::ErrorCode;
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::metadata::response::MetadataResponsePartition;
use records::Batch;
use simulator::checkers::{self, Logs};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings};

const TIMEOUT: Duration = Duration::from_secs(60);
const TOPIC: &str = "events";
const PARTITIONS: i32 = 3;

fn seeds(default_count: u64) -> Range<u64> {
    let number = |name| {
        std::env::var(name)
            .ok()
            .and_then(|text: String| text.parse().ok())
    };
    match (number("SEED"), number("SEEDS")) {
        (Some(one), _) => one..one + 1,
        (None, count) => 0..count.unwrap_or(default_count),
    }
}

struct Fixture {
    seed: u64,
    nodes: usize,
    cluster: Cluster,
    workload: Arc<Workload>,
}

impl Fixture {
    fn start(seed: u64, nodes: usize, properties: &str, padding_bytes_max: u64) -> Self {
        simulator::logging::install(None);
        let simulation = SimulationSettings {
            seed,
            network: NetworkSettings::default(),
            keeps_trace: true,
            ..SimulationSettings::default()
        };
        let mut cluster = Cluster::new(&ClusterSettings {
            nodes,
            properties: properties.into(),
            simulation,
        });
        for member in 0..nodes {
            cluster.start(member).expect("the node starts");
        }
        let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        let min_isr = if nodes == 1 { "1" } else { "2" };
        let configs = [("flush.messages", "1"), ("min.insync.replicas", min_isr)];
        let workload = cluster.start_workload(WorkloadSettings {
            topic: TOPIC.into(),
            partitions: PARTITIONS,
            replication_factor: i16::try_from(nodes).expect("a small number"),
            configs: configs.iter().map(to_owned).collect(),
            padding_bytes_max,
            ..WorkloadSettings::default()
        });
        Self {
            seed,
            nodes,
            cluster,
            workload,
        }
    }

    fn wait_for_acks(&mut self, records: usize) {
        let target = self.workload.acknowledged() + records;
        let workload = self.workload.clone();
        let has_progressed = self
            .cluster
            .simulation
            .run_until(TIMEOUT, |_| workload.acknowledged() >= target);
        let errors = workload.summary().errors;
        assert!(has_progressed, "seed {}: stuck, {errors:?}", self.seed);
    }

    fn random_below(&mut self, bound: u64) -> u64 {
        self.cluster.simulation.random().below(bound)
    }

    fn disk(&self, member: usize) -> &environment_sim::SimDisk {
        self.cluster.simulation.disk(self.cluster.process(member))
    }

    /// Waits until a segment has more than five batches, and returns them. The wait is needed
    /// because writes to a partition start only once its leader is unfenced.
    fn wait_for_batches(&mut self, member: usize, path: &Path) -> Vec<Batch> {
        for _ in 0..100 {
            let content = self.disk(member).read(path).unwrap_or_default();
            let batches: Vec<Batch> = Batch::split_lenient(content.into()).flatten().collect();
            if batches.len() > 5 {
                return batches;
            }
            self.wait_for_acks(20);
        }
        panic!("seed {}: {} stays empty", self.seed, path.display());
    }

    /// Flips a bit in one of a replica's batches, other than its first or last. Returns the offsets
    /// of that batch.
    fn corrupt_batch(&mut self, member: usize, partition: i32) -> Range<i64> {
        let path = PathBuf::from(format!(
            "/data/{TOPIC}-{partition}/00000000000000000000.log"
        ));
        let batches = self.wait_for_batches(member, &path);
        let chosen = 1 + usize::try_from(self.random_below(batches.len() as u64 - 2))
            .expect("a small number");
        let before: usize = batches
            .iter()
            .take(chosen)
            .map(|batch| batch.bytes().len())
            .sum();
        let at = before as u64 + self.random_below(batches[chosen].bytes().len() as u64);
        let bit = u8::try_from(self.random_below(8)).expect("a small number");
        let flipped = self.disk(member).flip_bit(&path, at, bit);
        flipped.expect("the byte exists");
        let header = batches[chosen].header();
        header.base_offset.0..header.next_offset().0
    }

    /// Returns the topic's partitions from the Metadata response of node `via`.
    fn partitions(&mut self, via: usize) -> Vec<MetadataResponsePartition> {
        let request = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let metadata = send_request(&mut self.cluster, via, 12, &request);
        let mut topics = metadata.topics.into_iter();
        let topic = topics.find(|topic| topic.name.as_deref() == Some(TOPIC));
        topic.map(|topic| topic.partitions).unwrap_or_default()
    }

    fn leader(&mut self, via: usize, partition: i32) -> usize {
        for _ in 0..100 {
            let partitions = self.partitions(via);
            let mut partitions = partitions.iter();
            let entry = partitions.find(|entry| entry.partition_index == partition);
            if let Some(leader) = entry.and_then(|entry| usize::try_from(entry.leader_id).ok()) {
                return leader - 1;
            }
            self.cluster.simulation.run_for(Duration::from_millis(50));
        }
        panic!("seed {}: the partition has no leader", self.seed);
    }

    /// Returns how many partitions `member` leads, according to another node.
    fn count_led_partitions(&mut self, member: usize) -> usize {
        let via = (member + 1) % self.nodes;
        let partitions = self.partitions(via);
        let leads =
            |entry: &&MetadataResponsePartition| usize::try_from(entry.leader_id) == Ok(member + 1);
        partitions.iter().filter(leads).count()
    }

    fn slow_down_flushes(&mut self, member: usize, flush: Duration) {
        let process = self.cluster.process(member);
        let operation = Duration::ZERO;
        let delay = DiskDelay { operation, flush };
        self.cluster.simulation.set_disk_delay(process, delay);
    }

    fn logs(&self) -> Logs {
        let mut logs = Logs::new();
        for member in 0..self.nodes {
            for partition in 0..PARTITIONS {
                let log = self.cluster.log_on_disk(member, TOPIC, partition);
                logs.insert(
                    (partition, member),
                    log.expect("a readable disk").unwrap_or_default(),
                );
            }
        }
        logs
    }

    /// Reads all records back, waits until all replicas are complete and intact, and checks the
    /// invariants.
    fn assert_fully_recovered(mut self) {
        // The CRC does not cover the base offset, so consumers may see wrong offsets until the
        // scrubber has checked the batch.
        self.cluster.simulation.run_for(Duration::from_secs(6));
        self.workload.read_back();
        let workload = self.workload.clone();
        let read = self
            .cluster
            .simulation
            .run_until(TIMEOUT * 2, |_| workload.has_read_all());
        let observed = workload.summary();
        assert!(
            read,
            "seed {}: the consumer did not reach the log end, {:?}",
            self.seed, observed.errors
        );
        let mut violations = Vec::new();
        for _ in 0..120 {
            self.cluster.simulation.run_for(Duration::from_secs(1));
            violations = checkers::replicas_agree(&self.logs(), &workload.high_watermarks());
            violations.extend(find_corrupt_logs(&self.logs()));
            if violations.is_empty() {
                break;
            }
        }
        violations.extend(checkers::check_workload(&observed));
        assert_eq!(violations, [""; 0], "seed {}", self.seed);
    }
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
fn corruption_is_repaired_from_another_replica_under_load() {
    for seed in seeds(15) {
        let mut fixture = Fixture::start(seed, 3, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        for _ in 0..3 {
            let member = usize::try_from(fixture.random_below(3)).expect("a small number");
            let partition = i32::try_from(fixture.random_below(PARTITIONS.unsigned_abs().into()))
                .expect("a small number");
            fixture.corrupt_batch(member, partition);
            fixture.wait_for_acks(50);
        }
        fixture.assert_fully_recovered();
    }
}

#[test]
fn corrupt_leader_transfers_leadership_before_repair() {
    for seed in seeds(6) {
        let mut fixture = Fixture::start(seed, 3, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        let leader = fixture.leader(0, 1);
        fixture.corrupt_batch(leader, 1);
        let mut handed_over = false;
        for _ in 0..100 {
            fixture
                .cluster
                .simulation
                .run_for(Duration::from_millis(100));
            handed_over |= fixture.leader(0, 1) != leader;
        }
        assert!(handed_over, "seed {seed}");
        assert!(find_corrupt_logs(&fixture.logs()).is_empty(), "seed {seed}");
        // The repaired replica is online and back in the ISR.
        for partition in fixture.partitions(0) {
            assert_eq!(
                (partition.isr_nodes.len(), partition.offline_replicas.len()),
                (3, 0),
                "seed {seed}"
            );
        }
        fixture.assert_fully_recovered();
    }
}

#[test]
fn corruption_found_at_startup_is_repaired() {
    for seed in seeds(6) {
        let mut fixture = Fixture::start(seed, 3, "", 500);
        fixture.wait_for_acks(200);
        let member = usize::try_from(fixture.random_below(3)).expect("a small number");
        // Recovery scans the data after the last checkpointed recovery point.
        fixture.cluster.simulation.run_for(Duration::from_secs(6));
        fixture.cluster.crash(member, Crash::Machine);
        fixture.corrupt_batch(member, 0);
        fixture.wait_for_acks(50);
        fixture
            .cluster
            .start(member)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        fixture.wait_for_acks(50);
        fixture.assert_fully_recovered();
    }
}

#[test]
fn sole_replica_fails_only_reads_of_corrupt_offsets() {
    for seed in seeds(6) {
        let mut fixture = Fixture::start(seed, 1, FAST_SCRUB, 500);
        fixture.wait_for_acks(200);
        let corrupt = fixture.corrupt_batch(0, 1);
        fixture.cluster.simulation.run_for(Duration::from_secs(8));
        let fetch = |fixture: &mut Fixture, offset: i64| {
            let mut response = send_request(
                &mut fixture.cluster,
                0,
                12,
                &single_batch_fetch(TOPIC, 1, offset),
            );
            let data = response.responses.remove(0).partitions.remove(0);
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
        assert!(fixture.cluster.stop(0, TIMEOUT));
        fixture.cluster.start(0).expect("the node starts");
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
        let mut fixture = Fixture::start(seed, 1, "highwater.disk.reserve.bytes=100000\n", 3000);
        fixture.wait_for_acks(3000);
        let disk = fixture.disk(0).clone();
        let space = 150_000;
        disk.set_free_space(space);
        fixture.cluster.simulation.run_for(Duration::from_secs(20));
        let errors = fixture.workload.summary().errors;
        assert!(
            errors.keys().any(|error| error.contains("Storage")),
            "{errors:?}"
        );
        assert_eq!(
            fixture
                .cluster
                .simulation
                .exited(fixture.cluster.process(0)),
            None
        );
        let free_bytes = disk
            .usage(Path::new("/data"))
            .expect("disk usage is available")
            .available;
        assert!(
            (60_000..space).contains(&free_bytes),
            "seed {seed}: {free_bytes} bytes are left of the reserve"
        );
        // Metadata changes, including topic deletion, still succeed.
        let error_code = try_create_topic(&mut fixture.cluster, 0, "other");
        assert_eq!(error_code, 0);
        let deleted = send_request(&mut fixture.cluster, 0, 6, &delete_topic_request("other"));
        assert_eq!(deleted.responses[0].error_code, 0);
        disk.set_free_space(1 << 30);
        fixture.wait_for_acks(100);
        fixture.assert_fully_recovered();
    }
}

/// The other voters keep committing, and the voter with the full disk catches up once it has space.
#[test]
fn voter_with_full_disk_keeps_running_and_catches_up() {
    for seed in seeds(4) {
        let mut fixture = Fixture::start(seed, 3, "", 100);
        fixture.wait_for_acks(100);
        let is_active = |member: &usize| {
            let controller = fixture.cluster.controller(*member);
            controller.is_some_and(|it| it.is_active())
        };
        let active = (0..3).find(is_active).expect("an active controller");
        let full = (active + 1) % 3;
        fixture.disk(full).set_free_space(0);
        let error_code = try_create_topic(&mut fixture.cluster, active, "other");
        assert_eq!(error_code, 0, "seed {seed}");
        fixture.cluster.simulation.run_for(Duration::from_secs(5));
        let process = fixture.cluster.process(full);
        assert_eq!(
            fixture.cluster.simulation.exited(process),
            None,
            "seed {seed}"
        );

        fixture.disk(full).set_free_space(1 << 30);
        fixture.wait_for_acks(100);
        let is_caught_up = |cluster: &Cluster| {
            let newest = cluster.controller(active).map(|it| it.position());
            cluster.controller(full).map(|it| it.position()) == newest
        };
        fixture.cluster.simulation.run_for(Duration::from_secs(2));
        assert!(is_caught_up(&fixture.cluster), "seed {seed}");
        fixture.assert_fully_recovered();
    }
}

#[test]
fn broker_restored_from_old_backup_does_not_lead_until_caught_up() {
    for seed in seeds(6) {
        let mut fixture = Fixture::start(seed, 3, "", 500);
        fixture.wait_for_acks(100);
        let copy = fixture.disk(2).copy();
        fixture.wait_for_acks(100);
        fixture.cluster.crash(2, Crash::Machine);
        let process = fixture.cluster.process(2);
        fixture.cluster.simulation.restore_disk(process, &copy);
        fixture.wait_for_acks(30);
        fixture
            .cluster
            .start(2)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        let victim = usize::try_from(fixture.random_below(2)).expect("a small number");
        fixture.wait_for_acks(50);
        fixture.cluster.crash(victim, Crash::Process);
        fixture.wait_for_acks(50);
        fixture
            .cluster
            .start(victim)
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        fixture.assert_fully_recovered();
    }
}

#[test]
fn clock_jumping_years_ahead_and_back_loses_no_records() {
    let years = 6 * 365 * 24 * 3600 * 1000;
    for seed in seeds(3) {
        let properties = "log.retention.check.interval.ms=1000\nlog.segment.bytes=1048576\n";
        let mut fixture = Fixture::start(seed, 1, properties, 3000);
        fixture.wait_for_acks(2000);
        let process = fixture.cluster.process(0);
        for error in [years, 0, years] {
            fixture.cluster.simulation.set_wall_error_ms(process, error);
            fixture.cluster.simulation.run_for(Duration::from_secs(10));
        }
        fixture.cluster.simulation.set_wall_error_ms(process, 0);
        fixture.assert_fully_recovered();
    }
}

#[test]
fn leader_with_slow_disk_steps_down_until_disk_recovers() {
    for seed in seeds(4) {
        let mut fixture = Fixture::start(seed, 3, "replica.lag.time.max.ms=2000\n", 500);
        fixture.wait_for_acks(200);
        let leader = fixture.leader(0, 1);
        fixture.slow_down_flushes(leader, Duration::from_secs(4));
        fixture.cluster.simulation.run_for(Duration::from_secs(6));
        assert_eq!(fixture.count_led_partitions(leader), 0, "seed {seed}");
        // Writes continue at full speed without the slow broker.
        fixture.wait_for_acks(500);
        fixture.slow_down_flushes(leader, Duration::ZERO);
        fixture.assert_fully_recovered();
    }
}

#[test]
fn slow_leader_stays_leader_if_no_replica_can_replace_it() {
    for seed in seeds(4) {
        let mut fixture = Fixture::start(seed, 3, "replica.lag.time.max.ms=2000\n", 500);
        fixture.wait_for_acks(200);
        let leader = fixture.leader(0, 1);
        let follower = (leader + 1) % 3;
        fixture.cluster.crash(follower, Crash::Process);
        fixture.cluster.simulation.run_for(Duration::from_secs(10));
        let leader = fixture.leader(leader, 1);
        fixture.slow_down_flushes(leader, Duration::from_secs(4));
        fixture.cluster.simulation.run_for(Duration::from_secs(10));
        assert_eq!(fixture.leader(leader, 1), leader, "seed {seed}");
        fixture.slow_down_flushes(leader, Duration::ZERO);
        fixture.cluster.start(follower).expect("the node restarts");
        fixture.assert_fully_recovered();
    }
}
