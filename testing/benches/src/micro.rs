//! Microbenchmarks of the request hot path.

use std::hint::black_box;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use conformance::{Failure, target};
use environment::Clock;
use environment_os::{OsClock, OsDisk, OsEntropy};
use partition_log::{
    ClusterIdentity, FileCache, LeaderBatch, LogConfig, LogDirectory, PartitionLog, ReadRequest,
};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::{Request, decode_request, decode_request_header};
use records::{AppendLimits, Batch};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicName, TopicPartition};

use crate::requests::{
    BATCH_BYTES, BATCH_RECORDS, FETCH_BYTES, FETCH_VERSION, METADATA_VERSION, PRODUCE_VERSION,
    batch, encode_frame, fetch_request, metadata_request, produce_request,
};
use crate::statistics::median;

/// Number of samples per benchmark. The median is reported.
const SAMPLES: usize = 15;
const BYTES_PER_SAMPLE: usize = 64 << 20;

#[derive(Debug)]
pub(crate) struct Timing {
    pub(crate) operation: &'static str,
    /// Median duration of one operation.
    pub(crate) nanoseconds: f64,
    /// Input size of one operation, if throughput is meaningful for it.
    pub(crate) bytes: Option<usize>,
}

impl std::fmt::Display for Timing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {:.0} ns", self.operation, self.nanoseconds)?;
        match self.bytes {
            Some(bytes) => write!(f, ", {:.2} GB/s", bytes as f64 / self.nanoseconds),
            None => Ok(()),
        }
    }
}

pub(crate) fn run() -> Result<Vec<Timing>, Failure> {
    let batch_bytes = batch();
    let batch = Batch::parse_first(&batch_bytes).map_err(|error| error.to_string())?;
    let limits = AppendLimits::at(batch.header().max_timestamp);
    let mut timings = vec![
        time_decoding::<ProduceRequest>(
            "decode Produce of 64 KB",
            PRODUCE_VERSION,
            &produce_request("bench", 0, 1, &batch_bytes),
        )?,
        time_decoding::<FetchRequest>(
            "decode Fetch of one partition",
            FETCH_VERSION,
            &fetch_request("bench", 0),
        )?,
        time_decoding::<FetchRequest>(
            "decode Fetch of 100 partitions",
            FETCH_VERSION,
            &fetch_of_100_partitions(),
        )?,
        time_decoding::<MetadataRequest>(
            "decode Metadata of one topic",
            METADATA_VERSION,
            &metadata_request("bench"),
        )?,
        time_operation(
            "checksum of a batch of 64 KB",
            Some(BATCH_BYTES),
            2000,
            || {
                black_box(crc32c::crc32c(black_box(&batch_bytes)));
            },
        ),
        time_operation(
            "validate a batch of 64 records of 1 KB, checksum included",
            Some(BATCH_BYTES),
            2000,
            || {
                drop(black_box(batch.validate_for_append(&limits)));
            },
        ),
    ];
    timings.extend(time_log_operations(&batch)?);
    Ok(timings)
}

fn fetch_of_100_partitions() -> FetchRequest {
    let mut request = fetch_request("bench", 0);
    for topic in &mut request.topics {
        let first = topic.partitions.first().cloned().unwrap_or_default();
        topic.partitions = (0..100)
            .map(|partition| protocol::messages::fetch::FetchPartition {
                partition,
                ..first.clone()
            })
            .collect();
    }
    request
}

fn time_operation(
    operation: &'static str,
    bytes: Option<usize>,
    operations: u32,
    mut run_once: impl FnMut(),
) -> Timing {
    let samples: Vec<f64> = (0..SAMPLES)
        .map(|_| {
            let start = Instant::now();
            for _ in 0..operations {
                run_once();
            }
            start.elapsed().as_nanos() as f64 / f64::from(operations)
        })
        .collect();
    Timing {
        operation,
        nanoseconds: median(&samples).unwrap_or(0.0),
        bytes,
    }
}

fn time_decoding<R: Request>(
    operation: &'static str,
    version: i16,
    request: &R,
) -> Result<Timing, Failure> {
    let framed = Bytes::from(encode_frame(version, request)?);
    let frame = framed.slice(4..);
    let decode = || {
        let (header, reader) =
            decode_request_header(frame.clone()).map_err(|error| format!("{error:?}"))?;
        decode_request::<R>(&header, reader).map_err(|error| error.to_string())
    };
    decode()?;
    Ok(time_operation(operation, None, 20_000, || {
        drop(black_box(decode()));
    }))
}

fn open_log(directory: &LogDirectory, number: usize) -> Result<PartitionLog, Failure> {
    let partition = TopicPartition {
        topic: TopicName::trusted("bench"),
        partition: PartitionIndex(i32::try_from(number).unwrap_or(0)),
    };
    let config = Arc::new(LogConfig::default());
    let opened = directory.open_log(&partition, None, config, OsClock::new().now());
    opened
        .map(|(log, _)| log)
        .map_err(|error| error.to_string())
}

/// Measures log appends and reads on the real file system.
fn time_log_operations(batch: &Batch) -> Result<Vec<Timing>, Failure> {
    let directory = tempfile::tempdir_in(target()).map_err(|error| error.to_string())?;
    let files = Arc::new(FileCache::new(Arc::new(OsDisk), 1000));
    let identity = ClusterIdentity {
        cluster_id: None,
        node_id: BrokerId(1),
    };
    let directory = LogDirectory::open(files, &OsEntropy, directory.path(), &identity)
        .map_err(|error| error.to_string())?;
    let clock = OsClock::new();
    let count = BYTES_PER_SAMPLE / BATCH_BYTES;
    let mut samples = Vec::new();
    let mut last = open_log(&directory, SAMPLES)?;
    for number in 0..SAMPLES {
        let mut log = open_log(&directory, number)?;
        let start = Instant::now();
        for _ in 0..count {
            log.append_as_leader(&[LeaderBatch::trusted(batch)], LeaderEpoch(0), clock.now())
                .map_err(|error| error.to_string())?;
        }
        samples.push(start.elapsed().as_nanos() as f64 / count as f64);
        std::mem::swap(&mut log, &mut last);
        if log.exists() {
            log.delete(clock.now()).map_err(|error| error.to_string())?;
        }
    }
    let end = last.log_end_offset();
    let blocks = i64::try_from(BYTES_PER_SAMPLE / FETCH_BYTES).unwrap_or(1);
    let mut block = 0;
    let mut failed = None;
    let reading = time_operation("find 1 MB to send in a log of 64 MB", None, 20_000, || {
        let request = ReadRequest {
            from: Offset(block * BATCH_RECORDS * 16),
            up_to: end,
            bytes_max: FETCH_BYTES as u64,
            at_least_one: true,
        };
        block = (block + 7) % blocks;
        match last.read(&request) {
            Ok(read) => {
                black_box(read.records.len());
            }
            Err(error) => failed = Some(error.to_string()),
        }
    });
    if let Some(failed) = failed {
        return Err(failed);
    }
    let append = Timing {
        operation: "append a batch of 64 KB, validated already",
        nanoseconds: median(&samples).unwrap_or(0.0),
        bytes: Some(BATCH_BYTES),
    };
    Ok(vec![append, reading])
}

#[cfg(test)]
mod tests {
    use types::Timestamp;

    use super::*;

    #[test]
    fn benchmark_batch_is_valid_and_has_exact_size() {
        let bytes = batch();
        assert_eq!(bytes.len(), BATCH_BYTES);
        let batch = Batch::parse_first(&bytes).expect("a batch");
        assert_eq!(i64::from(batch.header().record_count), BATCH_RECORDS);
        assert!(batch.header().max_timestamp > Timestamp(0));
        let limits = AppendLimits::at(batch.header().max_timestamp);
        batch.validate_for_append(&limits).expect("valid");
    }
}
