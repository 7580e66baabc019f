//! Replicas of a compacted topic serve the same keys after an absence, corruption or a restore.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use codec::{Piece, Records};
use environment::{Disk, OpenMode};
use environment_sim::{Crash, SimDisk, SimulationSettings};
use metadata::{Image, PartitionRegistration};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, BatchBuilder};
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset, PartitionIndex, Timestamp};

use crate::asking::ask;
use crate::story::member;

const TOPIC: &str = "users";
const WALL_START_MS: i64 = 1_767_225_600_000;
const LIMIT: Duration = Duration::from_secs(60);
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

fn marker() -> PathBuf {
    directory().join("incomplete-copy")
}

impl Fixture {
    fn new(configs: &[(&str, &str)]) -> Self {
        Self::with_replicas(&[1, 2, 3], configs)
    }

    fn with_replicas(replicas: &[i32], configs: &[(&str, &str)]) -> Self {
        let simulation = SimulationSettings::default();
        let mut cluster = Cluster::new(&ClusterSettings {
            nodes: 3,
            properties: PROPERTIES.into(),
            simulation,
        });
        for member in 0..3 {
            cluster.start(member).expect("the node starts");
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
                    broker_ids: replicas.to_vec(),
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

    fn image(&self) -> Image {
        let mut controllers = (0..3).filter_map(|member| self.cluster.controller(member));
        controllers
            .find(|it| it.is_active())
            .expect("an active controller")
            .image()
    }

    /// Whether the controller has the replica in a directory from which it cannot lead.
    fn is_blocked(&self, member: usize) -> bool {
        let (image, id) = (self.image(), BrokerId(member as i32 + 1));
        let directory = self.partition().directory(id).expect("a replica");
        !image
            .broker(id)
            .expect("a registered broker")
            .has_online_directory(directory)
    }

    fn set_policy(&mut self, policy: &str) {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 2,
                resource_name: TOPIC.into(),
                configs: vec![AlterableConfig {
                    name: "cleanup.policy".into(),
                    config_operation: 0,
                    value: Some(policy.into()),
                }],
            }],
            validate_only: false,
        };
        let response = ask(&mut self.cluster, 0, 1, &request);
        assert_eq!(response.responses[0].error_code, 0);
        self.run(1);
    }

    fn delete_records(&mut self, offset: i64) {
        let request = DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: TOPIC.into(),
                partitions: vec![DeleteRecordsPartition {
                    partition_index: 0,
                    offset,
                }],
            }],
            timeout_ms: 5000,
        };
        let response = ask(&mut self.cluster, 0, 2, &request);
        assert_eq!(response.topics[0].partitions[0].error_code, 0);
    }

    /// Starts the follower without its first segment, and runs until it has emptied its log.
    fn begin_copy(&mut self) {
        self.put("first", Some("1"));
        self.churn();
        self.lose_first_segment(FOLLOWER);
        self.cluster.start(FOLLOWER).expect("the node starts");
        let (disk, simulation) = (self.disk(FOLLOWER), &mut self.cluster.simulation);
        assert!(simulation.run_until(LIMIT, |_| disk.exists(&marker())));
    }

    fn partition(&self) -> PartitionRegistration {
        let image = self.image();
        let topic = image.topic(TOPIC).expect("the topic exists");
        (**topic
            .partition(PartitionIndex(0))
            .expect("the partition exists"))
        .clone()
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
        let entries = disk
            .list(&directory())
            .expect("the directory exists")
            .into_iter();
        let paths = entries.map(|entry| directory().join(entry.name));
        paths
            .map(|path| (path.clone(), disk.read(&path).expect("a readable file")))
            .collect()
    }

    fn write_file(&self, member: usize, path: &Path, content: &[u8]) {
        let file = self
            .disk(member)
            .open(path, OpenMode::Truncate)
            .expect("the file opens");
        file.write_all_at(&[content], 0)
            .expect("the write succeeds");
        file.sync_data().expect("the flush succeeds");
    }

    /// The newest stored record of each key, including tombstones.
    fn stored(&self, member: usize) -> Table {
        let mut table = Table::new();
        let files = self.files(member).into_iter();
        for (_, content) in files.filter(|(path, _)| path.extension().unwrap_or_default() == "log")
        {
            for batch in Batch::split_lenient(content.into()) {
                let batch = batch.expect("a valid batch");
                batch.verify_crc().expect("a valid checksum");
                for record in batch.records(1 << 20).expect("valid records") {
                    let record = record.expect("a valid record");
                    table.insert(record.key.expect("a key"), record.value);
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
        self.cluster.start(member).expect("the node starts");
        self.run(20);
    }

    fn assert_replicas_serve(&self, keys: &[&str]) {
        let partition = self.partition();
        let replicas = &partition.replicas;
        assert_eq!(partition.in_sync.len(), replicas.len(), "{partition:?}");
        for member in replicas.iter().copied().map(member) {
            assert!(!self.is_blocked(member), "node {member}");
            assert_eq!(self.live_keys(member), keys, "node {member}");
        }
    }

    /// Removes the segment at offset 0 as the compaction race of release 0.2.0 did.
    fn lose_first_segment(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Process);
        let first = directory().join("00000000000000000000.log");
        self.disk(member)
            .remove_file(&first)
            .expect("the segment exists");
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
    fixture.begin_copy();
    fixture.kill(FOLLOWER);
    fixture.cluster.start(FOLLOWER).unwrap();
    let deadline = fixture.cluster.simulation.now() + LIMIT;
    while fixture.disk(FOLLOWER).exists(&marker()) {
        assert!(fixture.is_blocked(FOLLOWER));
        assert!(fixture.cluster.simulation.now() < deadline);
        fixture.cluster.simulation.run_for(Duration::from_millis(1));
    }
    fixture.run(5);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn leader_that_crashes_during_a_copy_leads_again() {
    let mut fixture = Fixture::with_replicas(&[1, 3], &[("min.insync.replicas", "2")]);
    fixture.begin_copy();
    fixture.cluster.crash(0, Crash::Machine);
    fixture.run(15);
    fixture.start(0);
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn returning_follower_keeps_its_log_if_only_the_leader_has_another() {
    let mut fixture = Fixture::with_replicas(
        &[1, 3],
        &[("delete.retention.ms", "500"), ("min.insync.replicas", "1")],
    );
    fixture.put("first", Some("1"));
    fixture.kill(FOLLOWER);
    fixture.churn();
    fixture.cluster.start(FOLLOWER).unwrap();
    let (disk, simulation) = (fixture.disk(FOLLOWER), &mut fixture.cluster.simulation);
    assert!(!simulation.run_until(LIMIT / 3, |_| disk.exists(&marker())));
    fixture.assert_replicas_serve(&["busy", "first"]);
}

#[test]
fn records_deleted_before_the_policy_became_compact_stay_deleted() {
    let mut fixture = Fixture::new(&[("min.compaction.lag.ms", "600000")]);
    fixture.set_policy("delete");
    for key in ["a", "b", "c"] {
        fixture.put(key, Some("1"));
    }
    fixture.kill(FOLLOWER);
    fixture.delete_records(2);
    fixture.set_policy("compact");
    fixture.start(FOLLOWER);
    fixture.assert_replicas_serve(&["c"]);
}

#[test]
fn records_purged_from_a_compacted_topic_are_not_copied_back() {
    let mut fixture = Fixture::with_replicas(&[1, 3], &[("min.insync.replicas", "1")]);
    fixture.put("purged", Some("1"));
    fixture.churn();
    fixture.kill(FOLLOWER);
    fixture.set_policy("delete");
    fixture.delete_records(10);
    fixture.set_policy("compact");
    fixture.start(FOLLOWER);
    fixture.kill(0);
    fixture.start(0);
    let replicas = fixture.cluster.broker(0).unwrap().replica_views();
    assert_eq!(replicas[0].log_start, Offset(10));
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
