//! One node with two log directories, and a topic whose only replica starts in the first.

use std::path::Path;
use std::time::Duration;

use codec::Records;
use environment::Disk;
use environment_sim::{DiskFault, DiskOperation, SimDisk, SimulationSettings};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::incremental_alter_configs::request::{
    AlterConfigsResource, AlterableConfig,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::{Batch, BatchBuilder};
use simulator::{Cluster, ClusterSettings};
use types::{BrokerId, Offset, PartitionIndex};

use crate::test_client::{
    PendingRequest, send_request, single_batch_fetch, start_request, try_create_topic,
};

pub(super) const TOPIC: &str = "moved";
pub(super) const FIRST: &str = "/disk1";
pub(super) const SECOND: &str = "/disk2";
pub(super) const VALUE_BYTES: usize = 1000;
pub(super) const PROPERTIES: &str = "log.dirs=/disk1,/disk2\nmetadata.log.dir=/data\n\
    log.segment.delete.delay.ms=100\nlog.initial.task.delay.ms=100\n\
    log.retention.check.interval.ms=500\n";

pub(super) fn request_move(
    cluster: &mut Cluster,
    member: usize,
    (topic, partition): (&str, i32),
    path: &str,
) -> i16 {
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: path.into(),
            topics: vec![AlterReplicaLogDirTopic {
                name: topic.into(),
                partitions: vec![partition],
            }],
        }],
    };
    send_request(cluster, member, 2, &request).results[0].partitions[0].error_code
}

/// Returns the paths of the partition directories and departure markers of a node.
pub(super) fn entries(disk: &SimDisk) -> Vec<String> {
    let mut paths = Vec::new();
    for directory in [FIRST, SECOND, "/disk3"] {
        for entry in disk.list(Path::new(directory)).unwrap_or_default() {
            if entry.is_dir || entry.name.starts_with(".highwater-moved") {
                paths.push(format!("{directory}/{}", entry.name));
            }
        }
    }
    paths
}

pub(super) struct Fixture {
    pub(super) cluster: Cluster,
    /// The offset and value of each acknowledged record.
    pub(super) acknowledged: Vec<(i64, u8)>,
    last_value: u8,
}

impl Fixture {
    /// Starts the node and writes `records` flushed records, each in its own segment.
    pub(super) fn new(records: usize, properties: &str) -> Self {
        let mut cluster = Cluster::new(&ClusterSettings {
            nodes: 1,
            properties: format!(
                "{PROPERTIES}log.flush.interval.messages=1\nlog.roll.ms=1\n{properties}"
            ),
            simulation: SimulationSettings::default(),
        });
        cluster.start(0).expect("the node starts");
        cluster.simulation.run_for(Duration::from_secs(3));
        assert_eq!(try_create_topic(&mut cluster, 0, TOPIC), 0);
        let mut fixture = Self {
            cluster,
            acknowledged: Vec::new(),
            last_value: 0,
        };
        fixture.wait_for("a leader", Self::is_leader);
        for _ in 0..records {
            assert_eq!(fixture.produce(), 0);
        }
        fixture
    }

    pub(super) fn disk(&self) -> SimDisk {
        self.cluster
            .simulation
            .disk(self.cluster.process(0))
            .clone()
    }

    pub(super) fn run_for(&mut self, milliseconds: u64) {
        self.cluster
            .simulation
            .run_for(Duration::from_millis(milliseconds));
    }

    pub(super) fn wait_for(&mut self, what: &str, condition: impl Fn(&Self) -> bool) {
        for _ in 0..1200 {
            if condition(self) {
                return;
            }
            self.run_for(50);
        }
        panic!("timed out waiting for {what}: {:?}", entries(&self.disk()));
    }

    pub(super) fn is_leader(&self) -> bool {
        let views = self.cluster.broker(0).expect("it runs").replica_views();
        views.iter().any(|view| view.isr_if_leader.is_some())
    }

    pub(super) fn request_move(&mut self, path: &str) -> i16 {
        request_move(&mut self.cluster, 0, (TOPIC, 0), path)
    }

    /// Changes a dynamic setting of the broker with this ID, or the default if the ID is empty.
    pub(super) fn set(&mut self, broker: &str, key: &str, value: &str) {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 4,
                resource_name: broker.into(),
                configs: vec![AlterableConfig {
                    name: key.into(),
                    config_operation: 0,
                    value: Some(value.into()),
                }],
            }],
            validate_only: false,
        };
        let response = send_request(&mut self.cluster, 0, 1, &request);
        assert_eq!(response.responses[0].error_code, 0);
    }

    /// Makes every operation of this kind fail for paths that contain `path`.
    pub(super) fn fail(&self, operation: DiskOperation, path: &str) {
        self.disk().inject(DiskFault {
            operation,
            path_contains: path.into(),
            error: std::io::ErrorKind::Other,
            times: u32::MAX,
        });
    }

    /// Writes a record with a constant key, and returns the error code.
    pub(super) fn produce(&mut self) -> i16 {
        let pending = self.begin_produce();
        self.finish_produce(pending)
    }

    pub(super) fn begin_produce(&mut self) -> PendingRequest {
        self.run_for(5);
        self.last_value = self.last_value.wrapping_add(1);
        let (time, value) = (
            self.cluster.simulation.wall(),
            [self.last_value; VALUE_BYTES],
        );
        let mut batch = BatchBuilder::new(Offset::ZERO);
        batch.append(time, Some(b"key"), Some(&value), &[]);
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 5000,
            topic_data: vec![TopicProduceData {
                name: TOPIC.into(),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(Records::from(batch.build())),
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        start_request(&mut self.cluster, (0, 9092), 9, &request)
    }

    pub(super) fn finish_produce(&mut self, pending: PendingRequest) -> i16 {
        let response = pending.wait::<ProduceRequest>(&mut self.cluster);
        let result = &response.responses[0].partition_responses[0];
        if result.error_code == 0 {
            self.acknowledged
                .push((result.base_offset, self.last_value));
        }
        result.error_code
    }

    pub(super) fn assert_acknowledged_records_are_readable(&mut self) {
        for (offset, value) in self.acknowledged.clone() {
            let request = single_batch_fetch(TOPIC, 0, offset);
            let mut response = send_request(&mut self.cluster, 0, 12, &request);
            let partition = response.responses.remove(0).partitions.remove(0);
            assert_eq!(partition.error_code, 0, "offset {offset}");
            let bytes = partition
                .records
                .expect("records")
                .into_bytes()
                .expect("readable");
            let batch = Batch::parse_stored(&bytes).expect("a batch");
            batch.verify_crc().expect("an intact batch");
            assert_eq!(
                bytes[bytes.len() - VALUE_BYTES / 2],
                value,
                "offset {offset}"
            );
        }
    }

    /// Returns the directory, size and offset lag of the future replica, if there is one.
    pub(super) fn future(&mut self) -> Option<(String, i64, i64)> {
        let request = DescribeLogDirsRequest { topics: None };
        let response = send_request(&mut self.cluster, 0, 4, &request);
        response.results.iter().find_map(|directory| {
            let mut replicas = directory.topics.iter().flat_map(|it| &it.partitions);
            let future = replicas.find(|it| it.is_future_key)?;
            Some((
                directory.log_dir.to_string(),
                future.partition_size,
                future.offset_lag,
            ))
        })
    }

    /// Returns whether the only trace of the replica is its log in `directory`, and the metadata
    /// names that directory.
    pub(super) fn is_settled_in(&self, directory: &str) -> bool {
        let image = self.cluster.broker(0).expect("it runs").image();
        let partition = image
            .topic(TOPIC)
            .and_then(|it| it.partition(PartitionIndex(0)));
        let Some(assigned) = partition.and_then(|it| it.directory(BrokerId(1))) else {
            return false;
        };
        let identity = self
            .disk()
            .read(&Path::new(directory).join("meta.properties"));
        String::from_utf8_lossy(&identity.expect("readable")).contains(&assigned.to_string())
            && entries(&self.disk()) == [format!("{directory}/{TOPIC}-0")]
            && self.is_leader()
    }

    pub(super) fn assert_settles_in(&mut self, directory: &str) {
        self.wait_for(directory, |it| it.is_settled_in(directory));
        assert_eq!(self.produce(), 0);
        self.assert_acknowledged_records_are_readable();
    }
}
