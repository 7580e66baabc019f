//! One node with two log directories, and a topic whose only replica starts in the first.

use std::path::Path;

use environment::Disk;
use environment_sim::SimDisk;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::produce::ProduceRequest;
use records::Batch;
use scenarios::{Fixture, Layout, PendingRequest, alter_log_dir_request, produce_request};
use types::{BrokerId, PartitionIndex};

pub(super) const TOPIC: &str = "moved";
pub(super) const FIRST: &str = "/disk1";
pub(super) const SECOND: &str = "/disk2";
pub(super) const VALUE_BYTES: usize = 1000;
pub(super) const PROPERTIES: &str = "log.dirs=/disk1,/disk2\nmetadata.log.dir=/data\n\
    log.segment.delete.delay.ms=100\nlog.initial.task.delay.ms=100\n\
    log.retention.check.interval.ms=500\n";

pub(super) fn move_replica(
    fixture: &mut Fixture,
    member: usize,
    (topic, partition): (&str, i32),
    path: &str,
) -> i16 {
    let request = alter_log_dir_request(topic, &[partition], path);
    fixture.send_to(member, 2, &request).results[0].partitions[0].error_code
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

/// Starts the node and writes `records` flushed records, each in its own segment.
pub(super) fn start_with_records(records: usize, properties: &str) -> (Fixture, Writer) {
    let properties =
        format!("{PROPERTIES}log.flush.interval.messages=1\nlog.roll.ms=1\n{properties}");
    let mut fixture = Fixture::new(Layout::Combined(1), &properties);
    fixture.start_nodes();
    fixture.run_for_secs(3);
    assert_eq!(fixture.try_create_topic(0, TOPIC), 0);
    fixture.wait_until("a leader", |it| is_leader(it));
    let mut writer = Writer::default();
    for _ in 0..records {
        assert_eq!(writer.produce(&mut fixture), 0);
    }
    (fixture, writer)
}

pub(super) fn is_leader(fixture: &Fixture) -> bool {
    let views = fixture.broker(0).replica_views();
    views.iter().any(|view| view.isr_if_leader.is_some())
}

pub(super) fn request_move(fixture: &mut Fixture, path: &str) -> i16 {
    move_replica(fixture, 0, (TOPIC, 0), path)
}

/// Returns the directory, size and offset lag of the future replica, if there is one.
pub(super) fn future_replica(fixture: &mut Fixture) -> Option<(String, i64, i64)> {
    let request = DescribeLogDirsRequest { topics: None };
    let response = fixture.send(4, &request);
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
pub(super) fn is_settled_in(fixture: &Fixture, directory: &str) -> bool {
    let image = fixture.broker(0).image();
    let partition = image
        .topic(TOPIC)
        .and_then(|it| it.partition(PartitionIndex(0)));
    let Some(assigned) = partition.and_then(|it| it.directory(BrokerId(1))) else {
        return false;
    };
    let identity = fixture
        .disk(0)
        .read(&Path::new(directory).join("meta.properties"));
    String::from_utf8_lossy(&identity.expect("readable")).contains(&assigned.to_string())
        && entries(&fixture.disk(0)) == [format!("{directory}/{TOPIC}-0")]
        && is_leader(fixture)
}

/// A producer that remembers its acknowledged records.
#[derive(Default)]
pub(super) struct Writer {
    /// The offset and value of each acknowledged record.
    pub(super) acknowledged: Vec<(i64, u8)>,
    last_value: u8,
}

impl Writer {
    /// Writes a record with a constant key, and returns the error code.
    pub(super) fn produce(&mut self, fixture: &mut Fixture) -> i16 {
        let pending = self.begin_produce(fixture);
        self.finish_produce(fixture, pending)
    }

    pub(super) fn begin_produce(
        &mut self,
        fixture: &mut Fixture,
    ) -> PendingRequest<ProduceRequest> {
        fixture.run_for_ms(5);
        self.last_value = self.last_value.wrapping_add(1);
        let batch = fixture.batch(Some(b"key"), Some(&[self.last_value; VALUE_BYTES]));
        let mut request = produce_request(TOPIC, 0, batch);
        request.timeout_ms = 5000;
        fixture.begin_send(0, 9, &request)
    }

    pub(super) fn finish_produce(
        &mut self,
        fixture: &mut Fixture,
        pending: PendingRequest<ProduceRequest>,
    ) -> i16 {
        let result = &fixture.receive(pending).responses[0].partition_responses[0];
        if result.error_code == 0 {
            self.acknowledged
                .push((result.base_offset, self.last_value));
        }
        result.error_code
    }

    pub(super) fn assert_acknowledged_records_are_readable(&self, fixture: &mut Fixture) {
        for &(offset, value) in &self.acknowledged {
            let partition = fixture.fetch(TOPIC, offset);
            assert_eq!(partition.error_code, 0, "offset {offset}");
            let records = partition.records.expect("records");
            let bytes = records.into_bytes().expect("readable");
            let batch = Batch::parse_stored(&bytes).expect("a batch");
            batch.verify_crc().expect("an intact batch");
            let stored = bytes[bytes.len() - VALUE_BYTES / 2];
            assert_eq!(stored, value, "offset {offset}");
        }
    }

    /// Waits until the replica is only in `directory`, and checks that it is writable and complete.
    #[track_caller]
    pub(super) fn assert_settles_in(&mut self, fixture: &mut Fixture, directory: &str) {
        fixture.wait_until(directory, |it| is_settled_in(it, directory));
        assert_eq!(self.produce(fixture), 0);
        self.assert_acknowledged_records_are_readable(fixture);
    }
}
