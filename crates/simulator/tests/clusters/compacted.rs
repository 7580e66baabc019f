//! Replicas of a compacted topic serve the same keys after an absence, corruption or a restore.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use codec::{Piece, Records};
use environment::{Disk, OpenMode};
use environment_sim::{Crash, SimDisk, SimulationSettings};
use metadata::{LOST_DIRECTORY, PartitionRegistration};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, BatchBuilder};
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset, PartitionIndex, Timestamp};

use crate::asking::ask;
use crate::story::member;

const TOPIC: &str = "users";
const WALL_START_MS: i64 = 1_767_225_600_000;
const FOLLOWER: usize = 2;
const PROPERTIES: &str = "log.cleaner.backoff.ms=100\nlog.initial.task.delay.ms=100\n";
const EAGER: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "100"),
    ("min.cleanable.dirty.ratio", "0"),
    ("flush.messages", "1"),
];

type Table = BTreeMap<Bytes, Option<Bytes>>;

struct Fixture {
    cluster: Cluster,
}

fn directory() -> PathBuf {
    Path::new("/data").join(format!("{TOPIC}-0"))
}

impl Fixture {
    fn new(configs: &[(&str, &str)]) -> Self {
        let simulation = SimulationSettings::default();
        let mut cluster = Cluster::new(&ClusterSettings {
            nodes: 3,
            properties: PROPERTIES.into(),
            simulation,
        });
        for member in 0..3 {
            cluster.start(member).unwrap();
        }
        cluster.simulation.run_for(Duration::from_secs(10));
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        };
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: TOPIC.into(),
                num_partitions: -1,
                replication_factor: -1,
                assignments: vec![CreatableReplicaAssignment {
                    partition_index: 0,
                    broker_ids: vec![1, 2, 3],
                }],
                configs: EAGER.iter().chain(configs).map(config).collect(),
            }],
            timeout_ms: 5000,
            ..CreateTopicsRequest::default()
        };
        assert_eq!(ask(&mut cluster, 0, 7, &request).topics[0].error_code, 0);
        cluster.simulation.run_for(Duration::from_secs(1));
        Self { cluster }
    }

    fn run(&mut self, seconds: u64) {
        let duration = Duration::from_secs(seconds);
        self.cluster.simulation.run_for(duration);
    }

    fn partition(&self) -> PartitionRegistration {
        let mut controllers = (0..3).filter_map(|member| self.cluster.controller(member));
        let image = controllers.find(|it| it.is_active()).unwrap().image();
        let topic = image.topic(TOPIC).unwrap();
        (**topic.partition(PartitionIndex(0)).unwrap()).clone()
    }

    /// Writes one record, and lets enough time pass that the next one begins a segment.
    fn put(&mut self, key: &str, value: Option<&str>) {
        let elapsed = self.cluster.simulation.now().since(types::Instant(0));
        let time = Timestamp(WALL_START_MS + elapsed.as_millis() as i64);
        let mut batch = BatchBuilder::new(Offset::ZERO);
        batch.append(time, Some(key.as_bytes()), value.map(str::as_bytes), &[]);
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 5000,
            topic_data: vec![TopicProduceData {
                name: TOPIC.into(),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(Records {
                        pieces: vec![Piece::Bytes(batch.build())],
                    }),
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let leader = member(self.partition().leader);
        let response = ask(&mut self.cluster, leader, 9, &request);
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
        self.cluster.simulation.run_for(Duration::from_millis(300));
    }

    fn churn(&mut self) {
        for number in 0..10 {
            self.put("busy", Some(&number.to_string()));
        }
    }

    fn disk(&self, member: usize) -> SimDisk {
        let process = self.cluster.process(member);
        self.cluster.simulation.disk(process).clone()
    }

    fn files(&self, member: usize) -> BTreeMap<PathBuf, Vec<u8>> {
        let disk = self.disk(member);
        let entries = disk.list(&directory()).unwrap().into_iter();
        let paths = entries.map(|entry| directory().join(entry.name));
        paths
            .map(|path| (path.clone(), disk.read(&path).unwrap()))
            .collect()
    }

    fn write_file(&self, member: usize, path: &Path, content: &[u8]) {
        let file = self.disk(member).open(path, OpenMode::Truncate).unwrap();
        file.write_all_at(&[content], 0).unwrap();
        file.sync_data().unwrap();
    }

    /// The newest stored record of each key, including tombstones.
    fn stored(&self, member: usize) -> Table {
        let mut table = Table::new();
        let files = self.files(member).into_iter();
        for (_, content) in files.filter(|(path, _)| path.extension().unwrap_or_default() == "log")
        {
            for batch in Batch::split_lenient(content.into()) {
                let batch = batch.unwrap();
                batch.verify_crc().unwrap();
                for record in batch.records(1 << 20).unwrap() {
                    let record = record.unwrap();
                    table.insert(record.key.unwrap(), record.value);
                }
            }
        }
        table
    }

    fn live_keys(&self, member: usize) -> Vec<Bytes> {
        let stored = self.stored(member).into_iter();
        stored
            .filter_map(|(key, value)| value.map(|_| key))
            .collect()
    }

    fn kill(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Process);
        self.run(15);
    }

    fn start(&mut self, member: usize) {
        self.cluster.start(member).unwrap();
        self.run(20);
    }

    fn assert_replicas_serve(&self, keys: &[&str]) {
        let partition = self.partition();
        assert_eq!(partition.in_sync.len(), 3, "{partition:?}");
        assert!(!partition.directories.contains(&LOST_DIRECTORY));
        for member in 0..3 {
            assert_eq!(self.live_keys(member), keys, "node {member}");
        }
    }

    /// Removes the segment at offset 0 as the compaction race of release 0.2.0 did.
    fn lose_first_segment(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Process);
        let first = directory().join("00000000000000000000.log");
        self.disk(member).remove_file(&first).unwrap();
    }
}

#[test]
fn tombstone_is_kept_until_an_absent_replica_has_it() {
    let mut fixture = Fixture::new(&[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    fixture.kill(FOLLOWER);
    fixture.put("gone", None);
    fixture.churn();
    assert_eq!(fixture.stored(0).get(b"gone".as_slice()), Some(&None));
    fixture.start(FOLLOWER);
    fixture.churn();
    fixture.assert_replicas_serve(&["busy"]);
    assert!(!fixture.stored(0).contains_key(b"gone".as_slice()));
}

#[test]
fn replica_restored_from_before_an_expired_tombstone_is_copied_again() {
    let mut fixture = Fixture::new(&[("delete.retention.ms", "500")]);
    fixture.put("gone", Some("private"));
    fixture.put("kept", Some("1"));
    let backup = fixture.files(FOLLOWER);
    fixture.put("gone", None);
    fixture.churn();
    assert!(!fixture.stored(0).contains_key(b"gone".as_slice()));
    fixture.kill(FOLLOWER);
    let disk = fixture.disk(FOLLOWER);
    for path in fixture.files(FOLLOWER).keys() {
        disk.remove_file(path).unwrap();
    }
    for name in ["recovery-point", "replication", "cleaner"] {
        let _ = disk.remove_file(Path::new(&format!("/data/{name}-offset-checkpoint")));
    }
    for (path, content) in &backup {
        fixture.write_file(FOLLOWER, path, content);
    }
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["busy", "kept"]);
}

#[test]
fn corrupt_record_that_the_leader_compacted_away_is_replaced_by_a_new_copy() {
    let mut fixture = Fixture::new(&[("min.compaction.lag.ms", "5000")]);
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("old"));
    }
    fixture.kill(FOLLOWER);
    let path = directory().join("00000000000000000001.log");
    let mut content = fixture.files(FOLLOWER).remove(&path).unwrap();
    *content.last_mut().unwrap() ^= 1;
    fixture.write_file(FOLLOWER, &path, &content);
    fixture.put("b", Some("new"));
    fixture.churn();
    fixture.run(10);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["a", "b", "busy", "c"]);
}

#[test]
fn follower_that_lost_its_first_segment_is_copied_again() {
    let mut fixture = Fixture::new(&[]);
    fixture.put("first", Some("1"));
    fixture.churn();
    fixture.lose_first_segment(FOLLOWER);
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn emptied_replica_cannot_lead_until_it_has_caught_up_after_a_restart() {
    let mut fixture = Fixture::new(&[]);
    fixture.put("first", Some("1"));
    fixture.churn();
    fixture.lose_first_segment(FOLLOWER);
    let (disk, marker) = (fixture.disk(FOLLOWER), directory().join("incomplete-copy"));
    let limit = Duration::from_secs(60);
    fixture.cluster.start(FOLLOWER).unwrap();
    let simulation = &mut fixture.cluster.simulation;
    assert!(simulation.run_until(limit, |_| disk.exists(&marker)));
    fixture.kill(FOLLOWER);
    assert_eq!(fixture.partition().directories[FOLLOWER], LOST_DIRECTORY);
    fixture.cluster.start(FOLLOWER).unwrap();
    while disk.exists(&marker) {
        assert_eq!(fixture.partition().directories[FOLLOWER], LOST_DIRECTORY);
        assert!(fixture.cluster.simulation.now() < types::Instant(0) + 3 * limit);
        fixture.cluster.simulation.run_for(Duration::from_millis(1));
    }
    fixture.run(5);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn followers_keep_records_that_their_leader_lost() {
    let mut fixture = Fixture::new(&[]);
    fixture.put("first", Some("1"));
    fixture.churn();
    // Broker 1 is the last one in the ISR, so it leads again.
    for follower in [1, 2] {
        assert!(fixture.cluster.stop(follower, Duration::from_secs(60)));
        if follower == 1 {
            fixture.run(5);
        }
    }
    fixture.lose_first_segment(0);
    for member in 0..3 {
        fixture.cluster.start(member).unwrap();
    }
    fixture.run(30);
    assert_eq!(fixture.partition().leader, BrokerId(1));
    fixture.put("busy", Some("last"));
    fixture.kill(0);
    fixture.start(0);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn idle_partition_loses_a_deleted_value_and_its_tombstone() {
    let mut fixture = Fixture::new(&[
        ("max.compaction.lag.ms", "1000"),
        ("delete.retention.ms", "1000"),
    ]);
    fixture.put("user", Some("private"));
    fixture.put("user", None);
    fixture.run(10);
    for member in 0..3 {
        assert_eq!(fixture.stored(member), Table::new(), "node {member}");
    }
}
