//! A log directory with corrupt or missing checkpoints, segments, indexes, snapshots and markers.
//!
//! Opening and reading it must not panic. If it can be closed cleanly afterwards, it must reopen
//! with the same offsets.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use environment::{Disk, Job as _, OpenMode};
use environment_sim::{SimDisk, SimEntropy};
use partition_log::{
    ClusterIdentity, FileCache, FlushScope, LeaderBatch, LogConfig, LogDirectory, LogError,
    PartitionLog, ReadRequest,
};
use records::{Batch, BatchBuilder};
use types::{
    BrokerEpoch, BrokerId, Instant, LeaderEpoch, Now, Offset, PartitionIndex, ProducerEpoch,
    ProducerId, Timestamp, TopicId, TopicName, TopicPartition,
};

use super::Target;
use crate::mutation::{Random, mutate};

const ROOT: &str = "/data";
const NOW: Now = Now {
    instant: Instant(1),
    wall: Timestamp(1_700_000_000_000),
};
/// Number of batches in the intact log.
const BATCH_COUNT: i64 = 30;

pub(super) const CLOSED_DIRECTORY: Target = Target {
    name: "closed-log-directories",
    about: "a log directory that was closed cleanly",
    generate: |random| generate(random, closed_files()),
    parse: check_directory,
    alloc_per_input_byte: 64,
    base_alloc_bytes: 64 << 20,
};

pub(super) const KILLED_DIRECTORY: Target = Target {
    name: "killed-log-directories",
    about: "a log directory whose process was killed",
    generate: |random| generate(random, killed_files()),
    parse: check_directory,
    alloc_per_input_byte: 64,
    base_alloc_bytes: 64 << 20,
};

/// File paths and contents.
type Files = Vec<(PathBuf, Vec<u8>)>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shutdown {
    Clean,
    Killed,
}

fn closed_files() -> &'static Files {
    static VALID: OnceLock<Files> = OnceLock::new();
    VALID.get_or_init(|| build_directory(Shutdown::Clean))
}

fn killed_files() -> &'static Files {
    static VALID: OnceLock<Files> = OnceLock::new();
    VALID.get_or_init(|| build_directory(Shutdown::Killed))
}

fn partition() -> TopicPartition {
    TopicPartition {
        topic: TopicName::trusted("orders"),
        partition: PartitionIndex(0),
    }
}

fn open_log(disk: &SimDisk) -> Result<(LogDirectory, PartitionLog), LogError> {
    let files = Arc::new(FileCache::new(Arc::new(disk.clone()), 16));
    let identity = ClusterIdentity {
        cluster_id: Some("cluster".to_owned()),
        node_id: BrokerId(1),
    };
    let entropy = SimEntropy::new(environment_sim::Random::new(1));
    let directory = LogDirectory::open(files, &entropy, Path::new(ROOT), &identity)?;
    let config = LogConfig {
        segment_bytes: 1500,
        index_interval_bytes: 200,
        ..LogConfig::default()
    };
    let id = Some(TopicId::from_u128(4711));
    let (log, _) = directory.open_log(&partition(), id, Arc::new(config), NOW)?;
    Ok((directory, log))
}

fn append(log: &mut PartitionLog, number: i64, epoch: i32) -> Result<(), LogError> {
    let sequence = i32::try_from(number).unwrap_or(0);
    let builder = BatchBuilder::new(Offset(0));
    let mut builder = builder.producer(ProducerId(number % 3), ProducerEpoch(0), sequence);
    let value = vec![b'v'; 60 + usize::try_from(number % 7).unwrap_or(0) * 10];
    builder.append(
        Timestamp(NOW.wall.0 + number),
        Some(b"key"),
        Some(&value),
        &[],
    );
    let bytes = builder.build();
    let Ok(batch) = Batch::parse_first(&bytes) else {
        unreachable!("a newly built batch is valid");
    };
    log.append_as_leader(&[LeaderBatch::trusted(&batch)], LeaderEpoch(epoch), NOW)
        .map(drop)
}

/// Builds an intact log directory with several segments, leader epochs and producers.
fn build_directory(shutdown: Shutdown) -> Files {
    let disk = SimDisk::new();
    let built = open_log(&disk).and_then(|(directory, mut log)| {
        for number in 0..BATCH_COUNT {
            append(&mut log, number, i32::try_from(number / 10).unwrap_or(0))?;
            if number == BATCH_COUNT / 2
                && let Some(flush) = log.begin_flush(FlushScope::All)?
            {
                for file in &flush.files {
                    file.sync_data()
                        .map_err(|error| LogError::Inconsistent(error.to_string()))?;
                }
                log.finish_flush(flush.up_to);
                directory.write_checkpoints()?;
            }
        }
        if shutdown == Shutdown::Clean {
            log.close_clean()?;
            directory.close_clean(BrokerEpoch(7))?;
        }
        Ok(())
    });
    assert!(built.is_ok(), "building the directory failed: {built:?}");
    let root = Path::new(ROOT);
    let paths = disk
        .files_below(root)
        .into_iter()
        .map(|name| root.join(name));
    let files = paths.filter_map(|path| Some((path.clone(), disk.inspect(&path, <[u8]>::to_vec)?)));
    files.filter(|(path, _)| !path.ends_with(".lock")).collect()
}

/// Corrupts or removes one to three files, and serializes the directory.
fn generate(random: &mut Random, intact: &Files) -> Vec<u8> {
    let mut files = intact.clone();
    for _ in 0..=random.below(3) {
        let position = random.below(files.len());
        if random.below(8) == 0 {
            files.remove(position);
        } else {
            mutate(random, &mut files[position].1);
        }
    }
    let mut input = Vec::new();
    for (path, content) in &files {
        let path = path.to_string_lossy();
        for part in [path.as_bytes(), content] {
            input.extend_from_slice(&u32::try_from(part.len()).unwrap_or(0).to_be_bytes());
            input.extend_from_slice(part);
        }
    }
    input
}

/// Writes the files of an input to a simulated disk.
fn unpack_to_disk(mut input: &[u8]) -> Option<SimDisk> {
    let disk = SimDisk::new();
    let part = |input: &mut &[u8]| -> Option<Vec<u8>> {
        let (length, rest) = input.split_first_chunk::<4>()?;
        let (part, rest) =
            rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
        *input = rest;
        Some(part.to_vec())
    };
    while !input.is_empty() {
        let path = PathBuf::from(String::from_utf8(part(&mut input)?).ok()?);
        let content = part(&mut input)?;
        disk.create_dir_all(path.parent()?).ok()?;
        let file = disk.open(&path, OpenMode::Create).ok()?;
        file.write_all_at(&[&content], 0).ok()?;
        file.sync_data().ok()?;
    }
    Some(disk)
}

fn check_directory(input: &Bytes) -> bool {
    let Some(disk) = unpack_to_disk(input) else {
        return false;
    };
    let Ok((directory, mut log)) = open_log(&disk) else {
        return false;
    };
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    assert!(start <= end, "the log starts at {start} and ends at {end}");
    read_all(&mut log, start, end);
    scrub(&mut log);
    read_all(&mut log, start, end);
    // The append may be rejected, for example because of its sequence number. That must leave the
    // log intact.
    if append(&mut log, BATCH_COUNT, i32::MAX - 1).is_ok() {
        assert_eq!(
            log.log_end_offset(),
            Offset(end.0 + 1),
            "one record was appended"
        );
    }
    let closed = log
        .close_clean()
        .and_then(|()| directory.close_clean(BrokerEpoch(9)));
    let (start, end) = (log.log_start_offset(), log.log_end_offset());
    drop(log);
    if closed.is_ok() {
        let reopened = open_log(&disk);
        let (_, reopened) = reopened.unwrap_or_else(|error| {
            panic!("the log does not reopen after a clean shutdown: {error}")
        });
        assert_eq!(
            (reopened.log_start_offset(), reopened.log_end_offset()),
            (start, end),
            "after a restart"
        );
    }
    true
}

/// Scrubs the flushed data twice. The second pass must not report any corruption again.
fn scrub(log: &mut PartitionLog) {
    for is_second_pass in [false, true] {
        let mut position = None;
        while let Ok(Some(slice)) = log.begin_scrub(position, 700) {
            let finished = slice.run().map(|()| log.finish_scrub(&slice));
            let Ok(Ok(scrubbed)) = finished else {
                return;
            };
            assert!(
                scrubbed.new_corrupt_offsets.is_none() || !is_second_pass,
                "{:?} is found again",
                scrubbed.new_corrupt_offsets
            );
            position = scrubbed.next;
        }
    }
}

/// Reads the whole log like a consumer that skips corrupt ranges.
fn read_all(log: &mut PartitionLog, start: Offset, end: Offset) {
    let mut from = start;
    while from < end {
        let request = ReadRequest {
            from,
            up_to: end,
            bytes_max: 1000,
            at_least_one: true,
        };
        let outcome = match log.read(&request) {
            Ok(outcome) => outcome,
            Err(LogError::Corrupt { offsets, .. }) => {
                // The corrupt range may start after `from` if the log has an offset gap.
                assert!(
                    offsets.end > from,
                    "{from} is not before the end of {offsets:?}"
                );
                from = offsets.end;
                continue;
            }
            Err(_) => return,
        };
        let bytes = outcome.records.into_bytes().unwrap_or_default();
        let batches = Batch::split_lenient(bytes).filter_map(Result::ok);
        let next = batches.map(|batch| batch.header().next_offset()).max();
        // An empty result marks the end of the readable data.
        let Some(next) = next.filter(|next| *next > from) else {
            return;
        };
        from = next;
    }
}
