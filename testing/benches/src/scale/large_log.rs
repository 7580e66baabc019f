//! Opens and reads a log of 1 TB. The record values are zeros, so the segments are sparse files.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use conformance::Failure;
use conformance::clients::wire::Connection;
use conformance::harness::cluster::{Cluster, Layout, NewTopic, until};
use records::Batch;

use super::{STEP_TIMEOUT, measure_restarts, print_memory, run_step};
use crate::brokers::highwater;
use crate::requests::{FETCH_VERSION, fetch_request, produce_with_retries, single_record};

const TOPIC: &str = "large";
const SEGMENTS: u32 = 1000;
/// Each batch has one record of [`VALUE_BYTES`].
const BATCHES_PER_SEGMENT: u32 = 80;
const VALUE_BYTES: usize = 12_500_000;
const END_OFFSET: u32 = SEGMENTS * BATCHES_PER_SEGMENT;
/// Length of the batch prefix that can contain non-zero bytes.
const HEAD_BYTES: usize = 128;

pub(super) fn run() -> Result<(), Failure> {
    println!(
        "one broker, a log of 1 TB without indexes; a start ends when its beginning, middle and \
         end were read"
    );
    let mut cluster = Cluster::start(&highwater(), &Layout::combined(1))?;
    cluster
        .admin()
        .create_topic(&NewTopic::auto_assigned(TOPIC, 1, 1))?;
    let bootstrap = cluster.bootstrap();
    let append = || {
        produce_with_retries(
            &mut Connection::open(&bootstrap)?,
            TOPIC,
            0,
            &single_record(b"small"),
        )
    };
    append()?;
    let node = cluster.node(0)?;
    node.stop()?;
    write_sparse_segments(&node.partition_dir(TOPIC, 0)).map_err(|error| error.to_string())?;
    run_step("first start, until a record is appended", || {
        node.start().and_then(|()| append())
    })?;
    measure_restarts(
        &mut cluster,
        |_| Ok(()),
        |_| {
            [0, END_OFFSET / 2 + 7, END_OFFSET - 1, END_OFFSET]
                .into_iter()
                .try_for_each(|offset| read_at_offset(&bootstrap, offset.into()))
        },
    )?;
    print_memory(&cluster)
}

/// Replaces the segments of a closed log and marks the new ones as flushed.
fn write_sparse_segments(log: &Path) -> std::io::Result<()> {
    for entry in fs::read_dir(log)?.flatten() {
        if entry.file_name().to_string_lossy().starts_with('0') {
            fs::remove_file(entry.path())?;
        }
    }
    let batch = single_record(&vec![0; VALUE_BYTES]);
    let mut head = batch[..HEAD_BYTES].to_vec();
    // The CRC does not cover the leader epoch or the base offset.
    head[12..16].fill(0);
    for base in (0..SEGMENTS).map(|segment| segment * BATCHES_PER_SEGMENT) {
        let file = File::create(log.join(format!("{base:020}.log")))?;
        file.set_len(u64::from(BATCHES_PER_SEGMENT) * batch.len() as u64)?;
        for index in 0..BATCHES_PER_SEGMENT {
            head[..8].copy_from_slice(&u64::from(base + index).to_be_bytes());
            file.write_all_at(&head, u64::from(index) * batch.len() as u64)?;
        }
    }
    // A clean shutdown leaves a producer snapshot at the log end offset. Write an empty one:
    // version, CRC and count.
    let snapshot = [&[0, 1][..], &crc32c::crc32c(&[0; 4]).to_be_bytes(), &[0; 4]].concat();
    fs::write(log.join(format!("{END_OFFSET:020}.snapshot")), snapshot)?;
    let checkpoint = log.with_file_name("recovery-point-offset-checkpoint");
    let text = fs::read_to_string(&checkpoint)?;
    fs::write(
        checkpoint,
        text.replace(
            &format!("{TOPIC} 0 1\n"),
            &format!("{TOPIC} 0 {END_OFFSET}\n"),
        ),
    )?;
    Ok(rustix::fs::syncfs(File::open(log)?)?)
}

fn read_at_offset(bootstrap: &str, offset: i64) -> Result<(), Failure> {
    until(
        STEP_TIMEOUT,
        &format!("the batch at {offset} is read"),
        || {
            let topics = Connection::open(bootstrap)?
                .call(FETCH_VERSION, &fetch_request(TOPIC, offset))?
                .responses;
            let mut partitions = topics.into_iter().flat_map(|topic| topic.partitions);
            let batch =
                partitions.find_map(|it| Batch::parse_first(&it.records?.into_bytes().ok()?).ok());
            Ok(batch
                .filter(|it| it.header().base_offset.0 == offset && it.verify_crc().is_ok())
                .map(drop))
        },
    )
}
