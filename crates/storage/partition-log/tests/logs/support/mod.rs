//! The test fixture.

#![allow(dead_code, reason = "each test uses only some helpers")]
#![allow(unreachable_pub, clippy::unwrap_used, reason = "shared by tests")]

pub mod dying_disk;
pub mod flush_gate;
mod memory_disk;
pub mod os_disk;
pub mod scrubbing;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use environment::{Disk as _, Entropy};
pub use memory_disk::MemoryDisk;

/// A seeded xorshift random number generator.
#[derive(Clone, Debug)]
pub struct Rng(pub u64);

impl Rng {
    pub fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub fn next_below(&mut self, below: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % below.max(1)
    }

    pub fn one_in(&mut self, n: u64) -> bool {
        self.next_below(n) == 0
    }
}

/// A deterministic entropy source based on a counter.
#[derive(Default)]
pub struct CountingEntropy(AtomicU64);

impl Entropy for CountingEntropy {
    fn fill(&self, buffer: &mut [u8]) {
        for byte in buffer {
            *byte = self.0.fetch_add(37, Ordering::Relaxed).to_le_bytes()[0];
        }
    }
}

/// One log in a log directory on a [`MemoryDisk`], which tests can close, crash and reopen.
pub struct Fixture {
    pub disk: MemoryDisk,
    pub directory: Option<partition_log::LogDirectory>,
    pub log: Option<partition_log::PartitionLog>,
    pub recovery: partition_log::Recovery,
    pub config: Arc<partition_log::LogConfig>,
    pub now: types::Now,
    /// Capacity of the file cache after the next open.
    pub open_files_max: usize,
}

pub const ROOT: &str = "/data/logs";

/// Removes the files that Kafka removes when it opens the log.
pub fn open_as_kafka(disk: &MemoryDisk) {
    for name in disk.file_names(&log_path()) {
        if name.ends_with(".deleted") {
            disk.remove_file(&log_path().join(name)).unwrap();
        }
    }
    let _ = disk.remove_file(&segment_path(i64::MAX, "txnindex"));
}

pub fn partition() -> types::TopicPartition {
    types::TopicPartition {
        topic: types::TopicName::trusted("orders"),
        partition: types::PartitionIndex(0),
    }
}

pub fn is_deleted_segment_file(name: &str) -> bool {
    name.starts_with('0') && name.ends_with(".deleted")
}

pub fn log_path() -> PathBuf {
    Path::new(ROOT).join("orders-0")
}

pub fn segment_path(base: i64, suffix: &str) -> PathBuf {
    log_path().join(format!("{base:020}.{suffix}"))
}

pub fn small_config() -> partition_log::LogConfig {
    partition_log::LogConfig {
        segment_bytes: 2000,
        index_interval_bytes: 200,
        ..Default::default()
    }
}

impl Fixture {
    pub fn new(config: partition_log::LogConfig) -> Self {
        Self::with_disk(MemoryDisk::default(), config)
    }

    pub fn with_disk(disk: MemoryDisk, config: partition_log::LogConfig) -> Self {
        let now = types::Now {
            instant: types::Instant(1),
            wall: types::Timestamp(1_000_000),
        };
        let mut fixture = Self {
            disk,
            directory: None,
            log: None,
            recovery: partition_log::Recovery::default(),
            config: Arc::new(config),
            now,
            open_files_max: 4,
        };
        fixture.open();
        fixture
    }

    pub fn open_directory(&self) -> partition_log::LogDirectory {
        let files = partition_log::FileCache::new(Arc::new(self.disk.clone()), self.open_files_max);
        Self::open_directory_with(Arc::new(files))
    }

    pub fn open_directory_with(
        files: Arc<partition_log::FileCache>,
    ) -> partition_log::LogDirectory {
        let identity = partition_log::ClusterIdentity {
            cluster_id: Some("cluster".into()),
            node_id: types::BrokerId(1),
        };
        partition_log::LogDirectory::open(
            files,
            &CountingEntropy::default(),
            Path::new(ROOT),
            &identity,
        )
        .unwrap()
    }

    pub fn open(&mut self) {
        self.try_open_log(self.open_directory()).unwrap();
    }

    pub fn try_open_log(
        &mut self,
        directory: partition_log::LogDirectory,
    ) -> Result<(), partition_log::LogError> {
        let id = Some(types::TopicId::from_u128(4711));
        let (log, recovery) =
            directory.open_log(&partition(), id, Arc::clone(&self.config), self.now)?;
        self.directory = Some(directory);
        self.log = Some(log);
        self.recovery = recovery;
        Ok(())
    }

    pub fn log(&mut self) -> &mut partition_log::PartitionLog {
        self.log.as_mut().unwrap()
    }

    pub fn directory(&self) -> &partition_log::LogDirectory {
        self.directory.as_ref().unwrap()
    }

    pub fn flush(&mut self) {
        if let Some(flush) = self
            .log()
            .begin_flush(partition_log::FlushScope::All)
            .unwrap()
        {
            for file in &flush.files {
                file.sync_data().unwrap();
            }
            self.log().finish_flush(flush.up_to);
        }
    }

    pub fn close_clean(&mut self) {
        self.log().close_clean().unwrap();
        self.log = None;
        assert!(
            self.directory
                .take()
                .unwrap()
                .close_clean(types::BrokerEpoch(7))
                .unwrap()
        );
    }

    /// Closes the log as a broker with many logs does.
    pub fn close_in_bulk(&mut self) {
        let mut log = self.log.take().unwrap();
        log.begin_close().unwrap();
        self.disk.flush_all();
        log.finish_close();
        let directory = self.directory.take().unwrap();
        assert!(directory.close_clean(types::BrokerEpoch(7)).unwrap());
    }

    pub fn restart_clean(&mut self) {
        self.close_clean();
        self.open();
    }

    pub fn crash_process(&mut self) {
        self.log = None;
        self.directory = None;
        self.disk.crash_process();
    }

    pub fn crash_machine(&mut self, rng: &mut Rng) {
        self.log = None;
        self.directory = None;
        self.disk.crash_machine(rng);
    }

    /// Appends one batch with a record for each value, as the leader of `epoch`.
    pub fn append(&mut self, epoch: i32, values: &[&str]) -> partition_log::AppendInfo {
        self.try_append(epoch, values).unwrap()
    }

    pub fn try_append(
        &mut self,
        epoch: i32,
        values: &[&str],
    ) -> Result<partition_log::AppendInfo, partition_log::LogError> {
        let batch = batch(0, values, self.now.wall.0);
        let now = self.now;
        let batches = [partition_log::LeaderBatch::trusted(&batch)];
        self.log()
            .append_as_leader(&batches, types::LeaderEpoch(epoch), now)
    }

    pub fn values(&mut self) -> Vec<(i64, String)> {
        let (from, up_to) = (self.log().log_start_offset(), self.log().log_end_offset());
        self.values_in(from.0, up_to.0)
    }

    /// Reads the records in `from..up_to`, using small fetches.
    pub fn values_in(&mut self, from: i64, up_to: i64) -> Vec<(i64, String)> {
        let mut values = Vec::new();
        let mut next = types::Offset(from);
        loop {
            let request = partition_log::ReadRequest {
                from: next,
                up_to: types::Offset(up_to),
                bytes_max: 300,
                at_least_one: true,
            };
            let outcome = self.log().read(&request).unwrap();
            for (offset, value) in decode(outcome.records.into_bytes().unwrap()) {
                if offset >= next.0 {
                    values.push((offset, value));
                }
            }
            if outcome.reached_end {
                return values;
            }
            assert!(outcome.next_offset > next, "the read made no progress");
            next = outcome.next_offset;
        }
    }
}

pub fn read_to_end(from: i64) -> partition_log::ReadRequest {
    partition_log::ReadRequest {
        from: types::Offset(from),
        up_to: types::Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    }
}

/// Appends the given number of two-record batches, with a distinct value in every record.
pub fn fill(fixture: &mut Fixture, batches: usize) {
    for number in 0..batches {
        let (first, second) = (
            format!("a{number}-{}", "x".repeat(60)),
            format!("b{number}"),
        );
        fixture.append(0, &[&first, &second]);
    }
}

/// Appends the given number of two-record batches.
pub fn fill_with_pairs(fixture: &mut Fixture, batches: usize) {
    for number in 0..batches {
        fixture.append(0, &[&format!("{number}-{}", "x".repeat(60)), "second"]);
    }
}

/// Returns a one-record batch from an idempotent producer.
pub fn producer_batch(sequence: i32, id: i64) -> records::Batch {
    let mut builder = records::BatchBuilder::new(types::Offset(0)).producer(
        types::ProducerId(id),
        types::ProducerEpoch(0),
        sequence,
    );
    builder.append(types::Timestamp(1000), None, Some(b"value"), &[]);
    records::Batch::parse_first(&builder.build()).unwrap()
}

pub fn batch(base: i64, values: &[&str], timestamp: i64) -> records::Batch {
    let mut builder = records::BatchBuilder::new(types::Offset(base));
    for value in values {
        builder.append(
            types::Timestamp(timestamp),
            None,
            Some(value.as_bytes()),
            &[],
        );
    }
    records::Batch::parse_first(&builder.build()).unwrap()
}

/// Returns the offsets and values of all records. Panics on an incomplete or corrupt batch.
pub fn decode(bytes: bytes::Bytes) -> Vec<(i64, String)> {
    let mut values = Vec::new();
    for batch in records::Batch::split(bytes) {
        let batch = batch.unwrap();
        batch.verify_crc().unwrap();
        for record in batch.records(1 << 20).unwrap() {
            let record = record.unwrap();
            let value = record
                .value
                .map(|value| String::from_utf8_lossy(&value).into_owned());
            values.push((record.offset.0, value.unwrap_or_default()));
        }
    }
    values
}
