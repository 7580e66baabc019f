//! A fixture with a single partition whose files tests can read and modify. The topic is compacted
//! unless the test overrides `cleanup.policy`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use codec::{Piece, Records};
use environment::{Disk, OpenMode};
use environment_sim::{Crash, SimDisk, SimulationSettings};
use metadata::{Image, PartitionRegistration};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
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

use crate::test_client::send_request;
use crate::workload_fixture::member_index;

const TOPIC: &str = "users";
const WALL_START_MS: i64 = 1_767_225_600_000;
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const FOLLOWER: usize = 2;
const PROPERTIES: &str = "log.cleaner.backoff.ms=100\nlog.initial.task.delay.ms=100\n";
const EAGER_COMPACTION: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "100"),
    ("min.cleanable.dirty.ratio", "0"),
    ("flush.messages", "1"),
];

pub(crate) type KeyValues = BTreeMap<Bytes, Option<Bytes>>;

pub(crate) struct Fixture {
    pub(crate) cluster: Cluster,
}

pub(crate) fn partition_dir() -> PathBuf {
    Path::new("/data").join(format!("{TOPIC}-0"))
}

pub(crate) fn incomplete_copy_marker() -> PathBuf {
    partition_dir().join("incomplete-copy")
}

impl Fixture {
    pub(crate) fn new(configs: &[(&str, &str)]) -> Self {
        Self::with_replicas(&[1, 2, 3], configs)
    }

    pub(crate) fn with_replicas(replicas: &[i32], configs: &[(&str, &str)]) -> Self {
        let simulation = SimulationSettings::default();
        let cluster = Cluster::new(&ClusterSettings {
            nodes: 3,
            properties: PROPERTIES.into(),
            simulation,
        });
        Self::in_cluster(cluster, replicas, configs)
    }

    /// Starts the three nodes of `cluster` and creates the topic.
    pub(crate) fn in_cluster(
        mut cluster: Cluster,
        replicas: &[i32],
        configs: &[(&str, &str)],
    ) -> Self {
        for member in 0..3 {
            cluster.start(member).expect("the node starts");
        }
        cluster.simulation.run_for(Duration::from_secs(10));
        let config = |(name, value): (&&str, &&str)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        };
        let settings: BTreeMap<_, _> = EAGER_COMPACTION.iter().chain(configs).copied().collect();
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: TOPIC.into(),
                num_partitions: -1,
                replication_factor: -1,
                assignments: vec![CreatableReplicaAssignment {
                    partition_index: 0,
                    broker_ids: replicas.to_vec(),
                }],
                configs: settings.iter().map(config).collect(),
            }],
            timeout_ms: 5000,
            ..CreateTopicsRequest::default()
        };
        assert_eq!(
            send_request(&mut cluster, 0, 7, &request).topics[0].error_code,
            0
        );
        cluster.simulation.run_for(Duration::from_secs(1));
        Self { cluster }
    }

    pub(crate) fn run_for_secs(&mut self, seconds: u64) {
        let duration = Duration::from_secs(seconds);
        self.cluster.simulation.run_for(duration);
    }

    pub(crate) fn image(&self) -> Image {
        let mut controllers = (0..3).filter_map(|member| self.cluster.controller(member));
        controllers
            .find(|it| it.is_active())
            .expect("an active controller")
            .image()
    }

    /// Returns whether the controller considers the replica's directory offline, which makes the
    /// replica unelectable.
    pub(crate) fn is_unelectable(&self, member: usize) -> bool {
        let (image, id) = (self.image(), BrokerId(member as i32 + 1));
        let directory = self.partition().directory(id).expect("a replica");
        !image
            .broker(id)
            .expect("a registered broker")
            .has_online_directory(directory)
    }

    pub(crate) fn set_cleanup_policy(&mut self, policy: &str) {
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
        let response = send_request(&mut self.cluster, 0, 1, &request);
        assert_eq!(response.responses[0].error_code, 0);
        self.run_for_secs(1);
    }

    pub(crate) fn delete_records(&mut self, offset: i64) {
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
        let leader = member_index(self.partition().leader);
        let response = send_request(&mut self.cluster, leader, 2, &request);
        assert_eq!(response.topics[0].partitions[0].error_code, 0);
    }

    pub(crate) fn reassign(&mut self, replicas: &[i32]) {
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: 5000,
            topics: vec![ReassignableTopic {
                name: TOPIC.into(),
                partitions: vec![ReassignablePartition {
                    partition_index: 0,
                    replicas: Some(replicas.to_vec()),
                }],
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let response = send_request(&mut self.cluster, 0, 0, &request);
        assert_eq!(response.responses[0].partitions[0].error_code, 0);
    }

    /// Restarts the follower without its first segment, and runs until it has cleared its log to
    /// rebuild it.
    pub(crate) fn start_follower_rebuild(&mut self) {
        self.put("first", Some("1"));
        self.write_filler_records();
        self.lose_first_segment(FOLLOWER);
        self.cluster.start(FOLLOWER).expect("the node starts");
        let (disk, simulation) = (self.disk(FOLLOWER), &mut self.cluster.simulation);
        assert!(simulation.run_until(TIMEOUT, |_| disk.exists(&incomplete_copy_marker())));
    }

    pub(crate) fn partition(&self) -> PartitionRegistration {
        let image = self.image();
        let topic = image.topic(TOPIC).expect("the topic exists");
        (**topic
            .partition(PartitionIndex(0))
            .expect("the partition exists"))
        .clone()
    }

    /// Writes one record, and waits long enough that the next record starts a new segment.
    pub(crate) fn put(&mut self, key: &str, value: Option<&str>) {
        assert_eq!(self.try_put(key, value), 0);
    }

    /// Like [`Self::put`], but returns the error code.
    pub(crate) fn try_put(&mut self, key: &str, value: Option<&str>) -> i16 {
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
        let leader = member_index(self.partition().leader);
        let response = send_request(&mut self.cluster, leader, 9, &request);
        self.cluster.simulation.run_for(Duration::from_millis(300));
        response.responses[0].partition_responses[0].error_code
    }

    pub(crate) fn write_filler_records(&mut self) {
        for number in 0..10 {
            self.put("busy", Some(&number.to_string()));
        }
    }

    pub(crate) fn disk(&self, member: usize) -> SimDisk {
        let process = self.cluster.process(member);
        self.cluster.simulation.disk(process).clone()
    }

    pub(crate) fn files(&self, member: usize) -> BTreeMap<PathBuf, Vec<u8>> {
        let disk = self.disk(member);
        let entries = disk
            .list(&partition_dir())
            .expect("the directory exists")
            .into_iter();
        let paths = entries.map(|entry| partition_dir().join(entry.name));
        paths
            .map(|path| (path.clone(), disk.read(&path).expect("a readable file")))
            .collect()
    }

    pub(crate) fn write_file(&self, member: usize, path: &Path, content: &[u8]) {
        let file = self
            .disk(member)
            .open(path, OpenMode::Truncate)
            .expect("the file opens");
        file.write_all_at(&[content], 0)
            .expect("the write succeeds");
        file.sync_data().expect("the flush succeeds");
    }

    /// Returns the latest stored value of each key, including tombstones.
    pub(crate) fn stored_values(&self, member: usize) -> KeyValues {
        let mut table = KeyValues::new();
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

    pub(crate) fn live_keys(&self, member: usize) -> Vec<Bytes> {
        let stored = self.stored_values(member).into_iter();
        stored
            .filter_map(|(key, value)| value.map(|_| key))
            .collect()
    }

    pub(crate) fn kill(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Process);
        self.run_for_secs(15);
    }

    pub(crate) fn start(&mut self, member: usize) {
        self.cluster.start(member).expect("the node starts");
        self.run_for_secs(20);
    }

    pub(crate) fn restart_with(&mut self, member: usize, properties: &str) {
        self.kill(member);
        self.cluster.configure(member, properties);
        self.start(member);
    }

    pub(crate) fn corrupt_segment(&self, member: usize, base: i64) {
        let path = partition_dir().join(format!("{base:020}.log"));
        let mut content = self.disk(member).read(&path).expect("the segment exists");
        *content.last_mut().expect("the segment has records") ^= 1;
        self.write_file(member, &path, &content);
    }

    pub(crate) fn assert_replicas_serve(&self, keys: &[&str]) {
        let partition = self.partition();
        let replicas = &partition.replicas;
        assert_eq!(partition.in_sync.len(), replicas.len(), "{partition:?}");
        for member in replicas.iter().copied().map(member_index) {
            assert!(!self.is_unelectable(member), "node {member}");
            assert_eq!(self.live_keys(member), keys, "node {member}");
        }
    }

    /// Silently deletes the files of the segment at offset 0, as a compaction race in release 0.2.0
    /// did.
    pub(crate) fn lose_first_segment(&mut self, member: usize) {
        self.cluster.crash(member, Crash::Process);
        for suffix in ["log", "index", "timeindex"] {
            let path = partition_dir().join(format!("{:020}.{suffix}", 0));
            let removed = self.disk(member).remove_file(&path);
            removed.expect("the file exists");
        }
    }
}
