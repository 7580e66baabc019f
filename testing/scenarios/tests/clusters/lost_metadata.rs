//! Lost or corrupt metadata must neither cause intact partitions to be deleted nor bootstrap a new
//! cluster.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskCopy, SimDisk, SimulationSettings};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, checkers};

const TIMEOUT: Duration = Duration::from_secs(60);
const DATA_DIR: &str = "/data";
const METADATA_DIR: &str = "/data/__cluster_metadata-0";
const TOPIC: &str = "events";

struct Fixture {
    nodes: usize,
    cluster: Cluster,
    workload: Arc<Workload>,
}

impl Fixture {
    fn start(seed: u64, nodes: usize, properties: &str) -> Self {
        let simulation = SimulationSettings {
            seed,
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
            partitions: 2,
            replication_factor: i16::try_from(nodes).expect("a small number"),
            configs: configs.iter().map(to_owned).collect(),
            ..WorkloadSettings::default()
        });
        let mut fixture = Self {
            nodes,
            cluster,
            workload,
        };
        fixture.wait_for_acks(100);
        fixture
    }

    fn disk(&self, member: usize) -> &SimDisk {
        self.cluster.simulation.disk(self.cluster.process(member))
    }

    fn wait_for_acks(&mut self, records: usize) {
        let target = self.workload.acknowledged() + records;
        let workload = self.workload.clone();
        let simulation = &mut self.cluster.simulation;
        let has_progressed = simulation.run_until(TIMEOUT, |_| workload.acknowledged() >= target);
        assert!(
            has_progressed,
            "stuck: {:?}",
            self.workload.summary().errors
        );
    }

    /// Returns the topic's segment files on a node, including those in stray directories.
    fn segments(&self, member: usize) -> BTreeMap<String, Vec<u8>> {
        let disk = self.disk(member);
        let all = disk.files_below(Path::new(DATA_DIR)).into_iter();
        let logs = all.filter(|path| path.contains(TOPIC) && path.ends_with(".log"));
        logs.map(|path| {
            let content = disk.read(Path::new(&path)).expect("it exists");
            (path, content)
        })
        .collect()
    }

    fn snapshots(&self, member: usize) -> Vec<String> {
        let mut files = self.disk(member).files_below(Path::new(METADATA_DIR));
        files.retain(|path| path.ends_with(".checkpoint"));
        files
    }

    fn lose_metadata(&self, member: usize) {
        let disk = self.disk(member);
        disk.remove_dir_all(Path::new(METADATA_DIR))
            .expect("it exists");
        disk.sync_dir(Path::new(DATA_DIR)).expect("flushed");
    }

    fn restore(&mut self, member: usize, copy: &DiskCopy) {
        let process = self.cluster.process(member);
        self.cluster.simulation.restore_disk(process, copy);
        self.cluster.start(member).expect("the node starts");
    }

    fn assert_no_records_lost(mut self) {
        self.wait_for_acks(50);
        self.workload.read_back();
        let workload = self.workload.clone();
        let simulation = &mut self.cluster.simulation;
        let read = simulation.run_until(TIMEOUT * 2, |_| workload.has_read_all());
        let observed = workload.summary();
        assert!(
            read,
            "the consumer did not reach the log end: {:?}",
            observed.errors
        );
        assert_eq!(checkers::check_workload(&observed), [""; 0]);
    }
}

#[test]
fn single_node_without_metadata_log_fails_to_start() {
    for seed in 0..4 {
        let mut fixture = Fixture::start(seed, 1, "");
        match seed % 2 {
            0 => assert!(fixture.cluster.stop(0, TIMEOUT)),
            _ => fixture.cluster.crash(0, Crash::Process),
        }
        let (copy, before) = (fixture.disk(0).copy(), fixture.segments(0));
        fixture.lose_metadata(0);
        let error = fixture.cluster.start(0).expect_err("startup fails");
        for word in [METADATA_DIR, TOPIC, "Restore"] {
            assert!(error.contains(word), "{error}");
        }
        assert_eq!(fixture.segments(0), before, "seed {seed}");
        fixture.restore(0, &copy);
        fixture.assert_no_records_lost();
    }
}

#[test]
fn directory_with_partitions_but_no_meta_properties_is_rejected() {
    let mut fixture = Fixture::start(1, 3, "");
    assert!(fixture.cluster.stop(1, TIMEOUT));
    let (path, before) = (
        Path::new(DATA_DIR).join("meta.properties"),
        fixture.segments(1),
    );
    let content = fixture.disk(1).read(&path).expect("it exists");
    fixture.disk(1).remove_file(&path).expect("removed");
    let error = fixture.cluster.start(1).expect_err("startup fails");
    for word in [DATA_DIR, "meta.properties", "restore"] {
        assert!(error.contains(word), "{error}");
    }
    assert_eq!(fixture.segments(1), before);
    let disk = fixture.disk(1);
    disk.write_atomically(&path, &content).expect("written");
    fixture.cluster.start(1).expect("the node starts");
    fixture.assert_no_records_lost();
}

#[test]
fn voters_that_lost_their_metadata_do_not_bootstrap_a_new_cluster() {
    for seed in 0..3 {
        let mut fixture = Fixture::start(seed, 3, "");
        let member = usize::try_from(seed).expect("a small number");
        fixture.cluster.crash(member, Crash::Process);
        fixture.lose_metadata(member);
        fixture.cluster.start(member).expect("the node restarts");
        fixture.wait_for_acks(100);
        fixture.cluster.simulation.run_for(Duration::from_secs(5));
        let files = fixture.disk(member).files_below(Path::new(METADATA_DIR));
        assert!(files.iter().any(|path| path.ends_with(".log")), "{files:?}");

        let mut before = Vec::new();
        for member in 0..fixture.nodes {
            fixture.cluster.crash(member, Crash::Process);
            before.push((fixture.disk(member).copy(), fixture.segments(member)));
            fixture.lose_metadata(member);
        }
        for member in 0..fixture.nodes {
            fixture.cluster.start(member).expect("the node restarts");
        }
        fixture.cluster.simulation.run_for(Duration::from_secs(30));
        for (member, (_, records)) in before.iter().enumerate() {
            assert_eq!(&fixture.segments(member), records, "seed {seed}");
            let controller = fixture.cluster.controller(member).expect("a running node");
            assert_eq!(controller.position().offset.0, -1, "seed {seed}");
        }
        for (member, (copy, _)) in before.iter().enumerate() {
            fixture.cluster.crash(member, Crash::Process);
            fixture.restore(member, copy);
        }
        fixture.assert_no_records_lost();
    }
}

#[test]
fn corrupt_metadata_log_is_detected_and_replaced_by_snapshot() {
    for (seed, nodes) in [(0, 1), (1, 1), (2, 3), (3, 3), (4, 3)] {
        let mut fixture = Fixture::start(seed, nodes, "highwater.scrub.interval.ms=4000\n");
        let member = usize::try_from(seed).expect("a small number") % nodes;
        let path = Path::new(METADATA_DIR).join("00000000000000000000.log");
        let length = fixture.disk(member).read(&path).expect("it exists").len();
        let at = fixture.cluster.simulation.random().below(length as u64 / 2);
        fixture
            .disk(member)
            .flip_bit(&path, at, 3)
            .expect("the byte exists");
        fixture.cluster.simulation.run_for(Duration::from_secs(10));
        assert_eq!(fixture.snapshots(member).len(), 1, "seed {seed}");
        fixture.cluster.crash(member, Crash::Process);
        let started = fixture.cluster.start(member);
        started.unwrap_or_else(|error| panic!("seed {seed}, byte {at}: {error}"));
        // The snapshot is scrubbed too.
        fixture.wait_for_acks(20);
        let snapshot = fixture.snapshots(member).pop().expect("a snapshot");
        let flipped = fixture.disk(member).flip_bit(Path::new(&snapshot), 200, 3);
        flipped.expect("the byte exists");
        fixture.cluster.simulation.run_for(Duration::from_secs(10));
        fixture.cluster.crash(member, Crash::Process);
        let started = fixture.cluster.start(member);
        started.unwrap_or_else(|error| panic!("seed {seed}, snapshot: {error}"));
        fixture.assert_no_records_lost();
    }
}
