//! Tiered storage: the effects of its settings, remote reads, failures and restores.

mod failures;
mod limits;
mod lost_setting;
mod orphans;
mod reads;
mod restore;
mod topics;

use std::time::Duration;

use environment_sim::{StoreAvailability, StoreFaults};
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};

use crate::fixture::{ConfigSource, Fixture, Layout, START_TIME_MS, TOPIC, single_record_batch};
use crate::test_client::{PendingRequest, delete_topic_request, single_batch_fetch, start_request};

/// Enables tiering with frequent checks. Later lines override these.
const PROPERTIES: &str = "remote.log.storage.system.enable=true\n\
                          highwater.remote.url=file:///remote\n\
                          remote.log.manager.task.interval.ms=100\n\
                          rlmm.config.remote.log.metadata.topic.num.partitions=1\n\
                          rlmm.config.remote.log.metadata.topic.replication.factor=1\n\
                          log.retention.check.interval.ms=100\n\
                          log.initial.task.delay.ms=100\n";
const TOPIC_RESOURCE: (i8, &str) = (2, TOPIC);
const TIERED: (&str, &str) = ("remote.storage.enable", "true");
/// Each record of [`RECORD_BYTES`] gets its own segment.
const SMALL_SEGMENTS: (&str, &str) = ("internal.segment.bytes", "15000");
const RECORD_BYTES: usize = 10_000;
/// Keeps only the last two segments of a partition on disk.
const SHORT_LOCAL_LOG: &str = "log.local.retention.bytes=15000\n";

/// Starts a cluster with one tiered topic on its first broker, and applies a setting.
fn start_with(layout: Layout, properties: &str, source: &ConfigSource) -> Fixture {
    let line = source.properties_line();
    let mut fixture = Fixture::start_new(layout, &format!("{PROPERTIES}{properties}{line}"));
    fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
    fixture.apply(source);
    fixture
}

fn start(properties: &str, source: &ConfigSource) -> Fixture {
    start_with(Layout::Combined(1), properties, source)
}

/// Starts one node whose topic has six segments, of which the first four are only remote.
fn start_with_remote_records(properties: &str, source: &ConfigSource) -> Fixture {
    let mut fixture = start(&format!("{SHORT_LOCAL_LOG}{properties}"), source);
    fixture.write_segments(TOPIC, 6);
    fixture.wait_for_uploads(4, 5);
    fixture
}

/// Checks that `has_effect` holds for each source, and not for the default.
#[track_caller]
fn assert_effect(sources: Vec<ConfigSource>, has_effect: impl Fn(&ConfigSource) -> bool) {
    assert!(!has_effect(&ConfigSource::Unset), "{:?}", sources[0]);
    for source in sources {
        assert!(has_effect(&source), "{source:?}");
    }
}

impl Fixture {
    fn write_segments(&mut self, topic: &str, count: usize) {
        for _ in 0..count {
            let batch = single_record_batch(START_TIME_MS, &[b'.'; RECORD_BYTES]);
            assert_eq!(self.produce(topic, batch).error_code, 0);
        }
    }

    /// Counts the segments whose upload is complete.
    fn remote_segments(&self) -> usize {
        let keys = self.cluster.simulation.store().objects().keys();
        keys.filter(|key| key.ends_with(".rsm-manifest")).count()
    }

    /// Runs until `is_done`, and returns the simulated time that this took.
    #[track_caller]
    fn time_until(&mut self, mut is_done: impl FnMut(&mut Self) -> bool) -> Duration {
        let start = self.cluster.simulation.now();
        for _ in 0..1200 {
            if is_done(self) {
                return self.cluster.simulation.now().since(start);
            }
            self.run_for_ms(100);
        }
        panic!("the condition was not met in two minutes");
    }

    fn set_store_availability(&mut self, availability: StoreAvailability) {
        self.cluster.simulation.set_store_faults(StoreFaults {
            availability,
            ..StoreFaults::default()
        });
    }

    /// Sends ListOffsets in the oldest version that has the timestamp, so that it usually has no
    /// timeout of its own. Returns the error code and the offset.
    fn list_offset(&mut self, topic: &str, timestamp: i64) -> (i16, i64) {
        let request = ListOffsetsRequest {
            replica_id: -1,
            timeout_ms: 2000,
            topics: vec![ListOffsetsTopic {
                name: topic.into(),
                partitions: vec![ListOffsetsPartition {
                    timestamp,
                    ..ListOffsetsPartition::default()
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let version = if timestamp == -6 { 11 } else { 9 };
        let response = self
            .send(version, &request)
            .topics
            .remove(0)
            .partitions
            .remove(0);
        (response.error_code, response.offset)
    }

    fn local_start(&mut self, topic: &str) -> i64 {
        self.list_offset(topic, -4).1
    }

    fn begin_fetch(&mut self, topic: &str, offset: i64) -> PendingRequest {
        let request = single_batch_fetch(topic, 0, offset);
        start_request(&mut self.cluster, (self.first_broker, 9092), 12, &request)
    }

    fn fetch(&mut self, topic: &str, offset: i64) -> PartitionData {
        let pending = self.begin_fetch(topic, offset);
        let mut response = pending.wait::<FetchRequest>(&mut self.cluster);
        response.responses.remove(0).partitions.remove(0)
    }

    /// Returns whether one fetch returns records.
    fn fetches_records(&mut self, topic: &str, offset: i64) -> bool {
        let records = self.fetch(topic, offset).records;
        records.is_some_and(|it| !it.is_empty())
    }

    /// Runs until the local log starts at `local_start`, and all records below `end` are uploaded.
    #[track_caller]
    fn wait_for_uploads(&mut self, local_start: i64, end: i64) {
        self.time_until(|it| {
            it.local_start(TOPIC) == local_start && it.list_offset(TOPIC, -5) == (0, end - 1)
        });
    }

    /// Returns the key of the `.log` object of the segment that starts at `offset`.
    fn log_object(&self, offset: i64) -> String {
        let name = format!("/{offset:020}-");
        let mut keys = self.cluster.simulation.store().objects().keys();
        let key = keys.find(|key| key.contains(&name) && key.ends_with(".log"));
        key.expect("the segment is uploaded").clone()
    }

    /// Returns the problems that the broker reports for the topic.
    fn problems(&mut self) -> String {
        self.problems_of(TOPIC)
    }

    fn problems_of(&mut self, topic: &str) -> String {
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: 2,
                resource_name: topic.into(),
                configuration_keys: Some(vec!["highwater.replica.problems".into()]),
            }],
            ..DescribeConfigsRequest::default()
        };
        let entries = self.send(4, &request).results.remove(0).configs;
        entries
            .iter()
            .filter_map(|it| it.value.as_deref())
            .collect()
    }

    /// Sends DeleteRecords for the first partition, and returns the error code.
    fn delete_records(&mut self, topic: &str, offset: i64) -> i16 {
        let request = DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: topic.into(),
                partitions: vec![DeleteRecordsPartition {
                    partition_index: 0,
                    offset,
                }],
            }],
            timeout_ms: 2000,
        };
        self.send(2, &request).topics[0].partitions[0].error_code
    }

    /// Moves the first partition of the topic to these brokers.
    fn reassign(&mut self, replicas: &[i32]) {
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: TOPIC.into(),
                partitions: vec![ReassignablePartition {
                    partition_index: 0,
                    replicas: Some(replicas.to_vec()),
                }],
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        assert_eq!(self.send(0, &request).error_code, 0);
    }

    fn delete_topic(&mut self, topic: &str) {
        let response = self.send(6, &delete_topic_request(topic));
        assert_eq!(response.responses[0].error_code, 0);
    }
}
